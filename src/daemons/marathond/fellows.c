// SPDX-License-Identifier: Apache-2.0

#include "marathond/fellows.h"

#include <string.h>

#include "api/standbys.h"
#include "api/version.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/trouble_machine.h"
#include "replica/member/member.h"
#include "settings/compare.h"

#define RESTART_NS (5 * NS_PER_S) // a restart is over by then
#define CATCH_UP_NS (30 * NS_PER_S)
#define ANSWER_NS (10 * NS_PER_S)

enum { FELLOWS_MAX = 32 };

struct fellows {
    struct marathon_server *server;
    struct troubles *set;
    const char *name;
    struct standbys standbys;
    struct map candidates; // the addresses that ZooKeeper has listed
};

static void raise_trouble(const struct fellows *f, struct trouble trouble)
{
    troubles_raise(f->set, &trouble, env_now(f->server->env));
}

// ---- the standbys' machines ----

// Services in ZooKeeper share no password, so they can trust each other only without logins.
static bool hides_report(const struct marathon_server *server)
{
    const struct marathon_flags *flags = server->flags;
    return replica_member(server->replica) == NULL &&
           (flags->http_credentials != NULL || flags->http_users != NULL ||
            flags->daemon.membership != NULL);
}

static bool is_of_machine(void *, const struct trouble *trouble)
{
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
    if (standbys_tell_differing(&f->standbys, r))
        return;
    struct member *member = replica_member(f->server->replica);
    bool hides = hides_report(f->server); // all but the result for its logins
    const char *lack = hides && http_get_header(r, STANDBY_LOGINS_HEADER) == NULL
                           ? "this service is in no group"
                           : NULL;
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
    const char *text = hides ? "{\"troubles\":[]}" : report.data;
    CHECK(json_tree_read(http_arena(r), text, strlen(text), &json, NULL) == 0);
    if (!hides) {
        json_tree_set(json, "settings", describe_settings(f, http_arena(r)));
        json_tree_set(json, "version",
                      json_tree_new(http_arena(r), JSON_TREE_TEXT, MESETA_VERSION));
    }
    const char *logins = standbys_compare_logins(&f->standbys, r);
    json_tree_set(json, "logins", json_tree_new(http_arena(r), JSON_TREE_TEXT, logins));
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

static int read_answer(void *ctx, struct standby *s, struct error *err)
{
    const struct fellows *f = ctx;
    const struct trouble_source source = {s->address, STANDBY_REPORT_MAX, admit, NULL};
    const struct buf *body = &s->answer.body;
    if (s->answer.status != 200)
        return error_set(err, -EIO, "it answers with status %d", s->answer.status);
    if (body->overflow || body->size == 0)
        return error_set(err, -EIO, "its answer cannot be read");
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (json_tree_read(arena, body->data, body->size, &json, NULL) < 0)
        return error_set(err, -EIO, "its answer cannot be read");
    text_format(s->version, sizeof(s->version), "%s", json_tree_text(json, "version"));
    settings_put_differences(describe_settings(f, arena), json_tree_get(json, "settings"),
                             &s->differing);
    standby_take_logins(s, json_tree_text(json, "logins"),
                        f->server->flags->http_credentials != NULL ? "--http_credentials"
                                                                   : "--http_users");
    return troubles_take_report(f->set, &source, body->data, body->size, env_now(f->server->env),
                                err);
}

static void follow_standby(struct fellows *f, const char *name)
{
    if (f->server->leads)
        standbys_poll(&f->standbys, name, 0);
}

// ---- a group ----

// Returns whether the member could vote now. Only a working member is sent the group's password.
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

static void examine_election(struct fellows *f, const struct election *election)
{
    struct map present = MAP_INIT;
    election_walk_candidates(election, note_candidate, &present);
    standbys_remember(&f->candidates, &present);
    MAP_FOREACH (&present, entry)
        if (strcmp(entry->key, f->name) != 0)
            follow_standby(f, entry->key);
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
    f->standbys.speaks_plainly = strcmp(server_scheme(f->server), "http") == 0; // like our port
    if (replica_member(replica) != NULL)
        examine_group(f, replica_member(replica));
    if (replica_put_zookeeper_lack(replica, &lack))
        raise_trouble(f, (struct trouble){.kind = TROUBLE_ZOOKEEPER_AWAY,
                                          .subject = f->name,
                                          .values = {"mesos-marathon", lack.data},
                                          .wait_ns = RESTART_NS});
    else if (replica_election(replica) != NULL)
        examine_election(f, replica_election(replica));
    standbys_end_round(&f->standbys);
}

struct fellows *fellows_new(struct marathon_server *server, struct troubles *set, const char *name)
{
    struct fellows *f = mem_alloc(sizeof(*f));
    *f = (struct fellows){.server = server, .set = set, .name = name};
    f->standbys = (struct standbys){
        .env = server->env, .set = set, .timeout_ns = ANSWER_NS, .read = read_answer, .ctx = f};
    f->standbys.replica = server->replica;
    f->standbys.router = server->router;
    f->standbys.differing_kind = TROUBLE_SERVICE_SETTINGS_DIFFER;
    f->standbys.silent_kind = TROUBLE_SERVICE_STANDBY_UNREPORTED;
    return f;
}

struct fellows *fellows_free(struct fellows *f)
{
    if (f == NULL)
        return NULL;
    standbys_free(&f->standbys);
    map_free(&f->candidates);
    mem_free(f);
    return NULL;
}
