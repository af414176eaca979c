// SPDX-License-Identifier: Apache-2.0
//
// Runs cryptography on the threads of TLS handshakes, which end before OpenSSL does. Only a few
// jobs are there at a time, so that handshakes never wait long. The others wait here.

#include "masterd/access/shell.h"

enum { RUNNING_MAX = 2, JOBS_MAX = 4096, ANONYMOUS_MAX = 2048, ANONYMOUS_OF_PEER_MAX = 64 };

static void start_next(struct master_access *s);

// ---- limits ----

static size_t count_of_peer(const struct master_access *s, const char *peer)
{
    return (uintptr_t)map_get(&s->jobs_by_peer, peer);
}

static void count_anonymous(struct master_access *s, const char *peer, bool is_added)
{
    size_t count = is_added ? count_of_peer(s, peer) + 1 : count_of_peer(s, peer) - 1;
    s->anonymous_count = is_added ? s->anonymous_count + 1 : s->anonymous_count - 1;
    if (count > 0)
        map_put(&s->jobs_by_peer, peer, (void *)(uintptr_t)count);
    else
        map_remove(&s->jobs_by_peer, peer);
}

static void find_peer(const struct http_request *r, char ret_ip[TRANSPORT_NAME_SIZE])
{
    http_peer(r, ret_ip);
    char *colon = strrchr(ret_ip, ':');
    if (colon != NULL)
        *colon = '\0';
}

static bool has_room(const struct master_access *s, const char *peer)
{
    if (s->job_count >= JOBS_MAX)
        return false;
    return peer == NULL ||
           (s->anonymous_count < ANONYMOUS_MAX && count_of_peer(s, peer) < ANONYMOUS_OF_PEER_MAX);
}

// ---- a job's life ----

static void free_job(struct env_work *work)
{
    struct access_job *job = CONTAINER_OF(work, struct access_job, work);
    pki_authority_free(&job->authority);
    arena_free(job->arena);
    mem_free(job);
}

struct access_job *access_job_new(struct master_access *s, struct http_request *r,
                                  bool is_anonymous)
{
    char peer[TRANSPORT_NAME_SIZE] = "";
    if (is_anonymous)
        find_peer(r, peer);
    if (r != NULL && !has_room(s, is_anonymous ? peer : NULL)) {
        http_add_answer_header(r, "Retry-After", "5");
        http_respond_text(r, 503, "Too many wait for a certificate: ask again in a few seconds");
        return NULL;
    }
    struct access_job *job = mem_zalloc(sizeof(*job));
    job->shell = s;
    job->request = r;
    job->arena = arena_new(0, 0);
    list_init(&job->queue_link);
    list_append(&s->jobs, &job->link);
    s->job_count++;
    if (is_anonymous) {
        job->peer = arena_strdup(job->arena, peer);
        count_anonymous(s, peer, true);
    }
    return job;
}

struct http_request *access_job_end(struct access_job *job)
{
    struct master_access *s = job->shell;
    struct http_request *r = job->request;
    if (r != NULL)
        http_on_abort(r, NULL, NULL);
    if (job->peer != NULL)
        count_anonymous(s, job->peer, false);
    list_remove(&job->link);
    list_remove(&job->queue_link);
    s->job_count--;
    env_timer_cancel(s->server->env, &job->pause);
    if (job->is_running || job->is_looking_up) {
        s->running_count -= job->is_running;
        env_work_forget(&job->work);
    } else {
        free_job(&job->work);
    }
    return r;
}

void access_job_refuse(struct access_job *job, const char *object)
{
    const struct error err = job->err;
    AUTO_FREE char *copy = mem_strdup(object);
    access_refuse(access_job_end(job), copy, &err);
}

static void on_client_gone(void *ctx, struct http_request *)
{
    struct access_job *job = ctx;
    struct master_access *s = job->shell;
    job->request = NULL;
    access_job_end(job);
    start_next(s);
}

void access_job_follow_client(struct access_job *job)
{
    http_on_abort(job->request, on_client_gone, job);
}

static void end_unfinished(struct access_job *job)
{
    struct http_request *r = access_job_end(job);
    if (r != NULL)
        http_respond_text(r, 503, "This master has stopped leading: ask again");
}

void access_jobs_free(struct master_access *s)
{
    LIST_FOREACH (&s->jobs, struct access_job, link, job)
        end_unfinished(job);
    map_free(&s->jobs_by_peer);
}

// ---- running ----

static void run_on_thread(struct env_work *work)
{
    struct access_job *job = CONTAINER_OF(work, struct access_job, work);
    job->on_thread(job);
}

static void go_on(struct access_job *job)
{
    if (job->shell->server->failed)
        end_unfinished(job);
    else
        job->then(job);
}

static void on_thread_done(struct env_work *work)
{
    struct access_job *job = CONTAINER_OF(work, struct access_job, work);
    struct master_access *s = job->shell;
    job->is_running = false;
    s->running_count--;
    go_on(job);
    start_next(s);
}

static void start_next(struct master_access *s)
{
    while (s->running_count < RUNNING_MAX) {
        struct list *queue = list_is_empty(&s->queue) ? &s->anonymous_queue : &s->queue;
        if (list_is_empty(queue))
            return;
        struct access_job *job = LIST_ENTRY(queue->next, struct access_job, queue_link);
        list_remove(&job->queue_link);
        job->is_running = true;
        s->running_count++;
        job->work =
            (struct env_work){.run = run_on_thread, .done = on_thread_done, .drop = free_job};
        env_work_start(s->server->env, ENV_POOL_HANDSHAKES, &job->work);
    }
}

void access_job_run(struct access_job *job, access_step_fn *on_thread, access_step_fn *then)
{
    struct master_access *s = job->shell;
    bool is_unproven = job->peer != NULL && job->on_thread == NULL;
    job->on_thread = on_thread;
    job->then = then;
    list_append(is_unproven ? &s->anonymous_queue : &s->queue, &job->queue_link);
    start_next(s);
}

static void on_looked_up(struct env_work *work)
{
    struct access_job *job = CONTAINER_OF(work, struct access_job, work);
    job->is_looking_up = false;
    job->on_thread = NULL; // it has proved nothing yet
    go_on(job);
}

void access_job_look_up(struct access_job *job, access_step_fn *on_thread, access_step_fn *then)
{
    job->on_thread = on_thread;
    job->then = then;
    job->is_looking_up = true;
    job->work = (struct env_work){.run = run_on_thread, .done = on_looked_up, .drop = free_job};
    env_work_start(job->shell->server->env, ENV_POOL_USERS, &job->work);
}

static void on_pause_over(struct timer *timer, struct instant)
{
    go_on(CONTAINER_OF(timer, struct access_job, pause));
}

void access_job_pause(struct access_job *job, int64_t pause_ns, access_step_fn *then)
{
    job->then = then;
    job->pause.run = on_pause_over;
    env_timer_set(job->shell->server->env, &job->pause, pause_ns);
}
