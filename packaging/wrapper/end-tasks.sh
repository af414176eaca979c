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
