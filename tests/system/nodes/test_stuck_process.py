# SPDX-License-Identifier: Apache-2.0
"""A process that is stuck in the kernel makes the readers of its environment wait. An agent without cgroups goes on."""

import os
import pathlib
import signal
import subprocess

import pytest

from harness import ROOT, make_task, wait_for


def read_state(pid):
    """The fields of the process's stat after its name; ["Z"] if it has ended."""
    try:
        return pathlib.Path("/proc/%d/stat" % pid).read_text(encoding="utf-8").rpartition(")")[2].split()
    except OSError:
        return ["Z"]


@pytest.mark.parametrize("is_restarted", [False, True], ids=["running", "recovering"])
def test_the_agent_serves_while_an_environment_cannot_be_read(cluster, master, is_restarted):
    library, stuck, note = cluster.path("stuck.so"), pathlib.Path(cluster.path("stuck")), pathlib.Path(cluster.path("pid"))
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, os.path.join(ROOT, "tests", "system", "stuck.c")], check=True)
    agent = cluster.start_agent(master, launcher="posix", isolation="posix/cpu,posix/mem", environment={
        "LD_PRELOAD": library, "STUCK_ENVIRONMENTS": str(stuck), "ASAN_OPTIONS": "verify_asan_link_order=0"})
    scheduler = cluster.scheduler(master, checkpoint=True)
    # Once its supervisor is killed, only the environment shows whose this process is.
    command = "(setsid sh -c 'echo $$ > %s; exec sleep 1000' &); sleep 1000" % note
    scheduler.launch(scheduler.wait_offer(), [make_task(command, task_id="a")])
    stray = int(wait_for(lambda: note.exists() and note.read_text(encoding="ascii").strip()))
    wait_for(lambda: scheduler.pump() or "TASK_RUNNING" in scheduler.states_of("a"))
    supervisor = stray
    while (parent := int(read_state(supervisor)[1])) != agent.process.pid:
        supervisor = parent

    stuck.touch()
    try:
        if is_restarted:
            agent.kill()
        os.kill(supervisor, signal.SIGKILL)
        if is_restarted:
            wait_for(agent.is_port_free)
            agent.start()
        wait_for(lambda: stuck.stat().st_size > 0, what="the agent to read an environment")
        assert agent.get("/health").status == 200
        scheduler.pump()
        assert scheduler.states_of("a")[-1] == "TASK_RUNNING"
    finally:
        stuck.unlink()
    scheduler.wait_end("a")
    assert read_state(stray)[0] == "Z"
