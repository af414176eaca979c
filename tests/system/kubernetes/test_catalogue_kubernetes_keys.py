# SPDX-License-Identifier: Apache-2.0
"""The keys that the parts of the catalogue's Kubernetes make of their one secret."""

import os
import subprocess

import harness


def make_keys(directory, **variables):
    """Runs what all parts do first."""
    os.mkdir(directory)
    known = {"PATH": os.environ["PATH"], "MESOS_AGENT_ENDPOINT": "127.0.0.1:5051", "HOST": "Host", "SERVICE_CIDR": "10.96.0.0/16"}
    script = '. "$0/service.sh"; . "$0/kubernetes/programs.sh"; . "$0/kubernetes/common.sh"; '
    script += "make_authority cluster; sign cluster server /CN=server; make_common_key accounts"
    return subprocess.run(["sh", "-c", script, os.path.join(harness.ROOT, "catalogue")], cwd=directory, env={**known, **variables},
                          capture_output=True, check=False)


def test_who_has_the_key_is_trusted(tmp_path):
    """Each part makes its certificates alone."""
    key, other = "0123456789abcdef" * 4, "fedcba9876543210" * 4
    for name, variables in (("a", {"KEY": key}), ("b", {"KEY": other, "SECRET": key}), ("c", {"KEY": other})):
        result = make_keys(tmp_path / name, **variables)
        assert result.returncode == 0, result.stderr
    for name, is_trusted in (("a", True), ("b", True), ("c", False)):
        result = subprocess.run(["openssl", "verify", "-CAfile", tmp_path / "a/keys/cluster.crt", "-verify_hostname", "host",
                                 tmp_path / name / "keys/server.crt"], capture_output=True, check=False)
        assert (result.returncode == 0) == is_trusted
    accounts = [(tmp_path / name / "keys/accounts.key").read_text() for name in "abc"]
    assert accounts[0] == accounts[1] != accounts[2] and accounts[0] != (tmp_path / "a/keys/cluster.key").read_text()
    result = make_keys(tmp_path / "d", KEY="short")
    assert result.returncode == 1 and b"32 letters" in result.stderr
