// SPDX-License-Identifier: Apache-2.0
//
// Users' own frameworks. The master's list of agents tells what they hold, which counts in their
// users' shares. In a secure cluster, the service tells the master in turn what limits and
// partitions leave to them (master/member_limits.h). Both are some seconds late.

#include "marathon/agents/nodes.h"
#include "marathon/agents/partitions.h"
#include "marathon/batch/queue/accounts.h"
#include "marathon/instances/holding.h"

#define TELL_NS NS_PER_S        // the least time between two messages about changed use
#define WATCH_NS (5 * NS_PER_S) // between two lists, while there are rules or such frameworks
#define IDLE_NS (60 * NS_PER_S) // otherwise, in a secure cluster

typedef Mesos__V1__Scheduler__Call__MemberLimits limits_message;
typedef Mesos__V1__Scheduler__Call__MemberLimits__Allowance allowance_message;
typedef Mesos__V1__Scheduler__Call__MemberLimits__Account account_message;
typedef Mesos__V1__Scheduler__Call__MemberLimits__Restriction restriction_message;

// ---- counting ----

static void count_holdings(struct marathon *m)
{
    struct order *order = order_of(m);
    struct map found = MAP_INIT;
    size_t count;
    struct node_user *users = nodes_framework_users(m, &count);
    for (size_t i = 0; i < count; i++) {
        if (!holding_counts_user(m, users[i].name))
            continue;
        map_put(&found, users[i].name, &users[i]);
        share_set_frameworks(m, share_get(m, users[i].name), users[i].held);
    }
    if (order->frameworks.exist)
        LIST_FOREACH (&order->active, struct share, in_active, share)
            if (!map_has(&found, share->name))
                share_set_frameworks(m, share, (struct amounts){0});
    order->frameworks.exist = found.count > 0;
    map_free(&found);
}

// ---- telling the master ----

// The allowance includes what the frameworks hold, since the master counts that itself. Returns
// NULL if nothing is limited.
static allowance_message *make_allowance(const char *name, struct amounts left,
                                         struct amounts by_frameworks, struct arena *arena)
{
    allowance_message *one =
        WIRE_NEW(arena, allowance_message, mesos__v1__scheduler__call__member_limits__allowance);
    const int64_t *held = by_frameworks.of;
    one->user = TEXT(name);
    if (left.of[ROOM_CPUS] != INT64_MAX)
        WIRE_SET(one, cpus, amount_bound(left.of[ROOM_CPUS] + held[ROOM_CPUS]));
    if (left.of[ROOM_MEM] != INT64_MAX)
        WIRE_SET(one, mem, amount_bound(left.of[ROOM_MEM] + held[ROOM_MEM]));
    if (left.of[ROOM_GPUS] != INT64_MAX)
        WIRE_SET(one, gpus, amount_bound(left.of[ROOM_GPUS] + held[ROOM_GPUS]));
    return one->has_cpus || one->has_mem || one->has_gpus ? one : NULL;
}

static void add_allowance(const struct marathon *m, const struct share *share,
                          limits_message *limits, struct arena *arena)
{
    allowance_message *one = make_allowance(share->name, shares_find_allowance(m, share->name),
                                            share->by_frameworks, arena);
    if (one != NULL)
        WIRE_PUSH(limits, allowances, one);
}

static void add_account(const struct marathon *m, struct account *account, limits_message *limits,
                        struct arena *arena)
{
    account_message *one =
        WIRE_NEW(arena, account_message, mesos__v1__scheduler__call__member_limits__account);
    struct amounts left = {{INT64_MAX, INT64_MAX, INT64_MAX, INT64_MAX}}, by_frameworks = {0};
    WIRE_RESERVE(arena, one, users, account->user_count);
    for (size_t i = 0; i < account->user_count; i++) {
        const struct share *user = account->users[i];
        by_frameworks = amounts_sum(by_frameworks, user->by_frameworks);
        if (holding_counts_user(m, user->name))
            WIRE_PUSH(one, users, TEXT(user->name));
    }
    account_lower_allowance(order_of(m), account, &left);
    one->allowance = make_allowance(account->name, left, by_frameworks, arena);
    if (one->allowance != NULL && one->n_users > 0)
        WIRE_PUSH(limits, accounts, one);
}

static void add_restriction(const struct marathon *m, const struct partition *partition,
                            limits_message *limits, struct arena *arena)
{
    restriction_message *one = WIRE_NEW(arena, restriction_message,
                                        mesos__v1__scheduler__call__member_limits__restriction);
    WIRE_RESERVE(arena, one, users, partition->users.count);
    MAP_FOREACH (&partition->users, entry)
        WIRE_PUSH(one, users, TEXT(entry->key));
    WIRE_RESERVE(arena, one, agent_ids, nodes_all(m)->count);
    MAP_FOREACH (nodes_all(m), entry) {
        const struct partition_node node = partition_node_of(entry->value);
        if (partitions_have(m, partition->name, &node) && !partitions_open_to(m, NULL, &node))
            WIRE_PUSH(one, agent_ids, TEXT(entry->key));
    }
    WIRE_PUSH(limits, restrictions, one);
}

static void tell_master(struct marathon *m)
{
    struct order *order = order_of(m);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    limits_message *limits =
        WIRE_NEW(arena, limits_message, mesos__v1__scheduler__call__member_limits);
    shares_review(m);
    WIRE_RESERVE(arena, limits, allowances, order->shares.count);
    MAP_FOREACH (&order->shares, entry) {
        const struct share *share = entry->value;
        if (share_has_terms(share) || share_holds_some(share) || share->has_limits)
            add_allowance(m, share, limits, arena);
    }
    WIRE_RESERVE(arena, limits, accounts, order->accounts.count);
    MAP_FOREACH (&order->accounts, entry)
        add_account(m, entry->value, limits, arena);
    WIRE_RESERVE(arena, limits, restrictions, partitions_defined(m)->count);
    MAP_FOREACH (partitions_defined(m), entry)
        if (((const struct partition *)entry->value)->users.count > 0)
            add_restriction(m, entry->value, limits, arena);
    bool had_rules = order->frameworks.have_rules;
    order->frameworks.have_rules =
        limits->n_allowances + limits->n_accounts + limits->n_restrictions > 0;
    if (!had_rules && !order->frameworks.have_rules)
        return;
    Mesos__V1__Scheduler__Call__Request request = MESOS__V1__SCHEDULER__CALL__REQUEST__INIT;
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    request.member_limits = limits;
    call.request = &request;
    marathon_call(m, &call, MESOS__V1__SCHEDULER__CALL__TYPE__REQUEST);
}

// ---- a step ----

static void wake_by(struct marathon *m, int64_t deadline)
{
    struct timer *timer = &order_of(m)->frameworks.timer;
    timer->run = timer_only_wakes; // each step follows the frameworks
    if (!timer_is_set(timer) || deadline < timer->deadline)
        timer_set(&m->timers, timer, deadline);
}

void frameworks_count(struct marathon *m)
{
    struct user_frameworks *all = &order_of(m)->frameworks;
    if (all->list_count == nodes_count_lists(m))
        return;
    all->list_count = nodes_count_lists(m);
    all->is_stale = true; // this also repeats a message that was lost
    count_holdings(m);
}

void frameworks_note_subscribed(struct marathon *m)
{
    order_of(m)->frameworks.told_version = 0;
}

void frameworks_follow(struct marathon *m)
{
    struct order *order = order_of(m);
    struct user_frameworks *all = &order->frameworks;
    bool is_secure = m->options.roster != NULL;
    if (!m->is_subscribed || (!is_secure && !all->exist))
        return;
    bool is_new = all->told_version != order->settings_version + 1;
    bool is_stale = all->is_stale && all->have_rules;
    if (is_secure && (is_new || (is_stale && m->now.mono >= all->told_at + TELL_NS))) {
        tell_master(m);
        all->told_version = order->settings_version + 1;
        all->told_at = m->now.mono;
        all->is_stale = false;
    } else if (is_stale) {
        wake_by(m, all->told_at + TELL_NS);
    }
    int64_t period_ns = all->exist || all->have_rules ? WATCH_NS : IDLE_NS;
    if (m->now.mono >= all->renewed_at + period_ns) {
        all->renewed_at = m->now.mono;
        nodes_renew(m);
    }
    wake_by(m, all->renewed_at + period_ns);
}
