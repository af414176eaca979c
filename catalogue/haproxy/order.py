# SPDX-License-Identifier: Apache-2.0
"""order.py HOST: prepares one order in the current directory, and then becomes lego 4 or 5. The account's key is in ACCOUNT_KEY."""

from __future__ import annotations

import base64
import hashlib
import http.client
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request

from task import ENV, Json

ACCOUNT_KEY, SITE_KEY, CHAIN = "account.key", "site.key", "certificates/site.crt"
COMMON_NAME_SIZE_MAX = 64
NONCE_TRIES = 5


def make_key() -> str:
    return subprocess.check_output(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout"], text=True)


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def make_jwk(key: str) -> Json:
    """A public P-256 key in DER ends with its two coordinates."""
    public = subprocess.check_output(["openssl", "pkey", "-pubout", "-outform", "DER"], input=key.encode())
    return {"crv": "P-256", "kty": "EC", "x": encode(public[-64:-32]), "y": encode(public[-32:])}


def make_thumbprint(key: str) -> str:
    """RFC 7638."""
    return encode(hashlib.sha256(json.dumps(make_jwk(key), separators=(",", ":")).encode()).digest())


def sign(header: Json, payload: Json) -> bytes:
    """Returns a JWS by the account's key. OpenSSL's signature is a DER sequence of two integers, and ES256 wants 32 bytes of each."""
    header = {**header, "alg": "ES256", "jwk": make_jwk(pathlib.Path(ACCOUNT_KEY).read_text(encoding="ascii"))}
    protected, body = (encode(json.dumps(part).encode()) for part in (header, payload))
    der = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", ACCOUNT_KEY], input=f"{protected}.{body}".encode())
    end = 4 + der[3]
    signature = b"".join(number[-32:].rjust(32, b"\0") for number in (der[4:end], der[end + 2:]))
    return json.dumps({"protected": protected, "payload": body, "signature": encode(signature)}).encode()


def register() -> None:
    """Creates the account, unless the CA has it (RFC 8555, 7.3). lego 5 registers only keys of its own making."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if ENV["ACME_CA"]:
        context.load_verify_locations(ENV["ACME_CA"])
    else:
        context.load_default_certs()
    opener = urllib.request.build_opener(urllib.request.HTTPSHandler(context=context))
    urls = json.load(opener.open(ENV["ACME_URL"]))
    for _ in range(NONCE_TRIES):
        header = {"url": urls["newAccount"], "nonce": opener.open(urls["newNonce"]).headers["Replay-Nonce"]}
        body = sign(header, {"termsOfServiceAgreed": True, "contact": ["mailto:" + ENV["EMAIL"]]})
        try:
            opener.open(urllib.request.Request(urls["newAccount"], body, {"Content-Type": "application/jose+json"}))
            return
        except urllib.error.HTTPError as error:
            problem = json.load(error)
        if not problem["type"].endswith(":badNonce"):
            break
    sys.exit(f"{problem['type']}: {problem.get('detail', '')}")


def make_request(host: str) -> None:
    """Writes the site's key and its CSR. Before 4.15, lego's own CSR has the host as its common name, even if it is too long for that."""
    pathlib.Path(SITE_KEY).write_text(make_key(), encoding="ascii")
    subject = "/CN=" + host if len(host) <= COMMON_NAME_SIZE_MAX else "/"
    subprocess.run(["openssl", "req", "-new", "-key", SITE_KEY, "-subj", subject, "-addext", "subjectAltName=DNS:" + host,
                    "-out", "site.csr"], check=True)


def prepare_lego() -> list[str]:
    """Stores the account where this version of lego looks, and returns lego's arguments. Debian's lego does not tell its version."""
    email = ENV["EMAIL"]
    account = pathlib.Path("accounts", urllib.parse.urlsplit(ENV["ACME_URL"]).netloc.replace(":", "_"), email)
    flags = ["--path=.", "--server=" + ENV["ACME_URL"], "--email=" + email, "--accept-tos", "--csr=site.csr", "--http", "--http.webroot=."]
    is_4 = b"--accept-tos" not in subprocess.check_output(["lego", "run", "--help"])
    keys = account / "keys" if is_4 else account
    keys.mkdir(parents=True)
    shutil.copy(ACCOUNT_KEY, keys / f"{email}.key")
    if is_4:
        return [*flags, "--filename=site", "run"]
    register()
    (account / "account.json").write_text(json.dumps({"id": email, "email": email}), encoding="ascii")
    return ["--log.format=json", "run", *flags, "--cert.name=site"]


def main(host: str) -> None:
    trust = {"LEGO_CA_CERTIFICATES": ENV["ACME_CA"]} if ENV["ACME_CA"] else {}
    try:
        make_request(host)
        os.execvpe("lego", ["lego", *prepare_lego()], {**ENV, **trust})
    except (urllib.error.URLError, http.client.HTTPException, ValueError, KeyError) as error:
        sys.exit(f"{ENV['ACME_URL']} does not answer as an ACME directory: {error}")
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"lego cannot run on {ENV['HOST']}: {error}")


if __name__ == "__main__":
    main(sys.argv[1])
