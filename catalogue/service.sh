# What the packages' scripts share.

# Ends the task. The words become part of its status, where `mesos package` and the pages show them.
fail() {
    echo "$*" >mesos-failure.txt
    echo "$*" >&2
    exit 1
}
lacks() { fail "The agent $HOST has no $1"; }
needs() {
    for tool; do command -v "$tool" >/dev/null || lacks "$tool"; done
}

# Asks the leading mesos-marathon about this package's tasks: /v2/tasks, or /v2/apps/ID/tasks.
# The agent's file says where the leader is now, and which key its certificate has.
ask_service() (
    set -f
    path=$1
    token=${MARATHON_PACKAGE_TOKEN:-}
    ask() { # the token stays off the command line, which others can read
        echo "${token:+header = \"Authorization: Bearer $token\"}" |
            curl -fsS -g -K - --connect-timeout 3 --max-time 10 -H 'Accept: text/plain' "$@"
    }
    contact=$(cat "${MESOS_FRAMEWORK_CONTACT_FILE:-}" 2>/dev/null) || contact=${MESOS_FRAMEWORK_CONTACT:-}
    for url in ${contact% sha256//*}; do
        case $url in
        https:*) set -- --insecure --pinnedpubkey "${contact##* }" ;; # the key proves more than an authority
        *) set -- ;;
        esac
        answer=$(ask "$@" "$url/package$path") && printf '%s\n' "$answer" && exit
    done
    # The option `service` is for agents that cannot reach the service at its own address.
    [ -n "${SERVICE:-}" ] && ask "$SERVICE${token:+/package}$path"
)

# "host:port" of an app of this group, by the place of the port.
find_address() {
    app=$(echo "${MARATHON_APP_ID#/}" | sed "s|[^/]*\$|$1|" | tr / _)
    ask_service /v2/tasks | awk -F '\t' -v app="$app" -v place="$2" '$1 == app && ++line == place && $3 != "" { print $3 }'
}

await_address() {
    until found=$(find_address "$1" "$2") && [ -n "$found" ]; do
        echo "Waiting for $1" >&2
        sleep 2
    done
    echo "$found"
}
