# SPDX-License-Identifier: Apache-2.0
#
# Part of mesos-init-wrapper: finds mistakes that would leave a daemon open, or without its state.
# shellcheck shell=bash disable=SC2034,SC2154 # the parts share their variables

is_set() { # flag
    local variable=MESOS_${1^^} library=LIBPROCESS_${1^^}
    [ "$role" != marathon ] || variable=MARATHON_${1^^}
    [[ $1 != @(http_credentials|ssl_keystore_path) || $role != marathon ]] || library=MESOSPHERE_$(tr '[:lower:]' '[:upper:]' <<<"${1#ssl_}")
    [ -n "${flags[$1]:-}${switches[$1]:-}${switches[no-$1]:-}${!variable:-}${!library:-}" ]
}

has_membership() {
    is_set membership || [ -n "${MESOS_MEMBERSHIP:-}" ]
}

is_lock() { # flag
    case $role in
    master) [[ $1 == @(membership|acls|credentials|group_credential|authenticate_*|firewall_rules|whitelist|ip|ssl_enabled) ]] ;;
    slave) [[ $1 == @(membership|acls|http_credentials|authenticate_*|firewall_rules|container_limits|ip|ssl_enabled) ]] ;;
    marathon) [[ $1 == @(membership|http_@(credentials|users|writers|submitters|tls|address)|https_address|group_credential|ssl_@(enabled|keystore_path)) ]] ;;
    door) [[ $1 == @(admit_root|no_admit_root|master_port|service_port) ]] ;;
    esac
}

# The flag that a name such as acls.json, ACLS or --acls stands for.
guess_flag() { # name
    local name=${1,,}
    name=${name#"${name%%[a-z]*}"}
    name=${name//-/_}
    name=${name%%[!a-z0-9_]*}
    name=${name#@(mesos|marathon|mesosphere|libprocess)_}
    [ "$name" != acl ] || name=acls
    [[ $name != keystore_* ]] || name=ssl_$name
    echo "$name"
}

refuse_skipped_lock() { # path
    local name=${1##*/} flag
    flag=$(guess_flag "$name")
    is_lock "$flag" || return 0
    ! is_set "$flag" || return 0
    [[ ${name#.} != *[.~#]* || ${name,,} == *.@(json|txt|conf|cfg|yml|yaml|d) ]] || return 0 # a backup or a template
    [[ "${flags[*]} $(export -p)" != *"$1"* ]] || return 0 # a setting points to it
    fail "$1 is skipped, so nothing sets --$flag. Put the value into a file ${folders[0]}/$flag, or rename this one to $name.off."
}

refuse_lost_lock() { # variable
    local flag
    flag=$(guess_flag "$1")
    [[ $1 == @(IP|MESOS_*|MARATHON_*|MESOSPHERE_*|LIBPROCESS_*) ]] || return 0
    [[ $role != marathon || $flag != ip ]] || flag=http_address
    is_lock "$flag" || return 0
    ! is_set "$flag" || return 0
    fail "$1 comes out empty in ${lost[$1]}, so nothing sets --$flag. Put its value into single quotes with no blank before, or remove the line."
}

refuse_mistakes() {
    local path name
    if [ "${settings[0]}" = mesos-marathon ]; then # it does not read that file
        if ! is_set ssl_enabled && grep -qsE "^(export +)?(LIBPROCESS_)?SSL_ENABLED=[\"']?(true|1)" "$root/etc/default/mesos"; then
            say "/etc/default/mesos turns TLS on, but this service does not read it. To change that: touch /etc/mesos/shared-defaults"
        fi
        while read -r name; do
            is_set "$(guess_flag "$name")" || ! is_lock "$(guess_flag "$name")" ||
                fail "$name is in $root/etc/default/mesos, where it has no effect. Move it to /etc/default/mesos-marathon."
        done < <(grep -soP '^(export +)?\K(MARATHON|MESOSPHERE)_\w+(?==\S)' "$root/etc/default/mesos")
    fi
    for name in "${!lost[@]}"; do
        refuse_lost_lock "$name"
    done
    for path in ${skipped[@]+"${skipped[@]}"}; do
        refuse_skipped_lock "$path"
    done
    # The daemons take these for not given: they would listen on all addresses, or without TLS.
    for name in ip http_address https_address ssl_keystore_path; do
        if [ -n "${sources[$name]:-}" ] && [ -z "${flags[$name]}" ]; then
            fail "${sources[$name]} is empty, which would open more than it should. Write the value into it, or remove it."
        fi
    done
    if [[ ${flags[work_dir]:-} == @(*[[:blank:]]#*|*$'\n'*|[\"\']*) && ! -d ${flags[work_dir]} ]]; then
        fail "${sources[work_dir]} must have one folder's name, without quotes. Put a comment on a line of its own."
    fi
    # The default node is the same for all clusters of one ZooKeeper, and released installations have their state in it.
    if [[ $role == marathon && -z ${sources[zk]:-} && ${flags[master]:-} == zk://* && ${flags[master]} != */mesos &&
        ${flags[zk]:-} == "${flags[master]%/*}/mesos-marathon" ]]; then
        say "its state is in the node mesos-marathon of ZooKeeper. If another cluster uses that too, name another in /etc/mesos-marathon/zk."
    fi
    if [[ $role == @(master|marathon) ]] && [ -z "${ZK+set}" ] && ! is_set zk && grep -qs '^zk://' "$root/etc/mesos/zk"; then
        say "nothing sets ZK, so this daemon keeps no state in the ZooKeeper of $root/etc/mesos/zk. See /etc/default/${settings[-1]}."
    fi
}
