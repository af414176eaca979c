// SPDX-License-Identifier: Apache-2.0
//
// POST /api/v1 of both daemons: the checks in Mesos' order, the dispatch by a table with one row
// per call, and the calls that both have. Their Call and Response messages are different types of
// the same shape: an optional enum `type`, and for each call with arguments a member named like the
// type in lower case. The shared code finds members by these names.

#pragma once

#include "api/api.h"

struct api_v1;

// A call that passed the checks. Lives as long as the HTTP request, in its arena.
struct api_v1_request {
    const struct api_v1 *api;
    void *ctx; // the `ctx` of struct api_v1
    struct http_request *http;
    const char *name;       // "GET_HEALTH"
    ProtobufCMessage *call; // whole
    ProtobufCMessage *body; // the member that belongs to the type; NULL when there is none
    enum content_type type; // to answer in
    bool recordio;          // a stream is to be application/recordio, with `type` inside
};

struct api_v1_row {
    const char *name;   // of the type
    enum action action; // required to make the call
    // Answers the request, now or later.
    void (*handle)(struct api_v1_request *q);
    // Further validation, after the call's member was found present. May be NULL.
    int (*validate)(const struct api_v1_request *q, struct error *err);
    unsigned flags;
};
enum {
    API_V1_BODY_OPTIONAL = 1, // the call's member may be left out
    API_V1_STREAM = 2,        // is answered by a stream
};

// One daemon's API; made once, as a constant or a member of the daemon's record.
struct api_v1 {
    const char *call_name; // "master::Call"
    const ProtobufCMessageDescriptor *call;
    const ProtobufCMessageDescriptor *response;
    const struct api_v1_row *const *tables; // ended by NULL; each ends with {0}
    struct api_common *common;
    // Responds itself when it returns false (no leader, still recovering). NULL: always ready.
    bool (*is_ready)(void *ctx, struct http_request *r);
    // The same, called after the Content-Type has been checked. May be NULL.
    bool (*check_headers)(struct http_request *r);
    // Optional. False: it has refused the call of that name.
    bool (*admits)(struct http_request *r, const char *name);
    void *ctx;
};

// For api_router_add_calls; `api` is a struct api_v1.
bool api_v1_list(const void *api, size_t i, struct api_call *ret_call);

// Handles a request to /api/v1.
void api_v1_handle(const struct api_v1 *api, struct http_request *r);

// For a request that changes something, after its JSON was decoded. Responds with 400 and returns
// false if an unknown member would change its meaning. A harmless one is named in a Warning header.
bool api_check_members(struct http_request *r, const ProtobufCMessageDescriptor *descriptor,
                       const char *json, size_t size);

// The member of the Response that belongs to the call, initialised, in the request's arena.
ProtobufCMessage *api_v1_make_body(struct api_v1_request *q);
// 200 with a Response of the call's type and that member.
void api_v1_respond(struct api_v1_request *q, ProtobufCMessage *body);
// 200 without a body.
void api_v1_respond_ok(struct api_v1_request *q);
// An error as Mesos writes it: text/plain.
void api_v1_refuse(struct api_v1_request *q, int status, const struct error *err);

// ---- members by name, for what is written once for both daemons ----
// The address of the member; for strings and messages, of the pointer. Aborts if the type has no
// such member.
void *api_v1_member(const ProtobufCMessage *message, const char *name);
// Whether an optional scalar is set.
bool api_v1_has(const ProtobufCMessage *message, const char *name);
// Marks it as set.
void api_v1_set_has(ProtobufCMessage *message, const char *name);
// Copies a message or list member, without its content, from the member of the same name in `from`.
void api_v1_copy_member(ProtobufCMessage *message, const ProtobufCMessage *from, const char *name);
// Puts `count` pointers to messages into a repeated member.
void api_v1_set_list(ProtobufCMessage *message, const char *name, void *values, size_t count);

// ---- v1_calls.c: GET_HEALTH, GET_FLAGS, GET_VERSION, GET_METRICS, the logging level, files ----
extern const struct api_v1_row api_v1_common_rows[];
// Reads a piece of a file, by the call's member `length` and the member that `offset` names. `tell`
// gets `q` as the look's ctx. If it is NULL, the response is like that of READ_FILE.
struct api_file_look;
void api_v1_read(struct api_v1_request *q, const char *path, const char *offset,
                 void (*tell)(struct api_file_look *l));
