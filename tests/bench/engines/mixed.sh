# Engine hooks: one ring of Motet and corosync nodes. kinds=STRING says which node is which: m Motet, c corosync, o another
# release of Motet, whose build tree MOTET_OTHER_BUILD names; for instance kinds=ccm.
engine_defaults() {
	: "${OPT_transport:=udpu}"
	[ "${#OPT_kinds}" -ge "$N" ] || { echo "mixed: kinds must name every node" >&2; return 1; }
	case ${OPT_kinds:0:$N} in *[!mo]*) (. "$HERE/engines/corosync.sh" && engine_defaults) || return 1 ;; esac
	(. "$HERE/engines/motet.sh" && engine_defaults)
}
engine_of() {
	case ${OPT_kinds:$(($1 - 1)):1} in
	m | o) echo motet ;;
	*) echo corosync ;;
	esac
}
hook() {
	local name=$1
	shift
	[ "${OPT_kinds:$(($1 - 1)):1}" != o ] || local -x THIS_BUILD=$MOTET_BUILD MOTET_BUILD=${MOTET_OTHER_BUILD:?}
	(. "$HERE/engines/$(engine_of "$1").sh" && "$name" "$@")
}
engine_mounts() { hook engine_mounts "$@"; }
engine_write_config() { hook engine_write_config "$@"; }
engine_start_node() { hook engine_start_node "$@"; }
engine_stop_node() { hook engine_stop_node "$@"; }
engine_kill_pids() { hook engine_kill_pids "$@"; }
engine_client_env() { hook engine_client_env "$@"; }
