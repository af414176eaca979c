# SPDX-License-Identifier: Apache-2.0
"""`./dev cluster`: makes this machine a cluster, and joins further machines. A member only has its daemons started."""

import os
import pwd
from pathlib import Path

from machine import Machine

import packages

MASTERS = 3


def check(here: Machine, machine: Machine) -> None:
    if machine.member and not machine.is_in_cluster_of(here):
        raise machine.fail("It is in another cluster. `sudo mesos cluster leave` there ends that, and its tasks.")
    if "mesos" in machine.facts and "meseta" not in machine.facts["mesos"]:
        raise machine.fail("It has Apache Mesos. Follow docs/mesos/migration.md instead.")


def lacks_packages(machine: Machine) -> bool:
    return not machine.member or "meseta" not in machine.facts


def check_release(here: Machine, machine: Machine, folder: Path) -> None:
    offered = packages.release_of(packages.find_version(folder, machine))
    running = offered if lacks_packages(here) else packages.release_of(here.facts["meseta"])
    if offered != running:
        raise machine.fail(f"It would get release {offered}, and the cluster has {running}. Run `./dev upgrade` first, "
                           "or name the cluster's packages with --packages.")


def choose_kind(here: Machine, newcomers: list[Machine]) -> str:
    """Returns the kind of the first newcomer. Two masters fail more often than one, so a second joins only if a third follows."""
    names = {machine.name for machine in newcomers}  # After an interrupted join, the cluster may list a newcomer.
    masters = sum(node["kind"] == "master" and node["name"] not in names for node in here.ask("machine", "list"))
    return "master" if masters < MASTERS <= masters + len(newcomers) else "agent"


def join(here: Machine, newcomers: list[Machine]) -> None:
    machine, kind = newcomers[0], choose_kind(here, newcomers)
    machine.say(f"Joining as {kind} ...")
    token = here.run("mesos", "cluster", "token", kind, "--uses=1", "--ttl=10mins", "-q")[0]
    machine.tell("cluster", "join", data=token.encode() + b"\n")


def add_user(here: Machine) -> None:
    """Makes the caller a member, unless she has a role."""
    user = pwd.getpwuid(os.getuid()).pw_name if os.getuid() != 0 else os.environ.get("SUDO_USER", "root")
    if user != "root" and all(one["name"] != user for one in here.ask("user", "list")):
        here.say(here.run("mesos", "user", "add", user)[0])


def make(here: Machine, others: list[Machine], folder: Path | None) -> None:
    machines = [here, *others]
    for machine in machines:
        check(here, machine)
    if bare := list(filter(lacks_packages, machines)):
        folder = folder or packages.build(here, bare)
        for machine in bare:
            check_release(here, machine, folder)
        for machine in bare:
            packages.install(folder, machine, ["meseta"] if "slurm-client" in machine.facts else ["meseta", "meseta-slurm"])

    if not here.member:
        here.say("Creating the cluster ...")
        here.tell("cluster", "init")
    for machine in machines:
        if machine.member:
            machine.tell("cluster", "start")
    newcomers = [machine for machine in others if not machine.member]
    while newcomers:
        join(here, newcomers)
        del newcomers[0]
    add_user(here)
    print(here.run("mesos", "node", "list")[0])
