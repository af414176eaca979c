# SPDX-License-Identifier: Apache-2.0
"""Writes states/NUMBER-COMMIT.tar.xz with the programs of a release. It needs root, cgroups and busybox.

Usage: PYTHONPATH=tests/system .venv/bin/python tests/system/upgrade/record_states.py [--reports] NUMBER [PROGRAMS]

NUMBER is one of RELEASES in released.py. PROGRAMS is the directory `bin` of a build of that release. By default it is built.
With --reports, the stored files stay, and only the reports are made again.
"""

import lzma
import os
import pathlib
import subprocess
import sys
import tempfile

import released
from lib.states import archives, site
from lib.transcripts import files


def record(release: str, programs: str, keeps_files: bool) -> None:
    target, names = archives.find_archive(release), [f"{part}-report.json" for part in archives.list_parts(release)]
    with tempfile.TemporaryDirectory() as directory:
        state = pathlib.Path(directory, "state.tar")
        if keeps_files:
            state.write_bytes(lzma.decompress(target.read_bytes()))
            subprocess.run(["tar", "--delete", "--file", state, *names], check=True)
        else:
            site.isolate(programs, "fill", release, state)
        for part, name in zip(archives.list_parts(release), names, strict=True):
            expected = archives.make_expectation(state, part, programs)
            print(f"These values of the {part} vary, and are not compared:", *expected["varies"], sep="\n    ")
            pathlib.Path(directory, name).write_text(files.format_value(expected, "") + "\n", encoding="utf-8")
        # The reports come first, so that a reader of them need not decompress the rest.
        subprocess.run(["tar", "--create", "--file", "all.tar", *names], cwd=directory, check=True)
        subprocess.run(["tar", "--concatenate", "--file", "all.tar", state], cwd=directory, check=True)
        size = target.write_bytes(lzma.compress(pathlib.Path(directory, "all.tar").read_bytes()))
    print(f"{target.name}: {size} bytes")


if __name__ == "__main__":
    words = [word for word in sys.argv[1:] if word != "--reports"]
    if len(words) not in (1, 2) or words[0] not in released.RELEASES or os.geteuid() != 0:
        sys.exit(__doc__)
    record(words[0], os.path.abspath(words[1]) if words[1:] else released.build(words[0]), "--reports" in sys.argv)
