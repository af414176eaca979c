# shellcheck shell=sh disable=SC2154 # the scripts before and after it have the other variables
# Keeps the program of one server running. The script after it sets `program`, defines `run` and `tend`, and calls `serve`.
# `run` becomes the program. `tend` is called each second, and decides when to `launch` it and when to `stop` it.
server='' round=0 failures=0
rm -f ending
trap ': >ending' TERM

launch() {
    [ ! -e ending ] || return 0
    start "$(basename "$program")" run
    server=$! launched=$(clock)
}

# stop WHY
stop() {
    [ -z "$server" ] || echo "$1: $(basename "$program") ends" >&2
    end "$server"
    server=
}

# A server ends by itself when it loses its lease. A new task would need the master and the service, so it starts again in this one.
note_end() {
    status=0
    wait "$server" || status=$?
    server=
    failures=$(($(clock) - launched < 30 ? failures + 1 : 0))
    [ $failures -lt 3 ] || fail "$(describe_end "$(basename "$program")" $status)"
}

# A node that was killed leaves the file behind.
is_node_ending() {
    [ -n "$(find "$locks/ending" -mmin -1 2>/dev/null)" ]
}

# When an agent is drained or shut down, all its tasks are told at once. Its node still needs the servers, to move its pods.
await_node() {
    [ -e "$locks/node" ] || return 0
    sleep 3 # for the node to hear of it
    is_node_ending || return 0
    echo "Waiting for the node of this agent to end" >&2
    while is_node_ending; do sleep 1; done
    sleep 5 # for the other nodes to hear of the moved pods
}

serve() {
    while [ ! -e ending ]; do
        [ -z "$server" ] || is_alive "$server" || note_end
        tend
        pause 1
        round=$((round + 1))
    done
    await_node
    end "$server"
}
