# shellcheck shell=sh
# Whether logrotate finds two rules for a log. A pattern matches only what exists, so a missing log is there for the question.
has_two_rules() {
    if (umask 077 && set -C && true >"$1") 2>/dev/null; then made=true; else made=false; fi
    said=$(LC_ALL=C logrotate --debug /etc/logrotate.conf 2>&1) || true
    if $made && [ ! -s "$1" ]; then rm "$1"; fi
    echo "$said" | grep -q "^error: .*duplicate log entry for $1"
}
