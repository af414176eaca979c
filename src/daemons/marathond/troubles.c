// SPDX-License-Identifier: Apache-2.0
//
// Runs the core's inspections in the background, adds what only the shell knows, and tells the
// master. A standby has inspections too, and answers for itself.

#include "marathond/troubles.h"

#include "base/mem.h"
#include "marathon/inspection.h"

#define PAUSE_MIN_NS NS_PER_S // between two inspections
#define PAUSE_MAX_NS (10 * NS_PER_S)
#define PAUSE_PER_SLICE_NS (50 * NS_PER_MS) // so they take about a hundredth of a processor
#define ELECTION_NS (10 * NS_PER_S)         // a failover is no trouble

struct service_troubles {
    struct marathon_server *server;
    struct inspection *inspection;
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
    if (server->leads) {
        examine_leader(t);
    } else if (server->leader == NULL) {
        AUTO_BUF struct buf why = BUF_INIT;
        replica_put_obstacle(server->replica, &why);
        raise_own(t, (struct trouble){.kind = TROUBLE_SERVICE_NO_LEADER,
                                      .values = {why.size > 0 ? why.data : "none is elected"},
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
    inspection_free(t->inspection);
    buf_free(&t->report);
    mem_free(t);
}

void service_troubles_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    struct http_header headers[HTTP_OWN_HEADERS_MAX];
    struct marathon_request asker = {0};
    AUTO_BUF struct buf body = BUF_INIT;
    ranks_describe(server, r, &asker);
    inspection_put_json(server->troubles->inspection, &asker, &body);
    size_t count = http_put_headers(server, r, headers);
    http_respond_buf(r, 200, "application/json", &body, headers, count);
}

// ---- metrics ----

static void put_gauge(struct buf *out, const char *name, const char *help, uint64_t value)
{
    buf_printf(out, "# HELP marathon_%s %s\n# TYPE marathon_%s gauge\nmarathon_%s %llu\n", name,
               help, name, name, (unsigned long long)value);
}

// A standby has no work, and a 0 would say that none waits.
static void put_work(const struct work_figures *f, struct buf *out)
{
    put_gauge(out, "instances_wanted", "Instances that apps and pods should have.",
              f->instances_wanted);
    put_gauge(out, "instances_missing", "Those of them that are not ready.", f->instances_missing);
    put_gauge(out, "apps_short", "Apps and pods that miss an instance.", f->apps_short);
    put_gauge(out, "jobs", "Defined jobs.", f->jobs);
    put_gauge(out, "job_runs_pending", "Runs of defined jobs that wait for an agent.",
              f->job_runs_waiting);
    put_gauge(out, "elements_running", "Elements of submitted runs that run.", f->elements_running);
    put_gauge(out, "elements_pending", "Elements of submitted runs that wait, for any reason.",
              f->elements_pending);
    put_gauge(out, "elements_queued", "Pending elements that wait only for their turn.",
              f->elements_queued);
    put_gauge(out, "queue_longest_wait_seconds", "The longest wait of a run with such elements.",
              (uint64_t)f->longest_wait_ms / 1000);
}

void service_troubles_put_metrics(const struct marathon_server *server, struct buf *out)
{
    const struct service_troubles *t = server->troubles;
    put_gauge(out, "leader", "1 if this service leads.", server->leads);
    if (t->knows_work)
        put_work(inspection_figures(t->inspection), out);
}
