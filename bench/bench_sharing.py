#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""One mix of batch arrays, pods and a Hadoop job runs twice: on a pool that they share, and on the same agents split in three.

Kubernetes and Hadoop are the catalogue's, with their real programs. The work waits rather than computes, since all machines
are on this one. sharing_mix.py has the mix. The shared side runs first, so the split one gets the servers that are warm.
With --json=FOLDER/FILE the chart goes to FOLDER/pictures/sharing.svg. It needs root, and takes about a quarter of an hour.
"""

import argparse
import http.server
import itertools
import json
import os
import pathlib
import sys
import threading
import time

import programs
import sharing_chart
import sharing_mix
from sharing_mix import SYSTEMS, Mix

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "tests" / "system"))
os.environ.setdefault("MESETA_BUILD", str(ROOT / "build-release"))

import hadoop_service  # noqa: E402
import harness  # noqa: E402
import leftovers  # noqa: E402
import sharing_pool  # noqa: E402
from lib import kubernetes_service  # noqa: E402

PAUSE_SECONDS = 0.5


class Reports(http.server.HTTPServer):
    """Each piece asks for /WORK/NUMBER when it has waited its time. `ends`: by work and number, its machine and that moment."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            _, work, number = self.path.split("/")
            self.server.ends[work].setdefault(int(number), (self.client_address[0], time.monotonic()))
            self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    def __init__(self, mix: Mix) -> None:
        super().__init__((kubernetes_service.HOME, 0), self.Handler)
        self.ends: dict[str, dict[int, tuple[str, float]]] = {work.name: {} for work in mix.works}
        self.url = f"http://{kubernetes_service.HOME}:{self.server_port}/"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


def read_ticks() -> tuple[int, int]:
    """The real processors' idle time, and all their time."""
    ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text(encoding="ascii").split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def join_samples(samples: list[tuple[float, dict[str, str]]], hosts: list[str]) -> list[dict]:
    """From when until when a system had a node on a machine."""
    bars = []
    for machine, host in enumerate(hosts):
        for system, group in itertools.groupby(((at, nodes.get(host)) for at, nodes in samples), key=lambda sample: sample[1]):
            times = [at for at, _ in group]
            if system is not None:
                bars.append({"system": system, "machine": machine, "from": round(times[0], 1), "to": round(times[-1], 1)})
    return bars


def run_mix(pool: sharing_pool.Pool, side: str) -> dict:
    """A work is done when its own system says so. Times count from the first arrival."""
    mix, submitted, done, samples = pool.mix, {}, {}, []
    limit = (2 * max(sharing_mix.find_ideal_ends(mix, False).values()) + 200) * harness.PATIENCE
    with Reports(mix) as reports:
        began, ticks = time.monotonic(), read_ticks()
        while len(done) < len(mix.works):
            for work in mix.works:
                if work not in submitted and time.monotonic() - began >= work.arrival:
                    submitted[work] = sharing_pool.KINDS[work.system](pool, work, f"{side}-{work.name}", reports.url + work.name)
                elif work in submitted and work not in done and submitted[work].is_done(len(reports.ends[work.name]) == work.pieces):
                    done[work] = time.monotonic() - began
                    print(f"{side}: {work.name} done after {done[work]:.0f} s", flush=True)
            samples.append((time.monotonic() - began, pool.find_nodes()))
            if samples[-1][0] > limit:
                counts = ", ".join(f"{len(reports.ends[work.name])} of {work.pieces} of {work.name}" for work in mix.works)
                raise RuntimeError(f"the {side} pool was not done after {limit:.0f} s; these pieces had ended: {counts}")
            time.sleep(PAUSE_SECONDS)
    idle, passed = (now - then for now, then in zip(read_ticks(), ticks, strict=True))
    pieces = [{"system": work.system, "machine": pool.hosts.index(host),
               "from": round(end - began - mix.piece_seconds, 1), "to": round(end - began, 1)}
              for work in mix.works for host, end in reports.ends[work.name].values()]
    seconds = max(done.values())
    return {"seconds": round(seconds, 1), "used_percent": round(100 * len(pieces) * mix.piece_seconds / (mix.machines * seconds), 1),
            "processors_busy_percent": round(100 * (1 - idle / passed)), "ideal_ends": sharing_mix.find_ideal_ends(mix, side == "shared"),
            "works": [{"name": work.name, "system": work.system, "arrived": work.arrival, "done": round(done[work], 1)}
                      for work in mix.works],
            "pieces": pieces, "nodes": join_samples(samples, pool.hosts)}


def check(sides: dict[str, dict], mix: Mix) -> None:
    """Raises if a side did less work or had more room than the mix says."""
    for name, side in sides.items():
        if len(side["pieces"]) != sum(work.pieces for work in mix.works):
            raise RuntimeError(f"only {len(side['pieces'])} pieces have run on the {name} pool")
        for one, other in itertools.combinations(side["pieces"], 2):
            if one["machine"] == other["machine"] and max(one["from"], other["from"]) < min(one["to"], other["to"]):
                raise RuntimeError(f"two pieces had one machine of the {name} pool at once: {one} and {other}")
    places = {(piece["system"], piece["machine"]) for piece in sides["split"]["pieces"]}
    if sorted(system for system, _ in places) != sorted(SYSTEMS * mix.share) or len({machine for _, machine in places}) != mix.machines:
        raise RuntimeError(f"the systems did not have {mix.share} machines each of the split pool: {sorted(places)}")


def sort_machines(sides: dict[str, dict]) -> None:
    """Numbers the machines so that those of a system lie together on the split side."""
    pieces = sorted(sides["split"]["pieces"], key=lambda piece: (SYSTEMS.index(piece["system"]), piece["machine"]))
    order = list(dict.fromkeys(piece["machine"] for piece in pieces))
    for side in sides.values():
        for bar in side["pieces"] + side["nodes"]:
            bar["machine"] = order.index(bar["machine"])


def report(sides: dict[str, dict]) -> dict[str, float]:
    """Prints the table, and returns the figures."""
    def put(name: str, values: list[float]) -> None:
        print(f"{name:52}" + "".join(f"{value:8.0f}" for value in values))

    both = split, shared = sides["split"], sides["shared"]
    print(f"\n{'':52}{'split':>8}{'shared':>8}")
    for system in SYSTEMS:
        arrival = min(work["arrived"] for work in split["works"] if work["system"] == system)
        ends = [max(work["done"] for work in side["works"] if work["system"] == system) for side in both]
        put(f"{system}, from {arrival} s: done after, s", ends)
    put("all done after, s", [side["seconds"] for side in both])
    put("the same if starts took no time, s", [max(side["ideal_ends"].values()) for side in both])
    put("of the pool used until then, %", [side["used_percent"] for side in both])
    put("this machine's real processors were busy, %", [side["processors_busy_percent"] for side in both])
    gain = round(100 * (1 - shared["seconds"] / split["seconds"]), 1)
    print(f"The shared pool was done {abs(gain)} % {'sooner' if gain >= 0 else 'later'}. The work waits, and computes nothing.")
    return {"sooner_percent": gain, "split_used_percent": split["used_percent"], "shared_used_percent": shared["used_percent"]}


def measure(mix: Mix) -> dict[str, dict]:
    began, sides = time.monotonic(), {}
    with sharing_pool.open_pool(mix) as pool:
        for side, prepare in ("shared", pool.install), ("split", pool.split):
            prepare()
            print(f"{side}: ready, {time.monotonic() - began:.0f} s after the benchmark's start", flush=True)
            sides[side] = run_mix(pool, side)
    check(sides, mix)
    sort_machines(sides)
    return sides


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--json", type=pathlib.Path)
    parser.add_argument("--quick", action="store_true", help="a small mix, which only shows that the benchmark works")
    options = parser.parse_args()
    if not os.path.exists(kubernetes_service.PROGRAMS + "/kubelet"):
        print("Kubernetes is not here, so nothing is measured. `make bench` fetches it where micromamba is installed.")
        return
    programs.require(harness.BUILD, "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon", "bin/mesos")
    if not os.path.exists(hadoop_service.LIB + "/.ready"):
        raise RuntimeError("Hadoop's jars are missing; make bench fetches them")
    if lacks := [mark.kwargs["reason"] for mark in kubernetes_service.MARKS if mark.name == "skipif" and mark.args[0]]:
        raise RuntimeError("this benchmark runs as root, and " + "; ".join(lacks))
    if options.json:
        (options.json.parent / "pictures").mkdir(parents=True, exist_ok=True)
    leftovers.become_subreaper()
    mix = sharing_mix.QUICK if options.quick else sharing_mix.FULL
    sides = measure(mix)
    figures = report(sides)
    if options.quick:
        print("The quick mix is shorter than the start of a node, so these figures say nothing about sharing.")
    document = {"figures": {} if options.quick else figures, "machines": mix.machines, "piece_seconds": mix.piece_seconds, "sides": sides}
    if options.json:
        options.json.write_text(json.dumps(document, indent=2) + "\n", encoding="utf-8")
        (options.json.parent / "pictures" / "sharing.svg").write_text(sharing_chart.draw(document), encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
