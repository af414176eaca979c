// SPDX-License-Identifier: Apache-2.0
//
// /metrics/snapshot: {"name": number, ...}, sorted by name; /metrics: the same for Prometheus.

#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "api/common.h"
#include "api/prometheus.h"
#include "base/arena.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/wire.h"

struct api_metric_sink {
    struct arena *arena; // of the names
    struct api_metric *metrics;
    size_t count;
    size_t capacity;
    size_t order;
};

struct api_metric_sink *api_metric_sink_new(void)
{
    struct api_metric_sink *sink = mem_zalloc(sizeof(*sink));
    sink->arena = arena_new(0, 0);
    return sink;
}

void api_metric_sink_free(struct api_metric_sink *sink)
{
    if (sink == NULL)
        return;
    arena_free(sink->arena);
    mem_free(sink->metrics);
    mem_free(sink);
}

void api_metric(struct api_metric_sink *sink, const char *name, double value)
{
    if (!isfinite(value))
        return;
    if (sink->count == sink->capacity) {
        sink->capacity = sink->capacity * 2 + 64;
        sink->metrics = mem_realloc_array(sink->metrics, sink->capacity, sizeof(*sink->metrics));
    }
    sink->metrics[sink->count++] =
        (struct api_metric){arena_strdup(sink->arena, name), value, sink->order++};
}

static int compare_metrics(const void *a, const void *b)
{
    const struct api_metric *x = a, *y = b;
    int order = strcmp(x->name, y->name);
    return order != 0 ? order : (x->order > y->order) - (x->order < y->order);
}

const struct api_metric *api_metric_sink_list(struct api_metric_sink *sink, size_t *ret_count)
{
    if (sink->count > 0)
        qsort(sink->metrics, sink->count, sizeof(*sink->metrics), compare_metrics);
    size_t count = 0;
    for (size_t i = 0; i < sink->count; i++) {
        if (count > 0 && strcmp(sink->metrics[count - 1].name, sink->metrics[i].name) == 0)
            count--; // the last counts
        sink->metrics[count++] = sink->metrics[i];
    }
    *ret_count = sink->count = count;
    return sink->metrics;
}

void api_metric_sink_put(struct api_metric_sink *sink, struct json_writer *w)
{
    size_t count;
    const struct api_metric *list = api_metric_sink_list(sink, &count);
    json_object_open(w);
    for (size_t i = 0; i < count; i++)
        json_key_double(w, list[i].name, list[i].value);
    json_object_close(w);
}

static void put_loop(const struct env *env, struct api_metric_sink *sink)
{
    static const char *const names[ENV_STEP_COUNT] = {
        [ENV_STEP_OTHER] = "loop/longest_other_ms",
        [ENV_STEP_REQUEST] = "loop/longest_request_ms",
        [ENV_STEP_MESSAGE] = "loop/longest_message_ms",
        [ENV_STEP_TIMER] = "loop/longest_timer_ms",
        [ENV_STEP_HOOK] = "loop/longest_hook_ms",
        [ENV_STEP_RESULT] = "loop/longest_result_ms",
    };
    struct env_longest longest;
    if (!env_get_longest(env, &longest))
        return;
    api_metric(sink, "loop/longest_turn_ms", (double)longest.turn_ns / NS_PER_MS);
    for (int i = 0; i < ENV_STEP_COUNT; i++)
        api_metric(sink, names[i], (double)longest.steps_ns[i] / NS_PER_MS);
}

void api_put_system_metrics(const struct env *env, struct api_metric_sink *sink)
{
    put_loop(env, sink);
    double load[3];
    if (getloadavg(load, 3) == 3) {
        api_metric(sink, "system/load_1min", load[0]);
        api_metric(sink, "system/load_5min", load[1]);
        api_metric(sink, "system/load_15min", load[2]);
    }
    long cpus = sysconf(_SC_NPROCESSORS_ONLN);
    if (cpus > 0)
        api_metric(sink, "system/cpus_total", (double)cpus);
    struct sysinfo info;
    if (sysinfo(&info) == 0) {
        api_metric(sink, "system/mem_free_bytes", (double)info.freeram * info.mem_unit);
        api_metric(sink, "system/mem_total_bytes", (double)info.totalram * info.mem_unit);
    }
}

static struct api_metric_sink *collect(struct api_common *common)
{
    struct api_metric_sink *sink = api_metric_sink_new();
    if (common->options.put_metrics != NULL)
        common->options.put_metrics(common->options.ctx, sink);
    return sink;
}

size_t api_list_metrics(struct api_common *common, struct arena *arena,
                        Mesos__V1__Metric ***ret_metrics)
{
    struct api_metric_sink *sink = collect(common);
    size_t count;
    const struct api_metric *list = api_metric_sink_list(sink, &count);
    *ret_metrics = arena_calloc(arena, count + 1, sizeof(Mesos__V1__Metric *));
    for (size_t i = 0; i < count; i++) {
        Mesos__V1__Metric *metric = WIRE_NEW(arena, Mesos__V1__Metric, mesos__v1__metric);
        metric->name = arena_strdup(arena, list[i].name);
        metric->has_value = true;
        metric->value = list[i].value;
        (*ret_metrics)[i] = metric;
    }
    api_metric_sink_free(sink);
    return count;
}

static void answer_snapshot(struct api_common *common, struct http_request *r)
{
    struct api_metric_sink *sink = collect(common);
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    api_metric_sink_put(sink, &w);
    api_metric_sink_free(sink);
    api_respond_json(r, &out);
}

static void answer_prometheus(void *ctx, struct http_request *r)
{
    struct api_common *common = api_common_cast(ctx);
    struct api_metric_sink *sink = collect(common);
    size_t count;
    const struct api_metric *list = api_metric_sink_list(sink, &count);
    struct prometheus_text *text = prometheus_text_new();
    for (size_t i = 0; i < count; i++)
        prometheus_text_add(text, list[i].name, list[i].value);
    api_metric_sink_free(sink);
    AUTO_ROPE struct rope out = {0};
    prometheus_text_take(text, &out);
    prometheus_text_free(text);
    if (common->options.put_prometheus != NULL)
        common->options.put_prometheus(common->options.ctx, &out.buf);
    struct http_blob *blob = rope_take(&out);
    size_t size = http_blob_size(blob);
    AUTO_BUF struct buf whole = {.data = http_blob_copy(blob), .size = size, .capacity = size + 1};
    http_blob_release(blob);
    http_respond_buf(r, 200, PROMETHEUS_MEDIA_TYPE, &whole, NULL, 0);
}

bool api_answer_metrics(struct api_common *common, struct http_request *r, enum metrics_form form)
{
    if (common->options.answer_metrics == NULL)
        return false;
    common->options.answer_metrics(common->options.ctx, r, form);
    return true;
}

void api_metrics_snapshot(void *ctx, struct http_request *r)
{
    const char *timeout = http_query(r, "timeout");
    struct error err;
    int64_t ns;
    // The timeout is only validated, since no metric has to be waited for.
    if (timeout != NULL && text_parse_duration(timeout, &ns, &err) < 0) {
        http_respond_text(r, 400, "Invalid timeout '%s': %s.\n", timeout, err.text);
        return;
    }
    struct api_common *common = api_common_cast(ctx);
    if (!api_answer_metrics(common, r, METRICS_SNAPSHOT))
        answer_snapshot(common, r);
}

void api_metrics_prometheus(void *ctx, struct http_request *r)
{
    const char *path = http_path(r);
    if (!text_ends_with(path, "/metrics") && !text_ends_with(path, "/metrics/")) {
        http_respond_text(r, 404, "There is nothing at '%s'\n", path);
        return;
    }
    struct api_common *common = api_common_cast(ctx);
    if (common->options.before_prometheus != NULL)
        common->options.before_prometheus(common->options.ctx, r, answer_prometheus, common);
    else if (!api_answer_metrics(common, r, METRICS_PROMETHEUS))
        answer_prometheus(common, r);
}
