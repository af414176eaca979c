// SPDX-License-Identifier: Apache-2.0
//
// A leading master or mesos-marathon asks each of its standbys for /troubles/own: the problems of
// that standby's machine. The leader names its standbys anew in each round.

#pragma once

#include "api/api.h"
#include "base/map.h"
#include "model/trouble.h"
#include "net/http_ask.h"
#include "replica/replica.h"

#define STANDBY_ASK_NS (3 * NS_PER_S)         // between two requests
#define STANDBY_SILENCE_NS (20 * NS_PER_S)    // a shorter silence may be a restart
#define STANDBY_LOGINS_HEADER "Meseta-Logins" // digests of the leader's logins

enum { STANDBY_REPORT_MAX = 16 }; // problems from one standby

struct standby {
    struct standbys *all;
    char *address;
    struct http_client *client;
    struct http_answer answer;
    uint64_t round;   // in which it was last named
    int64_t asked_at; // monotonic; 0: never
    bool is_asked;
    // What the last response has told. All of it is cleared before the next is read.
    struct error silence;  // why there was no valid response
    struct buf differing;  // the flags that differ from the leader's, such as "--acls, --roles"
    bool has_other_hashes; // its passwords may still be the same, with other salts
    char version[64];      // "": not known
    bool has_clock;
    int64_t apart_ns; // its clock less the leader's
};

// The daemon sets the members up to `ctx`.
struct standbys {
    struct env *env;
    struct replica *replica;
    const struct api_router *router;
    struct troubles *set;
    int64_t timeout_ns;
    bool speaks_plainly; // uses no TLS
    enum trouble_kind differing_kind, silent_kind;
    // Takes `answer`. After an error, the standby's problems are dropped.
    int (*read)(void *ctx, struct standby *standby, struct error *err);
    void *ctx;
    struct map by_address; // -> struct standby
    uint64_t round;
};

// Keeps the standby for this round, asks it if that is due, and raises its problems.
void standbys_poll(struct standbys *all, const char *address, int default_port);
void standbys_end_round(struct standbys *all); // forgets the others, with their problems
void standbys_free(struct standbys *all);
// Adds an election's present candidates to the known ones. A new address replaces one that has
// left.
void standbys_remember(struct map *known, const struct map *present);

// Returns "differ", "hashes" or "", for a standby's response. So no digest reaches a client.
const char *standbys_compare_logins(const struct standbys *all, struct http_request *r);
void standby_take_logins(struct standby *s, const char *result, const char *flag); // on the leader
// Tells a new master its `differing`, for ?standby=ADDRESS. Returns false for other requests.
bool standbys_tell_differing(const struct standbys *all, struct http_request *r);
