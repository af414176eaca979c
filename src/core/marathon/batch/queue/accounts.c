// SPDX-License-Identifier: Apache-2.0
//
//   queue-account/NAME  {"weight", "users", "maxCpus", "maxMem", "maxGpus", "maxRunning"}

#include "marathon/batch/queue/accounts.h"

#include <errno.h>

#include "marathon/batch/queue/groups.h"
#include "marathon/batch/queue/round.h"

// The accounts of a share.
#define ACCOUNTS_FOREACH(share, at)                                                                \
    for (struct account *const *at = (share)->accounts;                                            \
         at != NULL && at < (share)->accounts + (share)->account_count; at++)

// ---- definitions ----

static void unlink_users(struct account *account)
{
    for (size_t i = 0; i < account->user_count; i++) {
        account->users[i]->account_count = 0;
        mem_free(TAKE_PTR(account->users[i]->accounts));
    }
    account->user_count = 0;
}

static void free_account(struct order *order, struct account *account)
{
    unlink_users(account);
    map_remove(&order->accounts, account->name);
    map_free(&account->listed);
    mem_free(account->users);
    arena_free(account->arena);
}

void accounts_free(struct order *order)
{
    MAP_FOREACH (&order->accounts, entry)
        free_account(order, entry->value);
    map_free(&order->accounts);
}

static struct terms read_limits(const Marathon__QueueAccount *given)
{
    Marathon__QueueUser limits = MARATHON__QUEUE_USER__INIT;
    limits.has_max_cpus = given->has_max_cpus, limits.max_cpus = given->max_cpus;
    limits.has_max_mem = given->has_max_mem, limits.max_mem = given->max_mem;
    limits.has_max_gpus = given->has_max_gpus, limits.max_gpus = given->max_gpus;
    limits.has_max_running = given->has_max_running, limits.max_running = given->max_running;
    return terms_read(&limits);
}

void account_define(struct marathon *m, const char *name, const Marathon__QueueAccount *given)
{
    struct order *order = order_of(m);
    struct account *account = map_get(&order->accounts, name);
    if (account != NULL)
        free_account(order, account);
    marathon_keep(m, &stored_account, name);
    if (given == NULL)
        return;
    struct arena *arena = arena_new(0, 0);
    account = arena_zalloc(arena, sizeof(*account));
    account->arena = arena;
    account->name = arena_strdup(arena, name);
    Marathon__QueueAccount *copy = WIRE_COPY(arena, Marathon__QueueAccount, given);
    size_t kept = 0;
    WIRE_FOREACH (copy, users, user)
        if (map_put(&account->listed, user, account) == NULL)
            copy->users[kept++] = user;
    copy->n_users = kept;
    account->given = copy;
    account->weight = given->weight > 0 ? given->weight : 1;
    account->terms = read_limits(given);
    map_add_borrowed(&order->accounts, account->name, account);
}

static void link_user(struct account *account, struct share *share)
{
    account->users[account->user_count++] = share;
    share->accounts =
        mem_realloc_array(share->accounts, share->account_count + 1, sizeof(struct account *));
    share->accounts[share->account_count++] = account;
}

void accounts_link_users(struct order *order)
{
    MAP_FOREACH (&order->accounts, entry)
        unlink_users(entry->value);
    MAP_FOREACH (&order->accounts, entry) {
        struct account *account = entry->value;
        account->users =
            mem_realloc_array(account->users, account->listed.count + 1, sizeof(struct share *));
        MAP_FOREACH (&account->listed, user)
            if (user->key[0] != GROUP_MARK)
                link_user(account, share_get(order->marathon, user->key));
    }
    order->holdings_version++;
}

bool account_lists(const struct account *account, const char *user)
{
    return map_has(&account->listed, user);
}

const char *queue_find_account(const struct marathon *m, const char *user)
{
    const struct share *share = map_get(&order_of(m)->shares, user);
    const char *first = NULL;
    if (share == NULL)
        return NULL;
    ACCOUNTS_FOREACH (share, at)
        if (first == NULL || strcmp((*at)->name, first) < 0)
            first = (*at)->name;
    return first;
}

const char *account_of_run(const struct run *run)
{
    return run->account != NULL ? run->account : queue_find_account(run->marathon, run->user);
}

const char *account_warn_unknown(const struct run *run, struct arena *arena)
{
    const struct order *order = order_of(run->marathon);
    const struct share *share = map_get(&order->shares, run->user);
    if (run->account == NULL || map_has(&order->accounts, run->account) || share == NULL ||
        share->account_count == 0)
        return NULL;
    return arena_printf(arena,
                        "There is no account '%.100s'. The job's usage is recorded under that "
                        "name, and not under your account '%s'",
                        run->account, share->accounts[0]->name);
}

// ---- limits ----

static bool has_limits(const struct account *account)
{
    for (size_t i = 0; i < LIMITS; i++)
        if (account->terms.most[i] >= 0)
            return true;
    return false;
}

static void count_holdings(const struct order *order, struct account *account)
{
    if (account->holdings_version == order->holdings_version)
        return;
    account->holdings_version = order->holdings_version;
    account->held = (struct amounts){0};
    account->running_count = 0;
    for (size_t i = 0; i < account->user_count; i++) {
        const struct share *user = account->users[i];
        account->held = amounts_sum(account->held, amounts_sum(user->running, user->kept));
        account->running_count += user->running_count;
    }
}

void accounts_lower_terms(const struct share *share, struct terms *terms)
{
    ACCOUNTS_FOREACH (share, at)
        for (size_t i = 0; i < LIMITS; i++)
            if ((*at)->terms.most[i] >= 0 &&
                (terms->most[i] < 0 || (*at)->terms.most[i] < terms->most[i]))
                terms->most[i] = (*at)->terms.most[i];
}

void account_lower_allowance(const struct order *order, struct account *account,
                             struct amounts *left)
{
    if (!has_limits(account))
        return;
    count_holdings(order, account);
    terms_lower_allowance(&account->terms, &account->held, left);
}

void accounts_lower_allowance(const struct share *share, struct amounts *left)
{
    ACCOUNTS_FOREACH (share, at)
        account_lower_allowance(share->order, *at, left);
}

const struct account *accounts_find_excess(const struct share *share, const struct want *before,
                                           const struct want *want, unsigned *excess)
{
    const struct account *first = NULL;
    ACCOUNTS_FOREACH (share, at) {
        if (!has_limits(*at))
            continue;
        count_holdings(share->order, *at);
        struct amounts held = (*at)->held;
        if (before != NULL)
            amounts_change(&held, &before->size, before->nodes);
        unsigned own =
            terms_find_excess(&(*at)->terms, &held, (*at)->running_count + (before != NULL), want);
        first = first == NULL && own != 0 ? *at : first;
        *excess |= own;
    }
    return first;
}

const struct account *accounts_find_too_small(const struct share *share, const struct want *want,
                                              unsigned *ret_excess)
{
    ACCOUNTS_FOREACH (share, at) {
        *ret_excess = terms_find_excess(&(*at)->terms, &(struct amounts){0}, 0, want);
        if (*ret_excess != 0)
            return *at;
    }
    return NULL;
}

// Only the end of jobs can be waited for. Apps and frameworks may never end.
static bool allows_later(const struct account *account, const struct want *want)
{
    struct amounts lasting = {0};
    for (size_t i = 0; i < account->user_count; i++) {
        const struct share *user = account->users[i];
        lasting = amounts_sum(amounts_sum(lasting, user->kept),
                              amounts_sum(user->by_apps, user->by_frameworks));
    }
    return terms_find_excess(&account->terms, &lasting, 0, want) == 0;
}

bool accounts_bar(struct line *line)
{
    const struct order *order = line->share->order;
    unsigned harmless = line->want.size.of[ROOM_GPUS] == 0 ? 1U << LIMIT_GPUS : 0;
    bool is_barred = false;
    ACCOUNTS_FOREACH (line->share, at) {
        struct account *account = *at;
        if (!has_limits(account))
            continue;
        if (account->round != order->round)
            account->lacks = 0;
        account->round = order->round;
        count_holdings(order, account);
        unsigned excess =
            terms_find_excess(&account->terms, &account->held, account->running_count, &line->want);
        is_barred |= (account->lacks & ~harmless) != 0;
        if ((excess & ~account->lacks) != 0 && !share_is_at_own_limit(line->share, &line->want) &&
            allows_later(account, &line->want) && line_find_fit(line) == FIT_IN_TIME)
            account->lacks |= excess;
    }
    return is_barred;
}

// ---- as JSON ----

static void put_settings(const struct account *account, struct json_writer *w)
{
    JSON_KEY_DOUBLE(w, "weight", account->weight);
    doc_put_texts(w, "users", account->given->users, account->given->n_users);
    terms_put_limits(&account->terms, w);
}

void account_put(const struct account *account, struct json_writer *w)
{
    put_settings(account, w);
    user_list_put_members(&account->listed, w);
}

static char *write_account(const struct marathon *m, const char *id)
{
    const struct account *account = map_get(&order_of(m)->accounts, id);
    if (account == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    put_settings(account, &w);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_account(struct marathon *m, const struct stored_record *record, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__QueueAccount *given = shape_load(arena, &shape_queue_account, record->json);
    if (given == NULL)
        return error_set(err, -EBADMSG, "it is damaged");
    account_define(m, record->id, given);
    return 0;
}

const struct stored_kind stored_account = {
    .prefix = "queue-account",
    .id = STORED_BY_NAME,
    .write = write_account,
    .read = read_account,
};
