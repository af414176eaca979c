// SPDX-License-Identifier: Apache-2.0
//
// The admin's routes: tokens, machines, accounts and settings. GET lists, POST adds or changes, and
// DELETE removes.

#include "api/understood.h"
#include "auth/roster_address.h"
#include "base/shell_word.h"
#include "master/id_ranges.h"
#include "masterd/access/shell.h"
#include "net/http_origin.h"

static bool is_method(const struct http_request *r, const char *method)
{
    return strcmp(http_method(r), method) == 0;
}

// `removal` has the parameters of a DELETE, and `needed` is the one that it must have.
static bool admit(struct master_access *s, struct http_request *r, const char *removal,
                  const char *needed)
{
    bool is_removal = is_method(r, "DELETE");
    if (!access_require_leader(s, r) || !master_require_admin(r) ||
        !api_require_understood(r, is_removal ? removal : ""))
        return false;
    if (is_removal && http_query(r, needed) == NULL) {
        http_respond_text(r, 400, "Parameter '%s' is missing", needed);
        return false;
    }
    return true;
}

struct answer {
    struct buf out;
    struct json_writer w;
};

static struct json_writer *open_answer(struct answer *answer)
{
    answer->out = BUF_INIT;
    json_begin(&answer->w, &answer->out);
    json_object_open(&answer->w);
    return &answer->w;
}

static void send_answer(struct master_access *s, struct http_request *r, struct answer *answer)
{
    json_object_close(&answer->w);
    access_respond(s, r, &answer->out);
    buf_free(&answer->out);
}

// Refuses for a negative `result`, and returns false then. Else logs and audits the change.
static bool note_change(struct http_request *r, int result, const struct error *err,
                        const char *what)
{
    if (result < 0) {
        access_refuse(r, what, err);
        return false;
    }
    log_info("%s has asked to %s", api_principal(r)->name, what);
    api_audit(r, what, NULL);
    return true;
}

static void finish_change(struct master_access *s, struct http_request *r, int result,
                          const struct error *err, const char *what)
{
    struct answer answer;
    if (!note_change(r, result, err, what))
        return;
    open_answer(&answer);
    send_answer(s, r, &answer);
}

static void put_id(struct json_writer *w, const char *digits)
{
    json_key(w, "id");
    json_string_n(w, digits, strnlen(digits, ACCESS_ID_SIZE));
}

static void put_if_set(struct json_writer *w, const char *key, const char *text)
{
    if (text != NULL)
        json_key_string(w, key, text);
}

typedef void put_fn(struct master_access *s, struct json_writer *w, const void *record);

static void put_table(struct master_access *s, struct json_writer *w, const char *key,
                      enum access_table table, put_fn *put)
{
    json_key(w, key);
    json_array_open(w);
    MAP_FOREACH (access_table(s->core, table), entry) {
        json_object_open(w);
        put(s, w, entry->value);
        json_object_close(w);
    }
    json_array_close(w);
}

// ---- tokens ----

static void put_token(struct master_access *s, struct json_writer *w, const void *record)
{
    const Meseta__Access__Token *token = record;
    put_id(w, token->hash);
    json_key_string(w, "kind", token->kind);
    json_key_string(w, "state", access_token_state(s->core, token, access_now(s)));
    json_key_i64(w, "expires", token->expires);
    json_key_u64(w, "uses", token->uses);
    if (token->uses_max > 0)
        json_key_u64(w, "uses_max", token->uses_max);
    json_key_bool(w, "may_vouch", token->may_vouch);
    put_if_set(w, "user", token->user);
    put_if_set(w, "maker", token->maker);
}

static void put_word(const Meseta__Access__Token *token, struct join_token *word, struct buf *out)
{
    AUTO_FREE char *masters = membership_list_masters(membership_roster());
    member_kind_parse(token->kind, &word->kind);
    word->expires = token->expires;
    text_format(word->authority, sizeof(word->authority), "%s", token->authority);
    const char *locksmith = locking_own_address(); // first, and the masters for the time after it
    text_format(word->masters, sizeof(word->masters), "%s%s%s", locksmith != NULL ? locksmith : "",
                locksmith != NULL ? "," : "", masters);
    join_token_put(word, out);
}

static void add_token(struct master_access *s, struct http_request *r)
{
    const Meseta__Access__NewToken *wish;
    const Meseta__Access__Token *token = NULL;
    struct join_token word = {0};
    char hash[PKI_FINGERPRINT_SIZE];
    struct error err;
    struct answer answer;
    AUTO_BUF struct buf text = BUF_INIT;
    if (!access_read_body(r, http_arena(r), &meseta__access__new_token__descriptor, true, &wish))
        return;
    pki_make_secret(word.secret);
    pki_hash_secret(word.secret, hash);
    int result =
        access_add_token(s->core, wish, hash, api_principal(r)->name, access_now(s), &token, &err);
    if (!note_change(r, result, &err,
                     arena_printf(http_arena(r), "make the token %.*s for %.80s", ACCESS_ID_SIZE,
                                  hash, wish->user != NULL ? wish->user : wish->kind)))
        return;
    put_word(token, &word, &text);
    struct json_writer *w = open_answer(&answer);
    json_key_string(w, "token", text.data);
    put_token(s, w, token);
    send_answer(s, r, &answer);
}

static void serve_tokens(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    struct answer answer;
    struct error err;
    if (!admit(s, r, "id", "id"))
        return;
    if (is_method(r, "POST")) {
        add_token(s, r);
    } else if (is_method(r, "DELETE")) {
        const char *id = http_query(r, "id");
        finish_change(s, r, access_withdraw_token(s->core, id, &err), &err,
                      arena_printf(http_arena(r), "withdraw the token %.*s", ACCESS_ID_SIZE, id));
    } else {
        put_table(s, open_answer(&answer), "tokens", ACCESS_TOKENS, put_token);
        send_answer(s, r, &answer);
    }
}

// ---- machines ----

// Returns when the newest certificate ends, at the latest with its CA. Older ones may last longer.
static int64_t find_end(const struct master_access *s, const Meseta__Access__Key *key)
{
    const Meseta__Access__Cluster *cluster = access_cluster(s->core);
    int64_t end = key->has_newest_expires ? key->newest_expires : key->expires;
    for (size_t i = 0; i < cluster->n_authorities; i++) {
        const Meseta__Access__Authority *authority = cluster->authorities[i];
        if (strcmp(authority->fingerprint, key->authority) == 0 && authority->expires < end)
            end = authority->expires;
    }
    return end;
}

static void put_machine(struct master_access *s, struct json_writer *w, const void *record)
{
    const Meseta__Access__Machine *machine = record;
    const Meseta__Access__Key *older = machine->agent;
    if (machine->master != NULL && machine->master->renewed < older->renewed)
        older = machine->master;
    json_key_string(w, "name", machine->name);
    json_key_string(w, "kind", machine->master != NULL ? "master" : "agent");
    json_key(w, "hosts");
    json_array_open(w);
    for (size_t i = 0; i < machine->n_hosts; i++)
        json_string(w, machine->hosts[i]);
    json_array_close(w);
    if (machine->address != NULL)
        json_key_string(w, "address",
                        roster_address_at(machine->address, machine->hosts, machine->n_hosts).text);
    json_key_bool(w, "may_vouch", machine->master != NULL || machine->may_vouch);
    json_key_i64(w, "joined", machine->joined);
    json_key_i64(w, "renewed", older->renewed);
    int64_t end = find_end(s, machine->agent);
    if (machine->master != NULL && find_end(s, machine->master) < end)
        end = find_end(s, machine->master);
    json_key_i64(w, "expires", end);
    int64_t renewed = machine->agent->renewed;
    if (machine->master != NULL && machine->master->renewed > renewed)
        renewed = machine->master->renewed;
    const char *state = "valid";
    if (end < access_now(s))
        state = "expired";
    else if (renewed - PKI_CLOCK_SLACK_S > access_now(s))
        state = "future";
    else if (strcmp(older->authority, access_signer(s->core)->fingerprint) != 0)
        state = "outdated";
    json_key_string(w, "certificate", state);
}

static void put_agent_id(void *ctx, const char *id)
{
    json_string(ctx, id);
}

static struct json_writer *open_removal(struct master_access *s, struct answer *answer,
                                        bool is_master)
{
    const char *authority = "kept";
    if (is_master)
        authority = access_signer(s->core)->is_exposed ? "exposed" : "replaced";
    struct json_writer *w = open_answer(answer);
    json_key_string(w, "authority", authority);
    return w;
}

void access_finish_removal_by_key(struct master_access *s, struct http_request *r, const char *key,
                                  const Meseta__Access__Authority *next)
{
    struct answer answer;
    struct error err;
    int result = access_remove_forgotten_master(s->core, key, next, access_now(s), &err);
    if (!note_change(r, result, &err,
                     arena_printf(http_arena(r), "remove the master with the key %.80s", key)))
        return;
    open_removal(s, &answer, result == 0);
    send_answer(s, r, &answer);
}

static bool owns_agent(const struct master *m, const char *machine)
{
    MAP_FOREACH (&m->agent_owners, owner)
        if (strcmp(owner->value, machine) == 0 && !map_has(&m->gone, owner->key))
            return true;
    return false;
}

void access_finish_removal(struct master_access *s, struct http_request *r, const char *name,
                           const Meseta__Access__Authority *next)
{
    struct answer answer;
    struct error err;
    const Meseta__Access__Machine *machine = map_get(access_table(s->core, ACCESS_MACHINES), name);
    int result = access_remove_machine(s->core, name, next, access_now(s), &err);
    if (!note_change(r, result, &err, arena_printf(http_arena(r), "remove the machine %s", name)))
        return;
    if (!owns_agent(s->server->core, name))
        access_note_gone(s->core, machine->agent->fingerprint);
    struct json_writer *w = open_removal(s, &answer, next != NULL);
    json_key(w, "agents");
    json_array_open(w);
    master_machine_revoke(s->server->core, name, env_now(s->server->env), put_agent_id, w);
    json_array_close(w);
    send_answer(s, r, &answer);
}

static void remove_machine(struct master_access *s, struct http_request *r, const char *name)
{
    const Meseta__Access__Machine *machine;
    struct error err;
    if (access_find_removable(s->core, name, &machine, &err) < 0)
        access_refuse(r, name, &err);
    else if (machine->master != NULL)
        access_remove_master(s, r, name);
    else
        access_finish_removal(s, r, name, NULL);
}

static void change_machine(struct master_access *s, struct http_request *r)
{
    const Meseta__Access__Vouch *wish;
    struct error err;
    if (!access_read_body(r, http_arena(r), &meseta__access__vouch__descriptor, true, &wish))
        return;
    finish_change(
        s, r, access_set_vouching(s->core, wish->name, wish->may_vouch, access_now(s), &err), &err,
        arena_printf(http_arena(r), "let %.80s vouch%s", wish->name,
                     wish->may_vouch ? "" : " no more"));
}

static void serve_machines(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    struct answer answer;
    const char *key = http_query(r, "key"), *parameter = key != NULL ? "key" : "name";
    if (!admit(s, r, parameter, parameter))
        return;
    if (is_method(r, "POST")) {
        change_machine(s, r);
    } else if (is_method(r, "DELETE") && key != NULL) {
        access_remove_by_key(s, r, key);
    } else if (is_method(r, "DELETE")) {
        remove_machine(s, r, http_query(r, "name"));
    } else {
        put_table(s, open_answer(&answer), "machines", ACCESS_MACHINES, put_machine);
        send_answer(s, r, &answer);
    }
}

// ---- accounts ----

static void put_account(struct master_access *s, struct json_writer *w, const void *record)
{
    const Meseta__Roster__Roster__Account *account = record;
    json_key_string(w, "name", account->name);
    json_key_string(w, "role", account->role);
    json_key_string(w, "user", account->user != NULL ? account->user : account->name);
    json_key_bool(w, "is_login", account->secret_hash != NULL);
    if (access_is_held(s->core, account))
        json_key_bool(w, "is_held", true);
    const struct id_range *range =
        master_ids_find(s->server->core, account->user != NULL ? account->user : account->name);
    if (range != NULL) {
        char ids[32];
        text_format(ids, sizeof(ids), "%u-%u", (unsigned)range->first_id,
                    (unsigned)range->first_id + ID_RANGE_SIZE - 1);
        json_key_string(w, "oci_ids", ids);
    }
    const Meseta__Access__Enrollment *enrollment =
        map_get(access_table(s->core, ACCESS_ENROLLED), account->name);
    if (enrollment == NULL)
        return;
    json_key(w, "groups");
    json_array_open(w);
    for (size_t i = 0; i < enrollment->n_groups; i++)
        json_string(w, enrollment->groups[i]);
    json_array_close(w);
}

static void put_group(struct master_access *s, struct json_writer *w, const void *record)
{
    (void)s;
    const Meseta__Access__Group *group = record;
    AUTO_FREE char *name = mem_printf(ACCESS_GROUP_PREFIX "%s", group->name);
    json_key_string(w, "name", name);
    json_key_string(w, "role", group->role);
    json_key_bool(w, "is_group", true);
}

// Returns the name without its prefix, or NULL if it is no group's.
static const char *group_of(const char *name)
{
    return text_starts_with(name, ACCESS_GROUP_PREFIX) ? name + strlen(ACCESS_GROUP_PREFIX) : NULL;
}

static void add_group(struct master_access *s, struct http_request *r,
                      const Meseta__Access__NewAccount *wish)
{
    struct answer answer;
    struct error err;
    int code =
        wish->user != NULL
            ? error_set(&err, -EINVAL, "A group's users run work as themselves: leave 'user' out")
            : access_put_group(s->core, group_of(wish->name), wish->role, &err);
    if (code < 0) {
        access_refuse(r, wish->name, &err);
        return;
    }
    const Meseta__Access__Group *group =
        map_get(access_table(s->core, ACCESS_GROUPS), group_of(wish->name));
    note_change(r, 0, NULL,
                arena_printf(http_arena(r), "give %s the role %s", wish->name, group->role));
    s->wants_review = true;
    put_group(s, open_answer(&answer), group);
    send_answer(s, r, &answer);
}

static void put_laptop(struct master_access *s, struct json_writer *w, const void *record)
{
    (void)s;
    const Meseta__Access__Laptop *laptop = record;
    put_id(w, laptop->key);
    json_key_string(w, "user", laptop->user);
    json_key_string(w, "name", laptop->name);
    json_key_i64(w, "joined", laptop->joined);
}

static int store_account(struct master_access *s, const Meseta__Access__NewAccount *wish,
                         const char *secret, struct error *err)
{
    char hash[PKI_FINGERPRINT_SIZE];
    bool is_hashed;
    if (api_router_secret(s->server->router, wish->name, &is_hashed) != NULL)
        return error_set(err, -EEXIST,
                         "'%s' is a login in the file of --credentials: choose another name, or "
                         "take it out of that file and reload the masters",
                         wish->name);
    pki_hash_secret(secret, hash);
    return access_put_account(s->core, wish, hash, err);
}

static void add_account(struct master_access *s, struct http_request *r)
{
    const Meseta__Access__NewAccount *wish;
    char secret[JOIN_SECRET_SIZE];
    struct answer answer;
    struct error err;
    if (!access_read_body(r, http_arena(r), &meseta__access__new_account__descriptor, true, &wish))
        return;
    if (!wish->is_login && group_of(wish->name) != NULL) {
        add_group(s, r, wish);
        return;
    }
    pki_make_secret(secret);
    if (store_account(s, wish, secret, &err) < 0) {
        access_refuse(r, wish->name, &err);
        return;
    }
    const Meseta__Roster__Roster__Account *account =
        map_get(access_table(s->core, ACCESS_ACCOUNTS), wish->name);
    note_change(r, 0, NULL,
                arena_printf(http_arena(r), "give %s the role %s", account->name, account->role));
    struct json_writer *w = open_answer(&answer);
    put_account(s, w, account);
    put_if_set(w, "secret", wish->is_login ? secret : NULL);
    send_answer(s, r, &answer);
}

static void close_account(struct master_access *s, struct http_request *r, const char *name,
                          bool is_login)
{
    struct error err;
    finish_change(s, r, access_remove_account(s->core, name, is_login, access_now(s), &err), &err,
                  arena_printf(http_arena(r), "remove the account %.80s", name));
}

static void on_enrolled_for_removal(struct access_job *job)
{
    struct master_access *s = job->shell;
    const char *name = http_query(job->request, "name");
    if (map_has(access_table(s->core, ACCESS_ACCOUNTS), name)) {
        close_account(s, access_job_end(job), name, false);
        return;
    }
    // During an outage, LDAP often just lists nobody.
    AUTO_FREE char *word = shell_word(name);
    error_set(
        &job->err, job->result == -EAGAIN ? -EAGAIN : -ENOENT,
        "There is no account '%.60s', and no group admits her now. The name service may be "
        "away: to keep her out, run `mesos user add %.60s --role=viewer`, and remove her again",
        name, word);
    access_job_refuse(job, name);
}

// Bars a group's user who has never logged in, with an account that is closed at once. Any other
// name gets no account, so a misspelled name is still an error.
static void remove_newcomer(struct master_access *s, struct http_request *r, const char *name)
{
    struct access_job *job = access_job_new(s, r, false);
    if (job == NULL)
        return;
    access_job_follow_client(job);
    access_job_enroll(job, name, on_enrolled_for_removal);
}

static void remove_account(struct master_access *s, struct http_request *r)
{
    const char *name = http_query(r, "name"), *laptop = http_query(r, "laptop");
    const char *login = http_query(r, "is_login");
    struct error err;
    if (login != NULL && (laptop != NULL || strcmp(login, "true") != 0))
        http_respond_text(r, 400, "Parameter 'is_login' must be 'true', and takes no 'laptop'");
    else if (laptop != NULL)
        finish_change(
            s, r, access_remove_laptop(s->core, name, laptop, access_now(s), &err), &err,
            arena_printf(http_arena(r), "remove the laptop %.80s of %.80s", laptop, name));
    else if (login == NULL && group_of(name) != NULL &&
             map_has(access_table(s->core, ACCESS_GROUPS), group_of(name)))
        finish_change(s, r, access_remove_group(s->core, group_of(name), &err), &err,
                      arena_printf(http_arena(r), "remove the group %.80s", name));
    else if (login == NULL && !map_has(access_table(s->core, ACCESS_ACCOUNTS), name) &&
             access_may_enroll(s->core, name))
        remove_newcomer(s, r, name);
    else
        close_account(s, r, name, login != NULL);
}

static void serve_accounts(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    struct answer answer;
    if (!admit(s, r, "name laptop is_login", "name"))
        return;
    if (is_method(r, "POST")) {
        add_account(s, r);
    } else if (is_method(r, "DELETE")) {
        remove_account(s, r);
    } else {
        put_table(s, open_answer(&answer), "accounts", ACCESS_ACCOUNTS, put_account);
        put_table(s, &answer.w, "groups", ACCESS_GROUPS, put_group);
        put_table(s, &answer.w, "laptops", ACCESS_LAPTOPS, put_laptop);
        if (access_cluster(s->core)->holds_logins)
            json_key_bool(&answer.w, "has_hold", true);
        send_answer(s, r, &answer);
    }
}

// The roster lists the projects, so this route only changes them.
static void serve_projects(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    const Meseta__Access__ProjectChange *change;
    AUTO_BUF struct buf what = BUF_INIT;
    struct error err;
    if (!admit(s, r, "name", "name"))
        return;
    if (is_method(r, "DELETE")) {
        const char *name = http_query(r, "name");
        buf_printf(&what, "delete the project %.80s", name);
        finish_change(s, r, access_delete_project(s->core, name, &err), &err, what.data);
    } else if (access_read_body(r, http_arena(r), &meseta__access__project_change__descriptor, true,
                                &change)) {
        buf_puts(&what, "change the project ");
        wire_json_encode(&change->base, &what);
        finish_change(s, r, access_change_project(s->core, change, &err), &err, what.data);
    }
}

// Removes the laptop whose key the client shows. That needs no further right.
static void serve_logout(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    const struct tls_peer *peer = tls_session_peer(http_origin_tls(r));
    const char *name = api_principal(r)->name;
    struct error err;
    if (!access_require_leader(s, r) || !api_require_understood(r, ""))
        return;
    if (peer == NULL || access_remove_laptop(s->core, name, peer->key, access_now(s), &err) < 0)
        http_respond_text(r, 400, "Only a laptop can log out, with its own key");
    else
        finish_change(
            s, r, 0, &err,
            arena_printf(http_arena(r), "remove her laptop %.*s", ACCESS_ID_SIZE, peer->key));
}

// ---- settings ----

void access_put_cluster_settings(struct master_access *s, struct json_writer *w)
{
    const Meseta__Access__Cluster *cluster = access_cluster(s->core);
    json_key_i64(w, "lifetime_seconds", cluster->lifetime_seconds);
    json_key_bool(w, "is_locking", cluster->is_locking);
    json_key(w, "authorities");
    json_array_open(w);
    for (size_t i = 0; i < cluster->n_authorities; i++) {
        const Meseta__Access__Authority *authority = cluster->authorities[i];
        json_object_open(w);
        json_key_string(w, "fingerprint", authority->fingerprint);
        json_key_bool(w, "signs", i == 0);
        json_key_bool(w, "is_of_site", authority->is_of_site);
        json_key_bool(w, "is_exposed", authority->is_exposed);
        json_key_i64(w, "expires", authority->expires);
        json_key_u64(w, "machines",
                     access_count_holders(s->core, authority->fingerprint, access_now(s)));
        json_object_close(w);
    }
    json_array_close(w);
    access_settings_put(s, w);
}

void access_respond_settings(struct master_access *s, struct http_request *r)
{
    struct answer answer;
    access_put_cluster_settings(s, open_answer(&answer));
    send_answer(s, r, &answer);
}

static void serve_settings(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    const Meseta__Access__Settings *wish;
    AUTO_BUF struct buf what = BUF_INIT;
    struct error err;
    if (!admit(s, r, "", ""))
        return;
    if (is_method(r, "POST")) {
        if (!access_read_body(r, http_arena(r), &meseta__access__settings__descriptor, true, &wish))
            return;
        if (wish->n_changes > 0 || wish->node != NULL || wish->force || wish->dry_run) {
            access_begin_change(s, r, wish);
            return;
        }
        buf_puts(&what, "set ");
        wire_json_encode(&wish->base, &what);
        if (!note_change(r, access_change_settings(s->core, wish, &err), &err, what.data))
            return;
    }
    access_respond_settings(s, r);
}

const struct api_route access_admin_routes[] = {
    {"/meseta/tokens", ACTION_ADMINISTER, "GET,POST,DELETE", serve_tokens,
     "Lists, makes and withdraws the tokens of a secure cluster."},
    {"/meseta/machines", ACTION_ADMINISTER, "GET,POST,DELETE", serve_machines,
     "Lists and removes the machines of a secure cluster, and makes them login nodes."},
    {"/meseta/accounts", ACTION_ADMINISTER, "GET,POST,DELETE", serve_accounts,
     "Lists, adds and removes the people and service accounts of a secure cluster."},
    {"/meseta/projects", ACTION_ADMINISTER, "POST,DELETE", serve_projects,
     "Creates, changes and deletes the projects of a secure cluster."},
    {"/meseta/logout", ACTION_ANY_RANK, "POST", serve_logout,
     "Removes the client's own laptop from a secure cluster."},
    {"/meseta/settings", ACTION_ADMINISTER, "GET,POST", serve_settings,
     "Shows and changes the settings of a secure cluster, and shows its CAs."},
    {"/meseta/authority/replace", ACTION_ADMINISTER, "POST", access_replace,
     "Replaces the CA of a secure cluster."},
    {0},
};
