# SPDX-License-Identifier: Apache-2.0
"""A running cluster is locked in place, by hand. tests/machines/test_locking_page.py does it with systemd."""

import base64
import concurrent.futures
import json
import os
import re
import signal
import sys
import time
import types

import pytest

import harness
import pods
import released
import rights
import zookeeper
from bridged import HERE, PymesosScheduler
from group import CALM, Masters, Services
from harness import BIN, find_port, find_token, is_running, make_task, wait_for
from lib import ranks_table
from lib.executors import make_old_executor
from lib.files import read_pid
from lib.locking import QUICK, Operator, restart, sleeper
from marathon_service import Marathon
from secure import UIDS, Machine


def encode(text):
    return base64.b64encode(text.encode()).decode()


def launch(scheduler, *tasks):
    scheduler.launch(scheduler.take_offer(timeout=30), list(tasks), 0)
    for task in tasks:
        scheduler.wait_update(pods.id_of(task), "TASK_RUNNING", 30)
    return list(tasks)


def check_closed(secure, *daemons):
    for daemon in daemons:
        path = "/v2/apps" if isinstance(daemon, Marathon) else "/state"
        assert secure.request("stranger", "GET", path, to=daemon).status == 401
        # An agent takes plain connections of its own machine, for executors.
        assert secure.request_plainly(UIDS["eve"], daemon.address, "GET", path).status in (401, 426)


def list_new_routes(daemon, process):
    """Those that ranks_table.py lacks for a cluster that was secure from its start."""
    known = ranks_table.MASTER if process == "master" else ranks_table.AGENT
    return rights.list_names(types.SimpleNamespace(daemon=lambda _: daemon), process) - set(known)


def check_rights(secure, daemon, table, token, posted=None):
    """Tries the rows as each rank, with a task's token, and with a login of the masters' file."""
    askers = {"admin": ("ada", None), "member": ("ann", None), "viewer": ("vic", None), "agent": ("agent", None),
              "task": ("stranger", "Bearer " + token), "stranger": ("stranger", None), "file": ("stranger", "ops:o")}
    posted = {**ranks_table.POSTED, **(posted or {})}

    def is_right(name, asker):
        who, login = askers[asker]
        answer = secure.request(who, "POST" if name in posted else "GET", name, posted.get(name), to=daemon, login=login)
        return answer.status < 500 and (answer.status in (401, 403)) != (asker in table[name] or table[name] == ranks_table.ALL)

    # A wrong login is answered after a second.
    asks = [(name, asker) for name in table for asker in askers]
    wrong = [ask for ask in asks if askers[ask[1]][1] is None and not is_right(*ask)]
    slow = [ask for ask in asks if askers[ask[1]][1] is not None]
    with concurrent.futures.ThreadPoolExecutor(len(slow)) as pool:
        wrong += [ask for ask, right in zip(slow, pool.map(lambda ask: is_right(*ask), slow), strict=True) if not right]
    assert not wrong


def read_logins(text):
    """What `lock` says of each login that stays."""
    return dict(re.findall(r"(?m)^  '(.*)'\n((?:    .*\n)+)", text))


def list_agents(ask):
    return sorted(agent["id"] for agent in ask("/slaves").json()["slaves"] if agent["active"])


def test_a_cluster_of_the_last_release_keeps_its_tasks(cluster, secure):
    pids = secure.home("ann")
    cluster.programs = released.build()
    masters = Masters(cluster, election_timeout=CALM, prefix=secure.prefix)
    first = masters.wait_leader()
    agent = cluster.start_agent(first, master_flag=masters.list, prefix=secure.prefix, **QUICK)
    services = Services(cluster, first, master_flag=masters.list, programs=cluster.programs, prefix=secure.prefix)
    services.wait_leader()
    cluster.programs = BIN
    assert services.ask("POST", "/v2/apps", {"id": "web", "cmd": sleeper(pids, "app"), "cpus": 0.1, "mem": 32}).status == 201
    read_pid(os.path.join(pids, "app"))
    job = secure.run("ann", "sbatch", "--parsable", "-c1", "--mem=32", "--wrap=" + sleeper(pids, "job"),
                     machine=Machine(secure, "none"), environment={"MESOS_MEMBERSHIP": "", "MESOS_MASTER": masters.list})
    assert job.returncode == 0, job.stderr
    kept = [read_pid(os.path.join(pids, name)) for name in ("app", "job")]
    framework = cluster.scheduler(first, client=PymesosScheduler, name="py", checkpoint=True, failover_timeout=3600)
    custom = {"executor_id": {"value": "http"}, "command": {"value": "exec %s %s/surviving_executor.py" % (sys.executable, HERE)}}
    tasks = launch(framework, make_task(sleeper(pids, "py")), make_task(executor=make_old_executor(), data=encode("run")),
                   make_task(executor=custom, data=encode(json.dumps({"evidence": pids}))))
    kept.append(read_pid(os.path.join(pids, "py")))
    framework.close()

    # The machines join one by one, and the cluster works as before.
    operator = Operator(secure)
    operator.enter("m1", masters.members[0], services.members[0])
    operator.wait_obstacle("The agent 127.0.0.1:%d" % agent.flags["port"])
    assert "--in-place" in operator.fail("cluster", "join", operator.token("agent"), *Machine(secure, "new").flags(False))
    operator.enter("a1", agent=agent)
    for n in 1, 2:
        masters.wait_whole()
        operator.wait_obstacle("The master %s has not joined" % masters.members[n].address)
        operator.enter("m%d" % (n + 1), masters.members[n], services.members[n])
    for name in "ann", "bob":
        operator.do("user", "add", name)
    token = operator.token("agent")
    operator.wait_ready()
    wait_for(lambda: "web" in secure.run("bob", "mesos", "app", "list", "--master=" + masters.list).stdout, 30, "the open service")
    assert secure.request_plainly(0, secure["m1"].door.address, "GET", "/state").status == 503

    # These executors are the agent's children. Their framework is connected, and has no failover_timeout.
    leader = masters.wait_leader()
    ids, cluster_id = list_agents(leader.get), leader.get("/meseta/leader").json()["cluster"]
    late = cluster.scheduler(leader, name="late", checkpoint=True)
    late_tasks = launch(late, make_task(sleeper(pids, "late")))
    pod = make_task(sleeper(pids, "pod"))
    pods.launch(late, [pod])
    late.wait_update(pods.id_of(pod), "TASK_RUNNING", 30)
    kept += [read_pid(os.path.join(pids, name)) for name in ("late", "pod")]
    children = harness.leftovers.find_descendants(agent.pid)
    assert "py (%s)" % framework.framework_id in operator.wait_ready()

    offer = late.take_offer(timeout=30)
    text = operator.lock()
    late.wait("RESCIND", lambda event: event["rescind"]["offer_id"] == offer["id"])  # so no task starts after the last check
    assert framework.framework_id in text and late.framework_id in text.split("have not come back")[1]
    check_closed(secure, agent, *masters.members, *services.members)
    leader = masters.wait_leader()
    assert (list_agents(leader.get), leader.get("/meseta/leader").json()["cluster"]) == (ids, cluster_id)
    wait_for(lambda: not os.path.exists(secure["m1"].path("master", "locksmith")), what="the locksmith's end")

    # The authority is in the registry, so the first machine is needed no more.
    masters.members[0].kill()
    masters.wait_leader(masters.members[1:])
    newcomer = Machine(secure, "a2")
    operator.do("cluster", "join", token, *newcomer.flags(False), machine=newcomer)
    m2 = secure["m2"]
    assert newcomer.roster()["was_open"], "each leader waits for the frameworks of before"
    assert "The master %s is open, or down" % masters.members[0].address in operator.fail("cluster", "lock", "--check", machine=m2)
    wait_for(lambda: len(services.ask("GET", "/v2/apps/web/tasks").json()["tasks"]) == 1, 30, "the app's task")
    assert all(map(is_running, kept)) and [read_pid(os.path.join(pids, name)) for name in ("app", "job")] == kept[:2]

    assert secure.run("bob", "scancel", job.stdout.strip(), machine=m2).returncode != 0
    assert secure.run("ann", "scancel", job.stdout.strip(), machine=m2).returncode == 0
    wait_for(lambda: not is_running(kept[1]), 30, "the end of ann's job")

    # Each kind of executor has come back, and obeys its framework.
    for former, its_tasks in (framework, tasks), (late, [*late_tasks, pod]):
        again = cluster.scheduler(m2.door, client=PymesosScheduler, **former.framework)
        for task in its_tasks:
            again.call("RECONCILE", tasks=[{"task_id": task["task_id"]}])
            again.wait_update(pods.id_of(task), "TASK_RUNNING", 30)
            again.kill(pods.id_of(task))
            status = again.wait_end(pods.id_of(task), 30)
            assert (status["state"], status["source"]) == ("TASK_KILLED", "SOURCE_EXECUTOR")
    wait_for(lambda: not any(os.path.exists("/proc/%d" % pid) for pid in children), 30, "the agent to reap its executors")
    assert children and is_running(kept[0])


def test_logins_rules_and_tls_of_before(cluster, secure, certificates, speak_tls):
    def write(name, text):
        with open(cluster.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        return cluster.path(name)

    def allow_agents(principals, reservers=("agent",)):
        return write("acls", json.dumps({
            "reserve_resources": [{"principals": {"values": reservers}, "roles": {"type": "ANY"}},
                                  {"principals": {"type": "NONE"}, "roles": {"type": "ANY"}}],
            "register_agents": [{"principals": principals, "agents": {"type": "ANY"}},
                                {"principals": {"type": "NONE"}, "agents": {"type": "ANY"}}],
            "update_weights": [{"principals": {"values": ["ops"]}, "roles": {"type": "ANY"}},
                               {"principals": {"type": "NONE"}, "roles": {"type": "ANY"}}]}))

    speak_tls()
    tls = certificates.settings(VERIFY_SERVER_CERT="true", VERIFY_IPADD="true")
    logins = "ops o\nagent a\nmarathon m\n"
    locks = {"authenticate_" + name: True for name in ("agents", "http_readonly", "http_readwrite", "http_frameworks")}
    master = cluster.start_master(environment=tls, registry="replicated_log", login="ops:o", **locks,
                                  credentials=write("logins", logins + "ann x\n"), acls=allow_agents({"values": ["agent"]}))
    agent = cluster.start_agent(environment=tls, credential=write("login", "agent a\n"), authenticate_http_readonly=False,
                                resources="cpus:2;cpus(prod):1;mem:1024;disk:1024", **QUICK)
    service = Marathon(cluster, master, http_credentials="web:w", mesos_authentication="true", mesos_authentication_principal="marathon",
                       mesos_authentication_secret_file=write("secret", "m"), http_tls="optional").start(tls)
    service.environment = tls
    service.change("POST", "/v2/apps", {"id": "web", "cmd": sleeper(cluster.directory, "app"), "cpus": 0.1, "mem": 32}, 201)
    pid = read_pid(cluster.path("app"))

    operator = Operator(secure, certificates.client())
    operator.enter("m1", master, service, agent)
    assert "master.principal" in operator.fail("cluster", "lock", "--check")
    for key, value in ("principal", "ops"), ("secret", "o"):
        operator.do("config", "master." + key, value)
    operator.do("user", "add", "ann")
    operator.do("user", "add", "ops")
    operator.wait_obstacle("'ops' is an account")
    operator.do("user", "remove", "ops")  # so its password goes on counting
    operator.wait_obstacle("'ann' is an account")
    write("logins", logins)
    master.send_signal(signal.SIGHUP)
    operator.wait_obstacle("--acls would refuse the principal 'agent:m1'")
    allow_agents({"type": "ANY"})
    master.send_signal(signal.SIGHUP)
    operator.wait_obstacle("the reservation of 'agent:m1' for the role 'prod'")
    allow_agents({"type": "ANY"}, ["agent:m1"])
    master.send_signal(signal.SIGHUP)
    operator.do("user", "add", "ada", "--role=admin")
    operator.do("user", "add", "vic", "--role=viewer")
    operator.wait_ready()
    token = find_token(service.get("/v2/apps/web/tasks")["tasks"][0]["id"])
    assert list_new_routes(master, "master") == list_new_routes(agent, "agent") == set(ranks_table.WHILE_WAITING)
    for daemon in master, agent, service:
        check_rights(secure, daemon, ranks_table.WHILE_WAITING, token)
    check_rights(secure, operator.locksmith, ranks_table.LOCKSMITH, token)

    text = operator.lock()
    assert list_new_routes(master, "master") == set(ranks_table.AFTER_LOCK) and not list_new_routes(agent, "agent")
    for posted in {}, {"/meseta/lock": {}}:
        check_rights(secure, master, ranks_table.AFTER_LOCK, token, posted)
    check_rights(secure, service, ranks_table.AFTER_LOCK, token)
    assert "have not come back" not in text and "still log in as 'ops'" in text
    for part in text.split("The lock leaves these logins")[1:]:  # before the lock, and after it
        logins_named = read_logins(part)
        assert sorted(logins_named) == ["agent", "marathon", "ops", "web"], text
        assert "tasks as root" in logins_named["agent"] and "apps as root" in logins_named["web"]
        assert [name for name, said in logins_named.items() if "disk of the agent" in said] == ["agent"]
        assert [name for name, said in logins_named.items() if "principal of the framework" in said] == ["marathon"]
    assert text.count("The lock leaves these logins") == 2 and "not safe" in text
    assert secure.request("stranger", "GET", "/meseta/lock", to=service, login="web:w").status == 403
    assert secure.request("stranger", "GET", "/meseta/lock?logins=true", to=master, login="ops:o").status == 403
    write("logins", logins.replace("agent a\n", ""))
    master.send_signal(signal.SIGHUP)
    wait_for(lambda: sorted(read_logins(operator.do("cluster", "lock", "--check"))) == ["marathon", "ops", "web"], 30, "the reload")
    assert "running" in operator.do("task", "list") and "admin" in operator.fail("user", "add", "bob")
    os.remove(os.path.join(secure.home("admin"), ".mesos", "config.toml"))
    operator.do("user", "add", "bob")
    wait_for(lambda: sorted(re.findall(r"The login \w+ of mesos-(\w+)", secure.run("admin", "mesos", "status").stdout))
             == ["marathon", "master"], 30, lambda: secure.run("admin", "mesos", "status").stdout)
    check_closed(secure, master, agent, service)
    weights = [{"role": "r", "weight": 2}]
    assert [secure.request("stranger", "PUT", "/weights", weights, to=master, login=login).status
            for login in ("marathon:m", "ops:o")] == [403, 200]
    assert len(secure.request("stranger", "GET", "/v2/apps/web/tasks", to=service, login="web:w").json()["tasks"]) == 1
    assert is_running(pid) and read_pid(cluster.path("app")) == pid
    service.change("DELETE", "/v2/apps/web")
    wait_for(lambda: not is_running(pid), 30, "the app's end")

    # A service that has not come back is no framework like others.
    service.change("POST", "/v2/apps", {"id": "web", "cmd": "sleep 600", "cpus": 0.1, "mem": 32}, 201)
    service.kill()
    restart(master)
    wait_for(lambda: "mesos-marathon of the framework marathon" in operator.fail("cluster", "lock", "--check"), 30, "its report")


def test_the_check_foresees_what_would_break(cluster, secure, certificates, speak_tls):
    def ask(daemon):
        return harness.get(daemon.address, "/meseta/locking").json()["obstacles"]

    speak_tls()
    tls, logins = certificates.settings(), cluster.path("logins")
    with open(logins, "w", encoding="utf-8") as file:
        file.write("ann x\n")
    hidden = {"view_frameworks": [{"principals": {"type": "ANY"}, "users": {"values": ["root"]}},
                                  {"principals": {"type": "ANY"}, "users": {"type": "NONE"}}]}
    master = cluster.start_master(environment=tls, registry="replicated_log", acls=json.dumps(hidden))
    agent = cluster.start_agent(environment=tls, http_credentials=logins, switch_user=False, **QUICK)
    service = Marathon(cluster, master, http_credentials="ann:x", failover_timeout=599, http_tls="optional").start(tls)
    service.environment = tls
    operator = Operator(secure, certificates.client())
    m1 = operator.enter("m1", master, service, agent)
    operator.do("user", "add", "ann")

    # This one has the machine's folder, but not the port that the roster lists. Root cannot see its framework.
    stray = Marathon(cluster, master, name="stray", framework_name="stray", mesos_user="nobody", membership=m1.folder,
                     http_tls="optional").start(tls)
    for one in service, stray:
        wait_for(lambda one=one: one.serves() and one.get("/v2/info")["frameworkId"], 30, "its framework")
    stray_id, said = stray.get("/v2/info")["frameworkId"], "The stray: " + ask(stray)
    stray.kill()
    own = [{"name": "LIBPROCESS_SSL_" + name, "value": "true"} for name in ("ENABLED", "VERIFY_SERVER_CERT")]
    launch(cluster.scheduler(master, checkpoint=True), make_task(data=encode(json.dumps({"evidence": cluster.directory})), executor={
        "executor_id": {"value": "wary"},
        "command": {"value": "exec %s %s/surviving_executor.py tls" % (sys.executable, HERE), "environment": {"variables": own}}}))
    assert "--no-switch_user" not in ask(agent)
    launch(cluster.schedulers[-1], make_task({"value": "sleep 600", "user": "web"}, task_id="webs"))
    said += operator.fail("cluster", "lock", "--check")
    restart(master, advertise_port=find_port())
    said += "The master: " + ask(master)
    expected = ["The stray: It would become the member " + service.address, "The master: It would become the member " + master.address,
                service.address + ": 'ann' is an account", "): 'ann' is an account", "--failover_timeout of 600",
                stray_id + " (disconnected)", "The executor 'wary'", "refuse further tasks of the user 'web'"]
    assert [text for text in expected if text not in said] == [], said
    assert said.count("would become") == 2


def test_the_way_back(cluster, secure):
    master = cluster.start_master(registry="replicated_log")
    agent = cluster.start_agent(master, **QUICK)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=3600)
    launch(scheduler, make_task(sleeper(cluster.directory, "task")))
    pid = read_pid(cluster.path("task"))
    operator, stray = Operator(secure), Machine(secure, "stray")
    assert "No master runs on this machine" in operator.fail("cluster", "init", "--in-place", *stray.flags(), machine=stray)
    assert "init --in-place" in operator.fail("cluster", "lock", machine=stray) and not os.path.exists(stray.folder)
    m1, a1 = operator.enter("m1", master), operator.enter("a1", agent=agent)
    assert "first machine" in operator.fail("cluster", "lock", machine=a1)
    assert "--undo" in operator.fail("cluster", "leave", "--yes", machine=a1)
    assert "--undo" in operator.fail("cluster", "init", "--in-place", *m1.flags(), machine=m1)

    cluster.wait_registered(agent, master, 30)
    launch(cluster.scheduler(master), make_task("sleep 600", task_id="frail"))
    operator.wait_obstacle("The executor 'frail'")
    checked = json.loads(secure.run("admin", "mesos", "cluster", "lock", "--check", "-o", "json").stdout)
    assert "done" not in checked and any("frail" in line for line in checked["obstacles"])
    cluster.schedulers[-1].teardown()

    # A lock is interrupted during its last check.
    idle = cluster.scheduler(master)
    offer = idle.take_offer(timeout=30)
    assert operator.ask_locksmith("settings", {"is_closing": True}).status == 200
    idle.wait("RESCIND", lambda event: event["rescind"]["offer_id"] == offer["id"], 30)
    assert "A lock has begun" in operator.fail("cluster", "lock", "--undo", "--yes", machine=a1)
    m1.door.stop()
    assert "A lock has begun" in operator.fail("cluster", "lock", "--undo", "--yes", machine=m1)
    assert not any(framework["offers"] for framework in master.state()["frameworks"])
    m1.start_door()
    operator.wait_ready()
    idle.take_offer(timeout=30)

    assert "mesos-door first" in operator.fail("cluster", "lock", "--undo", "--yes", machine=a1)
    a1.door.stop()
    operator.wait_obstacle("would not hear of the lock")

    m1.door.stop()
    for machine, daemon in (a1, agent), (m1, master):
        operator.do("cluster", "lock", "--undo", "--yes", machine=machine)
        restart(daemon, membership=None)
    cluster.wait_registered(agent, master, 30)
    assert is_running(pid) and [task["state"] for task in master.get("/tasks").json()["tasks"]] == ["TASK_RUNNING"]


def test_the_first_master_is_lost_in_the_lock(cluster, secure):
    masters = Masters(cluster, election_timeout=CALM)
    first, second, third = masters.members
    agent = cluster.start_agent(masters.wait_leader(), master_flag=masters.list, **QUICK)
    service = Marathon(cluster, second, master_flag=masters.list).start()
    service.change("POST", "/v2/apps", {"id": "web", "cmd": sleeper(cluster.directory, "app"), "cpus": 0.1, "mem": 32}, 201)
    pid = read_pid(cluster.path("app"))
    operator = Operator(secure)

    def enter(*places):
        for place in places:
            operator.enter(*place)
            masters.wait_whole()
        operator.wait_ready()

    enter(("m1", first), ("m2", second, service), ("m3", third), ("a1", None, None, agent))
    for settings in {"is_closing": True}, {"is_locking": False}:
        assert operator.ask_locksmith("settings", settings).status == 200
    m2 = secure["m2"]
    wait_for(lambda: not any(machine.roster().get("is_locking") for machine in secure.machines), 30, "the lock")
    secure["m1"].door.kill()
    first.kill()

    def lacks_only_the_first():
        text = operator.fail("cluster", "lock", "--check", machine=m2)
        return "lost for good" in text and text.count("open") == 1
    wait_for(lacks_only_the_first, 60, "a locked cluster without an authority")

    # The steps of docs/mesos/securing.md.
    for machine in secure.machines[1:]:
        machine.door.stop()
        os.rename(machine.folder, machine.folder + ".old")
    secure.machines.clear()
    restart(second, membership=None)
    restart(third, membership=None)
    restart(agent, membership=None)
    restart(service, membership=None, leave_group="true")
    masters.members.remove(first)
    cluster.wait_registered(agent, masters.wait_leader(), 60)
    secure.mesos("admin", "group", "remove", first.address, machine=m2, environment={"MESOS_MEMBERSHIP": "", "MESOS_MASTER": masters.list})
    restart(service, leave_group=None)
    wait_for(service.serves, what="mesos-marathon to serve")
    enter(("m2", second, service), ("m3", third), ("a1", None, None, agent))
    assert "not safe" not in operator.lock()
    assert is_running(pid) and read_pid(cluster.path("app")) == pid and "running" in operator.do("task", "list")

    # The agent of a removed machine was locked, so it leaves the cluster locked.
    operator.do("machine", "remove", "a1", "--yes")
    text = operator.do("cluster", "lock", "--check")
    assert "The cluster is locked" in text and "has not asked the agents" in text

    # A leader lists its logins without its lease too.
    leader = next(m for m in masters.members if secure.request("admin", "GET", "/meseta/lock", to=m).status == 200)
    follower, = masters.others(leader)
    follower.send_signal(signal.SIGSTOP)
    try:
        time.sleep(1)  # the lease is shorter
        assert secure.request("admin", "GET", "/meseta/lock?logins=true", to=leader).status == 200
    finally:
        follower.send_signal(signal.SIGCONT)


@pytest.fixture
def zk():
    if not zookeeper.is_installed():
        pytest.skip("needs ZooKeeper")
    ensemble = zookeeper.ZooKeeper()
    yield ensemble
    ensemble.close()


def test_the_way_on_with_zookeeper(zk, cluster, secure):
    flags = {"zk": zk.url(), "quorum": 1, "registry": "replicated_log"}
    masters = [cluster.start_master(**flags)]
    wait_for(lambda: masters[0].metrics()["master/elected"] == 1, 30, "a leader")
    masters.append(cluster.start_master(**flags))
    agents = [cluster.start_agent(masters[0], master_flag=zk.url(), **QUICK) for _ in range(2)]
    scheduler = cluster.scheduler(masters[0], checkpoint=True, failover_timeout=3600)
    launch(scheduler, make_task(sleeper(cluster.directory, "task")))
    pid = read_pid(cluster.path("task"))
    operator = Operator(secure)
    operator.enter("m1", masters[0])
    a1, a2 = operator.enter("a1", agent=agents[0]), operator.enter("a2", agent=agents[1])
    operator.wait_obstacle("The master %s has not joined" % masters[1].address)
    m2 = operator.enter("m2", masters[1])
    operator.wait_ready()
    restart(masters[0])  # so m2 leads
    for agent in agents:
        cluster.wait_registered(agent, masters[1], 30)
    operator.wait_ready()

    # Between the check and the lock, two doors die, and another agent comes. Then the command is interrupted.
    m2.door.kill()
    a2.door.kill()
    agents.append(cluster.start_agent(masters[1], master_flag=zk.url(), **QUICK))
    assert operator.ask_locksmith("settings", {"is_closing": True}).status == 200
    assert operator.ask_locksmith("settings", {"is_locking": False}).status == 200
    assert operator.ask_locksmith("accounts", {"name": "ann"}).status == 503
    assert "cannot be opened again" in operator.fail("cluster", "lock", "--undo", "--yes", machine=a2)
    wait_for(lambda: not a1.roster().get("is_locking"), 30, "the lock at a1")
    text = operator.fail("cluster", "lock", "--wait=2secs")
    assert "The master %s is open" % masters[1].address in text and "all agents may be open" in text
    assert cluster.find_registration(agents[0], masters[1]), "an agent stays with a master that has missed the lock"

    m2.start_door()
    wait_for(lambda: "is open, or down" not in operator.fail("cluster", "lock", "--check"), 60, "both masters")
    wait_for(lambda: "has no CA. If the lock had ended" in operator.fail("cluster", "lock", "--check"), 60, "a locked leader")
    assert "cannot be opened again" in operator.fail("cluster", "lock", "--undo", "--yes", machine=a1)
    leader = next(m for m in masters if secure.request("admin", "GET", "/meseta/lock", to=m).status == 200)
    for records in "", [1], {"access/cluster": "!"}, {"access/cluster": "AAAA"}, {"agents/x": ""}, {}:
        body = json.dumps(records) if records != "" else ""
        assert secure.request("admin", "POST", "/meseta/lock", body, to=leader).status == 400
    wait_for(lambda: "no CA" not in operator.fail("cluster", "lock", "--wait=1secs"), 60, "the authority")
    wait_for(lambda: operator.fail("cluster", "lock", "--check").count("has not come back, and may be open") == 2, 60, "a1")

    # This door finds the locksmith gone, and asks the masters.
    wait_for(lambda: not os.path.exists(secure["m1"].path("master", "locksmith")), what="the locksmith's end")
    assert "cannot be opened again" in operator.fail("cluster", "lock", "--undo", "--yes", machine=a2)
    assert "seconds the tasks of these agents count as unreachable" in operator.fail("cluster", "lock", "--check")
    a2.start_door()
    harness.tls_context = secure.context("admin")
    operator.enter("a3", agent=agents[2])
    operator.lock()
    check_closed(secure, *masters, *agents)
    assert is_running(pid) and "running" in operator.do("task", "list")
    assert sorted(secure.request("admin", "GET", "/troubles/own", to=one).status for one in masters) == [200, 403]  # the standby answers
