# shellcheck shell=sh
# What motet-upgrade and the scripts of Debian's package ask of systemd about the engine's unit.

engine=motet.service

say() { printf 'motet: %s\n' "$*" >&2; }
property() { systemctl show --property="$1" --value $engine; }

# A mask parts the two names, and an engine that runs then has only the unit's own.
engine_runs() {
    [ "$(property MainPID)" != 0 ] || engine=corosync.service
    [ "$(property MainPID)" != 0 ]
}

# Only Debian has policy-rc.d.
is_allowed() {
    answer=0
    [ ! -x /usr/sbin/policy-rc.d ] || /usr/sbin/policy-rc.d corosync.service "$1" || answer=$?
    [ $answer = 0 ] || [ $answer = 104 ] || { say "policy-rc.d forbids \"systemctl $1 motet\"; run it when the time is right"; return 1; }
}

# SECONDS VERB UNIT...: a node can wait minutes for its address, and Pacemaker for its resources. systemd goes on without the caller.
ask_systemd() {
    limit=$1 answer=0
    shift
    timeout "$limit" systemctl "$@" || answer=$?
    case $answer in
        0) ;;
        124) say "the $1 is not over after $limit s and goes on in the background; see \"systemctl status motet\"" ;;
        *) say "the $1 has failed; see \"systemctl status motet\"" ;;
    esac
    return $answer
}

# systemd forgets that a unit runs when it gets a name that was another unit's, so this one is stopped first. A stop is passed on to
# the units that depend on it, a start is not.
restart_under_both_names() {
    set --
    for unit in $(property RequiredBy,BoundBy,ConsistsOf); do
        ! systemctl --quiet is-active "$unit" || set -- "$@" "$unit"
    done
    ask_systemd 120 stop $engine || true
    systemctl daemon-reload
    ask_systemd 30 start motet.service "$@"
}
