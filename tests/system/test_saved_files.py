# SPDX-License-Identifier: Apache-2.0
"""Settings as people write them: on several lines, indented, with comments and with slips."""

import os
import subprocess

import pytest

import cli as command_line
from harness import BIN, wait_for

RULES = '{"run_tasks": [{"principals": {"values": ["a"]}, "users": {"type": "NONE"}}]}'


def save(cluster, name, text):
    with open(cluster.path(name), "w", encoding="utf-8", newline="") as file:
        file.write(text)
    return cluster.path(name)


def test_attributes_and_resources_on_several_lines(cluster, master):
    attributes = "# where: it stands\r\nrack:r1;\r\n    zone : z2 # or; z3\r\n\tlevel:\t3\r\ncolour: #fff\r\n"
    resources = "# not; mem:1\ncpus:3 # of 4\n  ports:[31000-31001,\n    32000-32001]\n// disk:1\ndisk:100;\n"
    cluster.start_agent(master, attributes="file://" + save(cluster, "a", attributes),
                        resources="file://" + save(cluster, "r", resources))
    (agent,) = master.state()["slaves"]
    assert agent["attributes"] == {"rack": "r1", "zone": "z2", "level": 3, "colour": "#fff"}
    assert [agent["resources"][name] for name in ("cpus", "disk", "ports")] == [3, 100, "[31000-31001, 32000-32001]"]
    assert agent["resources"]["mem"] > 1


def test_lists_on_several_lines(cluster):
    master = cluster.start_master(weights="file://" + save(cluster, "w", "a=2\nb=3\n"))
    assert sorted(one["weight"] for one in master.get("/weights").json()) == [2, 3]
    cluster.start_agent(master, isolation="file://" + save(cluster, "i", "posix/cpu,\n  posix/mem # no limits\n"))


def test_a_whitelist_with_comments_and_commas(cluster):
    master = cluster.start_master(whitelist=save(cluster, "hosts", "# h4\nh1 # not h5\nh2,h3\n"))
    assert "whitelist: 3 hosts" in wait_for(lambda: "whitelist: " in master.read_log() and master.read_log())
    for name in "h1", "h3":
        cluster.start_agent(master, hostname=name)
    scheduler = cluster.scheduler(master)
    for name in "h1", "h3":
        scheduler.take_offer(lambda offer, name=name: offer["hostname"] == name)


def test_a_comment_is_no_login(cluster):
    path = save(cluster, "logins", "# operators\nops secret\n#former secret\n// none of them\n")
    master = cluster.start_master(credentials=path, authenticate_http_readonly=True, login="ops:secret")
    logins = "ops:secret", "#:operators", "#former:secret"
    assert [master.get("/state", login=login).status for login in logins] == [200, 401, 401]


@pytest.mark.parametrize("program, flag, is_file", [
    ("master", "acls", False),  # as from the file /etc/mesos-master/acls
    ("master", "acls", True),
    ("master", "credentials", True),
    ("master", "rate_limits", True),
    ("agent", "resources", True),
    ("execute", "task", True),
])
def test_a_comment_in_json_is_named(cluster, program, flag, is_file):
    text = "// ours\n" + ("[]" if flag == "resources" else "{}")
    flags = ["--%s=%s" % (flag, "file://" + save(cluster, "file", text) if is_file else text)]
    if program != "master":
        flags.append("--master=127.0.0.1:%d" % cluster.start_master().flags["port"])
    if program != "execute":
        flags += ["--ip=127.0.0.1", "--port=0", "--work_dir=" + cluster.path("work")]
    if program == "agent":
        flags += ["--runtime_dir=" + cluster.path("run"), "--launcher=posix", "--isolation=posix/cpu"]
    ended = subprocess.run([os.path.join(BIN, "mesos-" + program), *flags], capture_output=True, text=True, timeout=60, check=False)
    assert ended.returncode == 1 and "at line 1, column 1: JSON has no comments" in ended.stderr, ended.stderr


def test_can_i_refuses_rules_without_effect(cluster):
    cli = command_line.Cli(cluster)
    ask = ["auth", "can-i", "a", "run_tasks", "root", "--acls"]
    for right, wrong in ("run_tasks", "run_task"), ("values", "value"):
        cli.fails(ask + [save(cluster, "rules", RULES.replace(right, wrong))], command_line.USAGE, "'%s' is neither" % wrong)
    # A file in /etc/mesos-master may name the rules' file.
    flag = save(cluster, "flag", "file://%s\n" % save(cluster, "rules", RULES))
    assert cli(ask + [flag], command_line.DENIED) == "no: rule 1 of run_tasks\n"
