# SPDX-License-Identifier: Apache-2.0
"""Fills a cluster with all that a release can store, kills its daemons, and packs their files.

Usage: fill.py RELEASE ARCHIVE

The agent a1 runs the work, and its files are packed. a2 runs images and fails tasks, a3 is drained, a4 is gone, and a5 is unreachable.
"""

import base64
import contextlib
import json
import os
import re
import select
import shutil
import signal
import socket
import subprocess
import sys
import time

import imaged
import leftovers
import registry
from harness import PATIENCE, make_task, scalar, wait_for
from lib import executors, operations
from lib.states.site import HOME, SERVICE, TAR, TIMEOUT, Site, set_next_pid

FAR = 3786912000  # 2090
SLEEP = "exec sleep 9999"
PACKED = ("facts.json", "m1-member", "a1-member", "master", "service", "a1", "backup")


def on(node: str) -> dict:
    return {"placement": {"constraints": [{"attribute": "node", "operator": "IS", "value": node}]}}


def make_app(name: str, node: str = "a1", **fields: object) -> dict:
    return {"id": name, "cmd": SLEEP, "cpus": 0.1, "mem": 32, "portDefinitions": [], "constraints": [["node", "IS", node]], **fields}


def make_database(name: str) -> dict:
    volume = {"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}
    return make_app(name, cmd=f"echo {name} >data/data; {SLEEP}", container={"type": "MESOS", "volumes": [volume]})


class Filler(Site):
    def __init__(self, release: int):
        super().__init__(release, time.time())
        os.environ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin"  # Jobs store it.
        self.agents, self.ids = {}, {}
        with open(HOME / "group", "a", encoding="utf-8") as file:
            file.write("students:x:41100:eve\n")
        if self.is_secure:
            self.run("admin", "mesos cluster init " + " ".join(self.first.flags()) + " --with-defaults" * (release >= 5))
            self.first.start_door()
        self.start_master(agent_reregister_timeout="1secs")
        if self.is_secure:  # The agents have no doors, so they know only the users from before they joined.
            self.run("admin", "mesos user add ann")

    def ask(self, method: str, path: str, body: object = None, who: str = "admin"):
        """The path begins with the daemon's name. An open cluster does not know who asks."""
        daemon, _, path = path.partition("/")
        with self.secure.acting_as(who) if self.is_secure else contextlib.nullcontext():
            answer = (self.master.request if daemon == "master" else self.service.ask)(method, "/" + path, body)
        assert answer.status < 300, f"{method} {path}: {answer.text}"
        return answer

    def call(self, kind: str, **content: object) -> None:
        self.ask("POST", "master/api/v1", {"type": kind, kind.lower(): content})

    def wait_until(self, path: str, pattern: str) -> None:
        wait_for(lambda: re.search(pattern, self.ask("GET", path).text), TIMEOUT, lambda: f"{pattern} in {self.ask('GET', path).text}")

    def deploy(self, method: str, path: str, body: object = None, who: str = "admin") -> None:
        self.service.wait_done(self.ask(method, "service" + path, body, who).headers["Marathon-Deployment-Id"], TIMEOUT)

    def add_agent(self, name: str, **flags: object) -> None:
        if self.is_secure:
            machine = self.add_machine(name, "127.0.0.1" + name[1:])
            self.run("admin", "mesos cluster join $(mesos cluster token agent -q) " + " ".join(machine.flags(False)))
        self.agents[name] = self.start_agent(name, **flags)
        self.ids[name] = self.wait_registered(self.agents[name])

    # ---- the registry ----

    def fill_agents(self) -> None:
        for name in "a4", "a5":
            self.add_agent(name)
        self.call("MARK_AGENT_GONE", agent_id={"value": self.ids["a4"]})
        self.agents["a4"].process.wait(TIMEOUT * PATIENCE)
        self.agents["a5"].kill()
        self.master.stop()
        self.start_master(agent_reregister_timeout="1secs")
        self.wait_until("master/registrar(1)/registry", '"unreachable":{"slaves":\\[{')
        self.master.stop()
        self.start_master()
        self.add_agent("a1")
        images = {"image_providers": "docker", "isolation": "filesystem/linux", "launcher": "linux",
                  "cgroups_root": self.cluster.cgroups_root}
        self.add_agent("a2", **(images if self.release >= 5 else {}))
        self.add_agent("a3")
        self.call("DRAIN_AGENT", agent_id={"value": self.ids["a3"]}, max_grace_period={"seconds": 70})
        self.wait_until("master/slaves", "DRAINED")

    def fill_operators_settings(self) -> None:
        self.call("UPDATE_QUOTA",
                  quota_configs=[{"role": "ads", "guarantees": {"cpus": {"value": 0.5}}, "limits": {"mem": {"value": 64}}}])
        count, domain = (700, "x" * 200) if self.release == 3 else (2, "example")  # So large a schedule is stored in compressed form.
        machines = [{"hostname": f"spare{number}.{domain}", "ip": "10.1.2.3"} for number in range(count)]
        self.ask("POST", "master/maintenance/schedule", {"windows": [{"machine_ids": machines, "unavailability": {
            "start": {"nanoseconds": FAR * 10**9}, "duration": {"nanoseconds": 3600 * 10**9}}}]})
        self.ask("POST", "master/machine/down", machines[:1])
        # A group folds the oldest entries of so long a log into its state.
        for weight in range(1100 if self.release >= 3 else 1):
            self.ask("PUT", "master/weights", [{"role": "ads", "weight": weight + 1.5}])
        if self.release >= 5:
            self.run("admin", "mesos node label a1 rack=r7; mesos cluster set --yes master.max_completed_frameworks=53")
            self.run("admin", "mesos cluster set --yes --node=a3 agent.gc_delay=3days")

    def fill_access(self) -> None:
        self.run("admin", """mesos user add bob; mesos user add vic --role=viewer; mesos logins add ci --user=ann
            mesos machine vouch a1; mesos cluster token agent --uses=3; mesos machine remove a4 --yes
            mesos user token ann -q >../ann/token""")
        self.secure.wait_for_roster()
        self.run("ann", "MESOS_MEMBERSHIP=$HOME/laptop mesos login --name=laptop - <token")
        if self.release >= 5:
            self.run("admin", """mesos user add @students; mesos project create team ann; mesos logins add team-ci --project=team
                mesos user invite carla --project=team --url=https://dashboard.example.org""")
            self.secure.wait_for_roster()
            self.run("eve", "until mesos whoami | grep member; do sleep 0.2; done")
            self.run("ann", """echo first | mesos secret set password
                until echo shared | mesos secret set key --project=team; do sleep 0.2; done""")
        if self.release >= 6:
            self.run("admin", "mesos project allow team")

    # ---- the service's store ----

    def read_framework_id(self) -> str:
        return wait_for(lambda: self.service.get("/v2/info").get("frameworkId"), TIMEOUT, self.service.read_log)

    def live_through_losses(self) -> None:
        """The service loses its state. That of 0.4.0 then loses its framework, and is restored from a backup. Each leaves records."""
        self.deploy("POST", "/v2/apps", make_database("/forgotten"))
        self.service.kill()
        shutil.rmtree(HOME / "service")
        self.start_service()
        self.read_framework_id()
        if self.is_secure:
            self.wait_until("service/v1/troubles", "state_lost")
            self.run("admin", "mesos group accept-loss")
        if self.release == 4:
            former = self.read_framework_id()
            self.wait_until("master/metrics/snapshot", r'frameworks_active":1\b')
            self.call("TEARDOWN", framework_id={"value": former})
            wait_for(lambda: self.read_framework_id() != former, TIMEOUT, self.service.read_log)
            self.run("admin", "mesos group backup --marathon earlier.db")
            self.stop_service()
            self.run("admin", f"mesos group restore --yes --marathon --membership={self.first.folder} --work-dir={HOME}/service earlier.db")
            self.start_service()
            for directory in HOME.glob("service/before-restore*"):
                shutil.rmtree(directory)

    def fill_apps(self) -> None:
        self.deploy("POST", "/v2/apps", make_app("/ann/web", env={"WORD": "hello"}, labels={"tier": "front"},
                                                 portDefinitions=[{"port": 10101, "name": "http"}]), "ann")
        self.deploy("PUT", "/v2/apps", [make_database("/db"), make_database("/deleted")])
        self.deploy("DELETE", "/v2/apps/deleted")
        self.deploy("POST", "/v2/pods", {
            "id": "/pod", "containers": [{"name": "main", "resources": {"cpus": 0.1, "mem": 32}, "exec": {"command": {"shell": SLEEP}}}],
            "scheduling": {"placement": {"constraints": [{"fieldName": "node", "operator": "IS", "value": "a1"}]}}})
        self.deploy("POST", "/v2/groups", {"id": "/shop", "apps": [
            make_app("back", instances=0, upgradeStrategy={"minimumHealthCapacity": 0.5}),
            make_app("front", instances=0, dependencies=["/shop/back"], portDefinitions=[{"port": 10102}],
                     healthChecks=[{"protocol": "HTTP", "path": "/"}])]})
        self.deploy("PUT", "/v2/apps/shop/back", {"mem": 64})
        self.deploy("POST", "/v2/groups", {"id": "/empty"})
        self.ask("POST", "service/v2/eventSubscriptions?callbackUrl=http://127.0.0.1:9/events")
        # This update waits for the drained agent.
        self.deploy("POST", "/v2/apps", make_app("/moving"))
        self.ask("PUT", "service/v2/apps/moving", {"constraints": [["node", "IS", "a3"]], "env": {"WORD": "new"}})
        # This app fails twice, and then waits for an hour.
        counter = HOME / "failures"
        self.ask("POST", "service/v2/apps", make_app("/failing", cmd=f"echo >>{counter}; exit $(wc -l <{counter})", backoffSeconds=3600,
                                                     maxLaunchDelaySeconds=3600))
        self.wait_until("service/v2/apps/failing", "status 1")
        self.ask("DELETE", "service/v2/queue/failing/delay")
        self.wait_until("service/v2/apps/failing", "status 2")

    def fill_cron_jobs(self) -> None:
        work = {"cpus": 0.1, "mem": 32, "disk": 0, **on("a1")}
        self.ask("POST", "service/v1/jobs", {"id": "ann.report", "labels": {"kind": "daily"}, "run": {"cmd": "true", **work}}, "ann")
        self.ask("POST", "service/v1/jobs/ann.report/schedules", {"id": "leap", "cron": "7 4 29 2 *", "timezone": "UTC"}, "ann")
        self.ask("POST", "service/v1/jobs/ann.report/runs", who="ann")
        self.wait_until("service/v1/jobs/ann.report?embed=history", '"successCount":1')
        self.ask("POST", "service/v1/jobs", {"id": "long", "run": {"cmd": SLEEP, **work}})
        self.ask("POST", "service/v1/jobs/long/runs")
        self.wait_until("service/v1/jobs/long/runs", "TASK_RUNNING")
        self.ask("POST", "service/v1/scheduler/iso8601", {"name": "load", "command": "true", "schedule": "R/2090-01-01T00:00:00Z/P1D"})
        self.ask("POST", "service/v1/scheduler/dependency", {"name": "index", "command": "true", "parents": ["load"]})

    def fill_queue(self) -> None:
        self.run("admin", """mesos queue account physics --weight=3 --users=ann,bob; mesos queue user ann --weight=2 --max-mem=2GB
            scontrol create reservation ReservationName=course StartTime=2090-03-01T09:00 Duration=4:00:00 Nodes=127.0.0.12 Users=bob""")
        if self.release >= 5:
            self.run("admin", "mesos queue partition short --nodes=a1 --default-time=30mins --max-time=1hrs")
        if self.release >= 6:
            self.run("admin", "mesos queue account course --users=@students --max-cpus=4")

    def fill_batch_jobs(self) -> None:
        # The time limit of the running job counts by the host's monotonic clock, so it must exceed any uptime.
        self.run("ann", """submit() { sbatch --parsable -w 127.0.0.11 --mem=32 "$@"; }
            mesos job wait $(submit -J done -t 60 -A physics --comment=note --wrap='echo done')
            ! mesos job wait $(submit -J failed -t 60 --wrap='exit 3')
            mesos job wait $(submit -J sweep -t 60 --array=0-1 --wrap=true)
            running=$(submit -J running -t 3000-0 --wrap='touch began; exec sleep 9999')
            submit -J after -t 60 --dependency=afterok:$running --wrap='echo after'
            submit -J held -t 60 --hold --array=1-3%1 --wrap='echo $SLURM_ARRAY_TASK_ID'
            until test -e began; do sleep 0.1; done""")
        if self.release >= 4:
            self.run("ann", """sbatch --mem=32 -t 60 --begin=2090-01-01 --wrap=true; echo input >data
                mesos job submit --hold -n 2 --mem=32 --time=1hrs --copy=data -- cat data""")
        if self.release >= 5:
            self.run("ann", """mkdir project; echo input >project/data
                mesos job submit --wait --mem=32 --time=1hrs --partition=short --copy=project -- sh -c 'cat data >result'""")

    def fill_quarantine(self) -> None:
        """An array fails on a2, and runs elsewhere."""
        script = f"case $MESOS_AGENT_ENDPOINT$PWD in *.12:*|*/a2/*) exit 9;; esac; test $MESOS_JOB_INDEX -gt 1 || {SLEEP}"
        self.ask("POST", "service/v1/runs", {"name": "spread", "array": "0-19", "run": {"cmd": script, "cpus": 4, "mem": 32}})
        self.wait_until("service/v2/rests", self.ids["a2"])

    def fill_stacks(self) -> None:
        # a1 has no door, and must know the project of a new volume.
        os.replace(shutil.copy(self.first.path("roster.json"), self.secure["a1"].path("roster.new")), self.secure["a1"].path("roster.json"))
        registry.save(str(HOME / "images"), "wiki:1", [imaged.make_base()], Env=["PATH=/bin"])
        self.deploy("POST", "/v2/apps", make_app("/image", "a2", container={"docker": {"image": "wiki:1"}}, networks=[{"mode": "host"}]))
        self.deploy("PUT", "/v2/apps/image", {"instances": 0})
        stack = {"name": "wiki", "services": {"web": {"image": "wiki:1", "scale": 0, "environment": {"MODE": "first"},
                                                      "x-ingress": "wiki.example.org:8000", "x-secrets": {"KEY": "key"}}}}
        self.run("ann", f"""echo '{json.dumps(stack)}' >compose.yaml; mesos app deploy compose.yaml --project=team
            sed -i s/first/second/ compose.yaml; mesos app deploy compose.yaml --project=team
            mesos volume create notes --size=16 --node=a1; mesos volume create pages --size=16 --node=a1 --project=team""")
        # This app stands in for the ingress, and proposes the key of the ACME account.
        labels = {"MESOS_PACKAGE": "haproxy", "MESOS_PACKAGE_GROUP": "/lb", "MESOS_PACKAGE_WATCHES": "HAPROXY_",
                  "MESOS_PACKAGE_INGRESS": "true"}
        command = f"echo $MARATHON_PACKAGE_TOKEN >{HOME}/token; {SLEEP}"
        self.deploy("POST", "/v2/apps", make_app("/lb/balancer", cmd=command, labels=labels))
        wait_for(lambda: (HOME / "token").exists() and (HOME / "token").read_text(), TIMEOUT, "the balancer's token")
        with self.secure.acting_as("stranger"):
            answer = self.service.ask("POST", "/package/v2/ingress", {"canOrder": True, "accountKey": "a throwaway key"},
                                      headers={"Authorization": "Bearer " + (HOME / "token").read_text().strip()})
        assert answer.status == 200, answer.text

    # ---- the agent's checkpoints ----

    def fill_framework(self) -> None:
        """Another framework has a volume, a volume that cannot be removed, tasks, and updates that it has not acknowledged."""
        self.scheduler = scheduler = self.cluster.scheduler(self.master, **operations.FRAMEWORK)

        def accept(*steps: dict, needs: str = "cpus") -> None:
            def fits(offer: dict) -> bool:
                return offer["agent_id"]["value"] == self.ids["a1"] and all(f'"{word}"' in json.dumps(offer) for word in ("cpus", needs))
            scheduler.accept([scheduler.take_offer(fits, TIMEOUT)], steps, 0)

        def launch(name: str, needs: str = "cpus", **fields: object) -> None:
            accept(operations.launch(make_task(task_id=name, agent_id={"value": self.ids["a1"]}, **fields)), needs=needs)

        kept, destroyed = operations.volume("kept", 50), operations.volume("destroyed", 10)
        accept(operations.reserve(operations.reserved(scalar("disk", 80))), operations.create(kept, destroyed), needs="disk")
        launch("writer", "kept", command=f"echo kept >data/data; {SLEEP}", resources=[scalar("cpus", 0.1), scalar("mem", 32), kept])
        launch("condemned", command=SLEEP, labels={"labels": [{"key": "fate", "value": "kill"}]})
        # The script keeps this checkout's path out of the records. The agent sees the executor's requests come from 127.0.0.1.
        command = executors.make_old_executor()["command"]["value"]
        (HOME / "old-executor").write_text(f"LIBPROCESS_IP=127.0.0.1 {command} 2>/dev/null")
        old_wire = {"executor": executors.make_old_executor(command={"value": f". {HOME}/old-executor"}),
                    "data": base64.b64encode(b"run").decode()}
        launch("crashed", **(old_wire if self.release >= 2 else {"command": SLEEP}))
        for name in "writer", "condemned", "crashed":
            scheduler.wait_update(name, "TASK_RUNNING", TIMEOUT)
        directory = HOME / "a1/work/volumes/roles" / operations.ROLE / "destroyed"
        (directory / "leftover").touch()
        subprocess.run(["chattr", "+i", directory], check=True)
        accept(operations.operation("DESTROY", volumes=[destroyed]), needs="destroyed")
        scheduler.acknowledges = False
        launch("unacknowledged", command=SLEEP)
        scheduler.wait_update("unacknowledged", "TASK_STARTING", TIMEOUT)
        accept(operations.reserve(operations.reserved(scalar("cpus", 0.5)), named="open"))
        scheduler.wait("UPDATE_OPERATION_STATUS", timeout=TIMEOUT)

    # ---- the end ----

    def back_up(self) -> None:
        (HOME / "backup").mkdir()
        if self.release >= 5:
            self.run("admin", f"mesos cluster backup {HOME}/backup/cluster.tar")
        elif self.release >= 3:
            self.run("admin", f"cd {HOME}/backup; mesos group backup registry.db; mesos group backup --service={SERVICE} marathon.db")

    def kill_all(self) -> dict:
        """Kills the agent, and then the other daemons. In between, one task crashes, and one is to be killed."""
        agent = self.agents["a1"]
        wait_for(lambda: agent.metrics()["slave/executors_terminating"] == 0, TIMEOUT, "the executors of ended tasks to exit")
        running = {one["id"]: one for framework in agent.state()["frameworks"] for one in framework["executors"]}
        crashed = running.pop("old" if self.release >= 2 else "crashed")
        if self.is_secure:
            self.ask("PUT", f"service/v2/drains/{self.ids['a2']}")
        agent.kill()
        self.wait_until("master/metrics/snapshot", r'slaves_disconnected":1\b')
        self.scheduler.kill("condemned", 3000)
        self.back_up()
        if self.release >= 2:
            self.service.kill()
        self.master.kill()
        run_file = HOME / "a1/run/containers" / crashed["container"]
        for pid in leftovers.find_descendants(int(re.search(r"^\d+$", run_file.read_text(), re.MULTILINE)[0])):
            os.kill(pid, signal.SIGKILL)
        wait_for(lambda: len(re.findall(r"^\d+$", run_file.read_text(), re.MULTILINE)) == 2, TIMEOUT, "the exit status")
        return {"release": self.release, "framework": self.scheduler.framework_id, "executors": record_subscriptions(set(running)),
                "ended_at": time.time() + self.ahead}


def read_request(connection: socket.socket) -> bytes:
    with connection, connection.makefile("rb") as file:
        head = b""
        while (line := file.readline()) not in (b"\r\n", b""):
            head += line
        size = re.search(rb"(?i)content-length: *(\d+)", head)
        return head + line + file.read(int(size[1]) if size else 0)


def record_subscriptions(names: set[str]) -> dict:
    """Listens in place of a1, and returns the request with which each of these executors tries to subscribe again."""
    listeners = [socket.create_server(("127.0.0.11", 5051))]
    for path in [path for path in (HOME / "a1").rglob("*") if path.is_socket()]:
        path.unlink()
        listeners.append(socket.create_server(str(path), family=socket.AF_UNIX))
        path.chmod(0o666)
    found = {}
    while len(found) < len(names):
        ready, _, _ = select.select(listeners, [], [], TIMEOUT * PATIENCE)
        assert ready, f"These executors did not subscribe: {names - set(found)}"
        request = read_request(ready[0].accept()[0])
        if b"/api/v1/executor " in request.partition(b"\r\n")[0]:
            name, = (name for name in names if name.encode() in request)
            found[name] = {"address": ready[0].getsockname(), "request": base64.b64encode(request).decode()}
    return found


def main(release: int, archive: str) -> None:
    set_next_pid(20000)  # A report needs these pids again, and begins with low ones.
    filler = Filler(release)
    steps = [(1, filler.fill_agents), (1, filler.fill_operators_settings), (4, filler.fill_access), (2, filler.start_service),
             (3, filler.live_through_losses), (2, filler.fill_apps), (2, filler.fill_cron_jobs), (4, filler.fill_queue),
             (3, filler.fill_batch_jobs), (5, filler.fill_stacks), (4, filler.fill_quarantine), (1, filler.fill_framework)]
    try:
        for first, step in steps:
            if release >= first:
                step()
        (HOME / "facts.json").write_text(json.dumps(filler.kill_all()), encoding="utf-8")
        filler.check_logs()
        subprocess.run([*TAR, "--create", "--file", archive, *(name for name in PACKED if (HOME / name).exists())], check=True)
    finally:
        if "a2" in filler.agents:
            filler.agents["a2"].stop(signal.SIGUSR1)
        for path in leftovers.find_cgroups(filler.cluster.cgroups_root):
            leftovers.remove_cgroup(path)


if __name__ == "__main__":
    main(int(sys.argv[1]), sys.argv[2])
