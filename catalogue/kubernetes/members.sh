# shellcheck shell=sh disable=SC2154,SC2034 # it shares variables with the other scripts of etcd
# Three members of etcd. One founds the cluster alone, and the others join it, as a later replacement does.
# Silence is never taken for emptiness: a cluster is founded only when all three say that they have no data.
# Each says "WISH STAGE DATA" at its port `state` (etcd-state.sh). The first two are those of restore.sh. DATA is data, aside or blank.

describe_data() {
    if [ -n "$server" ] || has_data; then
        echo data
    elif [ -n "$(find data -maxdepth 1 -name 'former-*')" ]; then
        echo aside
    else
        echo blank
    fi
}

publish() {
    own_state="$wish $stage $(describe_data)"
    tell "$own_state"
}

# Writes the file `states`: "HOST CLIENT PEER WISH STAGE DATA" of each member that answers, and of this one.
read_states() {
    ask_service /v2/tasks | awk -F '\t' -v app="$(name_app etcd)" '
        $1 == app { for (i = 3; i <= NF; i++) if ($i != "") all[i] = all[i] " " $i }
        END { for (i in all) print all[i] }' >listed
    {
        while read -r client peer _ state; do
            [ "${client%:*}" != "$HOST" ] || continue
            echo "${client%:*} $client $peer $(hear "$state")"
        done <listed
        echo "$HOST $HOST:$PORT_CLIENT $HOST:$PORT_PEER $own_state"
    } | awk 'NF == 6' | LC_ALL=C sort >states
}

# count PATTERN: the members whose "WISH STAGE DATA" it matches.
count() {
    cut -d ' ' -f 4- states | grep -Ecx "$1" || true
}

# is_first PATTERN: whether this member is the first of those.
is_first() {
    [ "$(grep -E -m 1 " $1\$" states | cut -d ' ' -f 1)" = "$HOST" ]
}

# Sets `guide` to another member that runs, and writes its list to the file `members`: "ID URL new|started".
# `has_quorum` tells whether that list is sure to be current.
find_guide() {
    guide='' has_quorum=no
    while read -r other client peer _ _ data; do
        [ "$other" != "$HOST" ] && [ "$data" = data ] || continue
        is_sound=yes
        ask_etcd "$client" /health >/dev/null 2>&1 || is_sound=no
        said=$(ask_etcd "$peer" /members --http1.1 2>/dev/null) || continue
        echo "$said" | tr '{' '\n' |
            awk -F '"' '$2 == "id" { id = $3; gsub(/[:,]/, "", id); print id, $6, (/"name":"[^"]/ ? "started" : "new") }' >members
        [ -s members ] || continue
        guide=$client has_quorum=$is_sound
        [ "$has_quorum" = no ] || break
    done <states
}

# change_members add|remove JSON. etcd refuses a change that would cost its quorum.
change_members() {
    echo "Asking $guide to $1 the member $2" >&2
    ask_etcd "$guide" "/v3/cluster/member/$1" --max-time 10 -d "$2" >/dev/null || true
}

# One step on the way into the cluster. A member without data must get a new id: under its former one it would break its votes.
join() {
    said=$(ask_etcd "$guide" /version) || return 0
    check_version "$(echo "$said" | sed -n 's/.*"etcdcluster": *"\(3\.[0-9]*\).*/\1/p')"
    # A place that an earlier task has asked for may have been used. But the second member's place cannot be removed without it.
    if grep -qF " $peer_url new" members && [ "$has_asked $has_quorum" != "no yes" ]; then
        initial_state=existing
        initial=$(awk -v own="$peer_url" -v name="$member" '{ print ($2 == own ? name : $1) "=" $2 }' members | paste -s -d ,)
        launch
    elif [ "$has_quorum" = no ]; then
        echo "Waiting for a quorum of the others. If two members have lost their data, only the option restore helps." >&2
    elif [ "$(wc -l <members)" -lt 3 ] && ! grep -qF " $peer_url " members; then
        has_asked=yes
        change_members add "{\"peerURLs\": [\"$peer_url\"]}"
    else
        lost=$(awk -v own="$HOST" 'NR == FNR { if ($1 != own) alive["https://" $3]; next } !($2 in alive) { print $1 }' states members)
        [ "$(echo "$lost" | wc -w)" -ne 1 ] || change_members remove "{\"ID\": \"$lost\"}"
    fi
}

# Starts etcd on its data, or joins, or founds.
enter() {
    find_guide
    if has_data && [ "$has_quorum" = yes ] && ! grep -qF " $peer_url " members; then
        echo "This member has been replaced, and joins anew" >&2
        set_aside
    fi
    if has_data; then
        launch_on_data
    elif [ -n "$guide" ]; then
        join
    elif [ "$(count '.* none blank')" -ne 3 ]; then
        echo "Waiting for the other members. They say: $(cut -d ' ' -f 1,5,6 states | paste -s -d ,)" >&2
    elif is_first blank; then
        echo "No member has data: this one founds the cluster" >&2
        initial_state=new initial=$member=$peer_url
        launch
    fi
}

# An update reaches one member at a time, and the old cluster serves until it has reached all.
# Then all put their data aside, and the first that has the backup founds a new cluster from it. So there are never two.
restore_together() {
    if [ "$(count "$wish offered .*")" -eq 0 ]; then
        [ -n "$server" ] || refuse_restore "No agent of etcd has the file ${RESTORE%%#*}"
        return 0
    fi
    stop "All members are ready for the restore"
    set_aside "data/aside-$wish"
    if [ "$(count "$wish (offered|lacking) (aside|blank)")" -eq 3 ] && is_first "offered [a-z]+"; then
        take_restored
        launch
    fi
}

follow_restore() {
    if [ "$(count "$wish done data")" -gt 0 ]; then
        ! has_data || note_restored
    elif [ "$(count "$wish abandoned data")" -gt 0 ]; then
        take_back
    elif [ "$stage" = wanted ] && { has_data || [ "$(count '.*')" -eq 3 ]; }; then # else a silent member may know that it is done
        if has_data || is_restore_new; then
            prepare_restore
            expire_restore # a download may take long
            publish
            read_states
        elif [ "$(count '.* data')" -eq 0 ]; then
            refuse_repetition
        fi
    fi
}

has_asked=no
tend_member() {
    publish
    case $stage in none | done) [ -z "$server" ] || return 0 ;; esac
    read_states
    case $stage in wanted | offered | lacking | abandoned) follow_restore ;; esac
    if [ "$(count "$wish (offered|lacking) .*")" -eq 3 ]; then
        restore_together
    elif [ -z "$server" ]; then
        # Only a member without a running etcd reports a missing backup. So one lost answer must not let it start.
        [ "$stage" = lacking ] && [ "$round" -lt 5 ] || enter
    fi
    publish
}
