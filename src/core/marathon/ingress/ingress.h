// SPDX-License-Identifier: Apache-2.0
//
// Host names, their owners and their certificates. Others see only this header.

#pragma once

#include "marathon/instances/app.h"
#include "marathon/state/stored.h"

struct findings;
struct instance;
struct rest_call;

void ingress_begin(struct marathon *m, const struct map *apps); // id -> struct app; borrowed
void ingress_free(struct marathon *m);

// `next` maps the id of each changed app to its new definition, or to NULL if it is removed.
// Returns false after it has answered 409.
bool ingress_check_claims(struct marathon *m, const struct map *next,
                          struct marathon_answer *answer);
// Refuses a new host name in another owner's domain, or above another owner's name. The calls for
// one request share `index`, which begins empty; the caller frees it. Returns false after it has
// answered 409.
bool ingress_check_domains(struct rest_call *c, const Marathon__App *definition, struct map *index);
// Returns whether the definition, which may be NULL, names a host or is that of the ingress.
bool ingress_is_concerned(const struct marathon *m, const Marathon__App *definition);
// Call after apps were loaded, and after such a definition has come or gone.
void ingress_follow_apps(struct marathon *m);

void ingress_wake_balancers(struct marathon *m);
int64_t ingress_find_drain_ms(const struct instance *i); // for struct instance_listener

void ingress_show_app(const struct app *app, struct json_writer *w); // its `ingressState`, if any
bool ingress_find_troubles(struct findings *f);                      // a findings_fn
// Raises a trouble if the app is an ingress that trusts the forwarding headers of every client.
void ingress_report_app(struct findings *f, const struct app *app);
void rest_ingress(struct rest_call *c);

extern const struct stored_kind stored_ingress_host, stored_ingress_account;

// ---- for the shell ----

// Takes a balancer's report, and answers with what it must serve. `prefix` is as for
// marathon_show_endpoints. A task that is no current balancer gets no keys, and changes nothing.
void ingress_exchange(struct marathon *m, const char *task_id, const char *prefix,
                      const struct json_tree *report, struct marathon_answer *answer,
                      struct instant now);
// Returns whether the task is a balancer, and a route of that owner has the secret as its
// `certificate`.
bool ingress_may_read_secret(const struct marathon *m, const char *task_id, const char *owner,
                             const char *name);

// The event that makes the balancers report at once. Marathon's clients never get it, because they
// fail at an unknown type.
#define INGRESS_EVENT "ingress_changed_event"
