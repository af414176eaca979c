# SPDX-License-Identifier: Apache-2.0
"""A stand-in for Marathon 1.11, of which no registry has a build.

It launches tasks, reserves resources and creates volumes with the ids, labels, role and principal that Marathon's source gives them,
and answers /v2/groups with their lists. As a program, `former_marathon.py MASTER FOLDER` serves port 8080 until it is stopped.
"""

import http.server
import json
import sys
import uuid

import harness

ROLE, PRINCIPAL = "services", "marathon"
CAPABILITIES = "PARTITION_AWARE", "REGION_AWARE", "MULTI_ROLE"
VERSION = "2020-11-24T15:56:00.000Z"
FLAGS = {"mesos_role": ROLE, "mesos_authentication_principal": PRINCIPAL, "mesos_user": "root"}
CHECK = {"protocol": "COMMAND", "command": {"value": "true"}, "gracePeriodSeconds": 300, "intervalSeconds": 1, "timeoutSeconds": 20,
         "maxConsecutiveFailures": 3, "delaySeconds": 0}


def make_app(app_id, command, instances, **more):
    """With the defaults that Marathon shows."""
    return {"id": app_id, "cmd": command, "instances": instances, "cpus": 0.1, "mem": 32, "disk": 0, "gpus": 0, "role": ROLE,
            "backoffFactor": 1.15, "backoffSeconds": 1, "maxLaunchDelaySeconds": 300, "executor": "", "networks": [{"mode": "host"}],
            "portDefinitions": [], "requirePorts": False, "killSelection": "YOUNGEST_FIRST", "version": VERSION,
            "upgradeStrategy": {"maximumOverCapacity": 1, "minimumHealthCapacity": 1},
            "unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0},
            "versionInfo": {"lastScalingAt": VERSION, "lastConfigChangeAt": VERSION}, "deployments": [], "tasks": [], **more}


def make_port(number):
    return {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": number, "end": number}]}}


class FormerMarathon:
    """Each start of a task adds its id to the file `starts` in its volume, or else in `folder`."""

    def __init__(self, master, folder):
        self.scheduler = harness.Scheduler(master, name="marathon", principal=PRINCIPAL, roles=[ROLE], checkpoint=True,
                                           failover_timeout=604800, capabilities=[{"type": kind} for kind in CAPABILITIES])
        self.scheduler.subscribe()
        self.next_port = 31500
        self.task_ids = []
        self.awaited = ()  # the volumes that the next offer must have
        serve = "echo $MESOS_TASK_ID >>%s/starts; exec sleep 10000"
        resident = {"unreachableStrategy": "disabled", "upgradeStrategy": {"maximumOverCapacity": 0, "minimumHealthCapacity": 0.5},
                    "residency": {"relaunchEscalationTimeoutSeconds": 3600, "taskLostBehavior": "WAIT_FOREVER"}}
        self.web = make_app("/shop/web", serve % folder, 2, healthChecks=[CHECK], dependencies=["/shop/db"],
                            constraints=[["rack", "MAX_PER", "2"]],
                            portDefinitions=[{"port": 10001, "name": "http", "protocol": "tcp"}, {"port": 10002, "protocol": "tcp"}])
        self.db = make_app("/shop/db", serve % "data", 2, **resident, container={"type": "MESOS", "volumes": [
            {"containerPath": "data", "mode": "RW", "persistent": {"type": "root", "size": 8, "constraints": []}}]})
        container = {"name": "main", "exec": {"command": {"shell": serve % "store"}},
                     "resources": {"cpus": 0.1, "mem": 32, "disk": 0, "gpus": 0},
                     "endpoints": [{"name": "api", "hostPort": 0, "protocol": ["tcp"]}],
                     "volumeMounts": [{"name": "kept", "mountPath": "store"}]}
        self.pod = {"id": "/queue", "status": "STABLE", "instances": [], "spec": {
            "id": "/queue", "version": VERSION, "role": ROLE, "containers": [container], "networks": [{"mode": "host"}],
            "volumes": [{"name": "kept", "persistent": {"type": "root", "size": 8, "constraints": []}}],
            "scaling": {"kind": "fixed", "instances": 1}, "executorResources": {"cpus": 0.1, "mem": 32, "disk": 10},
            "scheduling": {"upgrade": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0}, "unreachableStrategy": "disabled"}}}
        self.start_task(self.web, "shop_web.instance-%s._app.1" % uuid.uuid1())
        self.start_task(self.web, "shop_web.%s" % uuid.uuid1())  # as before Marathon 1.7
        modern, old, idle = "shop_db.instance-%s" % uuid.uuid1(), "shop_db.%s" % uuid.uuid1(), "shop_db.instance-%s" % uuid.uuid1()
        self.start_task(self.db, modern + "._app.4", modern)
        self.start_task(self.db, old + ".2", old)
        self.idle_volume = self.reserve("shop_db", idle, "data", self.amounts())[1]["disk"]["persistence"]["id"]  # it was scaled down
        self.start_pod()

    @staticmethod
    def amounts(disk=0):
        return [harness.scalar("cpus", 0.1), harness.scalar("mem", 32)] + ([harness.scalar("disk", disk)] if disk else [])

    def take_port(self):
        self.next_port -= 1  # so their order is not that of the task's resources
        return self.next_port

    def accept(self, *operations):
        def has_all(offer):
            return any(one["name"] == "cpus" and one.get("role", "*") == "*" for one in offer["resources"]) and all(
                any(one.get("disk") == volume for one in offer["resources"]) for volume in self.awaited)
        offer = self.scheduler.take_offer(has_all)
        self.agent_id, self.host = offer["agent_id"], offer["hostname"]
        self.scheduler.accept([offer], [operation() for operation in operations], 0)

    def reserve(self, safe_id, label, name, resources):
        """Returns the reserved resources and the volume."""
        labels = [{"key": "marathon_framework_id", "value": self.scheduler.framework_id}, {"key": "marathon_task_id", "value": label}]
        mark = {"role": ROLE, "reservation": {"principal": PRINCIPAL, "labels": {"labels": labels}}}
        reserved, disk = [{**one, **mark} for one in resources], {**harness.scalar("disk", 8), **mark}
        volume = {**disk, "disk": {"persistence": {"id": "%s#%s#%s" % (safe_id, name, uuid.uuid1()), "principal": PRINCIPAL},
                                   "volume": {"container_path": name, "mode": "RW"}}}
        self.awaited = ()
        self.accept(lambda: {"type": "RESERVE", "reserve": {"resources": [*reserved, disk]}},
                    lambda: {"type": "CREATE", "create": {"volumes": [volume]}})
        self.awaited = [volume["disk"]]
        return reserved, volume

    def make_task(self, task_id, name, command, resources):
        variables = [{"name": "MESOS_TASK_ID", "value": task_id}]
        self.task_ids.append(task_id)
        return {"name": name, "task_id": {"value": task_id}, "agent_id": self.agent_id, "resources": resources,
                "command": {"value": command, "environment": {"variables": variables}}}

    def wait_running(self, task_id):
        self.awaited = ()
        self.scheduler.wait_update(task_id, "TASK_RUNNING", 30)

    def start_task(self, app, task_id, label=None):
        ports = [self.take_port() for _ in app["portDefinitions"]]
        resources, volumes = self.amounts() + [make_port(port) for port in ports], []
        if label:
            reserved, volume = self.reserve("shop_db", label, "data", resources)
            resources, volume_id = [*reserved, volume], volume["disk"]["persistence"]["id"]
            volumes = [{"runSpecId": app["id"], "containerPath": "data", "uuid": volume_id.split("#")[2], "persistenceId": volume_id}]

        def launch():
            task = self.make_task(task_id, ".".join(reversed(app["id"].split("/")[1:])), app["cmd"], resources)
            if "healthChecks" in app:
                task["health_check"] = {"type": "COMMAND", "command": CHECK["command"], "delay_seconds": 0, "interval_seconds": 1}
            return {"type": "LAUNCH", "launch": {"task_infos": [task]}}
        self.accept(launch)
        self.wait_running(task_id)
        app["tasks"].append({"id": task_id, "appId": app["id"], "host": self.host, "slaveId": self.agent_id["value"], "ports": ports,
                             "state": "TASK_RUNNING", "version": VERSION, "role": ROLE, "localVolumes": volumes})

    def start_pod(self):
        mark, port, container = uuid.uuid1(), self.take_port(), self.pod["spec"]["containers"][0]
        instance = "queue.instance-%s" % mark
        reserved, volume = self.reserve("queue", instance, "kept", [*self.amounts(10), *self.amounts(), make_port(port)])

        def launch():
            task = self.make_task(instance + ".main.1", "main", container["exec"]["command"]["shell"], reserved[3:])
            task["container"] = {"type": "MESOS", "volumes": [{"container_path": "store", "mode": "RW", "source": {
                "type": "SANDBOX_PATH", "sandbox_path": {"type": "PARENT", "path": "kept"}}}]}
            executor = {"type": "DEFAULT", "executor_id": {"value": "instance-queue.%s" % mark}, "resources": [*reserved[:3], volume],
                        "framework_id": {"value": self.scheduler.framework_id}}
            return {"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": {"tasks": [task]}}}
        self.accept(launch)
        self.wait_running(instance + ".main.1")
        shown = {"name": "main", "status": "TASK_RUNNING", "containerId": instance + ".main.1",
                 "endpoints": [{"name": "api", "allocatedHostPort": port}]}
        self.pod["instances"].append({"id": instance, "status": "STABLE", "agentHostname": self.host, "agentId": self.agent_id["value"],
                                      "containers": [shown]})

    def groups(self):
        shop = {"id": "/shop", "apps": [self.db, self.web], "pods": [], "groups": [], "dependencies": [], "version": VERSION,
                "enforceRole": False}
        return {"id": "/", "apps": [], "pods": [self.pod], "groups": [shop], "dependencies": [], "version": VERSION}


def main(master, folder):
    marathon = FormerMarathon(master, folder)

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            path, _, query = self.path.partition("?")
            is_whole = {"embed=group." + part for part in ("groups", "apps", "pods", "apps.tasks")} <= set(query.split("&"))
            answer = [] if path == "/v2/deployments" else marathon.groups() if path == "/v2/groups" and is_whole else None
            self.send_response(404 if answer is None else 200)
            self.end_headers()
            self.wfile.write(json.dumps(answer).encode())
    http.server.HTTPServer(("127.0.0.1", 8080), Handler).serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
