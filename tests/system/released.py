# SPDX-License-Identifier: Apache-2.0
"""The programs of a release, built from this repository, for the tests of upgrades. MESETA_RELEASE is a number from RELEASES,
by default 1.

They lie in build-released/ and are kept between runs. Installation is where a cluster's programs are
installed: the daemons of a test run from there, and upgrade() puts the present ones in the place of the old.
"""

import fcntl
import functools
import os
import shutil
import subprocess

import pytest

import harness
from harness import ROOT

RELEASES = {"1": "28090ffaf70b482fa00f6303d5ab2191d6471713", "2": "85b80a32bbd95c0977a97675e53a5cbf185c3eda",
            "3": "a35fbe7dbe1e55b800531f7c9b758a44c1289e8a"}
RELEASE = os.environ.get("MESETA_RELEASE", "1")
FOLDER = os.path.join(ROOT, "build-released", RELEASE)
SOURCE = os.path.join(FOLDER, "source")
BUILD = os.path.join(FOLDER, "build")
BIN = os.path.join(BUILD, "bin")
LIBRARY = os.path.join(BUILD, "src", "libmesos", "libmesos.so.1.0.0")
PROGRAMS = ["mesos-master", "mesos-agent", "mesos-executor", "mesos-default-executor", "mesos-containerizer",
            "mesos-fetcher", "mesos-http-check"]
TARGETS = ["bin/" + name for name in PROGRAMS] + ["bin/mesos", "src/libmesos/libmesos.so.1.0.0",
                                                  "src/libmesos/example-framework"]


def run(*command, **options):
    result = subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            check=False, **options)
    assert result.returncode == 0, "%s failed:\n%s" % (" ".join(command), result.stdout.decode("utf-8", "replace")[-4000:])
    return result.stdout


def git(*command):
    """Git in a checkout that may belong to somebody else (`sudo`, a container)."""
    return subprocess.run(["git", "-c", "safe.directory=*", *command], cwd=ROOT, stdin=subprocess.DEVNULL, check=False,
                          capture_output=True)


def unpack(commit, source):
    archive = git("archive", "--format=tar", commit)
    if archive.returncode != 0:
        raise AssertionError(
            "The tests of upgrades build the programs of a release, commit %s, which is not in this checkout (%s). "
            "Get it with `git fetch --unshallow`, or `git fetch --depth=1 origin %s`." % (
                commit, archive.stderr.decode("utf-8", "replace").strip(), commit))
    shutil.rmtree(source + ".new", ignore_errors=True)
    os.mkdir(source + ".new")
    subprocess.run(["tar", "-x", "-C", source + ".new"], input=archive.stdout, check=True)
    os.rename(source + ".new", source)


def build(release=RELEASE, targets=TARGETS):
    """Builds what is not there yet, without optimization; a build that was broken off goes on. Returns the folder of the programs."""
    folder = os.path.join(ROOT, "build-released", release)
    source, built = os.path.join(folder, "source"), os.path.join(folder, "build")
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.isdir(source):
            unpack(RELEASES[release], source)
        if not os.path.exists(os.path.join(built, "build.ninja")):
            shutil.rmtree(built, ignore_errors=True)
            run("meson", "setup", built, source, "--buildtype=plain")
        # It asks for npm, which need not be installed.
        run("ninja", "-C", built, *targets, env={**os.environ, "PATH": os.path.join(ROOT, "tests") + ":" + os.environ["PATH"]})
    return os.path.join(built, "bin")


@functools.cache
def find_obstacle():
    """Why there are no such programs, or None."""
    try:
        build()
    except (AssertionError, OSError, subprocess.CalledProcessError) as error:
        return str(error)
    return None


@pytest.fixture(scope="session")
def programs():
    """For tests that need them: test_upgrade.py has one that fails without, and says why."""
    if find_obstacle() is not None:
        pytest.skip("the first release could not be built")


class Installation:
    """A folder with the programs of a cluster: links, which upgrade() changes one by one, as a package does."""

    def __init__(self, directory):
        self.directory = directory
        os.mkdir(directory)
        self._install(BIN)

    def _install(self, source):
        for name in PROGRAMS:
            path = os.path.join(self.directory, name)
            os.symlink(os.path.join(source, name), path + ".new")
            os.rename(path + ".new", path)

    def upgrade(self):
        self._install(harness.BIN)

    def downgrade(self):
        self._install(BIN)
