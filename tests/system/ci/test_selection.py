# SPDX-License-Identifier: Apache-2.0
"""Which tests .ci/run leaves out."""

import os
import subprocess

import pytest

from harness import ROOT
from lib import selection


def test_changes_count_from_the_base(tmp_path, monkeypatch):
    def commit(name, hour):
        (tmp_path / name).touch()
        subprocess.run("git init -q && git add . && git -c user.name=test -c user.email=test@localhost commit -qm test", shell=True,
                       cwd=tmp_path, env={**os.environ, "GIT_COMMITTER_DATE": f"2020-01-01T{hour:02}:00:00Z"}, check=True)
        return selection.git(tmp_path, "rev-parse", "HEAD")

    def list_changed(release):
        return "".join(name for name in "abcde" if selection.has_changed(tmp_path, selection.find_base(tmp_path, release), [name]))

    monkeypatch.delenv("MESETA_BASE", raising=False)
    assert selection.find_base(tmp_path, "") == ""
    a = commit("a", 1)
    assert selection.find_base(tmp_path, a) == ""  # A shallow clone looks the same.
    _, c, _ = commit("b", 2), commit("c", 15), commit("d", 20)
    assert (list_changed(a), list_changed(c)) == ("cd", "d")
    for name in "ae":
        (tmp_path / name).write_text("not committed")
    assert list_changed(c) == "ade"
    monkeypatch.setenv("MESETA_BASE", a)
    assert list_changed(c) == "abcde"
    monkeypatch.setenv("MESETA_BASE", "no-such-branch")
    assert selection.find_base(tmp_path, c) == ""


@pytest.mark.parametrize("file", selection.STORIES)
def test_each_subject_exists(file):
    assert [path for path in ["tests/system/" + file, *selection.STORIES[file][1]] if not selection.git(ROOT, "ls-files", path)] == []


def test_the_debians_take_turns():
    assert sorted(debian for commits in (7, 8) for debian in selection.choose_debians("test_the_rpm", {}, commits)) == selection.DEBIANS
    assert selection.choose_debians("test_the_tutorial", {"variant": "group"}, 7) == selection.DEBIANS
