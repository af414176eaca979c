# SPDX-License-Identifier: Apache-2.0
"""A daemon migrates no state without a copy, and refuses one of a newer format. test_states.py has the migrations themselves."""

import contextlib
import pathlib
import sqlite3

import pytest

import cli as command_line
from harness import PATIENCE, wait_for
from lib.states import records
from marathon_service import Marathon


def make_state(cluster, kind):
    """Returns a daemon that has stopped, a function that starts it, its file, and the key of its format."""
    master = cluster.start_master(registry="replicated_log")
    if kind == "service":
        service = Marathon(cluster, master).start()
        service.change("POST", "/v2/apps", {"id": "/a", "cmd": "true", "instances": 0}, 201)
        service.kill()
        return service, service.launch, pathlib.Path(service.flags["work_dir"], "marathon.db"), "format"
    agent = cluster.start_agent(master)
    daemon, name, key = (master, "registry.db", "schema") if kind == "master" else (agent, "meta/agent.db", "checkpoint_format")
    daemon.stop()
    return daemon, daemon.start, pathlib.Path(daemon.flags["work_dir"], name), key


def set_format(path, key, number):
    with contextlib.closing(sqlite3.connect(path)) as db, db:
        assert db.execute("UPDATE entries SET value = CAST(? AS BLOB), sum = NULL WHERE key = ?", (str(number), key)).rowcount == 1


def list_copies(path):
    return list(path.parent.glob("*.before-upgrade-*"))


@pytest.mark.parametrize("kind", ["master", "service", "agent"])
def test_a_newer_format_is_refused(cluster, kind):
    daemon, start, path, key = make_state(cluster, kind)
    assert list_copies(path) == []  # A new state needs none.
    set_format(path, key, 999)
    before = records.read_file(path)
    assert start().process.wait(20 * PATIENCE) == 1
    assert "A newer release has stored format 999" in daemon.read_log() and "restore the copy" in daemon.read_log()
    assert records.read_file(path) == before
    if kind != "agent":
        words = ["group", "restore", "--check", *(["--marathon"] if kind == "service" else []), str(path)]
        done = command_line.Cli(cluster, cluster.masters[0]).run(words)
        assert done.returncode != 0 and b"A newer release has stored format 999" in done.stderr


@pytest.mark.parametrize("kind", ["master", "service", "agent"])
def test_no_migration_without_a_copy(cluster, kind):
    daemon, start, path, key = make_state(cluster, kind)
    set_format(path, key, 1)
    before, files = records.read_file(path), {one: one.read_bytes() for one in path.parent.glob(path.name + "*")}
    path.with_suffix(f".before-upgrade-to-{3 if kind == "service" else 2}-00000000.db.kIlLeD").touch()  # as a kill leaves it
    start()
    wait_for(lambda: records.read_file(path)[key] != b"1", 20, daemon.read_log)
    daemon.kill()
    copy, = list_copies(path)
    assert copy.match("*.before-upgrade-to-?-*.db") and records.read_file(copy) == before

    # The same state again, while a directory has the name of its copy.
    for one in path.parent.glob(path.name + "*"):
        one.unlink()
    for one, content in files.items():
        one.write_bytes(content)
    copy.unlink()
    copy.mkdir()
    assert start().process.wait(20 * PATIENCE) == 1
    assert "Nothing was migrated" in daemon.read_log() and records.read_file(path) == before
    assert "bytes are free" in daemon.read_log() and "new_agent" not in daemon.read_log()

    if kind != "agent":
        cli = command_line.Cli(cluster, cluster.masters[0])
        cli(["group", "reset", "--yes", "--force", "--work-dir=%s" % path.parent, *(["--marathon"] if kind == "service" else [])])
        assert not path.exists() and list_copies(path) == [copy]


def test_the_file_of_an_agent_is_no_backup_of_the_service(cluster):
    _, _, path, _ = make_state(cluster, "agent")
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    done = command_line.Cli(cluster, cluster.masters[0]).run(["group", "restore", "--check", "--marathon", str(path)])
    assert done.returncode != 0 and b"records of an unknown kind" in done.stderr


def test_a_damaged_format_costs_an_agent_nothing_else(cluster):
    agent, start, path, key = make_state(cluster, "agent")
    set_format(path, key, "?")
    before = records.read_file(path)
    assert start().process.wait(20 * PATIENCE) == 1
    assert "is damaged" in agent.read_log() and records.read_file(path) == before
    agent.flags["strict"] = False
    start().wait_serving().stop()
    after = records.read_file(path)
    assert after[key] == b"2" and after["agent"] == before["agent"] and list(path.parent.glob("*.broken*")) == []
