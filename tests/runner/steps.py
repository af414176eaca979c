# SPDX-License-Identifier: Apache-2.0
"""The rows that are not files of pytest: checks of the source, unit tests and the simulator."""

import json
import os
import re
import shutil
import sys
from collections.abc import Callable
from typing import Any

from runner import ROOT, changes
from runner.job import Follower, Job, say

SIM_SEEDS = 200
# These programs are slow under sanitizers, so they take turns in the gate.
SLOW_WITH_SANITIZERS = {
    "asan-large": "large|overload|random",
    "asan-rest": "sim-(seeds|scavengers)|replay|marathon-(users|runs|plan|fair|run-ends|description)|masterd-roles|model-laws|pieces",
    "asan-services": "sim-(services|groups|outages|restores)|allocator-recorded"
    "|marathon-(bad-agents|groups|daemon|order|troubles|run-records)",
}


def count_tap(job: Job, program: dict[str, Any]) -> None:
    """Counts the cases of a program in Meson's log. If the program has died, its remaining cases fail."""
    name, output, status = program["name"].rpartition(" / ")[2], program.get("stdout", ""), program.get("returncode", 1)
    details = "\n".join(line for line in (output + program.get("stderr", "")).splitlines() if not line.startswith("ok "))
    owed = sum(int(count) for count in re.findall(r"^1\.\.(\d+)", output, re.M))
    results = re.findall(r"^(not ok|ok) +\d+ *-? *(.*)", output, re.M)
    failed = []
    for result, case in results:
        if re.search(r"# *SKIP", case, re.I):
            job.skipped[f"{name}: {case}"] = f"{name}: {case}" + " (without root)" * (os.geteuid() != 0)
        else:
            (job.passed if result == "ok" else failed).append(f"{name}: {case}")
    failed += [f"{name}: case {missing + 1} never ended" for missing in range(len(results), owed)]
    if failed:
        job.fail(failed[0], details)
        job.failed += failed[1:]
    elif status != 0 or not results:  # A program without TAP is one test.
        job.check(f"{name}: exit status {status}", status == 0, details)


def run_meson(job: Job, build: str, suites: set[str], takes: Callable[[str], object] = bool) -> None:
    tests = json.loads((ROOT / build / "meson-info" / "intro-tests.json").read_bytes())
    if unknown := [test["name"] for test in tests if not {"meseta:unit", "meseta:fuzz", "meseta:long"} & set(test["suite"])]:
        job.fail(unknown[0], "No step runs this test. Give it the suite 'unit' or 'long'.")
    names = {test["name"] for test in tests if suites & {suite.partition(":")[2] for suite in test["suite"]} and takes(test["name"])}
    follower = Follower(ROOT / build / "meson-logs" / f"{job.name}.json", lambda program: count_tap(job, program))
    # The timeouts are for programs that hang, not for machines that are busy.
    status = job.run(["meson", "test", "-C", build, "--no-rebuild", "--print-errorlogs", "--timeout-multiplier=10", "--logbase", job.name,
                      *(f"--suite={suite}" for suite in suites), *sorted(names)], {"CMOCKA_MESSAGE_OUTPUT": "TAP"}, follower)
    if status != 0 and not job.failed:
        job.fail(f"meson test: exit status {status}")


def run_sanitized(job: Job) -> None:
    def find_step(name: str) -> str:
        return next((step for step, pattern in SLOW_WITH_SANITIZERS.items() if re.search(pattern, name)), "asan-quick")

    run_meson(job, "build-asan", {"unit", "fuzz"}, lambda name: job.name.startswith(find_step(name)))


def run_checks(job: Job, names: str) -> None:
    follower = Follower(job.log.with_suffix(".json"), lambda check: job.check(check["name"], not check["found"], "\n".join(check["found"])))
    status = job.run([sys.executable, "-B", "tests/lint/checks.py", "--results", str(follower.path), *names.split()], None, follower)
    if status != 0 and not job.failed:
        job.fail(f"checks.py: exit status {status}")


def run_new_seeds(job: Job) -> None:
    """Runs seeds that follow from the base commit. They change with each landing, and a fix meets the seed that failed."""
    first = 1000 * (1000 + int((ROOT / changes.BASE).read_text(encoding="ascii")[:5], 16))
    say(f"To repeat the simulator's seeds: make sim FIRST={first} SEEDS={SIM_SEEDS}")
    seeds = [f"--first={first}", f"--seeds={SIM_SEEDS}"]
    job.check("clusters", job.run(["build/bin/mesos-sim", *seeds]) == 0)
    job.check("groups", job.run(["build/bin/mesos-sim", "--groups", *seeds]) == 0)
    job.check("users of mesos-marathon", job.run(["build/tests/unit/marathon/test_marathon_users"],
                                                 {"MARATHON_SEED": str(first), "MARATHON_SEEDS": str(SIM_SEEDS)}) == 0)


def is_strict_gcc(build: str) -> bool:
    """Whether gcc builds a directory with optimization, which many of its warnings need, and stops at a warning."""
    options = {option["name"]: option["value"] for option in json.loads((ROOT / build / "meson-info/intro-buildoptions.json").read_bytes())}
    log = (ROOT / build / "meson-logs/meson-log.txt").read_text(errors="replace")
    is_gcc = re.search(r"^C compiler for the host machine: .*\(gcc ", log, re.M)
    return bool(is_gcc and options["werror"] and options["optimization"] == "2")


def build_with_gcc(job: Job) -> None:
    compiler = {"CC": "gcc-16" if shutil.which("gcc-16") else "gcc"}
    if job.run(["packaging/find-compiler"], compiler) != 0:
        job.fail("no warnings", "This check needs GCC 16. Install it, and put it on PATH.")
    else:
        job.check("no warnings", is_strict_gcc("build") or job.run(["make", "all", "BUILD=build-gcc", "WERROR=true"], compiler) == 0)


def compile_changed(job: Job) -> None:
    """Compiles the changed C files again, and looks for warnings. ccache repeats those at once; the step `gcc` needs a second build."""
    changed = {ROOT / path for path in changes.list_changed(changes.read_base())}
    for entry in json.loads((ROOT / "build/compile_commands.json").read_text(encoding="utf-8")):
        if (ROOT / "build" / entry["file"]).resolve() in changed:
            command = re.sub(r" -MF \S+ -o \S+ ", " -MF test/changed.d -o test/changed.o ", entry["command"])
            job.run(["sh", "-c", f"cd build && {command} -fdiagnostics-color=never"])
    warnings = re.findall(r"^.*: (?:warning|error): .*", job.log.read_text(encoding="utf-8", errors="replace"), re.M)
    job.check("no warnings", not warnings, "\n".join(warnings))


STEPS: dict[str, Callable[[Job], None]] = {
    "linters": lambda job: run_checks(job, "linters"),
    "checks": lambda job: run_checks(job, "others"),
    "unit": lambda job: run_meson(job, "build", {"unit", "fuzz"}),
    "unit-rest": lambda job: run_meson(job, "build", {"long"}),
    "sim": run_new_seeds,
    "gcc": build_with_gcc,
    "gcc-changed": compile_changed,
    "clang": lambda job: job.check("no warnings", job.run(["make", "-s", "sanitized"]) == 0),
    **dict.fromkeys(["asan-quick", *SLOW_WITH_SANITIZERS], run_sanitized),
    "tidy-changed": lambda job: run_checks(job, "tidy-changed"),
    "tidy": lambda job: run_checks(job, "format tidy"),
}
HAVE_NO_FIXED_COST = {"linters", "sim", "gcc", "gcc-changed", "tidy-changed", "tidy"}
