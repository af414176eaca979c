#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Stands in for the program `docker`: it writes down how it is called, and runs containers as plain processes.

    docker_stand_in.py FOLDER -H SOCKET run ...     as a script calls it that a test makes (make)

FOLDER/calls has a line of JSON for each call: its words, HOME, and the lines of its --env-file. FOLDER/images/NAME says
that an image is there; a name with "none" cannot be pulled, and for one with "hang" the engine does not answer. While
FOLDER/away is there, every call fails, with the file's text if it has any. If that is "hang", calls wait instead, as on a
socket that systemd holds. A container of an image with "live" goes on meanwhile, as with live-restore, but its client
fails, unless the text is "closing". While FOLDER/slow is there, `inspect` of a container waits.
"""

import fcntl
import json
import os
import re
import signal
import subprocess
import sys
import time

VALUES = {"--cpu-shares", "--cpu-quota", "--memory", "--memory-reservation", "--oom-score-adj", "-e", "-v", "--net", "--hostname", "-p",
          "--entrypoint", "--name", "--label", "--env-file"}


def make(folder):
    """The path of a program that calls this one with that folder."""
    os.makedirs(folder + "/images")
    os.makedirs(folder + "/containers")
    path = folder + "/docker"
    with open(path, "w", encoding="utf-8") as file:
        file.write("#!/bin/sh\nexec %s %s %s \"$@\"\n" % (sys.executable, os.path.abspath(__file__), folder))
    os.chmod(path, 0o755)
    return path


def read_calls(folder, kind=None):
    try:
        with open(folder + "/calls", encoding="utf-8") as file:
            calls = [json.loads(line) for line in file]
    except FileNotFoundError:
        return []
    return [call for call in calls if kind is None or kind in call["words"][:4]]


class Engine:
    def __init__(self, folder):
        self.folder = folder

    def fail(self, text, status=1):
        print(text, file=sys.stderr, flush=True)
        sys.exit(status)

    def path(self, name):
        return "%s/containers/%s" % (self.folder, name)

    def read(self, name):
        try:
            with open(self.path(name), encoding="utf-8") as file:
                return json.load(file)
        except (FileNotFoundError, ValueError):
            self.fail("Error: %s is not known" % name)  # each engine has its own words

    def write(self, name, **state):
        with open(self.path(name) + ".new", "w", encoding="utf-8") as file:
            json.dump(state, file)
        os.rename(self.path(name) + ".new", self.path(name))

    def inspect(self, kind, name, *more):
        if kind == "--format":
            for one in more:
                print(self.read(one)["Pid"], "/" + one)
            return
        if kind == "--type=image":
            if "hang" in name:
                time.sleep(1000)
            if not os.path.exists("%s/images/%s" % (self.folder, name)):
                self.fail("Error: No such image: " + name)
            print("[{}]")
            return
        while os.path.exists(self.folder + "/slow"):
            time.sleep(0.02)
        state = self.read(name)
        print(json.dumps([{"Id": "0", "Name": "/" + name, "State": state, "NetworkSettings": {
            "IPAddress": "", "Networks": {"net": {"IPAddress": "192.0.2.7"}}}}]))

    def pull(self, name):
        if "none" in name:
            self.fail("Error response from daemon: manifest for %s not found" % name)
        time.sleep(1000 if "slow" in name else 0)
        with open("%s/images/%s" % (self.folder, name), "w", encoding="utf-8"):
            pass

    def run(self, *words):
        options, at = {}, 0
        while words[at].startswith("-"):
            if words[at] in VALUES:
                options.setdefault(words[at], []).append(words[at + 1])
                at += 1
            at += 1
        name = options["--name"][0]
        if "refused" in words[at]:
            self.fail("docker: Error response from daemon: invalid image.\nSee 'docker run --help'.", 125)
        sandbox = next(v.split(":")[0] for v in options["-v"] if v.endswith(":/mnt/mesos/sandbox"))
        command = [*options.get("--entrypoint", []), *words[at + 1:]]
        if "live" in words[at] and os.fork() != 0:
            while not os.path.exists(self.path(name)):
                time.sleep(0.02)
            self.attach(name)
        process = subprocess.Popen(command, cwd=sandbox, start_new_session=True, env={"PATH": os.environ["PATH"], **self.variables(options)})
        self.write(name, Pid=process.pid, Running=True, ExitCode=0, OOMKilled=False, StartedAt="2026-01-01T00:00:00Z")
        status = process.wait()
        status = status if status >= 0 else 128 - status
        self.write(name, Pid=0, Running=False, ExitCode=status, OOMKilled="oom" in words[at], StartedAt="2026-01-01T00:00:00Z")
        sys.exit(status)

    def attach(self, *words):
        while self.read_away() in (None, "closing"):
            state = self.read(words[-1])
            if not state["Running"]:
                sys.exit(state["ExitCode"])
            time.sleep(0.02)
        self.fail("error waiting for container: unexpected EOF", 125)

    def read_away(self):
        try:
            with open(self.folder + "/away", encoding="utf-8") as file:
                return file.read()
        except FileNotFoundError:
            return None

    def variables(self, options):
        lines = []
        for path in options.get("--env-file", []):
            with open(path, encoding="utf-8") as file:
                lines += file.read().splitlines()
        return dict(line.split("=", 1) for line in lines + options.get("-e", []))

    def stop(self, _, seconds, name):
        pid = self.read(name)["Pid"]
        if pid > 0:
            os.kill(pid, signal.SIGTERM)
            deadline = time.monotonic() + int(seconds)
            while self.read(name)["Running"]:
                if time.monotonic() >= deadline:
                    os.killpg(pid, signal.SIGKILL)
                time.sleep(0.02)

    def rm(self, *words):
        state = self.read(words[-1])
        if state["Pid"] > 0:
            os.killpg(state["Pid"], signal.SIGKILL)
        os.unlink(self.path(words[-1]))

    def ps(self, *words):
        kind, _, value = (words[words.index("--filter") + 1] if "--filter" in words else "name=").partition("=")
        for name in os.listdir(self.folder + "/containers"):
            if value in (name if kind == "name" else self.labels(name)):
                print(name)

    def labels(self, name):
        """Those of the call that started the container."""
        runs = [call["words"] for call in read_calls(self.folder, "run") if name in call["words"]]
        return [value for words in runs for option, value in zip(words, words[1:]) if option == "--label"]

    def exec(self, *words):
        at = 0
        while words[at].startswith("-"):
            at += 2 if words[at] in VALUES else 1
        self.read(words[at])
        sys.exit(subprocess.run(words[at + 1:], check=False).returncode)

    def update(self, *_):
        pass


def main():
    folder, words = sys.argv[1], sys.argv[2:]
    call = {"words": words, "home": os.environ.get("HOME")}
    if "--env-file" in words:
        with open(words[words.index("--env-file") + 1], encoding="utf-8") as file:
            call["variables"] = file.read().splitlines()
    with open(folder + "/calls", "a", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.write(json.dumps(call) + "\n")
    engine = Engine(folder)
    while (away := engine.read_away()) == "hang":
        time.sleep(0.02)
    if away is not None:
        engine.fail(away or "Cannot connect to the Docker daemon at %s. Is the docker daemon running?" % words[1], 125 if "run" in words else 1)
    assert words[0] == "-H" and re.match("[a-z]+$", words[2]), words
    getattr(engine, words[2])(*words[3:])


if __name__ == "__main__":
    main()
