# SPDX-License-Identifier: Apache-2.0
"""The pages of volumes, as a member of a secure cluster uses them through `mesos dashboard`."""

import functools
import json
import os
import pathlib
import signal

import looks
from harness import wait_for
from lib.dashboard_command import Dashboard
from test_secure_pages import GONE, find_other_port, wait_live
from test_services import definition, fill, press

APP = {"cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, "portDefinitions": []}
DIALOG = "dialog[open]"


def show(page, view, text):
    page.run("location.hash = %s" % json.dumps(view))
    wait_in(page, "main", text)


def wait_in(page, selector, text):
    page.wait_text(text, "document.querySelector(%s)" % json.dumps(selector), 60)


def confirm(page, text):
    press(page, text, DIALOG)
    page.wait("!document.querySelector('dialog[open]')", "the answer to " + text)


def choose_node(page, name):
    option = "[...document.querySelectorAll('dialog option')].find((one) => one.innerText == %s)?.value" % json.dumps(name)
    fill(page, "dialog select", page.wait(option, "the node " + name))


def look(page, name):
    looks.check_barriers(page)
    looks.check_width(page)
    looks.keep(page, name)


def test_a_member_manages_her_volumes(cluster, secure, pages):
    secure.start(agents=2, services=True, people=("ann", "bob"), service_flags={"mesos_role": "services"})

    def ask(method, path, body=None, who="ann"):
        return secure.request(who, method, path, body, to=secure.service)

    def volume():
        return ask("GET", "/v2/volumes/pgdata").json()["volume"]

    wait_for(lambda: ask("POST", "/v2/volumes", {"name": "bobs", "size": 8}, who="bob").status == 201, 60, "bob's volume")
    dashboard = Dashboard(cluster, functools.partial(secure.popen, "ann"))
    page = pages(dashboard, "/", width=1360)
    page.expected += GONE
    page.open(dashboard.link)
    wait_live(page, "ann")
    page.masters.append(find_other_port(page))
    show(page, "#/volumes", '{"volume": "pgdata", "containerPath": "/data"} to container.volumes')
    look(page, "volumes-empty")

    press(page, "New volume")
    fill(page, "dialog [name=name]", "<i>x</i>")
    press(page, "Create it", DIALOG)
    wait_in(page, DIALOG, "'<i>x</i>' is no name for a volume")
    fill(page, "dialog [name=name]", "pgdata")
    fill(page, "dialog [name=size]", "16")
    choose_node(page, "a1")
    looks.check_barriers(page)
    confirm(page, "Create it")
    wait_in(page, "#state", "Ready")
    assert [volume()[key] for key in ("user", "node", "size")] == ["ann", "a1", 16]
    assert "mesos volume export pgdata pgdata.tar.gz" in page.text("#data")

    press(page, "Resize")
    fill(page, "dialog [name=size]", "32")
    confirm(page, "Resize it")
    wait_in(page, ".facts", "32 MB")
    entry, = secure.request("ann", "GET", "/volumes", to=secure["a1"].agent).json()["volumes"]
    pathlib.Path(entry["path"], "rows").write_bytes(os.urandom(6 << 20))
    press(page, "Resize")
    fill(page, "dialog [name=size]", "5")
    press(page, "Resize it", DIALOG)
    wait_in(page, DIALOG, "holds 6.0 MB, which is more than 5 MB")
    confirm(page, "Cancel")
    wait_in(page, ".facts", "6 MB")
    assert volume()["size"] == 32

    # An app links to its volume, and the form keeps the entry.
    mount = {"volume": "pgdata", "containerPath": "data"}
    own = [{"containerPath": path, "mode": "RW", "persistent": {"size": 8}} for path in ("index", "log")]
    for name, entries, who in ("/db", [mount], "ann"), ("/cache", own, "admin"):
        answer = ask("POST", "/v2/apps", {**APP, "id": name, "user": "ann", "container": {"type": "MESOS", "volumes": entries}}, who)
        assert answer.status == 201, answer.text
    show(page, "#/apps/db", "1 of 1 run")
    press(page, "Edit")
    fill(page, "#field-container-docker-image", "nginx")
    fill(page, "#field-container-docker-image", "")
    assert mount.items() <= definition(page)["container"]["volumes"][0].items()
    page.run("window.confirm = () => true")
    show(page, "#/apps/db", "pgdata at data")
    page.click(".facts a[href='#/volumes/pgdata']")
    wait_in(page, ".facts", "Named volume")

    # A move to a frozen node lasts until it is cancelled.
    secure["a2"].agent.send_signal(signal.SIGSTOP)
    try:
        press(page, "Move")
        choose_node(page, "a2")
        assert page.text("#stopped") == "These stop meanwhile: /db"
        look(page, "volumes-move")
        confirm(page, "Move it")
        wait_in(page, "#progress", "To a2")
        press(page, "Cancel the move")
        confirm(page, "Cancel the move")
    finally:
        secure["a2"].agent.send_signal(signal.SIGCONT)
    wait_in(page, "#message", "The move to a2 was cancelled")
    original = volume()["id"]
    press(page, "Move")
    choose_node(page, "a2")
    confirm(page, "Move it")
    wait_in(page, "#copies", original)
    look(page, "volumes-one")
    moved = volume()["id"]

    show(page, "#/volumes", "Own volume of /cache")
    page.wait("document.querySelectorAll('#volumes tr[data-row]').length == 4")
    assert page.rows("#volumes")[2:] == [["pgdata", "Named volume", "ann", "a2", "32 MB", "Ready", "", "/db"],
                                         [original, "Copy of pgdata", "ann", "a1", "32 MB", "Spare", "", "–"]]
    assert page.text("#volumes a[href='#/apps/db']") == "/db"
    look(page, "volumes")
    page.resize(360, 780, phone=True)
    look(page, "volumes-phone")
    page.resize(1360, 900)
    page.click("#volumes a.row-link")
    press(page, "Remove")
    wait_in(page, "#destroyed", "the volume cache#index#")
    assert "the volume cache#log#" in page.text("#destroyed")
    press(page, "Destroy this volume", DIALOG)
    wait_in(page, DIALOG, "Scale the app down first")
    confirm(page, "Cancel")

    assert ask("DELETE", "/v2/apps/db").status == 200
    wait_for(lambda: volume()["usedBy"] == [], 60, "the end of /db")
    show(page, "#/volumes/" + original, "Copy of pgdata")
    press(page, "Use this copy")
    confirm(page, "Use it")
    wait_in(page, "#copies", moved)
    assert volume()["id"] == original

    press(page, "Remove")
    assert page.text("#destroyed ul").splitlines() == ["the volume pgdata on a1 (32 MB)", "the copy %s on a2 (32 MB)" % moved]
    look(page, "volumes-remove")
    confirm(page, "Destroy this volume")
    page.wait("document.querySelectorAll('#volumes tr[data-row]').length == 2")
    assert ask("GET", "/v2/volumes/pgdata").status == 404
