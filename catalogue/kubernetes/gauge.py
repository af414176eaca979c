# SPDX-License-Identifier: Apache-2.0
"""Tells mesos-marathon how many spare nodes Kubernetes needs: GET / answers {"needed": N, "waiting": M, "hosts": {...}}.

A request makes it read the cluster anew, unless it has just done so. If that fails, the answer has the status 503, and the
service leaves the nodes as they are. Anybody may ask. So the answer names no pod, and the cause of a failure goes only to the log.
"""

from __future__ import annotations

import dataclasses
import gzip
import http.client
import http.server
import json
import os
import pathlib
import socket
import socketserver
import ssl
import sys
import threading
import time
import urllib.parse
from collections.abc import Iterator

from gauge_fit import SPARE, Json, Pod, read_amounts
from gauge_plan import Figures, Planner

ENV = os.environ
KEPT_MB = 384 + 100  # what a node keeps for itself, and the kubelet's margin for evictions
PODS_MAX = 110  # on a node
PAGE = 500  # items in one answer of the apiserver
TIMEOUT_S = 8  # the service waits for ten
FRESH_S = 1
LIVING = "status.phase!=Succeeded,status.phase!=Failed"
# The volumes of these provisioners are folders of steady nodes, or are made by hand.
LOCAL_PROVISIONERS = ("kubernetes.io/no-provisioner", "meseta/local")


def log(text: str) -> None:
    print(time.strftime("%Y-%m-%d %H:%M:%S"), text, file=sys.stderr, flush=True)


class Refused(OSError):
    """The apiserver does not let the gauge read."""


class Apiserver:
    """One connection to the apiserver that gauge.sh has last found."""

    def __init__(self, context: ssl.SSLContext) -> None:
        address = pathlib.Path("apiserver").read_text(encoding="utf-8").strip()
        self.connection = http.client.HTTPSConnection(address, timeout=TIMEOUT_S, context=context)

    def read(self, path: str, **query: str) -> Iterator[Json]:
        while True:
            words = urllib.parse.urlencode({"limit": PAGE, **query})
            self.connection.request("GET", f"{path}?{words}", headers={"Accept-Encoding": "gzip"})
            answer = self.connection.getresponse()
            body = answer.read()
            if answer.status != 200:
                raise (Refused if answer.status in (401, 403) else OSError)(f"GET {path} has the status {answer.status}")
            page = json.loads(gzip.decompress(body) if answer.getheader("Content-Encoding") == "gzip" else body)
            yield from page["items"] or []
            query["continue"] = page["metadata"].get("continue", "")
            if not query["continue"]:
                return


class Claims:
    """Where the volumes of claims can be used."""

    def __init__(self, claims: Iterator[Json], volumes: Iterator[Json], classes: Iterator[Json]) -> None:
        self.claims = {(one["metadata"]["namespace"], one["metadata"]["name"]): one["spec"] for one in claims}
        self.volumes = {one["metadata"]["name"]: one["spec"].get("nodeAffinity", {}).get("required", {}).get("nodeSelectorTerms")
                        for one in volumes}
        self.classes = {one["metadata"]["name"]: one for one in classes}

    def find_places(self, namespace: str, name: str) -> list[Json] | None:
        claim = self.claims.get((namespace, name), {})
        if claim.get("volumeName"):
            terms: list[Json] | None = self.volumes.get(claim["volumeName"], [])
            return terms
        kind = self.classes.get(claim.get("storageClassName"), {})
        if kind.get("volumeBindingMode") != "WaitForFirstConsumer" or kind["provisioner"] in LOCAL_PROVISIONERS:
            return []
        return [{"matchExpressions": one["matchLabelExpressions"]} for one in kind.get("allowedTopologies", [])] or None


def measure(api: Apiserver, planner: Planner) -> Figures:
    # Most of the time there is neither a spare node nor a pod without a node. Two short lists tell that.
    has_spares = any(api.read("/api/v1/nodes", labelSelector=SPARE + "=true"))
    if not has_spares and not any(api.read("/api/v1/pods", fieldSelector=LIVING + ",spec.nodeName=")):
        planner.interrupt()
        return Figures()
    claims = Claims(api.read("/api/v1/persistentvolumeclaims"), api.read("/api/v1/persistentvolumes"),
                    api.read("/apis/storage.k8s.io/v1/storageclasses"))
    budgets = list(api.read("/apis/policy/v1/poddisruptionbudgets"))
    pods = [Pod(item, claims.find_places) for item in api.read("/api/v1/pods", fieldSelector=LIVING)]
    # The nodes come last. The service must not know a node as ready that the figures still wait for: it would add another.
    return planner.plan(list(api.read("/api/v1/nodes")), pods, budgets, time.monotonic())


class Gauge:
    def __init__(self, planner: Planner) -> None:
        self.planner = planner
        self.context = ssl.create_default_context(cafile="keys/cluster.crt")
        self.context.load_cert_chain("keys/gauge.crt", "keys/gauge.key")
        self.lock = threading.Lock()
        self.figures: Figures | None = None
        self.fresh_until = 0.0
        self.last_words = ""
        self.is_refused = False

    def read(self) -> Figures | None:
        """However often it is asked, it keeps the apiserver busy for half of the time at most."""
        if not self.lock.acquire(timeout=TIMEOUT_S):
            return None
        try:
            began = time.monotonic()
            if began >= self.fresh_until:
                self.refresh()
                now = time.monotonic()
                self.fresh_until = now + (FRESH_S if self.figures is None else max(FRESH_S, now - began))
            return self.figures
        finally:
            self.lock.release()

    def refresh(self) -> None:
        self.figures = None
        api = Apiserver(self.context)
        try:
            self.figures = measure(api, self.planner)
            self.is_refused = False
            words = json.dumps(dataclasses.asdict(self.figures))
        except (OSError, EOFError, ValueError, http.client.HTTPException) as error:
            self.planner.interrupt()
            self.is_refused = isinstance(error, Refused)
            words = f"Cannot read Kubernetes at {api.connection.host}:{api.connection.port}: {error}"
        finally:
            api.connection.close()
        if words != self.last_words:
            log(words)
        self.last_words = words


def serve(gauge: Gauge, host: str, port: int) -> None:
    class Handler(http.server.BaseHTTPRequestHandler):
        timeout = TIMEOUT_S

        def do_GET(self) -> None:
            if self.path == "/health":  # a new task grants itself its rights again, but cannot bring an apiserver back
                self.answer(503 if gauge.is_refused else 200, {})
            elif self.path != "/":
                self.answer(404, {})
            elif (figures := gauge.read()) is None:
                self.answer(503, {"message": "Kubernetes cannot be read. The gauge's log says why."})
            else:
                self.answer(200, dataclasses.asdict(figures))

        def answer(self, status: int, content: Json) -> None:
            body = json.dumps(content).encode()
            self.send_response_only(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object, **__: object) -> None:
            """Strangers do not write into the log."""

    class Server(socketserver.ThreadingTCPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        allow_reuse_address = daemon_threads = True

        def handle_error(self, *_: object, **__: object) -> None:
            error = sys.exc_info()[1]
            if not isinstance(error, OSError):  # that is a client which has gone
                log(f"Cannot work out the figures: {error!r}")

    Server((host, port), Handler).serve_forever()


def main() -> None:
    system = {"kubernetes.io/os": "linux", "kubernetes.io/arch": ENV["ARCH"]}
    labels = {SPARE: "true", **system, **{"beta." + key: value for key, value in system.items()}}
    size = read_amounts({"cpu": ENV["NODE_CPUS"], "memory": f"{float(ENV['NODE_MEM']) - KEPT_MB}Mi", "pods": str(PODS_MAX)})
    gauge = Gauge(Planner(labels, size, int(ENV["SPARE_NODES"])))
    while gauge.read() is None:  # it is healthy once it works
        time.sleep(FRESH_S)
    serve(gauge, ENV["LISTEN"], int(ENV["PORT_HTTP"]))


if __name__ == "__main__":
    main()
