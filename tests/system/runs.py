# SPDX-License-Identifier: Apache-2.0
"""A client of /v1/runs."""

from harness import wait_for


def submit(service, cmd=None, run=None, **fields):
    """Returns the run's number."""
    run = {"cpus": 0.1, "mem": 16, **({"cmd": cmd} if cmd else {}), **(run or {})}
    answer = service.ask("POST", "/v1/runs", {"run": run, **fields})
    assert answer.status == 201, answer.text
    return answer.json()["number"]


def act(service, number, action, **body):
    answer = service.ask("POST", "/v1/runs/%s/actions/%s" % (number, action), body)
    assert answer.status == 200, answer.text
    return answer.json()["changed"]


def elements(service, number):
    found, start = [], 0
    while start is not None:
        page = service.get("/v1/runs/%s?embed=elements&limit=10000&from=%d" % (number, start))
        found += page["elements"]
        start = page.get("next")
    return found


def wait_ended(service, number, timeout=30):
    """Returns its elements."""
    wait_for(lambda: "ended" in service.get("/v1/runs/%d" % number), timeout, "the end of run %d" % number)
    return elements(service, number)
