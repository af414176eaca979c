// SPDX-License-Identifier: Apache-2.0
//
// Whether the masters, the services and ZooKeeper could still elect a leader after the stop.

#include <string.h>

#include "cli/frame/shared/cli_parts.h"
#include "cli/status/inquiry.h"

// `name` is the daemon's in its group.
static bool has_broken_machine(const struct daemon *daemon, const char *name)
{
    JSON_TREE_FOREACH (troubles_of(daemon), one)
        if (trouble_has(one, "part", "machine") && trouble_has(one, "severity", "critical") &&
            trouble_has(one, "subject", name))
            return true;
    return false;
}

// Checks for expired certificates, which open connections outlast, but a new leader would refuse.
static void check_certificates(struct inquiry *q)
{
    if (!inquiry_stops_daemon(q, q->roll->leader))
        return;
    JSON_TREE_FOREACH (troubles_of(q->roll->leader), one) {
        const char *subject = json_tree_text(one, "subject");
        bool has_ended = trouble_has(one, "kind", "certificate_lapsed") ||
                         trouble_has(one, "kind", "certificate_ended");
        if (has_ended && !inquiry_is_stopping(q, inquiry_host_of(q, subject)))
            inquiry_find(
                q, WEIGHT_NO, "certificate", "mesos status",
                "The certificate of %s has ended, so a new leader may refuse it. Renew it first.",
                subject);
    }
}

// Returns the process that calls itself so in its group, or NULL.
static const struct daemon *find_member(const struct inquiry *q, bool is_service, const char *name)
{
    DAEMONS_FOREACH(q->roll, is_service, one)
    if (one->members != NULL && strcmp(json_tree_text(one->members, "name"), name) == 0)
        return one;
    return NULL;
}

// Returns a view of the group, at best the leader's. Returns NULL if nobody is in a group.
static const struct json_tree *find_view(const struct inquiry *q, bool is_service)
{
    const struct json_tree *found = NULL;
    DAEMONS_FOREACH(q->roll, is_service, one)
    {
        const struct json_tree *view = one->members;
        if (view == NULL)
            continue;
        if (found == NULL || !strcmp(json_tree_text(view, "leader"), json_tree_text(view, "name")))
            found = view;
    }
    return found;
}

static void check_group(struct inquiry *q, bool is_service, const struct json_tree *view)
{
    const char *what = is_service ? "mesos-marathon daemons" : "masters";
    const char *command = is_service ? "mesos group status --marathon" : "mesos group status";
    size_t voters = 0, here = 0, left = 0;
    bool has_leader_here = false;
    const char *broken = "";
    JSON_TREE_FOREACH (json_tree_get(view, "members"), one) {
        const char *name = json_tree_text(one, "name"), *role = json_tree_text(one, "role");
        const struct daemon *daemon = find_member(q, is_service, name);
        if (strcmp(role, "joining") == 0)
            continue;
        voters++;
        bool is_here = inquiry_is_stopping(q, inquiry_host_of(q, name)) ||
                       (daemon != NULL && inquiry_stops_daemon(q, daemon));
        if (daemon == NULL && !(is_here && json_tree_is_true(one, "reachable")))
            continue; // it is down already, or has just gone
        if (is_here) {
            here++;
            has_leader_here |= strcmp(role, "leader") == 0;
        } else if (has_broken_machine(daemon, name)) {
            broken = arena_printf(q->cli->arena,
                                  "%s %s does not count: its machine has a critical problem.",
                                  broken, name);
            command = "mesos status"; // the group knows nothing of that
        } else if (json_tree_is_true(one, "reachable") && !json_tree_has(one, "problem")) {
            left++;
        }
    }
    if (here == 0)
        return;
    if (left <= voters / 2)
        inquiry_find(
            q, WEIGHT_NO, "quorum", command,
            "The %s would have no quorum: %zu of %zu would be left and sound, and %zu must be.%s",
            what, left, voters, voters / 2 + 1, broken);
    else
        inquiry_find(q, WEIGHT_NOTE, "quorum", NULL, "%zu of %zu %s stay, which is a quorum.%s",
                     left, voters, what, has_leader_here ? " One of them will take the lead." : "");
}

// Checks the standbys of daemons that run alone, or elect their leader in ZooKeeper.
static void check_standbys(struct inquiry *q, bool is_service)
{
    const char *what = is_service ? "mesos-marathon" : "master";
    size_t here = 0, left = 0;
    bool is_no_group = false;
    DAEMONS_FOREACH(q->roll, is_service, one)
    is_no_group |= one->is_alone;
    DAEMONS_FOREACH(q->roll, is_service, one)
    {
        bool is_here = inquiry_stops_daemon(q, one);
        const char *why = one->refusal.code != 0 ? one->refusal.text : "it has not answered that";
        if (!one->is_alone && (is_here || !is_no_group)) // a member may be on any machine
            inquiry_find(q, WEIGHT_UNKNOWN, "quorum", NULL,
                         "The %s %s has not named its group: %s.", what, one->name, why);
        here += is_here && one->is_alone;
        left += !is_here && one->is_alone;
    }
    if (here > 0 && left == 0)
        inquiry_find(
            q, WEIGHT_NO, "quorum", NULL,
            "No other %s is known that could lead. Tasks would run on, but none would start.",
            what);
    else if (here > 0)
        inquiry_find(q, WEIGHT_NOTE, "quorum", NULL, "%zu other %s%s can lead.", left, what,
                     left == 1 ? "" : "s");
}

// A reader may not be allowed to see the flags.
static bool has_master_zk_flag(struct inquiry *q)
{
    Mesos__V1__Master__Response *response;
    if (cli_master_call(q->cli, MASTER_CALL(GET_FLAGS), &response, &(struct error){0}) != 0)
        return false;
    for (size_t i = 0; response->get_flags != NULL && i < response->get_flags->n_flags; i++) {
        const Mesos__V1__Flag *flag = response->get_flags->flags[i];
        if (strcmp(flag->name, "zk") == 0)
            return flag->value != NULL && flag->value[0] != '\0';
    }
    return false;
}

// Whether the daemons elect their leader in ZooKeeper: they then have peers, but no group.
static bool uses_zookeeper(struct inquiry *q)
{
    size_t masters = 0;
    DAEMONS_FOREACH(q->roll, true, one)
    if (one->is_alone && one->troubles != NULL && json_tree_get(one->troubles, "peers")->count > 0)
        return true;
    DAEMONS_FOREACH(q->roll, false, one)
    masters++;
    return q->roll->leader->is_alone && (masters > 1 || has_master_zk_flag(q));
}

static void check_zookeeper(struct inquiry *q)
{
    size_t count = 0, left = 0;
    for (const char **host = inquiry_zookeepers(q); *host != NULL; host++, count++)
        left += !inquiry_is_stopping(q, *host);
    if (count == 0 && uses_zookeeper(q))
        inquiry_find(
            q, WEIGHT_UNKNOWN, "quorum", NULL,
            "The cluster uses ZooKeeper, whose machines are not known. Name the master by its "
            "zk:// address, or check them yourself.");
    if (left == count)
        return;
    if (left <= count / 2)
        inquiry_find(
            q, WEIGHT_NO, "quorum", NULL,
            "ZooKeeper would have no quorum: %zu of the %zu servers in the URL would be left.",
            left, count);
    else
        inquiry_find(q, WEIGHT_UNKNOWN, "quorum", NULL,
                     "A server of ZooKeeper runs there. Check that %zu of the other %zu serve.",
                     count / 2 + 1, left);
}

void inquiry_check_quorums(struct inquiry *q)
{
    for (int is_service = 0; is_service <= 1; is_service++) {
        const struct json_tree *view = find_view(q, is_service);
        if (view != NULL)
            check_group(q, is_service, view);
        else
            check_standbys(q, is_service);
    }
    check_zookeeper(q);
    check_certificates(q);
    bool may_have_others = q->roll->frameworks == NULL && !cli_has_flag(q->cli, "service");
    if (!q->roll->knows_services || may_have_others)
        inquiry_find(q, WEIGHT_UNKNOWN, "service", NULL,
                     "The master has not said where mesos-marathon is. Name it with --service.");
    if (q->roll->other_service != NULL)
        inquiry_find(q, WEIGHT_UNKNOWN, "service", NULL,
                     "The machines of mesos-marathon %s are not known. Ask once for each service, "
                     "with --service.",
                     q->roll->other_service);
}
