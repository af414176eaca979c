// SPDX-License-Identifier: Apache-2.0
//
// Autoscaling (`autoscale`). The service reads a load figure from a task by HTTP, and divides it by
// the load that one instance can take. It scales up at once. It scales down only after the load has
// stayed low for a while. A stopped task has its grace period to hand over its work.
// The response may also give each host's load. Instances on the hosts with the least end first.

#include "marathon/apps/autoscale.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "marathon/apps/census.h"
#include "marathon/apps/change.h"

#define TIMEOUT_NS (10 * NS_PER_S)

struct host_load {
    const char *host;
    double load;
};

struct autoscale {
    struct app *app;
    struct timer timer; // for the next request
    bool is_known;      // a valid response has arrived
    uint32_t wanted;    // the number of instances that the last valid response asked for
    int64_t low_since;  // monotonic; since when fewer instances would do; 0: they would not
    uint32_t low_most;  // the most instances wanted since then
    char *failure;      // why the last request failed; NULL: it succeeded
    char *claimant;     // a role whose guarantee comes first (yield.c); NULL: none does
    // The hosts of the last valid response, sorted by name. Not stored: the next one has them all.
    struct arena *hosts_arena; // NULL: there are none
    size_t host_count;
    struct host_load *hosts;
};

void autoscale_keep_number(const struct app *app, struct change *change)
{
    const Marathon__Autoscale *rules = change->definition->autoscale;
    if (deployed(app)->autoscale == NULL || rules == NULL ||
        plan_is_scaling_only(app->current.definition, change->definition))
        return;
    int64_t least = rules->min_instances, most = rules->max_instances,
            count = app->current.spec.instances;
    change->definition->instances = count < least ? least : count > most ? most : count;
}

// ---- requests ----

// Finds a running task to ask, preferably a ready one.
static struct instance *find_task(const struct marathon *m, const char *app_id, size_t port)
{
    struct app *app = app_find(m, app_id);
    struct instance *found = NULL;
    if (app == NULL)
        return NULL;
    LIST_FOREACH (&app->instances, struct instance, in_app, i)
        if (i->state == INSTANCE_RUNNING && !i->is_stopping && port < i->port_count &&
            port < app->current.spec.port_count && // an outdated task may have more ports
            (found == NULL || (!instance_is_ready(found) && instance_is_ready(i))))
            found = i;
    return found;
}

static void note_failure(struct autoscale *a, const char *format, const char *text)
{
    mem_free(a->failure);
    a->failure = mem_printf(format, text);
    a->low_since = 0; // the load is unknown
}

static void ask_later(struct autoscale *a)
{
    struct marathon *m = a->app->marathon;
    int64_t interval = time_from_s(a->app->current.definition->autoscale->interval_seconds);
    timer_set(&m->timers, &a->timer, time_add(m->now.mono, interval));
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct autoscale *a = CONTAINER_OF(timer, struct autoscale, timer);
    struct marathon *m = a->app->marathon;
    const Marathon__Autoscale *rules = a->app->current.definition->autoscale;
    size_t port = (size_t)rules->port_index;
    m->now = now;
    const struct instance *i = find_task(m, rules->app, port);
    if (i == NULL) {
        note_failure(a, "No task of '%s' with that port runs", rules->app);
        ask_later(a);
        return;
    }
    bool is_mapped = i->ports[port] > 0 || i->address_count == 0;
    struct marathon_probe probe = {
        .id = a->app->id, // starts with a slash, unlike an instance's id
        .host = is_mapped ? i->host : i->addresses[0],
        .agent_ip = i->agent_ip,
        .port = (uint16_t)(is_mapped ? i->ports[port]
                                     : i->app->current.spec.ports[port].container_port),
        .path = rules->path,
        .timeout_ns = TIMEOUT_NS,
    };
    m->effects.probe(m->ctx, &probe);
}

// ---- responses ----

// Finds what is at a path such as "clusterMetrics.pendingMB". Returns NULL if nothing is.
static const struct json_tree *find_member(const struct json_tree *json, const char *path)
{
    for (const char *at = path; *at != '\0';) {
        size_t size = strcspn(at, ".");
        const struct json_tree *next = NULL;
        JSON_TREE_FOREACH (json, one)
            if (one->key != NULL && strlen(one->key) == size && memcmp(one->key, at, size) == 0)
                next = one;
        if (next == NULL)
            return NULL;
        json = next;
        at += size + (at[size] == '.');
    }
    return json;
}

// Returns false if there is no number at that path.
static bool find_value(const struct json_tree *json, const char *path, double *ret_value)
{
    json = find_member(json, path);
    return json != NULL && json->type == JSON_TREE_NUMBER &&
           text_parse_double(json->text, ret_value, NULL) == 0;
}

static int compare_hosts(const void *left, const void *right)
{
    const struct host_load *a = left, *b = right;
    return strcasecmp(a->host, b->host);
}

// Replaces the hosts' loads. Returns false, and keeps them, unless `object` has only numbers.
static bool take_hosts(struct autoscale *a, const struct json_tree *object)
{
    if (object == NULL || object->type != JSON_TREE_OBJECT)
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct host_load *hosts = arena_calloc(arena, object->count + 1, sizeof(*hosts));
    size_t count = 0;
    JSON_TREE_FOREACH (object, one) {
        if (!find_value(one, "", &hosts[count].load))
            return false;
        hosts[count++].host = arena_strdup(arena, one->key);
    }
    qsort(hosts, count, sizeof(*hosts), compare_hosts);
    arena_free(a->hosts_arena);
    a->hosts_arena = TAKE_PTR(arena);
    a->hosts = hosts;
    a->host_count = count;
    return true;
}

double autoscale_load_of(const struct instance *i)
{
    const struct autoscale *a = deployed(i->app)->autoscale;
    if (a == NULL || a->host_count == 0 || i->host == NULL)
        return 0;
    if (i->app->current.definition->autoscale->load_by_host == NULL)
        return 0; // the loads are from before a change
    const struct host_load key = {.host = i->host};
    const struct host_load *found =
        bsearch(&key, a->hosts, a->host_count, sizeof(key), compare_hosts);
    return found != NULL ? found->load : 0;
}

// Adds up the numbers at `paths`.
static bool add_up(struct autoscale *a, const struct json_tree *json, char *const *paths,
                   size_t count, double *ret_sum)
{
    *ret_sum = 0;
    for (size_t i = 0; i < count; i++) {
        double value;
        if (!find_value(json, paths[i], &value)) {
            note_failure(a, "The answer has no number '%s'", paths[i]);
            return false;
        }
        *ret_sum += value;
    }
    return true;
}

static bool read_answer(struct autoscale *a, const char *body, double *ret_amount,
                        double *ret_waiting)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__Autoscale *rules = a->app->current.definition->autoscale;
    struct json_tree *json;
    bool is_json = json_tree_read(arena, body, strlen(body), &json, NULL) == 0;
    if (!is_json || (rules->n_values == 0 && json->type != JSON_TREE_NUMBER)) {
        note_failure(a, "The answer is no %s", rules->n_values > 0 ? "JSON" : "number");
        return false;
    }
    if (!add_up(a, json, rules->values, rules->n_values, ret_amount) ||
        !add_up(a, json, rules->waiting, rules->n_waiting, ret_waiting))
        return false;
    if (rules->load_by_host != NULL && !take_hosts(a, find_member(json, rules->load_by_host))) {
        note_failure(a, "The answer has no object of numbers '%s'", rules->load_by_host);
        return false;
    }
    return rules->n_values > 0 || find_value(json, "", ret_amount);
}

static void set_number(struct app *app, size_t count)
{
    app_set_instances(app, count);
    deployed(app)->scaled_at = marathon_now_ms(app->marathon);
    marathon_keep(app->marathon, &stored_app, app->id);
}

// Work may be waiting although the total would fit, because each instance has too little room left.
// In that case add one instance, once all the others are ready.
static void take_amount(struct autoscale *a, double amount, bool has_waiting)
{
    struct app *app = a->app;
    const Marathon__Autoscale *rules = app->current.definition->autoscale;
    double least = (double)rules->min_instances, most = (double)rules->max_instances;
    double count = ceil(amount / rules->per_instance);
    int64_t now = app->marathon->now.mono;
    double there = app->current.spec.instances;
    if (has_waiting && count <= there)
        count = there + (app_census(app).ready >= app->current.spec.instances ? 1 : 0);
    a->wanted = (uint32_t)(count > most ? most : count > least ? count : least);
    a->is_known = true;
    mem_free(a->failure);
    a->failure = NULL;
    bool is_locked = deployed(app)->scaling != NULL || app_is_changing(app) ||
                     deployed(app)->instances_before_stop > 0;
    if (is_locked || a->wanted >= app->current.spec.instances) {
        a->low_since = 0;
        if (!is_locked && a->wanted > app->current.spec.instances && a->claimant == NULL)
            set_number(app, a->wanted);
        return;
    }
    if (a->low_since == 0) {
        a->low_since = now;
        a->low_most = a->wanted;
    }
    a->low_most = a->wanted > a->low_most ? a->wanted : a->low_most;
    // An instance that still waits for room has no work to hand over, so it goes at once.
    size_t waiting = app_census(app).waiting, spare = app->current.spec.instances - a->wanted;
    uint32_t kept = a->wanted + (uint32_t)(spare > waiting ? spare - waiting : 0);
    if (now - a->low_since >= time_from_s(rules->idle_seconds)) {
        a->low_since = 0;
        kept = a->low_most < kept ? a->low_most : kept;
    }
    if (kept < app->current.spec.instances)
        set_number(app, kept);
}

bool autoscale_take_answer(struct marathon *m, const char *id, int status, const char *body)
{
    char text[16];
    double amount, waiting;
    if (id[0] != '/')
        return false;
    const struct app *app = app_find(m, id);
    if (app == NULL || deployed(app)->autoscale == NULL)
        return true; // the app was changed or deleted meanwhile
    struct autoscale *a = deployed(app)->autoscale;
    snprintf(text, sizeof(text), "%d", status);
    if (status == 0)
        note_failure(a, "%s", body);
    else if (status != 200)
        note_failure(a, "The answer had the status %s", text);
    else if (read_answer(a, body, &amount, &waiting))
        take_amount(a, amount, waiting > 0);
    ask_later(a);
    return true;
}

// ---- making room for other roles ----

static bool has_elastic(const struct marathon *m)
{
    MAP_FOREACH (&m->apps->by_id, entry)
        if (deployed(entry->value)->autoscale != NULL)
            return true;
    return false;
}

static void list_elastic(struct marathon *m, struct look *look)
{
    MAP_FOREACH (&m->apps->by_id, entry) {
        struct app *app = entry->value;
        if (deployed(app)->autoscale != NULL)
            yield_consider(look, app, (size_t)app->current.definition->autoscale->min_instances);
    }
}

static bool is_leaving(const struct instance *i)
{
    return i->is_stopping && i->due_at != 0;
}

// During an upgrade, only instances that are already stopping may go.
static bool may_give(const struct instance *i)
{
    return !app_is_changing(i->app) || deployed(i->app)->plan == PLAN_SCALE;
}

static void give(struct instance *i)
{
    instance_hurry(i->marathon, i, i->app->current.definition->autoscale->yield_seconds * 1000);
}

static void wait_for(struct app *app, const char *role)
{
    struct autoscale *a = deployed(app)->autoscale;
    mem_free(a->claimant);
    a->claimant = mem_strdup(role);
}

static bool stop_waiting(struct marathon *m)
{
    MAP_FOREACH (&m->apps->by_id, entry)
        if (deployed(entry->value)->autoscale != NULL)
            wait_for(entry->value, NULL);
    return false; // a claim holds back the number of instances, and no launch
}

const struct yielder autoscale_yielder = {
    .has_elastic = has_elastic,
    .list_elastic = list_elastic,
    .is_leaving = is_leaving,
    .may_give = may_give,
    .load_of = autoscale_load_of,
    .give = give,
    .set_number = set_number,
    .wait_for = wait_for,
    .stop_waiting = stop_waiting,
};

// ---- life cycle ----

void autoscale_follow(struct app *app)
{
    struct deployed *own = deployed(app);
    if (app->current.definition->autoscale == NULL) {
        autoscale_end(app);
        return;
    }
    yield_begin(app->marathon);
    if (own->autoscale != NULL)
        return;
    own->autoscale = mem_zalloc(sizeof(*own->autoscale));
    own->autoscale->app = app;
    own->autoscale->timer.run = on_timer;
    ask_later(own->autoscale);
}

void autoscale_end(struct app *app)
{
    struct autoscale *a = TAKE_PTR(deployed(app)->autoscale);
    if (a == NULL)
        return;
    timer_cancel(&app->marathon->timers, &a->timer);
    mem_free(a->failure);
    mem_free(a->claimant);
    arena_free(a->hosts_arena);
    mem_free(a);
}

void show_autoscale(const struct app *app, struct json_writer *w)
{
    const struct autoscale *a = deployed(app)->autoscale;
    if (a == NULL)
        return;
    DOC_OPEN_OBJECT(w, "autoscaleState");
    if (a->is_known)
        JSON_KEY_U64(w, "wantedInstances", a->wanted);
    DOC_KEY_OPTIONAL(w, "lastFailureCause", a->failure);
    DOC_KEY_OPTIONAL(w, "yieldsTo", a->claimant);
    json_object_close(w);
}
