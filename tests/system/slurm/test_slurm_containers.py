# SPDX-License-Identifier: Apache-2.0
"""A member's jobs in images, on a secure cluster: the options --container-… of sbatch, srun and salloc (docs/jobs/containers.md), and
what the runtime `oci` gives her jobs and apps of her account."""

import glob
import os
import pathlib
import shutil
import subprocess
import tarfile

import pytest

import harness
import imaged
from harness import wait_for
from lib.container_jobs import NEEDS_FUSE, TEAM, Lab
from registry import Registry, make_layer
from runs import wait_ended
from secure import UIDS, run_secure

pytestmark = [pytest.mark.root, pytest.mark.cgroups, NEEDS_FUSE]

PROGRAMS = (*imaged.PROGRAMS, "chown", "sort")
# As `enroot import` writes it.
RC = 'mkdir -p "/work" 2> /dev/null\ncd "/work" && unset OLDPWD || exit 1\n\nexec \'/bin/env\' \'ENTERED=1\' "$@"\n'

cluster = pytest.fixture(scope="module")(harness.run_cluster)
secure = pytest.fixture(scope="module")(run_secure)


def make_squashfs(lab, name, files):
    root = pathlib.Path(lab.cluster.path("root-" + name))
    for path, content in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_bytes(content if isinstance(content, bytes) else content.encode())
        (root / path).chmod(0o700)  # only for the image's root
    for program in PROGRAMS:
        (root / "bin" / program).symlink_to("busybox")
    path = os.path.join(lab.secure.home("ann"), name)
    subprocess.run(["mksquashfs", root, path, "-quiet", "-no-progress", "-noD", "-noF", "-all-root"], check=True)
    return pathlib.Path(path)


@pytest.fixture(scope="module", name="lab")
def start_lab(cluster, secure):
    registry = Registry(cluster.path("registry"))
    try:
        lab = Lab(secure, "http://" + registry.address)
        lab.registry = registry
        top = make_layer([("etc/passwd", "root:x:0:0::/root:/bin/sh\nother:x:%d:1::/:/bin/sh\n" % UIDS["ann"]), ("etc/.wh.gone", ""),
                          ("bin/sort", (tarfile.SYMTYPE, "busybox"))])
        registry.push("tools", "1", [imaged.make_base(), make_layer([("etc/gone", "")]), top], Env=["PATH=/bin", "WHOSE=image"],
                      WorkingDir="/work", Entrypoint=["env", "ENTERED=1"], User="other")
        make_squashfs(lab, "tools.sqsh", {"bin/busybox": pathlib.Path("/bin/busybox").read_bytes(), "of-the-image": "yes", "etc/rc": RC,
                                          "etc/environment": 'PATH=/bin\nWHOSE="image"\nPYTORCH_VERSION=2\n'})
        yield lab
    finally:
        registry.close()


def lines(text):
    return [line.strip() for line in text.strip().splitlines()]


@pytest.mark.parametrize("image", ["tools:1", "./tools.sqsh"])
def test_a_step_has_her_name_and_home_and_the_images_settings(lab, image):
    home = lab.secure.home("ann")
    lab.write("ann", "steps.sh", f"""#!/bin/bash
        export WHOSE=job PYXIS_CONTAINER_IMAGE={image}
        srun true 2>pulled
        srun sh -c 'echo $(id -un) $(id -gn) $(cat /of-the-image) $PWD $WHOSE/$ENTERED; echo kept >~/result; ls /usr/bin /etc/gone 2>&-'
        cat result; stat -c %U result
        srun --container-entrypoint --container-env=WHOSE --container-workdir=/etc sh -c 'echo $PWD $WHOSE/$ENTERED'
        srun --no-container-mount-home --container-readonly sh -c 'ls {home}/result; touch /new; touch /tmp/new'
        srun --container-remap-root sh -c 'id -u; touch /new && chown 5:5 /new && cat ~/result'
        srun ls /new
        srun absent; echo $?""")
    named = image.replace("./", home + "/")
    output = lab.shell("ann", "sbatch -QW -o out steps.sh; grep -v ^srun: out | sed 's/^slurmstepd-[^ ]* //'")
    assert lines(output) == lines(f"""
        ann ann yes /work image/
        kept
        ann
        /etc job/1
        ls: {home}/result: No such file or directory
        touch: /new: Read-only file system
        0
        kept
        ls: /new: No such file or directory
        error: execve(): absent in the image '{named}': No such file or directory
        2""")


def test_steps_on_two_nodes_share_a_container_on_each(lab):
    lab.write("ann", "nodes.sh", """#!/bin/bash
        #SBATCH -N2 --ntasks-per-node=2 --container-mounts=./tools.sqsh:/file
        srun --container-image=./tools.sqsh --container-name=c sh -c 'touch /rank$RANK
            until [ $(ls /rank* | sort | { read a; read b; echo x$b; }) != x ]; do sleep 0.1; done
            echo $RANK $LOCAL_RANK $WORLD_SIZE $MASTER_ADDR ${PMI_PORT:+pmi} $(ls /file /rank*)' | sort
        srun --ntasks-per-node=1 --container-name=c --container-mounts=/etc:/node:ro sh -c 'echo $(ls /rank* /node/passwd)' | sort
        srun -N1 -n1 --container-name=c:create --container-image=./tools.sqsh true
        srun -N1 -n1 --container-name=d true""".replace("        #S", "#S"))
    output = lines(lab.shell("ann", "sbatch -QW -o out nodes.sh; grep -v ^srun: out | sed 's/^slurmstepd-[^ ]* //'"))
    first = output[0].split()[3]
    assert first in ("127.0.0.2", "127.0.0.3")
    assert output == lines(f"""
        0 0 4 {first} pmi /file /rank0 /rank1
        1 1 4 {first} pmi /file /rank0 /rank1
        2 0 4 {first} pmi /file /rank2 /rank3
        3 1 4 {first} pmi /file /rank2 /rank3
        /node/passwd /rank0 /rank1
        /node/passwd /rank2 /rank3
        error: --container-name: step 0 has made the container 'c'
        error: This job has no container 'd' on this node. Give --container-image, too: a name lasts only as long as its job""")


def test_sbatch_salloc_and_srun_alone(lab):
    lab.write("ann", "inside.sh", f"#!/bin/sh\n#SBATCH --container-image={lab.registry.address}\\#tools:1\ncat /of-the-image -; echo $1\n")
    assert lines(lab.shell("ann", f"""
        echo ' input' >in; sbatch -QW -i in -o out inside.sh argument; tail -n2 out
        salloc -Q --container-image=tools.sqsh --container-workdir=/bin srun --export=NONE pwd
        PYXIS_CONTAINER_IMAGE=tools.sqsh srun -Q --export=NONE pwd
        srun -Q --container-image=docker://{lab.registry.address}/tools:1 cat /of-the-image 2>/dev/null""")) == [
            "yes input", "argument", "/bin", "/work", "yes"]


def test_a_job_array_has_the_image_of_its_submission(lab):
    def push(release):
        lab.registry.push("moving", "1", [imaged.make_base(), make_layer([("release", release + "\n")])], Env=["PATH=/bin"])

    submit = "sbatch --parsable --hold --array=1-2 -o array-%a --wrap 'cat /release' --container-image="
    push("one")
    job = lab.shell("ann", f"{submit}{lab.registry.address}#moving:1").strip()
    push("two")
    assert lab.shell("ann", f"scontrol release {job}; ended {job}; tail -qn1 array-?") == "one\none\n"
    for image, cause in ("moving:1", "names no registry"), (lab.registry.address + "/absent", "does not have it"):
        said = lab.shell("ann", f"scancel $({submit}{image})")
        assert "may run different versions" in said and cause in said, said


def test_sbatch_mounts_a_volume(lab):
    lab.secure.mesos("ann", "volume", "create", "results", "--size=10M", "--node=127.0.0.3")
    lab.write("ann", "read.sh", "#!/bin/sh\n#SBATCH --volume=results:in:ro\ncd $MESOS_SANDBOX; cat in/where; touch in/new\n")
    assert lines(lab.shell("ann", """sbatch -QW --volume=results:out --wrap 'echo $SLURMD_NODENAME >$MESOS_SANDBOX/out/where'
        sbatch -QW -o out --container-image=./tools.sqsh read.sh; cat out""")) == ["127.0.0.3", "touch: in/new: Read-only file system"]


@pytest.fixture(scope="module", name="places")
def make_places(lab):
    """A directory that only her group opens, and one of bob's with an open directory inside."""
    team, closed = pathlib.Path(lab.cluster.path("team")), pathlib.Path(lab.secure.home("bob"), "closed")
    (closed / "open").mkdir(parents=True)
    team.mkdir()
    (team / "data").write_text("of the team\n")
    for path, uid, gid, mode in (team, 0, TEAM, 0o770), (closed, UIDS["bob"], UIDS["bob"], 0o700):
        os.chown(path, uid, gid)
        path.chmod(mode)
    return team, closed


def test_she_mounts_what_she_can_open(lab, places):
    team, closed = places
    lab.write("ann", "mounts.sh", f"""#!/bin/bash
        step() {{ srun --container-image=./tools.sqsh --container-mounts="$@"; }}
        step {team}:/a/b:ro,tmpfs:/a,{team}/data sh -c 'cat /a/b/data {team}/data; touch /a/new /a/b/new'
        ln -s {closed}/open link
        for path in {closed} {closed}/open ./link /absent; do step $path:/x true; done""")
    assert lines(lab.shell("ann", "sbatch -QW -o out mounts.sh; grep -v ^srun: out | sed 's/^slurmstepd-[^ ]* //'")) == lines(f"""
        of the team
        of the team
        touch: /a/b/new: Read-only file system
        error: --container-mounts: cannot open '{closed}': Permission denied
        error: --container-mounts: cannot open '{closed}/open': Permission denied
        error: --container-mounts: cannot open './link': Permission denied
        error: --container-mounts: cannot open '/absent': No such file or directory""")


def test_a_plain_image_gets_the_driver_of_the_jobs_gpus(lab):
    look = "sh -c 'echo $CUDA_VISIBLE_DEVICES ${LD_LIBRARY_PATH##*:} $(ls /usr/local/nvidia/lib64 2>/dev/null)'"
    assert lines(lab.shell("ann", f"srun -Q -G1 --container-image=./tools.sqsh {look}; srun -Q --container-image=./tools.sqsh {look}")) == [
        "0 /usr/local/nvidia/lib64 libnvidia-ml.so.1", lab.cluster.path("driver")]


def list_squashfuses(lab):
    found = []
    for path in glob.glob("/proc/[0-9]*/cmdline"):
        try:
            words = pathlib.Path(path).read_text(errors="replace").split("\0")
        except OSError:
            continue
        if words[0] in ("squashfuse", "squashfuse_ll") and any(word.startswith(lab.cluster.directory) for word in words):
            found.append(pathlib.Path(path).parent)
    return found


def test_squashfuse_is_hers_and_outlasts_the_jobs_sigterm(lab):
    wait_for(lambda: not list_squashfuses(lab), what="the end of earlier steps")
    lab.write("ann", "saves.sh", """#!/bin/bash
        srun --container-image=./tools.sqsh sh -c 'trap "sleep 0.3; cat /of-the-image >~/saved; exit" TERM; cat /proc/self/cgroup >~/cgroup
            touch ~/runs; while :; do sleep 0.1; done'""")
    job = lab.shell("ann", "submit -o out saves.sh; await 'ls runs'").strip()
    [process] = list_squashfuses(lab)
    assert process.stat().st_uid == UIDS["ann"]
    assert (process / "cgroup").read_text() == pathlib.Path(lab.secure.home("ann"), "cgroup").read_text(encoding="ascii")
    assert lab.shell("ann", f"scancel {job}; ended {job}; cat saved") == "yes"
    wait_for(lambda: not list_squashfuses(lab), what="the end of squashfuse")


def test_a_bad_image_is_named(lab):
    home = pathlib.Path(lab.secure.home("ann"))
    whole = (home / "tools.sqsh").read_bytes()
    (home / "short.sqsh").write_bytes(whole[:100000])
    (home / "garbled.sqsh").write_bytes(whole[:48] + b"\xff" * 48 + whole[96:])
    (home / "text.sqsh").write_text("not an image\n" * 20)
    (home / "secret.sqsh").write_bytes(whole)
    (home / "secret.sqsh").chmod(0o600)
    program = bytearray(pathlib.Path("/bin/busybox").read_bytes()[:4096])
    program[18:20] = b"\x02\x00"  # e_machine: SPARC
    make_squashfs(lab, "sparc.sqsh", {"bin/busybox": bytes(program)})
    lab.write("ann", "bad.sh", """#!/bin/bash
        for image in {short,garbled,text,secret,absent,sparc}.sqsh absent:1 me@tools:1; do srun --container-image=$image true; done""")
    errors = lines(lab.shell("ann", "sbatch -QW -o out bad.sh; grep ^slurmstepd out | cut -d' ' -f3-"))
    starts = [f"The image '{home}/short.sqsh' is damaged: it has 100000 of", f"Cannot read the image '{home}/garbled.sqsh': ",
              f"The image '{home}/text.sqsh' is not a squashfs file", f"Cannot open the image '{home}/secret.sqsh': Permission denied",
              f"Cannot open the image '{home}/absent.sqsh': No such file", f"execve(): true: the image '{home}/sparc.sqsh' is for another",
              "Failed to pull the image 'absent:1'", "The image 'me@tools:1' needs the line 'machine REGISTRY login me password"]
    assert [error[:len(start)] for error, start in zip(errors, starts, strict=False)] == starts


@pytest.mark.parametrize(("command", "error"), [
    ("srun --container-mounts=/a true", "--container-mounts needs --container-image"),
    ("srun --container-image=dockerd://a true", "'dockerd://a' is not supported"),
    ("srun --container-image=a --container-mounts=data:/a true", "'data:/a' is not SRC[:DST[:FLAGS]]"),
    ("srun --container-image=a --container-mounts=/a:/a:rshared true", "the flag 'rshared'"),
    ("srun --container-image=a --container-writable --container-readonly true", "contradict each other"),
    ("srun --container-image=a --container-name=a:no_exec true", "':no_exec' is not supported"),
    ("srun --container-image=a --container-save=a.sqsh true", "images are not built here"),
    ("sbatch --volume=/data:data --wrap true", "a volume's name, and no directory"),
    ("printf '#!/bin/sh\\n#SBATCH --container-image=example.org#a\\n' | sbatch", "write example.org/IMAGE"),
])
def test_options_that_are_refused(lab, command, error):
    assert error in lab.shell("ann", command + " && echo accepted")


def test_a_prune_removes_her_store_unless_a_step_uses_it(lab):
    def list_stores():
        return [path for agent in lab.agents for path in glob.glob(agent.flags["work_dir"] + "/user_images/stores/%d/store" % UIDS["bob"])]

    def prune():
        for agent in lab.agents:
            assert lab.secure.request("admin", "POST", "/api/v1", {"type": "PRUNE_IMAGES", "prune_images": {}}, to=agent).status == 200

    job = lab.shell("bob", "submit --container-image=tools:1 --wrap 'touch ~/runs; sleep 1000'; await 'ls runs'").strip()
    prune()
    assert len(list_stores()) == 1
    lab.shell("bob", f"scancel {job}; ended {job}")
    wait_for(lambda: prune() or not list_stores(), what="the store's removal")


@pytest.mark.rest
@pytest.mark.skipif(not shutil.which("mpicc.mpich") or not shutil.which("mpicc.openmpi"), reason="needs both MPIs")
@pytest.mark.parametrize(("mpi", "option"), [("mpich", "pmi2"), ("openmpi", "pmix")])
def test_ranks_of_mpi_find_each_other(lab, mpi, option):
    lab.write("ann", "sum.c", """#include <mpi.h>
        #include <stdio.h>
        #include <unistd.h>
        int main(void) {
            int rank, sum;
            MPI_Init(0, 0);
            MPI_Comm_rank(MPI_COMM_WORLD, &rank);
            MPI_Allreduce(&rank, &sum, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
            printf("sum %d %d\\n", sum, access("/of-the-image", F_OK));
            return MPI_Finalize();
        }""")
    # The node's libraries stand in for those of an image with MPI.
    mounts = ",".join(path for path in ("/usr", "/lib", "/lib64", "/etc/alternatives", "/etc/openmpi") if os.path.exists(path))
    output = lab.shell("ann", f"mpicc.{mpi} sum.c -o sum && srun -Q -n2 --mpi={option} --container-image=./tools.sqsh "
                       f"--container-mounts={mounts} ~/sum")
    assert output.count("sum 1 0\n") == 2, output


# ---- the runtime oci ----

def make_container(*paths):
    return {"type": "MESOS", "runtime": "oci", "docker": {"image": "tools:1"},
            "volumes": [{"hostPath": str(path), "containerPath": "/host%d" % i, "mode": "RW"} for i, path in enumerate(paths)]}


def ask(lab, method, path, body=None):
    answer = lab.secure.request("ann", method, path, body, to=lab.secure.service)
    assert answer.status in (200, 201), answer.text
    return answer.json()


def test_a_job_of_the_runtime_oci_has_her_account_and_the_driver(lab):
    home = lab.secure.home("ann")
    look = ("echo $(id -u) $(id -un) $(id -Gn) $HOME $PWD $WHOSE $(cat /of-the-image) $LD_LIBRARY_PATH $(ls /usr/local/nvidia/lib64);"
            "while read line; do case $line in Cap[PB]*|NoNew*) echo $line; esac; done </proc/self/status;"
            "touch /new ~/of-job; until [ -e ~/go ]; do sleep 0.1; done")
    job = lab.secure.mesos("ann", "job", "submit", "--image=tools:1", "--runtime=oci", "--gpus=1", "--", "sh", "-c", look).strip()
    wait_for(lambda: os.path.exists(home + "/of-job"), 60, lambda: lab.secure.mesos("ann", "job", "runs", job))
    assert os.stat(home + "/of-job").st_uid == UIDS["ann"]
    [task] = [one["id"] for one in lab.secure.leader.get("/tasks").json()["tasks"] if one["state"] == "TASK_RUNNING"]
    assert lab.secure.mesos("ann", "task", "exec", task, "--", "sh", "-c", "id -Gn; ls /new ~/of-job").split() == [
        "ann", "team", "/new", home + "/of-job"]
    lab.write("ann", "go", "")
    lab.secure.mesos("ann", "job", "wait", job)
    assert lines(lab.secure.mesos("ann", "job", "logs", job)) == [
        f"{UIDS['ann']} ann ann team {home} /work image yes /usr/local/nvidia/lib64 libnvidia-ml.so.1",
        "CapPrm: " + "0" * 16, "CapBnd: " + "0" * 16, "NoNewPrivs: 1"]


def test_job_submit_takes_the_options_of_docker_run(lab):
    lab.write("ann", "input", "her data\n")
    job = lab.secure.mesos("ann", "job", "submit", "--wait", "--image=docker://tools:1", "-v", lab.secure.home("ann") + ":/data:ro",
                           "--workdir=/data", "--", "cat", "input").strip()
    assert lab.secure.mesos("ann", "job", "logs", job) == "her data\n"
    assert "--container-image" in lab.secure.run("ann", "mesos", "job", "submit", "--image=./tools.sqsh", "true").stderr


def test_a_job_of_the_runtime_oci_ends_by_sigterm(lab):
    script = "(trap 'sleep 0.2; echo child; exit' TERM; touch ~/waits; while sleep 0.1; do :; done) 2>/dev/null & exec sleep 1000"
    run = {"args": ["sh", "-c", script], "container": make_container(), "taskKillGracePeriodSeconds": 600}
    job = ask(lab, "POST", "/v1/runs", {"run": run})["number"]
    lab.shell("ann", f"await 'ls waits'; scancel {job}")
    wait_ended(lab.secure.service, job)
    assert lab.secure.mesos("ann", "job", "logs", str(job)) == "child\n"


@pytest.mark.parametrize("outer", ["/host", "host"])
def test_the_runtime_oci_makes_mount_points_with_her_rights(lab, places, outer):
    team, closed = places
    (closed / "open").chmod(0o777)

    def run(path, inner):
        container = make_container(path, team)
        container["volumes"][0]["containerPath"], container["volumes"][1]["containerPath"] = outer, f"{outer}/{inner}"
        return wait_ended(lab.secure.service, ask(lab, "POST", "/v1/runs", {"run": {"cmd": "true", "container": container}})["number"])[0]

    top = pathlib.Path(lab.cluster.path())
    for point in closed / "open" / "new", top / "new":
        end = run(top, point.relative_to(top))
        assert not point.exists() and "Permission denied" in end["message"], end
    assert run(team, "point")["state"] == "COMPLETED" and (team / "point").stat().st_uid == UIDS["ann"]
    (team / "point").rmdir()


def test_the_runtime_oci_opens_host_paths_with_her_rights(lab, places):
    team, closed = places
    ask(lab, "PUT", "/v2/apps/ann/web", {"cmd": "cat /host0/data >/host0/copy; sleep 1000", "cpus": 0.1, "mem": 32,
                                         "container": {**make_container(team), "user": "root"}})
    wait_for(lambda: (team / "copy").exists() and (team / "copy").read_text() == "of the team\n", 30,
             lambda: ask(lab, "GET", "/v2/apps/ann/web")["app"].get("lastTaskFailure", "the app"))
    assert (team / "copy").stat().st_uid == UIDS["ann"]
    ask(lab, "DELETE", "/v2/apps/ann/web")

    link = pathlib.Path(lab.secure.home("ann"), "to-bob")
    link.symlink_to(closed / "open")
    denied = [closed, closed / "open", closed / "absent", link]
    causes = {**dict.fromkeys(denied, "Permission denied"), f"/proc/self/root{team}": "Too many levels", "/absent": "No such file"}
    jobs = {path: ask(lab, "POST", "/v1/runs", {"run": {"cmd": "true", "container": make_container(path)}})["number"] for path in causes}
    for path, job in jobs.items():
        message = wait_ended(lab.secure.service, job)[0]["message"]
        assert f"cannot open the host's path '{path}': {causes[path]}" in message

    by_mesos_rules = {"cmd": "true", "container": {**make_container(team), "runtime": "mesos"}}
    assert "host's path" in lab.secure.request("ann", "POST", "/v1/runs", {"run": by_mesos_rules}, to=lab.secure.service).text
