# SPDX-License-Identifier: Apache-2.0
"""Generates Compose files from a grammar, and compares two programs' models of a file.

In the grammar, a tuple offers alternatives, a list stands for some of its items, and a dict for some of its members. A member whose
name ends with "!" is always there, and `Whole` is taken as it is. No value is a default, so each must have an effect.
"""

import dataclasses
import random
from collections.abc import Iterator
from typing import Any


@dataclasses.dataclass
class Whole:
    value: Any


FILES = {".env": "TAG=7\nEMPTY=\nSIZE=64m\nINHERITED=from env\n", "a.env": "A=1\nFILED='x y' # note\n", "b.env": "B=${TAG}\n",
         "key.txt": "key\n", "site/index.html": "hello\n", "labels.txt": "team=shop\n"}
DURATIONS = "7s", "1m30s", "2500ms", "1.5m"
SIZES = "100m", "1.5g", "200MB", 300000000, "${SIZE}"
PAIRS = ["a=1", "b=x=y", "c="], {"a": (2, "two"), "d": (True, "${TAG:-0}", "${EMPTY:-none}", "$$TAG")}
COMMANDS = "run --fast", "sh -c 'echo \"a b\"'", Whole(["run", "$TAG", ""]), Whole([])
GPUS = [{"count!": (1, "2"), "capabilities!": (["gpu"], ["compute", "utility"])}]
UPDATE = {"delay": DURATIONS, "failure_action": ("continue", "rollback"), "max_failure_ratio": 0.5, "monitor": DURATIONS,
          "order": ("start-first", "stop-first"), "parallelism": 2}
MOUNT = {"read_only": True, "consistency": "cached", "volume": {"nocopy": True, "subpath": "sub/dir", "labels": PAIRS},
         "bind": {"create_host_path": False, "selinux": "z"}, "tmpfs": {"size": SIZES, "mode": 0o700}}


def grants(first: str, second: str) -> list[Any]:
    return [first, {"source!": second, "target": "/etc/" + second, "mode": ("0440", 0o400), "uid": "70", "gid": "70"}]


ACCEPTED = {
    "annotations": PAIRS, "attach": True, "blkio_config": {"weight": 300},
    "build": (".", {"context": "./site", "dockerfile": "Other", "args": PAIRS, "labels": PAIRS}),
    "cap_add": ["CHOWN", "KILL"], "cap_drop": ["ALL", "NET_RAW"], "command": COMMANDS, "configs": grants("inline", "filed"),
    "container_name": "box", "cpu_shares": 512, "cpus": (0.5, "1.5"),
    "depends_on": (["db", "cache"], {"db": {"condition!": ("service_healthy", "service_completed_successfully"), "restart": True},
                                     "tool": Whole({"condition": "service_started", "required": False})}),
    "deploy": {
        "endpoint_mode": "dnsrr", "labels": (["e=1"], {"f": 2}), "mode": "global", "replicas": (0, 3),
        "placement": {"constraints": ["node.hostname == n1", "node.labels.disk!=hdd"], "max_replicas_per_node": 2,
                      "preferences": [{"spread": "node.labels.rack"}]},
        "resources": {"limits": {"cpus": ("0.5", 2), "memory": SIZES[:3], "pids": 100},
                      "reservations": {"cpus": "0.25", "memory": "50m", "devices": GPUS}},
        "restart_policy": {"condition": ("none", "on-failure"), "delay": DURATIONS, "max_attempts": 4, "window": DURATIONS},
        "rollback_config": UPDATE, "update_config": UPDATE},
    "develop": Whole({"watch": [{"path": "/src", "action": "rebuild"}]}), "entrypoint": COMMANDS,
    "env_file": ("a.env", ["a.env", {"path!": "b.env", "format": "raw"}, Whole({"path": "none.env", "required": False})]),
    "environment": (["A=2", "UNSET", "INHERITED", "C=", "D=a=b"],
                    {"A": (3, 1.5, False), "UNSET": None, "INHERITED": None, "E": "${NONE-e}"}),
    "expose": [3000, "4000/udp"], "gpus": GPUS,
    "healthcheck": {"test": ("curl -f localhost", Whole(["CMD", "check", "-q"]), Whole(["CMD-SHELL", "a || b"]), Whole(["NONE"])),
                    "disable": True, "interval": DURATIONS, "retries": 5,
                    "start_interval": "2s", "start_period": "5m", "timeout": DURATIONS},
    "hostname": "host", "init": (True, "true"), "isolation": "process", "labels": PAIRS, "links": ["db", "cache:redis"],
    "logging": {"driver": "local", "options": {"max-size": "1m"}}, "mem_limit": SIZES, "mem_reservation": "50m", "mem_swappiness": 10,
    "memswap_limit": SIZES,
    "networks": (["front", "back"],
                 {"front": None, "back": {"aliases": ["one", "two"], "driver_opts": {"a": "b"}, "gw_priority": 1, "priority": 2}}),
    "oom_score_adj": 100, "pids_limit": 100, "platform": "linux/amd64",
    "ports": ["8080:80", 3000, "53:53/udp", "127.0.0.1:81:81", "[::1]:82:82", "90-91:70-71", "${TAG}000:7",
              {"target!": 84, "published": (8084, "8084"), "host_ip": "127.0.0.1", "protocol": "udp", "mode": "host", "name": "web",
               "app_protocol": "http"}],
    "pull_policy": ("always", "daily"), "pull_refresh_after": "1h", "read_only": True, "restart": ("no", "on-failure", "on-failure:2"),
    "scale": (0, 3), "secrets": grants("stored", "key"), "security_opt": ["no-new-privileges:true", "label=disable"], "shm_size": SIZES,
    "stdin_open": True, "stop_grace_period": DURATIONS, "stop_signal": "SIGQUIT", "storage_opt": {"size": "1G"},
    "tmpfs": ("/tmp", ["/run:size=10m", "/cache:mode=700"]), "tty": True,
    "ulimits": {"nofile": (2048, Whole({"soft": 1024, "hard": 4096})), "nproc": 100}, "user": ("70:70", "nobody"),
    "volumes": ["data:/data", "logs:/logs:ro", "data:/empty:nocopy", "/anonymous", "./site:/site:ro", "./new:/new/", "./key.txt:/key:ro,z",
                {"type!": "volume", "source!": "data", "target!": "/a", **MOUNT}, {"type!": "tmpfs", "target!": "/b", **MOUNT},
                {"type!": "bind", "source!": ("./site", "./new"), "target!": "/c", **MOUNT}],
    "working_dir": "/srv", "x-backup": "sync", "x-once": True, "x-secrets": (["TOKEN"], {"KEY": "api_key"}), "x-stand-in": False,
    "x-cron": ("0 3 * * *", {"cron!": "0 4 * * 1", "timezone": "Europe/Lisbon"}),
    "x-ingress": ("a.example.org:81/api", {"host!": "b.example.org", "port": 82, "path": "/b", "sticky": True, "timeout": DURATIONS,
                                           "tls": False, "certificate": "own"},
                  Whole({"host": "c.example.org", "redirect": "a.example.org"})),
}
REFUSED = {
    "cgroup": "host", "cgroup_parent": "parent", "cpu_count": 2, "cpu_percent": 50, "cpu_period": 1000, "cpu_quota": 1000,
    "cpu_rt_period": 1000, "cpu_rt_runtime": 500, "cpuset": "0-1", "credential_spec": {"file": "spec.json"},
    "deploy": {"mode": "replicated-job", "resources": {"reservations": {
        "generic_resources": Whole([{"discrete_resource_spec": {"kind": "fpga"}}]),
        "devices": [{"capabilities!": ["gpu"], "device_ids": ["0"], "options": {"a": "b"}, "driver!": "amd"}]}}},
    "device_cgroup_rules": ["c 1:3 mr"], "devices": ["/dev/a", "/dev/b:/dev/c:r"], "dns": ("10.0.0.1", ["10.0.0.2"]),
    "dns_opt": ["ndots:2"], "dns_search": ("example.org", ["example.com"]), "domainname": "example.org", "external_links": ["other:alias"],
    "extra_hosts": (["a:10.0.0.1", "b=[::1]"], {"c": "10.0.0.3"}), "gpus": [{"count!": 1, "capabilities!": ["tpu"]}],
    "group_add": ["video"], "ipc": ("host", "service:db"), "label_file": "labels.txt",
    "mac_address": "02:00:00:00:00:01", "models": ["llm"], "network_mode": ("host", "service:db"),
    "networks": {"back": {"interface_name": "eth9", "ipv4_address": "10.0.0.4", "ipv6_address": "fd00::4",
                          "link_local_ips": ["169.254.0.4"], "mac_address": "02:00:00:00:00:02"}},
    "oom_kill_disable": True, "pid": "host", "ports": ["10.0.0.1:85:85", "86:86/sctp"], "post_start": [{"command": ["run"]}],
    "pre_start": [{"command": ["run"]}], "pre_stop": [{"command": ["run"]}], "privileged": True, "provider": {"type": "cloud"},
    "pull_policy": "never", "runtime": "kata", "security_opt": ["seccomp=unconfined"], "sysctls": PAIRS, "ulimits": {"memlock": -1},
    "use_api_socket": True, "userns_mode": "host", "uts": "host", "volumes_from": ["db", "cache:ro"],
    "volumes": ["/var/run/docker.sock:/var/run/docker.sock",
                {"type!": "image", "source!": "box", "target!": "/d", "image": {"subpath": "e"}},
                {"type!": "bind", "source!": "./site", "target!": "/e", "bind!": {"propagation": "shared", "recursive": "readonly"}}],
}
CONTENT = {"labels": PAIRS, "name": "named"}
TOP = {
    "networks!": {"front!": (None, {"external!": True, "name": "public"}),
                  "back!": {"attachable": True, "driver_opts": {"mtu": "1400"}, "internal": True, "labels": PAIRS, "name": "inner",
                            "ipam": {"config": [{"subnet": "10.0.0.0/24"}]}}},
    "volumes!": {"data!": (None, {"labels": PAIRS, "name": "shared", "x-size": SIZES}), "logs!": {"external": True, "x-size": "2g"}},
    "secrets!": {"stored!": {"external!": True, "name": "other"}, "key!": ({"file!": "key.txt", **CONTENT}, {"environment!": "TAG"})},
    "configs!": {"inline!": {"content!": "tag ${TAG}", **CONTENT}, "filed!": {"file!": "./key.txt"}},
}
REFUSED_TOP = {
    "networks": {"back": {"driver": "macvlan", "enable_ipv4": False, "enable_ipv6": True}},
    "volumes": {"data": {"driver": "nfs", "driver_opts": {"type": "nfs"}}},
    "secrets": {"key": {"file!": "key.txt", "driver!": "vault", "driver_opts": {"a": "b"}, "template_driver": "golang"}},
}
OTHERS = {"db": {"image": "db"}, "cache": {"image": "cache", "profiles": ["", "full"]}, "tool": {"image": "tool", "profiles": ["debug"]}}


def generate(rng: random.Random, rule: Any, share: float = 0.4) -> Any:
    """`share` is the chance of each member or item of `rule` itself. At least one is taken."""
    if isinstance(rule, tuple):
        return generate(rng, rng.choice(rule), share)
    if isinstance(rule, list):
        return [generate(rng, item) for item in [item for item in rule if rng.random() < share] or [rng.choice(rule)]]
    if isinstance(rule, dict):
        names = [name for name in rule if name.endswith("!") or rng.random() < share] or [rng.choice(list(rule))]
        return {name.removesuffix("!"): generate(rng, rule[name]) for name in names}
    return rule.value if isinstance(rule, Whole) else rule


def list_names(rule: Any) -> set[str]:
    if isinstance(rule, Whole):
        return list_names(rule.value)
    if isinstance(rule, dict):
        return {name.removesuffix("!") for name in rule} | list_names(list(rule.values()))
    return {name for item in rule for name in list_names(item)} if isinstance(rule, list | tuple) else set()


def simplify(value: Any, key: str = "") -> Any:
    """Drops extensions, and the empty values that Docker prints or omits without a meaning."""
    if isinstance(value, list):
        return sorted(value) if key == "extra_hosts" else [simplify(item) for item in value]
    if not isinstance(value, dict) or key == "environment":
        return value
    members = {name: simplify(inner, name) for name, inner in value.items() if not name.startswith("x-") and name != "env_file"}
    if key in ("networks", "labels"):
        return {name: inner or None for name, inner in members.items()}
    return {name: inner for name, inner in members.items()
            if inner or (inner is not None and name in ("command", "entrypoint", "replicas", "scale", "create_host_path"))}


def compare(ours: Any, theirs: Any, path: str = "") -> Iterator[str]:
    if isinstance(ours, dict) and isinstance(theirs, dict):
        for key in sorted({*ours, *theirs}):
            yield from compare(ours.get(key, ...), theirs.get(key, ...), f"{path}/{key}")
    elif ours != theirs:
        yield f"{path}: {ours!r:.300}, but Docker has {theirs!r:.300}"
