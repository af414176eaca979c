#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`mesos volume move` between two nodes of a secure cluster, against `tar | ssh tar` with a final sync.

The member ann moves random data: nine tenths in four large files, and the rest in files of 16 kB. Both nodes and OpenSSH's server
are on loopback, and all copies are on one file system. The move's time is that of the whole command. Runs take turns, and the ratio
is the median of the pairs' ratios. It needs root. Without an installed sshd, it unpacks Debian's into the build directory.
"""

import argparse
import contextlib
import json
import os
import pathlib
import shlex
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator

import programs

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))

import harness  # noqa: E402
import leftovers  # noqa: E402
from secure import Secure  # noqa: E402

MB = 1 << 20
LARGE_FILES, SMALL_SIZE, FILES_PER_DIRECTORY = 4, 16 << 10, 500
TIMEOUT_S = 3600


def write_data(top: pathlib.Path, megabytes: int) -> None:
    top.mkdir()
    for number in range(LARGE_FILES):
        with (top / f"large-{number}").open("wb") as file:
            for _ in range(megabytes * 9 // 10 // LARGE_FILES):
                file.write(os.urandom(MB))
    rest = megabytes * MB - sum(path.stat().st_size for path in top.iterdir())
    for number in range(rest // SMALL_SIZE):
        directory = top / str(number // FILES_PER_DIRECTORY)
        directory.mkdir(exist_ok=True)
        (directory / str(number)).write_bytes(os.urandom(SMALL_SIZE))


def find_sshd() -> str:
    """The command of OpenSSH's server. Installing its package would start a server on all addresses."""
    if os.path.exists("/usr/sbin/sshd"):
        return "/usr/sbin/sshd"
    root = pathlib.Path(harness.BUILD, "openssh-server").resolve()
    if not root.exists():
        with tempfile.TemporaryDirectory(dir=root.parent) as part:
            subprocess.run("apt-get -q download openssh-server libwrap0 && for file in *.deb; do dpkg-deb -x $file root; done", shell=True,
                           cwd=part, capture_output=True, check=True)
            os.rename(part + "/root", root)
    helpers = {"SshdSessionPath": root / "usr/lib/openssh/sshd-session", "SshdAuthPath": root / "usr/lib/openssh/sshd-auth"}
    return shlex.join(["env", f"LD_LIBRARY_PATH={next(root.rglob('libwrap.so.0')).parent}", str(root / "usr/sbin/sshd"),
                       *(f"-o{name}={path}" for name, path in helpers.items() if path.exists())])


class Memory(threading.Thread):
    """The largest resident size in MB of any of these agents, and of any program below them."""

    def __init__(self, pids: list[int]) -> None:
        super().__init__()
        self.pids, self.is_over = pids, threading.Event()
        self.peaks = {"agent": 0.0, "helper": 0.0}

    def look(self, pid: int, kind: str) -> None:
        with contextlib.suppress(OSError, IndexError):  # it has ended
            status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
            self.peaks[kind] = max(self.peaks[kind], int(status.split("VmHWM:")[1].split()[0]) / 1024)
            for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
                for child in children.read_text(encoding="ascii").split():
                    self.look(int(child), "helper")

    def run(self) -> None:
        while not self.is_over.wait(0.1):
            for pid in self.pids:
                self.look(pid, "agent")


class Bench:
    def __init__(self, secure: Secure, megabytes: int) -> None:
        self.secure, self.home, self.node = secure, pathlib.Path(secure.home("ann")), "n1"
        secure.start(agents=0, services=True, people=("ann",), service_flags={"mesos_role": "services"})
        self.agents = [secure.join("agent", name=name).start_agent(hostname=name, resources=f"cpus:1;mem:1024;disk:{4 * megabytes}")
                       for name in ("n1", "n2")]
        write_data(self.home / "data", megabytes)
        programs.wait_until(lambda: secure.run("ann", "sinfo", "-h", "-o", "%N").stdout == "n[1-2]\n", 30, "the nodes", 0.2)
        self.run(f"tar -C data -cf - . | mesos volume import data - --node=n1 --size={megabytes + megabytes // 4}")
        self.ssh = self.start_sshd()

    def run(self, script: str) -> str:
        done = self.secure.run("ann", "bash", "-eo", "pipefail", "-c", script, timeout=TIMEOUT_S)
        if done.returncode != 0:
            raise RuntimeError(f"{script}: {done.stderr.strip()}")
        return done.stdout

    def start_sshd(self) -> str:
        """Returns the command that logs in."""
        port, key = harness.find_port(), self.home / "key"
        self.run(f"ssh-keygen -q -t ed25519 -N '' -f {key}")
        self.secure.popen("ann", "sh", "-c", f"exec {find_sshd()} -D -f /dev/null -h {key} -oListenAddress=127.0.0.1:{port} "
                          f"-oAuthorizedKeysFile={key}.pub -oStrictModes=no -oPidFile=none -oPasswordAuthentication=no")

        def listens() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        programs.wait_until(listens, 30, "sshd", 0.1)
        return f"ssh -F none -i {key} -p {port} -oBatchMode=yes -oStrictHostKeyChecking=no -oUserKnownHostsFile=/dev/null 127.0.0.1"

    def time(self, script: str) -> float:
        subprocess.run(["sync", "-f", self.home], check=True)
        began = time.monotonic()
        self.run(script)
        return time.monotonic() - began

    def check(self, copy: str) -> None:
        subprocess.run(["diff", "-rq", self.home / "data", copy], check=True)

    def move(self) -> float:
        original = json.loads(self.run("mesos volume info data -o json"))["id"]
        self.node = "n2" if self.node == "n1" else "n1"
        seconds = self.time("mesos volume move data " + self.node)
        self.check(json.loads(self.run("mesos volume info data -o json"))["path"])
        self.run("mesos volume remove --yes " + original)
        return seconds

    def copy(self) -> float:
        seconds = self.time(f"tar -C data -cf - . | {self.ssh} 'mkdir copy && tar -C copy -xf - && sync -f copy'")
        self.check(str(self.home / "copy"))
        shutil.rmtree(self.home / "copy")
        return seconds


@contextlib.contextmanager
def start(megabytes: int) -> Iterator[Bench]:
    cluster = harness.Cluster()
    try:
        if shutil.disk_usage(cluster.directory).free < 4 * megabytes * MB:
            raise RuntimeError(f"{cluster.directory} needs {4 * megabytes} MB of free disk")
        yield Bench(Secure(cluster), megabytes)
    finally:
        with programs.undisturbed():
            for complaint in cluster.close():
                print(complaint, file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--megabytes", type=int, default=2048, help="in the volume")
    parser.add_argument("--runs", type=int, default=3, help="of each way")
    parser.add_argument("--quick", action="store_true", help="one run of 128 MB")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    if options.quick:
        options.megabytes, options.runs = min(options.megabytes, 128), 1
    if options.megabytes < 16 or options.runs < 1:
        parser.error("--megabytes must be at least 16, and --runs at least 1")
    if os.geteuid() != 0:
        raise RuntimeError("this benchmark needs root")
    programs.require(harness.BUILD, "bin/mesos", "bin/mesos-door", "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon")
    leftovers.become_subreaper()
    seconds: dict[str, list[float]] = {"move": [], "ssh": []}
    with start(options.megabytes) as bench:
        memory = Memory([agent.process.pid for agent in bench.agents])
        memory.start()
        try:
            for number in range(options.runs):
                for name, way in (("move", bench.move), ("ssh", bench.copy))[::1 if number % 2 == 0 else -1]:
                    seconds[name].append(way())
        finally:
            memory.is_over.set()
            memory.join()
    ratios = [ours / theirs for ours, theirs in zip(seconds["move"], seconds["ssh"], strict=True)]
    figures = {"megabytes": options.megabytes, "time_ratio": round(statistics.median(ratios), 3),
               **{f"{name}_seconds": round(statistics.median(all_runs), 2) for name, all_runs in seconds.items()},
               **{f"{kind}_peak_mb": round(peak, 1) for kind, peak in memory.peaks.items()}}
    print(f"{options.megabytes} MB: mesos volume move {figures['move_seconds']} s, tar | ssh tar {figures['ssh_seconds']} s")
    print(f"move to ssh: {figures['time_ratio']:.2f}; the pairs range from {min(ratios):.2f} to {max(ratios):.2f}")
    print(f"peak memory: an agent {figures['agent_peak_mb']} MB, a helper program {figures['helper_peak_mb']} MB")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures, "ratios": ratios}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
