# What makes a node: containerd, kubelet and kube-proxy. All processes of the pods are in this namespace, and end with its
# first, which is this shell. node-env.json lists the files that come before this one.

# restart NAME PID WORD...: starts a program again, or for the first time if PID is empty. One that cannot start ends the node.
restart() {
    title=$1 old=$2
    shift 2
    now=$(clock) failures=0
    if [ -n "$old" ]; then
        status=0
        wait "$old" || status=$?
        read -r since failures <"node/$title.started"
        failures=$((now - since < 30 ? failures + 1 : 0))
        [ $failures -lt 3 ] || give_up "$(describe_end "$title" $status)"
    fi
    echo "$now $failures" >"node/$title.started"
    start "$title" "$@"
}

# The name that containerd gives an image, by Docker's rules.
complete_image() {
    echo "$1" | sed -E '/^([^/]*[.:][^/]*|localhost)\//! s|^|docker.io/|; /[:@][^/]*$/! s|$|:latest|; s|^docker\.io/([^/]*)$|docker.io/library/\1|'
}

# pull SECONDS IMAGE FLAG...: unless it is there.
pull() {
    seconds=$1 image=$(complete_image "$2")
    shift 2
    ctr -a /run/containerd/containerd.sock -n k8s.io images check -q 2>/dev/null | grep -qFx "$image" ||
        ctr -a /run/containerd/containerd.sock -n k8s.io --timeout "${seconds}s" images pull --hosts-dir /etc/containerd/certs.d \
            "$@" "$image" >/dev/null 2>node/pulled
}

# containerd tries HTTPS after a registry without TLS has answered, and then names only that failure.
why_not_pulled() {
    ! grep -q StatusNotFound node/pulled || printf 'A registry says that it has no such image. The last attempt gave: '
    tail -n 1 node/pulled
}

# Only a warning: an installation from before that option may have no way to its default. node-addons.sh takes it back.
try_dns_image() {
    [ "$KIND" = steady ] && [ -n "$DNS_IMAGE" ] || return 0
    ! pull 30 "$DNS_IMAGE" || return 0
    echo "DNS may not work: a node could not pull $DNS_IMAGE, of the option dns_image. $(why_not_pulled)" | tee mesos-warning.txt >&2
}

# No pod starts without that image, yet Kubernetes would call the node ready. An update would then go on to the last good node.
pull_pause_image() {
    [ "$pulls" != 'done' ] || return 0
    [ ! -e ending ] || return 1
    if pull 100 "$PAUSE_IMAGE" --label io.cri-containerd.pinned=pinned; then
        pulls='done'
        try_dns_image
        return 0
    fi
    pulls=$((pulls + 1))
    [ $pulls -lt 3 ] || give_up "The agent $HOST cannot pull $PAUSE_IMAGE, of the option pause_image: $(why_not_pulled)"
    return 1
}

# What has ended starts again; the pods go on meanwhile.
keep_running() {
    if ! is_alive "$containerd"; then
        rm -f /run/containerd/containerd.sock
        restart containerd "$containerd" containerd --config /run/containerd/config.toml
        containerd=$!
    fi
    [ -S /run/containerd/containerd.sock ] || return 0
    pull_pause_image || return 0
    if ! is_alive "$kubelet"; then
        restart kubelet "$kubelet" "$KUBELET" --config=node/kubelet.json --kubeconfig=node.conf --root-dir=/var/lib/kubelet \
            --hostname-override="$NAME" --node-ip="$IP" --node-labels="meseta/$KIND=true"
        kubelet=$!
    fi
    if ! is_alive "$proxy"; then # conntrack is the whole machine's: it stays as it is
        restart kube-proxy "$proxy" "$PROXY" --kubeconfig=proxy.conf --hostname-override="$NAME" --cluster-cidr="$POD_CIDR" \
            --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0 \
            --healthz-bind-address= --metrics-bind-address= --masquerade-all="$masquerades"
        proxy=$!
    fi
}

end_clients() {
    end "$watcher"
    end "$kubelet"
    end "$proxy"
    watcher='' kubelet='' proxy=''
}

# What may wait for the apiserver, or take long. A failure is tried again.
do_chores() {
    set +e
    tick=0 ready_ticks=0 has_addons=
    while :; do
        if [ $((tick % 10)) -eq 0 ] && [ ! -e ending ]; then
            [ -n "$has_addons" ] || ! add_addons || has_addons=yes
            [ -z "$has_addons" ] || end_dns_warning
            notice_restore
            renew_dns
            renew_routes
            end_if_never_ready
        fi
        if [ "$KIND" = steady ] && [ -e node/ready ] && [ ! -e ending ]; then
            tend_claims $ready_ticks
            case $ready_ticks in 3 | 20 | 60) spread_dns ;; esac
            ready_ticks=$((ready_ticks + 1))
        fi
        tick=$((tick + 1))
        sleep 1
    done
}

tend() {
    if ! is_alive "$chores"; then # a shell ends when it cannot fork
        do_chores &
        chores=$!
    fi
    if [ -e moved ]; then
        rm moved
        end_clients
    fi
    keep_running
    [ -e uninstalled ] || keep_watching $round
    round=$((round + 1))
    pause 1
}

containerd='' kubelet='' proxy='' watcher='' chores=''
round=0 pulls=0
# Where iptables does not see the bridge, a pod's answer to its neighbour would bypass the service's address.
masquerades=true
! grep -qsx 1 /proc/sys/net/bridge/bridge-nf-call-iptables || masquerades=false
while [ ! -e ending ]; do tend; done
drain &
drainer=$!
while is_alive $drainer; do tend; done
end_clients
end_containers
end "$containerd"
[ ! -e mesos-failure.txt ]
