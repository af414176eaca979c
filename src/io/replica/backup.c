// SPDX-License-Identifier: Apache-2.0

#include "replica/backup.h"

#include <errno.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "store/migrate.h"

#define FILE_SIZE_MAX ((size_t)2000 * 1000 * 1000) // SQLite allocates no more in one piece

// ---- kinds ----

static const struct {
    const char *key; // or its beginning, with a slash
    enum backup_kind kind;
} marks[] = {
    {"meta", BACKUP_OF_MEMBER},         {FORMAT_KEY, BACKUP_OF_SERVICE},
    {"package_key", BACKUP_OF_SERVICE}, {"capabilities/", BACKUP_OF_REGISTRY},
    {"agents/", BACKUP_OF_REGISTRY},    {"unreachable/", BACKUP_OF_REGISTRY},
    {"gone/", BACKUP_OF_REGISTRY},      {"weights/", BACKUP_OF_REGISTRY},
    {"quotas/", BACKUP_OF_REGISTRY},    {"maintenance/", BACKUP_OF_REGISTRY},
    {"mesos/", BACKUP_OF_REGISTRY},     {REGISTRY_FORMAT_KEY, BACKUP_OF_REGISTRY},
};

enum backup_kind backup_kind_of_items(const struct store_item *items, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < ARRAY_COUNT(marks); k++) {
            const char *key = marks[k].key;
            if (text_ends_with(key, "/") ? text_starts_with(items[i].key, key)
                                         : strcmp(items[i].key, key) == 0)
                return marks[k].kind;
        }
    }
    return BACKUP_OF_NOTHING_KNOWN;
}

enum backup_kind backup_kind_of_name(const char *file_name)
{
    return strcmp(file_name, "marathon.db") == 0 ? BACKUP_OF_SERVICE : BACKUP_OF_REGISTRY;
}

const char *backup_kind_text(enum backup_kind kind)
{
    static const char *const texts[] = {
        [BACKUP_OF_REGISTRY] = "the masters' registry",
        [BACKUP_OF_SERVICE] = "the state of mesos-marathon",
        [BACKUP_OF_MEMBER] = "the log of a group's member",
        [BACKUP_OF_NOTHING_KNOWN] = "records of an unknown kind",
    };
    return texts[kind];
}

int backup_check_kind(enum backup_kind found, enum backup_kind wanted, struct error *err)
{
    if (found == wanted)
        return 0;
    return error_set(err, -EBADMSG, "it holds %s, not %s", backup_kind_text(found),
                     backup_kind_text(wanted));
}

int backup_check_format(const struct backup *backup, struct error *err)
{
    static const struct format registry = {.key = REGISTRY_FORMAT_KEY, .newest = REGISTRY_FORMAT},
                               service = {.key = FORMAT_KEY, .newest = SERVICE_FORMAT};
    return store_check_format(backup->kind == BACKUP_OF_SERVICE ? &service : &registry,
                              backup->content.items, backup->content.count, err);
}

// ---- reading ----

const struct store_item *backup_find(const struct backup *backup, const char *key)
{
    for (size_t i = 0; i < backup->content.count; i++)
        if (strcmp(backup->content.items[i].key, key) == 0)
            return &backup->content.items[i];
    return NULL;
}

const char *backup_cluster_key(enum backup_kind kind)
{
    return kind == BACKUP_OF_SERVICE ? "cluster" : CLUSTER_KEY;
}

struct cluster_claim backup_read_cluster(enum backup_kind kind, const void *value, size_t size)
{
    struct cluster_claim claim = {0};
    if (kind == BACKUP_OF_SERVICE) {
        AUTO_FREE char *text = mem_strndup(value, size);
        return cluster_claim_parse(text);
    }
    cluster_entry_decode(value, size, &claim, NULL);
    return claim;
}

int backup_read(const void *data, size_t size, struct arena *arena, struct backup *ret_backup,
                struct error *err)
{
    struct backup backup = {0};
    int r = seal_read(data, size, arena, &backup.content, err);
    if (r != 0)
        return r;
    // Only a registry can be empty.
    backup.kind = backup.content.count == 0
                      ? BACKUP_OF_REGISTRY
                      : backup_kind_of_items(backup.content.items, backup.content.count);
    const struct store_item *item = backup_find(&backup, backup_cluster_key(backup.kind));
    if (item != NULL)
        backup.cluster = backup_read_cluster(backup.kind, item->value, item->size);
    *ret_backup = backup;
    return 0;
}

int backup_read_file(const char *path, struct arena *arena, struct backup *ret_backup,
                     struct error *err)
{
    AUTO_FREE char *data = NULL;
    size_t size;
    int r = file_read(path, FILE_SIZE_MAX, &data, &size, err);
    return r != 0 ? r : backup_read(data, size, arena, ret_backup, err);
}

bool backup_is_foreign(const struct backup *backup, const struct cluster_claim *own)
{
    if (backup->cluster.id[0] == '\0' || own->id[0] == '\0')
        return false;
    return cluster_is_foreign(backup->cluster.id, own) &&
           cluster_is_foreign(own->id, &backup->cluster);
}

// ---- the note ----

char *backup_note_path(const char *work_dir, const char *file_name)
{
    return mem_printf("%s/%.*s.cluster", work_dir, (int)strcspn(file_name, "."), file_name);
}

struct cluster_claim backup_read_note(const char *work_dir, const char *file_name)
{
    AUTO_FREE char *path = backup_note_path(work_dir, file_name), *text = NULL;
    size_t size;
    if (file_read(path, CLUSTER_CLAIM_SIZE, &text, &size, NULL) != 0)
        return (struct cluster_claim){0};
    text[strcspn(text, "\n")] = '\0';
    return cluster_claim_parse(text);
}
