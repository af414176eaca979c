# SPDX-License-Identifier: Apache-2.0
"""Bob's eight-hour jobs fill the README's cluster and a plain agent. Ann updates her stack, runs a migration, and loses a node.
No job ends for her, and no admin acts. Each instance of her site needs a whole CPU, so what the jobs leave by chance does not do."""

import json
import re
import time

import team_cluster
from lab import VERSION_1_TREES, has_version_1

STACK = """name: shop
services:
  db:
    image: postgres:15
    environment: {POSTGRES_PASSWORD: secret}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -h localhost, interval: 2s, start_period: 2m}
  web:
    image: nginx
    environment: {RELEASE: "${RELEASE}"}
    deploy: {replicas: 2, resources: {reservations: {cpus: "1"}}}
volumes: {data: {}}
"""


def list_jobs(login):
    """The node of each running job."""
    return dict(line.split() for line in login.check("squeue -h -t R -o '%i %N'", "bob").splitlines())


def list_nodes(lab, service):
    """The node of each running instance."""
    tasks = json.loads(lab.machines[0].check(f"mesos app info shop/{service} -o json", "ann"))["tasks"]
    return [machine for task in tasks for machine in lab.machines
            if task["state"] == "TASK_RUNNING" and task["host"] in (machine.name, machine.address)]


def release(login, number):
    login.check(f"RELEASE={number} mesos app deploy compose.yaml --wait --watch=0", "ann")
    assert login.check("mesos app run shop/web printenv RELEASE", "ann").split()[-1] == str(number)


def fill(lab):
    login = lab.machines[0]
    login.check("sbatch --array=1-500 --time=8:00:00 --wrap='sleep 8h'", "bob")
    login.wait("squeue -h -t PD -o %r | grep -x Resources", "bob")
    login.wait("test $(squeue -h -t R | wc -l) -ge 3", "bob")
    return list_jobs(login)


def test_services_stay_up_on_a_full_cluster(lab, tmp_path):
    team_cluster.make_cluster(lab, tmp_path)
    login = lab.machines[0]
    agent = lab.boot("m4", cgroups=1 if has_version_1(VERSION_1_TREES) else 2)
    team_cluster.install(agent)
    agent.check("mesos cluster join " + re.search(r"meseta\d+-\S+", login.check("mesos cluster token agent"))[0])
    login.write("/home/ann/compose.yaml", STACK)
    release(login, 1)
    jobs = fill(lab)

    release(login, 2)
    login.check("mesos app run shop/db env PGPASSWORD=secret psql -h db -U postgres -c 'create table orders (n int)'", "ann")
    assert jobs.items() <= list_jobs(login).items()

    lost = next(node for node in list_nodes(lab, "web") if node is not login)
    lost.cut_power()
    began = time.monotonic()
    login.wait("mesos app info shop/web -o json | python3 -c 'import json, sys; "
               f"sys.exit(sum(task[\"state\"] == \"TASK_RUNNING\" and task[\"host\"] not in {json.dumps([lost.name, lost.address])} "
               "for task in json.load(sys.stdin)[\"tasks\"]) < 2)'", "ann")
    print(f"The site was whole {time.monotonic() - began:.0f} s after the power cut")
    jobs = {job: node for job, node in jobs.items() if node != lost.name}

    lost.start()
    login.wait(f"sinfo -h -n {lost.name} -o %T | grep -Ex 'idle|mixed|allocated'", "ann")
    login.wait("mesos app exec shop/db psql -U postgres -c 'select * from orders'", "ann")
    release(login, 3)
    assert jobs.items() <= list_jobs(login).items()

    # An app that needs more than the headroom learns when it starts, and which jobs are in its way. It must not fit beside db.
    cpus = int(login.check("sinfo -h -n m1 -o %c", "ann"))
    login.check(f"echo '{json.dumps({'id': 'large', 'cmd': 'sleep 8h', 'cpus': cpus - 0.05})}' | mesos app deploy -", "ann")
    login.wait(r"mesos app info large | grep -E 'until they end: job [0-9]+.* on m[1-4], by '", "ann")
