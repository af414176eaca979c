# SPDX-License-Identifier: Apache-2.0
"""What the gate, the check and the shards choose, and what fails them."""

import shutil
import signal
import subprocess

import pytest

from harness import wait_for
from lib.runner_copy import Project

pytestmark = pytest.mark.root

PASSES = "def test_it():\n    pass\n"
NEEDS_FIX = "import os\ndef test_it():\n    assert os.path.exists('src/fix')\n"


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def land(project):
    """Lands what is there, and begins the next change."""
    project.write("tests/base", project.commit() + "\n")


def audit(project, function, arguments="table.read_rows()"):
    """Returns what a function of audit.py finds."""
    project.run(f"/usr/bin/python3 -Bc 'from runner import audit, table; print(audit.{function}({arguments}))'", PYTHONPATH="tests")
    return project.screen


def test_no_further_commit_escapes_a_failed_slice(project):
    project.add("fixed", PASSES)
    project.add("first", NEEDS_FIX, "slice-1")
    project.add("second", PASSES, "slice-2", needs="kubernetes")
    land(project)
    assert (project.run("tests/run --gate"), project.rows_run) == (1, {"fixed", "first"})
    assert "kubernetes" not in project.read("calls")

    project.commit()
    project.write("tests/costs.tsv", project.read("tests/costs.tsv").replace("slice-1", "slice-9"))
    project.commit()
    shutil.rmtree(project.place / "cache")  # as on another machine
    assert (project.run("tests/run --gate"), project.rows_run) == (1, {"fixed", "first"})

    before = project.read("tests/costs.tsv")
    project.add("first", tier="slice-5", words=":test_it")
    assert (project.run("tests/run --gate"), project.rows_run) == (1, {"fixed", "first", "first:test_it"})
    project.write("tests/costs.tsv", before)

    land(project)  # The base is wrong now, but this machine remembers the failure.
    project.write("src/fix", "")
    assert (project.run("tests/run --gate"), project.rows_run) == (0, {"fixed", "first", "second"})
    assert (project.run("tests/run --gate"), project.rows_run) == (0, {"fixed", "second"})
    assert "make build-kubernetes/.ready" in project.read("calls")


def test_changes_select_tests_up_to_the_cap(project):
    project.write("src/queue/a.c", "")
    project.write("src/b.c", 'fail("the disk of %s has no room left");')
    project.add("rights", PASSES)
    for name in "edited", "untouched":
        project.add(name, PASSES, "slice-9")
    project.add("quoting", PASSES + "# m1 has no room left\n", "slice-9")
    project.add("subject", PASSES, "slice-9", "queue")
    project.add("costly", PASSES, "slice-9", "queue", cpu=1000)
    project.add("needy", PASSES, "slice-9", "queue", needs="other-debian")
    land(project)
    project.git("mv", "src/queue/a.c", "src/queue/moved.c")
    project.write("tests/web/test_edited.py", PASSES + "\n")
    assert (project.run("tests/run --gate"), project.rows_run) == (0, {"rights", "edited"})
    project.write("src/queue/new.c", "int x;")
    project.write("src/b.c", 'fail("the disk of %s is full");')
    assert (project.run("tests/run --check"), project.rows_run) == (0, {"rights", "edited", "quoting", "subject"})
    assert "LEFT OUT: 2 affected rows of `./dev shard " in project.screen
    assert project.read("build/test/left-out").split() == ["web/test_needy.py", "web/test_costly.py"]


def test_the_check_moves_the_base_only_to_what_has_landed(project):
    land(project)
    first, landed, _ = project.read("tests/base"), project.commit(), project.commit()
    assert (project.run("tests/run --check"), project.read("tests/base")) == (0, first)
    for upstream in landed, first.strip():
        project.git("update-ref", "refs/remotes/origin/main", upstream)
        assert (project.run("tests/run --check"), project.read("tests/base")) == (0, landed + "\n")
    for variables, base in ({}, landed), ({"CI": "true"}, project.commit()):
        assert project.run("tests/run --gate", **variables) == 0
        assert (project.run("tests/run --check"), project.read("tests/base")) == (0, base + "\n")
    assert project.run("tests/run --gate", MESETA_BASE="none") == 1 and "--unshallow" in project.screen


def test_a_shard_resumes_on_the_same_sources_and_the_gate_does_not(project):
    project.add("good", PASSES)
    project.add("bad", NEEDS_FIX)
    land(project)
    assert (project.run("tests/run --shard other"), project.rows_run) == (1, {"good", "bad"})
    project.write("tests/web/test_bad.py", PASSES)
    assert (project.run("tests/run --shard other"), project.rows_run) == (0, {"bad"})
    assert (project.run("tests/run --gate"), project.rows_run) == (0, {"good", "bad"})
    project.write("src/a.c", "")
    assert (project.run("tests/run --shard other"), project.rows_run) == (0, {"good", "bad"})
    assert project.run("tests/run --shard 99") == 1 and "./dev shard" in project.screen


def test_a_skip_fails_unless_the_list_allows_it(project):
    project.add("one", "import pytest\ndef test_it():\n    pytest.skip('needs a GPU')\n")
    project.add("whole", "import pytest\npytest.importorskip('nothing')\n")
    assert project.run("tests/run --shard cheap") == 1 and project.screen.endswith("0 passed, 2 failed\n")
    project.write("tests/skips.tsv", "web/*\tGPU\nsystem/*\tnothing\n")
    assert project.run("tests/run --shard cheap") == 1 and project.screen.endswith("0 passed, 1 failed\n")
    assert project.run("tests/run cheap") == 0  # A user's machine may lack more.


def test_each_test_of_a_file_runs_in_exactly_one_row(project):
    text = "import pytest\n@pytest.mark.parametrize('x', 'ab')\ndef test_it(x):\n    pass\ndef test_more():\n    pass\n"
    for words in "", ":test_it", ":test_it+a":
        project.add("split", text, words=words)
    assert project.run("tests/run cheap") == 0 and project.screen.endswith("3 passed, 0 failed\n")
    project.write("tests/web/test_split.py", text + "@pytest.mark.soak\ndef test_long():\n    pass\n")
    assert project.run("tests/run web/test_split.py") == 1 and "Add web/test_split.py:soak" in project.screen


@pytest.mark.parametrize("text", [
    "def test_ends():\n    os._exit(0)\n",
    "@pytest.fixture(scope='module')\ndef shared():\n    yield\n    assert False\ndef test_a(shared):\n    pass\ndef test_b():\n    pass\n",
    "def test_a():\n    if os.path.exists('build/tried'):\n        pytest.skip('GPU')\n    os.mkdir('build/tried')\n    assert False\n",
], ids=["exit", "teardown", "skip"])
def test_no_second_try_or_second_run_hides_a_failure(project, text):
    project.add("odd", "import os, pytest\n" + PASSES + text)
    project.write("tests/skips.tsv", "*\tGPU\n")
    project.commit()
    assert [project.run("tests/run --shard cheap") for _ in range(2)] == [1, 1]


def test_a_failed_need_fails_the_run(project):
    project.add("good", PASSES)
    project.write("broken-all", "")
    assert (project.run("tests/run cheap"), project.rows_run) == (1, set())
    assert "FAILED need build" in project.screen


def test_a_failure_is_printed_while_its_file_runs_and_a_second_run_is_refused(project):
    project.add("slow", NEEDS_FIX + "def test_long():\n    os.system('exec sleep 1000')\n")
    process = project.start("tests/run cheap")
    try:
        wait_for(lambda: "FAILURE in web/test_slow.py: test_it" in project.screen, 60)
        second = subprocess.run(["tests/run", "cheap"], cwd=project.place, capture_output=True, text=True, check=False, timeout=120)
        assert second.returncode == 1 and "already running" in second.stderr
    finally:
        process.send_signal(signal.SIGINT)
        assert process.wait(120) == 130


def test_the_table_must_be_complete_and_fit(project):
    project.add("new", PASSES, cpu=0)
    project.write("tests/web/test_forgotten.py", PASSES)
    assert "web/test_forgotten.py has no row" in audit(project, "find_wrong_rows") and "web/test_new.py has no cost" in project.screen
    assert project.run("tests/run --record test_new.py") == 0
    assert "web/test_new.py" not in audit(project, "find_wrong_rows") and audit(project, "find_excesses") == "[]\n"
    project.add("forgotten", cpu=1000)
    assert "cheap costs" in audit(project, "find_excesses")


def test_a_shard_must_fit_although_few_rows_of_a_kind_run_at_a_time(project):
    rows = "".join(f"web/test_{number}.py:soak\tother\tshard\t1\t1000\tkubernetes\n" for number in range(16))
    project.write("tests/costs.tsv", rows)
    assert "takes 2000 s" in audit(project, "find_excesses")


def test_each_source_and_shared_module_needs_a_subject(project):
    project.write("tests/subjects.tsv", "queue\tsrc/queue\nci\ttests/system/lib/cache.py\n")
    for path in "src/queue/a.c", "src/README.md", "tests/system/queue/test_a.py":
        project.write(path, "")
    project.commit()
    assert audit(project, "find_wrong_subjects", "") == "[]\n"
    project.write("tests/system/queue/steps.txt", "")
    assert "tests/system/queue/steps.txt has no subject" in audit(project, "find_wrong_subjects", "")


def test_a_cost_far_above_its_record_fails(project):
    for name in "a", "b":
        project.add(name, PASSES, cpu=100)
    project.add("grown", PASSES, cpu=0.001)
    project.commit()
    project.write("tests/runner/run.py", project.read("tests/runner/run.py").replace("COST_MARGIN = 10", "COST_MARGIN = 0"))
    assert project.run("tests/run --shard cheap") == 1 and "FAILED web/test_grown.py::its cost" in project.screen
    assert (project.run("tests/run --shard cheap"), project.rows_run) == (1, {"grown"})


def test_the_gate_stops_after_a_failed_stage(project):
    project.write("dev", '#!/bin/sh\necho "$*" >>calls\n[ "$1" != demo ]\n')
    assert project.run("bash .ci/run") == 1 and project.screen.endswith("\n1 passed, 1 failed\n")
    assert project.read("calls").splitlines() == ["test PARTS=linters", "demo"]
