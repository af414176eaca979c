# SPDX-License-Identifier: Apache-2.0
"""Passwords go only where they belong, and people can set up their logins and TLS in one place."""

import json
import os
import pathlib
import socket
import subprocess

import pytest

import cli
import tls
from group import CALM, Masters
from harness import BIN, PATIENCE, find_port, login_headers, open_connection, request, wait_for
from marathon_service import Marathon

certificates = pytest.fixture(scope="module")(tls.make_certificates)
speak_tls = pytest.fixture(tls.speak_tls)


def write(cluster, name, text):
    with open(os.open(cluster.path(name), os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
        file.write(text)
    return cluster.path(name)


def start_service(cluster, master, **flags):
    service = Marathon(cluster, master, http_users=write(cluster, "users", "boss a\nann b\nbob c\nrita d\n"), http_writers="boss", **flags)
    service.login = "boss:a"
    return service.start()


def test_no_password_goes_to_a_mistyped_member(cluster):
    masters = Masters(cluster, [{}], login="ops:word", election_timeout=CALM, credentials=write(cluster, "logins", "ops word"),
                      authenticate_http_readwrite=True, group_credential=write(cluster, "group", "members s3cret"))
    leader = masters.wait_whole()
    with socket.create_server(("127.0.0.1", find_port())) as stranger:
        typo = "127.0.0.1:%d" % stranger.getsockname()[1]
        assert masters.ask("POST", "/members/add", "member=" + typo).status == 200
        known = leader.get("/meseta/leader").text
        assert leader.address in known and typo not in known  # agents would log in there

        assert masters.ask("GET", "/usage").status == 200  # it asks the other members, with the caller's login
        stranger.settimeout(1)  # several hellos would have left by then
        with pytest.raises(TimeoutError):
            stranger.accept()
    (seat,) = (one for one in masters.status(leader)["members"] if one["name"] == typo)
    assert "has not called with the group's password" in seat["problem"]
    assert masters.ask("POST", "/members/remove", "member=" + typo).status == 200

    newcomer = masters.start_newcomer()
    assert masters.ask("POST", "/members/add", "member=" + newcomer.address).status == 200
    masters.members.append(newcomer)
    assert newcomer.address in masters.wait_whole().get("/meseta/leader").text


def read_events(answer, last):
    text = ""
    while last not in text:
        line = answer.readline().decode()
        assert line, text
        text += line
    return text


def test_a_reader_gets_no_subscribers_url(cluster, master):
    service = start_service(cluster, master)
    connections = [open_connection(service.address, 30 * PATIENCE) for _ in range(2)]
    for connection, login in zip(connections, ("boss:a", "rita:d"), strict=True):
        connection.request("GET", "/v2/events", headers={"Accept": "text/event-stream", **login_headers(login)})
    writer, reader = answers = [connection.getresponse() for connection in connections]
    for method in "POST", "DELETE":
        assert service.ask(method, "/v2/eventSubscriptions?callbackUrl=http://hook:SECRET@%s/none" % master.address).status == 200
    service.ask("POST", "/v2/apps", {"id": "/a", "cmd": "true", "instances": 0})
    assert read_events(writer, "api_post_event").count("SECRET") == 2
    assert "SECRET" not in read_events(reader, "api_post_event")
    for one in answers + connections:
        one.close()


def test_lists_with_one_item_on_each_line(cluster, master):
    hooks = ["http://%s/%s" % (master.address, name) for name in "ab"]
    origins = "http://a.example\nhttp://b.example"
    service = start_service(cluster, master, http_submitters="ann\nbob", http_endpoints="\n".join(hooks),
                            access_control_allow_origin=origins, enable_features="task_killing\ngpu_resources")
    for login, status in ("ann:b", 201), ("bob:c", 201), ("rita:d", 403):
        assert request("POST", service.address, "/v1/runs", {"run": {"cmd": "true"}}, login=login).status == status
    wait_for(lambda: sorted(service.get("/v2/eventSubscriptions")["callbackUrls"]) == hooks, what="both subscribers")
    page = {"Origin": "http://b.example"}
    assert service.ask("GET", "/v2/apps", headers=page).headers["Access-Control-Allow-Origin"] == "http://b.example"
    assert cluster.start_master(allowed_origins=origins).get("/state", headers=page).status == 200


def test_the_services_login_in_the_configuration(cluster, master):
    service = start_service(cluster, master)
    mesos = cli.Cli(cluster, master)
    listing = "app list --service=" + service.address
    mesos.fails(listing, cli.DENIED, "To log in, set marathon.principal and marathon.secret with `mesos config`")
    mesos("config marathon.principal boss")
    mesos("config marathon.secret a")
    mesos(listing)
    assert json.loads(mesos("config -o json"))["marathon.secret"] == "***"
    cli.Cli(cluster, master, MARATHON_HTTP_CREDENTIALS="ann:wrong").fails(listing, cli.DENIED, "does not take the login of 'ann'")


def test_the_authority_in_the_configuration(cluster, certificates, speak_tls):
    def execute(address, **variables):
        command = [os.path.join(BIN, "mesos-execute"), "--master=" + address, "--name=hello", "--command=true"]
        return subprocess.run(command, env=cli.environment(cluster, **variables), capture_output=True, text=True,
                              timeout=60 * PATIENCE, check=False)
    speak_tls()
    master = cluster.start_master(environment=certificates.settings())
    cluster.start_agent(environment=certificates.settings())
    mesos = cli.Cli(cluster, master)
    mesos.fails("config agent.ssl_ca_file ca.pem", cli.USAGE, "must be a path that begins with '/'")
    address = master.address.replace("127.0.0.1", "localhost")

    # A file without an authority is only for `mesos`: it turns no check off, and its mistakes stop nothing.
    mesos("config agent.ssl true")
    mesos("config agent.ssl_verify false")
    with cluster.popen([os.path.join(BIN, "mesos-execute"), "--master=https://" + address, "--name=hello", "--command=true"], text=True,
                       env=cli.environment(cluster, LIBPROCESS_SSL_CA_FILE=certificates.other_ca), stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT) as refused:
        line = next((line for line in refused.stdout if "certificate" in line or "Subscribed" in line), "")
        refused.kill()
    assert "certificate" in line
    mesos("config --unset agent.ssl_verify")
    config = pathlib.Path(cluster.path(".mesos", "config.toml"))
    text = config.read_text()
    config.write_text(text + "unknown = 1\n")
    assert "TASK_FINISHED" in execute("https://" + address, LIBPROCESS_SSL_CA_FILE=certificates.ca).stdout
    config.write_text(text)

    mesos("config agent.ssl_ca_file " + certificates.other_ca)
    mesos.fails("agent list", cli.UNREACHABLE, "certificate")
    mesos("config agent.ssl_ca_file " + certificates.ca)
    mesos("agent list")
    assert "TASK_FINISHED" in execute(address).stdout

    # Alone, it is for addresses with https://.
    mesos("config --unset agent.ssl")
    mesos("agent list --master=https://" + address)
    assert "TASK_FINISHED" in execute("https://" + address).stdout

    # A mistake in the file must not turn TLS off.
    with open(cluster.path(".mesos", "config.toml"), "a", encoding="utf-8") as file:
        file.write("unknown = 1\n")
    done = execute(address)
    assert done.returncode == 1 and "Bad configuration in" in done.stderr
