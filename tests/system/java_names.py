# SPDX-License-Identifier: Apache-2.0
"""Which native methods of Mesos' Java library the tests call, for docs/reference/compatibility.md.
A JVM looks for a native method when it is first called, and says so when asked: what no line tells of was not called, or not found."""

import collections
import glob
import os
import re
import tempfile

import harness
import java
import test_jvm
import test_jvm_state
import zookeeper


def drive(programs):
    """The tests of Mesos' Java library, each in a cluster of its own."""
    version = java.NEWEST
    drives = [lambda c, m: test_jvm.test_every_call(c, m, programs, version),
              lambda c, m: test_jvm.test_an_executor_outlives_its_agent(c, m, programs, version)]
    drives += [lambda c, m: test_jvm.test_abort(c, m, c.start_agent(m), programs, version)]
    drives += [lambda c, m, old=old: test_jvm.test_the_v1_api(c, m, c.start_agent(m), programs, version, old) for old in (True, False)]
    for play_one in drives:
        cluster = harness.Cluster()
        try:
            play_one(cluster, cluster.start_master())
        finally:
            cluster.close()
    cluster = harness.Cluster()
    ensemble = zookeeper.ZooKeeper()
    try:
        for test in (test_jvm_state.test_a_log_in_zookeeper, test_jvm_state.test_variables, test_jvm_state.test_variables_beside_a_log):
            test(cluster, programs, ensemble, version)
        for test in (test_jvm_state.test_a_log_of_one_s_own, test_jvm_state.test_variables_of_one_s_own):
            test(cluster, programs, ensemble)
        for test in (test_jvm_state.test_a_log_in_a_file, test_jvm_state.test_variables_in_a_file):
            test(cluster, programs, version)
    finally:
        cluster.close()
        ensemble.close()


def play():
    """The names, as java.find_natives has them."""
    found = collections.Counter()
    with tempfile.TemporaryDirectory() as directory:
        drive(java.Programs(directory, ["-Xlog:jni+resolve=debug:file=%s/natives-%%p" % directory]))
        for path in glob.glob(os.path.join(directory, "natives-*")):
            with open(path, encoding="utf-8") as log:
                # Overloaded methods have a line each.
                found |= collections.Counter(re.findall(r"Dynamic-linking native method org\.apache\.mesos\.(\S+) ", log.read()))
    natives = [name for name, *_ in java.find_natives(java.NEWEST)]
    overloads = collections.Counter(name.partition("(")[0] for name in natives)
    called = collections.Counter()
    for name, count in found.items():
        called[".".join(name.split(".")[-2:])] += count
    return {name for name in natives if called[name.partition("(")[0]] >= overloads[name.partition("(")[0]]}
