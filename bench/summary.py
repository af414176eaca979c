# SPDX-License-Identifier: Apache-2.0
"""The main figures of the benchmarks, with their targets: a table, and the same as JSON."""

import json
import os
import pathlib
import platform
import re
import time

import programs

# A row is what, what Apache Mesos needs (measured on such a machine), and its figures. A figure is a name, the benchmark
# that has it, how it is got from its document, the target, and whether more is better. Growth is the exponent e of
# N^e over at least four sizes; None where there are no sizes. A target is a ratio within one run, or 0 for what must not
# happen (README.md). Times, rates and sizes have None.


def figure(key):
    return lambda document: document.get("figures", {}).get(key)


def key(name):
    return lambda document: document.get(name)


def restart_growth(document):
    return exponent(document.get("restart", []), "agents", "agents_back_seconds")


def exponent(rows, x, y):
    rows = [r for r in rows if r.get(x) and r.get(y)]
    if len(rows) < 4:
        return None
    value = programs.exponent([(r[x], r[y]) for r in rows])
    return None if value is None else round(value, 2)


def turn_growth(document):
    return exponent(document.get("turn_rounds", []), "agents", "p50_ms")


def worst_share(document):
    """How far the share of a greedy framework was from its ideal one, at the worst size, in per cent."""
    rows = document.get("turn_rounds", [])
    return max((r["fairness"]["max_deviation_percent"] for r in rows if r.get("fairness")), default=None)


ROWS = [
    ("this machine: compare figures only with those of one like it", "", [
        ("a system call that does nothing, ns", "machine", figure("call_ns"), None, False),
        ("a page fault, ns", "machine", figure("fault_ns"), None, False),
        ("a line of 16 MiB of memory, ns", "machine", figure("memory_ns"), None, False),
        ("sh -c true, ms of CPU", "machine", figure("program_ms"), None, False)]),
    ("agents held, 10 tasks each, with heartbeats answered throughout", "10,000 tried", [
        ("sharing connections", "swarm", figure("agents_shared_connections"), None, True),
        ("a connection each", "swarm", figure("agents_own_connections"), None, True),
        ("tasks on them that all finished", "swarm", figure("tasks_finished"), None, True),
        ("growth of the CPU to hold them", "swarm", key("cpu_exponent"), None, False)]),
    ("memory of the master", "18.6 kB, 4.1 kB", [
        ("per idle agent, bytes", "swarm", figure("bytes_per_agent"), None, False),
        ("per task, bytes", "swarm", figure("bytes_per_task"), None, False),
        ("growth", "swarm", key("memory_exponent"), None, False)]),
    ("a task's whole life through the master", "2 ms of CPU", [
        ("tasks per second, end to end, at the slowest size", "swarm", figure("tasks_per_second"), None, True),
        ("growth of a task's CPU with agents", "swarm", key("rate_cpu_exponent"), None, False)]),
    ("a scheduler on the JVM", "", [
        ("CPU per task, to that of the same one in C", "jvm", figure("cpu_ratio"), 2, False)]),
    ("slot turn-round", "0.9 s", [
        ("p50, ms", "swarm", figure("turn_round_p50_ms"), None, False),
        ("p99, ms", "swarm", figure("turn_round_p99_ms"), None, False),
        ("growth of p50 with agents", "swarm", turn_growth, None, False)]),
    ("allocation cycle, 10,000 agents × 200 frameworks", "380–570 ms", [
        ("ms", "allocator", figure("cycle_10000_200_ms"), None, False)]),
    ("the same, 20,000 × 2,000; empty; growth", "3.8 s; 13.7 s; N^1.8", [
        ("ms", "allocator", figure("cycle_20000_2000_ms"), None, False),
        ("empty cycle, 20,000 × 2,000, ms", "allocator", figure("empty_ms"), None, False),
        ("empty cycle, 3,000 quota roles, ms", "allocator", figure("empty_quotas_ms"), None, False),
        ("growth of CPU, 2,500–20,000 agents", "allocator", figure("growth_small"), 1.05, False),
        ("growth of CPU, 30,000–100,000 agents", "allocator", figure("growth_large"), 1.05, False),
        ("growth of CPU with agents alone, 200 frameworks", "allocator", figure("growth_agents"), 1.05, False),
        ("growth of instructions", "allocator", figure("growth_instructions"), 1.05, False),
        ("a framework comes, ms", "allocator", figure("add_framework_ms"), None, False),
        ("a framework goes, ms", "allocator", figure("remove_framework_ms"), None, False),
        ("all frameworks revive, ms", "allocator", figure("revive_ms"), None, False)]),
    ("failover: CPU per task reregistered, µs", "26 µs", [
        ("5 tasks on each agent, a connection each", "failover", figure("failover_us_per_task"), None, False),
        ("    of it the kernel's", "failover", figure("failover_kernel_us_per_task"), None, False),
        ("growth of it", "failover", figure("failover_cpu_exponent"), 1.0, False),
        ("10 tasks on each agent, a connection each", "failover", figure("failover_us_per_task_cluster"), None, False),
        ("    of it the kernel's", "failover", figure("failover_kernel_us_per_task_cluster"), None, False),
        ("growth of these", "failover", figure("failover_cpu_exponent_cluster"), 1.0, False),
        ("20,000 agents with 10 tasks each, 2,000 frameworks", "failover", figure("failover_us_per_task_many"), None, False),
        ("growth of this", "failover", figure("failover_cpu_exponent_many"), 1.0, False),
        ("Mesos' own benchmark: 5 × 20 tasks on each agent", "failover", figure("failover_us_per_task_mesos"), None, False),
        ("growth of that", "failover", figure("failover_cpu_exponent_mesos"), 1.0, False),
        ("Mesos' own benchmark: 5 tasks on each agent", "failover", figure("failover_us_per_task_mesos5"), None, False),
        ("growth of this one", "failover", figure("failover_cpu_exponent_mesos5"), 1.0, False)]),
    ("master killed and started again → its agent is back", "73.5 s", [
        ("s", "failover", figure("restart_to_agents_back_seconds"), None, False),
        ("growth with agents", "failover", restart_growth, None, False)]),
    ("the leader of three masters is killed", "", [
        ("a new leader serves, s", "group", figure("group_leader_seconds"), None, False),
        ("    with ZooKeeper", "group", figure("zookeeper_leader_seconds"), None, False),
        ("its agents are back after another, s", "group", figure("group_agents_seconds"), None, False),
        ("a write of the cluster state, relative to ZooKeeper", "group", figure("write_ratio"), 1, False)]),
    ("a master with a tenth of the CPU time that it needs", "", [
        ("agents lost", "starved", key("agents_lost"), 0, False),
        ("tasks lost", "starved", key("tasks_lost"), 0, False),
        ("recovered after, s", "starved", key("seconds_until_well"), None, False)]),
    ("full /state; /health while it is polled", "14 µs per task", [
        ("µs per task", "swarm", figure("state_us_per_task"), None, False),
        ("of the first one in a while", "swarm", figure("state_first_us_per_task"), None, False),
        ("/health p99, polled by five, ratio", "swarm", figure("health_ratio"), 1.1, False),
        ("/health while the worst endpoint is asked for, ms", "swarm", figure("stall_ms"), None, False),
        ("growth", "swarm", key("state_exponent"), None, False)]),
    ("longest turn with 200,000 tasks of one framework, 9,000 machines in maintenance", "", [
        ("ms", "turns", figure("turn_ms"), None, False),
        ("of an agent with 10,000 tasks, ms", "turns", figure("agent_turn_ms"), None, False)]),
    ("a command task from ACCEPT to TASK_RUNNING", "125 ms", [
        ("p50, ms", "tasks", figure("accept_to_running_p50_ms"), None, False)]),
    ("command tasks on one real agent, cgroup limits", "8.7/s; 225 ms", [
        ("per second", "tasks", figure("tasks_per_second"), None, True),
        ("CPU of each, ms", "tasks", figure("cpu_ms_per_task"), None, False),
        ("CPU of each with checkpoint, on disk, ms", "tasks", figure("checkpoint_cpu_ms_per_task"), None, False),
        ("the same, one at a time, ms", "tasks", figure("checkpoint_alone_cpu_ms_per_task"), None, False)]),
    ("a driver on the old wire", "", [
        ("the master's CPU per task, to that over HTTP", "old_wire", figure("ratio"), 2, False)]),
    ("Spark's jobs, to the time on its standalone cluster", "", [
        ("pi", "spark", figure("pi_ratio"), 1, False),
        ("word count and join", "spark", figure("words_ratio"), 1, False),
        ("first command after the subscription, ms", "spark", figure("first_command_ms"), None, False)]),
    ("an MPI program by mesos-mpirun takes longer than by mpiexec, %", "", [
        ("MPICH", "mpi", figure("mpich_one_agent_percent"), 3, False),
        ("Open MPI", "mpi", figure("openmpi_one_agent_percent"), 3, False)]),
    ("words counted on YARN of the catalogue take longer than on the same servers by hand, %", "", [
        ("in large files", "hadoop", figure("large_percent"), 3, False),
        ("in many small ones", "hadoop", figure("small_percent"), 3, False)]),
    ("pods, a Hadoop job and batch arrays on one pool, against the pool split in three", "", [
        ("all done sooner, with tuned Java, %", "sharing", figure("sooner_percent"), 25, True),
        ("of the shared pool used, %", "sharing", figure("shared_used_percent"), None, True),
        ("of the split one, %", "sharing", figure("split_used_percent"), None, True)]),
    ("TLS", "", [
        ("CPU of a new connection, ms", "tls", figure("connection_ms"), None, False),
        ("tasks per second, to those without it, ratio", "tls", figure("rate_ratio"), None, True),
        ("the same by the master's CPU alone", "tls", figure("master_ratio"), 0.8, True),
        ("tasks per second, with passwords and 200 rules too, ratio", "tls", figure("guarded_rate_ratio"), 0.8, True),
        ("/state for who sees a tenth, CPU to that of all", "tls", figure("state_ratio"), 1, False)]),
    ("an app on a cluster full of scavenger jobs", "", [
        ("the longest wait beyond their grace period, s", "preempt", figure("longest_s"), None, False)]),
    ("apps and arrays on 10,000 nodes, to 1,000 nodes", "", [
        ("CPU per instance, ratio", "large", figure("instance_ratio"), 2, False),
        ("CPU per array task, ratio", "large", figure("task_ratio"), 1.5, False),
        ("the longest turn, ms", "large", figure("longest_turn_ms"), None, False),
        ("one app of 100,000 instances, time to that of 10,000", "large", figure("one_app_ratio"), 12, False)]),
    ("a member at all her limits", "", [
        ("the longest turn of a daemon, ms", "limits", figure("longest_turn_ms"), None, False),
        ("failed requests for another member's site", "limits", figure("failed_requests"), 0, False)]),
    ("a secure cluster", "", [
        ("command tasks per second, to those of an open one, ratio", "secure", figure("rate_ratio"), 0.8, True),
        ("a volume's move, to tar over ssh, time", "volumes", figure("time_ratio"), 1.3, False),
        ("leader's CPU per node at a restart, in bare handshakes", "nodes", figure("restart_handshakes"), 1.5, False),
        ("the same at a failover", "nodes", figure("failover_handshakes"), 1.5, False),
        ("leader's memory per node after a restart, kB", "nodes", figure("restart_kb"), None, False),
        ("the same after a failover, kB", "nodes", figure("failover_kb"), None, False)]),
    *((f"a stack of {count} services, time to that of Docker Compose", "", [
        (name, "releases", figure(f"{step}_{count}_ratio"), target, False) for name, step, target in (
            ("first deploy, with 3 s added to Compose", "first", 1),
            ("deploy without a change", "unchanged", 0.5),
            ("one variable changes, with 3 s added", "variable", 1),
            ("restart, with 3 s added", "restart", 1),
            ("one-off command", "run", 0.5),
            ("delete", "delete", 0.5))]) for count in (2, 20)),
    ("a backup", "", [
        ("the pause of a volume's task, to the time of cp", "backup", figure("pause_ratio"), 0.1, False)]),
    ("a private network", "", [
        ("throughput, to that of a bare VXLAN link", "network", figure("bare_ratio"), 0.9, True),
        ("messages for a move to other projects' nodes", "endpoints", figure("other_messages"), 0, False)]),
    ("mesos status with 10,000 agents", "", [
        ("the longest answer, ms", "status", key("longest_ms"), None, False)]),
    ("tasks in an image that is there", "", [
        ("more from ACCEPT to TASK_RUNNING, p50, ms", "tasks", figure("image_start_ms"), None, False),
        ("per second", "tasks", figure("image_tasks_per_second"), None, True)]),
    ("a container with the runtime oci", "", [
        ("start, times as fast as docker run", "images", figure("docker_start_ratio"), 5, True),
        ("start, times as fast as podman run", "images", figure("podman_start_ratio"), 5, True),
        ("memory beside its program, MB", "images", figure("container_mb"), None, False)]),
    ("an image of 500 MB, pulled and unpacked", "", [
        ("time, to that of skopeo and umoci", "images", figure("pull_ratio"), 1, False)]),
    ("services on 100 agents", "fell over at 25,000", [
        ("10,000 instances run, s", "services", figure("start_seconds"), None, False),
        ("one replaced, p50, ms", "services", figure("replaced_p50_ms"), None, False),
        ("memory per instance, bytes", "services", figure("bytes_per_instance"), None, False),
        ("subscribed again after kill -9, s", "services", figure("restart_seconds"), None, False),
        ("GET /v2/apps of 5,000 apps, ms", "services", figure("apps_ms"), None, False)]),
    ("a queue of 100,000 jobs of 1,000 users", "", [
        ("a round, ms", "round", lambda document: document.get("alike", {}).get("round_ms"), None, False),
        ("a round in which a plan refuses them, ms", "round", lambda document: document.get("plan", {}).get("round_ms"), None, False),
        ("the worst round of all scenes, ms", "round",
         lambda document: max((one["worst_ms"] for one in document.values() if isinstance(one, dict) and "worst_ms" in one),
                              default=None), None, False)]),
    ("cold start to serving; idle memory", "70 ms; 74 MiB each", [
        ("start of the master, ms", "tasks", figure("master_start_ms"), None, False),
        ("start of the agent, ms", "tasks", figure("agent_start_ms"), None, False),
        ("memory of the master, MiB", "tasks", figure("master_idle_mib"), None, False),
        ("memory of the agent, MiB", "tasks", figure("agent_idle_mib"), None, False)]),
    ("fairness under mesos-swarm", "", [
        ("worst share is off its ideal by, %", "swarm", worst_share, None, False)]),
]


def load(results):
    documents = {}
    for path in pathlib.Path(results).glob("*.json"):
        try:
            document = json.loads(path.read_text(encoding="utf-8"))
        except ValueError:
            continue
        if isinstance(document, dict) and path.stem != "summary":
            documents[path.stem] = document
    return documents


def stamp(path, quick):
    """Notes in a benchmark's document when it was written, and how: the table shows former ones as such."""
    path = pathlib.Path(path)
    if path.exists():
        document = json.loads(path.read_text(encoding="utf-8"))
        document["run"] = {"at": time.strftime("%Y-%m-%d %H:%M:%S"), "quick": quick}
        path.write_text(json.dumps(document, indent=2) + "\n", encoding="utf-8")


def text_of(value):
    if value is None:
        return "not measured"
    if isinstance(value, int) or abs(value) >= 1000:
        return f"{value:,.0f}"
    return f"{value:.2g}" if abs(value) < 0.1 else f"{value:,.2f}"


def verdict_of(value, target, more):
    if target is None or value is None:
        return ""
    return "met" if (value >= target if more else value <= target) else "NOT MET"


def collect(results, names):
    """Rows as they stand in the table, and in the JSON. Figures of benchmarks that are not among the names are of an
    earlier run, and say of which."""
    documents = load(results)
    rows = []
    for what, mesos, figures in ROWS:
        for name, bench, get, target, more in figures:
            document = documents.get(bench, {})
            value, run = get(document), document.get("run", {})
            former = None
            if value is not None and bench not in names:
                former = run.get("at", "an unknown time") + (", quick" if run.get("quick") else "")
            rows.append({"what": what, "figure": name, "measured": value, "target": target, "more_is_better": more,
                         "apache_mesos": mesos, "verdict": verdict_of(value, target, more),
                         "of_an_earlier_run": former})
    return rows


def machine():
    """What the figures are of, as a reader needs it to compare them."""
    model = re.search(r"^model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text(encoding="utf-8"), re.MULTILINE)
    return f"{model[1] if model else platform.machine()}, {os.cpu_count()} processors, Linux {platform.release()}"


def show(rows):
    print(f"\n{machine()}\n\n{'benchmark, and its figures':56}{'measured':>14}{'target':>12}{'':10}  Apache Mesos")
    last = None
    for row in rows:
        if row["what"] != last:
            last = row["what"]
            print(f"{last:92}  {row['apache_mesos']}")
        growth = row["figure"].startswith("growth") and row["measured"] is not None
        bound = "" if row["target"] is None else ("≥ " if row["more_is_better"] else "≤ ") + \
            ("N^" if row["figure"].startswith("growth") else "") + text_of(row["target"])
        print(f"    {row['figure']:52}{('N^' if growth else '') + text_of(row['measured']):>14}{bound:>12}"
              f"{row['verdict']:>10}" + (f"  (as of {row['of_an_earlier_run']})" if row["of_an_earlier_run"] else ""))
    missed = sum(row["verdict"] == "NOT MET" for row in rows)
    absent = sum(row["measured"] is None for row in rows)
    print(f"\n{sum(row['verdict'] == 'met' for row in rows)} figures meet their targets, {missed} do not, "
          f"{absent} were not measured; {sum(row['of_an_earlier_run'] is not None for row in rows)} are of an earlier run")


def write(results, seconds, quick):
    """Prints the table and writes summary.json; `seconds` says how long each benchmark took."""
    rows = collect(results, seconds)
    show(rows)
    path = pathlib.Path(results) / "summary.json"
    path.write_text(json.dumps({"machine": machine(), "quick": quick, "rows": rows, "seconds": seconds}, indent=2, ensure_ascii=False) + "\n",
                    encoding="utf-8")
