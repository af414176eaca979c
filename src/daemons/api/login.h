// SPDX-License-Identifier: Apache-2.0
//
// Who asks: HTTP Basic against a file of credentials. For router.c.

#pragma once

#include "api/gate.h"
#include "net/http.h"

struct login;

struct audit;

// What he may see by the rules. `number` tells those apart who may not see all.
void api_set_view(struct principal *who, const struct acls *acls, unsigned number);

// `realms` begin with that: "mesos-master-". Hands requests that had to wait on to `go_on`.
int login_new(const struct api_gate_options *options, const struct acls *acls, struct audit *audit,
              const char *realms, http_handler_fn *go_on, void *ctx, struct login **ret_login,
              struct error *err);
// Before the server that its requests are of, or after it. NULL is fine; returns NULL.
struct login *login_free(struct login *login);

bool login_is_closed(const struct login *login, enum api_realm realm);
// As of api_router_secret.
const char *login_secret(const struct login *login, const char *principal, bool *ret_is_hashed);
// A file of credentials, which any thread may read; empty ones are all zero.
struct login_file {
    struct arena *arena;
    struct credential *list;
    size_t count;
};
int login_file_read(const char *path, struct login_file *ret_file, struct error *err);
void login_file_free(struct login_file *file);
// These, and no others, can log in from now on. Who has the same secret as before notices nothing.
void login_take_file(struct login *login, const struct login_file *file, const struct acls *acls);
// The rules have changed.
void login_set_views(struct login *login, const struct acls *acls);

// Whether that is known, or need not be; *ret_principal is NULL in the latter case. False: the
// request is answered, or will be, or is handed to `go_on` when its secret has been compared.
bool login_check(struct login *login, struct http_request *r, enum api_realm realm,
                 const struct principal **ret_principal);
