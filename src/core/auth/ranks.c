// SPDX-License-Identifier: Apache-2.0
//
// The table of actions by ranks. An action without a row is for admins only.

#include "auth/ranks.h"

#include <string.h>

#include "base/text.h"

enum grant {
    NO,
    YES,
    OWN,            // the object is her Unix account, or a project of hers
    OWN_OR_UNNAMED, // the same, or no user is named, so that of the container around it applies
    ROLE,           // "*", the role with her account's name, or a role below that
    FIGURES,        // the endpoints with metrics and usage
    IMAGES,         // the same, and the list of images
};

static const struct {
    enum grant member, viewer, agent;
} rows[ACTION_COUNT] = {
    [ACTION_ANYBODY] = {YES, YES, YES},
    [ACTION_ANY_RANK] = {YES, YES, YES},
    [ACTION_ANY_PRINCIPAL] = {YES, YES, NO},
    [ACTION_LOOK] = {YES, YES, NO},
    [ACTION_AS_FRAMEWORK] = {YES, NO, NO},
    [ACTION_VIEW_SECRETS] = {OWN, NO, NO},

    [ACTION_REGISTER_AGENT] = {NO, NO, YES},
    [ACTION_REGISTER_FRAMEWORK] = {ROLE, NO, NO},
    [ACTION_RUN_TASK] = {OWN, NO, NO},

    [ACTION_GET_ENDPOINT_WITH_PATH] = {FIGURES, IMAGES, NO},
    [ACTION_GET_MAINTENANCE_SCHEDULE] = {YES, YES, NO},
    [ACTION_GET_MAINTENANCE_STATUS] = {YES, YES, NO},
    [ACTION_GET_QUOTA] = {YES, YES, NO},
    [ACTION_VIEW_ROLE] = {YES, YES, NO},
    // Her tasks may be in anybody's framework, as in that of mesos-marathon.
    [ACTION_VIEW_FRAMEWORK] = {YES, YES, NO},
    [ACTION_VIEW_TASK] = {OWN, YES, NO},
    [ACTION_VIEW_CONTAINER] = {OWN, YES, NO},
    [ACTION_VIEW_EXECUTOR] = {OWN, NO, NO}, // an executor is mostly its command and data

    [ACTION_ACCESS_SANDBOX] = {OWN, NO, NO},
    [ACTION_ATTACH_CONTAINER_INPUT] = {OWN, NO, NO},
    [ACTION_ATTACH_CONTAINER_OUTPUT] = {OWN, NO, NO},
    [ACTION_KILL_NESTED_CONTAINER] = {OWN, NO, NO},
    [ACTION_REMOVE_NESTED_CONTAINER] = {OWN, NO, NO},
    [ACTION_WAIT_NESTED_CONTAINER] = {OWN, NO, NO},
    [ACTION_LAUNCH_NESTED_CONTAINER] = {OWN_OR_UNNAMED, NO, NO},
    [ACTION_LAUNCH_NESTED_CONTAINER_SESSION] = {OWN_OR_UNNAMED, NO, NO},
    [ACTION_LAUNCH_NESTED_CONTAINER_UNDER_PARENT] = {OWN, NO, NO},
    [ACTION_LAUNCH_NESTED_CONTAINER_SESSION_UNDER_PARENT] = {OWN, NO, NO},
};

static enum grant find_grant(enum rank rank, enum action action)
{
    switch (rank) {
    case RANK_ADMIN:
        return YES;
    case RANK_UNLISTED:
        return action == ACTION_ADMINISTER ? NO : YES;
    case RANK_MEMBER:
        return rows[action].member;
    case RANK_VIEWER:
        return rows[action].viewer;
    case RANK_AGENT:
        return rows[action].agent;
    case RANK_NONE:
        return action == ACTION_ANYBODY ? YES : NO;
    }
    return NO;
}

enum reach rank_find_reach(enum rank rank, enum action action)
{
    enum grant grant = find_grant(rank, action);
    if (grant == NO)
        return REACH_NONE;
    return grant == YES ? REACH_ALL : REACH_SOME;
}

static bool is_own_role(const char *role, const char *user)
{
    if (role == NULL)
        return false;
    if (strcmp(role, "*") == 0)
        return true;
    return text_starts_with(role, user) && strchr("/", role[strlen(user)]) != NULL; // or its end
}

static bool shows_figures(const char *path)
{
    return text_is_equal(path, "/metrics/snapshot") || text_is_equal(path, "/containers") ||
           text_is_equal(path, "/monitor/statistics");
}

static const char *refuse_rank(enum rank rank)
{
    switch (rank) {
    case RANK_MEMBER:
        return "a member may not do this; ask an admin";
    case RANK_VIEWER:
        return "a viewer changes nothing and reads no secrets; ask an admin";
    case RANK_AGENT:
        return "an agent's key is only for the agent's link";
    case RANK_UNLISTED:
        return "only an admin of the cluster may do this";
    default:
        return "this account or machine is no longer in the cluster; ask an admin";
    }
}

const char *rank_find_refusal(struct standing standing, enum action action, const char *object)
{
    static const char not_own[] =
        "a member may only run, read and stop work of her own account and her projects";
    switch (find_grant(standing.rank, action)) {
    case YES:
        return NULL;
    case OWN:
        return standing_acts_for(standing, object) ? NULL : not_own;
    case OWN_OR_UNNAMED:
        return object == NULL || standing_acts_for(standing, object) ? NULL : not_own;
    case ROLE:
        if (is_own_role(object, standing.user))
            return NULL;
        return "a member may use only the role '*', and the role with her account's name";
    case IMAGES:
        if (text_is_equal(object, "/images"))
            return NULL;
        return shows_figures(object) ? NULL : refuse_rank(standing.rank);
    case FIGURES:
        return shows_figures(object) ? NULL : refuse_rank(standing.rank);
    case NO:
        break;
    }
    return refuse_rank(standing.rank);
}
