# SPDX-License-Identifier: Apache-2.0
"""Asks the masters and mesos-marathon, with the key of the master on which this task runs."""

from __future__ import annotations

import hashlib
import http.client
import json
import os
import pathlib
import ssl
import threading
from typing import Any

from process import Failure, Json, Program, run

FOLDER = pathlib.Path(os.environ["MEMBERSHIP"])
connections = threading.local()  # `service` and `address`: each thread's open connection to that daemon


class Refusal(Failure):
    def __init__(self, status: int, text: str):
        super().__init__(text)
        self.status = status


def mesos(*words: str) -> Program:
    return Program(["mesos", *words], {"PATH": os.environ["PATH"], "HOME": os.getcwd(), "MESOS_MEMBERSHIP": str(FOLDER)})


def split_der(data: bytes) -> tuple[bytes, bytes, bytes]:
    """Returns the first DER element, its content, and what follows it."""
    start = 2 + (data[1] - 128 if data[1] > 128 else 0)
    end = start + (int.from_bytes(data[2:start], "big") if start > 2 else data[1])
    return data[:end], data[start:end], data[end:]


def fingerprint(certificate: bytes) -> str:
    """Hashes the public key, as the roster does. OpenSSL has parsed the certificate before."""
    fields = split_der(split_der(certificate)[1])[1]
    for _ in range(6 if fields[0] == 0xA0 else 5):  # version, serial number, algorithm, issuer, validity, subject
        fields = split_der(fields)[2]
    return hashlib.sha256(split_der(fields)[0]).hexdigest()


def connect(master: Json, daemon: str) -> http.client.HTTPSConnection:
    """A server counts only if it has the key that the roster lists for that master."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(FOLDER / "master/cert.pem", FOLDER / "master/key.pem")
    host, _, port = master[daemon].rpartition(":")
    connection = http.client.HTTPSConnection(master.get("hosts", [host])[0].strip("[]"), int(port), timeout=10, context=context)
    connection.connect()
    connection.auto_open = 0  # a silent reconnection would skip the check
    if fingerprint(connection.sock.getpeercert(binary_form=True) or b"") != master["key"]:
        connection.close()
        raise OSError(f"{master['name']} has another key than the roster says")
    return connection


def ask(daemon: str, target: str, body: Json | None = None) -> bytes:
    """`daemon` is the roster's word: "service", or "address" for the master. Each is tried until one answers for the leader."""
    masters = [one for one in json.loads((FOLDER / "roster.json").read_text())["masters"] if daemon in one]
    method, text = ("GET", None) if body is None else ("POST", json.dumps(body))
    why: object = "there is none"
    for master in [None, *masters]:
        connection = vars(connections).pop(daemon, None)
        try:
            connection = connection if master is None else connect(master, daemon)
            if connection is None:
                continue
            connection.request(method, target, text, {"Content-Type": "application/json"})
            response = connection.getresponse()
            answer = response.read()
            if response.status != 307 and response.status < 500:
                setattr(connections, daemon, connection)
                if response.status >= 300:
                    raise Refusal(response.status, answer.decode(errors="replace")[:300])
                return answer
            why = f"status {response.status}"
        except (OSError, http.client.HTTPException) as error:
            why = error
        if connection is not None:
            connection.close()
    raise Failure(f"No {'mesos-marathon' if daemon == 'service' else 'master'} answers: {why}")


def ask_service(target: str, body: Json | None = None) -> Any:
    return json.loads(ask("service", target, body) or "null")


def read_secret(name: str) -> bytes | None:
    try:
        return ask("address", "/meseta/secrets/value?owner=root&name=" + name)
    except Refusal as refusal:
        if refusal.status != 404:
            raise
        return None


def read_id() -> str:
    """The cluster's id. A restore keeps it."""
    return run(mesos("cluster-id"), 60).strip()


def list_volumes() -> list[Json]:
    """The named volumes, without their further copies, and the apps' own volumes."""
    rows = ask_service("/v2/volumes")["volumes"]
    return [row for row in rows if "copyOf" not in row and row["state"] not in ("creating", "removing")]


def list_apps_by_volume(query: str = "") -> dict[str, list[Json]]:
    """The apps by the name of each named volume in their definitions, and by their own ids."""
    found: dict[str, list[Json]] = {}
    for app in ask_service("/v2/apps" + query)["apps"]:
        found[app["id"]] = [app]
        for mount in (app.get("container") or {}).get("volumes", []):
            found.setdefault(mount.get("volume"), []).append(app)
    return found


def find_apps(apps: dict[str, list[Json]], volume: Json) -> list[Json]:
    """An app may still name a volume whose name has passed to another owner. Only an admin's app is without a user."""
    if "app" in volume:
        return apps.get(volume["app"], [])
    return [app for app in apps.get(volume["name"], []) if app.get("user") in (None, "", volume["user"])]
