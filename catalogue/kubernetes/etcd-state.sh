# shellcheck shell=sh disable=SC2154,SC2034 # it shares variables with the other scripts of etcd
# How each of three members tells the others its state, also while it has no cluster. The teller is a second etcd, alone and with one key.
# It is the only program at hand that checks certificates and serves many clients at once: so an idle connection holds up nobody.
# It has an authority of its own, or an apiserver that remembers its port from an earlier task could take it for the store.
teller='' told=''

# ask_teller ADDRESS range|put [MORE_JSON]
ask_teller() {
    ask_etcd "$1" "/v3/kv/$2" --cacert keys/state.crt --cert keys/teller.crt --key keys/teller.key -d "{\"key\": \"cw==\"${3:-}}" 2>/dev/null
}

# hear ADDRESS: prints the state that is told there, or nothing.
hear() {
    ask_teller "$1" range | tr -d ' ' | grep -o '"value":"[^"]*' | cut -d '"' -f 4 | base64 -d
}

# Its log takes 128 MB, and the sandbox outlasts the task.
end_teller() {
    end "$teller"
    teller='' told=''
    rm -rf state
}

start_teller() {
    [ -z "$teller" ] || echo "The etcd at the port state has ended. Its last line: $(tail -n 1 teller.log)" >&2
    end_teller
    mkdir state
    : >teller.log
    (cd state && ETCD_UNSAFE_NO_FSYNC=true exec "$program" --name=teller --data-dir=data \
        --listen-client-urls="https://$bind:$PORT_STATE" --advertise-client-urls="https://$HOST:$PORT_STATE" \
        --listen-peer-urls=unix://localhost:0 --initial-advertise-peer-urls=unix://localhost:0 --initial-cluster=teller=unix://localhost:0 \
        --cert-file=../keys/teller.crt --key-file=../keys/teller.key --client-cert-auth --trusted-ca-file=../keys/state.crt) >>teller.log 2>&1 &
    teller=$!
}

# tell STATE. Call it in each round: a new teller needs a moment. One that keeps a former state ends, since silence misleads nobody.
tell() {
    is_alive "$teller" || start_teller
    [ $((round % 60)) -ne 59 ] || : >teller.log # each refused connection adds a line
    [ "$1" != "$told" ] || return 0
    if ask_teller "$HOST:$PORT_STATE" put ", \"value\": \"$(printf %s "$1" | openssl base64 -A)\"" >/dev/null; then
        told=$1
    elif [ -n "$told" ]; then
        end_teller
    fi
}
