# SPDX-License-Identifier: Apache-2.0
#
# Part of mesos-init-wrapper: has a daemon read its files again, and finds the settings that need a restart.
# shellcheck shell=bash disable=SC2034,SC2154 # the parts share their variables

# Signals a daemon, and waits for the outcome in its line of `systemctl status` (src/io/env/service.h).
reload() { # unit
    local before now deadline
    before=$(systemctl show --property=StatusText --value "$1")
    kill -HUP "$MAINPID" || exit 1
    # A power cut must not bring a revoked login back. The whole file system may have much else to write.
    timeout 20 find -L /etc/mesos /etc/mesos-* \( -type f -o -type d \) -exec sync {} + 2>/dev/null
    [ $? != 124 ] || say "the settings are not yet on the disk. A power cut may bring the former ones back."
    deadline=$((SECONDS + 60))
    [[ $before == *'; reload '* ]] || before=
    while [ $SECONDS -lt $deadline ]; do
        now=$(systemctl show --property=StatusText --value "$1")
        [[ $now == *'; reload '* ]] || now=
        if [ "${now##*; reload }" != "${before##*; reload }" ]; then
            [[ $now != *' failed at '* ]] || fail "the reload failed at ${now##* failed at }. The former ones go on, and the daemon's log says why."
            return
        fi
        sleep 0.05
    done
    fail "the daemon has not read its files within a minute. See its log."
}

# Whether the daemon reads this flag's file at a reload.
is_reloaded() { # flag
    [[ $1 == @(acls|credential|credentials|http_users|group_credential|whitelist|ssl_*_file|ssl_keystore_path) || $role:$1 == slave:http_credentials ]]
}

# Prints the name of each setting with a digest of its value, and of a file that the daemon reads only once.
list_settings() {
    local word flag path
    for word in ${arguments[@]+"${arguments[@]}"} $(compgen -e | grep -E '^(MESOS|MARATHON|MESOSPHERE|LIBPROCESS|SSL)_|^(ULIMIT|MESETA_USER)$'); do
        [[ $word == --* ]] || word=$word=${!word}
        flag=$(guess_flag "$word")
        path=${word#*=}
        [[ $path == file://* || $flag == @(*_secret_file|jwt_secret_key) ]] && ! is_reloaded "$flag" || path=/dev/null
        echo "${word%%=*} $({ echo "$word" && timeout 5 cat "${path#file://}"; } 2>/dev/null | sha256sum)"
    done
}
