# shellcheck shell=sh
# The task that makes and restores the backups. main.py does the work.
set -eu
PATH=${PROGRAMS:+$PROGRAMS:}$PATH
[ -r "$MEMBERSHIP/master/key.pem" ] || fail "The package backup needs a master of a secure cluster, and $HOST is none"
[ -n "${REPOSITORY:-}" ] || fail "The option repository is not set"
needs mesos
for tool in restic python3; do
    command -v "$tool" >/dev/null || lacks "$tool. Run on all masters: apt install $tool"
done
for part in cluster main preparation process repository restores rounds; do
    printenv "SOURCE_$part" >"$part.py"
    unset "SOURCE_$part"
done
exec python3 -B main.py
