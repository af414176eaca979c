// SPDX-License-Identifier: Apache-2.0
//
// Masters that elect their leader and keep their registry in a group (src/core/group). The group's
// times are five times the usual ones, because these worlds last long. A master goes on while its
// lease has lapsed, so the other checks also cover the group's fencing.

#include <string.h>

#include "group/group.h"
#include "sim/process.h"

#define SERIAL_KEY "stranger/serial" // counts the batches; the core never sees it

struct member {
    struct master_host *host;
    char address[2];
    struct group *group; // NULL while the master is down
    struct disk disk;
    struct timer wake;
    struct list inputs;
    uint64_t serial, owed; // of its last batch; of the last one acknowledged before its reign
    bool is_unannounced;   // it has read the registry, but has had no lease since
};

struct master_group {
    struct member members[MASTERS_MAX];
    uint64_t acknowledged;
};

struct input {
    struct timer timer;
    struct list link;
    struct member *to;
    enum input_kind { INPUT_MESSAGE, INPUT_WRITTEN, INPUT_PEER_LOST } kind;
    size_t size;
    char data[];
};

static struct member *member_of(const struct master_host *host)
{
    return &host->sim->group->members[host->index];
}

static bool is_postponed(const struct member *member, struct timer *timer)
{
    struct sim *sim = member->host->sim;
    int64_t until = sim->net.paused_until[host_of_master(member->host->index)];
    if (until > sim->now.mono)
        timer_set(&sim->timers, timer, until);
    return until > sim->now.mono;
}

// A leader that was stopped may get its registry after the next leader. Or it stays the leader,
// and gets its lease back.
static void announce(struct member *member)
{
    struct sim *sim = member->host->sim;
    if (!member->is_unannounced || !group_has_lease(member->group, sim->now.mono))
        return;
    member->is_unannounced = false;
    sim->registry.owner = member->host->env->number;
    sim->group_leader = member->host;
}

static void on_wake(struct timer *timer, struct instant now)
{
    struct member *member = CONTAINER_OF(timer, struct member, wake);
    if (!is_postponed(member, timer) && !member->host->failed) {
        int64_t due = group_flush(member->group, now.mono);
        announce(member);
        if (!timer_is_set(timer))
            timer_set(&member->host->sim->timers, timer, due);
    }
}

static void touch(struct member *member)
{
    after(member->host->sim, &member->wake, 0);
}

static void free_input(struct input *input)
{
    timer_cancel(&input->to->host->sim->timers, &input->timer);
    list_remove(&input->link);
    mem_free(input);
}

static void on_input(struct timer *timer, struct instant now)
{
    struct input *input = CONTAINER_OF(timer, struct input, timer);
    struct member *to = input->to;
    if (is_postponed(to, timer))
        return;
    if (input->kind == INPUT_MESSAGE)
        CHECK(group_receive(to->group, input->data, input->size, now.mono, NULL) == 0);
    else if (input->kind == INPUT_WRITTEN)
        group_written(to->group, now.mono);
    else
        group_peer_lost(to->group, input->data, now.mono);
    free_input(input);
    touch(to);
}

static void post(struct member *to, enum input_kind kind, const void *data, size_t size)
{
    struct sim *sim = to->host->sim;
    if (to->group == NULL)
        return;
    struct input *input = mem_alloc(sizeof(*input) + size);
    *input = (struct input){.timer.run = on_input, .to = to, .kind = kind, .size = size};
    memcpy(input->data, data, size);
    list_append(&to->inputs, &input->link);
    int64_t delay_ns = kind == INPUT_WRITTEN ? 0 : sim->config.delay_ns;
    after(sim, &input->timer, draw_between(sim, delay_ns, 2 * delay_ns));
}

static void on_send(void *ctx, const char *address, const void *data, size_t size)
{
    const struct member *from = ctx;
    struct sim *sim = from->host->sim;
    size_t to = (size_t)(address[0] - '0');
    if (sim->net.blocked[host_of_master(from->host->index)][host_of_master(to)] == 0)
        post(&sim->group->members[to], INPUT_MESSAGE, data, size);
}

static void on_write(void *ctx, const struct group_item *items, size_t count)
{
    struct member *member = ctx;
    struct sim *sim = member->host->sim;
    struct master_item *copy = arena_calloc(sim->scratch, count, sizeof(*copy));
    for (size_t i = 0; i < count; i++)
        copy[i] = (struct master_item){
            .key = items[i].key, .value = items[i].value, .size = items[i].size};
    // A slow disk is that of one member.
    bool is_slow = (size_t)sim->disk.slow_until % sim->config.master_count == member->host->index;
    member->disk.slow_until = is_slow ? sim->disk.slow_until : 0;
    disk_apply(&member->disk, copy, count, member->host->index);
}

static void on_written(struct sim *sim, uint64_t index)
{
    post(&sim->group->members[index], INPUT_WRITTEN, "", 0);
}

static void on_loaded(void *ctx, int result, const struct group_item *items, size_t count,
                      const struct error *err)
{
    struct member *member = ctx;
    struct master_host *host = member->host;
    struct sim *sim = host->sim;
    if (result < 0) {
        master_host_give_up(host, err->text);
        return;
    }
    struct master_item *copy = arena_calloc(sim->scratch, count + 1, sizeof(*copy));
    member->serial = 0;
    for (size_t i = 0; i < count; i++) {
        copy[i] = (struct master_item){
            .key = items[i].key, .value = items[i].value, .size = items[i].size};
        registry_disk_changes(sim, items[i].key, items[i].value, items[i].size);
        if (strcmp(items[i].key, SERIAL_KEY) == 0)
            memcpy(&member->serial, items[i].value, sizeof(member->serial));
    }
    REQUIRE(sim, member->serial >= member->owed, "master %zu has read a stale registry",
            host->index);
    mark(sim, MARK_GROUP_LED);
    member->is_unannounced = true;
    announce(member);
    master_host_recover(host, copy, master_host_own_items(copy, count));
}

static void on_leader(void *ctx, const struct group_leader *leader)
{
    struct member *member = ctx;
    struct master_host *host = member->host;
    if (host->leads) {
        mark(host->sim, MARK_LEADERSHIP_LOST);
        master_host_give_up(host, "it leads no more");
    } else if (leader != NULL && leader->is_self) {
        host->leads = true;
        member->owed = host->sim->group->acknowledged;
        group_load(member->group, on_loaded, member);
    }
}

void master_group_apply(struct master_host *host, const struct master_item *items, size_t count,
                        void (*done)(void *ctx, int result, const struct error *err), void *ctx)
{
    struct member *member = member_of(host);
    struct group_item *batch = arena_calloc(host->sim->scratch, count + 1, sizeof(*batch));
    for (size_t i = 0; i < count; i++)
        batch[i] = (struct group_item){items[i].key, items[i].value, items[i].size};
    member->serial++;
    batch[count] = (struct group_item){SERIAL_KEY, &member->serial, sizeof(member->serial)};
    group_apply(member->group, batch, count + 1, done, ctx);
    touch(member);
}

// Batches are acknowledged in order, and `waiting` of them are left after this one.
void master_group_acknowledged(struct master_host *host, size_t waiting)
{
    uint64_t serial = member_of(host)->serial - waiting;
    if (serial > host->sim->group->acknowledged)
        host->sim->group->acknowledged = serial;
}

void master_group_start(struct master_host *host)
{
    static const struct group_effects effects = {on_send, on_write, on_leader};
    struct sim *sim = host->sim;
    struct member *member = member_of(host);
    const char *members[MASTERS_MAX];
    for (size_t i = 0; i < sim->config.master_count; i++)
        members[i] = sim->group->members[i].address;
    struct master_item *items;
    size_t count = disk_load(&member->disk, sim->scratch, &items);
    struct group_item *disk = arena_calloc(sim->scratch, count + 1, sizeof(*disk));
    for (size_t i = 0; i < count; i++)
        disk[i] = (struct group_item){items[i].key, items[i].value, items[i].size};
    struct group_options options = {
        .address = member->address,
        .members = members,
        .member_count = sim->config.master_count,
        .seed = prng_u64(&sim->prng),
        .disk = disk,
        .disk_count = count,
        .tuning = {.election_timeout_ns = 10 * NS_PER_S,
                   .promise_ns = 3 * NS_PER_S,
                   .compact_entries = 16},
    };
    CHECK(group_new(&options, &effects, member, sim->now.mono, &member->group, NULL) == 0);
    touch(member);
}

void master_group_end(struct master_host *host)
{
    struct sim *sim = host->sim;
    struct member *member = member_of(host);
    member->group = group_free(member->group);
    member->is_unannounced = false;
    timer_cancel(&sim->timers, &member->wake);
    LIST_FOREACH (&member->inputs, struct input, link, input)
        free_input(input);
    disk_crash(&member->disk);
    for (size_t i = 0; i < sim->config.master_count; i++)
        if (chance(sim, 0.8))
            post(&sim->group->members[i], INPUT_PEER_LOST, member->address, 2);
}

void master_group_begin(struct sim *sim)
{
    static const struct disk_ops ops = {.name = "member's disk", .applied = on_written};
    sim->group = mem_zalloc(sizeof(*sim->group));
    for (size_t i = 0; i < sim->config.master_count; i++) {
        struct member *member = &sim->group->members[i];
        *member = (struct member){
            .host = &sim->masters[i], .address = {(char)('0' + i)}, .wake.run = on_wake};
        list_init(&member->inputs);
        disk_init(&member->disk, sim, &ops);
    }
}

void master_group_free(struct sim *sim)
{
    for (size_t i = 0; sim->group != NULL && i < sim->config.master_count; i++)
        disk_free(&sim->group->members[i].disk);
    mem_free(TAKE_PTR(sim->group));
}
