# SPDX-License-Identifier: Apache-2.0
"""Masters and services in a group: standbys, the calls under /members, passwords, TLS, names and disks."""

import contextlib
import os
import pathlib
import select
import shutil
import signal
import socket
import socketserver
import sqlite3
import struct
import subprocess
import threading

import pytest

import cli as command_line
from group import CALM, Masters, Services, find_ports
from harness import BIN, PATIENCE, find_port, login_headers, request, wait_for, wait_for_text
from marathon_service import Marathon
from test_package_contact import LOGIN, Pair
from test_registry_disk import FULL, Disk

UPGRADE = {"Connection": "Upgrade", "Upgrade": "meseta-link/1"}


def write(cluster, name, text):
    pathlib.Path(cluster.path(name)).write_text(text + "\n", encoding="ascii")
    return cluster.path(name)


def names(status):
    return sorted(member["name"] for member in status["members"])


def wait_logged(daemon, text):
    wait_for(lambda: text in daemon.read_log(), 30, "'%s' in the log of %s" % (text, daemon.name))


@pytest.mark.rest
def test_standbys_and_the_loss_of_a_majority(cluster):
    masters = Masters(cluster)
    masters.set_weight("kept", 3)

    def is_redirected():
        leader = masters.wait_whole()
        answers = [masters.try_one(masters.others(leader)[0], method, path, "member=any") for method, path in (
            ("GET", "/state"), ("GET", "/members/backup"), ("POST", "/members/add"))]
        return [answer and answer.headers["Location"] for answer in answers] == [
            "//" + leader.address + path for path in ("/state", "/members/backup", "/members/add")] and leader
    last = wait_for(is_redirected, 30, "a standby's redirects")
    lost = masters.others(last)
    for master in lost:
        master.kill()

    # The same process is a standby again, and says what is wrong.
    def complain():
        answer = masters.try_one(last, "GET", "/state")
        return answer and answer.status == 503 and "1 of 3 voters answer" in answer.text and answer.text.count("refused") == 2
    wait_logged(last, "Starting again, as a standby")
    wait_for(complain, 30, "the complaint")
    assert last.is_running()
    status, metrics = masters.status(last), last.metrics()
    assert (status["leader"], status["has_quorum"]) == (None, False) and lost[0].address in status["obstacle"]
    assert [member["name"] for member in status["members"] if member["reachable"]] == [last.address]
    assert [metrics[name] for name in ("master/elected", "members/has_leader", "members/reachable", "members/total")] == [0, 0, 1, 3]
    assert "\nmesos_members_has_leader 0" in last.get("/metrics").text

    wait_for(lambda: last.post("/members/recover").status == 200, 30, "the recovery")
    for master in lost:
        shutil.rmtree(master.flags["work_dir"])
        master.restart()
    masters.wait_whole()
    assert last.stop() == 0
    assert masters.weights() == {"kept": 3}


def test_members_come_and_go(cluster):
    masters = Masters(cluster, election_timeout=CALM)
    masters.set_weight("kept", 3)
    first = masters.wait_whole()
    for path, body, status, text in (
            ("add", "", 400, "'member': it is missing"), ("add", "member=a b", 400, "'a b' is not HOST"),
            ("replace", "member=a", 400, "'with'"), ("add", "member=a:70000", 400, "needs a port"),
            ("remove", "member=127.0.0.1:1", 409, "is not a member"), ("recover", "", 409, "has a leader")):
        answer = masters.ask("POST", "/members/" + path, body)
        assert (answer.status, text in answer.text) == (status, True), answer.text

    fourth = masters.start_newcomer()
    wait_for(lambda: "Add this member" in masters.status(fourth).get("obstacle", ""), what="the newcomer's words")
    for _ in range(2):
        answer = masters.ask("POST", "/members/add", "member=" + fourth.address)
        assert answer.status == 200 and fourth.address in names(answer.json())
    masters.members.append(fourth)
    masters.wait_whole()

    # The leader hands over before it is removed.
    assert masters.ask("POST", "/members/remove", "member=" + first.address).status == 200
    masters.members.remove(first)
    wait_for(lambda: masters.status(first).get("removed"), 30, "the former leader to learn of it")
    old = next(master for master in masters.others(masters.wait_whole()) if master is not fourth)
    old.kill()
    fifth = masters.start_newcomer()
    answer = masters.ask("POST", "/members/replace", "member=%s&with=%s" % (old.address, fifth.address))
    masters.members = masters.others(old) + [fifth]
    assert answer.status == 200 and names(answer.json()) == sorted(masters.list.split(","))
    masters.wait_whole().kill()

    backup = masters.ask("GET", "/members/backup")
    os.mkdir(cluster.path("restored"))
    pathlib.Path(cluster.path("restored", "registry.db")).write_bytes(backup.body)
    alone = cluster.start_master(registry="replicated_log", work_dir=cluster.path("restored"))
    assert wait_for(lambda: alone.get("/weights").json()) == [{"role": "kept", "weight": 3}]
    assert alone.get("/members").status == 404 and "--masters" in alone.get("/members").text


@pytest.mark.rest
def test_passwords_and_tls(cluster, certificates, speak_tls):
    speak_tls()
    secret, wrong = write(cluster, "group", "members s3cret"), write(cluster, "wrong", "members other")
    masters = Masters(cluster, [{}, {}, {"group_credential": wrong}], login="agent:word", election_timeout=CALM,
                      environment=certificates.settings(VERIFY_SERVER_CERT="true", VERIFY_IPADD="true"),
                      credentials=write(cluster, "logins", "agent word"), authenticate_agents=True,
                      authenticate_http_readwrite=True, group_credential=secret, audit_log=cluster.path("audit"))
    first, _, third = masters.members
    wait_for(lambda: "%s: it needs another --group_credential" % third.address in masters.status(first).get("obstacle", ""), 30, "the reason")
    shutil.copy(secret, wrong)
    third.send_signal(signal.SIGHUP)
    masters.wait_whole()
    masters.set_weight("kept", 3)
    for login, status in (None, 401), ("agent:word", 401), ("members:other", 401), ("members:s3cret", 101):
        assert first.get("/members/link", headers=UPGRADE, login=login).status == status
    assert first.post("/members/remove", "member=" + third.address, login=None).status == 401
    wait_for_text(cluster.path("audit"), "it lacks the login of --group_credential")
    assert "s3cret" not in first.read_log() + first.get("/flags").text

    write(cluster, "group", "members newer")
    for member in masters.members[:2]:
        member.send_signal(signal.SIGHUP)

    def count_reachable():  # the third may have been the leader, which then holds all requests
        return sum(seat["reachable"] for seat in masters.status(masters.wait_leader(masters.members[:2])).get("members", []))
    wait_for(lambda: count_reachable() == 2, 30, "the third to be out")
    shutil.copy(secret, wrong)
    third.send_signal(signal.SIGHUP)
    masters.wait_whole()


@pytest.mark.parametrize("difference", ["another password", "the only password", "the only TLS"])
def test_no_recovery_while_the_others_run(cluster, certificates, speak_tls, difference):
    flags = {"group_credential": write(cluster, "group", "members s3cret")} if difference == "another password" else {}
    masters = Masters(cluster, **flags)
    masters.set_weight("kept", 3)
    odd = masters.others(masters.wait_whole())[0]
    others = masters.others(odd)
    odd.kill()
    if difference == "the only TLS":
        odd.environment.update(certificates.settings())
        speak_tls()
    else:
        odd.flags["group_credential"] = write(cluster, "wrong", "members other")
    odd.restart()

    def recover():
        answer = masters.try_one(odd, "POST", "/members/recover")
        return answer if answer is not None and "Try again" not in answer.text and "reading its log" not in answer.text else None
    answer = wait_for(recover, 30, "a verdict")
    assert answer.status == 409 and "second leader" in answer.text and "the same --group_credential" in answer.text
    obstacle = wait_for(lambda: masters.status(odd).get("obstacle"), 30, "the obstacle")
    assert "passwords or TLS settings differ" in obstacle and "recover" not in obstacle

    for master in others:
        master.kill()
    wait_for(lambda: "recover the group" in masters.status(odd).get("obstacle", ""), 30, "the loss to be noticed")
    assert wait_for(recover, 30, "a verdict").status == 200
    assert masters.weights([odd]) == {"kept": 3}


def test_no_recovery_at_the_moment_when_the_others_fall_silent(cluster):
    places = [{"group_credential": write(cluster, "group-%d" % n, "members s3cret")} for n in range(3)]
    masters = Masters(cluster, places)
    odd = masters.others(masters.wait_whole())[0]
    write(cluster, "group-%d" % masters.members.index(odd), "members other")
    odd.send_signal(signal.SIGHUP)

    def is_shut_out():
        answer = masters.try_one(odd, "POST", "/members/recover")
        assert answer is None or answer.status == 409
        return answer is not None and "second leader" in answer.text
    wait_for(is_shut_out, 30, "the refusal")


def test_the_password_goes_only_to_newcomers_that_have_it(cluster):
    password = write(cluster, "group", "members s3cret")
    masters = Masters(cluster, [{}, {}], group_credential=password, election_timeout=CALM)
    leader = masters.wait_whole()
    standby, = masters.others(leader)

    def add(address):
        assert masters.ask("POST", "/members/add", "member=" + address).status in (200, 202)

    def wait_problem(text):
        wait_for(lambda: text in str(masters.status(leader)), 30, lambda: "'%s' in %s" % (text, masters.status(leader)))

    # The list of this newcomer lacks the leader.
    port = find_port()
    add("127.0.0.1:%d" % port)
    with socket.create_server(("127.0.0.1", port)) as typo:
        wait_problem("has not called with the group's password yet")
        masters.set_weight("kept", 3)
        assert not select.select([typo], [], [], 0.5)[0]
    masters.members.append(masters.start_newcomer(port=port, masters="%s,127.0.0.1:%d" % (standby.address, port)))
    masters.wait_whole()

    service = Marathon(cluster, leader, group_credential=password)
    add(service.address)
    service.flags["peers"] = masters.list + "," + service.address
    service.launch()
    wait_problem("it is mesos-marathon, and this is a group of masters")
    wait_logged(service, "it is a master, and this is a group of mesos-marathon")


def test_other_programs_at_the_addresses_of_lost_members(cluster):
    class Stranger(socketserver.BaseRequestHandler):
        def handle(self):
            self.request.recv(4096)
            self.request.sendall(b"This is no HTTP\r\n\r\n")

    masters = Masters(cluster)
    last = masters.others(masters.wait_whole())[0]
    with contextlib.ExitStack() as stack:
        for master in masters.others(last):
            master.kill()
            server = stack.enter_context(socketserver.TCPServer(("127.0.0.1", master.flags["port"]), Stranger, bind_and_activate=False))
            server.allow_reuse_address = True
            server.server_bind()
            server.server_activate()
            threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
            stack.callback(server.shutdown)
        wait_for(lambda: masters.status(last).get("obstacle", "").count("HTTP") == 2, 30, "the strangers to be asked")
        wait_for(lambda: last.post("/members/recover").status == 200, 30, "the recovery")


@pytest.mark.parametrize("frame, text", [(struct.pack(">II", 5, 1) + b"hello", "Closing the member's link"),
                                         (struct.pack(">II", 2 << 20, 1), "")], ids=["malformed", "large"])
def test_a_bad_message_closes_its_link(cluster, frame, text):
    masters = Masters(cluster, [{}])
    master = masters.wait_leader()
    with socket.create_connection(("127.0.0.1", master.flags["port"]), 20 * PATIENCE) as link:
        link.sendall(b"GET /members/link HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: meseta-link/1\r\n\r\n" + frame)
        assert link.makefile("rb").read().startswith(b"HTTP/1.1 101")
    wait_logged(master, text)
    masters.set_weight("kept", 3)


@pytest.mark.parametrize("program, flags, text", [
    ("master", "--masters=127.0.0.1:1,127.0.0.1:2", "no entry is this process"),
    ("master", "--masters=a,b,A", "is listed twice"),
    ("master", "--masters=a --registry=in_memory", "the registry is kept on disk"),
    ("master", "--masters=a --authenticate_agents --credentials=/dev/null", "needs --group_credential"),
    ("master", "--masters=a --election_timeout=10ms", "'election_timeout' must be"),
    ("master", "--masters=127.0.0.1 --group_credential=/dev/null", "Flag 'group_credential'"),
    ("master", "--group_credential=/dev/null", "needs --masters"),
    ("marathon", "--peers=a --http_credentials=a:b", "needs --group_credential"),
    ("marathon", "--peers=http://a", "Flag 'peers': 'http://a' is not HOST"),
])
def test_bad_flags(tmp_path, program, flags, text):
    own = ["--ip=127.0.0.1"] if program == "master" else ["--http_address=127.0.0.1", "--master=127.0.0.1:1"]
    done = subprocess.run([os.path.join(BIN, "mesos-" + program), "--work_dir=%s" % tmp_path, *own, *flags.split()],
                          capture_output=True, text=True, timeout=30 * PATIENCE, check=False)
    assert done.returncode == 1 and text in done.stderr, done.stderr


@pytest.mark.root
@pytest.mark.rest
def test_a_member_moves_to_another_address(cluster):
    """Each finds itself by looking the names up, and the others look a name up again."""
    hosts = write(cluster, "hosts", "127.0.0.2 m1\n127.0.0.3 m2\n127.0.0.4 m3")
    prefix = ["unshare", "--mount", "--propagation", "private", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
    port = find_ports(1)[0]
    masters = Masters(cluster, [{"ip": "127.0.0.%d" % n, "port": port} for n in (2, 3, 4)], masters="m1,m2,M3", prefix=prefix,
                      election_timeout=CALM)
    leader = masters.wait_whole()
    assert leader.state()["hostname"] + ":%d" % port == masters.status(leader)["name"]
    third = masters.members[2]
    assert third.stop() == 0
    with open(hosts, "r+", encoding="ascii") as file:  # in place, so that no lookup finds it empty
        file.write("127.0.0.2 m1\n127.0.0.3 m2\n127.0.0.5 m3")
    third.flags["ip"], third.address = "127.0.0.5", "127.0.0.5:%d" % port
    third.restart()
    masters.wait_whole()


@pytest.mark.root
@pytest.mark.rest
def test_a_full_disk_stops_only_its_member(cluster):
    disk = Disk(cluster, "4m")
    masters = Masters(cluster, [{}, {}, {"prefix": disk.prefix, "work_dir": disk.path + "/w"}], election_timeout=CALM,
                      registry_store_timeout="10mins")
    full = masters.members[2]
    if masters.wait_whole() is full:
        assert full.stop() == 0
        masters.wait_leader()
        full.restart()
        masters.wait_whole()
    wait_for(lambda: os.path.getsize(disk.inside + "/w/group.db-wal") == 0, 20, "the log to be folded in")
    disk.fill()
    masters.set_weight("kept", 3)
    wait_logged(full, FULL)
    assert full.metrics()["members/unwritten_bytes"] > 0
    cli = command_line.Cli(cluster, masters.list)

    def is_named():
        shown = cli.run("group status").stdout.decode()
        return "its disk is full" in shown and "only 2 without a problem. The group stops if one" in shown
    wait_for(is_named, 30, "the status to tell")
    wait_for(lambda: masters.wait_leader().metrics()["members/sound_voters"] == 2, 30, "the metric to tell")
    disk.free()
    masters.wait_whole().kill()
    masters.set_weight("more", 4)
    assert masters.weights() == {"kept": 3, "more": 4}


def test_a_member_whose_file_is_moved_does_not_count(cluster):
    masters = Masters(cluster, election_timeout=CALM)
    member = masters.others(masters.wait_whole())[0]
    cli = command_line.Cli(cluster, masters.list)
    home, aside = pathlib.Path(member.flags["work_dir"]), pathlib.Path(cluster.path("aside"))

    def shows(*texts):
        shown = cli.run("group status").stdout.decode()
        return all(text in shown for text in texts)
    home.rename(aside)
    masters.set_weight("kept", 3)
    wait_for(lambda: shows("its file was moved or deleted", "only 2 without a problem"), 30, "the status to tell")
    wait_logged(member, "group.db or its -wal was moved, replaced or deleted while in use")
    second = next(other for other in masters.others(masters.wait_leader()) if other is not member)
    os.rename(second.flags["work_dir"], cluster.path("second"))
    masters.set_weight("kept", 2)
    wait_for(lambda: shows("only 1 without a problem. That is no quorum"), 30, "the status to tell of both")
    os.rename(cluster.path("second"), second.flags["work_dir"])
    home.symlink_to(aside)  # the path leads to the file again
    masters.set_weight("more", 4)
    wait_for(lambda: shows("survives the loss of 1"), 30, "the problem to end")
    (aside / "group.db-wal").unlink()  # it has the latest changes
    masters.set_weight("last", 5)
    wait_for(lambda: shows("its file was moved or deleted", "only 2 without a problem"), 30, "the status to tell of the log")


@pytest.mark.rest
def test_three_services(cluster, master, agent):
    """Standbys forward requests and DNS queries, and a package's task finds each new leader."""
    from test_marathon_names import ask as ask_dns, texts  # without dnspython, this skips only this test

    pair = Pair(cluster, master)
    services = Services(cluster, master, each=lambda: {"dns_port": find_port()}, http_credentials=LOGIN,
                        group_credential=write(cluster, "group", "members s3cret"), election_timeout=CALM)

    def check(leader):
        """Returns the package's tasks."""
        standby = next(service for service in services.others(leader) if service.process.poll() is None)
        wait_for(lambda: standby.ask("GET", "/v2/leader").json().get("leader") == leader.address, what="the standby to know")
        wait_for(lambda: texts(ask_dns(standby.flags["dns_port"], "_framework._tcp.marathon.mesos", "SRV").answer) == [
            "0 1 %d marathon.mesos." % leader.port], what="the leader's DNS answer")
        assert pair.ask() == ["pair_one"]
        return [task["id"] for task in standby.tasks("pair/one")]

    first = services.wait_whole()
    wait_for(lambda: any(one["active"] for one in master.state()["frameworks"]), what="the leader to subscribe")
    pair.mesos(pair.install)
    tasks = check(first)
    large = {"id": "/large", "cmd": "true", "instances": 0, "labels": {"text": "x" * 3000000}}
    services.others(first)[0].change("POST", "/v2/apps", large, 201)
    assert first.get("/v2/info")["marathon_config"]["ha"]
    assert first.get("/metrics")["gauges"]["marathon.members.voters.gauge"]["value"] == 3

    # A service that abdicates comes back as a standby, with the password that `ps` does not show.
    assert first.ask("DELETE", "/v2/leader").status == 200
    wait_logged(first, "Starting again, as a standby")
    second = services.wait_whole()
    assert request("GET", first.address, "/v2/apps", headers=login_headers(LOGIN)).status == 200
    assert "sesame" not in pathlib.Path("/proc/%d/cmdline" % first.process.pid).read_text(encoding="utf-8")
    second.kill()
    third = services.wait_leader()
    assert check(third) == tasks
    assert third.get("/v2/apps/large")["app"]["labels"] == large["labels"]
    assert len(master.state()["frameworks"]) == 1

    pathlib.Path(cluster.path("backup.db")).write_bytes(third.ask("GET", "/members/backup").body)
    with sqlite3.connect(cluster.path("backup.db")) as backup:
        assert backup.execute("SELECT count(*) FROM entries WHERE key = 'package_key'").fetchone() == (1,)
    third.kill()
    (last,) = services.others(second, third)
    wait_for(lambda: "No service leads: " in last.ask("GET", "/v2/apps").text, 30, "the last one's complaint")


@pytest.mark.rest
def test_services_with_tls(cluster, certificates, speak_tls):
    environment = certificates.settings(VERIFY_SERVER_CERT="true", VERIFY_IPADD="true")
    speak_tls()
    services = Services(cluster, cluster.start_master(environment=environment), 2, environment=environment, http_tls="required")
    assert services.others(services.wait_whole())[0].get("/v2/apps") == {"apps": []}
    standby = services.others(services.wait_whole())[0]
    cli = command_line.Cli(cluster, LIBPROCESS_SSL_CA_FILE=environment["LIBPROCESS_SSL_CA_FILE"])
    cli.fails(["group", "status", "--service=" + standby.address], command_line.FAILED, "https://")
    wait_for(lambda: b"2 of 2 voters" in cli.run(["group", "status", "--service=https://" + standby.address]).stdout, 30, "the status")
    assert command_line.Cli(cluster).run(["group", "status", "--service=https://" + standby.address]).returncode == command_line.UNREACHABLE


def test_only_a_writer_gets_a_backup(cluster, master):
    service = Marathon(cluster, master, http_users=write(cluster, "users", "writer a\nreader b"), http_writers="writer")
    service.login = "writer:a"
    service.start()
    assert service.ask("GET", "/members/backup").body.startswith(b"SQLite format 3")
    for method, path in ("GET", "/members/backup"), ("POST", "/members/recover"):
        assert request(method, service.address, path, login="reader:b").status == 403
