// SPDX-License-Identifier: Apache-2.0

#include "marathon/apps/neighbours.h"

#include <math.h>
#include <string.h>

#include "base/log.h"
#include "marathon/apps/census.h"
#include "marathon/instances/queue.h"

#define PATIENCE_NS (5 * NS_PER_S) // for the offer of a free agent

// ---- counting ----

// Returns the agent's value of an attribute, or NULL. An instance has the values for the
// constraints of its own definition. `parsed` caches those definitions by their version's text.
static const char *find_attribute(const struct instance *i, const char *field, struct map *parsed,
                                  struct arena *arena)
{
    const struct kept_version *version = app_version_at(i->app, i->version);
    if (version == NULL)
        return NULL;
    const char *key = arena_printf(arena, "%lld", (long long)version->time);
    if (!map_has(parsed, key))
        map_put(parsed, key, app_parse(version->text, arena));
    const Marathon__App *definition = map_get(parsed, key);
    WIRE_FOREACH (definition, constraints, one)
        if (one_index < i->value_count && strcmp(one->words[0], field) == 0)
            return i->values[one_index];
    return NULL;
}

static const char *find_value(const struct instance *i, const char *field, struct map *parsed,
                              struct arena *arena)
{
    if (strcmp(field, "@hostname") == 0)
        return i->host;
    if (strcmp(field, "@region") == 0)
        return i->region;
    if (strcmp(field, "@zone") == 0)
        return i->zone;
    return find_attribute(i, field, parsed, arena);
}

static bool is_old_neighbour(const struct instance *i, const struct version *version)
{
    if (i->state == INSTANCE_SCHEDULED || i->state >= INSTANCE_UNREACHABLE)
        return false;
    return instance_differs(i, version) || i->is_stopping;
}

static bool count_old(const struct placing *p, const char *field, struct tally *tally)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map parsed = MAP_INIT;
    size_t before = tally->total;
    LIST_FOREACH (&p->app->instances, struct instance, in_app, i) {
        const char *value =
            is_old_neighbour(i, p->version) ? find_value(i, field, &parsed, arena) : NULL;
        if (value != NULL)
            tally_add(tally, value);
    }
    map_free(&parsed);
    return tally->total > before;
}

static bool is_limit(const struct constraint *c)
{
    return c->op == CONSTRAINT_UNIQUE || c->op == CONSTRAINT_MAX_PER;
}

static bool has_limit(const struct spec *spec)
{
    for (size_t at = 0; at < spec->constraint_count; at++)
        if (is_limit(&spec->constraints[at]))
            return true;
    return false;
}

bool neighbours_count_old(struct placing *p)
{
    const struct spec *spec = &p->version->spec;
    bool has_old = false;
    for (size_t at = 0; at < spec->constraint_count; at++)
        if (is_limit(&spec->constraints[at]))
            has_old |= count_old(p, spec->constraints[at].field, &p->tallies[at]);
    return has_old;
}

// ---- an update that cannot go on ----

// Returns whether a new instance is starting. Once it is ready, an old instance frees its node.
static bool is_getting_ready(const struct instance *i, const struct version *version)
{
    if (i->state == INSTANCE_SCHEDULED || !instance_is_alive(i) || instance_differs(i, version))
        return false;
    return !instance_is_ready(i) || instance_trial_left_ms(i, version) > 0;
}

// Returns whether nothing is under way that would free an agent.
static bool is_at_a_standstill(const struct app *app, const struct version *version)
{
    if (deployed(app)->plan != PLAN_RESTART || app->scheduled_count == 0)
        return false;
    if (version->spec.is_daemon)
        return false; // its old instances end first anyway
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (i->is_stopping || is_getting_ready(i, version))
            return false;
    return true;
}

void neighbours_note_crowded(struct app *app, const struct version *version)
{
    if (deployed(app)->crowded_since != 0 || !is_at_a_standstill(app, version))
        return;
    deployed(app)->crowded_since = app->marathon->now.mono;
    app_touch(app);
}

static bool has_waited(const struct app *app)
{
    return deployed(app)->crowded_since != 0 &&
           app->marathon->now.mono >= deployed(app)->crowded_since + PATIENCE_NS;
}

// Returns whether the strategy asks for a gap rather than an extra instance, and only the rounding
// forbids that gap.
static bool prefers_a_gap(const struct spec *spec)
{
    if (spec->maximum_over > 0 || spec->minimum_health >= 1)
        return false;
    return ceil(spec->instances * spec->minimum_health) >= spec->instances;
}

bool neighbours_must_end_first(const struct app *app)
{
    return has_waited(app) && prefers_a_gap(&app->current.spec);
}

bool neighbours_may_share(const struct app *app, const struct version *version)
{
    return has_waited(app) && !prefers_a_gap(&version->spec);
}

void neighbours_settle(struct app *app)
{
    struct deployed *own = deployed(app);
    if (own->crowded_since == 0) {
        if (has_limit(&app->current.spec) && is_at_a_standstill(app, &app->current))
            queue_want_offers(app->marathon); // only offers show whether it is crowded
        return;
    }
    if (is_at_a_standstill(app, &app->current)) {
        if (!has_waited(app))
            app_wake(app, own->crowded_since + PATIENCE_NS);
        return;
    }
    if (has_waited(app))
        log_info("The constraints of '%s' left its update no free agent, so %s", app->id,
                 prefers_a_gap(&app->current.spec) ? "an old instance ends first"
                                                   : "new instances may start beside old ones");
    own->crowded_since = 0;
}
