# SPDX-License-Identifier: Apache-2.0
"""Reads what `mesos move` and the daemons report about a move from Apache Mesos."""

import json

import cli
from harness import wait_for


def look(mesos, words="", status=cli.DONE):
    report = json.loads(mesos("move -o json " + words, status))
    assert report["safe"] == (status == cli.DONE)
    return report


def found(report, level):
    """text -> subjects"""
    return {one["text"]: one["subjects"] for one in report["findings"] if one["level"] == level}


def subjects(report, level, text=""):
    return sorted(name for said, names in found(report, level).items() if text in said for name in names)


def wait_move(master, state, **more):
    def look():
        move = master.get("/move").json()
        return move if {"state": state, **more}.items() <= move.items() else None
    return wait_for(look, 20, "/move to say '%s' %s" % (state, more))


def refusal_of(master):
    """Starts a master that has stopped, and returns the log with which it ends."""
    wait_for(master.is_port_free)
    assert master.start().process.wait(60) == 1
    return master.read_log()


def list_lines(result, word):
    return sorted(line for line in result.stdout.splitlines() if line.startswith(word + ": "))
