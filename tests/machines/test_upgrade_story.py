# SPDX-License-Identifier: Apache-2.0
"""docs/admin/upgrading.md: the README's cluster and a plain agent go from the last release to this one while they are in use, and back."""

import contextlib
import dataclasses
import json
import re

import deploying
import pages
import protections
import released
import team_cluster
import team_story
from lab import VERSION_1_TREES, has_version_1, wait_for
from lib import mock_gpus

PAGE = "docs/admin/upgrading.md"
FORMER = f"0.{released.LAST}.0"
SHOP = """name: shop
services:
  web:
    image: nginx
    deploy: {replicas: 2}
    x-ingress: shop.example.org
    configs: [{source: site, target: /etc/nginx/conf.d/default.conf}]
  cache: {image: redis, volumes: ["data:/data"], mem_limit: 64m}
volumes: {data: {}}
configs: {site: {content: "server { listen 80; return 200 Shop; }"}}
"""
# A project's app with a path of its node, which the new release would refuse.
READER = {"id": "/team/reader", "cmd": "exec sleep 7201", "cpus": 0.1, "mem": 32, "portDefinitions": [], "container": {
    "type": "MESOS", "docker": {"image": "nginx"}, "volumes": [{"containerPath": "/node", "hostPath": "/etc", "mode": "RO"}]}}
# Of each task: its pid, and the limit of its cgroup, which systemd must not reset.
LIST_TASKS = r"""for pid in $(pgrep -f '^(sleep 720.|nginx: master|redis-server)'); do
    echo $pid $(cat /sys/fs/cgroup/memory$(sed -n 's/^[0-9]*:memory://p' /proc/$pid/cgroup)/memory.limit_in_bytes 2>/dev/null)
done"""
LIST_RELEASES = r"""for pid in $(pidof mesos-door mesos-master mesos-slave mesos-agent mesos-marathon); do
    /proc/$pid/exe --version
done"""
SUBMIT = """rm -f stop; while [ ! -e stop ]; do
    sbatch --parsable --hold --mem=32 -J steady --wrap=true || echo failed
    sleep 1
done >submitted 2>submitted.errors; rm stop"""


class Story:
    """m1 has ann's clone. Job N runs on the node mN. Job 5 waits for job 1, and job 6 for the CPU of job 4."""

    def __init__(self, lab, folder):
        self.lab = lab
        _, self.reader = team_cluster.make_cluster(lab, folder, is_released=True)
        self.masters = list(lab.machines)
        self.login, self.agent = lab.machines[0], lab.boot("m4", cgroups=1 if has_version_1(VERSION_1_TREES) else 2)
        team_cluster.install(self.agent, is_released=True)
        self.agent.put(mock_gpus.build_library(folder), "/usr/lib/libnvidia-ml.so.1")
        self.agent.check("mknod /dev/nvidia0 c 195 0; mknod /dev/nvidia1 c 195 1; mknod /dev/nvidiactl c 195 255")
        self.agent.write("/etc/mesos-slave/resources", "cpus:8\n")
        self.login.check("mesos cluster unset --yes " + " ".join(protections.SETTINGS))
        self.agent.check("mesos cluster join " + self.login.check("mesos cluster token agent -q"))
        self.site = team_story.Story(lab, self.reader)
        self.tasks = None

    def put_to_use(self):
        self.site.start_ingress()
        self.login.write("/home/ann/compose.yaml", SHOP)
        self.login.write("/home/ann/reader.json", json.dumps(READER))
        self.login.check("""mesos app deploy compose.yaml --project=team --wait; mesos app deploy reader.json --project=team --wait
            mesos app exec /team/shop/cache redis-cli set release former""", "ann")
        for machine in self.lab.machines:
            self.login.check(f"sbatch -w {machine.name} --mem=64 -t 600 --wrap='echo began >>starts; sleep 7200 || true'", "ann")
            machine.wait("pgrep -xf 'sleep 7200'")
        self.login.check("""sbatch --dependency=afterok:1 --mem=64 -t 5 --wrap=true
            sbatch -w m4 --cpus-per-task=7 --mem=64 -t 5 --wrap=true""", "ann")
        wait_for(lambda: self.site.visit()[0] == "Shop", "the site")

    def list_tasks(self):
        """Returns the processes on each node, and the ids of the running tasks, among which are the balancers'."""
        listed = json.loads(self.login.wait("mesos task list -o json"))
        running = {json.dumps(task["task_id"]) for task in listed if task["state"] == "TASK_RUNNING"}
        return {"cluster": running} | {machine.name: set(machine.check(LIST_TASKS).splitlines()) for machine in self.lab.machines}

    def list_releases(self):
        return {machine.name: set(re.findall(r"Meseta ([\d.]+)", machine.check(LIST_RELEASES))) for machine in self.lab.machines}

    def check_work(self):
        tasks = self.list_tasks()
        assert all(tasks[name] >= known for name, known in self.tasks.items()), (tasks, self.tasks)
        states = self.login.wait("squeue -h -u ann -S i -o %i:%t", "ann").split()
        assert states == ["1:R", "2:R", "3:R", "4:R", "5:PD", "6:PD"]
        assert [machine.check("cat starts", "ann") for machine in self.lab.machines] == ["began\n"] * 4
        assert self.login.wait("mesos app exec /team/shop/cache redis-cli get release", "ann") == "former\n"

    @contextlib.contextmanager
    def steady_visits(self):
        with self.site.steady_visits() as visits:
            yield
        print(len(visits), "visits")
        assert [page for page, _ in visits if page != "Shop"] == []

    @contextlib.contextmanager
    def steady_requests(self):
        """Visitors come to the site, and bob submits a job each second."""
        self.login.write("/home/bob/submit", SUBMIT)
        self.login.check("sh submit >/dev/null 2>&1 &", "bob")
        with self.steady_visits():
            yield
        self.login.check("touch stop; while [ -e stop ]; do sleep 0.2; done", "bob")
        submitted = self.login.check("cat submitted", "bob").split()
        print(len(submitted), "submissions")
        assert "failed" not in submitted, self.login.check("cat submitted.errors", "bob")
        assert sorted(self.login.check("squeue -h -n steady -o %i", "bob").split()) == sorted(submitted) != []
        self.login.check("scancel --me", "bob")

    def find_leader(self):
        address = json.loads(self.login.check("mesos group status -o json"))["leader"].partition(":")[0]
        return next(machine for machine in self.lab.machines if machine.address == address)

    def check_protections(self, name, hold):
        found = protections.Probes(self.login, self.agent, name).try_all()
        assert found == dict.fromkeys(found, hold)

    # ---- the upgrade ----

    def clone(self):
        deploying.publish_sources(self.login)
        self.login.check(deploying.fill_in("git clone URL meseta; cd meseta\n"), "ann")

    def try_refusals(self):
        """Each stops the command before it has installed anything."""
        self.agent.check("touch '/etc/mesos-slave/?no-isolate_gpus'")
        assert "/etc/mesos-slave/?no-isolate_gpus" in deploying.find_refusal(self.login, "upgrade")
        self.agent.check("rm /etc/mesos-slave/*isolate_gpus")
        self.masters[2].check("systemctl stop mesos-marathon")
        assert re.search("has problems already.*--ignore=service", deploying.find_refusal(self.login, "upgrade"), re.S)
        self.masters[2].check("mesos cluster start")
        for machine in self.lab.machines:
            machine.check("test ! -e /var/cache/meseta")

    def upgrade(self):
        """The first standby fails to restart. The second is upgraded by hand, and a second run finishes the rest."""
        leader = self.find_leader()
        standbys = [machine for machine in self.masters if machine is not leader]
        for machine in standbys:
            machine.check("echo 1 >/etc/mesos-marathon/no_such_flag")
        said = deploying.find_refusal(self.login, "upgrade")
        (failed,) = re.findall(r"(\w+): The step 'restart' has failed", said)
        assert re.findall(r"(\w+): Installing", said) == [failed]
        for machine in standbys:
            machine.check("rm /etc/mesos-marathon/no_such_flag")
        assert deploying.run(self.login, "upgrade " + failed)[0] == 0

        (by_hand,) = [machine for machine in standbys if machine.name != failed]
        by_hand.check("echo 'deb [trusted=yes] file:/srv/meseta ./' >/etc/apt/sources.list.d/meseta.list")
        pages.Reader(self.lab, PAGE).follow("Upgrade by hand", on=[by_hand])
        by_hand.check("rm /etc/apt/sources.list.d/meseta.list")

        reader = pages.Reader(self.lab, PAGE, user="ann")
        reader.find_shell(self.login, "ann").paste("cd meseta")
        said = reader.follow("Rolling upgrade")
        print(said)
        assert re.findall(r"(\w+): Installing", said) == [leader.name, "m4"]

    def check_new_release(self):
        """The status names the work that breaks a protection: the project's app, and the job that can open the GPUs."""
        (release,) = set().union(*self.list_releases().values())
        assert release != FORMER
        problems = json.loads(self.login.wait("mesos status -o json | grep node_access | grep gpus_shared"))["troubles"]
        assert {one["kind"] for one in problems} == {"node_access", "gpus_shared"}, problems
        assert "Installing" not in deploying.run(self.login, "upgrade")[1]
        for machine in self.masters:
            machine.wait("ls /var/backups/meseta/*.tar")
        self.login.check("cp -R /root/released /srv")
        assert "packages are the older" in deploying.find_refusal(self.login, "upgrade --packages=/srv/released")

    # ---- the way back ----

    def find_holder(self, command):
        """Returns the master that has the newest copy of the state that this command restores."""
        pattern = re.search(r"ls -t (\S+)", command)[1]
        return max(self.masters, key=lambda machine: machine.check(f"stat -c %Y {pattern} 2>/dev/null | sort | tail -n 1"))

    def go_back(self):
        reader = pages.Reader(self.lab, PAGE)
        stop, *states, agents, packages, clean_up = [step for step in reader.steps if step.section == "Downgrade"]

        def type_on(machines, step, commands=None):
            for machine in machines:
                reader.run(dataclasses.replace(step, commands=commands or step.commands), machine)

        type_on(self.lab.machines, stop)
        for step in states:
            restoring, resetting = step.commands.splitlines()
            holder = self.find_holder(restoring)
            type_on([holder], step, restoring)
            type_on([machine for machine in self.masters if machine is not holder], step, resetting)
        type_on(self.lab.machines, agents)
        type_on(self.masters, packages, "cd /root/released\n" + packages.commands)
        type_on([self.agent], packages, "cd /root/released\n" + re.sub(r".*# only on masters\n", "", packages.commands))
        self.login.wait("test $(mesos agent list | grep -cw active) = 4")
        for machine in self.masters:
            machine.check("systemctl start --no-block mesos-marathon")
        for flag in "", "--marathon":
            self.login.wait(f"mesos group status {flag} | grep 'survives the loss of 1'")
        type_on(self.lab.machines, clean_up)
        assert self.list_releases() == {machine.name: {FORMER} for machine in self.lab.machines}

    def finish_the_jobs(self):
        """A restore holds the waiting jobs, since they may have run."""
        self.login.wait("mesos job release 5 6", "ann")
        for machine in self.lab.machines:
            machine.check("kill $(pgrep -u ann -xf 'sleep 7200')")
        self.login.check("mesos job wait 1 2 3 4 5 6", "ann")


def test_an_upgrade_from_the_last_release_and_back(lab, tmp_path):
    story = Story(lab, tmp_path)
    story.put_to_use()
    story.tasks = story.list_tasks()
    story.check_protections("carla", hold=False)
    story.clone()
    story.try_refusals()
    with story.steady_requests():
        story.upgrade()
    story.check_work()
    story.check_new_release()
    story.check_protections("dave", hold=True)
    with story.steady_visits():
        story.go_back()
    story.check_work()
    story.finish_the_jobs()
