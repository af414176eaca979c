// SPDX-License-Identifier: Apache-2.0
//
// Makes, checks and withdraws the tokens with which machines and laptops join.

#include "access/internal.h"
#include "access/sessions.h"

enum { TOKENS_MAX = 20000, TOKENS_OF_PERSON_MAX = 100, TTL_MAX_S = 366 * ACCESS_DAY_S };

// A newcomer recognizes a master only by the CA, and would give its secret to an impostor.
static const char exposed[] =
    "A removed master knows the CA's key, and could pose as a master to whoever joins: first run "
    "'mesos cluster authority replace' with a new key, or with --own";

static int check_person_wish(const struct access *a, const Meseta__Access__NewToken *wish,
                             struct error *err)
{
    const Meseta__Roster__Roster__Account *account;
    if (wish->user == NULL)
        return error_set(err, -EINVAL, "A person's token needs her name in 'user'");
    if (wish->uses > 1 || wish->may_vouch)
        return error_set(err, -EINVAL, "A person's token admits one laptop, and no machine");
    size_t count = 0;
    MAP_FOREACH (&a->tables[ACCESS_TOKENS], entry)
        if (text_is_equal(((const Meseta__Access__Token *)entry->value)->user, wish->user))
            count++;
    if (count >= TOKENS_OF_PERSON_MAX)
        return error_set(err, -EPERM,
                         "'%s' has got %d tokens lately: each counts until a week after its end",
                         wish->user, TOKENS_OF_PERSON_MAX);
    AUTO_FREE char *word = shell_word(wish->user);
    // A laptop's login would outlast her time in the group.
    if (access_get(a, ACCESS_ENROLLED, wish->user) != NULL)
        return error_set(err, -EPERM,
                         "'%s' is a user only through a group. For a laptop, first run `mesos user "
                         "add %s`",
                         wish->user, word);
    return access_find_person(a, wish->user, &account, err);
}

static int check_wish(const struct access *a, const Meseta__Access__NewToken *wish,
                      struct error *err)
{
    enum member_kind kind;
    if (!member_kind_parse(wish->kind, &kind))
        return error_set(err, -EINVAL, "A token is for a 'master', an 'agent' or a 'person'");
    if (wish->ttl_seconds < 1 || wish->ttl_seconds > TTL_MAX_S)
        return error_set(err, -EINVAL, "A token must last between a second and 366 days");
    if (wish->has_uses && wish->uses == 0)
        return error_set(err, -EINVAL, "A token must admit at least one");
    if (access_signer(a)->is_exposed)
        return error_set(err, -EPERM, "%s", exposed);
    if (a->tables[ACCESS_TOKENS].count >= TOKENS_MAX)
        return error_set(err, -EPERM,
                         "The cluster has %d tokens: use one token for many machines, since each "
                         "counts until a week after its end",
                         TOKENS_MAX);
    if (kind == MEMBER_KIND_PERSON)
        return check_person_wish(a, wish, err);
    if (wish->user != NULL)
        return error_set(err, -EINVAL, "Only a person's token names a 'user'");
    return 0;
}

int access_add_token(struct access *a, const Meseta__Access__NewToken *wish, const char *hash,
                     const char *maker, int64_t now, const Meseta__Access__Token **ret_token,
                     struct error *err)
{
    int r = check_wish(a, wish, err);
    if (r < 0)
        return r;
    Meseta__Access__Token token = MESETA__ACCESS__TOKEN__INIT;
    token.hash = (char *)hash;
    token.kind = wish->kind;
    token.expires = now + wish->ttl_seconds;
    token.authority = access_signer(a)->fingerprint;
    token.has_uses_max = token.has_uses = true;
    token.uses_max = wish->user != NULL ? 1 : wish->uses;
    token.user = wish->user;
    token.has_may_vouch = token.may_vouch = wish->may_vouch;
    token.maker = (char *)maker;
    *ret_token = access_put(a, ACCESS_TOKENS, hash, &token.base);
    return 0;
}

int access_find_token(const struct access *a, const char *hash,
                      const Meseta__Access__Token **ret_token, struct error *err)
{
    const Meseta__Access__Token *token = access_get(a, ACCESS_TOKENS, hash);
    if (token == NULL)
        return error_set(err, -EACCES,
                         "This cluster does not know the token: it is wrong, of another cluster, "
                         "older than a restore, or long expired; ask an admin for a new one");
    *ret_token = token;
    return 0;
}

struct flaw {
    const char *state, *sentence;
};

static struct flaw find_flaw(const struct access *a, const Meseta__Access__Token *token,
                             int64_t now)
{
    if (token->is_withdrawn)
        return (struct flaw){"withdrawn", "The token was withdrawn"};
    if (token->uses_max > 0 && token->uses >= token->uses_max)
        return (struct flaw){"used", "The token is used up"};
    if (now >= token->expires)
        return (struct flaw){"expired", "The token has expired"};
    if (strcmp(token->authority, access_signer(a)->fingerprint) != 0)
        return (struct flaw){"outdated", "The token is older than the cluster's CA"};
    if (access_signer(a)->is_exposed)
        return (struct flaw){"outdated", "The token is older than the removal of a master"};
    return (struct flaw){"valid", NULL};
}

const char *access_token_state(const struct access *a, const Meseta__Access__Token *token,
                               int64_t now)
{
    return find_flaw(a, token, now).state;
}

int access_check_token(const struct access *a, const Meseta__Access__Token *token, int64_t now,
                       struct error *err)
{
    const char *flaw = find_flaw(a, token, now).sentence;
    if (flaw == NULL)
        return 0;
    AUTO_FREE char *word = shell_word(token->user != NULL ? token->user : token->kind);
    return error_set(err, -EACCES, "%s: an admin makes a new one with `mesos %s token %s`", flaw,
                     token->user != NULL ? "user" : "cluster", word);
}

void access_use_token(struct access *a, const Meseta__Access__Token *token)
{
    Meseta__Access__Token used = *token;
    used.uses++;
    access_put(a, ACCESS_TOKENS, used.hash, &used.base);
}

static void withdraw(struct access *a, const Meseta__Access__Token *token)
{
    Meseta__Access__Token withdrawn = *token;
    withdrawn.has_is_withdrawn = withdrawn.is_withdrawn = true;
    access_put(a, ACCESS_TOKENS, withdrawn.hash, &withdrawn.base);
}

int access_withdraw_token(struct access *a, const char *id, struct error *err)
{
    MAP_FOREACH (&a->tables[ACCESS_TOKENS], entry) {
        if (strlen(id) >= ACCESS_ID_SIZE && text_starts_with(entry->key, id)) {
            withdraw(a, entry->value);
            return 0;
        }
    }
    return error_set(err, -ENOENT, "No token has this id: 'mesos cluster token --list' shows them");
}

// Withdraws the tokens and invitations for or by this user, since she may have kept them.
void access_withdraw_tokens_of(struct access *a, const char *user)
{
    access_withdraw_invitations_by(a, user);
    MAP_FOREACH (&a->tables[ACCESS_TOKENS], entry) {
        const Meseta__Access__Token *token = entry->value;
        if (token->is_withdrawn || (token->uses_max > 0 && token->uses >= token->uses_max))
            continue;
        if (text_is_equal(token->user, user) || text_is_equal(token->maker, user))
            withdraw(a, token);
    }
}
