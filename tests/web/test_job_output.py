# SPDX-License-Identifier: Apache-2.0
"""A batch job's page has its script, directory and output."""

import os

import looks
from harness import wait_for
from runs import submit, wait_ended
from slurm_cluster import SlurmCluster
from test_services import press

SCRIPT = "#!/bin/sh\n#SBATCH --time=10\necho \"<b id=injected>época $1</b>\"\necho careful >&2\nexec sleep 1000\n"
OUTPUT = "document.querySelector('#output')"


def facts(page, where):
    return page.run(f"Object.fromEntries([...document.querySelectorAll('{where} .facts > div')].map("
                    "(one) => [one.firstElementChild.innerText, (one.querySelector('code') ?? one.lastElementChild).innerText]))")


def test_a_job_of_sbatch(cluster, pages):
    slurm = SlurmCluster(cluster, 1)
    # The shell must not take any of this name for a command.
    here = slurm.shell("""pwd; printf %s "$SCRIPT" >train.sh; sbatch -Q -J fit -o "$OUT" -e err train.sh 'one two'
        await '[ -s err ]'""", SCRIPT=SCRIPT, OUT="%x-%3j '$(touch hit);é.out").strip()
    page = pages(slurm.service, "/#/runs/1", width=1360)
    page.wait_text("Show the end of err", OUTPUT)
    assert page.run("[...document.querySelectorAll('#command pre')].map((one) => one.textContent)") == [
        f"{here}/train.sh 'one two'", SCRIPT]
    assert facts(page, "main >")["Directory"] == here and "mesos-slurm-node" not in page.text("main")
    assert {"Elapsed", "Resources"} <= set(facts(page, "main >")) and "Took" not in page.text("main")
    assert os.path.exists(facts(page, "#output")["Output"]) and facts(page, "#output")["Errors"] == here + "/err"
    press(page, "Show the end of fit-001")
    assert page.wait("document.querySelector('#output .logs')?.innerText.trim()") == "<b id=injected>época one two</b>"
    press(page, "Show the end of err")
    page.wait_text("careful", OUTPUT)
    assert page.text("#injected") is None and not os.path.exists(here + "/hit")
    looks.check_barriers(page)
    looks.keep(page, "job-sbatch")
    slurm.shell("scancel 1")
    page.wait_text("srun --nodelist=", OUTPUT)
    assert "careful" in page.text("#output")

    # After the job's end, another job reads the file.
    page = pages(slurm.service, "/#/runs/1", width=1360)
    page.expected.append("404.*files/read")
    press(page, "Show the end of fit-001")
    page.wait_text("<b id=injected>época one two</b>", OUTPUT)
    looks.check_barriers(page)
    looks.keep(page, "job-sbatch-ended")
    assert slurm.shell(page.text("#output .file-command code")) == "<b id=injected>época one two</b>\n"
    assert page.text("#injected") is None and not os.path.exists(here + "/hit")

    os.utime(here + "/err", (0, 0))
    press(page, "Show the end of err")
    page.wait_text("is older than the job", OUTPUT)
    assert "careful" not in page.text("#output")

    slurm.shell("sbatch -Q -H -N3 --ntasks-per-node=2 --wrap=hostname")
    page.run("location.hash = '#/runs/5'")
    page.wait_text("slurm-5.out", OUTPUT)
    assert facts(page, "main >")["Nodes"] == "3" and "\nhostname" in page.text("#command")
    assert facts(page, "main >")["Each node"].startswith("2 CPU") and "It has not started" in page.text("#output")

    here = slurm.shell("pwd; sbatch -Q -W -a 4,7 --wrap=true").strip()
    page.run("location.hash = '#/runs/6'")
    page.click("#elements button[aria-label='Output of 7']")
    page.wait_text(here + "/slurm-6_7.out", OUTPUT)
    assert os.path.exists(here + "/slurm-6_7.out")

    number = slurm.shell("srun printenv SLURM_JOB_ID").strip()
    page.run(f"location.hash = '#/runs/{number}'")
    page.wait_text("terminal of srun", OUTPUT)
    assert page.text("#command pre").endswith("printenv")

    number = slurm.shell("sbatch --parsable -W --wrap='exit 3' || true").strip()
    page.run(f"location.hash = '#/runs/{number}'")
    page.wait_text("Exit code 3", "document.querySelector('#causes')")
    assert page.run("[...document.querySelectorAll('main section')].map((one) => one.id)") == ["causes", "command", "output", "elements"]
    assert page.text(".page-head .agent-actions") == "Run again…"


def test_the_output_in_a_sandbox(cluster, pages):
    service = SlurmCluster(cluster, 1).service
    go = cluster.path("go")
    number = submit(service, f"echo first; until test -e {go}; do sleep 0.1; done; printf last >&2")
    page = pages(service, f"/#/runs/{number}")
    page.expected.append("404.*files/read")  # The job is running a moment before its sandbox has the files.
    page.wait_text("first", OUTPUT)
    os.mkdir(go)
    wait_ended(service, number)
    wait_for(lambda: page.text("#output .logs").split() == ["first", "last"], 30, lambda: page.text("#output"))

    number = submit(service, "echo index $MESOS_JOB_INDEX", array="0-2")
    wait_ended(service, number)
    page.run(f"location.hash = '#/runs/{number}'")
    for index in 2, 0:
        page.click(f"#elements button[aria-label='Output of {index}']")
        page.wait(f"document.querySelector('#output .logs')?.innerText.trim() == 'index {index}'")
    looks.check_barriers(page)
    looks.keep(page, "job-array")
