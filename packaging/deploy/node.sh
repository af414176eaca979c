#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# node.sh describe | install RELEASE FILE ... | restart
#
# The steps that run as root on a machine. machine.py sends this text with each call, so the machine needs only sh and apt.
# Each step can be repeated after it was interrupted.
set -eu
umask 022
export LC_ALL=C DEBIAN_FRONTEND=noninteractive PATH=/usr/sbin:/usr/bin:/sbin:/bin
member=/var/lib/mesos-member
units='mesos-door mesos-master mesos-slave mesos-marathon'

# Whether a daemon runs a program that an upgrade has replaced.
runs_replaced_program() {
    for unit in $units; do
        case $(readlink "/proc/$(systemctl show --property=MainPID --value "$unit")/exe") in
        *' (deleted)') return 0 ;;
        esac
    done
    return 1
}

# Prints lines of NAME=VALUE. `unfinished` says that an installation or its restart was interrupted.
describe() {
    # shellcheck disable=SC1091
    echo "system=$(. /etc/os-release && echo "$ID ${VERSION_CODENAME:-}")"
    echo "host=$(uname -n | cut -d. -f1)"
    echo "boot=$(cat /proc/sys/kernel/random/boot_id)" # tells two machines of one name apart
    [ ! -d /run/systemd/system ] || echo systemd=yes
    command -v apt-get >/dev/null || return 0
    echo "architecture=$(dpkg --print-architecture)"
    dpkg-query --show --showformat='${Package} ${db:Status-Status} ${Version}\n' meseta meseta-slurm mesos slurm-client 2>/dev/null |
        while read -r name status version; do
            case $status in
            not-installed | config-files) ;;
            installed) echo "$name=$version" ;;
            *) echo "$name=$version" && echo unfinished=yes ;;
            esac
        done
    [ -e $member/roster.json ] || return 0
    echo "member=$(tr -d '\n' <$member/machine.json)"
    echo "authorities=$(tr -d '\n' <$member/ca.pem)"
    ! runs_replaced_program || echo unfinished=yes
}

run_apt() {
    # An interrupted dpkg must finish first. If it cannot, apt says why.
    [ -z "$(dpkg --audit)" ] || dpkg --force-confold --configure --pending || true
    apt-get -qq update || echo "apt-get update failed in part; going on."
    apt-get -qq -o DPkg::Lock::Timeout=600 -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold install -y --no-remove --reinstall "$@"
}

# Standard input is a tar archive of the packages. They stay on the machine, for a downgrade from the next release.
install() {
    folder=/var/cache/meseta/$1
    shift
    rm -rf "$folder"
    mkdir -p "$folder"
    cd "$folder"
    tar -x --no-same-owner --no-same-permissions
    # apt writes to a file, so that a lost connection does not interrupt dpkg.
    status=0
    run_apt "$@" >apt.log 2>&1 </dev/null || status=$?
    grep -Ev '^(\(Reading database|Selecting previously|Preparing to unpack|Unpacking|Setting up|Processing triggers) ' apt.log || true
    return $status
}

restart() {
    # shellcheck disable=SC2086
    systemctl try-restart $units
    mesos cluster start
}

"$@"
