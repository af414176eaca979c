# SPDX-License-Identifier: Apache-2.0
"""The archives in upgrade/states, and the comparison of their reports with today's."""

import datetime
import json
import pathlib
import re
import tarfile
import tomllib

import released
from harness import ROOT
from lib.states import site
from lib.transcripts import compare

DIRECTORY = pathlib.Path(ROOT, "tests", "system", "upgrade", "states")
DATE = re.compile(r"20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|\+0000)?")
LATER = "<after the recording>"
# The service writes these anew from time to time, so a slow report has later values.
RECENT_USE = re.compile(r"\.service\.records\.queue-user/\d+\.(at|held|used\.\w+|running\.\w+): .* -> ")
RUN_SECONDS = 3600  # A report ends within this time.


def find_archive(release: str) -> pathlib.Path:
    return DIRECTORY / f"{release}-{released.RELEASES[release][:8]}.tar.xz"


def list_parts(release: str) -> list[str]:
    return ["state", "backup"] if int(release) >= 3 else ["state"]


def read_json(archive: pathlib.Path, name: str):
    with tarfile.open(archive) as tar:
        return json.load(tar.extractfile(next(member for member in tar if member.name == name)))


def make_report(archive: pathlib.Path, part: str, programs: str, pause: int = 60) -> dict:
    ended_at = read_json(archive, "facts.json")["ended_at"]
    return normalize(json.loads(site.isolate(programs, "report", archive, part, pause)), ended_at)


def make_expectation(archive: pathlib.Path, part: str, programs: str) -> dict:
    """Returns a release's report. What differs between two of its openings, at different times, is no stored data."""
    report, later = make_report(archive, part, programs), make_report(archive, part, programs, 130)
    return {"varies": sorted({line.partition(": ")[0] for line in compare.compare_values(report, later)}), "report": report}


def find_differences(expected: dict, report: dict) -> list[str]:
    return [line for line in compare.compare_values(expected["report"], report)
            if line.partition(": ")[0] not in expected["varies"] and not RECENT_USE.match(line)]


def normalize(value, ended_at: float):
    """Replaces the times at which the report was made, and sorts lists of objects. All else stays, also ids and stored times."""
    def is_later(seconds: float) -> bool:
        return ended_at + 1 < seconds < ended_at + RUN_SECONDS

    def replace_date(found: re.Match) -> str:
        return LATER if is_later(datetime.datetime.fromisoformat(found[0]).replace(tzinfo=datetime.UTC).timestamp()) else found[0]

    if isinstance(value, dict):
        return {DATE.sub(replace_date, key): normalize(one, ended_at) for key, one in value.items()}
    if isinstance(value, list):
        items = [normalize(one, ended_at) for one in value]
        return sorted(items, key=lambda one: json.dumps(one, sort_keys=True)) if compare.is_object_list(items) else items
    if isinstance(value, str):
        return DATE.sub(replace_date, value)
    return LATER if value is not None and any(is_later(value / unit) for unit in (1, 1e3, 1e9)) else value


def read_known_differences(release: str, part: str) -> list[dict]:
    entries = tomllib.loads((DIRECTORY / "differences.toml").read_text(encoding="utf-8")).get("difference", [])
    for entry in entries:
        assert entry["reason"] and entry["patterns"] and entry["releases"] and set(entry["releases"]) <= set(released.RELEASES), entry
    return [entry for entry in entries if release in entry["releases"] and part in entry.get("parts", [part])]
