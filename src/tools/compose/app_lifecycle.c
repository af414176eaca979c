// SPDX-License-Identifier: Apache-2.0
//
// When and where a service runs: dependencies, one-time steps, replicas, placement, updates, and
// its health check.

#include "compose/apps.h"
#include "model/image_report.h"

// Docker's defaults.
enum { STOP_SECONDS = 10, CHECK_SECONDS = 30, START_INTERVAL_SECONDS = 5, CHECK_RETRIES = 3 };
enum { STEP_RETRIES_MAX = 1000 };

// Rounds up. `fallback` is for a duration that is missing or 0.
static int64_t find_seconds(const struct json_tree *object, const char *path, int64_t fallback)
{
    const struct json_tree *value = compose_find(object, path);
    int64_t ns;
    if (value == NULL || !compose_parse_duration(value->text, &ns) || ns == 0)
        return fallback;
    return (ns + 999999999) / 1000000000;
}

static void add_dependencies(const struct translation *t, bool is_once)
{
    struct compose *c = t->c;
    JSON_TREE_FOREACH (json_tree_get(t->service, "depends_on"), one) {
        if (compose_declared(c, "services", one->key)->type == JSON_TREE_NULL)
            continue; // it is not required
        const char *id = compose_make_id(c->arena, one->key);
        json_tree_add(compose_member(c, t->app, "dependencies", JSON_TREE_ARRAY),
                      compose_new(c, one, JSON_TREE_TEXT, id));
        if (json_tree_is_true(one, "restart") && !is_once)
            compose_add_text(c, compose_member(c, t->app, "restartWith", JSON_TREE_ARRAY), id);
    }
}

// Returns whether another service depends on this one with that condition.
static bool is_awaited(const struct translation *t, const char *condition)
{
    JSON_TREE_FOREACH (t->c->enabled, other) {
        const struct json_tree *dependency =
            json_tree_get(json_tree_get(other, "depends_on"), t->service->key);
        if (strcmp(json_tree_text(dependency, "condition"), condition) == 0)
            return true;
    }
    return false;
}

static bool has_order(const struct compose *c)
{
    JSON_TREE_FOREACH (c->enabled, service)
        if (json_tree_get(service, "depends_on")->count > 0)
            return true;
    return false;
}

// ---- restarts and one-time steps ----

enum restart_kind { RESTART_UNSAID, RESTART_ALWAYS, RESTART_ON_FAILURE, RESTART_NEVER };

struct restart {
    enum restart_kind kind;
    int64_t retries; // 0: no limit
    const struct json_tree *at;
};

static struct restart read_restart(const struct translation *t)
{
    const struct json_tree *attempts =
        compose_find(t->service, "deploy.restart_policy.max_attempts");
    struct restart restart = {.at = compose_find(t->service, "deploy.restart_policy.condition")};
    if (restart.at == NULL)
        restart.at = compose_find(t->service, "restart");
    char *rest = arena_printf(t->c->arena, "%s", restart.at != NULL ? restart.at->text : "");
    const char *word = rest;
    strsep(&rest, ":");
    const char *count = attempts != NULL ? attempts->text : rest;
    restart.kind = words_have("always unless-stopped any", word) ? RESTART_ALWAYS
                   : words_have("no none false", word)           ? RESTART_NEVER
                   : strcmp(word, "on-failure") == 0             ? RESTART_ON_FAILURE
                                                                 : RESTART_UNSAID;
    if (restart.at != NULL && (restart.kind == RESTART_UNSAID ||
                               (count != NULL && !compose_parse_integer(count, &restart.retries))))
        REFUSE(t->c, restart.at, "'%s' must be no, always, unless-stopped or on-failure",
               restart.at->key);
    if (attempts != NULL && restart.kind != RESTART_ON_FAILURE)
        WARN(t->c, attempts, "'max_attempts' has no effect without 'condition: on-failure'");
    return restart;
}

static void add_restart_policy(const struct translation *t, struct restart restart)
{
    if (restart.kind == RESTART_UNSAID || restart.kind == RESTART_ALWAYS)
        return;
    if (json_tree_has(t->app, "scheduler")) {
        REFUSE(t->c, restart.at, "a global service always restarts. Remove this line");
        return;
    }
    struct json_tree *policy = compose_new(t->c, restart.at, JSON_TREE_OBJECT, NULL);
    compose_set_text(t->c, policy, "condition",
                     restart.kind == RESTART_NEVER ? "never" : "onFailure");
    if (restart.kind == RESTART_ON_FAILURE && restart.retries != 0)
        compose_set_integer(t->c, policy, "retries", restart.retries);
    compose_set(t->app, "restartPolicy", policy);
}

static int64_t find_step_retries(const struct translation *t, struct restart restart)
{
    if (restart.kind == RESTART_UNSAID || restart.kind == RESTART_NEVER)
        return 0;
    if (restart.kind == RESTART_ALWAYS)
        WARN(t->c, restart.at, "a one-time step restarts only after a failure");
    return restart.retries != 0 ? restart.retries : STEP_RETRIES_MAX;
}

static void add_schedule(const struct translation *t, const struct json_tree *given,
                         struct restart restart)
{
    struct json_tree *schedule = compose_new(t->c, given, JSON_TREE_OBJECT, NULL);
    compose_set_copy(t->c, schedule, "cron",
                     given->type == JSON_TREE_OBJECT ? compose_find(given, "cron") : given);
    compose_set_copy(t->c, schedule, "timezone", compose_find(given, "timezone"));
    compose_set(t->app, "schedule", schedule);
    if (restart.kind == RESTART_ALWAYS || restart.kind == RESTART_ON_FAILURE)
        WARN(t->c, restart.at, "'%s' has no effect: a scheduled service starts only at its times",
             restart.at->key);
    const struct json_tree *update = compose_find(t->service, "deploy.update_config");
    if (update != NULL)
        WARN(t->c, update, "'update_config' has no effect: the next run has the new definition");
}

// ---- the health check ----

static void disable_image_check(const struct translation *t)
{
    compose_set_text(t->c, compose_member(t->c, t->app, "env", JSON_TREE_OBJECT),
                     IMAGE_CHECK_VARIABLE, IMAGE_CHECK_NONE);
}

static void set_test(struct compose *c, struct json_tree *command, const struct json_tree *test)
{
    struct json_tree *words = compose_copy(c, test);
    if (strcmp(compose_shift(words)->text, "CMD") == 0) {
        compose_set(command, "value", compose_shift(words));
        compose_set(command, "arguments", words);
        compose_set(command, "shell", compose_new(c, test, JSON_TREE_BOOL, "false"));
        return;
    }
    if (words->count > 1)
        WARN(c, test,
             "CMD-SHELL runs only its first word, as in Docker. Join the words, or write CMD");
    compose_set(command, "value", compose_shift(words));
}

static void add_health_check(const struct translation *t, const struct json_tree *given)
{
    struct compose *c = t->c;
    const struct json_tree *test = json_tree_get(given, "test");
    if (json_tree_is_true(given, "disable") ||
        (test->first != NULL && strcmp(test->first->text, "NONE") == 0)) {
        disable_image_check(t);
        return;
    }
    if (test->first == NULL) {
        if (given->count > json_tree_has(given, "disable"))
            WARN(c, given, "without a 'test', the image's health check runs with its own times");
        return;
    }
    if (test->count < 2 || !words_have("CMD CMD-SHELL", test->first->text)) {
        MISTAKE(c, test, "'test' must be a text, or a list of CMD or CMD-SHELL and a command");
        return;
    }
    struct json_tree *check = compose_add_object(c, t->app, "healthChecks", given);
    int64_t interval = find_seconds(given, "interval", CHECK_SECONDS);
    int64_t delay = find_seconds(given, "start_interval", START_INTERVAL_SECONDS);
    int64_t grace = find_seconds(given, "start_period", 0),
            retries = json_tree_integer(given, "retries");
    retries = retries > 0 && retries <= INT32_MAX ? retries : CHECK_RETRIES;
    compose_set_text(c, check, "protocol", "COMMAND");
    set_test(c, compose_member(c, check, "command", JSON_TREE_OBJECT), test);
    compose_set_integer(c, check, "delaySeconds", delay < interval ? delay : interval);
    compose_set_integer(c, check, "intervalSeconds", interval);
    compose_set_integer(c, check, "timeoutSeconds", find_seconds(given, "timeout", CHECK_SECONDS));
    // In Docker, the first check that counts comes after an interval. An earlier one may fail.
    compose_set_integer(c, check, "gracePeriodSeconds",
                        delay < interval && grace < interval ? interval : grace);
    compose_set_integer(c, check, "maxConsecutiveFailures", retries);
}

// ---- replicas ----

static void add_constraint(const struct translation *t, const struct json_tree *at,
                           const char *field, const char *op, const char *value)
{
    struct json_tree *words = compose_new(t->c, at, JSON_TREE_ARRAY, NULL);
    compose_add_text(t->c, words, field);
    compose_add_text(t->c, words, op);
    compose_add_text(t->c, words, value);
    json_tree_add(compose_member(t->c, t->app, "constraints", JSON_TREE_ARRAY), words);
}

static const char *quote_pattern(struct arena *arena, const char *text)
{
    char *pattern = arena_zalloc(arena, 2 * strlen(text) + 1);
    for (char *at = pattern; *text != '\0'; *at++ = *text++)
        if (strchr("\\.^$|()[]{}*+?", *text) != NULL)
            *at++ = '\\';
    return pattern;
}

// "node.hostname == n1", or "node.labels.disk != hdd"
static void add_swarm_constraint(const struct translation *t, const struct json_tree *rule)
{
    struct arena *arena = t->c->arena;
    const char *sign = rule->text + strcspn(rule->text, "=!");
    const char *name = text_trim(arena_strndup(arena, rule->text, (size_t)(sign - rule->text)));
    bool is_label = text_starts_with(name, "node.labels.");
    if (sign[0] == '\0' || sign[1] != '=' || (!is_label && strcmp(name, "node.hostname") != 0)) {
        REFUSE(t->c, rule,
               "this constraint is not supported. Compare node.hostname or node.labels.NAME by == "
               "or !=");
        return;
    }
    const char *field = is_label ? name + strlen("node.labels.") : "hostname";
    const char *value = text_trim(arena_strdup(arena, sign + 2));
    if (sign[0] == '=')
        add_constraint(t, rule, field, "IS", value);
    else
        add_constraint(t, rule, field, "UNLIKE", quote_pattern(arena, value));
}

static void add_placement(const struct translation *t, const struct json_tree *placement)
{
    JSON_TREE_FOREACH (json_tree_get(placement, "constraints"), rule)
        add_swarm_constraint(t, rule);
    if (json_tree_integer(placement, "max_replicas_per_node") > 0)
        add_constraint(t, placement, "hostname", "MAX_PER",
                       json_tree_text(placement, "max_replicas_per_node"));
}

bool compose_has_one_replica(const struct json_tree *service)
{
    const struct json_tree *deploy = json_tree_get(service, "deploy");
    return json_tree_integer(deploy, "replicas") <= 1 && json_tree_integer(service, "scale") <= 1 &&
           strcmp(json_tree_text(deploy, "mode"), "global") != 0;
}

static void add_replicas(const struct translation *t, const struct json_tree *deploy, bool is_once)
{
    const struct json_tree *count = compose_find(deploy, "replicas"),
                           *scale = compose_find(t->service, "scale");
    if (count != NULL && scale != NULL && strcmp(count->text, scale->text) != 0)
        MISTAKE(t->c, scale, "'scale' contradicts 'deploy.replicas'. Remove either");
    count = count != NULL ? count : scale;
    if (strcmp(json_tree_text(deploy, "mode"), "global") == 0)
        compose_set_text(t->c, t->app, "scheduler", "daemon");
    if (!is_once)
        compose_set_copy(t->c, t->app, "instances", count);
    else if (count != NULL && strcmp(count->text, "1") != 0)
        REFUSE(t->c, count, "a one-time step has one replica. Remove this line");
}

// A sole replica overlaps its successor only if the ingress has requests to hand over. It may be a
// scheduler, or hold a lock.
static bool stops_first_by_default(const struct translation *t)
{
    return compose_has_one_replica(t->service) && !json_tree_has(t->app, "ingress");
}

static void add_update_rules(const struct translation *t, const struct json_tree *given)
{
    struct json_tree *strategy = compose_new(t->c, t->app, JSON_TREE_OBJECT, NULL);
    bool has_own_order = json_tree_has(given, "order");
    if (has_own_order ? strcmp(json_tree_text(given, "order"), "stop-first") == 0
                      : stops_first_by_default(t)) {
        compose_set(strategy, "minimumHealthCapacity",
                    compose_new(t->c, t->app, JSON_TREE_NUMBER, "0.5"));
        compose_set_integer(t->c, strategy, "maximumOverCapacity", 0);
    } else if (has_own_order &&
               (json_tree_has(t->service, "ports") ||
                (json_tree_has(t->service, "volumes") && !json_tree_has(t->app, "ingress")))) {
        WARN(t->c, json_tree_get(given, "order"),
             "a replica with a published port stops first, and so does a replica with a named "
             "volume but no 'x-ingress'");
    } else if (has_own_order && json_tree_has(t->service, "volumes")) {
        compose_set_integer(t->c, strategy, "minimumHealthCapacity", 1);
        compose_set_integer(t->c, strategy, "maximumOverCapacity", 1);
    } else if (!has_own_order && json_tree_has(t->app, "gpus")) {
        compose_set_true(t->c, strategy, "reuseGpus");
    }
    if (has_order(t->c) && !is_awaited(t, "service_healthy"))
        compose_set(strategy, "awaitHealth", compose_new(t->c, t->app, JSON_TREE_BOOL, "false"));
    if (json_tree_has(given, "monitor"))
        compose_set_integer(t->c, strategy, "minReadySeconds", find_seconds(given, "monitor", 0));
    if (strategy->count > 0)
        compose_set(t->app, "upgradeStrategy", strategy);
}

void compose_add_lifecycle(const struct translation *t)
{
    struct compose *c = t->c;
    const struct json_tree *deploy = json_tree_get(t->service, "deploy");
    const struct json_tree *check = json_tree_get(t->service, "healthcheck");
    const struct json_tree *update = json_tree_get(deploy, "update_config");
    bool is_once =
        is_awaited(t, "service_completed_successfully") || json_tree_is_true(t->service, "x-once");
    struct restart restart = read_restart(t);
    add_dependencies(t, is_once);
    add_replicas(t, deploy, is_once);
    add_placement(t, json_tree_get(deploy, "placement"));
    if (json_tree_has(t->service, "x-stand-in") && !json_tree_is_true(t->service, "x-stand-in"))
        compose_set_text(c, t->app, "unreachableStrategy", "disabled");
    compose_set_integer(c, t->app, "taskKillGracePeriodSeconds",
                        json_tree_has(t->service, "stop_grace_period")
                            ? find_seconds(t->service, "stop_grace_period", 0)
                            : STOP_SECONDS);
    if (compose_find(deploy, "restart_policy.delay") != NULL)
        compose_set_integer(c, t->app, "backoffSeconds",
                            find_seconds(deploy, "restart_policy.delay", 0));
    const struct json_tree *cron = compose_find(t->service, "x-cron");
    if (cron == NULL && strcmp(json_tree_text(update, "failure_action"), "rollback") == 0)
        c->stack->rolls_back = true;
    if (cron != NULL && is_once)
        MISTAKE(c, cron, "a one-time step cannot have 'x-cron'. Make two services of it");
    if (!is_once && cron == NULL) {
        add_restart_policy(t, restart);
        add_health_check(t, check);
        add_update_rules(t, update);
        if (compose_has_one_replica(t->service))
            compose_set_true(c, t->app, "autoVolume");
        return;
    }
    if (!is_once)
        add_schedule(t, cron, restart);
    else
        compose_set_integer(c, compose_member(c, t->app, "runOnce", JSON_TREE_OBJECT), "retries",
                            find_step_retries(t, restart));
    disable_image_check(t); // a step often has the image of a server
    JSON_TREE_FOREACH (update, one)
        if (is_once && words_have("order monitor", one->key))
            WARN(c, one, "'%s' has no effect: a one-time step replaces nothing", one->key);
    if (check->count > json_tree_has(check, "disable"))
        WARN(c, check, "'healthcheck' has no effect: a %s counts by its exit status",
             is_once ? "one-time step" : "scheduled service");
}
