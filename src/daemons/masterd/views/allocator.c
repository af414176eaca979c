// SPDX-License-Identifier: Apache-2.0
//
// GET /master/allocator?framework=ID, and the operator API's MESETA_EXPLAIN_OFFERS. They show a
// framework's recent offers, and why each group of agents is not offered to it now. This visits
// every agent, so it is meant for people and not for polling. It runs in pieces and takes no
// snapshot: changes made meanwhile may or may not show.

#include <string.h>

#include "allocator/allocator.h"
#include "base/mem.h"
#include "master/internal.h"
#include "master/labels.h"
#include "masterd/v1.h"
#include "masterd/views/answers.h"
#include "masterd/views/sight.h"
#include "masterd/views/v0.h"
#include "wire/wire.h"

enum { AGENTS_NAMED = 10, AMOUNTS_NAMED = 16 };

// The agents that are not offered for the same reason, in one role.
struct group {
    enum allocator_reason reason;
    char *detail;
    size_t count;
    const char *agent_ids[AGENTS_NAMED]; // NULL: the agent is not registered
    const char *names[AMOUNTS_NAMED];
    int64_t amounts[AMOUNTS_NAMED]; // free on all of them, in thousandths
    size_t name_count;
    int64_t first_until_ns, last_until_ns; // when the first and the last filter expire
    size_t offered_to_others;              // agents with offers to other frameworks
    size_t offered_to_it;
    size_t in_maintenance; // agents whose machines are in the maintenance schedule
    const char *other;     // the id of one of those other frameworks
    const char *other_name;
};

// In the request's arena.
struct answer {
    struct env_hook hook;
    struct master_server *server;
    struct http_request *request;
    struct api_v1_request *call; // NULL: it was no call of the operator API
    const struct principal *who;
    const char *framework_id;
    const char **agent_ids; // copied when the request came
    size_t agent_count;
    size_t next; // index of the next agent to examine
    const struct master *master;
    const struct framework *framework; // looked up again for each piece
    struct arena *arena;
    struct map roles;      // role -> struct map: reason and detail -> struct group
    const char *held_back; // why the current role gets no offers at all, or NULL
    struct json_writer w;
};

static const char *const reason_names[] = {
    [ALLOCATOR_DEACTIVATED] = "AGENT_INACTIVE",
    [ALLOCATOR_NOT_WHITELISTED] = "NOT_WHITELISTED",
    [ALLOCATOR_NOTHING_FREE] = "NOTHING_FREE",
    [ALLOCATOR_REGION] = "REGION",
    [ALLOCATOR_GPUS] = "GPUS",
    [ALLOCATOR_CONSTRAINTS] = "OFFER_CONSTRAINTS",
    [ALLOCATOR_RESERVED] = "RESERVED",
    [ALLOCATOR_CAPABILITY] = "CAPABILITY",
    [ALLOCATOR_MINIMUM] = "BELOW_MINIMUM",
    [ALLOCATOR_FILTERED] = "FILTERED",
    [ALLOCATOR_SHARED] = "SHARED",
    [ALLOCATOR_LIMIT] = "QUOTA_LIMIT",
    [ALLOCATOR_HEADROOM] = "QUOTA_HEADROOM",
    [ALLOCATOR_NEXT] = "NEXT_ROUND",
};

static const char *const reason_texts[] = {
    [ALLOCATOR_DEACTIVATED] = "the agent is taken out of service",
    [ALLOCATOR_NOT_WHITELISTED] = "its host is not in the master's --whitelist",
    [ALLOCATOR_NOTHING_FREE] = "nothing is free: it is used by tasks or stands in offers",
    [ALLOCATOR_REGION] = "it is in another region, and the framework is not REGION_AWARE",
    [ALLOCATOR_GPUS] = "it has GPUs, and the framework has not the capability GPU_RESOURCES",
    [ALLOCATOR_CONSTRAINTS] = "the framework's offer constraints exclude it",
    [ALLOCATOR_RESERVED] = "what is free is reserved for another role",
    [ALLOCATOR_CAPABILITY] = "the framework lacks a capability for what is free",
    [ALLOCATOR_MINIMUM] = "too little is free",
    [ALLOCATOR_FILTERED] =
        "the framework declined what is free there, or more, and its filter holds",
    [ALLOCATOR_SHARED] = "only a shared volume is free, and it stands in another offer",
    [ALLOCATOR_LIMIT] = "the quota limit is reached",
    [ALLOCATOR_HEADROOM] = "what is free is kept for guarantees of other roles",
    [ALLOCATOR_NEXT] = "nothing is in the way: it is offered in the next round",
};

// ---- grouping ----

static const char *inactive_detail(const struct agent *a)
{
    if (a == NULL || a->channel == NULL)
        return "not connected";
    const struct deactivation *d = map_get(&a->master->deactivations, a->id);
    if (d == NULL || !d->now.is_deactivated)
        return a->obstacle != NULL ? a->obstacle : "inactive";
    return d->now.is_draining ? "draining" : "deactivated by an operator";
}

static struct group *find_group(struct answer *answer, const char *role,
                                enum allocator_reason reason, const char *detail)
{
    struct map *groups = map_get(&answer->roles, role);
    if (groups == NULL) {
        groups = mem_zalloc(sizeof(*groups));
        map_put(&answer->roles, role, groups);
    }
    const char *key = arena_printf(answer->arena, "%d %s", (int)reason, detail);
    struct group *group = map_get(groups, key);
    if (group == NULL) {
        group = arena_calloc(answer->arena, 1, sizeof(*group));
        group->reason = reason;
        group->detail = arena_strdup(answer->arena, detail);
        map_put(groups, key, group);
    }
    return group;
}

static void add_free(struct answer *answer, struct group *group, const struct resources *free)
{
    const char **names;
    size_t count = resources_scalar_names(free, answer->arena, &names);
    for (size_t i = 0; i < count; i++) {
        size_t at = 0;
        while (at < group->name_count && strcmp(group->names[at], names[i]) != 0)
            at++;
        if (at == AMOUNTS_NAMED)
            continue;
        group->names[at] = names[i];
        group->name_count += at == group->name_count;
        group->amounts[at] += resources_scalar(free, names[i]);
    }
}

static void name_other(struct answer *answer, struct group *group, const struct framework *f)
{
    if ((group->other != NULL && strcmp(group->other, f->id) == 0) ||
        !master_sees(answer->who, RECORD_FRAMEWORK, f))
        return;
    group->other = arena_strdup(answer->arena, f->id);
    group->other_name = arena_strdup(answer->arena, f->info->name);
}

static void note_agent(void *ctx, const char *role, const char *agent_id,
                       const struct allocator_why *why)
{
    struct answer *answer = ctx;
    const struct agent *a = master_agent(answer->master, agent_id);
    const char *detail = why->reason == ALLOCATOR_DEACTIVATED ? inactive_detail(a) : why->detail;
    struct group *group = find_group(answer, role, why->reason, detail);
    if (a != NULL && group->count < AGENTS_NAMED)
        group->agent_ids[group->count] = arena_strdup(answer->arena, agent_id);
    group->count++;
    add_free(answer, group, why->free);
    if (why->until_ns > 0) {
        if (group->first_until_ns == 0 || why->until_ns < group->first_until_ns)
            group->first_until_ns = why->until_ns;
        if (why->until_ns > group->last_until_ns)
            group->last_until_ns = why->until_ns;
    }
    bool is_others = false;
    bool is_its = false;
    if (a != NULL) {
        LIST_FOREACH (&a->offers, struct offer, by_agent, o) {
            is_its = is_its || o->framework == answer->framework;
            if (o->framework != answer->framework) {
                is_others = true;
                name_other(answer, group, o->framework);
            }
        }
    }
    group->in_maintenance += a != NULL && !list_is_empty(&a->unavailable);
    group->offered_to_others += is_others;
    group->offered_to_it += is_its;
}

// ---- telling ----

static void put_sentence(struct answer *answer, const struct group *group)
{
    AUTO_BUF struct buf text = BUF_INIT;
    buf_puts(&text, group->reason == ALLOCATOR_NEXT && answer->held_back != NULL
                        ? "nothing on the agents' side is in the way"
                        : reason_texts[group->reason]);
    if (group->detail[0] != '\0')
        buf_printf(&text, " (%s)", group->detail);
    if (group->first_until_ns > 0) {
        double first =
            (double)(group->first_until_ns - answer->master->now.mono) / (double)NS_PER_S;
        double last = (double)(group->last_until_ns - answer->master->now.mono) / (double)NS_PER_S;
        buf_printf(&text, ", for %.1f s more", first > 0 ? first : 0);
        if (last > first)
            buf_printf(&text, " to %.1f s", last);
    }
    if (group->offered_to_others > 0)
        buf_printf(&text, "; %zu of these agents stand in offers to other frameworks",
                   group->offered_to_others);
    if (group->other != NULL)
        buf_printf(&text, ", as to %s (%s)", group->other, group->other_name);
    if (group->offered_to_it > 0)
        buf_printf(&text, "; %zu of them in offers to this framework", group->offered_to_it);
    if (group->in_maintenance > 0)
        buf_printf(&text,
                   "; %zu of them are to be unavailable for maintenance, which "
                   "offers say, and keeps nothing back",
                   group->in_maintenance);
    json_key_string(&answer->w, "text", text.data);
}

static void put_group(struct answer *answer, const struct group *group)
{
    struct json_writer *w = &answer->w;
    json_object_open(w);
    bool is_held_back = group->reason == ALLOCATOR_NEXT && answer->held_back != NULL;
    json_key_string(w, "reason", is_held_back ? answer->held_back : reason_names[group->reason]);
    put_sentence(answer, group);
    json_key_string(w, "detail", group->detail);
    json_key_u64(w, "agents", group->count);
    json_key(w, "agent_ids"); // only the first few
    json_array_open(w);
    for (size_t i = 0; i < group->count && i < AGENTS_NAMED; i++)
        if (group->agent_ids[i] != NULL)
            json_string(w, group->agent_ids[i]);
    json_array_close(w);
    json_key(w, "free");
    json_object_open(w);
    for (size_t i = 0; i < group->name_count; i++)
        json_key_double(w, group->names[i], (double)group->amounts[i] / 1000);
    json_object_close(w);
    if (group->first_until_ns > 0) {
        int64_t wall = answer->master->now.wall - answer->master->now.mono;
        json_key_double(w, "filtered_until",
                        master_v0_seconds(time_add(group->first_until_ns, wall)));
        json_key_double(w, "filtered_until_last",
                        master_v0_seconds(time_add(group->last_until_ns, wall)));
    }
    json_object_close(w);
}

static const char *standing_text(const struct answer *answer,
                                 const struct allocator_standing *standing)
{
    if (!standing->is_active)
        return "the framework is not connected: it gets no offers";
    if (standing->is_suppressed)
        return "the framework suppressed offers in this role; REVIVE ends that";
    if (standing->paused_until > answer->master->now.mono)
        return "after a failover no offers are made until enough agents are back";
    if (standing->is_sated)
        return "the framework declined everything of late, so those that take something go first";
    if (standing->before + standing->after == 0)
        return "nobody else wants offers";
    if (standing->is_by_chance)
        return arena_printf(answer->arena,
                            "%zu others want offers, and who comes first is drawn by chance: a "
                            "sorter is random; a framework counts once for each of its roles",
                            standing->after);
    return arena_printf(answer->arena,
                        "of the others that want offers %zu come before it and %zu after it; a "
                        "framework counts once for each of its roles",
                        standing->before, standing->after);
}

static void put_role(struct answer *answer, const char *role, const struct map *groups)
{
    struct json_writer *w = &answer->w;
    struct allocator_standing standing;
    if (!allocator_get_standing(answer->master->allocator, answer->framework->id, role, &standing))
        return;
    answer->held_back = !standing.is_active                                ? "FRAMEWORK_INACTIVE"
                        : standing.is_suppressed                           ? "SUPPRESSED"
                        : standing.paused_until > answer->master->now.mono ? "PAUSED"
                                                                           : NULL;
    json_object_open(w);
    json_key_string(w, "role", role);
    json_key_string(w, "text", standing_text(answer, &standing));
    json_key_bool(w, "suppressed", standing.is_suppressed);
    json_key_double(w, "share", standing.share);
    json_key_double(w, "role_share", standing.role_share);
    json_key_i64(w, "filters", standing.filters);
    json_key_u64(w, "before", standing.before);
    json_key_u64(w, "after", standing.after);
    json_key(w, "not_offered");
    json_array_open(w);
    MAP_FOREACH (groups, entry)
        put_group(answer, entry->value);
    json_array_close(w);
    json_object_close(w);
}

static void put_offer(void *ctx, const char *role, const char *agent_id, int64_t wall_ns,
                      const struct resources *offered)
{
    struct answer *answer = ctx;
    struct json_writer *w = &answer->w;
    if (!principal_sees(answer->who, ACTION_VIEW_ROLE, role))
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_RESOURCES struct resources *bare = resources_copy(offered);
    resources_unallocate(bare);
    resources_put_text(bare, &text);
    const struct agent *a = master_agent(answer->master, agent_id);
    json_object_open(w);
    json_key_double(w, "time", master_v0_seconds(wall_ns));
    json_key_string(w, "role", role);
    json_key_string(w, "agent_id", agent_id);
    if (a != NULL) {
        json_key_string(w, "hostname", a->info->hostname);
        json_key_string(w, "node", master_node_name(a));
    }
    json_key_string(w, "resources", text.data);
    json_object_close(w);
}

static void put_offers(struct answer *answer)
{
    const struct framework *f = answer->framework;
    struct json_writer *w = &answer->w;
    size_t outstanding = 0;
    LIST_FOREACH (&f->offers, struct offer, by_framework, o) {
        (void)o;
        outstanding++;
    }
    json_key(w, "offers");
    json_object_open(w);
    json_key_u64(w, "outstanding", outstanding);
    json_key_u64(w, "accepted", f->offers_accepted);
    json_key_u64(w, "declined", f->offers_declined);
    json_key_u64(w, "rescinded", f->offers_rescinded);
    json_key(w, "latest");
    json_array_open(w);
    uint64_t made = allocator_walk_offers(answer->master->allocator, f->id, put_offer, answer);
    json_array_close(w);
    json_key_u64(w, "made", made);
    json_object_close(w);
}

static void put_answer(struct answer *answer)
{
    const struct framework *f = answer->framework;
    struct json_writer *w = &answer->w;
    json_object_open(w);
    json_key_string(w, "framework_id", f->id);
    json_key_string(w, "name", f->info->name);
    json_key_bool(w, "active", f->active);
    put_offers(answer);
    json_key(w, "roles");
    json_array_open(w);
    for (size_t i = 0; i < f->role_count; i++) {
        static const struct map none = MAP_INIT;
        const struct map *groups = map_get(&answer->roles, f->roles[i]);
        if (principal_sees(answer->who, ACTION_VIEW_ROLE, f->roles[i]))
            put_role(answer, f->roles[i], groups != NULL ? groups : &none);
    }
    json_array_close(w);
    json_object_close(w);
}

// ---- asking ----

static void free_groups(struct answer *answer)
{
    env_hook_cancel(&answer->hook);
    MAP_FOREACH (&answer->roles, entry) {
        map_free(entry->value);
        mem_free(entry->value);
    }
    map_free(&answer->roles);
}

static void on_aborted(void *ctx, struct http_request *)
{
    free_groups(ctx);
}

static void refuse(struct http_request *r, const char *framework_id)
{
    http_respond_text(r, 404, "No framework found with ID %s", framework_id);
}

// Parses the endpoint's JSON into the call's message, so that the two cannot differ.
static void respond_call(struct api_v1_request *q, const struct buf *out)
{
    ProtobufCMessage *message;
    struct error err;
    int r = wire_json_decode(&mesos__v1__master__response__meseta_explain_offers__descriptor,
                             http_arena(q->http), out->data, out->size, &message, &err);
    if (r < 0)
        http_respond_text(q->http, 500, "%s", err.text);
    else
        api_v1_respond(q, message);
}

static void respond(struct answer *answer)
{
    AUTO_BUF struct buf out = BUF_INIT;
    json_begin(&answer->w, &out);
    put_answer(answer);
    free_groups(answer);
    if (answer->call != NULL)
        respond_call(answer->call, &out);
    else
        api_respond_json(answer->request, &out);
}

static void look_on(struct env_hook *hook, struct instant now)
{
    struct answer *answer = CONTAINER_OF(hook, struct answer, hook);
    struct master *m = answer->server->core;
    master_enter(m, now);
    answer->framework = master_framework(m, answer->framework_id);
    if (answer->framework == NULL ||
        !master_sees(answer->who, RECORD_FRAMEWORK, answer->framework)) {
        free_groups(answer);
        refuse(answer->request, answer->framework_id);
        return;
    }
    while (answer->next < answer->agent_count) {
        allocator_explain(m->allocator, answer->framework_id, answer->agent_ids[answer->next++],
                          note_agent, answer);
        if (env_piece_is_over()) {
            env_in_background(answer->server->env, hook);
            return;
        }
    }
    respond(answer);
}

// `call` is the operator API's view of `r`, or NULL for the endpoint.
static void explain(struct master_server *server, struct http_request *r,
                    struct api_v1_request *call, const char *framework_id)
{
    const struct master *m = server->core;
    const struct framework *f = master_framework(m, framework_id);
    if (f == NULL || !master_sees(api_principal(r), RECORD_FRAMEWORK, f)) {
        refuse(r, framework_id);
        return;
    }
    struct arena *arena = http_arena(r);
    struct answer *answer = arena_zalloc(arena, sizeof(*answer));
    answer->hook.run = look_on;
    list_init(&answer->hook.link);
    answer->server = server;
    answer->request = r;
    answer->call = call;
    answer->who = api_principal(r);
    answer->framework_id = framework_id;
    answer->master = m;
    answer->arena = arena;
    answer->agent_ids = arena_calloc(arena, m->agents.count + 1, sizeof(*answer->agent_ids));
    MAP_FOREACH (&m->agents, entry)
        answer->agent_ids[answer->agent_count++] = arena_strdup(arena, entry->key);
    http_on_abort(r, on_aborted, answer);
    env_in_background(server->env, &answer->hook);
}

static void allocator_endpoint(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    if (!master_require_leader(server, r) || !api_require_method(r, "GET"))
        return;
    const char *id = http_query(r, "framework");
    if (id == NULL || id[0] == '\0')
        http_respond_text(r, 400, "Missing query parameter: /master/allocator?framework=ID");
    else
        explain(server, r, NULL, id);
}

static void call_explain_offers(struct api_v1_request *q)
{
    const Mesos__V1__Master__Call__MesetaExplainOffers *body =
        (const Mesos__V1__Master__Call__MesetaExplainOffers *)q->body;
    explain(q->ctx, q->http, q, body->framework_id->value);
}

const struct api_route master_allocator_routes[] = {
    {"/allocator", ACTION_LOOK, NULL, allocator_endpoint,
     "Why a framework (?framework=ID) is offered what it is, and not the rest."},
    {0},
};

const struct api_v1_row master_allocator_calls[] = {
    {"MESETA_EXPLAIN_OFFERS", ACTION_LOOK, call_explain_offers, NULL, 0},
    {0},
};
