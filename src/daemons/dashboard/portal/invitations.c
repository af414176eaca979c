// SPDX-License-Identifier: Apache-2.0
//
// The admin's route /meseta/sessions: POST makes an invitation, GET lists the invitations and
// sessions, and DELETE ends those of one user or host name.

#include "api/understood.h"
#include "auth/guest.h"
#include "dashboard/portal/internal.h"

// A browser sends no fragment, so the code reaches neither a log nor a chat's link preview.
#define LINK_FORMAT "https://%s/#/invitation?code=%s"

static void note_change(struct http_request *r, const char *what)
{
    log_info("%s has asked to %s", api_principal(r)->name, what);
    api_audit(r, what, NULL);
}

static int invite(struct master_access *access, struct http_request *r,
                  const Meseta__Access__NewInvitation *wish, struct json_writer *w,
                  struct error *err)
{
    const Meseta__Access__Session *invitation;
    char code[JOIN_SECRET_SIZE], hash[PKI_FINGERPRINT_SIZE];
    bool is_hashed;
    if (api_router_secret(access->server->router, wish->name, &is_hashed) != NULL)
        return error_set(err, -EEXIST,
                         "'%.80s' is a login in the file of --credentials: choose another name",
                         wish->name);
    pki_make_secret(code);
    pki_hash_secret(code, hash);
    int result = access_invite(access->core, wish, hash, api_principal(r)->name, access_now(access),
                               &invitation, err);
    if (result < 0)
        return result;
    const Meseta__Roster__Roster__Account *account =
        map_get(access_table(access->core, ACCESS_ACCOUNTS), wish->name);
    note_change(r, arena_printf(http_arena(r), "invite %s as %s", account->name, account->role));
    json_key_string(w, "name", account->name);
    json_key_string(w, "role", account->role);
    json_key_bool(w, "is_guest", user_is_guest(account->user));
    json_key_i64(w, "expires", invitation->expires);
    json_key_string(w, "url", arena_printf(http_arena(r), LINK_FORMAT, invitation->host, code));
    return 0;
}

static int end_sessions(struct portal *portal, struct http_request *r, struct json_writer *w,
                        struct error *err)
{
    struct access *core = portal->server->access->core;
    const char *name = http_query(r, "name"), *host = http_query(r, "host");
    if ((name == NULL) == (host == NULL))
        return error_set(err, -EINVAL, "Give either the parameter 'name' or 'host'");
    if (name != NULL && !map_has(access_table(core, ACCESS_ACCOUNTS), name))
        return error_set(err, -ENOENT, "There is no account '%.80s': see 'mesos user list'", name);
    json_key_u64(w, "ended",
                 name != NULL ? access_end_sessions_of(core, name)
                              : access_end_sessions_at(core, host));
    portal_relays_sweep(portal->relays);
    note_change(r, arena_printf(http_arena(r), "end the browser sessions of %.253s",
                                name != NULL ? name : host));
    return 0;
}

static void list_sessions(const struct access *core, int64_t now, struct json_writer *w)
{
    json_key(w, "sessions");
    json_array_open(w);
    MAP_FOREACH (access_table(core, ACCESS_SESSIONS), entry) {
        const Meseta__Access__Session *session = entry->value;
        if (now >= session->expires)
            continue; // it is dropped only under a steady clock
        json_object_open(w);
        json_key_string(w, "user", session->user);
        json_key_bool(w, "is_invitation", access_is_invitation(session));
        json_key_i64(w, "expires", session->expires);
        json_object_close(w);
    }
    json_array_close(w);
}

void portal_serve_sessions(void *ctx, struct http_request *r)
{
    struct portal *portal = ctx;
    struct master_access *access = portal->server->access;
    const Meseta__Access__NewInvitation *wish = NULL;
    bool is_removal = strcmp(http_method(r), "DELETE") == 0;
    if (!access_require_leader(access, r) || !master_require_admin(r) ||
        !api_require_understood(r, is_removal ? "name host" : ""))
        return;
    if (strcmp(http_method(r), "POST") == 0 &&
        !access_read_body(r, http_arena(r), &meseta__access__new_invitation__descriptor, true,
                          &wish))
        return;
    AUTO_BUF struct buf json = BUF_INIT;
    struct json_writer w;
    struct error err;
    int result = 0;
    json_begin(&w, &json);
    json_object_open(&w);
    if (wish != NULL)
        result = invite(access, r, wish, &w, &err);
    else if (is_removal)
        result = end_sessions(portal, r, &w, &err);
    else
        list_sessions(access->core, access_now(access), &w);
    json_object_close(&w);
    if (result < 0)
        access_refuse(r, NULL, &err);
    else
        access_respond(access, r, &json);
}
