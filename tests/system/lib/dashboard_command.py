# SPDX-License-Identifier: Apache-2.0
"""A running `mesos dashboard` of a secure cluster."""

import re
import urllib.parse

from harness import PATIENCE, wait_for


class Dashboard:
    """`popen` starts the command as somebody: Laptop.popen, or Secure.popen with its first argument."""

    def __init__(self, cluster, popen, *flags, **options):
        self.path = cluster.path("dashboard-%d.log" % len(cluster.others))
        with open(self.path, "w", encoding="utf-8") as log:
            self.process = popen("mesos", "dashboard", *flags, stdout=log, stderr=log, **options)
        self.link = self.wait_link(1)
        parts = urllib.parse.urlsplit(self.link)
        self.address, self.name, self.port = parts.netloc, parts.hostname, parts.port

    def read(self):
        with open(self.path, encoding="utf-8") as file:
            return file.read()

    def wait_link(self, number):
        def find():
            assert self.process.poll() is None, self.read()
            return re.findall(r"^(http://\S+)\n", self.read(), re.M)[number - 1:]
        return wait_for(find, 30, "link number %d" % number)[0]

    def wait_end(self):
        return self.process.wait(30 * PATIENCE)
