// SPDX-License-Identifier: Apache-2.0

#include "masterd/cluster_note.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "model/cluster_id.h"
#include "replica/zookeeper/zk.h"

enum { NOTE_SIZE_MAX = 64 * 1024 };

struct writing {
    struct env_work work;
    struct cluster_note *note;
    char *path, *text;
    struct error err;
};

struct cluster_note {
    struct env *env;
    char *path;
    char *tail; // what follows the id in the file: " SERVERS/PATH\n"
    char id[CLUSTER_ID_SIZE];
    bool is_missing;
    bool has_failed;         // the last write
    struct writing *writing; // NULL: none is under way
};

static void take_text(struct cluster_note *note, const char *text)
{
    const struct cluster_claim claim = cluster_claim_parse(text);
    if (cluster_id_is_valid(claim.id) && strcmp(text + strlen(claim.id), note->tail) == 0)
        memcpy(note->id, claim.id, sizeof(note->id));
    note->is_missing = false;
}

struct cluster_note *cluster_note_open(struct env *env, const char *work_dir, const char *zk)
{
    struct zk_url url;
    if (zk_url_parse(zk, &url, NULL) < 0)
        return NULL;
    struct cluster_note *note = mem_zalloc(sizeof(*note));
    note->env = env;
    note->path = mem_printf("%s/registry.zookeeper", work_dir);
    note->tail = mem_printf(" %s%s\n", url.servers, url.path);
    zk_url_free(&url);
    AUTO_FREE char *sign = mem_printf("%s/registry.db.in-zookeeper", work_dir), *text = NULL;
    size_t size;
    int r = file_read(note->path, NOTE_SIZE_MAX, &text, &size, NULL);
    if (r == 0)
        take_text(note, text);
    else if (r == -ENOENT && access(sign, F_OK) == 0)
        note->is_missing = true;
    else if (r == -ENOENT && path_make_directories(work_dir, 0755, NULL) == 0)
        (void)file_replace(note->path, "", 0, 0644, NULL); // a later write reports a failure
    return note;
}

struct cluster_note *cluster_note_free(struct cluster_note *note)
{
    if (note == NULL)
        return NULL;
    env_work_forget(note->writing != NULL ? &note->writing->work : NULL);
    mem_free(note->path);
    mem_free(note->tail);
    mem_free(note);
    return NULL;
}

const char *cluster_note_id(const struct cluster_note *note)
{
    return note != NULL ? note->id : "";
}

bool cluster_note_is_missing(const struct cluster_note *note)
{
    return note != NULL && note->is_missing;
}

static void run_writing(struct env_work *work)
{
    struct writing *w = CONTAINER_OF(work, struct writing, work);
    (void)file_replace(w->path, w->text, strlen(w->text), 0644, &w->err);
}

static void drop_writing(struct env_work *work)
{
    struct writing *w = CONTAINER_OF(work, struct writing, work);
    mem_free(w->path);
    mem_free(w->text);
    mem_free(w);
}

static void on_written(struct env_work *work)
{
    struct writing *w = CONTAINER_OF(work, struct writing, work);
    struct cluster_note *note = w->note;
    note->writing = NULL;
    if (w->err.code == 0)
        take_text(note, w->text);
    else if (!note->has_failed)
        log_warning("%s. If ZooKeeper loses its data, this master will not know its cluster's id",
                    w->err.text);
    note->has_failed = w->err.code != 0;
    drop_writing(work);
}

void cluster_note_write(struct cluster_note *note, const char *id)
{
    if (note->writing != NULL || strcmp(note->id, id) == 0)
        return;
    struct writing *w = note->writing = mem_zalloc(sizeof(*w));
    w->work = (struct env_work){.run = run_writing, .done = on_written, .drop = drop_writing};
    w->note = note;
    w->path = mem_strdup(note->path);
    w->text = mem_printf("%s%s", id, note->tail);
    env_work_start(note->env, ENV_POOL_FILES, &w->work);
}
