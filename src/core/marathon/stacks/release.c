// SPDX-License-Identifier: Apache-2.0
//
// The state machine of releases.
//
//   RESOLVING ──> WAITING ──> DEPLOYING ──> SUCCEEDED
//       │            │            │           ^   │ a crash loop soon afterwards
//       v            v            v   recovers│   v
//          REFUSED              FAILED <──────┴───┘
//
// A pending release resolves its tags, and waits until no step runs. Then its request is made
// again, with its author's rights, and starts a deployment. A newer release makes a pending one
// SUPERSEDED when it arrives, and a deploying one when it is applied.
//
// stack_advance looks only at the stored records and at the apps as they are. So a failover needs
// no handling, and neither does a client that has gone. A failed release that asks for it is rolled
// back only while it is active and nothing is pending, so it never undoes a newer one.

#include <inttypes.h>

#include "auth/roster.h"
#include "base/log.h"
#include "base/mem.h"
#include "marathon/definition/id.h"
#include "marathon/definition/runtime.h"
#include "marathon/stacks/stack.h"
#include "marathon/state/asker.h"
#include "marathon/volumes/volume.h"

enum {
    LOOK_MS = 1000,     // at lookups, which have deadlines
    DELETED_MS = 60000, // so long the outcome of a delete stays, for its client
    RETRY_MS = 60000,   // after a refused automatic rollback
    RETRIES = 10,
    CHANGES_MAX = 100, // that a release lists
};

static void set_state(struct release *r, enum release_state state)
{
    r->state = state;
    r->ended_at = state > RELEASE_DEPLOYING ? marathon_now_ms(r->stack->marathon) : 0;
    if (state > RELEASE_WAITING)
        mem_free(TAKE_PTR(r->body));
    log_info("Release %" PRId64 " of %s (%s): %s", r->number, r->stack->id,
             release_action_names[r->action], release_state_names[state]);
    release_keep(r);
    event_release(r);
    r->stack->is_trimmed = false;
    stack_touch(r->stack);
}

static void fail(struct release *r, enum release_state state, const char *service,
                 const char *reason)
{
    r->service = arena_strdup(r->arena, service);
    r->reason = arena_strdup(r->arena, reason);
    r->is_good = false;
    set_state(r, state);
}

static void supersede(struct release *r, const struct release *by)
{
    r->superseded_by = by->number;
    set_state(r, RELEASE_SUPERSEDED);
}

static void enter(struct release *r, enum release_state state)
{
    struct release *pending = stack_pending(r->stack);
    if (pending != NULL)
        supersede(pending, r);
    images_forget(r->stack);
    list_prepend(&r->stack->releases, &r->link);
    marathon_keep(r->stack->marathon, &stored_stack, r->stack->id);
    set_state(r, state);
}

// ---- changes of services, by a release or by any other route ----

static bool is_service(const Marathon__App *app)
{
    return app != NULL && definition_is_of_stack(app) && strrchr(app->id, '/') != app->id;
}

// Returns how the change alters the content of a stack, or NULL if it does not.
static const char *name_change(const struct marathon *m, const struct change *change)
{
    const struct app *app = app_find(m, change->id);
    bool was_service = app != NULL && is_service(app->current.definition);
    if (change->type == PLAN_NONE || !change->sets_definition)
        return NULL;
    if (was_service != is_service(change->definition))
        return was_service ? "deleted" : "added";
    bool may_get_push =
        change->is_restart && change->digest == NULL && was_service && service_digest(app) != NULL;
    return was_service && (may_get_push || service_differs(app, change->definition, change->digest))
               ? "changed"
               : NULL;
}

// `r` is the active release, which may have followed the current one without a change.
static void fail_late(struct release *r, const struct app *app)
{
    struct release *current = stack_current(r->stack);
    r->rolls_back |= current->rolls_back;
    current->is_good = false;
    release_keep(current);
    AUTO_FREE char *reason =
        mem_printf("%s has crashed after the release. For its output: mesos app logs --failed %s",
                   app->id, app->id);
    fail(r, RELEASE_FAILED, app->id, reason);
}

// Call before the services change.
static void activate(struct release *r, const struct deployment *d)
{
    struct stack *s = r->stack;
    struct release *former = stack_active(s);
    const struct app *crashed = stack_find_late_crash(s, false);
    if (crashed != NULL)
        fail_late(former, crashed);
    // The numbers to return to are those from before the first deploy that has not succeeded.
    bool is_unfinished = former != NULL && former->action == ACTION_DEPLOY &&
                         (former->state == RELEASE_DEPLOYING ||
                          (former->state == RELEASE_FAILED && former->rolls_back));
    const struct release *current = stack_current(s);
    if ((r->action == ACTION_START || r->action == ACTION_RESTART) && current != NULL)
        r->rolls_back = current->rolls_back && !current->is_good;
    r->is_excused = WIRE_GET(former, is_excused) && r->action > ACTION_EDIT;
    if (!r->is_automatic && r->action <= ACTION_EDIT)
        r->numbers = is_unfinished ? json_tree_copy(r->arena, former->numbers)
                                   : stack_list_numbers(s, r->arena);
    if (former != NULL && former->state == RELEASE_DEPLOYING)
        supersede(former, r);
    r->version = d->version;
    r->deployment = arena_strdup(r->arena, d->id);
    set_state(r, RELEASE_DEPLOYING);
}

static void add_change(struct release *r, const char *id, const char *how)
{
    struct release *current = stack_current(r->stack);
    if (current != NULL && current != r) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        release_set_content(current, content_capture(r->stack, arena));
        release_keep(current);
    }
    if (r->changes->count == CHANGES_MAX)
        return;
    struct json_tree *one = doc_add_object(r->arena, r->changes);
    doc_set_text(r->arena, one, "service", arena_strdup(r->arena, strrchr(id, '/') + 1));
    doc_set_text(r->arena, one, "change", how);
}

void stacks_note_change(struct marathon *m, const struct change_set *set,
                        const struct deployment *d)
{
    if (set->release != NULL)
        activate(set->release, d);
    for (const struct change *one = set->changes; one < set->changes + set->count; one++) {
        const char *how = name_change(m, one);
        if (set->release != NULL)
            set->release->has_changed |= one->type != PLAN_NONE;
        if (how == NULL)
            continue;
        struct stack *s = stack_open(m, id_parent(set->arena, one->id));
        MAP_FOREACH (&s->services, entry) // one that is ending may wait for this one
            if (((struct app *)entry->value)->is_removed)
                app_touch(entry->value);
        struct release *r = stack_active(s);
        if (r == NULL || r->version != d->version) {
            r = release_new(s, ACTION_EDIT, 0);
            r->author = arena_strdup(r->arena, set->author);
            r->rights = set->member != NULL ? MARATHON_MEMBER : MARATHON_ADMIN;
            r->has_changed = true;
            enter(r, RELEASE_WAITING);
            activate(r, d);
        }
        add_change(r, one->id, how);
    }
}

static struct stack *find_stack_of(const struct app *app)
{
    AUTO_FREE char *id = mem_strndup(app->id, (size_t)(strrchr(app->id, '/') - app->id));
    return is_service(app->current.definition) ? stack_open(app->marathon, id)
                                               : stack_find(app->marathon, id);
}

void stacks_note_app(struct app *app)
{
    struct stack *s = find_stack_of(app);
    if (s == NULL)
        return;
    if (is_service(app->current.definition))
        stack_add_service(s, app);
    else
        map_remove(&s->services, app->id);
    stack_touch(s);
}

void stacks_note_freed(struct app *app)
{
    struct stack *s = find_stack_of(app);
    if (s == NULL)
        return;
    map_remove(&s->services, app->id);
    stack_touch(s);
}

// ---- making a stored request again ----

struct replay {
    struct marathon_request request;
    struct marathon_answer answer;
    struct rest_call call;
};

// Returns false, with an error response, if the author has lost the rights that she had.
static bool replay_begin(struct replay *p, const struct release *r, const char *method,
                         const char *path)
{
    struct marathon *m = r->stack->marathon;
    p->request = (struct marathon_request){.method = method,
                                           .path = path,
                                           .query = r->query,
                                           .client = "",
                                           .login = r->author,
                                           .rights = r->rights,
                                           .user = r->user};
    p->answer = (struct marathon_answer){0};
    p->call = (struct rest_call){.marathon = m,
                                 .request = &p->request,
                                 .answer = &p->answer,
                                 .arena = arena_new(0, 0),
                                 .id = r->stack->id,
                                 .is_replay = true};
    enum rank rank = roster_find_standing(m->options.roster, r->author).rank;
    enum rank least = r->rights == MARATHON_MEMBER ? RANK_MEMBER : RANK_ADMIN;
    if (rank == RANK_UNLISTED ? r->user == NULL : rank >= least)
        return true;
    marathon_answer_error(&p->answer, 403, "'%s' has lost the right to this change", r->author);
    return false;
}

// Gives the release the warnings. Unless `is_done`, the release ends in that state.
static void replay_end(struct replay *p, struct release *r, bool is_done, enum release_state state)
{
    if (p->call.warnings != NULL)
        JSON_TREE_FOREACH (p->call.warnings, one)
            json_tree_add(r->warnings, json_tree_copy(r->arena, one));
    if (!is_done) {
        const struct json_tree *error = doc_parse(p->call.arena, p->answer.body.data);
        AUTO_FREE char *details = doc_print(json_tree_get(error, "details"));
        fail(r, state, NULL,
             arena_printf(p->call.arena, "%s%s%s", json_tree_text(error, "message"),
                          details != NULL ? ": " : "", details ?: ""));
    }
    marathon_answer_free(&p->answer);
    arena_free(p->call.arena);
}

// ---- the pending release ----

static void resolve(struct release *r)
{
    struct replay p;
    if (!images_look_up(r)) {
        stack_wake_in(r->stack, LOOK_MS);
        return;
    }
    bool is_done = replay_begin(&p, r, "PUT", "/v2/stacks") && images_conclude(&p.call, r);
    replay_end(&p, r, is_done, RELEASE_REFUSED);
    images_forget(r->stack);
    if (is_done)
        set_state(r, RELEASE_WAITING);
}

static const struct app *find_running_step(const struct stack *s)
{
    SERVICES_FOREACH (s, app)
        if (app->current.definition->run_once != NULL && !app_is_scheduled(app))
            LIST_FOREACH (&app->instances, struct instance, in_app, i)
                if (!i->is_stopping && i->state != INSTANCE_SCHEDULED)
                    return app;
    return NULL;
}

static void apply(struct release *r)
{
    struct replay p;
    bool is_done = replay_begin(&p, r, "PUT", "/v2/stacks");
    const struct app *step = find_running_step(r->stack);
    bool waits = step != NULL && !rest_is_set(&p.call, "force", false);
    if (!text_is_equal(r->service, waits ? step->id : NULL))
        r->service = waits ? arena_strdup(r->arena, step->id) : NULL;
    if (is_done && !waits)
        is_done = release_plan(&p.call, r, &(struct change_set){0});
    replay_end(&p, r, is_done, RELEASE_REFUSED);
}

// ---- the active release ----

// Returns false if a volume stays, which has failed the release.
static bool remove_volumes(struct release *r)
{
    bool are_removed = true;
    JSON_TREE_FOREACH (r->volumes, name) {
        AUTO_FREE char *path = mem_printf("/v2/volumes/%s", name->text);
        struct replay p;
        if (!map_has(volumes_all(r->stack->marathon), name->text))
            continue;
        if (replay_begin(&p, r, "DELETE", path))
            rest_volumes(&p.call);
        are_removed &= p.answer.status < 300;
        replay_end(&p, r, p.answer.status < 300, RELEASE_FAILED);
    }
    return are_removed;
}

static void succeed(struct release *r)
{
    struct release *current = stack_current(r->stack);
    if (!remove_volumes(r))
        return;
    r->reason = r->service = NULL;
    set_state(r, RELEASE_SUCCEEDED);
    if (release_proves(r)) {
        current->is_good = true;
        release_keep(current);
    }
}

// Stopping the service that has failed mends nothing.
static bool may_recover(const struct release *r)
{
    const struct app *failed = map_get(&r->stack->services, r->service ?: "");
    return r->action != ACTION_DELETE && stack_find_crashed(r->stack, true) == NULL &&
           (failed == NULL || !service_has_number(failed) || failed->current.spec.instances > 0);
}

static void judge(struct release *r)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    if (r->state == RELEASE_SUCCEEDED) {
        const struct app *crashed = stack_find_late_crash(r->stack, true);
        if (crashed != NULL)
            fail_late(r, crashed);
        return;
    }
    if (r->state == RELEASE_FAILED && !may_recover(r))
        return;
    r->begun_at = r->begun_at ?: r->version;
    marathon_age_ms(r->stack->marathon, &r->begun_at);
    const struct verdict verdict = release_judge(r, arena);
    if (verdict.kind == VERDICT_READY)
        succeed(r);
    else if (verdict.kind == VERDICT_PENDING)
        stack_wake_in(r->stack, verdict.look_ms);
    else if (r->state == RELEASE_DEPLOYING)
        fail(r, RELEASE_FAILED, verdict.service, verdict.reason);
}

// A rollback that was never applied is made again: at once if a release that came to nothing has
// superseded it, or if it has left the history, and for some minutes if it was refused.
static bool needs_rollback(const struct release *r)
{
    const struct release *former = stack_find_release(r->stack, r->rolled_back_by);
    int64_t now = marathon_now_ms(r->stack->marathon);
    if (r->state != RELEASE_FAILED || !r->rolls_back || stack_pending(r->stack) != NULL)
        return false;
    if (former == NULL || former->state != RELEASE_REFUSED)
        return true;
    if (now - r->ended_at > (int64_t)RETRIES * RETRY_MS)
        return false;
    stack_wake_in(r->stack, RETRY_MS);
    return now - former->ended_at >= RETRY_MS;
}

// A release that has changed nothing of a good content is not undone.
static void roll_back(struct release *failed)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct stack *s = failed->stack;
    const struct release *good = stack_last_good(s);
    if (good == NULL || (good == stack_current(s) &&
                         json_tree_is_equal(failed->numbers, stack_list_numbers(s, arena))))
        return;
    struct release *r = release_new(s, ACTION_ROLLBACK, 0);
    r->author = arena_strdup(r->arena, failed->author);
    r->rights = failed->rights;
    r->user = arena_strdup(r->arena, failed->user);
    r->message = arena_printf(r->arena, "Release %" PRId64 " has failed", failed->number);
    r->watch_ms = failed->watch_ms;
    r->restores = good->number;
    r->is_automatic = true;
    r->numbers = json_tree_copy(r->arena, failed->numbers);
    failed->rolled_back_by = r->number;
    release_keep(failed);
    enter(r, RELEASE_WAITING);
}

// ---- a stack ----

// Makes release 1 of services that came without a change, as by a restore.
static void adopt(struct stack *s)
{
    struct release *r = release_new(s, ACTION_EDIT, 0);
    r->deployment = "";
    SERVICES_FOREACH (s, app)
        add_change(r, app->id, "added");
    enter(r, RELEASE_DEPLOYING);
}

// A stack's history ends with its last service. Returns false if it has freed the stack.
static bool forget_if_deleted(struct stack *s)
{
    const struct release *newest = stack_newest(s);
    RELEASES_FOREACH (s, r)
        if (r != newest)
            release_free(r);
    if (s->services.count > 0 || (newest != NULL && newest->state <= RELEASE_DEPLOYING))
        return true;
    int64_t left_ms = newest != NULL && newest->action != ACTION_EDIT
                          ? newest->ended_at + DELETED_MS - marathon_now_ms(s->marathon)
                          : 0;
    if (left_ms <= 0 || left_ms > DELETED_MS) {
        stack_free(s);
        return false;
    }
    stack_wake_in(s, left_ms);
    return true;
}

static void stack_advance(struct stack *s)
{
    struct marathon *m = s->marathon;
    if (stack_has_services(s) && stack_active(s) == NULL && stack_pending(s) == NULL)
        adopt(s);
    struct release *active = stack_active(s);
    if (active != NULL)
        judge(active);
    if (active != NULL && needs_rollback(active))
        roll_back(active);
    struct release *pending = stack_pending(s);
    if (pending != NULL && pending->state == RELEASE_RESOLVING)
        resolve(pending);
    if (pending != NULL && pending->state == RELEASE_WAITING)
        apply(pending);
    if (m->effects.wake != NULL)
        m->effects.wake(m->ctx, s->id);
    if (stack_has_services(s) || forget_if_deleted(s))
        stack_trim(s);
}

void release_submit(struct release *r)
{
    enter(r, RELEASE_RESOLVING);
    resolve(r);
    if (r->state == RELEASE_WAITING)
        apply(r);
    if (r->state == RELEASE_DEPLOYING && !r->has_changed)
        judge(r);
}

void stacks_advance(struct marathon *m)
{
    if (!stacks_are_touched(m))
        return;
    struct stack *s = LIST_ENTRY(m->stacks->touched.next, struct stack, touched);
    list_remove(&s->touched);
    stack_advance(s);
}

// ---- troubles ----

// A failure is reported until a person has changed the stack again, or for a day after a rollback.
bool stacks_find_troubles(struct findings *f)
{
    enum { REPORTED_MS = 24 * 3600 * 1000 };
    for (const struct map_entry *entry; f->looks > 0; f->looks--) {
        if ((entry = findings_next(f, &f->marathon->stacks->by_id)) == NULL)
            return true;
        const struct stack *s = entry->value;
        const struct release *active = stack_active(s), *failed = active;
        RELEASES_FOREACH (s, r)
            if (active != NULL && r->rolled_back_by == active->number)
                failed = r;
        if (failed == NULL || failed->state != RELEASE_FAILED ||
            (failed->action > ACTION_ROLLBACK && !failed->rolls_back))
            continue;
        bool is_undone = active->state == RELEASE_SUCCEEDED;
        if (is_undone && marathon_now_ms(f->marathon) - active->ended_at > REPORTED_MS)
            continue;
        char number[24];
        text_format(number, sizeof(number), "%" PRId64, failed->number);
        AUTO_FREE char *key = mem_printf("%s %s", s->id, number);
        findings_raise(f, &(struct trouble){
                              .kind = TROUBLE_RELEASE_FAILED,
                              .subject = s->id,
                              .key = key,
                              .user = findings_user(f, s->user),
                              .values = {number, failed->service ?: s->id},
                          });
    }
    return false;
}
