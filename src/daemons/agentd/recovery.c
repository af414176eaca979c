// SPDX-License-Identifier: Apache-2.0
//
// Opens the agent's checkpoints, a store in <work_dir>/meta/agent.db, at the start. The records go
// to the core, and the containers that they name go to the containerizer. After that a thread does
// the writing (effects.c).

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/migrations.h"
#include "agent/shortage.h"
#include "agentd/daemon.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/uuid.h"
#include "container/parts.h"
#include "container/run_file.h"
#include "env/thread.h"
#include "membership/membership.h"
#include "store/migrate.h"
#include "store/sqlite_file.h"
#include "store/store_threaded.h"

static char *store_path(const struct agent_daemon *d)
{
    return mem_printf("%s/meta/agent.db", d->work_dir);
}

struct loaded {
    struct agent_daemon *daemon;
    bool is_rebooted;
    bool is_unreadable; // the store itself could not be read
    bool names_remedy;  // `err` does, so no other advice follows
    int result;
    struct error err;
};

// An operator creates this file to make the next start forget the agent's id.
static char *new_agent_path(const struct agent_daemon *d)
{
    return mem_printf("%s/meta/new_agent", d->work_dir);
}

// ---- the mark of an orderly stop, which holds the boot id ----

enum { STOP_MARK_PATIENCE_S = 3 }; // a stop does not wait longer for a disk that hangs

static char *stop_mark_path(const char *work_dir)
{
    return mem_printf("%s/meta/stopped", work_dir);
}

static int sync_in_meta(const char *work_dir, const char *name, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/meta/%s", work_dir, name);
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) < 0)
        return error_errno(err, -errno, "Failed to sync '%s'", path);
    return 0;
}

// Returns NULL without a mark.
static char *read_stop_mark(const struct agent_daemon *d)
{
    AUTO_FREE char *path = stop_mark_path(d->work_dir);
    char *boot_id;
    return file_read(path, 128, &boot_id, NULL, NULL) < 0 ? NULL : boot_id;
}

// No task may start while a power cut could bring the mark back.
static int remove_stop_mark(const struct agent_daemon *d, struct error *err)
{
    AUTO_FREE char *path = stop_mark_path(d->work_dir);
    if (unlink(path) < 0)
        return errno == ENOENT ? 0 : error_errno(err, -errno, "Failed to remove '%s'", path);
    return sync_in_meta(d->work_dir, ".", err);
}

// Its thread may outlive the daemon, so it has copies.
struct stop_mark {
    char *work_dir, *boot_id;
    bool is_idle; // the volumes are this agent's, and no task is left that could write to them
    int result;
    struct error err;
};

static void *write_stop_mark(void *ctx)
{
    struct stop_mark *mark = ctx;
    AUTO_FREE char *path = stop_mark_path(mark->work_dir);
    // Only the log has unsynced commits, and SQLite holds no lock on it that a close would drop.
    mark->result = sync_in_meta(mark->work_dir, "agent.db-wal", &mark->err);
    if (mark->result == 0)
        mark->result = file_replace(path, mark->boot_id, strlen(mark->boot_id), 0600, &mark->err);
    AUTO_FREE char *idle_path = mem_printf("%s/meta/" AGENT_IDLE_MARK, mark->work_dir);
    if (mark->result == 0 && mark->is_idle)
        mark->result = file_replace(idle_path, "", 0, 0600, &mark->err);
    return NULL;
}

void agent_recovery_note_stop(struct agent_daemon *d)
{
    if (!agent_effects_are_done(d)) {
        log_warning("A reboot may count as a power cut: the work directory's disk hangs");
        return;
    }
    if (env_now(d->env).mono < d->agent->rebooted_until)
        return; // the master may not have heard of the last power cut
    struct stop_mark *mark = mem_zalloc(sizeof(*mark));
    mark->work_dir = mem_strdup(d->work_dir);
    mark->boot_id = mem_strdup(d->agent->options.boot_id);
    mark->is_idle = d->agent->containers.count == 0 && !d->agent->has_moved;
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += STOP_MARK_PATIENCE_S;
    pthread_t thread;
    if (env_thread_new(&thread, write_stop_mark, mark) != 0) {
        mark->result = error_set(&mark->err, -EAGAIN, "no thread could be started");
    } else if (pthread_clockjoin_np(thread, NULL, CLOCK_MONOTONIC, &until) != 0) {
        pthread_detach(thread);
        log_warning("A reboot may count as a power cut: the work directory's disk hangs");
        return;
    }
    if (mark->result < 0)
        log_warning("A reboot will count as a power cut: %s", mark->err.text);
    mem_free(mark->work_dir);
    mem_free(mark->boot_id);
    mem_free(mark);
}

// ---- loading ----

static void on_migration_stored(void *ctx, int result, const struct error *err)
{
    struct loaded *loaded = ctx;
    if (result >= 0)
        return;
    loaded->names_remedy = true;
    loaded->result =
        error_set(&loaded->err, result,
                  "Nothing was migrated. Start again when the disk takes writes: %s", err->text);
}

static void recover_core(struct loaded *loaded, const struct store_item *items, size_t count)
{
    struct agent_daemon *d = loaded->daemon;
    struct agent_record *records = mem_calloc(count + 1, sizeof(records[0]));
    size_t record_count = 0;
    for (size_t i = 0; i < count; i++) {
        records[record_count] = (struct agent_record){items[i].key, items[i].value, items[i].size};
        record_count += !agent_drivers_recover(d, &records[record_count]);
    }
    AUTO_FREE char *wish = new_agent_path(d);
    AUTO_FREE char *stopped_boot_id = read_stop_mark(d);
    bool has_broken_gpus = map_has(parts_broken(d->containerizer), "gpu/nvidia");
    // A shorter list in --nvidia_gpu_devices is a change of the configuration.
    bool may_miss_gpus = has_broken_gpus || d->flags->container.nvidia_gpu_devices == NULL;
    struct agent_recovery recovery = {
        .records = records,
        .count = record_count,
        .is_strict = d->flags->strict,
        .is_additive = strcmp(d->flags->reconfiguration_policy, "additive") == 0,
        .is_any = strcmp(d->flags->reconfiguration_policy, "any") == 0,
        .is_cleanup = strcmp(d->flags->recover, "cleanup") == 0,
        .is_new_agent = !agent_is_last(d) && access(wish, F_OK) == 0,
        .takes_hostname = membership_roster() != NULL || // see address.c
                          (!d->is_address_known && d->flags->daemon.hostname == NULL),
        .stopped_boot_id = stopped_boot_id,
        .detected_resource = d->detects_gpus && may_miss_gpus ? "gpus" : NULL,
        .has_detection_failed = has_broken_gpus,
        .unlimited = d->unlimited,
    };
    loaded->result =
        agent_recover(d->agent, &recovery, &loaded->is_rebooted, env_now(d->env), &loaded->err);
    mem_free(records);
}

// Returns the items with a new record of their format, and stores that. Only a migration writes the
// record, so a damaged one most likely had the newest number.
static const struct store_item *replace_format(struct loaded *loaded,
                                               const struct store_item *items, size_t count,
                                               struct arena *arena)
{
    struct agent_daemon *d = loaded->daemon;
    const struct store_item format = store_make_format_item(&agent_format, arena);
    struct store_item *copy = arena_calloc(arena, count, sizeof(*copy));
    for (size_t i = 0; i < count; i++)
        copy[i] = strcmp(items[i].key, format.key) == 0 ? format : items[i];
    log_warning("The record '%s' is damaged. Reading the checkpoints as format %u", format.key,
                agent_format.newest);
    d->agent->metrics.recovery_errors++;
    store_apply(d->store, &format, 1, on_migration_stored, loaded);
    return copy;
}

static void on_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                      const struct error *err)
{
    struct loaded *loaded = ctx;
    struct agent_daemon *d = loaded->daemon;
    if (result < 0) {
        loaded->is_unreadable = true;
        loaded->result = result;
        loaded->err = *err;
        return;
    }
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *path = store_path(d);
    struct migrated migrated;
    bool is_format_damaged = store_check_format(&agent_format, items, count, NULL) == -EBADMSG;
    if (is_format_damaged && !d->flags->strict)
        items = replace_format(loaded, items, count, arena);
    loaded->result =
        store_migrate(&agent_format, path, items, count, arena, &migrated, &loaded->err);
    if (loaded->result != 0) {
        loaded->names_remedy = !is_format_damaged;
        return;
    }
    if (migrated.copy != NULL)
        log_info("Migrating the checkpoints to format %u. Their copy from before is %s",
                 agent_format.newest, migrated.copy);
    if (migrated.change_count > 0)
        store_apply(d->store, migrated.changes, migrated.change_count, on_migration_stored, loaded);
    recover_core(loaded, migrated.items, migrated.count);
}

// Renames an unreadable store and its write-ahead log to *.broken.
static int put_aside(struct agent_daemon *d, const char *path, struct error *err)
{
    static const char *const ends[] = {"", "-wal"};
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        AUTO_FREE char *from = mem_printf("%s%s", path, ends[i]);
        AUTO_FREE char *to = mem_printf("%s.broken%s", path, ends[i]);
        if (rename(from, to) < 0 && errno != ENOENT)
            return error_errno(err, -errno, "Failed to put '%s' aside", from);
    }
    d->agent->metrics.recovery_errors++;
    return 0;
}

// Reserves disk space for the checkpoints, so that a task that fills the disk does not stop the
// agent.
static int open_with_room(struct agent_daemon *d, const char *path, struct error *err)
{
    int r = store_sqlite_open_with_room(path, sqlite_file_choose_room(d->work_dir), &d->store, err);
    if (r == STORE_NO_ROOM) {
        log_warning("No room could be set aside for the checkpoints, so that on a full disk this "
                    "agent will wait for some: %s",
                    err->text);
        return 0;
    }
    return r;
}

// Without --strict a store that cannot be read is put aside.
static int open_store(struct agent_daemon *d, const char *path, struct error *err)
{
    int r = sqlite_file_check_size(path, err);
    if (r < 0)
        error_wrap(err, r, "%s is refused", path);
    else
        r = open_with_room(d, path, err);
    if (r == -EBADMSG && d->flags->strict)
        log_error("No task was ended. With --no-strict the agent starts as a new one, which ends "
                  "its tasks and forgets its volumes: see docs/troubleshooting/corruption.md");
    if (r == -EBADMSG && !d->flags->strict) {
        log_warning("Starting as a new agent: %s", err->text);
        r = put_aside(d, path, err);
        return r < 0 ? r : open_with_room(d, path, err);
    }
    return r < 0 ? error_wrap(err, r, "Failed to open the checkpoints") : 0;
}

static void load(struct agent_daemon *d, struct loaded *ret_loaded)
{
    *ret_loaded = (struct loaded){.daemon = d};
    store_sqlite_bear_damage(d->store); // the core judges each record
    store_load(d->store, on_loaded, ret_loaded);
    store_flush(d->store);
    if (ret_loaded->result == 0)
        store_flush(d->store); // writes the migration
}

// Also puts aside a store that opens but turns out to be damaged while it is read.
static int open_and_load(struct agent_daemon *d, struct loaded *ret_loaded, struct error *err)
{
    AUTO_FREE char *meta = mem_printf("%s/meta", d->work_dir);
    int r = path_make_private_directory(meta, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to create the directory of the checkpoints");
    AUTO_FREE char *path = store_path(d);
    if ((r = open_store(d, path, err)) < 0)
        return r;
    load(d, ret_loaded);
    if (!ret_loaded->is_unreadable || ret_loaded->result != -EBADMSG || d->flags->strict)
        return 0;
    log_warning("Starting as a new agent: %s: %s", path, ret_loaded->err.text);
    d->store = store_free(d->store);
    if ((r = put_aside(d, path, err)) < 0 || (r = open_store(d, path, err)) < 0)
        return r;
    load(d, ret_loaded);
    return 0;
}

// A container starts only after its checkpoint is written. So one that runs without any shows that
// the records are lost or out of date. The master would start its task a second time.
static int refuse_unknown_containers(const struct agent_daemon *d, struct error *err)
{
    AUTO_FREE char *folder = mem_printf("%s/containers", d->runtime_dir);
    size_t count = 0;
    DIR *dir = opendir(folder);
    for (const struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        struct uuid uuid;
        struct run_file file = {0};
        if (uuid_parse(entry->d_name, &uuid) && !map_has(&d->agent->containers, entry->d_name))
            run_file_read(folder, entry->d_name, &file);
        if (!file.is_alive || file.is_transient || file.is_standalone || file.is_foreign)
            continue;
        log_error("Container %s still runs (process %d), but the agent has no record of it",
                  entry->d_name, (int)file.pid);
        count++;
    }
    if (dir != NULL)
        closedir(dir);
    return count == 0 ? 0
                      : error_set(err, -EBUSY,
                                  "The agent's records are lost or out of date. No task was ended. "
                                  "Put the newest 'meta' back, or wait until these containers end. "
                                  "With --no-strict the agent kills them: see "
                                  "docs/troubleshooting/corruption.md");
}

static void recover_containers(struct agent_daemon *d, bool is_rebooted)
{
    size_t count = 0;
    struct container_spec **specs = mem_calloc(d->agent->containers.count + 1, sizeof(specs[0]));
    MAP_FOREACH (&d->agent->containers, entry) {
        specs[count++] = agent_executor_describe(entry->value);
    }
    containerizer_recover(d->containerizer, specs, count, is_rebooted);
    mem_free(specs);
}

// Logs what the operator can do after a failed recovery. No task was ended and no record removed so
// far.
static void advise(const struct agent_daemon *d, int result)
{
    if (result == -EBADMSG) {
        log_error("With --no-strict the agent starts without the records that it cannot read");
        return;
    }
    if (result == -ENOTSUP || result == -ENOSPC)
        return; // the error names the remedy
    if (result == -ENODEV) {
        log_error("The tasks of this agent still run, and no data was changed. Name that disk in "
                  "--resources as before. To retire the disk, start the agent with the disk, and "
                  "destroy its volumes first");
        return;
    }
    bool is_equal = strcmp(d->flags->reconfiguration_policy, "equal") == 0;
    log_error(
        "The tasks of this agent still run. They go on when it is started with its former "
        "configuration%s. To start as a new agent, which ends them and keeps reservations and "
        "persistent volumes: touch %s/meta/new_agent (they get no time to save, unless "
        "'mesos-init-wrapper end-tasks' comes first)",
        !is_equal ? ""
                  : ", or, where there only is more of something than before, with "
                    "--reconfiguration_policy=additive",
        d->work_dir);
}

int agent_recovery_run(struct agent_daemon *d, struct error *err)
{
    struct loaded loaded;
    int r = open_and_load(d, &loaded, err);
    if (r < 0)
        return r;
    if (loaded.result < 0) {
        *err = loaded.err;
        if (!loaded.names_remedy)
            advise(d, loaded.result);
        return error_wrap(err, loaded.result, "Failed to perform recovery");
    }
    if ((r = containerizer_check_gpus(d->containerizer, agent_shortage_present(d->agent), err)) < 0)
        return r;
    AUTO_FREE char *wish = new_agent_path(d);
    bool keeps_tasks = d->flags->strict && !d->agent->is_cleanup && !agent_is_last(d) &&
                       !loaded.is_rebooted && access(wish, F_OK) < 0;
    if ((keeps_tasks && (r = refuse_unknown_containers(d, err)) < 0) ||
        (r = agent_survivors_admit(d, err)) < 0)
        return r;
    if (!agent_is_last(d) && unlink(wish) < 0 && errno != ENOENT)
        return error_errno(err, -errno, "Failed to remove '%s'", wish);
    agent_duplicate_load(d);
    if ((r = remove_stop_mark(d, err)) < 0)
        return r;
    AUTO_FREE char *path = store_path(d);
    if ((r = store_give_thread(d->env, d->store, "checkpoints", path, err)) < 0)
        return r;
    agent_leftovers_schedule(d);
    recover_containers(d, loaded.is_rebooted);
    agent_recovery_start(d->agent, env_now(d->env));
    agent_drivers_reconnect(d);
    return 0;
}

const char *agent_recovery_boot_id(struct agent_daemon *d)
{
    char *data;
    size_t size;
    if (file_read("/proc/sys/kernel/random/boot_id", 128, &data, &size, NULL) < 0)
        return "";
    const char *id = arena_strdup(d->arena, text_trim(data));
    mem_free(data);
    return id;
}

void agent_recovery_free(struct agent_daemon *d)
{
    store_free(d->store);
}
