# SPDX-License-Identifier: Apache-2.0
"""The dashboard's page of usage."""

import looks
from harness import wait_for
from test_services import fill, press


def test_the_month(cluster, master, agent, pages):
    page = pages(master, "/#/usage")
    page.wait_text("No task ran in this period")
    for role, command in ("physics", "sleep 0.2"), ("biology", "false"):
        scheduler = cluster.scheduler(master, role=role, name="<b>%s</b>" % role)
        scheduler.run(command, cpus=1)
        scheduler.teardown()
    wait_for(lambda: master.metrics()["master/usage_tasks_written"] == 2, 20, "the rows")
    page = pages(master, "/#/usage")
    page.wait_text("By user")
    page.click(".groups a[href*=role]")
    page.wait("document.querySelectorAll('#sums tr[data-row]').length == 2")
    assert sorted(row[:3] for row in page.rows("#sums")) == [["biology", "1", "1"], ["physics", "1", "0"]]
    assert page.run("[...document.querySelectorAll('.days i')].filter((bar) => bar.style.height == '100%').length") == 1
    page.click(".groups a[href*=framework]")
    page.wait_text("<b>physics</b>")
    page.click(".page-head p a")
    page.wait_text("No task ran in this period")
    page.click("#last-week")
    page.wait("document.querySelectorAll('.days li').length == 7")
    page.wait_text("<b>physics</b>")
    for last, text in ("2020-01-31", "No task ran in this period"), ("2999-12-31", "The chart needs a period of at most 62 days"):
        fill(page, ".range [name=from]", "2020-01-02")
        fill(page, ".range [name=to]", last)
        press(page, "Show these days")
        page.wait_text("Usage from 2020-01-02 to " + last)
        page.wait_text(text)
    page.wait_text("<b>physics</b>")
    looks.check_views(pages, master, ["#/usage"], dark=False)
