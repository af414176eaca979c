# SPDX-License-Identifier: Apache-2.0
"""For docs/reference/compatibility.md: which messages of the old wire are exchanged while its tests pass."""

import glob
import signal

import harness
import old_wire
import test_old_wire as tests

MISSING = {
    "SubmitSchedulerRequest": "used only by the earliest versions of Mesos",
    "AuthenticationErrorMessage": "all failures are reported with AuthenticationFailedMessage",
}
WITH_AGENT = [
    tests.test_a_task_from_offer_to_end, tests.test_the_messages_of_older_drivers, tests.test_the_same_driver_again,
    tests.test_messages_between_scheduler_and_executor,
]
ALONE = [tests.test_one_driver_after_another, tests.test_one_that_goes_may_come_back]


def run(test, *arguments):
    """Whether it passed."""
    try:
        test(*arguments)
    except AssertionError:
        return False
    return True


def play():
    """Names by kind."""
    schedulers, executors, complaints = set(), set(), []

    def on_cluster(play_there):
        cluster = harness.Cluster()
        made = []

        def make(**options):
            made.append(old_wire.Scheduler(cluster.masters[0].address, **options))
            return made[-1]

        try:
            if play_there(cluster, make):
                for driver in made:
                    schedulers.update(driver.sent + driver.names())
                for agent in cluster.agents:
                    agent.stop(signal.SIGUSR1)  # which ends the executors
                for path in glob.glob(cluster.path("agent-*", "work", "slaves", "*", "frameworks", "*", "executors", "*", "runs",
                                                   "*", "seen")):
                    with open(path, encoding="utf-8") as file:
                        executors.update(file.read().split())
        finally:
            for driver in made:
                driver.close()
            complaints.extend(cluster.close())

    for test in WITH_AGENT:
        on_cluster(lambda cluster, make, t=test: run(t, cluster.start_master(), cluster.start_agent(), make))
    for test in ALONE:
        on_cluster(lambda cluster, make, t=test: run(t, cluster.start_master(), make))
    on_cluster(lambda cluster, make: run(tests.test_an_old_executor_outlives_its_agent, cluster, cluster.start_master(),
                                         cluster.start_agent()))
    for test in tests.test_what_gets_lost, tests.test_logging_in:
        on_cluster(lambda cluster, make, t=test: run(t, cluster, make))
    assert not complaints, complaints
    return {"messages.schedulers": schedulers, "messages.executors": executors}
