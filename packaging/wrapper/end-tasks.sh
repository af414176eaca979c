# SPDX-License-Identifier: Apache-2.0
#
# Part of mesos-init-wrapper: stops the agent together with its tasks.
# shellcheck shell=bash disable=SC2034,SC2154 # the parts share their variables

# Values of --recover. The second also ends executors that cannot reach the agent any more.
ways_to_end=(end_tasks cleanup)

# Waits for the process to end. One that has ended has no program, even while it is a zombie.
await_end() { # pid, seconds
    local deadline=$((SECONDS + $2))
    while [ -e "/proc/$1/exe" ]; do
        [ $SECONDS -lt $deadline ] || return 1
        sleep 0.1
    done
}

# The lock lasts until this process and its agent have ended.
await_other_ending() {
    flock --version >/dev/null 2>&1 || return 0 # without util-linux, a second agent just refuses to start
    (umask 077 && touch "$last_start.lock") 2>/dev/null && exec 9<"$last_start.lock" || return 0
    flock --nonblock 9 || say "waiting for the end-tasks that runs already"
    flock --wait 1000 9 || fail "the other end-tasks does not end, so tasks may still run."
}

# Fails if tasks run in a work directory that has the state of neither Meseta's agent nor Apache Mesos'.
refuse_missing_state() { # the directory's folder `meta`
    local folder=${1%/meta} pids
    # If no agent has run here, they are those of one in a container.
    [[ -e $last_start || -e ${flags[runtime_dir]:-${MESOS_RUNTIME_DIR:-$root/var/run/mesos}}/containers ]] || return 0
    [[ -n $folder && ! -e $1/agent.db && ! -e $1/slaves ]] || return 0
    pids=$(grep -lszF -e "MESOS_DIRECTORY=${folder%/}/slaves/" -e "MESOS_DIRECTORY=$(realpath -m "$folder")/slaves/" /proc/[0-9]*/environ |
        cut -d/ -f3 | paste -sd' ')
    [ -z "$pids" ] || fail "tasks still run in $folder, but the agent's state is missing there. Mount its disk, or end these processes: $pids"
}

# The settings may name another work directory than the last start did.
refuse_lost_tasks() {
    refuse_missing_state "$meta"
    # shellcheck disable=SC1090
    [ ! -r "$last_start" ] || (. "$last_start" && refuse_missing_state "$meta") || exit 1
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
        if ! await_end "$pid" 300; then
            ways_to_end=(cleanup) # the tasks have had their time
            kill "$pid" && await_end "$pid" 20
        fi
    fi
    [ ! -d "$root/run/systemd/system" ] || systemctl stop mesos-slave.service
}

# Whether the machine shuts down, and the tasks have not had their time yet.
are_tasks_due() {
    if [[ ${RUNLEVEL:-} == [06] ]]; then
        has_last_start # the init script is called even if the agent has never run
        return
    fi
    [ "$(systemctl is-system-running 2>/dev/null)" = stopping ] || return 1
    [ "$(systemctl show --property=Result --value mesos-slave.service)" = timeout ] || return 0
    local ended # at this shutdown, or at an earlier start or stop?
    ended=$(TZ=UTC systemctl show --property=InactiveEnterTimestamp --value mesos-slave.service)
    [ $(($(date +%s) - $(date -d "$ended" +%s))) -gt 5 ]
}

show_network() { # unit
    systemctl show --property=IPAddressDeny,IPAddressAllow,PrivateNetwork,NetworkNamespacePath,RestrictNetworkInterfaces "$1" 2>/dev/null |
        awk -F '[= ]' '{ for (i = 2; i <= NF; i++) print $1, $i }' | sort
}

# Nobody watches a shutdown, so the agent that it starts must not be more open than the last one was.
refuse_fewer_locks() {
    local refusal="no agent is started to end the tasks that may be left:"
    if [ "$(show_network mesos-slave.service)" != "$(show_network mesos-shutdown.service)" ]; then
        fail "$refusal the unit mesos-shutdown needs the same rules for the network as mesos-slave."
    fi
    ! has_last_start || return 0
    [ -O "$meta/agent.db" ] || exit 0 # it is another user's agent
    if systemctl show --property=FragmentPath,DropInPaths mesos-slave.service | grep -Eq '^FragmentPath=/(etc|run)/|/mesos-slave\.service\.d/'; then
        fail "$refusal the unit mesos-slave has settings of its own, and no start has noted them."
    fi
    refuse_mistakes
    refuse_forgotten_daemon
}

run_last_agent() { # seconds, value of --recover
    flags[recover]=$2 flags[serve_only_executors]=true
    make_arguments
    timeout -k 20 "$1" env -u MESOS_RECOVER "$program" "${arguments[@]}"
    local status=$?
    [ $status != 75 ] || fail "somebody has stopped the agent, so tasks may still run. Run this again to end them."
    return $status
}

# Starts an agent that ends the tasks which are left, and exits.
end_left_tasks() { # the wrapper's command
    local way seconds=300
    [[ $1 != at-shutdown || -z $in_journal ]] || seconds=0 # the unit has the limit
    for way in "${ways_to_end[@]}"; do
        run_last_agent $seconds "$way" && return
        if [ $? = 1 ] && has_last_start && use_kept_files; then
            say "trying again, with the files as the agent last took them"
            run_last_agent $seconds "$way" && return
        fi
    done
    fail "tasks of the agent may still run"
}
