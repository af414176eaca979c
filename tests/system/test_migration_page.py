# SPDX-License-Identifier: Apache-2.0
"""The pages on migration: their commands exist. docs/reference/mesos-api.md: its table of clients."""

import json
import os
import re
import subprocess

import harness


def read(*path):
    with open(os.path.join(harness.ROOT, *path), encoding="utf-8") as file:
        return file.read()


def read_help(*words):
    return subprocess.run([os.path.join(harness.BIN, words[0]), *words[1:], "--help"], capture_output=True, text=True, check=True).stdout


def test_the_page_has_only_flags_that_exist():
    page = read("docs/mesos/migration.md") + read("docs/mesos/takeover.md")
    helps = {"mesos move": read_help("mesos", "move"), "mesos-master": read_help("mesos-master")}
    used = [(program, flag) for program, rest in re.findall(r"(mesos move|mesos-master)((?: --[\w=-]+)+)", page)
            for flag in re.findall(r"--([\w-]+)", rest)]
    assert {program for program, _ in used} == set(helps)
    assert [(program, flag) for program, flag in used if not re.search(r"--(\[no-\])?%s\b" % flag, helps[program])] == []


def test_clients_have_the_versions_that_are_tried():
    packages = "".join(read("tests", name + ".txt") for name in ("requirements", "pymesos", "toil", "clients", "dcos"))
    packages += read("tests", "system", "fetch-official")
    installed = dict(re.findall(r"([\w-]+)==([\w.]+)", packages))
    installed.update(json.loads(read("tests", "system", "node", "package.json"))["dependencies"])
    page = read("docs/reference/mesos-api.md")
    table = page[page.index("| client |"):]
    shown = dict(re.findall(r"([\w-]+) (\d+\.\d+\.\d+)", table))
    assert shown.pop("mesos-go")  # Debian's, whichever it has
    assert shown.items() <= installed.items()
    assert {"pymesos", "avmesos", "mesoshttp", "toil", "mesos-framework", "dcoscli", "marathon-cli"} == set(shown)
