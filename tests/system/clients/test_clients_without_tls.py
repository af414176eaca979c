# SPDX-License-Identifier: Apache-2.0
"""A client without TLS at the port of a secure master learns where to go instead."""

import subprocess

from harness import PATIENCE, PYMESOS_PYTHON

FRAMEWORK = """import sys, pymesos
pymesos.MesosSchedulerDriver(pymesos.Scheduler(), {"name": "plain", "user": "ann"}, sys.argv[1]).run()"""


def test_pymesos_shows_the_refusal_with_the_local_port(secure):
    secure.start(agents=0, people=())
    result = subprocess.run([PYMESOS_PYTHON, "-c", FRAMEWORK, secure.leader.address], capture_output=True, text=True, timeout=30 * PATIENCE,
                            check=False)
    assert "426" in result.stderr and "localhost:5049" in result.stderr, result.stderr
