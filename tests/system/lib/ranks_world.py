# SPDX-License-Identifier: Apache-2.0
"""A secure cluster with the work of several people, for tests of who sees what."""

import pathlib

from harness import find_token, make_task, scalar, wait_for

SECRET, LABEL = "b0bs-s3cret", "b0bs-label"


class World:
    """"shown" is ann's framework. "hidden" is an admin's, and runs bob's tasks and one of ann's."""

    def __init__(self, secure):
        log = secure.cluster.path("some.log")
        pathlib.Path(log).write_text("a line\n", encoding="ascii")
        secure.start(master_flags={"audit_log": secure.cluster.path("audit"), "external_log_file": log}, agent_flags={
            "executor_registration_timeout": "1hrs", "max_completed_executors_per_framework": 1, "external_log_file": log,
            "resources": "cpus:8;mem:4096;disk:4096"})
        self.secure, self.master, self.agent = secure, secure.leader, secure.agent
        self.agent_id = self.master.state()["slaves"][0]["id"]
        wait_for(lambda: secure.request("vic", "GET", "/state", to=self.agent).status == 200, what="the agent to know the people")
        self.frameworks = {"hidden": secure.cluster.scheduler(self.master, labels={"labels": [{"key": SECRET}]})}
        self.start_tasks("hidden", "bob", SECRET, LABEL, make_task({"value": "echo out; sleep 1000", "user": "ann"}, task_id="served"))
        with secure.acting_as("ann"):
            self.frameworks["shown"] = secure.cluster.scheduler(self.master, user="ann")
            self.start_tasks("shown", "ann", "anns", "anns")
        self.containers = {whose: self.find_container(whose + "-task") for whose in self.frameworks}
        self.token = wait_for(lambda: self.find_container("shown-exec") and find_token("shown-task"))

    def start_tasks(self, whose, user, secret, label, *more):
        command = {"value": "echo %s; exec sleep 1000" % secret, "user": user,
                   "environment": {"variables": [{"name": "X", "value": secret}]}}
        executor = {"type": "CUSTOM", "executor_id": {"value": whose + "-exec"}, "command": command, "name": secret,
                    "resources": [scalar("cpus", 0.1), scalar("mem", 32)]}
        check = {"type": "COMMAND", "command": {"value": "true " + secret}, "delay_seconds": 1000}
        self.launch(whose, make_task(command, task_id=whose + "-task", health_check=check, labels={"labels": [{"key": label}]}),
                    make_task(task_id=whose + "-other", executor=executor),
                    make_task({"value": "/" + secret, "shell": False, "user": user}, task_id=whose + "-failed"), *more)
        self.frameworks[whose].wait_end(whose + "-failed")
        for task in [whose + "-task"] + [one["name"] for one in more]:
            self.frameworks[whose].wait_update(task, "TASK_RUNNING")

    def accept(self, whose, make_operation):
        """Afterwards the framework holds no offer."""
        scheduler = self.frameworks[whose]
        scheduler.call("REVIVE")
        offer = scheduler.take_offer(lambda o: any(r["name"] == "cpus" and r["scalar"]["value"] >= 1 for r in o["resources"]))
        scheduler.call("SUPPRESS")
        scheduler.accept([offer], [make_operation(offer["agent_id"])], 0)

    def launch(self, whose, *tasks):
        self.accept(whose, lambda agent: {"type": "LAUNCH", "launch": {"task_infos": [{**task, "agent_id": agent} for task in tasks]}})

    def find_container(self, executor_id):
        def find():
            listed = self.agent.post("/api/v1", {"type": "GET_CONTAINERS"}).json()["get_containers"]["containers"]
            return next((one["container_id"] for one in listed if one["executor_id"]["value"] == executor_id), None)
        return wait_for(find, what="the container of " + executor_id)

    def sandbox(self, whose, task=None):
        return "/frameworks/%s/executors/%s/runs/latest" % (self.frameworks[whose].framework_id, task or whose + "-task")
