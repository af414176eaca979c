# SPDX-License-Identifier: Apache-2.0
"""Backups that an owner starts. Their snapshots are a series of their own, and their failures are told only to her."""

from __future__ import annotations

import collections
import os
import time

import cluster
from preparation import Commands
from process import Failure, Json, describe, log
from repository import Repository, RepositoryFailure, open_repository
from rounds import AWAY, INTERVAL_S, answer_not_found, find_groups

REQUESTS_MAX = int(os.environ["OWNER_REQUESTS"])
began_at: dict[str, list[float]] = collections.defaultdict(list)  # monotonic, by the owner


def count_request(owner: str) -> None:
    """Only a round removes snapshots, so this limits what she can add to the repository until then."""
    recent = [one for one in began_at[owner] if one > time.monotonic() - INTERVAL_S]
    if len(recent) >= REQUESTS_MAX:
        raise Failure(f"{owner} has started {len(recent)} backups within {INTERVAL_S / 3600:g} hours. An admin allows more with "
                      "`mesos package update backup --set owner_requests=NUMBER`")
    began_at[owner] = [*recent, time.monotonic()]


def save_groups(repository: Repository, groups: list[list[Json]]) -> None:
    """Stops at the first failure. Nothing is copied after a failed command."""
    cluster_id, commands = cluster.read_id(), Commands(lambda: False)
    repository.remove_stale_locks()
    for group in groups:
        for volume in group:
            if volume["state"] in AWAY:
                raise Failure(f"The volume {volume['name']} is {volume['state']} (node {volume['node']})")
            if failure := commands.prepare(volume):
                raise failure
        repository.save_volumes(cluster_id, group, "requested")
        log(f"Saved {', '.join(one['name'] for one in group)} for its owner")


def serve(request: Json) -> Json:
    owner, name, started = request["user"], request.get("volume"), time.time()
    try:
        groups = find_groups([one for one in cluster.list_volumes() if one["user"] == owner], name)
        if not groups:
            return answer_not_found(name)
        count_request(owner)
        with open_repository() as repository:
            save_groups(repository, groups)
            return {"snapshots": [one for one in repository.list_snapshots() if one["time"] >= started and one.get("user") == owner]}
    except Exception as error:
        failure = describe(error)
        log(f"A backup for {owner} has failed: {failure}")
        text = str(failure)
        if isinstance(failure, RepositoryFailure):
            text = f"The repository has not taken it. An admin finds the cause with `mesos app logs {os.environ['MARATHON_APP_ID']}`"
        return {"error": "The backup has failed. " + text}
