# SPDX-License-Identifier: Apache-2.0
"""Runs commands as root on this machine, or on another by the system's ssh, with the user's own keys and settings."""

import contextlib
import getpass
import json
import os
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

STEPS = Path(__file__).with_name("node.sh").read_text("utf-8")
SSH_FAILED = 255
# What ssh says, and the remedy. The first that fits counts.
SSH_REMEDIES = {
    "IDENTIFICATION HAS CHANGED": "Its host key is not the one that ssh knows. Find out why. If the machine was reinstalled, "
                                  "remove the former key with `ssh-keygen -R`, and run `ssh {0}` once.",
    "Host key verification failed": "ssh does not know its host key. Run `ssh {0}` once, and compare the fingerprint.",
    "Permission denied": "It refuses your login. Run `ssh-copy-id {0}`, or name another account as USER@HOST.",
    "Could not resolve": "Its name is unknown here. Correct it, or give the address.",
    "": "It is down, or ssh does not reach it. Start it, and try `ssh {0}`.",
}


class Failure(Exception):
    """Ends the command. The text has the cause and the remedy."""


class Machine:
    """`destination` is what ssh takes, or None for this machine. `facts` is what node.sh has last described."""

    last_password = ""

    def __init__(self, destination: str | None, stack: contextlib.ExitStack) -> None:
        self.destination = destination
        self.label = destination or os.uname().nodename.partition(".")[0]
        self.facts: dict[str, str] = {}
        self.sudo: list[str] = []
        self.password = b""  # a line, if sudo reads one
        self.ssh: list[str] = []
        if destination:
            # All commands share one connection, so ssh asks its questions once.
            options = ["ControlMaster=auto", "ControlPersist=30m", "ConnectTimeout=15", "ServerAliveInterval=15",
                       f"ControlPath={stack.enter_context(tempfile.TemporaryDirectory(dir='/tmp'))}/ssh",
                       *([] if sys.stdin.isatty() else ["BatchMode=yes"])]
            self.ssh = ["ssh", "-T", *(f"-o{option}" for option in options)]
            stack.callback(subprocess.run, [*self.ssh, "-Oexit", "--", destination], capture_output=True)

    def say(self, text: str) -> None:
        for line in text.splitlines():
            print(f"{self.label}: {line}", flush=True)

    def fail(self, text: str) -> Failure:
        return Failure(f"{self.label}: {text}")

    def attempt(self, *command: str, data: bytes = b"") -> tuple[int, str, str]:
        """Returns the command's exit status, output and errors. Only a failure of ssh raises."""
        words = [*self.sudo, *command]
        if self.destination:
            words = [*self.ssh, "--", self.destination, shlex.join(words)]
        done = subprocess.run(words, input=self.password + data, capture_output=True, cwd="/", check=False)
        output, errors = (text.decode(errors="replace").strip() for text in (done.stdout, done.stderr))
        if self.destination and done.returncode == SSH_FAILED:
            remedy = next(remedy for words, remedy in SSH_REMEDIES.items() if words in errors)
            raise self.fail(remedy.format(self.destination) + "".join(f"\n  ssh: {line}" for line in errors.splitlines()[-2:]))
        return done.returncode, output, errors

    def run(self, *command: str, data: bytes = b"", title: str = "") -> tuple[str, str]:
        """Returns the output and the errors of a command that must succeed."""
        status, output, errors = self.attempt(*command, data=data)
        if status != 0:
            lines = f"{output}\n{errors}".strip().splitlines()[-30:]
            raise self.fail(f"{title or '`' + shlex.join(command) + '`'} has failed:" + "".join(f"\n  {line}" for line in lines))
        return output, errors

    def step(self, name: str, *arguments: str, data: bytes = b"") -> str:
        """Runs a step of node.sh, and returns all that it has said."""
        return "\n".join(self.run("sh", "-c", STEPS, "node.sh", name, *arguments, data=data, title=f"The step '{name}'")).strip()

    def ask(self, *words: str) -> Any:
        return json.loads(self.run("mesos", *words, "-o", "json")[0])

    def tell(self, *words: str, data: bytes = b"") -> None:
        """Runs `mesos`, and shows its progress. It does not show the JSON, which may have tokens."""
        self.say(self.run("mesos", *words, "-o", "json", data=data)[1])

    def become_root(self) -> None:
        lines = self.run("sh", "-c", "echo; id -un; command -v sudo || echo none")[0].splitlines()  # A login script may print too.
        user, sudo = lines[-2:]
        if user == "root":
            return
        remedy = f"Let {user} use sudo there" + (", or name the machine as root@HOST." if self.destination else ", or run this as root.")
        if sudo == "none":
            raise self.fail("It has no sudo. Install that. " + remedy)
        # With -k, sudo always reads a password or never does, so none can reach a command's input.
        self.sudo = ["sudo", "-k", "-n"]
        if self.attempt("true")[0] == 0:
            return
        if not sys.stdin.isatty():
            raise self.fail(f"{user} has no sudo without a password, and there is no terminal to ask for one. {remedy}")
        again = " (Enter for the last one)" if Machine.last_password else ""
        Machine.last_password = getpass.getpass(f"{self.label}: password of {user} for sudo{again}: ") or Machine.last_password
        self.sudo, self.password = ["sudo", "-k", "-S", "-p", ""], Machine.last_password.encode() + b"\n"
        if self.attempt("true")[0] != 0:
            raise self.fail(f"sudo refuses {user}, or that password. {remedy}")

    def connect(self) -> None:
        self.become_root()
        self.facts = dict(line.partition("=")[::2] for line in self.step("describe").splitlines())
        if "architecture" not in self.facts or "systemd" not in self.facts:
            raise self.fail("It lacks apt or systemd. docs/start/install.md has the ways for other systems.")

    @property
    def member(self) -> dict[str, Any]:
        """The machine's `name` and `kind` in its cluster. It is empty if the machine is in none."""
        return dict(json.loads(self.facts.get("member", "{}")))

    @property
    def name(self) -> str:
        return str(self.member.get("name", self.facts["host"]))

    def is_in_cluster_of(self, other: "Machine") -> bool:
        """Whether both trust a common CA. During a rotation, a machine has two."""
        ours, theirs = (set(one.facts.get("authorities", "").split("-----")[2::4]) for one in (self, other))
        return bool(ours & theirs)
