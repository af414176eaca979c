// SPDX-License-Identifier: Apache-2.0
//
// Keeps the records of persistent volumes (container/volume_record.h) in step with the agent's
// resources. It runs on a thread, at the start and after each operation. No launch waits for it: a
// volume without a record has the state that its labels and its content imply.

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agentd/volumes/volumes.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/user.h"
#include "container/volume_staging.h"

enum { RECORD_SIZE_MAX = 64 * 1024 };

struct record {
    struct volume_place place;
    const char *text;  // of volume.json
    const char *owner; // of a named volume, or NULL
    uint32_t first_id; // of the owner's range, or 0
    bool is_named;
    bool has_failed;
};

struct recording {
    struct env_work work;
    struct agent_daemon *daemon; // not for the thread
    struct arena *arena;
    struct record *records;
    size_t count;
};

struct volume_place records_place(const struct agent_daemon *d, const struct agent_volume *volume,
                                  struct arena *arena)
{
    return (struct volume_place){arena_strdup(arena, d->work_dir),
                                 arena_strdup(arena, volume->path), volume->is_mount,
                                 volume->is_copy};
}

// ---- on a thread ----

// Gives a volume to its owner. If the node does not know the user yet, her first launch does so.
static int give_to_owner(const struct record *record, struct error *err)
{
    const char *path = record->place.path;
    struct stat there;
    if (geteuid() != 0 || record->owner == NULL || stat(path, &there) < 0 || there.st_uid != 0)
        return 0;
    struct user *user = user_lookup.find(record->owner, record->first_id, err);
    int r = 0;
    if (user != NULL && (chown(path, user->uid, user->gid) < 0 ||
                         (record->place.is_mount && chmod(path, 0700) < 0)))
        r = error_errno(err, -errno, "Failed to change the owner of '%s'", path);
    user_free(user);
    return r;
}

static int write_record(const struct record *record, struct error *err)
{
    const struct volume_place *place = &record->place;
    AUTO_FREE char *directory = volume_record_path(place);
    AUTO_FREE char *file = mem_printf("%s/volume.json", directory);
    AUTO_FREE char *former = NULL;
    AUTO_CLOSE int fd = -1;
    enum volume_state state;
    int r = volume_check_disk(place, err);
    if (r < 0)
        return r;
    if (place->is_mount)
        (void)setxattr(place->path, VOLUME_ATTRIBUTE, "1", 1, XATTR_CREATE);
    bool is_new = file_read(file, RECORD_SIZE_MAX, &former, NULL, NULL) == -ENOENT;
    if (is_new && record->is_named && (r = volume_make_directory(place, err)) < 0)
        return r;
    if (access(place->path, F_OK) < 0)
        return error_errno(err, -errno, "Failed to look at it");
    if ((is_new && (r = give_to_owner(record, err)) < 0) ||
        (r = volume_read_state(place, &state, err)) < 0 ||
        (r = volume_record_open(place, &fd, err)) < 0)
        return r;
    // This never replaces a state, which may have changed meanwhile.
    if (symlinkat(volume_state_name(state), fd, "state") < 0 && errno != EEXIST)
        return error_errno(err, -errno, "Failed to write in '%s'", directory);
    volume_staging_sweep(place);
    return text_is_equal(former, record->text)
               ? 0
               : file_replace(file, record->text, strlen(record->text), 0600, err);
}

static void write_records(struct env_work *work)
{
    struct recording *recording = CONTAINER_OF(work, struct recording, work);
    for (size_t i = 0; i < recording->count; i++) {
        struct record *record = &recording->records[i];
        struct error err;
        int r = write_record(record, &err);
        record->has_failed = r < 0;
        if (r < 0 && r != -ENODEV) // disks.c reports a disk that is away
            log_warning("Failed to write the record of the volume at '%s': %s", record->place.path,
                        err.text);
    }
}

// ---- on the loop ----

static void recording_free(struct env_work *work)
{
    struct recording *recording = CONTAINER_OF(work, struct recording, work);
    arena_free(recording->arena);
    mem_free(recording);
}

static void on_written(struct env_work *work)
{
    const struct recording *recording = CONTAINER_OF(work, struct recording, work);
    struct agent_daemon *d = recording->daemon;
    for (size_t i = 0; i < recording->count; i++)
        if (recording->records[i].has_failed) // the next operation tries again
            mem_free(map_remove(&d->contents->records, recording->records[i].place.path));
    d->contents->recording = NULL;
    recording_free(work);
    if (d->contents->records_are_stale)
        agent_contents_record(d);
}

static void describe(const struct agent_volume *volume, struct buf *out)
{
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    json_key_string(&w, "id", volume->id);
    json_key_string(&w, "name", volume->name);
    json_key_string(&w, "user", volume->user);
    json_key_double(&w, "size", volume->size_mb);
    json_key_string(&w, "path", volume->path);
    json_object_close(&w);
    buf_putc(out, '\n');
}

void agent_contents_record(struct agent_daemon *d)
{
    struct agent_contents *contents = d->contents;
    contents->records_are_stale = contents->recording != NULL;
    if (contents->records_are_stale || !d->agent->has_volumes)
        return;
    struct recording *recording = mem_zalloc(sizeof(*recording));
    struct arena *arena = recording->arena = arena_new(0, 0);
    recording->work =
        (struct env_work){.run = write_records, .done = on_written, .drop = recording_free};
    recording->daemon = d;
    struct agent_volume *volumes;
    size_t count = agent_list_volumes(d->agent, NULL, arena, &volumes);
    recording->records = arena_calloc(arena, count + 1, sizeof(recording->records[0]));
    for (const struct agent_volume *volume = volumes; volume < volumes + count; volume++) {
        AUTO_BUF struct buf text = BUF_INIT;
        describe(volume, &text);
        if (text_is_equal(map_get(&contents->records, volume->path), text.data))
            continue;
        mem_free(map_put(&contents->records, volume->path, mem_strdup(text.data)));
        recording->records[recording->count++] = (struct record){
            .place = records_place(d, volume, arena),
            .text = arena_strdup(arena, text.data),
            .owner = volume->name != NULL ? volume->user : NULL,
            .first_id = agent_find_first_id(d->agent, volume->user),
            .is_named = volume->name != NULL,
        };
    }
    contents->recording = &recording->work;
    env_work_start(d->env, ENV_POOL_PLACES, &recording->work);
}
