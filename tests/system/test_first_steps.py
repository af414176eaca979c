# SPDX-License-Identifier: Apache-2.0
"""The first commands of the README and of docs/services.md, pasted at once by a user who is not root. They use the default
ports, so each test has a network of its own."""

import os
import re
import shutil
import signal
import subprocess

import pytest

import netns
from harness import BIN, PATIENCE, ROOT, wait_for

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


def test_the_readme_typed_twice(cluster):
    """The package is installed too, and its ZooKeeper does not run. tests/package tries the archive."""
    unpack, commands = read_blocks("README.md")[0].split("\n", 1)
    assert unpack.startswith("tar ")
    output = paste(cluster, commands + "first=$!\n" + commands.replace("Hello, World", "Hello again") + "kill $first; wait $first",
                   zk="zk://localhost:2181/mesos\n")
    assert re.findall(r"^Hello.*", output, re.M) == ["Hello, World", "Hello again"]
    assert "is the latest of 2 ended tasks" in output
    assert len(re.findall(r"^/clock +running +2 +2 ", output, re.M)) == 2
    assert os.listdir(cluster.path("home")) == ["clock.json"]


@pytest.mark.skipif(not shutil.which("curl"), reason="needs curl")
def test_the_first_service(cluster):
    start, *steps = read_blocks("docs/services.md")[:4]
    assert "DELETE" in steps[-1]
    paste(cluster, 'curl() { command curl -sS --fail-with-body "$@"; }\n' + start.replace(" &", " >log &") + READY + "".join(steps) +
          "kill $!; wait $!")


def test_mesos_reads_the_daemons_files(cluster):
    output = paste(cluster, "mesos-local --port=6060 >log &\n" + READY + "mesos config; mesos agent list -q; kill $!; wait $!",
                   zk="127.0.0.1:6060\n")
    assert "Master from:  /etc/mesos/zk" in output and output.endswith("-S0\n")


# A machine called $1, with the home $2 and the file of hosts $3. Debian gives a machine's own name the address 127.0.1.1.
NAMED_MACHINE = """
hostname "$1"
mount --bind "$3" /etc/hosts
cd "$2"
HOME=$2 TMPDIR=$2 exec setpriv --reuid=65534 --regid=65534 --clear-groups bash -ec "$4"
"""


def test_three_masters_of_the_readme(cluster):
    if not netns.is_possible():
        pytest.skip("needs network namespaces")
    master, agent, execute = read_blocks("README.md")[1].splitlines()
    with open(os.path.join(ROOT, "README.md"), encoding="utf-8") as file:
        status, tasks = re.findall(r"`(mesos \w+ \w+ -m m1,m2,m3)`", file.read())

    with netns.Network() as network:
        machines = {name: network.add() for name in ("m1", "m2", "m3")}
        for name in machines:
            os.mkdir(cluster.path(name))
            os.chown(cluster.path(name), 65534, 65534)
            with open(cluster.path(name + ".hosts"), "w", encoding="ascii") as file:
                file.write("127.0.0.1 localhost\n" + "".join(
                    "%s %s\n" % ("127.0.1.1" if other == name else machine.ip, other) for other, machine in machines.items()))

        def start(name, line, **options):
            """Becomes the line's program."""
            script = "exec " + line.split(" &")[0]
            return cluster.popen([*machines[name].prefix, "unshare", "--mount", "--uts", "sh", "-ec", NAMED_MACHINE, "sh", name,
                                  cluster.path(name), cluster.path(name + ".hosts"), script], text=True,
                                 env={"PATH": BIN + ":/usr/sbin:/usr/bin:/sbin:/bin"}, stderr=subprocess.STDOUT, **options)

        def ask(line, pattern):
            def find():
                return re.search(pattern, start("m1", line, stdout=subprocess.PIPE).communicate()[0], re.M)
            return wait_for(find, 30, "'%s' to show %s" % (line, pattern))

        def find_sleepers():
            return subprocess.run(["pgrep", "--ns", str(worker.pid), "--nslist", "net", "-x", "sleep"], capture_output=True,
                                  check=False).stdout.split()

        with open(cluster.path("all.log"), "w", encoding="utf-8") as log:
            masters = {name: start(name, master, stdout=log) for name in machines}
            worker = start("m2", agent, stdout=log)
            client = start("m3", execute, stdout=log)
        ask(tasks, r"^long .* running ")
        ask(status, "survives the loss of 1")
        before = wait_for(find_sleepers, what="the task")
        leader = ask(status, r"^(m\d):5050 +leader").group(1)
        masters[leader].kill()
        ask(status, r"^(?!%s)m\d:5050 +leader" % leader)
        ask(tasks, r"^long .* running ")
        assert find_sleepers() == before and client.poll() is None
        os.kill(int(before[0]), signal.SIGKILL)
        assert client.wait(30 * PATIENCE) == 1  # the news reaches it through the new leader
