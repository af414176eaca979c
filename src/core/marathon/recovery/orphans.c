// SPDX-License-Identifier: Apache-2.0
//
// An orphan is an inherited task that belongs to no app. This file names orphans in warnings and
// troubles, and tells whose they are. It never adopts or kills a task.

#include <string.h>

#include "marathon/instances/fleet.h"
#include "marathon/instances/instances.h"
#include "marathon/recovery/inherit_parts.h"
#include "marathon/state/findings.h"

#define ORPHAN_NS (10 * NS_PER_S) // tasks without a definition are a trouble after this long

enum { NAMED_MAX = 5 }; // tasks in one warning

// The keys of jobs' runs and of submitted runs have a capital letter, which no app's id has.
bool inherit_is_app_key(const char *key)
{
    return strpbrk(key, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == NULL;
}

static bool is_undefined_app(const struct marathon *m, const char *key)
{
    return inherit_is_app_key(key) && app_find_any(m, key) == NULL;
}

// `app` is NULL if none has the task's id.
static bool is_orphan(const struct inherited_task *task, const struct app *app)
{
    if (app != NULL && !(task->has_entry && inherit_is_foreign(app, task->user)))
        return false;
    return !task->is_killed && !task->awaits_list;
}

void orphans_note_down(struct marathon *m, const char *key, const char *user)
{
    if (user == NULL)
        user = map_get(&m->unlisted->accepted, key);
    if (is_undefined_app(m, key))
        mem_free(map_put(&m->unlisted->down, key, mem_strdup(user != NULL ? user : "")));
}

static const char *or_usual(const struct marathon *m, const char *user)
{
    return user != NULL ? user : m->options.user;
}

void orphans_note_gone(struct marathon *m, const char *key, const struct inherited_task *task)
{
    if (!task->has_entry && !inherit_is_taking_over(m) && m->now.mono - task->found_at < ORPHAN_NS)
        return; // an agent may have repeated an old update
    if (!task->is_killed)
        orphans_note_down(m, key, task->has_entry ? or_usual(m, task->user) : NULL);
}

void inherit_note_defined(const struct app *app)
{
    mem_free(map_remove(&app->marathon->unlisted->down, app->id));
    AUTO_FREE char *user = map_remove(&app->marathon->unlisted->accepted, app->id);
    if (user != NULL && app->marathon->inheritance != NULL)
        marathon_keep(app->marathon, &stored_inheritance, "");
}

static struct former_user find_user_of_tasks(const struct marathon *m, const struct map *tasks,
                                             const char *user)
{
    struct former_user found = {.kind = FORMER_NONE};
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        if (task->is_killed)
            continue;
        if (!task->has_entry)
            found.kind = FORMER_NOT_TOLD_YET;
        else if (!text_is_equal(or_usual(m, task->user), or_usual(m, user)))
            return (struct former_user){.kind = FORMER_OTHER, .name = or_usual(m, task->user)};
    }
    return found;
}

struct former_user inherit_find_former_user(const struct marathon *m, const char *app_id,
                                            const char *user)
{
    const struct map *tasks = inherit_get_tasks(m, app_id);
    if (tasks != NULL)
        return find_user_of_tasks(m, tasks, user);
    const char *last = map_get(&m->unlisted->down, app_id);
    if (last == NULL)
        last = map_get(&m->unlisted->accepted, app_id);
    if (last == NULL || text_is_equal(last, or_usual(m, user)))
        return (struct former_user){.kind = FORMER_NONE};
    return (struct former_user){
        .kind = *last != '\0' ? FORMER_OTHER : FORMER_NEVER_TOLD, .name = last, .is_down = true};
}

bool inherit_is_lost_id(const struct marathon *m, const char *app_id)
{
    return inherit_has_tasks(m, app_id) || map_has(&m->unlisted->down, app_id) ||
           map_has(&m->unlisted->accepted, app_id);
}

void inherit_find_others_ids(const struct marathon *m, const char *user, struct map *ids)
{
    const struct map *lists[] = {&m->unlisted->apps, &m->unlisted->down, &m->unlisted->accepted};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        MAP_FOREACH (lists[i], app) {
            bool is_undefined = app->key[0] == '/' && app_find_any(m, app->key) == NULL;
            if (is_undefined && inherit_find_former_user(m, app->key, user).kind == FORMER_OTHER)
                map_put(ids, app->key, ids);
        }
    }
}

size_t inherit_put_orphans(const struct marathon *m, struct buf *out)
{
    size_t count = 0;
    MAP_FOREACH (&m->unlisted->apps, app) {
        const struct app *own = app_find_any(m, app->key);
        MAP_FOREACH ((struct map *)app->value, entry) {
            if (is_orphan(entry->value, own) && ++count <= NAMED_MAX)
                buf_printf(out, "%s%s", count > 1 ? ", " : "", entry->key);
        }
    }
    return count;
}

void inherit_put_ids(struct app *app, struct unlisted_ids *ids)
{
    const struct map *tasks = inherit_get_tasks(app->marathon, app->id);
    if (tasks == NULL)
        return;
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        if (task->is_killed || task->awaits_list)
            continue;
        struct buf *out = is_orphan(task, app) ? &ids->foreign
                          : !task->has_entry && app->marathon->options.roster != NULL ? &ids->untold
                          : inherit_get_verdict(app, entry->key, task) == VERDICT_REPLACE
                              ? &ids->outdated
                              : &ids->left;
        buf_printf(out, "%s%s", out->size > 0 ? ", " : "", entry->key);
    }
}

void inherit_count_on(const struct marathon *m, const char *agent_id, struct map *counts)
{
    MAP_FOREACH (&m->unlisted->apps, app) {
        uintptr_t count = 0;
        MAP_FOREACH ((struct map *)app->value, entry) {
            const struct inherited_task *task = entry->value;
            count += !task->is_killed && text_is_equal(task->agent_id, agent_id);
        }
        if (count > 0 && app->key[0] == '/')
            map_put(counts, app->key, (void *)count);
    }
}

// Returns a task under that id that is left for a person, or NULL.
static const struct inherited_task *find_left(struct findings *f, const char *app_id)
{
    const struct map *tasks = inherit_get_tasks(f->marathon, app_id);
    struct app *app = app_find_any(f->marathon, app_id);
    if (tasks == NULL)
        return NULL;
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        f->looks--;
        if (!task->is_killed && !task->awaits_list &&
            inherit_get_verdict(app, entry->key, task) == VERDICT_LEAVE)
            return task;
    }
    return NULL;
}

static void raise_jobs(struct findings *f, const struct map *tasks)
{
    MAP_FOREACH (tasks, entry) {
        const struct inherited_task *task = entry->value;
        const char *user = findings_user(f, task->user);
        f->looks--;
        if (task->has_entry && is_orphan(task, NULL))
            findings_raise(f, &(struct trouble){.kind = TROUBLE_JOBS_UNLISTED,
                                                .subject = user,
                                                .user = user,
                                                .wait_ns = ORPHAN_NS});
    }
}

bool inherit_find_troubles(struct findings *f)
{
    while (f->looks > 0) {
        const struct map_entry *app = findings_next(f, &f->marathon->unlisted->apps);
        if (app == NULL)
            return true;
        if (!inherit_is_app_key(app->key)) {
            raise_jobs(f, app->value);
            continue;
        }
        bool has_app = app_find_any(f->marathon, app->key) != NULL;
        const struct inherited_task *task = find_left(f, app->key);
        if (task != NULL)
            findings_raise(f, &(struct trouble){.kind = has_app ? TROUBLE_TASKS_UNLISTED
                                                                : TROUBLE_TASKS_UNDEFINED,
                                                .subject = app->key,
                                                .user = findings_user(f, task->user),
                                                .wait_ns = ORPHAN_NS});
    }
    return false;
}

bool inherit_find_down_apps(struct findings *f)
{
    while (f->looks > 0) {
        const struct map_entry *app = findings_next(f, &f->marathon->unlisted->down);
        if (app == NULL)
            return true;
        const char *user = app->value;
        if (is_undefined_app(f->marathon, app->key) && find_left(f, app->key) == NULL)
            findings_raise(
                f, &(struct trouble){.kind = TROUBLE_UNDEFINED_APP_DOWN,
                                     .subject = app->key,
                                     .user = findings_user(f, *user != '\0' ? user : NULL)});
    }
    return false;
}
