# SPDX-License-Identifier: Apache-2.0
"""One run of some rows: their needs, their tests, the second tries, and the verdict."""

import functools
import os
import statistics
import subprocess
import time
from collections.abc import Callable

from runner import OUT, ROOT, files, needs, plan, pool, records, steps, table
from runner.as_root import Scratch
from runner.job import Job, say, stopping
from runner.table import Row

COST_MARGIN = 10  # CPU seconds
MEDIAN_ROWS_MIN = 3
RETRIED_ROWS_MAX = 8  # More failures than these do not come from load.
IMPORTS = "import sys; sys.path[:1] = 'tests/machines', 'tests/system'; import disks, real_images, released, training_programs; "


def find_timeout(row: Row) -> float:
    if plan.is_soak(row):
        return 3600 + 2 * float(os.environ.get("MESETA_SOAK_SECONDS", "3600"))
    if row.name == "tidy-changed":
        return 3600  # a change can touch every file
    return 8 * 3600 if plan.PARTS["package"](row) else 1200 + 3 * row.seconds


class Run:
    def __init__(self, rows: list[Row], is_strict: bool, on_end: Callable[[Row, Job], None]) -> None:
        self.is_strict = is_strict  # Whether a skip that skips.tsv lacks, and a cost far above its record, are failures.
        self.on_end = on_end  # called after each try of a row
        self.retried: list[str] = []
        self.needs = {name: Job("need " + name, functools.partial(self.make_need, needs.NEEDS[name]), kind=needs.NEEDS[name].kind)
                      for name in needs.list_all(rows) if needs.NEEDS[name].target or needs.NEEDS[name].call}
        for name, job in self.needs.items():
            job.after = self.find_needs(list(needs.NEEDS[name].after), uses_venv=bool(needs.NEEDS[name].call))
        self.jobs = {row: self.make_job(row, row.title) for row in rows}

    def find_needs(self, names: list[str], uses_venv: bool) -> list[Job]:
        return [job for name, job in self.needs.items() if name in names or (uses_venv and needs.NEEDS[name].changes_venv)]

    def rank_need(self, name: str) -> float:
        """Returns the seconds of the longest row that waits for a need. That need is made first, so that the row does not end alone."""
        return max(row.seconds for row, job in self.jobs.items() if self.needs[name] in job.after)

    def make_job(self, row: Row, name: str) -> Job:
        after = self.find_needs(needs.list_all([row]), uses_venv=bool(row.file) or "linters" in row.needs)
        load = (row.cpu + 0.1) / (row.seconds + 1) if row.file else 0
        return Job(name, functools.partial(self.run_row, row), after, plan.find_kind(row), find_timeout(row), load)

    def make_need(self, need: needs.Need, job: Job) -> None:
        """Tries twice, because a registry may drop a connection."""
        for _ in range(2):
            if need.call and self.scratch.run_python(job, ["-c", IMPORTS + need.call], {}, is_on_disk=True) == 0:
                return
            if need.target and job.run(["make", "-s", *need.target.split()]) == 0:
                return
        job.fail("it could not be made")

    def run_row(self, row: Row, job: Job) -> None:
        if row.file:
            files.run(job, row, self.scratch)
        else:
            steps.STEPS[row.name](job)
        for test, reason in list(job.skipped.items()):
            if self.is_strict and not table.may_skip(row, reason):
                del job.skipped[test]
                job.fail(test, f"It was skipped: {reason}\nAdd what it needs to its row, or allow the skip in tests/skips.tsv.")
        if not (job.passed or job.failed or job.skipped):
            job.fail("no test ran")

    def perform(self) -> None:
        (OUT / "times").write_text("")
        if subprocess.run([ROOT / "dev", "packages", *needs.list_all(self.jobs)], check=False).returncode != 0:
            raise SystemExit(1)  # It has said what is missing.
        has_files = any(row.file for row in self.jobs)
        if has_files:
            self.scratch = Scratch()
        try:
            ordered = sorted(self.needs, key=self.rank_need, reverse=True)
            pool.run([*(self.needs[name] for name in ordered), *self.jobs.values()], self.note_end)
            if self.is_strict:
                self.check_costs()
            self.retry()
        finally:
            if has_files:
                self.scratch.close()

    def note_end(self, job: Job) -> None:
        if stopping.is_set():
            return
        with (OUT / "times").open("a", encoding="utf-8") as file:
            print(f"{job.cpu:.1f}\t{job.seconds:.0f}\t{job.name}", file=file)
        for row in [row for row in self.jobs if self.jobs[row] is job]:
            self.on_end(row, job)

    def run_alone(self, row: Row) -> Job:
        job = self.jobs[row] = self.make_job(row, row.title + " again")
        pool.run([job], self.note_end)
        return job

    def retry(self) -> None:
        """Gives failed rows a second try, alone. A whole row runs again, because an earlier test may have caused the failure."""
        failed = {row: job for row, job in self.jobs.items() if job.may_retry}
        for row, first in failed.items():
            if len(failed) <= RETRIED_ROWS_MAX and not stopping.is_set():
                second = self.run_alone(row)
                second.failed += [test for test in first.failed if test in second.skipped]
                self.on_end(row, second)
                self.retried += [f"{row.title}::{test}" for test in first.failed]
                records.change("second-tries", [f"{time.strftime('%F')} {row.title}::{test}" for test in first.failed if second.is_good])

    def check_costs(self) -> None:
        """Fails a row that costs COST_MARGIN more than twice its record, also when it runs alone. The median row gives the speed."""
        measured = {row: job.cpu for row, job in self.jobs.items()
                    if job.is_good and plan.is_usual(row) and row.cpu > 0 and row.name not in steps.HAVE_NO_FIXED_COST}
        ratios = [cpu / row.cpu for row, cpu in measured.items()]
        slowness = max(1, statistics.median(ratios)) if len(ratios) >= MEDIAN_ROWS_MIN else 1
        for row, cpu in measured.items():
            if cpu > (limit := slowness * (2 * row.cpu + COST_MARGIN)) and not stopping.is_set():
                say(f"{row.title} took {cpu:.0f} CPU seconds, and its record is {row.cpu:.0f}. It runs again, alone.")
                if (job := self.run_alone(row)).cpu > limit:
                    job.fail("its cost", f"It took {job.cpu:.0f} CPU seconds. Make it cheaper, or run: tests/run --record {row.name}")
                    job.may_retry = False
                    self.on_end(row, job)

    def report(self) -> bool:
        """Prints the summary, writes its numbers to build/test/results, and returns whether all has passed."""
        jobs = {**{job.name: job for job in self.needs.values()}, **{row.title: job for row, job in self.jobs.items()}}
        for row, job in self.jobs.items():
            for reason in sorted(set(job.skipped.values())) if row.file else []:
                say(f"  skipped {list(job.skipped.values()).count(reason)} in {row.title}: {reason}")
        earlier = [line.partition(" ")[2] for line in records.read("second-tries")]
        for test in self.retried:
            say(f"  TRIED TWICE {test}; second tries that it has passed on this machine: {earlier.count(test)}")
        failures = [f"{name}::{test}" for name, job in jobs.items() for test in job.failed]
        if unstarted := sum(not job.has_ended for job in self.jobs.values()):
            failures.append(f"{unstarted} rows, which did not run without their needs")
        for failure in failures:
            say("  FAILED " + failure)
        if failed_rows := [row.title for row, job in self.jobs.items() if job.failed or not job.has_ended]:
            say("To repeat the failed rows: tests/run " + " ".join(failed_rows))
        passed = sum(len(job.passed) for job in jobs.values())
        (OUT / "results").write_text(f"{passed} {len(failures)} {len(self.retried)}\n")
        say(f"CPU seconds: {sum(job.cpu for job in jobs.values()):.0f}. Tests that were tried twice: {len(self.retried)}")
        say(f"{passed} passed, {len(failures)} failed")
        return not failures
