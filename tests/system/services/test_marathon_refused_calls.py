# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon repeats the calls that the master has refused."""

import re
import shutil

import pytest

from harness import wait_for
from marathon_service import Marathon
from proxy import Proxy

NUMBERS = {"TEARDOWN": 2, "REVIVE": 5, "RECONCILE": 9, "SUPPRESS": 12, "UPDATE_FRAMEWORK": 17}
SLEEP = {"cmd": "sleep 1000", "cpus": 0.1, "mem": 32}


class Spoiler(Proxy):
    """Makes the first two calls of a type unreadable, and counts those that it lets through."""

    def __init__(self, target, call):
        # The type is the body's first field, or follows the framework's id.
        self.mark = re.compile(rb"(\r\n\r\n(?:\n.\n.[0-9a-f-]+)?)" + re.escape(bytes([0x10, NUMBERS[call]])))
        self.to_spoil, self.passed = 2, 0
        super().__init__(target)

    def _forward(self, one, other, is_clients):
        spoiler = self

        class Source:
            shutdown = one.shutdown

            @staticmethod
            def recv(size):
                return spoiler.spoil(one.recv(size))

        super()._forward(Source if other.getpeername() == self.target else one, other, is_clients)

    def spoil(self, data):
        count = len(self.mark.findall(data))
        spoiled = min(count, self.to_spoil)
        self.to_spoil -= spoiled
        self.passed += count - spoiled
        return self.mark.sub(b"\\1\x07\x07", data, count=spoiled) if spoiled > 0 else data


@pytest.mark.parametrize("call", NUMBERS)
def test_a_refused_call_is_repeated(cluster, master, agent, call):
    proxy = Spoiler(master.address, call)
    try:
        marathon = Marathon(cluster, master, master_flag=proxy.address).start()
        wait_for(lambda: "Subscribed as framework" in marathon.read_log())
        if call == "TEARDOWN":  # it gives its new framework up for that of the lost state
            marathon.change("POST", "/v2/apps", {"id": "/a", **SLEEP}, 201)
            marathon.kill()
            shutil.rmtree(marathon.flags["work_dir"])
            marathon.start()
            wait_for(lambda: "This service takes the framework over" in marathon.read_log(), 20, "the takeover")
        if call in ("REVIVE", "UPDATE_FRAMEWORK"):
            role = {"role": "other"} if call == "UPDATE_FRAMEWORK" else {}
            marathon.change("POST", "/v2/apps", {"id": "/other/a", **SLEEP, **role}, 201)
        wait_for(lambda: proxy.passed > 0, what="the repeated call")
        assert marathon.read_log().count("The master refused a call %s (400)" % call) == 2
        marathon.kill()
    finally:
        proxy.close()
