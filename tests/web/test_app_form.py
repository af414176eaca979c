# SPDX-License-Identifier: Apache-2.0
"""An app's form keeps what was typed and shows the service's refusals, and its page says what a stop or a deletion does."""

import json

import looks
from harness import wait_for
from marathon_service import Marathon
from test_services import definition, fill, press, start

ASKED = "dialog[open]"


def field(part, number):
    return f"[aria-label='Environment: {part} {number}']"


def check_refusal(page, selector, text):
    press(page, "See what will change")
    page.wait_text(text, f"document.querySelector({json.dumps(selector)})")
    assert page.text("#review") is None


def test_variables_keep_their_lines_and_secrets_and_bad_ones_are_refused(cluster, master, pages):
    marathon = Marathon(cluster, master).start()
    start(marathon, instances=0, env={"KEY": {"secret": "a"}, "TEXT": "one\ntwo\nthree"},
          secrets={"a": {"source": "a"}, "b": {"source": "b"}})
    page = pages(marathon, "/#/edit/shop/web")
    page.expected.append("status of 4(00|22)")
    fill(page, field("Value", 1), "b")
    page.run(f"document.querySelector({json.dumps(field('Value', 2))}).focus()")
    page.press("End")
    page.type("!")
    wait_for(lambda: "!" in definition(page)["env"]["TEXT"])
    env = definition(page)["env"]
    assert env["KEY"] == {"secret": "b"} and env["TEXT"].replace("!", "") == "one\ntwo\nthree"

    press(page, "Add a variable")
    fill(page, field("Value", 3), "x")
    for name, text in ("", "needs a name"), ("TEXT", "/TEXT is given twice"), ("BAD NAME", "/BAD NAME needs a name without spaces"):
        fill(page, field("Name", 3), name)
        check_refusal(page, "#field-env-problem", text)
    looks.check_barriers(page)
    looks.keep(page, "form-variables")
    page.resize(390, 780, phone=True)
    looks.check_width(page)
    looks.keep(page, "form-variables-phone")
    fill(page, field("Name", 3), "good.name")
    fill(page, "#field-instances", "1.5")
    check_refusal(page, "#field-instances-problem", "must be a whole number")
    fill(page, "#field-instances", "0")
    press(page, "See what will change")
    press(page, "Change it")
    wait_for(lambda: marathon.get("/v2/apps/shop/web")["app"]["env"] == {**env, "good.name": "x"})


def test_a_stop_keeps_the_number_and_a_deletion_names_the_dependents(cluster, master, agent, pages):
    marathon = Marathon(cluster, master).start()
    start(marathon, id="/shop/db")
    start(marathon, instances=0, dependencies=["db"])
    page = pages(marathon, "/#/apps/shop/db")
    for button, expected in ("Stop", (0, 2)), ("Start", (2, 0)):
        wait_for(lambda: marathon.get("/v2/deployments") == [])
        press(page, button + "…", ".page-head")
        press(page, button, ASKED)
        page.wait("!document.querySelector('main dialog')")
        app = marathon.get("/v2/apps/shop/db?embed=app.instancesBeforeStop")["app"]
        assert (app["instances"], app["instancesBeforeStop"]) == expected
    press(page, "Delete")
    page.wait_text("These depend on it, and keep running without it: /shop/web")
    page.run("location.hash = '#/group/shpo'")
    page.wait_text("There is no stack /shpo")


def test_a_scheduled_app_is_well_between_its_runs(cluster, master, pages):
    marathon = Marathon(cluster, master).start()
    assert marathon.ask("POST", "/v2/apps", {"id": "/dump", "cmd": "true", "schedule": {"cron": "0 3 29 2 *"}}).status == 201
    page = pages(marathon, "/#/apps/dump")
    page.wait_text("Scheduled", "document.querySelector('#state')")
    assert "0 3 29 2 *" in page.text(".facts") and "Scale" not in page.text(".page-head")
    press(page, "Edit")
    page.wait("!!document.querySelector('[data-json]')")
    assert "scheduleState" not in definition(page)
