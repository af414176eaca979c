// SPDX-License-Identifier: Apache-2.0
//
// Checks the host names of a change against the records, the unchanged apps, and each other.

#include "auth/guest.h"
#include "base/text.h"
#include "marathon/ingress/parts.h"
#include "marathon/state/owner_limits.h"
#include "model/project.h"

struct review {
    struct marathon *marathon;
    struct arena *arena;
    struct marathon_answer *answer;
    struct map granted; // host name -> struct granted: the claims that will stand after the change
    struct map added;   // the host names that have no record yet, as keys
    const char *owner;  // whose records were counted last; NULL: nobody's
    int64_t held;       // their number
};

struct granted {
    const char *app_id;
    const struct claim *claim;
    struct granted *next;
};

static void note(struct review *r, const char *app_id, const struct claim *claim)
{
    struct granted *granted = arena_zalloc(r->arena, sizeof(*granted));
    *granted = (struct granted){app_id, claim, map_put(&r->granted, claim->host, granted)};
}

static void note_unchanged(struct review *r, const struct host *host, const struct map *next)
{
    MAP_FOREACH (&host->apps, entry) {
        const struct app *app = entry->value;
        if (map_has(next, app->id))
            continue;
        const struct claim *one = claims_read(r->marathon, app->current.definition, r->arena);
        for (; one != NULL; one = one->next)
            if (strcmp(one->host, host->name) == 0)
                note(r, app->id, one);
    }
}

static bool refuse_owner(struct review *r, const char *id, const struct claim *claim,
                         const char *owner)
{
    const char *advice =
        owner_is_project(owner) && !user_is_guest(owner)
            ? arena_printf(
                  r->arena,
                  "To deploy for that project, add --project=%s. Otherwise choose another name",
                  project_from_owner(owner))
            : arena_printf(r->arena, "Choose another name, or ask an admin for: %s",
                           claim_tell_remedy(claim, r->arena));
    marathon_answer_error(r->answer, 409, "%s: the host name '%s' belongs to '%s'. %s", id,
                          claim->host, owner_display_name(owner), advice);
    return false;
}

static bool check_count(struct review *r, const struct claim *claim)
{
    if (!text_is_equal(r->owner, claim->owner)) {
        r->owner = claim->owner;
        r->held = 0;
        MAP_FOREACH (&r->marathon->ingress->hosts, entry) {
            const struct host *host = entry->value;
            r->held += host->is_exclusive && strcmp(host->owner, claim->owner) == 0;
        }
    }
    map_put(&r->added, claim->host, r);
    return owner_limit_check(r->marathon, LIMIT_HOST_NAMES, claim->owner, r->held,
                             r->held + (int64_t)r->added.count, r->answer);
}

static bool check_rivals(struct review *r, const char *id, const struct claim *claim)
{
    for (struct granted *one = map_get(&r->granted, claim->host); one != NULL; one = one->next) {
        const struct claim *other = one->claim;
        if (strcmp(other->owner, claim->owner) != 0 && !(other->is_label && claim->is_label))
            return refuse_owner(r, id, claim, other->owner);
        if (other->route == NULL || claim->route == NULL ||
            strcmp(other->route->path, claim->route->path) != 0)
            continue;
        marathon_answer_error(r->answer, 409,
                              "%s: '%s%s' leads to the app '%s'. Choose another host or path", id,
                              claim->host, claim->route->path, one->app_id);
        return false;
    }
    note(r, id, claim);
    return true;
}

static bool check_claim(struct review *r, const char *id, const struct claim *claim,
                        const struct map *next)
{
    const struct host *host = map_get(&r->marathon->ingress->hosts, claim->host);
    if (host == NULL || host_has_lapsed(r->marathon, host))
        return (claim->is_label || check_count(r, claim)) && check_rivals(r, id, claim);
    if (!host_admits(host, claim))
        return refuse_owner(r, id, claim, host->owner);
    if (!map_has(&r->granted, host->name))
        note_unchanged(r, host, next);
    return check_rivals(r, id, claim);
}

bool ingress_check_claims(struct marathon *m, const struct map *next,
                          struct marathon_answer *answer)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct review r = {.marathon = m, .arena = arena, .answer = answer};
    bool is_good = true;
    MAP_FOREACH (next, entry) {
        const struct claim *one = entry->value != NULL ? claims_read(m, entry->value, arena) : NULL;
        for (; one != NULL && is_good; one = one->next)
            is_good = check_claim(&r, entry->key, one, next);
    }
    map_free(&r.granted);
    map_free(&r.added);
    return is_good;
}
