# SPDX-License-Identifier: Apache-2.0
"""Makes certificates with the command openssl."""

import subprocess


def openssl(*words):
    return subprocess.run(["openssl", *words], check=True, capture_output=True, timeout=60).stdout


def make_certificate(cluster, days):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost",
                    "-keyout", cluster.path("k.pem"), "-out", cluster.path("c.pem"), "-days", str(days)], check=True, capture_output=True)
    return {"ssl_enabled": True, "ssl_support_downgrade": True,
            "ssl_cert_file": cluster.path("c.pem"), "ssl_key_file": cluster.path("k.pem")}
