# SPDX-License-Identifier: Apache-2.0
"""A round saves the cluster, then each volume after its apps' commands, and then removes old snapshots."""

from __future__ import annotations

import os
import subprocess
import time

import cluster
from process import Failure, Json, TimeIsUp, log, start, wait
from repository import Repository, RepositoryFailure, open_repository

INTERVAL_S = float(os.environ["HOURS"]) * 3600
COMMAND_S = float(os.environ["COMMAND_MINUTES"]) * 60
RETRY_S = min(INTERVAL_S, 900)
LABEL = "BACKUP_COMMAND"


def find_commands() -> dict[str, str]:
    """Returns each running app's command, by the app's id."""
    apps = cluster.ask_service("/v2/apps?embed=apps.counts&label=" + LABEL)["apps"]
    return {app["id"]: app["labels"][LABEL] for app in apps if app["labels"].get(LABEL) and app["tasksRunning"] > 0}


def run_command(app: str, command: str) -> str | None:
    """Returns how it has failed. Its output is the owner's, so it goes into no log."""
    with start(cluster.mesos("app", "exec", app, "sh", "-c", command), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            status = wait(process, COMMAND_S)
        except TimeIsUp:
            process.child.kill()  # the agent ends the command with its connection
            return f"The {LABEL} of {app} was killed after {COMMAND_S:.0f} seconds"
    return f"The {LABEL} of {app} has ended with status {status}" if status != 0 else None


class Rounds:
    """One thread calls the methods. Others may read the members, which are replaced and never changed in place."""

    def __init__(self) -> None:
        self.problems: dict[str, Json] = {}  # by the volume's name; "" is for the cluster and the repository
        self.saved_at: float | None = None  # the start of the last round that has saved the cluster, or of the first attempt
        self.due_at = 0.0

    def note(self, failure: object, volume: Json | None = None) -> None:
        name = volume["name"] if volume else ""
        log(f"{name or 'The backup'}: {failure}")
        problem = {"volume": name, "user": volume["user"]} if volume else {}
        self.problems = {**self.problems, name: {**problem, "text": str(failure)}}

    def clear(self, name: str) -> None:
        self.problems = {key: problem for key, problem in self.problems.items() if key != name}

    def save_volume(self, repository: Repository, cluster_id: str, volume: Json, command_failure: str | None) -> None:
        try:
            if volume["state"] in ("unreachable", "missing", "undecided"):
                raise Failure(f"It is {volume['state']} (node {volume['node']})")
            repository.save(cluster.mesos("volume", "export", "--live", volume["id"], "-"), cluster_id, volume, command_failure is None)
            if command_failure is not None:
                raise Failure(command_failure + ". The files were saved anyway")
            log("Saved " + volume["name"])
            self.clear(volume["name"])
        except RepositoryFailure as failure:
            log(failure)
            self.note("The repository has not taken it. The package's log has the cause", volume)
            repository.probe(may_create=False)  # ends the round if no other volume can be saved either
        except Failure as failure:
            self.note(failure, volume)

    def save_volumes(self, repository: Repository, cluster_id: str, volumes: list[Json]) -> None:
        """Volumes without a command come first, so that a slow command does not delay them."""
        commands = find_commands()
        outcomes: dict[str, str | None] = {}
        for volume in sorted(volumes, key=lambda one: any(app in commands for app in one["usedBy"])):
            apps = [app for app in volume["usedBy"] if app in commands and volume["state"] != "unreachable"]
            outcomes.update({app: run_command(app, commands[app]) for app in apps if app not in outcomes})
            self.save_volume(repository, cluster_id, volume, next(filter(None, map(outcomes.get, apps)), None))

    def save_all(self, repository: Repository, cluster_id: str, is_asked: bool) -> None:
        """Saves what is due. The repository says what that is, so a task on another master goes on with an interrupted round."""
        now = time.time()
        own = [one for one in repository.list_snapshots() if one["cluster"] == cluster_id]
        good = [one for one in own if not one.get("unprepared") and one["time"] < now + 60]  # a clock may have been wrong
        began = max((one["time"] for one in good if "volume" not in one), default=0)
        self.saved_at = began or self.saved_at or now
        cluster_failure = None
        if is_asked or began + INTERVAL_S <= now:
            try:
                repository.save(cluster.mesos("cluster", "backup", "-"), cluster_id)
                began = self.saved_at = now
                log("Saved the cluster")
            except Failure as failure:
                cluster_failure = failure
                self.note(failure)
        self.due_at = began + INTERVAL_S
        done = {one["path"] for one in good if one["time"] >= max(began, now - INTERVAL_S) and not is_asked}
        volumes = cluster.list_volumes()
        for name in set(self.problems) - {"", *(one["name"] for one in volumes)}:
            self.clear(name)
        due = [one for one in volumes if f"/{one['id']}.tar" not in done or one["name"] in self.problems]
        self.save_volumes(repository, cluster_id, due)
        repository.remove_old(cluster_id)
        if cluster_failure is None:
            self.clear("")

    def run(self, is_asked: bool = False, name: str | None = None) -> Json:
        """Runs a round, or saves only the volume `name`. Returns the result for a person who has asked."""
        started = time.time()
        saved = []
        try:
            with open_repository() as repository:
                cluster_id = cluster.read_id()
                repository.remove_stale_locks()
                if name is None:
                    self.save_all(repository, cluster_id, is_asked)
                elif volumes := [one for one in cluster.list_volumes() if one["name"] == name]:
                    self.save_volumes(repository, cluster_id, volumes)
                else:
                    return {"error": f"There is no named volume '{name}'", "notFound": True}
                saved = [one for one in repository.list_snapshots() if one["time"] >= started] if is_asked else []
            keys = list(self.problems) if name is None else [name]
        except Failure as failure:
            self.note(failure)
            keys = [""]
        if self.problems:
            retry_at = time.time() + RETRY_S
            self.due_at = min(self.due_at, retry_at) if self.due_at > started else retry_at
        texts = [f"{key or 'The backup'}: {self.problems[key]['text']}" for key in keys if key in self.problems]
        if not texts:
            return {"snapshots": saved}
        return {"warnings": texts[:100], "error": f"The backup is not complete. {len(saved)} snapshots were saved"}
