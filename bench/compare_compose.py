#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Compares the Compose reader with `docker compose config`, and counts the files that are accepted unchanged.

It takes each file below the directories that has one of Docker's four default names. With --cluster, a member of a secure cluster
also deploys each file with --dry-run, which needs root and directories that all users can read. No container starts.
"""

import argparse
import contextlib
import dataclasses
import json
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import programs

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))

import harness  # noqa: E402
import leftovers  # noqa: E402
from lib.compose_models import compare, simplify  # noqa: E402
from secure import Secure  # noqa: E402

NAMES = r"(docker-)?compose\.ya?ml"
HOST_TREES = re.compile(r"/$|/(boot|dev|lib/modules|proc|run|sys|var/lib/docker|var/run)(/|$)|.*/docker\.sock$")
DEFAULT_CAPABILITIES = {"AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE", "NET_RAW",
                        "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"}


@dataclasses.dataclass
class Result:
    path: str
    kind: str  # by Docker's model: invalid, build, privileged or plain
    differences: list[str]
    is_accepted: bool
    messages: list[str]


def run(path: pathlib.Path, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(words, cwd=path.parent, env={"HOME": "/nonexistent", "PWD": str(path.parent)}, capture_output=True,
                          text=True, timeout=120, check=False)


def ask_docker(oracle: str, path: pathlib.Path) -> Any:
    """Docker's model, or None. If an env file is missing, the model is that without env files."""
    for flags in ([], ["--no-env-resolution"]):
        done = run(path, oracle, "-f", path.name, "config", "--format=json", *flags)
        if done.returncode == 0:
            return json.loads(done.stdout.replace("$$", "$"))
    return None


def needs_privileges(service: dict[str, Any]) -> bool:
    return bool(service.get("privileged") or service.get("devices")
                or any(service.get(key) == "host" for key in ("network_mode", "pid", "ipc", "uts", "userns_mode", "cgroup"))
                or {name.upper().removeprefix("CAP_") for name in service.get("cap_add", [])} - DEFAULT_CAPABILITIES
                or any(HOST_TREES.match(mount.get("source", "")) for mount in service.get("volumes", [])))


def classify(model: Any) -> str:
    if model is None:
        return "invalid"
    services = model.get("services", {}).values()
    if any("image" not in service for service in services):
        return "build"
    return "privileged" if any(map(needs_privileges, services)) else "plain"


def examine(oracle: str, path: pathlib.Path, secure: Secure | None) -> Result:
    theirs = ask_docker(oracle, path)
    done = run(path, str(pathlib.Path(harness.BUILD, "bin/mesos").resolve()), "app", "check", path.name, "-o", "json")
    differences = list(compare(simplify(json.loads(done.stdout or "null")), simplify(theirs)))
    if done.returncode == 0 and secure is not None:
        done = secure.run("ann", "env", f"PWD={path.parent}", "mesos", "app", "deploy", str(path), "--dry-run")
    return Result(str(path), classify(theirs), differences, done.returncode == 0, done.stderr.splitlines())


@contextlib.contextmanager
def start_cluster() -> Iterator[Secure]:
    leftovers.become_subreaper()
    cluster = harness.Cluster()
    try:
        secure = Secure(cluster)
        secure.start(agents=0, services=True, people=("ann",), service_flags={"mesos_role": "services", "enable_features": "gpu_resources"})
        yield secure
    finally:
        with programs.undisturbed():
            for complaint in cluster.close():
                print(complaint, file=sys.stderr)


def report(results: list[Result]) -> None:
    for result in results:
        errors = [line for line in result.messages if line.startswith("Error")] if result.kind == "plain" or result.differences else []
        if result.differences or (result.kind == "plain" and not result.is_accepted):
            print(result.path, *result.differences, *(errors or result.messages[-1:]), sep="\n    ")
    for kind in ("invalid", "build", "privileged", "plain"):
        some = [result for result in results if result.kind == kind]
        print(f"{kind}: {len(some)} files, {sum(not one.differences for one in some)} agree, "
              f"{sum(one.is_accepted for one in some)} accepted")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("directories", nargs="+", type=pathlib.Path)
    parser.add_argument("--oracle", required=True, type=pathlib.Path, help="the path of docker-compose")
    parser.add_argument("--names", default=NAMES, help="a regular expression for the files' names")
    parser.add_argument("--cluster", action="store_true", help="mesos-marathon must accept each file from a member, too")
    parser.add_argument("--json", type=pathlib.Path, help="writes each file's result to this file")
    options = parser.parse_args()
    programs.require(harness.BUILD, "bin/mesos")
    paths = sorted(path for top in options.directories for path in top.resolve().rglob("*") if re.fullmatch(options.names, path.name))
    if not paths:
        parser.error("the directories have no Compose file")
    with contextlib.ExitStack() as stack:
        secure = stack.enter_context(start_cluster()) if options.cluster else None
        results = [examine(str(options.oracle.resolve()), path, secure) for path in paths]
    report(results)
    if options.json:
        options.json.write_text(json.dumps([dataclasses.asdict(result) for result in results], indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
