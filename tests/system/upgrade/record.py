# SPDX-License-Identifier: Apache-2.0
"""Writes releases/COMMIT.txt from the programs of the last release.

Usage: PYTHONPATH=tests/system .venv/bin/python tests/system/upgrade/record.py
"""

import os

import released
from lib import interface


def record() -> None:
    programs = released.build()
    directory = os.path.dirname(programs)
    lines = interface.describe(programs, os.path.join(directory, "libmesos.so.1.0.0"), os.path.join(directory, "source"))
    head = f"# What users of release {released.COMMIT} can name. ../record.py wrote this list; do not edit it."
    (interface.LISTS / f"{released.COMMIT}.txt").write_text("\n".join([head, *sorted(lines), ""]))
    print(f"{released.COMMIT}: {len(lines)} lines")


if __name__ == "__main__":
    record()
