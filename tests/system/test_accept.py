# SPDX-License-Identifier: Apache-2.0
"""An ACCEPT with something bad in it starts the rest, and its offer comes back."""

from harness import make_task, scalar, wait_for
from marathon_service import Marathon
from proxy import Proxy

MB = 1024 * 1024


def test_bad_tasks_beside_good_ones(cluster, master, agent):
    scheduler = cluster.scheduler(master)
    labels = {"labels": [{"key": "k", "value": "v" * 5 * MB}]}
    bad = [make_task("true", labels=labels), make_task("true", resources=[scalar("cpus", 0.001)] * 1001), make_task("true", cpus=99),
           make_task("true", task_id="x" * 256)]
    # The master takes these two, and the agent cannot start them.
    doomed = [make_task({"value": "true", "user": "no-such-user"}), make_task("true #" + "x" * MB)]
    good = [make_task("true"), make_task("true")]
    scheduler.launch(scheduler.wait_offer(), [good[0], *bad, *doomed, good[1]], refuse_seconds=0)
    ends = {task["name"]: scheduler.wait_end(task["name"])["state"] for task in bad + doomed + good}
    assert [ends[task["name"]] for task in bad + good] == ["TASK_ERROR"] * 4 + ["TASK_FINISHED"] * 2
    assert "TASK_FINISHED" not in [ends[task["name"]] for task in doomed]
    scheduler.take_offer(lambda offer: [one["scalar"]["value"] for one in offer["resources"] if one["name"] == "cpus"] == [2])


class Spoiler(Proxy):
    """Makes the first call that launches a task unreadable: the command claims to be longer than it is."""

    is_done = False

    def _forward(self, one, other, is_clients):
        spoiler = self

        class Source:
            shutdown = one.shutdown

            @staticmethod
            def recv(size):
                data = one.recv(size)
                if spoiler.is_done or b"\x0asleep 1000" not in data:
                    return data
                spoiler.is_done = True
                return data.replace(b"\x0asleep 1000", b"\xff" * 11)

        super()._forward(Source, other, is_clients)


def test_the_service_gets_over_a_refusal(cluster, master, agent):
    proxy = Spoiler(master.address)
    try:
        marathon = Marathon(cluster, master, master_flag=proxy.address).start()
        marathon.change("POST", "/v2/apps", {"id": "/a", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32}, 201)
        wait_for(lambda: "The master refused a call ACCEPT (400)" in marathon.read_log(), what="the refusal in the log")
        marathon.kill()
    finally:
        proxy.close()
