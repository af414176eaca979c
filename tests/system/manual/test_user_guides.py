# SPDX-License-Identifier: Apache-2.0
"""The examples of docs/jobs and docs/services, typed by a member of a secure cluster of two nodes.

The pages mark their blocks as tests/machines/README.md says, with two more marks. A block marked `soon` only reads, and is repeated
until its output is as shown. A block marked `example` needs what this cluster lacks, and does not run.
Times, ids and ports vary, so figures may differ in a word of more than three characters. The node that runs a task may differ too.
"""

import os
import re
import shutil
import sys

import pytest

from harness import ROOT, find_port, wait_for

sys.path.append(os.path.join(ROOT, "tests/machines"))
import pages  # noqa: E402

JOBS = ["submit", "arrays", "gpus", "mpi", "interactive", "cron", "pending", "cancel", "memory", "queue", "scavenger", "slurm"]
SERVICES = ["deploy", "updates", "health-checks", "volumes", "secrets", "autoscaling", "pods", "placement", "graceful-shutdown"]
GUIDES = [f"jobs/{name}" for name in JOBS] + [f"services/{name}" for name in SERVICES]
REFERENCE = ["agent", "copy", "definitions", "packing", "partitions", "preemption", "replication", "usage"]
ONE_HOST = {"OMPI_MCA_btl": "self,tcp", "UCX_TLS": "self,sm"}  # The two nodes have the same /dev/shm and host name.
VARYING = re.compile(r"(?=[\w.:-]*\d)[\w.:-]{4,}|\b\d+m?s\b|\b[a-f]{8}\b|\bn[12]\b")


def blur(text):
    return "\n".join(" ".join(VARYING.sub("#", line).split()) for line in text.splitlines() if line.strip())


def start(secure):
    secure.start(agents=0, services=True, people=("ann", "bob"), master_flags={"allocation_interval": "50ms"},
                 service_flags={"mesos_role": "services", "enable_features": "gpu_resources"})
    for number in 1, 2:
        ports = ",".join("%d-%d" % (port, port) for port in {find_port() for _ in range(8)})
        secure.join("agent", name=f"n{number}").start_agent(
            hostname=f"n{number}", resources=f"cpus:4;mem:8192;disk:1000000;gpus:2;ports:[{ports}]", attributes="gpu_type:a100")
    wait_for(lambda: secure.run("ann", "sinfo", "-h", "-o", "%N").stdout == "n[1-2]\n", 30, "the nodes")


def type_step(secure, step):
    """Returns what is wrong with the step's result, or None."""
    done = secure.run(step.marks.get("as", "ann"), "bash", "-ec", "exec 2>&1\n" + step.commands, environment=ONE_HOST)
    shown = re.sub(r'(?m)^(  [-+] /env/\w+: )".*"$', r'\1"***"', step.shown)  # only a terminal shows a preview's variables
    missing = pages.find_missing_line(blur(shown), blur(done.stdout))
    if missing is None and (done.returncode != 0) == ("fails" in step.marks):
        return None
    return f"line {step.line}:\n{step.commands}exited with {done.returncode}, and showed:\n{done.stdout}\nMissing: {missing}"


@pytest.mark.parametrize("guide", GUIDES)
def test_a_guide_as_it_is_printed(secure, guide):
    if guide == "jobs/mpi" and not shutil.which("mpicc"):
        pytest.skip("needs mpicc")
    steps = [step for step in pages.read_steps(f"docs/{guide}.md") if "example" not in step.marks]
    assert any(step.shown for step in steps)
    start(secure)
    for step in steps:
        if "soon" in step.marks:
            wait_for(lambda step=step: type_step(secure, step) is None, 30, lambda step=step: type_step(secure, step))
        else:
            assert (fault := type_step(secure, step)) is None, fault
    secure.run("ann", "scancel", "--me")
    wait_for(lambda: secure.run("ann", "squeue", "-h").stdout == "", 60, "the end of the jobs")


def test_the_examples_of_the_reference(secure):
    start(secure)
    for page in REFERENCE:
        steps = pages.read_steps(f"docs/reference/{page}.md")
        assert steps and [fault for step in steps if (fault := type_step(secure, step))] == [], page
    secure.run("ann", "scancel", "--me")
    wait_for(lambda: secure.run("ann", "squeue", "-h").stdout == "", 60, "the end of the jobs")


def test_each_yaml_fragment_is_a_valid_part_of_an_app(secure):
    start(secure)
    secure.mesos("admin", "secret", "set", "db_password", "--user=part", stdin="hunter2")
    fragments = [text for guide in GUIDES for _, _, info, text in pages.read_blocks(f"docs/{guide}.md") if info == "yaml"]
    assert len(fragments) > 10
    for text in fragments:
        rest = "".join(f"{key}: part\n" for key in ("id", "cmd", "user") if not re.search(f"^{key}:", text, re.M))
        done = secure.run("admin", "mesos", "app", "deploy", "--dry-run", "-", stdin=rest + text)
        assert (done.returncode, done.stderr) == (0, ""), text
