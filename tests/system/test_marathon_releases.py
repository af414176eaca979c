# SPDX-License-Identifier: Apache-2.0
"""A bad release, as a developer meets it with the `mesos` command."""

import json

from cli import FAILED, Cli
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
    assert "the program stays the same" in cli(rollback)
    app = marathon.get("/v2/apps/web")["app"]
    assert (app["cmd"], app["labels"]) == ("bad", {})
    assert "the program stays the same" not in cli(rollback)
    assert marathon.get("/v2/apps/web")["app"]["cmd"] == "good"
