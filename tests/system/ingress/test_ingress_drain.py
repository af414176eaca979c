# SPDX-License-Identifier: Apache-2.0
"""A drain of the node at which a site's DNS name points."""

import json
import shutil

import pytest

from lib import new_cluster
from lib.ingress import Ingress

pytestmark = [pytest.mark.root, new_cluster.NEEDS_NAMESPACES, pytest.mark.skipif(not shutil.which("haproxy"), reason="needs haproxy")]


def test_a_drain_names_the_site_that_it_would_stop(secure):
    secure.start(services=True)
    Ingress(secure)
    site = {"id": "site", "cmd": "exec sleep 1000", "cpus": 0.1, "ingress": [{"host": "localhost", "tls": False}]}
    secure.mesos("admin", "app", "deploy", "-", stdin=json.dumps(site))
    done = secure.run("admin", "mesos", "node", "drain", "a1", "--timeout=5secs")
    assert done.returncode == 1 and "localhost resolves to no other node" in done.stderr
    done = secure.run("admin", "mesos", "node", "drain", "a1", "--allow-downtime", "--grace=1secs")
    assert done.returncode == 0 and "NAT or a floating IP" in done.stderr and "localhost" in done.stderr, done.stderr
