# SPDX-License-Identifier: Apache-2.0
"""A plug-in of pytest: a test fails if one of our programs crashes during it, even if its own assertions hold.

A test that causes a crash on purpose says so:

    @pytest.mark.provokes_crash("SIGSEGV")  # a text that is in the description of each crash that it may cause

The plug-in also tells tests/run what it must know about each test, and selects the tests of a second try. A conftest.py
turns it on in its pytest_configure, with `config.pluginmanager.import_plugin("verdicts")`.
"""

import json
import os

import pytest

import crashes

CPU_AT_START = pytest.StashKey()
HAS_CRASHED = pytest.StashKey()


def pytest_configure(config):
    config.addinivalue_line("markers", "provokes_crash(text): crashes whose description has that text are intended")
    crashes.watch_processes()


def pytest_collection_modifyitems(items):
    """MESETA_ONLY names a file with the ids of the tests that are to run."""
    if path := os.environ.pop("MESETA_ONLY", None):  # a test that starts pytest again must not pass it on
        with open(path, encoding="utf-8") as file:
            wanted = set(json.load(file))
        items[:] = [item for item in items if item.nodeid in wanted]


def read_cpu_seconds():
    return sum(os.times()[:4])  # with all descendants that have ended


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    item.stash[CPU_AT_START] = read_cpu_seconds()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    for title, text in report.sections:
        if title.endswith(call.when):  # the others were searched after their own phases
            crashes.search(text, title)
    if call.excinfo is not None:
        crashes.search(str(call.excinfo.value), "the test's failure")
    intended = [text for marker in item.iter_markers("provokes_crash") for text in marker.args]
    unintended = [crash for crash in crashes.take() if not any(text in crash for text in intended)]
    if unintended:
        item.stash[HAS_CRASHED] = True
        if report.failed:
            report.sections.append(("the test's own failure", report.longreprtext))
        report.outcome = "failed"
        report.longrepr = "A program crashed. " + "\n\n".join(unintended)
        vars(report).pop("wasxfail", None)
    if call.when == "teardown":
        cpu = read_cpu_seconds() - item.stash.get(CPU_AT_START, read_cpu_seconds())
        report.user_properties += [("id", item.nodeid), ("cpu", f"{cpu:.2f}"), ("crashed", item.stash.get(HAS_CRASHED, False))]
