# SPDX-License-Identifier: Apache-2.0
"""What a test must not leave behind: processes, control groups, mounts, files.

The test process makes itself the one that adopts orphans (PR_SET_CHILD_SUBREAPER). So whatever a
daemon, an executor or a task started and lost shows up as a descendant of ours.
"""

import ctypes
import os
import signal
import time

PR_SET_CHILD_SUBREAPER = 36


def become_subreaper():
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "prctl")


def read_proc(pid, name):
    """A file of /proc/PID, or nothing if the process has ended. Each test reads hundreds, and open() is slow."""
    try:
        file = os.open("/proc/%s/%s" % (pid, name), os.O_RDONLY)
        try:
            return os.read(file, 65536)
        finally:
            os.close(file)
    except OSError:
        return b""


def read_command(pid):
    return read_proc(pid, "cmdline").replace(b"\0", b" ").decode("utf-8", "replace").strip()


def read_processes():
    """pid -> (parent, state)."""
    stats = {int(name): read_proc(name, "stat").rpartition(b")")[2].split(None, 2) for name in os.listdir("/proc") if name.isdigit()}
    return {pid: (int(fields[1]), fields[0].decode()) for pid, fields in stats.items() if fields}


def has_children():
    """Whether this process has a child, running or dead. Asking is much cheaper than reading all of /proc."""
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
    except ChildProcessError:
        return False
    return True


# These processes serve several tests, and start children at any time. Their children are no test's leftovers.
shared_pids = set()


def find_descendants(root=None):
    """pid -> command line of all that descends from `root` (this process) and still runs."""
    processes = read_processes() if root or has_children() else {}
    children = {}
    for pid, (parent, _) in processes.items():
        children.setdefault(parent, []).append(pid)
    found, queue = {}, [root or os.getpid()]
    while queue:
        for pid in children.get(queue.pop(), []):
            queue.append(pid)
            if processes[pid][1] != "Z":
                found[pid] = read_command(pid)
    return found


def reap_orphans(known):
    """Reaps the dead that came to us, but not the `known`, for whom somebody waits."""
    if not has_children():
        return
    for pid, (parent, state) in read_processes().items():
        if parent == os.getpid() and state == "Z" and pid not in known:
            try:
                os.waitpid(pid, os.WNOHANG)
            except ChildProcessError:
                pass


def find_processes_in(directory):
    """pid -> command line of processes anywhere whose working directory is below `directory`."""
    found = {}
    for name in os.listdir("/proc"):
        if not name.isdigit() or int(name) == os.getpid():
            continue
        try:
            place = os.readlink("/proc/%s/cwd" % name)
            if (place + "/").startswith(directory.rstrip("/") + "/"):
                found[int(name)] = read_command(name)
        except OSError:
            continue
    return found


def find_cgroups(name):
    """Control groups that are called `name` right below any mounted hierarchy."""
    found = []
    for mount in read_mounts():
        if mount[1] in ("cgroup", "cgroup2"):
            path = os.path.join(mount[0], name)
            if os.path.isdir(path) and path not in found:
                found.append(path)
    return found


def has_cgroups():
    """Whether control groups can be made here in the hierarchies that the linux launcher wants."""
    if os.geteuid() != 0:
        return False
    points = [point for point, kind in read_mounts() if kind in ("cgroup", "cgroup2")]
    names = {os.path.basename(point) for point in points}
    if not {"freezer", "cpu", "cpuacct", "memory"} <= names and not os.path.exists("/sys/fs/cgroup/cgroup.procs"):
        return False
    return all(os.access(point, os.W_OK) for point in points)


def remove_cgroup(path):
    for inner, _, _ in os.walk(path, topdown=False):
        try:
            os.rmdir(inner)
        except OSError:
            pass


def read_mounts():
    """(mount point, type) of every mount that we see."""
    mounts = []
    with open("/proc/self/mountinfo", encoding="utf-8", errors="replace") as file:
        for line in file:
            fields, _, rest = line.partition(" - ")
            point = fields.split()[4].encode().decode("unicode_escape")
            mounts.append((point, rest.split()[0]))
    return mounts


def find_mounts_below(directory):
    return [point for point, _ in read_mounts() if (point + "/").startswith(directory.rstrip("/") + "/")]


def wait_until_gone(find, timeout=5.0):
    """What `find` still finds after `timeout` seconds; it is asked again and again until it finds nothing."""
    deadline = time.monotonic() + timeout
    while True:
        found = find()
        if not found or time.monotonic() > deadline:
            return found
        time.sleep(0.02)


def kill_all(pids):
    """Gives how many there were."""
    for pid in pids:
        try:
            os.kill(pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
    return len(pids)


def wait_for_log(pid):
    """A daemon's threads named "log" write its lines a moment later. This waits until they sleep again, two seconds at most."""
    deadline = time.monotonic() + 2
    try:
        threads = os.listdir("/proc/%d/task" % pid)
    except OSError:
        return
    for thread in threads:
        while b"(log) R" in (stat := read_proc(pid, "task/%s/stat" % thread)) or b"(log) D" in stat:
            if time.monotonic() > deadline:
                return
            time.sleep(0.001)
