# shellcheck shell=sh
# The provisioner meseta/local. A claim whose first pod is to run on this node gets a folder in $CLAIMS, and a volume that names it.
# A folder goes only when Kubernetes calls its volume released. One that Kubernetes does not know, as after a restore of etcd, stays.

# "NAMESPACE NAME UID CLASS SIZE WISH MODES". Annotations are free text of any user, so none is printed as it is.
CLAIM_LINES='{{range .items}}{{if and .metadata.annotations (not .spec.volumeName) (not .metadata.deletionTimestamp)}}
{{- if eq (print (index .metadata.annotations "volume.kubernetes.io/selected-node")) "'$NAME'"}}
{{- .metadata.namespace}} {{.metadata.name}} {{.metadata.uid}}
{{- " "}}{{urlquery (or (index .metadata.annotations "volume.beta.kubernetes.io/storage-class") .spec.storageClassName "-")}} {{.spec.resources.requests.storage}}
{{- " "}}{{if eq .spec.volumeMode "Block"}}volumeMode{{else if or .spec.dataSource .spec.dataSourceRef}}dataSource{{else if .spec.selector}}selector{{else}}-{{end}}
{{- " "}}{{range .spec.accessModes}}"{{.}}",{{end}}{{"\n"}}{{end}}{{end}}{{end}}'

# provide NAMESPACE NAME UID CLASS SIZE WISH MODES
provide() {
    class=$(ask get "storageclass/$4" -o jsonpath='{.provisioner} {.reclaimPolicy}') || return 0
    [ "${class% *}" = meseta/local ] || return 0
    if [ "$6" != - ]; then
        warn PersistentVolumeClaim "$1" "$2" "$3" ProvisioningFailed "The class $4 gives empty folders, and cannot serve the $6 of the claim $1/$2"
        return 0
    fi
    if ! mkdir -p "$CLAIMS/pvc-$3" || ! chmod 777 "$CLAIMS/pvc-$3"; then
        warn PersistentVolumeClaim "$1" "$2" "$3" ProvisioningFailed "The node $NAME cannot make a folder for the claim $1/$2 in $CLAIMS"
        return 0
    fi
    echo "The claim $1/$2 gets the folder $CLAIMS/pvc-$3" >&2
    post /api/v1/persistentvolumes <<END_OF_FILE
{"metadata": {"name": "pvc-$3", "labels": {"meseta/node": "$NAME"}, "annotations": {"pv.kubernetes.io/provisioned-by": "meseta/local"}},
 "spec": {"storageClassName": "$4", "capacity": {"storage": "$5"}, "accessModes": [${7%,}], "persistentVolumeReclaimPolicy": "${class#* }",
          "claimRef": {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "namespace": "$1", "name": "$2", "uid": "$3"},
          "local": {"path": "$CLAIMS/pvc-$3"},
          "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
              {"key": "kubernetes.io/hostname", "operator": "In", "values": ["$NAME"]}, {"key": "meseta/steady", "operator": "Exists"}]}]}}}}
END_OF_FILE
}

provide_claims() {
    ask get persistentvolumeclaims --all-namespaces -o go-template="$CLAIM_LINES" | while read -r space claim uid class size wish modes; do
        provide "$space" "$claim" "$uid" "$class" "$size" "$wish" "$modes" </dev/null
    done
}

remove_released() {
    ask get persistentvolumes -l "meseta/node=$NAME" \
        -o jsonpath='{range .items[*]}{.status.phase} {.spec.persistentVolumeReclaimPolicy} {.metadata.name} {.spec.local.path}{"\n"}{end}' |
        while read -r phase policy volume place; do
            [ "$phase $policy" = "Released Delete" ] || continue
            case $place in */"${FOLDER##*/}/claims/$volume" | "$VOLUME_CLAIMS/$volume") ;; *) continue ;; esac
            echo "The claim of $place was deleted, so that folder goes" >&2
            ! rm -rf --one-file-system "$place" || api "/api/v1/persistentvolumes/$volume" -X DELETE -o /dev/null
        done
}

# ring PATH FILE: makes that file whenever an object that names this node changes. A watch begins with all that there are, and lasts a minute.
# Without a resourceVersion it would wait for the apiserver's cache to catch up, which never happens with an older etcd.
ring() {
    api "$1?watch=1&resourceVersion=0&timeoutSeconds=60" -N --max-time 65 2>/dev/null | grep --line-buffered -oF "\"$NAME\"" | while read -r _; do : >"$2"; done
}

# tend_claims ROUND: call it every second.
tend_claims() {
    if [ $(($1 % 3)) -eq 0 ] && ! is_alive "${claims_watcher:-}"; then
        ring /api/v1/persistentvolumeclaims node/claims.changed &
        claims_watcher=$!
    fi
    if [ $(($1 % 3)) -eq 0 ] && ! is_alive "${volumes_watcher:-}"; then
        ring /api/v1/persistentvolumes node/volumes.changed &
        volumes_watcher=$!
    fi
    [ ! -e node/claims.changed ] || { rm node/claims.changed && provide_claims; }
    [ ! -e node/volumes.changed ] || { rm node/volumes.changed && remove_released; }
}
