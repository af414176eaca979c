// SPDX-License-Identifier: Apache-2.0
//
// The file <work_dir>/meta/duplicate records that a master has refused this agent as the copy of a
// live node, and names that node (core/master/duplicates.c). Only a person deletes it.

#include <string.h>

#include "agentd/daemon.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

enum { MARK_SIZE_MAX = 4096 };

struct mark_write {
    struct env_work work;
    char *path, *text;
};

static char *mark_path(const struct agent_daemon *d)
{
    return mem_printf("%s/meta/duplicate", d->work_dir);
}

void agent_duplicate_load(struct agent_daemon *d)
{
    AUTO_FREE char *path = mark_path(d);
    AUTO_FREE char *text = NULL;
    if (file_read(path, MARK_SIZE_MAX, &text, NULL, NULL) == 0)
        agent_set_duplicate(d->agent, text_trim(text));
}

static void write_on_thread(struct env_work *work)
{
    const struct mark_write *mark = CONTAINER_OF(work, struct mark_write, work);
    struct error err;
    if (file_replace(mark->path, mark->text, strlen(mark->text), 0600, &err) < 0)
        log_error("After a restart this agent will not know that it is a duplicate: %s", err.text);
}

static void mark_free(struct env_work *work)
{
    struct mark_write *mark = CONTAINER_OF(work, struct mark_write, work);
    mem_free(mark->path);
    mem_free(mark->text);
    mem_free(mark);
}

void agent_duplicate_hear(struct agent_daemon *d, const Meseta__Link__ToAgent *message)
{
    const char *original = message->refused != NULL ? message->refused->duplicate_of : NULL;
    if (original == NULL || d->agent->duplicate_of != NULL)
        return;
    agent_set_duplicate(d->agent, original);
    struct mark_write *mark = mem_zalloc(sizeof(*mark));
    mark->work = (struct env_work){.run = write_on_thread, .done = mark_free, .drop = mark_free};
    mark->path = mark_path(d);
    mark->text = mem_printf("%s\n", original);
    env_work_start(d->env, ENV_POOL_SANDBOXES, &mark->work);
}
