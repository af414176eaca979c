# SPDX-License-Identifier: Apache-2.0
"""Runs the tests' Python as root, each command with its own mounts and its own directory for temporary files."""

import os
import shlex
import subprocess
import tempfile

from runner import ROOT, read_settings
from runner.job import ENVIRONMENT, Follower, Job

SUDO = ["sudo", "-n"] if os.geteuid() != 0 else []
# Tasks of other users must reach the programs, and tests put the project's path into shell commands. If a directory above the
# project keeps users out, or the path needs quoting, the tests see the project at another place.
ELSEWHERE = """mkdir -p -m 755 "$1" && mount --bind . "$1" && cd "$1" && shift && exec "$@" """
ON_DISK = """mkdir -m 1777 "$1" && export TMPDIR="$1" && shift && exec "$@" """
# Each agent that starts writes and syncs 16 MB, and the tests start thousands.
IN_MEMORY = """mount -t tmpfs -o mode=1777 tests "$TMPDIR" && exec "$@" """


class Scratch:
    """The temporary files of a run."""

    def __init__(self) -> None:
        if subprocess.run(["sh", "-c", '"$@"', "sh", *SUDO, "true"], start_new_session=True, check=False).returncode != 0:
            raise ValueError("These tests start containers and need root: call ./dev as root or with sudo.")
        self.can_mount = subprocess.run([*SUDO, "unshare", "--mount", "true"], capture_output=True, check=False).returncode == 0
        self.path = tempfile.mkdtemp(prefix="m")  # short, for the paths of sockets
        self.numbers = iter(range(1_000_000))
        os.chmod(self.path, 0o755)
        subprocess.run([*SUDO, "chown", "0:0", self.path], check=True)  # An agent keeps images only below directories of root.

    def run_python(self, job: Job, arguments: list[str], environment: dict[str, str], is_on_disk: bool,
                   follower: Follower | None = None) -> int:
        directory = f"{self.path}/{next(self.numbers)}"
        environment = {**ENVIRONMENT, **read_settings(), "PYTHONDONTWRITEBYTECODE": "", **environment}  # sudo would drop them
        if SUDO:  # Its own PATH lacks the user's Go, Java and Node.js.
            environment["PATH"] = os.environ["PATH"] + ":/usr/local/sbin:/usr/sbin:/sbin"
        command = [".venv/bin/python", "-X", f"pycache_prefix={self.path}/pyc", *arguments]
        if self.can_mount and not is_on_disk:
            command = ["sh", "-c", IN_MEMORY, "sh", *command]
        if not all(place.stat().st_mode & 0o001 for place in [ROOT, *ROOT.parents]) or shlex.quote(str(ROOT)) != str(ROOT):
            command = ["sh", "-c", ELSEWHERE, "sh", self.path + "/meseta", *command]
            environment = {name: value.replace(str(ROOT), self.path + "/meseta") for name, value in environment.items()}
        command = [*(["unshare", "--mount"] if self.can_mount else []), "sh", "-c", ON_DISK, "sh", directory, *command]
        status = job.run([*SUDO, "env", *(f"{name}={value}" for name, value in environment.items()), *command], None, follower)
        remove(directory)
        return status

    def close(self) -> None:
        """Removes the files, and gives the user what root has made in the checkout."""
        remove(self.path)
        if SUDO:
            subprocess.run([*SUDO, "find", ROOT, "-xdev", "-user", "0", "-exec", "chown", "-h", f"{os.getuid()}:{os.getgid()}", "{}", "+"],
                           check=False)


def remove(path: str) -> None:
    subprocess.run([*SUDO, "rm", "-rf", "--one-file-system", path], start_new_session=True, check=False)
