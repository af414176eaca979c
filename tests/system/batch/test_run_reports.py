# SPDX-License-Identifier: Apache-2.0
"""What the commands tell of a run: its progress, why it waits, why it has failed, and what it has used.
tests/unit/marathon/test_run_views.c has the rules of the service, and tests/unit/cli/test_runs.c those of the words."""

import contextlib
import http.server
import json
import os
import pathlib
import re
import signal
import threading
import time

import pytest

from cli import FAILED, NOT_FOUND, USAGE, Cli
from harness import request, wait_for
from marathon_service import Marathon
from runs import act, elements

PROGRAM = """#!/bin/sh
echo "reading in.$1" >&2
case $1 in
    0 | 7) exit 0 ;;
    2 | 4) echo "ValueError: '$(echo $1 | tr 24 xy)' is no number" >&2; echo "Execution halted" >&2; exit 1 ;;
    6) echo "half way"; test -e mended || exec sleep 100 ;;
    *) test -e mended || { echo "FileNotFoundError: data/in.$1" >&2; exit 1; } ;;
esac
"""


@pytest.fixture
def mesos(cluster, master, monkeypatch):
    cluster.start_agent(master, resources="cpus:4;mem:1024;disk:1024", isolation="cgroups/cpu,cgroups/mem" if os.geteuid() == 0 else None)
    service = Marathon(cluster, master).start()
    folder = pathlib.Path(cluster.path("work"))
    folder.mkdir()
    (folder / "prog").write_text(PROGRAM)
    (folder / "prog").chmod(0o755)
    monkeypatch.chdir(folder)
    wait_for(lambda: service.get("/v2/info")["frameworkId"], what="the subscription")
    command = Cli(cluster, master)
    command.service = service
    return command


@contextlib.contextmanager
def proxy_of(address, look):
    """Gives the address of a proxy. look(path, body) sees each request, and may return another path."""

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
            headers = {name: self.headers[name] for name in ("Content-Type", "Accept") if name in self.headers}
            answer = request(self.command, address, look(self.path, body) or self.path, body, headers=headers)
            self.send_response(answer.status)
            self.end_headers()
            self.wfile.write(answer.body)

        do_POST = do_GET

    with http.server.HTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever).start()
        try:
            yield "127.0.0.1:%d" % proxy.server_port
        finally:
            proxy.shutdown()


def test_one_command_names_each_error(mesos):
    done = mesos.run("job submit --wait -n 8 --cpus=0.1 --mem=64 --time=3secs -- ./prog {index}")
    said = done.stderr.decode()
    assert (done.returncode, done.stdout) == (FAILED, b"1\n") and "\r" not in said
    report = """1_1 and 4 more: failed, exit code 1 (indices 1-5)
  3 end like 1_1 (indices 1,3,5):
    reading in.1
    FileNotFoundError: data/in.1
    (3 different texts; 1_3 has: FileNotFoundError: data/in.3)
  2 end like 1_2 (indices 2,4):
    reading in.2
    ValueError: 'x' is no number
    Execution halted
    (2 different texts; 1_4 has: ValueError: 'y' is no number)
1_6: failed, timeout (limit 3s)
    reading in.6
  Submit it again with a larger --time, and --array=6
For the whole output: mesos job logs 1 --stderr --state=failed
To run again what hit no limit: mesos job requeue 1 --state=FAILED,node_fail --wait
"""
    assert report in said and said.endswith("mesos: Job 1: 2 completed, 6 failed\n")
    assert re.search(r"^Peak memory: [\d.]+[KM]B of 64MB asked, in 1_\d; [\d.]+[KM]B on average \(only the largest .*$", said, re.M)
    info = mesos("job info 1")
    assert report in info and "Peak memory:" in info and re.search(r"Longest: +\ds, in 1_6", info)
    end, = json.loads(mesos("job wait 1 -o json", FAILED))
    assert [(one["count"], one["lines"][1]) for one in end["summary"]["causes"][0]["endings"]] == [
        (3, "FileNotFoundError: data/in.1"), (2, "ValueError: 'x' is no number")]
    assert mesos.run("job wait 1 -q").stderr == b"mesos: Job 1: 2 completed, 6 failed\n"
    assert mesos.run("job wait 1_7").stderr.endswith(b"Job 1_7: completed\n")

    # "failed" is the same in each list, filter and action, and the executor's lines stay out.
    failed = mesos.rows("job runs 1 --state=failed")
    assert [(row["ELEMENT"], row["STATE"]) for row in failed] == [("1_%d" % i, "failed") for i in range(1, 7)]
    assert mesos("job runs 1 --state=timeout -q") == "1_6\n"
    assert mesos("job runs 1 --state=FAILED -q") == "1_1\n1_2\n1_3\n1_4\n1_5\n"  # as the JSON spells it
    assert "Longest" not in mesos("job info 1_1")
    logs = mesos("job logs 1 --stderr --state=failed")
    assert logs.startswith("==> 1_1: failed, exit code 1 <==\nreading in.1\nFileNotFoundError: data/in.1\n==> 1_2")
    assert logs.count("==>") == 6
    assert json.loads(mesos("job logs 1_6 -o json"))["index"] == 6
    mesos.fails("job logs 1 --state=cancelled", NOT_FOUND, "It has 2 completed, 6 failed")
    mesos.fails("job runs 1 --state=faild", FAILED, "--state takes pending, running")
    mesos.fails("job info prog", NOT_FOUND, "goes by its number")
    pathlib.Path("mended").touch()
    mesos.fails("job requeue 1 --state=faild", FAILED, "no state")
    mesos.fails("job requeue 1 --failed --state=running", USAGE, "exclude each other")
    again = mesos.run("job requeue 1 --state=FAILED,node_fail --wait")
    assert again.stdout == b"Requeued 5 tasks\n" and again.stderr.endswith(b"Job 1: 5 completed, 3 failed\n")
    again = mesos.run("job requeue 1 --failed --wait")
    assert again.stdout == b"Requeued 3 tasks\n" and again.stderr.endswith(b"Job 1: 6 completed, 2 failed\n")
    mesos.fails("job update 1 --max-running=1", FAILED, "`mesos job requeue --hold`")
    assert mesos("job requeue 1 --failed --hold") == "Requeued 2 tasks\n" and "held" in mesos("job runs 1 --state=pending").lower()
    mesos("job update 1 --max-running=1")
    mesos("job release 1")
    assert mesos.run("job wait 1").stderr.endswith(b"Job 1: 6 completed, 2 failed\n")


def test_an_error_outside_the_last_lines_is_shown(mesos):
    script = """case $MESOS_JOB_INDEX in
        0) echo "java.io.IOException: full" >&2; seq 12 | xargs printf '\\tat ErrorHandler.f%s\\n' >&2 ;;
        1) echo "careful" >&2; echo "FATAL: no licence"; echo bye ;;
        2 | 3) echo "no errors so far" >&2; seq 9 >&2; echo "lost $MESOS_JOB_INDEX" | tr 23 xy >&2 ;;
    esac; exit 1"""
    said = mesos.run("job submit --wait -n 4 --cpus=0.1 -- sh -c".split() + [script]).stderr.decode()
    assert re.search(r"1_0 ends with:\n    java.io.IOException: full\n    \.\.\.\n(.*at ErrorHandler.*\n){8}  1_1", said)
    assert "1_1 ends with:\n    careful\n    (stdout) FATAL: no licence\n" in said
    assert "lost x" in said and "lost y" in said and "different texts" not in said
    assert "For the standard output: mesos job logs 1 --state=failed\n" in said


def test_cancelled_dependents_are_named(mesos):
    mesos("job submit --hold --array=0,1 --cpus=0.1 -- ./prog {index}")
    assert mesos("job submit --array=0,1 --cpus=0.1 --after=each:1 -- true") == "3\n"
    assert mesos("job submit -n 2 --cpus=0.1 --after=1 -- true") == "5\n"
    assert mesos("job submit --cpus=0.1 --after=1 -- true") == "7\n"
    assert mesos("job submit --cpus=0.1 --after=failure:1_0 -- true") == "8\n"
    mesos("job cancel 5_0 7")
    mesos("job release 1")
    own = """Job 3 has 1 task that its condition (each:success:1) has cancelled.
  Once what it waits for was requeued: mesos job requeue 3 --state=cancelled
"""
    mixed = """Job 5 has 1 task that its condition (success:1) has cancelled.
  A person has cancelled others, so requeue it with --indices. To see which: mesos job runs 5 --state=cancelled
"""
    assert own + mixed + "mesos: Job 1:" in mesos.run("job wait 1").stderr.decode()
    assert mesos.run("job requeue 1 --failed").stderr.decode() == own + mixed
    mesos("job wait 1", FAILED)
    pathlib.Path("mended").touch()
    assert mesos.run("job requeue 1 --failed --wait").stderr.decode().endswith(own + mixed + "Job 1: 2 completed\n")
    assert mesos.run("job requeue 3 --failed").stderr.decode() == own and own in mesos("job info 3")
    mesos("job requeue 3 --state=cancelled --wait")
    assert "Job 3" not in mesos("job info 1")


def test_a_frozen_master_does_not_hold_up_a_report(mesos, master):
    assert mesos.run("job submit --wait --cpus=0.1 -- ./prog 1").returncode == FAILED
    master.process.send_signal(signal.SIGSTOP)
    try:
        assert "its output is not shown" in mesos("job info 1 --service=" + mesos.service.address)
    finally:
        master.process.send_signal(signal.SIGCONT)


def test_output_in_files_of_a_shared_file_system(mesos):
    said = mesos.run("job submit --wait --array=1,3 --cpus=0.1 --stdout=out.{index} -- ./prog {index}").stderr.decode()
    assert "(indices 1,3)\n    reading in.1\n    FileNotFoundError: data/in.1\n" in said
    assert mesos("job logs -e 1_3") == "reading in.3\nFileNotFoundError: data/in.3\n"
    assert {json.loads(line)["index"] for line in mesos("job logs 1 -o json").splitlines()} == {1, 3}
    mesos.fails("job logs -f 1_3", FAILED, "/out.3 on 127.0.0.1. Use `tail`")
    os.utime("out.1", (0, 0))
    mesos.fails("job logs 1_1", FAILED, "is older than the job")
    os.remove("out.3")
    os.mkfifo("out.3")
    assert "its output is not shown: it is in %s/out.3, which is no file" % os.getcwd() in mesos("job info 1")


@pytest.mark.skipif(os.geteuid() != 0, reason="a limit on memory needs root")
def test_a_kill_for_memory_names_what_was_asked(mesos):
    said = mesos.run(["job", "submit", "--wait", "--mem=64", "--", "sh", "-c", "head -c 300M /dev/zero | tail"]).stderr.decode()
    assert "1: failed, out of memory (asked for 64MB)\n" in said and "Submit it again with a larger --mem\n" in said
    assert "of 64MB asked (the agent adds 32MB for its executor)\n" in said
    assert "Requested" not in said + mesos("job info 1") + mesos("job runs 1 -o json")


def test_an_agent_that_hangs_hides_only_the_last_lines(cluster, mesos):
    mesos("job submit --wait --array=1,3 --cpus=0.1 -- ./prog {index}", FAILED)
    cluster.agents[0].send_signal(signal.SIGSTOP)
    said = mesos("job info 1")
    cluster.agents[0].send_signal(signal.SIGCONT)
    assert "1_1 and 1 more: failed, exit code 1" in said and "does not answer)" in said


def test_a_requeue_just_before_the_summary(mesos):
    mesos("job submit --wait --array=1,2 --cpus=0.1 -- ./prog {index}", FAILED)
    summaries = []

    def look(path, _):
        if "summary" in path:
            summaries.append(path)
        if len(summaries) == 1:
            act(mesos.service, 1, "requeue", hold=True) if "summary" in path else act(mesos.service, 1, "cancel")

    with proxy_of(mesos.service.address, look) as proxy:
        mesos.fails("job wait 1_2 --service=" + proxy, FAILED, "Job 1_2: cancelled")


def test_the_master_lists_its_agents_once(cluster, master, mesos):
    cluster.start_agent(master, resources="cpus:4;mem:1024;disk:1024")
    for _ in range(2):
        mesos("job submit --array=1,3 --cpus=3 -- ./prog {index}")
    mesos("job wait 1 3 -q", FAILED)
    calls = []
    with proxy_of(master.address, lambda path, body: calls.append(path)) as proxy:
        done = mesos.run("job wait 1 3 --master=%s --service=%s" % (proxy, mesos.service.address))
    assert done.stderr.count(b"    FileNotFoundError") == 2 and calls.count("/api/v1") == 1


def test_each_file_of_a_run_is_printed_once(cluster, master, mesos):
    cluster.start_agent(master, hostname="localhost", resources="cpus:4;mem:1024;disk:1024")
    mesos("job submit --wait --nodes=2 --cpus=0.1 --stdout=rank.{rank} -- sh -c".split() + ["echo rank $MESOS_JOB_RANK"])
    assert mesos("job logs 1") == "rank 0\nrank 1\n"
    mesos("job submit --wait --array=1,3 --cpus=0.1 --stdout=all -- echo same")
    assert mesos("job logs 2") == pathlib.Path("all").read_text(encoding="utf-8")
    mesos.fails("job logs 2 --state=completed", FAILED, "/all, so --state cannot")


def test_no_progress_goes_between_the_output(cluster, mesos):
    """The agent stands still for longer than a plain line of progress waits."""
    mesos("job submit --wait -n 3 --cpus=0.1 -- echo {index}")
    cluster.agents[0].send_signal(signal.SIGSTOP)
    logs = mesos.popen(cluster, "job logs 1")
    time.sleep(2.5)
    cluster.agents[0].send_signal(signal.SIGCONT)
    assert logs.communicate() == (b"0\n1\n2\n", b"") and mesos("job logs 1 -q") == "0\n1\n2\n"


def test_progress_and_why_a_run_waits(cluster, mesos):
    mesos("job submit -n 2 --cpus=4 -- sh -c".split() + ["test $MESOS_JOB_INDEX = 0 || exec sleep 100"])
    mesos("job submit --cpus=4 -- true")
    mesos("job submit --cpus=64 -- true")
    piped = mesos.popen(cluster, "job wait 1")
    terminal = mesos.terminal("job wait 1", columns=80)
    terminal.wait("[#####.....] 50%").wait("1 completed, 1 running")
    wait_for(lambda: [row["WHY"] for row in mesos.rows("job runs")] == ["-", "waits for resources", "fits on no agents"])
    assert "it needs 64 CPUs on a node, and no node for it has more than 4" in mesos("job info 4")
    assert re.search(r"Memory so far: [\d.]+[KM]B of 128MB asked.*only the largest process", mesos("job info 1"))
    never = mesos.terminal("job wait 4").wait("pending: fits on no agents")
    assert never.text.count("Warning: The job cannot start: it needs 64 CPUs") == 1
    never.signal(signal.SIGINT).wait("The run goes on. To wait again: mesos job wait 4").wait_end()
    while not re.fullmatch(rb"1 completed, 1 running \(50% after \d+s\)\n", piped.stderr.readline()):
        assert piped.poll() is None
    mesos("job cancel 1")
    assert terminal.wait_end() == piped.wait() == FAILED
    assert terminal.text.split("\r\x1b[K")[-1].startswith("1_1: cancelled")  # the bar was erased first


def test_a_failed_run_of_a_job_shows_its_last_lines(mesos):
    pathlib.Path("job.json").write_text(json.dumps({"id": "night", "run": {"cmd": "echo no light >&2; exit 3", "cpus": 0.1, "mem": 32}}))
    mesos("job add job.json")
    assert b" ends with:\n    no light\nmesos: The run failed" in mesos.run("job run night --wait").stderr
    assert mesos("job info night").endswith(" ends with:\n    no light\n")
    mesos.fails("job stop 17", NOT_FOUND, "mesos job cancel 17")


def test_each_rank_has_its_grace_period_at_a_drain(cluster, master, mesos):
    cluster.start_agent(master, hostname="second")
    script = "exec >rank.$MESOS_JOB_RANK; trap 'sleep 4; echo saved; exit 1' TERM; echo begun; while :; do sleep 0.1; done"
    files = [pathlib.Path("rank.0"), pathlib.Path("rank.1")]
    mesos.fails("job submit --grace=soon true", USAGE, "--grace: 'soon' is no duration")
    mesos("job submit --nodes=2 --grace=2mins -- sh -c".split() + [script])
    wait_for(lambda: all(file.exists() and file.read_text() for file in files), what="both ranks")
    mesos("agent drain second --now")
    assert b"1 failed" in mesos.run("job wait 1").stderr
    assert [file.read_text() for file in files] == ["begun\nsaved\n"] * 2


def test_output_that_the_agent_has_removed(cluster, master):
    cluster.start_agent(master, resources="cpus:4;mem:1024;disk:1024", gc_delay="100ms")
    mesos = Cli(cluster, master)
    mesos.service = Marathon(cluster, master).start()
    wait_for(lambda: mesos.service.get("/v2/info")["frameworkId"], what="the subscription")
    mesos("job submit --array=0-1 --wait true")
    wait_for(lambda: all(mesos.run("job logs 1_%d" % i).returncode for i in (0, 1)), what="the removal")
    said = mesos.fails("job logs 1_0", NOT_FOUND, "sooner when its disk fills")
    assert "--stdout" in said and "/frameworks" not in said
    task = elements(mesos.service, 1)[0]["taskId"]
    for command in "task logs ", "task files ":
        mesos.fails(command + task, NOT_FOUND, "sooner when its disk fills")
    mesos.service.change("POST", "/v2/apps", {"id": "/web", "cmd": "exit 1", "cpus": 0.1, "mem": 16, "backoffSeconds": 600}, 201)
    wait_for(lambda: b"sooner when its disk fills" in mesos.run("app logs --failed web").stderr, what="the app's sandbox to go")
