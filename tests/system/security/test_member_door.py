# SPDX-License-Identifier: Apache-2.0
"""mesos-door in a secure cluster: passes, the roster, renewals, and the ports for old clients."""

import contextlib
import http.server
import json
import os
import signal
import socket
import ssl
import subprocess
import sys
import threading

import pytest

import harness
import netns
from group import CALM
from harness import PATIENCE, wait_for
from lib.files import change_json, read
from lib.site_authority import make_intermediate, openssl
from secure import UIDS, Machine, call_as, run_secure

TUTORIAL_FRAMEWORK = os.path.join(harness.ROOT, "tests", "system", "tutorial_framework.py")
ANN, BOB = UIDS["ann"], UIDS["bob"]


def port_of(address):
    return int(address.rpartition(":")[2])


class TestOneMaster:
    cluster = pytest.fixture(scope="class")(staticmethod(harness.run_cluster))
    secure = pytest.fixture(scope="class")(staticmethod(run_secure))

    @pytest.fixture(scope="class")
    def door(self, secure):
        return secure.start(services=True)["m1"].door

    @staticmethod
    def ask(secure, uid, address=None, path="/meseta/whoami", **options):
        return secure.request_plainly(uid, address or secure["m1"].door.address, "GET", path, **options)

    def test_only_people_with_an_account_get_a_pass(self, secure, door):
        m1 = secure["m1"]
        assert secure.request("ann", "GET", "/meseta/whoami").json()["principal"] == "ann"
        assert m1.ask_pass(BOB).json()["key"] == m1.ask_pass(BOB).json()["key"] != m1.ask_pass(ANN).json()["key"]
        for uid, text in ((0, "Root gets no certificate"), (1, "system account"), (65534, "system account"), (41999, "has no name"),
                          (UIDS["eve"], "mesos user add")):
            answer = m1.ask_pass(uid)
            assert answer.status == 403 and text in answer.text, (uid, answer.text)
        answer = secure["a1"].ask_pass(ANN)
        assert answer.status == 403 and "vouch" in answer.text

    def test_one_user_cannot_take_all_connections(self, secure, door):
        machine = secure.join("agent")
        machine.start_door().stop()
        machine.door.prefix = [*secure.prefix, "prlimit", "--nofile=128"]
        machine.start_door()
        with contextlib.ExitStack() as held:
            for _ in range(200):
                with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                    held.enter_context(machine.connect_to_door(ANN)).sendall(b"GET /pa")
            assert "vouch" in machine.ask_pass(BOB).text

    def test_a_request_at_a_port_counts_as_its_senders(self, secure, door):
        assert self.ask(secure, ANN).json()["principal"] == "ann"
        assert self.ask(secure, 0).json()["role"] == "admin"
        assert self.ask(secure, 0, headers={"Meseta-For": "bob"}).json()["principal"] == "master:m1"
        assert self.ask(secure, 1).status == 403
        assert "Root gets no certificate" in self.ask(secure, 0, secure["a1"].door.address).text
        assert self.ask(secure, 0, path="/redirect").headers["Location"] == "//" + door.address

    def test_ipv6(self, secure, door):
        with socket.socket(socket.AF_INET6) as probe:
            try:
                probe.bind(("::1", 0))
            except OSError:
                pytest.skip("needs ::1")
        assert self.ask(secure, BOB, "[::1]:%d" % port_of(door.address)).json()["principal"] == "bob"
        mapped = "[::ffff:127.0.0.1]:%d" % port_of(door.address)
        assert self.ask(secure, BOB, mapped, headers={"Host": "localhost"}).json()["principal"] == "bob"

    def test_a_login_stands_in_for_the_pass(self, secure, door):
        made = secure.request("admin", "POST", "/meseta/accounts", {"name": "robot", "role": "viewer", "is_login": True})
        login = "robot:" + made.json()["secret"]
        assert self.ask(secure, 1, login=login).json()["principal"] == "robot"
        assert self.ask(secure, 0, login="robot:wrong").status == 401

    def test_pages_are_refused(self, secure, door):
        for headers in ({"Host": "rebound.example:5049"}, {"Origin": "http://localhost"}, {"Sec-Fetch-Site": "cross-site"},
                        {"Referer": "http://localhost/"}):
            assert self.ask(secure, 0, headers=headers).status == 403, headers
        assert self.ask(secure, 0, path="/state?jsonp=f").status == 403
        assert self.ask(secure, 0, headers={"Sec-Fetch-Mode": "cors", "Host": "localhost"}).status == 200  # Node.js

    def test_a_closed_socket_is_not_roots(self, secure, door):
        body = json.dumps([{"role": "closed", "weight": 2}])
        request = "PUT /weights HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
        assert self.ask(secure, 0).status == 200
        door.send_signal(signal.SIGSTOP)
        try:
            with call_as(ANN, socket.socket) as early:
                early.connect(("127.0.0.1", port_of(door.address)))
                early.sendall(request.encode())
        finally:
            door.send_signal(signal.SIGCONT)
        assert secure.request_plainly(0, door.address, "PUT", "/weights", body.replace("closed", "open")).status == 200
        assert [row["role"] for row in self.ask(secure, 0, path="/weights").json()] == ["open"]

    def test_root_of_a_user_namespace_is_its_owner(self, secure, door):
        if secure.run("ann", "unshare", "--map-root-user", "true").returncode != 0:
            pytest.skip("needs user namespaces")
        done = secure.run("ann", "unshare", "--map-root-user", "curl", "-sS", door.address + "/meseta/whoami")
        assert json.loads(done.stdout)["principal"] == "ann"

    def test_a_container_is_refused(self, secure, door):
        top = next((top for top in ("/sys/fs/cgroup", "/sys/fs/cgroup/unified") if os.path.exists(top + "/cgroup.controllers")), None)
        if top is None or not os.access(top, os.W_OK):
            pytest.skip("needs cgroups of version 2")
        place = os.path.join(top, "docker-%s.scope" % secure.cluster.cgroups_root)
        os.mkdir(place)
        try:
            done = secure.run("admin", "sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec curl -sS "$1"', place, door.address + "/flags")
        finally:
            os.rmdir(place)
        assert "runs in a task, a container or a daemon" in done.stdout

    def test_a_download_gets_no_pass(self, secure, door):
        scheduler = secure.cluster.scheduler(secure.leader)
        _, end = scheduler.run({"value": "true", "uris": [{"value": "http://%s/flags" % door.address}]})
        scheduler.teardown()
        assert end["state"] == "TASK_FAILED" and "403" in end["message"]

    @pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
    def test_a_framework_outlives_its_door_but_not_its_scheduler(self, secure, door, number):
        """It has no failover timeout."""
        def find():
            return next((one for one in secure.leader.state()["frameworks"] if one["id"] == scheduler.framework_id), {})

        scheduler, task = secure.cluster.scheduler(door), harness.make_task("sleep 1000")
        scheduler.launch(scheduler.wait_offer(), [task])
        scheduler.wait_update(task["name"], "TASK_RUNNING")
        door.stop(number)
        wait_for(lambda: not find().get("connected"), what="the end of its stream")
        secure["m1"].start_door()
        again = secure.cluster.scheduler(door, **scheduler.framework)
        assert [one["state"] for one in find()["tasks"]] == ["TASK_RUNNING"]
        again.close()
        wait_for(lambda: not find(), what="its end")

    def test_the_service(self, secure, door):
        address = door.service_address
        with socket.create_connection(("127.0.0.1", port_of(address)), 20 * PATIENCE) as events, events.makefile("rb") as lines:
            events.sendall(b"GET /v2/events HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
            assert b" 200 " in lines.readline()
            app = {"id": "/old", "cmd": "true", "instances": 0}
            assert secure.request_plainly(UIDS["vic"], address, "POST", "/v2/apps", app).status == 403
            made = secure.request_plainly(0, address, "POST", "/v2/apps", app)
            assert made.status == 201 and "X-Marathon-Leader" not in made.headers
            assert any(b"deployment_success" in line for line in lines)

    def test_marathons_python_client(self, door):
        """PyPI's marathon refuses an answer with a member that it does not know."""
        script = "import sys, marathon; print(marathon.MarathonClient(sys.argv[1]).get_info().marathon_config.features)"
        done = subprocess.run([sys.executable, "-c", script, "http://" + door.service_address], capture_output=True, text=True,
                              timeout=60 * PATIENCE, check=False)
        assert "secure_cluster" in done.stdout, done.stderr

    def test_a_removed_machine_says_so(self, secure, door):
        machine = secure.join("agent")
        machine.start_door()
        secure.mesos("admin", "machine", "remove", machine.name, "--yes")
        wait_for(lambda: "This machine was removed" in machine.door.read_log(), 45, "the door to notice")
        assert "This machine was removed" in machine.ask_pass(ANN).text
        machine.door.stop()

    def test_a_door_refuses_a_folder_that_is_not_its_own(self, secure, door):
        for who, folder, text in (("admin", secure["m1"].folder, "Another mesos-door"), ("ann", secure["m1"].folder, "as the owner"),
                                  ("admin", secure.home("admin"), "no member's directory")):
            done = secure.run(who, "mesos-door", "--membership=" + folder, "--master_port=0", "--service_port=0")
            assert done.returncode == 1 and text in done.stderr


def test_a_revoked_login_ends_where_the_door_is_down(secure):
    secure.start(people=())
    a1 = secure["a1"]
    made = secure.request("admin", "POST", "/meseta/accounts", {"name": "ci", "role": "viewer", "is_login": True})

    def ask():
        return secure.request("stranger", "GET", "/state", to=a1.agent, login="ci:" + made.json()["secret"]).status
    wait_for(lambda: ask() == 200, 20, "the login at the agent")
    a1.door.stop()
    assert secure.request("admin", "DELETE", "/meseta/accounts?name=ci&is_login=true").status == 200
    wait_for(lambda: ask() == 401, 20, "the login's end")
    a1.start_door()
    assert [one["role"] for one in a1.roster()["accounts"]] == ["none"]


def test_the_door_takes_its_ports_from_systemd(secure):
    """The test holds the sockets, as mesos-door.socket does. The door has no use for the second."""
    door = secure.start(agents=0, people=("ann",))["m1"].door
    door.stop()
    with socket.create_server(("127.0.0.1", port_of(door.address))) as held, socket.create_server(("127.0.0.1", 0)) as unused:
        unused_address = unused.getsockname()
        passing = "export LISTEN_PID=$$ LISTEN_FDS=2; exec \"$@\" 3<&0 4<&1 </dev/null >/dev/null"
        for _ in range(2):
            with call_as(ANN, socket.socket) as early:
                early.settimeout(20 * PATIENCE)
                early.connect(held.getsockname())
                early.sendall(b"GET /meseta/whoami HTTP/1.0\r\nHost: localhost\r\n\r\n")
                door.process = subprocess.Popen(["sh", "-c", passing, "sh", *door.command()], stdin=held, stdout=unused,
                                                env={**os.environ, **door.environment})
                secure.cluster.others.append(door.process)
                with early.makefile("rb") as answer:
                    assert b'"principal":"ann"' in answer.read()
            assert door.stop() == 0
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(unused_address)


def test_old_frameworks_go_through_a_failover(secure):
    secure.start(masters=3, agents=0, people=["bob"])
    door, log = secure["m2"].door, secure.cluster.path("tutorial.log")
    with open(log, "w", encoding="utf-8") as output:
        tutorial = secure.popen("bob", harness.PYMESOS_PYTHON, "-B", TUTORIAL_FRAMEWORK, door.address,
                                secure.home("bob"), stdout=output, stderr=output)
    wait_for(lambda: "Registered" in read(log), 20, lambda: read(log))
    secure.leader.kill()
    assert secure["m3"].ask_pass(BOB).status == 200  # it waits for the election
    wait_for(lambda: read(log).count("Registered") > 1, 40, lambda: read(log))
    machine = secure.join("agent")
    machine.start_door()
    machine.start_agent()
    assert tutorial.wait(60 * PATIENCE) == 0, read(log)
    assert os.path.isdir(os.path.join(secure.home("bob"), "made")) and "redirect" not in read(log)


def test_a_stream_ends_when_its_paused_master_is_replaced(secure):
    secure.start(masters=3, agents=0, people=(), calm=False)
    door = secure["m1"].door
    body = json.dumps({"type": "SUBSCRIBE"})
    with socket.create_connection(("127.0.0.1", port_of(door.address)), 40 * PATIENCE) as events, events.makefile("rb") as lines:
        events.sendall(("POST /api/v1 HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
                        % (len(body), body)).encode())
        assert b" 200 " in lines.readline()
        paused = secure.leader
        paused.send_signal(signal.SIGSTOP)
        try:
            assert not lines.read().endswith(b"\r\n0\r\n\r\n")  # cut, as by a crash

            def is_served():
                with contextlib.suppress(OSError):
                    return secure.request_plainly(0, door.address, "GET", "/maintenance/schedule").status == 200
            wait_for(is_served, 40, "the next leader")
        finally:
            paused.send_signal(signal.SIGCONT)


SIGNER = """[ca]
default_ca = site
[site]
database = {0}/signed
new_certs_dir = {0}
rand_serial = yes
unique_subject = no
copy_extensions = copy
default_md = sha256
policy = names
[names]
OU = supplied
CN = supplied
"""


def let_expire(secure, folder):
    """Has the authority site.pem sign the folder's certificate anew, for a month of long ago. Returns its path."""
    path, place = os.path.join(folder, "cert.pem"), secure.cluster.path
    request = openssl("x509", "-x509toreq", "-in", path, "-key", os.path.join(folder, "key.pem"), "-copy_extensions", "copy")
    for name, text in ("signer.cnf", SIGNER.format(secure.cluster.directory)), ("signed", ""), ("request.pem", request):
        with open(place(name), "w", encoding="utf-8") as file:
            file.write(text)
    openssl("ca", "-batch", "-notext", "-config", place("signer.cnf"), "-cert", place("site.pem"), "-keyfile", place("site.key"),
            "-startdate", "20200101000000Z", "-enddate", "20200131000000Z", "-in", place("request.pem"), "-out", path)
    assert not is_valid(secure, path)
    return path


def is_valid(secure, path):
    words = ["openssl", "verify", "-partial_chain", "-CAfile", secure.cluster.path("site.pem"), path]
    return subprocess.run(words, capture_output=True, check=False).returncode == 0


def try_a_whole_cluster_that_was_off(secure):
    masters, a1 = [machine for machine in secure.machines if machine.master], secure["a1"]
    secure.mesos("admin", "user", "add", "ann")
    secure.wait_for_roster()
    for daemon in [machine.door for machine in secure.machines] + [machine.master for machine in masters]:
        daemon.kill()
    paths = [let_expire(secure, machine.path(kind)) for machine in masters for kind in ("master", "agent")]
    paths.append(let_expire(secure, a1.path("agent")))
    secure.contexts.clear()
    harness.tls_context = secure.context("admin")
    a1.start_agent(wait=False)
    for machine in masters:
        machine.master.start()
        machine.launch_service()
    secure.masters.wait_leader()  # so the masters know each other without a valid certificate
    for machine in secure.machines:
        machine.start_door()
    wait_for(lambda: all(is_valid(secure, path) for path in paths), 60, "all renewals")
    secure.wait_registered(a1.agent)
    wait_for(lambda: secure.run("ann", "squeue").returncode == 0, 60, "the service")
    done = secure.run("ann", "sbatch", "--wait", "--mem=32M", "--output=out", "--wrap=id -un")
    assert done.returncode == 0 and read(secure.home("ann") + "/out") == "ann\n", done.stderr


def test_machines_that_were_off_for_long_come_back(secure):
    """First one that knows only a standby, and then all. The site's own authority lets the test make their expired certificates."""
    certificate, key = make_intermediate(secure, "site")
    m1 = secure.init("--authority-cert=" + certificate, "--authority-key=" + key)
    assert read(m1.path("ca.pem")) == read(certificate)
    m1.start_door()
    m1.start_master(election_timeout=CALM)
    secure.masters.wait_leader()
    off = secure.join("agent")
    for _ in range(2):
        machine = secure.join("master")
        machine.start_door()
        machine.start_master(election_timeout=CALM)
        secure.masters.wait_whole()
    secure.wait_for_roster()
    m1.master.kill()
    secure.masters.wait_leader()
    m1.master.restart()
    secure.masters.wait_whole()
    path = let_expire(secure, off.path("agent"))

    assert len(off.roster()["masters"]) == 1
    off.start_door()
    wait_for(lambda: is_valid(secure, path), 60, "the renewal")
    secure.wait_for_roster()
    assert len(off.roster()["masters"]) == 3
    try_a_whole_cluster_that_was_off(secure)


def test_certificates_are_renewed_before_their_end(secure):
    secure.start(agents=0, people=(), life="1mins")
    paths = [secure["m1"].path(kind, name) for name in ("cert.pem", "key.pem") for kind in ("master", "agent")]
    before = list(map(read, paths))
    wait_for(lambda: read(paths[0]) != before[0] and read(paths[1]) != before[1], 40, "both renewals")
    assert list(map(read, paths[2:])) == before[2:]


def test_the_door_follows_a_restore_and_a_new_address(secure):
    secure.start(agents=0, people=())
    machine = secure.join("agent")
    version = machine.roster()["version"]
    change_json(machine.path("roster.json"), version=2 * version, accounts=[{"name": "later", "role": "admin"}])
    change_json(machine.path("machine.json"), address="127.0.0.77")
    machine.start_door()
    wait_for(lambda: "accounts" not in machine.roster(), 20, "the leader's roster")
    wait_for(lambda: "127.0.0.77" in openssl("x509", "-noout", "-text", "-in", machine.path("agent", "cert.pem")), 20, "the address")


def names(machine, address):
    text = openssl("x509", "-noout", "-ext", "subjectAltName", "-in", machine.path("agent", "cert.pem"))
    return "Address:" + address in text.replace(",", " ").split()


def test_a_machine_that_has_lost_its_address_takes_the_one_that_leads_to_the_masters(secure):
    if not netns.is_possible():
        pytest.skip("needs network namespaces")
    with netns.Network() as network:
        far = network.add()
        far.run("address flush dev eth0", "link add own0 type veth peer name own1", "link set own0 up", "link set own1 up",
                "address add 172.17.0.1/16 dev own0")
        m1 = secure.init(address=netns.SUBNET + "1")
        m1.start_master(ip=netns.SUBNET + "1", election_timeout=CALM)
        secure.masters.wait_leader()
        machine = secure.join("agent")
        change_json(machine.path("machine.json"), address=netns.SUBNET + "99", address_is_given=False)
        secure.prefix, prefix = [*far.prefix, *secure.prefix], secure.prefix
        door = machine.start_door()
        secure.prefix = prefix
        wait_for(lambda: "no route leads to a master" in door.read_log(), 20, door.read_log)
        far.run("address add %s/24 dev eth0" % far.ip)
        wait_for(lambda: json.loads(read(machine.path("machine.json")))["address"] == far.ip, 20, "the new address")
        assert names(machine, far.ip)
        # The lost one comes back, and the agent may never have left it.
        far.run("address add %s99/24 dev eth0" % netns.SUBNET)
        wait_for(lambda: names(machine, netns.SUBNET + "99"), 20, "the former address")


def test_a_door_asks_again_for_an_address_that_another_machine_holds(secure):
    secure.start(agents=0, people=())
    machine, wanted = secure.join("agent"), "198.51.100.9"
    secure.mesos("admin", "cluster", "join", secure.token("agent"), *Machine(secure, "holder", wanted).flags(False))
    change_json(machine.path("machine.json"), address=wanted)
    door = machine.start_door()
    wait_for(lambda: "another machine holds" in door.read_log(), 20, door.read_log)
    secure.mesos("admin", "machine", "remove", "holder", "--yes")
    wait_for(lambda: names(machine, wanted), 40, "the address")


class Standby(http.server.ThreadingHTTPServer):
    """A master that does not lead, and answers each request for the roster at once."""

    def __init__(self, port, folder, roster):
        self.roster, self.asked, self.connections = roster, 0, 0
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.show(folder)
        super().__init__(("127.0.0.1", port), self.Handler)

    def show(self, folder):
        self.context.load_cert_chain(os.path.join(folder, "cert.pem"), os.path.join(folder, "key.pem"))

    def finish_request(self, request, client_address):
        with contextlib.suppress(OSError), self.context.wrap_socket(request, server_side=True) as connection:
            super().finish_request(connection, client_address)
        self.connections += 1

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            is_roster = self.path.startswith("/meseta/roster")
            message = self.server.roster if is_roster else {"self": "s", "leader": "", "masters": [], "tag": "t"}
            self.server.asked += is_roster
            self.answer(message)

        def answer(self, message):
            body = json.dumps(message).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass


def test_only_a_listed_master_brings_a_roster_and_a_standby_no_older_one(secure):
    m1 = secure.init()
    own = m1.roster()
    with Standby(m1.port, m1.path("agent"), {**own, "version": own["version"] + 1}) as standby:
        threading.Thread(target=standby.serve_forever, args=(0.02,), daemon=True).start()
        try:
            m1.start_door()
            wait_for(lambda: standby.connections >= 6, what="the door's attempts")
            assert standby.asked == 0 and m1.roster() == own
            standby.roster = {**own, "version": own["version"] - 1}
            standby.show(m1.path("master"))
            m1.door.stop()
            m1.start_door()
            wait_for(lambda: standby.asked >= 3, what="the door's requests")
            assert m1.roster() == own
            standby.roster = {**own, "version": own["version"] + 2}
            wait_for(lambda: m1.roster()["version"] == own["version"] + 2, what="the newer roster")
        finally:
            standby.shutdown()


class SlowLeader(Standby.Handler):
    """It answers a renewal after its next roster, and with the certificate that the machine has."""

    def do_POST(self):
        server = self.server
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["request"]
        certificate = server.certificates[openssl("req", "-pubkey", "-noout", stdin=request)]
        server.roster = server.next_roster
        wait_for(lambda: server.machine.roster() == server.roster)
        server.renewed.append(certificate)
        self.answer({"certificate": certificate})


def test_a_new_authority_during_a_renewal_causes_another(secure):
    m1 = secure.init()
    own = m1.roster()
    second, third = ({**own, "version": own["version"] + number, "authorities": [
        openssl("req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=Next", "-keyout", secure.cluster.path("next.key"))]}
        for number in (1, 2))
    with Standby(m1.port, m1.path("master"), second) as leader:
        leader.RequestHandlerClass, leader.machine, leader.next_roster, leader.renewed = SlowLeader, m1, third, []
        leader.certificates = {openssl("x509", "-pubkey", "-noout", "-in", path): read(path)
                               for path in (m1.path(kind, "cert.pem") for kind in ("master", "agent"))}
        threading.Thread(target=leader.serve_forever, args=(0.02,), daemon=True).start()
        try:
            m1.start_door()
            wait_for(lambda: len(leader.renewed) > len(set(leader.renewed)), 20, "a second renewal of one key")
        finally:
            leader.shutdown()
