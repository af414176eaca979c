# SPDX-License-Identifier: Apache-2.0
"""Limits on cgroups of version 2 under systemd. Only user-mode Linux has those controllers on every host."""

import os
import subprocess

import pytest

from harness import BIN, ROOT
from lib.uml import runs_our_programs_in_uml

STORY = """
export PATH=%s:$PATH
until_true() { for _ in $(seq 120); do eval "$1" && return; sleep 1; done; echo "waited in vain: $1"; tail -n 30 /run/*.log; exit 1; }
limits() { (cd "/sys/fs/cgroup$(cut -d: -f3 /proc/$task/cgroup)/.." && echo "$1:" $(cat cpu.max memory.max pids.max)); }
start() { systemd-run -q --unit=$1 -p StandardError=append:/run/$1.log "$(command -v mesos-$1)" "${@:2}"; }

start master --ip=127.0.0.1 --hostname=localhost --registry=in_memory --work_dir=/run/master
start agent --ip=127.0.0.1 --hostname=localhost --master=127.0.0.1:5050 --work_dir=/run/agent --resources=mem:200 \
    --container_limits=cpus,mem,pids --cgroups_pids_max=50 --executor_reregistration_timeout=2mins
until_true 'grep -qs "Registered with master" /run/agent.log'
mesos-execute --master=127.0.0.1:5050 --checkpoint --name=t --resources='cpus:0.4;mem:32' \
    --command='echo $$ >/run/task; until [ -e /run/go ]; do sleep 1; done; tail /dev/zero' >/run/execute.log 2>&1 &
until_true 'grep -q TASK_RUNNING /run/execute.log && [ -s /run/task ]'
task=$(cat /run/task)
limits before
systemctl kill -s HUP agent
systemctl daemon-reload
systemd-run -q -p Type=oneshot -p CPUQuota=50%% true
systemctl restart agent
until_true 'grep -q "Reregistered with master" /run/agent.log'
limits after
touch /run/go
until_true 'grep -q REASON_CONTAINER_LIMITATION_MEMORY /run/execute.log'
grep -c 'under mesos-tasks-' /run/agent.log
"""


@pytest.mark.root
@runs_our_programs_in_uml
def test_limits_hold_under_a_unit_with_defaults(tmp_path):
    if not os.path.exists("/lib/systemd/systemd"):
        pytest.skip("systemd is not installed")
    (tmp_path / "story").write_text(STORY % BIN)
    here = os.path.join(ROOT, "tests", "system")
    done = subprocess.run([here + "/uml_run", here + "/systemd_guest", tmp_path / "story"], capture_output=True, text=True, check=False,
                          env={**os.environ, "UML_TIMEOUT": "600"})
    if done.returncode == 77:
        pytest.skip(done.stderr)
    limits = "50000 100000 %d 50" % (64 << 20)
    assert (done.returncode, done.stdout.splitlines()) == (0, ["before: " + limits, "after: " + limits, "2"]), done.stdout + done.stderr
