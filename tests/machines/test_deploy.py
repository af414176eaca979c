# SPDX-License-Identifier: Apache-2.0
"""`./dev cluster` on bare machines, and the signed apt repository. test_upgrade_story.py has `./dev upgrade`."""

import json
import os

import deploying
import disks
import netns
import pages
import real_images
import registry
from lab import VERSION_1_TREES, has_version_1

INSTALL = "docs/start/install.md"
DAEMONS = "pidof mesos-door mesos-master mesos-slave mesos-marathon"
CHECK_HOST_KEYS = """printf 'StrictHostKeyChecking yes\\nUserKnownHostsFile ~/.ssh/known_hosts\\n' >.ssh/config
    ssh-keyscan m2 m3 >.ssh/known_hosts"""
# Runs its arguments on a terminal, and types the first at each question for a password.
TYPIST = """import os, pty, sys
def read(terminal):
    text = os.read(terminal, 4096)
    if b"for sudo" in text:
        os.write(terminal, sys.argv[1].encode() + b"\\n")
    return text
sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[2:], read)))
"""


def list_kinds(machine):
    return {node["name"]: node["kind"] for node in json.loads(machine.check("mesos machine list -o json"))}


def try_machines_that_cannot_be_used(m1, m2, m3):
    m1.check(CHECK_HOST_KEYS, "ann")
    m2.check("rm /etc/sudoers.d/ann; echo ann:secret | chpasswd")
    m3.power_off()
    said = deploying.find_refusal(m1, "cluster m2 m3")
    assert "m2: ann has no sudo without a password" in said and "m3: It is down" in said and "Nothing was changed" in said
    m3.start()
    m3.check("mv /usr/bin/sudo /root")
    m1.check("sed -i /^m2/d .ssh/known_hosts; echo m2 $(ssh-keygen -yf .ssh/id_ed25519) >>.ssh/known_hosts", "ann")
    said = deploying.find_refusal(m1, "cluster m2 m3")
    assert "m2: Its host key is not the one that ssh knows" in said and "m3: It has no sudo" in said
    m1.check("ssh-keygen -R m2", "ann")
    said = deploying.find_refusal(m1, "cluster m2 nobody@m3")
    assert "m2: ssh does not know its host key" in said and "nobody@m3: It refuses your login" in said
    m1.check(CHECK_HOST_KEYS, "ann")
    m3.check("mv /root/sudo /usr/bin")
    assert "sudo refuses ann" in m1.run("python3 /typist.py wrong meseta/dev cluster m2 m3", "ann")[1]
    for machine in m2, m3:
        machine.check("test ! -e /var/cache/meseta")


def try_a_build_that_fails(m1):
    """A changed source needs a build, for which the shelf lacks the compiler."""
    m1.check("touch meseta/dev", "ann")
    assert "The packages were not built" in deploying.find_refusal(m1, "cluster m3")
    m1.check("cd meseta; " + deploying.BUILD, "ann")


def try_a_join_that_fails(m1, m2, m3):
    m3.check("systemd-run --unit=web python3 -m http.server 8080")
    m3.wait("curl -sf localhost:8080")
    status, said = m1.run("python3 /typist.py secret meseta/dev cluster m2 m3", "ann")
    assert status == 1 and "Another program listens on the port 8080" in said and "secret" not in said, said
    assert list_kinds(m1) == {"m1": "master", "m2": "master"}
    m3.check("systemctl stop web")
    m2.check("echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann")


def test_the_readme_on_three_bare_machines(lab, tmp_path):
    layers = real_images.make_layers()
    m1, m2, m3 = [lab.boot(name, cgroups=1 if has_version_1(VERSION_1_TREES) else 2, is_bare=True) for name in ("m1", "m2", "m3")]
    images = registry.Registry(str(tmp_path / "registry"), ip=netns.SUBNET + "1", port=5000)
    lab.stack.callback(images.close)
    real_images.push(images, layers)
    deploying.publish_sources(m1)
    m1.write("/typist.py", TYPIST)
    reader = pages.Reader(lab, "README.md", user="ann", variants=["deploy"])
    job_and_stack, first, further, job = reader.steps
    (at_once,) = [step for step in pages.read_steps(INSTALL) if "deploy" in step.marks]
    assert at_once.commands == first.commands.replace("./dev cluster\n", further.commands)

    first.commands = deploying.fill_in(first.commands)
    assert "meseta1-" not in reader.run(first, m1)
    daemons = m1.check(DAEMONS)
    try_machines_that_cannot_be_used(m1, m2, m3)
    try_a_build_that_fails(m1)
    try_a_join_that_fails(m1, m2, m3)
    assert "m2: Installing" not in reader.run(further, m1)
    assert list_kinds(m1) == dict.fromkeys(["m1", "m2", "m3"], "master") and m1.check(DAEMONS) == daemons
    assert " 401 " in m2.check("curl -sSi --cacert /var/lib/mesos-member/ca.pem https://m1:5050/state").splitlines()[0]
    assert "<title>" in m1.check("curl -fsS localhost:5049/docs/start/install.html", "ann")

    m1.check("mesos cluster set docker_registry=http://" + images.address)
    reader.find_shell(m1, "ann").paste("cd")
    reader.run(job, m1)
    reader.run(job_and_stack, m1)
    m1.wait("sacct -nX -j 2 -o State | grep COMPLETED", "ann")
    (task,) = json.loads(m1.check("mesos app info hello/web -o json", "ann"))["tasks"]
    assert "Welcome to nginx" in m1.wait(f"curl -fsS {task['host']}:8081")
    assert m1.check("git -C meseta status --porcelain; pgrep -u ann -x ssh || true", "ann") == ""


def test_a_second_machine_becomes_an_agent_and_one_of_another_cluster_is_refused(lab):
    m1, m2, m3 = [lab.boot(name) for name in ("m1", "m2", "m3")]
    deploying.publish_sources(m1)
    m1.check(deploying.fill_in("git clone URL meseta; cd meseta\n"), "ann")
    assert "is no master" in deploying.find_refusal(m1, "upgrade")
    assert deploying.run(m1, f"cluster --packages=/srv/meseta {m1.address} m2 root@{m2.address}")[0] == 0
    assert list_kinds(m1) == {"m1": "master", "m2": "agent"}
    m3.install()
    m3.check("mesos cluster init")
    assert "m3: It is in another cluster" in deploying.find_refusal(m1, "cluster m3")
    assert "m3: It is not in this machine's cluster" in deploying.find_refusal(m1, "upgrade m3")
    m3.check("mesos cluster leave --yes; hostname m2")
    assert "m3: It has the name m2" in deploying.find_refusal(m1, "cluster m2 m3")


def test_apt_takes_only_what_the_repositorys_key_has_signed(lab, tmp_path):
    m1 = lab.boot("m1")

    def publish(home):
        disks.run("packaging/build-repository", str(tmp_path / "apt"), m1.packages, XDG_DATA_HOME=str(tmp_path / home))
        m1.check("rm -rf /srv/apt /var/lib/apt/lists/*")
        m1.put(tmp_path / "apt", "/srv/apt")

    publish("anns")
    assert os.stat(tmp_path / "anns/meseta/signing-key.asc").st_mode & 0o777 == 0o600
    m1.check("systemd-run python3 -m http.server --directory /srv 8000")
    m1.wait("curl -sf localhost:8000")
    reader = pages.Reader(lab, INSTALL, user="ann", variants=["repository"])
    for step in reader.steps:
        step.commands = step.commands.replace("URL", "http://localhost:8000/apt")
    reader.follow("An apt repository")
    m1.check("mesos --version; ! grep -r PRIVATE /srv/apt/meseta.asc")
    publish("anns")
    m1.check("apt-get update")
    publish("bobs")
    status, output = m1.run("apt-get update")
    assert status != 0 and "is not signed" in output, output
