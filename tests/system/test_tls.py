# SPDX-License-Identifier: Apache-2.0
"""Clusters that speak TLS, with certificates made on the spot: what users run over it, the switch of a running cluster,
and what is said when something does not fit."""

import json
import os
import shutil
import signal
import ssl
import subprocess

import pytest

import harness
import pods
from bridged import PymesosScheduler
from cli import UNREACHABLE, Cli
from harness import BIN, find_port, get, make_task, send_raw, wait_for
from imaged import image, make_base, run, start_agent
from lib.executors import run_pod
from registry import save
from tls import Tunnel

EXECUTE = os.path.join(BIN, "mesos-execute")


def execute(master, environment, *flags):
    return subprocess.run([EXECUTE, "--master=" + master, *flags], env={**os.environ, **environment},
                          capture_output=True, text=True, timeout=60 * harness.PATIENCE, check=False)


def wait_complaint(cluster, master, environment, text):
    """mesos-execute tries again and again, and says why."""
    path = cluster.path("complaint")
    with open(path, "w", encoding="utf-8") as file:
        process = cluster.popen([EXECUTE, "--master=" + master.address, "--name=t", "--command=true"], stderr=file,
                                env={**os.environ, **environment})
    with open(path, encoding="utf-8") as file:
        said = []
        wait_for(lambda: said.append(file.read()) or text in "".join(said), what="%r in %r" % (text, said))
    process.kill()


def test_clients_over_tls(cluster, certificates, speak_tls):
    speak_tls()
    settings = certificates.settings(VERIFY_SERVER_CERT="true", VERIFY_IPADD="true")
    master = cluster.start_master(environment=settings)
    agent = cluster.start_agent(master, environment=settings)
    # A plain client in Python, and what has no TLS of its own.
    scheduler = cluster.scheduler(master)
    assert scheduler.run("true")[1]["state"] == "TASK_FINISHED"
    scheduler.teardown()
    tunnel = Tunnel(master.address, harness.tls_context)
    scheduler = PymesosScheduler(tunnel.address, cluster.directory)
    cluster.schedulers.append(scheduler)
    scheduler.subscribe()
    assert scheduler.run("true")[1]["state"] == "TASK_FINISHED"
    scheduler.call("TEARDOWN")
    tunnel.close()
    curl = subprocess.run(["curl", "-sS", "--cacert", certificates.ca, "https://%s/agent/%s/state" % (
        master.address, agent.state()["id"])], capture_output=True, text=True, timeout=30, check=True)
    assert json.loads(curl.stdout)["id"] == agent.state()["id"]
    # The command line, also where the master sends it on to an agent.
    done = execute(master.address, certificates.client(), "--name=t", "--command=echo over TLS; sleep 1000 & sleep 0.1")
    assert done.returncode == 0, done.stderr
    cli = Cli(cluster, master, **certificates.client())
    assert "over TLS" in cli("task logs t")
    task = make_task("sleep 1000", task_id="asleep")
    scheduler = cluster.scheduler(master)
    scheduler.launch(scheduler.wait_offer(), [task])
    scheduler.wait_update("asleep", "TASK_RUNNING")
    assert cli(["task", "exec", "asleep", "echo", "inside"]) == "inside\n"
    # https:// is enough to ask for TLS, and for a look at the certificate.
    assert execute("https://localhost:" + master.address.split(":")[1], {"LIBPROCESS_SSL_CA_FILE": certificates.ca},
                   "--name=t", "--command=true").returncode == 0


def test_task_groups_and_certificates_of_all(cluster, certificates, speak_tls):
    """Where everybody must show a certificate, executors get one by --executor_environment_variables."""
    speak_tls("good")
    settings = certificates.settings(REQUIRE_CLIENT_CERT="true", VERIFY_IPADD="true")
    master = cluster.start_master(environment=settings)
    cluster.start_agent(master, environment=settings, executor_environment_variables=json.dumps(settings))
    scheduler = cluster.scheduler(master)
    assert scheduler.run("true")[1]["state"] == "TASK_FINISHED"
    scheduler.teardown()
    group = os.path.join(cluster.directory, "group.json")
    with open(group, "w", encoding="utf-8") as file:
        json.dump({"tasks": [make_task("true", agent_id={"value": ""})]}, file)
    done = execute(master.address, settings, "--task_group=file://" + group)
    assert done.returncode == 0, done.stderr
    wait_complaint(cluster, master, certificates.client(), "certificate required")


def test_executors_at_a_socket_need_no_certificate(cluster, certificates, speak_tls):
    speak_tls("good")
    settings = certificates.settings(REQUIRE_CLIENT_CERT="true", VERIFY_IPADD="true")
    master = cluster.start_master(environment=settings)
    cluster.start_agent(master, environment=settings, http_executor_domain_sockets=True)
    scheduler = cluster.scheduler(master)
    assert scheduler.run("true")[1]["state"] == "TASK_FINISHED"
    run_pod(cluster, scheduler)


@pytest.mark.root
def test_tasks_in_images(cluster, certificates, speak_tls):
    """Their executors find the authority, which the image does not know."""
    speak_tls("good")
    settings = certificates.settings(VERIFY_SERVER_CERT="true", VERIFY_IPADD="true")
    save(cluster.path("images"), "plain", [make_base()])
    master = cluster.start_master(environment=settings)
    agent = start_agent(cluster, master, cluster.path("images"), environment=settings)
    end, text = run(cluster, agent, cluster.scheduler(master), "cat /of-the-image", image("plain"))
    assert (end["state"], text) == ("TASK_FINISHED", "yes"), end


def test_a_running_cluster_switches_over(cluster, certificates, speak_tls):
    """Plain, then both, then TLS alone: each daemon restarts on its own, and tasks that were there before go on."""
    master = cluster.start_master(registry="replicated_log")
    agent = cluster.start_agent(master)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=1000)
    task, member = make_task("sleep 1000"), make_task("sleep 1000")
    task_id, *others = [one["task_id"]["value"] for one in (task, member)]
    scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
    pods.launch(scheduler, [member])
    for one in [task_id, *others]:
        scheduler.wait_update(one, "TASK_RUNNING")

    def switch(daemon, **settings):
        daemon.stop()
        daemon.environment = certificates.settings(**settings)
        daemon.restart()

    def is_running():
        cluster.wait_registered(agent, master, timeout=30)
        tasks = [t for f in agent.state()["frameworks"] for e in f["executors"] for t in e["tasks"]]
        return {t["id"]: t["state"] for t in tasks} == dict.fromkeys([task_id, *others], "TASK_RUNNING")

    switch(agent, SUPPORT_DOWNGRADE="true")
    assert is_running()
    switch(master, SUPPORT_DOWNGRADE="true")
    assert is_running()
    speak_tls()
    switch(master)
    assert is_running()
    switch(agent)
    assert is_running()
    scheduler.close()
    scheduler.subscribe()
    for one in [task_id, *others]:
        scheduler.kill(one)
        assert scheduler.wait_end(one)["state"] == "TASK_KILLED"


def handshake(address, *flags):
    """What `openssl s_client` tells of a connection."""
    done = subprocess.run(["openssl", "s_client", "-connect", address, *flags], stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=30, check=False)
    return done.returncode == 0, done.stdout


def test_nothing_weak_is_spoken(cluster, certificates, speak_tls):
    speak_tls()
    address = cluster.start_master(environment=certificates.settings()).address
    for version in ("-tls1_3", "-tls1_2"):
        is_done, text = handshake(address, version)
        assert is_done, text
    assert "ECDHE" in text
    lowest = ["-cipher", "ALL:@SECLEVEL=0"]
    for version in ("-tls1", "-tls1_1"):
        assert not handshake(address, version, *lowest)[0]
    for cipher in ("AES128-SHA", "AES256-SHA256", "AES128-GCM-SHA256", "ECDHE-ECDSA-AES128-SHA", "NULL", "aNULL"):
        assert not handshake(address, "-tls1_2", "-cipher", cipher + ":@SECLEVEL=0")[0], cipher
    # Who asks for them gets them.
    old = cluster.start_master(environment=certificates.settings(
        ENABLE_TLS_V1_0="true", CIPHERS="ECDHE-ECDSA-AES128-SHA")).address
    assert handshake(old, "-tls1", *lowest)[0]


@pytest.mark.parametrize("name,client,text", [
    ("good", {"CA_FILE": "other-ca.crt"}, "self-signed certificate in certificate chain"),
    ("expired", {}, "certificate has expired"),
])
def test_certificates_that_are_refused(cluster, certificates, speak_tls, name, client, text):
    speak_tls()
    harness.tls_context.check_hostname = False
    harness.tls_context.verify_mode = ssl.CERT_NONE
    master = cluster.start_master(environment=certificates.settings(name))
    environment = certificates.client(**{key: certificates.path(value) for key, value in client.items()})
    Cli(cluster, master, **environment).fails("agent list", UNREACHABLE, text)
    wait_complaint(cluster, master, environment, text)
    agent = cluster.start_agent(master, wait=False, environment={**certificates.settings(), **environment})
    wait_for(lambda: text in agent.read_log(), what="the agent's log")


def test_plain_requests_to_a_tls_port(cluster, certificates, speak_tls):
    speak_tls()
    master = cluster.start_master(environment=certificates.settings())
    answer = send_raw(master.address, b"GET /health HTTP/1.1\r\nHost: a\r\n\r\n").decode()
    assert answer.startswith("HTTP/1.1 426 ") and "This port speaks TLS only: ask it by https://" in answer
    Cli(cluster, master).fails("agent list", 1, "This port speaks TLS only")
    assert master.get("/health").status == 200


@pytest.mark.parametrize("change,text", [
    ({"KEY_FILE": "expired.key"}, "is not that of the certificate in"),
    ({"KEY_FILE": "none.key"}, "none.key' (ssl_key_file): No such file or directory"),
    ({"CERT_FILE": "good.key"}, "There is no certificate in"),
])
@pytest.mark.parametrize("program", ["mesos-master", "mesos-agent"])
def test_no_start_with_files_that_do_not_fit(cluster, certificates, program, change, text):
    settings = certificates.settings(**{key: certificates.path(value) for key, value in change.items()})
    words = [os.path.join(BIN, program), "--port=%d" % find_port(), "--ip=127.0.0.1", "--work_dir=" + cluster.path("w")]
    if program == "mesos-agent":
        words.append("--master=127.0.0.1:%d" % find_port())
    done = subprocess.run(words, env={**os.environ, **settings}, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 1 and text in done.stderr


def test_a_new_certificate_without_a_restart(cluster, certificates, speak_tls):
    speak_tls()
    for suffix in (".crt", ".key"):
        shutil.copy(certificates.path("good" + suffix), certificates.path("changing" + suffix))
    master = cluster.start_master(environment=certificates.settings("changing"))

    def replace(name, suffix, text):
        shutil.copy(certificates.path(name + suffix), certificates.path("changing" + suffix))
        master.send_signal(signal.SIGHUP)
        wait_for(lambda: text in master.read_log(), what=text)

    replace("expired", ".crt", "The files of TLS stay as they were read before: The key in")
    assert get(master.address, "/health").status == 200
    replace("expired", ".key", "The new certificate has expired")
    assert get(master.address, "/health").status == 200
    shutil.copy(certificates.path("other-ca.crt"), certificates.path("changing.crt"))
    replace("other-ca", ".key", "Read the files of TLS anew")
    with pytest.raises(ssl.SSLCertVerificationError):
        get(master.address, "/health")
