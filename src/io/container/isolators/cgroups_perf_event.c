// SPDX-License-Identifier: Apache-2.0
//
// Counts --perf_events for each container. Every --perf_interval, one perf(1) counts in all
// containers for --perf_duration. It prints lines of "VALUE,UNIT,EVENT,CGROUP,..."; the latest
// output is kept for usage requests.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "container/cgroup_driver.h"
#include "container/isolators/isolator.h"
#include "wire/wire.h"

static const char program[] = "/usr/bin/perf";

struct perf_sampler {
    struct containerizer *owner;
    struct timer timer;
    struct program *perf; // NULL: none is running
    char *report;         // the latest output, or NULL
    double began, timestamp;
};

static void on_counted(void *ctx, struct program_result *result)
{
    struct perf_sampler *sampler = ctx;
    sampler->perf = NULL;
    mem_free(sampler->report);
    sampler->report = mem_strdup(result->output);
    sampler->timestamp = sampler->began;
    if (result->end != PROGRAM_SUCCEEDED)
        log_warning("perf failed: %.*s", (int)strcspn(sampler->report, "\n"), sampler->report);
}

// Returns the container's cgroup path relative to the mount.
static char *path_of(const struct container *container)
{
    return mem_printf("%s/%s", container->owner->options.cgroups_root, container->cgroup->id);
}

static bool is_counted(const struct container *container)
{
    return container->state == CONTAINER_RUNNING && container_own_cgroup(container) != NULL &&
           container->parent == NULL;
}

static int count(struct perf_sampler *sampler, struct error *err)
{
    const struct containerizer *c = sampler->owner;
    AUTO_BUF struct buf events = BUF_INIT, groups = BUF_INIT;
    // perf pairs the two lists by position, so each event is repeated for each container.
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        if (!is_counted(container))
            continue;
        AUTO_FREE char *path = path_of(container);
        AUTO_FREE char *names = mem_strdup(c->options.perf_events);
        char *save = NULL;
        for (char *name = strtok_r(names, ",", &save); name != NULL;
             name = strtok_r(NULL, ",", &save)) {
            buf_printf(&events, "%s%s", events.size > 0 ? "," : "", name);
            buf_printf(&groups, "%s%s", groups.size > 0 ? "," : "", path);
        }
    }
    if (events.size == 0)
        return 0;
    AUTO_FREE char *seconds = mem_printf("%.3f", (double)c->options.perf_duration_ns / 1e9);
    const struct program_order order = {
        .arguments = (const char *[]){program, "stat", "--all-cpus", "--field-separator", ",",
                                      "--log-fd", "1", "--event", events.data, "--cgroup",
                                      groups.data, "--", "sleep", seconds, NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, PROGRAM_OUTPUT),
    };
    sampler->began = (double)env_now(c->env).wall / 1e9;
    return program_start(c->env, &order, on_counted, sampler, &sampler->perf, err);
}

static void on_due(struct timer *timer, struct instant)
{
    struct perf_sampler *sampler = CONTAINER_OF(timer, struct perf_sampler, timer);
    struct error err;
    if (sampler->perf == NULL && count(sampler, &err) < 0)
        log_warning("No events are counted: %s", err.text);
    env_timer_set(sampler->owner->env, timer, sampler->owner->options.perf_interval_ns);
}

// ---- the isolator ----

static int start(struct containerizer *c, struct error *err)
{
    struct perf_sampler *sampler = c->perf = mem_zalloc(sizeof(*sampler));
    sampler->owner = c;
    sampler->timer.run = on_due;
    if (c->options.perf_events == NULL)
        return 0;
    if (c->options.perf_duration_ns > c->options.perf_interval_ns) {
        return error_set(err, -EINVAL,
                         "Flag 'perf_duration' must not be longer than 'perf_interval'");
    }
    if (access(program, X_OK) < 0)
        return error_errno(err, -errno, "Flag 'perf_events' needs the program '%s'", program);
    env_timer_set(c->env, &sampler->timer, 0);
    return 0;
}

static void stop(struct containerizer *c)
{
    struct perf_sampler *sampler = c->perf;
    if (sampler == NULL)
        return;
    env_timer_cancel(c->env, &sampler->timer);
    program_detach(sampler->perf);
    mem_free(sampler->report);
    mem_free(sampler);
    c->perf = NULL;
}

// "L1-dcache-loads" sets the field l1_dcache_loads. An event without a field is ignored.
static void put_value(Mesos__V1__PerfStatistics *statistics, const char *event, const char *value)
{
    char name[64];
    size_t size = 0;
    for (; event[size] != '\0' && event[size] != ':' && size < sizeof(name) - 1; size++) {
        char c = event[size];
        name[size] = (char)(c == '-' ? '_' : c >= 'A' && c <= 'Z' ? c + 32 : c);
    }
    name[size] = '\0';
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field_by_name(
        &mesos__v1__perf_statistics__descriptor, name);
    char *end;
    double number = strtod(value, &end);
    if (field == NULL || field->label != PROTOBUF_C_LABEL_OPTIONAL || end == value)
        return;
    char *base = (char *)statistics;
    *(protobuf_c_boolean *)(base + field->quantifier_offset) = true;
    if (field->type == PROTOBUF_C_TYPE_DOUBLE)
        memcpy(base + field->offset, &number, sizeof(number));
    else
        memcpy(base + field->offset, &(uint64_t){(uint64_t)number}, sizeof(uint64_t));
}

static int usage(struct container *container, struct arena *arena,
                 Mesos__V1__ResourceStatistics *statistics, struct error *)
{
    const struct perf_sampler *sampler = container->owner->perf;
    if (sampler->report == NULL || !is_counted(container))
        return 0;
    AUTO_FREE char *path = path_of(container);
    AUTO_FREE char *report = mem_strdup(sampler->report);
    char *rest = report;
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *value = strsep(&line, ",");
        const char *unit = strsep(&line, ",");
        const char *event = strsep(&line, ",");
        const char *group = strsep(&line, ",");
        if (unit == NULL || event == NULL || group == NULL || strcmp(group, path) != 0)
            continue;
        if (statistics->perf == NULL) {
            statistics->perf =
                WIRE_NEW(arena, Mesos__V1__PerfStatistics, mesos__v1__perf_statistics);
            statistics->perf->timestamp = sampler->timestamp;
            statistics->perf->duration = (double)container->owner->options.perf_duration_ns / 1e9;
        }
        put_value(statistics->perf, event, value);
    }
    return 0;
}

// This isolator only measures.
static bool is_needed(const struct container *)
{
    return false;
}

const struct isolator isolator_cgroups_perf_event = {
    .name = "cgroups/perf_event",
    .controllers = CGROUP_BIT(PERF_EVENT),
    .start = start,
    .is_needed = is_needed,
    .stop = stop,
    .usage = usage,
};
