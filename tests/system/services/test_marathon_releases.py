# SPDX-License-Identifier: Apache-2.0
"""A bad release, as a developer meets it with the `mesos` command."""

import json

from cli import FAILED, NOT_FOUND, USAGE, Cli
from harness import wait_for
from marathon_service import Marathon

WEB = {"id": "/web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 16, "instances": 2}


def test_a_release_that_crashes_is_no_success(cluster, master, agent, tmp_path):
    marathon = Marathon(cluster, master).start()
    marathon.change("POST", "/v2/apps", WEB, 201)
    good = {task["id"] for task in marathon.tasks("web")}
    (tmp_path / "bad.json").write_text(json.dumps({**WEB, "cmd": "sleep 0.3; exit 3", "upgradeStrategy": {"timeoutSeconds": 6}}))
    done = Cli(cluster, master).run(["app", "deploy", str(tmp_path / "bad.json"), "--wait"])
    assert done.returncode == FAILED and b"was rolled back: A step took longer" in done.stderr
    assert good <= {task["id"] for task in marathon.tasks("web")}
    assert "was rolled back" in marathon.read_log()


def test_rollbacks_get_past_a_change_of_labels(cluster, master):
    marathon, cli = Marathon(cluster, master).start(), Cli(cluster, master)
    marathon.change("POST", "/v2/apps", {**WEB, "cmd": "good", "instances": 0}, 201)
    marathon.change("PUT", "/v2/apps/web", {"cmd": "bad"})
    marathon.change("PUT", "/v2/apps/web?restart=false", {"labels": {"incident": "17"}})
    rollback = ["app", "rollback", "web", "--wait", "--service=" + marathon.address]
    note = "the program stays the same"
    assert note in cli(rollback)
    app = marathon.get("/v2/apps/web")["app"]
    assert (app["cmd"], app["labels"]) == ("bad", {})
    assert note not in cli(rollback)
    assert marathon.get("/v2/apps/web")["app"]["cmd"] == "good"


def test_a_group_s_file_destroys_no_volume_without_a_question(cluster, master):
    marathon, cli = Marathon(cluster, master, mesos_role="shop").start(), Cli(cluster, master)
    web, cache = ({"id": name, "cmd": "true", "instances": 0} for name in ("web", "cache"))
    db = {**web, "id": "db", "container": {"type": "MESOS", "volumes": [{"containerPath": "d", "mode": "RW", "persistent": {"size": 9}}]}}
    log = {"id": "log", "scaling": {"kind": "fixed", "instances": 0}, "volumes": [{"name": "d", "persistent": {"size": 9}}],
           "containers": [{"name": "c", "exec": {"command": {"shell": "true"}}, "resources": {"cpus": 0.1, "mem": 16}}]}

    def deploy(apps, pods, *more):
        group = json.dumps({"id": "shop", "apps": apps, "pods": pods}).encode()
        return cli.run(["app", "deploy", "-", "--wait", "--service=" + marathon.address, *more], input=group)

    def list_ids():
        return sorted(one["id"] for one in marathon.get("/v2/apps")["apps"] + marathon.get("/v2/pods"))

    assert deploy([web, cache, db], [log]).returncode == 0
    refused = deploy([web], [])
    assert refused.returncode != 0 and b"--yes" in refused.stderr
    assert b"/shop/db" in refused.stderr and b"/shop/log" in refused.stderr
    assert list_ids() == ["/shop/cache", "/shop/db", "/shop/log", "/shop/web"]
    assert b"in spite of --no-restart" in deploy([web, db], [log], "--no-restart").stderr and len(list_ids()) == 4
    done = deploy([web, db], [log])
    assert done.returncode == 0 and b"/shop/cache" in done.stderr and b"/shop/db" not in done.stderr
    cli.fails(["app", "delete", "shop/db", "--service=" + marathon.address], USAGE, "destroy its volumes")
    done = cli.run(["app", "deploy", "-", "--service=" + marathon.address], input=b'{"id": "shop", "groups": []}')
    assert b"no list 'apps'" in done.stderr and b"no list 'pods'" in done.stderr and len(list_ids()) == 3
    assert deploy([web], [], "--yes").returncode == 0
    assert list_ids() == ["/shop/web"]


def test_scaling_what_is_not_there(cluster, master):
    marathon = Marathon(cluster, master).start()
    Cli(cluster, master).fails(["app", "scale", "wbe", "2", "--service=" + marathon.address], NOT_FOUND, "does not exist")


def test_a_name_that_leads_to_tasks_deletes_nothing(cluster, master, agent):
    marathon = Marathon(cluster, master).start()
    marathon.change("POST", "/v2/apps", WEB, 201)
    tasks = {task["id"] for task in marathon.tasks("web")}
    for name in "web/tasks", "web/tasks/" + min(tasks):
        assert Cli(cluster, master).run(["app", "delete", name, "--yes"]).returncode != 0
    assert {task["id"] for task in marathon.tasks("web")} == tasks


def test_an_update_finishes_on_a_deactivated_agent(cluster, master, agent):
    marathon = Marathon(cluster, master).start()
    marathon.change("POST", "/v2/apps", {**WEB, "instances": 1}, 201)
    old = marathon.tasks("web")[0]
    assert marathon.ask("PUT", "/v2/apps/web", {"cmd": "sleep 999"}).status == 200
    new = wait_for(lambda: [task["id"] for task in marathon.tasks("web") if task["id"] != old["id"] and task["state"] == "TASK_RUNNING"])
    Cli(cluster, master)(["agent", "deactivate", old["slaveId"]])
    wait_for(lambda: not marathon.get("/v2/deployments"), 20, "the update to finish")
    assert [task["id"] for task in marathon.tasks("web")] == new
