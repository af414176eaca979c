# SPDX-License-Identifier: Apache-2.0
"""Tasks of the runtime `oci`, on an agent: what a comparison with Docker cannot show."""

import re

import pytest

import leftovers
import pods
from cli import Cli
from harness import make_task, wait_for
from imaged import run, start_agent, wait_gone
from lib.oci_tasks import needs_root, oci, read_output, save_images, shell, start

pytestmark = needs_root

SECOND = 1_000_000_000
WAITS = "trap 'echo stopped; exit' USR1; echo ready; while :; do sleep 1000 & wait; done"
WHO = "echo $$ $(id -u) $(id -G) $HOME $(pwd) $A"
APP = {"User": "app", "WorkingDir": "/new/place", "Env": ["A=image"], "StopSignal": "SIGUSR1"}


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    check = {"Test": ["CMD-SHELL", WHO + "; [ ! -e /tmp/sick ]"], "Interval": SECOND // 10, "Retries": 1}
    return save_images(str(tmp_path_factory.mktemp("images")), plain={}, app=APP, checked={**APP, "Healthcheck": check})


@pytest.fixture
def agent(cluster, master, images):
    return start_agent(cluster, master, images)


def test_the_program_is_process_1_and_the_images_user(cluster, agent, scheduler):
    for user in "root", "daemon":
        command = shell(WHO + "; touch $MESOS_SANDBOX/file && su app -c 'echo reopened >/dev/stdout; echo too >/dev/stderr'", user)
        end, text = run(cluster, agent, scheduler, command, oci())
        assert text == "1 0 0 /root /\nreopened\n", end
        assert "too" in read_output(cluster, agent, scheduler, end, "stderr").splitlines()
        end, text = run(cluster, agent, scheduler, shell(WHO + "; touch $MESOS_SANDBOX/file", user), oci("app"))
        assert text == "1 1000 1001 50 /home/app /new/place image\n", end
    wait_gone(agent)


def test_bad_settings_are_named(cluster, agent, scheduler):
    for command, container, says in (
            (shell("true"), oci(user="nemo"), "Unknown user 'nemo': the image's /etc/passwd"),
            (shell("true"), oci(user="app:none"), "Unknown group in 'app:none'"),
            (shell("true"), oci(user="70000"), "The user '70000' has an id above 65535"),
            (shell("missing", shell=False), oci(), "Failed to execute 'missing': No such file or directory")):
        end, _ = run(cluster, agent, scheduler, command, container)
        assert end["state"] == "TASK_FAILED" and says in end["message"], end
    wait_gone(agent)


def test_exec_checks_and_kill_after_a_restart(cluster, master, agent):
    scheduler, cli = cluster.scheduler(master, checkpoint=True, failover_timeout=1000.0), Cli(cluster, master)
    task = start(cluster, agent, scheduler, shell(WAITS), oci("checked"))
    task_id = task["task_id"]["value"]
    scheduler.wait("UPDATE", lambda e: e["update"]["status"].get("healthy"))
    assert "/home/app" not in read_output(cluster, agent, scheduler, task, "stderr")  # a passed check writes nothing there
    agent.kill()
    cluster.wait_registered(agent.restart(), master)
    seen = cli(["task", "exec", task_id, "sh", "-c", WHO + "; grep Seccomp: /proc/self/status; cat /proc/1/comm >/dev/stdout; env"])
    assert seen.split(" ", 1)[1].startswith("1000 1001 50 /home/app /new/place image\nSeccomp:\t2\nsh\n"), seen
    assert "TOKEN" not in seen and "MESOS_AGENT" not in seen
    cli(["task", "exec", task_id, "touch", "/tmp/sick"])
    end = scheduler.wait_end(task_id)
    assert (end["state"], end["healthy"]) == ("TASK_KILLED", False)
    assert " 1000 1001 50 /home/app /new/place image\n" in read_output(cluster, agent, scheduler, task, "stderr")
    assert read_output(cluster, agent, scheduler, task) == "ready\nstopped\n"
    assert "with grace period of 3secs" in read_output(cluster, agent, scheduler, task, "stderr")  # as the agent and the service assume
    wait_gone(agent)


def test_a_task_of_a_group(cluster, master, agent):
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=1000.0)
    task = make_task(shell(WHO + "; " + WAITS, "root"), container=oci("checked"),
                     kill_policy={"grace_period": {"nanoseconds": 100 * SECOND}})
    executor = pods.launch(scheduler, [task])
    scheduler.wait("UPDATE", lambda e: e["update"]["status"].get("healthy"))
    agent.kill()
    cluster.wait_registered(agent.restart(), master)
    assert Cli(cluster, master)(["task", "exec", pods.id_of(task), "id", "-u"]).strip() == "1000"
    scheduler.kill(pods.id_of(task))

    def is_killed():
        # This process adopts a killed check in the place of init. The container ends only when that check is reaped.
        leftovers.reap_orphans({master.process.pid, agent.process.pid})
        scheduler.pump()
        return "TASK_KILLED" in scheduler.states_of(pods.id_of(task))
    wait_for(is_killed, 20, "the task's end")
    assert pods.task_file(agent, executor, task) == "1 1000 1001 50 /home/app /new/place image\nready\nstopped\n"


def test_a_terminal(cluster, agent, scheduler):
    end, _ = run(cluster, agent, scheduler, shell("[ -t 0 ] && echo $TERM >/dev/stdout && echo own >/dev/tty; sleep 0.2"),
                 {**oci("app"), "tty_info": {}})
    assert end["state"] == "TASK_FINISHED", end
    wait_for(lambda: read_output(cluster, agent, scheduler, end).split() == ["xterm", "own"], what="the terminal's output")


def test_a_check_has_the_containers_rlimits(cluster, agent, scheduler):
    check = {"type": "COMMAND", "command": {"value": "echo check $(ulimit -n) $(grep NoNewPrivs /proc/self/status); false"},
             "delay_seconds": 0}
    container = {**oci(), "rlimit_info": {"rlimits": [{"type": "RLMT_NOFILE", "soft": 77, "hard": 77}]}}
    task = start(cluster, agent, scheduler, shell("trap exit TERM; " + WAITS), container, health_check=check)
    line = wait_for(lambda: re.search("^check .*", read_output(cluster, agent, scheduler, task, "stderr"), re.M), what="the check")
    assert line[0] == "check 77 NoNewPrivs: 0"


def test_a_check_that_hangs_is_killed(cluster, agent, scheduler):
    check = {"type": "COMMAND", "command": {"value": "sleep 1000"}, "delay_seconds": 0, "interval_seconds": 0.1, "timeout_seconds": 0.2,
             "grace_period_seconds": 0, "consecutive_failures": 3}
    end, _ = run(cluster, agent, scheduler, shell("sleep 1000"), oci(), health_check=check,
                 kill_policy={"grace_period": {"nanoseconds": SECOND // 10}})
    assert (end["state"], end["healthy"], end["message"]) == ("TASK_KILLED", False, "Command terminated with signal Killed")
    assert "timed out" in read_output(cluster, agent, scheduler, end, "stderr")
    wait_gone(agent)
