// SPDX-License-Identifier: Apache-2.0
//
// The routes below /uploads. As for volumes, the right to launch a standalone container stands for
// "admin". Outside a secure cluster, the service and other agents have no login, so there the
// upload's random id is their proof.

#include <inttypes.h>

#include "agentd/uploads/uploads.h"
#include "agentd/volumes/volumes.h"
#include "api/router.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/program.h"
#include "model/upload.h"
#include "model/validate.h"
#include "wire/json_tree.h"

#define ADMIN ACTION_LAUNCH_STANDALONE_CONTAINER
// After a start, the service has this long to renew the uploads that have expired meanwhile.
#define SWEEP_NS (1800 * NS_PER_S)

enum { TRANSFERS_OF_ONE_MAX = 4, TRANSFERS_MAX = 64 }; // of each kind

const char *agent_uploads_path(const struct agent_daemon *d, const char *owner, const char *id,
                               const char *copy, struct arena *arena)
{
    if (owner == NULL || validate_id(owner, NULL) < 0 || !upload_is_id(id) ||
        (copy != NULL && copy[strspn(copy, "0123456789.")] != '\0'))
        return NULL;
    return arena_printf(arena, "%s/uploads/%s/%s%s%s", d->work_dir, owner, id,
                        copy != NULL ? "." : "", copy != NULL ? copy : "");
}

// ---- who may ask ----

static struct standing find_standing(const struct agent_daemon *d, const struct http_request *r)
{
    return acls_find_standing(d->agent->options.acls, api_principal(r)->name);
}

// Returns whose files a person reaches. `named` may be NULL. Responds if it returns NULL.
static const char *pass_person(const struct agent_daemon *d, struct http_request *r,
                               const char *named)
{
    struct standing standing = find_standing(d, r);
    const char *owner = named != NULL ? named : standing.user;
    if (standing.rank == RANK_MEMBER && standing_acts_for(standing, owner)) {
        api_let(r, ADMIN, owner);
        return owner;
    }
    if (!api_pass(r, ADMIN))
        return NULL;
    return named != NULL ? named : UPLOAD_NO_MEMBER;
}

// Admits the service, and agents if `admits_agents`. Otherwise it responds, and returns false.
static bool pass_daemon(const struct agent_daemon *d, struct http_request *r, bool admits_agents)
{
    enum rank rank = find_standing(d, r).rank;
    if (api_principal(r)->is_stranger) {
        api_refuse_stranger(r);
        return false;
    }
    if (!acls_has_roster(d->agent->options.acls) || rank == RANK_ADMIN ||
        (admits_agents && rank == RANK_AGENT))
        return true;
    api_audit(r, "", "it is for the cluster's daemons");
    http_respond_text(r, 403, "403 Forbidden: this is for the cluster's daemons.");
    return false;
}

// ---- the helper ----

struct errand {
    enum transfer_kind kind;
    const char *verb, *more; // for the helper
    const char *owner, *id, *copy;
    const char *reply;
};

static bool is_busy(const struct agent_daemon *d, const struct errand *e)
{
    int all = 0, own = 0;
    LIST_FOREACH (&d->contents->transfers, struct transfer, link, t) {
        all += t->is_of_job && t->kind == e->kind;
        own += t->is_of_job && t->kind == e->kind && text_is_equal(t->owner, e->owner);
    }
    return own >= TRANSFERS_OF_ONE_MAX || all >= TRANSFERS_MAX;
}

static void start(struct agent_daemon *d, struct http_request *r, const struct errand *e)
{
    const char *path = agent_uploads_path(d, e->owner, e->id, e->copy, http_arena(r));
    const struct transfer_order order = {
        .arguments = (const char *[]){d->uploads->helper, e->verb, path, e->more, NULL},
        .owner = e->owner,
        .reply = e->reply,
    };
    if (!routes_are_served(d, r))
        return;
    if (path == NULL)
        http_respond_text(r, 400, "The upload's id, owner or copy is missing or invalid");
    else if (is_busy(d, e))
        http_respond_text(r, 429, "This node runs %d transfers for each user, and %d in all",
                          TRANSFERS_OF_ONE_MAX, TRANSFERS_MAX);
    else if (e->kind == TRANSFER_IMPORT)
        archive_import(d, r, &order);
    else
        archive_export(d, r, e->kind, &order, false);
}

// ---- the routes ----

bool agent_uploads_is_put(const struct http_request *r)
{
    return strcmp(http_method(r), "PUT") == 0 && text_ends_with(http_path(r), "/uploads");
}

static void serve_put(struct agent_daemon *d, struct http_request *r, const char *owner)
{
    const char *length = http_get_header(r, "Content-Length");
    uint64_t size = 0;
    if (!http_is_in_parts(r) || length == NULL || text_parse_u64(length, &size, NULL) < 0 ||
        size == 0) {
        http_respond_text(r, 400, "Send a tar.gz archive with its Content-Length");
    } else if (size > UPLOAD_ARCHIVE_SIZE_MAX) {
        http_respond_text(r, 413, "An upload has at most 1 GB of files, in an archive of 1.5 GB");
    } else {
        const char *id = arena_printf(http_arena(r), "%016" PRIx64 "%016" PRIx64, env_random_u64(),
                                      env_random_u64());
        start(d, r, &(struct errand){TRANSFER_IMPORT, "put", length, owner, id, NULL, id});
    }
}

static void serve_upload(void *ctx, struct http_request *r)
{
    const char *owner = pass_person(ctx, r, http_query(r, "owner"));
    if (owner == NULL)
        return;
    const char *id = http_query(r, "id"), *copy = http_query(r, "copy");
    if (strcmp(http_method(r), "PUT") == 0)
        serve_put(ctx, r, owner);
    else if (strcmp(http_method(r), "DELETE") == 0)
        start(ctx, r, &(struct errand){TRANSFER_EXPORT, "keep", "none", owner, id, NULL, NULL});
    else
        start(ctx, r,
              &(struct errand){TRANSFER_EXPORT,
                               strcmp(http_method(r), "POST") == 0 ? "fetched" : "results", NULL,
                               owner, id, copy != NULL ? copy : "0.0", NULL});
}

static void serve_pull(void *ctx, struct http_request *r)
{
    const char *copy = http_query(r, "copy"), *id = http_get_header(r, UPLOAD_TICKET_HEADER);
    if (!pass_daemon(ctx, r, true))
        return;
    if (id == NULL)
        http_respond_text(r, 400, "The header " UPLOAD_TICKET_HEADER " is missing");
    else
        start(ctx, r,
              &(struct errand){TRANSFER_SEND, copy != NULL ? "send" : "get", NULL,
                               http_query(r, "owner"), id, copy, NULL});
}

static void serve_keep(void *ctx, struct http_request *r)
{
    size_t size;
    const char *text = http_body(r, &size), *need = "";
    struct json_tree *body = NULL;
    struct error err;
    if (!pass_daemon(ctx, r, false))
        return;
    if (size > 0 && json_tree_read(http_arena(r), text, size, &body, &err) == 0)
        need = json_tree_text(body, "need");
    if (strcmp(need, "active") != 0 && strcmp(need, "spare") != 0 && strcmp(need, "none") != 0)
        http_respond_text(r, 400, "Send JSON whose 'need' is active, spare or none");
    else
        start(ctx, r,
              &(struct errand){TRANSFER_EXPORT, "keep", need, json_tree_text(body, "owner"),
                               json_tree_text(body, "id"), NULL, NULL});
}

void agent_uploads_add_routes(struct agent_daemon *daemon)
{
    enum action of_daemons =
        acls_has_roster(daemon->agent->options.acls) ? ACTION_ANY_RANK : ACTION_ANYBODY;
    const struct api_route routes[] = {
        {"/uploads", ACTION_BY_CALL, "GET,PUT,POST,DELETE", serve_upload,
         "Stores or removes a job's directory, or gives its results: ?id=, ?owner=, ?copy=."},
        {"/uploads/pull", of_daemons, "GET", serve_pull,
         "A job's directory, for the agent that starts its task."},
        {"/uploads/keep", of_daemons, "POST", serve_keep,
         "mesos-marathon tells whether a job needs its upload."},
        {0},
    };
    api_router_add(daemon->router, arena_dup(daemon->arena, routes, sizeof(routes)), daemon);
}

// ---- expiry ----

static void on_swept(void *ctx, struct program_result *)
{
    ((struct agent_uploads *)ctx)->sweep = NULL;
}

static void on_sweep_timer(struct timer *timer, struct instant)
{
    struct agent_uploads *all = CONTAINER_OF(timer, struct agent_uploads, sweep_timer);
    struct agent_daemon *d = all->daemon;
    AUTO_FREE char *root = mem_printf("%s/uploads", d->work_dir);
    const struct program_order order = {.arguments =
                                            (const char *[]){all->helper, "sweep", root, NULL}};
    struct error err;
    // An agent that is cut off has not heard which uploads are needed.
    if (all->sweep == NULL && d->agent->state == AGENT_REGISTERED)
        (void)program_start(d->env, &order, on_swept, all, &all->sweep, &err);
    env_timer_set(d->env, timer, SWEEP_NS);
}

void agent_uploads_new(struct agent_daemon *d)
{
    d->uploads = mem_alloc(sizeof(*d->uploads));
    *d->uploads = (struct agent_uploads){.daemon = d,
                                         .helper = mem_printf("%s/" UPLOAD_HELPER, d->launcher_dir),
                                         .sweep_timer.run = on_sweep_timer};
    env_timer_set(d->env, &d->uploads->sweep_timer, SWEEP_NS);
}

void agent_uploads_free(struct agent_daemon *d)
{
    struct agent_uploads *all = d->uploads;
    if (all == NULL)
        return;
    MAP_FOREACH (&all->fills, entry)
        agent_uploads_forget(d, entry->key);
    map_free(&all->fills);
    env_timer_cancel(d->env, &all->sweep_timer);
    program_cancel(all->sweep);
    mem_free(all->helper);
    mem_free(TAKE_PTR(d->uploads));
}
