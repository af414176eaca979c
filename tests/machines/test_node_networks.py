# SPDX-License-Identifier: Apache-2.0
"""The README's cluster with a plain agent, on nodes with other people's firewalls. The test runs the commands that the status prints."""

import json
import re
import subprocess

from lab import wait_for

PACKAGES = ["containernetworking-plugins", "iptables", "nftables", "conntrack", "dnsmasq-base"]
KINDS = {"agent_port_closed", "bridge_blocked", "bridge_fails", "private_port_closed", "mtu_too_large", "private_path_broken"}
TCP_PORTS = [22, 5050, 5051, 8053, 8080]


def wait_faults(master, *expected):
    """Waits for exactly these "KIND NODE", and returns their problems."""
    def find():
        found = [one for one in json.loads(master.run("mesos status -o json 2>/dev/null")[1])["troubles"] if one["kind"] in KINDS]
        return sorted(f"{one['kind']} {one['subject']}" for one in found) == sorted(expected) and [found]
    return wait_for(find, str(expected))[0]


def fix(machines, *expected):
    """Returns the commands, which have cleared all faults."""
    problems = wait_faults(machines["m1"], *expected)
    status = machines["m1"].run("mesos status")[1]
    for problem in problems:
        assert problem["command"] in status
        machines[problem["subject"]].check(problem["command"], "ann")
    wait_faults(machines["m1"])
    return " ".join(problem["command"] for problem in problems)


def check_firewalld_zone(master, node):
    """Containers reach each other and mapped ports, but not the node's other ports."""
    app = {"id": "web", "cmd": "exec python3 -m http.server 80", "user": "root", "cpus": 0.1, "mem": 64,
           "constraints": [["hostname", "IS", "n4"]], "networks": [{"mode": "container/bridge"}]}
    apps = [{**app, "id": f"web{port}", "container": {"type": "MESOS", "portMappings": [{"containerPort": 80, "hostPort": port}]}}
            for port in (31080, 31081)]
    master.check(f"echo '{json.dumps(apps)}' | mesos app deploy --wait -")
    master.wait(f"curl -sf {node.address}:31080 && curl -sf {node.address}:31081")
    node.check(f"ip={node.address}" + """
        inside() { pid=$1; shift; nsenter -n -t "$pid" "$@"; }
        set -- $(pgrep -f '^python3 -m http.server')
        other=$(inside $2 ip -4 -br address show eth0 | grep -o '10[.][0-9.]*')
        for target in $ip:31080 $ip:31081 $other:80; do inside $1 curl -sf -m 20 $target; done
        if inside $1 bash -c "</dev/tcp/$ip/22"; then exit 1; fi""")
    master.check("mesos app delete --yes --wait web31080; mesos app delete --yes --wait web31081")


def test_broken_networks_are_named_and_fixed(lab):
    machines = {name: lab.boot(name) for name in ("m1", "m2", "m3", "n4")}
    m1, m2, m3, n4 = machines.values()
    for machine in machines.values():
        machine.install(*PACKAGES)
    for machine, user, answers in (m1, m2, "--address=/#/"), (m2, m1, ""):  # The second refuses all queries, so it never counts.
        machine.check(f"dnsmasq -C /dev/null --no-resolv {answers} --bind-interfaces -a {machine.address} -x /run/outside.pid")
        user.write("/etc/resolv.conf", f"nameserver {machine.address}\n")
    output = m1.check("mesos cluster init")
    assert "probe   passed   containers reach their agent, DNS" in output
    token = re.search(r"meseta\d+-\S+", output)[0]
    for machine in m2, m3:
        assert "DNS, other machines, private networks" in machine.check("mesos cluster join " + token)

    # firewalld, with the TCP ports of the manual
    n4.check("apt-get -q install -y --no-install-recommends firewalld; systemctl start firewalld")
    n4.wait("firewall-cmd --permanent " + " ".join(f"--add-port={port}/tcp" for port in TCP_PORTS) + "; firewall-cmd --reload")
    token = re.search(r"meseta\d+-\S+", m1.check("mesos cluster token agent"))[0]
    assert "probe   failed   Containers cannot reach the node's DNS" in n4.check("mesos cluster join " + token)
    assert "firewall-cmd" in fix(machines, "bridge_blocked n4", "private_port_closed n4")
    n4.check("firewall-cmd --reload; firewall-cmd --query-port=789/udp")
    check_firewalld_zone(m1, n4)

    # Oracle Cloud's final rules on one node, ufw on another, and forwarding switched off on a third
    m2.check("""iptables -A INPUT -i lo -j ACCEPT; iptables -A INPUT -i eth0 -j ACCEPT
        iptables -A INPUT -j REJECT --reject-with icmp-host-prohibited; iptables -A FORWARD -j REJECT --reject-with icmp-host-prohibited""")
    m3.check(f"""apt-get -q install -y --no-install-recommends ufw; ufw allow {",".join(map(str, TCP_PORTS))}/tcp; ufw allow 8053/udp
        ufw deny in on mesos-bridge; ufw --force enable""")
    m1.check("echo 0 >/proc/sys/net/ipv4/ip_forward")
    commands = fix(machines, "bridge_blocked m2", "bridge_blocked m3", "private_port_closed m3")
    assert "sudo iptables" in commands and "sudo ufw" in commands
    m1.wait("grep -q 1 /proc/sys/net/ipv4/ip_forward; grep -q 'ip_forward on' /var/log/mesos/mesos-*.WARNING")

    # An uplink that drops packets of more than 1,450 bytes, and a table of nftables.
    # The agents repair a killed dnsmasq and a deleted bridge.
    m2.check("ip link delete mesos-bridge")
    subprocess.run(["ip", "link", "set", n4.link.port, "mtu", "1450"], check=True)
    m1.check("""kill -9 $(cat /var/run/mesos/dnsmasq.pid)
        nft 'table inet filter { chain input { type filter hook input priority 0; udp dport 789 drop; }
             chain forward { type filter hook forward priority 0; policy drop; }
        }'""")
    commands = fix(machines, "mtu_too_large n4", "bridge_blocked m1", "private_port_closed m1")
    assert "mtu 1450" in commands and "sudo nft" in commands
    m2.check("ip link show mesos-bridge")
    for machine in machines.values():
        machine.wait("grep 'passed.*DNS, other machines, private networks' /var/run/mesos/probe")

    # ufw without the agent's port, and a name server that has gone
    m3.check(f"""ufw allow {",".join(str(port) for port in TCP_PORTS if port != 5051)}/tcp
        ufw delete allow {",".join(map(str, TCP_PORTS))}/tcp""")
    for machine in m1, m2:
        machine.check("kill -STOP $(cat /run/outside.pid)")
    problems = {one["kind"]: one for one in wait_faults(m1, "agent_port_closed m3", "bridge_fails m2")}
    assert "name servers" in problems["bridge_fails"]["text"]
    m1.check("kill -CONT $(cat /run/outside.pid)")
    m3.check(problems["agent_port_closed"]["command"], "ann")
    wait_faults(m1)

    # A deliberate block
    n4.check("iptables -I FORWARD -j REJECT")
    [problem] = wait_faults(m1, "bridge_blocked n4")
    m1.check(re.search("`(.*)`", problem["remedy"])[1].replace("NODE", "n4"))
    n4.wait("test ! -e /var/run/mesos/probe")
    wait_faults(m1)
