// SPDX-License-Identifier: Apache-2.0
//
// Sets the agent up and tears it down. Passes events to the core.

#include "agentd/daemon.h"
#include "agentd/master_probe.h"

#include <errno.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/core_ops.h"
#include "agentd/floor/defence.h"
#include "agentd/health/gpus.h"
#include "agentd/locking.h"
#include "agentd/name_servers.h"
#include "agentd/overlay.h"
#include "agentd/port_guard.h"
#include "agentd/published_ports.h"
#include "agentd/troubles.h"
#include "agentd/uploads/uploads.h"
#include "agentd/v1/v1.h"
#include "api/daemon_flags.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/default_limits.h"
#include "container/features/features.h"
#include "container/image_use.h"
#include "container/isolators/gpus.h"
#include "env/machine.h"
#include "env/program.h"
#include "membership/locking.h"
#include "membership/membership.h"
#include "replica/own_login.h"
#include "settings/follow.h"
#include "wire/wire.h"

#define LEAVE_PATIENCE_NS (3 * NS_PER_S)

enum {
    PORT_TRIES_MAX = 100,
    PORT_TRY_US = 10 * 1000,
};

// ---- the turn ----

void agent_daemon_touch(struct agent_daemon *d)
{
    env_at_turn_end(d->env, &d->hook);
}

static void on_turn_ended(struct env_hook *hook, struct instant now)
{
    struct agent_daemon *d = CONTAINER_OF(hook, struct agent_daemon, hook);
    const Mesos__V1__AgentID *id = d->agent->info->id;
    if (!text_is_equal(id != NULL ? id->value : NULL, d->attached_id))
        agent_sandbox_attach(d, id != NULL ? id->value : NULL);
    if (d->published_ports != NULL)
        published_ports_follow(d->published_ports, d->agent->total);
    if (d->overlay != NULL)
        overlay_follow_tasks(d->overlay);
    int64_t deadline = agent_next_deadline(d->agent);
    if (deadline == INT64_MAX)
        env_timer_cancel(d->env, &d->core_timer);
    else
        env_timer_set(d->env, &d->core_timer, deadline > now.mono ? deadline - now.mono : 0);
    if (timer_is_set(&d->leave_timer) && !agent_settle_early_tasks(d->agent))
        return;
    if (!d->is_leaving && !(d->is_stopping && d->agent->has_ended))
        return;
    // An acknowledgement that waits for a hanging disk does not hold up a restart for long.
    bool is_late = d->is_leaving && !timer_is_set(&d->leave_timer);
    if (is_late ? agent_effects_may_be_lost(d) : agent_effects_are_done(d))
        env_stop(d->env, 0);
}

static void on_core_due(struct timer *timer, struct instant now)
{
    struct agent_daemon *d = CONTAINER_OF(timer, struct agent_daemon, core_timer);
    agent_run_timers(d->agent, now);
    agent_held_go_on(d);
    agent_daemon_touch(d);
}

// ---- events of the world ----

static void on_launched(void *ctx, const char *container_id, pid_t pid)
{
    struct agent_daemon *d = daemon_cast(ctx);
    if (agent_readiness_launched(d, container_id))
        return;
    agent_v1_container_launched(d, container_id);
    agent_container_launched(d->agent, container_id, pid, env_now(d->env));
    agent_daemon_touch(d);
}

static const struct resources *find_resources(void *ctx, const char *container_id)
{
    const struct agent *agent = daemon_cast(ctx)->agent;
    if (container_id == NULL)
        return agent->total;
    const struct agent_executor *executor = map_get(&agent->containers, container_id);
    return executor != NULL ? executor->allocated : NULL;
}

static void run_forget(struct agent_daemon *d, struct agent_effect *effect, bool is_wanted)
{
    if (is_wanted)
        containerizer_forget(d->containerizer, effect->bytes.data);
}

static void on_terminated(void *ctx, const char *container_id,
                          const struct container_termination *t)
{
    struct agent_daemon *d = daemon_cast(ctx);
    bool is_nested = strchr(container_id, '.') != NULL;
    // The containerizer removes the run file of a standalone container, before its id is reused.
    const struct container_termination *end;
    bool is_executor =
        !is_nested && containerizer_nested_end(d->containerizer, container_id, &end) < 0;
    if (!agent_readiness_terminated(d, container_id, t)) {
        agent_v1_container_terminated(d, container_id, t);
        if (!is_nested) {
            agent_container_terminated(d->agent, container_id, t, env_now(d->env));
            agent_drivers_forget(d, container_id);
            agent_uploads_forget(d, container_id);
            agent_contacts_forget(d, container_id);
            if (t->has_reason &&
                t->reason == MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED)
                agent_readiness_doubt(d);
        }
    }
    if (is_executor) // its run file goes once its end is durable
        buf_puts(&agent_effects_add(d, run_forget, NULL)->bytes, container_id);
    agent_daemon_touch(d);
}

static bool on_sandbox_made(void *ctx, const char *container_id, int err_fd)
{
    return agent_uploads_fill(ctx, container_id, err_fd) ||
           port_guard_hold(daemon_cast(ctx)->port_guard, container_id);
}

static void on_volumes_updated(void *ctx, const char *container_id)
{
    struct agent_daemon *d = daemon_cast(ctx);
    agent_volumes_updated(d->agent, container_id);
    agent_daemon_touch(d);
}

// The core is told of the link only once the agent's own address and host name are known.
static void on_link_open(void *ctx, const char *local_ip, const char *master, uint16_t master_port)
{
    struct agent_daemon *d = daemon_cast(ctx);
    api_router_add_master(d->router, master, master_port);
    agent_address_link_opened(d, local_ip, master_port);
    settings_follow_report();
}

static void on_link_message(void *ctx, const Meseta__Link__ToAgent *message)
{
    struct agent_daemon *d = daemon_cast(ctx);
    agent_troubles_hear(d, message);
    agent_duplicate_hear(d, message);
    port_guard_hear(d->port_guard, message);
    if (message->ping != NULL && message->ping->wants_usage)
        agent_measured_report(d);
    else if (message->overlay != NULL)
        overlay_take_update(d->overlay, message->overlay);
    else if (message->probe_peers != NULL)
        prober_set_peers(d->prober, message->probe_peers);
    else if (message->nodes == NULL)
        agent_held_receive(d, message);
    agent_gpus_hear(d->gpus, message);
    if (message->registered != NULL) {
        overlay_set_connected(d->overlay, message->registered->takes_overlay);
        agent_probe_network(d, message->registered);
    }
    agent_daemon_touch(d);
}

static bool link_accepts(void *ctx, const struct cluster_claim *claim)
{
    return agent_meet_master(daemon_cast(ctx)->agent, claim);
}

static void on_link_status(void *ctx)
{
    door_feed_update(daemon_cast(ctx)->door_feed);
}

static void on_link_close(void *ctx)
{
    struct agent_daemon *d = daemon_cast(ctx);
    agent_address_forget(d);
    agent_held_drop(d);
    overlay_set_connected(d->overlay, false);
    prober_disconnect(d->prober);
    agent_link_closed(d->agent, env_now(d->env));
    agent_daemon_touch(d);
}

void agent_daemon_shutdown(struct agent_daemon *d, const char *message)
{
    if (d->is_stopping)
        agent_destroy_containers(d->agent);
    d->is_stopping = true;
    agent_link_stop(d->link);
    agent_shutdown(d->agent, message, env_now(d->env));
    agent_daemon_touch(d);
}

static void on_leave_due(struct timer *timer, struct instant now)
{
    (void)now;
    agent_daemon_touch(CONTAINER_OF(timer, struct agent_daemon, leave_timer));
}

void agent_daemon_leave(struct agent_daemon *d, const char *message)
{
    if (d->is_leaving)
        return;
    log_info("%s; executors of checkpointing frameworks go on", message);
    d->is_leaving = true;
    d->leave_timer.run = on_leave_due;
    env_timer_set(d->env, &d->leave_timer, LEAVE_PATIENCE_NS);
    agent_link_stop(d->link);
    containerizer_leave(d->containerizer);
    agent_daemon_touch(d);
}

enum service_state agent_daemon_describe(void *ctx, struct buf *out)
{
    const struct agent_daemon *d = daemon_cast(ctx);
    const struct agent *agent = d->agent;
    if (agent->state == AGENT_TERMINATING) {
        buf_puts(out, "Ending its executors");
        return SERVICE_WAITS;
    }
    if (agent->closing.why != NULL) {
        buf_printf(out, "%s: ending all tasks", agent->closing.why);
        return SERVICE_WAITS;
    }
    if (agent->is_recovering) {
        buf_puts(out, "Waiting for its executors");
        return SERVICE_PREPARES;
    }
    if (agent->state != AGENT_REGISTERED) {
        bool is_connected = agent_link_connection(d->link) != 0;
        const char *refusal = agent->refusal != NULL ? agent->refusal : agent_link_refusal(d->link);
        if (refusal != NULL)
            buf_printf(out, "Refused by the master: %s", refusal);
        else
            buf_puts(out, is_connected ? "Registering" : "Waiting for a master");
        return is_connected && refusal == NULL ? SERVICE_PREPARES : SERVICE_WAITS;
    }
    buf_printf(out, "Registered as %s", agent->info->hostname);
    if (agent->obstacle != NULL)
        buf_printf(out, ", and taking no tasks: %s", agent->obstacle);
    return SERVICE_SERVES;
}

// ---- making ----

static char *absolute_path(const char *path)
{
    char *resolved = realpath(path, NULL);
    char *copy = mem_strdup(resolved != NULL ? resolved : path);
    free(resolved);
    return copy;
}

// Helpers and executors run in other directories. The path need not exist yet.
static const char *make_absolute(const struct agent_daemon *d, const char *path)
{
    char *here = path[0] != '/' ? getcwd(NULL, 0) : NULL;
    const char *absolute = here != NULL ? arena_printf(d->arena, "%s/%s", here, path) : path;
    free(here);
    return absolute;
}

static int set_paths(struct agent_daemon *d, struct error *err)
{
    const struct agent_flags *f = d->flags;
    int r =
        f->give_back || f->dry_run ? 0 : path_make_directories(f->container.work_dir, 0755, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to create the work directory '%s'",
                          f->container.work_dir);
    AUTO_FREE char *work_dir = absolute_path(f->container.work_dir);
    d->work_dir = arena_strdup(d->arena, work_dir);
    AUTO_FREE char *launcher_dir = f->container.launcher_dir != NULL
                                       ? absolute_path(f->container.launcher_dir)
                                       : machine_find_folder("libexec/mesos", "mesos-executor");
    d->launcher_dir = arena_strdup(d->arena, launcher_dir);
    if (f->container.runtime_dir != NULL)
        d->runtime_dir = make_absolute(d, f->container.runtime_dir);
    else if (geteuid() == 0)
        d->runtime_dir = "/var/run/mesos";
    else
        d->runtime_dir = arena_printf(d->arena, "%s/run", d->work_dir);
    d->store_dir = make_absolute(d, f->container.docker_store_dir);
    return 0;
}

// Each agent has its own directory in --fetcher_cache_dir, because it empties that directory when
// it starts. The name is the encoded work directory, or its end if that is too long, and the
// agent's own id if it has one.
static const char *fetcher_cache_directory(const struct agent_daemon *d, const char *id)
{
    enum { NAME_SIZE_MAX = 200 };
    AUTO_BUF struct buf name = BUF_INIT;
    text_percent_encode(&name, d->work_dir);
    size_t cut = name.size > NAME_SIZE_MAX ? name.size - NAME_SIZE_MAX : 0;
    if (id != NULL)
        buf_printf(&name, ".%s", id);
    const char *folder = make_absolute(d, d->flags->container.fetcher_cache_dir);
    return arena_printf(d->arena, "%s/%s", folder, name.data + cut);
}

// An agent without any of these runs every caller's programs as root. With some of them, the lock
// may be at the master or in a firewall.
static bool tells_users_apart(const struct agent_flags *f)
{
    if (f->daemon.membership != NULL || f->daemon.acls != NULL)
        return true;
    if (f->daemon.authenticate_http_readwrite || f->daemon.authenticate_http_readonly)
        return true;
    if (f->authenticate_http_executors || f->daemon.tls.require_client_cert)
        return true;
    return f->credential != NULL || f->daemon.firewall_rules != NULL ||
           f->http_executor_domain_sockets;
}

static int start_containerizer(struct agent_daemon *d, struct error *err)
{
    const struct agent_flags *f = d->flags;
    struct containerizer_options options = f->container;
    options.launcher_dir = d->launcher_dir;
    options.work_dir = d->work_dir;
    options.runtime_dir = d->runtime_dir;
    options.own_id = d->own_id;
    options.former_id = d->former_id;
    options.fetcher_cache_dir = fetcher_cache_directory(d, d->own_id);
    if (d->former_id != NULL || d->is_upgraded)
        options.fetcher_former_cache_dir = fetcher_cache_directory(d, d->former_id);
    options.docker_store_dir = d->store_dir;
    options.has_images = f->image_providers != NULL;
    options.has_given_gpus = agent_setup_names_resource(f, "gpus");
    options.is_member = membership_roster() != NULL;
    options.recovers = true;
    options.has_run_before = d->has_run_before;
    options.tells_users_apart = tells_users_apart(f);
    struct stat folder;
    if (f->daemon.membership != NULL && stat(f->daemon.membership, &folder) == 0)
        options.owner_of_keys = folder.st_uid;
    // It starts no task, and a shutdown allows no new scope. Without root it joins the old one.
    if (strcmp(f->recover, "end_tasks") == 0 && geteuid() == 0)
        options.systemd_enable_support = false;
    if (options.image_pull_timeout_ns < f->core.executor_registration_timeout_ns)
        options.image_pull_timeout_ns = f->core.executor_registration_timeout_ns;
    static const struct containerizer_callbacks callbacks = {
        .on_launched = on_launched,
        .on_terminated = on_terminated,
        .on_pulling = agent_images_pulling,
        .on_image_report = agent_images_report,
        .on_image_pulled = agent_images_pulled,
        .on_volumes_updated = on_volumes_updated,
        .find_resources = find_resources,
        .has_volume = agent_disks_know_volume,
        .fill_sandbox = on_sandbox_made,
    };
    int r = agent_modules_read(d, LOGGER_MODULE, logger_take_parameter, &options.logger, err);
    if (r >= 0)
        r = containerizer_new(d->env, &options, &callbacks, d, &d->containerizer, err);
    return r < 0 ? r : gpus_isolate(d->containerizer, err);
}

static int set_gate(struct agent_daemon *d, struct error *err)
{
    struct api_gate_options gate = {
        .env = d->env,
        .trust = {.networks = d->flags->daemon.trusted_networks,
                  .nodes = {d->flags->master},
                  .requires_certificates = d->flags->daemon.tls.require_client_cert},
        .find_principal = agent_driver_principal,
        .needs_token = agent_sockets_need_token,
        .is_judged_later = agent_drivers_may_be_foreign,
        .ctx = d,
        .tokens = &d->tokens,
        .takes_only_viewers = true,
        .credentials = d->flags->daemon.credentials,
        .credentials_flag = "http_credentials",
        .acls = d->flags->daemon.acls,
        .audit_log = d->flags->daemon.audit_log,
        .audit_rotates = d->flags->daemon.audit_rotates,
        .audit_looks = d->flags->daemon.audit_looks,
        .is_closed =
            {
                [API_REALM_READONLY] = d->flags->daemon.authenticate_http_readonly,
                [API_REALM_READWRITE] = d->flags->daemon.authenticate_http_readwrite,
                [API_REALM_EXECUTOR] = d->flags->authenticate_http_executors,
            },
    };
    int r = agent_tokens_begin(d, err);
    return r < 0 ? r : api_router_set_gate(d->router, &gate, err);
}

static bool wants_parts(void *ctx, const struct http_request *r)
{
    return agent_v1_is_input(ctx, r) || agent_contents_is_import(r) || agent_uploads_is_put(r);
}

static int start_server(struct agent_daemon *d, struct error *err)
{
    const struct http_options options = {.wants_parts = wants_parts,
                                         .queue_size_max = d->flags->max_event_stream_size};
    d->router = api_router_new("slave(1)");
    int r = set_gate(d, err);
    if (r == 0) // before the port, which executors try when they find no socket
        r = agent_sockets_open(d, err);
    if (r == 0)
        r = http_server_new(d->env, &options, api_router_dispatch, d->router, &d->server, err);
    if (r == 0)
        api_router_watch(d->router, d->server);
    if (r < 0)
        return r;
    const char *ip = d->flags->daemon.ip != NULL ? d->flags->daemon.ip : "0.0.0.0";
    // Retry for a while. If the previous agent was killed between a fork and the exec, its child
    // holds the port until that exec, which can take milliseconds on a busy machine.
    for (int tries = 0; tries < PORT_TRIES_MAX; tries++) {
        r = http_server_listen(d->server, ip, (uint16_t)d->flags->daemon.port, err);
        if (r != -EADDRINUSE)
            break;
        usleep(PORT_TRY_US);
    }
    if (r == 0 && !d->flags->daemon.authenticate_http_readwrite)
        api_warn_open(ip, http_server_port(d->server));
    return r;
}

static int start_core(struct agent_daemon *d, struct error *err)
{
    const struct agent_flags *f = d->flags;
    Mesos__V1__AgentInfo *info = NULL;
    char **environment = NULL;
    int r = agent_setup_info(d, http_server_port(d->server), &info, err);
    if (r == 0)
        r = agent_setup_environment(d, info->hostname, &environment, err);
    if (r < 0)
        return r;
    const char *ip = agent_setup_ip(f);
    d->is_address_known = ip != NULL;
    struct agent_options options = f->core;
    options.work_dir = d->work_dir;
    options.launcher_dir = d->launcher_dir;
    options.switch_user = f->container.switch_user;
    // The lookup may wait for a directory server, so only an agent that needs the name makes it.
    bool lends_user = !options.switch_user || geteuid() != 0;
    bool has_roster = acls_has_roster(api_router_acls(d->router)) || locking_folder() != NULL;
    const struct passwd *own = lends_user && has_roster ? getpwuid(geteuid()) : NULL;
    options.own_user = own != NULL ? arena_strdup(d->arena, own->pw_name) : NULL;
    options.enables_cfs = containerizer_caps_cpus(d->containerizer);
    options.limits_cpus = containerizer_isolates(d->containerizer, "cgroups/cpu");
    options.limits_mem = containerizer_isolates(d->containerizer, "cgroups/mem");
    options.runs_oci = containerizer_runs_oci(d->containerizer);
    options.has_bridge = containerizer_has_bridge(d->containerizer);
    options.has_overlay = containerizer_has_overlay(d->containerizer);
    options.environment = environment;
    options.info = info;
    options.masters = f->master;
    options.ip = ip != NULL ? ip : "127.0.0.1";
    options.seed = env_random_u64();
    options.volumes_id = env_random_u64();
    options.boot_id = agent_recovery_boot_id(d);
    options.acls = api_router_acls(d->router);
    options.is_audited = api_router_is_audited(d->router);
    d->agent = agent_new(&options, &agent_core_ops, d, env_now(d->env), err);
    return d->agent != NULL ? 0 : -EINVAL;
}

static void attach_log(struct agent_daemon *d)
{
    const char *path = d->flags->daemon.external_log_file;
    if (path == NULL && d->flags->daemon.log_dir != NULL)
        path = arena_printf(d->arena, "%s/%s.INFO", d->flags->daemon.log_dir, agent_program_name());
    struct error err;
    if (path != NULL && api_files_attach(d->common, "/slave/log", path, &err) < 0)
        log_error("Failed to attach the log file: %s", err.text);
}

static bool has_leader(void *ctx, int64_t restore_age_s)
{
    (void)restore_age_s;
    const struct agent_daemon *d = ctx;
    return d->link != NULL && agent_link_connection(d->link) != 0;
}

static int add_routes(struct agent_daemon *d, struct error *err)
{
    struct api_common_options options = {
        .env = d->env,
        .flag_values = d->flags,
        .put_metrics = agent_metrics_put,
        .put_prometheus = agent_metrics_put_prometheus,
        .before_prometheus = agent_containers_measure,
        .put_files = agent_sandbox_put_all,
        .sandbox_user = agent_sandbox_user,
        .project_uid = agent_project_uid,
        .sandbox_volumes = agent_sandbox_volumes,
        .ctx = d,
    };
    options.flag_table_count = agent_flags_tables(&options.flags);
    d->common = api_common_new(&options);
    api_common_add_routes(d->common, d->router);
    if (d->flags->serve_only_executors)
        api_router_set_check(d->router, agent_admits_route, d);
    executor_api_add_routes(d);
    agent_drivers_add_routes(d);
    agent_state_add_routes(d);
    agent_containers_add_routes(d);
    agent_images_add_routes(d);
    agent_contents_add_routes(d);
    agent_uploads_new(d);
    agent_uploads_add_routes(d);
    agent_v1_add_routes(d);
    d->restored = (struct api_restored){.env = d->env, .is_cluster_alive = has_leader, .ctx = d};
    api_restored_add_route(d->router, &d->restored);
    agent_troubles_new(d);
    api_router_add_name(d->router, d->agent->info->hostname);
    int r = api_router_allow_origins(d->router, d->flags->daemon.allowed_origins, err);
    return r < 0 ? r : api_router_set_firewall(d->router, d->flags->daemon.firewall_rules, err);
}

static int start_link(struct agent_daemon *d, struct error *err)
{
    static const struct agent_link_callbacks callbacks = {
        .on_open = on_link_open,
        .on_message = on_link_message,
        .on_close = on_link_close,
        .accepts = link_accepts,
        .on_status = on_link_status,
        .on_settings = settings_follow_take,
    };
    AUTO_FREE char *master = mem_strdup(d->flags->master);
    int r = agent_link_new(d->env, text_trim(master), d->flags->daemon.zk_session_timeout,
                           &callbacks, d, &d->link, err);
    if (r < 0)
        return r;
    agent_link_stay_with(d->link, agent_cluster_id(d->agent), d->agent->info->hostname);
    d->door_feed = door_feed_new(d->env, d->link);
    return own_login_new(d->env, "credential", d->flags->credential, agent_locking_take_login,
                         d->link, &d->login, err);
}

int agent_daemon_hand_over(struct env *env, const struct agent_flags *flags, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct agent_daemon d = {.magic = DAEMON_MAGIC, .env = env, .flags = flags, .arena = arena};
    int r = set_paths(&d, err);
    return r < 0 ? r : flags->give_back ? agent_give_back(&d, err) : agent_takeover_report(&d, err);
}

int agent_daemon_new(struct env *env, const struct agent_flags *flags,
                     struct agent_daemon **ret_daemon, struct error *err)
{
    struct agent_daemon *d = mem_zalloc(sizeof(*d));
    d->magic = DAEMON_MAGIC;
    d->env = env;
    d->flags = flags;
    d->arena = arena_new(0, 0);
    d->trash_mark = env_random_u64();
    d->hook.run = on_turn_ended;
    list_init(&d->hook.link);
    list_init(&d->removals);
    list_init(&d->held);
    agent_effects_new(d);
    agent_readiness_new(d);
    d->defence = agent_defence_new(d);
    agent_drivers_new(d);
    agent_images_new(d);
    agent_contents_new(d);
    d->core_timer.run = on_core_due;
    d->disk_timer.run = agent_disk_watch;
    int r = set_paths(d, err);
    if (r == 0)
        r = agent_takeover_check(d, err);
    if (r == 0)
        r = agent_identity_find(d, err);
    if (r == 0)
        r = start_containerizer(d, err);
    if (r == 0)
        r = start_server(d, err);
    if (r == 0)
        r = start_core(d, err);
    if (r == 0)
        r = agent_oversubscribe_new(d, err);
    if (r == 0)
        r = add_routes(d, err);
    if (r == 0) {
        attach_log(d);
        r = start_link(d, err);
    }
    if (r == 0)
        r = agent_takeover_run(d, err);
    if (r == 0)
        r = agent_recovery_run(d, err);
    if (r < 0) {
        agent_daemon_free(d);
        return r;
    }
    default_limits_report(d->containerizer);
    features_report(d->containerizer);
    d->overlay = overlay_start(d->containerizer, &agent_overlay_ops, d);
    d->name_servers = name_servers_new(env, d->containerizer);
    d->published_ports = published_ports_new(d);
    published_ports_follow(d->published_ports, d->agent->total);
    d->port_guard = port_guard_new(d);
    agent_address_start(d);
    agent_identity_note(d);
    d->gpus = agent_gpus_new(d);
    agent_disks_check(d);
    agent_privacy_start(d);
    agent_contents_record(d);
    agent_sandbox_sweep(d);
    agent_readiness_start(d);
    agent_images_start(d);
    env_timer_set(env, &d->disk_timer, 0);
    *ret_daemon = d;
    return 0;
}

struct agent_daemon *agent_daemon_free(struct agent_daemon *d)
{
    if (d == NULL)
        return NULL;
    env_timer_cancel(d->env, &d->core_timer);
    env_timer_cancel(d->env, &d->disk_timer);
    env_timer_cancel(d->env, &d->disk_recheck);
    map_free(&d->disk_checks);
    map_free(&d->open_disks);
    env_timer_cancel(d->env, &d->leave_timer);
    env_timer_cancel(d->env, &d->address_timer);
    master_probe_free(d->master_probe);
    agent_held_drop(d);
    agent_volumes_drop(d);
    agent_duplicate_stop(d);
    agent_readiness_free(d);
    agent_defence_free(d->defence);
    agent_troubles_free(d);
    agent_measured_free(d);
    agent_gpus_free(TAKE_PTR(d->gpus));
    agent_leftovers_free(d);
    prober_free(TAKE_PTR(d->prober));
    name_servers_free(d->name_servers);
    published_ports_free(d->published_ports);
    port_guard_free(d->port_guard);
    agent_address_forget(d);
    program_cancel(d->shutdown_question);
    own_login_free(d->login);
    door_feed_free(TAKE_PTR(d->door_feed));
    agent_link_free(d->link);
    agent_sockets_close(d);
    http_server_free(d->server);
    agent_uploads_free(d);
    agent_contents_free(d);
    agent_drivers_free(d);
    agent_oversubscribe_free(d);
    agent_v1_containers_free(d);
    map_free(&d->v1_inputs);
    api_router_free(d->router);
    api_common_free(d->common);
    agent_free(d->agent);
    if (d->containerizer != NULL)
        containerizer_free(d->containerizer);
    agent_images_free(d);
    agent_effects_free(d);
    agent_recovery_free(d);
    agent_contacts_free(d);
    env_hook_cancel(&d->hook); // set again when the server closed its streams
    arena_free(d->arena);
    mem_free(d->attached_id);
    d->magic = 0;
    mem_free(d);
    return NULL;
}
