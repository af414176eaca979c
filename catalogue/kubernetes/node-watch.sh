# shellcheck shell=sh
# Follows what Kubernetes says of the nodes. The file node/ready is the task's health check. It holds Kubernetes' last word,
# so an outage of the apiservers changes nothing.

# "READY NAME RANGE ADDRESS", or less while a node has no range.
NODE_LINE='ready={{range .status.conditions}}{{if eq .type "Ready"}}{{.status}}{{end}}{{end}} {{.metadata.name}}{{if .spec.podCIDR}} {{.spec.podCIDR}}{{range .status.addresses}}{{if eq .type "InternalIP"}} {{.address}}{{end}}{{end}}{{end}}{{"\n"}}'

# A kubelet does not register a second time.
on_deleted() {
    [ ! -e node/registered ] || give_up "The node $NAME was deleted in Kubernetes"
}

# containerd takes the range once. A restore of etcd may bring back that of an earlier node of this name.
on_range() {
    [ -e node/range ] || echo "$1" >node/range
    [ "$1" = "$(cat node/range)" ] || give_up "Kubernetes now gives the node $NAME the range $1, but its pods are in $(cat node/range)"
}

# Keeps the routes to the pods of other nodes; 99 marks them as ours. A pod of a new node gets requests within seconds.
apply_events() {
    while read -r event ready other range at _; do
        if [ "$other" = "$NAME" ]; then
            : >node/registered
            if [ "$ready" = ready=True ]; then : >node/ready; else rm -f node/ready; fi
            [ "$event" != DELETED ] || on_deleted
            [ -z "$range" ] || on_range "$range"
        elif [ -n "$at" ] && [ "$event" = DELETED ]; then
            rm -f "node/routes/$other"
            ip route delete "$range" via "$at" proto 99 || true
        elif [ -n "$at" ]; then
            echo "route replace $range via $at proto 99" >"node/routes/$other"
            ip -batch "node/routes/$other" || true
        fi
    done
}

# systemd-networkd removes foreign routes when it restarts.
renew_routes() {
    cat node/routes/* 2>/dev/null | ip -force -batch - 2>/dev/null
}

# keep_watching ROUND. A new watch begins with all nodes that there are. Only the list tells which have gone since the last one.
keep_watching() {
    ! is_alive "$watcher" || return 0
    [ $(($1 % 3)) -eq 0 ] || return 0
    ask get nodes -o go-template="{{range .items}}$NODE_LINE{{end}}" >node/nodes || return 0
    cut -d ' ' -f 2 node/nodes | grep -qFx "$NAME" || on_deleted
    ip route show proto 99 | while read -r range _ at _; do
        cut -d ' ' -f 3,4 node/nodes | grep -qFx "$range $at" || ip route delete "$range" proto 99 || true
    done
    rm -rf node/events node/routes
    mkdir node/routes
    mkfifo node/events
    apply_events <node/events &
    "$KUBECTL" --kubeconfig=drain.conf --cache-dir=cache get nodes --watch --output-watch-events --request-timeout=10m \
        -o go-template="{{.type}} {{with .object}}$NODE_LINE{{end}}" >node/events &
    watcher=$!
}

# Call it every ten seconds. A node is replaced when Kubernetes has answered for five minutes on end that it is not ready.
end_if_never_ready() {
    if [ -e node/ready ] || ! why=$(ask get node "$NAME" -o jsonpath='{.status.conditions[?(@.type=="Ready")].message}' 2>/dev/null); then
        unready=0
        return 0
    fi
    unready=$((${unready:-0} + 1))
    [ $((unready % 6)) -ne 2 ] || echo "The node $NAME is not ready: $why" >&2
    [ "$unready" -lt 30 ] || give_up "The node $NAME was not ready for five minutes: $why"
}

# find_revision [&QUERY]: of the nodes' leases, which change all the time.
find_revision() {
    api "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases?fieldSelector=metadata.name=$NAME${1:-}" 2>/dev/null |
        grep -o '"resourceVersion": *"[0-9]*"' | head -n 1 | tr -cd 0-9
}

# After a restore of etcd, whoever watches waits for revisions that are yet to come. So the node's clients start anew.
# A former apiserver may still serve its cache to them, which is then ahead of etcd. So they start once more when that has gone.
notice_restore() {
    cached=$(find_revision '&resourceVersion=0')
    revision=$(find_revision '&limit=1')
    [ -n "$revision" ] || return 0
    if [ "$revision" -lt "${last_revision:-0}" ]; then
        echo "etcd has gone back to an earlier state" >&2
        : >moved
        note_stale_dns
    fi
    last_revision=$((${cached:-0} > revision ? cached : revision))
}
