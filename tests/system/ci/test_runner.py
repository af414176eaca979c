# SPDX-License-Identifier: Apache-2.0
"""tests/run itself. A copy of it runs small tests on real daemons, which crash or fail in different ways."""

import re
import types

import pytest

from lib.runner_copy import Project

pytestmark = pytest.mark.root

HEAD = """
import os, signal, socket, subprocess
import leftovers, pytest
from harness import BIN, is_running, make_task, wait_for
from marathon_service import Marathon

def is_first_try():
    with open(__file__ + ".tries", "a") as file:
        return file.write("x") == file.tell()

def crash(program):
    def find():
        return [pid for pid in leftovers.find_descendants() if os.path.realpath("/proc/%d/exe" % pid).endswith("/" + program)]
    pid = wait_for(find, what=program)[0]
    os.kill(pid, signal.SIGABRT)
    wait_for(lambda: not is_running(pid))
"""
# The first one fails after its crash, as a test would. The assertions of the others hold.
CRASHES = {
    "master": """
def test_it(master):
    if is_first_try():
        crash("mesos-master")
        master.state()""",
    "restarted_agent": """
def test_it(agent):
    if is_first_try():
        crash("mesos-agent")
        agent.restart()""",
    "marathon": """
def test_it(cluster, master):
    Marathon(cluster, master).start()
    if is_first_try():
        crash("mesos-marathon")""",
    "executor": """
def test_it(scheduler):
    task = make_task("sleep 1000")
    scheduler.launch(scheduler.wait_offer(), [task])
    scheduler.wait_update(task["name"], "TASK_RUNNING")
    if is_first_try():
        crash("mesos-executor")
        scheduler.wait_end(task["name"])""",
    "fetcher": """
def test_it(scheduler):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        task = make_task({"value": "true", "uris": [{"value": "http://127.0.0.1:%d/a" % silent.getsockname()[1]}]})
        scheduler.launch(scheduler.wait_offer(), [task])
        if is_first_try():
            crash("mesos-fetcher")
            scheduler.wait_end(task["name"])""",
    "check_early_in_a_log": """
def test_it(cluster):
    if is_first_try():
        with open(cluster.path("marathon.log"), "w") as log:
            log.write("a.c:1: CHECK(x) failed\\n" + "later\\n" * 10000)""",
    "report_in_a_sandbox": """
def test_it(scheduler):
    if is_first_try():
        scheduler.run("echo 'a.c:1:2: runtime error: signed integer overflow' >&2")""",
    "report_in_output": """
def test_it():
    if is_first_try():
        subprocess.run(["echo", "==1==ERROR: AddressSanitizer: heap-use-after-free"], capture_output=True)""",
    "other_than_intended": """
@pytest.mark.provokes_crash("mesos-agent")
def test_it(master):
    if is_first_try():
        crash("mesos-master")""",
}
OTHERS = {
    "intended": """
@pytest.mark.provokes_crash("mesos-master", "master-0.log")
def test_it(master):
    is_first_try()
    crash("mesos-master")""",
    "task_that_crashes": """
def test_it(scheduler):
    is_first_try()
    scheduler.run("ulimit -c 0; echo 'panic: runtime error: in Go' >&2; kill -SEGV $$")""",
    "unsteady": """
def test_steady():
    pass

def test_it():
    assert not is_first_try(), "too slow today" """,
    "broken": """
def test_it():
    is_first_try()
    assert False""",
    "signals": """
def test_it():
    is_first_try()
    for name in "HUP", "INT", "QUIT":
        assert subprocess.run(["sh", "-c", "ulimit -c 0; kill -%s $$" % name]).returncode < 0""",
}


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """One run of all those tests."""
    project = Project(tmp_path_factory.mktemp("project"))
    for name, text in {**CRASHES, **OTHERS}.items():
        project.add(name, HEAD + text)
    return types.SimpleNamespace(status=project.run("tests/run web"), screen=project.screen, out=project.place / "build" / "test",
                                 count_tries=lambda name: len(project.read(f"tests/web/test_{name}.py.tries")))


@pytest.mark.parametrize("name", CRASHES)
def test_a_crash_fails_the_test_and_has_no_second_try(run, name):
    assert f"  FAILED web/test_{name}.py::test_it (a program crashed)\n" in run.screen
    assert run.count_tries(name) == 1


@pytest.mark.parametrize("name", ["intended", "task_that_crashes", "signals"])
def test_what_passes_at_once(run, name):
    assert f"FAILED web/test_{name}.py::" not in run.screen
    assert run.count_tries(name) == 1


def test_a_second_try_is_named_with_the_first_failure(run):
    assert re.search(r"FAILURE in web/test_unsteady.py: test_it .*\n(    .*\n)*.*too slow today", run.screen)
    assert "TRIED TWICE web/test_unsteady.py::test_it" in run.screen
    assert "FAILED web/test_unsteady" not in run.screen
    assert "  FAILED web/test_broken.py::test_it\n" in run.screen
    assert run.count_tries("unsteady") == run.count_tries("broken") == 2


def test_the_counts(run):
    failed = len(CRASHES) + 1
    assert run.status == 1
    assert run.screen.endswith(f"Tests that were tried twice: 2\n5 passed, {failed} failed\n")
    assert (run.out / "results").read_text() == f"5 {failed} 2\n"


def test_the_times(run):
    costs = {name: float(cpu) for cpu, _, name in (line.split("\t") for line in (run.out / "times").read_text().splitlines())}
    assert all(costs[f"web/test_{name}.py"] > 0 for name in [*CRASHES, *OTHERS])
