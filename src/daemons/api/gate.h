// SPDX-License-Identifier: Apache-2.0
//
// The gate: every request passes it before anything is done for it. The row of each route and of
// each operator call names the action that it needs. The router checks the route's action. If that
// depends on more than the path (ACTION_BY_CALL), the handler checks it. A request that has not
// passed can only be refused or redirected: http_guard replaces any other response with a refusal.
// So a forgotten check reveals nothing, and the first test finds it.
//
// If the route's realm requires a password, the client is first authenticated by HTTP Basic against
// a file of credentials. Otherwise it is anonymous. The ACLs then decide what it may do. An
// anonymous client on the internet may at most do what a viewer may (strangers.h).
//
// With --membership every realm is closed, certificates and named logins count too (identity.h),
// and the ACLs also hold the ranks.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "auth/acls.h"
#include "auth/token.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"

struct api_router;
struct env;
struct http_request;
struct roster;

// Groups of routes that can each require a password. `WWW-Authenticate` names them like
// "mesos-master-readonly".
enum api_realm {
    API_REALM_NONE, // never requires one
    API_REALM_READONLY,
    API_REALM_READWRITE,
    API_REALM_SCHEDULER, // the scheduler API
    API_REALM_EXECUTOR,  // the executor API
    API_REALM_AGENT,     // the agent link
    API_REALM_COUNT,
};

// What a stranger may do at a route.
enum api_admission {
    API_ADMIT_READS,    // what a viewer may
    API_ADMIT_ANY,      // use any method, since the handler asks for a proof
    API_ADMIT_ANSWERED, // nothing; the request has its response
};

// Who is no stranger, besides those of strangers.h. Each pointer may be NULL.
struct api_trust {
    const char *networks;       // --trusted_networks
    const char *nodes[2];       // values of flags that list nodes, as "m1,m2:5050"
    bool requires_certificates; // of each client that speaks TLS
    // Visits "host:port" of the daemon's present peers.
    void (*walk_peers)(void *ctx, void (*visit)(void *ctx, const char *address), void *visit_ctx);
    bool (*is_node)(void *ctx, const char *ip);
    enum api_admission (*admit)(void *ctx, struct http_request *r);
    void *ctx;
};

struct api_gate_options {
    struct env *env;
    struct api_trust trust;
    bool is_closed[API_REALM_COUNT]; // the realm requires a login
    const char *credentials;         // the file's path, or file:// and a path; NULL: none
    const char *credentials_flag;    // the flag's name, for error texts
    const char *credentials_text;    // the content, instead of a file; NULL: none
    const struct token_key *tokens;  // verifies executors' tokens; NULL: no tokens
    const char *acls;                // --acls: JSON, or the path of a file with it; NULL: none
    const char *audit_log;           // a path; NULL: none
    bool takes_only_viewers;         // of named logins, since an agent could replay a password
    bool audit_rotates;              // the daemon limits that file's size
    bool audit_looks;                // also audit requests that only read
    // Returns the principal of a client that logged in earlier by other means than HTTP Basic, else
    // NULL. Used in the realms of schedulers, executors and agents. May be NULL.
    const char *(*find_principal)(void *ctx, const struct http_request *r);
    // Whether only an executor's token counts for this request, in any realm. May be NULL.
    bool (*needs_token)(void *ctx, const struct http_request *r);
    // Whether a request without a token may enter the closed realm of executors, because its
    // handler checks where it comes from. May be NULL.
    bool (*is_judged_later)(void *ctx, const struct http_request *r);
    void *ctx;
};
// Call it before the router serves. Fails if a file is unreadable, or a closed realm has no
// credentials. The files are reloaded on an operator's request (env_on_reload), but a reload cannot
// turn credentials or ACLs on or off.
int api_router_set_gate(struct api_router *router, const struct api_gate_options *options,
                        struct error *err);
bool api_router_is_closed(const struct api_router *router, enum api_realm realm);
// The principal's secret as it stands in the file, possibly hashed. NULL: no such principal.
const char *api_router_secret(const struct api_router *router, const char *principal,
                              bool *ret_is_hashed);
// Lives as long as the router. NULL: everybody may do everything.
const struct acls *api_router_acls(const struct api_router *router);
// The newest roster of a daemon with --membership, else NULL. The pointer stays the same while the
// content changes. membership/membership.h tells of changes, and takes the leading master's roster.
const struct roster *api_router_roster(const struct api_router *router);

// A master or service that asks another daemon for a client shows its own certificate, and names
// the client in this header.
#define API_FOR_HEADER "Meseta-For"
// The header's value for the client of this request, in its arena. NULL without --membership.
const char *api_speak_for(struct http_request *r);

// A daemon that forwards a stranger's request adds this header, with any value.
#define API_STRANGER_HEADER "Meseta-Stranger"
// Responds with 403 to a stranger, and names the way in.
void api_refuse_stranger(struct http_request *r);

// The client of a request. Lives as long as the router; its view changes when the ACLs are
// reloaded.
struct principal {
    const char *name;        // NULL: anonymous
    unsigned view;           // equal views see the same, and share answers
    const struct acls *acls; // NULL if the ACLs hide nothing from it
    // Set for an executor that has shown its token. It may do only what its agent allows for its
    // own container. Lives as long as the request.
    const struct token_claims *executor;
    bool is_gone;      // it was removed, or its secret has changed
    bool is_stranger;  // anonymous, and on the internet
    bool is_of_roster; // and not of this daemon's file of credentials
};
const struct principal *api_principal(const struct http_request *r);
// Whether the principal may see the object, by an action such as ACTION_VIEW_TASK.
bool principal_sees(const struct principal *who, enum action action, const char *object);
// Whether it may see all roles of the resource, or of the operation's resources.
bool principal_sees_resource(const struct principal *who, const Mesos__V1__Resource *resource);
// Lists the kinds of rules that hide a part of a master's state from the principal, and then NULL.
// Start with *position = 0.
const char *principal_next_hidden(const struct principal *who, size_t *position);
bool principal_sees_operation(const struct principal *who, const Mesos__V1__Operation *operation);

// Lets the request pass if the client may do the action. Otherwise responds with 403 and returns
// false. If the ACLs distinguish the action's objects, the request must also pass api_pass_on. A
// viewing action needs the right to see all objects. ACTION_LOOK is the exception: its handler
// leaves out the hidden ones.
bool api_pass(struct http_request *r, enum action action);
// The same for every one of these objects. acls_allow says what an object is; one may be NULL.
bool api_pass_on(struct http_request *r, enum action action, const char *const *objects,
                 size_t count);
// Only checks and audits, for a handler that words its own refusal.
bool api_allows(struct http_request *r, enum action action, const char *object);
// Lets the request pass without the ACLs, because something else allows it.
void api_let(struct http_request *r, enum action action, const char *object);
// Responds with 403, as api_pass does.
void api_forbid(struct http_request *r, enum action action);

// ---- the audit log, which also gets all decisions of the functions above ----
// Audits an act that no ACL covers, such as a framework killing a task. `refused`: why, or NULL.
void api_audit(struct http_request *r, const char *object, const char *refused);
// Audits the response to a change, or a refusal. Call it before responding. The texts may be NULL.
void api_audit_response(struct http_request *r, int status, const char *object, const char *about);
// For decisions that a core makes by the same ACLs.
bool api_router_is_audited(const struct api_router *router);
void api_audit_decision(const struct api_router *router, const struct acls_decision *decision);

// A further check of each request, after the login. It responds when it returns false.
typedef bool api_check_fn(void *ctx, struct http_request *r);
void api_router_set_check(struct api_router *router, api_check_fn *check, void *ctx);
// `is_exempt` names the requests that `check` has judged alone, so the route's action is not asked.
typedef bool api_exempt_fn(void *ctx, const struct http_request *r);
void api_router_set_exempt(struct api_router *router, api_exempt_fn *is_exempt);
const struct api_route *api_route_of(const struct http_request *r);

// Lets a browser forget its login for the realm, which it does only for another login. So the page
// logs in here as LOGIN_SIGNED_OUT, which all other endpoints refuse. Any other login gets a 401.
void api_sign_out(struct http_request *r, const char *realm);

// A callback that decides instead of the ACLs. `object` is also NULL before the objects are checked
// one by one.
typedef bool api_judge_fn(void *ctx, const struct principal *who, enum action action,
                          const char *object);
void api_router_set_judge(struct api_router *router, api_judge_fn *judge, void *ctx);
