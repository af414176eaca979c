// SPDX-License-Identifier: Apache-2.0
//
// The balancers say which certificates are due. One of them orders each, with the cluster's ACME
// account, and all of them answer the challenge.

#include "base/log.h"
#include "marathon/ingress/parts.h"

// The first retry delay. It makes five tries in an hour, Let's Encrypt's limit for one name.
#define RETRY_FIRST_MS (2 * MINUTE_MS)
#define RETRY_MAX_MS (6 * HOUR_MS)
// Let's Encrypt allows an account one order in 36 seconds. Failing names may take half of those.
#define REPEAT_PAUSE_NS (72 * NS_PER_S)

enum { PEM_SIZE_MAX = 64 * 1024 };

static void replace(char **slot, const char *text)
{
    mem_free(*slot);
    *slot = mem_strdup(text);
}

static int64_t find_backoff_ms(int64_t failure_count)
{
    int64_t delay = RETRY_FIRST_MS;
    for (int64_t i = 1; i < failure_count && delay < RETRY_MAX_MS; i++)
        delay *= 2;
    return delay < RETRY_MAX_MS ? delay : RETRY_MAX_MS;
}

void orders_take_outcome(struct marathon *m, const struct json_tree *outcome)
{
    struct host *host = map_get(&m->ingress->hosts, json_tree_text(outcome, "host"));
    const char *pem = doc_filled(json_tree_text(outcome, "pem"));
    int64_t now = marathon_now_ms(m);
    if (host == NULL)
        return;
    mem_free(TAKE_PTR(host->failure));
    if (pem != NULL && strlen(pem) <= PEM_SIZE_MAX) {
        log_info("The ingress has a new certificate for %s", host->name);
        replace(&host->pem, pem);
        replace(&host->issuer, json_tree_text(outcome, "issuer"));
        host->issued_at = now;
        host->is_forced = false;
        host->failure_count = 0;
        host->retry_at = now + RETRY_FIRST_MS; // a balancer with a wrong clock finds it due again
    } else {
        host->failure = mem_printf("%.1000s", pem != NULL ? "the certificate is too large"
                                                          : json_tree_text(outcome, "error"));
        host->retry_at = now + find_backoff_ms(++host->failure_count);
    }
    host_keep(m, host);
}

// Whether the next order only tries again for a name's first certificate, and nobody has asked.
static bool is_repeat(const struct host *host)
{
    return host->failure != NULL && host->pem == NULL;
}

// The CA may ask any balancer, so each must be ready for the challenge.
static bool is_due(const struct marathon *m, const struct host *host)
{
    int64_t wait = host->retry_at - marathon_now_ms(m);
    if (host->apps.count == 0 || (wait > 0 && wait <= RETRY_MAX_MS))
        return false;
    if (is_repeat(host) && m->now.mono < m->ingress->next_repeat_at)
        return false;
    bool is_wanted = host->is_forced;
    MAP_FOREACH (&m->ingress->balancers, entry) {
        const struct balancer *b = entry->value;
        const struct json_tree *told = map_get(&b->hosts, host->name);
        if (!b->can_order)
            continue;
        if (told == NULL || !json_tree_is_true(told, "acme") ||
            json_tree_integer(told, "issuedAt") != host->issued_at ||
            strcmp(b->ordering, host->name) == 0)
            return false;
        is_wanted |= json_tree_is_true(told, "due");
    }
    return is_wanted;
}

// Names that keep failing must not delay the others, nor new names a renewal.
static int64_t find_rank(const struct host *host)
{
    return 2 * host->failure_count + (host->pem == NULL);
}

const struct host *orders_take_next(struct marathon *m)
{
    const struct host *next = NULL;
    MAP_FOREACH (&m->ingress->hosts, entry)
        if (is_due(m, entry->value) && (next == NULL || find_rank(entry->value) < find_rank(next)))
            next = entry->value;
    if (next != NULL && is_repeat(next))
        m->ingress->next_repeat_at = m->now.mono + REPEAT_PAUSE_NS;
    return next;
}

// ---- the account ----

static char *write_account(const struct marathon *m, const char *id)
{
    (void)id;
    return mem_strdup(m->ingress->account_key);
}

static int read_account(struct marathon *m, const struct stored_record *record, struct error *)
{
    mem_free(m->ingress->account_key);
    m->ingress->account_key = mem_strndup(record->bytes, record->size);
    return 0;
}

const struct stored_kind stored_ingress_account = {
    .prefix = "ingress-account",
    .id = STORED_ALONE,
    .is_text = true,
    .write = write_account,
    .read = read_account,
};
