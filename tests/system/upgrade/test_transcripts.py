# SPDX-License-Identifier: Apache-2.0
"""After an upgrade, today's programs answer as the release did. README.md says what to do about a difference."""

import json

import pytest

import released
from harness import BIN, wait_for
from lib.transcripts import compare, files, runner


@released.each_recent
def test_an_upgraded_cluster_answers_as_the_release_did(secure, release):
    recorded = json.loads(files.find_transcript(release).read_text(encoding="utf-8"))
    differences = compare.compare_transcripts(recorded, runner.make_transcript(secure, release, BIN))
    problems = compare.find_problems(differences, files.read_known_differences(release))
    if problems:
        pytest.fail("\n".join(["The differences are not those of transcripts/differences.toml:", *problems]), pytrace=False)
    if release == "4":
        leave_the_level_of_0_4(secure)


def leave_the_level_of_0_4(secure):
    """At level 0.5.0, nodes have their names everywhere, also in the jobs and reservations that have only hosts."""
    def run(who, text):
        done = secure.run(who, "bash", "-c", text, environment={"PATH": f"{BIN}:{BIN}/slurm:/usr/bin:/bin"}, timeout=runner.TIMEOUT)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def list_batch_jobs(flags):
        return [job["id"] for job in json.loads(run("ann", "mesos job list -o json " + flags)) if "submittedRun" in job]

    run("ann", "mesos job submit --hold -- true")
    assert list_batch_jobs("--all") and not list_batch_jobs("")
    assert "marathon.compatibility_level=0.5.0" in run("admin", "mesos cluster adopt-defaults --dry-run")
    run("admin", "mesos cluster set --yes marathon.compatibility_level=0.5.0")
    wait_for(lambda: "a1" in run("ann", "sinfo -h -N -o %N").split(), runner.TIMEOUT, "the nodes' names")
    places = run("ann", "sacct -a -X -n -S 2000-01-01 --state=completed -o nodelist")
    assert "a1" in places and "127." not in places
    assert "Nodes=a1 " in run("ann", "scontrol show reservation")
    assert list_batch_jobs("") and not list_batch_jobs("--cron")
