# shellcheck shell=sh
# What a node adds to the network of its machine, and how all of that goes again.
localnet=/proc/sys/net/ipv4/conf/all/route_localnet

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

keep_rule() {
    rule -C "$@" 2>/dev/null || rule -A "$@"
}

add_rule() {
    said=$(keep_rule "$@" 2>&1) || fail "iptables on $HOST: $(printf '%s\n' "$said" | head -n 1)"
}

remove_rule() {
    rule -D "$@" 2>/dev/null || true
}

# remove_chains PROGRAM PREFIX: with the rules that lead to them.
remove_chains() {
    for table in filter nat mangle; do
        changes=$("$1" -w -t $table -S 2>/dev/null | awk -v ours="^$2" '
            $1 == "-N" && $2 ~ ours { emptied = emptied "-F " $2 "\n"; removed = removed "-X " $2 "\n" }
            $1 == "-A" && $2 !~ ours && $(NF - 1) == "-j" && $NF ~ ours { sub(/^-A/, "-D"); print }
            END { printf "%s%s", emptied, removed }')
        [ -z "$changes" ] || printf '*%s\n%s\nCOMMIT\n' $table "$changes" | "$1-restore" -w --noflush || true
    done
}

# Pods that end with their node leave the rules for their host ports. Those would catch the requests for later pods.
remove_host_ports() {
    if iptables -w -t nat -S 2>/dev/null | grep '^-A CNI-HOSTPORT-DNAT .*name: \\"meseta-kubernetes\\"' >host-ports; then
        {
            echo '*nat'
            sed 's/^-A/-D/' host-ports
            awk '!seen[$NF]++ { print "-F", $NF; print "-X", $NF }' host-ports
            echo COMMIT
        } | iptables-restore -w --noflush || true
    fi
}

# lead_to OWN_IP HOST:PORT. The node's clients connect to port 1 of its own address, and these rules lead them to that apiserver.
# They reset the connections to the former one. So a kubelet need not restart, which would take all its pods out of their services for a moment.
lead_to() {
    target=$(getent ahostsv4 "${2%:*}" | awk 'NR == 1 { print $1 }')
    [ -n "$target" ] || { echo "The agent $HOST cannot resolve the apiserver's name ${2%:*}" >&2; return 1; }
    iptables-restore -w --noflush <<END_OF_FILE || return
*nat
:KUBE-MESETA-API - [0:0]
-A KUBE-MESETA-API -p tcp -j DNAT --to-destination $target:${2##*:}
COMMIT
*filter
:KUBE-MESETA-API - [0:0]
-A KUBE-MESETA-API -p tcp -d $target --dport ${2##*:} -j RETURN
-A KUBE-MESETA-API -p tcp -j REJECT --reject-with tcp-reset
COMMIT
END_OF_FILE
    for jump in "-t nat -d $1 --dport 1" "-t filter -m conntrack --ctorigdst $1 --ctorigdstport 1 --ctdir ORIGINAL"; do
        # shellcheck disable=SC2086
        iptables -w -C OUTPUT -p tcp $jump -j KUBE-MESETA-API 2>/dev/null || iptables -w -I OUTPUT -p tcp $jump -j KUBE-MESETA-API || return
    done
}

# renew_rules OWN_IP HOST:PORT. A firewall that is loaded anew drops them.
renew_rules() {
    lead_to "$@" || true
    for_rules keep_rule || true
}

# open_network FILE: that file keeps a setting of the machine, also over a node that is killed.
open_network() {
    if [ ! -s "$1" ]; then
        cat $localnet >"$1"
        ! iptables -w -S KUBE-FIREWALL >/dev/null 2>&1 || echo 0 >"$1" # an earlier release has left both
    fi
    ip link delete kube0 2>/dev/null || true # of a node that was killed
    modprobe br_netfilter 2>/dev/null || true
    remove_host_ports
    for_rules add_rule
}

# close_network FILE. kube-proxy sets route_localnet, and only KUBE-FIREWALL then keeps neighbours from 127.0.0.1. So the setting goes first.
close_network() {
    [ -s "$1" ] || return 0
    cat "$1" >$localnet
    rm "$1"
    ip link delete kube0 2>/dev/null || true
    ip route flush proto 99 || true
    for_rules remove_rule
    remove_chains iptables KUBE-
    remove_chains ip6tables KUBE-
    remove_host_ports
    iptables -w -t nat -S 2>/dev/null | grep -q '^-A CNI-HOSTPORT-DNAT ' || remove_chains iptables CNI-HOSTPORT- # other containers share these
}
