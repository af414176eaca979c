# SPDX-License-Identifier: Apache-2.0
"""What `make dist` builds, in new systems: from the download to the first task, by the README's commands.

tests/machines/test_install_page.py has the archive's first task and the RPM on Debian 12 and 13.
MESETA_DIST names a folder that `make dist` has filled already. The seconds go to build/test/first-task.log.
"""

import glob
import io
import json
import os
import re
import shutil
import tarfile
import time
import zipfile

import pytest

import new_debian
import static_roots
from new_debian import ROOT, run

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="needs root")

OWN = os.uname().machine
EXECUTE = "meseta/bin/mesos-execute --master=127.0.0.1:5050 "
only_on_x86 = pytest.mark.skipif(OWN != "x86_64", reason="emulates arm64")


@pytest.fixture(scope="module")
def dist():
    if "MESETA_DIST" not in os.environ:
        run([os.path.join(ROOT, "packaging", "build-dist")])
    return os.environ.get("MESETA_DIST", os.path.join(ROOT, "build-dist"))


@pytest.fixture
def system(request):
    made = static_roots.System(request.param)
    yield made
    made.close()


def on(*names):
    return pytest.mark.parametrize("system", names, indirect=True)


def download(system, dist, pattern):
    name, = glob.glob(pattern, root_dir=dist)
    system.check("wget -q http://127.0.0.1:%d/%s" % (system.serve(dist), name))
    return name


def unpack(system, dist):
    system.check("tar -xJf " + download(system, dist, "meseta-*-linux-%s.tar.xz" % OWN))


def note(text):
    os.makedirs(os.path.join(new_debian.PLACE, "test"), exist_ok=True)
    with open(os.path.join(new_debian.PLACE, "test", "first-task.log"), "a", encoding="utf-8") as file:
        print(text, file=file)
    print(text)


# ---- the first task ----

def read_block(page, info):
    with open(os.path.join(ROOT, page), encoding="utf-8") as file:
        return re.search(r"^```%s\n(.*?)^```$" % info, file.read(), re.M | re.S).group(1)


def follow_the_readme(system, dist, title, architecture=OWN, wrapper=""):
    """Downloads the archive, and runs the commands that unpack it and the first steps of rootless.md as one script."""
    commands = read_block("docs/start/install.md", "sh archive") + read_block("docs/start/rootless.md", "sh")
    if architecture != OWN:
        commands = commands.replace("$(uname -m)", architecture)
    with open(system.path("/first.sh"), "w", encoding="utf-8") as file:
        file.write("trap 'kill $!; wait $!' EXIT\n" + commands + "mesos package list -q\n")
    began = time.monotonic()
    download(system, dist, "meseta-*-linux-%s.tar.xz" % architecture)
    process, output = system.start(wrapper + "timeout %d sh -e /first.sh" % static_roots.SECONDS), ""
    for line in process.stdout:
        output += line
        if line == "Hello, World\n":
            note("%s: %.1f s" % (title, time.monotonic() - began))
    assert process.wait() == 0, output
    assert "\nHello, World\n" in output and re.search(r"^/?clock .*running", output, re.M) and "\nzookeeper\n" in output, output
    assert system.check("ls /tmp") == ""


@on("bullseye", "sid", "busybox")
def test_from_the_download_to_the_first_task(system, dist, request):
    follow_the_readme(system, dist, request.node.callspec.id)


# ---- what a static program may miss ----

@on("bullseye", "sid")
def test_users_and_hosts_beside_modules_of_the_machine(system, dist):
    unpack(system, dist)
    system.check("chmod 755 /home/jane; groupadd --gid 77 extra; usermod -aG extra jane", user=0)
    system.start_local("/home/jane/meseta/bin/mesos-local --launcher=posix", user=0)
    assert system.check("meseta/bin/mesos-resolve localhost:5050").strip().endswith(":5050")
    system.check(EXECUTE.replace("127.0.0.1", "localhost") + "--name=ids --command='id -G'")
    assert "1000 77\n" in system.check("meseta/bin/mesos task logs ids")
    task = {"name": "x", "task_id": {"value": "x"}, "agent_id": {"value": ""}, "command": {"value": "true", "user": "ldap-user"},
            "resources": [{"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in (("cpus", 0.1), ("mem", 32))]}
    status, output = system.run(EXECUTE + "--task='%s'" % json.dumps(task))
    assert status != 0 and "No such user 'ldap-user'" in output, output


@on("busybox")
def test_downloads_with_fedoras_certificates_and_no_locale(system, dist, tmp_path):
    with tarfile.open(tmp_path / "a.tar.xz", "w:xz", format=tarfile.PAX_FORMAT) as archive:
        archive.addfile(tarfile.TarInfo("ação"), io.BytesIO())
    with zipfile.ZipFile(tmp_path / "b.zip", "w") as archive:
        archive.writestr("größe", "")
    run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1",
         "-keyout", "key.pem", "-out", "cert.pem"], cwd=tmp_path)
    url = "https://127.0.0.1:%d/" % system.serve(tmp_path, "cert.pem", "key.pem")
    unpack(system, dist)
    system.start_local("meseta/bin/mesos-local")
    task = {"name": "x", "task_id": {"value": "x"}, "agent_id": {"value": ""},
            "command": {"value": "ls ação größe", "uris": [{"value": url + "a.tar.xz"}, {"value": url + "b.zip"}]},
            "resources": [{"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in (("cpus", 0.1), ("mem", 32))]}
    assert system.run(EXECUTE + "--task='%s'" % json.dumps(task))[0] != 0  # nobody vouches for the server yet
    os.makedirs(system.path("/etc/pki/tls/certs"))
    shutil.copy(tmp_path / "cert.pem", system.path("/etc/pki/tls/certs/ca-bundle.crt"))
    system.check(EXECUTE + "--task='%s'" % json.dumps(task))


@on("busybox")
def test_files_in_utf16_need_no_module(system, dist):
    unpack(system, dist)
    for encoding in ("utf-16-le", "utf-16-be"):
        with open(system.path("/flag.txt"), "w", encoding=encoding) as file:
            file.write("\ufeffgröße\r\n")
        status, output = system.run("meseta/bin/mesos-master --port=file:///flag.txt")
        assert status != 0 and "'größe'" in output, output


@on("busybox")
def test_a_machine_without_a_shell(system, dist):
    unpack(system, dist)
    system.start_local("meseta/bin/mesos-local")
    system.check("chmod 777 /bin", user=0)
    status, output = system.run("rm /bin/sh; " + EXECUTE + "--name=x --command=true")
    assert status != 0 and re.search("/bin/sh.*No such file", output), output


@on("busybox")
def test_names_of_the_one_file(system, dist):
    unpack(system, dist)
    assert "mesos-local" in system.check("mv meseta 'moved here'; ln -s 'moved here/bin/mesos-local' cluster; ./cluster --help")
    assert "zookeeper" in system.check("ln -s 'moved here/bin/mesos' m; ./m package list -q")
    status, output = system.run("cp 'moved here/bin/mesos' other; ./other")
    assert status == 2 and "its name selects one" in output


@on("bookworm", "sid")
def test_the_library_finds_what_it_needs(system, dist):
    unpack(system, dist)
    missing = re.findall(r"(\S+) => not found", system.check("ldd meseta/lib/libmesos.so meseta/libexec/mesos/mesos-gpus"))
    assert set(missing) <= {"libssl.so.3", "libcrypto.so.3", "libsqlite3.so.0"}


# ---- the RPM ----

@only_on_x86
def test_the_rpm_for_arm64_has_programs_for_arm64(dist, tmp_path):
    rpm, = glob.glob(os.path.join(glob.escape(dist), "*.aarch64.rpm"))
    run(["sh", "-ec", 'rpm2archive - <"$0" | tar -xz', rpm], cwd=tmp_path)
    programs = [path for path in tmp_path.rglob("*") if path.is_file() and path.read_bytes()[:4] == b"\x7fELF"]
    assert len(programs) > 15 and {path.read_bytes()[18] for path in programs} == {183}  # EM_AARCH64


# ---- arm64 ----

# In a user namespace the kernel has a table of interpreters of its own (Linux 6.7), so the machine's stays as it is.
# The second namespace makes her an ordinary user again.
EMULATE = r"""exec unshare --map-root-user --mount sh -ec '
mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
printf %s ":arm64:M:18:\\xb7\\x00::/qemu:PF" >/proc/sys/fs/binfmt_misc/register
exec unshare --map-user=1000 --map-group=1000 "$@"' sh """


@only_on_x86
@pytest.mark.skipif(tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) < (6, 7), reason="needs Linux 6.7")
@on("trixie")
def test_the_first_task_on_arm64(system, dist):
    shutil.copy(static_roots.fetch_qemu(), system.path("/qemu"))
    follow_the_readme(system, dist, "arm64 under qemu-user", "aarch64", EMULATE)


@only_on_x86
def test_a_seed_gives_the_same_world_on_arm64(dist):
    digests = []
    for architecture, emulator in (("x86_64", []), ("aarch64", [static_roots.fetch_qemu(), "-L", dist + "/aarch64/root"])):
        build = os.path.join(dist, architecture, "build")
        run(["ninja", "-C", build, "bin/mesos-sim"])
        digests.append([re.search(r"digest (\w+)", run(emulator + [build + "/bin/mesos-sim", "--seed=%d" % seed])).group(1)
                        for seed in range(1, 21)])
    assert digests[0] == digests[1]
