// SPDX-License-Identifier: Apache-2.0

#include "masterd/places.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "replica/store_zookeeper.h"
#include "store/store_threaded.h"

const char master_place_help[] =
    "How the registry is kept. replicated_log: it outlives the master, with --zk in ZooKeeper "
    "(beneath log_replicas in its path), else in the SQLite file registry.db in --work_dir. "
    "in_memory: it ends with the master, and agents bring back what runs.";

static int open_memory(struct env *env, const struct master_flags *flags, struct store **ret_store,
                       struct error *err)
{
    (void)env;
    (void)flags;
    (void)err;
    *ret_store = store_memory_new();
    log_info("The registry is in memory: it ends with this master");
    return 0;
}

static int check_durable(const struct master_flags *f, struct error *err)
{
    if (f->zk == NULL && (f->work_dir == NULL || f->work_dir[0] == '\0'))
        return error_set(err, -EINVAL, "--work_dir needed for replicated log based registry");
    if (f->zk != NULL && f->quorum == 0)
        return error_set(err, -EINVAL,
                         "Need to specify --quorum for replicated log based registry when using "
                         "ZooKeeper");
    if (f->registry_fetch_timeout <= 0 || f->registry_store_timeout <= 0)
        return error_set(err, -EINVAL,
                         "Flags 'registry_fetch_timeout' and 'registry_store_timeout' must be "
                         "greater than 0");
    return 0;
}

static int open_zookeeper(struct env *env, const struct master_flags *flags,
                          struct store **ret_store, struct error *err)
{
    struct store_zookeeper_options options = {
        .url = flags->zk,
        .session_timeout_ns = flags->daemon.zk_session_timeout,
        .fetch_timeout_ns = flags->registry_fetch_timeout,
        .store_timeout_ns = flags->registry_store_timeout,
        .must_exist = !flags->log_auto_initialize,
    };
    int r = store_zookeeper_new(env, &options, ret_store, err);
    if (r < 0)
        return error_wrap(err, r, "--zk");
    log_info("The registry is kept in ZooKeeper");
    return 0;
}

static int open_sqlite(struct env *env, const struct master_flags *flags, struct store **ret_store,
                       struct error *err)
{
    int r = path_make_directories(flags->work_dir, 0755, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to make --work_dir");
    AUTO_FREE char *path = mem_printf("%s/registry.db", flags->work_dir);
    AUTO_FREE char *log = mem_printf("%s/replicated_log", flags->work_dir);
    if (access(path, F_OK) != 0 && access(log, F_OK) == 0)
        log_warning("%s is the registry of a master of Apache Mesos, which is not taken over: set "
                    "weights, quotas and the maintenance schedule anew",
                    log);
    if (!flags->log_auto_initialize && access(path, F_OK) != 0)
        return error_set(err, -ENOENT,
                         "There is no registry at %s, and with --no-log_auto_initialize none is "
                         "made",
                         path);
    struct store_threaded_options options = {
        .path = path,
        .fetch_timeout_ns = flags->registry_fetch_timeout,
        .store_timeout_ns = flags->registry_store_timeout,
    };
    r = store_threaded_open(env, &options, ret_store, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to open the registry");
    log_info("The registry is kept in %s", path);
    return 0;
}

// The first row that fits is taken.
static const struct place {
    const char *name; // the value of --registry
    bool needs_zk;    // the row fits only with --zk
    int (*check)(const struct master_flags *flags, struct error *err); // may be NULL
    int (*open)(struct env *env, const struct master_flags *flags, struct store **ret_store,
                struct error *err);
} places[] = {
    {"in_memory", false, NULL, open_memory},
    {"replicated_log", true, check_durable, open_zookeeper},
    {"replicated_log", false, check_durable, open_sqlite},
    {0},
};

// Returns the last, empty row if none fits.
static const struct place *find_place(const struct master_flags *flags)
{
    const struct place *place = places;
    while (place->name != NULL &&
           (strcmp(place->name, flags->registry) != 0 || (place->needs_zk && flags->zk == NULL)))
        place++;
    return place;
}

int master_place_check(const struct master_flags *flags, struct error *err)
{
    const struct place *place = find_place(flags);
    if (place->name == NULL)
        return error_set(err, -EINVAL, "'%s' is not a supported option for registry persistence",
                         flags->registry);
    return place->check != NULL ? place->check(flags, err) : 0;
}

int master_place_open(struct env *env, const struct master_flags *flags, struct store **ret_store,
                      struct error *err)
{
    const struct place *place = find_place(flags);
    CHECK(place->name != NULL);
    return place->open(env, flags, ret_store, err);
}
