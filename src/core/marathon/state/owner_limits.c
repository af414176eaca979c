// SPDX-License-Identifier: Apache-2.0
//
// To add a limit: a name in owner_limits.h, a row here, and the count in its directory.
// tests/system/test_bounds.py writes the rows into docs/reference/limits.md.

#include "marathon/state/owner_limits.h"

#include <errno.h>

#define STANDARD "standard"
#define NONE "none"
#define MB (INT64_C(1) << 20)

static const struct row {
    const char *name; // in the setting
    int64_t standard;
    const char *what;   // follows the amount in a refusal
    const char *advice; // how to have less
    bool is_size;       // the amounts are bytes
    // Set for a limit that is older than the setting, and so holds without the word "standard".
    int old_status; // of its refusal
} rows[LIMIT_COUNT] = {
    [LIMIT_APPS] = {"apps", 300, "apps", .advice = "Delete some"},
    [LIMIT_GROUPS] = {"groups", 500, "groups", .advice = "Delete empty groups"},
    [LIMIT_INSTANCES] = {"instances", 10000, "instances", .advice = "Scale apps down"},
    [LIMIT_DEFINITIONS] = {"definitions", 1 * MB, "bytes in definitions of apps and groups",
                           "Move large values into secrets or images", .is_size = true},
    [LIMIT_HISTORY] = {"history", 16 * MB, "bytes in earlier versions", .is_size = true},
    [LIMIT_ROUTES] = {"routes", 1000, "routes", .advice = "Remove some"},
    [LIMIT_CLUSTER_ROUTES] = {"cluster_routes", 10000, "routes together with all other owners",
                              .advice = "Remove some"},
    [LIMIT_HOST_NAMES] = {"host_names", 1000, "host names",
                          "Give unused names up with `mesos ingress free`", .old_status = 409},
    [LIMIT_PUBLISHED_PORTS] = {"published_ports", 100, "published ports",
                               "Remove ports that only other services use", .old_status = 422},
    [LIMIT_SERVICE_PORTS] = {"service_ports", 1000, "service ports",
                             .advice = "Give apps that need no port \"portDefinitions\": []"},
    [LIMIT_NETWORKS] = {"networks", 500, "private networks", .advice = "Remove some"},
    [LIMIT_VOLUMES] = {"volumes", 1000, "volumes and copies", "Remove some", .old_status = 409},
    [LIMIT_MOUNTED_VOLUMES] = {"mounted_volumes", 1000, "volumes named in definitions",
                               .advice = "Remove some"},
    [LIMIT_CRON_JOBS] = {"cron_jobs", 500, "cron jobs", .advice = "Remove some"},
    [LIMIT_CRON_DEFINITIONS] = {"cron_definitions", 2 * MB, "bytes in definitions of cron jobs",
                                "Move large values into secrets or images", .is_size = true},
    [LIMIT_CRON_RUNS] = {"cron_runs", 1000, "active runs of cron jobs", .advice = "Stop some"},
    [LIMIT_CRON_RUN_DEFINITIONS] = {"cron_run_definitions", 16 * MB,
                                    "bytes in active runs of cron jobs", "Stop some",
                                    .is_size = true},
};

// ---- the setting ----

static int parse_amount(const struct row *row, const char *text, int64_t *ret_amount)
{
    uint64_t amount = LIMIT_NONE;
    int r = 0;
    if (strcmp(text, "unlimited") != 0)
        r = row->is_size ? text_parse_bytes(text, &amount, NULL)
                         : text_parse_u64(text, &amount, NULL);
    if (r < 0 || amount > LIMIT_NONE)
        return -EINVAL;
    *ret_amount = (int64_t)amount;
    return 0;
}

// Parses "NAME=AMOUNT" into `given`, which has an amount for each kind.
static int parse_item(char *item, int64_t *given, struct error *err)
{
    const char *name = strsep(&item, "=");
    size_t kind = 0;
    while (kind < LIMIT_COUNT && strcmp(rows[kind].name, name) != 0)
        kind++;
    if (kind == LIMIT_COUNT)
        return error_set(err, -EINVAL,
                         "Flag 'owner_limits' has no limit '%.60s'. Give it like " STANDARD
                         ",routes=2000; docs/reference/limits.md lists the names",
                         name);
    if (given[kind] >= 0)
        return error_set(err, -EINVAL, "Flag 'owner_limits' has '%s' twice", name);
    if (item == NULL || parse_amount(&rows[kind], item, &given[kind]) < 0)
        return error_set(err, -EINVAL, "Flag 'owner_limits' needs %s=%s, or %s=unlimited", name,
                         rows[kind].is_size ? "SIZE such as 8MB" : "NUMBER", name);
    return 0;
}

int owner_limits_parse(const char *text, struct owner_limits *ret_limits, struct error *err)
{
    AUTO_FREE char *copy = mem_strdup(text);
    struct owner_limits limits = {0};
    for (size_t kind = 0; kind < LIMIT_COUNT; kind++)
        limits.most[kind] = -1;
    bool has_base = false;
    for (char *rest = copy, *item; (item = strsep(&rest, ", ")) != NULL;) {
        limits.is_standard |= strcmp(item, STANDARD) == 0;
        if (strcmp(item, STANDARD) == 0 || strcmp(item, NONE) == 0)
            has_base = true;
        else if (item[0] != '\0' && parse_item(item, limits.most, err) < 0)
            return -EINVAL;
    }
    if (!has_base)
        return error_set(err, -EINVAL,
                         "Begin it with '" STANDARD ",' to keep the other limits, or with '" NONE
                         ",' to lift them");
    for (size_t kind = 0; kind < LIMIT_COUNT; kind++)
        if (limits.most[kind] < 0)
            limits.most[kind] =
                limits.is_standard || rows[kind].old_status != 0 ? rows[kind].standard : LIMIT_NONE;
    *ret_limits = limits;
    return 0;
}

// Appends the present setting, with a place for a new amount of that row.
static void put_setting(const struct marathon *m, const struct row *row, struct buf *out)
{
    AUTO_FREE char *copy = mem_strdup(m->options.owner_limits);
    for (char *rest = copy, *item; (item = strsep(&rest, ", ")) != NULL;)
        if (item[0] != '\0' &&
            !(text_starts_with(item, row->name) && item[strlen(row->name)] == '='))
            buf_printf(out, "%s,", item);
    buf_printf(out, "%s=%s", row->name, row->is_size ? "SIZE" : "NUMBER");
}

// ---- refusals ----

const char *owner_limit_judge(const struct marathon *m, enum owner_limit kind, const char *owner,
                              int64_t before, int64_t after, struct arena *arena)
{
    const struct row *row = &rows[kind];
    if (after <= m->limits->most[kind] || after <= before)
        return NULL;
    AUTO_BUF struct buf setting = BUF_INIT;
    put_setting(m, row, &setting);
    return arena_printf(
        arena,
        "'%s' would have %lld %s, and may have %lld. %s, or ask an admin for %sowner_limits=%s",
        owner, (long long)after, row->what, (long long)m->limits->most[kind], row->advice,
        m->options.roster != NULL ? "this: mesos cluster set " : "the flag --", setting.data);
}

bool owner_limit_check(const struct marathon *m, enum owner_limit kind, const char *owner,
                       int64_t before, int64_t after, struct marathon_answer *answer)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *why = owner_limit_judge(m, kind, owner, before, after, arena);
    if (why != NULL)
        marathon_answer_error(answer, rows[kind].old_status != 0 ? rows[kind].old_status : 403,
                              "%s", why);
    return why == NULL;
}

// ---- tallies ----

void owner_tally_free(struct owner_tally *tally)
{
    map_free(&tally->networks);
    map_free(&tally->volumes);
}

void owner_tally_names(struct owner_tally *tally, const Marathon__Container *container,
                       Marathon__Volume *const *volumes, size_t volume_count)
{
    WIRE_FOREACH (container, private_networks, one)
        tally->of[LIMIT_NETWORKS] += map_put(&tally->networks, one->name, tally) == NULL;
    for (size_t at = 0; at < volume_count; at++)
        if (volumes[at]->volume != NULL)
            tally->of[LIMIT_MOUNTED_VOLUMES] +=
                map_put(&tally->volumes, volumes[at]->volume, tally) == NULL;
}

bool owner_tally_check(const struct marathon *m, const char *owner,
                       const struct owner_tally *before, const struct owner_tally *after,
                       struct marathon_answer *answer)
{
    for (enum owner_limit kind = 0; kind < LIMIT_COUNT; kind++)
        if (!owner_limit_check(m, kind, owner, before->of[kind], after->of[kind], answer))
            return false;
    return true;
}
