# SPDX-License-Identifier: Apache-2.0
"""Secrets of tasks: in their environment and as files, given as they are or looked up by the operator's program."""

import base64
import http.server
import json
import os
import ssl
import subprocess
import threading

import pytest

import leftovers
from harness import ROOT, make_task, scalar

EXAMPLES = os.path.join(ROOT, "packaging", "secrets")
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="mounts need root")


def value(text):
    return {"type": "VALUE", "value": {"data": base64.b64encode(text.encode()).decode()}}


def reference(name, key=None):
    return {"type": "REFERENCE", "reference": {"name": name, **({"key": key} if key else {})}}


def variable(name, secret):
    return {"name": name, "type": "SECRET", "secret": secret}


def command(text, *variables):
    return {"value": text, "environment": {"variables": list(variables)}}


def volume(path, secret, mode="RO"):
    return {"container_path": path, "mode": mode, "source": {"type": "SECRET", "secret": secret}}


def resolver(cluster, script):
    path = cluster.path("resolver")
    with open(path, "w", encoding="utf-8") as file:
        file.write("#!/bin/sh\n" + script)
    os.chmod(path, 0o755)
    return path


def encoded(text):
    return '{"data":"%s"}' % base64.b64encode(text.encode()).decode()


def run(scheduler, task):
    """Its end, and its output."""
    scheduler.launch(scheduler.take_offer(), [task])
    return scheduler.wait_end(task["task_id"]["value"])


def read_output(cluster, agent, scheduler, task):
    with open(cluster.sandbox(agent, scheduler.framework_id, task["task_id"]["value"]) + "/stdout", encoding="utf-8") as file:
        return file.read()


def find_text(directory, text):
    """Files beneath it that hold the text, with their permissions."""
    found = subprocess.run(["grep", "-rlaF", text, directory], capture_output=True, encoding="utf-8", check=False)
    return found.stdout.split()


def test_variables(cluster, master):
    """One that is given, one that is looked up; nobody else comes to see them."""
    agent = cluster.start_agent(secret_resolver=resolver(
        cluster, "read question; echo \"$question\" >> %s; echo '%s'\n" % (cluster.path("asked"), encoded("looked up-7f3a"))))
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=100)
    task = make_task(command("echo $GIVEN, $FOUND; until [ -e go ]; do sleep 0.05; done",
                             variable("GIVEN", value("given-7f3a")), variable("FOUND", reference("db/password", "x"))))
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    with open(cluster.path("asked"), encoding="utf-8") as file:
        assert [json.loads(line) for line in file] == [reference("db/password", "x")]
    shown = [daemon.get("/state").text for daemon in (master, agent)]
    shown += [daemon.post("/api/v1", {"type": kind}).text for daemon in (master, agent)
              for kind in ("GET_STATE", "GET_TASKS", "GET_EXECUTORS", "GET_FRAMEWORKS")]
    shown += [daemon.read_log() for daemon in (master, agent)]
    shown += leftovers.find_descendants().values()  # their command lines
    secrets = ["7f3a", base64.b64encode(b"given-7f3a").decode()]
    assert not [text for text in shown for secret in secrets if secret in text]
    # What the agent keeps to find the task again is for its owner alone.
    meta = os.path.join(agent.flags["work_dir"], "meta")
    for path in [path for secret in secrets for path in find_text(meta, secret)]:
        assert os.stat(path).st_mode & 0o077 == 0 or any(
            os.stat(path[:end]).st_mode & 0o077 == 0 for end in range(len(meta), len(path)) if path[end] == "/"), path
    agent.stop()
    agent.restart()
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, task["task_id"]["value"]), "go"), "w",
              encoding="utf-8"):
        pass
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    assert read_output(cluster, agent, scheduler, task) == "given-7f3a, looked up-7f3a\n"


def test_task_groups(cluster, master):
    agent = cluster.start_agent(secret_resolver=resolver(cluster, "echo '%s'\n" % encoded("b")))
    scheduler = cluster.scheduler(master)
    offer = scheduler.take_offer()
    task = make_task(command("echo $A$B > out", variable("A", value("a")), variable("B", reference("b"))),
                     agent_id=offer["agent_id"])
    executor = {"type": "DEFAULT", "executor_id": {"value": "pod"}, "framework_id": {"value": scheduler.framework_id},
                "resources": [scalar("cpus", 0.1), scalar("mem", 32), scalar("disk", 10)]}
    scheduler.accept([offer], [{"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": {"tasks": [task]}}}])
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    sandbox = cluster.sandbox(agent, scheduler.framework_id, "pod")
    with open(os.path.join(sandbox, "tasks", task["task_id"]["value"], "out"), encoding="utf-8") as file:
        assert file.read() == "ab\n"


@needs_root
def test_files(cluster, master):
    """In memory, for the task's user alone, and gone with it."""
    agent = cluster.start_agent(launcher="linux", isolation="filesystem/linux,volume/secret",
                                secret_resolver=resolver(cluster, "echo '%s'\n" % encoded("looked up-7f3a")))
    scheduler = cluster.scheduler(master)
    task = make_task({"value": "cat in/it there; stat -c '%U %a' there; stat -f -c %T there; echo x > there; id -un",
                      "user": "nobody"},
                     container={"type": "MESOS", "volumes": [
                         volume("in/it", value("given-7f3a\n")), volume("there", reference("x"), "RW")]})
    assert run(scheduler, task)["state"] == "TASK_FINISHED"
    output = read_output(cluster, agent, scheduler, task).replace("looked up-7f3a", "looked up-7f3a\n")
    assert output.split("\n")[:3] == ["given-7f3a", "looked up-7f3a", "nobody 600"], output
    assert output.split("\n")[3] in ("ramfs", "tmpfs") and output.endswith("nobody\n")
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task["task_id"]["value"])
    assert os.path.getsize(os.path.join(sandbox, "in/it")) == 0


@pytest.mark.parametrize("script,why", [
    ("echo no such secret >&2; exit 3", "it ended with status 3"), ("echo '{\"data\":1}'", "its answer is not"),
    ("cat /dev/zero", "its answer is longer"), ("echo '{\"data\":\"AGE=\"}'", "the secret has a null byte")],
    ids=["failure", "nonsense", "without end", "null byte"])
def test_a_resolver_that_fails(cluster, master, script, why):
    agent = cluster.start_agent(secret_resolver=resolver(cluster, script + "\n"))
    scheduler = cluster.scheduler(master)
    status = run(scheduler, make_task(command("true", variable("A", reference("db")))))
    assert status["state"] == "TASK_FAILED" and "'db' was not resolved: " + why in status["message"], status
    assert agent.get("/health").status == 200
    if "exit 3" in script:
        assert "no such secret" in agent.read_log()


@pytest.mark.rest
def test_a_slow_resolver_holds_up_nobody(cluster, master):
    agent = cluster.start_agent(secret_resolver=resolver(cluster, "sleep 100\n"))
    scheduler = cluster.scheduler(master)
    slow = make_task(command("true", variable("A", reference("db"))))
    quick = make_task("true")
    scheduler.launch(scheduler.take_offer(), [slow, quick])
    assert scheduler.wait_end(quick["task_id"]["value"])["state"] == "TASK_FINISHED"
    assert agent.get("/health").status == 200
    status = scheduler.wait_end(slow["task_id"]["value"], timeout=30)
    assert status["state"] == "TASK_FAILED" and "did not answer within 15 s" in status["message"]


def test_without_a_resolver(scheduler):
    status = run(scheduler, make_task(command("true", variable("A", reference("db")))))
    assert status["state"] == "TASK_FAILED" and "this agent has no --secret_resolver" in status["message"]


@pytest.mark.parametrize("secret,why", [
    ({"type": "VALUE"}, "must have the 'value' field set"), ({"type": "REFERENCE"}, "must have the 'reference' field set"),
    (value("a\0b"), "null bytes")])
def test_what_is_no_secret(scheduler, secret, why):
    status = run(scheduler, make_task(command("true", variable("A", secret))))
    assert status["state"] == "TASK_ERROR" and why in status["message"], status


@pytest.mark.parametrize("field", ["health_check", "check"])
def test_checks_have_none_of_their_own(scheduler, field):
    """They would be missing, without a word."""
    inner = command("true", variable("A", value("x")))
    check = {"type": "COMMAND", "command": inner if field == "health_check" else {"command": inner}}
    status = run(scheduler, make_task("true", **{field: check}))
    assert status["state"] == "TASK_ERROR" and "'A' is a secret" in status["message"], status


# ---- the examples ----

def ask(program, question, **variables):
    ended = subprocess.run([os.path.join(EXAMPLES, program)], input=json.dumps(question), capture_output=True,
                           encoding="utf-8", env={"PATH": os.environ["PATH"], **variables}, timeout=60, check=False)
    return base64.b64decode(json.loads(ended.stdout)["data"]).decode() if ended.returncode == 0 else ended.stderr.strip()


def test_secrets_from_files(cluster):
    root = cluster.path("secrets")
    os.makedirs(os.path.join(root, "db"))
    with open(os.path.join(root, "db", "password"), "w", encoding="utf-8") as file:
        file.write("hunter2\n")
    with open(cluster.path("outside"), "w", encoding="utf-8") as file:
        file.write("not for them")
    for question in reference("db/password"), reference("db", "password"):
        assert ask("secrets-from-files", question, MESOS_SECRETS=root) == "hunter2"
    for saved, secret in [("pé\r\n".encode(encoding), "pé") for encoding in ("utf-8", "utf-8-sig", "utf-16")] + [
            (b" a\r\nb \n\n", " a\r\nb \n"), (b"a\r", "a\r")]:
        with open(os.path.join(root, "saved"), "wb") as file:
            file.write(saved)
        assert ask("secrets-from-files", reference("saved"), MESOS_SECRETS=root) == secret
    for name in "../outside", "none", "db", "/etc/passwd":
        assert "no such file" in ask("secrets-from-files", reference(name), MESOS_SECRETS=root)


def test_secrets_from_vault(cluster, master, certificates):
    """A server that answers as Vault does, and the agent that asks it."""
    class Vault(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            path = "/v1/secret/data/" + {None: "team/db", "admin/shop": "shop/db"}[self.headers["X-Vault-Namespace"]]
            found = self.path == path and self.headers["X-Vault-Token"] == "t0ken"
            body = json.dumps({"data": {"data": {"password": "hunter2", "value": "plain"}, "metadata": {"version": 1}}}
                              if found else {"errors": ["permission denied"]}).encode()
            self.send_response(200 if found else 403)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Vault)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificates.path("good.crt"), certificates.path("good.key"))
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    token = cluster.path("token")
    with open(token, "w", encoding="utf-8") as file:
        file.write("t0ken\n")
    variables = {"VAULT_ADDR": "https://127.0.0.1:%d" % server.server_port, "VAULT_TOKEN_FILE": token, "VAULT_CACERT": certificates.ca}
    try:
        assert ask("secrets-from-vault", reference("team/db"), **variables) == "plain"
        assert ask("secrets-from-vault", reference("shop/db"), VAULT_NAMESPACE="admin/shop", **variables) == "plain"
        assert "CERTIFICATE_VERIFY_FAILED" in ask("secrets-from-vault", reference("team/db"), **{**variables, "VAULT_CACERT": certificates.other_ca})
        assert "403" in ask("secrets-from-vault", reference("other"), **variables)
        assert "'none' is missing" in ask("secrets-from-vault", reference("team/db", "none"), **variables)
        assert "'VAULT_ADDR' is missing" in ask("secrets-from-vault", reference("team/db"))
        agent = cluster.start_agent(secret_resolver=os.path.join(EXAMPLES, "secrets-from-vault"), environment=variables)
        scheduler = cluster.scheduler(master)
        task = make_task(command("echo $A", variable("A", reference("team/db", "password"))))
        assert run(scheduler, task)["state"] == "TASK_FINISHED"
        assert read_output(cluster, agent, scheduler, task) == "hunter2\n"
    finally:
        server.shutdown()
        server.server_close()
