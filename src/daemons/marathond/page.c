// SPDX-License-Identifier: Apache-2.0
//
// GET /page/...: what the web page needs beside Marathon's API. These endpoints may change with the
// page. Most are questions to the master, which the service asks with its own principal.

#include <string.h>

#include "base/text.h"
#include "marathond/internal.h"
#include "membership/membership.h"
#include "model/project.h"
#include "net/tls.h"
#include "wire/json_tree.h"

// With a password or a certificate of its own, the service could show its readers more than the
// master shows them. In a secure cluster it asks in the reader's name.
static bool may_show_cluster(const struct marathon_server *server, struct http_request *r)
{
    const struct tls_settings *tls = &server->flags->daemon.tls;
    if (api_speak_for(r) != NULL)
        return true;
    if (sandbox_login(server, http_arena(r)) != NULL)
        return false;
    if (!tls->enabled || tls->serves_only)
        return true;
    return tls->cert_file == NULL && tls->keystore == NULL;
}

static void put_peer(void *ctx, const char *address)
{
    json_string(ctx, address);
}

// Where the navigation finds the master's pages.
static void put_masters(struct json_writer *w, const struct marathon_server *server)
{
    const struct tls_settings *tls = tls_client_settings();
    struct address leader = {0};
    char name[ADDRESS_TEXT_SIZE];
    AUTO_BUF struct buf all = BUF_INIT;
    buf_puts(&all, "");
    if (server->scheduler != NULL)
        scheduler_put_masters(server->scheduler, &all);
    if (server->scheduler != NULL && scheduler_master(server->scheduler, &leader))
        json_key_string(w, "master", address_text(&leader, name));
    json_key_string(w, "masters", all.data);
    json_key_bool(w, "mastersUseTls", leader.is_tls || (tls != NULL && tls->enabled));
    json_key_string(w, "mastersUrl", server->flags->mesos_leader_ui_url);
    json_key_string(w, "hostname", server->hostname);
}

// The names of the projects for which the reader acts.
static void put_projects(struct standing standing, struct arena *arena, struct json_writer *w)
{
    const Meseta__Roster__Roster *roster = roster_message(membership_roster());
    json_key(w, "projects");
    json_array_open(w);
    for (size_t i = 0; i < roster->n_projects; i++) {
        const Meseta__Roster__Roster__Project *one = roster->projects[i];
        if (!one->is_deleted && standing_acts_for(standing, project_to_owner(arena, one->name)))
            json_string(w, one->name);
    }
    json_array_close(w);
}

static void respond_status(struct marathon_server *server, struct http_request *r)
{
    struct address master;
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &body);
    json_object_open(&w);
    if (api_principal(r)->name != NULL)
        json_key_string(&w, "principal", api_principal(r)->name);
    struct marathon_request asker = {0};
    ranks_describe(server, r, &asker);
    json_key_bool(&w, "mayChange",
                  asker.rights == MARATHON_ADMIN || asker.rights == MARATHON_MEMBER);
    if (asker.rights == MARATHON_MEMBER) {
        json_key_string(&w, "member", asker.user);
        json_key(&w, "owners");
        json_array_open(&w);
        for (const char **owner =
                 standing_list_owners(ranks_find(server, asker.login), http_arena(r));
             *owner != NULL; owner++)
            json_string(&w, *owner);
        json_array_close(&w);
    }
    if (membership_roster() != NULL)
        put_projects(ranks_find(server, asker.login), http_arena(r), &w);
    json_key_bool(&w, "hasMaster",
                  server->scheduler != NULL && scheduler_master(server->scheduler, &master));
    json_key_bool(&w, "showsCluster", may_show_cluster(server, r));
    put_masters(&w, server);
    json_key(&w, "peers");
    json_array_open(&w);
    replica_walk_peers(server->replica, put_peer, &w);
    json_array_close(&w);
    json_object_close(&w);
    api_respond_json(r, &body);
}

// Of the master's overview, the page needs only these two.
static void respond_cluster(void *ctx, struct http_request *r, const struct buf *overview)
{
    struct json_tree *json;
    if (json_tree_read(http_arena(r), overview->data, overview->size, &json, NULL) < 0) {
        http_respond_error(ctx, r, 502, "The master's answer is no JSON");
        return;
    }
    const struct json_tree *services = json_tree_get(json, "services");
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &body);
    json_object_open(&w);
    json_key_string(&w, "cluster", json_tree_text(json, "cluster"));
    if (services != NULL)
        json_key_i64(&w, "serviceCount", (int64_t)services->count);
    json_object_close(&w);
    api_respond_json(r, &body);
}

static void pass_on(struct buf *target, struct http_request *r, const char *name)
{
    if (http_query(r, name) == NULL)
        return;
    buf_printf(target, "&%s=", name);
    text_percent_encode(target, http_query(r, name));
}

// Returns false for an unknown path.
static bool make_target(const struct marathon_server *server, struct http_request *r,
                        struct buf *target)
{
    static const char *const resources[] = {"cpus", "mem", "disk", "gpus"};
    const char *path = http_path(r);
    if (strcmp(http_method(r), "DELETE") == 0 && strcmp(http_own_path(r), "/page/secrets") != 0)
        return false;
    if (text_ends_with(path, "/page/master"))
        buf_puts(target, "/health");
    if (text_ends_with(path, "/page/troubles") && may_show_cluster(server, r))
        buf_puts(target, "/troubles");
    if (text_ends_with(path, "/page/cluster") && may_show_cluster(server, r))
        buf_puts(target, "/dashboard/overview");
    if (text_ends_with(path, "/page/usage")) {
        buf_puts(target, "/dashboard/usage?measure=true&framework=");
        text_percent_encode(target, marathon_framework_id(server->core));
        pass_on(target, r, "prefix");
        pass_on(target, r, "until");
    }
    // Only in the reader's name, so that the master decides whose secrets she may use.
    if (text_ends_with(path, "/page/secrets") && api_speak_for(r) != NULL) {
        buf_puts(target, "/meseta/secrets?");
        pass_on(target, r, "owner");
        pass_on(target, r, "name");
    }
    for (size_t i = 0; text_ends_with(path, "/page/largest") && i < ARRAY_COUNT(resources); i++)
        if (text_is_equal(http_query(r, "resource"), resources[i]))
            buf_printf(target, "/dashboard/agents?limit=1&sort=total_%s", resources[i]);
    return target->size > 0;
}

void page_serve(void *ctx, struct http_request *r)
{
    struct marathon_server *server = ctx;
    AUTO_BUF struct buf target = BUF_INIT;
    if (!server->leads)
        forward_request(server, r);
    else if (text_ends_with(http_path(r), "/page/status"))
        respond_status(server, r);
    else if (make_target(server, r, &target))
        sandbox_ask_master(server, r, arena_strdup(http_arena(r), target.data),
                           text_ends_with(http_path(r), "/page/cluster") ? respond_cluster : NULL);
    else
        http_respond_error(server, r, 404, "There is nothing here");
}

void page_sign_out(void *, struct http_request *r)
{
    api_sign_out(r, "marathon-readonly");
}
