# SPDX-License-Identifier: Apache-2.0
"""Lists, finds and restores snapshots. A request with a `user` reaches only what recorded that owner."""

from __future__ import annotations

import os
import time

import cluster
from process import Failure, Json, describe, log
from repository import INCOMPLETE, Repository, RepositoryFailure, open_repository


class NotFound(Failure):
    pass


def select(repository: Repository, request: Json) -> list[Json]:
    """Marks a snapshot as `earlier` if its owner has since had another volume of that name saved."""
    keys = [key for key in ("user", "volume") if key in request]
    found = [one for one in repository.list_snapshots() if all(one.get(key) == request[key] for key in keys)]
    last = {(one["user"], one["volume"]): one["path"] for one in found if "volume" in one}
    return [{**one, "earlier": one["path"] != last[one["user"], one["volume"]]} if "volume" in one else one for one in found]


def choose(found: list[Json], request: Json) -> Json:
    snapshots = [one for one in found if "volume" in one]
    name = request.get("volume", "")
    if "snapshot" in request:
        snapshots = [one for one in snapshots if one["id"] == request["snapshot"][:8]]
    if not snapshots:
        hint = ". For one of a former owner, an admin adds --user=OWNER" if "user" in request else ""
        raise NotFound(f"There is no such backup of '{name}'. `mesos volume backups` lists those that you may use{hint}")
    if len({one["user"] for one in snapshots}) > 1:
        raise Failure(f"Several owners have had a volume '{name}'. Choose by --user or --snapshot")
    good = [one for one in snapshots if not one["unprepared"] or "snapshot" in request]
    if not good:
        raise Failure(f"Each backup of '{name}' is incomplete. Choose one by --snapshot")
    return good[-1]


def tell_time(snapshot: Json) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(snapshot["time"]))


def describe_choice(repository: Repository, found: list[Json], snapshot: Json, request: Json) -> Json:
    """The newest snapshot may be of an empty volume that has replaced a lost one. So a warning names the last of the other volume."""
    size = repository.measure(snapshot)
    warnings = [INCOMPLETE] if snapshot["unprepared"] else []
    newest = [one for one in found if one["path"] == snapshot["path"]][-1]
    if newest is not snapshot and "snapshot" not in request:
        warnings.append(f"This backup is of {tell_time(snapshot)}. The later ones are incomplete, but have newer files. "
                        f"For that of {tell_time(newest)}, give --snapshot={newest['id']}")
    others = [one for one in found if "volume" in one and one["path"] != snapshot["path"]]
    if others and "snapshot" not in request:
        other = ([one for one in others if not one["unprepared"]] or others)[-1]
        warnings.append(f"This backup has {size:,} bytes. The last one of another volume with this name has "
                        f"{repository.measure(other):,} bytes, and is of {tell_time(other)}. For that one, give --snapshot={other['id']}")
    return {"snapshots": [{**snapshot, "bytes": size}], "warnings": warnings}


def restore(repository: Repository, snapshot: Json, target: str | None) -> None:
    """The target is an id. Unlike a name, an id never passes to another owner."""
    if not any(row["id"] == target and row["user"] == snapshot["user"] for row in cluster.list_volumes()):
        raise NotFound("The backup's owner has no such volume")
    repository.load(snapshot, cluster.mesos("volume", "import", "--replace", str(target), "-"))
    log(f"Restored the snapshot {snapshot['id']} into {target}")


def serve(request: Json) -> Json:
    try:
        with open_repository() as repository:
            found = select(repository, request)
            if request["action"] == "list":
                return {"snapshots": found}
            snapshot = choose(found, request)
            if request["action"] == "find":
                return describe_choice(repository, found, snapshot, request)
            restore(repository, snapshot, request.get("target"))
            return {"snapshots": [snapshot]}
    except Exception as error:
        failure = describe(error)
        log(f"A request to {request['action']} has failed: {failure}")
        if isinstance(failure, RepositoryFailure) and "user" in request:
            return {"error": "The repository cannot be read, and nothing was changed. An admin finds the cause with "
                             f"`mesos app logs {os.environ['MARATHON_APP_ID']}`"}
        return {"error": str(failure), "notFound": isinstance(failure, NotFound)}
