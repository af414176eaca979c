# SPDX-License-Identifier: Apache-2.0
"""A secure cluster heals once a wrong clock is set right."""

import pytest

from harness import wait_for, wait_for_text
from lib.secure_admin import listed
from lib.wrong_clock import Clock
from secure import run_secure

DAY = 86400

secure = pytest.fixture(run_secure)


def list_states(secure):
    return [machine["certificate"] for machine in listed(secure, "machine", "list")]


def list_kinds(secure):
    return [one["kind"] for one in secure.masters.ask("GET", "/troubles").json()["troubles"]]


@pytest.mark.parametrize("ahead", [3 * 3600, 15 * DAY])
def test_a_cluster_that_was_made_in_the_future_admits_its_agent(secure, ahead):
    clock = Clock(secure.cluster, ahead)
    secure.prefix = [*secure.prefix, *clock.prefix]
    machine = secure.init()
    clock.set(0)
    machine.start_master()
    secure.masters.wait_leader()
    agent = machine.start_agent(wait=False)
    assert list_states(secure) == ["future"]
    wait_for(lambda: "certificate_not_yet_valid" in list_kinds(secure), 30, "the problem")
    wait_for_text(agent.log_path, "is not valid yet", 30)

    machine.start_door()
    secure.wait_registered(agent)
    wait_for(lambda: list_states(secure) == ["valid"] and "certificate_not_yet_valid" not in list_kinds(secure), 30, "the renewals")


@pytest.mark.parametrize("ahead", [400 * DAY, -400 * DAY])
def test_a_brief_jump_leaves_no_trace(secure, ahead):
    clock = Clock(secure.cluster)
    secure.prefix = [*secure.prefix, *clock.prefix]
    machine = secure.start(agents=0, people=())["m1"]
    secure.token("agent")

    def read_end():
        return listed(secure, "machine", "list")[0]["expires"]
    end = read_end()
    clock.set(ahead)
    wait_for(lambda: abs(read_end() - end - ahead) < DAY, 30, "certificates of the wrong time")
    clock.set(0)
    wait_for(lambda: abs(read_end() - end) < DAY, 30, "certificates of the right time")
    machine.start_agent()
    assert [one["state"] for one in listed(secure, "cluster", "token", "--list")] == ["valid"]
