# SPDX-License-Identifier: Apache-2.0
"""Unix groups in the queue's settings, the common limits of accounts, usage by account, and why jobs wait at a limit."""

import csv
import pathlib

import pytest

import harness
from harness import wait_for
from secure import UIDS, run_secure
from slurm_cluster import PRELUDE

pytestmark = pytest.mark.root

cluster = pytest.fixture(scope="module")(harness.run_cluster)
secure = pytest.fixture(scope="module")(run_secure)


class Course:
    """The group `students` lists ann. It is bob's primary group, which no entry of /etc/group tells."""

    def __init__(self, secure):
        self.secure = secure
        self.add_group(f"students:x:{UIDS['bob']}:ann")
        secure.start(services=True, master_flags={"allocation_interval": "50ms"}, agent_flags={"resources": "cpus:8;mem:16384"})
        secure.mesos("admin", "user", "add", "eve")
        secure.wait_for_roster()

    def add_group(self, line):
        with open(self.secure.cluster.path("group"), "a", encoding="utf-8") as file:
            file.write(line + "\n")

    def shell(self, who, script):
        return self.secure.run(who, "bash", "-c", PRELUDE + script).stdout

    def wait(self, who, script, expected):
        wait_for(lambda: self.shell(who, script).split() == expected.split(), 20, lambda: self.shell(who, script))

    def clear(self):
        self.shell("admin", "for who in ann bob eve; do scancel -u $who; done; await '[ -z \"$(squeue -h)\" ]'")


@pytest.fixture(scope="module", name="course")
def start_course(secure):
    return Course(secure)


def test_the_first_app_of_a_member_meets_the_limit_of_her_primary_group(course):
    course.add_group(f"interns:x:{UIDS['eve']}:")
    course.secure.mesos("admin", "queue", "user", "@interns", "--max-cpus=1")
    app = {"id": "first", "cmd": "sleep 1000", "cpus": 1, "instances": 3}
    course.secure.request("eve", "POST", "/v2/apps", app, to=course.secure.service)

    def count_tasks():
        return len(course.secure.request("eve", "GET", "/v2/apps/first/tasks", to=course.secure.service).json()["tasks"])
    assert wait_for(count_tasks, 20, "an instance") == 1
    course.secure.request("eve", "DELETE", "/v2/apps/first?force=true", to=course.secure.service)
    course.secure.mesos("admin", "queue", "user", "@interns", "--delete")


def test_a_user_whom_a_lookup_misses_stays_in_her_primary_group(course):
    def list_members():
        return sorted(course.secure.request("admin", "GET", "/v1/queue/accounts/class", to=course.secure.service).json()["groupUsers"])
    course.secure.mesos("admin", "queue", "account", "class", "--users=@students")
    wait_for(lambda: list_members() == ["ann", "bob"], 20, list_members)
    passwd = pathlib.Path(course.secure.cluster.path("passwd"))
    whole = passwd.read_text(encoding="utf-8")
    passwd.write_text(whole.replace("bob:x:", "away:x:"), encoding="utf-8")
    try:
        assert "finds no Unix group" in course.shell("admin", "mesos queue user @absent --max-cpus=1")  # after a new lookup
        assert list_members() == ["ann", "bob"]
    finally:
        passwd.write_text(whole, encoding="utf-8")
    course.secure.mesos("admin", "queue", "account", "class", "--delete")


def test_partitions_and_reservations_admit_the_members_of_a_group(course):
    assert "finds no Unix group 'tutors'" in course.shell("admin", "mesos queue partition lab --nodes=ALL --users=@tutors")
    course.add_group("tutors:x:41600:")
    course.secure.mesos("admin", "queue", "partition", "lab", "--nodes=ALL", "--users=@students,@tutors")
    course.secure.mesos("admin", "queue", "reserve", "exam", "--hosts=a1", "--users=@students", "--start=1000hrs", "--duration=1hrs")
    for option in "-p lab", "-p lab --reservation=exam":
        for who in "ann", "bob":
            assert course.shell(who, f"sbatch -Q {option} --hold --wrap=true; echo $?").splitlines()[-1] == "0"
        assert "is not for the user 'eve'" in course.shell("eve", f"sbatch {option} --wrap=true")
    assert "to start at" in course.shell("bob", "sbatch -p lab --test-only --wrap=true")
    course.clear()
    shown = course.shell("admin", "scontrol update PartitionName=lab AllowGroups=tutors; scontrol show partition lab")
    assert "AllowGroups=tutors " in shown
    assert "is not for the user 'ann'" in course.shell("ann", "sbatch -p lab --wrap=true")
    course.shell("admin", "mesos queue partition lab --delete; mesos queue unreserve exam")


def test_a_groups_limit_holds_for_each_member_and_names_the_job_in_the_way(course):
    course.secure.mesos("admin", "queue", "user", "@students", "--max-cpus=2")
    jobs = course.shell("ann", "for cpus in 1 2 1; do submit -c$cpus --wrap='sleep 1000'; done").split()
    course.shell("bob", "sbatch -a 1-3 --wrap='sleep 1000'")
    course.shell("eve", "sbatch -a 1-3 --wrap='sleep 1000'")
    course.wait("ann", "squeue -h -t R -o %u | sort", "ann bob bob eve eve eve")
    assert f"It waits behind job {jobs[1]}," in course.shell("ann", f"mesos job info {jobs[2]}")
    assert "The limit of the user 'ann' is 2 CPUs" in course.shell("ann", f"mesos job info {jobs[1]}")
    assert course.shell("ann", f"squeue -h -j {jobs[2]} -o '%r %S'") == "AssociationResourceLimit N/A\n"
    course.secure.mesos("admin", "queue", "user", "bob", "--max-cpus=3")
    course.wait("bob", "squeue -h -t R --me -o %u", "bob bob bob")
    course.clear()
    course.shell("admin", "mesos queue user @students --delete; mesos queue user bob --delete")


def test_an_accounts_limit_is_common_also_after_a_restart_and_usage_sums_by_account(course):
    course.secure.mesos("admin", "queue", "account", "class", "--users=@students", "--max-cpus=3")
    course.shell("ann", "sbatch -a 1-2 --wrap='sleep 1000'")
    course.wait("ann", "squeue -h -t R -o %u", "ann ann")
    course.secure.service.kill()
    wait_for(course.secure.service.launch().serves, 30, "the service")
    job = course.shell("bob", "submit -a 1-4 --wrap='sleep 1000'").strip()
    course.shell("eve", "sbatch -A thesis --wrap='sleep 1000'")
    course.wait("ann", "squeue -h -t R -o %u | sort", "ann ann bob eve")
    assert "the account 'class' are at their common limit of 3 CPUs" in course.shell("bob", f"scontrol show job {job}_4")
    assert "limit. The users of the account 'class'" in course.shell("bob", f"mesos job info {job}")
    assert "class||cpu=3" in course.shell("bob", "sacctmgr -nP show assoc format=account,user,grptres").split()
    course.shell("ann", "scancel --me")
    course.wait("ann", "squeue -h -t R -o %u | sort", "bob bob bob eve")
    course.clear()

    def count_tasks():
        rows = csv.DictReader(course.secure.mesos("admin", "usage", "--by=account,user", "--csv").splitlines())
        return {(row["account"], row["user"]): int(row["tasks"]) for row in rows if row["account"]}
    expected = {("class", "ann"): 2, ("class", "bob"): 3, ("thesis", "eve"): 1}
    wait_for(lambda: count_tasks() == expected, 20, count_tasks)
    master = course.secure.leader
    master.kill()
    master.restart()
    course.secure.masters.wait_leader()
    wait_for(lambda: count_tasks() == expected, 20, count_tasks)


def test_a_job_without_an_account_shows_its_users_account(course):
    course.secure.mesos("admin", "queue", "account", "class", "--users=@students")
    job = course.shell("ann", "submit -W -o account --wrap='echo $SLURM_JOB_ACCOUNT'").strip()
    assert course.shell("ann", f"cat account; sacct -nXP -A class -j {job} -o Account").split() == ["class", "class"]
    course.secure.mesos("admin", "queue", "account", "aaa", "--users=ann")
    assert course.shell("bob", f"sacct -anXP -j {job} -o Account").split() == ["class"]
    course.secure.mesos("admin", "queue", "account", "aaa", "--delete")
    assert "There is no account 'clas'" in course.shell("ann", "sbatch -A clas --hold --wrap=true")
    assert "no account" not in course.shell("eve", "sbatch -A thesis --hold --wrap=true")
    course.clear()


def test_a_backlog_does_not_starve_a_classmates_larger_job_at_the_common_limit(course):
    course.secure.mesos("admin", "queue", "account", "class", "--users=@students", "--max-cpus=2")
    assert "the account 'class' may have 2 CPUs in all" in course.shell("ann", "sbatch -c3 --wrap=true")
    array = course.shell("bob", "submit -a 1-9 --wrap='sleep 1000'").strip()
    course.wait("bob", "squeue -h -t R -o %u", "bob bob")
    course.shell("ann", "sbatch -c2 --wrap='sleep 1000'")
    course.shell("bob", f"scancel {array}_1")
    course.wait("bob", f"sacct -nXP -j {array}_1 -o State | cut -c1-9", "CANCELLED")
    course.shell("eve", "sbatch -W --wrap=true")  # a round has passed
    assert course.shell("bob", "squeue -h -t R -o %u").split() == ["bob"]
    course.shell("admin", f"scancel {array}_2")
    course.wait("ann", "squeue -h -t R -o %u", "ann")
    course.clear()


def test_a_job_that_no_jobs_end_helps_says_so(course):
    course.secure.run("admin", "mesos", "app", "deploy", "-", "--wait", "--watch=0",
                      stdin='{"id": "model", "cmd": "sleep 1000", "cpus": 4}')
    job = course.shell("eve", "submit -c6 --wrap=true").split()[-1]
    course.wait("eve", f"squeue -h -j {job} -o %r", "ResourcesHeldByApps")
    assert "will not start when other jobs end" in course.shell("eve", f"mesos job info {job}")
