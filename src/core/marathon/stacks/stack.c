// SPDX-License-Identifier: Apache-2.0
//
// Owns the records of stacks and releases, and keeps their history within its limits.

#include "marathon/stacks/stack.h"

#include "marathon/state/owner_limits.h"

enum { WITHOUT_CONTENT_MAX = 10 }; // restarts, stops and so on, so that they push out no deploy

const char *const release_action_names[ACTION_COUNT] = {"deploy", "rollback", "edit",  "restart",
                                                        "stop",   "start",    "delete"};
const char *const release_state_names[RELEASE_STATE_COUNT] = {
    "resolving", "waiting", "deploying", "succeeded", "failed", "superseded", "refused"};

// ---- releases ----

struct release *release_new(struct stack *s, enum release_action action, int64_t number)
{
    struct arena *arena = arena_new(1024, 0);
    struct release *r = arena_alloc(arena, sizeof(*r));
    *r = (struct release){
        .arena = arena,
        .stack = s,
        .number = number != 0 ? number : 1 + WIRE_GET(stack_newest(s), number),
        .action = action,
        .version = marathon_now_ms(s->marathon),
        .watch_ms = WATCH_DEFAULT,
        .lookups = doc_object(arena),
        .digests = doc_object(arena),
        .kept = doc_list(arena),
        .numbers = doc_object(arena),
        .volumes = doc_list(arena),
        .changes = doc_list(arena),
        .notes = doc_list(arena),
        .warnings = doc_list(arena),
        .images = doc_object(arena),
        .uploads = doc_object(arena),
    };
    list_init(&r->link);
    return r;
}

void release_free(struct release *r)
{
    if (!list_is_empty(&r->link))
        release_keep(r);
    list_remove(&r->link);
    mem_free(r->body);
    arena_free(r->arena);
}

bool release_has_content(const struct release *r)
{
    return r->changes->count > 0 && r->action != ACTION_DELETE;
}

struct release *stack_newest(const struct stack *s)
{
    return list_is_empty(&s->releases) ? NULL : LIST_ENTRY(s->releases.next, struct release, link);
}

struct release *stack_pending(const struct stack *s)
{
    struct release *r = stack_newest(s);
    return r != NULL && r->state <= RELEASE_WAITING ? r : NULL;
}

struct release *stack_active(const struct stack *s)
{
    RELEASES_FOREACH (s, r)
        if (r->deployment != NULL)
            return r;
    return NULL;
}

struct release *stack_current(const struct stack *s)
{
    RELEASES_FOREACH (s, r)
        if (release_has_content(r))
            return r->content == NULL ? r : NULL;
    return NULL;
}

struct release *stack_find_release(const struct stack *s, int64_t number)
{
    RELEASES_FOREACH (s, r)
        if (r->number == number)
            return r;
    return NULL;
}

// ---- the limits of the history ----

static bool may_drop(const struct release *r)
{
    const struct stack *s = r->stack;
    return r != stack_newest(s) && r != stack_active(s) && r != stack_current(s) &&
           r != stack_last_good(s) && r->number != WIRE_GET(stack_pending(s), restores);
}

// Returns the oldest content of the owner's stacks if all together exceed her limit, or NULL.
static struct release *find_excess(const struct marathon *m, const char *user)
{
    struct release *oldest = NULL;
    int64_t size = 0, most = m->limits->most[LIMIT_HISTORY];
    MAP_FOREACH (&m->stacks->by_id, entry) {
        const struct stack *s = entry->value;
        if (!text_is_equal(s->user, user))
            continue;
        RELEASES_FOREACH (s, r) {
            if (r->content == NULL)
                continue;
            size += (int64_t)strlen(r->content);
            if ((oldest == NULL || r->version < oldest->version) && may_drop(r))
                oldest = r;
        }
    }
    return most != LIMIT_NONE && size > most ? oldest : NULL;
}

void stack_trim(struct stack *s)
{
    const struct marathon *m = s->marathon;
    size_t with = 0, without = 0;
    if (s->is_trimmed)
        return;
    s->is_trimmed = true;
    RELEASES_FOREACH (s, r) {
        bool is_beyond = release_has_content(r) ? ++with > m->options.versions_max
                                                : ++without > WITHOUT_CONTENT_MAX;
        if (is_beyond && may_drop(r))
            release_free(r);
    }
    if (s->user == NULL || stack_newest(s) == NULL || stack_newest(s)->rights != MARATHON_MEMBER)
        return;
    for (struct release *r; (r = find_excess(m, s->user)) != NULL;)
        release_free(r);
}

// ---- stacks ----

struct stack *stack_find(const struct marathon *m, const char *id)
{
    return map_get(&m->stacks->by_id, id);
}

static void on_timer(struct timer *timer, struct instant)
{
    stack_touch(CONTAINER_OF(timer, struct stack, timer));
}

struct stack *stack_open(struct marathon *m, const char *id)
{
    struct stack *s = stack_find(m, id);
    if (s != NULL)
        return s;
    s = mem_alloc(sizeof(*s));
    *s = (struct stack){.marathon = m,
                        .id = mem_strdup(id),
                        .own_volumes = mem_strdup("[]"),
                        .timer.run = on_timer};
    list_init(&s->releases);
    list_init(&s->touched);
    map_put(&m->stacks->by_id, id, s);
    stack_touch(s); // which frees it again unless it gets a release
    return s;
}

void stack_free(struct stack *s)
{
    struct marathon *m = s->marathon;
    if (!list_is_empty(&s->releases))
        marathon_keep(m, &stored_stack, s->id);
    RELEASES_FOREACH (s, r)
        release_free(r);
    images_forget(s);
    timer_cancel(&m->timers, &s->timer);
    list_remove(&s->touched);
    map_remove(&m->stacks->by_id, s->id);
    map_free(&s->services);
    mem_free(s->own_volumes);
    mem_free(s->user);
    mem_free(s->id);
    mem_free(s);
}

void stack_touch(struct stack *s)
{
    if (list_is_empty(&s->touched))
        list_append(&s->marathon->stacks->touched, &s->touched);
}

void stack_wake_in(struct stack *s, int64_t ms)
{
    int64_t deadline = s->marathon->now.mono + ms * NS_PER_MS;
    if (!timer_is_set(&s->timer) || deadline < s->timer.deadline)
        timer_set(&s->marathon->timers, &s->timer, deadline);
}

void stack_add_service(struct stack *s, struct app *app)
{
    map_put(&s->services, app->id, app);
    if (app->is_removed || text_is_equal(s->user, app_user(app)))
        return;
    mem_free(s->user);
    s->user = mem_strdup(app_user(app));
    marathon_keep(s->marathon, &stored_stack, s->id);
}

bool stack_has_services(const struct stack *s)
{
    SERVICES_FOREACH (s, app)
        return true;
    return false;
}

// ---- all stacks ----

void stacks_begin(struct marathon *m)
{
    static const struct change_listener listener = {.on_change = stacks_note_change,
                                                    .on_app = stacks_note_app,
                                                    .on_freed = stacks_note_freed,
                                                    .list_versions = stacks_list_versions,
                                                    .find_content = stacks_find_content};
    m->stacks = arena_zalloc(m->arena, sizeof(*m->stacks));
    list_init(&m->stacks->touched);
    m->apps->listener = &listener;
}

void stacks_resume(struct marathon *m)
{
    MAP_FOREACH (apps_all(m), entry)
        stacks_note_app(entry->value);
}

void stacks_free(struct marathon *m)
{
    MAP_FOREACH (&m->stacks->by_id, entry)
        stack_free(entry->value);
    map_free(&m->stacks->by_id);
}

bool stacks_are_touched(const struct marathon *m)
{
    return !list_is_empty(&m->stacks->touched);
}
