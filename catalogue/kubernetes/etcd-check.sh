# shellcheck shell=sh
# The `check` of etcd's app. The service turns its exit status into a problem of `mesos status` (../README.md).
# The backup's age decides, so a backup that hangs counts too.
if [ "$BACKUP_HOURS" -gt 0 ] && [ -n "$(find data/backups/.last -mmin +$((BACKUP_HOURS * 60 + 5)) 2>/dev/null)" ]; then
    exit 10
fi
[ ! -e restore-abandoned ] || exit 11
