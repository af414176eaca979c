# SPDX-License-Identifier: Apache-2.0
"""use_client.py URL PASSWORD: deploys an app and submits a run, with the generated client in the current folder."""

import sys
import time

sys.path.insert(0, ".")

from meseta import Client, models
from meseta.api.apps import create_app, delete_app, get_app, list_app_versions, patch_app, put_app
from meseta.api.deployments import list_deployments
from meseta.api.events import list_subscribers
from meseta.api.runs import get_run, submit_run
from meseta.api.tasks import kill_app_task


def wait_for(condition):
    while not condition():  # the test has the time limit
        time.sleep(0.05)


def show():
    return get_app.sync("/shop/web", client=client).app


def is_running(count):
    return show().tasks_running == count and not list_deployments.sync(client=client)


assert list_subscribers.sync_detailed(client=Client(sys.argv[1])).status_code == 401
assert list_subscribers.sync(client=Client(sys.argv[1], httpx_args={"auth": ("ada", "wrong")})) == "401 Unauthorized."
client = Client(sys.argv[1], raise_on_unexpected_status=True, httpx_args={"auth": ("ada", sys.argv[2])})

app = models.App(id="/shop/web", cmd="exec sleep 1000", cpus=0.1, mem=16, port_definitions=[],
                 env=models.AppEnv.from_dict({"COLOUR": "red"}), constraints=[["hostname", "LIKE", ".*"]])
preview = create_app.sync(client=client, body=app, dry_run=True, embed=models.CreateAppEmbed.PLAN_CHANGES)
assert (preview.changes[0].before, preview.changes[0].after["cpus"]) == (None, 0.1)
assert create_app.sync(client=client, body=app).id == "/shop/web"
wait_for(lambda: is_running(1))
assert "already exists" in create_app.sync(client=client, body=app).message
assert create_app.sync(client=client, body=models.App(id="/b", cmd="x", mem=-1)).details[0].path == "/mem"

# A partial update must not bring the defaults of the other fields.
assert patch_app.sync("shop/web", client=client, body=models.AppUpdate(instances=2)).deployment_id
wait_for(lambda: is_running(2))
assert (show().cpus, show().env["COLOUR"]) == (0.1, "red")
task = show().tasks[0].id
assert kill_app_task.sync("/shop/web", task, client=client).task.id == task
first = list_app_versions.sync("/shop/web", client=client).versions[-1]
assert patch_app.sync("shop/web", client=client, body=models.AppUpdate(backoff_seconds=7)).deployment_id
wait_for(lambda: is_running(2))
assert put_app.sync("/shop/web", client=client, body=models.AppUpdate(version=first)).deployment_id
assert show().backoff_seconds == 1
assert delete_app.sync("/shop/web", client=client).deployment_id

work = models.Run(cmd="exit $((MESOS_JOB_INDEX / 3))", cpus=0.1, mem=16)
number = str(submit_run.sync(client=client, body=models.Submission(array="1-3", run=work)).number)
wait_for(lambda: get_run.sync(number, client=client).ended)
run = get_run.sync(number, client=client, embed=["elements", "definition"])
print(run.definition.array, *["%s:%d" % (one.state, one.exit_code) for one in run.elements])
wait_for(lambda: not list_deployments.sync(client=client))
