// SPDX-License-Identifier: Apache-2.0
//
// A member's life and turn: the options, the clock, messages in and out, and the callers' requests.

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/timer.h"
#include "group/internal.h"

#define HELD_MAX 256 // messages that wait for the disk; further ones are dropped

struct letter {
    struct list link;
    uint64_t write;
    struct buf bytes;
    char address[];
};

// ---- start and end ----

static int compare_seats(const void *x, const void *y)
{
    return strcmp(((const struct seat *)x)->address, ((const struct seat *)y)->address);
}

static int take_members(struct group *g, const struct group_options *options, struct error *err)
{
    if (options->member_count > GROUP_MEMBERS_MAX)
        return error_set(err, -EINVAL, "A group has at most %d members", GROUP_MEMBERS_MAX);
    for (size_t i = 0; i < options->member_count; i++) {
        const char *address = options->members[i];
        if (!group_is_address(address))
            return error_set(err, -EINVAL, "'%.100s' is not a member's address", address);
        if (group_seat_at(&g->listed, address) != NULL)
            return error_set(err, -EINVAL, "The member %s is listed twice", address);
        snprintf(g->listed.seats[g->listed.count++].address, GROUP_ADDRESS_MAX + 1, "%s", address);
    }
    if (group_seat_at(&g->listed, g->address) == NULL)
        return error_set(err, -EINVAL, "The list of members lacks this one, %.100s", g->address);
    qsort(g->listed.seats, g->listed.count, sizeof(g->listed.seats[0]), compare_seats);
    uint64_t hash = UINT64_C(0xcbf29ce484222325); // FNV-1a
    for (size_t i = 0; i < g->listed.count; i++) {
        const char *address = g->listed.seats[i].address;
        for (size_t k = 0; k <= strlen(address); k++)
            hash = (hash ^ (uint8_t)address[k]) * UINT64_C(0x100000001b3);
        if (strcmp(address, g->address) != 0)
            group_peer_get(g, address);
    }
    g->list_hash = hash >> 2;
    return 0;
}

static int take_options(struct group *g, const struct group_options *options, struct error *err)
{
    struct group_tuning *tuning = &g->tuning;
    *tuning = options->tuning;
    tuning->election_timeout_ns = tuning->election_timeout_ns ?: 2 * NS_PER_S;
    tuning->promise_ns = tuning->promise_ns ?: 600 * NS_PER_MS;
    tuning->compact_entries = tuning->compact_entries ?: 1024;
    tuning->part_size = tuning->part_size ?: 256 << 10;
    if (tuning->promise_ns < 30 * NS_PER_MS || tuning->promise_ns > tuning->election_timeout_ns ||
        tuning->election_timeout_ns > 3600 * NS_PER_S)
        return error_set(err, -EINVAL,
                         "The election timeout must be between the promise (%lld ms, at least "
                         "30 ms) and an hour",
                         (long long)(tuning->promise_ns / NS_PER_MS));
    if (tuning->part_size > PART_SIZE_MAX || tuning->compact_entries > 1 << 20 ||
        options->info_size > GROUP_INFO_MAX)
        return error_set(err, -EINVAL, "A member's info, its parts or its log would be too large");
    g->beat_ns = tuning->promise_ns / 6;
    if (options->info_size > 0)
        buf_append(&g->info, options->info, options->info_size);
    return take_members(g, options, err);
}

static void start(struct group *g, const struct group_options *options)
{
    group_members_on_roster(g);
    // The process before this one may have ended between a write and its sync. So nothing leaves
    // this member until a write of its own has made the whole disk durable.
    group_log_save_vote(g);
    group_trust_reset(g);
    if (g->group_id != 0) {
        g->is_cold = true;
        // The process before this one may have made a promise.
        g->promise_end = g->tuning.promise_ns;
        g->promise_term = g->term;
        g->stand_at = g->promise_end + (int64_t)prng_below(&g->prng, 2 * (uint64_t)g->beat_ns);
        group_engine_restart(g);
        return;
    }
    g->left_id = options->left_id;
    if (options->founding_count > 0)
        g->founding = group_state_new(0);
    for (size_t i = 0; i < options->founding_count; i++)
        group_state_set(g->founding, &options->founding[i]);
    // The others choose the founder by what an id has said, so an id never changes its word.
    if (g->id == 0 || g->has_founding != (g->founding != NULL)) {
        g->id = group_draw_id(g);
        g->has_founding = g->founding != NULL;
    }
}

int group_new(const struct group_options *options, const struct group_effects *effects, void *ctx,
              int64_t now, struct group **ret_group, struct error *err)
{
    struct group *g = mem_zalloc(sizeof(*g));
    g->effects = *effects;
    g->ctx = ctx;
    g->kind = options->kind;
    g->protocol = options->protocol;
    g->now = now;
    g->hold_until = NEVER;
    g->address = mem_strdup(options->address);
    prng_seed(&g->prng, options->seed);
    g->nonce = group_draw_id(g);
    struct list *lists[] = {&g->outbox,  &g->waiting, &g->proposed,
                            &g->changes, &g->ended,   &g->hand_overs};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        list_init(lists[i]);
    int r = group_log_open(g, options->disk, options->disk_count, err);
    if (r == 0)
        r = take_options(g, options, err);
    if (r < 0) {
        group_free(g);
        return r;
    }
    start(g, options);
    *ret_group = g;
    return 0;
}

static void free_request(struct request *request)
{
    list_remove(&request->link);
    buf_free(&request->items);
    mem_free(request->text);
    mem_free(request->added);
    mem_free(request->removed);
    mem_free(request);
}

static void free_letter(struct letter *letter)
{
    list_remove(&letter->link);
    buf_free(&letter->bytes);
    mem_free(letter);
}

struct group *group_free(struct group *g)
{
    if (g == NULL)
        return NULL;
    group_engine_close(g);
    group_fetch_stop(g);
    group_log_close(g);
    struct list *lists[] = {&g->waiting, &g->proposed, &g->changes, &g->ended, &g->hand_overs};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        LIST_FOREACH (lists[i], struct request, link, request)
            free_request(request);
    LIST_FOREACH (&g->outbox, struct letter, link, letter)
        free_letter(letter);
    for (size_t i = 0; i < g->peer_count; i++) {
        group_snapshot_drop(g->peers[i]);
        mem_free(g->peers[i]);
    }
    group_state_free(g->founding);
    buf_free(&g->info);
    buf_free(&g->leader.info);
    mem_free(g->address);
    mem_free(g);
    return NULL;
}

// ---- inputs ----

void group_set_time(struct group *g, int64_t now)
{
    int64_t step_ns = now - g->now, step_max_ns = g->beat_ns / 4 * 5;
    g->now = now;
    if (step_ns >= 0) {
        g->clock += step_ns < step_max_ns ? step_ns : step_max_ns;
        return;
    }
    // No earlier reading says anything about this clock.
    g->nonce = group_draw_id(g);
    g->roster_changed_at = now;
    for (size_t i = 0; i < g->peer_count; i++)
        g->peers[i]->promised_at = g->peers[i]->reply.asked_at = NEVER;
}

bool group_is_from_newcomer(const struct group *g, const void *data, size_t size)
{
    struct message message;
    if (group_get_message(data, size, &message, NULL) < 0 || message.type != MESSAGE_HELLO)
        return false;
    if (message.group_id != 0 || (message.hello.flags & HELLO_IS_REPLY) != 0)
        return false;
    const struct seat *seat = group_seat_at(&g->roster, message.from);
    return seat != NULL && seat->role != GROUP_VOTER;
}

int group_receive(struct group *g, const void *data, size_t size, int64_t now, struct error *err)
{
    struct message message;
    int r = group_get_message(data, size, &message, err);
    if (r < 0)
        return r;
    group_set_time(g, now);
    if (strcmp(message.from, g->address) == 0 || message.from_id == g->id)
        return 0;
    struct peer *peer = group_peer_get(g, message.from);
    if (!group_trust_admits(g, peer, &message)) {
        if (message.type == MESSAGE_HELLO)
            group_lead_decline(g, peer, &message);
        return 0;
    }
    bool is_ours = g->group_id != 0 && message.group_id == g->group_id;
    if (is_ours && message.term > g->term)
        group_lead_adopt_term(g, message.term);
    if (message.type == MESSAGE_HELLO)
        group_lead_hello(g, peer, &message);
    else if (message.type == MESSAGE_FETCH && (is_ours || message.group_id == 0))
        group_snapshot_serve(g, peer, &message);
    else if (message.type == MESSAGE_PART)
        group_fetch_receive(g, &message);
    else if (is_ours && message.term == g->term && message.to_id == g->id &&
             group_lead_admits(g, &message))
        group_engine_receive(g, peer, &message);
    return 0;
}

void group_written(struct group *g, int64_t now)
{
    CHECK(g->writes_done < g->writes_started);
    group_set_time(g, now);
    g->writes_done++;
    g->stored_index = g->writing_index;
    group_engine_commit(g);
}

void group_send(struct group *g, const char *address, struct message *message, uint64_t write)
{
    if (write > g->writes_done && g->held_count >= HELD_MAX)
        return;
    const struct peer *peer = group_peer_find(g, address);
    message->group_id = g->group_id;
    message->from_id = g->id;
    if (message->to_id == 0 && peer != NULL)
        message->to_id = peer->seat_id;
    message->term = g->term;
    message->from = g->address;
    size_t size = strlen(address) + 1;
    struct letter *letter = mem_alloc(sizeof(*letter) + size);
    *letter = (struct letter){.write = write > g->writes_done ? write : 0};
    memcpy(letter->address, address, size);
    group_put_message(&letter->bytes, message);
    CHECK(letter->bytes.size <= GROUP_MESSAGE_MAX);
    list_append(&g->outbox, &letter->link);
    g->held_count += letter->write != 0;
}

// ---- requests ----

static struct request *add_request(struct group *g, struct list *list, group_done_fn *done,
                                   void *ctx)
{
    struct request *request = mem_zalloc(sizeof(*request));
    request->done = done;
    request->ctx = ctx;
    list_append(list, &request->link);
    if (g->reign == 0 && list != &g->hand_overs)
        group_request_end(g, request, -ESTALE, "This member does not lead the group");
    return request;
}

// The callback runs in the next flush.
void group_request_end(struct group *g, struct request *request, int result, const char *format,
                       ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    request->result = result;
    request->text = buf_take(&text);
    list_remove(&request->link);
    list_append(&g->ended, &request->link);
}

// Nothing of a reign reaches the log after its end: it rests on a state that may be stale.
void group_requests_fail(struct group *g)
{
    struct list *lists[] = {&g->proposed, &g->waiting, &g->changes};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        LIST_FOREACH (lists[i], struct request, link, request)
            group_request_end(g, request, -ESTALE, "This member has lost the lead of the group");
    g->part_offset = 0;
}

void group_apply(struct group *g, const struct group_item *items, size_t count, group_done_fn *done,
                 void *ctx)
{
    struct request *request = add_request(g, &g->waiting, done, ctx);
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        CHECK(items[i].key[0] != '\0');
        size += strlen(items[i].key) + (items[i].value != NULL ? items[i].size : 0);
    }
    if (request->result < 0)
        return;
    // It stays in the queue, so that it fails in its order.
    request->is_too_large = size > GROUP_BATCH_MAX;
    if (!request->is_too_large)
        buf_reserve(&request->items, size + 9 * count);
    for (size_t i = 0; i < count && !request->is_too_large; i++)
        group_put_item(&request->items, &items[i]);
}

void group_load(struct group *g, group_loaded_fn *loaded, void *ctx)
{
    add_request(g, &g->waiting, NULL, ctx)->loaded = loaded;
}

void group_change(struct group *g, const char *added, const char *removed, group_done_fn *done,
                  void *ctx)
{
    bool is_busy = !list_is_empty(&g->changes);
    struct request *request = add_request(g, &g->changes, done, ctx);
    request->added = mem_strdup(added);
    request->removed = mem_strdup(removed);
    if (request->result < 0)
        return;
    if (added != NULL && !group_is_address(added))
        group_request_end(g, request, -EINVAL, "'%.100s' is not a member's address", added);
    else if (added == NULL ? removed == NULL : removed != NULL && strcmp(added, removed) == 0)
        group_request_end(g, request, -EINVAL,
                          "The change must name another member. One that returns at its address "
                          "without its files joins by itself");
    else if (is_busy)
        group_request_end(g, request, -EBUSY, "Another change of the members is under way");
}

void group_hand_over(struct group *g, group_done_fn *done, void *ctx)
{
    struct request *request = add_request(g, &g->hand_overs, done, ctx);
    group_lead_leave(g);
    if (!g->is_leaving)
        group_request_end(g, request, 0, "There is nothing to hand over");
}

// Puts the next waiting requests into one entry. A load ends the entry, so that it sees nothing
// later. A batch that is larger than a part takes several entries.
static void propose(struct group *g)
{
    size_t part_size = g->tuning.part_size;
    struct request *first = LIST_ENTRY(g->waiting.next, struct request, link);
    uint64_t index = group_log_last(g) + 1;
    if (first->items.size > part_size) {
        size_t offset = g->part_offset, left = first->items.size - offset;
        bool is_last = left <= part_size;
        g->part_offset = is_last ? 0 : offset + part_size;
        if (is_last) {
            first->index = index;
            list_remove(&first->link);
            list_append(&g->proposed, &first->link);
        }
        group_engine_propose(g,
                             is_last       ? ENTRY_LAST
                             : offset == 0 ? ENTRY_FIRST
                                           : ENTRY_MIDDLE,
                             first->items.data + offset, is_last ? left : part_size);
        return;
    }
    AUTO_BUF struct buf items = BUF_INIT;
    LIST_FOREACH (&g->waiting, struct request, link, request) {
        if (items.size + request->items.size > part_size)
            break;
        if (request->items.size > 0)
            buf_append(&items, request->items.data, request->items.size);
        request->index = index;
        list_remove(&request->link);
        list_append(&g->proposed, &request->link);
        if (request->loaded != NULL)
            break;
    }
    group_engine_propose(g, ENTRY_WHOLE, items.data, items.size);
}

static void answer(struct group *g, struct request *request)
{
    list_remove(&request->link);
    struct error err;
    if (request->result < 0)
        error_set(&err, request->result, "%s", request->text);
    else if (request->is_too_large)
        request->result =
            error_set(&err, -E2BIG, "A batch has more than %d MiB", GROUP_BATCH_MAX >> 20);
    if (request->loaded != NULL && request->result == 0)
        group_state_show(g->state, request->loaded, request->ctx);
    else if (request->loaded != NULL)
        request->loaded(request->ctx, request->result, NULL, 0, &err);
    else if (request->done != NULL)
        request->done(request->ctx, request->result, request->result < 0 ? &err : NULL);
    free_request(request);
}

static void answer_all(struct group *g)
{
    if (!list_is_empty(&g->hand_overs) &&
        (g->leader.address[0] != '\0' || g->clock >= g->leave_until))
        LIST_FOREACH (&g->hand_overs, struct request, link, request)
            group_request_end(g, request, 0, "The reign has ended");
    // What a callback adds waits for the next flush.
    size_t count = 0;
    for (const struct list *at = g->ended.next; at != &g->ended; at = at->next)
        count++;
    while (count-- > 0)
        answer(g, LIST_ENTRY(g->ended.next, struct request, link));
    while (!list_is_empty(&g->proposed) &&
           LIST_ENTRY(g->proposed.next, struct request, link)->index <= g->applied)
        answer(g, LIST_ENTRY(g->proposed.next, struct request, link));
}

int64_t group_flush(struct group *g, int64_t now)
{
    group_set_time(g, now);
    int64_t due = group_lead_run(g);
    bool is_applying = group_log_apply(g);
    group_trust_run(g);
    group_status_sample(g);
    group_lead_tell(g);
    answer_all(g);
    // One entry is in flight at a time. Whatever comes meanwhile shares the next one.
    if (g->reign != 0 && g->commit == group_log_last(g) && list_is_empty(&g->proposed) &&
        (g->part_offset > 0 || !group_members_step(g)) && !list_is_empty(&g->waiting))
        propose(g);
    group_fetch_run(g);
    LIST_FOREACH (&g->outbox, struct letter, link, letter) {
        if (letter->write > g->writes_done)
            continue;
        g->held_count -= letter->write != 0;
        g->effects.send(g->ctx, letter->address, letter->bytes.data, letter->bytes.size);
        free_letter(letter);
    }
    uint64_t writes_done = g->writes_done;
    group_log_write(g);
    if (is_applying || !list_is_empty(&g->ended) || (g->is_told_self && g->reign == 0) ||
        g->writes_done != writes_done)
        return now;
    return now + (due > g->clock ? due - g->clock : 0);
}
