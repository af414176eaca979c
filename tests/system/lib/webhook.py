# SPDX-License-Identifier: Apache-2.0
"""A webhook that records the alerts that it accepts."""

import http.server
import json
import threading

from harness import wait_for


class Webhook:
    """A context manager. It responds with `status`, and `messages` has the JSON that got 200."""

    def __init__(self, address=("127.0.0.1", 0), tls=None):
        self.messages, self.status, hook = [], 200, self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                status = hook.status if (self.path, self.headers["Content-Type"]) == ("/hooks/KEY", "application/json") else 400
                if status == 200:
                    hook.messages.append(message)
                self.send_response(status)
                self.end_headers()

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(address, Handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.url = "http://%s:%d/hooks/KEY" % self.server.server_address

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def wait(self, count, timeout=60):
        """Waits until there are so many messages in all, and returns the last."""
        wait_for(lambda: len(self.messages) >= count, timeout, lambda: "message %d after %s" % (count, self.messages))
        assert len(self.messages) == count, [one["text"] for one in self.messages]
        return self.messages[-1]
