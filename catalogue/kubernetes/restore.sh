# shellcheck shell=sh disable=SC2154,SC2034 # it shares variables with the other scripts of etcd
# The option `restore`. Each of its values is restored once: data/restores lists those that were. Nothing here removes data.
# `stage` is none, wanted, offered (data/restored has the backup's data), lacking (this agent has no such file), done,
# or abandoned (it has not begun in time; data/restores-abandoned lists those).
wish=$(printf %s "$RESTORE" | openssl dgst -sha256 -r | cut -c -16)
stage=wanted
[ -n "$RESTORE" ] || stage=none
! grep -qsx "$wish" data/restores || stage='done'

has_data() {
    [ -d data/etcd/member/wal ]
}

# Whether a member without data may start from the backup: only in the update that has set the option. Later it may have lost the
# record of that restore. A single member without a volume restores at each start. An earlier service does not set the variable.
is_restore_new() {
    [ "${MARATHON_PACKAGE_ONCE:-new}" = new ] || [ "$SERVERS $DISK" = "1 0" ]
}

refuse_repetition() {
    fail "etcd on $HOST has no data, and the option restore is from an earlier update. To restore that backup again, append #2 to its value. To start empty, clear it. Use: mesos package update ${MARATHON_APP_ID%/*} --force --set restore=..."
}

# Gives the restore up once its time is over, since the present data may have changed much by then. A member that has put its data
# aside goes on, unless another member has given up.
deadline=$(($(date -d "$MARATHON_APP_VERSION" +%s) + RESTORE_SECONDS))
expire_restore() {
    case $stage in none | done | abandoned) return 0 ;; esac
    if ! grep -qsx "$wish" data/restores-abandoned; then
        has_data && [ "$(date +%s)" -ge "$deadline" ] || return 0
        echo "$wish" >>data/restores-abandoned
        sync data data/restores-abandoned
    fi
    rm -rf data/restored
    : >restore-abandoned # for etcd-check.sh
    stage=abandoned
    echo "The restore has not begun within restore_seconds, and is abandoned. etcd keeps its data" >&2
}

# set_aside [FILE]. The backups go along, so that later ones do not push them out. FILE gets the name of the new directory.
set_aside() {
    has_data || return 0
    former=$(mktemp -d "data/former-$(date -u +%Y%m%d-%H%M%S)-XXX")
    [ $# -eq 0 ] || { echo "$former" >"$1" && sync data "$1"; }
    [ ! -e data/backups ] || mv data/backups "$former"
    mv data/etcd "$former"
    echo "The data so far are kept in $former" >&2
}

# Takes back the data that this member has put aside for the restore. Another member has abandoned it, so no cluster was founded.
take_back() {
    ! has_data && former=$(cat "data/aside-$wish" 2>/dev/null) && [ -d "$former/etcd" ] || return 0
    [ ! -e "$former/backups" ] || [ -e data/backups ] || mv "$former/backups" data
    rm -rf data/etcd # what a start that never got to its log has left
    mv "$former/etcd" data
    rmdir "$former" 2>/dev/null || true
    echo "Another member has abandoned the restore. etcd takes its data back" >&2
}

refuse_restore() {
    fail "$1. etcd's data are unchanged. Mend or empty the option restore, with: mesos package update ${MARATHON_APP_ID%/*} --force --set restore=..."
}

# Those beside etcd are of its version. etcdctl cannot restore from 3.6 on, and 3.4 has no etcdutl.
find_restorer() {
    for tool in "$(dirname "$program")/etcdutl" "$(dirname "$program")/etcdctl" etcdutl etcdctl; do
        ! command -v "$tool" || return 0
    done
    return 1
}

# Whoever supplies the backup rules Kubernetes, and any user can put a file into /tmp. Of a link, its own owner counts.
check_owner() {
    case $(stat -c %u -- "$1") in
    0 | "$(id -u)") ;;
    *) refuse_restore "The file $1 on the agent $HOST belongs neither to root nor to etcd's user. If it is your backup, give it to root" ;;
    esac
}

# Makes the data of a new cluster, with this member alone.
prepare_restore() {
    source=${RESTORE%%#*}
    restorer=$(find_restorer) || refuse_restore "A restore needs etcdutl or etcdctl beside $program, and the agent $HOST has neither"
    case $source in
    *://*)
        said=$(curl -fsSL --connect-timeout 10 --speed-limit 1 --speed-time 60 -o fetched.db --url "$source" 2>&1) ||
            refuse_restore "The agent $HOST cannot download the backup: $said"
        case $source in file://*) check_owner "${source#file://}" ;; esac
        source=fetched.db
        ;;
    esac
    stage=lacking
    [ -f "$source" ] || return 0
    check_owner "$source"
    version=$(read_version "$source")
    can_take "$version" || refuse_restore "That backup needs another etcd_version, or other binaries. $(describe_misfit "$version")"
    # Where the tool can, revisions jump ahead: so watchers in pods learn that what they know is void.
    set --
    ! ETCDCTL_API=3 "$restorer" snapshot restore --help 2>&1 | grep -q bump-revision || set -- --bump-revision=1000000000 --mark-compacted
    rm -rf data/restored
    said=$(ETCDCTL_API=3 "$restorer" snapshot restore --data-dir=data/restored --name="$member" --initial-cluster="$member=$peer_url" \
        --initial-advertise-peer-urls="$peer_url" --initial-cluster-token="$(openssl rand -hex 8)" "$@" -- "$source" 2>&1) || {
        rm -rf data/restored
        refuse_restore "The agent $HOST cannot restore that backup: $(printf '%s\n' "$said" | grep -a -m 1 -e '^Error' -e '^panic' || echo "$said" | tail -n 1)"
    }
    rm -f fetched.db
    stage=offered
}

note_restored() {
    rm -rf data/restored restore-abandoned data/aside-*
    echo "$wish" >>data/restores
    sync data data/restores
    stage='done'
}

# The former data are aside by now.
take_restored() {
    rm -rf data/etcd # what a start that never got to its log has left
    mv data/restored data/etcd
    note_restored
    echo "etcd starts from the backup" >&2
}
