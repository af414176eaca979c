# SPDX-License-Identifier: Apache-2.0
"""Runs the apps' commands of one round, each at most once and within its owner's time."""

from __future__ import annotations

import collections
import os
import re
import subprocess
import time
from collections.abc import Callable

import cluster
from process import Failure, Json, log, start

COMMAND_S = float(os.environ["COMMAND_MINUTES"]) * 60
OWNER_S = float(os.environ["OWNER_MINUTES"]) * 60
LABEL = "BACKUP_COMMAND"
# A command fails if any part of it does. Debian 12's sh cannot tell that of a pipeline, but bash can.
STRICT = 'for shell in sh bash; do if $shell -o pipefail -c : 2>/dev/null; then exec $shell -o pipefail -ec "$0"; fi; done; '
NO_PIPEFAIL = 97


class Postponed(Failure):
    """The command has not had its turn."""


class Interrupted(Exception):
    """A scheduled round makes way for a request. It stays due."""


def is_stopped(app: Json) -> bool:
    """Whether it has no task, and has neither crashed nor is about to start."""
    exits = app.get("exitState", {})
    has_exited = exits.get("exited", 0) - exits.get("failed", 0) >= app["instances"]
    has_succeeded = app.get("runOnceState", {}).get("state") == "succeeded"
    return not app["tasksRunning"] and (not app["instances"] or has_exited or has_succeeded)


def find_place(app: Json, volume: Json) -> tuple[str, ...]:
    """The words of `mesos` that run a command in an instance with this volume. They are empty if none runs."""
    if "app" not in volume:
        return ("app", "exec", app["id"]) if app["tasksRunning"] else ()
    holders = (task for task in app.get("tasks", []) if any(one["persistenceId"] == volume["id"] for one in task.get("localVolumes", [])))
    return next((("task", "exec", task["id"]) for task in holders if task.get("state") == "TASK_RUNNING"), ())


def run_command(app: Json, place: tuple[str, ...], must_yield: Callable[[], bool]) -> str | None:
    """Returns how it has failed. Its output is the owner's, so it goes into no log."""
    if not place:
        return f"{app['id']} has no running task for its {LABEL}"
    command = app["labels"][LABEL]
    has_pipe = re.search(r"(?<![|>])\|(?!\|)", command)
    program = cluster.mesos(*place, "sh", "-c", STRICT + (f"exit {NO_PIPEFAIL}" if has_pipe else 'exec sh -ec "$0"'), command)
    hint = f"To see its output, run `mesos app exec {app['id']} sh -c 'COMMAND'` with the text of that label or of x-backup"
    deadline = time.monotonic() + COMMAND_S
    try:
        with start(program, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            while (status := process.child.poll()) is None and time.monotonic() < deadline and not must_yield():
                time.sleep(0.05)
            process.child.kill()  # the agent ends the command with its connection
    except Failure as failure:
        return f"The {LABEL} of {app['id']} cannot be started ({failure})"
    if status is None and time.monotonic() < deadline:
        log(f"The {LABEL} of {app['id']} makes way for a request, and runs again after it")
        raise Interrupted
    if status is None:
        return f"The {LABEL} of {app['id']} was killed after {COMMAND_S:.0f} seconds. {hint}"
    if status == NO_PIPEFAIL and has_pipe:
        return f"The {LABEL} of {app['id']} has a |, and its image has no shell that notices a failure there. Write it without one"
    return f"The {LABEL} of {app['id']} has ended with status {status}. {hint}" if status != 0 else None


class Commands:
    def __init__(self, must_yield: Callable[[], bool]):
        """Once `must_yield` returns true, a running command is killed, and `prepare` raises Interrupted."""
        self.must_yield = must_yield
        self.apps = cluster.list_apps_by_volume("?embed=apps.counts&embed=apps.tasks&label=" + LABEL)
        self.outcomes: dict[tuple[str, ...], str | None] = {}  # by the app's id and the place
        self.spent: dict[str, float] = collections.defaultdict(float)  # seconds, by the owner

    def find(self, volume: Json) -> list[Json]:
        if "app" in volume and not volume["usedBy"]:
            return []  # no instance has this own volume
        return [app for app in cluster.find_apps(self.apps, volume) if app["labels"].get(LABEL) and not is_stopped(app)]

    def prepare(self, volume: Json) -> Failure | None:
        """Runs the commands of the volume's apps, and returns the first failure."""
        owner = volume["user"]
        failures = []
        for app in self.find(volume):
            place = find_place(app, volume)
            key = app["id"], *place
            if key not in self.outcomes:
                if self.spent[owner] >= OWNER_S:
                    return Postponed(f"The {LABEL} of {app['id']} was not run, since those of {owner} have taken "
                                     f"{OWNER_S:.0f} seconds in this round (option owner_minutes)")
                began = time.monotonic()
                self.outcomes[key] = run_command(app, place, self.must_yield)
                self.spent[owner] += time.monotonic() - began
            failures.append(self.outcomes[key])
        return next((Failure(text) for text in failures if text), None)
