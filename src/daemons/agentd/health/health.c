// SPDX-License-Identifier: Apache-2.0

#include "agentd/health/health.h"

#include <errno.h>
#include <string.h>
#include <sys/wait.h>

#include "agentd/health/mounts.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "env/program.h"

#define ASK_INTERVAL_MAX_NS (10 * NS_PER_S) // between two questions to the mounts' servers
#define FAILED "Its health check fails: "
#define SCRIPT_PATH "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

enum { OUTPUT_SIZE_MAX = 1 << 20, LINE_SIZE_MAX = 300 };

struct verdict {
    bool is_awaited; // the first result has not come
    char *obstacle;  // FAILED and the failure; NULL: the check has passed
};

struct agent_health {
    struct agent_daemon *daemon;
    void (*on_change)(void *ctx);
    void *ctx;
    struct required_mounts *mounts; // NULL without that flag
    struct verdict of_mounts, of_script;
    struct timer timer;     // starts the script
    struct program *script; // while it runs
};

static bool is_given(const char *flag)
{
    return flag != NULL && flag[0] != '\0';
}

int agent_health_check_flags(const struct agent_flags *f, struct error *err)
{
    if (is_given(f->health_script) && f->health_script[0] != '/')
        return error_set(err, -EINVAL,
                         "Flag 'health_script' takes the absolute path of a program, not '%s'",
                         f->health_script);
    if (f->health_interval < NS_PER_S)
        return error_set(err, -EINVAL, "Flag 'health_interval' must be at least 1secs");
    if (f->health_timeout < NS_PER_S)
        return error_set(err, -EINVAL, "Flag 'health_timeout' must be at least 1secs");
    return required_mounts_check_flag(f->required_mounts, err);
}

// `failure` is NULL if the check has passed.
static void judge(struct agent_health *h, struct verdict *verdict, const char *failure)
{
    AUTO_FREE char *obstacle = failure != NULL ? mem_printf(FAILED "%s", failure) : NULL;
    if (!verdict->is_awaited && text_is_equal(verdict->obstacle, obstacle))
        return;
    verdict->is_awaited = false;
    mem_free(verdict->obstacle);
    verdict->obstacle = TAKE_PTR(obstacle);
    h->on_change(h->ctx);
}

static void on_mounts_checked(void *ctx, const char *failure)
{
    struct agent_health *h = ctx;
    judge(h, &h->of_mounts, failure);
}

// ---- the script ----

// Appends the first line that is not blank. It changes `output`.
static void put_first_line(char *output, struct buf *out)
{
    char *line = output + strspn(output, " \t\r\n");
    size_t size = strcspn(line, "\r\n");
    line[size > LINE_SIZE_MAX ? utf8_whole_size(line, LINE_SIZE_MAX) : size] = '\0';
    text_put_visible(out, text_trim(line));
}

static void put_failure(const struct agent_flags *f, struct program_result *result, struct buf *out)
{
    if (result->end == PROGRAM_TIMED_OUT) {
        buf_printf(out, "%s has not finished within ", f->health_script);
        text_put_duration(out, f->health_timeout);
        return;
    }
    if (result->end == PROGRAM_OVERFLOWED) {
        buf_printf(out, "%s has printed more than %d MiB", f->health_script, OUTPUT_SIZE_MAX >> 20);
        return;
    }
    put_first_line(result->output, out);
    if (out->size > 0)
        return;
    if (WIFSIGNALED(result->status))
        buf_printf(out, "%s was killed by signal %d", f->health_script, WTERMSIG(result->status));
    else
        buf_printf(out, "%s has exited with status %d", f->health_script,
                   WEXITSTATUS(result->status));
}

static void on_script_end(void *ctx, struct program_result *result)
{
    struct agent_health *h = ctx;
    const struct agent_flags *f = h->daemon->flags;
    h->script = NULL;
    env_timer_set(h->daemon->env, &h->timer, f->health_interval);
    AUTO_BUF struct buf failure = BUF_INIT;
    if (result->end != PROGRAM_SUCCEEDED)
        put_failure(f, result, &failure);
    judge(h, &h->of_script, failure.size > 0 ? failure.data : NULL);
}

// Runs the health script, without the agent's variables, which may hold passwords.
static void on_script_due(struct timer *timer, struct instant)
{
    struct agent_health *h = CONTAINER_OF(timer, struct agent_health, timer);
    struct agent_daemon *d = h->daemon;
    AUTO_FREE char *name = mem_printf("SLURMD_NODENAME=%s", d->agent->info->hostname);
    const struct program_order order = {
        .arguments =
            (const char *[]){"/bin/sh", "-c", "exec \"$0\"", d->flags->health_script, NULL},
        .environment = (char *[]){(char *)SCRIPT_PATH, name, NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, PROGRAM_OUTPUT),
        .timeout_ns = d->flags->health_timeout,
        .output_size_max = OUTPUT_SIZE_MAX,
    };
    struct error err;
    if (program_start(d->env, &order, on_script_end, h, &h->script, &err) == 0)
        return;
    env_timer_set(d->env, timer, d->flags->health_interval);
    judge(h, &h->of_script, err.text);
}

// ---- the whole ----

struct agent_health *agent_health_new(struct agent_daemon *d, void (*on_change)(void *ctx),
                                      void *ctx)
{
    const struct agent_flags *f = d->flags;
    if (!is_given(f->required_mounts) && !is_given(f->health_script))
        return NULL;
    struct agent_health *h = mem_zalloc(sizeof(*h));
    h->daemon = d;
    h->on_change = on_change;
    h->ctx = ctx;
    h->timer.run = on_script_due;
    if (is_given(f->required_mounts)) {
        int64_t ask_ns =
            f->health_interval < ASK_INTERVAL_MAX_NS ? f->health_interval : ASK_INTERVAL_MAX_NS;
        h->of_mounts.is_awaited = true;
        h->mounts = required_mounts_new(d->env, f->required_mounts, ask_ns, on_mounts_checked, h);
    }
    if (is_given(f->health_script)) {
        h->of_script.is_awaited = true;
        env_timer_set(d->env, &h->timer, 0);
    }
    return h;
}

void agent_health_free(struct agent_health *h)
{
    if (h == NULL)
        return;
    env_timer_cancel(h->daemon->env, &h->timer);
    program_cancel(h->script);
    required_mounts_free(h->mounts);
    mem_free(h->of_mounts.obstacle);
    mem_free(h->of_script.obstacle);
    mem_free(h);
}

// Returns the failed check. A missing mount comes first, since it may be why the script fails.
static const char *find_failed(const struct agent_health *h)
{
    return h->of_mounts.obstacle != NULL ? h->of_mounts.obstacle : h->of_script.obstacle;
}

const char *agent_health_obstacle(const struct agent_health *h)
{
    if (h == NULL)
        return NULL;
    if (find_failed(h) == NULL && (h->of_mounts.is_awaited || h->of_script.is_awaited))
        return "Its first health check has not finished";
    return find_failed(h);
}

const char *agent_health_failure(const struct agent_health *h)
{
    const char *obstacle = h != NULL ? find_failed(h) : NULL;
    return obstacle != NULL ? obstacle + strlen(FAILED) : NULL;
}
