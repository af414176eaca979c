# shellcheck shell=sh disable=SC2154 # the scripts before it have the other variables
# The apiserver calls pods, such as webhooks, and its machine may have no node. So it keeps routes to them, which 98 marks as its own.
# A node's routes on the same machine have the lower metric.

# Reads the list of nodes, and prints "RANGE ADDRESS" of those on other machines. A node's spec comes before its status.
find_ranges() {
    grep -oE '"podCIDR":"[0-9./]+"|"type":"InternalIP","address":"[0-9.]+"' |
        awk -F '"' -v own="$ip" '$2 == "podCIDR" { range = $4; next } range != "" && $8 != own { print range, $8 } { range = "" }'
}

# set_routes FILE: those of that file stay or come, and the others go.
set_routes() {
    {
        ip route show root "$POD_CIDR" proto 98 | awk -v file="$1" '
            BEGIN { while ((getline < file) > 0) wanted[$1] } !($1 in wanted) { print "route delete", $1, "proto 98" }'
        awk '{ print "route replace", $1, "via", $2, "proto 98 metric 9800" }' "$1"
    } | ip -force -batch -
}

renew_routes() {
    curl -fsS -A meseta --noproxy '*' --max-time 20 --cacert keys/cluster.crt --cert keys/admin.crt --key keys/admin.key \
        -o nodes "https://$ip:$PORT_HTTPS/api/v1/nodes?resourceVersion=0" 2>/dev/null || return 0
    find_ranges <nodes >ranges
    set_routes ranges 2>routes-said || cmp -s routes-said routes-told || { cat routes-said >&2 && mv routes-said routes-told; }
}

router=
keep_routes() {
    [ -n "$has_routes" ] && [ -n "$server" ] && [ $((round % 5)) -eq 0 ] && ! is_alive "$router" || return 0
    renew_routes &
    router=$!
}

remove_routes() {
    end "$router"
    set_routes /dev/null || true
}

has_routes=
if [ "$(id -u)" -ne 0 ] || ! command -v ip >/dev/null; then
    echo "Without root and the program ip, this apiserver reaches webhooks only while its machine has a node" >&2
elif taken=$(find_overlap "$POD_CIDR") && [ -n "$taken" ]; then
    echo "The option pod_cidr ($POD_CIDR) overlaps the network $taken of the agent $HOST, so this apiserver reaches no webhooks" >&2
else
    has_routes=yes
    trap remove_routes EXIT
fi
