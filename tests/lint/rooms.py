# SPDX-License-Identifier: Apache-2.0
"""The directories of the services core call each other in one direction, and only through their public headers. Within a
directory, only a few files call each other in a cycle.

Calls are read from the objects' symbols, so a declaration in the wrong header hides none. The files at the top of
src/core/marathon may use all directories, and no directory may call them.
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
# Each of these may use those before it. All other directories may use them all.
BASE = ["definition", "state", "instances", "agents", "volumes", "recovery", "scheduler", "placement"]
# For each directory: the directories that it may use, and the headers that others may include.
DIRECTORIES = {
    "definition": ([], ALL),
    "state": (BASE[:1], ALL),
    "instances": (BASE[:2], "amounts.h app.h digests.h health.h holding.h instance.h instances.h outcome.h owner.h pod_tasks.h queue.h "
                            "node_table.h shared_gpus.h"),
    "agents": (BASE[:3], "closing.h moved.h node_list.h nodes.h partitions.h presence.h quarantine.h room.h"),
    "volumes": (BASE[:4], "reservation.h volume.h"),
    "recovery": (BASE[:5], "inherit.h loss.h stamp.h verdict.h"),
    "scheduler": (BASE[:6], "launch.h lease.h member.h secret_use.h silent.h status.h task.h task_size.h"),
    "placement": (BASE[:7], "eligible.h headroom.h holds.h offers.h pack.h packer.h placing.h quarantine_place.h quotas.h spread.h "
                            "sticky.h vacancy.h yield.h"),
    "names": (BASE, "dns.h dns_kept.h names.h"),
    "ingress": (BASE, "ingress.h"),
    "apps": (BASE + ["ingress", "names"], "apps.h"),
    "stacks": (BASE + ["apps"], "stacks.h"),
    "cron": (BASE, "jobs.h"),
    "batch/jobs": (BASE, "indices.h run.h run_partition.h run_upload.h run_preempt.h runs.h"),
    "batch/queue": (BASE + ["batch/jobs"], "order.h"),
    "batch/api": (BASE + ["batch/jobs", "batch/queue"], "runs_api.h"),
    "api": (BASE + ["ingress", "apps", "stacks", "cron", "batch/jobs", "batch/queue", "batch/api"], "openapi.h routes.h schema.h"),
}
# Headers that only the directories of BASE and the top may include.
BASE_HEADERS = ["instances/fleet.h", "instances/freed.h", "instances/lingering.h",
                "agents/quarantine_parts.h", "volumes/reservation_parts.h"]
# Directories that may include the private headers of another, since they are built on it.
BUILT_ON = {"stacks": "apps"}
# The most files that may call each other in a cycle.
CYCLE_MAX = 15
# The core's interface to its shell. Each directory defines its own part of it.
INTERFACE = "marathon.h"


def find_directory(path):
    """The directory of a path below CORE."""
    return os.path.dirname(path) or TOP


def may_use(directory, other):
    return directory in (other, TOP) or other in DIRECTORIES[directory][0]


def is_public(header):
    directory, name = os.path.split(header)
    return directory == "" or DIRECTORIES[directory][1] == ALL or name in DIRECTORIES[directory][1].split()


def list_core(root, pattern):
    return sorted(glob.glob("**/" + pattern, root_dir=os.path.join(root, CORE), recursive=True))


def find_unlisted(root):
    """Directories that lack a row in the table, or their README."""
    directories = {find_directory(path) for path in list_core(root, "*.[ch]")} - {TOP}
    found = ["%s/%s has no row in tests/lint/rooms.py" % (CORE, directory) for directory in sorted(directories - set(DIRECTORIES))]
    return found + ["%s/%s has no README.md" % (CORE, directory) for directory in sorted(directories)
                    if not os.path.exists(os.path.join(root, CORE, directory, "README.md"))]


def judge_include(path, header):
    """Why that file of src/ may not include that header of the core, or None."""
    own = os.path.relpath(path, CORE) if path.startswith(CORE + "/") else None
    directory, other = find_directory(own) if own else None, find_directory(header)
    if directory is not None and header != INTERFACE and not may_use(directory, other):
        return "%s may not use %s" % (directory, other)
    if is_public(header):
        return None
    if other not in (directory, BUILT_ON.get(directory)) and not (header in BASE_HEADERS and directory in (*BASE, TOP)):
        return "it is private to %s" % other
    return "it is private, and a public header would show it to all" if own.endswith(".h") and is_public(own) else None


def find_wrong_includes(root):
    found = []
    for path in sorted(glob.glob("src/**/*.[ch]", root_dir=root, recursive=True)):
        with open(os.path.join(root, path), encoding="utf-8") as file:
            headers = re.findall(r'^\s*#\s*include\s+"marathon/([^"]+)"', file.read(), re.M)
        found += ["%s includes %s: %s" % (path, header, why) for header in headers if (why := judge_include(path, header))]
    return found


def read_calls(root, build, paths):
    """For each of these files below `root`: each symbol that it takes from another file, and that file."""
    compiled = dict(purity.list_objects(build))
    objects = {path: compiled.get(os.path.realpath(os.path.join(root, path))) for path in paths}
    missing = [path for path, made in objects.items() if made is None or not os.path.exists(made)]
    if missing or not objects:
        raise FileNotFoundError("%s has no object of %s" % (build, ", ".join(missing) or root))
    defined = purity.list_symbols(list(objects.values()), "--defined-only", "--extern-only")
    imported = purity.list_symbols(list(objects.values()), "-u")
    homes = {symbol: path for path, made in objects.items() for symbol in defined[made]}
    return {path: {symbol: homes[symbol] for symbol in sorted(imported[made] & homes.keys())} for path, made in objects.items()}


def find_wrong_calls(calls):
    return ["%s uses %s of %s: %s may not use %s" % (path, symbol, home, find_directory(path), find_directory(home))
            for path, used in calls.items() for symbol, home in used.items() if not may_use(find_directory(path), find_directory(home))]


def find_reachable(calls, start):
    seen, waiting = set(), [start]
    while waiting:
        new = set(calls[waiting.pop()].values()) - seen
        seen |= new
        waiting += new
    return seen


def find_cycles(calls):
    """The sets of files in which each calls every other, directly or not. The largest comes first."""
    reachable = {path: find_reachable(calls, path) for path in calls}
    cycles = {tuple(sorted(other for other in reachable[path] if path in reachable[other])) for path in calls}
    return sorted(cycles - {()}, key=lambda cycle: (-len(cycle), cycle))


def describe_cycles(cycles):
    """One line with the size of each directory's largest cycle."""
    sizes = {directory: max((len(cycle) for cycle in cycles if directory in map(find_directory, cycle)), default=0)
             for directory in [*DIRECTORIES, TOP]}
    return "files in the largest call cycle: " + ", ".join("%s %d" % size for size in sizes.items())


def find_faults(root, build, report=print):
    if unlisted := find_unlisted(root):
        return unlisted
    calls = read_calls(os.path.join(root, CORE), build, list_core(root, "*.c"))
    cycles = find_cycles(calls)
    report(describe_cycles(cycles))
    return find_wrong_includes(root) + find_wrong_calls(calls) + [
        "%d files call each other in a cycle, and %d may: %s" % (len(cycle), CYCLE_MAX, " ".join(cycle))
        for cycle in cycles if len(cycle) > CYCLE_MAX]


# ---- the check of this check ----

SOUND = {
    "marathon.c": '#include "marathon/batch/jobs/runs.h"\nint top(void) { return runs(); }',
    "state/state.c": "int state(void) { return 1; }",
    "cron/job.c": "int job(void) { return 1; }",
    "batch/jobs/run_fate.h": "int state(void);",
    "batch/jobs/runs.h": "int runs(void);",
    "batch/jobs/run.c": '#include "marathon/batch/jobs/run_fate.h"\nint runs(void) { return state(); }',
    **{directory + "/README.md": "" for directory in ("state", "cron", "batch/jobs")},
}
# Each is one file more or another text, and a part of what must be said about it.
FAULTS = [
    ("state/up.c", "int runs(void);\nint up(void) { return runs(); }", "state/up.c uses runs of batch/jobs/run.c"),
    ("batch/jobs/across.c", "int job(void);\nint across(void) { return job(); }", "batch/jobs may not use cron"),
    ("batch/jobs/to_top.c", "int top(void);\nint (*const to_top)(void) = top;", "batch/jobs may not use the top"),
    ("state/up.h", '#include "marathon/batch/jobs/runs.h"', "state may not use batch/jobs"),
    ("store.h", '#include "marathon/batch/jobs/run_fate.h"', "it is private to batch/jobs"),
    ("batch/jobs/runs.h", '#include "marathon/batch/jobs/run_fate.h"\nint runs(void);', "a public header would show it"),
    ("cron/job.h", '#include "marathon/instances/fleet.h"', "it is private to instances"),
    ("attic/old.h", "", "attic has no row"),
]


def make_cycle(size):
    """Files of a directory, each of which calls the next."""
    return {"cron/link%d.c" % at: "int link%d(void);\nint link%d(void) { return link%d(); }" % ((at + 1) % size, at, (at + 1) % size)
            for at in range(size)}


def judge_sample(files, report=lambda line: None):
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
        return find_faults(root, root, report)


def check_rooms_see():
    """This check passes a small sound core, and finds each fault that is put into it."""
    reports = []
    found = ["in a sound core: " + line for line in judge_sample({**SOUND, **make_cycle(CYCLE_MAX)}, reports.append)]
    if not any("cron %d, batch/jobs 0," % CYCLE_MAX in line for line in reports):
        found.append("the cycles of a sound core are reported as %r" % reports)
    if not any("in a cycle" in line for line in judge_sample({**SOUND, **make_cycle(CYCLE_MAX + 1)})):
        found.append("a cycle of %d files passes" % (CYCLE_MAX + 1))
    return found + ["%s passes, although: %s" % (name, words) for name, text, words in FAULTS
                    if not any(words in line for line in judge_sample({**SOUND, name: text}))]
