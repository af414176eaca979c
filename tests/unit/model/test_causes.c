// SPDX-License-Identifier: Apache-2.0
//
// A cause counts more than a message, and the messages of senders without causes are still read.

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "base/mem.h"
#include "model/causes.h"
#include "model/end_texts.h"
#include "model/sentences.h"
#include "wire/wire.h"

#define SOURCE(name) MESOS__V1__TASK_STATUS__SOURCE__SOURCE_##name

static Mesos__V1__TaskStatus make(Mesos__V1__TaskStatus__Source source, enum code cause,
                                  const char *message)
{
    Mesos__V1__TaskStatus status = MESOS__V1__TASK_STATUS__INIT;
    status.has_source = true;
    status.source = source;
    status.message = (char *)(uintptr_t)message;
    status.has_meseta_cause = cause != CODE_NONE;
    status.meseta_cause = cause;
    return status;
}

static void test_the_cause_of_a_status(void **state)
{
    (void)state;
    static const struct {
        Mesos__V1__TaskStatus__Source source;
        enum code given;
        const char *message;
        enum code found;
    } rows[] = {
        // The words do not count beside a cause.
        {SOURCE(AGENT), CODE_REBOOTED, "Other words", CODE_REBOOTED},
        {SOURCE(MASTER), CODE_LATEST_STATE, NULL, CODE_LATEST_STATE},
        {SOURCE(AGENT), CODE_OTHER, END_REBOOTED_TEXT, CODE_OTHER},
        {SOURCE(AGENT), (enum code)99, END_REBOOTED_TEXT, CODE_OTHER}, // of a later release
        // Users cannot imitate one.
        {SOURCE(EXECUTOR), CODE_REBOOTED, "", CODE_OTHER},
        {SOURCE(EXECUTOR), CODE_NONE, END_REBOOTED_TEXT, CODE_OTHER},
        {SOURCE(AGENT), CODE_NONE, "Failed to launch container: " END_REBOOTED_TEXT, CODE_OTHER},
        {SOURCE(MASTER), CODE_NONE, "Role 'Task has duplicate ID' is invalid", CODE_OTHER},
        // Mesos, and stored updates.
        {SOURCE(AGENT), CODE_NONE, END_REBOOTED_TEXT, CODE_REBOOTED},
        {SOURCE(AGENT), CODE_NONE, "Killed; " END_VANISHED_TEXT, CODE_VANISHED},
        {SOURCE(AGENT), CODE_NONE, END_UNDELIVERED_TEXT, CODE_UNDELIVERED},
        {SOURCE(MASTER), CODE_NONE, END_LATEST_TEXT, CODE_LATEST_STATE},
        {SOURCE(MASTER), CODE_NONE, END_LATEST_TEXT END_AFTER_REBOOT, CODE_UNKNOWN_AFTER_REBOOT},
        {SOURCE(MASTER), CODE_NONE, "Task has duplicate ID: a", CODE_DUPLICATE_TASK_ID},
        {SOURCE(MASTER), CODE_NONE, NULL, CODE_OTHER},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        Mesos__V1__TaskStatus status = make(rows[i].source, rows[i].given, rows[i].message);
        assert_int_equal(status_cause(&status), rows[i].found);
    }
}

static void test_the_end_of_a_command(void **state)
{
    (void)state;
    Mesos__V1__TaskStatus status =
        make(SOURCE(EXECUTOR), CODE_NONE, "Command exited with status 7: x");
    assert_int_equal(status_wait_status(&status), W_EXITCODE(7, 0));
    status.has_meseta_wait_status = true;
    status.meseta_wait_status = SIGKILL;
    assert_int_equal(status_wait_status(&status), SIGKILL);
    assert_int_equal(sentence_wait_status("Command terminated with signal Killed"), SIGKILL);
    assert_int_equal(sentence_wait_status("It says: Command exited with status 0"), -1);
}

static void test_json_has_no_cause(void **state)
{
    (void)state;
    AUTO_BUF struct buf text = BUF_INIT;
    Mesos__V1__TaskStatus status = make(SOURCE(AGENT), CODE_REBOOTED, "words");
    status.has_meseta_wait_status = true;
    wire_json_encode(&status.base, &text);
    assert_non_null(strstr(text.data, "words"));
    assert_null(strstr(text.data, "meseta"));
}

static void test_lists_in_old_sentences(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **roles;
    assert_int_equal(
        sentence_roles(arena, "Roles { a }, of which it may not have { b, c/d }", &roles), 2);
    assert_string_equal(roles[1], "c/d");
    assert_int_equal(sentence_roles(arena, "Roles { }", &roles), 0);
    assert_string_equal(
        sentence_former_parts(
            arena,
            "\nThe check of /a:b would block it, which only --force allows: x\ndisk:/mnt: gone\n"),
        "\ncheck /a:b\ndisk:/mnt\n");
}

static void test_each_code_has_its_own_name(void **state)
{
    (void)state;
#define CODE_ROW(number, symbol, name)                                                             \
    assert_int_equal(code_of_name(code_name(CODE_##symbol)), number);
    CODES(CODE_ROW)
    assert_int_equal(code_of_name("of_a_later_release"), CODE_OTHER);
    assert_int_equal(code_of_name(NULL), CODE_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_cause_of_a_status),
        cmocka_unit_test(test_the_end_of_a_command),
        cmocka_unit_test(test_json_has_no_cause),
        cmocka_unit_test(test_lists_in_old_sentences),
        cmocka_unit_test(test_each_code_has_its_own_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
