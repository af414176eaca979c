// SPDX-License-Identifier: Apache-2.0
//
// Keeps the state of a lone process in an SQLite file. This is the place if no other applies.

#include <errno.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "membership/membership.h"
#include "replica/places/place.h"
#include "store/sqlite_file.h"
#include "store/store_threaded.h"

static bool is_chosen(const struct replica_options *)
{
    return true;
}

int place_open_file(const struct replica *replica, const char *name, bool has_large_values,
                    struct store **ret_store, struct error *err)
{
    const struct replica_options *o = &replica->options;
    int r = path_make_directories(o->work_dir, 0755, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to make --work_dir");
    AUTO_FREE char *path = mem_printf("%s/%s", o->work_dir, name);
    if (o->must_exist && access(path, F_OK) != 0)
        return error_set(err, -ENOENT,
                         "There is no %s at %s, and with --no-log_auto_initialize none is made",
                         o->content, path);
    const struct store_threaded_options options = {
        .path = path,
        .fetch_timeout_ns = o->fetch_timeout_ns,
        .store_timeout_ns = o->store_timeout_ns,
        .has_large_values = has_large_values,
        // Its members' tasks share the disk, and only a working group lets an admin end them.
        .keeps_room = o->members != NULL && membership_roster() != NULL,
    };
    r = sqlite_file_make(path, err);
    if (r == 0)
        r = store_threaded_open(replica->env, &options, ret_store, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to open the %s", o->content);
    log_info("The %s is kept in %s", o->content, path);
    return 0;
}

static int open_alone(struct replica *replica, struct error *err)
{
    const struct replica_options *o = &replica->options;
    return place_open_file(replica, o->file_name, o->has_large_values, &replica->store, err);
}

const struct place place_alone = {
    .name = "--work_dir",
    .is_chosen = is_chosen,
    .open = open_alone,
    .lead = &lead_by_election,
    .needs_work_dir = true,
    .has_transfers = true,
};
