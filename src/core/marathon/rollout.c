// SPDX-License-Identifier: Apache-2.0

#include "marathon/rollout.h"

#include <math.h>
#include <string.h>

#include "base/mem.h"
#include "marathon/definition.h"
#include "marathon/id.h"
#include "marathon/volume.h"

static const struct json_tree *steps_of(const struct json_tree *app)
{
    return json_tree_get(json_tree_get(app, "upgradeStrategy"), "steps");
}

static void check_autoscale(struct problems *p, struct json_tree *app, const struct place *at)
{
    struct json_tree *rules = json_tree_find(app, "autoscale");
    struct place place = {.parent = at, .name = "autoscale"};
    const char *measured = NULL;
    struct error err;
    if (rules == NULL)
        return;
    if (json_tree_number(rules, "minInstances") > json_tree_number(rules, "maxInstances"))
        problem_add_member(p, &place, "minInstances", "must not be greater than maxInstances");
    if (rollout_is_daemon(app))
        problem_add(p, &place, "is not for an app that runs on every agent");
    if (definition_is_single(app))
        problem_add(p, &place, "is not for a single instance app");
    if (json_tree_get(rules, "waiting")->count > 0 && json_tree_get(rules, "values")->count == 0)
        problem_add_member(p, &place, "waiting", "needs 'values'");
    // A relative id starts at the app's group, as in `dependencies`.
    const char *id = json_tree_text(app, "id"), *text = json_tree_text(rules, "app");
    if (id_resolve(p->arena, id_parent(p->arena, id), text[0] != '\0' ? text : id, &measured,
                   &err) < 0)
        problem_add_member(p, &place, "app", "%s", err.text);
    else
        doc_set_text(p->arena, rules, "app", measured);
}

void rollout_check(struct problems *p, struct json_tree *app, const struct place *at)
{
    struct place strategy = {.parent = at, .name = "upgradeStrategy"};
    struct place list = {.parent = &strategy, .name = "steps"}, item = {.parent = &list};
    JSON_TREE_FOREACH (steps_of(app), step) {
        if (json_tree_has(step, "instances") == json_tree_has(step, "share"))
            problem_add(p, &item, "must have either 'instances' or 'share'");
        else if (json_tree_number(step, "instances") + json_tree_number(step, "share") <= 0)
            problem_add(p, &item, "must replace some instances");
        item.index++;
    }
    struct place constraints = {.parent = at, .name = "constraints"},
                 rule = {.parent = &constraints};
    JSON_TREE_FOREACH (json_tree_get(app, "constraints"), one) {
        if (rollout_is_daemon(app) && one->count > 1 &&
            strcasecmp(one->first->next->text, "GROUP_BY") == 0)
            problem_add(p, &rule, "GROUP_BY is not for an app that runs on every agent");
        rule.index++;
    }
    check_autoscale(p, app, at);
    bool has_home = volumes_have(app, "persistent") || volumes_have(app, "external");
    if (has_home && rollout_is_daemon(app))
        problem_add_member(p, at, "scheduler", "'daemon' is not for apps with volumes that stay");
    if (has_home && rollout_count(app) > 0)
        problem_add(p, &list, "are not for apps with volumes that stay");
}

bool rollout_is_daemon(const struct json_tree *app)
{
    return doc_is(app, "scheduler", "daemon");
}

size_t rollout_count(const struct json_tree *app)
{
    return steps_of(app)->count;
}

size_t rollout_target(const struct json_tree *app, size_t step, size_t instances)
{
    size_t target = 0, index = 0;
    if (step >= rollout_count(app))
        return instances;
    // The target never falls, even if a later step names fewer instances.
    JSON_TREE_FOREACH (steps_of(app), one) {
        double part = json_tree_has(one, "share")
                          ? ceil((double)instances * json_tree_number(one, "share"))
                          : json_tree_number(one, "instances");
        if (index++ <= step && part > (double)target)
            target = (size_t)part;
    }
    return target < instances ? target : instances;
}

int64_t rollout_wait_ms(const struct json_tree *app, size_t step)
{
    const struct json_tree *at = steps_of(app)->first;
    while (at != NULL && step-- > 0)
        at = at->next;
    return at != NULL && json_tree_has(at, "waitSeconds")
               ? json_tree_integer(at, "waitSeconds") * 1000
               : -1;
}

int64_t rollout_limit_ms(const struct json_tree *app)
{
    return json_tree_integer(json_tree_get(app, "upgradeStrategy"), "timeoutSeconds") * 1000;
}

const char *rollout_find_restart(const struct json_tree *before, const struct json_tree *after)
{
    static const char *const free_ones[] = {
        "autoscale",       "backoffFactor",      "backoffSeconds", "dependencies",
        "instances",       "killSelection",      "labels",         "maxLaunchDelaySeconds",
        "upgradeStrategy", "unreachableStrategy"};
    const struct json_tree *both[] = {before, after};
    for (size_t i = 0; i < ARRAY_COUNT(both); i++) {
        JSON_TREE_FOREACH (both[i], one) {
            bool is_free = false;
            for (size_t at = 0; at < ARRAY_COUNT(free_ones); at++)
                is_free = is_free || strcmp(free_ones[at], one->key) == 0;
            if (!is_free && !json_tree_is_equal(one, json_tree_get(both[1 - i], one->key)))
                return one->key;
        }
    }
    return NULL;
}
