// SPDX-License-Identifier: Apache-2.0
//
// Admits, renews and removes machines.

#include "access/internal.h"

#include "auth/roster_address.h"
#include "base/ascii.h"

enum {
    NAME_SIZE_MAX = 64,
    HOSTS_MAX = 32,
    KEY_DIGITS = 64,
    MACHINES_MAX = 100000,
    // A master's key is accepted without a valid certificate. So its revocation is kept for years,
    // and a master that was switched off still finds the proof of its removal.
    MASTER_REVOKED_S = 3650 * ACCESS_DAY_S,
};

// ---- hosts ----

static bool has_host(const Meseta__Access__Machine *machine, const char *host)
{
    for (size_t i = 0; i < machine->n_hosts; i++)
        if (strcmp(machine->hosts[i], host) == 0)
            return true;
    return false;
}

// Appends to the machine's hosts, up to HOSTS_MAX.
static int add_hosts(struct arena *arena, Meseta__Access__Machine *machine,
                     const char *const *hosts, size_t count, struct error *err)
{
    char **list = arena_calloc(arena, HOSTS_MAX, sizeof(*list));
    for (size_t i = 0; i < machine->n_hosts; i++)
        list[i] = machine->hosts[i];
    machine->hosts = list;
    for (size_t i = 0; i < count && machine->n_hosts < HOSTS_MAX; i++) {
        char *host = access_spell_host(arena, hosts[i]);
        if (host == NULL)
            return error_set(err, -EINVAL, "'%.80s' is neither a host name nor an IP address",
                             hosts[i]);
        if (!has_host(machine, host))
            list[machine->n_hosts++] = host;
    }
    return 0;
}

// Drops the hosts that another node already has, such as the address of Docker's bridge. A master
// always keeps its first host, since two masters may swap their addresses.
static void drop_hosts_of_others(const struct access *a, Meseta__Access__Machine *machine)
{
    size_t count = machine->master != NULL ? 1 : 0;
    for (size_t i = count; i < machine->n_hosts; i++) {
        const Meseta__Access__Machine *holder = map_get(&a->by_host, machine->hosts[i]);
        if (holder == NULL || strcmp(holder->name, machine->name) == 0)
            machine->hosts[count++] = machine->hosts[i];
    }
    machine->n_hosts = count;
}

static int check_master_host(const char *host, struct error *err)
{
    if (strchr(host, ':') == NULL)
        return 0;
    return error_set(err, -EINVAL,
                     "The masters cannot reach each other at '%s': give a host name or an IPv4 "
                     "address",
                     host);
}

// Returns the present address of the master or service with this seat.
static struct roster_address locate(const Meseta__Access__Machine *machine, const char *seat)
{
    return roster_address_at(seat, machine->hosts, machine->n_hosts);
}

// ---- certificates ----

static void note_certificate(Meseta__Access__Key *key, const Meseta__Access__Cluster *cluster,
                             int64_t now)
{
    char *signer = cluster->authorities[0]->fingerprint;
    if (!text_is_equal(key->authority, signer))
        key->former_authority = key->authority;
    else if (!access_is_just_renewed(cluster, key, now))
        key->former_authority = NULL; // or each renewal would keep the former CA trusted
    key->authority = signer;
    key->renewed = now;
    key->newest_expires = now + cluster->lifetime_seconds;
    key->has_newest_expires = key->newest_expires < key->expires;
    if (!key->has_newest_expires)
        key->expires = key->newest_expires;
}

// Describes the node's certificate. It leaves out the hosts that a master has taken over.
static struct access_grant make_grant(const struct access *a,
                                      const Meseta__Access__Machine *machine, enum member_kind kind)
{
    Meseta__Access__Machine own = *machine;
    own.hosts = arena_dup(a->scratch, machine->hosts, machine->n_hosts * sizeof(*own.hosts));
    drop_hosts_of_others(a, &own);
    return (struct access_grant){.kind = kind,
                                 .name = machine->name,
                                 .hosts = own.hosts,
                                 .host_count = own.n_hosts,
                                 .lifetime_s = access_cluster(a)->lifetime_seconds};
}

static Meseta__Access__Machine *copy_machine(struct access *a, const Meseta__Access__Machine *from)
{
    return WIRE_COPY(a->scratch, Meseta__Access__Machine, from);
}

// ---- joining ----

static Meseta__Access__Key *draft_key(struct arena *arena, const char *fingerprint,
                                      const Meseta__Access__Cluster *cluster, int64_t now)
{
    Meseta__Access__Key *key = WIRE_NEW(arena, Meseta__Access__Key, meseta__access__key);
    key->fingerprint = (char *)fingerprint;
    note_certificate(key, cluster, now);
    return key;
}

static int draft_addresses(struct arena *arena, const struct access_newcomer *newcomer,
                           Meseta__Access__Machine *machine, struct error *err)
{
    const char *host = machine->hosts[0];
    if (newcomer->port == 0 || newcomer->port > UINT16_MAX || newcomer->service_port > UINT16_MAX)
        return error_set(err, -EINVAL, "A master needs ports between 1 and 65535");
    if (check_master_host(host, err) < 0)
        return -EINVAL;
    if (strcmp(newcomer->keys[MEMBER_KIND_MASTER], newcomer->keys[MEMBER_KIND_AGENT]) == 0)
        return error_set(err, -EINVAL, "The master and its agent each need a key of their own");
    machine->address = arena_printf(arena, "%s:%u", host, newcomer->port);
    if (newcomer->service_port != 0)
        machine->service = arena_printf(arena, "%s:%u", host, newcomer->service_port);
    return 0;
}

int access_draft_machine(struct arena *arena, const struct access_newcomer *newcomer,
                         const Meseta__Access__Cluster *cluster, int64_t now,
                         Meseta__Access__Machine **ret_machine, struct error *err)
{
    Meseta__Access__Machine *machine =
        WIRE_NEW(arena, Meseta__Access__Machine, meseta__access__machine);
    int r = access_check_name(newcomer->name, "a machine", NAME_SIZE_MAX, err);
    if (r == 0)
        r = add_hosts(arena, machine, newcomer->hosts, newcomer->host_count, err);
    if (r < 0)
        return r;
    if (machine->n_hosts == 0)
        return error_set(err, -EINVAL, "A machine needs a host name or an address");
    machine->name = (char *)newcomer->name;
    machine->joined = now;
    machine->token = (char *)newcomer->token_hash;
    machine->agent = draft_key(arena, newcomer->keys[MEMBER_KIND_AGENT], cluster, now);
    if (newcomer->keys[MEMBER_KIND_MASTER] != NULL) {
        machine->master = draft_key(arena, newcomer->keys[MEMBER_KIND_MASTER], cluster, now);
        r = draft_addresses(arena, newcomer, machine, err);
        if (r < 0)
            return r;
    }
    *ret_machine = machine;
    return 0;
}

int access_check_new_key(const struct access *a, const char *key, struct error *err)
{
    if (map_has(&a->by_key, key) || access_get(a, ACCESS_LAPTOPS, key) != NULL ||
        access_get(a, ACCESS_REVOKED, key) != NULL)
        return error_set(err, -EEXIST,
                         "This key is or was in use in the cluster: join with a new key");
    return 0;
}

static int refuse_taken(const char *what, const char *value, const char *holder, struct error *err)
{
    return error_set(err, -EEXIST,
                     "The %s '%s' belongs to the machine '%s': choose another, or if that machine "
                     "was reinstalled or is gone, run 'mesos node remove %s' on a master first",
                     what, value, holder, holder);
}

static size_t count_masters(const struct access *a)
{
    size_t count = 0;
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry)
        if (((const Meseta__Access__Machine *)entry->value)->master != NULL)
            count++;
    return count;
}

static int check_new_master(const struct access *a, const Meseta__Access__Machine *machine,
                            struct error *err)
{
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry) {
        const Meseta__Access__Machine *other = entry->value;
        if (strcmp(locate(other, other->address).text, machine->address) == 0)
            return refuse_taken("address", machine->address, other->name, err);
    }
    if (count_masters(a) >= ACCESS_MASTERS_MAX)
        return error_set(err, -EPERM,
                         "The cluster has %d masters, and takes no more: join as an agent",
                         ACCESS_MASTERS_MAX);
    return access_check_new_key(a, machine->master->fingerprint, err);
}

static int check_new_machine(const struct access *a, const Meseta__Access__Machine *machine,
                             struct error *err)
{
    const Meseta__Access__Machine *holder = map_get(&a->by_host, machine->hosts[0]);
    if (access_get(a, ACCESS_MACHINES, machine->name) != NULL)
        return refuse_taken("name", machine->name, machine->name, err);
    if (holder != NULL)
        return refuse_taken("address", machine->hosts[0], holder->name, err);
    if (a->tables[ACCESS_MACHINES].count >= MACHINES_MAX)
        return error_set(err, -EPERM,
                         "The cluster has %d machines: remove those that are gone with 'mesos "
                         "node remove'",
                         MACHINES_MAX);
    int r = access_check_new_key(a, machine->agent->fingerprint, err);
    return r == 0 && machine->master != NULL ? check_new_master(a, machine, err) : r;
}

// Gives a newcomer other seats if it has the former address of a master, which keeps its seats.
static void avoid_taken_seats(struct access *a, Meseta__Access__Machine *machine)
{
    bool is_taken = false;
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry) {
        const Meseta__Access__Machine *other = entry->value;
        if (other->master == NULL ||
            strcmp(locate(other, other->address).text, other->address) == 0)
            continue;
        is_taken = is_taken || strcmp(other->address, machine->address) == 0 ||
                   (other->service != NULL && text_is_equal(other->service, machine->service));
    }
    if (!is_taken)
        return;
    char *host =
        arena_printf(a->scratch, "seat-%.*s", ACCESS_ID_SIZE, machine->master->fingerprint);
    machine->address = arena_strdup(a->scratch, roster_address_at(machine->address, &host, 1).text);
    if (machine->service != NULL)
        machine->service =
            arena_strdup(a->scratch, roster_address_at(machine->service, &host, 1).text);
}

// Finds a node that repeats its join after a lost answer. It has proven its keys, as for a renewal.
static const Meseta__Access__Machine *find_repeated(const struct access *a,
                                                    const struct access_newcomer *newcomer)
{
    const Meseta__Access__Machine *known = access_get(a, ACCESS_MACHINES, newcomer->name);
    if (known == NULL || strcmp(known->agent->fingerprint, newcomer->keys[MEMBER_KIND_AGENT]) != 0)
        return NULL;
    const char *master = known->master != NULL ? known->master->fingerprint : NULL;
    return text_is_equal(master, newcomer->keys[MEMBER_KIND_MASTER]) ? known : NULL;
}

// Refuses a repeated join from another address, since the group may know the first address.
static int check_repeated(struct access *a, const Meseta__Access__Machine *known,
                          const struct access_newcomer *newcomer, int64_t now, struct error *err)
{
    Meseta__Access__Machine *draft;
    int r = access_draft_machine(a->scratch, newcomer, access_cluster(a), now, &draft, err);
    if (r < 0)
        return r;
    const struct roster_address address = locate(known, known->address);
    const struct roster_address service = locate(known, known->service);
    if (strcmp(locate(draft, draft->address).text, address.text) == 0 &&
        strcmp(locate(draft, draft->service).text, service.text) == 0)
        return 0;
    return error_set(err, -EEXIST,
                     "'%s' has joined already, with its master at %s and its service at %s: give "
                     "that address and those ports again",
                     known->name, address.text, known->service != NULL ? service.text : "none");
}

static int admit_machine(struct access *a, const Meseta__Access__Token *token,
                         const struct access_newcomer *newcomer, int64_t now,
                         Meseta__Access__Machine **ret_machine, struct error *err)
{
    Meseta__Access__Machine *machine;
    int r = access_check_token(a, token, now, err);
    if (r < 0)
        return r;
    r = access_draft_machine(a->scratch, newcomer, access_cluster(a), now, &machine, err);
    if (r < 0)
        return r;
    r = check_new_machine(a, machine, err);
    if (r < 0)
        return r;
    drop_hosts_of_others(a, machine);
    if (machine->master != NULL)
        avoid_taken_seats(a, machine);
    machine->has_may_vouch = machine->may_vouch = token->may_vouch;
    machine->has_awaits_group = machine->awaits_group = machine->master != NULL;
    access_use_token(a, token);
    *ret_machine = machine;
    return 0;
}

static int check_keys(const Meseta__Access__Token *token, const struct access_newcomer *newcomer,
                      struct error *err)
{
    bool is_person = token->user != NULL, is_master = strcmp(token->kind, "master") == 0;
    if ((newcomer->keys[MEMBER_KIND_PERSON] != NULL) == is_person &&
        (newcomer->keys[MEMBER_KIND_AGENT] != NULL) == !is_person &&
        (newcomer->keys[MEMBER_KIND_MASTER] != NULL) == is_master)
        return 0;
    if (is_person)
        return error_set(err, -EACCES, "This token admits only a laptop: use it in 'mesos login'");
    return error_set(err, -EACCES, "This token admits only %s: use it in 'mesos cluster join'",
                     is_master ? "a master with its agent" : "an agent");
}

int access_join(struct access *a, const struct access_newcomer *newcomer, int64_t now,
                struct access_grant ret_grants[MEMBER_KIND_COUNT], struct error *err)
{
    const Meseta__Access__Token *token;
    int r = access_find_token(a, newcomer->token_hash, &token, err);
    if (r == 0)
        r = check_keys(token, newcomer, err);
    if (r < 0)
        return r;
    memset(ret_grants, 0, MEMBER_KIND_COUNT * sizeof(*ret_grants));
    if (token->user != NULL)
        return access_join_laptop(a, token, newcomer, now, &ret_grants[MEMBER_KIND_PERSON], err);
    const Meseta__Access__Machine *known = find_repeated(a, newcomer);
    Meseta__Access__Machine *machine = NULL;
    if (known != NULL) {
        r = check_repeated(a, known, newcomer, now, err);
        machine = copy_machine(a, known);
    } else {
        r = admit_machine(a, token, newcomer, now, &machine, err);
    }
    if (r < 0)
        return r;
    note_certificate(machine->agent, access_cluster(a), now);
    ret_grants[MEMBER_KIND_AGENT] = make_grant(a, machine, MEMBER_KIND_AGENT);
    if (machine->master != NULL) {
        note_certificate(machine->master, access_cluster(a), now);
        ret_grants[MEMBER_KIND_MASTER] = make_grant(a, machine, MEMBER_KIND_MASTER);
    }
    access_put(a, ACCESS_MACHINES, machine->name, &machine->base);
    return 0;
}

// ---- who holds a key ----

static int refuse_unlisted(struct error *err)
{
    return error_set(err, -EACCES,
                     "The cluster does not list this key. It was removed, or the leader has an "
                     "older registry. If that lasts, join again with a new token from an admin; on "
                     "an agent, add --again");
}

int access_find_holder(const struct access *a, const char *principal, const char *key,
                       const Meseta__Access__Machine **ret_machine, struct error *err)
{
    const Meseta__Access__Machine *machine = map_get(&a->by_key, key);
    if (machine == NULL)
        return refuse_unlisted(err);
    bool is_agent = strcmp(machine->agent->fingerprint, key) == 0;
    const char *prefix = is_agent ? PRINCIPAL_AGENT_PREFIX : PRINCIPAL_MASTER_PREFIX;
    if (!text_starts_with(principal, prefix) ||
        strcmp(principal + strlen(prefix), machine->name) != 0)
        return error_set(err, -EACCES, "This key is that of %s%s, and not of %.80s", prefix,
                         machine->name, principal);
    *ret_machine = machine;
    return 0;
}

// ---- renewing ----

// Replaces a node's hosts. A host that another node has is dropped and not refused, since that node
// may have yet to report its own change.
static int change_hosts(struct access *a, Meseta__Access__Machine *machine,
                        const char *const *hosts, size_t count, struct error *err)
{
    Meseta__Access__Machine changed = *machine;
    changed.n_hosts = 0;
    int r = add_hosts(a->scratch, &changed, hosts, count, err);
    if (r == 0 && machine->master != NULL)
        r = check_master_host(changed.hosts[0], err);
    if (r < 0)
        return r;
    drop_hosts_of_others(a, &changed);
    if (changed.n_hosts > 0)
        *machine = changed;
    return 0;
}

int access_renew(struct access *a, const char *key, const char *const *hosts, size_t host_count,
                 int64_t now, struct access_grant *ret_grant, struct error *err)
{
    const Meseta__Access__Laptop *laptop = access_get(a, ACCESS_LAPTOPS, key);
    if (laptop != NULL) {
        *ret_grant = access_grant_laptop(a, laptop);
        return 0;
    }
    const Meseta__Access__Machine *known = map_get(&a->by_key, key);
    if (known == NULL)
        return refuse_unlisted(err);
    Meseta__Access__Machine *machine = copy_machine(a, known);
    bool is_agent = strcmp(machine->agent->fingerprint, key) == 0;
    // The hosts of a master are in the roster, so its agent's key must not change them.
    if (host_count > 0 && (!is_agent || machine->master == NULL)) {
        int r = change_hosts(a, machine, hosts, host_count, err);
        if (r < 0)
            return r;
    }
    note_certificate(is_agent ? machine->agent : machine->master, access_cluster(a), now);
    access_put(a, ACCESS_MACHINES, machine->name, &machine->base);
    *ret_grant = make_grant(a, machine, is_agent ? MEMBER_KIND_AGENT : MEMBER_KIND_MASTER);
    return 0;
}

int access_move_master(struct access *a, const char *key, const char *host, struct error *err)
{
    const Meseta__Access__Machine *known = map_get(&a->by_key, key);
    if (known == NULL || known->master == NULL || strcmp(known->master->fingerprint, key) != 0)
        return error_set(err, -ENOENT, "No master has this key");
    if (text_is_equal_nocase(known->hosts[0], host))
        return 0;
    Meseta__Access__Machine *machine = copy_machine(a, known);
    machine->hosts[0] = (char *)host;
    int r = change_hosts(a, machine, (const char *const *)machine->hosts, machine->n_hosts, err);
    if (r < 0)
        return r;
    access_put(a, ACCESS_MACHINES, machine->name, &machine->base);
    return 1;
}

// ---- what admins change ----

static int find_machine(const struct access *a, const char *name,
                        const Meseta__Access__Machine **ret_machine, struct error *err)
{
    *ret_machine = access_get(a, ACCESS_MACHINES, name);
    if (*ret_machine == NULL)
        return error_set(err, -ENOENT, "There is no machine '%.80s': see 'mesos machine list'",
                         name);
    return 0;
}

int access_find_removable(const struct access *a, const char *name,
                          const Meseta__Access__Machine **ret_machine, struct error *err)
{
    int r = find_machine(a, name, ret_machine, err);
    if (r == 0 && (*ret_machine)->master != NULL && count_masters(a) == 1)
        return error_set(err, -EPERM, "'%s' is the last master: let another one join first", name);
    return r;
}

// Revokes a key until it expires, and until all passes that it may have vouched for expire.
static void revoke_key(struct access *a, const Meseta__Access__Key *key, int64_t now)
{
    int64_t passes_end = now + ACCESS_PASS_LIFETIME_S;
    access_revoke(a, key->fingerprint, key->expires > passes_end ? key->expires : passes_end);
}

static int shut_master_out(struct access *a, const char *key, const Meseta__Access__Authority *next,
                           int64_t now, struct error *err)
{
    int r = 0;
    if (access_signer(a)->is_of_site)
        access_expose_authority(a);
    else
        r = access_replace_authority(a, next, true, now, err);
    if (r == 0)
        access_revoke(a, key, now + MASTER_REVOKED_S);
    return r;
}

int access_remove_machine(struct access *a, const char *name, const Meseta__Access__Authority *next,
                          int64_t now, struct error *err)
{
    const Meseta__Access__Machine *machine;
    int r = access_find_removable(a, name, &machine, err);
    if (r < 0)
        return r;
    if (machine->master != NULL) {
        r = shut_master_out(a, machine->master->fingerprint, next, now, err);
        if (r < 0)
            return r;
        access_withdraw_tokens_of(a, arena_printf(a->scratch, PRINCIPAL_MASTER_PREFIX "%s", name));
    }
    revoke_key(a, machine->agent, now);
    access_delete(a, ACCESS_MACHINES, machine->name);
    return 0;
}

int access_remove_forgotten_master(struct access *a, const char *key,
                                   const Meseta__Access__Authority *next, int64_t now,
                                   struct error *err)
{
    const Meseta__Access__Machine *machine = map_get(&a->by_key, key);
    if (machine != NULL)
        return error_set(err, -EEXIST, "This key is that of '%s': run 'mesos machine remove %s'",
                         machine->name, machine->name);
    if (access_get(a, ACCESS_LAPTOPS, key) != NULL)
        return error_set(err, -EEXIST, "This key is a laptop's: see 'mesos user list'");
    if (access_get(a, ACCESS_REVOKED, key) != NULL)
        return 1;
    if (!ascii_is_hex(key, KEY_DIGITS))
        return error_set(err, -EINVAL, "A key has %d hexadecimal digits, as in roster.json",
                         KEY_DIGITS);
    return shut_master_out(a, key, next, now, err);
}

int access_replace_masters(struct access *a, const struct access_newcomer *newcomer,
                           const Meseta__Roster__Roster *roster,
                           const Meseta__Access__Authority *next, int64_t now, struct error *err)
{
    Meseta__Access__Machine *machine;
    int r = shut_master_out(a, roster->masters[0]->key, next, now, err);
    if (r < 0)
        return r;
    for (size_t i = 1; i < roster->n_masters; i++)
        access_revoke(a, roster->masters[i]->key, now + MASTER_REVOKED_S);
    MAP_FOREACH (&a->tables[ACCESS_LAPTOPS], entry) {
        const Meseta__Access__Laptop *laptop = entry->value;
        (void)access_remove_laptop(a, laptop->user, laptop->key, now, NULL);
    }
    Meseta__Access__Cluster cluster = *access_cluster(a);
    cluster.has_lost_version = true;
    cluster.lost_version = cluster.version;
    access_put(a, ACCESS_CLUSTER, "", &cluster.base);
    MAP_FOREACH (&a->tables[ACCESS_GRANTS], entry) // since an earlier restore
        access_delete(a, ACCESS_GRANTS, entry->key);
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry) {
        const Meseta__Access__Machine *lost = entry->value;
        if (lost->master == NULL)
            continue;
        access_revoke(a, lost->master->fingerprint, now + MASTER_REVOKED_S);
        revoke_key(a, lost->agent, now);
        access_delete(a, ACCESS_MACHINES, lost->name);
    }
    r = access_draft_machine(a->scratch, newcomer, access_cluster(a), now, &machine, err);
    if (r < 0)
        return r;
    const Meseta__Access__Machine *holder = access_get(a, ACCESS_MACHINES, machine->name);
    if (holder != NULL || (holder = map_get(&a->by_host, machine->hosts[0])) != NULL)
        return error_set(err, -EEXIST,
                         "The node '%s' of the backup has this machine's name or address: give "
                         "another with --name or --address",
                         holder->name);
    drop_hosts_of_others(a, machine);
    access_put(a, ACCESS_MACHINES, machine->name, &machine->base);
    access_begin_hold(a);
    return 0;
}

int access_set_vouching(struct access *a, const char *name, bool may_vouch, int64_t now,
                        struct error *err)
{
    const Meseta__Access__Machine *known;
    int r = find_machine(a, name, &known, err);
    if (r < 0)
        return r;
    if (known->master != NULL && !may_vouch)
        return error_set(err, -EPERM, "'%s' is a master, and a master is always a login node",
                         name);
    const char *key = known->agent->fingerprint;
    if (known->may_vouch && !may_vouch)
        access_revoke_voucher(a, key, now + ACCESS_PASS_LIFETIME_S);
    if (may_vouch && access_get(a, ACCESS_REVOKED, key) != NULL)
        access_delete(a, ACCESS_REVOKED, key);
    Meseta__Access__Machine machine = *known;
    machine.has_may_vouch = machine.may_vouch = may_vouch;
    access_put(a, ACCESS_MACHINES, name, &machine.base);
    if (may_vouch)
        access_note_grant(a, ACCESS_MACHINES, name, (Meseta__Access__Grant){.may_vouch = true});
    return 0;
}

void access_note_in_group(struct access *a, const char *name)
{
    Meseta__Access__Machine *machine = copy_machine(a, access_get(a, ACCESS_MACHINES, name));
    machine->has_awaits_group = machine->awaits_group = false;
    access_put(a, ACCESS_MACHINES, name, &machine->base);
}
