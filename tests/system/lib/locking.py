# SPDX-License-Identifier: Apache-2.0
"""Locks a running cluster in place, as its operator would."""

import os
import types

import harness
from harness import BIN, find_port, wait_for
from marathon_service import Marathon
from secure import Machine

QUICK = {"registration_backoff_factor": "50ms", "executor_reregistration_timeout": "15secs"}


def restart(daemon, **flags):
    """With the present programs."""
    daemon.programs = BIN
    daemon.flags.update(flags)
    if isinstance(daemon, Marathon):
        daemon.flags = {name: value for name, value in daemon.flags.items() if value is not None}
        daemon.process.terminate()
        daemon.process.wait()
        daemon.launch(getattr(daemon, "environment", None))
        return
    if "launcher_dir" in daemon.flags:
        daemon.flags["launcher_dir"] = BIN
    daemon.stop()
    daemon.restart()


class Operator:
    """Types the commands as root, with the settings that the open cluster needs."""

    def __init__(self, secure, environment=None):
        self.secure, self.environment = secure, environment or {}
        self.locksmith_port = find_port()
        self.locksmith = types.SimpleNamespace(address="127.0.0.1:%d" % self.locksmith_port)

    def run(self, *words, machine=None):
        done = self.secure.run("admin", "mesos", *words, machine=machine, environment=self.environment, timeout=120)
        return done.returncode, done.stdout + done.stderr

    def do(self, *words, **options):
        status, text = self.run(*words, **options)
        assert status == 0, text
        return text

    def fail(self, *words, **options):
        status, text = self.run(*words, **options)
        assert status != 0 and "cluster is locked:" not in text, text
        return text

    def ask_locksmith(self, what, body):
        return self.secure.request("admin", "POST", "/meseta/" + what, body, to=self.locksmith)

    def token(self, kind):
        return self.do("cluster", "token", kind).split()[0]

    def enter(self, name, master=None, service=None, agent=None):
        """Lets the machine of these daemons join, or be the first."""
        machine = Machine(self.secure, name)
        machine.master, machine.service, machine.agent = master, service, agent
        words = ["init", "--locksmith-port=%d" % self.locksmith_port] if not self.secure.machines else [
            "join", self.token("master" if master else "agent")]
        words += ["--in-place", "--no-start", "--name=" + name, "--address=127.0.0.1"]
        words += ["--port=%d" % master.flags["port"]] if master else []
        words += ["--service-port=%d" % service.port] if service else []
        self.do("cluster", *words, machine=machine)
        self.secure.machines.append(machine)
        machine.start_door()
        for daemon in filter(None, (master, service, agent)):
            restart(daemon, membership=machine.folder)
        return machine

    def wait_obstacle(self, text):
        said = []

        def is_named():
            said.append(self.fail("cluster", "lock", "--yes"))
            return text in said[-1]
        wait_for(is_named, 60, lambda: "'%s' in:\n%s" % (text, said[-1]))
        assert "as open as before" in said[-1]

    def wait_ready(self):
        said = []

        def is_ready():
            said.append(self.run("cluster", "lock", "--check"))
            return said[-1][0] == 0
        wait_for(is_ready, 60, lambda: said[-1][1])
        return said[-1][1]

    def lock(self):
        text = self.do("cluster", "lock", "--yes")
        assert "The cluster is locked" in text
        harness.tls_context = self.secure.context("admin")
        return text


def sleeper(folder, name):
    return "echo $$ >%s; exec sleep 600" % os.path.join(folder, name)
