# SPDX-License-Identifier: Apache-2.0
"""The member ann runs Debian's PostgreSQL on a named volume. It gets more memory, and moves there and back while the power fails."""

import json

import disks
from lab import wait_for

ROWS = 200000
APP = {"id": "pg", "cpus": 0.5, "mem": 256, "taskKillGracePeriodSeconds": 2,
       "cmd": """PATH=$(echo /usr/lib/postgresql/*/bin):$PATH
           test -e data/pg/PG_VERSION || initdb -A trust data/pg
           exec postgres -D data/pg -p 5544 -k '' -c listen_addresses=127.0.0.1 -c shared_buffers=32MB""",
       "container": {"type": "MESOS", "volumes": [{"volume": "pgdata", "containerPath": "data"}]}}
DIGEST = "select count(*), md5(string_agg(word, '' order by id)) from rows"


def install(machine):
    """Only the programs: the package would also create and start a database of its own."""
    machine.check("""mkdir -p /etc/postgresql-common/createcluster.d
        echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf
        apt-get -q install -y --no-install-recommends postgresql; sync""")


def ask(machine, sql):
    machine.wait("pg_isready -h 127.0.0.1 -p 5544", "ann")
    return machine.check(f'psql -h 127.0.0.1 -p 5544 -d postgres -Atqc "{sql}"', "ann")


def add_rows(machine, first):
    ask(machine, f"insert into rows select n, md5(random()::text) from generate_series({first}, {first + ROWS - 1}) n")
    return ask(machine, DIGEST)


def deploy(desk, **changes):
    desk.check(f"mesos app deploy --wait - <<'END'\n{json.dumps({**APP, **changes})}\nEND", "ann")


def read_volume(desk):
    status, output = desk.run("mesos volume info pgdata -o json 2>/dev/null", "ann")
    return json.loads(output) if status == 0 else {}


def move_with_a_power_cut(desk, source, target, victim):
    """The copy is slowed down, so that the cut comes in its middle. One command follows the move from its start to its end."""
    rows, original = ask(source, DIGEST), read_volume(desk)["id"]
    tc = [*source.link.prefix, "tc"]
    disks.run(*tc, *"qdisc add dev eth0 root tbf rate 40mbit burst 64kb latency 20ms".split())
    desk.check(f"rm -f moved; (set +e; mesos volume move pgdata {target.name} >move.log 2>&1; echo $? >moved) &", "ann")
    move = wait_for(lambda: (move := read_volume(desk).get("move", {})).get("bytes", 0) > 4 << 20 and move, "the copy")
    victim.cut_power()
    assert move["bytes"] < move["total"] / 2 and desk.run("test -e moved", "ann")[0] != 0
    disks.run(*tc, *"qdisc del dev eth0 root".split())
    victim.start()
    assert desk.wait("grep . moved", "ann", timeout=300) == "0\n", desk.check("cat move.log", "ann")
    assert ask(target, DIGEST) == rows and source.run("pgrep -x postgres")[0] != 0
    assert f"mesos volume remove {original}\n" in desk.check("cat move.log", "ann")
    desk.check("mesos volume remove --yes " + original, "ann")
    source.check("! find /var/lib/mesos/volumes -name PG_VERSION | grep .")


def follow(desk, first, second, wait_whole):
    """She types at `desk`. The two others have the same Debian. `second` loses its power as the target, and then as the source."""
    for machine in first, second:
        install(machine)
    desk.check(f"mesos volume create pgdata --size=400M --node={first.name}", "ann")
    deploy(desk)
    ask(first, "create table rows (id int primary key, word text)")
    rows, server = add_rows(first, 0), first.check("pgrep -o -u ann -x postgres")
    assert rows.startswith(f"{ROWS}|")
    deploy(desk, mem=512)
    assert ask(first, DIGEST) == rows and first.check("pgrep -o -u ann -x postgres") != server
    tasks = json.loads(desk.check("mesos task list -o json", "ann"))
    assert [one["scalar"]["value"] for task in tasks if task["name"] == "pg" and task["state"] == "TASK_RUNNING"
            for one in task["resources"] if one["name"] == "mem"] == [512]

    move_with_a_power_cut(desk, first, second, victim=second)
    wait_whole(desk)
    assert add_rows(second, ROWS).startswith(f"{2 * ROWS}|")
    move_with_a_power_cut(desk, second, first, victim=second)
    wait_whole(desk)
    desk.check("mesos app delete pg --yes --wait; mesos volume remove pgdata --yes", "ann")
