# SPDX-License-Identifier: Apache-2.0
"""The examples that open the administrators' guides, typed on a secure cluster. A word with a digit may differ from the page."""

import pathlib
import re
import time

from harness import ROOT, wait_for

CRASHING = '{"id": "/shop/web", "cmd": "exit 3", "cpus": 0.1, "mem": 32, "instances": 2}'


def blur(line):
    return " ".join(re.sub(r"\S*\d\S*", "#", line).split())


def find_fault(secure, page, heading):
    """Types the first `console` block below a heading, as root behind `sudo` and else as ann. Returns what differs, or None."""
    text = pathlib.Path(ROOT, "docs", page).read_text("utf-8")
    block = re.search(r"^#+ %s.*?^```console\n(.*?)^```" % heading, text, re.M | re.S)[1]
    # The harness has other ports, directories and Unix accounts.
    for printed, real in {"m1:5050": secure.leader.address, "/var/lib/mesos-member": secure["m1"].folder, "builder": "eve"}.items():
        block = block.replace(printed, real)
    steps = re.findall(r"^\w*\$ (sudo )?(.*)\n((?:(?!\w*\$ ).*\n)+)", block, re.M)
    assert steps, page
    for sudo, command, shown in steps:
        done = secure.run("admin" if sudo else "ann", "sh", "-c", command)
        lines = map(blur, done.stdout.splitlines())
        if not all(any(line.startswith(blur(wanted)) for line in lines) for wanted in shown.splitlines()):
            return f"{page}: {command}\nshowed:\n{done.stdout}{done.stderr}"
    return None


def test_the_examples_show_what_is_printed(secure):
    secure.start(services=True, people=(), agent_flags={"hostname": "node7"})
    for page, heading in [("admin/users.md", "Users"), ("admin/users.md", "Service accounts"), ("admin/permissions.md", "Permissions"),
                          ("admin/security.md", "Security"), ("admin/upgrading.md", "Upgrade"), ("packages/overview.md", "Install"),
                          ("admin/certificates.md", "Certificates")]:
        assert find_fault(secure, page, heading) is None

    def wait_until_shown(*place):
        wait_for(lambda: find_fault(secure, *place) is None or time.sleep(1), 60, lambda: find_fault(secure, *place))

    assert secure.run("ann", "sbatch", "--wait", "--mem=32", "--wrap=sleep 1").returncode == 0
    wait_until_shown("admin/accounting.md", "Accounting")
    secure.mesos("ann", "app", "deploy", "-", stdin=CRASHING)
    assert secure.run("ann", "sbatch", "--mem=32", "--wrap=sleep 3600").returncode == 0
    wait_until_shown("troubleshooting/status.md", "Check")
    wait_until_shown("troubleshooting/status.md", "Is it safe")
    secure.mesos("ann", "app", "delete", "/shop/web", "--yes")
    secure.run("ann", "scancel", "--me")
    assert find_fault(secure, "admin/quotas.md", "Quotas") is None  # last, since its guarantee holds the agent back
