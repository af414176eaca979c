# SPDX-License-Identifier: Apache-2.0
"""Opens a state with the machine's programs, and prints all that they show of it, as JSON.

Usage: report.py ARCHIVE state|killed|backup PAUSE

With `killed` it opens the state too, but kills the daemons during their migrations.
The daemons' clock starts PAUSE seconds after the end of the recording. A release's own report is made in the same way.
"""

import base64
import fcntl
import http.client
import json
import pathlib
import re
import shutil
import socket
import subprocess
import sys

from harness import PATIENCE, wait_for
from lib.operations import FRAMEWORK
from lib.states import kills, records
from lib.states.site import HOME, TAR, TIMEOUT, Site, read_help, set_next_pid

# The routes that show stored data, by the first release that has them.
MASTER_PATHS = {
    1: "/registrar(1)/registry /slaves /weights /quota /maintenance/schedule /maintenance/status",
    3: "/usage?by=user",
    4: "/meseta/roster /meseta/authority /meseta/accounts /meseta/machines /meseta/tokens",
    5: "/labels /meseta/settings /meseta/secrets?owner=ann /meseta/secrets/value?owner=ann&name=password"}
SERVICE_PATHS = {
    2: """/v2/apps?embed=apps.tasks&embed=apps.failures&embed=apps.deployments /v2/groups /v2/groups/versions /v2/pods /v2/pods::status
          /v2/pods/pod::versions /v2/tasks /v2/deployments /v2/queue /v2/eventSubscriptions /v1/scheduler/jobs
          /v1/jobs?embed=schedules&embed=history&embed=activeRuns""",
    3: "/v1/runs",
    4: "/v2/rests /v1/queue/users /v1/queue/accounts /v1/queue/reservations",
    5: "/v2/volumes /v2/ingress /v1/queue/partitions"}
APP_EMBEDS = "?embed=app.failures&embed=app.earlierTaskFailures&embed=app.endedTasks&embed=app.instancesBeforeStop"
AGENT_FIELDS = ("id", "hostname", "attributes", "resources", "reserved_resources_full")
EVENT_KILL = 3


def list_paths(site: Site, table: dict[int, str]) -> list[str]:
    return [path for first, paths in table.items() if site.release >= first for path in paths.split()]


def ask_all(ask, paths: list[str]) -> dict:
    def read(answer):
        if answer.status != 200:
            return answer.status
        return answer.json() if "json" in answer.headers["Content-Type"] else answer.text
    return {path: read(ask("GET", path)) for path in paths}


def read_records(ask, path: str, file: pathlib.Path) -> dict:
    """Returns what a running daemon has stored. The file of a group has log entries, so its backup stands in."""
    if list(file.parent.glob("*group.db")):
        answer = ask("GET", path)
        assert answer.status == 200, answer.text
        file = HOME / "records.db"
        file.write_bytes(answer.body)
    return {key: records.decode(value) for key, value in records.read_file(file).items()}


def report_master(site: Site) -> dict:
    shown = ask_all(site.master.request, list_paths(site, MASTER_PATHS))
    del shown["/registrar(1)/registry"]["master"]  # It describes this process.
    return shown | {"records": read_records(site.master.request, "/registry/backup", HOME / "master" / "registry.db")}


def report_service(site: Site) -> dict:
    ask = site.service.ask
    shown = ask_all(ask, list_paths(site, SERVICE_PATHS))
    for app in site.service.get("/v2/apps")["apps"]:
        path = "/v2/apps" + app["id"]
        versions = [f"{path}/versions/{version}" for version in site.service.get(path + "/versions")["versions"]]
        shown |= ask_all(ask, [path + APP_EMBEDS, *versions])
    shown |= ask_all(ask, ["/v2/groups/versions/" + version for version in shown["/v2/groups/versions"]])
    for run in shown.get("/v1/runs", {}).get("runs", []):
        path = f"/v1/runs/{run['number']}"
        shown |= ask_all(ask, [path, path + "/elements"] if site.release >= 4 else [path])
    return shown | {"records": read_records(ask, "/members/backup", HOME / "service" / "marathon.db")}


def report_alone(site: Site) -> dict:
    """Neither daemon has another to talk to, so it shows only what it has stored."""
    report = {}
    if site.release >= 2:
        site.start_service()
        report["service"] = report_service(site)
        site.stop_service()
    site.start_master()
    return report | {"master": report_master(site)}


# ---- the agent ----

def start_supervisors() -> list[subprocess.Popen]:
    """Gives each container that ran a process with its pid, which holds the lock of its run file."""
    started = []
    for path in sorted((HOME / "a1" / "run" / "containers").iterdir()):
        numbers = re.findall(r"^\d+$", path.read_text(encoding="ascii"), re.MULTILINE) if path.is_file() else []
        if len(numbers) == 1:  # A second number is the exit status.
            with open(path, encoding="ascii") as file:
                fcntl.flock(file, fcntl.LOCK_EX)
                set_next_pid(int(numbers[0]))
                started.append(subprocess.Popen(["sleep", "infinity"], stdin=file, start_new_session=True))
            assert started[-1].pid == int(numbers[0])
    set_next_pid(1000)
    return started


def subscribe(executor: dict) -> http.client.HTTPResponse:
    """Repeats the bytes with which an executor of the release has looked for its agent."""
    address = executor["address"]
    connection = socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET)
    connection.settimeout(TIMEOUT * PATIENCE)
    connection.connect(address if isinstance(address, str) else tuple(address))
    connection.sendall(base64.b64decode(executor["request"]))
    answer = http.client.HTTPResponse(connection)
    answer.begin()
    assert answer.status == 200, answer.read()
    return answer


def wait_for_kill(stream: http.client.HTTPResponse) -> None:
    while records.decode(stream.read(int(stream.readline())))["1"] != [EVENT_KILL]:
        pass


def report_updates(site: Site, facts: dict) -> dict:
    """Returns what the framework has yet to acknowledge."""
    scheduler = site.cluster.scheduler(site.master, subscribe=False, **FRAMEWORK, id={"value": facts["framework"]})
    scheduler.acknowledges = False
    scheduler.subscribe(suppressed_roles=FRAMEWORK["roles"])
    scheduler.call("RECONCILE_OPERATIONS", operations=[])
    operation = scheduler.wait("UPDATE_OPERATION_STATUS", timeout=TIMEOUT)["update_operation_status"]["status"]
    return {"operation": operation, **{task: scheduler.wait_update(task, timeout=TIMEOUT) for task in ("unacknowledged", "crashed")}}


def report_agent(site: Site, facts: dict) -> dict:
    supervisors = start_supervisors()
    site.add_machine("a1")
    agent = site.start_agent("a1", executor_reregistration_timeout="15secs")
    streams = {name: subscribe(executor) for name, executor in facts["executors"].items()}
    site.wait_registered(agent)
    if site.release >= 3:  # The registry has this order.
        wait_for_kill(streams["condemned"])
    volumes = HOME / "a1" / "work" / "volumes"
    wait_for(lambda: not list(volumes.rglob("leftover")), TIMEOUT, "the removal of the destroyed volume")
    updates, state = report_updates(site, facts), agent.state()
    report = {"updates": updates, "state": {name: state[name] for name in AGENT_FIELDS},
              "frameworks": [{name: value for name, value in one.items() if name != "completed_executors"} for one in state["frameworks"]]}
    if site.release >= 2:  # The service starts on the files that these programs have written, and kills a task of the release.
        site.start_service()
        assert site.service.ask("PUT", "/v2/apps/ann/web", {"instances": 0}).status == 200
        wait_for_kill(next(stream for name, stream in streams.items() if "ann" in name and "web" in name))
        report["instances"] = {task["id"]: task["state"] for task in site.service.get("/v2/tasks")["tasks"]
                               if task["host"] == agent.flags["hostname"] and task["appId"] != "/ann/web"}
    assert all(process.poll() is None for process in supervisors), agent.read_log()
    return report | {"volumes": {str(path.relative_to(volumes)): path.read_text() for path in volumes.rglob("data") if path.is_file()}}


# ---- the backup ----

def restore(site: Site) -> None:
    """Replaces the files of master and service by the backup, as the manual of these programs says."""
    for name in "master", "service":
        shutil.rmtree(HOME / name)
    if (HOME / "backup" / "cluster.tar").exists():
        shutil.rmtree(site.first.folder)
        site.run("admin", f"""mesos cluster restore --yes --no-local-settings {HOME}/backup/cluster.tar {" ".join(site.first.flags())} \\
                              --work-dir={HOME}/master --service-work-dir={HOME}/service""")
        return
    for name, file, flag in ("master", "registry.db", ""), ("service", "marathon.db", "--marathon"):
        (HOME / name).mkdir()
        if "--work-dir" in read_help("mesos", "group", "restore"):
            membership = f"--membership={site.first.folder}" if site.is_secure else ""
            site.run("admin", f"mesos group restore --yes {flag} {membership} --work-dir={HOME}/{name} {HOME}/backup/{file}")
        else:
            shutil.copy(HOME / "backup" / file, HOME / name)


def main(archive: str, part: str, pause: str) -> None:
    subprocess.run([*TAR, "--extract", "--file", archive], check=True)
    facts = json.loads((HOME / "facts.json").read_text(encoding="utf-8"))
    site = Site(facts["release"], facts["ended_at"] + int(pause))
    if part == "backup":
        restore(site)
    if part == "killed":
        kills.arm(site)
    report = report_alone(site)
    if part != "backup":
        report["agent"] = report_agent(site, facts)
    if part == "killed":
        kills.check(site)
    site.check_logs()
    json.dump(report, sys.stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
