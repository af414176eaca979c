// SPDX-License-Identifier: Apache-2.0
//
// Renews the machine's certificates, one at a time. The request proves the key by itself, so the
// connection shows no certificate, and one that has long expired is no obstacle.
//
//   due -> find the address, if the old one is gone (mover.h) -> sign the request -> ask the leader

#include <arpa/inet.h>
#include <string.h>

#include "access/access.h"
#include "auth/roster_address.h"
#include "base/arena.h"
#include "base/codes.h"
#include "base/log.h"
#include "base/text.h"
#include "door/internal.h"
#include "door/mover.h"
#include "env/own_address.h"
#include "membership/membership.h"
#include "wire/json_tree.h"

#define LOOK_NS NS_PER_S
#define PATIENCE_NS (5 * NS_PER_S)
#define PAUSE_MIN_NS (2 * NS_PER_S)
#define PAUSE_MAX_NS (60 * NS_PER_S)
#define DATES_PAUSE_MAX_NS (300 * NS_PER_S)
#define NEW_AUTHORITY_NS (3 * NS_PER_S) // the agents spread their requests over this time

enum { CLOCKS_APART_MAX_S = 60, ADDRESSES_MAX = 8 };

struct plan {
    int64_t begins, expires; // of the certificate, in seconds since 1970
    int64_t at;              // when it is due, in seconds since 1970
    int64_t not_before;      // monotonic; so a clock that is ahead causes no flood of renewals
    int64_t forced_at;       // monotonic; when it is due whatever its dates are. 0: never
};

// Attempts to replace a certificate that is not valid by this machine's clock. While a clock is
// wrong, the next certificate is no better, so the pause between them grows.
struct retry {
    int64_t not_before; // monotonic
    int64_t pause_ns;   // 0: the certificate is valid
};

struct addresses {
    struct sockaddr_in items[ADDRESSES_MAX];
    size_t count;
};

struct signing {
    struct env_work work;
    struct renewer *renewer;
    char *key, *request;
    char *bare_request; // names no hosts
    struct pki_hosts hosts;
    struct error err;
};

struct renewer {
    struct door *door;
    struct mover *mover;
    struct plan plans[MEMBER_KIND_COUNT];
    struct retry retries[MEMBER_KIND_COUNT];
    struct timer timer; // not set during an attempt
    int64_t pause_ns;   // after the next failure
    int64_t renewed_at; // monotonic
    bool is_refused;    // a master has refused own_trust since the last renewal
    struct error trouble;
    struct error lack;     // a new certificate lacks the machine's address
    int64_t lack_pause_ns; // until it asks for that again
    struct addresses seen; // at the last look
    // The attempt.
    enum member_kind kind;
    bool has_new_roster;
    char address[PKI_HOST_SIZE];
    struct signing *signing;
    char *body, *bare_body;
    struct errand *errand;
};

// ---- when ----

static struct pki_facts read_facts(const struct door *door, enum member_kind kind)
{
    struct pki_facts facts = {0}; // the door has read each certificate before it took it
    (void)pki_read_certificate(door->certificates[kind], &facts, NULL);
    return facts;
}

static void force(struct renewer *n, enum member_kind kind, int64_t delay_ns)
{
    struct plan *plan = &n->plans[kind];
    int64_t at = env_now(n->door->env).mono + delay_ns;
    if (n->door->keys[kind] != NULL && (plan->forced_at == 0 || at < plan->forced_at))
        plan->forced_at = at;
}

static void force_both(struct renewer *n)
{
    force(n, MEMBER_KIND_MASTER, 0);
    force(n, MEMBER_KIND_AGENT, 0);
}

// Whether the certificate of that kind is for this name or address.
static bool names_host(const struct door *door, enum member_kind kind, const char *host)
{
    AUTO_FREE struct pki_hosts *hosts = mem_zalloc(sizeof(*hosts));
    struct in6_addr ip;
    char spelled[INET6_ADDRSTRLEN];
    if (inet_pton(AF_INET6, host, &ip) == 1)
        host = inet_ntop(AF_INET6, &ip, spelled, sizeof(spelled));
    (void)pki_read_hosts(door->certificates[kind], hosts, NULL);
    for (size_t i = 0; i < hosts->count; i++)
        if (text_is_equal_nocase(hosts->names[i], host))
            return true;
    return false;
}

// Whether the certificate has this address first, where the leader puts a master's listed address.
static bool is_master_listed_here(const struct door *door)
{
    AUTO_FREE struct pki_hosts *hosts = mem_zalloc(sizeof(*hosts));
    (void)pki_read_hosts(door->certificates[MEMBER_KIND_MASTER], hosts, NULL);
    return text_is_equal_nocase(hosts->names[0], door->machine.address);
}

static bool names_own_address(const struct door *door, enum member_kind kind)
{
    return kind == MEMBER_KIND_MASTER ? is_master_listed_here(door)
                                      : names_host(door, kind, door->machine.address);
}

// Plans the next renewal, after a quarter to a third of the certificate's life.
static void plan_next(struct renewer *n, enum member_kind kind, bool is_fresh)
{
    struct pki_facts facts = read_facts(n->door, kind);
    int64_t life = facts.expires - facts.issued;
    int64_t wait = life > 0 ? life / 6 + env_jitter(life / 6) : 0;
    int64_t least = wait > 2 ? time_from_s(wait) : PAUSE_MIN_NS;
    n->plans[kind] = (struct plan){
        .begins = facts.issued - PKI_CLOCK_SLACK_S,
        .expires = facts.expires,
        .at = facts.issued + wait,
        .not_before = is_fresh ? time_add(env_now(n->door->env).mono, least / 2) : 0,
    };
}

void renewer_on_roster(struct renewer *n)
{
    struct door *door = n->door;
    const char *signer = roster_message(door->roster)->authorities[0];
    const Meseta__Roster__Roster__Master *own = door_own_master(door);
    n->has_new_roster = true;
    if (own != NULL && !text_is_equal_nocase(roster_master_host(own).text, door->machine.address))
        force(n, MEMBER_KIND_MASTER, PAUSE_MIN_NS);
    for (enum member_kind kind = 0; kind < MEMBER_KIND_PERSON; kind++) {
        if (door->keys[kind] == NULL)
            continue;
        struct pki_facts facts = read_facts(door, kind);
        if (roster_is_revoked(door->roster, facts.key))
            force(n, kind, 0); // the leader then says whether it is so
        else if (pki_verify(door->certificates[kind], signer, facts.issued, NULL) < 0)
            force(n, kind, kind == MEMBER_KIND_MASTER ? 0 : env_jitter(NEW_AUTHORITY_NS));
    }
}

void renewer_on_refusal(struct renewer *n)
{
    // A standby may refuse a good certificate for a while.
    bool is_fresh = n->renewed_at != 0 && env_now(n->door->env).mono - n->renewed_at < PAUSE_MIN_NS;
    n->is_refused = true;
    force(n, n->door->machine.kind, is_fresh ? PAUSE_MIN_NS : 0);
}

// Lists the node's addresses, or none if the operator has given an address.
static struct addresses list_addresses(const struct door *door)
{
    struct addresses all = {0};
    if (!door->machine.address_is_given)
        all.count = own_address_list(all.items, ADDRESSES_MAX);
    return all;
}

static bool has_address(const struct addresses *all, struct in_addr ip)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].sin_addr.s_addr == ip.s_addr)
            return true;
    return false;
}

// A lost address may come back after the door has dropped it, and the agent may still announce it.
static void notice_new_addresses(struct renewer *n)
{
    const struct addresses present = list_addresses(n->door);
    for (size_t i = 0; i < present.count; i++) {
        char text[INET_ADDRSTRLEN];
        const struct in_addr *ip = &present.items[i].sin_addr;
        if (has_address(&n->seen, *ip))
            continue;
        if (!names_host(n->door, MEMBER_KIND_AGENT, inet_ntop(AF_INET, ip, text, sizeof(text))))
            force_both(n);
    }
    n->seen = present;
}

// Checks the certificate's dates at each look, since the clock may be set at any time.
static void check_dates(struct renewer *n, enum member_kind kind, struct instant now)
{
    const struct plan *plan = &n->plans[kind];
    struct retry *retry = &n->retries[kind];
    int64_t seconds = now.wall / NS_PER_S;
    if (n->door->keys[kind] == NULL || (seconds >= plan->begins && seconds < plan->expires)) {
        *retry = (struct retry){0};
        return;
    }
    if (now.mono < retry->not_before)
        return;
    if (retry->pause_ns == 0 && seconds < plan->begins)
        log_warning("The certificate of this %s is not valid yet, so a clock is or was wrong. "
                    "Asking for a new certificate",
                    member_kind_name(kind));
    retry->pause_ns = retry->pause_ns == 0 ? PAUSE_MIN_NS : 2 * retry->pause_ns;
    retry->pause_ns = retry->pause_ns < DATES_PAUSE_MAX_NS ? retry->pause_ns : DATES_PAUSE_MAX_NS;
    retry->not_before = now.mono + retry->pause_ns;
    force(n, kind, 0);
}

static bool is_due(const struct renewer *n, enum member_kind kind, struct instant now)
{
    const struct plan *plan = &n->plans[kind];
    if (n->door->keys[kind] == NULL)
        return false;
    if (plan->forced_at != 0 && now.mono >= plan->forced_at)
        return true;
    return now.mono >= plan->not_before && now.wall / NS_PER_S >= plan->at;
}

// ---- the end of an attempt ----

static void fail(struct renewer *n, const char *why)
{
    struct door *door = n->door;
    struct error former = n->trouble;
    error_set(&n->trouble, -1, "The certificate of this %s cannot be renewed: %s",
              member_kind_name(n->kind), why);
    if (!door->is_removed && (former.code == 0 || strcmp(former.text, n->trouble.text) != 0))
        log_warning("%s", n->trouble.text);
    // A short certificate must get several attempts before its end.
    struct pki_facts facts = read_facts(door, n->kind);
    int64_t most = time_from_s(facts.expires - facts.issued) / 12;
    most = most > PAUSE_MAX_NS ? PAUSE_MAX_NS : most;
    env_timer_set(door->env, &n->timer, env_jitter(n->pause_ns));
    if (2 * n->pause_ns <= most)
        n->pause_ns *= 2;
}

static int take_certificate(struct renewer *n, const char *certificate, struct error *err)
{
    struct door *door = n->door;
    struct pki_facts facts;
    int r = pki_read_certificate(certificate, &facts, err);
    if (r < 0)
        return r;
    if (strcmp(facts.key, read_facts(door, n->kind).key) != 0)
        return error_set(err, -1, "the master has sent a certificate for another key");
    if (n->kind == door->machine.kind && door_show_certificate(door, certificate, err) < 0)
        return -1;
    mem_free(door->certificates[n->kind]);
    door->certificates[n->kind] = mem_strdup(certificate);
    int64_t apart = env_now(door->env).wall / NS_PER_S - facts.issued;
    if (apart > CLOCKS_APART_MAX_S || apart < -CLOCKS_APART_MAX_S)
        log_warning("This machine's clock is %lld s %s the leader's. Set the wrong one",
                    (long long)(apart > 0 ? apart : -apart), apart > 0 ? "ahead of" : "behind");
    return 0;
}

// Checks that the new certificate has our address. The leader leaves out an address that it may not
// sign for, or lists for another node. That node may have yet to move.
static void check_address(struct renewer *n)
{
    const struct door *door = n->door;
    if (names_own_address(door, n->kind)) {
        n->lack.code = 0;
        n->lack_pause_ns = PAUSE_MIN_NS;
        return;
    }
    bool is_new = n->lack.code == 0;
    error_set(
        &n->lack, -1,
        "The certificate lacks this machine's address %s, which another machine holds, or the "
        "site's CA forbids: see `mesos machine list` and `mesos cluster authority`",
        door->machine.address);
    if (is_new)
        log_warning("%s", n->lack.text);
    force(n, n->kind, n->lack_pause_ns);
    if (2 * n->lack_pause_ns <= PAUSE_MAX_NS)
        n->lack_pause_ns *= 2;
}

static void succeed(struct renewer *n)
{
    struct door *door = n->door;
    log_info("Renewed the certificate of this %s", member_kind_name(n->kind));
    if (strcmp(n->address, door->machine.address) != 0) {
        log_warning("This machine's address has changed from %s to %s", door->machine.address,
                    n->address);
        text_format(door->machine.address, sizeof(door->machine.address), "%s", n->address);
    }
    plan_next(n, n->kind, true);
    if (n->kind == MEMBER_KIND_MASTER &&
        !names_host(door, MEMBER_KIND_AGENT, door->machine.address))
        force(n, MEMBER_KIND_AGENT, 0); // it gets the hosts that the master's key has named
    if (n->has_new_roster)
        renewer_on_roster(n); // the leader may have signed before it
    check_address(n);
    n->trouble.code = 0;
    n->is_refused = false;
    n->pause_ns = PAUSE_MIN_NS;
    n->renewed_at = env_now(door->env).mono;
    saver_save(door->saver, SAVE_CERTIFICATES);
    env_timer_set(door->env, &n->timer, 0);
}

// The certificate in an answer, or "". The caller frees it.
static char *find_certificate(const char *text)
{
    struct arena *arena = arena_new(0, 0);
    struct json_tree *answer;
    bool is_json = json_tree_read(arena, text, strlen(text), &answer, NULL) == 0;
    char *certificate = mem_strdup(is_json ? json_tree_text(answer, "certificate") : "");
    arena_free(arena);
    return certificate;
}

// ---- asking ----

static void ask(struct renewer *n, const char *body, struct tls_trust *trust,
                const struct address *only,
                void (*on_result)(void *ctx, const struct errand_result *result))
{
    // Without `may_move`, a leader of 0.6.0 keeps a master at its former address.
    const struct errand_order order = {.target = "/meseta/renew?may_move=true",
                                       .body = body,
                                       .trust = trust,
                                       .only = only,
                                       .patience_ns = PATIENCE_NS,
                                       .on_result = on_result,
                                       .ctx = n};
    n->errand = errand_start(n->door, &order);
}

static void on_strangers_result(void *ctx, const struct errand_result *result)
{
    struct renewer *n = ctx;
    n->errand = NULL;
    AUTO_FREE char *certificate = find_certificate(result->text);
    if (result->status == 200)
        (void)door_show_certificate(n->door, certificate, NULL);
    n->pause_ns = PAUSE_MIN_NS;
    fail(n, "the leader cannot be reached, or is not yet in this machine's roster");
}

// Asks a leader that our roster lacks, without checking its certificate. A node that was off for
// long may know only standbys. They give the roster only for a valid certificate, which only the
// leader issues. The request names no hosts, so a replay changes none. The certificate serves only
// to get the roster.
static bool ask_stranger(struct renewer *n, const char *location)
{
    struct address leader;
    struct tls_trust *trust;
    if (location == NULL || !n->is_refused || n->kind != n->door->machine.kind)
        return false;
    if (address_parse_location(location, &leader, NULL) < 0)
        return false;
    if (tls_trust_new(&(struct tls_trust_options){.checks_nothing = true}, &trust, NULL) < 0)
        return false;
    ask(n, n->bare_body, trust, &leader, on_strangers_result);
    tls_trust_release(trust);
    return true;
}

static void on_result(void *ctx, const struct errand_result *result)
{
    struct renewer *n = ctx;
    struct error err;
    n->errand = NULL;
    if (result->status == 0 && ask_stranger(n, result->location))
        return;
    // --firewall_rules refuse with the same status. So does a leader from the past, which does not
    // know the key.
    if (result->status == 403 && result->code == CODE_KEY_REVOKED)
        door_note_removal(n->door);
    if (result->status != 200) {
        fail(n, result->text);
        return;
    }
    AUTO_FREE char *certificate = find_certificate(result->text);
    if (take_certificate(n, certificate, &err) < 0)
        fail(n, err.text);
    else
        succeed(n);
}

static void sign(struct env_work *work)
{
    struct signing *s = CONTAINER_OF(work, struct signing, work);
    const char *hosts[PKI_HOSTS_MAX];
    for (size_t i = 0; i < s->hosts.count; i++)
        hosts[i] = s->hosts.names[i];
    if (pki_make_request(s->key, NULL, 0, &s->bare_request, &s->err) == 0)
        (void)pki_make_request(s->key, hosts, s->hosts.count, &s->request, &s->err);
}

static void drop_signing(struct env_work *work)
{
    struct signing *s = CONTAINER_OF(work, struct signing, work);
    mem_free(s->key);
    mem_free(s->request);
    mem_free(s->bare_request);
    mem_free(s);
}

static void set_body(char **body, const char *request)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key_string(&w, "request", request);
    json_object_close(&w);
    mem_free(*body);
    *body = buf_take(&text);
}

static void on_signed(struct env_work *work)
{
    struct signing *s = CONTAINER_OF(work, struct signing, work);
    struct renewer *n = s->renewer;
    n->signing = NULL;
    if (s->request != NULL) {
        set_body(&n->body, s->request);
        set_body(&n->bare_body, s->bare_request);
        ask(n, n->body, n->door->bare_trust, NULL, on_result);
    } else {
        fail(n, s->err.text);
    }
    drop_signing(work);
}

static void add_host(struct pki_hosts *hosts, const char *host)
{
    for (size_t i = 0; i < hosts->count; i++)
        if (text_is_equal_nocase(hosts->names[i], host))
            return;
    if (hosts->count < PKI_HOSTS_MAX)
        text_format(hosts->names[hosts->count++], PKI_HOST_SIZE, "%s", host);
}

// Lists the hosts to request: the address first, then the former hosts, without lost addresses.
static void list_hosts(const struct renewer *n, struct pki_hosts *hosts)
{
    const struct door *door = n->door;
    AUTO_FREE struct pki_hosts *former = mem_zalloc(sizeof(*former));
    (void)pki_read_hosts(door->certificates[n->kind], former, NULL);
    add_host(hosts, n->address);
    for (size_t i = 0; i < former->count; i++) {
        const char *host = former->names[i];
        bool is_ip = host[strspn(host, "0123456789.")] == '\0';
        if (!is_ip || !own_address_is_gone(host))
            add_host(hosts, host);
    }
    for (size_t i = 0; i < n->seen.count; i++) {
        char text[INET_ADDRSTRLEN];
        add_host(hosts, inet_ntop(AF_INET, &n->seen.items[i].sin_addr, text, sizeof(text)));
    }
}

static void begin_signing(struct renewer *n, const char *address)
{
    text_format(n->address, sizeof(n->address), "%s", address);
    n->has_new_roster = false;
    struct signing *s = mem_zalloc(sizeof(*s));
    s->work = (struct env_work){.run = sign, .done = on_signed, .drop = drop_signing};
    s->renewer = n;
    s->key = mem_strdup(n->door->keys[n->kind]);
    list_hosts(n, &s->hosts);
    n->signing = s;
    env_work_start(n->door->env, ENV_POOL_SECRETS, &s->work);
}

// Goes on with the address that was found. Retries stay frequent, since a quorum may be waiting.
static void on_address(void *ctx, const char *address, const char *why)
{
    struct renewer *n = ctx;
    if (address == NULL || n->kind == MEMBER_KIND_MASTER)
        n->pause_ns = PAUSE_MIN_NS;
    if (address != NULL)
        begin_signing(n, address);
    else
        fail(n, why);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct renewer *n = CONTAINER_OF(timer, struct renewer, timer);
    struct door *door = n->door;
    if (door->is_removed)
        return;
    n->kind = door->machine.kind;
    notice_new_addresses(n);
    check_dates(n, MEMBER_KIND_MASTER, now);
    check_dates(n, MEMBER_KIND_AGENT, now);
    if (mover_look(n->mover))
        return;
    if (!is_due(n, n->kind, now))
        n->kind = MEMBER_KIND_AGENT;
    if (is_due(n, n->kind, now)) {
        begin_signing(n, door->machine.address);
        return;
    }
    n->trouble.code = 0;
    env_timer_set(door->env, timer, LOOK_NS);
}

// ---- life ----

const char *renewer_trouble(const struct renewer *n)
{
    if (n->trouble.code != 0)
        return n->trouble.text;
    return n->lack.code != 0 ? n->lack.text : NULL;
}

struct renewer *renewer_new(struct door *door)
{
    struct renewer *n = mem_zalloc(sizeof(*n));
    n->door = door;
    n->mover = mover_new(door, on_address, n);
    n->pause_ns = n->lack_pause_ns = PAUSE_MIN_NS;
    n->seen = list_addresses(door);
    n->timer.run = on_timer;
    for (enum member_kind kind = 0; kind < MEMBER_KIND_PERSON; kind++) {
        if (door->keys[kind] == NULL)
            continue;
        plan_next(n, kind, false);
        // An operator may have written another address into machine.json.
        if (!names_own_address(door, kind))
            force(n, kind, 0);
    }
    renewer_on_roster(n);
    env_timer_set(door->env, &n->timer, 0);
    return n;
}

void renewer_free(struct renewer *n)
{
    env_timer_cancel(n->door->env, &n->timer);
    mover_free(n->mover);
    env_work_forget(n->signing != NULL ? &n->signing->work : NULL);
    errand_cancel(n->errand);
    mem_free(n->body);
    mem_free(n->bare_body);
    mem_free(n);
}
