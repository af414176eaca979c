# SPDX-License-Identifier: Apache-2.0
"""PyPI's toil runs a workflow on its batch system for Mesos, with its own executor on the agent."""

import json
import os
import re
import subprocess

import pytest

import harness
import netns

WORKFLOW = os.path.join(os.path.dirname(os.path.abspath(__file__)), "toil_workflow.py")


@pytest.mark.root
@pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")
def test_toil_runs_a_workflow(cluster):
    """In a network of its own, since toil asks the agents at port 5051 for logs, whatever port they have."""
    programs = os.path.dirname(harness.PYMESOS_PYTHON)
    with netns.Network():
        master = cluster.start_master(port=5050)
        cluster.start_agent(master, port=5051, resources="cpus:2;mem:2048;disk:2048",
                            executor_environment_variables=json.dumps({"PATH": programs + ":/usr/bin:/bin"}))
        result = subprocess.run(
            [harness.PYMESOS_PYTHON, WORKFLOW, "file:" + cluster.path("jobs"), "--batchSystem=mesos",
             "--mesosEndpoint=" + master.address, "--workDir=" + cluster.directory,
             "--coordinationDir=" + cluster.directory, "--retryCount=0"],
            env={**os.environ, "HOME": cluster.directory, "PATH": programs + ":" + os.environ["PATH"]},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
            timeout=300 * harness.PATIENCE, check=False)
        assert result.returncode == 0, result.stderr
        assert result.stdout.split()[-1:] == ["13"], result.stdout
        done = master.state()["completed_frameworks"]
    assert [framework["name"] for framework in done] == ["toil"]
    tasks = done[0]["completed_tasks"]
    assert {task["state"] for task in tasks} == {"TASK_FINISHED"}
    assert sorted(re.match(r"'(\w+)'", task["name"])[1] for task in tasks) == ["add", "spread", "square", "square"]
    assert len({task["executor_id"] for task in tasks}) == 1
