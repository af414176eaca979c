// SPDX-License-Identifier: Apache-2.0

#include "masterd/flags.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "allocator/allocator.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "masterd/places.h"
#include "membership/restored.h"
#include "model/id_range.h"
#include "net/launch_ports.h"

#define ROW(member, type, text, options, help)                                                     \
    FLAG_ROW(struct master_flags, member, #member, NULL, type, text, options, help)
#define ALIAS(member, old, type, text, options, help)                                              \
    FLAG_ROW(struct master_flags, member, #member, old, type, text, options, help)
// A flag whose value is a member of struct replica_options.
#define PLACE(name, member, type, text, options, help)                                             \
    FLAG_ROW(struct master_flags, place.member, name, NULL, type, text, options, help)

static const struct flag rows[] = {
    FLAG_ROW(struct master_flags, daemon.port, "port", NULL, FLAG_INT, "5050",
             FLAG_MACHINE | FLAG_LOCAL, "The port to listen on; 0 picks one."),
    ROW(work_dir, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL,
        "Where the cluster state is kept. Not needed for in_memory."),
    ROW(registry, FLAG_TEXT, "replicated_log", FLAG_MACHINE | FLAG_LOCAL,
        "How the cluster state is kept. replicated_log: it outlives the master. With --masters "
        "it is in group.db in each master's --work_dir, with --zk in ZooKeeper (beneath "
        "log_replicas in its path), else in the SQLite file registry.db in --work_dir. "
        "in_memory: it ends with the master, and agents bring back what runs."),
    ROW(quorum, FLAG_SIZE, NULL, FLAG_MACHINE | FLAG_LOCAL,
        "The number of replicas that make a quorum. Needed with --zk, as in Mesos; what counts "
        "is the quorum of ZooKeeper's own servers."),
    PLACE("registry_fetch_timeout", fetch_timeout_ns, FLAG_DURATION, "1mins",
          FLAG_CLUSTER | FLAG_LOCAL,
          "How long reading the cluster state may take before the master ends; with ZooKeeper, "
          "how long that may say nothing meanwhile."),
    PLACE("registry_store_timeout", store_timeout_ns, FLAG_DURATION, "20secs",
          FLAG_CLUSTER | FLAG_LOCAL,
          "How long writing to the cluster state may take before the master ends. While its disk "
          "is full, it tries again and again, so long."),
    PLACE("zk", zk, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_LOCAL | FLAG_URL | FLAG_OWN_FILE,
          "Where masters elect their leader: zk://host1:port1,host2:port2,.../path, "
          "zk://user:password@host:port/path, or file:// and the path of a file that has it. "
          "Not given, nor --masters: this master is the only one. With --masters, the group "
          "takes over the cluster state that is there, and then only announces its leader "
          "there."),
    ROW(join_mesos, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
        "Not in Mesos. With --zk: stand for election beside masters of Apache Mesos, to take their "
        "cluster over. This master first copies their leader's registry, and keeps the copy up to "
        "date. /move shows how far it is."),
    ROW(mesos_credential, FLAG_TEXT, NULL,
        FLAG_MACHINE | FLAG_LOCAL | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "Not in Mesos. With --join_mesos: a file with the principal and secret for reading from "
        "the "
        "leader, if that has --authenticate_http_readonly. A path, or file:// and a path."),
    ROW(mesos_registry, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "Not in Mesos. A file with what /registrar(1)/registry of a master of Apache Mesos has "
        "shown. "
        "It replaces this master's registry, once. A path, or file:// and a path. 'none' lets this "
        "master begin with an empty registry although --work_dir has that of Apache Mesos."),
    PLACE("masters", members, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
          "Not in Mesos. All HA masters, this one too: m1,m2,m3, or with ports m1:5051. They "
          "elect their leader and keep the cluster state among themselves, without ZooKeeper. "
          "With --membership and without --zk, the default is the roster's masters."),
    PLACE("group_credential", credential, FLAG_TEXT, NULL,
          FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
          "Not in Mesos. With --masters: a file with a principal and its secret, the same for all "
          "members. "
          "They show it to each other. Required if any login is. A path, or file:// and a path. "
          "SIGHUP reads it anew."),
    PLACE("leave_group", leaves_group, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
          "Not in Mesos. Moves the cluster state out of a stopped group: from this member's "
          "group.db into registry.db, or with --zk into ZooKeeper. It does nothing if there is "
          "no group.db."),
    PLACE("election_timeout", election_timeout_ns, FLAG_DURATION, "2secs", FLAG_CLUSTER,
          "Not in Mesos. With --masters: how long the leader may be silent before the others elect "
          "another. They do not wait for this if its connections close."),
    ROW(cluster, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY, "The cluster's name, for people."),
    ROW(cluster_id, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Mesos. The id that the cluster has from now on. After the loss of the cluster "
        "state, give the id that the agents name in their logs, and they return with their "
        "tasks."),
    ROW(roles, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_RULE,
        "The only roles that frameworks may have, comma separated."),
    ROW(weights, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "\"role=weight,role=weight\": shares between roles."),
    ROW(root_submissions, FLAG_BOOL, "true", FLAG_CLUSTER | FLAG_RULE,
        "Whether frameworks may run as root."),
    ROW(allocation_interval, FLAG_DURATION, NULL, FLAG_CLUSTER,
        "How long to wait between rounds of offers. Not given: what is free is offered at once."),
    ROW(min_allocatable_resources, FLAG_TEXT, "cpus:0.01|mem:32", FLAG_CLUSTER,
        "What an offer must have at least: one of these sets of amounts."),
    ROW(fair_sharing_excluded_resource_names, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "Resources that do not count for shares, comma separated."),
    ROW(filter_gpu_resources, FLAG_BOOL, "true", FLAG_CLUSTER,
        "Whether agents with GPUs are offered only to frameworks that ask for GPUs."),
    ALIAS(role_sorter, "user_sorter", FLAG_TEXT, "drf", FLAG_CLUSTER,
          "Who goes first among roles. drf: by weighted dominant share; random: by chance and "
          "weight."),
    ROW(framework_sorter, FLAG_TEXT, "drf", FLAG_CLUSTER,
        "The same among the frameworks of a role: drf or random."),
    ROW(demand_aware_shares, FLAG_BOOL, "false", FLAG_CLUSTER,
        "Not in Mesos. Whether a framework that declined everything three times in a row comes "
        "after "
        "those that take something, until it takes something itself or revives."),
    ROW(offer_packing, FLAG_BOOL, "false", FLAG_CLUSTER,
        "Not in Mesos. Whether agents that are partly used are offered before those that are free, "
        "so that large tasks find room."),
    ROW(allocator_agent_recovery_factor, FLAG_DOUBLE, "0.80", FLAG_CLUSTER,
        "After a failover, where roles have quotas, offers wait until that part of the known "
        "agents came back."),
    ROW(allocator_recovery_timeout, FLAG_DURATION, "10mins", FLAG_CLUSTER,
        "But no longer than this."),
    ROW(whitelist, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE | FLAG_OWN_FILE,
        "A file with host names, separated by line ends, commas or blanks; # starts a comment. "
        "Only agents on these hosts are offered. It is read again "
        "every five seconds. A path, or file:// and a path. Not given: all agents are offered."),
    ROW(require_agent_domain, FLAG_BOOL, "false", FLAG_CLUSTER | FLAG_LOCAL,
        "Whether agents without a domain are refused."),
    ROW(offer_constraints_re2_max_mem, FLAG_BYTES, "4096B", FLAG_CLUSTER,
        "How large a regular expression in offer constraints may be when it is compiled, and the "
        "work space of its matcher."),
    ROW(offer_constraints_re2_max_program_size, FLAG_INT, "100", FLAG_CLUSTER,
        "How many steps a regular expression in offer constraints may have; eight bytes of its "
        "compiled form count as one."),
    ROW(offer_timeout, FLAG_DURATION, NULL, FLAG_CLUSTER,
        "How long an offer stands. Not given: for ever."),
    ALIAS(agent_ping_timeout, "slave_ping_timeout", FLAG_DURATION, "15secs", FLAG_CLUSTER,
          "How long an agent may take to answer a ping."),
    ALIAS(max_agent_ping_timeouts, "max_slave_ping_timeouts", FLAG_SIZE, "5", FLAG_CLUSTER,
          "How many pings may go unanswered before an agent is unreachable."),
    ROW(launch_ports, FLAG_TEXT, LAUNCH_PORTS_DEFAULT, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Mesos. The TCP ports of mesos-mpirun and its ranks, as FIRST-LAST or 'any', unless "
        "the user chooses others. With 'any', MPI chooses its own."),
    ROW(agent_silence_timeout, FLAG_DURATION, NULL, FLAG_CLUSTER,
        "Not in Mesos. An agent that has not answered for this long gets no offers, and "
        "mesos-marathon starts stand-ins for its stateless instances. No task is killed. "
        "Not given, or 0secs: 10secs, once a mesos-marathon has subscribed."),
    ALIAS(
        agent_reregister_timeout, "slave_reregister_timeout", FLAG_DURATION, "10mins", FLAG_CLUSTER,
        "How long agents may take to come back, to a new master or after their connection broke."),
    ROW(min_agent_reregister_timeout, FLAG_DURATION, "10mins", FLAG_MACHINE | FLAG_LOCAL,
        "The least that --agent_reregister_timeout may be. A flag of this master alone, for tests: "
        "agents wait longer and longer between their tries, and short timeouts lose them."),
    ALIAS(recovery_agent_removal_limit, "recovery_slave_removal_limit", FLAG_TEXT, "100%",
          FLAG_CLUSTER,
          "The percentage of the known agents that may stay away from a new master. When more "
          "do, the master ends rather than mark them unreachable."),
    ALIAS(agent_removal_rate_limit, "slave_removal_rate_limit", FLAG_TEXT, NULL, FLAG_CLUSTER,
          "How many silent agents may be marked unreachable in what time, as in 1/10mins. Not "
          "given: all at once."),
    ROW(registry_strict, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
        "Refused when true, as in Mesos."),
    ROW(log_auto_initialize, FLAG_BOOL, "true", FLAG_MACHINE | FLAG_LOCAL,
        "Whether a registry that is not there yet is made. Else the master ends when there is "
        "none: "
        "a wrong path is not taken for a new cluster."),
    ROW(registry_gc_interval, FLAG_DURATION, "15mins", FLAG_CLUSTER,
        "How often the cluster state is looked through for unreachable agents to forget."),
    ROW(registry_max_agent_age, FLAG_DURATION, "2weeks", FLAG_CLUSTER,
        "How long an unreachable agent is remembered."),
    ROW(registry_max_agent_count, FLAG_SIZE, "102400", FLAG_CLUSTER,
        "Unreachable agents that are remembered; the oldest are forgotten first."),
    ROW(rate_limits, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_RULE,
        "How many calls a second frameworks may make, by their principal, as JSON: "
        "{\"limits\":[{\"principal\":..,\"qps\":..,\"capacity\":..}], "
        "\"aggregate_default_qps\":.., \"aggregate_default_capacity\":..}. What comes too soon "
        "waits for its turn; beyond the capacity it is dropped, and the framework gets an ERROR. "
        "Without qps a principal is not limited; those not listed share the default."),
    ROW(max_frameworks, FLAG_SIZE, "100000", FLAG_CLUSTER,
        "Not in Mesos. How many frameworks there may be at a time, connected or expected back; one "
        "more is refused."),
    ROW(oci_ids, FLAG_TEXT, ID_AREA_DEFAULT, FLAG_CLUSTER,
        "Not in Mesos. The user and group ids, as FIRST-LAST, from which each user gets 65,536 for "
        "her containers with the runtime oci. No account on a node may have them. A user whose ids "
        "lie outside gets new ids, and the files in her volumes keep the former ids."),
    ROW(usage_max_size, FLAG_BYTES, "1GB", FLAG_CLUSTER,
        "Not in Mesos. The largest size of usage.db in --work_dir, which has a row for each task "
        "that has ended. The oldest rows go first. 0B: no task is recorded."),
    ROW(usage_max_age, FLAG_DURATION, "400days", FLAG_CLUSTER,
        "Not in Mesos. How long usage.db keeps a task after its end."),
    ROW(alert, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_SECRET | FLAG_NOT_EMPTY,
        "Not in Mesos. A webhook's URL, or a program's absolute path. It gets each problem of the "
        "cluster, and each app that is down, failed release or failing cron job, when it appears, "
        "and when it clears."),
    ROW(alert_delay, FLAG_DURATION, "30secs", FLAG_CLUSTER,
        "Not in Mesos. How long a problem, or its end, must last before --alert gets it."),
    ROW(backup_dir, FLAG_TEXT, DEFAULT_BACKUP_DIR, FLAG_CLUSTER,
        "Not in Mesos. In a secure cluster, the unit mesos-backup of each master saves the whole "
        "cluster to this directory, with its keys. Empty: no backups are scheduled."),
    ROW(backup_interval, FLAG_DURATION, "1hrs", FLAG_CLUSTER,
        "Not in Mesos. How often a backup is saved to --backup_dir."),
    ROW(backup_keep, FLAG_SIZE, "24", FLAG_CLUSTER,
        "Not in Mesos. How many of its scheduled backups each master keeps."),
    ROW(max_completed_frameworks, FLAG_SIZE, "50", FLAG_CLUSTER,
        "Ended frameworks that are remembered."),
    ROW(max_completed_tasks_per_framework, FLAG_SIZE, "1000", FLAG_CLUSTER,
        "Ended tasks that are remembered, per framework."),
    ROW(max_unreachable_tasks_per_framework, FLAG_SIZE, "1000", FLAG_CLUSTER,
        "Unreachable tasks that are remembered, per framework."),
    ROW(publish_per_framework_metrics, FLAG_BOOL, "true", FLAG_CLUSTER,
        "Whether /metrics/snapshot has a set of numbers for each framework."),
    ROW(max_operator_event_stream_subscribers, FLAG_SIZE, "1000", FLAG_CLUSTER,
        "Open streams of the operator API's SUBSCRIBE; for one more the oldest is closed."),
    ROW(max_event_stream_size, FLAG_BYTES, "64MB", FLAG_CLUSTER,
        "How many bytes may wait on the stream of events of one framework, or of the operator API, "
        "for a reader that stands still. When it is more and nothing was read for ten seconds, or "
        "sixteen times as much, the stream is closed: the framework is disconnected."),
    ROW(event_stream_timeout, FLAG_DURATION, "1mins", FLAG_CLUSTER,
        "How long the machine of a framework or of an operator's stream may acknowledge nothing "
        "that is sent to it. Then the framework is disconnected, and its offers go to others. A "
        "process that is only stopped or slow is not affected."),
    ROW(max_answers_size, FLAG_BYTES, "1GB", FLAG_CLUSTER,
        "How many bytes of large responses (/state and the like) may wait to be read. When it "
        "is more, the next one is not made before others were read, and after ten seconds the "
        "connections that hold the oldest one are closed. A quarter of that much memory is kept "
        "for the next response, until nobody has asked for ten seconds."),
    FLAG_ROW(
        struct master_flags, daemon.credentials, "credentials", NULL, FLAG_TEXT, NULL,
        FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "A file with the principals that may log in and their secrets: "
        "{\"credentials\":[{\"principal\":..,\"secret\":..}]}, or a principal and its secret a "
        "line. A secret may stand hashed, as `openssl passwd -6` writes it. A path, or file:// "
        "and a path. SIGHUP reads it anew."),
    FLAG_ROW(struct master_flags, daemon.authenticate_http_readwrite, "authenticate_http_readwrite",
             "authenticate_http", FLAG_BOOL, "false", FLAG_CLUSTER | FLAG_LOCAL,
             "Whether a principal and its secret are needed to change anything, and for the "
             "operator API (HTTP Basic)."),
    FLAG_ROW(struct master_flags, daemon.acls, "acls", NULL, FLAG_TEXT, NULL,
             FLAG_CLUSTER | FLAG_RULE | FLAG_DOCUMENT | FLAG_OWN_FILE,
             "Who may do what, as JSON in Mesos' form: {\"permissive\":false,\"run_tasks\":[{"
             "\"principals\":{\"values\":[..]},\"users\":{\"type\":\"ANY\"}}]}; or the path of a "
             "file with it, which SIGHUP reads anew. Not given: everybody may do everything."),
    ROW(trust_driver_addresses, FLAG_BOOL, "false", FLAG_CLUSTER,
        "Not in Mesos. Frameworks that load Apache Mesos' libmesos are answered at the address "
        "that they connect from, and agents of Apache Mesos must connect from their own. With "
        "this, "
        "both are answered at the one that they name themselves, "
        "LIBPROCESS_ADVERTISE_IP: needed behind NAT. Whoever reaches the master can then make it "
        "connect to any address."),
    ALIAS(authenticate_frameworks, "authenticate", FLAG_BOOL, "false", FLAG_CLUSTER | FLAG_LOCAL,
          "Whether frameworks need a principal and its secret: over HTTP by a password, and where "
          "they load Apache Mesos' libmesos by CRAM-MD5. The same as the next."),
    ROW(authenticate_http_frameworks, FLAG_BOOL, "false", FLAG_CLUSTER | FLAG_LOCAL,
        "Whether frameworks need a principal and its secret, also those of the other kind."),
    ALIAS(authenticate_agents, "authenticate_slaves", FLAG_BOOL, "false", FLAG_CLUSTER | FLAG_LOCAL,
          "Whether agents need them (--credential of mesos-agent)."),
    ROW(webui_dir, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL,
        "The dashboard's files. Not given, or a directory that does not exist: those built in."),
};

// Flags of Mesos that are not implemented here.
#define MISSING(...) FLAG_MISSING(struct master_flags, __VA_ARGS__)
#define PENDING(n, name, alias, type, text)                                                        \
    MISSING(n, name, alias, type, text, FLAG_NOT_YET, NULL, NULL)
// A flag that will never have an effect, with the reason.
#define REFUSED(n, name, why) MISSING(n, name, NULL, FLAG_TEXT, NULL, FLAG_REFUSED, why, NULL)
#define NO_MODULES                                                                                 \
    "it names a class of a C++ module, which cannot be loaded here; masters elect their leader "   \
    "through ZooKeeper (--zk)"
// A flag that accepts any value, because it cannot matter here. Never use this for a flag that
// promises safety.
#define IDLE(n, name, type, text, why) MISSING(n, name, NULL, type, text, FLAG_IDLE, why ".", NULL)
// A flag whose default has a second name, in earlier versions of Mesos or in most guides.
#define PENDING_NAME(n, name, text, other)                                                         \
    MISSING(n, name, NULL, FLAG_TEXT, text, FLAG_NOT_YET, NULL, other)
#define PENDING_TEXT(n, name, text) PENDING(n, name, NULL, FLAG_TEXT, text)
#define PENDING_TIME(n, name, text) PENDING(n, name, NULL, FLAG_DURATION, text)

static const struct flag missing_rows[] = {
    IDLE(12, "authentication_v0_timeout", FLAG_DURATION, "15secs",
         "frameworks and agents log in with their first request"),
    PENDING(20, "max_executors_per_agent", "max_executors_per_slave", FLAG_SIZE, NULL),
    PENDING_TEXT(21, "modules", NULL),
    PENDING_TEXT(22, "modules_dir", NULL),
    PENDING_TEXT(23, "authenticators", "crammd5"),
    PENDING_NAME(24, "allocator", "hierarchical", "HierarchicalDRF"),
    PENDING_TEXT(27, "hooks", NULL),
    PENDING_TEXT(28, "authorizers", "local"),
    PENDING_TEXT(29, "http_authenticators", "basic"),
    PENDING_NAME(30, "http_framework_authenticators", NULL, "basic"),
    REFUSED(32, "master_contender", NO_MODULES),
    REFUSED(33, "master_detector", NO_MODULES),
    IDLE(34, "memory_profiling", FLAG_BOOL, "false", "there is no /memory-profiler"),
    IDLE(42, "initialize_driver_logging", FLAG_BOOL, "true", "there is no driver in this program"),
};

static const struct flag_table tables[] = DAEMON_FLAG_TABLES(rows, missing_rows);

size_t master_flags_tables(const struct flag_table **ret_tables)
{
    *ret_tables = tables;
    return ARRAY_COUNT(tables);
}

void master_flags_free(struct master_flags *flags)
{
    flags_free(tables, ARRAY_COUNT(tables), flags);
}

static int check_ip(const char *name, const char *ip, struct error *err)
{
    struct in_addr address;
    if (ip != NULL && inet_pton(AF_INET, ip, &address) != 1)
        return error_set(err, -EINVAL, "Flag '%s': '%s' is not an IPv4 address", name, ip);
    return 0;
}

int master_flags_removal_limit(const struct master_flags *f, double *ret_part, struct error *err)
{
    const char *text = f->recovery_agent_removal_limit;
    size_t size = strlen(text);
    const char *wrong = NULL;
    double percent = 0;
    AUTO_FREE char *number = mem_strndup(text, size > 0 ? size - 1 : 0);
    if (size == 0 || text[size - 1] != '%')
        wrong = "missing '%'";
    else if (text_parse_double(number, &percent, NULL) < 0)
        wrong = "not a number";
    else if (percent < 0 || percent > 100)
        wrong = "Must be within [0%-100%]";
    if (wrong != NULL)
        return error_set(err, -EINVAL, "Invalid value '%s' for --recovery_agent_removal_limit: %s",
                         text, wrong);
    *ret_part = percent / 100;
    return 0;
}

int master_flags_removal_interval(const struct master_flags *f, int64_t *ret_ns, struct error *err)
{
    const char *text = f->agent_removal_rate_limit;
    *ret_ns = 0;
    if (text == NULL)
        return 0;
    const char *slash = strchr(text, '/');
    int64_t count = 0, duration = 0;
    AUTO_FREE char *first = mem_strndup(text, slash != NULL ? (size_t)(slash - text) : 0);
    if (slash == NULL || text_parse_i64(first, &count, NULL) < 0 ||
        text_parse_duration(slash + 1, &duration, NULL) < 0 || count <= 0 || duration <= 0)
        return error_set(err, -EINVAL,
                         "Invalid agent_removal_rate_limit: %s. Format is <Number of "
                         "agents>/<Duration>",
                         text);
    *ret_ns = duration / count;
    return 0;
}

static int check_recovery(const struct master_flags *f, struct error *err)
{
    if (f->min_agent_reregister_timeout <= 0)
        return error_set(err, -EINVAL,
                         "Flag 'min_agent_reregister_timeout' must be greater than 0");
    if (f->max_operator_event_stream_subscribers < 1)
        return error_set(err, -EINVAL,
                         "Invalid value for --max_operator_event_stream_subscribers: Must be at "
                         "least 1");
    struct id_area area;
    if (id_area_parse(f->oci_ids, &area, err) < 0)
        return error_wrap(err, -EINVAL, "Flag 'oci_ids'");
    if (f->max_frameworks < 1)
        return error_set(err, -EINVAL, "Flag 'max_frameworks' must be at least 1");
    if (f->event_stream_timeout < NS_PER_S)
        return error_set(err, -EINVAL, "Flag 'event_stream_timeout' must be at least 1secs");
    if (f->max_event_stream_size < 1024)
        return error_set(err, -EINVAL, "Flag 'max_event_stream_size' must be at least 1KB");
    if (f->usage_max_size > 0 && (f->usage_max_size < 1 << 20 || f->usage_max_age < NS_PER_S))
        return error_set(err, -EINVAL,
                         "Flags 'usage_max_size' and 'usage_max_age' must be at least 1MB and "
                         "1secs; a size of 0B records no task");
    if (f->max_answers_size < 1024)
        return error_set(err, -EINVAL, "Flag 'max_answers_size' must be at least 1KB");
    if (f->agent_reregister_timeout < f->min_agent_reregister_timeout) {
        AUTO_BUF struct buf given = BUF_INIT;
        AUTO_BUF struct buf least = BUF_INIT;
        text_put_duration(&given, f->agent_reregister_timeout);
        text_put_duration(&least, f->min_agent_reregister_timeout);
        return error_set(err, -EINVAL,
                         "Invalid value '%s' for --agent_reregister_timeout: Must be at least %s",
                         given.data, least.data);
    }
    if (f->registry_strict)
        return error_set(err, -EINVAL,
                         "Support for '--registry_strict' has been disabled, in Mesos too: what an "
                         "agent brings back is always taken");
    double part;
    int64_t interval;
    int r = master_flags_removal_limit(f, &part, err);
    return r < 0 ? r : master_flags_removal_interval(f, &interval, err);
}

static int check_sorter(const char *name, const char *value, struct error *err)
{
    if (strcmp(value, "drf") != 0 && strcmp(value, "random") != 0)
        return error_set(err, -EINVAL, "Flag '%s': '%s' is none of drf, random", name, value);
    return 0;
}

static int check_allocator(const struct master_flags *f, struct error *err)
{
    int r = check_sorter("role_sorter", f->role_sorter, err);
    if (r == 0)
        r = check_sorter("framework_sorter", f->framework_sorter, err);
    if (r == 0 &&
        !(f->allocator_agent_recovery_factor >= 0 && f->allocator_agent_recovery_factor <= 1))
        r = error_set(err, -EINVAL,
                      "Flag 'allocator_agent_recovery_factor' must be between 0 and 1");
    if (r == 0 && (r = allocator_check_min_allocatable(f->min_allocatable_resources, err)) < 0)
        r = error_wrap(err, r, "Flag 'min_allocatable_resources'");
    if (r == 0 && f->allocator_recovery_timeout < 0)
        r = error_set(err, -EINVAL, "Flag 'allocator_recovery_timeout' must not be negative");
    if (r == 0 && (f->offer_constraints_re2_max_program_size < 0 ||
                   f->offer_constraints_re2_max_mem > 64 * 1024 * 1024))
        r = error_set(err, -EINVAL,
                      "Flags 'offer_constraints_re2_max_mem' and "
                      "'offer_constraints_re2_max_program_size' are out of bounds");
    return r;
}

// The errors do not quote the value, which is a secret.
static int check_alert(const struct master_flags *f, struct error *err)
{
    if (f->alert_delay < NS_PER_S || f->alert_delay > 3600 * NS_PER_S)
        return error_set(err, -EINVAL, "Flag 'alert_delay' must be between 1secs and 1hrs");
    if (f->alert == NULL || f->alert[0] == '/')
        return 0;
    bool is_url = text_starts_with(f->alert, "http://") || text_starts_with(f->alert, "https://");
    if (is_url && strcspn(strstr(f->alert, "//") + 2, ":/?#") > 0 &&
        strpbrk(f->alert, " \t\r\n") == NULL)
        return 0;
    return error_set(err, -EINVAL,
                     "Flag 'alert' must be a program's absolute path, or a URL without spaces, "
                     "such as https://chat.example.org/hooks/KEY");
}

static int check_backups(const struct master_flags *f, struct error *err)
{
    if (f->backup_dir[0] != '\0' && f->backup_dir[0] != '/')
        return error_set(err, -EINVAL, "Flag 'backup_dir' must be an absolute path");
    if (f->backup_interval < NS_PER_S)
        return error_set(err, -EINVAL, "Flag 'backup_interval' must be at least 1secs");
    if (f->backup_keep == 0)
        return error_set(err, -EINVAL, "Flag 'backup_keep' must be greater than 0");
    return 0;
}

static int check_values(const struct master_flags *f, const bool *given, struct error *err)
{
    int r = master_place_check(f, err);
    if (r == 0 && daemon_flags_is_given(tables, given, "quorum") && f->quorum == 0)
        r = error_set(err, -EINVAL,
                      "Invalid value for --quorum: Must be at least 1, the quorum of one master");
    if (r == 0 &&
        (f->daemon.zk_session_timeout < NS_PER_S || f->daemon.zk_session_timeout > 3600 * NS_PER_S))
        r = error_set(err, -EINVAL, "Flag 'zk_session_timeout' must be from 1secs to 1hrs");
    if (r == 0)
        r = check_ip("ip", f->daemon.ip, err);
    if (r == 0)
        r = check_ip("advertise_ip", f->daemon.advertise_ip, err);
    if (r < 0)
        return r;
    if (f->agent_ping_timeout < NS_PER_S || f->agent_ping_timeout > 900 * NS_PER_S)
        return error_set(err, -EINVAL,
                         "Expected `--agent_ping_timeout` to be between 1secs and 15mins");
    if (f->agent_silence_timeout != 0 &&
        (f->agent_silence_timeout < 2 * NS_PER_S || f->agent_silence_timeout > 900 * NS_PER_S))
        return error_set(
            err, -EINVAL,
            "Expected `--agent_silence_timeout` to be 0secs, or between 2secs and 15mins");
    if (f->max_agent_ping_timeouts < 1)
        return error_set(err, -EINVAL, "Expected `--max_agent_ping_timeouts` to be at least 1");
    r = check_recovery(f, err);
    if (r == 0)
        r = check_allocator(f, err);
    if (r == 0)
        r = check_backups(f, err);
    if (r == 0)
        r = check_alert(f, err);
    if (r == 0)
        r = launch_ports_check_flag(f->launch_ports, err);
    if (r < 0)
        return r;
    if (f->registry_gc_interval <= 0 || f->registry_max_agent_age <= 0)
        return error_set(err, -EINVAL,
                         "Flags 'registry_gc_interval' and 'registry_max_agent_age' must be "
                         "greater than 0");
    if (f->allocation_interval < 0 || f->offer_timeout < 0)
        return error_set(err, -EINVAL,
                         "Flags 'allocation_interval' and 'offer_timeout' must not be negative");
    return 0;
}

struct api_gate_options master_flags_gate(const struct master_flags *f)
{
    return (struct api_gate_options){
        .trust = {.networks = f->daemon.trusted_networks,
                  .nodes = {f->place.members},
                  .requires_certificates = f->daemon.tls.require_client_cert},
        .credentials = f->daemon.credentials,
        .credentials_flag = "credentials",
        .acls = f->daemon.acls,
        .audit_log = f->daemon.audit_log,
        .audit_rotates = f->daemon.audit_rotates,
        .audit_looks = f->daemon.audit_looks,
        .is_closed =
            {
                [API_REALM_READONLY] = f->daemon.authenticate_http_readonly,
                [API_REALM_READWRITE] = f->daemon.authenticate_http_readwrite,
                [API_REALM_SCHEDULER] =
                    f->authenticate_frameworks || f->authenticate_http_frameworks,
                [API_REALM_AGENT] = f->authenticate_agents,
            },
    };
}

int master_flags_parse(struct master_flags *flags, int argc, char *const argv[],
                       char *const environment[], struct error *err)
{
    AUTO_FREE bool *given = NULL;
    int r = daemon_flags_parse(tables, &flags->daemon, sizeof(*flags), argc, argv, environment,
                               &given, err);
    if (r != 0)
        return r;
    r = check_values(flags, given, err);
    if (r < 0)
        master_flags_free(flags);
    return r;
}
