# SPDX-License-Identifier: Apache-2.0
"""An array runs on an agent that goes from the first release to today's and back, twice. No element fails after it has run."""

import collections
import pathlib

import pytest

import released
from harness import wait_for
from marathon_service import Marathon
from runs import submit, wait_ended

programs = released.programs
pytestmark = pytest.mark.usefixtures("programs")
COUNT = 120


def test_an_array_over_an_upgrade_and_back(cluster, master):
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

    for at, install in enumerate([installation.upgrade, installation.downgrade] * 2):
        wait_for(lambda at=at: len(count_starts()) >= COUNT * (at + 1) // 5, 60, "more elements")
        agent.stop()
        install()
        agent.restart()
    ended = wait_ended(service, number, 60)
    assert count_starts() == {str(one["index"]): 1 for one in ended if one["state"] == "COMPLETED"}
    # The first release does not launch a container that the agent before it had only planned.
    causes = {one["message"].split(";")[0] for one in ended if one["state"] != "COMPLETED"}
    assert causes <= {"Abnormal executor termination: unknown container"}
