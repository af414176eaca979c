// SPDX-License-Identifier: Apache-2.0
//
// The gate (gate.h): checks requests against the ACLs, audits the decisions, and reloads the files
// of ACLs and credentials.

#include "api/gate.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "api/identity.h"
#include "api/router.h"
#include "auth/credentials.h"
#include "auth/ranks.h"
#include "base/check.h"
#include "base/codes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "base/text_file.h"
#include "env/repeated_keys.h"
#include "env/service.h"
#include "model/operation.h"

enum { FILE_SIZE_MAX = 16 << 20 };

// ---- what somebody sees ----

// The actions that decide what a response may show.
static const enum action views[] = {
    ACTION_GET_MAINTENANCE_SCHEDULE,
    ACTION_GET_MAINTENANCE_STATUS,
    ACTION_GET_QUOTA,
    ACTION_VIEW_CONTAINER,
    ACTION_VIEW_EXECUTOR,
    ACTION_VIEW_FRAMEWORK,
    ACTION_VIEW_FLAGS,
    ACTION_VIEW_ROLE,
    ACTION_VIEW_TASK,
    ACTION_VIEW_STANDALONE_CONTAINER,
};

void api_set_view(struct principal *who, const struct acls *acls, unsigned number)
{
    who->view = 0;
    who->acls = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(views); i++) {
        if (!acls_allow_all(acls, who->name, views[i])) {
            who->view = number;
            who->acls = acls;
        }
    }
}

// Whether the principal is a stranger, and a viewer may do the action on no object.
static bool is_barred(const struct principal *who, enum action action)
{
    return who->is_stranger && rank_find_reach(RANK_VIEWER, action) == REACH_NONE;
}

bool principal_sees(const struct principal *who, enum action action, const char *object)
{
    return !is_barred(who, action) && acls_allow(who->acls, who->name, action, object, NULL);
}

static bool is_view(enum action action)
{
    size_t i = 0;
    while (i < ARRAY_COUNT(views) && views[i] != action)
        i++;
    return i < ARRAY_COUNT(views) && action != ACTION_VIEW_FLAGS;
}

bool principal_sees_resource(const struct principal *who, const Mesos__V1__Resource *r)
{
    const char *allocated = r->allocation_info != NULL ? r->allocation_info->role : NULL;
    for (size_t i = 0; i < r->n_reservations; i++)
        if (!principal_sees(who, ACTION_VIEW_ROLE, r->reservations[i]->role))
            return false;
    return (r->role == NULL || strcmp(r->role, "*") == 0 ||
            principal_sees(who, ACTION_VIEW_ROLE, r->role)) &&
           (allocated == NULL || strcmp(allocated, "*") == 0 ||
            principal_sees(who, ACTION_VIEW_ROLE, allocated));
}

struct operation_look {
    const struct principal *who;
    bool is_seen;
};

static void look_at_resource(Mesos__V1__Resource *resource, void *ctx)
{
    struct operation_look *look = ctx;
    look->is_seen = look->is_seen && principal_sees_resource(look->who, resource);
}

bool principal_sees_operation(const struct principal *who, const Mesos__V1__Operation *o)
{
    struct operation_look look = {.who = who, .is_seen = true};
    if (who->acls != NULL)
        operation_walk(o->info, look_at_resource, &look);
    return look.is_seen;
}

// ---- the audit log ----

static void note(const struct api_router *router, struct http_request *r,
                 const struct audit_entry *what)
{
    const struct principal *who = api_principal(r);
    if (!audit_wants(router->audit, what))
        return;
    char peer[TRANSPORT_NAME_SIZE];
    http_peer(r, peer);
    struct audit_entry e = *what;
    e.from = peer;
    e.method = http_method(r);
    e.path = http_path(r);
    e.call = http_memo(r)->call;
    e.executor = who != NULL && who->executor != NULL ? who->executor->container_id : NULL;
    e.decision.principal = who != NULL ? who->name : NULL;
    audit_note(router->audit, &e);
}

static const struct entry *entry_of(const struct http_request *r)
{
    return http_memo((struct http_request *)(uintptr_t)r)->route;
}

void api_gate_refused(const struct api_router *router, struct http_request *r, const char *why)
{
    struct audit_entry e = {.refused = why, .decision.action = ACTION_ANY_PRINCIPAL};
    note(router, r, &e);
}

void api_audit(struct http_request *r, const char *object, const char *refused)
{
    struct audit_entry e = {
        .refused = refused,
        .is_change = true,
        .decision = {.action = ACTION_ANY_PRINCIPAL,
                     .object = object,
                     .is_allowed = refused == NULL},
    };
    note(entry_of(r)->router, r, &e);
}

void api_audit_response(struct http_request *r, int status, const char *object, const char *about)
{
    const struct entry *entry = entry_of(r);
    struct audit_entry e = {
        .status = status,
        .is_change = true,
        .decision = {.action = ACTION_ANY_PRINCIPAL,
                     .object = object,
                     .about = about,
                     .is_allowed = status != 401 && status != 403},
    };
    // The routes for anybody take the regular reports of packages and standbys.
    bool is_change = !api_is_get(r) && strcmp(http_method(r), "HEAD") != 0 &&
                     entry->route->action != ACTION_ANYBODY;
    if (is_change || !e.decision.is_allowed)
        note(entry->router, r, &e);
}

void api_audit_decision(const struct api_router *router, const struct acls_decision *decision)
{
    audit_note(router->audit, &(struct audit_entry){.decision = *decision});
}

bool api_router_is_audited(const struct api_router *router)
{
    return router->audit != NULL;
}

// ---- the gate ----

const struct principal *api_principal(const struct http_request *r)
{
    return http_memo((struct http_request *)(uintptr_t)r)->principal;
}

// Whether the handler goes on to check the action's objects one by one.
static bool is_about_objects(enum action action)
{
    return acls_has_objects(action) && !is_view(action) && action != ACTION_GET_ENDPOINT_WITH_PATH;
}

const char *principal_next_hidden(const struct principal *who, size_t *position)
{
    while (who->acls != NULL && *position < ARRAY_COUNT(views)) {
        enum action view = views[(*position)++];
        if (is_barred(who, view) || !acls_allow_all(who->acls, who->name, view))
            return action_kind(view);
    }
    return NULL;
}

// `is_all`: no object is named, so a viewing action must be allowed for all of them.
static bool may(const struct http_request *r, enum action action, const char *object, bool is_all,
                struct acls_reason *ret_reason)
{
    const struct api_router *router = entry_of(r)->router;
    const struct principal *who = api_principal(r);
    *ret_reason = (struct acls_reason){0};
    if (who->executor != NULL)
        return action == ACTION_AS_EXECUTOR || action == ACTION_ANY_PRINCIPAL;
    if (who->is_stranger &&
        rank_find_refusal((struct standing){.rank = RANK_VIEWER}, action, object) != NULL)
        return false;
    if (router->judge != NULL)
        return router->judge(router->judge_ctx, who, action, object);
    if (is_all && is_view(action))
        ret_reason->kind = principal_next_hidden(who, &(size_t){0});
    if (ret_reason->kind != NULL)
        return false;
    return acls_allow(router->acls, who->name, action, object, ret_reason);
}

static void note_decision(struct http_request *r, enum action action, const char *object,
                          bool is_allowed, const struct acls_reason *reason)
{
    const struct entry *entry = entry_of(r);
    struct audit_entry e = {
        .is_change = entry->is_changing && action == ACTION_GET_ENDPOINT_WITH_PATH,
        .decision = {.action = action,
                     .object = object,
                     .is_allowed = is_allowed,
                     .reason = *reason},
    };
    if (action != ACTION_ANYBODY)
        note(entry->router, r, &e);
}

// Why the client's rank refuses the action on some object, or NULL.
static const char *explain_rank(const struct http_request *r, enum action action)
{
    const struct api_router *router = entry_of(r)->router;
    struct standing standing = acls_find_standing(router->acls, api_principal(r)->name);
    // As a route's action, this one asks for the sight of everything, which only admins have.
    if (action == ACTION_VIEW_ROLE && standing.rank != RANK_UNLISTED)
        action = ACTION_ADMINISTER;
    if (router->judge != NULL || !acls_has_roster(router->acls))
        return NULL;
    return rank_find_refusal(standing, action, NULL);
}

void api_refuse_stranger(struct http_request *r)
{
    const struct api_router *router = entry_of(r)->router;
    api_gate_refused(router, r, "it has no login, and is not in --trusted_networks");
    strangers_refuse(router->strangers, r);
}

void api_forbid(struct http_request *r, enum action action)
{
    if (api_principal(r)->is_stranger) {
        strangers_refuse(entry_of(r)->router->strangers, r);
        return;
    }
    const char *why = explain_rank(r, action);
    if (why == NULL)
        http_add_answer_header(r, CODE_HEADER, code_name(CODE_FORBIDDEN));
    if (why != NULL)
        http_respond_text(r, 403, "403 Forbidden: %s.", why);
    else if (action == ACTION_ACCESS_SANDBOX || action == ACTION_ACCESS_MESOS_LOG)
        http_respond_status(r, 403);
    else
        http_respond_text(r, 403, "403 Forbidden.");
}

// The path by which rules name an endpoint.
static const char *endpoint_of(const struct http_request *r)
{
    const char *path = entry_of(r)->route->path;
    return strcmp(path, "/metrics") == 0 ? "/metrics/snapshot" : path;
}

bool api_pass(struct http_request *r, enum action action)
{
    if (action == ACTION_BY_CALL || action == ACTION_BY_TARGET)
        return true; // but it stays guarded
    const char *object = action == ACTION_GET_ENDPOINT_WITH_PATH ? endpoint_of(r) : NULL;
    struct acls_reason reason = {0};
    bool is_allowed = action == ACTION_ANYBODY ||
                      (action != ACTION_MISSING && may(r, action, object, true, &reason));
    // The handler checks the objects next, so the request stays guarded.
    bool is_later = is_about_objects(action);
    enum rank rank = acls_find_standing(entry_of(r)->router->acls, api_principal(r)->name).rank;
    if (is_later && entry_of(r)->router->judge == NULL && !is_barred(api_principal(r), action) &&
        rank_find_reach(rank, action) != REACH_NONE) {
        http_guard(r, true);
        return true;
    }
    note_decision(r, action, object, is_allowed, &reason);
    if (is_allowed)
        http_guard(r, is_later);
    else if (action == ACTION_VIEW_ROLE && reason.kind != NULL && explain_rank(r, action) == NULL &&
             !api_principal(r)->is_stranger)
        http_respond_text(r, 403, "403 Forbidden. The ACLs must give you ANY object in %s.",
                          reason.kind);
    else
        api_forbid(r, action);
    return is_allowed;
}

bool api_allows(struct http_request *r, enum action action, const char *object)
{
    struct acls_reason reason;
    bool is_allowed = may(r, action, object, false, &reason);
    note_decision(r, action, object, is_allowed, &reason);
    return is_allowed;
}

bool api_pass_on(struct http_request *r, enum action action, const char *const *objects,
                 size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!api_allows(r, action, objects[i])) {
            api_forbid(r, action);
            return false;
        }
    }
    http_guard(r, false);
    return true;
}

void api_let(struct http_request *r, enum action action, const char *object)
{
    note_decision(r, action, object, true, &(struct acls_reason){0});
    http_guard(r, false);
}

// ---- files ----

// `flag`: JSON, or a path.
static int read_acls(const char *flag, struct acls **ret_acls, struct error *err)
{
    AUTO_FREE char *text = NULL;
    const char *path = text_starts_with(flag, "file://") ? flag + strlen("file://") : flag;
    int r = 0;
    if (flag[0] == '\0')
        return error_set(err, -EINVAL,
                         "Flag 'acls' is empty, so everybody could do everything. Give it rules, "
                         "or leave it out");
    if (!settings_is_json(flag))
        r = text_file_read(path, FILE_SIZE_MAX, &text, err);
    const char *json = text != NULL ? text : flag;
    if (r == 0)
        r = acls_parse(json, strlen(json), ret_acls, err);
    if (r == 0 && text != NULL)
        repeated_keys_check("acls", path, text);
    return r < 0 ? error_wrap(err, r, "Flag 'acls'") : 0;
}

static void warn_of_unknown_key(const struct acls *acls)
{
    const char *unknown = acls_unknown_key(acls);
    if (unknown != NULL)
        log_warning(
            "--acls: '%s' is neither a kind of rules nor a part of a rule, so it has no effect",
            unknown);
}

// The files that a thread reloads.
struct gate_files {
    struct env_work work;
    struct api_router *router;
    char *acls_path, *credentials_path; // NULL: there is none
    const char *credentials_flag;
    struct acls *acls;
    struct error acls_error;
    struct login_file credentials;
    struct error credentials_error;
};

static void read_files(struct env_work *work)
{
    struct gate_files *f = CONTAINER_OF(work, struct gate_files, work);
    if (f->acls_path != NULL)
        read_acls(f->acls_path, &f->acls, &f->acls_error);
    if (f->credentials_path != NULL)
        login_file_read(f->credentials_flag, f->credentials_path, &f->credentials,
                        &f->credentials_error);
}

static void drop_files(struct env_work *work)
{
    struct gate_files *f = CONTAINER_OF(work, struct gate_files, work);
    acls_free(f->acls);
    login_file_free(&f->credentials);
    mem_free(f->acls_path);
    mem_free(f->credentials_path);
    mem_free(f);
}

static void take_acls(struct api_router *router, struct gate_files *f)
{
    if (f->acls_path == NULL)
        return;
    if (f->acls == NULL) {
        log_error("%s. The former rules go on", f->acls_error.text);
        service_reload_fail("the rules");
        return;
    }
    warn_of_unknown_key(f->acls);
    acls_replace(router->acls, TAKE_PTR(f->acls));
    api_set_view(&router->nobody, router->acls, 1);
    login_set_views(router->login, router->acls);
    log_info("Read the rules of --acls anew");
}

static void on_files(struct env_work *work)
{
    struct gate_files *f = CONTAINER_OF(work, struct gate_files, work);
    struct api_router *router = f->router;
    router->files = NULL;
    take_acls(router, f);
    if (f->credentials_path != NULL && f->credentials.list == NULL) {
        log_error("%s. The former ones go on", f->credentials_error.text);
        service_reload_fail("the passwords");
    } else if (f->credentials_path != NULL) {
        login_take_file(router->login, &f->credentials, router->acls);
        api_router_close_revoked(router);
        log_info("Read the credentials anew");
    }
    drop_files(work);
    service_reload_end_part();
}

static void reload(struct env_reload *reload)
{
    struct api_router *router = CONTAINER_OF(reload, struct api_router, reload);
    if (router->files != NULL)
        env_work_forget(&router->files->work); // it may have read a half-written file
    else
        service_reload_add_part();
    struct gate_files *f = mem_zalloc(sizeof(*f));
    f->work = (struct env_work){.run = read_files, .done = on_files, .drop = drop_files};
    f->router = router;
    f->acls_path = mem_strdup(router->acls_path);
    f->credentials_path = mem_strdup(router->credentials_path);
    f->credentials_flag = router->credentials_flag;
    router->files = f;
    env_work_start(router->env, ENV_POOL_FILES, &f->work);
}

// ---- the roster ----

static void on_roster(struct membership_follower *follower)
{
    struct api_router *router = CONTAINER_OF(follower, struct api_router, follower);
    api_set_view(&router->nobody, router->acls, 1);
    login_set_views(router->login, router->acls);
    api_router_close_revoked(router);
}

const char *api_speak_for(struct http_request *r)
{
    const struct roster *roster = entry_of(r)->router->roster;
    const char *name = api_principal(r)->name;
    if (roster == NULL)
        return NULL;
    AUTO_BUF struct buf value = BUF_INIT;
    if (name != NULL)
        text_percent_encode(&value, name);
    // A principal that is gone may be an account that the roster has just lost.
    if (!api_principal(r)->is_of_roster ||
        (!api_principal(r)->is_gone && roster_find_standing(roster, name).rank == RANK_UNLISTED))
        buf_puts(&value, IDENTITY_OF_FILE);
    else if (identity_is_of_agent(api_principal(r)))
        buf_puts(&value, IDENTITY_OF_AGENT);
    return arena_strdup(http_arena(r), value.data);
}

// ---- life ----

int api_router_set_gate(struct api_router *router, const struct api_gate_options *options,
                        struct error *err)
{
    CHECK(router->magic == ROUTER_MAGIC && router->login == NULL);
    const char *realms = strcmp(router->process, "master") == 0     ? "mesos-master-"
                         : strcmp(router->process, "marathon") == 0 ? "marathon-"
                                                                    : "mesos-agent-";
    router->env = options->env;
    router->roster = membership_roster();
    int r = 0;
    if (options->audit_log != NULL)
        r = audit_new(options->env, options->audit_log, options->audit_looks,
                      options->audit_rotates, &router->audit, err);
    if (r == 0 && options->acls != NULL)
        r = read_acls(options->acls, &router->acls, err);
    if (r == 0 && router->acls != NULL)
        warn_of_unknown_key(router->acls);
    if (r == 0 && router->roster != NULL) {
        router->acls = router->acls != NULL ? router->acls : acls_new();
        acls_set_roster(router->acls, router->roster);
    }
    api_set_view(&router->nobody, router->acls, 1);
    if (r == 0 && router->roster == NULL) {
        // Views take a principal without ACLs for one that sees everything.
        const struct acls *acls = router->acls != NULL ? router->acls : acls_new();
        router->stranger = (struct principal){.view = UINT_MAX, .acls = acls, .is_stranger = true};
        r = strangers_new(options->env, &options->trust, api_router_dispatch, router,
                          &router->strangers, err);
    }
    if (r == 0)
        r = login_new(options, router->acls, router->audit, realms, api_router_dispatch, router,
                      &router->login, err);
    if (r < 0)
        return r;
    if (options->acls != NULL && !settings_is_json(options->acls))
        router->acls_path = mem_strdup(options->acls);
    router->credentials_path = mem_strdup(options->credentials);
    router->credentials_flag = options->credentials_flag;
    router->follower.run = on_roster;
    membership_follow(&router->follower);
    router->reload.run = reload;
    if (router->acls_path != NULL || router->credentials_path != NULL)
        env_on_reload(router->env, &router->reload);
    return 0;
}

void api_gate_free(struct api_router *router)
{
    membership_unfollow(&router->follower);
    env_reload_forget(&router->reload);
    if (router->files != NULL)
        env_work_forget(&router->files->work);
    login_free(router->login);
    strangers_free(router->strangers);
    if (router->stranger.acls != router->acls)
        acls_free((struct acls *)(uintptr_t)router->stranger.acls);
    acls_free(router->acls);
    audit_free(router->audit);
    mem_free(router->acls_path);
    mem_free(router->credentials_path);
}

bool api_router_is_closed(const struct api_router *router, enum api_realm realm)
{
    return router->login != NULL && login_is_closed(router->login, realm);
}

const char *api_router_secret(const struct api_router *router, const char *principal,
                              bool *ret_is_hashed)
{
    return router->login != NULL ? login_secret(router->login, principal, ret_is_hashed) : NULL;
}

const struct acls *api_router_acls(const struct api_router *router)
{
    return router->acls;
}

const struct roster *api_router_roster(const struct api_router *router)
{
    return router->roster;
}

void api_router_set_check(struct api_router *router, api_check_fn *check, void *ctx)
{
    router->check = check;
    router->check_ctx = ctx;
}

void api_router_set_exempt(struct api_router *router, api_exempt_fn *is_exempt)
{
    CHECK(router->check != NULL);
    router->is_exempt = is_exempt;
}

const struct api_route *api_route_of(const struct http_request *r)
{
    return entry_of(r)->route;
}

void api_sign_out(struct http_request *r, const char *realm)
{
    struct credential given;
    struct http_header header = {"WWW-Authenticate",
                                 arena_printf(http_arena(r), "Basic realm=\"%s\"", realm)};
    if (credential_from_header(http_arena(r), http_get_header(r, "Authorization"), &given) &&
        strcmp(given.principal, LOGIN_SIGNED_OUT) == 0)
        http_respond_text(r, 200, "Signed out");
    else
        http_respond(r, 401, NULL, NULL, 0, &header, 1);
}

void api_router_set_judge(struct api_router *router, api_judge_fn *judge, void *ctx)
{
    CHECK(router->magic == ROUTER_MAGIC);
    router->judge = judge;
    router->judge_ctx = ctx;
}
