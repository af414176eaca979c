// SPDX-License-Identifier: Apache-2.0
//
// Gives each agent a key and a certificate, and starts its node. The agent joins the cluster with
// the token of --join, unless --keys has its file. A few connections carry all these requests.

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "membership/membership_client.h"
#include "net/http_ask.h"
#include "net/http_lasting.h"
#include "swarm/internal.h"
#include "wire/json_tree.h"

#define ANSWER_NS (120 * NS_PER_S)

enum { WORKER_COUNT = 16, SPARE_FILES = 64 };

// A worker serves one agent after another.
struct join_worker {
    struct swarm *swarm;
    struct swarm_conn *conn;
    char *key;
    struct http_client *client;
    struct http_answer answer;
    struct timer timer; // It begins with the next agent.
};

struct swarm_joiner {
    struct join_token token;
    bool has_begun;
    size_t next; // No worker has taken this agent yet.
    struct join_worker workers[WORKER_COUNT];
};

static char *key_path(const struct join_worker *w)
{
    return mem_printf("%s/swarm-%u.pem", w->swarm->options->keys, w->conn->agents->number);
}

static void finish(struct join_worker *w, int result, const struct error *err)
{
    struct swarm *s = w->swarm;
    mem_free(TAKE_PTR(w->key));
    if (result == 0) {
        env_timer_set(s->env, &w->timer, 1);
        return;
    }
    swarm_fail(s, "Agent %u cannot join: %s", w->conn->agents->number, err->text);
    env_stop(s->env, s->status);
}

static int save(const struct join_worker *w, const char *certificate, struct error *err)
{
    AUTO_FREE char *path = key_path(w);
    AUTO_CLOSE int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 || dprintf(fd, "%s%s", w->key, certificate) < 0)
        return error_errno(err, -errno, "Failed to write '%s'", path);
    return 0;
}

static int take_answer(struct join_worker *w, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *text = w->answer.body.size > 0 ? w->answer.body.data : "";
    struct json_tree *json;
    if (w->answer.status != 200)
        return error_set(err, -EACCES, "%s (status %d)", text, w->answer.status);
    int r = json_tree_read(arena, text, strlen(text), &json, err);
    if (r < 0)
        return r;
    const char *certificate = json_tree_text(json_tree_get(json, "certificates"), TLS_KIND_AGENT);
    r = swarm_node_start(w->conn, w->key, certificate, err);
    return r == 0 && w->swarm->options->keys != NULL ? save(w, certificate, err) : r;
}

static void on_answered(void *ctx, const struct error *failure)
{
    struct error err = {0};
    if (failure != NULL)
        finish(ctx, -1, failure);
    else
        finish(ctx, take_answer(ctx, &err), &err);
}

static void put_body(const struct join_worker *w, const char *request, struct buf *out)
{
    AUTO_FREE char *name = mem_printf("swarm-%u", w->conn->agents->number);
    struct json_writer json;
    json_begin(&json, out);
    json_object_open(&json);
    json_key_string(&json, "secret", w->swarm->joiner->token.secret);
    json_key_string(&json, "name", name);
    json_key(&json, "hosts");
    json_array_open(&json);
    json_string(&json, w->conn->source);
    json_string(&json, name);
    json_array_close(&json);
    json_key(&json, "requests");
    json_object_open(&json);
    json_key_string(&json, TLS_KIND_AGENT, request);
    json_object_close(&json);
    json_object_close(&json);
}

static int ask(struct join_worker *w, struct error *err)
{
    static const struct http_header type = {"Content-Type", "application/json"};
    AUTO_FREE char *request = NULL;
    AUTO_BUF struct buf body = BUF_INIT;
    int r = pki_make_key(&w->key, err);
    if (r == 0)
        r = pki_make_request(w->key, NULL, 0, &request, err);
    if (r < 0)
        return r;
    put_body(w, request, &body);
    const struct http_call_options options = {.method = "POST",
                                              .target = "/meseta/join",
                                              .headers = &type,
                                              .header_count = 1,
                                              .body = body.data,
                                              .body_size = body.size,
                                              .timeout_ns = ANSWER_NS};
    http_client_ask(w->client, &options, &w->answer, on_answered, w);
    return 0;
}

// Returns -ENOENT if the agent has yet to join.
static int start_from_file(struct join_worker *w, struct error *err)
{
    if (w->swarm->options->keys == NULL)
        return -ENOENT;
    AUTO_FREE char *path = key_path(w), *pem = NULL;
    size_t size;
    int r = file_read(path, PKI_TEXT_SIZE_MAX, &pem, &size, err);
    return r < 0 ? r : swarm_node_start(w->conn, pem, pem, err);
}

static void on_timer(struct timer *timer, struct instant now)
{
    (void)now;
    struct join_worker *w = CONTAINER_OF(timer, struct join_worker, timer);
    struct swarm *s = w->swarm;
    struct error err = {0};
    if (s->joiner->next == s->conn_count || s->phase != SWARM_STARTS) {
        w->client = http_client_free(w->client);
        return;
    }
    w->conn = &s->conns[s->joiner->next++];
    int r = start_from_file(w, &err);
    if (r != -ENOENT || ask(w, &err) < 0)
        finish(w, r, &err);
}

void swarm_join_begin(struct swarm *s)
{
    if (s->joiner->has_begun)
        return;
    s->joiner->has_begun = true;
    for (size_t i = 0; i < WORKER_COUNT; i++) {
        struct join_worker *w = &s->joiner->workers[i];
        w->swarm = s;
        w->client = http_client_new(s->env, s->host, s->port);
        http_client_allow_long_handshake(w->client);
        buf_init(&w->answer.body, 2 * (size_t)ROSTER_SIZE_MAX);
        w->timer.run = on_timer;
        env_timer_set(s->env, &w->timer, 0);
    }
}

// A node has a connection to each master.
static int check_size(const struct swarm *s, struct error *err)
{
    struct rlimit files = {0};
    (void)getrlimit(RLIMIT_NOFILE, &files);
    size_t needed = s->agent_count * roster_message(s->roster)->n_masters + SPARE_FILES;
    if (needed > files.rlim_cur || s->agent_count > SWARM_CONNECTIONS_MAX)
        return error_set(err, -EMFILE,
                         "These agents need %zu open files, which is too many for one process. "
                         "Start several swarms with --first",
                         needed);
    return 0;
}

int swarm_join_init(struct swarm *s, struct error *err)
{
    struct master_list masters;
    AUTO_FREE char *directory = membership_find(environ);
    s->joiner = mem_zalloc(sizeof(*s->joiner));
    int r = join_token_parse(s->options->join, &s->joiner->token, err);
    if (r < 0)
        return error_wrap(err, r, "--join");
    if (s->joiner->token.kind != MEMBER_KIND_AGENT)
        return error_set(err, -EINVAL, "--join needs a token of `mesos cluster token agent`");
    if (master_list_parse(s->options->master, &masters, NULL) < 0)
        return error_set(err, -EINVAL, "--join needs the masters' addresses in --master");
    if (directory == NULL || !membership_is_used())
        return error_set(err, -ENOENT,
                         "--join works only on a member of the cluster. Run the swarm there, or "
                         "set " MEMBERSHIP_VARIABLE);
    if (s->options->keys != NULL && access(s->options->keys, W_OK | X_OK) < 0)
        return error_errno(err, -errno, "--keys: cannot write into '%s'", s->options->keys);
    log_set_level(LOG_LEVEL_ERROR); // Each node would warn of a lost master.
    r = membership_read_roster(directory, &s->roster, err);
    return r < 0 ? r : check_size(s, err);
}

void swarm_join_free(struct swarm *s)
{
    for (size_t i = 0; s->joiner != NULL && i < WORKER_COUNT; i++) {
        struct join_worker *w = &s->joiner->workers[i];
        env_timer_cancel(s->env, &w->timer);
        http_client_free(w->client);
        buf_free(&w->answer.body);
        mem_free(w->key);
    }
    mem_free(s->joiner);
    roster_free(s->roster);
    mem_free(s->roster_text);
}
