// SPDX-License-Identifier: Apache-2.0
//
// Founds the cluster, replaces its CA, changes its settings, and drops expired records.

#include "access/internal.h"
#include "access/sessions.h"

enum {
    LIFETIME_MIN_S = 60,
    LIFETIME_MAX_S = 366 * ACCESS_DAY_S,
    RESERVE_S = 2 * LIFETIME_MAX_S, // the cluster's own CA is replaced so long before its end
    AUTHORITIES_MAX = 8,
    TOKEN_MEMORY_S = 7 * ACCESS_DAY_S, // an expired token is kept so long, to explain refusals
    DROPS_MAX = 200,                   // of a table in one batch
};

const Meseta__Access__Authority *access_signer(const struct access *a)
{
    return access_cluster(a)->authorities[0];
}

static int64_t find_pass_lifetime(const Meseta__Access__Cluster *cluster)
{
    int64_t lifetime = cluster->lifetime_seconds;
    return lifetime < ACCESS_PASS_LIFETIME_S ? lifetime : ACCESS_PASS_LIFETIME_S;
}

int64_t access_pass_lifetime(const struct access *a)
{
    return find_pass_lifetime(access_cluster(a));
}

bool access_is_just_renewed(const Meseta__Access__Cluster *cluster, const Meseta__Access__Key *key,
                            int64_t now)
{
    return now <= key->renewed + find_pass_lifetime(cluster) / 5;
}

int access_check_lifetime(int64_t seconds, struct error *err)
{
    if (seconds < LIFETIME_MIN_S || seconds > LIFETIME_MAX_S)
        return error_set(err, -EINVAL, "Certificates must last between a minute and 366 days");
    return 0;
}

int access_found(struct access *a, const Meseta__Access__Founding *founding, struct error *err)
{
    const Meseta__Access__Cluster *cluster = founding->cluster;
    const Meseta__Access__Machine *machine = founding->machine;
    CHECK(access_cluster(a) == NULL);
    if (cluster->n_authorities != 1 || cluster->authorities[0]->key == NULL)
        return error_set(err, -EINVAL, "it needs one CA with its key");
    if (machine->master == NULL || machine->address == NULL || machine->n_hosts == 0)
        return error_set(err, -EINVAL, "its machine is no master");
    int r = access_check_lifetime(cluster->lifetime_seconds, err);
    if (r < 0)
        return r;
    access_put(a, ACCESS_CLUSTER, "", &cluster->base);
    access_put(a, ACCESS_MACHINES, machine->name, &machine->base);
    Meseta__Settings__Stored stored = MESETA__SETTINGS__STORED__INIT;
    stored.settings = founding->settings;
    stored.n_settings = founding->n_settings;
    if (stored.n_settings > 0)
        access_put_settings(a, &stored);
    return 0;
}

int access_change_settings(struct access *a, const Meseta__Access__Settings *settings,
                           struct error *err)
{
    Meseta__Access__Cluster cluster = *access_cluster(a);
    if ((settings->is_locking || settings->is_closing) && !cluster.is_locking)
        return error_set(err, -EPERM, "The cluster is locked, and cannot be opened again");
    if (settings->has_is_locking && !settings->is_locking && cluster.is_locking) {
        if (!cluster.is_closing)
            return error_set(err, -EPERM,
                             "Another command has ended the pause of the offers, so new tasks may "
                             "have started");
        cluster.is_locking = false;
        cluster.has_was_open = cluster.was_open = true;
    }
    cluster.has_is_closing = cluster.is_closing = settings->is_closing && cluster.is_locking;
    if (settings->ends_hold)
        cluster.has_holds_logins = cluster.holds_logins = false;
    if (settings->has_lifetime_seconds)
        cluster.lifetime_seconds = settings->lifetime_seconds;
    int r = access_check_lifetime(cluster.lifetime_seconds, err);
    if (r == 0)
        access_put(a, ACCESS_CLUSTER, "", &cluster.base);
    return r;
}

// ---- replacing ----

static Meseta__Access__Cluster *copy_cluster(struct access *a)
{
    return WIRE_COPY(a->scratch, Meseta__Access__Cluster, access_cluster(a));
}

// Accepts a newer certificate for the CA's present key, unless that key must stop being trusted.
static int check_same_key(const struct access *a, bool is_at_once, struct error *err)
{
    if (is_at_once || access_signer(a)->is_exposed)
        return error_set(err, -EEXIST,
                         "This CA has the key of the present one, so it would shut nobody out: "
                         "make one with a new key");
    return 0;
}

// Begins a new era. Its number follows the clock, so that a restored registry repeats no era.
static void begin_era(Meseta__Access__Cluster *cluster, int64_t now)
{
    cluster->has_era = true;
    cluster->era = cluster->era < now ? now : cluster->era + 1;
}

int access_replace_authority(struct access *a, const Meseta__Access__Authority *next,
                             bool is_at_once, int64_t now, struct error *err)
{
    if (strcmp(next->fingerprint, access_signer(a)->fingerprint) == 0) {
        int r = check_same_key(a, is_at_once, err);
        if (r < 0)
            return r;
    }
    Meseta__Access__Cluster *cluster = copy_cluster(a);
    Meseta__Access__Authority *list[AUTHORITIES_MAX] = {(Meseta__Access__Authority *)next};
    size_t count = 1;
    for (size_t i = 0; i < cluster->n_authorities && !is_at_once; i++) {
        Meseta__Access__Authority *former = cluster->authorities[i];
        if (former->is_exposed || strcmp(former->fingerprint, next->fingerprint) == 0)
            continue;
        if (count == AUTHORITIES_MAX)
            return error_set(err, -EPERM,
                             "%d CAs are still trusted: wait until the machines have renewed, or "
                             "drop the old ones with --now",
                             AUTHORITIES_MAX);
        if (former->key != NULL) {
            former->key = NULL;
            former->has_replaced = true;
            former->replaced = now;
        }
        list[count++] = former;
    }
    if (is_at_once || access_signer(a)->is_exposed)
        begin_era(cluster, now);
    cluster->authorities = list;
    cluster->n_authorities = count;
    access_put(a, ACCESS_CLUSTER, "", &cluster->base);
    return 0;
}

// Marks the CA as exposed, and drops the earlier CAs, which the removed master may have known too.
void access_expose_authority(struct access *a)
{
    Meseta__Access__Cluster *cluster = copy_cluster(a);
    cluster->n_authorities = 1;
    cluster->authorities[0]->has_is_exposed = cluster->authorities[0]->is_exposed = true;
    access_put(a, ACCESS_CLUSTER, "", &cluster->base);
}

bool access_wants_authority(const struct access *a, int64_t now)
{
    const Meseta__Access__Authority *signer = access_signer(a);
    return !signer->is_of_site && signer->expires - now < RESERVE_S &&
           access_cluster(a)->n_authorities < AUTHORITIES_MAX;
}

// ---- dropping ----

static bool may_show(const struct access *a, const Meseta__Access__Key *key, const char *authority,
                     int64_t now)
{
    if (key == NULL)
        return false;
    if (strcmp(key->authority, authority) == 0)
        return now <= key->expires;
    return text_is_equal(key->former_authority, authority) &&
           access_is_just_renewed(access_cluster(a), key, now);
}

size_t access_count_holders(const struct access *a, const char *authority, int64_t now)
{
    size_t count = 0;
    MAP_FOREACH (&a->tables[ACCESS_MACHINES], entry) {
        const Meseta__Access__Machine *machine = entry->value;
        if (may_show(a, machine->agent, authority, now) ||
            may_show(a, machine->master, authority, now))
            count++;
    }
    return count;
}

static bool is_needed(const struct access *a, const Meseta__Access__Authority *former, int64_t now)
{
    if (now <= former->replaced + access_pass_lifetime(a))
        return true; // for its passes
    return access_count_holders(a, former->fingerprint, now) > 0;
}

static void drop_authorities(struct access *a, int64_t now)
{
    if (access_cluster(a)->n_authorities == 1)
        return;
    Meseta__Access__Cluster *cluster = copy_cluster(a);
    size_t count = 1;
    for (size_t i = 1; i < cluster->n_authorities; i++)
        if (is_needed(a, cluster->authorities[i], now))
            cluster->authorities[count++] = cluster->authorities[i];
    if (count == cluster->n_authorities)
        return;
    cluster->n_authorities = count;
    access_put(a, ACCESS_CLUSTER, "", &cluster->base);
}

static int64_t find_end(enum access_table table, const void *record)
{
    if (table == ACCESS_TOKENS)
        return ((const Meseta__Access__Token *)record)->expires + TOKEN_MEMORY_S;
    return ((const Meseta__Roster__Roster__Revoked *)record)->until;
}

static void drop_ended(struct access *a, enum access_table table, int64_t now)
{
    size_t count = 0;
    MAP_FOREACH (&a->tables[table], entry) {
        if (find_end(table, entry->value) >= now)
            continue;
        access_delete(a, table, entry->key);
        if (++count == DROPS_MAX)
            return;
    }
}

void access_tidy(struct access *a, int64_t now, bool is_clock_steady)
{
    int64_t past = is_clock_steady ? now : 0;
    drop_authorities(a, now); // a node whose authority goes too early renews its certificate
    drop_ended(a, ACCESS_TOKENS, past);
    drop_ended(a, ACCESS_REVOKED, past);
    access_drop_ended_sessions(a, past);
}
