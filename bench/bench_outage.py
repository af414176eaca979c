#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The README's three machines lose power in turn, the leader first. Then one loses its network for 45 s. Nomad plays the same scenes.

The machines are those of tests/machines, with systemd. Meseta gets the README's commands, and both systems keep their timeouts.
Tasks are counted as processes on the machines, so neither system's reports count. This needs root.
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shlex
import sys
import time

import programs
import rivals

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path += [str(ROOT / "tests" / "system"), str(ROOT / "tests" / "system" / "lib"), str(ROOT / "tests" / "machines")]

from lab import KUBELET_TREES, Lab, Machine, has_version_1, wait_for  # noqa: E402

NOMAD = ROOT / "build-nomad" / "bin" / "nomad"
WEB, JOB, DATABASE = 86401, 86402, 86403  # Each kind of task sleeps for its own number of seconds.
OUTAGE_S = 45
CALM_S = 5  # between the last change of the cluster and a fault

Row = dict[str, object]


def find_tasks(machines: list[Machine], kind: int) -> set[str]:
    """Returns the pids of these tasks, each with its machine."""
    found = set()
    for machine in machines:
        for path in pathlib.Path(f"/proc/{machine.pid}/root/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (path / "cmdline").read_bytes() == f"/bin/sleep\0{kind}\0".encode():
                    found.add(f"{machine.name}:{path.name}")
    return found


class Meseta:
    def __init__(self, machines: list[Machine]) -> None:
        self.machines, self.first = machines, machines[0]
        for machine in machines:
            machine.install("/srv/meseta/meseta-slurm_*.deb")
        token = re.findall(r"meseta1-\S+", self.first.check("mesos cluster init"))[0]
        for machine in machines[1:]:
            machine.check("mesos cluster join " + token)
        self.first.check("mesos user add ann")
        self.wait_whole()
        while len(set((leaders := self.find_leaders()).values())) > 1:  # The worst case is one machine that leads both groups.
            leaders["service"].check("systemctl restart mesos-marathon")
            self.wait_whole()

    def wait_whole(self) -> None:
        for flag in "", "--marathon":
            self.first.wait(f"mesos group status {flag} | grep 'survives the loss of 1'")
        self.first.wait("test $(mesos agent list | grep -cw active) = 3")
        for machine in self.machines:
            machine.wait("squeue", "ann")

    def find_leaders(self) -> dict[str, Machine]:
        rows = {group: self.first.wait(f"mesos group status {flag} | grep -E '^[0-9.:]+ +leader '")
                for group, flag in (("master", ""), ("service", "--marathon"))}
        return {group: machine for group, row in rows.items() for machine in self.machines if row.startswith(machine.address + ":")}

    def deploy(self, name: str, kind: int, **members: object) -> None:
        self.first.write("/root/app.json", json.dumps({"id": name, "args": ["/bin/sleep", str(kind)], "cpus": 0.1, "mem": 32, **members}))
        self.first.check("mesos app deploy app.json --wait")

    def start_web(self) -> None:
        self.deploy("web", WEB, instances=3)

    def stop_web(self) -> None:
        self.first.check("mesos app delete web --yes --wait")

    def submit(self, machine: Machine) -> bool:
        return machine.run("sbatch --wrap=true", "ann")[0] == 0

    def start_patient_work(self) -> Machine:
        """Starts a database and a batch job, and returns their machine."""
        self.deploy("services/db", DATABASE, role="services",
                    container={"type": "MESOS", "volumes": [{"containerPath": "data", "persistent": {"size": 10}}]})
        host = next(machine for machine in self.machines if find_tasks([machine], DATABASE))
        host.check(f"sbatch --nodelist={host.address} --wrap='/bin/sleep {JOB}'", "ann")
        return host


class Nomad:
    """Each machine runs one agent that is a server and a client. It has neither TLS nor ACLs."""

    def __init__(self, machines: list[Machine]) -> None:
        self.machines, self.first = machines, machines[0]
        addresses = [machine.address for machine in machines]
        for machine in machines:
            client = {"enabled": True, "servers": addresses, "network_interface": "eth0", "cpu_total_compute": 2 * rivals.MHZ,
                      "cpu_disable_dmidecode": True,
                      "options": {"fingerprint.allowlist": rivals.FINGERPRINTERS, "driver.allowlist": "raw_exec"}}
            machine.write("/etc/nomad.json", json.dumps({
                "data_dir": "/var/lib/nomad", "advertise": dict.fromkeys(("http", "rpc", "serf"), machine.address),
                "disable_update_check": True, "disable_anonymous_signature": True,
                "consul": {"address": "unix:///none", "auto_advertise": False, "server_auto_join": False, "client_auto_join": False},
                "server": {"enabled": True, "bootstrap_expect": 3, "server_join": {"retry_join": addresses, "retry_interval": "1s"}},
                "client": client, "plugin": {"raw_exec": {"config": {"enabled": True}}}}))
            machine.write("/etc/systemd/system/nomad.service", "[Service]\nExecStart=/usr/bin/nomad agent -config=/etc/nomad.json\n"
                          "KillMode=process\nRestart=on-failure\n[Install]\nWantedBy=multi-user.target\n")
            machine.put(str(NOMAD), "/usr/bin/nomad")
            machine.check("systemctl enable --now nomad")
        self.wait_whole()

    @staticmethod
    def curl(path: str, *words: str) -> str:
        return shlex.join(["curl", "-fsS", *words, "http://127.0.0.1:4646/v1/" + path])

    def post(self, name: str, kind: str, command: list[str], count: int = 1) -> str:
        group = {"Count": count, "Spreads": [{"Attribute": "${node.unique.id}", "Weight": 100}]}
        return self.curl("jobs", "-d", json.dumps(rivals.make_job(name, kind, command, 0.1, group)))

    def wait_whole(self) -> None:
        self.first.wait(self.curl("operator/autopilot/health") + """ | grep '"FailureTolerance":1'""")
        self.first.wait(f"""test $({self.curl("nodes")} | grep -o '"Status":"ready"' | wc -l) = 3""")
        for machine in self.machines:
            machine.wait(self.curl("jobs"), "ann")

    def find_leaders(self) -> dict[str, Machine]:
        address = json.loads(self.first.wait(self.curl("status/leader")))
        return {"server": next(machine for machine in self.machines if address.startswith(machine.address + ":"))}

    def start_web(self) -> None:
        self.first.check(self.post("web", "service", ["/bin/sleep", str(WEB)], 3))
        self.first.wait(self.curl("job/web/deployment") + """ | grep '"Status":"successful"'""")

    def stop_web(self) -> None:
        self.first.check(self.curl("job/web?purge=true", "-X", "DELETE"))

    def submit(self, machine: Machine) -> bool:
        return machine.run(self.post(f"job-{time.monotonic_ns()}", "batch", ["/bin/true"]), "ann")[0] == 0

    def start_patient_work(self) -> Machine:
        self.first.check(self.post("long", "batch", ["/bin/sleep", str(JOB)]))
        return wait_for(lambda: [machine for machine in self.machines if find_tasks([machine], JOB)], "the job")[0]


def start_web(cluster: Meseta | Nomad) -> None:
    cluster.start_web()
    wait_for(lambda: all(find_tasks([machine], WEB) for machine in cluster.machines), "an instance on each machine")
    for machine in cluster.machines:
        machine.check("sync -f /")
    time.sleep(CALM_S)


def time_submission(cluster: Meseta | Nomad, machine: Machine, began: float) -> Row:
    for refusals in range(600):
        if cluster.submit(machine):
            return {"submission_s": round(time.monotonic() - began, 1), "refusals": refusals}
        time.sleep(0.2)
    raise RuntimeError("no job is accepted")


def cut_power(cluster: Meseta | Nomad, spared: list[Machine], limit_s: int) -> Row:
    """Takes its victim from `spared`: a leader, if one is left there."""
    start_web(cluster)
    leaders = cluster.find_leaders()
    victim = max(spared, key=list(leaders.values()).count)
    spared.remove(victim)
    others = [machine for machine in cluster.machines if machine is not victim]
    row: Row = {"machine": victim.name, "led": [group for group, machine in leaders.items() if machine is victim], "whole_s": None}
    began = time.monotonic()
    victim.link.run("link set eth0 down")  # For the others this is the moment of the cut.
    with concurrent.futures.ThreadPoolExecutor() as pool:
        submission = pool.submit(time_submission, cluster, others[0], began)
        victim.cut_power()
        while row["whole_s"] is None and time.monotonic() - began < limit_s:
            time.sleep(0.1)
            if len(find_tasks(others, WEB)) == 3:
                row["whole_s"] = round(time.monotonic() - began, 1)
        row |= submission.result()
    victim.start()
    cluster.wait_whole()
    cluster.stop_web()
    wait_for(lambda: not find_tasks(cluster.machines, WEB), "the end of the instances")
    return row


def cut_network(cluster: Meseta | Nomad, lab: Lab) -> Row:
    machines, victim = cluster.machines, cluster.start_patient_work()
    job = wait_for(lambda: find_tasks(machines, JOB), "the job")
    start_web(cluster)
    seen: dict[int, set[str]] = {JOB: set(), DATABASE: set(), WEB: set()}

    def watch(seconds: int) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for kind, tasks in seen.items():
                tasks.update(find_tasks(machines, kind))
            time.sleep(0.25)

    led = [group for group, machine in cluster.find_leaders().items() if machine is victim]
    lab.network.split([victim.link])
    watch(OUTAGE_S)
    lab.network.heal()
    cluster.wait_whole()
    wait_for(lambda: len(find_tasks(machines, WEB)) == 3, "the end of the surplus")
    watch(CALM_S)
    return {"led": led, "job_survived": job <= find_tasks(machines, JOB), "job_starts": len(seen[JOB]),
            "database_starts": len(seen[DATABASE]) or None, "stand_ins": len(seen[WEB]) - 3}


def measure(name: str, options: argparse.Namespace) -> list[Row]:
    rows = []
    with Lab() as lab:
        is_version_1 = has_version_1(KUBELET_TREES)  # Nomad needs the controllers, wherever the host has them.
        machines = [lab.boot(f"m{number}", cgroups=1 if is_version_1 else 2, has_cpuset=is_version_1) for number in (1, 2, 3)]
        cluster = Meseta(machines) if name == "Meseta" else Nomad(machines)
        spared = list(machines)
        for scene in ["power"] * (1 if options.quick else options.cuts) + ["network"] * (not options.quick):
            row = cut_power(cluster, spared, options.limit) if scene == "power" else cut_network(cluster, lab)
            print(f"{name:7} {scene:8}", ", ".join(f"{key} {value}" for key, value in row.items()), flush=True)
            rows.append({"scene": scene, **row})
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=["Meseta", "Nomad"])
    parser.add_argument("--quick", action="store_true", help="only the leader's power cut")
    parser.add_argument("--cuts", type=int, choices=range(4), default=3, help="how many machines lose power")
    parser.add_argument("--limit", type=int, default=90, help="seconds to wait for a whole app; whole_s is None after that")
    parser.add_argument("--json", type=pathlib.Path)
    options = parser.parse_args()
    if os.geteuid() != 0:
        raise RuntimeError("this benchmark needs root")
    os.environ.setdefault("MANUAL", "none")  # The packages need no manual, whose build takes long.
    names = [options.only] if options.only else ["Meseta", "Nomad"]
    if "Nomad" in names and not NOMAD.exists():
        print("Nomad is not here. `make bench` fetches it where micromamba is installed.")
        names.remove("Nomad")
    figures = {name: measure(name, options) for name in names}
    if options.json:
        options.json.write_text(json.dumps({"figures": figures}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
