// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether our ZooKeeper server has missed a change of a znode. Only zk.c uses it.

#pragma once

#include "replica/zookeeper/zk.h"

struct zk_audit {
    struct env *env;
    struct zk *zk;
    void (*on_missed)(struct zk *zk, const char *path); // called from a completion
    void (*on_misled)(struct zk *zk); // the ensemble denies what a server has shown

    char *wanted;     // the znode to look at, or NULL
    char *path;       // the one under way, or NULL
    struct Stat seen; // of that, on our server
    int alarms;       // since the last check that agreed
    zoo_op_result_t result;
    struct timer timer;
};

void zk_audit_choose(struct zk_audit *audit, const char *path); // and plans a look at it
void zk_audit_plan(struct zk_audit *audit);
void zk_audit_end(struct zk_audit *audit); // after the session is closed
