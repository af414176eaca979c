// SPDX-License-Identifier: Apache-2.0
//
// Keeps the records and their indexes, tells the shell what to store, and makes the roster.

#include "access/internal.h"
#include "base/host.h"

static const struct {
    const char *prefix;
    const ProtobufCMessageDescriptor *descriptor;
    bool is_in_roster; // of the machines, only masters are: see is_shown_alike()
} tables[ACCESS_TABLE_COUNT] = {
    [ACCESS_CLUSTER] = {"access/cluster", &meseta__access__cluster__descriptor, true},
    [ACCESS_MACHINES] = {"access/machines/", &meseta__access__machine__descriptor, false},
    [ACCESS_ACCOUNTS] = {"access/accounts/", &meseta__roster__roster__account__descriptor, true},
    [ACCESS_PROJECTS] = {"access/projects/", &meseta__roster__roster__project__descriptor, true},
    [ACCESS_LAPTOPS] = {"access/laptops/", &meseta__access__laptop__descriptor, false},
    [ACCESS_TOKENS] = {ACCESS_TOKEN_PREFIX, &meseta__access__token__descriptor, false},
    [ACCESS_SESSIONS] = {"access/sessions/", &meseta__access__session__descriptor, false},
    [ACCESS_REVOKED] = {"access/revoked/", &meseta__roster__roster__revoked__descriptor, true},
    [ACCESS_GROUPS] = {"access/groups/", &meseta__access__group__descriptor, false},
    [ACCESS_ENROLLED] = {"access/enrolled/", &meseta__access__enrollment__descriptor, false},
    [ACCESS_SECRETS] = {"access/secrets/", &meseta__access__secret__descriptor, false},
    [ACCESS_GRANTS] = {"access/grants/", &meseta__access__grant__descriptor, false},
    [ACCESS_SETTINGS] = {"access/settings", &meseta__settings__stored__descriptor, false},
};

struct access *access_new(void)
{
    struct access *a = mem_zalloc(sizeof(*a));
    a->scratch = arena_new(0, 0);
    return a;
}

static void free_retired(struct access *a)
{
    while (a->retired_count > 0)
        arena_free(a->retired[--a->retired_count]);
    arena_reset(a->scratch);
}

struct access *access_free(struct access *a)
{
    if (a == NULL)
        return NULL;
    free_retired(a);
    MAP_FOREACH (&a->arenas, entry)
        arena_free(entry->value);
    for (size_t i = 0; i < ACCESS_TABLE_COUNT; i++)
        map_free(&a->tables[i]);
    map_free(&a->arenas);
    map_free(&a->changed);
    map_free(&a->by_key);
    map_free(&a->by_host);
    arena_free(a->scratch);
    mem_free(a->retired);
    mem_free(a);
    return NULL;
}

const struct map *access_table(const struct access *a, enum access_table table)
{
    return &a->tables[table];
}

const Meseta__Access__Cluster *access_cluster(const struct access *a)
{
    return access_get(a, ACCESS_CLUSTER, "");
}

const Meseta__Settings__Stored *access_settings(const struct access *a)
{
    return access_get(a, ACCESS_SETTINGS, "");
}

void access_put_settings(struct access *a, const Meseta__Settings__Stored *stored)
{
    access_put(a, ACCESS_SETTINGS, "", &stored->base);
}

const Meseta__Access__Machine *access_find_machine_at(const struct access *a, const char *host)
{
    if (host == NULL || !host_is_loopback(host))
        return host != NULL ? map_get(&a->by_host, host) : NULL;
    // Each machine has loopback hosts, so only the host by which it is reached counts.
    const Meseta__Access__Machine *found = NULL;
    size_t count = 0;
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry) {
        const Meseta__Access__Machine *machine = entry->value;
        if (machine->n_hosts > 0 && strcmp(machine->hosts[0], host) == 0) {
            found = machine;
            count++;
        }
    }
    return count == 1 ? found : NULL;
}

// ---- records ----

static void set_or_remove(struct map *map, const char *key, const void *value)
{
    if (value != NULL)
        map_put(map, key, (void *)value);
    else
        map_remove(map, key);
}

// `value` is the machine, or NULL to take it out of the indexes.
static void index_machine(struct access *a, const Meseta__Access__Machine *machine,
                          const void *value)
{
    if (machine == NULL)
        return;
    set_or_remove(&a->by_key, machine->agent->fingerprint, value);
    if (machine->master != NULL)
        set_or_remove(&a->by_key, machine->master->fingerprint, value);
    for (size_t i = 0; i < machine->n_hosts; i++) {
        // Only a master's address is taken from another machine, which may still list it.
        const Meseta__Access__Machine *holder = map_get(&a->by_host, machine->hosts[i]);
        bool takes = value != NULL && (holder == NULL || (i == 0 && machine->master != NULL));
        if (!host_is_loopback(machine->hosts[i]) && (takes || holder == machine))
            set_or_remove(&a->by_host, machine->hosts[i], value);
    }
}

// Takes the arena. It and the message are NULL for a deletion.
static void set_record(struct access *a, enum access_table table, const char *whole_key,
                       struct arena *arena, const void *message)
{
    const char *key = whole_key + strlen(tables[table].prefix);
    struct arena *former = map_get(&a->arenas, whole_key);
    if (former != NULL) {
        a->retired = mem_realloc_array(a->retired, a->retired_count + 1, sizeof(void *));
        a->retired[a->retired_count++] = former;
    }
    if (table == ACCESS_MACHINES) {
        index_machine(a, access_get(a, table, key), NULL);
        index_machine(a, message, message);
    }
    set_or_remove(&a->arenas, whole_key, arena);
    set_or_remove(&a->tables[table], key, message);
}

// Whether the roster shows both records alike. A mere renewal must not wake every mesos-door.
static bool is_shown_alike(const Meseta__Access__Machine *one, const Meseta__Access__Machine *other)
{
    bool is_master = one != NULL && one->master != NULL;
    if (is_master != (other != NULL && other->master != NULL))
        return false;
    if (!is_master)
        return true;
    if (one->n_hosts != other->n_hosts)
        return false;
    for (size_t i = 0; i < one->n_hosts; i++)
        if (strcmp(one->hosts[i], other->hosts[i]) != 0)
            return false;
    return true;
}

static void change(struct access *a, enum access_table table, const char *key, struct arena *arena,
                   const void *message)
{
    const char *whole_key = arena_printf(a->scratch, "%s%s", tables[table].prefix, key);
    if (tables[table].is_in_roster)
        a->has_new_roster = true;
    if (table == ACCESS_MACHINES && !is_shown_alike(access_get(a, table, key), message))
        a->has_new_roster = true;
    map_put(&a->changed, whole_key, (void *)((uintptr_t)table + 1));
    set_record(a, table, whole_key, arena, message);
}

const void *access_put(struct access *a, enum access_table table, const char *key,
                       const ProtobufCMessage *message)
{
    CHECK(message->descriptor == tables[table].descriptor);
    struct arena *arena = arena_new(512, 0);
    const ProtobufCMessage *copy = wire_copy(arena, message);
    change(a, table, key, arena, copy);
    return copy;
}

void access_delete(struct access *a, enum access_table table, const char *key)
{
    CHECK(access_get(a, table, key) != NULL);
    change(a, table, key, NULL, NULL);
}

static void put_revoked(struct access *a, const char *key, int64_t expires, bool only_as_voucher)
{
    Meseta__Roster__Roster__Revoked revoked = MESETA__ROSTER__ROSTER__REVOKED__INIT;
    revoked.key = (char *)key;
    revoked.until = expires + ACCESS_SLACK_S;
    revoked.has_only_as_voucher = revoked.only_as_voucher = only_as_voucher;
    access_put(a, ACCESS_REVOKED, key, &revoked.base);
}

void access_revoke(struct access *a, const char *key, int64_t expires)
{
    put_revoked(a, key, expires, false);
}

void access_revoke_voucher(struct access *a, const char *key, int64_t expires)
{
    put_revoked(a, key, expires, true);
}

// ---- the registry ----

int access_load(struct access *a, const char *key, const void *value, size_t size,
                struct error *err)
{
    for (int table = 0; table < ACCESS_TABLE_COUNT; table++) {
        if (!text_starts_with(key, tables[table].prefix))
            continue;
        AUTO_ARENA struct arena *arena = arena_new(512, 0);
        ProtobufCMessage *message;
        int r = wire_decode_own(tables[table].descriptor, arena, value, size, NULL, &message, err);
        if (r < 0)
            return error_wrap(err, r, "Cannot read registry entry %s", key);
        set_record(a, (enum access_table)table, key, TAKE_PTR(arena), message);
        return 0;
    }
    return error_set(err, -EBADMSG, "The registry has an entry %s, which this master does not know",
                     key);
}

int access_loaded(struct access *a, struct error *err)
{
    const Meseta__Access__Cluster *cluster = access_cluster(a);
    if (a->arenas.count == 0)
        return 0;
    if (cluster == NULL || cluster->n_authorities == 0 || cluster->authorities[0]->key == NULL)
        return error_set(err, -EBADMSG, "The registry lists members, but no CA: restore a backup");
    return 0;
}

void access_adopt(struct access *a, const struct access *from)
{
    for (int table = 0; table < ACCESS_TABLE_COUNT; table++)
        MAP_FOREACH (&from->tables[table], entry)
            access_put(a, (enum access_table)table, entry->key, entry->value);
}

// Raises the roster's version. It follows the clock, so that a restored registry repeats none.
static void raise_version(struct access *a, int64_t now)
{
    Meseta__Access__Cluster cluster = *access_cluster(a);
    cluster.version++;
    if (cluster.version < (uint64_t)now * 1000)
        cluster.version = (uint64_t)now * 1000;
    access_put(a, ACCESS_CLUSTER, "", &cluster.base);
}

bool access_take_changes(struct access *a, int64_t now, access_change_fn *visit, void *ctx)
{
    bool has_new_roster = a->has_new_roster;
    if (has_new_roster)
        raise_version(a, now);
    MAP_FOREACH (&a->changed, entry) {
        enum access_table table = (enum access_table)((uintptr_t)entry->value - 1);
        const void *message = access_get(a, table, entry->key + strlen(tables[table].prefix));
        const void *value = NULL;
        size_t size = message != NULL ? wire_pack(message, &value) : 0;
        visit(ctx, entry->key, value, size);
    }
    map_clear(&a->changed);
    a->has_new_roster = false;
    free_retired(a);
    return has_new_roster;
}

// ---- the roster ----

static void *list_table(struct arena *arena, const struct map *table, size_t *ret_count)
{
    void **list = arena_calloc(arena, table->count + 1, sizeof(*list));
    *ret_count = 0;
    MAP_FOREACH (table, entry)
        list[(*ret_count)++] = entry->value;
    return list;
}

static Meseta__Roster__Roster__Master *show_master(struct arena *arena,
                                                   const Meseta__Access__Machine *machine)
{
    Meseta__Roster__Roster__Master *master =
        WIRE_NEW(arena, Meseta__Roster__Roster__Master, meseta__roster__roster__master);
    master->name = machine->name;
    master->key = machine->master->fingerprint;
    master->address = machine->address;
    master->service = machine->service;
    master->hosts = machine->hosts;
    master->n_hosts = machine->n_hosts;
    return master;
}

Meseta__Roster__Roster access_make_roster(const struct access *a, struct arena *arena)
{
    const Meseta__Access__Cluster *cluster = access_cluster(a);
    Meseta__Roster__Roster roster = MESETA__ROSTER__ROSTER__INIT;
    roster.version = cluster->version;
    roster.has_is_locking = roster.is_locking = cluster->is_locking;
    roster.has_is_closing = roster.is_closing = cluster->is_closing;
    roster.has_was_open = roster.was_open = cluster->was_open;
    roster.has_era = cluster->has_era;
    roster.era = cluster->era;
    roster.changes = cluster->changes;
    roster.n_changes = cluster->n_changes;
    roster.authorities = arena_calloc(arena, cluster->n_authorities, sizeof(char *));
    for (size_t i = 0; i < cluster->n_authorities; i++)
        roster.authorities[roster.n_authorities++] = cluster->authorities[i]->certificate;
    roster.masters = arena_calloc(arena, a->tables[ACCESS_MACHINES].count, sizeof(void *));
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry) {
        const Meseta__Access__Machine *machine = entry->value;
        if (machine->master != NULL)
            roster.masters[roster.n_masters++] = show_master(arena, machine);
    }
    roster.accounts = list_table(arena, &a->tables[ACCESS_ACCOUNTS], &roster.n_accounts);
    roster.projects = list_table(arena, &a->tables[ACCESS_PROJECTS], &roster.n_projects);
    roster.revoked = list_table(arena, &a->tables[ACCESS_REVOKED], &roster.n_revoked);
    access_show_hold(a, arena, &roster);
    return roster;
}

void access_put_roster(const struct access *a, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Meseta__Roster__Roster roster = access_make_roster(a, arena);
    wire_json_encode(&roster.base, out);
}
