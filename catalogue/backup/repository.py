# SPDX-License-Identifier: Apache-2.0
"""The restic repository: its secrets, and what its snapshots record."""

from __future__ import annotations

import contextlib
import ctypes
import datetime
import json
import os
import re
import shlex
import threading
import time
import urllib.parse
from collections.abc import Iterator

import cluster
from process import LOCKED, Failure, Json, Program, TimeIsUp, log, pipe, run

PLACE = os.environ["REPOSITORY"]
COPY_S = float(os.environ["COPY_HOURS"]) * 3600
CREDENTIAL = r"""(?:export +)?(\w+)=("[^"\0]*"|'[^'\0]*'|[^\0]*?)(?:\s+#.*)?"""
PROBE_S, READ_S = 25, 600
MFD_CLOEXEC = 1
INCOMPLETE = "The backup is incomplete: its app's command had failed, or another volume of that app was not saved"
pruning = threading.Lock()  # a prune moves the data that a restore reads


class RepositoryFailure(Failure):
    """Its text is for admins, since it may name the repository's place. It never has the password of a URL."""

    def __init__(self, text: str):
        text = text.replace("(SSH_FX_FAILURE)", "(SSH_FX_FAILURE, which most often means that the server's disk is full)")
        super().__init__(re.sub(r"(://[^/:\s]*:)\S*@", r"\1***@", text))
        self.lock = text[text.index(LOCKED):] if LOCKED in text else None  # who holds it, and since when


def path_of(volume: Json | None) -> str:
    """The one file in the snapshots of a volume, or of the cluster."""
    return "/cluster.tar" if volume is None else f"/{volume['id']}.tar"


def read_time(text: str) -> float:
    """Reads RFC 3339. Python 3.9 takes neither nanoseconds nor the Z."""
    fraction = re.search(r"\.\d+", text)
    whole = datetime.datetime.fromisoformat(re.sub(r"\.\d+", "", text).replace("Z", "+00:00"))
    return whole.timestamp() + (float(fraction[0]) if fraction else 0)


def read_snapshot(listed: Json) -> Json:
    """Returns a BackupSnapshot of the service's API, with `cluster`, `path` and `others` added."""
    tags = {key: urllib.parse.unquote(value) for key, _, value in (tag.partition("=") for tag in listed["tags"])}
    snapshot = {"id": listed["id"][:8], "time": read_time(listed["time"]), "cluster": listed["hostname"], "path": listed["paths"][0],
                "others": re.findall(r"/[^/]*\.tar", tags.get("with", ""))}
    if "volume" in tags and "user" in tags:
        snapshot.update(volume=tags["volume"], user=tags["user"], size=int(tags.get("size", 1)), unprepared="unprepared" in tags,
                        requested="requested" in tags)
    return snapshot


def mark_incomplete(snapshots: list[Json]) -> list[Json]:
    """Marks a snapshot as unprepared if another volume of its moment has had no good snapshot since. The oldest must come first."""
    good_at = {(one["cluster"], one["path"]): one["time"] for one in snapshots if not one.get("unprepared")}
    return [{**one, "unprepared": True} if any(good_at.get((one["cluster"], path), 0) < one["time"] for path in one["others"]) else one
            for one in snapshots]


def may_prune() -> bool:
    return os.environ["PRUNE"] == "true"


class Repository:
    def __init__(self, env: dict[str, str], options: list[str]):
        self.env, self.options = env, options

    def restic(self, *words: str) -> Program:
        return Program(["restic", *self.options, *words], self.env, RepositoryFailure)

    def run(self, seconds: float, *words: str) -> str:
        try:
            return run(self.restic(*words), seconds)
        except TimeIsUp:
            raise RepositoryFailure(f"The repository {PLACE} has not answered within {seconds:.0f} seconds") from None

    def probe(self, may_create: bool) -> None:
        """Fails soon if the repository cannot be used. restic itself would retry for many minutes."""
        if PLACE.startswith("/") and not os.path.isdir(PLACE):
            raise RepositoryFailure(f"{os.environ['HOST']} has no directory {PLACE}. Mount or create it on all masters")
        try:
            self.run(PROBE_S, "cat", "config", "--no-lock")
        except RepositoryFailure as failure:
            if "wrong password" in str(failure):
                raise RepositoryFailure(f"The secret backup_password does not open the repository {PLACE}") from None
            if not may_create and re.search(r"config file.*(does not exist|no such file)", str(failure)):
                raise RepositoryFailure(f"The repository {PLACE} is gone. Mount its disk again, or start a new, empty repository "
                                        f"there with `mesos app restart {os.environ['MARATHON_APP_ID']}`") from None
            if not may_create or "has not answered" in str(failure):
                raise
            self.run(PROBE_S, "init")  # it refuses where a repository exists

    def list_snapshots(self) -> list[Json]:
        """The oldest first."""
        listed = json.loads(self.run(READ_S, "snapshots", "--json", "--no-lock", "--tag=meseta")) or []
        return mark_incomplete(sorted(map(read_snapshot, listed), key=lambda one: one["time"]))

    def measure(self, snapshot: Json) -> int:
        lines = self.run(READ_S, "ls", "--json", "--no-lock", snapshot["id"]).splitlines()
        return sum(json.loads(line).get("size", 0) for line in lines)

    def make_sink(self, cluster_id: str, volume: Json | None, began: float, tags: list[str]) -> Program:
        taken = datetime.datetime.fromtimestamp(began, datetime.timezone.utc).strftime("%Y-%m-%d %H:%M:%S.%f")
        sink = self.restic("backup", "--quiet", "--stdin", "--stdin-filename=" + path_of(volume).lstrip("/"), "--host=" + cluster_id,
                           "--time=" + taken, "--tag=" + ",".join(["meseta", *tags]))
        sink.env = {**sink.env, "TZ": "UTC"}
        return sink

    def save_cluster(self, cluster_id: str) -> None:
        began = time.time()
        self.save([(cluster.mesos("cluster", "backup", "-"), self.make_sink(cluster_id, None, began, ["good"]))], began)

    def save_volumes(self, cluster_id: str, volumes: list[Json], series: str) -> None:
        """Saves volumes of one node at one moment. Their snapshots get the same time, and name each other."""
        began, word, pairs = time.time(), os.urandom(16).hex(), []
        for volume in volumes:
            facts = {"volume": volume["name"], "user": volume["user"], "size": str(volume["size"]),
                     "with": " ".join(path_of(other) for other in volumes if other is not volume)}
            tags = [f"{tag}={urllib.parse.quote(value)}" for tag, value in facts.items() if value]
            pairs.append((cluster.mesos("volume", "export", "--moment=" + word, f"--of={len(volumes)}", volume["id"], "-"),
                          self.make_sink(cluster_id, volume, began, [series, *tags])))
        self.save(pairs, began)

    def save(self, pairs: list[tuple[Program, Program]], began: float) -> None:
        try:
            pipe(pairs, COPY_S)
        except Failure as failure:
            is_locked = isinstance(failure, RepositoryFailure) and failure.lock
            if may_prune() and not is_locked and (isinstance(failure, RepositoryFailure) or len(pairs) > 1):
                self.undo_save(began)
            raise

    def undo_save(self, began: float) -> None:
        """Removes the snapshots and data of a failed save. It repacks nothing, since that needs room. Its own failure is only logged."""
        try:
            self.probe(may_create=False)
            self.remove_stale_locks()
            parts = [one["id"] for one in self.list_snapshots() if one["others"] and abs(one["time"] - began) < 1e-5]
            with pruning:
                if parts:  # they would take the places of whole moments in the retention
                    self.run(READ_S, "forget", "--quiet", *parts)
                self.run(COPY_S, "prune", "--quiet", "--max-repack-size=0")
            log("Removed the data of a failed save")
        except RepositoryFailure as failure:
            log(f"The data of a failed save stays: {failure}")

    def load(self, snapshot: Json, sink: Program) -> None:
        with pruning:
            pipe([(self.restic("dump", "--no-lock", snapshot["id"], snapshot["path"]), sink)], COPY_S)

    def remove_stale_locks(self) -> None:
        self.run(READ_S, "unlock")

    def remove_old(self, cluster_id: str) -> None:
        """Each volume id has its own series of good, unprepared and requested snapshots. The rules count snapshots, not their age."""
        keep = os.environ["KEEP"].split()
        try:
            with pruning:
                for kind, rules in ("good", keep), ("unprepared", keep), ("requested", ["--keep-last=" + os.environ["KEEP_REQUESTED"]]):
                    self.run(COPY_S, "forget", "--quiet", "--prune", "--host=" + cluster_id, "--tag=meseta," + kind,
                             "--group-by=host,paths", *rules)
        except RepositoryFailure as failure:
            hint = "" if failure.lock else ". If the repository is append-only, set the option prune=false, and prune it elsewhere"
            raise RepositoryFailure(f"Old snapshots stay: {failure}{hint}") from None


def read_credentials() -> dict[str, str]:
    lines = (cluster.read_secret("backup_credentials") or b"").decode(errors="replace").splitlines()
    pairs = [re.fullmatch(CREDENTIAL, line.strip()) for line in lines if line.strip() and line[0] != "#"]
    if not all(pairs):
        raise RepositoryFailure("Each line of the secret backup_credentials must be like AWS_ACCESS_KEY_ID=VALUE")
    return {pair[1]: pair[2].strip("\"'") for pair in pairs if pair}


@contextlib.contextmanager
def memory_file(content: bytes) -> Iterator[str]:
    """Yields a path that only root can open. The content is on no disk, and ends with this process."""
    # Some builds of Python, such as conda-forge's, lack os.memfd_create.
    descriptor = ctypes.CDLL(None, use_errno=True).memfd_create(b"secret", MFD_CLOEXEC)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    with open(descriptor, "wb") as file:
        os.fchmod(file.fileno(), 0o600)
        file.write(content)
        file.flush()
        yield f"/proc/{os.readlink('/proc/self')}/fd/{file.fileno()}"  # /proc has the node's pids, and getpid the task's


def make_sftp_option(key_path: str) -> str:
    """restic 0.14 takes no further arguments for ssh, only the whole command."""
    url = urllib.parse.urlsplit(PLACE)
    host = ["ssh://" + url.netloc] if url.netloc else [PLACE.split(":")[1]]
    options = ["BatchMode=yes", "ConnectTimeout=15", "ServerAliveInterval=30", "StrictHostKeyChecking=accept-new", "LogLevel=ERROR"]
    return "sftp.command=" + shlex.join(["ssh", "-i", key_path, *("-o" + option for option in options), *host, "-s", "sftp"])


@contextlib.contextmanager
def open_repository(may_create: bool = False) -> Iterator[Repository]:
    """Reads the secrets anew, so that a change needs no restart."""
    password = cluster.read_secret("backup_password")
    if not password:
        raise RepositoryFailure("The repository's password is not set. Run: mesos secret set backup_password --user=root")
    if not re.match(r"/|[a-z0-9]+:.", PLACE) or PLACE.startswith("local:"):
        raise RepositoryFailure("The option repository must be like sftp:user@host:/srv/restic, s3:https://host/bucket or /mnt/nas/restic")
    login = re.search(r"://[^/:]*:(.*)@", PLACE, re.DOTALL)
    if login and not re.fullmatch(r"(%[0-9a-fA-F]{2}|[-\w.~!$&'()*+,;=:@])*", login[1], re.ASCII):  # restic would quote parts of it
        raise RepositoryFailure("The password in the option repository must be percent-encoded, such as %2F for /")
    key = (cluster.read_secret("backup_ssh_key") or b"").rstrip() + b"\n"
    with memory_file(password) as password_path, memory_file(key) as key_path:
        # restic takes buffers for each processor that it uses.
        env = {"PATH": os.environ["PATH"], "RESTIC_CACHE_DIR": os.path.abspath("cache"), "GOGC": "25", "GOMAXPROCS": "2",
               **read_credentials(), "RESTIC_REPOSITORY": PLACE, "RESTIC_PASSWORD_FILE": password_path}
        repository = Repository(env, ["-o", make_sftp_option(key_path)] if PLACE.startswith("sftp:") else [])
        repository.probe(may_create)
        yield repository
