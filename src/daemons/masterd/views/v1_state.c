// SPDX-License-Identifier: Apache-2.0
//
// The operator API's view of the cluster: GET_STATE, the calls for its parts, and the first event
// of SUBSCRIBE. Records are encoded one by one into lists, which are joined at the end.

#include <string.h>

#include "api/rope.h"
#include "base/check.h"
#include "base/mem.h"
#include "masterd/v1.h"
#include "masterd/views/answers.h"
#include "masterd/views/sight.h"
#include "masterd/views/v0.h"
#include "wire/wire.h"

static Mesos__V1__TimeInfo *make_time(struct arena *arena, int64_t wall_ns)
{
    Mesos__V1__TimeInfo *time = WIRE_NEW(arena, Mesos__V1__TimeInfo, mesos__v1__time_info);
    time->nanoseconds = wall_ns;
    return time;
}

static size_t put_resources(struct arena *arena, const struct resources *from,
                            Mesos__V1__Resource ***ret_resources)
{
    return resources_to_proto(from, arena, RESOURCES_ENDPOINT_FORM, true, ret_resources);
}

// ---- agents ----

Mesos__V1__Master__Response__GetAgents__Agent *master_v1_agent(struct arena *arena,
                                                               const struct agent *a)
{
    Mesos__V1__Master__Response__GetAgents__Agent *agent =
        WIRE_NEW(arena, Mesos__V1__Master__Response__GetAgents__Agent,
                 mesos__v1__master__response__get_agents__agent);
    agent->agent_info = a->info;
    agent->active = a->active;
    agent->has_deactivated = true;
    agent->deactivated = master_agent_is_deactivated(a);
    agent->version = arena_strdup(arena, a->version);
    agent->pid = arena_strdup(arena, a->pid);
    agent->registered_time = make_time(arena, a->registered);
    if (a->reregistered != 0)
        agent->reregistered_time = make_time(arena, a->reregistered);
    agent->n_total_resources = put_resources(arena, a->total, &agent->total_resources);
    agent->n_allocated_resources = put_resources(arena, a->used, &agent->allocated_resources);
    agent->n_offered_resources = put_resources(arena, a->offered, &agent->offered_resources);
    agent->n_capabilities = a->capability_count;
    agent->capabilities = a->capabilities;
    const struct deactivation *d = map_get(&a->master->deactivations, a->id);
    if (d != NULL) {
        agent->drain_info = master_deactivation_drain_info(d, arena);
        if (agent->drain_info != NULL && d->drain_started != 0)
            agent->estimated_drain_start_time = make_time(arena, d->drain_started);
    }
    return agent;
}

// ---- frameworks ----

// For LIST_FOREACH over records that are only read.
#define READ_ONLY(head) ((struct list *)(uintptr_t)&(head))

static void put_offers(struct arena *arena, const struct framework *f,
                       Mesos__V1__Master__Response__GetFrameworks__Framework *framework)
{
    size_t count = 0;
    LIST_FOREACH (READ_ONLY(f->offers), const struct offer, by_framework, counted)
        count += counted->framework == f;
    framework->offers = arena_calloc(arena, count + 1, sizeof(*framework->offers));
    LIST_FOREACH (READ_ONLY(f->offers), const struct offer, by_framework, o)
        framework->offers[framework->n_offers++] = master_offer_message(o, arena);
    size_t most = 0;
    LIST_FOREACH (READ_ONLY(f->inverse), const struct inverse, by_framework, asked)
        most += asked->offer_id[0] != '\0';
    framework->inverse_offers = arena_calloc(arena, most + 1, sizeof(*framework->inverse_offers));
    LIST_FOREACH (READ_ONLY(f->inverse), const struct inverse, by_framework, i) {
        Mesos__V1__InverseOffer *offer = master_inverse_message(i, arena);
        if (offer != NULL)
            framework->inverse_offers[framework->n_inverse_offers++] = offer;
    }
}

Mesos__V1__Master__Response__GetFrameworks__Framework *master_v1_framework(
    const struct principal *who, struct arena *arena, const struct framework *f)
{
    Mesos__V1__Master__Response__GetFrameworks__Framework *framework =
        WIRE_NEW(arena, Mesos__V1__Master__Response__GetFrameworks__Framework,
                 mesos__v1__master__response__get_frameworks__framework);
    framework->framework_info = api_framework_seen(who, f->info, arena);
    framework->active = f->active;
    framework->connected = f->subscriber != NULL;
    framework->recovered = f->recovered;
    if (f->registered != 0)
        framework->registered_time = make_time(arena, f->registered);
    if (f->reregistered != 0)
        framework->reregistered_time = make_time(arena, f->reregistered);
    if (f->unregistered != 0)
        framework->unregistered_time = make_time(arena, f->unregistered);
    framework->offer_constraints = f->offer_constraints;
    put_offers(arena, f, framework);
    AUTO_RESOURCES struct resources *used = master_framework_used(f);
    AUTO_RESOURCES struct resources *offered = master_framework_offered(f);
    framework->n_allocated_resources = put_resources(arena, used, &framework->allocated_resources);
    framework->n_offered_resources = put_resources(arena, offered, &framework->offered_resources);
    return framework;
}

// ---- all of it, and its parts ----

// The lists that make up the answers, in the order in which they appear.
enum list_name {
    LIST_TASKS,
    LIST_UNREACHABLE_TASKS,
    LIST_COMPLETED_TASKS,
    LIST_EXECUTORS,
    LIST_FRAMEWORKS,
    LIST_COMPLETED_FRAMEWORKS,
    LIST_AGENTS,
    LIST_RECOVERED_AGENTS,
    LIST_COUNT,
};

// The messages that hold them.
enum part {
    PART_TASKS = 1u << 0,
    PART_EXECUTORS = 1u << 1,
    PART_FRAMEWORKS = 1u << 2,
    PART_AGENTS = 1u << 3,
};

static const struct list_row {
    enum part part;
    const char *part_name; // in GetState, and in Response
    const ProtobufCMessageDescriptor *part_type;
    const char *name;
} list_rows[LIST_COUNT] = {
#define ROW(PART, part_name, type, name)                                                           \
    {PART, part_name, &mesos__v1__master__response__get_##type##__descriptor, name}
    [LIST_TASKS] = ROW(PART_TASKS, "get_tasks", tasks, "tasks"),
    [LIST_UNREACHABLE_TASKS] = ROW(PART_TASKS, "get_tasks", tasks, "unreachable_tasks"),
    [LIST_COMPLETED_TASKS] = ROW(PART_TASKS, "get_tasks", tasks, "completed_tasks"),
    [LIST_EXECUTORS] = ROW(PART_EXECUTORS, "get_executors", executors, "executors"),
    [LIST_FRAMEWORKS] = ROW(PART_FRAMEWORKS, "get_frameworks", frameworks, "frameworks"),
    [LIST_COMPLETED_FRAMEWORKS] =
        ROW(PART_FRAMEWORKS, "get_frameworks", frameworks, "completed_frameworks"),
    [LIST_AGENTS] = ROW(PART_AGENTS, "get_agents", agents, "agents"),
    [LIST_RECOVERED_AGENTS] = ROW(PART_AGENTS, "get_agents", agents, "recovered_agents"),
#undef ROW
};

static unsigned field_number(const ProtobufCMessageDescriptor *type, const char *name)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(type, name);
    CHECK(field != NULL);
    return field->id;
}

struct lists {
    const struct principal *who;
    enum content_type type;
    struct arena *arena;
    struct rope ropes[LIST_COUNT];
    unsigned numbers[LIST_COUNT]; // of the fields, in protobuf
};

static void *begin_lists(struct master_server *server, const char *parameter)
{
    struct lists *lists = mem_zalloc(sizeof(*lists));
    lists->who = master_answers_reader(server);
    lists->type =
        strcmp(parameter, content_type_name(CONTENT_JSON)) == 0 ? CONTENT_JSON : CONTENT_PROTOBUF;
    lists->arena = arena_new(0, 0);
    for (size_t i = 0; i < LIST_COUNT; i++)
        lists->numbers[i] = field_number(list_rows[i].part_type, list_rows[i].name);
    return lists;
}

static void free_lists(void *made)
{
    struct lists *lists = made;
    for (size_t i = 0; i < LIST_COUNT; i++)
        rope_free(&lists->ropes[i]);
    arena_free(lists->arena);
    mem_free(lists);
}

static void add(struct lists *lists, enum list_name name, const ProtobufCMessage *message)
{
    rope_put_message(&lists->ropes[name], lists->type, lists->numbers[name], message);
}

static void visit_executor(struct lists *lists, const struct executor *e)
{
    Mesos__V1__Master__Response__GetExecutors__Executor executor =
        MESOS__V1__MASTER__RESPONSE__GET_EXECUTORS__EXECUTOR__INIT;
    executor.executor_info = master_v0_executor(lists->arena, e);
    executor.agent_id = e->agent->info->id;
    add(lists, LIST_EXECUTORS, &executor.base);
}

// Mesos sets `checkpoint` in these responses, but not in events.
static Mesos__V1__AgentInfo *make_info(struct arena *arena, const Mesos__V1__AgentInfo *from)
{
    Mesos__V1__AgentInfo *info = arena_dup(arena, from, sizeof(*from));
    info->has_checkpoint = info->checkpoint = true;
    return info;
}

static void visit(void *made, enum master_record kind, void *record)
{
    static const enum list_name task_lists[] = {
        [TASK_ON_AGENT] = LIST_TASKS,
        [TASK_UNREACHABLE] = LIST_UNREACHABLE_TASKS,
        [TASK_COMPLETED] = LIST_COMPLETED_TASKS,
    };
    struct lists *lists = made;
    arena_reset(lists->arena);
    switch (kind) {
    case RECORD_AGENT: {
        Mesos__V1__Master__Response__GetAgents__Agent *agent =
            master_v1_agent(lists->arena, record);
        agent->agent_info = make_info(lists->arena, agent->agent_info);
        add(lists, LIST_AGENTS, &agent->base);
        return;
    }
    case RECORD_RECOVERED_AGENT:
        add(lists, LIST_RECOVERED_AGENTS,
            &make_info(lists->arena, ((struct recovered_agent *)record)->info)->base);
        return;
    case RECORD_FRAMEWORK: {
        const struct framework *f = record;
        add(lists, f->completed ? LIST_COMPLETED_FRAMEWORKS : LIST_FRAMEWORKS,
            &master_v1_framework(lists->who, lists->arena, f)->base);
        return;
    }
    case RECORD_TASK:
        add(lists, task_lists[((const struct task *)record)->place],
            &master_task_seen(lists->who, lists->arena, record)->base);
        return;
    case RECORD_EXECUTOR:
        visit_executor(lists, record);
        return;
    case RECORD_OFFER:
        return; // in its framework
    }
}

// Wraps what was written so far as the field of a message.
static void wrap(struct rope *out, enum content_type type,
                 const ProtobufCMessageDescriptor *message, const char *name)
{
    struct rope outer = {0};
    if (type == CONTENT_PROTOBUF)
        rope_put_field_head(&outer.buf, field_number(message, name), rope_size(out));
    else
        buf_printf(&outer.buf, "\"%s\":{", name);
    rope_join(&outer, out);
    if (type != CONTENT_PROTOBUF)
        buf_puts(&outer.buf, "}");
    *out = outer;
}

// The fields of the message that holds one part. JSON shows empty lists too, as Mesos does.
static void put_part(struct rope *out, struct lists *lists, enum part part)
{
    bool is_first = true;
    for (size_t i = 0; i < LIST_COUNT; i++) {
        struct rope *list = &lists->ropes[i];
        if (list_rows[i].part != part)
            continue;
        if (lists->type == CONTENT_PROTOBUF) {
            rope_join(out, list);
            continue;
        }
        buf_printf(&out->buf, "%s\"%s\":[", is_first ? "" : ",", list_rows[i].name);
        rope_join(out, list);
        buf_puts(&out->buf, "]");
        is_first = false;
    }
}

// The fields of a GetState.
static void put_state(struct rope *out, struct lists *lists)
{
    static const enum list_name firsts[] = {LIST_TASKS, LIST_EXECUTORS, LIST_FRAMEWORKS,
                                            LIST_AGENTS};
    for (size_t i = 0; i < ARRAY_COUNT(firsts); i++) {
        const struct list_row *row = &list_rows[firsts[i]];
        struct rope part = {0};
        put_part(&part, lists, row->part);
        wrap(&part, lists->type, &mesos__v1__master__response__get_state__descriptor,
             row->part_name);
        if (i > 0 && lists->type != CONTENT_PROTOBUF)
            buf_puts(&out->buf, ",");
        rope_join(out, &part);
    }
}

// Builds a Response or an Event from `empty`, which has only its type, and the field in `body`.
static struct http_blob *put_whole(struct rope *body, enum content_type type,
                                   const ProtobufCMessage *empty)
{
    AUTO_ROPE struct rope out = {0};
    if (type == CONTENT_PROTOBUF) {
        wire_encode(empty, &out.buf);
        rope_join(&out, body);
        return rope_take(&out);
    }
    wire_json_encode(empty, &out.buf);
    CHECK(out.buf.size > 1 && out.buf.data[out.buf.size - 1] == '}');
    out.buf.size--;
    buf_puts(&out.buf, ",");
    rope_join(&out, body);
    buf_puts(&out.buf, "}");
    return rope_take(&out);
}

struct http_blob *master_v1_put_response(struct rope *body, enum content_type content,
                                         const char *field, Mesos__V1__Master__Response__Type type)
{
    Mesos__V1__Master__Response response = MESOS__V1__MASTER__RESPONSE__INIT;
    response.has_type = true;
    response.type = type;
    wrap(body, content, &mesos__v1__master__response__descriptor, field);
    return put_whole(body, content, &response.base);
}

static struct http_blob *finish_response(struct lists *lists, const char *field,
                                         Mesos__V1__Master__Response__Type type, unsigned part)
{
    struct rope body = {0};
    if (part == 0)
        put_state(&body, lists);
    else
        put_part(&body, lists, part);
    return master_v1_put_response(&body, lists->type, field, type);
}

static struct http_blob *finish_subscribed(void *made)
{
    struct lists *lists = made;
    Mesos__V1__Master__Event event = MESOS__V1__MASTER__EVENT__INIT;
    event.has_type = true;
    event.type = MESOS__V1__MASTER__EVENT__TYPE__SUBSCRIBED;
    Mesos__V1__Master__Event__Subscribed subscribed = MESOS__V1__MASTER__EVENT__SUBSCRIBED__INIT;
    subscribed.has_heartbeat_interval_seconds = true;
    subscribed.heartbeat_interval_seconds = MASTER_V1_HEARTBEAT_S;
    AUTO_ROPE struct rope body = {0};
    put_state(&body, lists);
    wrap(&body, lists->type, subscribed.base.descriptor, "get_state");
    if (lists->type == CONTENT_PROTOBUF) {
        wire_encode(&subscribed.base, &body.buf);
    } else {
        AUTO_BUF struct buf rest = BUF_INIT;
        wire_json_encode(&subscribed.base, &rest);
        CHECK(rest.size > 2);
        buf_puts(&body.buf, ",");
        buf_append(&body.buf, rest.data + 1, rest.size - 2); // without its braces
    }
    wrap(&body, lists->type, event.base.descriptor, "subscribed");
    return put_whole(&body, lists->type, &event.base);
}

// The parameter of these answers is the name of their content type.
#define KIND(finishes, record_bits)                                                                \
    {.records = (record_bits),                                                                     \
     .begin = begin_lists,                                                                         \
     .visit = visit,                                                                               \
     .finish = (finishes),                                                                         \
     .free = free_lists}

// Defines the handler of a call that is answered with one part, or with all of them (0).
#define CALL(name, NAME, part, record_bits)                                                        \
    static struct http_blob *finish_##name(void *made)                                             \
    {                                                                                              \
        return finish_response(made, #name, MESOS__V1__MASTER__RESPONSE__TYPE__##NAME, part);      \
    }                                                                                              \
    static void name(struct api_v1_request *q)                                                     \
    {                                                                                              \
        static const struct answer_kind kind = KIND(finish_##name, record_bits);                   \
        master_answers_respond_as(q->ctx, q->http, &kind, content_type_name(q->type),              \
                                  content_type_name(q->type));                                     \
    }

enum {
    OF_AGENTS = 1u << RECORD_AGENT | 1u << RECORD_RECOVERED_AGENT,
    OF_ALL = OF_AGENTS | 1u << RECORD_FRAMEWORK | 1u << RECORD_TASK | 1u << RECORD_EXECUTOR,
};

CALL(get_tasks, GET_TASKS, PART_TASKS, 1u << RECORD_TASK)
CALL(get_executors, GET_EXECUTORS, PART_EXECUTORS, 1u << RECORD_EXECUTOR)
CALL(get_frameworks, GET_FRAMEWORKS, PART_FRAMEWORKS, 1u << RECORD_FRAMEWORK)
CALL(get_agents, GET_AGENTS, PART_AGENTS, OF_AGENTS)
CALL(get_state, GET_STATE, 0, OF_ALL)

void master_v1_ask_subscribed(struct api_v1_request *q, struct answer_reader *reader)
{
    static const struct answer_kind kind = KIND(finish_subscribed, OF_ALL);
    master_answers_ask(q->ctx, &kind, content_type_name(q->type), api_principal(q->http), reader);
}

const struct api_v1_row master_state_calls[] = {
    {"GET_AGENTS", ACTION_LOOK, get_agents, NULL, 0},
    {"GET_FRAMEWORKS", ACTION_LOOK, get_frameworks, NULL, 0},
    {"GET_EXECUTORS", ACTION_LOOK, get_executors, NULL, 0},
    {"GET_TASKS", ACTION_LOOK, get_tasks, NULL, 0},
    {"GET_STATE", ACTION_LOOK, get_state, NULL, 0},
    {0},
};
