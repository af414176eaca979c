# SPDX-License-Identifier: Apache-2.0
"""A plug-in of pytest that shortens a run with MESETA_STORIES=changed, the default of .ci/run. Without that, all tests run.

The further stories of a third-party program, and the static programs' tests, run only if their subject has changed. A test with
the parameter `release` runs on one Debian.
The choice follows from git's history, never from an earlier result. Where the history is missing, all tests run.
"""

import os
import platform
import re
import subprocess
import zlib

import pytest

from harness import ROOT
from released import RELEASES

RECENT_SECONDS = 12 * 3600
PACKAGES = ["catalogue/service.sh", "src/tools/cli/packages"]
LIBMESOS = ["src/tools/libmesos"]
OLDER_JAR = r".*\[(0\.28\.2|1\.4\.3|1\.8\.0)\]"

# Each row has a file of tests/system, a pattern for its further stories, and their subject as git's pathspecs.
# The file itself is always a part of the subject. The comments name the story that every run keeps.
STORIES = {
    # test_catalogue_kubernetes.py
    "test_catalogue_kubernetes_spare.py": (".*", ["catalogue/kubernetes", *PACKAGES, "src/core/marathon/*yield*",
                                                  "src/core/marathon/*autoscal*", "tests/system/*kubernetes*"]),
    # test_spark.py
    "test_catalogue_spark.py": (".*", ["catalogue/spark", *PACKAGES, *LIBMESOS, "tests/system/*spark*"]),
    # test_an_ensemble_of_three
    "test_catalogue_zookeeper.py": ("test_one_server_from_an_archive", ["catalogue/zookeeper", *PACKAGES]),
    # test_every_call with each version of Mesos' Java library, and all tests with the newest version
    "test_jvm.py": ("(?!test_every_)" + OLDER_JAR, [*LIBMESOS, "tests/system/jvm", "tests/system/java.py"]),
    "test_jvm_state.py": ("(?!test_every_)" + OLDER_JAR, [*LIBMESOS, "tests/system/jvm", "tests/system/java.py"]),
    # test_a_task with Podman, and all tests with Docker
    "test_docker_engines.py": (r"(test_a_shell_in_it|test_agents_come_and_go)\[podman\]", ["src/*docker*", "tests/system/*docker*"]),
    # test_make_install. The others need the static programs, for which the tree is compiled once more.
    "../machines/test_install_page.py": ("(?!test_make_install).*", [
        "packaging/static", "packaging/build-dist", "packaging/meseta.spec", "packaging/install-*", "src/programs/static_*",
        "src/programs/meson.build", "meson.build", "docs/start/install.md"]),
}
DEBIANS = ["bookworm", "trixie"]


def git(root: str, *words: str) -> str:
    return subprocess.run(["git", "-c", "safe.directory=*", *words], cwd=root, capture_output=True, text=True, check=False).stdout.strip()


def find_base(root: str, release: str) -> str:
    """Returns the commit that changes are counted from, or an empty text.

    That is MESETA_BASE. A fresh clone does not know which commits are new, so by default those of the 12 hours up to HEAD count,
    as far back as the last release."""
    if named := os.environ.get("MESETA_BASE"):
        return git(root, "merge-base", "HEAD", named)
    moment = git(root, "log", "-1", "--format=%ct")
    base = moment and git(root, "rev-list", "-1", "--first-parent", f"--min-age={int(moment) - RECENT_SECONDS}", "HEAD")
    return release if base and release in git(root, "rev-list", base + "..HEAD").split() else base


def find_base_of_run() -> str:
    """Returns an empty text if nothing is to be left out."""
    return find_base(ROOT, list(RELEASES.values())[-1]) if os.environ.get("MESETA_STORIES") == "changed" else ""


def list_changes(root: str, base: str) -> set[str]:
    return {*git(root, "diff", "--name-only", base).splitlines(), *git(root, "ls-files", "--others", "--exclude-standard").splitlines()}


def has_changed(root: str, base: str, subject: list[str]) -> bool:
    differs = subprocess.run(["git", "-c", "safe.directory=*", "diff", "--quiet", base, "--", *subject], cwd=root, check=False).returncode
    return bool(differs or git(root, "ls-files", "--others", "--exclude-standard", "--", *subject))


def choose_debians(name: str, parameters: dict[str, object], commits: int) -> list[str]:
    if name == "test_the_tutorial" and parameters.get("variant") != "zookeeper":
        return DEBIANS
    if name == "test_make_install":  # The other Debian compiles the tree anyway, for its packages.
        return [debian for debian in DEBIANS if debian != platform.freedesktop_os_release().get("VERSION_CODENAME")]
    return [DEBIANS[(commits + zlib.crc32(name.encode())) % len(DEBIANS)]]


def pytest_collection_modifyitems(items: list[pytest.Function]) -> None:
    if not (base := find_base_of_run()):
        return
    commits = int(git(ROOT, "rev-list", "--count", "HEAD"))
    unchanged = {os.path.basename(file): pattern for file, (pattern, subject) in STORIES.items()
                 if not has_changed(ROOT, base, ["tests/system/" + file, *subject])}
    for item in items:
        parameters = item.callspec.params if hasattr(item, "callspec") else {}
        if item.path.name in unchanged and re.fullmatch(unchanged[item.path.name], item.name):
            item.add_marker(pytest.mark.skip(f"left out: its subject is the same as in {base[:8]}"))
        elif parameters.get("release") in DEBIANS and parameters["release"] not in choose_debians(item.originalname, parameters, commits):
            item.add_marker(pytest.mark.skip("left out: it runs on the other Debian"))
