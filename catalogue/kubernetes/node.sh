# A node. This part has its certificates, knows where the apiserver is, and hears when the task is to end;
# inside.sh, in namespaces of its own, runs what makes the node.

# Two nodes on a machine would share their name, their bridge and their rules.
(umask 022 && mkdir -p $locks)
exec 9>>$locks/node
flock -w 3 9 || fail "Another node of Kubernetes runs on the machine of the agent $HOST"

make_authority cluster
sign cluster node "/O=system:nodes/CN=system:node:$name"
sign cluster proxy /CN=system:kube-proxy
sign cluster drain /O=system:masters/CN=node-drain
rm keys/cluster.key

for user in node proxy drain; do # lead_to in node-rules.sh explains the port
    put_access $user "$ip:1" | sed 's/^\( *\)server: .*/&\n\1tls-server-name: kubernetes/' >$user.conf
done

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
    ! lead_to "$ip" "$now" || address=$now
}

delete_node() {
    "$KUBECTL" --kubeconfig=drain.conf --cache-dir=cache delete node "$name" --ignore-not-found --wait=false --request-timeout=5s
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

# Tells node-drain.sh why the task ends. No pod can move once an app that every installation has is gone.
# Nodes with volumes are only scaled to 0. But they do not depend on the scheduler, so `uninstall` deletes that in the same round.
learn_why() {
    if ask_service /v2/tasks >apps && [ "$(cut -f 1 apps | sort -u | grep -cFx -e "${id}_nodes" -e "${id}_scheduler" -e "${id}_controller-manager")" -lt 3 ]; then
        : >uninstalled
    fi
    [ $KIND = spare ] && [ ! -e yields ] || return 0
    if ask_service "/v2/apps$MARATHON_APP_ID/tasks" | tr '{' '\n' | grep -F "\"$MESOS_TASK_ID\"" | grep -q '"endsBy": *"'; then
        echo $(($(clock) + MARATHON_APP_LABEL_YIELD_SECONDS)) >yields.new # not in node-env.json, whose changes replace the steady nodes
        mv yields.new yields
    fi
}

# At a shutdown, systemd waits only so long for the agent's tasks. The pods must have moved two minutes earlier, so that the rest can end.
learn_of_shutdown() {
    [ "$(systemctl is-system-running 2>/dev/null)" = stopping ] || return 0
    [ "$(systemctl show --property=LoadState --value mesos-slave.service)" = loaded ] || return 0 # another unit's limit is not known
    allowed=$(LC_ALL=C systemd-analyze timespan "$(systemctl show --property=TimeoutStopUSec --value mesos-slave.service)" |
        awk '$1 == "us:" && $2 < 1e15 { print int($2 / 1e6) }')
    [ -n "$allowed" ] || return 0 # there is no limit
    echo $(($(clock) + allowed - 120)) >shutdown.new
    echo "The machine shuts down, and systemd allows $allowed seconds for that" >&2
    mv shutdown.new shutdown
}

# Images can be pulled again. The folders of claims stay.
remove_images() {
    rm -rf --one-file-system "$FOLDER/images"
    rmdir "$FOLDER/claims" "$FOLDER" 2>/dev/null || true
}

on_exit() {
    rm -f $locks/ending
    close_network $locks/route_localnet
    remove_groups
    [ ! -e uninstalled ] || remove_images
}

id=$(dirname "$MARATHON_APP_ID" | cut -c 2- | tr / _)
KIND=steady
[ "${MARATHON_APP_ID##*/}" != spare ] || KIND=spare
FOLDER=${NODE_FOLDER%/}/$id
rm -f ending $locks/ending
trap ': >ending; touch $locks/ending' TERM
trap on_exit EXIT
[ ! -d data ] || remove_images # of the time before the node had a volume
await_app apiserver
open_network $locks/route_localnet
said=$(lead_to "$ip" "$address" 2>&1) || fail "The agent $HOST finds no way to the apiserver at $address: $(printf '%s\n' "$said" | head -n 1)"
delete_earlier_node
rm -f moved
export KIND FOLDER GROUP="$group" NAME="$name" IP="$ip" LISTEN="$bind"
unshare --mount --pid --fork --kill-child --mount-proc sh -c "$INSIDE" 9>&- &
inside=$!
round=0
while is_alive $inside; do
    round=$((round + 1))
    [ $((round % 10)) -ne 0 ] || renew_rules "$ip" "$address"
    [ ! -e $locks/ending ] || touch $locks/ending
    [ ! -e ending ] || [ -e shutdown ] || learn_of_shutdown
    [ ! -e ending ] || [ -e uninstalled ] || learn_why
    [ -e uninstalled ] || follow_apiserver
    pause 1
    ! is_alive $inside || [ -e ending ] || pause 1
done
status=0
wait $inside || status=$?
# Also where it was killed: so Kubernetes starts its pods elsewhere at once.
delete_node || true
exit $status
