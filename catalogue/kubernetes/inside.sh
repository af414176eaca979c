# What makes a node: containerd, kubelet and kube-proxy. All processes of the pods are in this namespace, and end with its
# first, which is this shell. The usual folders are private ones: what is mounted and written there goes with the node.
set -eu
mount --make-rshared /
mkdir -p node/run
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
  "name": "kubernetes",
  "plugins": [
    {
      "type": "bridge", "bridge": "kube0", "isGateway": true, "ipMasq": true, "hairpinMode": true,
      "ipam": {"type": "host-local", "ranges": [[{"subnet": "{{.PodCIDR}}"}]], "routes": [{"dst": "0.0.0.0/0"}]}
    },
    {"type": "portmap", "capabilities": {"portMappings": true}}
  ]
}
END_OF_FILE

# The node is as large as the task, less what it needs itself.
mem=$(awk -v task="$MARATHON_APP_RESOURCE_MEM" '/^MemTotal/ { kept = $2 / 1024 - task + 384; print int(kept > 0 ? kept : 0) }' /proc/meminfo)
cpu=$(echo "$(getconf _NPROCESSORS_ONLN) $MARATHON_APP_RESOURCE_CPUS" | awk '{ kept = ($1 - $2) * 1000; print int(kept > 0 ? kept : 0) }')
cat >node/kubelet.json <<END_OF_FILE
{
  "apiVersion": "kubelet.config.k8s.io/v1beta1",
  "kind": "KubeletConfiguration",
  "address": "$LISTEN",
  "port": $PORT_KUBELET,
  "healthzBindAddress": "$LISTEN",
  "healthzPort": $PORT_HEALTH,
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
  "failSwapOn": false,
  "failCgroupV1": false
}
END_OF_FILE

is_alive() {
    [ -n "$1" ] && kill -0 "$1" 2>/dev/null
}

# What has ended starts again; the pods go on meanwhile.
keep_running() {
    if ! is_alive "$containerd"; then
        rm -f /run/containerd/containerd.sock
        containerd --config /run/containerd/config.toml &
        containerd=$!
    fi
    [ -S /run/containerd/containerd.sock ] || return 0
    if ! is_alive "$kubelet"; then
        "$KUBELET" --config=node/kubelet.json --kubeconfig=node.conf --root-dir=/var/lib/kubelet \
            --hostname-override="$NAME" --node-ip="$IP" &
        kubelet=$!
    fi
    if ! is_alive "$proxy"; then
        "$PROXY" --kubeconfig=proxy.conf --hostname-override="$NAME" --cluster-cidr="$POD_CIDR" \
            --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0 \
            --healthz-bind-address= --metrics-bind-address= & # conntrack is the whole machine's: it stays as it is
        proxy=$!
    fi
}

end() {
    ! is_alive "$1" || kill "$1"
    wait "$1" || true
}

ask() {
    "$KUBECTL" --kubeconfig=drain.conf "$@"
}

# The ways to the pods of other nodes. 99 marks them as ours.
set_routes() {
    ask get nodes --request-timeout=10s -o go-template='{{range .items}}{{.metadata.name}} {{.spec.podCIDR}}{{range .status.addresses}}{{if eq .type "InternalIP"}} {{.address}}{{end}}{{end}}{{"\n"}}{{end}}' \
        >node/routes.new || return 0
    ! cmp -s node/routes node/routes.new || return 0
    ip route flush proto 99
    while read -r other range at _; do
        [ "$other" = "$NAME" ] || [ -z "$at" ] || ip route replace "$range" via "$at" proto 99 || true
    done <node/routes.new
    mv node/routes.new node/routes
}

drain() {
    ask get --raw=/readyz --request-timeout=10s >/dev/null || return 0
    echo "The node is to end: its pods move" >&2
    ask drain "$NAME" --ignore-daemonsets --delete-emptydir-data --force --timeout="$((DRAIN_SECONDS / 2))s" || true
    ask taint node "$NAME" mesos-task=ends:NoExecute --overwrite --request-timeout=10s || return 0 # for those of DaemonSets
    for _ in $(seq 15); do
        [ -n "$(ctr -a /run/containerd/containerd.sock -n k8s.io tasks ls -q)" ] || break
        sleep 1
    done
}

containerd=
kubelet=
proxy=
round=0
ip link delete kube0 2>/dev/null || true # of a node that was killed
modprobe br_netfilter 2>/dev/null || true
while [ ! -e ending ]; do
    if [ -e moved ]; then
        rm moved
        end "$kubelet"
        end "$proxy"
    fi
    keep_running
    [ $((round % 15)) -ne 5 ] || set_routes
    round=$((round + 1))
    sleep 2 &
    wait $! || true
done
drain
end "$kubelet"
end "$proxy"
"$PROXY" --cleanup || true
ip route flush proto 99
ip link delete kube0 2>/dev/null || true
