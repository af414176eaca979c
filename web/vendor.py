# SPDX-License-Identifier: Apache-2.0
"""Fetches the dashboard's libraries, as package-lock.json pins them: vendor.py WEB_DIRECTORY OUTPUT_DIRECTORY

The archives come straight from the npm registry, so the build needs no Node. Each must match its hash in the lock file.
Browsers know no bare names of modules, so `from "preact"` becomes a path; nothing else is changed.
"""
import base64
import hashlib
import http.client
import io
import json
import os
import pathlib
import re
import sys
import tarfile
import time
import urllib.request

# The name below assets/vendor: its package, and its file in that package.
MODULES = {
    "preact.js": ("preact", "dist/preact.mjs"),
    "hooks.js": ("preact", "hooks/dist/hooks.mjs"),
    "htm.js": ("htm", "dist/htm.module.js"),
}
PATHS = {"preact": "./preact.js"}


def find_registry() -> str:
    """The registry that npm would use: the one in the environment, in ~/.npmrc, or its default."""
    settings = pathlib.Path(os.path.expanduser("~/.npmrc"))
    named = re.findall(r"^\s*registry\s*=\s*(\S+)", settings.read_text(), re.M) if os.access(settings, os.R_OK) else []
    return (os.environ.get("npm_config_registry") or os.environ.get("NPM_CONFIG_REGISTRY") or
            (named[-1] if named else "https://registry.npmjs.org")).rstrip("/")


def download(url: str, tries: int = 3) -> bytes:
    try:
        with urllib.request.urlopen(url, timeout=60) as answer:
            return bytes(answer.read())
    except (OSError, ValueError, http.client.HTTPException) as error:
        if tries == 1:
            sys.exit("The dashboard needs %s: %s. NPM_CONFIG_REGISTRY can name a mirror." % (url, error))
    time.sleep(2)
    return download(url, tries - 1)


def fetch(name: str, pin: dict[str, str]) -> bytes:
    url = "%s/%s/-/%s-%s.tgz" % (find_registry(), name, name, pin["version"])
    archive = download(url)
    if "sha512-" + base64.b64encode(hashlib.sha512(archive).digest()).decode() != pin["integrity"]:
        sys.exit("%s does not match its hash in web/package-lock.json." % url)
    return archive


def read(archive: bytes, path: str) -> str:
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        file = files.extractfile("package/" + path)
        assert file is not None, path + " is no file"
        return file.read().decode()


def rewrite(text: str) -> str:
    text = re.sub(r"\n//# sourceMappingURL=.*", "", text)
    text = re.sub(r'\bfrom\s*"([^"./][^"]*)"', lambda found: 'from"%s"' % PATHS[found.group(1)], text)
    return text.rstrip() + "\n"


def main() -> None:
    web, output = map(pathlib.Path, sys.argv[1:])
    locked = json.loads((web / "package-lock.json").read_bytes())["packages"]
    pins = {package: locked["node_modules/" + package] for package, _ in sorted(MODULES.values())}
    archives = {package: fetch(package, pin) for package, pin in pins.items()}
    for name, (package, path) in MODULES.items():
        (output / name).write_bytes(rewrite(read(archives[package], path)).encode())
    licences = ["%s %s\n\n%s" % (package, pin["version"], read(archives[package], "LICENSE")) for package, pin in pins.items()]
    (output / "licences.txt").write_bytes("\n\n".join(licences).encode())


main()
