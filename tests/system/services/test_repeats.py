# SPDX-License-Identifier: Apache-2.0
"""Changes that come again with the same Idempotency-Key, and changes with If-Match."""

import concurrent.futures
import os
import socket
import subprocess

import pytest

from harness import wait_for
from lib.small_disk import fill
from marathon_service import Marathon
from secure import run_secure

WORK = {"cmd": "true", "cpus": 0.1, "mem": 32}
LONG = {"env": {"LONG": "x" * 100000}, **WORK}

secure = pytest.fixture(run_secure)


def key(text):
    return {"Idempotency-Key": text}


@pytest.mark.root
def test_repeats_while_a_write_stalls(cluster, master):
    place = cluster.path("small")
    os.mkdir(place)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=2m", "tmpfs", place], check=True)
    try:
        marathon = Marathon(cluster, master, work_dir=place).start()
        app = {"id": "/web", "instances": 0, **WORK}
        assert marathon.ask("POST", "/v2/apps", app, headers=key("app")).status == 201
        fill(place + "/filler")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            asked = [pool.submit(marathon.ask, "POST", "/v1/runs", {"run": LONG}, headers=key("run")) for _ in range(2)]
        for one in asked:
            assert one.result().status == 503 and "The job is refused" in one.result().text, one.result().text
        assert "This change is made when it can" in marathon.ask("POST", "/v2/apps", app, headers=key("app")).text
        assert "Nothing was changed" in marathon.ask("POST", "/v2/apps", app, headers=key("new")).text
        marathon.kill()
    finally:
        subprocess.run(["umount", "--lazy", place], check=True)


def test_nobody_pushes_out_the_keys_of_another(secure):
    secure.start(agents=0, services=True)
    secure.wait_for_roster()

    def submit(who, text):
        answer = secure.request(who, "POST", "/v1/runs", {"hold": True, "run": WORK}, to=secure.service, headers=key(text))
        assert answer.status == 201, answer.text
        return answer.json()["number"]

    bobs, anns = submit("bob", "first"), submit("ann", "first")
    assert bobs != anns
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda i: submit("ann", "%d-%s" % (i, "x" * 60000)), range(290)))
    assert submit("bob", "first") == bobs
    assert submit("ann", "first") != anns


def test_repeats_that_nobody_reads(cluster, master):
    marathon = Marathon(cluster, master, max_answers_size="1MB").start()
    app = {"id": "/long", "instances": 0, "labels": {"text": "x" * 8000000}, **WORK}
    answer = marathon.ask("POST", "/v2/apps", app, headers=key("k"), timeout=60)
    assert answer.status == 201 or "This change is made when it can" in answer.text, answer.text
    wait_for(lambda: marathon.ask("POST", "/v2/apps", headers=key("k")).status == 201, 60, "the end of the write")
    with socket.create_connection(("127.0.0.1", marathon.port)) as deaf:
        deaf.sendall(b"POST /v2/apps HTTP/1.1\r\nHost: marathon\r\nIdempotency-Key: k\r\nContent-Length: 0\r\n\r\n")
        deaf.recv(1)
        answer = marathon.ask("POST", "/v2/apps", headers=key("k"))
        assert answer.status == 503 and "--max_answers_size" in answer.text


def test_a_change_with_if_match_needs_that_version(cluster, master):
    marathon = Marathon(cluster, master).start()
    marathon.change("POST", "/v2/apps", {"id": "/shop/web", "instances": 0, **WORK}, 201)

    def ask(method, path, version, body=None):
        return marathon.ask(method, path, body, headers={"If-Match": f'"{version}"'}).status

    first = marathon.get("/v2/apps/shop/web")["app"]["version"]
    group = marathon.get("/v2/groups/shop")["version"]
    assert ask("PUT", "/v2/apps/shop/web", first, {"mem": 64}) == 200
    assert ask("PUT", "/v2/apps/shop/web", first, {"mem": 96}) == 412
    assert ask("DELETE", "/v2/groups/shop", group) == 412
    assert ask("PUT", "/v2/apps/other", first, WORK) == 412
    assert ask("POST", "/v1/runs", first, {"run": WORK}) == 412
    assert marathon.ask("POST", "/v1/runs", {"run": WORK}, headers={"If-Match": "*"}).status == 201
    assert [(app["id"], app["mem"]) for app in marathon.get("/v2/apps")["apps"]] == [("/shop/web", 64)]
    assert ask("DELETE", "/v2/groups/shop?force=true", marathon.get("/v2/groups/shop")["version"]) == 200
