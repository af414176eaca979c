#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Runs JupyterLab in a job until standard input ends. The script arrives on that input, so no command line shows the token.
# The caller appends the line `notebook DIRECTORY TOKEN PROGRAM`.

fail() {
    printf 'mesos: %s\n' "$1" >&2
    exit 1
}

find_program() {
    if [ -n "$1" ]; then
        command -v -- "$1"
    else
        command -v .venv/bin/jupyter-lab || command -v jupyter-lab || command -v "$HOME/.local/bin/jupyter-lab"
    fi
}

notebook() {
    _directory=$1
    _program=$(find_program "$3") ||
        fail "The job has no ${3:-jupyter-lab}. Install JupyterLab there (pip install jupyterlab), or give its path with --program"
    mkdir -m 700 "$_directory" || fail "The job cannot write to /dev/shm"
    trap 'rm -rf "$_directory"' EXIT
    trap exit HUP PIPE TERM
    [ -w "$HOME" ] || export HOME="$MESOS_SANDBOX"
    _log=$(mktemp "$MESOS_SANDBOX/jupyter-log.XXXXXX") || fail "The job cannot write to its sandbox"
    # On TCP, any user of the node could subscribe to a kernel's output. A socket excludes any port but the default.
    JUPYTER_TOKEN=$2 JUPYTER_RUNTIME_DIR=$_directory "$_program" --no-browser --ServerApp.port=8888 \
        --ServerApp.sock="$_directory/socket" --KernelManager.transport=ipc >"$_log" 2>&1 &
    _server=$!
    exec 3<&0
    {
        read -r _ <&3
        : >"$_directory/stop"
        kill "$_server"
    } >/dev/null 2>&1 &
    while [ ! -S "$_directory/socket" ] && kill -0 "$_server" 2>/dev/null; do
        sleep 0.1
    done
    [ ! -S "$_directory/socket" ] || echo "$_directory/socket"
    if wait "$_server" 2>/dev/null || [ -e "$_directory/stop" ]; then
        exit 0
    fi
    tail -n 20 "$_log" >&2
    exit 1
}
