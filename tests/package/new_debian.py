# SPDX-License-Identifier: Apache-2.0
"""A new Debian system for a test, with namespaces of its own: nothing that happens in it reaches the machine.

What debootstrap makes is kept in build/new-debian-*, with the archives of the
packages that the tests install: a system itself has no network but loopback. What it writes is in memory, and gone
when it ends.
"""

import fcntl
import hashlib
import os
import shutil
import subprocess
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PLACE = os.path.join(ROOT, "build")
TIMEOUT = 3600.0
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root",
               "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
ISOLATED = ["unshare", "--mount", "--propagation", "private"]
TRUST = "/etc/ssl/certs/ca-certificates.crt"
# A system with the machine's network trusts whom the machine trusts. Java has a store of its own for that, and installing
# Java makes a new one.
JAVA_TRUST = "/etc/ssl/certs/java/cacerts"
SHARED = {"PIP_CERT": TRUST, "NODE_EXTRA_CA_CERTS": TRUST}
if os.path.exists(JAVA_TRUST):
    SHARED["MAVEN_OPTS"] = "-Djavax.net.ssl.trustStore=/etc/ssl/machine-cacerts"

# Runs as the first process of the namespaces. It reaps what loses its parent, as an init does. The system's root is
# changed by pivot_root: who joins a mount namespace comes out of a chroot, and agents and tests do join some.
START = r"""
set -e
mount --make-rprivate /
cd "$2"
mkdir base upper work root
mount --bind "$1" base
mount -t overlay -o "lowerdir=base,upperdir=upper,workdir=work" overlay root
cd root
mount -t proc proc proc
mount -t sysfs sysfs sys
if [ "$3" = shared ]; then
    mount --rbind /sys/fs/cgroup sys/fs/cgroup
    cp --remove-destination /etc/resolv.conf etc/resolv.conf
    [ ! -f "$4" ] || cp "$4" "etc/ssl/certs/ca-certificates.crt"
    [ ! -f "$5" ] || cp "$5" etc/ssl/machine-cacerts
else
    ip link set lo up
fi
mount -t tmpfs -o mode=755 dev dev
mknod -m 666 dev/null c 1 3
mknod -m 666 dev/zero c 1 5
mknod -m 666 dev/full c 1 7
mknod -m 666 dev/random c 1 8
mknod -m 666 dev/urandom c 1 9
mknod -m 666 dev/tty c 5 0
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin
ln -s fd/1 dev/stdout
ln -s fd/2 dev/stderr
mkdir -m 1777 dev/shm
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
mount -t tmpfs -o mode=755 run run
hostname new-debian
echo "127.0.0.1 localhost new-debian" >etc/hosts
mkdir old
pivot_root . old
exec /bin/sh -ec 'cd /; umount -l /old; rmdir /old; echo ready; while :; do sleep 1000 & wait $!; done'
"""


def run(command, **options):
    """Runs a command and fails with what it said."""
    result = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            encoding="utf-8", errors="replace", timeout=TIMEOUT, check=False, **options)
    assert result.returncode == 0, "%s\n%s" % (" ".join(command), result.stdout)
    return result.stdout


def read_release():
    """This machine's Debian, by its name: a package fits the Debian that built it."""
    with open("/etc/os-release", encoding="utf-8") as file:
        for line in file:
            if line.startswith("VERSION_CODENAME="):
                return line.partition("=")[2].strip().strip('"')
    raise AssertionError("/etc/os-release names no release")


def build_package():
    """The path of the package, built as `make deb` does."""
    path = run([os.path.join(ROOT, "packaging", "build-deb")]).strip().splitlines()[-1]
    return os.path.join(ROOT, path)


def make_base(name, fill):
    """A directory with a minimal Debian, made by `fill` where it is not there yet."""
    base = os.path.join(PLACE, "new-debian-" + name)
    os.makedirs(PLACE, exist_ok=True)
    with open(base + ".lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.isdir(base):
            shutil.rmtree(base + ".part", ignore_errors=True)
            fill(base + ".part")
            os.rename(base + ".part", base)
    return base


def make_bare_base(release):
    """As a new machine of that release, with git for the clone, and sudo."""
    def fill(part):
        # Its mounts, if it makes any, end with the namespace.
        run(ISOLATED + ["debootstrap", "--variant=minbase", "--include=git,ca-certificates,sudo", release, part,
                        "http://deb.debian.org/debian"])
        # Debian's installer adds this suite, and debootstrap does not. Only there Debian 12 has clang-22.
        with open(os.path.join(part, "etc/apt/sources.list"), "a", encoding="utf-8") as file:
            file.write("deb http://deb.debian.org/debian-security %s-security main\n" % release)
    return make_base("stock-" + release, fill)


def make_package_base(package, debian_packages):
    """The same of this machine's release, with the archives of all that `package` and the others need."""
    def fill(part):
        run(["cp", "-a", make_bare_base(read_release()), part])
        with open(os.path.join(part, "etc/dpkg/dpkg.cfg.d/fast"), "w", encoding="utf-8") as file:
            file.write("force-unsafe-io\n")
        shutil.copy(package, os.path.join(part, "root", "package.deb"))
        inside = ISOLATED + ["chroot", part, "env", "-i"] + ["%s=%s" % pair for pair in ENVIRONMENT.items()]
        run(inside + ["apt-get", "-q", "update"])
        for wanted in ["/root/package.deb"] + debian_packages:
            run(inside + ["apt-get", "-q", "install", "-y", "--download-only", wanted])
        os.unlink(os.path.join(part, "root", "package.deb"))

    depends = run(["dpkg-deb", "--field", package, "Depends"])
    key = hashlib.sha256(repr((depends, debian_packages)).encode()).hexdigest()[:12]
    return make_base(key, fill)


class NewDebian:
    """One such system. run() runs a shell script in it as root; close() ends it.

    With `is_shared` it has the machine's network, its trust in registries, and its control groups: that is for what
    installs and tests Meseta from its sources."""

    def __init__(self, base, place, is_shared=False):
        self.is_shared = is_shared
        separate = ["--mount", "--pid", "--ipc", "--uts"] + ([] if is_shared else ["--net"])
        # The system ends with who started it, however that ends.
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "unshare"] + separate + ["--fork", "--kill-child", "bash", "-c", START, "start", base, place,
             "shared" if is_shared else "alone", TRUST, JAVA_TRUST],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        lines = []
        for line in self.process.stdout:
            if line == "ready\n":
                break
            lines.append(line)
        else:
            raise AssertionError("no new Debian: %s" % "".join(lines))
        with open("/proc/%d/task/%d/children" % (self.process.pid, self.process.pid), encoding="utf-8") as file:
            self.pid = int(file.read().split()[0])
        self.enter = ["nsenter", "--target=%d" % self.pid] + separate

    def run(self, script, timeout=TIMEOUT, output=subprocess.PIPE, **environment):
        """(exit status, output) of a script for bash -e. `output` may be a file instead."""
        variables = {**ENVIRONMENT, **(SHARED if self.is_shared else {}), **environment}
        result = subprocess.run(
            self.enter + ["/usr/bin/env", "-i", "--chdir=/root"] + ["%s=%s" % pair for pair in variables.items()] +
            ["bash", "-ec", script], stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT,
            encoding="utf-8", errors="replace", timeout=timeout, check=False)
        return result.returncode, result.stdout

    def check(self, script, **options):
        """The output of a script that must end with 0."""
        status, output = self.run(script, **options)
        assert status == 0, "%s\nended with %d:\n%s" % (script, status, output)
        return output

    def start_as(self, user, script, **environment):
        """Starts a script for sh -e as the user of that number. It needs no other program of the system."""
        return subprocess.Popen(self.enter + ["--setuid=%d" % user, "--setgid=%d" % user, "/bin/sh", "-ec", script],
                                env={"PATH": ENVIRONMENT["PATH"], **environment}, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")

    def put(self, path, target):
        """Copies a file of this machine into the system."""
        with open(path, "rb") as file:
            subprocess.run(self.enter + ["/bin/cp", "/dev/stdin", target], stdin=file, check=True)

    def clone(self, target):
        """A clean clone of what is committed here."""
        with tempfile.NamedTemporaryFile(suffix=".bundle") as bundle:
            run(["git", "-C", ROOT, "bundle", "create", "--quiet", bundle.name, "HEAD"])
            self.put(bundle.name, "/root/meseta.bundle")
        self.check('git clone --quiet /root/meseta.bundle "$TARGET" && rm /root/meseta.bundle', TARGET=target)

    def close(self):
        if self.process.poll() is None:
            os.kill(self.pid, 9)  # the first process: all others end with it
        self.process.stdout.close()
        self.process.wait(30)
