// SPDX-License-Identifier: Apache-2.0
//
// The route by which `mesos cluster lock` asks a waiting daemon whether it is ready. The roster's
// version in the answer shows that the lock would reach this daemon through its door.

#include "api/locking.h"

#include "api/gate.h"
#include "api/router.h"
#include "auth/credentials.h"
#include "base/mem.h"
#include "base/text.h"

static char own_login[256]; // its principal

void api_locking_note_own_login(const char *header)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct credential login;
    if (credential_from_header(arena, header, &login))
        text_format(own_login, sizeof(own_login), "%s", login.principal);
}

// Writes a login of the password file, unless the roster has that name, which disables the login.
static void put_login(void *ctx, const char *name)
{
    const struct roster *roster = locking_roster() != NULL ? locking_roster() : membership_roster();
    if (roster_find_standing(roster, name).rank == RANK_UNLISTED)
        json_string(ctx, name);
}

static void put_logins(struct json_writer *w, const struct api_router *router)
{
    json_key(w, "logins");
    json_array_open(w);
    if (router->login != NULL)
        login_walk(router->login, put_login, w);
    json_array_close(w);
}

void api_locking_serve_logins(void *router, struct http_request *r)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    if (roster_find_standing(membership_roster(), api_principal(r)->name).rank != RANK_ADMIN) {
        http_respond_text(r, 403, "Only an admin may list the logins");
        return;
    }
    json_begin(&w, &out);
    json_object_open(&w);
    put_logins(&w, router);
    json_object_close(&w);
    api_respond_json(r, &out);
}

struct login_search {
    api_login_test_fn *may_be_root;
    const void *ctx;
    const char *found;
};

static void find_root_login(void *ctx, const char *name)
{
    struct login_search *search = ctx;
    if (search->found == NULL &&
        roster_find_standing(membership_roster(), name).rank == RANK_UNLISTED &&
        search->may_be_root(search->ctx, name))
        search->found = name;
}

void api_locking_judge_logins(const struct api_router *router, api_login_test_fn *may_be_root,
                              const void *ctx, struct troubles *set, const char *subject,
                              const char *program)
{
    struct login_search search = {.may_be_root = may_be_root, .ctx = ctx};
    if (router->login == NULL || membership_roster() == NULL ||
        !roster_message(membership_roster())->was_open)
        return;
    login_walk(router->login, find_root_login, &search);
    AUTO_FREE char *key = mem_printf("%s %s", program, subject);
    if (search.found != NULL)
        troubles_raise(set,
                       &(struct trouble){TROUBLE_FORMER_LOGIN, subject, key,
                                         .values = {program, search.found}},
                       env_now(router->env));
}

static void check_logins(const struct api_router *router, struct buf *out)
{
    const Meseta__Roster__Roster *roster = roster_message(locking_roster());
    for (size_t i = 0; i < roster->n_accounts; i++) {
        const char *name = roster->accounts[i]->name;
        if (api_router_secret(router, name, &(bool){false}) != NULL)
            buf_printf(out,
                       "'%s' is an account, so its password here would stop counting. Take it out "
                       "of this daemon's logins once nobody needs it, or remove the account\n",
                       name);
    }
}

static void serve_readiness(void *ctx, struct http_request *r)
{
    const struct locking_part *part = locking_part();
    const char *agent_id = http_query(r, "agent"), *machine = http_query(r, "machine");
    AUTO_BUF struct buf obstacles = BUF_INIT;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    if (agent_id != NULL && machine != NULL && part->put_refusals != NULL) {
        part->put_refusals(part->ctx, agent_id, machine, &obstacles);
    } else {
        part->put_obstacles(part->ctx, &obstacles);
        check_logins(ctx, &obstacles);
    }
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_u64(&w, "version", roster_message(locking_roster())->version);
    json_key_string(&w, "machine", locking_machine_name());
    json_key_string(&w, "obstacles", obstacles.size > 0 ? obstacles.data : "");
    json_key_string(&w, "own_login", own_login);
    put_logins(&w, ctx);
    json_object_close(&w);
    api_respond_json(r, &out);
}

void api_locking_add(struct api_router *router, const struct locking_part *part)
{
    static const struct api_route routes[] = {
        {LOCKING_READY_PATH, ACTION_ANYBODY, "GET", serve_readiness,
         "Whether this daemon is ready for `mesos cluster lock`."},
        {0},
    };
    if (locking_roster() == NULL)
        return;
    locking_take_part(part);
    api_router_add(router, routes, router);
}

static bool has_host(const Meseta__Roster__Roster__Master *master, const char *host)
{
    for (size_t i = 0; i < master->n_hosts; i++)
        if (text_is_equal_nocase(master->hosts[i], host))
            return true;
    return false;
}

const Meseta__Roster__Roster__Master *api_locking_find_machine(const char *address, bool of_service)
{
    const Meseta__Roster__Roster *roster = roster_message(locking_roster());
    struct address wanted, own;
    if (address_parse(address, 0, &wanted, NULL) < 0)
        return NULL;
    for (size_t i = 0; i < roster->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = roster->masters[i];
        const char *listed = of_service ? master->service : master->address;
        if (listed == NULL || address_parse(listed, 0, &own, NULL) < 0 || own.port != wanted.port)
            continue;
        if (text_is_equal_nocase(own.host, wanted.host) || has_host(master, wanted.host))
            return master;
    }
    return NULL;
}

const char *api_locking_own_address(bool of_service)
{
    const Meseta__Roster__Roster *roster = roster_message(locking_roster());
    for (size_t i = 0; i < roster->n_masters; i++)
        if (text_is_equal(roster->masters[i]->name, locking_machine_name()))
            return of_service ? roster->masters[i]->service : roster->masters[i]->address;
    return NULL;
}

size_t api_locking_count_services(void)
{
    const Meseta__Roster__Roster *roster = roster_message(locking_roster());
    size_t count = 0;
    for (size_t i = 0; i < roster->n_masters; i++)
        count += roster->masters[i]->service != NULL;
    return count;
}

void api_locking_check_name(const char *known, bool of_service, struct buf *out)
{
    const char *address = api_locking_own_address(of_service);
    if (address == NULL || text_is_equal(address, known))
        return;
    buf_printf(out,
               "It would become the member %s of a group, and not start, since it does not know "
               "itself by that name. Restart it with that host as --hostname, and with no other "
               "port. Or let its machine join again, with another --address or %s\n",
               address, of_service ? "--service-port" : "--port");
}
