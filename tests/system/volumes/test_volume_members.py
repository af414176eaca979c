# SPDX-License-Identifier: Apache-2.0
"""In a secure cluster, a member reaches only her own volumes."""

import contextlib
import functools
import http.client
import os
import stat
import tarfile

import pytest

from harness import Scheduler, make_task, wait_for
from lib.node_volumes import ROLE, Node, make_tar, mount
from secure import UIDS, run_secure

secure = pytest.fixture(run_secure, name="secure")


def node_of(secure, who, agent):
    return Node(None, agent, functools.partial(secure.request, "admin"), functools.partial(secure.request, who, to=agent), "master:m1")


def test_two_members(secure):
    secure.start(agents=2, master_flags={"allocation_interval": "50ms"})
    first, second = (machine.agent for machine in secure.machines[1:])
    admin, ann, bob, vic, machine = (node_of(secure, who, first) for who in ("admin", "ann", "bob", "vic", "agent"))
    hers, roots = admin.create("hers", "ann"), admin.create("roots")
    admin.create("his", "bob")
    nobodys = admin.create("nobodys", "-", is_named=False)
    (roots / "file").write_text("secret")
    assert [[one["id"] for one in node.ask("GET", "/volumes").json()["volumes"]] for node in (ann, bob, vic)] == [["hers"], ["his"], []]
    archive = make_tar(("tool", {"mode": 0o6755, "uid": 0, "gid": 0}), ("link", {"type": tarfile.SYMTYPE, "linkname": str(roots)}))
    for node, name in (bob, "hers"), (vic, "hers"), (machine, "hers"), (ann, "roots"), (ann, "nobodys"):
        assert node.export(name).status == node.put(name, archive).status == 403
    assert [ann.post(verb, "hers").status for verb in ("seal", "unseal", "copy")] == [403] * 3

    assert ann.put("hers", make_tar(("null", {"type": tarfile.CHRTYPE, "devmajor": 1, "devminor": 3}))).status == 400
    assert ann.put("hers", archive).status == 200
    tool = (hers / "tool").stat()
    assert (tool.st_uid, tool.st_gid, tool.st_mode & (stat.S_ISUID | stat.S_ISGID)) == (UIDS["ann"], UIDS["ann"], 0)
    exported = ann.export("hers")
    assert exported.status == 200 and b"secret" not in exported.body
    for path in hers, roots:
        assert "Permission denied" in secure.run("bob", "ls", str(path)).stderr

    # A member's slow exports leave room for others.
    (hers / "large").write_bytes(b"x" * (40 << 20))
    with contextlib.ExitStack() as stack:
        for _ in range(4):
            connection = http.client.HTTPSConnection(first.address, context=secure.context("ann"))
            stack.callback(connection.close)
            connection.request("GET", "/volumes/archive?id=hers")
            assert stack.enter_context(connection.getresponse()).status == 200
        (hers / "large").unlink()
        assert [ann.export("hers").status, bob.export("his").status, admin.export("hers").status] == [429, 200, 200]
    wait_for(lambda: ann.export("hers").status == 200, what="the end of her exports")

    # Root's task closes a new volume, and an import does not open it. A volume with data keeps its mode.
    older = admin.create("older", "-", is_named=False)
    (older / "file").touch()
    scheduler = Scheduler(secure.leader.address, principal="master:m1", roles=[ROLE],
                          capabilities=[{"type": "MULTI_ROLE"}, {"type": "RESERVATION_REFINEMENT"}])
    scheduler.subscribe()
    try:
        tasks = []
        for name in "nobodys", "older":
            task = make_task("touch data/by-task")
            task["resources"].append(admin.resources[name])
            tasks.append(task)
        scheduler.launch(scheduler.take_offer(lambda one: one["agent_id"]["value"] == admin.id), tasks)
        wait_for(lambda: (nobodys / "by-task").exists() and (older / "by-task").exists(), 60, "both tasks")
    finally:
        scheduler.close()
    assert [secure.run(who, "ls", str(nobodys)).returncode != 0 for who in ("ann", "eve")] == [True, True]
    wait_for(lambda: admin.put("nobodys", make_tar((".", {"type": tarfile.DIRTYPE, "mode": 0o755})), "&replace=true").status == 200,
             what="the import")
    assert [stat.S_IMODE(path.stat().st_mode) for path in (nobodys, older)] == [0o700, 0o755]

    with secure.acting_as("ann"):
        scheduler = Scheduler(secure.leader.address, user="ann", principal="ann")
        scheduler.subscribe()
        try:
            for name in "his", "roots", "hers":
                offer = scheduler.take_offer(lambda one: one["agent_id"]["value"] == admin.id)
                scheduler.launch(offer, [{"name": name, "task_id": {"value": name}, "command": {"value": "touch data/by-task"},
                                          "resources": [{"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.1}}],
                                          "container": {"type": "MESOS", "volumes": [mount(name)]}}], refuse_seconds=0)
                end = scheduler.wait_end(name)
                assert (end["state"] == "TASK_FINISHED") if name == "hers" else "does not belong to the user 'ann'" in end["message"], end
        finally:
            scheduler.close()

    other = node_of(secure, "admin", second)
    target = other.create("moved", "ann", is_copy=True)
    wait_for(lambda: not admin.find("hers")["inUse"], what="the end of her task")
    answer = other.copy("moved", admin.order("hers"))
    assert answer.status == 200, answer.text
    assert sorted(os.listdir(target)) == ["by-task", "link", "tool"] and (target / "by-task").stat().st_uid == UIDS["ann"]
