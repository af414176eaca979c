# SPDX-License-Identifier: Apache-2.0
"""Images for others than command tasks, and what stays of them: custom executors, containers that stand alone, sessions
after a restart of the agent, volumes; other ways to make a root of layers; removal while containers use them."""

import http.server
import json
import os
import ssl
import subprocess
import tarfile
import threading
import time

import pytest

import harness
import leftovers
import pods
import registry as registries
from cli import FAILED, Cli
from harness import make_task, scalar, wait_for
from imaged import image, make_base, run, start_agent, wait_gone
from lib.executors import encode
from lib.mock_registry import StandIn, make_answers
from pods import call
from registry import make_layer
from test_executor_custom import seen
from test_flags import try_to_start

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="images need an agent of root")

HERE = os.path.dirname(os.path.abspath(__file__))
DATA = make_layer([("data", None), ("data/below", "below"), ("data/old", "old"), ("again", None), ("again/below", "")])
CHANGES = make_layer([("data/.wh.old", ""), ("data/above", "above"), ("again/.wh..wh..opq", ""), ("again/above", "")])


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    """A folder with images."""
    folder = str(tmp_path_factory.mktemp("images"))
    base = make_base()
    links = make_layer([("lib", (tarfile.SYMTYPE, "usr/lib")), ("lib64", (tarfile.SYMTYPE, "usr/lib64"))])
    registries.save(folder, "plain", [base])
    registries.save(folder, "app", [base], Cmd=["sleep", "1000"], Env=["A=image", "PATH=/bin"], WorkingDir="/app/here")
    registries.save(folder, "hosted", [base, links], Entrypoint=["/usr/bin/python3", "/tests/custom_executor.py"])
    registries.save(folder, "changed", [base, DATA, CHANGES])
    registries.save(folder, "data", [DATA])
    registries.save(folder, "deep", [base] + [make_layer([("layer", str(i)), ("own-%d" % i, "")]) for i in range(119)])
    return folder


@pytest.fixture
def agent(cluster, master, images):
    return start_agent(cluster, master, images)


def host(path, target=None):
    return {"mode": "RO", "host_path": path, "container_path": target or path}


# ---- other containers than those of command tasks ----

@pytest.mark.parametrize("command", [{"value": "exec /usr/bin/python3 /tests/custom_executor.py"}, {"shell": False}],
                         ids=["command", "entry"])
def test_a_custom_executor(cluster, agent, scheduler, command):
    """It is in the image itself, here with the machine's Python."""
    executor = {"type": "CUSTOM", "executor_id": {"value": "own"}, "command": command,
                "container": image("hosted", volumes=[host("/usr"), host(HERE, "/tests")]),
                "resources": [scalar("cpus", 0.1), scalar("mem", 64)]}
    short, long = [make_task(executor=executor, data=encode(what)) for what in ("finish", "run")]
    scheduler.launch(scheduler.take_offer(), [short, long], refuse_seconds=0)
    assert scheduler.wait_end(short["task_id"]["value"])["state"] == "TASK_FINISHED"
    scheduler.wait_update(long["task_id"]["value"], "TASK_RUNNING")
    environment = dict(seen(cluster, agent, scheduler, "own"))["environment"]
    assert environment["MESOS_SANDBOX"] == "/mnt/mesos/sandbox"
    scheduler.kill(long["task_id"]["value"])
    assert scheduler.wait_end(long["task_id"]["value"])["state"] == "TASK_KILLED"
    scheduler.call("SHUTDOWN", executor_id={"value": "own"}, agent_id=long["agent_id"])
    wait_gone(agent)


def test_one_that_stands_alone(agent):
    name = {"value": "alone"}
    started = call(agent, "LAUNCH_CONTAINER", container_id=name, container=image("app"))
    assert started.status == 200, started.text
    session = {"value": "look", "parent": name}
    command = {"value": "echo $A >seen; pwd >>seen; cat /of-the-image >>/app/here/seen"}
    assert call(agent, "LAUNCH_NESTED_CONTAINER_SESSION", container_id=session, command=command).status == 200
    # What has no image of its own is on the machine's file system.
    inner = {"value": "inner", "parent": name}
    command = {"value": "test ! -e /of-the-image && test $PWD = $MESOS_SANDBOX"}
    assert call(agent, "LAUNCH_NESTED_CONTAINER", container_id=inner, command=command).status == 200
    assert call(agent, "WAIT_NESTED_CONTAINER", container_id=inner).json()["wait_nested_container"]["exit_status"] == 0
    seen_file = agent.flags["work_dir"] + "/provisioner/alone/upper/app/here/seen"
    with open(seen_file, encoding="utf-8") as file:
        assert file.read() == "image\n/app/here\nyes"
    agent.kill()
    agent.restart()
    assert call(agent, "LAUNCH_NESTED_CONTAINER_SESSION", container_id=session, command={"value": "pwd >now"}).status == 200
    with open(os.path.dirname(seen_file) + "/now", encoding="utf-8") as file:
        assert file.read() == "/app/here\n"
    assert call(agent, "KILL_CONTAINER", container_id=name).status == 200
    wait_gone(agent)


def test_a_session_after_a_restart(cluster, master, images):
    agent = start_agent(cluster, master, images)
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=1000.0)
    task = make_task("sleep 1000", container=image("app"))
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    agent.kill()
    agent.restart()
    cluster.wait_registered(agent, master)
    assert Cli(cluster, master)(["task", "exec", task["task_id"]["value"], "sh", "-c", "pwd; echo $A"]) == "/app/here\nimage\n"
    scheduler.kill(task["task_id"]["value"])
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_KILLED"
    wait_gone(agent)


# ---- layers ----

def test_many_layers(cluster, agent, scheduler):
    """More than a page of options names."""
    end, text = run(cluster, agent, scheduler, "cat /layer /of-the-image; ls -d /own-0 /own-118; touch /new", image("deep"))
    assert (end["state"], text) == ("TASK_FINISHED", "118yes/own-0\n/own-118\n"), end
    wait_gone(agent)


LOOK = "cat /data/*; ls /again; touch /data/new && cat /of-the-image"


def test_layers_are_copied(cluster, master, images):
    agent = start_agent(cluster, master, images, image_provisioner_backend="copy")
    end, text = run(cluster, agent, cluster.scheduler(master), LOOK, image("changed"))
    assert (end["state"], text) == ("TASK_FINISHED", "abovebelowabove\nyes"), end
    wait_gone(agent)


@pytest.mark.parametrize("store", ["apart", "there"])
def test_where_overlayfs_does_not_work(cluster, master, images, store):
    """As in a container that has an agent: the work directory, and perhaps the store, is on an overlayfs."""
    for name in ("below", "upper", "work", "merged"):
        os.makedirs(cluster.path(name))
    mount = "mount -t overlay overlay -o lowerdir=%s,upperdir=%s,workdir=%s %s" % tuple(
        cluster.path(name) for name in ("below", "upper", "work", "merged"))
    if subprocess.run(["unshare", "-m", "sh", "-c", mount], check=False).returncode != 0:
        pytest.skip("temporary files are on an overlayfs already")
    agent = start_agent(cluster, master, images, work_dir=cluster.path("merged/agent"),
                        docker_store_dir=cluster.path("merged/store" if store == "there" else "store"),
                        prefix=["unshare", "-m", "sh", "-c", mount + ' && exec "$0" "$@"'])
    scheduler = cluster.scheduler(master)
    task = make_task('test "$(%s)" = "$(echo abovebelowabove; echo yes)"' % LOOK, container=image("changed"))
    scheduler.launch(scheduler.take_offer(), [task])
    end = scheduler.wait_end(task["task_id"]["value"])
    assert end["state"] == "TASK_FINISHED", end
    assert agent.is_running()


def test_volumes_of_images(cluster, master, images):
    agent = start_agent(cluster, master, images, docker_store_dir="store")  # beneath its working directory
    scheduler = cluster.scheduler(master)

    def volume(path, mode="RW"):
        return {"mode": mode, "container_path": path, "image": image("data")["mesos"]["image"]}
    command = "cat data/data/below; touch data/new; touch read/new || echo ' no'"
    end, text = run(cluster, agent, scheduler, command, {"type": "MESOS", "volumes": [volume("data"), volume("read", "RO")]})
    assert (end["state"], text) == ("TASK_FINISHED", "below no\n"), end
    end, text = run(cluster, agent, scheduler, "cat /of-the-image /opt/data/data/below; touch /opt/data/new",
                    image("plain", volumes=[volume("/opt/data")]))
    assert (end["state"], text) == ("TASK_FINISHED", "yesbelow"), end
    inner = make_task("cat data/data/below", container={"type": "MESOS", "volumes": [volume("data")]})
    executor = pods.launch(scheduler, [inner])
    assert scheduler.wait_end(inner["task_id"]["value"])["state"] == "TASK_FINISHED"
    assert pods.task_file(agent, executor, inner) == "below"
    wait_gone(agent)


# ---- removal ----

def layers(cluster):
    return set(os.listdir(cluster.path("store/layers")))


def test_unused_images_go_as_the_disk_fills(cluster, master, images):
    config = {"image_disk_headroom": 1.0, "image_disk_watch_interval": {"nanoseconds": 200000000},
              "excluded_images": [{"type": "DOCKER", "docker": {"name": "data"}}]}
    agent = start_agent(cluster, master, images, image_gc_config=json.dumps(config))
    scheduler = cluster.scheduler(master)
    task = make_task("sleep 1000", container=image("app"))
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    volume = {"mode": "RO", "container_path": "data", "image": image("data")["mesos"]["image"]}
    assert run(cluster, agent, scheduler, "true", image("changed", volumes=[volume]))[0]["state"] == "TASK_FINISHED"
    wait_for(lambda: sorted(os.listdir(cluster.path("store/images"))) == ["app", "data"], what="the other image to go")
    assert "Removing unused images: the disk of " in agent.read_log()
    assert agent.metrics()["containerizer/mesos/filesystem/containers_new_rootfs"] == 1
    assert agent.metrics()["containerizer/mesos/provisioner/docker_store/image_pull_ms/count"] >= 3


@pytest.mark.parametrize("config, text", [
    ("{", "Flag 'image_gc_config' cannot be used"), ('{"image_disk_headroom": 2}', "'image_disk_headroom' must be between 0.0 and 1.0"),
    ('{"image_disk_watch_interval": {"nanoseconds": 0}}', "'image_disk_watch_interval' must be greater than 0"),
])
def test_a_bad_config_of_removal(tmp_path, config, text):
    assert text in try_to_start("mesos-agent", tmp_path, "--ip=127.0.0.1", "--image_gc_config=" + config)


def test_no_removal_takes_what_containers_have(cluster, master, images, tmp_path):
    """Neither another agent's nor one by hand; also when the name has come to mean another image."""
    moving = str(tmp_path)
    registries.save(moving, "moving", [make_base()])
    first = start_agent(cluster, master, moving)
    scheduler = cluster.scheduler(master)
    task = make_task("until [ -e go ]; do sleep 0.05; done; cat /of-the-image", container=image("moving"))
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait_update(task["task_id"]["value"], "TASK_RUNNING")
    old = layers(cluster)
    registries.save(moving, "moving", [make_base(), make_layer([("of-the-image", "new")])])
    anew = image("moving")
    anew["mesos"]["image"]["cached"] = False
    assert run(cluster, first, scheduler, "cat /of-the-image", anew)[1] == "new"
    wait_for(lambda: len(os.listdir(first.flags["work_dir"] + "/provisioner")) == 1, what="the second container to go")
    second = start_agent(cluster, master, images, resources="cpus:0.1;mem:32;disk:10")
    assert second.post("/api/v1", {"type": "PRUNE_IMAGES"}).status == 200
    assert layers(cluster) == old
    prune = [os.path.join(harness.BIN, "mesos-image"), "prune", "--docker_store_dir=" + cluster.path("store")]
    subprocess.run(prune, check=True, timeout=60)
    assert layers(cluster) == old
    sandbox = cluster.sandbox(first, scheduler.framework_id, task["task_id"]["value"])
    with open(sandbox + "/go", "w", encoding="utf-8"):
        pass
    assert scheduler.wait_end(task["task_id"]["value"])["state"] == "TASK_FINISHED"
    # What the first agent remembers is not there any more, and is brought again.
    wait_gone(first)
    subprocess.run(prune, check=True, timeout=60)
    assert not layers(cluster)
    assert run(cluster, first, scheduler, "cat /of-the-image", image("moving"))[1] == "new"


# ---- what goes wrong ----

def test_the_agent_dies_at_any_moment(cluster, master, tmp_path):
    """While it pulls, unpacks, launches, takes down: what runs goes on, no layer is there by half, nothing stays mounted."""
    large = make_layer([("large/%d" % i, os.urandom(20000)) for i in range(500)], bytes)
    registries.save(tmp_path, "small", [make_base()])
    agent = start_agent(cluster, master, str(tmp_path))
    scheduler = cluster.scheduler(master, checkpoint=True, failover_timeout=1000.0)
    long = make_task("until [ -e go ]; do sleep 0.05; done; cat /of-the-image", container=image("small"))
    scheduler.launch(scheduler.take_offer(), [long], refuse_seconds=0)
    scheduler.wait_update(long["task_id"]["value"], "TASK_RUNNING")
    tasks = []
    for i, delay in enumerate((0.0, 0.02, 0.05, 0.1, 0.2, 0.4)):
        registries.save(tmp_path, "large-%d" % i, [make_base(), large, make_layer([("own", str(i))])])
        task = make_task("ls /large >/dev/null", container=image("large-%d" % i))
        scheduler.launch(scheduler.take_offer(), [task], refuse_seconds=0)
        tasks.append(task)
        time.sleep(delay)
        agent.kill()
        for name in layers(cluster):
            folder = cluster.path("store/layers", name)
            assert not os.path.exists(folder + "/large") or len(os.listdir(folder + "/large")) == 500
        agent.restart()
        cluster.wait_registered(agent, master)
    for task in tasks:
        scheduler.wait_end(task["task_id"]["value"], timeout=30)
    place = agent.flags["work_dir"] + "/provisioner"
    wait_for(lambda: os.listdir(place) and len(os.listdir(place)) == 1, what="the places of others to go")
    assert not leftovers.find_mounts_below(cluster.directory)
    assert run(cluster, agent, scheduler, "ls /large | busybox wc -l; cat /own", image("large-0"))[1] == "500\n0"
    assert not os.listdir(cluster.path("store/staging"))
    with open(cluster.sandbox(agent, scheduler.framework_id, long["task_id"]["value"]) + "/go", "w", encoding="utf-8"):
        pass
    assert scheduler.wait_end(long["task_id"]["value"])["state"] == "TASK_FINISHED"


def test_others_are_served_while_a_registry_hangs(cluster, master):
    answers, released = make_answers(make_base()), threading.Event()

    def hang(request):
        released.wait(60)
        request.close_connection = True
    server = StandIn({**answers, "/v2/slow/manifests/latest": hang})
    agent = start_agent(cluster, master, "http://" + server.address)
    scheduler = cluster.scheduler(master)
    slow = make_task("true", container=image("slow"))
    scheduler.launch(scheduler.take_offer(), [slow], refuse_seconds=0)
    wait_for(lambda: agent.get("/images").json()["pulls"], what="the pull")
    assert run(cluster, agent, scheduler, "cat /of-the-image", image("app"))[1] == "yes"
    assert agent.get("/images").json()["pulls"] == [{"name": "slow", "progress": "Asking its registry"}]
    released.set()
    assert "cannot be asked" in scheduler.wait_end(slow["task_id"]["value"])["message"]
    server.close()


def test_from_the_shell(cluster, master, agent):
    cli, of = Cli(cluster, master), "--agent=" + agent.state()["id"]
    cli(["image", "pull", of, "plain", "data"])
    listed = cli.json(["image", "list", of])["images"]
    assert [(one["name"], one["layers"], one["containers"]) for one in listed] == [("data", 1, 0), ("plain", 1, 0)]
    assert all(one["size"] > 0 for one in listed)
    cli.fails(["image", "pull", of, "none"], FAILED, "none.tar': No such file")
    cli(["image", "prune", of, "data"])
    assert [line.split()[0] for line in cli(["image", "list", of]).splitlines()] == ["IMAGE", "data"]
    # The same on the machine itself.
    store = "--store=" + cluster.path("store")
    assert cli(["image", "list", store]).split()[:3] == ["data", "1", "layers"]
    cli(["image", "prune", store])
    assert cli(["image", "list", store]) == ""


# ---- logins, checks, certificates ----

def test_logins_of_an_image(cluster, master):
    """They count before the agent's, and are shown nowhere."""
    answers, login = make_answers(make_base()), encode("jane:secret")

    def guard(path):
        return lambda request: request.answer(200, answers[path]) if request.headers.get("Authorization") == "Basic " + login \
            else request.answer(401, WWW_Authenticate='Basic realm="x"')
    server = StandIn({path: guard(path) for path in answers})
    agent = start_agent(cluster, master, "http://" + server.address, docker_config=json.dumps({server.address: {"auth": "wrong"}}))
    scheduler = cluster.scheduler(master)
    end, _ = run(cluster, agent, scheduler, "true", image("app"))
    assert "says that this is not allowed" in end["message"]
    own = image("app")
    data = encode(json.dumps({"auths": {server.address: {"auth": login}}}))
    own["mesos"]["image"]["docker"]["config"] = {"type": "VALUE", "value": {"data": data}}
    end, text = run(cluster, agent, scheduler, "cat /of-the-image", own)
    assert text == "yes", end
    for daemon in (master, agent):
        assert data not in daemon.get("/state").text and login not in daemon.read_log()
    server.close()


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if self.path == "/" else 404)
        self.end_headers()

    def log_message(self, *_):
        pass


def test_https_checks(cluster, agent, scheduler, tmp_path):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=x", "-keyout", tmp_path / "key",
                    "-out", tmp_path / "crt"], check=True, capture_output=True, timeout=60)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "crt", tmp_path / "key")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()

    def check(path):
        return {"type": "HTTP", "http": {"port": server.server_port, "path": path, "scheme": "https"}, "delay_seconds": 0,
                "interval_seconds": 0.1, "grace_period_seconds": 0, "consecutive_failures": 1}
    task = make_task("sleep 1000", container=image("plain"), health_check=check("/"))
    scheduler.launch(scheduler.take_offer(), [task])
    scheduler.wait("UPDATE", lambda e: e["update"]["status"].get("healthy"))
    scheduler.kill(task["task_id"]["value"])
    bad = make_task("sleep 1000", container=image("plain"), health_check=check("/no/such"))
    scheduler.launch(scheduler.take_offer(), [bad])
    end = scheduler.wait_end(bad["task_id"]["value"])
    assert (end["state"], end["healthy"]) == ("TASK_KILLED", False)
    server.shutdown()
    server.server_close()
