# SPDX-License-Identifier: Apache-2.0
"""Writes transcripts/COMMIT.json from the programs of a release. It needs root.

Usage: PYTHONPATH=tests/system .venv/bin/python tests/system/upgrade/record_transcripts.py [NUMBER...]

The numbers are those of RECENT in released.py. Without a number, all transcripts are written.
"""

import contextlib
import os
import sys

import harness
import leftovers
import released
from lib.transcripts import files, runner
from secure import Secure


def record(release: str) -> None:
    programs, cluster = released.build(release), harness.Cluster()
    try:
        with contextlib.closing(Secure(cluster)) as secure:
            transcript = runner.make_transcript(secure, release, programs)
    finally:
        complaints = cluster.close()
    assert not complaints, "\n".join(complaints)
    path = files.find_transcript(release)
    path.write_text(files.format_transcript(transcript), encoding="utf-8")
    print(f"{path.name}: {len(transcript)} entries")


if __name__ == "__main__":
    if not set(sys.argv[1:]) <= set(released.RECENT) or os.geteuid() != 0:
        sys.exit(__doc__)
    leftovers.become_subreaper()
    for number in sys.argv[1:] or released.RECENT:
        record(number)
