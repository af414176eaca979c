# SPDX-License-Identifier: Apache-2.0
"""The checks that look at code instead of running it.  checks.py [--results FILE] [CHECK ...]

Each check is one test: it prints what it found and is good when it found nothing. `purity`, `rooms`, `floors` and `clients` read
build/, and `tidy` reads the commands in build-asan/: tests/run builds both first.
"""

import concurrent.futures
import functools
import glob
import json
import os
import pathlib
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path += [os.path.join(ROOT, "tests", "system"), os.path.join(ROOT, "tests")]

import links  # noqa: E402
import linters  # noqa: E402
import purity  # noqa: E402
import rooms  # noqa: E402
import sentences  # noqa: E402
import tidy  # noqa: E402
from runner import audit, changes  # noqa: E402

# A directory may include only directories that stand before it here, and itself. The directories of a `*` may not include each other.
ORDER = ["base", "wire", "core/model", "core/auth", "core/rollout", "core/access", "core/allocator", "core/master",
         "core/agent", "core/marathon", "core/group",
         "io/env", "io/net", "io/membership", "io/libprocess", "io/store", "io/replica", "io/check", "io/container",
         "daemons/settings", "daemons/api", "daemons/account",
         "daemons/agentd", "daemons/masterd", "daemons/door", "daemons/dashboard", "tools/client", "daemons/marathond",
         "tools/executor", "tools/remote", "tools/execute", "tools/mpirun", "tools/slurm", "tools/document", "tools/compose",
         "tools/cli/frame", "tools/cli/frame/shared", "tools/cli/*", "tools/cli", "tools/libmesos", "programs"]
# By the name that includes have for it.
TOPS = {os.path.basename(room): room for room in ORDER if room.count("/") < 2}
# These read files, and send no request.
READERS = ("tools/document", "tools/compose")
LOOSE_FILES_MAX = 3  # C files and headers at the top of tools/cli

# Longer than the habit allows, each for its reason.
LINES_MAX = 900
LONG_FILES = {}
RELEASE_LINES_MAX = 29


def find_sources(folders=("src", "tests", "bench"), ends=(".c", ".h")):
    for folder in folders:
        for path, names, files in os.walk(os.path.join(ROOT, folder)):
            names[:] = sorted(n for n in names if n not in ("node_modules", "__pycache__", "corpus"))
            for file in sorted(files):
                if file.endswith(ends):
                    yield os.path.relpath(os.path.join(path, file), ROOT)


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def run(command, environment=None):
    """The command's output when it failed or said something is wrong; None when all is well."""
    result = subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, env={**os.environ, **(environment or {})},
                            encoding="utf-8", errors="replace", check=False)
    return None if result.returncode == 0 else result.stdout


def find_folder(path):
    """The place in ORDER of a file of src/, and its folder. Both are None if it has no place."""
    matches = [(rank, match.group(1)) for rank, room in enumerate(ORDER) if (match := re.match("src/(%s)/" % room.replace("*", "[^/]+"), path))]
    return max(matches, key=lambda match: len(match[1]), default=(None, None))  # of equal ones the first, so not the `*`


def may_use(path, other):
    """Whether a file of src/ may include or call another."""
    (rank, folder), (other_rank, other_folder) = find_folder(path), find_folder(other)
    return folder == other_folder or (other_rank < rank and not (folder in READERS and other_folder == "tools/remote"))


def judge_includes(path, text):
    folder = find_folder(path)[1]
    if folder is None:
        return ["%s: its folder has no place in the order" % path]
    found = []
    for number, line in enumerate(text.splitlines(), 1):
        match = re.match(r'\s*#\s*include\s+"([^"]+)"', line)
        if not match or match.group(1).endswith(".pb-c.h"):
            continue
        target = match.group(1)
        top, _, rest = target.partition("/")
        if target.startswith("."):
            found.append("%s:%d: relative include of %s" % (path, number, target))
        elif not rest or top == "proto":
            continue
        elif top not in TOPS:
            found.append("%s:%d: include of %s, which is in no folder of the order" % (path, number, target))
        elif not may_use(path, "src/%s/%s" % (TOPS[top], rest)):
            found.append("%s:%d: %s may not include %s" % (path, number, folder, target))
    return found


def check_arrows():
    """Folders include only folders above them, and the command line has few loose files."""
    paths = list(find_sources(("src",)))
    found = [line for path in paths for line in judge_includes(path, read(path))]
    loose = [path for path in paths if os.path.dirname(path) == "src/tools/cli"]
    return found + ["%s belongs into a directory of src/tools/cli" % path for path in loose if len(loose) > LOOSE_FILES_MAX]


def check_arrows_see():
    """The check of includes passes those that go down the command line's floors, and finds all others."""
    sound = [("cli", "cli/app"), ("cli/app", "cli/app/stack"), ("cli/app/stack", "cli/app"), ("cli/job", "cli/frame/shared"),
             ("cli/frame/shared", "cli/frame"), ("cli/frame", "compose"), ("compose", "document"), ("slurm", "remote")]
    wrong = [("cli/app", "cli"), ("cli/app", "cli/job"), ("cli/job", "cli/app/stack"), ("cli/frame/shared", "cli/app"),
             ("cli/frame", "cli/frame/shared"), ("compose", "cli/frame"), ("compose", "remote"), ("remote", "document"),
             ("remote", "cli/frame"), ("slurm", "cli/frame"), ("slurm", "compose")]
    return ["an include of %s in %s is misjudged" % (other, own) for own, other in sound + wrong
            if bool(judge_includes("src/tools/%s/a.c" % own, '#include "%s/b.h"' % other)) != ((own, other) in wrong)]


def check_floors():
    """The calls of the command line follow ORDER too, so a declaration in the wrong header hides nothing."""
    paths = list(find_sources(["src/tools/" + name for name in ("remote", "slurm", "document", "compose", "cli")], (".c",)))
    calls = rooms.read_calls(ROOT, os.path.join(ROOT, "build"), paths)
    return ["%s may not use %s of %s" % (path, symbol, home)
            for path, used in calls.items() for symbol, home in used.items() if not may_use(path, home)]


def check_gate():
    """Requests reach their handlers through the gate (src/daemons/api/gate.h) only, and each daemon's server hands all to its router."""
    # The services core gets its requests from a route of the shell, and so from behind the gate.
    doors = {r"->handler?\(": ("src/io/net/conn.c", "src/daemons/api/router.c", "src/daemons/api/v1_common.c", "src/core/marathon/api/dispatch.c"),
             r"http_guard\(": ("src/io/net/request.c", "src/daemons/api/router.c", "src/daemons/api/gate.c"),
             # The domain socket hands on two paths, and refuses the others. What mesos-mpirun, the door and `mesos dashboard` serve is no API.
             r"http_server_new\((?![^;]*api_router_dispatch)": ("src/io/net/server.c", "src/daemons/agentd/executors/domain_socket.c", "src/tools/mpirun/serve.c",
                                                                 "src/daemons/door/socket.c", "src/daemons/door/ports.c",
                                                                 "src/tools/cli/dashboard/browser_ports.c")}
    return ["%s: %s leads past the gate" % (path, match.group(0)) for path in find_sources(("src",), (".c",))
            for door, files in doors.items() if path not in files for match in re.finditer(door, read(path))]


def check_purity():
    """The cores import nothing that reaches the world."""
    return purity.find_impurities(os.path.join(ROOT, "build"))


def check_purity_sees():
    """The purity check itself finds a clock, a socket, a file and a thread when it is given them."""
    symbols = ["clock_gettime", "time", "socket", "open", "fopen", "pthread_create", "getrandom", "rand",
               "getenv", "uv_timer_start", "printf", "malloc"]
    return ["%s passes for pure" % s for s in symbols if purity.is_allowed(s)]


def check_rooms():
    """No directory of the services core uses a higher directory or another's private header, and no call cycle is large."""
    return rooms.find_faults(ROOT, os.path.join(ROOT, "build"))


def check_clients():
    """A program speaks HTTP through our own client or through libcurl, not both."""
    # Its health checks reach users' servers, which need libcurl's tolerance (src/daemons/marathond/asker.h).
    excused = {"mesos-marathon"}
    # Commands use libcurl, for proxies. `mesos dashboard` is a server, and relays streams on its loop.
    excused |= {"mesos"}
    paths = [path for path in glob.glob(os.path.join(ROOT, "build", "bin", "mesos*")) if os.path.isfile(path)]
    defined, imported = purity.list_symbols(paths, "--defined-only"), purity.list_symbols(paths, "-u")
    both = {os.path.basename(path) for path in paths
            if "http_client_new" in defined[path] and any(name.startswith("curl_") for name in imported[path])}
    return ["%s has both clients" % name for name in both - excused] + ["%s needs no excuse" % name for name in excused - both]


def check_slurm_names():
    """Each option that Slurm's commands ask for is in a table. Shared code asks for options that its command lacks, so a run cannot tell."""
    texts = {path: read(path) for path in find_sources() if "src/tools/slurm/" in path}
    rows = r'\{"([\w-]+)", (?:0|\'.\'), SLURM_|(?:\{\.name = |BOTH\(|SBATCH\(|SRUN\()"([\w-]+)"'
    known = {"".join(row) for text in texts.values() for row in re.findall(rows, text)}
    asked = [(path, name) for path, text in texts.items()
             for name in re.findall(r'\bslurm_(?:has|option|option_list|option_refuse)\([^,()]+,\s*"([^"]*)"', text)]
    if not asked:
        return ["found no question for an option"]
    return ["%s: no command has the option --%s" % row for row in asked if row[1] not in known]


def check_sentences():
    """No decision depends on the words of a message, outside the files that read old sentences."""
    paths = [*find_sources(("src",)), *find_sources(("web/assets",), (".js",))]
    texts = {path: read(path) for path in paths if "/vendor/" not in path}
    return sentences.find_faults(texts, sentences.FORMATS)


def check_format():
    """clang-format 22 leaves every file as it is."""
    output = run(["clang-format-22", "--dry-run", "--Werror"] + list(find_sources()))
    return [output, "To fix a file: clang-format-22 -i FILE"] if output else []


def check_heads():
    """Every source file starts with its licence; none is overlong; each folder has its page."""
    found = []
    for path in find_sources(ends=(".c", ".h", ".py")):
        lines = read(path).splitlines()
        if not any("SPDX-License-Identifier: Apache-2.0" in line for line in lines[:2]):
            found.append("%s: no SPDX line at its head" % path)
        if len(lines) > LINES_MAX and path not in LONG_FILES:
            found.append("%s: %d lines" % (path, len(lines)))
    for folder in sorted({find_folder(path)[1] for path in find_sources(("src",))} - {None}):
        if not os.path.exists(os.path.join(ROOT, "src", folder, "README.md")):
            found.append("src/%s has no README.md" % folder)
    return found


def check_test_layout():
    """pytest can tell the system tests' files apart, and a subject's tests import no test file."""
    root = os.path.join(ROOT, "tests", "system")
    in_subjects = glob.glob("*/test_*.py", root_dir=root)
    paths = glob.glob("test_*.py", root_dir=root) + in_subjects
    names = [os.path.basename(path) for path in paths]
    found = ["%s: another test file has this name" % path for path in in_subjects if names.count(os.path.basename(path)) > 1]
    found += ["%s imports a test file: move the shared code to lib/" % path for path in in_subjects + glob.glob("lib/*.py", root_dir=root)
              if re.search(r"^\s*(from|import) test_", read("tests/system/" + path), re.M)]
    return found


def check_plants():
    """Each fault that tests/sim/plant can put into the code still fits there."""
    outputs = {path: run(["patch", "-p1", "--fuzz=0", "--dry-run", "--force", "--input", path])
               for path in sorted(glob.glob("tests/sim/plants/*.patch", root_dir=ROOT))}
    found = ["%s no longer applies:\n%s" % pair for pair in outputs.items() if pair[1] is not None]
    return found if outputs else ["tests/sim/plants/ has no patches"]


def check_tidy(changed=None):
    """clang-tidy finds nothing (.clang-tidy says what it looks for)."""
    return tidy.find_faults(pathlib.Path(ROOT), pathlib.Path(ROOT, "build-asan"), find_sources(ends=(".c",)), changed)


def check_scripts():
    """The shell scripts and Python files parse."""
    found = []
    for path in ("dev", ".ci/run", "tests/run"):
        output = run(["bash" if path == ".ci/run" else "sh", "-n", path])
        if output is not None:
            found.append(output)
    for path in sorted(glob.glob("catalogue/**/*.sh", root_dir=ROOT, recursive=True)):
        output = run(["sh", "-n", path])
        if output is not None:
            found.append(output)
    # Without a target it reads its list of packages and ends. An apostrophe in the list makes commands of it.
    output = run(["./dev"]) or ""
    if not output.startswith("usage: "):
        found.append("./dev says: " + output)
    for path in list(find_sources(ends=(".py",))) + ["tests/fuzz/run", "tests/sim/plant", "bench/run"]:
        try:
            compile(read(path), path, "exec")
        except SyntaxError as error:
            found.append("%s: %s" % (path, error))
    return found


def check_version():
    """The version in meson.build is above that of each release, and each version has its section in the release notes."""
    def parse(text):
        return tuple(int(number) for number in re.search(r"^  version: '([\d.]+)'", text, re.M).group(1).split("."))

    commits = re.findall(r'"([0-9a-f]{40})"', read("tests/system/released.py"))
    versions = {commit: parse(linters.git(ROOT, "show", commit + ":meson.build")[0]) for commit in commits}
    own, notes = parse(read("meson.build")), read("docs/admin/release-notes.md")
    found = ["release %.8s has this version already: raise it in meson.build" % commit for commit in commits if versions[commit] >= own]
    found += ["docs/admin/release-notes.md has no section for %d.%d.%d" % version for version in sorted({own, *versions.values()})
              if "\n## %d.%d.%d\n" % version not in notes]
    return found if commits else ["tests/system/released.py names no release"]


def check_releases():
    """Few lines name an earlier release. What reads old records belongs into the migrations."""
    # Quoted numbers are the versions of CNI.
    naming = re.compile(r'(?<![\d."])(?<!version )0\.[1-6]\.0(?!\.?\d)|\b(earlier|older|former|previous|old|first) releases?\b', re.I)
    found = ["%s:%d: %s" % (path, number, line.strip()) for path in find_sources(("src",), (".c", ".h", ".md"))
             if not os.path.basename(path).startswith("migrat") for number, line in enumerate(read(path).splitlines(), 1)
             if naming.search(line)]
    return [*found, "%d lines name an earlier release; %d may" % (len(found), RELEASE_LINES_MAX)] if len(found) > RELEASE_LINES_MAX else []


CHECKS = {
    "arrows": check_arrows,
    "arrows-see": check_arrows_see,
    "floors": check_floors,
    "gate": check_gate,
    "purity-sees": check_purity_sees,
    "purity": check_purity,
    "rooms-see": rooms.check_rooms_see,
    "rooms": check_rooms,
    "clients": check_clients,
    "costs": audit.find_faults,
    "format": check_format,
    "heads": check_heads,
    "links": links.check_links,
    "plants": check_plants,
    "releases": check_releases,
    "scripts": check_scripts,
    "sentences": check_sentences,
    "sentences-see": sentences.check_sentences_see,
    "slurm-names": check_slurm_names,
    "test-layout": check_test_layout,
    "tidy": check_tidy,
    "tidy-changed": lambda: check_tidy(changes.list_changed(changes.read_base())),
    "version": check_version,
    "linters-see": linters.check_linters_see,
    **{name: functools.partial(linters.lint, name) for name in linters.LINTERS},
}
# The set `linters` needs git and the linters, but no build. A new check is among the `others`, which `./dev test` runs.
SETS = {"linters": ["costs", "version", "links", "format", *linters.LINTERS, "linters-see"]}
SETS["others"] = [name for name in CHECKS if name not in SETS["linters"] and not name.startswith("tidy")]


def run_check(name):
    try:
        return CHECKS[name]()
    except Exception as error:  # a check that breaks has not passed
        return ["%s: %r" % (name, error)]


def main(arguments):
    results_path = None
    if arguments[:1] == ["--results"]:
        results_path = arguments[1]
        arguments = arguments[2:]
    results = {}
    names = [name for word in arguments or CHECKS for name in SETS.get(word, [word])]
    for name, found in zip(names, concurrent.futures.ThreadPoolExecutor(2).map(run_check, names)):
        if found:
            found = [*found, f"To repeat this check: .venv/bin/python tests/lint/checks.py {name}"]
        results[name] = not found
        print("%-12s %s" % (name, "ok" if not found else "FAILED"), flush=True)
        for line in found:
            print(line, flush=True)
        if results_path is not None:
            with open(results_path, "a", encoding="utf-8") as file:
                print(json.dumps({"name": name, "found": found}), file=file)
    return 0 if all(results.values()) and results else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
