# SPDX-License-Identifier: Apache-2.0
"""The cache that checkouts share: tests/cached, and the files that clang-tidy skips."""

import importlib
import os
import shutil
import subprocess

import pytest

from harness import ROOT
from lib import cache

CACHED = os.path.join(ROOT, "tests", "cached")
MAKE = 'echo made >>calls; mkdir "$OUT"; '


@pytest.fixture(autouse=True)
def own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("MESETA_CACHE", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)


def fetch(*words):
    return subprocess.run([CACHED, *words], check=False).returncode


def test_checkouts_share_an_entry_until_its_input_changes(tmp_path):
    checkouts = [tmp_path / name for name in "abc"]
    for count, text in enumerate(["first", "second"], 1):
        (tmp_path / "input").write_text(text)
        for checkout in checkouts:
            checkout.mkdir(exist_ok=True)
        processes = [subprocess.Popen([CACHED, each / "tool", MAKE + 'sleep 0.3; cp input "$OUT"', "input"]) for each in checkouts]
        assert [process.wait() for process in processes] == [0, 0, 0]
        assert [(checkout / "tool/input").read_text() for checkout in checkouts] == [text] * 3
        assert (tmp_path / "calls").read_text() == "made\n" * count


@pytest.mark.parametrize("end, status", [("exit 3", 1), ("kill -9 $PPID; exit", -9), ('rm -r "$OUT"; exit', 0)])
def test_an_unfinished_entry_is_made_again(tmp_path, end, status):
    command = MAKE + f'if mkdir tried; then touch "$OUT/half"; {end}; fi; touch "$OUT/whole"'
    assert fetch("tool", command) == status and not (tmp_path / "tool").exists()
    assert fetch("tool", command) == 0 and os.listdir("tool") == ["whole"]


def test_the_limit_removes_the_oldest_entry_that_nobody_uses(tmp_path, monkeypatch):
    monkeypatch.setenv("MESETA_CACHE_GB", "0.0025")
    cache.keep("held", [], lambda entry: None)
    for name in "a", "b", "a", "c":
        assert fetch(name, MAKE + 'head -c 1000000 /dev/urandom >"$OUT/file"') == 0
    assert {path.name.partition("-")[0] for path in (tmp_path / "cache").iterdir() if path.is_dir()} == {"held", "a", "c"}
    assert (tmp_path / "b/file").exists()


@pytest.mark.parametrize("checkout", ["plain", "Área de trabalho (1)"])
def test_a_virtual_environment_works_without_the_cache(tmp_path, checkout):
    (tmp_path / checkout).mkdir()
    venv = tmp_path / checkout / ".venv"
    assert fetch(venv, r"""/usr/bin/python3 -m venv --without-pip "$OUT"; cd "$OUT/bin"
        printf '#!%s\nimport sys; print(sys.prefix)' "$PWD/python" >tool; chmod +x tool""") == 0
    shutil.rmtree(tmp_path / "cache")
    assert subprocess.check_output([venv / "bin/tool"], text=True) == f"{venv}\n"


@pytest.mark.skipif(not shutil.which("clang-tidy-22"), reason="needs clang-tidy-22")
def test_clang_tidy_skips_only_what_has_passed(tmp_path, monkeypatch, capsys):
    monkeypatch.syspath_prepend(os.path.join(ROOT, "tests", "lint"))
    tidy = importlib.import_module("tidy")
    files = {"meson.build": "project('a', 'c')\nstatic_library('a', 'a.c')\n",
             ".clang-tidy": "Checks: '-*,misc-redundant-expression'\nWarningsAsErrors: '*'\nHeaderFilterRegex: '.*'\n",
             "a.h": "int f(int a, int b) { return a == a; } // NOLINT(misc-redundant-expression)\n",
             "a.c": '#include "a.h"\n#ifdef MORE\nint g(int a) { return a == a; }\n#endif\n'}
    for count, root in enumerate([tmp_path / "first", tmp_path / "second"]):
        root.mkdir()
        for name, text in files.items():
            (root / name).write_text(text)
        subprocess.run(["meson", "setup", "build"], cwd=root, check=True, capture_output=True)
        assert tidy.find_faults(root, root / "build", ["a.c"]) == []
        assert f"{count} of 1 files have passed before" in capsys.readouterr().out
    for name, old, new in [("a.h", "NOLINT", ""), (".clang-tidy", "-*,", "-*,misc-unused-parameters,"),
                           ("meson.build", "'a.c'", "'a.c', c_args: '-DMORE'")]:
        (root / name).write_text(files[name].replace(old, new))
        for _ in range(2):
            assert "[misc-" in "".join(tidy.find_faults(root, root / "build", ["a.c"])), name
        if name == "a.h":
            assert tidy.find_faults(root, root / "build", ["a.c"], changes={name}) != []
            assert tidy.find_faults(root, root / "build", ["a.c"], changes={"b.c"}) == []
        (root / name).write_text(files[name])
