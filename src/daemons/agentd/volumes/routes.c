// SPDX-License-Identifier: Apache-2.0
//
// The routes below /volumes. Whoever may launch a standalone container can read and write all the
// node's files, so that action stands for "admin" here, in an open cluster too. A member gets her
// own volumes, if she could also run a command in her containers.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/floor/measure.h"
#include "agentd/volumes/volumes.h"
#include "api/file_volumes.h"
#include "api/router.h"
#include "auth/credentials.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/volume_staging.h"
#include "wire/json_tree.h"

#define ADMIN ACTION_LAUNCH_STANDALONE_CONTAINER
#define MEASURING_NS (2 * NS_PER_S) // for all volumes of a list

// Of ARCHIVES_MAX. Members leave room for admins.
enum { TRANSFERS_OF_MEMBERS_MAX = 24, TRANSFERS_OF_ONE_MAX = 4 };

// ---- requests that need a thread ----

struct item {
    struct volume_place place;
    enum volume_state state;
    int64_t used, free; // bytes; -1: unknown
    int result;
    char *problem; // with a negative result
};

struct job {
    struct env_work work;
    struct list link;
    struct agent_daemon *daemon;  // not for the thread
    struct http_request *request; // NULL: the client has gone
    void (*answer)(struct job *job, struct http_request *r);
    struct arena *arena;
    const struct agent_volume *volumes;
    struct item *items; // one for each volume
    size_t count;
    bool is_sealing;           // no task gets the volume meanwhile
    struct copy_source source; // of a copy; a pull has only the ticket
    uint64_t needed;           // by a copy, in bytes
    char ticket[VOLUME_WORD_SIZE];
    int result;
    struct error err;
};

static void job_free(struct env_work *work)
{
    struct job *job = CONTAINER_OF(work, struct job, work);
    arena_free(job->arena);
    mem_free(job);
}

static void on_client_left(void *ctx, struct http_request *)
{
    ((struct job *)ctx)->request = NULL;
}

static void on_job_done(struct env_work *work)
{
    struct job *job = CONTAINER_OF(work, struct job, work);
    struct http_request *r = job->request;
    list_remove(&job->link);
    if (r != NULL) {
        http_on_abort(r, NULL, NULL);
        int code = -job->result;
        int status = code == EBUSY ? 409 : code == EPERM ? 403 : code == ENOSPC ? 507 : 503;
        if (code != 0)
            http_respond_text(r, status, "%s", job->err.text);
        else
            job->answer(job, r);
    }
    job_free(work);
}

// Makes a job for one volume, or for all volumes if `id` is NULL.
static struct job *job_new(struct agent_daemon *d, const char *id,
                           struct agent_volume **ret_volumes)
{
    struct job *job = mem_zalloc(sizeof(*job));
    job->daemon = d;
    job->arena = arena_new(0, 0);
    job->count = agent_list_volumes(d->agent, id, job->arena, ret_volumes);
    job->volumes = *ret_volumes;
    return job;
}

static void job_start(struct job *job, struct http_request *r, enum env_pool pool,
                      void (*run)(struct env_work *work),
                      void (*answer)(struct job *job, struct http_request *r))
{
    job->items = arena_calloc(job->arena, job->count + 1, sizeof(job->items[0]));
    for (size_t i = 0; i < job->count; i++)
        job->items[i].place = records_place(job->daemon, &job->volumes[i], job->arena);
    job->work = (struct env_work){.run = run, .done = on_job_done, .drop = job_free};
    job->request = r;
    job->answer = answer;
    http_on_abort(r, on_client_left, job);
    list_append(&job->daemon->contents->jobs, &job->link);
    env_work_start(job->daemon->env, pool, &job->work);
}

bool routes_are_sealing(const struct agent_daemon *d, const char *path)
{
    LIST_FOREACH (&d->contents->jobs, struct job, link, job) {
        if (job->is_sealing && strcmp(job->volumes->path, path) == 0)
            return true;
    }
    return false;
}

// ---- checks ----

bool routes_are_served(const struct agent_daemon *d, struct http_request *r)
{
    if (d->flags->serve_only_executors)
        http_respond_text(r, 503, "This agent only ends its tasks (--serve_only_executors)");
    else if (api_router_is_disabled(d->router, "/api/v1"))
        http_respond_text(r, 403, "The agent's --firewall_rules disable /api/v1, and this too");
    else
        return true;
    return false;
}

// Responds if it returns NULL. The volume is in the request's arena.
static const struct agent_volume *find_volume(const struct agent_daemon *d, struct http_request *r,
                                              const char *id)
{
    struct agent_volume *volumes = NULL;
    bool has_id = id != NULL && id[0] != '\0';
    size_t count = has_id ? agent_list_volumes(d->agent, id, http_arena(r), &volumes) : 0;
    if (!has_id)
        http_respond_text(r, 400, "Give the volume's persistence id as 'id'");
    else if (count == 0)
        http_respond_text(r, 404, "This node has no volume '%s'. See `mesos volume list`", id);
    else if (count > 1)
        http_respond_text(r, 409, "Several roles have a volume with the id '%s'", id);
    return count == 1 ? volumes : NULL;
}

// Parses the body of a POST, and returns a job for its volume. Responds if it returns NULL.
static struct job *read_call(struct agent_daemon *d, struct http_request *r,
                             struct json_tree **ret_body)
{
    size_t size;
    const char *text = http_body(r, &size);
    struct error err;
    if (!routes_are_served(d, r))
        return NULL;
    if (json_tree_read(http_arena(r), size > 0 ? text : "", size, ret_body, &err) < 0) {
        http_respond_text(r, 400, "The body is no JSON: %s", err.text);
        return NULL;
    }
    const struct agent_volume *volume = find_volume(d, r, json_tree_text(*ret_body, "id"));
    struct agent_volume *volumes;
    return volume != NULL ? job_new(d, volume->id, &volumes) : NULL;
}

static bool is_in_use(const struct agent_daemon *d, const struct agent_volume *volume)
{
    return agent_volume_is_used(d->agent, volume->path) ||
           containerizer_has_orphans(d->containerizer);
}

static struct standing find_standing(const struct agent_daemon *d, const struct http_request *r)
{
    return acls_find_standing(d->agent->options.acls, api_principal(r)->name);
}

// ---- GET /volumes ----

static int64_t measure(const char *path, int64_t deadline)
{
    AUTO_FREE char *root = mem_printf("%s/.", path); // the directory itself may be a link
    return measure_directory(root, FLOOR_BYTES, deadline);
}

static int64_t find_free(const char *path)
{
    struct statvfs fs;
    return statvfs(path, &fs) < 0 ? -1 : (int64_t)(fs.f_bavail * fs.f_frsize);
}

static void list_on_thread(struct env_work *work)
{
    struct job *job = CONTAINER_OF(work, struct job, work);
    int64_t deadline = measure_read_clock() + MEASURING_NS;
    for (size_t i = 0; i < job->count; i++) {
        struct item *item = &job->items[i];
        struct error err;
        item->result = volume_read_state(&item->place, &item->state, &err);
        if (item->result < 0) {
            item->problem = arena_strdup(job->arena, err.text);
            continue;
        }
        // A large volume leaves half of the time to those behind it.
        int64_t now = measure_read_clock();
        item->used =
            measure(item->place.path, i + 1 < job->count ? (now + deadline) / 2 : deadline);
        item->free = find_free(item->place.path);
    }
}

static void put_volume(struct json_writer *w, const struct agent_daemon *d,
                       const struct agent_volume *volume, const struct item *item)
{
    json_object_open(w);
    json_key_string(w, "id", volume->id);
    if (volume->name != NULL)
        json_key_string(w, "name", volume->name);
    if (volume->user != NULL)
        json_key_string(w, "user", volume->user);
    json_key_double(w, "size", volume->size_mb);
    json_key_string(w, "path", volume->path);
    json_key_bool(w, "inUse", agent_volume_is_used(d->agent, volume->path));
    if (item->result < 0)
        json_key_string(w, "problem", item->problem);
    else
        json_key_string(w, "state", volume_state_name(item->state));
    if (item->result == 0 && item->used >= 0)
        json_key_i64(w, "used", item->used);
    if (item->result == 0 && item->free >= 0)
        json_key_i64(w, "free", item->free);
    json_object_close(w);
}

static void answer_list(struct job *job, struct http_request *r)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key(&w, "volumes");
    json_array_open(&w);
    for (size_t i = 0; i < job->count; i++)
        put_volume(&w, job->daemon, &job->volumes[i], &job->items[i]);
    json_array_close(&w);
    json_object_close(&w);
    api_respond_json(r, &text);
}

static void serve_list(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    struct standing standing = find_standing(d, r);
    struct agent_volume *volumes;
    struct job *job = job_new(d, http_query(r, "id"), &volumes);
    size_t count = job->count;
    job->count = 0;
    for (size_t i = 0; i < count; i++) {
        bool is_own = standing_acts_for(standing, volumes[i].user);
        if ((is_own || !rank_is_member_or_viewer(standing.rank)) &&
            principal_sees_resource(api_principal(r), volumes[i].resource))
            volumes[job->count++] = volumes[i];
    }
    job_start(job, r, ENV_POOL_LISTINGS, list_on_thread, answer_list);
}

// ---- /volumes/archive ----

// Responds if it returns false.
static bool pass_archive(const struct agent_daemon *d, struct http_request *r, bool is_member)
{
    if (!is_member)
        return api_pass(r, ADMIN);
    const char *id = http_query(r, "id");
    struct agent_volume *volumes;
    if (id != NULL && agent_list_volumes(d->agent, id, http_arena(r), &volumes) == 1 &&
        standing_acts_for(find_standing(d, r), volumes->user) &&
        !agent_lends_own_user(d->agent, volumes->user) &&
        api_volumes_may_exec(d->router, r, volumes->user)) {
        api_let(r, ADMIN, id);
        return true;
    }
    api_audit(r, id != NULL ? id : "", "the volume is not the member's");
    http_respond_text(r, 403,
                      "403 Forbidden: a member may export and import only her own volumes.");
    return false;
}

static const char *find_conflict(const struct agent_daemon *d, const struct agent_volume *volume,
                                 bool is_import, bool is_live)
{
    const char *path = volume->path;
    if (transfer_find(d, path, TRANSFER_IMPORT) != NULL)
        return "An archive is being imported into the volume. Wait for that";
    if (!is_import) {
        return is_live || !is_in_use(d, volume)
                   ? NULL
                   : "A task has the volume. Stop it, or give --live (live=true in the API), which "
                     "pauses it briefly";
    }
    if (transfer_find(d, path, TRANSFER_EXPORT) != NULL)
        return "The volume is being exported. Wait for that";
    if (routes_are_sealing(d, path))
        return "The volume is being sealed for a move";
    return is_in_use(d, volume) ? "A task has the volume. Stop it first" : NULL;
}

// Responds if it returns false.
static bool has_room(const struct agent_daemon *d, struct http_request *r,
                     const struct transfer_order *order)
{
    int all = 0, members = 0, own = 0;
    LIST_FOREACH (&d->contents->transfers, struct transfer, link, t) {
        all += !t->is_of_job && (t->kind == TRANSFER_EXPORT || t->kind == TRANSFER_IMPORT);
        members += t->is_members;
        own += t->is_members && text_is_equal(t->owner, order->volume->user);
    }
    if (order->is_members && own >= TRANSFERS_OF_ONE_MAX)
        http_respond_text(r, 429, "You run %d exports and imports on this node. Let one end first",
                          own);
    else if (all >= ARCHIVES_MAX || (order->is_members && members >= TRANSFERS_OF_MEMBERS_MAX))
        http_respond_text(r, 503, "This node runs %d transfers. Try again later", all);
    else
        return true;
    return false;
}

bool agent_contents_is_import(const struct http_request *r)
{
    return strcmp(http_method(r), "PUT") == 0 && strstr(http_path(r), "/volumes/archive") != NULL;
}

// Reads whether an export is live, and with which others. Responds if it returns false.
static bool read_moment(struct http_request *r, struct transfer_order *order)
{
    const char *name = http_query(r, "moment"), *total = http_query(r, "of");
    uint64_t count = 1;
    if ((name == NULL) != (total == NULL) ||
        (total != NULL && text_parse_u64(total, &count, NULL) < 0) || count < 1 ||
        count > ARCHIVES_MAX) {
        http_respond_text(r, 400, "Give 'moment' with 'of', the number of its exports: 1 to %d",
                          ARCHIVES_MAX);
        return false;
    }
    if (name != NULL) // nobody can join another's moment
        order->moment = arena_printf(http_arena(r), "%s\n%s", api_principal(r)->name ?: "", name);
    if (name != NULL || text_is_equal(http_query(r, "live"), "true"))
        order->moment_total = count;
    return true;
}

static void serve_archive(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    struct transfer_order order = {.is_members = find_standing(d, r).rank == RANK_MEMBER,
                                   .replaces = text_is_equal(http_query(r, "replace"), "true")};
    if (!pass_archive(d, r, order.is_members) || !routes_are_served(d, r) ||
        (order.volume = find_volume(d, r, http_query(r, "id"))) == NULL)
        return;
    bool is_import = http_is_in_parts(r);
    if (!is_import && !read_moment(r, &order))
        return;
    bool is_live = order.moment_total > 0;
    const char *conflict = find_conflict(d, order.volume, is_import, is_live);
    const char *length = http_get_header(r, "Content-Length");
    if (length != NULL)
        (void)text_parse_u64(length, &order.length, NULL);
    if (conflict != NULL)
        http_respond_text(r, 409, "%s", conflict);
    else if (!has_room(d, r, &order))
        return;
    else if (is_import)
        archive_import(d, r, &order);
    else if (strcmp(http_method(r), "PUT") == 0)
        http_respond_text(r, 400, "Send an archive to the agent's port");
    else
        archive_export(d, r, TRANSFER_EXPORT, &order, !is_live);
}

// ---- /volumes/seal and /volumes/unseal ----

// Reads the state, and keeps other such requests waiting until `*ret_fd` is closed.
static int lock_state(struct job *job, int *ret_fd)
{
    struct item *item = job->items;
    int r = volume_check_disk(&item->place, &job->err);
    if (r < 0 || (r = volume_record_open(&item->place, ret_fd, &job->err)) < 0)
        return r;
    while (flock(*ret_fd, LOCK_EX) < 0)
        if (errno != EINTR)
            return error_errno(&job->err, -errno, "Failed to lock the volume");
    return volume_read_state(&item->place, &item->state, &job->err);
}

static int seal(struct job *job)
{
    const struct volume_place *place = &job->items->place;
    struct error *err = &job->err;
    if (!job->is_sealing)
        return error_set(err, -EBUSY, "A task or an import has the volume. Stop it first");
    char used[VOLUME_WORD_SIZE];
    text_format(used, sizeof(used), "%" PRId64, measure(place->path, 0));
    text_format(job->ticket, sizeof(job->ticket), "%016" PRIx64 "%016" PRIx64, env_random_u64(),
                env_random_u64());
    int r = volume_record_set(place, "used", used, err);
    if (r == 0)
        r = volume_record_set(place, "ticket", job->ticket, err);
    return r < 0 ? r : volume_record_set(place, "state", volume_state_name(VOLUME_SEALED), err);
}

static void seal_on_thread(struct env_work *work)
{
    struct job *job = CONTAINER_OF(work, struct job, work);
    struct item *item = job->items;
    AUTO_CLOSE int fd = -1;
    char used[VOLUME_WORD_SIZE];
    int r = lock_state(job, &fd);
    if (r == 0 && item->state == VOLUME_EMPTY)
        return; // it gets no task, and has nothing to copy
    if (r == 0 && item->state == VOLUME_OPEN)
        r = seal(job);
    if (r == 0)
        r = volume_record_get(&item->place, "ticket", job->ticket, &job->err);
    if (r == 0)
        r = volume_record_get(&item->place, "used", used, &job->err);
    job->result = r < 0 ? r : text_parse_i64(used, &item->used, &job->err);
}

static void answer_seal(struct job *job, struct http_request *r)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    if (job->items->state != VOLUME_EMPTY)
        json_key_string(&w, "ticket", job->ticket);
    json_key_i64(&w, "used", job->items->used);
    json_object_close(&w);
    api_respond_json(r, &text);
}

static void serve_seal(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    struct json_tree *body;
    struct job *job = read_call(d, r, &body);
    if (job == NULL)
        return;
    // A copy would open the volume after this answer.
    struct transfer *copy = transfer_find(d, job->volumes->path, TRANSFER_RECEIVE);
    if (copy != NULL) {
        transfer_abort(copy, 409, "The volume is being sealed");
        copy_forget(d, job->volumes->path);
    }
    // A volume that is sealed already counts as used while a launch is failing on it.
    job->is_sealing = !is_in_use(d, job->volumes) &&
                      transfer_find(d, job->volumes->path, TRANSFER_IMPORT) == NULL;
    job_start(job, r, ENV_POOL_PLACES, seal_on_thread, answer_seal);
}

static void unseal_on_thread(struct env_work *work)
{
    struct job *job = CONTAINER_OF(work, struct job, work);
    AUTO_CLOSE int fd = -1;
    job->result = lock_state(job, &fd);
    if (job->result == 0 && job->items->state == VOLUME_EMPTY)
        job->result = volume_require_open(&job->items->place, &job->err);
    if (job->result == 0 && job->items->state == VOLUME_SEALED)
        job->result = volume_record_set(&job->items->place, "state", volume_state_name(VOLUME_OPEN),
                                        &job->err);
    if (job->result == 0) {
        (void)unlinkat(fd, "ticket", 0);
        (void)unlinkat(fd, "used", 0);
    }
}

static void answer_done(struct job *, struct http_request *r)
{
    http_respond(r, 200, "application/json", "{}", 2, NULL, 0);
}

static void answer_unseal(struct job *job, struct http_request *r)
{
    copy_forget(job->daemon, job->volumes->path);
    answer_done(job, r);
}

static void serve_unseal(void *ctx, struct http_request *r)
{
    struct json_tree *body;
    struct job *job = read_call(ctx, r, &body);
    if (job != NULL)
        job_start(job, r, ENV_POOL_PLACES, unseal_on_thread, answer_unseal);
}

// ---- /volumes/pull and /volumes/copy ----

static const char no_ticket[] = "The ticket is not that of a sealed volume of this node";

static void check_ticket_on_thread(struct env_work *work)
{
    struct job *job = CONTAINER_OF(work, struct job, work);
    if (volume_record_get(&job->items->place, "ticket", job->ticket, NULL) < 0 ||
        !credential_is_secret(job->ticket, job->source.ticket))
        job->result = error_set(&job->err, -EPERM, "%s", no_ticket);
}

static void answer_pull(struct job *job, struct http_request *r)
{
    api_audit(r, job->volumes->id, NULL);
    if (copy_report(job->daemon, r, job->volumes->path))
        return;
    // Abort an earlier transfer, which the target has given up, perhaps in a power cut.
    struct transfer *earlier = transfer_find(job->daemon, job->volumes->path, TRANSFER_SEND);
    if (earlier != NULL)
        transfer_abort(earlier, 409, "Another request has taken this one's place");
    archive_export(job->daemon, r, TRANSFER_SEND, &(struct transfer_order){.volume = job->volumes},
                   false);
}

static void serve_pull(void *ctx, struct http_request *r)
{
    const char *id = http_query(r, "id"), *ticket = http_get_header(r, VOLUME_TICKET_HEADER);
    struct agent_volume *volumes;
    struct job *job = job_new(ctx, id != NULL ? id : "", &volumes);
    if (job->count != 1 || ticket == NULL) {
        http_respond_text(r, ticket == NULL ? 400 : 403, "%s",
                          ticket == NULL ? "The header " VOLUME_TICKET_HEADER " is missing"
                                         : no_ticket);
        job_free(&job->work);
        return;
    }
    job->source.ticket = arena_strdup(job->arena, ticket);
    job_start(job, r, ENV_POOL_FILES, check_ticket_on_thread, answer_pull);
}

static void check_target_on_thread(struct env_work *work)
{
    struct job *job = CONTAINER_OF(work, struct job, work);
    struct item *item = job->items;
    job->result = volume_read_state(&item->place, &item->state, &job->err);
    if (job->result < 0 || item->state != VOLUME_EMPTY)
        return;
    volume_staging_sweep(&item->place); // what an interrupted copy has left takes room
    int64_t room = find_free(item->place.path);
    if (room >= 0 && (uint64_t)room < job->needed) {
        job->result = error_set(&job->err, -ENOSPC,
                                "The volume holds %" PRIu64 " MB, and the target's disk has only "
                                "%" PRId64 " MB free. Free some space, or choose another node",
                                job->needed >> 20, room >> 20);
    }
}

static void answer_copy(struct job *job, struct http_request *r)
{
    struct agent_daemon *d = job->daemon;
    if (job->items->state != VOLUME_EMPTY)
        answer_done(job, r);
    else if (find_volume(d, r, job->volumes->id) != NULL && !copy_report(d, r, job->volumes->path))
        copy_start(d, r, job->volumes, &job->source);
}

static bool is_token(const char *text)
{
    for (const char *at = text; *at != '\0'; at++)
        if (*at <= ' ' || *at > '~')
            return false;
    return text[0] != '\0';
}

static bool read_source(struct job *job, const struct json_tree *body)
{
    const struct json_tree *from = json_tree_get(body, "from");
    int64_t port = json_tree_integer(from, "port"), used = json_tree_integer(body, "used");
    job->source = (struct copy_source){
        .host = arena_strdup(job->arena, json_tree_text(from, "host")),
        .id = arena_strdup(job->arena, json_tree_text(from, "id")),
        .ticket = arena_strdup(job->arena, json_tree_text(from, "ticket")),
        .port = (uint16_t)port,
    };
    job->needed = used > 0 ? (uint64_t)used : 0;
    return is_token(job->source.host) && is_token(job->source.ticket) &&
           json_tree_text(from, "id")[0] != '\0' && port > 0 && port <= UINT16_MAX;
}

static void serve_copy(void *ctx, struct http_request *r)
{
    struct json_tree *body;
    struct job *job = read_call(ctx, r, &body);
    if (job == NULL)
        return;
    if (!read_source(job, body)) {
        http_respond_text(r, 400, "'from' needs 'host', 'port', 'id' and 'ticket'");
    } else if (!job->volumes->is_copy) {
        http_respond_text(r, 409, "The volume was not created as the target of a move");
    } else if (!copy_report(ctx, r, job->volumes->path)) {
        job_start(job, r, ENV_POOL_PLACES, check_target_on_thread, answer_copy);
        return;
    }
    job_free(&job->work);
}

// ---- /volumes/paused ----

static void serve_paused(void *ctx, struct http_request *r)
{
    size_t size;
    const char *text = http_body(r, &size);
    struct json_tree *body;
    if (api_principal(r)->is_stranger)
        api_refuse_stranger(r);
    else if (size == 0 || json_tree_read(http_arena(r), text, size, &body, NULL) < 0)
        http_respond_text(r, 400, "Send JSON with 'task' and 'withinMs'");
    else if (moment_has_paused(ctx, json_tree_text(body, "task"),
                               json_tree_integer(body, "withinMs")))
        http_respond_status(r, 200);
    else
        http_respond_text(r, 404, "No export has paused that task in that time");
}

void agent_contents_add_routes(struct agent_daemon *daemon)
{
    // Outside a secure cluster, the service has no login for agents.
    enum action of_service = acls_has_roster(daemon->agent->options.acls) ? ADMIN : ACTION_ANYBODY;
    const struct api_route routes[] = {
        {"/volumes", ACTION_LOOK, "GET", serve_list,
         "The persistent volumes, their owners, use and states: ?id=."},
        {"/volumes/archive", ACTION_BY_CALL, "GET,PUT", serve_archive,
         "Exports or imports a volume as a tar archive: ?id=, ?live=, ?moment=, ?of=, ?replace=."},
        {"/volumes/seal", ADMIN, "POST", serve_seal, "Keeps tasks from a volume, for its move."},
        {"/volumes/unseal", ADMIN, "POST", serve_unseal, "Lets tasks have a sealed volume again."},
        {"/volumes/copy", ADMIN, "POST", serve_copy,
         "Fills the target of a move from a sealed volume of another agent."},
        {"/volumes/pull", ACTION_ANYBODY, "GET", serve_pull,
         "A sealed volume, for the agent that has its ticket."},
        {"/volumes/paused", of_service, "POST", serve_paused,
         "Whether a live export has lately paused a task."},
        {0},
    };
    api_router_add(daemon->router, arena_dup(daemon->arena, routes, sizeof(routes)), daemon);
}
