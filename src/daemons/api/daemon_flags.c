// SPDX-License-Identifier: Apache-2.0

#include "api/daemon_flags.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/text.h"
#include "base/variables.h"
#include "env/machine.h"
#include "membership/locking.h"

#define ROW(member, type, text, options, help)                                                     \
    FLAG_ROW(struct daemon_flags, member, #member, NULL, type, text, options, help)

const struct flag daemon_flag_rows[] = {
    ROW(ip, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "The address to listen on. Not given: all addresses, or LIBPROCESS_IP."),
    ROW(advertise_ip, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "The address to tell others instead of the own one."),
    ROW(advertise_port, FLAG_INT, NULL, FLAG_MACHINE | FLAG_LOCAL,
        "The port to tell others instead of the own one."),
    ROW(hostname, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "The host name to tell others. Not given: the name of the address."),
    ROW(hostname_lookup, FLAG_BOOL, "true", FLAG_MACHINE | FLAG_LOCAL,
        "Whether the address is looked up to find the host name. If not, the address serves."),
    ROW(domain, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "The fault domain of this daemon, as JSON: "
        "{\"fault_domain\":{\"region\":{\"name\":..},\"zone\":{\"name\":..}}}. Agents outside of "
        "the master's region are offered to frameworks with REGION_AWARE only; where the master "
        "has no domain, no agent may have one."),
    ROW(zk_session_timeout, FLAG_DURATION, "10secs", FLAG_MACHINE | FLAG_LOCAL,
        "How long ZooKeeper may hear nothing of this daemon before it ends the session: a master "
        "leads no longer then, and an agent looks for the master anew."),
    ROW(allowed_origins, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "Pages of other sites that may read and change things here, and names of this daemon that "
        "it "
        "does not know itself, as in http://mesos.example.com:5050,https://ops.example.com. "
        "Programs other than browsers need no permission."),
    ROW(trusted_networks, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL, DAEMON_TRUSTED_NETWORKS_HELP),
    ROW(firewall_rules, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_RULE,
        "Endpoints that are not served, as JSON: {\"disabled_endpoints\":{\"paths\":["
        "\"/files/browse\"]}}. They answer 403, by whichever of their paths they are asked for."),
    ROW(authenticate_http_readonly, FLAG_BOOL, "false", FLAG_CLUSTER | FLAG_LOCAL,
        "Whether a principal and its secret are needed to look at anything (HTTP Basic). /health, "
        "/version and the dashboard's empty page stay open."),
    ROW(membership, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_OWN_FILE,
        DAEMON_MEMBERSHIP_HELP),
    ROW(audit_log, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_LOCAL | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "Not in Mesos. A file that is told who asked what of which object, and which rule allowed "
        "or "
        "refused it, a line of JSON each: all that was refused, and all that changes something. "
        "SIGHUP opens it anew."),
    ROW(audit, FLAG_BOOL, NULL, FLAG_CLUSTER,
        "Not in Mesos. Write that log to master.audit or agent.audit in --log_dir, unless "
        "--audit_log is given. Not given: on, if the daemon has logins and --log_dir."),
    ROW(audit_looks, FLAG_BOOL, "false", FLAG_CLUSTER,
        "Not in Mesos. Whether --audit_log is told also of what only reads."),
    ROW(ip_discovery_command, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "A command for the shell that prints the address to listen on. Not together with --ip."),
    ROW(quiet, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL, "Do not log to standard error."),
    ROW(logging_level, FLAG_TEXT, "INFO", FLAG_CLUSTER,
        "INFO, WARNING or ERROR: the least that is logged."),
    ROW(log_format, FLAG_TEXT, "text", FLAG_CLUSTER,
        "text: lines as Mesos writes them; json: one object a line, with time, level, thread, "
        "file, line and message."),
    ROW(logbufsecs, FLAG_INT, "0", FLAG_MACHINE | FLAG_LOCAL,
        "For how many seconds log lines may be held back at most. They are written at once, which "
        "keeps any promise; less than nothing is refused."),
    ROW(log_dir, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Where log files go: those of the last 100 starts. Not given: none."),
    ROW(external_log_file, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "A log file that somebody else writes; /files shows it instead of that of --log_dir."),
};

bool daemon_flags_is_given(const struct flag_table tables[DAEMON_TABLE_COUNT], const bool *given,
                           const char *name)
{
    for (size_t i = 0; i < DAEMON_TABLE_COUNT; given += tables[i++].count)
        for (size_t j = 0; j < tables[i].count; j++)
            if (strcmp(tables[i].rows[j].name, name) == 0)
                return given[j];
    return false;
}

static const char *find_variable(char *const environment[], const char *name)
{
    size_t size = strlen(name);
    for (size_t i = 0; environment != NULL && environment[i] != NULL; i++)
        if (strncmp(environment[i], name, size) == 0 && environment[i][size] == '=')
            return environment[i] + size + 1;
    return NULL;
}

static void take_ip(char *const environment[], const char *variable, char **ip)
{
    const char *text = find_variable(environment, variable);
    if (*ip == NULL && text != NULL && text[0] != '\0')
        *ip = mem_strdup(text);
}

// A port of 0 is ignored, since every task has that value in its environment.
static int take_port(char *const environment[], const char *variable, bool is_given, int64_t *port,
                     struct error *err)
{
    const char *text = find_variable(environment, variable);
    int64_t value;
    if (text == NULL || is_given)
        return 0;
    int r = text_parse_i64(text, &value, err);
    if (r == 0 && value != 0)
        *port = value;
    return r < 0 ? error_wrap(err, r, "%s", variable) : 0;
}

static int check(const struct daemon_flags *f, bool is_ip_given, struct error *err)
{
    if (f->port < 0 || f->port > 65535 || f->advertise_port < 0 || f->advertise_port > 65535)
        return error_set(err, -EINVAL, "Flag 'port' is not a port number");
    if (f->ip_discovery_command != NULL && is_ip_given) {
        return error_set(err, -EINVAL,
                         "Only one of `--ip` or `--ip_discovery_command` should be specified");
    }
    if (f->logbufsecs < 0)
        return error_set(err, -EINVAL, "Flag 'logbufsecs' must not be negative");
    return 0;
}

// ---- --membership ----

static const char *find_contradiction(const struct tls_settings *tls)
{
    if (!tls->enabled)
        return "ssl_enabled=false would send everything in clear text";
    if (tls->support_downgrade)
        return "ssl_support_downgrade would take connections in clear text";
    if (tls->cert_file != NULL || tls->key_file != NULL)
        return "ssl_cert_file and ssl_key_file would replace the machine's own certificate";
    if (tls->ca_file != NULL || tls->ca_dir != NULL)
        return "ssl_ca_file and ssl_ca_dir would admit other CAs than the cluster's";
    if (tls->require_client_cert)
        return "ssl_require_client_cert would shut out new machines and service accounts";
    if (tls->enable_tls_v1_0 || tls->enable_tls_v1_1)
        return "ssl_enable_tls_v1_0 and ssl_enable_tls_v1_1 would allow weak versions of TLS";
    return NULL;
}

// A cluster that is locked in place needs its own TLS until the very moment of the lock.
static void drop_former_tls(struct tls_settings *tls)
{
    char **const files[] = {&tls->cert_file, &tls->key_file, &tls->ca_file, &tls->ca_dir};
    for (size_t i = 0; i < ARRAY_COUNT(files); i++)
        mem_free(TAKE_PTR(*files[i]));
    tls->enabled = true;
    tls->support_downgrade = tls->require_client_cert = false;
    tls->enable_tls_v1_0 = tls->enable_tls_v1_1 = false;
    mem_free(TAKE_PTR(tls->ciphers)); // they may be for keys of RSA
}

int daemon_flags_read_member_tls(struct daemon_flags *flags, const bool *tls_given,
                                 char *const environment[], struct error *err)
{
    if (flags->membership[0] == '\0')
        return error_set(err, -EINVAL,
                         "Flag 'membership' is empty, so nobody would need a login. Give it a "
                         "directory, or leave it out");
    flags->tls.enabled = flags->tls.enabled || !tls_given[0];
    flags->tls.is_of_member = true;
    int r = tls_settings_read(&flags->tls, tls_given, environment, err);
    if (r == 0 && locking_is_in_place(flags->membership))
        drop_former_tls(&flags->tls);
    const char *why = r == 0 ? find_contradiction(&flags->tls) : NULL;
    if (why != NULL)
        return error_set(err, -EINVAL,
                         "With --membership, %s. Leave out that flag, and its variable "
                         "LIBPROCESS_SSL_...",
                         why);
    return r;
}

// Turns on the flags that require logins. Executors without a token are judged by where they are.
static int close_realms(const struct flag_table *table, const bool *given,
                        struct daemon_flags *flags, struct error *err)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct flag *row = &table->rows[i];
        if (row->type != FLAG_BOOL || !text_starts_with(row->name, "authenticate_") ||
            strcmp(row->name, "authenticate_http_executors") == 0)
            continue;
        bool *is_on = (bool *)((char *)flags + row->offset);
        if (given[i] && !*is_on && !locking_is_in_place(flags->membership))
            return error_set(err, -EINVAL,
                             "With --membership everybody must log in, so --%s cannot be false. "
                             "Leave it out",
                             row->name);
        *is_on = true;
    }
    return 0;
}

static int read_membership(const struct flag_table tables[DAEMON_TABLE_COUNT], const bool *given,
                           struct daemon_flags *flags, struct error *err)
{
    int r = close_realms(&tables[DAEMON_TABLE_SHARED], given, flags, err);
    return r < 0 ? r
                 : close_realms(&tables[DAEMON_TABLE_OWN],
                                given + tables[DAEMON_TABLE_SHARED].count, flags, err);
}

char *const *daemon_flags_add_masters(struct arena *arena, const char *prefix, int argc,
                                      char *const argv[], char *const environment[])
{
    const char *variable = arena_printf(arena, "%sMEMBERSHIP", prefix);
    bool is_member = find_variable(environment, variable) != NULL;
    for (int i = 1; i < argc; i++)
        is_member = is_member || text_starts_with(argv[i], "--membership=");
    char *const masters[] = {arena_printf(arena, "%sMASTER=" DAEMON_MASTERS_OF_ROSTER, prefix),
                             NULL};
    return is_member ? variables_merge(arena, masters, environment) : environment;
}

void daemon_flags_take_masters(char **master)
{
    const struct roster *roster =
        membership_roster() != NULL ? membership_roster() : locking_roster();
    if (roster == NULL || *master == NULL || strcmp(*master, DAEMON_MASTERS_OF_ROSTER) != 0)
        return;
    mem_free(*master);
    *master = membership_list_masters(roster);
}

// ---- parsing ----

int daemon_flags_parse(const struct flag_table tables[DAEMON_TABLE_COUNT],
                       struct daemon_flags *flags, size_t size, int argc, char *const argv[],
                       char *const environment[], bool **ret_given, struct error *err)
{
    AUTO_FREE bool *given = NULL;
    int r = flags_parse(tables, DAEMON_TABLE_COUNT, flags, argc, argv, environment, "MESOS_",
                        &given, err);
    if (r != 0)
        return r;
    r = flags_check_missing(
        &tables[DAEMON_TABLE_MISSING], size, flags,
        given + tables[DAEMON_TABLE_SHARED].count + tables[DAEMON_TABLE_OWN].count, err);
    locking_put_off(&flags->membership);
    bool is_ip_given = flags->ip != NULL;
    take_ip(environment, "LIBPROCESS_IP", &flags->ip);
    take_ip(environment, "LIBPROCESS_ADVERTISE_IP", &flags->advertise_ip);
    if (r == 0)
        r = take_port(environment, "LIBPROCESS_PORT", daemon_flags_is_given(tables, given, "port"),
                      &flags->port, err);
    if (r == 0)
        r = take_port(environment, "LIBPROCESS_ADVERTISE_PORT",
                      daemon_flags_is_given(tables, given, "advertise_port"),
                      &flags->advertise_port, err);
    if (r == 0)
        r = check(flags, is_ip_given, err);
    if (r == 0) {
        const bool *tls_given = given;
        for (size_t i = 0; i < DAEMON_TABLE_TLS; i++)
            tls_given += tables[i].count;
        r = flags->membership != NULL
                ? daemon_flags_read_member_tls(flags, tls_given, environment, err)
                : tls_settings_read(&flags->tls, tls_given, environment, err);
    }
    if (r == 0 && flags->membership != NULL)
        r = read_membership(tables, given, flags, err);
    if (!daemon_flags_is_given(tables, given, "audit"))
        flags->audit =
            flags->log_dir != NULL && (flags->membership != NULL || flags->credentials != NULL);
    if (r != 0)
        flags_free(tables, DAEMON_TABLE_COUNT, flags);
    else
        *ret_given = TAKE_PTR(given);
    return r;
}

int daemon_flags_domain(const struct daemon_flags *flags, struct arena *arena,
                        Mesos__V1__DomainInfo **ret_domain, struct error *err)
{
    *ret_domain = NULL;
    if (flags->domain == NULL)
        return 0;
    ProtobufCMessage *message;
    int r = wire_json_decode(&mesos__v1__domain_info__descriptor, arena, flags->domain,
                             strlen(flags->domain), &message, err);
    if (r < 0)
        return error_wrap(err, r, "Flag 'domain'");
    *ret_domain = (Mesos__V1__DomainInfo *)(void *)message;
    return 0;
}

void api_warn_open(const char *ip, uint16_t port)
{
    if (text_starts_with(ip, "127.") || strcmp(ip, "::1") == 0)
        return;
    bool is_any = strcmp(ip, "0.0.0.0") == 0 || strcmp(ip, "::") == 0;
    log_warning("Nobody is asked for a password: whoever reaches port %u of %s%s from a private "
                "or trusted network can run programs in this cluster%s. Demand one, or let only "
                "its machines and operators get there, "
                "by --ip or a firewall (docs/admin/security.md)",
                (unsigned)port, is_any ? "any address of this machine" : "", is_any ? "" : ip,
                geteuid() == 0 || machine_has_left_root() ? ", as root too" : "");
}
