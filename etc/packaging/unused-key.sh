# shellcheck shell=sh
# The unit's command and the values of its two variables, with all drop-ins.
start_command() {
    of_unit() { systemctl show --value --property="$1" corosync.service 2>/dev/null || true; }
    of_unit ExecStart
    for name in COROSYNC_OPTIONS MOTET_OPTIONS; do
        {
            of_unit Environment | xargs -n 1 || true
            # shellcheck disable=SC2046
            grep -ah '' /etc/sysconfig/corosync /etc/default/corosync /etc/default/motet $(of_unit EnvironmentFiles | cut -d' ' -f1)
        } 2>/dev/null | sed -En ":more; /\\\\$/ { N; s/\\\\\\n//; b more }; s/^\\s*$name\\s*=//p" | tail -n 1
    done
}

# Whether the file of a start names no cipher although its key exists. Corosync 3.1 and Motet 0.8 then send clear text, and this
# release encrypts. The packages ask before their own parser is unpacked, so this reads the lines itself. It sets $config and $key.
has_unused_key() {
    config=$(start_command | tr "\"'=\r" '    ' | sed -En 's/^(.* )?(-[fprtv]*c *|--co[nfig]* +)(\/\S+).*/\3/p' | tail -n 1)
    if [ -z "$config" ] && [ -e /etc/motet/motet.yaml ] && ! cmp -s /etc/motet/motet.yaml /usr/share/motet/one-node.yaml; then
        config=/etc/motet/motet.yaml
    fi
    config=${config:-/etc/corosync/corosync.conf}
    # Under any other name, "totem: {" is YAML, which 0.8 encrypts too.
    case $config in *.conf) colon=: ;; *) colon= ;; esac
    totem=$(tr '\r' '\n' 2>/dev/null <"$config" | LC_ALL=C awk -v colon="$colon" '
        { sub(/^[^!-~]+/, ""); sub(/[ \t]+$/, "") }
        /^#/ { next }
        /\{/ { if (depth++ == 0) { inside = $0 ~ "^totem[ \t" colon "]*[{]"; if (inside) print "totem" }; next }
        /^\}/ { depth--; next }
        inside && depth == 1 { sub(/[ \t]*:[ \t]*/, "="); print }')
    setting() { printf '%s\n' "$totem" | LC_ALL=C sed -n "s/^$1=//p" | tail -n 1; }
    key=$(setting keyfile)
    key=${key:-/etc/corosync/authkey}
    [ -z "$(setting key)" ] || key=totem.key
    [ -n "$totem" ] && [ -z "$(setting crypto_cipher)$(setting crypto_hash)$(setting secauth)$(setting transport | grep -vx knet)" ] &&
        { [ "$key" = totem.key ] || [ -e "$key" ] || [ -L "$key" ]; }
}

say_unused_key() {
    echo "motet: the cluster sends clear text, but $config names no cipher and $key exists, so Motet would encrypt at its" \
        "next start and lose the others; on every node, add the line \"crypto_cipher: none\" to the section totem, and $1" >&2
}

# Only 0.8 has its programs directly in that directory. Every package refuses, or apt would be left with a part of each release.
refuse_over_0_8() {
    if [ -e /usr/libexec/motet/motet-membership ] && [ ! -e /usr/libexec/motet/engine ] && has_unused_key; then
        say_unused_key "install again"
        exit 1
    fi
}

# For the first script that runs while Debian's Corosync is still known: it may be a build that sends clear text by default.
after_clear_text=/run/motet-after-clear-text
look_at_corosync() {
    version=$(dpkg-query -W -f '${Version}' corosync 2>/dev/null) || return 0
    case $version in '' | *+motet) return 0 ;; esac
    if [ -e /usr/sbin/corosync ] && [ ! -L /usr/sbin/corosync ]; then # The link is ours.
        grep -q enforce_encryption /usr/sbin/corosync || touch $after_clear_text
    elif dpkg --compare-versions "$version" lt 3.2~; then
        touch $after_clear_text
    fi
}
