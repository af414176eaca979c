# SPDX-License-Identifier: Apache-2.0
"""The home page shows the troubles of tests/system/lib/mishaps.py in the words of `mesos status`, until each is mended."""

import json

import pytest

from lib.mishaps import MISHAPS, NIGHT, Site, Watch

# Unfolds the list, and gives its kinds.
KINDS = """(document.querySelector('#troubles .trouble-more button')?.click(),
    document.querySelector('#troubles.good, #troubles li') ?
    [...document.querySelectorAll('#troubles :is(li, .trouble-effect)')].map((one) => one.dataset.kind ?? one.dataset.effect).sort()
    : ['not known'])"""


@pytest.mark.root
@pytest.mark.parametrize("names", [pytest.param(NIGHT, id="night"), pytest.param(list(MISHAPS), id="all", marks=pytest.mark.soak)])
def test_the_home_page_names_each_trouble(cluster, pages, names):
    site = Site(cluster)
    page = pages(site.leader)

    def look(troubles):
        page.wait("%s.filter((kind) => !%s.includes(kind)).join() == '%s'" % (
            KINDS, json.dumps(list(site.noise)), ",".join(sorted(troubles))), "the troubles %s" % sorted(troubles), 60)
        for kind, trouble in troubles.items():
            if "cause" in trouble:
                assert trouble["text"] in page.text("#troubles li [data-effect=%s]" % kind)
                continue
            shown = page.text("#troubles [data-kind=%s]" % kind)
            assert trouble["text"] in shown and trouble["remedy"].replace("`", "") in shown and trouble["command"] in shown
            place = page.text("#troubles [data-kind=%s] .trouble-command .muted" % kind) or ""
            assert place.startswith("On ") == (trouble["command"] != "" and not trouble["command"].startswith("mesos "))
        if troubles:
            assert page.text("#trouble-badge") != "All is well"
        elif not site.noise:  # Instances may still be starting.
            page.wait_text("All is well", "document.querySelector('#trouble-badge')")

    watch = Watch(site, look_at_page=look)
    watch.check()
    watch.make(names)
    watch.mend(names)
