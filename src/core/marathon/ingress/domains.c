// SPDX-License-Identifier: Apache-2.0
//
// The record of a host name also covers the names below it, down to the next record. A new name
// needs the consent of the nearest record above it, and of all records below it: browsers send a
// domain's cookies to all its names. A wildcard stands for its domain in both directions.

#include <stdlib.h>

#include "auth/guest.h"
#include "auth/roster.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition/maker.h"
#include "marathon/ingress/parts.h"
#include "marathon/state/asker.h"
#include "marathon/state/findings.h"
#include "model/project.h"
#include "public_suffixes.h" // made by embed_suffixes.py

static int compare_name(const void *name, const void *row)
{
    return strcmp(name, *(const char *const *)row);
}

#define IS_LISTED(name, table)                                                                     \
    (bsearch(name, table, ARRAY_COUNT(table), sizeof(*(table)), compare_name) != NULL)

// Returns whether the names below the domain belong to unrelated people, as below com or co.uk.
static bool is_public_suffix(const char *domain)
{
    const char *dot = strchr(domain, '.');
    return dot == NULL || IS_LISTED(domain, suffixes) ||
           (IS_LISTED(dot + 1, wildcard_suffixes) && !IS_LISTED(domain, exceptions));
}

// A public suffix covers nothing.
const char *domain_above(const char *name)
{
    const char *dot = strchr(name, '.');
    return dot != NULL && !is_public_suffix(dot + 1) ? dot + 1 : NULL;
}

struct below {
    const struct host *host;
    struct below *next;
};

// Fills `index`: a domain -> struct below, the records that it covers or would cover.
static void index_hosts(struct rest_call *c, struct map *index)
{
    map_put(index, "", c); // no name: it marks the index as filled
    MAP_FOREACH (&c->marathon->ingress->hosts, entry) {
        const char *name = entry->key;
        if (host_has_lapsed(c->marathon, entry->value))
            continue;
        while ((name = domain_above(name)) != NULL) {
            struct below *one = arena_zalloc(c->arena, sizeof(*one));
            *one = (struct below){entry->value, map_put(index, name, one)};
        }
    }
}

static const struct host *find_record(const struct marathon *m, const char *name)
{
    const struct host *host = map_get(&m->ingress->hosts, name);
    return host != NULL && !host_has_lapsed(m, host) ? host : NULL;
}

// Returns the nearest record that covers the name, or NULL.
static const struct host *find_cover(const struct marathon *m, const char *name)
{
    const struct host *host = NULL;
    while (host == NULL && (name = domain_above(name)) != NULL) {
        AUTO_FREE char *wildcard = mem_printf("*.%s", name);
        host = find_record(m, name) ?: find_record(m, wildcard);
    }
    return host;
}

static bool is_shared(const struct host *host)
{
    return host->is_given || !owner_is_project(host->owner);
}

// Returns whether the asker may claim a name in this domain. She may use her owner's domain for her
// other owners too, but a project's only if an admin gave it, since people leave projects.
static bool consents(const struct rest_call *c, const struct host *host, const struct claim *claim)
{
    if (!asker_is_member(c))
        return true;
    return asker_owns(c, host->owner) &&
           (is_shared(host) || text_is_equal(host->owner, claim->owner));
}

static bool refuse(struct rest_call *c, const char *id, const struct claim *claim,
                   const char *relation, const struct host *other)
{
    marathon_answer_error(c->answer, 409,
                          "%s: the host name '%s' is %s '%s', which belongs to '%s'. Choose "
                          "another name, or ask an admin for: %s",
                          id, claim->host, relation, other->name, owner_display_name(other->owner),
                          claim_tell_remedy(claim, c->arena));
    return false;
}

static bool check_new_name(struct rest_call *c, const char *id, const struct claim *claim,
                           struct map *index)
{
    const struct host *above = find_cover(c->marathon, claim->host);
    const char *name = claim->host, *domain = ingress_wildcard_domain(name);
    if (domain != NULL && is_public_suffix(domain) && asker_is_member(c)) {
        marathon_answer_error(c->answer, 409,
                              "%s: '%s' is a public suffix, so '%s' would match other people's "
                              "domains. Choose another name, or ask an admin for: %s",
                              id, domain, name, claim_tell_remedy(claim, c->arena));
        return false;
    }
    if (above != NULL && !consents(c, above, claim))
        return refuse(c, id, claim, "below", above);
    if (index->count == 0)
        index_hosts(c, index);
    domain = domain != NULL ? domain : claim->host;
    for (const struct below *one = map_get(index, domain); one != NULL; one = one->next)
        if (!consents(c, one->host, claim))
            return refuse(c, id, claim, "above", one->host);
    return true;
}

bool ingress_check_domains(struct rest_call *c, const Marathon__App *definition, struct map *index)
{
    const struct claim *one = claims_read(c->marathon, definition, c->arena);
    for (; one != NULL; one = one->next)
        if (find_record(c->marathon, one->host) == NULL &&
            !check_new_name(c, definition->id, one, index))
            return false;
    return true;
}

// Whether some member acts for both owners, and so could have claimed the name.
static bool have_common_member(const struct roster *roster, const char *owner, const char *other)
{
    WIRE_FOREACH (roster_message(roster), accounts, account) {
        struct standing standing = roster_find_standing(roster, account->name);
        if (standing.rank == RANK_MEMBER && standing_acts_for(standing, owner) &&
            standing_acts_for(standing, other))
            return true;
    }
    return false;
}

void domains_report_host(struct findings *f, const struct host *host)
{
    const struct roster *roster = f->marathon->options.roster;
    bool is_of_members = false;
    if (roster == NULL || host->is_given)
        return;
    MAP_FOREACH (&host->apps, entry)
        is_of_members |= definition_is_of_members(((struct app *)entry->value)->current.definition);
    const struct host *above = is_of_members ? find_cover(f->marathon, host->name) : NULL;
    if (above == NULL || strcmp(above->owner, host->owner) == 0)
        return;
    f->looks -= (int64_t)roster_message(roster)->n_accounts;
    if (!is_shared(above) || !have_common_member(roster, host->owner, above->owner))
        findings_raise(f, &(struct trouble){TROUBLE_HOST_IN_OTHER_DOMAIN, host->name,
                                            .user = host->owner,
                                            .values = {host->owner, above->name, above->owner}});
}

void domains_warn_of_others(struct rest_call *c, const char *name, const char *owner)
{
    struct map index = MAP_INIT;
    const struct host *example = NULL;
    size_t count = 0;
    index_hosts(c, &index);
    for (const struct below *one = map_get(&index, name); one != NULL; one = one->next) {
        if (strcmp(one->host->owner, owner) == 0)
            continue;
        example = one->host;
        count++;
    }
    map_free(&index);
    if (example != NULL)
        rest_warn(c,
                  "Other owners keep %zu of the names below %s, such as %s of '%s'. `mesos ingress "
                  "list` shows them",
                  count, name, example->name, example->owner);
}
