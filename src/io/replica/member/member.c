// SPDX-License-Identifier: Apache-2.0
//
// A process leads at most once:
//
//   STANDBY ──elected──> LEADS ──the reign ends──────────────> OVER (the program starts again)
//                          └──asked to step down──> HANDS_OVER ──┘
//
// While it hands over, the daemon is only made to wait. The loop must go on until the next leader
// has been told, and the requests that have waited are then sent on to that one.

#include "replica/member/member.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/codes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/clock.h"
#include "membership/membership.h"
#include "net/protocol.h"
#include "replica/backup.h"
#include "replica/member/member_internal.h"
#include "replica/member/member_seat.h"
#include "replica/member/roster_group.h"
#include "replica/transfer.h"
#include "store/store_threaded.h"
#include "wire/wire.h"

#define HAND_OVER_NS NS_PER_S
#define SERVICE_START_NS (10 * NS_PER_S) // a service reads its whole state in one turn
// The first warning about a missing leader comes after this time; then the interval doubles.
#define COMPLAINT_MIN_NS (5 * NS_PER_S)
#define COMPLAINT_MAX_NS (300 * NS_PER_S)
#define MOVE_ADVICE                                                                                \
    "If most masters have new addresses, run `mesos cluster readdress` on each machine"

enum { UNWRITTEN_SIZE_MAX = 64 << 20 }; // above it, a standby takes no more messages

enum reign { STANDBY, LEADS, HANDS_OVER, OVER };
// Of a backup, or another file that may found the group.
enum file_fate { FILE_NONE, FILE_BROUGHT, FILE_USED, FILE_UNUSED };

struct member {
    struct env *env;
    struct member_names list;
    const struct member_name *self;
    struct member_seat seat;
    struct buf list_text;
    enum group_kind kind;
    char *log_path;
    struct replica_options options;
    struct cluster_claim noted; // in the work_dir, by this process
    int64_t election_timeout_ns;
    const struct store_item *founding;
    size_t founding_count;
    enum file_fate file_fate;
    uint64_t left_id;
    struct buf info; // the candidate, encoded
    struct election_callbacks callbacks;
    void *ctx;
    void (*on_change)(void *ctx);
    void *change_ctx;
    struct group *group; // NULL until the log is read, and after member_stop
    struct member_links *links;
    struct env_hook turn;
    struct timer timer; // the core's next deadline

    struct store *log;
    struct list writes; // struct write, in order
    size_t unwritten_size;

    enum reign reign;
    int64_t removal_until; // this member's own removal was asked for; the wait for that ends then
    bool is_awaited;       // somebody waits for the lease
    bool is_leaving;       // member_leave was called
    bool comes_back;       // with is_leaving
    bool failed;           // the program must end for good
    char *leader_name;     // NULL: none is known
    struct arena *leader_arena;
    const Mesos__V1__MasterInfo *leader;
    struct timer hand_over;
    struct timer complaint;
    int64_t complaint_ns;
    uint64_t leader_changes, lease_lapses;
};

struct write {
    struct list link;
    struct member *member;
    size_t size;
    int64_t since;
};

// A lease must run out while the machine is suspended, which the loop's clock does not count.
static int64_t clock_now(void)
{
    return env_read_clock(CLOCK_BOOTTIME);
}

static void touch(struct member *m)
{
    env_at_turn_end(m->env, &m->turn);
}

static void tell_change(struct member *m)
{
    if (m->on_change != NULL)
        m->on_change(m->change_ctx);
}

static void fail(struct member *m, const char *what, const struct error *why)
{
    struct error err;
    if (m->failed)
        return;
    m->failed = true;
    error_set(&err, why->code, "%s: %s", what, why->text);
    m->callbacks.on_failed(m->ctx, &err);
}

// ---- who leads ----

// The one way by which the daemon learns of a leader.
static void tell_leader(struct member *m, bool is_self)
{
    m->callbacks.on_leader(m->ctx, m->leader, is_self);
    tell_change(m);
}

static void end_reign(struct member *m)
{
    if (m->reign == OVER)
        return;
    m->reign = OVER;
    if (m->is_leaving) {
        env_stop(m->env, EXIT_SUCCESS);
        tell_change(m);
    } else {
        tell_leader(m, false);
    }
}

static void on_hand_over_late(struct timer *timer, struct instant now)
{
    (void)now;
    end_reign(CONTAINER_OF(timer, struct member, hand_over));
}

static void on_handed_over(void *ctx, int result, const struct error *err)
{
    if (result < 0)
        log_warning("Failed to hand the lead over: %s", err->text);
    end_reign(ctx);
}

static void complain(struct timer *timer, struct instant now)
{
    (void)now;
    struct member *m = CONTAINER_OF(timer, struct member, complaint);
    AUTO_BUF struct buf why = BUF_INIT;
    member_put_obstacle(m, &why);
    log_warning("No member leads: %s", why.data);
    m->complaint_ns =
        m->complaint_ns < COMPLAINT_MAX_NS / 2 ? 2 * m->complaint_ns : COMPLAINT_MAX_NS;
    env_timer_set(m->env, timer, m->complaint_ns);
}

static void complain_later(struct member *m)
{
    m->complaint_ns = COMPLAINT_MIN_NS;
    env_timer_set(m->env, &m->complaint, m->complaint_ns);
}

// The daemon holds the former description until it is told, so a former leader keeps its own.
static void note_leader(struct member *m, const struct group_leader *leader, struct arena *arena)
{
    ProtobufCMessage *info = NULL;
    struct error err;
    if (leader != NULL && wire_decode(&mesos__v1__master_info__descriptor, arena, leader->info,
                                      leader->info_size, &info, &err) < 0)
        log_error("The description of the leader %s cannot be read: %s", leader->address, err.text);
    mem_free(m->leader_name);
    m->leader_name = info != NULL ? mem_strdup(leader->address) : NULL;
    m->leader = (const Mesos__V1__MasterInfo *)(void *)info;
    m->leader_changes += info != NULL;
    if (info != NULL)
        env_timer_cancel(m->env, &m->complaint);
    else
        complain_later(m);
}

static void on_leader(void *ctx, const struct group_leader *leader)
{
    struct member *m = ctx;
    bool is_self = leader != NULL && leader->is_self;
    if (m->reign == OVER || m->failed)
        return;
    if (m->reign != STANDBY) {
        note_leader(m, is_self ? NULL : leader, m->leader_arena);
        if (leader != NULL || !(m->is_leaving || clock_now() < m->removal_until)) {
            end_reign(m);
        } else if (m->reign == LEADS) {
            m->reign = HANDS_OVER;
            env_timer_set(m->env, &m->hand_over, HAND_OVER_NS);
        }
        return;
    }
    struct arena *former = m->leader_arena;
    m->leader_arena = arena_new(1024, 0);
    note_leader(m, leader, m->leader_arena);
    if (is_self)
        m->reign = LEADS;
    tell_leader(m, is_self);
    arena_free(former);
}

bool member_must_wait(struct member *m)
{
    if (m->reign != LEADS || m->is_leaving || m->group == NULL)
        return m->reign != STANDBY;
    if (group_has_lease(m->group, clock_now()))
        return false;
    if (!m->is_awaited) {
        log_warning("A quorum has not confirmed this leader lately. It waits for that");
        m->lease_lapses++;
    }
    m->is_awaited = true;
    return true;
}

void member_leave(struct member *m, bool comes_back)
{
    m->comes_back = comes_back && (m->comes_back || !m->is_leaving);
    if (m->is_leaving)
        return;
    m->is_leaving = true;
    if (m->reign == LEADS) {
        env_timer_set(m->env, &m->hand_over, HAND_OVER_NS);
        group_hand_over(m->group, on_handed_over, m);
        touch(m);
    } else if (m->reign != HANDS_OVER) {
        env_stop(m->env, EXIT_SUCCESS);
    }
}

int member_exit_status(const struct member *m, int status)
{
    if (m->failed)
        return EXIT_FAILURE;
    if (m->is_leaving)
        return m->comes_back ? REPLICA_RESTART : EXIT_SUCCESS;
    return m->reign == OVER ? REPLICA_RESTART : status;
}

// ---- the log ----

static void on_written(void *ctx, int result, const struct error *err)
{
    struct write *write = ctx;
    struct member *m = write->member;
    m->unwritten_size -= write->size;
    list_remove(&write->link);
    mem_free(write);
    if (m->group == NULL)
        return;
    if (result < 0) {
        fail(m, "Failed to write the group's log", err);
        return;
    }
    group_written(m->group, clock_now());
    touch(m);
}

static void write_log(void *ctx, const struct group_item *items, size_t count)
{
    struct member *m = ctx;
    struct write *write = mem_zalloc(sizeof(*write));
    write->member = m;
    write->since = env_now(m->env).mono;
    for (size_t i = 0; i < count; i++)
        write->size += sizeof(items[i]) + strlen(items[i].key) + items[i].size;
    m->unwritten_size += write->size;
    list_append(&m->writes, &write->link);
    AUTO_FREE struct store_item *copy = member_items_for_store(items, count);
    store_apply(m->log, copy, count, on_written, write);
}

// ---- the file that it brings ----

static void note_file_unused(struct member *m)
{
    m->file_fate = FILE_UNUSED;
    log_warning("Nothing is restored from %s, because the group was there before it. For a "
                "restore, stop all members, restore on each, and only then start them",
                m->options.file_name);
}

// The founders bring equal files, and are voters in the group's first state. Whoever joins later
// has no vote at first.
static void judge_file(struct member *m)
{
    struct group_status status;
    if (m->file_fate != FILE_BROUGHT)
        return;
    group_status(m->group, &status);
    if (status.id == 0)
        return;
    for (size_t i = 0; i < status.member_count; i++)
        if (status.members[i].is_self && status.members[i].role == GROUP_VOTER)
            m->file_fate = FILE_USED;
    if (m->file_fate != FILE_USED)
        note_file_unused(m);
    else if (!status.has_founded)
        log_info("The group was founded from another member's copy of %s", m->options.file_name);
}

const char *member_unused_file(const struct member *m)
{
    return m->file_fate == FILE_UNUSED ? m->options.file_name : NULL;
}

// ---- messages ----

bool member_is_stranger(const struct member *m, const struct group_member *one)
{
    if (m->options.credential == NULL)
        return false;
    if (membership_roster() != NULL)
        return false; // TLS lets a password go only to a master's key
    if (one->is_self || one->role == GROUP_VOTER || one->silent_ns >= 0)
        return false;
    for (size_t i = 0; i < m->list.count; i++)
        if (strcmp(m->list.names[i].text, one->address) == 0)
            return false;
    return true;
}

// One of the other kind has called with the password too, and must learn why it is refused.
static bool has_not_called(const struct member *m, const struct group_member *one)
{
    return member_is_stranger(m, one) && one->trouble != GROUP_OTHER_KIND;
}

static bool is_stranger_at(const struct member *m, const char *address)
{
    struct group_status status;
    member_status(m, &status);
    for (size_t i = 0; i < status.member_count; i++)
        if (strcmp(status.members[i].address, address) == 0)
            return has_not_called(m, &status.members[i]);
    return false;
}

static void send_message(void *ctx, const char *address, const void *data, size_t size)
{
    struct member *m = ctx;
    if (!member_links_has(m->links, address) && is_stranger_at(m, address))
        return;
    member_links_send(m->links, address, data, size);
}

// The leader calls a newcomer only when it has heard it, and the newcomer's list may lack the
// leader.
static void pass_on_greeting(struct member *m, const void *data, size_t size)
{
    if (m->options.credential == NULL || m->reign != STANDBY || m->leader_name == NULL)
        return;
    if (group_is_from_newcomer(m->group, data, size))
        member_links_send(m->links, m->leader_name, data, size);
}

static int on_message(void *ctx, const void *data, size_t size, struct error *err)
{
    struct member *m = ctx;
    if (m->group == NULL || (m->reign == STANDBY && m->unwritten_size > UNWRITTEN_SIZE_MAX))
        return 0;
    touch(m);
    pass_on_greeting(m, data, size);
    int r = group_receive(m->group, data, size, clock_now(), err);
    if (m->group != NULL)
        judge_file(m);
    return r;
}

static void on_peer_lost(void *ctx, const char *name)
{
    struct member *m = ctx;
    if (m->group == NULL)
        return;
    group_peer_lost(m->group, name, clock_now());
    touch(m);
}

// ---- the turn ----

// Notes the cluster in the work_dir, so that a backup of another one is refused there. A registry
// without agents may be one that a start on empty disks has made, so its id does not count.
static void note_cluster(struct member *m)
{
    char text[CLUSTER_CLAIM_SIZE];
    enum backup_kind kind = m->kind == GROUP_OF_SERVICES ? BACKUP_OF_SERVICE : BACKUP_OF_REGISTRY;
    if (m->group == NULL || m->leader_name == NULL || m->options.file_name == NULL)
        return;
    const struct group_item *item = group_peek(m->group, backup_cluster_key(kind));
    if (item == NULL || (kind == BACKUP_OF_REGISTRY && group_peek(m->group, "agents/") == NULL))
        return;
    const struct cluster_claim claim = backup_read_cluster(kind, item->value, item->size);
    if (claim.id[0] == '\0' || strcmp(claim.id, m->noted.id) == 0)
        return;
    m->noted = claim;
    transfer_note_cluster_later(m->env, &m->options, cluster_claim_text(&claim, text));
}

const char *member_cluster_id(const struct member *m)
{
    return m->noted.id;
}

static store_loaded_fn on_log_read;

static void end_turn(struct env_hook *hook, struct instant instant)
{
    (void)instant;
    struct member *m = CONTAINER_OF(hook, struct member, turn);
    if (m->seat.is_displaced && own_address_is_here(m->seat.address.host)) {
        m->seat.is_displaced = false;
        store_load(m->log, on_log_read, m);
    } else if (m->seat.is_displaced) {
        env_timer_set(m->env, &m->timer, NS_PER_S);
    }
    if (m->group != NULL && !m->failed) {
        group_set_misplaced(m->group, store_is_misplaced(m->log));
        int64_t now = clock_now(), began = (int64_t)uv_hrtime();
        int64_t delay = group_flush(m->group, now) - now;
        // Work that is left waits for the next turn, so that sockets are read in between.
        timer_set(env_timers(m->env), &m->timer, began + (delay < NS_PER_S ? delay : NS_PER_S));
    }
    store_flush(m->log);
    note_cluster(m);
    if (m->is_awaited && !member_must_wait(m)) {
        m->is_awaited = false;
        tell_change(m);
    }
}

static void on_timer(struct timer *timer, struct instant now)
{
    (void)now;
    touch(CONTAINER_OF(timer, struct member, timer));
}

// ---- questions and orders ----

const struct member_name *member_own_name(const struct member *m)
{
    return m->self;
}

const struct member_name *member_own_address(const struct member *m)
{
    return &m->seat.address;
}

const char *member_first_list(const struct member *m)
{
    return m->list_text.data;
}

const char *member_leader(const struct member *m)
{
    return m->leader_name;
}

bool member_leads(const struct member *m)
{
    return m->reign == LEADS;
}

bool member_has_led(const struct member *m)
{
    return m->reign == OVER;
}

void member_status(const struct member *m, struct group_status *ret_status)
{
    *ret_status = (struct group_status){0};
    if (m->group != NULL)
        group_status(m->group, ret_status);
}

const char *member_problem(const struct member *m, const struct group_member *one)
{
    if (has_not_called(m, one))
        return "it has not called with the group's password yet. Start it with the same "
               "--group_credential and TLS settings, and with a list of all members";
    return member_links_problem(m->links, one->address)
               ?: group_trouble_text(m->group, one->trouble);
}

// One that refuses our link runs, and so does one that is heard though our link to it fails.
bool member_is_down(const struct member *m, const struct group_member *one)
{
    const int64_t heard_ns = 2 * NS_PER_S;
    if (one->is_self)
        return false;
    if (member_links_problem(m->links, one->address) == NULL)
        return !one->is_reachable && one->trouble == GROUP_SOUND;
    if (member_links_presence(m->links, one->address) == MEMBER_PRESENT)
        return false;
    return !one->is_reachable || one->silent_ns > heard_ns;
}

bool member_put_conflict(const struct member *m, struct buf *out)
{
    return m->group != NULL && group_put_conflict(m->group, out);
}

struct member_links *member_links_of(struct member *m)
{
    return m->links;
}

void member_watch(struct member *m, void (*on_change)(void *ctx), void *ctx)
{
    m->on_change = on_change;
    m->change_ctx = ctx;
}

const char *member_loss(const struct member *m)
{
    bool is_stuck = !list_is_empty(&m->writes) &&
                    env_now(m->env).mono - LIST_ENTRY(m->writes.next, struct write, link)->since >
                        m->election_timeout_ns;
    return is_stuck ? "this member's disk is full or does not answer"
                    : "a quorum of the group does not follow this member";
}

// Whether the voters that the core hears are a majority only together with those that the links
// show. Those may have a leader of their own, so they are not lost.
static bool is_shut_out(const struct member *m, const struct group_status *status,
                        enum member_presence least)
{
    size_t count = status->heard_count, half = status->voter_count / 2;
    for (size_t i = 0; i < status->member_count; i++) {
        const struct group_member *one = &status->members[i];
        if (one->role == GROUP_VOTER && !one->is_reachable &&
            member_links_presence(m->links, one->address) >= least)
            count++;
    }
    return status->heard_count <= half && count > half;
}

unsigned member_obstacle_code(const struct member *m)
{
    AUTO_BUF struct buf unused = BUF_INIT;
    if (m->seat.is_displaced || m->group == NULL)
        return CODE_OTHER;
    if (roster_group_put_loss(m, &unused))
        return CODE_VOTERS_REMOVED;
    return group_awaits_addition(m->group) ? CODE_NOT_ADDED : CODE_OTHER;
}

void member_put_obstacle(const struct member *m, struct buf *out)
{
    struct group_status status;
    member_status(m, &status);
    if (m->seat.is_displaced)
        buf_printf(out, "this machine lacks its address %s. " MOVE_ADVICE, m->seat.address.host);
    else if (m->group == NULL)
        buf_puts(out, "this member is reading its log");
    else if (roster_group_put_loss(m, out))
        return;
    else if (is_shut_out(m, &status, MEMBER_PRESENT))
        buf_puts(out, "a quorum of the voters runs, but this member does not hear them. Their "
                      "passwords or TLS settings differ, or a firewall blocks one direction. Give "
                      "all members the same --group_credential");
    else
        group_put_obstacle(m->group, out);
    for (size_t i = 0; i < status.member_count; i++) {
        const char *problem = member_links_problem(m->links, status.members[i].address);
        if (problem != NULL)
            buf_printf(out, " (%s: %s)", member_locate(status.members[i].address).text, problem);
    }
    if (membership_roster() != NULL && status.heard_count * 2 < status.voter_count)
        buf_puts(out, ". " MOVE_ADVICE);
}

void member_walk_metrics(const struct member *m, replica_metric_fn *visit, void *ctx)
{
    struct group_status status;
    member_status(m, &status);
    uint64_t voters = 0, reachable = 0, sound = 0;
    int64_t round_trip_ns = 0;
    for (size_t i = 0; i < status.member_count; i++) {
        const struct group_member *one = &status.members[i];
        voters += one->role == GROUP_VOTER;
        reachable += one->is_reachable;
        sound += one->role == GROUP_VOTER && one->is_reachable && member_problem(m, one) == NULL;
        round_trip_ns = one->round_trip_ns > round_trip_ns ? one->round_trip_ns : round_trip_ns;
    }
    AUTO_BUF struct buf conflict = BUF_INIT;
    visit(ctx, "total", false, status.member_count);
    visit(ctx, "voters", false, voters);
    visit(ctx, "reachable", false, reachable);
    visit(ctx, "sound_voters", false, sound);
    visit(ctx, "round_trip_ms", false, (uint64_t)(round_trip_ns / NS_PER_MS));
    visit(ctx, "has_conflict", false, member_put_conflict(m, &conflict));
    visit(ctx, "has_leader", false, m->leader_name != NULL);
    visit(ctx, "term", false, status.term);
    visit(ctx, "applied_index", false, status.applied_index);
    visit(ctx, "unwritten_bytes", false, m->unwritten_size);
    visit(ctx, "leader_changes", true, m->leader_changes);
    visit(ctx, "lease_lapses", true, m->lease_lapses);
    visit(ctx, "messages_dropped", true, member_links_dropped(m->links));
}

void member_change(struct member *m, const char *added, const char *removed, group_done_fn *done,
                   void *ctx)
{
    if (text_is_equal(removed, m->self->text))
        m->removal_until = clock_now() + HAND_OVER_NS;
    group_change(m->group, added, removed, done, ctx);
    touch(m);
}

int member_recover(struct member *m, struct error *err)
{
    if (m->group == NULL)
        return error_set(err, -EBUSY, "This member is still reading its log");
    struct group_status status;
    member_status(m, &status);
    // The core's next look at the clock may find them silent, before the links were asked.
    if (status.heard_count > status.voter_count / 2 && m->leader_name != NULL)
        return error_set(err, -EBUSY, "The group has a leader, %s", m->leader_name);
    if (status.heard_count > status.voter_count / 2)
        return error_set(err, -EBUSY, "%zu of %zu voters answer, and can elect a leader",
                         status.heard_count, status.voter_count);
    if (is_shut_out(m, &status, MEMBER_PRESENT)) {
        AUTO_BUF struct buf why = BUF_INIT;
        member_put_obstacle(m, &why);
        return error_set(err, -EBUSY,
                         "A recovery could make a second leader: %s. If the others have lost "
                         "their disks, or other programs answer at their addresses, first stop "
                         "those, or block the way to them",
                         why.data);
    }
    if (is_shut_out(m, &status, MEMBER_AWAITED))
        return error_set(err, -EBUSY,
                         "This member still looks for the others. Try again in some seconds");
    int r = group_recover(m->group, clock_now(), err);
    if (r == 0)
        log_warning("Founding a new group from this member's state, as an operator has asked");
    touch(m);
    return r;
}

// ---- life ----

static int make_group(struct member *m, const struct store_item *items, size_t count,
                      struct error *err)
{
    static const struct group_effects effects = {send_message, write_log, on_leader};
    const char *names[GROUP_MEMBERS_MAX];
    for (size_t i = 0; i < m->list.count; i++)
        names[i] = m->list.names[i].text;
    AUTO_FREE struct group_item *disk = member_items_for_group(items, count);
    AUTO_FREE struct group_item *founding = member_items_for_group(m->founding, m->founding_count);
    const struct group_options options = {
        .kind = m->kind,
        .protocol = PROTOCOL_OWN,
        .address = m->self->text,
        .members = names,
        .member_count = m->list.count,
        .info = m->info.data,
        .info_size = m->info.size,
        .seed = env_random_u64(),
        .disk = disk,
        .disk_count = count,
        .founding = founding,
        .founding_count = m->founding_count,
        .left_id = m->left_id,
        .tuning.election_timeout_ns = m->election_timeout_ns,
        .tuning.start_timeout_ns = m->kind == GROUP_OF_SERVICES ? SERVICE_START_NS : 0,
    };
    return group_new(&options, &effects, m, clock_now(), &m->group, err);
}

void member_name_way_out(const char *path, struct error *err)
{
    if (err->code != -EBADMSG)
        return;
    const struct error why = *err;
    error_set(err, why.code,
              "%s. While a quorum of the group runs, move %s* away and start this member again: it "
              "then gets a copy from the others. If no member has a sound file, restore a backup",
              why.text, path);
}

static void on_log_read(void *ctx, int result, const struct store_item *items, size_t count,
                        const struct error *err)
{
    struct member *m = ctx;
    struct error why = result < 0 ? *err : (struct error){0};
    if (result < 0 || make_group(m, items, count, &why) < 0) {
        member_name_way_out(m->log_path, &why);
        fail(m, "Failed to read the group's log", &why);
    }
    struct group_status status;
    member_status(m, &status);
    if (m->file_fate == FILE_BROUGHT && status.id != 0)
        note_file_unused(m);
    touch(m);
}

void member_set_founding(struct member *m, const struct store_item *items, size_t count,
                         uint64_t left_id)
{
    m->left_id = left_id;
    m->founding = items;
    m->founding_count = count;
    m->file_fate = count > 0 ? FILE_BROUGHT : FILE_NONE;
}

void member_start(struct member *m, const Mesos__V1__MasterInfo *candidate,
                  const struct election_callbacks *callbacks, void *ctx)
{
    m->callbacks = *callbacks;
    m->ctx = ctx;
    wire_encode(&candidate->base, &m->info);
    if (!m->seat.is_displaced)
        store_load(m->log, on_log_read, m);
    complain_later(m);
    touch(m);
}

static int find_self(struct member *m, const struct replica_options *options, struct error *err)
{
    int r = member_seat_find(m->env, options->members, m->kind, &options->self, &m->list, &m->seat,
                             err);
    if (r < 0)
        return error_wrap(err, r, "Flag '%s'", options->members_flag);
    m->self = &m->list.names[m->seat.index];
    for (size_t i = 0; i < m->list.count; i++)
        buf_printf(&m->list_text, "%s%s", i > 0 ? "," : "", m->list.names[i].text);
    return 0;
}

int member_open(struct env *env, const struct replica_options *options, struct store *log,
                struct member **ret_member, struct store **ret_store, struct error *err)
{
    static const struct member_links_callbacks callbacks = {on_message, on_peer_lost};
    struct member *m = mem_zalloc(sizeof(*m));
    m->env = env;
    m->log = log;
    m->kind = options->kind;
    m->options = *options;
    m->log_path = mem_printf("%s/%s", options->work_dir ?: ".", options->log_name ?: "");
    m->election_timeout_ns = options->election_timeout_ns;
    m->turn.run = end_turn;
    m->timer.run = on_timer;
    m->hand_over.run = on_hand_over_late;
    m->complaint.run = complain;
    list_init(&m->turn.link);
    list_init(&m->writes);
    int r = find_self(m, options, err);
    if (r == 0)
        r = member_links_new(env, options->credential, options->is_plain, &callbacks, m, &m->links,
                             err);
    if (r < 0) {
        member_free(m);
        return r;
    }
    *ret_member = m;
    *ret_store = member_store_new(env, &m->group, &m->turn);
    return 0;
}

void member_stop(struct member *m)
{
    m->group = group_free(m->group);
    m->on_change = NULL;
    env_hook_cancel(&m->turn);
    env_timer_cancel(m->env, &m->timer);
    env_timer_cancel(m->env, &m->hand_over);
    env_timer_cancel(m->env, &m->complaint);
}

struct member *member_free(struct member *m)
{
    if (m == NULL)
        return NULL;
    member_stop(m);
    member_links_free(m->links);
    store_free(m->log);
    LIST_FOREACH (&m->writes, struct write, link, write)
        mem_free(write);
    arena_free(m->leader_arena);
    buf_free(&m->list_text);
    buf_free(&m->info);
    mem_free(m->leader_name);
    mem_free(m->log_path);
    mem_free(m);
    return NULL;
}
