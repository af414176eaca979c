// SPDX-License-Identifier: Apache-2.0
//
// Any bytes for the members of a running group: as a message, as a store, and as a script of
// messages with the right ids, which get past the first checks. Nothing may abort.

#include <string.h>

#include "sim/group_world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void on_loaded(void *ctx, int result, const struct group_item *items, size_t count,
                      const struct error *err)
{
    (void)ctx, (void)result, (void)items, (void)count, (void)err;
}

static void read_as_store(const uint8_t *data, size_t size)
{
    struct group_item items[16];
    size_t count = 0;
    struct reader in = {(const char *)data, size, false};
    while (count < ARRAY_COUNT(items) && group_get_item(&in, &items[count]))
        count++;
    group_unpack(items, count, on_loaded, NULL, NULL);
}

// A step has 12 bytes: sender and receiver, type, term, 8 numbers, and the size of the data after
// it. The data also gives the further numbers. A number of 128 or more counts from the end of the
// receiver's log.
static size_t play_step(struct site *site, const uint8_t *step, size_t left)
{
    struct machine *to = &site->machines[step[0] % 3], *from = &site->machines[step[0] / 3 % 3];
    struct message message = {
        .type = step[1] % MESSAGE_PART + 1,
        .group_id = from->group->group_id,
        .from_id = from->group->id,
        .to_id = to->group->id,
        .term = to->group->term + step[2] % 3,
        .from = from->address,
        .data = (const char *)step + 12,
        .size = step[11] < left ? step[11] : left,
    };
    for (size_t i = 0; i < ARRAY_COUNT(message.numbers) && i < 8 + message.size; i++) {
        uint8_t number = step[i < 8 ? 3 + i : 4 + i];
        message.numbers[i] = number < 128 ? number : group_log_last(to->group) + number - 132;
    }
    AUTO_BUF struct buf bytes = BUF_INIT;
    group_put_message(&bytes, &message);
    group_receive(to->group, bytes.data, bytes.size, machine_now(to), NULL);
    machine_turn(to);
    site_run(site, step[2] / 3 * (10 * NS_PER_MS));
    return 12 + message.size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_as_store(data, size);
    static struct sim_result result;
    struct site site;
    site_init(&site, 1, 3, &result);
    site.tuning.compact_entries = 4;
    for (size_t i = 0; i < 3; i++)
        machine_start(&site.machines[i]);
    site_run(&site, NS_PER_S);
    site.has_liars = true;
    struct machine *first = &site.machines[0];
    group_receive(first->group, data, size, machine_now(first), NULL);
    for (size_t at = 0, steps = 0; at + 12 <= size && steps < 32; steps++)
        at += play_step(&site, data + at, size - at - 12);
    site_run(&site, 300 * NS_PER_MS);
    site_free(&site);
    return 0;
}
