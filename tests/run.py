# SPDX-License-Identifier: Apache-2.0
"""Runs rows of tests/costs.tsv, with what they need, and counts the tests. tests/README.md explains it."""

import argparse
import dataclasses
import fcntl
import os
import signal
import sys
from collections.abc import Callable

from runner import OUT, ROOT, changes, needs, plan, read_settings, records, table
from runner.job import Job, say, stopping
from runner.run import Run
from runner.table import Row
from system.lib import cache

SHARD_SOAK_SECONDS = "1200"


def perform(rows: list[Row], is_strict: bool, on_end: Callable[[Row, Job], None] = lambda row, job: None, note: str = "") -> int:
    say(f"Testing {len(rows)} rows, of about {sum(row.cpu for row in rows):.0f} CPU seconds. The logs are in build/test/.")
    run = Run(rows, is_strict, on_end)
    run.perform()
    if note:
        say(note)
    return 130 if stopping.is_set() else 0 if run.report() else 1


def describe_left_out(rows: list[Row], left_out: list[Row]) -> str:
    lines = [f"LEFT OUT: {len(some)} affected rows of `./dev shard {number}`, on {', '.join(sorted({row.subject for row in some}))}"
             for number, (_, members) in enumerate(plan.make_shards(rows), 1) if (some := [row for row in members if row in left_out])]
    (OUT / "left-out").write_text("".join(row.title + "\n" for row in left_out), encoding="utf-8")
    command = f"To run only these, in {sum(row.cpu for row in left_out):.0f} CPU seconds: ./dev shard $(cat build/test/left-out)"
    return "\n".join([*lines, command]) if lines else ""


def lock_checkout() -> None:
    """Holds a lock until the process ends, because two runs would build and log in the same directories."""
    OUT.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(OUT, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise ValueError("Tests are already running in this checkout. Wait for them, or use another checkout.") from None


def run_check(rows: list[Row]) -> int:
    if changes.update_base(records.read("landed")[-1:]):
        say("tests/base now names the last commit that has landed. Commit the file with your change.")
    base = changes.read_base()
    chosen, left_out = plan.choose_check(rows, base)
    say(f"Your change is all since {base[:8]}, with {changes.git('rev-list', '--count', base + '..HEAD')} commits. "
        "If later commits have landed, name the last one in MESETA_BASE.")
    say(f"The gate will also run {plan.choose_slice(base)}. `tests/run --gate --list` names its rows.")
    return perform(chosen, True, note=describe_left_out(rows, left_out))


def run_gate(rows: list[Row]) -> int:
    base = changes.read_base()
    chosen, left_out = plan.choose_gate(rows, base, set(records.read("owed-to-gate")))
    say(f"The gate runs the tests of the changes since {base[:8]}, the fixed tiers, and {plan.choose_slice(base)}.")
    records.change("owed-to-gate", [row.name for row in chosen])
    status = perform(chosen, True, lambda row, job: records.change("owed-to-gate", [row.name] if job.failed else [], [row.name]),
                     describe_left_out(rows, left_out))
    if status == 0 and os.environ.get("CI") == "true":
        records.change("landed", [changes.git("rev-parse", "HEAD")])
    return status


def run_shards(rows: list[Row], names: list[str]) -> int:
    """Runs shards or subjects, without the rows that have passed on the same sources."""
    shards = {str(number): members for number, (_, members) in enumerate(plan.make_shards(rows), 1)}
    if any(name.isdigit() and name not in shards for name in names):
        raise ValueError(f"The shards are 1 to {len(shards)}. `./dev shard` lists them.")
    for name in "MESETA_SOAK_SECONDS", "MESETA_SECURE_SECONDS":
        os.environ.setdefault(name, SHARD_SOAK_SECONDS)
    sources, passed = changes.hash_sources(), set(records.read("passed-in-shards"))
    keys = {row: cache.digest(sources, read_settings(), cache.describe_host(), row.title, row.needs,
                              row.file and (ROOT / row.file).read_bytes(), [other.name for other in rows if other.file == row.file])
            for name in names for row in (shards[name] if name in shards else plan.choose_part(rows, name))}
    chosen = [row for row, key in keys.items() if not sources or key not in passed]
    say(f"{len(keys) - len(chosen)} of {len(keys)} rows have passed on these sources before.")
    return perform(plan.longest_first(chosen), True,
                   lambda row, job: records.change("passed-in-shards", [] if job.failed else [keys[row]], [keys[row]]))


def record_cost(row: Row, job: Job) -> None:
    if job.is_good and not row.rerun:
        table.write_rows([dataclasses.replace(row, cpu=max(job.cpu, 0.1), seconds=job.seconds) if other.name == row.name else other
                          for other in table.read_rows()])


def show_plan(rows: list[Row]) -> int:
    fixed = needs.list_all(plan.choose_part(rows, "fixed"))
    print("tier      rows  CPU s   cap  further needs")
    for tier, cap in plan.CAPS.items():
        members = [row for row in rows if row.tier == tier]
        further = [name for name in needs.list_all(members) if name not in fixed]
        print(f"{tier:9}{len(members):5}{sum(row.cpu for row in members):7.0f}{cap:6}  {' '.join(further)}")
    print("\nshard     rows  CPU s   min")
    for number, (description, members) in enumerate(plan.make_shards(rows), 1):
        subjects = " ".join(sorted({row.subject for row in members}))
        minutes = max(plan.estimate_seconds(members), *(row.seconds for row in members)) / 60
        print(f"{number:<9}{len(members):5}{sum(row.cpu for row in members):7.0f}{minutes:6.0f}  {description}: {subjects}")
    return 0


def stop_at_signals() -> None:
    """Each signal gets a handler, also under nohup or in the background, because the tests would inherit an ignored signal."""
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGQUIT:
        goes_on = number in (signal.SIGHUP, signal.SIGQUIT) and signal.getsignal(number) == signal.SIG_IGN
        signal.signal(number, (lambda number, frame: None) if goes_on else (lambda number, frame: stopping.set()))


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/run", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"a row, file, subject or tier, or one of: {', '.join(plan.PARTS)}")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="run what `./dev check` runs")
    mode.add_argument("--gate", action="store_true", help="run the last stage of .ci/run")
    mode.add_argument("--shard", action="store_true", help="take shards' numbers too, and leave out rows that have passed on these sources")
    mode.add_argument("--record", action="store_true", help="write the parts' costs into the table")
    parser.add_argument("--list", action="store_true", help="show the tiers and the shards, or with --gate the rows of that stage")
    options = parser.parse_args()
    if options.parts and (options.check or options.gate or options.list):
        parser.error("--check, --gate and --list take no parts")
    rows = plan.add_reruns(table.read_rows())
    if options.list and options.gate:
        print(*(row.title for row in plan.choose_gate(rows, changes.read_base(), set(records.read("owed-to-gate")))[0]), sep="\n")
        return 0
    if options.list or (options.shard and not options.parts):
        return show_plan(rows)
    stop_at_signals()
    lock_checkout()
    (OUT / "results").unlink(missing_ok=True)
    if options.check or options.gate:
        return run_check(rows) if options.check else run_gate(rows)
    if options.shard:
        return run_shards(rows, options.parts)
    chosen = plan.longest_first(list(dict.fromkeys(row for name in options.parts or ["quick"] for row in plan.choose_part(rows, name))))
    return perform(chosen, False, record_cost) if options.record else perform(chosen, bool(os.environ.get("MESETA_STRICT")))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except ValueError as error:
        sys.exit(str(error))
