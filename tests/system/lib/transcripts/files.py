# SPDX-License-Identifier: Apache-2.0
"""Reads and writes the files in upgrade/transcripts: the steps, the transcript and the known differences."""

import dataclasses
import json
import pathlib
import re
import tomllib

import released
from harness import ROOT

DIRECTORY = pathlib.Path(ROOT, "tests", "system", "upgrade", "transcripts")
TRANSCRIPT = DIRECTORY / (released.COMMIT + ".json")
WIDTH = 160


@dataclasses.dataclass(frozen=True)
class Step:
    section: str
    who: str
    kind: str
    text: str

    @property
    def name(self) -> str:
        return f"{self.section}: {self.who} {self.kind} {self.text}"


def parse_steps(text: str) -> list[Step]:
    steps, section = [], ""
    for line in re.sub(r"\n +", " ", text).splitlines():
        if line.startswith("["):
            section = line.strip("[]")
        elif line and not line.startswith("#"):
            found = re.fullmatch(r"(\w+) +(\w+) +(.+)", line)
            assert found, "This line is not a step: " + line
            steps.append(Step(section, *found.groups()))
    return steps


def read_steps(name: str) -> list[Step]:
    return parse_steps((DIRECTORY / name).read_text(encoding="utf-8"))


def read_known_differences() -> list[dict]:
    entries = tomllib.loads((DIRECTORY / "differences.toml").read_text(encoding="utf-8")).get("difference", [])
    for entry in entries:
        assert entry["verdict"] in ("open", "corrected", "added", "changed") and entry["reason"] and entry["patterns"], entry
    return entries


def format_value(value, indent: str) -> str:
    """Returns JSON whose lines are filled up to about WIDTH."""
    text = json.dumps(value)
    if len(indent + text) <= WIDTH or not isinstance(value, (dict, list)):
        return text
    inner, lines = indent + " ", []
    members = [(json.dumps(key) + ": ", one) for key, one in value.items()] if isinstance(value, dict) else [("", one) for one in value]
    for label, member in members:
        part = label + format_value(member, inner)
        if lines and label and len(lines[-1] + part) < WIDTH and "\n" not in lines[-1] + part:
            lines[-1] += ", " + part
        else:
            lines.append(inner + part)
    return text[0] + "\n" + ",\n".join(lines) + text[-1]


def format_transcript(transcript: dict) -> str:
    return "{\n" + ",\n".join(f"{json.dumps(name)}: {format_value(entry, '')}" for name, entry in transcript.items()) + "\n}\n"
