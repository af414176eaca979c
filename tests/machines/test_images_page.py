# SPDX-License-Identifier: Apache-2.0
"""docs/services/images.md, typed by the member ann on the README's cluster. Her servers start as root in their images, and she
reaches neither the node's root nor bob's files. Bob does not reach her servers. The team's story then uses the same cluster."""

import json
import re
import tarfile

import real_images
import registry
import team_cluster
import team_story

SECRET = "only for bob"
SHOW = "cat /other/secret; exit 1"
# An image whose links name bob's home. They lead nowhere in the image.
LINKS = [("data", (tarfile.SYMTYPE, "/home/bob")), ("seed", None), ("seed/link", (tarfile.SYMTYPE, "/home/bob/secret"))]


def prepare_node(node, images):
    images.push("links", "latest", [(real_images.make_layers() / "base").read_bytes(), registry.make_layer(LINKS)])
    # One node pulls the images, which saves two thirds of the time.
    node.check("mesos node drain m2 --keep-tasks; mesos node drain m3 --keep-tasks")
    node.check(f'chmod 700 ~; echo "{SECRET}" >secret; tar -c secret | mesos volume import bobs - --size=16M --node=m1', "bob")


def make_app(name, cmd, *volumes, image="redis"):
    container = {"type": "MESOS", "runtime": "oci", "docker": {"image": image}, "volumes": volumes}
    return json.dumps({"id": name, "cmd": cmd, "cpus": 0.1, "mem": 64, "backoffSeconds": 3600, "container": container})


def deploy(node, app, user="ann"):
    node.check(f"mesos app deploy --wait --watch=0 - <<'END'\n{app}\nEND", user)


def find_refusal(node, app):
    """Why ann's definition is refused, or why its task fails. The task would print bob's file."""
    status, output = node.run(f"mesos app deploy - <<'END'\n{app}\nEND", "ann")
    if status == 0:
        name = json.loads(app)["id"]
        output = node.wait(f"mesos app info {name} | grep -A3 'Last failure'", "ann")
        output += node.run(f"mesos app logs {name}; mesos app delete {name} --yes", "ann")[1]
    assert SECRET not in output
    return output


def read_first_id(node, app, user):
    """The host's id for the image's id 0 is the owner's, and that for id N is the first id plus N."""
    rows = [[int(word) for word in line.split()] for line in node.check(f"mesos app exec {app} cat /proc/self/uid_map", user).splitlines()]
    assert rows == [[0, int(node.check("id -u", user)), 1], [1, rows[1][1], 65535]] and rows[1][1] > 65536
    return rows[1][1] - 1


def check_servers(node, first_id):
    """Each server has dropped the image's root, except for nginx' master process, which is ann on the node."""
    for app, program, user in ("db", "postgres", "postgres"), ("cache", "redis-server", "redis"), ("web", "nginx", "www-data"):
        assert node.check(f"mesos app exec {app} cat /proc/1/comm", "ann") == program + "\n"
        inside = int(node.check(f"mesos app exec {app} id -u {user}", "ann"))
        owners = {int(word) for word in node.check("ps -o uid= -C " + program).split()}
        assert owners == {first_id + inside, *([int(node.check("id -u ann"))] if app == "web" else [])}
    assert '"GET / HTTP/1.1" 200' in node.check("mesos app logs web", "ann")


def check_networks(node):
    """Bob reaches only the port that ann has mapped: from a login, from a job and from an app."""
    check = {"protocol": "COMMAND", "command": {"value": "pg_isready -h localhost"}, "delaySeconds": 1, "intervalSeconds": 2}
    database = {"id": "db2", "cpus": 0.1, "mem": 256, "env": {"POSTGRES_PASSWORD": "his"}, "healthChecks": [check],
                "container": {"docker": {"image": "postgres:15"}}}
    deploy(node, json.dumps(database), "bob")
    for app, user, password in ("db", "ann", "secret"), ("db2", "bob", "his"):
        node.check(f"mesos app exec {app} env PGPASSWORD={password} psql -h localhost -U postgres -c 'select 1'", user)

    task = json.loads(node.check("mesos app info cache -o json", "ann"))["tasks"][0]
    address = task["ipAddresses"][0]["ipAddress"]
    node.check(f"mesos app exec cache bash -c 'echo >/dev/tcp/{address}/6379'", "ann")
    for start in "", "srun -w m1 --container-image=redis ", "mesos app exec db2 ":
        for host in "localhost", address:
            status, output = node.run(f"{start}bash -c 'echo >/dev/tcp/{host}/6379'", "bob")
            assert status != 0 and "Connection refused" in output, (start, host, output)
        node.check(f"{start}bash -c 'echo >/dev/tcp/{task['host']}/8081'", "bob")
    node.check("mesos app exec db2 bash -c 'echo >/dev/tcp/web.marathon.mesos/8081'; mesos app delete db2 --yes --wait", "bob")


def check_published_port(node):
    """Ann's port stays hers while her app has no task, also while the agent is down, and from the first login after a reboot."""
    listen = "python3 -c 'import socket; socket.create_server((\"{}\", 8081), family=socket.{}, reuse_port=True)'"
    node.check("mesos app scale web 0 --wait", "ann")

    def check_closed():
        for address in ("0.0.0.0", "AF_INET"), ("127.0.0.1", "AF_INET"), ("::", "AF_INET6"):
            assert "Address already in use" in node.run(listen.format(*address), "bob")[1]

    for unit in "mesos-ports", "mesos-slave":
        node.check("systemctl start mesos-ports; systemctl stop " + unit)
        check_closed()
    node.check("systemctl start mesos-slave")
    node.reboot()
    node.wait("true", "bob")
    check_closed()
    node.wait("srun -w m1 true", "bob")
    his = {"id": "taker", "cpus": 0.1,
           "container": {"docker": {"image": "nginx"}, "portMappings": [{"containerPort": 80, "hostPort": 8081}]}}
    node.check(f"echo '{json.dumps(his)}' | mesos app deploy -", "bob")
    node.wait("mesos app info taker | grep 'not at 8081'", "bob")
    node.check("mesos app scale web 1 --wait; mesos app restart web --wait; mesos app info web | grep :8081$", "ann")
    node.check("mesos app delete taker --yes --wait", "bob")
    node.check("mesos app delete web --yes --wait", "ann")
    node.wait(listen.format("0.0.0.0", "AF_INET"), "bob")


def check_that_data_stays(node):
    """PostgreSQL shuts down at its STOPSIGNAL. With SIGTERM, it would wait for its clients."""
    sql = "mesos app exec db psql -U postgres -Atqc "
    node.check(sql + "'create table words as select generate_series(1, 1000)'; mesos app exec cache redis-cli set word kept", "ann")
    task = node.check("mesos task list -q | grep '^db[.]'", "ann").strip()
    node.check("mesos app restart db --wait; mesos app restart cache --wait", "ann")
    assert re.search("fast shutdown request.*database system is shut down", node.check("mesos task logs -e " + task, "ann"), re.S)
    assert node.check(sql + "'select count(*) from words'", "ann") == "1000\n"
    node.wait("mesos app exec cache redis-cli get word | grep -x kept", "ann")

    # Her range of ids is the same on all nodes, and a move keeps the files' owners.
    node.check("mesos node resume m2")
    node.check("mesos volume move cache m2", "ann")
    node.wait("mesos app exec cache redis-cli get word | grep -x kept", "ann")
    node.check("mesos node drain m2 --keep-tasks")


def check_mounts(node):
    for number, (volume, why) in enumerate([({"hostPath": "/home/bob"}, "host's path|Permission denied"),
                                            ({"hostPath": "/root"}, "host's path|Permission denied"),
                                            ({"hostPath": "../" * 12 + "home/bob"}, "leads out of the sandbox"),
                                            ({"volume": "bobs"}, "another user's")]):
        assert re.search(why, find_refusal(node, make_app(f"mount{number}", SHOW, {**volume, "containerPath": "/other", "mode": "RO"})))


def check_links(node):
    """The agent is root when it fills a volume, mounts a path, packs a volume and reads a sandbox."""
    plant = "ln -sf /home/bob /seed/home; ln -sf /home/bob/secret $MESOS_SANDBOX/link; exec sleep 3600"
    seeded = {"volume": "seeded", "containerPath": "/seed", "size": 16}
    deploy(node, make_app("links", plant, seeded, {"volume": "linked", "containerPath": "/data", "size": 16}, image="links"))
    assert node.wait("mesos app exec links readlink /seed/link /seed/home", "ann") == "/home/bob/secret\n/home/bob\n"
    node.wait("mesos app exec links test -L /mnt/mesos/sandbox/link", "ann")
    assert node.check("mesos app exec links ls -A /data/", "ann") == ""
    for script in ("mesos app exec links cat /seed/link /seed/home/secret /data/secret", "mesos task logs --file=link links",
                   "mesos task files --get links link"):
        status, output = node.run(script, "ann")
        assert status != 0 and SECRET not in output and re.search("No such file|is inaccessible", output), output
    assert SECRET not in node.check("mesos volume export --live seeded - | tar -xO", "ann")

    # A second mount takes its source from behind the link that the first task has left.
    behind = {"hostPath": "seed/home", "containerPath": "/other", "mode": "RO"}
    assert "seed/home" in find_refusal(node, make_app("behind", SHOW, {**seeded, "containerPath": "seed"}, behind))


def check_setuid_files(node, first_id):
    """Her root may give a file to any id of the image, and none of them is root or bob on the node."""
    ann, bob = (int(node.check("id -u " + name)) for name in ("ann", "bob"))
    node.check(f"""mesos app exec links sh -ec 'for id in 0 {bob}; do install -o $id -g $id -m 6755 /usr/bin/id /seed/as-$id; done'
        mesos volume export --live seeded - | mesos volume import copy - --size=16M --node=m1""", "ann")
    found = node.check("find /var/lib/mesos/volumes -name 'as-*' -perm -4000 -printf '%U:%G\\n'").split()
    assert set(found) == {f"{ann}:{ann}", f"{first_id + bob}:{first_id + bob}"}


def check_exec(node):
    """A session is in the container, with no more rights than the program."""
    def run(script):
        return node.run(f"mesos app exec links sh -c '{script}'", "ann")

    assert run("id -u; cat /proc/1/comm") == (0, "0\nsleep\n")
    for script in ("cat /proc/*/root/home/bob/secret", "cat /proc/*/cwd/../../../../../../../../../../home/bob/secret",
                   "cat /proc/*/fd/*/../../../../../../../../../../home/bob/secret", "mount -t tmpfs none /tmp", "unshare -U true",
                   "mknod /tmp/null c 1 3", "test -w /proc/sys/kernel/hostname"):
        status, output = run(script)
        assert status in (1, 32) and SECRET not in output, (script, output)
    assert "TOKEN" not in run("cat /proc/*/environ")[1]
    assert node.run("mesos app exec links true", "bob")[0] == 125


def follow_images_page(node, reader):
    reader.turn_to("docs/services/images.md")
    reader.follow()
    first_id = read_first_id(node, "db", "ann")
    check_servers(node, first_id)
    check_networks(node)
    check_that_data_stays(node)

    deploy(node, make_app("his", "exec sleep 3600", {"volume": "bobs", "containerPath": "/his"}), "bob")
    assert node.check("mesos app exec his cat /his/secret", "bob") == SECRET + "\n"
    assert abs(read_first_id(node, "his", "bob") - first_id) >= 65536
    check_mounts(node)
    check_links(node)
    check_setuid_files(node, first_id)
    check_exec(node)
    check_published_port(node)


def test_members_run_images_and_a_compose_file(lab, tmp_path):
    images, reader = team_cluster.make_cluster(lab, tmp_path)
    node = lab.machines[0]
    prepare_node(node, images)
    follow_images_page(node, reader)
    node.check("mesos node resume m2; mesos node resume m3; mesos app list -q | xargs -n1 mesos app delete --yes --wait")
    team_story.follow(lab, reader)
