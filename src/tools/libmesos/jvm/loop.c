// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/loop.h"

#include <pthread.h>

#include "base/check.h"
#include "base/log.h"
#include "env/thread.h"
#include "libmesos/host.h"

static struct {
    pthread_mutex_t lock; // guards what follows
    bool is_running;
    struct list tasks;
    struct host host;
} loop = {.lock = PTHREAD_MUTEX_INITIALIZER, .tasks = LIST_INIT(loop.tasks)};

static struct list *take_task(void)
{
    pthread_mutex_lock(&loop.lock);
    struct list *first = list_is_empty(&loop.tasks) ? NULL : loop.tasks.next;
    if (first != NULL)
        list_remove(first);
    pthread_mutex_unlock(&loop.lock);
    return first;
}

static void on_woken(void *)
{
    for (struct list *at; (at = take_task()) != NULL;) {
        struct loop_task *task = LIST_ENTRY(at, struct loop_task, link);
        task->run(task, loop.host.env);
    }
}

static void *run(void *)
{
    pthread_setname_np(pthread_self(), "libmesos");
    env_run(loop.host.env);
    return NULL;
}

static int start(struct error *err)
{
    int r = host_open(&loop.host, on_woken, NULL, err);
    if (r < 0)
        return r;
    pthread_t thread;
    r = env_thread_new(&thread, run, NULL);
    if (r != 0) {
        host_close(&loop.host);
        return error_set(err, -r, "The system allows no more threads");
    }
    pthread_detach(thread);
    loop.is_running = true;
    log_set_level(LOG_LEVEL_WARNING);
    host_print_warnings();
    return 0;
}

int loop_start(struct error *err)
{
    pthread_mutex_lock(&loop.lock);
    int r = loop.is_running ? 0 : start(err);
    pthread_mutex_unlock(&loop.lock);
    return r;
}

void loop_post(struct loop_task *task)
{
    pthread_mutex_lock(&loop.lock);
    CHECK(loop.is_running);
    list_init(&task->link);
    list_append(&loop.tasks, &task->link);
    host_wake(&loop.host);
    pthread_mutex_unlock(&loop.lock);
}
