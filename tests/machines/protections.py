# SPDX-License-Identifier: Apache-2.0
"""What 0.6.0 had as settings, and what now always holds. A probe tries one of them as a member, and says whether it holds.

The cluster is that of team_cluster.py, with the project `team` of ann, an ingress, and the agent m4 with GPUs."""

import json
import shlex

# The first eight have vanished. The others have become defaults.
SETTINGS = ["personal_groups", "owned_domains", "confine_projects", "isolate_gpus", "private_job_shm", "request_before_ready",
            "rollback_skips_steps", "job_node_names", "owner_limits", "headroom", "app_log_size", "auto_mem_limit", "job_requeue",
            "probe_network", "marathon.election_timeout", "backup_dir", "launch_ports"]
FAILING_SITE = """name: {0}-site
services:
  web:
    image: nginx
    x-ingress: {0}.example.net
    configs: [{{source: site, target: /etc/nginx/conf.d/default.conf}}]
configs: {{site: {{content: "server {{ listen 80; return 500; }}"}}}}
"""
MIGRATING = """name: {0}-steps
services:
  migrate: {{image: nginx, command: [echo, "schema $RELEASE"]}}
  web: {{image: nginx, environment: [RELEASE], depends_on: {{migrate: {{condition: service_completed_successfully}}}}}}
"""
# Without the driver, an open that the cgroup allows fails with another error.
IN_A_JOB = """echo "nodes=$SLURM_JOB_NODELIST"; cat /dev/nvidia0; touch /dev/shm/{0}
    scontrol show job $SLURM_JOB_ID"""


class Probes:
    """`name` is a new member's. It keeps what one round leaves apart from the next."""

    def __init__(self, login, agent, name):
        self.login, self.agent, self.name = login, agent, name
        login.check("mesos user add " + name)

    def refuses(self, user, app, reason, flags=""):
        definition = json.dumps({"cmd": "true", "instances": 0, "portDefinitions": [], **app})
        status, output = self.login.run(f"echo {shlex.quote(definition)} | mesos app deploy - {flags}", user)
        assert status == 0 or reason in output, output
        if status == 0:
            self.login.check(f"mesos app delete {app['id']} --yes {flags}", user)
        return status != 0

    def try_definitions(self):
        mount = {"type": "MESOS", "docker": {"image": "nginx"}, "volumes": [{"containerPath": "/x", "hostPath": "/etc", "mode": "RO"}]}
        crowd = {"instances": 10001, "cpus": 0.1, "constraints": [["hostname", "IS", "none"]]}
        return {"personal_groups": self.refuses("bob", {"id": f"/{self.name}/app"}, self.name),
                "owned_domains": self.refuses("bob", {"id": f"/web-{self.name}"}, self.name),
                "confine_projects": self.refuses("ann", {"id": f"/team/{self.name}", "container": mount}, "allow", "--project=team"),
                "owner_limits": self.refuses("bob", {"id": f"/bob/{self.name}", **crowd}, "owner_limits")}

    def try_a_job(self):
        script = shlex.quote(IN_A_JOB.format(self.name) + "; true")
        self.login.check(f"sbatch --wait -w m4 --mem=64 -t 5 -o {self.name}.out --wrap={script}", "ann", timeout=120)
        output = self.agent.check(f"cat {self.name}.out", "ann")
        return {"job_node_names": "nodes=m4\n" in output, "isolate_gpus": "Operation not permitted" in output,
                "private_job_shm": self.agent.run("test -e /dev/shm/" + self.name)[0] != 0,
                "job_requeue": "Requeue=1" in output}

    def try_a_failing_site(self):
        """It waits until the site counts as ready, or has been asked."""
        stack = f"/ann/{self.name}-site"
        self.login.write("/home/ann/site.yaml", FAILING_SITE.format(self.name))
        self.login.check("mesos app deploy site.yaml", "ann")
        app = json.loads(self.login.wait(f"mesos app info {stack}/web -o json", "ann"))
        output = self.login.wait(f"""mesos app logs {stack}/web | grep '" 500 ' ||
            mesos app list | grep -E '^{stack}/web +running '""", "ann")
        self.login.check(f"mesos app delete {stack} --yes", "ann")
        return {"request_before_ready": '" 500 ' in output, "auto_mem_limit": app["mem"] == 128}

    def try_a_rollback(self):
        stack = f"/ann/{self.name}-steps"
        self.login.write("/home/ann/steps.yaml", MIGRATING.format(self.name))
        for release in 1, 2:
            self.login.check(f"RELEASE={release} mesos app deploy steps.yaml --wait --watch=0", "ann")
        self.login.check(f"mesos app rollback {stack} --wait", "ann")
        output = self.login.check(f"mesos app logs {stack}/migrate; mesos app delete {stack} --yes", "ann")
        return {"rollback_skips_steps": "schema 1" not in output}

    def try_defaults(self):
        """These take a full cluster, a failure or a firewall to show, which other tests have. So this reads what the daemons run with."""
        service = json.loads(self.login.check("curl -sfL localhost:8079/config"))
        agent = json.loads(self.login.check("mesos flags --agent=m4 -o json"))
        wanted = {"headroom": "0.2", "app_log_size": "10MB", "election_timeout": "2secs", "launch_ports": "56000-60999"}
        return {name: service.get(name) == value for name, value in wanted.items()} | {"probe_network": agent["probe_network"] == "true"}

    def try_all(self):
        return self.try_defaults() | self.try_definitions() | self.try_a_job() | self.try_a_failing_site() | self.try_a_rollback()
