# SPDX-License-Identifier: Apache-2.0
"""What test machines are made of: a disk for each Debian release, Meseta's packages, and a shelf of other packages.

All of it is made on first use. What follows from this checkout's sources is kept in build-machines/, and the rest in the cache
(tests/system/lib/cache.py). Only this file uses the machine's own network.
A disk is one ext4 image, so a checkout never holds device files or files of other users.
"""

import contextlib
import functools
import glob
import inspect
import os
import platform
import re
import shutil
import subprocess

import released
from lib import cache
from lib.cache import digest, locked

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
BUILD = os.environ.get("MESETA_BUILD", os.path.join(ROOT, "build"))
OWN = os.path.join(ROOT, "build-machines")  # what follows from this checkout
STATIC = os.path.join(OWN, "static")
RELEASES = ["bookworm", "trixie"]
CLONE = "/home/ann/meseta"  # on a builder's disk
MIRROR = os.environ.get("MIRROR", "http://deb.debian.org")

# A server as Debian's installer leaves it, less its kernel and boot loader.
STANDARD = ("systemd systemd-sysv dbus dbus-user-session libpam-systemd openssh-server openssh-client sudo iproute2 procps curl "
            "python3 ca-certificates tzdata")
# These would change the kernel that the machine shares with its host, or wait for devices that it lacks.
MASKED = ("systemd-sysctl.service systemd-binfmt.service systemd-modules-load.service systemd-pstore.service console-getty.service "
          "systemd-random-seed.service systemd-remount-fs.service systemd-journald-audit.socket getty-static.service getty@.service "
          "sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount sys-fs-fuse-connections.mount dev-hugepages.mount "
          "proc-sys-fs-binfmt_misc.automount proc-sys-fs-binfmt_misc.mount apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer "
          "e2scrub_reap.service fstrim.timer")

MAKE_DISK = r"""
truncate -s 4G "$DISK"
mkfs.ext4 -q -E lazy_itable_init=0 "$DISK"
mount -o loop,discard,nobarrier "$DISK" /mnt
debootstrap --variant=minbase "$RELEASE" /mnt "$MIRROR/debian"
cd /mnt
echo force-unsafe-io >etc/dpkg/dpkg.cfg.d/fast
printf '#!/bin/sh\nexit 101\n' >usr/sbin/policy-rc.d
chmod 755 usr/sbin/policy-rc.d
mount -t proc proc proc
chroot . apt-get -q install -y --no-install-recommends $STANDARD
chroot . useradd --create-home --shell /bin/bash --groups sudo ann
chroot . useradd --create-home --shell /bin/bash bob
chroot . systemctl mask $MASKED
echo 'ann ALL=(ALL) NOPASSWD: ALL' >etc/sudoers.d/ann
printf '[Journal]\nReadKMsg=no\nAudit=no\n' >etc/systemd/journald.conf
printf 'StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n' >etc/ssh/ssh_config.d/lab.conf
printf '[global]\nno-index = true\nfind-links = /srv/debian/wheels\n' >etc/pip.conf
echo 'deb [trusted=yes] file:/srv/debian ./' >etc/apt/sources.list
echo 'debconf debconf/frontend select Noninteractive' | chroot . debconf-set-selections
rm -rf usr/sbin/policy-rc.d var/cache/apt/archives/*.deb var/cache/apt/*.bin var/lib/apt/lists/* var/lib/dbus/machine-id
: >etc/machine-id
: >etc/fstab
mkdir srv/debian srv/meseta
sync -f .
fstrim .
"""

ADD_LIBRARIES = r"""
mount -o loop,discard,nobarrier "$DISK" /mnt
mount --bind -o ro "$SHELF" /mnt/srv/debian
mount -t proc proc /mnt/proc
mount --rbind /dev /mnt/dev
env -u TMPDIR PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot /mnt sh -ec '
    apt-get -q update
    apt-get -q satisfy -y --no-install-recommends "$NEEDS"
    rm -rf /var/cache/apt/*.bin /var/lib/apt/lists/*'
sync -f /mnt
fstrim /mnt
"""

# Runs $INSIDE in a writable copy of a disk, with Debian's mirror as its source. $OUT is at /out.
# If $CLONE is set, that folder gets the checkout's sources. Only changed files get a new time, so a build there goes on from the last.
# If $CACHE is set, that folder is the compiler's cache there.
# If $SECURITY is set, apt also has the security suite, as Debian 12 needs for clang-22.
WITH_MIRROR = r"""
mount -o loop,discard,nobarrier "$DISK" /mnt
mkdir -p /mnt/out
[ -z "$OUT" ] || mount --bind "$OUT" /mnt/out
[ -z "$CLONE" ] || rsync -rlp --checksum --delete -og --chown=1000:1000 --exclude=/.git --exclude='/.venv*' --filter=':- .gitignore' \
    "$ROOT/" "/mnt$CLONE"
[ -z "$CACHE" ] || mount --bind --mkdir "$CACHE" /mnt/root/.cache/ccache
mount -t proc proc /mnt/proc
mount --rbind /dev /mnt/dev
for file in /etc/resolv.conf /etc/ssl/certs/ca-certificates.crt; do cp --remove-destination $file /mnt$file; done
echo "deb $MIRROR/debian $RELEASE main" >/mnt/etc/apt/sources.list
[ -z "$SECURITY" ] || echo "deb $MIRROR/debian-security $RELEASE-security main" >>/mnt/etc/apt/sources.list
printf '#!/bin/sh\nexit 101\n' >/mnt/usr/sbin/policy-rc.d
chmod 755 /mnt/usr/sbin/policy-rc.d
env -u TMPDIR PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot /mnt sh -ec "$INSIDE"
"""


def run(*command, **variables):
    result = subprocess.run(command, env={**os.environ, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C.UTF-8", **variables}, cwd=ROOT,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                            check=False)
    assert result.returncode == 0, "%s\n%s" % (" ".join(command), result.stdout[-6000:])
    return result.stdout


def run_apart(script, **variables):
    """Runs a script whose mounts and processes end with it. It uses /tmp, because a chroot lacks the run's TMPDIR."""
    run("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", script, MIRROR=MIRROR, ROOT=ROOT,
        TMPDIR="/tmp", **{"CACHE": "", "SECURITY": "", **variables})


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def keep(path, make):
    """Returns `path`. If it is missing, `make` creates it under another name first."""
    with locked(path):
        if not os.path.exists(path):
            run("rm", "-rf", path + ".part")
            make(path + ".part")
            os.rename(path + ".part", path)
    return path


def read_own_release():
    return platform.freedesktop_os_release().get("VERSION_CODENAME")


@functools.cache
def make_disk(release):
    def make(entry):
        run_apart(MAKE_DISK, DISK=entry + "/disk", RELEASE=release, STANDARD=STANDARD, MASKED=MASKED)
    return cache.keep("disk-" + release, [MAKE_DISK, STANDARD, MASKED], make) + "/disk"


def describe_sources():
    """Changes whenever a program, or another file of the packages, has changed."""
    files = glob.glob(os.path.join(BUILD, "bin", "mesos*"))
    for folder in "packaging", "catalogue", "docs":
        files += glob.glob(os.path.join(ROOT, folder, "**"), recursive=True)
    return digest([(path, os.stat(path).st_mtime_ns) for path in sorted(files) if os.path.isfile(path)])


def copy_disk(disk, target):
    with locked(disk) if disk.startswith(OWN) else contextlib.nullcontext():  # a builder's disk may be in use
        run("cp", "--sparse=always", disk, target)


def find_compiler_cache():
    """The folder of this machine's ccache, or an empty text."""
    folder = run("ccache", "--get-config", "cache_dir").strip() if shutil.which("ccache") else ""
    return folder if os.path.isdir(folder) else ""


def make_toolchain(release):
    """A disk with the packages that `./dev installed` brings. dpkg-dev is only downloaded, because the build must work without it."""
    disk = make_disk(release)
    inside = """
        /out/dev installed --version
        apt-get clean
        apt-get -q install -y --download-only --no-install-recommends dpkg-dev"""

    def make(entry):
        copy_disk(disk, entry + "/disk")
        shutil.copy(os.path.join(ROOT, "dev"), entry)
        run_apart(WITH_MIRROR, DISK=entry + "/disk", RELEASE=release, OUT=entry, CLONE="", SECURITY="yes", INSIDE=inside)
    packages = re.findall(r"^(?:\w+,)*(?:build|compiler)(?:,\w+)* +(\S+)", read("dev"), re.M)
    return cache.keep("toolchain-" + release, [disk, WITH_MIRROR, inside, packages], make) + "/disk"


@functools.cache
def make_builder(release):
    """A disk on which ann has this checkout and its build, in CLONE. The build is not optimized, which saves two thirds of the time."""
    disk = make_toolchain(release)
    builder = keep(os.path.join(OWN, "builder-%s-%s.img" % (release, digest(disk))), lambda part: copy_disk(disk, part))
    with locked(builder):
        run_apart(WITH_MIRROR, DISK=builder, RELEASE=release, OUT="", CLONE=CLONE, SECURITY="yes", CACHE=find_compiler_cache(), INSIDE="""
            cd "$CLONE"
            export CCACHE_DIR=/root/.cache/ccache CCACHE_MAXSIZE=0 # the host trims it, by its own limit
            ./dev installed OPTIONS=--buildtype=plain WERROR=true""")
    return builder


def build_elsewhere(release, folder):
    """Packs the packages in another Debian than this one."""
    builder = make_builder(release)
    os.makedirs(folder)
    with locked(builder):
        run_apart(WITH_MIRROR, DISK=builder, RELEASE=release, OUT=folder, CLONE=CLONE, SECURITY="yes", INSIDE="""
            cd "$CLONE"
            command -v dpkg-shlibdeps >/dev/null || apt-get -q install -y --no-install-recommends dpkg-dev
            packaging/build-deb --from=build --to=/tmp/packages
            mv /tmp/packages/*.deb /tmp/packages/Packages* /out
            chown -Rh ann: .""")


@functools.cache
def make_packages(release):
    """The folder with this checkout's packages for a release. It is a repository for apt."""
    def make(part):
        for former in glob.glob(os.path.join(OWN, "packages-%s-*" % release)):
            if os.path.isdir(former):
                shutil.rmtree(former)
        if release == read_own_release():
            run("packaging/build-deb", "--from=" + BUILD, "--to=" + part)
        else:
            build_elsewhere(release, part)
    return keep(os.path.join(OWN, "packages-%s-%s" % (release, describe_sources())), make)


def make_static_root():
    """The libraries of the static programs. They are those of Debian's last point release, whose sources stay on a mirror the longest."""
    script, architecture = "packaging/static/make-root", platform.machine()
    return cache.keep("static-root", [read(script), run("packaging/find-compiler"), bool(shutil.which("ccache"))],
                      lambda entry: run(script, architecture, os.path.join(entry, architecture), SECURITY="no"))


def build_static():
    """Builds the archive, the RPM and the static Debian packages for this machine's architecture into STATIC, and returns what was said.

    They are not optimized, and hardly compressed."""
    roots = make_static_root()
    with locked(STATIC):
        return run("sh", "-ec", 'rm -f "$BUILD_DIST"/meseta-*-linux-*; packaging/build-dist "$(uname -m)"', BUILD_DIST=STATIC,
                   OPTIONS="--buildtype=plain", ROOTS=roots, XZ_OPT="-0", DPKG_DEB_COMPRESSOR_LEVEL="0", MANUAL="none",
                   XDG_DATA_HOME=OWN)


def try_static():
    """Calls build_static(), and returns False if the mirror lacks the source of curl."""
    try:
        build_static()
    except AssertionError as failure:
        if "The mirror did not hand out the source of curl" not in str(failure):
            raise
        return False
    return True


def find_package(folder):
    (path,) = glob.glob(os.path.join(folder, "meseta_*.deb"))
    return path


def make_released_package():
    """The package of the last release, for this machine's Debian."""
    return find_package(released.make_package(released.LAST))


def read_depends(release):
    return run("dpkg-deb", "--field", find_package(make_packages(release)), "Depends").strip()


@functools.cache
def make_disk_with_libraries(release):
    """A disk that has what Meseta's package depends on, from the shelf. Unpacking that on each machine would be most of its cost."""
    disk, shelf = make_disk(release), make_shelf(release)

    def make(entry):
        copy_disk(disk, entry + "/disk")
        run_apart(ADD_LIBRARIES, DISK=entry + "/disk", SHELF=shelf, NEEDS=read_depends(release))
    return cache.keep("libraries-" + release, [disk, shelf, ADD_LIBRARIES], make) + "/disk"


@functools.cache
def make_shelf(release, listing="shelf.txt"):
    """A repository with what that file lists, and with what Meseta's package needs."""
    with open(os.path.join(HERE, listing), encoding="utf-8") as file:
        names = [line.strip() for line in file if line.strip() and not line.startswith("#")]
    wheels = [name.removeprefix("pip:") for name in names if name.startswith("pip:")]
    needs = ", ".join([read_depends(release)] + [name for name in names if not name.startswith("pip:")])

    def make(part):
        disk = os.path.join(part, "disk")
        copy_disk(make_disk(release), disk)
        run_apart(WITH_MIRROR, DISK=disk, RELEASE=release, OUT=part, CLONE="", NEEDS=needs, INSIDE="""
            apt-get -q update
            apt-get -q satisfy -y --download-only "$NEEDS"
            cp /var/cache/apt/archives/*.deb /out""")
        os.unlink(disk)
        # apt would read the "%3a" of an epoch as a colon.
        run("sh", "-ec", """cd "$PART"; for file in *%*; do [ ! -e "$file" ] || mv "$file" "$(echo "$file" | tr % _)"; done
            apt-ftparchive --no-md5 --no-sha1 --no-sha512 packages . >Packages
            apt-ftparchive release . >../"${PART##*/}.Release"; mv ../"${PART##*/}.Release" Release""",
            PART=part)
        if wheels:
            run(os.path.join(ROOT, ".venv/bin/pip"), "wheel", "--quiet", "--disable-pip-version-check", "--no-deps", "--wheel-dir",
                os.path.join(part, "wheels"), *wheels)
    return cache.keep("shelf-" + release, [needs, wheels, make_disk(release), WITH_MIRROR, inspect.getsource(make)], make)
