# SPDX-License-Identifier: Apache-2.0
"""Images and the fetcher's cache lie outside /tmp, and files that vanish from an image are noticed."""

import glob
import os
import subprocess

import pytest

import registry as registries
from harness import BIN, make_task, wait_for
from imaged import image, make_base, run, start_agent


def test_nothing_lies_in_tmp_by_default(cluster, master):
    agent = cluster.start_agent(master, fetcher_cache_dir=None, docker_store_dir=None)
    flags = agent.get("/flags").json()["flags"]
    assert (flags["docker_store_dir"], flags["fetcher_cache_dir"]) == ("/var/lib/mesos/images", agent.flags["work_dir"] + "/fetch")


@pytest.mark.root
def test_an_image_loses_a_file(cluster, master, tmp_path):
    registries.save(str(tmp_path), "plain", [make_base()])
    agent = start_agent(cluster, master, str(tmp_path))
    scheduler = cluster.scheduler(master)
    keeper = make_task("while [ ! -e go ]; do sleep 0.1; done; ls /bin/env", container=image("plain"))
    scheduler.launch(scheduler.take_offer(), [keeper], refuse_seconds=0)
    scheduler.wait_update(keeper["task_id"]["value"], "TASK_RUNNING")
    (lost,) = glob.glob(cluster.path("store/layers/*/of-the-image"))
    os.unlink(lost)
    # The agent trusts a check for a moment.
    wait_for(lambda: run(cluster, agent, scheduler, "cat /of-the-image", image("plain"))[1] == "yes", 20, "a whole image")
    assert "has lost files in the store" in agent.read_log()
    # The running task keeps what is left of its own layer, also after a prune.
    subprocess.run([BIN + "/mesos-image", "prune", "--docker_store_dir=" + cluster.path("store")], check=True)
    with open(cluster.sandbox(agent, scheduler.framework_id, keeper["task_id"]["value"]) + "/go", "w", encoding="ascii"):
        pass
    assert scheduler.wait_end(keeper["task_id"]["value"])["state"] == "TASK_FINISHED"
    # Without a source, the damaged image is refused.
    for archive in tmp_path.iterdir():
        archive.unlink()
    os.unlink(lost)
    wait_for(lambda: "Failed to pull" in run(cluster, agent, scheduler, "true", image("plain"))[0]["message"], 20, "a refusal")
