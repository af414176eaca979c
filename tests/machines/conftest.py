# SPDX-License-Identifier: Apache-2.0
"""The fixture `lab`. A daemon that has crashed on one of its machines fails the test."""

import os
import re
import sys

import pytest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE]
sys.path.append(os.path.join(os.path.dirname(HERE), "system"))

from lab import Lab  # noqa: E402

NOISE = re.compile(r" (sshd|sshd-session|sudo|systemd-logind|systemd-journald|dbus-daemon|\(systemd\))\[\d+\]: ")


def pytest_configure(config):
    config.pluginmanager.import_plugin("verdicts")
    config.addinivalue_line("markers", "root: as all tests here")
    config.addinivalue_line("markers", "soak: takes minutes; runs with MESETA_SOAK=1 only")


def pytest_collection_modifyitems(config, items):
    """Keeps the soak tests (MESETA_SOAK=1) or the others."""
    def is_chosen(item):
        return bool(item.get_closest_marker("soak")) == bool(os.environ.get("MESETA_SOAK"))

    config.hook.pytest_deselected(items=[item for item in items if not is_chosen(item)])
    items[:] = filter(is_chosen, items)


@pytest.fixture
def lab():
    if os.geteuid() != 0:
        pytest.skip("needs root")
    with Lab() as opened:
        yield opened


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    """Shows the end of each machine's journal beside a failure."""
    report = (yield).get_result()
    if report.failed and report.when == "call":
        for machine in (machine for value in item.funcargs.values() if isinstance(value, Lab) for machine in value.machines):
            if machine.pid:
                lines = [line for line in machine.read_logs().splitlines() if not NOISE.search(line)]
                report.sections.append(("journal of " + machine.name, "\n".join(lines[-60:])))
