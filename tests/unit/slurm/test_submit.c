// SPDX-License-Identifier: Apache-2.0
//
// What the options of sbatch, salloc and srun ask for: sizes, GPUs, times, and foreign lines.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/mem.h"
#include "slurm/submit.h"

enum { NOW = 1800000000 }; // 2027-01-15T08:00:00 in UTC

static struct arena *arena;
static struct error err;

static struct slurm_options parse(const char *command, const char *line)
{
    struct slurm_options o = slurm_options_make(arena, command, slurm_job_options);
    o.rank = 2;
    assert_int_equal(slurm_options_parse(&o, words_split(arena, line, ' ').items, &err), 0);
    return o;
}

// Returns "NODESxTASKS CPUS MEMORY GPUS", or the error. `down` and `closed` name nodes.
static const char *size_of(const char *line, const char *down, const char *closed)
{
    static const char *const verdicts[] = {[SLURM_FITS] = "",
                                           [SLURM_FITS_UNLIKE_NODES] = "unlike ",
                                           [SLURM_FITS_LATER] = "later ",
                                           [SLURM_MISFITS] = "waits "};
    struct slurm_node nodes[] = {
        {.name = "c1", .cpus = 4, .memory = 8192},
        {.name = "c2", .cpus = 4, .memory = 3000},
        {.name = "big", .cpus = 16, .memory = 65536},
        {.name = "g1", .cpus = 8, .memory = 16384, .gpus = 4},
        {.name = "g2", .cpus = 8, .memory = 16384, .gpus = 4},
    };
    for (size_t i = 0; i < ARRAY_COUNT(nodes); i++) {
        nodes[i].is_down = strstr(down, nodes[i].name) != NULL;
        nodes[i].is_closed = strstr(closed, nodes[i].name) != NULL;
    }
    struct slurm_options o = parse("sbatch", line);
    struct slurm_needs needs;
    struct slurm_size size;
    if (slurm_read_needs(&o, NOW, &needs, &err) < 0 ||
        slurm_size_make(arena, &needs, &size, &err) < 0)
        return err.text;
    enum slurm_fit fit = slurm_size_fit(&needs, nodes, ARRAY_COUNT(nodes), &size);
    return arena_printf(arena, "%s%" PRId64 "x%" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 "%s%s",
                        verdicts[fit], size.nodes, size.tasks, size.cpus, size.memory, size.gpus,
                        size.too_large.count > 0 ? " not " : "", words_join(&size.too_large, ","));
}

static void test_sizes(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"--gres=gpu", "1x1 1 1024 1"},
        {"--gres=gpu:a100", "1x1 1 1024 1"},
        {"--gres=gres:gpu:a100:2,nvme:0", "1x1 1 1024 2"},
        {"--gpus=2 --cpus-per-gpu=3 --mem-per-gpu=100", "1x1 6 200 2"},
        {"--gpus=2 --ntasks-per-gpu=2", "1x4 4 4096 2"},
        {"-n5 --ntasks-per-gpu=2", "1x5 5 5120 3"},
        {"-N2 --gres=gpu:2 --ntasks-per-gpu=2", "2x8 4 4096 2"},
        {"--gpus=4 --gpus-per-task=2", "1x2 2 2048 4"},
        {"-n8 --gpus-per-task=1", "2x8 4 4096 4"},
        {"--gpus=6", "2x2 1 1024 3"},
        {"--gpus=4 --gpus-per-node=2", "2x2 1 1024 2"},
        {"--gpus=9", "waits 1x1 1 1024 9"},
        {"--sockets-per-node=2 --gpus-per-socket=2", "1x1 1 1024 4"},
        {"-n8 -N1 -O -c2", "1x8 2 2048 0"},
        {"--mincpus=3", "1x1 3 3000 0"},
        {"-N2 -B 2:2", "2x8 4 3000 0"},
        {"-n24", "3x24 8 8192 0"},
        {"--exclusive", "1x1 16 16384 0"},
        {"--exclusive -N2", "2x2 4 3000 0 not big,g1,g2"},
        {"--exclusive --gpus=1 --mem=0", "1x1 8 16384 4"},
        {"--exclusive --gpus=1 --mem-per-gpu=1G", "1x1 8 4096 4"},
        {"--exclusive -N3", "unlike 3x3 4 3000 0 not g1,g2"},
        {"--exclusive -N4", "waits 4x4 16 16384 0"},
        {"--mem-per-gpu=1G", "--mem-per-gpu needs GPUs, as by --gpus=1"},
        {"--mem=1 --mem-per-gpu=1", "--mem and --mem-per-gpu are mutually exclusive"},
        {"-c1 --cpus-per-gpu=1", "--cpus-per-task and --cpus-per-gpu are mutually exclusive"},
        {"--gpus=a:1,b:1", "--gpus: all GPUs of a job have one type, not a and b"},
        {"--gpus=a100", "Invalid --gpus specification: a100"},
        {"--gpus-per-socket=1", "--gpus-per-socket needs --sockets-per-node"},
        {"--uid=0", "--uid is not supported: a job runs as the user who submits it"},
        {"-N1001", "A job has at most 1000 nodes and 1000000 tasks"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(size_of(rows[i][0], "", ""), rows[i][1]);
}

static void test_absent_nodes_decide_a_size_only_if_the_others_cannot(void **state)
{
    (void)state;
    static const char *const rows[][4] = {
        {"-n16", "big", "", "2x16 8 8192 0"},
        {"-n16", "", "big", "2x16 8 8192 0"},
        {"--exclusive", "big", "", "1x1 4 3000 0 not g1,g2,big"},
        {"--exclusive", "big", "c1 c2", "1x1 8 8192 4"},
        {"--mem=0", "c2", "", "1x1 1 8192 0"},
        {"-c16", "big", "", "later 1x1 16 16384 0"},
        {"--gpus=6", "", "g2", "later 2x2 1 1024 3"},
        {"--exclusive -N3", "big", "", "waits 3x3 4 4096 0 not g1,g2,big"},
        {"--exclusive -N3 -c9", "big", "", "waits 3x3 16 16384 0"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(size_of(rows[i][0], rows[i][1], rows[i][2]), rows[i][3]);
}

static void test_priority_and_requeue(void **state)
{
    (void)state;
    static const struct {
        const char *line, *script;
        int64_t priority;
        bool requeues;
    } rows[] = {{"--nice", "", -100, false},
                {"--nice=-5 --requeue", "#SBATCH --no-requeue", 5, true},
                {"--priority=10 --nice=3 --no-requeue", "#SBATCH --requeue", 7, false},
                {"--priority=top --nice=-9", "#SBATCH --requeue", INT32_MAX, true}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct slurm_options o = parse("sbatch", rows[i].line);
        struct slurm_needs needs;
        o.rank = 0;
        assert_int_equal(
            slurm_options_parse_script(&o, rows[i].script, &(struct words){.arena = arena}, &err),
            0);
        assert_int_equal(slurm_read_needs(&o, NOW, &needs, &err), 0);
        assert_int_equal(needs.priority, rows[i].priority);
        assert_int_equal(needs.requeues, rows[i].requeues);
        assert_false(needs.requeues && needs.never_requeues);
    }
}

static void test_begin(void **state)
{
    (void)state;
    static const char *const rows[][2] = {{"now+1hour", "2027-01-15T09:00:00"},
                                          {"16:00", "2027-01-15T16:00:00"},
                                          {"07:30:05", "2027-01-16T07:30:05"},
                                          {"4:30PM", "2027-01-15T16:30:00"},
                                          {"midnight", "2027-01-16T00:00:00"},
                                          {"Noon", "2027-01-15T12:00:00"},
                                          {"tomorrow", "2027-01-16T00:00:00"},
                                          {"022027", "2027-02-20T00:00:00"},
                                          {"02/20/27-13:05", "2027-02-20T13:05:00"},
                                          {"2027-01-20T12:34:00", "2027-01-20T12:34:00"},
                                          {"25:00", "bad"},
                                          {"2027-02-30", "bad"},
                                          {"04/31/27-13:05", "bad"},
                                          {"2028-02-29", "2028-02-29T00:00:00"},
                                          {"3600", "bad"},
                                          {"2130", "bad"},
                                          {"soon", "bad"}};
    setenv("TZ", "UTC", true);
    tzset();
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        int64_t time;
        assert_string_equal(
            slurm_text_time(arena, slurm_parse_begin(rows[i][0], NOW, &time) ? time : 0, "bad"),
            rows[i][1]);
    }
}

static void test_foreign_lines(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"#PBS -N a -lnodes=2:ppn=4:big,walltime=1:00:00,mem=1gb -V",
         "job-name=a nodes=2 ntasks-per-node=4 constraint=big time=1:00:00 mem=1gb|"},
        {"#PBS -l select=2:ncpus=8:ngpus=1\n#PBS -t 1-3 -v A=1 -v B -r n",
         "nodes=2 mincpus=8 gpus-per-node=1 array=1-3 export=ALL,A=1,B no-requeue=|"},
        {"#PBS -j oe -e e -o host:o -m abe -l place=free",
         "error= output=o|#PBS -m has no effect in Meseta,#PBS place=free has no effect in Meseta"},
        {"#BSUB -J a[1-4]%2 -n 2 -W 1:30 -oo %J.%I -x",
         "array=[1-4]%2 job-name=a ntasks=2 time=1:30:00 output=%A.%a exclusive=|"},
        {"#PBS settings\ntrue\n#PBS -N late",
         "|the #PBS in line 3 is only a comment, because a command comes before it"},
        {"#PBS ------\n#BSUB - our settings", "|"},
        {"#BSUB -R span", "#BSUB in line 1: -R is not supported. --ignore-pbs skips such lines"},
        {"#PBS -l nodes=1+2",
         "#PBS in line 1: -l nodes=1+2 is not supported. --ignore-pbs skips such lines"},
        {"#PBS -N", "#PBS in line 1: -N requires an argument. --ignore-pbs skips such lines"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct slurm_options o = parse("sbatch", "");
        struct words warnings = {.arena = arena};
        int r = slurm_options_parse_foreign(&o, rows[i][0], &warnings, &err);
        assert_string_equal(r < 0 ? err.text
                                  : arena_printf(arena, "%s|%s", words_join(&o.values, " "),
                                                 words_join(&warnings, ",")),
                            rows[i][1]);
    }
}

static void test_a_quoted_value_keeps_its_commas(void **state)
{
    (void)state;
    struct words none = {.arena = arena};
    struct words v = slurm_export("L='a,b',M=\"c,d\",N=it's,O=[1,2]", &none);
    assert_string_equal(words_join(&v, " "), "L='a,b' M=\"c,d\" N=it's O=[1,2]");
}

static void test_the_variables_of_srun(void **state)
{
    (void)state;
#define JOB "MESOS_SLURM_TASKS=4 MESOS_SLURM_HOSTS=a,b SLURM_JOB_NUM_NODES=2 SLURM_MEM_PER_CPU=9 "
    static const char *const rows[][3] = {
        {"", JOB "SLURM_NTASKS=4 SLURM_NNODES=2", ""},
        {"", JOB "SLURM_NTASKS=1 SLURM_NNODES=1", "nodes=1 ntasks=1"},
        {"-n3", JOB "SLURM_NTASKS=1 SRUN_CPUS_PER_TASK=2", "ntasks=3 cpus-per-task=2"},
        {"", JOB "SLURM_NTASKS_PER_NODE=1 SLURM_LABELIO=0", "ntasks-per-node=1"},
        {"", JOB "SLURM_GPUS_PER_TASK=1 SLURM_GPUS=4", "gpus-per-task=1"},
        {"--gres=none", JOB "SLURM_GPUS_PER_TASK=1", "gres=none"},
        {"-t5", "SLURM_NTASKS=3 SLURM_PARTITION=p SLURM_TIMELIMIT=9",
         "time=5 ntasks=3 partition=p"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct slurm_options o = parse("srun", rows[i][0]);
        struct words variables = words_split(arena, rows[i][1], ' ');
        slurm_read_srun_variables(&o, &variables, words_get(&variables, SLURM_TASKS) != NULL);
        assert_string_equal(words_join(&o.values, " "), rows[i][2]);
    }
}

static void test_steps_hold_gpus(void **state)
{
    (void)state;
    const struct slurm_room free[] = {{8, 0x2}, {8, 0xd}};
    struct slurm_wish wish = {.tasks = 4, .cpus = 1, .uses = "aa", .gpus_per_task = 1};
    int64_t tasks[2];
    assert_true(slurm_place(&wish, free, 2, tasks) && tasks[0] == 1 && tasks[1] == 3);
    assert_int_equal(slurm_place_gpus(&wish, 2, 0xd), 0x5);
    wish.tasks = 5;
    assert_false(slurm_place(&wish, free, 2, tasks));
    wish = (struct slurm_wish){.tasks = 2, .cpus = 1, .uses = "aa", .gpus = 2};
    assert_true(slurm_place(&wish, free, 2, tasks) && tasks[0] == 0 && tasks[1] == 2);
    wish = (struct slurm_wish){.tasks = 8, .cpus = 1, .uses = "aa", .tasks_per_gpu = 2};
    assert_true(slurm_place(&wish, free, 2, tasks) && tasks[0] == 2 && tasks[1] == 6);
    assert_int_equal(slurm_place_gpus(&wish, 3, 0xd), 0x5);
}

static void test_bindings(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"none", "1d 1d 1d"},        {"per_task:2", "5 18 5"},     {"single:2", "1 1 4"},
        {"map_gpu:3,0*2", "10 1 1"}, {"mask_gpu:0x3,c", "5 18 5"}, {"verbose,map_gpu:4", "0 0 0"},
        {"map_gpu:64", "bad"},       {"single:0", "bad"},          {"mask_gpu:1*99999", "bad"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct slurm_binding b;
        assert_string_equal(!slurm_parse_binding(arena, rows[i][0], &b)
                                ? "bad"
                                : arena_printf(arena, "%" PRIx64 " %" PRIx64 " %" PRIx64,
                                               slurm_bind(&b, 0x1d, 0), slurm_bind(&b, 0x1d, 1),
                                               slurm_bind(&b, 0x1d, 2)),
                            rows[i][1]);
    }
}

static void test_a_call_names_one_address(void **state)
{
    (void)state;
    int32_t one[2], other[2];
    assert_true(slurm_call_pack("203.0.113.255 65535", one) &&
                slurm_call_pack("10.0.0.2 1", other));
    assert_true(one[0] >= 0 && one[1] >= 0);
    assert_string_equal(slurm_call_unpack(arena, one), "203.0.113.255 65535");
    assert_string_equal(slurm_call_unpack(arena, other), "10.0.0.2 1");
    assert_null(slurm_call_unpack(arena, (int32_t[]){one[0], other[1]}));
    assert_null(slurm_call_unpack(arena, (int32_t[]){0, 5}));
    assert_false(slurm_call_pack("::1 5", one));
}

static void test_bad_lists_of_programs(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"0,2 a\n", "No executable program specified for task 1"},
        {"2-1 a", "This line is not RANKS PROGRAM [ARGUMENT ...]: 2-1 a"},
        {"* 'a", "This line is not RANKS PROGRAM [ARGUMENT ...]: * 'a"}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *script, *program;
        assert_true(slurm_parse_programs(arena, rows[i][0], 3, &script, &program, &err) < 0);
        assert_string_equal(err.text, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sizes),
        cmocka_unit_test(test_absent_nodes_decide_a_size_only_if_the_others_cannot),
        cmocka_unit_test(test_priority_and_requeue),
        cmocka_unit_test(test_begin),
        cmocka_unit_test(test_foreign_lines),
        cmocka_unit_test(test_a_quoted_value_keeps_its_commas),
        cmocka_unit_test(test_the_variables_of_srun),
        cmocka_unit_test(test_steps_hold_gpus),
        cmocka_unit_test(test_bindings),
        cmocka_unit_test(test_a_call_names_one_address),
        cmocka_unit_test(test_bad_lists_of_programs),
    };
    arena = arena_new(0, 0);
    int failures = cmocka_run_group_tests(tests, NULL, NULL);
    arena_free(arena);
    return failures;
}
