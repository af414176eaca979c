// SPDX-License-Identifier: Apache-2.0

#include "marathond/fellows.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/trouble_machine.h"
#include "net/address.h"
#include "net/http_ask.h"
#include "replica/member/member.h"
#include "settings/compare.h"

#define RESTART_NS (5 * NS_PER_S) // a restart is over by then
#define CATCH_UP_NS (30 * NS_PER_S)
#define ASK_NS (3 * NS_PER_S)
#define ANSWER_NS (10 * NS_PER_S)
#define SILENCE_NS (20 * NS_PER_S) // before that, it may just be down

enum { FELLOWS_MAX = 32, REPORT_COUNT_MAX = 16, ANSWER_SIZE_MAX = 128 * 1024 };

// A standby that the leader asks.
struct standby {
    struct fellows *fellows;
    char *address;
    struct http_client *client;
    struct http_answer answer;
    uint64_t round;   // in which it was last listed
    int64_t asked_at; // monotonic; 0: never
    bool is_asked;
    struct error silence; // why its last answer was none
    struct buf differing; // the flags in which it differs from this service
};

struct fellows {
    struct marathon_server *server;
    struct troubles *set;
    const char *name;
    struct map standbys;   // address -> struct standby
    struct map candidates; // the addresses that ZooKeeper has listed
    uint64_t round;
};

static void raise_trouble(const struct fellows *f, struct trouble trouble)
{
    troubles_raise(f->set, &trouble, env_now(f->server->env));
}

// ---- the standbys' machines ----

// Services in ZooKeeper share no password, so they can trust each other only without logins.
static bool needs_login(const struct marathon_server *server)
{
    const struct marathon_flags *flags = server->flags;
    return flags->http_credentials != NULL || flags->http_users != NULL ||
           flags->daemon.membership != NULL;
}

static bool is_of_machine(void *ctx, const struct trouble *trouble)
{
    (void)ctx;
    return trouble_is_of_machine(trouble->kind);
}

static struct json_tree *describe_settings(const struct fellows *f, struct arena *arena)
{
    const struct flag_table *tables;
    size_t count = marathon_flags_tables(&tables);
    return settings_describe(arena, tables, count, f->server->flags);
}

void fellows_answer(struct fellows *f, struct http_request *r)
{
    struct member *member = replica_member(f->server->replica);
    const char *lack = needs_login(f->server) ? "this service is in no group" : NULL;
    AUTO_BUF struct buf report = BUF_INIT;
    if (member != NULL)
        lack = member_links_find_lack(member_links_of(member), r);
    if (f->server->leads)
        lack = "this service leads";
    if (lack != NULL) {
        http_respond_error(
            f->server, r, 403,
            arena_printf(http_arena(r), "Only a leader asks this of a standby, and %s", lack));
        return;
    }
    troubles_put_some(f->set, &(struct trouble_view){.is_visible = is_of_machine}, &report);
    struct json_tree *json;
    struct json_writer w;
    AUTO_BUF struct buf out = BUF_INIT;
    CHECK(json_tree_read(http_arena(r), report.data, report.size, &json, NULL) == 0);
    json_tree_set(json, "settings", describe_settings(f, http_arena(r)));
    json_begin(&w, &out);
    json_tree_put(&w, json);
    api_respond_json(r, &out);
}

static bool admit(void *ctx, struct trouble *trouble)
{
    trouble->user = NULL;
    trouble->more = 0;
    if (trouble->kind == TROUBLE_CERTIFICATE_ENDS_SOON ||
        trouble->kind == TROUBLE_CERTIFICATE_ENDED)
        trouble->values[3] = "mesos-marathon"; // it stands in a command
    return is_of_machine(ctx, trouble);
}

static int read_answer(struct standby *s, struct error *err)
{
    const struct trouble_source source = {s->address, REPORT_COUNT_MAX, admit, NULL};
    const struct buf *body = &s->answer.body;
    if (s->answer.status == 404)
        return error_set(err, -EIO, "it is of an earlier release");
    if (s->answer.status != 200)
        return error_set(err, -EIO, "it answers with status %d", s->answer.status);
    if (body->overflow || body->size == 0)
        return error_set(err, -EIO, "its answer cannot be read");
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (json_tree_read(arena, body->data, body->size, &json, NULL) == 0)
        settings_put_differences(describe_settings(s->fellows, arena),
                                 json_tree_get(json, "settings"), &s->differing);
    return troubles_take_report(s->fellows->set, &source, body->data, body->size,
                                env_now(s->fellows->server->env), err);
}

static void on_answered(void *ctx, const struct error *err)
{
    struct standby *s = ctx;
    s->is_asked = false;
    buf_clear(&s->differing);
    s->silence = err != NULL ? *err : (struct error){0};
    if (err != NULL || read_answer(s, &s->silence) < 0)
        troubles_drop_source(s->fellows->set, s->address);
}

static void ask(struct standby *s, const struct address *address)
{
    struct marathon_server *server = s->fellows->server;
    struct member *member = replica_member(server->replica);
    const struct http_header login = {
        "Authorization",
        member != NULL ? member_links_authorization(member_links_of(member)) : NULL};
    const struct http_call_options options = {.method = "GET",
                                              .target = "/troubles/own",
                                              .headers = &login,
                                              .header_count = login.value != NULL ? 1 : 0,
                                              .timeout_ns = ANSWER_NS};
    if (s->client == NULL) {
        s->client = address_new_client(server->env, address);
        if (strcmp(server_scheme(server), "http") == 0) // assume that its port is like ours
            http_client_speak_plainly(s->client);
    }
    s->is_asked = true;
    s->asked_at = env_now(server->env).mono;
    http_client_ask(s->client, &options, &s->answer, on_answered, s);
}

static void follow_standby(struct fellows *f, const char *name)
{
    struct standby *s = map_get(&f->standbys, name);
    struct address address;
    if (!f->server->leads || address_parse(name, 0, &address, NULL) < 0)
        return;
    if (s == NULL) {
        s = mem_zalloc(sizeof(*s));
        *s = (struct standby){.fellows = f, .address = mem_strdup(name)};
        buf_init(&s->answer.body, ANSWER_SIZE_MAX);
        map_put(&f->standbys, name, s);
    }
    s->round = f->round;
    int64_t waited_ns = env_now(f->server->env).mono - s->asked_at;
    if (s->is_asked && waited_ns > 2 * ANSWER_NS) { // the client's timeout ends with the head
        s->client = http_client_free(s->client);
        on_answered(s, &(struct error){.code = -ETIMEDOUT, .text = "its answer does not end"});
    }
    if (!s->is_asked && (s->asked_at == 0 || waited_ns >= ASK_NS))
        ask(s, &address);
    if (s->differing.size > 0) // by a second answer, since settings change one service at a time
        raise_trouble(f, (struct trouble){.kind = TROUBLE_SERVICE_SETTINGS_DIFFER,
                                          .subject = name,
                                          .values = {s->differing.data},
                                          .wait_ns = 2 * ASK_NS});
    if (s->silence.code != 0)
        raise_trouble(f, (struct trouble){.kind = TROUBLE_SERVICE_STANDBY_UNREPORTED,
                                          .subject = name,
                                          .values = {s->silence.text},
                                          .wait_ns = SILENCE_NS});
}

static void standby_free(struct standby *s)
{
    troubles_drop_source(s->fellows->set, s->address);
    map_remove(&s->fellows->standbys, s->address);
    http_client_free(s->client);
    buf_free(&s->answer.body);
    buf_free(&s->differing);
    mem_free(s->address);
    mem_free(s);
}

// ---- a group ----

// Returns whether the member could vote now. Only one that works is sent the group's password.
static bool examine_member(struct fellows *f, struct member *member, const struct group_member *one)
{
    const char *problem = member_problem(member, one);
    bool is_behind = one->trouble == GROUP_BEHIND;
    const struct roster_address address = member_locate(one->address);
    struct trouble trouble = {.subject = address.text, .wait_ns = RESTART_NS};
    if (member_is_down(member, one)) {
        trouble.kind = TROUBLE_SERVICE_DOWN;
        raise_trouble(f, trouble);
        return false;
    }
    if (problem == NULL && one->role == GROUP_VOTER) {
        if (!one->is_self)
            follow_standby(f, address.text);
        return true;
    }
    trouble.kind = TROUBLE_SERVICE_UNFIT;
    trouble.values[0] = problem != NULL ? problem : "it has no vote yet";
    if (problem == NULL || is_behind)
        trouble.wait_ns = CATCH_UP_NS;
    // Before a group is founded, none of its members has a vote.
    if (problem != NULL || member_leader(member) != NULL)
        raise_trouble(f, trouble);
    return one->role == GROUP_VOTER && is_behind;
}

static void examine_group(struct fellows *f, struct member *member)
{
    AUTO_BUF struct buf conflict = BUF_INIT;
    struct group_status status;
    size_t sound = 0;
    char left[24], all[24];
    member_status(member, &status);
    for (size_t i = 0; i < status.member_count; i++)
        sound += examine_member(f, member, &status.members[i]);
    text_format(left, sizeof(left), "%zu", sound);
    text_format(all, sizeof(all), "%zu", status.voter_count);
    if (sound < status.voter_count && sound == status.voter_count / 2 + 1)
        raise_trouble(f, (struct trouble){.kind = TROUBLE_SERVICE_NO_MARGIN,
                                          .subject = "services",
                                          .values = {left, all},
                                          .wait_ns = RESTART_NS});
    if (member_put_conflict(member, &conflict))
        raise_trouble(f, (struct trouble){.kind = TROUBLE_SERVICE_CONFLICT,
                                          .subject = f->name,
                                          .values = {conflict.data},
                                          .wait_ns = RESTART_NS});
}

// ---- ZooKeeper ----

static void note_candidate(void *ctx, const char *address, bool is_mesos)
{
    struct map *present = ctx;
    (void)is_mesos;
    if (present->count < FELLOWS_MAX)
        map_put(present, address, present);
}

// ZooKeeper has no list of the services that there should be, so those that were seen count. One at
// a new address takes the place of one that has left.
static void remember(struct fellows *f, const struct map *present, const char *address)
{
    if (map_has(&f->candidates, address))
        return;
    MAP_FOREACH (&f->candidates, entry) {
        if (!map_has(present, entry->key)) {
            map_remove(&f->candidates, entry->key);
            break;
        }
    }
    map_put(&f->candidates, address, f);
}

static void examine_election(struct fellows *f, const struct election *election)
{
    struct map present = MAP_INIT;
    election_walk_candidates(election, note_candidate, &present);
    MAP_FOREACH (&present, entry) {
        remember(f, &present, entry->key);
        if (strcmp(entry->key, f->name) != 0 && !needs_login(f->server))
            follow_standby(f, entry->key);
    }
    MAP_FOREACH (&f->candidates, entry)
        if (!map_has(&present, entry->key))
            raise_trouble(f, (struct trouble){.kind = TROUBLE_SERVICE_LEFT_ELECTION,
                                              .subject = entry->key,
                                              .wait_ns = RESTART_NS});
    map_free(&present);
}

// ---- all of them ----

void fellows_examine(struct fellows *f)
{
    struct replica *replica = f->server->replica;
    AUTO_BUF struct buf lack = BUF_INIT;
    f->round++;
    if (replica_member(replica) != NULL)
        examine_group(f, replica_member(replica));
    if (replica_put_zookeeper_lack(replica, &lack))
        raise_trouble(f, (struct trouble){.kind = TROUBLE_ZOOKEEPER_AWAY,
                                          .subject = f->name,
                                          .values = {"mesos-marathon", lack.data},
                                          .wait_ns = RESTART_NS});
    else if (replica_election(replica) != NULL)
        examine_election(f, replica_election(replica));
    MAP_FOREACH (&f->standbys, entry)
        if (((struct standby *)entry->value)->round != f->round)
            standby_free(entry->value);
}

struct fellows *fellows_new(struct marathon_server *server, struct troubles *set, const char *name)
{
    struct fellows *f = mem_alloc(sizeof(*f));
    *f = (struct fellows){.server = server, .set = set, .name = name};
    return f;
}

struct fellows *fellows_free(struct fellows *f)
{
    if (f == NULL)
        return NULL;
    MAP_FOREACH (&f->standbys, entry)
        standby_free(entry->value);
    map_free(&f->standbys);
    map_free(&f->candidates);
    mem_free(f);
    return NULL;
}
