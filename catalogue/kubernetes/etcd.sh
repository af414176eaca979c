# shellcheck shell=sh disable=SC2154,SC2034 # it shares variables with the other scripts of etcd
# etcd, alone or as one of three members, and its regular backups.
program=$(find_program etcd)
make_authority store
sign store server /CN=etcd
sign store store-client /CN=etcd-client
rm keys/store.key
if [ "$SERVERS" -gt 1 ]; then
    make_authority state
    sign state teller /CN=etcd-teller
    rm keys/state.key
    trap end_teller EXIT
fi
mkdir -p data
printf 'address=%s\n%s\n' "$HOST:$PORT_CLIENT" "$BACKUP" >backup

# Alone it has no peers, but their port would be open to every user of the machine.
member=main peer_url=https://127.0.0.1:$PORT_PEER peer_bind=127.0.0.1
[ "$SERVERS" -eq 1 ] || member=$name peer_url=https://$HOST:$PORT_PEER peer_bind=$bind
initial_state=new initial=$member=$peer_url

# The flags `initial` count only while there are no data. Elections take twice their usual time, since the machines are shared.
run() {
    [ "$SERVERS" -eq 1 ] || set -- --pre-vote --heartbeat-interval=200 --election-timeout=2000
    [ "$(own_version)" != 3.5 ] || set -- "$@" --snapshot-count=100 # see has_log_of_3_4
    exec "$program" --name="$member" --data-dir="$PWD/data/etcd" \
        --listen-client-urls="https://$bind:$PORT_CLIENT" --advertise-client-urls="https://$HOST:$PORT_CLIENT" \
        --listen-peer-urls="https://$peer_bind:$PORT_PEER" --initial-advertise-peer-urls="$peer_url" \
        --initial-cluster="$initial" --initial-cluster-state="$initial_state" --initial-cluster-token="$(openssl rand -hex 8)" \
        --listen-metrics-urls="http://$bind:$PORT_HEALTH" \
        --cert-file=keys/server.crt --key-file=keys/server.key --client-cert-auth --trusted-ca-file=keys/store.crt \
        --peer-cert-file=keys/server.crt --peer-key-file=keys/server.key --peer-client-cert-auth --peer-trusted-ca-file=keys/store.crt \
        --auto-compaction-retention=8 "$@"
}

# The four newest stay. An older one goes only for a whole new one, and only if its name is one that this function gives.
write_backup() {
    if ! ask_etcd "$HOST:$PORT_CLIENT" /health >/dev/null 2>&1; then
        echo "No backup is written: etcd has no quorum, or an alarm, as when it is full" >&2
        return 0
    fi
    rm -f data/backups/part
    size=$(du -m data/etcd/member/snap/db | cut -f 1) used=$(du -sm data/ | cut -f 1)
    if [ "$DISK" -gt 0 ] && [ $((used + 2 * size)) -gt "$DISK" ]; then
        echo "No backup is written: it needs $size MB and etcd as much to grow, and $used of the volume's $DISK MB are taken" >&2
        return 0
    fi
    sh backup >data/backups/part || return 0
    sync data/backups/part
    mv data/backups/part "data/backups/regular-$(date -u +%Y%m%d-%H%M%S).db"
    touch data/backups/.last
    find data/backups -maxdepth 1 -regextype posix-extended -regex '.*/regular-[0-9]{8}-[0-9]{6}\.db' | sort | head -n -4 | xargs -r rm
}

backer=
keep_backups() {
    [ "$BACKUP_HOURS" -gt 0 ] && [ -n "$server" ] && ! is_alive "$backer" || return 0
    mkdir -p data/backups
    [ -e data/backups/.last ] || touch data/backups/.last
    [ -n "$(find data/backups/.last -mmin +$((BACKUP_HOURS * 60)))" ] || return 0
    write_backup &
    backer=$!
}

tend_alone() {
    if [ "$stage" = wanted ]; then
        has_data || is_restore_new || refuse_repetition
        prepare_restore
        [ "$stage" = offered ] || refuse_restore "The agent $HOST has no file ${RESTORE%%#*}"
        set_aside
        take_restored
    fi
    [ -n "$server" ] || launch_on_data
}

tend() {
    expire_restore
    if [ "$SERVERS" -eq 1 ]; then tend_alone; else tend_member; fi
    [ $((round % 10)) -ne 0 ] || keep_backups
}

serve
