// SPDX-License-Identifier: Apache-2.0
//
// When and where a service runs: dependencies, one-time steps, replicas, placement, updates, and
// its health check.

#include "cli/compose/apps.h"
#include "model/image_report.h"

// Docker's defaults.
enum { STOP_SECONDS = 10, CHECK_SECONDS = 30, START_INTERVAL_SECONDS = 5, CHECK_RETRIES = 3 };
// Docker kills no unhealthy container, so few files allow enough time for a first start.
enum { START_PERIOD_SECONDS_MIN = 300 };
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

static void add_dependencies(const struct translation *t)
{
    struct compose *c = t->c;
    JSON_TREE_FOREACH (json_tree_get(t->service, "depends_on"), one) {
        if (compose_declared(c, "services", one->key)->type == JSON_TREE_NULL)
            continue; // it is not required
        json_tree_add(compose_member(c, t->app, "dependencies", JSON_TREE_ARRAY),
                      compose_new(c, one, JSON_TREE_TEXT, compose_make_id(c->arena, one->key)));
        if (json_tree_is_true(one, "restart") && !json_tree_has(t->service, "network_mode"))
            WARN(c, one, "an update of '%s' does not restart '%s', which must connect again",
                 one->key, t->service->key);
    }
}

// ---- restarts and one-time steps ----

static bool is_step(const struct translation *t)
{
    JSON_TREE_FOREACH (json_tree_get(t->c->model, "services"), other) {
        const struct json_tree *dependency =
            json_tree_get(json_tree_get(other, "depends_on"), t->service->key);
        if (strcmp(json_tree_text(dependency, "condition"), "service_completed_successfully") == 0)
            return true;
    }
    return json_tree_is_true(t->service, "x-once");
}

// Returns how often a failure is tried again.
static int64_t read_restart_policy(const struct translation *t, bool is_once)
{
    const struct json_tree *policy = compose_find(t->service, "deploy.restart_policy.condition");
    const struct json_tree *attempts =
        compose_find(t->service, "deploy.restart_policy.max_attempts");
    int64_t retries = STEP_RETRIES_MAX;
    if (policy == NULL)
        policy = compose_find(t->service, "restart");
    if (attempts != NULL && !is_once)
        WARN(t->c, attempts, "'max_attempts' has no effect: a service restarts whenever it exits");
    if (policy == NULL)
        return 0;
    char *rest = arena_strdup(t->c->arena, policy->text);
    const char *word = rest;
    strsep(&rest, ":");
    const char *count = attempts != NULL ? attempts->text : rest;
    bool is_always = words_have("always unless-stopped any", word),
         is_never = words_have("no none false", word);
    if ((!is_always && !is_never && strcmp(word, "on-failure") != 0) ||
        (count != NULL && !compose_parse_integer(count, &retries)))
        REFUSE(t->c, policy, "'%s' must be no, always, unless-stopped or on-failure", policy->key);
    else if (is_once && is_always)
        WARN(t->c, policy, "a one-time step restarts only after a failure");
    else if (!is_once && !is_always)
        WARN(t->c, policy,
             "the service restarts whenever it exits. If it should run to its end once, add "
             "'x-once: true'");
    return is_never ? 0 : retries;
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
    compose_set_integer(c, check, "gracePeriodSeconds",
                        grace > START_PERIOD_SECONDS_MIN ? grace : START_PERIOD_SECONDS_MIN);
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

static void add_update_rules(const struct translation *t, const struct json_tree *given)
{
    struct json_tree *strategy = compose_new(t->c, t->app, JSON_TREE_OBJECT, NULL);
    if (strcmp(json_tree_text(given, "order"), "stop-first") == 0) {
        compose_set(strategy, "minimumHealthCapacity",
                    compose_new(t->c, given, JSON_TREE_NUMBER, "0.5"));
        compose_set_integer(t->c, strategy, "maximumOverCapacity", 0);
    } else if (json_tree_has(given, "order") &&
               (json_tree_has(t->service, "ports") || json_tree_has(t->service, "volumes"))) {
        WARN(t->c, json_tree_get(given, "order"),
             "a replica with a named volume or a published port stops first");
    }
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
    bool is_once = is_step(t);
    int64_t retries = read_restart_policy(t, is_once);
    add_dependencies(t);
    add_replicas(t, deploy, is_once);
    add_placement(t, json_tree_get(deploy, "placement"));
    compose_set_integer(c, t->app, "taskKillGracePeriodSeconds",
                        json_tree_has(t->service, "stop_grace_period")
                            ? find_seconds(t->service, "stop_grace_period", 0)
                            : STOP_SECONDS);
    if (compose_find(deploy, "restart_policy.delay") != NULL)
        compose_set_integer(c, t->app, "backoffSeconds",
                            find_seconds(deploy, "restart_policy.delay", 0));
    if (!is_once) {
        add_health_check(t, check);
        add_update_rules(t, json_tree_get(deploy, "update_config"));
        return;
    }
    compose_set_integer(c, compose_member(c, t->app, "runOnce", JSON_TREE_OBJECT), "retries",
                        retries);
    disable_image_check(t); // a step often has the image of a server
    if (json_tree_has(check, "test"))
        WARN(c, check, "'healthcheck' has no effect: a one-time step counts by its exit status");
}
