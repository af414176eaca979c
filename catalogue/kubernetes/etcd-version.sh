# shellcheck shell=sh disable=SC2154 # it shares variables with the other scripts of etcd
# etcd takes data of its own minor version, and of the one before. The version of the data is the one that etcd has stored in them.
# That rises only when all members run the newer etcd, so an update that is half done can be taken back.

# read_number FILE OFFSET BYTES
read_number() {
    od -An -t "u$3" -j "$2" -N "$3" <"$1" | tr -d ' '
}

# Prints the pages of a database (bbolt) that list its buckets. The small bucket `cluster` lies within them.
# A search of the whole file would also find former versions in free pages, and whatever users have stored.
print_buckets() (
    [ "$(read_number "$1" 16 4)" = $((0xED0CDAED)) ] || exit 0
    size=$(read_number "$1" 24 4) head=0
    [ "$(read_number "$1" 64 8)" -gt "$(read_number "$1" $((size + 64)) 8)" ] || head=$size # the later of two transactions
    pages=$(read_number "$1" $((head + 32)) 8)
    root=$((pages * size))
    if [ "$(read_number "$1" $((root + 8)) 2)" = 1 ]; then # a branch
        pages=$(for child in $(seq "$(read_number "$1" $((root + 10)) 2)"); do read_number "$1" $((root + 16 * child + 8)) 8; done)
    fi
    for page in $pages; do
        overflow=$(read_number "$1" $((page * size + 12)) 4)
        dd if="$1" bs="$size" skip="$page" count=$((overflow + 1))
    done
)

# Prints the version of a database or a backup, such as 3.4. It prints nothing for a new or damaged one, which is left to etcd.
read_version() {
    print_buckets "$1" 2>/dev/null | LC_ALL=C grep -aoE 'clusterVersion3\.[0-9]+' | sed -n '1s/clusterVersion//p'
}

own_version() {
    "$program" --version | sed -n 's/^etcd Version: \([0-9]*\.[0-9]*\).*/\1/p'
}

# can_take VERSION. A cluster has 3.0 until it has heard all its members. A program that cannot run says so itself.
can_take() {
    case $1 in '' | 3.0) return 0 ;; esac
    case $(own_version) in '' | "$1" | "$(next_version "$1")") return 0 ;; esac
    return 1
}

next_version() {
    echo "3.$((${1#3.} + 1))"
}

# describe_misfit VERSION
describe_misfit() {
    echo "etcd $(own_version) on $HOST cannot take data of etcd $1: only $1 and $(next_version "$1") can"
}

# refuse_version WORDS VERSION_TO_SET
refuse_version() {
    option=etcd_version=$2.N
    [ -z "$BINARIES" ] || option=binaries=...
    fail "$1. The data are unchanged. Go on with: mesos package update ${MARATHON_APP_ID%/*} --force --set $option"
}

# check_version VERSION: of the data that this member is about to open, or to get from the others.
check_version() {
    can_take "$1" || refuse_version "$(describe_misfit "$1"). etcd goes up one minor version at a time, and never down" "$1"
}

# 3.4 logs each health check as QGET, and 3.6 panics on that. It reads the log from the last snapshot on, so 3.5 must have taken one.
has_log_of_3_4() {
    snapshot=$(find data/etcd/member/snap -name '*.snap' | sort | tail -n 1)
    ! grep -qsa '"Value":"3\.5\.0"' "$snapshot" && grep -qsa QGET data/etcd/member/wal/*.wal
}

launch_on_data() {
    version=$(read_version data/etcd/member/snap/db)
    check_version "$version"
    if [ "$version $(own_version)" = "3.5 3.6" ] && has_log_of_3_4; then
        refuse_version "etcd 3.6 on $HOST cannot read what 3.4 has left in the log. Let 3.5 run for 100 more changes, a minute or two" 3.5
    fi
    launch
}
