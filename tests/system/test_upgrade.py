# SPDX-License-Identifier: Apache-2.0
"""A cluster of the last release becomes one of the present programs while its tasks run: master first, agents first.

Nothing is lost, nothing is started twice, and all that was stored is there and shown as before. Executors and
supervisors of that release go on, and talk to the new agent. released.py builds the old programs.
"""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest

import harness
import leftovers
import pods
import released
import runs
import zookeeper
from harness import TERMINAL, is_running, make_task, scalar, wait_for
import cli as command_line
from marathon_service import Marathon
from test_operations import FRAMEWORK, acknowledge, amount, create, destroy, reserve, reserved, run, unreserve, volume
from test_operator import call

programs = released.programs
RESOURCES = "cpus:8;mem:4096;disk:1000"
HOUR = {"nanoseconds": int(3600e9)}
LATER = {"start": {"nanoseconds": int(4e18)}, "duration": HOUR}
LINUX = {"launcher": "linux", "isolation": "cgroups/cpu,cgroups/mem"}

# What a daemon says of itself, and what a master no longer knows after any failover.
OWN = {"id", "pid", "start_time", "elected_time", "leader", "leader_info", "log_dir", "build_date", "build_time", "build_user",
       "git_sha", "git_branch", "git_tag", "flags", "port", "registered_time", "reregistered_time", "reregister_time",
       "completed_tasks", "completed_frameworks", "completed_executors", "offers", "offered_resources", "offered_resources_full",
       "master", "timestamp", "unregistered_time", "allocation_info", "estimated_drain_start_time",
       "estimated_drain_start_time_seconds", "meseta_version"}


def find_missing(old, new, path=""):
    """Where `new` lacks what `old` has, or says something else."""
    if isinstance(old, dict) and isinstance(new, dict):
        # What a framework has in all counts its offers.
        passing = OWN | ({"resources"} if re.search(r"\.frameworks\[\d+\]$", path) else set())
        return [text for name, value in old.items() if name not in passing
                for text in (find_missing(value, new[name], path + "." + name) if name in new
                             else [] if value == [] else [path + "." + name + " is missing"])]
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        return [text for i, (a, b) in enumerate(zip(in_order(old), in_order(new)))
                for text in find_missing(a, b, "%s[%d]" % (path, i))]
    return [] if old == new else ["%s was %.200s, and is %.200s" % (path, old, new)]


def in_order(entries):
    """Lists whose order means nothing."""
    return sorted(entries, key=lambda e: json.dumps(e, sort_keys=True))


def lasting(shown):
    """Without tasks that have ended, and the one of whose updates only the first was told: after a failover masters know
    of no such tasks, and of this one more."""
    if isinstance(shown, dict):
        # An agent that was started again knows the last status alone.
        return {name: lasting(value[-1:] if name == "statuses" else value) for name, value in shown.items()}
    if isinstance(shown, list):
        return [lasting(e) for e in shown
                if not isinstance(e, dict) or (e.get("id") != "told" and e.get("state") not in TERMINAL)]
    return shown


class Story:
    """What runs and is stored on a cluster of a release."""

    def __init__(self, cluster, ensemble, launcher):
        self.cluster, self.ensemble = cluster, ensemble
        self.starts = cluster.path("starts")
        os.mkdir(self.starts)
        os.chmod(self.starts, 0o777)
        self.old_agents = released.Installation(cluster.path("agents-programs"))
        self.old_master = released.Installation(cluster.path("master-programs"))
        self.flags = {"registry": "replicated_log"}
        if ensemble is not None:
            self.flags.update(zk=ensemble.url(), quorum=1, zk_session_timeout="2secs")
        self.master = self.give_up_two_agents()
        self.worker = self.start_agent(resources=RESOURCES, attributes="rack:a", **launcher)
        self.framework = cluster.scheduler(self.master, **FRAMEWORK)
        self.drained = self.drain_one()
        self.operator_asks()
        self.tasks()
        self.leave_open()

    def start_agent(self, **flags):
        self.cluster.programs = self.old_agents.directory
        return self.cluster.start_agent(self.master, master_flag=self.ensemble and self.ensemble.url(), **flags)

    # ---- what is stored ----

    def give_up_two_agents(self):
        """One that is gone, one that is unreachable."""
        self.cluster.programs = self.old_master.directory
        self.master = self.cluster.start_master(**self.flags, agent_reregister_timeout="300ms")
        wait_for(lambda: self.master.get("/state").status == 200, 20, "the master to lead")
        gone, lost = self.start_agent(), self.start_agent()
        self.gone_id, self.lost_id = gone.state()["id"], lost.state()["id"]
        assert call(self.master, "MARK_AGENT_GONE", agent_id={"value": self.gone_id}) is None
        gone.process.wait(20)
        lost.kill()
        wait_for(lambda: self.master.metrics()["master/slaves_unreachable"] == 1, 10, "the agent to be unreachable")
        self.master.stop()
        del self.master.flags["agent_reregister_timeout"]
        self.master.restart()
        wait_for(lambda: self.master.get("/state").status == 200, 20, "the master to lead")
        return self.master

    def drain_one(self):
        agent = self.start_agent()
        self.drained_id = agent.state()["id"]
        offer = self.framework.take_offer(lambda o: o["agent_id"]["value"] == self.drained_id)
        task = make_task("sleep 1000")
        self.framework.launch(offer, [task], 0)
        self.framework.wait_update(pods.id_of(task), "TASK_RUNNING")
        assert call(self.master, "DRAIN_AGENT", agent_id={"value": self.drained_id}) is None
        assert self.framework.wait_end(pods.id_of(task))["state"] == "TASK_KILLED"
        wait_for(lambda: self.drain_state() == "DRAINED", 10, "the agent to be drained")
        return agent

    def drain_state(self):
        return next((a["drain_info"]["state"] for a in call(self.master, "GET_AGENTS").get("agents", [])
                     if "drain_info" in a), None)

    def operator_asks(self):
        down = {"hostname": "below", "ip": "10.1.2.4"}
        for kind, content in (
                ("UPDATE_WEIGHTS", {"weight_infos": [{"role": "ads", "weight": 2.5}]}),
                ("UPDATE_QUOTA", {"quota_configs": [{"role": "ads", "guarantees": {"cpus": {"value": 0.5}},
                                                     "limits": {"cpus": {"value": 1}, "mem": {"value": 64}}}]}),
                ("UPDATE_MAINTENANCE_SCHEDULE", {"schedule": {"windows": [{
                    "machine_ids": [{"hostname": "elsewhere", "ip": "10.1.2.3"}, down], "unavailability": LATER}]}}),
                ("START_MAINTENANCE", {"machines": [down]})):
            assert call(self.master, kind, **content) is None

    # ---- what runs ----

    def command(self, name, status=0):
        """A command that says that it was started, and ends when it is told to."""
        path = os.path.join(self.starts, name)
        return "echo $$ >> %s; while [ ! -e %s.stop ]; do sleep 0.05; done; exit %d" % (path, path, status)

    def let_end(self, name):
        with open(os.path.join(self.starts, name + ".stop"), "w", encoding="ascii"):
            pass

    def pid_of(self, name):
        """Of a task that was started once."""
        path = os.path.join(self.starts, name)
        wait_for(lambda: os.path.exists(path) and os.path.getsize(path) > 0, what="the task's shell to begin")
        with open(path, encoding="ascii") as file:
            pid, = file.read().split()
        return int(pid)

    def offer(self, fits=lambda o: amount(o["resources"], "cpus") >= 1):
        return self.framework.take_offer(lambda o: o["agent_id"]["value"] == self.worker_id and fits(o))

    def tasks(self):
        f = self.framework
        self.worker_id = self.worker.state()["id"]
        f.launch(self.offer(), [make_task(self.command("runs"), task_id="runs")], 0)
        kept = make_task("echo kept > data/file; " + self.command("stores"), task_id="stores", resources=[
            scalar("cpus", 0.1), scalar("mem", 32), volume("v1", 50)])
        offer = self.offer()
        kept["agent_id"] = offer["agent_id"]
        f.accept([offer], [reserve(reserved(scalar("disk", 80))), create(volume("v1", 50)),
                           {"type": "LAUNCH", "launch": {"task_infos": [kept]}}], 0)
        check = {"type": "COMMAND", "command": {"value": "echo >> %s/checks" % self.starts}, "delay_seconds": 0,
                 "interval_seconds": 0.3, "grace_period_seconds": 60}
        self.pod = pods.launch(f, [make_task(self.command("pod-1"), task_id="pod-1", health_check=check),
                                   make_task(self.command("pod-2"), task_id="pod-2")], offer=self.offer())
        self.names = ["runs", "stores", "pod-1", "pod-2"]
        for name in self.names:
            f.wait_update(name, "TASK_RUNNING")
        wait_for(lambda: f.pump() or self.list_health(), 20, "the first health check")
        self.pids = {name: self.pid_of(name) for name in self.names}

    def list_health(self):
        statuses = [e["update"]["status"] for e in self.framework.events if e["type"] == "UPDATE"]
        return [status["healthy"] for status in statuses if "healthy" in status]

    def leave_open(self):
        """Updates of a task and of an operation that nobody has acknowledged."""
        # What one framework holds is not offered to the other.
        held = self.offer()
        self.framework.call("SUPPRESS")
        self.framework.decline([held], 0)
        self.silent = self.cluster.scheduler(self.master, **{**FRAMEWORK, "roles": ["silent"]})
        self.silent.acknowledges = False
        task = make_task(self.command("told"), task_id="told")
        offer = self.silent.take_offer(lambda o: o["agent_id"]["value"] == self.worker_id)
        self.silent.call("SUPPRESS")
        self.silent.launch(offer, [task], 0)
        self.silent.wait_update("told", "TASK_STARTING")
        self.framework.call("REVIVE")
        offer = self.offer()
        self.open_operation = reserve(reserved(scalar("cpus", 0.5)), named="open")
        self.framework.accept([offer], [self.open_operation], 0)
        self.wait_operation()

    def wait_operation(self):
        event = self.framework.wait("UPDATE_OPERATION_STATUS", lambda e: e["update_operation_status"]["status"][
            "operation_id"]["value"] == "open", 20)
        status = event["update_operation_status"]["status"]
        assert status["state"] == "OPERATION_FINISHED"
        return status

    # ---- what is shown ----

    def view(self):
        """What master and agent show of all that, when the framework has no offers."""
        m, a = self.master, self.worker
        shown = {path: m.get(path).json() for path in (
            "/slaves", "/frameworks", "/tasks", "/weights", "/quota", "/maintenance/schedule", "/maintenance/status",
            "/state", "/registrar(1)/registry")}
        shown["/registrar(1)/registry"].pop("master")
        for kind in ("GET_AGENTS", "GET_WEIGHTS", "GET_QUOTA", "GET_MAINTENANCE_SCHEDULE", "GET_MAINTENANCE_STATUS",
                     "GET_OPERATIONS"):
            shown[kind] = call(m, kind)
        shown["agent"] = a.state()
        shown["containers"] = [{"container_id": c["container_id"], "executor_id": c["executor_id"],
                                "pid": c["status"]["executor_pid"]} for c in a.get("/containers").json()]
        return lasting(shown)

    def subscribe_again(self):
        """To the master that leads now, under the same ids."""
        for name in ("framework", "silent"):
            before = getattr(self, name)
            before.close()
            after = self.cluster.scheduler(self.master, subscribe=False, **before.framework)
            after.acknowledges = before.acknowledges
            after.subscribe(suppressed_roles=["silent"] if name == "silent" else None)
            setattr(self, name, after)

    # ---- upgrades ----

    def upgrade_master(self):
        self.old_master.upgrade()
        if self.ensemble is None:
            self.master.kill()  # what was written is in the log beside the registry
            self.master.restart()
        else:
            self.cluster.programs = self.old_master.directory
            old, self.master = self.master, self.cluster.start_master(**self.flags)
            wait_for(lambda: self.master.get("/state").status == 307, 20, "the new master to stand by")
            old.stop()
            wait_for(lambda: self.master.get("/state").status == 200, 20, "the new master to lead")
        self.wait_agents()
        self.subscribe_again()

    def wait_agents(self):
        """The drained one is there, too, though it is not active."""
        assert self.cluster.wait_registered(self.worker, self.master, 30)["id"] == self.worker_id
        wait_for(lambda: [e for e in self.master.state()["slaves"] if e["id"] == self.drained_id], 30, "the drained agent")

    def upgrade_agents(self):
        """One task ends while its agent is away."""
        self.framework.launch(self.offer(), [make_task(self.command("ends", 7), task_id="ends")], 0)
        self.framework.wait_update("ends", "TASK_RUNNING")
        pid = self.pid_of("ends")
        self.old_agents.upgrade()
        self.worker.stop(signal.SIGTERM)
        self.drained.stop(signal.SIGKILL)
        self.let_end("ends")
        wait_for(lambda: not is_running(pid), what="the task to end")
        self.worker.restart()
        self.drained.restart()
        self.wait_agents()
        status = self.framework.wait_end("ends")
        assert status["state"] == "TASK_FAILED" and "exited with status 7" in status["message"]

    def check(self, before):
        """All is there as before, and works."""
        def differences():
            self.framework.pump()  # A killed master may have lost an acknowledgement, and the executor is listed until the next.
            return find_missing(before, self.view())
        found = []
        try:
            wait_for(lambda: not (found.__setitem__(slice(None), differences()) or found), 10, "all to be shown as before")
        except AssertionError as error:
            raise AssertionError("%s:\n%s" % (error, "\n".join(found))) from None
        for name in self.names:
            assert self.pid_of(name) == self.pids[name] and is_running(self.pids[name])
        self.checks_go_on()
        self.runs_one_more()
        assert all(self.list_health())

    def checks_go_on(self):
        """An old executor asks the agent for a container each time."""
        path = os.path.join(self.starts, "checks")
        size = os.path.getsize(path)
        wait_for(lambda: os.path.getsize(path) > size, 20, "the next health check")

    def runs_one_more(self):
        assert run(self.framework, self.offer(), "true")["state"] == "TASK_FINISHED"

    def are_private(self):
        """These files hold secrets."""
        paths = [os.path.join(self.worker.flags["work_dir"], "meta"), os.path.join(self.worker.flags["runtime_dir"], "containers"),
                 os.path.join(self.worker.flags["work_dir"], "meta", "agent.db")]
        if self.ensemble is None:
            paths.append(os.path.join(self.master.flags["work_dir"], "registry.db"))
        assert {path: oct(os.stat(path).st_mode & 0o077) for path in paths} == dict.fromkeys(paths, "0o0")

    # ---- the end ----

    def finish(self):
        """What was left open is told once, and all can be ended and given back."""
        f = self.framework
        acknowledge(f, self.wait_operation())
        wait_for(lambda: call(self.master, "GET_OPERATIONS").get("operations", []) == [], what="the operation to be over")
        self.silent.acknowledges = True
        self.silent.events.clear()
        self.silent._seen = 0
        self.let_end("told")
        assert self.silent.wait_end("told", 30)["state"] == "TASK_FINISHED"
        assert list(dict.fromkeys(self.silent.states_of("told"))) == ["TASK_STARTING", "TASK_RUNNING", "TASK_FINISHED"]
        # The old executor of a group takes another one, and what is killed or ends is told.
        pods.launch(f, [make_task(self.command("pod-3"), task_id="pod-3")], executor=self.pod, offer=self.offer())
        f.wait_update("pod-3", "TASK_RUNNING")
        for name in ("runs", "pod-1"):
            f.kill(name, 1)
            assert f.wait_end(name)["state"] == "TASK_KILLED"
        for name in ("stores", "pod-3"):
            self.let_end(name)
            assert f.wait_end(name)["state"] == "TASK_FINISHED"
        for name in [*self.pids, "ends", "pod-3", "told"]:
            self.pid_of(name)  # was started once
        offer = self.offer(lambda o: amount(o["resources"], "disk", "storage", "v1") == 50)
        assert run(f, offer, "grep kept data/file", scalar("cpus", 0.1), scalar("mem", 32), volume("v1", 50))[
            "state"] == "TASK_FINISHED"
        self.take_back()

    def take_back(self):
        f, agent_id = self.framework, {"value": self.drained_id}
        offer = self.offer(lambda o: amount(o["resources"], "disk", "storage", "v1") == 50)
        f.accept([offer], [destroy(volume("v1", 50)), unreserve(reserved(scalar("disk", 80)))], 0)
        wait_for(lambda: '"v1"' not in json.dumps(self.worker.state()), 20, "the volume to be gone")
        assert call(self.master, "REACTIVATE_AGENT", agent_id=agent_id) is None
        assert run(f, f.take_offer(lambda o: o["agent_id"] == agent_id), "true")["state"] == "TASK_FINISHED"
        shown = call(self.master, "GET_MAINTENANCE_STATUS")["status"]
        assert shown["down_machines"] == [{"hostname": "below", "ip": "10.1.2.4"}]
        registry = self.master.get("/registrar(1)/registry").json()
        assert [e["id"]["value"] for e in registry["gone"]["slaves"]] == [self.gone_id]
        assert [e["id"]["value"] for e in registry["unreachable"]["slaves"]] == [self.lost_id]
        self.silent.teardown()
        f.teardown()
        wait_for(lambda: self.worker.state()["frameworks"] == [], 20, "the frameworks to be gone")


@pytest.fixture(params=["sqlite", "zookeeper"])
def ensemble(request):
    if request.param == "sqlite":
        yield None
        return
    if not zookeeper.is_installed():
        pytest.skip("needs zookeeper and java")
    zk = zookeeper.ZooKeeper()
    yield zk
    zk.close()


@pytest.mark.root
@pytest.mark.parametrize("first", ["master", "agents"])
def test_a_cluster_of_the_last_release_goes_on(cluster, ensemble, first):
    launcher = LINUX if ensemble is None and leftovers.has_cgroups() else {}
    story = Story(cluster, ensemble, launcher)
    before = story.view()
    for upgrade in ((story.upgrade_master, story.upgrade_agents) if first == "master" else
                    (story.upgrade_agents, story.upgrade_master)):
        upgrade()
        story.check(before)
    story.are_private()
    story.finish()


def test_volumes_and_tasks_of_the_last_service_go_on(cluster):
    installation = released.Installation(cluster.path("programs"))
    cluster.programs = installation.directory
    master = cluster.start_master()
    agent = cluster.start_agent(master, resources=RESOURCES)
    service = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon")
    service.programs = installation.former
    service.start().change("POST", "/v2/apps", {
        "id": "/db", "cpus": 0.1, "mem": 32, "cmd": "echo started >> data/log; exec sleep 1000", "portDefinitions": [],
        "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]}}, 201)
    number = runs.submit(service, "sleep 1000")
    kept, = service.tasks("db")[0]["localVolumes"]
    log = pathlib.Path(agent.flags["work_dir"], "volumes", "roles", "eng", kept["persistenceId"], "log")

    def running():
        return {task["id"] for task in master.get("/tasks").json()["tasks"] if task["state"] == "TASK_RUNNING"}
    wait_for(lambda: len(running()) == 2 and log.exists() and log.read_text() == "started\n", 30, "the app and the job")
    before = running()

    service.kill()
    installation.upgrade()
    for daemon in (master, agent):
        daemon.stop()
        daemon.restart()
    cluster.wait_registered(agent, master, 30)
    service.programs = harness.BIN
    service.start()
    runs.wait_ended(service, runs.submit(service, "true"))  # So the service has read the master's list.
    assert running() == before and service.tasks("db")[0]["id"] in before and log.read_text() == "started\n"
    assert [one["state"] for one in runs.elements(service, number)] == ["RUNNING"]
    assert "older copy" not in service.read_log()
    assert "db" in command_line.Cli(cluster, master)("volume list")

    service.change("PUT", "/v2/apps/db", {"mem": 96})
    wait_for(lambda: log.read_text() == "started\n" * 2, 30, "the larger task")
    assert service.tasks("db")[0]["localVolumes"] == [kept]


def test_a_program_that_was_linked_then(programs, cluster):
    if "asan" in os.path.basename(harness.BUILD):
        pytest.skip("the library wants the sanitizer in the program too")
    cluster.start_agent(cluster.start_master())
    program = shutil.copy(os.path.join(os.path.dirname(programs), "example-framework"), cluster.path("framework"))
    library = os.path.join(harness.BUILD, "src", "tools", "libmesos")
    done = subprocess.run([program, cluster.masters[0].address, "true", "2"], stdin=subprocess.DEVNULL, timeout=60, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                          env={**os.environ, "LD_LIBRARY_PATH": library})
    assert done.returncode == 0 and done.stdout.count("is TASK_FINISHED") == 2, done.stdout
