# SPDX-License-Identifier: Apache-2.0
"""The package's services under systemd: start, reload, the journal, a shutdown, an upgrade, and needrestart."""

import json

import pytest

import pods
from harness import Scheduler, make_task, scalar

UNITS = "mesos-master mesos-slave mesos-marathon"
MASTER_PID = "$(pidof mesos-master)"
LOCK_THE_SERVICE = "printf ann:pw >/root/login; echo file:///root/login >/etc/mesos-marathon/http_credentials"


def subscribe(machine, **framework):
    scheduler = Scheduler(machine.address + ":5050", **framework)
    scheduler.subscribe()
    return scheduler


def start_task(machine, scheduler, name, on_term, is_pod=False, **fields):
    """The task writes its pid to /var/tmp/NAME.pid."""
    task = make_task(f"trap '{on_term}' TERM; echo $$ >/var/tmp/{name}.pid; while :; do sleep 1 & wait; done", task_id=name, **fields)
    offer = scheduler.take_offer(timeout=60)
    if is_pod:
        pods.launch(scheduler, [task], offer=offer)
    else:
        scheduler.launch(offer, [task], refuse_seconds=0)
    scheduler.wait_update(name, "TASK_RUNNING", 60)
    return int(machine.wait(f"grep . /var/tmp/{name}.pid"))


def list_agents(machine):
    return json.loads(machine.check("curl -sf localhost:5050/slaves"))["slaves"]


def read_file_limit(machine, pid):
    """prlimit would need a capability for another user's process."""
    return int(machine.check(f"grep 'Max open files' /proc/{pid}/limits").split()[3])


def read_journal(machine, unit, priority):
    return machine.check(f"journalctl --sync; journalctl -q -u {unit} -t {unit} -p {priority}..{priority} -o cat")


def test_start_reload_and_the_journal(lab):
    m1 = lab.boot("m1")
    m1.install()
    for unit in UNITS.split():
        m1.check(f"echo 1 >/etc/{unit}/no_such_flag")
        assert m1.run(f"systemctl start {unit}")[0] == 1
        assert "no_such_flag" in read_journal(m1, unit, "err")
        assert f"journalctl -u {unit}" in m1.run(f"service {unit} status")[1]
        m1.check(f"rm /etc/{unit}/no_such_flag; systemctl stop {unit}")

    # No command waits or is repeated.
    m1.check("service mesos-master start; curl -sf localhost:5050/maintenance/schedule; service mesos-slave start")
    assert [agent["pid"] for agent in list_agents(m1)] == [f"slave(1)@{m1.address}:5051"]
    m1.check(LOCK_THE_SERVICE + "; service marathon start; curl -sfu ann:pw localhost:8080/v2/apps")
    for change in "echo ann:xy >/root/login", "rm /etc/mesos-marathon/http_credentials":
        assert m1.run(change + "; systemctl reload mesos-marathon")[0] == 1
        m1.check(LOCK_THE_SERVICE)
    assert "Meseta manual" in m1.check("curl -sf localhost:5050/docs/")
    assert 'Status: "Leading"' in m1.check("systemctl status mesos-master")

    scheduler = subscribe(m1, checkpoint=True)
    pid = start_task(m1, scheduler, "task", "touch /var/tmp/saved; exit")
    assert m1.check(f"tr '\\0' '\\n' </proc/{pid}/environ | grep -cE '^(NOTIFY_SOCKET|JOURNAL_STREAM|INVOCATION_ID)=' || :") == "0\n"
    before = m1.check(f"systemctl show -p MainPID {UNITS}")
    m1.check(f"systemctl reload {UNITS}")
    for unit in UNITS.split():
        m1.wait(f"journalctl -u {unit} -p info..info | grep 'Opened the log files anew'")
        assert "] " not in read_journal(m1, unit, "err")
    assert read_journal(m1, "mesos-master", "warning").startswith("W")
    assert m1.check(f"systemctl show -p MainPID {UNITS}") == before
    m1.check(f"test $(pgrep -cx logger) = 0; kill -0 {pid}")
    m1.check(f"for round in $(seq 8); do systemctl restart mesos-slave; done; kill -0 {pid}")

    assert read_file_limit(m1, MASTER_PID) > 10000
    assert read_file_limit(m1, pid) == 8192

    m1.check(f"systemctl restart mesos-slave; systemctl stop mesos-master mesos-slave; systemctl start mesos-slave; kill -0 {pid}")
    assert 'Status: "Waiting for a master"' in m1.check("systemctl status mesos-slave")
    scheduler.close()

    # The init script, as a machine without systemd calls it.
    script = "SYSTEMCTL_SKIP_REDIRECT=1 /etc/init.d/mesos-slave"
    m1.check(f"systemctl stop mesos-slave; {script} start; {script} reload")
    m1.wait("journalctl -t mesos-slave -p info..info _TRANSPORT=syslog | grep 'Opened the log files anew'")
    m1.check(f"{script} restart; kill -0 {pid}; RUNLEVEL=6 {script} stop; test -e /var/tmp/saved; test ! -e /proc/{pid}")
    m1.check(f"rm /var/tmp/saved; systemctl start mesos-master; {script} start")
    scheduler = subscribe(m1, checkpoint=True)
    pid = start_task(m1, scheduler, "second", "touch /var/tmp/saved; exit")
    m1.check(f"{script} stop; kill -0 {pid}; RUNLEVEL=6 {script} stop; test -e /var/tmp/saved; test ! -e /proc/{pid}")
    scheduler.close()


def test_a_forgotten_agent_stays_off_until_it_is_started(lab):
    m1 = lab.boot("m1")
    m1.install()
    m1.reboot()
    m1.wait("systemctl is-active multi-user.target")
    assert m1.run("systemctl is-active mesos-master mesos-slave")[1].split() == ["inactive", "inactive"]
    assert "mesos" not in m1.check("ss -Hlntup")

    m1.check("echo localhost:5050 >/etc/mesos-slave/master")
    m1.check("echo 'agent pw' >/root/logins; cd /etc/mesos-master; echo /root/logins >credentials; touch '?authenticate_agents'")
    m1.reboot()
    m1.wait("systemctl is-active mesos-master && systemctl is-failed mesos-slave")  # not "activating": it waits for no second try
    assert "would let anybody in" in read_journal(m1, "mesos-slave", "warning")
    m1.check("echo /root/logins >/etc/mesos-slave/credential; systemctl start mesos-slave")
    assert len(list_agents(m1)) == 1

    # Only a daemon that has come up without logins counts as one that is meant to be open.
    m1.check("rm /etc/mesos-master/credentials /etc/mesos-master/?authenticate_agents /etc/mesos-slave/credential")
    assert m1.run("echo bogus >/etc/mesos-slave/port; systemctl restart mesos-slave")[0] == 1
    m1.check("systemctl restart mesos-master; cd /var/lib/meseta; test -e slave-never-ran-open; test ! -e master-never-ran-open")

    # A daemon that has been started needs no setting.
    m1.check("rm /etc/mesos-slave/{port,master}")
    m1.reboot()
    m1.wait("systemctl is-active mesos-master && systemctl is-active mesos-slave")


def test_a_shutdown_ends_tasks_and_tells_the_master(lab):
    m1, m2 = lab.boot("m1"), lab.boot("m2")
    m1.install()
    m2.install()
    m1.check("systemctl start mesos-master")
    m2.check("echo m1 >/etc/mesos/masters; systemctl disable mesos-master; systemctl enable --now mesos-slave")
    agent_id = list_agents(m1)[0]["id"]
    reserved = {**scalar("disk", 16), "reservations": [{"type": "DYNAMIC", "role": "db"}]}
    volume = {**reserved, "disk": {"persistence": {"id": "data"}, "volume": {"container_path": "data", "mode": "RW"}}}
    for path, name, resource in ("reserve", "resources", reserved), ("create-volumes", "volumes", volume):
        m1.check(f"curl -sS --fail-with-body localhost:5050/{path} -d slaveId={agent_id} -d '{name}={json.dumps([resource])}'")
    before = list_agents(m1)[0]["reserved_resources_full"]

    scheduler = subscribe(m1, checkpoint=True)
    start_task(m2, scheduler, "quick", "exit")
    # It needs longer than an agent takes for any other stop.
    start_task(m2, scheduler, "slow", "sleep 17; touch /var/tmp/saved; exit", kill_policy={"grace_period": {"nanoseconds": 200 * 10**9}})
    m2.run("systemctl poweroff")
    for name in "quick", "slow":
        status = scheduler.wait_end(name, 60)
        assert (status["state"], status["reason"]) == ("TASK_KILLED", "REASON_AGENT_DRAINING")
    m2.wait_until_off()

    m2.start()
    m2.check("test -e /var/tmp/saved")
    m1.wait("curl -sf localhost:5050/metrics/snapshot | grep -q 'slaves_active\":1'")
    assert [(agent["id"], agent["reserved_resources_full"]) for agent in list_agents(m1)] == [(agent_id, before)]
    scheduler.teardown()
    scheduler = subscribe(m1)
    assert scheduler.run("true", 60)[1]["state"] == "TASK_FINISHED"
    scheduler.close()


@pytest.mark.parametrize("cgroups", [1, 2])
def test_a_shutdown_ends_the_tasks_of_an_agent_that_is_down(lab, cgroups):
    m1 = lab.boot("m1", cgroups=cgroups)
    m1.install()
    m1.check("echo 'ann pw' >/root/logins; echo {} >/root/acls; echo MESOS_ACLS=file:///root/acls >>/etc/default/mesos-slave;"
             "cd /etc/mesos-slave; echo /root/logins >http_credentials; touch '?authenticate_http_readonly';"
             "echo rack:a >/root/attributes; echo file:///root/attributes >attributes; echo /root/audit >audit_log")
    m1.check("systemctl start mesos-master mesos-slave")
    scheduler = subscribe(m1, checkpoint=True)
    kinds = {"plain": {}, "pod": {"is_pod": True}, "terminal": {"container": {"type": "MESOS", "tty_info": {}}}}
    for name, fields in kinds.items():
        start_task(m1, scheduler, name, f"echo asked >>/var/tmp/{name}; sleep 6 && echo saved >>/var/tmp/{name}; exit",
                   kill_policy={"grace_period": {"nanoseconds": 200 * 10**9}}, **fields)
    assert m1.run("echo rack:b >/root/attributes; systemctl reload mesos-slave")[0] == 1
    assert sorted(m1.check("ls /run/mesos-slave.last-start.files").split()) == ["MESOS_ACLS", "attributes", "http_credentials"]
    # With these settings no agent can take the tasks back.
    assert m1.run("echo cpus:0.5 >/etc/mesos-slave/resources; systemctl restart mesos-slave")[0] == 1
    assert m1.check("stat -c %a /run/mesos-slave.last-start*").split() == ["600", "700", "600"]
    assert m1.run("grep -r 'ann pw' /run/mesos-slave.last-start*")[0] == 1
    m1.check("rm /root/logins; echo { >/root/acls")
    m1.check("systemctl restart mesos-shutdown; test ! -e /var/tmp/plain")  # only a shutdown makes it act
    m1.run("systemctl poweroff")
    assert [scheduler.wait_end(name, 60)["reason"] for name in kinds] == ["REASON_AGENT_DRAINING"] * 3
    m1.wait_until_off()
    scheduler.close()
    m1.start()
    assert [m1.check(f"cat /var/tmp/{name}") for name in kinds] == ["asked\nsaved\n"] * 3


def test_a_reboot_right_after_an_upgrade(lab):
    m1 = lab.boot("m1")
    m1.install_released()
    m1.check("systemctl start mesos-master mesos-slave")
    m1.wait("curl -sf localhost:5050/metrics/snapshot | grep -q 'slaves_active\":1'")
    scheduler = subscribe(m1, checkpoint=True)
    start_task(m1, scheduler, "pod", "sleep 6 && touch /var/tmp/saved; exit", is_pod=True,
               kill_policy={"grace_period": {"nanoseconds": 200 * 10**9}})
    m1.check("apt-get -q install -y --no-install-recommends /srv/meseta/meseta_*.deb")
    m1.reboot()
    scheduler.close()
    m1.check("test -e /var/tmp/saved")


def test_a_shutdown_starts_no_agent_that_lacks_a_lock(lab):
    m1 = lab.boot("m1")
    m1.install()
    drop_in = "/etc/systemd/system/mesos-slave.service.d"
    for line, change, why in [("IPAddressDeny=10.0.0.0/8", ":", "same rules for the network"),
                              ("Environment=MESOS_ACLS={}", "rm /run/mesos-slave.last-start", "settings of its own")]:
        m1.check(f"mkdir -p {drop_in}; printf '[Service]\\n{line}\\n' >{drop_in}/lock.conf; systemctl daemon-reload")
        m1.check(f"systemctl restart mesos-master mesos-slave; {change}")
        m1.reboot()
        journal = m1.check("journalctl -u mesos-shutdown")
        assert why in journal and "end_tasks" not in journal


def test_a_removal_that_cannot_end_the_tasks_is_refused(lab):
    m1 = lab.boot("m1")
    m1.install()
    m1.check("systemctl start mesos-master mesos-slave")
    scheduler = subscribe(m1, checkpoint=True)
    pid = start_task(m1, scheduler, "task", "touch /var/tmp/saved; exit")
    assert m1.run("mesos-init-wrapper has-state", "ann") == (1, "mesos-init-wrapper: only root can look into /var/lib/mesos/meta.\n")
    m1.check("systemctl start mesos-marathon; systemctl stop mesos-slave; mount -t tmpfs empty /var/lib/mesos")
    has_state = m1.run("mesos-init-wrapper has-state")[0]
    m1.check("umount /var/lib/mesos; rm /run/mesos-slave.last-start; echo 1 >/etc/mesos-slave/no_such_flag")
    status, output = m1.run("apt-get -q remove -y meseta")
    assert status != 0 and "no_such_flag" in output and "tasks still run" in output
    service = m1.run("systemctl is-active mesos-marathon")[1]
    m1.check(f"kill -0 {pid}; rm /etc/mesos-slave/no_such_flag; apt-get -q remove -y meseta; test -e /var/tmp/saved")
    left = m1.check("find /run -maxdepth 1 -name 'mesos-*.last-start*' -o -name 'mesos-*.settings'")
    assert (has_state, service, left) == (1, "active\n", "")
    scheduler.close()


def test_a_power_cut_is_not_the_fault_of_a_job(lab):
    m1 = lab.boot("m1")
    m1.install("/srv/meseta/meseta-slurm_*.deb")
    m1.check(f"systemctl enable --now {UNITS}")
    m1.wait("sinfo | grep idle")
    job = m1.check("sbatch --parsable --no-requeue --mem=64 --wrap='touch began; sleep 1d'", "ann").strip()
    m1.wait("test -e ~ann/began && squeue -h -t R | grep . && sync -f /")
    m1.cut_power()
    m1.start()
    assert m1.wait(f"sacct -nXP -j {job} -o state | grep FAIL").strip() == "NODE_FAIL"
    assert "the machine has restarted" in m1.run(f"mesos job info {job}")[1]


def test_an_upgrade_under_a_task(lab):
    m1 = lab.boot("m1")
    m1.install_released()
    m1.check("apt-get -q install -y --no-install-recommends needrestart; cp /usr/lib/systemd/system/mesos-slave.service /root/own.service")
    m1.check(f"echo '# ours' >>/etc/default/mesos; systemctl start {UNITS}")
    m1.wait("curl -sf localhost:5050/metrics/snapshot | grep -q 'slaves_active\":1'")
    before = [(agent["id"], agent["hostname"]) for agent in list_agents(m1)]
    scheduler = subscribe(m1, checkpoint=True, failover_timeout=600)
    pid = start_task(m1, scheduler, "task", "touch /var/tmp/saved; exit")

    def list_outdated():
        lines = m1.check("needrestart -b -l -r l").splitlines()
        return sorted(line.split()[1] for line in lines if line.startswith("NEEDRESTART-SVC: mesos"))

    # The old daemons run on under the new units.
    pids = m1.check(f"systemctl show -p MainPID {UNITS}")
    m1.check("NEEDRESTART_SUSPEND=1 apt-get -q install -y --no-install-recommends /srv/meseta/meseta_*.deb")
    m1.check(f"systemctl reload {UNITS}")
    m1.wait("test $(journalctl | grep -c 'Opened the log files anew') = 3")
    assert m1.check(f"systemctl show -p MainPID {UNITS}") == pids
    assert list_outdated() == sorted(unit + ".service" for unit in UNITS.split())

    m1.check(f"systemctl restart mesos-slave; kill -0 {pid}")
    assert [(agent["id"], agent["hostname"]) for agent in list_agents(m1) if agent["active"]] == before
    m1.check("systemctl restart mesos-master mesos-marathon")
    assert read_file_limit(m1, MASTER_PID) > 10000
    assert list_outdated() == []
    m1.check("mv /etc/needrestart/conf.d/meseta.conf /root")
    assert list_outdated() != []  # so the old executor is still there
    m1.check("mv /root/meseta.conf /etc/needrestart/conf.d")

    # A site has kept the old unit as its own.
    m1.check("cp /root/own.service /etc/systemd/system/mesos-slave.service; systemctl daemon-reload; systemctl restart mesos-slave")
    m1.wait("journalctl -t mesos-slave -p info..info _PID=$(systemctl show -p MainPID --value mesos-slave) | grep Reregistered")
    m1.check(f"kill -0 {pid}")

    assert m1.run("mesos-init-wrapper end-tasks", "ann") == (1, "mesos-init-wrapper: only root can end the agent's tasks.\n")
    m1.check(f"mesos-init-wrapper end-tasks; test -e /var/tmp/saved; test ! -e /proc/{pid}")
    assert m1.run("systemctl is-active mesos-slave")[1] == "inactive\n"
    m1.check("systemctl start mesos-slave")
    m1.wait(f"curl -sf localhost:5050/slaves | grep -F 'slave(1)@{m1.address}:5051'")
    assert [agent["id"] for agent in list_agents(m1)] == [before[0][0]]
    scheduler.close()
