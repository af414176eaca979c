# SPDX-License-Identifier: Apache-2.0
"""Fills a secure cluster of the last release, restarts it with given programs, and runs the steps of a transcript on it."""

import json
import re

import released
from harness import find_port, find_task_ports, make_task, wait_for
from lib.transcripts import files, outputs
from lib.transcripts.volatile import Normalizer

METHODS = ("GET", "POST", "PUT", "PATCH", "DELETE")
HEADERS = ("Content-Type", "Location", "Marathon-Deployment-Id", "Meseta-Code", "Meseta-Warning-Codes")
TIMEOUT = 90
RETIRED = ("a4", "a5")  # fill.txt marks the first as gone, and makes the second unreachable. They need no door.
FRAMEWORK = {"name": "other", "roles": ["tools"], "capabilities": [{"type": "MULTI_ROLE"}], "checkpoint": True, "failover_timeout": 3600}
# A stored job of sbatch has the path of this program, which a package replaces. Only the agent's mount namespace sees the mount.
REPLACE_JOB_PROGRAM = 'mount --bind "$0/mesos-slurm-node" "$1/mesos-slurm-node" && shift && exec "$@"'


class Runner:
    """The node m1 has the master and the service. The agents a1 to a5 have host names that differ from their nodes' names."""

    def __init__(self, secure):
        self.secure, self.cluster = secure, secure.cluster
        self.former = self.cluster.programs = secure.programs = released.build()
        with open(self.cluster.path("group"), "a", encoding="utf-8") as file:
            file.write("transcript-students:x:41100:eve\n")
        secure.start(agents=0, services=True, master_flags={"hostname": "127.0.0.1", "allocation_interval": "100ms"},
                     service_flags={"mesos_role": "services"})
        self.variables = {"UNUSED": "127.0.0.1:%d" % find_port(), "PORT": str(find_port()), "TRANSCRIPTS": str(files.DIRECTORY)}
        for number in range(1, 6):
            self.add_agent(f"127.0.0.1{number}")
        self.daemons = {"master": secure.leader, "marathon": secure.service, **{node.name: node.agent for node in secure.machines[1:]}}
        self.scheduler = None

    def add_agent(self, address: str) -> None:
        node = self.secure.join("agent", address=address)
        if node.name not in RETIRED:
            node.start_door()
        node.start_agent(ip=address, hostname=address, attributes="node:" + node.name,
                         resources="cpus:16;gpus:0;mem:4096;disk:4096;ports:[%s]" % find_task_ports(),
                         docker_registry=self.cluster.path("registry"), docker_store_dir=self.cluster.path(node.name + "-images"))
        self.variables[node.name.upper()] = self.secure.wait_registered(node.agent)["id"]

    def start_framework(self) -> None:
        """Starts a second framework with a task on a2. Its scheduler then disconnects, so that it holds no offers."""
        self.scheduler = self.cluster.scheduler(self.secure.leader, **FRAMEWORK)
        offer = self.scheduler.take_offer(lambda one: one["agent_id"]["value"] == self.variables["A2"], TIMEOUT)
        self.scheduler.launch(offer, [make_task("echo began; exec sleep 9999", task_id="other-task")])
        self.scheduler.wait_update("other-task", "TASK_RUNNING", TIMEOUT)
        self.scheduler.close()

    def restart(self, programs: str) -> None:
        """Restarts the daemons from those programs, except on the retired nodes. The tasks keep running."""
        secure, service = self.secure, self.secure.service
        nodes = [node for node in secure.machines if node.name not in RETIRED]
        for name in RETIRED:
            secure[name].agent.stop()
        service.process.terminate()
        wait_for(lambda: service.process.poll() is not None, TIMEOUT, "the service to exit")
        self.cluster.programs = secure.programs = service.programs = programs
        for node in reversed(nodes):
            for daemon in node.master or node.agent, node.door:
                assert daemon.stop() == 0, daemon.read_log()
                daemon.programs = programs
        for node in nodes:
            node.start_door()
            if node.master:
                node.master.restart()
                secure.masters.wait_leader()
            else:
                node.agent.flags["launcher_dir"] = programs
                node.agent.prefix += ["sh", "-c", REPLACE_JOB_PROGRAM, programs, self.former]
                node.agent.start()
        for name in "a1", "a2":
            secure.wait_registered(secure[name].agent)
        wait_for(lambda: secure.leader.metrics()["master/slaves_connected"] == 3, TIMEOUT, "the drained agent")
        wait_for(service.launch().serves, TIMEOUT, "the service")
        self.scheduler.subscribe(suppressed_roles=FRAMEWORK["roles"])

    def list_volatile_names(self) -> dict[str, str]:
        ports = {daemon.address: "%s:<%s port>" % (daemon.address.split(":")[0], name) for name, daemon in self.daemons.items()}
        return {self.cluster.directory: "<cluster>", self.former: "<programs>", self.variables["UNUSED"]: "<unused address>", **ports}

    def run_command(self, step: files.Step):
        programs = self.secure.programs
        environment = {**self.variables, "TZ": "UTC", "PATH": f"{programs}:{programs}/slurm:/usr/sbin:/usr/bin:/sbin:/bin"}
        return self.secure.run(step.who, "bash", "-o", "pipefail", "-c", "umask 022; " + step.text,
                               environment=environment, timeout=TIMEOUT)

    def send_request(self, step: files.Step):
        text = re.sub(r"\$(A\d|UNUSED)", lambda found: self.variables[found[1]], step.text)
        daemon, path, body = re.fullmatch(r"(\w+)(/\S*) *(.*)", text).groups()
        return self.secure.request(step.who, step.kind, path, body or None, to=self.daemons[daemon],
                                   headers={"Content-Type": "application/json", "Accept": "application/json"})

    def call_master(self, step: files.Step) -> dict:
        """Sends the scheduler's call "TYPE CONTENT", and returns the next status update. It skips retries of earlier ones."""
        kind, content = step.text.split(" ", 1)
        earlier = {event["update"]["status"].get("uuid") for event in self.scheduler.events if event["type"] == "UPDATE"} - {None}
        self.scheduler.call(kind, **json.loads(content))
        event = self.scheduler.wait("UPDATE", lambda one: one["update"]["status"].get("uuid") not in earlier, TIMEOUT)
        return event["update"]["status"]

    def wait_until(self, step: files.Step) -> None:
        """Repeats "COMMAND ~ PATTERN" or "GET TARGET ~ PATTERN" until its output has the pattern."""
        command, pattern = step.text.split(" ~ ")
        probe = files.Step(step.section, step.who, "GET", command.removeprefix("GET "))

        def read():
            return self.send_request(probe).text if command.startswith("GET ") else self.run_command(probe).stdout
        wait_for(lambda: re.search(pattern, read(), re.S), TIMEOUT, lambda: f"{step.name}\n{read()}")

    def prepare(self, step: files.Step) -> None:
        """Runs a step that must succeed and is not recorded."""
        if step.kind == "until":
            self.wait_until(step)
        elif step.kind in METHODS:
            answer = self.send_request(step)
            assert answer.status < 300, f"{step.name}\n{answer.text}"
        else:
            done = self.run_command(step)
            assert done.returncode == 0, f"{step.name}\n{done.stdout}{done.stderr}"

    def observe(self, step: files.Step) -> dict:
        """Runs a step, and returns its entry. Prose is printed, to help with a failure."""
        if step.kind == "update":
            return {"status": self.call_master(step)}
        if step.kind == "status":
            answer = self.send_request(files.Step(step.section, step.who, *step.text.split(" ", 1)))
            return {"http": answer.status, "Content-Type": answer.headers.get("Content-Type")}
        if step.kind in METHODS:
            answer = self.send_request(step)
            entry = {"http": answer.status, **{name: answer.headers[name] for name in HEADERS if name in answer.headers}}
            if answer.status >= 400:
                print(step.name, answer.text.strip(), sep="\n    ")
            return entry | ({"json": outputs.parse_json(answer.text)} if "json" in entry.get("Content-Type", "") else {})
        done = self.run_command(step)
        if done.returncode != 0:
            print(step.name, done.stderr.strip(), sep="\n    ")
        return {"exit": done.returncode} | ({} if step.kind == "exit" else {step.kind: outputs.PARSERS[step.kind](done.stdout)})


def make_transcript(secure, programs: str) -> dict:
    """Returns what `programs` answer on a cluster that the release has filled."""
    runner, transcript = Runner(secure), {}
    for step in files.read_steps("fill.txt"):
        runner.prepare(step)
    runner.start_framework()
    runner.restart(programs)
    normalizer = Normalizer(runner.list_volatile_names())
    for step in files.read_steps("steps.txt"):
        if step.kind in ("do", "until"):
            runner.prepare(step)
        else:
            assert step.name not in transcript, "A section has this step twice: " + step.name
            transcript[step.name] = normalizer.normalize(runner.observe(step), step.name + " @ ")
    return transcript
