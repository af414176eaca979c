# SPDX-License-Identifier: Apache-2.0
"""Events that mesos-marathon POSTs to the URLs that subscribed."""

import http.server
import json
import signal
import threading
import urllib.parse

import pytest

from harness import find_port, wait_for
from marathon_service import Marathon

IDLE = {"cmd": "true", "instances": 0}


class Subscriber:
    """A server that keeps the events that it gets. `status` is what it answers; None: nothing, until it is closed."""

    def __init__(self, status=200, port=0):
        self.status = status
        self.seen = []
        self.is_over = threading.Event()
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                assert self.headers["Content-Type"] == "application/json"
                outer.seen.append(json.loads(body))
                if outer.status is None:
                    outer.is_over.wait()
                else:
                    self.send_response(outer.status)
                    self.send_header("Content-Length", "0")
                    self.end_headers()

            def log_message(self, *words):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
        self.url = "http://127.0.0.1:%d/events?of=mesos&b=1" % self.server.server_port
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *words):
        self.is_over.set()
        self.server.shutdown()
        self.server.server_close()

    def apps(self):
        """Those that it heard of, in order."""
        return [event["appDefinition"]["id"] for event in self.seen if event["eventType"] == "api_post_event"]


def ask(marathon, method, url):
    return marathon.ask(method, "/v2/eventSubscriptions?" + urllib.parse.urlencode({"callbackUrl": url}))


def urls(marathon):
    return marathon.get("/v2/eventSubscriptions")["callbackUrls"]


@pytest.fixture
def marathon(cluster, master):
    one = Marathon(cluster, master, http_event_request_timeout=1000, http_event_patience=1000)
    yield one
    print(one.read_log())  # pytest shows it beside a failure


def make_apps(marathon, names):
    for name in names:
        marathon.change("POST", "/v2/apps", {"id": name, **IDLE}, 201)


def test_events_are_sent(marathon):
    """All of them, in order; after a restart, too; and none after the end of the subscription."""
    marathon.start()
    with Subscriber() as one:
        answer = ask(marathon, "POST", one.url).json()
        assert (answer["callbackUrl"], answer["eventType"], answer["clientIp"]) == (one.url, "subscribe_event", "127.0.0.1")
        assert ask(marathon, "POST", one.url).status == 200 and urls(marathon) == [one.url]
        names = ["/app%d" % i for i in range(20)]
        make_apps(marathon, names)
        wait_for(lambda: one.apps() == names)
        assert answer in one.seen
        assert {"deployment_info", "deployment_success", "group_change_success"} <= {e["eventType"] for e in one.seen}
        marathon.kill()
        marathon.start()
        assert urls(marathon) == [one.url]
        make_apps(marathon, ["/more"])
        wait_for(lambda: one.apps()[-1] == "/more")
        with Subscriber() as other:
            ask(marathon, "POST", other.url)
            assert ask(marathon, "DELETE", one.url).json()["eventType"] == "unsubscribe_event"
            assert urls(marathon) == [other.url]
            make_apps(marathon, ["/last"])
            wait_for(lambda: other.apps() == ["/last"])
            assert "/last" not in one.apps()


@pytest.mark.parametrize("revoked", ["", "ann !\n"], ids=["gone", "disabled"])
def test_nothing_is_sent_while_the_maker_has_no_login(cluster, master, tmp_path, revoked):
    users = tmp_path / "users"
    users.write_text("ann pw\nbob pw\n")

    def set_users(text):
        count = marathon.read_log().count("Read the credentials anew")
        users.write_text(text + "bob pw\n")
        marathon.process.send_signal(signal.SIGHUP)
        wait_for(lambda: marathon.read_log().count("Read the credentials anew") > count)

    with Subscriber() as anns, Subscriber() as unowned:
        marathon = Marathon(cluster, master, http_users=users, http_endpoints=unowned.url)
        marathon.login = "ann:pw"
        marathon.start()
        for one in anns, unowned:
            assert ask(marathon, "POST", one.url).status == 200
        marathon.login = "bob:pw"
        set_users(revoked)
        make_apps(marathon, ["/a", "/b"])
        wait_for(lambda: unowned.apps() == ["/a", "/b"])
        assert anns.apps() == []
        assert marathon.read_log().count("while the login of its maker 'ann' is gone or disabled") == 1
        marathon.kill()
        marathon.start()
        make_apps(marathon, ["/c"])
        assert sorted(urls(marathon)) == sorted([anns.url, unowned.url])

        set_users("ann other\n")
        make_apps(marathon, ["/d"])
        wait_for(lambda: "/d" in anns.apps())
        set_users(revoked)
        make_apps(marathon, ["/e"])
        assert ask(marathon, "POST", anns.url).status == 200  # bob takes it over
        make_apps(marathon, ["/f"])
        wait_for(lambda: "/f" in anns.apps())
        assert anns.apps() == ["/d", "/f"]


def test_who_does_not_answer(marathon):
    """It holds up nobody, and is dropped; one that refuses, likewise."""
    marathon.start()
    with Subscriber() as good, Subscriber(None) as silent, Subscriber(500) as broken:
        for one in (silent, broken, good):
            assert ask(marathon, "POST", one.url).status == 200
        names = ["/app%d" % i for i in range(5)]
        make_apps(marathon, names)
        wait_for(lambda: good.apps() == names)
        assert len(silent.seen) < 5
        wait_for(lambda: urls(marathon) == [good.url], 60)
        log = marathon.read_log()
        for one in (silent, broken):
            assert "Events are not sent to %s any more" % one.url in log
        assert "answers with 500" in log and good.url not in log


def test_who_comes_back(cluster, master):
    """What it missed is sent again, in order, though the first try found nobody."""
    marathon = Marathon(cluster, master).start()
    port = find_port()
    assert ask(marathon, "POST", "http://127.0.0.1:%d/" % port).status == 200
    make_apps(marathon, ["/a", "/b"])
    wait_for(lambda: "Events cannot be sent to" in marathon.read_log())
    with Subscriber(port=port) as one:
        wait_for(lambda: one.apps() == ["/a", "/b"], 20)
        assert "subscribe_event" in [event["eventType"] for event in one.seen]


def test_too_many_wait(cluster, master):
    """The oldest are left out, and the newest arrive."""
    marathon = Marathon(cluster, master).start()
    names = ["/app%d" % i for i in range(1500)]
    with Subscriber(None) as one:
        assert ask(marathon, "POST", one.url).status == 200
        wait_for(lambda: one.seen)
        marathon.change("PUT", "/v2/apps", [{"id": name, **IDLE} for name in names])
        assert "Too many events wait for " + one.url in marathon.read_log()
        one.status = 200
        one.is_over.set()
        wait_for(lambda: one.seen[-1]["eventType"] == "deployment_success", 30)
        apps = one.apps()
        assert 0 < len(apps) <= 1024 and apps == names[-len(apps):]


def test_bad_requests(cluster, master):
    with Subscriber() as one:
        base = one.url.partition("events")[0]
        marathon = Marathon(cluster, master, http_endpoints="%sa,%sb" % (base, base)).start()
        assert urls(marathon) == [base + "a", base + "b"]
        for bad in ("", "x", base.replace("http", "ftp"), "http://", base + "a b", base[len("http://"):]):
            answer = ask(marathon, "POST", bad)
            assert answer.status == 422 and ("callbackUrl" in answer.text or "'%s' is no URL" % bad in answer.text), bad
        assert "2048" in ask(marathon, "POST", base + "a" * 2048).text
        assert marathon.ask("POST", "/v2/eventSubscriptions").status == 422
        assert marathon.ask("PUT", "/v2/eventSubscriptions").status == 405
        for i in range(48):
            assert ask(marathon, "POST", base + str(i)).status == 200
        answer = ask(marathon, "POST", base + "more")
        assert answer.status == 422 and "50 URLs already" in answer.text and len(urls(marathon)) == 50
        marathon.process.send_signal(signal.SIGTERM)
        assert marathon.process.wait(20) is not None
        other = Marathon(cluster, master, name="other", http_endpoints=base + ",x").launch()
        assert other.process.wait(20) != 0 and "http_endpoints" in other.read_log()
