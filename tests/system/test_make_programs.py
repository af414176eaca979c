# SPDX-License-Identifier: Apache-2.0
"""`make programs`, with a Meson and a Ninja that only print their arguments."""

import os
import subprocess

from harness import BUILD, PATIENCE, ROOT


def test_it_builds_libmesos_once_a_jdk_has_come(tmp_path):
    for name in ("meson", "ninja"):
        (tmp_path / name).write_text('#!/bin/sh\necho %s "$@"\n' % name)
        (tmp_path / name).chmod(0o755)
    (tmp_path / "src/tools/libmesos/jvm").mkdir(parents=True)
    for name in ("build.ninja", "jni.h", "src/tools/libmesos/jvm/left-out"):
        (tmp_path / name).touch()
    said = subprocess.run(["make", "-s", "programs", "BUILD=%s" % tmp_path, "JNI=%s/jni.h" % tmp_path], cwd=ROOT, stdout=subprocess.PIPE, text=True,
                          env={"PATH": "%s:%s" % (tmp_path, os.environ["PATH"])}, check=True, timeout=30 * PATIENCE).stdout.splitlines()
    assert said[0].startswith("meson setup --reconfigure")
    library = said[1].split()[-1]
    with open(os.path.join(BUILD, "build.ninja"), encoding="utf-8") as file:
        assert "libmesos.so" in library and "\nbuild %s:" % library in file.read()
