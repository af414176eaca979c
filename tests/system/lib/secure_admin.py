# SPDX-License-Identifier: Apache-2.0
"""An admin's commands and requests in a secure cluster: lists, tokens, joins and renewals."""

import base64
import json
import os
import subprocess

from harness import wait_for


def listed(secure, *words, **options):
    return json.loads(secure.mesos("admin", *words, "-o", "json", **options))


def refusal(secure, *words, who="admin", **options):
    done = secure.run(who, "mesos", *words, **options)
    assert done.returncode != 0, done.stdout
    return done.stderr


def openssl(secure, *words):
    return subprocess.run(["openssl", *words], cwd=secure.cluster.directory, capture_output=True, text=True, check=True).stdout


def make_request(secure, key):
    """For the key in that file, which is made if it is not there."""
    if not os.path.exists(secure.cluster.path(key)):
        openssl(secure, "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", key)
    return openssl(secure, "req", "-new", "-key", key, "-subj", "/OU=master/CN=m1")


def secret_of(token):
    word = token.strip().removeprefix("meseta1-")
    return base64.urlsafe_b64decode(word + "=" * (-len(word) % 4))[38:54].hex()


def ask_to_join(secure, token, name, kind="agent", key=None, host="127.0.0.1"):
    return secure.request("stranger", "POST", "/meseta/join", {
        "secret": secret_of(token), "name": name, "hosts": [host], "requests": {kind: make_request(secure, key or name + ".key")}})


def wait_renewed(secure, **options):
    wait_for(lambda: {m["certificate"] for m in listed(secure, "machine", "list", **options)} == {"valid"}, 40, "all renewals")


def list_seats(secure, daemon):
    return sorted(seat["role"] for seat in secure.request("admin", "GET", "/members", to=daemon).json()["members"])
