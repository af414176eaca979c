# SPDX-License-Identifier: Apache-2.0
"""Finds what differs between a recorded transcript and today's, and matches that with the known differences."""

import json
import re

NAMING_KEYS = ("id", "name", "NodeName", "JobId")


def is_object_list(value) -> bool:
    return isinstance(value, list) and all(isinstance(one, dict) for one in value)


def compare_values(old, new, path: str = "") -> list[str]:
    """Returns a line for each difference. Added fields and columns are none, and neither is the order in a list of objects."""
    before, after = json.dumps(old), json.dumps(new)  # As texts, 1 differs from true and from 1.0.
    if before == after:
        return []
    if isinstance(old, dict) and isinstance(new, dict):
        return [line for key, value in old.items()
                for line in (compare_values(value, new[key], f"{path}.{key}") if key in new else [f"{path}.{key}: removed"])]
    if is_object_list(old) and is_object_list(new):
        return compare_object_lists(old, new, path)
    if re.fullmatch(r"\.table\.\d+\.columns", path):
        after = json.dumps([column for column in new if column in old])
    return [] if before == after else [f"{path}: {before} -> {after}"]


def compare_object_lists(old: list[dict], new: list[dict], path: str) -> list[str]:
    """Pairs the most similar objects first. Of two that fit equally, the larger goes first, since it has fewer possible partners."""
    def locate(item):
        return "%s[%s]" % (path, next((item[key] for key in NAMING_KEYS if isinstance(item.get(key), (str, int))), ""))

    if len(old) == len(new) and not any(map(compare_values, old, new)):
        return []
    removed, added, lines = dict(enumerate(old)), dict(enumerate(new)), []
    equal = {json.dumps(item): j for j, item in added.items()}  # Long lists are mostly equal, and comparing all pairs is slow.
    for i, item in enumerate(old):
        if (j := equal.pop(json.dumps(item), None)) is not None:
            del removed[i], added[j]
    pairs = {(i, j): compare_values(old[i], new[j], locate(old[i])) for i in removed for j in added}
    for i, j in sorted(pairs, key=lambda pair: (len(pairs[pair]), -len(str(old[pair[0]])))):
        if i in removed and j in added:
            lines += pairs[i, j]
            del removed[i], added[j]
    return (lines + [f"{locate(item)}: removed" for item in removed.values()] +
            [f"{locate(item)}: added {json.dumps(item)}" for item in added.values()])


def compare_transcripts(recorded: dict, today: dict) -> list[str]:
    assert list(recorded) == list(today), "The steps have changed. Run upgrade/record_transcripts.py."
    return [f"{name} @ {line}" for name in recorded for line in compare_values(recorded[name], today[name])]


def matches(pattern: str, difference: str) -> bool:
    """Only * is special in a pattern."""
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), difference) is not None


def find_problems(differences: list[str], known: list[dict]) -> list[str]:
    """Returns the differences that no pattern matches, and the patterns that match no difference."""
    patterns = [pattern for entry in known for pattern in entry["patterns"]]
    return (["not listed: " + line for line in differences if not any(matches(pattern, line) for pattern in patterns)] +
            ["stale: " + pattern for pattern in patterns if not any(matches(pattern, line) for line in differences)])
