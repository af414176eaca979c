// SPDX-License-Identifier: Apache-2.0

#include "api/members.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "api/understood.h"
#include "base/codes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/locking.h"
#include "membership/membership.h"
#include "net/http_origin.h"
#include "replica/follow/master_list.h"
#include "replica/member/member.h"
#include "replica/member/roster_group.h"

#define REFUSAL_NS NS_PER_S // as for other logins, a wrong secret is answered late

struct api_members {
    struct api_members_options options;
    struct member *member;             // NULL: the daemon is in no group
    struct roster_group *roster_group; // NULL: also without --membership
    // Lists of struct waiter.
    struct list refused;    // for their timers
    struct list held;       // for the lease, or the next leader
    struct list changes;    // for the core's answer
    struct list recoveries; // for this member to lead
    struct list readers;    // for the backup that is being made
    struct list later;      // for the next one, since that one may lack a write that they have seen
};

// It lives in its request's arena. Only a held request has an abort callback; the others stay valid
// until they are answered.
struct waiter {
    struct list link;
    struct api_members *members;
    struct http_request *request;
    struct timer timer;
    struct member_name added, removed; // of a change; "" if there is none
};

static struct waiter *wait_in(struct api_members *m, struct list *list, struct http_request *r)
{
    struct waiter *w = arena_zalloc(http_arena(r), sizeof(*w));
    w->members = m;
    w->request = r;
    list_append(list, &w->link);
    return w;
}

// Removes the first waiter, and returns its request. NULL: there is none.
static struct http_request *take_first(struct list *list)
{
    if (list_is_empty(list))
        return NULL;
    struct waiter *w = LIST_ENTRY(list->next, struct waiter, link);
    list_remove(&w->link);
    env_timer_cancel(w->members->options.env, &w->timer);
    http_on_abort(w->request, NULL, NULL);
    return w->request;
}

// ---- who may answer ----

static bool require_group(const struct api_members *m, struct http_request *r)
{
    if (m->member == NULL)
        http_respond_text(r, 404, "This is no member of a group: it runs without %s",
                          m->options.flag);
    return m->member != NULL;
}

static void send_on(const struct api_members *m, struct http_request *r)
{
    const char *leader = member_leader(m->member);
    if (leader != NULL) {
        struct http_header header = {
            "Location",
            arena_printf(http_arena(r), "//%s%s", member_locate(leader).text, http_raw_target(r))};
        http_respond(r, 307, NULL, NULL, 0, &header, 1);
        return;
    }
    AUTO_BUF struct buf why = BUF_INIT;
    member_put_obstacle(m->member, &why);
    http_respond_text(r, 503, "No leader elected: %s", why.data);
}

bool api_members_require_leader(struct api_members *m, struct http_request *r)
{
    if (m->member == NULL || member_leads(m->member))
        return true;
    send_on(m, r);
    return false;
}

static void on_held_gone(void *ctx, struct http_request *)
{
    list_remove(&((struct waiter *)ctx)->link);
}

static void hold(struct api_members *m, struct http_request *r)
{
    if (member_has_led(m->member))
        send_on(m, r);
    else
        http_on_abort(r, on_held_gone, wait_in(m, &m->held, r));
}

// These describe the process, and are needed most when the group is in trouble.
static bool never_waits(struct http_request *r)
{
    const char *path = api_route_of(r)->path;
    static const char *const paths[] = {"/members",  MEMBER_LINK_PATH, LEADER_PATH,
                                        "/health",   "/ping",          "/version",
                                        "/troubles", "/troubles/own",  "/v1/troubles"};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
        if (strcmp(path, paths[i]) == 0)
            return true;
    if (strcmp(path, LOCKING_PATH) == 0)
        return api_is_get(r) && http_query(r, "logins") != NULL;
    return text_starts_with(path, "/metrics");
}

bool api_members_admit(void *ctx, struct http_request *r)
{
    struct api_members *m = ctx;
    if (m->member == NULL || !member_must_wait(m->member) || never_waits(r))
        return true;
    hold(m, r);
    return false;
}

// ---- status ----

static void put_member(struct api_members *m, const struct group_member *one, struct json_writer *w)
{
    const char *problem = member_problem(m->member, one);
    bool is_cut_off =
        one->is_foreign || member_links_problem(member_links_of(m->member), one->address) != NULL;
    json_object_open(w);
    json_key_string(w, "name", member_locate(one->address).text);
    if (strcmp(member_locate(one->address).text, one->address) != 0)
        json_key_string(w, "seat", one->address);
    json_key_string(w, "role",
                    one->is_leader             ? "leader"
                    : one->role == GROUP_VOTER ? "voter"
                                               : "joining");
    json_key_bool(w, "reachable", one->is_self || (one->is_reachable && !is_cut_off));
    if (one->silent_ns >= 0)
        json_key_double(w, "last_contact_secs", (double)one->silent_ns / (double)NS_PER_S);
    if (one->round_trip_ns > 0)
        json_key_double(w, "round_trip_secs", (double)one->round_trip_ns / (double)NS_PER_S);
    json_key_u64(w, "match_index", one->index);
    if (problem != NULL)
        json_key_string(w, "problem", problem);
    json_object_close(w);
}

static void respond_status(struct api_members *m, struct http_request *r)
{
    AUTO_BUF struct buf out = BUF_INIT, why = BUF_INIT, conflict = BUF_INIT;
    const char *leader = member_leader(m->member);
    struct group_status status;
    struct json_writer w;
    member_status(m->member, &status);
    json_begin(&w, &out);
    json_object_open(&w);
    json_key_string(&w, "name", member_locate(member_own_name(m->member)->text).text);
    json_key(&w, "leader");
    if (leader != NULL) {
        json_string(&w, member_locate(leader).text);
    } else {
        json_null(&w);
        member_put_obstacle(m->member, &why);
        json_key_string(&w, "obstacle", why.data);
        json_key_string(&w, "obstacle_code", code_name(member_obstacle_code(m->member)));
    }
    if (member_put_conflict(m->member, &conflict))
        json_key_string(&w, "conflict", conflict.data);
    if (member_unused_file(m->member) != NULL)
        json_key_string(&w, "unused_file", member_unused_file(m->member));
    if (member_cluster_id(m->member)[0] != '\0')
        json_key_string(&w, "cluster", member_cluster_id(m->member));
    json_key_bool(&w, "has_quorum",
                  leader != NULL && !(member_leads(m->member) && member_must_wait(m->member)));
    json_key_bool(&w, "removed", status.is_removed);
    if (membership_roster() != NULL)
        json_key_u64(&w, "roster_version", roster_message(membership_roster())->version);
    json_key_u64(&w, "term", status.term);
    json_key_u64(&w, "commit_index", status.applied_index);
    json_key(&w, "members");
    json_array_open(&w);
    for (size_t i = 0; i < status.member_count; i++)
        put_member(m, &status.members[i], &w);
    json_array_close(&w);
    json_object_close(&w);
    api_respond_json(r, &out);
}

static void show(void *ctx, struct http_request *r)
{
    if (require_group(ctx, r))
        respond_status(ctx, r);
}

// ---- changes ----

static bool is_listed(const struct api_members *m, const char *name)
{
    struct group_status status;
    member_status(m->member, &status);
    for (size_t i = 0; i < status.member_count; i++)
        if (strcmp(status.members[i].address, name) == 0)
            return true;
    return false;
}

static void on_changed(void *ctx, int result, const struct error *err)
{
    struct waiter *w = ctx;
    list_remove(&w->link);
    if (result == -ESTALE) {
        hold(w->members, w->request); // the next leader gets it
    } else if (result < 0) {
        http_respond_text(w->request, result == -EINVAL ? 400 : 409, "%s", err->text);
    } else {
        if (w->added.port != 0)
            log_info("Added the member %s", w->added.text);
        if (w->removed.port != 0)
            log_info("Removed the member %s", w->removed.text);
        respond_status(w->members, w->request);
    }
}

// A person names a member as the status shows it, which is by its present address. A member that
// the roster lacks has no other address than its seat.
static int find_seat(const struct api_members *m, const char *address, struct member_name *ret_seat,
                     struct error *err)
{
    const struct roster *roster = membership_roster();
    bool is_stranger = is_listed(m, address) && roster_find_seat(roster, address) == NULL;
    const char *seat = is_stranger ? address : roster_seat_at(roster, address);
    if (seat == NULL)
        return error_set(err, -EINVAL, "the member at %s has moved to %s. Give its present address",
                         address, member_locate(address).text);
    return member_name_parse(seat, 0, ret_seat, err);
}

// Without a `field`, the name stays empty.
static bool read_name(const struct api_members *m, struct http_request *r, const char *field,
                      struct member_name *ret_name)
{
    struct member_name typed;
    struct error err;
    if (field == NULL)
        return true;
    const char *text = http_form(r, field);
    if (text == NULL)
        error_set(&err, -EINVAL, "it is missing from the request's body");
    else if (member_name_parse(text, member_own_name(m->member)->port, &typed, &err) == 0 &&
             find_seat(m, typed.text, ret_name, &err) == 0)
        return true;
    http_respond_text(r, 400, "Parameter '%s': %s", field, err.text);
    return false;
}

static void change(struct api_members *m, struct http_request *r, const char *added_field,
                   const char *removed_field)
{
    struct member_name added = {0}, removed = {0};
    if (!api_require_understood_form(r, "member with"))
        return;
    if (!require_group(m, r) || !read_name(m, r, added_field, &added) ||
        !read_name(m, r, removed_field, &removed) || !api_members_require_leader(m, r))
        return;
    if (m->options.has_services) {
        http_respond_text(r, 409,
                          "This group follows the cluster's masters: use `mesos cluster join` or "
                          "`mesos node remove`");
        return;
    }
    // A client may ask again when it has lost the answer.
    if (is_listed(m, added.text) && !is_listed(m, removed.text)) {
        respond_status(m, r);
        return;
    }
    struct waiter *w = wait_in(m, &m->changes, r);
    w->added = added;
    w->removed = removed;
    member_change(m->member, added_field != NULL ? added.text : NULL,
                  removed_field != NULL ? removed.text : NULL, on_changed, w);
}

static void add(void *ctx, struct http_request *r)
{
    change(ctx, r, "member", NULL);
}

static void remove_member(void *ctx, struct http_request *r)
{
    change(ctx, r, NULL, "member");
}

static void replace(void *ctx, struct http_request *r)
{
    change(ctx, r, "with", "member");
}

static void recover(void *ctx, struct http_request *r)
{
    struct api_members *m = ctx;
    struct error err;
    if (!api_require_understood_form(r, "") || !require_group(m, r))
        return;
    if (member_recover(m->member, &err) < 0)
        http_respond_text(r, 409, "%s", err.text);
    else
        wait_in(m, &m->recoveries, r);
}

// ---- links ----

static void refuse(struct timer *timer, struct instant)
{
    static const struct http_header challenge = {"WWW-Authenticate", "Basic realm=\"members\""};
    struct waiter *w = CONTAINER_OF(timer, struct waiter, timer);
    list_remove(&w->link);
    http_respond(w->request, 401, NULL, NULL, 0, &challenge, 1);
}

static void accept_link(void *ctx, struct http_request *r)
{
    struct api_members *m = ctx;
    if (!require_group(m, r))
        return;
    struct member_links *links = member_links_of(m->member);
    if (api_principal(r)->is_stranger && member_links_authorization(links) == NULL) {
        api_refuse_stranger(r);
        return;
    }
    const char *lack = member_links_find_lack(links, r);
    if (lack == NULL) {
        member_links_accept(links, r);
        return;
    }
    char peer[TRANSPORT_NAME_SIZE];
    http_peer(r, peer);
    log_warning("Refused %s as a member: %s", peer, lack);
    api_audit(r, NULL, lack);
    struct waiter *w = wait_in(m, &m->refused, r);
    w->timer.run = refuse;
    env_timer_set(m->options.env, &w->timer, REFUSAL_NS);
}

// ---- backups ----

static void begin_backup(struct api_members *m);

static void on_copied(void *ctx, int result, void *data, size_t size, const struct error *err)
{
    struct api_members *m = ctx;
    struct http_blob *blob = http_blob_new();
    if (result == 0)
        http_blob_add(blob, data, size, size);
    if (result == 0 && m->options.on_backup != NULL)
        m->options.on_backup(m->options.ctx, blob);
    for (struct http_request *r; (r = take_first(&m->readers)) != NULL;) {
        if (result == -ENOTSUP) {
            http_respond_text(r, 404, "There is no file of this registry: %s", err->text);
        } else if (result < 0) {
            http_respond_text(r, result == -ESTALE ? 503 : 500, "%s", err->text);
        } else {
            http_add_answer_header(
                r, "Content-Disposition",
                arena_printf(http_arena(r), "attachment; filename=\"%s\"", m->options.file_name));
            http_respond_blob(r, 200, "application/vnd.sqlite3", blob, false);
        }
    }
    http_blob_release(blob);
    if (!list_is_empty(&m->later))
        begin_backup(m);
}

static void begin_backup(struct api_members *m)
{
    for (struct http_request *r; (r = take_first(&m->later)) != NULL;)
        wait_in(m, &m->readers, r);
    store_copy(replica_store(m->options.replica), on_copied, m);
    m->options.touch(m->options.ctx);
}

// Whether the client is root on a member's machine, or this daemon's user on its own. Only the
// leader has the state, so root on another member shows herself by a privileged port.
static bool is_from_root(const struct api_members *m, const struct http_request *r)
{
    uid_t uid;
    if (http_origin_tcp_user(r, &uid))
        return uid == 0 || uid == geteuid();
    uint16_t port = http_origin_port(r);
    if (m->member == NULL || port == 0 || port >= IPPORT_RESERVED)
        return false;
    char ip[TRANSPORT_NAME_SIZE];
    struct group_status status;
    http_origin_ip(r, ip);
    member_status(m->member, &status);
    AUTO_FREE char *start = mem_printf("%s:", ip); // a member behind NAT knows another address
    for (size_t i = 0; i < status.member_count; i++)
        if (member_links_ends_at(member_links_of(m->member), status.members[i].address, ip) ||
            text_starts_with(status.members[i].address, start))
            return true;
    return false;
}

void api_members_send_backup(struct api_members *m, struct http_request *r)
{
    if (api_principal(r)->name == NULL && !is_from_root(m, r)) {
        api_audit(r, NULL, "it has no login, and is not root on a master");
        http_respond_text(r, 403,
                          "A backup holds secrets. Without a login, run `sudo mesos group backup` "
                          "on a machine that runs this daemon");
        return;
    }
    wait_in(m, &m->later, r);
    if (list_is_empty(&m->readers))
        begin_backup(m);
}

// ---- life ----

// Taking a member out is the same right as taking any other machine out.
const struct api_route api_members_routes[] = {
    {"/members", ACTION_ANY_PRINCIPAL, "GET,HEAD", show,
     "The members of the group, as this one sees them."},
    {"/members/add", ACTION_START_MAINTENANCE, "POST", add, "Adds a member: member=HOST:PORT."},
    {"/members/remove", ACTION_START_MAINTENANCE, "POST", remove_member,
     "Removes a member: member=HOST:PORT."},
    {"/members/replace", ACTION_START_MAINTENANCE, "POST", replace,
     "Replaces a member: member=HOST:PORT&with=HOST:PORT."},
    {"/members/recover", ACTION_START_MAINTENANCE, "POST", recover,
     "Founds a new group from this member, when a quorum is lost for good."},
    {MEMBER_LINK_PATH, ACTION_ANYBODY, NULL, accept_link,
     "Where members connect, with the login of --group_credential."},
    {0},
};

static void on_change(void *ctx)
{
    struct api_members *m = ctx;
    struct http_request *r;
    while (member_leads(m->member) && (r = take_first(&m->recoveries)) != NULL)
        respond_status(m, r);
    while ((member_has_led(m->member) || !member_must_wait(m->member)) &&
           (r = take_first(&m->held)) != NULL)
        api_router_dispatch(m->options.router, r);
    m->options.touch(m->options.ctx);
}

struct api_members *api_members_new(const struct api_members_options *options)
{
    struct api_members *m = mem_zalloc(sizeof(*m));
    m->options = *options;
    m->member = replica_member(options->replica);
    list_init(&m->refused);
    list_init(&m->held);
    list_init(&m->changes);
    list_init(&m->recoveries);
    list_init(&m->readers);
    list_init(&m->later);
    if (m->member != NULL) {
        member_watch(m->member, on_change, m);
        m->roster_group = roster_group_new(options->env, m->member, options->has_services);
    }
    api_router_add(options->router, api_members_routes, m);
    return m;
}

struct api_members *api_members_free(struct api_members *m)
{
    if (m == NULL)
        return NULL;
    struct list *lists[] = {&m->refused,    &m->held,    &m->changes,
                            &m->recoveries, &m->readers, &m->later};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++)
        for (struct http_request *r; (r = take_first(lists[i])) != NULL;)
            http_respond_text(r, 503, "This process is ending");
    roster_group_free(m->roster_group);
    mem_free(m);
    return NULL;
}
