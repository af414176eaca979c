# SPDX-License-Identifier: Apache-2.0
"""An open cluster and its clients on the internet. All machines are network namespaces, and the test's own is their router."""

import contextlib
import http.client
import json
import os
import pathlib
import socket
import subprocess

import pytest

import harness
import netns
import old_agent
import old_wire
from group import Masters
from harness import BIN, find_port, get, make_task, post, request, wait_for
from marathon_service import Marathon

pytestmark = pytest.mark.root
FLAG, SECRET, REGISTRY = "--trusted_networks", "hunter2", "/registrar(1)/registry"


class World:
    def __init__(self, network, cluster):
        self.network, self.cluster, self.inside = network, cluster, network.inside
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1", encoding="ascii")
        self.home, self.stranger = self.add_private(), self.add_public()

    def add_private(self):
        machine = self.network.add()
        machine.run("route add default via %s1" % netns.SUBNET)
        return machine

    def add_public(self, prefix=32):
        """A machine whose only address is a public one."""
        machine = self.network.add()
        machine.ip = machine.ip.replace(netns.SUBNET, "203.0.113.")
        machine.run("address flush dev eth0", "address add %s/%d dev eth0" % (machine.ip, prefix),
                    "route add default via %s1 dev eth0 onlink" % netns.SUBNET)
        subprocess.run(["ip", "route", "add", machine.ip, "dev", "bridge0"], check=True)
        return machine

    def start_master(self, machine=None, **flags):
        machine = machine or self.home
        return self.cluster.start_master(**{"ip": machine.ip, "hostname": machine.ip, "prefix": machine.prefix, **flags})

    def start_agent(self, master, machine=None, hostname="agent.invalid", **flags):
        machine = machine or self.home
        return self.cluster.start_agent(master, ip=machine.ip, hostname=hostname, prefix=machine.prefix, **flags)

    def make_service(self, master, machine, name="marathon", **flags):
        service = Marathon(self.cluster, master, name, prefix=machine.prefix, http_address=machine.ip, hostname=machine.ip, **flags)
        service.address = "%s:%d" % (machine.ip, service.port)
        return service

    def execute(self, machine, address, name):
        """Whether a command of mesos-execute on that machine has run."""
        mark = self.cluster.path(name)
        subprocess.run([*machine.prefix, os.path.join(BIN, "mesos-execute"), "--master=" + address, "--name=" + name,
                        "--command=touch " + mark], capture_output=True, timeout=60, check=False)
        return os.path.exists(mark)


@pytest.fixture(name="world")
def make_world():
    if not netns.is_possible():
        pytest.skip("needs network namespaces")
    with netns.Network() as network:
        cluster = harness.Cluster()
        try:
            yield World(network, cluster)
        finally:
            complaints = cluster.close()
        assert not complaints, "\n".join(complaints)


def is_refused(answer):
    return answer.status == 403 and FLAG in answer.text


def list_routes(daemon):
    return [("" if process["id"] in ("master", "slave(1)") else "/" + process["id"]) + route["name"]
            for process in daemon.get("/help?format=json").json()["processes"] for route in process["endpoints"]]


def set_weight(address, role, **options):
    return request("PUT", address, "/weights", [{"role": role, "weight": 2}], **options)


def list_active(master):
    answer = master.get("/slaves")
    return [one["id"] for one in answer.json()["slaves"] if one["active"]] if answer.status == 200 else []


def test_a_stranger_only_looks(world):
    master = world.start_master(log_dir=world.cluster.path("log"), registry="replicated_log")
    agent = world.start_agent(master)
    scheduler = world.cluster.scheduler(master, labels={"labels": [{"key": "password", "value": SECRET}]})
    task = make_task("echo %s; sleep 1000" % SECRET, task_id="t", labels={"labels": [{"key": "password", "value": SECRET}]})
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=1000)  # mesos-execute gets the rest
    scheduler.wait_update("t", "TASK_RUNNING")
    through, mark = "/agent/" + list_active(master)[0], world.cluster.path("mark")
    stdout = "?offset=0&path=" + os.path.join(world.cluster.sandbox(agent, scheduler.framework_id, "t"), "stdout")
    command = "/task-command?framework_id=%s&executor_id=t&task_id=t" % scheduler.framework_id
    secrets = [(agent, "/files/read" + stdout), (agent, "/files/download" + stdout), (agent, command),
               (master, through + "/files/read" + stdout), (master, through + command)]
    wait_for(lambda: all(SECRET in daemon.get(path).text for daemon, path in secrets), what="the secret at home")
    assert SECRET in master.get("/state").text
    routes = {daemon: list_routes(daemon) for daemon in (master, agent)}
    container = agent.get("/containers").json()[0]["container_id"]

    with world.inside(world.stranger):
        for daemon, path in secrets + [(master, "/registry/backup"), (master, "/members/backup"), (master, REGISTRY), (master, "/flags"),
                                       (master, "/files/read?offset=0&path=/master/log"),
                                       (master, "/logging/toggle?level=1&duration=1secs"),
                                       (master, "/meseta/link"), (agent, "/flags"), (agent, "/uploads/pull"), (agent, "/uploads?id=a"),
                                       (agent, "/volumes/archive?id=a")]:
            assert is_refused(daemon.get(path)), path
        for daemon, paths in routes.items():
            for path in paths:
                if not path.endswith(("stream", "/api/v1")):
                    assert SECRET not in daemon.get(path).text, path
                    assert is_refused(answer := daemon.post(path, b"")) or answer.status == 405, path
        for daemon in master, agent:
            for call in "GET_STATE", "GET_CONTAINERS" if daemon is agent else "GET_TASKS":
                answer = daemon.post("/api/v1", {"type": call})
                assert answer.status == 200 and scheduler.framework_id in answer.text and SECRET not in answer.text, call
        launch = {"container_id": {"value": "c"}, "command": {"value": "touch " + mark}, "resources": task["resources"]}
        nested = {"container_id": {"value": "n", "parent": {"value": container}}, "command": launch["command"]}
        kill = {"type": "KILL_CONTAINER", "kill_container": {"container_id": {"value": container}}}
        for daemon, path, call in ((agent, "", {"type": "LAUNCH_CONTAINER", "launch_container": launch}),
                                   (agent, "", {"type": "LAUNCH_NESTED_CONTAINER", "launch_nested_container": nested}),
                                   (agent, "", {"type": "READ_FILE", "read_file": {"path": stdout.split("=")[-1], "offset": 0}}),
                                   (agent, "", kill), (master, through, kill),
                                   (master, "", {"type": "TEARDOWN", "teardown": {"framework_id": {"value": scheduler.framework_id}}})):
            assert is_refused(daemon.post(path + "/api/v1", call)), call
        assert is_refused(set_weight(master.address, "a", headers={"X-Forwarded-For": "127.0.0.1", "Host": world.stranger.ip}))
        assert master.get("/dashboard/overview").status == 200
        assert "<title>" in master.get("/").text and master.get("/metrics/snapshot").json()["master/tasks_running"] == 1
        for path in "/dashboard/tasks", "/state", "/tasks", through + "/containers":
            assert scheduler.framework_id in master.get(path).text and SECRET not in master.get(path).text, path
        with contextlib.closing(old_wire.Scheduler(master.address, ip=world.stranger.ip)) as driver:
            driver.subscribe(wait=None)
            assert wait_for(lambda: driver.responses) == [403] and not driver.sockets

    assert not world.execute(world.stranger, master.address, "far") and not os.path.exists(mark)
    assert world.execute(world.add_private(), master.address, "near")
    assert [one["state"] for one in master.get("/tasks?task_id=t").json()["tasks"]] == ["TASK_RUNNING"]
    assert master.get("/weights").json() == [] and "from %s: it has no login" % world.stranger.ip in master.read_log()


def test_the_flag_a_subnet_a_login_and_ipv6(world):
    home, far, beside = world.add_public(prefix=30), world.add_public(), world.add_public()  # .4, .5 and .6
    listed, other = world.add_public(), world.add_public()  # .7 and .8
    master = world.start_master(home)
    for machine in home, far, beside, other, world.stranger:
        with world.inside(machine):
            set_weight(master.address, machine.ip)
    with world.inside(home):
        assert [one["role"] for one in master.get("/weights").json()] == [home.ip]

    credentials = pathlib.Path(world.cluster.path("credentials"))
    credentials.write_text("ops secret\n", encoding="ascii")
    closed = world.start_master(credentials=credentials, authenticate_http_readwrite=True)
    with world.inside(world.stranger):
        assert set_weight(closed.address, "a", login="ops:secret").status == 200
        assert is_refused(closed.post("/api/v1/scheduler", {}))

    world.home.run("address add fd00::1/64 dev eth0 nodad", "route add 2001:db8::/32 dev eth0")
    for machine, ip in (listed, "2001:db8:1::7"), (other, "2001:db8:2::8"):
        machine.run("address add %s/128 dev eth0 nodad" % ip, "route add fd00::/64 dev eth0")
    port = find_port()
    world.cluster.start_agent(master, wait=False, prefix=world.home.prefix, ip="::", port=port,
                              trusted_networks="203.0.113.6/31, 2001:db8:1::/48")
    wait_for(lambda: subprocess.check_output([*world.home.prefix, "ss", "-Hltn", "sport = :%d" % port]))
    for machine, status in (listed, 200), (other, 403):
        with world.inside(machine):
            assert [get(host + ":%d" % port, "/flags").status for host in (world.home.ip, "[fd00::1]")] == [status, status], machine.ip

    for value in "203.0.113.0/33", "example.org", "10.0.0.0/", "2001:db8::/-1":
        bad = world.start_master(wait=False, trusted_networks=value)
        assert bad.process.wait(60) == 1 and "'%s' is neither an IP address nor a network" % value in bad.read_log()


def test_a_driver_logs_in_from_afar_unless_the_master_is_behind_nat(world):
    credentials = pathlib.Path(world.cluster.path("credentials"))
    credentials.write_text("ops secret\n", encoding="ascii")
    public, behind = (world.start_master(machine, credentials=credentials, authenticate_frameworks=True)
                      for machine in (world.add_public(), None))
    with world.inside(world.stranger), contextlib.closing(old_wire.Scheduler(public.address, ip=world.stranger.ip)) as driver:
        driver.log_in("ops", "secret", ip=world.stranger.ip)
        driver.info["principal"] = "ops"
        assert driver.subscribe()["framework_id"]["value"] in public.get("/frameworks").text
    with world.inside(world.stranger), contextlib.closing(old_wire.Scheduler(behind.address, ip=world.stranger.ip)) as driver:
        driver.send(driver.master, "AuthenticateMessage", pid=driver.pid)
        assert wait_for(lambda: driver.responses) == [403] and not driver.sockets


def test_the_tutorial_behind_nat(world):
    """The machine does not know its public address, from which its own clients arrive."""
    public, home = "203.0.113.200", world.home
    subprocess.run(["nft", "-f", "-"], text=True, check=True, input=f"""
        table ip cloud {{
            chain inward {{ type nat hook prerouting priority dstnat; ip daddr {public} dnat to {home.ip}; }}
            chain outward {{ type nat hook postrouting priority srcnat; ip saddr {home.ip} ct status dnat snat to {public}; }}
        }}""")
    subprocess.run(["ip", "link", "set", home.port, "type", "bridge_slave", "hairpin", "on"], check=True)
    master = world.start_master()
    port = master.flags["port"]
    address = "%s:%d" % (public, port)
    world.start_agent(master, master_flag=address)
    assert world.execute(home, address, "own") and not world.execute(world.stranger, address, "far")
    with world.inside(world.stranger):
        assert "own" in get(address, "/dashboard/tasks").text

    # A connection that the machine has accepted may have the ports of one that it has opened.
    with world.inside(home):
        server = socket.create_server((home.ip, 0))
    served = server.getsockname()[1]
    with (server, world.inside(world.stranger), socket.create_connection((public, served), source_address=("", port)), server.accept()[0],
          contextlib.closing(http.client.HTTPConnection(address, source_address=("", served))) as client):
        client.request("GET", "/flags")
        assert client.getresponse().status == 403


def test_a_standby_service_lends_no_address(world):
    machines = [world.add_public(), world.add_public()]
    master = world.start_master(trusted_networks=",".join(machine.ip for machine in machines))
    world.start_agent(master)
    services = [world.make_service(master, machine, "service-%d" % n) for n, machine in enumerate(machines)]
    for service in services:
        service.flags["peers"] = ",".join(one.address for one in services)
        service.launch()
    wait_for(lambda: all(service.serves() for service in services), 30, "the services")
    app = {"id": "/web", "cmd": "echo $PASSWORD; sleep 1000", "cpus": 0.1, "mem": 32, "env": {"PASSWORD": SECRET}}
    services[0].change("POST", "/v2/apps", app, 201)
    for n, service in enumerate(services):
        assert SECRET in service.ask("GET", "/v2/apps").text
        with world.inside(machines[1 - n]):
            assert SECRET in service.ask("GET", "/v2/apps").text
        with world.inside(world.stranger):
            for method, path in (("POST", "/v2/apps"), ("DELETE", "/v2/apps/web"), ("POST", "/v1/runs"), ("POST", "/shell"),
                                 ("GET", "/members/backup"), ("GET", "/members/link"), ("POST", "/members/add"),
                                 ("GET", "/config"), ("GET", "/agent?task=a")):
                assert is_refused(service.ask(method, path, {**app, "id": "/other"} if method == "POST" else None)), path
            for path in "/v2/apps", "/v2/apps/web", "/v2/groups":
                assert '"/web"' in service.ask("GET", path).text and SECRET not in service.ask("GET", path).text, path
            assert service.get("/page/status")["mayChange"] is False and service.ask("GET", "/").status == 200
    assert [one["id"] for one in services[0].get("/v2/apps")["apps"]] == ["/web"]

    leader = services[0].get("/v2/leader")["leader"]
    with world.inside(world.stranger), contextlib.closing(harness.open_connection(leader, 30)) as listener:
        listener.request("GET", "/v2/events?event_type=api_post_event", headers={"Accept": "text/event-stream"})
        events = listener.getresponse()
        with world.inside(world.home):
            assert services[0].ask("PUT", "/v2/apps/web", {**app, "mem": 33}).status == 200
        event = next(line for line in events if b"/web" in line)
        assert SECRET.encode() not in event


def test_masters_at_public_addresses_form_a_group(world):
    machines = [world.add_public() for _ in range(3)]
    masters = Masters(world.cluster, [{"ip": machine.ip, "prefix": machine.prefix} for machine in machines])
    leader = masters.wait_whole()
    agent = world.start_agent(leader, world.add_private(), master_flag=masters.list)
    assert leader.get("/agent/%s/files/debug" % list_active(leader)[0]).status == 200
    with world.inside(world.stranger):
        assert is_refused(agent.get("/files/debug"))
        for member in masters.members:
            assert is_refused(member.get("/members/link", headers={"Connection": "Upgrade", "Upgrade": "meseta-link/1"}))
            assert is_refused(member.post("/members/add", "member=%s:5050" % world.stranger.ip))
        assert masters.others(leader)[0].post("/api/v1/scheduler", {}).status == 307


def test_a_backup_is_for_root_on_a_member(world):
    machines = [world.add_private() for _ in range(2)]
    masters = Masters(world.cluster, [{"ip": machine.ip, "prefix": machine.prefix} for machine in machines])
    leader = masters.wait_whole()
    service = world.make_service(leader, world.home)
    service.launch()
    wait_for(service.serves, 30, "the service")

    def download(machine, url, *options, uid=0):
        return subprocess.check_output([*machine.prefix, "setpriv", "--reuid=%d" % uid, "curl", "-sS", *options, url]).startswith(b"SQLite")

    def save(machine, *words):
        path = pathlib.Path(world.cluster.path("saved"))
        path.unlink(missing_ok=True)
        subprocess.run([*machine.prefix, os.path.join(BIN, "mesos"), "group", "backup", *words, path], check=False)
        return path.exists() and path.read_bytes().startswith(b"SQLite")

    for machine in *machines, world.home:
        for path in "/registry/backup", "/members/backup":
            assert not download(machine, leader.address + path, uid=65534)
            assert download(machine, leader.address + path) == leader.address.startswith(machine.ip + ":")
        assert save(machine, "--master=" + masters.list) == (machine in machines)
        assert not download(machine, service.address + "/members/backup", uid=65534)
        assert save(machine, "--service=" + service.address) == (machine is world.home)


def test_agents_at_public_addresses_return_by_their_names(world):
    """The first master is like an earlier release, which admitted everybody."""
    node, old_node = world.add_public(), world.add_public()
    master = world.start_master(trusted_networks="203.0.113.0/24", registry="replicated_log")
    agent = world.start_agent(master, node, hostname=node.ip)
    scheduler = world.cluster.scheduler(master, checkpoint=True, failover_timeout=600)
    scheduler.launch(scheduler.take_offer(), [make_task("sleep 1000", task_id="t")], refuse_seconds=0)
    scheduler.wait_update("t", "TASK_RUNNING")
    info = {**old_agent.captured(old_agent.REGISTER)["slave"], "hostname": old_node.ip}
    with world.inside(old_node):
        old = old_agent.Agent(master, ip=old_node.ip).register(slave=info)
    with contextlib.closing(old):
        ids = sorted(wait_for(lambda: len(list_active(master)) == 2 and list_active(master)))
        saved = pathlib.Path(world.cluster.path("saved"))
        saved.write_text(json.dumps(master.get(REGISTRY).json()), encoding="utf-8")
        master.flags.update(trusted_networks=None, mesos_registry=saved)
        master.kill()
        old.forget_master()
        master.start().wait_serving()
        wait_for(lambda: list_active(master), 30, "the first agent")
        with world.inside(world.stranger), contextlib.closing(old_agent.Agent(master, ip=world.stranger.ip)) as double:
            double.id = old.id
            double.ask_again(slave=info)
            assert wait_for(lambda: double.responses) == [403] and old.id not in list_active(master)
        with world.inside(old_node):
            old.reregister(slave=info, tasks=[], frameworks=[], executor_infos=[])
        wait_for(lambda: sorted(list_active(master)) == ids, 30, "both agents")
        assert [one["state"] for one in master.get("/tasks?task_id=t").json()["tasks"]] == ["TASK_RUNNING"]
    assert world.execute(node, master.address, "on-the-node")

    gone = {"type": "MARK_AGENT_GONE", "mark_agent_gone": {"agent_id": {"value": old.id}}}
    assert agent.is_running() and post(master.address, "/api/v1", gone).status == 200
    with world.inside(old_node):
        wait_for(lambda: is_refused(set_weight(master.address, "b")), 30, "the refusal of the gone agent's address")
