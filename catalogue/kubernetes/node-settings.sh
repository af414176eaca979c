# shellcheck shell=sh
# The folders of a node, and the settings of containerd and the kubelet. The usual folders are private ones: what is mounted and
# written there goes with the node. Images and claims stay, on the task's volume `data` or else in the agent's $FOLDER.
set -eu
mount --make-rshared /
mkdir -p node
umask 022 # containers inherit it, and so do their root folders. Only root can enter `node`.
cat /run/systemd/resolve/resolv.conf 2>/dev/null >node/resolv.conf || cat /etc/resolv.conf >node/resolv.conf
grep -q '^nameserver' node/resolv.conf || echo 'nameserver 127.0.0.1' >>node/resolv.conf # CoreDNS needs one to start
names=$(readlink -f /etc/resolv.conf)
cat /etc/resolv.conf >node/own-resolv.conf || true # containerd may ask a resolver on 127.0.0.53, and pods may not
mkdir -p node/run
(umask 077 && touch /run/xtables.lock node/run/xtables.lock) # all callers of iptables on the machine take turns by it
mount --bind /run/xtables.lock node/run/xtables.lock
for place in /run /var/lib/kubelet /var/lib/cni /var/log/pods /var/log/containers; do
    mkdir -p "$place" "node$place"
    mount --rbind "node$place" "$place"
done
case $names in
/run/*)
    mkdir -p "$(dirname "$names")"
    cp node/own-resolv.conf "$names"
    ;;
esac
# The kubelet sets these, and they are the whole machine's.
for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
    [ -e /proc/sys/$setting ] || continue
    mkdir -p "node/sys/$(dirname $setting)"
    cat /proc/sys/$setting >node/sys/$setting
    mount --bind node/sys/$setting /proc/sys/$setting
done

# A claim's path tells where it lies. So those in $FOLDER still work when the node has got a volume.
store=$FOLDER CLAIMS=$FOLDER/claims VOLUME_CLAIMS=/run/meseta/claims
[ "$KIND" = steady ] || store=node/store
[ ! -d data ] || store=data CLAIMS=$VOLUME_CLAIMS
mkdir -p "$store/images" "$store/claims" /run/containerd/root || { echo "The agent $HOST cannot make $store: see the option node_folder" >mesos-failure.txt; exit 1; }
chmod 700 "$store/"
mount --bind "$store/images" /run/containerd/root
if [ "$CLAIMS" = $VOLUME_CLAIMS ]; then
    mkdir -p $VOLUME_CLAIMS
    mount --bind data/claims $VOLUME_CLAIMS
fi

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
    bin_dir = "$PLUGINS"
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
# Pods that took all processes of the task would end the node. A quarter stays for its own programs, which include a shim for each pod.
most=$(cat "/sys/fs/cgroup$GROUP/pids.max" "/sys/fs/cgroup/pids$GROUP/pids.max" 2>/dev/null) || true
pids=$(sort -n /proc/sys/kernel/pid_max /proc/sys/kernel/threads-max |
    awk -v task="$most" 'NR == 1 { kept = $1 - task * 3 / 4; print int(task + 0 > 0 && kept > 0 ? kept : 0) }')
# It shares the agent's disk. By default a kubelet evicts all pods once 85 % of that are taken, however much is left.
# Nor are images removed while 2 GiB are left, unless they were unused for a week.
full=$(df -Pk /run/containerd/root | awk 'NR == 2 { share = 100 - 200 * 1048576 / ($2 + 1); print int(share > 85 ? share : 85) }')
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
  "clusterDNS": ["$(find_service_address 10)"],
  "resolvConf": "$PWD/node/resolv.conf",
  "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
  "volumePluginDir": "/var/lib/kubelet/volume-plugins",
  "cgroupDriver": "cgroupfs",
  "cgroupRoot": "$GROUP",
  "kubeReserved": {"cpu": "${cpu}m", "memory": "${mem}Mi", "pid": "$pids"},
  "evictionHard": {"memory.available": "100Mi", "nodefs.available": "1Gi", "imagefs.available": "1Gi", "nodefs.inodesFree": "5%"},
  "imageGCHighThresholdPercent": $full,
  "imageGCLowThresholdPercent": $((full - 2)),
  "imageMaximumGCAge": "168h",
  "nodeLeaseDurationSeconds": 20,
  "failSwapOn": false,
  "failCgroupV1": false
}
END_OF_FILE
