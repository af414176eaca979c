// SPDX-License-Identifier: Apache-2.0
//
// Authentication by HTTP Basic against a file of credentials, and in a secure cluster also by
// identity.h. Used by router.c.

#pragma once

#include "api/gate.h"
#include "net/http.h"

struct login;

struct audit;

// Sets the principal's view from the ACLs. `number` becomes the view if they hide anything from it.
void api_set_view(struct principal *who, const struct acls *acls, unsigned number);

// `realms` is the prefix of the realms' names: "mesos-master-". A request that had to wait is
// passed to `go_on`.
int login_new(const struct api_gate_options *options, const struct acls *acls, struct audit *audit,
              const char *realms, http_handler_fn *go_on, void *ctx, struct login **ret_login,
              struct error *err);
// May be called before or after the HTTP server is freed. NULL is fine; returns NULL.
struct login *login_free(struct login *login);

bool login_is_closed(const struct login *login, enum api_realm realm);
// See api_router_secret.
const char *login_secret(const struct login *login, const char *principal, bool *ret_is_hashed);
// Visits the names of the file, except for disabled ones.
void login_walk(const struct login *login, void (*visit)(void *ctx, const char *name), void *ctx);
enum { LOGIN_DIGEST_SIZE = 16 }; // digits
// Joins three digests: of the enabled logins' names, hashed secrets and plain secrets. The third
// has no salt and allows guessing, so it is 0 without `with_plain`.
char *login_digests(const struct login *login, bool with_plain, struct arena *arena);
// A parsed file of credentials; any thread may read one. A zeroed struct is an empty file.
struct login_file {
    struct arena *arena;
    struct credential *list;
    size_t count;
};
int login_file_read(const char *flag, const char *path, struct login_file *ret_file,
                    struct error *err);
void login_file_free(struct login_file *file);
// Replaces the set of principals that can log in. Those whose secret is unchanged are not affected.
void login_take_file(struct login *login, const struct login_file *file, const struct acls *acls);
// Recomputes all views after the ACLs or the roster have changed.
void login_set_views(struct login *login, const struct acls *acls);

// Returns true if the client has logged in, or need not (then *ret_principal is NULL). After false
// the request is refused, now or later, or passed to `go_on` once its secret has been verified.
bool login_check(struct login *login, struct http_request *r, enum api_realm realm,
                 const struct principal **ret_principal);
