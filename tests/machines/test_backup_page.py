# SPDX-License-Identifier: Apache-2.0
"""docs/admin/backup.md as printed: all three masters are lost, and one `restore` and two `join` bring the cluster back."""

import json

import pages

SLURM = "/srv/meseta/meseta-slurm_*.deb"
RULE = "/etc/mesos-master/max_frameworks"
SECRETS = """cd /etc/mesos; install -d -m 750 -g mesos private; echo a >private/open; echo b >for-daemon; chgrp mesos for-daemon
    chmod 640 for-daemon; install -d -m 700 /srv/hidden; echo c >/srv/hidden/open; ln -s /srv/hidden/open linked"""
LIST_ETC = "find /etc/mesos* -printf '%p %m %u %g\\n' | sort"
# The same backup, whose settings name a work_dir without room.
REPACK = """mkdir parts /srv/small; mount -t tmpfs -o size=1m none /srv/small; cd parts; tar xf /home/ann/cluster.tar; rm SHA256SUMS
    echo /srv/small >etc/mesos-master/work_dir; sums=$(find * -type f | xargs sha256sum); echo "$sums" >SHA256SUMS; tar cf ../small.tar *"""
NO_WARNING = "mesos status -o json | { ! grep backup_; }"


def boot(lab, *names):
    machines = [lab.boot(name) for name in names]
    for machine in machines:
        machine.install(SLURM)
    return machines


def deploy(master, name, seconds, *constraint):
    app = {"id": name, "cmd": f"exec sleep {seconds}", "cpus": 0.1, "mem": 32, "constraints": [["hostname", *constraint]]}
    master.write("/root/app.json", json.dumps(app))
    master.check("mesos app deploy --wait app.json")


def list_processes(machines, seconds):
    return [(machine.name, pid) for machine in machines for pid in machine.run(f"pgrep -xf 'sleep {seconds}'")[1].split()]


def test_all_masters_are_lost(lab):
    m1, m2, m3, n4 = boot(lab, "m1", "m2", "m3", "n4")
    for machine in m1, m2, m3:
        machine.write(RULE, "777\n")
    m1.check("mesos cluster init; mesos user add ann")
    for machine, kind in (m2, "master"), (m3, "master"), (n4, "agent"):
        machine.check("mesos cluster join " + m1.check(f"mesos cluster token {kind} -q"))
        if kind == "master":
            machine.wait("ls /var/backups/meseta/scheduled-*.tar")
    m1.check(NO_WARNING)
    m1.check(SECRETS)
    deploy(m1, "stays", 7001, "IS", "n4")
    deploy(m1, "moves", 7002, "UNLIKE", "n4")
    m1.wait("sbatch --wait --job-name=earlier --wrap=true", "ann")
    m1.check("sbatch --nodelist=n4 --wrap='echo ran >>runs; until test -e go; do sleep 1; done; touch finished'", "ann")
    n4.wait("test -e runs", "ann")
    job = m1.wait("squeue -h -t R -o %i | grep .", "ann").strip()
    staying = list_processes([n4], 7001)

    reader = pages.Reader(lab, "docs/admin/backup.md", user="ann")
    reader.follow("Make a backup", "Scheduled backups")
    m1.wait("ls /srv/backups/scheduled-*.tar")
    r1, = boot(lab, "r1")
    m1.check("scp /home/ann/cluster.tar r1:/home/ann/")
    status, said = r1.run("mesos cluster restore --yes /home/ann/cluster.tar")
    assert status != 0 and "still answers" in said, said
    r1.check(f"test ! -e /var/lib/mesos-member; test ! -e {RULE}")

    for machine in m1, m2, m3:
        machine.cut_power()
    r1.check(REPACK)
    before = r1.check(LIST_ETC)
    status, said = r1.run("mesos cluster restore --yes small.tar")
    assert status != 0 and "Make room" in said and r1.check(LIST_ETC) == before, said
    reader.follow("Restore the cluster", "Let users in")
    assert r1.check("cat " + RULE) == "777\n"
    assert r1.check("cd /etc/mesos; stat -c '%a %U:%G' private for-daemon linked").splitlines() == [
        "750 root:mesos", "640 root:mesos", "600 root:root"]
    r1.wait("mesos app list | grep -E '^/moves +running +1 +1 '")
    r1.wait(f"squeue -h -t R -j {job} | grep .", "ann")
    n4.check("touch go", "ann")
    r1.wait(f"sacct -n -X -j {job} | grep COMPLETED", "ann")
    assert n4.check("test -e finished; cat runs", "ann") == "ran\n"
    r1.check("mesos usage --by=name | grep earlier")
    r1.wait("ls /var/backups/meseta/scheduled-r1-*.tar; " + NO_WARNING)

    # Two lost masters would be a quorum. They leave, and serve as the two new machines.
    for machine in m2, m3:
        machine.start()
    for machine in m2, m3:
        machine.wait("test -e /var/lib/mesos-member/removed")
    everywhere = [m2, m3, n4, r1]
    assert [name for name, _ in list_processes(everywhere, 7002)] == ["r1"]
    for machine in m2, m3:
        machine.check("mesos cluster leave --force --yes")
    assert "has 3 masters, and survives the loss of 1" in reader.follow("Add masters")
    reader.check_all_ran()
    assert sorted(r1.check("mesos machine list -q").split()) == ["m2", "m3", "n4", "r1"]
    assert list_processes(everywhere, 7001) == staying
    r1.wait("mesos status")
