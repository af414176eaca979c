# What makes a node: containerd, kubelet and kube-proxy. All processes of the pods are in this namespace, and end with its
# first, which is this shell. The usual folders are private ones: what is mounted and written there goes with the node.
set -eu
mount --make-rshared /
mkdir -p node
umask 022 # containers inherit it, and so do their root folders. Only root can enter `node`.
cat /run/systemd/resolve/resolv.conf 2>/dev/null >node/resolv.conf || cat /etc/resolv.conf >node/resolv.conf
names=$(readlink -f /etc/resolv.conf)
for place in /run /var/lib/kubelet /var/lib/cni /var/log/pods /var/log/containers; do
    mkdir -p "$place" "node$place"
    mount --bind "node$place" "$place"
done
case $names in
/run/*)
    mkdir -p "$(dirname "$names")"
    cp node/resolv.conf "$names"
    ;;
esac
# The kubelet sets these, and they are the whole machine's.
for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
    [ -e /proc/sys/$setting ] || continue
    mkdir -p "node/sys/$(dirname $setting)"
    cat /proc/sys/$setting >node/sys/$setting
    mount --bind node/sys/$setting /proc/sys/$setting
done

for plugins in "$PLUGINS" /opt/cni/bin /usr/lib/cni; do
    [ -z "$plugins" ] || [ ! -x "$plugins/bridge" ] || break
done
[ -x "$plugins/bridge" ] || { echo "The agent $HOST has no CNI plugins in /opt/cni/bin or /usr/lib/cni" | tee mesos-failure.txt >&2; exit 1; }
mkdir -p /run/containerd/cni
cat >/run/containerd/config.toml <<END_OF_FILE
version = 2
root = "/run/containerd/root"
state = "/run/containerd/state"
[grpc]
  address = "/run/containerd/containerd.sock"
[plugins."io.containerd.internal.v1.opt"]
  path = "/run/containerd/opt"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "$PAUSE_IMAGE"
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "/etc/containerd/certs.d"
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "$plugins"
    conf_dir = "/run/containerd/cni"
    conf_template = "/run/containerd/cni.template"
END_OF_FILE
cat >/run/containerd/cni.template <<END_OF_FILE
{
  "cniVersion": "0.4.0",
  "name": "meseta-kubernetes",
  "plugins": [
    {
      "type": "bridge", "bridge": "kube0", "isGateway": true, "hairpinMode": true,
      "ipam": {"type": "host-local", "ranges": [[{"subnet": "{{.PodCIDR}}"}]], "routes": [{"dst": "0.0.0.0/0"}]}
    },
    {"type": "portmap", "capabilities": {"portMappings": true}}
  ]
}
END_OF_FILE

# The node is as large as the task, less what it needs itself.
mem=$(awk -v task="$MARATHON_APP_RESOURCE_MEM" '/^MemTotal/ { kept = $2 / 1024 - task + 384; print int(kept > 0 ? kept : 0) }' /proc/meminfo)
cpu=$(echo "$(getconf _NPROCESSORS_ONLN) $MARATHON_APP_RESOURCE_CPUS" | awk '{ kept = ($1 - $2) * 1000; print int(kept > 0 ? kept : 0) }')
# It shares the agent's disk. By default a kubelet evicts all pods once 85 % of that are taken, however much is left.
cat >node/kubelet.json <<END_OF_FILE
{
  "apiVersion": "kubelet.config.k8s.io/v1beta1",
  "kind": "KubeletConfiguration",
  "address": "$LISTEN",
  "port": $PORT_KUBELET,
  "healthzPort": 0,
  "tlsCertFile": "$PWD/keys/node.crt",
  "tlsPrivateKeyFile": "$PWD/keys/node.key",
  "authentication": {
    "anonymous": {"enabled": false},
    "webhook": {"enabled": true},
    "x509": {"clientCAFile": "$PWD/keys/cluster.crt"}
  },
  "authorization": {"mode": "Webhook"},
  "clusterDomain": "cluster.local",
  "clusterDNS": ["${SERVICE_CIDR%.*}.10"],
  "resolvConf": "$PWD/node/resolv.conf",
  "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
  "volumePluginDir": "/var/lib/kubelet/volume-plugins",
  "cgroupDriver": "cgroupfs",
  "cgroupRoot": "$GROUP",
  "kubeReserved": {"cpu": "${cpu}m", "memory": "${mem}Mi"},
  "evictionHard": {"memory.available": "100Mi", "nodefs.available": "1Gi", "imagefs.available": "1Gi", "nodefs.inodesFree": "5%"},
  "failSwapOn": false,
  "failCgroupV1": false
}
END_OF_FILE

ask() {
    "$KUBECTL" --kubeconfig=drain.conf --cache-dir=cache "$@"
}

# The node ends as if it were told to, but its task fails with these words.
give_up() {
    [ -e ending ] || printf '%s\n' "$*" | tee mesos-failure.txt >&2
    : >ending
}

# ---- the programs ----

# restart NAME PID WORD...: starts a program again, or for the first time if PID is empty. One that cannot start ends the node.
restart() {
    title=$1 old=$2
    shift 2
    clock=$(cut -d . -f 1 /proc/uptime) failures=0
    if [ -n "$old" ]; then
        status=0
        wait "$old" || status=$?
        read -r since failures <"node/$title.started"
        failures=$((clock - since < 30 ? failures + 1 : 0))
        [ $failures -lt 3 ] || give_up "$(describe_end "$title" $status)"
    fi
    echo "$clock $failures" >"node/$title.started"
    start "$title" "$@"
}

# What has ended starts again; the pods go on meanwhile.
keep_running() {
    if ! is_alive "$containerd"; then
        rm -f /run/containerd/containerd.sock
        restart containerd "$containerd" containerd --config /run/containerd/config.toml
        containerd=$!
    fi
    [ -S /run/containerd/containerd.sock ] || return 0
    if ! is_alive "$kubelet"; then
        restart kubelet "$kubelet" "$KUBELET" --config=node/kubelet.json --kubeconfig=node.conf --root-dir=/var/lib/kubelet \
            --hostname-override="$NAME" --node-ip="$IP" --node-labels="meseta/$KIND=true"
        kubelet=$!
    fi
    if ! is_alive "$proxy"; then # conntrack is the whole machine's: it stays as it is
        restart kube-proxy "$proxy" "$PROXY" --kubeconfig=proxy.conf --hostname-override="$NAME" --cluster-cidr="$POD_CIDR" \
            --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0 \
            --healthz-bind-address= --metrics-bind-address=
        proxy=$!
    fi
}

end_clients() {
    end "$watcher"
    end "$kubelet"
    end "$proxy"
    watcher='' kubelet='' proxy=''
}

# ---- the network ----

# Calls a function for each rule. Pods keep their addresses among themselves, and pass a firewall that forwards nothing, as Docker's.
for_rules() {
    "$1" nat POSTROUTING -s "$POD_CIDR" ! -d "$POD_CIDR" -j MASQUERADE
    "$1" filter FORWARD -s "$POD_CIDR" -j ACCEPT
    "$1" filter FORWARD -d "$POD_CIDR" -j ACCEPT
}

rule() { # ACTION TABLE WORD...
    action=$1 table=$2
    shift 2
    iptables -w -t "$table" "$action" "$@" -m comment --comment meseta-kubernetes
}

add_rule() {
    rule -C "$@" 2>/dev/null || said=$(rule -A "$@" 2>&1) || give_up "iptables on $HOST: $(printf '%s\n' "$said" | head -n 1)"
}

remove_rule() {
    rule -D "$@" || true
}

# Pods that end with their node leave the rules for their host ports. Those would catch the requests for later pods.
remove_host_ports() {
    iptables -w -t nat -S 2>/dev/null | grep '^-A CNI-HOSTPORT-DNAT .*name: \\"meseta-kubernetes\\"' >node/ports || return 0
    {
        echo '*nat'
        sed 's/^-A/-D/' node/ports
        awk '!seen[$NF]++ { print "-F", $NF; print "-X", $NF }' node/ports
        echo COMMIT
    } | iptables-restore -w --noflush || true
}

# "READY NAME RANGE ADDRESS", or less while a node has no range.
NODE_LINE='ready={{range .status.conditions}}{{if eq .type "Ready"}}{{.status}}{{end}}{{end}} {{.metadata.name}}{{if .spec.podCIDR}} {{.spec.podCIDR}}{{range .status.addresses}}{{if eq .type "InternalIP"}} {{.address}}{{end}}{{end}}{{end}}{{"\n"}}'

# A kubelet does not register a second time.
on_deleted() {
    [ ! -e node/registered ] || give_up "The node $NAME was deleted in Kubernetes"
}

# Keeps the routes to the pods of other nodes; 99 marks them as ours. A pod of a new node gets requests within seconds.
apply_events() {
    while read -r event ready other range at _; do
        if [ "$other" = "$NAME" ]; then
            : >node/registered
            if [ "$ready" = ready=True ]; then : >node/ready; else rm -f node/ready; fi
            [ "$event" != DELETED ] || on_deleted
        elif [ -n "$at" ] && [ "$event" = DELETED ]; then
            ip route delete "$range" via "$at" proto 99 || true
        elif [ -n "$at" ]; then
            ip route replace "$range" via "$at" proto 99 || true
        fi
    done
}

# A new watch begins with all nodes that there are. Only the list tells which have gone since the last one.
keep_watching() {
    ! is_alive "$watcher" || return 0
    [ $((round % 3)) -eq 0 ] || return 0
    ask get nodes --request-timeout=10s -o go-template="{{range .items}}$NODE_LINE{{end}}" >node/nodes || return 0
    cut -d ' ' -f 2 node/nodes | grep -qFx "$NAME" || on_deleted
    ip route show proto 99 | while read -r range _ at _; do
        cut -d ' ' -f 3,4 node/nodes | grep -qFx "$range $at" || ip route delete "$range" proto 99 || true
    done
    rm -f node/events
    mkfifo node/events
    apply_events <node/events &
    router=$!
    "$KUBECTL" --kubeconfig=drain.conf --cache-dir=cache get nodes --watch --output-watch-events --request-timeout=10m \
        -o go-template="{{.type}} {{with .object}}$NODE_LINE{{end}}" >node/events &
    watcher=$!
}

# ---- the end ----

has_containers() {
    [ -n "$(ctr -a /run/containerd/containerd.sock -n k8s.io tasks ls -q)" ]
}

# Servers on this agent may end with this node. A pod that starts after that gets no requests.
has_starting_pods() {
    [ -n "$(ask get pods --all-namespaces --field-selector="status.phase=Pending,spec.nodeName!=,spec.nodeName!=$NAME" -o name --request-timeout=5s)" ]
}

# wait_while SECONDS COMMAND
wait_while() {
    limit=$(($(cut -d . -f 1 /proc/uptime) + $1))
    while "$2" && [ "$(cut -d . -f 1 /proc/uptime)" -lt $limit ]; do sleep 1; done
}

# Disruption budgets hold until a minute is left, or half of a short time. The other steps share that rest.
drain() {
    for try in 1 2 3; do
        ! known=$(ask get node "$NAME" --ignore-not-found -o name --request-timeout=10s) || break
        [ $try -lt 3 ] || return 0
        sleep 2
    done
    [ -n "$known" ] || return 0
    echo "The node is to end: its pods move" >&2
    seconds=${DRAIN_SECONDS%.*}
    rest=$((seconds < 120 ? seconds / 2 : 60))
    ask drain "$NAME" --ignore-daemonsets --delete-emptydir-data --force --timeout="$((seconds - rest))s" || true
    ask taint node "$NAME" mesos-task=ends:NoExecute --overwrite --request-timeout=10s || return 0 # for those of DaemonSets
    wait_while $((rest / 3)) has_containers
    wait_while $((rest / 3)) has_starting_pods
}

tend() {
    if [ -e moved ]; then
        rm moved
        end_clients
    fi
    keep_running
    keep_watching
    round=$((round + 1))
    pause 1
}

containerd='' kubelet='' proxy='' watcher='' router=''
round=0
ip link delete kube0 2>/dev/null || true # of a node that was killed
modprobe br_netfilter 2>/dev/null || true
remove_host_ports
for_rules add_rule
while [ ! -e ending ]; do tend; done
drain &
drainer=$!
while is_alive $drainer; do tend; done
end_clients
end "$router"
"$PROXY" --cleanup || true
remove_host_ports
for_rules remove_rule
ip route flush proto 99
ip link delete kube0 2>/dev/null || true
[ ! -e mesos-failure.txt ]
