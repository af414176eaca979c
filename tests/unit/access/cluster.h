// SPDX-License-Identifier: Apache-2.0
//
// The founded cluster that each test of test_access.c begins with, and the steps that change it.

#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

#include "access/internal.h"
#include "access/sessions.h"
#include "auth/roster_address.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/wire.h"

enum { START = 1800000000, DAY = ACCESS_DAY_S };

static struct access *a;
static struct arena *arena;
static struct map stored; // key -> struct buf
static struct roster *roster;
static int64_t now;
static size_t change_count;
static bool has_new_roster;
static struct error err;
static char granted[200]; // "KIND NAME VOUCHER HOSTS..." of the last grant

static void store(void *ctx, const char *key, const void *value, size_t size)
{
    (void)ctx;
    change_count++;
    map_remove(&stored, key);
    if (value == NULL)
        return;
    struct buf *copy = arena_zalloc(arena, sizeof(*copy));
    *copy = (struct buf){.data = arena_dup(arena, value, size), .size = size};
    map_put(&stored, key, copy);
}

static int settle(int result)
{
    AUTO_BUF struct buf text = BUF_INIT;
    change_count = 0;
    has_new_roster = access_take_changes(a, now, store, NULL);
    assert_true(result == 0 || change_count == 0);
    access_free(a);
    a = access_new();
    MAP_FOREACH (&stored, entry) {
        const struct buf *value = entry->value;
        assert_int_equal(access_load(a, entry->key, value->data, value->size, NULL), 0);
    }
    assert_int_equal(access_loaded(a, NULL), 0);
    access_put_roster(a, &text);
    assert_null(strstr(text.data, "PRIVATE"));
    roster_free(roster);
    assert_int_equal(roster_parse(text.data, text.size, &roster, NULL), 0);
    return result;
}

#define OK(call) assert_int_equal(settle(call), 0)
#define REFUSED(call, why)                                                                         \
    do {                                                                                           \
        assert_true(settle(call) < 0);                                                             \
        if (strstr(err.text, why) == NULL)                                                         \
            fail_msg("%s", err.text);                                                              \
    } while (0)

// JSON with ' for "
static void *parse(const ProtobufCMessageDescriptor *descriptor, const char *text)
{
    char *json = arena_strdup(arena, text);
    ProtobufCMessage *message = NULL;
    for (char *at = json; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    assert_int_equal(wire_json_decode(descriptor, arena, json, strlen(json), &message, NULL), 0);
    return message;
}

static Meseta__Access__Authority *authority(const char *name, bool is_of_site)
{
    return parse(&meseta__access__authority__descriptor,
                 arena_printf(arena,
                              "{'certificate':'%s','fingerprint':'%s','key':'PRIVATE',"
                              "'expires':%lld,'is_of_site':%s}",
                              name, name, (long long)now + 3650LL * DAY,
                              is_of_site ? "true" : "false"));
}

static int note(int result, const struct access_grant *grant)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (result < 0)
        return result;
    buf_printf(&text, "%s %s", member_kind_name(grant->kind), grant->name);
    if (grant->voucher != NULL)
        buf_printf(&text, " by %s", grant->voucher);
    for (size_t i = 0; i < grant->host_count; i++)
        buf_printf(&text, " %s", grant->hosts[i]);
    text_format(granted, sizeof(granted), "%s", text.data);
    return 0;
}

static int add_token(const char *hash, const char *wish)
{
    const Meseta__Access__Token *token;
    return access_add_token(a, parse(&meseta__access__new_token__descriptor, wish), hash, "ops",
                            now, &token, &err);
}

static int join_as(struct access_newcomer newcomer, enum member_kind kind)
{
    struct access_grant grants[MEMBER_KIND_COUNT];
    return note(access_join(a, &newcomer, now, grants, &err), &grants[kind]);
}

// Its keys are "agent-KEY" and "master-KEY". A master has a port.
static int join(const char *token, const char *name, const char *key, const char *host,
                uint32_t port)
{
    struct access_newcomer newcomer = {token, name, (const char *[]){host, "172.17.0.1", "::1"}, 3,
                                       .port = port};
    newcomer.keys[MEMBER_KIND_AGENT] = arena_printf(arena, "agent-%s", key);
    newcomer.keys[MEMBER_KIND_MASTER] = port != 0 ? arena_printf(arena, "master-%s", key) : NULL;
    return join_as(newcomer, port != 0 ? MEMBER_KIND_MASTER : MEMBER_KIND_AGENT);
}

static int log_in(const char *token, const char *key)
{
    return join_as((struct access_newcomer){token, "laptop", .keys[MEMBER_KIND_PERSON] = key},
                   MEMBER_KIND_PERSON);
}

static int renew(const char *key, const char *host)
{
    struct access_grant grant;
    return note(access_renew(a, key, &host, host != NULL, now, &grant, &err), &grant);
}

static int pass_for(struct access_pass_wish wish)
{
    struct access_grant grant;
    return note(access_grant_pass(a, &wish, &grant, &err), &grant);
}

static int pass(const char *principal, const char *user)
{
    const char *key = strcmp(principal, "master:m1") == 0 ? "master-1" : "agent-a1";
    return pass_for((struct access_pass_wish){principal, key, user, "fresh", false});
}

static int put_account(const char *wish)
{
    return access_put_account(a, parse(&meseta__access__new_account__descriptor, wish), "hash",
                              &err);
}

static size_t tidy_at(int64_t time)
{
    now = time;
    access_tidy(a, now, true);
    settle(0);
    return roster_message(roster)->n_authorities;
}

// The cluster has the master m1, the agent a1, and the tokens "masters" and "agents".
static int set_up(void **state)
{
    (void)state;
    now = START;
    arena = arena_new(0, 0);
    a = access_new();
    Meseta__Access__Authority *first = authority("first", false);
    Meseta__Access__Founding founding = MESETA__ACCESS__FOUNDING__INIT;
    founding.cluster =
        parse(&meseta__access__cluster__descriptor, "{'version':1,'lifetime_seconds':86400}");
    founding.cluster->authorities = &first;
    founding.cluster->n_authorities = 1;
    const struct access_newcomer self = {
        NULL, "m1", (const char *[]){"m1"}, 1, {"master-1", "agent-1"}, 5050, 8080};
    assert_int_equal(
        access_draft_machine(arena, &self, founding.cluster, now, &founding.machine, &err), 0);
    OK(access_found(a, &founding, &err));
    OK(add_token("masters", "{'kind':'master'}"));
    OK(add_token("agents", "{'kind':'agent'}"));
    OK(join("agents", "a1", "a1", "A1.example", 0));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    a = access_free(a);
    roster = roster_free(roster);
    map_free(&stored);
    arena_free(arena);
    return 0;
}
