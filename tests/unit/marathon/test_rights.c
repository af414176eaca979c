// SPDX-License-Identifier: Apache-2.0
//
// Each request of the core against admin, owner, another member and viewer. A path, verb or method
// without a row fails the test. Agents, tasks and strangers never reach the core:
// tests/system/access/test_service_ranks.py tries those.

#include <glob.h>

#include "base/fd.h"
#include "marathon/api/routes.h"
#include "member_stories.h"

// Each also lets in those before it.
enum who { ADMIN, OWNER, MEMBERS, PEOPLE };

static const char *const logins[] = {"zoe", "bob", "ann", "eve"};

#define APP "/v2/apps/bobs/web"
#define POD "{'id':'/new','containers':[{'name':'c','exec':{'command':{'shell':'x'}}}]}"
#define STACK                                                                                      \
    "{'message':'HUSH','apps':[{'id':'web','cmd':'HUSH','user':'bob','cpus':0.1,'labels':{'MESOS_" \
    "STACK':'stack'}}]}"
#define FORCE "?force=true"

// With other methods, such a path is the id of another stack.
#define OTHER_STACK(path)                                                                          \
    {"PUT", "/v2/stacks/stack/" path, .who = MEMBERS, "{}", 422},                                  \
        {"DELETE", "/v2/stacks/stack/" path, .who = MEMBERS, NULL, 404}
#define STACK_ACTION(verb, query)                                                                  \
    {"POST", "/v2/stacks/stack/" verb query, .who = OWNER},                                        \
        {"GET", "/v2/stacks/stack/" verb, .who = PEOPLE, NULL, 404}, OTHER_STACK(verb)

// A job with its schedule, below that path.
#define SCHEDULED(path)                                                                            \
    {"GET", path, .who = PEOPLE},                                                                  \
        {"POST", path, .who = MEMBERS, "{'id':'new','run':{'cmd':'x'}}"},                          \
        {"GET", path "/bobs", .who = PEOPLE},                                                      \
        {"PUT", path "/bobs", .who = OWNER, "{'run':{'cmd':'x','user':'bob'}}"},                   \
    {                                                                                              \
        "DELETE", path "/bobs?stopCurrentJobRuns=true", .who = OWNER                               \
    }

#define NEW_TIMED "{'name':'new','command':'x','schedule':'R//PT1H'}"
#define OLD_TIMED "{'name':'bobs','command':'x','runAsUser':'bob','schedule':'R//PT1H'}"
#define FOLLOWER "{'name':'new','command':'x','parents':['bobs']}"
#define CHRONOS(path)                                                                              \
    {"GET", path "/jobs", .who = PEOPLE}, {"GET", path "/jobs/search?name=bobs", .who = PEOPLE},   \
        {"GET", path "/jobs/summary", .who = PEOPLE}, {"GET", path "/graph/dot", .who = PEOPLE},   \
        {"GET", path "/graph/csv", .who = PEOPLE},                                                 \
        {"POST", path "/iso8601", .who = MEMBERS, NEW_TIMED},                                      \
        {"PUT", path "/iso8601", .who = OWNER, OLD_TIMED},                                         \
        {"POST", path "/dependency", .who = OWNER, FOLLOWER},                                      \
        {"PUT", path "/dependency", .who = OWNER, FOLLOWER},                                       \
        {"GET", path "/job/bobs", .who = PEOPLE}, {"PUT", path "/job/bobs", .who = OWNER},         \
        {"DELETE", path "/job/bobs", .who = OWNER},                                                \
        {"PUT", path "/job/success/bobs", .who = OWNER},                                           \
    {                                                                                              \
        "DELETE", path "/task/kill/bobs", .who = OWNER                                             \
    }

// `fill` replaces the words that begin with a dollar.
static const struct row {
    const char *method, *path;
    enum who who;
    const char *body;
    int status; // of those who get through, if it is an error
} rows[] = {
    {"GET", "/v2/apps", .who = PEOPLE},
    {"POST", "/v2/apps", .who = MEMBERS, "{'id':'/new','cmd':'x'}"},
    {"PUT", "/v2/apps" FORCE, .who = OWNER, "[{'id':'/bobs/web','instances':0}]"},
    {"PATCH", "/v2/apps" FORCE, .who = OWNER, "[{'id':'/bobs/web','instances':0}]"},
    {"GET", APP, .who = PEOPLE},
    {"PUT", APP FORCE, .who = OWNER, "{'instances':0}"},
    {"PATCH", APP FORCE, .who = OWNER, "{'instances':0}"},
    {"DELETE", APP FORCE, .who = OWNER},
    {"POST", APP "/restart" FORCE, .who = OWNER},
    {"GET", APP "/tasks", .who = PEOPLE},
    {"DELETE", APP "/tasks", .who = OWNER},
    {"DELETE", APP "/tasks/$TASK", .who = OWNER},
    {"GET", APP "/versions", .who = PEOPLE},
    {"GET", APP "/versions/$VERSION", .who = PEOPLE},

    {"GET", "/v2/images/bobs/web", .who = OWNER, NULL, 404},
    {"POST", "/v2/images/bobs/web", .who = OWNER, NULL, 422},
    {"POST", "/v2/schedules/bobs/web", .who = OWNER, NULL, 409},

    {"GET", "/v2/pods", .who = PEOPLE},
    {"POST", "/v2/pods", .who = ADMIN, POD},
    {"GET", "/v2/pods/pod", .who = PEOPLE},
    {"PUT", "/v2/pods/pod" FORCE, .who = ADMIN,
     "{'user':'ann','containers':[{'name':'c','exec':{'command':{'shell':'x'}}}]}"},
    {"DELETE", "/v2/pods/pod" FORCE, .who = ADMIN},
    {"GET", "/v2/pods/pod::status", .who = PEOPLE},
    {"GET", "/v2/pods/pod::versions", .who = PEOPLE},
    {"GET", "/v2/pods/pod::versions/$POD_VERSION", .who = PEOPLE},
    {"DELETE", "/v2/pods/pod::instances", .who = ADMIN, "['$INSTANCE']"},
    {"DELETE", "/v2/pods/pod::instances/$INSTANCE", .who = ADMIN},

    {"GET", "/v2/groups/bobs", .who = PEOPLE},
    {"POST", "/v2/groups/bobs", .who = OWNER, "{'id':'sub'}"},
    {"PUT", "/v2/groups/bobs" FORCE, .who = OWNER, "{'scaleBy':0}"},
    {"PATCH", "/v2/groups/bobs", .who = ADMIN, "{'enforceRole':false}"},
    {"DELETE", "/v2/groups/bobs" FORCE, .who = OWNER},
    {"GET", "/v2/groups/bobs/apps", .who = PEOPLE},
    {"GET", "/v2/groups/bobs/versions", .who = PEOPLE},
    {"GET", "/v2/groups/bobs/versions/$VERSION", .who = PEOPLE},

    {"GET", "/v2/stacks", .who = PEOPLE},
    {"GET", "/v2/stacks/stack", .who = PEOPLE},
    {"PUT", "/v2/stacks/stack", .who = OWNER, STACK},
    {"DELETE", "/v2/stacks/stack", .who = OWNER},
    STACK_ACTION("rollback", "?to=1"),
    STACK_ACTION("restart", FORCE),
    STACK_ACTION("stop", ""),
    STACK_ACTION("start", ""),
    {"GET", "/v2/stacks/stack/releases/1", .who = PEOPLE},
    {"GET", "/v2/stacks/stack/services/web", .who = OWNER},
    OTHER_STACK("releases/1"),
    OTHER_STACK("services/web"),

    {"GET", "/v2/tasks", .who = PEOPLE},
    {"POST", "/v2/tasks/delete", .who = OWNER, "{'ids':['$TASK']}"},
    {"GET", "/v2/queue", .who = PEOPLE},
    {"DELETE", "/v2/queue/waits/delay", .who = OWNER},
    {"GET", "/v1/stakes?agent=a0&agent=a1", .who = PEOPLE},
    {"GET", "/v2/ingress", .who = PEOPLE},
    {"DELETE", "/v2/ingress/a.test", .who = MEMBERS, NULL, 404},
    {"POST", "/v2/ingress/a.test/renew", .who = MEMBERS, NULL, 404},
    {"PUT", "/v2/ingress/b.test/owner/ann", .who = ADMIN, NULL, 204},
    {"GET", "/v2/rests", .who = PEOPLE},
    {"DELETE", "/v2/rests/a0", .who = ADMIN, NULL, 404},
    {"DELETE", "/v2/loss", .who = ADMIN, NULL, 404},
    {"GET", "/v2/deployments", .who = PEOPLE},
    {"DELETE", "/v2/deployments/$DEPLOYMENT", .who = OWNER},
    {"POST", "/v2/deployments/$DEPLOYMENT/continue", .who = OWNER, NULL, 409},
    {"GET", "/v2/drains/a0", .who = PEOPLE, NULL, 404},
    {"PUT", "/v2/drains/a0", .who = ADMIN},
    {"DELETE", "/v2/drains/a0", .who = ADMIN},
    // test_remote_backups.py has whose a backup is. Here the package is not installed.
    {"POST", "/v2/backups", .who = MEMBERS, "{'action':'list'}", 409},
    {"GET", "/v2/backups/bobs", .who = PEOPLE, NULL, 404},
    {"GET", "/v2/backups/task", .who = ADMIN, NULL, 409},
    {"POST", "/v2/backups/task", .who = ADMIN, "{}", 409},
    // test_named_volumes.c has whose a volume is.
    {"GET", "/v2/volumes", .who = PEOPLE},
    {"POST", "/v2/volumes", .who = MEMBERS, "{'name':'v'}", 422},
    {"GET", "/v2/volumes/v", .who = PEOPLE, NULL, 404},
    {"DELETE", "/v2/volumes/v", .who = MEMBERS, NULL, 404},
    {"POST", "/v2/volumes/v/resize", .who = MEMBERS, "{'size':1}", 404},
    {"POST", "/v2/volumes/v/move", .who = MEMBERS, "{'node':'a0'}", 404},
    {"DELETE", "/v2/volumes/v/move", .who = MEMBERS, NULL, 404},
    {"POST", "/v2/volumes/v/use", .who = MEMBERS, NULL, 404},
    {"POST", "/v2/volumes/v/replace", .who = MEMBERS, NULL, 404},
    {"GET", "/v2/eventSubscriptions", .who = ADMIN},
    {"POST", "/v2/eventSubscriptions?callbackUrl=http://b", .who = ADMIN},
    {"DELETE", "/v2/eventSubscriptions?callbackUrl=http://b", .who = ADMIN},

    SCHEDULED("/v1/jobs"),
    SCHEDULED("/v0/scheduled-jobs"),
    SCHEDULED("/v1/scheduled-jobs"),
    {"GET", "/v1/jobs/bobs/runs", .who = PEOPLE},
    {"POST", "/v1/jobs/bobs/runs", .who = OWNER},
    {"GET", "/v1/jobs/bobs/runs/$JOB_RUN", .who = PEOPLE},
    {"POST", "/v1/jobs/bobs/runs/$JOB_RUN/actions/stop", .who = OWNER},
    {"GET", "/v1/jobs/bobs/schedules", .who = PEOPLE},
    {"POST", "/v1/jobs/bobs/schedules", .who = OWNER, "{'id':'t','cron':'* * * * *'}", 409},
    {"GET", "/v1/jobs/bobs/schedules/s", .who = PEOPLE},
    {"PUT", "/v1/jobs/bobs/schedules/s", .who = OWNER, "{'cron':'* * * * *'}"},
    {"DELETE", "/v1/jobs/bobs/schedules/s", .who = OWNER},
    {"GET", "/v1/queue", .who = PEOPLE},
    {"GET", "/v1/queue/nodes", .who = PEOPLE},
    {"GET", "/v1/queue/shares", .who = PEOPLE},
    {"GET", "/v1/queue/users", .who = PEOPLE},
    {"GET", "/v1/queue/users/bob", .who = PEOPLE},
    {"PUT", "/v1/queue/users/bob", .who = ADMIN, "{'weight':9}"},
    {"DELETE", "/v1/queue/users/bob", .who = ADMIN, NULL, 404},
    {"GET", "/v1/queue/accounts", .who = PEOPLE},
    {"GET", "/v1/queue/accounts/lab", .who = PEOPLE, NULL, 404},
    {"PUT", "/v1/queue/accounts/lab", .who = ADMIN, "{'users':['bob']}"},
    {"DELETE", "/v1/queue/accounts/lab", .who = ADMIN, NULL, 404},
    {"GET", "/v1/queue/partitions", .who = PEOPLE},
    {"GET", "/v1/queue/partitions/p", .who = PEOPLE, NULL, 404},
    {"PUT", "/v1/queue/partitions/p", .who = ADMIN, "{'nodes':['a0']}"},
    {"DELETE", "/v1/queue/partitions/p", .who = ADMIN, NULL, 404},
    {"GET", "/v1/queue/reservations", .who = PEOPLE},
    {"GET", "/v1/queue/reservations/r", .who = PEOPLE, NULL, 404},
    {"PUT", "/v1/queue/reservations/r", .who = ADMIN, "{'end':1800000000000,'hosts':['a0']}"},
    {"DELETE", "/v1/queue/reservations/r", .who = ADMIN, NULL, 404},
    CHRONOS("/v1/scheduler"),
    CHRONOS("/scheduler"),

    {"GET", "/v1/runs?embed=elements,definition", .who = PEOPLE},
    {"POST", "/v1/runs", .who = MEMBERS, "{'run':{'cmd':'x'}}"},
    {"GET", "/v1/runs/1?embed=elements,definition,firstWaiting", .who = PEOPLE},
    {"GET", "/v1/runs/1?embed=summary,picture", .who = PEOPLE},
    {"GET", "/v1/runs/1/elements", .who = PEOPLE},
    {"POST", "/v1/runs/1/actions/cancel", .who = OWNER},
    {"POST", "/v1/runs/1/actions/hold", .who = OWNER},
    {"POST", "/v1/runs/1/actions/release", .who = OWNER},
    {"POST", "/v1/runs/1/actions/requeue", .who = OWNER},
    {"POST", "/v1/runs/1/actions/measure", .who = OWNER},
    {"POST", "/v1/runs/1/actions/update", .who = OWNER, "{'name':'other'}"},
    {"POST", "/v1/runs/1/actions/signal", .who = OWNER, "{'signal':'KILL'}"},
};

// ---- the scene ----

static struct {
    const char *name, *value;
} words[6];

static const char *find_deployment(struct world *w)
{
    JSON_TREE_FOREACH (world_get(w, "/v2/deployments"), one)
        if (text_is_equal(WIRE_GET(json_tree_get(one, "affectedApps")->first, text), "/bobs/web"))
            return json_tree_text(one, "id");
    return NULL;
}

static void open_scene(struct world *w, void **state)
{
    static const char *const names[] = {"$TASK",    "$VERSION",     "$DEPLOYMENT",
                                        "$JOB_RUN", "$POD_VERSION", "$INSTANCE"};
    open_cluster(w, state);
    add_others_work(w);
    as(w, "bob", "POST", "/v2/apps", "{'id':'/waits','cmd':'HUSH','cpus':100}", 201, "");
    as(w, "bob", "PUT", "/v2/stacks/stack", STACK, 200, "");
    world_pass(w, 1);
    const char *const values[] = {
        world_task(w, "/bobs/web", 0)->id,
        old_version,
        find_deployment(w),
        json_tree_text(world_get(w, "/v1/jobs/bobs/runs")->first, "id"),
        json_tree_text(world_get(w, "/v2/pods/pod"), "version"),
        json_tree_text(json_tree_get(world_get(w, "/v2/pods/pod::status"), "instances")->first,
                       "id"),
    };
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        assert_non_null(doc_filled(values[i]));
        words[i].name = names[i];
        words[i].value = arena_strdup(w->arena, values[i]);
    }
}

static const char *fill(struct world *w, const char *text)
{
    for (size_t i = 0; text != NULL && i < ARRAY_COUNT(words); i++) {
        const char *at = strstr(text, words[i].name);
        if (at != NULL)
            return FORMAT(w, "%.*s%s%s", (int)(at - text), text, words[i].value,
                          at + strlen(words[i].name));
    }
    return text != NULL ? text : "";
}

// ---- the table ----

static size_t faults;

static void complain(const char *what, const char *method, const char *path, const char *more)
{
    print_error("%s: %s %s %.300s\n", what, method, path, more);
    faults++;
}

static void try_row(struct world *w, const struct row *row, enum who who)
{
    w->login = logins[who];
    const char *path = fill(w, row->path);
    const char *body = requote(w, fill(w, row->body));
    int status = world_ask(w, row->method, path, body);
    const char *text = w->answer.body.size > 0 ? w->answer.body.data : "";
    int error = who > row->who ? 403 : row->status;
    if (error != 0 ? status != error : status >= 300)
        complain(FORMAT(w, "%s gets %d", w->login, status), row->method, row->path, text);
    if (who > OWNER && strstr(text, "HUSH") != NULL)
        complain(FORMAT(w, "%s sees a secret", w->login), row->method, row->path, text);
}

static void test_those_who_may_not_change_nothing(void **state)
{
    struct world w;
    faults = 0;
    open_scene(&w, state);
    const char *before = show_state(&w);
    for (const struct row *row = rows; row < rows + ARRAY_COUNT(rows); row++) {
        for (enum who who = ADMIN; who <= PEOPLE; who++)
            if (who > row->who || strcmp(row->method, "GET") == 0)
                try_row(&w, row, who);
        if (strcmp(show_state(&w), before) != 0 || w.call_count > 0)
            fail_msg("%s %s has changed something", row->method, row->path);
    }
    close_cluster(&w);
    assert_int_equal(faults, 0);
}

static void test_the_others_get_through(void **state)
{
    faults = 0;
    for (const struct row *row = rows; row < rows + ARRAY_COUNT(rows); row++) {
        for (enum who who = ADMIN; who <= row->who && strcmp(row->method, "GET") != 0; who++) {
            struct world w;
            open_scene(&w, state);
            try_row(&w, row, who);
            close_cluster(&w);
        }
    }
    assert_int_equal(faults, 0);
}

// ---- what the table lacks ----

// The status for an admin. *ret_allow gets the methods of a 405, or "".
static int probe(struct world *w, const char *method, const char *path, const char **ret_allow)
{
    const struct marathon_request request = {
        .method = method, .path = path, .client = "127.0.0.1", .rights = MARATHON_ADMIN};
    marathon_answer_free(&w->answer);
    marathon_request(w->core, &request, &w->answer, w->now);
    *ret_allow = w->answer.allow != NULL ? w->answer.allow : "";
    return w->answer.status;
}

static const char *path_of(struct world *w, const struct row *row)
{
    const char *path = fill(w, row->path);
    return arena_strndup(w->arena, path, strcspn(path, "?"));
}

static void test_no_method_lacks_a_row(void **state)
{
    static const char *const methods[] = {"GET", "POST", "PUT", "PATCH", "DELETE"};
    struct world w;
    struct map listed = {0};
    const char *allow;
    faults = 0;
    open_scene(&w, state);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        map_put(&listed, FORMAT(&w, "%s %s", rows[i].method, path_of(&w, &rows[i])), &w);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *path = path_of(&w, &rows[i]);
        for (size_t k = 0; k < ARRAY_COUNT(methods); k++)
            if (!map_has(&listed, FORMAT(&w, "%s %s", methods[k], path)) &&
                probe(&w, methods[k], path, &allow) != 405)
                complain("no row", methods[k], path, "");
    }
    map_free(&listed);
    close_cluster(&w);
    assert_int_equal(faults, 0);
}

// Adds the words of the texts in quotes that could be part of a path.
static void add_words(char *source, struct map *found)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_/ ";
    for (char *at = source; (at = strchr(at, '"')) != NULL;) {
        size_t size = strspn(++at, letters);
        if (at[size] != '"' || (at[0] != ' ' && memchr(at, ' ', size) != NULL))
            continue; // routes.c lists verbs between spaces
        char *rest = at;
        at += size;
        *at++ = '\0';
        for (char *word; (word = strsep(&rest, " ")) != NULL;) {
            word += word[0] == '/';
            if (text_ends_with(word, "/"))
                word[strlen(word) - 1] = '\0';
            if (word[0] != '\0')
                map_put(found, word, found);
        }
    }
}

// A handler cannot know a path without naming its words.
static void read_words(struct map *found)
{
    glob_t files;
    assert_int_equal(glob(CORE "/*.c", 0, NULL, &files), 0);
    assert_int_equal(glob(CORE "/*/*.c", GLOB_APPEND, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        AUTO_FREE char *source = NULL;
        size_t size;
        assert_int_equal(file_read(files.gl_pathv[i], 1 << 20, &source, &size, NULL), 0);
        if (strstr(source, "rest_refuse_method(c") != NULL ||
            strstr(source, "rest_refuse_path(") != NULL)
            add_words(source, found);
    }
    globfree(&files);
    for (const struct route *route = marathon_routes; route->path != NULL; route++) {
        AUTO_FREE char *texts =
            mem_printf("\"%s\", \"%s\"", route->path, route->verbs != NULL ? route->verbs : "");
        add_words(texts, found);
    }
}

// Whether a row of the path's route has that word as whole parts.
static bool has_row(const char *path, const char *word)
{
    const char *third = strpbrk(path + strlen("/v2/"), "/:");
    size_t route = third != NULL ? (size_t)(third - path) : strlen(path);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (strncmp(rows[i].path, path, route) != 0)
            continue;
        for (const char *at = rows[i].path + 1; (at = strstr(at, word)) != NULL; at++)
            if (strchr("/:", at[-1]) != NULL && strchr("/:?", at[strlen(word)]) != NULL)
                return true;
    }
    return false;
}

// Every path refuses the method TRACE, and names its own. A word means something behind `start` if
// those change with its first part. Returns how many do.
static size_t try_words(struct world *w, const char *start, const char *end, const struct map *all)
{
    char path[500], other[500];
    const char *usual, *allow;
    size_t count = 0;
    MAP_FOREACH (all, word) {
        text_format(path, sizeof(path), "%s%s%s", start, word->key, end);
        if (probe(w, "TRACE", path, &allow) != 405)
            continue;
        text_format(other, sizeof(other), "%smade-up%s%s", start,
                    word->key + strcspn(word->key, "/"), end);
        probe(w, "TRACE", other, &usual);
        if (strcmp(allow, usual) == 0)
            continue;
        count++;
        if (!has_row(path, word->key))
            complain("no row", allow, path, "");
    }
    return count;
}

static void test_no_path_lacks_a_row(void **state)
{
    struct world w;
    struct map all = {0}, starts = {0};
    size_t count = 0;
    faults = 0;
    open_scene(&w, state);
    read_words(&all);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *path = FORMAT(&w, "%s/", path_of(&w, &rows[i]));
        for (size_t at = 0; path[at] != '\0'; at++)
            if (path[at] == '/' || (path[at] == ':' && path[at - 1] == ':'))
                map_put(&starts, arena_strndup(w.arena, path, at + 1), &w);
    }
    MAP_FOREACH (&starts, start)
        count += try_words(&w, start->key, "", &all) + try_words(&w, start->key, "/bobs", &all);
    assert_true(count >= 50);
    map_free(&all);
    map_free(&starts);
    close_cluster(&w);
    assert_int_equal(faults, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_those_who_may_not_change_nothing),
        cmocka_unit_test(test_the_others_get_through),
        cmocka_unit_test(test_no_method_lacks_a_row),
        cmocka_unit_test(test_no_path_lacks_a_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
