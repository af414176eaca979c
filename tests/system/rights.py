# SPDX-License-Identifier: Apache-2.0
"""Who may do what: a row for each endpoint and each call of every API, asked of a real cluster as nobody, with a wrong
password, as one who may, as one who may not, and as one who may by halves.

What there is comes from the daemons (/help?format=json): one without a row fails. test_rights.py runs this, and compat.py
writes its table.
"""

import concurrent.futures

from rights_agent import make_agent_rows
from rights_master import make_master_rows
from rights_world import KINDS, World

# Kinds of rules that no row asks for by itself, and where they are tested.
ELSEWHERE = {
    "run_tasks",  # test_authorization.py
    # Operations of frameworks alone, on disks of resource providers: tests/unit/master.
    "create_block_disks", "create_mount_disks", "destroy_block_disks", "destroy_mount_disks", "destroy_raw_disks",
    "view_resource_providers",  # no agent has any
}


def make_rows():
    return [*make_master_rows(), *make_agent_rows()]


def list_names(world, process):
    """All endpoints and calls that the daemon says to have."""
    names = set()
    own = "master" if process == "master" else "slave(1)"
    for group in world.daemon(process).get("/help?format=json", login=None).json()["processes"]:
        for endpoint in group["endpoints"]:
            path = ("" if group["id"] == own else "/" + group["id"]) + endpoint["name"]
            path = path.rstrip("/") or "/"
            names.update(path + " " + one["name"] for one in endpoint.get("calls", []))
            if "calls" not in endpoint:
                names.add(path)
    return names


def check_all(cluster):
    """Asks for everything; the rows."""
    world = World(cluster)
    rows = make_rows()
    for process in "master", "agent":
        known = {row.name for row in rows if row.process == process}
        assert list_names(world, process) == known, "what the %s has, or the table: %s" % (
            process, list_names(world, process) ^ known)
    # A wrong secret is answered after a second.
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        list(pool.map(lambda row: row.check_strangers(world), rows))
    wrong = []
    for row in rows:
        try:
            row.check(world)
        except (AssertionError, KeyError, StopIteration, ValueError, OSError) as error:
            wrong.append("%s %s: %.1000r" % (row.process, row.name, error))
    assert not wrong, "\n\n".join(wrong)
    assert {kind for row in rows for kind in row.rules} >= set(KINDS) - ELSEWHERE
    return rows


def write_section(rows):
    """The table for docs/reference/compatibility.md."""
    lines = ["\n## Who may do what\n\nThese tables show who may use each endpoint and call when "
             "[logins are required](../mesos/passwords.md). "
             "Names such as `view_tasks` are kinds of rules in `--acls`. Each row was tested without a login, with a wrong "
             "password, and as principals with full, partial and no access.\n"]
    for process in "master", "agent":
        lines.append("\n| %s | access |\n|---|---|\n" % process)
        by_say = {}
        for row in rows:
            if row.process == process and row.say():
                by_say.setdefault(row.name, []).append(row.say())
        groups = {}
        for name, says in by_say.items():
            groups.setdefault("; ".join(dict.fromkeys(says)), []).append("`%s`" % name.replace("/api/v1 ", ""))
        lines += ["| %s | %s |\n" % (", ".join(names), say) for say, names in groups.items()]
    return "".join(lines)
