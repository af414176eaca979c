// SPDX-License-Identifier: Apache-2.0
//
// Compares each view of the stack with the one before. The services change only when a release is
// applied, and then into what it has asked for. A new process must show a view that is no older
// than the last one of which a user could have heard.

#include <stdlib.h>

#include "base/text.h"
#include "sim/shop.h"

#define RELEASES_FOREACH(view, r)                                                                  \
    for (auto r = (view)->releases + 0; r < (view)->releases + (view)->count; r++)

enum { HISTORY_MIN = 5 }; // so many releases stay at least

// ---- questions ----

bool shop_is_in(const struct shop_release *r, const char *state)
{
    return strcmp(r->state, state) == 0;
}

static bool does(const struct shop_release *r, const char *action)
{
    return strcmp(r->action, action) == 0;
}

static const struct shop_release *find(const struct shop_view *view, int64_t number)
{
    RELEASES_FOREACH (view, r)
        if (r->number == number)
            return r;
    return NULL;
}

static const struct shop_release *find_applied_before(const struct shop_view *view, int64_t number)
{
    RELEASES_FOREACH (view, r)
        if (r->is_applied && r->number < number)
            return r;
    return NULL;
}

// Returns the release whose definitions `r` runs: itself, or the one that it has followed. Or NULL.
static const struct shop_release *find_content(const struct shop_view *view,
                                               const struct shop_release *r)
{
    RELEASES_FOREACH (view, one)
        if (one->has_changes && one->number <= r->number)
            return one;
    return NULL;
}

// Whether the definitions of `r` have failed under a later release, which has changed none.
static bool has_failed_later(const struct shop_view *view, const struct shop_release *r)
{
    RELEASES_FOREACH (view, one)
        if (one->is_applied && shop_is_in(one, "failed") && find_content(view, one) == r)
            return true;
    return false;
}

const struct shop_release *shop_find_active(const struct shop_view *view)
{
    return find_applied_before(view, INT64_MAX);
}

const struct shop_release *shop_find_good(const struct shop_view *view)
{
    RELEASES_FOREACH (view, r)
        if (r->is_good)
            return r;
    return NULL;
}

bool shop_has_idle(const struct shop_state *state)
{
    for (enum shop_service one = 0; one < SHOP_SERVICES; one++)
        if (one != SHOP_STEP && state->of[one].is_there && state->of[one].instances == 0)
            return true;
    return false;
}

unsigned shop_build_of(const struct shop_state *state, enum shop_service service)
{
    return service == SHOP_DB ? 0 : state->of[service].build ?: state->pushed;
}

bool shop_is_broken(const struct shop *shop, unsigned build, enum shop_service service)
{
    static const int flaws[SHOP_SERVICES] = {FLAW_MISSING, FLAW_STEP, FLAW_WEB, FLAW_WORKER};
    int flaw = shop->builds[build].flaw;
    return flaw == FLAW_MISSING || flaw == flaws[service];
}

// ---- reading ----

static void put_state(const struct shop_state *state, struct buf *out)
{
    for (enum shop_service one = 0; one < SHOP_SERVICES; one++)
        if (state->of[one].is_there)
            buf_printf(out, "%s %u.%u x%lld, ", shop_names[one], state->of[one].build,
                       state->of[one].edit, (long long)state->of[one].instances);
    buf_printf(out, "push %u", state->pushed);
}

static void read_apps(struct service_host *host, struct shop_view *view)
{
    JSON_TREE_FOREACH (json_tree_get(service_get(host, "/v2/apps", NULL), "apps"), one) {
        const struct json_tree *variables = json_tree_get(one, "env");
        enum shop_service service = 0;
        while (strcmp(json_tree_text(one, "id") + strlen("/shop/"), shop_names[service]) != 0)
            service++;
        view->state.of[service] = (struct shop_app){
            .is_there = true,
            .build = (unsigned)strtoul(json_tree_text(variables, "BUILD"), NULL, 10),
            .edit = (unsigned)strtoul(json_tree_text(variables, "EDIT"), NULL, 10),
            .instances = json_tree_integer(one, "instances"),
        };
        view->has_failed_step |=
            strcmp(json_tree_text(json_tree_get(one, "runOnceState"), "state"), "failed") == 0;
    }
}

static void read_release(const struct json_tree *json, struct shop_release *r)
{
    const char *digest = json_tree_get(json_tree_get(json, "images"), SHOP_MOVING_TAG)->text;
    *r = (struct shop_release){
        .number = json_tree_integer(json, "number"),
        .restores = json_tree_integer(json, "restores"),
        .superseded_by = json_tree_integer(json, "supersededBy"),
        .is_applied = json_tree_has(json, "deploymentId"),
        .is_good = json_tree_is_true(json, "isGood"),
        .has_changes = json_tree_get(json, "changes")->count > 0,
        .pushed = digest != NULL ? (unsigned)strtoul(strchr(digest, ':') + 1, NULL, 10) : 0,
    };
    text_format(r->action, sizeof(r->action), "%s", json_tree_text(json, "action"));
    text_format(r->state, sizeof(r->state), "%s", json_tree_text(json, "state"));
    text_format(r->message, sizeof(r->message), "%s", json_tree_text(json, "message"));
}

static struct shop_view *read_view(struct shop *shop)
{
    struct service_host *host = &shop->all->hosts[0];
    struct shop_view *view = arena_zalloc(shop->sim->scratch, sizeof(*view));
    AUTO_BUF struct buf text = BUF_INIT;
    read_apps(host, view);
    if (view->state.of[SHOP_DB].is_there) {
        JSON_TREE_FOREACH (json_tree_get(service_get(host, SHOP_PATH, NULL), "releases"), one) {
            REQUIRE(shop->sim, view->count < SHOP_RELEASES_MAX, "the history has no limit");
            struct shop_release *r = &view->releases[view->count++];
            read_release(one, r);
            if (json_tree_is_true(one, "isCurrent"))
                view->state.pushed = r->pushed;
            buf_printf(&text, "%lld %s (%s) %s%s; ", (long long)r->number, r->action, r->message,
                       r->state, r->is_good ? ", good" : "");
        }
    }
    put_state(&view->state, &text);
    text_format(view->text, sizeof(view->text), "%s", text.data);
    return view;
}

// ---- the history ----

static void forget_view(struct shop_view *view)
{
    list_remove(&view->link);
    mem_free(view);
}

static void on_durable(struct service_host *host, uint64_t serial)
{
    LIST_FOREACH (&host->all->shop->history, struct shop_view, link, view)
        if (view->serial < serial)
            forget_view(view);
}

static void remember(struct shop *shop)
{
    struct shop_view *copy = mem_alloc(sizeof(*copy));
    shop->view.serial = ++shop->last_serial;
    *copy = shop->view;
    list_append(&shop->history, &copy->link);
    service_answer_later(&shop->all->hosts[0], on_durable, copy->serial);
}

void shop_free_history(struct shop *shop)
{
    LIST_FOREACH (&shop->history, struct shop_view, link, view)
        forget_view(view);
}

static void mark_failover(struct shop *shop)
{
    const struct shop_release *r = shop->view.releases;
    if (shop_is_in(r, "resolving") || shop_is_in(r, "waiting"))
        mark(shop->sim, MARK_FAILOVER_WHILE_PENDING);
    if (shop_is_in(r, "deploying") && does(r, "rollback"))
        mark(shop->sim, MARK_FAILOVER_IN_ROLLBACK);
}

void shop_resume(struct shop *shop)
{
    const struct shop_view *seen = read_view(shop), *found = NULL;
    shop_read_tasks(shop);
    if (list_is_empty(&shop->history)) {
        shop->view = *seen;
        remember(shop);
    }
    LIST_FOREACH (&shop->history, struct shop_view, link, view)
        found = strcmp(view->text, seen->text) == 0 ? view : found;
    REQUIRE(shop->sim, found != NULL, "a new service shows %s, but users were told %s", seen->text,
            LIST_ENTRY(shop->history.next, struct shop_view, link)->text);
    if (found->serial != shop->view.serial)
        mark(shop->sim, MARK_RELEASE_WRITE_LOST);
    int64_t kept = shop->view.kept < found->kept ? shop->view.kept : found->kept;
    shop->view = *found;
    shop->view.kept = kept;
    shop->view.has_failed_step = seen->has_failed_step;
    shop_free_history(shop);
    remember(shop);
    mark_failover(shop);
}

void shop_note_write(struct shop *shop, const char *key)
{
    shop->is_outdated |= text_starts_with(key, "release/") || text_starts_with(key, "app/") ||
                         text_starts_with(key, "digests/");
}

// ---- what a release does ----

#define EXPECT(condition, what)                                                                    \
    REQUIRE(shop->sim, condition, "release %lld " what ": %s\nbefore: %s", (long long)r->number,   \
            seen->text, shop->view.text)

// A service that returns gets the number that the service shows, unless the release knows better.
static void restore(const struct shop_release *r, const struct shop_state *target,
                    const struct shop_state *seen, struct shop_state *state)
{
    for (enum shop_service one = 0; one < SHOP_SERVICES; one++) {
        struct shop_app numbers = state->of[one].is_there ? state->of[one] : seen->of[one];
        const struct shop_app *had = &r->before.of[one];
        if (r->order.action == NULL && had->is_there && !numbers.is_scaled)
            numbers = *had;
        else if (r->order.action == NULL && numbers.instances == 0 && had->before_stop > 0)
            numbers.before_stop = had->before_stop;
        state->of[one] = target->of[one];
        if (!target->of[one].is_there)
            continue;
        state->of[one].instances = numbers.instances;
        state->of[one].before_stop = numbers.before_stop;
    }
}

static void stop_or_start(struct shop *shop, bool is_stop, struct shop_state *state)
{
    for (struct shop_app *app = state->of; app < state->of + SHOP_SERVICES; app++) {
        int64_t number = app->before_stop ?: app->instances;
        if (!is_stop && app->before_stop > 0)
            mark(shop->sim, MARK_STOPPED_NUMBER_RETURNED);
        app->instances = is_stop ? 0 : number;
        app->before_stop = is_stop ? number : 0;
    }
}

// Changes `state` as the release must have done.
static void apply(struct shop *shop, struct shop_view *seen, struct shop_release *r,
                  struct shop_state *state)
{
    const struct shop_release *former = find_applied_before(seen, r->number);
    const struct shop_release *target = find(&shop->view, r->restores);
    bool follows_unfinished = former != NULL && does(former, "deploy") &&
                              (shop_is_in(former, "superseded") ||
                               (shop_is_in(former, "failed") && former->order.rolls_back));
    EXPECT(r->number >= shop->view.releases[0].number, "is applied after a newer one came");
    r->before = follows_unfinished ? former->before : *state;
    if (does(r, "deploy")) {
        EXPECT(seen->state.pushed == 0 || seen->state.pushed >= r->order.state.pushed,
               "has pulled an older push");
        *state = r->order.state;
        state->pushed = 0;
    } else if (does(r, "edit")) {
        *state = r->order.state;
    } else if (does(r, "rollback")) {
        EXPECT(target != NULL, "returns to none");
        restore(r, &target->after, &seen->state, state);
        state->pushed = target->pushed;
    } else {
        const struct shop_release *content = find_content(seen, r);
        stop_or_start(shop, does(r, "stop"), state);
        // A start or a restart takes over the wish of a deploy that has not been proven yet.
        r->order.rolls_back =
            !does(r, "stop") && content != NULL && content->order.rolls_back && !content->is_good;
    }
    r->after = *state;
    for (enum shop_service one = 0; one < SHOP_SERVICES; one++) {
        state->of[one].is_scaled = false;
        shop->builds[state->of[one].build].is_applied = true;
        if (!does(r, "edit") || !r->order.is_forced)
            continue;
        shop->builds[shop_build_of(state, one)].is_forced = true;
        shop->was_forced_early[one] |= shop_build_of(state, one) == 0; // its tag is not resolved
    }
    if (former != NULL && shop_is_in(former, "succeeded") && does(r, "deploy"))
        seen->kept = shop_count_serving(shop);
    if (former != NULL && shop_is_in(former, "superseded") && does(r, "deploy"))
        mark(shop->sim, MARK_DEPLOYS_OVERLAPPED);
}

// ---- checks ----

static void check_automatic(struct shop *shop, const struct shop_view *seen,
                            const struct shop_release *r)
{
    const struct shop_release *failed = find_applied_before(seen, r->number);
    const struct shop_release *older = find(seen, r->number - 1), *good = shop_find_good(seen);
    EXPECT(does(r, "rollback") && failed != NULL, "was asked for by nobody");
    EXPECT(failed->order.rolls_back && shop_is_in(failed, "failed"),
           "undoes one that has not failed, or has not asked for that");
    EXPECT(older == NULL || older->superseded_by != r->number, "takes the place of a newer one");
    EXPECT(good != NULL && (good == r || good->number == r->restores),
           "does not return to the last good one");
    mark(shop->sim, MARK_RELEASE_ROLLED_BACK);
    const struct shop_release *earlier = find_applied_before(seen, failed->number);
    if (earlier != NULL && earlier->has_changes && !earlier->is_good)
        mark(shop->sim, MARK_ROLLBACK_SKIPPED_RELEASE);
}

static void check_move(struct shop *shop, const struct shop_view *seen,
                       const struct shop_release *was, const struct shop_release *r)
{
    EXPECT(does(r, was->action) && strcmp(r->message, was->message) == 0, "is another one now");
    EXPECT(was->pushed == 0 || r->pushed == was->pushed, "has another digest now");
    if (shop_is_in(was, "superseded") || shop_is_in(was, "refused"))
        EXPECT(shop_is_in(r, was->state) && r->is_applied == was->is_applied, "goes on");
}

// Call for a release that has just come into its state, or has become good.
static void check_outcome(struct shop *shop, const struct shop_view *seen,
                          const struct shop_release *r)
{
    struct shop_state content = r->after;
    content.pushed = r->pushed;
    if (shop_is_in(r, "refused"))
        mark(shop->sim, MARK_RELEASE_REFUSED);
    if (shop_is_in(r, "waiting"))
        mark(shop->sim, MARK_RELEASE_WAITED);
    if (does(r, "deploy") && r->has_changes && shop_is_in(r, "succeeded") &&
        !shop_has_idle(&shop->view.state) && !has_failed_later(seen, r))
        EXPECT(r->is_good, "has succeeded, and is not good");
    if (!r->is_good)
        return;
    const struct build *step = &shop->builds[shop_build_of(&content, SHOP_STEP)];
    EXPECT(step == shop->builds || step->has_migrated, "is good without its step");
    for (enum shop_service one = SHOP_WEB; one < SHOP_SERVICES && shop->is_quiet; one++)
        EXPECT(!content.of[one].is_there ||
                   !shop_is_broken(shop, shop_build_of(&content, one), one),
               "is good, although it crashes");
}

static void check_dropped(struct shop *shop, const struct shop_view *seen)
{
    const struct shop_release *good = shop_find_good(seen);
    RELEASES_FOREACH (&shop->view, r)
        if (find(seen, r->number) == NULL)
            EXPECT(seen->releases[0].number - r->number >= HISTORY_MIN &&
                       (!r->is_good || (good != NULL && good->number > r->number)),
                   "is lost");
}

// Gives `seen` what users know of its releases. Returns what the services must be now.
static struct shop_state follow(struct shop *shop, struct shop_view *seen,
                                const struct shop_order *order)
{
    struct shop_state state = shop->view.state;
    // The end of a deleted stack's history may come into view again.
    size_t count = shop->view.count > 0 ? seen->count : 1;
    while (count-- > 0) {
        struct shop_release *r = &seen->releases[count];
        const struct shop_release *was = find(&shop->view, r->number);
        if (was != NULL) {
            check_move(shop, seen, was, r);
            r->order = was->order;
            r->before = was->before;
            r->after = was->after;
            // A crash soon after a success is undone if the deploy of those definitions asks for
            // it.
            if (shop_is_in(was, "succeeded") && shop_is_in(r, "failed") && !does(r, "stop") &&
                find_content(seen, r) != NULL)
                r->order.rolls_back |= find_content(seen, r)->order.rolls_back;
        } else if (order != NULL && count == 0 && does(r, order->action)) {
            r->order = *order;
        } else {
            check_automatic(shop, seen, r);
        }
        if (r->is_applied && (was == NULL || !was->is_applied)) {
            apply(shop, seen, r, &state);
            if (r->order.is_forced)
                shop_excuse_steps(shop);
        }
        if (was != NULL && shop_is_in(r, was->state) && r->is_good == was->is_good)
            continue;
        check_outcome(shop, seen, r);
        shop_tempt_failover(shop);
    }
    check_dropped(shop, seen);
    return state;
}

void shop_look(struct shop *shop, const struct shop_order *order)
{
    AUTO_BUF struct buf wanted = BUF_INIT, shown = BUF_INIT;
    struct shop_view *seen = read_view(shop);
    struct shop_state state = shop->view.state;
    seen->kept = shop->view.kept;
    if (order != NULL && strcmp(order->action, "delete") == 0) {
        state = (struct shop_state){0};
        shop_excuse_steps(shop);
    } else if (seen->count > 0) {
        state = follow(shop, seen, order);
    }
    state.pushed = state.pushed ?: seen->state.pushed;
    put_state(&state, &wanted);
    put_state(&seen->state, &shown);
    REQUIRE(shop->sim, strcmp(wanted.data, shown.data) == 0,
            "the services shall be %s, and the stack is %s\nbefore: %s", wanted.data, seen->text,
            shop->view.text);
    if (seen->has_failed_step && !shop->view.has_failed_step)
        shop_tempt_node(shop);
    if (state.pushed > shop->view.state.pushed && shop->view.state.pushed > 0)
        mark(shop->sim, MARK_PUSH_RELEASED);
    const struct shop_release *active = shop_find_active(seen);
    for (enum shop_service one = 0; one < SHOP_SERVICES; one++)
        seen->has_run[one] = state.of[one].is_there &&
                             (shop->view.has_run[one] || (active != NULL && active->is_good));
    bool is_new = strcmp(seen->text, shop->view.text) != 0;
    seen->state = state;
    seen->serial = shop->view.serial;
    if (seen->kept > state.of[SHOP_WEB].instances)
        seen->kept = state.of[SHOP_WEB].instances;
    shop->view = *seen;
    shop->is_outdated = false;
    if (!is_new)
        return;
    TRACE(shop->sim, "the stack is %s", seen->text);
    remember(shop);
}

void shop_follow_step(struct shop *shop)
{
    if (shop->is_outdated)
        shop_look(shop, NULL);
    shop_check_kills(shop);
}
