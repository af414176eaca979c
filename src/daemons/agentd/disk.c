// SPDX-License-Identifier: Apache-2.0
//
// Finds out how full a disk is. A thread does that, because the disk may hang. The usage of
// the work directory's disk goes to the core, which removes old sandboxes by it.

#include <errno.h>
#include <string.h>

#include "agentd/daemon.h"
#include "base/log.h"
#include "base/mem.h"

#define BATCH_INTERVAL_NS (100 * NS_PER_MS) // between looks while sandboxes are being removed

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

double agent_disk_used(const struct statvfs *fs)
{
    double bytes = (double)(fs->f_blocks - fs->f_bfree) / (double)fs->f_blocks;
    // File systems without a fixed number of inodes report 0.
    double files =
        fs->f_files > fs->f_ffree ? (double)(fs->f_files - fs->f_ffree) / (double)fs->f_files : 0;
    return files > bytes ? files : bytes;
}

// ---- the work directory's disk ----

// Returns whether another look should follow soon.
static bool collect(struct agent_daemon *d, const struct statvfs *fs)
{
    const struct agent_gc *gc = &d->agent->gc;
    struct instant now = env_now(d->env);
    // Until then the core may not know which folders hold results. Another look follows.
    if (!d->has_leftovers_listed)
        return false;
    // The usage is about to fall. But a removal that hangs must not stop all others.
    if (d->is_collecting && gc->removing > 0 && now.mono < d->batch_deadline)
        return true;
    if (d->is_collecting && !gc->has_more)
        return d->is_collecting = false;
    double used = agent_readiness_lacks_room(fs) ? 1 : agent_disk_used(fs);
    agent_disk_usage(d->agent, used, now);
    d->batch_deadline = time_add(now.mono, d->flags->disk_watch_interval);
    d->is_collecting = gc->has_more;
    return d->is_collecting;
}

bool agent_disk_collect(struct agent_daemon *d, const struct statvfs *fs)
{
    int64_t delay = d->flags->disk_watch_interval;
    if (collect(d, fs) && delay > BATCH_INTERVAL_NS)
        delay = BATCH_INTERVAL_NS;
    env_timer_set(d->env, &d->disk_timer, delay);
    agent_daemon_touch(d);
    return d->is_collecting || d->agent->gc.removing > 0;
}

static void on_work_disk(struct agent_daemon *d, const struct agent_disk *disk)
{
    if (disk->error == 0) {
        agent_disk_collect(d, &disk->fs);
        return;
    }
    log_error("Failed to get disk usage of '%s': %s", d->work_dir, strerror(disk->error));
    env_timer_set(d->env, &d->disk_timer, d->flags->disk_watch_interval);
}

void agent_disk_watch(struct timer *timer, struct instant)
{
    struct agent_daemon *d = CONTAINER_OF(timer, struct agent_daemon, disk_timer);
    agent_disk_look(d, ENV_POOL_DISKS, d->work_dir, on_work_disk);
}
