# SPDX-License-Identifier: Apache-2.0
"""mesos-mpirun with a stand-in for mpiexec, so that the short run needs no MPI. test_mpirun.py has the real ones."""

import os

from test_mpirun import mpirun, wait_idle

# Like MPICH's hydra, it runs a command on each host of its host file through the launcher. The command is the last word.
MPIEXEC = r"""#!/bin/sh
[ "$1" != --version ] || exec echo HYDRA
while [ $# -gt 1 ]; do
    case "$1" in -launcher-exec) launcher=$2 ;; -f) hosts=$2 ;; esac
    shift
done
for host in $(cut -d: -f1 "$hosts"); do "$launcher" "$host" "$1" & done
wait
"""


def test_a_command_runs_on_each_agent(cluster, master):
    agents = [cluster.start_agent(master, ip="127.0.0.%d" % i, hostname="127.0.0.%d" % i) for i in (1, 2)]
    scripts = {"mpiexec": MPIEXEC, "rank": "#!/bin/sh\npwd >>%s\n" % cluster.path("places")}
    for name, text in scripts.items():
        with open(cluster.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(cluster.path(name), 0o755)
    status, _, err = mpirun(cluster, "--mpiexec=" + cluster.path("mpiexec"), "-n", "2", "-ppn", "1", cluster.path("rank"))
    assert status == 0, err
    with open(cluster.path("places"), encoding="utf-8") as file:
        assert sorted(line.partition("/slaves/")[0] for line in file) == [agent.flags["work_dir"] for agent in agents]
    wait_idle(master)
