// SPDX-License-Identifier: Apache-2.0
//
// The links between members: messages, refusals, passwords, silence, and the bounds.

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "members.h"
#include "net/link.h"

struct side {
    struct door door;
    struct member_links *links;
    char password[256]; // the file's path
    unsigned message_count, lost_count;
};

static struct side a, b;

static int on_message(void *ctx, const void *data, size_t size, struct error *err)
{
    ((struct side *)ctx)->message_count++;
    return size == 3 && memcmp(data, "bad", 3) == 0 ? error_set(err, -EBADMSG, "It is bad") : 0;
}

static void on_lost(void *ctx, const char *name)
{
    assert_string_equal(name, ctx == &a ? b.door.name : a.door.name);
    ((struct side *)ctx)->lost_count++;
}

static void set_password(struct side *side, const char *text)
{
    FILE *file = fopen(side->password, "we");
    assert_non_null(file);
    fprintf(file, "members %s\n", text);
    assert_int_equal(fclose(file), 0);
}

static int set_up(void **state)
{
    (void)state;
    static const struct member_links_callbacks callbacks = {on_message, on_lost};
    assert_int_equal(env_new(&env, NULL), 0);
    for (int i = 0; i < 2; i++) {
        struct side *side = i == 0 ? &a : &b;
        *side = (struct side){0};
        text_format(side->password, sizeof(side->password), "%s/meseta-links-XXXXXX",
                    getenv("TMPDIR") ?: "/tmp");
        close(mkstemp(side->password));
        set_password(side, "first");
        door_open(&side->door);
        assert_int_equal(
            member_links_new(env, side->password, true, &callbacks, side, &side->links, NULL), 0);
        side->door.links = side->links;
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct side *side = i == 0 ? &a : &b;
        member_links_free(side->links);
        http_server_free(side->door.server);
        unlink(side->password);
    }
    env = env_free(env);
    return 0;
}

// Sends a message, and returns whether the link has that problem. NULL: none.
static bool sends_with(struct side *from, const struct side *to, const char *words)
{
    member_links_send(from->links, to->door.name, "hello", 5);
    const char *problem = member_links_problem(from->links, to->door.name);
    return words == NULL ? problem == NULL : problem != NULL && strstr(problem, words) != NULL;
}

static enum member_presence presence_of_b(void)
{
    return member_links_presence(a.links, b.door.name);
}

static void test_a_link_opens_for_its_first_message(void **state)
{
    (void)state;
    assert_int_equal(presence_of_b(), MEMBER_ABSENT);
    assert_true(sends_with(&a, &b, NULL));
    assert_int_equal(presence_of_b(), MEMBER_AWAITED);
    WAIT_FOR(b.message_count == 1 && presence_of_b() == MEMBER_PRESENT);
    assert_int_equal(member_links_dropped(a.links) + a.lost_count, 0);
    static const char *const wrong[] = {"a b:1", "localhost", "LOCALHOST:1"};
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++)
        member_links_send(a.links, wrong[i], "hello", 5);
    assert_int_equal(member_links_dropped(a.links), ARRAY_COUNT(wrong));
}

static void test_refusals_are_named(void **state)
{
    (void)state;
    static const struct {
        int status;
        const char *words;
        enum member_presence presence;
    } rows[] = {
        {401, "another --group_credential", MEMBER_PRESENT},
        {404, "does not run as a member", MEMBER_ABSENT},
        {426, "TLS only", MEMBER_PRESENT},
    };
    b.door.links = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        b.door.status = rows[i].status;
        WAIT_FOR(sends_with(&a, &b, rows[i].words));
        assert_int_equal(presence_of_b(), rows[i].presence);
    }
    assert_true(a.lost_count >= ARRAY_COUNT(rows) && member_links_dropped(a.links) > 0);
    b.door.links = b.links;
    WAIT_FOR(sends_with(&a, &b, NULL));
    b.door.server = http_server_free(b.door.server);
    b.links = member_links_free(b.links);
    WAIT_FOR(sends_with(&a, &b, "refused"));
    assert_int_equal(presence_of_b(), MEMBER_ABSENT);
}

static void test_tries_are_spaced(void **state)
{
    (void)state;
    b.door.links = NULL;
    int64_t began = env_refresh_now(env).mono;
    WAIT_FOR(sends_with(&a, &b, "") && b.door.request_count >= 5);
    assert_true(env_now(env).mono - began >= (50 + 100 + 200 + 400) * NS_PER_MS);
}

static void test_a_bad_message_closes_its_link(void **state)
{
    (void)state;
    member_links_send(a.links, b.door.name, "bad", 3);
    WAIT_FOR(a.lost_count == 1);
    WAIT_FOR(sends_with(&a, &b, NULL));
}

static void test_another_password_shuts_a_member_out(void **state)
{
    (void)state;
    WAIT_FOR(sends_with(&a, &b, NULL) && sends_with(&b, &a, NULL) && a.message_count > 0 &&
             b.message_count > 0);
    env_reload_all(env); // the same password closes nothing
    run_ms(50);
    assert_int_equal(a.door.request_count + b.door.request_count, 2);
    set_password(&b, "second");
    env_reload_all(env);
    WAIT_FOR(sends_with(&a, &b, "another --group_credential"));
    WAIT_FOR(sends_with(&b, &a, "another --group_credential"));
    set_password(&a, "second");
    env_reload_all(env);
    WAIT_FOR(sends_with(&a, &b, NULL) && sends_with(&b, &a, NULL));
}

static void test_a_queue_is_bounded(void **state)
{
    (void)state;
    static char large[512 << 10];
    for (int i = 0; i < 40; i++) // the loop does not turn meanwhile
        member_links_send(a.links, b.door.name, large, sizeof(large));
    assert_in_range(member_links_dropped(a.links), 23, 24);
}

// ---- peers that are no members ----

static unsigned opened_count, closed_count;
static struct link *deaf;

static void on_open(void *ctx, struct link *link)
{
    (void)ctx, (void)link;
    opened_count++;
}

static void on_frame(void *ctx, struct link *link, uint32_t channel, const void *data, size_t size)
{
    (void)ctx, (void)link, (void)channel, (void)data, (void)size;
}

static void on_close(void *ctx, struct link *link, const struct error *err)
{
    (void)err;
    closed_count++;
    *(struct link **)ctx = link_free(link);
}

static const struct link_callbacks plain = {on_open, on_frame, on_close};

static void take_without_receipts(void *ctx, struct http_request *r)
{
    (void)ctx;
    link_free(deaf);
    deaf = link_accept(env, r, &plain, &deaf);
}

// The link from b to a gets receipts, and stays.
static void test_a_silent_link_is_given_up(void **state)
{
    (void)state;
    http_server_free(b.door.server);
    assert_int_equal(http_server_new(env, &(struct http_options){.is_plain = true},
                                     take_without_receipts, NULL, &b.door.server, NULL),
                     0);
    assert_int_equal(http_server_listen(b.door.server, "127.0.0.1", 0, NULL), 0);
    text_format(b.door.name, sizeof(b.door.name), "127.0.0.1:%u", http_server_port(b.door.server));
    WAIT_FOR(sends_with(&b, &a, NULL) && a.message_count > 0);
    run_ms(600);
    WAIT_FOR(sends_with(&a, &b, NULL) && deaf != NULL);
    WAIT_FOR(sends_with(&b, &a, NULL) && sends_with(&a, &b, NULL) &&
             presence_of_b() == MEMBER_ABSENT);
    WAIT_FOR(sends_with(&b, &a, NULL) && sends_with(&a, &b, "it does not answer"));
    assert_int_equal(a.lost_count + b.lost_count, 0); // silence must start no early election
    deaf = link_free(deaf);
}

static void test_the_oldest_of_too_many_callers_goes(void **state)
{
    (void)state;
    struct link *links[66];
    opened_count = closed_count = 0;
    for (size_t i = 0; i < ARRAY_COUNT(links); i++) {
        links[i] =
            link_connect(env, "127.0.0.1", http_server_port(b.door.server), &plain, &links[i]);
        link_make_vital(links[i], MEMBER_LINK_PATH, 0);
        link_speak_plainly(links[i]);
        if (i > 0) // the first one has no login
            link_set_authorization(links[i], "Basic bWVtYmVyczpmaXJzdA==");
        WAIT_FOR(opened_count == i && closed_count >= 1);
        assert_true(i == 65 || closed_count == 1);
    }
    WAIT_FOR(links[1] == NULL);
    for (size_t i = 0; i < ARRAY_COUNT(links); i++)
        link_free(links[i]);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_link_opens_for_its_first_message),
        STORY(test_refusals_are_named),
        STORY(test_tries_are_spaced),
        STORY(test_a_bad_message_closes_its_link),
        STORY(test_another_password_shuts_a_member_out),
        STORY(test_a_queue_is_bounded),
        STORY(test_a_silent_link_is_given_up),
        STORY(test_the_oldest_of_too_many_callers_goes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
