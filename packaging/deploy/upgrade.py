# SPDX-License-Identifier: Apache-2.0
"""`./dev upgrade`: upgrades the nodes in turn, and asks `mesos status` before the first and after each.

Nothing records the progress. A node is done if it has the packages' version, and no daemon runs a replaced program.
"""

import json
import time
from pathlib import Path
from typing import Any

from machine import Failure, Machine

import packages

PATIENCE_SECONDS = 120
# The upgrade itself causes these warnings: masters differ until the last has restarted, and running work may break a new protection.
EXPECTED = {"master_version_differs", "master_settings_differ", "service_settings_differ",
            "node_access", "former_login", "gpus_shared", "name_reserved", "host_in_other_domain", "ingress_trusts_clients"}
BACKUPS = "/var/backups"


class Watch:
    """Tells which problems stop the upgrade: all but the warnings from before it, and the ignored kinds."""

    def __init__(self, here: Machine, ignored: list[str]) -> None:
        self.here, self.ignored = here, EXPECTED | set(ignored)
        self.earlier = {one["id"] for one in self.list_problems() if one["severity"] == "warning" and not one.get("outage")}

    def list_problems(self) -> list[dict[str, Any]]:
        _, output, errors = self.here.attempt("mesos", "status", "--limit=200", "-o", "json")
        try:
            report = json.loads(output)
            return [*report["troubles"], *report["unknown"]]
        except (ValueError, KeyError):
            return [{"id": "", "kind": "no_status", "severity": "unknown", "text": errors}]

    def list_obstacles(self) -> list[dict[str, Any]]:
        return [one for one in self.list_problems()
                if one["kind"] not in self.ignored and not (one["severity"] == "warning" and one["id"] in self.earlier)]

    def wait_until_well(self, when: str, patience: float) -> None:
        deadline = time.monotonic() + patience
        while obstacles := self.list_obstacles():
            if time.monotonic() > deadline:
                kinds = ",".join(sorted({one["kind"] for one in obstacles}))
                raise Failure(f"The upgrade has stopped, because the cluster has problems {when}:\n"
                              + "".join(f"  {one['severity']}: {one['text']}\n" for one in obstacles)
                              + f"`sudo mesos status` has their fixes. To go on despite them, add --ignore={kinds}.")
            time.sleep(1)


def check(here: Machine, machine: Machine) -> None:
    if not machine.is_in_cluster_of(here):
        raise machine.fail("It is not in this machine's cluster.")
    if "meseta" not in machine.facts:
        raise machine.fail("It lacks the package meseta. Upgrade it as it was installed, and name only the other nodes here.")
    # The package checks this too, but only when other nodes have restarted already.
    machine.run("sh", "-c", (packages.ROOT / "packaging/retired-settings").read_text("utf-8"), title="The check of its settings")


def check_version(machine: Machine, version: str) -> None:
    installed = machine.facts["meseta"]
    if packages.is_older(version, installed):
        raise machine.fail(f"It has {installed}, and the packages are the older {version}. docs/admin/upgrading.md says how to go back.")
    (major, minor), (next_major, next_minor) = (map(int, one.split(".")[:2]) for one in (installed, version))
    if major == next_major and minor + 1 < next_minor:
        raise machine.fail(f"It has {installed}, which does not work with {version}. Upgrade to {major}.{minor + 1} first.")


def back_up(here: Machine, version: str) -> None:
    """Saves the cluster once for each version, so that a second run keeps the backup from before the first."""
    path = f"{BACKUPS}/meseta-before-{version}.tar"
    if here.attempt("test", "-e", path)[0] != 0:
        here.run("mesos", "cluster", "backup", path)
    here.say(f"The backup from before this upgrade is {path}. It holds the cluster's keys.")


def choose_next(here: Machine, pending: list[Machine]) -> Machine:
    """Masters come before agents, and the leader last among them, so that the lead changes only once."""
    masters = [machine for machine in pending if machine.member["kind"] == "master"]
    if len(masters) < 2:
        return (masters or pending)[0]
    leader = here.ask("group", "status")["leader"].rpartition(":")[0]
    return min(masters, key=lambda machine: machine.member["address"] == leader)


def upgrade(here: Machine, machines: list[Machine], folder: Path | None, ignored: list[str]) -> None:
    for machine in machines:
        check(here, machine)
    folder = folder or packages.build(here, machines)
    versions = {machine: packages.find_version(folder, machine) for machine in machines}
    for machine in machines:
        check_version(machine, versions[machine])
    pending = [machine for machine in machines if machine.facts["meseta"] != versions[machine] or "unfinished" in machine.facts]
    for machine in machines:
        if machine not in pending:
            machine.run("mesos", "cluster", "start")  # The last run may have stopped at a daemon that did not start.
            machine.say(f"It has {versions[machine]} already.")

    watch = Watch(here, ignored)
    watch.wait_until_well("already", PATIENCE_SECONDS / 4)
    if len(pending) == len(machines):
        back_up(here, versions[pending[0]])
    while pending:
        machine = choose_next(here, pending)
        machine.say(f"Upgrading node {len(machines) - len(pending) + 1} of {len(machines)}.")
        names = [name for name in ("meseta", "meseta-slurm") if name in machine.facts]
        machine.say(packages.install(folder, machine, names + ["mesos"] * ("meseta" in machine.facts.get("mesos", ""))))
        machine.say("Restarting its daemons ...")
        machine.step("restart")
        machine.say("Checking the cluster's status ...")
        watch.wait_until_well(f"after the restart of {machine.label}", PATIENCE_SECONDS)
        pending.remove(machine)
    print("Upgraded: " + ", ".join(machine.name for machine in machines))
    print(here.attempt("mesos", "status")[1])
