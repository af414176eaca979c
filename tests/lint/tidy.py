# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy on each file that has not passed before with the same text, headers, options and version.

The key has the whole text of the file and its headers, because preprocessed text lacks the comments and macros that clang-tidy reads.
The gate reads only the files that have changed, and trusts no earlier result.
"""

import concurrent.futures
import functools
import hashlib
import itertools
import json
import os
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path

from lib import cache

# The analyzer follows a function for a tenth of its default, which takes a sixth of the time.
COMMAND = ["clang-tidy-22", "--quiet", *("--extra-arg=" + word for word in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=20000"))]
BATCH = 10  # One process checks this many files, since its start costs a third of a file's check.
KEYS_MAX = 50_000


def read_dependencies(build: Path) -> dict[str, list[str]]:
    """Returns the files that the compiler has read for each object. If the build fails, they are unknown."""
    if subprocess.run(["ninja"], cwd=build, capture_output=True, check=False).returncode != 0:
        return {}
    blocks = [block.splitlines() for block in subprocess.check_output(["ninja", "-t", "deps"], cwd=build, text=True).split("\n\n")]
    return {lines[0].partition(": #deps")[0]: [line.strip() for line in lines[1:]] for lines in blocks if lines}


def make_keys(root: Path, build: Path) -> dict[str, str | None]:
    """Returns the key of each compiled file, or None if its headers are unknown. Keys are the same in every checkout."""
    @functools.cache
    def describe(path: str) -> str:
        return path.replace(str(root), "") + hashlib.sha256((build / path).read_bytes()).hexdigest()

    version = describe(shutil.which(COMMAND[0]) or COMMAND[0])
    dependencies = read_dependencies(build)
    keys: dict[str, str | None] = {}
    for entry in json.loads((build / "compile_commands.json").read_bytes()):
        path = os.path.relpath(build / entry["file"], root)
        earlier = keys.get(path, "")  # A file may be compiled several times, with different options.
        if earlier is None or not dependencies.get(entry["output"]):
            keys[path] = None
            continue
        settings = [str(file) for parent in Path(path).parents if (file := root / parent / ".clang-tidy").exists()]
        texts = [describe(file) for file in settings + dependencies[entry["output"]]]
        keys[path] = cache.digest(earlier, version, COMMAND, entry["command"].replace(str(root), ""), texts)
    return keys


def remember(keys: Iterable[str]) -> set[str]:
    """Adds keys to those that have passed, drops the oldest above the limit, and returns all."""
    file = cache.find_directory() / "clang-tidy"
    with cache.locked(file):
        known = list(dict.fromkeys([*keys, *(file.read_text().split() if file.exists() else [])]))[:KEYS_MAX]
        file.write_text("\n".join(known))
    return set(known)


def choose_changed(root: Path, build: Path, sources: list[str], changes: set[str]) -> list[str]:
    """Returns the changed sources, and for each changed header a source that includes it. New rules are left to the row `tidy`."""
    dependencies = read_dependencies(build)
    if not dependencies:
        return sources
    relative = functools.cache(lambda file: os.path.relpath(build / file, root))
    reads = {relative(file): changes.intersection(map(relative, files))
             for files in dependencies.values() for file in files if file.endswith(".c")}
    chosen, seen = [], set()
    for path in sorted(sources, key=lambda path: path not in changes):
        if path not in reads or not reads[path] <= seen:
            chosen.append(path)
            seen |= reads.get(path, set())
    print(f"{len(sources) - len(chosen)} files are left out, because they have not changed", flush=True)
    return sorted(chosen)


def find_faults(root: Path, build: Path, sources: Iterable[str], changes: set[str] | None = None) -> list[str]:
    def check(paths: list[str]) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*COMMAND, "-p", build, *paths], cwd=root, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace", check=False)

    keys, known = make_keys(root, build), remember([]) if changes is None else set()
    compiled = sorted(path for path in sources if path in keys)
    if changes is not None:
        compiled = choose_changed(root, build, compiled, changes)
    passed = [path for path in compiled if keys[path] in known]
    print(f"{len(passed)} of {len(compiled)} files have passed before", flush=True)
    # Each directory may have its own .clang-tidy.
    directories = [list(paths) for _, paths in itertools.groupby(sorted(set(compiled) - set(passed)), os.path.dirname)]
    batches = [paths[start:start + BATCH] for paths in directories for start in range(0, len(paths), BATCH)]
    found = []
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for number, result in enumerate(pool.map(check, batches)):
            print(f"[{number + 1}/{len(batches)}] {' '.join(batches[number])}", flush=True)
            if result.returncode == 0:
                passed += batches[number]
            else:
                found.append(result.stdout)
    now = make_keys(root, build) if batches else keys  # Somebody may have edited a file meanwhile.
    remember(key for path in passed if (key := keys[path]) and key == now.get(path))
    return found
