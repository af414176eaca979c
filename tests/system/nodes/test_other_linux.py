# SPDX-License-Identifier: Apache-2.0
"""Nodes whose Linux is not a plain Debian of today. fetch-other-linux unpacks the real programs that they have."""

import http.server
import json
import os
import pathlib
import shutil
import subprocess
import sys
import threading

import pytest

import imaged
import netns
from harness import ROOT, wait_for
from lib.container_jobs import NEEDS_FUSE, Lab
from lib.ingress import PACKAGE
from lib.new_cluster import NEEDS_NAMESPACES, run_hub

pytestmark = [pytest.mark.root, pytest.mark.cgroups]

FETCHED = pathlib.Path(ROOT, "build-other-linux")
SMALL = {"cpus": 0.1, "mem": 32}
NSSWITCH = "passwd: files systemd\ngroup: files systemd\n# hosts: resolve\nhosts: files %sdns\n"
RESOLVE = "resolve [!UNAVAIL=return] "  # as the package libnss-resolve adds it
# Writes a name of the cluster, and a user of systemd's database, again and again.
LOOK_UP = "while :; do echo $(getent hosts old.marathon.mesos) $(getent passwd carol) >~/{0}.new; mv ~/{0}.new ~/{0}; sleep 0.2; done"

hub = pytest.fixture(run_hub)


def needs(name):
    return pytest.mark.skipif(not (FETCHED / name).exists(), reason="needs `make build-other-linux/.ready`")


def add_to_usr(name):
    """A command for a mount namespace, which adds the files of fetched packages."""
    return f"mount -t overlay -o lowerdir={FETCHED / name}/usr:/usr overlay /usr"


class ResolvedNode:
    """A mount namespace with its own /etc and /run, in which systemd-resolved runs."""

    def __init__(self, secure):
        etc = pathlib.Path(secure.cluster.path("etc"))
        subprocess.run([*secure.prefix, "cp", "-a", "/etc", etc], check=True)
        (etc / "resolv.conf").unlink()
        (etc / "resolv.conf").symlink_to("/run/systemd/resolve/stub-resolv.conf")
        (etc / "nsswitch.conf").write_text(NSSWITCH % RESOLVE)
        (etc / "userdb").mkdir(exist_ok=True)
        (etc / "userdb/carol.user").write_text(json.dumps({"userName": "carol", "uid": 41777, "gid": 41777}))
        with (etc / "passwd").open("a") as file:
            file.write("systemd-resolve:x:41778:41778::/:/bin/false\n")
        script = (f"{add_to_usr('resolved')} && mount --bind {etc} /etc && mount -t tmpfs -o mode=755 tmpfs /run && "
                  "mkdir /run/systemd && exec /usr/lib/systemd/systemd-resolved")
        self.process = subprocess.Popen(["unshare", "--mount", "sh", "-c", script], env={**os.environ, "SYSTEMD_LOG_TARGET": "console"})
        self.prefix = ["nsenter", f"--mount=/proc/{self.process.pid}/ns/mnt"]

    def run(self, script):
        return subprocess.run([*self.prefix, "sh", "-c", script], capture_output=True, text=True, check=False).stdout

    def replace(self, path, text):
        assert self.run(f"printf '{text}' >{path}.new && mv {path}.new {path} && echo done") == "done\n"


@pytest.fixture(name="node")
def run_resolved_node(hub, secure):  # noqa: ARG001
    node = ResolvedNode(secure)
    try:
        wait_for(lambda: node.run("getent -s resolve hosts localhost"), 30, "systemd-resolved")
        yield node
    finally:
        node.process.kill()
        node.process.wait()


@NEEDS_NAMESPACES
@needs("resolved")
@pytest.mark.skipif(not (shutil.which("dnsmasq") and os.path.exists("/usr/lib/cni/bridge")), reason="needs dnsmasq and CNI's plugins")
def test_apps_keep_the_clusters_names_under_systemd_resolved(node, secure):
    address = netns.SUBNET + "1"
    secure.start(agents=0, services=True, people=["ann"], service_flags={"dns_port": 8053})
    machine = secure.join("agent", address=address)
    machine.start_door()
    agent = machine.start_agent(prefix=node.prefix, ip=address, hostname=address, launcher="linux", node_features="images,bridge,dns",
                                dns_port=8053, launcher_dir=imaged.find_programs(secure.cluster))
    service, home = secure.service, pathlib.Path(secure.home("ann"))
    apps = {"old": {}, "bridged": {"networks": [{"mode": "container/bridge"}]}, "without": {"env": {"MESOS_CLUSTER_DNS": "0"}}}
    for name, more in apps.items():
        service.change("PUT", "/v2/apps/" + name, {"cmd": LOOK_UP.format(name), "user": "ann", **SMALL, **more}, 201)
    service.change("POST", "/v2/pods", {"id": "/pod", "user": "ann", "containers": [
        {"name": "c", "exec": {"command": {"shell": LOOK_UP.format("pod")}}, "resources": SMALL}]}, 201)

    def wait_answer(name, start):
        path = home / name
        for _ in range(2):  # the first answer may be from before the change
            path.unlink(missing_ok=True)
            wait_for(lambda: path.exists() and path.read_text().startswith(start), 30, f"'{start}' in {name}")
        assert "carol:x:41777" in path.read_text()

    def check():
        for name in "old", "bridged", "pod":
            wait_answer(name, address + " ")
        wait_answer("without", "carol")
        assert node.run("getent hosts old.marathon.mesos; cat /etc/nsswitch.conf") == NSSWITCH % RESOLVE

    check()
    tasks = service.tasks("old")
    node.replace("/run/systemd/resolve/stub-resolv.conf", "nameserver 127.0.0.53\n")  # as at a new lease
    check()
    node.replace("/etc/nsswitch.conf", NSSWITCH % RESOLVE)  # as at an upgrade of the package
    check()
    agent.stop()
    node.replace("/etc/resolv.conf", "nameserver 127.0.0.53\nsearch site.test\n")
    agent.start()
    check()
    assert "search site.test" in pathlib.Path(agent.flags["runtime_dir"], "resolv.conf").read_text(encoding="ascii")
    assert all(f"container's /etc/{name}.conf again" in agent.read_log() for name in ("resolv", "nsswitch"))
    assert [task["id"] for task in service.tasks("old")] == [tasks[0]["id"]]


@needs("haproxy")
def test_an_old_haproxy_is_named(tmp_path):
    script = (PACKAGE.parent / "service.sh").read_text() + (PACKAGE / "start.sh").read_text()
    done = subprocess.run(["unshare", "--mount", "sh", "-c", add_to_usr("haproxy") + ' && exec sh -c "$0"', script], cwd=tmp_path,
                          env={"HOST": "n1", "EMAIL": "", "PATH": "/usr/bin:/bin"}, check=False)
    assert done.returncode == 1
    assert "The agent n1 has no HAProxy 2.6 or later, only 2.2." in (tmp_path / "mesos-failure.txt").read_text()


@needs("squashfuse")
@NEEDS_FUSE
def test_a_squashfuse_with_libfuse_2_is_named(secure):
    secure.prefix = [*secure.prefix, "sh", "-c", add_to_usr("squashfuse") + ' && exec "$@"', "sh"]
    output = Lab(secure).shell("ann", "mkdir root; mksquashfs root a.sqsh -quiet -no-progress; srun --container-image=./a.sqsh true 2>&1")
    assert "squashfuse is built with libfuse 2" in output and "libfuse 3.3" in output, output


@pytest.mark.parametrize("size", [10, 99_000, 1_000_000])
def test_the_balancers_curl_opens_no_dev_fd(size):
    """Ubuntu's AppArmor lets curl open only files in homes and temporary directories. Here, /dev/fd leads nowhere."""
    class Echo(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            report = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"apps": [self.headers["Authorization"], report]}).encode())

    report = {"text": '@ä"\\\n\t&', "filler": "x" * size}
    script = "import json, sys, service; json.dump(service.Service().exchange(json.load(sys.stdin)), sys.stdout)"
    with http.server.HTTPServer(("127.0.0.1", 0), Echo) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        environment = {**os.environ, "SERVICE": f"http://127.0.0.1:{server.server_port}", "INGRESS": "true", "MARATHON_PACKAGE_TOKEN": "t"}
        words = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs tmpfs /proc && exec "$0" -Bc "$1"', sys.executable, script]
        done = subprocess.run(words, cwd=PACKAGE, env=environment, input=json.dumps(report), capture_output=True, text=True, check=False)
        server.shutdown()
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout) == {"apps": ["Bearer t", report]}


@NEEDS_NAMESPACES
@pytest.mark.usefixtures("hub")
def test_a_public_address_belongs_in_hostname(cluster):
    flags = {"wait": False, "ip": "198.51.100.7"}
    for daemon in cluster.start_master(**flags), cluster.start_agent(cluster.start_master(), **flags):
        assert daemon.process.wait(30) == 1 and "A public address belongs in 'hostname'" in daemon.read_log()


def test_another_libraft_leads_to_the_static_packages(tmp_path):
    (tmp_path / "raft.pc").write_text("Name: raft\nDescription: of Ubuntu\nVersion: 0.18.1\n")
    done = subprocess.run(["meson", "setup", tmp_path / "build", ROOT], env={**os.environ, "PKG_CONFIG_PATH": str(tmp_path)},
                          capture_output=True, text=True, check=False)
    assert done.returncode != 0 and "this is 0.18.1. ./dev dist" in done.stdout
