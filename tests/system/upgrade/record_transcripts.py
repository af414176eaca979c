# SPDX-License-Identifier: Apache-2.0
"""Writes transcripts/COMMIT.json from the programs of the last release. It needs root.

Usage: PYTHONPATH=tests/system .venv/bin/python tests/system/upgrade/record_transcripts.py
"""

import contextlib
import os
import sys

import harness
import leftovers
import released
from lib.transcripts import files, runner
from secure import Secure


def record() -> None:
    programs, cluster = released.build(), harness.Cluster()
    try:
        with contextlib.closing(Secure(cluster)) as secure:
            transcript = runner.make_transcript(secure, programs)
    finally:
        complaints = cluster.close()
    assert not complaints, "\n".join(complaints)
    files.TRANSCRIPT.write_text(files.format_transcript(transcript), encoding="utf-8")
    print(f"{files.TRANSCRIPT.name}: {len(transcript)} entries")


if __name__ == "__main__":
    if sys.argv[1:] or os.geteuid() != 0:
        sys.exit(__doc__)
    leftovers.become_subreaper()
    record()
