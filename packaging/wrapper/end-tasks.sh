# SPDX-License-Identifier: Apache-2.0
#
# Part of mesos-init-wrapper: stops the agent together with its tasks.
# shellcheck shell=bash disable=SC2034,SC2154 # the parts share their variables

# Waits for the process to end. One that has ended has no program, even while it is a zombie.
await_end() { # pid, seconds
    local deadline=$((SECONDS + $2))
    while [ -e "/proc/$1/exe" ]; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 0.1
    done
}

# Has the running agent end its tasks and tell the master, and stops its service.
close_agent() {
    local pid
    if [ -d "$root/run/systemd/system" ]; then
        pid=$(systemctl show --property=MainPID --value mesos-slave.service)
    else
        pid=$(cat "$root/run/mesos-slave.pid" 2>/dev/null)
    fi
    if [[ $(cat "/proc/$pid/comm" 2>/dev/null) == mesos-@(slave|agent) ]]; then
        say "ending the agent's tasks"
        kill -USR2 "$pid"
        await_end "$pid" 300 || { kill "$pid" && await_end "$pid" 20; }
    fi
    [ ! -d "$root/run/systemd/system" ] || systemctl stop mesos-slave.service
}

# Prints the agent's settings as a script. Those in /etc may change so that no agent takes the tasks back.
print_start() (
    unset NOTIFY_SOCKET JOURNAL_STREAM INVOCATION_ID
    declare -px
    declare -p flags switches
)

# Whether the machine shuts down, and the tasks have not had their time yet.
are_tasks_due() {
    [[ ${RUNLEVEL:-} != [06] ]] || return 0
    [ "$(systemctl is-system-running 2>/dev/null)" = stopping ] || return 1
    [ "$(systemctl show --property=Result --value mesos-slave.service)" != timeout ]
}

# Starts an agent that ends the tasks which are left, and exits.
end_left_tasks() { # the wrapper's command
    local agent=(env -u MESOS_RECOVER "$program" "${arguments[@]}") seconds=300
    [[ $1 != at-shutdown || -z $in_journal ]] || seconds=0 # the unit has the limit
    # The second way also ends executors that cannot reach the agent any more.
    timeout $seconds "${agent[@]}" --recover=end_tasks || timeout $seconds "${agent[@]}" --recover=cleanup ||
        fail "tasks of the agent may still run"
}
