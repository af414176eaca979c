// SPDX-License-Identifier: Apache-2.0
//
// What a moved instance of a private network costs. The master's core has 1,000 simulated nodes
// with 10 instances each, in projects of 20 instances on random nodes. In a move, the new instance
// starts and gets ready, and the former instance leaves and ends: four announcements.
// --json=FILE writes a JSON object as well.

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "master/records.h"
#include "model/overlay.h"
#include "wire/wire.h"

enum { NODES = 1000, INSTANCES = 10 * NODES, PROJECT_SIZE = 20, MOVES = 100, ABSENT = 0 };

struct instance {
    int project;
    int state; // of its endpoint, or ABSENT
};

struct bench {
    struct master *master;
    struct instant now;
    uint64_t tokens[NODES]; // the registry's pending writes
    size_t token_count;
    struct master_channel channels[NODES];
    // Instance N is on node N % NODES. The last ones are the replacements.
    struct instance instances[INSTANCES + MOVES];
    size_t received[NODES], byte_count;
    double cpu_us;
};

static double clock_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static void send_agent(void *ctx, struct master_channel *channel,
                       const Meseta__Link__ToAgent *message)
{
    struct bench *b = ctx;
    const void *data;
    b->received[channel - b->channels]++;
    b->byte_count += wire_pack(&message->base, &data);
}

static void close_agent(void *ctx, struct master_channel *channel)
{
    (void)ctx;
    (void)channel;
}

static void apply(void *ctx, const struct master_item *items, size_t count, uint64_t token)
{
    struct bench *b = ctx;
    (void)items;
    (void)count;
    CHECK(b->token_count < NODES);
    if (token != 0)
        b->tokens[b->token_count++] = token;
}

// `json` has ' in place of ".
static void to_master(struct bench *b, int node, struct buf *json)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    for (char *at = json->data; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    CHECK(wire_json_decode(&meseta__link__to_master__descriptor, arena, json->data, json->size,
                           &message, NULL) == 0);
    double began = clock_us();
    master_agent_message(b->master, &b->channels[node], (void *)message, b->now);
    for (size_t i = 0; i < b->token_count; i++)
        master_applied(b->master, b->tokens[i], 0, b->now);
    b->token_count = 0;
    while (master_next(b->master) <= b->now.mono)
        master_step(b->master, b->now);
    b->cpu_us += clock_us() - began;
}

#define CPUS(count) "'resources':[{'name':'cpus','type':'SCALAR','scalar':{'value':" #count "}}]"
#define GROUPS "'groups':['private:default:web']"

static void add_node(struct bench *b, int node)
{
    AUTO_BUF struct buf json = BUF_INIT;
    buf_printf(&json,
               "{'type':'REREGISTER','reregister':{'agent':{'info':{'hostname':'h%d',"
               "'id':{'value':'A%d'},%s},'version':'1.11.0','pid':'slave(1)@10.0.%d.%d:5051',"
               "'has_overlay':true},'frameworks':[{'info':{'user':'root','name':'f',"
               "'id':{'value':'F'}},'tasks':[",
               node, node, CPUS(64), node / 256, node % 256);
    for (int i = node; i < INSTANCES + MOVES; i += NODES)
        buf_printf(&json,
                   "%s{'name':'n','task_id':{'value':'t%d'},'framework_id':{'value':'F'},"
                   "'agent_id':{'value':'A%d'},'state':'TASK_RUNNING',%s,'user':'p%d',"
                   "'container':{'type':'MESOS','network_infos':[{'name':'mesos-bridge',%s}]}}",
                   i > node ? "," : "", i, node, CPUS(1), b->instances[i].project, GROUPS);
    buf_puts(&json, "]}]}}");
    to_master(b, node, &json);
}

static void announce(struct bench *b, int node)
{
    AUTO_BUF struct buf json = BUF_INIT;
    buf_puts(&json, "{'type':'OVERLAY','overlay':{'endpoints':[");
    for (int i = node, count = 0; i < INSTANCES + MOVES; i += NODES)
        if (b->instances[i].state != ABSENT)
            buf_printf(&json,
                       "%s{'framework_id':'F','task_id':'t%d','owner':'p%d',%s,'address':%d,"
                       "'vni':1,'mac':2199023255552,'state':'%s','created_ns':0}",
                       count++ > 0 ? "," : "", i, b->instances[i].project, GROUPS, i,
                       wire_enum_name(&meseta__overlay__endpoint__state__descriptor,
                                      b->instances[i].state));
    buf_puts(&json, "]}}");
    to_master(b, node, &json);
}

static void set_state(struct bench *b, int instance, int state)
{
    b->instances[instance].state = state;
    announce(b, instance % NODES);
}

static bool has_project(const struct bench *b, int node, int project)
{
    for (int i = node; i < INSTANCES + MOVES; i += NODES)
        if (b->instances[i].project == project)
            return true;
    return false;
}

static void place_instances(struct bench *b)
{
    unsigned short seed[3] = {1, 2, 3};
    for (int i = 0; i < INSTANCES; i++) {
        int other = (int)(nrand48(seed) % (i + 1));
        b->instances[i] = b->instances[other];
        b->instances[other] = (struct instance){i / PROJECT_SIZE, OVERLAY_STATE(READY)};
    }
    for (int i = 0; i < MOVES; i++)
        b->instances[INSTANCES + i].project = b->instances[MOVES + i].project;
}

int main(int argc, char **argv)
{
    static const struct master_ops ops = {
        .send_agent = send_agent, .close_agent = close_agent, .apply = apply};
    AUTO_FREE struct bench *b = mem_zalloc(sizeof(*b));
    struct master_options options;
    master_options_init(&options);
    options.id = "0123abcd-0123-0123-0123-0123456789ab";
    options.ip = options.hostname = "127.0.0.1";
    b->now = (struct instant){.mono = 1000 * NS_PER_S, .wall = 1700000000 * NS_PER_S};
    b->master = master_new(&options, &ops, b, b->now);
    place_instances(b);
    for (int node = 0; node < NODES; node++)
        add_node(b, node);
    b->cpu_us = 0;
    for (int node = 0; node < NODES; node++)
        announce(b, node);
    double failover_ms = b->cpu_us / 1000;
    size_t inside = 0, outside = 0;
    b->cpu_us = 0;
    b->byte_count = 0;
    for (int i = 0; i < MOVES; i++) {
        memset(b->received, 0, sizeof(b->received));
        set_state(b, INSTANCES + i, OVERLAY_STATE(UNREADY));
        set_state(b, INSTANCES + i, OVERLAY_STATE(READY));
        set_state(b, MOVES + i, OVERLAY_STATE(LEAVING));
        set_state(b, MOVES + i, ABSENT);
        for (int node = 0; node < NODES; node++)
            *(has_project(b, node, b->instances[MOVES + i].project) ? &inside : &outside) +=
                b->received[node];
    }
    CHECK(inside > 0);
    printf("a move: %.1f messages to the project's nodes, %.2f to others, %zu bytes, %.0f us\n"
           "all nodes announce to a new leader: %.0f ms\n",
           (double)inside / MOVES, (double)outside / MOVES, b->byte_count / MOVES,
           b->cpu_us / MOVES, failover_ms);
    AUTO_FREE char *json =
        mem_printf("{\"figures\": {\"project_messages\": %.1f, \"other_messages\": %.2f, "
                   "\"move_us\": %.0f, \"failover_ms\": %.0f}}\n",
                   (double)inside / MOVES, (double)outside / MOVES, b->cpu_us / MOVES, failover_ms);
    for (int i = 1; i < argc; i++)
        if (text_starts_with(argv[i], "--json="))
            CHECK(file_write(argv[i] + strlen("--json="), json, strlen(json), NULL) == 0);
    master_free(b->master);
    return 0;
}
