// SPDX-License-Identifier: Apache-2.0
//
// Asks the service what the stop would cost its apps and jobs.

#include "base/text.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/status/inquiry.h"

enum { TARGET_SIZE_MAX = 6000 }; // of one question to the service; proxies take that

struct app_stake {
    const struct json_tree *json; // of the first answer that names it
    long long here;               // instances, by all answers
};

// Counts the instances that would stay, by the master's list: the service learns of a disconnect
// only after a minute. It names only the first agents; the others count if all of those serve.
static int64_t count_left(const struct inquiry *q, const struct json_tree *app)
{
    const struct json_tree *named = json_tree_get(app, "readyOn");
    size_t left = 0;
    JSON_TREE_FOREACH (named, agent)
        left += agent->text != NULL && map_has(&q->serving, agent->text);
    return left > 0 && left == named->count ? json_tree_integer(app, "readyElsewhere")
                                            : (int64_t)left;
}

// Explains the instances that were not counted, lest the numbers contradict `mesos app info`.
static const char *tell_uncounted(const struct inquiry *q, const struct json_tree *app)
{
    size_t count = 0;
    JSON_TREE_FOREACH (json_tree_get(app, "readyOn"), agent)
        count += agent->text != NULL && !map_has(&q->serving, agent->text) &&
                 !map_has(&q->stopping, agent->text);
    if (count == 0)
        return "";
    return arena_printf(
        q->cli->arena, " Not counted: %zu more on an agent that does not answer or takes no tasks.",
        count);
}

static void check_app(struct inquiry *q, const struct app_stake *stake, bool can_drain)
{
    const struct json_tree *app = stake->json;
    const char *id = json_tree_text(app, "id");
    const char *drain =
        can_drain ? inquiry_command(q, "drain", json_tree_text(app, "agentId")) : NULL;
    const char *but = can_drain ? "" : ", but cannot finish while an app there has no definition";
    if (q->has_other_work)
        but = ", but ends the other work there";
    long long here = stake->here, left = count_left(q, app);
    bool is_low = left < json_tree_integer(app, "readyNeeded");
    const char *low = is_low ? ", which is below its minimumHealthCapacity" : "";
    bool has_volumes = json_tree_is_true(app, "hasVolumes");
    const char *more = tell_uncounted(q, app);
    if (json_tree_is_true(app, "isDaemon"))
        return;
    if (json_tree_is_true(app, "isUndefined"))
        inquiry_find(
            q, WEIGHT_NO, "undefined", NULL,
            "%s has tasks there, but no definition. No drain moves them, and nothing would "
            "start them again. Restore its definition first.",
            id);
    else if (left <= 0 && has_volumes)
        inquiry_find(
            q, WEIGHT_NO, "volume", NULL,
            "%s has its volumes there, and no ready instance elsewhere. It would be down until "
            "the machine is back.%s",
            id, more);
    else if (left <= 0)
        inquiry_find(q, WEIGHT_NO, "only_instance", drain,
                     "%s has no ready instance elsewhere. A drain moves it first%s.%s", id, but,
                     more);
    else if (has_volumes) // its instances may be the members of a quorum
        inquiry_find(
            q, is_low ? WEIGHT_NO : WEIGHT_NOTE, "volume", NULL,
            "%s keeps %lld of %lld instances%s. The rest wait for the machine, since their "
            "volumes are there.%s",
            id, left, left + here, low, more);
    else
        inquiry_find(q, WEIGHT_NOTE, "instances", drain,
                     "%s keeps %lld of %lld instances%s. A drain moves the rest first%s.%s", id,
                     left, left + here, low, but, more);
}

void inquiry_check_apps(struct inquiry *q)
{
    if (q->apps.count > 0)
        inquiry_drop_silent_agents(q);
    bool can_drain = !q->has_other_work;
    MAP_FOREACH (&q->apps, entry) {
        const struct app_stake *stake = entry->value;
        can_drain = can_drain && !json_tree_is_true(stake->json, "isUndefined");
    }
    MAP_FOREACH (&q->apps, entry)
        check_app(q, entry->value, can_drain);
}

void inquiry_check_jobs(struct inquiry *q)
{
    MAP_FOREACH (&q->told, entry) {
        long long count = json_tree_integer(entry->value, "jobs");
        if (count <= 0)
            continue;
        q->has_other_work = true;
        inquiry_find_loss(q, "jobs", entry->key,
                          arena_printf(q->cli->arena, "%lld running job%s would be lost.", count,
                                       count == 1 ? "" : "s"),
                          "");
    }
}

static void take_stakes(struct inquiry *q, const struct json_tree *json)
{
    q->service_id = json_tree_text(json, "frameworkId");
    JSON_TREE_FOREACH (json_tree_get(json, "agents"), agent)
        map_put(&q->told, json_tree_text(agent, "id"), (void *)agent);
    JSON_TREE_FOREACH (json_tree_get(json, "apps"), app) {
        struct app_stake *stake = map_get(&q->apps, json_tree_text(app, "id"));
        if (stake == NULL) {
            stake = arena_zalloc(q->cli->arena, sizeof(*stake));
            stake->json = app;
            map_put(&q->apps, json_tree_text(app, "id"), stake);
        }
        stake->here += json_tree_integer(app, "instances");
    }
}

// Any service that knows a leader passes the question on. Returns whether one has answered.
static bool ask_for_stakes(struct inquiry *q, const char *target)
{
    struct cli *cli = q->cli;
    DAEMONS_FOREACH(q->roll, true, one)
    {
        struct cli_request request = {.method = "GET",
                                      .address = &one->address,
                                      .target = target,
                                      .timeout_ms = q->roll->timeout_ns / NS_PER_MS};
        struct cli_answer answer;
        struct json_tree *json;
        roll_call_log_in(q->roll, &request);
        if (!one->leads || cli_http_ask(cli, &request, &answer, NULL) != 0 || answer.status != 200)
            continue;
        if (json_tree_read(cli->arena, answer.body, answer.size, &json, NULL) != 0)
            continue;
        take_stakes(q, json);
        return true;
    }
    return false;
}

// On an agent without an answer, the service's tasks count like those of any framework.
void inquiry_ask_service(struct inquiry *q)
{
    AUTO_BUF struct buf target = BUF_INIT;
    size_t left = q->stopping.count;
    MAP_FOREACH (&q->stopping, entry) {
        buf_puts(&target, target.size == 0 ? "/v1/stakes?agent=" : "&agent=");
        text_percent_encode(&target, entry->key);
        if (--left > 0 && target.size < TARGET_SIZE_MAX)
            continue;
        if (!ask_for_stakes(q, target.data))
            return;
        buf_clear(&target);
    }
}
