# SPDX-License-Identifier: Apache-2.0
"""Writes releases/COMMIT.txt from the programs of a release. The list leaves out what the lists of earlier releases have.

Usage: PYTHONPATH=tests/system .venv/bin/python tests/system/upgrade/record.py [NUMBER...]

The numbers are those of RELEASES in released.py. Without a number, all lists are written.
"""

import os
import sys

import released
from lib import interface


def record(release: str) -> None:
    programs, commit = released.build(release), released.RELEASES[release][:8]
    directory = os.path.dirname(programs)
    lines = interface.describe(programs, os.path.join(directory, "libmesos.so.1.0.0"), os.path.join(directory, "source"))
    for earlier in range(1, int(release)):
        lines -= interface.read_list(released.RELEASES[str(earlier)][:8])
    head = f"# What release {commit} added. ../record.py wrote this list; do not edit it."
    (interface.LISTS / f"{commit}.txt").write_text("\n".join([head, *sorted(lines), ""]))
    print(f"{commit}: {len(lines)} lines")


if __name__ == "__main__":
    if not set(sys.argv[1:]) <= set(released.RELEASES):
        sys.exit(__doc__)
    for number in sys.argv[1:] or released.RELEASES:
        record(number)
