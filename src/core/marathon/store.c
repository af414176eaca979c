// SPDX-License-Identifier: Apache-2.0
//
// The stored state: one key for each object, with values in JSON.
//
//   format                    1
//   framework                 the framework's id
//   app/ID                    {"definition", "version", "scaled", "configured", "removed"};
//                             during a change in steps also "former", in the same form, and "part";
//                             "unknown": the unknown fields of its last request;
//                             "undone": what the service has undone since
//   version/ID/MILLISECONDS   the app as it was then; "scaling": only its number was new
//   group/ID                  {"dependencies", "version"}
//   instance/ID               its state and its task
//   reservation/ID            an instance's reserved resources and persistent volumes
//   freed/ID                  {"at"}: that reservation was given up, and may be destroyed
//   reserver                  the framework id in the labels of reservations
//   inheritance               {"tasks"}: the framework was taken over after a loss of the state
//   deployment/ID             deployment_store.c
//   past/MILLISECONDS         what a change replaced: {"apps", "groups"}
//   subscribers               a list of URLs that events are sent to
//   failure/ID                the last failure of an app, as the API shows it
//   earlier/ID                the failures before that one
//   job/ID, run/ID/RUN        jobs and their runs: job_store.c
//   batch...                  submitted runs: run_store.c
//
// A reader ignores members that it does not know. Missing members have a default.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition/pod.h"
#include "marathon/instances/freed.h"
#include "marathon/instances/inherit.h"
#include "marathon/instances/reservation.h"
#include "marathon/runs/run.h"

enum { FORMAT = 1 };

// ---- writing ----

char *app_store(const struct app *app)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    DOC_KEY_RAW(&w, "definition", app->stored);
    JSON_KEY_I64(&w, "version", app->version);
    JSON_KEY_I64(&w, "scaled", app->scaled_at);
    JSON_KEY_I64(&w, "configured", app->configured_at);
    if (app->is_removed)
        JSON_KEY_BOOL(&w, "removed", true);
    json_object_close(&w);
    return buf_take(&text);
}

char *app_store_whole(const struct app *app)
{
    AUTO_FREE char *text = app_store(app);
    AUTO_BUF struct buf whole = BUF_INIT;
    buf_append(&whole, text, strlen(text) - 1); // without the closing brace
    if (app->former != NULL)
        buf_printf(&whole, ",\"former\":%s,\"part\":%zu", app->former->text, app->former->part);
    if (app->unknown != NULL)
        buf_printf(&whole, ",\"unknown\":%s", app->unknown);
    if (app->undone != NULL) {
        struct json_writer w;
        buf_puts(&whole, ",\"undone\":");
        json_begin(&w, &whole);
        json_string(&w, app->undone);
    }
    buf_putc(&whole, '}');
    return buf_take(&whole);
}

static char *store_instance(const struct instance *i)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "app", i->app->id);
    JSON_KEY_I64(&w, "state", i->state);
    JSON_KEY_I64(&w, "incarnation", i->incarnation);
    if (i->is_stopping)
        JSON_KEY_BOOL(&w, "stopping", true);
    if (i->state != INSTANCE_SCHEDULED) {
        JSON_KEY_I64(&w, "version", i->version);
        JSON_KEY_I64(&w, "configured", i->configured_at);
        JSON_KEY_I64(&w, "staged", i->staged_at);
        JSON_KEY_I64(&w, "started", i->started_at);
        JSON_KEY_I64(&w, "unreachable", i->unreachable_at);
        JSON_KEY_BOOL(&w, "killing", i->is_killing);
        if (i->is_killing)
            JSON_KEY_I64(&w, "killed", i->killed_at);
        if (i->due_at != 0)
            JSON_KEY_I64(&w, "due", i->due_at);
        JSON_KEY_BOOL(&w, "check", i->has_check);
        if (i->readiness == READINESS_PENDING)
            JSON_KEY_BOOL(&w, "pending", true);
        JSON_KEY_STRING(&w, "agent", i->agent_id);
        JSON_KEY_STRING(&w, "host", i->host);
        DOC_KEY_OPTIONAL(&w, "ip", i->agent_ip);
        DOC_KEY_OPTIONAL(&w, "region", i->region);
        DOC_KEY_OPTIONAL(&w, "zone", i->zone);
        DOC_OPEN_ARRAY(&w, "ports");
        for (size_t at = 0; at < i->port_count; at++)
            json_i64(&w, i->ports[at]);
        json_array_close(&w);
        doc_put_texts(&w, "values", i->values, i->value_count);
        doc_put_texts(&w, "addresses", i->addresses, i->address_count);
        pod_store_tasks(i, &w);
    }
    json_object_close(&w);
    return buf_take(&text);
}

static char *store_version(const struct marathon *m, const char *rest)
{
    const char *slash = strrchr(rest, '/');
    const struct app *app = map_get_n(&m->apps, rest, (size_t)(slash - rest));
    int64_t version;
    if (app == NULL || text_parse_i64(slash + 1, &version, NULL) < 0)
        return NULL;
    const struct app_version *found = app_version_find(app, version);
    return found != NULL ? mem_strdup(found->text) : NULL;
}

// Returns a key's value, which the caller frees. NULL means that the key is to be deleted.
static char *value_of(const struct marathon *m, const char *key)
{
    const char *rest = key + strcspn(key, "/");
    if (text_starts_with(key, "instance/") || text_starts_with(key, "batch-task/")) {
        const struct instance *i = map_get(&m->instances, rest + 1);
        return i != NULL ? store_instance(i) : NULL;
    }
    if (text_starts_with(key, "deployment/")) {
        const struct deployment *d = map_get(&m->deployments, rest + 1);
        return d != NULL ? deployment_store(d) : NULL;
    }
    if (text_starts_with(key, "version/"))
        return store_version(m, rest);
    if (text_starts_with(key, "group/")) {
        const struct app_group *group = map_get(&m->groups, rest);
        if (group == NULL)
            return NULL;
        return mem_printf("{\"dependencies\":%s,\"version\":%lld%s}", group->dependencies,
                          (long long)group->version,
                          map_has(&m->enforcing, group->id) ? ",\"enforceRole\":true" : "");
    }
    if (text_starts_with(key, "past/"))
        return history_store(m, strtoll(rest + 1, NULL, 10));
    if (text_starts_with(key, "reservation/")) {
        const struct reservation *r = map_get(&m->reservations, rest + 1);
        return r != NULL ? reservation_store(r) : NULL;
    }
    if (text_starts_with(key, "freed/"))
        return freed_store(m, rest + 1);
    if (strcmp(key, "subscribers") == 0)
        return subscribers_store(m);
    if (strcmp(key, "inheritance") == 0)
        return inherit_store(m);
    if (strcmp(key, "reserver") == 0)
        return mem_strdup(m->reserver);
    if (strcmp(key, "framework") == 0)
        return m->framework_id[0] != '\0' ? mem_strdup(m->framework_id) : NULL;
    if (strcmp(key, "format") == 0)
        return mem_printf("%d", FORMAT);
    if (text_starts_with(key, "job/") || text_starts_with(key, "run/"))
        return job_value_of(m, key);
    if (text_starts_with(key, "batch"))
        return run_value_of(m, key);
    const struct app *app = map_get(&m->apps, rest);
    if (app == NULL)
        return NULL;
    if (text_starts_with(key, "earlier/"))
        return mem_strdup(app->earlier_failures);
    return text_starts_with(key, "app/") ? app_store_whole(app)
           : app->failure != NULL        ? mem_strdup(app->failure)
                                         : NULL;
}

void marathon_write(struct marathon *m)
{
    if (m->unwritten.count == 0)
        return;
    struct marathon_item *items = mem_calloc(m->unwritten.count, sizeof(*items));
    size_t count = 0;
    MAP_FOREACH (&m->unwritten, entry) {
        char *value = value_of(m, entry->key);
        items[count++] = (struct marathon_item){
            .key = entry->key, .value = value, .size = value != NULL ? strlen(value) : 0};
    }
    m->effects.apply(m->ctx, items, count);
    for (size_t i = 0; i < count; i++)
        mem_free((void *)(uintptr_t)items[i].value);
    mem_free(items);
    map_clear(&m->unwritten);
}

// ---- reading ----

static void note_version(struct marathon *m, int64_t version)
{
    m->last_version = version > m->last_version ? version : m->last_version;
}

static int read_app(struct marathon *m, const char *id, const struct json_tree *json,
                    struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Marathon__App *definition = definition_load(arena, json_tree_get(json, "definition"));
    if (definition == NULL)
        return error_set(err, -EBADMSG, "it has no definition");
    struct app *app = map_has(&m->apps, id) ? map_get(&m->apps, id) : app_new(m, id);
    app_define(app, definition);
    app->version = json_tree_integer(json, "version");
    app->scaled_at = json_tree_integer(json, "scaled");
    app->configured_at = json_tree_integer(json, "configured");
    app->is_removed = json_tree_is_true(json, "removed");
    mem_free(app->unknown);
    app->unknown = doc_print(json_tree_get(json, "unknown"));
    mem_free(app->undone);
    app->undone = mem_strdup(doc_filled(json_tree_text(json, "undone")));
    steps_read_former(app, json);
    note_version(m, app->version);
    return 0;
}

// Keys are sorted, and all versions have as many digits, so the oldest comes first.
static int read_version(struct marathon *m, const char *rest, const struct marathon_item *item,
                        struct error *err)
{
    const char *slash = strrchr(rest, '/');
    int64_t version;
    int r = text_parse_i64(slash + 1, &version, err);
    if (r < 0)
        return r;
    struct app *app = map_get_n(&m->apps, rest, (size_t)(slash - rest));
    if (app == NULL)
        return 0;
    app->versions =
        mem_realloc_array(app->versions, app->version_count + 1, sizeof(*app->versions));
    app->versions[app->version_count++] =
        (struct app_version){.version = version, .text = mem_strndup(item->value, item->size)};
    note_version(m, version);
    return 0;
}

static char *read_text(const struct json_tree *json, const char *key)
{
    const struct json_tree *value = json_tree_get(json, key);
    return value->type == JSON_TREE_TEXT ? mem_strdup(value->text) : NULL;
}

struct instance *instance_read(struct app *app, const char *id, const struct json_tree *json)
{
    int64_t state = json_tree_integer(json, "state");
    const struct json_tree *ports = json_tree_get(json, "ports");
    if (app == NULL || state < INSTANCE_SCHEDULED || state > INSTANCE_INACTIVE ||
        (state != INSTANCE_SCHEDULED && json_tree_text(json, "agent")[0] == '\0'))
        return NULL;
    struct marathon *m = app->marathon;
    struct instance *i = instance_new(m, app, id);
    i->incarnation = (uint32_t)json_tree_integer(json, "incarnation");
    i->is_stopping = json_tree_is_true(json, "stopping");
    i->is_killing = json_tree_is_true(json, "killing");
    i->killed_at = json_tree_integer(json, "killed");
    i->due_at = json_tree_integer(json, "due");
    i->has_check = json_tree_is_true(json, "check");
    if (json_tree_is_true(json, "pending"))
        i->readiness = READINESS_PENDING;
    i->version = json_tree_integer(json, "version");
    i->configured_at = json_tree_integer(json, "configured");
    i->staged_at = json_tree_integer(json, "staged");
    i->started_at = json_tree_integer(json, "started");
    i->unreachable_at = json_tree_integer(json, "unreachable");
    i->agent_id = read_text(json, "agent");
    i->host = read_text(json, "host");
    i->agent_ip = read_text(json, "ip");
    i->region = read_text(json, "region");
    i->zone = read_text(json, "zone");
    i->values = doc_copy_texts(json_tree_get(json, "values"), &i->value_count);
    i->addresses = doc_copy_texts(json_tree_get(json, "addresses"), &i->address_count);
    i->ports = mem_calloc(ports->count + 1, sizeof(*i->ports));
    JSON_TREE_FOREACH (ports, port)
        i->ports[i->port_count++] = (int32_t)strtol(port->text, NULL, 10);
    pod_restore_tasks(i, json);
    instance_restore(m, i, (enum instance_state)state);
    return i;
}

static int read_instance(struct marathon *m, const char *id, const struct json_tree *json,
                         struct error *err)
{
    const char *app_id = json_tree_text(json, "app");
    struct app *app = map_get(map_has(&m->apps, app_id) ? &m->apps : &m->run_apps, app_id);
    if (instance_read(app, id, json) == NULL)
        return error_set(err, -EBADMSG, "it is of no app, has an unknown state, or has no agent");
    return 0;
}

static void read_group(struct marathon *m, const char *id, const struct json_tree *json)
{
    struct app_group *group = group_add(m, id);
    const struct json_tree *dependencies = json_tree_get(json, "dependencies");
    if (group == NULL)
        return;
    mem_free(group->dependencies);
    group->dependencies =
        dependencies->type == JSON_TREE_ARRAY ? doc_print(dependencies) : mem_strdup("[]");
    group->version = json_tree_integer(json, "version");
    if (json_tree_is_true(json, "enforceRole"))
        group_enforce_role(m, id, true);
}

// The order of loading: an app comes before the objects that refer to it.
static const char *const kinds[] = {
    "format",      "framework",   "app/",        "version/",     "failure/", "group/",
    "job/",        "run/",        "instance/",   "reservation/", "reserver", "deployment/",
    "past/",       "subscribers", "inheritance", "earlier/",     "batches",  "batch/",
    "batch-page/", "batch-task/", "freed/"};

static int read_json(struct marathon *m, const struct marathon_item *item,
                     const struct json_tree *json, struct error *err)
{
    const char *key = item->key, *rest = key + strcspn(key, "/");
    if (text_starts_with(key, "app/"))
        return read_app(m, rest, json, err);
    if (text_starts_with(key, "version/"))
        return read_version(m, rest, item, err);
    if (text_starts_with(key, "job/"))
        return job_read(m, rest + 1, json, err);
    if (text_starts_with(key, "run/"))
        return job_run_read(m, rest + 1, json, err);
    if (text_starts_with(key, "batch"))
        return run_read(m, item, json, err);
    if (text_starts_with(key, "instance/"))
        return read_instance(m, rest + 1, json, err);
    if (text_starts_with(key, "failure/")) {
        struct app *app = map_get(&m->apps, rest);
        if (app != NULL && app->failure == NULL)
            app->failure = mem_strndup(item->value, item->size);
    } else if (text_starts_with(key, "earlier/")) {
        struct app *app = map_get(&m->apps, rest);
        if (app != NULL && app->earlier_failures == NULL)
            app->earlier_failures = mem_strndup(item->value, item->size);
    } else if (text_starts_with(key, "group/")) {
        read_group(m, rest, json);
    } else if (text_starts_with(key, "reservation/")) {
        reservation_restore(m, rest + 1, json);
    } else if (text_starts_with(key, "freed/")) {
        freed_read(m, rest + 1, json);
    } else if (text_starts_with(key, "deployment/")) {
        note_version(m, json_tree_integer(json, "version"));
        deployment_read(m, rest + 1, json);
    } else if (text_starts_with(key, "past/")) {
        int64_t version = strtoll(rest + 1, NULL, 10);
        note_version(m, version);
        history_read(m, version, json);
    } else if (text_starts_with(key, "inheritance")) {
        inherit_read(m, json);
    } else {
        subscribers_read(m, json);
    }
    return 0;
}

static int read_item(struct marathon *m, const struct marathon_item *item, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json = NULL;
    if (text_starts_with(item->key, "format")) {
        if (strtol(arena_strndup(arena, item->value, item->size), NULL, 10) > FORMAT)
            return error_set(err, -EBADMSG, "a newer release has written it");
    } else if (text_starts_with(item->key, "framework")) {
        mem_free(m->framework_id);
        m->framework_id = mem_strndup(item->value, item->size);
    } else if (text_starts_with(item->key, "reserver")) {
        m->reserver = mem_strndup(item->value, item->size);
    } else {
        int r = json_tree_read(arena, item->value, item->size, &json, err);
        return r == 0 ? read_json(m, item, json, err) : r;
    }
    return 0;
}

// Stores a converted deployment together with its apps, which hold their former definitions.
static void keep_converted(struct marathon *m, struct deployment *d)
{
    for (size_t i = 0; i < d->changed_count; i++)
        marathon_keep(m, "app", d->changed[i].id);
    marathon_keep(m, "deployment", d->id);
    d->is_old = false;
}

int marathon_recover(struct marathon *m, const struct marathon_item *items, size_t count,
                     struct instant now, struct error *err)
{
    m->now = now;
    bool is_new = true;
    for (size_t kind = 0; kind < ARRAY_COUNT(kinds); kind++) {
        for (size_t i = 0; i < count; i++) {
            if (!text_starts_with(items[i].key, kinds[kind]))
                continue;
            int r = read_item(m, &items[i], err);
            if (r != 0)
                return error_wrap(err, -EBADMSG, "Failed to read '%s'", items[i].key);
            is_new = false;
        }
    }
    map_clear(&m->unwritten); // what was just loaded need not be written
    m->is_recovered = true;
    if (is_new)
        marathon_keep(m, "format", "");
    MAP_FOREACH (&m->deployments, entry)
        if (((struct deployment *)entry->value)->is_old)
            keep_converted(m, entry->value);
    MAP_FOREACH (&m->apps, entry)
        steps_recover(entry->value);
    runs_resume(m);
    m->may_have_other_roles = true;
    marathon_tell_roles(m); // records the initial roles
    jobs_resume(m);
    // Nothing else would advance a deployment whose last app is gone.
    MAP_FOREACH (&m->deployments, entry)
        deployment_advance(m, entry->value);
    return 0;
}
