# SPDX-License-Identifier: Apache-2.0
"""mesos-image against mocks of what public registries do: challenges, kinds of logins, weak lines, limits, indexes."""

import base64
import email.utils
import json
import os
import platform
import random
import subprocess
import time
import urllib.parse

import pytest

import harness
from lib.mock_registry import Asked, make_answers
from registry import OCI, OCI_INDEX, digest, make_layer
from test_images import stand_in, store  # noqa: F401

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="layers keep their files' owners, which takes root")

LAYER = make_layer([("file", "text")])
LARGE = make_layer([("file", random.Random(1).randbytes(1000000))], bytes)
MANIFEST = "/v2/app/manifests/latest"
LOGIN = base64.b64encode(b"jane:secret").decode()
BEARER = 'Bearer realm="http://%s/token",service="mock"'


def send(request, status, headers, data=b"", size=None):
    """`headers` are pairs, so a name can repeat. With a larger `size` the connection breaks after `data`."""
    request.send_response(status)
    for name, value in [*headers, ("Content-Length", str(size or len(data)))]:
        request.send_header(name, value)
    request.end_headers()
    request.wfile.write(data)
    request.close_connection = size is not None and size > len(data)


def guard(stand_in, challenges=(BEARER,), accepted="Bearer jane", refusal=400, layer=LAYER):
    """A registry that challenges requests without a login, and answers a wrong one with `refusal`, as ECR Public and GitHub do."""
    server = stand_in({})
    server.accepted, server.inner = {accepted}, make_answers(layer)

    def handle(request):
        login, what = request.headers.get("Authorization"), server.inner[request.path]
        if login is None:
            send(request, 401, [("WWW-Authenticate", text.replace("%s", server.address)) for text in challenges])
        elif login not in server.accepted:
            request.answer(refusal, b'{"errors":[{"code":"DENIED","message":"Your Authorization Token is invalid."}]}')
        else:
            what(request) if callable(what) else request.answer(200, what)

    def give_token(request):
        token = {None: "anybody", "Basic " + LOGIN: "jane"}.get(request.headers.get("Authorization"))
        request.answer(200 if token else 403, json.dumps({"token": token}).encode())

    server.answers.update({path: handle for path in server.inner}, **{"/token": give_token})
    return server


def config(server, more=None, **entry):
    return json.dumps({"auths": {server.address: entry}, **(more or {})})


# ---- challenges and logins ----

@pytest.mark.parametrize("challenges, accepted", [
    ([BEARER], "Bearer jane"),
    (['Basic realm="mock"'], "Basic " + LOGIN),
    ([BEARER, 'Basic realm="mock"'], "Bearer jane"),
    (['Basic realm="mock"', BEARER, "Negotiate"], "Bearer jane"),
    (['Basic realm="mock", bearer Realm="http://%s/token"'], "Bearer jane"),
], ids=["bearer", "basic", "bearer-first", "bearer-between", "one-line"])
def test_first_without_a_login_then_as_the_challenge_says(store, stand_in, challenges, accepted):
    server = guard(stand_in, challenges, accepted)
    store.pull(server.address + "/app", docker_config=config(server, auth=LOGIN))
    assert [login for path, login in server.asked if path.startswith("/v2/")] == [None, accepted, accepted, accepted]


def test_a_registry_that_hides_private_images(store, stand_in):
    answers = make_answers(LAYER)
    server = stand_in({path: lambda r: r.answer(200, answers[r.path]) if r.headers["Authorization"] == "Basic " + LOGIN else r.answer(404)
                       for path in answers})
    assert "does not have it" in store.refuse(server.address + "/app")
    store.pull(server.address + "/app", docker_config=config(server, username="jane", password="secret"))


def test_an_empty_token_beside_an_access_token(store, stand_in):
    server = guard(stand_in)
    server.answers["/token"] = b'{"token":"","access_token":"jane"}'
    store.pull(server.address + "/app")


@pytest.mark.parametrize("who", ["token-server", "registry"])
def test_an_expired_login_keeps_nobody_from_public_images(store, stand_in, who):
    server = guard(stand_in, accepted="Bearer other", refusal=403)
    logins = config(server, auth=LOGIN if who == "registry" else "b2xkOm9sZA==")
    text = store.refuse(server.address + "/app", docker_config=logins)
    assert "The login for %s is refused: " % server.address in text and "status 403" in text
    server.accepted.add("Bearer anybody")
    store.pull(server.address + "/app", docker_config=logins)


@pytest.fixture
def forms(monkeypatch):
    """The token server takes the identity token "r3fresh+/" by POST; these are the forms that it got."""
    found = []

    def handle(request):
        found.append(dict(urllib.parse.parse_qsl(request.rfile.read(int(request.headers["Content-Length"])).decode())))
        if "POST" in request.server.answers:
            request.server.answers["POST"](request)
        else:
            request.answer(200 if found[-1]["refresh_token"] == "r3fresh+/" else 401, b'{"access_token":"jane"}')

    monkeypatch.setattr(Asked, "do_POST", handle, raising=False)
    return found


def test_tokens_in_the_configuration(store, stand_in, forms):
    server = guard(stand_in)
    name = server.address + "/app"
    store.pull(name, docker_config=config(server, auth="MDAwMDo=", identitytoken="r3fresh+/"))
    assert forms == [{"grant_type": "refresh_token", "refresh_token": "r3fresh+/", "client_id": "meseta", "service": "mock",
                      "scope": "repository:app:pull"}]
    store.pull(name, docker_config=config(server, registrytoken="jane"))
    # A token server without OAuth 2 gets the password.
    server.answers["POST"] = lambda request: request.answer(404)
    store.pull(name, docker_config=config(server, auth=LOGIN, identitytoken="r3fresh+/"))


def test_an_identity_token_follows_no_redirect(store, stand_in, forms):
    server, other = guard(stand_in), stand_in({})
    server.answers["POST"] = lambda request: request.answer(307, Location="http://%s/token" % other.address)
    assert "status 307" in store.refuse(server.address + "/app", docker_config=config(server, identitytoken="r3fresh+/"))
    assert len(forms) == 1


@pytest.fixture
def helpers(tmp_path, monkeypatch):
    """Credential helpers in PATH. The file that is returned has a line for each call."""
    answers = {"password": """echo '{"Username":"jane","Secret":"secret"}'""", "token": """echo '{"Username":"<token>","Secret":"r3fresh+/"}'""",
               "empty": "echo credentials not found in native keychain; exit 1", "broken": """echo '{"Secret":"hunter2'"""}
    for name, answer in answers.items():
        path = tmp_path / ("docker-credential-" + name)
        path.write_text('#!/bin/sh\necho "%s $1 $(cat)" >>%s/calls\n%s\n' % (name, tmp_path, answer))
        path.chmod(0o755)
    monkeypatch.setenv("PATH", "%s:%s" % (tmp_path, os.environ["PATH"]))
    (tmp_path / "calls").touch()
    return tmp_path / "calls"


def test_credential_helpers(store, stand_in, helpers, forms):
    server = guard(stand_in)
    store.pull(server.address + "/app", docker_config=config(server, {"credsStore": "password"}))
    store.pull(server.address + "/app", docker_config=config(server, {"credsStore": "empty", "credHelpers": {server.address: "token"}}))
    store.pull(stand_in(make_answers(LAYER)).address + "/app", docker_config='{"credsStore":"password"}')  # it wants no login
    assert helpers.read_text().splitlines() == ["password get " + server.address, "token get " + server.address]
    assert len(forms) == 1


@pytest.mark.parametrize("name, words", [("empty", "credentials not found"), ("broken", "Its answer is not JSON"), ("missing", ""),
                                         ("x/../y", "Its name has a slash")])
def test_a_helper_that_gives_nothing(store, stand_in, helpers, name, words):
    server = guard(stand_in, refusal=403)
    text = store.refuse(server.address + "/app", docker_config=config(server, {"credsStore": name}))
    assert "'docker-credential-%s' gives no login: %s" % (name, words) in text and "hunter2" not in text
    store.pull(server.address + "/app", docker_config=config(server, {"credsStore": name}, auth=LOGIN))


def test_a_task_cannot_name_a_helper(store, stand_in, helpers):
    server = guard(stand_in, refusal=403)
    assert "only the agent's --docker_config may name one" in store.refuse(server.address + "/app", image_config='{"credsStore":"password"}')
    assert helpers.read_text() == ""


# ---- weak lines and busy registries ----

BLOB = "/v2/app/blobs/" + digest(LARGE)


def weak_line(starts, piece=150000, first=LARGE, shift=0):
    """Sends LARGE from where it is asked for, and breaks after each piece. `first` stands in for it in the first response."""
    def handle(request):
        start = int(request.headers.get("Range", "bytes=0-")[6:-1])
        starts.append(start)
        start += shift if start > 0 else 0
        data = (first if len(starts) == 1 else LARGE)[start:]
        headers = [("Content-Range", "bytes %d-%d/%d" % (start, len(LARGE) - 1, len(LARGE)))] if start > 0 else []
        send(request, 206 if start > 0 else 200, headers, data[:piece] if len(starts) == 1 or (first is LARGE and shift == 0) else data, len(data))
    return handle


def test_a_layer_continues_where_it_broke_off(store, stand_in):
    """It comes from a second server, and the token expires twice meanwhile."""
    starts, tokens = [], []
    blobs = stand_in({BLOB: weak_line(starts)})
    server = guard(stand_in, layer=LARGE)

    def give_token(request):
        tokens.append("t%d" % len(tokens))
        server.accepted = {"Bearer " + tokens[-1]}
        request.answer(200, json.dumps({"token": tokens[-1]}).encode())

    def redirect(request):
        if len(starts) in (1, 4):
            server.accepted = set()
        request.answer(307, Location="http://%s%s" % (blobs.address, BLOB))

    server.answers["/token"], server.inner[BLOB] = give_token, redirect
    store.pull(server.address + "/app")
    assert starts == list(range(0, len(LARGE), 150000)) and len(tokens) == 3


@pytest.mark.parametrize("how", [{"first": b"x" * len(LARGE)}, {"shift": 1}], ids=["bad-start", "other-range"])
def test_parts_that_do_not_fit_are_had_anew(store, stand_in, how):
    starts = []
    store.pull(stand_in({**make_answers(LARGE), BLOB: weak_line(starts, **how)}).address + "/app")
    assert starts == [0, 150000, 0]


@pytest.mark.parametrize("as_date", [False, True], ids=["seconds", "date"])
def test_a_long_pause_is_waited_for(store, stand_in, as_date):
    def refuse(request):
        request.answer(429, Retry_After=email.utils.formatdate(time.time() + 250, usegmt=True) if as_date else "45")

    server = stand_in({MANIFEST: refuse})
    command = [os.path.join(harness.BIN, "mesos-image"), "pull", server.address + "/app", "--docker_store_dir=" + store.path]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        line = process.stderr.readline()
        process.kill()
    assert line.startswith(server.address + " is busy (status 429): trying again in "), line
    assert int(line.split()[-2]) in (range(46, 251) if as_date else [45])


def test_a_pause_beyond_the_limit_is_named(store, stand_in):
    server = stand_in({MANIFEST: lambda request: request.answer(429, Retry_After="21600")})
    assert "answers with status 429, and asks to wait 21600 s" in store.refuse(server.address + "/app")


def test_a_busy_token_server_is_asked_again(store, stand_in):
    server, statuses = guard(stand_in), [200, 503, 429]
    server.answers["/token"] = lambda request: request.answer(statuses.pop(), b'{"token":"jane"}', Retry_After="0")
    store.pull(server.address + "/app")


# ---- indexes ----

OWN = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())


class Indexes:
    def __init__(self, stand_in):
        self.server = stand_in({})
        self.name = self.server.address + "/app"

    def put(self, kind, value):
        data = value if isinstance(value, bytes) else json.dumps(value).encode()
        self.server.answers["/v2/app/%s/%s" % (kind, digest(data))] = data
        return {"digest": digest(data), "size": len(data)}

    def image(self, label, architecture=OWN, config_type=OCI[1], **more):
        """The entry for an index."""
        own = self.put("blobs", {"os": "linux", "architecture": architecture, "config": {"User": label}})
        return {**self.put("manifests", {"schemaVersion": 2, "config": {**own, "mediaType": config_type}, "layers": [self.put("blobs", LAYER)]}),
                **more}

    def index(self, *entries):
        """The last one is tagged."""
        index = {"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": entries}
        self.server.answers[MANIFEST] = json.dumps(index).encode()
        return {**self.put("manifests", index), "mediaType": OCI_INDEX}


def linux(architecture=OWN, **more):
    return {"os": "linux", "architecture": architecture, **more}


def test_entries_without_a_platform(store, stand_in):
    x = Indexes(stand_in)
    unnamed = [x.image("foreign", "mips"), x.image("signature", config_type="application/vnd.oci.empty.v1+json"), x.image("unnamed")]
    x.index(*unnamed)
    assert store.pull(x.name)[1] == {"User": "unnamed"}
    x.index(*unnamed, x.image("named", platform=linux()))
    assert store.pull(x.name)[1] == {"User": "named"}


def test_an_index_within_an_index(store, stand_in):
    x = Indexes(stand_in)
    x.index()
    assert "There is none for linux on " + OWN in store.refuse(x.name)
    entry = x.image("deep", platform=linux())
    for _ in range(40):
        entry = x.index(entry)
    assert "Its first 32 manifests and indexes have none" in store.refuse(x.name)
    x.index(x.index(x.image("foreign", platform=linux("mips"))), x.index({**x.index(x.image("inner", platform=linux())), "platform": linux()}))
    assert store.pull(x.name)[1] == {"User": "inner"}


@pytest.mark.skipif(OWN != "amd64", reason="the variants are those of amd64")
def test_the_newest_variant_that_the_processor_runs(store, stand_in, tmp_path):
    x = Indexes(stand_in)
    (tmp_path / "cpuinfo").write_text("processor\t: 0\nflags\t\t: fpu cx16 lahf_lm pni popcnt sse4_1 sse4_2 ssse3 avx\n")

    def pull(*variants):
        x.index(*[x.image(variant, platform=linux(variant=variant)) for variant in variants])
        script = 'mount --bind "$0" /proc/cpuinfo && exec "$@"'
        return subprocess.run(["unshare", "-m", "sh", "-c", script, tmp_path / "cpuinfo", os.path.join(harness.BIN, "mesos-image"), "pull", "--show",
                               x.name, "--docker_store_dir=" + store.path], capture_output=True, text=True, timeout=120, check=False)

    assert json.loads(pull("v4", "", "v2", "v3").stdout)["runtime"] == {"User": "v2"}
    assert pull("v4", "v3").stderr.endswith("that this processor runs; it has linux/amd64/v4, linux/amd64/v3\n")
