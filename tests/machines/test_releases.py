# SPDX-License-Identifier: Apache-2.0
"""release_story.py on the README's cluster, which bob's backlog keeps full. CI runs on m4, a plain agent."""

import re
import time

import pytest

import django_blog
import release_story
import team_cluster
from lab import VERSION_1_TREES, has_version_1

pytestmark = pytest.mark.soak


def add_agent(lab):
    login, agent = lab.machines[0], lab.boot("m4", cgroups=1 if has_version_1(VERSION_1_TREES) else 2)
    team_cluster.install(agent)
    agent.check("mesos cluster join " + re.search(r"meseta\d+-\S+", login.check("mesos cluster token agent"))[0])
    return agent


def test_ci_ends_on_the_last_good_release_and_loses_no_request(lab, tmp_path):
    django_blog.make_layers()
    images, reader = team_cluster.make_cluster(lab, tmp_path)
    story = release_story.Story(lab, reader, images, add_agent(lab))
    story.start_ingress()
    story.login.check("sbatch --array=1-1000 --time=10 --chdir=/tmp --output=/dev/null --wrap='sleep 120'", "bob")
    story.login.wait("squeue -h -t PD -o %r | grep -x Resources", "bob")
    for stage in release_story.STAGES:
        print(time.strftime("%T"), stage.__name__, flush=True)
        stage(story)
