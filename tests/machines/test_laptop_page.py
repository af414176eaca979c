# SPDX-License-Identifier: Apache-2.0
"""docs/jobs/laptop.md, typed by the member ann on her laptop, for the README's cluster. The test supplies her project, a GPU's
driver, JupyterLab, and a colleague who needs the GPUs."""

import json
import os
import re
import sys

import disks
import pages
from lib import cache, mock_gpus

PAGE = "docs/jobs/laptop.md"
VERSIONS = "tests/slurm-clients.txt"
TRAIN = """import json, os, time
state = json.load(open("checkpoint.json")) if os.path.exists("checkpoint.json") else {"epoch": 0, "weight": 0, "nodes": []}
state["nodes"].append(os.uname().nodename)
print("Resuming" if state["epoch"] else "Starting", "at epoch", state["epoch"], "on GPU", os.environ["CUDA_VISIBLE_DEVICES"])
while state["epoch"] < 20 or not os.path.exists("stop"):
    for x, y in json.load(open("data/points.json")):
        state["weight"] -= 0.1 * x * (state["weight"] * x - y)
    state["epoch"] += 1
    with open("checkpoint.new", "w") as file:
        json.dump(state, file)
    os.rename("checkpoint.new", "checkpoint.json")
    time.sleep(0.2)
os.rename("checkpoint.json", "model.json")
"""


def make_jupyter():
    def make(entry):
        disks.run(sys.executable, "-m", "venv", "--without-pip", entry + "/venv")
        disks.run(sys.executable, "-m", "pip", "--python", entry + "/venv/bin/python", "install", "--quiet",
                  "--no-compile", "--constraint", VERSIONS, "jupyterlab")
    return cache.keep("jupyterlab", [disks.read(VERSIONS), os.path.realpath(sys.executable)], make) + "/venv"


def add_gpus(node, folder):
    node.put(mock_gpus.build_library(folder), "/usr/lib/libnvidia-ml.so.1")
    node.check("mknod /dev/nvidia0 c 195 0; mknod /dev/nvidia1 c 195 1; mknod /dev/nvidiactl c 195 255; systemctl restart mesos-slave")
    node.wait(f"sinfo -h -n {node.name} -o %G | grep gpu")


def add_jupyter(node, environment):
    node.put(environment, "/opt/jupyter")
    node.write("/usr/local/bin/jupyter-lab", '#!/bin/sh\nexec /opt/jupyter/bin/python -m jupyterlab "$@"\n')
    node.check("chmod 755 /usr/local/bin/jupyter-lab")


def check_notebook(laptop, node):
    address, token = laptop.wait("grep -x 'http.*' notebook.url", "ann").strip().split("/lab?")
    assert "JupyterLab" in laptop.check(f"curl -sSf '{address}/lab?{token}'", "ann")
    assert "checkpoint.json" in laptop.check(f"curl -sSf '{address}/api/contents/train.py?{token}'", "ann")
    assert laptop.run(f"curl -sSf {address}/api/contents/train.py", "bob")[0] != 0
    for command in "ssh 1 -- true", "notebook 1", "fetch 1":
        assert node.run("mesos job " + command, "bob")[0] != 0


def test_a_researcher_works_from_her_laptop(lab, tmp_path):
    assert sum(step.commands.count("\n") for step in pages.read_steps(PAGE)) <= 8
    jupyter = make_jupyter()
    lab.share_python()
    m1, m2, m3, laptop = machines = [lab.boot(name) for name in ("m1", "m2", "m3", "laptop")]
    for machine in machines:
        machine.install("/srv/meseta/meseta-slurm_*.deb")
    reader = pages.Reader(lab, "docs/admin/cluster.md", user="ann")
    reader.follow()
    reader.token = re.search(r"meseta1-\S+", m1.check("mesos user add bob; mesos user token ann"))[0]
    add_gpus(m3, tmp_path)
    add_jupyter(m2, jupyter)
    laptop.check("mkdir -p project/data; echo '[[1, 3], [2, 6]]' >project/data/points.json", "ann")
    laptop.check(f"cat >project/train.py <<'END'\n{TRAIN}END", "ann")

    reader.turn_to(PAGE)
    reader.follow("Submit a project")
    m3.wait("find /var/lib/mesos -name checkpoint.json | grep .")
    m1.check("sbatch --gpus=2 --wrap='sleep 3600'", "bob")
    m1.wait("squeue -h -u bob -t running | grep m3", "bob")
    add_gpus(m2, tmp_path)
    laptop.wait("mesos job logs 1 | grep Resuming", "ann")
    reader.follow("Resume after a preemption", "Open JupyterLab")
    check_notebook(laptop, m2)
    reader.follow()
    model = json.loads(laptop.check("cat results/model.json", "ann"))
    assert model["nodes"] == ["m3", "m2"] and round(model["weight"], 2) == 3
