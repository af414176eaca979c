# SPDX-License-Identifier: Apache-2.0
"""What all parts need of their task: the options, the log, and the way to fail."""

from __future__ import annotations

import contextlib
import os
import pathlib
import socket
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping
from typing import Any, NoReturn

ENV = os.environ
Json = dict[str, Any]


def log(text: object) -> None:
    print(time.strftime("%Y-%m-%d %H:%M:%S"), text, file=sys.stderr, flush=True)


def write(path: str, text: str) -> None:
    pathlib.Path(path).write_text(text, encoding="utf-8")


def fail(text: str) -> NoReturn:
    write("mesos-failure.txt", text)
    sys.exit(text)


def join(host: str, port: int | str) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def listen(port: int) -> socket.socket:
    is_6 = ":" in ENV["ADDRESS"]
    family = socket.AF_INET6 if is_6 else socket.AF_INET
    return socket.create_server((ENV["ADDRESS"], port), family=family, backlog=4096, dualstack_ipv6=is_6)


@contextlib.contextmanager
def private_files(files: Mapping[str, bytes]) -> Iterator[pathlib.Path]:
    """A directory in memory with these files. Keys stay out of the sandbox, which the API shows and which outlasts the task."""
    with tempfile.TemporaryDirectory(prefix="mesos-haproxy-", dir="/dev/shm") as directory:
        for name, content in files.items():
            path = pathlib.Path(directory, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
        yield pathlib.Path(directory)
