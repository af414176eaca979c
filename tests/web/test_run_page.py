# SPDX-License-Identifier: Apache-2.0
"""The page of one submitted run."""

import os

import cli as command_line
import looks
from harness import request, wait_for
from marathon_service import Marathon
from runs import act, elements, submit, wait_ended
from slurm_cluster import SlurmCluster
from test_services import fill, press

COMMAND = """case $MESOS_JOB_INDEX in
1 | 3) test $MESOS_JOB_ATTEMPT = 1 || { echo "<b>NotFoundError</b>: in.$MESOS_JOB_INDEX" >&2; seq -f ' at Error.f%g' 9 >&2; exit 1; } ;;
2) echo careful >&2; echo "ValueError: 'x'"; exit 1 ;;
4) test $MESOS_JOB_ATTEMPT = 1 || exec sleep 100 ;;
esac"""
CAUSES = "document.querySelector('#causes')"


def wait_rows(page, indices):
    page.wait("[...document.querySelectorAll('#elements tr[data-row] td:first-child')].map((td) => td.innerText).join() == %r" % indices)


def test_failures_and_running_them_again(cluster, master, agent, pages):
    service = Marathon(cluster, master).start()
    number = submit(service, COMMAND, {"maxCompletionTime": 2}, array="0-5")
    wait_ended(service, number)
    page = pages(service, "/#/runs/1")
    for text in ("3 tasks", "2 end like 1_1", "<b>NotFoundError</b>: in.1", "1_2 ends with", "(stdout) ValueError",
                 "2 different texts; 1_3 has: <b>NotFoundError</b>: in.3", "--time, and --array=4"):
        page.wait_text(text, CAUSES)
    assert "executor" not in page.text("#causes") and COMMAND in page.text("#command")
    assert "in the largest process, of 16 MB asked for all processes" in page.text(".facts")
    looks.check_barriers(page)
    looks.keep(page, "run-failures")
    page.click("#causes a[href*=like]")
    wait_rows(page, "1,2,3")
    page.click("#progress a[href*=FAILED]")
    wait_rows(page, "1,2,3,4")
    assert page.rows("#elements")[3][1::4] == ["Failed", "Timeout (limit 2 s)"]
    press(page, "Run failed again")
    page.wait_text("Run 4 failed tasks again?")
    press(page, "Run them again", "dialog[open]")
    wait_rows(page, "2")
    assert [one["attempt"] for one in wait_ended(service, number)] == [0, 1, 1, 1, 1, 0]
    page.resize(360, 780, phone=True)
    looks.settle(page)
    looks.check_width(page)


def test_a_job_of_sbatch_has_its_output_in_a_file(cluster, pages):
    slurm = SlurmCluster(cluster, 1)
    slurm.shell("sbatch -W --wrap='echo result; false'")
    page = pages(slurm.service, "/#/runs/1")
    page.wait_text("Its output is in a file", CAUSES)
    assert "wrote nothing" not in page.text("#causes")


def test_the_lists_of_jobs_go_by_what_they_show(cluster, master, pages):
    service = Marathon(cluster, master).start()
    for _ in range(18):
        submit(service, "echo 17", name="wait")
    act(service, 3, "cancel")
    job = {"id": "off", "run": {"cmd": "true", "cpus": 0.1, "mem": 32}, "schedules": [{"id": "s", "cron": "0 3 * * *", "enabled": False}]}
    assert service.ask("POST", "/v1/scheduled-jobs", job).status == 201
    page = pages(service, "/#/jobs")
    page.wait("document.querySelectorAll('#jobs tr[data-row]').length == 1")
    assert page.rows("#jobs")[0][2] == "–"
    page.click("#jobs .row-link")
    page.wait_text("Next run\n–", "document.querySelector('.facts')")
    page.run("localStorage.setItem('meseta.language', 'pt'); location.hash = '#/runs?search=17'; location.reload()")
    page.wait("[...document.querySelectorAll('#runs .row-link')].map((link) => link.innerText).join() == '17'")
    fill(page, "#runs input[type=search]", "pendente")
    page.wait_text("17 de 18", "document.querySelector('.table-count')")


def test_what_never_started_and_the_search_for_the_page_s_words(cluster, master, agent, pages):
    service = Marathon(cluster, master).start()
    wait_ended(service, submit(service, "true", {"user": "nosuchuser"}))
    wait_ended(service, submit(service, "true", stdout="/nonexistent/x"))
    wait_ended(service, submit(service, "exit $MESOS_JOB_INDEX", array="0-2"))
    page = pages(service, "/#/runs/1?search=not+started")
    page.wait_text("Not started: Failed to launch container", CAUSES)
    wait_rows(page, "0")
    page.run("location.hash = '#/runs/2'")
    page.wait_text("Not started: cannot write", CAUSES)
    assert "mesos job logs" not in page.text("#causes") and "asked" not in page.text(".facts")
    page.run("localStorage.setItem('meseta.language', 'pt'); location.hash = '#/runs/3?search=falhou'; location.reload()")
    wait_rows(page, "1,2")
    fill(page, "#elements input[type=search]", "código de saída 2")
    wait_rows(page, "2")
    page.run("location.hash = '#/runs/1'")
    page.wait_text("O usuário 'nosuchuser' não existe", CAUSES)
    page.run("location.hash = '#/runs/%d'" % submit(service, "true", {"cpus": 999}))
    page.wait_text("O job não pode começar: precisa de 999 CPUs")
    page.run("localStorage.clear()")


def test_running_all_again_kills_nothing(cluster, master, agent, pages):
    service = Marathon(cluster, master).start()
    wait_ended(service, submit(service, "test $MESOS_JOB_ATTEMPT = 0 || exec sleep 100"))
    page = pages(service, "/#/runs/1")
    press(page, "Run again")
    page.wait_text("It ended last at")
    page.run("""const own = window.fetch;
        window.fetch = (path, options) => (path.includes('embed=') ? new Promise(() => {}) : own(path, options)); 0""")
    act(service, 1, "requeue")  # the page does not learn of it
    wait_for(lambda: elements(service, 1)[0]["state"] == "RUNNING", what="the second attempt")
    press(page, "Run them again", "dialog[open]")
    page.wait_text("It has been started again meanwhile.")
    press(page, "Run them again", "dialog[open]")
    page.wait("!document.querySelector('dialog[open]')")
    assert [(one["state"], one["attempt"]) for one in elements(service, 1)] == [("RUNNING", 1)]


def test_the_picture_and_the_search_cover_all_elements(cluster, master, pages):
    service = Marathon(cluster, master).start()
    submit(service, "true", array="2-200000:2", hold=True)
    act(service, 1, "cancel", indices="199982-200000", by="ann")
    page = pages(service, "/#/runs/1")
    page.wait_text("Each square stands for 10 tasks")
    assert page.text("#waits") == "Is held"
    service.get("/v1/queue/nodes")  # a held run does not keep the list of nodes fresh
    page.wait_text("the cluster has no agents", "document.querySelector('#obstacle')")
    page.run("document.querySelector('#picture').focus()")
    page.press("End")
    page.wait_text("199982-200000: Cancelled", "document.querySelector('#picture-word')")
    page.press("Enter")
    wait_rows(page, ",".join(map(str, range(199982, 200001, 2))))
    looks.check_barriers(page)
    looks.keep(page, "run-large")
    fill(page, "#elements input[type=search]", "150000")
    wait_rows(page, "150000")
    page.run("location.hash = '#/runs/1_4'")
    wait_rows(page, "4")
    press(page, "Release")
    press(page, "Release", "dialog[open]")
    page.wait_text("Fits on no agents", "document.querySelector('#elements')")
    page.run("localStorage.setItem('meseta.language', 'pt'); location.hash = '#/runs'; location.reload()")
    page.wait_text("Tarefas terminadas")  # "concluídas" would not count failures
    page.wait_text("Pendente", "document.querySelector('#runs')")
    page.run("localStorage.clear()")


def test_a_submitter_cancels_her_own_run(cluster, master, pages):
    with open(cluster.path("users"), "w", encoding="utf-8") as users:
        users.write("admin a\nann b\nbob c\n")
    os.chmod(cluster.path("users"), 0o600)
    service = Marathon(cluster, master, http_users=cluster.path("users"), http_writers="admin", http_submitters="ann,bob")
    service.login = "admin:a"
    service.start()
    for login in ("ann:b", "bob:c"):
        assert request("POST", service.address, "/v1/runs", {"run": {"cmd": "true"}}, login=login).status == 201
    page = pages(service, "/ping")
    page.expected += ["401", "favicon"]
    page.masters.append("ann:b@" + service.address)
    page.open("http://ann:b@%s/page/status" % service.address)
    page.wait_text("ann")
    page.open(page.base + "#/runs/2")
    page.wait_text("Pending", "document.querySelector('#elements')")
    assert page.run("document.querySelectorAll('.page-head button, #command').length") == 0
    page.run("location.hash = '#/runs/1'")
    for answer in "Keep the job", "Cancel the job":
        page.wait("!document.querySelector('main dialog')")
        press(page, "Cancel the job")
        press(page, answer, "dialog[open]")
    page.wait_text("By ann", "document.querySelector('#elements')")
    assert [elements(service, number)[0]["state"] for number in (1, 2)] == ["CANCELLED", "PENDING"]

    assert request("POST", service.address, "/v1/runs", {"run": {"cmd": "true"}, "array": "0-1", "hold": True}, login="ann:b").status == 201
    act(service, 3, "release", indices="0")
    act(service, 3, "hold", indices="0")  # as the admin
    page.run("location.hash = '#/runs/3'")
    press(page, "Release")
    page.wait_text("may have run already", "document.querySelector('dialog[open]')")
    page.wait("document.querySelector('#asked-elements')?.textContent == '3_1 (Is held)'")
    press(page, "Release", "dialog[open]")
    page.wait("!document.querySelector('main dialog')")
    first, second = elements(service, 3)
    assert first["heldByAdmin"] and second["reason"] != "Held"

    number = request("POST", service.address, "/v1/runs", {"run": {"cmd": "true"}, "hold": True}, login="ann:b").json()["number"]
    page.run("location.hash = '#/runs/%d'" % number)
    page.wait_text("Job %d" % number)
    press(page, "Release")
    page.wait_text("Is held", "document.querySelector('#asked-elements')")
    act(service, number, "hold")
    page.wait("![...document.querySelectorAll('button')].some((one) => one.textContent === 'Release…')")
    press(page, "Release", "dialog[open]")
    page.wait_text("No task is held that you may release.")


def test_release_tells_of_a_failure_after_the_backup(cluster, master, agent, pages):
    service = Marathon(cluster, master).start()
    mesos, backup = command_line.Cli(cluster, master), cluster.path("backup.db")
    number = submit(service, "exit 1", hold=True)
    mesos(["group", "backup", "--service=" + service.address, backup])
    act(service, number, "release")
    wait_ended(service, number)
    service.kill()
    mesos(["group", "restore", "--yes", "--marathon", "--work-dir=" + service.flags["work_dir"], backup])
    service.start()
    wait_for(lambda: "has failed" in elements(service, number)[0].get("message", ""), 30, "the failure")
    page = pages(service, "/#/runs/%d" % number)
    press(page, "Release")
    page.wait_text("(Is held: A task of it has failed on", "document.querySelector('#asked-elements')")
