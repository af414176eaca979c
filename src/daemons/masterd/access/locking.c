// SPDX-License-Identifier: Apache-2.0
//
// A master's three parts in locking a cluster in place (membership/locking.h): as a master that
// waits, as the locksmith, and as the first secure leader, which takes the locksmith's records
// over.

#include "api/locking.h"

#include "base/base64.h"
#include "master/overlay.h"
#include "masterd/access/shell.h"
#include "masterd/move/move.h"
#include "model/framework.h"
#include "wire/json_tree.h"

// ---- a master that waits ----

static char known_address[ADDRESS_TEXT_SIZE]; // see api_locking_check_name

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

// This counts all of them, whatever the operator may view. A group of services is one framework.
static void check_services(const struct master *m, struct buf *out)
{
    AUTO_BUF struct buf list = BUF_INIT;
    size_t count = 0, joined = api_locking_count_services() > 0 ? 1 : 0;
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        if (framework_is_service(f->info))
            buf_printf(&list, "%s%s%s", count++ > 0 ? ", " : "", f->id,
                       f->subscriber == NULL ? " (disconnected)" : "");
    }
    if (count > joined)
        buf_printf(
            out,
            "A mesos-marathon has not joined, and would stay open. Only one group of "
            "mesos-marathon replicas can, on the masters' machines. Their frameworks are %s. If "
            "its machine has joined without it, run `mesos cluster lock --undo` there, and let it "
            "join again while mesos-marathon runs. That ends no task. Only for a mesos-marathon "
            "that is gone for good, run `mesos framework teardown`, which ends its tasks\n",
            list.data);
}

static bool has_staging_task(const struct framework *f)
{
    MAP_FOREACH (&f->tasks, entry)
        if (((const struct task *)entry->value)->state == MESOS__V1__TASK_STATE__TASK_STAGING)
            return true;
    return false;
}

// Refuses while a task without checkpoints is staging. Its agent may not know its executor yet.
static void check_launches(const struct master *m, struct buf *out)
{
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        if (!f->info->checkpoint && has_staging_task(f))
            buf_printf(out,
                       "The framework %s is starting a task, which would be lost, since it does "
                       "not set `checkpoint`. Wait for its end, or end it\n",
                       f->id);
    }
}

// Refuses while tasks use the overlay. An open cluster had no key to sign their permits.
static void check_private_networks(const struct master *m, struct buf *out)
{
    const char *task_id = master_overlay_find_any_task(m->overlay);
    if (task_id != NULL)
        buf_printf(out,
                   "The lock would kill the tasks of the ingress and of private networks, such as "
                   "'%s'. Let such jobs finish, and stop such apps until after the lock: "
                   "`mesos app scale APP 0`\n",
                   task_id);
}

static void put_obstacles(void *ctx, struct buf *out)
{
    const struct master_server *server = ctx;
    if (server->identity.is_in_memory)
        buf_puts(out, "With --registry=in_memory it would forget the members. Leave that out\n");
    if (server->move->standby != NULL)
        buf_puts(out, "It runs with --join_mesos. Finish the move first\n");
    if (!replica_is_shared(server->replica))
        api_locking_check_name(known_address, false, out);
    check_masters(server, out);
    check_services(server->core, out);
    check_launches(server->core, out);
    check_private_networks(server->core, out);
}

// The role of a static reservation that the principal may not provide, or NULL.
static const char *find_refused_role(const struct acls *acls, const char *principal,
                                     const Mesos__V1__AgentInfo *info)
{
    for (size_t i = 0; i < info->n_resources; i++) {
        const char *role = master_reserved_role(info->resources[i]);
        if (role != NULL && !acls_allow(acls, principal, ACTION_RESERVE_RESOURCES, role, NULL))
            return role;
    }
    return NULL;
}

static void put_refusals(void *ctx, const char *agent_id, const char *machine, struct buf *out)
{
    const struct master_server *server = ctx;
    const struct acls *acls = api_router_acls(server->router);
    const struct agent *a = map_get(&server->core->agents, agent_id);
    AUTO_FREE char *principal = mem_printf(PRINCIPAL_AGENT_PREFIX "%s", machine);
    if (a == NULL) {
        buf_puts(out, "An agent or the leader has changed during the check. Ask again\n");
        return;
    }
    if (!acls_allow(acls, principal, ACTION_REGISTER_AGENT, NULL, NULL))
        buf_printf(out,
                   "--acls would refuse the principal '%s'. Allow it in register_agents, or allow "
                   "ANY: only machines that have joined get that far\n",
                   principal);
    const char *role = find_refused_role(acls, principal, a->info);
    if (role != NULL)
        buf_printf(out,
                   "--acls would refuse the reservation of '%s' for the role '%s'. List that "
                   "principal in reserve_resources. ANY would let everybody reserve\n",
                   principal, role);
}

static void on_pause(void *ctx)
{
    const struct master_server *server = ctx;
    master_hold_offers(server->core, true);
    master_rescind_offers(server->core, env_now(server->env));
}

static bool leave(void *ctx)
{
    const struct master_server *server = ctx;
    replica_leave(server->replica, false);
    return true;
}

static void wait_for_lock(struct master_server *server)
{
    const char *address = api_locking_own_address(false);
    if (address != NULL && !replica_is_shared(server->replica) &&
        replica_would_be(server->replica, address))
        text_format(known_address, sizeof(known_address), "%s", address);
    api_locking_add(server->router, &(struct locking_part){.put_obstacles = put_obstacles,
                                                           .leave = leave,
                                                           .ctx = server,
                                                           .put_refusals = put_refusals,
                                                           .on_pause = on_pause});
}

// ---- the locksmith ----

static bool is_path(const struct http_request *r, const char *path)
{
    return strcmp(api_route_of(r)->path, path) == 0;
}

// Admits only /meseta, so nobody takes the locksmith for the cluster. After the lock, only reads.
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
        log_info("Taking the locksmith's CA, machines and accounts into the registry");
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

static void put_frameworks(struct json_writer *w, const struct master *m, const char *key,
                           bool of_services)
{
    json_key(w, key);
    json_object_open(w);
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        if (f->recovered && framework_is_service(f->info) == of_services)
            put_absent(w, f->id, f->info->name);
    }
    json_object_close(w);
}

static void put_principals(struct json_writer *w, const struct master *m)
{
    json_key(w, "principals");
    json_object_open(w);
    MAP_FOREACH (&m->frameworks, entry) {
        const struct framework *f = entry->value;
        if (f->info->principal != NULL)
            json_key_string(w, f->id, f->info->principal);
    }
    json_object_close(w);
}

// An agent that is registered here has shown its certificate, so it is closed. So is an unreachable
// one that has an owner, since it was registered once.
static void put_absentees(struct json_writer *w, const struct master *m, struct instant now)
{
    json_key(w, "awaited_agents");
    json_object_open(w);
    MAP_FOREACH (&m->recovered, entry)
        put_absent(w, entry->key, ((const struct recovered_agent *)entry->value)->info->hostname);
    json_object_close(w);
    json_key(w, "unreachable_agents");
    json_object_open(w);
    MAP_FOREACH (&m->unreachable, entry)
        if (master_agent_owner(m, entry->key) == NULL)
            put_absent(w, entry->key, ((const struct unreachable_agent *)entry->value)->hostname);
    json_object_close(w);
    put_frameworks(w, m, "services", true);
    put_frameworks(w, m, "frameworks", false);
    if (m->recovered.count > 0 && timer_is_set(&m->recovery))
        json_key_i64(w, "seconds_left", (m->recovery.deadline - now.mono) / NS_PER_S);
}

// Takes the locksmith's records. A registry that has a CA keeps it, so the request can be repeated.
static void serve_lock(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    if (api_is_get(r) && http_query(r, "logins") != NULL) { // also at a standby
        if (master_require_admin(r))
            api_locking_serve_logins(s->server->router, r);
        return;
    }
    if (!master_require_recovery(s->server, r) || !master_require_admin(r))
        return;
    if (!api_is_get(r) && access_cluster(s->core) == NULL && !take_records(s, r))
        return;
    struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_bool(&w, "has_authority", access_cluster(s->core) != NULL);
    put_principals(&w, s->server->core);
    put_absentees(&w, s->server->core, env_now(s->server->env));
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
    if (locking_roster() != NULL)
        wait_for_lock(s->server);
    if (membership_roster() == NULL)
        return;
    s->is_in_place = locking_is_in_place(membership_folder());
    if (locking_own_address() != NULL) {
        api_router_add(router, of_locksmith, s);
        api_router_set_check(router, admit_at_locksmith, s);
    } else if (s->is_in_place || roster_message(membership_roster())->was_open) {
        api_router_add(router, of_master, s);
    }
}
