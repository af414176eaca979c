# SPDX-License-Identifier: Apache-2.0
#
# Part of mesos-init-wrapper: keeps a boot from starting a daemon that nobody has configured or started. The Debian package enables the
# master and the agent, and its preinst leaves a mark for each in a new installation. The mark goes when the daemon has come up.
# shellcheck shell=bash disable=SC2154 # the parts share their variables

# A boot starts each service once. Any other start is a person's or a script's, also while the boot goes on.
is_start_by_boot() {
    [ ! -e "$root/run/mesos-$role.boot-is-over" ] || return 1
    [ -n "${RUNLEVEL:-}" ] || ! systemctl --quiet is-active multi-user.target
}

# Settings such as a host name or attributes do not count, since people write them before `mesos cluster join`.
is_configured() {
    local zookeeper_of_package=zk://localhost:2181/mesos masters
    if has_any_login || is_set ip || is_set ip_discovery_command || is_set masters; then
        return 0
    fi
    if [ "$role" = master ]; then
        masters=${flags[zk]:-${MESOS_ZK:-}}
    elif [ -z "$has_default_master" ] || [ -n "${sources[master]:-}" ]; then
        masters=${flags[master]:-${MESOS_MASTER:-}}
    fi
    [[ -n ${masters:-} && $masters != "$zookeeper_of_package" ]] ||
        grep -qsE '^(ExecStart|User)=' "$root/etc/systemd/system/mesos-$role".service{,.d/*.conf}
}

refuse_unconfigured_daemon() {
    ! is_configured || return 0
    say "mesos-$role stays off, since nobody has configured or started it. For a secure cluster, run 'mesos cluster init' or 'join'." \
        "For a cluster without logins, run 'service mesos-$role start'."
    exit 1
}
