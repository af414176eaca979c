# SPDX-License-Identifier: Apache-2.0
"""A member's PyTorch job trains on two nodes, in a .sqsh image. It runs only if MESETA_PYTORCH names an environment that was made by

    micromamba create -p DIRECTORY -c conda-forge pytorch-cpu 'libblas=*=*openblas' numpy
"""

import os
import pathlib
import random
import shutil
import subprocess

import pytest

from lib.container_jobs import NEEDS_FUSE, Lab

PYTORCH = os.environ.get("MESETA_PYTORCH", "")
LIBC = "ld-linux*.so.? libc.so.6 libm.so.6 libdl.so.2 libpthread.so.0 librt.so.1 libutil.so.1 libresolv.so.2"

pytestmark = [pytest.mark.soak, pytest.mark.root, pytest.mark.cgroups, NEEDS_FUSE,
              pytest.mark.skipif(not PYTORCH, reason="needs MESETA_PYTORCH")]


def make_image(root, path):
    """The environment is the image's root. It needs only this machine's C library, and the files that enroot would write."""
    for name in "etc", "lib64":
        (root / name).mkdir(parents=True)
    for pattern in LIBC.split():
        for library in pathlib.Path("/lib").glob("*-linux-gnu/" + pattern):
            shutil.copy(library, root / "lib64")
    (root / "etc/environment").write_text("PATH=/bin\nPYTHONHOME=/\nLD_LIBRARY_PATH=/lib64\nPYTORCH_VERSION=2\nGLOO_SOCKET_IFNAME=lo\n")
    subprocess.run(["mksquashfs", PYTORCH + "/bin", PYTORCH + "/lib", root / "etc", root / "lib64", path, "-quiet", "-no-progress",
                    "-all-root", "-noD", "-noF", "-no-duplicates", "-comp", "lzo"], check=True)


def test_pytorch_trains_across_two_nodes(secure):
    lab, home = Lab(secure), pathlib.Path(secure.home("ann"))
    make_image(pathlib.Path(secure.cluster.path("root")), home / "pytorch.sqsh")
    points = [(random.uniform(-1, 1), random.uniform(-1, 1)) for _ in range(400)]
    lab.write("ann", "data.csv", "".join("%f,%f,%f\n" % (x, y, x * y) for x, y in points))
    lab.write("ann", "train.py", pathlib.Path(__file__).with_name("train.py").read_text(encoding="utf-8"))
    lab.write("ann", "train.sh", "#!/bin/bash\n#SBATCH --nodes=2 --ntasks-per-node=1 --mem=2G\n"
              "srun --container-image=./pytorch.sqsh --container-workdir=$PWD python train.py\n")
    output = lab.shell("ann", "sbatch -QW -o out train.sh; echo status $?; cat out", timeout=300)
    print(output)
    assert output.startswith("status 0\n")
    ranks = sorted(line.split()[1:] for line in output.splitlines() if line.startswith("trained"))
    assert [(rank[0], rank[2]) for rank in ranks] == [("0", "ann"), ("1", "ann")]
    assert {rank[1] for rank in ranks} == {"127.0.0.2", "127.0.0.3"}
    assert all(float(rank[4]) < float(rank[3]) / 5 for rank in ranks)
    assert ranks[0][5] == ranks[1][5]  # the same weights, from different rows
    assert (home / "model.pt").stat().st_uid == home.stat().st_uid
