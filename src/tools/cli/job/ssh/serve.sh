#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# serve.sh USER PUBLIC_KEY DIRECTORY: runs in a session of a job, and serves one SSH connection on standard input and output.
# serve.sh USER "" DIRECTORY COMMAND TERM: runs the command or a shell on the session's own terminal instead.
# Names begin with _, so that they replace no variable of the job.
_user=$1 _key=$2 _directory=$3

fail() {
    printf 'mesos: %s\n' "$1" >&2
    exit 1
}

# A job of sbatch has its variables only in its script, the child of mesos-slurm-node.
print_slurm_variables() {
    echo "export SLURM_JOB_ID=\$MESOS_JOB_ELEMENT_ID"
    grep -lsxzF "MESOS_TASK_ID=$MESOS_TASK_ID" /proc/[0-9]*/environ | sort -t/ -k3n | while read -r file; do
        parent=$(grep -s '^PPid:' "${file%environ}status" | cut -f2)
        grep -qsxz "MESOS_SLURM_PID=$parent" "$file" || continue
        LC_ALL=C sed -zn "/^\\($_hidden\\)=/d; s/'/'\\\\''/g; s/^\\([A-Za-z_][A-Za-z0-9_]*\\)=\\(.*\\)/command export \\1='\\2'/p" "$file" |
            tr '\0' '\n'
        break
    done
}

# sshd clears the environment, so each command starts through this script.
print_entry() {
    _hidden='TERM\|DISPLAY\|SHELL\|PWD\|OLDPWD\|SSH_[A-Z_]*\|MESOS_\(SLURM_ORDER\|JOB_PIECE\|TASK_PREPARE\|START\)[A-Z0-9_]*'
    (
        # shellcheck disable=SC2046
        unset _ $(env | sed -n "s/^\\($_hidden\\)=.*/\\1/p")
        # shellcheck disable=SC2030
        export PATH="$_job_path"
        export -p
    )
    [ -z "${MESOS_SLURM_ORDER_0-}" ] || print_slurm_variables
    echo "cd -P /proc/$_pid/cwd"
    # shellcheck disable=SC2016
    echo 'set -- ${SSH_ORIGINAL_COMMAND:+-c "$SSH_ORIGINAL_COMMAND"}; unset SSH_ORIGINAL_COMMAND; exec "$SHELL" "$@"'
}

# shellcheck disable=SC2031
_job_path=$PATH PATH=/usr/sbin:/usr/bin:/sbin:/bin:$PATH
[ "$(id -u)" != 0 ] || fail "The job runs as root, and sshd is never started as root. Use 'mesos task exec'"
[ "$(id -un)" = "$_user" ] || fail "The job's node or image does not run it under the account $_user. Use 'mesos task exec'"
case $_directory in
"") ;;
/*) cd "$_directory" || : ;;
*) cd "$MESOS_SANDBOX/$_directory" || : ;;
esac
read -r _pid _ </proc/self/stat

if [ -z "$_key" ]; then
    _account=$(getent passwd "$_user" 2>/dev/null)
    SHELL=${_account##*:} _account=${_account%:*}
    export HOME="${HOME:-${_account##*:}}" USER="$_user"
    _entry=$(print_entry)
    export SHELL="${SHELL:-/bin/sh}" SSH_ORIGINAL_COMMAND="$4" TERM="${5:-dumb}"
    eval "$_entry"
fi

_sshd=$(command -v sshd) ||
    fail "The job has no sshd. Install openssh-server in its image or, without an image, on its node. 'mesos task exec' needs no sshd"
for _sftp in lib/openssh libexec/openssh libexec/ssh lib/ssh libexec; do
    _sftp=${_sshd%/*/*}/$_sftp/sftp-server
    [ ! -x "$_sftp" ] || break
done

# The files live only as descriptors of this shell, so a killed job leaves no key and no variable behind.
_files=$(mktemp -d /tmp/mesos-ssh.XXXXXXXX) || fail "The job cannot write to /tmp"
env -u LD_LIBRARY_PATH ssh-keygen -q -t ed25519 -N '' -C '' -f "$_files/host" </dev/null >&2 &&
    printf '%s\n' "$_key" >"$_files/keys" && print_entry </dev/null >"$_files/entry" &&
    exec 4<"$_files/host" 5<"$_files/keys" 6<"$_files/entry"
status=$?
rm -r "$_files"
[ "$status" = 0 ] || fail "The job cannot write a host key to /tmp"

# In a subshell, so that this shell stays.
(env -i "$_sshd" -i -e -f /dev/null -h "/proc/$_pid/fd/4" -o "AuthorizedKeysFile /proc/$_pid/fd/5" -o "ForceCommand exec /bin/sh /proc/$_pid/fd/6" \
    -o "Subsystem sftp $_sftp" -o "AuthenticationMethods publickey" -o "StrictModes no" -o "PermitUserRC no" -o "LogLevel FATAL" \
    -o "ClientAliveInterval 60" -o "ClientAliveCountMax 10")
exit
