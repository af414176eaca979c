# SPDX-License-Identifier: Apache-2.0
"""Layers where the image format and overlayfs differ, as a task sees them with each way to join layers."""

import os
import subprocess

import pytest

import registry as registries
from imaged import image, make_base, run, skip_on_overlayfs, start_agent
from registry import make_layer
from test_image_forms import directory

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="images need an agent of root")

MODES = "busybox stat -c '%n %a %u' "

# The layers above the base, a command, and what it prints.
CASES = {
    "implied": ([
        [("srv", directory(0o750, uid=5)), ("srv/db", directory(0o700, uid=7)), ("late", directory(0o700)), ("emptied", directory(0o1777)),
         ("emptied/old", ""), ("anew", directory(0o700)), ("gone", directory(0o700)), ("own", directory(0o700))],
        [("tmp/x", ""), ("srv/db/x", ""), ("late/x", ""), ("late", directory(0o711)), ("emptied/.wh..wh..opq", ""), ("anew/x", ""),
         (".wh.anew", ""), (".wh.gone", "")],
        [("tmp/.wh.x", ""), ("gone/x", ""), ("own", directory(0o755))],
    ], MODES + "/tmp /srv /srv/db /late /emptied /anew /gone /own; ls /emptied /srv/db /tmp",
        "/tmp 1777 0 /srv 750 5 /srv/db 700 7 /late 711 0 /emptied 1777 0 /anew 755 0 /gone 755 0 /own 755 0 /emptied: /srv/db: x /tmp:"),
    # Another image has the same layer on top of other directories.
    "shared": ([[("gone", directory(0o711, uid=3))], [("tmp/.wh.x", ""), ("gone/x", ""), ("own", directory(0o755))]], MODES + "/gone", "/gone 711 3"),
    "opaque-root": ([[("old", "")], [("./.wh..wh..opq", "")], None], "ls /old /of-the-image 2>/dev/null; true", "/of-the-image"),
    "nameless": ([[("a/b/kept", ""), ("a/kept", ""), ("a/c/old", "")],
                  [("a/b/.wh.", ""), ("a/b/.wh..", ""), ("a/b/.wh...", ""), ("a/b/.wh.../x", ""), ("a/.wh.c/", None)]],
                 "ls /a /a/b", "/a: b kept /a/b: kept"),
}


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    folder, base = str(tmp_path_factory.mktemp("images")), make_base()
    for name, (layers, _, _) in CASES.items():
        registries.save(folder, name, [base, *[base if entries is None else make_layer(entries, bytes) for entries in layers]])
    return folder


@pytest.fixture
def store_on_overlayfs(tmp_path):
    """As an agent in a container has it. Such a store keeps whiteouts as files."""
    for name in ("lower", "upper", "work", "joined"):
        os.mkdir(tmp_path / name)
    subprocess.run(["mount", "-t", "overlay", "-o", "lowerdir=lower,upperdir=upper,workdir=work", "overlay", "joined"], cwd=tmp_path, check=True)
    yield str(tmp_path / "joined/store")
    subprocess.run(["umount", "-l", tmp_path / "joined"], check=True)


@pytest.mark.parametrize("way", ["overlay", "copy", "store-on-overlayfs"])
def test_what_a_task_sees(request, tmp_path, images, way):
    skip_on_overlayfs(tmp_path)
    flags = {"docker_store_dir": request.getfixturevalue("store_on_overlayfs")} if way.startswith("store") else {"image_provisioner_backend": way}
    cluster, master = request.getfixturevalue("cluster"), request.getfixturevalue("master")
    agent = start_agent(cluster, master, images, **flags)
    scheduler = cluster.scheduler(master)
    seen = {}
    for name, (_, command, _) in CASES.items():
        end, text = run(cluster, agent, scheduler, command, image(name))
        seen[name] = " ".join(text.split()) if text is not None else end["message"]
    assert seen == {name: says for name, (_, _, says) in CASES.items()}
