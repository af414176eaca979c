// SPDX-License-Identifier: Apache-2.0
//
// The master's metrics. Each framework has a hundred of its own, and each quota a dozen. With
// thousands of those, /metrics/snapshot, /metrics and GET_METRICS get large, so they are made in
// pieces (answers.h).

#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "api/common.h"
#include "api/prometheus.h"
#include "api/rope.h"
#include "base/mem.h"
#include "masterd/troubles/troubles.h"
#include "masterd/usage/ended.h"
#include "masterd/v1.h"
#include "masterd/views/answers.h"
#include "masterd/views/role_tree.h"

static void put_timings(struct master_server *server, struct api_metric_sink *sink)
{
    const int64_t hour = INT64_C(3600) * NS_PER_S;
    int64_t now = env_now(server->env).mono;
    timing_put(&server->rounds, "allocator/mesos/allocation_run_ms", now, hour, sink);
    timing_put(&server->round_waits, "allocator/mesos/allocation_run_latency_ms", now, hour, sink);
    timing_put(&server->writes_took, "registrar/state_store_ms", now, 24 * hour, sink);
    if (server->load_took_ms >= 0)
        api_metric(sink, "registrar/state_fetch_ms", server->load_took_ms);
    // In Mesos this is about the replicated log; here it says whether the registry was read.
    api_metric(sink, "registrar/log/recovered", server->recovered ? 1 : 0);
    api_metric(sink, "registrar/queued_operations", (double)server->write_count);
    api_metric(sink, "registrar/registry_size_bytes", (double)server->registry_size);
}

// Frames and requests are never queued. Only registry writes wait, and a round of the allocator
// until the end of the turn.
static void put_queues(struct master_server *server, struct api_metric_sink *sink)
{
    double rounds = master_round_is_due(server->core, env_now(server->env));
    api_metric(sink, "master/event_queue_messages", 0);
    api_metric(sink, "master/event_queue_http_requests", 0);
    api_metric(sink, "master/event_queue_dispatches", (double)server->write_count);
    api_metric(sink, "allocator/event_queue_dispatches", rounds);
    api_metric(sink, "allocator/mesos/event_queue_dispatches", rounds);
}

static void put_of_group(void *ctx, const char *name, bool is_counter, uint64_t value)
{
    (void)is_counter;
    AUTO_FREE char *whole = mem_printf("members/%s", name);
    api_metric(ctx, whole, (double)value);
}

// The shell's own metrics, as opposed to those of the core and of quotas.
static void put_own(struct master_server *server, struct api_metric_sink *sink)
{
    api_metric(sink, "master/operator_event_stream_subscribers", (double)server->watcher_count);
    api_metric(sink, "master/slow_event_streams_closed", (double)server->slow_streams_closed);
    api_metric(sink, "master/slow_answers_closed", (double)server->answers_cut);
    master_ended_put_metrics(server, sink);
    api_metric(sink, "master/elected", server->leads && !replica_must_wait(server->replica));
    replica_walk_metrics(server->replica, put_of_group, sink);
    api_put_system_metrics(server->env, sink);
    master_drivers_put_metrics(server, sink);
    master_troubles_put_metrics(server, sink);
    put_timings(server, sink);
    put_queues(server, sink);
}

static void put_in_sink(void *ctx, const char *name, double value)
{
    api_metric(ctx, name, value);
}

// ---- in pieces ----

#define QUOTAS_PREFIX "allocator/mesos/quota/roles/"
#define FRAMEWORKS_PREFIX "master/frameworks/"

// Frameworks, or roles with a quota: each writes its own metrics.
struct owners {
    struct owner {
        char *prefix; // of its metrics
        char *id;
    } *list;
    size_t count, capacity;
    size_t next; // to be written
};

struct metrics {
    struct master_server *server;
    enum metrics_form form;
    struct agent_sums agents;
    struct owners frameworks;
    struct owners quotas;
    struct role_tree *roles;      // sums for the quotas; NULL: there are no quotas
    struct api_metric_sink *sink; // metrics without an owner; NULL before the first piece
    const struct api_metric *others;
    size_t other_count, next_other; // index into `others`
    struct rope list;               // members of the JSON object, or of the Response
    struct prometheus_text *text;   // METRICS_PROMETHEUS
};

static void add_owner(struct owners *owners, char *prefix, const char *id)
{
    if (owners->count == owners->capacity) {
        owners->capacity = 2 * owners->capacity + 16;
        owners->list = mem_realloc_array(owners->list, owners->capacity, sizeof(owners->list[0]));
    }
    owners->list[owners->count++] = (struct owner){prefix, mem_strdup(id)};
}

// `parameter`: the enum metrics_form, as one digit.
static void *begin(struct master_server *server, const char *parameter)
{
    struct metrics *m = mem_zalloc(sizeof(*m));
    m->server = server;
    m->form = (enum metrics_form)(parameter[0] - '0');
    if (m->form == METRICS_PROMETHEUS)
        m->text = prometheus_text_new();
    if (server->core->quotas.count > 0)
        m->roles = role_tree_new(server->core, ROLE_SUBTREES);
    MAP_FOREACH (&server->core->quotas, entry)
        add_owner(&m->quotas, mem_printf(QUOTAS_PREFIX "%s/", entry->key), entry->key);
    return m;
}

static void visit(void *made, enum master_record kind, void *record)
{
    struct metrics *m = made;
    if (m->roles != NULL)
        role_tree_visit(m->roles, kind, record);
    if (kind == RECORD_AGENT) {
        master_sum_agent(&m->agents, record);
        return;
    }
    const struct framework *f = record;
    if (!f->completed && m->server->core->options.publish_per_framework_metrics)
        add_owner(&m->frameworks, master_framework_metrics_prefix(f), f->id);
}

static int compare_owners(const void *a, const void *b)
{
    const struct owner *x = a, *y = b;
    return strcmp(x->prefix, y->prefix);
}

static void sort_owners(struct owners *owners)
{
    if (owners->count > 0)
        qsort(owners->list, owners->count, sizeof(owners->list[0]), compare_owners);
}

static void put(void *ctx, const char *name, double value)
{
    struct metrics *m = ctx;
    switch (m->form) {
    case METRICS_SNAPSHOT: {
        struct json_writer w = rope_put_begin(&m->list);
        json_key_double(&w, name, value);
        rope_put_end(&m->list);
        return;
    }
    case METRICS_PROMETHEUS:
        prometheus_text_add(m->text, name, value);
        return;
    case METRICS_V1_JSON:
    case METRICS_V1_PROTOBUF: {
        enum { FIELD = 1 }; // GetMetrics.metrics
        Mesos__V1__Metric metric = MESOS__V1__METRIC__INIT;
        metric.name = (char *)(uintptr_t)name;
        metric.has_value = true;
        metric.value = value;
        rope_put_message(&m->list, m->form == METRICS_V1_JSON ? CONTENT_JSON : CONTENT_PROTOBUF,
                         FIELD, &metric.base);
        return;
    }
    }
}

// Writes the metrics without an owner whose names sort up to `end` (NULL: all the rest).
static void put_others(struct metrics *m, const char *end)
{
    for (; m->next_other < m->other_count; m->next_other++) {
        const struct api_metric *other = &m->others[m->next_other];
        if (end != NULL && strcmp(other->name, end) > 0)
            return;
        put(m, other->name, other->value);
    }
}

static void put_first(struct metrics *m)
{
    struct master_server *server = m->server;
    sort_owners(&m->frameworks);
    sort_owners(&m->quotas);
    m->sink = api_metric_sink_new();
    master_put_cluster_metrics(server->core, &m->agents, env_now(server->env), put_in_sink,
                               m->sink);
    put_own(server, m->sink);
    m->others = api_metric_sink_list(m->sink, &m->other_count);
    put_others(m, QUOTAS_PREFIX);
}

static void put_quota(struct metrics *m, const struct owner *role)
{
    struct api_metric_sink *sink = api_metric_sink_new();
    master_role_put_metrics(role_tree_find(m->roles, role->id), sink);
    size_t count;
    const struct api_metric *list = api_metric_sink_list(sink, &count);
    for (size_t i = 0; i < count; i++)
        put(m, list[i].name, list[i].value);
    api_metric_sink_free(sink);
}

static struct http_blob *take_prometheus(struct metrics *m)
{
    AUTO_ROPE struct rope out = {0};
    const Mesos__V1__MasterInfo *info = master_info(m->server->core);
    const struct prometheus_label labels[] = {{"version", MESOS_VERSION},
                                              {"meseta_version", MESETA_VERSION},
                                              {"master_id", info->id},
                                              {"hostname", info->hostname}};
    prometheus_text_take(m->text, &out);
    prometheus_put_head(&out.buf, "mesos_master_info", PROMETHEUS_GAUGE, "Which master this is.");
    prometheus_put_sample(&out.buf, "mesos_master_info", labels, ARRAY_COUNT(labels), 1);
    return rope_take(&out);
}

static struct http_blob *put_last(struct metrics *m)
{
    put_others(m, NULL);
    switch (m->form) {
    case METRICS_SNAPSHOT:
        rope_wrap(&m->list, "{", "}");
        return rope_take(&m->list);
    case METRICS_PROMETHEUS:
        return take_prometheus(m);
    case METRICS_V1_JSON:
        rope_wrap(&m->list, "\"metrics\":[", "]");
        return master_v1_put_response(&m->list, CONTENT_JSON, "get_metrics",
                                      MESOS__V1__MASTER__RESPONSE__TYPE__GET_METRICS);
    case METRICS_V1_PROTOBUF:
        return master_v1_put_response(&m->list, CONTENT_PROTOBUF, "get_metrics",
                                      MESOS__V1__MASTER__RESPONSE__TYPE__GET_METRICS);
    }
    return NULL;
}

// Each call writes one quota or one framework.
static struct http_blob *finish(void *made)
{
    struct metrics *m = made;
    if (m->sink == NULL) {
        put_first(m);
    } else if (m->quotas.next < m->quotas.count) {
        put_quota(m, &m->quotas.list[m->quotas.next++]);
    } else if (m->frameworks.next < m->frameworks.count) {
        put_others(m, FRAMEWORKS_PREFIX);
        const struct owner *owner = &m->frameworks.list[m->frameworks.next++];
        const struct framework *f = map_get(&m->server->core->frameworks, owner->id);
        if (f != NULL)
            master_put_framework_metrics(f, owner->prefix, put, m);
    } else {
        return put_last(m);
    }
    return NULL;
}

static void free_owners(struct owners *owners)
{
    for (size_t i = 0; i < owners->count; i++) {
        mem_free(owners->list[i].prefix);
        mem_free(owners->list[i].id);
    }
    mem_free(owners->list);
}

static void free_metrics(void *made)
{
    struct metrics *m = made;
    free_owners(&m->frameworks);
    free_owners(&m->quotas);
    role_tree_free(m->roles);
    api_metric_sink_free(m->sink);
    rope_free(&m->list);
    prometheus_text_free(m->text);
    mem_free(m);
}

static const struct answer_kind metrics_kind = {
    .records = 1u << RECORD_AGENT | 1u << RECORD_FRAMEWORK,
    .begin = begin,
    .visit = visit,
    .finish = finish,
    .visits_all = true,
    .free = free_metrics,
};

void master_metrics_answer(void *ctx, struct http_request *r, enum metrics_form form)
{
    const char parameter[] = {(char)('0' + form), '\0'};
    const char *media_type =
        form == METRICS_PROMETHEUS
            ? PROMETHEUS_MEDIA_TYPE
            : content_type_name(form == METRICS_V1_PROTOBUF ? CONTENT_PROTOBUF : CONTENT_JSON);
    master_answers_respond_as(ctx, r, &metrics_kind, parameter, media_type);
}
