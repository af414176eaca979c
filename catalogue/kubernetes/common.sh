# What all parts of Kubernetes do first. They share one secret. Each makes the keys of the authorities out
# of it, and signs its own certificates: so none has to be handed out, and all trust one another.
set -eu
umask 077
needs curl openssl
secret=${SECRET:-${KEY:-}}
unset SECRET KEY
[ ${#secret} -ge 32 ] || fail "The key of this Kubernetes has to have 32 letters at least"
ip=${MESOS_AGENT_ENDPOINT%:*}
bind=${BIND:-$ip}
name=$(echo "$HOST" | tr '[:upper:]' '[:lower:]')
first_service=$(find_service_address 1)
mkdir -p keys
# The agent's package allows 8,192 open files. Images expect as many as containerd's own service has.
# shellcheck disable=SC3045 # dash has it
ulimit -n 1048576 2>/dev/null || true
# A client would need 45 seconds to notice that the machine of its apiserver is dead.
export HTTP2_READ_IDLE_TIMEOUT_SECONDS=5 HTTP2_PING_TIMEOUT_SECONDS=10
# The tasks of one machine meet here. Its node locks `node` while it lives, and keeps touching `ending` while it moves its pods.
locks=/run/meseta-kubernetes

# find_addresses APP: "host:port" of the first port of each task of an app of this group, one a line.
find_addresses() {
    ask_service /v2/tasks | awk -F '\t' -v app="$(name_app "$1")" '$1 == app && !seen++ { for (i = 3; i <= NF; i++) if ($i != "") print $i }'
}

name_app() {
    echo "${MARATHON_APP_ID#/}" | sed "s|[^/]*\$|$1|" | tr / _
}

# Keeps those addresses in the file known-APP, for the times when the service is away. The one on this machine comes first:
# it mostly fails together with its clients. Earlier ones come last, since a drained agent returns.
remember() {
    list=$(find_addresses "$1")
    new=$(mktemp "known-$1.XXXXXX")
    { echo "$list" | grep "^$HOST:" || true; echo "$list" | shuf; cat "known-$1" 2>/dev/null || true; } | awk 'NF && !seen[$0]++ && ++count <= 6' >"$new"
    mv "$new" "known-$1"
}

# ask_etcd ADDRESS PATH [FLAG...]
ask_etcd() {
    url=https://$1$2
    shift 2
    curl -fsS --noproxy '*' --max-time 3 --cacert keys/store.crt --cert keys/store-client.crt --key keys/store-client.key "$@" "$url"
}

# probe APP ADDRESS: has curl's status. Its answer is in the file answer-APP.
probe() {
    case $1 in
    apiserver) curl -fsS --noproxy '*' --max-time 3 --cacert keys/cluster.crt "https://$2/readyz" ;;
    etcd) ask_etcd "$2" /v3/cluster/member/list -d '{}' ;;
    esac >"answer-$1" 2>"error-$1"
}

# Prints a living task's address, then how much the present one has missed, then whether that was away altogether.
# A busy server may be slow twice, or not ready for some seconds, before its clients leave it.
choose() {
    status=7
    if [ -n "$present" ]; then
        status=0
        probe "$1" "$present" || status=$?
    fi
    case $status in
    0) echo "$present 0 no" && return ;;
    7) misses=6 is_away=yes ;;
    22) misses=$((misses + 1)) is_away=no ;;
    *) misses=$((misses + 3)) is_away=no ;;
    esac
    if [ "$misses" -ge 6 ]; then
        for source in memory service; do
            [ $source = memory ] || remember "$1"
            [ -e "known-$1" ] || continue
            while read -r other; do
                [ "$other" != "$present" ] && probe "$1" "$other" || continue
                echo "$other 0 $is_away"
                return
            done <"known-$1"
        done
    fi
    echo "- $misses $is_away"
}

# Sets `now` to the address of a living task of an app of this group, or to nothing. It keeps to one while that lives.
# It makes the file `moved` when an apiserver is back at the same address: etcd may have been restored, so its clients must start anew.
# A script looks up one app only. A signal ends it at once.
present='' misses=0 was_away=no lookups=0
look_up() {
    now=
    lookups=$((lookups + 1))
    [ $((lookups % 10)) -ne 0 ] || (remember "$1" 2>/dev/null &)
    choose "$1" >found &
    wait $! && read -r chosen misses is_away <found || return 0
    [ "$is_away" = no ] || was_away=yes
    [ "$chosen" != - ] || return 0
    [ "$was_away $chosen $1" != "yes $present apiserver" ] || : >moved
    now=$chosen present=$chosen was_away=no
}

# Sets `address`, or ends the task if it is told to end meanwhile.
await_app() {
    tries=0
    until look_up "$1" && [ -n "$now" ]; do
        [ ! -e ending ] || exit 0
        why=$(head -n 1 "error-$1" 2>/dev/null) || true
        [ -z "$why" ] || tries=$((tries + 1))
        [ $tries -lt 60 ] || fail "The agent $HOST cannot use the $1 at $(paste -s -d ' ' "known-$1"): $why"
        echo "Waiting for $1${why:+: $why}" >&2
        pause 2
    done
    address=$now
}

# Prints a network of this machine that overlaps that range. A wider route through a router does not, nor do this package's own routes.
find_overlap() {
    {
        ip -4 -o address show to "$1" | awk '$2 != "kube0" { print $4, "on", $2 }'
        ip -4 -Numeric route show root "$1" | awk '!/ dev kube0 | proto 9[89]/ { print $1 }'
        ip -4 route show match "$1" scope link | awk '!/^default|\/1 | dev kube0 / { print $1, "on", $3 }'
    } | head -n 1
}

find_program() {
    for place in "$BINARIES" "$PWD" "$PWD"/etcd-*; do
        if [ -n "$place" ] && [ -x "$place/$1" ]; then
            echo "$place/$1"
            return
        fi
    done
    command -v "$1" || lacks "$1 in '$BINARIES' (option binaries), nor on its PATH"
}

# A key that is the same wherever it is made.
make_common_key() {
    number=$(printf '%s %s' "$1" "$secret" | openssl dgst -sha256 -r | cut -d ' ' -f 1)
    printf 'asn1=SEQUENCE:key\n[key]\na=INTEGER:1\nb=FORMAT:HEX,OCTETSTRING:%s\nc=EXPLICIT:0,OID:prime256v1\n' "$number" >keys/asn1
    openssl asn1parse -genconf keys/asn1 -noout -out keys/der
    openssl pkey -inform DER -in keys/der -out "keys/$1.key"
    rm keys/asn1 keys/der
}

cat >keys/openssl.conf <<END_OF_FILE
[req]
distinguished_name = name
[name]
[authority]
basicConstraints = critical, CA:true
keyUsage = critical, digitalSignature, keyCertSign, cRLSign
subjectKeyIdentifier = hash
[member]
basicConstraints = critical, CA:false
keyUsage = critical, digitalSignature
extendedKeyUsage = serverAuth, clientAuth
authorityKeyIdentifier = keyid
subjectAltName = @names
[names]
IP.1 = $ip
IP.2 = 127.0.0.1
IP.3 = $first_service
DNS.1 = localhost
DNS.2 = $name
DNS.3 = kubernetes
DNS.4 = kubernetes.default
DNS.5 = kubernetes.default.svc
DNS.6 = kubernetes.default.svc.cluster.local
END_OF_FILE

# Its certificate differs from agent to agent in its dates alone: what one has signed, all others take.
make_authority() {
    make_common_key "$1"
    openssl req -x509 -new -key "keys/$1.key" -subj "/CN=kubernetes-$1" -days 36500 -set_serial 1 \
        -config keys/openssl.conf -extensions authority -out "keys/$1.crt"
}

# sign AUTHORITY FILE SUBJECT
sign() {
    openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout "keys/$2.key" \
        -subj "$3" -config keys/openssl.conf -out keys/request 2>/dev/null
    openssl x509 -req -in keys/request -CA "keys/$1.crt" -CAkey "keys/$1.key" -set_serial "0x$(openssl rand -hex 16)" \
        -days 3650 -extfile keys/openssl.conf -extensions member -out "keys/$2.crt" 2>/dev/null
    rm keys/request
}

# put_access FILE ADDRESS: the settings of a client who has that certificate.
put_access() {
    cat <<END_OF_FILE
apiVersion: v1
kind: Config
clusters:
- name: kubernetes
  cluster:
    server: https://$2
    certificate-authority-data: $(openssl base64 -A -in keys/cluster.crt)
users:
- name: $1
  user:
    client-certificate-data: $(openssl base64 -A -in "keys/$1.crt")
    client-key-data: $(openssl base64 -A -in "keys/$1.key")
contexts:
- name: kubernetes
  context:
    cluster: kubernetes
    user: $1
current-context: kubernetes
END_OF_FILE
}
