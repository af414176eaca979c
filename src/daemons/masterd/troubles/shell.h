// SPDX-License-Identifier: Apache-2.0

#pragma once

#include "api/checkup.h"
#include "api/standbys.h"
#include "master/troubles.h"
#include "masterd/troubles/troubles.h"

struct port_try {
    char *agent_id; // NULL: unused
    int fd;
};

struct master_troubles {
    struct master_server *server;
    const struct master_flags *backup_flags; // NULL: backups are off, or are expected already
    struct troubles *set;                    // the core's
    char *name;                              // of this master: "host:port"
    bool hides_paths;                        // the set names none

    // survey.c
    struct checkup *checkup;
    struct timer timer;   // between two surveys
    struct env_hook step; // during one
    struct master_survey survey;
    int64_t spent_ns; // on this survey

    struct master_alerts *alerts; // alerts.c; NULL: none are sent

    // agent_ports.c
    struct port_try port_tries[32];
    int64_t ports_tried_at; // monotonic

    // cluster.c
    struct map foreign_agents; // name -> struct foreign_agent

    // masters.c
    struct map candidates; // address -> whether ZooKeeper lists it now; all that it ever has

    // peers.c
    struct standbys peers;
};

// ---- agent_ports.c ----
void troubles_agent_ports_try(struct master_troubles *t, struct instant now); // only on the leader
void troubles_agent_ports_free(struct master_troubles *t);

// ---- alerts.c ----
void troubles_alerts_new(struct master_troubles *t, const struct master_flags *flags); // or NULL
void troubles_alerts_free(struct master_troubles *t);
void troubles_alerts_judge(const struct master_troubles *t, struct instant now);
void troubles_alerts_review(const struct master_troubles *t, struct instant now); // after a survey
void troubles_alerts_test(void *ctx, struct http_request *r);                     // /troubles/alert

// ---- cluster.c ----
void troubles_cluster_judge(struct master_troubles *t, struct instant now); // only on the leader
void troubles_cluster_free(struct master_troubles *t);

// ---- masters.c ----
void troubles_masters_close(struct master_troubles *t);
void troubles_masters_judge(struct master_troubles *t, struct instant now);

// ---- peers.c ----
void troubles_peers_begin(struct master_troubles *t);
void troubles_peers_judge(struct master_troubles *t, struct instant now); // only on the leader
// Whether /troubles/own answers those who may not read /flags. It then tells no paths and settings.
bool troubles_peers_must_hide(const struct master_troubles *t);
void troubles_peers_answer(void *ctx, struct http_request *r); // /troubles/own
