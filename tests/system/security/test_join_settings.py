# SPDX-License-Identifier: Apache-2.0
"""A new master needs the site's settings, such as its ACLs (docs/admin/cluster.md, "Before a master joins")."""

import os
import pathlib
import shutil
import subprocess

import pytest

from harness import BIN, ROOT, wait_for
from lib.joining import refusal
from lib.secure_admin import secret_of
from secure import Machine, run_secure

secure = pytest.fixture(run_secure)
NEEDED = ["mesos-master --acls", "mesos-master --group_credential", "mesos-master --root_submissions=false",
          "mesos-marathon --mesos_role=svc", "mesos-marathon --mesos_user=nobody", "mesos-marathon --group_credential",
          "mesos-marathon --http_credentials"]


def list_settings(folder):
    """What packaging/cluster-services says of a machine that has NEEDED. The wrapper reads below `folder`."""
    wrapper = '#!/bin/bash\nexec bash "%s/packaging/mesos-init-wrapper" --root="%s" "$@"' % (ROOT, folder)
    for path, text in (("etc/mesos-master/acls", "{}"), ("etc/default/mesos-marathon", "MARATHON_MESOS_ROLE=svc"),
                       ("etc/mesos-master/root_submissions", "0"), ("etc/mesos-master/group_credential", "/etc/login"),
                       ("etc/mesos-marathon/group_credential", "/etc/login"), ("etc/mesos-marathon/mesos_user", "nobody"),
                       ("etc/mesos-marathon/http_credentials", "web:hush"), ("bin/mesos-init-wrapper", wrapper)):
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text + "\n")
    (folder / "bin/mesos-init-wrapper").chmod(0o755)
    (folder / "libexec/mesos").mkdir(parents=True)
    (folder / "sbin").symlink_to(BIN)
    script = shutil.copy(os.path.join(ROOT, "packaging/cluster-services"), folder / "libexec/mesos")
    return subprocess.check_output(["bash", script, "list-settings", "master"], text=True)


def test_a_master_that_lacks_them_is_refused(secure, cluster):
    login = pathlib.Path(cluster.path("login"))
    login.write_text("web hush\n")
    login.chmod(0o600)
    secure.start(agents=0, people=(), services=True,
                 master_flags={"acls": "{}", "root_submissions": "0", "group_credential": str(login)},
                 service_flags={"mesos_role": "svc", "mesos_user": "nobody", "http_credentials": "web:hush",
                                "group_credential": str(login)})
    wait_for(lambda: secure.leader.state()["frameworks"], what="the service's framework")
    machine, token = Machine(secure, "m2"), secure.token("master", "--uses=1")
    text = refusal(secure, machine, "join", token)
    assert sorted(text.splitlines()[0].partition("settings: ")[2].split(", ")) == sorted(NEEDED) and "--ignore-settings" in text

    def ask(secret, settings):
        body = {"secret": secret, "name": "m2", "requests": {}, "settings": settings}
        return secure.request("stranger", "POST", "/meseta/join", body)

    for secret in "wrong", secret_of(secure.token("agent")):
        assert "acls" not in ask(secret, "").text
    secret, own = secret_of(token), list_settings(pathlib.Path(cluster.path("machine")))
    assert "hush" not in own
    answer = ask(secret, own.replace("=svc", "=svc2"))
    assert (answer.status, answer.text.strip()) == (412, NEEDED[3])
    assert ask(secret, own).status == 403  # it has passed that check, but brings no keys

    secure.join("agent")
    secure.mesos("admin", "cluster", "join", token, *machine.flags(), "--ignore-settings")
    secure.machines.append(machine)
    machine.start_door()
    machine.start_master(masters=None, group_credential=str(login))
    secure.masters.wait_whole()
