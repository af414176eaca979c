// SPDX-License-Identifier: Apache-2.0

#include "api/standbys.h"

#include <errno.h>
#include <string.h>

#include "api/router.h"
#include "api/version.h"
#include "base/mem.h"
#include "membership/membership.h"
#include "net/address.h"
#include "net/http_origin.h"
#include "replica/member/member.h"

enum { ANSWER_SIZE_MAX = 128 * 1024, CANDIDATES_MAX = 32 };

static void on_answered(void *ctx, const struct error *err)
{
    struct standby *s = ctx;
    s->is_asked = s->has_clock = s->has_other_hashes = false;
    s->version[0] = '\0';
    s->silence = err != NULL ? *err : (struct error){0};
    buf_clear(&s->differing);
    if (err != NULL || s->all->read(s->all->ctx, s, &s->silence) < 0)
        troubles_drop_source(s->all->set, s->address);
}

// Includes plain passwords only among replicas that authenticate each other. Otherwise anybody
// could become a candidate and get their digest, or test guesses at a standby.
static const char *digest_logins(const struct standbys *all, struct arena *arena)
{
    struct member *member = replica_member(all->replica);
    bool is_closed =
        member != NULL && (membership_roster() != NULL ||
                           member_links_authorization(member_links_of(member)) != NULL);
    return login_digests(all->router->login, is_closed, arena);
}

static void ask(struct standby *s, const struct address *address)
{
    const struct standbys *all = s->all;
    struct member *member = replica_member(all->replica);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct http_header headers[] = {
        {STANDBY_LOGINS_HEADER, digest_logins(all, arena)},
        {"Authorization",
         member != NULL ? member_links_authorization(member_links_of(member)) : NULL}};
    const struct http_call_options options = {.method = "GET",
                                              .target = "/troubles/own",
                                              .headers = headers,
                                              .header_count = headers[1].value != NULL ? 2 : 1,
                                              .timeout_ns = all->timeout_ns};
    if (s->client == NULL) {
        s->client = address_new_client(all->env, address);
        if (all->speaks_plainly)
            http_client_speak_plainly(s->client);
    }
    s->is_asked = true;
    s->asked_at = env_now(all->env).mono;
    http_client_ask(s->client, &options, &s->answer, on_answered, s);
}

static void raise_for(const struct standby *s, enum trouble_kind kind, const char *value,
                      int64_t wait_ns)
{
    const struct trouble trouble = {kind, s->address, .values = {value}, .wait_ns = wait_ns};
    troubles_raise(s->all->set, &trouble, env_now(s->all->env));
}

// A difference waits for a second response, since settings change one daemon at a time. Two
// releases differ in their settings anyway.
static void judge(const struct standby *s)
{
    if (s->differing.size > 0 && strcmp(s->version, MESETA_VERSION) == 0)
        raise_for(s, s->all->differing_kind, s->differing.data, 2 * STANDBY_ASK_NS);
    if (s->has_other_hashes)
        raise_for(s, TROUBLE_PASSWORD_HASHES_DIFFER, NULL, 2 * STANDBY_ASK_NS);
    if (s->silence.code != 0)
        raise_for(s, s->all->silent_kind, s->silence.text, STANDBY_SILENCE_NS);
}

void standbys_poll(struct standbys *all, const char *text, int default_port)
{
    struct standby *s = map_get(&all->by_address, text);
    struct address address;
    if (address_parse(text, default_port, &address, NULL) < 0)
        return;
    if (s == NULL) {
        s = mem_alloc(sizeof(*s));
        *s = (struct standby){.all = all, .address = mem_strdup(text)};
        buf_init(&s->answer.body, ANSWER_SIZE_MAX);
        map_put(&all->by_address, text, s);
    }
    s->round = all->round;
    int64_t waited_ns = env_now(all->env).mono - s->asked_at;
    if (s->is_asked && waited_ns > 2 * all->timeout_ns) { // the client's timeout ends with the head
        s->client = http_client_free(s->client);
        on_answered(s, &(struct error){.code = -ETIMEDOUT, .text = "its answer does not end"});
    }
    if (!s->is_asked && (s->asked_at == 0 || waited_ns >= STANDBY_ASK_NS))
        ask(s, &address);
    judge(s);
}

static void forget(struct standby *s)
{
    troubles_drop_source(s->all->set, s->address);
    map_remove(&s->all->by_address, s->address);
    http_client_free(s->client);
    buf_free(&s->answer.body);
    buf_free(&s->differing);
    mem_free(s->address);
    mem_free(s);
}

void standbys_end_round(struct standbys *all)
{
    MAP_FOREACH (&all->by_address, entry)
        if (((struct standby *)entry->value)->round != all->round)
            forget(entry->value);
    all->round++;
}

void standbys_free(struct standbys *all)
{
    MAP_FOREACH (&all->by_address, entry)
        forget(entry->value);
    map_free(&all->by_address);
}

void standbys_remember(struct map *known, const struct map *present)
{
    MAP_FOREACH (present, candidate) {
        if (map_has(known, candidate->key) || known->count >= CANDIDATES_MAX)
            continue;
        MAP_FOREACH (known, entry) {
            if (!map_has(present, entry->key)) {
                map_remove(known, entry->key);
                break;
            }
        }
        map_put(known, candidate->key, known);
    }
}

const char *standbys_compare_logins(const struct standbys *all, struct http_request *r)
{
    const char *theirs = http_get_header(r, STANDBY_LOGINS_HEADER);
    if (theirs == NULL)
        return "";
    const char *own = digest_logins(all, http_arena(r));
    if (strncmp(own, theirs, LOGIN_DIGEST_SIZE) == 0 &&
        strncmp(own, theirs, (size_t)2 * LOGIN_DIGEST_SIZE) != 0)
        return "hashes";
    return strcmp(own, theirs) != 0 ? "differ" : "";
}

void standby_take_logins(struct standby *s, const char *result, const char *flag)
{
    s->has_other_hashes = strcmp(result, "hashes") == 0;
    if (strcmp(result, "differ") == 0 &&
        (s->differing.size == 0 || strstr(s->differing.data, flag) == NULL))
        buf_printf(&s->differing, "%s%s", s->differing.size > 0 ? ", " : "", flag);
}

bool standbys_tell_differing(const struct standbys *all, struct http_request *r)
{
    const char *address = http_query(r, "standby");
    const struct tls_peer *client = tls_session_peer(http_origin_tls(r));
    if (address == NULL || client == NULL || membership_roster() == NULL ||
        roster_find_master(membership_roster(), client->key) == NULL)
        return false;
    const struct standby *s = map_get(&all->by_address, address);
    if (s == NULL || s->is_asked || s->silence.code != 0)
        http_respond_text(r, 503, "That standby has not reported to this daemon");
    else
        http_respond_text(r, 200, "%s", s->differing.size > 0 ? s->differing.data : "");
    return true;
}
