# SPDX-License-Identifier: Apache-2.0
"""Defines and posts the service's scheduled jobs."""



def make_job(name, command, **run):
    return {"id": name, "run": {"cmd": command, "cpus": 0.1, "mem": 32, "disk": 0, **run}}


def post(marathon, path, body=None, status=201):
    answer = marathon.ask("POST", path, body)
    assert answer.status == status, answer.text
    return answer.json() if answer.text else None
