# SPDX-License-Identifier: Apache-2.0
"""A real registry of our own, and images for it made on the spot, in the forms that Docker, podman and others push."""

import contextlib
import functools
import gzip
import hashlib
import io
import json
import os
import subprocess
import tarfile
import urllib.request

import harness

DOCKER = ("application/vnd.docker.distribution.manifest.v2+json", "application/vnd.docker.container.image.v1+json",
          "application/vnd.docker.image.rootfs.diff.tar.gzip")
OCI = ("application/vnd.oci.image.manifest.v1+json", "application/vnd.oci.image.config.v1+json",
       "application/vnd.oci.image.layer.v1.tar+gzip")
OCI_INDEX = "application/vnd.oci.image.index.v1+json"

CONFIGURATION = """
version: 0.1
log: {level: error}
storage: {filesystem: {rootdirectory: %s}, delete: {enabled: true}}
http: {addr: "%s"}
"""


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def make_layer(entries, pack=gzip.compress):
    """A layer of (name, what): text is a file, None a directory, (kind, value) a TarInfo's type and linkname; a dict has
    more of its members, beside `text`."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for name, what in entries:
            info, text = tarfile.TarInfo(name), b""
            info.mode = 0o755
            if what is None:
                info.type = tarfile.DIRTYPE
            elif isinstance(what, tuple):
                info.type, info.linkname = what
            else:
                more = dict(what) if isinstance(what, dict) else {"text": what}
                text = more.pop("text", "")
                text = text.encode() if isinstance(text, str) else text
                for key, value in more.items():
                    setattr(info, key, value)
                info.size = len(text)
            tar.addfile(info, io.BytesIO(text))
    return pack(out.getvalue())


def save(folder, name, layers, tags=None, **runtime):
    """The same image in a folder, as `docker save` writes it: --docker_registry=FOLDER."""
    config = json.dumps({"architecture": "amd64", "os": "linux", "config": runtime,
                         "rootfs": {"type": "layers", "diff_ids": [unpacked_digest(layer) for layer in layers]}}).encode()
    names = ["%d/layer.tar" % i for i in range(len(layers))]
    manifest = json.dumps([{"Config": "config.json", "RepoTags": tags, "Layers": names}]).encode()
    path = os.path.join(folder, name + ".tar")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        file.write(make_layer([*zip(names, layers), ("config.json", config), ("manifest.json", manifest)], bytes))


@functools.lru_cache(maxsize=4)
def unpacked_digest(layer):
    """As configurations name it; of what is packed by others than gzip that of the whole."""
    return digest(gzip.decompress(layer) if layer.startswith(b"\x1f\x8b") else layer)


class Registry:
    """docker-registry on a port of its own, without any login."""

    def __init__(self, directory, ip="127.0.0.1", port=None):
        self.port = port or harness.find_port()
        self.address = "%s:%d" % (ip, self.port)
        os.makedirs(directory)
        path = os.path.join(directory, "registry.yml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(CONFIGURATION % (os.path.join(directory, "blobs"), self.address))
        with open(os.path.join(directory, "log"), "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(["docker-registry", "serve", path], stdout=log, stderr=log)
        harness.wait_for(self.serves, 30, "the registry")

    def serves(self):
        with contextlib.suppress(OSError):
            with urllib.request.urlopen("http://%s/v2/" % self.address, timeout=5) as answer:
                return answer.status == 200
        return False

    def close(self):
        self.process.terminate()
        self.process.wait(30)

    def send(self, method, url, data=b"", **headers):
        request = urllib.request.Request(url, data=data, method=method,
                                         headers={key.replace("_", "-"): value for key, value in headers.items()})
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.headers

    def push_blob(self, repository, data):
        place = self.send("POST", "http://%s/v2/%s/blobs/uploads/" % (self.address, repository))["Location"]
        self.send("PUT", place + "&digest=" + digest(data), data, Content_Type="application/octet-stream")
        return {"digest": digest(data), "size": len(data)}

    def push_manifest(self, repository, tag, manifest):
        data = json.dumps(manifest).encode()
        self.send("PUT", "http://%s/v2/%s/manifests/%s" % (self.address, repository, tag), data,
                  Content_Type=manifest["mediaType"])
        return {"mediaType": manifest["mediaType"], "digest": digest(data), "size": len(data)}

    def push(self, repository, tag, layers, types=DOCKER, **runtime):
        """Returns the manifest's descriptor."""
        manifest_type, config_type, layer_type = types
        config = json.dumps({"architecture": "amd64", "os": "linux", "config": runtime,
                             "rootfs": {"type": "layers", "diff_ids": [unpacked_digest(layer) for layer in layers]}}).encode()
        manifest = {"schemaVersion": 2, "mediaType": manifest_type,
                    "config": {"mediaType": config_type, **self.push_blob(repository, config)},
                    "layers": [{"mediaType": layer_type, **self.push_blob(repository, layer)} for layer in layers]}
        return self.push_manifest(repository, tag, manifest)
