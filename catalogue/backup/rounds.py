# SPDX-License-Identifier: Apache-2.0
"""A round saves the cluster, then each volume after its apps' commands, and then removes old snapshots."""

from __future__ import annotations

import os
import time
from collections.abc import Callable

import cluster
from preparation import Commands, Interrupted, Postponed
from process import Failure, Json, Program, TooLarge, describe, log, pipe
from repository import COPY_S, Repository, RepositoryFailure, open_repository, path_of

INTERVAL_S = float(os.environ["HOURS"]) * 3600
OVERDUE_S = 2 * INTERVAL_S
RETRY_S = min(INTERVAL_S, 900)


def copy_volume(repository: Repository, cluster_id: str, volume: Json, is_prepared: bool) -> None:
    """Refuses an export of over twice the volume's size plus 10 MB. No disk enforces the size, but the owner's limits count it."""
    mb_max = 2 * volume["size"] + 10
    export = cluster.mesos("volume", "export", "--live", volume["id"], "-")
    try:
        if not cluster.is_within_size(volume):  # a dry run, since even a cut export may fill the repository
            pipe(export, Program(["cat"], export.env), COPY_S, mb_max << 20)
        repository.save(export, cluster_id, volume, is_prepared, mb_max << 20)
    except TooLarge:
        raise Failure(f"Its data exceeds {mb_max} MB, which is twice its size plus 10 MB. Remove files, or run "
                      f"`mesos volume resize {volume['name']} SIZE`") from None


class Rounds:
    """One thread calls the methods. Others may read `problems` and `saved_at`, which are replaced and never changed in place."""

    def __init__(self, report: Json, is_awaited: Callable[[], bool]):
        """`report` is the last one of the task before this, if any. `is_awaited` tells whether a request waits for the thread."""
        # By the volume's name; "" is for the cluster and the repository.
        self.problems: dict[str, Json] = {one.get("volume", ""): one for one in report.get("problems", [])}
        # By the snapshots' path: the time of the last good one, or else of the first round that owed one.
        self.saved_at: dict[str, float] = report.get("savedAt", {})
        self.is_awaited = is_awaited
        self.due_at = self.prune_at = 0.0
        self.has_deferred = False  # the last round has left a volume for a retry, without a problem

    def note(self, failure: object, volume: Json | None = None) -> None:
        """A volume's `failedAt` is its place in the next round. A postponed volume keeps its place."""
        name = volume["name"] if volume else ""
        log(f"{name or 'The backup'}: {failure}")
        failed_at = self.failed_at(name) if isinstance(failure, Postponed) else time.time()
        problem = {"volume": name, "user": volume["user"], "failedAt": failed_at} if volume else {}
        self.problems = {**self.problems, name: {**problem, "text": str(failure)}}

    def failed_at(self, name: str) -> float:
        return float(self.problems.get(name, {}).get("failedAt", 0))

    def clear(self, name: str) -> None:
        self.problems = {key: problem for key, problem in self.problems.items() if key != name}

    def may_defer(self, volume: Json) -> bool:
        """Whether its node is away, and its last good snapshot is not overdue. The node may have left since the round began."""
        if time.time() >= self.saved_at[path_of(volume)] + OVERDUE_S:
            return False
        try:
            rows = [volume] if volume["state"] == "unreachable" else cluster.list_volumes()
        except Failure:
            return False
        return any(row["id"] == volume["id"] and row["state"] == "unreachable" for row in rows)

    def save_volume(self, repository: Repository, cluster_id: str, volume: Json, commands: Commands, has_copy: bool,
                    is_asked: bool) -> None:
        """With `has_copy`, a failed command leads to no further one."""
        try:
            if volume["state"] in ("unreachable", "missing", "undecided"):
                raise Failure(f"It is {volume['state']} (node {volume['node']})")
            failure = commands.prepare(volume)
            if failure is None or not has_copy:
                copy_volume(repository, cluster_id, volume, failure is None)
            if failure is not None:
                raise type(failure)(f"{failure}. The files were copied anyway, but may be inconsistent, so a restore prefers the "
                                    "last good backup")
            log("Saved " + volume["name"])
            self.saved_at = {**self.saved_at, path_of(volume): time.time()}
            self.clear(volume["name"])
        except Interrupted:
            raise
        except RepositoryFailure as error:
            log(error)
            self.note("The repository has not taken it, most likely because it is full. An admin finds restic's error with "
                      f"`mesos app logs {os.environ['MARATHON_APP_ID']}`", volume)
            repository.probe(may_create=False)  # ends the round if no other volume can be saved either
        except Exception as error:  # whatever one volume causes, the others are saved
            if not is_asked and self.may_defer(volume):
                log(f"{volume['name']} waits for its node {volume['node']}")
                self.has_deferred = True
            else:
                self.note(describe(error), volume)

    def save_volumes(self, repository: Repository, cluster_id: str, volumes: list[Json], is_asked: bool, copied: set[str]) -> None:
        """Volumes without a command come first, and the latest failure comes last. `copied` has the paths saved in this interval."""
        commands = Commands(lambda: not is_asked and self.is_awaited())
        for volume in sorted(volumes, key=lambda one: (self.failed_at(one["name"]), bool(commands.find(one)))):
            if commands.must_yield():
                raise Interrupted
            self.save_volume(repository, cluster_id, volume, commands, path_of(volume) in copied, is_asked)

    def take_stock(self, snapshots: list[Json], volumes: list[Json], now: float) -> None:
        """Brings `saved_at` and `problems` in line with the repository and the volumes that exist."""
        good_at = {one["path"]: one["time"] for one in snapshots if not one.get("unprepared")}
        self.saved_at = {path: good_at.get(path, self.saved_at.get(path, now)) for path in map(path_of, [None, *volumes])}
        for name in set(self.problems) - {"", *(one["name"] for one in volumes)}:
            self.clear(name)
        newest = {one["path"]: one for one in snapshots}
        for volume in volumes:  # a new leader has no report to hand over
            if newest.get(path_of(volume), {}).get("unprepared") and volume["name"] not in self.problems:
                self.note("Its app's command had not succeeded before the last copy", volume)

    def save_all(self, repository: Repository, cluster_id: str, is_asked: bool) -> None:
        """Saves what is due. The repository says what that is, so a task on another master goes on with an interrupted round."""
        now = time.time()
        # A clock may have been wrong.
        own = [one for one in repository.list_snapshots() if one["cluster"] == cluster_id and one["time"] < now + 60]
        began = max((one["time"] for one in own if "volume" not in one), default=0)
        volumes = cluster.list_volumes()
        self.take_stock(own, volumes, now)
        cluster_failure = None
        if is_asked or began + INTERVAL_S <= now:
            try:
                repository.save(cluster.mesos("cluster", "backup", "-"), cluster_id)
                began = now
                self.saved_at = {**self.saved_at, path_of(None): now}
                log("Saved the cluster")
            except Failure as failure:
                cluster_failure = failure
                self.note(failure)
        copied = {one["path"] for one in own if one["time"] >= max(began, now - INTERVAL_S) and not is_asked}
        due = [one for one in volumes if path_of(one) not in copied or one["name"] in self.problems]
        self.has_deferred = False
        self.save_volumes(repository, cluster_id, due, is_asked, copied)
        if not is_asked and self.prune_at <= now:
            repository.remove_old(cluster_id)
            log("Removed old snapshots")
            self.prune_at = (now if cluster_failure else began) + INTERVAL_S
        self.due_at = min(began + INTERVAL_S, self.prune_at)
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
                    self.save_volumes(repository, cluster_id, volumes, is_asked, set())
                else:
                    return {"error": f"There is no named volume '{name}'", "notFound": True}
                saved = [one for one in repository.list_snapshots() if one["time"] >= started] if is_asked else []
            keys = list(self.problems) if name is None else [name]
        except Interrupted:
            return {}
        except Exception as error:
            self.note(describe(error))
            keys = [""]
        if self.problems or self.has_deferred:
            retry_at = time.time() + RETRY_S
            is_pending = self.due_at > started or name is not None  # a request for one volume does not replace a due round
            self.due_at = min(self.due_at, retry_at) if is_pending else retry_at
        texts = [f"{key or 'The backup'}: {self.problems[key]['text']}" for key in keys if key in self.problems]
        if not texts:
            return {"snapshots": saved}
        return {"warnings": texts[:100], "error": f"The backup is not complete. {len(saved)} snapshots were saved"}
