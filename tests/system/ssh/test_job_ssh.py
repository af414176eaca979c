# SPDX-License-Identifier: Apache-2.0
"""`mesos job ssh` and `notebook` from a member's laptop, with the real OpenSSH, rsync and JupyterLab, on a new secure cluster."""

import contextlib
import glob
import json
import os
import pathlib
import re
import signal
import subprocess
import tarfile

import pytest

import harness
import imaged
import leftovers
import netns
from harness import PATIENCE, wait_for
from lib import job_ssh, new_cluster
from registry import make_layer, save
from secure import UIDS, Laptop, run_secure

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES]
ODD = "it's $(two)\nlines"


@pytest.fixture(scope="module", name="shared")
def make_cluster():
    with netns.Network():
        yield from harness.run_cluster()


@pytest.fixture(scope="module", name="lab")
def make_lab(shared):
    yield from run_secure(shared)


@pytest.fixture(scope="module", name="ann")
def log_in(lab):
    new_cluster.found(lab)
    for who, role in ("ann", "member"), ("bob", "member"), ("ada", "admin"):
        lab.mesos("admin", "user", "add", who, "--role=" + role)
    node = lab.join("agent")
    node.start_door()
    os.mkdir(lab.cluster.path("images"))
    node.start_agent(resources="cpus:16;mem:8192;disk:4096", docker_registry=lab.cluster.path("images"),
                     launcher_dir=imaged.find_programs(lab.cluster))
    lab.wait_for_roster()
    laptop = Laptop(lab, "ann").login()
    yield laptop
    laptop.run("scancel", "--user=ann")

    def is_empty():
        """This process stands in for init. A pid namespace ends only when its killed sessions are reaped."""
        leftovers.reap_orphans({daemon.process.pid for daemon in lab.cluster.masters + lab.cluster.agents})
        return laptop.run("squeue", "-h", "--me").stdout == ""

    wait_for(is_empty, 60, "the end of all jobs")


def submit(laptop, *flags):
    return laptop.mesos("job", "submit", "--grace=1secs", *flags, "--", "sh", "-c", "cat /proc/self/cgroup >cgroup; exec sleep 999").strip()


def ssh(laptop, job, command, *flags, **options):
    return laptop.mesos("job", "ssh", "--wait", *flags, job, "--", command, **options)


def shell(laptop, script):
    done = laptop.run("sh", "-ec", script)
    assert done.returncode == 0, done.stderr
    return done.stdout


def refusal(done):
    assert done.returncode != 0 and done.stdout == ""
    return done.stderr


@pytest.fixture(scope="module", name="job")
def start_job(ann):
    job = submit(ann, "--sandbox", "--mem=1024", "--name=x $(touch name) %h", "--env=ODD=" + ODD, "--env=PATH=/own:/usr/bin:/bin")
    ssh(ann, job, "until test -s cgroup; do sleep 0.1; done")
    return job


def test_a_command_runs_as_a_part_of_the_job(ann, job):
    assert ssh(ann, job, 'id -un; echo "$MESOS_JOB_ID $PATH $ODD"; cat', stdin="in") == f"ann\n{job} /own:/usr/bin:/bin {ODD}\nin"
    outer, inner = (text.split() for text in ssh(ann, job, "cat cgroup; echo; cat /proc/self/cgroup").split("\n\n"))
    assert all(own.startswith(its.removesuffix("/leaf")) for its, own in zip(outer, inner, strict=True))
    assert ssh(ann, job, "test -t 0 && ls cgroup && echo $PATH", "--tty").split() == ["cgroup", "/own:/usr/bin:/bin"]
    assert ann.run("mesos", "job", "ssh", job, stdin="exit 7").returncode == 7


def test_a_job_of_sbatch_has_its_directory_variables_and_steps(ann):
    script = "mkdir 'a b'; cd 'a b'; sbatch --parsable --array=4-5 --mem=200 --wrap='touch $SLURM_ARRAY_TASK_ID; sleep 999'"
    job = ann.run("sh", "-ec", script, environment={"ODD": ODD}).stdout.strip()
    assert "job array" in refusal(ann.run("mesos", "job", "ssh", job))
    directory = ann.secure.home("ann") + "/a b"
    wait_for(lambda: os.path.exists(directory + "/5"), what="the script")
    assert ssh(ann, job + "_5", 'echo "$PWD $ODD"; srun printenv SLURM_ARRAY_TASK_ID') == f"{directory} {ODD}\n5\n"
    ann.mesos("job", "cancel", job)


def test_a_copied_project_is_the_directory(ann):
    shell(ann, "mkdir sent; echo text >sent/file")
    job = submit(ann, "--copy=sent")
    assert ssh(ann, job, "cat file") == "text\n"


def test_the_configuration_serves_rsync_scp_and_forwarding(ann, job):
    config = shell(ann, f"mesos job ssh --config {job} | tee config")
    assert "touch" not in config
    assert json.loads(ann.mesos("job", "ssh", "--config", job, "-o", "json"))["Host"] == "mesos-job-" + job
    shell(ann, f"""head -c 3000000 /dev/urandom >data
        rsync -e 'ssh -F config' data mesos-job-{job}:; scp -F config mesos-job-{job}:data back; cmp data back""")
    echo = ("import socket; s = socket.create_server(('127.0.0.1', 24001)); socket.create_connection(('127.0.0.1', 24000)).send(b'hi'); "
            "print(s.accept()[0].recv(2))")
    assert ssh(ann, job, f'test -s data && python3 -c "{echo}"', "-L", "24000:127.0.0.1:24001") == "b'hi'\n"


def test_only_the_owner_enters_and_never_as_root(lab, job):
    for who in "bob", "ada", "admin":
        for words in ["ssh"], ["ssh", "--proxy"], ["ssh", "--config"], ["notebook"]:
            assert "only its own user" in refusal(lab.run(who, "mesos", "job", *words, job))
    roots = lab.mesos("admin", "job", "submit", "--hold", "--", "true").strip()
    assert "never started as root" in refusal(lab.run("admin", "mesos", "job", "ssh", roots))


def test_what_is_missing_is_named(ann, job):
    small = submit(ann, "--sandbox", "--hold", "--mem=128")
    assert "it is pending" in refusal(ann.run("mesos", "job", "ssh", small))
    ann.mesos("job", "release", small)
    assert "larger --mem" in refusal(ann.run("mesos", "job", "notebook", "--wait", small))
    ann.mesos("job", "cancel", small)
    assert "has ended (cancelled)" in refusal(ann.run("mesos", "job", "ssh", "--wait", small))
    assert "pip install jupyterlab" in refusal(ann.run("mesos", "job", "notebook", "--program=absent", job))
    assert "has not started" in refusal(ann.run("mesos", "job", "notebook", "--program=/bin/false", job))


def test_an_image_needs_its_own_sshd(lab, ann):
    tools = make_layer([("bin/" + name, (tarfile.SYMTYPE, "busybox")) for name in ("id", "env", "sed", "mktemp", "rm", "grep")])
    programs = ["/usr/sbin/sshd", "/usr/bin/ssh-keygen", *glob.glob("/usr/lib/openssh/sshd-*")]
    paths = set(re.findall(r"/[^\s:]+", subprocess.check_output(["ldd", *programs], text=True)))
    openssh = make_layer([(path[1:], {"text": pathlib.Path(path).read_bytes()}) for path in paths], bytes)
    base = [imaged.make_base(), tools, make_layer([("etc/group", "tty:x:5:\n")])]
    save(lab.cluster.path("images"), "plain:1", base)
    save(lab.cluster.path("images"), "ssh:1", [*base, openssh], Env=["OWN=image"], WorkingDir="/tmp")
    assert "Install openssh-server" in refusal(ann.run("mesos", "job", "ssh", "--wait", submit(ann, "--image=plain:1", "--network=host")))
    output = ssh(ann, submit(ann, "--image=ssh:1", "--network=host"), "echo $(id -un) $OWN $PWD $(cat /of-the-image) $SSH_TTY", "--tty")
    assert output == "ann image /tmp yes /dev/pts/0\n"
    shell(ann, "mkdir empty")
    job = submit(ann, "--image=ssh:1", "--network=host", "--copy=empty", "--workdir=/etc")
    assert ssh(ann, job, 'test -w "$MESOS_SANDBOX" -a -w /dev/shm && pwd') == "/etc\n"


def list_command_lines():
    lines = []
    for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            lines.append(path.read_text(errors="replace"))
    return "\n".join(lines)


def test_jupyterlab_serves_only_its_owner_and_ends_with_the_command(lab, ann, job):
    process, line = job_ssh.open_notebook(ann, job, "-o", "json")
    url = json.loads(line)["url"]
    base, token = url.split("/lab?token=")

    def get(who, address):
        return lab.run(who, "curl", "-s", "-w", "%{http_code}", address).stdout

    assert "JupyterLab" in get("ann", url)
    assert get("ann", base + "/api/contents").endswith("403")
    assert get("bob", url) == "000"
    cell = ("import os, ipykernel; print(os.environ['MESOS_JOB_ID'], os.path.exists('cgroup'), "
            "ipykernel.get_connection_info(unpack=True)['transport'], os.environ['JUPYTER_RUNTIME_DIR'])")
    done = ann.run(os.path.dirname(job_ssh.JUPYTER) + "/python", os.path.dirname(__file__) + "/run_cell.py", stdin=f"{url}\n{cell}\n")
    assert done.returncode == 0, done.stderr
    *facts, directory = done.stdout.split()
    assert facts == [job, "True", "ipc"]
    assert ssh(ann, job, "stat -c '%a %u' " + directory).endswith(f"700 {UIDS['ann']}\n")
    assert not os.path.exists(directory), "it would outlast a killed job"
    assert directory in list_command_lines() and token not in list_command_lines()
    process.send_signal(signal.SIGINT)
    assert process.wait(30 * PATIENCE) == 0
    wait_for(lambda: directory not in list_command_lines(), what="the end of JupyterLab and its kernel")
    ssh(ann, job, "test ! -e " + directory)
