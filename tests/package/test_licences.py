# SPDX-License-Identifier: Apache-2.0
"""What the LGPL asks of static programs: its text, the libraries' sources, and a way to link the programs again."""

import glob
import os
import re
import shutil
import tarfile

import pytest

from new_debian import ROOT, run

OWN = os.uname().machine
DIST = os.environ.get("MESETA_DIST", os.path.join(ROOT, "build-dist"))
UNDER_THE_LGPL = ["glibc", "libxcrypt", "acl", "nettle", "libseccomp"]


@pytest.fixture(scope="module", autouse=True)
def dist():
    if "MESETA_DIST" not in os.environ:
        run([os.path.join(ROOT, "packaging", "build-dist"), OWN])


def unpack(pattern, folder):
    with tarfile.open(max(glob.glob(pattern))) as archive:
        archive.extractall(folder)


@pytest.fixture(scope="module", autouse=True)
def sources(dist):
    missing = os.path.join(DIST, OWN, "sources", "MISSING")
    assert not os.path.exists(missing), "The mirror lacks the sources in %s. Try another MIRROR, or SECURITY=no." % missing


def test_each_licence_and_source_is_there(tmp_path):
    unpack(glob.escape(DIST) + "/meseta-*-linux-%s.tar.xz" % OWN, tmp_path)
    unpack(glob.escape(DIST) + "/meseta-*-sources.tar", tmp_path)
    docs = tmp_path / "meseta/share/doc/meseta"
    assert (docs / "LICENSE").is_file() and (docs / "NOTICE").is_file()
    versions = dict(line.split() for line in (docs / "linked/VERSIONS").read_text().splitlines())
    for name in UNDER_THE_LGPL:
        assert (tmp_path / "meseta-sources/libraries" / ("%s_%s.dsc" % (name, versions[name].split(":")[-1]))).is_file()
        for licence in re.findall(r"common-licenses/(L?GPL-[23](?:\.1)?)", (docs / "linked" / name).read_text()):
            assert (docs / "linked" / licence).is_file(), (name, licence)


def test_the_programs_are_linked_with_a_library_of_ones_own(tmp_path):
    unpack(glob.escape(DIST) + "/meseta-*-sources.tar", tmp_path)
    library = tmp_path / "mine" / OWN / "libseccomp.a"
    library.parent.mkdir(parents=True)
    shutil.copy(os.path.join(DIST, OWN, "root/usr/lib", OWN + "-linux-gnu", library.name), library)
    assert b"epoll_pwait2" in library.read_bytes()
    library.write_bytes(library.read_bytes().replace(b"epoll_pwait2", b"my_own_build"))

    source = tmp_path / "meseta-sources/meseta"
    run(["./dev", "dist", "ARCHITECTURES=" + OWN, "LIBRARIES=%s" % (tmp_path / "mine")], cwd=source)
    unpack(glob.escape(str(source)) + "/build-dist/meseta-*-linux-%s.tar.xz" % OWN, tmp_path)
    assert b"my_own_build" in (tmp_path / "meseta/bin/mesos-agent").read_bytes()
    run([tmp_path / "meseta/bin/mesos-agent", "--version"])
