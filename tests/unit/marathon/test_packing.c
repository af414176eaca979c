// SPDX-License-Identifier: Apache-2.0
//
// Where the tasks of runs go, and how they share GPUs. The world's master holds no rests, so the
// tests of shares have one GPU on each agent.

#include "marathon/placement/packer.h"
#include "model/gpu_share.h"
#include "queue_stories.h"

#define SHARING GPU_SHARES_ATTRIBUTE ":true"

static void open_lab(struct world *w, size_t count, int gpus, const char *attributes)
{
    world_open(w, 0);
    for (size_t i = 0; i < count; i++)
        world_add_agent_as(w, FORMAT(w, "cpus:16;mem:16000;gpus:%d", gpus), attributes);
}

// Returns the run's state, or why it waits.
static const char *try_run(struct world *w, const char *run, const char *more)
{
    unsigned number = submit(w, run, more);
    world_turn(w, 10);
    return word_of(w, number);
}

#define STARTS(w, run, more) assert_string_equal(try_run((w), (run), (more)), "RUNNING")
#define WAITS(w, run, more) assert_string_not_equal(try_run((w), (run), (more)), "RUNNING")

static struct gpu_share_label label_of(struct world *w, unsigned number)
{
    return gpu_share_read_label(task_of(w, number, 0)->info->labels);
}

static void test_runs_are_packed(void **state)
{
    struct world w;
    (void)state;
    open_lab(&w, 4, 4, NULL);
    world_use(&w, 3, "gpus:1", false);
    STARTS(&w, ",'gpus':2", ",'nodes':2");
    STARTS(&w, ",'gpus':1", ",'array':'1-3'");
    STARTS(&w, ",'gpus':4", ",'nodes':2");
    world_close(&w);
}

static void test_cpu_jobs_leave_room_for_free_gpus(void **state)
{
    static const struct {
        const char *attributes, *size;
        size_t count;
    } rows[] = {
        {NULL, ",'cpus':1", 12},
        {NULL, ",'mem':4000", 3},
        {NULL, ",'cpus':16", 1}, // it could never start otherwise
        {"cpus_per_gpu:0", ",'cpus':1", 16},
        {"cpus_per_gpu:6", ",'cpus':1", 4},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct world w;
        open_lab(&w, 1, 2, rows[i].attributes);
        STARTS(&w, rows[i].size, ",'array':'1-20'");
        assert_int_equal(world_count(&w, NULL), rows[i].count);
        if (i < 2) // the array's plan does not hold that room either
            STARTS(&w, ",'cpus':4,'mem':4000,'gpus':2", "");
        world_close(&w);
    }
}

static void test_a_share_takes_the_gpu_whose_rest_is_of_least_use(void **state)
{
    static struct packer p;
    const struct bin bin = {
        .free = {{8000}}, .has_gpus = true, .shared_count = 2, .rests = (int16_t[]){500, 700}};
    const struct amounts half = {{1000, [ROOM_GPUS] = 500}}, small = {{1000, [ROOM_GPUS] = 200}};
    (void)state;
    packer_begin_task(&p, &small);
    assert_int_equal(packer_choose_gpu(&p, &bin), 0);
    packer_begin_task(&p, &half);
    packer_note_launch(&p);
    packer_begin_task(&p, &small);
    assert_int_equal(packer_choose_gpu(&p, &bin), 1);
}

static void test_shares_count_in_limits_and_outlive_a_crash(void **state)
{
    struct world w;
    (void)state;
    open_lab(&w, 2, 1, SHARING);
    put(&w, "users/ann", "{'maxGpus':1}");
    STARTS(&w, ",'user':'ann'", ",'gpuShare':0.25,'labels':{'" GPU_SHARE_LABEL "':'7'}");
    world_crash(&w);
    STARTS(&w, ",'user':'ann'", ",'gpuShare':0.75");
    assert_true(label_of(&w, 1).is_first && !label_of(&w, 2).is_first);
    assert_int_equal(label_of(&w, 1).id, label_of(&w, 2).id);
    WAITS(&w, ",'user':'ann'", ",'gpuShare':0.25");
    STARTS(&w, ",'user':'bob','gpus':1", "");
    end(&w, 1, 0);
    world_turn(&w, 10);
    assert_int_equal(label_of(&w, 3).id, label_of(&w, 2).id);
    world_close(&w);
}

static void test_a_limit_bounds_the_gpus_of_shares(void **state)
{
    struct world w;
    (void)state;
    open_lab(&w, 3, 1, SHARING);
    put(&w, "users/bob", "{'maxGpus':1}");
    STARTS(&w, ",'user':'bob','cpus':10", ",'gpuShare':0.01,'array':'1-2'");
    assert_int_equal(world_count(&w, NULL), 1);
    world_crash(&w);
    STARTS(&w, ",'user':'ann','gpus':1,'cpus':10", ",'array':'1-2'");
    assert_int_equal(world_count(&w, NULL), 3);
    end_all(&w);
    world_turn(&w, 10);
    assert_int_equal(world_count(&w, NULL), 1);
    world_close(&w);
}

static void test_cpu_jobs_leave_room_for_the_gpus_of_scavengers(void **state)
{
    struct world w;
    (void)state;
    open_lab(&w, 1, 2, NULL);
    world_turn(&w, 3);
    STARTS(&w, ",'cpus':1,'gpus':2", ",'qos':'scavenger'");
    STARTS(&w, ",'cpus':1", ",'array':'1-20'");
    assert_int_equal(world_count(&w, NULL), 1 + 12);
    (void)try_run(&w, ",'cpus':4,'gpus':2", "");
    world_turn(&w, 30);
    IS(&w, 3, "RUNNING");
    world_close(&w);
}

static void test_small_shares_do_not_starve_a_larger_job(void **state)
{
    static const char *const shares[] = {"", ",'gpuShare':0.75"};
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(shares); i++) {
        struct world w;
        open_lab(&w, 1, 1, SHARING);
        STARTS(&w, ",'maxCompletionTime':3600", ",'gpuShare':0.5");
        WAITS(&w, ",'maxCompletionTime':3600,'gpus':1", shares[i]);
        WAITS(&w, ",'maxCompletionTime':7200", ",'gpuShare':0.25");
        STARTS(&w, ",'maxCompletionTime':60", ",'gpuShare':0.25");
        end_all(&w);
        world_turn(&w, 10);
        IS(&w, 2, "RUNNING");
        world_close(&w);
    }
}

static void test_no_share_goes_to_an_older_agent_or_a_failed_gpu(void **state)
{
    struct world w;
    (void)state;
    open_lab(&w, 1, 1, NULL);
    world_add_agent_as(&w, "cpus:16;mem:16000;gpus:1", GPU_SHARES_ATTRIBUTE ":" GPU_SHARES_CLOSED);
    STARTS(&w, "", ",'gpuShare':0.25");
    WAITS(&w, "", ",'gpuShare':0.25");
    STARTS(&w, ",'gpus':1", "");
    world_close(&w);
}

static void test_bad_shares(void **state)
{
    static const char *const shares[] = {"0", "0.0001", "0.3333", "1", "1.5"};
    struct world w;
    (void)state;
    open_lab(&w, 1, 1, SHARING);
    for (size_t i = 0; i < ARRAY_COUNT(shares); i++)
        expect_answer(&w, "POST", "/v1/runs",
                      FORMAT(&w, "{'run':{'cmd':'x'},'gpuShare':%s}", shares[i]), 422,
                      "0.01 to 0.999");
    expect_answer(&w, "POST", "/v1/runs", "{'run':{'cmd':'x','gpus':2},'gpuShare':0.5}", 422,
                  "must be 1");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_runs_are_packed),
        cmocka_unit_test(test_cpu_jobs_leave_room_for_free_gpus),
        cmocka_unit_test(test_a_share_takes_the_gpu_whose_rest_is_of_least_use),
        cmocka_unit_test(test_shares_count_in_limits_and_outlive_a_crash),
        cmocka_unit_test(test_a_limit_bounds_the_gpus_of_shares),
        cmocka_unit_test(test_cpu_jobs_leave_room_for_the_gpus_of_scavengers),
        cmocka_unit_test(test_small_shares_do_not_starve_a_larger_job),
        cmocka_unit_test(test_no_share_goes_to_an_older_agent_or_a_failed_gpu),
        cmocka_unit_test(test_bad_shares),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
