// SPDX-License-Identifier: Apache-2.0

#include "masterd/places.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "auth/roster_address.h"
#include "base/log.h"
#include "base/mem.h"
#include "membership/locking.h"
#include "replica/registry_id.h"

static int check_durable(const struct master_flags *f, const struct replica_options *o,
                         struct error *err)
{
    bool is_in_zookeeper = o->zk != NULL && o->members == NULL;
    if (replica_needs_work_dir(o) && (f->work_dir == NULL || f->work_dir[0] == '\0'))
        return error_set(err, -EINVAL, "--work_dir needed for replicated log based registry");
    if (is_in_zookeeper && f->quorum == 0)
        return error_set(err, -EINVAL,
                         "Need to specify --quorum for replicated log based registry when using "
                         "ZooKeeper");
    if (o->fetch_timeout_ns <= 0 || o->store_timeout_ns <= 0)
        return error_set(err, -EINVAL,
                         "Flags 'registry_fetch_timeout' and 'registry_store_timeout' must be "
                         "greater than 0");
    return 0;
}

static bool has_logins(const struct master_flags *f)
{
    struct api_gate_options gate = master_flags_gate(f);
    for (size_t i = 0; i < API_REALM_COUNT; i++)
        if (gate.is_closed[i])
            return true;
    return false;
}

// Completes the options by what other flags say.
static struct replica_options describe(const struct master_flags *f)
{
    const struct daemon_flags *d = &f->daemon;
    struct replica_options o = f->place;
    o.content = "registry";
    o.work_dir = f->work_dir;
    o.file_name = "registry.db";
    o.is_in_memory = strcmp(f->registry, "in_memory") == 0;
    o.must_exist = !f->log_auto_initialize;
    o.zk_session_timeout_ns = d->zk_session_timeout;
    o.members_flag = "masters";
    o.log_name = "group.db";
    o.kind = GROUP_OF_MASTERS;
    o.self = (struct member_self){
        .listen_ip = d->ip != NULL ? d->ip : "0.0.0.0",
        .advertise_ip = d->advertise_ip,
        .hostname = d->hostname,
        .port = (uint16_t)(d->advertise_port != 0 ? d->advertise_port : d->port),
    };
    o.needs_credential = has_logins(f) && d->membership == NULL;
    return o;
}

static int check_move(const struct master_flags *f, bool is_in_memory, struct error *err)
{
    if (f->mesos_credential != NULL && !f->join_mesos)
        return error_set(err, -EINVAL, "--mesos_credential is only for --join_mesos");
    if (!f->join_mesos)
        return 0;
    if (f->daemon.membership != NULL)
        return error_set(err, -EINVAL,
                         "--join_mesos cannot go with --membership, since the daemons of Apache "
                         "Mesos have no key of this cluster. Finish the move first");
    if (f->place.zk == NULL || f->place.members != NULL || f->mesos_registry != NULL)
        return error_set(err, -EINVAL,
                         "--join_mesos needs the --zk of Mesos' masters, and goes with neither "
                         "--masters nor --mesos_registry. Without ZooKeeper, use --mesos_registry");
    if (is_in_memory || f->work_dir == NULL || f->work_dir[0] == '\0')
        return error_set(err, -EINVAL,
                         "--join_mesos needs --work_dir, and a --registry other than in_memory");
    return 0;
}

int master_place_check(const struct master_flags *flags, struct error *err)
{
    struct replica_options options = describe(flags);
    if (!options.is_in_memory && strcmp(flags->registry, "replicated_log") != 0)
        return error_set(err, -EINVAL, "'%s' is not a supported option for registry persistence",
                         flags->registry);
    int r = cluster_id_check_flag(flags->cluster_id, err);
    if (r == 0)
        r = check_move(flags, options.is_in_memory, err);
    if (r == 0 && !options.is_in_memory)
        r = check_durable(flags, &options, err);
    if (flags->daemon.membership != NULL && options.members == NULL && options.zk == NULL)
        options.credential = NULL; // it is for the masters that the roster will name
    return r < 0 ? r : replica_check(&options, err);
}

static void warn_of_mesos_log(const char *work_dir)
{
    AUTO_FREE char *path = mem_printf("%s/registry.db", work_dir);
    AUTO_FREE char *log = mem_printf("%s/replicated_log", work_dir);
    AUTO_FREE char *group = mem_printf("%s/group.db", work_dir);
    if (access(path, F_OK) != 0 && access(group, F_OK) != 0 && access(log, F_OK) == 0)
        log_warning("%s is the registry of a master of Apache Mesos, which is not taken over: give "
                    "its content in --mesos_registry, or set weights, quotas and the maintenance "
                    "schedule anew",
                    log);
}

bool master_place_is_zookeeper(const struct master_flags *flags)
{
    const struct replica_options o = describe(flags);
    return o.zk != NULL && o.members == NULL && !o.is_in_memory;
}

struct cluster_claim master_place_find_former(const struct master_flags *flags)
{
    const struct replica_options o = describe(flags);
    if (!master_place_is_zookeeper(flags) || o.work_dir == NULL)
        return (struct cluster_claim){0};
    AUTO_FREE char *path = mem_printf("%s/%s", o.work_dir, o.file_name);
    return registry_read_cluster(path);
}

void master_place_take_roster(struct master_flags *flags)
{
    struct replica_options *place = &flags->place;
    if (membership_roster() == NULL || locking_own_address() != NULL ||
        describe(flags).is_in_memory)
        return;
    if (place->members == NULL && place->zk == NULL && !place->leaves_group)
        place->members = roster_list_seats(membership_roster(), false);
}

int master_place_open(struct env *env, const struct master_flags *flags,
                      struct replica **ret_replica, struct error *err)
{
    struct replica_options options = describe(flags);
    if (replica_needs_work_dir(&options) && flags->mesos_registry == NULL)
        warn_of_mesos_log(flags->work_dir);
    return replica_open(env, &options, ret_replica, err);
}
