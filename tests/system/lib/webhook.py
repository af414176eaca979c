# SPDX-License-Identifier: Apache-2.0
"""A webhook that records the alerts that it accepts, and the rules of some chats for what they accept."""

import http.server
import json
import threading

from harness import wait_for


def show(shown, text, size_max):
    if not 0 < len(text) <= size_max:
        return 400
    shown.append(text)
    return 204


def judge_google_chat(body, shown):
    message = json.loads(body)
    return show(shown, message["text"], 4096) if set(message) == {"text"} else 400


def judge_ntfy(body, shown):
    return show(shown, body.decode(), 4096) if len(body) <= 4096 else 413


def judge_teams(body, shown):
    """A workflow accepts everything, and then posts only Adaptive Cards of up to 28 KB."""
    for one in json.loads(body).get("attachments", []):
        card = one["content"]
        is_card = (one["contentType"], card["type"]) == ("application/vnd.microsoft.card.adaptive", "AdaptiveCard") and "version" in card
        if is_card and len(json.dumps(card, ensure_ascii=False).encode("utf-16")) <= 28000:
            shown += [block["text"] for block in card["body"] if block["type"] == "TextBlock" and block["wrap"]]
    return 202


# The host, the path and the `judge` of each chat. libcurl resolves names below localhost by itself.
DISCORD = "/api/webhooks/123456789012345678/KEY"
CHATS = {
    "discord": ("127.0.0.1", DISCORD, lambda body, shown: show(shown, json.loads(body).get("content", ""), 2000)),
    "discord-slack": ("127.0.0.1", DISCORD + "/slack", lambda body, shown: show(shown, json.loads(body).get("text", ""), 2000)),
    "google-chat": ("127.0.0.1", "/v1/spaces/AAAA/messages?key=K&token=T", judge_google_chat),
    "ntfy": ("ntfy.localhost", "/ops", judge_ntfy),
    "teams": ("127.0.0.1", "/workflows/0a1b/triggers/manual/paths/invoke?api-version=2016-06-01&sig=S", judge_teams),
}


class Webhook:
    """A context manager. `messages` has the JSON that got 200.

    It responds with `status`, unless `judge` is replaced. That gets the body, and may add to `shown`."""

    def __init__(self, address=("127.0.0.1", 0), tls=None):
        self.messages, self.status, hook = [], 200, self
        self.path, self.shown, self.judge = "/hooks/KEY", [], lambda *_: self.status

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                is_typed = self.headers["Content-Type"] == "application/json" or hook.judge is judge_ntfy
                status = hook.judge(body, hook.shown) if self.path == hook.path and is_typed else 400
                if status == 200:
                    hook.messages.append(json.loads(body))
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
