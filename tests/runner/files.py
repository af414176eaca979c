# SPDX-License-Identifier: Apache-2.0
"""Runs the row of a test file, in a pytest process of its own."""

import os
from typing import Any

from runner import ROOT, plan
from runner.as_root import Scratch
from runner.job import Follower, Job
from runner.table import Row

# tests/ is on the path only for this import, because its directories have the names of modules that tests import.
PYTEST = ("import sys; sys.path[0] = 'tests'; import pytest; from runner import plugin; del sys.path[0]; "
          "sys.exit(pytest.main(plugins=[plugin]))")
FAILURES_MAX = 3  # pytest stops after these, because each failure may wait for a timeout.


def make_environment(row: Row) -> dict[str, str]:
    patience = os.environ.get("MESETA_PATIENCE", "4" if "soak" in row.words or row.rerun == "asan" else "3")
    return {"MESETA_PATIENCE": patience, "MESETA_SOAK": "1" * ("soak" in row.words), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            **plan.RERUNS.get(row.rerun, {})}


def run(job: Job, row: Row, scratch: Scratch) -> None:
    is_free_of_crashes, chosen = True, 0

    def count(result: dict[str, Any]) -> None:
        nonlocal is_free_of_crashes, chosen
        if "chosen" in result:
            chosen = result["chosen"]
            return
        is_free_of_crashes &= result["has_crashed"] is False
        if result["skips"] and not result["failures"]:
            job.skipped[result["test"]] = result["skips"][0]
        else:
            test = result["test"] + " (a program crashed)" * bool(result["has_crashed"])
            job.check(test, not result["failures"], "\n".join(result["failures"]))

    follower = Follower(job.log.with_suffix(".json"), count)
    arguments = ["-c", PYTEST, "-p", "no:cacheprovider", "-ra", "--rootdir=.", "--tb=short", "--durations=10", f"--maxfail={FAILURES_MAX}",
                 f"--row={row.name}", f"--results={follower.path.relative_to(ROOT)}", row.file]
    status = scratch.run_python(job, arguments, make_environment(row), "disk" in row.needs, follower)
    # A busy machine may be too slow for a test, but is no excuse for a crash. A file's tests may share the daemon that crashed.
    job.may_retry = status == 1 and bool(job.failed) and is_free_of_crashes
    is_skipped_whole = status == 5 and job.skipped
    if status != 0 and not job.failed and not is_skipped_whole:
        job.fail(f"pytest: exit status {status}")
    if not job.failed and len(job.passed) + len(job.skipped) < chosen:
        job.fail("pytest ended before its last test")
