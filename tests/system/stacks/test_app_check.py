# SPDX-License-Identifier: Apache-2.0
"""`mesos app check`: its flags, outputs and exit status. tests/unit/cli/test_compose.c has the rules of the format."""

import json
import os
import pathlib
import re
import subprocess

from harness import BIN


def test_a_file_is_checked_without_a_cluster(tmp_path):
    def check(*words):
        return subprocess.run([os.path.join(BIN, "mesos"), "app", "check", "-", "--stack=shop", "--env-file=prod.env", *words],
                              input="services:\n  web: {image: 'web:$TAG'}\n  tool: {image: tool, profiles: [debug]}\n",
                              cwd=tmp_path, env={**os.environ, "HOME": str(tmp_path), "TAG": "2"},
                              capture_output=True, text=True, check=False)

    (tmp_path / "prod.env").write_text("TAG=1\nRIGHTS=true\n")
    (tmp_path / "more.yaml").write_text("services:\n  web:\n    privileged: $RIGHTS\n    pid: host\n")
    assert check("--profile=debug").stdout == "The stack shop is valid. Its apps: web, tool\n"
    assert [app["id"] for app in json.loads(check("--apps").stdout)["apps"]] == ["web"]
    refused = check("--override=more.yaml", "-o", "json")
    assert refused.returncode == 2 and json.loads(refused.stdout)["services"]["web"]["image"] == "web:2"
    assert "Error: more.yaml:3: 'privileged'" in refused.stderr and "Error: more.yaml:4: 'pid'" in refused.stderr


def test_the_manuals_dump_fits_the_guides_stack(tmp_path):
    docs = pathlib.Path(__file__).parents[3] / "docs"
    for page, name in ("services/compose.md", "compose.yaml"), ("services/compose.md", "site.conf"), ("reference/stacks.md", "dump.yaml"):
        (tmp_path / name).write_text(re.search(rf"^```\w+ {name}\n(.*?)^```", (docs / page).read_text(), re.M | re.S)[1])
    done = subprocess.run([os.path.join(BIN, "mesos"), "app", "check", "compose.yaml", "--override=dump.yaml", "--apps"],
                          cwd=tmp_path, env={**os.environ, "HOME": str(tmp_path.parent)}, capture_output=True, text=True, check=True)
    apps = {app["id"]: app for app in json.loads(done.stdout)["apps"]}
    assert "dump.yaml" not in done.stderr
    assert (apps["dump"]["schedule"], apps["dump"]["args"][:2]) == ({"cron": "0 3 * * *"}, ["sh", "-c"])
    assert apps["dump"]["args"][2].endswith("mv new $(date +%a).dump")
    assert apps["dump"]["container"]["privateNetworks"][0]["name"] == apps["db"]["container"]["privateNetworks"][0]["name"]
