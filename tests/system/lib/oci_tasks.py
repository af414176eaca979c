# SPDX-License-Identifier: Apache-2.0
"""What tests of the runtime `oci` on an agent share: an image with accounts, and tasks that run it."""

import os
import tarfile

import pytest

import registry
from harness import make_task, wait_for
from imaged import image, make_base
from registry import make_layer

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="the runtime oci needs an agent of root")

OWNER = "daemon"  # an ordinary user that every machine has
PASSWD = "root:x:0:0::/root:/bin/sh\napp:x:1000:1001::/home/app:/bin/sh\n"
GROUP = "root:x:0:\napp:x:1001:\nlogs:x:50:other,app\n"
APPLETS = ("chmod", "chown", "cp", "cut", "grep", "ln", "mkdir", "mknod", "mount", "readlink", "rm", "stat", "su", "tr", "unshare")


def save_images(folder, **configurations):
    """Saves one set of layers under each name, with that name's configuration."""
    of_app = {"uid": 1000, "gid": 1001}
    layers = [make_base(), make_layer([
        *[("bin/" + name, (tarfile.SYMTYPE, "busybox")) for name in APPLETS], ("etc/passwd", PASSWD), ("etc/group", GROUP),
        ("data", {"type": tarfile.DIRTYPE, "mode": 0o750, **of_app}), ("data/seed", {"text": "seed\n", "mode": 0o600, **of_app}),
        ("setuid", {"text": "x", "mode": 0o4755, **of_app}), ("linked", (tarfile.LNKTYPE, "setuid"))])]
    for name, configuration in configurations.items():
        registry.save(folder, name, layers, **configuration)
    return folder


def oci(name="plain", volumes=(), **settings):
    return image(name, oci=settings, volumes=list(volumes))


def shell(text, user=OWNER, **more):
    return {"value": text, "user": user, **more}


def read_output(cluster, agent, scheduler, task, name="stdout"):
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, task["task_id"]["value"]), name), encoding="utf-8") as file:
        return file.read()


def start(cluster, agent, scheduler, command, container, **fields):
    """Launches a task, and returns it once it has written "ready"."""
    task = make_task(command, container=container, **fields)
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    wait_for(lambda: "ready" in read_output(cluster, agent, scheduler, task), what="the task's first line")
    return task
