// SPDX-License-Identifier: Apache-2.0
//
// The services core: apps, groups, instances and deployments as a state machine. It is told what
// the master says and what users ask, and asks for effects in return: calls to the master, writes,
// events. It makes no system call and reads no clock. src/daemons/marathond is its shell; a test or
// a simulator can drive it the same way.
//
// The rule that keeps it right: what a step asks to be written, at its end, is durable before
// anything else that was asked for until then is seen by anybody. So a launch that the master heard
// of is known after a crash.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/timer.h"
#include "proto/scheduler.pb-c.h"

struct marathon;

struct marathon_item {
    const char *key;
    const void *value; // NULL: the key goes
    size_t size;
};

// A question to a task: a request of HTTP, or merely a connection.
struct marathon_probe {
    const char *id; // its answer brings it back
    enum marathon_protocol { MARATHON_HTTP, MARATHON_HTTPS, MARATHON_TCP } protocol;
    const char *host;
    uint16_t port;
    const char *path; // of HTTP
    bool is_ipv6;     // by that only
    int64_t timeout_ns;
};

// None may call the core.
struct marathon_effects {
    // To be stored: once at the end of a step, if at all. The calls, events and answers since the
    // step before wait for it. After a crash all of it has to be there, or nothing.
    void (*apply)(void *ctx, const struct marathon_item *items, size_t count);
    // To the master; the framework's id is filled in by who sends it.
    void (*call)(void *ctx, const Mesos__V1__Scheduler__Call *call);
    // The framework is to be subscribed with these roles from now on. May be NULL.
    void (*set_roles)(void *ctx, char **roles, size_t count);
    // Whether an instance is ready, or healthy: marathon_take_probe has to follow, with the answer
    // or without one. Not in order with the others.
    void (*probe)(void *ctx, const struct marathon_probe *probe);
    // What the master tells of guarantees and of room: marathon_take_room has to follow. May be
    // NULL: then no app makes room for others.
    void (*look)(void *ctx);
    // Whether anybody listens to events: else none are made.
    bool (*is_heard)(void *ctx);
    // For whoever listens to /v2/events, or subscribed: one line of JSON.
    void (*publish)(void *ctx, const char *type, const struct buf *json);
};

struct marathon_options {
    const char *role;            // --mesos_role
    const char *principal;       // that the framework has, for reservations; NULL: none
    const char *default_network; // --default_network_name; NULL: none
    const char *env_prefix;      // --env_vars_prefix; NULL: none
    bool has_gpus;               // --enable_features=gpu_resources
    int32_t port_min, port_max;  // service ports: --local_port_min and --local_port_max
    int64_t launch_timeout_ns;   // from a launch to TASK_STAGING, and from there to TASK_RUNNING
    int64_t decline_ns;          // for which agents are not offered again that were of no use
    int64_t reconcile_ns;        // between two questions after all tasks
    size_t deployments_max;      // at a time
    size_t versions_max;         // of each app that are kept
    uint64_t seed;
};
void marathon_options_init(struct marathon_options *options); // what the flags' defaults are

// Everything of the options is copied.
struct marathon *marathon_new(const struct marathon_options *options,
                              const struct marathon_effects *effects, void *ctx);
// A time zone that jobs may name, with the bytes of its file (TZif), which are copied. Before
// marathon_recover. -EBADMSG: it is no such file.
int marathon_add_zone(struct marathon *m, const char *name, const void *bytes, size_t size,
                      struct error *err);
struct marathon *marathon_free(struct marathon *m); // NULL is fine; returns NULL
// What was stored, once, before all else. -EBADMSG: it is damaged, or of a newer release.
int marathon_recover(struct marathon *m, const struct marathon_item *items, size_t count,
                     struct instant now, struct error *err);

// ---- the master ----
const char *marathon_framework_id(const struct marathon *m); // "": none yet
void marathon_take_event(struct marathon *m, const Mesos__V1__Scheduler__Event *event,
                         struct instant now);
void marathon_disconnected(struct marathon *m, struct instant now);
// `status` is 0 when there was no answer; then the body says why. A connection that came about has
// 200. `type` (of the body) may be NULL.
void marathon_take_probe(struct marathon *m, const char *id, int status, const char *type,
                         const char *body, struct instant now);
// Marks the roles that its own apps need something of.
struct room;
void marathon_ask_too(const struct marathon *m, struct room *room);
// The answer to `look`, which stays the caller's and is changed; NULL: there was none.
// Returns how many instances were told to make room.
size_t marathon_take_room(struct marathon *m, struct room *room, struct instant now);
// The master will not have this framework again, whose tasks are gone: the next start makes a new
// one.
void marathon_forget_framework(struct marathon *m, struct instant now);

// All that it needs now, sorted; in the arena.
struct arena;
size_t marathon_roles(const struct marathon *m, struct arena *arena, char ***ret_roles);

// ---- who is sent events ----
// Their URLs are kept. The keys of the map, until one comes or goes.
struct map;
const struct map *marathon_subscribers(const struct marathon *m);
// One that is there already stays. -EINVAL: it is too long; -ENOSPC: there are too many.
int marathon_subscribe(struct marathon *m, const char *url, struct instant now, struct error *err);
void marathon_unsubscribe(struct marathon *m, const char *url, struct instant now);

// ---- time ----
int64_t marathon_next(const struct marathon *m); // when it wants to be stepped (monotonic)
void marathon_step(struct marathon *m, struct instant now);

// ---- users ----
struct marathon_request {
    const char *method; // "GET"
    const char *path;   // decoded, from "/v2" on
    const char *query;  // as it came, without the question mark; NULL: none
    const void *body;
    size_t size;
    const char *client; // its address, for events
    bool wants_text;    // and no JSON: what /v2/tasks gives to scripts
};

struct marathon_answer {
    int status;
    struct buf body;     // JSON, or nothing
    bool is_text;        // it is no JSON
    char deployment[40]; // for the header Marathon-Deployment-Id; "": none
    char *location;      // the path for the header Location, from mem_alloc; NULL: none
    const char *allow;   // for the header Allow; NULL: none
};
// /v2/apps, /v2/pods, /v2/groups, /v2/tasks, /v2/queue and /v2/deployments, and those of jobs. The
// answer may be told once what was applied is durable. The caller frees it.
void marathon_request(struct marathon *m, const struct marathon_request *request,
                      struct marathon_answer *answer, struct instant now);
// Of a query as it came: all values of a name, one after another, in the arena. Start with *at = 0.
const char *marathon_query_next(struct arena *arena, const char *query, const char *name,
                                size_t *at);
void marathon_answer_free(struct marathon_answer *answer);
// {"message": "..."}, as all errors are.
void marathon_answer_error(struct marathon_answer *answer, int status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

// A time in ms since 1970 as Marathon writes it: "2015-09-25T15:13:48.343Z".
enum { TIME_TEXT_SIZE = 40 };
const char *marathon_time(int64_t ms, char out[TIME_TEXT_SIZE]);

// ---- numbers, for metrics ----
struct marathon_counts {
    size_t apps, groups, instances, running, waiting, deployments;
    uint64_t launched, ended; // since the start
};
struct marathon_counts marathon_count(const struct marathon *m);
