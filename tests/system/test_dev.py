# SPDX-License-Identifier: Apache-2.0
"""./dev on somebody's machine. It runs a copy, whose PATH has only stand-ins for apt, dpkg, sudo and make."""

import os
import shutil
import signal
import subprocess

import pytest

from harness import ROOT, wait_for
from lib.runner_copy import Project

# The files beside them say how they behave. Each call that changes something is a line in `calls`.
STAND_INS = {
    "dpkg-query": 'for name; do :; done; if grep -qx -- "$name" installed; then printf installed; fi',
    "apt-cache": "",
    "sudo": '[ "$1" = -v ] || exec "$@"',
    "make": 'echo "make $*" >>calls',
    "apt-get": """
if [ "$1" = -s ]; then cat plan; ! grep -q ^E: plan; exit; fi
if [ -e "locked-$2" ]; then
    rm "locked-$2"
    echo "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 7 (apt)"
    exit 100
fi
echo "apt-get $*" >>calls
if [ -e "broken-$2" ]; then echo "E: no space left"; exit 100; fi
if [ -e "slow-$2" ]; then rm "slow-$2"; exec sleep 1000; fi""",
}


class Machine:
    def __init__(self, place):
        self.place = place
        for name in "bin", "tmp":
            (place / name).mkdir()
        for name in "awk cat cut dirname env grep id mktemp rm sed sleep sort stat tail tr".split():
            (place / "bin" / name).symlink_to(shutil.which(name))
        for name, script in STAND_INS.items():
            (place / "bin" / name).write_text("#!/bin/sh\n%s\n" % script)
            (place / "bin" / name).chmod(0o755)
        shutil.copy(os.path.join(ROOT, "dev"), place)
        self.write(installed="", calls="", plan="Inst gcc (12)\n")

    def write(self, **files):
        for name, text in files.items():
            (self.place / name.replace("_", "-")).write_text(text)

    def start(self, *words):
        return subprocess.Popen([self.place / "dev", *words], env={"PATH": self.place / "bin", "TMPDIR": self.place / "tmp"},
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                start_new_session=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))

    def run(self, *words):
        """(exit status, output, calls)"""
        process = self.start(*words)
        output = process.communicate(timeout=120)[0]
        assert not os.listdir(self.place / "tmp")
        return process.returncode, output, (self.place / "calls").read_text().splitlines()


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


@pytest.mark.parametrize("words, some", [
    ("demo", "gcc libzookeeper-st-dev protobuf-c-compiler python3-venv"),
    ("test", "gcc python3-venv python3-pytest"),
    ("dist", "gcc cmake debian-archive-keyring"),
    ("test-all PARTS=rest", "gcc python3-pytest"),
])
def test_installs_and_calls_make(machine, words, some):
    status, output, (update, install, make) = machine.run(*words.split())
    assert status == 0, output
    assert (update, make) == ("apt-get -q update", "make " + words)
    assert {"--no-remove", *some.split()} <= set(install.split())


def test_installs_only_the_groups_that_the_runner_names(machine):
    status, output, (_, install) = machine.run("packages", "tidy", "web")
    assert status == 0, output
    assert {"clang-tidy", "chromium"} <= set(install.split()) and "zookeeper" not in install


def test_make_test_installs_nothing_on_a_system_without_dpkg(machine):
    (machine.place / "bin/dpkg-query").unlink()
    assert machine.run("packages", "tidy", "web") == (0, "", [])


def test_removes_no_package(machine):
    machine.write(plan="Remv libcurl4-gnutls-dev [7.88]\nInst libcurl4-openssl-dev (7.88)\n")
    status, output, calls = machine.run("all")
    assert (status, calls) == (1, ["apt-get -q update"])
    assert "apt would remove these packages of yours: libcurl4-gnutls-dev\n" in output


def test_a_package_that_the_system_lacks_is_named(machine):
    machine.write(plan="Reading package lists...\nE: Unable to locate package node-llhttp\n")
    status, output, calls = machine.run("dist")
    assert (status, calls) == (1, ["apt-get -q update"])
    assert "E: Unable to locate package node-llhttp" in output and "universe" in output and "Debian 12 or 13" in output


@pytest.mark.parametrize("version, status", [("0.61.2", 1), ("1.0.1", 0)])
def test_an_old_meson_is_named(machine, version, status):
    (machine.place / "bin/meson").write_text(f"#!/bin/sh\necho {version}\n")
    (machine.place / "bin/meson").chmod(0o755)
    result = machine.run("deb")
    assert (result[0], "pip install meson" in result[1]) == (status, status == 1)


@pytest.mark.parametrize("former", ["", "[9.1] "])
def test_only_a_new_sshd_is_switched_off(machine, former):
    machine.write(plan=f"Inst openssh-server {former}(9.2)\n")
    (machine.place / "bin/install").write_text(f'#!/bin/sh\necho "$*" >>"{machine.place}/calls"\n')
    (machine.place / "bin/install").chmod(0o755)
    assert machine.run("all")[2][1].endswith("/etc/ssh/sshd_not_to_be_run") == (not former)


def test_takes_the_other_headers_of_zookeeper(machine):
    machine.write(installed="libzookeeper-mt-dev\n")
    install = machine.run("all")[2][1].split()
    assert "libzookeeper-st2" in install and "libzookeeper-st-dev" not in install


def test_waits_for_another_package_manager(machine):
    machine.write(locked_update="", locked_install="")
    status, output, calls = machine.run("all")
    assert (status, len(calls)) == (0, 3), output
    assert output.count("Waiting for another package manager") == 2 and "process 7 (apt)" in output


def test_shows_why_apt_failed(machine):
    machine.write(broken_update="", broken_install="")
    status, output, calls = machine.run("all")
    assert status != 0 and len(calls) == 2 and output.count("E: no space left") == 2


def test_ctrl_c_leaves_nothing(machine):
    machine.write(slow_update="")
    process = machine.start("all")

    def interrupt():  # again and again, since a signal between two programs may reach neither
        os.killpg(process.pid, signal.SIGINT)
        return process.poll() is not None
    wait_for(lambda: not (machine.place / "slow-update").exists(), 60)
    wait_for(interrupt)
    process.communicate(timeout=60)
    assert process.returncode != 0 and not os.listdir(machine.place / "tmp")
    assert (machine.place / "calls").read_text() == "apt-get -q update\n"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP])
def test_an_interrupted_test_run_waits_for_ninja(tmp_path, number):
    """Ninja needs a moment to stop its compilers, which have process groups of their own."""
    Project(tmp_path).write("tests/costs.tsv", "asan-quick\tother\tsanitized\t1\t1\tasan\n")
    shutil.copy(os.path.join(ROOT, "Makefile"), tmp_path)
    for name, script in {"meson": 'echo "$1" >>calls',
                         "ninja": "trap 'sleep 0.3; echo stopped >>calls; exit 2' INT; echo $$ >pid; "
                                  "for i in $(seq 300); do sleep 0.1; done"}.items():
        (tmp_path / name).write_text("#!/bin/sh\n%s\n" % script)
        (tmp_path / name).chmod(0o755)
    process = subprocess.Popen([tmp_path / "tests" / "run", "asan"], env={"PATH": "%s:/usr/bin:/bin" % tmp_path}, cwd=tmp_path,
                               stdout=subprocess.DEVNULL, preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL))
    wait_for((tmp_path / "pid").exists, 60)
    process.send_signal(number)
    assert process.wait(120) == 130
    assert (tmp_path / "calls").read_text().split()[-2:] == ["setup", "stopped"]
