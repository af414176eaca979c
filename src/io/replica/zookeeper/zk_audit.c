// SPDX-License-Identifier: Apache-2.0
//
// A server answers reads from its own data, also after a sync. The ensemble's leader judges a
// check, and our server applies all earlier changes before it passes the answer on. So:
//
//   read the version -> check it -> (refused) read it again -> (the same) a change was missed
//
// For a znode that our server lacks, it is a check that passes which counts against the server.

#include "replica/zookeeper/zk_audit.h"

#include "base/mem.h"

// A check costs as much as a write. So a new master goes first, and its agents do not come at once.
#define PAUSE_NS (3 * NS_PER_S)
#define SPREAD_NS (12 * NS_PER_S)

enum { DOUBLINGS_MAX = 6 }; // of the pause, while no server is better

static const struct Stat absent = {.mzxid = -1, .version = -1}; // a check for -1 takes any version

static struct zk_audit *audit_cast(const void *data)
{
    return (struct zk_audit *)(uintptr_t)data;
}

static void finish(struct zk_audit *a)
{
    mem_free(TAKE_PTR(a->path));
}

static void asked(struct zk_audit *a, int rc)
{
    if (rc != ZOK)
        finish(a);
    zk_touch(a->zk);
}

static void was_read_again(int rc, const struct Stat *stat, const void *data)
{
    struct zk_audit *a = audit_cast(data);
    stat = rc == ZNONODE ? &absent : stat;
    if ((rc == ZOK || rc == ZNONODE) && stat->mzxid == a->seen.mzxid) {
        a->alarms++;
        a->on_missed(a->zk, a->path);
        if (rc == ZOK)
            a->on_misled(a->zk);
    }
    finish(a);
}

static void was_checked(int rc, const void *data)
{
    struct zk_audit *a = audit_cast(data);
    int expected = a->seen.mzxid == absent.mzxid ? ZNONODE : ZOK;
    if (rc == expected)
        a->alarms = 0;
    if (rc == expected && rc == ZNONODE)
        a->on_misled(a->zk);
    if (rc != expected && (rc == ZOK || rc == ZNONODE || rc == ZBADVERSION))
        asked(a, zoo_aexists(zk_handle(a->zk), a->path, 0, was_read_again, a));
    else
        finish(a);
}

static void was_read(int rc, const struct Stat *stat, const void *data)
{
    struct zk_audit *a = audit_cast(data);
    if (rc != ZOK && rc != ZNONODE) {
        finish(a);
        return;
    }
    a->seen = rc == ZOK ? *stat : absent;
    zoo_op_t check;
    zoo_check_op_init(&check, a->path, a->seen.version);
    asked(a, zoo_amulti(zk_handle(a->zk), 1, &check, &a->result, was_checked, a));
}

static void on_due(struct timer *timer, struct instant)
{
    struct zk_audit *a = CONTAINER_OF(timer, struct zk_audit, timer);
    if (a->path != NULL || !zk_is_connected(a->zk)) {
        zk_audit_plan(a);
        return;
    }
    a->path = mem_strdup(a->wanted);
    asked(a, zoo_aexists(zk_handle(a->zk), a->path, 0, was_read, a));
}

void zk_audit_plan(struct zk_audit *a)
{
    if (a->wanted == NULL || timer_is_set(&a->timer))
        return;
    int64_t pause = PAUSE_NS << (a->alarms < DOUBLINGS_MAX ? a->alarms : DOUBLINGS_MAX);
    a->timer.run = on_due;
    env_timer_set(a->env, &a->timer, pause + (int64_t)(env_random_u64() % SPREAD_NS));
}

void zk_audit_choose(struct zk_audit *a, const char *path)
{
    mem_free(a->wanted);
    a->wanted = mem_strdup(path);
    if (path == NULL)
        env_timer_cancel(a->env, &a->timer);
    zk_audit_plan(a);
}

void zk_audit_end(struct zk_audit *a)
{
    env_timer_cancel(a->env, &a->timer);
    mem_free(a->wanted);
    finish(a);
}
