// SPDX-License-Identifier: Apache-2.0
//
// What the files of this folder share.

#pragma once

#include "api/checkup.h"
#include "master/troubles.h"
#include "masterd/troubles/troubles.h"

struct master_troubles {
    struct master_server *server;
    struct troubles *set; // the core's
    char *name;           // of this master: "host:port"
    bool is_public;       // /troubles/own answers anybody, so it tells no paths and settings

    // survey.c
    struct checkup *checkup;
    struct timer timer;   // between two surveys
    struct env_hook step; // during one
    struct master_survey survey;
    int64_t spent_ns; // on this survey

    // masters.c
    struct map candidates; // address -> whether ZooKeeper lists it now; all that it ever has
    struct env_reload reload;

    // peers.c
    struct map peers; // address -> struct peer
    uint64_t round;
};

// ---- masters.c ----
void troubles_masters_open(struct master_troubles *t);
void troubles_masters_close(struct master_troubles *t);
void troubles_masters_judge(struct master_troubles *t, struct instant now);

// ---- peers.c ----
void troubles_peers_judge(struct master_troubles *t, struct instant now); // only on the leader
void troubles_peers_free(struct master_troubles *t);
void troubles_peers_answer(void *ctx, struct http_request *r); // /troubles/own
