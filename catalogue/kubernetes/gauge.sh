# shellcheck shell=sh
# The gauge: gauge.py tells the service how many spare nodes the pods need. This part gives it a certificate with which it
# can only read, and follows the apiserver.
needs python3
python3 -c 'import sys; sys.exit(sys.version_info < (3, 9))' || lacks "Python 3.9 or later"
printf '%s\n' "$GAUGE" >gauge.py
printf '%s\n' "$GAUGE_FIT" >gauge_fit.py
printf '%s\n' "$GAUGE_PLAN" >gauge_plan.py
unset GAUGE GAUGE_FIT GAUGE_PLAN

rm -f ending
trap ': >ending' TERM
trap 'rm -f keys/cluster.key keys/grant.key' EXIT
make_authority cluster
sign cluster gauge /CN=meseta:gauge
sign cluster grant /O=system:masters/CN=gauge-grant
rm keys/cluster.key
await_app apiserver

# apply KIND MEMBERS
apply() {
    curl -fsS -g --noproxy '*' --max-time 10 -o /dev/null --cacert keys/cluster.crt --cert keys/grant.crt --key keys/grant.key \
        -X PATCH -H 'Content-Type: application/apply-patch+yaml' \
        -d "{\"apiVersion\": \"rbac.authorization.k8s.io/v1\", \"kind\": \"$1\", \"metadata\": {\"name\": \"meseta:gauge\"}, $2}" \
        "https://$address/apis/rbac.authorization.k8s.io/v1/$(echo "$1" | tr '[:upper:]' '[:lower:]')s/meseta:gauge?fieldManager=gauge&force=true"
}

grant() {
    apply ClusterRole '"rules": [
        {"verbs": ["list"], "apiGroups": [""], "resources": ["nodes", "pods", "persistentvolumeclaims", "persistentvolumes"]},
        {"verbs": ["list"], "apiGroups": ["storage.k8s.io"], "resources": ["storageclasses"]},
        {"verbs": ["list"], "apiGroups": ["policy"], "resources": ["poddisruptionbudgets"]}]' &&
        apply ClusterRoleBinding '"roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "meseta:gauge"},
            "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": "meseta:gauge"}]'
}

follow_apiserver() {
    look_up apiserver
    address=${now:-$address}
    echo "$address" >apiserver.new
    mv apiserver.new apiserver
}

tries=0
until said=$(grant 2>&1); do
    [ ! -e ending ] || exit 0
    tries=$((tries + 1))
    [ $tries -lt 30 ] || fail "The gauge on $HOST cannot use the apiserver at $address: $said"
    pause 2
    follow_apiserver
done
rm keys/grant.key keys/grant.crt

follow_apiserver
export LISTEN="${bind:?}"
start gauge python3 -B gauge.py
program=$!
while [ ! -e ending ]; do
    if ! is_alive $program; then
        status=0
        wait $program || status=$?
        fail "$(describe_end gauge $status)"
    fi
    follow_apiserver
    [ -e ending ] || pause 3
done
end $program
