# shellcheck shell=sh disable=SC2154 # the scripts before it have the other variables
# A controller-manager or a scheduler, as PART says. Of each kind one leads, by a lease. It starts anew with another apiserver.
program=$(find_program "kube-$PART")
make_authority cluster
sign cluster server "/CN=kube-$PART"
sign cluster client "/CN=system:kube-$PART"
if [ "$PART" = controller-manager ]; then
    make_common_key accounts
else
    rm keys/cluster.key
fi

run() {
    # A kubelet reports every five seconds, and needs up to ten more to change to another apiserver.
    [ "$PART" = scheduler ] || set -- --node-monitor-grace-period=20s --node-monitor-period=2s --kube-api-qps=100 --kube-api-burst=200 \
        --use-service-account-credentials=true --service-account-private-key-file=keys/accounts.key \
        --root-ca-file=keys/cluster.crt --cluster-signing-cert-file=keys/cluster.crt --cluster-signing-key-file=keys/cluster.key \
        --allocate-node-cidrs=true --cluster-cidr="$POD_CIDR" --service-cluster-ip-range="$SERVICE_CIDR"
    exec "$program" --kubeconfig=client.conf --authentication-kubeconfig=client.conf --authorization-kubeconfig=client.conf \
        --bind-address="$bind" --secure-port="$PORT_HTTPS" --tls-cert-file=keys/server.crt --tls-private-key-file=keys/server.key \
        --client-ca-file=keys/cluster.crt --authentication-skip-lookup=true \
        --leader-elect=true --leader-elect-lease-duration=12s --leader-elect-renew-deadline=9s --leader-elect-retry-period=1s "$@"
}

tend() {
    if [ $((round % 2)) -eq 1 ]; then
        look_up apiserver
        if [ -n "$now" ] && { [ "$now" != "$address" ] || [ -e moved ]; }; then
            rm -f moved
            address=$now
            stop "There is a new apiserver at $now"
        fi
    fi
    [ -z "$server" ] || return 0
    put_access client "$address" >client.conf
    launch
}

await_app apiserver
serve
