# SPDX-License-Identifier: Apache-2.0
"""Runs the programs of .venv-openapi: a validator of JSON schemas, a generator of clients, and schemathesis."""

import functools
import json
import os
import subprocess

from harness import BIN, PATIENCE, ROOT

PROGRAMS = os.path.join(ROOT, ".venv-openapi", "bin")
SCRIPTS = os.path.join(ROOT, "tests", "system", "openapi")


def run(program, *words, timeout=300, **options):
    """Returns its output. It gets no proxy, and no other setting of ours."""
    assert os.path.exists(PROGRAMS), "`make .venv-openapi/.ready` fetches the tools"
    environment = {"PATH": PROGRAMS, "LANG": "C.UTF-8", "COLUMNS": "200"}
    done = subprocess.run([os.path.join(PROGRAMS, program), *words], env=environment, encoding="utf-8", stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=timeout * PATIENCE, check=False, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


@functools.cache
def describe(name):
    return subprocess.check_output([os.path.join(BIN, "mesos-marathon"), "--describe=" + name], encoding="utf-8")


def validate(pairs):
    """For each (name of a schema, value), returns the validator's complaint, or None."""
    order = {"schemas": {name: json.loads(describe(name)) for name, _ in pairs}, "values": pairs}
    return json.loads(run("python", os.path.join(SCRIPTS, "validate.py"), input=json.dumps(order)))
