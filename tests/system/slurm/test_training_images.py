# SPDX-License-Identifier: Apache-2.0
"""What training jobs need of images and nodes: the GPUs' driver, /dev/shm, a registry's limits, and output on FUSE."""

import os
import pathlib
import re
import shutil
import subprocess

import pytest

import harness
import imaged
from harness import wait_for
from lib import mock_gpus
from lib.container_jobs import NEEDS_FUSE, Lab
from lib.mock_registry import StandIn, make_answers
from registry import Registry, digest, make_layer
from secure import run_secure

pytestmark = [pytest.mark.root, pytest.mark.cgroups, NEEDS_FUSE]

cluster = pytest.fixture(scope="module")(harness.run_cluster)
secure = pytest.fixture(scope="module")(run_secure)

LOADS = """#include <dlfcn.h>
#include <stdio.h>
int main(void) { void *cuda = dlopen("libcuda.so.1", RTLD_NOW); return puts(cuda ? dlsym(cuda, "version") : dlerror()) < 0; }"""


def compile_c(text, path, *options):
    subprocess.run(["cc", "-x", "c", "-", "-o", path, *options], input=text, text=True, check=True)
    return pathlib.Path(path).read_bytes()


def make_cuda(directory, version):
    os.makedirs(directory, exist_ok=True)
    os.symlink("libcuda.so." + version, os.path.join(directory, "libcuda.so.1"))
    return compile_c(f'const char version[] = "{version}";', os.path.join(directory, "libcuda.so." + version), "-shared", "-fPIC",
                     "-Wl,-soname,libcuda.so.1")


def make_glibc_layer(scratch):
    """This machine's C library and ldconfig, and the program `loads`."""
    files = {"bin/loads": compile_c(LOADS, scratch), "sbin/ldconfig": pathlib.Path("/sbin/ldconfig").read_bytes()}
    for path in re.findall(r"/\S+", subprocess.run(["ldd", scratch], capture_output=True, text=True, check=True).stdout):
        files[path[1:]] = pathlib.Path(path).read_bytes()
    return make_layer([(path, {"text": data, "mode": 0o755}) for path, data in files.items()])


@pytest.fixture(scope="module", name="lab")
def start_lab(cluster, secure):
    registry = Registry(cluster.path("registry"))
    try:
        layers = [imaged.make_base(), make_glibc_layer(cluster.path("loads"))]
        registry.push("plain", "1", layers, Env=["PATH=/bin"])
        for version in "535.1.1", "580.1.1":
            cuda = {"text": make_cuda(cluster.path(version), version), "mode": 0o755}
            compat = make_layer([("usr/local/cuda/compat/libcuda.so." + name, cuda) for name in (version, "1")])
            registry.push("cuda", version, [*layers, compat], Env=["PATH=/bin", "LD_LIBRARY_PATH=/usr/local/nvidia/lib64"])
        yield Lab(secure, "http://" + registry.address, lambda directory: make_cuda(directory, "550.1.1"), default_runtime="oci")
    finally:
        registry.close()


def run_in_image(lab, how, image, script, options=""):
    if how == "srun":
        return lab.shell("ann", f"srun -Q {options} --container-image={image} sh -c '{script}' 2>/dev/null")
    return lab.shell("ann", f"mesos job submit --wait {options} --image={image} --network=host --stdout=$HOME/in-image -- "
                            f"sh -c '{script}' >log 2>&1 || cat log; cat in-image")


@pytest.mark.parametrize("how", ["srun", "submit"])
@pytest.mark.parametrize(("image", "loaded"), [("plain:1", "550.1.1"), ("cuda:535.1.1", "550.1.1"), ("cuda:580.1.1", "580.1.1")])
def test_an_image_loads_the_newer_libcuda_also_without_variables(lab, how, image, loaded):
    assert run_in_image(lab, how, image, "loads; env -i /bin/loads", "--gpus=1").split() == [loaded, loaded]


def test_a_jobs_memory_limits_its_shared_memory(lab):
    fill = "busybox dd if=/dev/zero of=/dev/shm/batch bs=1M count=100 2>/dev/null; busybox du -m /dev/shm/batch"
    assert run_in_image(lab, "submit", "plain:1", fill, "--mem=300").split()[0] == "100"


def test_a_gpu_in_mig_mode_is_withheld(lab):
    mock_gpus.set_state(lab.cluster.path("driver"), 1, "mig")
    for agent in lab.agents:
        agent.kill()
        agent.restart()
    wait_for(lambda: lab.shell("ann", "mesos node list --gpus | grep -c 'MIG mode'") == "2\n", 30,
             lambda: lab.shell("ann", "mesos node list --gpus"))
    assert set(lab.shell("ann", "sbatch -QW --mem=64M -G1 -a 1-4 -o gpu%a --wrap='echo $MESOS_GPUS'; cat gpu?").split()) == {"0"}


def serve_like_docker_hub(pulls_max, password=None):
    """Counts each GET of the manifest as a pull, and no HEAD. Set `is_down` for an outage."""
    answers = make_answers(imaged.make_base())
    manifest = answers["/v2/app/manifests/latest"]

    def answer(request):
        hub.pulls += request.command == "GET"
        if password and request.headers["Authorization"] != password:
            request.answer(401, WWW_Authenticate='Basic realm="hub"')
        elif hub.is_down or (request.command == "GET" and hub.pulls > pulls_max):
            request.answer(429, Retry_After="3600")
        else:
            request.answer(200, manifest, Docker_Content_Digest=digest(manifest))
    hub = StandIn({**answers, "/v2/app/manifests/latest": answer, "/v2/app/manifests/" + digest(manifest): answer})
    hub.pulls, hub.is_down = 0, False
    return hub


def test_an_image_that_the_node_has_costs_no_pull_and_survives_an_outage(lab):
    hub = serve_like_docker_hub(pulls_max=10)
    try:
        array = f"""rm -f pulled-*
                    sbatch -QW --mem=64M -a 1-30 -o pulled-%a --wrap='srun --container-image={hub.address}#app cat /of-the-image'
                    grep -lx yes pulled-* | wc -l"""
        assert lab.shell("ann", array) == "30\n"
        assert hub.pulls == 2  # one for each node
        hub.is_down = True
        assert lab.shell("ann", array.replace("1-30", "1-4")) == "4\n"
    finally:
        hub.close()


@pytest.mark.parametrize("password", ["$TOKEN", "$(echo s3 cret | tr -d [:blank:])"])
def test_enroots_password_may_be_a_variable_or_a_command(lab, password):
    hub = serve_like_docker_hub(pulls_max=10, password="Basic YW5uOnMzY3JldA==")
    try:
        assert lab.shell("ann", f"""mkdir -p enroot; echo 'machine {hub.address} login ann password {password}' >enroot/.credentials
            ENROOT_CONFIG_PATH=$PWD/enroot TOKEN=s3cret srun -Q --container-image={hub.address}#app cat /of-the-image""").endswith("yes")
    finally:
        hub.close()


@pytest.mark.skipif(not shutil.which("bindfs"), reason="needs bindfs")
def test_output_goes_to_a_fuse_mount_that_only_its_user_may_enter(lab):
    """Root is refused there, as on NFS with root_squash."""
    home, agent = lab.secure.home("ann"), lab.agents[0]
    lab.shell("ann", "mkdir behind mounted")
    uid = os.stat(home).st_uid
    enter = ["nsenter", "--mount", f"--target={agent.process.pid}"]
    server = lab.cluster.popen([*enter, "setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "bindfs", "-f", "--no-allow-other",
                                home + "/behind", home + "/mounted"])
    try:
        wait_for(lambda: "mounted" in pathlib.Path(f"/proc/{agent.process.pid}/mounts").read_text(encoding="utf-8"), what="the mount")
        assert subprocess.run([*enter, "ls", home + "/mounted"], capture_output=True, check=False).returncode != 0
        job = "sbatch -QW -w a1 --mem=64M -o mounted/out --wrap='echo hi; echo again >&2'; cat behind/out"
        assert lab.shell("ann", job) == "hi\nagain\n"
    finally:
        subprocess.run([*enter, "umount", "-l", home + "/mounted"], check=False)
        server.kill()
