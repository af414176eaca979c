#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Replays small logs whose waits are known. The argument is the path of replay_bench.
set -eu

# job SUBMITTED LENGTH PROCESSORS USER: its limit is its length.
job() {
    echo "0 $1 0 $2 $3 -1 -1 $3 $2 -1 1 $4"
}

# The third job fits the gap before the second, and the fourth does not.
log() {
    job 0 1000 2 1
    job 100 500 4 2
    job 200 300 2 3
    job 600 900 1 4
}

expect_waits() {
    waits=$(log | "$1" - --nodes=4 --order="$2" --jobs=/dev/stderr 2>&1 >/dev/null |
        awk '/^[0-9 ]+$/ { printf "%s%.0f", sep, $6 / 100; sep = " " }')
    [ "$waits" = "$3" ] && return
    echo "$2: the waits are $waits hundred seconds, not $3"
    exit 1
}

expect_waits "$1" fair "0 9 0 9"
expect_waits "$1" arrival "0 9 13 9"
job 0 10 1001 1 | "$1" - --nodes=2000 2>&1 | grep 'at most 1000 nodes'
