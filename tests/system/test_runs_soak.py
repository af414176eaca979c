# SPDX-License-Identifier: Apache-2.0
"""A large array while service, master and agents are killed: no element is lost, and none runs twice."""

import collections
import os
import random
import time

import pytest

from harness import wait_for
from marathon_service import Marathon
from runs import submit


def read_status(pid):
    """Returns its private memory in bytes, and its processor time in seconds."""
    with open("/proc/%d/status" % pid, encoding="utf-8") as status, open("/proc/%d/stat" % pid, encoding="utf-8") as stat:
        memory = next(int(line.split()[1]) * 1024 for line in status if line.startswith("RssAnon"))
        return memory, sum(map(int, stat.read().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


def run_array(cluster, count, kills, cpus):
    seed = int(os.environ.get("MESETA_SEED", random.randrange(1 << 32)))
    chance = random.Random(seed)
    print("MESETA_SEED=%d" % seed)
    master = cluster.start_master(registry="replicated_log")
    # A slow machine must not look like a dead executor, and the sandboxes must not fill its disk.
    agents = [cluster.start_agent(resources="cpus:%d;mem:4096" % cpus, executor_reregistration_timeout="15secs", gc_delay="30secs")
              for _ in range(2)]
    service = Marathon(cluster, master).start()
    memory, processor, began = read_status(service.process.pid)[0], 0, time.monotonic()
    # The shell's own commands start no process, so this costs what `true` does.
    number = submit(service, "echo $MESOS_JOB_INDEX >> $RAN", {"cpus": 1, "env": {"RAN": cluster.path("ran")}}, array="1-%d" % count)
    path = "/v1/runs/%d" % number

    def wait_until(ended):
        def count_ended():
            counts = service.get(path)["counts"]
            return count - sum(counts.get(state, 0) for state in ("PENDING", "RUNNING", "COMPLETING"))
        while (seen := count_ended()) < ended:
            wait_for(lambda: time.sleep(0.05) or count_ended() > seen, 90, "progress after %d elements" % seen)

    for at in range(kills):
        wait_until(count * (at + 1) // (kills + 1))
        time.sleep(chance.random() * 0.05)
        victim = (service, master, chance.choice(agents))[at % 3]
        if victim is service:
            processor += read_status(service.process.pid)[1]
        victim.kill()
        victim.start()
        if victim is not service:
            victim.wait_serving()
    wait_until(count)
    seconds = time.monotonic() - began
    memory_after, processor_after = read_status(service.process.pid)

    with open(cluster.path("ran"), encoding="utf-8") as ran:
        times = collections.Counter(map(int, ran))
    others = service.get(path + "?embed=elements&state=FAILED,CANCELLED,TIMEOUT,OUT_OF_MEMORY,NODE_FAIL")["elements"]
    assert [(one, times[one["index"]]) for one in others] == []
    assert {index: times[index] for index in range(1, count + 1) if times[index] != 1} == {}
    print("%d elements, %d kills: %.1f s. Per element: %.2f ms, %.2f ms of the service's processor time, %.0f bytes of its memory "
          "(growth of RssAnon, with all caches)" % (count, kills, seconds, seconds * 1000 / count,
                                                    (processor + processor_after) * 1000 / count, (memory_after - memory) / count))


def test_array_over_kills(cluster):
    run_array(cluster, 200, 3, 4)


@pytest.mark.soak
def test_large_array_over_kills(cluster):
    run_array(cluster, int(os.environ.get("MESETA_ELEMENTS", 100000)), int(os.environ.get("MESETA_KILLS", 30)), 16)
