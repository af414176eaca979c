# SPDX-License-Identifier: Apache-2.0
"""A mock of an image registry, whose answers a test chooses."""

import http.server
import json
import threading

from registry import OCI, digest


class StandIn(http.server.ThreadingHTTPServer):
    """One image, `answers` by path: bytes, or a function of the request that answers it."""
    daemon_threads = True

    def __init__(self, answers):
        super().__init__(("127.0.0.1", 0), Asked)
        self.answers, self.asked = answers, []
        self.address = "127.0.0.1:%d" % self.server_port
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


class Asked(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, status, data=b"", **headers):
        self.send_response(status)
        for key, value in headers.items():
            self.send_header(key.replace("_", "-"), value)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(data)

    def do_GET(self):
        self.server.asked.append((self.path, self.headers.get("Authorization")))
        what = self.server.answers.get(self.path.split("?")[0])
        if callable(what):
            what(self)
        else:
            self.answer(404 if what is None else 200, what or b"")

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


def make_answers(layer, **other):
    config = json.dumps({"config": {}}).encode()
    manifest = {"schemaVersion": 2, "mediaType": OCI[0], "config": {"digest": digest(config), "size": len(config)},
                "layers": [{"digest": digest(layer), "size": len(layer)}]}
    return {"/v2/app/manifests/latest": json.dumps(manifest).encode(), "/v2/app/blobs/" + digest(config): config,
            "/v2/app/blobs/" + digest(layer): layer, **other}
