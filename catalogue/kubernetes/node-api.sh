# shellcheck shell=sh
# How the parts of a node talk to Kubernetes, and end the node. Port 1 leads to a living apiserver (node-rules.sh).

ask() {
    "$KUBECTL" --kubeconfig=drain.conf --cache-dir=cache --request-timeout=10s "$@"
}

# api PATH FLAG...: for what is asked often or for long, since curl is far smaller than kubectl.
api() {
    path=$1
    shift
    curl -fsS -g --connect-timeout 3 --max-time 10 --cacert keys/cluster.crt --cert keys/drain.crt --key keys/drain.key \
        --noproxy '*' --connect-to "::$IP:1" "$@" "https://kubernetes$path"
}

# post PATH, with JSON as its input.
post() {
    api "$1" -H 'Content-Type: application/json' --data-binary @- -o /dev/null
}

# warn KIND NAMESPACE NAME UID REASON WORDS: says it in the task's log, and as an event for `kubectl describe`. No word may have a quote.
warn() {
    echo "$6" >&2
    time=$(date -u +%Y-%m-%dT%H:%M:%SZ)
    post "/api/v1/namespaces/${2:-default}/events" <<END_OF_FILE
{"metadata": {"generateName": "meseta-"}, "type": "Warning", "reason": "$5", "message": "$6", "firstTimestamp": "$time", "lastTimestamp": "$time",
 "source": {"component": "meseta", "host": "$NAME"}, "involvedObject": {"apiVersion": "v1", "kind": "$1", "namespace": "$2", "name": "$3", "uid": "$4"}}
END_OF_FILE
}

# The node ends as if it were told to, but its task fails with these words.
give_up() {
    [ -e ending ] || printf '%s\n' "$*" | tee mesos-failure.txt >&2
    : >ending
}
