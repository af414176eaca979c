# SPDX-License-Identifier: Apache-2.0
"""What must be installed, fetched or built before a row can run.

A need's name is also a group of Debian packages and other tools in the script `dev`. The group may be empty.
"""

import dataclasses
from collections.abc import Iterable

from runner.table import Row


@dataclasses.dataclass(frozen=True)
class Need:
    cpu: int  # CPU seconds on a new machine, with its packages
    target: str = ""  # of the Makefile
    call: str = ""  # Python that runs as root, with the modules of the tests
    after: tuple[str, ...] = ()

    @property
    def kind(self) -> str:
        """Returns a kind of pool.py. The targets with a path are downloads."""
        return "fetching" if "/" in self.target else "computing"

    @property
    def changes_venv(self) -> bool:
        """No test may start meanwhile, because the tests run on that Python."""
        return self.target.startswith(".venv/")


NEEDS = {
    "python": Need(15, ".venv/.ready .venv-pymesos/.ready"),
    "build": Need(430, "all"),
    "linters": Need(20, ".venv/.linters tests/lint/node_modules/.ready", after=("python",)),
    "asan": Need(280, "sanitized"),
    "quick": Need(5),
    "tools": Need(20),
    "databases": Need(15),
    "disk": Need(0),  # The row's temporary files are not in memory.
    "docker": Need(10),
    "docs": Need(45, "docs", after=("build",)),
    "go": Need(10),
    "mpi": Need(10),
    "prometheus": Need(5),
    "tidy": Need(5),
    "uml": Need(5),
    "zookeeper": Need(10),
    "clients": Need(30, ".venv/.clients", after=("python",)),
    "compose": Need(15, "build-compose/.ready"),
    "hadoop": Need(20, "tests/system/hadoop/lib/.ready", after=("java",)),
    "java": Need(20, "tests/system/jvm/jars/.ready"),
    "kubernetes": Need(20, "build-kubernetes/.ready"),
    "lego": Need(90, "build-lego/.ready", after=("go",)),
    "node": Need(5, "tests/system/node/node_modules/.ready"),
    "official": Need(10, ".venv/.official", after=("python",)),
    "old-node": Need(10, "build-old-node/.ready"),
    "openapi": Need(20, ".venv-openapi/.ready"),
    "other-linux": Need(5, "build-other-linux/.ready"),
    "slurm-clients": Need(40, ".venv-slurm/.ready"),
    "slurm-peers": Need(20, ".venv-slurm/.peers", after=("python", "slurm-clients")),
    "spark": Need(30, ".venv/.spark", after=("python",)),
    "web": Need(20, "tests/web/node_modules/.ready"),
    "deb": Need(10),
    "releases": Need(0),
    "package": Need(60, after=("deb", "docs")),
    "release6": Need(170, call="released.build()", after=("deb", "releases")),
    "machines": Need(110, call="disks.make_disk_with_libraries(disks.read_own_release())", after=("build", "deb", "docs")),
    "other-debian": Need(180, call="[disks.make_disk_with_libraries(release) for release in disks.RELEASES]", after=("machines",)),
    "builder": Need(150, call="disks.make_builder(disks.read_own_release())", after=("machines",)),
    "images": Need(40, call="real_images.make_layers()", after=("machines",)),
    "nextflow": Need(20, call="training_programs.make_nextflow()"),
    "pytorch": Need(60, call="training_programs.make_pytorch()"),
    "static": Need(190, call="disks.try_static()", after=("machines",)),
}


def list_direct(row: Row) -> list[str]:
    """Returns the needs in the table, and those that all test files have."""
    implied = ["python", "build", "quick", *([] if row.tier == "quick" else ["tools"])] if row.file else []
    return [*implied, *row.needs]


def list_all(rows: Iterable[Row]) -> list[str]:
    """Returns the needs of these rows, and what those need in turn."""
    names = {name for row in rows for name in list_direct(row)}
    while missing := {before for name in names for before in NEEDS[name].after} - names:
        names |= missing
    return [name for name in NEEDS if name in names]


def add_up(rows: list[Row], beside: list[Row]) -> float:
    """Returns the CPU seconds that `rows` add to a run of `beside` on a new machine."""
    return sum(row.cpu for row in rows) + sum(NEEDS[name].cpu for name in set(list_all(rows)) - set(list_all(beside)))
