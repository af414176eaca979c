# SPDX-License-Identifier: Apache-2.0
"""GPUs of NVIDIA for containers, with a driver's library that only says that there are two."""

import os
import pathlib

import pytest

import harness
import imaged
import registry as registries
from harness import make_task, scalar, wait_for
from lib import mock_gpus
from lib.files import output
from lib.node_faults import wait_problem
from marathon_service import Marathon
from pods import call, id_of
from test_container_info import start

pytestmark = [pytest.mark.root, pytest.mark.cgroups]

LOOK = "for each in 0 1 ctl; do head -c 1 /dev/nvidia$each; done 2>&1 | sed 's/.*: //' | tr '\\n' ';'; sleep 1000"
MAY, MAY_NOT = "No such device or address", "Operation not permitted"


@pytest.fixture
def start_agent(cluster, master):
    mock_gpus.build_library(cluster.directory)

    # It stands in for the driver's program, and runs in the agent's own /dev.
    with open(cluster.path("nvidia-modprobe"), "w", encoding="utf-8") as file:
        file.write('#!/bin/sh\ntest "$*" = "-u -c 0" && mknod /dev/nvidia-uvm c 195 254\n')
    os.chmod(cluster.path("nvidia-modprobe"), 0o755)

    def begin(change="", **flags):
        return cluster.start_agent(
            master, launcher="linux", environment={"LD_LIBRARY_PATH": cluster.directory, "PATH": cluster.directory + ":" + os.environ["PATH"]},
            prefix=mock_gpus.with_devices(cluster.directory, change),
            **{"isolation": "cgroups/cpu,cgroups/mem,cgroups/devices,filesystem/linux,gpu/nvidia", **flags})
    return begin


def take_gpus(amount):
    return {"resources": [scalar("cpus", 0.1), scalar("mem", 32), scalar("gpus", amount)]}


def seen(cluster, agent, scheduler, task_id):
    return wait_for(lambda: output(cluster, agent, scheduler, task_id).count(";") >= 3 and
                    output(cluster, agent, scheduler, task_id), what="the devices").splitlines()[-1].split(";")[:3]


def test_a_gpu_for_each_container(cluster, master, start_agent):
    agent = start_agent()
    plain = cluster.scheduler(master)
    scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}], checkpoint=True, failover_timeout=60)
    assert next(r["scalar"]["value"] for r in scheduler.wait_offer()["resources"] if r["name"] == "gpus") == 2
    first, _ = start(scheduler, LOOK, **take_gpus(1))
    assert seen(cluster, agent, scheduler, first) == [MAY, MAY_NOT, MAY]
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    second, _ = start(scheduler, LOOK, **take_gpus(1))
    assert seen(cluster, agent, scheduler, second) == [MAY_NOT, MAY, MAY]
    none, _ = start(scheduler, LOOK)
    assert seen(cluster, agent, scheduler, none) == [MAY_NOT, MAY_NOT, MAY_NOT]
    # Who does not say that he knows what they are gets no offer of such an agent.
    with pytest.raises(AssertionError):
        plain.wait_offer(timeout=0.5)
    scheduler.teardown()
    wait_for(lambda: agent.get("/containers").json() == [], what="the containers to go")
    assert os.listdir(os.path.join(agent.flags["runtime_dir"], "gpus")) == []


LOSE_FIRST = "export FIRST_IS_LOST=1"


def test_a_lost_gpu_that_is_left_out(cluster, master, start_agent):
    agent = start_agent(LOSE_FIRST, nvidia_gpu_devices="1", resources="gpus:1")
    scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}])
    one, _ = start(scheduler, LOOK, **take_gpus(1))
    assert seen(cluster, agent, scheduler, one) == [MAY_NOT, MAY, MAY]
    none, _ = start(scheduler, LOOK)
    assert seen(cluster, agent, scheduler, none) == [MAY_NOT, MAY_NOT, MAY_NOT]
    scheduler.teardown()


@pytest.mark.parametrize("fault, flags", [("IS_UPGRADED", {}), ("SECOND_IS_MISSING", {}), ("SECOND_IS_MISSING", {"resources": "gpus:2"})])
def test_tasks_outlive_broken_gpus(cluster, master, start_agent, fault, flags):
    agent = start_agent(**flags)
    scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}], checkpoint=True, failover_timeout=60)
    first, second = (start(scheduler, LOOK, **take_gpus(1))[0] for _ in range(2))
    agent.kill()
    agent.environment[fault] = "1"
    agent.restart()
    assert "cannot use gpu/nvidia" in wait_problem(master, "agent_part_broken")
    scheduler.kill(second)
    assert scheduler.wait_end(second)["state"] == "TASK_KILLED"
    none, _ = start(scheduler, LOOK)
    assert seen(cluster, agent, scheduler, none) == [MAY_NOT, MAY_NOT, MAY_NOT]
    scheduler.wait_offer()
    (listed,) = master.state()["slaves"]
    assert [listed[name]["gpus"] for name in ("resources", "used_resources", "offered_resources")] == [2, 1, 0]

    agent.kill()
    del agent.environment[fault]
    agent.restart()
    wait_for(lambda: master.state()["slaves"][0]["offered_resources"]["gpus"] == 1, what="an offer of the free GPU")
    scheduler.pump()
    third, _ = start(scheduler, LOOK, **take_gpus(1))
    assert seen(cluster, agent, scheduler, third) == [MAY_NOT, MAY, MAY]
    assert scheduler.states_of(first)[-1] == "TASK_RUNNING"
    scheduler.teardown()


def test_a_job_that_waits_for_broken_gpus_holds_up_no_other(cluster, master, start_agent):
    agent = start_agent()
    agent.kill()
    agent.environment["IS_UPGRADED"] = "1"
    agent.restart()
    wait_problem(master, "agent_part_broken")
    service = Marathon(cluster, master).start()
    for gpus in 1, 0:
        assert service.ask("POST", "/v1/runs", {"run": {"cmd": "true", "cpus": 1.5, "mem": 32, "gpus": gpus}}).status < 300
    wait_for(lambda: service.get("/v1/runs/2")["state"] == "COMPLETED", 15, "the job without GPUs")
    assert service.get("/v1/runs/1")["state"] == "PENDING"


TELL = "echo $MESOS_GPUS/$CUDA_VISIBLE_DEVICES/$CUDA_DEVICE_ORDER/$GPU_DEVICE_ORDINAL; sleep 1000"


@pytest.mark.parametrize("flags, expected", [
    ({}, ["0/0/PCI_BUS_ID/", "1/0/PCI_BUS_ID/"]),
    ({"isolation": "filesystem/linux,gpu/nvidia"}, ["0/0/PCI_BUS_ID/", "1/0/PCI_BUS_ID/"]),
    ({"isolation": "posix/cpu", "resources": "gpus:2"}, ["0/0/PCI_BUS_ID/0", "1/1/PCI_BUS_ID/1"]),
    ({"isolation": "posix/cpu", "resources": "gpus:8"}, ["///", "///"]),
    ({"isolation": "posix/cpu", "resources": "gpus:8", "change": "rm /dev/nvidia*; mkdir /dev/dri; touch /dev/dri/renderD128"}, ["///"]),
    ({"isolation": "posix/cpu", "resources": "gpus:1", "nvidia_gpu_devices": "1"}, ["1/1/PCI_BUS_ID/1"]),
    ({"isolation": "posix/cpu", "resources": "gpus:1", "nvidia_gpu_devices": "all"}, ["///"]),
    ({"isolation": "posix/cpu", "resources": "gpus:2", "gpu_variables": "false"}, ["///"]),
    ({"gpu_variables": "false"}, ["///"]),
], ids=["with cgroups/devices", "without it", "without gpu/nvidia", "shared GPUs", "a shared GPU of another maker", "chosen GPUs",
        "a bad choice", "turned off", "turned off with gpu/nvidia"])
def test_a_task_is_told_its_gpus(cluster, master, start_agent, flags, expected):
    agent = start_agent(**flags)
    scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}], checkpoint=True, failover_timeout=60)
    for text in expected:
        task_id, _ = start(scheduler, TELL, **take_gpus(1))
        assert wait_for(lambda: output(cluster, agent, scheduler, task_id), what="its variables").splitlines()[-1] == text
        if text is expected[0] and len(expected) > 1:
            agent.kill()
            agent.restart()
            cluster.wait_registered(agent, master)
    scheduler.teardown()


def test_a_task_waits_for_the_gpus_of_one_that_has_ended(cluster, master, start_agent):
    """A standalone container stands for one that outlives its task: the master has given its GPUs away."""
    agent = start_agent()
    scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}])
    holder = {"value": "holder"}
    command = {"value": "sleep 1000"}
    assert call(agent, "LAUNCH_CONTAINER", container_id=holder, command=command, **take_gpus(2)).status == 200
    task = make_task(TELL, **take_gpus(2))
    scheduler.launch(scheduler.take_offer(), [task])
    wait_for(lambda: agent.get("/state").json()["frameworks"], what="the launch")
    assert call(agent, "KILL_CONTAINER", container_id=holder).status == 200
    scheduler.wait_update(id_of(task), "TASK_RUNNING")
    assert wait_for(lambda: output(cluster, agent, scheduler, id_of(task)), what="its variables").splitlines()[-1] == "0,1/0,1/PCI_BUS_ID/"
    scheduler.teardown()


@pytest.mark.soak
def test_a_task_does_not_start_without_its_gpus(cluster, master, start_agent):
    """It waits half a minute first."""
    agent = start_agent(isolation="posix/cpu", resources="gpus:2")
    scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}])
    holder = {"value": "holder"}
    assert call(agent, "LAUNCH_CONTAINER", container_id=holder, command={"value": "sleep 1000"}, **take_gpus(1)).status == 200
    task = make_task("true", **take_gpus(2))
    scheduler.launch(scheduler.take_offer(), [task])
    assert "Requested 2 gpus but only 1 available" in scheduler.wait_end(id_of(task), 60)["message"]
    assert call(agent, "KILL_CONTAINER", container_id=holder).status == 200
    wait_for(lambda: os.listdir(os.path.join(agent.flags["runtime_dir"], "gpus")) == [], what="the containers to go")


def test_runs_get_an_agent_with_gpus_without_a_flag(cluster, master, start_agent):
    start_agent(attributes="gpu_type:a100")
    service = Marathon(cluster, master).launch()
    wait_for(service.serves, what="mesos-marathon to serve")
    for name, gpus, more in [("with", 2, {"gpuType": "a100"}), ("without", 0, {})]:
        run = {"cmd": "echo ${CUDA_VISIBLE_DEVICES-unset}", "cpus": 0.1, "mem": 32, "gpus": gpus}
        number = service.ask("POST", "/v1/runs", {"run": run, "stdout": cluster.path(name), **more}).json()["number"]
        wait_for(lambda: service.get("/v1/runs/%d" % number)["state"] == "COMPLETED", 30, "the run")
    assert [pathlib.Path(cluster.path(name)).read_text() for name in ("with", "without")] == ["0,1\n", "\n"]


def test_gpus_in_images(cluster, master, start_agent):
    """The devices are in the image's /dev; the driver's files are there when its label asks for them."""
    registry = registries.Registry(cluster.path("registry"))
    try:
        registry.push("cuda", "latest", [imaged.make_base()], Labels={"com.nvidia.volumes.needed": "nvidia_driver"})
        agent = start_agent(image_providers="docker", docker_registry="http://" + registry.address,
                            launcher_dir=imaged.find_programs(cluster),
                            docker_store_dir=cluster.path("store"), nvidia_gpu_devices="1", resources="cpus:2;mem:1024;gpus:1")
        scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}])
        task = make_task("ls /dev /usr/local/nvidia/lib64; sleep 1000", container=imaged.image("cuda"), **take_gpus(1))
        scheduler.launch(scheduler.take_offer(), [task])
        scheduler.wait_update(id_of(task), "TASK_RUNNING")
        text = wait_for(lambda: "libnvidia-ml.so.1" in output(cluster, agent, scheduler, id_of(task)) and
                        output(cluster, agent, scheduler, id_of(task)), what="the files")
        assert "nvidia1" in text and "nvidiactl" in text and "nvidia0" not in text
        scheduler.teardown()
    finally:
        registry.close()


def test_cuda_images_of_today(cluster, master, start_agent):
    """They ask for the driver by a variable, and need a device that is missing after a reboot."""
    for name, visible in [("cuda", "all"), ("void", "void")]:
        registries.save(cluster.path("images"), name, [imaged.make_base()],
                        Env=["NVIDIA_VISIBLE_DEVICES=" + visible, "LD_LIBRARY_PATH=/usr/local/cuda/lib64"])
    agent = start_agent(image_providers="docker", docker_registry=cluster.path("images"), launcher_dir=imaged.find_programs(cluster),
                        docker_store_dir=cluster.path("store"))
    scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}])
    command = "ls /dev/nvidia-uvm /usr/local/nvidia/lib64/*; echo $LD_LIBRARY_PATH"
    tasks = {name: make_task(command, container=imaged.image(name), **take_gpus(1)) for name in ("cuda", "void")}
    scheduler.launch(scheduler.take_offer(), list(tasks.values()))
    for task in tasks.values():
        scheduler.wait_end(id_of(task))
    seen_by = {name: output(cluster, agent, scheduler, id_of(task)) for name, task in tasks.items()}
    assert seen_by == {"void": "/dev/nvidia-uvm\n/usr/local/cuda/lib64\n",
                       "cuda": "/dev/nvidia-uvm\n/usr/local/nvidia/lib64/libnvidia-ml.so.1\n/usr/local/cuda/lib64:/usr/local/nvidia/lib64\n"}


@pytest.mark.parametrize("flags, why", [
    ({"nvidia_gpu_devices": "0,7"}, "names GPUs that this machine has not"),
    ({"nvidia_gpu_devices": "0,0"}, "must be a list of different numbers"),
    ({"change": LOSE_FIRST + "; rm /dev/nvidia0"}, "GPU 0 does not answer: broken. Repair it, or name only the others in --nvidia_gpu_devices"),
    ({"change": LOSE_FIRST + "; rm /dev/nvidia0", "nvidia_gpu_devices": "0"}, "GPU 0 does not answer"),
    ({"resources": "gpus:3"}, "there are only 2 gpus"),
])
def test_gpus_that_are_not_there(start_agent, flags, why):
    agent = start_agent(wait=False, **flags)
    harness.wait_for(lambda: not agent.is_running(), what="the agent to end")
    assert why in agent.read_log()
