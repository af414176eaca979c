# SPDX-License-Identifier: Apache-2.0
"""A master and a service that give up root (MESETA_USER). All their files and folders here are for root alone."""

import json
import os
import pwd
import shutil
import signal
import socket
import sqlite3
import stat
import subprocess

import pytest

import tls
from group import CALM, Services
from harness import BIN, BUILD, is_running, wait_for, wait_for_text
from lib.uml import run_in_uml
from marathon_service import Marathon

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
certificates = pytest.fixture(scope="module")(tls.make_certificates)
speak_tls = pytest.fixture(tls.speak_tls)

# The search for leaks must trace the process, and these daemons forbid that.
AS_NOBODY = {"MESETA_USER": "nobody", "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"}
NET_BIND_SERVICE, SYS_RESOURCE = 1 << 10, 1 << 24


@pytest.fixture
def private(cluster):
    os.mkdir(cluster.path("private"), 0o700)
    return cluster.path("private")


def write(folder, name, text):
    """Replaces the file, as an editor does."""
    path = os.path.join(folder, name)
    with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
    os.rename(path + ".new", path)
    return path


def find_daemon(parent):
    return int(subprocess.check_output(["pgrep", "-P", str(parent)]))


def check_is_nobody(parent, capabilities=0):
    user = pwd.getpwnam("nobody")
    with open("/proc/%d/status" % find_daemon(parent), encoding="ascii") as file:
        status = {name: value.split() for name, value in (line.split(":", 1) for line in file)}
    assert status["Uid"] == [str(user.pw_uid)] * 4 and status["Gid"] == [str(user.pw_gid)] * 4
    assert "0" not in status["Groups"]
    assert int(status["CapPrm"][0], 16) & ~SYS_RESOURCE == capabilities


def test_a_master_works_with_roots_files(cluster, private, certificates, speak_tls):
    for name in "good.crt", "good.key", "ca.crt":
        shutil.copy(certificates.path(name), private)
    variables = {name: value.replace(certificates.directory, private) for name, value in certificates.settings().items()}
    audit = private + "/master.audit"
    speak_tls()
    master = cluster.start_master(
        environment={**AS_NOBODY, **variables}, login="ops:one", registry="replicated_log", work_dir=private + "/new/work/",
        log_dir=private + "/new/logs", audit_log=audit, credentials=write(private, "logins", "ops one\n"),
        acls="file://" + write(private, "acls", "{}"), authenticate_http_readwrite=True)
    check_is_nobody(master.pid)

    def set_weight(login):
        return master.request("PUT", "/weights", json.dumps([{"role": "web", "weight": 3}]), login=login).status
    assert set_weight("ops:one") == 200

    # The logs are rotated, and the other files change.
    log = os.path.realpath(private + "/new/logs/mesos-master.INFO")
    for path in log, audit:
        os.rename(path, path + ".1")
    write(private, "logins", "ops two\n")
    write(private, "acls", json.dumps({"update_weights": [{"principals": {"type": "ANY"}, "roles": {"type": "NONE"}}]}))
    master.send_signal(signal.SIGHUP)
    for text in "Read the credentials anew", "Read the files of TLS anew":
        wait_for_text(master.log_path, text)
    assert (set_weight("ops:one"), set_weight("ops:two")) == (401, 403)
    wait_for(lambda: os.path.exists(log) and os.path.exists(audit), what="new logs")
    assert "may not use" not in master.read_log()

    daemon = find_daemon(master.pid)
    assert master.stop() == 0 and not is_running(daemon)
    assert subprocess.check_output(["find", private, "!", "-user", "root"]) == b""

    # So the way back to root needs no step.
    master.environment, master.login = variables, "ops:two"
    master.start().wait_serving()
    assert master.get("/weights").json() == [{"role": "web", "weight": 3}]


def test_tasks_are_recorded_and_apps_run_as_root(cluster, private):
    master = cluster.start_master(environment=AS_NOBODY, work_dir=private + "/master", registry="replicated_log")
    cluster.start_agent()
    service = Marathon(cluster, master, work_dir=private + "/service").start(AS_NOBODY)
    check_is_nobody(service.process.pid)
    service.change("POST", "/v2/apps", {"id": "/a", "cmd": "id -un >%s/who; sleep 600" % private, "cpus": 0.1, "mem": 32}, 201)
    wait_for(lambda: os.path.exists(private + "/who"), what="the app")
    wait_for_text(private + "/who", "root")

    usage = private + "/master/usage.db"
    service.change("PUT", "/v2/apps/a", {"cmd": "sleep 601", "upgradeStrategy": {"minimumHealthCapacity": 0}})
    wait_for(lambda: os.path.exists(usage + "-wal"), what="the file of ended tasks")
    os.chown(usage, 0, 1)
    os.chmod(usage, 0o640)
    service.change("DELETE", "/v2/apps/a")
    wait_for(lambda: (stat.S_IMODE(os.stat(usage + "-wal").st_mode), os.stat(usage + "-wal").st_gid) == (0o640, 1), what="its rights")
    database = sqlite3.connect(usage)
    wait_for(lambda: database.execute("SELECT user FROM tasks").fetchall() == [("root",)] * 2, what="the rows")
    database.close()
    assert "may not use" not in master.read_log() + service.read_log()


def test_a_member_starts_again_without_root(cluster, master, private):
    """Root starts a leader anew that gives up the lead, also from a closed folder. The group begins with the file of a lone service."""
    shutil.copy(os.path.join(BIN, "mesos-marathon"), private)
    folders = [private + "/0", private + "/1"]
    alone = Marathon(cluster, master, work_dir=folders[0]).start(AS_NOBODY)
    alone.change("POST", "/v2/apps", {"id": "/a", "cmd": "true", "instances": 0}, 201)
    alone.kill()
    group = Services(cluster, master, 2, lambda: {"work_dir": folders.pop(0)}, AS_NOBODY, private, election_timeout=CALM,
                     env_vars_prefix="file://" + write(private, "prefix", "OURS_"))
    leader = group.wait_whole()
    assert leader.ask("DELETE", "/v2/leader").status == 200
    wait_for(lambda: "Starting again, as a standby" in leader.read_log(), 30, "the new start")
    group.wait_whole()
    check_is_nobody(leader.process.pid)
    assert group.ask("GET", "/v2/apps/a").status == 200
    wait_for(lambda: os.path.exists(private + "/0/marathon.db.old"), what="the file to be set aside")
    assert not any("may not use" in member.read_log() for member in group.members)

    leader = group.wait_whole()
    os.remove(private + "/mesos-marathon")
    assert leader.ask("DELETE", "/v2/leader").status == 200
    assert leader.process.wait(60) == 1 and "Failed to start %s/mesos-marathon again" % private in leader.read_log()


def test_a_low_port(cluster, master):
    address = "127.%d.%d.53" % divmod(os.getpid() % 65536, 256)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        try:
            probe.bind((address, 53))
        except OSError:
            pytest.skip("this machine has a name server on all its addresses")
    service = Marathon(cluster, master, dns_address=address, dns_port=53).start(AS_NOBODY)
    check_is_nobody(service.process.pid, NET_BIND_SERVICE)
    socket.create_connection((address, 53), 10).close()


def test_daemon_and_parent_end_together(cluster):
    master = cluster.start_master(environment=AS_NOBODY)
    daemon = find_daemon(master.pid)
    master.kill()
    wait_for(lambda: not is_running(daemon), what="the daemon to end")
    os.kill(find_daemon(master.restart().pid), signal.SIGKILL)
    assert master.process.wait(30) == -signal.SIGKILL


def test_a_state_file_that_was_copied_in_is_closed(cluster, private):
    os.symlink("disk", private + "/work")
    os.mkdir(private + "/disk")
    master = cluster.start_master(environment=AS_NOBODY, work_dir=private + "/work", registry="replicated_log")
    master.stop()
    registry = private + "/disk/registry.db"
    os.chmod(registry, 0o644)
    master.restart()
    assert [stat.S_IMODE(os.stat(registry + end).st_mode) for end in ("", "-wal")] == [0o600] * 2


FULL_DISK = """mount /dev/ubdb /mnt; cd /dev/shm; PATH=$MESETA_BIN_DIR:$PATH
export MESOS_MEMBERSHIP=/mnt/member
mesos cluster init --no-start --name=m1 --address=127.0.0.1 && chown -R nobody /mnt/member || exit 1
setpriv --reuid=1 --regid=1 --clear-groups cat /dev/zero >/mnt/full
mesos-door &
MESETA_USER=nobody mesos-master --ip=127.0.0.1 --hostname=localhost --work_dir=/mnt/work &
until mesos logins add robot --role=viewer; do kill -0 $! || exit 1; sleep 0.5; done
for try in $(seq 60); do grep -q robot /mnt/member/roster.json && exit 0; sleep 0.5; done; exit 1"""


def test_a_full_disk_leaves_master_and_door_roots_blocks(cluster):
    """In user-mode Linux, since root may lack CAP_SYS_RESOURCE here."""
    if "asan" in os.path.basename(BUILD):
        pytest.skip("user-mode Linux gives a process less address space than the address sanitizer needs")
    subprocess.run(["mkfs.ext4", "-q", "-m", "40", cluster.path("disk"), "16M"], check=True)
    done = run_in_uml("sh", "-c", FULL_DISK, disk=cluster.path("disk"))
    assert done.returncode == 0 and "cat: write error: No space left" in done.stderr, done.stderr


def test_refusals_name_the_way_out(cluster, private, certificates):
    def refusal(user, **flags):
        master = cluster.start_master(wait=False, environment={**AS_NOBODY, "MESETA_USER": user}, **flags)
        assert master.process.wait(30) == 1
        return master.read_log()
    assert "Make it: useradd --system no-such-user. To run as root, remove /etc/mesos/user" in refusal("no-such-user")
    text = refusal("nobody", ssl_enabled=True, ssl_cert_file=certificates.path("good.crt"), ssl_key_file=certificates.path("good.key"),
                   ssl_ca_dir=private)
    assert "may not use '%s'" % private in text and "(ssl_ca_dir)" in text

    # Neither end of this chain of links lies in the user's folder.
    os.mkdir(private + "/theirs")
    shutil.chown(private + "/theirs", "nobody")
    os.symlink(write(private, "other", "ops one\n"), private + "/theirs/logins")
    os.symlink("theirs/logins", private + "/logins")
    text = refusal("nobody", credentials=private + "/logins")
    assert "may not use '%s/logins'" % private in text and "remove /etc/mesos/user" in text
