# SPDX-License-Identifier: Apache-2.0
"""The rooms of the services core call each other in one direction, and only through their doors.

Calls are read from the objects' symbols, so a declaration in the wrong header hides none. The files at the top of
src/core/marathon are in no room. They may use all rooms, and no room may call them.
"""

import glob
import json
import os
import re
import subprocess
import tempfile

import purity

CORE = "src/core/marathon"
TOP = "the top"
ALL = "*.h"
# For each room: the rooms that it may use, and the headers that others may include.
ROOMS = {
    "definition": ([], ALL),
    "state": (["definition"], ALL),
    "instances": (["definition", "state"],
                  "age.h app.h blame.h closing.h health.h inherit.h instance.h instances.h launch.h member.h offers.h owner.h placing.h "
                  "loss.h node_list.h nodes.h pod_tasks.h presence.h queue.h reservation.h room.h silent.h spread.h status.h "
                  "sticky.h vacancy.h yield.h"),
    "names": (["definition", "state", "instances"], "dns.h dns_kept.h names.h"),
    "apps": (["definition", "state", "instances", "names"], "apps.h"),
    "jobs": (["definition", "state", "instances"], "jobs.h"),
    "runs": (["definition", "state", "instances"], "runs.h"),
    "api": (["definition", "state", "instances", "agents", "volumes", "recovery", "apps", "jobs", "runs"], "openapi.h routes.h schema.h"),
}
# The core's interface to its shell. Each room defines its own part of it.
INTERFACE = "marathon.h"


def find_room(path):
    """The room of a path below CORE."""
    return os.path.dirname(path) or TOP


def may_use(room, other):
    return room in (other, TOP) or other in ROOMS[room][0]


def is_door(header):
    room, name = os.path.split(header)
    return room == "" or ROOMS[room][1] == ALL or name in ROOMS[room][1].split()


def list_core(root, pattern):
    return sorted(glob.glob("**/" + pattern, root_dir=os.path.join(root, CORE), recursive=True))


def find_strangers(root):
    """Folders that are no room, and rooms without their page."""
    folders = {find_room(path) for path in list_core(root, "*.[ch]")} - {TOP}
    found = ["%s/%s has no row in tests/lint/rooms.py" % (CORE, folder) for folder in sorted(folders - set(ROOMS))]
    return found + ["%s/%s has no README.md" % (CORE, room) for room in sorted(folders)
                    if not os.path.exists(os.path.join(root, CORE, room, "README.md"))]


def judge_include(path, header):
    """Why that file of src/ may not include that header of the core, or None."""
    own = os.path.relpath(path, CORE) if path.startswith(CORE + "/") else None
    room, other = find_room(own) if own else None, find_room(header)
    if room is not None and header != INTERFACE and not may_use(room, other):
        return "%s may not use %s" % (room, other)
    if is_door(header):
        return None
    if room != other:
        return "it is private to %s" % other
    return "it is private, and a door would show it to all" if own.endswith(".h") and is_door(own) else None


def find_wrong_includes(root):
    found = []
    for path in sorted(glob.glob("src/**/*.[ch]", root_dir=root, recursive=True)):
        with open(os.path.join(root, path), encoding="utf-8") as file:
            headers = re.findall(r'^\s*#\s*include\s+"marathon/([^"]+)"', file.read(), re.M)
        found += ["%s includes %s: %s" % (path, header, why) for header in headers if (why := judge_include(path, header))]
    return found


def find_wrong_calls(root, build):
    compiled = dict(purity.list_objects(build))
    objects = {path: compiled.get(os.path.realpath(os.path.join(root, CORE, path))) for path in list_core(root, "*.c")}
    missing = [path for path, made in objects.items() if made is None or not os.path.exists(made)]
    if missing or not objects:
        return ["%s has no object of %s" % (build, ", ".join(missing) or CORE)]
    defined = purity.list_symbols(list(objects.values()), "--defined-only", "--extern-only")
    imported = purity.list_symbols(list(objects.values()), "-u")
    homes = {symbol: path for path, made in objects.items() for symbol in defined[made]}
    return ["%s uses %s of %s: %s may not use %s" % (path, symbol, homes[symbol], find_room(path), find_room(homes[symbol]))
            for path, made in objects.items() for symbol in sorted(imported[made] & homes.keys())
            if not may_use(find_room(path), find_room(homes[symbol]))]


def find_faults(root, build):
    return find_strangers(root) or find_wrong_includes(root) + find_wrong_calls(root, build)


# ---- the check of this check ----

SOUND = {
    "marathon.c": '#include "marathon/runs/runs.h"\nint top(void) { return runs(); }',
    "state/state.c": "int state(void) { return 1; }",
    "jobs/job.c": "int job(void) { return 1; }",
    "runs/run.h": "int state(void);",
    "runs/runs.h": "int runs(void);",
    "runs/run.c": '#include "marathon/runs/run.h"\nint runs(void) { return state(); }',
    **{room + "/README.md": "" for room in ("state", "jobs", "runs")},
}
# Each is one file more or another text, and a part of what must be said about it.
FAULTS = [
    ("state/up.c", "int runs(void);\nint up(void) { return runs(); }", "state/up.c uses runs of runs/run.c"),
    ("runs/across.c", "int job(void);\nint across(void) { return job(); }", "runs may not use jobs"),
    ("runs/to_top.c", "int top(void);\nint (*const to_top)(void) = top;", "runs may not use the top"),
    ("state/up.h", '#include "marathon/runs/runs.h"', "state may not use runs"),
    ("store.h", '#include "marathon/runs/run.h"', "it is private to runs"),
    ("runs/runs.h", '#include "marathon/runs/run.h"\nint runs(void);', "a door would show it"),
    ("attic/old.h", "", "attic has no row"),
]


def judge_sample(files):
    """Compiles a small core, and returns what find_faults says of it."""
    with tempfile.TemporaryDirectory(prefix="meseta-rooms-") as root:
        commands = []
        for name, text in files.items():
            os.makedirs(os.path.dirname(os.path.join(root, CORE, name)), exist_ok=True)
            with open(os.path.join(root, CORE, name), "w", encoding="utf-8") as file:
                file.write(text + "\n")
        for name in list_core(root, "*.c"):
            commands.append({"directory": root, "file": os.path.join(CORE, name), "output": name.replace("/", "_") + ".o"})
            subprocess.run(["cc", "-c", "-Isrc/core", commands[-1]["file"], "-o", commands[-1]["output"]], cwd=root, check=True)
        with open(os.path.join(root, "compile_commands.json"), "w", encoding="utf-8") as file:
            json.dump(commands, file)
        return find_faults(root, root)


def check_rooms_see():
    """The check of the rooms passes a small sound core, and finds each fault that is put into it."""
    found = ["in a sound core: " + line for line in judge_sample(SOUND)]
    return found + ["%s passes, although: %s" % (name, words) for name, text, words in FAULTS
                    if not any(words in line for line in judge_sample({**SOUND, name: text}))]
