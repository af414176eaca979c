# A node. This part has its certificates, knows where the apiserver is, and hears when the task is to end;
# inside.sh, in namespaces of its own, runs what makes the node.
[ "$(id -u)" -eq 0 ] || fail "A node has to run as root"
needs containerd ctr runc ip iptables unshare
KUBELET=$(find_program kubelet)
PROXY=$(find_program kube-proxy)
KUBECTL=$(find_program kubectl)
make_authority cluster
sign cluster node "/O=system:nodes/CN=system:node:$name"
sign cluster proxy /CN=system:kube-proxy
sign cluster drain /O=system:masters/CN=node-drain
rm keys/cluster.key

put_all_access() {
    for user in node proxy drain; do
        put_access $user "$address" >$user.new
        mv $user.new $user.conf
    done
}

# Pods belong into the control group of the task, and into a new one where it has none of its own.
container=$(basename "$(readlink -f .)")
group=$(sed -n 's/^[^:]*:[^:]*://p' /proc/self/cgroup | grep "/$container" | head -n 1) || true
group=${group%/leaf}
group=${group:-/kubernetes-$container}
trees=$(echo /sys/fs/cgroup/*/cgroup.procs | sed 's|/cgroup.procs||g')
[ ! -e /sys/fs/cgroup/cgroup.controllers ] || trees=/sys/fs/cgroup
remove_empty() {
    find "$1" -depth -type d -exec rmdir {} + 2>/dev/null || true
}
for tree in $trees; do
    for old in "$tree$(dirname "$group")"/*/kubepods; do # of nodes that were killed
        old=$(dirname "$old")
        grep -Fqs "/$(basename "$old")" /proc/[0-9]*/cgroup || remove_empty "$old"
    done
    mkdir -p "$tree$group"
done
if [ "$trees" = /sys/fs/cgroup ]; then
    at=$trees
    for part in $(echo "$group" | tr / ' '); do
        for controller in cpu cpuset io memory hugetlb pids; do
            echo +$controller 2>/dev/null >"$at/cgroup.subtree_control" || true
        done
        at=$at/$part
    done
fi
# What is not empty is still the agent's, or another node's.
remove_groups() {
    for tree in $trees; do
        remove_empty "$tree$group"
        rmdir "$tree$(dirname "$group")" 2>/dev/null || true
    done
}

rm -f ending moved
trap 'touch ending' TERM
address=$(await_address apiserver 1)
put_all_access
export KUBELET PROXY KUBECTL GROUP="$group" NAME="$name" IP="$ip" LISTEN="$bind"
unshare --mount --pid --fork --kill-child --mount-proc sh -c "$INSIDE" &
inside=$!
while kill -0 $inside 2>/dev/null; do
    sleep 5 &
    wait $! || true
    now=$(find_address apiserver 1) || now=
    if [ -n "$now" ] && [ "$now" != "$address" ]; then
        echo "The apiserver has moved to $now" >&2
        address=$now
        put_all_access
        touch moved
    fi
done
status=0
wait $inside || status=$?
# Also where it was killed: so Kubernetes starts its pods elsewhere at once.
"$KUBECTL" --kubeconfig=drain.conf delete node "$name" --ignore-not-found --request-timeout=10s || true
remove_groups
exit $status
