# shellcheck shell=sh
# The end of a node. Its pods move, and disruption budgets hold for all of drain_seconds. The task's grace period is three minutes
# longer, for the pods that are left. node.sh makes the file `uninstalled`, and `yields` with the time by which another role is due.
# It makes `shutdown` with the time until which budgets can hold on a machine that shuts down.

# A command that waits for this task shows these words.
say() {
    echo "$*" | tee mesos-ending.txt >&2
}

# seconds_left TIME SECONDS: until that time, or until so many seconds after the other role is due.
seconds_left() {
    due=$1
    [ ! -e yields ] || due=$(($(cat yields) + $2))
    echo $(((due < $1 ? due : $1) - $(clock)))
}

# before_shutdown TIME: that time, or an earlier one.
before_shutdown() {
    due=$1
    [ ! -e shutdown ] || due=$(cat shutdown)
    echo $((due < $1 ? due : $1))
}

# wait_while SECONDS COMMAND
wait_while() {
    end_time=$(($(clock) + $1))
    while [ "$(seconds_left $end_time 10)" -gt 0 ] && "$2"; do sleep 1; done
}

list_containers() {
    ctr -a /run/containerd/containerd.sock --timeout 10s -n k8s.io tasks ls 2>/dev/null | awk '$3 == "RUNNING" { print $1 }'
}

has_containers() {
    [ -n "$(list_containers)" ]
}

# Servers on this agent may end with this node. A pod that starts after that gets no requests.
has_starting_pods() {
    [ -n "$(ask get pods --all-namespaces --field-selector="status.phase=Pending,spec.nodeName!=,spec.nodeName!=$NAME" -o name)" ]
}

# Sets `held` to the pods that a budget has kept in the last attempt, and says what the node waits for whenever that changes.
tell_what_holds() {
    held=$(sed -n 's|^error when evicting pods/"\([^"]*\)" -n "\([^"]*\)".*disruption budget.*|\2/\1|p' node/drained | sort -u | head -n 10 | xargs)
    waited=${held:-$(sed -n 's|^evicting pod ||p' node/drained | sort -u | head -n 10 | xargs)}
    [ "${held:+held }$waited" != "${told:-}" ] || return 0
    told="${held:+held }$waited"
    if [ -z "$held" ]; then
        trouble=$(grep '^error when evicting' node/drained | grep -v 'global timeout reached' | tail -n 1) # each attempt is meant to time out
        say "The node waits for ${waited:-its pods} to end, for $left seconds at most${trouble:+. kubectl says: $trouble}"
        return 0
    fi
    budgets=$(ask get pdb --all-namespaces -o jsonpath='{range .items[?(@.status.disruptionsAllowed==0)]}{.metadata.namespace}/{.metadata.name}{"\n"}{end}' | head -n 10 | xargs)
    echo "A disruption budget holds $held. These budgets allow no disruption: $budgets" >mesos-ending.txt
    warn Node '' "$NAME" "$NAME" DrainHeld "A disruption budget holds $held on the node $NAME, for $left seconds at most. These budgets allow no disruption: $budgets"
}

# Fails if Kubernetes does not know this node, or cannot be asked. A budget that holds a pod outlasts an outage too.
move_pods() {
    limit=$(($(clock) + DRAIN_SECONDS + 1)) heard=$(clock) held= # the clock rounds down
    while left=$(seconds_left "$(before_shutdown $limit)" 0) && [ "$left" -gt 0 ] && [ ! -e uninstalled ]; do
        if ask get nodes -o go-template='{{range .items}}{{.metadata.name}} {{if not (or .spec.taints .spec.unschedulable)}}open{{end}}{{"\n"}}{{end}}' >node/open; then
            heard=$(clock)
            cut -d ' ' -f 1 node/open | grep -qFx "$NAME" || return 1
            if ! awk -v own="$NAME" '$1 != own && $2 == "open"' node/open | grep -q .; then # DNS has nowhere to go, so its budget is no reason to wait
                ask cordon "$NAME" >/dev/null && delete_own_dns
            fi
            ! ask drain "$NAME" --ignore-daemonsets --delete-emptydir-data --force --timeout=5s >node/drained 2>&1 || return 0
            grep -q '^evicting pod' node/drained && tell_what_holds
        elif [ -z "$held" ] && [ $(($(clock) - heard)) -ge 30 ]; then
            echo "No apiserver answers, so the pods cannot move" >&2
            return 1
        fi
        sleep 1
    done
    [ -e uninstalled ] || say "The time is up: the remaining pods end"
}

drain() {
    set +e
    say "The node is to end: its pods move"
    move_pods || return 0
    [ ! -e uninstalled ] || say "Kubernetes is being uninstalled: the pods have nowhere to go, and end"
    ask taint node "$NAME" mesos-task=ends:NoExecute --overwrite || return 0 # else DaemonSets start theirs again
    ask delete pods --all-namespaces --field-selector="spec.nodeName=$NAME" --wait=false
    wait_while 60 has_containers
    [ -e uninstalled ] || [ -e yields ] || wait_while 20 has_starting_pods
}

# What Kubernetes could not end still gets SIGTERM, and a moment to save its data.
end_containers() {
    for container in $(list_containers); do
        ctr -a /run/containerd/containerd.sock --timeout 10s -n k8s.io tasks kill "$container" || true
    done
    wait_while 10 has_containers
}
