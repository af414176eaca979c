// SPDX-License-Identifier: Apache-2.0
//
// The connection between srun and a node, through a relay that records and alters its bytes.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "net/pki.h"
#include "net/tls_session.h"
#include "slurm/step.h"

enum { SRUN, NODE, HEAD_SIZE = 12, HELLO_SIZE = HEAD_SIZE + SLURM_HELLO_SIZE, ROUNDS = 6 };

#define KEY "0123456789abcdef0123456789abcdef"
#define CONTEXT "17 1"

static const char *const said[] = {[SRUN] = "env=MARKED=variable", [NODE] = "marked output"};
static const struct slurm_terms usual = {.key = KEY, .context = CONTEXT};

struct end {
    struct slurm_link link;
    int relay;       // the relay's socket to this end
    struct buf wire; // all that this end has sent
    size_t altered;  // the number of the byte of it that the relay alters, from 1
    int result;      // 1 once a frame has come, or the error
};

static void open_end(struct end *end, int side, struct slurm_terms terms)
{
    int fds[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    *end = (struct end){.relay = fds[1]};
    terms.is_node = side == NODE;
    slurm_link_open(&end->link, fds[0], &terms);
    slurm_link_send(&end->link, SLURM_START, 0, said[side], strlen(said[side]));
}

static void close_end(struct end *end)
{
    slurm_link_close(&end->link);
    close(end->relay);
    buf_free(&end->wire);
}

// Lets an end read and write. Returns how many bytes it has added to its wire.
static size_t turn(struct end *end)
{
    struct slurm_frame frame;
    slurm_link_pump(&end->link);
    if (end->result == 0 && (end->result = slurm_link_next(&end->link, &frame)) > 0) {
        const char *expected = said[!end->link.terms.is_node];
        assert_int_equal(frame.size, strlen(expected));
        assert_memory_equal(frame.data, expected, frame.size);
    }
    slurm_link_pump(&end->link);
    char data[4096];
    ssize_t size = read(end->relay, data, sizeof(data));
    buf_append(&end->wire, data, size > 0 ? (size_t)size : 0);
    return size > 0 ? (size_t)size : 0;
}

static void give(const struct end *end, const void *data, size_t size)
{
    assert_int_equal(write(end->relay, data, size), size);
}

static void relay(struct end ends[2])
{
    for (int i = 0; i < 2 * ROUNDS; i++) {
        struct end *from = &ends[i % 2];
        size_t before = from->wire.size, size = turn(from);
        if (from->altered > before && from->altered <= before + size)
            from->wire.data[from->altered - 1] ^= 1;
        if (size > 0)
            give(&ends[1 - i % 2], from->wire.data + before, size);
    }
}

static bool shows(const struct end *end, const char *text)
{
    return memmem(end->wire.data, end->wire.size, text, strlen(text)) != NULL;
}

static void assert_explains(const struct end *end, const char *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    assert_non_null(strstr(slurm_link_explain(&end->link, arena), text));
}

static void test_the_wire_shows_nothing(void **state)
{
    (void)state;
    struct end ends[2];
    open_end(&ends[SRUN], SRUN, usual);
    open_end(&ends[NODE], NODE, usual);
    relay(ends);
    for (int side = 0; side < 2; side++) {
        assert_int_equal(ends[side].result, 1);
        assert_false(shows(&ends[side], said[side]));
        assert_false(shows(&ends[side], KEY));
        close_end(&ends[side]);
    }
}

static void test_only_the_job_gets_through_to_a_node(void **state)
{
    (void)state;
    static const struct slurm_terms strangers[] = {{.key = "another", .context = CONTEXT},
                                                   {.key = "", .context = CONTEXT},
                                                   {.key = KEY, .context = "18 1"}};
    for (size_t i = 0; i < sizeof(strangers) / sizeof(strangers[0]); i++) {
        struct end ends[2];
        open_end(&ends[SRUN], SRUN, strangers[i]);
        open_end(&ends[NODE], NODE, usual);
        relay(ends);
        assert_explains(&ends[SRUN], "the other side refuses TLS");
        for (int side = 0; side < 2; side++) {
            assert_int_equal(ends[side].result, -EACCES);
            assert_false(ends[side].link.is_trusted);
            close_end(&ends[side]);
        }
    }
}

// turn() checks each frame that arrives. Some bytes have no meaning, such as the rest of a nonce.
static void test_no_altered_byte_changes_or_shows_a_frame(void **state)
{
    (void)state;
    for (int side = 0; side < 2; side++) {
        for (size_t at = 1, size = 1; at <= size; at += 7) {
            struct end ends[2];
            open_end(&ends[SRUN], SRUN, usual);
            open_end(&ends[NODE], NODE, usual);
            ends[side].altered = at;
            relay(ends);
            size = ends[side].wire.size > size ? ends[side].wire.size : size;
            if (at + strlen(said[side]) > size && ends[side].link.is_trusted)
                assert_int_equal(ends[!side].result, -EACCES);
            for (int i = 0; i < 2; i++) {
                assert_false(shows(&ends[i], said[i]));
                close_end(&ends[i]);
            }
        }
    }
}

static void test_nobody_can_talk_both_ends_out_of_tls(void **state)
{
    (void)state;
    struct end ends[2];
    for (int side = 0; side < 2; side++) {
        open_end(&ends[side], side, usual);
        ends[side].altered = HEAD_SIZE + 1;
    }
    relay(ends);
    for (int side = 0; side < 2; side++) {
        assert_null(ends[side].link.tls);
        assert_int_equal(ends[side].result, -EACCES);
        assert_false(shows(&ends[side], said[side]));
        close_end(&ends[side]);
    }
}

static void give_plainly(const struct end *end, enum slurm_frame_type type, const void *data,
                         size_t size)
{
    give(end, (unsigned char[HEAD_SIZE]){[3] = type, [11] = size}, HEAD_SIZE);
    give(end, data, size);
}

static void test_an_end_without_tls_is_refused(void **state)
{
    (void)state;
    for (int side = 0; side < 2; side++) {
        struct end end;
        open_end(&end, side, usual);
        give_plainly(&end, SLURM_HELLO, "abcdefghijklmnop", SLURM_HELLO_SIZE);
        give_plainly(&end, SLURM_START, said[!side], strlen(said[!side]));
        turn(&end);
        assert_int_equal(end.result, -EACCES);
        assert_int_equal(end.wire.size, HELLO_SIZE);
        assert_explains(&end, "lacks TLS");
        close_end(&end);
    }
}

// The frame waits in the same piece as the hello, until the true srun has finished the handshake.
static void test_a_plain_frame_behind_the_hello_is_not_taken(void **state)
{
    (void)state;
    struct end ends[2];
    open_end(&ends[SRUN], SRUN, usual);
    open_end(&ends[NODE], NODE, usual);
    assert_int_equal(turn(&ends[SRUN]), HELLO_SIZE);
    give(&ends[NODE], ends[SRUN].wire.data, HELLO_SIZE);
    give_plainly(&ends[NODE], SLURM_START, "arg=id", strlen("arg=id"));
    relay(ends);
    assert_int_equal(ends[NODE].result, -EACCES);
    close_end(&ends[SRUN]);
    close_end(&ends[NODE]);
}

static struct tls_session *make_server_with_certificate(void)
{
    struct pki_authority own;
    assert_int_equal(pki_make_authority(time(NULL), &own, NULL), 0);
    const struct tls_trust_options options = {
        .checks_nothing = true, .certificate = own.certificate, .key = own.key};
    struct tls_goal goal = {0};
    assert_int_equal(tls_trust_new(&options, &goal.trust, NULL), 0);
    struct tls_session *server = tls_session_new(NULL, &goal);
    tls_goal_free(&goal);
    pki_authority_free(&own);
    return server;
}

// TLS lets such a server ignore the key and finish the handshake.
static void test_srun_tells_a_server_with_a_certificate_nothing(void **state)
{
    (void)state;
    struct end end;
    open_end(&end, SRUN, usual);
    struct tls_session *server = make_server_with_certificate();
    size_t at = turn(&end);
    give_plainly(&end, SLURM_HELLO, "TLS1.3abcdefghij", SLURM_HELLO_SIZE);
    int r = TLS_NEEDS_MORE;
    for (int i = 0; i < ROUNDS && r == TLS_NEEDS_MORE; i++) {
        AUTO_BUF struct buf out = BUF_INIT;
        size_t used;
        turn(&end);
        r = tls_session_shake(server, end.wire.data + at, end.wire.size - at, &used, &out, NULL);
        at += used;
        if (out.size > 0)
            give(&end, out.data, out.size);
    }
    turn(&end);
    assert_int_equal(r, TLS_DONE);
    assert_int_equal(end.wire.size, at);
    assert_int_equal(end.result, -EACCES);
    assert_explains(&end, "lacks the key");
    tls_session_free(server);
    close_end(&end);
}

static int option_of(int fd, int level, int name)
{
    int value = -1;
    assert_int_equal(getsockopt(fd, level, name, &value, &(socklen_t){sizeof(value)}), 0);
    return value;
}

static void test_silence_has_the_kernels_span_unless_it_is_limited(void **state)
{
    (void)state;
    static const int names[] = {TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT};
    struct slurm_link link;
    int plain = socket(AF_INET, SOCK_STREAM, 0);
    slurm_link_open(&link, socket(AF_INET, SOCK_STREAM, 0), &(struct slurm_terms){0});
    assert_int_equal(option_of(link.fd, SOL_SOCKET, SO_KEEPALIVE), 1);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        assert_int_equal(option_of(link.fd, IPPROTO_TCP, names[i]),
                         option_of(plain, IPPROTO_TCP, names[i]));
    slurm_link_limit_silence(&link);
    int idle = option_of(link.fd, IPPROTO_TCP, TCP_KEEPIDLE);
    int pause = option_of(link.fd, IPPROTO_TCP, TCP_KEEPINTVL);
    int count = option_of(link.fd, IPPROTO_TCP, TCP_KEEPCNT);
    assert_int_equal(idle + count * pause, 10 * 60);
    assert_true((count - 1) * pause >= 8 * 60); // an outage that begins at the first probe
    assert_int_equal(option_of(link.fd, IPPROTO_TCP, TCP_USER_TIMEOUT), 0);
    slurm_link_close(&link);
    close(plain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_wire_shows_nothing),
        cmocka_unit_test(test_only_the_job_gets_through_to_a_node),
        cmocka_unit_test(test_no_altered_byte_changes_or_shows_a_frame),
        cmocka_unit_test(test_nobody_can_talk_both_ends_out_of_tls),
        cmocka_unit_test(test_an_end_without_tls_is_refused),
        cmocka_unit_test(test_a_plain_frame_behind_the_hello_is_not_taken),
        cmocka_unit_test(test_srun_tells_a_server_with_a_certificate_nothing),
        cmocka_unit_test(test_silence_has_the_kernels_span_unless_it_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
