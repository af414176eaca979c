// SPDX-License-Identifier: Apache-2.0
//
// Frameworks: subscription, failover, disconnection and update; teardown.c removes them.
//
//   (new) ──SUBSCRIBE──> connected ──stream closed──> disconnected ──failover_timeout──> removed
//                            ^                             │
//                            └────SUBSCRIBE with its id────┘
//
// A recovered framework is known only from an agent that reported its tasks. It counts as
// disconnected, but its scheduler gets at least RECOVERED_PATIENCE_NS to find the new master.
// So does a scheduler whose login has changed. If it may no longer subscribe, its tasks stay until
// an admin ends them. So do those of a recovered framework after a lock in place.

#include <inttypes.h>
#include <string.h>

#include "allocator/constraints.h"
#include "base/codes.h"
#include "base/words.h"
#include "master/internal.h"
#include "master/silence.h"

#define RECOVERED_PATIENCE_NS (600 * NS_PER_S)

// ---- checks ----

const char *master_join_texts(struct arena *arena, const char *const *texts, size_t count)
{
    AUTO_BUF struct buf out = BUF_INIT;
    for (size_t i = 0; i < count && out.size < sizeof(((struct error *)NULL)->text); i++)
        buf_printf(&out, "%s%s", i > 0 ? ", " : "", texts[i]);
    return arena_strdup(arena, out.size > 0 ? out.data : "");
}

// Returns the texts that are not in `allowed` as "{ a, b }", sorted and without duplicates, or NULL
// if there are none.
static const char *list_strangers(struct arena *arena, const char *const *texts, size_t count,
                                  const char *const *allowed, size_t allowed_count)
{
    struct map known = map_of_texts(allowed, allowed_count), found = map_of_texts(texts, count);
    const char **strangers = arena_calloc(arena, found.count + 1, sizeof(*strangers));
    size_t stranger_count = 0;
    MAP_FOREACH (&found, entry)
        if (!map_has(&known, entry->key))
            strangers[stranger_count++] = entry->value;
    map_free(&known);
    map_free(&found);
    if (stranger_count == 0)
        return NULL;
    qsort(strangers, stranger_count, sizeof(*strangers), words_compare);
    return arena_printf(arena, "{ %s }", master_join_texts(arena, strangers, stranger_count));
}

int master_framework_check_info(struct master *m, const Mesos__V1__FrameworkInfo *info,
                                struct error *err)
{
    int r = validate_framework_info(info, err);
    if (r < 0)
        return r;
    if (m->options.roles != NULL) {
        const char **roles;
        size_t count = framework_roles(info, m->scratch, &roles);
        size_t allowed_count = m->options.role_count;
        const char **allowed = arena_calloc(m->scratch, allowed_count + 1, sizeof(*allowed));
        memcpy(allowed, m->options.roles, allowed_count * sizeof(*allowed));
        allowed[allowed_count++] = "*"; // as in master_role_is_allowed
        const char *strangers = list_strangers(m->scratch, roles, count, allowed, allowed_count);
        if (strangers != NULL)
            return error_tag(err, CODE_ROLES_REFUSED,
                             error_set(err, -EINVAL,
                                       "Roles %s are not present in the master's --roles",
                                       strangers));
    }
    if (strcmp(info->user, "root") == 0 && !m->options.root_submissions)
        return error_set(err, -EINVAL,
                         "User 'root' is not allowed to run frameworks without "
                         "--root_submissions set");
    if (info->id != NULL && (map_has(&m->completed_ids, info->id->value) ||
                             map_has(&m->orders.teardowns, info->id->value)))
        return error_tag(err, CODE_FRAMEWORK_REMOVED,
                         error_set(err, -EINVAL, "Framework has been removed"));
    return 0;
}

int master_framework_check_suppressed(const Mesos__V1__FrameworkInfo *info, size_t count,
                                      char **roles, struct arena *arena, struct error *err)
{
    const char **allowed;
    size_t allowed_count = framework_roles(info, arena, &allowed);
    const char *strangers =
        list_strangers(arena, (const char *const *)roles, count, allowed, allowed_count);
    if (strangers == NULL)
        return 0;
    return error_set(err, -EINVAL, "Suppressed roles %s are not contained in the set of roles",
                     strangers);
}

static bool info_checkpoint(const Mesos__V1__FrameworkInfo *info)
{
    return info->has_checkpoint && info->checkpoint;
}

int master_framework_check_update(const struct framework *f, const Mesos__V1__FrameworkInfo *info,
                                  struct error *err)
{
    if (!text_is_equal(f->info->principal, info->principal))
        return error_set(err, -EINVAL, "Changing framework's principal is not allowed.");
    if (strcmp(f->info->user, info->user) != 0)
        return error_set(err, -EINVAL,
                         "Updating 'FrameworkInfo.user' is unsupported; attempted to update from "
                         "'%s' to '%s'",
                         f->info->user, info->user);
    if (info_checkpoint(f->info) != info_checkpoint(info))
        return error_set(err, -EINVAL,
                         "Updating 'FrameworkInfo.checkpoint' is unsupported; attempted to update "
                         "from '%s' to '%s'",
                         info_checkpoint(f->info) ? "true" : "false",
                         info_checkpoint(info) ? "true" : "false");
    return 0;
}

// ---- sums ----

struct resources *master_framework_used(const struct framework *f)
{
    struct resources *sum = resources_copy(f->used);
    if (f->used_others == 0)
        return sum;
    const struct resources **parts = NULL;
    size_t count = 0;
    LIST_FOREACH (&((struct framework *)f)->uses, struct agent_use, by_framework, use) {
        if (count % 64 == 0)
            parts = mem_realloc_array(parts, count + 64, sizeof(*parts));
        parts[count++] = use->used;
    }
    resources_add_others(sum, parts, count);
    mem_free(parts);
    return sum;
}

struct resources *master_framework_offered(const struct framework *f)
{
    struct resources *sum = resources_copy(f->offered);
    if (f->offered_others == 0)
        return sum;
    const struct resources **parts = NULL;
    size_t count = 0;
    LIST_FOREACH (&((struct framework *)f)->offers, struct offer, by_framework, o) {
        if (count % 64 == 0)
            parts = mem_realloc_array(parts, count + 64, sizeof(*parts));
        parts[count++] = o->resources;
    }
    resources_add_others(sum, parts, count);
    mem_free(parts);
    return sum;
}

// ---- timers ----

static void send_heartbeat(struct timer *timer, struct instant now)
{
    struct framework *f = CONTAINER_OF(timer, struct framework, heartbeat);
    master_framework_send(f, master_make_event(f->master->scratch, EVENT(HEARTBEAT)));
    timer_set(&f->master->timers, timer, now.mono + HEARTBEAT_INTERVAL_NS);
}

// Starts the failover timeout, of at least `least_ns`. Validation has ruled out an overflow.
static void await_scheduler(struct framework *f, int64_t least_ns)
{
    double seconds = f->info->has_failover_timeout ? f->info->failover_timeout : 0;
    int64_t patience_ns = time_from_ns(seconds * (double)NS_PER_S);
    timer_set_timeout(&f->master->timers, &f->failover, f->master->now,
                      patience_ns > least_ns ? patience_ns : least_ns);
}

// `mesos cluster lock` shuts the frameworks of before out, and they may need days to come back. The
// master cannot tell them from later ones, except that all their tasks have `checkpoint`.
static bool may_be_locked_out(const struct framework *f)
{
    const struct roster *roster = acls_roster(f->master->options.acls);
    return roster != NULL && roster_message(roster)->was_open && f->recovered &&
           info_checkpoint(f->info);
}

static void on_failover_over(struct timer *timer, struct instant now)
{
    struct framework *f = CONTAINER_OF(timer, struct framework, failover);
    enum rank rank = acls_find_standing(f->master->options.acls, f->info->principal).rank;
    bool is_shut_out =
        rank == RANK_NONE || rank == RANK_VIEWER || master_framework_shuts_out_member(f);
    if (is_shut_out && f->tasks.count > 0) {
        log_warning("Keeping framework %s (%s) for its tasks, since '%s' may not subscribe any "
                    "more. `mesos framework teardown` ends it",
                    f->id, f->info->name, f->info->principal);
        timer_set_timeout(&f->master->timers, timer, now, RECOVERED_PATIENCE_NS);
        return;
    }
    if (may_be_locked_out(f) && f->tasks.count + f->unreachable.count > 0) {
        log_warning("Keeping framework %s (%s) for its tasks, since the lock may have shut it out. "
                    "`mesos framework teardown` ends it",
                    f->id, f->info->name);
        timer_set_timeout(&f->master->timers, timer, now, RECOVERED_PATIENCE_NS);
        return;
    }
    log_info("Framework failover timeout, removing framework %s (%s)", f->id, f->info->name);
    master_framework_remove(f, NULL, 0);
}

// ---- life ----

void master_framework_set_info(struct framework *f, const Mesos__V1__FrameworkInfo *info,
                               const char *const *suppressed, size_t suppressed_count)
{
    struct arena *old = f->arena;
    struct arena *arena = arena_new(1024, 0);
    Mesos__V1__FrameworkInfo *copy = WIRE_COPY(arena, Mesos__V1__FrameworkInfo, info);
    copy->id = master_make_framework_id(arena, f->id);
    // The info is sent with each task, so encode it once.
    const void *bytes;
    size_t size = wire_pack(&copy->base, &bytes);
    struct shared_bytes *packed = shared_bytes_new(bytes, size);
    shared_bytes_drop(f->packed_info);
    f->packed_info = packed;
    wire_pin(&copy->base, arena, packed->data, size, 0);
    f->info = copy;
    f->capabilities = framework_capabilities(copy);
    f->role_count = framework_roles(copy, arena, &f->roles);
    f->suppressed = arena_calloc(arena, suppressed_count + 1, sizeof(*f->suppressed));
    for (size_t i = 0; i < suppressed_count; i++)
        f->suppressed[i] = arena_strdup(arena, suppressed[i]);
    f->suppressed_count = suppressed_count;
    if (f->offer_constraints != NULL)
        f->offer_constraints =
            WIRE_COPY(arena, Mesos__V1__Scheduler__OfferConstraints, f->offer_constraints);
    f->arena = arena;
    arena_free(old);
}

// Returns an unused id. A scheduler may have chosen one that looks like ours.
static char *make_id(struct master *m, const Mesos__V1__FrameworkInfo *info)
{
    const char *owner = master_member_user(m, info);
    for (;;) {
        char *id = mem_printf("%s-%04" PRIu64 "%s%s", m->id, m->next_framework++,
                              owner != NULL ? "." : "", owner != NULL ? owner : "");
        master_spell_framework_owner(id);
        if (!map_has(&m->frameworks, id) && !map_has(&m->completed_ids, id))
            return id;
        mem_free(id);
    }
}

struct framework *master_framework_add(struct master *m, const Mesos__V1__FrameworkInfo *info,
                                       const char *const *suppressed, size_t suppressed_count,
                                       bool recovered)
{
    struct framework *f = mem_zalloc(sizeof(*f));
    f->magic = FRAMEWORK_MAGIC;
    f->master = m;
    bool has_id = info->id != NULL && info->id->value[0] != '\0';
    f->id = has_id ? mem_strdup(info->id->value) : make_id(m, info);
    f->may_be_elsewhere = has_id; // an earlier master may have launched its tasks
    CHECK(!map_has(&m->frameworks, f->id));
    f->heartbeat.run = send_heartbeat;
    f->failover.run = on_failover_over;
    f->recovered = recovered;
    f->used = resources_new();
    f->offered = resources_new();
    f->registered = m->now.wall;
    f->reregistered = m->now.wall;
    f->seen = m->snapshot;
    list_init(&f->unreachable_order);
    list_init(&f->completed_tasks);
    list_init(&f->offers);
    list_init(&f->unsent);
    list_init(&f->sending);
    list_init(&f->uses);
    list_init(&f->executors);
    list_init(&f->operations);
    list_init(&f->inverse);
    list_init(&f->in_completed);
    list_init(&f->clearing);
    master_framework_set_info(f, info, suppressed, suppressed_count);
    map_put(&m->frameworks, f->id, f);
    map_remove(&m->removed_ids, f->id);
    master_principal_add(f);
    allocator_add_framework(m->allocator, f->id, f->roles, f->role_count, f->suppressed,
                            f->suppressed_count, f->capabilities, false);
    allocator_set_offer_filters(m->allocator, f->id, f->info);
    master_operations_adopt(f);
    if (recovered && master_framework_has_former_id(f)) // its scheduler must wait for all agents
        await_scheduler(f, RECOVERED_PATIENCE_NS + m->options.agent_reregister_timeout_ns);
    else if (recovered)
        await_scheduler(f, RECOVERED_PATIENCE_NS);
    return f;
}

void master_framework_free(struct framework *f)
{
    CHECK(f->magic == FRAMEWORK_MAGIC);
    master_before_framework(f);
    master_reconciliation_free(f->reconciliation);
    while (!list_is_empty(&f->uses))
        list_remove(f->uses.next);
    while (!list_is_empty(&f->inverse))
        list_remove(f->inverse.next);
    map_free(&f->operation_ids);
    MAP_FOREACH (&f->tasks, entry)
        master_task_free(entry->value);
    map_free(&f->tasks);
    MAP_FOREACH (&f->unreachable, entry)
        master_task_free(entry->value);
    map_free(&f->unreachable);
    while (!list_is_empty(&f->completed_tasks))
        master_task_free(LIST_ENTRY(f->completed_tasks.next, struct task, by_place));
    map_free(&f->completed_by_id);
    resources_free(f->used);
    resources_free(f->offered);
    arena_free(f->arena);
    shared_bytes_drop(f->packed_info);
    mem_free(f->id);
    f->magic = 0;
    mem_free(f);
}

void master_framework_update(struct framework *f, const Mesos__V1__FrameworkInfo *info,
                             const char *const *suppressed, size_t suppressed_count)
{
    struct master *m = f->master;
    master_before_framework(f);
    master_framework_set_info(f, info, suppressed, suppressed_count);
    // Rescind the offers for roles that the framework has left.
    struct map its = map_of_texts(f->roles, f->role_count);
    LIST_FOREACH (&f->offers, struct offer, by_framework, o) {
        if (!map_has(&its, o->role))
            master_offer_rescind(o);
    }
    map_free(&its);
    master_inverse_forget_filters(f);
    allocator_update_framework(m->allocator, f->id, f->roles, f->role_count, f->suppressed,
                               f->suppressed_count, f->capabilities);
    allocator_set_offer_filters(m->allocator, f->id, f->info);
}

int master_framework_read_constraints(struct master *m, const Mesos__V1__FrameworkInfo *info,
                                      const Mesos__V1__Scheduler__OfferConstraints *message,
                                      struct constraints **ret_constraints, struct error *err)
{
    *ret_constraints = NULL;
    if (message == NULL || message->n_role_constraints == 0)
        return 0;
    const char **roles;
    size_t count = framework_roles(info, m->scratch, &roles);
    struct map its = map_of_texts(roles, count);
    for (size_t i = 0; i < message->n_role_constraints; i++) {
        const char *role = message->role_constraints[i]->key;
        if (role == NULL || !map_has(&its, role))
            log_warning("Framework '%s' has offer constraints for the role '%s', in which it is "
                        "not: they have no effect",
                        info->name, role != NULL ? role : "");
    }
    map_free(&its);
    const struct pattern_limits limits = {.memory_max = m->options.constraints_memory_max,
                                          .program_max = m->options.constraints_program_max};
    int r = constraints_new(message, &limits, ret_constraints, err);
    return r < 0 ? error_wrap(err, r, "Offer constraints are not valid") : 0;
}

void master_framework_tell_agents(struct framework *f)
{
    LIST_FOREACH (&f->uses, struct agent_use, by_framework, use)
        master_agent_send_framework_info(use->agent, f);
}

static void send_subscribed(struct framework *f)
{
    struct master *m = f->master;
    Mesos__V1__Scheduler__Event *event = master_make_event(m->scratch, EVENT(SUBSCRIBED));
    Mesos__V1__Scheduler__Event__Subscribed *subscribed =
        WIRE_NEW(m->scratch, Mesos__V1__Scheduler__Event__Subscribed,
                 mesos__v1__scheduler__event__subscribed);
    subscribed->framework_id = master_make_framework_id(m->scratch, f->id);
    subscribed->has_heartbeat_interval_seconds = true;
    subscribed->heartbeat_interval_seconds = (double)HEARTBEAT_INTERVAL_NS / (double)NS_PER_S;
    subscribed->master_info = m->info;
    event->subscribed = subscribed;
    master_framework_send(f, event);
}

// Attaches the stream, then sends SUBSCRIBED and the first heartbeat, as Mesos does.
static void connect_framework(struct framework *f, struct master_subscriber *subscriber,
                              const char *stream_id)
{
    struct master *m = f->master;
    master_before_framework(f);
    f->subscriber = subscriber;
    master_troubles_forget_framework(f);
    subscriber->framework = f;
    memset(f->stream_id, 0, sizeof(f->stream_id));
    strncpy(f->stream_id, stream_id, sizeof(f->stream_id) - 1);
    f->recovered = false;
    f->calls[CALL(SUBSCRIBE)]++;
    timer_cancel(&m->timers, &f->failover);
    if (!f->active) {
        f->active = true;
        allocator_activate_framework(m->allocator, f->id);
    }
    send_subscribed(f);
    send_heartbeat(&f->heartbeat, m->now);
    master_silence_note_subscriber(f);
    master_operations_resend(f);
}

void master_framework_set_constraints(struct framework *f,
                                      const Mesos__V1__Scheduler__OfferConstraints *message,
                                      struct constraints *constraints)
{
    allocator_set_constraints(f->master->allocator, f->id, constraints);
    f->offer_constraints =
        message != NULL ? WIRE_COPY(f->arena, Mesos__V1__Scheduler__OfferConstraints, message)
                        : NULL;
}

void master_framework_close_stream(struct framework *f)
{
    struct master_subscriber *subscriber = TAKE_PTR(f->subscriber);
    if (subscriber == NULL)
        return;
    subscriber->framework = NULL;
    f->master->ops->close_subscriber(f->master->ctx, subscriber);
}

// Takes ownership of `constraints`.
static void subscribe_known(struct framework *f, Mesos__V1__Scheduler__Call__Subscribe *call,
                            struct constraints *constraints, struct master_subscriber *subscriber,
                            const char *stream_id)
{
    struct master *m = f->master;
    Mesos__V1__FrameworkInfo *info = call->framework_info;
    master_framework_take_account(f, info);
    // The user and the checkpoint flag cannot change. New values are ignored, as in Mesos.
    info->user = f->info->user;
    info->has_checkpoint = f->info->has_checkpoint;
    info->checkpoint = f->info->checkpoint;
    struct error err;
    if (master_framework_check_update(f, info, &err) < 0) {
        constraints_free(constraints);
        master_subscriber_refuse(m, subscriber, info, &err);
        return;
    }
    master_framework_update(f, info, (const char *const *)call->suppressed_roles,
                            call->n_suppressed_roles);
    master_framework_set_constraints(f, call->offer_constraints, constraints);
    master_before_framework(f);
    f->reregistered = m->now.wall;
    if (f->recovered)
        f->registered = m->now.wall;
    if (f->subscriber != NULL) {
        log_info("Framework %s (%s) failed over", f->id, f->info->name);
        master_framework_send_error(f, CODE_FRAMEWORK_FAILED_OVER, "Framework failed over");
        master_framework_close_stream(f);
    }
    // The new scheduler knows nothing of the old one's offers and filters.
    master_framework_deactivate(f);
    connect_framework(f, subscriber, stream_id);
    master_framework_tell_agents(f);
    master_notice_framework(f, NOTICE_FRAMEWORK_UPDATED);
}

void master_subscribe(struct master *m, Mesos__V1__Scheduler__Call__Subscribe *call,
                      struct master_subscriber *subscriber, const char *stream_id,
                      struct instant now)
{
    master_enter(m, now);
    Mesos__V1__FrameworkInfo *info = call->framework_info;
    bool has_id = info->id != NULL && info->id->value[0] != '\0';
    master_count(m,
                 has_id ? COUNT_MESSAGES_REREGISTER_FRAMEWORK : COUNT_MESSAGES_REGISTER_FRAMEWORK);
    struct error err;
    int r = master_framework_check_info(m, info, &err);
    if (r == 0)
        r = master_framework_check_suppressed(info, call->n_suppressed_roles,
                                              call->suppressed_roles, m->scratch, &err);
    if (r == 0)
        r = master_authorize_framework(m, info, &err);
    struct constraints *constraints = NULL;
    if (r == 0)
        r = master_framework_read_constraints(m, info, call->offer_constraints, &constraints, &err);
    struct framework *f = has_id ? master_framework(m, info->id->value) : NULL;
    if (r == 0 && f == NULL && m->frameworks.count >= m->options.max_frameworks) {
        constraints_free(constraints);
        r = error_set(&err, -EDQUOT, "There are %zu frameworks, as many as --max_frameworks allows",
                      m->frameworks.count);
    }
    if (r < 0) {
        log_info("Refusing subscription of framework '%s': %s", info->name, err.text);
        master_subscriber_refuse(m, subscriber, info, &err);
        return;
    }
    log_info("Subscribing framework '%s' with checkpointing %s", info->name,
             info_checkpoint(info) ? "enabled" : "disabled");
    if (f == NULL) {
        f = master_framework_add(m, info, (const char *const *)call->suppressed_roles,
                                 call->n_suppressed_roles, false);
        master_framework_set_constraints(f, call->offer_constraints, constraints);
        connect_framework(f, subscriber, stream_id);
        master_notice_framework(f, NOTICE_FRAMEWORK_ADDED);
    } else {
        subscribe_known(f, call, constraints, subscriber, stream_id);
    }
}

void master_framework_deactivate(struct framework *f)
{
    master_before_framework(f);
    if (f->active) {
        f->active = false;
        allocator_deactivate_framework(f->master->allocator, f->id);
    }
    LIST_FOREACH (&f->offers, struct offer, by_framework, o)
        master_offer_discard(o, -1);
    master_inverse_forget_framework(f, false);
}

static void disconnect(struct master *m, struct master_subscriber *subscriber, int64_t least_ns)
{
    struct framework *f = subscriber->framework;
    if (f == NULL)
        return;
    CHECK(f->magic == FRAMEWORK_MAGIC && f->subscriber == subscriber);
    master_before_framework(f);
    subscriber->framework = NULL;
    f->subscriber = NULL;
    master_troubles_forget_framework(f);
    f->stream_id[0] = '\0';
    timer_cancel(&m->timers, &f->heartbeat);
    master_framework_deactivate(f);
    double seconds = f->info->has_failover_timeout ? f->info->failover_timeout : 0;
    double least = (double)least_ns / (double)NS_PER_S;
    log_info("Framework %s (%s) disconnected; it has %g seconds to fail over", f->id, f->info->name,
             seconds < least ? least : seconds);
    await_scheduler(f, least_ns);
}

void master_framework_cut(struct framework *f)
{
    struct master_subscriber *subscriber = f->subscriber;
    if (subscriber == NULL)
        return;
    disconnect(f->master, subscriber, RECOVERED_PATIENCE_NS);
    f->master->ops->close_subscriber(f->master->ctx, subscriber);
}

void master_subscriber_closed(struct master *m, struct master_subscriber *subscriber,
                              struct instant now)
{
    master_enter(m, now);
    disconnect(m, subscriber, 0);
}

void master_subscriber_cut(struct master *m, struct master_subscriber *subscriber,
                           struct instant now)
{
    master_enter(m, now);
    disconnect(m, subscriber, RECOVERED_PATIENCE_NS);
}
