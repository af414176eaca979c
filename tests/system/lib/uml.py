# SPDX-License-Identifier: Apache-2.0
"""Runs a command in user-mode Linux."""

import os
import subprocess

import pytest

import harness

UML_RUN = os.path.join(harness.ROOT, "tests", "system", "uml_run")

runs_our_programs_in_uml = pytest.mark.skipif("asan" in os.path.basename(harness.BUILD),
                                              reason="user-mode Linux gives a process less address space than the address sanitizer needs")


def run_in_uml(*command, cgroups="2", disk="", timeout=600):
    """The finished process; skips the test where there is no user-mode Linux."""
    done = subprocess.run([UML_RUN, *command], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=timeout, check=False,
                          env={**os.environ, "UML_CGROUPS": cgroups, "UML_DISK": disk, "UML_TIMEOUT": str(timeout - 10),
                               "MESETA_BIN_DIR": harness.BIN,
                               "CMOCKA_MESSAGE_OUTPUT": "STDOUT"})
    if done.returncode == 77:
        pytest.skip("no user-mode Linux with these control groups here")
    return done
