# SPDX-License-Identifier: Apache-2.0
"""mesos-init-wrapper on a member machine of a secure cluster."""

import pytest

from lib.init_wrapper import PROGRAM, Etc, install_anew


@pytest.fixture
def etc(tmp_path):
    made = Etc(tmp_path)
    made.write_script("usr/sbin/mesos-door", PROGRAM % made.told)
    made.write("etc/mesos/masters", "")
    return made


def test_the_door_has_settings_of_its_own(etc):
    etc.write("etc/default/mesos", "LOGS=/var/log/mesos\nIP=10.1.2.3\n")
    etc.write("etc/mesos-door/?no-admit_root", "")
    assert etc.arguments("door") == ["--no-admit_root"]


def test_the_roster_replaces_only_the_default_master(etc):
    assert etc.arguments("slave") == ["--master=localhost:5050"]
    etc.write("etc/mesos-slave/membership", "/m")
    assert etc.arguments("slave") == ["--membership=/m"]
    etc.write("etc/mesos/masters", "m1")
    assert etc.arguments("slave") == ["--master=m1:5050", "--membership=/m"]


@pytest.mark.parametrize("role", ["master", "slave", "marathon"])
def test_no_daemon_of_a_member_starts_open(etc, role):
    etc.write("var/lib/mesos-member/roster.json", "{}")
    process = etc.start(role)
    assert "mesos cluster start" in process.communicate(timeout=20)[1] and process.returncode == 78
    etc.write("etc/mesos-%s/membership" % role, "/m")
    assert "--membership=/m" in etc.arguments(role)


@pytest.mark.parametrize("role", ["master", "marathon"])
def test_a_removed_master_is_not_started_again_and_again(etc, role):
    etc.write("var/lib/mesos-member/removed", "")
    etc.write("etc/mesos-%s/membership" % role, "/m")
    process = etc.start(role)
    assert "mesos cluster leave" in process.communicate(timeout=20)[1] and process.returncode == 78
    etc.write("var/lib/mesos-member/roster.json", '{"is_locking":true}')
    assert "--membership=/m" in etc.arguments(role)


@pytest.mark.parametrize("role, path, text", [
    ("slave", "etc/systemd/system/mesos-master.service", "ExecStart=/usr/sbin/mesos-master --membership /m\n"),
    ("slave", "etc/mesos-door/membership", "/m"), ("master", "etc/default/mesos-slave", "MESOS_MEMBERSHIP=/m\n")])
def test_nor_beside_a_daemon_with_another_folder(etc, role, path, text):
    install_anew(etc)
    etc.write(path, text)
    process = etc.start(role)
    assert path in process.communicate(timeout=20)[1] and process.returncode == 78
    etc.write("etc/mesos-%s/membership" % role, "/m")
    assert "--membership=/m" in etc.arguments(role)
