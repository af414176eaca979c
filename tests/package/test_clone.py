# SPDX-License-Identifier: Apache-2.0
"""The demo and the package in a new Debian of each release, from a clean clone, by a user with sudo.

Debian's Python is too old for the tests. The logs say what each command cost.
"""

import os
import shutil
import tempfile
import time

import pytest

import new_debian

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

CLONE = "/home/jane/Área de trabalho/meseta (1)"
SECONDS = 4 * 3600


class Jane:
    """A user with sudo in a new system. What her commands say goes to build/test/new-RELEASE.log, as they say it."""

    def __init__(self, debian, log):
        self.debian = debian
        self.log = log
        debian.check("useradd --create-home --shell /bin/bash jane;"
                     "echo 'jane ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/jane;"
                     "echo 'Defaults env_keep += \"%s\"' >>/etc/sudoers.d/jane" % " ".join(new_debian.SHARED))
        debian.clone(CLONE)
        debian.check("chown -R jane:jane /home/jane")

    def run(self, command):
        """(exit status, output) of a command in her clone."""
        start, began = self.log.tell(), time.monotonic()
        status, _ = self.debian.run(
            'cd "$CLONE"; exec setpriv --reuid=jane --regid=jane --init-groups env HOME=/home/jane ' + command,
            timeout=SECONDS, output=self.log, CLONE=CLONE)
        self.log.seek(start)
        output = self.log.read()
        print(output[-20000:])
        seconds = time.monotonic() - began
        packages, megabytes = self.debian.check("dpkg-query -W | wc -l; du -smx / | cut -f1").split()
        print("-- %s: %.0f s; the system has %s packages and %s MB" % (command, seconds, packages, megabytes), file=self.log,
              flush=True)
        return status, output


@pytest.fixture(params=["bookworm", "trixie"])
def jane(request):
    base = new_debian.make_bare_base(request.param)
    log = os.path.join(new_debian.PLACE, "test", "new-%s.log" % request.param)
    os.makedirs(os.path.dirname(log), exist_ok=True)
    # Not in /tmp, which may be in memory: what is built takes gigabytes.
    place = tempfile.mkdtemp(prefix="new-debian-clone-", dir=new_debian.PLACE)
    system = new_debian.NewDebian(base, place, is_shared=True)
    try:
        with open(log, "w+", encoding="utf-8", errors="replace") as file:
            yield Jane(system, file)
    finally:
        system.close()
        shutil.rmtree(place)


def test_the_commands_of_the_readme(jane):
    assert jane.run("git status --porcelain") == (0, "")

    status, output = jane.run("./dev demo")
    assert status == 0
    assert "All of it worked." in output

    assert jane.run("./dev deb")[0] == 0
    jane.debian.check('dpkg-deb --contents "$CLONE"/build-deb/meseta_*.deb | grep bin/mesos-master', CLONE=CLONE)

    status, output = jane.run("./dev test")
    assert status == 1 and output.count("\n") == 1 and "need Python 3.15, but python3 is 3.1" in output
    # Nothing of hers is root's, and git sees nothing new.
    assert jane.debian.check('find "$CLONE" ! -user jane', CLONE=CLONE) == ""
    assert jane.run("git status --porcelain") == (0, "")
