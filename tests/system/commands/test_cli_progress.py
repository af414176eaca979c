# SPDX-License-Identifier: Apache-2.0
"""No command is silent while it waits. tests/unit/cli/test_progress.c has the rules, and test_run_reports.py the bar of a run."""

import pathlib
import signal

from cli import DONE, Cli
from harness import wait_for_text
from lib.mock_catalogue import write
from marathon_service import Marathon


def test_a_slow_answer_shows_in_a_terminal(cluster, master):
    master.send_signal(signal.SIGSTOP)
    terminal = Cli(cluster, master).terminal("flags").wait("Waiting for an answer of " + master.address)
    master.send_signal(signal.SIGCONT)
    assert terminal.wait_end() == DONE
    assert terminal.text.split("\r\x1b[K")[-1].lstrip("\x1b[1m").startswith("FLAG")


def test_an_uninstall_says_what_it_waits_for(cluster, master, agent):
    Marathon(cluster, master).start()
    folder = pathlib.Path(cluster.path("catalogue"))
    command = "trap '' TERM; echo up > {0}/up; until test -e {0}/go; do sleep 0.1; done".format(folder)
    write(str(folder), "slow", {"name": "slow", "title": "Slow", "description": "It ends late.", "options": {}, "notes": "Hello"},
          {"apps": [{"id": "one", "cmd": command, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 300}]})
    mesos = Cli(cluster, master)
    mesos("package install slow --catalogue=%s" % folder)
    wait_for_text(folder / "up", "up")
    process = mesos.popen(cluster, "package uninstall slow --yes")
    assert b"/slow/one" in process.stderr.readline()
    (folder / "go").touch()
    assert process.communicate()[0] == b"/slow is removed\n"
