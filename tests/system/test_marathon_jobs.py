# SPDX-License-Identifier: Apache-2.0
"""Jobs of mesos-marathon with a real master and agent: runs now and by a schedule, by the APIs of Metronome and of
Chronos, while the service dies and comes back."""

import json
import resource

import pytest

from cli import FAILED, NOT_FOUND, Cli
from harness import BIN, PATIENCE, find_port, wait_for
from lib.cron_jobs import make_job, post
from lib.files import lines
from marathon_service import FakeService, Marathon


@pytest.fixture
def marathon(cluster, master):
    cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[]")
    one = Marathon(cluster, master).start()
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def summary(marathon, job):
    found = marathon.get("/v1/jobs/%s?embed=historySummary" % job)["historySummary"]
    return found["successCount"], found["failureCount"]


def test_runs(marathon, tmp_path):
    """One that goes well, one that is tried again, one that is stopped."""
    out = tmp_path / "out"
    post(marathon, "/v1/jobs", make_job("prod.report", "echo $CHRONOS_JOB_NAME $X >> %s" % out, env={"X": "7"}))
    run = post(marathon, "/v1/jobs/prod.report/runs")
    assert run["jobId"] == "prod.report" and run["status"] == "STARTING"
    wait_for(lambda: summary(marathon, "prod.report") == (1, 0), what="the run to end")
    assert lines(out) == ["prod.report", "7"]
    ended = marathon.get("/v1/jobs/prod.report/runs/" + run["id"])
    assert ended["status"] == "SUCCESS" and ended["tasks"][0]["status"] == "TASK_FINISHED"

    tries = tmp_path / "tries"
    post(marathon, "/v1/jobs", make_job("flaky", "echo x >> %s; test $(wc -l < %s) = 3" % (tries, tries),
                                        restart={"policy": "ON_FAILURE"}))
    post(marathon, "/v1/jobs/flaky/runs")
    wait_for(lambda: summary(marathon, "flaky") == (1, 0), what="the third try")
    assert len(lines(tries)) == 3

    post(marathon, "/v1/jobs", make_job("long", "sleep 1000"))
    run = post(marathon, "/v1/jobs/long/runs")
    wait_for(lambda: marathon.get("/v1/jobs/long/runs")[0]["status"] == "ACTIVE", what="it to run")
    post(marathon, "/v1/jobs/long/runs/%s/actions/stop" % run["id"], status=200)
    wait_for(lambda: marathon.get("/v1/jobs/long/runs") == [], what="it to end")
    assert summary(marathon, "long") == (0, 1)
    assert marathon.get("/v2/apps") == {"apps": []}


def test_nothing_is_lost_or_runs_twice(marathon, tmp_path):
    """The service is killed as soon as it has acknowledged a run, and while runs go on and end."""
    out = tmp_path / "out"
    post(marathon, "/v1/jobs", make_job("once", "echo begin >> %s; sleep 2; echo end >> %s" % (out, out)))
    for count in range(1, 5):
        run = post(marathon, "/v1/jobs/once/runs")
        if count % 2 == 0:  # it runs already
            wait_for(lambda: lines(out).count("begin") == count, what="run %d" % count)
        marathon.kill()
        if count % 4 == 0:  # and ends meanwhile
            wait_for(lambda: lines(out).count("end") == count, what="its end")
        marathon.start()
        wait_for(lambda: summary(marathon, "once") == (count, 0), 60, "run %d to be known as ended" % count)
        assert marathon.get("/v1/jobs/once/runs/" + run["id"])["status"] == "SUCCESS"
        assert lines(out) == ["begin", "end"] * count


def test_chronos(marathon, tmp_path):
    """Three times by a schedule, each time another job behind it."""
    out = tmp_path / "out"
    post(marathon, "/v1/scheduler/iso8601", {"name": "NIGHTLY_sum", "command": "echo a >> %s" % out, "disabled": True,
                                             "schedule": "R3//PT3S", "owner": "ops@example.com"}, 204)
    post(marathon, "/v1/scheduler/dependency", {"name": "after", "command": "echo b >> %s" % out, "parents": ["NIGHTLY_sum"]}, 204)
    job = next(one for one in marathon.get("/v1/scheduler/jobs") if one["name"] == "NIGHTLY_sum")
    assert job["disabled"] and lines(out) == []
    post(marathon, "/v1/scheduler/iso8601", {**job, "disabled": False}, 204)
    wait_for(lambda: marathon.get("/v1/scheduler/job/after")["successCount"] == 3, 60, "three runs")
    assert lines(out) == ["a", "b"] * 3
    job = marathon.get("/v1/scheduler/job/NIGHTLY_sum")
    assert job["disabled"] and job["schedule"].startswith("R0/") and job["successCount"] == 3
    assert marathon.ask("PUT", "/v1/scheduler/job/NIGHTLY_sum").status == 204
    wait_for(lambda: lines(out) == ["a", "b"] * 4, what="a run by hand")


def test_commands(cluster, marathon, master):
    """`mesos job`, which finds the service by its framework."""
    cli = Cli(cluster, master)
    wait_for(lambda: marathon.get("/v2/info")["frameworkId"])
    job = make_job("prod.report", "echo hello; exit $CODE", env={"CODE": "0"})
    job["schedules"] = [{"id": "nightly", "cron": "30 4 * * *", "timezone": "UTC"}]
    with open(cluster.path("job.json"), "w", encoding="utf-8") as file:
        json.dump(job, file)
    assert "added" in cli("job add " + cluster.path("job.json"))
    run = cli("job run prod.report --wait").strip()
    assert run == cli("job runs -q prod.report").strip()
    assert cli("job logs prod.report").endswith("hello\n")
    assert cli("job list -q") == "prod.report\n"
    row = cli("job list").splitlines()[1]
    assert row.split()[:3] == ["prod.report", "0", "completed"] and row.endswith("30 4 * * * UTC")
    job["run"]["env"]["CODE"] = "3"
    with open(cluster.path("job.json"), "w", encoding="utf-8") as file:
        json.dump(job, file)
    assert "as the file says" in cli("job add " + cluster.path("job.json"))
    cli("job run prod.report --wait", FAILED)
    assert "1 completed, 1 failed" in cli("job info prod.report")
    assert "status 3" in cli("job runs prod.report")
    assert "0 runs" in cli("job stop prod.report")
    cli("job remove prod.report -y")
    cli("job info prod.report", NOT_FOUND)


def test_a_job_that_fits_no_agent(cluster, marathon, master):
    cli = Cli(cluster, master)
    wait_for(lambda: marathon.get("/v2/queue") and marathon.get("/v1/queue/nodes")["nodes"], what="the agent")
    why = "it needs 64 CPUs"

    def errors(words, job=None):
        result = cli.run(words, json.dumps(job).encode() if job else None)
        assert result.returncode == 0, result.stderr
        return result.stderr.decode()

    warning = errors("job add -", make_job("big", "true", cpus=64))
    assert "cannot start: " + why in warning and "each for at most 3600 s" in warning
    assert "cannot start: " + why in errors("job add -", {"name": "old", "command": "true", "cpus": 64, "schedule": "R/2099-01-01T00:00:00Z/P1D"})
    assert "The job cannot start: " + why in errors("job run big")
    [run] = marathon.get("/v1/jobs/big/runs")
    assert run["status"] == "STARTING" and why in run["message"]
    assert why in cli("job info job:big") and why in cli("job runs big")
    listed = cli("job list")
    assert listed.splitlines()[1].split()[:2] == ["big", "0"] and "big has 1 pending: " + why in listed

    assert "former definition, and %s cannot start: %s" % (run["id"], why) in errors("job add -", make_job("big", "true"))
    cli("job stop big " + run["id"])
    assert errors("job add -", make_job("big", "true")) == ""
    assert "Warning" not in errors("job run big --wait")


def test_output_outlives_a_teardown(cluster, marathon, master):
    cli = Cli(cluster, master)
    old = wait_for(lambda: marathon.get("/v2/info")["frameworkId"])
    post(marathon, "/v1/jobs", make_job("report", "echo defined"))
    first = cli("job run report --wait").strip()
    submit = ["job", "submit", "--sandbox", "--cpus=0.1", "--wait", "--", "sh", "-c"]
    cli(submit + ["echo $((6 * 7))th; exit 1"], FAILED)
    assert master.post("/teardown", "frameworkId=" + old).status == 200
    wait_for(lambda: marathon.get("/v2/info")["frameworkId"] not in (None, old), 30, "another framework")
    cli(submit + ["echo later"])
    marathon.kill()
    marathon.start()
    wait_for(lambda: cli.run("job logs 2").stdout.endswith(b"later\n"), what="the service")
    assert cli("job logs 1").endswith("42th\n") and "42th" in cli("job info 1")
    assert cli("job logs report").endswith("defined\n")

    run = marathon.get("/v1/jobs/report/runs/" + first)
    target = "/agent/%s/files/read?offset=0&path=/frameworks/%%s/executors/%s/runs/latest/stdout" % (run["agentId"], run["tasks"][0]["id"])
    wait_for(lambda: "defined" in marathon.ask("GET", target % run["frameworkId"]).text, what="the page's way")
    assert marathon.ask("GET", target % (old + "0")).status == 403


@pytest.mark.skipif("asan" in BIN, reason="the sanitizer does not start under a limit of the data segment")
def test_a_long_wait(cluster):
    """It outlives a service that is away for a moment, and needs no more memory the longer it takes."""
    rounds = 12
    run = {"status": "ACTIVE", "message": "x" * (8 << 20)}
    answers = {"POST /v1/jobs/long/runs": [{"id": "1"}], "GET /v1/jobs/long/runs/1": [503, *[run] * rounds, 503, {"status": "SUCCESS"}]}
    with FakeService(answers) as service:
        waits = Cli(cluster).popen(cluster, ["job", "run", "long", "--wait", service.flag],
                                   preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (rounds * 8 << 20,) * 2))
        assert waits.wait(90 * PATIENCE) == 0, waits.stderr.read()
    assert len(service.asked) == rounds + 4


def test_a_wait_goes_with_the_service(cluster, marathon):
    """Which may come back elsewhere, and is not there meanwhile."""
    post(marathon, "/v1/jobs", make_job("long", "until [ -e %s ]; do sleep 0.05; done" % cluster.path("end")))
    waits = Cli(cluster, cluster.masters[0]).popen(cluster, "job run long --wait")
    assert waits.stdout.readline()
    marathon.kill()
    wait_for(lambda: not any(f["active"] for f in cluster.masters[0].state()["frameworks"]), 10, "the master to miss it")
    marathon.port = find_port()
    marathon.address = "127.0.0.1:%d" % marathon.port
    marathon.flags["http_port"] = marathon.port
    marathon.start()
    with open(cluster.path("end"), "wb"):
        pass
    assert waits.wait(30 * PATIENCE) == 0, waits.stderr.read()


def test_logs_after_a_new_master(cluster, marathon, master):
    cli = Cli(cluster, master)
    post(marathon, "/v1/jobs", make_job("night", "echo the reason; exit 2"))
    wait_for(lambda: marathon.get("/v2/info")["frameworkId"])
    cli("job run night --wait", FAILED)
    master.kill()
    master.restart()
    wait_for(lambda: master.state()["slaves"], 30, "the agent")
    assert cli(["job", "logs", "night", "--service=" + marathon.address]).endswith("the reason\n")
