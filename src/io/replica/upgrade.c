// SPDX-License-Identifier: Apache-2.0
//
// A new leader migrates the state that it has loaded. From then on, a daemon of the previous
// release exits when it is elected, and so misreads nothing. In a group, that must not cost the
// fault tolerance. So a leader migrates only if a majority of the voters runs its release, and
// otherwise hands the lead over.

#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "replica/backup.h"
#include "replica/member/member.h"
#include "replica/places/place.h"
#include "replica/transfer.h"

struct upgrade {
    struct env_work work;
    struct replica *replica; // only for the loop
    const struct format *format;
    struct transfer_items state;
    const char *path;
    replica_migrated_fn *on_migrated;
    void *ctx;
    int result;
    struct migrated migrated;
    struct error err;
};

static bool is_majority_upgraded(const struct member *member)
{
    struct group_status status;
    size_t count = 0;
    member_status(member, &status);
    for (size_t i = 0; i < status.member_count; i++)
        count += status.members[i].role == GROUP_VOTER && status.members[i].is_reachable &&
                 !status.members[i].is_older;
    return count > status.voter_count / 2;
}

// Returns the directory for the copy. With ZooKeeper a daemon may have no work_dir, and then takes
// the directory in which its user keeps state.
static const char *find_folder(const struct replica_options *o, struct arena *arena)
{
    if (o->work_dir != NULL && o->work_dir[0] != '\0')
        return o->work_dir;
    bool is_service = backup_kind_of_name(o->file_name) == BACKUP_OF_SERVICE;
    const char *name = is_service ? "mesos-marathon" : "mesos";
    const char *chosen = getenv("XDG_STATE_HOME") ?: "", *home = getenv("HOME") ?: "";
    if (chosen[0] == '/')
        return arena_printf(arena, "%s/%s", chosen, name);
    if (geteuid() != 0 && home[0] == '/')
        return arena_printf(arena, "%s/.local/state/%s", home, name);
    return arena_printf(arena, "/var/lib/%s", name);
}

static void run_upgrade(struct env_work *work)
{
    struct upgrade *u = CONTAINER_OF(work, struct upgrade, work);
    u->result = store_migrate(u->format, u->path, u->state.items, u->state.count, u->state.arena,
                              &u->migrated, &u->err);
}

static void free_upgrade(struct env_work *work)
{
    struct upgrade *u = CONTAINER_OF(work, struct upgrade, work);
    transfer_items_free(&u->state);
    mem_free(u);
}

static void on_upgraded(struct env_work *work)
{
    struct upgrade *u = CONTAINER_OF(work, struct upgrade, work);
    const char *content = u->replica->options.content;
    u->replica->upgrade = NULL;
    if (u->migrated.copy != NULL)
        log_info("Migrating the %s to format %u. Its copy from before is %s", content,
                 u->format->newest, u->migrated.copy);
    u->on_migrated(u->ctx, u->result, &u->migrated, &u->err);
    free_upgrade(work);
}

void replica_migrate(struct replica *replica, const struct format *format,
                     const struct store_item *items, size_t count, replica_migrated_fn *on_migrated,
                     void *ctx)
{
    const struct replica_options *o = &replica->options;
    struct error err = {0};
    bool is_due = store_check_format(format, items, count, NULL) == STORE_NEEDS_MIGRATION;
    if (is_due && replica->member != NULL && !is_majority_upgraded(replica->member)) {
        log_info("Handing the lead over, since only a majority of this release migrates the %s",
                 o->content);
        replica_leave(replica, true);
        return;
    }
    if (!is_due || count == 0) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct migrated migrated = {0};
        on_migrated(ctx, store_migrate(format, NULL, items, count, arena, &migrated, &err),
                    &migrated, &err);
        return;
    }
    struct upgrade *u = mem_zalloc(sizeof(*u));
    *u = (struct upgrade){.work = {.run = run_upgrade, .done = on_upgraded, .drop = free_upgrade},
                          .replica = replica,
                          .format = format,
                          .on_migrated = on_migrated,
                          .ctx = ctx};
    transfer_items_copy(items, count, &u->state);
    u->path = arena_printf(u->state.arena, "%s/%s", find_folder(o, u->state.arena), o->file_name);
    replica->upgrade = &u->work;
    env_work_start(replica->env, ENV_POOL_FILES, &u->work);
}
