// SPDX-License-Identifier: Apache-2.0
//
// A joining node's requests. It knows the cluster only by the fingerprint in its token. So it first
// asks a server for the CAs, without any check. From then on it talks only to a master of the CA
// that has the fingerprint.

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/codes.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cluster/join/cli_in_place.h"
#include "membership/restored.h"
#include "remote/cli_progress.h"
#include "replica/follow/master_list.h"

enum {
    CLOCKS_APART_MAX_S = 60,
    ANSWER_MS = 20 * 1000,
    ELECTION_S = 30, // how long it waits for a leader
    RENEWAL_S = 10,  // how long it waits for a master's certificate of a new CA
    PAUSE_US = 250 * 1000,
};

// What may come of asking one master, beside success and a final refusal.
enum { TRY_ANOTHER = 1, TRY_SOON = 2, TRY_LATER = 3 };

#define AUTHORITY_PATH "/meseta/authority"

// Sends one request. Without `body` it is a GET.
static int exchange(struct cli *cli, const struct address *master,
                    const struct tls_trust_options *whom, const char *target, const char *body,
                    struct cli_answer *ret_answer, struct error *err)
{
    struct address server = *master;
    int r = tls_trust_new(whom, &server.trust, err);
    if (r < 0)
        return r;
    const struct cli_request request = {
        .method = body != NULL ? "POST" : "GET",
        .address = &server,
        .target = target,
        .content_type = body != NULL ? "application/json" : NULL,
        .body = body,
        .body_size = body != NULL ? strlen(body) : 0,
        .timeout_ms = ANSWER_MS,
    };
    r = cli_http_ask(cli, &request, ret_answer, err);
    tls_trust_release(server.trust);
    return r;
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

// Compares the clocks. The master has read its clock between `asked_at` and now.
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
        return error_set(err, CLI_ERROR_DENIED, "The token expired %s ago. Make a new one with %s",
                         cli_text_age(cli->arena, (double)(time - token->expires)),
                         join_name_token_maker(token->kind == MEMBER_KIND_PERSON));
    return 0;
}

// Returns TRY_... with an error text if this is no master of the token's cluster.
static int recognize(struct cli *cli, const struct join_token *token, const struct address *master,
                     struct tls_trust_options *ret_master, struct json_tree **ret_cluster,
                     struct error *err)
{
    char name[ADDRESS_TEXT_SIZE];
    struct cli_answer reply;
    struct json_tree *answer;
    double asked_at = cli_now();
    address_text(master, name);
    if (exchange(cli, master, &(struct tls_trust_options){.checks_nothing = true}, AUTHORITY_PATH,
                 NULL, &reply, err) < 0) {
        cli_wrap(err, CLI_ERROR_UNREACHABLE, "No master of the token can be reached");
        return TRY_ANOTHER;
    }
    if (reply.status != 200 ||
        json_tree_read(cli->arena, reply.body, strlen(reply.body), &answer, NULL) < 0) {
        error_set(err, CLI_ERROR_FAILED,
                  "%s does not answer like a master of a secure cluster (status %d)", name,
                  reply.status);
        return reply.status == 503 ? TRY_LATER : TRY_ANOTHER;
    }
    const char *authority = find_authority(answer, token->authority);
    if (authority == NULL) {
        error_set(err, CLI_ERROR_DENIED,
                  "The master at %s does not have the token's CA. The token is for another "
                  "cluster, or the CA was replaced. Make a new one with %s. If that machine has "
                  "left your cluster, an admin first runs `mesos node remove` for it",
                  name, join_name_token_maker(token->kind == MEMBER_KIND_PERSON));
        // A standby may lag. The leader cannot, so whoever else has that CA was removed.
        return json_tree_is_true(answer, "leads") ? CLI_ERROR_DENIED : TRY_ANOTHER;
    }
    int64_t time = json_tree_integer(answer, "time");
    int r = check_times(cli, token, name, time, asked_at, err);
    if (r == 0)
        r = in_place_check_cluster(cli, answer, err);
    if (r < 0)
        return r;
    *ret_master = (struct tls_trust_options){.authority = authority};
    if (exchange(cli, master, ret_master, AUTHORITY_PATH, NULL, &reply, err) < 0) {
        bool may_renew = err->cause == CODE_UNKNOWN_AUTHORITY;
        cli_wrap(err, CLI_ERROR_DENIED,
                 "%s cannot prove that it is a master of the token's cluster. If it is one, see "
                 "whether its mesos-door runs",
                 name);
        return may_renew ? TRY_SOON : TRY_ANOTHER;
    }
    *ret_cluster = answer;
    return 0;
}

// ---- asking the leader ----

struct asking {
    const char *body;      // NULL: only recognize a master
    const char *agent_key; // NULL: it is no machine
    struct master_list masters;
    struct json_tree *cluster, *answer;
    bool may_be_admitted;
};

static int refuse_settings(const char *lacked, bool is_no_start, struct error *err)
{
    fprintf(stderr, "mesos: Each master of this cluster needs these settings: %s\n", lacked);
    if (is_no_start)
        return error_set(err, CLI_ERROR_FAILED,
                         "With --no-start, this command cannot see whether this machine has them. "
                         "Copy them and the files that they name from a present master into the "
                         "flags of your daemons. Then type the command again with "
                         "--ignore-settings. Nothing was changed");
    return error_set(err, CLI_ERROR_FAILED,
                     "This machine lacks them, so they would not hold while it leads. Copy them "
                     "and the files that they name from a present master: look in "
                     "/etc/mesos-master, /etc/mesos-marathon and /etc/default/mesos*. Then type "
                     "the command again. To join without them, give --ignore-settings. Nothing was "
                     "changed");
}

// Gives the leader the rosters of this machine's earlier memberships. After a restore, they may
// show removals that it lacks. It ignores those of other clusters.
static int bring_rosters(struct cli *cli, const struct address *leader,
                         struct tls_trust_options whom, const struct asking *a, struct error *err)
{
    whom.key = a->agent_key;
    whom.certificate = json_tree_text(json_tree_get(a->answer, "certificates"), "agent");
    for (const char **folder = join_list_former_folders(cli); *folder != NULL; folder++) {
        AUTO_FREE char *roster = NULL;
        struct cli_answer reply;
        const char *path = arena_printf(cli->arena, "%s/" MEMBERSHIP_ROSTER, *folder);
        if (file_read(path, ROSTER_SIZE_MAX, &roster, NULL, NULL) < 0)
            continue;
        if (exchange(cli, leader, &whom, RESTORED_REMOVALS_PATH, roster, &reply, err) < 0 ||
            reply.status == 307 || reply.status >= 500) {
            error_set(err, CLI_ERROR_UNREACHABLE,
                      "The master has not taken %s; type the command again", path);
            return TRY_LATER;
        }
        if (reply.status != 200 && reply.status != 400 && reply.status != 404)
            fprintf(
                stderr,
                "Warning: the master refuses %s (status %d), so it repeats no removal from it.\n",
                path, (int)reply.status);
    }
    return 0;
}

static int ask_one(struct cli *cli, const struct join_token *token, const struct address *master,
                   struct asking *a, struct error *err)
{
    struct tls_trust_options whom;
    int r = recognize(cli, token, master, &whom, &a->cluster, err);
    if (r != 0 || a->body == NULL)
        return r;
    struct cli_answer reply;
    struct address leader;
    if (exchange(cli, master, &whom, "/meseta/join", a->body, &reply, err) < 0) {
        a->may_be_admitted = true;
        cli_wrap(err, CLI_ERROR_UNREACHABLE, "The master did not answer; type the command again");
        return TRY_LATER;
    }
    const char *text = cli_clean(cli->arena, text_trim(arena_strdup(cli->arena, reply.body)));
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
    if (reply.status == 412 && token->kind == MEMBER_KIND_MASTER)
        return refuse_settings(text, cli_has_flag(cli, "no-start"), err);
    if (reply.status != 200)
        return error_set(err, reply.status == 403 ? CLI_ERROR_DENIED : CLI_ERROR_FAILED, "%s",
                         text);
    a->may_be_admitted = true;
    r = json_tree_read(cli->arena, reply.body, strlen(reply.body), &a->answer, err);
    return r == 0 && a->agent_key != NULL ? bring_rosters(cli, master, whom, a, err) : r;
}

// Asks all masters. Of several failures, it reports the most telling.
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
        if (hope == TRY_ANOTHER || cli_now() - began > (hope == TRY_SOON ? RENEWAL_S : ELECTION_S))
            return err->code;
        cli_progress(cli, "Still trying: %s", err->text);
        usleep(PAUSE_US);
    }
}

int join_find_master(struct cli *cli, const struct join_token *token,
                     struct json_tree **ret_cluster, struct error *err)
{
    struct asking a = {0};
    int r = ask_all(cli, token, &a, err);
    if (r == 0 && ret_cluster != NULL)
        *ret_cluster = a.cluster;
    return r;
}

int join_ask(struct cli *cli, const struct join_token *token, const char *body,
             const char *agent_key, struct json_tree **ret_answer, bool *may_be_admitted,
             struct error *err)
{
    struct asking a = {.body = body, .agent_key = agent_key};
    int r = ask_all(cli, token, &a, err);
    *may_be_admitted = a.may_be_admitted;
    if (r == 0)
        *ret_answer = a.answer;
    return r;
}

static int put_request(const struct join_request *wish, const struct join_token *token,
                       struct buf *out, struct error *err)
{
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    json_key_string(&w, "secret", token->secret);
    json_key_string(&w, "name", wish->machine.name);
    if (wish->machine.kind == MEMBER_KIND_MASTER) {
        json_key_u64(&w, "port", wish->machine.port);
        json_key_u64(&w, "service_port", wish->machine.service_port);
    }
    if (wish->settings != NULL)
        json_key_string(&w, "settings", wish->settings);
    json_key(&w, "hosts");
    json_array_open(&w);
    for (size_t i = 0; i < wish->host_count; i++)
        json_string(&w, wish->hosts[i]);
    json_array_close(&w);
    json_key(&w, "requests");
    json_object_open(&w);
    for (enum member_kind kind = 0; kind < MEMBER_KIND_PERSON; kind++) {
        if (wish->keys[kind] == NULL)
            continue;
        AUTO_FREE char *request = NULL;
        int r = pki_make_request(wish->keys[kind], wish->hosts, wish->host_count, &request, err);
        if (r < 0)
            return r;
        json_key_string(&w, member_kind_name(kind), request);
    }
    json_object_close(&w);
    json_object_close(&w);
    return 0;
}

int join_ask_for_machine(struct cli *cli, const struct join_token *token,
                         const struct join_request *request, struct json_tree **ret_answer,
                         bool *may_be_admitted, struct error *err)
{
    AUTO_BUF struct buf body = BUF_INIT;
    int r = put_request(request, token, &body, err);
    return r < 0 ? r
                 : join_ask(cli, token, body.data, request->keys[MEMBER_KIND_AGENT], ret_answer,
                            may_be_admitted, err);
}
