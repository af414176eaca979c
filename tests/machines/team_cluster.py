# SPDX-License-Identifier: Apache-2.0
"""The README's cluster, with what the outside world gives a web team: a registry with images, DNS names, and a CA."""

import json

import netns
import pages
import real_images
import registry
from lab import VERSION_1_TREES, has_version_1

PACKAGES = ["containernetworking-plugins", "iptables", "nftables", "conntrack", "dnsmasq-base", "haproxy", "lego", "ca-certificates"]
PEBBLE = {"listenAddress": ":14000", "managementListenAddress": ":15000", "httpPort": 80, "tlsPort": 443,
          "certificate": "/etc/pebble.pem", "privateKey": "/etc/pebble.key"}
ACME_OPTIONS = "--set acme_url=https://ca.example.org:14000/dir --set acme_ca=/etc/pebble.pem"  # for the package haproxy


def install(machine, is_released=False):
    if is_released:
        machine.install_released(*PACKAGES, "/root/released/meseta-slurm_*.deb")
    else:
        machine.install(*PACKAGES, "/srv/meseta/meseta-slurm_*.deb")


def make_cluster(lab, folder, is_released=False):
    """Returns the registry, and the reader who has made the cluster. ann and bob are members.
    With `is_released`, the machines have the last release."""
    layers = real_images.make_layers()
    # Only version 1 of cgroups has limits where the host has its controllers there.
    machines = [lab.boot(name, cgroups=1 if has_version_1(VERSION_1_TREES) else 2) for name in ("m1", "m2", "m3")]
    images = registry.Registry(str(folder / "registry"), ip=netns.SUBNET + "1", port=5000)
    lab.stack.callback(images.close)
    real_images.push(images, layers)
    for machine in machines:
        install(machine, is_released)
    reader = pages.Reader(lab, "docs/admin/cluster.md", user="ann")
    if is_released:  # 0.6.0 does not ask for the token
        for step in reader.steps:
            step.commands = step.commands.replace("cluster join", "cluster join TOKEN")
    reader.follow()
    machines[0].check(f"mesos user add bob; mesos cluster set docker_registry=http://{images.address}")
    machines[0].wait("mesos app list", "bob")
    return images, reader


def start_pebble(lab, *names):
    """Starts the CA on the first machine, to which the names then lead. Returns its root certificate, which all machines trust."""
    first = lab.machines[0]
    first.write("/etc/pebble.json", json.dumps({"pebble": PEBBLE}))
    first.check("""apt-get -q install -y --no-install-recommends pebble
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca.example.org \
            -addext subjectAltName=DNS:ca.example.org -keyout /etc/pebble.key -out /etc/pebble.pem
        systemd-run --unit=pebble -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 pebble -config /etc/pebble.json""")
    own, root = first.check("cat /etc/pebble.pem"), first.wait("curl -fsk https://localhost:15000/roots/0")
    for machine in lab.machines:
        machine.write("/etc/pebble.pem", own)
        machine.check(f"""echo '{root}' >>/etc/ssl/certs/ca-certificates.crt
            echo {first.address} ca.example.org {" ".join(names)} >>/etc/hosts; sync -f /etc""")
    return root
