// SPDX-License-Identifier: Apache-2.0
//
// Users and an admin do random things to the queue. No limit may be exceeded, and no run may start
// in another's reservation. In the end all runs complete, although this master never repeats a
// declined offer by itself. QUEUE_SEEDS sets the number of worlds.

#include "base/prng.h"
#include "queue_stories.h"

enum { AGENTS = 4, STEPS = 80 };

struct story {
    struct world w;
    struct prng prng;
    unsigned numbers[STEPS];
    size_t count;
    size_t checked;                        // tasks
    unsigned anns_most;                    // elements; 0: no limit
    int64_t reserved_from, reserved_until; // a0 is reserved then
};

static int draw(struct story *s, int below)
{
    return (int)prng_below(&s->prng, (uint64_t)below);
}

static void submit_any(struct story *s)
{
    static const char *const users[] = {"ann", "bob", "cid"};
    static const int limits[] = {0, MINUTE, 20 * MINUTE, 3 * HOUR};
    struct world *w = &s->w;
    const char *user = users[draw(s, 3)];
    int cpus = 1 + draw(s, 4);
    int limit_s = limits[draw(s, 4)];
    int nodes = draw(s, 3) == 0 ? 1 + draw(s, AGENTS) : 1;
    int count = 1 + draw(s, 4);
    int priority = draw(s, 8) == 0 ? draw(s, 3) - 1 : 0;
    s->numbers[s->count++] =
        job(w, user, cpus, limit_s,
            FORMAT(w, ",'nodes':%d,'array':'1-%d','priority':%d", nodes, count, priority));
}

static void change_run(struct story *s)
{
    static const char *const rows[][2] = {{"hold", ""},
                                          {"release", ""},
                                          {"cancel", ""},
                                          {"update", "{'priority':-2}"},
                                          {"update", "{'maxRunning':1}"}};
    unsigned number = s->numbers[draw(s, (int)s->count)];
    const char *const *row = rows[draw(s, ARRAY_COUNT(rows))];
    assert_true(post(&s->w, FORMAT(&s->w, "/v1/runs/%u/actions/%s", number, row[0]), row[1]) < 500);
}

static void change_setting(struct story *s)
{
    struct world *w = &s->w;
    int what = draw(s, 4);
    if (what == 0) {
        s->anns_most = 1 + (unsigned)draw(s, 3);
        put(w, "users/ann", FORMAT(w, "{'maxRunning':%u}", s->anns_most));
    } else if (what == 1) {
        s->reserved_from = now_ms(w) + INT64_C(1000) * draw(s, HOUR);
        s->reserved_until = s->reserved_from + INT64_C(1000) * HOUR;
        put(w, "reservations/r",
            FORMAT(w, "{'start':%lld,'end':%lld,'hosts':['a0']}", (long long)s->reserved_from,
                   (long long)s->reserved_until));
    } else if (what == 2) {
        unsigned agent = (unsigned)draw(s, AGENTS);
        world_set_window(w, agent, draw(s, 2 * HOUR), HOUR);
    } else {
        put(w, "accounts/lab", FORMAT(w, "{'weight':%d,'users':['ann','cid']}", 1 + draw(s, 5)));
    }
}

static void end_any(struct story *s)
{
    struct world *w = &s->w;
    size_t count = world_count(w, NULL);
    if (count > 0)
        exit_task(w, world_task(w, NULL, (size_t)draw(s, (int)count)), 0);
}

static unsigned count_elements(const struct world *w, const char *user)
{
    unsigned count = 0;
    for (size_t i = 0; i < w->task_count; i++)
        count += !w->tasks[i].is_over && strcmp(user_of(&w->tasks[i]), user) == 0 &&
                 variable(&w->tasks[i], "MESOS_JOB_RANK") == 0;
    return count;
}

static void check_starts(struct story *s)
{
    const struct world *w = &s->w;
    for (; s->checked < w->task_count; s->checked++) {
        const struct world_task *task = &w->tasks[s->checked];
        const Mesos__V1__DurationInfo *limit = task->info->max_completion_time;
        int64_t end = now_ms(w) + (limit != NULL ? limit->nanoseconds / NS_PER_MS : DAY * 1000);
        if (task->agent == 0 && now_ms(w) < s->reserved_until)
            assert_true(end <= s->reserved_from + 1000);
        if (s->anns_most > 0 && strcmp(user_of(task), "ann") == 0)
            assert_true(count_elements(w, "ann") <= s->anns_most);
    }
}

static void act_once(struct story *s)
{
    int what = draw(s, 20);
    if (what < 7 || s->count == 0)
        submit_any(s);
    else if (what < 13)
        end_any(s);
    else if (what < 15)
        change_run(s);
    else if (what < 17)
        change_setting(s);
    else if (what < 19)
        skip_time(&s->w, draw(s, 2) == 0 ? 10 * MINUTE : 20 * HOUR);
    else
        world_crash(&s->w);
    world_turn(&s->w, 4);
    check_starts(s);
    world_get(&s->w, "/v1/runs?state=pending&embed=elements,firstWaiting");
}

// Whenever the cluster is empty, something must start.
static void finish(struct story *s, unsigned seed)
{
    struct world *w = &s->w;
    for (size_t i = 0; i < s->count; i++)
        post(w, FORMAT(w, "/v1/runs/%u/actions/release", s->numbers[i]), "");
    for (unsigned idle = 0; ask(w, "state=active")[0] != '\0';) {
        idle = world_count(w, NULL) > 0 ? 0 : idle + 1;
        if (idle > 4)
            fail_msg("seed %u: %s", seed, show_all(w));
        if (idle > 0) // a window or the reservation may be in the way
            skip_time(w, HOUR);
        end_any(s);
        world_turn(w, 4);
    }
}

static void test_random_worlds(void **state)
{
    const char *count = getenv("QUEUE_SEEDS");
    for (unsigned seed = 1; seed <= (count != NULL ? strtoul(count, NULL, 10) : 12); seed++) {
        struct story s = {0};
        prng_seed(&s.prng, seed);
        open_world(&s.w, AGENTS, state);
        s.w.hides_nodes = seed % 5 == 0;
        if (seed % 4 == 0)
            keep_arrival_order(&s.w);
        world_turn(&s.w, 3);
        for (int step = 0; step < STEPS; step++)
            act_once(&s);
        finish(&s, seed);
        world_close(&s.w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_worlds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
