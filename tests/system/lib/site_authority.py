# SPDX-License-Identifier: Apache-2.0
"""A site's own certificate authority, below its root."""

import os
import subprocess


def openssl(*words, stdin=None):
    return subprocess.run(["openssl", *words], input=stdin, capture_output=True, text=True, check=True).stdout


def make_intermediate(secure, name, *words):
    """The paths of the certificate and the key of a site's authority, which the site's root.pem has signed."""
    def make(stem, *more):
        certificate, key = secure.cluster.path(stem + ".pem"), secure.cluster.path(stem + ".key")
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "900", "-subj", "/CN=" + stem,
                "-addext", "keyUsage=critical,keyCertSign", "-keyout", key, "-out", certificate, *more)
        return certificate, key
    if not os.path.exists(secure.cluster.path("root.pem")):
        make("root")
    return make(name, "-CA", secure.cluster.path("root.pem"), "-CAkey", secure.cluster.path("root.key"), *words)
