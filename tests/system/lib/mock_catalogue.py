# SPDX-License-Identifier: Apache-2.0
"""A catalogue with one small package, and a service to install it on."""

import json
import os

import pytest

from marathon_service import Marathon

PACKAGE = {
    "name": "shop", "title": "A shop", "description": "Two apps.",
    "options": {"desks": {"default": 1, "help": "How many."}, "greeting": {"default": "hello", "help": "What it says."},
                "store": {"default": True, "help": "Whether it has a store."}, "words": {"default": [], "help": "For the file."},
                "room": {"default": 10, "fixed": True, "help": "MB."}},
    "scale": {"app": "desk", "option": "desks"},
    "notes": "Go to ${address:desk:door} and say ${greeting}",
}
GROUP = {
    "apps": [
        {"id": "desk", "cmd": "${file:run.sh}", "instances": "${desks}", "cpus": 0.1, "mem": 32, "env": {"GREETING": "${greeting}"},
         "portDefinitions": [{"port": 0, "name": "window"}, {"port": 0, "name": "door"}]},
        {"id": "store", "when": "${store}", "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32,
         "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": "${room}"}}]}},
    ],
    "pods": [{"id": "guard", "containers": [{"name": "one", "resources": {"cpus": 0.1, "mem": 32},
                                             "exec": {"command": {"shell": "exec sleep 1000"}}}]}],
}


@pytest.fixture
def catalogue(cluster):
    folder = cluster.path("catalogue")
    write(folder, "shop", PACKAGE, GROUP)
    with open(os.path.join(folder, "shop", "run.sh"), "w", encoding="ascii") as file:
        file.write("echo $GREETING \"${HOME:+home}\"\nexec sleep 1000\n")
    return folder


def write(folder, name, package, group):
    os.makedirs(os.path.join(folder, name), exist_ok=True)
    for file, content in (("package.json", package), ("group.json", group)):
        with open(os.path.join(folder, name, file), "w", encoding="ascii") as out:
            out.write(content if isinstance(content, str) else json.dumps(content))


@pytest.fixture
def marathon(cluster, master):
    cluster.start_agent(master)
    one = Marathon(cluster, master, mesos_role="eng", mesos_authentication_principal="marathon").start()
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def tasks(marathon, app):
    return {task["id"] for task in marathon.tasks(app) if task["state"] == "TASK_RUNNING"}
