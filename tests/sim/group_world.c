// SPDX-License-Identifier: Apache-2.0
//
// The shell of simulated members: their clocks, disks and network.

#include "sim/group_world.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

struct packet {
    struct timer timer;
    struct list link;
    struct machine *to;
    const struct machine *lost; // not NULL: no message, but the news that its connection closed
    size_t size;
    char data[];
};

void site_print(const struct site *site, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    printf("%10.4f ", (double)site->now / 1e9);
    vprintf(format, args);
    printf("\n");
    va_end(args);
}

void site_fail(const struct site *site, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fflush(stdout);
    fprintf(stderr, "seed %" PRIu64 ": FAILED at %.4f s: ", site->seed, (double)site->now / 1e9);
    vfprintf(stderr, format, args);
    fprintf(stderr, "\n");
    va_end(args);
    exit(1);
}

int64_t site_below(struct site *site, int64_t bound)
{
    return (int64_t)prng_below(&site->prng, (uint64_t)bound);
}

int64_t machine_now(const struct machine *machine)
{
    int64_t now = machine->site->now;
    return machine->clock_offset_ns + now + now * machine->drift_ppm / 1000000;
}

// A stopped process gets everything when it goes on.
static bool postpone(struct machine *machine, struct timer *timer)
{
    if (machine->paused_until <= machine->site->now)
        return false;
    timer_set(&machine->site->timers, timer, machine->paused_until);
    return true;
}

// ---- network ----

static void on_packet(struct timer *timer, struct instant now)
{
    (void)now;
    struct packet *packet = CONTAINER_OF(timer, struct packet, timer);
    struct machine *to = packet->to;
    if (postpone(to, timer))
        return;
    struct error err;
    if (to->group != NULL && packet->lost != NULL)
        group_peer_lost(to->group, packet->lost->address, machine_now(to));
    else if (to->group != NULL &&
             group_receive(to->group, packet->data, packet->size, machine_now(to), &err) < 0 &&
             !to->site->has_liars)
        site_fail(to->site, "%s: %s", to->address, err.text);
    list_remove(&packet->link);
    mem_free(packet);
    // Some turns take several inputs.
    if (to->group != NULL && site_below(to->site, 8) == 0)
        timer_set(&to->site->timers, &to->on_wake, to->site->now + 200 * NS_PER_US);
    else
        machine_turn(to);
}

static struct packet *post(struct machine *to, const void *data, size_t size, int64_t delay_ns)
{
    struct packet *packet = mem_alloc(sizeof(*packet) + size);
    *packet = (struct packet){.timer.run = on_packet, .to = to, .size = size};
    memcpy(packet->data, data, size);
    list_append(&to->site->packets, &packet->link);
    timer_set(&to->site->timers, &packet->timer, to->site->now + delay_ns);
    return packet;
}

static void on_send(void *ctx, const char *address, const void *data, size_t size)
{
    struct machine *from = ctx;
    struct site *site = from->site;
    if (address[0] != 'm' || address[1] < '0' || address[1] >= '0' + MACHINES)
        return;
    struct machine *to = &site->machines[address[1] - '0'];
    site->digest = (site->digest ^ size ^ (uint64_t)site->now) * UINT64_C(0x100000001b3);
    site->largest_message = size > site->largest_message ? size : site->largest_message;
    SITE_TRACE(site, "%s -> %s", from->address, address);
    if (!site->has_liars)
        site_check_message(from, data, size);
    if (site->cut_until[from - site->machines][to - site->machines] > site->now)
        return;
    int64_t fate = site_below(site, 1000), queued_ns = 0;
    if (to->bytes_per_s > 0) {
        int64_t from_ns = to->busy_until > site->now ? to->busy_until : site->now;
        to->busy_until = from_ns + (int64_t)size * NS_PER_S / to->bytes_per_s;
        queued_ns = to->busy_until - site->now;
    }
    if (1000 - fate <= site->late_per_mille)
        post(to, data, size, site_below(site, 3 * NS_PER_S));
    if (fate >= site->lost_per_mille && to->group != NULL)
        post(to, data, size, queued_ns + site->latency_ns / 2 + site_below(site, site->latency_ns));
}

// ---- disk ----

static void on_write(void *ctx, const struct group_item *items, size_t count)
{
    struct machine *machine = ctx;
    struct site *site = machine->site;
    CHECK(machine->write.size == 0 && count > 0);
    for (size_t i = 0; i < count; i++)
        group_put_item(&machine->write, &items[i]);
    int64_t most_ns = machine->slow_until > site->now ? machine->slow_ns : site->disk_ns;
    timer_set(&site->timers, &machine->on_written, site->now + site_below(site, most_ns));
}

static void finish_write(struct machine *machine)
{
    struct reader in = {machine->write.data, machine->write.size, false};
    for (struct group_item item; group_get_item(&in, &item);)
        group_state_set(machine->disk, &item);
    buf_clear(&machine->write);
}

static void on_written(struct timer *timer, struct instant now)
{
    (void)now;
    struct machine *machine = CONTAINER_OF(timer, struct machine, on_written);
    if (postpone(machine, timer))
        return;
    if (machine->full_until > machine->site->now) {
        SITE_MARK(machine->site, MEMBER_DISK_FULL);
        buf_clear(&machine->write);
        machine_kill(machine, true, 300 * NS_PER_MS);
        return;
    }
    finish_write(machine);
    group_written(machine->group, machine_now(machine));
    machine_turn(machine);
}

size_t machine_list_disk(const struct machine *machine, struct group_item **ret_items)
{
    size_t count = 0;
    *ret_items = mem_calloc(machine->disk->records.count + 1, sizeof(**ret_items));
    TREE_FOREACH (&machine->disk->records, node)
        (*ret_items)[count++] = CONTAINER_OF(node, struct record, node)->item;
    return count;
}

void machine_empty_disk(struct machine *machine)
{
    SITE_TRACE(machine->site, "%s loses its disk", machine->address);
    machine_set_disk(machine, group_state_new(0));
    if (machine - machine->site->machines == machine->site->founder)
        machine->site->founder = -1; // its first state was on that disk
    machine->is_damaged = machine->may_stand_aside = false;
}

struct state *machine_copy_disk(const struct machine *machine)
{
    struct state *copy = group_state_new(0);
    TREE_FOREACH (&machine->disk->records, node)
        group_state_set(copy, &CONTAINER_OF(node, struct record, node)->item);
    return copy;
}

void machine_set_disk(struct machine *machine, struct state *disk)
{
    CHECK(machine->group == NULL);
    group_state_free(machine->disk);
    machine->disk = disk;
}

// ---- processes ----

void machine_turn(struct machine *machine)
{
    struct site *site = machine->site;
    if (machine->group == NULL || machine->paused_until > site->now)
        return;
    site->result->event_count++;
    int64_t now = machine_now(machine), due = group_flush(machine->group, now);
    timer_set(&site->timers, &machine->on_wake, site->now + (due - now) + (due - now) / 64 + 1000);
    if (!site->has_liars)
        site_check_turn(machine);
    if (machine->dies_in_turn)
        machine_kill(machine, true, 1 + site_below(site, 200 * NS_PER_MS));
}

static void on_wake(struct timer *timer, struct instant now)
{
    (void)now;
    struct machine *machine = CONTAINER_OF(timer, struct machine, on_wake);
    if (!postpone(machine, timer))
        machine_turn(machine);
}

static void on_writer(struct timer *timer, struct instant now)
{
    (void)now;
    struct machine *machine = CONTAINER_OF(timer, struct machine, on_write);
    struct site *site = machine->site;
    if (postpone(machine, timer) || site->write_every_ns == 0)
        return;
    for (int64_t count = site_below(site, 4) == 0 ? 4 : 1; count > 0; count--)
        site_write(machine);
    if (machine->is_leading)
        timer_set(&site->timers, timer, site->now + site_below(site, 2 * site->write_every_ns));
    machine_turn(machine);
}

void machine_start(struct machine *machine)
{
    struct site *site = machine->site;
    if (machine->group != NULL)
        return;
    SITE_TRACE(site, "%s starts", machine->address);
    timer_cancel(&site->timers, &machine->on_start);
    machine->is_in_use = true;
    machine->clock_offset_ns = 3600 * NS_PER_S + site_below(site, 10 * NS_PER_S);
    const char *members[MACHINES];
    AUTO_FREE struct group_item *disk = NULL;
    struct group_item founding[KEYS + 1];
    struct group_options options = {
        .kind = machine->kind,
        .address = machine->address,
        .members = members,
        .info = machine->address,
        .info_size = 2,
        .seed = prng_u64(&site->prng),
        .founding = founding,
        .left_id = machine->left_id,
        .protocol = machine->protocol,
        .tuning = site->tuning,
    };
    options.disk_count = machine_list_disk(machine, &disk);
    options.disk = disk;
    for (size_t i = 0; i < MACHINES; i++)
        if (machine->listed & (1U << i) || machine == &site->machines[i])
            members[options.member_count++] = site->machines[i].address;
    AUTO_BUF struct buf first = BUF_INIT;
    if (machine - site->machines == site->founder)
        site_make_first_state(site, &first);
    else if (machine->has_other_state)
        group_put_item(&first, &(struct group_item){"other", "", 0});
    struct reader in = {first.data, first.size, false};
    while (group_get_item(&in, &founding[options.founding_count]))
        options.founding_count++;
    static const struct group_effects effects = {on_send, on_write, site_on_leader};
    struct error err;
    if (group_new(&options, &effects, machine, machine_now(machine), &machine->group, &err) < 0)
        site_fail(site, "%s does not start: %s", machine->address, err.text);
    machine_turn(machine);
}

static void on_start(struct timer *timer, struct instant now)
{
    (void)now;
    machine_start(CONTAINER_OF(timer, struct machine, on_start));
}

void machine_kill(struct machine *machine, bool is_noticed, int64_t down_ns)
{
    struct site *site = machine->site;
    timer_cancel(&site->timers, &machine->on_start);
    if (down_ns > 0)
        timer_set(&site->timers, &machine->on_start, site->now + down_ns);
    if (machine->group == NULL)
        return;
    SITE_TRACE(site, "%s ends", machine->address);
    SITE_MARK(site, MEMBER_KILLED);
    if (machine->write.size > 0)
        SITE_MARK(site, MEMBER_KILLED_WRITING);
    if (machine->write.size > 0 && site_below(site, 3) == 0)
        finish_write(machine);
    buf_clear(&machine->write);
    buf_clear(&machine->told);
    machine->group = group_free(machine->group);
    machine->is_leading = machine->has_loaded = machine->has_led = machine->dies_in_turn = false;
    machine->paused_until = 0;
    machine->checked_index = 0;
    timer_cancel(&site->timers, &machine->on_written);
    timer_cancel(&site->timers, &machine->on_wake);
    timer_cancel(&site->timers, &machine->on_write);
    for (size_t i = 0; i < MACHINES && is_noticed; i++)
        if (site->machines[i].group != NULL)
            post(&site->machines[i], "", 0, site->latency_ns)->lost = machine;
}

// ---- the world ----

struct machine *site_leader(struct site *site)
{
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++)
        if (machine->is_leading && group_has_lease(machine->group, machine_now(machine)))
            return machine;
    return NULL;
}

void site_run(struct site *site, int64_t duration_ns)
{
    int64_t end = site->now + duration_ns;
    for (int64_t next; (next = timers_next(&site->timers)) <= end;) {
        site->now = next > site->now ? next : site->now;
        timers_run(&site->timers, (struct instant){.mono = site->now});
    }
    site->now = end;
}

void site_init(struct site *site, uint64_t seed, size_t member_count, struct sim_result *result)
{
    *site = (struct site){.seed = seed,
                          .result = result,
                          .founder = -1,
                          .latency_ns = 300 * NS_PER_US,
                          .disk_ns = 4 * NS_PER_MS,
                          .write_every_ns = 100 * NS_PER_MS};
    prng_seed(&site->prng, seed);
    list_init(&site->packets);
    for (size_t i = 0; i < MACHINES; i++) {
        struct machine *machine = &site->machines[i];
        *machine = (struct machine){.site = site,
                                    .listed = (1U << member_count) - 1,
                                    .is_in_use = i < member_count,
                                    .disk = group_state_new(0),
                                    .jumped_at = NEVER,
                                    .on_written.run = on_written,
                                    .on_wake.run = on_wake,
                                    .on_start.run = on_start,
                                    .on_write.run = on_writer};
        snprintf(machine->address, sizeof(machine->address), "m%zu", i);
    }
    site->batches = mem_alloc(sizeof(struct batch *));
    site->batches[site->batch_count++] = mem_zalloc(sizeof(struct batch));
    site->chain = mem_zalloc(sizeof(*site->chain));
    site->chain_count = 1;
}

void site_free(struct site *site)
{
    timers_free(&site->timers);
    LIST_FOREACH (&site->packets, struct packet, link, packet)
        mem_free(packet);
    for (struct machine *machine = site->machines; machine < site->machines + MACHINES; machine++) {
        group_free(machine->group);
        group_state_free(machine->disk);
        buf_free(&machine->write);
        buf_free(&machine->told);
    }
    for (size_t i = 0; i < site->batch_count; i++)
        mem_free(site->batches[i]);
    mem_free(site->batches);
    mem_free(site->chain);
    buf_free(&site->votes);
    buf_free(&site->reigns);
}
