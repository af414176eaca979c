# SPDX-License-Identifier: Apache-2.0
"""--container_logger with a real logrotate."""

import glob
import gzip
import json
import os
import time

import pytest

import pods
from cli import Cli
from harness import make_task, wait_for
from test_flags import try_to_start

LOGGER = "org_apache_mesos_LogrotateContainerLogger"
NUMBERS = "".join("%d\n" % n for n in range(1, 5001)).encode()  # 24 kB


def modules(**parameters):
    return json.dumps({"libraries": [{"file": "/usr/lib/liblogrotate_container_logger.so", "modules": [
        {"name": LOGGER, "parameters": [{"key": key, "value": value} for key, value in parameters.items()]}]}]})


@pytest.fixture
def agent(cluster, master):
    with open(cluster.path("modules"), "w", encoding="ascii") as file:
        file.write(modules(max_stdout_size="4KB", logrotate_stdout_options="rotate 99", launcher_dir="/usr/libexec/mesos"))
    return cluster.start_agent(master, container_logger=LOGGER, modules=cluster.path("modules"))


def command(text, **variables):
    return {"value": text, "environment": {"variables": [{"name": "CONTAINER_LOGGER_" + name, "value": value}
                                                         for name, value in variables.items()]}}


def wait_pieces(path, text):
    """The contents of the file's generations, the oldest first, once they hold the text."""
    def read():
        names = sorted(glob.glob(path + ".*"), key=lambda name: -int(name[len(path):].split(".")[1])) + [path]
        pieces = []
        try:
            for name in names:
                with (gzip.open if name.endswith(".gz") else open)(name, "rb") as file:
                    pieces.append(file.read())
        except (OSError, EOFError):  # logrotate is at work
            return None
        return pieces if text in b"".join(pieces) else None
    return wait_for(read, what="the output in " + path)


def test_output_is_rotated_over_a_restart_of_the_agent(cluster, master, agent):
    scheduler = cluster.scheduler(master, checkpoint=True, **({"user": "nobody"} if os.geteuid() == 0 else {}))
    script = "until [ -e go ]; do sleep 0.02; done; seq 5000 >/dev/stdout; seq 5000 >&2; exec sleep 1000"
    own = command(script, MAX_STDERR_SIZE="8KB", LOGROTATE_STDERR_OPTIONS="rotate 50\n compress")
    scheduler.launch(scheduler.take_offer(), [make_task(own, task_id="t")])
    scheduler.wait_update("t", "TASK_RUNNING")
    sandbox = cluster.sandbox(agent, scheduler.framework_id, "t")
    agent.kill()
    open(sandbox + "/go", "wb").close()
    assert max(map(len, wait_pieces(sandbox + "/stdout", NUMBERS))) <= 4096
    agent.restart()
    assert 4096 < max(map(len, wait_pieces(sandbox + "/stderr", NUMBERS))) <= 8192
    assert glob.glob(sandbox + "/stderr.*.gz")
    assert os.stat(sandbox + "/stdout.2").st_uid == os.stat(sandbox).st_uid
    cluster.wait_registered(agent, master)


def test_each_task_of_a_pod_has_its_own(agent, scheduler):
    tasks = pods.make_tasks("seq 5000", command("seq 5000", LOGROTATE_STDOUT_OPTIONS="rotate 1"))
    executor = pods.launch(scheduler, tasks)
    for task in tasks:
        assert scheduler.wait_end(pods.id_of(task))["state"] == "TASK_FINISHED"
    first, second = ("%s/tasks/%s/stdout" % (pods.sandbox(agent, executor), pods.id_of(task)) for task in tasks)
    assert len(wait_pieces(first, NUMBERS)) >= 6
    assert len(wait_pieces(second, b"\n5000\n")) == 2


def test_a_failed_rotation_loses_nothing(cluster, master):
    with open(cluster.path("broken"), "w", encoding="ascii") as file:
        file.write("#!/bin/sh\necho no way >&2\nexit 1\n")
    os.chmod(file.name, 0o755)
    agent = cluster.start_agent(master, container_logger=LOGGER, modules=modules(max_stdout_size="4KB", logrotate_path=file.name))
    scheduler = cluster.scheduler(master)
    task_id, _ = scheduler.run("seq 5000; printf %s end")
    path = cluster.sandbox(agent, scheduler.framework_id, task_id) + "/stdout"

    def read():
        with open(path, "rb") as log:
            return log.read()
    wait_for(lambda: read().replace(b"no way\n", b"") == NUMBERS + b"end", what="the output")
    assert b"no way" in read()


def test_a_follower_waits_while_the_file_is_away(cluster, master):
    """As while logrotate compresses the old one."""
    agent = cluster.start_agent(master)
    scheduler = cluster.scheduler(master)
    scheduler.launch(scheduler.take_offer(), [make_task("echo old; exec sleep 1000", task_id="t")])
    scheduler.wait_update("t", "TASK_RUNNING")
    path = cluster.sandbox(agent, scheduler.framework_id, "t") + "/stdout"
    follower = Cli(cluster, master).popen(cluster, "task logs -f t")
    assert follower.stdout.readline() == b"old\n"
    os.rename(path, path + ".1")
    time.sleep(1)  # the fault: several polls find no file
    with open(path, "wb") as file:
        file.write(b"a new line\n")
    assert follower.stdout.readline().endswith(b"line\n")


def test_what_a_task_may_not_ask_for(agent, scheduler):
    for name, value, text in [("LOGROTATE_STDOUT_OPTIONS", "rotate 1\npostrotate\ntrue\nendscript", "may say 'postrotate'"),
                              ("LOGROTATE_STDERR_OPTIONS", "compress olddir old", "may say 'compress olddir old'"),
                              ("MAX_STDOUT_SIZE", "1KB", "at least 4KB"), ("LOGROTATE_PATH", "true", "no parameter")]:
        _, end = scheduler.run(command("true", **{name: value}))
        assert end["state"] == "TASK_FAILED" and name in end["message"] and text in end["message"]


@pytest.mark.parametrize("name, parameters, text", [
    ("com_other_Logger", {}, "'com_other_Logger' is not " + LOGGER),
    (LOGGER, {"max_size": "1MB"}, "has no parameter 'max_size'"),
    (LOGGER, {"logrotate_path": "/nowhere"}, "needs the program '/nowhere'")])
def test_flags_that_cannot_work(tmp_path, name, parameters, text):
    assert text in try_to_start("mesos-agent", tmp_path, "--ip=127.0.0.1", "--container_logger=" + name, "--modules=" + modules(**parameters))
