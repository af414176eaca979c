// SPDX-License-Identifier: Apache-2.0
//
// The HTTP calls of a group, which master and mesos-marathon both serve, and backups of a store in
// any place. Requests to a leader that may not act (replica_must_wait) are held here.

#pragma once

#include "api/api.h"
#include "replica/replica.h"

struct api_members;

struct api_members_options {
    struct env *env;
    struct api_router *router;
    struct replica *replica;
    const char *flag;      // that makes a group, for messages: "--masters"
    const char *file_name; // of a backup: "registry.db"
    bool has_services;     // the members are to be the roster's services
    // The daemon has work to do: a wait is over, or its store needs a flush.
    void (*touch)(void *ctx);
    void (*on_backup)(void *ctx, struct http_blob *blob); // before it is sent; may be NULL
    void *ctx;
};

// Adds the routes to the router. The daemon adds /members/backup itself, with its own permission.
struct api_members *api_members_new(const struct api_members_options *options);
// Answers what waits with 503. Call it after replica_stop. NULL is fine; returns NULL.
struct api_members *api_members_free(struct api_members *members);
extern const struct api_route api_members_routes[];

// An api_check_fn, whose ctx is the struct api_members. It returns false for a request that has to
// wait, and passes that to the router again later.
bool api_members_admit(void *ctx, struct http_request *r);
// In a group, a member that does not lead redirects or refuses, and returns false.
bool api_members_require_leader(struct api_members *members, struct http_request *r);
// Responds with the store as an SQLite file. The daemon must lead, and have loaded the store.
void api_members_send_backup(struct api_members *members, struct http_request *r);
