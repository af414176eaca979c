// SPDX-License-Identifier: Apache-2.0
//
// The service's side of the package `backup` (catalogue/backup/README.md). It passes people's
// requests to the package's task, and the task's answers back. It decides for which owner a request
// acts, and the task then touches only that owner's snapshots and volumes.
//
// Nothing is stored. The task repeats its report, and a command fails if its request is lost.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/agents/node_list.h"
#include "marathon/apps/apps.h"
#include "marathon/state/asker.h"
#include "marathon/state/findings.h"
#include "marathon/volumes/volume.h"
#include "proto/marathon_requests.shape.h"

#define PACKAGE_LABEL "MESOS_PACKAGE_BACKUPS"
#define OWNER_LABEL "MESOS_PACKAGE_OWNER_BACKUPS" // its task heeds the `user` of a request to save
#define SILENCE_NS (120 * NS_PER_S) // the task reports every 15 seconds, but may be moving
#define LEFT_NS (30 * NS_PER_S)     // a request is dropped once nobody has asked for it that long

enum { OPEN_PER_USER_MAX = 8, WORD_SIZE_MAX = 256, DUE_S_MAX = 1000000000 };

struct backup_request {
    struct arena *arena; // holds all of it
    const char *id;
    Marathon__BackupRequest *given;
    const struct json_tree *answer; // NULL: the request is open
    int64_t made_at, asked_at;      // monotonic
};

struct backups {
    char *app;                      // the package's app; NULL: none is known
    int64_t heard_at;               // monotonic: the last report, or when the app was found
    int64_t overdue_at;             // monotonic
    struct arena *arena;            // of `report`
    const struct json_tree *report; // the task's last; may be NULL
    struct map requests;            // by id
    uint64_t request_count;         // ever made
};

void backups_begin(struct marathon *m)
{
    m->backups = arena_zalloc(m->arena, sizeof(*m->backups));
}

static void drop_requests(struct backups *all, int64_t asked_before)
{
    MAP_FOREACH (&all->requests, entry) {
        struct backup_request *request = entry->value;
        if (request->asked_at >= asked_before)
            continue;
        map_remove(&all->requests, request->id);
        arena_free(request->arena);
    }
}

static void forget_app(struct backups *all)
{
    mem_free(TAKE_PTR(all->app));
    arena_free(TAKE_PTR(all->arena));
    all->report = NULL;
}

void backups_free(struct marathon *m)
{
    forget_app(m->backups);
    drop_requests(m->backups, INT64_MAX);
    map_free(&m->backups->requests);
}

// ---- the package's app ----

static bool has_label(const struct app *app, const char *label)
{
    const Marathon__App *d = app != NULL && !app->is_removed ? app->current.definition : NULL;
    return d != NULL && definition_find_text(d->labels, d->n_labels, label) != NULL;
}

// Returns whether the package is installed. `candidate` becomes its app if it has none yet.
static bool find_app(struct marathon *m, const struct app *candidate)
{
    struct backups *all = m->backups;
    if (all->app != NULL && !has_label(app_find(m, all->app), PACKAGE_LABEL))
        forget_app(all);
    if (all->app == NULL && candidate != NULL && has_label(candidate, PACKAGE_LABEL)) {
        all->app = mem_strdup(candidate->id);
        all->heard_at = m->now.mono;
        all->overdue_at = m->now.mono + SILENCE_NS;
    }
    return all->app != NULL;
}

bool backups_are_installed(struct marathon *m)
{
    if (!find_app(m, NULL)) // a new leader may not have inspected the apps yet
        MAP_FOREACH (apps_all(m), entry)
            find_app(m, entry->value);
    return m->backups->app != NULL;
}

// Returns false after it has answered.
static bool require_package(struct rest_call *c)
{
    if (backups_are_installed(c->marathon))
        return true;
    marathon_answer_error(c->answer, 409,
                          "The package backup is not installed. An admin runs `mesos package "
                          "install backup`");
    return false;
}

bool backups_find_troubles(struct findings *f)
{
    struct marathon *m = f->marathon;
    struct backups *all = m->backups;
    for (const struct map_entry *entry = NULL; !find_app(m, entry != NULL ? entry->value : NULL);) {
        if (f->looks <= 0)
            return false;
        if ((entry = findings_next(f, apps_all(m))) == NULL)
            break;
    }
    f->has_backups = all->app != NULL;
    drop_requests(all, m->now.mono - LEFT_NS);
    if (all->app != NULL && m->now.mono > all->overdue_at)
        findings_raise(
            f, &(struct trouble){.kind = TROUBLE_REMOTE_BACKUP_OVERDUE, .subject = all->app});
    if (all->report == NULL)
        return true;
    JSON_TREE_FOREACH (json_tree_get(all->report, "problems"), one) {
        const char *volume = doc_filled(json_tree_text(one, "volume"));
        const struct node *node = volume != NULL ? volumes_find_node(m, volume) : NULL;
        findings_raise(f, &(struct trouble){.kind = volume != NULL ? TROUBLE_VOLUME_BACKUP_FAILED
                                                                   : TROUBLE_REMOTE_BACKUP_FAILED,
                                            .subject = volume != NULL ? volume : all->app,
                                            .user = doc_filled(json_tree_text(one, "user")),
                                            .values = {json_tree_text(one, "text")},
                                            .node = node != NULL ? node->name : NULL});
    }
    return true;
}

// ---- people's requests ----

static void show_request(struct rest_call *c, const struct backup_request *request, int status)
{
    struct json_writer w;
    answer_open(c->answer, status, &w);
    JSON_KEY_STRING(&w, "id", request->id);
    if (request->answer != NULL)
        DOC_KEY_TREE(&w, "result", request->answer);
    json_object_close(&w);
}

// Fills in a member's own account, or her project whose volume she saves. Only an admin's request
// can be without a `user`.
static bool check_request(struct rest_call *c, Marathon__BackupRequest *given)
{
    const struct backups *all = c->marathon->backups;
    const char *const words[] = {given->user, given->volume, given->snapshot, given->target};
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        if (words[i] != NULL && (words[i][0] == '\0' || strlen(words[i]) > WORD_SIZE_MAX)) {
            answer_invalid(c->answer, "A name or an id must have 1 to 256 bytes");
            return false;
        }
    }
    bool saves = text_is_equal_nocase(given->action, "save");
    if (saves && given->user == NULL && given->volume != NULL &&
        map_has(volumes_all(c->marathon), given->volume) &&
        asker_owns(c, volumes_find_user(c->marathon, given->volume)))
        given->user = TEXT(volumes_find_user(c->marathon, given->volume));
    if (given->user == NULL)
        given->user = TEXT(asker_member(c));
    if (c->request->rights != MARATHON_ADMIN && !asker_owns(c, given->user))
        return asker_refuse(c, "use the backups of another user");
    size_t open = 0;
    MAP_FOREACH (&all->requests, entry) {
        const struct backup_request *other = entry->value;
        open += other->answer == NULL && text_is_equal(other->given->user, given->user);
    }
    if (!require_package(c))
        return false;
    if (saves && given->user != NULL && !has_label(app_find(c->marathon, all->app), OWNER_LABEL)) {
        marathon_answer_error(c->answer, 409,
                              "The installed package backup is too old for an owner's backup. An "
                              "admin runs `mesos package update backup`");
        return false;
    }
    if (open >= OPEN_PER_USER_MAX)
        marathon_answer_error(c->answer, 429, "%zu requests of this user wait. Try again later",
                              open);
    return open < OPEN_PER_USER_MAX;
}

static void add_request(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    struct problems p = {.arena = c->arena};
    const struct json_tree *body = rest_body(c);
    Marathon__BackupRequest *given =
        body != NULL ? shape_read(&p, &shape_backup_request, body, NULL) : NULL;
    if (body == NULL || rest_refuse(c, &p) || !check_request(c, given))
        return;
    struct arena *arena = arena_new(0, 0);
    struct backup_request *request = arena_zalloc(arena, sizeof(*request));
    p = (struct problems){.arena = arena};
    *request = (struct backup_request){
        .arena = arena,
        .id = arena_printf(arena, "%lld-%llu", (long long)marathon_now_ms(m),
                           (unsigned long long)++m->backups->request_count),
        .given = shape_read(&p, &shape_backup_request, json_tree_copy(arena, body), NULL),
        .made_at = m->now.mono,
        .asked_at = m->now.mono};
    request->given->user = given->user != NULL ? arena_strdup(arena, given->user) : NULL;
    map_put(&m->backups->requests, request->id, request);
    show_request(c, request, 202);
}

static void poll_request(struct rest_call *c, const char *id)
{
    const struct marathon *m = c->marathon;
    struct backup_request *request = map_get(&m->backups->requests, id);
    if (request == NULL ||
        (c->request->rights != MARATHON_ADMIN && !asker_owns(c, request->given->user))) {
        marathon_answer_error(c->answer, 404, "There is no such request. The leader may be new");
    } else if (request->answer == NULL && m->now.mono - request->made_at > SILENCE_NS &&
               m->now.mono - m->backups->heard_at > SILENCE_NS) {
        marathon_answer_error(c->answer, 409,
                              "The task of the package backup does not answer. See `mesos status`");
    } else {
        request->asked_at = m->now.mono;
        show_request(c, request, 200);
    }
}

// ---- the task ----

static void take_report(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    struct backups *all = m->backups;
    const struct json_tree *report = rest_body(c);
    if (report == NULL)
        return;
    const char *app = json_tree_text(report, "app");
    if (!find_app(m, app_find(m, app)) || strcmp(app, all->app) != 0) {
        marathon_answer_error(c->answer, 409, "A cluster has one package backup, and this has %s",
                              all->app != NULL ? all->app : "none");
        return;
    }
    all->heard_at = m->now.mono;
    double due_s = json_tree_number(report, "overdueInSeconds");
    if (json_tree_has(report, "overdueInSeconds"))
        all->overdue_at =
            m->now.mono +
            (due_s > 0 ? (int64_t)(due_s < DUE_S_MAX ? due_s : DUE_S_MAX) : 0) * NS_PER_S;
    arena_free(all->arena);
    all->arena = arena_new(0, 0);
    all->report = json_tree_copy(all->arena, report);
    JSON_TREE_FOREACH (json_tree_get(report, "results"), one) {
        struct backup_request *request =
            one->key != NULL ? map_get(&all->requests, one->key) : NULL;
        if (request != NULL && request->answer == NULL)
            request->answer = json_tree_copy(request->arena, one);
    }
    c->answer->status = 204;
}

static void list_open_requests(struct rest_call *c)
{
    struct json_writer w;
    if (!require_package(c))
        return;
    rest_open_object(c, &w);
    if (rest_is_set(c, "report", false) && c->marathon->backups->report != NULL) // for a new task
        DOC_KEY_TREE(&w, "report", c->marathon->backups->report);
    MAP_FOREACH (&c->marathon->backups->requests, entry) {
        const struct backup_request *request = entry->value;
        if (request->answer != NULL)
            continue;
        json_key(&w, request->id);
        shape_put(&w, &shape_backup_request, request->given, SHAPE_SHOWN);
    }
    json_object_close(&w);
}

void rest_backups(struct rest_call *c)
{
    const char *id = c->request->path + strlen("/v2/backups");
    id += id[0] == '/';
    bool is_task = strcmp(id, "task") == 0;
    if (is_task && c->request->rights != MARATHON_ADMIN)
        asker_refuse(c, "act as the package backup");
    else if (is_task && rest_is(c, "POST"))
        take_report(c);
    else if (is_task && rest_is_get(c))
        list_open_requests(c);
    else if (id[0] == '\0' && rest_is(c, "POST"))
        add_request(c);
    else if (id[0] != '\0' && rest_is_get(c))
        poll_request(c, id);
    else
        rest_refuse_method(c, is_task ? "GET,HEAD,POST" : id[0] == '\0' ? "POST" : "GET,HEAD");
}
