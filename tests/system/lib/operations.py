# SPDX-License-Identifier: Apache-2.0
"""Offer operations that reserve resources, create volumes and launch tasks on them."""

import uuid

from harness import make_task, scalar

ROLE = "storage"
FRAMEWORK = {"principal": "p", "checkpoint": True, "roles": [ROLE], "failover_timeout": 600, "capabilities": [
    {"type": "MULTI_ROLE"}, {"type": "RESERVATION_REFINEMENT"}, {"type": "SHARED_RESOURCES"},
    {"type": "PARTITION_AWARE"}]}


def reserved(resource, role=ROLE, principal="p", stack=()):
    return {**resource, "reservations": [*stack, {"type": "DYNAMIC", "role": role, "principal": principal}]}


def volume(name, size, path="data", source=None, shared=False, role=ROLE):
    resource = reserved(scalar("disk", size), role)
    resource["disk"] = {"persistence": {"id": name, "principal": "p"}, "volume": {"mode": "RW", "container_path": path}}
    if source is not None:
        resource["disk"]["source"] = source
    if shared:
        resource["shared"] = {}
    return resource


def operation(kind, named=False, **body):
    made = {"type": kind, kind.lower(): body}
    if named:
        made["id"] = {"value": named if isinstance(named, str) else uuid.uuid4().hex}
    return made


def reserve(*resources, named=False):
    return operation("RESERVE", named, resources=list(resources))


def create(*volumes, named=False):
    return operation("CREATE", named, volumes=list(volumes))


def launch(*tasks):
    return {"type": "LAUNCH", "launch": {"task_infos": list(tasks)}}


def task_on(offer, command, *resources, **fields):
    return {**make_task(command, **fields), "agent_id": offer["agent_id"],
            **({"resources": list(resources)} if resources else {})}


def run(scheduler, offer, command, *resources, before=(), **fields):
    """Runs a task behind other operations of one ACCEPT; its final status."""
    task = task_on(offer, command, *resources, **fields)
    scheduler.accept([offer], [*before, launch(task)], refuse_seconds=0)
    return scheduler.wait_end(task["task_id"]["value"])
