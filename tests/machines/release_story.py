# SPDX-License-Identifier: Apache-2.0
"""A project's CI releases the blog of docs/services/releases.md again and again, while one visitor keeps asking for it.

Each push has the next *version* of django_blog.py. Each stage begins and ends with a good version on both replicas.
The visitor loses no request, with two exceptions: the ingress answers 503 while the stack is stopped for a restore, and a power cut
may cost the one request that the dead replica had.
"""

import contextlib
import functools
import json
import re
import signal
import subprocess
import tempfile

import django_blog
import pages
import team_story
from lab import PATIENCE, wait_for

PAGE = "docs/services/releases.md"
STACK, WEB, DB, VOLUME = "/team/blog", "/team/blog/web", "/team/blog/db", "team.blog_data"
ANSWER = re.compile(r"Blog (\d+) visit (\d+)")


class Job:
    """A command of CI, which runs in the background."""

    def __init__(self, runner, variables, script):
        self.runner = runner
        self.output = runner.lab.stack.enter_context(tempfile.TemporaryFile("w+", encoding="utf-8"))
        self.process = subprocess.Popen([*runner.ssh("ann"), f"echo $$; exec env {variables} {script.strip()} >&2"],
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self.output, text=True)
        runner.lab.stack.callback(self.process.communicate)
        runner.lab.stack.callback(self.process.kill)
        self.pid = int(self.process.stdout.readline())

    def expect(self, status, text):
        self.process.wait(PATIENCE)
        self.output.seek(0)
        output = self.output.read()
        assert self.process.returncode == status and text in output, output

    def kill(self):
        self.runner.check(f"kill -KILL {self.pid}", "ann")
        self.expect(255, "")  # from ssh, for a signal


class Story(team_story.Story):
    def __init__(self, lab, reader, images, runner):
        super().__init__(lab, reader, "blog.example.org")
        self.images, self.runner, self.monitor = images, runner, django_blog.Monitor(lab)
        images.push_blob = functools.cache(images.push_blob)  # all versions share their large layers
        self.digests = {}  # version -> the digest of its image
        self.good = 1  # the last good version
        self.rows = set()  # the visits that the database has confirmed
        self.token = self.script = self.database = None

    # ---- CI ----

    def push(self):
        version = len(self.digests) + 1
        self.digests[version] = django_blog.push(self.images, version)
        return version

    def start_job(self, version, rolls_back=True):
        script = self.script if rolls_back else self.script.replace("--rollback-on-failure", "")
        return Job(self.runner, f"{self.token} CI_COMMIT_SHA=commit-{version}", script)

    def list_releases(self):
        """Returns them with the newest first."""
        return json.loads(self.login.wait(f"mesos app versions {STACK} -o json", "ann"))

    def await_release(self, version, state):
        def find():
            return next((one for one in self.list_releases() if (one.get("message"), one["state"]) == (f"commit-{version}", state)), None)
        return wait_for(find, f"the release of version {version} to be {state}", 300)

    # ---- what must hold ----

    def query(self, sql):
        return self.login.check(f"mesos app exec {DB} psql -U postgres -Atc '{sql}'", "ann").split()

    def list_replicas(self):
        return [task for task in self.list_tasks(WEB) if task["state"] == "TASK_RUNNING"]

    def check_site(self):
        """Only the good version serves, on a database that has its migrations and each confirmed visit."""
        assert {str(self.visit()[0]).partition(" visit")[0] for _ in range(10)} == {f"Blog {self.good}"}
        assert not [event for event in self.monitor.counts if event.startswith("ahead")]
        assert {f"m{number}" for number in range(self.good + 1)} <= set(self.query("select name from django_migrations"))
        assert self.rows <= set(self.query("select id from blog_visit"))
        assert [task["id"] for task in self.list_tasks(DB)] == [self.database]

    def await_success(self):
        wait_for(lambda: self.list_releases()[0]["state"] == "succeeded", "the newest release to succeed", 300)
        current = next(one for one in self.list_releases() if one["isCurrent"])
        assert current["isGood"] and current["images"]["blog"] == self.digests[self.good], current

    @contextlib.contextmanager
    def stage(self, *versions, losses=None):
        """Only the good version and these may answer meanwhile. Failed requests are allowed only with `losses`, which gets them."""
        allowed = {self.good, *versions}
        with self.steady_visits() as visits:
            yield
            self.await_success()
        answers = [ANSWER.fullmatch(str(page)) for page, _ in visits]
        failed = [page for (page, _), answer in zip(visits, answers, strict=True) if not answer]
        assert losses is not None or not failed, failed
        if losses is not None:
            losses += failed
        assert {int(answer[1]) for answer in answers if answer} <= allowed, visits
        self.rows |= {answer[2] for answer in answers if answer}
        self.check_site()

    # ---- the page ----

    def follow_page(self):
        files = {info.split()[1]: content for _, _, info, content in pages.read_blocks(PAGE) if info.startswith("yaml ")}
        for machine in self.login, self.runner:
            machine.write("/home/ann/compose.yaml", files["compose.yaml"])
        self.token = re.search(r"MESOS_TOKEN=\S+", self.login.check("mesos logins add team-ci --project=team"))[0]
        self.script = files[".gitlab-ci.yml"].partition("- ")[2]
        self.push()
        self.reader.turn_to(PAGE)
        self.reader.follow("Run the migration before the new code")
        self.push()
        self.reader.follow("Release a new push")
        self.reader.check_all_ran()
        (task,) = self.list_tasks(DB)
        self.database = task["id"]
        self.balancer = self.find_node(task)  # this node keeps its power
        wait_for(lambda: ANSWER.fullmatch(str(self.visit()[0])), "the site")

    # ---- overlapping deploys ----

    def overlap(self):
        """The second deploy arrives during the first one's migration, and the third during the second one's rollout."""
        first = len(self.digests)
        second, third = first + 1, first + 2
        with self.stage(third), self.monitor.holding(f"start/{first}"), self.monitor.holding(f"start/{second}"):
            with self.monitor.holding(f"migrate/{first}"):
                jobs = [self.start_job(first)]
                self.monitor.wait_until_held(f"migrate/{first}")
                jobs.append(self.start_job(self.push()))
                self.await_release(second, "waiting")
            self.monitor.wait_until_held(f"start/{second}")
            self.start_job(self.push()).expect(0, "is as the file says")
            jobs[0].expect(1, f"deploy by team-ci: commit-{second}")
            jobs[1].expect(1, f"deploy by team-ci: commit-{third}")
            self.good = third
        assert [(one["action"], one["state"]) for one in self.list_releases()[:3]] == [
            ("deploy", "succeeded"), ("deploy", "superseded"), ("deploy", "superseded")]
        assert [self.monitor.counts[f"migrate/{version}"] for version in (first, second, third)] == [1, 1, 1]

    # ---- killed commands ----

    def kill_while_resolving(self):
        version = self.push()
        with self.stage(version):
            self.images.process.send_signal(signal.SIGSTOP)
            try:
                job = self.start_job(version)
                self.await_release(version, "resolving")
                job.kill()
            finally:
                self.images.process.send_signal(signal.SIGCONT)
            self.good = version

    def kill_while_waiting(self):
        first = self.push()
        with self.stage(first + 1), self.monitor.holding(f"migrate/{first}"):
            self.start_job(first)
            self.monitor.wait_until_held(f"migrate/{first}")
            job = self.start_job(self.push())
            self.await_release(first + 1, "waiting")
            job.kill()
            self.good = first + 1

    def interrupt_step(self, interrupt):
        """Calls `interrupt` with the job while its migration runs. Returns the job."""
        version = self.push()
        with self.stage(version), self.monitor.holding(f"migrate/{version}"):
            job = self.start_job(version)
            self.monitor.wait_until_held(f"migrate/{version}")
            interrupt(job)
            assert self.list_releases()[0]["state"] == "deploying"
            self.good = version
        assert self.monitor.counts[f"migrate/{version}"] == 1
        return job

    def fail_half_way(self, in_rollout=lambda job: None, in_rollback=lambda job: None):
        """The new version replaces one replica, and then crashes at each start. So the rollback has a replica to start."""
        version = self.push()
        broken, good = f"start/{version}", f"start/{self.good}"
        former = {task["id"] for task in self.list_replicas()}
        with self.stage(version), self.monitor.holding(good):
            with self.monitor.holding(broken, passing=1):
                job = self.start_job(version)
                self.monitor.wait_until_held(broken)
                wait_for(lambda: len(former & {task["id"] for task in self.list_replicas()}) == 1, "the end of an old replica")
                in_rollout(job)
                self.monitor.failing.add(broken)
            failed = self.await_release(version, "failed")
            self.monitor.wait_until_held(good)
            in_rollback(job)
            rollback = self.list_releases()[0]
            assert (rollback["number"], rollback["action"], rollback["state"]) == (failed["rolledBackBy"], "rollback", "deploying")
        assert self.list_releases()[0]["number"] == rollback["number"]
        assert len(self.list_replicas()) == 2
        return job

    def kill_in_step(self):
        self.interrupt_step(Job.kill)

    def kill_in_rollout(self):
        self.fail_half_way(in_rollout=Job.kill)

    def kill_in_rollback(self):
        self.fail_half_way(in_rollback=Job.kill)

    # ---- broken releases ----

    def break_twice(self):
        """The first one crashes, and stays. The second one fails in its migration, and its rollback passes over the first."""
        serving = {task["id"] for task in self.list_replicas()}
        first = self.push()
        self.monitor.failing |= {f"start/{first}", f"migrate/{first + 1}"}
        with self.stage():
            self.start_job(first, rolls_back=False).expect(1, WEB + " keeps failing")
            self.start_job(self.push()).expect(1, "The deploy has failed, and was rolled back")
        assert [(one["action"], one["state"]) for one in self.list_releases()[:3]] == [
            ("rollback", "succeeded"), ("deploy", "failed"), ("deploy", "failed")]
        assert {task["id"] for task in self.list_replicas()} == serving
        assert not self.monitor.counts[f"start/{first + 1}"]
        self.monitor.failing.remove(f"migrate/{first + 1}")  # later versions have it corrected

    # ---- failovers ----

    def find_leader(self):
        status = json.loads(self.login.wait("mesos group status --marathon -o json"))
        return next((one for one in self.lab.machines if (status.get("leader") or "").partition(":")[0] in (one.name, one.address)), None)

    def kill_leader(self, _job):
        leader = wait_for(self.find_leader, "a leader")
        leader.check("systemctl kill --signal=KILL mesos-marathon")
        wait_for(lambda: self.find_leader() not in (leader, None), "another leader")
        leader.check("systemctl restart mesos-marathon")

    def fail_over_in_step(self):
        self.interrupt_step(self.kill_leader).expect(0, "is as the file says")

    def fail_over_in_rollback(self):
        self.fail_half_way(in_rollback=self.kill_leader).expect(1, "The deploy has failed, and was rolled back")

    # ---- a restore ----

    def restore(self):
        """The backup is older than the good version's migration. The deploy after the restore has that same version."""
        version, losses = self.push(), []
        with self.stage(version):
            self.login.check(f"mesos volume export --live {VOLUME} backup.tar.gz", "ann")
            saved = set(self.rows)
            self.start_job(version).expect(0, "is as the file says")
            self.good = version
        self.rows = saved
        with self.steady_visits() as visits:
            self.login.check(f"mesos app stop {STACK} --wait; mesos volume import --replace {VOLUME} backup.tar.gz", "ann")
        assert {str(page).partition(" visit")[0] for page, _ in visits} == {f"Blog {version}", "503"}, visits
        with self.stage(losses=losses):
            self.start_job(version).expect(0, "is as the file says")
            self.database = self.list_tasks(DB)[0]["id"]
        assert set(losses) == {503}, losses
        assert self.monitor.counts[f"migrate/{version}"] == 2

    # ---- a dead node ----

    def read_status(self):
        return self.login.run("mesos status", "ann")[1]

    def cut_power_after_failed_step(self):
        """It leaves a machine without power."""
        version, good, losses = self.push(), f"start/{self.good}", []
        self.monitor.failing.add(f"migrate/{version}")
        with self.stage(losses=losses):
            self.start_job(version, rolls_back=False).expect(1, "/team/blog/migrate has failed")
            victim = next(node for node in map(self.find_node, self.list_replicas()) if node is not self.balancer)
            self.login = next(master for master in self.lab.machines[:3] if master is not victim)
            with self.monitor.holding(good):
                victim.cut_power()
                self.monitor.wait_until_held(good)
                wait_for(lambda: re.search(WEB + " has (only )?1 of 2 instances ready", self.read_status()), "the shortage in the status")
            wait_for(lambda: "migrate has failed" in (status := self.read_status()) and WEB not in status, "the end of the shortage")
            assert sum(self.find_node(task) is not victim for task in self.list_replicas()) == 2
            self.login.check(f"mesos app rollback {STACK}", "ann")
        assert len(losses) <= 1, losses
        assert not self.monitor.counts[f"start/{version}"]


STAGES = [Story.follow_page, Story.overlap, Story.kill_while_resolving, Story.kill_while_waiting, Story.kill_in_step, Story.kill_in_rollout,
          Story.kill_in_rollback, Story.break_twice, Story.fail_over_in_step, Story.fail_over_in_rollback, Story.restore,
          Story.cut_power_after_failed_step]
