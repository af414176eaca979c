// SPDX-License-Identifier: Apache-2.0
//
// Lets the tasks of a package find each other through this service (catalogue/service.sh).
//
// The *contact* is this service's URLs and the pin of its certificate. It is a label of the
// framework, and agents keep it in a file for the tasks (model/contact.h). So running tasks follow
// a new leader and a new certificate.
//
// The *token* is "GROUP:MAC". It opens the lists of tasks in that group, below /package, and
// nothing else. Its key is stored with the state, so every leader accepts it.
//
// An app that watches the labels with some prefix, as a load balancer does, gets
// "GROUP?PREFIX:MAC". That also opens the endpoints of all apps with such a label, and the types of
// events.

#include <openssl/hmac.h>
#include <string.h>

#include "auth/credentials.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition/id.h"
#include "marathond/internal.h"
#include "model/contact.h"
#include "net/tls.h"
#include "net/transport.h"
#include "wire/wire.h"

#define KEY_ENTRY "package_key"
#define GROUP_VARIABLE "MARATHON_APP_LABEL_MESOS_PACKAGE_GROUP"
#define WATCH_VARIABLE "MARATHON_APP_LABEL_MESOS_PACKAGE_WATCHES"

// ---- the token ----

static void put_hex(const unsigned char *bytes, size_t size, struct buf *out)
{
    for (size_t i = 0; i < size; i++)
        buf_printf(out, "%02x", bytes[i]);
}

bool packages_find_key(struct marathon_server *server, const struct marathon_item *items,
                       size_t count, struct marathon_item *ret_new)
{
    unsigned char bytes[32];
    for (size_t i = 0; i < count; i++) {
        if (strcmp(items[i].key, KEY_ENTRY) == 0 && items[i].size > 0) {
            buf_append(&server->package_key, items[i].value, items[i].size);
            return true;
        }
    }
    env_random(bytes, sizeof(bytes));
    put_hex(bytes, sizeof(bytes), &server->package_key);
    *ret_new =
        (struct marathon_item){KEY_ENTRY, server->package_key.data, server->package_key.size};
    return false;
}

static char *make_token(const struct marathon_server *server, const char *group,
                        struct arena *arena)
{
    unsigned char mac[TOKEN_MAC_SIZE];
    AUTO_BUF struct buf token = BUF_INIT;
    CHECK(HMAC(EVP_sha256(), server->package_key.data, (int)server->package_key.size,
               (const unsigned char *)group, strlen(group), mac, NULL) != NULL);
    buf_printf(&token, "%s:", group);
    put_hex(mac, sizeof(mac), &token);
    return arena_strdup(arena, token.data);
}

// Returns the group that the request's token opens, or NULL. A service without a login is open to
// all, so it also takes tokens of a state that was lost.
static const char *find_group(const struct marathon_server *server, struct http_request *r)
{
    const char *header = http_get_header(r, "Authorization");
    if (header == NULL || !text_starts_with(header, "Bearer /"))
        return NULL;
    const char *token = header + strlen("Bearer ");
    const char *group = arena_strndup(http_arena(r), token, strcspn(token, ":"));
    return !api_router_is_closed(server->router, API_REALM_READONLY) ||
                   credential_is_secret(make_token(server, group, http_arena(r)), token)
               ? group
               : NULL;
}

// ---- what a task is told ----

char *packages_contact(const struct marathon_server *server, struct arena *arena)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const char *scheme = server_scheme(server);
    unsigned port = marathon_server_port(server);
    buf_printf(&text, strchr(server->hostname, ':') != NULL ? "%s://[%s]:%u" : "%s://%s:%u", scheme,
               server->hostname, port);
    // Agents may not know the name. A loopback address counts only if we listen nowhere else.
    bool is_bound = strcmp(server->ip, server->flags->http_address) == 0;
    if (strcmp(server->ip, server->hostname) != 0 && strchr(server->ip, ':') == NULL &&
        (is_bound || !text_starts_with(server->ip, "127.")))
        buf_printf(&text, " %s://%s:%u", scheme, server->ip, port);
    if (strcmp(scheme, "https") == 0) {
        buf_putc(&text, ' ');
        tls_put_pin(&text);
    }
    return arena_strdup(arena, text.data);
}

// A zk:// URL outlasts the leading master. But it may hold a password, or mean another ZooKeeper on
// each machine. A list of the masters outlasts the leader too.
static const char *find_master(const struct marathon_server *server, struct arena *arena)
{
    AUTO_BUF struct buf list = BUF_INIT;
    if (server->scheduler != NULL)
        scheduler_put_masters(server->scheduler, &list);
    if (list.size > 0)
        return arena_strdup(arena, list.data);
    const char *url = server->flags->master;
    return text_starts_with(url, "zk://") && strchr(url, '@') == NULL &&
                   strstr(url, "localhost") == NULL && strstr(url, "127.0.") == NULL
               ? url
               : server->master_name;
}

static Mesos__V1__Environment__Variable *add_variable(Mesos__V1__Environment *environment,
                                                      const char *name, const char *value,
                                                      struct arena *arena)
{
    Mesos__V1__Environment__Variable *variable =
        WIRE_NEW(arena, Mesos__V1__Environment__Variable, mesos__v1__environment__variable);
    variable->name = arena_strdup(arena, name);
    variable->value = arena_strdup(arena, value);
    environment->variables[environment->n_variables++] = variable;
    return variable;
}

void packages_add_variables(void *ctx, Mesos__V1__Environment *environment, struct arena *arena)
{
    const struct marathon_server *server = ctx;
    const char *group = NULL, *prefix = NULL;
    for (size_t i = 0; i < environment->n_variables; i++) {
        if (strcmp(environment->variables[i]->name, GROUP_VARIABLE) == 0)
            group = environment->variables[i]->value;
        if (strcmp(environment->variables[i]->name, WATCH_VARIABLE) == 0)
            prefix = environment->variables[i]->value;
    }
    if (group == NULL)
        return;
    if (prefix != NULL)
        group = arena_printf(arena, "%s?%s", group, prefix);
    Mesos__V1__Environment__Variable **all =
        arena_calloc(arena, environment->n_variables + 3, sizeof(*all));
    memcpy(all, environment->variables, environment->n_variables * sizeof(*all));
    environment->variables = all;
    add_variable(environment, CONTACT_FRAMEWORK, packages_contact(server, arena), arena);
    add_variable(environment, "MARATHON_MESOS_MASTER", find_master(server, arena), arena);
    // As a secret, the token is left out wherever masters and agents show a task.
    Mesos__V1__Environment__Variable *token =
        add_variable(environment, "MARATHON_PACKAGE_TOKEN", NULL, arena);
    char *text = make_token(server, group, arena);
    token->has_type = true;
    token->type = MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__SECRET;
    token->secret = WIRE_NEW(arena, Mesos__V1__Secret, mesos__v1__secret);
    token->secret->has_type = true;
    token->secret->type = MESOS__V1__SECRET__TYPE__VALUE;
    token->secret->value = WIRE_NEW(arena, Mesos__V1__Secret__Value, mesos__v1__secret__value);
    token->secret->value->data = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
}

// ---- /package ----

// Keeps the lines of /v2/tasks that are about the group's apps.
static void keep_lines(struct buf *text, const char *group, struct arena *arena)
{
    const char *prefix = arena_printf(arena, "%s_", id_join(arena, group, '_'));
    char *all = arena_strndup(arena, text->size > 0 ? text->data : "", text->size);
    buf_clear(text);
    for (char *rest = NULL, *line = strtok_r(all, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest))
        if (text_starts_with(line, prefix))
            buf_printf(text, "%s\n", line);
}

void packages_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    struct arena *arena = http_arena(r);
    const char *path = http_own_path(r) + strlen("/package");
    bool is_stream = strcmp(path, "/v2/events") == 0;
    if (is_stream && !server->leads) {
        events_subscribe_bare(server, r); // redirects, because a stream cannot be forwarded
        return;
    }
    if (!http_is_ready(server, r))
        return;
    const char *group = find_group(server, r);
    if (group == NULL) {
        http_respond_error(server, r, 403, "This needs the token of a package's task");
        return;
    }
    const char *mark = strchr(group, '?');
    group = arena_strndup(arena, group, strcspn(group, "?"));
    if (mark != NULL && is_stream) {
        events_subscribe_bare(server, r);
        return;
    }
    bool is_all = strcmp(path, "/v2/tasks") == 0;
    bool is_watching = mark != NULL && strcmp(path, "/v2/endpoints") == 0;
    if (!is_all && !is_watching &&
        (!text_starts_with(path, arena_printf(arena, "/v2/apps%s/", group)) ||
         !text_ends_with(path, "/tasks") || strstr(path, "/.") != NULL)) {
        http_respond_error(server, r, 403, "A package's token opens only its own lists of tasks");
        return;
    }
    if (transport_queued_by_all() > server->flags->max_answers_size) {
        http_refuse_more(server, r);
        return;
    }
    struct marathon_request request = {.method = "GET",
                                       .path = path,
                                       .client = "",
                                       .rights = MARATHON_ADMIN,
                                       .wants_text = is_all};
    struct held_answer *held = mem_zalloc(sizeof(*held));
    held->request = r;
    if (is_watching)
        marathon_show_endpoints(server->core, mark + 1, &held->answer);
    else
        marathon_request(server->core, &request, &held->answer, env_now(server->env));
    if (is_all)
        keep_lines(&held->answer.body, group, arena);
    http_send_answer(server, held);
}
