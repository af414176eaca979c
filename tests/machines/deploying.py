# SPDX-License-Identifier: Apache-2.0
"""What `./dev cluster` and `./dev upgrade` need on a test machine, which has no mirror to build with."""

import os

import disks

URL = "/srv/git/meseta"
# In a clone, this stands for `./dev deb`.
BUILD = "mkdir -p build-deb; cp /srv/meseta/*.deb build-deb; touch build-deb/Release\n"


def publish_sources(machine):
    """Makes a git repository at URL, with the files of this checkout that the two commands use."""
    machine.check(f"apt-get -q update; apt-get -q install -y --no-install-recommends git; mkdir -p {URL}/packaging")
    for path in ".gitignore", "dev", "packaging/deploy", "packaging/find-compiler", "packaging/retired-settings":
        machine.put(os.path.join(disks.ROOT, path), f"{URL}/{path}")
    machine.check(f"chown -R ann: {URL}")
    machine.check(f"cd {URL}; git init -q; git add .; git -c user.name=ann -c user.email=ann@localhost commit -qm Meseta", "ann")


def fill_in(commands):
    """Adapts a page's commands."""
    return commands.replace("git clone URL", "git clone " + URL).replace("cd meseta\n", "cd meseta\n" + BUILD)


def run(machine, words):
    """(exit status, output) of `./dev WORDS` in ann's clone."""
    status, output = machine.run("cd meseta; ./dev " + words, "ann", timeout=1800)
    print(f"$ ./dev {words}\n{output}")
    assert "Traceback" not in output and "meseta1-" not in output, output
    return status, output


def find_refusal(machine, words):
    status, output = run(machine, words)
    assert status == 1, output
    return output
