// SPDX-License-Identifier: Apache-2.0
//
// The service as a framework: its subscription, its roles, and what it does when the master refuses
// something.

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "env/machine.h"
#include "marathon/adopt.h"
#include "marathon/principal.h"
#include "marathond/internal.h"
#include "membership/membership.h"
#include "model/contact.h"
#include "model/framework.h"
#include "model/sentences.h"
#include "model/site_label.h"
#include "settings/compare.h"
#include "wire/wire.h"

#define REPEAT_MIN_NS NS_PER_S // before refused calls are repeated; it doubles
#define REPEAT_MAX_NS (30 * NS_PER_S)

static void join_cluster(struct marathon_server *server)
{
    const char *before = marathon_cluster_id(server->core);
    const char *now = scheduler_cluster_id(server->scheduler);
    if (!scheduler_is_in_cluster(server->scheduler, before)) {
        const char *id = marathon_framework_id(server->core);
        if (id[0] == '\0')
            id = server->removed_id != NULL ? server->removed_id : "FRAMEWORK";
        log_warning("This service has gone from the cluster %s to %s. If the former one still "
                    "exists, its tasks run on there until you run 'mesos framework teardown "
                    "--cluster-id=%s %s' with that cluster's --master",
                    before, now, before, id);
        // No task has come along. The event that follows brings the same framework id again.
        marathon_forget_framework(server->core, env_now(server->env));
    }
    marathon_join_cluster(server->core, now);
}

// The master may refuse an app's role. Such apps wait, and all others go on. Returns false for any
// other error.
static bool note_refused_roles(struct marathon_server *server,
                               const Mesos__V1__Scheduler__Event__Error *error)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **roles, **refused = error->meseta_roles;
    size_t count = marathon_roles(server->core, arena, &roles), found = 0;
    size_t refused_count = error->has_meseta_cause
                               ? error->n_meseta_roles
                               : sentence_roles(arena, error->message, &refused);
    for (size_t at = 0; at < refused_count; at++) {
        const char *one = refused[at];
        bool is_wanted = false;
        for (size_t i = 0; i < count; i++)
            is_wanted = is_wanted || strcmp(roles[i], one) == 0;
        if (!is_wanted || strcmp(one, server->flags->mesos_role) == 0 ||
            map_put(&server->refused_roles, one, server) != NULL)
            continue;
        log_warning("The master refuses the role '%s': apps that have it get no offers until "
                    "another master, or this one after a restart, allows it: %s",
                    one, error->message);
        found++;
    }
    return found > 0;
}

static void on_event(void *ctx, const Mesos__V1__Scheduler__Event *event)
{
    struct marathon_server *server = ctx;
    if (event->type == MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED) {
        server->is_lost = false;
        log_info("Subscribed as framework %s", event->subscribed->framework_id->value);
        join_cluster(server);
        marathon_keep_principal(server->core);
        const Mesos__V1__MasterInfo *master = event->subscribed->master_info;
        if (master != NULL && master->hostname != NULL)
            snprintf(server->master_name, sizeof(server->master_name), "%s:%u", master->hostname,
                     (unsigned)master->port);
        predecessor_ask(server);
        name_server_note_master(server, event->subscribed->master_info);
    }
    if (event->error != NULL)
        server->has_new_refused_roles = note_refused_roles(server, event->error);
    marathon_take_event(server->core, event, env_now(server->env));
    server_touch(server);
}

// Returns the core's roles, without those that the master refuses.
static size_t find_roles(const struct marathon_server *server, struct arena *arena,
                         char ***ret_roles)
{
    size_t count = marathon_roles(server->core, arena, ret_roles), kept = 0;
    for (size_t i = 0; i < count; i++)
        if (!map_has(&server->refused_roles, (*ret_roles)[i]))
            (*ret_roles)[kept++] = (*ret_roles)[i];
    return kept;
}

static void subscribe_with_roles(struct marathon_server *server, bool is_subscribed);

static void on_disconnected(void *ctx, const struct error *why)
{
    struct marathon_server *server = ctx;
    if (server->refused_roles.count > 0) { // the next master may allow them
        map_clear(&server->refused_roles);
        subscribe_with_roles(server, false);
    }
    if (server->uses_key && !server->is_lost) { // the next master may take the login
        server->uses_key = false;
        server->is_refused = true;
    }
    if (!server->is_lost)
        log_warning("Not connected to the master, which is tried until it answers: %s", why->text);
    server->is_lost = true;
    marathon_disconnected(server->core, env_now(server->env));
    server_touch(server);
}

// Another service has subscribed with our framework id. If this one exited and were restarted, the
// two would displace each other for ever. Where there is an election, it decides who is right.
static void give_way(struct marathon_server *server)
{
    log_error("Another service has subscribed as framework %s. Both use the same state, or a copy "
              "of it: stop one of them",
              marathon_framework_id(server->core));
    marathon_disconnected(server->core, env_now(server->env));
    if (replica_is_shared(server->replica))
        server_resign(server);
    server->is_displaced = true;
}

static bool is_secure(const struct marathon_server *server)
{
    return api_router_roster(server->router) != NULL;
}

static bool has_login(const struct marathon_server *server)
{
    return server->flags->secret != NULL && !server->uses_key;
}

// A master may lack the login, or know the framework by another principal. The machine's key is an
// admin's, who may name the principal. The ACLs go by that principal all the same.
static void subscribe_by_key(struct marathon_server *server, const char *why)
{
    log_warning("The master refuses the login '%s', so mesos-marathon tries its machine's key. "
                "Each master's --credentials should have that login: %s",
                server->flags->principal, why);
    marathon_disconnected(server->core, env_now(server->env));
    server->uses_key = server->is_refused = true;
    server_touch(server);
}

static void log_refusal(const struct marathon_server *server, const struct error *why)
{
    const char *principal = marathon_principal(server->core);
    log_error("The master refuses this framework: %s", why->text);
    if (!is_secure(server))
        return;
    if (ranks_is_limited(server, principal))
        log_error("Its principal '%s' is an account, and no admin. Restart all services with "
                  "another --mesos_authentication_principal",
                  principal);
    else if (why->cause == CODE_FRAMEWORK_UNAUTHORIZED)
        log_error("Its principal is '%s'. Restart all services with a "
                  "--mesos_authentication_principal that register_frameworks in the master's "
                  "--acls allows for their --mesos_role, or change that rule at all masters",
                  principal != NULL ? principal : "");
}

static void on_refused(void *ctx, const struct error *why)
{
    struct marathon_server *server = ctx;
    if (server->has_new_refused_roles) {
        server->has_new_refused_roles = false;
        marathon_disconnected(server->core, env_now(server->env));
        server->is_refused = true;
        server_touch(server);
        return;
    }
    if (why->cause == CODE_FRAMEWORK_FAILED_OVER) {
        give_way(server);
        return;
    }
    if (why->cause != CODE_FRAMEWORK_REMOVED || marathon_framework_id(server->core)[0] == '\0') {
        if (is_secure(server) && has_login(server)) {
            subscribe_by_key(server, why->text);
            return;
        }
        log_refusal(server, why);
        server_give_up(server);
        return;
    }
    marathon_disconnected(server->core, env_now(server->env));
    if (!predecessor_take_over(server)) {
        log_warning("The master has removed framework %s and ended its tasks: all apps are started "
                    "anew under another id",
                    marathon_framework_id(server->core));
        mem_free(server->removed_id);
        server->removed_id = mem_strdup(marathon_framework_id(server->core));
        marathon_forget_framework(server->core, env_now(server->env));
    }
    server->is_refused = true;
    server_touch(server);
}

// The calls are made anew from the present state, because later ones may have overtaken them.
static void on_repeat_due(struct timer *timer, struct instant now)
{
    struct marathon_server *server = CONTAINER_OF(timer, struct marathon_server, repeat.timer);
    server->repeat.done_at = now.mono;
    if (server->repeat.has_update)
        subscribe_with_roles(server, true);
    if (server->repeat.has_reconcile)
        marathon_repeat_reconciliation(server->core, now);
    if (server->repeat.has_teardown)
        predecessor_repeat_teardown(server);
    server->repeat.has_update = server->repeat.has_reconcile = server->repeat.has_teardown = false;
    // Also after an update, which lifts the suppression.
    marathon_repeat_demand(server->core);
    server_touch(server);
}

static void repeat_later(struct marathon_server *server)
{
    struct repeat *r = &server->repeat;
    if (timer_is_set(&r->timer))
        return;
    if (r->pause_ns == 0 || env_now(server->env).mono - r->done_at > REPEAT_MAX_NS)
        r->pause_ns = REPEAT_MIN_NS;
    else
        r->pause_ns = r->pause_ns < REPEAT_MAX_NS / 2 ? 2 * r->pause_ns : REPEAT_MAX_NS;
    r->timer.run = on_repeat_due;
    env_timer_set(server->env, &r->timer, r->pause_ns);
}

static bool note_refused_update(struct marathon_server *server, const char *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Scheduler__Event__Error error = MESOS__V1__SCHEDULER__EVENT__ERROR__INIT;
    char *roles = arena_strdup(arena, scheduler_refused_roles(server->scheduler));
    error.message = arena_strdup(arena, text);
    if (roles != NULL) {
        error.has_meseta_cause = true;
        error.meseta_roles = arena_calloc(arena, strlen(roles) + 1, sizeof(*error.meseta_roles));
    }
    while (roles != NULL)
        error.meseta_roles[error.n_meseta_roles++] = strsep(&roles, " ");
    return note_refused_roles(server, &error);
}

static void on_call_refused(void *ctx, Mesos__V1__Scheduler__Call__Type type, int status,
                            const char *text)
{
    struct marathon_server *server = ctx;
    if (type == MESOS__V1__SCHEDULER__CALL__TYPE__UPDATE_FRAMEWORK &&
        note_refused_update(server, text)) {
        subscribe_with_roles(server, true);
        server_touch(server);
        return;
    }
    log_warning("The master refused a call %s (%d): %s",
                wire_enum_name(&mesos__v1__scheduler__call__type__descriptor, (int)type), status,
                text);
    switch (type) {
    case MESOS__V1__SCHEDULER__CALL__TYPE__ACCEPT:
    case MESOS__V1__SCHEDULER__CALL__TYPE__DECLINE:
        // The call's offers are unanswered, and its tasks unknown. A new subscription settles both.
        scheduler_reconnect(server->scheduler);
        break;
    case MESOS__V1__SCHEDULER__CALL__TYPE__UPDATE_FRAMEWORK:
        server->repeat.has_update = true;
        repeat_later(server);
        break;
    case MESOS__V1__SCHEDULER__CALL__TYPE__RECONCILE:
        server->repeat.has_reconcile = true;
        repeat_later(server);
        break;
    case MESOS__V1__SCHEDULER__CALL__TYPE__REVIVE:
    case MESOS__V1__SCHEDULER__CALL__TYPE__SUPPRESS:
        repeat_later(server);
        break;
    case MESOS__V1__SCHEDULER__CALL__TYPE__TEARDOWN:
        server->repeat.has_teardown = true;
        repeat_later(server);
        break;
    default:
        // The core repeats a kill and an order to start, and the agent an update that was not
        // acknowledged. A user's signal is lost.
        break;
    }
}

static void add_label(Mesos__V1__Labels *labels, const char *key, char *value, struct arena *arena)
{
    Mesos__V1__Label *label = WIRE_NEW(arena, Mesos__V1__Label, mesos__v1__label);
    label->key = arena_strdup(arena, key);
    label->value = value;
    labels->labels[labels->n_labels++] = label;
}

// Further services may run beside the one that each master's machine has.
static bool is_on_rosters_port(const struct marathon_server *server, struct arena *arena)
{
    if (membership_roster() == NULL)
        return false;
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    const char *port = arena_printf(arena, ":%u", (unsigned)marathon_server_port(server));
    for (size_t i = 0; i < roster->n_masters; i++)
        if (roster->masters[i]->service != NULL &&
            text_is_equal(strrchr(roster->masters[i]->service, ':'), port))
            return true;
    return false;
}

static void add_settings_label(Mesos__V1__Labels *labels, const struct marathon_server *server,
                               struct arena *arena)
{
    const struct flag_table *tables;
    size_t count = marathon_flags_tables(&tables);
    struct marathon_flags given = *server->flags;
    if (given.secret_file != NULL)
        given.secret = NULL; // it was read from that file
    AUTO_BUF struct buf lines = BUF_INIT;
    settings_put_rules("mesos-marathon", tables, count, &given, &lines);
    if (lines.size > 0 && is_on_rosters_port(server, arena))
        add_label(labels, FRAMEWORK_SETTINGS_LABEL, arena_strdup(arena, lines.data), arena);
}

const char *framework_user(const struct marathon_flags *flags)
{
    uid_t starter = machine_has_left_root() ? 0 : geteuid();
    const struct passwd *user = flags->mesos_user == NULL ? getpwuid(starter) : NULL;
    return flags->mesos_user != NULL ? flags->mesos_user : user != NULL ? user->pw_name : "root";
}

static Mesos__V1__FrameworkInfo *make_framework(const struct marathon_server *server,
                                                const char *id, char **roles, size_t role_count,
                                                struct arena *arena)
{
    const struct marathon_flags *flags = server->flags;
    const struct {
        Mesos__V1__FrameworkInfo__Capability__Type type;
        bool is_ours;
    } capabilities[] = {
        {MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__PARTITION_AWARE, true},
        {MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__REGION_AWARE, true},
        {MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__MULTI_ROLE, true},
        {MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__GPU_RESOURCES,
         marathon_takes_gpus(server->core)},
        {MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__TASK_KILLING_STATE, flags->has_killing_state},
    };
    Mesos__V1__FrameworkInfo *info =
        WIRE_NEW(arena, Mesos__V1__FrameworkInfo, mesos__v1__framework_info);
    info->user = arena_strdup(arena, framework_user(flags));
    info->name = arena_strdup(arena, flags->framework_name);
    info->has_failover_timeout = info->has_checkpoint = true;
    info->failover_timeout = (double)flags->failover_timeout;
    info->checkpoint = flags->checkpoint && !flags->disable_checkpoint;
    info->hostname = arena_strdup(arena, server->hostname);
    info->principal = arena_strdup(arena, marathon_principal(server->core));
    info->webui_url = flags->webui_url != NULL
                          ? arena_strdup(arena, flags->webui_url)
                          : arena_printf(arena, "%s://%s:%u", server_scheme(server),
                                         server->hostname, (unsigned)marathon_server_port(server));
    info->labels = WIRE_NEW(arena, Mesos__V1__Labels, mesos__v1__labels);
    info->labels->labels = arena_calloc(arena, 4, sizeof(*info->labels->labels));
    add_label(info->labels, FRAMEWORK_SERVICE_LABEL, predecessor_name_state(server, arena), arena);
    add_label(info->labels, CONTACT_FRAMEWORK, packages_contact(server, arena), arena);
    add_settings_label(info->labels, server, arena);
    if (flags->webui_url != NULL)
        add_label(info->labels, FRAMEWORK_GIVEN_URL_LABEL, arena_strdup(arena, "true"), arena);
    info->roles = roles;
    info->n_roles = role_count;
    info->capabilities =
        arena_calloc(arena, ARRAY_COUNT(capabilities), sizeof(*info->capabilities));
    for (size_t i = 0; i < ARRAY_COUNT(capabilities); i++) {
        if (!capabilities[i].is_ours)
            continue;
        Mesos__V1__FrameworkInfo__Capability *capability = WIRE_NEW(
            arena, Mesos__V1__FrameworkInfo__Capability, mesos__v1__framework_info__capability);
        capability->has_type = true;
        capability->type = capabilities[i].type;
        info->capabilities[info->n_capabilities++] = capability;
    }
    if (id[0] != '\0') {
        info->id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
        info->id->value = arena_strdup(arena, id);
    }
    return info;
}

// Sets the roles for the next subscription. With `is_subscribed`, also updates the current one.
static void subscribe_with_roles(struct marathon_server *server, bool is_subscribed)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Scheduler__Call__Subscribe subscribe = MESOS__V1__SCHEDULER__CALL__SUBSCRIBE__INIT;
    Mesos__V1__Scheduler__Call__UpdateFramework update =
        MESOS__V1__SCHEDULER__CALL__UPDATE_FRAMEWORK__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    char **roles;
    if (server->scheduler == NULL)
        return;
    size_t count = find_roles(server, arena, &roles);
    subscribe.framework_info = update.framework_info =
        make_framework(server, scheduler_framework_id(server->scheduler), roles, count, arena);
    scheduler_set_subscribe(server->scheduler, &subscribe);
    call.has_type = true;
    call.type = MESOS__V1__SCHEDULER__CALL__TYPE__UPDATE_FRAMEWORK;
    call.update_framework = &update;
    if (is_subscribed)
        server_call(server, &call);
}

void framework_update(void *ctx)
{
    subscribe_with_roles(ctx, true);
    server_touch(ctx);
}

void framework_set_roles(void *ctx, char **roles, size_t count)
{
    (void)roles;
    (void)count; // subscribe_with_roles asks the core for them
    subscribe_with_roles(ctx, true);
}

// As a new framework, the service would run each of its tasks a second time.
static int require_id(struct marathon_server *server, struct error *err)
{
    const char *id = server->flags->take_over_framework;
    if (!marathon_lacks_framework(server->core))
        return 0;
    if (id == NULL)
        return error_set(err, -EBADMSG,
                         "It has tasks, but lacks the record 'framework'. Start once with "
                         "--take_over_framework=ID, with the whole id from 'mesos framework list'. "
                         "See docs/troubleshooting/corruption.md");
    log_warning("The state lacks the record 'framework'. mesos-marathon goes on as framework %s, "
                "as --take_over_framework asks",
                id);
    marathon_restore_framework(server->core, id);
    server->doubts_framework = true;
    return 0;
}

int framework_connect(struct marathon_server *server, struct error *err)
{
    static const struct scheduler_callbacks callbacks = {
        .on_event = on_event,
        .on_disconnected = on_disconnected,
        .on_refused = on_refused,
        .on_call_refused = on_call_refused,
    };
    int r = require_id(server, err);
    if (r < 0)
        return r;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **roles;
    size_t role_count = find_roles(server, arena, &roles);
    const char *id = marathon_framework_id(server->core);
    struct scheduler_options options = {
        .master = server->flags->master,
        .cluster_id = server->flags->cluster_id != NULL ? server->flags->cluster_id
                                                        : marathon_cluster_id(server->core),
        .to_move = "restart mesos-marathon with --cluster_id=",
        .content = CONTENT_PROTOBUF,
        .framework_info = make_framework(server, id, roles, role_count, arena),
        .principal = has_login(server) ? server->flags->principal : NULL,
        .secret = has_login(server) ? server->flags->secret : NULL,
    };
    return scheduler_new(server->env, &options, &callbacks, server, &server->scheduler, err);
}
