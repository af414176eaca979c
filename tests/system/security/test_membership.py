# SPDX-License-Identifier: Apache-2.0
"""The gate and the links of daemons with --membership. The folders are made by openssl, so that a test can write any roster and
show any certificate. No master runs."""

import contextlib
import hashlib
import http.client
import json
import os
import ssl
import subprocess
import time

import pytest

import harness
from harness import BIN, PATIENCE, find_port, wait_for
from lib.certificates import openssl
from marathon_service import Marathon


class Folders:
    """An authority, what it has signed, and one roster for all folders."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.folders = []
        self.roster = {"version": 0, "authorities": [self.make_authority("ca")], "masters": [], "revoked": [], "accounts": [
            {"name": "ada", "role": "admin"}, {"name": "ann", "role": "member"}, {"name": "old", "role": "none"},
            *({"name": name, "role": role, "secret_hash": hashlib.sha256(b"s3cret").hexdigest()}
              for name, role in (("script", "admin"), ("monitor", "viewer")))]}

    def file(self, name, ending):
        return self.cluster.path(name + ending)

    def make_authority(self, name):
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=" + name, "-days", "2",
                "-keyout", self.file(name, ".key"), "-out", self.file(name, ".crt"))
        with open(self.file(name, ".crt"), encoding="ascii") as file:
            return file.read()

    def sign(self, name, subject, authority="ca", days=1):
        """Returns the fingerprint of the key, which is new unless that name has one."""
        key = self.file(name, ".key")
        if not os.path.exists(key):
            openssl("genpkey", "-algorithm", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", key)
        fingerprint = hashlib.sha256(openssl("pkey", "-in", key, "-pubout", "-outform", "der")).hexdigest()
        if subject.startswith("/OU=person/") and "serialNumber" not in subject:
            subject += "/serialNumber=" + fingerprint  # a laptop vouches for itself
        openssl("req", "-new", "-key", key, "-subj", subject, "-addext", "subjectAltName=IP:127.0.0.1", "-out", self.file(name, ".csr"))
        openssl("x509", "-req", "-in", self.file(name, ".csr"), "-CA", self.file(authority, ".crt"), "-CAkey", self.file(authority, ".key"),
                "-copy_extensions", "copy", "-days", str(days), "-out", self.file(name, ".crt"))
        return fingerprint

    def install(self, name, kind):
        folder = self.cluster.path(name + "-member")
        os.makedirs(os.path.join(folder, kind), exist_ok=True)
        for ending, target in ((".key", "key.pem"), (".crt", "cert.pem")):
            with open(self.file(name, ending), encoding="ascii") as file:
                replace(os.path.join(folder, kind, target), file.read())
        if folder not in self.folders:
            self.folders.append(folder)
        self.publish()
        return folder

    def add_master(self, name):
        self.roster["masters"].append({"name": name, "key": self.sign(name, "/OU=master/CN=" + name),
                                       "address": "127.0.0.1:%d" % find_port(), "service": "127.0.0.1:%d" % find_port()})
        return self.install(name, "master")

    def remove_master(self, name):
        """As in a real cluster, that machine never learns of it."""
        self.folders.remove(self.cluster.path(name + "-member"))
        self.roster["masters"] = [master for master in self.roster["masters"] if master["name"] != name]
        self.publish()

    def publish(self):
        self.roster["version"] += 1
        for folder in self.folders:
            replace(os.path.join(folder, "roster.json"), json.dumps(self.roster))

    def start_service(self, name, **flags):
        folder = self.add_master(name)
        address = self.roster["masters"][-1]["service"]
        service = Marathon(self.cluster, None, name, master_flag="none", membership=folder, http_port=address.split(":")[1], **flags)
        del service.flags["master"]
        service.address = address
        harness.tls_context = self.context(self.roster["masters"][0]["name"])
        return service.start()

    def context(self, name):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        if name is not None:
            context.load_cert_chain(self.file(name, ".crt"), self.file(name, ".key"))
        return context

    def connect(self, name, daemon):
        return http.client.HTTPSConnection(daemon.address, timeout=15 * PATIENCE, context=self.context(name))

    def ask(self, name, daemon, path, login=None, **headers):
        connection = self.connect(name, daemon)
        try:
            return ask_on(connection, path, {**harness.login_headers(login), **headers})
        finally:
            connection.close()


def replace(path, text):
    with open(path + ".new", "w", encoding="ascii") as file:
        file.write(text)
    os.rename(path + ".new", path)


def ask_on(connection, path, headers=None):
    connection.request("GET", path, headers=headers or {})
    answer = connection.getresponse()
    return answer.status, answer.read().decode()


@pytest.fixture(name="folders")
def make_folders(cluster):
    yield Folders(cluster)
    harness.tls_context = None


def test_the_gate_says_why_a_certificate_does_not_count(folders):
    folders.sign("expired", "/OU=person/CN=ann", days=0)
    expired_by = time.time() + 1
    folders.make_authority("other")
    folders.sign("foreign", "/OU=person/CN=ann", "other")
    folders.sign("impostor", "/OU=master/CN=m1")
    folders.sign("disguised", "/OU=person/CN=master:m1")
    folders.sign("eve", "/OU=person/CN=eve")
    folders.sign("old", "/OU=person/CN=old")
    folders.sign("ann", "/OU=person/CN=ann")
    folders.sign("unvouched", "/CN=ada/OU=person")
    folders.roster["revoked"] = [{"key": "a" * 64, "until": 1}]
    folders.sign("revoked", "/OU=person/CN=ann/serialNumber=" + "a" * 64)
    service = folders.start_service("m1")
    wait_for(lambda: time.time() > expired_by)
    for name, words in ((None, "neither a certificate nor a login"), ("expired", "has expired"), ("foreign", "another cluster"),
                        ("impostor", "no master that the roster lists"), ("disguised", "not a user"), ("revoked", "revoked"),
                        ("eve", "`mesos user add eve`"), ("old", "not a user"), ("unvouched", "names no master, agent or person")):
        status, text = folders.ask(name, service, "/v2/apps")
        assert status == 401 and words in text, name
    assert folders.ask("ann", service, "/v2/apps")[0] == 200
    assert folders.ask("expired", service, "/v2/apps", "script:s3cret")[0] == 200
    assert folders.ask(None, service, "/v2/apps", "script:wrong")[0] == 401
    # Only a master speaks for others, and an account that this roster lacks is not taken for a login of a file.
    for name, client, status in (("m1", "ann", 200), ("ann", "ada", 401), (None, "ada", 401), ("m1", "eve", 401), ("m1", "old;file", 401),
                                 ("m1", "eve;file", 200), ("m1", "ada;file", 401), ("m1", ";file", 401)):
        assert folders.ask(name, service, "/v2/apps", **{"Meseta-For": client})[0] == status, (name, client)
    for name in ("ann", "impostor"):
        assert folders.ask(name, service, "/members/link")[0] == 401
    plain = http.client.HTTPConnection(service.address, timeout=15 * PATIENCE)
    assert ask_on(plain, "/v2/apps")[0] == 426
    plain.close()


def test_a_removal_ends_open_connections(folders):
    laptop = folders.sign("laptop", "/OU=person/CN=ada")
    folders.sign("desk", "/OU=person/CN=ada")
    service = folders.start_service("m1")

    def listen(name, login=None):
        connection = folders.connect(name, service)
        connection.request("GET", "/v2/events", headers={"Accept": "text/event-stream", **harness.login_headers(login)})
        stream = connection.getresponse()
        assert stream.status == 200
        return stream

    def wait_end(stream):
        with pytest.raises((http.client.IncompleteRead, ConnectionError, ssl.SSLError)):
            stream.read()
        stream.close()

    streams = {"laptop": listen("laptop"), "desk": listen("desk"), "script": listen(None, "script:s3cret")}
    kept = folders.connect("desk", service)
    assert [ask_on(kept, "/v2/apps")[0] for _ in range(3)] == [200] * 3  # so its head is cached
    folders.roster["revoked"] = [{"key": laptop, "until": 1}]
    folders.publish()
    wait_end(streams["laptop"])
    assert ask_on(kept, "/v2/apps")[0] == 200
    for account in folders.roster["accounts"]:
        account.update({"ada": {"role": "none"}, "script": {"secret_hash": "0" * 64}}.get(account["name"], {}))
    folders.publish()
    wait_end(streams["desk"])
    wait_end(streams["script"])
    assert kept.sock.recv(1) == b""
    kept.close()


def test_a_login_of_a_file_never_takes_an_accounts_rank(cluster, folders):
    credentials = cluster.path("credentials")
    with open(os.open(credentials, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as file:
        file.write("ada secret\nzoe secret\n")
    service = folders.start_service("m1", http_users=credentials)
    status, text = folders.ask(None, service, "/v2/apps", "ada:secret")
    assert status == 401 and "is an account of this cluster" in text
    with contextlib.closing(folders.connect(None, service)) as kept:
        login = harness.login_headers("zoe:secret")
        assert [ask_on(kept, "/v2/apps", login)[0] for _ in range(3)] == [200] * 3  # so its head is cached
        folders.roster["accounts"].append({"name": "zoe", "role": "admin"})
        folders.publish()
        wait_for(lambda: ask_on(kept, "/v2/apps", login)[0] == 401)


def test_an_agent_follows_its_files(cluster, folders):
    folders.add_master("m1")
    folders.sign("a1", "/OU=agent/CN=a1")
    folder = folders.install("a1", "agent")
    harness.tls_context = folders.context("m1")
    agent = cluster.start_agent(wait=False, membership=folder).wait_serving()
    folders.sign("ada", "/OU=person/CN=ada")
    folders.sign("vouched", "/OU=person/CN=ada/serialNumber=" + "b" * 64)  # by an agent
    assert [folders.ask(name, agent, "/flags")[0] for name in ("m1", "ada", "vouched", "a1", None)] == [200, 200, 403, 403, 401]
    assert folders.ask(None, agent, "/metrics/snapshot", "monitor:s3cret")[0] == 200
    status, text = folders.ask(None, agent, "/metrics/snapshot", "script:s3cret")
    assert status == 401 and "viewers" in text
    # A damaged roster changes nothing.
    replace(os.path.join(folder, "roster.json"), "{")
    wait_for(lambda: "The membership stays as it was" in agent.read_log())
    assert folders.ask("ada", agent, "/flags")[0] == 200
    # With another authority, the master's old certificate still counts, since its key is pinned.
    folders.roster["authorities"] = [folders.make_authority("next")]
    folders.sign("a1", "/OU=agent/CN=a1", "next")
    folders.install("a1", "agent")
    wait_for(lambda: folders.ask("ada", agent, "/flags")[0] == 401)
    assert folders.ask("m1", agent, "/flags")[0] == 200
    with open(folders.file("a1", ".crt"), encoding="ascii") as file:
        assert ssl.get_server_certificate(("127.0.0.1", agent.flags["port"])) == file.read()


def wait_members(service, *wanted):
    def has_them():
        try:
            view = service.ask("GET", "/members").json()
        except OSError:
            return False  # a former leader starts again
        voters = {member["name"] for member in view["members"] if member["role"] != "joining" and member["reachable"]}
        return view["has_quorum"] and len(view["members"]) == len(wanted) and voters == {one.address for one in wanted} and view
    return wait_for(has_them, 40, lambda: "the members; the log:\n" + service.read_log())


@pytest.mark.parametrize("removes_leader", [False, True])
def test_the_services_follow_the_roster(folders, removes_leader):
    first = folders.start_service("m1")
    assert first.ask("POST", "/v2/groups", {"id": "/kept"}).status == 201
    second = folders.start_service("m2")
    leader = wait_members(first, first, second)["leader"]
    folders.sign("ann", "/OU=person/CN=ann")
    standby = second if leader == first.address else first
    assert folders.ask("ann", standby, "/v2/apps")[0] == 200
    assert first.ask("POST", "/members/add", "member=127.0.0.1:1").status == 409
    # Neither of two is a majority.
    removed, left = (first, second) if (leader == first.address) == removes_leader else (second, first)
    harness.tls_context = folders.context(left.name)
    folders.remove_master(removed.name)
    wait_members(left, left)
    wait_for(lambda: left.ask("GET", "/v2/groups/kept").status == 200)


@pytest.mark.parametrize("program,flag,words", [
    ("master", "--no-authenticate_agents", "cannot be false"), ("agent", "--no-authenticate_http_readonly", "cannot be false"),
    ("master", "--no-ssl_enabled", "clear text"), ("agent", "--ssl_support_downgrade", "clear text"),
    ("agent", "--ssl_ca_file=/x", "other CAs"), ("marathon", "--ssl_cert_file=/x", "own certificate"),
    ("marathon", "--http_tls=optional", "only TLS"), ("marathon", "--ssl_keystore_path=/x", "own certificate"),
    ("master", "--quiet", "mesos cluster join")])
def test_flags_that_contradict_a_membership(cluster, program, flag, words):
    done = subprocess.run([os.path.join(BIN, "mesos-" + program), "--membership=" + cluster.path("none"), flag,
                           "--work_dir=" + cluster.path("work")], capture_output=True, text=True, timeout=30 * PATIENCE, check=False)
    assert done.returncode == 1 and words in done.stderr
