# SPDX-License-Identifier: Apache-2.0
"""--node_features: an agent switches on what its node can, and names what it lacks (docs/admin/defaults.md)."""

import os
import pathlib
import shutil
import socket
import subprocess
import sys

import pytest

import imaged
import netns
from harness import ROOT, make_task, scalar, wait_for
from lib import mock_gpus
from lib.node_faults import list_problems, wait_problem
from marathon_service import Marathon
from registry import save

pytestmark = [pytest.mark.root, pytest.mark.cgroups]

ALL = "images,gpus,bridge,dns"
CANNOT_MOUNT = ["setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin"]
# A seccomp filter answers ENOSYS to mount_setattr, system call 442, as Linux does before 5.12.
OLD_KERNEL = [sys.executable, "-c", """
import ctypes, errno, os, struct, sys
steps = [(0x20, 0, 0, 0), (0x15, 0, 1, 442), (6, 0, 0, 0x50000 + errno.ENOSYS), (6, 0, 0, 0x7fff0000)]
program = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
assert ctypes.CDLL(None).prctl(22, ctypes.c_ulong(2), struct.pack("HP", len(steps), ctypes.addressof(program))) == 0
os.execv(sys.argv[1], sys.argv[1:])"""]


def list_states(agent):
    return {name: one["state"] for name, one in agent.state()["node_features"].items()}


def tell(agent, feature):
    return agent.state()["node_features"][feature]["text"]


def count_gpus(master):
    return master.get("/slaves").json()["slaves"][0]["resources"].get("gpus", 0)


def test_only_a_node_that_can_gets_images(cluster, master):
    save(cluster.path("images"), "plain:1", [imaged.make_base()])
    flags = {"node_features": ALL, "docker_registry": cluster.path("images"), "launcher_dir": imaged.find_programs(cluster)}
    unable = cluster.start_agent(master, prefix=CANNOT_MOUNT, **flags)
    assert list_states(unable) == {"images": "missing", "gpus": "none", "bridge": "missing", "dns": "missing"}
    assert "CAP_SYS_ADMIN" in tell(unable, "images") and "lacks the feature 'images'" in unable.read_log()
    assert list_problems(master, "agent_part_broken") == []

    service = Marathon(cluster, master).start()
    service.change("PUT", "/v2/apps/plain", {"cmd": "sleep 1000", "cpus": 0.1, "mem": 32}, 201)
    container = {"type": "MESOS", "docker": {"image": "plain:1"}, "volumes": [{"hostPath": cluster.directory, "containerPath": "/host"}]}
    app = {"cmd": "cat /of-the-image >/host/seen; sleep 1000", "cpus": 0.1, "mem": 32, "container": container}
    deployment = service.ask("PUT", "/v2/apps/imaged", app).json()["deploymentId"]
    wait_for(lambda: service.get("/v2/queue")["queue"][0]["processedOffersSummary"]["unusedOffersCount"], what="a declined offer")
    able = cluster.start_agent(master, environment={"PATH": "/nowhere"}, **flags)
    service.wait_done(deployment)
    assert "lastTaskFailure" not in service.get("/v2/apps/imaged")["app"]
    assert pathlib.Path(cluster.path("seen")).read_text() == "yes"
    assert list_states(able)["images"] == "on" and "iptables, and restart the agent" in tell(able, "bridge")


def test_a_node_that_has_pulled_nothing_logs_no_error(cluster, master):
    often = '{"image_disk_headroom": 0.1, "image_disk_watch_interval": {"nanoseconds": 1000000}}'
    agent = cluster.start_agent(master, node_features="images", image_gc_config=often)
    scheduler, task = cluster.scheduler(master), make_task("sleep 0.1")
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_end(task["task_id"]["value"])
    assert "Failed to get disk usage" not in agent.read_log()


def test_images_need_the_kernel_that_the_manual_names(cluster, master):
    agent = cluster.start_agent(master, prefix=OLD_KERNEL, node_features="images")
    assert list_states(agent)["images"] == "missing" and "Linux 5.12" in tell(agent, "images")
    for page in "start/install.md", "admin/defaults.md":
        assert "Linux 5.12" in pathlib.Path(ROOT, "docs", page).read_text(encoding="utf-8")


def test_gpus_whose_driver_comes_later(cluster, master):
    agent = cluster.start_agent(master, launcher="linux", node_features="gpus", reconfiguration_policy="additive",
                                prefix=mock_gpus.with_devices(cluster.directory), environment={"LD_LIBRARY_PATH": cluster.directory})
    assert "Install or repair NVIDIA's driver" in wait_problem(master, "agent_part_broken")
    scheduler = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}], checkpoint=True, failover_timeout=60)
    task = make_task("sleep 1000")
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    assert count_gpus(master) == 0 and list_states(agent)["gpus"] == "missing"

    library = mock_gpus.build_library(cluster.directory)
    agent.stop()
    agent.restart()
    wait_for(lambda: count_gpus(master) == 2, what="the GPUs")
    assert tell(agent, "gpus") == "2 of NVIDIA"
    job = make_task('test "$CUDA_VISIBLE_DEVICES" = 0', resources=[scalar("cpus", 0.1), scalar("mem", 32), scalar("gpus", 1)])
    scheduler.launch(scheduler.take_offer(lambda offer: any(one["name"] == "gpus" for one in offer["resources"])), [job])
    assert scheduler.wait_end(job["task_id"]["value"])["state"] == "TASK_FINISHED"
    wait_for(lambda: len(agent.get("/containers").json()) == 1, what="the removal of the job's container")

    # Without its GPUs, it still recovers its task.
    os.remove(library)
    agent.stop()
    agent.prefix = mock_gpus.with_devices(cluster.directory, "rm /dev/nvidia*")
    agent.restart()
    cluster.wait_registered(agent, master)
    assert list_states(agent)["gpus"] == "missing"
    assert [one["state"] for one in master.get("/tasks").json()["tasks"] if one["id"] == task["task_id"]["value"]] == ["TASK_RUNNING"]


def test_a_driver_without_device_files_is_a_problem(cluster, master):
    mock_gpus.build_library(cluster.directory)
    cluster.start_agent(master, launcher="linux", node_features="gpus", environment={"LD_LIBRARY_PATH": cluster.directory},
                        prefix=mock_gpus.with_devices(cluster.directory, "rm /dev/nvidia*"))
    assert "/dev/nvidia0 is missing. Run `nvidia-smi`" in wait_problem(master, "agent_part_broken")


@pytest.mark.skipif(not os.path.ismount("/sys/fs/cgroup/devices"), reason="needs cgroups of version 1")
def test_a_node_that_cannot_isolate_gpus_offers_them(cluster, master):
    mock_gpus.build_library(cluster.directory)
    agent = cluster.start_agent(
        master, launcher="linux", node_features="gpus", environment={"LD_LIBRARY_PATH": cluster.directory},
        prefix=mock_gpus.with_devices(cluster.directory, "umount /sys/fs/cgroup/devices"))
    assert count_gpus(master) == 2 and "Tasks can open each other's GPUs" in agent.read_log()


def test_a_dead_gpu_is_left_out_by_a_setting(cluster, master):
    mock_gpus.build_library(cluster.directory)
    cluster.start_agent(master, launcher="linux", node_features="gpus", environment={"LD_LIBRARY_PATH": cluster.directory},
                        prefix=mock_gpus.with_devices(cluster.directory, "export FIRST_IS_LOST=1; rm /dev/nvidia0"))
    text = wait_problem(master, "agent_part_broken")
    assert "mesos cluster set nvidia_gpu_devices=" in text and "--resources" not in text and "driver" not in text, text


def test_the_operators_number_of_gpus_stays(cluster, master):
    mock_gpus.build_library(cluster.directory)
    cluster.start_agent(master, launcher="linux", node_features="gpus", resources="cpus:1;mem:64;gpus:8",
                        prefix=mock_gpus.with_devices(cluster.directory), environment={"LD_LIBRARY_PATH": cluster.directory})
    offer = cluster.scheduler(master, capabilities=[{"type": "GPU_RESOURCES"}]).wait_offer()
    assert [one["scalar"]["value"] for one in offer["resources"] if one["name"] == "gpus"] == [8]


@pytest.mark.parametrize("flag, value", [("node_features", "image"), ("bridge_subnet", "10.0.0.1/22"), ("bridge_subnet", "10.0.0.0"),
                                         ("dns_domain", "a/b"), ("dns_port", "65536")])
def test_a_bad_value_is_named(cluster, master, flag, value):
    agent = cluster.start_agent(master, wait=False, **{flag: value})
    assert agent.process.wait(10) == 1 and f"Flag '{flag}'" in agent.read_log()


@pytest.fixture
def hub():
    with netns.Network() as network:
        yield network


@pytest.mark.skipif(not os.path.exists("/usr/lib/cni/bridge"), reason="needs containernetworking-plugins")
@pytest.mark.skipif(shutil.which("iptables") is None, reason="needs iptables")
@pytest.mark.usefixtures("hub")
def test_a_subnet_that_the_node_uses(cluster, master):
    agent = cluster.start_agent(master, node_features="bridge", bridge_subnet=netns.SUBNET + "128/25")
    assert list_states(agent)["bridge"] == "missing" and "overlaps a route of bridge0" in tell(agent, "bridge")


@pytest.mark.skipif(not os.path.exists("/usr/lib/cni/bridge"), reason="needs containernetworking-plugins")
@pytest.mark.skipif(shutil.which("iptables") is None, reason="needs iptables")
def test_the_bridge_works_where_the_policy_drops(hub, cluster):
    """The node has the rules of ufw: it admits only responses, and its agent's port from the cluster."""
    node, outside = hub.add(), netns.SUBNET + "1"

    def iptables(*words):
        return subprocess.check_output([*node.prefix, "iptables", *words], text=True)

    for rule in ("-P FORWARD DROP", "-P INPUT DROP", "-A INPUT -i lo -j ACCEPT", f"-A INPUT -s {outside} -j ACCEPT",
                 "-A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT", "-A FORWARD -p tcp --dport 82 -j REJECT"):
        iptables(*rule.split())
    before = iptables("-S")
    master = cluster.start_master(ip=outside)
    cluster.start_agent(master, prefix=node.prefix, ip=node.ip, node_features="bridge", probe_network="false")  # a probe has rules too
    scheduler = cluster.scheduler(master)
    mappings = [{"host_port": 31080, "container_port": 80}, {"host_port": 31082, "container_port": 82}]
    serve = "import socket, time; ports = [socket.create_server(('', port)) for port in (80, 81, 82)]; time.sleep(1000)"
    task = make_task(f'bash -c "echo >/dev/tcp/{master.address.replace(":", "/")}" && exec python3 -c "{serve}"',
                     container={"type": "MESOS", "network_infos": [{"name": "mesos-bridge", "port_mappings": mappings}]})
    scheduler.launch(scheduler.take_offer(), [task])
    status = scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING", 20)
    address = status["container_status"]["network_infos"][0]["ip_addresses"][0]["ip_address"]

    def connects(ip, port):
        with socket.socket() as client:
            client.settimeout(0.5)
            return client.connect_ex((ip, port)) == 0

    wait_for(lambda: connects(node.ip, 31080), 20, "the mapped port")
    subprocess.run(["ip", "route", "add", address, "via", node.ip], check=True)
    assert not connects(address, 81) and not connects(node.ip, 31082)

    iptables("-D", "FORWARD", "2")  # one of the task's rules
    scheduler.kill(task["task_id"]["value"])
    wait_for(lambda: iptables("-S") == before, 20, "the former rules")
