// SPDX-License-Identifier: Apache-2.0
//
// Work on threads: one kind that hangs holds up no other, and nobody waits for it at the end.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "env/env.h"

static struct env *env;

static int setup(void **state)
{
    (void)state;
    return env_new(&env, NULL);
}

static int teardown(void **state)
{
    (void)state;
    env = env_free(env);
    return 0;
}

// Waits until the test lets it go on, like a disk that hangs.
struct job {
    struct env_work work;
    sem_t *gate; // NULL: it does not wait
    sem_t *has_begun;
};

static atomic_int run_count, done_count, drop_count;

static void run(struct env_work *work)
{
    struct job *job = CONTAINER_OF(work, struct job, work);
    CHECK(check_is_on_worker);
    run_count++;
    if (job->has_begun != NULL)
        sem_post(job->has_begun);
    if (job->gate != NULL)
        sem_wait(job->gate);
}

static void done(struct env_work *work)
{
    CHECK_NOT_ON_WORKER();
    done_count++;
    mem_free(CONTAINER_OF(work, struct job, work));
    env_stop(env, 0);
}

static void drop(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct job, work));
    drop_count++;
}

static struct job *start(enum env_pool pool, sem_t *gate, sem_t *has_begun)
{
    struct job *job = mem_zalloc(sizeof(*job));
    job->work = (struct env_work){.run = run, .done = done, .drop = drop};
    job->gate = gate;
    job->has_begun = has_begun;
    env_work_start(env, pool, &job->work);
    return job;
}

static void wait_for(const atomic_int *count, int wanted)
{
    while (atomic_load(count) < wanted)
        usleep(1000);
}

static void test_one_kind_hangs(void **state)
{
    (void)state;
    enum { MANY = 50 };
    sem_t gate;
    sem_init(&gate, 0, 0);
    run_count = done_count = drop_count = 0;
    for (int i = 0; i < MANY; i++)
        start(ENV_POOL_REMOVALS, &gate, NULL);
    start(ENV_POOL_NAMES, NULL, NULL);
    env_run(env);
    assert_int_equal(done_count, 1);
    assert_true(run_count < 10); // the others wait for a thread
    for (int i = 0; i < MANY; i++)
        sem_post(&gate);
    while (done_count < MANY + 1)
        env_run(env);
    assert_int_equal(run_count, MANY + 1);
    assert_int_equal(drop_count, 0);
    sem_destroy(&gate);
}

static void test_forget(void **state)
{
    (void)state;
    sem_t gate, has_begun;
    sem_init(&gate, 0, 0);
    sem_init(&has_begun, 0, 0);
    run_count = done_count = drop_count = 0;
    struct job *first = start(ENV_POOL_REMOVALS, &gate, &has_begun);
    struct job *second = start(ENV_POOL_REMOVALS, &gate, &has_begun);
    sem_wait(&has_begun);
    sem_wait(&has_begun);
    struct job *third = start(ENV_POOL_REMOVALS, NULL, NULL);
    env_work_forget(&third->work);
    assert_int_equal(drop_count, 1);
    env_work_forget(&first->work);
    assert_int_equal(drop_count, 1); // its thread still uses it
    sem_post(&gate);
    sem_post(&gate);
    (void)second;
    while (done_count < 1 || drop_count < 2)
        uv_run(env_loop(env), UV_RUN_NOWAIT);
    assert_int_equal(run_count, 2);
    sem_destroy(&gate);
    sem_destroy(&has_begun);
}

static void test_end_without_waiting(void **state)
{
    (void)state;
    sem_t gate, has_begun;
    sem_init(&gate, 0, 0);
    sem_init(&has_begun, 0, 0);
    run_count = done_count = drop_count = 0;
    for (int i = 0; i < 3; i++)
        start(ENV_POOL_REMOVALS, &gate, &has_begun);
    sem_wait(&has_begun);
    sem_wait(&has_begun);
    env = env_free(env);
    assert_int_equal(drop_count, 1);
    sem_post(&gate);
    sem_post(&gate);
    wait_for(&drop_count, 3);
    assert_int_equal(done_count, 0);
    sem_destroy(&gate);
    sem_destroy(&has_begun);
}

// A thread wakes the loop without the lock. No result may get lost, also when the loop ends then.
static void test_end_while_threads_report(void **state)
{
    (void)state;
    enum { ROUNDS = 200, JOBS = 4 };
    for (int round = 0; round < ROUNDS; round++) {
        run_count = done_count = drop_count = 0;
        for (int i = 0; i < JOBS; i++)
            start(ENV_POOL_FILES, NULL, NULL);
        while (done_count < round % (JOBS + 1))
            env_run(env);
        env = env_free(env);
        wait_for(&drop_count, JOBS - done_count);
        assert_int_equal(done_count + drop_count, JOBS);
        assert_int_equal(env_new(&env, NULL), 0);
    }
}

static void test_wait(void **state)
{
    (void)state;
    sem_t gate;
    sem_init(&gate, 0, 0);
    run_count = done_count = drop_count = 0;
    struct job *job = mem_zalloc(sizeof(*job));
    job->work = (struct env_work){.run = run, .done = done, .drop = drop};
    assert_true(env_work_wait(env, ENV_POOL_FILES, &job->work, 60 * NS_PER_S));
    assert_int_equal(run_count, 1);
    job->gate = &gate;
    assert_false(env_work_wait(env, ENV_POOL_FILES, &job->work, 0));
    sem_post(&gate);
    while (drop_count < 1)
        uv_run(env_loop(env), UV_RUN_NOWAIT);
    assert_int_equal(done_count, 0);
    sem_destroy(&gate);
}

// ---- names ----

static void on_addresses(void *ctx, struct addrinfo *found, const struct error *err)
{
    int *codes = ctx;
    codes[found == NULL]++;
    assert_true((found == NULL) == (err != NULL));
    if (found != NULL) {
        assert_int_equal(found->ai_addr->sa_family, AF_INET);
        const struct sockaddr_in *address =
            (const struct sockaddr_in *)(const void *)found->ai_addr;
        assert_int_equal(ntohs(address->sin_port), 2181);
        freeaddrinfo(found);
    } else {
        assert_int_equal(err->code, -ENOENT);
    }
    env_stop(env, 0);
}

static void on_name(void *ctx, const char *name)
{
    *(char **)ctx = mem_strdup(name);
    env_stop(env, 0);
}

static void test_names(void **state)
{
    (void)state;
    int codes[2] = {0};
    env_find_addresses(env, "127.0.0.3", 2181, on_addresses, codes);
    env_run(env);
    // A part that is too long for a name: no server is asked.
    static const char bad[] =
        "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa.test";
    env_find_addresses(env, bad, 2181, on_addresses, codes);
    env_run(env);
    assert_int_equal(codes[0], 1);
    assert_int_equal(codes[1], 1);
    env_lookup_forget(env_find_addresses(env, "127.0.0.3", 2181, on_addresses, codes));
    AUTO_FREE char *name = NULL;
    env_find_name(env, "127.0.0.1", on_name, &name);
    env_run(env);
    assert_string_equal(name, "localhost");
    char text[NI_MAXHOST], ip[INET_ADDRSTRLEN];
    assert_true(env_wait_for_name(env, "127.0.0.1", text));
    assert_string_equal(text, "localhost");
    assert_true(env_wait_for_ip(env, "127.0.0.3", ip));
    assert_string_equal(ip, "127.0.0.3");
    assert_int_equal(codes[0], 1);
}

// ---- a loop that tells on itself ----

static char told[1024];

static void sink(void *ctx, enum log_level level, const char *file, int line, const char *text,
                 size_t size)
{
    (void)ctx;
    (void)file;
    (void)line;
    assert_int_equal(level, LOG_LEVEL_WARNING);
    snprintf(told + strlen(told), sizeof(told) - strlen(told), "%.*s\n", (int)size, text);
}

static struct timer dawdler;
static bool is_request;

static void dawdle(struct timer *timer, struct instant now)
{
    (void)timer;
    (void)now;
    if (is_request) {
        env_step(env, ENV_STEP_REQUEST, "POST");
        env_step_detail(env, "/a\nb");
        env_step_detail(env, "RECONCILE");
    }
    int64_t end = env_refresh_now(env).mono + 150 * NS_PER_MS;
    while (env_refresh_now(env).mono < end) {
    }
    env_stop(env, 0);
}

static void test_long_turns(void **state)
{
    (void)state;
    struct env_longest longest;
    assert_false(env_get_longest(env, &longest));
    env_watch_turns(env);
    log_set_sink(sink, NULL);
    dawdler.run = dawdle;
    env_timer_set(env, &dawdler, 300 * NS_PER_MS); // asleep is not busy
    env_run(env);
    assert_true(env_get_longest(env, &longest));
    assert_true(longest.turn_ns >= 150 * NS_PER_MS);
    assert_true(longest.steps_ns[ENV_STEP_TIMER] >= 150 * NS_PER_MS);
    assert_int_equal(longest.steps_ns[ENV_STEP_REQUEST], 0);
    assert_non_null(strstr(told, "went to the timer set at test_work.c:"));
    // The second line would come too early after the first.
    told[0] = '\0';
    for (int i = 0; i < 2; i++) {
        is_request = true;
        env_timer_set(env, &dawdler, i * 1100 * NS_PER_MS);
        env_run(env);
    }
    log_set_sink(NULL, NULL);
    assert_non_null(strstr(told, "went to the request POST /a?b RECONCILE (and 1 more"));
    assert_true(env_get_longest(env, &longest));
    assert_true(longest.steps_ns[ENV_STEP_REQUEST] >= 150 * NS_PER_MS);
}

// ---- signals ----

static void on_signal(void *ctx, int number)
{
    (void)number;
    *(int *)ctx += 1;
    env_stop(env, 0);
}

// What the handler works on may be gone once env_run has returned.
static void test_signal_at_the_end(void **state)
{
    (void)state;
    int count = 0;
    env_on_signal(env, SIGTERM, on_signal, &count);
    raise(SIGTERM);
    env_run(env);
    raise(SIGTERM);
    for (int i = 0; i < 10; i++)
        uv_run(env_loop(env), UV_RUN_NOWAIT);
    assert_int_equal(count, 1);
}

// The sleep that it interrupts is no work.
static void test_signal_wakes(void **state)
{
    (void)state;
    int count = 0;
    struct env_longest longest;
    env_watch_turns(env);
    env_on_signal(env, SIGALRM, on_signal, &count);
    alarm(2);
    env_run(env);
    assert_int_equal(count, 1);
    assert_true(env_get_longest(env, &longest));
    assert_true(longest.turn_ns < 1 * NS_PER_S);
}

// A command makes a further loop to ask ZooKeeper, and libmesos makes one for each scheduler.
static void test_another_loop_keeps_maps(void **state)
{
    (void)state;
    uint32_t before = map_hash("key", 3);
    struct env *other;
    assert_int_equal(env_new(&other, NULL), 0);
    env_free(other);
    assert_int_equal(map_hash("key", 3), before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_one_kind_hangs, setup, teardown),
        cmocka_unit_test_setup_teardown(test_forget, setup, teardown),
        cmocka_unit_test_setup_teardown(test_end_without_waiting, setup, teardown),
        cmocka_unit_test_setup_teardown(test_end_while_threads_report, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(test_names, setup, teardown),
        cmocka_unit_test_setup_teardown(test_long_turns, setup, teardown),
        cmocka_unit_test_setup_teardown(test_signal_at_the_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_signal_wakes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_loop_keeps_maps, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
