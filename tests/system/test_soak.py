# SPDX-License-Identifier: Apache-2.0
"""A whole cluster under load, to which everything happens that a world does to one, drawn from a seed: three masters, a
ZooKeeper ensemble, agents with small disks, a name server, each on a machine of its own (netns.py).

Storms and calms take turns. In a storm daemons and servers are killed at any moment and started again, also with other
flags or newly installed, machines are cut off, split, slow or asleep, disks are full, names silent, calls many and large.
In each calm all must be well: one leader, the same agents, all books agree, no task was lost or started twice, nothing is
left of those that ended.

MESETA_SOAK_SECONDS (3600) says how long `make soak` does this; MESETA_SEED repeats what was drawn. Whole logs of a run
that failed are in build/test.
"""

import os
import random
import shutil
import signal
import subprocess
import threading
import time
import traceback

import pytest

import books
import harness
import leftovers
import netns
import released
import zookeeper
from bridged import PymesosScheduler
from harness import PATIENCE, Scheduler, make_task, wait_for
from soak_clients import Client, Executes, Keeper
from survivor import find_container_cgroups, find_runs
from test_flood import Flood
from test_hard_world import FILES, NameServer
from test_registry_disk import Disk

programs = released.programs
pytestmark = [pytest.mark.root,
              pytest.mark.skipif(not zookeeper.is_installed(), reason="needs zookeeper and java"),
              pytest.mark.skipif(not netns.is_possible(), reason="needs network namespaces")]


class Watch(threading.Thread):
    """Asks all masters over and over whether they lead; there must never be two."""

    def __init__(self, masters):
        super().__init__(daemon=True)
        self.masters, self.leader, self.failure, self.stopping = masters, None, None, False

    @staticmethod
    def leads(master):
        try:
            return harness.get(master.address, "/metrics/snapshot", timeout=1).json().get("master/elected") == 1
        except (OSError, ValueError, harness.http.client.HTTPException):
            return False

    def run(self):
        while not self.stopping:
            leaders = [m for m in self.masters if self.leads(m)]
            # One that slept learns that it leads no more in the turn in which it answers.
            if len(leaders) > 1 and all(self.leads(m) for _ in range(2) for m in leaders):
                self.failure = "two leaders: %s" % [m.name for m in leaders]
            self.leader = leaders[0].address if len(leaders) == 1 else None
            time.sleep(0.2)


class World:
    """`programs`: the folder of those that the cluster begins with."""

    def __init__(self, network, cluster, seed, agents, programs):
        self.network, self.cluster, self.seed = network, cluster, seed
        # What happens, and to whom: how often the latter is drawn depends on who is there.
        self.order, self.chance = random.Random(seed), random.Random(seed)
        self.start = time.monotonic()
        self.killed = set()  # processes that did not end by themselves
        self.returns = {}  # when each daemon that ended is started again
        self.asleep, self.slow, self.floods, self.clients = [], [], [], []
        self.was_full = False
        self.spares_masters = False  # what happens to others goes on
        self.sizes = {}  # (name, pid) -> [(resident kB, open files)], one for each calm
        self.evidence = cluster.path("evidence")
        os.mkdir(self.evidence)
        cluster.programs = cluster.path("programs")
        os.mkdir(cluster.programs)
        self.install(programs)
        self.prefix = self.mount_files()
        self.zk_places, self.master_places, self.agent_places = (
            [network.add() for _ in range(count)] for count in (3, 3, agents))
        self.disks = [Disk(cluster, "64m", "disk-%d" % i, p.prefix + self.prefix) for i, p in enumerate(self.agent_places)]
        self.url = "zk://%s/mesos" % ",".join("zk%d.test:2181" % i for i in range(3))
        self.names = self.zk = self.watch = None

    def begin(self):
        self.names = NameServer()
        self.names.names.update({"zk%d.test" % i: [p.ip] for i, p in enumerate(self.zk_places)})
        self.zk = zookeeper.ZooKeeper(machines=self.zk_places, jars=zookeeper.NEWER_JARS)
        self.masters = [self.start_master(place) for place in self.master_places]
        self.watch = Watch(self.masters)
        self.watch.start()
        self.leader = self.wait_leader()
        self.agents = [self.start_agent(i) for i in range(len(self.disks))]
        self.ids = [self.cluster.wait_registered(agent, self.leader, 30)["id"] for agent in self.agents]
        self.make_volumes()
        self.steady = self.start_steady()
        self.cluster.weigh_as(len(self.agents))
        self.clients = [Client(self, "plain"), Client(self, "other", count=20), Client(self, "pymesos", PymesosScheduler),
                        Keeper(self), Executes(self)]
        for client in self.clients:
            client.start()
        self.say("all is there")

    # ---- parts ----

    def mount_files(self):
        """The prefix of programs that ask our name server."""
        mounts = []
        for name, text in FILES.items():
            with open(self.cluster.path(name), "w", encoding="ascii") as file:
                file.write(text.replace("files stuck", "files"))
            mounts.append("mount --bind '%s' /etc/%s" % (self.cluster.path(name), name))
        script = " && ".join(mounts + ["touch '%s'" % self.cluster.path("mounted"), "exec sleep infinity"])
        holder = self.cluster.popen(["unshare", "--mount", "--propagation", "private", "sh", "-c", script])
        wait_for(lambda: os.path.exists(self.cluster.path("mounted")), what="the mounts")
        return ["nsenter", "--mount=/proc/%d/ns/mnt" % holder.pid]

    def install(self, source):
        """As a package does it: each program is replaced at once, while some run."""
        for name in released.PROGRAMS:
            path = os.path.join(self.cluster.programs, name)
            shutil.copy(os.path.join(source, name), path + ".new")
            os.rename(path + ".new", path)

    def start_master(self, place):
        return self.cluster.start_master(
            wait=False, prefix=place.prefix + self.prefix, ip=place.ip, hostname=place.ip, port=5050, quorum=2, zk=self.url,
            registry="replicated_log", zk_session_timeout="4secs", agent_ping_timeout="2secs", max_agent_ping_timeouts=4,
            max_completed_frameworks=5, max_completed_tasks_per_framework=50)

    def start_agent(self, number):
        isolation = {"launcher": "linux", "isolation": "cgroups/cpu,cgroups/mem"} if leftovers.has_cgroups() else {}
        disk = self.disks[number]
        return self.cluster.start_agent(
            self.leader, wait=False, prefix=disk.prefix, ip=self.agent_places[number].ip, port=5051 + number,
            hostname="agent%d" % number, master_flag=self.url, zk_session_timeout="4secs", work_dir=disk.path + "/work",
            resources="cpus:8;mem:4096;disk:1024", reconfiguration_policy="additive", executor_reregistration_timeout="15secs",
            max_completed_executors_per_framework=20, **isolation)

    def make_volumes(self):
        for agent_id in self.ids:
            for kind, name, resource in (("RESERVE_RESOURCES", "resources", Keeper.DISK),
                                         ("CREATE_VOLUMES", "volumes", Keeper.VOLUME)):
                answer = self.leader.post("/api/v1", {"type": kind, kind.lower(): {
                    "agent_id": {"value": agent_id}, name: [resource]}})
                assert answer.status == 202, answer.text

    def start_steady(self):
        """A task on each agent that runs all the time: id -> the file to which each start adds a line."""
        scheduler = self.cluster.scheduler(self.leader, name="steady", checkpoint=True, failover_timeout=1e6,
                                           capabilities=[{"type": "PARTITION_AWARE"}])
        tasks = {}
        for agent_id in self.ids:
            path = self.cluster.path("steady-" + agent_id)
            task = make_task("echo started >> %s; exec sleep infinity" % path, task_id="steady-" + agent_id)
            offer = scheduler.take_offer(lambda o, agent_id=agent_id: o["agent_id"]["value"] == agent_id)
            scheduler.launch(offer, [task], refuse_seconds=0)
            scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING", 30)
            tasks[task["task_id"]["value"]] = path
        scheduler.close()
        return tasks

    def wait_leader(self):
        def find():
            leader = next((m for m in self.masters if m.address == self.watch.leader), None)
            try:
                return leader if leader and leader.get("/state", timeout=5).status == 200 else None
            except OSError:
                return None
        return wait_for(find, 60, "a leader")

    # ---- what happens ----

    def pick(self, daemons):
        return self.chance.choice([d for d in daemons if d.process.poll() is None] or daemons)

    def kill(self, daemon, number=signal.SIGKILL):
        if daemon.process.poll() is None:
            self.killed.add(daemon.process.pid)
            daemon.send_signal(number)
            daemon.send_signal(signal.SIGCONT)

    def pick_masters(self):
        return [m for m in self.masters if not self.spares_masters or m.address != self.watch.leader]

    def kill_master(self):
        self.kill(self.pick(self.pick_masters()), self.chance.choice((signal.SIGKILL, signal.SIGKILL, signal.SIGTERM)))

    def kill_all_masters(self):
        for master in self.pick_masters():
            self.kill(master)

    def kill_agent(self):
        """Not the first one, whose memory is watched over a long time."""
        self.kill(self.pick(self.agents[1:]), self.chance.choice((signal.SIGKILL, signal.SIGKILL, signal.SIGTERM)))

    def kill_agent_as_it_launches(self):
        agent = self.pick(self.agents[1:])
        before = set(find_runs(agent))
        end = time.monotonic() + 3
        while time.monotonic() < end and set(find_runs(agent)) <= before:
            time.sleep(0.001)
        time.sleep(self.chance.uniform(0, 0.05))
        self.kill(agent)

    def kill_zookeeper(self):
        if not self.spares_masters:
            self.kill(self.pick(self.zk.nodes))

    def put_to_sleep(self):
        daemon = self.pick(self.pick_masters() + self.agents + ([] if self.spares_masters else self.zk.nodes))
        if daemon.process.poll() is None:
            daemon.send_signal(signal.SIGSTOP)
            self.asleep.append(daemon)

    def wake(self):
        for daemon in self.asleep:
            if daemon.process.poll() is None:
                daemon.send_signal(signal.SIGCONT)
        self.asleep = []

    def cut(self):
        """Between a master and ZooKeeper, or a master and agents: what the others send arrives, and is not answered."""
        master = self.master_places[self.masters.index(self.pick(self.pick_masters()))]
        others = self.chance.choice((self.zk_places, self.agent_places, self.agent_places[:1]))
        if not any(place is master for place, _ in self.network.cuts):
            self.network.cut(master, *others)

    def split(self):
        """An agent is alone, or a part of everything is."""
        if not self.network.apart:
            places = [*self.agent_places, *([] if self.spares_masters else self.zk_places + self.master_places)]
            self.network.split(self.chance.sample(places, self.chance.choice((1, 1, len(places) // 3))))

    def heal_network(self):
        self.network.heal()
        for place in self.slow:
            subprocess.run(["tc", "qdisc", "del", "dev", place.port, "root"], check=True)
        self.slow = []

    def slow_down(self):
        """What comes to a machine comes at 50 kB a second."""
        place = self.chance.choice(self.agent_places + ([] if self.spares_masters else self.master_places))
        if place not in self.slow:
            subprocess.run(["tc", "qdisc", "add", "dev", place.port, "root", "tbf", "rate", "400kbit", "burst", "8kb",
                            "latency", "2s"], check=True)
            self.slow.append(place)

    def fill_disk(self):
        self.was_full = True
        self.chance.choice(self.disks).fill()

    def free_disks(self):
        for disk in self.disks:
            if os.path.exists(disk.inside + "/filler"):
                disk.free()

    def silence_names(self):
        self.names.silent = True

    def flood(self):
        """Of calls, by a framework that has nothing else to do."""
        if self.floods:
            return
        try:
            scheduler = Scheduler(self.watch.leader or "127.0.0.1:1", name="flooder")
            scheduler.subscribe()
            scheduler.call("SUPPRESS")
            self.floods.append((scheduler, Flood(scheduler)))
        except (OSError, AssertionError, harness.http.client.HTTPException):
            pass  # nobody leads

    def end_floods(self):
        for scheduler, flood in self.floods:
            try:
                flood.stop()
            except OSError:
                pass  # its master ended
            scheduler.close()
        self.floods = []

    def burst(self):
        self.clients[1].burst = 70

    def upgrade(self):
        """One daemon after the other ends, and the newly installed one takes over."""
        self.install(harness.BIN)
        self.kill(self.pick(self.pick_masters()), signal.SIGTERM)
        self.kill(self.pick(self.agents[1:]), signal.SIGTERM)

    def change_flags(self):
        agent = self.pick(self.agents[1:])
        self.kill(agent, signal.SIGTERM)
        count = min(agent.flags.get("attributes", "").count(":") + 1, 6)
        agent.flags.update(attributes=";".join("a%d:%d" % (i, i) for i in range(count)),
                           gc_delay=self.chance.choice(("10secs", "1weeks")),
                           disk_watch_interval=self.chance.choice(("1secs", "1mins")))
        master = self.pick(self.pick_masters())
        self.kill(master, signal.SIGTERM)
        master.flags.update(allocation_interval=self.chance.choice(("100ms", "1secs", "3secs")),
                            offer_timeout=self.chance.choice(("2secs", "1mins")))

    def revive(self, at_once=True):
        """What a service manager does, sooner or later. Only a master that leads no more ends by itself."""
        for daemon in self.masters + self.agents + self.zk.nodes:
            status = daemon.process.poll()
            if status is None:
                continue
            back = self.returns.setdefault(daemon, time.monotonic() + self.chance.choice((0, 0.2, 1, 4)))
            if not at_once and time.monotonic() < back:
                continue
            del self.returns[daemon]
            if daemon.process.pid not in self.killed:
                log = daemon.read_log()
                assert daemon in self.zk.nodes or (daemon in self.masters and status == 1 and (
                    "ost leadership" in log or "taken over" in log)), "%s ended with %d:\n%s" % (daemon.name, status, log)
            self.killed.discard(daemon.process.pid)
            daemon.start()

    FAULTS = (kill_master, kill_all_masters, kill_agent, kill_agent, kill_agent_as_it_launches, kill_zookeeper, put_to_sleep,
              wake, cut, split, heal_network, slow_down, fill_disk, free_disks, silence_names, flood, end_floods, burst,
              upgrade, change_flags)

    def say(self, text):
        print("%6.1f s  %s" % (time.monotonic() - self.start, text), flush=True)

    def storm(self, seconds, faults=FAULTS):
        for client in self.clients:
            client.paused = False
        end = time.monotonic() + seconds
        if self.spares_masters:
            self.flood()  # so that its memory is that of a master which had one
        while time.monotonic() < end:
            fault = self.order.choice(faults)
            self.say(fault.__name__)
            fault(self)
            pause = time.monotonic() + self.order.choice((0, 0.1, 1, self.order.uniform(0, 5)))
            while True:
                self.revive(at_once=False)
                self.find_failure()
                if time.monotonic() > pause:
                    break
                time.sleep(0.05)
        self.say("all is mended")
        self.returns = {}
        self.end_floods()
        self.names.silent = False
        for mend in (self.wake, self.heal_network, self.free_disks, self.revive):
            mend()

    # ---- what must hold ----

    def find_failure(self):
        assert self.watch.failure is None, self.watch.failure
        for client in self.clients:
            assert client.failure is None, "%s: %s" % (client.name, client.failure)

    def calm(self):
        """All comes to rest, and must be as it should."""
        for client in self.clients:
            client.paused = True

        def find_live():
            self.revive()
            self.find_failure()
            return {c.name: (c.live()[:3], c.trouble) for c in self.clients if c.live()}

        wait_rest(find_live, 90, "all tasks to end")
        self.leader = self.wait_leader()
        for agent, agent_id in zip(self.agents, self.ids):
            assert self.cluster.wait_registered(agent, self.leader, 40)["id"] == agent_id
        self.end_forsaken()
        wait_rest(self.find_executors, 40, "all executors to be done")
        wait_rest(find_live, 40, "news of all tasks")
        books.wait_agreed(self.leader, self.agents, 30)
        running = [task for agent in self.agents for _, task in books.tasks_of_agent(agent.state())]
        assert sorted(running) == sorted(self.steady)
        for path in self.steady.values():
            with open(path, encoding="ascii") as file:
                assert file.read() == "started\n"
        wait_rest(self.find_leavings, 20, "what is left of containers to go")
        self.find_failure()
        for client in self.clients:
            client.check()
        self.measure()
        self.say("calm: " + ", ".join("%s ran %d" % (c.name, c.ran) for c in self.clients))

    def teardown(self, framework):
        answer = self.leader.post("/teardown", "frameworkId=" + framework["id"],
                                  headers={"Content-Type": "application/x-www-form-urlencoded"})
        assert answer.status == 200, answer.text

    def end_forsaken(self):
        """A mesos-execute that ended while nobody led could not say so. The master would wait for it for ten minutes."""
        for framework in self.leader.state()["frameworks"]:
            if framework["name"] == "mesos-execute instance" and not framework["connected"]:
                self.teardown(framework)

    def find_executors(self):
        return [(agent.name, e["id"]) for agent in self.agents for f in agent.state()["frameworks"]
                for e in f["executors"] if e["id"] not in self.steady]

    def find_leavings(self):
        """Run files and control groups of containers that no agent has."""
        known, left = set(), []
        for agent in self.agents:
            mine = {c["container_id"] for c in agent.get("/containers").json()}
            left += [(agent.name, run) for run in find_runs(agent) if run not in mine]
            known |= mine
        return left + [g for g in find_container_cgroups(self.cluster) if not any(k in g for k in known)]

    def measure(self):
        for daemon in self.masters + self.agents:
            size = harness.read_memory(daemon.pid)
            files = len(os.listdir("/proc/%d/fd" % daemon.pid))
            self.sizes.setdefault((daemon.name, daemon.pid), []).append((size, files))

    def check_sizes(self):
        """Who lived through many calms has not grown from the first quarter of them to the last. The least of each quarter
        counts: a leak raises it, and the memory of a flood that has just ended does not. Daemons keep a part of what their largest
        load took, and not every storm brings one. So an agent's first quarter of calms is left out, and a master's first half."""
        for (name, _), seen in self.sizes.items():
            sizes = seen[len(seen) // (2 if name.startswith("master") else 4):]
            quarter = len(sizes) // 4
            if quarter < 2:
                continue
            for what, slack, values in (("kB of memory", 8000, [s for s, _ in sizes]), ("open files", 10, [f for _, f in sizes])):
                first, last = (min(part) for part in (values[:quarter], values[-quarter:]))
                self.say("%s: %d, then %d %s" % (name, first, last, what))
                assert last <= 1.25 * first + slack, "%s grows: %s %s" % (name, values, what)

    def finish(self):
        """Frameworks go, and nothing is left of them; volumes hold what was written, once."""
        for daemon in self.masters + self.agents:
            with open(daemon.log_path, "rb") as log:
                assert not [line for line in log if b"has missed a change" in line]
        keeper = next(c for c in self.clients if isinstance(c, Keeper))
        for number, agent_id in enumerate(self.ids):
            path = "%s/work/volumes/roles/%s/kept/names" % (self.disks[number].inside, Keeper.ROLE)
            kept = []
            if os.path.exists(path):
                with open(path, encoding="ascii") as file:
                    kept = file.read().split()
            assert sorted(kept) == sorted(keeper.names.get(agent_id, []))
        self.close()
        for framework in self.leader.state()["frameworks"]:
            self.teardown(framework)
        wait_rest(lambda: [f["id"] for a in self.agents for f in a.state()["frameworks"]], 30, "the frameworks to go")
        wait_rest(self.find_leavings, 20, "what is left of containers to go")
        for agent_id in self.ids:
            for kind, name, resource in (("DESTROY_VOLUMES", "volumes", Keeper.VOLUME),
                                         ("UNRESERVE_RESOURCES", "resources", Keeper.DISK)):
                answer = self.leader.post("/api/v1", {"type": kind, kind.lower(): {
                    "agent_id": {"value": agent_id}, name: [resource]}})
                assert answer.status == 202, answer.text
        books.wait_all_free(self.cluster, self.leader, self.agents)

    def replace(self):
        """All programs by the present ones, as an upgrade is done: one daemon after the other, while tasks run."""
        self.install(harness.BIN)
        for daemon in self.masters + self.agents:
            self.kill(daemon, signal.SIGTERM)
            daemon.process.wait(20 * PATIENCE)
            self.revive()
            daemon.wait_serving(30)
            self.wait_leader()
            self.find_failure()
        self.say("all programs are replaced")

    def close(self):
        for client in self.clients:
            client.stopping = True
            if isinstance(client, Executes) and client.process is not None:
                client.process.kill()
        for client in self.clients:
            client.join(30 * PATIENCE)
        self.clients = []

    def end(self):
        """Whatever state it is in."""
        self.end_floods()
        self.wake()
        self.heal_network()
        if self.watch is not None:
            self.watch.stopping = True
            self.watch.join()
        self.close()
        for agent in self.cluster.agents:  # while ZooKeeper still runs
            agent.stop(signal.SIGUSR1)
        for part in (self.zk, self.names):
            if part is not None:
                part.close()


def wait_rest(find, timeout, what):
    """Until `find` finds nothing any more; fails with what it still finds."""
    last = []

    def is_done():
        try:
            last[:] = [find()]
        except (OSError, ValueError, harness.http.client.HTTPException) as error:
            last[:] = [error]
        return not last[0]

    try:
        wait_for(is_done, timeout, what)
    except AssertionError as error:
        if not last or not last[0]:
            raise
        raise AssertionError("%s: %s" % (error, last[0])) from None


@pytest.fixture
def network():
    with netns.Network() as made:
        yield made


@pytest.fixture
def cluster(network):
    """Made within the network, since it looks for free ports there."""
    yield from harness.run_cluster()


def soak(network, cluster, seconds, agents, storm_seconds, programs=harness.BIN):
    seed = int(os.environ.get("MESETA_SEED", random.randrange(1 << 32)))
    print("MESETA_SEED=%d" % seed, flush=True)
    world = World(network, cluster, seed, agents, programs)
    try:
        world.begin()
        if programs != harness.BIN:
            world.replace()
        end = time.monotonic() + seconds
        while True:
            world.storm(storm_seconds)
            world.calm()
            left = end - time.monotonic()
            if left <= 0:
                break
            # A leader is to grow old too.
            world.spares_masters = left < seconds / 2
        world.check_sizes()
        world.finish()
    except BaseException:
        logs = os.path.join(harness.ROOT, "build", "test", "soak-%d" % seed)
        os.makedirs(logs, exist_ok=True)
        for daemon in cluster.masters + cluster.agents:
            shutil.copy(daemon.log_path, logs)
        for node in world.zk.nodes if world.zk else ():
            shutil.copy(os.path.join(node.directory, "log"), os.path.join(logs, "zookeeper-%d.log" % node.number))
        print("%s\nWhole logs are in %s" % (traceback.format_exc(), logs), flush=True)
        raise
    finally:
        world.end()


def test_a_storm(network, cluster):
    soak(network, cluster, 0, 2, 15)


@pytest.mark.soak
def test_storms(programs, network, cluster):
    soak(network, cluster, float(os.environ.get("MESETA_SOAK_SECONDS", "3600")), 4, 40, programs)
