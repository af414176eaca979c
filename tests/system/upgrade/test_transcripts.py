# SPDX-License-Identifier: Apache-2.0
"""After an upgrade, today's programs answer as the release did. README.md says what to do about a difference."""

import json

import pytest

from harness import BIN
from lib.transcripts import compare, files, runner


def test_an_upgraded_cluster_answers_as_the_release_did(secure):
    recorded = json.loads(files.TRANSCRIPT.read_text(encoding="utf-8"))
    differences = compare.compare_transcripts(recorded, runner.make_transcript(secure, BIN))
    problems = compare.find_problems(differences, files.read_known_differences())
    if problems:
        pytest.fail("\n".join(["The differences are not those of transcripts/differences.toml:", *problems]), pytrace=False)
