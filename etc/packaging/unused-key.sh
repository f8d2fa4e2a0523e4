# shellcheck shell=sh
# rpm expands macros in this file, so it must have no two per cent signs in a row.

of_unit() { systemctl show --value --property="$1" corosync.service 2>/dev/null || true; }

# The value of a variable in the engine's unit, with all drop-ins.
value_in_unit() {
    {
        of_unit Environment | xargs -n 1 || true
        files=$(of_unit EnvironmentFiles | sed 's/ (ignore_errors=[a-z]*)$//')
        printf '%s\n' "${files:-$(printf '%s\n' /etc/sysconfig/corosync /etc/default/corosync /etc/default/motet)}" |
            xargs -d '\n' grep -ah '' || true
    } 2>/dev/null | tr -d '\r' | sed -En ":more; /\\\\$/ { N; s/\\\\\\n//; b more }; s/^\\s*$1\\s*=\\s*//p" | tail -n 1 |
        sed -E "s/\\s+\$//; s/^([\"'])(.*)\\1\$/\\2/"
}

# The unit's command, a word on each line. As for systemd, $NAME is any number of words, and ${NAME} is a part of one.
# shellcheck disable=SC2016
start_command() {
    words=$(of_unit ExecStart | sed -n 's/.* argv\[\]=//; s/ ; ignore_errors=.*//p')
    printf '%s\n' "${words:-motet \$COROSYNC_OPTIONS \$MOTET_OPTIONS}" | tr ' ' '\n' | while IFS= read -r rest; do
        case $rest in '$'[A-Za-z_]*) value_in_unit "${rest#?}" | xargs -r -n 1 printf '%s\n' || true; continue ;; esac
        while case $rest in *'${'*'}'*) true ;; *) false ;; esac; do
            inside=${rest#*'${'}
            behind=${inside#*'}'}
            printf '%s' "${rest%'${'"$inside"}" "$(value_in_unit "${inside%'}'"$behind"}")"
            rest=$behind
        done
        printf '%s\n' "$rest"
    done
}

# The file and the node that this command names, if any. The parser refuses a file in which it cannot tell its own node.
named_file() {
    start_command | sed -En '/^(-[fprtv]*c|--co[nfig]*)$/ { n; p; d }; s/^(-[fprtv]*c|--co[nfig]*=)//p' | tail -n 1
}
named_node() { start_command | sed -En '/^--n[ode]*$/ { n; p; d }; s/^--n[ode]*=//p' | tail -n 1; }

# What the parser PROGRAM makes of the file of a start, as KEY=VALUE on each line. Nothing comes of a file that no start would take,
# and "unread" if the parser cannot tell now. A snapshot has a head of 16 bytes, and two lengths before each key and its value.
settings_by() {
    config=$(named_file) node=$(named_node)
    (cd / && "$1" ${config:+--config "$config"} ${node:+--node "$node"} --check --as-start --snapshot-fd 3 3>&1 >/dev/null 2>&1 ||
        [ $? = 1 ] || echo) |
        od -An -v -tu1 | LC_ALL=C awk -v little="$(printf '\1\0' | od -An -tu2)" '
        function number(size,   i, n) { for (i = 0; i < size; i++) n = n * 256 + byte[at + (little + 0 == 1 ? size - 1 - i : i)]; at += size; return n }
        function text(size,   s) { for (; size > 0 && at < count; size--) { s = s (byte[at] < 32 ? "?" : sprintf("%c", byte[at])); at++ }; return s }
        { for (i = 1; i <= NF; i++) byte[count++] = $i + 0 }
        END {
            if (count > 0 && count <= 16) print "unread"
            for (at = 16; at < count; ) { of_key = number(2); of_value = number(4); key = text(of_key); print key "=" text(of_value) }
        }'
}

# Whether, by the parser PROGRAM, the file of a start names no cipher although its key exists, or that cannot be ruled out.
# Corosync 3.1 and Motet 0.8 then send clear text, and this release encrypts. It sets $config and $key.
has_unused_key() {
    settings=$(settings_by "$1")
    setting() { printf '%s\n' "$settings" | LC_ALL=C sed -n "s/^$1=//p"; }
    config=$(setting motet.file) key=
    [ "$settings" != unread ] || return 0
    [ "$(setting motet.syntax)" = corosync ] || return 1
    # This release has filled in the cipher by now, and says that it has. That of 0.8 leaves the keys as they are written.
    [ -n "$(setting motet.deciding_key)" ] ||
        [ -z "$(setting totem.crypto_cipher)$(setting totem.crypto_hash)$(setting totem.secauth)$(setting totem.transport | grep -vx knet)" ] ||
        return 1
    key=$(setting totem.keyfile)
    key=${key:-/etc/corosync/authkey}
    [ -z "$(setting totem.key)" ] || key=totem.key
    [ "$key" = totem.key ] || (cd / && { [ -e "$key" ] || [ -L "$key" ]; })
}

say_unused_key() {
    if [ -z "$key" ]; then
        echo "motet: the configuration cannot be read now, so Motet might encrypt at its next start beside nodes that send clear" \
            "text; mend what \"motet --check\" names, and $1" >&2
        return
    fi
    echo "motet: the cluster sends clear text, but $config names no cipher and $key exists, so Motet would encrypt at its" \
        "next start and lose the others; on every node, add the line \"crypto_cipher: none\" to the section totem, and $1" >&2
}

# Only 0.8 has its programs directly in that directory. Every package refuses, or apt would be left with a part of each release.
refuse_over_0_8() {
    if [ -e /usr/libexec/motet/motet-membership ] && [ ! -e /usr/libexec/motet/engine ] &&
        has_unused_key /usr/libexec/motet/motet-config; then
        say_unused_key "install again"
        exit 1
    fi
}

# For the first script that runs while Debian's Corosync is still known: it may be a build that sends clear text by default.
after_clear_text=/run/motet-after-clear-text after_encryption=/run/motet-after-encryption
look_at_corosync() {
    version=$(dpkg-query -W -f '${Version}' corosync 2>/dev/null) || return 0
    case $version in '' | *+motet) return 0 ;; esac
    mark=$after_encryption
    if [ -e /usr/sbin/corosync ] && [ ! -L /usr/sbin/corosync ]; then # The link is ours.
        grep -q enforce_encryption /usr/sbin/corosync || mark=$after_clear_text
    elif dpkg --compare-versions "$version" lt 3.2~; then
        mark=$after_clear_text
    fi
    touch $mark
}

# dpkg gives the VERSION of a package that was removed and not purged. A purge leaves Corosync's files, and no word of what ran.
look_at_last_engine() {
    look_at_corosync
    if dpkg --compare-versions "$1" lt-nl 0.9~ || { [ -z "$1" ] && [ ! -e $after_encryption ]; }; then touch $after_clear_text; fi
}
