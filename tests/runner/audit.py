# SPDX-License-Identifier: Apache-2.0
"""Checks tests/costs.tsv and tests/subjects.tsv: each test has a row, and the gate and the shards fit their caps."""

import collections
import os
import re

from runner import ROOT, changes, needs, plan, steps, table
from runner.table import Row

# These are the product's files, and the files that tests share. A test file selects its own rows, and a README selects none.
NEEDS_SUBJECT = re.compile(r"(src|catalogue|web|packaging|tests/(system|machines))/(?!(.*/)?(test_\w+\.py|README\.md)$).*")


def find_wrong_rows(rows: list[Row]) -> list[str]:
    tests = {str(path.relative_to(ROOT / "tests")) for directory in ("system", "web", "machines", "package")
             for below in ("", "*/") for path in ROOT.glob(f"tests/{directory}/{below}test_*.py")} | set(steps.STEPS)
    named = {row.name.partition(":")[0] for row in rows}
    found = [f"{name} has no row in tests/costs.tsv; tests/README.md shows how to add it" for name in sorted(tests - named)]
    found += [f"{name} has a row, but does not exist" for name in sorted(named - tests)]
    found += [f"{name} has {count} rows" for name, count in collections.Counter(row.name for row in rows).items() if count > 1]
    found += [f"plan.py names {name}, which has no row" for name in set(plan.TABLE_TESTS) - set(map(os.path.basename, named))]
    subjects = table.read_subjects()
    for row in rows:
        for kind, names, known in ("subject", [row.subject], subjects), ("tier", [row.tier], table.TIERS), ("need", row.needs, needs.NEEDS):
            found += [f"{row.name}: there is no {kind} '{name}', only {', '.join(known)}" for name in names if name not in known]
        if row.file and plan.is_usual(row) == (row.tier == "shard"):
            found.append(f"{row.name}: the soak tests and tests/package have the tier 'shard', and no other files do")
        if row.cpu <= 0:
            found.append(f"{row.name} has no cost yet: run tests/run --record {row.name}")
    return found


def find_excesses(rows: list[Row]) -> list[str]:
    found = []
    fixed = plan.choose_part(rows, "fixed")
    for tier, cap in plan.CAPS.items():
        members = [row for row in rows if row.tier == tier]
        if (cost := sum(row.cpu for row in members)) > cap:
            found.append(f"{tier} costs {cost:.0f} CPU seconds, above its cap of {cap}: move a row to a slice with room (tests/run --list)")
        if tier in table.SLICES and (cost := needs.add_up(members, fixed)) > plan.SLICE_WITH_NEEDS_CAP:
            found.append(f"{tier} costs {cost:.0f} CPU seconds with its needs, above {plan.SLICE_WITH_NEEDS_CAP}: group the rows by needs")
    for row in rows:
        if row.seconds > (limit := plan.SHARD_SECONDS if row.tier == "shard" else plan.GATE_ROW_SECONDS):
            found.append(f"{row.name} takes {row.seconds:.0f} s, above {limit}: split the row")
    for number, (_, members) in enumerate(plan.make_shards(plan.add_reruns(rows)), 1):
        if (seconds := plan.estimate_seconds(members)) > plan.SHARD_SECONDS:
            found.append(f"shard {number} takes {seconds:.0f} s, above {plan.SHARD_SECONDS}: give its group another shard in plan.py")
    return found


def find_wrong_subjects() -> list[str]:
    paths = [*changes.git("ls-files").splitlines(), *changes.list_untracked()]
    patterns = [pattern for patterns in table.read_subjects().values() for pattern in patterns]
    stale = [pattern for pattern in patterns if not any(table.is_below(path, pattern) for path in paths)]
    unlisted = [path for path in paths if NEEDS_SUBJECT.fullmatch(path) and not any(table.is_below(path, pattern) for pattern in patterns)]
    return ([f"tests/subjects.tsv: no file matches {pattern}" for pattern in stale] +
            [f"{path} has no subject, so a change of it would select no test: add it to tests/subjects.tsv" for path in unlisted])


def find_faults() -> list[str]:
    rows = table.read_rows()
    return (find_wrong_rows(rows) or find_excesses(rows)) + find_wrong_subjects()
