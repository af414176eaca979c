// SPDX-License-Identifier: Apache-2.0
//
// Follows the roster. One request waits at the leader. If that fails, the other masters are asked
// in turn, since the leader may be a master that this machine has not heard of.
//
// Any master may bring a newer roster. Only the leader may bring another one, as it does after a
// restore. A removed master brings none, because TLS accepts only the keys in the roster.

#include <inttypes.h>
#include <string.h>

#include "auth/roster_address.h"
#include "base/log.h"
#include "base/text.h"
#include "door/internal.h"
#include "membership/roster_feed.h"
#include "net/http_ask.h"
#include "wire/wire.h"

#define ANSWER_NS (40 * NS_PER_S) // a master holds the request for 30 s
#define PAUSE_MIN_NS (20 * NS_PER_MS)
#define PAUSE_MAX_NS (4 * NS_PER_S)
#define SAME_PAUSE_NS (100 * NS_PER_MS)  // after an answer that changed nothing
#define TROUBLE_AFTER_NS (15 * NS_PER_S) // an election is no trouble

struct follower {
    struct door *door;
    struct http_client *client;
    struct address address;  // of the client
    struct tls_trust *trust; // of the client, which holds it
    struct http_answer answer;
    struct timer timer;
    unsigned failures; // in a row
    int64_t failing_since, pause_ns;
    struct error trouble;
};

void follower_note_failure(struct follower *f, const char *why)
{
    int64_t now = env_now(f->door->env).mono;
    if (f->failures++ == 0)
        f->failing_since = now;
    if (why != NULL && now - f->failing_since > TROUBLE_AFTER_NS) {
        bool is_new = f->trouble.code == 0;
        error_set(&f->trouble, -1,
                  "No master gives the roster: %.800s. If most masters have new addresses, run "
                  "`mesos cluster readdress` on each machine",
                  why);
        if (is_new)
            log_warning("%s", f->trouble.text);
    }
}

static void take_failure(struct follower *f, const char *why)
{
    follower_note_failure(f, why);
    f->client = http_client_free(f->client);
    env_timer_set(f->door->env, &f->timer, env_jitter(f->pause_ns));
    f->pause_ns = 2 * f->pause_ns < PAUSE_MAX_NS ? 2 * f->pause_ns : PAUSE_MAX_NS;
}

void follower_note_success(struct follower *f)
{
    if (f->trouble.code != 0)
        log_info("A master gives the roster again");
    f->trouble.code = 0;
    f->failures = 0;
}

static void take_success(struct follower *f, int64_t pause_ns)
{
    follower_note_success(f);
    f->pause_ns = PAUSE_MIN_NS;
    env_timer_set(f->door->env, &f->timer, pause_ns);
}

// Whether the master that was asked has yet to learn its new address. Its roster would undo `mesos
// cluster readdress` on this machine.
static bool is_unaware_of_move(const struct follower *f, const struct roster *roster)
{
    const Meseta__Roster__Roster *own = roster_message(f->door->roster);
    char asked[ADDRESS_TEXT_SIZE];
    address_text(&f->address, asked);
    for (size_t i = 0; i < own->n_masters; i++) {
        const Meseta__Roster__Roster__Master *told =
            roster_find_master(roster, own->masters[i]->key);
        if (told != NULL && strcmp(roster_master_address(own->masters[i]).text, asked) == 0)
            return strcmp(roster_master_address(told).text, asked) != 0;
    }
    return false;
}

static void take_roster(struct follower *f, const char *text)
{
    struct door *door = f->door;
    struct roster *roster;
    struct error err;
    if (roster_parse(text, strlen(text), &roster, &err) < 0) {
        take_failure(f, err.text);
        return;
    }
    const Meseta__Roster__Roster *got = roster_message(roster), *own = roster_message(door->roster);
    bool is_newer = got->version > own->version;
    bool is_leaders = door->has_leader && address_is_equal(&f->address, &door->leader);
    if (wire_is_equal(&got->base, &own->base)) {
        roster_free(roster);
        take_success(f, SAME_PAUSE_NS);
        return;
    }
    if (!is_leaders && (!is_newer || is_unaware_of_move(f, roster))) {
        roster_free(roster);
        take_failure(f, "a master that does not lead has an older one");
        return;
    }
    if (!is_newer)
        log_warning("The leader has an older roster, as after a restore. mesos-door takes it");
    if (door_take_roster(door, roster, text, &err) < 0)
        take_failure(f, err.text);
    else
        take_success(f, 0);
}

static void on_answered(void *ctx, const struct error *err)
{
    struct follower *f = ctx;
    int status = f->answer.status;
    const char *text = f->answer.body.size > 0 ? text_trim(f->answer.body.data) : "";
    if (err != NULL) {
        take_failure(f, err->text);
    } else if (status == 304) {
        take_success(f, SAME_PAUSE_NS);
    } else if (status == 200) {
        take_roster(f, text);
    } else {
        if (status == 401 || status == 403)
            renewer_on_refusal(f->door->renewer);
        take_failure(f, status == 307 ? NULL : text);
    }
}

static void on_timer(struct timer *timer, struct instant)
{
    struct follower *f = CONTAINER_OF(timer, struct follower, timer);
    struct door *door = f->door;
    if (door->is_removed || door->relies_on_agent)
        return;
    struct address address = door_pick_master(door, f->failures);
    if (f->trust != door->own_trust || !address_is_equal(&address, &f->address))
        f->client = http_client_free(f->client);
    if (f->client == NULL) {
        f->address = address;
        f->trust = door->own_trust;
        f->client = http_client_new(door->env, address.host, address.port);
        http_client_use_trust(f->client, f->trust);
    }
    // With its version in the request, a standby answers only if it has a newer one.
    AUTO_FREE char *target =
        mem_printf("/meseta/roster?seen=%" PRIu64, roster_message(door->roster)->version);
    char digest[PKI_FINGERPRINT_SIZE];
    roster_digest(door->roster, digest);
    const struct http_header header = {ROSTER_DIGEST_HEADER, digest};
    const struct http_call_options options = {.method = "GET",
                                              .target = target,
                                              .headers = &header,
                                              .header_count = 1,
                                              .timeout_ns = ANSWER_NS};
    http_client_ask(f->client, &options, &f->answer, on_answered, f);
}

void follower_ask_again(struct follower *f)
{
    f->client = http_client_free(f->client);
    f->failures = 0;
    f->trouble.code = 0;
    f->pause_ns = PAUSE_MIN_NS;
    env_timer_set(f->door->env, &f->timer, 0);
}

const char *follower_trouble(const struct follower *f)
{
    return f->trouble.code != 0 ? f->trouble.text : NULL;
}

struct follower *follower_new(struct door *door)
{
    struct follower *f = mem_zalloc(sizeof(*f));
    f->door = door;
    f->timer.run = on_timer;
    buf_init(&f->answer.body, ROSTER_SIZE_MAX);
    follower_ask_again(f);
    return f;
}

void follower_free(struct follower *f)
{
    env_timer_cancel(f->door->env, &f->timer);
    http_client_free(f->client);
    buf_free(&f->answer.body);
    mem_free(f);
}
