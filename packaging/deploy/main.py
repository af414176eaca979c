#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""`./dev cluster` and `./dev upgrade`: reads the arguments, and reaches all machines before anything is built or changed."""

import argparse
import contextlib
import sys
from pathlib import Path

import cluster
from machine import Failure, Machine

import upgrade


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev")
    commands = parser.add_subparsers(dest="command", required=True)
    making = commands.add_parser("cluster", description="Install Meseta here, make this machine a cluster, and join further machines.")
    making.add_argument("machines", metavar="[USER@]HOST", nargs="*", help="a further machine, as ssh takes it")
    upgrading = commands.add_parser("upgrade", description="On a master: upgrade the nodes in turn, and stop at the first problem.")
    upgrading.add_argument("machines", metavar="[USER@]HOST", nargs="*", help="only these nodes, as ssh takes them; default: all")
    upgrading.add_argument("--ignore", metavar="KIND,...", default="", help="go on despite these kinds of problems of `mesos status`")
    for command in making, upgrading:
        command.add_argument("--packages", metavar="DIR", type=Path, help="install the packages in this directory, and build none")
    return parser.parse_args()


def reach(here: Machine, destination: str, address: str | None, stack: contextlib.ExitStack) -> Machine:
    """Connects to a machine. If ssh cannot resolve a node's name, it takes the node's address."""
    if destination in (here.name, here.label, "localhost"):
        return here
    machine = Machine(destination, stack)
    try:
        machine.connect()
    except Failure as failure:
        if address is None or "Could not resolve" not in str(failure):
            raise
        return reach(here, address, None, stack)
    return machine


def reach_all(here: Machine, addresses: dict[str, str | None], stack: contextlib.ExitStack) -> list[Machine]:
    """Returns each machine once, or names all that cannot be used."""
    machines: dict[str, Machine] = {}
    failures = []
    for destination, address in addresses.items():
        print(f"{destination}: Connecting ...", flush=True)
        try:
            machine = reach(here, destination, address, stack)
            first = machines.setdefault(machine.name, here if machine.name == here.name else machine)
            if first.facts["boot"] != machine.facts["boot"]:
                raise machine.fail(f"It has the name {machine.name}, as {first.label} has. Give each machine its own host name.")
        except Failure as failure:
            failures.append(str(failure))
    if failures:
        raise Failure("\n".join([*failures, "Nothing was changed."]))
    return list(machines.values())


def run(arguments: argparse.Namespace, stack: contextlib.ExitStack) -> None:
    if arguments.packages and not arguments.packages.is_dir():
        raise Failure(f"--packages: {arguments.packages} is no directory.")
    here = Machine(None, stack)
    here.connect()
    kind, named = here.member.get("kind"), dict.fromkeys(arguments.machines)
    if kind == "agent":
        raise here.fail("It is an agent. Run this on a master of its cluster.")
    if arguments.command == "cluster":
        cluster.make(here, [machine for machine in reach_all(here, named, stack) if machine is not here], arguments.packages)
    elif kind is None:
        raise here.fail("It is no master of a cluster that `mesos cluster init` has made. docs/admin/upgrading.md has the steps by hand.")
    else:
        nodes = named or {node["name"]: node["address"] for node in here.ask("node", "list")}
        upgrade.upgrade(here, reach_all(here, nodes, stack), arguments.packages, arguments.ignore.split(","))


def main() -> int:
    arguments = parse_arguments()
    try:
        with contextlib.ExitStack() as stack:
            run(arguments, stack)
    except (Failure, KeyboardInterrupt) as failure:
        print(f"{str(failure) or 'Interrupted.'}\nOnce that is settled, run the command again.", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
