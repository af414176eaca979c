// SPDX-License-Identifier: Apache-2.0

#include "queue_cluster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/list.h"
#include "base/prng.h"
#include "base/uuid.h"
#include "marathon/agents/node_list.h"
#include "master/master.h"
#include "model/validate.h"
#include "wire/wire.h"

#define START_NS (1000 * NS_PER_S)
#define EPOCH_NS (1700000000 * NS_PER_S)
#define EXACT_NS (6 * NS_PER_S) // longer than the service keeps offers, with its pause
#define YEAR_NS (NS_PER_S * 365 * 86400)

struct cluster_agent {
    struct master_channel channel;
    char *id, *host;
    int64_t window_start, window_end; // ms; an end of 0: none
};

struct cluster_task {
    struct cluster *cluster;
    struct list link;
    struct timer end;
    struct cluster_agent *agent;
    char id[];
};

// No effect may call into a core, so messages wait here.
struct letter {
    enum { TO_SERVICE, FROM_SERVICE, FROM_AGENT } way;
    struct cluster_agent *agent;
    void *message;
};

struct cluster {
    struct cluster_options options;
    struct master *master;
    struct marathon *service;
    struct master_subscriber subscriber;
    struct cluster_agent *agents;
    struct instant now;
    int64_t exact_until;
    struct arena *arena; // of the letters
    struct buf letters;
    struct buf tokens; // of the master's writes
    bool owes_nodes;
    struct list tasks;
    size_t task_count;
    struct timers ends;
    struct prng prng;
    double longest_step_ms;
};

double cluster_clock_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static void post(struct cluster *c, struct letter letter)
{
    buf_append(&c->letters, &letter, sizeof(letter));
}

static void *read_json(struct cluster *c, const ProtobufCMessageDescriptor *descriptor,
                       const char *json)
{
    ProtobufCMessage *message;
    CHECK(wire_json_decode(descriptor, c->arena, json, strlen(json), &message, NULL) == 0);
    return message;
}

static Mesos__V1__FrameworkID *make_framework_id(struct cluster *c)
{
    Mesos__V1__FrameworkID *id =
        WIRE_NEW(c->arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
    id->value = arena_strdup(c->arena, marathon_framework_id(c->service));
    return id;
}

// ---- the agents ----

static void report(struct cluster *c, const struct cluster_task *task, Mesos__V1__TaskState state)
{
    Mesos__V1__TaskStatus *status =
        WIRE_NEW(c->arena, Mesos__V1__TaskStatus, mesos__v1__task_status);
    Meseta__Link__ToMaster *message =
        WIRE_NEW(c->arena, Meseta__Link__ToMaster, meseta__link__to_master);
    const struct uuid uuid = uuid_random(&c->prng);
    status->task_id = WIRE_NEW(c->arena, Mesos__V1__TaskID, mesos__v1__task_id);
    status->task_id->value = arena_strdup(c->arena, task->id);
    status->agent_id = WIRE_NEW(c->arena, Mesos__V1__AgentID, mesos__v1__agent_id);
    status->agent_id->value = task->agent->id;
    status->state = state;
    status->has_uuid = true;
    status->uuid = (ProtobufCBinaryData){sizeof(uuid), arena_dup(c->arena, &uuid, sizeof(uuid))};
    message->type = MESETA__LINK__TO_MASTER__TYPE__STATUS_UPDATE;
    message->status_update = WIRE_NEW(c->arena, Meseta__Link__ToMaster__StatusUpdate,
                                      meseta__link__to_master__status_update);
    message->status_update->framework_id = make_framework_id(c);
    message->status_update->status = status;
    post(c, (struct letter){FROM_AGENT, task->agent, message});
}

static void free_task(struct cluster_task *task)
{
    timer_cancel(&task->cluster->ends, &task->end);
    list_remove(&task->link);
    task->cluster->task_count--;
    mem_free(task);
}

static void on_end(struct timer *timer, struct instant now)
{
    struct cluster_task *task = CONTAINER_OF(timer, struct cluster_task, end);
    task->cluster->exact_until = now.mono + EXACT_NS;
    report(task->cluster, task, MESOS__V1__TASK_STATE__TASK_FINISHED);
    free_task(task);
}

// The id of a run's task begins with "Run.NUMBER.".
static void start_task(struct cluster *c, struct cluster_agent *agent, const char *id)
{
    struct cluster_task *task = mem_zalloc(sizeof(*task) + strlen(id) + 1);
    memcpy(task->id, id, strlen(id) + 1);
    task->cluster = c;
    task->agent = agent;
    task->end.run = on_end;
    list_append(&c->tasks, &task->link);
    c->task_count++;
    int64_t length_ns = c->options.start_task(
        c->options.ctx, strtoull(strchr(id, '.') + 1, NULL, 10), cluster_now(c));
    timer_set(&c->ends, &task->end, time_add(c->now.mono, length_ns));
    report(c, task, MESOS__V1__TASK_STATE__TASK_RUNNING);
}

static void register_agent(struct cluster *c, size_t index)
{
    struct cluster_agent *agent = &c->agents[index];
    agent->host = mem_printf("n%zu", index);
    const char *json = arena_printf(
        c->arena,
        "{\"type\":\"REGISTER\",\"register\":{\"agent\":{\"info\":{\"hostname\":\"%s\",\"port\":"
        "5051,"
        "\"resources\":[{\"name\":\"cpus\",\"type\":\"SCALAR\",\"scalar\":{\"value\":%d}},"
        "{\"name\":\"mem\",\"type\":\"SCALAR\",\"scalar\":{\"value\":%d}}]},\"version\":\"1.11.0\","
        "\"pid\":\"slave(1)@10.%zu.%zu.%zu:5051\",\"capabilities\":[{\"type\":\"MULTI_ROLE\"},"
        "{\"type\":\"HIERARCHICAL_ROLE\"},{\"type\":\"RESERVATION_REFINEMENT\"}]}}}",
        agent->host, c->options.cpus, 1024 * c->options.cpus, index >> 16, index >> 8 & 255,
        index & 255);
    post(c, (struct letter){FROM_AGENT, agent,
                            read_json(c, &meseta__link__to_master__descriptor, json)});
}

// ---- what the master asks for ----

static void send_event(void *ctx, struct master_subscriber *subscriber,
                       const Mesos__V1__Scheduler__Event *event)
{
    struct cluster *c = ctx;
    (void)subscriber;
    CHECK(event->type != MESOS__V1__SCHEDULER__EVENT__TYPE__ERROR);
    post(c, (struct letter){TO_SERVICE, NULL,
                            WIRE_COPY(c->arena, Mesos__V1__Scheduler__Event, event)});
}

static void close_subscriber(void *ctx, struct master_subscriber *subscriber)
{
    (void)ctx;
    CHECK(subscriber == NULL); // the service is never thrown out
}

static void send_agent(void *ctx, struct master_channel *channel,
                       const Meseta__Link__ToAgent *message)
{
    struct cluster_agent *agent = CONTAINER_OF(channel, struct cluster_agent, channel);
    CHECK(message->type != MESETA__LINK__TO_AGENT__TYPE__REFUSED);
    CHECK(message->type != MESETA__LINK__TO_AGENT__TYPE__KILL_TASK);
    if (message->registered != NULL && agent->id == NULL)
        agent->id = mem_strdup(message->registered->agent_id->value);
    if (message->run_task != NULL)
        start_task(ctx, agent, message->run_task->task->task_id->value);
}

static void close_agent(void *ctx, struct master_channel *channel)
{
    (void)ctx;
    CHECK(channel == NULL); // nor is an agent
}

static void apply_registry(void *ctx, const struct master_item *items, size_t count, uint64_t token)
{
    struct cluster *c = ctx;
    (void)items;
    (void)count;
    if (token != 0)
        buf_append(&c->tokens, &token, sizeof(token));
}

// ---- what the service asks for ----

static void apply_state(void *ctx, const struct marathon_item *items, size_t count)
{
    (void)ctx;
    (void)items;
    (void)count;
}

static void send_call(void *ctx, const Mesos__V1__Scheduler__Call *call)
{
    struct cluster *c = ctx;
    Mesos__V1__Scheduler__Call whole = *call;
    whole.framework_id = make_framework_id(c);
    post(c, (struct letter){FROM_SERVICE, NULL,
                            WIRE_COPY(c->arena, Mesos__V1__Scheduler__Call, &whole)});
}

static void list_nodes(void *ctx)
{
    ((struct cluster *)ctx)->owes_nodes = true;
}

static bool is_heard(void *ctx)
{
    (void)ctx;
    return false;
}

static void publish(void *ctx, const char *type, const struct buf *json)
{
    (void)ctx;
    (void)type;
    (void)json;
}

// The master's shell would make this list. No other framework holds anything.
static void tell_nodes(struct cluster *c)
{
    struct node_list *list = node_list_new();
    const struct amounts total = {.of = {[ROOM_CPUS] = INT64_C(1000) * c->options.cpus,
                                         [ROOM_MEM] = INT64_C(1024000) * c->options.cpus}};
    list->is_without_own = true;
    list->nodes = arena_calloc(list->arena, c->options.agents, sizeof(*list->nodes));
    for (; list->count < c->options.agents; list->count++) {
        const struct cluster_agent *agent = &c->agents[list->count];
        const struct node_pool pool = {.role = "*", .total = total};
        list->nodes[list->count] = (struct node){
            .id = agent->id,
            .host = agent->host,
            .name = agent->host,
            .total = total,
            .pool_count = 1,
            .pools = arena_dup(list->arena, &pool, sizeof(pool)),
            .window_start = agent->window_start,
            .window_end = agent->window_end,
        };
    }
    c->owes_nodes = false;
    marathon_take_nodes(c->service, list, c->now);
}

// ---- time ----

static void deliver(struct cluster *c, const struct letter *letter)
{
    struct error err;
    if (letter->way == TO_SERVICE) {
        marathon_take_event(c->service, letter->message, c->now);
    } else if (letter->way == FROM_AGENT) {
        master_agent_message(c->master, &letter->agent->channel, letter->message, c->now);
    } else if (validate_scheduler_call(letter->message, &err) < 0 ||
               master_call(c->master, letter->message, "s", NULL, c->now, &err) != 202) {
        fprintf(stderr, "The master has refused a call: %s\n", err.text);
        abort();
    }
}

static void step_service(struct cluster *c)
{
    double start = cluster_clock_ms();
    marathon_step(c->service, c->now);
    double took = cluster_clock_ms() - start;
    c->longest_step_ms = took > c->longest_step_ms ? took : c->longest_step_ms;
}

// Does all that is due at this instant.
static void settle(struct cluster *c)
{
    for (;;) {
        for (size_t at = 0; at < c->letters.size; at += sizeof(struct letter)) {
            struct letter letter;
            memcpy(&letter, c->letters.data + at, sizeof(letter));
            deliver(c, &letter);
        }
        buf_clear(&c->letters);
        arena_reset(c->arena);
        if (c->tokens.size > 0) {
            uint64_t token;
            memcpy(&token, c->tokens.data, sizeof(token));
            buf_consume(&c->tokens, sizeof(token));
            master_applied(c->master, token, 0, c->now);
        } else if (master_next(c->master) <= c->now.mono) {
            master_step(c->master, c->now);
        } else if (c->owes_nodes) {
            tell_nodes(c);
        } else if (marathon_next(c->service) <= c->now.mono) {
            step_service(c);
        } else {
            return;
        }
    }
}

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

void cluster_run_until(struct cluster *c, int64_t time_ns, int64_t lateness_ns)
{
    int64_t until = time_add(START_NS, time_ns);
    settle(c);
    while (c->now.mono < until) {
        int64_t next = least(master_next(c->master), marathon_next(c->service));
        if (next > c->exact_until)
            next = time_add(next, lateness_ns);
        next = least(next, least(until, timers_next(&c->ends)));
        c->now = (struct instant){.mono = next, .wall = EPOCH_NS + next};
        timers_run(&c->ends, c->now);
        settle(c);
    }
}

int64_t cluster_now(const struct cluster *c)
{
    return c->now.mono - START_NS;
}

int64_t cluster_wall_ms(const struct cluster *c)
{
    return c->now.wall / NS_PER_MS;
}

void cluster_set_windows(struct cluster *c, size_t count, int64_t start_ms, int64_t length_ms)
{
    AUTO_BUF struct buf json = BUF_INIT;
    struct error err;
    buf_puts(&json, "{\"windows\":[");
    for (size_t i = 0; i < count; i++) {
        struct cluster_agent *agent = &c->agents[i];
        agent->window_start = start_ms + 1000 * (int64_t)i;
        agent->window_end = agent->window_start + length_ms;
        buf_printf(&json,
                   "%s{\"machine_ids\":[{\"hostname\":\"%s\"}],\"unavailability\":{\"start\":"
                   "{\"nanoseconds\":%lld},\"duration\":{\"nanoseconds\":%lld}}}",
                   i > 0 ? "," : "", agent->host, (long long)agent->window_start * NS_PER_MS,
                   (long long)length_ms * NS_PER_MS);
    }
    buf_puts(&json, "]}");
    CHECK(master_update_schedule(
              c->master, read_json(c, &mesos__v1__maintenance__schedule__descriptor, json.data),
              NULL, c->now, &err) == 0);
    settle(c);
}

void cluster_end_tasks(struct cluster *c, size_t count)
{
    LIST_FOREACH (&c->tasks, struct cluster_task, link, task) {
        if (count-- == 0)
            break;
        on_end(&task->end, c->now);
    }
}

size_t cluster_count_tasks(const struct cluster *c)
{
    return c->task_count;
}

double cluster_take_longest_step(struct cluster *c)
{
    double longest = c->longest_step_ms;
    c->longest_step_ms = 0;
    return longest;
}

struct marathon_answer cluster_ask(struct cluster *c, const char *method, const char *path,
                                   const char *query, const char *body, int status)
{
    const struct marathon_request request = {
        .method = method, .path = path, .query = query, .body = body, .size = strlen(body)};
    struct marathon_answer answer;
    marathon_request(c->service, &request, &answer, c->now);
    c->exact_until = c->now.mono + EXACT_NS;
    if (answer.status != status) {
        fprintf(stderr, "%s %s %s: %d %s\n", method, path, body, answer.status, answer.body.data);
        exit(1);
    }
    return answer;
}

// ---- life cycle ----

static void begin_master(struct cluster *c)
{
    static const struct master_ops ops = {.send_event = send_event,
                                          .close_subscriber = close_subscriber,
                                          .send_agent = send_agent,
                                          .close_agent = close_agent,
                                          .apply = apply_registry};
    struct master_options options;
    master_options_init(&options);
    options.id = "0123abcd-0123-0123-0123-0123456789ab";
    options.ip = "127.0.0.1";
    options.hostname = "localhost";
    options.seed = 1;
    options.agent_ping_timeout_ns = YEAR_NS; // pings would take nearly all the time
    options.max_agent_ping_timeouts = 100;
    c->master = master_new(&options, &ops, c, c->now);
}

static void begin_service(struct cluster *c)
{
    static const struct marathon_effects effects = {.apply = apply_state,
                                                    .call = send_call,
                                                    .list_nodes = list_nodes,
                                                    .is_heard = is_heard,
                                                    .publish = publish};
    struct marathon_options options;
    marathon_options_init(&options);
    options.headroom = c->options.headroom;
    options.keeps_arrival_order = c->options.keeps_arrival_order;
    c->service = marathon_new(&options, &effects, c);
    CHECK(marathon_recover(c->service, NULL, 0, c->now, NULL) == 0);
}

struct cluster *cluster_new(const struct cluster_options *options)
{
    static const char subscribe[] =
        "{\"framework_info\":{\"user\":\"root\",\"name\":\"marathon\",\"roles\":[\"*\"],"
        "\"capabilities\":[{\"type\":\"MULTI_ROLE\"},{\"type\":\"PARTITION_AWARE\"}]}}";
    struct cluster *c = mem_zalloc(sizeof(*c));
    c->options = *options;
    c->now = (struct instant){.mono = START_NS, .wall = EPOCH_NS + START_NS};
    c->arena = arena_new(0, 0);
    c->agents = mem_calloc(options->agents, sizeof(*c->agents));
    list_init(&c->tasks);
    prng_seed(&c->prng, 2);
    begin_master(c);
    begin_service(c);
    for (size_t i = 0; i < options->agents; i++)
        register_agent(c, i);
    settle(c);
    master_subscribe(c->master,
                     read_json(c, &mesos__v1__scheduler__call__subscribe__descriptor, subscribe),
                     &c->subscriber, "s", c->now);
    settle(c);
    return c;
}

void cluster_free(struct cluster *c)
{
    marathon_free(c->service);
    master_free(c->master);
    LIST_FOREACH (&c->tasks, struct cluster_task, link, task)
        free_task(task);
    for (size_t i = 0; i < c->options.agents; i++) {
        mem_free(c->agents[i].id);
        mem_free(c->agents[i].host);
    }
    timers_free(&c->ends);
    buf_free(&c->letters);
    buf_free(&c->tokens);
    arena_free(c->arena);
    mem_free(c->agents);
    mem_free(c);
}
