# Engine hooks: Motet from a build tree or the prefix of an installation (MOTET_BUILD) on the same corosync.conf as the reference.
# Options as for corosync, and transport=udps or transport_next=udps; crash=NAME narrows a kill to one process by name; hang_ms=N is motet's --hang-ms.
# build=DIRECTORY stands for MOTET_BUILD, so that two builds can take turns.
MOTET_BUILD=${OPT_build:-${MOTET_BUILD:-}}
PROGRAM=${MOTET_BUILD:-}/motet LIBRARIES=${MOTET_BUILD:-}/libs/client/.libs
[ -f "$PROGRAM" ] || PROGRAM=${MOTET_BUILD:-}/sbin/motet LIBRARIES=${MOTET_BUILD:-}/lib

engine_defaults() {
	: "${OPT_transport:=udpu}"
	case $OPT_transport in knet | udps | udpu | udp) ;; *) echo "motet: transport $OPT_transport is not in this build" >&2; return 1 ;; esac
	[ "$OPT_transport" = knet ] || [ "$OPT_transport" = udps ] || [ "$OPT_crypto" = none ] || return 1
	[ -n "${MOTET_BUILD:-}" ] && [ -x "$PROGRAM" ] || { echo "MOTET_BUILD names no build tree" >&2; return 1; }
}

engine_mounts() {
	echo "bind $NODE_DIR/etc /etc/corosync"
	echo "tmpfs /run"
	echo "tmpfs /dev/shm"
	echo "tmpfs /var/lib/motet"
}

engine_write_config() { (. "$HERE/engines/corosync.sh" && engine_write_config "$1"); }

# The printed pid is the root of the process tree that usage, pids and kill9 act on.
engine_start_node() {
	# A node that lost only one of its processes is still there.
	if [ -n "${OPT_crash:-}" ] && [ -d "/proc/$(cat "$NODE_DIR/root" 2>/dev/null || echo none)" ]; then
		cat "$NODE_DIR/root"
		return 0
	fi
	[ $# -gt 1 ] || set -- "$1" --config /etc/corosync/corosync.conf --node "$1" --state-dir /var/lib/motet --runtime-dir /run/motet
	start_daemon "$1" motet "$PROGRAM" --foreground "${@:2}" ${OPT_hang_ms:+--hang-ms "$OPT_hang_ms"} >"$NODE_DIR/root" && cat "$NODE_DIR/root"
}

engine_stop_node() {
	local i p
	p=$(cat "$NODE_DIR/pid")
	kill -TERM "$p" 2>/dev/null
	for i in $(seq 1000); do
		[ -d "/proc/$p" ] || return 0
		sleep 0.01
	done
	return 1
}

engine_kill_pids() {
	local p name
	for p in $(engine_pids "$1"); do
		name=$(readlink "/proc/$p/exe") name=${name##*/} # comm is cut after 15 letters
		case $name in *"${OPT_crash:-}"*) echo "$p" ;; esac
	done
}

engine_client_env() {
	echo "BENCH_NODE=$1"
	# Another release lacks some libraries that this tree's tools need.
	echo "LD_LIBRARY_PATH=$LIBRARIES${THIS_BUILD:+:$THIS_BUILD/libs/client/.libs}"
}
