# SPDX-License-Identifier: Apache-2.0
"""Which apps the catalogue's Kubernetes has. It needs no cluster."""

import json
import os
import subprocess

import pytest

from harness import BIN, PATIENCE, ROOT, find_port


@pytest.mark.parametrize("servers", [1, 3])
def test_it_has_each_server(servers):
    words = [os.path.join(BIN, "mesos"), "--master=127.0.0.1:%d" % find_port(), "package", "install", "kubernetes", "--dry-run",
             "-o", "json", "--set=service=here", f"--set=servers={servers}", "--catalogue=" + os.path.join(ROOT, "catalogue")]
    apps = json.loads(subprocess.run(words, stdout=subprocess.PIPE, check=True, timeout=30 * PATIENCE).stdout)["group"]["apps"]
    for name in "etcd", "apiserver", "controller-manager", "scheduler":
        assert [app.get("instances", 1) for app in apps if app["id"] == name] == [servers], name
