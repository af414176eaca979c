// SPDX-License-Identifier: Apache-2.0
//
// What the stories of a group share: one world, and ways to act in it.

#pragma once

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "sim/group_world.h"

static struct sim_result result;
static struct site world, *const site = &world;
static struct machine *const m = world.machines;

struct outcome {
    bool is_done;
    int result;
    struct error err;
    size_t count, bytes;
};

static inline void on_done(void *ctx, int code, const struct error *err)
{
    struct outcome *outcome = ctx;
    *outcome = (struct outcome){.is_done = true, .result = code};
    if (code < 0)
        outcome->err = *err;
}

static inline void on_loaded(void *ctx, int code, const struct group_item *items, size_t count,
                             const struct error *err)
{
    struct outcome *outcome = ctx;
    on_done(ctx, code, err);
    outcome->count = count;
    for (size_t i = 0; i < count; i++)
        outcome->bytes += items[i].size;
}

static inline void run_s(int64_t seconds)
{
    site_run(site, seconds * NS_PER_S);
}

static inline int wait_for(struct machine *machine, struct outcome *outcome)
{
    assert_false(outcome->is_done);
    machine_turn(machine);
    for (int i = 0; i < 10000 && !outcome->is_done; i++)
        site_run(site, NS_PER_MS);
    assert_true(outcome->is_done);
    return outcome->result;
}

static inline struct machine *found(uint64_t seed, size_t count)
{
    site_init(site, seed, count, &result);
    for (size_t i = 0; i < count; i++)
        machine_start(&m[i]);
    site_settle(site);
    run_s(1);
    return site_leader(site);
}

static inline struct machine *after(const struct machine *machine, size_t steps)
{
    return &m[((size_t)(machine - m) + steps) % 3];
}

static inline int tear_down(void **state)
{
    (void)state;
    site_free(site);
    return 0;
}

static inline void assert_obstacle(const struct machine *machine, const char *words)
{
    AUTO_BUF struct buf text = BUF_INIT;
    group_put_obstacle(machine->group, &text);
    if (strstr(text.data, words) == NULL)
        fail_msg("'%s' lacks '%s'", text.data, words);
}

static inline int change(struct machine *leader, const char *added, const char *removed)
{
    struct outcome outcome = {0};
    group_change(leader->group, added, removed, on_done, &outcome);
    return wait_for(leader, &outcome);
}

// The roles as letters, in the order of the roster.
static inline const char *roles_of(const struct machine *machine)
{
    static char text[4 * ROSTER_MAX + 1];
    text[0] = '\0';
    struct group_status status;
    group_status(machine->group, &status);
    for (size_t i = 0; i < status.member_count; i++)
        snprintf(text + 3 * i, 4, "%.2s%c", status.members[i].address,
                 "VLA"[status.members[i].role]);
    return text;
}

static inline int64_t ms_until_next_leader(const struct machine *former)
{
    int64_t ms = 0;
    for (const struct machine *next;
         (next = site_leader(site)) == NULL || next == former || !next->has_loaded; ms++) {
        assert_true(ms < 10000);
        site_run(site, NS_PER_MS);
    }
    return ms;
}

static inline void assert_refused(const struct group_options *options, int code, const char *words)
{
    struct group *group = NULL;
    struct error err;
    assert_int_equal(group_new(options, &(struct group_effects){0}, NULL, 0, &group, &err), code);
    if (strstr(err.text, words) == NULL)
        fail_msg("'%s' lacks '%s'", err.text, words);
}

static inline void run_ms(int64_t ms)
{
    site_run(site, ms * NS_PER_MS);
}

static inline void cut(const struct machine *x, const struct machine *y, int64_t seconds)
{
    site->cut_until[x - m][y - m] = site->cut_until[y - m][x - m] = site->now + seconds * NS_PER_S;
}

static inline void isolate(const struct machine *x, int64_t seconds)
{
    for (size_t i = 0; i < MACHINES; i++)
        cut(x, &m[i], seconds);
}

static inline void hang_disk(struct machine *machine)
{
    machine->slow_until = INT64_MAX;
    machine->slow_ns = 100000 * NS_PER_S;
}

static inline bool has_lease(const struct machine *machine)
{
    return group_has_lease(machine->group, machine_now(machine));
}

static inline struct group_status status_of(const struct machine *machine)
{
    struct group_status status;
    group_status(machine->group, &status);
    return status;
}

static inline struct group_member seen_by(const struct machine *machine,
                                          const struct machine *other)
{
    struct group_status status = status_of(machine);
    size_t i = 0;
    while (i < status.member_count && strcmp(status.members[i].address, other->address) != 0)
        i++;
    assert_true(i < status.member_count);
    return status.members[i];
}

static inline void assert_no_recovery(struct machine *machine, int code, const char *words)
{
    struct error err;
    assert_int_equal(group_recover(machine->group, machine_now(machine), &err), code);
    if (strstr(err.text, words) == NULL)
        fail_msg("'%s' lacks '%s'", err.text, words);
}

static inline void recover(struct machine *machine)
{
    assert_int_equal(group_recover(machine->group, machine_now(machine), NULL), 0);
    site->group_id = 0;
    site->was_recovered = true;
}

// The new member has the state, but its disk hangs before it can catch up.
static inline void add_learner(struct machine *leader, struct machine *learner)
{
    assert_int_equal(change(leader, learner->address, NULL), 0);
    machine_start(learner);
    for (int i = 0; learner->group->group_id == 0 ||
                    learner->group->writes_done < group_log_newest_write(learner->group);
         i++) {
        assert_true(i < 100000);
        site_run(site, 100 * NS_PER_US);
    }
    hang_disk(learner);
    run_s(1);
    assert_int_equal(seen_by(leader, learner).role, GROUP_LEARNER);
}

// A message as `from` would send it to `to` now.
static inline struct message from_to(const struct machine *from, const struct machine *to,
                                     enum message_type type)
{
    return (struct message){.type = type,
                            .group_id = from->group->group_id,
                            .from_id = from->group->id,
                            .to_id = to->group->id,
                            .term = from->group->term,
                            .from = from->address};
}

// Returns how many messages the member has queued in response.
static inline size_t tell(struct machine *to, const struct message *message)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    struct list *outbox = &to->group->outbox, *last = outbox->previous;
    size_t count = 0;
    group_put_message(&bytes, message);
    assert_int_equal(group_receive(to->group, bytes.data, bytes.size, machine_now(to), NULL), 0);
    for (; last->next != outbox; last = last->next)
        count++;
    return count;
}

#define STORY(name) cmocka_unit_test_teardown(name, tear_down)
