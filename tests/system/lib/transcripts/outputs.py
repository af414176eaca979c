# SPDX-License-Identifier: Apache-2.0
"""Parses the output of a command into the values that a script can read from it."""

import json
import re

CELL = re.compile(r"\S+(?: \S+)*")
KEY_LEVELS = 3


def parse_lines(text: str) -> list[str]:
    """Drops the padding, which depends on the width of volatile values."""
    return [" ".join(line.split()) for line in text.splitlines()]


def parse_json(text: str):
    """Parses one value, or one on each line. Any other text is returned as it is."""
    try:
        return json.loads(text)
    except json.JSONDecodeError:
        try:
            return {"json lines": [json.loads(line) for line in text.splitlines()]} if text else ""
        except json.JSONDecodeError:
            return text


def list_types(value, path: str):
    yield path, "number" if type(value) in (int, float) else type(value).__name__
    if isinstance(value, list) and path not in (".troubles", ".unknown"):
        for item in value:
            yield from list_types(item, path + "[]")
    elif isinstance(value, dict) and path != ".counts" and path.count(".") < KEY_LEVELS:
        for key, member in value.items():
            yield from list_types(member, f"{path}.{key}")


def parse_keys(text: str) -> dict:
    """Keeps the paths and types of a JSON object's upper levels. The problems and their counts depend on the machine, and are left out."""
    return dict(list_types(json.loads(text), ""))


def parse_fields(text: str) -> list[dict]:
    """Parses the records of `scontrol show`."""
    return [dict(re.findall(r"(?<!\S)([A-Z][\w/:]*)=(\S*)", record)) for record in text.split("\n\n") if record.strip()]


def parse_tables(text: str) -> dict:
    """Parses the tables of `mesos`, and skips the prose around them. A cell belongs to the heading that it overlaps most."""
    tables, headings = [], []
    for line in text.splitlines():
        cells = list(CELL.finditer(line))
        if len(cells) < 2:
            headings = []
        elif headings:
            tables[-1]["rows"].append({find_heading(headings, cell): cell[0] for cell in cells})
        elif line.isupper():
            headings = cells
            tables.append({"columns": [cell[0] for cell in cells], "rows": []})
    return {str(number): table for number, table in enumerate(tables, 1)}


def find_heading(headings: list[re.Match], cell: re.Match) -> str:
    return max(headings, key=lambda heading: min(heading.end(), cell.end()) - max(heading.start(), cell.start()))[0]


PARSERS = {"json": parse_json, "keys": parse_keys, "lines": parse_lines, "fields": parse_fields, "table": parse_tables}
