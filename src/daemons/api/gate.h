// SPDX-License-Identifier: Apache-2.0
//
// The gate: every request to a daemon passes it before anything is done for it. The row of each
// route, and of each call of the operator API, names the action that it needs. The router asks for
// the route's; where that depends on more than the path (ACTION_BY_CALL), whoever knows it asks.
// A request that has not passed can only be refused or redirected: in the place of any other answer
// goes a refusal (http_guard), so that a check that was forgotten shows nothing, and is found by
// the first test.
//
// Who asks is found out first, where the route's realm demands a password: by HTTP Basic, from a
// file of credentials. Without that everybody is nobody in particular. What he may do, the ACLs
// say.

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

// Parts of a daemon that may each demand a password. Browsers and `WWW-Authenticate` see them as
// "mesos-master-readonly".
enum api_realm {
    API_REALM_NONE, // never does
    API_REALM_READONLY,
    API_REALM_READWRITE,
    API_REALM_SCHEDULER, // what frameworks ask for themselves
    API_REALM_EXECUTOR,  // likewise
    API_REALM_AGENT,     // the agent link
    API_REALM_COUNT,
};

struct api_gate_options {
    struct env *env;
    bool is_closed[API_REALM_COUNT]; // to those who do not log in
    const char *credentials;         // the file's path, or file:// and a path; NULL: none
    const char *credentials_flag;    // that said so
    const char *credentials_text;    // instead of a file: what would stand in it; NULL: none
    const struct token_key *tokens;  // of executors, who log in by them; NULL: none do
    const char *acls;                // --acls: JSON, or the path of a file with it; NULL: none
    const char *audit_log;           // a path; NULL: none
    bool audit_looks;                // tells it also of what only reads
    // Who asks, of those that have logged in by other means than a password with each request; NULL
    // is returned for others. Asked in the realms of schedulers and executors. NULL: nobody has.
    const char *(*find_principal)(void *ctx, const struct http_request *r);
    void *ctx;
};
// Before the router serves. An error: a file cannot be read, or a realm lacks credentials. The
// files are read anew when an operator asks for that (env_on_reload); what is there at the start
// only is whether there are any.
int api_router_set_gate(struct api_router *router, const struct api_gate_options *options,
                        struct error *err);
bool api_router_is_closed(const struct api_router *router, enum api_realm realm);
// What stands in the file for that principal, hashed perhaps; NULL: nobody is called so.
const char *api_router_secret(const struct api_router *router, const char *principal,
                              bool *ret_is_hashed);
// Lives as long as the router. NULL: everybody may do everything.
const struct acls *api_router_acls(const struct api_router *router);

// Who asks. Lives as long as the router; what he may see changes with the rules.
struct principal {
    const char *name;        // NULL: he has not said
    unsigned view;           // those with the same one may see the same, and share answers
    const struct acls *acls; // that hide something from him; NULL: he may see all
    // An executor that has shown its token: it may do nothing but what its agent lets it do with
    // its own container. Lives as long as the request. NULL: none.
    const struct token_claims *executor;
    bool is_gone; // he cannot log in any more, or has another secret
};
const struct principal *api_principal(const struct http_request *r);
// Whether he may see that, by an action like ACTION_VIEW_TASK.
bool principal_sees(const struct principal *who, enum action action, const char *object);
// The same by all roles that the resource, or those of the operation, belong to.
bool principal_sees_resource(const struct principal *who, const Mesos__V1__Resource *resource);
bool principal_sees_operation(const struct principal *who, const Mesos__V1__Operation *operation);

// Lets the request pass if who asks may do that; else answers it (403) and returns false. Where
// ACLs tell the action's objects apart, it passes only by the next one; to look at things needs the
// right to see all of them, but for ACTION_LOOK, whose handler leaves out the others.
bool api_pass(struct http_request *r, enum action action);
// The same for these objects, all of them (acls_allow says what they are; one may be NULL).
bool api_pass_on(struct http_request *r, enum action action, const char *const *objects,
                 size_t count);
// Whether he may do that, for who answers in words of his own.
bool api_allows(struct http_request *r, enum action action, const char *object);
// Lets the request pass: something else than rules allows it.
void api_let(struct http_request *r, enum action action, const char *object);
// Answers 403, as these do.
void api_forbid(struct http_request *r, enum action action);

// ---- the audit log, which hears of all that the above decide ----
// Something was done that no rule is about (a framework kills a task); or refused, and why.
void api_audit(struct http_request *r, const char *object, const char *refused);
// What a core has decided by the same rules.
bool api_router_is_audited(const struct api_router *router);
void api_audit_decision(const struct api_router *router, const struct acls_decision *decision);

// Who decides that, instead of the ACLs. `object` is NULL also where they follow one by one.
typedef bool api_judge_fn(void *ctx, const struct principal *who, enum action action,
                          const char *object);
void api_router_set_judge(struct api_router *router, api_judge_fn *judge, void *ctx);
