// SPDX-License-Identifier: Apache-2.0
//
// Which mail a run causes, and what a mail program may be given.

#include <stdlib.h>
#include <string.h>

#include "marathon/batch/jobs/run.h"
#include "model/job_mail.h"
#include "run_stories.h"

static struct buf heard;

// Notes the subject without its times.
static void on_mail(void *ctx, const struct job_mail *mail)
{
    struct world *w = ctx;
    const char *subject = job_mail_subject(mail, w->arena), *event = strstr(subject, "Name=run ");
    assert_non_null(event);
    event += strlen("Name=run ");
    buf_printf(&heard, "%u %.*s;", (unsigned)mail->number,
               (int)(mail->scope == MAIL_OF_ARRAY ? strlen(event) : strcspn(event, ",")), event);
}

#define HEARD(text)                                                                                \
    do {                                                                                           \
        assert_string_equal(heard.size > 0 ? heard.data : "", (text));                             \
        buf_free(&heard);                                                                          \
    } while (0)

static void open_with_mail(struct world *w, void **state)
{
    open_world(w, 1, state);
    w->on_mail = on_mail;
    world_crash(w);
}

static void submit_with(struct world *w, const char *types, const char *run, const char *more)
{
    submit(w, run, arena_printf(w->arena, ",'labels':{'slurm.mail-type':'%s'}%s", types, more));
    turn(w, 3);
}

static void test_life_of_a_job(void **state)
{
    struct world w;
    open_with_mail(&w, state);
    submit_with(&w, "all", "", "");
    submit_with(&w, "ALL", "", ",'after':[{'run':1}],'ifImpossible':'wait'");
    HEARD("1 Began;");
    act(&w, "1", "requeue", "");
    turn(&w, 6);
    HEARD("1 Requeued;1 Began;");
    end(&w, 1, 3);
    HEARD("1 Failed;2 Invalid dependency;");
    act(&w, "2", "cancel", "");
    submit_with(&w, "END", "", "");
    submit_with(&w, "FAIL", "", "");
    submit_with(&w, "ALL,NONE", "", "");
    submit_with(&w, "ALL','slurm.mail-user':'-E!id", "", "");
    end(&w, 3, 1);
    end(&w, 4, 0);
    HEARD("2 Ended;3 Ended;");
    world_close(&w);
}

static void test_arrays(void **state)
{
    struct world w;
    open_with_mail(&w, state);
    submit_with(&w, "ALL", "", ",'array':'0-1','maxRunning':1");
    end(&w, 1, 7);
    turn(&w, 3);
    HEARD("1 Began;");
    end(&w, 2, 0);
    HEARD("1 Failed, Mixed, ExitCode [0-7];");
    submit_with(&w, "END,FAIL,ARRAY_TASKS", "", ",'array':'0-1'");
    end(&w, 3, 7);
    end(&w, 4, 0);
    HEARD("3 Failed;4 Ended;");
    world_close(&w);
}

static void test_time_limits(void **state)
{
    struct world w;
    open_with_mail(&w, state);
    submit_with(&w, "TIME_LIMIT,TIME_LIMIT_50,TIME_LIMIT_90", ",'maxCompletionTime':100", "");
    skip_time(&w, 45);
    HEARD("");
    skip_time(&w, 10);
    turn(&w, 2);
    HEARD("1 Reached 50% of time limit;");
    skip_time(&w, 40);
    task_of(&w, 1, 0)->reason = REASON(MAX_COMPLETION_TIME_REACHED);
    end(&w, 1, 1);
    HEARD("1 Reached 90% of time limit;1 Reached time limit;");
    world_close(&w);
}

static void test_texts_stay_texts(void **state)
{
    (void)state;
    static const char *const bad[] = {"",   "-a",  "a,-b",     "a,",  "|id", "/tmp/f",
                                      "+f", "a b", "a\nBcc:b", "a/b", "a`b`"};
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++)
        assert_false(job_mail_is_recipient(bad[i]));
    assert_true(job_mail_is_recipient("ann,b.c+d@e-f.org"));
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct job_mail mail = {
        .type = MAIL_BEGIN, .name = "a\r\nBcc: b", .number = 7, .seconds = 90061};
    assert_string_equal(job_mail_subject(&mail, arena),
                        "Slurm Job_id=7 Name=a??Bcc: b Began, Queued time 1-01:01:01");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TWICE(test_life_of_a_job),
        TWICE(test_arrays),
        TWICE(test_time_limits),
        cmocka_unit_test(test_texts_stay_texts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
