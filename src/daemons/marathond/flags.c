// SPDX-License-Identifier: Apache-2.0

#include "marathond/flags.h"

#include <errno.h>
#include <string.h>

#include "auth/roster_address.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "base/variables.h"
#include "marathon/state/owner_limits.h"
#include "marathond/asker.h"
#include "marathond/pieces.h"
#include "membership/locking.h"
#include "model/cluster_id.h"
#include "model/job_access.h"
#include "model/task_wishes.h"
#include "net/launch_ports.h"

#define ROW(member, type, text, options, help)                                                     \
    FLAG_ROW(struct marathon_flags, member, #member, NULL, type, text, options, help)
#define NAMED(name, member, type, text, options, help)                                             \
    FLAG_ROW(struct marathon_flags, member, name, NULL, type, text, options, help)

static const struct flag rows[] = {
    ROW(master, FLAG_TEXT, NULL,
        FLAG_MACHINE | FLAG_LOCAL | FLAG_REQUIRED | FLAG_NOT_EMPTY | FLAG_URL,
        "The masters: host1:port1,host2:port2, or zk://host1:2181,host2:2181/mesos. With "
        "--membership, the default is the roster's masters."),
    FLAG_ROW(struct marathon_flags, daemon.membership, "membership", NULL, FLAG_TEXT, NULL,
             FLAG_MACHINE | FLAG_LOCAL | FLAG_OWN_FILE, DAEMON_MEMBERSHIP_HELP),
    ROW(work_dir, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Marathon. A directory for the state of a service that runs alone, or with "
        "--peers."),
    ROW(peers, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Marathon. All HA replicas of mesos-marathon, this one too: s1,s2,s3, or with "
        "ports s1:8081. They elect their leader and keep the state among themselves, without "
        "ZooKeeper. With --membership, the default is the roster's services."),
    ROW(group_credential, FLAG_TEXT, NULL,
        FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "Not in Marathon. With --peers: a file with a principal and its secret, the same for all "
        "members. "
        "They show it to each other. Required if any login is. A path, or file:// and a path. "
        "SIGHUP reads it anew."),
    ROW(leave_group, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
        "Not in Marathon. Moves the state out of a stopped group: from this member's --work_dir "
        "into marathon.db there, or with --zk into ZooKeeper. It does nothing once that is done."),
    ROW(election_timeout, FLAG_DURATION, "2secs", FLAG_CLUSTER,
        "Not in Marathon. With --peers: how long the leader may be silent before the others elect "
        "another. They do not wait for this if its connections close. A new leader gets at least "
        "10secs to read the state."),
    ROW(zk, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY | FLAG_URL,
        "ZooKeeper for the state of several services, which elect a leader there: "
        "zk://host1:2181,host2:2181/marathon."),
    ROW(http_address, FLAG_TEXT, "0.0.0.0", FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "The address to listen on."),
    ROW(http_port, FLAG_INT, "8080", FLAG_MACHINE | FLAG_LOCAL, "The port to listen on."),
    ROW(disable_http, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
        "Whether requests are taken by HTTPS alone. It needs --ssl_keystore_path."),
    ROW(http_tls, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Marathon. With TLS turned on, a certificate and no keystore, --http_port speaks "
        "TLS. optional: it takes plain requests too. required: it refuses them. Not given: "
        "required, unless --ssl_support_downgrade is on."),
    ROW(https_address, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "The address to listen on for HTTPS. Not given: that of --http_address."),
    ROW(https_port, FLAG_INT, "8443", FLAG_MACHINE | FLAG_LOCAL,
        "The port for HTTPS, with --ssl_keystore_path."),
    ROW(ssl_keystore_path, FLAG_TEXT, NULL,
        FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY | FLAG_OWN_FILE,
        "A file with the certificate for HTTPS and its key: PEM, or PKCS#12. It is read anew on "
        "SIGHUP. Also MESOSPHERE_KEYSTORE_PATH."),
    ROW(ssl_keystore_password, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_SECRET,
        "The password of that file. Also MESOSPHERE_KEYSTORE_PASS."),
    ROW(http_credentials, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE | FLAG_SECRET,
        "user:password, which each request has to bring (HTTP Basic). Also "
        "MESOSPHERE_HTTP_CREDENTIALS."),
    ROW(http_users, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE | FLAG_OWN_FILE,
        "Not in Marathon. A file with several users, instead of --http_credentials: a name and a "
        "password in each line. A password may be hashed, as by `openssl passwd -6`. SIGHUP "
        "reloads "
        "the file."),
    ROW(http_writers, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE,
        "Not in Marathon. The users of --http_users who may change something, separated by commas. "
        "The others may only read. Empty: nobody may. Not given: all may."),
    ROW(http_submitters, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Marathon. With --http_writers: further users who may submit runs, as the Unix user "
        "with their own name, and change those. Separated by commas, or * for all."),
    ROW(members_queue_only, FLAG_BOOL, "false", FLAG_CLUSTER | FLAG_RULE,
        "Not in Marathon. Members of a secure cluster may only submit runs. They start no apps "
        "and no cron jobs, which the queue's limits do not count."),
    ROW(owner_limits, FLAG_TEXT, "standard", FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Marathon. How many apps, instances, routes and so on a member may store for each "
        "owner: 'standard' or 'none', and any changes, as in standard,routes=2000. "
        "docs/reference/limits.md lists them."),
    ROW(job_access, FLAG_TEXT, JOB_ACCESS_SELF, FLAG_CLUSTER,
        "Not in Marathon. What a job may do on a node that is no login node: 'self' to read and "
        "requeue itself, or 'queue' to also list, submit and change jobs as its user. `mesos "
        "cluster init` sets queue."),
    ROW(job_requeue, FLAG_BOOL, "true", FLAG_CLUSTER,
        "Not in Marathon. A new job of sbatch starts again when its node fails, unless it has "
        "--no-requeue."),
    ROW(headroom, FLAG_DOUBLE, "0.2", FLAG_CLUSTER,
        "Not in Marathon. Batch jobs leave room for the stateless instances of one node, for a "
        "rolling update and for `mesos app run`, up to this fraction of the cluster."),
    ROW(default_runtime, FLAG_TEXT, "mesos", FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Marathon. The runtime of a new app or job that has an image and names none: 'oci' "
        "for Docker's rules, or 'mesos'. Existing definitions keep theirs."),
    ROW(run_order, FLAG_TEXT, "fair", FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Marathon. The order in which batch jobs start: 'fair' between users, with "
        "backfill, or by 'arrival'."),
    ROW(run_history_age, FLAG_DURATION, "7days", FLAG_CLUSTER,
        "Not in Marathon. How long a batch job is kept after its end."),
    ROW(run_history_size, FLAG_BYTES, "64MB", FLAG_CLUSTER,
        "Not in Marathon. How much memory such runs may take. The oldest go first."),
    ROW(app_log_size, FLAG_BYTES, "10MB", FLAG_CLUSTER,
        "Not in Marathon. The size at which agents rotate stdout and stderr of apps and pods: at "
        "least 64KB. They keep four older files of each. 0B: never."),
    ROW(auto_mem_limit, FLAG_BYTES, "4GB", FLAG_CLUSTER,
        "Not in Marathon. The memory limit of an app with `autoMem`, such as a Compose service "
        "that names none. The app reserves 128MB. With 0B, or if its owner has a limit on memory, "
        "it reserves 512MB and gets no more."),
    ROW(launch_ports, FLAG_TEXT, LAUNCH_PORTS_DEFAULT, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Marathon. The TCP ports of srun, salloc and MPI in their jobs, as FIRST-LAST or "
        "'any', unless the user chooses others. With 'any', MPI chooses its own."),
    ROW(mail_program, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Marathon. The absolute path of the program for sbatch's --mail-type. It is called "
        "like Slurm's MailProg: -s SUBJECT RECIPIENT. Not given: jobs send no mail."),
    ROW(dns_port, FLAG_INT, "0", FLAG_CLUSTER,
        "Not in Marathon. The port, UDP and TCP, for DNS queries about apps and pods, such as "
        "web.marathon.mesos. 0: none are answered."),
    ROW(dns_address, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_NOT_EMPTY,
        "Not in Marathon. The address to listen on for DNS. Not given: that of --http_address."),
    ROW(dns_domain, FLAG_TEXT, "mesos", FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Marathon. The domain of those names. Queries about other names are refused."),
    ROW(dns_ttl, FLAG_INT, "5", FLAG_CLUSTER,
        "Not in Marathon. Seconds for which a DNS response may be cached."),
    ROW(hostname, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "The host name to tell others. Not given: --http_address, or the machine's name where that "
        "is 0.0.0.0 or there is a certificate."),
    ROW(framework_name, FLAG_TEXT, "marathon", FLAG_CLUSTER | FLAG_RULE_VALUE,
        "What the framework is called."),
    ROW(cluster_id, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Marathon. The id of the cluster to run in, as 'mesos cluster-id' prints it. Not "
        "given: the one that mesos-marathon first ran in. With another id, it starts its apps "
        "there."),
    ROW(take_over_framework, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Marathon. The id of a framework whose state was lost. A service without instances "
        "takes it over with its tasks. Only needed if --zk, --work_dir or --hostname has changed, "
        "or if the record 'framework' was deleted."),
    ROW(from_marathon, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Marathon. A directory with groups.json and state.json of a Marathon that was "
        "stopped. A service without apps takes its place, and keeps its tasks and volumes "
        "(docs/mesos/from-marathon.md)."),
    ROW(mesos_role, FLAG_TEXT, "*", FLAG_CLUSTER | FLAG_RULE_VALUE,
        "The role whose resources are used, besides the unreserved."),
    ROW(mesos_user, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_RULE_VALUE | FLAG_NOT_EMPTY,
        "As whom tasks run whose app names no user. Not given: the user who starts "
        "mesos-marathon."),
    NAMED("mesos_authentication_principal", principal, FLAG_TEXT, NULL,
          FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE_VALUE | FLAG_NOT_EMPTY,
          "As whom to log in to the master."),
    NAMED("mesos_authentication_secret", secret, FLAG_TEXT, NULL,
          FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE | FLAG_NOT_EMPTY | FLAG_SECRET,
          "The secret for that."),
    NAMED("mesos_authentication_secret_file", secret_file, FLAG_TEXT, NULL,
          FLAG_CLUSTER | FLAG_LOCAL | FLAG_RULE | FLAG_NOT_EMPTY | FLAG_OWN_FILE,
          "A file with the secret."),
    ROW(failover_timeout, FLAG_INT, "604800", FLAG_CLUSTER,
        "For how many seconds tasks go on while mesos-marathon is away."),
    ROW(checkpoint, FLAG_BOOL, "true", FLAG_CLUSTER | FLAG_LOCAL,
        "Whether tasks survive a restart of their agent."),
    ROW(disable_checkpoint, FLAG_BOOL, "false", FLAG_CLUSTER | FLAG_LOCAL,
        "The same as --no-checkpoint."),
    ROW(webui_url, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_NOT_EMPTY,
        "What the master shows as the framework's page. Not given: the API's address."),
    ROW(mesos_leader_ui_url, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Where browsers find the masters' pages, such as https://mesos.example.org/. A bare host "
        "counts as http. Not given: the leading master's address."),
    ROW(local_port_min, FLAG_INT, "10000", FLAG_CLUSTER,
        "The least number for a service port that is found."),
    ROW(local_port_max, FLAG_INT, "20000", FLAG_CLUSTER, "The greatest one."),
    ROW(default_network_name, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "The network of containers whose app names none."),
    ROW(env_vars_prefix, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Stands before HOST and PORT... in the environment of tasks."),
    ROW(enable_features, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "gpu_resources: apps and scheduled jobs may ask for GPUs, and run on agents that have "
        "some. Batch jobs need no flag. task_killing: tasks that are being ended are seen as "
        "such. external_volumes, secrets and vips are always there, and may be named. So may "
        "maintenance_mode, which is on by default. Several are separated by commas."),
    ROW(task_launch_timeout, FLAG_INT, "300000", FLAG_CLUSTER,
        "Milliseconds until a task that has not started is given up."),
    ROW(min_ready_time, FLAG_DURATION, "3secs", FLAG_CLUSTER,
        "Not in Marathon. How long a new instance must run before it replaces an "
        "old one, unless its app has upgradeStrategy.minReadySeconds. Marathon has 0secs."),
    ROW(draining_seconds, FLAG_INT, "300", FLAG_CLUSTER,
        "Seconds before a machine's maintenance window from which it gets no new tasks, and apps "
        "move their instances off it."),
    ROW(maintenance_mode, FLAG_BOOL, "true", FLAG_CLUSTER,
        "Whether maintenance windows are heeded."),
    ROW(disable_maintenance_mode, FLAG_BOOL, "false", FLAG_CLUSTER,
        "The same as --no-maintenance_mode."),
    ROW(reconciliation_interval, FLAG_INT, "600000", FLAG_CLUSTER,
        "Milliseconds between two questions after the state of all tasks."),
    ROW(decline_offer_duration, FLAG_INT, "120000", FLAG_CLUSTER,
        "Milliseconds for which what was of no use is not offered again. It is asked for as soon "
        "as there is something new to place."),
    ROW(http_endpoints, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY | FLAG_SECRET,
        "URLs that events are POSTed to, beside those that subscribe at /v2/eventSubscriptions. "
        "Several are separated by commas."),
    ROW(http_event_request_timeout, FLAG_INT, "10000", FLAG_CLUSTER,
        "Milliseconds that such a URL has to take an event."),
    ROW(http_event_patience, FLAG_INT, "600000", FLAG_CLUSTER,
        "Not in Marathon. Milliseconds after which a URL that takes no event is dropped."),
    ROW(max_running_deployments, FLAG_INT, "100", FLAG_CLUSTER,
        "How many deployments may run at a time."),
    ROW(zk_max_versions, FLAG_INT, "50", FLAG_CLUSTER,
        "How many former definitions of each app are kept."),
    ROW(zk_session_timeout, FLAG_INT, "10000", FLAG_MACHINE | FLAG_LOCAL,
        "Milliseconds for which ZooKeeper may hear nothing of this service before it leads no "
        "more."),
    ROW(max_answers_size, FLAG_BYTES, "1GB", FLAG_CLUSTER,
        "Not in Marathon. How many bytes of responses may wait for clients that do not read "
        "them. Then others are told to ask again, and after ten seconds those are cut off."),
    ROW(describe, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Marathon. Prints a document and ends: openapi describes the API; app, pod, group, "
        "job, run and chronos are JSON schemas for editors."),
    ROW(zk_timeout, FLAG_INT, "10000", FLAG_MACHINE | FLAG_LOCAL,
        "Milliseconds that ZooKeeper has for a response."),
    ROW(access_control_allow_origin, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Pages of other sites that may read here in a browser: *, or https://a.example.com, "
        "https://b.example.com."),
    ROW(allowed_origins, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Not in Marathon. Pages of other sites that may change something here, as in "
        "https://ops.example.com. Programs other than browsers need no permission."),
    FLAG_ROW(struct marathon_flags, daemon.trusted_networks, "trusted_networks", NULL, FLAG_TEXT,
             NULL, FLAG_MACHINE | FLAG_LOCAL, DAEMON_TRUSTED_NETWORKS_HELP),
};

#define LOG(member, text, options, help)                                                           \
    FLAG_ROW(struct marathon_flags, daemon.member, #member, NULL, FLAG_TEXT, text, options, help)
static const struct flag log_rows[] = {
    LOG(logging_level, "info", FLAG_CLUSTER, "error, warn or info: the least that is logged."),
    LOG(log_format, "text", FLAG_CLUSTER, "Not in Marathon. text, or json: one object a line."),
    LOG(log_dir, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Not in Marathon. Where log files go. Not given: none."),
    LOG(audit_log, NULL, FLAG_CLUSTER | FLAG_LOCAL | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "Not in Marathon. A file that gets a line of JSON for each change and each refusal."),
    FLAG_ROW(struct marathon_flags, daemon.audit, "audit", NULL, FLAG_BOOL, NULL, FLAG_CLUSTER,
             "Not in Marathon. Without --audit_log, write that log to --log_dir/marathon.audit. "
             "Not given: on, if there are logins and --log_dir."),
};

#define MISSING(...) FLAG_MISSING(struct marathon_flags, __VA_ARGS__)
#define IDLE(n, name, type, why) MISSING(n, name, NULL, type, NULL, FLAG_IDLE, why ".", NULL)
#define SWIFT "offers are asked for when there is something to place, and all of it is placed"
static const struct flag missing_rows[] = {
    IDLE(0, "disable_ha", FLAG_BOOL, "without --zk or --peers there is only one"),
    IDLE(1, "ha", FLAG_BOOL, "with --zk or --peers there may be several"),
    IDLE(2, "http_realm", FLAG_TEXT, "the realm is a name that browsers show"),
    IDLE(3, "mesos_authentication", FLAG_BOOL, "a principal and its secret are enough"),
    IDLE(4, "scale_apps_interval", FLAG_INT, "instances are counted whenever one changes"),
    IDLE(5, "max_instances_per_offer", FLAG_INT, SWIFT),
    IDLE(6, "launch_tokens", FLAG_INT, SWIFT),
    IDLE(7, "launch_token_refresh_interval", FLAG_INT, SWIFT),
    IDLE(8, "min_revive_offers_interval", FLAG_INT, SWIFT),
    IDLE(9, "task_launch_confirm_timeout", FLAG_INT, "--task_launch_timeout holds for both"),
    IDLE(10, "event_subscriber", FLAG_TEXT, "any URL may subscribe to events"),
    MISSING(16, "plugin_dir", NULL, FLAG_TEXT, NULL, FLAG_REFUSED, "plugins are Java programs",
            NULL),
    MISSING(17, "plugin_conf", NULL, FLAG_TEXT, NULL, FLAG_REFUSED, "plugins are Java programs",
            NULL),
};

enum { TABLE_OWN, TABLE_LOG, TABLE_MISSING, TABLE_TLS, TABLE_COUNT };
static const struct flag_table tables[TABLE_COUNT] = {
    {rows, ARRAY_COUNT(rows)},
    {log_rows, ARRAY_COUNT(log_rows)},
    {missing_rows, ARRAY_COUNT(missing_rows)},
    {tls_flag_rows, TLS_FLAG_COUNT},
};

size_t marathon_flags_tables(const struct flag_table **ret_tables)
{
    *ret_tables = tables;
    return TABLE_COUNT;
}

// ---- the command line ----

static const struct flag *find_row(const char *argument)
{
    AUTO_FREE char *name = text_lower(mem_strdup(argument + 2));
    for (char *at = name; *at != '\0'; at++)
        *at = *at == '-' ? '_' : *at;
    for (size_t t = 0; t < TABLE_COUNT; t++)
        for (size_t i = 0; i < tables[t].count; i++)
            if (strcmp(tables[t].rows[i].name, name) == 0)
                return &tables[t].rows[i];
    return NULL;
}

// Returns the flag's row if argv[i] is "--name" and its value is the next argument. Otherwise NULL.
static const struct flag *find_pair(int argc, char *const argv[], int i)
{
    if (i == 0 || i + 1 >= argc || !text_starts_with(argv[i], "--") ||
        strchr(argv[i], '=') != NULL || text_starts_with(argv[i + 1], "--"))
        return NULL;
    const struct flag *flag = find_row(argv[i]);
    return flag != NULL && flag->type != FLAG_BOOL ? flag : NULL;
}

// Marathon accepted "--name value".
char **marathon_flags_join(int argc, char *const argv[], int *ret_argc)
{
    char **joined = mem_calloc((size_t)argc + 1, sizeof(*joined));
    *ret_argc = 0;
    for (int i = 0; i < argc; i++) {
        bool is_pair = find_pair(argc, argv, i) != NULL;
        joined[(*ret_argc)++] =
            is_pair ? mem_printf("%s=%s", argv[i], argv[i + 1]) : mem_strdup(argv[i]);
        i += is_pair;
    }
    return joined;
}

// Hides secrets in the "--name value" form, which flags_hide_secrets does not know.
static void hide_secrets(int argc, char *const argv[])
{
    for (int i = 0; i < argc; i++) {
        const struct flag *flag = find_pair(argc, argv, i);
        if (flag != NULL && (flag->options & FLAG_SECRET))
            memset(argv[i + 1], '*', strlen(argv[i + 1]));
        else if (flag != NULL && (flag->options & FLAG_URL))
            flags_hide_password(argv[i + 1]);
    }
}

static int check(struct marathon_flags *f, struct error *err)
{
    const int64_t ms_max = INT64_C(1000) * 86400 * 3650;
    const struct {
        const char *name;
        int64_t value, least, most;
    } numbers[] = {
        {"http_port", f->http_port, 0, 65535},
        {"https_port", f->https_port, 0, 65535},
        {"dns_port", f->dns_port, 0, 65535},
        {"dns_ttl", f->dns_ttl, 0, 86400},
        {"local_port_min", f->local_port_min, 1, 65535},
        {"local_port_max", f->local_port_max, f->local_port_min, 65535},
        {"failover_timeout", f->failover_timeout, 0, ms_max},
        {"task_launch_timeout", f->task_launch_timeout, 1, ms_max},
        {"draining_seconds", f->draining_seconds, 0, ms_max / 1000},
        {"reconciliation_interval", f->reconciliation_interval, 1000, ms_max},
        {"decline_offer_duration", f->decline_offer_duration, 0, ms_max},
        {"http_event_request_timeout", f->http_event_request_timeout, 1, ms_max},
        {"http_event_patience", f->http_event_patience, 0, ms_max},
        {"max_running_deployments", f->max_running_deployments, 1, 1000000},
        {"zk_max_versions", f->zk_max_versions, 1, 10000},
        {"zk_session_timeout", f->zk_session_timeout, 1000, ms_max},
        {"zk_timeout", f->zk_timeout, 1000, ms_max},
    };
    if (f->app_log_size > INT64_MAX || (f->app_log_size > 0 && f->app_log_size < TASK_LOG_SIZE_MIN))
        return error_set(err, -EINVAL, "Flag 'app_log_size' must be 0B, or at least 64KB");
    if (f->mail_program != NULL && f->mail_program[0] != '/')
        return error_set(err, -EINVAL, "Flag 'mail_program' must be an absolute path");
    if (launch_ports_check_flag(f->launch_ports, err) < 0 ||
        owner_limits_parse(f->owner_limits, &(struct owner_limits){0}, err) < 0)
        return -EINVAL;
    if (!(f->headroom >= 0 && f->headroom <= 1))
        return error_set(err, -EINVAL, "Flag 'headroom' must be a fraction from 0 to 1, like 0.2");
    if (strcmp(f->default_runtime, "oci") != 0 && strcmp(f->default_runtime, "mesos") != 0)
        return error_set(err, -EINVAL, "Flag 'default_runtime' must be 'oci' or 'mesos', not '%s'",
                         f->default_runtime);
    if (strcmp(f->job_access, JOB_ACCESS_SELF) != 0 && strcmp(f->job_access, JOB_ACCESS_QUEUE) != 0)
        return error_set(err, -EINVAL, "Flag 'job_access' must be 'self' or 'queue', not '%s'",
                         f->job_access);
    if (strcmp(f->run_order, "fair") != 0 && strcmp(f->run_order, "arrival") != 0)
        return error_set(err, -EINVAL, "Flag 'run_order' must be 'fair' or 'arrival', not '%s'",
                         f->run_order);
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        if (numbers[i].value < numbers[i].least || numbers[i].value > numbers[i].most)
            return error_set(err, -EINVAL, "Flag '%s' must be between %lld and %lld",
                             numbers[i].name, (long long)numbers[i].least,
                             (long long)numbers[i].most);
    if (f->work_dir == NULL && f->zk == NULL)
        return error_set(err, -EINVAL,
                         "State has to be kept somewhere: give --work_dir=DIRECTORY to a service "
                         "that runs alone, or --zk=zk://HOST:2181/marathon to several");
    if (f->work_dir != NULL && f->zk != NULL && f->peers == NULL && !f->leave_group)
        return error_set(err, -EINVAL, "Give one of --work_dir and --zk: state is in one place");
    if (f->http_credentials != NULL && strchr(f->http_credentials, ':') == NULL)
        return error_set(err, -EINVAL, "Flag 'http_credentials' must be user:password");
    if (f->http_credentials != NULL && f->http_users != NULL)
        return error_set(
            err, -EINVAL,
            "Give one of --http_credentials and --http_users: add that user to the file");
    if (f->http_writers != NULL && f->http_users == NULL)
        return error_set(err, -EINVAL,
                         "--http_writers names users of --http_users, which is missing");
    if (f->http_submitters != NULL && f->http_writers == NULL)
        return error_set(err, -EINVAL,
                         "--http_submitters needs --http_writers: without it, all users may change "
                         "everything");
    if (f->disable_http && f->ssl_keystore_path == NULL)
        return error_set(err, -EINVAL,
                         "--disable_http leaves HTTPS, which needs --ssl_keystore_path");
    if (f->ssl_keystore_password != NULL && f->ssl_keystore_path == NULL)
        return error_set(err, -EINVAL,
                         "--ssl_keystore_password is that of --ssl_keystore_path, which is not "
                         "given");
    if (f->secret != NULL && f->secret_file != NULL)
        return error_set(err, -EINVAL,
                         "Give one of --mesos_authentication_secret and "
                         "--mesos_authentication_secret_file");
    if ((f->secret != NULL || f->secret_file != NULL) && f->principal == NULL)
        return error_set(err, -EINVAL,
                         "A secret needs --mesos_authentication_principal, whose it is");
    return 0;
}

static int check_endpoints(const struct marathon_flags *f, struct error *err)
{
    AUTO_FREE char *list = mem_strdup(f->http_endpoints != NULL ? f->http_endpoints : "");
    for (char *rest = NULL, *url = strtok_r(list, LIST_SEPARATORS, &rest); url != NULL;
         url = strtok_r(NULL, LIST_SEPARATORS, &rest)) {
        int r = asker_check_url(url, err);
        if (r < 0)
            return error_wrap(err, r, "Flag 'http_endpoints'");
    }
    return 0;
}

// No value of MARATHON_MESOS_LEADER_UI_URL stops the start.
void marathon_flags_settle_ui_url(struct marathon_flags *f)
{
    AUTO_FREE char *given = TAKE_PTR(f->mesos_leader_ui_url);
    if (given == NULL)
        return;
    bool is_bare = strstr(given, "://") == NULL && given[0] != '/';
    AUTO_FREE char *url = mem_printf("%s%s", is_bare ? "http://" : "", given);
    struct error err;
    if (asker_check_url(url, &err) < 0) {
        log_warning("--mesos_leader_ui_url has no effect: %s", err.text);
        return;
    }
    if (is_bare)
        log_warning("--mesos_leader_ui_url lacks http:// or https://, so it counts as %s", url);
    f->mesos_leader_ui_url = TAKE_PTR(url);
}

static int read_features(struct marathon_flags *f, struct error *err)
{
    AUTO_FREE char *list = mem_strdup(f->enable_features != NULL ? f->enable_features : "");
    for (char *rest = NULL, *name = strtok_r(list, ",\n", &rest); name != NULL;
         name = strtok_r(NULL, ",\n", &rest)) {
        name = text_trim(name);
        if (strcmp(name, "gpu_resources") == 0)
            f->has_gpus = true;
        else if (strcmp(name, "task_killing") == 0)
            f->has_killing_state = true;
        else if (strcmp(name, "maintenance_mode") == 0)
            f->maintenance_mode = true;
        else if (strcmp(name, "vips") != 0 && strcmp(name, "secrets") != 0 &&
                 strcmp(name, "external_volumes") != 0 && name[0] != '\0')
            return error_set(err, -ENOTSUP, "--enable_features: '%s' is not supported yet", name);
    }
    return 0;
}

static int read_secret(struct marathon_flags *f, struct error *err)
{
    enum { SECRET_SIZE_MAX = 64 * 1024 };
    if (f->secret_file == NULL)
        return 0;
    int r = text_file_read(f->secret_file, SECRET_SIZE_MAX, &f->secret, err);
    if (r < 0)
        return error_wrap(err, r, "Flag 'mesos_authentication_secret_file'");
    f->secret[strcspn(f->secret, "\r\n")] = '\0';
    return 0;
}

// Marathon read these variables in addition to MARATHON_.... Returns whether the one for the
// password is there, but empty.
static bool read_variables(struct marathon_flags *f, char *const environment[])
{
    const struct {
        const char *name;
        char **value;
    } variables[] = {
        {"MESOSPHERE_HTTP_CREDENTIALS=", &f->http_credentials},
        {"MESOSPHERE_KEYSTORE_PATH=", &f->ssl_keystore_path},
        {"MESOSPHERE_KEYSTORE_PASS=", &f->ssl_keystore_password},
    };
    bool is_empty = false;
    for (; environment != NULL && *environment != NULL; environment++) {
        is_empty = is_empty || strcmp(*environment, variables[0].name) == 0;
        for (size_t i = 0; i < ARRAY_COUNT(variables); i++)
            if (*variables[i].value == NULL && text_starts_with(*environment, variables[i].name) &&
                (*environment)[strlen(variables[i].name)] != '\0')
                *variables[i].value = mem_strdup(*environment + strlen(variables[i].name));
    }
    return is_empty;
}

// An empty value may come from a template that has failed. It must not take the password away.
static int check_logins(struct marathon_flags *f, char *const environment[], struct error *err)
{
    char **const values[] = {&f->http_credentials, &f->http_users};
    const char *const names[] = {"http_credentials", "http_users"}, *empty = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        if (!text_is_equal(*values[i], ""))
            continue;
        mem_free(TAKE_PTR(*values[i]));
        empty = names[i];
    }
    if (read_variables(f, environment) && empty == NULL)
        empty = "MESOSPHERE_HTTP_CREDENTIALS";
    if (empty == NULL || f->http_credentials != NULL || f->http_users != NULL)
        return 0;
    return error_set(err, -EINVAL,
                     "Flag '%s' is empty, so nobody would need a password. Give it a value, or "
                     "leave it out",
                     empty);
}

// TLS to the master follows LIBPROCESS_SSL_... and the master's address. With a keystore, HTTPS has
// its own port. Without one, the only port speaks TLS if there is a certificate. It then refuses
// plain requests, whose passwords anybody could read, unless a flag allows them.
static int read_tls(struct marathon_flags *f, bool *given, char *const environment[],
                    struct error *err)
{
    struct tls_settings *tls = &f->daemon.tls;
    bool *is_enabled = NULL, *is_verify = NULL;
    for (size_t i = 0; i < TLS_FLAG_COUNT; i++) {
        if (tls_flag_rows[i].offset == offsetof(struct tls_settings, enabled))
            is_enabled = &given[i];
        if (tls_flag_rows[i].offset == offsetof(struct tls_settings, verify_server_cert))
            is_verify = &given[i];
    }
    if (text_starts_with(f->master, "https://") && !*is_enabled && !tls_is_turned_on(environment)) {
        *is_enabled = tls->enabled = true;
        tls->verify_server_cert = tls->verify_server_cert || !*is_verify;
    }
    int r = tls_settings_read(tls, given, environment, err);
    if (r != 0)
        return r;
    bool has_certificate = tls->cert_file != NULL && tls->key_file != NULL;
    f->serves_tls = tls->enabled && has_certificate && f->ssl_keystore_path == NULL;
    tls->asks_only = !has_certificate;
    bool is_required = text_is_equal(f->http_tls, "required");
    if (f->http_tls != NULL && !is_required && strcmp(f->http_tls, "optional") != 0)
        return error_set(err, -EINVAL, "Flag 'http_tls' must be 'optional' or 'required'");
    if (is_required && (!f->serves_tls || tls->support_downgrade)) {
        return error_set(err, -EINVAL,
                         "--http_tls=required needs TLS with a certificate and its key, and "
                         "neither --ssl_keystore_path nor --ssl_support_downgrade");
    }
    bool is_optional = text_is_equal(f->http_tls, "optional") || tls->support_downgrade;
    tls->serves_plain_too = f->serves_tls && is_optional;
    if (f->ssl_keystore_path == NULL)
        return 0;
    tls->serves_only = !tls->enabled;
    tls->enabled = true;
    tls->load_keystore = tls_load_keystore;
    tls->keystore = f->ssl_keystore_path;
    tls->keystore_password = f->ssl_keystore_password;
    return 0;
}

// The one port of a member speaks only TLS, with the machine's certificate.
static int read_member_tls(struct marathon_flags *f, const bool *given, char *const environment[],
                           struct error *err)
{
    if (f->ssl_keystore_path != NULL)
        return error_set(err, -EINVAL,
                         "With --membership, --ssl_keystore_path would replace the machine's own "
                         "certificate. Leave it out");
    if (f->http_tls != NULL && strcmp(f->http_tls, "required") != 0 &&
        !locking_is_in_place(f->daemon.membership))
        return error_set(err, -EINVAL,
                         "With --membership the port speaks only TLS, so --http_tls must be "
                         "'required'. Leave it out");
    f->serves_tls = true;
    return daemon_flags_read_member_tls(&f->daemon, given, environment, err);
}

void marathon_flags_take_roster(struct marathon_flags *f)
{
    const Meseta__Roster__Roster__Master *own = membership_own_master();
    daemon_flags_take_masters(&f->master);
    f->has_peers_of_roster =
        own != NULL && own->service != NULL && f->peers == NULL && f->zk == NULL && !f->leave_group;
    if (f->has_peers_of_roster)
        f->peers = roster_list_seats(membership_roster(), true);
}

// MESOS_MEMBERSHIP counts here too, as for all other programs.
static char *const *add_membership(struct arena *arena, int argc, char *const argv[],
                                   char *const environment[])
{
    const char *folder = variables_get(environment, MEMBERSHIP_VARIABLE);
    if (folder != NULL) {
        char *const own[] = {arena_printf(arena, "MARATHON_MEMBERSHIP=%s", folder), NULL};
        environment = variables_merge(arena, own, environment);
    }
    return daemon_flags_add_masters(arena, "MARATHON_", argc, argv, environment);
}

// Maps Marathon's names of log levels to ours.
static void name_level(struct marathon_flags *f)
{
    const char *level = f->daemon.logging_level;
    const char *name =
        text_is_equal_nocase(level, "warn") || text_is_equal_nocase(level, "warning")  ? "WARNING"
        : text_is_equal_nocase(level, "error") || text_is_equal_nocase(level, "fatal") ? "ERROR"
        : text_is_equal_nocase(level, "info") || text_is_equal_nocase(level, "debug") ||
                text_is_equal_nocase(level, "trace") || text_is_equal_nocase(level, "all")
            ? "INFO"
            : NULL;
    if (name == NULL)
        return; // the log's set-up reports it
    mem_free(f->daemon.logging_level);
    f->daemon.logging_level = mem_strdup(name);
}

struct replica_options marathon_flags_place(const struct marathon_flags *f)
{
    bool is_in_zookeeper = f->zk != NULL && f->peers == NULL;
    int64_t timeout_ns = is_in_zookeeper ? f->zk_timeout * NS_PER_MS : 0;
    return (struct replica_options){
        .content = "state",
        .work_dir = f->work_dir,
        .file_name = "marathon.db",
        .has_large_values = true,
        .fetch_timeout_ns = timeout_ns,
        .store_timeout_ns = timeout_ns,
        .zk = f->zk,
        .zk_session_timeout_ns = f->zk_session_timeout * NS_PER_MS,
        .members = f->peers,
        .members_flag = "peers",
        .log_name = "marathon-group.db",
        .kind = GROUP_OF_SERVICES,
        .self = {.listen_ip = f->disable_http && f->https_address != NULL ? f->https_address
                                                                          : f->http_address,
                 .hostname = f->hostname,
                 .port = (uint16_t)(f->disable_http ? f->https_port : f->http_port)},
        .credential = f->group_credential,
        .needs_credential =
            (f->http_credentials != NULL || f->http_users != NULL) && f->daemon.membership == NULL,
        .is_plain = !f->disable_http && !f->serves_tls,
        .election_timeout_ns = f->election_timeout,
        .leaves_group = f->leave_group,
        .apply_large = pieces_apply_one,
    };
}

static int check_place(const struct marathon_flags *f, struct error *err)
{
    if (f->peers != NULL && f->disable_http && f->daemon.tls.serves_only)
        return error_set(err, -EINVAL,
                         "With --disable_http, --peers needs --ssl_enabled, so that the members "
                         "can connect by TLS");
    struct replica_options options = marathon_flags_place(f);
    if (f->daemon.membership != NULL && f->peers == NULL && f->zk == NULL)
        options.credential = NULL; // it is for the peers that the roster will name
    int r = cluster_id_check_flag(f->cluster_id, err);
    return r < 0 ? r : replica_check(&options, err);
}

// `given` is that of TABLE_LOG.
static void default_audit(struct marathon_flags *f, const bool *given)
{
    bool has_logins =
        f->http_credentials != NULL || f->http_users != NULL || f->daemon.membership != NULL;
    if (!given[flags_find(&tables[TABLE_LOG], 1, "audit") - tables[TABLE_LOG].rows])
        f->daemon.audit = has_logins && f->daemon.log_dir != NULL;
}

int marathon_flags_parse(struct marathon_flags *flags, int argc, char *const argv[],
                         char *const environment[], struct error *err)
{
    AUTO_FREE bool *given = NULL;
    int count;
    char **joined = marathon_flags_join(argc, argv, &count);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    environment = add_membership(arena, count, joined, environment);
    int r = flags_parse(tables, TABLE_COUNT, flags, count, joined, environment, "MARATHON_", &given,
                        err);
    for (int i = 0; i < count; i++)
        mem_free(joined[i]);
    mem_free(joined);
    hide_secrets(argc, argv);
    if (r != 0 || flags->describe != NULL)
        return r;
    locking_put_off(&flags->daemon.membership);
    const bool *missing = given + tables[TABLE_OWN].count + tables[TABLE_LOG].count;
    size_t first_tls =
        tables[TABLE_OWN].count + tables[TABLE_LOG].count + tables[TABLE_MISSING].count;
    r = flags_check_missing(&tables[TABLE_MISSING], sizeof(*flags), flags, missing, err);
    if (r == 0)
        r = check_logins(flags, environment, err);
    if (r == 0)
        r = check(flags, err);
    if (r == 0)
        r = check_endpoints(flags, err);
    if (r == 0)
        r = read_features(flags, err);
    if (r == 0)
        r = read_secret(flags, err);
    if (r == 0 && flags->daemon.membership != NULL)
        r = read_member_tls(flags, given + first_tls, environment, err);
    else if (r == 0)
        r = read_tls(flags, given + first_tls, environment, err);
    if (r == 0)
        r = check_place(flags, err);
    name_level(flags);
    default_audit(flags, given + tables[TABLE_OWN].count);
    if (r != 0)
        flags_free(tables, TABLE_COUNT, flags);
    return r;
}
