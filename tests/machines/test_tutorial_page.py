# SPDX-License-Identifier: Apache-2.0
"""The two tutorials, and the steps of the guides that were written for Apache Mesos, on bare machines."""

import os
import platform
import sys

import pytest

import disks
import netns
import pages
import real_images
import registry
from lab import VERSION_1_TREES, has_version_1

PAGE = "docs/start/tutorial.md"
BY_HAND = "docs/mesos/tutorial.md"


def test_the_secure_cluster(lab, tmp_path):
    """A registry of the test stands for Docker Hub. Before ann leaves, she follows the pages that go on from this cluster."""
    layers = real_images.make_layers()
    machine = lab.boot("m1", cgroups=1 if has_version_1(VERSION_1_TREES) else 2)
    images = registry.Registry(str(tmp_path / "registry"), ip=netns.SUBNET + "1", port=5000)
    lab.stack.callback(images.close)
    real_images.push(images, layers)
    reader = pages.Reader(lab, PAGE, user="ann")
    *steps, leave = reader.steps
    reader.follow("Install the packages", "Create the cluster")
    machine.check("mesos cluster set docker_registry=http://" + images.address)
    reader.follow(*{step.section for step in reader.steps} - {leave.section})

    reader.turn_to("README.md")
    reader.follow("Meseta")
    machine.wait("grep -x 'Hello, job' slurm-*.out", "ann")
    reader.run(steps[-1], machine)  # deletes the stack again

    reader.turn_to("docs/troubleshooting/disk-space.md")
    assert "nginx" in machine.check("mesos image list --agent=m1")
    reader.follow()
    assert "nginx" not in machine.check("mesos image list --agent=m1") and "hello_data" not in machine.check("mesos volume list")
    reader.run(leave, machine)


def test_the_framework_in_a_secure_cluster(lab):
    """The tutorial by hand says which port pymesos needs there. Its recipe works where `python3` is the newest Python."""
    lab.share_python()
    machine = lab.boot("m1")
    machine.check(f"ln -s {os.path.realpath(sys.executable)} /usr/local/bin/python3")
    assert machine.check("python3 -V").split() == ["Python", platform.python_version()]
    machine.install()
    machine.check("mesos cluster init")
    reader = pages.Reader(lab, BY_HAND)
    for step in reader.steps:
        step.commands = step.commands.replace("127.0.0.1:5050", "localhost:5049")
    reader.follow("7. A framework in Python")


@pytest.mark.parametrize("variant", ["group", "zookeeper"])
@pytest.mark.parametrize("release", disks.RELEASES)
def test_the_tutorial(lab, release, variant):
    machine = lab.boot("debian", release, is_bare=True)
    reader = pages.Reader(lab, BY_HAND, variants=[variant])
    reader.follow(*{step.section for step in reader.steps if not step.section.startswith(("9.", "10."))})
    if variant == "zookeeper":
        machine.reboot()
        machine.wait("mesos app list | grep -E '^/web +running +2 +2 '", timeout=300)
    reader.follow()


@pytest.mark.parametrize("release", disks.RELEASES)
def test_the_steps_of_a_guide_for_apache_mesos(lab, release):
    """Its reader has sudo, gives the machine's real address, and starts services that run already. She leaves dataDir as it is."""
    machine = lab.boot("debian", release, is_bare=True)
    machine.put(os.path.join(disks.ROOT, "tests/system/tutorial_framework.py"), "/home/ann/")
    output = machine.check("""
        echo 'deb [trusted=yes] file:/srv/meseta ./' | sudo tee /etc/apt/sources.list.d/mesos.list
        sudo apt-get update
        sudo apt-get -y install mesos
        ip=$(hostname -I | cut -d' ' -f1)
        echo zk://$ip:2181/mesos | sudo tee /etc/mesos/zk
        cd /etc/zookeeper/conf
        echo 1 | sudo tee myid
        echo server.1=$ip:2888:3888 | sudo tee -a zoo.cfg
        echo 1 | sudo tee /etc/mesos-master/quorum
        echo $ip | sudo tee /etc/mesos-{master,slave}/{ip,hostname}
        sudo service zookeeper start
        sudo service mesos-master start
        sudo service mesos-slave start
        cd
        master=$(mesos-resolve "$(cat /etc/mesos/zk)")
        curl -sf $master/ | grep -i '<title>'
        mesos-execute --master=$master --name=cluster-test --command='echo Hello'
        sudo apt-get -y install python3-venv python3-http-parser
        /usr/bin/python3 -m venv --system-site-packages venv
        venv/bin/pip install pymesos addict
        venv/bin/python tutorial_framework.py $master "$(mktemp -d)"
        """, user="ann")
    assert "TASK_FINISHED for task 'cluster-test'" in output
    assert output.count(" is TASK_FINISHED") == 2 and output.count("is TASK_RUNNING at " + machine.address) == 2, output
    assert machine.check("mesos task logs cluster-test", user="ann").splitlines()[-1] == "Hello"

    def run_task():
        machine.wait("mesos agent list | grep -w active", timeout=300)
        assert "TASK_FINISHED" in machine.check(
            "timeout 120 mesos-execute --master=$(mesos-resolve $(cat /etc/mesos/zk)) --name=again --command=true 2>&1", user="ann")

    cluster_id, weights = machine.check("mesos cluster-id"), "curl -sf %s:5050/weights" % machine.address
    machine.check(weights + """ -X PUT -d '[{"role": "kept", "weight": 2}]'""")
    machine.reboot()
    run_task()
    assert "kept" in machine.check(weights)

    # An earlier release of the package has left ZooKeeper running in /tmp.
    machine.check("""
        service zookeeper stop
        install -d -o zookeeper /tmp/zookeeper
        mv /var/lib/zookeeper/version-2 /tmp/zookeeper/
        sed -i 's|^dataDir=.*|dataDir=/tmp/zookeeper|' /etc/zookeeper/conf/zoo.cfg
        chmod -x /usr/libexec/meseta/zookeeper-data
        service zookeeper start
        chmod +x /usr/libexec/meseta/zookeeper-data
        grep -x dataDir=/tmp/zookeeper /etc/zookeeper/conf/zoo.cfg""")
    machine.reboot()
    run_task()
    assert "kept" in machine.check(weights)

    # The master and the agent run on meanwhile.
    machine.check("service zookeeper stop; rm -r /var/lib/zookeeper/version-2; service zookeeper start")
    machine.wait("{ mesos status || true; } | grep 'ZooKeeper has lost the registry'", timeout=300)
    run_task()
    assert machine.check("mesos cluster-id") == cluster_id


def test_the_translation_has_the_same_commands():
    def read_steps(page):  # The translation has only the way with ZooKeeper.
        return [(step.marks, step.commands, step.shown) for step in pages.read_steps(page) if "group" not in step.marks]

    for translation, page in ("docs/pt/tutorial.md", PAGE), ("docs/pt/tutorial-mesos.md", BY_HAND):
        assert read_steps(translation) == read_steps(page)
