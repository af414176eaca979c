# SPDX-License-Identifier: Apache-2.0
"""Joins that must fail, and a mock of the master that a machine or a laptop joins."""

import contextlib
import http.server
import json
import os
import ssl
import threading
import time

from lib.files import read_all


def refusal(secure, machine, *words):
    """What `mesos cluster ...` says. It must fail, and leave the folder as it was."""
    before = os.path.exists(machine.folder), read_all(machine.folder)
    done = secure.run("admin", "mesos", "cluster", *words, *machine.flags(words[0] == "init"))
    assert done.returncode != 0 and (os.path.exists(machine.folder), read_all(machine.folder)) == before
    return done.stderr


@contextlib.contextmanager
def stand_in(port, folder, authority, ahead):
    """A server with the certificate in `folder`. It yields the list of the POSTs that it gets."""
    posts = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = json.dumps({"authorities": [authority], "time": int(time.time()) + ahead}).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_POST(self):
            posts.append(self.path)
            self.send_error(403)

        def log_message(self, *_):
            pass

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(os.path.join(folder, "cert.pem"), os.path.join(folder, "key.pem"))
    with http.server.HTTPServer(("127.0.0.1", port), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield posts
        finally:
            server.shutdown()
