// SPDX-License-Identifier: Apache-2.0
//
// The course of a world with restores. During the faults, the service's disk is copied now and
// then, and is replaced by a sealed copy, by a plain copy, or by nothing. The wall clocks of the
// service and of each agent jump on their own. After the faults, all must converge once the person
// has answered. Then she deletes all apps, and no reservation may be left.

#include <string.h>

#include "base/text.h"
#include "marathon/adopt.h"
#include "marathon/inspection.h"
#include "sim/checks.h"
#include "sim/restores.h"

uint64_t restore_tick(struct restores *r)
{
    return ++r->ticks;
}

// The other settings stay as they were drawn.
void restores_configure(struct sim *sim)
{
    struct config *c = &sim->config;
    c->is_scripted = c->has_restores = true;
    c->is_large = c->has_operations = false;
    c->framework_count = c->text_max = 0;
    c->has_zoo = chance(sim, 0.25);
    c->master_count = c->has_zoo ? 2 : 1;
    c->agent_count = 1 + (size_t)draw(sim, 4);
    c->trouble_ns = draw_between(sim, 4 * NS_PER_MIN, 20 * NS_PER_MIN);
    c->fault_mean_ns = draw_spread(sim, 10 * NS_PER_S, 120 * NS_PER_S);
}

// ---- clocks ----

static int64_t clock_offset(const struct restores *r)
{
    return service_now(r->all).wall - r->sim->now.mono;
}

static void on_clock_due(struct timer *timer, struct instant now)
{
    (void)now;
    struct restores *r = CONTAINER_OF(timer, struct restores, clock_timer);
    struct services *s = r->all;
    size_t index = (size_t)service_draw(s, r->sim->config.agent_count + 1);
    int64_t skew = service_spread(s, NS_PER_S, NS_PER_MIN * 60 * 48);
    skew = service_chance(s, 0.5) ? skew : -skew;
    if (index < r->sim->config.agent_count) {
        TRACE(r->sim, "the clock of agent %zu is off by %lld s", index,
              (long long)(skew / NS_PER_S));
        r->sim->agents[index].skew_ns = skew;
    } else {
        TRACE(r->sim, "the clock of the service is off by %lld s", (long long)(skew / NS_PER_S));
        s->skew_ns = skew;
    }
    mark(r->sim, MARK_CLOCK_SKEWED);
    after(r->sim, timer, service_spread(s, 20 * NS_PER_S, 10 * NS_PER_MIN));
}

// ---- copies ----

static bool has_framework(const struct restores *r)
{
    return map_has(&r->all->disk.durable, "framework");
}

static void take_copy(struct restores *r, size_t slot)
{
    struct state_copy *copy = &r->copies[slot];
    arena_free(copy->arena);
    copy->arena = arena_new(0, 0);
    copy->count = disk_load(&r->all->disk, copy->arena, &copy->items);
    copy->taken_at = restore_tick(r);
    copy->wall_ms = service_now(r->all).wall / NS_PER_MS;
    copy->clock_offset_ns = clock_offset(r);
    for (size_t app = 0; app < RESTORE_APPS; app++)
        copy->changed_at[app] = r->apps[app].changed_at;
    LIST_FOREACH (&r->launches, struct launch, link, launch)
        launch->copies = (launch->copies & ~(1u << slot)) | (unsigned)launch->is_known << slot;
    TRACE(r->sim, "==== copy %zu of the state is taken ====", slot);
}

static void on_copy_due(struct timer *timer, struct instant now)
{
    (void)now;
    struct restores *r = CONTAINER_OF(timer, struct restores, copy_timer);
    if (has_framework(r))
        take_copy(r, (size_t)service_draw(r->all, RESTORE_COPIES));
    after(r->sim, timer, service_spread(r->all, 5 * NS_PER_S, 3 * NS_PER_MIN));
}

static bool has_record(const struct state_copy *copy, const char *prefix, const char *text)
{
    for (size_t i = 0; i < copy->count; i++)
        if (text_starts_with(copy->items[i].key, prefix) &&
            memmem(copy->items[i].value, copy->items[i].size, text, strlen(text)) != NULL)
            return true;
    return false;
}

// ---- restores ----

static void put_copy_back(struct restores *r, size_t slot, bool is_sealed)
{
    struct state_copy *copy = &r->copies[slot];
    TRACE(r->sim, "==== copy %zu is restored %s a seal ====", slot, is_sealed ? "with" : "without");
    const char *seal = arena_printf(r->sim->scratch, "{\"at\":%lld}", (long long)copy->wall_ms);
    copy->items[copy->count] = (struct master_item){"backup", seal, strlen(seal)};
    disk_replace(&r->all->disk, copy->items, copy->count + is_sealed);
    r->plain_copy_at = is_sealed ? 0 : copy->taken_at;
    r->is_copy_of_takeover = !is_sealed && has_record(copy, "inheritance", "\"tasks\":true");
    r->has_had_plain_copy |= !is_sealed;
    r->is_lost = false;
    LIST_FOREACH (&r->launches, struct launch, link, launch) {
        launch->is_known = (launch->copies >> slot) & 1u;
        launch->has_failed_since_restore = false;
    }
    for (size_t app = 0; app < RESTORE_APPS; app++) {
        // The resize of an app's volume goes on, and restarts whichever task has the volume.
        const char *volumes = arena_printf(r->sim->scratch, "volume%s#", restore_app_id(app));
        r->apps[app].changed_at =
            has_record(copy, volumes, "size") ? restore_tick(r) : copy->changed_at[app];
        r->apps[app].is_shrinking = r->apps[app].was_deploying =
            has_record(copy, "deployment/", restore_app_id(app));
        if (r->apps[app].was_deploying)
            mark(r->sim, MARK_RESTORED_IN_DEPLOYMENT);
    }
    mark(r->sim, is_sealed ? MARK_RESTORED_SEALED : MARK_RESTORED_PLAIN);
    if (copy->clock_offset_ns != clock_offset(r))
        mark(r->sim, MARK_RESTORED_WITH_OTHER_CLOCK);
}

static void lose_state(struct restores *r)
{
    TRACE(r->sim, "==== the state is lost ====");
    disk_replace(&r->all->disk, NULL, 0);
    r->plain_copy_at = 0;
    r->is_copy_of_takeover = false;
    r->is_lost = true;
    LIST_FOREACH (&r->launches, struct launch, link, launch)
        launch->is_known = launch->has_failed_since_restore = false;
    for (size_t app = 0; app < RESTORE_APPS; app++) {
        r->apps[app].changed_at = 0;
        r->apps[app].is_shrinking = r->apps[app].was_deploying = false;
    }
    mark(r->sim, MARK_RESTORED_EMPTY);
}

static void mark_absences(struct sim *sim)
{
    if (master_leading(sim) == NULL) {
        mark(sim, MARK_RESTORED_WITHOUT_MASTER);
        return;
    }
    for (size_t i = 0; i < sim->config.agent_count; i++)
        if (!master_has_active_agent(sim, sim->agents[i].id))
            mark(sim, MARK_RESTORED_WITHOUT_AGENT);
}

static void on_restore_due(struct timer *timer, struct instant now)
{
    (void)now;
    struct restores *r = CONTAINER_OF(timer, struct restores, restore_timer);
    struct services *s = r->all;
    size_t slot = (size_t)service_draw(s, RESTORE_COPIES);
    uint64_t how = service_draw(s, 5);
    if (r->copies[slot].arena == NULL) {
        after(r->sim, timer, 30 * NS_PER_S);
        return;
    }
    service_host_crash(&s->hosts[0]);
    if (how == 0)
        lose_state(r);
    else
        put_copy_back(r, slot, how > 2);
    for (size_t app = 0; app < RESTORE_APPS; app++)
        restore_books_forget_current(r, app);
    r->has_created = false;
    mark_absences(r->sim);
    after(r->sim, &s->hosts[0].start, service_spread(s, 100 * NS_PER_MS, NS_PER_MIN));
    after(r->sim, timer, service_spread(s, NS_PER_MIN, 15 * NS_PER_MIN));
}

// ---- a process ----

void restores_resume(struct restores *r)
{
    struct services *s = r->all;
    struct marathon *core = s->hosts[0].core;
    if (r->is_lost && marathon_framework_id(core)[0] == '\0') {
        marathon_take_over(core, s->framework_id, service_now(s));
        marathon_note_loss(core);
    }
    r->has_answer = r->has_failed_answer = r->has_proof = false;
    r->inspection = inspection_new(core);
    restore_look(r);
}

void restores_forget_process(struct restores *r)
{
    if (r == NULL)
        return;
    r->inspection = inspection_free(r->inspection);
    // The process may not have stored what it was told of newer tasks. A kill waits for that write.
    MAP_FOREACH (&r->volumes, entry) {
        struct book_volume *volume = entry->value;
        if (volume->writer != NULL && !volume->writer->is_known)
            volume->is_current = false;
    }
}

// ---- the end ----

static bool is_shown(const struct json_tree *tasks, const char *id)
{
    JSON_TREE_FOREACH (tasks, task)
        if (strcmp(json_tree_text(task, "id"), id) == 0)
            return true;
    return false;
}

static const char *lacks_tasks(struct restores *r)
{
    struct arena *arena = r->sim->scratch;
    const struct json_tree *tasks =
        json_tree_get(restore_ask(r, "GET", "/v2/tasks", "").json, "tasks");
    unsigned running[RESTORE_APPS] = {0};
    for (struct launch **live = restore_list_live(r); *live != NULL; live++) {
        if ((*live)->app == RESTORE_APPS || !is_shown(tasks, (*live)->id))
            return arena_printf(arena, "the %s task %s still runs",
                                (*live)->is_known ? "given-up" : "unlisted", (*live)->id);
        running[(*live)->app] += (*live)->has_begun;
    }
    for (size_t app = 0; app < RESTORE_APPS; app++) {
        const struct book_app *book = &r->apps[app];
        if (running[app] != book->instances || book->is_deploying || book->astray_since != 0)
            return arena_printf(arena, "%s runs %u of %u instances%s: %s", restore_app_id(app),
                                running[app], book->instances,
                                book->is_deploying ? " in a deployment" : "",
                                restore_show_app(r, app).text);
    }
    return NULL;
}

// The faults leave these behind, also without a restore.
static bool is_of_faults(const char *kind)
{
    return text_starts_with(kind, "agent_rests") || strcmp(kind, "app_not_spread") == 0;
}

static const char *lacks_convergence(struct sim *sim)
{
    struct restores *r = sim->services->restores;
    const struct service_host *host = service_leading(r->all);
    if (host == NULL || !host->is_subscribed || master_leading(sim) == NULL)
        return "no service leads, or it is not subscribed";
    for (size_t i = 0; i < sim->config.agent_count; i++)
        if (!master_has_active_agent(sim, sim->agents[i].id))
            return "an agent is not active";
    JSON_TREE_FOREACH (restore_look(r), trouble)
        if (!is_of_faults(json_tree_text(trouble, "kind")))
            return arena_printf(sim->scratch, "the status has %s: %s",
                                json_tree_text(trouble, "kind"), json_tree_text(trouble, "text"));
    struct reply runs = restore_ask(r, "GET", "/v1/runs?state=active&embed=elements", "");
    if (json_tree_get(runs.json, "runs")->count > 0)
        return arena_printf(sim->scratch, "runs have not ended: %s", runs.text);
    return lacks_tasks(r);
}

static const char *lacks_emptiness(struct sim *sim)
{
    const struct restores *r = sim->services->restores;
    const char *lacks = lacks_convergence(sim);
    for (size_t app = 0; lacks == NULL && app < RESTORE_APPS; app++)
        if (r->apps[app].is_defined)
            return "an app is not deleted yet";
    return lacks != NULL ? lacks : checks_lack_agents(sim);
}

void restores_play(struct sim *sim)
{
    struct restores *r = sim->services->restores;
    sim_run_until(sim, sim->now.mono + sim->config.trouble_ns);
    timer_cancel(&sim->timers, &r->copy_timer);
    timer_cancel(&sim->timers, &r->restore_timer);
    timer_cancel(&sim->timers, &r->clock_timer);
    timer_cancel(&sim->timers, &r->user_timer);
    r->calm_since = sim->now.mono;
    faults_end(sim);
    sim_run_until(sim, sim->now.mono + 2 * NS_PER_MIN);
    checks_wait_for(sim, lacks_convergence, 40 * NS_PER_MIN, "all shall converge");
    TRACE(sim, "==== drain ====");
    services_drain(sim);
    checks_wait_for(sim, lacks_emptiness, 30 * NS_PER_MIN, "no reservation shall be left");
}

// ---- life ----

void restores_begin(struct services *s)
{
    struct restores *r = s->restores = mem_zalloc(sizeof(*r));
    r->all = s;
    r->sim = s->sim;
    list_init(&r->launches);
    list_init(&r->requests);
    r->copy_timer.run = on_copy_due;
    r->restore_timer.run = on_restore_due;
    r->clock_timer.run = on_clock_due;
    r->user_timer.run = restore_users_act;
    r->person_timer.run = restore_person_act;
    after(r->sim, &r->user_timer, 10 * NS_PER_S);
    after(r->sim, &r->person_timer, NS_PER_MIN);
    after(r->sim, &r->copy_timer, 30 * NS_PER_S);
    after(r->sim, &r->restore_timer, service_spread(s, 2 * NS_PER_MIN, 4 * NS_PER_MIN));
    if (service_chance(s, 0.6))
        after(r->sim, &r->clock_timer, service_spread(s, NS_PER_S, 3 * NS_PER_MIN));
}

struct restores *restores_free(struct restores *r)
{
    if (r == NULL)
        return NULL;
    timer_cancel(&r->sim->timers, &r->person_timer);
    for (size_t i = 0; i < RESTORE_COPIES; i++)
        arena_free(r->copies[i].arena);
    restore_copies_free(r);
    restore_books_free(r);
    mem_free(r);
    return NULL;
}
