// SPDX-License-Identifier: Apache-2.0
//
// Delivers the leader's alerts through mesos-alert, one at a time and in order. A message is stored
// before it is sent, and dropped after it has arrived. So a failover may repeat a message that was
// under way, but loses none.
//
// A message that is refused is sent again as its subject alone. If a webhook refuses that too, the
// message is dropped. A program cannot tell a refusal from an outage, so it gets the subject after
// each failure from the third on, and nothing is dropped until it takes one of the two.

#include "model/trouble_alerts.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/machine.h"
#include "env/program.h"
#include "masterd/access/secure.h"
#include "masterd/flags.h"
#include "masterd/identity.h"
#include "masterd/troubles/shell.h"
#include "wire/json_tree.h"

#define HELPER "mesos-alert"
#define TIMEOUT_NS (20 * NS_PER_S)
#define RETRY_MAX_NS (60 * NS_PER_S)
#define BACKUP_SLACK_NS (60 * NS_PER_S)

enum { OUTPUT_SIZE_MAX = 1024 * 1024, FAILURE_SIZE = 200, PROGRAM_ATTEMPTS = 3 };

struct master_alerts {
    struct master_server *server;
    const struct master_flags *flags;
    char *helper;                 // the path of mesos-alert
    struct trouble_alerts *core;  // NULL until this master leads
    size_t write_count;           // of the state, which are not durable yet
    struct program *program;      // sends a message; or NULL
    struct buf short_form;        // of that message; empty once it is being sent itself
    unsigned failure_count;       // in a row
    int64_t retry_at, pause_ns;   // monotonic; and the last pause, or 0
    char failure[FAILURE_SIZE];   // of the last attempt; "": it has succeeded
    struct program *test_program; // sends a test message; or NULL
    struct http_request *test;    // waits for that program
};

// ---- one attempt ----

static int start(struct master_alerts *a, const char *message, program_end_fn *on_end,
                 struct program **ret_program, struct error *err)
{
    // The master's other variables may hold secrets.
    static const char *const inherited[] = {"PATH",        "HOME",     "http_proxy",
                                            "https_proxy", "no_proxy", "SSL_CERT_FILE"};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    int r = json_tree_read(arena, message, strlen(message), &json, err);
    if (r < 0)
        return r;
    char *environment[6 + ARRAY_COUNT(inherited)] = {
        arena_printf(arena, "MESETA_ALERT_TO=%s", a->flags->alert),
        arena_printf(arena, "ALERT_SUBJECT=%s", json_tree_text(json, "subject")),
        arena_printf(arena, "ALERT_TEXT=%s", json_tree_text(json, "text")),
        arena_printf(arena, "ALERT_USER=%s", json_tree_text(json, "user")),
        arena_strdup(arena, "LANG=C.UTF-8")};
    for (size_t i = 0, count = 5; i < ARRAY_COUNT(inherited); i++)
        if (getenv(inherited[i]) != NULL)
            environment[count++] = arena_printf(arena, "%s=%s", inherited[i], getenv(inherited[i]));
    const struct program_order order = {.arguments = (const char *[]){a->helper, NULL},
                                        .environment = environment,
                                        .input = message,
                                        .input_size = strlen(message),
                                        .timeout_ns = TIMEOUT_NS,
                                        .output_size_max = OUTPUT_SIZE_MAX};
    return program_start(a->server->env, &order, on_end, a, ret_program, err);
}

// Says why an attempt has failed. All members may read that, so it has no output of a program.
static void describe(const struct master_alerts *a, struct program_result *result,
                     char ret_text[FAILURE_SIZE])
{
    result->errors[strcspn(result->errors, "\r\n")] = '\0';
    bool is_program = a->flags->alert[0] == '/';
    if (result->end == PROGRAM_TIMED_OUT)
        text_format(ret_text, FAILURE_SIZE, "the %s has taken more than %d seconds",
                    is_program ? "program" : "webhook", (int)(TIMEOUT_NS / NS_PER_S));
    else if (!is_program)
        text_format(ret_text, FAILURE_SIZE, "the webhook has failed (%s)", result->errors);
    else if (WIFEXITED(result->status))
        text_format(ret_text, FAILURE_SIZE, "the program has exited with status %d",
                    WEXITSTATUS(result->status));
    else
        text_format(ret_text, FAILURE_SIZE, "the program was killed by signal %d",
                    WTERMSIG(result->status));
}

// ---- the queue ----

static void send_next(struct master_alerts *a);

static void on_stored(void *ctx, int result, const struct error *err)
{
    (void)err; // after a failure the server ends
    struct master_alerts *a = ctx;
    if (result == 0 && --a->write_count == 0)
        send_next(a);
}

static void store(struct master_alerts *a)
{
    AUTO_BUF struct buf state = BUF_INIT;
    trouble_alerts_put(a->core, &state);
    master_identity_store_alerts(a->server, state.data);
    a->write_count++;
    store_apply(a->server->store, NULL, 0, on_stored, a);
}

static void retry_later(struct master_alerts *a, const char *output)
{
    AUTO_BUF struct buf visible = BUF_INIT;
    text_put_visible(&visible, output);
    a->pause_ns = MIN(2 * a->pause_ns + NS_PER_S, RETRY_MAX_NS);
    a->retry_at = env_now(a->server->env).mono + a->pause_ns;
    log_warning("An alert was not delivered: %s. %.300s", a->failure,
                visible.size > 0 ? visible.data : "");
}

static void on_sent(void *ctx, struct program_result *result);

static void attempt(struct master_alerts *a, const char *message)
{
    struct error err;
    if (start(a, message, on_sent, &a->program, &err) < 0) {
        text_format(a->failure, sizeof(a->failure), HELPER " does not start");
        retry_later(a, err.text);
    }
}

static void on_sent(void *ctx, struct program_result *result)
{
    struct master_alerts *a = ctx;
    bool is_program = a->flags->alert[0] == '/', has_failed = result->end != PROGRAM_SUCCEEDED;
    bool is_refused = !is_program && WIFEXITED(result->status) &&
                      WEXITSTATUS(result->status) == ALERT_EXIT_REFUSED;
    a->program = NULL;
    if (a->server->failed)
        return;
    a->failure[0] = '\0';
    a->failure_count = has_failed ? a->failure_count + 1 : 0;
    if (has_failed)
        describe(a, result, a->failure);
    bool seems_refused =
        is_program && result->end == PROGRAM_FAILED && a->failure_count >= PROGRAM_ATTEMPTS;
    if ((is_refused || seems_refused) && a->short_form.size > 0) {
        log_warning("An alert was refused: %s. Sending only its subject", a->failure);
        attempt(a, a->short_form.data);
        buf_clear(&a->short_form);
    } else if (has_failed && !is_refused) {
        retry_later(a, is_program ? result->errors : "");
    } else {
        if (is_refused)
            log_warning("An alert was refused again, and is dropped: %s", a->failure);
        a->pause_ns = 0;
        trouble_alerts_drop(a->core);
        store(a);
    }
}

static void send_next(struct master_alerts *a)
{
    if (a->program != NULL || a->write_count > 0 || a->server->failed ||
        env_now(a->server->env).mono < a->retry_at)
        return;
    const char *message = trouble_alerts_next(a->core);
    if (message == NULL)
        return;
    buf_clear(&a->short_form);
    trouble_alerts_put_short(message, &a->short_form);
    attempt(a, message);
}

static const char *name_cluster(const struct master_server *server)
{
    return server->cluster != NULL && server->cluster[0] != '\0' ? server->cluster : "Meseta";
}

void troubles_alerts_judge(const struct master_troubles *t, struct instant now)
{
    if (t->alerts == NULL || t->alerts->failure[0] == '\0')
        return;
    const struct trouble trouble = {TROUBLE_ALERT_FAILED, "cluster",
                                    .values = {t->alerts->failure}};
    troubles_raise(t->set, &trouble, now);
}

// Returns the set of the nodes with a drained or deactivated agent. The caller frees it.
static struct map find_drained(struct master *m)
{
    struct map nodes = MAP_INIT;
    MAP_FOREACH (&m->deactivations, entry) {
        const struct deactivation *d = entry->value;
        const struct agent *a = map_get(&m->agents, d->id);
        const struct recovered_agent *r = map_get(&m->recovered, d->id);
        const struct unreachable_agent *u = map_get(&m->unreachable, d->id);
        const char *name = master_agent_owner(m, d->id);
        if (name == NULL)
            name = a != NULL   ? a->info->hostname
                   : r != NULL ? r->info->hostname
                   : u != NULL ? u->hostname
                               : NULL;
        if (name != NULL && d->now.is_deactivated)
            map_put(&nodes, name, m);
    }
    return nodes;
}

void troubles_alerts_review(const struct master_troubles *t, struct instant now)
{
    struct master_alerts *a = t->alerts;
    if (a == NULL)
        return;
    if (a->core == NULL)
        a->core = trouble_alerts_new(master_identity_alerts(a->server), a->flags->alert_delay,
                                     a->flags->alert[0] == '/', now);
    // A new leader finds a backup overdue only after two intervals.
    bool knows_backups =
        (now.mono - a->server->elected.mono - BACKUP_SLACK_NS) / 2 > a->flags->backup_interval;
    const char *cluster = name_cluster(a->server);
    struct map drained = find_drained(a->server->core);
    if (trouble_alerts_review(a->core, t->set, cluster, &drained, knows_backups, now))
        store(a);
    map_free(&drained);
    send_next(a);
}

// ---- a test message ----

static void on_test_sent(void *ctx, struct program_result *result)
{
    struct master_alerts *a = ctx;
    char failure[FAILURE_SIZE];
    a->test_program = NULL;
    if (result->end == PROGRAM_SUCCEEDED) {
        a->retry_at = 0;
        a->failure[0] = '\0';
        http_respond_status(TAKE_PTR(a->test), 200);
        return;
    }
    describe(a, result, failure);
    bool has_output = a->flags->alert[0] == '/' && result->errors[0] != '\0';
    http_respond_text(TAKE_PTR(a->test), 409, "The test message was not delivered: %s%s%.300s",
                      failure, has_output ? ": " : "", has_output ? result->errors : "");
}

void troubles_alerts_test(void *ctx, struct http_request *r)
{
    const struct master_troubles *t = ctx;
    struct master_alerts *a = t->alerts;
    if (!master_require_recovery(t->server, r) || !master_require_admin(r) ||
        !api_pass(r, ACTION_VIEW_FLAGS))
        return;
    if (a == NULL) {
        http_respond_text(r, 404,
                          "The leading master sends no alerts. Run `mesos cluster set alert=URL`, "
                          "or start the masters of an open cluster with --alert");
        return;
    }
    AUTO_BUF struct buf message = BUF_INIT;
    struct error err;
    trouble_alerts_put_test(name_cluster(t->server), env_now(t->server->env), &message);
    if (a->test != NULL)
        http_respond_text(r, 409, "Another test message is under way: try again in a moment");
    else if (start(a, message.data, on_test_sent, &a->test_program, &err) < 0)
        http_respond_text(r, 500, "%s", err.text);
    else
        a->test = r;
}

// ---- life ----

void troubles_alerts_new(struct master_troubles *t, const struct master_flags *flags)
{
    if (flags == NULL || flags->alert == NULL)
        return;
    AUTO_FREE char *directory = machine_find_folder("libexec/mesos", HELPER);
    t->alerts = mem_alloc(sizeof(*t->alerts));
    *t->alerts = (struct master_alerts){
        .server = t->server, .flags = flags, .helper = mem_printf("%s/" HELPER, directory)};
}

void troubles_alerts_free(struct master_troubles *t)
{
    struct master_alerts *a = TAKE_PTR(t->alerts);
    if (a == NULL)
        return;
    if (a->test != NULL)
        http_respond_text(a->test, 503, "This master has stopped leading: try again");
    program_cancel(a->program);
    program_cancel(a->test_program);
    trouble_alerts_free(a->core);
    buf_free(&a->short_form);
    mem_free(a->helper);
    mem_free(a);
}
