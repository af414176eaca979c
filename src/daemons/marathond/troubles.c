// SPDX-License-Identifier: Apache-2.0
//
// Runs the core's inspections in the background, adds what only the shell knows, and tells the
// master. A standby has inspections too, and answers for itself.

#include "marathond/troubles.h"

#include "api/checkup.h"
#include "api/common.h"
#include "api/locking.h"
#include "api/prometheus.h"
#include "base/mem.h"
#include "marathon/inspection.h"
#include "marathond/fellows.h"

#define PAUSE_MIN_NS NS_PER_S // between two inspections
#define PAUSE_MAX_NS (10 * NS_PER_S)
#define PAUSE_PER_SLICE_NS (50 * NS_PER_MS) // so they take about a hundredth of a processor
#define ELECTION_NS (10 * NS_PER_S)         // a failover is no trouble

struct service_troubles {
    struct marathon_server *server;
    struct inspection *inspection;
    struct checkup *machine;
    struct fellows *fellows;
    struct timer pause;
    struct env_hook work;
    int64_t slice_count; // of this inspection
    bool has_state;      // it began with the state loaded
    bool knows_work;     // the last whole one did
    struct buf report;   // for the master
    uint64_t report_changes;
    char name[HOST_SIZE + 8];
};

static void raise_own(struct service_troubles *t, struct trouble trouble)
{
    if (trouble.subject == NULL)
        trouble.subject = t->name;
    troubles_raise(inspection_troubles(t->inspection), &trouble, env_now(t->server->env));
}

static void examine_leader(struct service_troubles *t)
{
    struct marathon_server *server = t->server;
    if (!server->recovered) {
        raise_own(t, (struct trouble){.kind = TROUBLE_SERVICE_STARTING});
        return;
    }
    if (server->is_displaced)
        raise_own(t, (struct trouble){.kind = TROUBLE_SERVICE_DISPLACED});
    else if (!server->core->is_subscribed)
        raise_own(t, (struct trouble){.kind = TROUBLE_SERVICE_NO_MASTER, .wait_ns = ELECTION_NS});
    const char *stranded = predecessor_find_stranded(server);
    if (stranded != NULL)
        raise_own(t, (struct trouble){.kind = TROUBLE_SERVICE_NOT_TAKEN_OVER,
                                      .values = {stranded},
                                      .wait_ns = ELECTION_NS});
    if (!server_can_write(server))
        raise_own(t, (struct trouble){.kind = TROUBLE_SERVICE_CANNOT_WRITE,
                                      .values = {replica_place_name(server->replica)}});
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **roles = NULL;
    size_t count =
        server->refused_roles.count > 0 ? marathon_roles(server->core, arena, &roles) : 0;
    for (size_t i = 0; i < count; i++)
        if (map_has(&server->refused_roles, roles[i]))
            raise_own(t,
                      (struct trouble){.kind = TROUBLE_SERVICE_ROLE_REFUSED, .subject = roles[i]});
}

static void examine_process(struct service_troubles *t)
{
    struct marathon_server *server = t->server;
    AUTO_BUF struct buf why = BUF_INIT;
    checkup_raise(t->machine, inspection_troubles(t->inspection), t->name, false);
    api_locking_judge_logins(server->router, users_is_writer, server,
                             inspection_troubles(t->inspection), t->name, "mesos-marathon");
    if (name_server_failure(server) != NULL)
        raise_own(t, (struct trouble){.kind = TROUBLE_DNS_PORT_CLOSED,
                                      .values = {name_server_failure(server)}});
    fellows_examine(t->fellows);
    if (server->leads)
        examine_leader(t);
    if (server->leads && replica_must_wait(server->replica))
        buf_puts(&why, replica_loss(server->replica));
    else if (!server->leads && server->leader == NULL)
        replica_put_obstacle(server->replica, &why);
    if (why.size > 0) {
        raise_own(t, (struct trouble){.kind = TROUBLE_SERVICE_NO_LEADER,
                                      .values = {why.data},
                                      .wait_ns = ELECTION_NS});
    }
}

static void tell_master(struct service_troubles *t)
{
    const struct troubles *set = inspection_troubles(t->inspection);
    if (t->server->scheduler == NULL || !t->knows_work)
        return;
    if (t->report.size == 0 || t->report_changes != troubles_changes(set)) {
        buf_clear(&t->report);
        troubles_put_report(set, &t->report);
        t->report_changes = troubles_changes(set);
    }
    scheduler_report_troubles(t->server->scheduler, &t->report);
}

static void on_work(struct env_hook *hook, struct instant now)
{
    struct service_troubles *t = CONTAINER_OF(hook, struct service_troubles, work);
    t->slice_count++;
    if (!inspection_go_on(t->inspection, now)) {
        env_in_background(t->server->env, hook);
        return;
    }
    t->knows_work = t->has_state;
    tell_master(t);
    int64_t pause_ns = PAUSE_MIN_NS + (t->slice_count - 1) * PAUSE_PER_SLICE_NS;
    env_timer_set(t->server->env, &t->pause, pause_ns < PAUSE_MAX_NS ? pause_ns : PAUSE_MAX_NS);
}

static void on_pause_over(struct timer *timer, struct instant now)
{
    (void)now;
    struct service_troubles *t = CONTAINER_OF(timer, struct service_troubles, pause);
    if (t->server->failed)
        return;
    t->slice_count = 0;
    t->has_state = t->server->recovered;
    inspection_begin(t->inspection);
    examine_process(t);
    env_in_background(t->server->env, &t->work);
}

void service_troubles_begin(struct marathon_server *server)
{
    struct service_troubles *t = server->troubles = mem_zalloc(sizeof(*t));
    t->server = server;
    t->inspection = inspection_new(server->core);
    t->pause.run = on_pause_over;
    t->work.run = on_work;
    list_init(&t->work.link);
    snprintf(t->name, sizeof(t->name), "%s:%u", server->hostname,
             (unsigned)marathon_server_port(server));
    t->fellows = fellows_new(server, inspection_troubles(t->inspection), t->name);
    t->machine = checkup_new(&(struct checkup_options){.env = server->env,
                                                       .program = "mesos-marathon",
                                                       .unit = "mesos-marathon",
                                                       .work_dir = server->flags->work_dir});
    env_timer_set(server->env, &t->pause, 0);
}

void service_troubles_renew(struct marathon_server *server)
{
    struct service_troubles *t = server->troubles;
    env_hook_cancel(&t->work);
    env_timer_set(server->env, &t->pause, 0);
}

void service_troubles_free(struct marathon_server *server)
{
    struct service_troubles *t = TAKE_PTR(server->troubles);
    if (t == NULL)
        return;
    env_timer_cancel(server->env, &t->pause);
    env_hook_cancel(&t->work);
    checkup_free(t->machine);
    fellows_free(t->fellows);
    inspection_free(t->inspection);
    buf_free(&t->report);
    mem_free(t);
}

static void put_peer(void *ctx, const char *address)
{
    json_string(ctx, address);
}

// Adds members to the object that `body` ends with.
static void add_addresses(const struct marathon_server *server, struct buf *body)
{
    struct json_writer w;
    body->size--;
    buf_puts(body, ",\"self\":");
    json_begin(&w, body);
    json_string(&w, server->troubles->name);
    buf_puts(body, ",\"peers\":");
    json_begin(&w, body);
    json_array_open(&w);
    replica_walk_peers(server->replica, put_peer, &w);
    json_array_close(&w);
    buf_putc(body, '}');
}

void service_troubles_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    struct http_header headers[HTTP_OWN_HEADERS_MAX];
    struct marathon_request asker = {0};
    AUTO_BUF struct buf body = BUF_INIT;
    struct error why;
    size_t limit = 0;
    if (checkup_read_limit(r, &limit, &why) < 0) {
        http_respond_error(server, r, 400, why.text);
        return;
    }
    ranks_describe(server, r, &asker);
    inspection_put_json(server->troubles->inspection, &asker, limit, &body);
    add_addresses(server, &body);
    size_t count = http_put_headers(server, r, headers);
    http_respond_buf(r, 200, "application/json", &body, headers, count);
}

void service_troubles_serve_own(void *ctx, struct http_request *r)
{
    const struct marathon_server *server = ctx;
    fellows_answer(server->troubles->fellows, r);
}

// ---- metrics ----

// Writes the metrics of troubles, disk and certificate, under the names that all daemons use.
static void put_shared(const struct service_troubles *t, struct buf *out)
{
    struct api_metric_sink *sink = api_metric_sink_new();
    struct prometheus_text *text = prometheus_text_new();
    AUTO_ROPE struct rope rope = {0};
    size_t count;
    checkup_put_metrics(t->machine, inspection_troubles(t->inspection), sink);
    const struct api_metric *list = api_metric_sink_list(sink, &count);
    for (size_t i = 0; i < count; i++)
        prometheus_text_add(text, list[i].name, list[i].value);
    prometheus_text_take(text, &rope);
    struct http_blob *blob = rope_take(&rope);
    AUTO_FREE char *lines = http_blob_copy(blob);
    buf_puts(out, lines);
    http_blob_release(blob);
    prometheus_text_free(text);
    api_metric_sink_free(sink);
}

static void put_gauge(struct buf *out, const char *name, const char *help, uint64_t value)
{
    buf_printf(out, "# HELP marathon_%s %s\n# TYPE marathon_%s gauge\nmarathon_%s %llu\n", name,
               help, name, name, (unsigned long long)value);
}

// Writes the metrics of work. A standby leaves them out, since a 0 would say that nothing waits.
static void put_work(const struct work_figures *f, struct buf *out)
{
    put_gauge(out, "instances_wanted", "Instances that apps and pods should have.",
              f->instances_wanted);
    put_gauge(out, "instances_missing", "Those of them that are not ready.", f->instances_missing);
    put_gauge(out, "apps_short", "Apps and pods that miss an instance.", f->apps_short);
    put_gauge(out, "jobs", "Defined jobs.", f->jobs);
    put_gauge(out, "job_runs_pending", "Runs of defined jobs that wait for an agent.",
              f->job_runs_waiting);
    put_gauge(out, "elements_running", "Batch jobs and array tasks that run.", f->elements_running);
    put_gauge(out, "elements_pending", "Batch jobs and array tasks that wait, for any reason.",
              f->elements_pending);
    put_gauge(out, "elements_queued", "Pending jobs and array tasks that wait only for their turn.",
              f->elements_queued);
    put_gauge(out, "queue_longest_wait_seconds", "The longest wait among those jobs.",
              (uint64_t)f->longest_wait_ms / 1000);
}

void service_troubles_put_metrics(const struct marathon_server *server, struct buf *out)
{
    const struct service_troubles *t = server->troubles;
    put_shared(t, out);
    put_gauge(out, "leader", "1 if this service leads.", server->leads);
    if (t->knows_work)
        put_work(inspection_figures(t->inspection), out);
}
