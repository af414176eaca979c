# SPDX-License-Identifier: Apache-2.0
"""Lists, finds and restores snapshots. A request with a `user` reaches only what recorded that owner."""

from __future__ import annotations

import cluster
from process import Failure, Json, log
from repository import Repository, RepositoryFailure, open_repository


class NotFound(Failure):
    pass


def select(repository: Repository, request: Json) -> list[Json]:
    return [one for one in repository.list_snapshots() if all(one.get(key) == request[key] for key in ("user", "volume") if key in request)]


def choose(repository: Repository, request: Json) -> Json:
    snapshots = [one for one in select(repository, request) if "volume" in one]
    name = request.get("volume", "")
    if "snapshot" in request:
        snapshots = [one for one in snapshots if one["id"] == request["snapshot"][:8]]
    if not snapshots:
        raise NotFound(f"There is no such backup of '{name}'. `mesos volume backups` lists those that you may use")
    if len({one["user"] for one in snapshots}) > 1:
        raise Failure(f"Several owners have had a volume '{name}'. Choose by --user or --snapshot")
    good = [one for one in snapshots if not one["unprepared"] or "snapshot" in request]
    if not good:
        raise Failure(f"The command has failed before each backup of '{name}'. Choose one by --snapshot")
    return good[-1]


def restore(repository: Repository, snapshot: Json, target: str | None) -> None:
    """The target is an id. Unlike a name, an id never passes to another owner."""
    if not any(row["id"] == target and row["user"] == snapshot["user"] for row in cluster.list_volumes()):
        raise NotFound("The backup's owner has no such volume")
    repository.load(snapshot, cluster.mesos("volume", "import", "--replace", str(target), "-"))
    log(f"Restored the snapshot {snapshot['id']} into {target}")


def serve(request: Json) -> Json:
    try:
        with open_repository() as repository:
            if request["action"] == "list":
                return {"snapshots": select(repository, request)}
            snapshot = choose(repository, request)
            if request["action"] == "find":
                return {"snapshots": [{**snapshot, "bytes": repository.measure(snapshot)}],
                        "warnings": ["The app's command had failed before this backup"] if snapshot["unprepared"] else []}
            restore(repository, snapshot, request.get("target"))
            return {"snapshots": [snapshot]}
    except Failure as failure:
        log(f"A request to {request['action']} has failed: {failure}")
        if isinstance(failure, RepositoryFailure) and "user" in request:
            return {"error": "The repository cannot be read, and nothing was changed. An admin finds the cause in the package's log"}
        return {"error": str(failure), "notFound": isinstance(failure, NotFound)}
