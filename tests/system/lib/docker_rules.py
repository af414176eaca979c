# SPDX-License-Identifier: Apache-2.0
"""Small images, each of which shows one of Docker's rules, for oci/test_like_docker.py. No row says what the rule is: Docker does."""

import dataclasses
import os
import struct
import subprocess
import tarfile

from harness import ROOT
from registry import make_layer

PASSWD = """root:x:0:0:root:/root:/bin/sh
app:x:1000:1000::/home/app:/bin/sh
db:x:999:998::/var/lib/db:/bin/sh
nobody:x:65534:65534::/nonexistent:/bin/false
"""
GROUP = "root:x:0:\nwheel:x:10:root\nstaff:x:50:app\ncerts:x:101:app,db\ndb:x:998:\napp:x:1000:\nnogroup:x:65534:\n"
SECOND = 10**9  # An image's times are in nanoseconds.


@dataclasses.dataclass
class Case:
    """An image, and how it is run. A program that prints "ready" keeps running, and `then` says what happens to it."""

    config: dict
    layers: tuple = ()  # the entries of each layer above the base
    args: list | None = None  # replaces CMD
    cmd: str | None = None  # a shell command, which replaces ENTRYPOINT and CMD
    entrypoint: str | None = None  # replaces ENTRYPOINT and CMD
    env: dict = dataclasses.field(default_factory=dict)
    user: str | None = None
    workdir: str | None = None
    volume: str | None = None  # where a new named volume is mounted
    is_bridged: bool = False  # it has a network of its own, and not the node's
    then: str | None = None  # "stop", "health" or "exec"
    command: str | None = None  # for "exec"
    refusal: str | None = None  # It cannot start, and Meseta's message has this word.


def case(script=None, *layers, **more):
    """Arguments with a capital letter go into the image's configuration. `script` is its CMD, in the shell form."""
    config = {name: more.pop(name) for name in list(more) if name[0].isupper()}
    return Case({**({"Cmd": ["/bin/sh", "-c", script]} if script else {}), **config}, layers, **more)


def directory(uid=0, gid=0, mode=0o755):
    return {"type": tarfile.DIRTYPE, "uid": uid, "gid": gid, "mode": mode}


def file(text="", uid=0, gid=0, mode=0o644, **more):
    return {"text": text, "uid": uid, "gid": gid, "mode": mode, **more}


def program(text):
    return file("#!/bin/sh\n" + text + "\n", mode=0o755)


def copy_of_probe(**more):
    """Its content is filled in by make_layers()."""
    return file(None, **{"mode": 0o755, **more})


def build_probe(path):
    subprocess.run(["gcc", "-Os", "-s", "-static", "-o", path, os.path.join(ROOT, "tests/system/oci/probe.c")], check=True)
    with open(path, "rb") as built:
        return built.read()


def make_base(probe):
    with open("/bin/busybox", "rb") as busybox:
        content = busybox.read()
    names = "sh", "cat", "echo", "env", "false", "id", "sleep", "test"
    return make_layer([("bin", None), ("bin/busybox", file(content, mode=0o755)), ("bin/probe", file(probe, mode=0o755)),
                       *[("bin/" + name, (tarfile.SYMTYPE, "busybox")) for name in names],
                       ("bin/words", program('for word; do echo "[$word]"; done')),
                       ("etc", None), ("etc/passwd", file(PASSWD)), ("etc/group", file(GROUP)), ("root", directory(mode=0o700)),
                       ("home", None), ("home/app", directory(1000, 1000, 0o700)), ("tmp", directory(mode=0o1777))])


def make_layers(one, probe):
    def fill(what):
        return {**what, "text": probe} if isinstance(what, dict) and what.get("text", "") is None else what
    return [make_layer([(name, fill(what)) for name, what in entries]) for entries in one.layers]


def health(*test, **more):
    return {"Test": list(test), "Interval": SECOND, "Timeout": 30 * SECOND, "Retries": 2, **more}


def status(*names):
    return f"grep -E '^({'|'.join(names)}):' /proc/self/status"


def list_files(top):
    return f"find {top} | sort | xargs stat -c '%N %F %u:%g %a'"


def mode_of(*points):
    """Prints "ro" or "rw" for the last mount at each point."""
    return "; ".join(f"awk '$2 == \"{point}\" {{mode = substr($4, 1, 2)}} END {{print mode}}' /proc/mounts" for point in points)


IDS = "id -u; id -g; id -G | tr ' ' '\\n' | sort -nu | xargs; echo $HOME"
WAIT = "echo ready; while :; do sleep 1000 & wait; done"
TRAPS = 'for name in TERM INT QUIT USR1 WINCH 37; do trap "echo got $name; exit" $name; done; ' + WAIT
DATA = [("data", directory(999, 998, 0o750)), ("data/seed", file("seed\n", 999, 101, 0o640)), ("data/deep", directory(1000, 50, 0o2775)),
        ("data/deep/link", (tarfile.SYMTYPE, "../seed"))]
BINDS_LOW_PORTS = {"SCHILY.xattr.security.capability": struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0).decode("ascii")}
LIMIT = "cd /sys/fs/cgroup; cat {} 2>/dev/null || cat {}"

CASES = {
    # What runs
    "cmd": case(Cmd=["words", "a b", "", "$HOME"]),
    "entrypoint": case(Entrypoint=["words", "a b"]),
    "entrypoint-and-cmd": case(Entrypoint=["words", "first"], Cmd=["second", "third"]),
    "entrypoint-in-shell-form": case(Entrypoint=["/bin/sh", "-c", 'echo "$0" $#'], Cmd=["/bin/sh", "-c", "echo unused"]),
    "empty-entrypoint": case(Entrypoint=[], Cmd=["words", "alone"]),
    "args-follow-entrypoint": case(Entrypoint=["words", "first"], Cmd=["unused"], args=["--flag", "a b"]),
    "args-replace-cmd": case(Cmd=["words", "unused"], args=["echo", "given"]),
    "cmd-replaces-entrypoint": case(Entrypoint=["words", "unused"], Cmd=["unused"], cmd="echo given $#"),
    "entrypoint-replaced": case(Entrypoint=["words", "unused"], Cmd=["unused"], entrypoint="echo"),
    "entrypoint-replaced-with-args": case(Entrypoint=["words", "unused"], Cmd=["unused"], entrypoint="words", args=["a b"]),
    "argv0": case(Cmd=["cat", "/proc/self/cmdline"]),
    "relative-program": case(None, [("srv", None), ("srv/start", program("echo $0"))], Cmd=["./start"], WorkingDir="/srv"),
    "no-command": case(refusal="command"),
    "missing-program": case(Cmd=["nosuch"], refusal="nosuch"),
    "program-without-x-bit": case(Cmd=["/etc/passwd"], refusal="/etc/passwd"),
    "no-shell": case(None, [("bin/.wh.sh", "")], Cmd=["/bin/probe", "ids"]),

    # Users
    "no-user": case(IDS),
    "user-root": case(IDS, User="root"),
    "user-by-name": case(IDS, User="app"),
    "user-by-number": case(IDS, User="999"),
    "user-without-entry": case(IDS, User="10001"),
    "user-and-group-by-name": case(IDS, User="app:staff"),
    "user-and-group-by-number": case(IDS, User="10001:10002"),
    "user-by-name-in-group-0": case(IDS, User="db:0"),
    "user-nobody": case(IDS, User="nobody"),
    "user-above-65535": case(IDS, User="100000"),
    "user-without-passwd": case(IDS, [("etc/.wh.passwd", ""), ("etc/.wh.group", "")], User="65532:65532"),
    "passwd-is-a-link": case(IDS, [("accounts", file("linked:x:77:78::/linked:/bin/sh\n")), ("etc/passwd", (tarfile.SYMTYPE, "/accounts"))],
                             User="linked"),
    "user-replaced": case(IDS, User="app", user="db"),
    "user-replaced-by-root": case(IDS, User="app", user="0"),
    "unknown-user": case(IDS, User="nosuch", refusal="nosuch"),
    "unknown-group": case(IDS, User="app:nosuch", refusal="nosuch"),
    "dropping-root": case("probe as 999 probe ids; su db -c id"),

    # The environment
    "default-path": case("echo $PATH"),
    "path-of-the-image": case(None, [("opt", None), ("opt/tool", program("echo $PATH"))], Cmd=["tool"], Env=["PATH=/opt:/bin"]),
    "path-replaced": case(None, [("opt", None), ("opt/tool", program("echo $PATH"))], Cmd=["tool"], Env=["PATH=/bin"],
                          env={"PATH": "/opt"}),
    "env": case('words "$A" "$B" "${EMPTY-unset}" "$C"', Env=["A=a b=c", "B=$A", "EMPTY=", "C=first", "C=last"]),
    "env-replaced": case('words "$A" "$B"', Env=["A=image", "B=image"], env={"A": "given"}),
    "home-of-the-image": case("echo $HOME", Env=["HOME=/srv"], User="app"),
    "no-variables-of-the-node": case("env | cut -d= -f1 | grep -vE '^(MESOS_|MARATHON_|PORT|HOST$)' | sort"),
    "variables-of-an-app": case("echo ${MESOS_TASK_ID:+task} ${MARATHON_APP_ID:+app}"),
    "hostname-variable": case('test "$HOSTNAME" = "$(hostname)"; echo $?'),

    # The working directory
    "no-workdir": case("pwd"),
    "workdir": case("pwd", WorkingDir="/home/app", User="app"),
    "workdir-is-created": case("pwd; stat -c '%u:%g %a' . ..", WorkingDir="/srv/new", User="app"),
    "workdir-replaced": case("pwd", WorkingDir="/home", workdir="/tmp"),

    # Processes, signals and exit codes
    "process-1": case("echo $$ $PPID"),
    "no-other-processes": case("set -- /proc/[0-9]*; echo $#"),
    "orphans-go-to-process-1": case("(sleep 1000 & echo $! >/tmp/pid); grep PPid /proc/$(cat /tmp/pid)/status"),
    # The first 28 signals. Docker passes on that its own parent has ignored a signal of the C library.
    "signals-are-default": case(Cmd=["/bin/busybox", "sed", "-nE", r"s/^(SigBlk|SigIgn).*(.{7})$/\1 \2/p", "/proc/self/status"]),
    "open-files": case(Cmd=["/bin/busybox", "ls", "/proc/self/fd"]),
    "stdin": case("cat; echo $?; test -t 0 || test -t 1; echo $?"),
    "exit-code": case("exit 42"),
    "exit-with-children": case("sleep 1000 & exit 3"),
    "stop": case(TRAPS, then="stop"),
    "stop-signal-by-name": case(TRAPS, StopSignal="SIGQUIT", then="stop"),
    "stop-signal-without-sig": case(TRAPS, StopSignal="WINCH", then="stop"),
    "stop-signal-by-number": case(TRAPS, StopSignal="2", then="stop"),
    "stop-signal-of-systemd": case(TRAPS, StopSignal="SIGRTMIN+3", then="stop"),
    "stop-after-dropping-root": case(Cmd=["probe", "as", "999", "sh", "-c", TRAPS], then="stop"),
    "stop-spares-children": case("trap 'sleep 1; echo parent; exit' TERM; (trap 'echo child' TERM; " + WAIT + ") & wait", then="stop"),

    # Health checks and exec
    "healthy": case(WAIT, Healthcheck=health("CMD", "test", "-e", "/etc/passwd"), then="health"),
    "unhealthy": case(WAIT, Healthcheck=health("CMD-SHELL", "exit 1"), then="health"),
    "health-check-is-like-the-program": case(
        "touch /tmp/mine; " + WAIT, User="app", WorkingDir="/home", Env=["A=a"], then="health",
        Healthcheck=health("CMD-SHELL", 'test -e /tmp/mine && test "$(id -u) $PWD $A" = "1000 /home a"', StartPeriod=30 * SECOND)),
    "exec-is-like-the-program": case(WAIT, User="app", WorkingDir="/tmp", Env=["A=a"], then="exec", command=IDS + "; pwd; echo $A"),
    "exec-joins-the-container": case("echo mine >/tmp/mine; " + WAIT, then="exec",
                                     command="cat /tmp/mine /proc/1/comm; " + status("CapEff", "CapBnd", "Seccomp")),

    # Files
    "owners": case(list_files("/data"), DATA),
    "owner-above-65535": case("stat -c %u:%g /far", [("far", file("", 100000, 100000))]),
    "root-directory": case("stat -c '%u:%g %a' / /tmp /etc; touch /new; stat -c '%u:%g %a' /new"),
    "permissions-hold": case("cat /data/seed; echo $?; touch /etc/new; echo $?; touch ~/new; echo $?", DATA, User="app"),
    "root-changes-any-file": case("echo more >>/data/seed; chown 7:8 /data/seed; chmod 4711 /data/seed; mv /data/deep /data/moved; " +
                                  list_files("/data"), DATA),
    "hard-links-and-times": case("stat -c '%h %Y' /one /two",
                                 [("one", file("x", mtime=86400)), ("two", file(mtime=86400, type=tarfile.LNKTYPE, linkname="one"))]),
    "whiteouts": case(list_files("/data"), DATA, [("data", directory(5, 6)), ("data/.wh.seed", "")]),
    "opaque-directory": case(list_files("/data"), DATA, [("data", directory()), ("data/.wh..wh..opq", ""), ("data/new", file())]),
    "setuid-bits": case("stat -c '%u:%g %a' /tool", [("tool", copy_of_probe(uid=999, gid=101, mode=0o6755))]),
    "setuid-program": case("/tool ids", [("tool", copy_of_probe(mode=0o4755))], User="app"),
    "file-capability": case("/tool ids", [("tool", copy_of_probe(pax_headers=BINDS_LOW_PORTS))], User="app"),
    "umask": case("umask"),

    # Volumes
    "volume-of-the-image": case(list_files("/data") + "; touch /data/new; echo $?", DATA, Volumes={"/data": {}}, User="db"),
    "volume-of-the-image-is-created": case(list_files("/srv"), Volumes={"/srv/new": {}}),
    "new-volume-is-filled": case(list_files("/data") + "; cat /data/seed; touch /data/new; echo $?", DATA, volume="/data", User="db"),
    "new-volume-takes-the-owner": case(list_files("/data"), DATA[:1], volume="/data"),
    "new-volume-without-directory": case(list_files("/srv"), volume="/srv/new"),
    "new-volume-behind-a-link": case("grep -c ' /data ' /proc/mounts; ls /link/", DATA + [("link", (tarfile.SYMTYPE, "/data"))],
                                     volume="/link"),
    "root-gives-a-volume-away": case("chown 999:998 /data; chmod 700 /data; probe as 999 sh -c 'touch /data/new'; " + list_files("/data"),
                                     volume="/data"),

    # /dev, /proc and /sys
    "devices": case("cd /dev; stat -Lc '%n %F %t:%T %a' null zero full random urandom tty ptmx; head -c 3 zero | wc -c"),
    "no-other-devices": case("find /dev -type b -o -type c | grep -vE 'ptmx|null|zero|full|random|tty$'"),
    "links-in-dev": case("for name in fd stdin stdout stderr; do readlink /dev/$name; done"),
    "stdout-after-dropping-root": case("probe as 999 sh -c 'echo out >/dev/stdout; echo stderr: err >/dev/stderr'", User="0"),
    "stdout-of-a-user": case("echo first; echo second >/dev/stdout; echo third >/proc/1/fd/1; echo stderr: err >/dev/stderr", User="app"),
    "shm": case("stat -c '%u:%g %a' /dev/shm; ls /dev/shm; touch /dev/shm/new; echo $?", User="app"),
    "size-of-shm": case("df -k /dev/shm | awk 'NR == 2 {print $2}'"),
    "message-queues": case("stat -f -c %t /dev/mqueue"),
    "proc-and-sys": case(mode_of("/proc", "/proc/sys", "/sys") + "; test -d /sys/devices/system/cpu; echo $?"),
    "kernel-files-are-hidden": case("for name in keys timer_list; do head -c 1 /proc/$name | wc -c; done; ls /sys/firmware | wc -l"),

    # Privileges and limits
    "capabilities-of-root": case(status("CapPrm", "CapEff", "CapBnd", "CapInh", "CapAmb")),
    "capabilities-of-a-user": case(status("CapPrm", "CapEff", "CapBnd", "CapInh", "CapAmb"), User="app"),
    "seccomp-is-on": case(status("Seccomp")),
    "seccomp-refuses": case("probe call add_key bpf clone3 fsopen keyctl mount perf_event_open personality setns userfaultfd unshare_user"),
    "seccomp-allows": case("probe call chroot getrandom memfd_create personality_query pidfd_open ptrace"),
    "io-uring": case("probe call io_uring_setup"),
    "mknod": case("mknod /tmp/null c 1 3; echo $?; mkfifo /tmp/pipe; echo $?"),
    "rlimits": case("grep -E 'cpu time|file size  |data size|stack size|address space' /proc/self/limits | grep -v core"),
    "open-files-limit": case("test $(ulimit -n) = $(ulimit -Hn); echo $?"),
    "memory-limit": case(LIMIT.format("memory.max", "memory/memory.limit_in_bytes")),
    "cpu-limit": case(LIMIT.format("cpu.max", "cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us")),
    "limits-are-read-only": case("cd /sys/fs/cgroup; for name in memory.max memory/memory.limit_in_bytes; do "
                                 "test ! -e $name || (: >>$name); echo $?; done"),

    # The network
    "hosts": case("grep -c '^127.0.0.1.*localhost' /etc/hosts; hostname -i | wc -l", is_bridged=True),
    "hostname": case('test "$(cat /etc/hostname)" = "$(hostname)" && test "$HOSTNAME" = "$(hostname)"; echo $?', is_bridged=True),
    "resolv-conf": case("grep -q ^nameserver /etc/resolv.conf; echo $?; cat /etc/resolv.conf /etc/hosts | grep -c image",
                        [("etc/resolv.conf", file("# image\n")), ("etc/hosts", file("# image\n"))], User="app"),
    "root-edits-hosts": case("echo 192.0.2.1 added >>/etc/hosts; grep -c added /etc/hosts", is_bridged=True),
    "low-port": case("probe listen 80", is_bridged=True),
    "low-port-of-a-user": case("probe listen 80", User="app", is_bridged=True),
    "low-port-of-the-node": case("probe listen 80"),
    "raw-socket": case("probe call raw_socket", is_bridged=True),
}
