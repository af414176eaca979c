# SPDX-License-Identifier: Apache-2.0
"""Changes and measures running tasks. tests/unit/marathon/test_run_update.c has the rules of the service."""

import base64

from harness import make_task, wait_for, wait_for_text

# It holds 30 MB, uses half a second of processor time, and says so.
BUSY = """python3 -c '
import time
held = b"x" * 30000000
while time.process_time() < 0.5: pass
open("used", "w").write("all")
time.sleep(100)'"""


def ask_executor(scheduler, status, text):
    """Returns the answer. Messages may get lost, so it asks until there is one."""
    def ask():
        scheduler.call("MESSAGE", agent_id=status["agent_id"], executor_id=status["task_id"], data=base64.b64encode(text.encode()).decode())
        try:
            return base64.b64decode(scheduler.wait("MESSAGE", timeout=3)["message"]["data"]).decode()
        except AssertionError:
            return None
    return wait_for(ask, 20, "the executor's answer")


def test_an_executor_takes_a_new_limit_and_tells_its_use(cluster, agent, scheduler):
    task = make_task(BUSY, mem=128, max_completion_time={"nanoseconds": 1000 * 10**9})
    scheduler.launch(scheduler.take_offer(), [task])
    status = scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    sandbox = cluster.sandbox(agent, scheduler.framework_id, task["task_id"]["value"])
    assert ask_executor(scheduler, status, "limit") == "limit 1000"
    assert ask_executor(scheduler, status, "limit 0") == "limit 0"
    wait_for_text(sandbox + "/mesos-time-limit.txt", "0\n")
    wait_for_text(sandbox + "/used", "all", 30)
    word, cpu_ms, mem_kib, max_mem_kib = ask_executor(scheduler, status, "use").split()
    assert word == "use" and int(cpu_ms) >= 450 and int(mem_kib) > 29000 and int(max_mem_kib) > 29000
    assert ask_executor(scheduler, status, "limit 1") == "limit 1"
    assert scheduler.wait_end(task["task_id"]["value"])["reason"] == "REASON_MAX_COMPLETION_TIME_REACHED"
