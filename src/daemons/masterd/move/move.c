// SPDX-License-Identifier: Apache-2.0
//
// Imports the registry of Apache Mesos, and shows the state of a move at /move.
//
// An import replaces all entries but the cluster's id, in several batches. The first batch marks
// the entry mesos/import as unfinished, and the last one fills it in. That entry keeps the next
// leader from importing an older copy: leaders of both kinds are ordered by their terms in the
// election.

#include "masterd/move/move.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "access/access.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "masterd/identity.h"
#include "masterd/move/old_agents.h"
#include "masterd/views/v0.h"
#include "proto/old_registry.pb-c.h"
#include "wire/wire.h"

#define MOVE_NO_REGISTRY "none"
#define REFUSAL_SHOWN_NS (5 * 60 * NS_PER_S) // an agent tries again within a minute

enum { BATCH_COUNT_MAX = 1000, BATCH_SIZE_MAX = 256 * 1024 };

static const char import_key[] = "mesos/import";

// ---- the import ----

static void apply_in_batches(struct master_server *server, const struct master_item *items,
                             size_t count)
{
    size_t first = 0, size = 0;
    for (size_t i = 0; i <= count; i++) {
        size_t own = i < count ? 3 * strlen(items[i].key) + items[i].size : 0;
        if (i > first &&
            (i == count || i - first == BATCH_COUNT_MAX || size + own > BATCH_SIZE_MAX)) {
            master_server_apply(server, items + first, i - first, 0);
            first = i;
            size = 0;
        }
        size += own;
    }
}

// An empty `master_id` means that the import is unfinished.
static void write_mark(struct master_server *server, const char *master_id, int64_t term)
{
    Meseta__Old__Import mark = MESETA__OLD__IMPORT__INIT;
    mark.master_id = (char *)(uintptr_t)master_id;
    mark.term = term;
    mark.time_ns = env_now(server->env).wall;
    AUTO_BUF struct buf value = BUF_INIT;
    wire_encode(&mark.base, &value);
    master_server_apply(server, &(struct master_item){import_key, value.data, value.size}, 1, 0);
}

static void drop_copy(struct master_move *move)
{
    if (move->standby != NULL)
        master_standby_trust_registry(move->standby);
    move->copy = master_import_free(move->copy);
}

static void on_imported(void *ctx, int result, const struct error *err)
{
    (void)err; // the batches report it
    struct master_server *server = ctx;
    if (result < 0)
        return;
    const struct master_import *copy = server->move->copy;
    log_info("Imported the registry of Apache Mesos' master %s: %zu agents, %zu unreachable, %zu "
             "gone, %zu deactivated, %zu quotas, %zu weights, %zu machines in maintenance",
             copy->master_id, copy->agents, copy->unreachable, copy->gone, copy->drains,
             copy->quotas, copy->weights, copy->machines);
    server->move->is_importing = false;
    drop_copy(server->move);
}

// The core need not wait for these writes, since its own ones come behind them.
static void replace_registry(struct master_server *server, const struct master_item *items,
                             size_t count)
{
    struct master_move *move = server->move;
    const struct election *election = replica_election(server->replica);
    AUTO_FREE struct master_item *deletions = mem_calloc(count + 1, sizeof(*deletions));
    size_t deletion_count = 0;
    for (size_t i = 0; i < count; i++)
        if (strcmp(items[i].key, import_key) != 0 && strcmp(items[i].key, CLUSTER_KEY) != 0 &&
            !text_starts_with(items[i].key, ACCESS_KEY_PREFIX))
            deletions[deletion_count++].key = items[i].key;
    write_mark(server, "", 0);
    apply_in_batches(server, deletions, deletion_count);
    apply_in_batches(server, move->copy->items, move->copy->count);
    write_mark(server, move->copy->master_id,
               election != NULL ? election_leader_term(election) : 0);
    store_apply(server->store, NULL, 0, on_imported, server);
    move->is_importing = true;
    move->imported_id = mem_strdup(move->copy->master_id);
    move->imported_ns = env_now(server->env).wall;
}

// Returns 1 if the copy must replace our registry, 0 if not, or an error if this master may not
// lead. `mark` is NULL if nothing was ever imported.
static int decide(const struct master_move *move, const Meseta__Old__Import *mark,
                  struct error *err)
{
    bool is_unfinished = mark != NULL && mark->master_id[0] == '\0';
    if (move->standby != NULL && !master_standby_is_ready(move->standby))
        return error_set(err, -ESTALE,
                         "A master of Apache Mesos has led, and there is no copy of its registry");
    if (move->copy == NULL && is_unfinished)
        return error_set(err, -ESTALE,
                         "An import of Mesos' registry is unfinished. Start a master that has the "
                         "copy, or give this one --mesos_registry");
    if (move->copy == NULL || mark == NULL || is_unfinished)
        return move->copy != NULL;
    if (move->standby != NULL)
        return move->copy_term > mark->term;
    if (strcmp(move->copy->master_id, mark->master_id) != 0)
        return 1;
    if (move->mesos_ran_ns > mark->time_ns)
        return error_set(err, -ESTALE,
                         "A master of Apache Mesos has used --work_dir since the file of "
                         "--mesos_registry was imported. Save its registry anew, or leave the flag "
                         "out to go on with our own");
    return 0;
}

int master_move_recover(struct master_server *server, const struct master_item *items, size_t count,
                        struct error *err)
{
    struct master_move *move = server->move;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message = NULL;
    int r = 0;
    for (size_t i = 0; i < count; i++)
        if (strcmp(items[i].key, import_key) == 0)
            r = wire_decode_own(&meseta__old__import__descriptor, arena, items[i].value,
                                items[i].size, NULL, &message, err);
    if (r < 0)
        return error_wrap(err, r, "Cannot read registry entry %s", import_key);
    const Meseta__Old__Import *mark = (Meseta__Old__Import *)message;
    // A master that has noted a cluster's id has moved before, and ZooKeeper has lost its data.
    bool has_moved = master_identity_noted(server)[0] != '\0';
    if (count == 0 && move->copy == NULL && move->guards_mesos_log && !has_moved) {
        return error_set(
            err, -ESTALE,
            "--work_dir has the registry of Apache Mesos: its quotas, weights and agents "
            "would be lost. Start Mesos' master again and follow docs/mesos/migration.md, or "
            "begin without them: --mesos_registry=" MOVE_NO_REGISTRY);
    }
    r = decide(move, mark, err);
    if (r < 0)
        return r;
    if (r > 0) {
        replace_registry(server, items, count);
        items = move->copy->items;
        count = move->copy->count;
    } else {
        move->imported_id = mark != NULL ? mem_strdup(mark->master_id) : NULL;
        move->imported_ns = mark != NULL ? mark->time_ns : 0;
        drop_copy(move);
    }
    r = master_recover(server->core, items, count, env_now(server->env), err);
    if (r == 0)
        master_recall_load(server, items, count);
    return r;
}

// ---- /move ----

static void put_master(struct json_writer *w, const char *address, bool is_mesos)
{
    json_object_open(w);
    json_key_string(w, "address", address);
    json_key_string(w, "kind", is_mesos ? "mesos" : "meseta");
    json_object_close(w);
}

static void put_candidate(void *ctx, const char *address, bool is_mesos)
{
    put_master(ctx, address, is_mesos);
}

static void put_election(struct json_writer *w, const struct master_server *server)
{
    const struct election *election = replica_election(server->replica);
    const Mesos__V1__MasterInfo *leader = server->leader;
    json_key_bool(w, "stands", election == NULL || server->leads || election_stands(election));
    if (leader != NULL) {
        AUTO_FREE char *address = mem_printf(
            "%s:%u", leader->hostname != NULL ? leader->hostname : "", (unsigned)leader->port);
        json_key(w, "leader");
        put_master(w, address, election != NULL && election_leader_is_mesos(election));
    }
    json_key(w, "candidates");
    json_array_open(w);
    if (election != NULL)
        election_walk_candidates(election, put_candidate, w);
    json_array_close(w);
}

static void put_copy(struct json_writer *w, const struct master_move *move, struct instant now)
{
    const struct master_import *copy = move->copy;
    json_key(w, "copy");
    json_object_open(w);
    json_key_string(w, "master_id", copy->master_id);
    json_key_double(w, "age_seconds", master_v0_seconds(now.wall - move->copy_ns));
    json_key_u64(w, "agents", copy->agents);
    json_key_u64(w, "unreachable", copy->unreachable);
    json_key_u64(w, "gone", copy->gone);
    json_key_u64(w, "drains", copy->drains);
    json_key_u64(w, "quotas", copy->quotas);
    json_key_u64(w, "weights", copy->weights);
    json_key_u64(w, "machines", copy->machines);
    json_object_close(w);
}

static void put_agents(struct json_writer *w, const struct master_server *server,
                       struct instant now)
{
    const struct master *m = server->core;
    size_t old_count = 0;
    json_key(w, "mesos_agents");
    json_array_open(w);
    MAP_FOREACH (&server->old_agents->recalls, entry) {
        if (map_has(&m->agents, entry->key)) {
            json_string(w, entry->key);
            old_count++;
        }
    }
    json_array_close(w);
    json_key(w, "agents");
    json_object_open(w);
    json_key_u64(w, "mesos", old_count);
    json_key_u64(w, "meseta", m->agents.count - old_count);
    json_key_u64(w, "awaited", m->recovered.count);
    json_object_close(w);
    json_key(w, "refused");
    json_array_open(w);
    MAP_FOREACH (&server->old_agents->refused, entry) {
        const struct master_refusal *refusal = entry->value;
        const struct agent *a = map_get(&m->agents_by_pid, entry->key);
        if (now.mono - refusal->last_ns > REFUSAL_SHOWN_NS || (a != NULL && a->channel != NULL))
            continue;
        json_object_open(w);
        json_key_string(w, "pid", entry->key);
        json_key_string(w, "hostname", refusal->hostname);
        json_key_string(w, "reason", refusal->reason);
        json_object_close(w);
    }
    json_array_close(w);
}

// Tells `mesos move` whether this master would show it the whole cluster as the leader.
static void put_denials(struct json_writer *w, const struct principal *who)
{
    size_t position = 0;
    if (who->name != NULL)
        json_key_string(w, "principal", who->name);
    json_key(w, "denied");
    json_array_open(w);
    for (const char *kind; (kind = principal_next_hidden(who, &position)) != NULL;)
        json_string(w, kind);
    json_array_close(w);
}

// Standbys drop their copies when they read "leading".
static void move_endpoint(void *ctx, struct http_request *r)
{
    const struct master_server *server = ctx;
    const struct master_move *move = server->move;
    struct instant now = env_now(server->env);
    bool leads = server->recovered && !server->failed && !move->is_importing;
    const char *obstacle = move->standby != NULL ? master_standby_obstacle(move->standby) : NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key_string(&w, "state",
                    leads                                    ? "leading"
                    : move->standby == NULL                  ? "off"
                    : master_standby_is_ready(move->standby) ? "ready"
                                                             : "waiting");
    if (obstacle != NULL)
        json_key_string(&w, "obstacle", obstacle);
    put_election(&w, server);
    put_denials(&w, api_principal(r));
    if (move->copy != NULL)
        put_copy(&w, move, now);
    if (leads && move->imported_id != NULL) {
        json_key(&w, "imported");
        json_object_open(&w);
        json_key_string(&w, "master_id", move->imported_id);
        json_key_double(&w, "time", master_v0_seconds(move->imported_ns));
        json_object_close(&w);
    }
    if (leads)
        put_agents(&w, server, now);
    json_object_close(&w);
    api_respond_json(r, &text);
}

const struct api_route master_move_routes[] = {
    {"/move", ACTION_ANY_PRINCIPAL, "GET", move_endpoint,
     "How far the cluster has moved from Apache Mesos, as this master sees it."},
    {0},
};

// ---- life ----

static int64_t find_change_ns(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0)
        return 0;
    return status.st_mtim.tv_sec * NS_PER_S + status.st_mtim.tv_nsec;
}

static int read_saved(struct master_move *move, const struct master_move_options *options,
                      struct error *err)
{
    const char *path = options->registry;
    path += text_starts_with(path, "file://") ? strlen("file://") : 0;
    AUTO_FREE char *json = NULL;
    int r = text_file_read(path, MASTER_IMPORT_SIZE_MAX, &json, err);
    if (r == 0 && (r = master_import_read(json, strlen(json), &move->copy, err)) < 0)
        r = error_wrap(err, r, "%s", path);
    if (r < 0)
        return error_wrap(err, r, "Flag 'mesos_registry'");
    move->copy_ns = find_change_ns(path);
    if (options->work_dir != NULL) {
        AUTO_FREE char *log = mem_printf("%s/replicated_log", options->work_dir);
        move->mesos_ran_ns = find_change_ns(log);
    }
    return 0;
}

int master_move_open(struct master_server *server, const struct master_move_options *options,
                     struct error *err)
{
    if (options->joins)
        return master_standby_open(server, options, err);
    if (options->registry != NULL) {
        bool is_given_up = strcmp(options->registry, MOVE_NO_REGISTRY) == 0;
        return is_given_up ? 0 : read_saved(server->move, options, err);
    }
    if (options->work_dir != NULL && !options->is_in_memory) {
        AUTO_FREE char *log = mem_printf("%s/replicated_log/CURRENT", options->work_dir);
        server->move->guards_mesos_log = find_change_ns(log) != 0;
    }
    return 0;
}

void master_move_free(struct master_server *server)
{
    master_standby_free(server->move->standby);
    master_import_free(server->move->copy);
    mem_free(server->move->imported_id);
    mem_free(TAKE_PTR(server->move));
}
