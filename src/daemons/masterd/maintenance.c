// SPDX-License-Identifier: Apache-2.0
//
// Maintenance: /maintenance/schedule, /maintenance/status, /machine/down and /machine/up, and the
// calls of the operator API.

#include <string.h>

#include "api/understood.h"
#include "base/text.h"
#include "masterd/v1.h"
#include "masterd/views/scheduled_nodes.h"
#include "model/schedule_tag.h"
#include "wire/wire.h"

// ---- schedule ----

// Returns an empty schedule to a client that may not see it.
static const Mesos__V1__Maintenance__Schedule *schedule_for(const struct master_server *server,
                                                            const struct http_request *r)
{
    static const Mesos__V1__Maintenance__Schedule empty = MESOS__V1__MAINTENANCE__SCHEDULE__INIT;
    return principal_sees(api_principal(r), ACTION_GET_MAINTENANCE_SCHEDULE, NULL)
               ? server->core->maintenance->schedule
               : &empty;
}

static void call_get_maintenance_schedule(struct api_v1_request *q)
{
    struct master_server *server = q->ctx;
    Mesos__V1__Master__Response__GetMaintenanceSchedule *body =
        (Mesos__V1__Master__Response__GetMaintenanceSchedule *)api_v1_make_body(q);
    body->schedule = (Mesos__V1__Maintenance__Schedule *)(uintptr_t)schedule_for(server, q->http);
    api_v1_respond(q, &body->base);
}

// With ?former=, a schedule replaces only the one that its client has read. Returns false after it
// has responded.
static bool require_former(const struct master_server *server, struct http_request *r)
{
    const char *former = http_query(r, "former");
    if (former == NULL)
        return true;
    const Mesos__V1__Maintenance__Schedule *latest = server->core->maintenance_wanted->schedule;
    // Somebody who may not read the schedule has seen an empty one, and must not guess another.
    if (latest->n_windows > 0 &&
        !principal_sees(api_principal(r), ACTION_GET_MAINTENANCE_SCHEDULE, NULL)) {
        http_respond_text(r, 403,
                          "This would replace windows that you may not read: you need the "
                          "permission get_maintenance_schedules");
        return false;
    }
    if (strcmp(former, schedule_tag(latest, http_arena(r))) == 0)
        return true;
    http_respond_text(r, 409, "Somebody else has changed the schedule meanwhile: try again");
    return false;
}

static void update_schedule(struct master_server *server, struct http_request *r,
                            const Mesos__V1__Maintenance__Schedule *schedule)
{
    struct error err;
    if (!require_former(server, r))
        return;
    int status = master_update_schedule(server->core, schedule, r, env_now(server->env), &err);
    master_v1_finish(server, r, status, &err);
}

static void call_update_maintenance_schedule(struct api_v1_request *q)
{
    update_schedule(
        q->ctx, q->http,
        ((const Mesos__V1__Master__Call__UpdateMaintenanceSchedule *)q->body)->schedule);
}

static void schedule_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_recovery(server, r) || !api_require_method(r, "GET,POST") ||
        !api_pass(r, api_is_get(r) ? ACTION_LOOK : ACTION_UPDATE_MAINTENANCE_SCHEDULE))
        return;
    if (api_is_get(r)) {
        api_respond_json_message(r, &schedule_for(server, r)->base);
        return;
    }
    size_t size;
    const char *body = http_body(r, &size);
    ProtobufCMessage *message;
    struct error err;
    if (wire_json_decode(&mesos__v1__maintenance__schedule__descriptor, http_arena(r), body, size,
                         &message, &err) < 0) {
        http_respond_text(r, 400, "%s", err.text);
        return;
    }
    // The body replaces the whole schedule, even if more path seems to name one node.
    if (api_require_exact_path(r) && api_require_no_typo(r, "former") &&
        api_check_members(r, message->descriptor, body, size))
        update_schedule(server, r, (const Mesos__V1__Maintenance__Schedule *)message);
}

// ---- status ----

typedef Mesos__V1__Maintenance__ClusterStatus__DrainingMachine draining_t;

static Mesos__V1__Allocator__InverseOfferStatus *make_answer(struct arena *arena,
                                                             const struct inverse *i)
{
    Mesos__V1__Allocator__InverseOfferStatus *status =
        WIRE_NEW(arena, Mesos__V1__Allocator__InverseOfferStatus,
                 mesos__v1__allocator__inverse_offer_status);
    status->status = i->answer;
    status->framework_id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
    status->framework_id->value = arena_strdup(arena, i->framework_id);
    status->timestamp = WIRE_NEW(arena, Mesos__V1__TimeInfo, mesos__v1__time_info);
    status->timestamp->nanoseconds = i->answered;
    return status;
}

// Adds the frameworks' answers to inverse offers to each draining machine. `by_number` is indexed
// by the machine's number.
static void put_answers(struct arena *arena, const struct master *m, draining_t **by_number)
{
    size_t *most = arena_calloc(arena, m->maintenance->machines.count + 1, sizeof(*most));
    LIST_FOREACH (&m->unavailable, const struct agent, unavailable, counted)
        most[master_agent_machine(counted)->number] += counted->inverse.count;
    LIST_FOREACH (&m->unavailable, const struct agent, unavailable, a) {
        size_t number = master_agent_machine(a)->number;
        draining_t *draining = by_number[number];
        if (draining == NULL || most[number] == 0)
            continue;
        if (draining->statuses == NULL)
            draining->statuses = arena_calloc(arena, most[number], sizeof(*draining->statuses));
        MAP_FOREACH (&a->inverse, entry) {
            const struct inverse *i = entry->value;
            if (i->answered != 0)
                draining->statuses[draining->n_statuses++] = make_answer(arena, i);
        }
    }
}

static Mesos__V1__Maintenance__ClusterStatus *make_status(const struct master *m,
                                                          struct http_request *r)
{
    struct arena *arena = http_arena(r);
    const struct map *machines = &m->maintenance->machines;
    Mesos__V1__Maintenance__ClusterStatus *status = WIRE_NEW(
        arena, Mesos__V1__Maintenance__ClusterStatus, mesos__v1__maintenance__cluster_status);
    status->draining_machines =
        arena_calloc(arena, machines->count + 1, sizeof(*status->draining_machines));
    status->down_machines =
        arena_calloc(arena, machines->count + 1, sizeof(*status->down_machines));
    if (!principal_sees(api_principal(r), ACTION_GET_MAINTENANCE_STATUS, NULL))
        return status;
    draining_t **by_number = arena_calloc(arena, machines->count + 1, sizeof(*by_number));
    MAP_FOREACH (machines, entry) {
        const struct machine *machine = entry->value;
        if (machine->is_down) {
            status->down_machines[status->n_down_machines++] = machine->id;
            continue;
        }
        draining_t *draining =
            WIRE_NEW(arena, draining_t, mesos__v1__maintenance__cluster_status__draining_machine);
        draining->id = machine->id;
        by_number[machine->number] = draining;
        status->draining_machines[status->n_draining_machines++] = draining;
    }
    put_answers(arena, m, by_number);
    return status;
}

static void call_get_maintenance_status(struct api_v1_request *q)
{
    struct master_server *server = q->ctx;
    Mesos__V1__Master__Response__GetMaintenanceStatus *body =
        (Mesos__V1__Master__Response__GetMaintenanceStatus *)api_v1_make_body(q);
    body->status = make_status(server->core, q->http);
    api_v1_respond(q, &body->base);
}

static void respond_nodes(const struct master_server *server, struct http_request *r)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key(&w, "nodes");
    master_put_scheduled_nodes(&w, server, api_principal(r), false);
    json_object_close(&w);
    api_respond_json(r, &out);
}

static void status_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_recovery(server, r) || !api_require_method(r, "GET"))
        return;
    if (text_is_equal(http_query(r, "nodes"), "true"))
        respond_nodes(server, r);
    else
        api_respond_json_message(r, &make_status(server->core, r)->base);
}

// ---- down and up ----

typedef int change_fn(struct master *m, Mesos__V1__MachineID *const *ids, size_t count,
                      void *waiter, struct instant now, struct error *err);

static void change_machines(struct master_server *server, struct http_request *r,
                            Mesos__V1__MachineID *const *ids, size_t count, change_fn *change)
{
    struct error err;
    int status = change(server->core, ids, count, r, env_now(server->env), &err);
    master_v1_finish(server, r, status, &err);
}

static void call_start_maintenance(struct api_v1_request *q)
{
    const Mesos__V1__Master__Call__StartMaintenance *body =
        (const Mesos__V1__Master__Call__StartMaintenance *)q->body;
    change_machines(q->ctx, q->http, body->machines, body->n_machines, master_start_maintenance);
}

static void call_stop_maintenance(struct api_v1_request *q)
{
    const Mesos__V1__Master__Call__StopMaintenance *body =
        (const Mesos__V1__Master__Call__StopMaintenance *)q->body;
    change_machines(q->ctx, q->http, body->machines, body->n_machines, master_stop_maintenance);
}

static void machine_endpoint(struct master_server *server, struct http_request *r,
                             change_fn *change)
{
    if (!master_require_recovery(server, r) || !api_require_method(r, "POST"))
        return;
    size_t size;
    const char *body = http_body(r, &size);
    ProtobufCMessage **messages;
    size_t count;
    struct error err;
    if (wire_json_decode_list(&mesos__v1__machine_id__descriptor, http_arena(r), body, size,
                              &messages, &count, &err) < 0) {
        http_respond_text(r, 400, "%s", err.text);
        return;
    }
    bool kills = change == master_start_maintenance;
    if ((kills ? api_require_understood(r, "") : api_require_no_typo(r, "")) &&
        api_check_members(r, &mesos__v1__machine_id__descriptor, body, size))
        change_machines(server, r, (Mesos__V1__MachineID *const *)messages, count, change);
}

static void down_endpoint(void *ctx, struct http_request *r)
{
    machine_endpoint(ctx, r, master_start_maintenance);
}

static void up_endpoint(void *ctx, struct http_request *r)
{
    machine_endpoint(ctx, r, master_stop_maintenance);
}

const struct api_route master_maintenance_routes[] = {
    {"/maintenance/schedule", ACTION_BY_CALL, NULL, schedule_endpoint,
     "When which machines go down; POST replaces it."},
    {"/maintenance/status", ACTION_LOOK, NULL, status_endpoint,
     "Machines that drain, with what frameworks answered, and those that are down."},
    {"/machine/down", ACTION_START_MAINTENANCE, NULL, down_endpoint,
     "Takes machines of the schedule down."},
    {"/machine/up", ACTION_STOP_MAINTENANCE, NULL, up_endpoint,
     "Brings machines up again, out of the schedule."},
    {0},
};

const struct api_v1_row master_maintenance_calls[] = {
    {"GET_MAINTENANCE_STATUS", ACTION_LOOK, call_get_maintenance_status, NULL, 0},
    {"GET_MAINTENANCE_SCHEDULE", ACTION_LOOK, call_get_maintenance_schedule, NULL, 0},
    {"UPDATE_MAINTENANCE_SCHEDULE", ACTION_UPDATE_MAINTENANCE_SCHEDULE,
     call_update_maintenance_schedule, NULL, 0},
    {"START_MAINTENANCE", ACTION_START_MAINTENANCE, call_start_maintenance, NULL, 0},
    {"STOP_MAINTENANCE", ACTION_STOP_MAINTENANCE, call_stop_maintenance, NULL, 0},
    {0},
};
