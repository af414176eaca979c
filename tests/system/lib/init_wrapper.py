# SPDX-License-Identifier: Apache-2.0
"""Runs mesos-init-wrapper with an /etc of its own, and mocks of the daemons."""

import json
import os
import socket
import subprocess

from harness import ROOT

WRAPPER = os.path.join(ROOT, "packaging", "mesos-init-wrapper")
# Tells what it was started with, and as which process.
PROGRAM = """#!/usr/bin/python3
import json, os, resource, sys
print("a line to stdout", flush=True)
print("a line to stderr", file=sys.stderr, flush=True)
with open(%r, "w") as file:
    json.dump({"name": sys.argv[0], "arguments": sys.argv[1:], "environment": dict(os.environ), "pid": os.getpid(),
               "files": resource.getrlimit(resource.RLIMIT_NOFILE)[0], "files_hard": resource.getrlimit(resource.RLIMIT_NOFILE)[1]}, file)
"""
# Stands in for logger(1): appends what it is given, with its arguments, to a file.
LOGGER = """#!/bin/sh
while IFS= read -r line; do echo "$* $line" >>%s; done
"""


class Etc:
    def __init__(self, root):
        self.root = str(root)
        self.told = os.path.join(self.root, "told.json")
        self.logged = os.path.join(self.root, "logged")
        for name in ("mesos-master", "mesos-slave", "mesos-marathon"):
            self.write_script("usr/sbin/" + name, PROGRAM % self.told)
        self.write_script("bin/logger", LOGGER % self.logged)
        self.write("etc/mesos-master/?no-logger", "")
        self.write("etc/mesos-slave/?no-logger", "")

    def write(self, path, text):
        full = os.path.join(self.root, path)
        os.makedirs(os.path.dirname(full), exist_ok=True)
        with open(full, "w", encoding="utf-8") as file:
            file.write(text)
        return full

    def write_script(self, path, text):
        os.chmod(self.write(path, text), 0o755)

    def remove(self, path):
        os.unlink(os.path.join(self.root, path))

    def make_system_log(self):
        os.mkdir(os.path.join(self.root, "dev"))
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as log:
            log.bind(os.path.join(self.root, "dev/log"))

    def start(self, *arguments, **environment):
        path = os.path.join(self.root, "bin") + ":" + os.environ["PATH"]
        return subprocess.Popen([WRAPPER, "--root=" + self.root, *arguments], env={"PATH": path, **environment},
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def run(self, role, **environment):
        """What the program was started with."""
        process = self.start(role, **environment)
        self.stdout, self.stderr = process.communicate(timeout=20)
        assert process.returncode == 0, self.stderr
        with open(self.told, encoding="utf-8") as file:
            told = json.load(file)
        assert told["pid"] == process.pid  # services know the program by the pid that they started
        return told

    def arguments(self, role, **environment):
        return self.run(role, **environment)["arguments"]


def install_anew(etc):
    subprocess.run([os.path.join(ROOT, "packaging", "first-settings"), etc.root], check=True)
