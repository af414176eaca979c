# SPDX-License-Identifier: Apache-2.0
"""A secure cluster whose certificates last a minute, under load. Machines are off meanwhile, and the authority changes.

In each round a master's machine and the agent a3 are switched off. The authority is replaced, and they come back when their
certificates have expired. Every task notes its start and its end in files. Only those on a3 may die, and they must run again.
Commands may fail only right after a fault.

MESETA_SECURE_SECONDS (1800) says how long `make soak` does this. Whole logs of a run that failed are in build/test/secure-soak.
"""

import contextlib
import fcntl
import glob
import json
import os
import pathlib
import shutil
import time
import types

import pytest

import harness
from group import CALM
from harness import wait_for
from secure import UIDS, Laptop, become
from soak_clients import Client

AGENTS, OFF = ("a1", "a2", "a3"), "a3"
PAUSE_SECONDS = 3  # between two jobs, and two launches of the framework
ROUND_SECONDS = 300  # about the longest, with the calm before it


class Framework(Client):
    """An old client of bob's, which speaks plain HTTP to a door. Its first task lasts until the end."""

    REFUSE_SECONDS = 5

    def __init__(self, run):
        door = run.secure["a1"].door.address
        super().__init__(types.SimpleNamespace(seed=0, evidence=run.evidence, watch=types.SimpleNamespace(leader=door)),
                         "framework", count=2, user="bob")
        self.until_the_end, self.launched = run.until_the_end, 0.0
        self.at_risk = set()  # tasks whose launch a fault may have taken

    def run(self):
        become(UIDS["bob"])
        super().run()

    def choose(self, offer, room):
        if offer["hostname"] == OFF or time.monotonic() < self.launched + PAUSE_SECONDS:
            return []
        self.launched = time.monotonic()
        if self.made == 0:
            return [{"type": "LAUNCH", "launch": {"task_infos": [self.make(offer, first=self.until_the_end)]}}]
        return super().choose(offer, room)

    def check(self):
        for name, task in self.tasks.items():
            assert self.count_lines(name, "start") == 1 or task["is_killed"] or name in self.at_risk, (name, task)
            assert all(status["state"] != "TASK_UNREACHABLE" for status in task["heard"]), (name, task)
        super().check()


class Run:
    def __init__(self, secure):
        self.secure, self.began = secure, time.monotonic()
        self.evidence = secure.cluster.path("evidence")
        os.mkdir(self.evidence)
        os.chmod(self.evidence, 0o1777)
        self.gate = self.framework = self.laptop = None
        self.until_the_end = "flock --shared %s/gate true" % self.evidence
        self.jobs = {}  # name -> whether its command has succeeded
        self.is_shaken = False
        self.off = []
        self.rounds = 0

    def say(self, text):
        print("%4.0f s: %s" % (time.monotonic() - self.began, text), flush=True)

    def notes(self, name):
        path = pathlib.Path(self.evidence, name)
        return path.read_text(encoding="ascii").splitlines() if path.exists() else []

    @property
    def masters(self):
        """The machines of the masters that run."""
        return [machine for machine in self.secure.machines if machine.master and machine not in self.off]

    def admin(self, *words):
        return json.loads(self.secure.mesos("admin", *words, "-o", "json", machine=self.masters[0]))

    def ask_service(self, path):
        def ask():
            with contextlib.suppress(OSError):
                answer = self.masters[0].service.ask("GET", path)
                return answer.status == 200 and answer.json()
        return wait_for(ask, 60, "the service's answer to " + path)

    # ---- the load ----

    def script(self, name, work):
        return 'echo "start $MESOS_SANDBOX" >>{0}/{1}; {2} && echo end >>{0}/{1}'.format(self.evidence, name, work)

    def sbatch(self, name, work, machine):
        """Such a job is never retried, so it keeps off the agent that dies."""
        return self.secure.run("ann", "sbatch", "-J", name, "--mem=16", "--exclude=" + OFF, "-o", "/dev/null", "--wrap",
                               self.script(name, work), machine=machine)

    def submit_job(self, name, script, *flags):
        return self.laptop.run("mesos", "job", "submit", "--name=" + name, "--cpus=0.1", "--mem=16", "--stdout=/dev/null",
                               "--retries=1", *flags, "--", "sh", "-c", script)

    def submit(self):
        """In turn: ann on an agent that vouches, bob on his laptop, and ann on a master. Returns whether it was taken."""
        name, turn = "job-%d" % len(self.jobs), len(self.jobs) % 3
        if turn == 1:
            done = self.submit_job(name, self.script(name, "sleep 3"))
        else:
            done = self.sbatch(name, "sleep 1", self.masters[-1] if turn else self.secure["a1"])
        self.jobs[name] = done.returncode == 0
        assert self.jobs[name] or self.is_shaken, "%s: %s" % (name, done.stderr)
        if not self.jobs[name]:
            self.say("%s is refused: %s" % (name, done.stderr.strip()))
        assert self.framework.failure is None, self.framework.failure
        return self.jobs[name]

    def load_until(self, condition, seconds, what):
        def step():
            self.submit()
            time.sleep(PAUSE_SECONDS)
            return condition()
        wait_for(step, seconds, what)

    def load_for(self, seconds):
        end = time.monotonic() + seconds
        self.load_until(lambda: time.monotonic() > end, seconds + 60, "the time to pass")

    @contextlib.contextmanager
    def fault(self, what):
        """It is over when each way to submit has worked, and the framework has got a new task to run."""
        self.say(what)
        framework, self.is_shaken = self.framework, True
        made = framework.made
        unheard = [name for name, task in list(framework.tasks.items()) if not task["heard"]]
        yield
        first, jobs = framework.made + 1, len(self.jobs)

        def goes_on():
            return list(self.jobs.values())[jobs:][-3:] == [True] * 3 and any(
                framework.count_lines("framework-%d" % n, "start") for n in range(first, framework.made + 1))
        self.load_until(goes_on, 90, "work to go on after this: " + what)
        framework.at_risk.update(unheard, ("framework-%d" % n for n in range(made + 1, framework.made + 1)))
        self.is_shaken = False

    # ---- the story ----

    def begin(self):
        secure = self.secure
        secure.start(masters=3, agents=0, services=True, life="1mins", people=("ann", "bob"), service_flags={"election_timeout": CALM})
        for name in AGENTS:
            machine = secure.join("agent")
            machine.start_door()
            machine.start_agent(hostname=name, resources="cpus:16;mem:4096;disk:4096")
        secure.mesos("admin", "machine", "vouch", "a1")
        secure.wait_for_roster()
        self.laptop = Laptop(secure, "bob").login()
        self.gate = os.open(os.path.join(self.evidence, "gate"), os.O_CREAT | os.O_RDONLY, 0o644)
        fcntl.flock(self.gate, fcntl.LOCK_EX)
        self.framework = Framework(self)
        self.framework.start()
        for name in AGENTS:
            app = {"id": "/ann/" + name, "cmd": self.script("app-" + name, "exec sleep infinity"), "cpus": 0.1, "mem": 16,
                   "portDefinitions": [], "constraints": [["hostname", "IS", name]]}
            answer = secure.request("ann", "POST", "/v2/apps", app, to=secure.service)
            assert answer.status == 201, answer.text
        done = self.sbatch("long", self.until_the_end, secure["m1"])
        assert done.returncode == 0, done.stderr
        self.jobs["long"] = True
        long_lived = ["long", "framework-1.start", *("app-" + name for name in AGENTS)]
        self.load_until(lambda: all(map(self.notes, long_lived)), 60, "the tasks that last")
        wait_for(self.is_whole, 60, "all votes")

    def switch_off(self, *machines):
        for machine in machines:
            self.off.append(machine)
            machine.door.kill()
            if machine.master:
                machine.master.kill()
                machine.service.kill()
            else:
                machine.agent.kill_machine()

    def switch_on(self):
        """The daemons do not wait for their door."""
        for machine in self.off:
            if machine.master:
                machine.master.restart()
                machine.service.launch()
            else:
                machine.agent.restart()
            machine.start_door()

    def have_certificates(self, state, machines):
        states = {machine["name"]: machine["certificate"] for machine in self.admin("machine", "list")}
        return all(states[machine.name] == state for machine in machines)

    def is_whole(self):
        groups = [self.secure.masters.ask("GET", "/members").json(), self.ask_service("/members")]
        return all([seat["reachable"] and seat["role"] != "joining" for seat in group["members"]] == [True] * 3 for group in groups)

    def play_round(self, how):
        """"at once": the leader's machine is off, and the old authority goes at once. "gently": a standby's, and it goes by itself."""
        secure, leader, wide = self.secure, self.secure.leader, "wide-%d" % self.rounds
        self.rounds += 1
        done = self.submit_job(wide, "echo $MESOS_JOB_ATTEMPT >>%s/%s; test $MESOS_JOB_ATTEMPT = 1 || exec sleep infinity" % (
            self.evidence, wide), "--nodes=3")
        assert done.returncode == 0, done.stderr
        self.load_until(lambda: len(self.notes(wide)) == 3, 60, "a job on all agents")

        with self.fault("the framework's door restarts"):
            secure["a1"].door.stop()
            secure["a1"].start_door()
        master = next(machine for machine in self.masters if (machine.master is leader) == (how == "at once"))
        with self.fault("%s and %s are switched off" % (master.name, OFF)):
            self.switch_off(master, secure[OFF])
        old, = self.admin("cluster", "authority")["authorities"]
        if how == "at once":
            with self.fault("the authority is replaced at once"):
                self.admin("cluster", "authority", "replace", "--now")
        else:
            self.say("the authority is replaced")
            self.admin("cluster", "authority", "replace")
        self.load_until(lambda: self.have_certificates("expired", self.off), 120, "the end of their certificates")
        self.load_until(lambda: old["fingerprint"] not in json.dumps(self.admin("cluster", "authority")), 90, "the old authority to go")
        if how == "gently":
            self.load_for(60)  # the master then counts the agent as unreachable

        self.say("they are switched on")
        self.switch_on()
        self.load_until(lambda: self.have_certificates("valid", secure.machines), 90, "their renewals")
        self.load_until(self.is_whole, 90, "all masters and services")
        self.load_until(lambda: len(self.notes(wide)) == 6 and len(self.notes("app-" + OFF)) > self.rounds, 120, "the work of " + OFF)
        self.off = []
        assert self.notes(wide) == ["0"] * 3 + ["1"] * 3
        self.check_long_lived()

    def check_long_lived(self):
        assert [len(self.notes("app-" + name)) for name in AGENTS] == [1, 1, 1 + self.rounds]
        assert len(self.notes("long")) == 1
        assert self.framework.end_of(self.framework.tasks["framework-1"]) is None

    def finish(self):
        self.check_long_lived()
        self.framework.paused = True
        fcntl.flock(self.gate, fcntl.LOCK_UN)
        wait_for(lambda: not self.framework.live(), 60, lambda: "the end of %s (%s)" % (self.framework.live(), self.framework.trouble))
        wait_for(lambda: not self.ask_service("/v1/runs?state=active")["runs"], 60, "the end of all jobs")
        assert [task["state"] for task in self.ask_service("/v2/tasks")["tasks"]] == ["TASK_RUNNING"] * len(AGENTS)
        self.framework.check()
        self.check_jobs()
        self.say("rounds: %d; jobs: %d, of which %d were refused; tasks of the framework: %d, of which %d ran" % (
            self.rounds, len(self.jobs), list(self.jobs.values()).count(False), self.framework.made, self.framework.ran))

    def check_jobs(self):
        """A job whose command has failed may have been taken or not."""
        runs = self.ask_service("/v1/runs?limit=10000")["runs"]
        names = {run["name"] for run in runs}
        assert len(names) == len(runs), "a job was taken twice"
        assert [run for run in runs if run["state"] != "COMPLETED"] == []
        dying = self.secure[OFF].agent.flags["work_dir"]
        for name, is_taken in self.jobs.items():
            notes = self.notes(name)
            assert name in names or not is_taken, name
            if name not in names:
                assert notes == [], name
                continue
            assert notes[-1:] == ["end"] and (len(notes) == 2 or dying in notes[0]), (name, notes)

    def end(self):
        if self.gate is not None:
            os.close(self.gate)
        if self.framework is not None:
            self.framework.stopping = True
            self.framework.join(60)


def soak(secure, seconds):
    run = Run(secure)
    try:
        run.begin()
        end = time.monotonic() + seconds
        run.play_round("at once")
        while time.monotonic() + ROUND_SECONDS < end:
            run.load_for(90)
            run.play_round("gently" if run.rounds % 2 else "at once")
        run.load_for(max(0, end - time.monotonic()))
        run.finish()
    except BaseException:
        logs = os.path.join(harness.BUILD, "test", "secure-soak")
        os.makedirs(logs, exist_ok=True)
        for path in glob.glob(secure.cluster.path("*.log")):
            shutil.copy(path, logs)
        raise
    finally:
        run.end()


def test_one_round(secure):
    soak(secure, 0)


@pytest.mark.soak
def test_half_an_hour(secure):
    soak(secure, float(os.environ.get("MESETA_SECURE_SECONDS", "1800")))
