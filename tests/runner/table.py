# SPDX-License-Identifier: Apache-2.0
"""Reads and writes tests/costs.tsv, and reads the tables beside it."""

import dataclasses
import fnmatch
import re
from collections.abc import Iterable

from runner import ROOT

COSTS = ROOT / "tests" / "costs.tsv"
SLICES = [f"slice-{number}" for number in range(1, 13)]
FIXED = ["lint", "quick", "cheap", "sanitized", "smoke"]  # Every gate runs these tiers.
TIERS = [*FIXED, *SLICES, "shard"]


@dataclasses.dataclass(frozen=True)
class Row:
    name: str  # a step of steps.py, or a file below tests/ with an optional ":WORD+WORD" that selects some of its tests
    subject: str
    tier: str
    cpu: float  # CPU seconds
    seconds: float
    needs: tuple[str, ...] = ()
    rerun: str = ""  # a key of plan.RERUNS, if the row repeats a row of the table with other programs

    @property
    def title(self) -> str:
        return f"{self.name}@{self.rerun}" if self.rerun else self.name

    @property
    def file(self) -> str:
        """The path in the checkout, or an empty text for a step."""
        return "tests/" + self.name.partition(":")[0] if "/" in self.name else ""

    @property
    def words(self) -> set[str]:
        return set(filter(None, self.name.partition(":")[2].split("+")))


def split_lines(text: str, name: str, columns: int) -> list[list[str]]:
    lines = [line.split("\t") for line in text.splitlines() if line and not line.startswith("#")]
    for line in lines:
        if len(line) != columns:
            raise ValueError(f"tests/{name} needs {columns} columns with tabs between them: {' '.join(line)}")
    return lines


def read_lines(name: str, columns: int) -> list[list[str]]:
    return split_lines((ROOT / "tests" / name).read_text(encoding="utf-8"), name, columns)


def parse_rows(text: str) -> list[Row]:
    return [Row(name, subject, tier, float(cpu), float(seconds), () if needs == "-" else tuple(needs.split()))
            for name, subject, tier, cpu, seconds, needs in split_lines(text, COSTS.name, 6)]


def read_rows() -> list[Row]:
    return parse_rows(COSTS.read_text(encoding="utf-8"))


def write_rows(rows: Iterable[Row]) -> None:
    head = [line for line in COSTS.read_text(encoding="utf-8").splitlines() if line.startswith("#")]
    lines = [f"{row.name}\t{row.subject}\t{row.tier}\t{row.cpu:.1f}\t{row.seconds:.0f}\t{' '.join(row.needs) or '-'}" for row in rows]
    COSTS.write_text("\n".join([*head, *lines, ""]), encoding="utf-8")


def find_row(rows: list[Row], words: set[str]) -> Row | None:
    """Returns the row that runs a test with these words. Of the file's rows that match, the last row with the most words wins."""
    matching = [row for row in rows if row.words <= words and ("soak" in row.words) == ("soak" in words)]
    return max(reversed(matching), key=lambda row: len(row.words), default=None)


def read_subjects() -> dict[str, list[str]]:
    """Returns the directories, files and patterns of each subject."""
    return {subject: paths.split() for subject, paths in read_lines("subjects.tsv", 2)}


def is_below(path: str, pattern: str) -> bool:
    return fnmatch.fnmatchcase(path, pattern) or fnmatch.fnmatchcase(path, pattern.rstrip("/") + "/*")


def may_skip(row: Row, reason: str) -> bool:
    return any(fnmatch.fnmatchcase(row.title, titles) and re.search(reasons, reason) for titles, reasons in read_lines("skips.tsv", 2))
