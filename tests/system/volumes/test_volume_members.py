# SPDX-License-Identifier: Apache-2.0
"""In a secure cluster, a member reaches only her own volumes."""

import functools
import os
import stat
import tarfile

import pytest

from harness import Scheduler, wait_for
from lib.node_volumes import Node, make_tar, mount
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

    # A Marathon volume of root keeps its mode, for a container that changes its user.
    def is_readable(who):
        return secure.run(who, "ls", str(nobodys)).returncode == 0
    wait_for(lambda: not is_readable("ann") and not is_readable("bob"), what="the ACL")
    assert is_readable("eve") and nobodys.stat().st_mode & 0o777 == 0o755
    assert secure.masters.ask("POST", "/meseta/accounts", {"name": "eve", "role": "member"}).status == 200
    wait_for(lambda: not is_readable("eve"), 30, "the ACL for a new member")
    admin.create("linked", "ann", is_named=False)
    wait_for(lambda: is_readable("ann") and not is_readable("bob"), what="ann's way to her own volume")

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
