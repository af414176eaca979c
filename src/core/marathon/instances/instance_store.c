// SPDX-License-Identifier: Apache-2.0
//
// The stored form of an instance: its state and its task.

#include <errno.h>
#include <stdlib.h>

#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"

// ---- writing ----

void instance_keep(const struct instance *i)
{
    marathon_keep(i->marathon, i->app->owner->instance_kind, i->id);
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
    if (i->only_pulls)
        JSON_KEY_BOOL(&w, "onlyPulls", true);
    if (i->skips_ids)
        JSON_KEY_BOOL(&w, "skipsIds", true);
    if (i->keeps_data)
        JSON_KEY_BOOL(&w, "keepsData", true);
    if (i->wish != NULL) {
        DOC_OPEN_OBJECT(&w, "wish");
        JSON_KEY_STRING(&w, "agent", i->wish->agent_id);
        JSON_KEY_STRING(&w, "host", i->wish->host);
        json_object_close(&w);
    }
    if (i->state != INSTANCE_SCHEDULED || i->reservation != NULL) // its volumes' last task
        JSON_KEY_I64(&w, "configured", i->configured_at);
    if (i->state != INSTANCE_SCHEDULED) {
        JSON_KEY_I64(&w, "version", i->version);
        JSON_KEY_I64(&w, "staged", i->staged_at);
        JSON_KEY_I64(&w, "started", i->started_at);
        if (i->told_start != 0)
            JSON_KEY_I64(&w, "toldStart", i->told_start);
        if (i->shared_gpu != 0)
            JSON_KEY_I64(&w, "sharedGpu", i->shared_gpu);
        if (i->start_marks != 0)
            JSON_KEY_I64(&w, "marks", i->start_marks);
        JSON_KEY_I64(&w, "unreachable", i->unreachable_at);
        JSON_KEY_BOOL(&w, "killing", i->is_killing);
        if (i->is_killing)
            JSON_KEY_I64(&w, "killed", i->killed_at);
        if (i->due_at != 0)
            JSON_KEY_I64(&w, "due", i->due_at);
        if (i->is_silent)
            JSON_KEY_BOOL(&w, "silent", true);
        if (i->has_lease)
            JSON_KEY_BOOL(&w, "lease", true);
        if (i->is_torn_down)
            JSON_KEY_BOOL(&w, "tornDown", true);
        if (i->is_doubted)
            JSON_KEY_BOOL(&w, "doubted", true);
        if (i->is_reclaimed)
            JSON_KEY_BOOL(&w, "reclaimed", true);
        JSON_KEY_BOOL(&w, "check", i->has_check);
        if (i->has_image_check)
            JSON_KEY_BOOL(&w, "imageCheck", true);
        if (i->awaits_port)
            JSON_KEY_BOOL(&w, "awaitsPort", true);
        if (i->readiness == READINESS_PENDING)
            JSON_KEY_BOOL(&w, "pending", true);
        if (i->readiness == READINESS_SHOWN)
            JSON_KEY_BOOL(&w, "ready", true);
        health_store(i, &w);
        JSON_KEY_STRING(&w, "agent", i->agent_id);
        JSON_KEY_STRING(&w, "host", i->host);
        DOC_KEY_OPTIONAL(&w, "ip", i->agent_ip);
        DOC_KEY_OPTIONAL(&w, "node", i->node_name);
        DOC_KEY_OPTIONAL(&w, "region", i->region);
        DOC_KEY_OPTIONAL(&w, "zone", i->zone);
        DOC_KEY_OPTIONAL(&w, "published", i->published);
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

char *instance_write(const struct marathon *m, const char *id)
{
    const struct instance *i = map_get(&m->fleet->instances, id);
    return i != NULL ? store_instance(i) : NULL;
}

// ---- reading ----

static char *read_text(const struct json_tree *json, const char *key)
{
    const struct json_tree *value = json_tree_get(json, key);
    return value->type == JSON_TREE_TEXT ? mem_strdup(value->text) : NULL;
}

static struct wish *read_wish(const struct json_tree *json)
{
    if (json->type != JSON_TREE_OBJECT)
        return NULL;
    struct wish *wish = mem_zalloc(sizeof(*wish));
    wish->agent_id = mem_strdup(json_tree_text(json, "agent"));
    wish->host = mem_strdup(json_tree_text(json, "host"));
    return wish;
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
    i->only_pulls = json_tree_is_true(json, "onlyPulls");
    i->is_killing = json_tree_is_true(json, "killing");
    i->killed_at = json_tree_integer(json, "killed");
    i->due_at = json_tree_integer(json, "due");
    i->skips_ids = json_tree_is_true(json, "skipsIds");
    i->is_doubted = json_tree_is_true(json, "doubted");
    i->is_reclaimed = json_tree_is_true(json, "reclaimed");
    i->is_silent = json_tree_is_true(json, "silent");
    i->has_lease = json_tree_is_true(json, "lease");
    i->is_torn_down = json_tree_is_true(json, "tornDown");
    i->has_check = json_tree_is_true(json, "check");
    i->has_image_check = json_tree_is_true(json, "imageCheck");
    i->awaits_port = json_tree_is_true(json, "awaitsPort");
    if (json_tree_is_true(json, "pending"))
        i->readiness = READINESS_PENDING;
    else if (json_tree_is_true(json, "ready"))
        i->readiness = READINESS_SHOWN;
    i->version = json_tree_integer(json, "version");
    i->configured_at = json_tree_integer(json, "configured");
    i->shared_gpu = json_tree_integer(json, "sharedGpu");
    i->start_marks = json_tree_integer(json, "marks");
    i->staged_at = json_tree_integer(json, "staged");
    i->started_at = json_tree_integer(json, "started");
    i->told_start = json_tree_integer(json, "toldStart");
    i->unreachable_at = json_tree_integer(json, "unreachable");
    i->keeps_data = json_tree_is_true(json, "keepsData");
    i->wish = read_wish(json_tree_get(json, "wish"));
    i->agent_id = read_text(json, "agent");
    i->host = read_text(json, "host");
    i->agent_ip = read_text(json, "ip");
    i->node_name = read_text(json, "node");
    i->region = read_text(json, "region");
    i->zone = read_text(json, "zone");
    i->published = read_text(json, "published");
    i->values = doc_copy_texts(json_tree_get(json, "values"), &i->value_count);
    i->addresses = doc_copy_texts(json_tree_get(json, "addresses"), &i->address_count);
    i->ports = mem_calloc(ports->count + 1, sizeof(*i->ports));
    JSON_TREE_FOREACH (ports, port)
        i->ports[i->port_count++] = (int32_t)strtol(port->text, NULL, 10);
    pod_restore_tasks(i, json);
    instance_restore(m, i, (enum instance_state)state);
    health_restore(i, json);
    return i;
}

static int read_instance(struct marathon *m, const struct stored_record *record, struct error *err)
{
    struct app *app = app_find_any(m, json_tree_text(record->json, "app"));
    if (app == NULL)
        return STORED_ORPHAN;
    if (instance_read(app, record->id, record->json) == NULL)
        return error_set(err, -EBADMSG, "it has an unknown state, or no agent");
    return 0;
}

const struct stored_kind stored_instance = {
    .prefix = "instance",
    .id = STORED_BY_NAME,
    .write = instance_write,
    .read = read_instance,
};
