# SPDX-License-Identifier: Apache-2.0
"""Spark from PyPI: where it is, and how to start it on a busy machine."""

import os
import sys

import harness
import java

HOME = os.path.join(os.path.dirname(os.path.dirname(sys.executable)), "lib", "python%d.%d" % sys.version_info[:2],
                    "site-packages", "pyspark")
# Spark 3.5 runs on neither the newest Java nor the newest Python. docs/packages/spark.md names these two.
JAVA_HOME, PYTHON = java.DEBIANS, "/usr/bin/python3"
QUICK = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"  # JVMs that live for seconds


def warm_up(dispatcher):
    """spark-submit waits ten seconds for its answer, and no setting changes that. On a busy machine a dispatcher needs longer to
    load its classes for JSON. So it first gets a submission that it must refuse."""
    request = {"action": "CreateSubmissionRequest", "clientSparkVersion": "3.5", "appArgs": [], "sparkProperties": {},
               "environmentVariables": {}}
    answer = harness.post(dispatcher, "/v1/submissions/create", request, timeout=120)
    assert answer.status == 400, answer.text
