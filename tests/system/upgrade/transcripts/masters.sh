#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# masters.sh PORT: changes the members of an open group, as a secure cluster's roster does not allow.
# It prints each command with its exit status, and then the voters.
port=$1
declare -A pids
trap 'for number in "${!pids[@]}"; do stop "$number"; done' EXIT

name() { # number
    echo "127.0.0.2$1:$port"
}

start() { # number, the list of masters
    mesos-master --ip="127.0.0.2$1" --hostname="127.0.0.2$1" --port="$port" --masters="$2" --work_dir="group$1" 2>>"group$1.log" &
    pids[$1]=$!
}

stop() { # number
    kill "${pids[$1]}"
    wait "${pids[$1]}"
    unset "pids[$1]"
}

try() { # words of `mesos group`
    mesos group "$@" >&2
    echo "${*//:$port/}: $?"
}

await_voters() { # count
    for _ in $(seq 150); do
        status=$(mesos group status) && [[ $status == *"$1 of $1 voter"* ]] && break
        sleep 0.2
    done
    grep -oE '^127[0-9.]+' <<<"$status" | sort | xargs
}

MESOS_MASTER=$(name 1)
export MESOS_MASTER
start 1 "$(name 1)"
await_voters 1
for number in 2 3; do
    try add "$(name $number)"
    start $number "$(name 1),$(name $number)"
    await_voters $number
done
stop 3
try replace "$(name 3)" "$(name 4)"
start 4 "$(name 1),$(name 2),$(name 4)"
await_voters 3
try remove "$(name 4)"
stop 4
await_voters 2
try backup group.db
stop 2
until ! mesos group status >&2; do sleep 0.2; done
for _ in $(seq 100); do
    mesos group recover "$(name 1)" --yes >&2 && break
    sleep 0.2
done
await_voters 1
try reset --yes --force --work-dir=group2
stop 1
try restore --yes --work-dir=group1 group.db
