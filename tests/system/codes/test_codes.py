# SPDX-License-Identifier: Apache-2.0
"""Refusals and warnings have codes in headers, so that clients need not read their words."""

import json

from harness import Scheduler
from marathon_service import Marathon

IDLE = {"cmd": "true", "instances": 0}


def test_refusals_and_warnings_have_codes(cluster, master):
    answer = master.post("/api/v1", {"type": "REACTIVATE_AGENT", "reactivate_agent": {"agent_id": {"value": "none"}}})
    assert (answer.status, answer.headers["Meseta-Code"]) == (400, "agent_active")

    marathon = Marathon(cluster, master).start()
    answer = marathon.ask("POST", "/v2/apps", {"id": "/idle", "instanses": 1, **IDLE})
    assert answer.headers["Meseta-Warning-Codes"] == "unknown_field" and len(answer.json()["warnings"]) == 1
    assert marathon.ask("GET", "/v2/apps/No_Id").headers["Meseta-Code"] == "invalid_id"
    assert marathon.ask("PUT", "/v2/apps/idle?restart=false&force=true", {"cmd": "false"}).headers["Meseta-Code"] == "needs_restart"
    # A refusal that quotes the words of another refusal does not get its code.
    answer = marathon.ask("GET", "/v1/runs?state=ask%20without%20restart%3Dfalse")
    assert "ask without restart=false" in answer.text and answer.headers["Meseta-Code"] == "no_such_state"
    components = marathon.ask("GET", "/v1/schemas/openapi.json").json()["components"]
    assert all("Meseta-Code" in one["headers"] for one in components["responses"].values())


def test_a_refused_update_names_its_roles(cluster):
    master = cluster.start_master(roles="good")
    scheduler = Scheduler(master.address, roles=["good"], capabilities=[{"type": "MULTI_ROLE"}])
    scheduler.subscribe()
    own = {"value": scheduler.framework_id}
    info = {**scheduler.framework, "id": own, "roles": ["a,b", "good", "c/d"]}
    answer = scheduler.post({"type": "UPDATE_FRAMEWORK", "framework_id": own, "update_framework": {"framework_info": info}})
    scheduler.close()
    assert (answer.status, answer.headers["Meseta-Code"], answer.headers["Meseta-Refused-Roles"]) == (400, "roles_refused", "a,b c/d")


def test_a_refusal_by_the_acls_has_a_code(cluster):
    master = cluster.start_master(acls=json.dumps({"update_weights": [{"principals": {"type": "ANY"}, "roles": {"type": "NONE"}}]}))
    answer = master.post("/api/v1", {"type": "UPDATE_WEIGHTS", "update_weights": {"weight_infos": [{"role": "a", "weight": 2}]}})
    assert (answer.status, answer.headers["Meseta-Code"]) == (403, "forbidden")
