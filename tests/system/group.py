# SPDX-License-Identifier: Apache-2.0
"""Groups of masters and of services, which elect their leader among themselves.

On a busy machine a leader may lose the lead at any time. So ask through `Group.ask`, which finds the leader and tries again.
"""

import http.client
import json

from harness import BIN, find_port, request, wait_for
from marathon_service import Marathon

# With this, only closed connections start an election: for tests that do not pause or cut a leader.
CALM = "30secs"


def find_ports(count):
    return sorted(find_port() for _ in range(count))


def process_is_running(member):
    return member.process is not None and member.process.poll() is None


class Group:
    """What masters and services have in common. `members` are those that belong to the group."""

    def __init__(self, login):
        self.members, self.login = [], login

    @property
    def list(self):
        return ",".join(member.address for member in self.members)

    def try_one(self, member, method, path, body=None, timeout=5):
        """The response, or None if there is none."""
        try:
            return request(method, member.address, path, body, login=self.login, timeout=timeout)
        except (OSError, http.client.HTTPException):
            return None

    def status(self, member):
        """Its /members, or {}."""
        answer = self.try_one(member, "GET", "/members")
        return answer.json() if answer is not None and answer.status == 200 else {}

    def find_leader(self, among=None):
        for member in filter(process_is_running, among or self.members):
            status = self.status(member)
            if status.get("has_quorum") and status["leader"] == status["name"] and self.is_ready(member):
                return member
        return None

    def wait_leader(self, among=None):
        """The member that leads and serves. A paused member does not answer, so leave it out of `among`."""
        return wait_for(lambda: self.find_leader(among), 30, "a leader")

    def wait_whole(self):
        """Waits until all members run, vote and know the leader, and returns that."""
        def find():
            leader = self.find_leader()
            if leader is None:
                return None
            own = self.status(leader)
            seats = own.get("members", [])
            is_whole = len(seats) == len(self.members) and all(s["reachable"] and s["role"] != "joining" for s in seats)
            return is_whole and all(
                status.get("leader") == own["name"] and status["commit_index"] >= own["commit_index"]
                for status in map(self.status, self.members)) and leader
        return wait_for(find, 30, "the whole group")

    def ask(self, method, path, body=None, among=None):
        """The leader's response. The request may arrive more than once."""
        def attempt():
            answer = self.try_one(self.wait_leader(among), method, path, body, 20)
            return answer if answer is not None and answer.status not in (307, 502, 503) else None
        return wait_for(attempt, 30, "an answer to %s %s" % (method, path))

    def others(self, *members):
        return [member for member in self.members if member not in members]

    def is_ready(self, member):
        raise NotImplementedError


class Masters(Group):
    """`places`: for each master, what Cluster.start_master needs beyond `flags`, such as ip and prefix."""

    def __init__(self, cluster, places=({}, {}, {}), login=None, **flags):
        super().__init__(login)
        self.cluster, self.flags = cluster, {"registry": "replicated_log", "hostname": None, "login": login, **flags}
        places = [{"ip": "127.0.0.1", "port": port, **place} for place, port in zip(places, find_ports(len(places)))]
        names = ",".join("%s:%d" % (place["ip"], place["port"]) for place in places)
        self.members = [cluster.start_master(wait=False, **{"masters": names, **self.flags, **place}) for place in places]

    def start_newcomer(self, **flags):
        """Starts a master that is not a member yet."""
        port = find_port()
        return self.cluster.start_master(**{**self.flags, "port": port, "masters": "%s,127.0.0.1:%d" % (self.list, port), **flags})

    def is_ready(self, member):
        answer = self.try_one(member, "GET", "/maintenance/schedule")
        return answer is not None and answer.status == 200

    def set_weight(self, role, weight, among=None):
        answer = self.ask("PUT", "/weights", json.dumps([{"role": role, "weight": weight}]), among)
        assert answer.status == 200, answer.text

    def weights(self, among=None):
        return {row["role"]: row["weight"] for row in self.ask("GET", "/weights", among=among).json()}


class Services(Group):
    """`each()` returns flags that differ between the services."""

    def __init__(self, cluster, master, count=3, each=dict, environment=None, programs=BIN, **flags):
        super().__init__(flags.get("http_credentials"))
        flags.setdefault("election_timeout", "10secs")  # a busy machine must not start an election
        self.members = [Marathon(cluster, master, "service-%d" % n, **flags, **each()) for n in range(count)]
        for service in self.members:
            service.flags["peers"], service.programs = self.list, programs
            service.launch(environment)

    def is_ready(self, member):
        answer = self.try_one(member, "GET", "/v2/deployments")
        return answer is not None and answer.status == 200
