# SPDX-License-Identifier: Apache-2.0
"""The benchmark of images starts its podman container also where podman's runtime is runc."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pytest

import harness
import leftovers

SCRIPT = """import pathlib, sys, bench_images
folder = pathlib.Path(sys.argv[1])
bench_images.start_by_podman(folder, bench_images.make_root(folder), 1)
assert not bench_images.leftovers.find_cgroups(bench_images.CGROUP)
"""


@pytest.fixture
def folder():
    with tempfile.TemporaryDirectory(dir="/tmp") as path:  # podman takes a --runroot of at most 50 characters
        yield pathlib.Path(path)


@pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("podman") or not shutil.which("runc") or not leftovers.has_cgroups(),
                    reason="it needs root, podman, runc and control groups")
def test_podman_with_runc(folder):
    (folder / "bin").mkdir()
    (folder / "bin/podman").write_text('#!/bin/sh\nexec %s --runtime=runc --storage-driver=vfs --tmpdir=%s/tmp "$@"\n' % (shutil.which("podman"), folder))
    (folder / "bin/podman").chmod(0o755)
    ended = subprocess.run([sys.executable, "-B", "-c", SCRIPT, folder], cwd=os.path.join(harness.ROOT, "bench"), capture_output=True, text=True,
                           env={**os.environ, "PATH": "%s/bin:%s" % (folder, os.environ["PATH"])}, timeout=120 * harness.PATIENCE, check=False)
    assert ended.returncode == 0, ended.stderr
