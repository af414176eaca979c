# SPDX-License-Identifier: Apache-2.0
"""mesos-marathon by HTTPS, and its login to a master that speaks TLS."""

import http.client
import json
import os
import ssl
import subprocess

import pytest

import harness
from harness import BIN, find_port, request, wait_for
from marathon_service import Marathon

WEB = {"id": "/web", "cmd": "sleep 1000", "cpus": 0.1, "mem": 32, "instances": 1}


def make_stores(certificates):
    """(PEM with both, PKCS#12 with a password): paths."""
    pem, store = certificates.path("both.pem"), certificates.path("both.p12")
    with open(pem, "w", encoding="ascii") as both:
        for name in ("good.key", "good.crt"):
            with open(certificates.path(name), encoding="ascii") as file:
                both.write(file.read())
    certificates.openssl("pkcs12", "-export", "-in", certificates.path("good.crt"), "-inkey", certificates.path("good.key"),
                         "-out", store, "-passout", "pass:secret")
    return pem, store


def ask_by_tls(certificates, address, path):
    context = ssl.create_default_context(cafile=certificates.ca)
    before, harness.tls_context = harness.tls_context, context
    try:
        return request("GET", address, path)
    finally:
        harness.tls_context = before


def test_https_beside_http(cluster, master, agent, certificates):
    """The master is plain, and so is what the service asks of it."""
    port = find_port()
    marathon = Marathon(cluster, master, https_port=port, ssl_keystore_path=make_stores(certificates)[0]).start()
    marathon.change("POST", "/v2/apps", {**WEB, "portDefinitions": []}, 201)
    answer = ask_by_tls(certificates, "127.0.0.1:%d" % port, "/v2/info")
    assert answer.status == 200 and answer.json()["http_config"] == {"http_port": marathon.port, "https_port": port}
    assert answer.headers["X-Marathon-Leader"] == "http://" + marathon.address


def test_https_alone(cluster, master, agent, certificates, speak_tls):
    """From a PKCS#12 file, by Marathon's own variables."""
    store = make_stores(certificates)[1]
    port = find_port()
    marathon = Marathon(cluster, master, disable_http="true", https_port=port)
    marathon.port, marathon.address = port, "127.0.0.1:%d" % port
    marathon.launch({"MESOSPHERE_KEYSTORE_PATH": store, "MESOSPHERE_KEYSTORE_PASS": "secret"})

    def info():
        try:
            return ask_by_tls(certificates, marathon.address, "/v2/info").json()
        except OSError:
            return None

    found = wait_for(lambda: info() or marathon.process.poll() is not None, what="the service")
    assert marathon.process.poll() is None, marathon.read_log()
    assert found["http_config"] == {"http_port": None, "https_port": port} and found["leader"] == marathon.address
    assert ask_by_tls(certificates, marathon.address, "/ping").headers["X-Marathon-Leader"] == "https://" + marathon.address


@pytest.mark.parametrize("password,text", [("wrong", "ssl_keystore_password"), (None, "ssl_keystore_password")])
def test_a_wrong_password(cluster, certificates, password, text):
    words = ["--master=127.0.0.1:1", "--work_dir=" + cluster.path("m"), "--http_address=127.0.0.1", "--http_port=0",
             "--ssl_keystore_path=" + make_stores(certificates)[1]]
    done = subprocess.run([os.path.join(BIN, "mesos-marathon"), *words] + (["--ssl_keystore_password=" + password] if password else []),
                          capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode != 0 and text in done.stderr


def test_what_does_not_fit(cluster):
    def say(*words):
        done = subprocess.run([os.path.join(BIN, "mesos-marathon"), "--master=127.0.0.1:1", "--work_dir=" + cluster.path("m"), *words],
                              capture_output=True, text=True, timeout=30, check=False)
        assert done.returncode != 0
        return done.stderr

    assert "--ssl_keystore_path" in say("--disable_http")
    assert "needs TLS with a certificate" in say("--http_tls=required")
    assert "--ssl_keystore_path" in say("--ssl_keystore_password=x")
    with open(cluster.path("java.jks"), "wb") as file:
        file.write(b"\xfe\xed\xfe\xed" + bytes(100))
    assert "keytool" in say("--ssl_keystore_path=" + cluster.path("java.jks"))


@pytest.mark.parametrize("is_named", [False, True])
def test_login_to_a_master_with_tls(cluster, certificates, speak_tls, is_named):
    """By LIBPROCESS_SSL_..., or because the master's address says https://. Its own port stays plain beside HTTPS."""
    with open(cluster.path("credentials"), "w", encoding="utf-8") as file:
        json.dump({"credentials": [{"principal": "marathon", "secret": "s3"}]}, file)
    speak_tls()
    master = cluster.start_master(environment=certificates.settings(VERIFY_IPADD="true"), credentials=cluster.path("credentials"),
                                  authenticate_http_frameworks=True, http_framework_authenticators="basic")
    cluster.start_agent(master, environment=certificates.settings(VERIFY_IPADD="true"))
    harness.tls_context = None
    https = find_port()
    where = ("https://localhost:%s" if is_named else "127.0.0.1:%s") % master.address.split(":")[1]
    marathon = Marathon(cluster, master, master_flag=where, mesos_authentication_principal="marathon", mesos_authentication_secret="s3",
                        https_port=https, ssl_keystore_path=make_stores(certificates)[0])
    marathon.start({"LIBPROCESS_SSL_CA_FILE": certificates.ca, "SSL_CERT_FILE": certificates.ca} if is_named
                   else certificates.client())
    marathon.change("POST", "/v2/apps", {**WEB, "portDefinitions": []}, 201)
    assert ask_by_tls(certificates, "127.0.0.1:%d" % https, "/v2/apps/web").json()["app"]["tasksRunning"] == 1
    speak_tls()  # for the cluster's end


def test_a_port_with_tls_refuses_plain_requests(cluster, certificates):
    """TLS works in every case. Plain requests are served only where somebody asked for that."""
    context = ssl.create_default_context(cafile=certificates.ca)
    context.load_cert_chain(certificates.path("good.crt"), certificates.path("good.key"))

    def ping(marathon, tls):
        connection = (http.client.HTTPSConnection(marathon.address, timeout=30, context=context) if tls
                      else http.client.HTTPConnection(marathon.address, timeout=30))
        try:
            connection.request("GET", "/ping")
            answer = connection.getresponse()
            return answer.status, answer.headers.get("X-Marathon-Leader", "").partition(":")[0]
        except OSError:
            return None
        finally:
            connection.close()

    served, refused, strict = (200, "http"), (426, ""), {"REQUIRE_CERT": "true"}
    for n, (variables, flags, plain) in enumerate([({}, {}, refused), ({}, {"http_tls": "required"}, refused),
                                                   ({}, {"http_tls": "optional"}, served), ({"SUPPORT_DOWNGRADE": "true"}, {}, served),
                                                   ({}, {"ssl_enabled": "true"}, refused), (strict, {}, refused),
                                                   (strict, {"http_tls": "optional"}, served)]):
        marathon = Marathon(cluster, None, "m%d" % n, master_flag="127.0.0.1:1", **flags)
        marathon.launch(certificates.settings(VERIFY_IPADD="true", **variables))
        wait_for(lambda marathon=marathon: ping(marathon, True) == (200, "https"), what="an answer by TLS")
        assert ping(marathon, False) == plain, (variables, flags)
