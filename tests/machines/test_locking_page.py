# SPDX-License-Identifier: Apache-2.0
"""docs/mesos/securing.md, run as printed on a cluster that was set up by hand."""

import json

import pages
from test_secure_cluster import JOB, SLURM, read_states, refusal


def read_agent(machine):
    return json.loads(machine.check("curl -sS localhost:5051/state"))


def test_an_open_cluster_is_locked_under_its_tasks(lab):
    m1, m2, m3, a1 = machines = [lab.boot(name) for name in ("m1", "m2", "m3", "a1")]
    for machine in machines:
        machine.install(SLURM)
        machine.write("/etc/mesos/masters", "m1,m2,m3\n")
        machine.check("systemctl start " + ("mesos-slave" if machine is a1 else "--no-block mesos-master"))
    m2.check("systemctl disable mesos-slave")
    m1.check("systemctl start mesos-marathon mesos-slave")
    m1.wait("test $(mesos agent list | grep -cw active) = 2")
    agents = sorted(m1.check("mesos agent list -q").split())
    for machine in m1, a1:
        node = read_agent(machine)["hostname"]
        m1.wait(f"sbatch --nodelist={node} --wrap='sleep 3600'", "ann")
    pids = [machine.wait(JOB) for machine in (m1, a1)]

    assert "--in-place" in refusal(m1, "init")
    m1.write("/etc/mesos-marathon/failover_timeout", "0\n")
    assert "--failover_timeout" in refusal(m1, "init --in-place")
    m1.check("rm /etc/mesos-marathon/failover_timeout")

    # After the way back, no master or service may start itself again with the folder.
    m1.check("mesos cluster init --in-place")
    restarts = m1.check("systemctl show --value -p ExecMainStartTimestampMonotonic mesos-slave mesos-master").split()
    assert int(restarts[0]) < int(restarts[1]), "the agent restarts right after its check"
    assert "The agent goes on" in m1.check("mesos cluster lock --undo --yes")
    m1.check("systemctl reload mesos-master mesos-marathon")

    reader = pages.Reader(lab, "docs/mesos/securing.md", user="ann")
    first, masters, agent = reader.steps[:3]
    del reader.steps[:3]
    assert "with its service" in reader.run(first, m1)
    for machine in m2, m3:
        assert "without a service" in reader.run(masters, machine)
    reader.token = m1.check("mesos cluster token agent -q").strip()

    # A task without `checkpoint` would not survive the agent's restart.
    m1.check(f"mesos agent deactivate {read_agent(m1)['id']}")
    a1.check("setsid mesos-execute --master=m1,m2,m3 --name=frail --command='sleep 777' --resources='cpus:0.1;mem:32' >/dev/null 2>&1 &")
    a1.wait("pgrep -xf 'sleep 777'")
    assert "checkpoint" in refusal(a1, "join --in-place " + reader.token)
    m1.check(f"mesos agent reactivate {read_agent(m1)['id']}")
    a1.check("kill $(pgrep -xf 'sleep 777')")
    a1.wait("! grep -qszx MESOS_CHECKPOINT=0 /proc/[0-9]*/environ")

    reader.run(agent, a1)
    a1.check("mesos cluster lock --undo --yes")
    assert read_states(a1) == ["inactive", "inactive", "active", "inactive"]
    m1.check("mesos machine remove a1 --yes")
    reader.run(agent, a1)

    m1.wait("mesos cluster lock --check")
    m1.check("squeue", "bob")
    reader.follow("The lock")
    reader.check_all_ran()
    assert sorted(m1.check("mesos agent list -q").split()) == agents
    for place in "m2:5050/state", "a1:5051/state", "m1:8080/v2/apps":
        assert " 426 " in m3.check(f"curl -sSi http://{place}").splitlines()[0]
    assert m1.run("squeue", "bob")[0] != 0
    m1.wait("test $(squeue -h -t R | wc -l) = 2", "ann")

    # It is an ordinary member now, with the daemons that it had.
    for machine in m2, a1:
        machine.check("mesos cluster start")
    assert read_states(m2) == ["active", "active", "inactive", "inactive"]
    a1.check("systemctl restart mesos-slave")
    assert [machine.check(JOB) for machine in (m1, a1)] == pids
    m1.check("scancel 1 2", "ann")
    for machine in m1, a1:
        machine.wait("! " + JOB)
