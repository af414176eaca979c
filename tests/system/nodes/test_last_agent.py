# SPDX-License-Identifier: Apache-2.0
"""An agent that is started only to end its tasks stays away from the master if it has none. test_closing.py has the rest."""

import subprocess

import pytest

from harness import BIN


def run_last_agent(agent, recover):
    flags = agent.flags | {"recover": recover}
    done = subprocess.run([f"{BIN}/mesos-agent", *(f"--{name}={value}" for name, value in flags.items())],
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("recover", ["end_tasks", "cleanup"])
def test_without_tasks_it_does_not_register(cluster, master, recover):
    agent = cluster.start_agent()
    agent.stop()
    before = master.get("/metrics/snapshot").json()["master/messages_reregister_slave"]
    for _ in range(5):  # its exit races with its link
        run_last_agent(agent, recover)
    assert master.get("/metrics/snapshot").json()["master/messages_reregister_slave"] == before
