# SPDX-License-Identifier: Apache-2.0
"""A registry's login goes to that registry and to the token server that it names, and to nobody else."""

import json
import os

import pytest

from lib.mock_registry import make_answers
from test_images import BASE, stand_in, store  # noqa: F401

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="layers keep their files' owners, which takes root")

LOGIN = "amFuZTpzZWNyZXQ="
MANIFEST = "/v2/app/manifests/latest"


def config(server):
    return json.dumps({"auths": {server.address: {"auth": LOGIN}}})


def challenge(server):
    return 'Bearer realm="http://%s/token"' % server.address


@pytest.mark.parametrize("way", ["refuses", "sends-back"])
def test_the_target_of_a_redirect_cannot_ask_for_the_login(store, stand_in, way):
    other = stand_in({"/token": b'{"token":"t"}'})
    front = stand_in({MANIFEST: lambda request: request.answer(307, Location="http://%s/there" % other.address),
                      "/back": lambda request: request.answer(401)})
    other.answers["/there"] = lambda request: request.answer(
        401 if way == "refuses" else 307, WWW_Authenticate=challenge(other), Location="http://%s/back" % front.address)
    assert "this is not allowed" in store.refuse(front.address + "/app", docker_config=config(front))
    assert other.asked == [("/there", None)]


def test_a_redirect_within_the_registry_may_ask_for_a_token(store, stand_in):
    answers = make_answers(BASE)
    tokens = stand_in({"/token": b'{"token":"t"}'})

    def moved(request):
        if request.headers.get("Authorization") == "Bearer t":
            request.answer(200, answers[MANIFEST])
        else:
            request.answer(401, WWW_Authenticate=challenge(tokens))

    front = stand_in({**answers, MANIFEST: lambda request: request.answer(307, Location="/moved"), "/moved": moved})
    store.pull(front.address + "/app", docker_config=config(front))
    assert [login for _, login in tokens.asked] == ["Basic " + LOGIN]


def test_the_login_does_not_follow_a_redirect_of_the_token_server(store, stand_in):
    other = stand_in({"/token": b'{"token":"t"}'})
    front = stand_in({"/token": lambda request: request.answer(307, Location="http://%s/token" % other.address)})
    front.answers[MANIFEST] = lambda request: request.answer(401, WWW_Authenticate=challenge(front))
    store.refuse(front.address + "/app", docker_config=config(front))
    assert other.asked == [("/token", None)]
