# SPDX-License-Identifier: Apache-2.0
"""The supervisor rotates the logs of apps and pods (docs/admin/logs.md)."""

import os
import pathlib

import pytest

from harness import wait_for
from marathon_service import Marathon

LINES = 100000
SIZE = 128 * 1024
WRITE = f"ln -s ../victim stdout.0; ln -s ../victim stdout.1; seq {LINES}; seq {LINES} >&2; touch done; exec sleep 1000"


def read_log(sandbox, name):
    """The parts of a log, from the oldest."""
    return [path.read_bytes() for path in sorted(sandbox.glob(name + "*"), reverse=True)]


def test_apps_and_pods_keep_their_newest_lines(cluster, master, agent):
    service = Marathon(cluster, master, app_log_size="128KB").start()
    work = pathlib.Path(agent.flags["work_dir"], "slaves")
    small = {"cpus": 0.1, "mem": 32}
    service.change("PUT", "/v2/apps/app", {"cmd": WRITE, **small}, 201)
    container = {"name": "c", "exec": {"command": {"shell": WRITE}}, "resources": small}
    service.change("POST", "/v2/pods", {"id": "/pod", "containers": [container]}, 201)
    unrotated = {"cmd": f"seq {LINES}; touch whole; exec sleep 1000", "env": {"MESOS_TASK_LOG_SIZE": "0"}, **small}
    service.change("PUT", "/v2/apps/whole", unrotated, 201)
    service.change("POST", "/v1/runs", {"run": {"cmd": f"seq {LINES}; touch whole", "env": {"MESOS_TASK_LOG_SIZE": "64KB"}, **small}}, 201)

    def find(name):
        sandboxes = {path.parent.resolve() for path in work.rglob(name)}
        return len(sandboxes) == 2 and all((one / "stdout").read_bytes().endswith(b"\n%d\n" % LINES) for one in sandboxes) and sandboxes

    everything = b"".join(b"%d\n" % number for number in range(1, LINES + 1))
    for sandbox in wait_for(lambda: find("done"), 20, "the lines of app and pod"):
        parts = read_log(sandbox, "stdout")
        assert len(parts) == 5 and max(map(len, parts)) <= SIZE and everything.endswith(b"".join(parts))
        assert (sandbox / "stderr.1").exists() and not os.path.exists(sandbox.parent / "victim")
    for sandbox in wait_for(lambda: find("whole"), 20, "the lines of the others"):
        assert read_log(sandbox, "stdout") == [everything]


@pytest.mark.parametrize("name, value", [("MESOS_TASK_LOG_SIZE", "1KB"), ("MESOS_TASK_LOG_SIZE", "big"), ("MESOS_TASK_LOG_FILES", "0")])
def test_a_bad_wish_is_named(scheduler, name, value):
    _, end = scheduler.run({"value": "true", "environment": {"variables": [{"name": name, "value": value}]}})
    assert end["state"] == "TASK_FAILED" and name + " must be" in end["message"]
