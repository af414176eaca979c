# SPDX-License-Identifier: Apache-2.0
"""An agent comes back with other certificates, keys, passwords, sockets or addresses. Our executors follow it. For other
executors it keeps the former way open, or it refuses to start."""

import base64
import json
import os
import socket
import subprocess

import pytest

import harness
import imaged
import pods
from harness import BIN, BUILD, make_task, wait_for
from registry import save
from test_docker import Engine, docker
from test_domain_socket import ask
from test_old_wire import make_told
from test_security import write_credentials

HERE = os.path.dirname(os.path.abspath(__file__))
CONTACT = ["MESOS_EXECUTOR_CONTACT", "MESOS_EXECUTOR_SOCKET"]


class World:
    """The master takes both TLS and plain connections. The test talks only to the master, so the agent may be locked in any way."""

    def __init__(self, cluster, certificates):
        self.cluster = cluster
        self.certificates = certificates
        self.master = cluster.start_master(environment=certificates.settings(SUPPORT_DOWNGRADE="true"), allocation_interval="20ms")
        self.scheduler = cluster.scheduler(self.master, checkpoint=True, failover_timeout=1000)
        self.agent = None
        self.running = []

    def tls(self, name="good", **more):
        return self.certificates.settings(name, VERIFY_IPADD="true", HOSTNAME_VALIDATION_SCHEME="openssl", **more)

    def write(self, name, text):
        with open(self.cluster.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        return self.cluster.path(name)

    def start(self, start_agent=None, **flags):
        self.agent = (start_agent or self.cluster.start_agent)(wait=False, resources="cpus:8;mem:4096;disk:1024", **flags)
        self.wait_start()

    def wait_start(self):
        wait_for(lambda: "egistered with master" in self.agent.read_log() or not self.agent.is_running(), 30, "the agent")

    def launch(self, task):
        self.scheduler.launch(self.scheduler.take_offer(), [task], refuse_seconds=0)
        self.scheduler.wait_update(pods.id_of(task), "TASK_RUNNING")
        self.running.append(pods.id_of(task))

    def launch_in_pod(self, **fields):
        task = make_task("sleep 1000", **fields)
        pods.launch(self.scheduler, [task], pods.make_executor(self.scheduler, "pod"))
        self.scheduler.wait_update(pods.id_of(task), "TASK_RUNNING")
        return pods.id_of(task)

    def launch_foreign(self, habits):
        executor = {"executor_id": {"value": "foreign"},
                    "command": {"value": "exec /usr/bin/python3 %s/surviving_executor.py %s" % (HERE, habits)}}
        self.launch(make_task(executor=executor, data=base64.b64encode(json.dumps({"evidence": "."}).encode()).decode()))

    def kill(self, task_id):
        self.scheduler.kill(task_id)
        status = self.scheduler.wait_end(task_id)
        assert (status["state"], status["source"]) == ("TASK_KILLED", "SOURCE_EXECUTOR"), status

    def restart(self, environment, flags):
        assert self.agent.stop() in (0, 1)
        os.truncate(self.agent.log_path, 0)
        self.agent.environment = self.agent.environment if environment is None else environment
        self.agent.flags = {**self.agent.flags, **flags}
        self.agent.start()
        self.wait_start()

    def change(self, environment=None, **flags):
        """All executors come back."""
        self.restart(environment, flags)
        log = self.agent.read_log()
        assert self.agent.is_running() and "un-reregistered" not in log, log
        [framework] = self.master.state()["frameworks"]
        assert set(self.running) <= {task["id"] for task in framework["tasks"] if task["state"] == "TASK_RUNNING"}

    def refuse(self, text, environment=None, **flags):
        former = self.agent.environment, self.agent.flags
        self.restart(environment, flags)
        log = self.agent.read_log()
        self.agent.environment, self.agent.flags = former
        assert self.agent.process.poll() == 1 and text in log and "No task was harmed" in log, log

    def find_folders(self):
        return [entry.path for entry in os.scandir(os.path.join(self.agent.flags["runtime_dir"], "executors")) if entry.is_dir()]

    def finish(self):
        for task_id in self.running:
            self.kill(task_id)


@pytest.fixture(name="world")
def make_world(cluster, certificates):
    return World(cluster, certificates)


def passwords(world):
    return {"http_credentials": write_credentials(world.cluster), "authenticate_http_readonly": True,
            "authenticate_http_readwrite": True}


def make_changes(world, kind):
    """The agent's first settings, and then each change: its environment, or None for the same, and its flags."""
    strict = world.tls(REQUIRE_CERT="true")
    return {
        "logins": [({}, {}), (None, passwords(world)), (None, {"authenticate_http_executors": True}),
                   (None, {"jwt_secret_key": world.write("key", "one")}), (None, {"jwt_secret_key": world.write("new", "two")})],
        "sockets": [({}, {"http_executor_domain_sockets": True}), (None, {"domain_socket_location": world.cluster.path("moved")}),
                      (None, {"http_executor_domain_sockets": False}), (None, {"http_executor_domain_sockets": True})],
        "certificates": [(strict, {}), (world.tls("other-ca", REQUIRE_CERT="true"), {}), ({}, {})],
        "encryption": [({}, {}), (strict, {}), ({}, {})],
    }[kind]


def make_library_task(world):
    """For the example executor of our libmesos, which runs a task's name."""
    library = os.path.join(BUILD, "src", "tools", "libmesos")
    executor = {"executor_id": {"value": "library"}, "command": {"value": "exec %s/example-executor" % library}}
    return make_task(executor=executor, name="sleep 1000")


@pytest.mark.root
@pytest.mark.parametrize("kind", ["logins", "sockets", "certificates", "encryption"])
def test_our_executors_follow(cluster, world, kind):
    (environment, flags), *changes = make_changes(world, kind)
    save(cluster.path("images"), "plain", [imaged.make_base()])
    world.start(lambda **more: imaged.start_agent(cluster, world.master, cluster.path("images"), **more),
                environment=environment, **flags, **Engine(cluster).flags)
    world.launch(make_task({"value": "sleep 1000", "user": "nobody"}))
    world.launch(make_task({"value": "sleep 1000", "user": "nobody"}, container=imaged.image("plain")))
    world.launch(make_task("sleep 1000", container=docker()))
    world.launch(make_library_task(world))
    world.running.append(world.launch_in_pod())
    for environment, flags in changes:
        world.change(environment, **flags)
        world.kill(world.launch_in_pod())
    world.finish()
    world.scheduler.teardown()
    wait_for(lambda: not world.find_folders(), 20, "the folders to go")


@pytest.mark.root
def test_a_token_is_for_its_executor_alone(cluster, world):
    world.start(environment=world.tls(REQUIRE_CERT="true"), jwt_secret_key=world.write("key", "one"))
    world.launch(make_task({"value": "env > env; sleep 1000", "user": "nobody"}, task_id="e"))
    former = harness.find_token("e")
    world.change({}, jwt_secret_key=world.write("key", "two"), authenticate_http_executors=True)
    [folder] = world.find_folders()
    assert [subprocess.run(["cat", folder + "/contact"], user=user, group="daemon", capture_output=True,
                           check=False).returncode for user in ("nobody", "daemon")] == [0, 1]
    assert world.agent.post("/api/v1/executor", {}, headers={"Authorization": "Bearer " + former}).status == 401
    # The agent asks nobody else for a login, but its token socket does.
    assert world.agent.post("/api/v1", {"type": "GET_STATE"}).status == 200
    assert ask(os.path.dirname(folder) + "/agent.sock", "POST", "/api/v1", {"type": "GET_STATE"})[0] == 401
    with open(os.path.join(cluster.sandbox(world.agent, world.scheduler.framework_id, "e"), "env"), encoding="utf-8") as file:
        assert not {line.split("=")[0] for line in file} & {*CONTACT, "MESOS_EXECUTOR_AUTHENTICATION_TOKEN"}
    world.finish()


def test_another_executor_keeps_its_token_and_socket(cluster, world):
    path = cluster.path("first")
    world.start(http_executor_domain_sockets=True, domain_socket_location=path)
    world.launch_foreign("token socket")
    world.change(authenticate_http_executors=True, jwt_secret_key=world.write("key", "new"), domain_socket_location=cluster.path("moved"))
    world.change(world.tls(REQUIRE_CERT="true"), http_executor_domain_sockets=False)
    world.finish()
    world.scheduler.teardown()
    wait_for(lambda: not os.path.exists(path), what="the former socket to go")


@pytest.mark.parametrize("launch", [lambda world: world.launch_foreign(""), lambda world: world.launch(make_told("run"))],
                         ids=["http", "driver"])
def test_what_locks_out_a_plain_executor_is_refused(world, launch):
    world.start()
    launch(world)
    world.refuse("it shows no token, and --authenticate_http_executors is set", authenticate_http_executors=True)
    world.refuse("it speaks no TLS, and LIBPROCESS_SSL_SUPPORT_DOWNGRADE is not set", world.tls())
    world.refuse("the agent's address was 127.0.0.1, and is 127.0.0.2", ip="127.0.0.2")
    world.change(**passwords(world))
    world.finish()


def test_what_locks_out_an_executor_with_tls_is_refused(world):
    world.start(environment=world.tls(VERIFY_SERVER_CERT="true"))
    world.launch_foreign("tls")
    world.refuse("it speaks only TLS, which is turned off", {})
    world.refuse("it has no certificate, and LIBPROCESS_SSL_REQUIRE_CLIENT_CERT is set", world.tls(REQUIRE_CERT="true"))
    world.refuse("it trusts the CA /CN=authority", world.tls("other-ca"))
    world.change(world.tls(world.certificates.sign("renewed")))
    world.finish()


def test_a_certificate_that_counts_no_more(world):
    with open(world.certificates.ca, encoding="ascii") as one, open(world.certificates.other_ca, encoding="ascii") as other:
        both = world.write("both", one.read() + other.read())
    world.start(environment=world.tls(REQUIRE_CERT="true", CA_FILE=both), executor_environment_variables=json.dumps(world.tls("other-ca")))
    world.launch_foreign("tls")
    world.change()
    world.refuse("the certificate that it holds is refused: self-signed", world.tls(REQUIRE_CERT="true"))
    world.restart(world.tls(REQUIRE_CERT="true"), {"strict": False, "executor_reregistration_timeout": "100ms"})
    assert world.scheduler.wait_end(world.running[0])["reason"] == "REASON_EXECUTOR_REREGISTRATION_TIMEOUT"


def test_executors_of_an_earlier_release(cluster, world):
    """Such a release gives them no contact file and no token, and writes no notes."""
    os.mkdir(cluster.path("programs"))
    for name in os.listdir(BIN):
        if name not in ("mesos-executor", "mesos-default-executor"):
            os.symlink(os.path.join(BIN, name), cluster.path("programs", name))
            continue
        os.chmod(world.write("programs/" + name, '#!/bin/sh\nunset %s MESOS_EXECUTOR_AUTHENTICATION_TOKEN\nexec %s/%s "$@"\n' % (
            " ".join(CONTACT), BIN, name)), 0o755)
    world.start(launcher_dir=cluster.path("programs"), http_executor_domain_sockets=True)
    world.launch(make_task("sleep 1000"))
    world.running.append(world.launch_in_pod())
    subprocess.run(["rm", "-r", os.path.join(world.agent.flags["runtime_dir"], "executors")], check=True)
    world.refuse("it has no token to start and kill tasks with", **passwords(world))
    world.refuse("would lock out 2 running executors", authenticate_http_executors=True)
    world.change(http_executor_domain_sockets=False)
    world.finish()


@pytest.mark.root
def test_a_custom_executor_in_docker_has_its_folder(cluster, world):
    engine = Engine(cluster)
    world.start(**engine.flags)
    executor = {"executor_id": {"value": "e"}, "command": {"value": "exit 1"}, "container": docker()}
    world.scheduler.launch(world.scheduler.take_offer(), [make_task(task_id="t", executor=executor)])
    world.scheduler.wait_end("t")
    container = os.path.basename(os.path.realpath(cluster.sandbox(world.agent, world.scheduler.framework_id, "e")))
    assert "%s/executors/%s:/mnt/mesos/agent/contact:ro" % (world.agent.flags["runtime_dir"], container) in engine.words("run")


def test_a_token_that_changes_during_a_call(cluster):
    """A starting agent listens before it has written the contact files."""
    with socket.create_server(("127.0.0.1", 0)) as agent:
        agent.settimeout(10 * harness.PATIENCE)
        executor = cluster.popen([os.path.join(BIN, "mesos-executor")], stderr=subprocess.DEVNULL, env={
            "MESOS_FRAMEWORK_ID": "f", "MESOS_EXECUTOR_ID": "e", "MESOS_AGENT_ENDPOINT": "127.0.0.1:%d" % agent.getsockname()[1],
            "MESOS_EXECUTOR_AUTHENTICATION_TOKEN": "old", "MESOS_EXECUTOR_CONTACT": cluster.directory})
        for token in b"old", b"new":
            with agent.accept()[0] as call, call.makefile("rb") as request:
                assert b"Authorization: Bearer %s\r\n" % token in list(iter(request.readline, b"\r\n"))
                with open(cluster.path("contact"), "wb") as file:
                    file.write(b"MESOS_EXECUTOR_AUTHENTICATION_TOKEN=new\0")
                call.sendall(b"HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n")
                request.read()
        executor.wait(30 * harness.PATIENCE)  # the second refusal is final
