// SPDX-License-Identifier: Apache-2.0
//
// A newcomer's requests. It knows the cluster only by the fingerprint in its token. So it first
// asks a server for the authorities, and checks the certificate that this server shows. The request
// with the secret is then pinned to that certificate's key.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli_curl.h"
#include "cli/join/cli_join.h"
#include "replica/follow/master_list.h"

enum {
    CLOCKS_APART_MAX_S = 60,
    CONNECT_S = 5,
    ANSWER_S = 20,
    ELECTION_S = 30, // how long it waits for a leader
    PAUSE_US = 250 * 1000,
};

// What may come of asking one master, beside success and a final refusal.
enum { TRY_ANOTHER = 1, TRY_LATER = 2 };

struct reply {
    int status;
    bool was_sent;
    const char *body, *location;
    const char *certificate; // the server's, as PEM; or NULL
};

static size_t take_data(char *data, size_t size, size_t count, void *ctx)
{
    struct buf *body = ctx;
    buf_append(body, data, size * count);
    return body->overflow ? 0 : size * count;
}

static const char *find_certificate(struct arena *arena, CURL *curl)
{
    struct curl_certinfo *chain = NULL;
    if (curl_easy_getinfo(curl, CURLINFO_CERTINFO, &chain) != CURLE_OK || chain->num_of_certs < 1)
        return NULL;
    for (const struct curl_slist *line = chain->certinfo[0]; line != NULL; line = line->next)
        if (text_starts_with(line->data, "Cert:"))
            return arena_strdup(arena, line->data + strlen("Cert:"));
    return NULL;
}

// Without `pin` it asks for the authorities. With it, it posts `body`.
static int exchange(struct cli *cli, const struct address *master, const char *pin,
                    const char *body, struct reply *reply, struct error *err)
{
    char name[ADDRESS_TEXT_SIZE], text[CURL_ERROR_SIZE] = "";
    AUTO_BUF struct buf got = {.limit = 2 * (size_t)ROSTER_SIZE_MAX};
    CURL *curl = curl_easy_init();
    CHECK(curl != NULL);
    struct curl_slist *headers = cli_curl_header(NULL, "Content-Type", "application/json");
    curl_easy_setopt(curl, CURLOPT_URL,
                     arena_printf(cli->arena, "https://%s/meseta/%s", address_text(master, name),
                                  pin != NULL ? "join" : "authority"));
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_PROXY, ""); // the daemons will use none either
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "mesos-cli");
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    curl_easy_setopt(curl, CURLOPT_CERTINFO, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)ANSWER_S);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &got);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, text);
    if (pin != NULL) {
        CHECK(curl_easy_setopt(curl, CURLOPT_PINNEDPUBLICKEY, pin) == CURLE_OK);
        curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    }
    CURLcode code = curl_easy_perform(curl);
    char *location = NULL;
    long sent = 0;
    curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &location);
    curl_easy_getinfo(curl, CURLINFO_REQUEST_SIZE, &sent);
    *reply = (struct reply){
        .status = cli_curl_status(curl),
        .was_sent = sent > 0,
        .body = text_trim(arena_strdup(cli->arena, got.size > 0 ? got.data : "")),
        .location = arena_strdup(cli->arena, location),
        .certificate = code == CURLE_OK ? find_certificate(cli->arena, curl) : NULL,
    };
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    return code == CURLE_OK ? 0 : cli_curl_error(code, text, master, err);
}

// ---- recognizing a master ----

static const char *find_authority(const struct json_tree *answer, const char *wanted)
{
    JSON_TREE_FOREACH (json_tree_get(answer, "authorities"), item) {
        char fingerprint[PKI_FINGERPRINT_SIZE];
        if (item->type == JSON_TREE_TEXT && pki_fingerprint(item->text, fingerprint, NULL) == 0 &&
            text_is_equal(fingerprint, wanted))
            return item->text;
    }
    return NULL;
}

// The master has read its clock between `asked_at` and now.
static int check_times(struct cli *cli, const struct join_token *token, const char *master,
                       int64_t time, double asked_at, struct error *err)
{
    double ahead = asked_at - (double)time, behind = (double)time - cli_now();
    if (ahead > CLOCKS_APART_MAX_S || behind > CLOCKS_APART_MAX_S)
        return error_set(err, CLI_ERROR_FAILED,
                         "This machine's clock is %s %s that of the master at %s. Set the wrong "
                         "one, for instance with `timedatectl set-ntp true`, and try again",
                         cli_text_age(cli->arena, ahead > 0 ? ahead : behind),
                         ahead > 0 ? "ahead of" : "behind", master);
    if (token->expires < time)
        return error_set(err, CLI_ERROR_DENIED,
                         "The token expired %s ago. Make a new one with `mesos cluster token` on a "
                         "master",
                         cli_text_age(cli->arena, (double)(time - token->expires)));
    return 0;
}

static const char *make_pin(struct cli *cli, const char *fingerprint)
{
    unsigned char hash[(PKI_FINGERPRINT_SIZE - 1) / 2];
    for (size_t i = 0; i < sizeof(hash); i++)
        hash[i] = (unsigned char)(text_hex_digit(fingerprint[2 * i]) * 16 +
                                  text_hex_digit(fingerprint[2 * i + 1]));
    AUTO_BUF struct buf pin = BUF_INIT;
    buf_puts(&pin, "sha256//");
    base64_encode(hash, sizeof(hash), &pin);
    return arena_strdup(cli->arena, pin.data);
}

// Returns TRY_ANOTHER with an error text if this is no master of the token's cluster.
static int recognize(struct cli *cli, const struct join_token *token, const struct address *master,
                     const char **ret_pin, struct error *err)
{
    char name[ADDRESS_TEXT_SIZE];
    struct reply reply;
    struct json_tree *answer;
    double asked_at = cli_now();
    address_text(master, name);
    if (exchange(cli, master, NULL, NULL, &reply, err) < 0) {
        cli_wrap(err, CLI_ERROR_UNREACHABLE, "No master of the token can be reached");
        return TRY_ANOTHER;
    }
    if (reply.status != 200 || reply.certificate == NULL ||
        json_tree_read(cli->arena, reply.body, strlen(reply.body), &answer, NULL) < 0) {
        error_set(err, CLI_ERROR_FAILED,
                  "%s does not answer like a master of a secure cluster (status %d)", name,
                  reply.status);
        return reply.status == 503 ? TRY_LATER : TRY_ANOTHER;
    }
    const char *authority = find_authority(answer, token->authority);
    if (authority == NULL) {
        error_set(err, CLI_ERROR_DENIED,
                  "The master at %s does not have the token's authority. The token is for another "
                  "cluster, or the authority was replaced. Make a new one with `mesos cluster "
                  "token` on a master",
                  name);
        return TRY_ANOTHER;
    }
    int64_t time = json_tree_integer(answer, "time");
    int r = check_times(cli, token, name, time, asked_at, err);
    if (r < 0)
        return r;
    struct pki_facts facts = {0};
    r = pki_verify(reply.certificate, authority, time, err);
    if (r == 0)
        r = pki_read_certificate(reply.certificate, &facts, err);
    if (r == 0 && facts.kind != MEMBER_KIND_MASTER)
        r = error_set(err, -EINVAL, "its certificate is of another kind");
    if (r < 0) {
        cli_wrap(err, CLI_ERROR_DENIED,
                 "%s cannot prove that it is a master of the token's cluster. If it is one, see "
                 "whether its mesos-door runs",
                 name);
        return TRY_ANOTHER;
    }
    *ret_pin = make_pin(cli, facts.key);
    return 0;
}

// ---- asking the leader ----

struct asking {
    const char *body; // NULL: only recognize a master
    struct master_list masters;
    struct json_tree *answer;
    bool may_be_admitted;
};

static int ask_one(struct cli *cli, const struct join_token *token, const struct address *master,
                   struct asking *a, struct error *err)
{
    const char *pin = NULL;
    int r = recognize(cli, token, master, &pin, err);
    if (r != 0 || a->body == NULL)
        return r;
    struct reply reply;
    struct address leader;
    if (exchange(cli, master, pin, a->body, &reply, err) < 0) {
        a->may_be_admitted |= reply.was_sent;
        cli_wrap(err, CLI_ERROR_UNREACHABLE, "The master did not answer; type the command again");
        return TRY_LATER;
    }
    const char *text = cli_clean(cli->arena, reply.body);
    if (reply.status == 307 && reply.location != NULL &&
        address_parse_location(reply.location, &leader, NULL) == 0) {
        master_list_add(&a->masters, &leader);
        error_set(err, CLI_ERROR_UNREACHABLE, "The leading master, %s, cannot be reached",
                  leader.host);
        return TRY_LATER;
    }
    if (reply.status >= 500) {
        a->may_be_admitted = true;
        error_set(err, CLI_ERROR_UNREACHABLE, "No master can admit this machine now: %s", text);
        return TRY_LATER;
    }
    if (reply.status != 200)
        return error_set(err, reply.status == 403 ? CLI_ERROR_DENIED : CLI_ERROR_FAILED, "%s",
                         text);
    a->may_be_admitted = true;
    return json_tree_read(cli->arena, reply.body, strlen(reply.body), &a->answer, err);
}

// Of several failures, it reports the one that tells most.
static int ask_all(struct cli *cli, const struct join_token *token, struct asking *a,
                   struct error *err)
{
    int r = master_list_parse(token->masters, &a->masters, err);
    if (r < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "The token is damaged");
    for (double began = cli_now();;) {
        struct error best = {0};
        int hope = TRY_ANOTHER;
        for (size_t i = 0; i < a->masters.count; i++) {
            r = ask_one(cli, token, &a->masters.items[i], a, err);
            if (r <= 0)
                return r;
            if (best.code == 0 || r > hope || (r == hope && best.code == CLI_ERROR_UNREACHABLE))
                best = *err;
            hope = r > hope ? r : hope;
        }
        *err = best;
        if (hope != TRY_LATER || cli_now() - began > ELECTION_S)
            return err->code;
        usleep(PAUSE_US);
    }
}

int join_find_master(struct cli *cli, const struct join_token *token, struct error *err)
{
    struct asking a = {0};
    return ask_all(cli, token, &a, err);
}

int join_ask(struct cli *cli, const struct join_token *token, const char *body,
             struct json_tree **ret_answer, bool *may_be_admitted, struct error *err)
{
    struct asking a = {.body = body};
    int r = ask_all(cli, token, &a, err);
    *may_be_admitted = a.may_be_admitted;
    if (r == 0)
        *ret_answer = a.answer;
    return r;
}
