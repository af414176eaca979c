// SPDX-License-Identifier: Apache-2.0
//
// Login for drivers and agents of Apache Mesos, by CRAM-MD5 (RFC 2195), which never sends the
// secret. A separate libprocess actor logs in for the driver. The gate then takes the driver for
// that principal as long as it connects from the same address.
//
//   AuthenticateMessage ──> mechanisms ──> AuthenticationStartMessage ──> challenge
//                            ──> AuthenticationStepMessage ──> completed, or failed
//
// If no login is required, every attempt succeeds, just as an unneeded HTTP password is ignored.

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>

#include "auth/credentials.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "libprocess/message.h"
#include "masterd/drivers.h"
#include "masterd/move/old_agents.h"
#include "proto/libprocess.pb-c.h"
#include "wire/wire.h"

#define SESSION_NS (15 * NS_PER_S)
#define FAILURE_NS NS_PER_S // delay of a refusal, to slow down guessing

enum {
    SESSION_COUNT_MAX = 10 * 1000,
    SESSION_COUNT_OF_IP_MAX = 100, // so that one host cannot lock others out
    LOGIN_COUNT_MAX = 10 * 1000,
    CHALLENGE_SIZE = 80,
    MD5_SIZE = 16,
};

struct session {
    struct master_server *server;
    struct libprocess_route route; // to the actor that logs in
    struct libprocess_address driver;
    char ip[LIBPROCESS_IP_MAX + 1]; // where replies go
    char peer_ip[LIBPROCESS_IP_MAX + 1];
    char challenge[CHALLENGE_SIZE]; // "": none was sent
    bool has_failed;                // the timer sends the refusal
    struct timer timer;
};

struct driver_login {
    char peer_ip[LIBPROCESS_IP_MAX + 1];
    char *principal;
};

static void session_free(struct session *s)
{
    map_remove(&s->server->drivers->sessions, s->route.to.text);
    env_timer_cancel(s->server->env, &s->timer);
    mem_free(s);
}

static void send_to(struct session *s, const ProtobufCMessage *message)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    libprocess_put(&s->route, message, &bytes);
    libprocess_send_once(s->server->drivers->out, s->ip, s->route.to.port, &bytes);
}

static void on_time_over(struct timer *timer, struct instant)
{
    struct session *s = CONTAINER_OF(timer, struct session, timer);
    Mesos__Internal__AuthenticationFailedMessage failed =
        MESOS__INTERNAL__AUTHENTICATION_FAILED_MESSAGE__INIT;
    if (s->has_failed)
        send_to(s, &failed.base);
    session_free(s);
}

static void login_free(struct driver_login *login)
{
    if (login != NULL) {
        mem_free(login->principal);
        mem_free(login);
    }
}

void master_driver_login_free(struct master_server *server)
{
    struct master_drivers *drivers = server->drivers;
    MAP_FOREACH (&drivers->sessions, entry)
        session_free(entry->value);
    MAP_FOREACH (&drivers->logins, entry)
        login_free(entry->value);
    map_free(&drivers->sessions);
    map_free(&drivers->logins);
}

// ---- who has logged in ----

const char *master_driver_principal(void *ctx, const struct http_request *r)
{
    const struct master_server *server = ctx;
    struct libprocess_address address;
    char name[TRANSPORT_NAME_SIZE];
    char ip[LIBPROCESS_IP_MAX + 1];
    http_peer(r, name);
    if (libprocess_address_of_sender(http_get_header(r, "Libprocess-From"),
                                     http_get_header(r, "User-Agent"), &address, NULL) < 0 ||
        !libprocess_peer_ip(name, ip))
        return NULL;
    const struct driver_login *login = map_get(&server->drivers->logins, address.text);
    if (login != NULL && strcmp(login->peer_ip, ip) == 0)
        return login->principal;
    log_warning("Refused the driver %s, which has not logged in", address.text);
    return NULL;
}

static bool is_connected(const struct master_server *server, const char *address)
{
    return map_has(&server->drivers->by_address, address) ||
           map_has(&server->old_agents->by_address, address);
}

// At the limit, drops the oldest logins whose drivers are not connected.
static void make_room(struct master_server *server)
{
    struct master_drivers *drivers = server->drivers;
    MAP_FOREACH (&drivers->logins, entry) {
        if (drivers->logins.count < LOGIN_COUNT_MAX)
            return;
        if (!is_connected(server, entry->key)) {
            login_free(entry->value);
            map_remove(&drivers->logins, entry->key);
        }
    }
}

// Stores the login. Returns false if that driver is connected from another address.
static bool remember(const struct session *s, const char *principal)
{
    struct master_drivers *drivers = s->server->drivers;
    const struct driver_login *former = map_get(&drivers->logins, s->driver.text);
    if (former != NULL && strcmp(former->peer_ip, s->peer_ip) != 0 &&
        is_connected(s->server, s->driver.text))
        return false;
    make_room(s->server);
    struct driver_login *login = mem_zalloc(sizeof(*login));
    memcpy(login->peer_ip, s->peer_ip, sizeof(login->peer_ip));
    login->principal = mem_strdup(principal);
    login_free(map_put(&drivers->logins, s->driver.text, login));
    return true;
}

// ---- the steps ----

static bool has_room(const struct map *sessions, const char *peer_ip)
{
    size_t count = 0;
    MAP_FOREACH (sessions, entry)
        count += strcmp(((const struct session *)entry->value)->peer_ip, peer_ip) == 0;
    return sessions->count < SESSION_COUNT_MAX && count < SESSION_COUNT_OF_IP_MAX;
}

static void begin(struct master_server *server, struct http_request *r,
                  const struct libprocess_address *sender, const ProtobufCMessage *message)
{
    const Mesos__Internal__AuthenticateMessage *m = (const void *)message;
    server->drivers->logins_asked++;
    struct map *sessions = &server->drivers->sessions;
    struct session *s = map_get(sessions, sender->text);
    struct libprocess_address driver;
    char ip[LIBPROCESS_IP_MAX + 1], peer_ip[LIBPROCESS_IP_MAX + 1];
    if (libprocess_address_parse(m->pid, &driver, NULL) < 0 ||
        !master_driver_ips(server, r, sender, ip, peer_ip) ||
        (s == NULL && !has_room(sessions, peer_ip)))
        return;
    if (s == NULL) {
        s = mem_zalloc(sizeof(*s));
        s->server = server;
        s->route.to = *sender;
        s->timer.run = on_time_over;
        map_put(sessions, sender->text, s);
    }
    s->driver = driver;
    s->challenge[0] = '\0';
    s->has_failed = false;
    env_timeout_set(server->env, &s->timer, SESSION_NS);
    master_driver_self(server, r, &s->route.from);
    memcpy(s->ip, ip, sizeof(s->ip));
    memcpy(s->peer_ip, peer_ip, sizeof(s->peer_ip));
    char mechanism[] = "CRAM-MD5";
    char *mechanisms[] = {mechanism};
    Mesos__Internal__AuthenticationMechanismsMessage answer =
        MESOS__INTERNAL__AUTHENTICATION_MECHANISMS_MESSAGE__INIT;
    answer.n_mechanisms = ARRAY_COUNT(mechanisms);
    answer.mechanisms = mechanisms;
    send_to(s, &answer.base);
}

static void complete(struct session *s)
{
    Mesos__Internal__AuthenticationCompletedMessage answer =
        MESOS__INTERNAL__AUTHENTICATION_COMPLETED_MESSAGE__INIT;
    send_to(s, &answer.base);
    session_free(s);
}

static void challenge(struct session *s)
{
    struct master_server *server = s->server;
    bool is_agent = text_starts_with(s->driver.name, "slave(");
    if (!api_router_is_closed(server->router, is_agent ? API_REALM_AGENT : API_REALM_SCHEDULER)) {
        complete(s);
        return;
    }
    text_format(s->challenge, sizeof(s->challenge), "<%llu%llu.%lld@master>",
                (unsigned long long)env_random_u64(), (unsigned long long)env_random_u64(),
                (long long)(env_now(server->env).wall / NS_PER_S));
    Mesos__Internal__AuthenticationStepMessage answer =
        MESOS__INTERNAL__AUTHENTICATION_STEP_MESSAGE__INIT;
    answer.data =
        (ProtobufCBinaryData){.data = (uint8_t *)s->challenge, .len = strlen(s->challenge)};
    send_to(s, &answer.base);
}

// Checks an answer "principal hmac", and cuts it down to the principal, which may contain spaces.
static bool is_right(const struct session *s, char *answer)
{
    char *space = strrchr(answer, ' ');
    if (space == NULL || s->challenge[0] == '\0')
        return false;
    *space = '\0';
    bool is_hashed = false;
    const char *secret = api_router_secret(s->server->router, answer, &is_hashed);
    if (is_hashed)
        log_error("The driver %s cannot log in as '%s': its secret stands hashed in --credentials, "
                  "and CRAM-MD5 needs it as it is",
                  s->driver.text, answer);
    unsigned char mac[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    const char *key = secret != NULL ? secret : ""; // an unknown principal takes as long
    if (HMAC(EVP_md5(), key, (int)strlen(key), (const unsigned char *)s->challenge,
             strlen(s->challenge), mac, &size) == NULL ||
        size != MD5_SIZE)
        return false;
    char expected[2 * MD5_SIZE + 1];
    for (size_t i = 0; i < MD5_SIZE; i++)
        text_format(expected + 2 * i, 3, "%x%x", mac[i] >> 4, mac[i] & 15);
    return credential_is_secret(expected, space + 1) && secret != NULL && !is_hashed;
}

static void check(struct session *s, const ProtobufCBinaryData *data)
{
    AUTO_FREE char *answer = mem_strndup((const char *)data->data, data->len);
    if (is_right(s, answer) && remember(s, answer)) { // `answer` is only the principal by now
        log_info("The driver %s has logged in as '%s'", s->driver.text, answer);
        complete(s);
        return;
    }
    log_warning("Refused the driver %s: no such principal, or another secret", s->driver.text);
    s->challenge[0] = '\0';
    s->has_failed = true;
    env_timer_set(s->server->env, &s->timer, FAILURE_NS);
}

// ---- messages ----

static void receive(void *ctx, struct http_request *r)
{
    struct master_server *server = ctx;
    static const ProtobufCMessageDescriptor *const known[] = {
        &mesos__internal__authenticate_message__descriptor,
        &mesos__internal__authentication_start_message__descriptor,
        &mesos__internal__authentication_step_message__descriptor,
    };
    struct libprocess_address sender;
    struct error err;
    ProtobufCMessage *message = NULL;
    size_t size;
    const void *data = http_body(r, &size);
    size_t i = 0;
    while (i + 1 < ARRAY_COUNT(known) && strcmp(known[i]->name, libprocess_name(http_path(r))) != 0)
        i++;
    if (!master_require_leader(server, r))
        return;
    if (libprocess_address_of_sender(http_get_header(r, "Libprocess-From"),
                                     http_get_header(r, "User-Agent"), &sender, &err) < 0 ||
        wire_decode(known[i], http_arena(r), data, size, &message, &err) < 0) {
        http_respond_text(r, 400, "%s", err.text);
        return;
    }
    struct session *s = map_get(&server->drivers->sessions, sender.text);
    char name[TRANSPORT_NAME_SIZE];
    char ip[LIBPROCESS_IP_MAX + 1];
    http_peer(r, name);
    if (s != NULL && (!libprocess_peer_ip(name, ip) || strcmp(ip, s->peer_ip) != 0))
        log_warning("Dropping a message from %s in the name of %s", name, sender.text);
    else if (i == 0)
        begin(server, r, &sender, message);
    else if (s != NULL && !s->has_failed && i == 1)
        challenge(s);
    else if (s != NULL && !s->has_failed)
        check(s, &((const Mesos__Internal__AuthenticationStepMessage *)message)->data);
    http_respond_status(r, 202);
}

#define HELP "Lets drivers of Apache Mesos' libmesos log in."
const struct api_route master_driver_login_routes[] = {
    {"/mesos.internal.AuthenticateMessage", ACTION_ANYBODY, "POST", receive, HELP},
    {"/mesos.internal.AuthenticationStartMessage", ACTION_ANYBODY, "POST", receive, HELP},
    {"/mesos.internal.AuthenticationStepMessage", ACTION_ANYBODY, "POST", receive, HELP},
    {0},
};
