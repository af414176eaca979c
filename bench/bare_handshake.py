# SPDX-License-Identifier: Apache-2.0
"""Prints a server's CPU seconds for one mutual TLS 1.3 handshake, without sockets. The argument is a master's membership directory."""

import contextlib
import pathlib
import ssl
import statistics
import sys
import time

HANDSHAKES = 300


def measure(directory: pathlib.Path) -> float:
    server, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    server.num_tickets = 0
    for context, kind in (server, "master"), (client, "agent"):
        context.check_hostname, context.verify_mode, context.minimum_version = False, ssl.CERT_REQUIRED, ssl.TLSVersion.TLSv1_3
        context.load_cert_chain(directory.joinpath(kind, "cert.pem"), directory.joinpath(kind, "key.pem"))
    server.load_verify_locations(directory.joinpath("ca.pem"))
    client.verify_mode = ssl.CERT_NONE  # With the CA, the client would also send the CA's certificate.
    times = []
    for _ in range(HANDSHAKES):
        up, down, used = ssl.MemoryBIO(), ssl.MemoryBIO(), 0.0
        near, far = client.wrap_bio(down, up), server.wrap_bio(up, down, server_side=True)
        for _flight in range(2):
            with contextlib.suppress(ssl.SSLWantReadError):
                near.do_handshake()
            began = time.thread_time()
            with contextlib.suppress(ssl.SSLWantReadError):
                far.do_handshake()
            used += time.thread_time() - began
        if not far.getpeercert():
            raise RuntimeError("the bare handshake has verified no client")
        times.append(used)
    return statistics.median(times)


if __name__ == "__main__":
    print(measure(pathlib.Path(sys.argv[1])))
