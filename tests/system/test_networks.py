# SPDX-License-Identifier: Apache-2.0
"""Containers in networks of their own, with Debian's CNI plugins, in a network namespace that goes with the test."""

import glob
import json
import os
import signal
import subprocess
import time

import pytest

import harness
import leftovers
import netns
import pods
import registry as registries
from cli import Cli
from harness import make_task, scalar, wait_for
from imaged import find_programs
from test_image_tasks import image, make_base

PLUGINS = "/usr/lib/cni"
AGENT = netns.SUBNET + "1"

pytestmark = [pytest.mark.skipif(not os.path.exists(PLUGINS + "/bridge"), reason="needs the package containernetworking-plugins"),
              pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")]


def find_interfaces():
    shown = subprocess.run(["ip", "-o", "link", "show", "type", "veth"], capture_output=True, text=True, check=True)
    return shown.stdout.splitlines()


@pytest.fixture(autouse=True)
def hub():
    """The machine. When all has ended no interface of a container is left in it."""
    with netns.Network() as network:
        yield network
        assert not leftovers.wait_until_gone(find_interfaces, 10)


def bridge(cluster, name="net", number=88, **more):
    return {"cniVersion": "0.4.0", "name": name, "plugins": [
        {"type": "bridge", "bridge": "cni%d" % number, "isGateway": True, "ipam": {
            "type": "host-local", "dataDir": cluster.path("leases"), "ranges": [[{"subnet": "10.%d.0.0/24" % number}]],
            "routes": [{"dst": "0.0.0.0/0"}]}, **more},
        {"type": "portmap", "capabilities": {"portMappings": True}}]}


def write_network(cluster, config, file=None):
    os.makedirs(cluster.path("networks"), exist_ok=True)
    with open(cluster.path("networks", file or config["name"]), "w", encoding="utf-8") as out:
        out.write(config if isinstance(config, str) else json.dumps(config))


def write_plugin(cluster, name, text):
    """A plugin of the test's own, by a script. PREVIOUS prints what the plugin before it answered."""
    os.makedirs(cluster.path("plugins"), exist_ok=True)
    path = cluster.path("plugins", name)
    previous = "python3 -c 'import json, sys; print(json.dumps(json.load(sys.stdin)[\"prevResult\"]))'"
    with open(path, "w", encoding="utf-8") as out:
        out.write("#!/bin/sh\n" + text.replace("PREVIOUS", previous).replace("DIRECTORY", cluster.directory))
    os.chmod(path, 0o755)


def start_agent(cluster, master=None, **flags):
    write_network(cluster, bridge(cluster))
    return cluster.start_agent(master, **{
        "ip": AGENT, "hostname": AGENT, "network_cni_config_dir": cluster.path("networks"),
        "network_cni_plugins_dir": cluster.path("plugins") + ":" + PLUGINS, **flags})


@pytest.fixture
def agent(cluster, master):
    return start_agent(cluster, master)


def joins(*names, **more):
    return {"type": "MESOS", "network_infos": [{"name": name} for name in names], **more}


def addresses(status):
    return [ip["ip_address"] for info in status["container_status"]["network_infos"] for ip in info["ip_addresses"]]


def launch(scheduler, command, container, state="TASK_RUNNING", **fields):
    """The task's id and that status of it."""
    task = make_task(command, container=container, **fields)
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    return task["task_id"]["value"], scheduler.wait_update(task["task_id"]["value"], state, 20)


def output(cluster, agent, scheduler, task_id):
    with open(cluster.sandbox(agent, scheduler.framework_id, task_id) + "/stdout", encoding="utf-8") as file:
        return file.read()


def fetch(address, path="/", timeout=20):
    def get():
        try:
            return harness.get(address, path, timeout=2)
        except OSError:
            return None
    return wait_for(get, timeout, "an answer of " + address).text


def kept(agent):
    """Containers whose networks the agent knows."""
    try:
        return os.listdir(agent.flags["runtime_dir"] + "/isolators/network/cni")
    except FileNotFoundError:
        return []


def leases(cluster):
    return [name for _, _, names in os.walk(cluster.path("leases")) for name in names if name[0].isdigit()]


def wait_left(cluster, agent):
    """Nothing is left of any container's network."""
    wait_for(lambda: not kept(agent) and not leases(cluster) and not find_interfaces(), 20, "containers to leave their networks")
    assert not leftovers.find_mounts_below(agent.flags["runtime_dir"])
    wait_for(lambda: not glob.glob(agent.flags["work_dir"] + "/isolators/network/cni/*"), 20, "the copies in work_dir to go")


SERVER = "echo from $(hostname) >index.html; exec python3 -m http.server 8000"


def test_two_tasks_talk(cluster, agent, scheduler):
    check = {"type": "HTTP", "http": {"port": 8000, "path": "/"}, "delay_seconds": 0, "interval_seconds": 0.2, "grace_period_seconds": 20}
    server, status = launch(scheduler, SERVER, joins("net", hostname="box"), health_check=check)
    [address] = addresses(status)
    assert address.startswith("10.88.0.")
    assert status["container_status"]["network_infos"][0]["name"] == "net"
    assert fetch(address + ":8000") == "from box\n"
    # The check reaches it in there.
    wait_for(lambda: scheduler.pump() or any(e["update"]["status"].get("healthy") for e in scheduler.events if e["type"] == "UPDATE"),
             20, "the task to be healthy")
    client, end = launch(scheduler, "python3 -c 'import urllib.request as u; print(u.urlopen(\"http://%s:8000\").read().decode())'; "
                         "cat /etc/hosts /etc/hostname /etc/resolv.conf; ls /sys/class/net >/dev/null" % address,
                         joins("net"), "TASK_FINISHED")
    text = output(cluster, agent, scheduler, client)
    assert text.startswith("from box\n")
    [own] = addresses(end)
    assert own != address and own + " " in text
    # Where addresses are shown.
    [entry] = [c for c in agent.get("/containers").json() if c["executor_id"] == server]
    assert addresses({"container_status": entry["status"]}) == [address]
    assert entry["statistics"]["net_rx_packets"] > 0
    [shown] = [t for f in agent.state()["frameworks"] for e in f["executors"] for t in e["tasks"] if t["id"] == server]
    assert addresses(shown["statuses"][-1]) == [address]
    assert [address] in [addresses({"container_status": c["container_status"]}) for c in pods.containers(agent).values()]
    scheduler.kill(server)
    scheduler.wait_end(server)
    wait_left(cluster, agent)


def test_a_port_is_mapped_and_a_restart_of_the_agent_in_between(cluster, master):
    agent = start_agent(cluster, master)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100)
    container = {"type": "MESOS", "network_infos": [{"name": "net", "port_mappings": [{"host_port": 8080, "container_port": 8000}]}]}
    task, status = launch(scheduler, SERVER, container)
    assert fetch(AGENT + ":8080") == "from %s\n" % status["container_status"]["container_id"]["value"]
    agent.stop()
    assert fetch(AGENT + ":8080")
    agent.restart()
    cluster.wait_registered(agent)
    assert fetch(AGENT + ":8080")
    [entry] = wait_for(lambda: agent.get("/containers").json(), what="the container")
    assert addresses({"container_status": entry["status"]}) == addresses(status)
    scheduler.kill(task)
    scheduler.wait_end(task)
    wait_left(cluster, agent)
    rules = subprocess.run(["iptables", "-t", "nat", "-S"], capture_output=True, text=True, check=True).stdout
    assert "8080" not in rules


def test_the_port_mapper_of_mesos(cluster, master):
    delegate = bridge(cluster)["plugins"][0]
    delegate["ipam"] = {"type": "host-local", "dataDir": cluster.path("leases"), "subnet": "10.90.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]}
    write_network(cluster, {"name": "old", "type": "mesos-cni-port-mapper", "chain": "MESOS", "excludeDevices": ["cni88"],
                            "delegate": delegate})
    agent = start_agent(cluster, master)
    scheduler = cluster.scheduler(master)
    container = {"type": "MESOS", "network_infos": [{"name": "old", "port_mappings": [
        {"host_port": 8081, "container_port": 8000, "protocol": "TCP"}]}]}
    task, _ = launch(scheduler, SERVER, container)
    assert fetch(AGENT + ":8081").startswith("from ")
    scheduler.kill(task)
    scheduler.wait_end(task)
    wait_left(cluster, agent)


def test_several_networks_and_mesos_execute(cluster, master):
    write_network(cluster, bridge(cluster, "other", 89))
    agent = start_agent(cluster, master, default_container_dns=json.dumps({"mesos": [
        {"network_mode": "CNI", "network_name": "other", "dns": {"nameservers": ["10.89.0.1"], "search": ["a.b"]}}]}))
    done = subprocess.run([os.path.join(harness.BIN, "mesos-execute"), "--master=" + master.address, "--name=x", "--networks=net,other",
                           "--command=ls /proc/sys/net/ipv4/conf; cat /etc/resolv.conf"],
                          capture_output=True, text=True, check=False, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    [framework] = master.state()["completed_frameworks"]
    with open(cluster.sandbox(agent, framework["id"], "x") + "/stdout", encoding="utf-8") as file:
        text = file.read()
    assert {"eth0", "eth1", "lo"} <= set(text.split())
    assert text.endswith("search a.b\nnameserver 10.89.0.1\n")
    wait_left(cluster, agent)


def test_what_is_nested_is_in_there_too(cluster, master, agent, scheduler):
    write_network(cluster, bridge(cluster, "other", 89))
    tasks = pods.make_tasks("ls /proc/sys/net/ipv4/conf; hostname; cat /etc/hosts; until [ -e go ]; do sleep 0.05; done")
    own = make_task("cat /etc/hosts; sleep 100", container=joins("other"))
    executor = pods.make_executor(scheduler)
    executor["container"] = joins("net", hostname="pod")
    pods.launch(scheduler, tasks + [own], executor)
    shared = scheduler.wait_update(pods.id_of(tasks[0]), "TASK_RUNNING", 20)
    apart = scheduler.wait_update(pods.id_of(own), "TASK_RUNNING", 20)
    assert addresses(shared)[0].startswith("10.88.0.") and addresses(apart)[0].startswith("10.89.0.")
    wait_for(lambda: "pod" in pods.task_file(agent, executor, tasks[0]), what="its output")
    text = pods.task_file(agent, executor, tasks[0])
    assert "eth0" in text and "\npod\n" in text and addresses(shared)[0] + " pod\n" in text
    wait_for(lambda: addresses(apart)[0] in pods.task_file(agent, executor, own), what="its output")
    # A session is where its container is.
    assert Cli(cluster, master)(["task", "exec", pods.id_of(tasks[0]), "hostname"]) == "pod\n"
    for task, running in ((own, apart), (tasks[0], shared)):
        scheduler.kill(pods.id_of(task))
        assert addresses(scheduler.wait_end(pods.id_of(task))) == addresses(running)
    pods.wait_gone(agent, executor)
    wait_left(cluster, agent)


def test_a_container_that_stands_alone(cluster, agent):
    identity = {"value": "alone"}

    def find():
        found = pods.call(agent, "GET_CONTAINERS", show_standalone=True).json()["get_containers"].get("containers", [])
        return [address for container in found for address in addresses(container)]

    for _ in range(2):  # the second time under the same id
        answer = pods.call(agent, "LAUNCH_CONTAINER", container_id=identity, command={"value": SERVER}, container=joins("net"))
        assert answer.status == 200, answer.text
        [address] = find()
        assert fetch(address + ":8000") == "from alone\n"
        agent.kill()
        agent.restart()
        assert wait_for(find, what="the container") == [address]
        assert pods.call(agent, "KILL_CONTAINER", container_id=identity, signal=9).status == 200
        # A container leaves its networks before it ends, and only one that has ended can be removed. 404: it is over already.
        assert pods.call(agent, "WAIT_CONTAINER", container_id=identity).status in (200, 404)
        wait_left(cluster, agent)
        answer = pods.call(agent, "REMOVE_CONTAINER", container_id=identity)
        assert answer.status == 200, answer.text


def test_in_an_image(cluster, master):
    registry = registries.Registry(cluster.path("registry"))
    try:
        registry.push("plain", "latest", [make_base()])
        agent = start_agent(cluster, master, image_providers="docker", docker_registry="http://" + registry.address,
                            docker_store_dir=cluster.path("store"), isolation="filesystem/linux", launcher="linux",
                            launcher_dir=find_programs(cluster))
        scheduler = cluster.scheduler(master)
        task, end = launch(scheduler, "cat /etc/hosts /etc/hostname /proc/sys/kernel/hostname; ls /sys/class/net",
                           image("plain", hostname="box", network_infos=[{"name": "net"}]), "TASK_FINISHED")
        lines = output(cluster, agent, scheduler, task).splitlines()
        assert lines[2:] == [addresses(end)[0] + " box", "box", "box", "eth0", "lo"], lines
        wait_left(cluster, agent)
    finally:
        registry.close()


def test_a_host_name_without_a_network(cluster, agent, scheduler):
    task, end = launch(scheduler, "hostname; getent hosts box; ls /proc/sys/net/ipv4/conf", {"type": "MESOS", "hostname": "box"},
                       "TASK_FINISHED")
    text = output(cluster, agent, scheduler, task)
    assert text.startswith("box\n127.0.1.1") and "bridge0" in text and addresses(end) == [AGENT]
    assert subprocess.run(["hostname"], capture_output=True, text=True, check=True).stdout != "box\n"


def test_many_at_once(cluster, master):
    agent = start_agent(cluster, master, resources="cpus:40;mem:4096;disk:1024")
    scheduler = cluster.scheduler(master)
    tasks = [make_task("true", cpus=0.1, mem=32, container=joins("net")) for _ in range(40)]
    scheduler.launch(scheduler.take_offer(), tasks, refuse_seconds=0)
    seen = set()
    for task in tasks:
        end = scheduler.wait_end(pods.id_of(task), 60)
        assert end["state"] == "TASK_FINISHED", end
        seen.update(addresses(end))
    assert len(seen) == 40
    wait_left(cluster, agent)


def test_the_page(cluster, master):
    """The commands of docs/reference/networks.md, as they stand there but for places and addresses."""
    with open(os.path.join(harness.ROOT, "docs/reference/networks.md"), encoding="utf-8") as file:
        page = file.read()
    config = json.loads(page.partition("<<'END'\n")[2].partition("END")[0])
    config["plugins"][0]["ipam"]["dataDir"] = cluster.path("leases")
    write_network(cluster, config)
    agent = start_agent(cluster, master)
    block = next(text for text in page.split("\n\n") if text.startswith("    mesos-execute"))
    first, second = block.replace("HOST:5050", master.address).replace("mesos-execute", harness.BIN + "/mesos-execute").split("\n", 1)
    done = subprocess.run(["sh", "-c", first], capture_output=True, text=True, check=False, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    server = cluster.popen(["sh", "-c", "exec " + second.strip()], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    assert "stdout" in fetch(AGENT + ":8080")
    server.terminate()  # its task goes with it
    server.wait()
    wait_left(cluster, agent)


# ---- what goes wrong ----

@pytest.mark.parametrize("script, text", [
    ("[ $CNI_COMMAND = DEL ] || exec sleep 1000", "The CNI plugin 'bad' did not end within 500ms (ADD, --network_cni_timeout), and was killed"),
    ("[ $CNI_COMMAND = DEL ] || { echo '{\"cniVersion\": \"0.4.0\", \"code\": 7, \"msg\": \"no room\", \"details\": \"today\"}'; exit 1; }",
     "The CNI plugin 'bad' failed (ADD): no room; today (code 7)"),
    ("[ $CNI_COMMAND = DEL ] || { echo out of order >&2; exit 3; }",
     "The CNI plugin 'bad' failed (ADD): it ended with status 3: out of order"),
    ("[ $CNI_COMMAND = DEL ] || echo here you are", "The CNI plugin 'bad' did not answer with a result: "),
    ("[ $CNI_COMMAND = DEL ] || exec yes", "The CNI plugin 'bad' printed more than 1 MiB (ADD), and was killed"),
])
def test_a_plugin_that_fails(cluster, master, script, text):
    config = bridge(cluster, "broken")
    config["plugins"].append({"type": "bad"})
    write_network(cluster, config)
    write_plugin(cluster, "bad", script + "\n")
    agent = start_agent(cluster, master, network_cni_timeout="500ms" if "sleep" in script else "30secs")
    scheduler = cluster.scheduler(master)
    _, end = launch(scheduler, "true", joins("broken"), "TASK_FAILED")
    assert end["reason"] == "REASON_CONTAINER_LAUNCH_FAILED"
    assert end["message"].startswith("Failed to launch container: Failed to join the CNI network 'broken': " + text), end["message"]
    wait_left(cluster, agent)


@pytest.mark.parametrize("names, text", [
    (["nowhere"], "Unknown CNI network 'nowhere'"),
    (["net", "net"], "Attempted to join CNI network 'net' multiple times"),
])
def test_networks_that_cannot_be_joined(cluster, master, names, text):
    write_network(cluster, "{", "half")
    agent = start_agent(cluster, master)
    scheduler = cluster.scheduler(master)
    _, end = launch(scheduler, "true", joins(*names), "TASK_FAILED")
    assert end["message"].startswith("Failed to launch container: " + text), end["message"]
    # A network is there as soon as its file is.
    write_network(cluster, bridge(cluster, "nowhere", 89))
    launch(scheduler, "true", joins("nowhere"), "TASK_FINISHED")
    wait_left(cluster, agent)


def test_an_agent_that_is_not_reached(cluster, master):
    agent = start_agent(cluster, master, ip="127.0.0.1", hostname="127.0.0.1")
    scheduler = cluster.scheduler(master)
    _, end = launch(scheduler, "true", joins("net"), "TASK_FAILED")
    assert "The executor cannot reach this agent at 127.0.0.1:%s from the CNI network 'net'" % agent.flags["port"] in end["message"]
    # By its socket it is.
    agent.stop()
    agent.flags["http_executor_domain_sockets"] = True
    agent.restart()
    cluster.wait_registered(agent)
    launch(scheduler, "true", joins("net"), "TASK_FINISHED")
    wait_left(cluster, agent)


def test_a_task_is_killed_while_a_plugin_works(cluster, master):
    config = bridge(cluster, "slow")
    config["plugins"].append({"type": "slow"})
    write_network(cluster, config)
    write_plugin(cluster, "slow", "[ $CNI_COMMAND = DEL ] || { touch DIRECTORY/began; sleep 1000; }\n")
    # So long an executor has that cannot be told to end.
    agent = start_agent(cluster, master, network_cni_timeout="10mins", executor_registration_timeout="2secs")
    scheduler = cluster.scheduler(master)
    task = make_task("true", container=joins("slow"))
    scheduler.launch(scheduler.take_offer(), [task])
    wait_for(lambda: os.path.exists(cluster.path("began")), 20, "the plugin")
    scheduler.kill(pods.id_of(task))
    assert scheduler.wait_end(pods.id_of(task))["state"] == "TASK_KILLED"
    wait_left(cluster, agent)


@pytest.mark.parametrize("command", ["ADD", "DEL"])
def test_the_agent_is_killed_while_a_plugin_works(cluster, master, command):
    config = bridge(cluster, "slow")
    config["plugins"].append({"type": "slow"})
    write_network(cluster, config)
    write_plugin(cluster, "slow", "if [ $CNI_COMMAND = %s ]; then touch DIRECTORY/began; until [ -e DIRECTORY/go ]; do sleep 0.05; done; fi\n"
                 "[ $CNI_COMMAND = DEL ] || PREVIOUS\n" % command)
    agent = start_agent(cluster, master)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100)
    task = make_task("true", container=joins("slow"))
    scheduler.launch(scheduler.take_offer(), [task])
    wait_for(lambda: os.path.exists(cluster.path("began")), 20, "the plugin")
    agent.kill()
    agent.restart()
    with open(cluster.path("go"), "w", encoding="utf-8"):
        pass
    scheduler.wait_end(pods.id_of(task), 40)
    wait_left(cluster, agent)


def test_the_bridge_keeps_an_address_while_its_mapping_is_left(cluster, master):
    config = bridge(cluster, "mesos-bridge")
    config["plugins"].append({"type": "stuck"})
    write_network(cluster, config)
    write_plugin(cluster, "stuck", "if [ $CNI_COMMAND = DEL ]; then [ -e DIRECTORY/go ]; else PREVIOUS; fi\n")
    agent = start_agent(cluster, master)
    launch(cluster.scheduler(master), "true", joins("mesos-bridge"), "TASK_FINISHED")
    wait_for(lambda: "leaves the CNI network" in agent.read_log() and not leftovers.find_descendants(agent.process.pid), 20, "the failed DEL")
    assert leases(cluster)
    with open(cluster.path("go"), "w", encoding="utf-8"):
        pass
    agent.kill()
    wait_left(cluster, agent.restart())


def test_the_agent_is_killed_again_and_again(cluster, master):
    agent = start_agent(cluster, master)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100)
    for i in range(6):
        task = make_task("true", container=joins("net"))
        scheduler.launch(scheduler.take_offer(timeout=30), [task], refuse_seconds=0)
        time.sleep(0.02 + i * 0.03)
        agent.kill()
        agent.restart()
        cluster.wait_registered(agent, timeout=20)
        scheduler.wait_end(pods.id_of(task), 40)
    wait_left(cluster, agent)


def test_the_agent_ends_with_its_containers(cluster, master):
    agent = start_agent(cluster, master)
    scheduler = cluster.scheduler(master)
    launch(scheduler, "sleep 1000", joins("net"))
    agent.stop(signal.SIGTERM)
    wait_left(cluster, agent)


# ---- ports of others ----

@pytest.mark.skipif(not leftovers.has_cgroups(), reason="needs control groups")
def test_a_container_listens_on_a_port_that_it_has_not(cluster, master):
    agent = start_agent(cluster, master, isolation="posix/cpu,posix/mem,network/ports", launcher="linux", enforce_container_ports=True,
                        container_ports_watch_interval="100ms", resources="cpus:2;mem:1024;disk:1024;ports:[31500-31509]")
    scheduler = cluster.scheduler(master)
    listen = "exec python3 -m http.server %d"
    own, _ = launch(scheduler, listen % 31501, None, resources=[
        scalar("cpus", 0.1), scalar("mem", 64), {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31501, "end": 31501}]}}])
    # In a network of its own it may.
    apart, _ = launch(scheduler, listen % 31502, joins("net"))
    _, end = launch(scheduler, listen % 31502, None, "TASK_FAILED")
    assert end["reason"] == "REASON_CONTAINER_LIMITATION"
    assert end["message"].endswith("is listening on unallocated port(s): [31502-31502]"), end["message"]
    assert end["limitation"]["resources"][0]["ranges"]["range"] == [{"begin": 31502, "end": 31502}]
    for task in (own, apart):
        assert scheduler.states_of(task)[-1] == "TASK_RUNNING"
        scheduler.kill(task)
        scheduler.wait_end(task)
    wait_left(cluster, agent)


def test_addresses_are_given_back_after_a_reboot(cluster, master):
    """A reboot ends all processes and empties runtime_dir. The plugins' leases stay."""
    agent = start_agent(cluster, master)
    scheduler = cluster.scheduler(master)
    _, status = launch(scheduler, "sleep 1000", joins("net"))
    agent.kill()
    wait_for(lambda: not os.path.exists("/proc/%d/ns/net" % status["container_status"]["executor_pid"]), 20, "the executor to end")
    for point in leftovers.find_mounts_below(agent.flags["runtime_dir"]):
        subprocess.run(["umount", point], check=True)
    subprocess.run(["rm", "-r", agent.flags["runtime_dir"] + "/isolators"], check=True)
    assert leases(cluster) == addresses(status)
    agent.restart()
    wait_left(cluster, agent)
