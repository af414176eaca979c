# SPDX-License-Identifier: Apache-2.0
"""docs/services/compose.md, typed by the member ann on the cluster of team_cluster.py. Bob is not in her project."""

import contextlib
import http.client
import json
import re
import socket
import ssl
import threading

import pages
import team_cluster
from lab import wait_for

PAGE = "docs/services/compose.md"
SITE, STAGING = "shop.example.org", "staging.example.org"
PORTS = {"db": 5432, "web": 8000, "nginx": 80}
MASTER_UNITS = "mesos-master mesos-marathon"

# It has the names of ann's stack, service and volume.
BOBS_STACK = """name: shop
services:
  db:
    image: nginx
    volumes: ["data:/data"]
    ports: ["5432:80", "5432:53/udp", "127.0.0.1:8082:81", "80:80", "8080:80", "9100:80"]
    configs: [{source: site, target: /etc/nginx/conf.d/default.conf}]
volumes: {data: {}}
configs: {site: {content: "server { listen 80; listen 81; return 200 bob; }"}}
"""
# With SO_REUSEPORT, as here, root's programs do not keep the agent from binding their ports.
NODES_PROGRAM = "import signal, socket; server = socket.create_server(('', 9100), reuse_port=True); signal.pause()"


class Story:
    def __init__(self, lab, reader, site=SITE):
        self.lab, self.reader, self.login = lab, reader, lab.machines[0]
        self.balancer, self.site = self.login, site
        self.tls = ssl.create_default_context(cadata=team_cluster.start_pebble(lab, site, STAGING))

    def list_tasks(self, app, user="ann"):
        return json.loads(self.login.check(f"mesos app info {app} -o json", user))["tasks"]

    def find_node(self, task):
        return next(machine for machine in self.lab.machines if task["host"] in (machine.name, machine.address))

    # ---- visitors ----

    def visit(self, timeout=60):
        """Returns the shop's version or the failure, and the certificate's serial number."""
        try:
            with contextlib.closing(http.client.HTTPConnection(self.site)) as client:
                client.sock = self.tls.wrap_socket(socket.create_connection((self.balancer.address, 443), timeout),
                                                   server_hostname=self.site)
                serial = client.sock.getpeercert()["serialNumber"]
                client.request("GET", "/")
                response = client.getresponse()
                return response.read().decode().partition(",")[0] if response.status == 200 else response.status, serial
        except (OSError, http.client.HTTPException) as error:
            return repr(error), None

    @contextlib.contextmanager
    def steady_visits(self):
        visits, is_over = [self.visit()], threading.Event()

        def keep_visiting():
            while not is_over.wait(0.1):
                visits.append(self.visit())

        thread = threading.Thread(target=keep_visiting)
        thread.start()
        try:
            yield visits
            count = len(visits)
            wait_for(lambda: len(visits) > count + 20, "more visits")
        finally:
            is_over.set()
            thread.join()

    # ---- the page ----

    def start_ingress(self):
        self.reader.turn_to(PAGE)
        step = self.reader.steps[0]
        step.commands = step.commands.replace("--set email", team_cluster.ACME_OPTIONS + " --set email")
        assert "acme_url" in step.commands and "instances=3" in step.commands
        step.commands = step.commands.replace("instances=3", "instances=%d" % len(self.lab.machines))
        self.reader.follow("Once, as an admin")

    def deploy(self):
        for _, _, info, content in pages.read_blocks(PAGE):
            if info.startswith(("yaml ", "nginx ")):
                self.login.write("/home/ann/" + info.split()[1], content)
        commands = "".join(step.commands for step in self.reader.steps if step.section == "Deploy")
        assert len(re.findall("[|\n]", commands)) <= 5 and "sudo" not in commands
        self.reader.follow("Deploy", "Add staging")
        passwords = {self.login.check(f"mesos app exec /{project}/shop/db cat /run/secrets/db_password", "ann")
                     for project in ("team", "staging")}
        assert len(passwords) == 2
        status, output = self.login.run("mesos app deploy compose.yaml --project=staging", "ann")  # without SITE
        assert status != 0 and SITE in output, output
        assert "Accepted" in self.login.check("mesos app logs --project=team --stderr shop/web", "ann")

    def update_and_renew(self):
        database = self.list_tasks("/team/shop/db")[0]["id"]
        with self.steady_visits() as visits:
            self.reader.follow("Update")
            self.login.check("mesos app restart /team/shop/nginx --wait; mesos ingress renew " + SITE, "ann")
        assert {page for page, _ in visits} == {"Shop 1", "Shop 2"}, visits
        assert visits[0][1] != visits[-1][1]
        assert self.list_tasks("/team/shop/db")[0]["id"] == database

    def remove_staging(self):
        for project, is_reached in ("staging", True), ("team", False):
            address = self.list_tasks(f"/{project}/shop/db")[0]["ipAddresses"][-1]
            status, output = self.login.run("mesos app exec /staging/shop/db pg_isready -h " + address["ipAddress"], "ann")
            assert status == (0 if is_reached else 2), output
        self.reader.follow("Remove a stack")
        self.reader.check_all_ran()

    def mistype_a_tag(self):
        database = self.list_tasks("/team/shop/db")[0]["id"]
        self.login.check("sed s/postgres:15/postgres:51/ compose.yaml >typo.yaml; VERSION=2 mesos app deploy typo.yaml --project=team",
                         "ann")
        self.login.wait("mesos app info /team/shop/db | grep -A3 'Last failure' | grep postgres:51", "ann")
        assert self.visit()[0] == "Shop 2"
        self.login.check("mesos app rollback /team/shop/db --force --wait", "ann")
        assert [task["id"] for task in self.list_tasks("/team/shop/db")] == [database]

    # ---- bob ----

    def deploy_as_bob(self):
        for machine in self.lab.machines:
            machine.check(f'systemd-run --unit=exporter python3 -c "{NODES_PROGRAM}"')
            machine.wait("ss -Hltn sport 9100 | grep .")
        self.login.write("/home/bob/compose.yaml", BOBS_STACK)
        output = self.login.check("mesos app deploy compose.yaml --wait", "bob")
        assert re.findall(r"not at (\d+)", output) == ["80", "8080", "9100"], output
        assert self.login.check("mesos app exec shop/db ls -A /data", "bob") == ""

    def check_bobs_ports(self):
        (task,) = self.list_tasks("/bob/shop/db", "bob")
        node = self.find_node(task)
        other = next(machine for machine in self.lab.machines if machine is not node)
        ports = {one["publishedPort"]: one["port"] for one in task["published"]}
        for port in 5432, ports[80], ports[8080], ports[9100]:
            assert other.wait(f"curl -fs -m 5 {node.address}:{port}") == "bob"
        assert node.check("curl -fsS 127.0.0.1:8082") == "bob"
        assert other.run(f"curl {node.address}:8082")[0] == 7
        for port, status in (80, 0), (81, 7):
            assert node.run(f"curl --interface {node.address} {task['ipAddresses'][0]['ipAddress']}:{port}")[0] == status
        assert "-p udp -m udp --dport 5432 -j DNAT" in node.check("iptables -t nat -S")
        self.login.wait(f"mesos app exec shop/db curl -fs -m 5 http://{node.gateway}:5000/v2/", "bob")

    def stop_nodes_program(self):
        """Bob's next task does not get its port either. The last task takes its restored rules with it."""
        (task,) = self.list_tasks("/bob/shop/db", "bob")
        node = self.find_node(task)
        node.check("systemctl stop exporter; systemctl restart mesos-slave")
        output = self.login.check("mesos app restart shop/db --wait -q; mesos app info shop/db", "bob")
        assert re.findall(r"not at (\d+)", output) == ["80", "8080", "9100"], output
        node.check("python3 -c \"import socket; socket.create_server(('', 9100))\"")
        node.wait(f"! iptables-save | grep -wF {task['ipAddresses'][0]['ipAddress']}")

    def check_closed_ports(self):
        """Bob tries each address of each instance, from his container and from a login on each node."""
        places = {f"{address['ipAddress']}:{port}" for name, port in PORTS.items() for task in self.list_tasks("/team/shop/" + name)
                  for address in task["ipAddresses"]}
        (own,) = self.list_tasks("/bob/shop/db", "bob")
        places -= {own["ipAddresses"][0]["ipAddress"] + ":80"}  # all bridges have the same subnet
        probe = "curl -s --no-progress-meter -Z --parallel-immediate -m 2 -w 'connections=%{num_connects}\\n' " + " ".join(places)
        assert "connections=1" in self.login.run("mesos app exec /team/shop/db " + probe, "ann")[1]
        for machine, start in [(self.login, "mesos app exec shop/db "), *((machine, "") for machine in self.lab.machines)]:
            output = machine.run(start + probe, "bob")[1]
            assert output.count("connections=0") == len(places), output

    def check_refusals(self):
        password = self.login.check("mesos app exec /team/shop/db cat /run/secrets/db_password", "ann").strip()

        def deploy(service, rest=""):
            return f"printf 'name: other\\nservices: {{x: {{image: nginx, {service}}}}}\\n{rest}' >other.yaml; mesos app deploy other.yaml"

        for script, word in [(deploy("secrets: [db_password]", "secrets: {db_password: {external: true}}"), "db_password"),
                             (deploy('volumes: ["v:/v"]', "volumes: {v: {external: true, name: team.shop_data}}"), "team.shop_data"),
                             (deploy("x-ingress: " + SITE), SITE), (deploy(f"x-ingress: {SITE}/login"), SITE),
                             (deploy("x-ingress: " + STAGING), STAGING), (deploy("init: true") + " --project=team", "team"),
                             ("echo his | mesos secret set db_password --project=team", "403"),
                             ("mesos volume export --live team.shop_data - >/dev/null", "team.shop_data"),
                             ("mesos app exec /team/shop/db cat /run/secrets/db_password", "team"),
                             ("mesos app logs /team/shop/web", "team"), ("mesos ingress free " + STAGING, STAGING)]:
            status, output = self.login.run(script, "bob")
            assert status != 0 and word in output and password not in output, (script, output)
        for machine in self.lab.machines:
            assert machine.run(f"grep -rls -D skip {password} /var/lib/mesos* /run/mesos* /var/log", "bob")[1] == ""
            assert password not in machine.read_logs()

    def flush_firewalls(self):
        with self.steady_visits() as visits:
            for machine in self.lab.machines:
                machine.check("nft flush ruleset")
            self.check_closed_ports()
            self.check_bobs_ports()
        assert {page for page, _ in visits} == {"Shop 2"}, visits

    # ---- failures ----

    def stop_masters(self):
        with self.steady_visits() as visits:
            for machine in self.lab.machines:
                machine.check("systemctl stop " + MASTER_UNITS)
            count = len(visits)
            wait_for(lambda: len(visits) > count + 120, "visits for longer than agent_silence_timeout", 600)
            for machine in self.lab.machines:
                machine.check("systemctl start --no-block " + MASTER_UNITS)
            self.login.wait("mesos app exec /team/shop/db true", "ann")
        assert {page for page, _ in visits} == {"Shop 2"}, visits

    def cut_power(self):
        """Visitors come to the balancer of the database's node, as browsers do when another address does not answer."""
        self.login = self.balancer = self.find_node(self.list_tasks("/team/shop/db")[0])
        victim = next(node for node in map(self.find_node, self.list_tasks("/team/shop/web")) if node is not self.login)
        victim.cut_power()
        wait_for(lambda: all(self.visit(5)[0] == "Shop 2" for _ in range(20)), "twenty visits in a row")
        self.login.wait("mesos app list", "ann")
        wait_for(lambda: sum(task["state"] == "TASK_RUNNING" and self.find_node(task) is not victim
                             for task in self.list_tasks("/team/shop/web")) == 2, "two replicas on the other nodes")


def follow(lab, reader):
    """It leaves a machine without power."""
    story = Story(lab, reader)
    story.start_ingress()
    story.deploy()
    story.update_and_renew()
    story.remove_staging()
    story.mistype_a_tag()
    story.deploy_as_bob()
    story.check_bobs_ports()
    story.check_closed_ports()
    story.check_refusals()
    story.flush_firewalls()
    story.stop_nodes_program()
    story.stop_masters()
    story.cut_power()
