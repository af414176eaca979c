# SPDX-License-Identifier: Apache-2.0
"""The first commands of docs/start/rootless.md and docs/reference/apps-api.md, pasted at once by a user who is not root. They use the
default ports, so each test has a network of its own."""

import os
import re
import shutil
import subprocess

import pytest

from harness import BIN, PATIENCE, ROOT

pytestmark = pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("ip"), reason="needs root and iproute2")

# The first process of its namespaces, so nothing outlives it. $1 is a folder whose files appear in /etc.
MACHINE = """
ip link set lo up
mount -t overlay -o "lowerdir=$1:/etc" overlay /etc
exec setpriv --reuid=65534 --regid=65534 --clear-groups bash -ec "$2"
"""
READY = "until grep -qs Ready log; do kill -0 $!; sleep 0.05; done\n"


def read_blocks(page):
    with open(os.path.join(ROOT, page), encoding="utf-8") as file:
        return re.findall(r"^```sh\n(.*?)^```$", file.read(), re.M | re.S)


def paste(cluster, script, zk=""):
    """The output of a script on a machine that has `zk` in /etc/mesos/zk."""
    home, etc = cluster.path("home"), cluster.path("etc")
    os.makedirs(home, exist_ok=True)
    os.chown(home, 65534, 65534)
    for name, text in {"mesos/zk": zk, "mesos/masters": "", "mesos-slave/master": "", "mesos-agent/master": ""}.items():
        os.makedirs(os.path.dirname(os.path.join(etc, name)), exist_ok=True)
        with open(os.path.join(etc, name), "w", encoding="utf-8") as file:
            file.write(text)
    ended = subprocess.run(["unshare", "--net", "--pid", "--mount-proc", "--fork", "--kill-child", "sh", "-ec", MACHINE, "sh", etc, script],
                           cwd=home, env={"PATH": BIN + ":/usr/sbin:/usr/bin:/sbin:/bin", "HOME": home, "TMPDIR": home},
                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                           timeout=60 * PATIENCE, check=False)
    assert ended.returncode == 0, ended.stdout
    return ended.stdout


def test_the_first_steps_typed_twice(cluster):
    """The package is installed too, and its ZooKeeper does not run. tests/package tries the archive."""
    commands = read_blocks("docs/start/rootless.md")[0]
    output = paste(cluster, commands + "first=$!\n" + commands.replace("Hello, World", "Hello again") + "kill $first; wait $first",
                   zk="zk://localhost:2181/mesos\n")
    assert re.findall(r"^Hello.*", output, re.M) == ["Hello, World", "Hello again"]
    assert "is the latest of 2 ended tasks" in output
    assert len(re.findall(r"^/clock +running +2 +2 ", output, re.M)) == 2
    assert os.listdir(cluster.path("home")) == ["clock.json"]


@pytest.mark.skipif(not shutil.which("curl"), reason="needs curl")
def test_the_first_service(cluster):
    start, *steps = read_blocks("docs/reference/apps-api.md")[:4]
    assert "DELETE" in steps[-1]
    paste(cluster, 'curl() { command curl -sS --fail-with-body "$@"; }\n' + start.replace(" &", " >log &") + READY + "".join(steps) +
          "kill $!; wait $!")


def test_mesos_reads_the_daemons_files(cluster):
    output = paste(cluster, "mesos-local --port=6060 >log &\n" + READY + "mesos config; mesos agent list -q; kill $!; wait $!",
                   zk="127.0.0.1:6060\n")
    assert "Master from:  /etc/mesos/zk" in output and output.endswith("-S0\n")
