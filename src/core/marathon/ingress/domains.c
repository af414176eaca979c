// SPDX-License-Identifier: Apache-2.0
//
// The record of a host name also covers the names below it, down to the next record. A new name
// needs the consent of the nearest record above it, and of all records below it: browsers send a
// domain's cookies to all its names. A wildcard stands for its domain in both directions.

#include <stdlib.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/ingress/parts.h"
#include "marathon/state/asker.h"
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

// A public suffix covers nothing. Without --owned_domains, NAME covers only www.NAME, as in
// 0.5.0, and *.NAME, which matches that.
const char *domain_above(const struct marathon *m, const char *name)
{
    const char *dot = strchr(name, '.');
    if (dot == NULL)
        return NULL;
    bool is_covered = m->options.has_owned_domains
                          ? !is_public_suffix(dot + 1)
                          : text_starts_with(name, "www.") || name[0] == '*';
    return is_covered ? dot + 1 : NULL;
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
        while ((name = domain_above(c->marathon, name)) != NULL) {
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

// Returns the record that covers the names below the domain, or NULL.
static const struct host *find_cover(struct rest_call *c, const char *domain)
{
    const struct host *host = find_record(c->marathon, domain);
    return host != NULL ? host : find_record(c->marathon, arena_printf(c->arena, "*.%s", domain));
}

// Returns whether the asker may claim a name in this domain. She may use her owner's domain for her
// other owners too, but a project's only if an admin gave it, since people leave projects.
static bool consents(const struct rest_call *c, const struct host *host, const struct claim *claim)
{
    if (!c->marathon->options.has_owned_domains)
        return host_admits(host, claim);
    if (!asker_is_member(c))
        return true;
    bool is_shared = host->is_given || !owner_is_project(host->owner);
    return asker_owns(c, host->owner) && (is_shared || text_is_equal(host->owner, claim->owner));
}

static bool refuse(struct rest_call *c, const char *id, const struct claim *claim,
                   const char *relation, const struct host *other)
{
    marathon_answer_error(c->answer, 409,
                          "%s: the host name '%s' is %s '%s', which belongs to '%s'. Choose "
                          "another name, or ask an admin for: %s",
                          id, claim->host, relation, other->name, other->owner,
                          claim_tell_remedy(claim, c->arena));
    return false;
}

static bool check_new_name(struct rest_call *c, const char *id, const struct claim *claim,
                           struct map *index)
{
    const struct host *above = NULL;
    const char *name = claim->host, *domain = ingress_wildcard_domain(name);
    if (domain != NULL && is_public_suffix(domain) && asker_is_member(c)) {
        marathon_answer_error(c->answer, 409,
                              "%s: '%s' is a public suffix, so '%s' would match other people's "
                              "domains. Choose another name, or ask an admin for: %s",
                              id, domain, name, claim_tell_remedy(claim, c->arena));
        return false;
    }
    if (!c->marathon->options.has_owned_domains &&
        strchr(name, '.') != NULL) // a wildcard counts even so
        above = find_record(c->marathon, arena_printf(c->arena, "*%s", strchr(name, '.')));
    while (above == NULL && (name = domain_above(c->marathon, name)) != NULL)
        above = find_cover(c, name);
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
