# SPDX-License-Identifier: Apache-2.0
"""A registry with a login, whose tag can move and whose pulls can be held."""

import base64
import http.server
import json
import threading

import imaged
from registry import OCI, digest, make_layer

LOGIN = base64.b64encode(b"jane:secret").decode()
BASE = imaged.make_base()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        registry, path = self.server, self.path.removeprefix("/v2/app/")
        if registry.is_down:
            self.send_response(503)
            self.send_header("Retry-After", "3600")
            self.end_headers()
            return
        is_known = self.headers.get("Authorization") == "Basic " + LOGIN
        data = registry.files.get(path, b"") if is_known else b""
        if is_known:
            registry.asked.append(path)
        self.send_response(200 if data else 404 if is_known else 401)
        self.send_header("WWW-Authenticate", 'Basic realm="images"')
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data[:len(data) // 2])
        if data is BASE:
            registry.gate.wait(50)
        self.wfile.write(data[len(data) // 2:])

    def log_message(self, *_):
        pass


class PrivateRegistry(http.server.ThreadingHTTPServer):
    """Has the repository `app`, and needs a login. While `gate` is closed, the base layer stops halfway."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.address = f"127.0.0.1:{self.server_port}"
        self.files, self.asked, self.is_down = {}, [], False
        self.gate = threading.Event()
        self.gate.set()
        self.login = json.dumps({"auths": {self.address: {"auth": LOGIN}}})
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.gate.set()
        self.shutdown()
        self.server_close()

    def push(self, release, architecture=None, **runtime):
        """Moves the tag `latest`, and returns the digest."""
        config = json.dumps({"architecture": architecture, "os": "linux", "config": {"Env": ["PATH=/bin"], **runtime}}).encode()
        parts = [config, BASE, make_layer([("release", release + "\n")])]
        for part in parts:
            self.files["blobs/" + digest(part)] = part
        named = [{"digest": digest(part), "size": len(part)} for part in parts]
        manifest = json.dumps({"schemaVersion": 2, "mediaType": OCI[0], "config": named[0], "layers": named[1:]}).encode()
        for version in ("latest", digest(manifest)):
            self.files["manifests/" + version] = manifest
        return digest(manifest)
