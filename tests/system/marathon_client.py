# SPDX-License-Identifier: Apache-2.0
"""PyPI's marathon, unmodified: marathon_client.py ADDRESS"""

import sys
import time

import marathon

COMMAND = "exec python3 -m http.server --bind 127.0.0.1 $PORT0"


def wait_done(client, deployment):
    deadline = time.monotonic() + 60
    while deployment in [one.id for one in client.list_deployments()]:
        assert time.monotonic() < deadline, client.list_queue()
        time.sleep(0.1)


def main():
    client = marathon.MarathonClient("http://" + sys.argv[1])
    assert client.ping() == b'"pong"'
    app = client.create_app("web", marathon.MarathonApp(cmd=COMMAND, cpus=0.1, mem=32, instances=1))
    assert app.id == "/web"
    wait_done(client, app.deployments[0].id)
    assert [task.state for task in client.get_app("/web", embed_tasks=True).tasks] == ["TASK_RUNNING"]
    wait_done(client, client.scale_app("/web", instances=3)["deploymentId"])
    tasks = client.list_tasks("/web")
    assert len(tasks) == 3 and len(client.list_endpoints()) == 3
    listed = client.list_apps(embed_tasks=True, embed_task_stats=True, embed_failures=True, embed_readiness=True)
    assert len(listed[0].tasks) == 3 and listed[0].task_stats.total_summary.stats.counts.running == 3
    assert client.get_group("/").apps[0].id == "/web" and client.list_groups() == []
    assert client.get_info().leader == client.get_leader()["leader"] == sys.argv[1]
    versions = client.list_versions("/web")
    assert client.get_version("/web", versions[-1]).instances == 1

    # What is under way, while it is.
    stream = client.event_stream()
    assert next(stream).event_type == "event_stream_attached"
    changed = client.update_app("/web", marathon.MarathonApp(env={"A": "1"}, instances=2))
    kinds = set()
    for event in stream:
        kinds.add(event.event_type)
        if event.event_type == "deployment_success":
            break
    assert "deployment_info" in kinds, kinds
    wait_done(client, changed["deploymentId"])

    big = client.create_app("big", marathon.MarathonApp(cmd="true", cpus=1000))
    assert [(item.app.id, item.count) for item in client.list_queue()] == [("/big", 1)]
    assert client.list_deployments()[0].affected_apps == ["/big"]
    client.delete_deployment(big.deployments[0].id, force=True)
    assert client.kill_task("/web", client.list_tasks("/web")[0].id).app_id == "/web"
    try:
        client.get_app("none")
        raise AssertionError("there is no such app")
    except marathon.NotFoundError:
        pass
    for name in ("/web", "/big"):
        wait_done(client, client.delete_app(name, force=True)["deploymentId"])
    assert client.list_apps() == []
    print("done")


main()
