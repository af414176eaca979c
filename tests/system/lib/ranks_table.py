# SPDX-License-Identifier: Apache-2.0
"""Who may use each route, call and command of master and agent in a secure cluster. test_ranks_table.py tries it.

A row lists those who get through. All others must be refused.

    admin      a person who is an admin
    member     ann, about bob's work or about the cluster
    owner      ann, about her own work
    viewer
    agent      an agent's key
    task       the token of ann's executor, about bob's work or about the cluster
    stranger

rights_master.py and rights_agent.py say how to ask. The routes that only a secure cluster has are asked by a GET, or as POSTED says.
"""

from rights_master import LOGIN_OF_DRIVERS, OF_DRIVERS, OF_OLD_AGENTS, OPEN_AT_MASTER
from rights_world import FREE_CALLS, OPEN_EVERYWHERE

ADMIN = {"admin"}
OWNER = ADMIN | {"owner"}
MEMBERS = OWNER | {"member"}
PEOPLE = MEMBERS | {"viewer"}
KEYS = PEOPLE | {"agent"}
ALL = KEYS | {"task", "stranger"}
WATCHERS = OWNER | {"viewer"}
ROOT = {"root"}

# What a command says when it fails for lack of rights.
REFUSED = ("may not|may only|only an admin|a viewer|belongs to|is no user|login node|gets no certificate|refuses /flags|"
           "There is no task")


def rows(who, names, prefix=""):
    return {prefix + name: who for name in (names.split() if isinstance(names, str) else names)}


def calls(who, names):
    return rows(who, names, "/api/v1 ")


# A key (name, kind of rules) is for one of a name's several rows in rights_*.py.
BOTH = {
    **rows(ALL, OPEN_EVERYWHERE),
    "/meseta/restored": set(),  # for a master's key
    **rows(PEOPLE, "/state /metrics /metrics/snapshot /troubles"),
    **calls(PEOPLE, "GET_STATE GET_FRAMEWORKS GET_EXECUTORS GET_TASKS GET_OPERATIONS"),
    **rows(ADMIN, "/flags /logging/toggle /files/debug /files/browse /files/read /files/download"),
    **calls(ADMIN, "GET_FLAGS SET_LOGGING_LEVEL LIST_FILES READ_FILE READ_LOG"),
}

MASTER = {
    **BOTH,
    **rows(ALL, OPEN_AT_MASTER + ["/dashboard/sign-out", "/meseta/authority", "/meseta/join", "/meseta/renew"]),
    # These take nothing from a client that has not logged in or registered on the same connection.
    **rows(KEYS, LOGIN_OF_DRIVERS + [name + "Message" for name in OF_OLD_AGENTS], "/mesos.internal."),
    **rows(KEYS, "/meseta/roster /meseta/whoami"),
    "/meseta/logout": KEYS,  # it removes only the laptop whose key the client shows
    "/portal": ALL,  # it asks for a session: tests/web/test_invitation.py
    "/meseta/sessions": ADMIN, "/meseta/removals": ADMIN | {"agent"},
    "/meseta/secrets": MEMBERS, "/meseta/secrets/value": set(),  # a value is for a master's key
    "/meseta/link": {"agent"},
    **rows(set(), "/troubles/own /troubles/report"),  # for a master's key at a standby, and for a service's stream
    "/troubles/alert": ADMIN, "/troubles/backup": ADMIN, "/troubles/loss": ADMIN, "/usage/backup": ADMIN,
    **rows(set(), "RegisterSlaveMessage ReregisterSlaveMessage", "/mesos.internal."),  # agents of Apache Mesos have no key
    **rows(set(), "/members/link /meseta/pass"),  # for a master's key, and for an agent's that may vouch
    "/meseta/settings/report": set(),  # for a master's key
    **rows(PEOPLE, "/frameworks /slaves /state-summary /tasks /usage /roles /allocator /members /move /maintenance/status"),
    **rows(PEOPLE, "overview stream history agents agent heat frameworks framework roles tasks usage offers", "/dashboard/"),
    **calls(PEOPLE, FREE_CALLS),
    **calls(PEOPLE, "GET_MASTER GET_AGENTS GET_ROLES GET_WEIGHTS GET_QUOTA GET_MAINTENANCE_STATUS GET_MAINTENANCE_SCHEDULE SUBSCRIBE "
                    "MESETA_EXPLAIN_OFFERS"),
    **rows(ADMIN, "/weights /quota /maintenance/schedule"),
    "/labels": PEOPLE,
    "/metrics/targets": PEOPLE,
    ("/labels", "drain_agents"): ADMIN,
    ("/weights", "view_roles"): PEOPLE,
    ("/quota", "get_quotas"): PEOPLE,
    ("/maintenance/schedule", "get_maintenance_schedules"): PEOPLE,
    "/dashboard/task": WATCHERS,
    "/agent": OWNER,
    **rows(MEMBERS, OF_DRIVERS, "/mesos."),
    "/api/v1/scheduler SUBSCRIBE": MEMBERS,
    **rows(OWNER, "ACCEPT DECLINE ACCEPT_INVERSE_OFFERS DECLINE_INVERSE_OFFERS REVIVE KILL SHUTDOWN ACKNOWLEDGE RECONCILE MESSAGE REQUEST "
                  "ACKNOWLEDGE_OPERATION_STATUS RECONCILE_OPERATIONS SUPPRESS TEARDOWN UPDATE_FRAMEWORK", "/api/v1/scheduler "),
    **rows(ADMIN, "/registry/backup /registrar(1)/registry /teardown /machine/down /machine/up /reserve /unreserve /create-volumes "
                  "/destroy-volumes /members/backup /members/add /members/remove /members/replace /members/recover"),
    **rows(ADMIN, "tokens machines accounts projects settings authority/replace", "/meseta/"),
    **calls(ADMIN, "TEARDOWN UPDATE_WEIGHTS UPDATE_QUOTA SET_QUOTA REMOVE_QUOTA UPDATE_MAINTENANCE_SCHEDULE START_MAINTENANCE "
                   "STOP_MAINTENANCE DEACTIVATE_AGENT REACTIVATE_AGENT DRAIN_AGENT MARK_AGENT_GONE RESERVE_RESOURCES "
                   "UNRESERVE_RESOURCES CREATE_VOLUMES DESTROY_VOLUMES GROW_VOLUME SHRINK_VOLUME"),
}

AGENT = {
    **BOTH,
    **calls(PEOPLE | {"task"}, FREE_CALLS + ["GET_AGENT"]),
    **calls(PEOPLE, "GET_CONTAINERS GET_RESOURCE_PROVIDERS"),
    **rows(PEOPLE, "/containers /monitor/statistics"),
    "/images": ADMIN | {"viewer"},
    "/task-command": OWNER,
    **{(name, "access_sandboxes"): OWNER for name in (
        "/files/browse", "/files/read", "/files/download", "/api/v1 LIST_FILES", "/api/v1 READ_FILE", "/api/v1 READ_LOG")},
    **calls(OWNER, [verb + what for verb in ("LAUNCH", "KILL", "WAIT", "REMOVE") for what in ("_CONTAINER", "_NESTED_CONTAINER")]),
    **calls(OWNER, "LAUNCH_NESTED_CONTAINER_SESSION ATTACH_CONTAINER_INPUT ATTACH_CONTAINER_OUTPUT"),
    **{("/api/v1 %s_CONTAINER" % verb, "%s_standalone_containers" % verb.lower()): ADMIN for verb in ("LAUNCH", "KILL", "WAIT", "REMOVE")},
    "/images/pull": ADMIN,
    "/volumes": PEOPLE,
    **rows(ADMIN, "archive seal unseal copy", "/volumes/"),  # volumes/test_volume_members.py tries a member's own volume
    "/volumes/paused": ADMIN,
    "/volumes/pull": ALL,  # it needs a ticket
    "/uploads": MEMBERS, "/uploads/pull": ADMIN | {"agent"}, "/uploads/keep": ADMIN,
    **calls(ADMIN, "PRUNE_IMAGES UPDATE_CONTAINER_MEMORY_LIMIT ADD_RESOURCE_PROVIDER_CONFIG UPDATE_RESOURCE_PROVIDER_CONFIG "
                   "REMOVE_RESOURCE_PROVIDER_CONFIG MARK_RESOURCE_PROVIDER_GONE"),
    # Only bob's executor may make the calls in its name. A heartbeat has no effect.
    **rows(set(), "SUBSCRIBE UPDATE MESSAGE", "/api/v1/executor "),
    "/api/v1/executor HEARTBEAT": ALL,
    **rows(set(), "RegisterExecutorMessage ReregisterExecutorMessage StatusUpdateMessage ExecutorToFrameworkMessage", "/mesos.internal."),
}

# What a lock in place adds, as test_locking.py tries it. At the locksmith, /meseta/lock gives the authority's key.
WHILE_WAITING = {"/meseta/locking": ALL}
AFTER_LOCK = {"/meseta/lock": ADMIN}
LOCKSMITH = {**AFTER_LOCK, **{name: who for name, who in MASTER.items()
                              if isinstance(name, str) and name.startswith("/meseta/") and name not in ("/meseta/link", "/meseta/leader")}}

POSTED = {"/meseta/join": {}, "/meseta/logout": {}, "/meseta/renew": {}, "/meseta/authority/replace": {"certificate": "none"},
          "/meseta/projects": {}, "/meseta/restored": {}, "/meseta/removals": {}, "/meseta/pass": {"user": "bob", "request": "none"}}

# Every command of `mesos`, but those that ask the service: test_service_ranks.py has these. The asker `agent` is root on an agent's
# machine, and `task` is ann there. That machine does not vouch.
OF_SERVICE = ("app ", "ingress ", "job ", "package ", "queue ", "agent rests", "agent wake", "group accept-loss",
              "volume ")  # volumes/test_volume_commands.py tries these

# Who gets through; the words; and a harmless error that also counts as getting through. The words in capitals are in
# test_ranks_table.py. TASK is bob's or the owner's. The rows run in this order.
COMMANDS = {
    "agent list": (PEOPLE, ""), "agent info": (PEOPLE, "AGENT"), "agent deactivate": (ADMIN, "AGENT"), "agent reactivate": (ADMIN, "AGENT"),
    "node list": (PEOPLE, ""), "node info": (PEOPLE, "AGENT"), "node label": (ADMIN, "AGENT rack=r7"),
    "node drain": (ADMIN, "AGENT --keep-tasks"), "node resume": (ADMIN, "AGENT"), "node remove": (ADMIN, "m1 --yes", "last master"),
    "framework list": (PEOPLE, ""), "framework info": (PEOPLE, "FRAMEWORK"), "framework why": (PEOPLE, "FRAMEWORK"),
    "task list": (PEOPLE, ""), "task info": (WATCHERS, "TASK"), "task logs": (OWNER, "TASK"), "task files": (OWNER, "TASK"),
    "task exec": (OWNER, "TASK true"), "task attach": (OWNER, "TASK --no-stdin", "terminal"),
    "role list": (PEOPLE, ""), "quota list": (PEOPLE, ""), "quota set": (ADMIN, "web --limit=cpus:1"), "quota remove": (ADMIN, "web"),
    "weight list": (PEOPLE, ""), "weight set": (ADMIN, "web 2"), "offer list": (PEOPLE, ""),
    "state": (PEOPLE, ""), "events": (PEOPLE, ""), "usage": (PEOPLE, ""), "cluster-id": (PEOPLE, ""), "whoami": (PEOPLE, ""),
    "status": (PEOPLE, "--timeout=20secs", "Problems: "),
    "flags": (ADMIN, ""), "log-level": (ADMIN, "0"), "move": (ADMIN, ""), "dashboard": (PEOPLE, ""),
    "maintenance status": (PEOPLE, ""), "maintenance schedule": (ADMIN, "spare/127.0.0.9"),
    "maintenance start": (ADMIN, "spare/127.0.0.9 --yes"), "maintenance stop": (ADMIN, "spare/127.0.0.9"),
    "image list": (ADMIN | {"viewer"}, "--agent AGENT"),
    "image pull": (ADMIN, "--agent AGENT none", "image_providers"), "image prune": (ADMIN, "--agent AGENT"),
    "group status": (PEOPLE, ""), "group backup": (ADMIN, "backup.db"), "group add": (ADMIN, "MASTER"),
    "group remove": (ADMIN, "NOWHERE", "is not a member"), "group replace": (ADMIN, "NOWHERE MASTER"),
    "group recover": (ADMIN, "MASTER --yes", "has a leader"),
    "cluster token": (ADMIN, "agent"), "cluster authority": (ADMIN, ""),
    "cluster settings": (ADMIN, ""), "cluster set": (ADMIN, "none=1", "no setting"), "cluster unset": (ADMIN, "none", "no setting"),
    "cluster adopt-defaults": (ADMIN, "--dry-run"), "cluster test-alert": (ADMIN, "", "sends no alerts"),
    "machine list": (ADMIN, ""), "machine vouch": (ADMIN, "a1 --off"), "machine remove": (ADMIN, "none --yes", "no machine"),
    "user list": (ADMIN, ""), "user add": (ADMIN, "zoe"), "user token": (ADMIN, "zoe"), "user remove": (ADMIN, "zoe"),
    "project create": (ADMIN, "shop"), "project list": (PEOPLE, ""), "project add": (ADMIN, "shop eve", "no account"),
    "project allow": (ADMIN, "shop"), "project deny": (ADMIN, "shop"),
    "project remove": (ADMIN, "shop eve", "not in the project"), "project delete": (ADMIN, "shop --force"),
    "user confirm": (ADMIN, "--yes"),
    "user invite": (ADMIN, "carla --url=https://cluster.example.com"),
    "logins list": (ADMIN, ""), "logins add": (ADMIN, "ci --role=viewer"), "logins remove": (ADMIN, "ci"),
    "secret list": (MEMBERS, ""), "secret set": (MEMBERS, "key --file=/dev/null"), "secret remove": (MEMBERS, "none", "has no secret"),
    # These ask nobody.
    "auth can-i": (ALL, "ann run_tasks ann --acls ACLS"), "config": (ALL, ""), "completion": (ALL, "bash"), "help": (ALL, ""),
    # Nobody gets through these, and the error says why. Only root may do the first five to its machine, so `agent` does not try.
    "cluster init": (ROOT, "--no-start --membership FOLDER", "already a member"),
    "cluster join": (ROOT, "TOKEN --no-start --membership FOLDER", "already a member"),
    "cluster lock": (ROOT, "--yes --membership FOLDER", "has not joined in place"),
    "cluster start": (ROOT, "", "no membership|root"), "cluster leave": (ROOT, "--yes --membership FOLDER", "denied|root"),
    "cluster readdress": (ROOT, "127.0.0.1:1 --membership FOLDER", "without a port|root"),
    "cluster backup": (ROOT, "none/ --membership FOLDER", "no directory|root"),
    "cluster restore": (ROOT, "BACKUP --check", "is refused"), "cluster recover": (ROOT, "--yes --membership FOLDER", "a quorum|root"),
    "group restore": (ROOT, "BACKUP --yes --work-dir WORK_DIR", "denied|still serve"),
    "group reset": (ROOT, "--yes --work-dir WORK_DIR", "denied|still runs"),
    "login": (set(), "TOKEN", "not a person"), "logout": (set(), "", "belongs to a machine"),
    # These end work.
    "task kill": (OWNER, "TASK --yes"), "framework teardown": (ADMIN, "FRAMEWORK --yes"),
    "agent drain": (ADMIN, "AGENT --now"), "agent gone": (ADMIN, "AGENT --yes"),
}

# The other programs that ask a daemon, in the same form. ROOTS_TASK asks for the user root.
PROGRAMS = {
    "mesos-execute": (MEMBERS, "--name=executed --command=true"),
    "mesos-execute --checkpoint": (ADMIN, "ROOTS_TASK"),
    "mesos-mpirun": (MEMBERS, "-n 1 --cpus=0.1 --mem=32MB --mpi=mpich /bin/true"),
    "mesos-resolve": (ALL, "MASTERS"),
}
# The daemons, what they start, and the programs of the other tables.
NO_CLIENTS = ("volume-archive master agent marathon door local containerizer executor default-executor docker-executor fetcher gpus "
              "alert http-check image job-files logrotate-logger network tcp-connect slurm-container slurm-node slurm")
