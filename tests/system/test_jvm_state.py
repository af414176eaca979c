# SPDX-License-Identifier: Apache-2.0
"""Mesos' Java library: variables and logs, in ZooKeeper and in files, and that each native method of each jar has its function."""

import os
import shutil
import subprocess

import pytest

import java
import zookeeper
from harness import BUILD, wait_for
from raw_protobuf import decode, encode

pytestmark = [
    pytest.mark.skipif("asan" in os.path.basename(BUILD), reason="a JVM does not load a library with sanitizers"),
]


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    assert shutil.which("javac"), "a JDK is missing; ./dev test-all installs default-jdk-headless"
    return java.Programs(str(tmp_path_factory.mktemp("java")))


@pytest.fixture
def zk():
    ensemble = zookeeper.ZooKeeper()
    yield ensemble
    ensemble.close()


@pytest.mark.parametrize("version", sorted(java.PROTOBUF))
def test_every_native_method_has_its_function(version):
    text = subprocess.run(["nm", "-D", "--defined-only", java.LIBRARY], check=True, capture_output=True, encoding="ascii").stdout
    symbols = {line.split()[2].partition("@")[0] for line in text.splitlines()}
    natives = java.find_natives(version)
    assert len(natives) > 80
    assert [name for name, *symbols_of_it in natives if not symbols & set(symbols_of_it)] == []
    # The JVM takes a short name for whichever method of that name comes: overloaded ones need long names.
    shorts = [short for _, short, _ in natives]
    assert [short for short in shorts if shorts.count(short) > 1 and short in symbols] == []


def use_variables(state):
    """What every kind of State does."""
    assert state.call("names") == "[]"
    assert state.call("get", "jobs") == "''"
    assert state.call("set", "jobs", "eins, zwei ✓") == "'eins, zwei ✓'"
    assert state.call("get", "jobs") == "'eins, zwei ✓'"
    assert state.call("race", "jobs") == "'first' null false"
    assert state.call("get", "jobs") == "'first'"
    assert state.call("set", "other") == "''"
    assert state.call("names") == "[jobs, other]"
    assert state.call("expunge", "other") == "true"
    assert state.call("expunge", "other") == "false"
    assert state.call("numbers", "old") == " ".join(
        value + "truefalsefalse" for value in ("Variable", "Variable", "Itr", "Boolean"))
    assert state.call("future", "jobs") == "true false false, true false false, true false false, true false false"


@pytest.mark.parametrize("version", ["0.28.2", "1.11.0"])
def test_variables(cluster, programs, zk, version):
    state = java.Framework(cluster, programs, zk.servers, version, more=[], program="Variables", second="/chronos/state")
    use_variables(state)
    assert state.call("large", "jobs") == "java.util.concurrent.ExecutionException: Serialized data is too big (> 1 MB)"

    # The znodes are Mesos' own: what it stored is found, and the other way round.
    with zookeeper.Client(zk.nodes[0].port) as client:
        entry = decode(client.get("/chronos/state/jobs")[0])
        assert entry[1] == [b"jobs"] and len(entry[2][0]) == 16 and entry[3] == [b"first"]
        client.create("/chronos/state/old", encode([(1, "old"), (2, b"\1" * 16), (3, "of Mesos")]))
    assert state.call("get", "old") == "'of Mesos'"
    assert state.call("set", "old", "ours") == "'ours'"

    assert state.call("openEach", zk.servers) == "falsefalse"
    zk.nodes[0].kill()
    assert state.call("soon").startswith("java.util.concurrent.TimeoutException")
    state.ask("set", "jobs", "later")
    zk.nodes[0].start()
    assert state.wait("= set", 60) == "= set 'later'"
    state.end()


def test_variables_of_one_s_own(cluster, programs, zk):
    """With a credential others may read them, and change nothing."""
    state = java.Framework(cluster, programs, zk.servers, more=["me:secret"], program="Variables", second="/private")
    assert state.call("set", "key", "mine") == "'mine'"
    state.end()
    other = java.Framework(cluster, programs, zk.servers, program="Variables", second="/private")
    assert other.call("get", "key") == "'mine'"
    assert other.call("set", "key", "theirs").startswith("java.util.concurrent.ExecutionException: Failed to store a variable")
    other.end()


@pytest.mark.parametrize("version", sorted(java.PROTOBUF))
def test_variables_in_a_file(cluster, programs, version):
    """LevelDBState: what was stored is there after a kill, and for one process at a time."""
    path = cluster.path("state")

    def start():
        return java.Framework(cluster, programs, "file", version, program="Variables", second=path)

    state = start()
    use_variables(state)
    assert state.call("large", "large") == str(2 << 20)
    assert state.call("set", "jobs", "kept") == "'kept'"
    assert "Another process has it open" in start().wait("closed")
    state.process.kill()
    state.process.wait()
    state = start()
    assert state.call("get", "jobs") == "'kept'"
    assert state.call("names") == "[jobs, large]"
    state.end()


def test_a_leveldb_of_mesos_is_refused(cluster, programs):
    """Its variables would seem to be gone."""
    path = cluster.path("state")
    os.makedirs(path)
    with open(os.path.join(path, "CURRENT"), "w", encoding="ascii") as file:
        file.write("MANIFEST-000002\n")
    for program in ("Variables", "Logs"):
        framework = java.Framework(cluster, programs, "file", program=program, second=path)
        assert framework.wait("closed") == "closed java.lang.IllegalArgumentException: %s has a LevelDB database of Apache " \
            "Mesos, which this library does not read. Name another path to begin anew" % path
        framework.end()


@pytest.mark.parametrize("version", ["0.28.2", "1.11.0"])
def test_variables_beside_a_log(cluster, programs, zk, version):
    """LogState, which several processes may have open."""
    def start():
        return java.Framework(cluster, programs, "log", version, program="Variables", second=zk.servers,
                              more=["/replicas/", cluster.path("none")])

    one, two = start(), start()
    use_variables(one)
    assert two.call("get", "jobs") == "'first'"
    assert two.call("set", "jobs", "second") == "'second'"
    assert one.call("get", "jobs") == "'second'"
    one.end()
    two.end()


# ---- logs ----

LOST = "org.apache.mesos.Log$WriterFailedException: Exclusive write promise lost"
BAD_RANGE = "org.apache.mesos.Log$OperationFailedException: Bad read range (%s)"


def open_log(cluster, programs, where, second, version=java.NEWEST, more=()):
    log = java.Framework(cluster, programs, where, version, program="Logs", second=second, more=more)
    assert log.wait("open") == "open"
    return log


def use_log(log):
    """Positions, ranges, truncation and replaced writers, as Mesos has them."""
    assert (log.call("beginning"), log.call("ending"), log.call("read", "0", "0")) == ("0", "0", "")
    log.call("writer", "one")
    assert [log.call("append", "one", text) for text in ("a", "b", "ü")] == ["1", "2", "3"]
    assert log.call("read", "0", "3") == "1:a 2:b 3:ü"
    assert log.call("read", "2", "2") == "2:b"
    assert log.call("readEach", "1", "3") == "1:a 2:b 3:ü"
    assert log.call("read", "2", "4") == BAD_RANGE % "past end of log"
    assert log.call("read", "3", "2") == BAD_RANGE % "to < from"
    assert log.call("truncate", "one", "3") == "4"  # which takes a position itself
    assert (log.call("beginning"), log.call("ending")) == ("3", "4")
    for last in ("2", "3"):
        assert log.call("read", "2", last) == BAD_RANGE % "truncated position"
    assert log.call("read", "3", "4") == "3:ü"
    assert log.call("truncate", "one", "1") == "5"
    assert log.call("beginning") == "3"
    assert log.call("truncate", "one", "9") == "org.apache.mesos.Log$WriterFailedException: Bad truncation (past end of log)"
    assert log.call("appendNothing", "one").startswith("java.lang.NullPointerException")
    log.call("writer", "two")
    assert log.call("append", "one", "late") == LOST
    assert log.call("append", "two", "c") == "6"
    assert log.call("append", "one", "late") == LOST
    assert log.call("truncate", "one", "4") == LOST
    assert log.call("read", "3", "6") == log.call("readEach", "3", "6") == "3:ü 6:c"
    log.call("writer", "never", "0")
    assert log.call("append", "never", "x") == "org.apache.mesos.Log$WriterFailedException: No election has been performed"
    assert log.call("appendLarge", "two", "1000000") == "7"
    assert log.call("read", "7", "7") == "7:1000000 bytes"


@pytest.mark.parametrize("version", sorted(java.PROTOBUF))
def test_a_log_in_a_file(cluster, programs, version):
    log = open_log(cluster, programs, "file", cluster.path("log"), version)
    use_log(log)
    assert log.call("catchup") == ("7" if version in ("1.8.0", "1.11.0") else "ABSENT")
    assert log.call("replicas", cluster.path("other")).startswith(
        "java.lang.UnsupportedOperationException: libmesos does not speak with replicas of a log.")
    log.end()
    log = open_log(cluster, programs, "file", cluster.path("log"), version)
    assert log.call("read", "3", "6") == "3:ü 6:c"
    log.end()


@pytest.mark.parametrize("version", ["0.28.2", "1.11.0"])
def test_a_log_in_zookeeper(cluster, programs, zk, version):
    log = open_log(cluster, programs, zk.servers, "/aurora/replicated-log", version)
    use_log(log)
    assert log.call("appendLarge", "two", "2000000") == \
        "org.apache.mesos.Log$WriterFailedException: An entry of 2000000 bytes is more than ZooKeeper takes (1 MB)"
    assert log.call("append", "two", "d") == "8"

    assert log.call("openEach", zk.servers, cluster.path("log")) == "0"

    # Another process reads it, and takes it over.
    other = open_log(cluster, programs, zk.servers, "/aurora/replicated-log", version)
    assert other.call("read", "8", "8") == "8:d"
    other.call("writer", "three")
    assert other.call("append", "three", "e") == "9"
    assert log.call("append", "two", "late") == LOST
    assert log.call("read", "8", "9") == "8:d 9:e"

    # What is truncated goes from ZooKeeper, too.
    assert other.call("truncate", "three", "9") == "10"
    with zookeeper.Client(zk.nodes[0].port) as client:
        wait_for(lambda: client.children("/aurora/replicated-log/log") == ["%020d" % 9])

    # A writer that did not hear whether its entry was written may not go on.
    zk.nodes[0].kill()
    assert other.call("appendSoon", "three", "f").startswith("java.util.concurrent.TimeoutException: Timed out while")
    assert other.call("append", "three", "g") == LOST
    other.ask("writer", "four")
    zk.nodes[0].start()
    other.wait("= writer", 60)
    other.call("writer", "five", "12")  # an election gives up after 5 s, and ZooKeeper may take longer to start
    assert int(other.call("append", "five", "h")) in (11, 12)
    log.end()
    other.end()


def test_an_append_whose_answer_is_lost(cluster, programs, zk):
    """It is found to be there, and is not written twice."""
    proxy = zookeeper.Proxy(zk.nodes[0].port)
    try:
        log = open_log(cluster, programs, "127.0.0.1:%d" % proxy.port, "/log")
        log.call("writer", "one")
        for position, loses in enumerate(("answer", "request", "answer"), 1):
            proxy.loses = loses
            assert log.call("append", "one", loses) == str(position)
        assert proxy.lost == 3
        proxy.loses = "answer"
        log.call("writer", "two")
        assert log.call("append", "two", "last") == "4"
        assert log.call("read", "1", "4") == "1:answer 2:request 3:answer 4:last"
        log.end()
    finally:
        proxy.close()


@pytest.mark.parametrize("is_shared", [False, True])
def test_a_killed_writer_loses_nothing(cluster, programs, zk, is_shared):
    """kill -9 in the midst of appending: what was acknowledged is there, and at most one entry more."""
    place = (zk.servers, "/log") if is_shared else ("file", cluster.path("log"))
    expected = []
    for _ in range(3):
        log = open_log(cluster, programs, *place)
        end = int(log.call("ending"))
        if expected:
            assert len(expected) <= end <= len(expected) + 1
            entries = log.call("read", "1", str(end)).split(" ")
            assert log.call("readEach", "1", str(end)).split(" ") == entries
            texts = [" ".join(entries[i:i + 2]) for i in range(0, len(entries), 2)]
            assert texts[:len(expected)] == expected
            expected = texts
        log.call("writer", "one")
        log.ask("flood", "one")
        for _ in range(100):
            _, position, _, number = log.wait("appended").split()
            expected.append("%s:entry %s" % (position, number))
        log.process.kill()
        log.process.wait()
        for line in iter(log.queue.get, None):
            if line.startswith("appended ") and len(line.split()) == 4 and line.split()[3]:
                expected.append("%s:entry %s" % (line.split()[1], line.split()[3]))


def test_a_log_of_one_s_own(cluster, programs, zk):
    log = open_log(cluster, programs, zk.servers, "/private", more=["me:secret"])
    log.call("writer", "one")
    assert log.call("append", "one", "mine") == "1"
    other = open_log(cluster, programs, zk.servers, "/private")
    assert other.call("read", "1", "1") == "1:mine"
    other.call("writer", "two")
    assert other.call("append", "two", "x") == "org.apache.mesos.Log$WriterFailedException: No election has been performed"
    assert log.call("append", "one", "mine") == "2"
    log.end()
    other.end()
