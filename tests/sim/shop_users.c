// SPDX-License-Identifier: Apache-2.0
//
// The users of the stack. They deploy, roll back, restart, stop, start and delete it, and edit,
// scale and delete single services. Nobody waits for a release to end.

#include "sim/shop.h"

const char *const shop_names[SHOP_SERVICES] = {"db", "step", "web", "worker"};

// The worker stops before its successor starts.
static const char *const rests[SHOP_SERVICES] = {
    "'upgradeStrategy':{'minimumHealthCapacity':0,'maximumOverCapacity':0}",
    "'dependencies':['db'],'runOnce':{}",
    "'dependencies':['step'],'upgradeStrategy':{'minimumHealthCapacity':1,'maximumOverCapacity':1}",
    "'dependencies':['step'],'upgradeStrategy':{'minimumHealthCapacity':0,'maximumOverCapacity':0}",
};

// `body` is JSON with single quotes. Returns the response, or NULL for a refusal.
static const struct json_tree *ask(struct shop *shop, const char *method, const char *path,
                                   const char *query, const char *body)
{
    struct sim *sim = shop->sim;
    struct service_host *host = &shop->all->hosts[0];
    char *text = arena_strdup(sim->scratch, body);
    for (char *at = text; (at = strchr(at, '\'')) != NULL; at++)
        *at = '"';
    struct marathon_request request = {.method = method,
                                       .path = path,
                                       .query = query,
                                       .body = text,
                                       .size = strlen(text),
                                       .client = "10.0.3.5"};
    struct marathon_answer answer;
    struct json_tree *json;
    marathon_request(host->core, &request, &answer, sim->now);
    int status = answer.status;
    const char *reply = arena_strdup(sim->scratch, answer.body.data);
    marathon_answer_free(&answer);
    TRACE(sim, "a user asks for %s %s?%s %.60s: %d %s", method, path, query, text, status,
          status == 200 ? "" : reply);
    REQUIRE(sim, status == 200 || status == 404 || status == 409,
            "a user asks for %s %s %s and gets %d: %s", method, path, text, status, reply);
    service_host_touch(host);
    CHECK(json_tree_read(sim->scratch, reply, strlen(reply), &json, NULL) == 0);
    return status == 200 ? json : NULL;
}

// The response must name the newest release.
static void submit(struct shop *shop, const struct shop_order *order, const char *method,
                   const char *path, const char *query, const char *body)
{
    query =
        arena_printf(shop->sim->scratch, "%sforce=%s", query, order->is_forced ? "true" : "false");
    const struct json_tree *reply = ask(shop, method, path, query, body);
    shop_look(shop, reply != NULL ? order : NULL);
    if (reply == NULL || !json_tree_has(reply, "release") || shop->view.count == 0)
        return;
    int64_t number = json_tree_integer(json_tree_get(reply, "release"), "number");
    REQUIRE(shop->sim, number == shop->view.releases[0].number,
            "a user is told of release %lld: %s", (long long)number, shop->view.text);
}

// ---- deploys ----

static unsigned make_build(struct shop *shop, int flaw)
{
    unsigned schema = shop->builds[shop->last_build].schema, number = ++shop->last_build;
    bool keeps_schema = shop->naming == BUILDS_IN_VARIABLES && schema != 0 && flaw != FLAW_STEP &&
                        shop->builds[schema].flaw != FLAW_STEP && service_chance(shop->all, 0.5);
    shop->builds[number] = (struct build){
        .flaw = flaw,
        .schema = keeps_schema ? schema : number,
        .step_ns = service_spread(shop->all, 200 * NS_PER_MS, NS_PER_MIN),
    };
    return number;
}

static const char *write_variables(struct shop *shop, const struct shop_app *app)
{
    return arena_printf(shop->sim->scratch, "'env':{'BUILD':'%u','EDIT':'%u'}", app->build,
                        app->edit);
}

static void put_service(struct shop *shop, enum shop_service service, const struct shop_app *app,
                        struct buf *out)
{
    buf_printf(out,
               "%s{'id':'%s','cmd':'run','cpus':0.01,'mem':1,'user':'joe','portDefinitions':[],"
               "'labels':{'MESOS_STACK':'shop'},%s,%s",
               service > 0 ? "," : "", shop_names[service], write_variables(shop, app),
               rests[service]);
    if (service != SHOP_STEP)
        buf_printf(out, ",'instances':%lld", (long long)app->instances);
    if (shop->naming != BUILDS_IN_VARIABLES)
        buf_printf(out, ",'container':{'runtime':'oci','docker':{'image':'%s'}}",
                   service == SHOP_DB ? "db:0"
                   : app->build == 0  ? SHOP_MOVING_TAG
                                      : arena_printf(shop->sim->scratch, "app:%u", app->build));
    buf_putc(out, '}');
}

static void deploy_last_build(struct shop *shop, bool rolls_back, bool is_forced)
{
    struct shop_order order = {
        .action = "deploy", .is_forced = is_forced, .rolls_back = rolls_back};
    struct shop_app *of = order.state.of;
    bool pulls = shop->naming == BUILDS_IN_ONE_TAG;
    unsigned build = pulls ? 0 : shop->last_build;
    order.state.pushed = pulls ? shop->last_build : 0;
    of[SHOP_DB] = (struct shop_app){.is_there = true, .instances = 1};
    of[SHOP_STEP] = (struct shop_app){.is_there = true, .build = shop->builds[build].schema};
    of[SHOP_WEB] = (struct shop_app){.is_there = true, .build = build, .instances = 2};
    of[SHOP_WEB].instances += service_chance(shop->all, 0.2);
    if (service_chance(shop->all, 0.8))
        of[SHOP_WORKER] = (struct shop_app){.is_there = true, .build = build, .instances = 1};
    AUTO_BUF struct buf body = BUF_INIT;
    buf_printf(&body,
               "{'message':'%u: build %u','rollbackOnFailure':%s,'pull':%s,'removeOrphans':true,"
               "'apps':[",
               ++shop->last_deploy, shop->last_build, rolls_back ? "true" : "false",
               pulls ? "true" : "false");
    for (enum shop_service one = 0; one < SHOP_SERVICES; one++)
        if (of[one].is_there)
            put_service(shop, one, &of[one], &body);
    buf_puts(&body, "]}");
    submit(shop, &order, "PUT", SHOP_PATH, "", body.data);
}

void shop_deploy(struct shop *shop, int flaw, bool rolls_back, bool is_forced)
{
    make_build(shop, flaw);
    deploy_last_build(shop, rolls_back, is_forced);
}

static void deploy_at_random(struct shop *shop)
{
    struct services *s = shop->all;
    bool rolls_back = shop->is_pipeline || service_chance(s, 0.6);
    bool is_forced = !shop->is_pipeline && service_chance(s, 0.1);
    int flaw = service_chance(s, 0.55) ? FLAW_NONE : 1 + (int)service_draw(s, FLAW_MISSING);
    if (flaw == FLAW_MISSING && shop->naming != BUILDS_IN_TAGS)
        flaw = FLAW_WEB;
    if (shop->last_build == 0 || service_chance(s, 0.85))
        make_build(shop, flaw);
    deploy_last_build(shop, rolls_back, is_forced);
}

// ---- other commands ----

static void command(struct shop *shop, const char *action, const char *query)
{
    const struct shop_order order = {.action = action, .is_forced = service_chance(shop->all, 0.1)};
    submit(shop, &order, "POST", arena_printf(shop->sim->scratch, SHOP_PATH "/%s", action), query,
           "");
}

static void roll_back_to_any(struct shop *shop)
{
    const struct shop_release *r = &shop->view.releases[service_draw(shop->all, shop->view.count)];
    command(shop, "rollback", arena_printf(shop->sim->scratch, "to=%lld&", (long long)r->number));
}

void shop_delete(struct shop *shop)
{
    submit(shop, &(struct shop_order){.action = "delete", .is_forced = true}, "DELETE", SHOP_PATH,
           "", "");
}

static const char *path_of(struct shop *shop, enum shop_service service)
{
    return arena_printf(shop->sim->scratch, "/v2/apps/shop/%s", shop_names[service]);
}

static void edit(struct shop *shop, enum shop_service service)
{
    struct shop_order order = {.action = "edit", .state = shop->view.state};
    order.is_forced = service_chance(shop->all, 0.2);
    order.state.of[service].edit = ++shop->last_edit;
    submit(
        shop, &order, "PATCH", path_of(shop, service), "",
        arena_printf(shop->sim->scratch, "{%s}", write_variables(shop, &order.state.of[service])));
}

static void delete_worker(struct shop *shop)
{
    struct shop_order order = {.action = "edit", .state = shop->view.state};
    order.state.of[SHOP_WORKER] = (struct shop_app){0};
    submit(shop, &order, "DELETE", path_of(shop, SHOP_WORKER), "", "");
}

static void scale(struct shop *shop, enum shop_service service)
{
    struct shop_app *app = &shop->view.state.of[service];
    int64_t count = (int64_t)service_draw(shop->all, 4);
    if (ask(shop, "PATCH", path_of(shop, service), "force=true",
            arena_printf(shop->sim->scratch, "{'instances':%lld}", (long long)count)) != NULL) {
        // A service that has not run since it was added has no former definition to start with.
        for (unsigned i = 0; !shop->view.has_run[service] && i <= shop->last_build; i++)
            shop->builds[i].is_forced = true;
        shop->was_forced_early[service] = !shop->view.has_run[service];
        app->is_scaled |= app->instances != count;
        app->instances = count;
        app->before_stop = count > 0 ? 0 : app->before_stop;
    }
    shop_look(shop, NULL);
}

static void act(struct shop *shop)
{
    struct services *s = shop->all;
    enum shop_service service = service_chance(s, 0.7) ? SHOP_WEB : SHOP_WORKER;
    uint64_t choice = shop->is_pipeline || shop->view.count == 0 ? 0 : service_draw(s, 28);
    if (choice < 14)
        deploy_at_random(shop);
    else if (choice < 16)
        command(shop, "rollback", "");
    else if (choice < 17)
        roll_back_to_any(shop);
    else if (choice < 18)
        command(shop, "restart", "");
    else if (choice < 20)
        command(shop, "stop", "");
    else if (choice < 22)
        command(shop, "start", "");
    else if (choice < 24)
        edit(shop, service_chance(s, 0.2) ? SHOP_DB : service);
    else if (choice < 27)
        scale(shop, service);
    else if (service_chance(s, 0.5))
        delete_worker(shop);
    else
        shop_delete(shop);
}

void shop_users_act(struct timer *timer, struct instant)
{
    enum { BUILDS_OF_THE_END = 3 };
    struct shop *shop = CONTAINER_OF(timer, struct shop, user_timer);
    if (service_leading(shop->all) != NULL &&
        shop->last_build + BUILDS_OF_THE_END + 1 < SHOP_BUILDS_MAX)
        act(shop);
    after(shop->sim, timer, service_spread(shop->all, NS_PER_S, 3 * NS_PER_MIN));
}
