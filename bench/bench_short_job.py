#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What a plain short job costs with the defaults of `mesos cluster init`, relative to release 0.4.0, which lacked them.

Both run the same job array by sbatch, whose tasks write a line to their output files. They run in turns, each time on a new agent
with the package's limits. Today's agent also has the features that `init` switches on, except DNS, which only apps and images use.
The release is built with the same options as today's programs. The cost is the CPU time of all daemons, commands and jobs.
It needs root.
"""

import argparse
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import tempfile

import bench_arrays
import programs
from bench_arrays import netns  # its import has added tests/system to the path

import released  # isort: skip

RELEASE = "4"
LIMITS = "--container_limits=cpus,mem,pids"
FEATURES = "--node_features=images,gpus,bridge"
OPTIONS = ("optimization", "b_lto")


def build_release(build: pathlib.Path) -> pathlib.Path:
    source = build / ("release-" + RELEASE)
    if not source.exists():
        released.unpack(released.RELEASES[RELEASE], str(source))
    options = json.loads((build / "meson-info" / "intro-buildoptions.json").read_text(encoding="utf-8"))
    same = [f"-D{option['name']}={str(option['value']).lower()}" for option in options if option["name"] in OPTIONS]
    if not (source / "build" / "build.ninja").exists():
        subprocess.run(["meson", "setup", "build", "-Ddebug=false", *same], cwd=source, stdout=subprocess.DEVNULL, check=True)
    subprocess.run(["ninja", "-C", "build", "programs"], cwd=source, stdout=subprocess.DEVNULL, check=True)
    return source / "build"


def measure_ms(build: pathlib.Path, flags: list[str], options: argparse.Namespace, directories: contextlib.ExitStack) -> float:
    options.runtime = directories.enter_context(tempfile.TemporaryDirectory(prefix="meseta-bench-", dir="/dev/shm"))
    cgroup = os.path.basename(options.runtime)
    directories.callback(bench_arrays.remove_cgroups, cgroup)
    world = directories.enter_context(programs.World(build))
    with netns.Network():
        places = ["--cgroups_root=" + cgroup, f"--docker_store_dir={world.path}/images"]
        environment = bench_arrays.start_meseta(world, options, flags + places)
        sbatch = ["sbatch", "--wait", f"--array=1-{options.count}", "--mem=32M", "--wrap=echo done"]
        _, _, seconds = bench_arrays.measure(sbatch, environment, world, options.count)
        world.stop()
    return float(1000 * seconds / options.count)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=os.environ.get("MESETA_BUILD", "build-release"))
    parser.add_argument("--count", type=int, default=1000, help="array tasks in each run")
    parser.add_argument("--runs", type=int, default=5, help="of each version")
    parser.add_argument("--quick", action="store_true", help="one run of 100 array tasks")
    parser.add_argument("--json", help="writes the figures to this file")
    options = parser.parse_args(namespace=argparse.Namespace(nodes=1, slots=16))
    if options.quick:
        options.count, options.runs = 100, 1
    build = options.build.resolve()
    programs.require(build, "bin/mesos-master", "bin/mesos-agent", "bin/mesos-marathon", "bin/mesos", "bin/slurm/sbatch")
    if not netns.is_possible():
        raise RuntimeError("this benchmark needs root and network namespaces")
    former = build_release(build)
    pairs = []
    with contextlib.ExitStack() as directories:
        for _ in range(options.runs):
            pairs.append((measure_ms(former, [LIMITS], options, directories), measure_ms(build, [LIMITS, FEATURES], options, directories)))
            print(f"the release: {pairs[-1][0]:.2f} ms for each job; today: {pairs[-1][1]:.2f} ms", flush=True)
    ratios = [today / release for release, today in pairs]
    figures = {"release_ms": statistics.median(pair[0] for pair in pairs), "today_ms": statistics.median(pair[1] for pair in pairs),
               "ratio": statistics.median(ratios)}
    print(f"today to the release: {figures['ratio']:.2f}; the pairs range from {min(ratios):.2f} to {max(ratios):.2f}")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps({"figures": figures, "ratios": ratios}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs.run_main(main)
