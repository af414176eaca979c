# SPDX-License-Identifier: Apache-2.0
"""Which apps the catalogue's Kubernetes has. It starts none of them."""

import json
import os
import subprocess

import pytest

import cli
from harness import BIN, PATIENCE, ROOT, find_port
from marathon_service import Marathon


@pytest.mark.parametrize("servers", [1, 3])
def test_it_has_each_server(servers):
    words = [os.path.join(BIN, "mesos"), "--master=127.0.0.1:%d" % find_port(), "package", "install", "kubernetes", "--dry-run",
             "-o", "json", "--set=service=here", f"--set=servers={servers}", "--catalogue=" + os.path.join(ROOT, "catalogue")]
    apps = json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True, timeout=30 * PATIENCE).stdout)["group"]["apps"]
    for name in "etcd", "apiserver", "controller-manager", "scheduler":
        assert [app.get("instances", 1) for app in apps if app["id"] == name] == [servers], name


def test_the_key_cannot_change_and_is_not_told(cluster):
    master = cluster.start_master()
    Marathon(cluster, master).start()
    mesos = cli.Cli(cluster, master)
    mesos(["package", "install", "kubernetes", "--no-wait", "--ignore-checks", "--set=disk=0", "--set=key=" + "k" * 32])
    for option in "key=" + "o" * 32, "secret=other":
        result = mesos.run(["package", "update", "kubernetes", "--force", "--no-wait", "--ignore-checks", "--set=" + option])
        assert result.returncode != 0 and b"cannot be changed" in result.stderr and b"kkk" not in result.stderr, result.stderr
