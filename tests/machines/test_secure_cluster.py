# SPDX-License-Identifier: Apache-2.0
"""`mesos cluster init`, `join`, `start` and `leave` under systemd. The first test begins with docs/admin/cluster.md."""

import json
import re
import time

import pytest

import disks
import operator_story
import pages
import volume_story

SLURM = "/srv/meseta/meseta-slurm_*.deb"
UNITS = "mesos-door mesos-master mesos-slave mesos-marathon"
GROUPS = {"mesos-master": "mesos group status", "mesos-marathon": "mesos group status --marathon"}
JOB = "pgrep -u ann -xf 'sleep 3600'"
LOOK = f"""find /etc/mesos* /etc/systemd/system /var/lib/mesos-member* -type f -exec md5sum {{}} + 2>&1 || true
    systemctl show -p MainPID,UnitFileState {UNITS}"""


def refusal(machine, words, user="root"):
    """What `mesos cluster ...` says. It must fail, and change nothing."""
    before = machine.check(LOOK)
    status, output = machine.run("mesos cluster " + words, user)
    assert status != 0 and machine.check(LOOK) == before, output
    return output


def read_states(machine):
    return machine.run("systemctl is-active " + UNITS)[1].split()


def wait_whole(machine):
    for status in GROUPS.values():
        machine.wait(status + " | grep 'survives the loss of 1'")


def find_leader(machine, unit, but=None):
    """The address of that group's leader. With `but`, it waits until that machine does not lead."""
    script = GROUPS[unit] + " | grep -E '^[0-9.:]+ +leader '" + (f" | grep -vF {but.address}:" if but else "")
    return machine.wait(script).partition(":")[0]


def give_up_the_lead(host, unit):
    if find_leader(host, unit) == host.address:
        host.check("systemctl stop " + unit)
        find_leader(host, unit, but=host)
        host.check("systemctl start " + unit)
        wait_whole(host)


def outlive(host, victim, other):
    """The job on `host` goes on while `victim` is dead, and so does the cluster."""
    pid = host.check(JOB)
    victim.cut_power()
    for unit in GROUPS:
        find_leader(other, unit, but=victim)
    other.wait("squeue -h -j 1 -t R | grep .", "ann")
    other.wait(f"mesos agent list | grep -w {other.name} | grep -w active")
    other.check(f"rm -f second; sbatch --wait --nodelist={other.address} --wrap='touch second'; test -O second", "ann")
    host.wait("mesos group status | grep '2 of 3 voters answer'")
    assert "no quorum" in refusal(host, "leave --yes")
    victim.start()
    wait_whole(victim)
    victim.wait("squeue -h -j 1 -t R | grep .", "ann")
    assert host.check(JOB) == pid


def let_the_others_die(host, others):
    """Each dies in turn, and each group loses its leader so. A further round makes up for an election that load has caused."""
    spared, unharmed = list(others), list(GROUPS)
    for _ in range(4):
        for unit in unharmed:
            give_up_the_lead(host, unit)
        leaders = {unit: find_leader(host, unit) for unit in unharmed}
        victim = spared.pop() if spared else max(others, key=lambda machine, leaders=leaders: machine.address in leaders.values())
        outlive(host, victim, *(machine for machine in others if machine is not victim))
        unharmed = [unit for unit in unharmed if leaders[unit] != victim.address]
        if not spared and not unharmed:
            return
    raise AssertionError(f"no leader of {unharmed} has died")


@pytest.mark.parametrize("release", disks.RELEASES)
def test_the_five_commands_and_the_death_of_a_machine(lab, release, record_property, tmp_path):
    machines = [lab.boot("m1"), lab.boot("m2"), lab.boot("m3", release)]
    operator_story.install(machines, SLURM)
    reader = pages.Reader(lab, "docs/admin/cluster.md", user="ann")
    submission = pages.read_steps("README.md")[-1]
    began = time.monotonic()
    said = reader.follow()
    assert "has 3 masters, and survives the loss of 1" in said
    operator_story.check_findings(said)
    machines[0].wait("squeue", "ann")  # a loaded machine may take longer to hear of her than `user add` waits
    host = machines[0]
    with operator_story.sparing(*machines):
        reader.run(submission, host)
        host.wait("squeue -h -t R | grep .", "ann")
    assert host.check("squeue -h -o %N", "ann") == "m1\n"
    pid = host.wait(JOB)
    seconds = round(time.monotonic() - began, 1)
    record_property("seconds_to_the_first_job", seconds)
    print(f"From installed packages to ann's running job: {seconds} s")
    machines[0].check("mesos cluster token --list | grep -w master | grep -w 2/2")  # whoever has seen it cannot use it
    assert host.check("cat slurm-1.out", "ann") == "ann\n"
    assert host.run("squeue", "bob")[0] != 0
    for place in "5050/state", "5051/state", "8080/v2/apps":
        assert " 401 " in host.check(f"curl -sSi --cacert /var/lib/mesos-member/ca.pem https://{host.address}:{place}").splitlines()[0]
    host.check("for name in door master marathon; do pgrep -u mesos -x mesos-$name; done")
    host.check("test -s /var/log/mesos/mesos-slave.INFO; runuser -u mesos -- test -r /var/log/mesos/mesos-master.INFO")
    assert "Permission denied" in host.run("cat /var/log/mesos/mesos-slave.INFO", "bob")[1]
    for machine in machines:  # for the catalogue
        machine.check("id mesos-hadoop; id mesos-spark; id mesos-zookeeper")

    story = operator_story.Story(lab, tmp_path, SLURM)
    story.follow_until_the_failover()
    wait_whole(host)

    host.check("mesos group backup registry.db; mesos group backup --marathon marathon.db; cp -a /var/lib/mesos-member .")
    assert "still answers" in refusal(host, "start --alone --yes")

    victim, other = story.machines[1:]
    let_the_others_die(host, [victim, other])
    story.finish()
    host.check("mesos cluster unset members_queue_only")
    volume_story.follow(victim, host, other, wait_whole)

    # One leaves, and comes back as an agent.
    assert "--yes" in refusal(victim, "leave")
    assert "Removed the machine" in victim.check("mesos cluster leave --yes")
    assert read_states(victim) == ["inactive"] * 4
    assert sorted(host.wait("mesos machine list -q").split()) == sorted([host.name, other.name])
    host.wait("test $(mesos machine list | grep -cw valid) = 2")  # the authority is new
    token = host.check("mesos cluster token agent -q").strip()
    assert "has joined as an agent" in victim.check("mesos cluster join " + token)
    assert read_states(victim) == ["active", "inactive", "active", "inactive"]
    assert victim.run("systemctl is-enabled " + UNITS)[1].split() == ["enabled", "disabled", "enabled", "disabled"]
    host.wait("sinfo && squeue", "ann")
    host.check(f"sbatch --wait --nodelist={victim.address} --wrap='touch third'", "ann")
    victim.check("test -O third", "ann")
    assert "mesos node remove " + victim.name in victim.check("mesos cluster leave --yes")
    assert host.check(JOB) == pid

    # The backups are from the time when there were three masters.
    host.check("""systemctl disable --now mesos-door mesos-master mesos-marathon; systemctl stop mesos-slave; cd /var/lib
        rm -r mesos-member mesos/{group.db,registry.}* mesos-marathon/* /etc/mesos-*/membership; cp -a ~/mesos-member .""")
    # A copy of the folder may be older, and list no other master.
    path = "/var/lib/mesos-member/roster.json"
    roster = json.loads(host.check("cat " + path))
    host.write(path, json.dumps({**roster, "masters": [one for one in roster["masters"] if one["name"] == host.name]}))
    assert "mesos group restore" in refusal(host, "start --alone --yes")
    host.check("mesos group restore --yes --work-dir=/var/lib/mesos registry.db")
    assert "would begin without apps and jobs" in refusal(host, "start --alone --yes")
    host.check("mesos group restore --yes --marathon --work-dir=/var/lib/mesos-marathon marathon.db")
    said = refusal(host, "start --alone --yes")
    assert other.name + " still answers" in said and "without apps and jobs" not in said
    other.check("systemctl stop mesos-master")
    other.wait("curl -sk https://localhost:8080/ping -o /dev/null")
    assert "may have newer jobs" in refusal(host, "start --alone --yes")

    # All masters are lost. The copy of the folder may also be newer, and list one that the backup lacks.
    other.cut_power()
    late = {"name": "m9", "key": "4" * 64, "address": victim.address + ":5055"}
    roster["masters"].append(late)
    host.write(path, json.dumps(roster))
    question = refusal(host, "start --alone")
    assert "--yes" in question and other.name in question and victim.name in question and "m9" in question
    said = host.check("mesos cluster start --alone --yes; systemctl reload mesos-master")
    assert sorted(re.findall(r"Removed the machine (\w+)", said)) == sorted([victim.name, other.name, "m9"]), said
    assert late["key"] in [one["key"] for one in json.loads(host.check("cat " + path))["revoked"]]
    assert host.check("mesos machine list -q").split() == [host.name]
    host.wait("squeue -h -j 1 -t R | grep .", "ann")
    assert host.check(JOB) == pid
    host.wait("mesos machine list | grep -w valid")
    assert "has 2 masters" in victim.check("mesos cluster join " + host.check("mesos cluster token master -q"))

    # A machine that has learnt of its removal can leave.
    host.check("mesos machine remove --yes " + victim.name)
    victim.wait("test -e /var/lib/mesos-member/removed")
    victim.check("mesos cluster leave --yes; test ! -e /var/lib/mesos-member")


def try_settings_that_would_fail_later(m1):
    drop_in = "/etc/systemd/system/mesos-master.service.d/site.conf"
    m1.check("mkdir /etc/systemd/system/mesos-master.service.d; echo MESOS_ZK=zk://z1:2181/mesos >/etc/site")
    for path, text, words in (("/etc/mesos-slave/advertise_ip", "192.0.2.9", "--address=192.0.2.9"),
                              ("/etc/mesos-master/advertise_port", "5055", "--advertise_port"),
                              (drop_in, "[Service]\nEnvironment=MESOS_ZK=zk://z1:2181/mesos\n", "MESOS_ZK"),
                              (drop_in, "[Service]\nEnvironmentFile=-/etc/site\n", "MESOS_ZK")):
        m1.write(path, text)
        m1.check("systemctl daemon-reload")
        assert words in refusal(m1, "init")
        m1.check("rm " + path)
    m1.check("rm -r /etc/systemd/system/mesos-master.service.d; systemctl daemon-reload")
    for flag in "--port=5051", "--service-port=8079":
        assert "would both listen" in refusal(m1, "init " + flag)


def try_the_operators_choices(m1):
    m1.check("systemctl disable --now mesos-slave mesos-marathon; systemctl mask mesos-marathon; systemctl stop mesos-master")
    m1.write("/etc/mesos-slave/membership", "/var/lib/mesos-member\n")
    assert "mesos-slave is switched off" in m1.check("mesos cluster start")
    assert read_states(m1) == ["active", "active", "inactive", "inactive"]
    m1.check("systemctl unmask mesos-marathon; systemctl enable mesos-slave mesos-marathon; rm /etc/mesos-slave/membership")
    m1.check("mesos cluster start")
    assert read_states(m1) == ["active"] * 4


DISKS = """mkdir -p /scratch /disk/mount /disk/path /var/lib/mesos/volumes; ln -s /scratch /var/lib/mesos/slaves
    for disk in /scratch /disk/mount /var/lib/mesos/volumes; do mount -t tmpfs tmpfs $disk; mkdir $disk/lost+found; done"""


def try_disks_of_their_own(m1):
    sources = [{"type": kind.upper(), kind: {"root": "/disk/" + kind}} for kind in ("mount", "path")]
    disks = [{"name": "disk", "type": "SCALAR", "scalar": {"value": 64}, "disk": {"source": source}} for source in sources]
    m1.write("/etc/mesos-slave/resources", json.dumps(disks, indent=1))
    m1.check(DISKS + "; mesos cluster init; mesos-execute --name=hello --command='echo data'")
    m1.check("for disk in /disk/path /var/lib/mesos; do mkdir -p $disk/volumes/roles/a/b; done; touch /disk/mount/data")
    assert "/disk/mount" in refusal(m1, "leave")
    assert "/disk/mount" in m1.check("mesos cluster leave --yes")
    m1.check("ls /scratch/.left-*/*/frameworks /var/lib/mesos/volumes/.left-*/roles/a/b /disk/path/left-*/volumes/roles/a/b")
    assert "/disk/mount" in refusal(m1, "init")
    m1.check("mv /disk/mount/data /root; mesos cluster init")


def test_refusals_a_purge_and_leaving(lab):
    m1 = lab.boot("m1")
    m1.install()
    assert "sudo" in refusal(m1, "init", "ann")
    assert "in no cluster" in refusal(m1, "leave --yes")
    for path, text, words in (("/etc/mesos/zk", "zk://z1:2181/mesos", "the roster says"), ("/etc/mesos-slave/ip", "127.0.0.1", "--ip"),
                              ("/etc/mesos-master/port", "5055", "--port")):
        m1.write(path, text)
        assert words in refusal(m1, "init")
        m1.check("rm " + path)
    try_settings_that_would_fail_later(m1)

    # An open cluster.
    m1.check("touch /etc/mesos/zk; systemctl start mesos-master mesos-slave")
    m1.check("systemd-run --unit=framework mesos-execute --master=m1:5050 --checkpoint --name=t --command='exec sleep 1d'")
    task = int(m1.wait("pgrep -xf 'sleep 1d'"))
    assert "mesos-master runs already" in refusal(m1, "init")
    m1.check("mesos cluster init --no-start")
    assert "start its daemons yourself" in refusal(m1, "start")
    m1.check("rm -r /var/lib/mesos-member; systemctl stop mesos-master mesos-slave")
    assert "state of another cluster" in refusal(m1, "init")
    m1.check(f"kill -0 {task}; mesos cluster leave --yes; test ! -e /proc/{task}; systemctl stop framework || true")
    m1.check("ls /var/lib/mesos/left-*/{registry.db,meta/agent.db}")

    m1.check("systemd-run --unit=web python3 -m http.server 8080")
    m1.wait("curl -sf localhost:8080")
    assert "--service-port" in refusal(m1, "init")
    m1.check("echo 1 >/etc/mesos-door/no_such_flag")
    status, output = m1.run("mesos cluster init --service-port=8081 --port=5055 --address=m1")
    assert status == 1 and "no_such_flag" in output and "mesos cluster start" in output
    m1.check("rm /etc/mesos-door/no_such_flag; mesos cluster start; mesos user add ann")
    assert "already a member" in refusal(m1, "init")
    m1.check("mesos-execute --name=hello --command='id -un'", "ann")
    assert m1.check("mesos task logs hello", "ann").splitlines()[-1] == "ann"
    try_the_operators_choices(m1)

    # The keys and the state outlast a purge, and no daemon starts open on them.
    assert "keys stay" in m1.check("apt-get -q purge -y meseta")
    assert m1.check("! pgrep mesos; find /etc -name '*mesos*'") == ""
    m1.install()
    assert m1.run("systemctl start mesos-slave")[0] == 1
    assert re.search(r"^ann +member", m1.check("mesos cluster start; mesos user list"), re.M)

    assert "last master" in refusal(m1, "leave")
    m1.check("mesos cluster leave --yes; ls /var/lib/mesos-member.left-*/master/key.pem; test ! -e /var/lib/mesos-member")
    assert read_states(m1) == ["inactive"] * 4
    assert m1.check("grep -rl 'mesos cluster' /etc/mesos* || true; ls /etc/systemd/system/*.wants | grep mesos || true") == ""
    m1.check("systemctl stop web")
    try_disks_of_their_own(m1)


def test_a_refused_clone_leaves_without_removing_its_original(lab):
    m1, m2 = lab.boot("m1"), lab.boot("m2")
    m1.install()
    m2.install()
    token = re.search(r"meseta1-\S+", m1.check("mesos cluster init")).group()
    m2.check("mesos cluster join " + token)
    m2.write("/var/lib/mesos/meta/duplicate", "m2")  # as after the refusal in test_node_identity.py
    assert "remove" not in m2.check("mesos cluster leave --yes; test ! -e /var/lib/mesos-member").lower()
    roster = json.loads(m1.check("cat /var/lib/mesos-member/roster.json"))
    assert sorted(one["name"] for one in roster["masters"]) == ["m1", "m2"]


def test_join_names_all_that_a_new_master_has_otherwise(lab):
    m1, m2 = lab.boot("m1"), lab.boot("m2")
    for machine in m1, m2:
        machine.install()
        machine.write("/etc/mesos/logins", "web %s\n" % machine.name)
        machine.check("chmod 644 /etc/mesos/logins; echo /etc/mesos/logins >/etc/mesos-master/credentials")
    m2.check("echo 7 >/etc/mesos-marathon/dns_ttl; echo 7mins >/etc/mesos-master/offer_timeout")
    said = m2.check("mesos cluster join " + re.search(r"meseta1-\S+", m1.check("mesos cluster init")).group())
    assert re.findall(r"differs from its leader in (.*?)\. Copy", said) == ["--offer_timeout, --credentials", "--dns_ttl"], said
