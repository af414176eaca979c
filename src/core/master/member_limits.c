// SPDX-License-Identifier: Apache-2.0

#include "master/member_limits.h"

#include <string.h>

#include "master/internal.h"
#include "master/services.h"
#include "model/value.h"
#include "wire/shape.h"

#define CLOSED_NS (5 * NS_PER_S) // until a closed agent is looked at again

typedef Mesos__V1__Scheduler__Call__MemberLimits__Allowance allowance_message;

struct restriction {
    struct map agents, users;
};

struct account_limit {
    const allowance_message *allowance;
    struct map users;
};

struct member_limits {
    struct arena *arena;                  // of the rest
    const char *framework_id, *stream_id; // of the sender
    struct map allowances;                // user -> allowance_message
    size_t restriction_count;
    struct restriction *restrictions;
    size_t account_count;
    struct account_limit *accounts;
};

void master_member_limits_free(struct master *m)
{
    struct member_limits *limits = TAKE_PTR(m->member_limits);
    if (limits == NULL)
        return;
    for (size_t i = 0; i < limits->restriction_count; i++) {
        map_free(&limits->restrictions[i].agents);
        map_free(&limits->restrictions[i].users);
    }
    for (size_t i = 0; i < limits->account_count; i++)
        map_free(&limits->accounts[i].users);
    map_free(&limits->allowances);
    arena_free(limits->arena);
}

int master_take_member_limits(struct framework *f,
                              const Mesos__V1__Scheduler__Call__MemberLimits *given,
                              struct error *err)
{
    struct master *m = f->master;
    if (!master_is_service(f))
        return REFUSE(403, err, "Only the cluster's service sets the limits of members");
    master_member_limits_free(m);
    struct arena *arena = arena_new(0, 0);
    struct member_limits *limits = m->member_limits = arena_zalloc(arena, sizeof(*limits));
    limits->arena = arena;
    limits->framework_id = arena_strdup(arena, f->id);
    limits->stream_id = arena_strdup(arena, f->stream_id);
    WIRE_FOREACH (given, allowances, one)
        map_put(&limits->allowances, one->user, WIRE_COPY(arena, allowance_message, one));
    limits->restrictions =
        arena_calloc(arena, given->n_restrictions + 1, sizeof(*limits->restrictions));
    WIRE_FOREACH (given, restrictions, one) {
        struct restriction *made = &limits->restrictions[limits->restriction_count++];
        WIRE_FOREACH (one, agent_ids, id)
            map_put(&made->agents, id, made);
        WIRE_FOREACH (one, users, user)
            map_put(&made->users, user, made);
    }
    limits->accounts = arena_calloc(arena, given->n_accounts + 1, sizeof(*limits->accounts));
    WIRE_FOREACH (given, accounts, one) {
        struct account_limit *made = &limits->accounts[limits->account_count++];
        made->allowance = WIRE_COPY(arena, allowance_message, one->allowance);
        WIRE_FOREACH (one, users, user)
            map_put(&made->users, user, made);
    }
    return 202;
}

// Returns the framework's user if limits apply to her, or else NULL.
static const char *find_user(const struct framework *f)
{
    const struct member_limits *limits = f->master->member_limits;
    if (limits == NULL)
        return NULL;
    const struct framework *sender = map_get(&f->master->frameworks, limits->framework_id);
    if (sender == NULL)
        return NULL;
    if (sender->subscriber != NULL && strcmp(sender->stream_id, limits->stream_id) != 0)
        return NULL;
    return master_member_user(f->master, f->info);
}

// ---- partitions ----

static bool is_closed(const struct agent *a, const char *user)
{
    const struct member_limits *limits = a->master->member_limits;
    bool is_listed = false;
    for (size_t i = 0; i < limits->restriction_count; i++) {
        if (!map_has(&limits->restrictions[i].agents, a->id))
            continue;
        if (map_has(&limits->restrictions[i].users, user))
            return false;
        is_listed = true;
    }
    return is_listed;
}

void master_drop_closed_offers(struct framework *f)
{
    const char *user = find_user(f);
    if (user == NULL)
        return;
    LIST_FOREACH (&f->unsent, struct offer, unsent, o)
        if (is_closed(o->agent, user))
            master_offer_discard(o, CLOSED_NS);
}

// ---- limits ----

// The sums are doubles, because the amounts are not yet checked against an offer.
static double sum_named(Mesos__V1__Resource *const *resources, size_t count, const char *name)
{
    double sum = 0;
    for (size_t i = 0; i < count; i++)
        if (resources[i]->scalar != NULL && strcmp(resources[i]->name, name) == 0)
            sum += (double)scalar_from_double(resources[i]->scalar->value);
    return sum;
}

// `account` is NULL for the user's own frameworks.
static double sum_held(const struct master *m, const char *user,
                       const struct account_limit *account, const char *name)
{
    double sum = 0;
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        bool counts = account != NULL ? map_has(&account->users, f->info->user)
                                      : strcmp(f->info->user, user) == 0;
        if (counts && !master_counts_as_service(f))
            sum += (double)resources_scalar_of(f->used, name, false);
    }
    return sum;
}

static bool is_new_executor(const struct framework *f, const struct agent *a,
                            const Mesos__V1__ExecutorInfo *executor)
{
    if (executor == NULL)
        return false;
    LIST_FOREACH (&a->executors, struct executor, by_agent, e)
        if (e->framework == f && strcmp(e->id, executor->executor_id->value) == 0)
            return false;
    return true;
}

// Checks the tasks against the account's allowance, or without an account against the user's.
static const char *check_allowance(const struct master *m, const char *user,
                                   const struct account_limit *account,
                                   Mesos__V1__TaskInfo *const *tasks, size_t count,
                                   const Mesos__V1__ExecutorInfo *new_executor)
{
    const allowance_message *own =
        account != NULL ? account->allowance : map_get(&m->member_limits->allowances, user);
    own = own != NULL ? own : map_get(&m->member_limits->allowances, "*");
    if (own == NULL)
        return NULL;
    const struct {
        const char *name;
        bool is_limited;
        int64_t most;
    } kinds[] = {{"cpus", own->has_cpus, own->cpus},
                 {"mem", own->has_mem, own->mem},
                 {"gpus", own->has_gpus, own->gpus}};
    for (size_t at = 0; at < ARRAY_COUNT(kinds); at++) {
        const char *name = kinds[at].name;
        double needed = 0;
        if (!kinds[at].is_limited)
            continue;
        if (new_executor != NULL)
            needed = sum_named(new_executor->resources, new_executor->n_resources, name);
        for (size_t i = 0; i < count; i++)
            needed += sum_named(tasks[i]->resources, tasks[i]->n_resources, name);
        double left = (double)kinds[at].most - sum_held(m, user, account, name);
        if (needed > 0 && needed > left)
            return arena_printf(m->scratch,
                                "This needs %s:%.10g, but the limit of the %s '%s' leaves "
                                "%s:%.10g. Request less, or end other work. `mesos queue shares` "
                                "shows the limit",
                                name, needed / 1000, account != NULL ? "account" : "user",
                                account != NULL ? own->user : user, name,
                                left > 0 ? left / 1000 : 0);
    }
    return NULL;
}

const char *master_check_member_limits(const struct framework *f, const struct agent *a,
                                       Mesos__V1__TaskInfo *const *tasks, size_t count,
                                       const Mesos__V1__ExecutorInfo *executor)
{
    const struct master *m = f->master;
    const char *user = find_user(f), *why = NULL;
    if (user == NULL)
        return NULL;
    if (is_closed(a, user))
        return arena_printf(m->scratch, "The node is in a partition that is not for the user '%s'",
                            user);
    if (!is_new_executor(f, a, executor))
        executor = NULL;
    for (size_t i = 0; why == NULL && i < m->member_limits->account_count; i++)
        if (map_has(&m->member_limits->accounts[i].users, user))
            why = check_allowance(m, user, &m->member_limits->accounts[i], tasks, count, executor);
    return why != NULL ? why : check_allowance(m, user, NULL, tasks, count, executor);
}
