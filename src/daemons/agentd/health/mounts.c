// SPDX-License-Identifier: Apache-2.0

#include "agentd/health/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "base/fd.h"
#include "base/mem.h"

#define INTERVAL_NS NS_PER_S
#define PATIENCE_NS (5 * NS_PER_S)

enum { CHECKS_MAX = 32 }; // that hang at once; each holds a thread

struct required_mounts {
    struct env *env;
    required_mounts_fn *on_result;
    void *ctx;
    char *text;
    int64_t ask_interval_ns;
    int64_t next_ask;          // monotonic
    struct timer timer;        // starts the next check, or finds that the current check hangs
    struct mount_check *check; // the newest check, while it runs
    size_t check_count;        // that run; the results of older checks do not count
    int table;                 // /proc/self/mountinfo, which signals each change of a mount
};

struct mount_check {
    struct env_work work;
    struct required_mounts *owner; // not for the thread
    char *text;
    bool asks;
    atomic_size_t at; // where in `text` the path begins that is being checked
    int result;
    struct error err;
};

int required_mounts_check_flag(const char *text, struct error *err)
{
    if (text == NULL || text[0] == '\0')
        return 0;
    size_t count = 0;
    for (const char *at = text;; at++) {
        size_t size = strcspn(at, ",");
        if (at[0] != '/')
            return error_set(err, -EINVAL,
                             "Flag 'required_mounts' takes absolute paths, as in /home,/data, "
                             "but has '%.*s'",
                             (int)size, at);
        if (++count > REQUIRED_MOUNTS_MAX)
            return error_set(err, -EINVAL, "Flag 'required_mounts' takes at most %d paths",
                             REQUIRED_MOUNTS_MAX);
        at += size;
        if (*at == '\0')
            return 0;
    }
}

// ---- on the thread ----

static int check_mount(const char *path, bool asks, struct error *err)
{
    // O_DIRECTORY makes an automounter mount the path.
    AUTO_CLOSE int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct statx own, parent;
    if (fd < 0 && errno == ENOENT)
        return error_set(err, -ENOENT, "%s is not mounted", path);
    if (fd < 0 || statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &own) < 0)
        return error_errno(err, -errno, "%s cannot be used", path);
    bool is_mount = (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
    if ((own.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) == 0) // before Linux 5.8
        is_mount = statx(fd, "..", AT_STATX_DONT_SYNC, 0, &parent) == 0 &&
                   (parent.stx_dev_major != own.stx_dev_major ||
                    parent.stx_dev_minor != own.stx_dev_minor);
    if (!is_mount)
        return error_set(err, -ENOENT, "%s is not mounted", path);
    struct statfs size;
    // A FUSE mount of another user refuses root, but has answered.
    if (asks && fstatfs(fd, &size) < 0 && errno != EACCES)
        return error_errno(err, -errno, "%s cannot be used", path);
    return 0;
}

static void check_on_thread(struct env_work *work)
{
    struct mount_check *check = CONTAINER_OF(work, struct mount_check, work);
    for (const char *at = check->text; *at != '\0' && check->result == 0; at += *at == ',') {
        AUTO_FREE char *path = mem_strndup(at, strcspn(at, ","));
        atomic_store(&check->at, (size_t)(at - check->text));
        check->result = check_mount(path, check->asks, &check->err);
        at += strlen(path);
    }
}

// ---- on the loop ----

static void check_free(struct env_work *work)
{
    struct mount_check *check = CONTAINER_OF(work, struct mount_check, work);
    mem_free(check->text);
    mem_free(check);
}

static void on_checked(struct env_work *work)
{
    struct mount_check *check = CONTAINER_OF(work, struct mount_check, work);
    struct required_mounts *m = check->owner;
    m->check_count--;
    if (check == m->check) {
        m->check = NULL;
        // Only a server's answer ends a failure.
        if (check->asks && check->result == 0)
            m->next_ask = time_add(env_now(m->env).mono, m->ask_interval_ns);
        else if (check->result < 0)
            m->next_ask = 0;
        env_timer_set(m->env, &m->timer, INTERVAL_NS);
        m->on_result(m->ctx, check->result < 0 ? check->err.text : NULL);
    }
    check_free(work);
}

// Returns whether a mount has changed since the last call.
static bool take_change(const struct required_mounts *m)
{
    return poll(&(struct pollfd){.fd = m->table, .events = POLLPRI}, 1, 0) > 0;
}

static void start_check(struct required_mounts *m, bool asks)
{
    struct mount_check *check = mem_zalloc(sizeof(*check));
    check->work = (struct env_work){.run = check_on_thread, .done = on_checked, .drop = check_free};
    check->owner = m;
    check->text = mem_strdup(m->text);
    check->asks = asks;
    m->check = check;
    m->check_count++;
    env_timer_set(m->env, &m->timer, PATIENCE_NS);
    env_work_start(m->env, ENV_POOL_PLACES, &check->work);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct required_mounts *m = CONTAINER_OF(timer, struct required_mounts, timer);
    if (m->check == NULL) {
        (void)take_change(m);
        start_check(m, now.mono >= m->next_ask);
        return;
    }
    const char *path = m->text + atomic_load(&m->check->at);
    AUTO_FREE char *failure = mem_printf("%.*s does not respond", (int)strcspn(path, ","), path);
    m->on_result(m->ctx, failure);
    // After `umount -l` and a new mount, the thread may wait for the old server for ever.
    if (m->check_count < CHECKS_MAX && take_change(m))
        start_check(m, true);
    else
        env_timer_set(m->env, timer, INTERVAL_NS);
}

struct required_mounts *required_mounts_new(struct env *env, const char *text,
                                            int64_t ask_interval_ns, required_mounts_fn *on_result,
                                            void *ctx)
{
    struct required_mounts *m = mem_zalloc(sizeof(*m));
    m->env = env;
    m->on_result = on_result;
    m->ctx = ctx;
    m->text = mem_strdup(text);
    m->ask_interval_ns = ask_interval_ns;
    m->timer.run = on_timer;
    m->table = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
    start_check(m, true);
    return m;
}

void required_mounts_free(struct required_mounts *m)
{
    if (m == NULL)
        return;
    env_timer_cancel(m->env, &m->timer);
    fd_close_at(&m->table);
    mem_free(m->text);
    mem_free(m);
}
