# SPDX-License-Identifier: Apache-2.0
"""New systems that have never seen Meseta, for the static programs, and a web server on their loopback."""

import os
import shutil
import subprocess
import sys
import tempfile

import new_debian
from new_debian import ISOLATED, run

SECONDS = 600
JANE = 1000
# What a user needs to download and unpack, and a module for host names that static programs must not load.
PACKAGES = "wget,xz-utils,libnss-myhostname"

SERVER = """
import http.server, os, ssl, sys
os.chdir(sys.argv[1])
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), http.server.SimpleHTTPRequestHandler)
if len(sys.argv) > 2:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*sys.argv[2:])
    server.socket = context.wrap_socket(server.socket, server_side=True)
print(server.server_port, flush=True)
server.serve_forever()
"""


def make_debian(release):
    def fill(part):
        run(ISOLATED + ["debootstrap", "--variant=minbase", "--include=" + PACKAGES, release, part, "http://deb.debian.org/debian"])
    return new_debian.make_base("plain-" + release, fill)


def make_busybox():
    """One program, and not even /etc/passwd."""
    def fill(part):
        for folder in ("bin", "dev", "etc", "proc", "run", "sys", "tmp"):
            os.makedirs(os.path.join(part, folder))
        os.chmod(os.path.join(part, "tmp"), 0o1777)
        shutil.copy("/bin/busybox", os.path.join(part, "bin"))
        run(["chroot", part, "/bin/busybox", "--install", "-s", "/bin"])
    return new_debian.make_base("busybox", fill)


def fetch_qemu():
    """The path of Debian 13's static qemu-aarch64. That of Debian 12 refuses CLONE_PIDFD."""
    def fill(part):
        run(["cp", "-a", make_debian("trixie"), part + "-root"])
        try:
            run(ISOLATED + ["chroot", part + "-root", "sh", "-ec", "apt-get -q update; apt-get -q download qemu-user;"
                            "dpkg-deb --fsys-tarfile qemu-user_*.deb | tar -x -C tmp ./usr/bin/qemu-aarch64"])
            os.rename(part + "-root/tmp/usr/bin", part)
        finally:
            shutil.rmtree(part + "-root")
    return os.path.join(new_debian.make_base("qemu", fill), "qemu-aarch64")


class System:
    """A new system without a network, and its ordinary user, whose commands start in her home."""

    def __init__(self, name):
        base = make_busybox() if name == "busybox" else make_debian(name)
        self.place = tempfile.mkdtemp(prefix="meseta-static-")
        self.debian = new_debian.NewDebian(base, self.place)
        self.processes = []
        if name == "busybox":
            self.check("rm /etc/hosts", user=0)
        else:
            self.check("useradd --uid %d jane; sed -i -E 's/^(passwd|group):.*/\\1: compat/; s/^hosts:.*/hosts: myhostname files/'"
                       " /etc/nsswitch.conf" % JANE, user=0)
        self.check("mkdir -p /home/jane; chown %d /home/jane" % JANE, user=0)

    def path(self, inside):
        return "/proc/%d/root%s" % (self.debian.pid, inside)

    def start(self, script, user=JANE):
        self.processes.append(self.debian.start_as(user, "cd; " + script, HOME="/home/jane" if user == JANE else "/"))
        return self.processes[-1]

    def run(self, script, **options):
        process = self.start(script, **options)
        output = process.communicate(timeout=SECONDS)[0]
        return process.returncode, output

    def check(self, script, **options):
        status, output = self.run(script, **options)
        assert status == 0, "%s\nended with %d:\n%s\n%s" % (script, status, output, self.run("tail -n 20 /tmp/mesos-local-*/*/log", user=0)[1])
        return output

    def start_local(self, script, **options):
        """Starts a mesos-local, and waits until it is ready."""
        process, said = self.start(script, **options), ""
        for line in process.stdout:
            said += line
            if line.startswith("Ready"):
                return process
        raise AssertionError(said)

    def serve(self, folder, *certificate_and_key):
        """The port of a web server for a folder of this machine."""
        self.processes.append(subprocess.Popen(
            ["nsenter", "--target=%d" % self.debian.pid, "--net", "setpriv", "--pdeathsig", "KILL", sys.executable, "-c", SERVER,
             folder, *certificate_and_key], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        return int(self.processes[-1].stdout.readline())

    def close(self):
        self.debian.close()
        for process in self.processes:
            process.kill()
            process.wait()
            process.stdout.close()
        shutil.rmtree(self.place)
