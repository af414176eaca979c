# SPDX-License-Identifier: Apache-2.0
"""After an upgrade, today's programs answer as the release did. README.md says what to do about a difference."""

import json

import pytest

import released
from harness import BIN
from lib.transcripts import compare, files, runner


@released.each_recent
def test_an_upgraded_cluster_answers_as_the_release_did(secure, release):
    recorded = json.loads(files.find_transcript(release).read_text(encoding="utf-8"))
    differences = compare.compare_transcripts(recorded, runner.make_transcript(secure, release, BIN))
    problems = compare.find_problems(differences, files.read_known_differences(release))
    if problems:
        pytest.fail("\n".join(["The differences are not those of transcripts/differences.toml:", *problems]), pytrace=False)
