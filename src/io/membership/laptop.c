// SPDX-License-Identifier: Apache-2.0
//
// A laptop hears of no change, so it asks before it connects:
//
//   1. The masters that it knows give their *outline*: the roster without its accounts, and the
//      time. So one known master is enough to learn the keys of all present ones.
//   2. If the roster has changed, or half of the pass is over, the leader renews both.
//
// The master's clock judges the pass, so the laptop's own may be wrong.

#include "membership/laptop.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/masters_ask.h"
#include "membership/membership.h"
#include "wire/json_tree.h"

enum { LOCK_PAUSE_US = 20 * 1000, LOCK_TRIES = 300 };

struct papers {
    struct roster *roster;
    char *key;
    char *certificate; // NULL: the file is lost
};

struct outline {
    struct roster *roster; // NULL: no master has answered
    bool is_of_leader;
    int64_t time;
};

static uint64_t version_of(const struct roster *roster)
{
    return roster_message(roster)->version;
}

// ---- the folder ----

static void free_papers(struct papers *p)
{
    roster_free(p->roster);
    mem_free(p->key);
    mem_free(p->certificate);
    *p = (struct papers){0};
}

static int read_papers(const char *folder, struct papers *p, struct error *err)
{
    free_papers(p);
    if (!membership_has_key(folder, TLS_KIND_PERSON))
        return error_set(err, -EACCES, "This laptop has logged out. See `mesos help login`");
    int r = membership_read_roster(folder, &p->roster, err);
    if (r == 0)
        r = membership_read_pem(folder, MEMBER_KIND_PERSON, MEMBERSHIP_KEY, &p->key, err);
    (void)membership_read_pem(folder, MEMBER_KIND_PERSON, MEMBERSHIP_CERTIFICATE, &p->certificate,
                              NULL);
    return r;
}

// Locks the key's directory. Only its owner can open that, so nobody else can hold the lock.
int laptop_lock(const char *folder)
{
    AUTO_FREE char *path = mem_printf("%s/" TLS_KIND_PERSON, folder);
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; fd >= 0 && i < LOCK_TRIES; i++) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0)
            return TAKE_FD(fd);
        if (errno != EWOULDBLOCK)
            break;
        usleep(LOCK_PAUSE_US);
    }
    return -1;
}

int laptop_save(const char *folder, const char *certificate, const struct roster *roster,
                struct error *err)
{
    int r =
        membership_write_pem(folder, MEMBER_KIND_PERSON, MEMBERSHIP_CERTIFICATE, certificate, err);
    return r < 0 ? r : membership_write_roster(folder, roster, err);
}

// ---- the outline ----

// Takes a master's outline. It keeps the leader's outline, or else the newest.
static bool on_outline(void *ctx, int status, const struct buf *body)
{
    struct outline *best = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    struct roster *roster;
    if (status != 200 || body->size == 0 ||
        json_tree_read(arena, body->data, body->size, &json, NULL) < 0 ||
        roster_parse(body->data, body->size, &roster, NULL) < 0)
        return false;
    bool leads = json_tree_is_true(json, "leads");
    if (!leads && best->roster != NULL && version_of(roster) <= version_of(best->roster)) {
        roster_free(roster);
        return false;
    }
    roster_free(best->roster);
    *best = (struct outline){roster, leads, json_tree_integer(json, "time")};
    return leads;
}

static int find_outline(const struct roster *known, struct outline *outline, struct error *err)
{
    struct error why = {0};
    int r = masters_ask(known, "/meseta/authority", NULL, on_outline, outline, &why);
    // The leader may be a master that has joined since.
    if (r < 0 && outline->roster != NULL && version_of(outline->roster) > version_of(known)) {
        struct outline further = {0};
        if (masters_ask(outline->roster, "/meseta/authority", NULL, on_outline, &further, NULL) ==
            0) {
            roster_free(outline->roster);
            *outline = further;
        } else {
            roster_free(further.roster);
        }
    }
    if (outline->roster != NULL)
        return 0;
    return error_set(err, -EAGAIN,
                     "No master of your cluster answers (%.200s). If all of them were replaced, "
                     "run `mesos logout`, and `mesos login` with a new token",
                     why.text);
}

// Whether the roster has changed. A standby may lag, so only the leader's may be older (a restore).
static bool is_news(const struct outline *outline, const struct roster *known)
{
    return outline->is_of_leader ? version_of(outline->roster) != version_of(known)
                                 : version_of(outline->roster) > version_of(known);
}

// ---- the pass ----

static bool is_valid(const struct papers *p, const struct outline *outline)
{
    const Meseta__Roster__Roster *message =
        roster_message(is_news(outline, p->roster) ? outline->roster : p->roster);
    for (size_t i = 0; p->certificate != NULL && i < message->n_authorities; i++)
        if (pki_verify(p->certificate, message->authorities[i], outline->time, NULL) == 0)
            return true;
    return false;
}

static bool is_due(const struct papers *p, const struct outline *outline)
{
    struct pki_facts facts;
    if (is_news(outline, p->roster) || !is_valid(p, outline))
        return true;
    if (pki_read_certificate(p->certificate, &facts, NULL) < 0)
        return true;
    return outline->time > facts.issued + (facts.expires - facts.issued) / 2;
}

struct renewal {
    int status; // of the leader's answer; 0: none
    char *text;
};

// Standbys redirect, and the leader gets the request anyway.
static bool on_renewal(void *ctx, int status, const struct buf *body)
{
    struct renewal *renewal = ctx;
    if (status == 307 || body->size == 0)
        return false;
    mem_free(renewal->text);
    *renewal = (struct renewal){status, mem_strdup(body->data)};
    return status < 500;
}

static int take_renewal(const char *text, struct papers *p, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf roster_text = BUF_INIT;
    struct json_tree *json;
    struct json_writer w;
    struct pki_facts facts;
    struct roster *roster = NULL;
    int r = json_tree_read(arena, text, strlen(text), &json, err);
    if (r == 0)
        r = pki_read_certificate(json_tree_text(json, "certificate"), &facts, err);
    if (r == 0) {
        json_begin(&w, &roster_text);
        json_tree_put(&w, json_tree_get(json, "roster"));
        r = roster_parse(roster_text.data, roster_text.size, &roster, err);
    }
    if (r < 0)
        return error_wrap(err, r, "The master's answer holds no certificate");
    roster_replace(p->roster, roster);
    mem_free(p->certificate);
    p->certificate = mem_strdup(json_tree_text(json, "certificate"));
    return 0;
}

static int put_request(const struct papers *p, struct buf *out, struct error *err)
{
    AUTO_FREE char *request = NULL;
    struct json_writer w;
    int r = pki_make_request(p->key, NULL, 0, &request, err);
    if (r < 0)
        return error_wrap(err, r,
                          "This laptop's key is damaged. Run `mesos logout`, and `mesos login` "
                          "with a new token");
    json_begin(&w, out);
    json_object_open(&w);
    json_key_string(&w, "request", request);
    json_object_close(&w);
    return 0;
}

static int ask_for_pass(struct papers *p, const struct outline *outline, struct error *err)
{
    AUTO_BUF struct buf body = BUF_INIT;
    struct renewal renewal = {0};
    struct error why = {0};
    int r = put_request(p, &body, err);
    if (r < 0)
        return r;
    (void)masters_ask(is_news(outline, p->roster) ? outline->roster : p->roster, "/meseta/renew",
                      body.data, on_renewal, &renewal, &why);
    AUTO_FREE char *text = renewal.text;
    if (renewal.status == 200)
        return take_renewal(text, p, err);
    if (renewal.status == 403)
        return error_set(
            err, -EACCES,
            "The cluster has removed this laptop, or your account. Run `mesos logout`, "
            "and `mesos login` with a new token from an admin");
    return error_set(err, -EINPROGRESS, "No master can renew your certificate now: %s",
                     text != NULL ? text_trim(text) : why.text);
}

// The lock spares the leader the renewals of programs that start at once. A program also works
// without the lock, or with a folder that it cannot write.
static int renew(const char *folder, struct papers *p, const struct outline *outline,
                 struct error *err)
{
    AUTO_CLOSE int lock = laptop_lock(folder);
    int r = read_papers(folder, p, err);
    if (r < 0 || !is_due(p, outline))
        return r;
    r = ask_for_pass(p, outline, err);
    if (r == 0 && lock >= 0)
        (void)laptop_save(folder, p->certificate, p->roster, NULL);
    return r == -EINPROGRESS && is_valid(p, outline) ? 0 : r;
}

int laptop_get_trust(const char *folder, struct tls_trust **ret_trust, struct error *err)
{
    struct papers p = {0};
    struct outline outline = {0};
    int r = read_papers(folder, &p, err);
    if (r == 0)
        r = find_outline(p.roster, &outline, err);
    if (r == 0 && is_due(&p, &outline))
        r = renew(folder, &p, &outline, err);
    if (r == 0) {
        const struct tls_trust_options options = {
            .roster = p.roster, .certificate = p.certificate, .key = p.key};
        r = tls_trust_new(&options, ret_trust, err);
    }
    roster_free(outline.roster);
    free_papers(&p);
    return r;
}
