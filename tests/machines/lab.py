# SPDX-License-Identifier: Apache-2.0
"""Machines as users have them: Debian with systemd, apt, ssh and ordinary users, on one bridge. See README.md."""

import contextlib
import ctypes
import fcntl
import os
import pathlib
import shlex
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time

import pytest

import crashes
import disks
import leftovers
import netns

PATIENCE = 600
CGROUPS = "/sys/fs/cgroup"
VERSION_1_TREES = ["cpu", "cpuacct", "memory", "freezer", "pids", "devices", "blkio", "systemd", "unified"]
KUBELET_TREES = [*VERSION_1_TREES, "cpuset"]
EXT4_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
HOSTS = "127.0.0.1\tlocalhost\n127.0.1.1\t%s\n::1\tlocalhost ip6-localhost ip6-loopback\n"  # as Debian's installer writes it


def wait_for(condition, what, timeout=120):
    """Returns the first true value of condition()."""
    deadline = time.monotonic() + timeout
    while not (value := condition()):
        assert time.monotonic() < deadline, "waited in vain for " + what
        time.sleep(0.25)
    return value


def has_version_1(trees):
    return all(os.path.isdir(path) and not os.path.islink(path) for path in (os.path.join(CGROUPS, tree) for tree in trees))


def find_cgroup_parents(trees):
    """The folders below which a machine gets its cgroups. In these trees of version 1 it stays within our own limits."""
    unified = [point for point, kind in leftovers.read_mounts() if kind == "cgroup2"][:1]
    if not trees:
        return unified
    with open("/proc/self/cgroup", encoding="utf-8") as file:
        ours = {name.removeprefix("name="): path for _, name, path in (line.strip().split(":", 2) for line in file)}
    return unified + [os.path.join(CGROUPS, tree) + ours[tree] for tree in trees if tree != "unified"]


def make_cgroup(path):
    """A new group of the tree `cpuset` takes no process until it has processors and memory. It gets its parent's."""
    os.mkdir(path)
    if path.startswith(CGROUPS + "/cpuset/"):
        for name in "cpuset.cpus", "cpuset.mems":
            pathlib.Path(path, name).write_bytes(pathlib.Path(path).with_name(name).read_bytes())


class Machine:
    def __init__(self, lab, name, release, trees, disk, shelf, for_kubelet):
        self.lab, self.name, self.release, self.trees, self.for_kubelet = lab, name, release, trees, for_kubelet
        self.shelf, self.packages = shelf, disks.make_packages(release)
        self.link = lab.network.add()
        self.address, self.gateway = self.link.ip, netns.SUBNET + "1"
        self.place = os.path.join(lab.place, name)
        self.groups = [os.path.join(parent, "%s-%s" % (os.path.basename(lab.place), name)) for parent in find_cgroup_parents(trees)]
        self.process = self.pid = None
        self.is_up = False
        # It goes with the test, however that ends. Some builds of Python lack os.memfd_create; 1 is MFD_CLOEXEC.
        self.disk = ctypes.CDLL(None).memfd_create(name.encode(), 1)
        assert self.disk >= 0, "memfd_create has failed"
        self.disk_path = "/proc/%d/fd/%d" % (os.getpid(), self.disk)
        disks.copy_disk(disk, self.disk_path)
        self.write("/etc/hostname", name + "\n")
        self.write("/etc/resolv.conf", "nameserver %s1\n" % netns.SUBNET)  # nobody listens there

    def write(self, path, text):
        """Writes a file of root's: now, or at the next start if the machine is off."""
        target = ("/proc/%d/root" % self.pid if self.pid else os.path.join(self.place, "files")) + path
        os.makedirs(os.path.dirname(target), exist_ok=True)
        with open(target, "w", encoding="utf-8") as file:
            file.write(text)

    # ---- power ----

    def start(self):
        """Switches it on. The first command waits until it has booted."""
        self.link.run("link set eth0 up", "route replace default via " + self.gateway)
        for group in self.groups:
            make_cgroup(group)
        variables = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DISK": self.disk_path, "PLACE": self.place, "MACHINE": self.name,
                     "SHELF": self.shelf, "PACKAGES": self.packages, "TREES": " ".join(self.trees),
                     "FOR_KUBELET": "yes" if self.for_kubelet else "", "SHARES": "".join(self.lab.shares)}
        enter = "".join("echo $$ >%s/cgroup.procs; " % shlex.quote(group) for group in self.groups) + 'umask 022; exec "$@"'
        self.process = subprocess.Popen(
            ["sh", "-ec", enter, "sh", "setpriv", "--pdeathsig", "KILL", *self.link.prefix, "unshare", "--mount", "--pid", "--uts", "--ipc",
             "--cgroup", "--fork", "--kill-child", os.path.join(disks.HERE, "boot")],
            env=variables, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)
        said = ""
        while (line := self.process.stdout.readline()) != "ready\n":
            assert line, "%s did not boot: %s" % (self.name, said)
            said += line
        self.pid = int(leftovers.read_proc(self.process.pid, "task/%d/children" % self.process.pid))

    def wait_until_up(self):
        if self.is_up:
            return
        assert self.pid, self.name + " is off"
        inside = ["nsenter", "--target=%d" % self.pid, "--mount", "--pid", "systemctl", "is-system-running"]
        wait_for(lambda: subprocess.run(inside, capture_output=True, text=True, check=False).stdout.strip() in ("running", "degraded"),
                 self.name + " to boot", PATIENCE)
        self.is_up = True

    def wait_until_off(self):
        self.process.wait(PATIENCE)
        self.process.stdout.close()
        self.process = self.pid = None
        self.is_up = False
        self.close_connections()
        for group in self.groups:
            wait_for(lambda group=group: leftovers.remove_cgroup(group) or not os.path.exists(group), "the end of " + group)

    def power_off(self):
        """A shutdown, as `systemctl poweroff` does it."""
        self.wait_until_up()
        self.look_for_crashes()
        subprocess.run(["nsenter", "--target=%d" % self.pid, "--mount", "--pid", "systemctl", "poweroff"], capture_output=True, check=False)
        self.wait_until_off()
        self.link.run("link set eth0 down")

    def reboot(self):
        self.power_off()
        self.start()

    def cut_power(self):
        """Nothing more reaches the network or the disk. What was not synced is lost."""
        self.look_for_crashes()
        self.link.run("link set eth0 down")
        root = os.open("/proc/%d/root" % self.pid, os.O_RDONLY)
        try:
            fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        finally:
            os.close(root)
        self.kill()
        subprocess.run([*self.link.prefix, "ss", "--kill", "--tcp", "state", "all"], capture_output=True, check=False)

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, signal.SIGKILL)
        for group in self.groups:  # a frozen process of version 1 does not die
            for folder, _, files in os.walk(group):
                if "freezer.state" in files:
                    with contextlib.suppress(OSError), open(os.path.join(folder, "freezer.state"), "w", encoding="ascii") as state:
                        state.write("THAWED")
        self.wait_until_off()

    # ---- commands ----

    def ssh(self, user="root"):
        """The command that logs in. All commands of a user share one connection, until log_out()."""
        return ["ssh", "-F", "none", "-i", self.lab.key, "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "LogLevel=ERROR",
                "-o", "UserKnownHostsFile=/dev/null", "-o", "ControlMaster=auto", "-o", "ControlPersist=%d" % PATIENCE,
                "-o", "ControlPath=%s/ssh-%s" % (self.place, user), "%s@%s" % (user, self.address)]

    def log_out(self, user):
        subprocess.run([*self.ssh(user), "-O", "exit"], capture_output=True, check=True)

    def close_connections(self):
        for name in os.listdir(self.place):
            if name.startswith("ssh-"):  # its connection would wait for an answer
                subprocess.run([*self.ssh(name.removeprefix("ssh-")), "-O", "exit"], capture_output=True, check=False)

    def run(self, script, user="root", timeout=PATIENCE):
        """(exit status, output) of a script for `bash -e`, by ssh and without a terminal."""
        self.wait_until_up()
        # A program that the script leaves in the background keeps the file open, and not the connection.
        command = 'out=$(mktemp); bash -ec %s >"$out" 2>&1; status=$?; cat "$out"; rm "$out"; exit $status' % shlex.quote(script)
        with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output:
            status = subprocess.run([*self.ssh(user), command], stdin=subprocess.DEVNULL, stdout=output, stderr=output, timeout=timeout,
                                    check=False).returncode
            output.seek(0)
            return status, output.read()

    def check(self, script, user="root", timeout=PATIENCE):
        """The output of a script that must end with 0."""
        status, output = self.run(script, user, timeout)
        assert status == 0, "%s@%s: %s\nended with %d:\n%s" % (user, self.name, script, status, output)
        return output

    def wait(self, script, user="root", timeout=120):
        """Repeats a script until it ends with 0, and returns its output."""
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            status, output = self.run(script, user)
            if status == 0:
                return output
            time.sleep(0.25)
        return self.check(script, user)

    def put(self, path, target):
        """Copies a file or a folder of the host into the machine. It belongs to root there."""
        disks.run("cp", "-R", "--preserve=mode,links", path, "/proc/%d/root%s" % (self.pid, target))

    def install(self, *others):
        """Installs the package `meseta` of this checkout, and others from the shelf. It starts nothing."""
        return self.check("apt-get -q update; apt-get -q install -y --no-install-recommends /srv/meseta/meseta_*.deb " + " ".join(others))

    def install_released(self, *others):
        """The same for the last release, whose packages stay in /root/released. The machine must have this host's Debian."""
        with self.lab.outside():
            self.put(os.path.dirname(disks.make_released_package()), "/root/released")
        names = " ".join(["/root/released/meseta_*.deb", *others])
        return self.check("apt-get -q update; apt-get -q install -y --no-install-recommends " + names)

    def read_logs(self):
        """The journal of all boots, and the daemons' own warnings."""
        script = "journalctl --no-pager --merge -o short-precise; tail -n 200 /var/log/mesos/*.WARNING"
        return subprocess.run(["nsenter", "--target=%d" % self.pid, "--mount", "--pid", "sh", "-c", script], capture_output=True,
                              text=True, errors="replace", check=False).stdout

    def look_for_crashes(self):
        crashes.search(self.read_logs(), "the journal of " + self.name)


class Lab:
    """The machines of one test. While it is open, the test itself is on their bridge."""

    def __init__(self):
        self.machines = []
        self.shares = []  # lines for the script `boot`
        self.stack = contextlib.ExitStack()
        self.place = self.key = self.network = None

    def __enter__(self):
        self.place = tempfile.mkdtemp(prefix="meseta-lab-", dir="/tmp")  # short, for the paths of sockets
        self.stack.callback(shutil.rmtree, self.place)
        self.key = os.path.join(self.place, "key")
        disks.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key)
        return self

    def __exit__(self, *_):
        self.stack.close()

    @contextlib.contextmanager
    def outside(self):
        """Leaves the bridge for a while, to reach the package registries."""
        if self.network is None:
            yield
            return
        with self.network.inside(netns.Machine(0, self.network.home)):
            yield

    def share(self, folder, target, is_writable=False):
        """Machines that start from now on have this folder of the host at `target`, as they would from a file server."""
        self.shares.append(f"{'rw' if is_writable else 'ro'} {target} {folder}\n")

    def share_python(self) -> None:
        """Machines that start from now on can run environments of the tests' Python. Their own `python3` stays Debian's."""
        if sys.base_prefix != "/usr":
            self.share(sys.base_prefix, sys.base_prefix)

    def boot(self, name, release=None, cgroups=2, has_clone=False, for_kubelet=False, has_cpuset=False, is_bare=False):
        """A new machine, by default of this host's Debian. With `has_clone`, ann has built this checkout there, in disks.CLONE.
        With `for_kubelet`, it can run a node of Kubernetes. `has_cpuset` adds only that tree to version 1 of cgroups.
        With `is_bare`, it lacks the libraries that Meseta's package depends on."""
        assert cgroups == 1 or not for_kubelet, "for_kubelet needs cgroups=1"
        release = release or disks.read_own_release()
        trees = KUBELET_TREES if for_kubelet or has_cpuset else VERSION_1_TREES if cgroups == 1 else []
        if not has_version_1(trees):
            pytest.skip("this kernel's controllers are not in version 1 of cgroups")
        with self.outside():
            shelf = disks.make_shelf(release, "shelf-kubelet.txt") if for_kubelet else disks.make_shelf(release)
            make = disks.make_builder if has_clone else disks.make_disk if is_bare or for_kubelet else disks.make_disk_with_libraries
            disk = make(release)
        self.network = self.network or self.stack.enter_context(netns.Network())
        machine = Machine(self, name, release, trees, disk, shelf, for_kubelet)
        self.machines.append(machine)
        self.stack.callback(self.remove, machine)
        self.write_hosts()
        machine.start()
        self.hand_out_key(machine)
        return machine

    def write_hosts(self):
        for each in self.machines:
            others = "".join("%s\t%s\n" % (other.address, other.name) for other in self.machines if other is not each)
            each.write("/etc/hosts", HOSTS % each.name + others)

    def move(self, gateway, addresses):
        """Moves running machines into another subnet of 256 addresses, on the same bridge. `addresses` has the new one of each."""
        disks.run("ip", "address", "add", gateway + "/24", "dev", "bridge0")
        for machine in addresses:
            machine.close_connections()
        for machine, address in addresses.items():
            machine.link.run(f"address del {machine.address}/24 dev eth0", f"address add {address}/24 dev eth0",
                             "route replace default via " + gateway)
            machine.address, machine.gateway = address, gateway
        self.write_hosts()

    def hand_out_key(self, machine):
        """Every user can log in on every machine, also from another one."""
        for owner, home in (0, "/root"), (1000, "/home/ann"), (1001, "/home/bob"):
            folder = "/proc/%d/root%s/.ssh" % (machine.pid, home)
            os.makedirs(folder, 0o700, exist_ok=True)
            for path in folder, shutil.copy(self.key, folder + "/id_ed25519"), shutil.copy(self.key + ".pub", folder + "/authorized_keys"):
                os.chown(path, owner, owner)
        disks.run("sync", "-f", "/proc/%d/root/etc" % machine.pid)

    @staticmethod
    def remove(machine):
        if machine.pid:
            machine.look_for_crashes()
            machine.kill()
        for group in machine.groups:
            leftovers.remove_cgroup(group)
        os.close(machine.disk)
