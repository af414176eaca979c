# SPDX-License-Identifier: Apache-2.0
"""mesos package get: which instance a file comes from."""

import json
import os
import pathlib
import signal

import cli
from harness import wait_for
from lib.mock_catalogue import PACKAGE, write
from marathon_service import Marathon


def test_a_file_comes_from_the_best_instance_that_answers(cluster, master):
    agents = [cluster.start_agent(master, attributes="place:%d" % i) for i in range(2)]
    service = Marathon(cluster, master).start()
    folder = pathlib.Path(cluster.path("catalogue"))
    check = {"protocol": "COMMAND", "command": {"value": "test -e key -a ! -e %s/$MESOS_TASK_ID" % folder},
             "delaySeconds": 0, "intervalSeconds": 1, "gracePeriodSeconds": 0, "maxConsecutiveFailures": 0}
    desk = {"id": "desk", "cmd": r"printf '%s\0\377' $MESOS_TASK_ID >new; touch $MESOS_TASK_ID; mv new key; exec sleep 1000",
            "instances": 2, "cpus": 0.1, "mem": 32, "constraints": [["place", "UNIQUE"]], "healthChecks": [check]}
    write(str(folder), "shop", PACKAGE, {"apps": [desk, {"id": "idle", "cmd": "true", "instances": 0}]})
    mesos = cli.Cli(cluster, master)
    mesos(["package", "install", "shop", "--catalogue=%s" % folder])
    first, second = service.tasks("shop/desk")

    def get(words="shop desk key"):
        result = mesos.run("package get " + words, timeout=60)
        assert result.returncode == cli.DONE and result.stdout.endswith(b"\0\xff"), result
        return result.stdout[:-2].decode()

    assert get() == get("/shop /shop/desk key -o json") == first["id"]
    assert mesos(["package", "get", "shop", "desk", second["id"]]) == ""  # only the second has that file
    mesos.fails("package get shop desk none", cli.NOT_FOUND, "Cannot get 'none' from /shop/desk on ")
    mesos.fails("package get shop desk /key", cli.USAGE, "'/key' is no path within a sandbox")
    mesos.fails("package get shop till key", cli.NOT_FOUND, "/shop has no app 'till'. It has: desk, idle")
    mesos.fails("package get shop idle key", cli.NOT_FOUND, "/shop/idle has no instance that runs")
    mesos.fails("package get shpo desk key", cli.NOT_FOUND, "is 'shop' meant?")

    (folder / first["id"]).touch()
    wait_for(lambda: get() == second["id"], what="the healthy one to be asked")
    silent = next(one for one in agents if one.state()["id"] == second["slaveId"])
    os.kill(silent.process.pid, signal.SIGSTOP)
    try:
        assert get() == first["id"]
    finally:
        os.kill(silent.process.pid, signal.SIGCONT)


def test_a_task_of_an_earlier_app_with_that_id_is_not_asked(cluster, master, agent):
    service = Marathon(cluster, master).start()
    folder = pathlib.Path(cluster.path("catalogue"))
    mesos = cli.Cli(cluster, master)
    small = {"cpus": 0.1, "mem": 32}
    script = "echo stranger >key; touch %s/up; exec sleep 1000" % folder
    desk = {"id": "desk", "cmd": "echo ${greeting} >key; exec sleep 1000", **small, "cpus": "${desks}"}
    write(str(folder), "shop", PACKAGE, {"apps": [desk]})

    def change(*words):
        assert mesos.run(["package", *words, "--no-wait", "--catalogue=%s" % folder]).returncode == cli.DONE

    service.change("PUT", "/v2/apps/shop/desk", {"cmd": script, **small}, 201)
    wait_for((folder / "up").exists, what="the stranger")
    # It is replaced by a definition that finds no room, so its task runs on.
    plan = mesos.run("package install shop --set=desks=1000 --dry-run -o json --catalogue=%s" % folder)
    assert service.ask("PUT", "/v2/groups/shop?force=true", json.loads(plan.stdout)["group"]).status == 200
    mesos.fails("package get shop desk key", cli.NOT_FOUND, "/shop/desk has no instance that runs")

    change("update", "shop", "--set=desks=0.1", "--force")
    wait_for(lambda: not service.get("/v2/deployments"), what="the update")
    change("update", "shop", "--set=desks=1000", "--force")
    assert mesos("package get shop desk key").strip() == "hello"  # from an earlier version of the package's app
