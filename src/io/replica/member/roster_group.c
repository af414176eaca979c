// SPDX-License-Identifier: Apache-2.0
//
// The leader makes one change at a time, and the core refuses a change that would lose the quorum.
// But a removed node's links end too, and the group may need its vote to drop it. So:
//
//   - A leader that needs such votes keeps those links for GRACE_NS at most, while it drops them.
//   - If the removed machine led a group of two, the other member goes on alone. It has every
//     committed change, since each needed both.

#include "replica/member/roster_group.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"

#define REVIEW_NS (500 * NS_PER_MS)
#define GRACE_NS (10 * NS_PER_S)

struct roster_group {
    struct env *env;
    struct member *member;
    bool has_services;
    struct membership_follower follower;
    struct timer timer;
    struct timer move;
    int64_t changed_at; // of a roster whose links are not cut yet; 0: there is none
    bool is_changing;
    bool has_told_loss;
    struct error refusal; // the last one that was logged
};

static bool parse_service(const Meseta__Roster__Roster__Master *master, struct member_name *ret)
{
    return master->service != NULL && member_name_parse(master->service, 0, ret, NULL) == 0;
}

static bool is_in_roster(const char *address)
{
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    struct member_name name;
    for (size_t i = 0; i < roster->n_masters; i++)
        if (parse_service(roster->masters[i], &name) && strcmp(name.text, address) == 0)
            return true;
    return false;
}

// The voters that the roster still lists.
static size_t count_staying(const struct group_status *status)
{
    size_t count = 0;
    for (size_t i = 0; i < status->member_count; i++)
        count += status->members[i].role == GROUP_VOTER && is_in_roster(status->members[i].address);
    return count;
}

// Returns a member that the roster lacks, or NULL. A silent member goes first, which costs no vote.
static const char *find_stranger(const struct group_status *status)
{
    const char *found = NULL;
    for (size_t i = 0; i < status->member_count; i++) {
        const struct group_member *one = &status->members[i];
        if (!one->is_self && !is_in_roster(one->address) && (found == NULL || !one->is_reachable))
            found = one->address;
    }
    return found;
}

static bool find_missing(const struct group_status *status, struct member_name *ret_name)
{
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    for (size_t i = 0; i < roster->n_masters; i++) {
        bool is_missing = parse_service(roster->masters[i], ret_name);
        for (size_t k = 0; is_missing && k < status->member_count; k++)
            is_missing = strcmp(status->members[k].address, ret_name->text) != 0;
        if (is_missing)
            return true;
    }
    return false;
}

static void on_changed(void *ctx, int result, const struct error *err)
{
    struct roster_group *g = ctx;
    g->is_changing = false;
    if (result == 0) {
        log_info("Changed the group's members, to follow the roster");
        g->refusal.text[0] = '\0';
        env_timer_set(g->env, &g->timer, 0);
    } else if (strcmp(g->refusal.text, err->text) != 0) {
        log_warning("The group cannot follow the roster yet: %s", err->text);
        g->refusal = *err;
    }
}

static void change_members(struct roster_group *g, const struct group_status *status)
{
    struct member_name missing;
    const char *stranger = find_stranger(status);
    if (g->is_changing || (stranger == NULL && !find_missing(status, &missing)))
        return;
    g->is_changing = true;
    member_change(g->member, stranger == NULL ? missing.text : NULL, stranger, on_changed, g);
}

static bool is_left_of_two(const struct member *member, const struct group_status *status)
{
    if (member_leader(member) != NULL || status->voter_count != 2 || count_staying(status) != 1)
        return false;
    if (status->member_count != 2)
        return false; // the third may have got its vote, and later changes, while this one was off
    for (size_t i = 0; i < status->member_count; i++) {
        const struct group_member *one = &status->members[i];
        if (one->is_self)
            return one->role == GROUP_VOTER && one->trouble == GROUP_SOUND &&
                   is_in_roster(one->address);
    }
    return false;
}

// Only a person may go on from here, since this member may lack committed changes.
bool roster_group_put_loss(const struct member *member, struct buf *out)
{
    struct group_status status;
    // A master's address is no service's.
    if (membership_roster() == NULL || !is_in_roster(member_own_name(member)->text))
        return false;
    member_status(member, &status);
    size_t staying = count_staying(&status);
    if (member_leader(member) != NULL || status.voter_count == 0)
        return false;
    if (staying > status.voter_count / 2 || is_left_of_two(member, &status))
        return false;
    buf_printf(out,
               "the roster lists only %zu of the services' %zu voters. Leave removed machines off, "
               "and start the services of all masters. If that does not help, go on from this one "
               "with `mesos group recover --marathon %s`: see docs/admin/high-availability.md",
               staying, status.voter_count, member_own_address(member)->text);
    return true;
}

static void tell_loss(struct roster_group *g)
{
    AUTO_BUF struct buf why = BUF_INIT;
    bool is_lost = roster_group_put_loss(g->member, &why);
    if (is_lost && !g->has_told_loss)
        log_warning("The services have no leader, since %s", why.data);
    g->has_told_loss = is_lost;
}

static bool needs_grace(const struct roster_group *g, const struct group_status *status)
{
    return g->has_services && member_leads(g->member) && find_stranger(status) != NULL &&
           count_staying(status) <= status->voter_count / 2 &&
           env_now(g->env).mono - g->changed_at < GRACE_NS;
}

static void review(struct timer *timer, struct instant)
{
    struct roster_group *g = CONTAINER_OF(timer, struct roster_group, timer);
    struct group_status status;
    member_status(g->member, &status);
    if (g->changed_at != 0 && !needs_grace(g, &status)) {
        g->changed_at = 0;
        member_links_cut_removed(member_links_of(g->member));
    }
    if (!g->has_services)
        return;
    env_timer_set(g->env, &g->timer, REVIEW_NS);
    if (member_leads(g->member)) {
        g->has_told_loss = false;
        change_members(g, &status);
    } else if (!is_left_of_two(g->member, &status)) {
        tell_loss(g);
    } else if (member_recover(g->member, NULL) == 0) {
        log_warning("The other member was removed from the cluster, so this one goes on alone");
    }
}

// Restarts the daemon after a move, since frameworks and other members know its former address.
static void follow_own_address(struct timer *timer, struct instant)
{
    struct roster_group *g = CONTAINER_OF(timer, struct roster_group, move);
    const char *seat = member_own_name(g->member)->text;
    const Meseta__Roster__Roster__Master *own = membership_own_master();
    const struct roster_address address = member_locate(seat);
    if (own == NULL || roster_find_seat(membership_roster(), seat) != own ||
        text_is_equal_nocase(address.text, member_own_address(g->member)->text))
        return;
    log_info("This member has moved to %s, and starts again there", address.text);
    member_leave(g->member, true);
}

static void on_roster(struct membership_follower *follower)
{
    struct roster_group *g = CONTAINER_OF(follower, struct roster_group, follower);
    if (g->changed_at == 0)
        g->changed_at = env_now(g->env).mono;
    env_timer_set(g->env, &g->timer, 0);
    env_timer_set(g->env, &g->move, REVIEW_NS); // a leader first sends the roster to the doors
}

struct roster_group *roster_group_new(struct env *env, struct member *member, bool has_services)
{
    if (membership_roster() == NULL)
        return NULL;
    struct roster_group *g = mem_zalloc(sizeof(*g));
    g->env = env;
    g->member = member;
    g->has_services = has_services;
    g->timer.run = review;
    g->move.run = follow_own_address;
    g->follower.run = on_roster;
    membership_follow(&g->follower);
    env_timer_set(env, &g->timer, REVIEW_NS);
    return g;
}

struct roster_group *roster_group_free(struct roster_group *g)
{
    if (g != NULL) {
        membership_unfollow(&g->follower);
        env_timer_cancel(g->env, &g->timer);
        env_timer_cancel(g->env, &g->move);
        mem_free(g);
    }
    return NULL;
}
