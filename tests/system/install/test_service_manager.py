# SPDX-License-Identifier: Apache-2.0
"""What the daemons tell a service manager, and how they log for it. The test holds the sockets that systemd would hold.

tests/machines/test_systemd.py has the units under systemd itself.
"""

import os
import re
import resource
import shutil
import signal
import socket
import subprocess

import pytest

from group import Masters, find_ports
from harness import BIN, ROOT, find_port, request, wait_for
from marathon_service import Marathon


class Manager:
    """The socket of NOTIFY_SOCKET."""

    def __init__(self, name):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(name.replace("@", "\0"))
        if not name.startswith("@"):
            os.chmod(name, 0o777)  # as systemd's is
        self.socket.settimeout(60)
        self.variables = {"NOTIFY_SOCKET": name}

    def wait(self, part):
        """The next message that has this part."""
        while part not in (message := self.socket.recv(4096).decode()):
            pass
        return message


@pytest.fixture
def make_manager(cluster):
    made = []

    def make(is_abstract=False):
        made.append(Manager("@" * is_abstract + cluster.path(f"notify-{len(made)}")))
        return made[-1]
    yield make
    for manager in made:
        manager.socket.close()


def test_a_daemon_serves_when_it_says_ready(cluster, make_manager):
    first, second, third = make_manager(), make_manager(is_abstract=True), make_manager()
    master = cluster.start_master(wait=False, environment=first.variables, registry="replicated_log")
    assert first.wait("READY=1") == "READY=1\nSTATUS=Leading"
    assert master.get("/maintenance/schedule").status == 200
    cluster.start_agent(wait=False, environment=second.variables)
    assert second.wait("READY=1") == "READY=1\nSTATUS=Registered as 127.0.0.1"
    assert len(master.state()["slaves"]) == 1
    service = Marathon(cluster, master).launch(third.variables)
    assert third.wait("READY=1") == "READY=1\nSTATUS=Leading"
    assert service.ask("GET", "/v2/apps").status == 200
    master.stop()
    second.wait("STATUS=Waiting for a master")
    third.wait("STATUS=Leading, and waiting for a master")


def test_the_status_tells_why_a_daemon_has_failed(cluster, make_manager):
    """Every user can read the status, so it quotes no setting but the address."""
    for program, flags, text in (("mesos-master", ["--ip=192.0.2.1"], "A public address belongs in 'hostname'"),
                                 ("mesos-master", ["--quorum=HUSH"], "`journalctl -u mesos-master -p warning` shows why"),
                                 ("mesos-agent", ["--port=HUSH"], "`journalctl -u mesos-slave -p warning` shows why")):
        manager = make_manager()
        done = subprocess.run([f"{BIN}/{program}", "--work_dir=" + cluster.path("failed"), f"--port={find_port()}", *flags],
                              env=manager.variables, capture_output=True, timeout=60, check=False)
        message = manager.wait("STATUS=Failed: ")
        assert done.returncode == 1 and text in message and "HUSH" not in message


def test_the_status_tells_how_a_reload_went(cluster, master, make_manager, tmp_path):
    users, manager = tmp_path / "users", make_manager()
    users.write_text("ann pw\n")
    service = Marathon(cluster, master, http_users=users).launch(manager.variables)
    manager.wait("READY=1")
    for text, outcome in (("# nobody\n", "; reload 1 failed at the passwords"),
                          ("bob pw\n", "; reload 2 has read its files, but no new settings")):
        users.write_text(text)
        service.process.send_signal(signal.SIGHUP)
        manager.wait(outcome)
    assert request("GET", service.address, "/v2/apps", login="ann:pw").status == 401


def test_a_daemon_that_waits_for_others_is_ready_and_says_so(cluster, make_manager):
    first, second, third = make_manager(), make_manager(), make_manager()
    ports = find_ports(3)
    names = ",".join(f"127.0.0.1:{port}" for port in ports)
    cluster.start_master(wait=False, environment=first.variables, registry="replicated_log", port=ports[0], masters=names)
    cluster.start_agent(wait=False, environment=second.variables, master_flag=names)
    Marathon(cluster, None, master_flag=names).launch(third.variables)
    assert first.wait("READY=1").startswith("READY=1\nSTATUS=Waiting for a leader: ")
    assert second.wait("READY=1") == "READY=1\nSTATUS=Waiting for a master"
    assert third.wait("READY=1") == "READY=1\nSTATUS=Leading, and waiting for a master"


def test_an_agent_says_that_its_login_is_refused(cluster, make_manager, tmp_path):
    (tmp_path / "logins").write_text("agent right\n")
    (tmp_path / "login").write_text("agent wrong\n")
    master, manager = cluster.start_master(credentials=tmp_path / "logins", authenticate_agents=True), make_manager()
    cluster.start_agent(wait=False, environment=manager.variables, credential=tmp_path / "login")
    manager.wait("STATUS=Refused by the master: it wants another login (--credential)")
    master.stop()
    manager.wait("STATUS=Waiting for a master")


def test_an_agent_says_that_its_machine_is_down(cluster, master, make_manager):
    machines, manager = [{"hostname": "127.0.0.1", "ip": "127.0.0.1"}], make_manager()
    window = {"machine_ids": machines, "unavailability": {"start": {"nanoseconds": 0}}}
    assert master.post("/maintenance/schedule", {"windows": [window]}).status == 200
    assert master.post("/machine/down", machines).status == 200
    cluster.start_agent(wait=False, environment=manager.variables)
    manager.wait("STATUS=Refused by the master: its machine is DOWN for maintenance")
    assert master.post("/machine/up", machines).status == 200
    manager.wait("STATUS=Registered as")


def test_a_master_that_executes_itself_anew_goes_on_reporting(cluster, make_manager):
    managers = [make_manager() for _ in range(3)]
    group = Masters(cluster, [{"environment": {**manager.variables, "MESETA_LOG_PRIORITIES": "yes"}} for manager in managers])
    leader = group.wait_whole()
    manager = managers[group.members.index(leader)]
    manager.wait("STATUS=Leading")
    leader.send_signal(signal.SIGSTOP)
    group.wait_leader(group.others(leader))
    leader.send_signal(signal.SIGCONT)
    wait_for(lambda: leader.read_log().count(") started on ") >= 2, 30, "the second start")
    manager.wait("READY=1\nSTATUS=Standing by")
    assert all(re.match(r"<[346]>[IWE]\d{4} ", line) for line in leader.read_log().splitlines())


def name_stream(path):
    """JOURNAL_STREAM for a daemon whose log is this file."""
    with open(path, "ab") as file:
        status = os.fstat(file.fileno())
    return f"{status.st_dev}:{status.st_ino}"


@pytest.mark.parametrize("log_format, start", [("text", "I"), ("json", "{")])
def test_only_lines_for_the_journal_have_priorities(cluster, log_format, start):
    variables = {"JOURNAL_STREAM": name_stream(cluster.path("master-0.log"))}
    master = cluster.start_master(environment=variables, log_format=log_format, log_dir=cluster.path("logs"), ip="127.0.0.1")
    other = cluster.start_master(environment=variables, log_format=log_format)
    master.stop()
    assert re.search(f"^<6>{start}.* started on ", master.read_log(), re.M)
    assert re.search("^<4>.*Master bound to loopback", master.read_log(), re.M)
    with open(cluster.path("logs", "mesos-master.INFO"), encoding="utf-8") as file:
        assert file.read().splitlines() == [line[3:] for line in master.read_log().splitlines()]
    assert not re.search("^<", other.read_log(), re.M)


def test_children_get_no_variable_of_systemd(cluster, master):
    variables = {"NOTIFY_SOCKET": cluster.path("nobody"), "JOURNAL_STREAM": "1:1", "INVOCATION_ID": "0" * 32,
                 "MESETA_LOG_PRIORITIES": "yes"}
    cluster.start_agent(wait=False, environment=variables, ip=None, ip_discovery_command=f"env >{cluster.path('helper')}; echo 127.0.0.1")
    assert cluster.scheduler().run(f"env >{cluster.path('task')}")[1]["state"] == "TASK_FINISHED"
    for name in "helper", "task":
        with open(cluster.path(name), encoding="utf-8") as file:
            assert not {line.split("=")[0] for line in file} & set(variables)


@pytest.mark.skipif(not shutil.which("logger"), reason="needs logger")
def test_the_system_log_gets_priorities_also_after_a_hangup(cluster):
    root = cluster.path("root")
    for folder in "dev", "bin", "usr/sbin", "etc/default":
        os.makedirs(f"{root}/{folder}")
    os.symlink(os.path.join(BIN, "mesos-master"), f"{root}/usr/sbin/mesos-master")
    with open(f"{root}/etc/default/mesos-master", "w", encoding="utf-8") as file:
        file.write(f"IP=127.0.0.1\nPORT={find_port()}\nMESOS_WORK_DIR={root}/work\n")
    with open(f"{root}/bin/logger", "w", encoding="utf-8") as file:
        file.write(f'#!/bin/sh\nexec {shutil.which("logger")} --socket {root}/dev/log "$@"\n')
    os.chmod(f"{root}/bin/logger", 0o755)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as log:
        log.bind(f"{root}/dev/log")
        log.settimeout(60)

        def find_priority(text):
            while text not in (line := log.recv(9000).decode()):
                pass
            return line[:4]
        process = cluster.popen([os.path.join(ROOT, "packaging/mesos-init-wrapper"), f"--root={root}", "master"], process_group=0,
                                env={"PATH": f"{root}/bin:{os.environ['PATH']}"}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        assert find_priority(" started on ") == "<14>"  # user.info
        assert find_priority("Master bound to loopback") == "<12>"  # user.warning
        os.killpg(process.pid, signal.SIGHUP)
        assert find_priority("Opened the log files anew") == "<14>"
    process.terminate()
    assert process.wait(30) == 0


def test_only_the_agent_keeps_its_soft_limit_on_files(cluster):
    prefix = ["prlimit", "--nofile=256:1000"]
    master = cluster.start_master(prefix=prefix)
    service = Marathon(cluster, master, prefix=prefix).start()
    for pid in master.pid, service.process.pid:
        assert resource.prlimit(pid, resource.RLIMIT_NOFILE) == (1000, 1000)
    cluster.start_agent(prefix=prefix)
    assert cluster.scheduler().run("test $(ulimit -Sn) = 256")[1]["state"] == "TASK_FINISHED"
