// SPDX-License-Identifier: Apache-2.0
//
// Finds out how full a disk is. A thread does that, because the disk may hang.

#include <errno.h>

#include "agentd/daemon.h"
#include "base/mem.h"

struct disk_look {
    struct env_work work;
    struct agent_daemon *daemon;
    char *path;
    struct agent_disk disk;
    void (*tell)(struct agent_daemon *d, const struct agent_disk *disk);
};

static void look(struct env_work *work)
{
    struct disk_look *l = CONTAINER_OF(work, struct disk_look, work);
    l->disk.error = statvfs(l->path, &l->disk.fs) < 0 ? errno
                    : l->disk.fs.f_blocks == 0        ? ENODATA
                                                      : 0;
}

static void drop(struct env_work *work)
{
    struct disk_look *l = CONTAINER_OF(work, struct disk_look, work);
    mem_free(l->path);
    mem_free(l);
}

static void done(struct env_work *work)
{
    struct disk_look *l = CONTAINER_OF(work, struct disk_look, work);
    l->tell(l->daemon, &l->disk);
    drop(work);
}

void agent_disk_look(struct agent_daemon *d, enum env_pool pool, const char *path,
                     void (*tell)(struct agent_daemon *d, const struct agent_disk *disk))
{
    struct disk_look *l = mem_zalloc(sizeof(*l));
    l->work = (struct env_work){.run = look, .done = done, .drop = drop};
    l->daemon = d;
    l->path = mem_strdup(path);
    l->tell = tell;
    env_work_start(d->env, pool, &l->work);
}
