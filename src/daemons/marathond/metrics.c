// SPDX-License-Identifier: Apache-2.0
//
// Marathon's names have the type in them, against Prometheus' conventions. They stay. Those that
// our alert rules and dashboard use also have a twin that conforms.

#include "marathond/metrics.h"

#include <string.h>

#include "api/prometheus.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathond/troubles.h"

struct number {
    char name[64];
    bool is_counter;
    uint64_t value;
    const char *help;
};

enum { OWN_NUMBER_COUNT = 8 };

struct numbers {
    struct number list[OWN_NUMBER_COUNT + REPLICA_METRICS_MAX];
    size_t count;
};

// The examples in packaging/monitoring drop the old names of these.
static const struct {
    const char *name;
    const char *twin;
} twins[] = {
    {"marathon.apps.active.gauge", "marathon_apps"},
    {"marathon.deployments.active.gauge", "marathon_deployments"},
    {"marathon.uptime.gauge.seconds", "marathon_uptime_seconds"},
    {"marathon.tasks.launched.counter", "marathon_tasks_launched_total"},
    {"marathon.tasks.ended.counter", "marathon_tasks_ended_total"},
    {"marathon.members.voters.gauge", "marathon_members_voting"},
    {"marathon.members.sound_voters.gauge", "marathon_members_sound_voters"},
};

static void add_of_group(void *ctx, const char *name, bool is_counter, uint64_t value)
{
    struct numbers *numbers = ctx;
    struct number *number = &numbers->list[numbers->count++];
    char at_masters[sizeof(number->name)];
    text_format(at_masters, sizeof(at_masters), "members/%s", name);
    const char *help = prometheus_find_help(at_masters);
    *number = (struct number){
        .is_counter = is_counter, .value = value, .help = help != NULL ? help : name};
    text_format(number->name, sizeof(number->name), "marathon.members.%s.%s", name,
                is_counter ? "counter" : "gauge");
}

static void find_numbers(const struct marathon_server *server, struct numbers *numbers)
{
    struct marathon_counts counts = marathon_count(server->core);
    int64_t uptime = (env_now(server->env).mono - server->started.mono) / NS_PER_S;
    const struct number found[OWN_NUMBER_COUNT] = {
        {"marathon.apps.active.gauge", false, counts.apps, "Defined apps."},
        {"marathon.groups.active.gauge", false, counts.groups, "Groups of apps."},
        {"marathon.deployments.active.gauge", false, counts.deployments,
         "Deployments in progress."},
        {"marathon.instances.running.gauge", false, counts.running, "Instances that run."},
        {"marathon.instances.staged.gauge", false, counts.instances - counts.running,
         "The other instances."},
        {"marathon.uptime.gauge.seconds", false, (uint64_t)uptime, "Since mesos-marathon began."},
        {"marathon.tasks.launched.counter", true, counts.launched, "Tasks that were launched."},
        {"marathon.tasks.ended.counter", true, counts.ended, "Tasks that have ended."},
    };
    memcpy(numbers->list, found, sizeof(found));
    numbers->count = OWN_NUMBER_COUNT;
    replica_walk_metrics(server->replica, add_of_group, numbers);
}

// ---- JSON ----

static void put_numbers(const struct numbers *all, bool counters, struct json_writer *w)
{
    json_key(w, counters ? "counters" : "gauges");
    json_object_open(w);
    for (const struct number *n = all->list; n < all->list + all->count; n++) {
        if (n->is_counter != counters)
            continue;
        json_key(w, n->name);
        json_object_open(w);
        json_key_u64(w, counters ? "count" : "value", n->value);
        json_object_close(w);
    }
    json_object_close(w);
}

void service_metrics_put_json(const struct marathon_server *server, struct buf *out)
{
    struct numbers all;
    struct json_writer w;
    find_numbers(server, &all);
    doc_begin(&w, out);
    JSON_KEY_STRING(&w, "version", "5.0.0");
    put_numbers(&all, true, &w);
    put_numbers(&all, false, &w);
    DOC_KEY_RAW(&w, "histograms", "{}");
    DOC_KEY_RAW(&w, "meters", "{}");
    DOC_KEY_RAW(&w, "timers", "{}");
    json_object_close(&w);
}

// ---- Prometheus ----

static void put_family(struct buf *out, const char *family, const struct number *n)
{
    prometheus_put_head(out, family, n->is_counter ? PROMETHEUS_COUNTER : PROMETHEUS_GAUGE,
                        n->help);
    buf_printf(out, "%s %llu\n", family, (unsigned long long)n->value);
}

void service_metrics_put_prometheus(const struct marathon_server *server, struct buf *out)
{
    struct numbers all;
    find_numbers(server, &all);
    for (const struct number *n = all.list; n < all.list + all.count; n++) {
        char family[sizeof(n->name)];
        memcpy(family, n->name, sizeof(family));
        for (char *at = strchr(family, '.'); at != NULL; at = strchr(at, '.'))
            *at = '_';
        put_family(out, family, n);
        for (size_t i = 0; i < ARRAY_COUNT(twins); i++)
            if (strcmp(twins[i].name, n->name) == 0)
                put_family(out, twins[i].twin, n);
    }
    service_troubles_put_metrics(server, out);
}
