# SPDX-License-Identifier: Apache-2.0
"""docs/admin/volume-backups.md as printed: all machines are lost with their disks, and ann's PostgreSQL comes back from SFTP."""

import json

import netns
import pages
import real_images
import registry
from lab import VERSION_1_TREES, has_version_1

PAGE = "docs/admin/volume-backups.md"
PACKAGES = ["containernetworking-plugins", "iptables", "nftables", "conntrack", "dnsmasq-base"]
PASSWORD = "kept in a safe\n"
DIGEST = "select count(*), md5(string_agg(word, '' order by id)) from rows"


def boot(lab, name, *packages):
    machine = lab.boot(name, cgroups=1 if has_version_1(VERSION_1_TREES) else 2)
    machine.install(*PACKAGES, *packages)
    return machine


def ask(desk, sql, database="postgres"):
    desk.wait("mesos app exec shop/db pg_isready -h localhost", "ann")
    return desk.check(f'mesos app exec shop/db psql -U postgres -d {database} -Atqc "{sql}"', "ann")


def find_task(desk):
    status, output = desk.run("curl -fs localhost:8079/v2/apps/backup/restic/tasks")
    return next((task["host"] for task in json.loads(output)["tasks"]), None) if status == 0 else None


def test_all_machines_are_lost(lab, tmp_path):
    layers = real_images.make_layers()
    masters = m1, m2, m3 = [boot(lab, name, "restic", "python3") for name in ("m1", "m2", "m3")]
    n4, nas = boot(lab, "n4"), lab.boot("nas")
    images = registry.Registry(str(tmp_path / "registry"), ip=netns.SUBNET + "1", port=5000)
    lab.stack.callback(images.close)
    real_images.push(images, layers)
    m1.check(f"mesos cluster init; mesos user add ann; mesos cluster set docker_registry=http://{images.address}")
    for machine, kind in (m2, "master"), (m3, "master"), (n4, "agent"):
        machine.check("mesos cluster join " + m1.check(f"mesos cluster token {kind} -q"))
    key = m1.check("ssh-keygen -q -t ed25519 -N '' -f nas_key; cat nas_key.pub", "ann")
    private_key = m1.check("cat nas_key", "ann").strip() + "\n"
    nas.check("useradd -m restic; install -d -o restic /srv/restic /home/restic/.ssh")
    nas.write("/home/restic/.ssh/authorized_keys", key)
    m1.write("/home/ann/password", PASSWORD)
    m1.write("/home/ann/compose.yaml", next(text for _, _, info, text in pages.read_blocks(PAGE) if info == "yaml compose.yaml"))

    reader = pages.Reader(lab, PAGE, user="ann")
    reader.follow("Back up volumes with restic")
    m1.wait("mesos volume create ann.shop_data --node=n4 --size=300M", "ann")
    m1.check("mesos app deploy compose.yaml --wait", "ann")
    ask(m1, "create table rows as select n as id, md5(random()::text) as word from generate_series(1, 100000) n")
    reader.follow("Back up now, list and restore")
    m1.check("mesos volume remove earlier --yes", "ann")  # it may be on the master that is lost next

    # The master that makes the backups is lost first, and another one goes on.
    first = next(machine for machine in masters if find_task(m1) in (machine.name, machine.address))
    desk = next(machine for machine in masters if machine is not first)
    first.cut_power()
    desk.wait("mesos volume backups ann.shop_data | grep shop_data", "ann", timeout=400)
    ask(desk, "insert into rows values (0, 'the last order')")
    rows = ask(desk, DIGEST)
    desk.wait(f"mesos volume create unmounted --node={desk.name} --size=20M", "ann")
    desk.check("mesos volume backup")
    assert rows.startswith("100001|")
    assert n4.run(f"grep -rlsF '{PASSWORD.strip()}' /var/lib/mesos* /run/mesos* /var/log/mesos")[1] == ""

    for machine in m1, m2, m3, n4:
        if machine is not first:
            machine.cut_power()
    r1 = boot(lab, "r1", "restic", "python3")
    r1.write("/home/ann/password", PASSWORD)
    r1.write("/home/ann/nas_key", private_key)
    r1.check("cd /home/ann; chown ann password nas_key; chmod 600 password nas_key")
    r1.check("rm /etc/ssh/ssh_config.d/lab.conf")  # it accepts any host key
    assert len(reader.steps[-2].commands.replace("\\\n", "").splitlines()) == 7
    reader.follow("After the loss of all machines")
    assert ask(r1, DIGEST) == rows

    # The status names the volume that no app mounts. Its node was a master.
    r1.wait("(mesos status || true) | grep 'mesos volume restore unmounted'", "ann")
    r1.check("mesos volume restore unmounted", "ann")

    # The dump is good too, and the backups go on.
    ask(r1, "delete from rows where id > 10")
    reader.follow("Load a dump")
    reader.check_all_ran()
    assert ask(r1, DIGEST) == rows
    assert "ann.shop_data" in r1.check("mesos volume backup ann.shop_data")
