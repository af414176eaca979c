#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The throughput of one TCP stream in a private network, against a bare VXLAN link.

The stream goes by a service's name from a container on one node to a container on another node. Both nodes are network namespaces with
real agents. The bare link joins two further namespaces on the same bridge, which have no rules at all. A second link joins the nodes
themselves, whose mesos-bridge makes them track connections. Runs take turns, and a ratio is the median of the rounds' ratios.
"""

import argparse
import concurrent.futures
import json
import pathlib
import socket
import statistics
import sys
import time

import programs

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))

import harness  # noqa: E402
import leftovers  # noqa: E402
import netns  # noqa: E402
from lib import private_networks  # noqa: E402

BLOCK_SIZE, PORT = 1 << 20, 5001
Stream = tuple[socket.socket, socket.socket]


def connect(client: socket.socket, server: socket.socket, address: str) -> Stream:
    with server:
        server.bind(("", PORT))
        server.listen()
        client.connect((address, PORT))
        return client, server.accept()[0]


def connect_link(network: netns.Network, machines: list[netns.Machine]) -> Stream:
    ends = []
    for number, machine in enumerate(machines):
        machine.run(f"link add bare mtu 1450 up type vxlan id 1 dstport 4789 remote {machines[1 - number].ip}",
                    f"address add 10.78.0.{number + 1}/24 dev bare")
        with network.inside(machine):
            ends.append(socket.socket())
    return connect(ends[0], ends[1], "10.78.0.2")


def measure(stream: Stream, megabytes: int) -> float:
    """Returns Gbit/s."""
    def send() -> None:
        block = bytes(BLOCK_SIZE)
        for _ in range(megabytes):
            stream[0].sendall(block)

    room = bytearray(BLOCK_SIZE)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        began = time.monotonic()
        pool.submit(send)
        size = sum(stream[1].recv_into(room, 0, socket.MSG_WAITALL) for _ in range(megabytes))
        return size * 8 / 1e9 / (time.monotonic() - began)


def run(site: private_networks.Site, rounds: int, megabytes: int) -> dict[str, list[float]]:
    [server] = site.deploy("db", {"shop": []}, node=1)
    [client] = site.deploy("web", {"shop": []}, node=0)
    streams = {"private": connect(client.socket(), server.socket(), client.resolve("db")),
               "bare": connect_link(site.network, [site.network.add(), site.network.add()]),
               "nodes": connect_link(site.network, site.machines)}
    rates: dict[str, list[float]] = {name: [] for name in streams}
    for number in range(rounds):
        for name in list(streams)[::1 if number % 2 == 0 else -1]:
            rates[name].append(measure(streams[name], megabytes))
    return rates


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--quick", action="store_true", help="smaller runs")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if not private_networks.is_possible():
        raise RuntimeError("this benchmark " + private_networks.NEEDS)
    programs.require(harness.BUILD, "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon", "bin/mesos-network")
    leftovers.become_subreaper()
    with netns.Network() as network:
        cluster = harness.Cluster()
        try:
            rates = run(private_networks.Site(cluster, network), 21, 64 if options.quick else 1024)
        finally:
            with programs.undisturbed():
                for complaint in cluster.close():
                    print(complaint, file=sys.stderr)
    figures = {f"{name}_gbits": round(statistics.median(runs), 2) for name, runs in rates.items()}
    print(f"private network: {figures['private_gbits']} Gbit/s")
    for name, title in ("bare", "a bare VXLAN link"), ("nodes", "a link between the same nodes"):
        ratios = [ours / theirs for ours, theirs in zip(rates["private"], rates[name], strict=True)]
        figures[f"{name}_ratio"] = round(statistics.median(ratios), 3)
        print(f"to {title}: {statistics.median(ratios):.2f}; the rounds range from {min(ratios):.2f} to {max(ratios):.2f}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures, "rates": rates}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
