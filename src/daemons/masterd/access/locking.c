// SPDX-License-Identifier: Apache-2.0
//
// A master's three parts in locking a cluster in place (net/locking.h): as a master that waits, as
// the locksmith, and as the first secure leader, which takes the locksmith's records over.

#include "api/locking.h"

#include "base/base64.h"
#include "masterd/access/shell.h"
#include "masterd/move/move.h"
#include "wire/json_tree.h"

// ---- a master that waits ----

struct peer_check {
    bool is_group;
    size_t count; // of the peers that the roster lists
    struct buf *out;
};

static void check_peer(void *ctx, const char *address)
{
    struct peer_check *check = ctx;
    const Meseta__Roster__Roster__Master *master = api_locking_find_machine(address, false);
    check->count += master != NULL;
    if (master == NULL)
        buf_printf(check->out, "The master %s has not joined with a token for masters\n", address);
    else if (check->is_group && !text_is_equal_nocase(master->address, address))
        buf_printf(check->out, "The group knows %s as %s. Let it join again, with that --address\n",
                   master->address, address);
}

static void check_masters(const struct master_server *server, struct buf *out)
{
    size_t listed = roster_message(locking_roster())->n_masters;
    struct peer_check check = {.is_group = replica_member(server->replica) != NULL, .out = out};
    replica_walk_peers(server->replica, check_peer, &check);
    if (listed > 1 && listed > check.count)
        buf_puts(out, "A master that has joined is not in this cluster. Start it, or see `mesos "
                      "machine list` and `mesos machine remove`\n");
}

static void check_logins(const struct master_server *server, struct buf *out)
{
    const Meseta__Roster__Roster *roster = roster_message(locking_roster());
    for (size_t i = 0; i < roster->n_accounts; i++) {
        const char *name = roster->accounts[i]->name;
        if (api_router_secret(server->router, name, &(bool){false}) != NULL)
            buf_printf(out,
                       "'%s' is an account, so its password in --credentials would stop counting. "
                       "Take it out of that file once nobody needs it\n",
                       name);
    }
}

static void check_agent(const struct master_server *server, const char *machine, struct buf *out)
{
    AUTO_FREE char *principal = mem_printf(PRINCIPAL_AGENT_PREFIX "%s", machine);
    if (!acls_allow(api_router_acls(server->router), principal, ACTION_REGISTER_AGENT, NULL, NULL))
        buf_printf(out,
                   "--acls would refuse the principal '%s'. Allow it in register_agents, or allow "
                   "ANY: only machines that have joined get that far\n",
                   principal);
}

static void put_obstacles(void *ctx, const char *agent, struct buf *out)
{
    const struct master_server *server = ctx;
    if (agent != NULL) {
        check_agent(server, agent, out);
        return;
    }
    if (server->identity.is_in_memory)
        buf_puts(out, "With --registry=in_memory it would forget the members. Leave that out\n");
    if (server->move->standby != NULL)
        buf_puts(out, "It runs with --join_mesos. Finish the move first\n");
    check_masters(server, out);
    check_logins(server, out);
}

static bool leave(void *ctx)
{
    const struct master_server *server = ctx;
    replica_leave(server->replica, false);
    return true;
}

// ---- the locksmith ----

static bool is_path(const struct http_request *r, const char *path)
{
    return strcmp(api_route_of(r)->path, path) == 0;
}

// Nobody may take it for the cluster. After the lock, a change would miss the real registry.
static bool admit_at_locksmith(void *ctx, struct http_request *r)
{
    const struct master_access *s = ctx;
    const Meseta__Access__Cluster *cluster = access_cluster(s->core);
    bool is_own = text_starts_with(api_route_of(r)->path, "/meseta/") &&
                  !is_path(r, "/meseta/link") && !is_path(r, "/meseta/leader");
    bool is_frozen = cluster != NULL && !cluster->is_locking;
    if (is_own && (!is_frozen || api_is_get(r)))
        return true;
    http_respond_text(r, 503, "%s",
                      is_frozen ? "The cluster is being locked right now: ask again"
                                : "The cluster is not locked yet: ask its masters as before, until "
                                  "`mesos cluster lock` has run");
    return false;
}

static void put_record(void *ctx, const char *key, const void *value, size_t size)
{
    AUTO_BUF struct buf text = BUF_INIT;
    base64_encode(value, size, &text);
    json_key_string(ctx, key, text.data);
}

static void serve_records(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    if (!access_require_leader(s, r) || !master_require_admin(r))
        return;
    struct buf out = BUF_INIT;
    struct json_writer w;
    struct access *copy = access_new();
    access_adopt(copy, s->core);
    json_begin(&w, &out);
    json_object_open(&w);
    access_take_changes(copy, access_now(s), put_record, &w);
    json_object_close(&w);
    access_free(copy);
    access_respond(s, r, &out);
    buf_free(&out);
}

// ---- the secure leader ----

static int read_records(struct http_request *r, struct access *into, struct error *err)
{
    size_t size;
    const char *body = http_body(r, &size);
    struct json_tree *json;
    int result = json_tree_read(http_arena(r), size > 0 ? body : "", size, &json, err);
    if (result < 0)
        return result;
    JSON_TREE_FOREACH (json, item) {
        if (item->key == NULL || item->type != JSON_TREE_TEXT)
            return error_set(err, -EINVAL, "each record must be a text under its key");
        void *value = arena_alloc(http_arena(r), strlen(item->text) + 3);
        ssize_t value_size = base64_decode(item->text, strlen(item->text), value);
        if (value_size < 0)
            return error_set(err, -EINVAL, "a record is not in base64");
        result = access_load(into, item->key, value, (size_t)value_size, err);
        if (result < 0)
            return result;
    }
    return access_loaded(into, err);
}

static int check_records(const struct access *records, struct error *err)
{
    const Meseta__Roster__Roster__Master *own = membership_own_master();
    const Meseta__Access__Machine *machine =
        own != NULL ? map_get(access_table(records, ACCESS_MACHINES), own->name) : NULL;
    if (machine == NULL || machine->master == NULL ||
        strcmp(machine->master->fingerprint, own->key) != 0)
        return error_set(err, -EINVAL, "they do not list this master's key");
    if (access_cluster(records)->is_locking)
        return error_set(err, -EINVAL, "they would open the cluster again");
    return 0;
}

// Returns false after it has responded.
static bool take_records(struct master_access *s, struct http_request *r)
{
    struct error err;
    struct access *records = access_new();
    bool is_sound = read_records(r, records, &err) == 0 && check_records(records, &err) == 0;
    if (is_sound) {
        log_info("Taking the locksmith's authority, machines and accounts into the registry");
        api_audit(r, "take the locksmith's records", NULL);
        access_adopt(s->core, records);
        env_timer_set(s->server->env, &s->chores, 0);
    } else {
        http_respond_text(r, 400, "Cannot take the locksmith's records: %s", err.text);
    }
    access_free(records);
    return is_sound;
}

static void put_absent(struct json_writer *w, const char *id, const char *name)
{
    json_key_string(w, id, name != NULL ? name : "");
}

// An agent that is registered here has shown its certificate, so it is closed.
static void put_absentees(struct json_writer *w, const struct master *m)
{
    json_key(w, "awaited_agents");
    json_object_open(w);
    MAP_FOREACH (&m->recovered, entry)
        put_absent(w, entry->key, ((const struct recovered_agent *)entry->value)->info->hostname);
    json_object_close(w);
    json_key(w, "unreachable_agents");
    json_object_open(w);
    MAP_FOREACH (&m->unreachable, entry)
        put_absent(w, entry->key, ((const struct unreachable_agent *)entry->value)->hostname);
    json_object_close(w);
    json_key(w, "frameworks");
    json_object_open(w);
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        if (f->recovered)
            put_absent(w, f->id, f->info->name);
    }
    json_object_close(w);
}

// A registry that has an authority keeps it. So the same request may come again.
static void serve_lock(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    if (!master_require_recovery(s->server, r) || !master_require_admin(r))
        return;
    if (!api_is_get(r) && access_cluster(s->core) == NULL && !take_records(s, r))
        return;
    struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_bool(&w, "has_authority", access_cluster(s->core) != NULL);
    put_absentees(&w, s->server->core);
    json_object_close(&w);
    access_respond(s, r, &out);
    buf_free(&out);
}

// ---- life ----

void access_locking_open(struct master_access *s)
{
    static const struct api_route of_locksmith[] = {
        {LOCKING_PATH, ACTION_ADMINISTER, "GET", serve_records,
         "The locksmith's records, for the real registry."},
        {0},
    };
    static const struct api_route of_master[] = {
        {LOCKING_PATH, ACTION_ADMINISTER, "GET,POST", serve_lock,
         "Takes the locksmith's records, and lists who has not come back since the lock."},
        {0},
    };
    struct api_router *router = s->server->router;
    api_locking_add(router, &(struct locking_part){put_obstacles, leave, s->server});
    if (membership_roster() == NULL)
        return;
    s->is_in_place = locking_is_in_place(membership_folder());
    if (locking_own_address() != NULL) {
        api_router_add(router, of_locksmith, s);
        api_router_set_check(router, admit_at_locksmith, s);
    } else if (s->is_in_place) {
        api_router_add(router, of_master, s);
    }
}
