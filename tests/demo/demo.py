# SPDX-License-Identifier: Apache-2.0
"""The first run of a job: ./dev demo

Starts a master and an agent (mesos-local), runs the tutorial's two tasks through a pymesos framework and one
through mesos-execute, shows their status lines and what they wrote into their sandboxes, and ends. With --keep
the cluster stays until Ctrl-C; with --marathon too, and mesos-marathon keeps a small web service running on it. Exits
with 0 when all of that worked.
"""

import argparse
import glob
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BIN = os.path.join(ROOT, "build", "bin")

NEXT = """
What to do next:
    ./dev demo --marathon      keep a cluster running, with a web service and the dashboard
    ./dev test                 run the short tests
    docs/start/tutorial.md     install the packages, and run a job and a Compose file"""
TRY = """Try these in another terminal:
    export PATH="$PWD/build/bin:$PATH" MESOS_MASTER=%s
    mesos app list
    mesos task list --all"""


def say(text):
    print("\n== " + text, flush=True)


def find_port(wanted, count=2):
    """`wanted`, where it and those behind it are free; otherwise others."""
    for port in [wanted] + list(range(15050, 16000, 10)):
        sockets = []
        try:
            for offset in range(count):
                s = socket.socket()
                sockets.append(s)
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                s.bind(("127.0.0.1", port + offset))
            return port
        except OSError:
            continue
        finally:
            for s in sockets:
                s.close()
    sys.exit("no free port was found")


def get_json(address, path):
    with urllib.request.urlopen("http://%s%s" % (address, path), timeout=5) as answer:
        return json.load(answer)


def wait_ready(cluster, address, seconds=30):
    """True when the master counts an active agent."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline and cluster.poll() is None:
        try:
            if get_json(address, "/metrics/snapshot").get("master/slaves_active", 0) >= 1:
                return True
        except OSError:
            pass
        time.sleep(0.05)
    return False


def show_sandboxes(work_dir):
    """Prints every task's stdout; returns all of them as one text."""
    texts = []
    pattern = os.path.join(work_dir, "**", "frameworks", "*", "executors", "*", "runs", "latest", "stdout")
    for path in sorted(glob.glob(pattern, recursive=True)):
        if "/meta/" in path:
            continue
        with open(path, encoding="utf-8", errors="replace") as file:
            text = file.read()
        texts.append(text)
        print(path)
        for line in text.splitlines():
            print("    " + line)
    return "".join(texts)


WEB = {"id": "/web", "cmd": "echo \"Hello from $MESOS_TASK_ID\" > index.html; exec python3 -m http.server $PORT0", "cpus": 0.1,
       "mem": 32, "instances": 2, "labels": {"demo": "yes"},
       "healthChecks": [{"protocol": "MESOS_HTTP", "path": "/", "intervalSeconds": 2, "delaySeconds": 1}]}


def run_service(address):
    """A web service with two instances. What went wrong, as a list of sentences."""
    say("A web service with two instances, which mesos-marathon keeps running")
    request = urllib.request.Request("http://%s/v2/apps" % address, json.dumps(WEB).encode(), {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=10):
        pass
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        app = get_json(address, "/v2/apps/web")["app"]
        if app["tasksHealthy"] == WEB["instances"]:
            for task in app["tasks"]:
                url = "http://%s:%d/" % (task["host"], task["ports"][0])
                with urllib.request.urlopen(url, timeout=10) as answer:
                    print("%s says: %s" % (url, answer.read().decode().strip()))
            return []
        time.sleep(0.1)
    return ["the web service did not start: %s" % json.dumps(app.get("lastTaskFailure", {}).get("message", "see %s" % address))]


def run_jobs(address, directory, work_dir):
    """What went wrong, as a list of sentences."""
    wrong = []
    say("The tutorial's framework, on pymesos: `echo HelloWorld` and `mkdir %s`" % directory)
    if subprocess.run([sys.executable, os.path.join(ROOT, "tests", "demo", "tutorial.py"), "--master=" + address,
                       "--directory=" + directory], stdin=subprocess.DEVNULL, timeout=120, check=False).returncode != 0:
        wrong.append("the tutorial's tasks did not finish")
    if not os.path.isdir(directory):
        wrong.append("the second task's directory is not there")

    say("One task from the shell: mesos-execute")
    if subprocess.run([os.path.join(BIN, "mesos-execute"), "--master=" + address, "--name=echo-test",
                       "--command=echo \"Hello, World\""], stdin=subprocess.DEVNULL, timeout=120,
                      check=False).returncode != 0:
        wrong.append("mesos-execute did not end with 0")

    say("What the tasks wrote, in their sandboxes")
    written = show_sandboxes(work_dir)
    for line in ("HelloWorld", "Hello, World"):
        if line not in written.splitlines():
            wrong.append("no sandbox holds the line '%s'" % line)
    return wrong


def main():
    parser = argparse.ArgumentParser(prog="demo")
    parser.add_argument("--keep", action="store_true", help="leave the cluster running until Ctrl-C")
    parser.add_argument("--marathon", action="store_true", help="the same, with mesos-marathon and a web service on it")
    parser.add_argument("--port", type=int, default=5050)
    options = parser.parse_args()

    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, signal.default_int_handler)
    place = tempfile.mkdtemp(prefix="meseta-demo-")
    os.chmod(place, 0o755)
    work_dir = os.path.join(place, "work")
    address = "127.0.0.1:%d" % find_port(options.port)
    service = "127.0.0.1:%d" % find_port(8080, 1) if options.marathon else None
    say("Starting a master and an agent: mesos-local" + (" --marathon" if service else ""))
    more = ["--marathon", "--marathon_port=" + service.split(":")[1]] if service else []
    with open(os.path.join(place, "mesos-local.log"), "wb") as log:
        cluster = subprocess.Popen([os.path.join(BIN, "mesos-local"), "--port=" + address.split(":")[1],
                                    "--work_dir=" + work_dir, *more], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        if not wait_ready(cluster, address):
            wrong = ["the cluster did not start"]
        else:
            print("The dashboard is on http://%s/" % address)
            wrong = run_jobs(address, os.path.join(place, "made-by-a-task"), work_dir)
            if not wrong and service:
                wrong = run_service(service)
            if not wrong and (options.keep or service):
                say("The cluster goes on until Ctrl-C; the dashboard is on http://%s/" % address)
                if service:
                    print("The page of its services is on http://%s/" % service)
                print((TRY if service else TRY.replace("    mesos app list\n", "")) % address, flush=True)
                try:
                    cluster.wait()
                except KeyboardInterrupt:
                    pass
    except subprocess.TimeoutExpired as error:
        wrong = ["%s took too long" % error.cmd[0]]
    except KeyboardInterrupt:
        wrong = None
    finally:
        cluster.send_signal(signal.SIGTERM)
        try:
            status = cluster.wait(30)
        except subprocess.TimeoutExpired:
            cluster.kill()
            status = cluster.wait()
    if wrong is None:
        shutil.rmtree(place, ignore_errors=True)
        return 130
    if status != 0:
        wrong.append("mesos-local ended with %d" % status)
    if wrong:
        for path in sorted(glob.glob(os.path.join(place, "**", "*.log"), recursive=True)):
            with open(path, encoding="utf-8", errors="replace") as file:
                print("-- %s\n%s" % (path, file.read()[-4000:]))
    shutil.rmtree(place, ignore_errors=True)
    say("All of it worked." if not wrong else "Not all of it worked: " + "; ".join(wrong) + ".")
    if not wrong:
        print(NEXT)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
