# SPDX-License-Identifier: Apache-2.0
"""The plug-in that pytest gets from the runner. It keeps the tests of one row, and writes a JSON line for each result."""

import json
import os
import platform
from pathlib import Path

import pytest

from runner import table


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--row", help="a row of tests/costs.tsv")
    parser.addoption("--results", help="the file for the results")


def pytest_configure(config: pytest.Config) -> None:
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"  # for the programs that tests start
    config.pluginmanager.register(Writer(Path(config.option.results).absolute()))


def list_words(item: pytest.Function) -> set[str]:
    """Returns what a row can select a test by: its name, marks and parameters, and `other-debian`."""
    parameters = set(item.callspec.id.split("-")) if hasattr(item, "callspec") else set()
    if parameters & ({"bookworm", "trixie"} - {platform.freedesktop_os_release().get("VERSION_CODENAME")}):
        parameters.add("other-debian")
    return {item.originalname, *parameters, *(mark.name for mark in item.iter_markers())}


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    name, file = config.option.row, config.option.row.partition(":")[0]
    rows = [row for row in table.read_rows() if row.file == "tests/" + file]
    chosen = []
    for item in items:
        if not (row := table.find_row(rows, list_words(item))):
            raise pytest.UsageError(f"No row of tests/costs.tsv runs {item.name}. Add {file}{':soak' * ('soak' in list_words(item))}.")
        if row.name == name:
            chosen.append(item)
    items[:] = chosen


class Writer:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.reports: list[pytest.TestReport] = []  # of the current test's setup, call and teardown

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.reports.append(report)
        if report.when == "teardown":
            self.write(self.reports, dict(report.user_properties).get("crashed"))
            self.reports = []

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if not report.passed:
            self.write([report], None)

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self.append({"chosen": len(session.items)})

    def append(self, line: object) -> None:
        with self.path.open("a", encoding="utf-8") as file:
            print(json.dumps(line), file=file)

    def write(self, reports: list[pytest.TestReport] | list[pytest.CollectReport], has_crashed: object) -> None:
        """`has_crashed` comes from tests/system/verdicts.py, and is None if nobody has watched for crashes."""
        skips = [report.longrepr[2] if isinstance(report.longrepr, tuple) else "expected to fail" for report in reports if report.skipped]
        self.append({"test": reports[0].nodeid.split("::", 1)[-1], "has_crashed": has_crashed,
                     "failures": [report.longreprtext for report in reports if report.failed],
                     "skips": [reason.removeprefix("Skipped: ") for reason in skips]})
