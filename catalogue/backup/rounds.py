# SPDX-License-Identifier: Apache-2.0
"""A round saves the cluster, then each app's volumes after its command, and then removes old snapshots."""

from __future__ import annotations

import os
import time
from collections.abc import Callable

import cluster
from preparation import Commands, Interrupted, Postponed
from process import Failure, Json, describe, log
from repository import INCOMPLETE, Repository, RepositoryFailure, may_prune, open_repository, path_of

INTERVAL_S = float(os.environ["HOURS"]) * 3600
OVERDUE_S = 2 * INTERVAL_S
RETRY_S = min(INTERVAL_S, 900)
AWAY = ("unreachable", "missing", "undecided")


def group_volumes(volumes: list[Json]) -> list[list[Json]]:
    """Volumes that an app or job has together, such as a database's tables and its log, need the same moment."""
    apps = cluster.list_apps_by_volume()
    groups: list[tuple[set[tuple[str, str]], list[Json]]] = []  # each has its nodes' and apps' ids, and its volumes
    for volume in volumes:
        ids = [*volume["usedBy"], volume.get("reservation") or volume["id"], *(app["id"] for app in cluster.find_apps(apps, volume))]
        users = {(volume["agentId"], one) for one in ids if volume["state"] not in AWAY}
        joined = [group for group in groups if group[0] & users]
        groups = [group for group in groups if not group[0] & users]
        groups.append((users.union(*(group[0] for group in joined)), [*(one for group in joined for one in group[1]), volume]))
    return [group[1] for group in groups]


def is_in_stack(app: Json, name: str) -> bool:
    stack = str(app["id"]).rpartition("/")[0]
    return name in (stack, stack.rpartition("/")[2])


def find_groups(volumes: list[Json], name: str | None) -> list[list[Json]]:
    """The groups with the volume `name`, or else with the volumes of the stack that has this name or id. None: all."""
    chosen = [one for one in volumes if name in (None, one["name"])]
    if name and not chosen:
        apps = cluster.list_apps_by_volume()
        chosen = [one for one in volumes for app in cluster.find_apps(apps, one) if is_in_stack(app, name)]
    return [group for group in group_volumes(volumes) if any(one in chosen for one in group)]


def answer_not_found(name: str | None) -> Json:
    return {"error": f"There is no volume or stack with volumes named '{name}'" if name else "There is no volume", "notFound": True}


class Rounds:
    """One thread calls the methods. Others may read `problems` and `saved_at`, which are replaced and never changed in place."""

    def __init__(self, report: Json, is_awaited: Callable[[bool], bool]):
        """`report` is the last one of the task before this, if any. `is_awaited` is Task's."""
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

    def save_group(self, repository: Repository, cluster_id: str, group: list[Json], commands: Commands, has_copy: bool,
                   is_asked: bool) -> None:
        """With `has_copy`, a failed command leads to no further one."""
        try:
            if group[0]["state"] in AWAY:
                raise Failure(f"It is {group[0]['state']} (node {group[0]['node']})")
            failure = next(filter(None, [commands.prepare(volume) for volume in group]), None)
            if failure is None or not has_copy:
                repository.save_volumes(cluster_id, group, "good" if failure is None else "unprepared")
            if failure is not None:
                raise type(failure)(f"{failure}. The files were copied anyway, but a restore prefers the last complete backup")
            for volume in group:
                log("Saved " + volume["name"])
                self.saved_at = {**self.saved_at, path_of(volume): time.time()}
                self.clear(volume["name"])
        except Interrupted:
            raise
        except RepositoryFailure as error:
            log(error)
            for volume in group:
                self.note(f"Another restic is at work, and the backup is tried again: the {error.lock}" if error.lock else
                          "The repository has not taken it, most likely because it is full. An admin finds restic's error with "
                          f"`mesos app logs {os.environ['MARATHON_APP_ID']}`", volume)
            repository.probe(may_create=False)  # ends the round if no other volume can be saved either
        except Exception as error:  # whatever one group causes, the others are saved
            for volume in group:
                if not is_asked and self.may_defer(volume):
                    log(f"{volume['name']} waits for its node {volume['node']}")
                    self.has_deferred = True
                else:
                    self.note(describe(error), volume)

    def save_groups(self, repository: Repository, cluster_id: str, groups: list[list[Json]], is_asked: bool, copied: set[str]) -> None:
        """Groups without a command come first, and the latest failure comes last. `copied` has the paths saved in this interval."""
        commands = Commands(lambda: not is_asked and self.is_awaited(False))
        before = self.saved_at
        for group in sorted(groups, key=lambda group: max((self.failed_at(one["name"]), bool(commands.find(one))) for one in group)):
            # An owner waits for one more saved group, so that her requests cannot keep the round from its end.
            if commands.must_yield() or (not is_asked and self.saved_at != before and self.is_awaited(True)):
                raise Interrupted
            self.save_group(repository, cluster_id, group, commands, copied.issuperset(map(path_of, group)), is_asked)

    def take_stock(self, snapshots: list[Json], volumes: list[Json], now: float) -> None:
        """Brings `saved_at` and `problems` in line with the repository and the volumes that exist."""
        good_at = {one["path"]: one["time"] for one in snapshots if not one.get("unprepared")}
        self.saved_at = {path: good_at.get(path, self.saved_at.get(path, now)) for path in map(path_of, [None, *volumes])}
        for name in set(self.problems) - {"", *(one["name"] for one in volumes)}:
            self.clear(name)
        newest = {one["path"]: one for one in snapshots}
        for volume in volumes:  # a new leader has no report to hand over
            if newest.get(path_of(volume), {}).get("unprepared") and volume["name"] not in self.problems:
                self.note(INCOMPLETE, volume)

    def save_all(self, repository: Repository, cluster_id: str, is_asked: bool) -> None:
        """Saves what is due. The repository says what that is, so a task on another master goes on with an interrupted round."""
        now = time.time()
        # A clock may have been wrong.
        own = [one for one in repository.list_snapshots() if one["cluster"] == cluster_id and one["time"] < now + 60
               and not one.get("requested")]
        began = max((one["time"] for one in own if "volume" not in one), default=0)
        volumes = cluster.list_volumes()
        self.take_stock(own, volumes, now)
        cluster_failure = None
        if is_asked or began + INTERVAL_S <= now:
            try:
                repository.save_cluster(cluster_id)
                began = now
                self.saved_at = {**self.saved_at, path_of(None): now}
                log("Saved the cluster")
            except Failure as failure:
                cluster_failure = failure
                self.note(failure)
        copied = {one["path"] for one in own if one["time"] >= max(began, now - INTERVAL_S) and not is_asked}
        due = [group for group in group_volumes(volumes)
               if any(path_of(one) not in copied or one["name"] in self.problems for one in group)]
        self.has_deferred = False
        self.save_groups(repository, cluster_id, due, is_asked, copied)
        if not is_asked and self.prune_at <= now:
            if may_prune():
                repository.remove_old(cluster_id)
                log("Removed old snapshots")
            self.prune_at = (now if cluster_failure else began) + INTERVAL_S
        self.due_at = min(began + INTERVAL_S, self.prune_at)
        if cluster_failure is None:
            self.clear("")

    def run(self, is_asked: bool = False, name: str | None = None) -> Json:
        """Runs a round, or saves only the groups of `name`. Returns the result for a person who has asked."""
        started = time.time()
        saved = []
        try:
            with open_repository() as repository:
                cluster_id = cluster.read_id()
                repository.remove_stale_locks()
                if name is None:
                    self.save_all(repository, cluster_id, is_asked)
                elif groups := find_groups(cluster.list_volumes(), name):
                    self.save_groups(repository, cluster_id, groups, is_asked, set())
                else:
                    return answer_not_found(name)
                saved = [one for one in repository.list_snapshots() if one["time"] >= started] if is_asked else []
            keys = list(self.problems) if name is None else [one["name"] for group in groups for one in group]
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
