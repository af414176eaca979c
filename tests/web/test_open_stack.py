# SPDX-License-Identifier: Apache-2.0
"""A stack's page in a cluster without logins."""

import pathlib

from harness import wait_for
from marathon_service import Marathon
from test_services import press, start

ASKED = "dialog[open]"
LINES = "[...document.querySelectorAll('.logs .line')].map((line) => [...line.children].map((one) => one.innerText))"


def test_the_logs_follow_files_that_grow_flood_and_are_rotated(cluster, master, agent, pages):
    marathon = Marathon(cluster, master).start()
    framework = wait_for(lambda: marathon.get("/v2/info").get("frameworkId"))
    files = {}
    for name in "db", "web":
        task, = start(marathon, id="/shop/" + name, cmd="exec sleep 1000", instances=1, labels={"MESOS_STACK": "shop"})
        files[name] = pathlib.Path(cluster.sandbox(agent, framework, task["id"]), "stdout")

    def write(name, text):
        with files[name].open("a", encoding="utf-8") as file:
            file.write(text)

    def read():
        return [f"{source.split('/')[0]}: {text}" for source, text in page.run(LINES)]

    def wait_end(*expected):
        wait_for(lambda: read()[-len(expected):] == list(expected), 30, lambda: f"{expected} after {read()[-5:]}")

    write("db", "".join(f"old {i}\n" for i in range(5000)))
    page = pages(marathon, "/#/group/shop")
    wait_end("db: old 4999")
    assert read() == [f"db: old {i}" for i in range(4900, 5000)]
    write("web", "ação\n\x1b[31mred\x1b[0m\nhalf")
    wait_end("db: old 4999", "web: ação", "web: red", "web: half")
    write("db", "between\n")
    wait_end("web: red", "db: between", "web: half")
    write("web", " and whole\n")
    wait_end("web: red", "db: between", "web: half and whole")
    assert page.text(".logs .a1") == "red"

    write("db", "".join(f"{i:099}\n" for i in range(2000)))
    wait_end(f"db: {1999:099}")
    assert {len(line) for line in read()[read().index("db: Some lines were skipped.") + 1:]} == {len("db: ") + 99}
    assert page.run("((box) => box.scrollHeight - box.scrollTop - box.clientHeight)(document.querySelector('.logs'))") < 2
    files["db"].write_text("rotated\n")
    wait_end(f"db: {1999:099}", "db: rotated")


def test_a_rollback_waits_for_a_step_unless_forced_and_leaves_other_apps(cluster, master, agent, pages):
    marathon = Marathon(cluster, master).start()
    service = {"cmd": "exec sleep 1000", "cpus": 0.1, "mem": 32, "labels": {"MESOS_STACK": "shop"}}
    web = {**service, "id": "/shop/web"}
    check = {"protocol": "TCP", "intervalSeconds": 1, "gracePeriodSeconds": 0, "maxConsecutiveFailures": 0}
    assert marathon.ask("PUT", "/v2/stacks/shop", {"apps": [web]}).status == 200
    wait_for(lambda: marathon.get("/v2/stacks/shop/releases/1")["state"] == "succeeded")
    apps = [{**web, "healthChecks": [check]}, {**service, "id": "/shop/step", "runOnce": {}}]
    assert marathon.ask("PUT", "/v2/stacks/shop", {"apps": apps}).status == 200
    start(marathon, id="/shop/other", instances=0)
    page = pages(marathon, "/#/group/shop")
    page.expected.append("404.*/shop/step")  # A request for it may be under way when it is deleted.
    page.wait_text("Its health check fails.", "document.querySelector('#reasons [data-service=web]')", 30)
    assert "/shop/other" in page.text("#others")
    wait_for(lambda: marathon.tasks("shop/step"))

    press(page, "Roll back", ".page-head")
    page.wait_text("step (deleted)", "document.querySelector('#differences')")
    press(page, "Roll it back", ASKED)
    page.wait_text("Waiting", "document.querySelector('#newest')")
    assert marathon.tasks("shop/step")
    press(page, "Roll back", ".page-head")
    page.click(ASKED + " [name=force]")
    press(page, "Roll it back", ASKED)
    page.wait_text("A stack with 1 service", timeout=30)
    assert "/shop/other" in page.text("#others")
