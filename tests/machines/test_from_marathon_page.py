# SPDX-License-Identifier: Apache-2.0
"""docs/mesos/from-marathon.md, as printed. Marathon is the stand-in of tests/system/lib/former_marathon.py, as a service of systemd."""

import json
import os

import disks
import pages

UNIT = """[Service]
ExecStart=/usr/bin/python3 /opt/system/former_marathon.py 127.0.0.1:5050 /var/tmp
[Install]
WantedBy=multi-user.target
"""
FLAGS = {"mesos_role": "services", "mesos_authentication_principal": "marathon", "master": "127.0.0.1:5050", "zk": "zk://127.0.0.1:2181/marathon"}


def test_the_page(lab):
    m1 = lab.boot("m1")
    m1.install("python3-venv")
    m1.check("mkdir -p /opt/system /etc/marathon/conf /etc/mesos-slave; echo rack:1 >/etc/mesos-slave/attributes")
    for name in "lib/former_marathon.py", "harness.py", "crashes.py", "leftovers.py":
        m1.put(os.path.join(disks.ROOT, "tests", "system", name), "/opt/system/" + os.path.basename(name))
    for name, value in FLAGS.items():
        m1.write("/etc/marathon/conf/" + name, value + "\n")
    m1.write("/etc/systemd/system/marathon.service", UNIT)
    m1.check("systemctl start mesos-master mesos-slave && systemctl enable --now marathon")
    m1.wait("curl -sf localhost:8080/v2/deployments")

    def list_tasks():
        framework, = json.loads(m1.check("curl -sf localhost:5050/state"))["frameworks"]
        return sorted((task["id"], task["state"]) for task in framework["tasks"])
    before = list_tasks()
    reader = pages.Reader(lab, "docs/mesos/from-marathon.md")
    assert "/shop/db" in reader.follow()
    m1.check("systemctl restart mesos-marathon")
    m1.wait("curl -sf localhost:8080/v2/apps/shop/web | grep '\"tasksHealthy\":2'")
    assert len(before) == 5 and list_tasks() == before
