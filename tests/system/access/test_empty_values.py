# SPDX-License-Identifier: Apache-2.0
"""A script's variable is empty. That must never select more jobs, or let more people in."""

import os
import subprocess

import pytest

import harness
from cli import USAGE, Cli
from harness import BIN, request
from marathon_service import Marathon
from slurm_cluster import SlurmCluster

shared = pytest.fixture(scope="module")(harness.run_cluster)


@pytest.fixture(scope="module", name="slurm")
def start_slurm(shared):
    return SlurmCluster(shared, count=1)


def try_with_two_jobs(slurm, command):
    """Returns the command's status and output, and the names of the jobs that it has left."""
    output = slurm.shell(f"""
        one=$(submit -H -J one -A eng --wrap=true); two=$(submit -H -J two --wckey=k --wrap=true)
        said=$({command} 2>&1); echo "$?|$said|$(squeue -h -o %j | xargs)"
        scancel $one $two""")
    status, said, left = output.rstrip("\n").split("|")
    return int(status), said, left


@pytest.mark.parametrize("command", [
    "scancel --me --name=", 'scancel -u "$(id -un)" ""', 'scancel -u "" -t PENDING', 'scancel --me -p ""', 'scancel --me -w ""',
    'scancel --me -t ""', "scancel --me -A ,", "scancel --me ,", "SCANCEL_NAME= scancel --me", "scancel --me -u nobody",
    "SCANCEL_INTERACTIVE=true scancel --me", "SLURM_CLUSTERS=other scancel --me"])
def test_scancel_refuses(slurm, command):
    status, said, left = try_with_two_jobs(slurm, command)
    assert (status, left) == (1, "one two") and said.startswith("scancel: error: ")


@pytest.mark.parametrize("command,left", [
    ("SCANCEL_NAME=one scancel --me", "two"), ("SCANCEL_NAME=one scancel --me -n two", "one"), ("SCANCEL_ACCOUNT=eng scancel --me", "two"),
    ("SCANCEL_STATE=RUNNING scancel --me", "one two"), ("SCANCEL_USER=nobody scancel -t PD", "one two"),
    ("SCANCEL_PARTITION=other scancel $one", "one two"), ("SCANCEL_WCKEY=k scancel --me", "one"),
    ("SCANCEL_QOS=low scancel --me", "one two"),
    ("SQUEUE_NAMES=two squeue -h -o %i | xargs -r scancel", "one"), ("SQUEUE_USERS=nobody squeue -h -o %i | xargs -r scancel", "one two"),
    ('squeue -h -u "" -o %i 2>/dev/null | xargs -r scancel', "one two"),
    ("sacct -nX --name= -o JobID 2>/dev/null | xargs -r scancel", "one two")])
def test_a_filter_is_obeyed(slurm, command, left):
    assert try_with_two_jobs(slurm, "{ " + command + "; }") == (0, "", left)


def test_the_command_refuses_empty_words(slurm, shared):
    cli = Cli(shared, slurm.master)
    cli.fails(["job", "cancel", "1", "--indices="], USAGE, "empty")
    cli.fails(["job", "stop", "report", ""], USAGE, "empty")


def test_the_leader_does_not_abdicate_without_the_backup_that_was_asked_for(cluster, master):
    marathon = Marathon(cluster, master).start()
    assert marathon.ask("DELETE", "/v2/leader?backup=file:///saved").status == 400


@pytest.mark.parametrize("writers,status", [("", 403), ("boss\nrita\n", 201)])
def test_a_list_of_writers(cluster, master, tmp_path, writers, status):
    users = tmp_path / "users"
    users.write_text("boss pw\nrita pw\n")
    users.chmod(0o600)
    marathon = Marathon(cluster, master, http_users=users, http_writers=writers)
    marathon.login = "rita:pw"
    marathon.start()
    assert request("POST", marathon.address, "/v2/apps", {"id": "/a", "cmd": "x", "instances": 0}, login="rita:pw").status == status


@pytest.mark.parametrize("program,flag", [("marathon", "http_users"), ("marathon", "http_credentials"), ("master", "acls"),
                                          ("agent", "acls")])
def test_an_empty_flag_opens_no_door(tmp_path, program, flag):
    own = {"marathon": ["--master=127.0.0.1:1", "--http_address=127.0.0.1", "--http_port=0"], "master": ["--ip=127.0.0.1", "--port=0"],
           "agent": ["--master=127.0.0.1:1", "--ip=127.0.0.1", "--port=0", "--launcher=posix", f"--runtime_dir={tmp_path}/run"]}
    done = subprocess.run([os.path.join(BIN, "mesos-" + program), f"--work_dir={tmp_path}/work", f"--{flag}=", *own[program]],
                          capture_output=True, text=True, timeout=10 * harness.PATIENCE, check=False)
    assert done.returncode != 0 and f"Flag '{flag}' is empty" in done.stderr


def test_an_empty_variable_of_marathon_s_opens_no_door(cluster, master):
    marathon = Marathon(cluster, master).launch({"MESOSPHERE_HTTP_CREDENTIALS": ""})
    assert marathon.process.wait(10 * harness.PATIENCE) != 0 and "'MESOSPHERE_HTTP_CREDENTIALS' is empty" in marathon.read_log()


def test_logins_in_place_of_their_file_are_not_logged(tmp_path):
    done = subprocess.run([os.path.join(BIN, "mesos-master"), f"--work_dir={tmp_path}", "--ip=127.0.0.1", "--port=0",
                           "--credentials=ann hunter2"], capture_output=True, text=True, timeout=10 * harness.PATIENCE, check=False)
    assert done.returncode != 0 and "must name a file" in done.stderr and "hunter2" not in done.stderr
