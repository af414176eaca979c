// SPDX-License-Identifier: Apache-2.0
//
// A plain secret is compared at once. A hashed one is verified by a thread, and then cached. A
// wrong secret is refused after one second. That slows down guessing, and hides whether the
// principal exists and how much of the secret was right.
//
// A user lives as long as the router, since requests and streams point to it. A changed secret
// makes a new user.

#include "api/login.h"

#include <crypt.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "api/audit.h"
#include "api/identity.h"
#include "auth/credentials.h"
#include "auth/hold.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/list.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "env/repeated_keys.h"
#include "membership/membership.h"
#include "net/http_origin.h"
#include "net/pki.h"

#define FAILURE_NS NS_PER_S

enum { FILE_SIZE_MAX = 16 << 20 };

struct user {
    struct principal base;
    struct list link; // login->users
    unsigned number;  // its view, if the ACLs hide anything
    char *name;
    char *secret;
    bool is_hashed;
    bool is_listed;    // in the file that is being loaded
    bool was_admitted; // in a secure cluster
    char *known;       // for a hashed secret: the plain one, once verified
};

struct login {
    struct env *env;
    bool is_closed[API_REALM_COUNT];
    const struct token_key *tokens;
    const char *realms;
    http_handler_fn *go_on;
    void *ctx;
    const char *(*find_principal)(void *ctx, const struct http_request *r);
    bool (*needs_token)(void *ctx, const struct http_request *r);
    bool (*is_judged_later)(void *ctx, const struct http_request *r);
    void *find_ctx;
    struct identities *identities; // NULL: the daemon has no --membership
    bool takes_only_viewers;
    struct audit *audit;
    struct list users; // user.link, also those that are gone
    unsigned user_count;
    struct map by_name;  // -> struct user
    struct list waiting; // waiter.link
};

// A request that is not answered yet.
struct waiter {
    struct login *login;
    struct list link;
    struct http_request *request;
    enum api_realm realm;
    int64_t since;
    struct timer timer;
    struct comparison *comparison; // under way; NULL: the secret is wrong
};

// The check of a hashed secret, owned by the thread while it runs.
struct comparison {
    struct env_work work;
    struct waiter *waiter;
    struct user *user;
    char *hash;
    char *secret;
    bool is_right;
    bool is_broken; // the file's entry is not a valid hash
};

// ---- setting up ----

int login_file_read(const char *flag, const char *path, struct login_file *ret_file,
                    struct error *err)
{
    AUTO_FREE char *text = NULL;
    struct login_file file = {0};
    if (text_starts_with(path, "file://"))
        path += strlen("file://");
    int r = text_file_read(path, FILE_SIZE_MAX, &text, err);
    if (r < 0 && path[0] != '/' &&
        strpbrk(path, "{ \n") != NULL) // the reason would quote the secrets
        return error_set(
            err, r, "It must name a file with the logins, such as file:///etc/mesos/credentials");
    if (r < 0)
        return r;
    file.arena = arena_new(0, 0);
    r = credentials_parse(file.arena, text, &file.list, &file.count, err);
    if (r < 0) {
        login_file_free(&file);
        return error_wrap(err, r, "%s", path);
    }
    repeated_keys_check(flag, path, text);
    *ret_file = file;
    return 0;
}

void login_file_free(struct login_file *file)
{
    arena_free(file->arena);
    *file = (struct login_file){0};
}

static void add_user(struct login *login, const struct credential *from, const struct acls *acls)
{
    struct user *user = mem_zalloc(sizeof(*user));
    user->number = ++login->user_count + 1; // 1 is the anonymous principal
    user->name = mem_strdup(from->principal);
    user->secret = mem_strdup(from->secret);
    user->is_hashed = from->is_hashed;
    user->is_listed = true;
    user->base.name = user->name;
    api_set_view(&user->base, acls, user->number);
    list_append(&login->users, &user->link);
    map_put(&login->by_name, user->name, user);
}

void login_take_file(struct login *login, const struct login_file *file, const struct acls *acls)
{
    LIST_FOREACH (&login->users, struct user, link, one)
        one->is_listed = false;
    for (size_t i = 0; i < file->count; i++) {
        struct user *user = map_get(&login->by_name, file->list[i].principal);
        if (user != NULL && strcmp(user->secret, file->list[i].secret) == 0)
            user->is_listed = true;
        else if (user == NULL || !user->is_listed)
            add_user(login, &file->list[i], acls);
    }
    LIST_FOREACH (&login->users, struct user, link, former) {
        if (former->is_listed || former->base.is_gone)
            continue;
        former->base.is_gone = true;
        if (map_get(&login->by_name, former->name) == former)
            map_remove(&login->by_name, former->name);
    }
}

// A login whose name has become an account's must be checked anew. So a copy takes its place.
static void retire_accounts_names(struct login *login, const struct acls *acls)
{
    LIST_FOREACH (&login->users, struct user, link, user) {
        bool is_accounts = identity_check_file_login(membership_roster(), user->name, NULL) < 0;
        if (user->base.is_gone || !user->was_admitted || !is_accounts)
            continue;
        user->base.is_gone = true;
        add_user(login,
                 &(struct credential){
                     .principal = user->name, .secret = user->secret, .is_hashed = user->is_hashed},
                 acls);
    }
}

void login_set_views(struct login *login, const struct acls *acls)
{
    retire_accounts_names(login, acls);
    LIST_FOREACH (&login->users, struct user, link, user)
        api_set_view(&user->base, acls, user->number);
    if (login->identities != NULL)
        identities_refresh(login->identities);
}

int login_new(const struct api_gate_options *options, const struct acls *acls, struct audit *audit,
              const char *realms, http_handler_fn *go_on, void *ctx, struct login **ret_login,
              struct error *err)
{
    struct login *login = mem_zalloc(sizeof(*login));
    login->env = options->env;
    login->realms = realms;
    login->tokens = options->tokens;
    login->go_on = go_on;
    login->ctx = ctx;
    login->find_principal = options->find_principal;
    login->needs_token = options->needs_token;
    login->is_judged_later = options->is_judged_later;
    login->find_ctx = options->ctx;
    login->audit = audit;
    list_init(&login->users);
    list_init(&login->waiting);
    if (membership_roster() != NULL)
        login->identities = identities_new(membership_roster(), acls);
    login->takes_only_viewers = options->takes_only_viewers;
    int r = 0;
    for (int i = 0; i < API_REALM_COUNT; i++) {
        login->is_closed[i] = options->is_closed[i];
        if (login->identities != NULL) // enter_as_executor closes that realm
            login->is_closed[i] |= i != API_REALM_NONE && i != API_REALM_EXECUTOR;
        else if (options->is_closed[i] && options->credentials == NULL &&
                 options->credentials_text == NULL &&
                 !(i == API_REALM_EXECUTOR && options->tokens != NULL))
            r = error_set(err, -EINVAL,
                          "Nobody could log in: passwords are demanded, and --%s is missing",
                          options->credentials_flag);
    }
    struct login_file file = {0};
    if (r == 0 && options->credentials != NULL &&
        (r = login_file_read(options->credentials_flag, options->credentials, &file, err)) < 0)
        r = error_wrap(err, r, "Flag '%s'", options->credentials_flag);
    if (r == 0 && options->credentials_text != NULL) {
        file.arena = arena_new(0, 0);
        r = credentials_parse(file.arena, options->credentials_text, &file.list, &file.count, err);
    }
    login_take_file(login, &file, acls);
    login_file_free(&file);
    if (r < 0)
        login_free(login);
    else
        *ret_login = login;
    return r;
}

static void waiter_free(struct waiter *w)
{
    if (w->comparison != NULL)
        env_work_forget(&w->comparison->work);
    env_timer_cancel(w->login->env, &w->timer);
    list_remove(&w->link);
    mem_free(w);
}

struct login *login_free(struct login *login)
{
    if (login == NULL)
        return NULL;
    LIST_FOREACH (&login->waiting, struct waiter, link, w) {
        http_on_abort(w->request, NULL, NULL);
        waiter_free(w);
    }
    LIST_FOREACH (&login->users, struct user, link, user) {
        mem_free(user->name);
        mem_free(user->secret);
        mem_free(user->known);
        mem_free(user);
    }
    identities_free(login->identities);
    map_free(&login->by_name);
    mem_free(login);
    return NULL;
}

// ---- refusing ----

// `principal`: the name that the client claims, or NULL.
static void note_refusal(const struct login *login, const struct http_request *r,
                         const char *principal, const char *why)
{
    char peer[TRANSPORT_NAME_SIZE];
    http_peer(r, peer);
    struct audit_entry e = {
        .from = peer,
        .method = http_method(r),
        .path = http_path(r),
        .refused = why,
        .decision = {.principal = principal, .action = ACTION_ANY_PRINCIPAL},
    };
    audit_note(login->audit, &e);
}

static bool is_browser(const struct http_request *r)
{
    return http_get_header(r, "Sec-Fetch-Dest") != NULL;
}

static void refuse_with(const struct login *login, struct http_request *r, enum api_realm realm,
                        const char *text)
{
    static const char *const names[API_REALM_COUNT] = {
        [API_REALM_READONLY] = "readonly",   [API_REALM_READWRITE] = "readwrite",
        [API_REALM_SCHEDULER] = "scheduler", [API_REALM_EXECUTOR] = "executor",
        [API_REALM_AGENT] = "agent",
    };
    struct http_header header = {
        "WWW-Authenticate",
        arena_printf(http_arena(r), "Basic realm=\"%s%s\"", login->realms, names[realm])};
    // People of a secure cluster have no passwords. So a browser shows the text, and not a prompt.
    bool has_no_prompt = login->identities != NULL && login->by_name.count == 0 && is_browser(r);
    http_respond(r, 401, "text/plain; charset=utf-8", text, strlen(text), &header, !has_no_prompt);
}

static void refuse(const struct login *login, struct http_request *r, enum api_realm realm)
{
    refuse_with(login, r, realm, "401 Unauthorized.");
}

// The connection ends too, since only a new one can bring a better certificate.
static bool refuse_member(const struct login *login, struct http_request *r, enum api_realm realm,
                          const char *why)
{
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_visible(&text, why);
    note_refusal(login, r, NULL, why);
    http_close_after(r);
    refuse_with(login, r, realm, text.data);
    return false;
}

static void on_failure_due(struct timer *timer, struct instant now)
{
    (void)now;
    struct waiter *w = CONTAINER_OF(timer, struct waiter, timer);
    struct http_request *r = w->request;
    http_on_abort(r, NULL, NULL);
    refuse(w->login, r, w->realm);
    waiter_free(w);
}

static void refuse_later(struct waiter *w)
{
    int64_t passed = env_now(w->login->env).mono - w->since;
    env_timer_set(w->login->env, &w->timer, passed < FAILURE_NS ? FAILURE_NS - passed : 0);
}

static void on_abort(void *ctx, struct http_request *r)
{
    (void)r;
    waiter_free(ctx);
}

static struct waiter *hold(struct login *login, struct http_request *r, enum api_realm realm)
{
    struct waiter *w = mem_zalloc(sizeof(*w));
    w->login = login;
    w->request = r;
    w->realm = realm;
    w->since = env_now(login->env).mono;
    w->timer.run = on_failure_due;
    list_append(&login->waiting, &w->link);
    http_on_abort(r, on_abort, w);
    if (http_is_in_parts(r))
        http_pause_parts(r, true);
    return w;
}

static void tell_failure(const struct login *login, struct http_request *r, const char *principal)
{
    char peer[TRANSPORT_NAME_SIZE];
    AUTO_BUF struct buf name = BUF_INIT;
    http_peer(r, peer);
    text_put_visible(&name, principal);
    log_warning("Refused %s, who says to be '%.200s': no such principal, or another secret", peer,
                name.data != NULL ? name.data : "");
    note_refusal(login, r, principal, "no such principal, or another secret");
}

// ---- comparing ----

static void compare(struct env_work *work)
{
    struct comparison *c = CONTAINER_OF(work, struct comparison, work);
    struct crypt_data *data = mem_zalloc(sizeof(*data));
    const char *hash = crypt_rn(c->secret, c->hash, data, sizeof(*data));
    c->is_broken = hash == NULL || strlen(hash) != strlen(c->hash);
    c->is_right = !c->is_broken && credential_is_secret(c->hash, hash);
    explicit_bzero(data, sizeof(*data));
    mem_free(data);
}

static void drop(struct env_work *work)
{
    struct comparison *c = CONTAINER_OF(work, struct comparison, work);
    explicit_bzero(c->secret, strlen(c->secret));
    mem_free(c->secret);
    mem_free(c->hash);
    mem_free(c);
}

static void on_compared(struct env_work *work)
{
    struct comparison *c = CONTAINER_OF(work, struct comparison, work);
    struct waiter *w = c->waiter;
    struct login *login = w->login;
    struct http_request *r = w->request;
    w->comparison = NULL;
    if (!c->is_right) {
        if (c->is_broken && strchr("!*", c->hash[0]) == NULL) // those disable it on purpose
            log_error(
                "Nobody can log in as '%s': its secret looks hashed, and is cut off or damaged",
                c->user->base.name);
        tell_failure(login, r, c->user->base.name);
        refuse_later(w);
        drop(work);
        return;
    }
    mem_free(c->user->known);
    c->user->known = mem_strdup(c->secret);
    drop(work);
    waiter_free(w);
    http_on_abort(r, NULL, NULL);
    if (http_is_in_parts(r))
        http_pause_parts(r, false); // on a later turn
    login->go_on(login->ctx, r);
}

static void compare_later(struct waiter *w, struct user *user, const char *secret)
{
    struct comparison *c = mem_zalloc(sizeof(*c));
    c->work = (struct env_work){.run = compare, .done = on_compared, .drop = drop};
    c->waiter = w;
    c->user = user;
    c->hash = mem_strdup(user->secret);
    c->secret = mem_strdup(secret);
    w->comparison = c;
    env_work_start(w->login->env, ENV_POOL_SECRETS, &c->work);
}

// Checks an executor's bearer token. Returns false if there is no valid one.
static bool take_token(const struct login *login, struct http_request *r,
                       const struct principal **ret_principal)
{
    const char *value = http_get_header(r, "Authorization");
    if (value == NULL || strncasecmp(value, "Bearer ", 7) != 0)
        return false;
    struct arena *arena = http_arena(r);
    struct token_claims *claims = arena_zalloc(arena, sizeof(*claims));
    struct principal *principal = arena_zalloc(arena, sizeof(*principal));
    struct error err;
    if (token_read(arena, login->tokens, value + 7, env_now(login->env).wall / NS_PER_S, claims,
                   &err) < 0) {
        char peer[TRANSPORT_NAME_SIZE];
        http_peer(r, peer);
        log_warning("Refused an executor at %s: %s", peer, err.text);
        note_refusal(login, r, NULL, err.text);
        return false;
    }
    principal->executor = claims;
    http_memo(r)->is_once = true;
    *ret_principal = principal;
    return true;
}

bool login_is_closed(const struct login *login, enum api_realm realm)
{
    return login->is_closed[realm];
}

const char *login_secret(const struct login *login, const char *principal, bool *ret_is_hashed)
{
    const struct user *user = map_get(&login->by_name, principal);
    *ret_is_hashed = user != NULL && user->is_hashed;
    return user != NULL ? user->secret : NULL;
}

void login_walk(const struct login *login, void (*visit)(void *ctx, const char *name), void *ctx)
{
    MAP_FOREACH (&login->by_name, entry) {
        const struct user *user = entry->value;
        if (!user->is_hashed || !credential_is_disabled(user->secret))
            visit(ctx, user->name);
    }
}

static unsigned long long digest_login(const char *name, const char *secret)
{
    AUTO_FREE char *text = mem_printf("%s\n%s", name, secret);
    char digest[PKI_FINGERPRINT_SIZE];
    pki_hash_secret(text, digest);
    return strtoull(strchr(digest, '\0') - LOGIN_DIGEST_SIZE, NULL, 16);
}

char *login_digests(const struct login *login, bool with_plain, struct arena *arena)
{
    unsigned long long names = 0, hashes = 0, plain = 0;
    MAP_FOREACH (&login->by_name, entry) {
        const struct user *user = entry->value;
        if (user->is_hashed && credential_is_disabled(user->secret))
            continue;
        names ^= digest_login(user->name, "");
        *(user->is_hashed ? &hashes : &plain) ^= digest_login(user->name, user->secret);
    }
    return arena_printf(arena, "%016llx%016llx%016llx", names, hashes, with_plain ? plain : 0);
}

// Accepts a client that logged in earlier by other means, such as CRAM-MD5.
static bool take_principal(const struct login *login, struct http_request *r, enum api_realm realm,
                           const struct principal **ret_principal)
{
    if (login->find_principal == NULL ||
        (realm != API_REALM_SCHEDULER && realm != API_REALM_EXECUTOR && realm != API_REALM_AGENT))
        return false;
    const char *name = login->find_principal(login->find_ctx, r);
    const struct user *user = name != NULL ? map_get(&login->by_name, name) : NULL;
    if (user == NULL)
        return false;
    http_memo(r)->is_once = true;
    *ret_principal = &user->base;
    return true;
}

// Checks a login of HTTP Basic against the file.
static bool check_user(struct login *login, struct http_request *r, enum api_realm realm,
                       const struct credential *given, const struct principal **ret_principal)
{
    struct user *user = map_get(&login->by_name, given->principal);
    const char *secret = user == NULL ? "" : user->is_hashed ? user->known : user->secret;
    if (secret != NULL && credential_is_secret(secret, given->secret) && user != NULL) {
        *ret_principal = &user->base;
        return true;
    }
    struct waiter *w = hold(login, r, realm);
    if (user != NULL && user->is_hashed) {
        compare_later(w, user, given->secret);
        return false;
    }
    tell_failure(login, r, given->principal);
    refuse_later(w);
    return false;
}

static bool find_credential(const struct login *login, struct http_request *r,
                            struct credential *ret_given)
{
    return credential_from_header(http_arena(r), http_get_header(r, "Authorization"), ret_given) &&
           (strcmp(ret_given->principal, LOGIN_SIGNED_OUT) != 0 ||
            map_has(&login->by_name, ret_given->principal));
}

// ---- a secure cluster ----

// Without a token, only a process of this machine comes in. The handler then checks whose it is.
static bool enter_as_executor(const struct login *login, struct http_request *r)
{
    if (login->is_judged_later != NULL && login->is_judged_later(login->find_ctx, r) &&
        http_origin_is_local(r))
        return true;
    return refuse_member(login, r, API_REALM_EXECUTOR,
                         "An executor must show its MESOS_EXECUTOR_AUTHENTICATION_TOKEN");
}

static bool check_file_login(struct login *login, struct http_request *r, enum api_realm realm,
                             const struct credential *given, const struct principal **ret_principal)
{
    struct error err;
    if (!check_user(login, r, realm, given, ret_principal))
        return false;
    if (identity_check_file_login(membership_roster(), given->principal, &err) < 0)
        return refuse_member(login, r, realm, err.text);
    ((struct user *)map_get(&login->by_name, given->principal))->was_admitted = true;
    return true;
}

static bool check_password(struct login *login, struct http_request *r, enum api_realm realm,
                           const struct credential *given, const struct principal **ret_principal)
{
    const struct principal *named = identities_by_login(login->identities, given);
    if (named == NULL && identity_is_held(membership_roster(), given)) {
        note_refusal(login, r, NULL, HOLD_REFUSAL);
        http_respond_text(r, 503, HOLD_REFUSAL); // after 401, a framework would give up
        return false;
    }
    if (named == NULL)
        return check_file_login(login, r, realm, given, ret_principal);
    if (login->takes_only_viewers &&
        roster_find_standing(membership_roster(), named->name).rank != RANK_VIEWER)
        return refuse_member(login, r, realm,
                             "An agent takes only the service accounts of viewers: ask through the "
                             "master, at /agent/AGENT_ID/");
    *ret_principal = named;
    return true;
}

// What the request says goes before what its connection says.
static bool check_member(struct login *login, struct http_request *r, enum api_realm realm,
                         const struct principal **ret_principal)
{
    const struct tls_peer *peer = tls_session_peer(http_origin_tls(r));
    const char *spoken_for = http_get_header(r, API_FOR_HEADER);
    bool is_agents_link = realm == API_REALM_AGENT && peer != NULL;
    struct credential given;
    struct error err;
    if (spoken_for != NULL)
        *ret_principal = identities_by_master(login->identities, peer, spoken_for, &err);
    else if (!is_agents_link && find_credential(login, r, &given))
        return check_password(login, r, realm, &given, ret_principal);
    else if (peer != NULL)
        *ret_principal = identities_by_certificate(login->identities, peer, &err);
    else if (is_browser(r))
        error_set(&err, -EACCES,
                  "To get in, run `mesos dashboard` on a machine of the cluster, or on a laptop "
                  "after `mesos login`, and open its link");
    else
        error_set(&err, -EACCES,
                  "You have shown neither a certificate nor a login: use `mesos` on a machine of "
                  "the cluster, or ask an admin for a token or a service account");
    if (*ret_principal == NULL && err.cause != CODE_NONE)
        http_add_answer_header(r, CODE_HEADER, code_name(err.cause));
    return *ret_principal != NULL || refuse_member(login, r, realm, err.text);
}

// ---- any cluster ----

bool login_check(struct login *login, struct http_request *r, enum api_realm realm,
                 const struct principal **ret_principal)
{
    *ret_principal = NULL;
    if (login->needs_token != NULL && login->needs_token(login->find_ctx, r)) {
        if (take_token(login, r, ret_principal))
            return true;
        refuse(login, r, realm);
        return false;
    }
    bool is_members_executor = login->identities != NULL && realm == API_REALM_EXECUTOR;
    if (is_members_executor && !login->is_closed[realm] && http_origin_is_local(r))
        return true;
    if (!login->is_closed[realm] && !is_members_executor)
        return true;
    bool takes_tokens =
        login->tokens != NULL && (realm == API_REALM_EXECUTOR || realm == API_REALM_READWRITE);
    if (takes_tokens && take_token(login, r, ret_principal))
        return true;
    if (is_members_executor)
        return enter_as_executor(login, r);
    if (login->identities != NULL)
        return check_member(login, r, realm, ret_principal);
    if (realm == API_REALM_EXECUTOR && login->is_judged_later != NULL &&
        login->is_judged_later(login->find_ctx, r))
        return true;
    if (take_principal(login, r, realm, ret_principal))
        return true;
    struct credential given;
    if (!find_credential(login, r, &given)) {
        if (!takes_tokens || http_get_header(r, "Authorization") == NULL)
            note_refusal(login, r, NULL, "nobody has logged in");
        refuse(login, r, realm);
        return false;
    }
    return check_user(login, r, realm, &given, ret_principal);
}
