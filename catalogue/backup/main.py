# SPDX-License-Identifier: Apache-2.0
"""The loop: take requests from mesos-marathon, hand them and the due rounds to threads, and report."""

from __future__ import annotations

import os
import pathlib
import sys
import time
from concurrent.futures import Future, ThreadPoolExecutor
from typing import NoReturn

import cluster
import requested
import restores
from process import Failure, Json, log
from repository import open_repository, read_time
from rounds import OVERDUE_S, Rounds

PATH = "/v2/backups/task"
REPORT_S, SLACK_S = 15, 10
# Only a definition this new creates a repository. Later, a missing repository is a lost one, and a new one would hide that.
CREATION_S = 600
OWN_MEMBERS = ("cluster", "path", "others")  # of a snapshot; the API does not show them


class Task:
    def __init__(self) -> None:
        self.rounds = Rounds(cluster.ask_service(PATH + "?report=true").get("report", {}), self.is_awaited)
        self.round: Future[Json] | None = None  # the scheduled one
        self.open: Json = {}  # the service's open requests, by id
        self.work: dict[str, Future[Json]] = {}  # by the request's id
        self.saves: list[tuple[Json, Future[Json]]] = []  # the open requests to save, and their work
        readers = ThreadPoolExecutor(2)
        self.threads = {"save": ThreadPoolExecutor(1), "restore": ThreadPoolExecutor(1), "list": readers, "find": readers}
        self.reported: object = None
        self.reported_at = 0.0

    def is_awaited(self, by_owner: bool) -> bool:
        """Whether an owner's request to save, or else an admin's, waits for the scheduled round's thread."""
        return any(not work.done() and ("user" in request) == by_owner for request, work in self.saves)

    def serve(self, key: str, request: Json) -> Json:
        if request["action"] == "save" and "user" not in request:
            result = self.rounds.run(is_asked=True, name=request.get("volume"))
        elif key in self.open:
            result = (requested if request["action"] == "save" else restores).serve(request)
        else:
            return {"error": "The request was given up"}
        shown = [{name: one[name] for name in one if name not in OWN_MEMBERS} for one in result.get("snapshots", [])]
        return {**result, "snapshots": shown}

    def take_requests(self) -> None:
        self.open = cluster.ask_service(PATH)
        self.work = {key: work for key, work in self.work.items() if key in self.open}
        for key, request in self.open.items():
            request["action"] = request["action"].lower()
            if key not in self.work:
                self.work[key] = self.threads[request["action"]].submit(self.serve, key, request)
        self.saves = [(request, self.work[key]) for key, request in self.open.items() if request["action"] == "save"]

    def start_round(self) -> None:
        if self.round is not None and self.round.done():
            self.round.result()  # an unforeseen exception ends the task
            self.round = None
        if self.round is None and time.time() >= self.rounds.due_at:
            self.round = self.threads["save"].submit(self.rounds.run)

    def report(self) -> None:
        results = {key: work.result() for key, work in self.work.items() if work.done()}
        state = problems, saved_at = self.rounds.problems, self.rounds.saved_at
        if not results and state == self.reported and time.monotonic() < self.reported_at + REPORT_S:
            return
        report: Json = {"app": os.environ["MARATHON_APP_ID"], "problems": list(problems.values()), "savedAt": saved_at, "results": results}
        if saved_at:
            report["overdueInSeconds"] = min(saved_at.values()) + OVERDUE_S + SLACK_S - time.time()
        cluster.ask_service(PATH, report)
        self.reported, self.reported_at = state, time.monotonic()

    def check_start(self) -> None:
        """A failure here ends the task, and so an installation."""
        self.report()  # the service refuses a second installation
        try:
            with open_repository(may_create=time.time() < read_time(os.environ["MARATHON_APP_VERSION"]) + CREATION_S):
                pathlib.Path("ready").touch()
        except Failure as failure:
            self.rounds.note(failure)
            self.report()
            raise

    def run(self) -> NoReturn:
        last = ""
        while True:
            self.start_round()
            try:
                self.take_requests()
                self.report()
                last = ""
            except Failure as failure:
                if str(failure) != last:
                    log(failure)
                last = str(failure)
            time.sleep(0.5)


def main() -> None:
    try:
        task = Task()
        task.check_start()
        task.run()
    except Exception as error:
        pathlib.Path("mesos-failure.txt").write_text(str(error) if isinstance(error, Failure) else repr(error))
        if not isinstance(error, Failure):
            sys.excepthook(*sys.exc_info())
        os._exit(1)  # sys.exit would wait for the threads


main()
