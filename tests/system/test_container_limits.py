# SPDX-License-Identifier: Apache-2.0
"""Limits that only a container's run file remembers."""

import harness
from harness import scalar
from pods import call
from test_standalone import container_id, launch, shown


def test_a_standalone_container_keeps_its_disk_limit_over_a_restart(cluster, master):
    agent = cluster.start_agent(master, isolation="posix/cpu,posix/mem,disk/du", launcher="posix")
    launch(agent, "stays", "exec sleep 1000", resources=[scalar("cpus", 0.1), scalar("mem", 64), scalar("disk", 10)])
    harness.wait_for(lambda: shown(agent, show_standalone=True)["stays"]["container_status"].get("executor_pid"), 10, "its start")
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    statistics = shown(agent, show_standalone=True)["stays"]["resource_statistics"]
    assert call(agent, "KILL_CONTAINER", container_id=container_id("stays")).status == 200
    harness.wait_for(lambda: shown(agent, show_standalone=True) == {}, 10, "its end")
    assert (statistics["mem_limit_bytes"], statistics.get("disk_limit_bytes")) == (64 << 20, 10 << 20)
