# SPDX-License-Identifier: Apache-2.0
"""docs/admin/alerts.md as printed. Then a plain agent and the leader's node lose power, and each is two messages."""

import json
import re
import socketserver
import ssl
import subprocess
import threading
import time

import netns
import pages
from lib.webhook import Webhook

HUB = netns.SUBNET + "1"
QUIET_SECONDS = 35  # a message that was wrongly begun would arrive within alert_delay


class MailServer(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 mail\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 go on\r\n")
                self.server.mails.append(b"".join(iter(self.rfile.readline, b".\r\n")).decode())
            self.wfile.write(b"250 ok\r\n")


def start_servers(lab, folder):
    """Returns the chat's webhook, and the mails that have arrived."""
    key, certificate = folder / "key.pem", folder / "chat.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=chat.example.org", "-addext",
                    "subjectAltName=DNS:chat.example.org", "-keyout", key, "-out", certificate], capture_output=True, check=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    for machine in lab.machines:
        machine.check(f"""echo '{certificate.read_text()}' >>/etc/ssl/certs/ca-certificates.crt
            echo {HUB} chat.example.org mail.example.org >>/etc/hosts; sync -f /etc""")
    mail = lab.stack.enter_context(socketserver.TCPServer((HUB, 25), MailServer))
    mail.mails = []
    threading.Thread(target=mail.serve_forever, daemon=True).start()
    lab.stack.callback(mail.shutdown)
    return lab.stack.enter_context(Webhook((HUB, 443), tls)), mail.mails


def lose_and_return(hook, machine, watcher):
    """Returns the kinds of the effects in the first message."""
    hook.messages.clear()
    machine.cut_power()
    (problem,) = hook.wait(1, 180)["problems"]
    assert problem["node"] == machine.name == problem["subject"]
    text = watcher.run("mesos status")[1]
    assert len(re.findall(r"^(critical|warning) ", text, re.M)) == 1 and text.count("\n  effect ") >= len(problem["effects"]), text
    if "master_down" not in str(problem):  # a new leader waits ten minutes for an agent
        watcher.wait("mesos status -o json | grep agent_unreachable")
    machine.start()
    message = hook.wait(2, 240)
    assert (message["problems"], [one["node"] for one in message["cleared"]]) == ([], [machine.name])
    watcher.wait("mesos status")
    time.sleep(QUIET_SECONDS)
    hook.wait(2)
    return {one["kind"] for one in problem["effects"]}


def test_a_node_that_loses_power_is_one_message(lab, tmp_path):
    machines = {name: lab.boot(name) for name in ("m1", "m2", "m3", "n4")}
    m1, n4 = machines["m1"], machines["n4"]
    hook, mails = start_servers(lab, tmp_path)
    for machine in machines.values():
        machine.install()
    m1.check("mesos cluster init")
    for name, kind in ("m2", "master"), ("m3", "master"), ("n4", "agent"):
        machines[name].check("mesos cluster join " + m1.check(f"mesos cluster token {kind} -q"))
    app = {"id": "each", "cmd": "exec sleep 7000", "cpus": 0.1, "mem": 32, "instances": 4, "constraints": [["hostname", "UNIQUE"]]}
    m1.write("/root/app.json", json.dumps(app))
    m1.check("mesos app deploy --wait app.json")
    m1.wait("mesos status")

    reader = pages.Reader(lab, "docs/admin/alerts.md", user="ann")
    reader.follow("Mail")
    assert len(mails) == 1 and re.search(r"^Subject: \[.*\] Test: ", mails[0], re.M), mails
    reader.follow("Chat")
    reader.check_all_ran()
    assert "Test: " in hook.wait(1)["text"]
    m1.wait("mesos status")

    assert lose_and_return(hook, n4, m1) & {"app_short_agent_away", "app_short_no_room"}
    leader = re.search(r"^(\S+):5050 +leader", m1.check("mesos group status"), re.M)[1]
    (machine,) = [one for one in machines.values() if leader in (one.name, one.address)]
    effects = lose_and_return(hook, machine, machines["m2"] if machine is m1 else m1)
    assert effects >= {"master_down", "no_quorum_margin", "service_down", "service_no_margin"}
