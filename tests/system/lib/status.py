# SPDX-License-Identifier: Apache-2.0
"""Reads a cluster's troubles from `mesos status` and from the service's metrics."""

import json
import shlex
import time

import cli as command_line
from cli import DONE
from harness import wait_for

PATIENT = "--timeout=20secs"
SERVICE = {"name": "service", "failover_timeout": 600, "labels": {"labels": [{"key": "marathon_state", "value": "x"}]}}


class Status:
    def __init__(self, cluster, master, *flags):
        self.cli, self.flags, self.last = command_line.Cli(cluster, master), flags, None

    def ask(self, *words, timeout=PATIENT):
        done = self.cli.run(["status", timeout, "-o", "json", *self.flags, *words])
        assert done.stdout, done.stderr
        self.last = json.loads(done.stdout)
        return done.returncode, self.last

    def wait(self, status, *kinds):
        """Waits for that exit status with those kinds among the findings, and returns the findings by kind."""
        def find():
            time.sleep(0.25)
            code, answer = self.ask()
            found = {one["kind"]: one for one in answer["troubles"] + answer["unknown"]}
            if set(found) == {"disk_nearly_full"} and status == DONE:  # that of the machine that runs the tests
                return [found]
            return code == status and set(kinds) <= set(found) and [found]
        try:
            return wait_for(find, 45, "status %d with %s" % (status, kinds))[0]
        except AssertionError as error:
            raise AssertionError("%s: %s" % (error, self.last)) from None

    def apply(self, trouble):
        self.cli(split_command(trouble["command"]))

    def may_stop(self, *machines):
        """The exit status, and the findings as "WEIGHT KIND"."""
        code, answer = self.ask(*["--may-stop=" + one for one in machines])
        return code, sorted("%s %s" % (one["weight"], one["kind"]) for one in answer["findings"])


def split_command(command):
    words = shlex.split(command)
    assert words[0] == "mesos", command
    return words[1:]


def read_metrics(service):
    lines = service.ask("GET", "/metrics/prometheus").text.splitlines()
    return {line.rpartition(" ")[0]: float(line.rpartition(" ")[2]) for line in lines if not line.startswith("#")}
