# SPDX-License-Identifier: Apache-2.0
"""libmesos as its users have it: installed, found by pkg-config, and the two examples compiled against it and run."""

import os
import re
import shutil
import signal
import subprocess
import sys
import time

import pytest

from harness import BUILD, PATIENCE, ROOT, find_port, make_task, scalar, wait_for, wait_for_text

EXAMPLES = os.path.join(ROOT, "src", "tools", "libmesos", "examples")

pytestmark = pytest.mark.skipif(shutil.which("cc") is None or shutil.which("pkg-config") is None,
                                reason="needs cc and pkg-config")


class Installed:
    """The library below a directory of the test's own, and programs made with it."""

    def __init__(self, directory):
        self.directory = directory
        subprocess.run(["meson", "install", "-C", BUILD, "--no-rebuild", "--quiet", "--destdir", directory], check=True,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.pc, = [os.path.join(path, "mesos.pc") for path, _, files in os.walk(directory) if "mesos.pc" in files]
        self.library = os.path.dirname(os.path.dirname(self.pc))
        self.environment = {**os.environ, "PKG_CONFIG_PATH": os.path.dirname(self.pc), "PKG_CONFIG_SYSROOT_DIR": directory}

    def flags(self, *which):
        return subprocess.run(["pkg-config", *which, "mesos"], env=self.environment, check=True, capture_output=True,
                              encoding="ascii").stdout.split()

    def compile(self, source, *options, compiler="cc"):
        program = os.path.join(self.directory, os.path.basename(source) + ".out")
        command = [compiler, "-Wall", "-Wextra", "-Werror", *options, "-o", program, source, *self.flags("--cflags", "--libs"),
                   "-Wl,-rpath," + self.library]
        if "asan" in os.path.basename(BUILD):
            command.append("-Wl,--unresolved-symbols=ignore-in-shared-libs")
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", check=False)
        assert result.returncode == 0, result.stdout
        return program


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    if "asan" in os.path.basename(BUILD):
        pytest.skip("the library wants the sanitizer in the program too")
    return Installed(str(tmp_path_factory.mktemp("installed")))


@pytest.fixture(scope="module")
def framework(installed):
    return installed.compile(os.path.join(EXAMPLES, "framework.c"))


@pytest.fixture(scope="module")
def executor(installed):
    program = installed.compile(os.path.join(EXAMPLES, "executor.c"))
    os.chmod(program, 0o755)
    return program


def start(cluster, *command):
    return cluster.popen(list(command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def finish(process, timeout=30):
    output = process.communicate(timeout=timeout * PATIENCE)[0]
    assert process.returncode == 0, output
    return output


# ---- what is installed ----

def test_the_library_shows_its_api_alone(installed):
    library = os.path.join(installed.library, "libmesos.so.1")
    names = subprocess.run(["nm", "-D", "--defined-only", library], check=True, capture_output=True, encoding="ascii").stdout
    shown = {line.split()[2].partition("@")[0] for line in names.splitlines() if line.split()[1] != "A"}
    declared = set()
    for header in ("message.h", "scheduler.h", "executor.h"):
        with open(os.path.join(ROOT, "src", "tools", "libmesos", "mesos", header), encoding="utf-8") as file:
            declared |= set(re.findall(r"^MESOS_API [^;]*?\**(mesos_\w+)\(", file.read(), re.M))
    of_the_jvm = {name for name in shown if name.startswith(("Java_org_apache_mesos_", "JNI_On"))}
    assert shown - of_the_jvm == declared
    dynamic = subprocess.run(["readelf", "-d", library], check=True, capture_output=True, encoding="ascii").stdout
    assert "Library soname: [libmesos.so.1]" in dynamic


def test_running_programs_can_load_it(installed):
    """Little of their memory for threads is left for libraries that come late."""
    library = os.path.join(installed.library, "libmesos.so.1")
    headers = subprocess.run(["readelf", "-lW", library], check=True, capture_output=True, encoding="ascii").stdout
    sizes = [int(line.split()[5], 16) for line in headers.splitlines() if line.split()[:1] == ["TLS"]]
    assert sum(sizes) <= 256
    code = "import ctypes, sys; ctypes.CDLL(sys.argv[1]).mesos_scheduler_free(None)"
    subprocess.run([sys.executable, "-c", code, library], check=True)


def test_each_header_stands_alone_also_in_other_dialects(installed, tmp_path):
    dialects = [("cc", "c", "-std=c99"), ("cc", "c", "-std=c17")]
    if shutil.which("c++"):
        dialects.append(("c++", "c++", "-std=c++11"))
    for compiler, language, standard in dialects:
        for header in ("message", "scheduler", "executor"):
            source = tmp_path / ("%s.%s" % (header, language))
            source.write_text("#include <mesos/%s.h>\n#include <mesos/%s.h>\nint main(void) { return 0; }\n" % (header, header))
            installed.compile(str(source), standard, "-pedantic", compiler=compiler)


def test_the_manual_has_every_function(installed):
    text = ""
    for name in ("message", "scheduler", "executor"):
        page, = [os.path.join(path, f) for path, _, files in os.walk(installed.directory) for f in files
                 if f == "mesos_%s.3" % name]
        with open(page, encoding="utf-8") as file:
            text += file.read()
    nm = subprocess.run(["nm", "-D", "--defined-only", os.path.join(installed.library, "libmesos.so")], check=True,
                        capture_output=True, encoding="ascii").stdout
    for name in re.findall(r" T (mesos_\w+)", nm):
        assert re.search(r"\b%s\(" % name, text), name
    assert "MESOS_API" not in text


def test_the_examples_are_short():
    for name in os.listdir(EXAMPLES):
        with open(os.path.join(EXAMPLES, name), encoding="utf-8") as file:
            assert len(file.readlines()) < 150, name


# ---- what it does ----

def test_commands_run_and_failed_ones_run_again(cluster, master, agent, framework):
    mark = cluster.path("mark")
    output = finish(start(cluster, framework, master.address, "mkdir %s || test -e %s.again || { touch %s.again; exit 3; }" % (
        mark, mark, mark), "3"))
    assert output.count("is TASK_FINISHED") == 3
    assert output.count("is TASK_FAILED") == 1 and "exited with status 3" in output
    assert output.count("Launched") == 4
    wait_for(lambda: not master.state()["frameworks"], what="the framework to be gone")
    ended, = master.state()["completed_frameworks"]
    assert ended["name"] == "example" and ended["checkpoint"]


def test_a_list_of_masters(cluster, master, agent, framework):
    assert "is TASK_FINISHED" in finish(start(cluster, framework, "127.0.0.1:%d,%s" % (find_port(), master.address), "true", "1"))


def test_an_executor_of_ones_own(cluster, master, agent, framework, executor):
    output = finish(start(cluster, framework, master.address, "echo $PPID >> %s" % cluster.path("parents"), "4", executor))
    assert output.count("is TASK_FINISHED: exited with status 0") == 4
    assert output.count("is TASK_RUNNING") == 4
    with open(cluster.path("parents"), encoding="ascii") as file:
        assert len(set(file.read().split())) == 1  # one executor ran them all


def test_commands_end_with_their_readers(cluster, master, agent, framework, executor):
    """The library ignores SIGPIPE, and what an executor starts would inherit that."""
    path = cluster.path("status")
    finish(start(cluster, framework, master.address, "{ yes; echo $? > %s; } | head -n 1" % path, "1", executor))
    with open(path, encoding="ascii") as file:
        assert int(file.read()) == 128 + signal.SIGPIPE


def test_a_signal_ends_the_framework_and_its_tasks(cluster, master, agent, framework):
    process = start(cluster, framework, master.address, "sleep 600", "2")
    wait_for(lambda: [t["state"] for t in master.get("/tasks").json()["tasks"]] == ["TASK_RUNNING"] * 2, 10, "both to run")
    process.send_signal(signal.SIGTERM)
    output = process.communicate(timeout=20 * PATIENCE)[0]
    assert process.returncode == 1 and "Ending all tasks" in output
    wait_for(lambda: not agent.state()["frameworks"], 10, "the tasks to be gone")


def test_a_master_that_refuses(cluster, framework):
    master = cluster.start_master(root_submissions="false")
    process = start(cluster, framework, master.address, "true", "1")
    output = process.communicate(timeout=20 * PATIENCE)[0]
    assert process.returncode == 1 and "The master refuses this framework: " in output


def test_it_comes_back_to_a_new_master_under_its_id(cluster, framework, executor):
    master = cluster.start_master(registry="replicated_log")
    agent = cluster.start_agent(master)
    done = cluster.path("done")
    command = "while ! test -e %s; do sleep 0.1; done" % done
    processes = [start(cluster, framework, master.address, command, "2"),
                 start(cluster, framework, master.address, command, "2", executor)]

    def running():
        return [t["state"] for t in master.get("/tasks").json()["tasks"]].count("TASK_RUNNING") == 4

    wait_for(running, 15, "all tasks to run")
    master.kill()
    master.restart()
    cluster.wait_registered(agent, master)
    agent.kill()  # the executors outlive it as well
    agent.restart()
    cluster.wait_registered(agent, master)
    wait_for(lambda: all(f["active"] for f in master.state()["frameworks"]) and running(), 15, "all to be back")
    with open(done, "w", encoding="ascii"):
        pass
    for process in processes:
        output = finish(process)
        assert len(set(re.findall(r"Subscribed as (\S+)", output))) == 1
        assert output.count("Subscribed as") == 2 and "Disconnected: " in output
        assert output.count("is TASK_FINISHED") == 2 and output.count("Launched") == 2


EXECUTOR_THAT_ENDS = """
#include <mesos/executor.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static struct mesos_executor *the_executor;
static char id[256];

static void on_signal(int number)
{
    (void)number;
    mesos_executor_wake(the_executor);
}

static void launch(void *ctx, struct mesos_executor *x, const struct mesos_message *task)
{
    (void)ctx;
    strncpy(id, mesos_text(task, "task_id.value"), sizeof(id) - 1);
    mesos_update(x, id, "TASK_RUNNING", NULL, NULL, NULL);
}

static void woken(void *ctx, struct mesos_executor *x)
{
    (void)ctx;
    mesos_update(x, id, "TASK_FINISHED", NULL, NULL, NULL);
    mesos_executor_stop(x, 0);
}

int main(int argc, char **argv)
{
    struct mesos_executor_callbacks callbacks = {.size = sizeof(callbacks), .launch = launch, .woken = woken};
    if (argc < 2 || mesos_executor_new(&callbacks, NULL, &the_executor, NULL) < 0)
        return 1;
    FILE *file = fopen(argv[1], "w");
    fprintf(file, "%d", (int)getpid());
    fclose(file);
    signal(SIGUSR1, on_signal);
    return mesos_executor_run(the_executor);
}
"""


@pytest.mark.soak
def test_an_executor_that_ends_while_its_agent_is_away(cluster, master, agent, installed, tmp_path):
    """Its last update is not given up."""
    source = tmp_path / "ends.c"
    source.write_text(EXECUTOR_THAT_ENDS)
    program = installed.compile(str(source))
    scheduler = cluster.scheduler(master, checkpoint=True)
    task = make_task(task_id="t", executor={"executor_id": {"value": "e"}, "resources": [scalar("cpus", 0.1), scalar("mem", 32)],
                                            "command": {"value": "exec %s %s" % (program, cluster.path("pid"))}})
    scheduler.launch(scheduler.wait_offer(), [task], refuse_seconds=0)
    scheduler.wait_update("t", "TASK_RUNNING")
    agent.kill()
    with open(cluster.path("pid"), encoding="ascii") as file:
        os.kill(int(file.read()), signal.SIGUSR1)
    began_at = time.monotonic()
    wait_for(lambda: time.monotonic() - began_at > 13, 15, "longer than it waits for an agent that is there")
    agent.restart()
    cluster.wait_registered(agent)
    assert scheduler.wait_end("t")["state"] == "TASK_FINISHED"


def test_it_says_when_no_zookeeper_is_there(cluster, framework):
    port = find_port()
    with open(cluster.path("errors"), "wb") as file:
        cluster.popen([framework, "zk://127.0.0.1:%d/mesos" % port, "true", "1"], stderr=file)
    wait_for_text(file.name, "libmesos: The election has no connection to ZooKeeper at 127.0.0.1:%d: Connection refused" % port)
