// SPDX-License-Identifier: Apache-2.0
//
// What the files of this directory share. Times are ms since 1970, and 0 means none.

#pragma once

#include "marathon/definition/ingress_routes.h"
#include "marathon/ingress/ingress.h"
#include "marathon/instances/instance.h"

#define DASHBOARD_OWNER "(dashboard)" // no account has this name
#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)

struct host {
    char *name, *owner;
    // False if only labels have named the host. Admins write those, and may share it among users.
    bool is_exclusive;
    bool is_given; // by an admin
    int64_t unused_since;
    // The certificate that was ordered.
    char *pem;         // with its key; NULL: none
    char *issuer;      // the URL of its ACME directory
    int64_t issued_at; // also its revision
    bool is_forced;    // a person has asked for a new certificate
    char *failure;     // of the last order; NULL: it has succeeded
    int64_t failure_count, retry_at;
    int64_t refilled_at; // when the CA will have forgotten the renewals that people asked for
    // Not stored.
    struct map apps;                    // id -> struct app: those that name it, and may
    bool covers_used_name;              // an app names a host below it
    int64_t forced_count, forced_since; // limit a member's renewals
};

// A task of the ingress that has reported. catalogue/haproxy/README.md describes the report.
struct balancer {
    char *node;
    int64_t heard_at;     // monotonic
    struct arena *arena;  // of all its parts
    struct map hosts;     // name -> struct json_tree: its report about that host
    struct map draining;  // an instance's id -> struct json_tree: whether it has open requests
    const char *ordering; // the name of a host; "": none
    bool can_order;
    bool knows_route_settings; // wildcards, timeouts, sticky sessions and redirects
};

struct ingress {
    const struct map *apps;
    struct map hosts;       // name -> struct host
    struct map balancers;   // task id -> struct balancer
    struct map installed;   // id -> struct app: the apps whose tasks are balancers
    char *account_key;      // for ACME, as PEM; NULL: none yet
    int64_t next_repeat_at; // monotonic: from when a failed first order may be repeated
};

// ---- hosts.c ----

// A definition's use of a host name.
struct claim {
    const char *host, *owner;
    const Marathon__IngressRoute *route; // NULL for the dashboard, and for a label
    bool is_label;
    struct claim *next;
};
struct claim *claims_read(const struct marathon *m, const Marathon__App *app, struct arena *arena);
bool host_admits(const struct host *host, const struct claim *claim);
bool host_has_lapsed(const struct marathon *m, const struct host *host); // so it is free again
// Returns the command with which an admin gives the claim's host name to the claim's owner.
const char *claim_tell_remedy(const struct claim *claim, struct arena *arena);
bool host_is_dashboard(const struct host *host);
// The host may be new. Under another owner, it loses its ordered certificate.
void host_give(struct marathon *m, const char *name, const char *owner);
void host_remove(struct marathon *m, struct host *host);
void host_keep(struct marathon *m, const struct host *host); // and tells the balancers

struct host_route {
    const struct app *app;
    const Marathon__IngressRoute *route;
    struct host_route *next;
};
struct host_route *host_list_routes(const struct host *host, struct arena *arena);

// ---- domains.c ----
// Returns the end of `name` that is the next domain to cover it, or NULL.
const char *domain_above(const char *name);
// Raises a trouble if members use the name in another owner's domain, with nobody's consent.
void domains_report_host(struct findings *f, const struct host *host);
void domains_warn_of_others(struct rest_call *c, const char *name, const char *owner); // below it

// ---- balancers.c ----
struct balancer *balancers_take_report(struct marathon *m, const char *task_id, const char *node,
                                       const struct json_tree *report);
void balancers_prune(struct marathon *m); // forgets those that have ended or fallen silent
void balancers_free(struct marathon *m);

// ---- endpoints.c: they write keys and their values ----
void endpoints_put_labelled(const struct marathon *m, const char *prefix, struct json_writer *w);
void endpoints_put_draining(const struct marathon *m, struct json_writer *w);
// What one response has worked out for its routes. The caller frees the maps.
struct routing {
    struct arena *arena;
    bool shares_backends; // the balancer needs the tasks only once for each key `backend`
    struct map backends;  // the keys that were written
    struct map targets;   // by the app's id
};
void endpoints_put_tasks(struct routing *r, const struct host_route *served, struct json_writer *w);

// ---- orders.c ----
void orders_take_outcome(struct marathon *m, const struct json_tree *outcome);
const struct host *orders_take_next(struct marathon *m); // NULL: no order is due

// ---- status.c ----
void status_show_host(struct marathon *m, const struct host *host, struct json_writer *w);
