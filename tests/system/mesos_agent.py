# SPDX-License-Identifier: Apache-2.0
"""A stopped agent of Apache Mesos whose tasks still run.

mesos_agent.tar.gz has the `meta` of the work_dir and the `containers` of the runtime_dir that the official Mesos 1.11.0 left
after SIGTERM. Its executors were: c1 and v1 (commands; v1 has the volume vol1), old-o1 (custom, task o1), all three on the old
driver; http-exec (task h1) and the pod pod-p1 (tasks p1-a and p1-b) on HTTP. s2 has finished, with three updates that wait for
an acknowledgement. s1 and c2 are over. The status of operation op3 is not acknowledged.

Shells stand in for the containers' processes, and threads of the test speak for the executors.
"""

import base64
import glob
import json
import os
import shutil
import signal
import struct
import subprocess
import tarfile
import time
import uuid

import harness
import old_wire
import raw_protobuf

AGENT_ID = "56a83303-17c8-48b4-bcb7-fd4f86abac04-S0"
FRAMEWORK_ID = "56a83303-17c8-48b4-bcb7-fd4f86abac04-0000"
TASKS = {"c1": "c1", "v1": "v1", "o1": "old-o1", "h1": "http-exec", "p1-a": "pod-p1", "p1-b": "pod-p1"}  # those that run
NESTED = {"p1-a": "c5ff27ef-a5eb-480f-8d35-207049bba5e7", "p1-b": "02c35907-27e8-4dd8-a4f7-de600e0a4725"}
DRIVERS = ("c1", "v1", "old-o1")
# As Mesos' helper does, it stays as the parent, and writes the status to a file that it has open.
HELPER = 'exec 3>"$1"; sh -c "$2"; printf %d $(($? << 8)) >&3'
FIRST = "trap 'exit 42' TERM; read status <>end; exit $status"


def read(path, mode="r"):
    with open(path, mode) as file:  # pylint: disable=unspecified-encoding
        return file.read()


def write(path, data):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(data if isinstance(data, bytes) else str(data).encode())


def read_messages(path):
    """Each as {field number: [values]}."""
    data, found = read(path, "rb"), []
    while data:
        size, = struct.unpack("=I", data[:4])
        found.append(raw_protobuf.decode(data[4:4 + size]))
        data = data[4 + size:]
    return found


def change_message(path, **fields):
    """Sets fields of a file's message: change_message(path, _8=5051)."""
    message, = read_messages(path)
    message.update({int(name[1:]): [value] for name, value in fields.items()})
    data = raw_protobuf.encode([(number, value) for number, values in message.items() for value in values])
    write(path, struct.pack("=I", len(data)) + data)


def make_status(task_id, state):
    return {"task_id": {"value": task_id}, "state": state, "source": "SOURCE_EXECUTOR", "timestamp": time.time(),
            "uuid": base64.b64encode(uuid.uuid4().bytes).decode(), "agent_id": {"value": AGENT_ID}}


def name_executor(executor_id):
    return {"framework_id": {"value": FRAMEWORK_ID}, "executor_id": {"value": executor_id}}


class Driver(old_wire.Process):
    """An executor on Mesos' libmesos that has no news."""

    def __init__(self, executor_id):
        super().__init__("executor(1)")
        self.ids, self.agent = name_executor(executor_id), None

    def take(self, sender, short, message):
        super().take(sender, short, message)
        if short == "ReconnectExecutorMessage":
            self.agent = sender
            for link in self.links.values():
                link.close()
            self.links.clear()
            try:
                self.send(sender, "ReregisterExecutorMessage", **self.ids)
            except OSError:
                pass  # the agent was killed

    def make_registration(self, agent):
        return old_wire.make_request(agent, "mesos.internal.ReregisterExecutorMessage",
                                     old_wire.encode("ReregisterExecutorMessage", **self.ids), self.pid)

    def tell(self, task_id, state):
        status = make_status(task_id, state)
        self.send(self.agent, "StatusUpdateMessage", pid=self.pid, update={
            **self.ids, "slave_id": status["agent_id"], "timestamp": status["timestamp"], "uuid": status["uuid"], "status": status})


class MesosAgent:
    def __init__(self, cluster, master):
        self.cluster, self.master = cluster, master
        self.directory = cluster.path("mesos")
        self.work_dir, self.runtime_dir = self.directory + "/work", self.directory + "/run"
        self.meta = "%s/meta/slaves/%s" % (self.work_dir, AGENT_ID)
        self.processes, self.sandboxes, self.folders, self.drivers, self.streams = {}, {}, {}, {}, {}
        with tarfile.open(os.path.join(os.path.dirname(__file__), "mesos_agent.tar.gz")) as archive:
            for member in archive:
                path = os.path.join(self.directory, member.name)
                if member.isdir():
                    os.makedirs(path, exist_ok=True)
                elif member.issym():
                    os.symlink(member.linkname.replace("/var/lib/mesos", self.work_dir), path)
                else:
                    write(path, archive.extractfile(member).read())
        port = harness.find_port()
        self.flags = {"work_dir": self.work_dir, "runtime_dir": self.runtime_dir, "port": port, "hostname": "agent1.example",
                      "attributes": "rack:a;zone:z1", "resources": "cpus:8;mem:4096;disk:4096;ports:[31000-32000]",
                      "executor_reregistration_timeout": "10mins", "registration_backoff_factor": "10ms"}
        self.address = "127.0.0.1:%d" % port
        self.agent = None
        change_message(self.meta + "/slave.info", _8=port)
        write(self.work_dir + "/meta/boot_id", read("/proc/sys/kernel/random/boot_id").strip())
        write(self.work_dir + "/volumes/roles/mv/vol1/file", "kept")
        write(self.run_of("s2") + "/pids/forked.pid", 1 << 22)
        for executor_id in set(TASKS.values()):
            self.start_executor(executor_id, executor_id in DRIVERS)
        for task_id, name in NESTED.items():
            self.start_process(task_id, "%s/containers/%s" % (self.sandboxes["pod-p1"], name),
                               "%s/containers/%s" % (self.folders["pod-p1"], name))

    def folder_of(self, executor_id, framework_id=FRAMEWORK_ID):
        return "%s/frameworks/%s/executors/%s" % (self.meta, framework_id, executor_id)

    def run_of(self, executor_id, framework_id=FRAMEWORK_ID):
        return os.path.realpath(self.folder_of(executor_id, framework_id) + "/runs/latest")

    def container_of(self, executor_id):
        return os.path.basename(self.sandboxes[executor_id])

    def start_process(self, name, sandbox, folder, **more):
        os.makedirs(sandbox, exist_ok=True)
        os.makedirs(folder, exist_ok=True)
        os.mkfifo(sandbox + "/end")
        variables = {"PATH": os.environ["PATH"], "MESOS_SANDBOX": sandbox, "MESOS_EXECUTOR_ID": name,
                     "MESOS_SLAVE_PID": "slave(1)@" + self.address, **more}
        process = self.cluster.popen(["sh", "-c", HELPER, "helper", folder + "/status", FIRST], cwd=sandbox, env=variables,
                                     start_new_session=True)
        write(folder + "/pid", process.pid)
        self.processes[name], self.sandboxes[name], self.folders[name] = process, sandbox, folder
        harness.wait_for(lambda: self.is_waiting(name), what="the first process of " + name)
        return process.pid

    def is_waiting(self, name):
        pid = self.processes[name].pid
        children = read("/proc/%d/task/%d/children" % (pid, pid)).split()
        return children and os.path.realpath("/proc/%s/fd/0" % children[0]).endswith("/end")

    def start_executor(self, executor_id, is_driver, **variables):
        run = self.run_of(executor_id)
        pid = self.start_process(executor_id, run.replace("/meta/", "/"), self.runtime_dir + "/containers/" + os.path.basename(run),
                                 **variables)
        write(run + "/pids/forked.pid", pid)
        if is_driver:
            self.drivers[executor_id] = Driver(executor_id)
            write(run + "/pids/libprocess.pid", self.drivers[executor_id].pid)

    def restart_with(self, executor_id, **variables):
        self.end(executor_id)
        os.unlink(self.sandboxes[executor_id] + "/end")
        self.start_executor(executor_id, False, **variables)

    def add_command(self, task_id):
        """One more task like c1."""
        container, folder = str(uuid.uuid4()), self.folder_of(task_id)
        run = "%s/runs/%s" % (folder, container)
        shutil.copytree(self.run_of("c1") + "/tasks/c1", "%s/tasks/%s" % (run, task_id))
        os.symlink(run, folder + "/runs/latest")
        for name in "executor.info", "executor_generated_for_command_task":
            shutil.copy("%s/%s" % (self.folder_of("c1"), name), folder)
        named = [(1, task_id)]
        change_message(folder + "/executor.info", _1=named)
        change_message("%s/tasks/%s/task.info" % (run, task_id), _2=named, _7=[(1, "mem"), (2, 0), (3, b"\x09" + struct.pack("<d", 1)),
                                                                               (11, [(1, "*")])])
        mark = uuid.uuid4().bytes
        update = raw_protobuf.encode([(1, [(1, FRAMEWORK_ID)]), (4, [(1, named), (2, 1), (9, 2)]), (6, mark)]) + b"\x29" + bytes(8)
        records = [raw_protobuf.encode(record) for record in ([(1, 0), (2, update)], [(1, 1), (3, mark)])]
        write("%s/tasks/%s/task.updates" % (run, task_id), b"".join(struct.pack("=I", len(one)) + one for one in records))
        self.start_executor(task_id, True)

    def end(self, name, status=0):
        """Lets that container's first process exit, unless the agent has killed it."""
        with open(self.sandboxes[name] + "/end", "r+b", buffering=0) as pipe:
            pipe.write(b"%d\n" % status)
            self.processes[name].wait(10 * harness.PATIENCE)

    def all_run(self):
        return all(process.poll() is None for process in self.processes.values())

    def list_files(self):
        return {(os.path.join(folder, name), os.lstat(os.path.join(folder, name)).st_ctime_ns)
                for folder, folders, files in os.walk(self.directory) for name in folders + files}

    def would_start(self):
        """Whether Mesos' agent would start here. It refuses if one of these is a link that leads nowhere."""
        return all(os.path.exists(self.work_dir + "/meta/" + name) for name in ("slaves/latest", "resources/resources_and_operations.state"))

    # ---- our agent ----

    def make_agent(self, **flags):
        """Our agent with Mesos' flags, not started."""
        if self.agent is None:
            self.agent = harness.Daemon(self.cluster, "agent", "mesos-agent", {
                "ip": "127.0.0.1", "master": self.master.address, "launcher": "posix", "cgroups_root": self.cluster.cgroups_root,
                "fetcher_cache_dir": self.cluster.path("fetch"), **self.flags})
            self.cluster.agents.append(self.agent)
        self.agent.flags.update(flags)
        return self.agent

    def call(self, *words, environment=None):
        """Runs our agent's program to its end. Later words win over Mesos' flags."""
        names = [word.split("=")[0] for word in words]
        command = [word for word in self.make_agent().command() if word.split("=")[0] not in names]
        return subprocess.run(command + list(words), capture_output=True, text=True, timeout=30 * harness.PATIENCE, check=False,
                              env={**os.environ, **(environment or {})})

    def take_over(self, headers=None, **flags):
        """Starts our agent, lets the executors come back, and waits until it has registered."""
        agent = self.make_agent(**flags)
        harness.wait_for(lambda: not self.cluster.find_registration(agent, self.master), what="the master to miss the former agent")
        agent.restart()
        for executor_id in "http-exec", "pod-p1":
            if self.processes[executor_id].poll() is None:
                self.subscribe(executor_id, (headers or {}).get(executor_id, {}))
        assert self.cluster.wait_registered(agent, self.master, 60)["id"] == AGENT_ID
        return agent

    def subscribe(self, executor_id, headers):
        if executor_id in self.streams:
            self.streams[executor_id].close()
        stream = self.streams[executor_id] = harness.Stream(
            self.address, "/slave(1)/api/v1/executor", json.dumps({"type": "SUBSCRIBE", "subscribe": {}, **name_executor(executor_id)}),
            {"Content-Type": "application/json", "Accept": "application/json", **headers})
        assert stream.status == 200, stream.error_text
        assert json.loads(stream.next(10 * harness.PATIENCE))["type"] == "SUBSCRIBED"

    def make_scheduler(self):
        kinds = "MULTI_ROLE", "RESERVATION_REFINEMENT", "PARTITION_AWARE", "TASK_KILLING_STATE"
        return self.cluster.scheduler(self.master, id={"value": FRAMEWORK_ID}, name="example", principal="p", checkpoint=True,
                                      failover_timeout=3600, roles=["*", "mv"], capabilities=[{"type": kind} for kind in kinds])

    def nested_id(self, task_id):
        return {"value": NESTED[task_id], "parent": {"value": self.container_of("pod-p1")}}

    def close(self):
        for process in self.processes.values():
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
        for one in *self.drivers.values(), *self.streams.values():
            one.close()
        for path in glob.glob(self.work_dir + "/slaves/*/frameworks/*/executors/*/runs/*"):
            write(path + "/go", "")  # tasks that our agent started
