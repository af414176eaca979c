# A node. This part has its certificates, knows where the apiserver is, and hears when the task is to end;
# inside.sh, in namespaces of its own, runs what makes the node.
[ "$(id -u)" -eq 0 ] || fail "A node has to run as root"
needs containerd ctr runc ip iptables unshare flock
KUBELET=$(find_program kubelet)
PROXY=$(find_program kube-proxy)
KUBECTL=$(find_program kubectl)

# Two nodes on a machine would share their name, their bridge and their rules.
(umask 022 && mkdir -p $locks && : >>$locks/ending)
exec 8<$locks/ending 9>>$locks/node
flock -w 3 9 || fail "Another node of Kubernetes runs on the machine of the agent $HOST"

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

follow_apiserver() {
    look_up apiserver
    [ -n "$now" ] && [ "$now" != "$address" ] || return 0
    echo "The apiserver has moved to $now" >&2
    address=$now
    put_all_access
    touch moved
}

delete_node() {
    "$KUBECTL" --kubeconfig=drain.conf --cache-dir=cache delete node "$name" --ignore-not-found --wait=false --request-timeout=10s
}

# A node that was killed has left its entry, which may be closed for new pods.
delete_earlier_node() {
    for _ in $(seq 10); do
        [ ! -e ending ] || exit 0
        ! said=$(delete_node 2>&1) || return 0
        pause 2
        follow_apiserver
    done
    fail "The agent $HOST cannot use the apiserver at $address: $(printf '%s\n' "$said" | tail -n 1)"
}

rm -f ending
trap ': >ending; flock -s -w 1 8 || true' TERM
trap remove_groups EXIT
await_app apiserver
put_all_access
delete_earlier_node
rm -f moved
KIND=steady
[ "${MARATHON_APP_ID##*/}" != spare ] || KIND=spare
export KIND KUBELET PROXY KUBECTL GROUP="$group" NAME="$name" IP="$ip" LISTEN="$bind"
unshare --mount --pid --fork --kill-child --mount-proc sh -c "$INSIDE" 8<&- 9>&- &
inside=$!
round=0
while is_alive $inside; do
    pause 1
    round=$((round + 1))
    [ $((round % 5)) -ne 0 ] || follow_apiserver
done
status=0
wait $inside || status=$?
# Also where it was killed: so Kubernetes starts its pods elsewhere at once.
delete_node || true
exit $status
