#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Walks Marathon's calls, events and fields (marathon_surface.json) over a running mesos-marathon.

    tests/system/marathon_table.py          says what differs from the table
    tests/system/marathon_table.py --turn   takes the word 'missing' from all rows that work now, and writes the table anew
"""

import copy
import json
import os
import re
import signal
import sys
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

import harness  # noqa: E402
import leftovers  # noqa: E402
from harness import open_connection, wait_for  # noqa: E402
from marathon_service import Marathon  # noqa: E402

PATH = os.path.join(HERE, "marathon_surface.json")
ABSENT = object()
WORKS, DIFFERS, MISSING = "works", "differs", "not yet"

with open(PATH, encoding="utf-8") as table_file:
    TABLE = json.load(table_file)


def name_of(kind, row):
    """What a row is called on the page."""
    if kind == "calls":
        return row["call"] + (" (%s)" % row["with"] if "with" in row else "")
    if kind == "forms":
        return json.dumps(row["given"])
    return row[kind[:-1]]


def find(json_value, path):
    """What lies at "apps.0.id", or ABSENT."""
    for part in path.split("."):
        if isinstance(json_value, list) and part.isdigit() and int(part) < len(json_value):
            json_value = json_value[int(part)]
        elif isinstance(json_value, dict) and part in json_value:
            json_value = json_value[part]
        else:
            return ABSENT
    return json_value


def put(json_value, path, value):
    """Makes `value` lie there; what is above it is made, too."""
    parts = path.split(".")
    for part, following in zip(parts, parts[1:]):
        key = int(part) if isinstance(json_value, list) else part
        if isinstance(json_value, list) and key == len(json_value):
            json_value.append({})
        elif isinstance(json_value, dict) and key not in json_value:
            json_value[key] = [] if following.isdigit() else {}
        json_value = json_value[key]
    json_value[int(parts[-1]) if isinstance(json_value, list) else parts[-1]] = value


def expect(what, found, wanted):
    """`null` stands for what is not there."""
    if (found is not ABSENT or wanted is not None) and found != wanted:
        raise AssertionError("%s is %s, not %s" % (what, "not there" if found is ABSENT else json.dumps(found),
                                                   json.dumps(wanted)))


class Listener:
    """/v2/events, read by a thread: of each type the event with the most fields."""

    def __init__(self, marathon):
        self.connection = open_connection(marathon.address, 600)
        self.connection.request("GET", "/v2/events", headers={"Accept": "text/event-stream"})
        self.answer = self.connection.getresponse()
        self.seen = {}
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        try:
            for line in self.answer:
                if line.startswith(b"data: "):
                    event = json.loads(line[6:])
                    if len(event) > len(self.seen.get(event["eventType"], {})):
                        self.seen[event["eventType"]] = event
        except (OSError, ValueError, AttributeError):
            pass


class Walk:
    """One service, and what was found: (kind, number of the row) -> None or what is wrong."""

    def __init__(self, marathon, master, agent):
        self.marathon = marathon
        self.master = master
        self.agent = agent
        self.saved = {"address": marathon.address}
        self.found = {}

    def fill(self, value):
        if isinstance(value, str):
            return re.sub(r"{(\w+)}", lambda match: self.saved.get(match.group(1), match.group(0)), value)
        if isinstance(value, list):
            return [self.fill(one) for one in value]
        if isinstance(value, dict):
            return {key: self.fill(one) for key, one in value.items()}
        return value

    def call(self, row):
        method, path = row["call"].split(" ", 1)
        answer = self.marathon.ask(method, self.fill(row.get("ask", path)), self.fill(row.get("body")),
                                   headers=row.get("headers"))
        expect("the status", answer.status, row["status"])
        if "text" in row:
            expect("the body", answer.text, row["text"])
        for header in row.get("sends", []):
            assert header in answer.headers, "there is no header %s" % header
        body = answer.json() if "has" in row or "is" in row or "save" in row else None
        for wanted in row.get("has", []):
            assert find(body, wanted) is not ABSENT, "there is no %s" % wanted
        for where, wanted in row.get("is", {}).items():
            expect(where, find(body, where), self.fill(wanted))
        for key, where in row.get("save", {}).items():
            self.saved[key] = find(body, where)
        if row.get("wait"):
            self.marathon.wait_done(answer.headers["Marathon-Deployment-Id"])
        if "settle" in row:
            gone = self.saved.get("task")
            wait_for(lambda: [t["state"] for t in self.marathon.tasks(row["settle"][1:]) if t["id"] != gone] == ["TASK_RUNNING"],
                     what="another task")

    def event(self, row, seen):
        event = wait_for(lambda: seen.get(row["event"]), 2, "the event") if "missing" not in row else seen.get(row["event"])
        assert event is not None, "it never came"
        for field in row["fields"] + ["timestamp"]:
            assert field in event, "it has no %s" % field

    def show(self, definition):
        """The definition as the service shows it."""
        answer = self.marathon.ask("PUT", "/v2/apps/t/field?partialUpdate=false&force=true", definition)
        assert answer.status in (200, 201), "%d: %s" % (answer.status, answer.text)
        return self.marathon.get("/v2/apps/t/field")["app"]

    def field(self, row):
        base = {"cmd": "true", "instances": 0, **copy.deepcopy(row.get("with", {}))}
        for name in row.get("without", []):
            base.pop(name, None)
        has_default = not row.get("needed") and "cmd" not in row.get("without", []) and row["field"] != "instances"
        if has_default and row["field"] not in ("cmd", "fetch.0.uri", "container.docker.image", "healthChecks.0.command.value",
                                                "container.volumes.0.hostPath"):
            found = find(self.show(base), row["field"])
            if row.get("assigned"):
                assert isinstance(found, int) and found > 0, "it is not assigned"
            else:
                expect("the default", found, row.get("default"))
        if "value" in row:
            put(base, row["field"], row["value"])
            expect("what is shown", find(self.show(base), row["field"]), row["value"])

    def form(self, row):
        shown = self.show({"cmd": "true", "instances": 0, **row["given"]})
        for where, wanted in row["shown"].items():
            expect(where, find(shown, where), wanted)

    def walk(self, kind, check):
        for number, row in enumerate(TABLE[kind]):
            deadline = time.monotonic() + (20 * harness.PATIENCE if "patient" in row else 0)
            while True:
                try:
                    check(row)
                    self.found[kind, number] = None
                except (AssertionError, LookupError, OSError, TypeError, ValueError) as error:
                    self.found[kind, number] = str(error).split("\n", maxsplit=1)[0] or type(error).__name__
                if self.found[kind, number] is None or time.monotonic() > deadline:
                    break
                time.sleep(0.1)

    def lose_a_task(self):
        """One is given up while its agent is away, and ended when that comes back."""
        self.marathon.change("POST", "/v2/apps", {"id": "/t/lost", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "unreachableStrategy": {
            "inactiveAfterSeconds": 0, "expungeAfterSeconds": 0}}, 201)
        self.agent.process.send_signal(signal.SIGSTOP)
        try:
            wait_for(lambda: not self.marathon.tasks("t/lost"), 60, "the task to be given up")
        finally:
            self.agent.process.send_signal(signal.SIGCONT)

    def run(self):
        listener, other = Listener(self.marathon), Listener(self.marathon)
        self.walk("calls", self.call)
        self.walk("fields", self.field)
        self.walk("forms", self.form)
        other.connection.close()
        other.answer.close()
        self.master.kill()
        self.master.flags.update(agent_ping_timeout="1secs", max_agent_ping_timeouts=1)
        self.master.restart()
        self.lose_a_task()
        self.walk("events", lambda row: self.event(row, listener.seen))
        return self.found


def complain(found):
    """What is not as the table says."""
    lines = []
    for (kind, number), wrong in found.items():
        row = TABLE[kind][number]
        excuse = row.get("missing") or row.get("differs")
        if wrong is not None and excuse is None:
            lines.append("%s: %s" % (name_of(kind, row), wrong))
        elif wrong is None and excuse is not None:
            lines.append("%s: it works now; `marathon_table.py --turn` says so in marathon_surface.json" % name_of(kind, row))
    return lines


def turn(found):
    """Takes the word from the rows that work: the rest of the file stays as it is."""
    with open(PATH, encoding="utf-8") as file:
        lines = file.read().split("\n")
    for (kind, number), wrong in found.items():
        row = TABLE[kind][number]
        if wrong is not None or "missing" not in row:
            continue
        word = ', "missing": ' + json.dumps(row["missing"], ensure_ascii=False)
        at = [i for i, line in enumerate(lines) if line.strip().rstrip(",") == json.dumps(row, ensure_ascii=False)]
        assert len(at) == 1, "a row must stand in a line of its own, as json.dumps writes it: %s" % name_of(kind, row)
        lines[at[0]] = lines[at[0]].replace(word, "")
        print("works now: %s" % name_of(kind, row))
    with open(PATH, "w", encoding="utf-8") as file:
        file.write("\n".join(lines))


def write_section(found):
    """For docs/reference/compatibility.md."""
    lines = ["\n## Marathon\n", "\nThis section compares `mesos-marathon` with Marathon 1.11. "
             "Each entry of `tests/system/marathon_surface.json` was tried on a running `mesos-marathon`. "
             "The exceptions follow; the [REST API](rest-api.md) and the [fields](fields.md) list what works.\n"]
    titles = {"calls": "Calls", "events": "Events of /v2/events", "fields": "Fields of an app", "forms": "Old forms, which are rewritten"}
    lines.append("\n| | works | differs | not yet |\n|---|--:|--:|--:|\n")
    sorted_rows = {}
    for kind, title in titles.items():
        rows = {WORKS: [], DIFFERS: [], MISSING: []}
        for number, row in enumerate(TABLE[kind]):
            is_good = found[kind, number] is None
            result = WORKS if is_good else DIFFERS if "differs" in row else MISSING
            note = "" if is_good else row.get("differs") or row.get("missing") or found[kind, number]
            text = "`%s`%s" % (name_of(kind, row), " (%s)" % note if note else "")
            if text not in rows[result]:
                rows[result].append(text)
        sorted_rows[title] = rows
        lines.append("| %s | %d | %d | %d |\n" % (title, *(len(rows[one]) for one in (WORKS, DIFFERS, MISSING))))
    for title, rows in sorted_rows.items():
        del rows[WORKS]
        lines += ["\n### %s\n" % title] if any(rows.values()) else []
        lines += ["\n**%s** (%d): %s\n" % (result, len(names), ", ".join(names)) for result, names in rows.items() if names]
    return "".join(lines)


def walk_all(cluster):
    """On a cluster of its own."""
    master = cluster.start_master()
    agent = cluster.start_agent(master, resources="cpus:2;mem:1024;disk:1024;ports:[31000-31099]")
    marathon = Marathon(cluster, master, access_control_allow_origin="http://a, http://b",
                        enable_features="gpu_resources").start()
    wait_for(lambda: marathon.get("/v2/info")["frameworkId"], what="the framework")
    return Walk(marathon, master, agent).run()


def main():
    leftovers.become_subreaper()
    cluster = harness.Cluster()
    try:
        found = walk_all(cluster)
    finally:
        complaints = cluster.close()
    if "--turn" in sys.argv[1:]:
        turn(found)
    else:
        complaints += complain(found)
    if complaints:
        sys.exit("\n".join(complaints))


if __name__ == "__main__":
    main()
