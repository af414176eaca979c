# SPDX-License-Identifier: Apache-2.0
"""Ann's tools do their whole job with their own defaults, on the README's cluster and m4, a plain agent with two GPUs.
The homes are shared, and bob's backlog keeps the masters full. Her scripts are in training/."""

import json
import os
import re

import pytest

import disks
import pages
import training_programs
from lab import VERSION_1_TREES, Lab, has_version_1
from lib import mock_gpus
from training_programs import CLIENTS, NEXTFLOW, PYTORCH

PATIENCE = 900
TOKEN = "a-token-of-this-story"

pytestmark = pytest.mark.soak


def share_files(lab, folder):
    pytorch = training_programs.make_pytorch()
    if pytorch:
        lab.share(pytorch, PYTORCH)
    lab.share(training_programs.make_nextflow(), NEXTFLOW)
    lab.share_python()
    lab.share(training_programs.make_clients(folder / "clients"), CLIENTS)
    lab.share(training_programs.PINNED_CLIENTS + "/lib", CLIENTS + "/lib")
    for owner, name in enumerate(["ann", "bob"], 1000):
        (folder / name).mkdir(0o700)
        os.chown(folder / name, owner, owner)
        lab.share(folder / name, "/home/" + name, is_writable=True)


def install_driver(node, folder):
    node.put(mock_gpus.build_library(str(folder)), "/usr/lib/libnvidia-ml.so.1")
    node.check("""printf 'c /dev/nvidia%s 0666 - - - 195:%s\\n' 0 0 1 1 ctl 255 >/etc/tmpfiles.d/gpus.conf
        systemd-tmpfiles --create gpus.conf""")


def make_bed(lab, folder):
    share_files(lab, folder)
    login, _, _, agent = [lab.boot(f"m{number}", cgroups=1 if has_version_1(VERSION_1_TREES) else 2) for number in range(1, 5)]
    for machine in lab.machines:
        machine.install("/srv/meseta/meseta-slurm_*.deb")
    reader = pages.Reader(lab, "docs/admin/cluster.md", user="ann")
    reader.follow()
    install_driver(agent, folder)
    agent.check("mesos cluster join " + re.search(r"meseta\d+-\S+", login.check("mesos user add bob; mesos cluster token agent"))[0])
    login.wait("sinfo -h -n m4 -o %G | grep gpu", "bob")
    assert "is no login node" in agent.run("squeue", "ann")[1]
    login.put(os.path.join(disks.HERE, "training"), "/srv")
    login.check("sbatch --array=1-1000 --exclude=m4 --time=10 --output=/dev/null --wrap='sleep 30'", "bob")
    login.wait("squeue -h -t PD -o %r | grep -x Resources", "bob")


@pytest.fixture(scope="module", name="bed")
def open_bed(tmp_path_factory):
    if os.geteuid() != 0:
        pytest.skip("needs root")
    with Lab() as lab:
        make_bed(lab, tmp_path_factory.mktemp("bed"))
        yield lab


class Ann:
    """Ann on the login node, in a new folder with her scripts."""

    def __init__(self, lab):
        self.login = lab.machines[0]
        self.folder = self.login.check("cd $(mktemp -d ~/story-XXXX); cp /srv/training/* .; pwd", "ann").strip()
        self.enter = f"cd {self.folder}; PATH={CLIENTS}/bin:{NEXTFLOW}/bin:$PATH\n"

    def run(self, script):
        """A failure also shows the ends of her logs."""
        status, output = self.login.run(self.enter + script, "ann", PATIENCE)
        assert status == 0, f"{script}\nended with {status}:\n{output}\n{self.read_logs()}"
        return output

    def wait(self, script):
        return self.run(f"until {script}; do [ $SECONDS -lt {PATIENCE - 60} ]; sleep 1; done")

    def read_logs(self):
        return self.login.run(self.enter + r"squeue --me; find -regex '.*\.\(out\|err\|log\)' | xargs tail -v -n 40", "ann")[1]

    def submit(self, arguments, variables=""):
        return self.run(f"{variables} sbatch --parsable {arguments} 2>>sbatch.log").strip()

    def await_end(self, job):
        """Returns the state and the nodes of the job, or of each task of an array."""
        self.wait(f"! squeue -h --me -o %F | grep -qx {job}")
        return self.run(f"sacct -nXP -j {job} -o State,NodeList").splitlines()


@pytest.fixture(name="ann")
def log_in(bed):
    """After each story, her jobs are gone, and bob's have neither failed nor run out."""
    ann = Ann(bed)
    yield ann
    ann.run("scancel --me")
    ann.wait('[ -z "$(squeue -h --me)" ]')
    states = ann.login.check("sacct -nXP -S now-1days -o State", "bob")
    assert "PENDING" in states and "FAIL" not in states


def use_pytorch():
    """Returns the variable that a job needs for that."""
    if not training_programs.make_pytorch():
        pytest.skip("micromamba, which fetches PyTorch, is not installed")
    return f"PATH={PYTORCH}/bin:$PATH"


def test_submitit_resumes_after_its_time_limit(ann):
    assert "trained on m4 m4\n" in ann.run("python with_submitit.py 2")
    assert "this job is timed-out" in ann.run("cat logs/*.err")


def test_submitit_resumes_after_a_preemption(ann):
    ann.run("(python with_submitit.py 60 scavenger || true; touch ended) >client.log 2>&1 &")
    ann.wait("[ -e training -o -e ended ]")
    assert ann.login.check("srun -Q --gpus=1 hostname", "bob") == "m4\n"
    ann.wait("[ -e ended ]")
    assert "trained on m4 m4\n" in ann.run("cat client.log"), ann.read_logs()
    assert "this job is preempted" in ann.run("cat logs/*.err")


def test_lightning_requeues_itself(ann):
    job = ann.submit("lightning.sh", use_pytorch())
    assert ann.await_end(job) == ["COMPLETED|m4"], ann.read_logs()
    assert "\nresumed on m4\n" in ann.run(f"cat slurm-{job}.out")
    assert "Restarts=1" in ann.run(f"scontrol show job {job}")


@pytest.mark.parametrize("script", ["torchrun.sh", "ranks.sh"])
def test_pytorch_trains_on_two_nodes(ann, script):
    """Gloo listens on the address of the node's name, which is 127.0.1.1 on Debian. So it needs its variable under Slurm too."""
    (text,) = [text for _, _, info, text in pages.read_blocks("docs/jobs/pytorch.md") if info == "bash " + script]
    ann.run(f"cat >{script} <<'END'\n{text}END")
    job = ann.submit("--nodelist=m3,m4 " + script, use_pytorch() + " GLOO_SOCKET_IFNAME=eth0")
    assert ann.await_end(job) == ["COMPLETED|m[3-4]"], ann.read_logs()
    assert {"m3 has learned 2.00", "m4 has learned 2.00"} <= set(ann.run(f"cat slurm-{job}.out").splitlines())


def test_snakemake_submits_from_a_job(ann):
    job = ann.submit("--nodelist=m4 --wrap='snakemake --executor slurm --jobs 2'")
    assert ann.await_end(job) == ["COMPLETED|m4"], ann.read_logs()
    assert ann.run("cat all.txt") == "part 0 on m4\npart 1 on m4\n"


def test_nextflow_runs_a_pipeline(ann):
    ann.login.check("apt-get -q install -y --no-install-recommends default-jre-headless")
    ann.run("NXF_OFFLINE=true nextflow run main.nf")
    assert ann.run("sort squares.txt") == "1 on m4 in attempt 1\n4 on m4 in attempt 2\n9 on m4 in attempt 1\n"


def test_dask_starts_and_stops_workers(ann):
    assert "10 on m4 m4\n" in ann.run("python with_dask.py")
    ann.wait('[ -z "$(squeue -h --me)" ]')


def test_jupyterhub_starts_and_stops_a_server(ann):
    """The hub runs as root with root's HOME, and calls the commands by `sudo -E -u ann`."""
    def ask(method, path, body="{}"):
        return f"curl -sSf -X {method} -H 'Authorization: token {TOKEN}' -d '{body}' localhost:8000{path}"

    use_pytorch()  # its environment has the proxy
    hub = ann.login
    hub.check(f"""systemd-run --unit=hub --uid=root -p StateDirectory=hub --working-directory=/var/lib/hub -E ADDRESS={hub.address} \
        -E TOKEN={TOKEN} -E PATH={CLIENTS}/bin:$PATH:{PYTORCH}/bin {CLIENTS}/bin/jupyterhub -f /srv/training/jupyterhub_config.py""")
    try:
        ann.wait(ask("GET", "/hub/api/users/ann"))
        ann.run(ask("POST", "/hub/api/users/ann/server"))
        ann.wait("! " + ask("GET", "/hub/api/users/ann") + """ | grep '"pending": "spawn"'""")
        user = json.loads(ann.run(ask("GET", "/hub/api/users/ann")))
        assert user["server"], hub.check("tail -n 40 /home/ann/jupyterhub_*.log || true; journalctl -u hub -n 60")
        job = user["servers"][""]["state"]["job_id"]
        ann.run(ask("PUT", "/user/ann/api/contents/note.txt", json.dumps({"type": "file", "format": "text", "content": "saved"})))
        assert ann.run("stat -c %U ~/note.txt; cat ~/note.txt") == "ann\nsaved"
        ann.run(ask("DELETE", "/hub/api/users/ann/server"))
        assert re.fullmatch(r"CANCELLED.*\|m4", *ann.await_end(job))
    finally:
        hub.check("systemctl stop hub")


def test_a_job_submits_its_successor_at_a_shutdown(bed, ann):
    agent = bed.machines[-1]
    trap = 'trap "sleep 3; sbatch --nodelist=m4 --wrap=\\"touch continued\\"; exit" TERM'
    ann.submit(f"--no-requeue --nodelist=m4 --wrap='{trap}; touch trapping; sleep 1000 & wait'")
    ann.wait("[ -e trapping ]")
    agent.power_off()
    agent.start()
    ann.wait("[ -e continued ]")


def test_an_array_survives_a_reboot(bed, ann):
    agent = bed.machines[-1]
    array = ann.submit("--array=1-12 --gpus=1 --wrap='touch began-$SLURM_ARRAY_TASK_ID; until [ -e go ]; do sleep 1; done; "
                       "echo $SLURM_ARRAY_TASK_ID >result-$SLURM_ARRAY_TASK_ID'")
    last = ann.submit(f"--dependency=afterok:{array} --kill-on-invalid-dep=yes --nodelist=m4 --wrap='sort -n result-* >all'")
    ann.wait("[ -e began-1 -a -e began-2 ]")
    agent.power_off()
    ann.run("touch go")
    agent.start()
    assert ann.await_end(array) == ["COMPLETED|m4"] * 12
    assert "Restarts=1" in ann.run(f"scontrol show job {array}_1")
    assert ann.await_end(last) == ["COMPLETED|m4"]
    assert ann.run("cat all").split() == [str(number) for number in range(1, 13)]
