// SPDX-License-Identifier: Apache-2.0
//
// Loads and stores the core's records, founds the cluster, and holds answers back until what they
// tell is durable.

#include "masterd/access/shell.h"

#include <unistd.h>

#include "base/check.h"
#include "base/codes.h"
#include "base/text_file.h"
#include "master/troubles.h"
#include "masterd/access/secret_routes.h"
#include "masterd/usage/ended.h"
#include "model/trouble_machine.h"
#include "net/http_origin.h"
#include "wire/json_tree.h"

#define STEADY_NS (3600 * NS_PER_S)

enum { BODY_SIZE_MAX = 64 * 1024, WARNING_S = 30 * ACCESS_DAY_S };

int64_t access_now(const struct master_access *s)
{
    return env_now(s->server->env).wall / NS_PER_S;
}

// ---- requests ----

static const char no_authority[] =
    "The registry has no CA, so nobody can join or renew: restore a backup of it, or let the "
    "master lead on which 'mesos cluster init' has run";
static const char no_authority_yet[] =
    "The registry has no CA until 'mesos cluster lock' has ended, so nobody can join or get a "
    "certificate. Run it on the first master. If that is lost for good, see "
    "docs/mesos/securing.md. If the lock had ended, restore a backup from after it";

bool access_require_leader(struct master_access *s, struct http_request *r)
{
    if (!master_require_recovery(s->server, r))
        return false;
    if (access_cluster(s->core) == NULL)
        http_respond_text(r, 503, "%s", s->is_in_place ? no_authority_yet : no_authority);
    return access_cluster(s->core) != NULL;
}

bool master_access_lacks_machine(const void *ctx, const char *name)
{
    const struct master_server *server = ctx;
    return !map_has(access_table(server->access->core, ACCESS_MACHINES), name);
}

const struct map *master_access_machines(const struct master_server *server)
{
    return access_table(server->access->core, ACCESS_MACHINES);
}

const char *master_access_name_machine(const void *ctx, const Mesos__V1__MachineID *id)
{
    const struct access *core = ((const struct master_server *)ctx)->access->core;
    const Meseta__Access__Machine *machine = access_find_machine_at(core, id->hostname);
    if (machine == NULL)
        machine = access_find_machine_at(core, id->ip);
    return machine != NULL ? machine->name : NULL;
}

void master_access_judge(const struct master_server *server, struct instant now)
{
    const struct master_access *s = server->access;
    if (access_cluster(s->core) == NULL)
        return;
    const Meseta__Access__Authority *signer = access_signer(s->core);
    char end[TROUBLE_TIME_SIZE];
    const struct trouble trouble = {
        .kind = signer->is_exposed ? TROUBLE_AUTHORITY_EXPOSED : TROUBLE_AUTHORITY_ENDS_SOON,
        .subject = "cluster",
        .values = {trouble_time_text(signer->expires, end)},
    };
    if (signer->is_exposed || signer->expires - now.wall / NS_PER_S <= WARNING_S)
        troubles_raise(server->core->troubles, &trouble, now);
    if (access_cluster(s->core)->holds_logins)
        troubles_raise(server->core->troubles,
                       &(struct trouble){.kind = TROUBLE_LOGINS_HELD, .subject = "cluster"}, now);
    access_settings_judge(s, now);
    if (membership_roster() != NULL) // before the lock, agents register without their keys
        master_judge_joined(server->core, access_table(s->core, ACCESS_MACHINES), now);
}

bool master_require_admin(struct http_request *r)
{
    const struct roster *roster = membership_roster();
    if (roster == NULL || roster_find_standing(roster, api_principal(r)->name).rank == RANK_ADMIN)
        return true;
    api_audit(r, NULL, "it is for admins");
    http_respond_text(r, 403, "Only an admin may do this: run it as root on a master");
    return false;
}

const char *access_client_key(const struct http_request *r)
{
    const struct tls_peer *peer = tls_session_peer(http_origin_tls(r));
    return peer != NULL ? peer->key : "";
}

bool master_require_listed_agent(struct master_server *server, struct http_request *r)
{
    const struct access *core = server->access->core;
    const char *principal = api_principal(r)->name;
    const Meseta__Access__Machine *machine;
    struct error err;
    if (access_cluster(core) == NULL)
        return true; // the registry lists nobody
    if (roster_find_standing(membership_roster(), principal).rank != RANK_AGENT)
        return true;
    if (access_find_holder(core, principal, access_client_key(r), &machine, &err) == 0)
        return true;
    access_refuse(r, NULL, &err);
    return false;
}

static int check_keys(struct arena *arena, const char *body, size_t size,
                      const ProtobufCMessageDescriptor *descriptor, struct error *err)
{
    struct json_tree *json;
    int r = json_tree_read(arena, body, size, &json, err);
    if (r < 0)
        return r;
    JSON_TREE_FOREACH (json, item)
        if (protobuf_c_message_descriptor_get_field_by_name(descriptor, item->key) == NULL)
            return error_set(err, -EINVAL, "this master does not know '%.80s'", item->key);
    return 0;
}

bool access_read_body(struct http_request *r, struct arena *arena,
                      const ProtobufCMessageDescriptor *descriptor, bool is_strict,
                      void *ret_message)
{
    size_t size;
    const char *body = http_body(r, &size);
    ProtobufCMessage *message;
    struct error err;
    if (size > BODY_SIZE_MAX) {
        http_respond_text(r, 413, "The body has more than %d bytes", BODY_SIZE_MAX);
        return false;
    }
    if (wire_json_decode(descriptor, arena, size > 0 ? body : "", size, &message, &err) < 0 ||
        (is_strict && check_keys(arena, body, size, descriptor, &err) < 0)) {
        http_respond_text(r, 400, "Cannot read the body: %s", err.text);
        return false;
    }
    *(void **)ret_message = message;
    return true;
}

static int find_status(int code)
{
    switch (code) {
    case -EINVAL:
        return 400;
    case -EACCES:
        return 403;
    case -ENOENT:
        return 404;
    case -EEXIST:
    case -EPERM:
        return 409;
    default:
        return 503;
    }
}

void access_refuse(struct http_request *r, const char *object, const struct error *err)
{
    api_audit(r, object, err->text);
    if (err->cause != CODE_NONE)
        http_add_answer_header(r, CODE_HEADER, code_name(err->cause));
    http_respond_text(r, find_status(err->code), "%s", err->text);
}

// ---- storing ----

struct commit {
    struct list link;
    struct master_access *shell;
    struct buf roster; // empty: it stays as it is
    struct list replies;
    bool ends_founding;
};

struct reply { // in its request's arena
    struct list link;
    struct http_request *request;
    struct buf json;
};

static void end_commit(struct commit *commit, bool is_durable)
{
    list_remove(&commit->link);
    LIST_FOREACH (&commit->replies, struct reply, link, reply) {
        AUTO_BUF struct buf json = reply->json;
        if (is_durable)
            http_respond_buf(reply->request, 200, "application/json", &json, NULL, 0);
        else
            http_respond_text(reply->request, 503,
                              "This master has stopped leading, and cannot tell whether the change "
                              "was stored: ask again");
    }
    buf_free(&commit->roster);
    mem_free(commit);
}

struct removal {
    struct env_work work;
    int code;
    char path[];
};

static void remove_file(struct env_work *work)
{
    struct removal *removal = CONTAINER_OF(work, struct removal, work);
    removal->code = unlink(removal->path) == 0 ? 0 : errno;
}

static void drop_removal(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct removal, work));
}

static void on_file_removed(struct env_work *work)
{
    struct removal *removal = CONTAINER_OF(work, struct removal, work);
    if (removal->code != 0 && removal->code != ENOENT)
        log_warning("Cannot remove %s: %s. It holds the CA's key, so remove it yourself",
                    removal->path, strerror(removal->code));
    drop_removal(work);
}

static void remove_founding(struct master_access *s)
{
    if (s->server->identity.is_in_memory)
        return; // the next start needs it
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_FOUNDING, membership_folder());
    struct removal *removal = mem_zalloc(sizeof(*removal) + strlen(path) + 1);
    memcpy(removal->path, path, strlen(path) + 1);
    removal->work =
        (struct env_work){.run = remove_file, .done = on_file_removed, .drop = drop_removal};
    env_work_start(s->server->env, ENV_POOL_FILES, &removal->work);
}

// After a failure the server ends: see master_server_apply.
static void on_durable(void *ctx, int result, const struct error *err)
{
    (void)err;
    struct commit *commit = ctx;
    AUTO_BUF struct buf roster = commit->roster;
    struct error own;
    commit->roster = BUF_INIT;
    if (result == 0 && commit->ends_founding)
        remove_founding(commit->shell);
    // The answers come first, since the roster ends the open requests of an admin who has just
    // removed herself. They leave only at the end of the turn.
    end_commit(commit, result == 0);
    if (result == 0 && roster.size > 0 &&
        membership_take_roster(roster.data, roster.size, &own) < 0)
        log_error("Cannot use the new roster: %s", own.text);
}

struct batch {
    struct arena *arena;
    struct buf items; // of struct master_item
};

static void add_item(void *ctx, const char *key, const void *value, size_t size)
{
    struct batch *batch = ctx;
    const struct master_item item = {
        .key = arena_strdup(batch->arena, key),
        .value = value != NULL ? arena_dup(batch->arena, value, size) : NULL,
        .size = size,
    };
    buf_append(&batch->items, &item, sizeof(item));
}

void access_commit(struct master_access *s)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct batch batch = {.arena = arena};
    bool has_new_roster = access_take_changes(s->core, access_now(s), add_item, &batch);
    if (batch.items.size == 0)
        return;
    struct commit *commit = mem_zalloc(sizeof(*commit));
    commit->shell = s;
    list_init(&commit->replies);
    list_append(&s->commits, &commit->link);
    if (has_new_roster) {
        access_put_signed_roster(s, &commit->roster);
        buf_clear(&s->newest_roster);
    }
    master_server_apply(s->server, (const void *)batch.items.data,
                        batch.items.size / sizeof(struct master_item), 0);
    store_apply(s->server->store, NULL, 0, on_durable, commit);
    buf_free(&batch.items);
}

const struct buf *access_newest_roster(struct master_access *s)
{
    access_commit(s);
    if (s->newest_roster.size == 0)
        access_put_signed_roster(s, &s->newest_roster);
    return &s->newest_roster;
}

static struct commit *find_last_commit(struct master_access *s)
{
    return list_is_empty(&s->commits) ? NULL : LIST_ENTRY(s->commits.previous, struct commit, link);
}

void access_respond(struct master_access *s, struct http_request *r, struct buf *json)
{
    access_commit(s);
    struct commit *commit = find_last_commit(s);
    if (commit == NULL) {
        http_respond_buf(r, 200, "application/json", json, NULL, 0);
        return;
    }
    struct reply *reply = arena_zalloc(http_arena(r), sizeof(*reply));
    reply->request = r;
    reply->json = *json;
    *json = BUF_INIT;
    list_append(&commit->replies, &reply->link);
}

// ---- leading ----

static void warn_of_authority(struct master_access *s)
{
    const Meseta__Access__Authority *signer = access_signer(s->core);
    int64_t now = access_now(s);
    if (now < s->next_warning || (!signer->is_exposed && signer->expires - now > WARNING_S))
        return;
    s->next_warning = now + ACCESS_DAY_S;
    log_warning("%s. Bring another with 'mesos cluster authority replace'",
                signer->is_exposed ? "A removed master knows the key of the site's CA"
                                   : "The CA expires within 30 days, or has expired");
}

// Whether the clock is steady. After a jump or a boot, it may soon be corrected.
static bool watch_clock(struct master_access *s, struct instant now)
{
    int64_t lag_ns = now.wall - now.mono;
    if (s->steady_since == 0 || trouble_clocks_are_apart(lag_ns - s->clock_lag_ns))
        s->steady_since = now.mono;
    s->clock_lag_ns = lag_ns;
    return now.mono - s->steady_since >= STEADY_NS;
}

static void do_chores(struct timer *timer, struct instant now)
{
    struct master_access *s = CONTAINER_OF(timer, struct master_access, chores);
    env_timer_set(s->server->env, &s->chores, NS_PER_S);
    if (s->server->failed || replica_must_wait(s->server->replica))
        return;
    access_tidy(s->core, access_now(s), watch_clock(s, now));
    access_tend_groups(s);
    access_tend_seats(s);
    access_tend_authority(s);
    access_settings_tend(s);
    access_commit(s);
    warn_of_authority(s);
}

// Takes the registry's roster. It fails if that lacks this master, which would lock everybody out.
static int take_stored_roster(struct master_access *s, struct error *err)
{
    AUTO_BUF struct buf roster = BUF_INIT;
    access_note_addresses(s);
    access_repeat_own_removals(s);
    access_put_signed_roster(s, &roster);
    int r = membership_take_roster(roster.data, roster.size, err);
    if (r == 0 && membership_own_master() == NULL)
        return error_set(err, -EPERM,
                         "It is of a secure cluster that does not list this master's key. Put back "
                         "the directory %s of one of that cluster's masters, or let this master "
                         "start afresh with `mesos group reset`",
                         membership_folder());
    return r;
}

int master_access_recover(struct master_server *server, const struct master_item *items,
                          size_t count, struct error *err)
{
    struct master_access *s = server->access;
    for (size_t i = 0; i < count; i++) {
        if (!text_starts_with(items[i].key, ACCESS_KEY_PREFIX))
            continue;
        if (membership_roster() == NULL)
            return error_set(err, -EPERM,
                             "It is of a secure cluster, and without --membership this master "
                             "would open it to everybody. Start it with --membership=DIR; the "
                             "package's directory is " MEMBERSHIP_OF_PACKAGE);
        int r = access_load(s->core, items[i].key, items[i].value, items[i].size, err);
        if (r < 0)
            return r;
    }
    int r = access_loaded(s->core, err);
    return r == 0 && access_cluster(s->core) != NULL ? take_stored_roster(s, err) : r;
}

void master_access_begin(struct master_server *server)
{
    struct master_access *s = server->access;
    if (membership_roster() == NULL)
        return;
    if (access_cluster(s->core) == NULL && s->founding == NULL) {
        if (s->is_in_place)
            log_warning("%s", no_authority_yet);
        else
            log_error("%s", no_authority);
        return;
    }
    if (access_cluster(s->core) == NULL) {
        log_info("Taking the cluster's first CA into the registry");
        CHECK(access_found(s->core, s->founding, NULL) == 0);
        access_commit(s);
        find_last_commit(s)->ends_founding = true;
    } else if (s->founding != NULL) {
        remove_founding(s);
    }
    access_give_up_removed_agents(s);
    access_settings_load(s);
    s->founding = NULL;
    s->founding_arena = arena_free(s->founding_arena);
    env_timer_set(server->env, &s->chores, 0);
}

// ---- life ----

static int read_founding(struct master_access *s, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_FOUNDING, membership_folder());
    AUTO_FREE char *text = NULL;
    ProtobufCMessage *message;
    int r = text_file_read(path, BODY_SIZE_MAX, &text, err);
    if (r < 0)
        return r == -ENOENT ? 0 : r;
    s->founding_arena = arena_new(0, 0);
    r = wire_json_decode(&meseta__access__founding__descriptor, s->founding_arena, text,
                         strlen(text), &message, err);
    if (r == 0) {
        struct access *trial = access_new();
        s->founding = (const Meseta__Access__Founding *)(const void *)message;
        r = access_found(trial, s->founding, err);
        access_free(trial);
    }
    return r < 0 ? error_wrap(err, r, "%s is damaged", path) : 0;
}

int master_access_open(struct master_server *server, struct error *err)
{
    struct master_access *s = server->access = mem_zalloc(sizeof(*s));
    s->server = server;
    s->core = access_new();
    s->chores.run = do_chores;
    list_init(&s->commits);
    list_init(&s->jobs);
    list_init(&s->queue);
    list_init(&s->anonymous_queue);
    access_roster_open(s);
    access_settings_open(s);
    access_locking_open(s);
    if (membership_roster() == NULL)
        return 0;
    api_router_add(server->router, access_roster_routes, s);
    api_router_add(server->router, access_issue_routes, s);
    api_router_add(server->router, access_admin_routes, s);
    api_router_add(server->router, access_removal_routes, s);
    api_router_add(server->router, access_secret_routes, s);
    api_router_add(server->router, access_settings_routes, s);
    api_router_add(server->router, master_usage_backup_routes, server);
    s->last_quorum = last_quorum_new(server);
    return read_founding(s, err);
}

void master_access_free(struct master_server *server)
{
    struct master_access *s = TAKE_PTR(server->access);
    if (s == NULL)
        return;
    env_timer_cancel(server->env, &s->chores);
    last_quorum_free(s->last_quorum);
    access_jobs_free(s);
    access_groups_free(s);
    access_logins_free(s);
    access_seats_free(s);
    access_roster_free(s);
    access_settings_free(s);
    LIST_FOREACH (&s->commits, struct commit, link, commit)
        end_commit(commit, false);
    buf_free(&s->newest_roster);
    arena_free(s->founding_arena);
    access_free(s->core);
    mem_free(s);
}
