# SPDX-License-Identifier: Apache-2.0
"""Who may subscribe a framework of a secure cluster, by what real agents report of it."""

from harness import make_task, scalar, wait_for


def test_a_former_admin_keeps_only_what_a_member_may_run(cluster, secure):
    secure.start(people=("ada",))
    master, ids = secure.leader, {}
    for user in "ada", "root":
        executor = {"type": "CUSTOM", "executor_id": {"value": "e"}, "command": {"value": "sleep 1000"},
                    "resources": [scalar("cpus", 0.1), scalar("mem", 32)]}
        with secure.acting_as("ada"):
            scheduler = cluster.scheduler(master, principal="ada", user="ada", checkpoint=True, failover_timeout=1000)
            scheduler.launch(scheduler.take_offer(), [make_task({"value": "sleep 1000", "user": user}, task_id="t"),
                                                      make_task(executor=executor)], 0)
            scheduler.wait_update("t", "TASK_RUNNING")
        scheduler.close()
        ids[user] = {"value": scheduler.framework_id}
    secure.mesos("admin", "user", "add", "ada", "--role=member")
    master.kill()
    master.restart()
    secure.masters.wait_leader()
    wait_for(lambda: len(master.state()["frameworks"]) == 2, what="the agent's report")

    with secure.acting_as("ada"):
        assert cluster.scheduler(master, user="ada", id=ids["ada"]).framework["id"] == ids["ada"]
    answer = secure.request("ada", "POST", "/api/v1/scheduler", {
        "type": "SUBSCRIBE", "framework_id": ids["root"], "subscribe": {"framework_info": {"name": "f", "user": "ada", "id": ids["root"]}}})
    assert "only an admin" in answer.text
    assert cluster.scheduler(master, user="ada", id=ids["root"]).framework["id"] == ids["root"]
