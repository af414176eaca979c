# SPDX-License-Identifier: Apache-2.0
"""`mesos move`. Apache Mesos is here a server with its recorded answers (mesos_answers.json); Meseta is the real programs."""

import json
import os

import pytest

import cli
import harness
import zookeeper
from harness import find_port, make_task
from lib.election import ensemble, place, start_master  # noqa: F401
from lib.mock_mesos import GET_MASTER, GET_TASKS, NAME, REGISTRY, at, join_as_mesos, serve  # noqa: F401
from lib.move_reports import found, look, subjects


def run_task(scheduler, name, command="sleep 1000"):
    scheduler.launch(scheduler.take_offer(), [make_task(command, task_id=name)], refuse_seconds=0)
    scheduler.wait_update(name, "TASK_RUNNING")


# ---- what a cluster of Mesos needs ----

def test_a_plain_cluster_may_go_on(cluster, serve):
    master, agent = serve("master"), serve("agent")
    master.set_agents(at(agent.address))
    mesos = cli.Cli(cluster, master.address)
    report = look(mesos, "--save-registry=" + cluster.path("saved"))
    assert (report["step"], report["targets"], report["tasks"], report["mesos_agents"]) == ("switch", ["127.0.0.1:5050"], 2, 1)
    assert [(one["level"], one["subjects"]) for one in report["findings"]] == [
        ("ends", ["task fragile-task on " + NAME]), ("note", ["frameworks on Apache's libmesos"])]
    with open(cluster.path("saved"), encoding="utf-8") as file:
        assert json.load(file) == master.pages[REGISTRY]
    text = mesos("move")
    assert "Of 2 at the last look, 2 still run" in text and "--mesos_registry=FILE" in text and text.endswith("It is safe to go on.\n")
    assert mesos("move -q") == "127.0.0.1\n"
    mesos.fails("move --agents -q", cli.FAILED, "not the agents' turn")
    assert "was not done in time" in mesos("move --wait --timeout=0secs", cli.FAILED)


def test_flags_isolators_and_modules_that_we_lack_are_named(cluster, serve):
    master, plain, odd = serve("master"), serve("agent"), serve("agent")
    master.flags.update(hooks="my_hook", authenticators="kerberos")
    odd.flags.update(isolation="disk/du,volume/csi,cgroups/mem,network/port_mapping", enforce_container_disk_quota="true",
                     seccomp_profile_name="default.json", launcher_dir="/opt/mesos", a_flag_of_a_fork="1", modules=(
                         'libraries {\n  name: "lib"\n  modules {\n    name: "com_example_Isolator"\n  }\n'
                         '  modules {\n    name: "org_apache_mesos_FixedResourceEstimator"\n  }\n}\n'))
    master.set_agents(at(plain.address), at(odd.address, hostname="odd"))
    report = look(cli.Cli(cluster, master.address), status=cli.FAILED)
    needs = found(report, "needs")
    assert subjects(report, "note", "--launcher_dir") == ["odd:5051"]
    of_master = [text for text, names in needs.items() if names == ["127.0.0.1:5050"]]
    of_agent = [text for text, names in needs.items() if names == ["odd:5051"]]
    assert len(needs) == len(of_master) + len(of_agent)
    for texts, words in (of_master, ["--hooks", "--authenticators"]), (of_agent, [
            "volume/csi", "network/port_mapping", "seccomp_profile_name", "a_flag_of_a_fork",
            "loaded: 'com_example_Isolator'"]):
        assert len(texts) == len(words) and all(any(word in text for text in texts) for word in words), texts
    assert "FixedResourceEstimator" not in str(needs)


def test_a_framework_at_a_public_address_stops_the_move(cluster, serve):
    master, agent = serve("master"), serve("agent")
    master.set_agents(at(agent.address), at("203.0.113.9:5051", hostname="away", active=False))
    master.pages["/state-summary"]["frameworks"] = [
        {"name": "near", "pid": "scheduler-1@10.0.0.7:4000"}, {"name": "far", "pid": "scheduler-2@203.0.113.7:4000"},
        {"name": "on-an-agent", "pid": "scheduler-3@203.0.113.9:4000"}, {"name": "http", "hostname": "203.0.113.8"}]
    mesos = cli.Cli(cluster, master.address)
    assert subjects(look(mesos, status=cli.FAILED), "needs", "--trusted_networks") == [
        "127.0.0.1:5050", "framework far", "framework http", "framework on-an-agent"]
    master.set_agents(at(agent.address))
    assert "framework far" in subjects(look(mesos, "--accept"), "note", "accepted: is at the public address 203.0.113.7")


def test_agents_that_we_cannot_serve_stop_the_move(cluster, serve):
    master, agent = serve("master"), serve("agent")
    provided = [{"name": "disk", "provider_id": {"value": "p"}}]
    master.set_agents(at(agent.address), at(agent.address, hostname="old", version="1.4.3", capabilities=["MULTI_ROLE"]),
                      at(agent.address, hostname="storage", used_resources_full=provided),
                      at(agent.address, hostname="unused", reserved_resources_full={"r": provided}),
                      at(agent.address, hostname="older", version="1.9.0"))
    mesos = cli.Cli(cluster, master.address)
    report = look(mesos, status=cli.FAILED)
    assert (subjects(report, "blocks", "1.6 or later"), subjects(report, "blocks", "tasks use")) == (["old:5051"], ["storage:5051"])
    assert subjects(report, "blocks", "cannot move") == ["unused:5051"]
    assert subjects(report, "note", "runs Mesos 1.9.0") == ["older:5051"]
    assert mesos("move -q", cli.FAILED) == ""


def test_many_agents_with_passwords_and_tls_and_some_unreachable(cluster, serve, certificates):
    master = serve("master", login="op:one", certificates=certificates)
    agent, locked = (serve("agent", login=login, certificates=certificates) for login in ("node:two", "node:other"))
    agent.flags["hooks"] = "my_hook"
    dead = "127.0.0.1:%d" % find_port()
    master.set_agents(*[at(agent.address, hostname="a%d" % n) for n in range(70)], at(locked.address, hostname="locked"),
                      *[at(dead, hostname="d%d" % n) for n in range(9929)])
    master.pages[REGISTRY]["unreachable"] = {"slaves": [{"id": {"value": "far"}, "timestamp": {"nanoseconds": 1}}]}
    mesos = cli.Cli(cluster, master.address, **certificates.client())
    mesos.fails("move", cli.DENIED, "401")
    for setting in "master.principal op", "master.secret one", "agent.principal node", "agent.secret two":
        mesos("config " + setting)
    report = look(mesos)
    assert report["mesos_agents"] == 10000 and len(subjects(report, "needs", "--hooks")) == 70
    assert subjects(report, "note", "denied") == ["locked:5051"] and subjects(report, "note", "is unreachable") == ["far"]
    assert len(subjects(report, "note", "flags not checked")) == 9930 and subjects(report, "note", "not asked")


def test_an_agent_whose_task_cannot_be_taken_over_is_left_out(cluster, serve):
    master, agent = serve("master"), serve("agent")
    master.flags["log_format"] = "text"  # so it is Meseta's
    master.pages["/move"] = {}
    master.calls[GET_TASKS] = master.calls[GET_TASKS].replace(b"cpus", b"gpus")
    master.set_agents(at(agent.address, kind="mesos"), at(agent.address, hostname="b", kind="mesos"),
                      at(agent.address, hostname="$(c)", kind="mesos"), at(agent.address, hostname="d"))
    mesos = cli.Cli(cluster, master.address)
    report = look(mesos)
    assert (report["step"], report["targets"]) == ("agents", ["b:5051", "$(c):5051"])
    assert subjects(report, "blocks", "GPUs") == ["task steady-task on " + NAME]
    assert mesos("move -q") == mesos("move --agents -q") == "b\n"
    look(mesos, "--wait " + NAME, cli.FAILED)
    assert subjects(look(mesos, "typo", cli.FAILED), "waits") == ["typo"]

    watcher = mesos.popen(cluster, "move --wait b")
    assert watcher.stderr.readline().startswith(b"Waiting: Replace the agents")
    master.pages["/slaves"]["slaves"][1]["active"] = False
    assert watcher.stderr.readline() == b"Waiting: b:5051: the agent has not come back\n"
    master.pages["/slaves"]["slaves"][1].update(kind=None, active=True)
    assert b"2 of Mesos, 2 of Meseta" in watcher.communicate()[0] and watcher.returncode == cli.DONE


# ---- between two steps ----

def test_an_agent_that_stays_away_or_has_a_new_id_is_noticed(cluster, serve):
    master, agent = serve("master"), serve("agent")
    master.set_agents(at(agent.address), at(agent.address, hostname="b"), at(agent.address, hostname="c"))
    mesos = cli.Cli(cluster, master.address)
    look(mesos)
    master.set_agents(at(agent.address), at(agent.address, hostname="b", active=False), at(agent.address, hostname="c", id="new"))
    for _ in range(2):  # the record stays
        report = look(mesos, status=cli.FAILED)
        assert (subjects(report, "waits"), subjects(report, "lost", "new id")) == (["b:5051"], ["c:5051"])
    assert subjects(look(mesos, "--accept"), "note", "not connected") == ["b:5051"]
    look(mesos)


@pytest.mark.parametrize("state, loss", [("TASK_FINISHED", None), ("TASK_RUNNING", "its agent says 'running'"), (None, "has vanished")])
def test_the_agent_is_asked_for_a_task_that_a_new_leader_lacks(cluster, serve, state, loss):
    master, agent = serve("master"), serve("agent")
    master.set_agents(at(agent.address))
    mesos = cli.Cli(cluster, master.address)
    look(mesos)
    leader = master.pages[REGISTRY]["master"]["info"]["id"]
    master.calls[GET_MASTER] = master.calls[GET_MASTER].replace(leader.encode(), leader[::-1].encode())
    master.calls[GET_TASKS] = master.calls[GET_TASKS].replace(b"steady-task", b"second-task")
    tasks = [{"id": "steady-task", "framework_id": leader + "-0000", "state": state}] if state else []
    agent.pages["/state"] = {"frameworks": [{"completed_executors": [{"completed_tasks": tasks}]}]}
    report = look(mesos, status=cli.FAILED if loss else cli.DONE)
    assert (report["kept_tasks"], report["ended_tasks"]) == (1, 0 if loss else 1)
    assert subjects(report, "lost", loss or "") == (["task steady-task on " + NAME] if loss else [])


def test_a_lost_task_is_told_from_one_that_ended(cluster, master, agent):
    scheduler = cluster.scheduler(master, checkpoint=True)
    for name in "stays", "killed", "lost":
        run_task(scheduler, name, "echo $PPID >%s; sleep 1000" % cluster.path(name))
    run_task(scheduler, "fails", "until [ -e %s ]; do sleep 0.1; done; exit 3" % cluster.path("go"))
    mesos = cli.Cli(cluster, master)
    assert (look(mesos)["step"], look(mesos, "--back")["step"]) == ("done", "agents")
    scheduler.kill("killed")
    harness.wait_for_text(cluster.path("lost"), "\n")
    with open(cluster.path("lost"), encoding="ascii") as file, open(cluster.path("go"), "w", encoding="ascii"):
        os.kill(int(file.read()), 9)  # its executor
    for name in "killed", "lost", "fails":
        scheduler.wait_end(name)
    report = look(mesos, "--back --wait", cli.FAILED)
    assert (report["kept_tasks"], report["ended_tasks"]) == (1, 2)
    assert subjects(report, "lost", "its state is 'failed'") == ["task lost on " + agent.address]
    assert look(mesos, "--back --accept")["tasks"] == 1


def test_a_record_that_does_not_fit_is_refused(cluster, serve, master):
    other = serve("master")
    other.set_agents()
    look(cli.Cli(cluster, other.address))
    mesos = cli.Cli(cluster, master)
    mesos.fails("move", cli.USAGE, "is the record of another cluster, " + other.address)
    mesos.fails("move --record=" + master.log_path, cli.USAGE, "is no record")
    mesos.fails("move --accept --restore", cli.USAGE, "--accept drops")
    mesos.fails("move --timeout=1secs", cli.USAGE, "needs --wait")
    look(mesos, "--record=" + cluster.path("second"))


# ---- the masters' steps ----


@pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java")
def test_the_masters_change_in_their_election_and_change_back(cluster, serve, place):
    theirs = [serve("master") for _ in range(3)]
    seats = [join_as_mesos(place, master) for master in theirs]
    mesos = cli.Cli(cluster, place.url())

    def expect(words, step, *targets):
        report = look(mesos, words)
        assert (report["step"], report["targets"]) == (step, [target.address for target in targets]), report

    expect("", "join", theirs[2])
    seats[2].leave()
    ours = start_master(cluster, place, join_mesos=True, zk_session_timeout="10secs")
    expect("--wait", "line_up", theirs[1])
    seats[1].leave()
    assert subjects(look(mesos, status=cli.FAILED), "waits", "needs 2 masters, and has 1. Start another") == [theirs[0].address]
    seats[1] = join_as_mesos(place, theirs[1])
    expect("--wait", "switch", theirs[0])
    seats[0].leave()
    expect("--wait", "masters", theirs[1])
    seats[1].leave()
    expect("--wait", "done")

    expect("--back", "join")
    join_as_mesos(place, theirs[0])
    expect("--back --wait", "join")
    join_as_mesos(place, theirs[1])
    theirs[1].pages["/metrics/snapshot"]["registrar/log/recovered"] = 0
    assert subjects(look(mesos, "--back", cli.FAILED), "waits", "replicated log") == [theirs[1].address]
    theirs[1].pages["/metrics/snapshot"]["registrar/log/recovered"] = 1
    expect("--back --wait", "switch", ours)
    ours.stop()
    expect("--back --wait", "done")


# ---- the registry on the way back ----

def test_what_changed_under_our_master_is_told_to_mesos(cluster, serve):
    """The second master of ours stands for Mesos' master, with the registry that this had before the move."""
    ours, old, front = cluster.start_master(), cluster.start_master(), serve("master")
    agents = [cluster.start_agent(ours), cluster.start_agent(ours), cluster.start_agent(ours)]
    ids = [agent.state()["id"] for agent in agents]
    for master, commands in (old, ["quota set dropped --limit=cpus:1", "quota set a --limit=cpus:2", "weight set dropped 4",
                                   "maintenance schedule --start=1hrs node1/10.0.0.1 node2/10.0.0.2",
                                   "maintenance start -y node1/10.0.0.1"]), (ours, [
            "quota set a --guarantee=cpus:2 --limit=cpus:3 --force", "quota set b --guarantee=cpus:1 --force", "weight set a 2.5",
            "maintenance schedule --start=2hrs node2/10.0.0.2 node3/10.0.0.3", "maintenance start -y node3/10.0.0.3",
            "agent deactivate " + ids[0], "agent drain --grace=90secs " + ids[1]]):
        for words in commands:
            cli.Cli(cluster, master)(words)
    front.behind = ours
    front.flags["log_format"] = "text"  # so it is Meseta's
    front.pages["/move"] = {}
    mesos = cli.Cli(cluster, front.address)
    look(mesos, "--back")
    wanted = ours.get(REGISTRY).json()

    for agent in agents:
        agent.stop()
        agent.flags["master"] = old.address
        agent.restart()
        cluster.wait_registered(agent, old)
    front.behind = old
    del front.flags["log_format"], front.pages["/move"]
    report = look(mesos, "--back --wait")
    assert report["step"] == "restore" and len(subjects(report, "differs")) == 10, report
    assert look(mesos, "--back --restore")["step"] == "done"
    now = old.get(REGISTRY).json()
    assert (now["schedules"], sorted(map(str, now["quota_configs"]))) == (wanted["schedules"], sorted(map(str, wanted["quota_configs"])))
    assert sorted(map(str, now["machines"]["machines"])) == sorted(map(str, wanted["machines"]["machines"]))
    assert {one["info"]["role"]: one["info"]["weight"] for one in now["weights"] if one["info"]["weight"] != 1} == {"a": 2.5}
    states = {one["info"]["id"]["value"]: (one["deactivated"], one.get("drain_info", {}).get("config")) for one in now["slaves"]["slaves"]}
    assert states == {ids[0]: (True, None), ids[1]: (True, {"mark_gone": False, "max_grace_period": {"nanoseconds": 90 * 10**9}}),
                      ids[2]: (False, None)}


def test_an_agent_that_mesos_would_shut_down_blocks_the_way_back(cluster, serve):
    master = serve("master")  # its registry says that node9 is down
    master.set_agents(at("127.0.0.1:%d" % find_port(), hostname="node8"))
    mesos = cli.Cli(cluster, master.address)
    look(mesos)
    master.flags["log_format"] = "text"
    master.pages["/move"] = {}
    master.pages[REGISTRY]["machines"] = {}
    master.set_agents(*[at("127.0.0.1:%d" % find_port(), hostname=name, kind="mesos") for name in ("node8", "node9")])
    assert subjects(look(mesos), "differs") == ["the maintenance of machine node9/"]
    look(mesos, "--accept")
    report = look(mesos, "--back", cli.FAILED)
    assert subjects(report, "blocks", "its machine is down") == subjects(report, "note", "missing in Mesos' registry") == ["node9:5051"]
