#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The everyday commands of a stack on the README's three machines, beside Docker Compose on Debian's engine.

A stack consists of pairs: nginx with a published port depends on Redis with a volume. Both systems get the same file, and have both
images on all machines. They take turns, and each round begins without volumes. A time is that of the whole command, which waits
until its work is done. The machines are those of tests/machines, whose disks are in memory; so is Docker's. This needs root.
"""

import argparse
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

import programs

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path += [str(ROOT / "tests" / "system"), str(ROOT / "tests" / "system" / "lib"), str(ROOT / "tests" / "machines")]

import docker_engine  # noqa: E402
import real_images  # noqa: E402
import registry  # noqa: E402
import team_cluster  # noqa: E402
from lab import Lab, Machine  # noqa: E402

COMPOSE = ROOT / "build-compose" / "bin" / "docker-compose"
IMAGES = "nginx", "redis"
WATCH_MS = 3000  # Meseta watches new instances for crashes, and Compose does not.
# Each step has its command for Meseta and for Compose, and whether it starts services.
STEPS = {
    "first": ("mesos app deploy --wait", "compose up --wait", True),
    "unchanged": ("mesos app deploy --wait", "compose up --wait", False),
    "variable": ("RELEASE=2 mesos app deploy --wait", "RELEASE=2 compose up --wait", True),
    "restart": ("mesos app restart shop --wait", "compose restart", True),
    "run": ("mesos app run shop/web0 true", "compose run --rm --no-deps web0 true", False),
    "delete": ("mesos app delete shop --yes --wait", "compose down", False),
}
TIMED = 'cd shop; began=$EPOCHREALTIME; {command} </dev/null; echo; echo $(((${{EPOCHREALTIME/./}} - ${{began/./}}) / 1000))'

Times = dict[str, int]  # ms, by step


def make_file(service_count: int) -> str:
    """Only the first nginx has the variable."""
    pairs = range(service_count // 2)
    services: dict[str, Any] = {}
    for at in pairs:
        services[f"web{at}"] = {"image": "nginx", "ports": [f"{8100 + at}:80"], "depends_on": [f"db{at}"]}
        services[f"db{at}"] = {"image": "redis", "volumes": [f"data{at}:/data"]}
    services["web0"]["environment"] = {"RELEASE": "${RELEASE:-1}"}
    return json.dumps({"services": services, "volumes": {f"data{at}": {} for at in pairs}})


class Meseta:
    """The member bob works on the first machine."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        everywhere = {name: {"image": name, "deploy": {"mode": "global"}} for name in IMAGES}
        self.write(json.dumps({"services": everywhere}))
        self.run("cd shop; mesos app deploy --wait --watch=300; mesos app delete shop --yes --wait")

    def write(self, text: str) -> None:
        self.machine.write("/home/bob/shop/compose.yaml", text)

    def run(self, script: str) -> str:
        return str(self.machine.check(script, "bob"))

    def play(self, text: str) -> Times:
        self.write(text)
        times = {step: int(self.run(TIMED.format(command=command)).split()[-1]) for step, (command, _, _) in STEPS.items()}
        for name in json.loads(text)["volumes"]:
            self.machine.wait(f"mesos volume remove bob.shop_{name} --yes", "bob")
        return times


class Compose:
    def __init__(self, engine: docker_engine.Docker) -> None:
        self.engine, self.folder = engine, pathlib.Path(engine.folder)
        (self.folder / "shop").mkdir()
        real_images.push(self, real_images.make_layers())

    def push(self, repository: str, tag: str, layers: list[bytes], **config: object) -> None:
        """Takes an image as a registry would."""
        if repository in IMAGES:
            registry.save(self.folder, repository, layers, [f"{repository}:{tag}"], **config)
            self.engine("load", "--input", str(self.folder / f"{repository}.tar"))
            (self.folder / f"{repository}.tar").unlink()

    def run(self, script: str) -> str:
        environment = {"HOME": str(self.folder), "DOCKER_HOST": "unix://" + self.engine.socket, "COMPOSE": str(COMPOSE)}
        done = subprocess.run(["bash", "-ec", 'compose() { "$COMPOSE" "$@"; }; ' + script], cwd=self.folder, env=environment,
                              capture_output=True, text=True, timeout=600, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{script}: {done.stderr}")
        return done.stdout

    def play(self, text: str) -> Times:
        (self.folder / "shop" / "compose.yaml").write_text(text, encoding="utf-8")
        times = {step: int(self.run(TIMED.format(command=command)).split()[-1]) for step, (_, command, _) in STEPS.items()}
        self.run("cd shop; compose down --volumes")
        return times


@contextlib.contextmanager
def start_docker(lab: Lab, folder: pathlib.Path) -> Iterator[docker_engine.Docker]:
    """The engine has a network namespace of its own, so its firewall rules do not touch the machines."""
    folder.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", folder], check=True)
    try:
        with lab.network.inside(lab.network.add()):
            engine = docker_engine.Docker(str(folder / "engine"), driver="overlay2")
        with contextlib.closing(engine):
            yield engine
    finally:
        subprocess.run(["umount", "-l", folder], check=True)


def measure(meseta: Meseta, compose: Compose, service_count: int, round_count: int) -> list[dict[str, Any]]:
    text = make_file(service_count)
    rounds = [(meseta.play(text), compose.play(text)) for _ in range(round_count)]
    rows = []
    for step, (_, _, starts) in STEPS.items():
        own, theirs = (statistics.median(one[side][step] for one in rounds) for side in (0, 1))
        ratio = round(own / (theirs + WATCH_MS * starts), 2)
        print(f"{service_count:8} {step:10} {own:7.0f} {theirs:8.0f} {ratio:6.2f}   {'1, with 3 s added to Compose' if starts else 0.5}",
              flush=True)
        rows.append({"services": service_count, "step": step, "meseta_ms": own, "compose_ms": theirs, "ratio": ratio})
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--services", type=int, nargs="+", default=[2, 20], help="of each stack; even numbers")
    parser.add_argument("--rounds", type=int, default=3, help="a time is their median")
    parser.add_argument("--quick", action="store_true", help="one round of the first stack")
    parser.add_argument("--json", type=pathlib.Path)
    options = parser.parse_args()
    if os.geteuid() != 0:
        raise RuntimeError("this benchmark needs root")
    if not docker_engine.Docker.is_there() or not COMPOSE.exists():
        raise RuntimeError("this benchmark needs Debian's docker.io, and `make build-compose/.ready`")
    os.environ.setdefault("MANUAL", "none")  # The packages need no manual, whose build takes long.
    rows = []
    with tempfile.TemporaryDirectory(prefix="meseta-bench-") as top, Lab() as lab:
        team_cluster.make_cluster(lab, pathlib.Path(top))
        with start_docker(lab, pathlib.Path(top, "docker")) as engine:
            meseta, compose = Meseta(lab.machines[0]), Compose(engine)
            print("services step        Meseta  Compose  ratio   target (times in ms)", flush=True)
            for service_count in options.services[:1] if options.quick else options.services:
                rows += measure(meseta, compose, service_count, 1 if options.quick else options.rounds)
    if options.json:
        figures = {f"{row['step']}_{row['services']}_ratio": row["ratio"] for row in rows}
        options.json.write_text(json.dumps({"figures": figures, "rows": rows}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
