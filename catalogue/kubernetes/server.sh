# One of the servers, as PART says. When what it needs has moved, it starts anew.
case $PART in
etcd)
    needs=
    program=$(find_program etcd)
    make_authority store
    sign store server /CN=etcd
    ;;
apiserver)
    needs=etcd
    program=$(find_program kube-apiserver)
    make_authority store
    make_authority cluster
    make_common_key accounts
    openssl pkey -in keys/accounts.key -pubout -out keys/accounts.pub # it finds no public key in the private one's file
    sign store store-client /CN=apiserver
    sign cluster server /CN=kube-apiserver
    sign cluster kubelet-client /O=system:masters/CN=kube-apiserver-kubelet-client
    sign cluster admin /O=system:masters/CN=admin
    put_access admin "$HOST:$PORT_HTTPS" >kubeconfig
    ;;
controller-manager | scheduler)
    needs=apiserver
    program=$(find_program "kube-$PART")
    make_authority cluster
    make_common_key accounts
    sign cluster server "/CN=kube-$PART"
    sign cluster client "/CN=system:kube-$PART"
    ;;
esac
[ "$PART" = controller-manager ] || rm -f keys/store.key keys/cluster.key # nobody else signs anything later

# It has no peers, but their port would be open to every user of the machine.
run_etcd() {
    mkdir -p data/etcd
    exec "$program" --name=main --data-dir="$PWD/data/etcd" \
        --listen-client-urls="https://$bind:$PORT_CLIENT" --advertise-client-urls="https://$HOST:$PORT_CLIENT" \
        --listen-peer-urls="https://127.0.0.1:$PORT_PEER" --initial-advertise-peer-urls="https://127.0.0.1:$PORT_PEER" \
        --initial-cluster="main=https://127.0.0.1:$PORT_PEER" --listen-metrics-urls="http://$bind:$PORT_HEALTH" \
        --cert-file=keys/server.crt --key-file=keys/server.key --client-cert-auth --trusted-ca-file=keys/store.crt \
        --peer-cert-file=keys/server.crt --peer-key-file=keys/server.key --peer-client-cert-auth --peer-trusted-ca-file=keys/store.crt \
        --auto-compaction-retention=8
}

run_apiserver() {
    # shellcheck disable=SC2086
    exec "$program" --etcd-servers="https://$address" \
        --etcd-cafile=keys/store.crt --etcd-certfile=keys/store-client.crt --etcd-keyfile=keys/store-client.key \
        --bind-address="$bind" --advertise-address="$ip" --secure-port="$PORT_HTTPS" \
        --tls-cert-file=keys/server.crt --tls-private-key-file=keys/server.key --client-ca-file=keys/cluster.crt \
        --kubelet-certificate-authority=keys/cluster.crt --kubelet-client-certificate=keys/kubelet-client.crt \
        --kubelet-client-key=keys/kubelet-client.key --kubelet-preferred-address-types=InternalIP,Hostname \
        --service-account-issuer=https://kubernetes.default.svc.cluster.local \
        --service-account-key-file=keys/accounts.pub --service-account-signing-key-file=keys/accounts.key \
        --service-cluster-ip-range="$SERVICE_CIDR" --authorization-mode=Node,RBAC \
        --enable-admission-plugins=NodeRestriction --allow-privileged=true $FLAGS
}

run_controller_manager() {
    exec "$program" --kubeconfig=client.conf --authentication-kubeconfig=client.conf --authorization-kubeconfig=client.conf \
        --bind-address="$bind" --secure-port="$PORT_HTTPS" --tls-cert-file=keys/server.crt --tls-private-key-file=keys/server.key \
        --client-ca-file=keys/cluster.crt --authentication-skip-lookup=true \
        --leader-elect=true --use-service-account-credentials=true --service-account-private-key-file=keys/accounts.key \
        --root-ca-file=keys/cluster.crt --cluster-signing-cert-file=keys/cluster.crt --cluster-signing-key-file=keys/cluster.key \
        --allocate-node-cidrs=true --cluster-cidr="$POD_CIDR" --service-cluster-ip-range="$SERVICE_CIDR"
}

run_scheduler() {
    exec "$program" --kubeconfig=client.conf --authentication-kubeconfig=client.conf --authorization-kubeconfig=client.conf \
        --bind-address="$bind" --secure-port="$PORT_HTTPS" --tls-cert-file=keys/server.crt --tls-private-key-file=keys/server.key \
        --client-ca-file=keys/cluster.crt --authentication-skip-lookup=true --leader-elect=true
}

# When an agent is drained or shut down, all its tasks are told at once. Its node still needs the servers, to move its pods.
await_node() {
    [ -e $locks/ending ] || return 0
    sleep 3 # for the node to hear of it
    ! flock -n $locks/ending true || return 0
    echo "Waiting for the node of this agent to end" >&2
    flock $locks/ending true || true
    sleep 5 # for the other nodes to hear of the moved pods
}

rm -f ending
trap ': >ending' TERM
address=
[ -z "$needs" ] || await_app "$needs"
title=$(basename "$program")
server=
round=0
while [ ! -e ending ]; do
    if [ -z "$server" ]; then
        [ "$needs" != apiserver ] || put_access client "$address" >client.conf
        start "$title" "run_$(echo "$PART" | tr - _)"
        server=$!
    fi
    pause 1
    if ! is_alive "$server"; then
        status=0
        wait "$server" || status=$?
        fail "$(describe_end "$title" $status)"
    fi
    round=$((round + 1))
    now=
    [ -z "$needs" ] || [ $((round % 5)) -ne 0 ] || look_up "$needs"
    if [ -n "$now" ] && [ "$now" != "$address" ]; then
        echo "$needs has moved to $now" >&2
        address=$now
        end "$server"
        server=
    fi
done
await_node
end "$server"
