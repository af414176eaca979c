# SPDX-License-Identifier: Apache-2.0
"""Jobs whose agent the master removes start again soon, but only when their former attempt has ended."""

import os
import signal

import pytest

from harness import wait_for
from lib.cron_jobs import make_job, post
from lib.files import lines
from runs import act, elements, submit

# The first attempt takes three seconds to save its place.
SAVING = """test -e {0} && echo again >>{0} && exit
trap 'sleep 3; echo saved >>{0}; exit 1' TERM; echo begun >{0}; while :; do sleep 0.1; done"""
SOAKED = [pytest.param(*case, marks=pytest.mark.soak) for case in [("down", False), ("gone", True), ("leaves", True)]]


@pytest.mark.parametrize("how, is_away", [("down", True), ("gone", False), *SOAKED])
def test_a_new_attempt_follows_the_former_one(secure, how, is_away):
    secure.start(services=True, people=("ada",))
    service, agent, folder = secure.service, secure.agent, secure.cluster.path("work")
    os.mkdir(folder)
    os.chmod(folder, 0o777)
    files = [folder + "/" + name for name in ("requeued", "by-hand", "defined")]
    grace = {"taskKillGracePeriodSeconds": 4}
    requeued = submit(service, SAVING.format(files[0]), grace, requeue=True)
    by_hand = submit(service, SAVING.format(files[1]), grace)
    post(service, "/v1/jobs", make_job("defined", SAVING.format(files[2]), restart={"policy": "ON_FAILURE"}, **grace))
    post(service, "/v1/jobs/defined/runs")
    wait_for(lambda: all(lines(file) for file in files), 30, "the first attempts")
    wait_for(lambda: all("started" in elements(service, number)[0] for number in (requeued, by_hand)), 30, "the news of that")
    agent_id = secure.leader.get("/slaves").json()["slaves"][0]["id"]
    spare = secure.join("agent")
    spare.start_door()
    spare.start_agent(hostname="spare")
    if is_away:
        service.kill()
    if how == "down":
        secure.mesos("ada", "maintenance", "schedule", agent_id)
        secure.mesos("ada", "maintenance", "start", agent_id, "--yes", "--now")
    elif how == "gone":
        secure.mesos("ada", "agent", "gone", agent_id, "--yes")
    else:
        agent.process.send_signal(signal.SIGUSR1)
        wait_for(lambda: len(secure.leader.get("/slaves").json()["slaves"]) == 1, 30, "the agent to leave")
    if is_away:
        service.start()
    wait_for(lambda: elements(service, by_hand)[0]["state"] == "NODE_FAIL", 30, "the end of the job")
    act(service, by_hand, "requeue")
    if not is_away:  # the wait outlasts a restart
        service.kill()
        service.start()
    wait_for(lambda: all(len(lines(file)) == 3 for file in files), 30, "the second attempts")
    assert [lines(file) for file in files] == [["begun", "saved", "again"]] * 3
