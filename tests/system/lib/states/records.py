# SPDX-License-Identifier: Apache-2.0
"""Reads the records of a store's file, and finds the kinds of records that the source knows."""

import contextlib
import json
import pathlib
import re
import shutil
import sqlite3
import tempfile

from google.protobuf import empty_pb2, message, unknown_fields

from harness import ROOT


def read_file(path: pathlib.Path) -> dict[str, bytes]:
    """SQLite changes the files of a killed daemon, so this reads copies."""
    with tempfile.TemporaryDirectory() as directory:
        for part in path.parent.glob(path.name + "*"):
            shutil.copy(part, directory)
        with contextlib.closing(sqlite3.connect(f"{directory}/{path.name}")) as db:
            return dict(db.execute("SELECT key, CAST(value AS BLOB) FROM entries"))


def decode(value: bytes):
    """Returns JSON as it is, and protobuf's fields by their numbers, so that a comparison can allow added members."""
    with contextlib.suppress(ValueError):
        return json.loads(value)
    with contextlib.suppress(message.DecodeError):
        fields: dict[str, list] = {}
        for field in unknown_fields.UnknownFieldSet(empty_pb2.Empty.FromString(value)):
            if not isinstance(field.data, (bytes, int)):  # No message has groups, so this is a text.
                break
            fields.setdefault(str(field.field_number), []).append(field.data if isinstance(field.data, int) else decode_text(field.data))
        else:
            return fields
    return value.decode("latin-1")


def decode_text(value: bytes):
    return text if (text := value.decode("latin-1")).isprintable() and text.isascii() else decode(value)


def read_source(path: str) -> str:
    return pathlib.Path(ROOT, path).read_text(encoding="utf-8")


def list_kinds() -> dict[str, set[str]]:
    """Maps each store to the fixed beginnings of its keys. The .proto files list theirs in their heads."""
    def list_in_head(*paths: str) -> set[str]:
        heads = "".join(read_source(path).split("\nsyntax")[0] for path in paths)
        rows = re.findall(r"^//   ([^\s,]+(?:, [^\s,]+)*)", heads, re.MULTILINE)
        return {re.match(r"[a-z]+(/[a-z]+)?", key)[0] for row in rows for key in row.split(", ")}

    service = {prefix for path in pathlib.Path(ROOT, "src/core/marathon").rglob("*.c")
               for prefix in re.findall(r'stored_kind \w+ = \{\s*\.prefix = "([^"]+)"', path.read_text(encoding="utf-8"))}
    service |= set(re.findall(r'KEY_ENTRY "(\w+)"', read_source("src/daemons/marathond/packages.c")))
    return {"registry": list_in_head("proto/registry.proto", "proto/access.proto"), "agent": list_in_head("proto/checkpoint.proto"),
            "group": list_in_head("src/core/group/log.c"), "service": service}
