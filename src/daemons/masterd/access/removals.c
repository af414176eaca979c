// SPDX-License-Identifier: Apache-2.0
//
// Signs each roster, so that a restored master can believe the copy that any node has kept. A
// stolen node can withhold its copy, but it cannot invent a removal. The key is that of the permits
// (permits.h), which is in each backup and which no agent knows.

#include <openssl/crypto.h>

#include "masterd/access/permits.h"
#include "masterd/access/shell.h"
#include "membership/restored.h"

static char *sign(struct master_access *s, struct arena *arena, Meseta__Roster__Roster roster)
{
    AUTO_BUF struct buf text = BUF_INIT;
    roster.signature = NULL;
    buf_puts(&text, "roster ");
    wire_json_encode(&roster.base, &text);
    return master_access_sign(s->server, arena, text.data);
}

void access_put_signed_roster(struct master_access *s, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__Roster__Roster roster = access_make_roster(s->core, arena);
    roster.signature = sign(s, arena, roster);
    wire_json_encode(&roster.base, out);
}

static void log_removal(void *ctx, enum access_removal what, const char *name)
{
    (void)ctx;
    log_warning("The restored state lacked %s '%s', which is now repeated",
                access_removal_text(what), name);
}

void access_repeat_own_removals(struct master_access *s)
{
    const Meseta__Roster__Roster *own = roster_message(membership_roster());
    if (own->version >= access_cluster(s->core)->version)
        (void)access_repeat_removals(s->core, own, access_now(s), log_removal, NULL);
}

static void ignore_agent(void *ctx, const char *agent_id)
{
    (void)ctx;
    (void)agent_id;
}

static void on_removal(void *ctx, enum access_removal what, const char *name)
{
    struct master_server *server = ctx;
    log_removal(NULL, what, name);
    if (what == ACCESS_GONE_MACHINE)
        MAP_FOREACH (&server->core->agent_owners, owner)
            if (strcmp(owner->value, name) == 0)
                (void)master_mark_agent_gone(server->core, owner->key, NULL, env_now(server->env),
                                             &(struct error){0});
    if (what == ACCESS_REMOVED_MACHINE || what == ACCESS_GONE_MACHINE)
        master_machine_revoke(server->core, name, env_now(server->env), ignore_agent, NULL);
}

void access_give_up_removed_agents(struct master_access *s)
{
    struct master *m = s->server->core;
    if (!access_cluster(s->core)->has_lost_version)
        return;
    MAP_FOREACH (&m->agent_owners, owner)
        if (map_has(&m->recovered, owner->key) &&
            master_access_lacks_machine(s->server, owner->value))
            master_machine_revoke(m, owner->value, env_now(s->server->env), ignore_agent, NULL);
}

static bool is_signed(struct master_access *s, struct arena *arena,
                      const Meseta__Roster__Roster *roster)
{
    const char *expected = sign(s, arena, *roster);
    return roster->signature != NULL && strlen(roster->signature) == strlen(expected) &&
           CRYPTO_memcmp(roster->signature, expected, strlen(expected)) == 0;
}

static void serve_removals(void *ctx, struct http_request *r)
{
    struct master_access *s = ctx;
    struct roster *roster;
    struct error err;
    size_t size;
    const char *body = http_body(r, &size);
    bool is_agent =
        roster_find_standing(membership_roster(), api_principal(r)->name).rank == RANK_AGENT;
    if ((!is_agent && !master_require_admin(r)) || !access_require_leader(s, r))
        return;
    if (roster_parse(size > 0 ? body : "", size, &roster, &err) < 0) {
        http_respond_text(r, 400, "Cannot read the roster: %s", err.text);
        return;
    }
    const Meseta__Roster__Roster *lost = roster_message(roster);
    if (is_signed(s, http_arena(r), lost)) {
        AUTO_BUF struct buf answer = BUF_INIT;
        if (access_take_lost_roster(s->core, lost) &&
            access_repeat_removals(s->core, lost, access_now(s), on_removal, s->server) > 0)
            api_audit(r, "repeat the removals since the backup", NULL);
        buf_printf(&answer, "{\"version\":%llu}",
                   (unsigned long long)access_cluster(s->core)->lost_version);
        access_respond(s, r, &answer);
    } else {
        http_respond_text(r, 400, "No master of this cluster has signed the roster");
    }
    roster_free(roster);
}

const struct api_route access_removal_routes[] = {
    {RESTORED_REMOVALS_PATH, ACTION_ANY_RANK, "POST", serve_removals,
     "After a restore, repeats the removals that a roster of the lost masters shows."},
    {0},
};
