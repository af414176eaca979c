# SPDX-License-Identifier: Apache-2.0
#
# Part of mesos-init-wrapper: keeps the settings of the agent's last good start in /run.
# Only an agent can end tasks in order, and the settings in /etc may change so that none starts.
# shellcheck shell=bash disable=SC1090,SC2034,SC2154 # the parts share their variables

# Prints the settings as a script.
print_start() (
    unset NOTIFY_SOCKET JOURNAL_STREAM INVOCATION_ID
    declare -px && declare -p flags switches program meta
)

# Whether there is such a script, and the agent's state is still where it says.
has_last_start() (
    [ -r "$last_start" ] && . "$last_start" && [ -e "$meta/agent.db" ]
)

# Copies the small files that the settings name. Each copy has the name of its flag or variable.
keep_named_files() ( # "start", or "reload" for those that a reload reads
    [ -w "$last_start" ] && . "$last_start" || exit 0
    umask 077
    [ "$1" = reload ] || rm -rf "$last_start.files"
    mkdir -p "$last_start.files" || exit 0
    for name in "${!flags[@]}" "${!MESOS_@}" "${!LIBPROCESS_@}" "${!SSL_@}"; do
        [ "$1" = start ] || is_reloaded "$(guess_flag "$name")" || continue
        path=${flags[$name]-${!name}}
        path=${path#file://}
        if [[ $path != /* || ! -f $path || ${name,,} == *@(log|log_file|library) ]]; then
            continue
        elif [[ ${name,,} == *http_credentials ]]; then
            # A login may be revoked later. Nobody knows this one.
            echo "nobody $(</proc/sys/kernel/random/uuid)" >"$last_start.files/$name"
        elif [ "$(stat -L -c %s "$path")" -lt 1048576 ]; then
            cp "$path" "$last_start.files/$name"
        fi
    done
)

# Puts the copies in place of the files that have changed. Fails if none has.
use_kept_files() {
    local copy name value path status=1
    for copy in "$last_start.files"/*; do
        [ -f "$copy" ] || continue
        name=${copy##*/}
        value=${flags[$name]-${!name-}}
        path=${value#file://}
        if [ -z "$path" ] || cmp -s "$path" "$copy"; then
            continue
        fi
        if [ -n "${flags[$name]:-}" ]; then
            flags["$name"]=${value%"$path"}$copy
        else
            export "$name=${value%"$path"}$copy"
        fi
        status=0
    done
    return $status
}
