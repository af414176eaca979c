# SPDX-License-Identifier: Apache-2.0
"""mesos-image brings images into a store, from a real registry and from archives, whole or not at all."""

import base64
import contextlib
import gzip
import json
import os
import stat
import subprocess
import tarfile
import threading
import time

import pytest

import harness
import registry as registries
from imaged import skip_on_overlayfs
from lib.mock_registry import StandIn, make_answers
from registry import DOCKER, OCI, OCI_INDEX, digest, make_layer

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="layers keep their files' owners, which takes root")

BASE = make_layer([("etc", None), ("etc/passwd", "root:x:0:0::/:/bin/sh\n"), ("etc/old", "old"), ("data", None),
                   ("data/below", "below"), ("bin", None), ("bin/tool", {"text": "#!/bin/sh\n", "mode": 0o4755}),
                   ("bin/same", (tarfile.LNKTYPE, "bin/tool")), ("sh", (tarfile.SYMTYPE, "/bin/tool")),
                   ("home", {"type": tarfile.DIRTYPE, "uid": 1234, "gid": 4321}), ("grüße ü", "utf-8")])
TOP = make_layer([("etc/.wh.old", ""), ("data/.wh..wh..opq", ""), ("data/above", "above")])


@pytest.fixture(scope="module")
def registry(tmp_path_factory):
    one = registries.Registry(str(tmp_path_factory.mktemp("registry") / "place"))
    yield one
    one.close()


class Store:
    """mesos-image with a store of its own."""

    def __init__(self, path, **flags):
        self.path = str(path)
        self.flags = {"docker_store_dir": self.path, "stall_timeout": "10secs", **flags}

    def run(self, *words, **flags):
        command = [os.path.join(harness.BIN, "mesos-image"), *words]
        command += ["--%s=%s" % pair for pair in {**self.flags, **flags}.items()]
        return subprocess.run(command, capture_output=True, text=True, timeout=120 * harness.PATIENCE, check=False)

    def pull(self, name, **flags):
        """The image's record and configuration."""
        ended = self.run("pull", name, **flags)
        assert ended.returncode == 0, ended.stderr
        records = {}
        for file in [file for file in os.listdir(self.path + "/images") if "@" not in file]:  # without older versions
            with open("%s/images/%s" % (self.path, file), encoding="utf-8") as text:
                record = json.load(text)
                records[record["name"]] = record
        with open("%s/configs/%s" % (self.path, records[name]["config"][7:]), encoding="utf-8") as text:
            return records[name], json.load(text)["config"]

    def refuse(self, name, **flags):
        ended = self.run("pull", name, **flags)
        assert ended.returncode == 1, ended.stderr
        assert not os.listdir(self.path + "/images")
        return ended.stderr.splitlines()[-1]

    def layer(self, record, index, *path):
        return os.path.join(self.path, "layers", record["layers"][index][7:], *path)


@pytest.fixture
def store(tmp_path):
    return Store(tmp_path / "store")


def test_layers_lie_as_overlayfs_wants_them(registry, store, tmp_path):
    skip_on_overlayfs(tmp_path)
    registry.push("team/app", "1.0", [BASE, TOP], Cmd=["/bin/tool"], Env=["A=b"])
    record, runtime = store.pull(registry.address + "/team/app:1.0")
    assert runtime == {"Cmd": ["/bin/tool"], "Env": ["A=b"]}
    assert record["layers"] == [digest(BASE), digest(TOP)]
    tool = os.stat(store.layer(record, 0, "bin/tool"))
    assert stat.S_IMODE(tool.st_mode) == 0o4755
    assert tool.st_ino == os.stat(store.layer(record, 0, "bin/same")).st_ino
    assert os.readlink(store.layer(record, 0, "sh")) == "/bin/tool"
    home = os.stat(store.layer(record, 0, "home"))
    assert (home.st_uid, home.st_gid) == (1234, 4321)
    with open(store.layer(record, 0, "grüße ü"), encoding="utf-8") as file:
        assert file.read() == "utf-8"
    hidden = os.lstat(store.layer(record, 1, "etc/old"))
    assert stat.S_ISCHR(hidden.st_mode) and hidden.st_rdev == 0
    assert os.getxattr(store.layer(record, 1, "data"), "trusted.overlay.opaque") == b"y"
    assert os.listdir(store.layer(record, 1, "data")) == ["above"]
    assert not os.listdir(store.path + "/staging")
    assert stat.S_IMODE(os.stat(store.path).st_mode) == 0o700


def pack_zstd(data):
    return subprocess.run(["zstd", "-q", "-c"], input=data, stdout=subprocess.PIPE, check=True).stdout


@pytest.mark.parametrize("types, pack", [(DOCKER, gzip.compress), (OCI, gzip.compress), (OCI, lambda data: data), (OCI, pack_zstd)],
                         ids=["docker", "oci", "oci-plain", "oci-zstd"])
def test_forms(registry, store, types, pack):
    layer = make_layer([("file", "text")], pack)
    registry.push("forms", "latest", [layer], types)
    record, _ = store.pull(registry.address + "/forms")
    with open(store.layer(record, 0, "file"), encoding="utf-8") as file:
        assert file.read() == "text"


def test_an_index_has_one_for_this_machine(registry, store):
    machine = {"x86_64": "amd64", "aarch64": "arm64"}.get(os.uname().machine, os.uname().machine)
    manifests = []
    for architecture in ("mips", machine):
        layer = make_layer([("which", architecture)])
        manifests.append({**registry.push("many", architecture, [layer], OCI),
                          "platform": {"architecture": architecture, "os": "linux"}})
    whole = registry.push_manifest("many", "latest", {"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": manifests})
    for name in ("many", "many@" + whole["digest"], "many:latest@" + manifests[1]["digest"]):
        record, _ = store.pull("%s/%s" % (registry.address, name))
        with open(store.layer(record, 0, "which"), encoding="utf-8") as file:
            assert file.read() == machine
    registry.push_manifest("many", "foreign", {"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": manifests[:1]})
    other = Store(store.path + "-2")
    assert "There is none for linux on " in other.refuse(registry.address + "/many:foreign")


def test_what_is_there_is_not_pulled_again(registry, store):
    registry.push("shared", "one", [BASE])
    registry.push("shared", "two", [BASE, TOP])
    store.pull(registry.address + "/shared:one")
    ended = store.run("pull", "shared:two", docker_registry="http://" + registry.address)
    assert "layer 2 of 2" in ended.stderr and "layer 1 of 2" not in ended.stderr
    listed = store.run("list").stdout.splitlines()
    assert [line.split()[:2] for line in listed] == [[registry.address + "/shared:one", "1"], ["shared:two", "2"]]


def test_prune_keeps_what_is_named(registry, store):
    registry.push("gone", "latest", [BASE, TOP])
    registry.push("kept", "latest", [BASE])
    store.pull(registry.address + "/gone")
    record, _ = store.pull(registry.address + "/kept")
    assert store.run("prune", registry.address + "/kept").returncode == 0
    assert os.listdir(store.path + "/layers") == [record["layers"][0][7:]]
    assert store.run("list").stdout.startswith(registry.address + "/kept ")
    assert store.run("prune").returncode == 0
    assert not os.listdir(store.path + "/layers") and not os.listdir(store.path + "/configs")


def test_a_pull_by_the_command_prints_json(registry, store):
    registry.push("told", "latest", [BASE])
    command = [os.path.join(harness.BIN, "mesos"), "image", "pull", "-o", "json", "--store=" + store.path]
    pulled, missing = [subprocess.run([*command, registry.address + name], capture_output=True, check=False) for name in ("/told", "/none")]
    assert json.loads(pulled.stdout) == {"image": registry.address + "/told", "done": "pulled"}
    assert (missing.returncode, missing.stdout) == (1, b"")


def test_archives_in_a_folder(registry, store, tmp_path):
    skip_on_overlayfs(tmp_path)
    registry.push("team/saved", "1", [BASE, TOP], Cmd=["x"])
    os.makedirs(tmp_path / "images/team")
    subprocess.run(["skopeo", "copy", "--quiet", "--src-tls-verify=false", "docker://%s/team/saved:1" % registry.address,
                    "docker-archive:%s/saved.tar" % tmp_path], check=True, timeout=60)
    os.rename(tmp_path / "saved.tar", tmp_path / "images/team/saved:1.tar")
    record, runtime = store.pull("team/saved:1", docker_registry=tmp_path / "images")
    assert runtime["Cmd"] == ["x"] and len(record["layers"]) == 2
    assert os.listdir(store.layer(record, 1, "data")) == ["above"]
    other = Store(tmp_path / "other", docker_registry=tmp_path / "images")
    assert "team/none.tar': No such file" in other.refuse("team/none")
    assert "leads out of the directory" in other.refuse("../images/team/saved:1")


@pytest.mark.parametrize("name, words", [
    ("{registry}/none:1", "does not have it"),
    ("{registry}/UPPER", "a repository has small letters"),
    ("{registry}/x:a b", "'a b' cannot be a tag"),
    ("{registry}/x@sha256:12", "'sha256:12' is not a digest"),
    ("127.0.0.1:1/x", "127.0.0.1:1 cannot be asked"),
])
def test_what_cannot_be_had_says_why(registry, store, name, words):
    text = store.refuse(name.format(registry=registry.address))
    assert words in text and text.startswith("Failed to pull the image '")


# ---- a stand-in that does what a registry should not, or wants a login ----


@pytest.fixture
def stand_in():
    servers = []

    def start(answers):
        servers.append(StandIn(answers))
        return servers[-1]

    yield start
    for server in servers:
        server.close()


def test_prune_while_another_image_is_pulled(registry, store, stand_in):
    """What nobody has goes. What is being pulled stays, also a layer that was there."""
    own = make_layer([("own", "")])
    registry.push("gone", "latest", [BASE, own])
    gone, _ = store.pull(registry.address + "/gone")
    config, asked, go_on = b'{"config": {}}', threading.Event(), threading.Event()

    def hold(request):
        asked.set()
        assert go_on.wait(60 * harness.PATIENCE)
        request.answer(200, TOP)

    manifest = {"schemaVersion": 2, "mediaType": OCI[0], "config": {"digest": digest(config), "size": len(config)},
                "layers": [{"digest": digest(layer), "size": len(layer)} for layer in (BASE, TOP)]}
    server = stand_in({"/v2/app/manifests/latest": json.dumps(manifest).encode(), "/v2/app/blobs/" + digest(config): config,
                       "/v2/app/blobs/" + digest(TOP): hold})
    pulled = []
    puller = threading.Thread(target=lambda: pulled.append(store.run("pull", server.address + "/app", stall_timeout="10mins")))
    puller.start()
    assert asked.wait(60 * harness.PATIENCE)
    ended = store.run("prune")
    left = os.listdir(store.path + "/images"), os.listdir(store.path + "/layers")
    go_on.set()
    puller.join()
    assert ended.returncode == 0, ended.stderr
    assert left == ([], [digest(BASE)[7:]]), gone
    assert pulled[0].returncode == 0, pulled[0].stderr
    assert sorted(os.listdir(store.path + "/layers")) == sorted(digest(layer)[7:] for layer in (BASE, TOP))
    assert not os.listdir(store.path + "/staging")


def test_a_token_is_fetched_and_goes_to_the_registry_alone(store, stand_in):
    """As Docker Hub has it: tokens come from one host, blobs from another one."""
    answers = make_answers(BASE)
    blobs = stand_in(dict(answers))

    def guard(path):
        def handle(request):
            if request.headers.get("Authorization") != "Bearer t0ken":
                request.answer(401, WWW_Authenticate='Bearer realm="http://%s/token",service="s p",scope="repository:app:pull"'
                               % front.address)
            elif "blobs" in path:
                request.answer(307, Location="http://%s%s" % (blobs.address, path))
            else:
                request.answer(200, answers[path])
        return handle

    front = stand_in({path: guard(path) for path in answers})
    login = base64.b64encode(b"jane:secret").decode()
    front.answers["/token"] = lambda request: request.answer(
        200 if request.headers.get("Authorization") == "Basic " + login else 403, b'{"token":"t0ken"}')
    config = json.dumps({"auths": {"elsewhere": {"auth": "wrong"}, "http://%s/v1/" % front.address: {"auth": login}}})
    store.pull(front.address + "/app", docker_config=config)
    assert ("/token?service=s%20p&scope=repository%3Aapp%3Apull", "Basic " + login) in front.asked
    assert len(blobs.asked) == 2 and not any(authorization for _, authorization in blobs.asked)
    other = Store(store.path + "-2")
    text = other.refuse(front.address + "/app")
    assert "wants a login" in text and "gives no token (status 403)" in text


def test_a_busy_registry_is_asked_again(store, stand_in):
    answers = make_answers(BASE)
    manifest, times = answers["/v2/app/manifests/latest"], []

    def handle(request):
        times.append(1)
        if len(times) < 3:
            request.answer(429, Retry_After="0")
        else:
            request.answer(200, manifest)

    server = stand_in({**answers, "/v2/app/manifests/latest": handle})
    store.pull(server.address + "/app")
    assert len(times) == 3


def cut(request):
    """Says that more comes than does."""
    request.send_response(200)
    request.send_header("Content-Length", "1000000")
    request.end_headers()
    request.wfile.write(b"x" * 1000)
    request.close_connection = True


def stall(request):
    request.send_response(200)
    request.send_header("Content-Length", "1000000")
    request.end_headers()
    request.wfile.flush()
    threading.Event().wait(30)


def trickle(request):
    """A few bytes a second: it would take days."""
    request.send_response(200)
    request.send_header("Content-Length", "1000000")
    request.end_headers()
    with contextlib.suppress(OSError):
        for _ in range(300):
            request.wfile.write(b"x")
            time.sleep(0.1)


@pytest.mark.parametrize("case, words", [
    ("another", "is something else"),
    ("no-archive", "Failed to unpack the layer"),
    ("huge-manifest", "It has more than 4194304 bytes"),
    ("no-manifest", "The manifest cannot be read"),
    ("first-schema", "of the first schema"),
    ("stalled", "cannot be asked"),
    ("trickling", "cannot be asked"),
])
def test_a_bad_registry(store, stand_in, case, words):
    layer = b"no archive" * 100 if case == "no-archive" else BASE
    answers = make_answers(layer)
    manifest, blob = "/v2/app/manifests/latest", "/v2/app/blobs/" + digest(layer)
    answers.update({
        "another": {blob: TOP},
        "huge-manifest": {manifest: b" " * (100 << 20)},
        "no-manifest": {manifest: b"<html>"},
        "first-schema": {manifest: b'{"schemaVersion": 1, "fsLayers": []}'},
        "stalled": {blob: stall},
        "trickling": {blob: trickle},
    }.get(case, {}))
    server = stand_in(answers)
    assert words in store.refuse(server.address + "/app", stall_timeout="1secs")
    assert not os.listdir(store.path + "/layers")


def test_a_cut_off_layer_is_had_anew(store, stand_in):
    answers = make_answers(BASE)
    path, times = "/v2/app/blobs/" + digest(BASE), []

    def handle(request):
        times.append(1)
        if len(times) == 1:
            cut(request)
        else:
            request.answer(200, BASE)

    record, _ = store.pull(stand_in({**answers, path: handle}).address + "/app")
    assert os.path.exists(store.layer(record, 0, "etc/passwd"))


def test_a_layer_stays_within_its_place(store, stand_in, tmp_path):
    """Names and links out of it mean its own root; devices, and marks that the kernel believes, are left out."""
    layer = make_layer([("../../../../../../../..%s/out" % tmp_path, "x"), ("link", (tarfile.SYMTYPE, str(tmp_path))), ("link/through", "x"),
                        ("/absolute", "x"), ("disk", {"type": tarfile.BLKTYPE, "devmajor": 8}),
                        ("marked", {"text": "x", "pax_headers": {"SCHILY.xattr.trusted.overlay.redirect": "/etc",
                                                                 "SCHILY.xattr.user.mine": "1"}})])
    record, _ = store.pull(stand_in(make_answers(layer)).address + "/app")
    assert not os.path.exists(tmp_path / "out") and not os.path.exists(tmp_path / "through")
    assert os.path.exists(store.layer(record, 0, "absolute"))
    assert not os.path.lexists(store.layer(record, 0, "disk"))
    assert os.listxattr(store.layer(record, 0, "marked")) == ["user.mine"]


def test_a_store_that_others_may_change(tmp_path):
    os.makedirs(tmp_path / "open/store")
    os.chmod(tmp_path / "open", 0o777)
    assert "is not safe: other users may change '%s/open'" % tmp_path in Store(tmp_path / "open/store").run("list").stderr
    os.chmod(tmp_path / "open", 0o755)
    os.chown(tmp_path / "open/store", 1234, 1234)
    assert "is not safe" in Store(tmp_path / "open/store").run("list").stderr


def test_a_name_forges_no_line(store, tmp_path):
    text = store.refuse("a\nb", docker_registry=tmp_path)
    assert "'a\\nb'" in text


def test_a_full_disk(registry, tmp_path):
    """What was unpacked until then goes."""
    registry.push("too/large", "latest", [BASE, make_layer([("file-%d" % i, os.urandom(100000)) for i in range(60)])])
    script = 'mount -t tmpfs -o size=4m tmpfs "$PWD" && cd "$PWD" && "$0" pull "$1" --docker_store_dir=store; echo $?; ls -A store/staging store/images'
    command = ["unshare", "-m", "sh", "-c", script, os.path.join(harness.BIN, "mesos-image"), registry.address + "/too/large"]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, cwd=tmp_path)
    assert ended.stdout.split() == ["1", "store/images:", "store/staging:"], ended
    assert "No space left on device" in ended.stderr.splitlines()[-1]


def test_a_killed_pull_leaves_nothing_half(registry, store):
    large = make_layer([("file-%05d" % i, os.urandom(20000)) for i in range(1000)], lambda data: data)
    registry.push("large", "latest", [BASE, large])
    for delay in (0.02, 0.1, 0.2, 0.3, 0.5):
        command = [os.path.join(harness.BIN, "mesos-image"), "pull", registry.address + "/large", "--docker_store_dir=" + store.path]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
            try:
                process.wait(delay)
            except subprocess.TimeoutExpired:
                process.kill()
        for name in os.listdir(store.path + "/layers") if os.path.exists(store.path + "/layers") else []:
            assert len(os.listdir("%s/layers/%s" % (store.path, name))) in (6, 1000)
    record, _ = store.pull(registry.address + "/large")
    assert len(os.listdir(store.layer(record, 1))) == 1000
    assert store.run("prune", registry.address + "/large").returncode == 0
    assert not os.listdir(store.path + "/staging")
