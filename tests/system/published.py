#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Gives published definitions to mesos-marathon, and tells which it refuses and which change when they are read and put back.

    tests/system/published.py DEFINITIONS [--save=RESULT] [--against=EARLIER_RESULT]

DEFINITIONS is a JSON list of [name, kind, definition], perhaps packed with xz. The kinds are app, job and chronos. Entries without an id
are fragments, and are skipped. MESETA_BUILD chooses the build. Nothing is launched or downloaded, because the cluster has no agent.
The exit status is 1 if a definition changes, or is refused though the earlier result has it as taken. It is also 1 if the JSON schema
refuses one that is taken without a warning. `make .venv-openapi/.ready` fetches the validator.
"""

import argparse
import json
import lzma
import sys
import urllib.parse

import harness
from lib import openapi_tools
from marathon_service import Marathon

# What the definitions assume of DC/OS.
FLAGS = {"mesos_role": "slave_public", "default_network_name": "dcos", "enable_features": "gpu_resources"}


def path_of(root, name):
    return root + "/" + urllib.parse.quote(name.strip("/"))


def try_service(marathon, root, definition):
    """For an app, a pod or a group. Returns the refusal, the warnings, and whether it stayed the same."""
    answer = marathon.ask("POST", root, definition)
    if answer.status != 201:
        return answer.text, [], True
    path = path_of(root, definition["id"])

    def versions():
        return [one["version"] for one in marathon.get("/v2/apps")["apps"] + marathon.get("/v2/pods")]

    def is_no_change(body, query=""):
        return marathon.ask("PUT", path + "?force=true" + query, body).status == 200 and versions() == before

    before, shown = versions(), marathon.get(path)
    shown = shown["app"] if root == "/v2/apps" else shown
    is_same = is_no_change(shown) and is_no_change(shown, "&partialUpdate=false") and is_no_change(definition, "&partialUpdate=false")
    marathon.ask("DELETE", "/v2/groups/?force=true")
    harness.wait_for(lambda: not marathon.get("/v2/deployments"))
    return None, answer.json().get("warnings", []), is_same


def try_job(marathon, definition):
    answer = marathon.ask("POST", "/v1/scheduled-jobs", definition)
    if answer.status != 201:
        return answer.text, [], True
    warning = answer.headers.get("Warning")
    path = path_of("/v1/scheduled-jobs", definition["id"])
    shown = marathon.get(path)
    is_same = marathon.ask("PUT", path, shown).status == 200 and marathon.get(path)["run"] == shown["run"]
    marathon.ask("DELETE", path + "?stopCurrentJobRuns=true")
    return None, [warning] if warning else [], is_same


def try_chronos(marathon, definition):
    target = "/v1/scheduler/dependency" if definition.get("parents") else "/v1/scheduler/iso8601"
    for parent in definition.get("parents", []):
        marathon.ask("POST", "/v1/scheduler/iso8601", {"name": parent, "command": "true", "schedule": "R/2100-01-01T00:00:00Z/P1D"})
    answer = marathon.ask("POST", target, definition)
    if answer.status != 204:
        return answer.text, [], True
    warning = answer.headers.get("Warning")
    path = path_of("/v1/scheduler/job", definition["name"])
    shown = marathon.get(path)
    is_same = marathon.ask("POST", target, shown).status == 204 and marathon.get(path) == shown
    marathon.ask("DELETE", path)
    return None, [warning] if warning else [], is_same


def name_schema(kind, definition):
    if kind != "app":
        return kind
    return "pod" if "containers" in definition else "group" if {"apps", "groups"} & set(definition) else "app"


def try_one(marathon, kind, definition):
    if kind != "app":
        return (try_job if kind == "job" else try_chronos)(marathon, definition)
    return try_service(marathon, "/v2/%ss" % name_schema(kind, definition), definition)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("definitions")
    parser.add_argument("--save")
    parser.add_argument("--against")
    words = parser.parse_args()
    with (lzma.open if words.definitions.endswith(".xz") else open)(words.definitions, "rb") as file:
        entries = [entry for entry in json.load(file) if isinstance(entry[2], dict) and ("name" if entry[1] == "chronos" else "id") in entry[2]]
    taken, faults = [], 0
    complaints = openapi_tools.validate([(name_schema(kind, definition), definition) for _, kind, definition in entries])
    quiet = 0
    cluster = harness.Cluster()
    try:
        marathon = Marathon(cluster, cluster.start_master(), **FLAGS).start()
        for (name, kind, definition), complaint in zip(entries, complaints, strict=True):
            refusal, warnings, is_same = try_one(marathon, kind, definition)
            for warning in warnings:
                print("warning  %s: %s" % (name, warning))
            if refusal:
                print("refused  %s: %s" % (name, refusal))
            else:
                taken.append(name)
            quiet += not refusal and not warnings
            if complaint and not refusal and not warnings:
                print("schema   %s: %s" % (name, complaint))
                faults += 1
            if not is_same:
                print("changes  " + name)
                faults += 1
    finally:
        cluster.close()
    if words.save:
        with open(words.save, "w", encoding="utf-8") as file:
            json.dump(taken, file)
    if words.against:
        with open(words.against, encoding="utf-8") as file:
            for name in sorted(set(json.load(file)) - set(taken)):
                print("was taken  " + name)
                faults += 1
    print("%d of %d are taken, %d without a warning; %d faults" % (len(taken), len(entries), quiet, faults))
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
