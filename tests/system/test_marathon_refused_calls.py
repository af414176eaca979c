# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon repeats the calls that the master has refused."""

import pytest

from harness import wait_for
from marathon_service import Marathon
from proxy import Proxy

NUMBERS = {"REVIVE": 5, "RECONCILE": 9, "SUPPRESS": 12, "UPDATE_FRAMEWORK": 17}


class Spoiler(Proxy):
    """Makes the first two calls of a type unreadable, and counts those that it lets through."""

    def __init__(self, target, call):
        self.mark, self.to_spoil, self.passed = bytes([0x10, NUMBERS[call]]), 2, 0
        super().__init__(target)

    def _forward(self, one, other):
        spoiler = self

        class Source:
            shutdown = one.shutdown

            @staticmethod
            def recv(size):
                return spoiler.spoil(one.recv(size))

        super()._forward(Source if other.getpeername() == self.target else one, other)

    def spoil(self, data):
        count = data.count(self.mark) if b"/api/v1/scheduler" in data else 0
        spoiled = min(count, self.to_spoil)
        self.to_spoil -= spoiled
        self.passed += count - spoiled
        return data.replace(self.mark, b"\x07\x07", spoiled)


@pytest.mark.parametrize("call", NUMBERS)
def test_a_refused_call_is_repeated(cluster, master, agent, call):
    proxy = Spoiler(master.address, call)
    try:
        marathon = Marathon(cluster, master, master_flag=proxy.address).start()
        wait_for(lambda: "Subscribed as framework" in marathon.read_log())
        if call in ("REVIVE", "UPDATE_FRAMEWORK"):
            role = {"role": "other"} if call == "UPDATE_FRAMEWORK" else {}
            app = {"id": "/other/a", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, **role}
            marathon.change("POST", "/v2/apps", app, 201)
        wait_for(lambda: proxy.passed > 0, what="the repeated call")
        assert marathon.read_log().count("The master refused a call %s (400)" % call) == 2
        marathon.kill()
    finally:
        proxy.close()
