# SPDX-License-Identifier: Apache-2.0
"""An ordinary user's limits, from systemd and cgroups of version 2. Only user-mode Linux has those controllers on every host."""

import os

import pytest

import harness
import registry as registries
from imaged import make_base
from lib.uml import run_in_uml

# The story runs in a unit of root. So what it starts as nobody has no delegated cgroup, like a login by ssh.
STORY = r"""
export PATH=@BIN@:$PATH XDG_RUNTIME_DIR=/run/user/65534 HOME=/run/home TMPDIR=/run/home
until_true() { for _ in $(seq 600); do eval "$1" && return; sleep 0.3; done; echo "waited in vain: $1"; tail -n 30 *.log; exit 1; }
nobody="setpriv --reuid=65534 --regid=65534 --clear-groups"
install -d -o 65534 -g 65534 -m 700 $XDG_RUNTIME_DIR $HOME
cd $HOME

mkdir -p /run/systemd/system /run/systemd/user
for folder in /usr/lib/systemd/user/ /usr/lib/systemd/user-*/; do mount -t tmpfs none $folder; done
unit() { printf "$2\n" >/run/systemd/$1; }
bus="/usr/bin/dbus-daemon --address=systemd: --nofork --nopidfile --systemd-activation"
unit system/dbus.socket "[Socket]\nListenStream=/run/dbus/system_bus_socket"
unit system/dbus.service "[Service]\nExecStart=$bus --system"
unit system/user@.service "[Service]\nUser=%%i\nType=notify\nDelegate=pids memory cpu\nTimeoutSec=300
Environment=XDG_RUNTIME_DIR=$XDG_RUNTIME_DIR\nExecStart=/lib/systemd/systemd --user --unit=dbus.service"
unit user/basic.target "[Unit]\nDefaultDependencies=no"
unit user/dbus.socket "[Socket]\nListenStream=%%t/bus"
unit user/dbus.service "[Unit]\nRequires=dbus.socket\n[Service]\nExecStart=$bus --session"
trap 'systemctl kill -s KILL user@65534.service' EXIT # it has no units for a shutdown
systemctl start dbus.socket dbus.service user@65534.service

flags="--ip=127.0.0.1 --hostname=localhost --resources=mem:200 --docker_registry=@IMAGES@ --executor_reregistration_timeout=2mins"
flags+=" --executor_registration_timeout=5mins"
execute() { $nobody mesos-execute --master=127.0.0.1:5050 --checkpoint --name=$1 --resources='cpus:0.4;mem:32' "${@:2}" >$1.log 2>&1; }
end_of() { echo "$1:" $(grep -o 'TASK_F[A-Z]*\|REASON_CONTAINER[A-Z_]*' $1.log | uniq); }
hog='test -e /of-the-image && busybox dd if=/dev/zero of=/dev/null bs=100M count=1'

# mesos-local needs no flag for it.
for _ in 1 2 3; do # it gives up after a minute, which a starved guest may need
    : >local.log
    $nobody mesos-local $flags >local.log 2>&1 &
    local=$!
    until_true 'grep -q "^Ready\|^Not all was ready" local.log'
    if grep -q ^Ready local.log; then break; fi
    wait $local || true
done
if grep 'cannot limit' local.log; then exit 1; fi
execute laptop --docker_image=small --command="$hog" || true
end_of laptop
kill $local; wait $local

# The next agent finds its task in the same scope, and the limit still holds.
$nobody mesos-master --ip=127.0.0.1 --hostname=localhost --registry=in_memory --work_dir=master >master.log 2>&1 &
agent="$(command -v mesos-agent) $flags --master=127.0.0.1:5050 --image_providers=docker --isolation=cgroups/cpu,cgroups/mem"
start() { $nobody "${@:2}" $agent --work_dir=$HOME/work >$1.log 2>&1 & pid=$!; until_true "grep -qs 'egistered with master' $1.log"; }
place() { echo "$1:" $(cut -d: -f3 /proc/$2/cgroup | sed 's/.*user@65534.service.//; s/^app.slice.//; s/-[0-9a-f]\{16\}//'); }
start first
place first $pid
execute survivor --docker_image=small --command="until [ -e go ]; do sleep 1; done; $hog" &
survivor=$!
until_true 'grep -qs TASK_RUNNING survivor.log'
before=$(cat /proc/$pid/cgroup)
kill $pid; wait $pid
start second
test "$(cat /proc/$pid/cgroup)" = "$before"
until_true '$nobody mesos task exec --master=127.0.0.1:5050 survivor touch go </dev/null >exec.log 2>&1 || grep -q TASK_F survivor.log'
wait $survivor || true
end_of survivor
kill $pid; wait $pid

# It stays in a delegated unit of the user, and leaves any other, such as that of a terminal.
start own systemd-run -q --user --scope --unit=own -p Delegate=yes
place own $pid
kill $pid; wait $pid
start terminal systemd-run -q --user --scope --unit=terminal
place terminal $pid
kill $pid; wait $pid

# A unit of the system needs no systemd of the user.
systemd-run -q --unit=service -p User=nobody -p Delegate=yes -p StandardError=append:$HOME/service.log \
    $agent --work_dir=$HOME/work
until_true "grep -qs 'egistered with master' service.log"
place service $(systemctl show --value -p MainPID service)
execute task --docker_image=small --command="$hog" || true
end_of task

# Refusals name the way out.
timeout 100 $nobody env -u XDG_RUNTIME_DIR $agent --port=5052 --work_dir=$HOME/other 2>&1 | grep -o 'no delegated cgroup.*' | head -n 1
timeout 100 $nobody systemd-run -q --user --scope --unit=held -p MemoryMax=300M $agent --port=5052 --work_dir=$HOME/other 2>&1 |
    grep -o 'held.scope, which is not delegated' | head -n 1
for isolator in blkio devices; do
    timeout 100 $nobody $agent,cgroups/$isolator --port=5052 --work_dir=$HOME/other 2>&1 |
        grep -o "The controller 'io' is not delegated\|The 'cgroups.*" | head -n 1
done
"""


@pytest.mark.root
def test_the_limit_kills_a_task_in_an_image(cluster):
    if not os.path.exists("/lib/systemd/systemd") or not os.path.exists("/usr/bin/dbus-daemon"):
        pytest.skip("systemd or dbus is not installed")
    if "asan" in os.path.basename(harness.BUILD):
        pytest.skip("user-mode Linux gives a process less address space than the address sanitizer needs")
    registries.save(cluster.path("images"), "small", [make_base()])
    with open(cluster.path("story"), "w", encoding="utf-8") as file:
        file.write(STORY.replace("@BIN@", harness.BIN).replace("@IMAGES@", cluster.path("images")))
    done = run_in_uml(os.path.join(harness.ROOT, "tests", "system", "systemd_guest"), cluster.path("story"))
    killed = "TASK_FAILED REASON_CONTAINER_LIMITATION_MEMORY"
    assert (done.returncode, done.stdout.splitlines()) == (0, [
        "laptop: " + killed,
        "first: mesos-agent.scope/mesos-agent",
        "survivor: " + killed,
        "own: own.scope/mesos-agent",
        "terminal: mesos-agent.scope/mesos-agent",
        "service: /system.slice/service.service/mesos-agent",
        "task: " + killed,
        "no delegated cgroup from the user's systemd (XDG_RUNTIME_DIR is not set). Start it in a login session, with the package "
        "dbus-user-session installed; or in a unit with Delegate=yes",
        "held.scope, which is not delegated",
        "The controller 'io' is not delegated",
        "The 'cgroups/devices' isolator requires root permissions"]), done.stdout + done.stderr
