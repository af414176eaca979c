#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Images, beside the tools that people use for them: the same root file system, the same registry, in turns.

  - starting a container whose image is there, from the command until its program connects to the benchmark: `mesos job submit`
    with the runtime oci, beside `docker run`, `podman run` and `crun run`. All use the host's network;
  - the memory that such a container of Meseta takes beside its program;
  - pulling and unpacking an image of 500 MB from a registry on this machine, beside skopeo with umoci.

What is not installed is left out with a word. docker gets a daemon of its own, never one that is there.
"""

import argparse
import contextlib
import gzip
import json
import os
import pathlib
import re
import select
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import types

import bench_services
import bench_tasks
import programs

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))
import leftovers  # pylint: disable=wrong-import-position
import registry as registries  # pylint: disable=wrong-import-position

LAYERS = 5
CONTAINERS = 20
CGROUP = "meseta-bench-%d" % os.getpid()


def measure(runs, command, **options):
    """Milliseconds of the run in the middle."""
    took = []
    for _ in range(runs):
        began = time.monotonic()
        done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False, timeout=600, **options)
        took.append(1000 * (time.monotonic() - began))
        if done.returncode != 0:
            raise RuntimeError("%s: %s" % (command[0], (done.stdout.strip().splitlines() or ["status %d" % done.returncode])[-1]))
    return statistics.median(took)


def measure_start(runs, command, **options):
    """The median of the milliseconds until the container's program runs. command(program) runs it. The first run does not count."""
    took = []
    with socket.create_server(("127.0.0.1", 0)) as server, tempfile.TemporaryFile("w+") as log:
        words = [*map(str, command(connect_to(server)))]
        for _ in range(runs + 1):
            began = time.monotonic()
            with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options) as process:
                while not select.select([server], [], [], 0.1)[0]:
                    if process.poll() is not None or time.monotonic() > began + 120:
                        process.kill()
                        log.seek(0)
                        raise RuntimeError("the container did not start: " + log.read()[-300:])
                took.append(1000 * (time.monotonic() - began))
                server.accept()[0].close()
    return statistics.median(took[1:])


def connect_to(server):
    """A program that runs until the server closes its connection."""
    return ["/bin/nc", "127.0.0.1", str(server.getsockname()[1])]


def has(*names):
    missing = [name for name in names if shutil.which(name) is None]
    if missing:
        print("without %s, which %s not installed" % (" and ".join(missing), "is" if len(missing) == 1 else "are"))
    return not missing


# ---- starting ----

def make_root(folder):
    root = folder / "root"
    (root / "bin").mkdir(parents=True)
    shutil.copy("/bin/busybox", root / "bin/busybox")
    (root / "bin/nc").symlink_to("busybox")
    return root


def pack_root(root):
    return subprocess.run(["tar", "-C", root, "-c", "."], check=True, stdout=subprocess.PIPE).stdout


# A place of its own for mounts, which go with it; and without a tree of control groups that crun does not take beside others.
APART = ["unshare", "-m", "sh", "-c", 'umount /sys/fs/cgroup/unified 2>/dev/null; exec "$@"', "sh"]


def start_by_crun(folder, root, runs):
    subprocess.run(["crun", "spec"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    path = folder / "config.json"
    config = json.loads(path.read_text(encoding="utf-8"))
    config["root"] = {"path": str(root)}
    config["linux"]["namespaces"].remove({"type": "network"})

    def command(program):
        config["process"].update({"terminal": False, "args": program, "rlimits": []})
        path.write_text(json.dumps(config), encoding="utf-8")
        return [*APART, "crun", "--root", folder / "crun", "--cgroup-manager=disabled", "run", "--bundle", folder, "bench-%d" % os.getpid()]
    return measure_start(runs, command)


def start_by_podman(folder, root, runs):
    # It would raise limits, which not every root may.
    limits = ["nofile=1024:1024", "nproc=1024:1024"]
    (folder / "containers.conf").write_text("[containers]\ndefault_ulimits=%s\n" % json.dumps(limits), encoding="utf-8")
    own = [*APART, "podman", "--root", folder / "podman", "--runroot", folder / "podman-run", "--cgroup-manager=cgroupfs"]
    env = {**os.environ, "CONTAINERS_CONF": str(folder / "containers.conf")}
    runtime = subprocess.run([*own, "info", "--format={{.Host.OCIRuntime.Name}}"], env=env, stdout=subprocess.PIPE, text=True, check=True)
    # Only crun can run a container without a control group.
    cgroups = "--cgroups=disabled" if os.path.basename(runtime.stdout.strip()) == "crun" else "--cgroup-parent=/" + CGROUP
    try:
        return measure_start(runs, lambda program: [*own, "run", "--rm", "--network=host", cgroups, "--rootfs", root, *program], env=env)
    finally:
        remove_cgroups()


def remove_cgroups():
    """Podman's monitor stays in its group for a moment after the container has ended."""
    def remove():
        for path in leftovers.find_cgroups(CGROUP):
            leftovers.remove_cgroup(path)
        return leftovers.find_cgroups(CGROUP)

    leftovers.wait_until_gone(remove, 30)


def start_by_docker(folder, root, runs):
    host = "unix://%s/docker.sock" % folder
    with contextlib.ExitStack() as stack:
        with open(folder / "dockerd.log", "wb") as log:
            daemon = subprocess.Popen([*APART, "dockerd", "--host", host, "--data-root", folder / "docker", "--exec-root", folder / "docker-run",
                                       "--pidfile", folder / "docker.pid", "--cgroup-parent=/" + CGROUP, "--iptables=false", "--bridge=none"], stdout=log, stderr=log)
        stack.callback(remove_cgroups)
        stack.callback(daemon.wait, 60)
        stack.callback(daemon.terminate)
        programs.wait_until(lambda: (folder / "docker.sock").exists() or daemon.poll() is not None, 60, "dockerd", 0.05)
        subprocess.run(["docker", "--host", host, "import", "-", "bench"], input=pack_root(root), check=True, stdout=subprocess.DEVNULL)
        return measure_start(runs, lambda program: ["docker", "--host", host, "run", "--rm", "--network=host", "bench", *program])


def read_proportional_bytes(pid):
    """A page that several processes share counts for each in part."""
    return 1024 * int(re.search(rb"^Pss: +(\d+)", leftovers.read_proc(pid, "smaps_rollup"), re.M)[1])


def measure_memory(cluster, submit):
    """The megabytes that each of many containers adds to the agent and to its other processes than the programs."""
    def add_up():
        others = [pid for pid, command in leftovers.find_descendants(cluster.agent.pid).items() if not command.startswith("/bin/nc")]
        return sum(map(read_proportional_bytes, [cluster.agent.pid, *others]))

    programs.wait_until(lambda: not leftovers.find_descendants(cluster.agent.pid), 30, "the last container to go", 0.02)
    before = add_up()
    with socket.create_server(("127.0.0.1", 0)) as server, contextlib.ExitStack() as stack:
        server.settimeout(120)
        for _ in range(CONTAINERS):
            measure(1, [*submit, "--", *connect_to(server)])
            stack.enter_context(server.accept()[0])
        programs.wait_quiet(cluster.agent.pid)
        return (add_up() - before) / CONTAINERS / 1e6


def measure_meseta(options, runs):
    """The agent has the limits that the package gives it. The service and the agent keep their state on the disk."""
    settings = types.SimpleNamespace(build=options.build, launcher="linux", isolation="cgroups/cpu,cgroups/mem,cgroups/pids")
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="meseta-bench-", dir=options.disk_dir)))
        registry = registries.Registry(str(folder / "registry"))
        stack.callback(registry.close)
        registry.push("team/bench", "1", [pack(pack_root(make_root(folder)))])
        flags = "--node_features=images", "--docker_registry=http://" + registry.address, f"--docker_store_dir={folder}/store"
        cluster = stack.enter_context(bench_tasks.Cluster(settings, directory=options.disk_dir, agent_flags=flags))
        service = bench_services.Marathon(cluster, cluster).start()
        submit = [options.build / "bin/mesos", "job", "submit", f"--master=127.0.0.1:{cluster.port}", f"--service=127.0.0.1:{service.port}",
                  "--runtime=oci", "--image=team/bench:1", "--cpus=0.1", "--mem=32"]
        return {"meseta_start_ms": measure_start(runs, lambda program: [*submit, "--wait", "--", *program]),
                "container_mb": measure_memory(cluster, submit)}


def measure_starts(options, results):
    runs = 3 if options.quick else 11
    for name, start, needs in (("crun", start_by_crun, ["crun"]), ("podman", start_by_podman, ["podman"]),
                               ("docker", start_by_docker, ["docker", "dockerd"])):
        if has(*needs):
            with tempfile.TemporaryDirectory(prefix="meseta-bench-", dir=options.disk_dir) as folder:
                folder = pathlib.Path(folder)
                results[name + "_start_ms"] = options.failures.run(name, start, folder, make_root(folder), runs)
    if has("docker-registry"):
        results.update(options.failures.run("Meseta", measure_meseta, options, runs) or {})
    for name in "docker", "podman":
        if results.get(name + "_start_ms") and "meseta_start_ms" in results:
            results[name + "_start_ratio"] = round(results[name + "_start_ms"] / results["meseta_start_ms"], 2)


# ---- pulling ----

def pack(data):
    return gzip.compress(data, 1)


def make_files(size, layer):
    """Files of 100 KB, of which half is text that packs well and half does not."""
    count = size // LAYERS // 100000
    return [("layer-%d/%d/%d" % (layer, i % 10, i), os.urandom(50000) + b"some text, " * 4545) for i in range(count)]


def measure_pull(options, results):
    if not has("docker-registry"):
        return
    size = 50_000_000 if options.quick else 500_000_000
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="meseta-bench-", dir=options.disk_dir)))
        registry = registries.Registry(str(folder / "registry"))
        stack.callback(registry.close)
        registry.push("large", "1", [registries.make_layer(make_files(size, i), pack) for i in range(LAYERS)], registries.OCI)
        name, runs, has_peers = registry.address + "/large:1", 1 if options.quick else 3, has("skopeo", "umoci")
        ours, peers = [], []
        for i in range(runs):
            ours.append(measure(1, [options.build / "bin/mesos-image", "pull", name, "--docker_store_dir=%s/store-%d" % (folder, i)]))
            shutil.rmtree(folder / ("store-%d" % i))
            if has_peers:
                place = folder / ("peer-%d" % i)
                peers.append(measure(1, ["skopeo", "copy", "--quiet", "--src-tls-verify=false", "docker://" + name, "oci:%s:1" % place]) +
                             measure(1, ["umoci", "unpack", "--image", "%s:1" % place, folder / ("unpacked-%d" % i)]))
                shutil.rmtree(place)
                shutil.rmtree(folder / ("unpacked-%d" % i))
    results["pull_ms"] = statistics.median(ours)
    if peers:
        results["peer_pull_ms"] = statistics.median(peers)
        results["pull_ratio"] = round(results["pull_ms"] / results["peer_pull_ms"], 2)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--build", default=os.environ.get("MESETA_BUILD", "build"), type=lambda path: pathlib.Path(path).resolve(),
                        help="the build directory")
    parser.add_argument("--quick", action="store_true", help="a tenth of the size, fewer runs")
    parser.add_argument("--disk_dir", default=tempfile.gettempdir(), help="where images are put")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args()
    programs.require(options.build, *("bin/mesos" + name for name in ("", "-image", "-master", "-agent", "-marathon")))
    leftovers.become_subreaper()
    options.failures, results = programs.Failures(), {}
    if os.geteuid() != 0 or not os.path.exists("/bin/busybox"):
        print("no images: they need root and /bin/busybox")
    else:
        options.failures.run("starting", measure_starts, options, results)
        options.failures.run("pulling", measure_pull, options, results)
    texts = {"crun_start_ms": "crun run, ms", "podman_start_ms": "podman run, ms", "docker_start_ms": "docker run, ms",
             "meseta_start_ms": "mesos job submit --runtime=oci, ms", "container_mb": "memory beside the program, MB",
             "docker_start_ratio": "times as fast as docker run", "podman_start_ratio": "times as fast as podman run",
             "pull_ms": "mesos-image pull, ms", "peer_pull_ms": "skopeo copy and umoci unpack, ms", "pull_ratio": "the first to the second"}
    figures = {key: value for key, value in results.items() if value is not None}
    for key, value in figures.items():
        print(f"{texts[key]:48}{value:12,.2f}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures}, indent=2) + "\n", encoding="utf-8")
    options.failures.end()


if __name__ == "__main__":
    programs.run_main(main)
