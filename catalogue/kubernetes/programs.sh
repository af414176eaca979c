# shellcheck shell=sh
# Starts and ends the programs of a task, and keeps the last line of each.

is_alive() {
    [ -n "$1" ] && kill -0 "$1" 2>/dev/null
}

# Seconds since the machine has started.
clock() {
    cut -d . -f 1 /proc/uptime
}

# The address of that number in service_cidr.
find_service_address() {
    base=${SERVICE_CIDR%/*}
    echo "${base%.*}.$((${base##*.} + $1))"
}

# A signal ends it at once.
pause() {
    sleep "$1" &
    wait $! || true
}

# start NAME WORD...: runs a program in the background, as $!. All that it writes goes to stderr.
start() {
    output=output/$1
    shift
    mkdir -p output
    rm -f "$output.pipe" "$output.last"
    mkfifo "$output.pipe"
    {
        line=$({ tee /dev/fd/3 <"$output.pipe" >&2; } 3>&1 | grep -a '[^[:space:]]' | tail -n 1)
        printf '%s\n' "$line" >"$output.last"
    } &
    "$@" >"$output.pipe" 2>&1 &
}

# describe_end NAME STATUS: one line, without the time and place that Kubernetes puts before its words.
describe_end() {
    for _ in $(seq 25); do
        [ ! -s "output/$1.last" ] || break
        sleep 0.2
    done
    printf '%s on %s ended with status %s. Its last line: %s\n' "$1" "$HOST" "$2" \
        "$(sed 's/^[IWEF][0-9]\{4\} [^]]*] //' "output/$1.last" 2>/dev/null)"
}

# end PID. The apiserver would wait a minute for its watchers.
end() {
    [ -n "$1" ] || return 0
    kill "$1" 2>/dev/null || true
    for _ in $(seq 25); do
        is_alive "$1" || break
        sleep 0.2
    done
    ! is_alive "$1" || kill -9 "$1" || true
    wait "$1" 2>/dev/null || true
}
