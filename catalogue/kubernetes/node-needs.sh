# shellcheck shell=sh
# What a node needs of its agent. It ends the task with words that name the lack, before it waits for anything.
[ "$(id -u)" -eq 0 ] || fail "A node has to run as root"
needs containerd ctr runc ip iptables iptables-restore unshare flock
KUBELET=$(find_program kubelet)
PROXY=$(find_program kube-proxy)
KUBECTL=$(find_program kubectl)

for folder in "$PLUGINS" /opt/cni/bin /usr/lib/cni; do
    [ -z "$folder" ] || [ ! -x "$folder/bridge" ] || break
done
for plugin in bridge host-local loopback portmap; do
    [ -x "$folder/$plugin" ] ||
        lacks "CNI plugin $plugin in ${PLUGINS:+$PLUGINS, }/opt/cni/bin or /usr/lib/cni: install containernetworking-plugins, or set the option plugins"
done
PLUGINS=$folder
export KUBELET PROXY KUBECTL PLUGINS

[ ${#HOST} -le 52 ] ||
    fail "The host name $HOST has over 52 characters, which a node's certificate cannot hold: give the agent a shorter --hostname"

# Prints 1034 for version 1.34.3, or nothing.
find_version() {
    "$1" --version 2>/dev/null | sed -n 's/.* v\{0,1\}\([0-9][0-9]*\)\.\([0-9][0-9]*\)\..*/\1 \2/p' | awk 'NR == 1 { print $1 * 1000 + $2 }'
}
of_kubelet=$(find_version "$KUBELET")
of_containerd=$(find_version containerd)
[ -n "$of_kubelet" ] || fail "$KUBELET does not run on the agent $HOST: see the options arch and binaries"
least=$((of_kubelet > 1037 ? 2000 : 1006))
[ "${of_containerd:-$least}" -ge $least ] ||
    fail "Kubernetes 1.$((of_kubelet % 1000)) needs containerd $((least / 1000)).$((least % 1000)) or later, and the agent $HOST has" \
        "$((of_containerd / 1000)).$((of_containerd % 1000)): upgrade it, or choose an older Kubernetes by the option version or binaries"

# check_range OPTION RANGE
check_range() {
    taken=$(find_overlap "$2")
    [ -z "$taken" ] || fail "The option $1 ($2) overlaps the network $taken of the agent $HOST: install Kubernetes with another range"
}
check_range pod_cidr "$POD_CIDR"
check_range service_cidr "$SERVICE_CIDR"

case $NODE_FOLDER/ in
/run/* | /var/run/* | [!/]* | / | // | *[!A-Za-z0-9/._-]*)
    fail "The option node_folder ($NODE_FOLDER) has to be an absolute path outside /run, of letters, digits, dots and dashes"
    ;;
esac
