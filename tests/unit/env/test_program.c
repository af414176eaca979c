// SPDX-License-Identifier: Apache-2.0
//
// Helper programs: input and output, limits, timeouts and cancels, with and without a loop.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "env/program.h"

#define SHELL(script) .arguments = ((const char *[]){"/bin/sh", "-c", script, NULL})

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

static void on_end(void *ctx, struct program_result *result)
{
    assert_non_null(ctx);
    *(struct program_result *)ctx = *result;
    result->output = result->errors = NULL;
    env_stop(env, 0);
}

// The state of a test says which way it runs its programs.
static bool on_loop = true, blocking = false;

static struct program_result run(void **state, struct program_order order)
{
    struct program_result result = {0};
    struct program *program;
    struct error err;
    bool has_loop = *(bool *)*state;
    if ((has_loop ? program_start(env, &order, on_end, &result, &program, &err)
                  : program_run(&order, &result, &err)) < 0)
        fail_msg("%s", err.text);
    if (has_loop)
        assert_int_equal(env_run(env), 0);
    return result;
}

// Returns what is written to the pipe until all processes that hold it have ended.
static const char *read_to_end(int ends[2])
{
    static char text[64];
    size_t size = 0;
    close(ends[1]);
    for (ssize_t n; (n = read(ends[0], text + size, sizeof(text) - 1 - size)) > 0;)
        size += (size_t)n;
    close(ends[0]);
    text[size] = '\0';
    return text;
}

static void test_input_and_output(void **state)
{
    static char input[300 * 1000]; // more than a pipe holds, and with NULs
    memset(input + 1000, 'x', 1000);
    for (size_t limit = 0; limit <= sizeof(input); limit += sizeof(input)) {
        AUTO_PROGRAM_RESULT struct program_result result =
            run(state, (struct program_order){SHELL("cat; echo $A >&2"),
                                              .environment = (char *[]){(char[]){"A=b"}, NULL},
                                              .input = input, .input_size = sizeof(input),
                                              .output_size_max = limit});
        assert_int_equal(result.end, PROGRAM_SUCCEEDED);
        assert_int_equal(result.output_size, sizeof(input));
        assert_memory_equal(result.output, input, sizeof(input));
        assert_string_equal(result.errors, "b\n");
    }
}

static void test_failure_and_descriptors(void **state)
{
    AUTO_PROGRAM_RESULT struct program_result result =
        run(state, (struct program_order){
                       SHELL("cat; cat <&3; echo b >&2; exit 3"), .input = "a", .input_size = 1,
                       PROGRAM_FDS(-1, PROGRAM_OUTPUT, PROGRAM_OUTPUT, PROGRAM_INPUT)});
    assert_int_equal(result.end, PROGRAM_FAILED);
    assert_int_equal(WEXITSTATUS(result.status), 3);
    assert_string_equal(result.output, "ab\n");
    assert_string_equal(result.errors, "");
}

static void test_limit(void **state)
{
    static const char *const scripts[] = {"yes", "printf 12345", "printf 12345; sleep 1000"};
    for (size_t i = 0; i < ARRAY_COUNT(scripts); i++) {
        AUTO_PROGRAM_RESULT struct program_result result =
            run(state, (struct program_order){SHELL(scripts[i]), .output_size_max = 4});
        assert_int_equal(result.end, PROGRAM_OVERFLOWED);
    }
    // Too many errors are dropped, and do not stop the program.
    AUTO_PROGRAM_RESULT struct program_result result =
        run(state, (struct program_order){SHELL("yes | head -c 1000000 >&2; printf 1234"),
                                          .output_size_max = 4});
    assert_int_equal(result.end, PROGRAM_SUCCEEDED);
    assert_string_equal(result.output, "1234");
    assert_in_range(strlen(result.errors), 4, 100 * 1000);
}

static void test_timeout_kills_children(void **state)
{
    int ends[2];
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    AUTO_PROGRAM_RESULT struct program_result result = run(
        state, (struct program_order){SHELL("(sleep 20; echo alive) & sleep 20"),
                                      PROGRAM_FDS(-1, ends[1], -1), .timeout_ns = 200 * NS_PER_MS});
    assert_int_equal(result.end, PROGRAM_TIMED_OUT);
    assert_string_equal(read_to_end(ends), "");
}

static void test_background_is_not_awaited(void **state)
{
    int ends[2];
    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    AUTO_PROGRAM_RESULT struct program_result result = run(
        state, (struct program_order){SHELL("cat <&3 & echo done"), .output_size_max = 100,
                                      PROGRAM_FDS(-1, PROGRAM_OUTPUT, PROGRAM_ERRORS, ends[0])});
    assert_string_equal(result.output, "done\n");
    close(ends[0]);
    close(ends[1]);
}

static int count_open(void)
{
    int count = 0;
    for (int fd = 0; fd < 256; fd++)
        count += fcntl(fd, F_GETFD) >= 0;
    return count;
}

static void test_no_such_program(void **state)
{
    (void)state;
    const struct program_order order = {.arguments = (const char *[]){"/nonexistent", NULL},
                                        .input = "a",
                                        .input_size = 1,
                                        .output_size_max = 1};
    struct program_result result;
    struct program *program;
    int open_count = count_open();
    assert_int_equal(program_start(env, &order, on_end, NULL, &program, NULL), -ENOENT);
    assert_int_equal(program_run(&order, &result, NULL), -ENOENT);
    assert_int_equal(count_open(), open_count);
}

static void test_cancel_and_detach(void **state)
{
    for (int is_cancel = 0; is_cancel <= 1; is_cancel++) {
        int in[2], out[2];
        char ready;
        assert_int_equal(pipe2(in, O_CLOEXEC) | pipe2(out, O_CLOEXEC), 0);
        const struct program_order order = {
            SHELL("echo so far >&2; echo >&3; cat; echo more; echo more >&2; echo alive >&3"),
            PROGRAM_FDS(in[0], PROGRAM_OUTPUT, PROGRAM_ERRORS, out[1]), .timeout_ns = 1};
        struct program *program;
        assert_int_equal(program_start(env, &order, on_end, NULL, &program, NULL), 0);
        assert_int_equal(read(out[0], &ready, 1), 1);
        assert_string_equal(program_errors(program), "so far\n");
        assert_int_equal(getsid(program_pid(program)), program_pid(program));
        assert_null(is_cancel ? program_cancel(program) : program_detach(program));
        close(in[0]);
        close(in[1]);
        assert_string_equal(read_to_end(out), is_cancel ? "" : "alive\n");
    }
    // The loop turns, and calls back neither of them.
    AUTO_PROGRAM_RESULT struct program_result result =
        run(state, (struct program_order){SHELL("true")});
    assert_int_equal(result.end, PROGRAM_SUCCEEDED);
}

#define TEST(name, way) cmocka_unit_test_prestate_setup_teardown(name, setup, teardown, &way)
#define BOTH(name) TEST(name, on_loop), TEST(name, blocking)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(test_input_and_output),
        BOTH(test_failure_and_descriptors),
        BOTH(test_limit),
        BOTH(test_timeout_kills_children),
        BOTH(test_background_is_not_awaited),
        TEST(test_no_such_program, on_loop),
        TEST(test_cancel_and_detach, on_loop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
