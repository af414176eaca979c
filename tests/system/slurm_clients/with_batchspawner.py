# SPDX-License-Identifier: Apache-2.0
"""JupyterHub starts a user's server as a job, and stops it. This file is also the hub's configuration."""

import getpass
import json
import os
import subprocess
import time
import urllib.request

TOKEN = "a-token-of-this-test"


def configure(c):
    import batchspawner  # noqa: F401 (it adds a call to the hub's API)
    from jupyterhub.proxy import Proxy

    class NoProxy(Proxy):
        """The test talks to the hub and the server directly."""
        routes = {}

        async def add_route(self, routespec, target, data):
            self.routes[routespec] = {"routespec": routespec, "target": target, "data": data}
            with open("routes.json", "w", encoding="utf-8") as file:
                json.dump(self.routes, file)

        async def delete_route(self, routespec):
            self.routes.pop(routespec, None)

        async def get_all_routes(self):
            return self.routes

    c.JupyterHub.update(proxy_class=NoProxy, hub_ip="127.0.0.1", hub_port=8081, spawner_class="batchspawner.SlurmSpawner",
                        authenticator_class="null", services=[{"name": "test", "api_token": TOKEN}],
                        load_roles=[{"name": "test", "scopes": ["admin:users", "admin:servers", "access:servers"], "services": ["test"]}])
    c.Proxy.should_start = False
    c.Spawner.update(args=["--allow-root"], start_timeout=600, http_timeout=600,
                     environment={name: os.environ[name] for name in ("PATH", "MESOS_MASTER")})
    c.SlurmSpawner.update(exec_prefix="", req_partition="debug", req_runtime="0:20:00", req_memory="1G", req_nprocs="1",
                          req_homedir=os.getcwd(), req_prologue="export HOME=$PWD", state_exechost_exp="127.0.0.1")


def ask(method, url):
    request = urllib.request.Request(url, method=method, headers={"Authorization": "token " + TOKEN})
    with urllib.request.urlopen(request, timeout=300) as answer:
        return json.loads(answer.read() or "null")


def wait_for(condition):
    while True:
        try:
            if condition():
                return
        except OSError:
            pass
        time.sleep(0.2)


def main():
    user = "http://127.0.0.1:8081/hub/api/users/" + getpass.getuser()
    with subprocess.Popen(["jupyterhub", "-f", __file__]) as hub:
        try:
            wait_for(lambda: ask("POST", user))
            ask("POST", user + "/server")
            wait_for(lambda: ask("GET", user)["server"])
            job = ask("GET", user)["servers"][""]["state"]["job_id"]
            with open("routes.json", encoding="utf-8") as file:
                (server,) = [route["target"] + path for path, route in json.load(file).items() if path.startswith("/user/")]
            print(ask("GET", server + "api/status")["kernels"], "kernels", flush=True)
            ask("DELETE", user + "/server")
            wait_for(lambda: b"CANCELLED" in subprocess.check_output(["sacct", "-nXP", "-j", job, "-o", "State"]))
            print("stopped")
        finally:
            hub.terminate()


if __name__ == "__main__":
    main()
else:
    configure(get_config())  # noqa: F821
