# SPDX-License-Identifier: Apache-2.0
"""A plug-in of pytest: a test fails if one of our programs crashes during it, even if its own assertions hold.

A test that causes a crash on purpose says so:

    @pytest.mark.provokes_crash("SIGSEGV")  # a text that is in the description of each crash that it may cause

The plug-in also tells tests/run whether a program crashed. A conftest.py turns it on in its pytest_configure,
with `config.pluginmanager.import_plugin("verdicts")`.
"""

import pytest

import crashes

HAS_CRASHED = pytest.StashKey()


def pytest_configure(config):
    config.addinivalue_line("markers", "provokes_crash(text): crashes whose description has that text are intended")
    crashes.watch_processes()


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
        report.user_properties.append(("crashed", item.stash.get(HAS_CRASHED, False)))
