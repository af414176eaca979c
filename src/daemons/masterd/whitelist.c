// SPDX-License-Identifier: Apache-2.0
//
// Watches the file of --whitelist. A thread reads it, since it may be on a network file system that
// several masters share.

#include "masterd/whitelist.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "base/text_file.h"

enum { WHITELIST_SIZE_MAX = 16 * 1024 * 1024 };

#define WATCH_INTERVAL_NS (5 * NS_PER_S)
#define START_PATIENCE_NS (5 * NS_PER_S)

struct whitelist {
    struct env *env;
    struct master_server *server;
    char *path;
    struct timer timer;
    char *last;              // the file's last content; NULL: never read
    struct reading *reading; // under way
    bool is_late;            // the delay has been logged
};

// One reading of the file, owned by the thread while it runs.
struct reading {
    struct env_work work;
    struct whitelist *whitelist;
    char *path;
    char *content; // NULL: it cannot be read
    struct error err;
};

static void apply(struct whitelist *w)
{
    AUTO_FREE char *copy = mem_strdup(w->last);
    const char **hosts = mem_calloc(strlen(copy) + 1, sizeof(*hosts));
    size_t count = 0;
    for (char *rest = copy, *host; (host = settings_next(&rest, ",; \t")) != NULL;)
        hosts[count++] = host;
    log_info("Updated agent whitelist: %zu hosts", count);
    if (count == 0)
        log_warning("Whitelist is empty, no offers will be made!");
    master_server_set_whitelist(w->server, hosts, count);
    mem_free(hosts);
}

static void read_file(struct env_work *work)
{
    struct reading *reading = CONTAINER_OF(work, struct reading, work);
    if (text_file_read(reading->path, WHITELIST_SIZE_MAX, &reading->content, &reading->err) < 0)
        reading->content = NULL;
}

static void drop_reading(struct env_work *work)
{
    struct reading *reading = CONTAINER_OF(work, struct reading, work);
    mem_free(reading->path);
    mem_free(reading->content);
    mem_free(reading);
}

static void on_read(struct env_work *work)
{
    struct reading *reading = CONTAINER_OF(work, struct reading, work);
    struct whitelist *w = reading->whitelist;
    w->reading = NULL;
    w->is_late = false;
    if (reading->content == NULL) {
        log_error("Error reading whitelist file: %s. Retrying", reading->err.text);
    } else if (w->last == NULL || strcmp(w->last, reading->content) != 0) {
        mem_free(w->last);
        w->last = TAKE_PTR(reading->content);
        apply(w);
    }
    drop_reading(work);
}

static struct reading *make_reading(struct whitelist *w)
{
    struct reading *reading = mem_zalloc(sizeof(*reading));
    reading->work = (struct env_work){.run = read_file, .done = on_read, .drop = drop_reading};
    reading->whitelist = w;
    reading->path = mem_strdup(w->path);
    return reading;
}

static void tell_late(struct whitelist *w)
{
    if (!w->is_late)
        log_warning("The whitelist file %s does not answer: is its file system away? %s", w->path,
                    w->last != NULL ? "The last list holds" : "All agents are offered");
    w->is_late = true;
}

static void look(struct timer *timer, struct instant)
{
    struct whitelist *w = CONTAINER_OF(timer, struct whitelist, timer);
    env_timer_set(w->env, &w->timer, WATCH_INTERVAL_NS);
    if (w->reading != NULL) {
        tell_late(w);
        return;
    }
    w->reading = make_reading(w);
    env_work_start(w->env, ENV_POOL_FILES, &w->reading->work);
}

struct whitelist *whitelist_new(struct env *env, struct master_server *server, const char *path)
{
    struct whitelist *w = mem_zalloc(sizeof(*w));
    w->env = env;
    w->server = server;
    w->path = mem_strdup(text_starts_with(path, "file://") ? path + strlen("file://") : path);
    w->timer.run = look;
    env_timer_set(env, &w->timer, WATCH_INTERVAL_NS);
    // Try to read it before the first offers are made.
    struct reading *first = make_reading(w);
    if (env_work_wait(env, ENV_POOL_FILES, &first->work, START_PATIENCE_NS))
        on_read(&first->work);
    else
        tell_late(w);
    return w;
}

struct whitelist *whitelist_free(struct whitelist *w)
{
    if (w != NULL) {
        env_timer_cancel(w->env, &w->timer);
        if (w->reading != NULL)
            env_work_forget(&w->reading->work);
        mem_free(w->path);
        mem_free(w->last);
        mem_free(w);
    }
    return NULL;
}
