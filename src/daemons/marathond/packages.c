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
// events. A task of the ingress gets "GROUP?PREFIX?TASK:MAC", which opens keys while it runs.

#include <openssl/hmac.h>
#include <string.h>

#include "auth/credentials.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "marathon/definition/id.h"
#include "marathon/ingress/ingress.h"
#include "marathond/internal.h"
#include "model/contact.h"
#include "net/tls.h"
#include "net/transport.h"
#include "wire/wire.h"

#define KEY_ENTRY "package_key"
#define GROUP_VARIABLE "MARATHON_APP_LABEL_MESOS_PACKAGE_GROUP"
#define WATCH_VARIABLE "MARATHON_APP_LABEL_MESOS_PACKAGE_WATCHES"
#define INGRESS_VARIABLE "MARATHON_APP_LABEL_MESOS_PACKAGE_INGRESS"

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

// What a token opens. Each part may be NULL.
struct scope {
    const char *group, *prefix, *task_id;
};

// A service without a login is open to all, so it also takes tokens of a state that was lost. Such
// a token has the task "", and so gets no keys.
static struct scope find_scope(const struct marathon_server *server, struct http_request *r)
{
    struct scope scope = {0};
    const char *header = http_get_header(r, "Authorization");
    if (header == NULL || !text_starts_with(header, "Bearer /"))
        return scope;
    const char *token = header + strlen("Bearer ");
    char *parts = arena_strndup(http_arena(r), token, strcspn(token, ":"));
    bool is_signed = credential_is_secret(make_token(server, parts, http_arena(r)), token);
    if (!is_signed && api_router_is_closed(server->router, API_REALM_READONLY))
        return scope;
    scope.group = strsep(&parts, "?");
    scope.prefix = strsep(&parts, "?");
    scope.task_id = is_signed || parts == NULL ? parts : "";
    return scope;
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
    const char *group = NULL, *prefix = NULL, *task_id = "";
    bool is_ingress = false;
    for (size_t i = 0; i < environment->n_variables; i++) {
        if (strcmp(environment->variables[i]->name, GROUP_VARIABLE) == 0)
            group = environment->variables[i]->value;
        if (strcmp(environment->variables[i]->name, WATCH_VARIABLE) == 0)
            prefix = environment->variables[i]->value;
        if (strcmp(environment->variables[i]->name, "MESOS_TASK_ID") == 0)
            task_id = environment->variables[i]->value;
        if (strcmp(environment->variables[i]->name, INGRESS_VARIABLE) == 0)
            is_ingress = doc_filled(environment->variables[i]->value) != NULL;
    }
    if (group == NULL)
        return;
    if (prefix != NULL)
        group = arena_printf(arena, "%s?%s", group, prefix);
    if (prefix != NULL && is_ingress)
        group = arena_printf(arena, "%s?%s", group, task_id);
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

static void serve_list(struct marathon_server *server, struct http_request *r, const char *path,
                       struct scope scope)
{
    struct arena *arena = http_arena(r);
    bool is_all = strcmp(path, "/v2/tasks") == 0;
    bool is_watching = scope.prefix != NULL && strcmp(path, "/v2/endpoints") == 0;
    if (!is_all && !is_watching &&
        (!text_starts_with(path, arena_printf(arena, "/v2/apps%s/", scope.group)) ||
         !text_ends_with(path, "/tasks") || strstr(path, "/.") != NULL)) {
        http_respond_error(server, r, 403, "A package's token opens only its own lists of tasks");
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
        marathon_show_endpoints(server->core, scope.prefix, &held->answer);
    else
        marathon_request(server->core, &request, &held->answer, env_now(server->env));
    if (is_all)
        keep_lines(&held->answer.body, scope.group, arena);
    http_send_answer(server, held);
}

// The response does not wait for the write. If that is lost, a certificate is ordered again.
static void serve_report(struct marathon_server *server, struct http_request *r, struct scope scope)
{
    size_t size;
    const char *body = http_body(r, &size);
    struct json_tree *report;
    if (size == 0 || json_tree_read(http_arena(r), body, size, &report, NULL) < 0) {
        http_respond_error(server, r, 400, "The report is no JSON");
        return;
    }
    struct held_answer *held = mem_zalloc(sizeof(*held));
    held->request = r;
    ingress_exchange(server->core, scope.task_id, scope.prefix, report, &held->answer,
                     env_now(server->env));
    http_send_answer(server, held);
    server_touch(server);
}

static void serve_secret(struct marathon_server *server, struct http_request *r, struct scope scope)
{
    const char *owner = http_query(r, "owner"), *name = http_query(r, "name");
    AUTO_BUF struct buf target = BUF_INIT;
    struct address master;
    if (owner == NULL || name == NULL ||
        !ingress_may_read_secret(server->core, scope.task_id, owner, name)) {
        http_respond_error(server, r, 403, "The ingress reads only the certificates of routes");
        return;
    }
    if (server->scheduler == NULL || !scheduler_master(server->scheduler, &master)) {
        http_respond_error(server, r, 503, "This service is not connected to a master");
        return;
    }
    buf_puts(&target, "/meseta/secrets/value?owner=");
    text_percent_encode(&target, owner);
    buf_puts(&target, "&name=");
    text_percent_encode(&target, name);
    relay_request(&server->relays, r,
                  &(struct relay_order){.host = arena_strdup(http_arena(r), master.host),
                                        .port = master.port,
                                        .name = "The master",
                                        .target = arena_strdup(http_arena(r), target.data),
                                        .is_own = true});
}

void packages_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    const char *path = http_own_path(r) + strlen("/package");
    bool is_stream = strcmp(path, "/v2/events") == 0;
    bool is_report = strcmp(path, "/v2/ingress") == 0;
    if (is_report != (strcmp(http_method(r), "POST") == 0)) {
        http_respond_error(server, r, 405, "Use POST for /package/v2/ingress, and otherwise GET");
        return;
    }
    if (is_stream && !server->leads) {
        events_subscribe_bare(server, r); // redirects, because a stream cannot be forwarded
        return;
    }
    if (!http_is_ready(server, r))
        return;
    struct scope scope = find_scope(server, r);
    if (scope.group == NULL)
        http_respond_error(server, r, 403, "This needs the token of a package's task");
    else if (scope.prefix != NULL && is_stream)
        events_subscribe_bare(server, r);
    else if (transport_queued_by_all() > server->flags->max_answers_size)
        http_refuse_more(server, r);
    else if (scope.task_id != NULL && is_report)
        serve_report(server, r, scope);
    else if (scope.task_id != NULL && strcmp(path, "/v2/ingress/secret") == 0)
        serve_secret(server, r, scope);
    else
        serve_list(server, r, path, scope);
}
