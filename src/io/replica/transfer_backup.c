// SPDX-License-Identifier: Apache-2.0
//
// What a daemon does with the file that it finds in its work_dir, which may be a backup. It refuses
// a file that is not whole or not its own. It takes out of a backup what would end newer tasks,
// and the tokens, which may have been used or withdrawn since.

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/access.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "replica/backup.h"
#include "replica/transfer.h"

// ---- what a restore changes ----

// An empty Deactivation (proto/registry.proto) keeps the agent from offers, and kills nothing.
static size_t disarm_registry(struct store_item *items, size_t count)
{
    size_t kept = 0, orders = 0, tokens = 0;
    for (size_t i = 0; i < count; i++) {
        struct store_item item = items[i];
        if (text_starts_with(item.key, "orders/")) {
            orders++;
            continue;
        }
        if (text_starts_with(item.key, ACCESS_TOKEN_PREFIX)) {
            tokens++;
            continue;
        }
        if (text_starts_with(item.key, "machines/")) {
            log_warning("The machine %s was down in the backup. It is not taken down again, since "
                        "it may have tasks by now",
                        item.key + strlen("machines/"));
            continue;
        }
        if (text_starts_with(item.key, "drains/") && item.size > 0) {
            log_warning("Agent %s was drained in the backup. It is only deactivated, since it may "
                        "have tasks by now",
                        item.key + strlen("drains/"));
            item.size = 0;
        }
        items[kept++] = item;
    }
    if (orders > 0)
        log_warning(
            "%zu kills and teardowns waited for their agents in the backup. They are dropped",
            orders);
    if (tokens > 0)
        log_warning("The backup has %zu tokens. They are dropped, since they may have been used or "
                    "withdrawn by now",
                    tokens);
    return kept;
}

// The services core reads this key (src/core/marathon/recovery/age.c).
static void mark_service(struct transfer_items *state, int64_t taken_at)
{
    struct store_item *items = arena_calloc(state->arena, state->count + 1, sizeof(*items));
    size_t count = 0;
    for (size_t i = 0; i < state->count; i++)
        if (strcmp(state->items[i].key, "backup") != 0)
            items[count++] = state->items[i];
    const char *value = arena_printf(state->arena, "{\"at\":%lld}", (long long)taken_at);
    items[count++] = (struct store_item){"backup", value, strlen(value)};
    state->items = items;
    state->count = count;
}

// ---- checks ----

static int check_backup(const struct replica_options *o, const struct backup *backup,
                        struct error *err)
{
    const struct cluster_claim own = backup_read_note(o->work_dir, o->file_name);
    AUTO_FREE char *note = backup_note_path(o->work_dir, o->file_name);
    int r = transfer_check_kind(o, backup->content.items, backup->content.count, err);
    if (r == 0 && backup_is_foreign(backup, &own))
        r = error_set(err, -EBADMSG,
                      "it is a backup of the cluster %s, and this is %s, as long as %s exists",
                      backup->cluster.id, own.id, note);
    return r;
}

int transfer_check_kind(const struct replica_options *o, const struct store_item *items,
                        size_t count, struct error *err)
{
    enum backup_kind found = backup_kind_of_items(items, count);
    return found == BACKUP_OF_NOTHING_KNOWN
               ? 0
               : backup_check_kind(found, backup_kind_of_name(o->file_name), err);
}

static int read_backup(const struct replica_options *o, const char *path,
                       struct transfer_items *ret_items, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    uint8_t header[SEAL_HEADER_SIZE] = {0};
    struct stat file, log;
    struct backup backup;
    if (fd < 0 || fstat(fd, &file) != 0 || !S_ISREG(file.st_mode) ||
        read(fd, header, sizeof(header)) < 0)
        return 0; // the store says why, or makes the file
    if (access(arena_printf(arena, "%s-journal", path), F_OK) == 0)
        return 0; // a first start was interrupted, which SQLite undoes
    size_t size = (size_t)file.st_size;
    bool has_log = stat(arena_printf(arena, "%s-wal", path), &log) == 0 && log.st_size > 0;
    if (!seal_is_possible(header, size)) // a crash may leave the last pages only in the log
        return has_log && size >= SEAL_HEADER_SIZE ? 0 : seal_check_size(header, size, err);
    int r = backup_read_file(path, arena, &backup, err);
    if (r != 0 || backup.content.taken_at == 0)
        return r;
    if (has_log)
        return error_set(err, -EBADMSG,
                         "it is a backup, and %s-wal is left from the file before it", path);
    r = check_backup(o, &backup, err);
    if (r != 0)
        return r;
    *ret_items =
        (struct transfer_items){TAKE_PTR(arena), backup.content.items, backup.content.count};
    log_info("%s is a backup with %zu entries", path, ret_items->count);
    if (backup_kind_of_name(o->file_name) == BACKUP_OF_SERVICE)
        mark_service(ret_items, backup.content.taken_at);
    else
        ret_items->count = disarm_registry(ret_items->items, ret_items->count);
    return 0;
}

int transfer_refuse_file(const struct replica_options *o, struct error *err)
{
    AUTO_FREE char *why = mem_strdup(err->text);
    return error_set(
        err, -EBADMSG,
        "%s/%s is refused: %s. Restore a backup with `mesos group restore`, or remove the "
        "file to begin without a %s",
        o->work_dir, o->file_name, why, o->content);
}

int transfer_read_backup(const struct replica_options *o, const char *path,
                         struct transfer_items *ret_items, struct error *err)
{
    return read_backup(o, path, ret_items, err) != 0 ? transfer_refuse_file(o, err) : 0;
}

// ---- the note of the cluster ----

struct noting {
    struct env_work work;
    char *path, *text;
};

// Writes the note if it has changed. A failure is ignored, since it only disables a check.
static void write_note(struct env_work *work)
{
    struct noting *n = CONTAINER_OF(work, struct noting, work);
    AUTO_FREE char *former = NULL;
    size_t size;
    if (file_read(n->path, CLUSTER_CLAIM_SIZE, &former, &size, NULL) != 0 ||
        strcmp(former, n->text) != 0)
        (void)file_replace(n->path, n->text, strlen(n->text), 0644, NULL);
}

static void free_noting(struct env_work *work)
{
    struct noting *n = CONTAINER_OF(work, struct noting, work);
    mem_free(n->path);
    mem_free(n->text);
    mem_free(n);
}

void transfer_note_cluster_later(struct env *env, const struct replica_options *o,
                                 const char *claim)
{
    struct noting *n = mem_zalloc(sizeof(*n));
    n->work = (struct env_work){.run = write_note, .done = free_noting, .drop = free_noting};
    n->path = backup_note_path(o->work_dir, o->file_name);
    n->text = mem_printf("%s\n", claim);
    env_work_start(env, ENV_POOL_FILES, &n->work);
}
