# SPDX-License-Identifier: Apache-2.0
"""A small project with a copy of tests/run and of .ci/run, for the tests of the runner."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from harness import BUILD, PATIENCE, ROOT

CONFTEST = f"""
import importlib.util
spec = importlib.util.spec_from_file_location("system_conftest", {ROOT + "/tests/system/conftest.py"!r})
system = importlib.util.module_from_spec(spec)
spec.loader.exec_module(system)
pytest_configure, cluster, master, agent, scheduler = (system.pytest_configure, system.cluster, system.master, system.agent,
                                                       system.scheduler)
"""
# The project installs and builds nothing. It only writes down what it was asked for.
FILES = {
    "dev": '#!/bin/sh\necho "dev $*" >>calls\n',
    "Makefile": "Makefile: ;\n.PHONY: always\nalways: ;\n%: always\n\t@echo make $@ >>calls; [ ! -e broken-$(@F) ]\n",
    ".gitignore": "/build\n/cache\n/calls\n/.venv\n",
    "tests/costs.tsv": "",
    "tests/skips.tsv": "",
    "tests/subjects.tsv": "queue\tsrc/queue\nother\ttests/costs.tsv.none\n",
    "tests/web/conftest.py": CONFTEST,
}


class Project:
    def __init__(self, place: Path):
        self.place = place
        for path, text in FILES.items():
            self.write(path, text)
        (place / "dev").chmod(0o755)
        (place / ".venv").symlink_to(sys.prefix)
        subprocess.run(["cp", "-R", "--parents", ".ci/run", ".python-version", "tests/find-tool", "tests/run", "tests/run.py",
                        "tests/runner", "tests/system/lib/cache.py", place], cwd=ROOT, check=True)

    def write(self, path, text):
        (self.place / path).parent.mkdir(parents=True, exist_ok=True)
        (self.place / path).write_text(text)

    def read(self, path):
        return (self.place / path).read_text()

    def add(self, name, text=None, tier="cheap", subject="other", cpu=1, needs="-", words=""):
        """Adds a row, and with `text` its file."""
        if text is not None:
            self.write(f"tests/web/test_{name}.py", text)
        self.write("tests/costs.tsv", self.read("tests/costs.tsv") + f"web/test_{name}.py{words}\t{subject}\t{tier}\t{cpu}\t1\t{needs}\n")

    def git(self, *words):
        return subprocess.check_output(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *words], cwd=self.place,
                                       text=True).strip()

    def commit(self):
        if not (self.place / ".git").exists():
            self.git("init", "-q", "-b", "main")
        self.git("add", ".")
        self.git("commit", "-q", "--allow-empty", "-m", "test")
        return self.git("rev-parse", "HEAD")

    def start(self, command, **variables):
        """Starts a command as `nohup COMMAND &` would. Its output goes to a file, because crashes.py reads pipes."""
        shutil.rmtree(self.place / "build", ignore_errors=True)
        (self.place / "build").mkdir()
        environment = {"PATH": os.environ["PATH"], "MESETA_BUILD": BUILD, "MESETA_CACHE": self.place / "cache",
                       "MESETA_PATIENCE": str(4 * PATIENCE), **variables}
        with open(self.place / "build/screen", "w", encoding="utf-8") as screen:
            return subprocess.Popen(["sh", "-c", "trap '' HUP INT QUIT; exec " + command], cwd=self.place, stdout=screen, stderr=screen,
                                    env=environment)

    def run(self, command, **variables):
        """Returns the exit status."""
        return self.start(command, **variables).wait(900)

    @property
    def screen(self):
        return self.read("build/screen")

    @property
    def rows_run(self):
        """The rows of the last run, by the names that add() got."""
        names = [line.split("\t")[2] for line in self.read("build/test/times").splitlines()]
        return {name.removeprefix("web/test_").replace(".py", "") for name in names if " " not in name}
