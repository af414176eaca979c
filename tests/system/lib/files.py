# SPDX-License-Identifier: Apache-2.0
"""Reads and changes the files that tasks and daemons write."""

import glob
import json
import os

from harness import wait_for_text


def read_pid(path):
    wait_for_text(path, "\n", 30)
    with open(path, encoding="ascii") as file:
        return int(file.read())


def read_all(folder):
    files = {}
    for path in glob.glob(folder + "/**", recursive=True):
        if os.path.isfile(path):
            with open(path, "rb") as file:
                files[os.path.relpath(path, folder)] = file.read()
    return files


def output(cluster, agent, scheduler, task_id, name="stdout"):
    with open(os.path.join(cluster.sandbox(agent, scheduler.framework_id, task_id), name), encoding="utf-8") as file:
        return file.read()


def lines(path):
    try:
        with open(path, encoding="utf-8") as file:
            return file.read().split()
    except FileNotFoundError:
        return []


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def change_json(path, **changes):
    changed = {**json.loads(read(path)), **changes}
    with open(path, "w", encoding="utf-8") as file:
        json.dump(changed, file)
    return changed
