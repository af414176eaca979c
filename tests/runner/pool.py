# SPDX-License-Identifier: Apache-2.0
"""Runs jobs side by side.

Builds and unit tests compute, and most other tests wait. So a few computing jobs run beside as many test files as their recorded
costs allow. Further files start while a CPU is idle.
"""

import collections
import os
import threading
import time
from collections.abc import Callable
from pathlib import Path

from runner.job import ERASE, Job, say, stopping

JOBS_MAX = 16
LOAD_MAX = 1.0  # CPUs that the running test files use, by their records
KIND_MAX = {"computing": 2, "fetching": 2, "machines": 4, "kubernetes": 2, "package": 1}
TICK_SECONDS = 0.2
IDLE_TICKS = 5  # The idle time is the mean of so many ticks.
IDLE_CPUS_MIN = 0.3


def read_idle_seconds() -> float:
    return int(Path("/proc/stat").read_text(encoding="ascii").split(None, 5)[4]) / os.sysconf("SC_CLK_TCK")


def may_start(job: Job, running: list[Job], is_idle: bool) -> bool:
    has_room = sum(other.kind == job.kind for other in running) < KIND_MAX.get(job.kind, JOBS_MAX)
    if job.load:
        has_room &= len(running) < JOBS_MAX and (is_idle or sum(other.load for other in running) < LOAD_MAX)
    return has_room and all(before.is_good for before in job.after)


def run(jobs: list[Job], on_end: Callable[[Job], None]) -> None:
    """Starts the jobs in their order, and returns when they have ended. A job does not start after a stop, or if its need has failed."""
    waiting = list(jobs)
    running: list[Job] = []
    idle = collections.deque([read_idle_seconds()] * 2, IDLE_TICKS + 1)
    start = said = time.monotonic()
    while True:
        for job in [job for job in running if job.has_ended]:
            running.remove(job)
            on_end(job)
        is_idle = min(idle[-1] - idle[-2], (idle[-1] - idle[0]) / IDLE_TICKS) > IDLE_CPUS_MIN * TICK_SECONDS
        ready = None if stopping.is_set() else next((job for job in waiting if may_start(job, running, is_idle)), None)
        if not ready and not running:
            return
        if ready:
            waiting.remove(ready)
            running.append(ready)
            threading.Thread(target=ready.perform, daemon=True).start()
        if time.monotonic() - said > (1 if ERASE else 30):
            said = time.monotonic()
            show_progress(said - start, running, len(waiting))
        time.sleep(TICK_SECONDS)
        idle.append(read_idle_seconds())


def show_progress(seconds: float, running: list[Job], waiting: int) -> None:
    names = ", ".join(os.path.basename(job.name) for job in running)
    text = f"  {seconds // 60:.0f}:{int(seconds) % 60:02}  {waiting} waiting, {len(running)} running: {names}"
    say(text[:79] + "\033[A" if ERASE else text[:200])  # On a terminal, the next line replaces this line.
