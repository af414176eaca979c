// SPDX-License-Identifier: Apache-2.0
//
// Users of a simulated mesos-marathon, who create, change, scale, restart, take back and remove
// apps and groups at random. They work out for themselves what each change comes to, and compare it
// with what the service shows. A process that takes over may have lost what nobody was told of,
// from the end; never anything else.

#include <stdio.h>
#include <string.h>

#include "sim/process.h"
#include "sim/services.h"

const double service_fractions[FRACTIONS] = {0, 0.5, 1};

static const struct {
    const char *id, *task_prefix;
    const char *rest; // of its definition, always the same
    bool has_check;
} apps[SERVICE_APPS] = {
    {"/web", "web.", ",\"killSelection\":\"OLDEST_FIRST\"", false},
    {"/shop/web", "shop_web.", ",\"dependencies\":[\"/shop/db\"]", false},
    {"/shop/db", "shop_db.",
     ",\"unreachableStrategy\":{\"inactiveAfterSeconds\":60,\"expungeAfterSeconds\":600}", false},
    {"/shop/stock/count", "shop_stock_count.",
     ",\"healthChecks\":[{\"protocol\":\"COMMAND\",\"command\":{\"value\":\"true\"}}]", true},
    {"/jobs/a", "jobs_a.", ",\"backoffSeconds\":0", false},
    {"/jobs/b", "jobs_b.",
     ",\"healthChecks\":[{\"protocol\":\"COMMAND\",\"command\":{\"value\":\"true\"}}],"
     "\"killSelection\":\"OLDEST_FIRST\"",
     true},
};

static const char *const groups[] = {"/shop", "/shop/stock", "/jobs"};

enum { INSTANCES_MAX = SERVICE_PER_HOST_MAX };

// A deployment that was asked for, to know what taking it back comes to.
struct course {
    struct wishes before;
    bool defines[SERVICE_APPS]; // more than the number
};

const char *service_app_id(size_t app)
{
    return apps[app].id;
}

bool service_app_is_patient(size_t app)
{
    return strstr(apps[app].rest, "unreachableStrategy") != NULL;
}

bool service_app_has_check(size_t app)
{
    return apps[app].has_check;
}

size_t service_app_of(const char *instance_id)
{
    size_t app = 0;
    while (app < SERVICE_APPS &&
           strncmp(instance_id, apps[app].task_prefix, strlen(apps[app].task_prefix)) != 0)
        app++;
    return app;
}

static bool is_in(size_t app, const char *group)
{
    size_t size = strlen(group);
    return strncmp(apps[app].id, group, size) == 0 && apps[app].id[size] == '/';
}

// ---- the history ----

static struct wishes *add_to_history(struct services *s, const struct wishes *wishes)
{
    struct wishes *copy = mem_alloc(sizeof(*copy));
    *copy = *wishes;
    copy->number = ++s->last_number;
    list_append(&s->history, &copy->link);
    return copy;
}

static void forget_before(struct services *s, uint64_t number)
{
    LIST_FOREACH (&s->history, struct wishes, link, old) {
        if (old->number >= number)
            break;
        list_remove(&old->link);
        mem_free(old);
    }
}

void users_begin_with(struct services *s, const struct wishes *wishes)
{
    forget_before(s, add_to_history(s, wishes)->number);
}

// Users know a version only from a response that has reached them. The version of a lost change is
// free again, and a service whose clock was set back gives it to another change.
static void learn_version(struct services *s, const struct wishes *told)
{
    if (told->version[0] == '\0')
        return;
    const char *key =
        arena_printf(s->sim->scratch, "%s %s", apps[told->versioned].id, told->version);
    struct app_wish *copy = mem_alloc(sizeof(*copy));
    *copy = told->of[told->versioned];
    REQUIRE(s->sim, !map_has(&s->versions, key), "users are told of version %s twice", key);
    map_put(&s->versions, key, copy);
}

static void users_told(struct service_host *host, uint64_t number)
{
    struct services *s = host->all;
    if (number == 0)
        return;
    REQUIRE(s->sim, host->env->number == s->owner || number <= s->read_number,
            "service %zu, which leads no more, tells a user that change %llu counts", host->index,
            (unsigned long long)number);
    TRACE(s->sim, "a user hears that change %llu counts", (unsigned long long)number);
    LIST_FOREACH (&s->history, struct wishes, link, one)
        if (one->number == number && host->env->number > s->sim->registry.forgot_at)
            learn_version(s, one);
    forget_before(s, number);
}

static bool is_shown_so(const struct app_wish *a, const struct app_wish *b)
{
    return a->is_there == b->is_there &&
           (!a->is_there || (a->command == b->command && a->instances == b->instances &&
                             a->least == b->least && a->over == b->over));
}

static size_t find_difference(const struct wishes *a, const struct wishes *b)
{
    size_t app = 0;
    while (app < SERVICE_APPS && is_shown_so(&a->of[app], &b->of[app]))
        app++;
    return app;
}

// ---- what the service shows ----

const struct json_tree *service_get(struct service_host *host, const char *path, const char *query)
{
    struct sim *sim = host->all->sim;
    struct marathon_request request = {.method = "GET", .path = path, .query = query};
    struct marathon_answer answer;
    struct json_tree *json = NULL;
    marathon_request(host->core, &request, &answer, sim->now);
    REQUIRE(sim, answer.status == 200, "GET %s of a service: %d", path, answer.status);
    char *text = arena_dup(sim->scratch, answer.body.data, answer.body.size);
    CHECK(json_tree_read(sim->scratch, text, answer.body.size, &json, NULL) == 0);
    marathon_answer_free(&answer);
    return json;
}

static unsigned fraction_of(const struct json_tree *strategy, const char *key)
{
    unsigned index = 0;
    while (index < FRACTIONS - 1 && service_fractions[index] != json_tree_number(strategy, key))
        index++;
    return index;
}

static size_t find_app(struct sim *sim, const char *id)
{
    size_t app = 0;
    while (app < SERVICE_APPS && strcmp(apps[app].id, id) != 0)
        app++;
    REQUIRE(sim, app < SERVICE_APPS, "a service has app %s, which nobody made", id);
    return app;
}

static struct wishes look(struct service_host *host)
{
    struct sim *sim = host->all->sim;
    struct wishes seen = {0};
    JSON_TREE_FOREACH (json_tree_get(service_get(host, "/v2/apps", NULL), "apps"), one) {
        size_t app = find_app(sim, json_tree_text(one, "id"));
        const struct json_tree *strategy = json_tree_get(one, "upgradeStrategy");
        struct app_wish *wish = &seen.of[app];
        wish->is_there = true;
        wish->instances = (uint32_t)json_tree_integer(one, "instances");
        wish->least = fraction_of(strategy, "minimumHealthCapacity");
        wish->over = fraction_of(strategy, "maximumOverCapacity");
        CHECK(sscanf(json_tree_text(one, "cmd"), "run %u", &wish->command) == 1);
    }
    return seen;
}

static const char *describe(const struct services *s, const struct app_wish *wish)
{
    if (!wish->is_there)
        return "not there";
    return arena_printf(s->sim->scratch, "%u of 'run %u' with %.1f and %.1f", wish->instances,
                        wish->command, service_fractions[wish->least],
                        service_fractions[wish->over]);
}

void users_look_at_read(struct service_host *host)
{
    struct services *s = host->all;
    struct wishes seen = look(host);
    struct wishes *found = NULL;
    if (s->sim->config.has_zoo && s->taker != host->env->number) {
        host->wishes =
            seen; // of some time ago: another owns the state now, and this one will hear of it
        return;
    }
    if (service_has_come_back(s))
        users_begin_with(s, &seen);
    for (struct list *at = s->history.previous; at != &s->history; at = at->previous) {
        struct wishes *one = LIST_ENTRY(at, struct wishes, link);
        if (find_difference(one, &seen) != SERVICE_APPS)
            continue;
        found = found != NULL ? found : one;
        // A restart between them cannot be seen, and may have been lost.
        for (size_t app = 0; app < SERVICE_APPS; app++)
            if (one->of[app].changed_at < found->of[app].changed_at)
                found->of[app].changed_at = one->of[app].changed_at;
    }
    if (found == NULL) {
        const struct wishes *told = LIST_ENTRY(s->history.next, struct wishes, link);
        size_t app = find_difference(told, &seen);
        sim_fail(s->sim, "a user was told that app %s is %s; a new service reads that it is %s",
                 apps[app].id, describe(s, &told->of[app]), describe(s, &seen.of[app]));
    }
    if (&found->link != s->history.previous)
        mark(s->sim, MARK_SERVICE_CHANGE_LOST);
    host->wishes = *found;
    s->owner = host->env->number;
    s->read_number = found->number;
    while (s->history.previous != &found->link) { // they will never count
        struct wishes *lost = LIST_ENTRY(s->history.previous, struct wishes, link);
        list_remove(&lost->link);
        mem_free(lost);
    }
}

// ---- a change ----

struct order {
    const char *method, *path, *query;
    struct buf body;
    struct wishes after;
    bool defines[SERVICE_APPS];
    // A rollback leaves the number to a later change. Which those are is not known after a
    // failover.
    bool may_keep_number[SERVICE_APPS];
    size_t versioned; // app whose definition the answer's version stands for; SERVICE_APPS: none
    bool may_conflict;
};

static void put_definition(const struct services *s, struct buf *out, size_t app,
                           const struct app_wish *wish)
{
    buf_printf(out,
               "{\"id\":\"%s\",\"cmd\":\"run %u\",\"instances\":%u,\"cpus\":0.01,\"mem\":1,"
               "\"portDefinitions\":[],\"upgradeStrategy\":{\"minimumHealthCapacity\":%.1f,"
               "\"maximumOverCapacity\":%.1f}%s%s}",
               apps[app].id, wish->command, wish->instances, service_fractions[wish->least],
               service_fractions[wish->over], apps[app].rest,
               s->has_moves ? ",\"constraints\":[[\"hostname\",\"MAX_PER\",\"4\"]]" : "");
}

// Most upgrades keep the number of instances.
static struct app_wish draw_wish(struct services *s, const struct app_wish *old)
{
    bool is_kept = old->is_there && old->instances > 0 && service_chance(s, 0.7);
    struct app_wish wish = {
        .is_there = true, .command = ++s->last_command, .changed_at = s->sim->now.mono};
    wish.instances = is_kept ? old->instances : (uint32_t)service_draw(s, INSTANCES_MAX + 1);
    wish.least = (unsigned)service_draw(s, FRACTIONS);
    wish.over = (unsigned)service_draw(s, FRACTIONS);
    return wish;
}

// Tasks stay when only their number changes.
static void set_wish(struct order *o, size_t app, struct app_wish wish)
{
    struct app_wish *old = &o->after.of[app];
    struct app_wish same = wish;
    same.instances = old->instances;
    o->defines[app] = !is_shown_so(old, &same);
    if (!o->defines[app])
        wish.changed_at = old->changed_at;
    *old = wish;
}

static void create(struct services *s, struct order *o, size_t app)
{
    struct app_wish wish = draw_wish(s, &o->after.of[app]);
    o->may_conflict = o->after.of[app].is_there;
    put_definition(s, &o->body, app, &wish);
    o->method = "POST";
    o->path = "/v2/apps";
    o->versioned = app;
    set_wish(o, app, wish);
}

static void change(struct services *s, struct order *o, size_t app)
{
    struct app_wish wish = o->after.of[app];
    o->method = "PUT";
    o->versioned = app;
    if (wish.is_there && service_chance(s, 0.2)) {
        wish.instances = (uint32_t)service_draw(s, INSTANCES_MAX + 1);
        buf_printf(&o->body, "{\"instances\":%u}", wish.instances);
    } else {
        wish = draw_wish(s, &wish);
        put_definition(s, &o->body, app, &wish);
    }
    set_wish(o, app, wish);
}

static void restart(struct services *s, struct order *o, size_t app)
{
    o->method = "POST";
    o->path = arena_printf(s->sim->scratch, "/v2/apps%s/restart", apps[app].id);
    o->defines[app] = true;
    o->after.of[app].changed_at = s->sim->now.mono;
}

static void delete_app(struct order *o, size_t app)
{
    o->method = "DELETE";
    set_wish(o, app, (struct app_wish){0});
}

// To a former definition, by its version. The number stays.
static void roll_back(struct services *s, struct order *o, size_t app)
{
    const struct app_wish *found = NULL;
    const char *version = "";
    size_t count = 0;
    MAP_FOREACH (&s->versions, entry) {
        size_t size = strlen(apps[app].id);
        if (strncmp(entry->key, apps[app].id, size) != 0 || entry->key[size] != ' ' ||
            service_draw(s, ++count) > 0)
            continue;
        found = entry->value;
        version = entry->key + size + 1;
    }
    if (found == NULL) {
        change(s, o, app);
        return;
    }
    struct app_wish wish = *found;
    wish.changed_at = 0; // tasks that still have that definition may stay
    wish.instances = o->after.of[app].instances;
    o->method = "PUT";
    buf_printf(&o->body, "{\"version\":\"%s\"}", version);
    set_wish(o, app, wish);
}

// What is not named goes.
static void change_group(struct services *s, struct order *o)
{
    bool has_stock = service_chance(s, 0.7), is_first = true;
    o->method = "PUT";
    o->path = "/v2/groups/shop";
    buf_puts(&o->body, "{\"apps\":[");
    for (size_t app = 0; app < SERVICE_APPS; app++) {
        if (!is_in(app, "/shop"))
            continue;
        struct app_wish wish = {0};
        if (is_in(app, "/shop/stock") ? has_stock : service_chance(s, 0.8)) {
            wish = service_chance(s, 0.5) && o->after.of[app].is_there
                       ? o->after.of[app]
                       : draw_wish(s, &o->after.of[app]);
            if (!is_in(app, "/shop/stock")) {
                buf_puts(&o->body, is_first ? "" : ",");
                put_definition(s, &o->body, app, &wish);
                is_first = false;
            }
        }
        set_wish(o, app, wish);
    }
    buf_puts(&o->body, "],\"groups\":[");
    if (has_stock) {
        buf_puts(&o->body, "{\"id\":\"stock\",\"apps\":[");
        put_definition(s, &o->body, 3, &o->after.of[3]);
        buf_puts(&o->body, "]}");
    }
    buf_puts(&o->body, "]}");
}

static void scale_group(struct services *s, struct order *o, const char *group)
{
    bool is_half = service_chance(s, 0.5);
    o->method = "PUT";
    o->path = arena_printf(s->sim->scratch, "/v2/groups%s", group);
    for (size_t app = 0; app < SERVICE_APPS; app++)
        is_half = is_half || (is_in(app, group) && o->after.of[app].instances * 2 > INSTANCES_MAX);
    buf_printf(&o->body, "{\"scaleBy\":%s}", is_half ? "0.5" : "2");
    for (size_t app = 0; app < SERVICE_APPS; app++) {
        struct app_wish wish = o->after.of[app];
        if (!is_in(app, group) || !wish.is_there)
            continue;
        wish.instances = is_half ? (wish.instances + 1) / 2 : wish.instances * 2;
        set_wish(o, app, wish);
    }
}

static void delete_group(struct services *s, struct order *o, const char *group)
{
    o->method = "DELETE";
    o->path = arena_printf(s->sim->scratch, "/v2/groups%s", group);
    for (size_t app = 0; app < SERVICE_APPS; app++)
        if (is_in(app, group) && o->after.of[app].is_there)
            set_wish(o, app, (struct app_wish){0});
}

// False: there is none to take back.
static bool revert(struct services *s, struct service_host *host, struct order *o)
{
    const struct json_tree *list = service_get(host, "/v2/deployments", NULL);
    if (list->count == 0)
        return false;
    const char *id = json_tree_text(list->first, "id");
    const struct course *course = map_get(&s->deployments, id);
    if (course == NULL)
        return false;
    o->method = "DELETE";
    o->path = arena_printf(s->sim->scratch, "/v2/deployments/%s", id);
    JSON_TREE_FOREACH (json_tree_get(list->first, "affectedApps"), one) {
        size_t app = find_app(s->sim, one->text);
        const struct app_wish *before = &course->before.of[app];
        o->defines[app] = course->defines[app];
        o->may_keep_number[app] = course->defines[app] && o->after.of[app].is_there;
        if (course->defines[app])
            o->after.of[app] = *before;
        else
            o->after.of[app].instances = before->instances;
    }
    return true;
}

// ---- asking ----

static void note_version(struct services *s, struct order *o, const struct marathon_answer *answer)
{
    o->after.version[0] = '\0';
    o->after.versioned = o->versioned;
    if (o->versioned == SERVICE_APPS)
        return;
    struct json_tree *json = NULL;
    char *text = arena_dup(s->sim->scratch, answer->body.data, answer->body.size);
    CHECK(json_tree_read(s->sim->scratch, text, answer->body.size, &json, NULL) == 0);
    snprintf(o->after.version, sizeof(o->after.version), "%s", json_tree_text(json, "version"));
}

static void take_answer(struct service_host *host, struct order *o,
                        const struct marathon_answer *answer)
{
    struct services *s = host->all;
    struct wishes before = host->wishes, seen = look(host);
    uint64_t number = 0;
    for (size_t app = 0; app < SERVICE_APPS; app++)
        if (o->may_keep_number[app] && seen.of[app].instances == before.of[app].instances)
            o->after.of[app].instances = before.of[app].instances;
    if (answer->status == 200 || answer->status == 201) {
        struct course *course = mem_zalloc(sizeof(*course));
        course->before = before;
        memcpy(course->defines, o->defines, sizeof(course->defines));
        mem_free(map_put(&s->deployments, answer->deployment, course));
        note_version(s, o, answer);
        host->wishes = o->after;
        // One whose state another has read meanwhile can never keep it.
        if (host->env->number == s->owner)
            number = add_to_history(s, &host->wishes)->number;
        else
            number = ++s->last_number;
        service_books_change(host, &before);
        mark(s->sim, MARK_SERVICE_CHANGED);
    }
    size_t app = find_difference(&host->wishes, &seen);
    REQUIRE(s->sim, app == SERVICE_APPS, "after %s %s (%d) app %s is %s, and shall be %s",
            o->method, o->path, answer->status, apps[app].id, describe(s, &seen.of[app]),
            describe(s, &host->wishes.of[app]));
    service_answer_later(host, users_told, number);
}

static void ask(struct service_host *host, struct order *o, bool is_forced)
{
    struct services *s = host->all;
    bool is_revert = strncmp(o->path, "/v2/deployments", 15) == 0;
    struct marathon_request request = {
        .method = o->method,
        .path = o->path,
        .query = is_forced && !is_revert ? "force=true" : NULL,
        .body = o->body.data,
        .size = o->body.size,
        .client = "10.0.3.1",
    };
    struct marathon_answer answer;
    // An app's removal is forced unless the user says otherwise.
    bool is_removal = strcmp(o->method, "DELETE") == 0 && strncmp(o->path, "/v2/apps", 8) == 0;
    is_forced = is_forced || is_revert || is_removal;
    marathon_request(host->core, &request, &answer, s->sim->now);
    TRACE(s->sim, "a user asks service %zu for %s %s %s: %d", host->index, o->method, o->path,
          o->body.size > 0 ? o->body.data : "", answer.status);
    bool is_known = answer.status == 200 || answer.status == 201 || answer.status == 404 ||
                    (answer.status == 409 && (!is_forced || o->may_conflict));
    REQUIRE(s->sim, is_known, "a user asks for %s %s %s and gets %d: %s", o->method, o->path,
            o->body.size > 0 ? o->body.data : "", answer.status, answer.body.data);
    take_answer(host, o, &answer);
    marathon_answer_free(&answer);
    buf_free(&o->body);
}

static void act_in_trouble(struct services *s, struct service_host *host)
{
    size_t app = (size_t)service_draw(s, SERVICE_APPS);
    const char *group = groups[service_draw(s, ARRAY_COUNT(groups))];
    struct order o = {.after = host->wishes, .versioned = SERVICE_APPS};
    o.path = arena_printf(s->sim->scratch, "/v2/apps%s", apps[app].id);
    switch (service_draw(s, 16)) {
    case 0:
    case 1:
    case 2:
    case 3:
        create(s, &o, app);
        break;
    case 4:
        restart(s, &o, app);
        break;
    case 5:
        delete_app(&o, app);
        break;
    case 6:
        roll_back(s, &o, app);
        break;
    case 7:
        change_group(s, &o);
        break;
    case 8:
        scale_group(s, &o, group);
        break;
    case 9:
        delete_group(s, &o, group);
        break;
    case 10:
    case 11:
        if (revert(s, host, &o))
            break;
        // fall through
    default:
        change(s, &o, app);
        break;
    }
    ask(host, &o, service_chance(s, 0.4));
}

// In the end all apps go.
static void act_calmly(struct services *s, struct service_host *host)
{
    if (s->is_draining && service_has_come_back(s))
        service_restore_tidy(host);
    if (!s->is_draining || service_get(host, "/v2/deployments", NULL)->count > 0)
        return;
    for (size_t app = 0; app < SERVICE_APPS; app++) {
        if (!host->wishes.of[app].is_there)
            continue;
        struct order o = {.after = host->wishes, .versioned = SERVICE_APPS};
        o.path = arena_printf(s->sim->scratch, "/v2/apps%s", apps[app].id);
        delete_app(&o, app);
        ask(host, &o, true);
        return;
    }
}

void users_act(struct timer *timer, struct instant now)
{
    (void)now;
    struct services *s = CONTAINER_OF(timer, struct services, act);
    struct service_host *host = service_leading(s);
    if (host != NULL && s->sim->calm)
        act_calmly(s, host);
    else if (host != NULL)
        act_in_trouble(s, host);
    after(s->sim, timer,
          s->sim->calm ? 5 * NS_PER_S : service_spread(s, s->haste_ns, 3 * NS_PER_MIN));
}

bool users_are_done(const struct services *s)
{
    const struct service_host *host = service_leading(s);
    for (size_t app = 0; host != NULL && app < SERVICE_APPS; app++)
        if (host->wishes.of[app].is_there && s->is_draining)
            return false;
    return host != NULL;
}

// ---- life ----

void users_forget(struct services *s)
{
    struct wishes nothing = {0};
    add_to_history(s, &nothing);
    s->taker = 0;
    map_clear(&s->confirmed_runs);
    MAP_FOREACH (&s->versions, entry)
        mem_free(entry->value);
    map_clear(&s->versions);
}

void users_init(struct services *s)
{
    struct wishes nothing = {0};
    list_init(&s->history);
    add_to_history(s, &nothing);
}

void users_free(struct services *s)
{
    LIST_FOREACH (&s->history, struct wishes, link, old)
        mem_free(old);
    MAP_FOREACH (&s->deployments, entry)
        mem_free(entry->value);
    MAP_FOREACH (&s->versions, version)
        mem_free(version->value);
    map_free(&s->deployments);
    map_free(&s->versions);
    map_free(&s->confirmed_runs);
    service_books_free_tasks(s);
    work_books_free(s);
}
