# SPDX-License-Identifier: Apache-2.0
"""docs/services/releases.md on the README's cluster, which bob's backlog keeps full. CI runs on m4, a plain agent."""

import re

import pytest

import django_blog
import pages
import team_cluster
import team_story
from lab import VERSION_1_TREES, has_version_1, wait_for

PAGE = "docs/services/releases.md"

pytestmark = pytest.mark.soak


def add_agent(lab):
    login, agent = lab.machines[0], lab.boot("m4", cgroups=1 if has_version_1(VERSION_1_TREES) else 2)
    team_cluster.install(agent)
    agent.check("mesos cluster join " + re.search(r"meseta\d+-\S+", login.check("mesos cluster token agent"))[0])
    return agent


def test_three_releases_of_a_django_site_lose_no_request(lab, tmp_path):
    django_blog.make_layers()
    images, reader = team_cluster.make_cluster(lab, tmp_path)
    login, runner = lab.machines[0], add_agent(lab)
    story = team_story.Story(lab, reader, "blog.example.org")
    story.start_ingress()
    login.check("sbatch --array=1-1000 --time=10 --chdir=/tmp --output=/dev/null --wrap='sleep 120'", "bob")
    login.wait("squeue -h -t PD -o %r | grep -x Resources", "bob")

    files = {info.split()[1]: content for _, _, info, content in pages.read_blocks(PAGE) if info.startswith("yaml ")}
    for machine in login, runner:
        machine.write("/home/ann/compose.yaml", files["compose.yaml"])
    token = re.search(r"MESOS_TOKEN=\S+", login.check("mesos logins add team-ci --project=team"))[0]
    script = files[".gitlab-ci.yml"].partition("- ")[2]

    def run_pipeline():
        status, output = runner.run(f"export {token}; {script}", "ann", timeout=900)
        print(output)
        return status

    django_blog.push(images, 1)
    reader.turn_to(PAGE)
    reader.follow("Run the migration before the new code")
    wait_for(lambda: story.visit()[0] == "Blog 1", "the site")
    database = story.list_tasks("/team/blog/db")[0]["id"]

    with story.steady_visits() as visits:
        django_blog.push(images, 2)
        reader.follow("Release a new push")
        assert (run_pipeline(), story.visit()[0]) == (0, "Blog 2")
        django_blog.push(images, 3, before="sleep 20")
        assert (run_pipeline(), story.visit()[0]) == (0, "Blog 3")
        serving = {task["id"] for task in story.list_tasks("/team/blog/web")}
        django_blog.push(images, 4, before="sleep 6 && false")
        assert (run_pipeline(), story.visit()[0]) == (1, "Blog 3")
    reader.check_all_ran()
    assert {page for page, _ in visits} == {"Blog 1", "Blog 2", "Blog 3"}, visits
    assert {task["id"] for task in story.list_tasks("/team/blog/web")} == serving
    assert story.list_tasks("/team/blog/db")[0]["id"] == database
