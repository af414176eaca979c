// SPDX-License-Identifier: Apache-2.0
//
// A process that cannot keep up: the order in which it reads, and the timeouts of its peers.

#include "harness.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"

enum { CLIENTS = 8, SLOW_MS = 40 }; // one slow request takes more than a turn's reading time

struct crowd {
    struct harness h;
    int fds[CLIENTS];
    unsigned served[CLIENTS], served_by_all;
    bool is_slow, was_behind;
    struct timer timeout;
    unsigned least_at_timeout; // requests of the client that had been served least
    bool has_timed_out;
};

static void ask(struct crowd *c, int client)
{
    char request[] = "GET /0 HTTP/1.1\r\nHost: a\r\n\r\n";
    request[5] = (char)('0' + client);
    assert_int_equal(write(c->fds[client], request, strlen(request)), strlen(request));
}

// A slow crowd asks again at once, so the server never catches up.
static void serve(void *ctx, struct http_request *r)
{
    struct crowd *c = ctx;
    int client = http_path(r)[1] - '0';
    c->served[client]++;
    c->served_by_all++;
    c->was_behind = c->was_behind || env_is_behind(c->h.env);
    http_respond_status(r, 200);
    if (c->is_slow) {
        ask(c, client);
        poll(NULL, 0, SLOW_MS);
    }
}

static unsigned count_least(const struct crowd *c)
{
    unsigned least = c->served[0];
    for (int i = 1; i < CLIENTS; i++)
        least = c->served[i] < least ? c->served[i] : least;
    return least;
}

static void on_timeout(struct timer *timer, struct instant now)
{
    (void)now;
    struct crowd *c = CONTAINER_OF(timer, struct crowd, timeout);
    c->least_at_timeout = count_least(c);
    c->has_timed_out = true;
}

static void crowd_begin(struct crowd *c)
{
    memset(c, 0, sizeof(*c));
    harness_init(&c->h, NULL);
    c->h.handler = serve;
    c->h.handler_ctx = c;
    for (int i = 0; i < CLIENTS; i++) {
        c->fds[i] = harness_dial(&c->h);
        ask(c, i);
    }
    HARNESS_UNTIL(&c->h, c->served_by_all == CLIENTS);
    memset(c->served, 0, sizeof(c->served));
    c->served_by_all = 0;
    c->is_slow = true;
    for (int i = 0; i < CLIENTS; i++)
        ask(c, i);
}

static void crowd_end(struct crowd *c)
{
    for (int i = 0; i < CLIENTS; i++)
        close(c->fds[i]);
    harness_free(&c->h);
}

static void test_everybody_is_read_in_turn(void **state)
{
    (void)state;
    struct crowd c;
    crowd_begin(&c);
    HARNESS_UNTIL(&c.h, c.served_by_all >= 3 * CLIENTS);
    assert_true(count_least(&c) >= 2);
    assert_true(c.was_behind);
    crowd_end(&c);
}

static void test_a_timeout_waits_for_unread_input(void **state)
{
    (void)state;
    struct crowd c;
    crowd_begin(&c);
    harness_turn(&c.h);
    c.timeout.run = on_timeout;
    // Reading every client once takes longer than this.
    env_timeout_set(c.h.env, &c.timeout, 150 * NS_PER_MS);
    HARNESS_UNTIL(&c.h, c.has_timed_out);
    assert_true(c.least_at_timeout >= 1);
    crowd_end(&c);
}

static void test_a_new_connection_goes_first(void **state)
{
    (void)state;
    struct crowd c;
    crowd_begin(&c);
    harness_turn(&c.h);
    int waiting = c.fds[0];
    c.fds[0] = harness_dial(&c.h);
    static const char request[] = "GET /0 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
    assert_int_equal(write(c.fds[0], request, strlen(request)), strlen(request));
    unsigned before = c.served_by_all;
    struct pollfd answer = {.fd = c.fds[0], .events = POLLIN};
    while (poll(&answer, 1, 0) == 0)
        harness_turn(&c.h);
    assert_true(c.served_by_all - before < CLIENTS - 2);
    close(waiting);
    crowd_end(&c);
}

static void test_connections_do_not_wait_for_a_turn_each(void **state)
{
    (void)state;
    struct crowd c;
    crowd_begin(&c);
    harness_turn(&c.h);
    size_t before = transport_count();
    int fds[20];
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++)
        fds[i] = harness_dial(&c.h);
    harness_turn(&c.h);
    assert_int_equal(transport_count() - before, ARRAY_COUNT(fds));
    c.is_slow = false;
    struct buf answer AUTO_BUF = BUF_INIT;
    harness_puts(&c.h, fds[10], "GET /0 HTTP/1.1\r\nHost: a\r\n\r\n");
    harness_receive(&c.h, fds[10], &answer, "HTTP/1.1 200 ");
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++)
        close(fds[i]);
    crowd_end(&c);
}

// The kernel's TCP_USER_TIMEOUT would end this stream.
static void test_a_peer_that_only_stops_reading_stays(void **state)
{
    (void)state;
    struct harness h;
    harness_init(&h, &(struct http_options){.stream_timeout_ns = 2 * NS_PER_S});
    int fd = harness_dial(&h);
    harness_puts(&h, fd, "GET /stream HTTP/1.1\r\nHost: a\r\n\r\n");
    HARNESS_UNTIL(&h, h.stream != NULL);
    static const char zeros[1 << 20];
    for (int i = 0; i < 16; i++)
        http_stream_send(h.stream, zeros, sizeof(zeros));
    harness_turn_for(&h, 3500);
    assert_int_equal(h.stream_closed, 0);
    assert_true(http_stream_queued(h.stream) > 0);
    close(fd);
    HARNESS_UNTIL(&h, h.stream_closed == 1);
    harness_free(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_everybody_is_read_in_turn),
        cmocka_unit_test(test_a_timeout_waits_for_unread_input),
        cmocka_unit_test(test_a_new_connection_goes_first),
        cmocka_unit_test(test_connections_do_not_wait_for_a_turn_each),
        cmocka_unit_test(test_a_peer_that_only_stops_reading_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
