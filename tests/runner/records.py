# SPDX-License-Identifier: Apache-2.0
"""Lists that the runner keeps in the cache: what the shards have passed, what failed in the gate, what has landed, and second tries."""

from collections.abc import Iterable

from system.lib import cache

LINES_MAX = 10_000


def read(name: str) -> list[str]:
    path = cache.find_directory() / name
    return path.read_text(encoding="utf-8").splitlines() if path.exists() else []


def change(name: str, add: Iterable[str] = (), remove: Iterable[str] = ()) -> None:
    path, removed = cache.find_directory() / name, set(remove)
    with cache.locked(path):
        lines = [*(line for line in read(name) if line not in removed), *add]
        path.write_text("".join(line + "\n" for line in lines[-LINES_MAX:]), encoding="utf-8")
