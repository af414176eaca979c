// SPDX-License-Identifier: Apache-2.0
//
// The part of a move that concerns the files in work_dir. A process that keeps its data in
// ZooKeeper leaves a note there, so that a later start in a group knows of that data.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "replica/backup.h"
#include "replica/member/member_internal.h"
#include "replica/places/place.h"
#include "replica/transfer.h"
#include "store/backend.h"
#include "store/sqlite_file.h"

#define NOTE_END ".in-zookeeper"

// Leaves room for one more item.
void transfer_items_copy(const struct store_item *items, size_t count,
                         struct transfer_items *ret_items)
{
    struct arena *arena = arena_new(0, 0);
    struct store_item *copy = arena_calloc(arena, count + 1, sizeof(*copy));
    for (size_t i = 0; i < count; i++) {
        const void *value =
            items[i].size > 0 ? arena_dup(arena, items[i].value, items[i].size) : "";
        copy[i] = (struct store_item){arena_strdup(arena, items[i].key), value, items[i].size};
    }
    *ret_items = (struct transfer_items){arena, copy, count};
}

void transfer_items_free(struct transfer_items *items)
{
    arena_free(items->arena);
    *items = (struct transfer_items){0};
}

// ---- reading ----

struct reading {
    struct transfer_items items;
    int result;
    struct error *err;
};

static void on_read(void *ctx, int result, const struct store_item *items, size_t count,
                    const struct error *err)
{
    struct reading *reading = ctx;
    if (result < 0)
        reading->result = error_set(reading->err, result, "%s", err->text);
    else
        transfer_items_copy(items, count, &reading->items);
}

static void on_unpacked(void *ctx, int result, const struct group_item *items, size_t count,
                        const struct error *err)
{
    AUTO_FREE struct store_item *copy = member_items_for_store(items, count);
    on_read(ctx, result, copy, count, err);
}

static int read_store(const char *path, struct transfer_items *ret_items, struct error *err)
{
    struct reading reading = {.err = err};
    struct store *store;
    int r = store_sqlite_open(path, &store, err);
    if (r != 0)
        return r;
    store_load(store, on_read, &reading);
    while (store_is_pending(store))
        store_flush(store);
    store_free(store);
    *ret_items = reading.items;
    return reading.result;
}

// Leaves `ret_items` without an arena if the member has never joined a group.
static int read_member(const char *path, struct transfer_items *ret_items, struct error *err)
{
    struct reading reading = {.err = err};
    struct transfer_items log = {0};
    int r = read_store(path, &log, err);
    AUTO_FREE struct group_item *disk = member_items_for_group(log.items, log.count);
    if (r == 0 && (r = group_unpack(disk, log.count, on_unpacked, &reading, err)) == -ENOENT)
        r = 0;
    transfer_items_free(&log);
    *ret_items = reading.items;
    return r != 0 ? r : reading.result;
}

// ---- setting aside ----

static int set_aside(const char *directory, const char *name, struct error *err)
{
    static const char *const ends[] = {"-shm", "-wal", ""};
    AUTO_CLOSE int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open %s", directory);
    AUTO_FREE char *path = mem_printf("%s/%s", directory, name);
    if (access(path, F_OK) != 0)
        return 0;
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        AUTO_FREE char *from = mem_printf("%s%s", path, ends[i]);
        AUTO_FREE char *to = mem_printf("%s.old%s", path, ends[i]);
        unlink(to); // an older copy's log must not stay beside this one
        if (rename(from, to) != 0 && errno != ENOENT)
            return error_errno(err, -errno, "Failed to rename %s", from);
    }
    return fsync(fd) == 0 ? 0 : error_errno(err, -errno, "Failed to sync %s", directory);
}

struct renaming {
    struct env_work work;
    char *directory;
    const char *name;
    struct error err;
};

static void run_renaming(struct env_work *work)
{
    struct renaming *r = CONTAINER_OF(work, struct renaming, work);
    set_aside(r->directory, r->name, &r->err);
}

static void drop_renaming(struct env_work *work)
{
    struct renaming *r = CONTAINER_OF(work, struct renaming, work);
    mem_free(r->directory);
    mem_free(r);
}

static void on_renamed(struct env_work *work)
{
    struct renaming *r = CONTAINER_OF(work, struct renaming, work);
    if (r->err.code != 0)
        log_error("%s. That file is stale: delete it", r->err.text);
    drop_renaming(work);
}

void transfer_set_aside_later(struct env *env, const struct replica_options *options,
                              const char *name)
{
    struct renaming *r = mem_zalloc(sizeof(*r));
    r->work = (struct env_work){.run = run_renaming, .done = on_renamed, .drop = drop_renaming};
    r->directory = mem_strdup(options->work_dir);
    r->name = name;
    env_work_start(env, ENV_POOL_FILES, &r->work);
}

// ---- before a place is opened ----

struct paths {
    const char *file, *log, *note;
};

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static int check_log(const struct replica_options *o, const char *path, struct error *err)
{
    struct error why;
    if (sqlite_file_check_size(path, &why) == 0)
        return 0;
    error_set(err, -EBADMSG, "%s is refused: %s", path, why.text);
    if (o->members != NULL)
        member_name_way_out(path, err);
    else
        error_set(err, -EBADMSG, "%s is refused: %s. Restore a backup, or remove the file", path,
                  why.text);
    return -EBADMSG;
}

static int prepare_group(const struct replica_options *o, const struct paths *paths,
                         struct transfer_items *ret_items, struct error *err)
{
    if (exists(paths->note) && exists(paths->file))
        return error_set(err, -EEXIST,
                         "The %s was last kept in ZooKeeper, as %s says, but there is also %s. "
                         "Delete the one that does not count",
                         o->content, paths->note, paths->file);
    if (exists(paths->note) && o->zk == NULL) {
        // A member that has got the data no longer needs ZooKeeper.
        struct transfer_items state = {0};
        int r = exists(paths->log) ? read_member(paths->log, &state, err) : 0;
        bool has_data = state.count > 0;
        transfer_items_free(&state);
        if (r == 0 && !has_data)
            return error_set(err, -EEXIST,
                             "The %s is in ZooKeeper, and the group would begin without it. Keep "
                             "--zk beside --%s until the group has taken it over. To do without "
                             "it, delete %s",
                             o->content, o->members_flag, paths->note);
        unlink(paths->note);
    }
    int r = transfer_read_backup(o, paths->file, ret_items, err);
    // A new member may join another cluster than the one that last ran in this folder.
    AUTO_FREE char *cluster_note = backup_note_path(o->work_dir, o->file_name);
    if (r == 0 && !exists(paths->log))
        unlink(cluster_note);
    if (r != 0 || ret_items->arena != NULL || !exists(paths->file))
        return r;
    r = read_store(paths->file, ret_items, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to read the %s for the group", o->content);
    r = transfer_check_kind(o, ret_items->items, ret_items->count, err);
    return r < 0 ? transfer_refuse_file(o, err) : 0;
}

// A backup becomes an ordinary file in one step, so that it counts as a restore exactly once.
static int prepare_alone(const struct replica_options *o, const struct paths *paths,
                         struct error *err)
{
    struct transfer_items state = {0};
    AUTO_FREE void *data = NULL;
    size_t size = 0;
    int r = transfer_read_backup(o, paths->file, &state, err);
    if (r != 0 || state.arena == NULL)
        return r;
    r = sqlite_pack(&(struct store_batch){.items = state.items, .count = state.count}, &data, &size,
                    err);
    transfer_items_free(&state);
    return r != 0 ? r : file_replace(paths->file, data, size, 0600, err);
}

static int write_file(const struct replica_options *o, const struct paths *paths,
                      const struct transfer_items *state, struct error *err)
{
    const struct store_batch batch = {.items = state->items, .count = state->count};
    AUTO_FREE void *data = NULL;
    size_t size = 0;
    int r = sqlite_pack(&batch, &data, &size, err);
    if (r == 0)
        r = set_aside(o->work_dir, o->file_name, err);
    if (r == 0)
        r = file_replace(paths->file, data, size, 0600, err);
    if (r == 0)
        r = set_aside(o->work_dir, o->log_name, err);
    if (r == 0)
        log_info("Moved the %s out of the group into %s: %zu entries", o->content, paths->file,
                 state->count);
    return r;
}

static int leave_group(const struct replica_options *o, const struct paths *paths,
                       struct transfer_items *ret_items, struct error *err)
{
    struct transfer_items state = {0};
    int r = read_member(paths->log, &state, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to read %s", paths->log);
    if (state.arena == NULL)
        return set_aside(o->work_dir, o->log_name, err);
    if (!o->leaves_group) {
        r = error_set(err, -EEXIST,
                      "The %s is kept by a group, and %s is a member's copy. Start with --%s. To "
                      "move the %s out of the group, stop all members and start with --leave_group",
                      o->content, paths->log, o->members_flag, o->content);
    } else if (o->zk == NULL) {
        r = write_file(o, paths, &state, err);
        if (r == 0)
            unlink(paths->note);
    } else {
        *ret_items = state;
        return 0;
    }
    transfer_items_free(&state);
    return r;
}

uint64_t transfer_read_left_group(const struct replica_options *o)
{
    AUTO_FREE char *path = mem_printf("%s/%s.old", o->work_dir, o->log_name);
    struct transfer_items log = {0};
    struct error err;
    if (!exists(path) || read_store(path, &log, &err) != 0)
        return 0;
    AUTO_FREE struct group_item *disk = member_items_for_group(log.items, log.count);
    uint64_t id = group_read_id(disk, log.count);
    transfer_items_free(&log);
    return id;
}

// A work_dir is not needed with ZooKeeper, so one that cannot be written is no error.
static void leave_note(const struct replica_options *o, const char *path)
{
    static const char text[] = "The data is in the ZooKeeper that --zk names.\n";
    if (!exists(path) && path_make_directories(o->work_dir, 0755, NULL) == 0)
        (void)file_replace(path, text, strlen(text), 0644, NULL);
}

int transfer_prepare(const struct replica_options *o, struct transfer_items *ret_items,
                     struct error *err)
{
    *ret_items = (struct transfer_items){0};
    if (o->members != NULL && o->leaves_group)
        return error_set(err, -EINVAL, "--leave_group and --%s exclude each other",
                         o->members_flag);
    if (!place_of(o)->has_transfers || o->work_dir == NULL || o->work_dir[0] == '\0')
        return o->leaves_group ? error_set(err, -EINVAL,
                                           "--leave_group needs the member's --work_dir, and a "
                                           "durable place for the %s",
                                           o->content)
                               : 0;
    AUTO_ARENA struct arena *arena = arena_new(1024, 0);
    const struct paths paths = {
        .file = arena_printf(arena, "%s/%s", o->work_dir, o->file_name),
        .log = arena_printf(arena, "%s/%s", o->work_dir, o->log_name),
        .note = arena_printf(arena, "%s/%s" NOTE_END, o->work_dir, o->file_name),
    };
    int r = check_log(o, paths.log, err);
    if (r != 0)
        return r;
    if (o->members != NULL)
        return prepare_group(o, &paths, ret_items, err);
    r = exists(paths.log) ? leave_group(o, &paths, ret_items, err) : 0;
    if (r != 0)
        return r;
    if (o->zk != NULL)
        leave_note(o, paths.note);
    else if (exists(paths.note))
        log_warning("The %s was last kept in ZooKeeper, and without --zk this daemon does not use "
                    "it. If that is meant, delete %s",
                    o->content, paths.note);
    return o->zk == NULL ? prepare_alone(o, &paths, err) : 0;
}
