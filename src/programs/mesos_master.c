// SPDX-License-Identifier: Apache-2.0
//
// mesos-master. SIGTERM and SIGINT end it.

#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "account/account.h"
#include "api/daemon_flags.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "daemon_main.h"
#include "dashboard/dashboard.h"
#include "flag_check.h"
#include "masterd/cluster_note.h"
#include "masterd/flags.h"
#include "masterd/places.h"
#include "masterd/server.h"
#include "masterd/whitelist.h"
#include "model/validate.h"
#include "settings/check.h"
#include "settings/compare.h"
#include "settings/follow.h"
#include "wire/wire.h"

// ---- who we are ----

// The address to advertise: the one in the flags, else that of the host's name, else the machine's.
// In a group, the host's name is the one by which the others know it.
static struct own_address find_address(const struct master_flags *flags, struct replica *replica)
{
    const char *given =
        flags->daemon.advertise_ip != NULL ? flags->daemon.advertise_ip : flags->daemon.ip;
    if (given == NULL || strcmp(given, "0.0.0.0") == 0)
        return replica_find_address(replica, replica_own_host(replica));
    struct own_address address = {0};
    snprintf(address.ip, sizeof(address.ip), "%s", given);
    return address;
}

static void find_hostname(struct env *env, const struct master_flags *flags, const char *member,
                          const struct own_address *address, char ret_name[NI_MAXHOST])
{
    const char *given = flags->daemon.hostname != NULL ? flags->daemon.hostname : member;
    snprintf(ret_name, NI_MAXHOST, "%s", given != NULL ? given : address->ip);
    if (given != NULL || !flags->daemon.hostname_lookup)
        return;
    // On Debian only 127.0.1.1 may have the machine's name. 127.0.0.1 is called localhost.
    bool is_named = address->named_ip[0] != '\0' && strcmp(address->named_ip, "127.0.0.1") != 0;
    env_wait_for_name(env, is_named ? address->named_ip : address->ip, ret_name);
}

// ---- roles and weights ----

struct name_list {
    const char **names;
    size_t count;
};

// Splits "a,b" in place. In a file, line ends separate too.
static struct name_list split(char *text)
{
    struct name_list list = {.names = mem_calloc(strlen(text) + 1, sizeof(char *))};
    char *rest;
    for (char *part = strtok_r(text, ",\n", &rest); part != NULL;
         part = strtok_r(NULL, ",\n", &rest)) {
        part = text_trim(part);
        if (part[0] != '\0')
            list.names[list.count++] = part;
    }
    return list;
}

static int check_roles(const struct name_list *roles, struct error *err)
{
    for (size_t i = 0; i < roles->count; i++) {
        int r = validate_role(roles->names[i], err);
        if (r < 0)
            return error_wrap(err, r, "--roles: '%s'", roles->names[i]);
    }
    return 0;
}

// Without a core, it only checks.
static int set_weight(struct master *core, const char *text, struct error *err)
{
    AUTO_FREE char *pair = mem_strdup(text);
    char *equals = strchr(pair, '=');
    if (equals == NULL)
        return error_set(err, -EINVAL,
                         "Invalid weight: '%s'. --weights should be of the form "
                         "'role=weight,role=weight'",
                         pair);
    *equals = '\0';
    double weight = 0;
    int r = validate_role(pair, err);
    if (r == 0)
        r = text_parse_double(equals + 1, &weight, err);
    if (r == 0 && !(weight > 0))
        r = error_set(err, -EINVAL, "Weights must be positive");
    if (r < 0)
        return error_wrap(err, r, "Invalid weight: '%s'", text);
    if (core != NULL)
        master_set_weight(core, pair, weight);
    return 0;
}

static int set_weights(struct master *core, const char *text, struct error *err)
{
    AUTO_FREE char *copy = mem_strdup(text != NULL ? text : "");
    struct name_list pairs = split(copy);
    int r = 0;
    for (size_t i = 0; i < pairs.count && r == 0; i++)
        r = set_weight(core, pairs.names[i], err);
    mem_free(pairs.names);
    return r;
}

// ---- running ----

static void on_signal(void *ctx, int number)
{
    log_info("Received signal %s, ending", number == SIGTERM ? "SIGTERM" : "SIGINT");
    replica_leave(ctx, false);
}

static void fill_core_options(const struct master_flags *flags, const struct name_list *roles,
                              struct master_options *core)
{
    master_options_init(core);
    if (flags->roles != NULL) {
        core->roles = roles->names;
        core->role_count = roles->count;
    }
    core->root_submissions = flags->root_submissions;
    core->allocation_interval_ns = flags->allocation_interval;
    core->min_allocatable_resources = flags->min_allocatable_resources;
    core->fair_sharing_excluded = flags->fair_sharing_excluded_resource_names;
    core->filter_gpu_resources = flags->filter_gpu_resources;
    core->role_sorter_random = strcmp(flags->role_sorter, "random") == 0;
    core->framework_sorter_random = strcmp(flags->framework_sorter, "random") == 0;
    core->demand_aware_shares = flags->demand_aware_shares;
    core->offer_packing = flags->offer_packing;
    core->allocator_agent_recovery_factor = flags->allocator_agent_recovery_factor;
    core->allocator_recovery_timeout_ns = flags->allocator_recovery_timeout;
    core->require_agent_domain = flags->require_agent_domain;
    core->constraints_memory_max = flags->offer_constraints_re2_max_mem;
    core->constraints_program_max = (size_t)flags->offer_constraints_re2_max_program_size;
    core->offer_timeout_ns = flags->offer_timeout;
    core->agent_ping_timeout_ns = flags->agent_ping_timeout;
    core->agent_silence_timeout_ns = flags->agent_silence_timeout;
    core->max_agent_ping_timeouts = flags->max_agent_ping_timeouts;
    core->agent_reregister_timeout_ns = flags->agent_reregister_timeout;
    // master_flags_parse has validated both.
    CHECK(master_flags_removal_limit(flags, &core->recovery_agent_removal_limit, NULL) == 0);
    CHECK(master_flags_removal_interval(flags, &core->agent_removal_interval_ns, NULL) == 0);
    core->registry_gc_interval_ns = flags->registry_gc_interval;
    core->registry_max_agent_age_ns = flags->registry_max_agent_age;
    core->registry_max_agent_count = flags->registry_max_agent_count;
    core->oci_ids = flags->oci_ids;
    core->launch_ports = flags->launch_ports;
    core->max_frameworks = flags->max_frameworks;
    core->max_completed_frameworks = flags->max_completed_frameworks;
    core->max_completed_tasks_per_framework = flags->max_completed_tasks_per_framework;
    core->max_unreachable_tasks_per_framework = flags->max_unreachable_tasks_per_framework;
    core->publish_per_framework_metrics = flags->publish_per_framework_metrics;
    core->seed = env_random_u64();
}

static int read_rate_limits(const struct master_flags *flags, struct arena *arena,
                            const Mesos__V1__RateLimits **ret_limits, struct error *err)
{
    if (flags->rate_limits == NULL)
        return 0;
    ProtobufCMessage *message;
    int r = wire_json_decode(&mesos__v1__rate_limits__descriptor, arena, flags->rate_limits,
                             strlen(flags->rate_limits), &message, err);
    if (r == 0)
        r = master_check_rate_limits((Mesos__V1__RateLimits *)(void *)message, err);
    if (r < 0)
        return error_wrap(err, r, "Flag 'rate_limits'");
    *ret_limits = (Mesos__V1__RateLimits *)(void *)message;
    return 0;
}

static int serve(struct env *env, const struct master_flags *flags, struct replica *replica,
                 struct cluster_note *note, const struct name_list *roles, struct error *err)
{
    const struct own_address address = find_address(flags, replica);
    const char *ip = address.ip;
    char hostname[NI_MAXHOST];
    find_hostname(env, flags, replica_own_host(replica), &address, hostname);
    struct master_server_options options = {
        .env = env,
        .replica = replica,
        .listen_ip = flags->daemon.ip != NULL ? flags->daemon.ip : "0.0.0.0",
        .listen_port = (uint16_t)flags->daemon.port,
        .advertise_port = (uint16_t)flags->daemon.advertise_port,
        .is_advertised = flags->daemon.advertise_ip != NULL || flags->daemon.advertise_port != 0,
        .trusts_driver_addresses = flags->trust_driver_addresses,
        .move = {flags->join_mesos, flags->mesos_credential, flags->mesos_registry, flags->work_dir,
                 strcmp(flags->registry, "in_memory") == 0},
        .identity = {.given = flags->cluster_id,
                     .before = master_place_find_former(flags),
                     .is_in_zookeeper = master_place_is_zookeeper(flags)},
        .note = note,
        .cluster = flags->cluster,
        .log_dir = flags->daemon.log_dir,
        .external_log_file = flags->daemon.external_log_file,
        .event_stream_count_max = flags->max_operator_event_stream_subscribers,
        .launch_ports = flags->launch_ports,
        .event_stream_size_max = flags->max_event_stream_size,
        .event_stream_timeout_ns = flags->event_stream_timeout,
        .answers_size_max = flags->max_answers_size,
        .page = &dashboard,
        .webui_dir = flags->webui_dir,
        .firewall_rules = flags->daemon.firewall_rules,
        .allowed_origins = flags->daemon.allowed_origins,
        .gate = master_flags_gate(flags),
        .flag_values = flags,
    };
    options.flag_table_count = master_flags_tables(&options.flags);
    fill_core_options(flags, roles, &options.master);
    options.master.ip = ip;
    options.master.hostname = hostname;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (flags->work_dir != NULL && flags->work_dir[0] != '\0' && flags->usage_max_size > 0)
        options.usage_path = arena_printf(arena, "%s/usage.db", flags->work_dir);
    options.usage_size_max = flags->usage_max_size;
    options.usage_age_max_ns = flags->usage_max_age;
    struct master_server *server;
    Mesos__V1__DomainInfo *domain;
    int r = daemon_flags_domain(&flags->daemon, arena, &domain, err);
    if (r == 0 && domain != NULL && domain->fault_domain == NULL)
        r = error_set(err, -EINVAL, "Flag 'domain': domain must be a fault domain");
    if (r == 0)
        options.master.domain = domain;
    if (r == 0)
        r = read_rate_limits(flags, arena, &options.master.rate_limits, err);
    if (r == 0)
        r = master_server_new(&options, &server, err);
    if (r != 0)
        return r;
    struct whitelist *whitelist = NULL;
    if (flags->whitelist != NULL)
        whitelist = whitelist_new(env, server, flags->whitelist);
    r = set_weights(master_server_core(server), flags->weights, err);
    if (r == 0) {
        const Mesos__V1__MasterInfo *info = master_info(master_server_core(server));
        log_info("Master %s (%s) started on %s:%u", info->id, info->hostname, ip,
                 (unsigned)info->port);
        if (!options.gate.is_closed[API_REALM_READWRITE] ||
            !options.gate.is_closed[API_REALM_SCHEDULER])
            api_warn_open(options.listen_ip, master_server_port(server));
        if (strncmp(ip, "127.", 4) == 0)
            log_warning("Master bound to loopback interface! Cannot communicate with remote "
                        "schedulers or agents. You might want to set '--ip' flag to a routable IP "
                        "address.");
        env_watch_turns(env);
        env_on_end_signal(env, SIGTERM, on_signal, replica);
        env_on_end_signal(env, SIGINT, on_signal, replica);
        master_server_follow_settings(server);
        r = replica_exit_status(replica, service_run(env, master_server_describe, server));
        settings_follow_stop();
    }
    whitelist_free(whitelist);
    master_server_free(server);
    return r;
}

static int run(struct env *env, struct daemon_flags *daemon, struct error *err)
{
    struct master_flags *flags = CONTAINER_OF(daemon, struct master_flags, daemon);
    env_expect_large_heap(env);
    daemon_raise_file_limit();
    AUTO_FREE char *role_text = mem_strdup(flags->roles != NULL ? flags->roles : "");
    struct name_list roles = split(role_text);
    struct replica *replica = NULL;
    master_place_take_roster(flags);
    struct cluster_note *note = NULL;
    if (master_place_is_zookeeper(flags) && flags->work_dir != NULL && flags->work_dir[0] != '\0')
        note = cluster_note_open(env, flags->work_dir, flags->place.zk);
    int r = check_roles(&roles, err);
    if (r == 0)
        r = master_place_open(env, flags, &replica, err);
    if (r == 0)
        r = serve(env, flags, replica, note, &roles, err);
    cluster_note_free(note);
    replica_free(replica);
    mem_free(roles.names);
    return r;
}

static int enter_account(const struct daemon_program *program, struct daemon_flags *daemon,
                         char *argv[], struct error *err)
{
    const struct master_flags *flags = CONTAINER_OF(daemon, struct master_flags, daemon);
    static const char *const state_names[] = {
        "registry.", "group.db", "usage.db", "usage-rows.", "mesos_registry", "last-quorum", NULL};
    const struct account_needs needs = {
        .program = "mesos-master",
        .tables = program->tables,
        .table_count = program->table_count,
        .argv = argv,
        .work_dir = flags->work_dir,
        .state_names = state_names,
        .input_dir = flags->work_dir,
        .input_names = (const char *[]){"replicated_log", "replicated_log/CURRENT", NULL},
        .has_low_port = account_is_low_port(daemon->port),
        .takes_founding = true,
    };
    return account_enter(&needs, daemon, err);
}

static int check_flags(int argc, char *const argv[], char *const environment[], struct error *err)
{
    struct master_flags flags = {0};
    int r = master_flags_parse(&flags, argc, argv, environment, err);
    if (r == 0)
        master_flags_free(&flags);
    return r;
}

static int check_settings(int argc, char *const argv[], char *const environment[],
                          struct error *err)
{
    struct master_flags flags = {0};
    int r = master_flags_parse(&flags, argc, argv, environment, err);
    if (r != 0)
        return r;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct name_list roles = split(arena_strdup(arena, flags.roles != NULL ? flags.roles : ""));
    const Mesos__V1__RateLimits *limits;
    r = check_roles(&roles, err);
    if (r == 0)
        r = set_weights(NULL, flags.weights, err);
    if (r == 0)
        r = read_rate_limits(&flags, arena, &limits, err);
    if (r == 0)
        r = daemon_check_shared_flags(&flags.daemon, err);
    if (r == 0 && flags.alert != NULL && flags.alert[0] == '/' && access(flags.alert, X_OK) < 0)
        r = error_set(err, -EINVAL,
                      "The program of 'alert' cannot be run on the leading master: %s. Install it "
                      "on each master first",
                      strerror(errno));
    mem_free(roles.names);
    master_flags_free(&flags);
    return r;
}

int main(int argc, char *argv[])
{
    static const char *const required[] = {"MESOS_WORK_DIR=/", NULL};
    if (argc == 2 && strcmp(argv[1], FLAG_CHECK_ARGUMENT) == 0)
        return flag_check_main(check_flags, required);
    struct master_flags flags = {0};
    struct error err = {0};
    struct daemon_program program = {"mesos-master", "mesos-master", .kind = TLS_KIND_MASTER,
                                     .run = run, .enter_account = enter_account};
    program.table_count = master_flags_tables(&program.tables);
    const struct settings_program settings = {SETTINGS_MASTER, "MESOS_", program.tables,
                                              program.table_count};
    if (argc == 2 && strcmp(argv[1], SETTINGS_CHECK_ARGUMENT) == 0)
        return settings_check_main(&settings, check_settings, required);
    if (argc == 2 && strcmp(argv[1], SETTINGS_RULES_ARGUMENT) == 0)
        return settings_rules_main(program.name, program.tables, program.table_count);
    daemon_keep_command(argc, argv);
    int r = settings_own_load(&settings, argc, argv, false, &err);
    const struct settings_command all = settings_own_apply(argc, argv);
    if (r == 0)
        r = master_flags_parse(&flags, all.argc, all.argv, all.environment, &err);
    if (r < 0)
        flag_check_tell_all(check_flags, required, all.argc, all.argv, all.environment);
    return daemon_main(&program, r, &err, &flags.daemon, argc, argv);
}
