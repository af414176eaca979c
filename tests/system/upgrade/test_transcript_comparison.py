# SPDX-License-Identifier: Apache-2.0
"""The parsers, the placeholders and the comparison of transcripts, without a cluster."""

import json
import time

import pytest

from lib.transcripts import compare, files, outputs
from lib.transcripts.volatile import Normalizer


@pytest.mark.parametrize("old, new, expected", [
    ({"a": {"b": 1}}, {"a": {"b": 1, "c": 2}, "d": 3}, []),
    ({"a": None}, {}, [".a: removed"]),
    ({"a": 1}, {"a": True}, [".a: 1 -> true"]),
    ({"a": 1}, {"a": 1.0}, [".a: 1 -> 1.0"]),
    ({"a": {}}, {"a": []}, [".a: {} -> []"]),
    ([1, 2], [2, 1], [": [1, 2] -> [2, 1]"]),
    ([], [{"id": "x"}], ['[x]: added {"id": "x"}']),
    ([{"id": "x"}, {"id": "x"}], [{"id": "x"}], ["[x]: removed"]),
    ([{"id": "x", "n": 1}, {"id": "y", "n": 2}], [{"id": "y", "n": 2}, {"id": "x", "n": 3}], ["[x].n: 1 -> 3"]),
    ([{"a": 1}, {"a": 1, "b": 2}], [{"a": 1, "b": 2}, {"a": 1}], []),
])
def test_values(old, new, expected):
    assert compare.compare_values(old, new) == expected


@pytest.mark.parametrize("text, is_equal", [
    ("NAME  AGE  SET BY\nx y         ann\nA remark.\n", True),
    ("SET BY  NAME\nann     x y\n", False),
    ("NAME  OWNER\nx y   ann\n", False),
    ("NAME  SET BY\nx y   bob\n", False),
    ("There is nothing.\n", False),
])
def test_tables(text, is_equal):
    old, new = ({"table": outputs.parse_tables(one)} for one in ("NAME  SET BY\nx y   ann\n", text))
    assert (compare.compare_values(old, new) == []) == is_equal


def test_unlisted_differences_and_stale_patterns_are_problems():
    known = [{"patterns": ["a @ [*]: removed", "b @ 0 -> 1"]}]
    assert compare.find_problems(["a @ [x]: removed", "b @ 0 -> 1"], known) == []
    assert compare.find_problems(["a @ [x]: removed", "b @ 0 -> 12"], known) == ["not listed: b @ 0 -> 12", "stale: b @ 0 -> 1"]


def test_placeholders_keep_units_types_and_fixed_values():
    normalize = Normalizer({"/tmp/x": "<cluster>"}).normalize
    fixed = {"begin": 3786912000000, "at": "2090-01-01T00:00:00Z", "port": 10101, "maxMem": 2048, "message": None}
    assert normalize(fixed, "") == fixed
    assert normalize([time.time(), time.time() * 1000, "/tmp/x/a"], "") == ["#<time in s>", "#<time in ms>", "<cluster>/a"]
    assert normalize([7, "7"], ".executor_pid") == ["#<pid>", "<pid>"]


def test_steps():
    text = "[s]\n# A comment.\nann do a\n    b\nbob exit c\n"
    assert [step.name for step in files.parse_steps(text)] == ["s: ann do a b", "s: bob exit c"]


def test_the_transcript_has_the_present_steps():
    text = files.TRANSCRIPT.read_text(encoding="utf-8")
    assert list(json.loads(text)) == [step.name for step in files.read_steps("steps.txt") if step.kind not in ("do", "until")]
    assert files.format_transcript(json.loads(text)) == text
