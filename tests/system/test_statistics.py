# SPDX-License-Identifier: Apache-2.0
"""Measuring the usage of containers must not hold up the agent."""

from harness import make_task, wait_for


def count_reads(agent):
    """The read calls of the loop's thread, and of all others."""
    def read(path):
        with open(path, encoding="ascii") as file:
            return int(dict(line.split(": ") for line in file)["syscr"])
    loop = read("/proc/%d/task/%d/io" % (agent.pid, agent.pid))
    return loop, read("/proc/%d/io" % agent.pid) - loop


def test_one_walk_on_a_thread_serves_all_containers(agent, scheduler):
    """Each task has two processes of its own, and one of them has left its session."""
    tasks = [make_task("setsid sleep 1000 & exec sleep 1000", cpus=0.01, mem=8) for _ in range(11)]
    large = make_task("setsid sh -c 'x=$(head -c 30000000 /dev/zero | tr \"\\0\" x); sleep 1000; true' & wait", task_id="large")
    scheduler.launch(scheduler.take_offer(), tasks + [large])
    for task in tasks + [large]:
        scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING", 30)

    def find_memory():
        return {c["executor_id"]: c["statistics"]["mem_rss_bytes"] for c in agent.get("/monitor/statistics").json()}

    wait_for(lambda: (used := find_memory()).pop("large") > max(used.values()) + 25e6 > 25e6, 30, "the large one's memory")
    processes = 4 * 12  # at least, on this machine
    for path, body in ("/metrics", None), ("/monitor/statistics", None), ("/containers", None), ("/api/v1", {"type": "GET_CONTAINERS"}):
        loop, others = count_reads(agent)
        answer = agent.post(path, body) if body else agent.get(path)
        assert answer.text.count("mem_rss_bytes") == 12 or path == "/metrics"
        assert count_reads(agent)[0] - loop < processes <= count_reads(agent)[1] - others
