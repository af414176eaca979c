# SPDX-License-Identifier: Apache-2.0
"""Which combinations of a task's state, source and reason Mesos 1.11 has, and the test here that drives each, or why
none does. test_task_reasons.py holds this against proto/mesos.proto and against the tests; compat.py prints it.
"""

import collections
import os
import re

from harness import ROOT

# `driver`: file below tests/, "::", function; or `why` there is none. `reason` may be None.
Row = collections.namedtuple("Row", "state source reason cause driver why")

HERE = "system/test_task_reasons.py::"
SYSTEM = "system/test_"
AGENT = "unit/agent/test_"


def enumeration(name):
    """The names of an enumeration of proto/mesos.proto."""
    with open(os.path.join(ROOT, "proto", "mesos.proto"), encoding="utf-8") as file:
        body = re.search(r"enum %s \{(.*?)\}" % name, file.read(), re.S).group(1)
    return re.findall(r"^\s*(\w+) = \d+;", body, re.M)


def rows(source, lines):
    for states, reason, cause, driver, *why in lines:
        for state in states.split("/"):
            yield Row("TASK_" + state, "SOURCE_" + source, "REASON_" + reason if reason else None, cause, driver,
                      why[0] if why else None)


SAYS = HERE + "test_an_executor_may_say_it"
AWAY = HERE + "test_agent_is_away_and_comes_back"

ROWS = [
    *rows("MASTER", [
        ("STAGING/RUNNING/UNREACHABLE/GONE/GONE_BY_OPERATOR/UNKNOWN/LOST", "RECONCILIATION",
         "the answer to RECONCILE", AWAY),
        ("UNREACHABLE/LOST", "AGENT_REMOVED", "the agent stopped responding, or left the cluster", AWAY),
        ("GONE_BY_OPERATOR", "AGENT_REMOVED_BY_OPERATOR", "the agent is marked gone", AWAY),
        ("RUNNING", "AGENT_REREGISTERED", "the agent of an unreachable task came back", AWAY),
        ("DROPPED/LOST", "INVALID_OFFERS", "ACCEPT names an offer that is not valid",
         SYSTEM + "bad_input_calls.py::test_unknown_offer"),
        ("ERROR", "TASK_INVALID", "the task is not valid", SYSTEM + "bad_input_calls.py::check_error"),
        ("ERROR", "TASK_GROUP_INVALID", "the group, or one of its tasks, is not valid",
         HERE + "test_group_that_is_no_good"),
        ("KILLED", "FRAMEWORK_REMOVED", "the framework is torn down; operators see it",
         HERE + "test_framework_is_removed"),
        ("LOST", "AGENT_DISCONNECTED", "the agent disconnects, and the framework does not checkpoint",
         SYSTEM + "breaks.py::test_agent_that_stays_away"),
        ("DROPPED", "AGENT_DISCONNECTED", "the agent disconnects while an ACCEPT is being authorized", None,
         "authorization is immediate, and a disconnect rescinds the offers, so the reason is INVALID_OFFERS"),
        ("DROPPED", "AGENT_REMOVED", "the agent is removed while an ACCEPT is being authorized", None,
         "authorization is immediate, and removal rescinds the offers, so the reason is INVALID_OFFERS"),
        ("ERROR", "TASK_UNAUTHORIZED", "the framework may not launch the task",
         SYSTEM + "authorization.py::test_frameworks"),
        ("ERROR", "TASK_GROUP_UNAUTHORIZED", "the framework may not launch the group",
         SYSTEM + "authorization.py::test_task_groups"),
        ("LOST", "MASTER_DISCONNECTED", "a task is launched through the v0 driver while it has no master", None,
         "Mesos' v0 driver generates this update itself; the master never sends it"),
    ]),
    *rows("AGENT", [
        ("DROPPED/LOST", "RECONCILIATION", "the master knows a task that never reached the agent",
         HERE + "test_task_that_never_reached_its_agent"),
        ("KILLED", "TASK_KILLED_DURING_LAUNCH", "the task is killed before it reaches its executor", AWAY),
        ("FAILED", "EXECUTOR_TERMINATED", "the task's executor ended", SYSTEM + "agent.py::test_executor_is_killed"),
        ("LOST", "EXECUTOR_TERMINATED", "the executor ended before the task reached it",
         AGENT + "agent_group.c::test_dropped_as_a_whole"),
        ("DROPPED", "EXECUTOR_TERMINATED", "the task's user does not exist on the agent",
         SYSTEM + "client_habits.py::test_a_task_of_an_unknown_user_never_was"),
        ("FAILED", "EXECUTOR_REGISTRATION_TIMEOUT", "the executor never subscribes",
         SYSTEM + "bad_input_executor.py::test_it_never_subscribes"),
        ("GONE/LOST", "EXECUTOR_REREGISTRATION_TIMEOUT", "the executor does not reconnect to a restarted agent",
         HERE + "test_executors_after_the_agent_restarted"),
        ("DROPPED/LOST", "AGENT_RESTARTED", "the executor reconnected but does not know the task",
         HERE + "test_executors_after_the_agent_restarted"),
        ("GONE/LOST", "CONTAINER_UPDATE_FAILED", "the task's resources cannot be added to the container",
         HERE + "test_container_that_cannot_be_updated"),
        ("FAILED", "CONTAINER_LAUNCH_FAILED", "the container cannot be started",
         SYSTEM + "full_disk.py::test_an_agent_where_nothing_starts"),
        ("LOST", "CONTAINER_LAUNCH_FAILED", "the task arrived while the agent could not start tasks",
         AGENT + "agent_master.c::test_no_task_can_be_started"),
        ("FAILED", "CONTAINER_LIMITATION_MEMORY", "the container ran out of memory",
         AGENT + "agent.c::test_memory_limit_is_told"),
        ("GONE/LOST", "CONTAINER_PREEMPTED", "the QoS controller takes revocable resources back",
         SYSTEM + "allocator.py::test_revocable_resources_are_offered_and_taken_back"),
        ("KILLED/LOST", "AGENT_DRAINING", "the task had not reached its executor when the drain began, or arrived later",
         AGENT + "drain.c::test_queued_tasks_and_new_ones"),
        ("DROPPED", "RESOURCES_UNKNOWN", "the task uses resources from an operation that never reached the agent",
         AGENT + "operations.c::test_volume_in_a_container"),
        ("DROPPED/LOST", "TASK_INVALID", "a command task has the same id as a running executor",
         HERE + "test_name_of_an_executor_that_runs"),
        ("DROPPED/LOST", "GC_ERROR", "the task has limits that the agent's isolators cannot enforce (as in Mesos; "
         "garbage collection itself cannot fail a task)", SYSTEM + "limits.py::test_an_agent_that_cannot_limit"),
        ("DROPPED", "INVALID_OFFERS", "resources of a resource provider are of an older version", None,
         "there are no resource providers yet"),
        ("FAILED", "CONTAINER_LIMITATION", "the task listens on a port that it was not given",
         SYSTEM + "networks.py::test_a_container_listens_on_a_port_that_it_has_not"),
        ("FAILED", "CONTAINER_LIMITATION_DISK", "the sandbox or a volume exceeds the task's disk resource",
         SYSTEM + "isolators.py::test_a_sandbox_beyond_its_disk"),
        ("FAILED", "IO_SWITCHBOARD_EXITED", "the process that serves its terminal ended", None,
         "Meseta has no such process; the agent serves sessions itself"),
    ]),
    *rows("EXECUTOR", [
        ("STARTING/RUNNING/KILLING/FINISHED/FAILED/KILLED/ERROR/LOST/DROPPED/GONE", None,
         "the executor decides", SAYS),
        ("RUNNING", "TASK_CHECK_STATUS_UPDATED", "the result of the task's check changed",
         SYSTEM + "checks.py::test_command_check"),
        ("RUNNING", "TASK_HEALTH_CHECK_STATUS_UPDATED", "the task's health changed",
         SYSTEM + "checks.py::test_health_comes_and_goes"),
        ("KILLED", "AGENT_DRAINING", "the agent is drained",
         SYSTEM + "operator_agents.py::test_a_drained_agent_is_empty_and_can_come_back"),
        ("KILLING", "AGENT_DRAINING", "the agent is drained", AGENT + "drain.c::test_updates_say_why"),
        ("GONE_BY_OPERATOR", "AGENT_DRAINING", "the agent is drained with mark_gone",
         SYSTEM + "operator_agents.py::test_drained_and_gone"),
        # Any executor may say any reason; so all of them make the way at least once.
        *(("FAILED", name.replace("REASON_", "", 1), cause, SAYS) for name, cause in [
            (name, {"REASON_COMMAND_EXECUTOR_FAILED": "Mesos itself does not use it",
                    "REASON_EXECUTOR_UNREGISTERED": "Mesos itself does not use it",
                    "REASON_INVALID_FRAMEWORKID": "Mesos itself does not use it",
                    "REASON_AGENT_UNKNOWN": "Mesos itself does not use it",
                    "REASON_TASK_UNKNOWN": "Mesos itself does not use it",
                    "REASON_CONTAINER_LAUNCH_FAILED": "a container of a pod cannot be started",
                    "REASON_CONTAINER_LIMITATION_MEMORY": "a container of a pod ran out of memory",
                    "REASON_MAX_COMPLETION_TIME_REACHED": "the task's max_completion_time passed"}.get(
                        name, "an executor of its own says so")) for name in enumeration("Reason")]),
    ]),
]


def write_section():
    """The section of docs/reference/compatibility.md."""
    lines = ["\n## Task states and reasons\n\n",
             "These tables list each combination of source, state and reason that Mesos has.\n"
             "A custom executor may also send any other reason.\n"]
    sources = {}
    for row in ROWS:
        if row.cause != "an executor of its own says so":
            when = row.cause if row.driver else "%s (not in Meseta: %s)" % (row.cause, row.why)
            sources.setdefault(row.source, {}).setdefault((row.reason, when), []).append("`%s`" % row.state)
    for source, cases in sources.items():
        lines.append("\n| state from `%s` | reason | when |\n|---|---|---|\n" % source)
        lines += ["| %s | %s | %s |\n" % (", ".join(states), "`%s`" % reason if reason else "–", when)
                  for (reason, when), states in cases.items()]
    return "".join(lines)
