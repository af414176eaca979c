# SPDX-License-Identifier: Apache-2.0
"""Real engines of our own: a Docker daemon on a socket in a folder, and podman, which has no daemon. Each has an image
`busybox`, made here. A daemon lives in the network of who starts it (netns.py), so that its bridge and rules go with that."""

import json
import os
import shutil
import subprocess
import tarfile
import time
import uuid

import harness
import leftovers

PROGRAMS = ("cat", "echo", "env", "httpd", "id", "kill", "ls", "nc", "ps", "pwd", "sh", "sleep", "touch", "true", "wget")


def make_root(path):
    """An archive with busybox under a few names."""
    with tarfile.open(path, "w") as archive:
        for folder in ("bin", "tmp", "etc"):
            member = tarfile.TarInfo(folder)
            member.type, member.mode = tarfile.DIRTYPE, 0o1777 if folder == "tmp" else 0o755
            archive.addfile(member)
        archive.add("/bin/busybox", "bin/busybox")
        for name in PROGRAMS:
            member = tarfile.TarInfo("bin/" + name)
            member.type, member.linkname = tarfile.SYMTYPE, "busybox"
            archive.addfile(member)


class Docker:
    """Containers get their control groups below one that is ours."""

    def __init__(self, folder, driver="vfs", data=None):
        self.folder, self.driver, self.data = folder, driver, data or folder + "/data"
        self.socket = folder + "/docker.sock"
        self.program = shutil.which("docker")
        self.cgroup = "meseta-docker-" + uuid.uuid4().hex[:8]
        self.process = None
        os.makedirs(folder, exist_ok=True)
        self.start()
        make_root(folder + "/root.tar")
        self("import", "--change=CMD [\"/bin/echo\", \"of the image\"]", folder + "/root.tar", "busybox")

    @staticmethod
    def is_there():
        return shutil.which("dockerd") is not None and shutil.which("docker") is not None

    def start(self):
        with open(self.folder + "/daemon.json", "w", encoding="utf-8") as file:
            json.dump({"deprecated-key-path": self.folder + "/key.json"}, file)
        command = ["dockerd", "--config-file=%s/daemon.json" % self.folder, "--host=unix://" + self.socket, "--data-root=" + self.data, "--exec-root=%s/exec" % self.folder,
                   "--pidfile=%s/pid" % self.folder, "--cgroup-parent=/" + self.cgroup, "--live-restore", "--storage-driver=" + self.driver]
        with open(self.folder + "/log", "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        harness.wait_for(lambda: self.process.poll() is not None or self.call("version").returncode == 0, 60, "the Docker engine")
        if self.process.poll() is not None:
            with open(self.folder + "/log", encoding="utf-8") as log:
                raise AssertionError("dockerd ended:\n" + log.read()[-4000:])

    def call(self, *words):
        environment = {**os.environ, "HOME": self.folder}
        return subprocess.run([self.program, "-H", "unix://" + self.socket, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              env=environment, timeout=120, check=False)

    def __call__(self, *words):
        result = self.call(*words)
        assert result.returncode == 0, (words, result.stderr)
        return result.stdout

    @property
    def flags(self):
        return {"containerizers": "docker,mesos", "docker": self.program, "docker_socket": self.socket}

    def names(self, *options):
        return self("ps", "--format", "{{.Names}}", *options).split()

    def stop(self):
        self.process.terminate()
        self.process.wait(60)

    def close(self):
        for name in self.names("-a"):
            self.call("rm", "-f", "-v", name)
        self.stop()
        for point in reversed(leftovers.find_mounts_below(self.folder)):
            subprocess.run(["umount", "-l", point], check=False)
        remove_cgroups(self.cgroup)
        shutil.rmtree(self.folder, ignore_errors=True)


class Podman(Docker):
    @staticmethod
    def is_there():
        return shutil.which("podman") is not None

    def start(self):
        """All that it would keep elsewhere is in the folder. (A machine may not raise limits.)"""
        with open(self.folder + "/containers.conf", "w", encoding="utf-8") as file:
            file.write('[containers]\ndefault_ulimits=["nofile=1024:1024","nproc=1024:1024"]\ncgroups="enabled"\n'
                       '[engine]\ncgroup_manager="cgroupfs"\nruntime="runc"\nevents_logger="file"\ntmp_dir="%s/tmp"\n' % self.folder)
        with open(self.folder + "/storage.conf", "w", encoding="utf-8") as file:
            file.write('[storage]\ndriver="vfs"\nrunroot="%s/run"\ngraphroot="%s/data"\n' % (self.folder, self.folder))
        self.program = self.folder + "/podman"
        with open(self.program, "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\nexport CONTAINERS_CONF=%s/containers.conf CONTAINERS_STORAGE_CONF=%s/storage.conf\n"
                       "exec podman \"$@\"\n" % (self.folder, self.folder))
        os.chmod(self.program, 0o755)

    def call(self, *words):
        return subprocess.run([self.program, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)

    def stop(self):
        remove_cgroups("libpod_parent")


def remove_cgroups(name):
    """What the engine leaves of its own group when no container is in it."""
    deadline = time.monotonic() + 5
    while time.monotonic() < deadline and leftovers.find_cgroups(name):
        for path in leftovers.find_cgroups(name):
            leftovers.remove_cgroup(path)
