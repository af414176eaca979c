// SPDX-License-Identifier: Apache-2.0
//
// Looks for the framework that this service had before its state was lost. A label on the framework
// says where its state is kept. A service without instances asks the master for a disconnected
// framework with its own name and label. It keeps asking for a while, because a new master learns
// of frameworks only as their agents return. It goes on while one with tasks is not taken over.
//
// If there is one, the service tears down the framework that it has just subscribed. The master
// then refuses that id, and framework.c subscribes with the predecessor's.
//
// The log names a framework that may be the predecessor but is not taken over. It also says why
// --take_over_framework has no effect. That never stops a start, because the flag may stay in /etc.

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/adopt.h"
#include "marathon/principal.h"
#include "marathond/internal.h"
#include "model/framework.h"
#include "net/http_ask.h"
#include "proto/master.pb-c.h"
#include "replica/member/member.h"
#include "wire/wire.h"

#define SEARCH_NS (600 * NS_PER_S)
#define PAUSE_MAX_NS (10 * NS_PER_S)
#define PATIENCE_NS (10 * NS_PER_S) // the timeout of one request

enum { ANSWER_SIZE_MAX = 64 * 1024 * 1024 };

struct search {
    struct marathon_server *server;
    struct http_client *client;
    struct timer timer; // for the next request, or the timeout of this one
    int64_t end;        // monotonic
    int64_t pause_ns;
    struct http_answer answer;
    struct map warned;    // ids of the frameworks that were logged; "" for a failed request
    const char *obstacle; // to --take_over_framework, as last logged; NULL: none
    char *stranded;       // one with tasks that is not taken over, by the last answer; NULL: none
    char *found;          // the predecessor's id; NULL: none yet
};

// ---- the label ----

char *predecessor_name_state(const struct marathon_server *server, struct arena *arena)
{
    const struct marathon_flags *flags = server->flags;
    const struct member *member = replica_member(server->replica);
    if (!replica_is_shared(server->replica))
        return arena_printf(arena, "%s:%s", server->hostname, flags->work_dir);
    char *url = arena_strdup(arena, member != NULL ? member_first_list(member) : flags->zk);
    flags_hide_password(url);
    // The same loopback address means another place on each machine.
    bool is_local = strstr(url, "localhost") != NULL || strstr(url, "127.0.") != NULL;
    return is_local ? arena_printf(arena, "%s:%s", server->hostname, url) : url;
}

static bool is_predecessor(const struct marathon_server *server,
                           const Mesos__V1__FrameworkInfo *info, struct arena *arena)
{
    if (server->flags->take_over_framework != NULL)
        return strcmp(info->id->value, server->flags->take_over_framework) == 0;
    for (size_t i = 0; info->labels != NULL && i < info->labels->n_labels; i++)
        if (strcmp(info->labels->labels[i]->key, FRAMEWORK_SERVICE_LABEL) == 0)
            return text_is_equal(info->labels->labels[i]->value,
                                 predecessor_name_state(server, arena));
    return false;
}

// ---- obstacles to a takeover ----

static const char has_instances[] =
    "this service has started instances of its own. To take that framework over, save the "
    "definitions, delete all apps and pods, end all jobs, and restart. That destroys the volumes "
    "that this service has made. Otherwise remove the flag";
static const char is_unlisted[] =
    "the master does not list that framework. Compare the whole id with 'mesos framework list'. A "
    "new master lists it once an agent with its tasks is back, and this service looks for ten "
    "minutes";

// Returns the id that --take_over_framework names, or NULL if there is nothing to take over.
static const char *find_wanted(const struct marathon_server *server)
{
    const char *id = server->flags->take_over_framework;
    return text_is_equal(id, marathon_framework_id(server->core)) ? NULL : id;
}

static void log_obstacle(const char *id, const char *obstacle)
{
    log_warning("--take_over_framework=%s has no effect: %s", id, obstacle);
}

// Returns why that framework cannot be taken over, or NULL if it can.
static const char *find_obstacle(const struct marathon_server *server,
                                 const Mesos__V1__Master__Response__GetFrameworks__Framework *one)
{
    if (one->connected)
        return "that framework is connected. Stop its service first";
    if (strcmp(one->framework_info->name, server->flags->framework_name) != 0)
        return "that framework has another name. Restart with that as --framework_name";
    if (!text_is_equal(one->framework_info->principal, marathon_principal(server->core)))
        return "that framework has another principal. Restart with the "
               "--mesos_authentication_principal that it had";
    // A takeover restarts this service's own tasks. Only tasks that run twice justify that.
    if (one->n_allocated_resources == 0 && marathon_count(server->core).launched > 0)
        return has_instances;
    return NULL;
}

// ---- the master's answer ----

static void warn_of_framework(struct search *s,
                              const Mesos__V1__Master__Response__GetFrameworks__Framework *one)
{
    const char *id = one->framework_info->id->value;
    if (s->stranded == NULL)
        marathon_note_predecessor(s->server->core, id, one->n_allocated_resources > 0);
    if (s->stranded == NULL && one->n_allocated_resources > 0)
        s->stranded = mem_strdup(id);
    if (map_put(&s->warned, id, s) != NULL)
        return;
    log_warning("Framework %s is also called '%s' and %s, but has no service. If its state was "
                "lost, restart with --take_over_framework=%s before you define apps; otherwise "
                "they would %sget new, empty volumes",
                id, one->framework_info->name,
                one->n_allocated_resources > 0 ? "has tasks" : "may have volumes", id,
                one->n_allocated_resources > 0 ? "run twice, and " : "");
}

static void look_at(struct search *s, const Mesos__V1__Master__Response__GetFrameworks *list,
                    struct arena *arena)
{
    const struct marathon_server *server = s->server;
    const char *wanted = find_wanted(server), *wanted_obstacle = is_unlisted;
    const Mesos__V1__Master__Response__GetFrameworks__Framework **others =
        arena_calloc(arena, list->n_frameworks + 1, sizeof(void *));
    size_t count = 0;
    marathon_note_predecessor(server->core, NULL, false);
    mem_free(TAKE_PTR(s->stranded));
    for (size_t i = 0; i < list->n_frameworks; i++) {
        const Mesos__V1__Master__Response__GetFrameworks__Framework *one = list->frameworks[i];
        const Mesos__V1__FrameworkInfo *info = one->framework_info;
        if (info->id == NULL || strcmp(info->id->value, marathon_framework_id(server->core)) == 0)
            continue;
        const char *obstacle = find_obstacle(server, one);
        if (obstacle == NULL && is_predecessor(server, info, arena)) {
            s->found = mem_strdup(info->id->value);
            return;
        }
        if (text_is_equal(info->id->value, wanted))
            wanted_obstacle = obstacle;
        if (obstacle == NULL || obstacle == has_instances)
            others[count++] = one;
    }
    for (size_t i = 0; i < count; i++)
        warn_of_framework(s, others[i]);
    if (wanted != NULL && wanted_obstacle != s->obstacle)
        log_obstacle(wanted, wanted_obstacle);
    s->obstacle = wanted_obstacle;
}

static int read_answer(struct search *s, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    if (s->answer.status != 200)
        return error_set(err, -EPROTO, "GET_FRAMEWORKS has the status %d", s->answer.status);
    if (s->answer.body.overflow)
        return error_set(err, -EMSGSIZE, "its answer is too long");
    int r = wire_decode(&mesos__v1__master__response__descriptor, arena, s->answer.body.data,
                        s->answer.body.size, &message, err);
    if (r < 0)
        return r;
    const Mesos__V1__Master__Response *response = (const void *)message;
    if (response->get_frameworks != NULL)
        look_at(s, response->get_frameworks, arena);
    return 0;
}

static void tear_down(struct search *s)
{
    Mesos__V1__Scheduler__Call call = MESOS__V1__SCHEDULER__CALL__INIT;
    call.has_type = true;
    call.type = MESOS__V1__SCHEDULER__CALL__TYPE__TEARDOWN;
    if (s->server->scheduler != NULL)
        scheduler_send(s->server->scheduler, &call, NULL);
}

// `why` is NULL on success.
static void finish(struct search *s, const char *why)
{
    struct marathon_server *server = s->server;
    s->client = http_client_free(s->client);
    env_timer_cancel(server->env, &s->timer);
    buf_free(&s->answer.body);
    if (why != NULL && map_put(&s->warned, "", s) == NULL)
        log_warning("Cannot ask the master whether tasks of an earlier state still run: %s", why);
    marathon_hold_launches(server->core, s->found != NULL);
    server_touch(server);
    if (s->stranded != NULL)
        s->end = env_now(server->env).mono + SEARCH_NS;
    if (s->found != NULL) {
        tear_down(s);
    } else if (env_now(server->env).mono >= s->end) {
        predecessor_free(server);
    } else {
        env_timer_set(server->env, &s->timer, s->pause_ns);
        s->pause_ns = 2 * s->pause_ns < PAUSE_MAX_NS ? 2 * s->pause_ns : PAUSE_MAX_NS;
    }
}

// ---- requests ----

static void on_end(void *ctx, const struct error *err)
{
    struct error own = {0};
    if (err != NULL)
        own = *err;
    finish(ctx, err != NULL || read_answer(ctx, &own) < 0 ? own.text : NULL);
}

static void ask(struct search *s)
{
    static const char body[] = "{\"type\":\"GET_FRAMEWORKS\"}";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct marathon_server *server = s->server;
    struct address master;
    if (server->scheduler == NULL || !scheduler_master(server->scheduler, &master))
        return; // the next subscription asks again
    const char *login = sandbox_login(server, arena);
    const struct http_header headers[] = {{"Accept", CONTENT_PROTOBUF_NAME},
                                          {"Content-Type", CONTENT_JSON_NAME},
                                          {"Connection", "close"},
                                          {"Authorization", login}};
    struct http_call_options options = {
        .method = "POST",
        .target = "/api/v1",
        .headers = headers,
        .header_count = ARRAY_COUNT(headers) - (login == NULL),
        .body = body,
        .body_size = strlen(body),
        .timeout_ns = PATIENCE_NS,
    };
    buf_init(&s->answer.body, ANSWER_SIZE_MAX);
    s->client = http_client_new(server->env, master.host, master.port);
    env_timer_set(server->env, &s->timer, PATIENCE_NS);
    http_client_ask(s->client, &options, &s->answer, on_end, s);
}

static void on_timer(struct timer *timer, struct instant)
{
    struct search *s = CONTAINER_OF(timer, struct search, timer);
    if (s->client != NULL)
        finish(s, "it does not answer in time");
    else
        ask(s);
}

// ---- life cycle ----

void predecessor_begin(struct marathon_server *server)
{
    if (marathon_count(server->core).instances > 0 &&
        marathon_framework_id(server->core)[0] != '\0') {
        const char *wanted = find_wanted(server);
        if (wanted != NULL)
            log_obstacle(wanted, has_instances);
        return;
    }
    server->search = mem_zalloc(sizeof(*server->search));
    server->search->server = server;
    server->search->timer.run = on_timer;
}

void predecessor_ask(struct marathon_server *server)
{
    struct search *s = server->search;
    if (s == NULL)
        return;
    s->client = http_client_free(s->client);
    buf_free(&s->answer.body);
    mem_free(TAKE_PTR(s->found)); // the teardown was lost
    if (s->end == 0)
        s->end = env_now(server->env).mono + SEARCH_NS;
    s->pause_ns = NS_PER_S / 2;
    marathon_hold_launches(server->core, true);
    ask(s);
}

void predecessor_repeat_teardown(struct marathon_server *server)
{
    if (server->search != NULL && server->search->found != NULL)
        tear_down(server->search);
}

const char *predecessor_find_stranded(const struct marathon_server *server)
{
    return server->search != NULL ? server->search->stranded : NULL;
}

bool predecessor_take_over(struct marathon_server *server)
{
    const char *id = server->search != NULL ? server->search->found : NULL;
    if (id == NULL)
        return false;
    log_warning("The state of framework %s was lost. This service takes the framework over and "
                "leaves its tasks running: restore the apps from a backup",
                id);
    marathon_take_over(server->core, id, env_now(server->env));
    marathon_note_loss(server->core);
    marathon_hold_launches(server->core, false);
    predecessor_free(server);
    return true;
}

void predecessor_free(struct marathon_server *server)
{
    struct search *s = TAKE_PTR(server->search);
    if (s == NULL)
        return;
    env_timer_cancel(server->env, &s->timer);
    http_client_free(s->client);
    buf_free(&s->answer.body);
    map_free(&s->warned);
    mem_free(s->stranded);
    mem_free(s->found);
    mem_free(s);
}
