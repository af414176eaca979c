// SPDX-License-Identifier: Apache-2.0
//
// Decides whether this master yields to a restored cluster (membership/restored.h), which removes
// it for good. A lost master knew no leader at the time of the restore, and a live cluster's master
// did. So a file keeps the last time at which this master knew a leader, and the master yields only
// if
//
//   - it has known no leader since the restore, or
//   - it was down during the restore, and has known a leader for less than RETURN_S since. Lost
//     masters that return together may hold an election before the news reaches them.
//
// In every other case, also without the file, it refuses and asks for a person.

#include <inttypes.h>
#include <unistd.h>

#include "api/restored.h"
#include "base/fd.h"
#include "masterd/access/shell.h"

#define FILE_NAME "last-quorum" // in the work directory, which a master without root may write too
#define UNKNOWN INT64_MAX

enum { RETURN_S = 60, SAVE_S = 30, WARNING_S = 3600, FILE_SIZE_MAX = 64 };

// A thread writes the file, since its disk may hang.
struct saving {
    struct env_work work;
    struct last_quorum *owner; // not for the thread
    int64_t time;
    int result;
    struct error err;
    char *path;
};

// Times are seconds since 1970.
struct last_quorum {
    struct master_server *server;
    struct api_restored route;
    struct timer timer;
    char *path;           // NULL: the master has no work directory
    int64_t before_start; // what the file said, or UNKNOWN
    int64_t first, last;  // when this process has known a leader; 0: never
    int64_t saved, warned;
    struct saving *saving; // NULL: no write is under way
    bool has_failed;       // the last write
};

static void write_file(struct env_work *work)
{
    struct saving *saving = CONTAINER_OF(work, struct saving, work);
    AUTO_FREE char *text = mem_printf("%" PRId64, saving->time);
    saving->result = file_replace(saving->path, text, strlen(text), 0644, &saving->err);
    if (saving->result < 0)
        (void)unlink(saving->path); // an outdated time could make a live master yield
}

static void drop_saving(struct env_work *work)
{
    struct saving *saving = CONTAINER_OF(work, struct saving, work);
    mem_free(saving->path);
    mem_free(saving);
}

static void on_written(struct env_work *work)
{
    struct saving *saving = CONTAINER_OF(work, struct saving, work);
    struct last_quorum *q = saving->owner;
    if (saving->result < 0 && !q->has_failed)
        log_warning("Cannot note that this master has a quorum: %s", saving->err.text);
    q->has_failed = saving->result < 0;
    q->saving = NULL;
    drop_saving(work);
}

// Returns whether a leader is known now. The file may be `lag_s` behind.
static bool note_leader(struct last_quorum *q, int64_t now, int64_t lag_s)
{
    if (q->server->leader == NULL)
        return false;
    q->first = q->first != 0 ? q->first : now;
    q->last = now;
    if (q->path != NULL && q->saving == NULL && (now - q->saved > lag_s || now < q->saved)) {
        q->saved = now;
        q->saving = mem_alloc(sizeof(*q->saving));
        *q->saving =
            (struct saving){.work = {.run = write_file, .done = on_written, .drop = drop_saving},
                            .owner = q,
                            .time = now,
                            .path = mem_strdup(q->path)};
        env_work_start(q->server->env, ENV_POOL_FILES, &q->saving->work);
    }
    return true;
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct last_quorum *q = CONTAINER_OF(timer, struct last_quorum, timer);
    (void)note_leader(q, now.wall / NS_PER_S, SAVE_S);
    env_timer_set(q->server->env, timer, NS_PER_S);
}

static bool is_cluster_alive(void *ctx, int64_t age_s)
{
    struct last_quorum *q = ctx;
    if (age_s < 0)
        return true;
    int64_t now = env_now(q->server->env).wall / NS_PER_S, restored = now - age_s;
    bool has_leader = note_leader(q, now, 0);
    bool was_down = q->before_start < restored && restored < q->server->started.wall / NS_PER_S;
    if (q->first == 0 ? q->before_start < restored : !has_leader && q->last < restored)
        return false;
    if (was_down && now - q->first < RETURN_S)
        return false;
    if (now - q->warned >= WARNING_S) {
        q->warned = now;
        log_warning("A backup of this cluster was restored on another machine, which asks this "
                    "master to give up. It refuses, since its cluster may have run since. If that "
                    "was a rehearsal, switch that machine off. If the restored cluster is the "
                    "right one, work may run twice: run `mesos cluster leave --force` on each "
                    "former master");
    }
    return true;
}

struct last_quorum *last_quorum_new(struct master_server *server)
{
    struct last_quorum *q = mem_zalloc(sizeof(*q));
    AUTO_FREE char *text = NULL;
    q->server = server;
    if (server->work_dir != NULL)
        q->path = mem_printf("%s/" FILE_NAME, server->work_dir);
    if (q->path == NULL || file_read(q->path, FILE_SIZE_MAX, &text, NULL, NULL) < 0 ||
        text_parse_i64(text, &q->before_start, NULL) < 0)
        q->before_start = UNKNOWN;
    q->route =
        (struct api_restored){.env = server->env, .is_cluster_alive = is_cluster_alive, .ctx = q};
    api_restored_add_route(server->router, &q->route);
    q->timer.run = on_timer;
    env_timer_set(server->env, &q->timer, NS_PER_S);
    return q;
}

void last_quorum_free(struct last_quorum *q)
{
    if (q == NULL)
        return;
    env_timer_cancel(q->server->env, &q->timer);
    if (q->saving != NULL)
        env_work_forget(&q->saving->work);
    mem_free(q->path);
    mem_free(q);
}
