# SPDX-License-Identifier: Apache-2.0
"""The dashboard's page of a month's usage."""

import looks
from harness import wait_for


def test_the_month(cluster, master, agent, pages):
    page = pages(master, "/#/usage")
    page.wait_text("No task ran in this month")
    for role, command in ("physics", "sleep 0.2"), ("biology", "false"):
        scheduler = cluster.scheduler(master, role=role, name="<b>%s</b>" % role)
        scheduler.run(command, cpus=1)
        scheduler.teardown()
    wait_for(lambda: master.metrics()["master/usage_tasks_written"] == 2, 20, "the rows")
    page = pages(master, "/#/usage")
    page.wait("document.querySelectorAll('#sums tr[data-row]').length == 2")
    assert sorted(row[:3] for row in page.rows("#sums")) == [["biology", "1", "1"], ["physics", "1", "0"]]
    assert page.run("[...document.querySelectorAll('.days i')].filter((bar) => bar.style.height == '100%').length") == 1
    page.click(".groups a[href*=framework]")
    page.wait_text("<b>physics</b>")
    page.click(".page-head p a")
    page.wait_text("No task ran in this month")
    looks.check_views(pages, master, ["#/usage"], dark=False)
