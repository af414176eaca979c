// SPDX-License-Identifier: Apache-2.0
//
// One report is under way at a time. The last one is repeated, since the master takes a framework
// that has stopped reporting for hung.

#include "client/reporter.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

#define REPEAT_NS (10 * NS_PER_S)

struct reporter {
    struct env *env;
    struct poster *poster; // while subscribed
    struct buf report;     // empty until the first
    struct timer repeat;
    bool is_under_way;
    bool is_outdated; // the report has changed since it was sent
    int status;       // of the last answer
};

static void on_answer(void *ctx, int tag, int status, const char *text)
{
    (void)tag;
    struct reporter *r = ctx;
    r->is_under_way = false;
    // A master of Apache Mesos answers 404.
    if (status >= 400 && status != 404 && status != r->status)
        log_warning("The master refuses the report of problems (%d): %s", status, text);
    r->status = status;
    env_timer_set(r->env, &r->repeat, r->is_outdated ? 0 : REPEAT_NS);
}

static void send_report(struct reporter *r)
{
    if (r->poster == NULL || r->is_under_way || r->report.size == 0)
        return;
    r->is_under_way = true;
    r->is_outdated = false;
    poster_send_body(r->poster, &r->report, 0, on_answer, r);
}

static void on_repeat(struct timer *timer, struct instant)
{
    send_report(CONTAINER_OF(timer, struct reporter, repeat));
}

struct reporter *reporter_new(struct env *env)
{
    struct reporter *r = mem_zalloc(sizeof(*r));
    r->env = env;
    r->repeat.run = on_repeat;
    return r;
}

struct reporter *reporter_free(struct reporter *r)
{
    if (r == NULL)
        return NULL;
    reporter_disconnect(r);
    buf_free(&r->report);
    mem_free(r);
    return NULL;
}

void reporter_set(struct reporter *r, const struct buf *report)
{
    if (report->size == r->report.size &&
        (report->size == 0 || memcmp(report->data, r->report.data, report->size) == 0))
        return;
    buf_clear(&r->report);
    buf_append(&r->report, report->data, report->size);
    r->is_outdated = true;
    send_report(r);
}

void reporter_connect(struct reporter *r, const struct poster_order *order,
                      const char *framework_id)
{
    reporter_disconnect(r);
    AUTO_BUF struct buf target = BUF_INIT;
    buf_puts(&target, "/troubles/report?framework_id=");
    text_percent_encode(&target, framework_id);
    struct poster_order own = *order;
    own.target = target.data;
    own.content = CONTENT_JSON;
    r->poster = poster_new(r->env, &own);
    send_report(r);
}

void reporter_disconnect(struct reporter *r)
{
    r->poster = poster_free(r->poster);
    r->is_under_way = false;
    env_timer_cancel(r->env, &r->repeat);
}
