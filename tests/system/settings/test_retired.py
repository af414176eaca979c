# SPDX-License-Identifier: Apache-2.0
"""Settings that have vanished (src/core/rollout/retired.c). upgrade/test_transcripts.py has a cluster that still stores one."""

import os
import pathlib
import re
import subprocess

import pytest

from harness import BIN, ROOT

TABLE = [(daemon.lower(), name) for daemon, name in
         re.findall(r'\{SETTINGS_(\w+), "(\w+)"', pathlib.Path(ROOT, "src/core/rollout/retired.c").read_text("utf-8"))]


def name_variable(daemon, name):
    return ("MARATHON_" if daemon == "marathon" else "MESOS_") + name.upper()


def check_etc(etc, files):
    for path, text in files.items():
        (etc / path).parent.mkdir(parents=True, exist_ok=True)
        (etc / path).write_text(text)
    return subprocess.run(["sh", "-e", ROOT + "/packaging/retired-settings"], env={**os.environ, "MESETA_ETC": str(etc)},
                          capture_output=True, encoding="utf-8", check=False)


@pytest.mark.parametrize("daemon, name", TABLE)
def test_a_daemon_names_a_flag_or_variable(daemon, name):
    for flags, variables in ([f"--{name}=false"], {}), ([f"--no-{name}"], {}), ([], {name_variable(daemon, name): "false"}):
        done = subprocess.run([f"{BIN}/mesos-{daemon}", *flags], env={**os.environ, **variables}, capture_output=True, encoding="utf-8",
                              timeout=30, check=False)
        assert done.returncode != 0 and f"'{name}' is no setting any more" in done.stderr, done.stderr


@pytest.mark.parametrize("daemon, name", TABLE)
def test_the_packages_name_each_place_in_etc(tmp_path, daemon, name):
    unit = "mesos-" + daemon.replace("agent", "slave")
    files = {f"{unit}/{name}": "true", f"{unit}/?no-{name}": "", f"default/{unit}": f"A=1\nexport {name_variable(daemon, name)}=true\n",
             f"systemd/system/{unit}.service.d/own.conf": f"[Service]\nExecStart=/usr/sbin/{unit} --{name} --credential=HUSH\n"}
    done = check_etc(tmp_path, files)
    assert done.returncode == 1 and "HUSH" not in done.stderr
    assert sorted(re.findall(rf"{tmp_path}/(\S+)", done.stderr)) == sorted(files)


def test_the_packages_pass_over_what_no_daemon_reads(tmp_path):
    assert len(TABLE) == 9
    done = check_etc(tmp_path, {"mesos-slave/isolate_gpus.bak": "true", "mesos-slave/isolation": "gpu/devices",
                                "default/mesos-slave": "# MESOS_ISOLATE_GPUS=true\nMESOS_JOB_NODE_NAMES=a\n"})
    assert (done.returncode, done.stderr) == (0, "")
