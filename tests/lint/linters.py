# SPDX-License-Identifier: Apache-2.0
"""The usual linters and type checkers, on the Python, JavaScript and shell files that are new since SINCE.

Older files get no such pass, also after they have moved. Types are checked only in the product, not in tests and benchmarks.
"""

import os
import re
import shlex
import subprocess
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
SINCE = "a35fbe7d"
VENV = os.path.join(ROOT, ".venv", "bin")
NODE = os.path.join(HERE, "node_modules", ".bin")
ENDS = {".py": "python", ".js": "javascript", ".mjs": "javascript", ".sh": "shell"}
INTERPRETERS = {"python3": "python", "node": "javascript", "sh": "shell", "bash": "shell"}

# name: its language, whether it reads only the product, its command
LINTERS = {
    "ruff": ("python", False, [VENV + "/ruff", "check", "--no-cache", "--config", HERE + "/ruff.toml"]),
    "shellcheck": ("shell", False, [VENV + "/shellcheck", "--external-sources"]),
    "eslint": ("javascript", False, [NODE + "/eslint", "--max-warnings=0", "--config", HERE + "/eslint.config.mjs"]),
    # What a new file imports from an old one is not reported. The product also runs on the Python of Debian 12.
    "mypy": ("python", True, [VENV + "/mypy", "--strict", "--scripts-are-modules", "--follow-imports=silent", "--cache-dir=/dev/null",
                              "--python-version=3.11"]),
    "tsc": ("javascript", True, [NODE + "/tsc", "--allowJs", "--checkJs", "--noEmit", "--strict", "--pretty", "false", "--target", "es2022",
                                 "--module", "es2022", "--moduleResolution", "bundler"]),
}


def git(root, *arguments):
    result = subprocess.run(["git", "-c", "safe.directory=*", *arguments], cwd=root, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise RuntimeError("%s A shallow clone needs `git fetch --unshallow`." % result.stderr.strip())
    return [path for path in result.stdout.split("\0") if path]


def find_language(path):
    if os.path.splitext(path)[1] in ENDS:
        return ENDS[os.path.splitext(path)[1]]
    with open(path, "rb") as file:
        match = re.match(rb"#!\S*/(?:env +)?(\w+)", file.read(100))
    return match and INTERPRETERS.get(match.group(1).decode())


def find_new_files(root, since):
    paths = git(root, "diff", "-z", "--name-only", "--find-renames", "--diff-filter=A", since)
    paths += git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return sorted(path for path in paths if "/corpus/" not in path and os.path.isfile(os.path.join(root, path)))


def lint(name, root=ROOT, since=SINCE):
    """What one linter finds."""
    language, is_for_product, command = LINTERS[name]
    paths = [path for path in find_new_files(root, since) if find_language(os.path.join(root, path)) == language]
    if is_for_product:
        paths = [path for path in paths if not path.startswith(("tests/", "bench/"))]
    found = []
    calls = [[path] for path in paths] if name == "mypy" else [paths]  # mypy refuses two files of one name
    for some in filter(None, calls):
        result = subprocess.run(command + some, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        if result.returncode == 0:
            continue
        if name == "tsc" and "): error TS" in result.stdout:  # it also reports the old files that a new one imports
            found += [line for line in result.stdout.splitlines() if line.startswith(tuple(path + "(" for path in some))]
        else:
            found.append(f"{result.stdout}The command was: {shlex.join(command)} FILE")
    return found


FAULTY = {
    "ruff": ("tool", "#!/usr/bin/python3\nimport os\n"),
    "shellcheck": ("script", "#!/bin/sh\nrm $1\n"),
    "eslint": ("page.js", "export const a = b;\n"),
    "mypy": ("module.py", "def f(x):\n    return x\n"),
    "tsc": ("part.js", "export const a = 'text'.toFixed();\n"),
}


def check_linters_see():
    """Each linter finds a fault in a new file, and leaves the same in an old file that has moved."""
    found = []
    for name, (path, text) in FAULTY.items():
        with tempfile.TemporaryDirectory() as root:
            git(root, "init", "-q")
            commit = ["-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-q", "--allow-empty", "-m", "test"]
            git(root, *commit)
            with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                file.write(text)
            if not any(path in line for line in lint(name, root, "HEAD")):
                found.append("%s misses the fault in a new file" % name)
            git(root, "add", path)
            git(root, *commit)
            git(root, "mv", path, "moved-" + path)
            found += lint(name, root, "HEAD")
    return found
