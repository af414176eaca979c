# SPDX-License-Identifier: Apache-2.0
"""A job runs the program that it names, whatever its image and its variables are."""

import os
import pathlib
import tarfile

import pytest

import imaged
from cli import Cli
from marathon_service import Marathon
from registry import make_layer, save
from runs import submit, wait_ended


def test_a_job_with_its_own_path_gets_its_files(cluster, master, agent):
    service = Marathon(cluster, master).start()
    number = submit(service, files=[{"name": "f", "base64": "aGk=", "executable": True}],
                    run={"args": ["/bin/sh", "-c", 'test "$(/bin/cat f) $PATH" = "hi /opt/venv/bin"'], "env": {"PATH": "/opt/venv/bin"}})
    end, = wait_ended(service, number)
    assert end["state"] == "COMPLETED", end


@pytest.mark.skipif(os.geteuid() != 0, reason="images need root")
def test_a_job_in_an_image(cluster, master, monkeypatch):
    layers = [imaged.make_base(), make_layer([("bin/" + name, (tarfile.SYMTYPE, "busybox")) for name in ("base64", "chmod")])]
    images = {"cmd": {"Cmd": ["sh"], "WorkingDir": "/tmp"}, "bare": {}, "entry": {"Entrypoint": ["echo", "entry"], "Cmd": ["default"]}}
    for name, config in images.items():
        save(cluster.path("images"), name + ":1", layers, Env=["PATH=/bin"], **config)
    imaged.start_agent(cluster, master, cluster.path("images"))
    service = Marathon(cluster, master).start()
    mesos, flag = Cli(cluster, master), "--service=" + service.address

    def run(image, *words):
        number = mesos(["job", "submit", flag, "--image=%s:1" % image, "--", *words]).strip()
        wait_ended(service, int(number))
        return mesos(["job", "logs", flag, number])

    assert run("cmd", "echo", "hello") == "hello\n"
    assert run("bare", "echo", "hello") == "hello\n"
    assert run("entry", "hello") == "entry hello\n"
    assert run("cmd", "-c", "echo option") == "option\n"
    monkeypatch.chdir(cluster.directory)
    pathlib.Path("prog").write_text('#!/bin/sh\necho "$1 in $PWD"\n')
    os.chmod("prog", 0o755)
    assert run("cmd", "./prog", "copied") == "copied in /tmp\n"
