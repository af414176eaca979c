# SPDX-License-Identifier: Apache-2.0
"""An agent of Apache Mesos that says what a real one has said.

old_agent_life.tar.xz holds the bodies of all messages between a master and an agent of Apache Mesos 1.11.0, caught on the
loopback while a framework and an operator used them, and that master's /registrar(1)/registry.
"""

import json
import os
import tarfile
import types

from google.protobuf import json_format

import old_wire
import protobuf_client

CAPTURED_MASTER_ID = "44b75c67-bca3-4f16-9b46-3eb93a8bcc69"
AGENT_ID, FRAMEWORK_ID = CAPTURED_MASTER_ID + "-S0", CAPTURED_MASTER_ID + "-0000"
wire = types.SimpleNamespace(**{**vars(old_wire.wire), **vars(protobuf_client.load("mesos", "scheduler", "libprocess", "old_agent")[-1])})

with tarfile.open(os.path.join(os.path.dirname(__file__), "old_agent_life.tar.xz")) as _archive:
    _files = {member.name: _archive.extractfile(member).read() for member in _archive}
_registry = _files.pop("registry.json")
# number -> (whether the agent sent it, the message's name, its body)
LIFE = {int(name[:3]): (name.split("-")[1] == "from", name.split("-")[2], body) for name, body in sorted(_files.items())}
REGISTER, REREGISTER, UPDATE = 1, 167, 171


def read_registry():
    return json.loads(_registry)


def captured(number):
    """That message as a dict."""
    _, name, body = LIFE[number]
    return old_wire.to_dict(getattr(wire, name).FromString(body))


class Agent(old_wire.Process):
    """It answers pings. `renamed` maps bytes of the capture to those that stand for them in this cluster."""

    wire = wire

    def __init__(self, master, **options):
        self.master = "master@" + master.address
        self.renamed = {}
        self.answers_pings = True
        self.id = AGENT_ID
        super().__init__("slave(1)", **options)

    def _read_message(self, file):
        """Executors of an agent that had its port before are turned away."""
        return b"/api/" not in file.peek(1)[:20] and super()._read_message(file)

    def take(self, sender, short, message):
        if short == "PingSlaveMessage" and message["connected"] and self.answers_pings:
            self.say("PongSlaveMessage")
        super().take(sender, short, message)

    def rename(self, body):
        for old, new in self.renamed.items():
            body = body.replace(old, new)
        return body

    def expected(self, number):
        _, name, body = LIFE[number]
        return old_wire.to_dict(getattr(wire, name).FromString(self.rename(body)))

    def replay(self, number):
        """Sends the captured bytes."""
        _, name, body = LIFE[number]
        self.post(self.master, "mesos.internal." + name, self.rename(body))

    def say(self, short, **content):
        self.post(self.master, "mesos.internal." + short, json_format.ParseDict(content, getattr(wire, short)()).SerializeToString())

    def confirm(self, **more):
        self.say("UpdateSlaveMessage", **{**captured(UPDATE), "slave_id": {"value": self.id}, **more})

    def register(self, **changes):
        self.say("RegisterSlaveMessage", **{**captured(REGISTER), **changes})
        self.id = self.wait("SlaveRegisteredMessage")["slave_id"]["value"]
        self.confirm()
        return self

    def ask_again(self, **changes):
        """As the captured agent with its five tasks."""
        message = {**captured(REREGISTER), **changes}
        message["slave"] = {**message["slave"], "id": {"value": self.id}}
        self.say("ReregisterSlaveMessage", **message)

    def reregister(self, **changes):
        self.ask_again(**changes)
        self.wait("SlaveReregisteredMessage", lambda m: "reconciliations" not in m)
        self.confirm()
        return self

    def wait_recall(self):
        """Waits for the ping that makes an agent register again."""
        self.wait("PingSlaveMessage", lambda m: not m["connected"])

    def forget_master(self):
        """Drops the connection to a master that has ended, and what that master has said."""
        with self.posting:
            for link in self.links.values():
                link.close()
            self.links.clear()
        with self.changed:
            self.used.update(range(len(self.received)))
