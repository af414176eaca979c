#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Images, beside the tools that people use for them: the same root file system, the same registry, in turns.

  - starting `true` in a root that is there: what a task in an image costs beyond one without is measured by `tasks`; here
    stand crun, podman and docker for comparison;
  - pulling and unpacking an image of 500 MB from a registry on this machine, beside skopeo with umoci.

What is not installed is left out with a word. docker gets a daemon of its own, never one that is there.
"""

import argparse
import contextlib
import gzip
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

import programs

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests" / "system"))
import leftovers  # pylint: disable=wrong-import-position
import registry as registries  # pylint: disable=wrong-import-position

LAYERS = 5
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
    for name in ("sh", "true"):
        (root / "bin" / name).symlink_to("busybox")
    return root


# A place of its own for mounts, which go with it; and without a tree of control groups that crun does not take beside others.
APART = ["unshare", "-m", "sh", "-c", 'umount /sys/fs/cgroup/unified 2>/dev/null; exec "$@"', "sh"]


def start_by_crun(folder, root, runs):
    subprocess.run(["crun", "spec"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    path = folder / "config.json"
    config = json.loads(path.read_text(encoding="utf-8"))
    config["process"].update({"terminal": False, "args": ["/bin/true"], "rlimits": []})
    config["root"] = {"path": str(root)}
    path.write_text(json.dumps(config), encoding="utf-8")
    return measure(runs, [*APART, "crun", "--root", folder / "crun", "--cgroup-manager=disabled", "run", "--bundle", folder, "bench-%d" % os.getpid()])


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
        return measure(runs, [*own, "run", "--rm", "--network=host", cgroups, "--rootfs", root, "/bin/true"], env=env)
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
        archive = subprocess.run(["tar", "-C", root, "-c", "."], check=True, stdout=subprocess.PIPE).stdout
        subprocess.run(["docker", "--host", host, "import", "-", "bench"], input=archive, check=True, stdout=subprocess.DEVNULL)
        return measure(runs, ["docker", "--host", host, "run", "--rm", "--network=host", "bench", "/bin/true"])


def measure_starts(options, results):
    runs = 3 if options.quick else 11
    for name, start, needs in (("crun", start_by_crun, ["crun"]), ("podman", start_by_podman, ["podman"]),
                               ("docker", start_by_docker, ["docker", "dockerd"])):
        if has(*needs):
            with tempfile.TemporaryDirectory(prefix="meseta-bench-", dir=options.disk_dir) as folder:
                folder = pathlib.Path(folder)
                results[name + "_start_ms"] = options.failures.run(name, start, folder, make_root(folder), runs)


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
    programs.require(options.build, "bin/mesos-image")
    options.failures, results = programs.Failures(), {}
    if os.geteuid() != 0 or not os.path.exists("/bin/busybox"):
        print("no images: they need root and /bin/busybox")
    else:
        options.failures.run("starting", measure_starts, options, results)
        options.failures.run("pulling", measure_pull, options, results)
    texts = {"crun_start_ms": "crun run, ms", "podman_start_ms": "podman run, ms", "docker_start_ms": "docker run, ms",
             "pull_ms": "mesos-image pull, ms", "peer_pull_ms": "skopeo copy and umoci unpack, ms", "pull_ratio": "the first to the second"}
    figures = {key: value for key, value in results.items() if value is not None}
    for key, value in figures.items():
        print(f"{texts[key]:48}{value:12,.2f}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures}, indent=2) + "\n", encoding="utf-8")
    options.failures.end()


if __name__ == "__main__":
    programs.run_main(main)
