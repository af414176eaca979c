# SPDX-License-Identifier: Apache-2.0
"""Builds or finds the Debian packages, and installs them on a machine."""

import io
import subprocess
import tarfile
from pathlib import Path

from machine import Failure, Machine

ROOT = Path(__file__).resolve().parents[2]
BUILT = ROOT / "build-deb"


def is_built() -> bool:
    """Whether the packages are newer than all sources. Each build has a new version, which a second run would install everywhere again."""
    try:
        names = subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, capture_output=True, text=True, check=True).stdout.split("\0")
        paths = {path for name in names for path in (ROOT / name, (ROOT / name).parent) if path.is_relative_to(ROOT) and path != ROOT}
        return max(path.lstat().st_mtime for path in paths) < (BUILT / "Release").stat().st_mtime
    except (OSError, ValueError, subprocess.CalledProcessError):
        return False


def build(here: Machine, machines: list[Machine]) -> Path:
    """Returns the directory of packages for this machine's system, which all machines must have."""
    def describe(machine: Machine) -> str:
        return "{system} on {architecture}".format_map(machine.facts)

    for machine in machines:
        if describe(machine) != describe(here):
            raise machine.fail(f"It runs {describe(machine)}, and this machine {describe(here)}. "
                               "Run `./dev dist` for packages that fit both, and add --packages=build-dist/apt.")
    if not is_built():
        here.say("Building the packages. The first time, that takes some minutes.")
        if subprocess.run([ROOT / "dev", "deb"], check=False).returncode != 0:
            raise Failure("The packages were not built. The reason is above.")
    return BUILT


def find_file(folder: Path, name: str, machine: Machine) -> Path:
    pattern = f"{name}_*_{machine.facts['architecture']}.deb"
    found = list(folder.glob(pattern))
    if len(found) != 1:
        raise machine.fail(f"{folder} must have one file {pattern}, and has {len(found)}.")
    return found[0]


def find_version(folder: Path, machine: Machine) -> str:
    return find_file(folder, "meseta", machine).name.split("_")[1]


def release_of(version: str) -> str:
    return version.partition("+")[0]


def is_older(version: str, other: str) -> bool:
    return subprocess.run(["dpkg", "--compare-versions", version, "lt", other], check=False).returncode == 0


def install(folder: Path, machine: Machine, names: list[str]) -> str:
    """Returns what apt and the packages have said."""
    files, version = [find_file(folder, name, machine) for name in names], find_version(folder, machine)
    machine.say(f"Installing Meseta {version} ...")
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", dereference=True) as tar:
        for file in files:
            tar.add(file, file.name)
    return machine.step("install", release_of(version), *(f"./{file.name}" for file in files), data=archive.getvalue())
