# SPDX-License-Identifier: Apache-2.0
"""A secure cluster with the defaults of `mesos cluster init`, whose nodes have what Meseta's package installs."""

import itertools
import pathlib
import pwd
import re

import pytest

import cli
import netns
from harness import ROOT, wait_for

NEEDS_NAMESPACES = pytest.mark.skipif(not netns.is_possible(), reason="needs root and network namespaces")
# Tasks look for the membership directory where the package has it.
AT_THE_USUAL_PLACE = 'mount -t tmpfs -o mode=755 tmpfs /var/lib && mount --bind --mkdir "$0" /var/lib/mesos-member && exec "$@"'


def run_hub():
    """A fixture `hub`: a network namespace for the test, since the defaults name fixed ports."""
    with netns.Network() as network:
        yield network


def add_package_users(secure):
    """Adds the accounts of packaging/package-users, which this machine may have already."""
    names = re.search(r"for name in (.*); do", pathlib.Path(ROOT, "packaging/package-users").read_text(encoding="ascii")).group(1).split()
    known = {entry.pw_name: entry.pw_uid for entry in pwd.getpwall()}
    free = (uid for uid in itertools.count(800) if uid not in known.values())
    with open(secure.cluster.path("passwd"), "a", encoding="utf-8") as file:
        file.writelines(f"{name}:x:{uid}:{uid}::/nonexistent:/usr/sbin/nologin\n" for name, uid in zip(names, free, strict=False)
                        if name not in known)


def found(secure):
    """Starts the master and the service of m1. Returns `mesos`, as its admin runs it."""
    add_package_users(secure)
    first = secure.init("--with-defaults")
    first.start_door()
    first.start_master()
    secure.masters.wait_leader()
    wait_for(first.launch_service().serves, 30, "the service")
    return cli.Cli(secure.cluster, prefix=secure.prefix, MESOS_MEMBERSHIP=first.folder)


def add_agent(secure, address, resources):
    """`address` is on loopback."""
    node = secure.join("agent", address=address)
    node.start_door()
    return node.start_agent(ip=address, hostname=address, resources=resources,
                            prefix=[*secure.prefix, "sh", "-c", AT_THE_USUAL_PLACE, node.folder])
