# SPDX-License-Identifier: Apache-2.0
"""Chooses the rows of the gate, of `./dev check`, of a shard, and of a named part."""

import dataclasses
import difflib
import os
from collections.abc import Callable

from runner import ROOT, changes, needs, pool, table
from runner.table import Row

# The caps are CPU seconds as costs.tsv records them. Two cores give about 3,400 in 30 minutes, and a full gate takes half of that.
# The other half is for a slower machine: on that of bench/README.md, each row costs about twice its record.
CAPS = {"lint": 60, "quick": 220, "cheap": 550, "sanitized": 160, "smoke": 220, **dict.fromkeys(table.SLICES, 300)}
SLICE_WITH_NEEDS_CAP = 750
GATE_CHANGES_CAP, GATE_ROW_SECONDS = 150, 600
CHECK_CHANGES_CAP, CHECK_ROW_SECONDS = 120, 100
SHARD_SECONDS = 1600
SHARD_CPUS = 1.4  # A shard keeps about this many of the two cores busy.

# These tests compare a table with the code, so a new route, flag or message fails them.
TABLE_TESTS = ["test_rights.py", "test_ranks_table.py", "test_marathon_table.py", "test_task_reasons.py", "test_codes.py", "test_words.py",
               "test_manual_flags.py", "test_upgrade_names.py"]

RERUNS = {"asan": {"MESETA_BUILD": str(ROOT / "build-asan")}}
ASAN_SLOWDOWN = 2


def is_soak(row: Row) -> bool:
    return "soak" in row.words


def is_usual(row: Row) -> bool:
    return not is_soak(row) and not row.rerun and not row.name.startswith("package/")


PARTS: dict[str, Callable[[Row], bool]] = {
    "all": is_usual,
    "rest": lambda row: is_usual(row) and row.tier != "quick",
    "lint": lambda row: row.name in ("linters", "checks", "gcc", "tidy"),
    "asan": lambda row: row.name.startswith("asan-"),
    "fetch": lambda row: False,  # Needs come with their rows.
    "system": lambda row: is_usual(row) and row.name.startswith("system/"),
    "system-quick": lambda row: PARTS["system"](row) and row.tier == "quick",
    "system-rest": lambda row: PARTS["system"](row) and row.tier != "quick",
    "system-asan": lambda row: row.rerun == "asan",
    "machines": lambda row: is_usual(row) and row.name.startswith("machines/"),
    "web": lambda row: is_usual(row) and row.name.startswith("web/"),
    "package": lambda row: row.name.startswith("package/"),
    "soak": is_soak,
    "soak-storms": lambda row: is_soak(row) and row.file == "tests/system/test_soak.py",
    "soak-rest": lambda row: is_soak(row) and not PARTS["soak-storms"](row),
    "fixed": lambda row: row.tier in table.FIXED,
}

# Making these needs takes longer than the tests that use them.
FURTHER_DISKS = {"other-debian", "static", "builder"}

# Each group has a description, its number of shards, and its rows. A row belongs to the first group that takes it.
SHARD_GROUPS: list[tuple[str, int, Callable[[Row], bool]]] = [
    ("system tests", 2, PARTS["system"]),
    ("test machines that need further disks", 1, lambda row: PARTS["machines"](row) and not FURTHER_DISKS.isdisjoint(row.needs)),
    ("test machines", 1, PARTS["machines"]),
    ("source checks, unit tests, simulator, web", 1, is_usual),
    ("soak tests", 4, is_soak),
    ("system tests under sanitizers", 3, PARTS["system-asan"]),
    ("packages in new systems", 3, PARTS["package"]),
]


def add_reruns(rows: list[Row]) -> list[Row]:
    def rerun(row: Row, name: str, slowdown: int) -> Row:
        return dataclasses.replace(row, rerun=name, tier="shard", cpu=slowdown * row.cpu, needs=(*row.needs, name))

    return [*rows, *(rerun(row, "asan", ASAN_SLOWDOWN) for row in rows if PARTS["system"](row))]


def longest_first(rows: list[Row]) -> list[Row]:
    return sorted(rows, key=lambda row: -row.seconds)


def choose_part(rows: list[Row], name: str) -> list[Row]:
    """`name` is in PARTS, or is a row, a tier, a subject, or a file."""
    if name in PARTS:
        return list(filter(PARTS[name], rows))
    chosen = [row for row in rows if name == row.title] or [
        row for row in rows if is_usual(row) and name in (row.tier, row.subject, row.file, os.path.basename(row.file))]
    if not chosen:
        known = {*PARTS, *(word for row in rows for word in (row.name, row.tier, row.subject, os.path.basename(row.file)))}
        similar = "".join(f" Did you mean '{word}'?" for word in difflib.get_close_matches(name, known, 1, 0.8))
        raise ValueError(f"No row, subject or tier of tests/costs.tsv is called '{name}'.{similar} A new file needs its row first "
                         f"(tests/README.md). Further parts: {', '.join(PARTS)}.")
    return chosen


def find_kind(row: Row) -> str:
    return next((name for name in needs.list_all([row]) if name in pool.KIND_MAX), "") if row.file else "computing"


def estimate_seconds(rows: list[Row]) -> float:
    """Returns how long the rows take together. Each row is limited by the CPUs, or by how many rows of its kind may run at a time."""
    return sum(max(row.cpu / SHARD_CPUS, row.seconds / pool.KIND_MAX.get(find_kind(row), pool.JOBS_MAX)) for row in rows)


def make_shards(rows: list[Row]) -> list[tuple[str, list[Row]]]:
    """Returns the description and the rows of each shard. A group is cut into equal times, in the order of its subjects."""
    shards = []
    for description, count, takes in SHARD_GROUPS:
        group = sorted(filter(takes, rows), key=lambda row: (row.subject, row.name))
        rows = [row for row in rows if not takes(row)]
        pieces: list[list[Row]] = [[] for _ in range(count)]
        before, total = 0.0, estimate_seconds(group) + 1
        for row in group:
            seconds = estimate_seconds([row])
            pieces[int(count * (before + seconds / 2) / total)].append(row)
            before += seconds
        shards += [(description, longest_first(piece)) for piece in pieces]
    return shards


def list_affected(rows: list[Row], base: str) -> list[Row]:
    """Returns the changed tests, then the tests that quote a removed message, then the tests of changed subjects. Cheap rows come first."""
    changed, phrases = changes.list_changed(base), changes.list_removed_phrases(base)
    subjects = {subject for subject, patterns in table.read_subjects().items()
                if any(table.is_below(path, pattern) for pattern in patterns for path in changed)}

    def quotes(row: Row) -> bool:
        text = (ROOT / row.file).read_text(encoding="utf-8") if row.file else ""
        return any(phrase in text for phrase in phrases)

    rows = sorted((row for row in rows if not row.rerun), key=lambda row: row.cpu)
    usual = list(filter(is_usual, rows))
    return list(dict.fromkeys([*(row for row in rows if row.file in changed), *filter(quotes, usual),
                               *(row for row in usual if row.subject in subjects)]))


def fit(wanted: list[Row], beside: list[Row], cap: int, seconds_max: int) -> tuple[list[Row], list[Row]]:
    """Returns the wanted rows that fit a cap together with their needs, and the others. Rows of `beside` run anyway."""
    chosen: list[Row] = []
    left_out: list[Row] = []
    for row in wanted:
        if row not in beside:
            fits = is_usual(row) and row.seconds <= seconds_max and needs.add_up([*chosen, row], beside) <= cap
            (chosen if fits else left_out).append(row)
    return chosen, left_out


def choose_slice(base: str) -> str:
    return table.SLICES[changes.count_landings(base) % len(table.SLICES)]


def choose_gate(rows: list[Row], base: str, failed: set[str]) -> tuple[list[Row], list[Row]]:
    """Returns the rows that the gate runs after `./dev test`, and the affected rows that do not fit.

    The slice keeps the rows that it had at the base commit, and gets the new rows of their files.
    So moving or splitting a row does not take a test out of a failed slice."""
    tier, former = choose_slice(base), table.parse_rows(changes.git("show", base + ":tests/costs.tsv"))
    owed = failed | {row.name for row in former if row.tier == tier}
    owed_files, known = {os.path.basename(name.partition(":")[0]) for name in owed}, {row.name for row in former}
    certain = [row for row in filter(is_usual, rows) if row.tier in (*table.FIXED, tier) or row.name in owed
               or (row.name not in known and os.path.basename(row.file) in owed_files)]
    changed, left_out = fit(list_affected(rows, base), certain, GATE_CHANGES_CAP, GATE_ROW_SECONDS)
    return longest_first(changed) + longest_first([row for row in certain if row.tier not in ("lint", "quick")]), left_out


def choose_check(rows: list[Row], base: str) -> tuple[list[Row], list[Row]]:
    """Returns the rows of `./dev check`, and the affected rows that do not fit."""
    steps = [row for row in rows if row.name in ("linters", "checks", "gcc-changed", "unit")]
    tables = [row for row in rows if is_usual(row) and os.path.basename(row.name) in TABLE_TESTS]
    changed, left_out = fit(list_affected(rows, base), steps + tables, CHECK_CHANGES_CAP, CHECK_ROW_SECONDS)
    return steps + longest_first(tables + changed), left_out
