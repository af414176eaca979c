# SPDX-License-Identifier: Apache-2.0
"""Whatever users of the last release could name still exists: flags, commands, routes, calls, metrics, messages and library functions.

No release is built here. The list is in releases/, and git has the release's .proto files and headers.
"""

import glob
import os
import re
import subprocess

import pytest

import harness
import released
from harness import ROOT
from lib import interface


@pytest.fixture(scope="module")
def today():
    return interface.describe(harness.BIN, os.path.join(harness.BUILD, "src", "tools", "libmesos", "libmesos.so.1"), ROOT)


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    directory = str(tmp_path_factory.mktemp("source"))
    archive = released.git("archive", released.COMMIT, "proto", "src/*libmesos/mesos/*")
    assert archive.returncode == 0, "%s Try `git fetch --unshallow`." % archive.stderr.decode()
    subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)
    return directory


def test_names(today):
    promised = interface.read_list(released.COMMIT)
    assert {"flag", "command", "route"} <= {line.split()[0] for line in promised}
    missing = promised - today - interface.read_list("superseded")
    assert not missing, "\n".join(sorted(missing))


def test_no_exception_is_stale(today):
    assert interface.read_list("superseded") <= interface.read_list(released.COMMIT) - today


def test_the_former_name_of_an_option_of_sacct():
    sacct = os.path.join(harness.BIN, "slurm", "sacct")
    assert interface.read_output(sacct, "--account=x", "--version").startswith("slurm")
    with pytest.raises(subprocess.CalledProcessError):
        interface.read_output(sacct, "--acount=x", "--version")


def respell(value):
    """The same value in other words, as /flags shows it."""
    for pattern, factor, unit in ((r"(\d+)secs", 1000, "ms"), (r"(\d+)mins", 60, "secs"), (r"(\d+)hrs", 60, "mins"),
                                  (r"(\d+)days", 24, "hrs"), (r"(\d+)weeks", 7, "days"), (r"(\d+)GB", 1024, "MB"),
                                  (r"(\d+)MB", 1024, "KB"), (r"(\d+)KB", 1024, "B")):
        found = re.fullmatch(pattern, value)
        if found:
            return "%d%s" % (int(found[1]) * factor, unit)
    return {"true": "1", "false": "0"}.get(value, value)


def test_values_of_flags(cluster):
    """Each default of the release is accepted in other units, and means what it meant."""
    lines = "\n".join(line for line in interface.read_list(released.COMMIT) - interface.read_list("superseded"))
    for program, start in ("mesos-master", cluster.start_master), ("mesos-agent", cluster.start_agent):
        flags = dict(re.findall(r"^default %s (\w+)=(.*)" % program, lines, re.M))
        given = {name: respell(value) for name, value in flags.items()}
        assert sum(given[name] != flags[name] for name in flags) > 15
        shown = start(**given).get("/flags").json()["flags"]
        assert {name: shown.get(name) for name in flags} == flags


def test_messages(source):
    """Those of all APIs, between master and agent, and of what is stored: each field has its number and type."""
    old, new = interface.read_protocol(source), interface.read_protocol(ROOT)
    assert len(old) > 300
    del old["marathon.GroupVersion"]["rolled_back_to"]  # as the release notes say
    assert [(message, name, field, new.get(message, {}).get(name)) for message, fields in old.items()
            for name, field in fields.items() if new.get(message, {}).get(name) != field] == []


def test_headers_of_the_library(source):
    """Each declaration stands there word for word, so that old programs can be compiled again, and run without that."""
    def declarations(folder, header):
        text = subprocess.run(["cc", "-E", "-P", "-x", "c", "-I", folder, "-"], input="#include <mesos/%s>\n" % header,
                              check=True, capture_output=True, encoding="utf-8").stdout
        ends, depth, found = 0, 0, set()
        for at, letter in enumerate(text):
            depth += {"{": 1, "}": -1}.get(letter, 0)
            if letter == ";" and depth == 0:
                found.add(" ".join(text[ends:at].split()))
                ends = at + 1
        return found

    former, = glob.glob(source + "/src/**/libmesos", recursive=True)
    for header in os.listdir(os.path.join(former, "mesos")):
        old, new = (declarations(folder, header) for folder in (former, os.path.join(ROOT, "src", "tools", "libmesos")))
        assert len(old) > 10 and old - new == set(), header
