// SPDX-License-Identifier: Apache-2.0

#include "agentd/health/filler.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/troubles.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"

#define PAUSE_MIN_NS (5 * NS_PER_S)
#define LOOK_FLAGS (AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC) // so that no file server is asked
#define LOOK_MASK (STATX_TYPE | STATX_MODE | STATX_NLINK | STATX_INO | STATX_BLOCKS)

enum {
    PAUSE_FACTOR = 10, // the pause after a measurement is this many times its duration
    NAMED_MAX = 3,
    SHARE_MIN_PERCENT = 10, // of what is used on the disk; a smaller holder is not named
    DEPTH_MAX = 64,         // of directories, and of processes
    NAME_SIZE_MAX = 120,
    CHILDREN_SIZE_MAX = 1 << 20,
    BLOCK_SIZE = 512,
};

// An app, a job, or else a single task.
struct holder {
    const char *name, *user;
    uint64_t amount;
    uint64_t largest; // of one of its paths; the next two members belong to that path
    const char *path, *task;
};

// What is to be measured for an executor: a directory, or the open files of its processes.
struct item {
    struct holder *holder;
    const char *task;
    const char *directory; // NULL: `pid` counts
    pid_t pid;
};

struct measurement {
    struct env_work work;
    struct agent_filler *owner; // not for the thread
    int64_t started;            // monotonic
    struct arena *arena;        // owns all texts and holders
    const char *work_dir;
    struct buf items;   // struct item
    struct map holders; // user and name -> struct holder
    struct map seen;    // the volumes and inodes that have been counted
    // The thread fills in the following members.
    struct statx disk;
    bool counts_files; // the disk lacks inodes more than bytes, so amounts are numbers of files
    uint64_t used;
};

struct agent_filler {
    struct agent_daemon *daemon;
    struct measurement *running, *last;
    int64_t next; // monotonic: the earliest start of a measurement
};

// ---- on the thread ----

static bool is_on_disk(const struct measurement *m, const struct statx *file)
{
    return file->stx_dev_major == m->disk.stx_dev_major &&
           file->stx_dev_minor == m->disk.stx_dev_minor;
}

// Each hard link of a file gets its share of the bytes.
static uint64_t amount_of(const struct measurement *m, const struct statx *file)
{
    if (m->counts_files)
        return 1;
    uint64_t links = S_ISDIR(file->stx_mode) || file->stx_nlink == 0 ? 1 : file->stx_nlink;
    return file->stx_blocks * BLOCK_SIZE / links;
}

static DIR *open_directory(int at, const char *name)
{
    int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *stream = fd >= 0 ? fdopendir(fd) : NULL;
    if (stream == NULL)
        fd_close_at(&fd);
    return stream;
}

static bool is_dots(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

// Follows no link, and enters no mount. So a volume does not count in its sandbox again.
static uint64_t measure_tree(const struct measurement *m, int at, const char *name, int depth)
{
    struct statx file;
    if (statx(at, name, LOOK_FLAGS | AT_SYMLINK_NOFOLLOW, LOOK_MASK, &file) < 0 ||
        !is_on_disk(m, &file) || (depth > 0 && (file.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0))
        return 0;
    uint64_t sum = amount_of(m, &file);
    DIR *stream = S_ISDIR(file.stx_mode) && depth < DEPTH_MAX ? open_directory(at, name) : NULL;
    if (stream == NULL)
        return sum;
    for (const struct dirent *entry; (entry = readdir(stream)) != NULL;)
        if (!is_dots(entry->d_name))
            sum += measure_tree(m, dirfd(stream), entry->d_name, depth + 1);
    closedir(stream);
    return sum;
}

static void add_amount(struct measurement *m, const struct item *item, const char *path,
                       uint64_t amount)
{
    struct holder *holder = item->holder;
    holder->amount += amount;
    if (amount <= holder->largest)
        return;
    holder->largest = amount;
    holder->path = arena_strdup(m->arena, path);
    holder->task = item->task;
}

// `fds` is /proc/PID/fd. A file under the work directory has been counted, unless it is deleted.
static void measure_open_file(struct measurement *m, const struct item *item, int fds,
                              const char *name)
{
    struct stat link;
    struct statx file;
    if (fstatat(fds, name, &link, AT_SYMLINK_NOFOLLOW) < 0 || (link.st_mode & S_IWUSR) == 0 ||
        statx(fds, name, LOOK_FLAGS, LOOK_MASK, &file) < 0)
        return;
    char path[PATH_MAX] = "", inode[TEXT_U64_SIZE + 1] = "";
    if (!S_ISREG(file.stx_mode) || !is_on_disk(m, &file) ||
        readlinkat(fds, name, path, sizeof(path) - 1) < 0)
        return;
    // A process with mounts of its own, as in an image, has other names for the sandbox's files.
    struct statx named;
    bool is_outside = !(text_starts_with(path, m->work_dir) && path[strlen(m->work_dir)] == '/') &&
                      statx(AT_FDCWD, path, LOOK_FLAGS, LOOK_MASK, &named) == 0 &&
                      is_on_disk(m, &named) && named.stx_ino == file.stx_ino;
    text_write_u64(inode, file.stx_ino);
    if ((is_outside || file.stx_nlink == 0) && map_put(&m->seen, inode, m) == NULL)
        add_amount(m, item, path, amount_of(m, &file));
}

static void measure_process(struct measurement *m, const struct item *item, long pid, int depth)
{
    AUTO_FREE char *fds = mem_printf("/proc/%ld/fd", pid);
    DIR *stream = open_directory(AT_FDCWD, fds);
    if (stream == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(stream)) != NULL;)
        if (!is_dots(entry->d_name))
            measure_open_file(m, item, dirfd(stream), entry->d_name);
    closedir(stream);
    AUTO_FREE char *path = mem_printf("/proc/%ld/task/%ld/children", pid, pid);
    AUTO_FREE char *children = NULL;
    size_t size;
    if (depth >= DEPTH_MAX || file_read(path, CHILDREN_SIZE_MAX, &children, &size, NULL) < 0)
        return;
    char *at = children;
    for (long child; (child = strtol(at, &at, 10)) > 0;)
        measure_process(m, item, child, depth + 1);
}

static void measure(struct env_work *work)
{
    struct measurement *m = CONTAINER_OF(work, struct measurement, work);
    struct statvfs fs;
    if (statvfs(m->work_dir, &fs) < 0 || fs.f_blocks == 0 ||
        statx(AT_FDCWD, m->work_dir, LOOK_FLAGS, LOOK_MASK, &m->disk) < 0)
        return;
    uint64_t blocks = fs.f_blocks - fs.f_bfree;
    uint64_t files = fs.f_files > fs.f_ffree ? fs.f_files - fs.f_ffree : 0;
    m->counts_files = files > 0 && (double)files / (double)fs.f_files >
                                       (double)blocks / (double)(blocks + fs.f_bavail + 1);
    m->used = m->counts_files ? files : blocks * fs.f_frsize;
    const struct item *items = (const struct item *)(const void *)m->items.data;
    for (size_t i = 0; i < m->items.size / sizeof(*items); i++) {
        const char *directory = items[i].directory;
        if (directory != NULL)
            add_amount(m, &items[i], directory, measure_tree(m, AT_FDCWD, directory, 0));
        else
            measure_process(m, &items[i], items[i].pid, 0);
    }
}

// ---- what is measured ----

static const char *find_variable(const Mesos__V1__TaskInfo *task, const char *name)
{
    const Mesos__V1__Environment *all = task->command != NULL ? task->command->environment : NULL;
    for (size_t i = 0; all != NULL && i < all->n_variables; i++)
        if (strcmp(all->variables[i]->name, name) == 0)
            return all->variables[i]->value;
    return NULL;
}

// Shortens a user's name for work, and replaces its spaces and quotes, lest it pass for our text.
static const char *confine(struct arena *arena, const char *name)
{
    size_t size = strlen(name);
    char *word = arena_strndup(arena, name,
                               size > NAME_SIZE_MAX ? utf8_whole_size(name, NAME_SIZE_MAX) : size);
    for (char *at = word; (at = strpbrk(at, " `\"")) != NULL;)
        *at = '_';
    return word;
}

// Returns "app /shop/web", for example. A task that mesos-marathon has not started is "framework
// X".
static const char *name_work(struct arena *arena, const struct agent_task *task)
{
    static const struct {
        const char *variable, *noun;
    } rows[] = {{"CHRONOS_JOB_NAME", "job"}, {"MESOS_JOB_ID", "job"}, {"MARATHON_APP_ID", "app"}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *value = find_variable(task->info, rows[i].variable);
        if (value != NULL)
            return arena_printf(arena, "%s %s", rows[i].noun, confine(arena, value));
    }
    return arena_printf(arena, "framework %s",
                        confine(arena, task->executor->framework->info->name));
}

static const struct agent_task *find_task(const struct agent_executor *e)
{
    const struct list *lists[] = {&e->launched, &e->queued, &e->terminated, &e->completed};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        if (!list_is_empty(lists[i]))
            return LIST_ENTRY(lists[i]->next, struct agent_task, link);
    return NULL;
}

bool agent_name_work(const struct agent_executor *e, struct arena *arena, const char **ret_work,
                     const char **ret_user)
{
    const struct agent_task *task = find_task(e);
    if (task == NULL)
        return false;
    *ret_work = name_work(arena, task);
    *ret_user = agent_task_user(task->info, e->info, e->framework->info);
    return true;
}

static void add_executor(struct measurement *m, const struct agent_executor *e)
{
    const struct agent_task *task = find_task(e);
    if (task == NULL)
        return;
    const char *name = name_work(m->arena, task);
    const char *user = agent_task_user(task->info, e->info, e->framework->info);
    AUTO_FREE char *key = mem_printf("%s\n%s", user, name);
    struct item item = {.holder = map_get(&m->holders, key),
                        .task = confine(m->arena, task->info->task_id->value),
                        .directory = arena_strdup(m->arena, e->directory)};
    if (item.holder == NULL) {
        item.holder = arena_zalloc(m->arena, sizeof(*item.holder));
        item.holder->name = name;
        item.holder->user = arena_strdup(m->arena, user);
        map_put(&m->holders, key, item.holder);
    }
    buf_append(&m->items, &item, sizeof(item));
    if (e->state == EXECUTOR_TERMINATED)
        return;
    AUTO_ARENA struct arena *scratch = arena_new(0, 0);
    struct container_volume *volumes = NULL;
    size_t count = agent_executor_volumes(e, scratch, &volumes);
    for (size_t i = 0; i < count; i++) {
        item.directory = arena_strdup(m->arena, volumes[i].source);
        if (map_put(&m->seen, item.directory, m) == NULL)
            buf_append(&m->items, &item, sizeof(item));
    }
    item.directory = NULL;
    item.pid = e->pid;
    if (item.pid > 0)
        buf_append(&m->items, &item, sizeof(item));
}

static void add_framework(struct measurement *m, struct agent_framework *f)
{
    MAP_FOREACH (&f->executors, entry)
        add_executor(m, entry->value);
    LIST_FOREACH (&f->completed_executors, struct agent_executor, link, e)
        add_executor(m, e);
}

// ---- on the loop ----

static struct measurement *measurement_free(struct measurement *m)
{
    if (m == NULL)
        return NULL;
    buf_free(&m->items);
    map_free(&m->holders);
    map_free(&m->seen);
    arena_free(m->arena);
    mem_free(m);
    return NULL;
}

static void on_dropped(struct env_work *work)
{
    measurement_free(CONTAINER_OF(work, struct measurement, work));
}

static void on_measured(struct env_work *work)
{
    struct measurement *m = CONTAINER_OF(work, struct measurement, work);
    struct agent_filler *f = m->owner;
    int64_t now = env_now(f->daemon->env).mono, pause = PAUSE_FACTOR * (now - m->started);
    f->next = now + (pause > PAUSE_MIN_NS ? pause : PAUSE_MIN_NS);
    measurement_free(f->last);
    f->last = TAKE_PTR(f->running);
    agent_troubles_look_soon(f->daemon);
}

static void start(struct agent_filler *f, struct instant now)
{
    struct agent *agent = f->daemon->agent;
    struct measurement *m = mem_zalloc(sizeof(*m));
    m->work = (struct env_work){.run = measure, .done = on_measured, .drop = on_dropped};
    m->owner = f;
    m->started = now.mono;
    m->arena = arena_new(0, 0);
    m->work_dir = arena_strdup(m->arena, f->daemon->work_dir);
    MAP_FOREACH (&agent->frameworks, entry)
        add_framework(m, entry->value);
    LIST_FOREACH (&agent->completed_frameworks, struct agent_framework, link, framework)
        add_framework(m, framework);
    f->running = m;
    env_work_start(f->daemon->env, ENV_POOL_PLACES, &m->work);
}

static char *tell_amount(const struct measurement *m, uint64_t amount)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB"};
    if (m->counts_files)
        return mem_printf("%" PRIu64 " files", amount);
    double number = (double)amount / 1024;
    size_t unit = 0;
    for (; number >= 1024 && unit + 1 < ARRAY_COUNT(units); unit++)
        number /= 1024;
    return mem_printf("%.1f %s", number, units[unit]);
}

static void raise_holders(const struct measurement *m, struct troubles *set, const char *host,
                          struct instant now)
{
    MAP_FOREACH (&m->holders, entry) {
        const struct holder *holder = entry->value;
        if (holder->amount == 0 || holder->amount < m->used / 100 * SHARE_MIN_PERCENT)
            continue;
        size_t larger = 0;
        MAP_FOREACH (&m->holders, other)
            larger += ((const struct holder *)other->value)->amount > holder->amount;
        if (larger >= NAMED_MAX)
            continue;
        AUTO_FREE char *key = mem_printf("%s %s", holder->user, holder->name);
        AUTO_FREE char *work = mem_printf("%s (task %s)", holder->name, holder->task);
        AUTO_FREE char *amount = tell_amount(m, holder->amount);
        const struct trouble trouble = {TROUBLE_AGENT_DISK_FILLED, host, key, holder->user,
                                        .values = {work, holder->user, amount, holder->path}};
        troubles_raise(set, &trouble, now);
    }
}

void agent_filler_judge(struct agent_filler *f, struct troubles *set, const char *host,
                        struct instant now)
{
    if (!troubles_is_shown(set, TROUBLE_DISK_NEARLY_FULL, host) &&
        !troubles_is_shown(set, TROUBLE_AGENT_DISK_FULL, host)) {
        f->last = measurement_free(f->last);
        return;
    }
    if (f->running == NULL && now.mono >= f->next)
        start(f, now);
    if (f->last != NULL)
        raise_holders(f->last, set, host, now);
}

struct agent_filler *agent_filler_new(struct agent_daemon *d)
{
    struct agent_filler *f = mem_zalloc(sizeof(*f));
    f->daemon = d;
    return f;
}

void agent_filler_free(struct agent_filler *f)
{
    if (f->running != NULL)
        env_work_forget(&f->running->work);
    measurement_free(f->last);
    mem_free(f);
}
