// SPDX-License-Identifier: Apache-2.0
//
// The names in the password files of this master and of the services. An account locks out the
// login of its name, so no group admits a user with such a name.

#include "masterd/access/shell.h"
#include "net/http_ask.h"
#include "wire/json_tree.h"

#define ANSWER_NS (3 * NS_PER_S)

enum { ANSWER_SIZE_MAX = 4 << 20 };

// The mesos-marathon of one master.
struct service {
    struct master_access *shell;
    struct http_client *client;
    struct http_answer answer;
    bool has_told;
    struct map logins; // of its last answer
};

static void take_logins(struct service *service)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct buf *body = &service->answer.body;
    struct json_tree *json;
    if (body->size == 0 || json_tree_read(arena, body->data, body->size, &json, NULL) < 0)
        return;
    service->has_told = true;
    map_clear(&service->logins);
    JSON_TREE_FOREACH (json_tree_get(json, "logins"), name)
        if (name->text != NULL)
            map_put(&service->logins, name->text, service);
}

static void on_answered(void *ctx, const struct error *err)
{
    struct service *service = ctx;
    if (err == NULL && service->answer.status == 200)
        take_logins(service);
    service->shell->asked_service_count--;
}

static void ask_service(struct master_access *s, const char *text)
{
    static const struct http_call_options call = {.method = "GET", .target = LOCKING_PATH};
    struct address address;
    if (address_parse(text, 0, &address, NULL) < 0)
        return;
    struct service *service = map_get(&s->services, text);
    if (service == NULL) {
        service = mem_zalloc(sizeof(*service));
        service->shell = s;
        buf_init(&service->answer.body, ANSWER_SIZE_MAX);
        map_put(&s->services, text, service);
    }
    if (service->client != NULL)
        return; // Two masters have named this address.
    service->client = http_client_new(s->server->env, address.host, address.port);
    s->asked_service_count++;
    http_client_ask(service->client, &call, &service->answer, on_answered, service);
}

static bool is_asking(const struct master_access *s)
{
    return s->asked_service_count > 0 && env_now(s->server->env).mono < s->logins_deadline;
}

uint64_t access_logins_ask(struct master_access *s)
{
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    if (is_asking(s))
        return s->logins_round;
    MAP_FOREACH (&s->services, entry) {
        struct service *service = entry->value;
        service->client = http_client_free(service->client);
    }
    s->asked_service_count = 0;
    s->logins_deadline = env_now(s->server->env).mono + ANSWER_NS;
    for (size_t i = 0; i < roster->n_masters; i++)
        if (roster->masters[i]->service != NULL)
            ask_service(s, roster->masters[i]->service);
    return ++s->logins_round;
}

bool access_logins_are_in(const struct master_access *s, uint64_t round)
{
    return s->logins_round > round || !is_asking(s);
}

static int refuse_name(const char *name, const char *place, struct error *err)
{
    return error_set(err, -EEXIST,
                     "'%.60s' is a login of %s, so no group admits a user of that name: an admin "
                     "removes that login first",
                     name, place);
}

int access_logins_check(const struct master_access *s, const char *name, struct error *err)
{
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    bool is_hashed, has_answer = false;
    if (api_router_secret(s->server->router, name, &is_hashed) != NULL)
        return refuse_name(name, "the masters' --credentials", err);
    for (size_t i = 0; i < roster->n_masters; i++) {
        const char *address = roster->masters[i]->service;
        const struct service *service = address != NULL ? map_get(&s->services, address) : NULL;
        if (service != NULL && map_has(&service->logins, name))
            return refuse_name(name, "mesos-marathon's --http_users or --http_credentials", err);
        has_answer |= service != NULL && service->has_told;
    }
    if (has_answer || !access_services_have_logins(s))
        return 0;
    return error_set(err, -EAGAIN,
                     "A group admits a new user only once mesos-marathon has listed its logins, "
                     "and it does not: try again when it runs");
}

void access_logins_free(struct master_access *s)
{
    MAP_FOREACH (&s->services, entry) {
        struct service *service = entry->value;
        http_client_free(service->client);
        buf_free(&service->answer.body);
        map_free(&service->logins);
        mem_free(service);
    }
    map_free(&s->services);
}
