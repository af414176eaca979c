# SPDX-License-Identifier: Apache-2.0
"""Asks git what has changed since the commit in tests/base, which is the last commit that has landed."""

import hashlib
import os
import re
import subprocess
from pathlib import Path

from runner import ROOT

BASE = "tests/base"


def git(*words: str) -> str:
    """Returns an empty text if git fails or is missing."""
    try:
        done = subprocess.run(["git", "-c", "safe.directory=*", "-c", "core.quotePath=false", *words], cwd=ROOT, capture_output=True,
                              text=True, errors="replace", check=False)
    except FileNotFoundError:
        return ""
    return done.stdout.strip() if done.returncode == 0 else ""


def read_base() -> str:
    named = os.environ.get("MESETA_BASE") or (ROOT / BASE).read_text(encoding="ascii").strip()
    if not (base := git("merge-base", "HEAD", named)):
        raise ValueError(f"The base commit {named} is not in this checkout. Run `git fetch --unshallow`, or name another in MESETA_BASE.")
    return base


def find_upstream() -> str:
    """Returns origin/main, or without a remote the commit at which main began here. Another checkout's main may not have landed."""
    if git("remote", "get-url", "origin").startswith("/"):
        return ""
    return git("rev-parse", "--verify", "origin/main") or git("reflog", "--format=%H", "main").rpartition("\n")[2]


def update_base(landed: list[str]) -> bool:
    """Writes MESETA_BASE, or else the newest of the landed commits, into tests/base. Returns whether the file changed."""
    base = read_base()
    for commit in [] if os.environ.get("MESETA_BASE") else [*landed, find_upstream()]:
        if git("merge-base", base, commit) == base:
            base = git("merge-base", "HEAD", commit)
    is_new = (ROOT / BASE).read_text(encoding="ascii").strip() != base
    if is_new:
        (ROOT / BASE).write_text(base + "\n", encoding="ascii")
    return is_new


def count_landings(base: str) -> int:
    """Counts the revisions of tests/base up to the base commit. Commits after the base cannot change the number."""
    return int(git("rev-list", "--count", base, "--", BASE))


def list_untracked() -> list[str]:
    return git("ls-files", "--others", "--exclude-standard").splitlines()


def list_changed(base: str) -> set[str]:
    """Returns the files that were added, edited or deleted. A file that was only moved does not count."""
    return {*git("diff", "--name-only", "--find-renames=100%", "--diff-filter=r", base).splitlines(), *list_untracked()}


def find_phrases(lines: list[str]) -> set[str]:
    """Returns each run of four words in the lines' string literals."""
    texts = [text.split() for line in lines for _, text in re.findall(r"""(["'`])(.*?)\1""", line)]
    return {" ".join(words[start:start + 4]) for words in texts for start in range(len(words) - 3)}


def list_removed_phrases(base: str) -> set[str]:
    """Returns pieces of the messages that the product has lost. A test that quotes such a piece is probably outdated."""
    lines = git("diff", "--unified=0", base, "--", "src", "web", "catalogue", "packaging", ":!*.md").splitlines()
    return find_phrases([line for line in lines if line.startswith("-")]) - find_phrases([line for line in lines if line.startswith("+")])


def hash_sources() -> str:
    """Hashes all that a test's result follows from, except test files that nothing imports. Returns an empty text without git."""
    paths = sorted({*git("ls-files").splitlines(), *list_untracked()} - {BASE, "tests/costs.tsv"})
    imported = set(git("grep", "--untracked", "-hoE", r"(from|import) test_\w+", "--", "tests").split())
    total = hashlib.sha256()
    for path in map(Path, paths):
        if (ROOT / path).is_file() and (not path.match("test_*.py") or path.stem in imported):
            total.update(bytes(path) + hashlib.sha256((ROOT / path).read_bytes()).digest())
    return total.hexdigest() if paths else ""
