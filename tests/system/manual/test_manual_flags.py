# SPDX-License-Identifier: Apache-2.0
"""A flag that the manual ascribes to the master or the agent is a flag of that daemon."""

import pathlib
import re
import subprocess

import pytest

from harness import BIN, ROOT


@pytest.mark.parametrize("daemon", ["master", "agent"])
def test_a_daemon_has_the_flags_that_the_manual_gives_it(daemon):
    usage = subprocess.check_output([f"{BIN}/mesos-{daemon}", "--help"], text=True)
    known = set(re.findall(r"--(?:\[no-\])?(\w+)", usage))
    flag = r"`--(?:no-)?(\w+)(?:=[^`]*)?`"
    forms = rf"{flag}\s+of\s+(?:the |an? |all |each )?(?:\w+ and )?{daemon}s?\b", rf"\b{daemon}(?:'s|s')\s+{flag}"
    named = [(page.name, name) for page in pathlib.Path(ROOT, "docs").rglob("*.md") for form in forms
             for name in re.findall(form, page.read_text(encoding="utf-8"))]
    assert named and [row for row in named if row[1] not in known] == []
