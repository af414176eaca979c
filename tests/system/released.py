# SPDX-License-Identifier: Apache-2.0
"""The programs of the last release, built from this repository, for the tests of upgrades.

Its package is built once, into the cache, and unpacked in build-released/. No test builds an earlier release; upgrade/states has
what those stored.
"""

import glob
import os
import shutil
import subprocess

import pytest

import harness
from harness import ROOT
from lib import cache

RELEASES = {"1": "28090ffaf70b482fa00f6303d5ab2191d6471713", "2": "85b80a32bbd95c0977a97675e53a5cbf185c3eda",
            "3": "a35fbe7dbe1e55b800531f7c9b758a44c1289e8a", "4": "a07df7930bfe26fa195594572c9b4aa4b445d41f",
            "5": "4a17101d14c825e77740b58ec00a279e67535862", "6": "23d3f5e911ee06bcb90a8f1274af917ebe64577a"}
LAST = max(RELEASES, key=int)
COMMIT = RELEASES[LAST][:8]
PROGRAMS = ["mesos-master", "mesos-agent", "mesos-executor", "mesos-default-executor", "mesos-containerizer",
            "mesos-fetcher", "mesos-http-check"]

# The release's own script builds its package, but neither optimizes nor compresses. The example is in no package.
MAKE_PACKAGE = r"""
cd "$1/source"
sed -i 's|packaging/setup-release|meson setup --buildtype=plain|; s/-Db_lto=true/--buildtype=plain/; s/ -D_FORTIFY_SOURCE=2//
    s/CFLAGS="-g /CFLAGS="/; s/-Zxz/-Znone/; s/compression=xz/compression=none/' packaging/build-deb
SOURCE_DATE_EPOCH=$(stat -c %Y meson.build) packaging/build-deb
example=$(find src -type d -name libmesos)/example-framework
ninja -C build-deb "$example"
mv build-deb/*.deb "build-deb/$example" ..
cd ..
rm -r source
"""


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


def make_package(release):
    """Returns the directory in the cache that has the Debian packages of a release."""
    def make(entry):
        unpack(RELEASES[release], os.path.join(entry, "source"))
        run("sh", "-ec", MAKE_PACKAGE, "sh", entry, env={**os.environ, "CCACHE_DISABLE": "1", "BUILD_DEB": ""})
    return cache.keep("release-" + RELEASES[release][:8], MAKE_PACKAGE, make)


def build(release=LAST):
    """Returns a directory with all programs of a release. Beside it are the library, its example, source/ and the unpacked package/.

    These are copies in the checkout, because tasks of other users may be unable to reach the cache."""
    folder = os.path.join(ROOT, "build-released", release)
    entry = make_package(release)
    mark = os.path.join(folder, os.path.basename(entry))
    with cache.locked(folder):
        if not os.path.exists(mark):
            cache.remove(folder)
            os.makedirs(os.path.join(folder, "bin"))
            unpack(RELEASES[release], os.path.join(folder, "source"))
            run("dpkg-deb", "--extract", *glob.glob(glob.escape(entry) + "/meseta_*.deb"), os.path.join(folder, "package"))
            run("sh", "-ec", """cd "$1"
                cp -al package/usr/bin/* package/usr/sbin/* package/usr/libexec/mesos/* bin
                ln -s package/usr/share package/usr/lib/*/libmesos.so.1.0.0 .
                cp "$2/example-framework" .
                touch "$3" """, "sh", folder, entry, mark)
    return os.path.join(folder, "bin")


@pytest.fixture(scope="session")
def programs():
    """The build downloads files, so this fixture precedes a test's own network namespace."""
    return build()


class Installation:
    """A folder with the programs of a cluster: links, which upgrade() changes one by one, as a package does."""

    def __init__(self, directory):
        self.directory, self.former = directory, build()
        os.mkdir(directory)
        self._install(self.former)

    def _install(self, source):
        for name in PROGRAMS:
            path = os.path.join(self.directory, name)
            os.symlink(os.path.join(source, name), path + ".new")
            os.rename(path + ".new", path)

    def upgrade(self):
        self._install(harness.BIN)
