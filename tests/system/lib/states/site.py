# SPDX-License-Identifier: Apache-2.0
"""The machine on which a state is recorded and opened. Its paths, ports, users, boot id and date are the same on every host.

It is a process in namespaces of its own. So the pids in old run files name none of the host's processes, and nothing outlives it.
"""

import functools
import os
import pathlib
import socket
import subprocess
import sys
import time

import crashes
import harness
from harness import PATIENCE, Daemon, wait_for
from lib.wrong_clock import Clock
from marathon_service import Marathon
from secure import Machine, Secure

HOME = pathlib.Path("/run/meseta")
PROGRAMS = HOME / "bin"
MASTER, SERVICE = "127.0.0.1:5050", "127.0.0.1:8080"
BOOT_ID = "00000000-0000-4000-8000-000000000001"
TIMEOUT = 60
TAR = ("tar", "--directory", HOME, "--numeric-owner", "--xattrs", "--xattrs-include=*")  # An attribute marks the disk of volumes.
SET_UP = f"""mount -t tmpfs -o mode=755 tmpfs /run
mount --bind --mkdir "$0" {PROGRAMS}
echo {BOOT_ID} >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
ip link set lo up
exec "$@"
"""


def isolate(programs: str, module: str, *arguments: object) -> str:
    """Runs a module of this package on a new machine that has those programs. Returns its output."""
    namespaces = ["unshare", "--mount", "--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]
    environment = {**os.environ, "PYTHONPATH": os.path.join(harness.ROOT, "tests", "system"), "TMPDIR": "/run", "TZ": "UTC"}
    done = subprocess.run([*namespaces, "sh", "-ec", SET_UP, programs, sys.executable, "-m", "lib.states." + module, *map(str, arguments)],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, env=environment, timeout=600 * PATIENCE,
                          check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def set_next_pid(pid: int) -> None:
    pathlib.Path("/proc/sys/kernel/ns_last_pid").write_text(str(pid - 1), encoding="ascii")


@functools.cache
def read_help(*command: str) -> str:
    return subprocess.run([PROGRAMS / command[0], *command[1:], "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False).stdout


class Site:
    """A cluster as that release could have it: with a service from 2 on, in groups from 3 on, and secure from 4 on.

    The daemons' clock starts at `now`."""

    def __init__(self, release: int, now: float):
        socket.sethostname("m1")
        self.release, self.is_secure = release, release >= 4
        self.cluster = harness.Cluster()
        self.cluster.directory, self.cluster.programs = str(HOME), str(PROGRAMS)
        self.secure = Secure(self.cluster)
        self.secure.programs = str(PROGRAMS)
        self.ahead = round(now - time.time())
        self.secure.prefix += Clock(self.cluster, self.ahead).prefix
        self.first = self.add_machine("m1")

    def add_machine(self, name: str, address: str = "127.0.0.1") -> Machine:
        machine = Machine(self.secure, name, address)
        machine.port, machine.service_port = 5050, 8080
        self.secure.machines.append(machine)
        return machine

    def find_membership(self, name: str) -> str | None:
        return self.secure[name].folder if self.is_secure else None

    def start_master(self, **flags: object) -> None:
        if self.is_secure:
            harness.tls_context = self.secure.context("admin")
        self.master = self.cluster.start_master(**{
            "prefix": self.secure.prefix, "port": 5050, "work_dir": HOME / "master", "registry": "replicated_log",
            "masters": MASTER if self.release >= 3 else None, "membership": self.find_membership("m1"), **flags})
        self.secure.masters.members[:] = [self.master]
        wait_for(lambda: self.master.serves() and self.master.get("/maintenance/schedule").status == 200, TIMEOUT, self.master.read_log)

    def start_service(self) -> None:
        if self.is_secure:
            harness.tls_context = self.secure.context("admin")
        place = {"membership": self.first.folder} if self.is_secure else {"master": MASTER, "peers": SERVICE if self.release == 3 else None}
        self.service = Marathon(self.cluster, None, "service", MASTER, self.secure.prefix, http_port=8080, mesos_role="services",
                                mesos_authentication_principal="marathon" if self.release == 5 else None)
        self.service.flags.pop("master")
        self.service.flags |= {name: value for name, value in place.items() if value}
        self.service.address, self.service.programs = SERVICE, str(PROGRAMS)
        wait_for(self.service.launch().serves, TIMEOUT, self.service.read_log)

    def start_agent(self, name: str, **flags: object) -> Daemon:
        """The agent aN has the address 127.0.0.1N. It has none of the features that depend on the host."""
        address, directory = "127.0.0.1" + name[1:], HOME / name
        features = {"node_features": "", "docker_registry": HOME / "images", "docker_store_dir": directory / "images"}
        optional = features if "--node_features" in read_help("mesos-agent") else {}
        masters, self.cluster.masters = self.cluster.masters, []  # so that a member gets no --master
        agent = self.cluster.start_agent(wait=False, **{
            "prefix": self.secure.prefix, "master_flag": None if self.is_secure else MASTER, "membership": self.find_membership(name),
            "ip": address, "hostname": address, "port": 5051, "attributes": "node:" + name, "work_dir": directory / "work",
            "runtime_dir": directory / "run", "fetcher_cache_dir": directory / "fetch", "cgroups_root": None,
            "resources": "cpus:16;gpus:0;mem:8192;disk:4096;ports:[31000-31099]", **optional, **flags})
        self.cluster.masters = masters
        return agent.wait_serving(TIMEOUT)

    def wait_registered(self, agent: Daemon) -> str:
        """Returns the agent's id."""
        def find():
            return agent.serves() and [one["id"] for one in self.master.state()["slaves"]
                                       if one["hostname"] == agent.flags["hostname"] and one["active"]]
        return wait_for(find, TIMEOUT, agent.read_log)[0]

    def run(self, who: str, script: str) -> str:
        """Runs shell commands that must succeed."""
        environment = {} if self.is_secure else {"MESOS_MEMBERSHIP": "", "MESOS_MASTER": MASTER}
        done = self.secure.run(who, "bash", "-ec", "umask 022; " + script, environment=environment, timeout=TIMEOUT)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def stop_service(self) -> None:
        self.service.process.terminate()
        assert self.service.process.wait(TIMEOUT * PATIENCE) == 0, self.service.read_log()

    def check_logs(self) -> None:
        crashes.search_folder(HOME)
        assert not (complaints := crashes.take() + self.cluster.complaints), "\n".join(complaints)
