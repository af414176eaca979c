# SPDX-License-Identifier: Apache-2.0
"""A framework on Apache Mesos' own libmesos, in Python 2.7: the package mesos.scheduler. It does what it reads, a line of JSON
each, and writes what it is told in the same way. LOGIN is "principal:secret". official_scheduler.py PACKAGES MASTER IMPLICIT-ACKNOWLEDGEMENTS [FRAMEWORK-ID]"""

from __future__ import print_function

import json
import os
import site
import sys
import threading

site.addsitedir(sys.argv.pop(1))

from mesos.interface import Scheduler, mesos_pb2  # noqa: E402
from mesos.scheduler import MesosSchedulerDriver  # noqa: E402

LOCK = threading.Lock()


def say(what, **fields):
    with LOCK:
        print(json.dumps(dict(fields, what=what)))
        sys.stdout.flush()


class Framework(Scheduler):
    def __init__(self):
        self.offers = {}

    def registered(self, driver, framework_id, master):
        say("registered", id=framework_id.value, master=master.pid)

    def reregistered(self, driver, master):
        say("reregistered", master=master.pid)

    def disconnected(self, driver):
        say("disconnected")

    def resourceOffers(self, driver, offers):
        for offer in offers:
            self.offers[offer.id.value] = offer
            say("offer", id=offer.id.value, agent=offer.slave_id.value, cpus=sum(
                r.scalar.value for r in offer.resources if r.name == "cpus"))

    def offerRescinded(self, driver, offer_id):
        say("rescinded", id=offer_id.value)

    def statusUpdate(self, driver, status):
        say("update", task=status.task_id.value, state=mesos_pb2.TaskState.Name(status.state),
            reason=mesos_pb2.TaskStatus.Reason.Name(status.reason) if status.HasField("reason") else None,
            message=status.message, has_uuid=status.HasField("uuid"))
        if not IS_IMPLICIT:
            driver.acknowledgeStatusUpdate(status)

    def frameworkMessage(self, driver, executor_id, agent_id, message):
        say("message", executor=executor_id.value, agent=agent_id.value, data=message)

    def slaveLost(self, driver, agent_id):
        say("agent lost", agent=agent_id.value)

    def executorLost(self, driver, executor_id, agent_id, status):
        say("executor lost", executor=executor_id.value, agent=agent_id.value, status=status)

    def error(self, driver, message):
        say("error", message=message)


def make_task(offer, task_id, command=None, executor=None, data=None):
    task = mesos_pb2.TaskInfo()
    task.name = task.task_id.value = task_id
    task.slave_id.value = offer.slave_id.value
    for name, amount in ("cpus", 0.1), ("mem", 32):
        resource = task.resources.add(name=name, type=mesos_pb2.Value.SCALAR)
        resource.scalar.value = amount
    if executor is not None:
        task.executor.executor_id.value = "official"
        task.executor.command.value = executor
    else:
        task.command.value = command
    if data is not None:
        task.data = data.encode()
    return task


def act(driver, framework, order):
    what = order.pop("do")
    if what == "launch":
        offer = framework.offers.pop(order.pop("offer"))
        filters = mesos_pb2.Filters()
        filters.refuse_seconds = 0
        return driver.launchTasks([offer.id], [make_task(offer, **task) for task in order["tasks"]], filters)
    if what == "decline":
        return driver.declineOffer(framework.offers.pop(order["offer"]).id, mesos_pb2.Filters(refuse_seconds=0))
    if what == "kill":
        return driver.killTask(mesos_pb2.TaskID(value=order["task"]))
    if what == "reconcile":
        tasks = [mesos_pb2.TaskStatus(task_id=mesos_pb2.TaskID(value=task), state=mesos_pb2.TASK_RUNNING)
                 for task in order["tasks"]]
        return driver.reconcileTasks(tasks)
    if what == "send":
        return driver.sendFrameworkMessage(mesos_pb2.ExecutorID(value=order["executor"]),
                                           mesos_pb2.SlaveID(value=order["agent"]), order["data"].encode())
    if what == "stop":
        return driver.stop(order.get("failover", False))
    return getattr(driver, what)()  # reviveOffers, suppressOffers, abort


IS_IMPLICIT = sys.argv[2] == "true"


def main():
    info = mesos_pb2.FrameworkInfo(user="root", name="official", failover_timeout=60.0, checkpoint="CHECKPOINT" in os.environ)
    if len(sys.argv) > 3:
        info.id.value = sys.argv[3]
    framework = Framework()
    login = os.environ.get("LOGIN", "").split(":")
    credential = [mesos_pb2.Credential(principal=login[0], secret=login[1])] if len(login) == 2 else []
    driver = MesosSchedulerDriver(framework, info, sys.argv[1], IS_IMPLICIT, *credential)
    driver.start()
    for line in iter(sys.stdin.readline, ""):
        order = json.loads(line)
        name = order["do"]
        say("did", order=name, status=mesos_pb2.Status.Name(act(driver, framework, order)))
        if name == "stop":
            break
    driver.join()
    say("joined")


main()
