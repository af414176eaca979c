# SPDX-License-Identifier: Apache-2.0
"""The Python that the build or a node runs loads on Debian's Python and on the newest.

The catalogue's services really run on both: on the newest where an agent has the flags harness.NEWEST_PYTHON, and else on Debian's.
"""

import subprocess
from pathlib import Path

import pytest

from harness import BOTH_PYTHONS, ROOT

# Compiles each file, and runs its imports of the standard library.
LOAD = """
import ast, pathlib, sys
for path in map(pathlib.Path, sys.argv[1:]):
    tree = ast.parse(path.read_bytes(), path)
    compile(tree, path, "exec")
    own = {other.stem for other in path.parent.glob("*.py")}
    for node in ast.walk(tree):
        if isinstance(node, (ast.Import, ast.ImportFrom)) and getattr(node, "module", node.names[0].name) not in own:
            exec(compile(ast.Module([node], []), path, "exec"), {})
"""


def is_python(path: Path) -> bool:
    if path.suffix or not path.is_file():
        return path.suffix == ".py"
    return b"python3" in path.read_bytes().partition(b"\n")[0]


@pytest.mark.parametrize("python", BOTH_PYTHONS, ids=["debian", "newest"])
def test_each_file_loads_without_a_warning(python: str) -> None:
    paths = [path for top in ("catalogue", "packaging", "proto", "src", "web") for path in Path(ROOT, top).rglob("*") if is_python(path)]
    assert {"gauge.py", "shapes.py", "secrets-from-vault"} <= {path.name for path in paths}
    subprocess.run([python, "-IB", "-Werror", "-c", LOAD, *paths], check=True)


@pytest.mark.parametrize("python", BOTH_PYTHONS, ids=["debian", "newest"])
def test_the_gauge_of_kubernetes_reads_amounts(python: str) -> None:
    script = "from gauge import read_amounts as f; assert f({'cpu': '500m', 'memory': '1Ki'}) == f({'cpu': '0.5', 'memory': '1024'})"
    subprocess.run([python, "-B", "-Werror", "-c", script], cwd=Path(ROOT, "catalogue/kubernetes"), check=True)
