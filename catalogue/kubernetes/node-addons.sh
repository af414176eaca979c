# shellcheck shell=sh
# What ordinary charts expect: a default storage class, and DNS (dns.yaml). Each starting node adds what is missing.
# What a person has made or edited stays, apart from the image of our own DNS.
OWN=app.kubernetes.io/managed-by=meseta
DNS_ADDRESS=$(find_service_address 10)

add_storage_class() {
    classes=$(ask get storageclasses -o jsonpath='{range .items[*]}{.metadata.name} {.metadata.annotations.storageclass\.kubernetes\.io/is-default-class}{"\n"}{end}') || return
    ! echo "$classes" | grep -q '^local ' || return 0
    is_default=true
    ! echo "$classes" | grep -q ' true$' || is_default=false
    post /apis/storage.k8s.io/v1/storageclasses <<END_OF_FILE
{"metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "$is_default"}},
 "provisioner": "meseta/local", "reclaimPolicy": "Delete", "volumeBindingMode": "WaitForFirstConsumer",
 "allowedTopologies": [{"matchLabelExpressions": [{"key": "meseta/steady", "values": ["true"]}]}]}
END_OF_FILE
}

add_dns() {
    services=$(ask get services -n kube-system -o jsonpath='{range .items[*]}{.spec.clusterIP} {.metadata.name} {.metadata.labels.app\.kubernetes\.io/managed-by}{"\n"}{end}') || return
    if echo "$services" | grep -qFx "$DNS_ADDRESS kube-dns meseta"; then
        if [ -z "$DNS_IMAGE" ]; then
            ask delete -n kube-system -l $OWN,k8s-app=kube-dns --wait=false deployment,pdb,configmap,serviceaccount,clusterrolebinding,clusterrole,service
            return
        fi
        ! ask set image -n kube-system deployment/coredns "coredns=$DNS_IMAGE" || return 0
    elif echo "$services" | awk -v address="$DNS_ADDRESS" '$1 == address || $2 == "kube-dns"' | grep -q .; then
        echo "This Kubernetes has a DNS of its own, which stays as it is" >&2
        has_other_dns=yes
        return 0
    fi
    [ -n "$DNS_IMAGE" ] || return 0
    printf '%s\n' "$DNS_OBJECTS" | sed "s|DNS_IMAGE|$DNS_IMAGE|; s|DNS_ADDRESS|$DNS_ADDRESS|" | ask apply --server-side --force-conflicts --validate=false -f -
}

add_addons() {
    add_storage_class
    status=$?
    add_dns && return $status
}

# The image is not needed, or its pods run after all.
end_dns_warning() {
    [ -e mesos-warning.txt ] || return 0
    [ -n "${has_other_dns:-}" ] || ask rollout status -n kube-system deployment/coredns --watch=false 2>/dev/null | grep -q 'successfully rolled out' || return 0
    rm mesos-warning.txt
}

# Both replicas start on the first node that is ready, and Kubernetes never moves a running pod. So a later node evicts one, within their budget.
spread_dns() {
    pod=$(ask get pods -n kube-system -l $OWN,k8s-app=kube-dns \
        -o go-template='{{range .items}}{{if and .spec.nodeName (not .metadata.deletionTimestamp)}}{{.spec.nodeName}} {{.metadata.name}}{{"\n"}}{{end}}{{end}}' |
        awk -v own="$NAME" '$1 == own { is_here = 1 } seen[$1]++ { pod = $2 } END { if (!is_here) print pod }')
    [ -z "$pod" ] || evict_dns "$pod"
}

evict_dns() {
    echo "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}" | post "/api/v1/namespaces/kube-system/pods/$1/eviction"
}

list_own_dns() {
    ask get pods -n kube-system -l $OWN,k8s-app=kube-dns --field-selector="spec.nodeName=$NAME" -o jsonpath='{range .items[*]}{.metadata.name}{"\n"}{end}'
}

# After a restore of etcd they may miss changes. renew_dns replaces them within their budget, so one keeps answering.
note_stale_dns() {
    list_own_dns >node/stale-dns
}

renew_dns() {
    [ -s node/stale-dns ] && list_own_dns >node/own-dns || return 0
    grep -Fxf node/stale-dns node/own-dns >node/left-dns
    mv node/left-dns node/stale-dns
    while read -r pod; do evict_dns "$pod" 2>/dev/null; done <node/stale-dns
}

delete_own_dns() {
    ask delete pods -n kube-system -l $OWN,k8s-app=kube-dns --field-selector="spec.nodeName=$NAME" --wait=false >/dev/null
}
