# SPDX-License-Identifier: Apache-2.0
"""An array runs on an agent that is upgraded meanwhile. Each element runs once."""

import collections
import pathlib

import released
from harness import wait_for
from marathon_service import Marathon
from runs import submit, wait_ended

COUNT = 60


def test_an_array_over_an_upgrade(cluster, master):
    installation = released.Installation(cluster.path("programs"))
    cluster.programs = installation.directory
    agent = cluster.start_agent(resources="cpus:4;mem:1024", executor_reregistration_timeout="15secs")
    service, folder = Marathon(cluster, master).start(), pathlib.Path(cluster.path("work"))
    folder.mkdir()
    # A third is quick, a third ends about when its executor comes, and a third has one.
    number = submit(service, "echo $MESOS_JOB_INDEX; env | grep _PREPARE; sleep 0.$((MESOS_JOB_INDEX % 3 * 18))", {"cpus": 1},
                    array="1-%d" % COUNT, workDir=str(folder), stdout="ran", appendOutput=True)

    def count_starts():
        return collections.Counter((folder / "ran").read_text().split() if (folder / "ran").exists() else [])

    wait_for(lambda: len(count_starts()) >= COUNT // 4, 60, "the first elements")
    installation.upgrade()  # The old agent now starts today's helpers.
    wait_for(lambda: len(count_starts()) >= COUNT // 2, 60, "more elements")
    agent.stop()
    agent.restart()
    assert [one["state"] for one in wait_ended(service, number, 60)] == ["COMPLETED"] * COUNT
    assert count_starts() == {str(index): 1 for index in range(1, COUNT + 1)}
