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
first_service=${SERVICE_CIDR%.*}.1
mkdir -p keys
# The tasks of one machine meet here. Its node locks `node` while it lives, and `ending` while it moves its pods.
locks=/run/meseta-kubernetes

# Sets `now` to the address of an app of this group, or to nothing. A signal ends it at once.
look_up() {
    find_address "$1" 1 >found &
    now=
    ! wait $! || now=$(cat found)
}

# Sets `address`, or ends the task if it is told to end meanwhile.
await_app() {
    until look_up "$1" && [ -n "$now" ]; do
        [ ! -e ending ] || exit 0
        echo "Waiting for $1" >&2
        pause 2
    done
    address=$now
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

