# SPDX-License-Identifier: Apache-2.0
"""Reads and writes the files in upgrade/transcripts: the steps, the transcripts and the known differences."""

import dataclasses
import json
import pathlib
import re
import tomllib

import released
from harness import ROOT

DIRECTORY = pathlib.Path(ROOT, "tests", "system", "upgrade", "transcripts")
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


def parse_steps(text: str, release: str) -> list[Step]:
    """Returns the steps that apply to a release."""
    steps, section = [], ""
    for line in re.sub(r"\n +", " ", text).splitlines():
        if line.startswith("["):
            section = line.strip("[]")
        elif line and not line.startswith("#"):
            found = re.fullmatch(r"(?:(\d+)(\+?) +)?(\w+) +(\w+) +(.+)", line)
            assert found, "This line is not a step: " + line
            first, and_later, *words = found.groups()
            if first in (None, release) or (and_later and int(release) > int(first)):
                steps.append(Step(section, *words))
    return steps


def read_steps(name: str, release: str) -> list[Step]:
    return parse_steps((DIRECTORY / name).read_text(encoding="utf-8"), release)


def read_known_differences(release: str) -> list[dict]:
    entries = tomllib.loads((DIRECTORY / "differences.toml").read_text(encoding="utf-8")).get("difference", [])
    for entry in entries:
        assert entry["verdict"] in ("open", "corrected", "added") and entry["reason"] and entry["patterns"], entry
        assert entry["releases"] and set(entry["releases"]) <= set(released.RECENT), entry
    return [entry for entry in entries if release in entry["releases"]]


def find_transcript(release: str) -> pathlib.Path:
    return DIRECTORY / (released.RELEASES[release][:8] + ".json")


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
