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
for part in cluster main preparation process repository requested restores rounds; do
    printenv "SOURCE_$part" >"$part.py"
    unset "SOURCE_$part"
done
# A lock of restic names a host and a pid, and `restic unlock` on that host sends SIGHUP to that pid. After a reboot, this would be
# another process. So the task has its own host name and pids, and ignores that signal. The shell stays, to reap orphans.
trap '' HUP
if unshare --uts --pid --fork true 2>/dev/null; then
    exec unshare --uts --pid --fork --kill-child sh -ec \
        'python3 -c "import socket as s; s.sethostname((\"backup-\" + s.gethostname())[:64])"; python3 -B main.py; exit'
fi
exec python3 -B main.py
