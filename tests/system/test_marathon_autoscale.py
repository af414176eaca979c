# SPDX-License-Identifier: Apache-2.0
"""An app that grows while there is much to do, and shrinks without breaking off what its instances do."""

import os

from harness import find_task_ports, wait_for
from marathon_service import Marathon

# Works until the file `enough` is there, whatever signal comes.
WORKER = """
trap 'echo asked to end' TERM
while [ ! -e {0}/enough ]; do sleep 0.2; done
touch {0}/done-$MESOS_TASK_ID
"""


def test_workers_follow_a_queue(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[%s]" % find_task_ports())
    marathon = Marathon(cluster, master).start()
    os.mkdir(cluster.path("queue"))

    def set_jobs(active, waiting):
        with open(cluster.path("queue/next"), "w", encoding="utf-8") as file:
            file.write('{"jobs": {"active": %d, "waiting": %d}}' % (active, waiting))
        os.rename(cluster.path("queue/next"), cluster.path("queue/stats"))

    def app():
        return marathon.get("/v2/apps/shop/workers")["app"]

    set_jobs(0, 0)
    marathon.change("POST", "/v2/apps", {"id": "/shop/queue", "cpus": 0.1, "mem": 32, "cmd": "cd %s && exec python3 -m http.server --bind 127.0.0.1 $PORT0"
                                         % cluster.path("queue")}, 201)
    marathon.change("POST", "/v2/apps", {
        "id": "/shop/workers", "cpus": 0.1, "mem": 32, "cmd": WORKER.format(cluster.path(".")), "taskKillGracePeriodSeconds": 600,
        "autoscale": {"app": "queue", "path": "/stats", "values": ["jobs.active", "jobs.waiting"], "perInstance": 2, "maxInstances": 3,
                      "intervalSeconds": 1, "idleSeconds": 2}}, 201)
    wait_for(lambda: app()["autoscaleState"] == {"wantedInstances": 1}, what="the first measure")
    set_jobs(1, 10)
    wait_for(lambda: app()["tasksRunning"] == 3, what="more workers")
    assert app()["autoscaleState"] == {"wantedInstances": 3}

    # Two are asked to end, and finish first what they do.
    tasks = {task["id"] for task in marathon.tasks("shop/workers")}
    set_jobs(1, 0)
    wait_for(lambda: app()["instances"] == 1, what="fewer to be wanted")
    assert {task["id"] for task in marathon.tasks("shop/workers")} == tasks
    open(cluster.path("enough"), "w", encoding="utf-8").close()
    wait_for(lambda: {name[5:] for name in os.listdir(cluster.path(".")) if name.startswith("done-")} >= tasks, what="all work to be done")
    wait_for(lambda: len(marathon.tasks("shop/workers")) <= 1, what="the others to go")
