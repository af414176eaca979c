# SPDX-License-Identifier: Apache-2.0
"""./dev on somebody's machine. It runs a copy, whose PATH has only stand-ins for apt, dpkg, sudo, make and the tools."""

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
    "python3": "echo 3.15 /opt/a python/python3.15",
    "java": """echo "Picked up JAVA_TOOL_OPTIONS: -Xmx1g" >&2; echo 'openjdk version "25" 2025-09-16' >&2""",
    "mvn": "echo 'Apache Maven 3.10.3 (4234abdc)'",
    "go": "echo go version go1.27.5 linux/amd64",
    "node": "echo v27.0.0",
    "npm": "",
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
        for name in "bin", "tmp", "packaging", "tests":
            (place / name).mkdir()
        for name in "awk cat cut dirname env find grep id mktemp rm sed sleep sort stat tail tr".split():
            (place / "bin" / name).symlink_to(shutil.which(name))
        for name, script in STAND_INS.items():
            self.add_program(name, script)
        for path in "dev", ".python-version", "packaging/find-compiler", "tests/find-tool":
            shutil.copy(os.path.join(ROOT, path), place / path)
        self.write(installed="", calls="", plan="Inst gcc (12)\n")

    def add_program(self, name: str, script: str) -> None:
        (self.place / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.place / "bin" / name).chmod(0o755)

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
    ("demo", "clang-22 libzookeeper-st-dev protobuf-c-compiler python3-venv"),
    ("test", "clang-22 python3-venv procps"),
    ("dist", "clang-22 cmake debian-archive-keyring"),
    ("test-all PARTS=rest", "clang-22 procps"),
])
def test_installs_and_calls_make(machine, words, some):
    status, output, (update, install, make) = machine.run(*words.split())
    assert status == 0, output
    assert (update, make) == ("apt-get -q update", "make " + words)
    assert {"--no-remove", *some.split()} <= set(install.split())


def test_installs_only_the_groups_that_the_runner_names(machine):
    status, output, (_, install) = machine.run("packages", "tidy", "web")
    assert status == 0, output
    assert {"clang-tidy-22", "chromium"} <= set(install.split()) and "zookeeper" not in install


def test_a_new_compiler_makes_debians_needless(machine: Machine) -> None:
    machine.add_program("cc", "cat >/dev/null")
    assert "clang-22" not in machine.run("all")[2][1].split()


@pytest.mark.parametrize("group", ["spark", "zookeeper", "hadoop"])
def test_debians_java_comes_beside_a_newer_one(machine: Machine, group: str) -> None:
    assert "default-jre-headless" in machine.run("packages", group)[2][1].split()


@pytest.mark.parametrize("words, tool, script, message", [
    *[(target, "python3", "echo 3.11 /usr/bin/python3.11", "Python 3.15, but python3 is 3.11 and there is no python3.15.")
      for target in ("test", "check", "shard", "bench", "fuzz")],
    ("lint", "python3", None, "Python 3.15, but there is no python3.15."),
    ("packages java", "java", """echo 'openjdk version "17.0.15" 2025-04-15' >&2""", "Java 25 or newer, but BIN/java is 17.0.15."),
    ("packages java", "java", """echo 'java version "1.8.0_452"' >&2""", "Java 25 or newer, but BIN/java is 1.8.0."),
    ("bench", "mvn", r"printf '\033[1mApache Maven 3.9.11\033[m\n'", "Maven 3.10 or newer, but BIN/mvn is 3.9.11."),
    ("packages nextflow", "mvn", "echo no JAVA_HOME; exit 1", "Maven 3.10 or newer, but 'mvn --version' names no version."),
    ("packages go", "go", "echo go version go1.19.8 linux/amd64", "Go 1.27 or newer, but BIN/go is 1.19.8."),
    ("packages go", "go", None, "Go 1.27 or newer, but there is no go."),
    ("packages linters", "node", "echo v20.20.2", "Node.js 26 or newer, but BIN/node is 20.20.2."),
    ("packages releases", "npm", None, "the npm of Node.js, but there is no npm."),
])
def test_a_missing_or_older_tool_gets_one_message(machine: Machine, words: str, tool: str, script: str | None, message: str) -> None:
    (machine.place / "bin" / tool).unlink()
    if script:
        machine.add_program(tool, script)
    message = message.replace("BIN", str(machine.place / "bin"))
    assert machine.run(*words.split()) == (1, f"Tests and benchmarks need {message} Install it, and put it on PATH.\n", [])


@pytest.mark.parametrize("target", ["demo", "deb", "dist", "docs", "test"])
def test_only_tests_need_a_new_python_and_the_short_ones_no_more(machine: Machine, target: str) -> None:
    for tool in "java", "mvn", "go", "node", "npm", "python3":
        (machine.place / "bin" / tool).unlink()
    if target == "test":
        machine.add_program("python3.15", STAND_INS["python3"])
    status, output, calls = machine.run(target)
    assert (status, calls[-1]) == (0, "make " + target), output


def test_a_python_that_other_users_cannot_run_is_named(machine: Machine) -> None:
    home = machine.place / "home"
    home.mkdir(0o700)
    (home / "python3.15").touch(0o755)
    (home / "python3.15").chmod(0o755)
    machine.add_program("python3", f"echo 3.15 {home}/python3.15")
    status, output, _ = machine.run("packages", "slurm-clients")
    assert status == 1 and f"{home} keeps them out" in output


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
    subprocess.run(["cp", "--parents", "Makefile", "packaging/configure", "packaging/find-compiler", tmp_path], cwd=ROOT, check=True)
    for name, script in {"meson": 'echo "$1" >>calls', "clang-22": "cat >/dev/null",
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
