// SPDX-License-Identifier: Apache-2.0
//
// An identity is a name together with what proves it. So a person's requests from a removed laptop
// end, and those from her other machines go on. Like a user of login.c, it lives as long as the
// router. Only the cluster's authority and its masters can cause new ones.

#include "api/identity.h"

#include <errno.h>
#include <string.h>

#include "api/login.h"
#include "auth/hold.h"
#include "base/list.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "net/pki.h"

#define VIEW_FIRST (1u << 30) // above those of login.c

enum proof {
    PROOF_MASTER,  // a master's key: its own, or that of the master which speaks for it
    PROOF_KEY,     // the key of an agent or a laptop
    PROOF_VOUCHER, // the key of the agent that has vouched
    PROOF_HEARSAY, // the key of a master which says that an agent has vouched
    PROOF_SECRET,  // the hash of a named login's secret
};

struct identity {
    struct principal base;
    struct list link;
    unsigned view;
    enum proof proof;
    char *name, *hash;
    enum rank rank;
    char *user;
    struct map projects; // the owner strings of all projects that it has been in, as keys
};

struct identities {
    const struct roster *roster;
    const struct acls *acls;
    struct list all;  // identity.link
    struct list gone; // likewise; requests may still point to them
    unsigned count;
    struct map current; // by make_key
};

static char *make_key(enum proof proof, const char *hash, const char *name)
{
    return mem_printf("%d %s %s", (int)proof, hash, name);
}

static void note_projects(const struct roster *roster, struct identity *one)
{
    struct standing standing = roster_find_standing(roster, one->name);
    if (standing.rank == RANK_MEMBER && standing.projects != NULL)
        MAP_FOREACH (standing.projects, entry)
            map_put(&one->projects, entry->key, one);
}

static const struct principal *get(struct identities *all, enum proof proof, const char *hash,
                                   const char *name)
{
    AUTO_FREE char *key = make_key(proof, hash, name);
    struct identity *one = map_get(&all->current, key);
    if (one != NULL)
        return &one->base;
    struct standing standing = roster_find_standing(all->roster, name);
    one = mem_zalloc(sizeof(*one));
    one->view = VIEW_FIRST + all->count++;
    one->proof = proof;
    one->base.name = one->name = mem_strdup(name);
    one->base.is_of_roster = true;
    one->hash = mem_strdup(hash);
    one->rank = standing.rank;
    one->user = mem_strdup(standing.user);
    note_projects(all->roster, one);
    api_set_view(&one->base, all->acls, one->view);
    list_append(&all->all, &one->link);
    map_put(&all->current, key, one);
    return &one->base;
}

static bool still_counts(const struct roster *roster, const struct identity *one)
{
    struct standing standing = roster_find_standing(roster, one->name);
    if (standing.rank != one->rank || !text_is_equal(standing.user, one->user))
        return false;
    MAP_FOREACH (&one->projects, entry)
        if (!standing_acts_for(standing, entry->key))
            return false;
    if (one->proof == PROOF_MASTER || one->proof == PROOF_HEARSAY)
        return roster_find_master(roster, one->hash) != NULL;
    if (one->proof == PROOF_KEY || one->proof == PROOF_VOUCHER)
        return !roster_is_revoked(roster, one->hash);
    const Meseta__Roster__Roster__Account *account = roster_find_account(roster, one->name);
    return account != NULL && text_is_equal(account->secret_hash, one->hash);
}

bool identity_is_of_agent(const struct principal *who)
{
    if (!who->is_of_roster)
        return false;
    enum proof proof = ((const struct identity *)(const void *)who)->proof;
    return proof == PROOF_VOUCHER || proof == PROOF_HEARSAY;
}

// Raises a new admin's rank in place, so her streams go on. A pass from an agent is never raised.
static void take_promotion(struct identities *all, struct identity *one)
{
    if (identity_is_of_agent(&one->base) || !rank_is_member_or_viewer(one->rank))
        return;
    if (roster_find_standing(all->roster, one->name).rank != RANK_ADMIN)
        return;
    one->rank = RANK_ADMIN;
    one->view = VIEW_FIRST + all->count++;
}

void identities_refresh(struct identities *all)
{
    LIST_FOREACH (&all->all, struct identity, link, one) {
        take_promotion(all, one);
        note_projects(all->roster, one);
        api_set_view(&one->base, all->acls, one->view);
        if (still_counts(all->roster, one))
            continue;
        AUTO_FREE char *key = make_key(one->proof, one->hash, one->name);
        map_remove(&all->current, key);
        one->base.is_gone = true;
        list_remove(&one->link);
        list_append(&all->gone, &one->link);
    }
}

// ---- who it is ----

static int refuse_account(const char *name, struct error *err)
{
    AUTO_FREE char *user = mem_strndup(name, strcspn(name, ":"));
    AUTO_FREE char *word = shell_word(user);
    return error_set(err, -EACCES,
                     "%s is not a user of this cluster: ask an admin for `mesos user add %s`", user,
                     word);
}

int identity_check_file_login(const struct roster *roster, const char *name, struct error *err)
{
    if (roster_find_standing(roster, name).rank == RANK_UNLISTED)
        return 0;
    return error_set(err, -EACCES,
                     "'%s' is an account of this cluster, so a password from a file does not count "
                     "for it: leave the login out, or ask an admin for a service account",
                     name);
}

// `principal` is the name in a pass.
static int check_account(const struct roster *roster, const char *principal, struct error *err)
{
    struct standing standing = roster_find_standing(roster, principal);
    if (standing.user == NULL || standing.rank == RANK_NONE)
        return refuse_account(principal, err);
    AUTO_FREE char *name = mem_strndup(principal, strcspn(principal, ":"));
    const Meseta__Roster__Roster__Account *account = roster_find_account(roster, name);
    if (account == NULL || account->secret_hash != NULL)
        return error_set(err, -EACCES, "'%s' is a service account, so no certificate counts for it",
                         name);
    return 0;
}

static int check_person(const struct roster *roster, const struct tls_peer *peer, struct error *err)
{
    int r = check_account(roster, peer->name, err);
    if (r < 0)
        return r;
    if (roster_refuses_voucher(roster, peer->voucher))
        return error_set(err, -EACCES,
                         "Your machine is no longer a login node: work on a master, or ask an "
                         "admin for `mesos machine vouch`");
    return 0;
}

int identity_check_standing(const struct roster *roster, const struct tls_peer *peer,
                            struct error *err)
{
    if (roster_find_master(roster, peer->key) != NULL)
        return 0;
    if (roster_is_revoked(roster, peer->key) || roster_is_revoked(roster, peer->voucher))
        return error_set(err, -EACCES,
                         "Your certificate is revoked, since its machine or laptop was removed "
                         "from the cluster: ask an admin for a token");
    if (peer->problem != NULL)
        return 0; // it has never counted, and the client may have a login
    if (peer->era != roster_message(roster)->era)
        return error_set(err, -EACCES, "The cluster's CA was just replaced: connect again");
    return strcmp(peer->kind, TLS_KIND_PERSON) == 0 ? check_person(roster, peer, err) : 0;
}

// Caps an agent's pass at the rank of a member. Its user may have become an admin since.
static const struct principal *get_capped(struct identities *all, enum proof proof, const char *key,
                                          const char *principal)
{
    bool is_admin = roster_find_standing(all->roster, principal).rank == RANK_ADMIN;
    AUTO_FREE char *name = mem_printf("%s%s", principal, is_admin ? PRINCIPAL_MEMBER_SUFFIX : "");
    return get(all, proof, key, name);
}

static const struct principal *find_person(struct identities *all, const struct tls_peer *peer)
{
    if (roster_find_master(all->roster, peer->voucher) != NULL)
        return get(all, PROOF_MASTER, peer->voucher, peer->name);
    if (strcmp(peer->voucher, peer->key) == 0)
        return get(all, PROOF_KEY, peer->key, peer->name);
    return get_capped(all, PROOF_VOUCHER, peer->voucher, peer->name);
}

const struct principal *identities_by_certificate(struct identities *all,
                                                  const struct tls_peer *peer, struct error *err)
{
    const Meseta__Roster__Roster__Master *master = roster_find_master(all->roster, peer->key);
    if (master != NULL) {
        AUTO_FREE char *name = mem_printf(PRINCIPAL_MASTER_PREFIX "%s", master->name);
        return get(all, PROOF_MASTER, peer->key, name);
    }
    if (identity_check_standing(all->roster, peer, err) < 0)
        return NULL;
    if (peer->problem != NULL) {
        error_tag(err, peer->cause, error_set(err, -EACCES, "Your certificate %s", peer->problem));
        return NULL;
    }
    if (strcmp(peer->kind, TLS_KIND_PERSON) == 0)
        return find_person(all, peer);
    if (strcmp(peer->kind, TLS_KIND_AGENT) == 0) {
        AUTO_FREE char *name = mem_printf(PRINCIPAL_AGENT_PREFIX "%s", peer->name);
        return get(all, PROOF_KEY, peer->key, name);
    }
    error_set(err, -EACCES,
              "Your certificate is of no person, no agent and no master that the roster lists");
    return NULL;
}

const struct principal *identities_by_master(struct identities *all, const struct tls_peer *peer,
                                             const char *value, struct error *err)
{
    if (peer == NULL || roster_find_master(all->roster, peer->key) == NULL) {
        error_set(err, -EACCES, "Only a master's key may send " API_FOR_HEADER);
        return NULL;
    }
    bool is_of_file = text_ends_with(value, IDENTITY_OF_FILE);
    bool is_of_agent = text_ends_with(value, IDENTITY_OF_AGENT);
    size_t size = strlen(value);
    if (is_of_file || is_of_agent)
        size -= strlen(is_of_file ? IDENTITY_OF_FILE : IDENTITY_OF_AGENT);
    AUTO_FREE char *name = NULL;
    if (size == 0 || text_percent_decode(value, size, false, &name) < 0) {
        error_set(err, -EACCES, API_FOR_HEADER " names nobody");
        return NULL;
    }
    if (is_of_agent && check_account(all->roster, name, err) < 0)
        return NULL;
    if (is_of_agent)
        return get_capped(all, PROOF_HEARSAY, peer->key, name);
    enum rank rank = roster_find_standing(all->roster, name).rank;
    int r = 0;
    if (rank == RANK_NONE || (rank == RANK_UNLISTED && !is_of_file))
        r = refuse_account(name, err);
    else if (is_of_file)
        r = identity_check_file_login(all->roster, name, err);
    return r < 0 ? NULL : get(all, PROOF_MASTER, peer->key, name);
}

bool identity_is_held(const struct roster *roster, const struct credential *given)
{
    char hash[PKI_FINGERPRINT_SIZE];
    const Meseta__Roster__Roster__Account *account = roster_find_account(roster, given->principal);
    const char *known = account != NULL ? account->secret_hash : NULL;
    if (known == NULL || !text_starts_with(known, HOLD_HASH_PREFIX))
        return false;
    pki_hash_secret(given->secret, hash);
    return credential_is_secret(known + strlen(HOLD_HASH_PREFIX), hash);
}

const struct principal *identities_by_login(struct identities *all, const struct credential *given)
{
    char hash[PKI_FINGERPRINT_SIZE];
    pki_hash_secret(given->secret, hash);
    const Meseta__Roster__Roster__Account *account =
        roster_find_account(all->roster, given->principal);
    if (account == NULL || account->secret_hash == NULL ||
        rank_from_role(account->role) == RANK_NONE)
        return NULL;
    return credential_is_secret(account->secret_hash, hash)
               ? get(all, PROOF_SECRET, hash, given->principal)
               : NULL;
}

// ---- life ----

struct identities *identities_new(const struct roster *roster, const struct acls *acls)
{
    struct identities *all = mem_zalloc(sizeof(*all));
    all->roster = roster;
    all->acls = acls;
    list_init(&all->all);
    list_init(&all->gone);
    return all;
}

static void free_list(struct list *list)
{
    LIST_FOREACH (list, struct identity, link, one) {
        mem_free(one->name);
        mem_free(one->hash);
        mem_free(one->user);
        map_free(&one->projects);
        mem_free(one);
    }
}

struct identities *identities_free(struct identities *all)
{
    if (all == NULL)
        return NULL;
    free_list(&all->all);
    free_list(&all->gone);
    map_free(&all->current);
    mem_free(all);
    return NULL;
}
