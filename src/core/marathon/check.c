// SPDX-License-Identifier: Apache-2.0

#include "marathon/check.h"

#include <string.h>

#include "base/mem.h"
#include "marathon/definition_fields.h"

#define TYPE(NAME) MESOS__V1__CHECK_INFO__TYPE__##NAME
// Messages have no constant texts, but nobody changes these.
#define TEXT(text) ((char *)(uintptr_t)(text))

static const char *const schemes[] = {"HTTP", NULL};

static const struct field http_fields[] = {
    {.name = "path", .kind = FIELD_TEXT},
    {.name = "port", .kind = FIELD_INTEGER, .most = PORT_MAX},
    {.name = "portIndex", .kind = FIELD_INTEGER, .most = PORT_MAX},
    {.name = "scheme", .kind = FIELD_TEXT, .fallback = "HTTP", .words = schemes},
    {0},
};

static const struct field tcp_fields[] = {
    {.name = "port", .kind = FIELD_INTEGER, .most = PORT_MAX},
    {.name = "portIndex", .kind = FIELD_INTEGER, .most = PORT_MAX},
    {0},
};

static const struct field command_fields[] = {
    {.name = "argv", .kind = FIELD_TEXTS},
    {.name = "shell", .kind = FIELD_TEXT},
    {0},
};

static const struct field exec_fields[] = {
    {.name = "command", .kind = FIELD_OBJECT, .is_required = true, .fields = command_fields},
    {0},
};

const struct field task_check_fields[] = {
    {.name = "delaySeconds", .kind = FIELD_INTEGER, .fallback = "15", .most = SECONDS_MAX},
    {.name = "exec", .kind = FIELD_OBJECT, .fields = exec_fields},
    {.name = "http", .kind = FIELD_OBJECT, .fields = http_fields},
    {.name = "intervalSeconds",
     .kind = FIELD_INTEGER,
     .fallback = "60",
     .least = 1,
     .most = SECONDS_MAX},
    {.name = "tcp", .kind = FIELD_OBJECT, .fields = tcp_fields},
    {.name = "timeoutSeconds",
     .kind = FIELD_INTEGER,
     .fallback = "20",
     .least = 1,
     .most = SECONDS_MAX},
    {0},
};

void task_check_verify(struct problems *p, struct json_tree *app, const struct place *at)
{
    const struct json_tree *check = json_tree_get(app, "check");
    const struct json_tree *command = json_tree_get(json_tree_get(check, "exec"), "command");
    struct place place = {.parent = at, .name = "check"};
    const char *member;
    const struct json_tree *ports = definition_ports(app, &member);
    static const char *const kinds[] = {"http", "tcp"};
    if (check->type == JSON_TREE_NULL)
        return;
    if (json_tree_has(check, "http") + json_tree_has(check, "tcp") + json_tree_has(check, "exec") !=
        1)
        problem_add(p, &place, "must have one of 'http', 'tcp' and 'exec'");
    if (json_tree_has(check, "exec") &&
        json_tree_has(command, "shell") == json_tree_has(command, "argv"))
        problem_add_member(p, &place, "exec", "must have one of 'shell' and 'argv' in 'command'");
    if (strcmp(json_tree_text(json_tree_get(app, "container"), "type"), "DOCKER") == 0)
        problem_add(p, &place, "is not for containers of type DOCKER");
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        const struct json_tree *one = json_tree_get(check, kinds[i]);
        if (one->type != JSON_TREE_NULL && !json_tree_has(one, "port") &&
            json_tree_integer(one, "portIndex") >= (int64_t)(ports != NULL ? ports->count : 0))
            problem_add_member(p, &place, kinds[i],
                               "must have a 'port', or the 'portIndex' of one");
    }
}

// Seen from inside the container.
static uint32_t find_port(const struct instance *i, const struct json_tree *from)
{
    const struct spec *spec = &i->app->spec;
    size_t index = (size_t)json_tree_integer(from, "portIndex");
    if (json_tree_has(from, "port") || index >= i->port_count)
        return (uint32_t)json_tree_integer(from, "port");
    bool is_inner = spec->mode != NETWORK_HOST && spec->ports[index].container_port > 0;
    return (uint32_t)(is_inner ? spec->ports[index].container_port : i->ports[index]);
}

Mesos__V1__CheckInfo *task_check_make(const struct instance *i, struct arena *arena)
{
    const struct json_tree *from = json_tree_get(i->app->definition, "check");
    const struct json_tree *http = json_tree_get(from, "http"), *tcp = json_tree_get(from, "tcp");
    if (from->type == JSON_TREE_NULL)
        return NULL;
    Mesos__V1__CheckInfo *check = WIRE_NEW(arena, Mesos__V1__CheckInfo, mesos__v1__check_info);
    check->has_type = true;
    check->has_delay_seconds = check->has_interval_seconds = check->has_timeout_seconds = true;
    check->delay_seconds = json_tree_number(from, "delaySeconds");
    check->interval_seconds = json_tree_number(from, "intervalSeconds");
    check->timeout_seconds = json_tree_number(from, "timeoutSeconds");
    if (http->type != JSON_TREE_NULL) {
        const char *path = json_tree_text(http, "path");
        check->type = TYPE(HTTP);
        check->http = WIRE_NEW(arena, Mesos__V1__CheckInfo__Http, mesos__v1__check_info__http);
        check->http->port = find_port(i, http);
        check->http->path = TEXT(path[0] != '\0' ? path : "/");
    } else if (tcp->type != JSON_TREE_NULL) {
        check->type = TYPE(TCP);
        check->tcp = WIRE_NEW(arena, Mesos__V1__CheckInfo__Tcp, mesos__v1__check_info__tcp);
        check->tcp->port = find_port(i, tcp);
    } else {
        check->type = TYPE(COMMAND);
        check->command =
            WIRE_NEW(arena, Mesos__V1__CheckInfo__Command, mesos__v1__check_info__command);
        check->command->command =
            task_command(json_tree_get(json_tree_get(from, "exec"), "command"), arena);
    }
    return check;
}

void task_check_take(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const Mesos__V1__CheckStatusInfo *check = status->check_status;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (check == NULL)
        return;
    json_begin(&w, &text);
    json_object_open(&w);
    if (check->http != NULL && check->http->has_status_code) {
        JSON_KEY(&w, "http");
        json_object_open(&w);
        JSON_KEY_I64(&w, "statusCode", check->http->status_code);
        json_object_close(&w);
    } else if (check->tcp != NULL && check->tcp->has_succeeded) {
        JSON_KEY(&w, "tcp");
        json_object_open(&w);
        JSON_KEY_BOOL(&w, "succeeded", check->tcp->succeeded);
        json_object_close(&w);
    } else if (check->command != NULL && check->command->has_exit_code) {
        JSON_KEY(&w, "command");
        json_object_open(&w);
        JSON_KEY_I64(&w, "exitCode", check->command->exit_code);
        json_object_close(&w);
    } else {
        return; // no answer yet
    }
    json_object_close(&w);
    mem_free(i->check_result);
    i->check_result = buf_take(&text);
}

void task_check_show(const struct instance *i, struct json_writer *w)
{
    if (i->check_result == NULL)
        return;
    JSON_KEY(w, "checkResult");
    json_raw(w, i->check_result, strlen(i->check_result));
}
