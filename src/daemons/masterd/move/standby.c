// SPDX-License-Identifier: Apache-2.0
//
// A standby in the election of Apache Mesos' masters (--join_mesos). It stands for election only
// while it knows which registry a leader must begin with:
//
//   NOTHING ──it has read the registry of Mesos' leader──> COPY
//   NOTHING, COPY ──a leader of ours has its registry──> OURS
//   OURS ──a master of Mesos leads──> NOTHING
//   COPY ──Mesos' leader cannot be read for a minute──> NOTHING
//
// The file <work_dir>/mesos_registry keeps that across a restart.

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "auth/credentials.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "masterd/move/move.h"
#include "net/http_client.h"
#include "proto/old_registry.pb-c.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

#define PAUSE_NS NS_PER_S // between readings, at least
#define READING_NS (30 * NS_PER_S)
#define STALE_NS (60 * NS_PER_S)

enum {
    PAUSE_FACTOR = 10, // Mesos' registrar spends at most a tenth of its time on each standby
    CREDENTIAL_SIZE_MAX = 1 << 20,
};

enum knowledge { NOTHING, COPY, OURS };

struct master_standby {
    struct master_server *server;
    struct master_move *move;
    char *path;
    char *authorization; // a header's value; NULL: none
    enum knowledge knows;
    bool is_ready;         // `knows` is not NOTHING, and the file has said so
    struct buf json;       // of the COPY
    struct saving *saving; // NULL: none is under way
    bool is_unsaved;       // there is more to save
    char *read_problem, *save_problem;
    int64_t failing_since; // monotonic; 0: the latest reading has worked
    // The reading that is under way:
    struct http_client *client;
    struct http_call *call; // NULL: none
    int status;
    struct buf body;
    int64_t began;
    struct timer timer; // begins a reading, or ends one that takes too long
};

static struct election *election_of(const struct master_standby *s)
{
    return replica_election(s->server->replica);
}

// Logs a problem unless it is the same as before. Takes `text`, which may be NULL.
static void set_problem(char **problem, char *text)
{
    if (text != NULL && !text_is_equal(*problem, text))
        log_warning("%s", text);
    mem_free(*problem);
    *problem = text;
}

static void set_ready(struct master_standby *s, bool is_ready)
{
    s->is_ready = is_ready;
    election_set_standing(election_of(s), is_ready);
}

// ---- the file ----

struct saving {
    struct env_work work;
    struct master_standby *standby;
    char *path;
    bool removes;
    struct buf bytes;
    int result;
    struct error err;
};

static void write_file(struct env_work *work)
{
    struct saving *w = CONTAINER_OF(work, struct saving, work);
    if (!w->removes)
        w->result = file_replace(w->path, w->bytes.data, w->bytes.size, 0600, &w->err);
    else if (unlink(w->path) != 0 && errno != ENOENT)
        w->result = error_set(&w->err, -errno, "Failed to remove %s", w->path);
}

static void saving_free(struct env_work *work)
{
    struct saving *w = CONTAINER_OF(work, struct saving, work);
    buf_free(&w->bytes);
    mem_free(w->path);
    mem_free(w);
}

static void save(struct master_standby *s);

// After a failure, the next reading tries again.
static void on_saved(struct env_work *work)
{
    struct saving *w = CONTAINER_OF(work, struct saving, work);
    struct master_standby *s = w->standby;
    s->saving = NULL;
    set_problem(&s->save_problem,
                w->result < 0
                    ? mem_printf("Cannot keep the copy of Mesos' registry: %s", w->err.text)
                    : NULL);
    if (w->result == 0 && !w->removes && s->knows != NOTHING)
        set_ready(s, true);
    saving_free(work);
    if (s->is_unsaved)
        save(s);
}

static void save(struct master_standby *s)
{
    s->is_unsaved = s->saving != NULL;
    if (s->is_unsaved)
        return;
    Meseta__Old__Copy copy = MESETA__OLD__COPY__INIT;
    copy.has_json = s->knows == COPY;
    copy.json = (ProtobufCBinaryData){.len = s->json.size, .data = (uint8_t *)s->json.data};
    copy.has_term = copy.has_time_ns = true;
    copy.term = s->move->copy_term;
    copy.time_ns = s->move->copy_ns;
    struct saving *w = s->saving = mem_zalloc(sizeof(*w));
    w->work = (struct env_work){.run = write_file, .done = on_saved, .drop = saving_free};
    w->standby = s;
    w->path = mem_strdup(s->path);
    w->removes = s->knows == NOTHING;
    wire_encode(&copy.base, &w->bytes);
    env_work_start(s->server->env, ENV_POOL_FILES, &w->work);
}

static int load(struct master_standby *s, struct error *err)
{
    AUTO_FREE char *data = NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    size_t size;
    int r = file_read(s->path, WIRE_SIZE_MAX, &data, &size, err);
    if (r < 0)
        return r;
    r = wire_decode_own(&meseta__old__copy__descriptor, arena, data, size, NULL, &message, err);
    if (r < 0)
        return r;
    const Meseta__Old__Copy *copy = (Meseta__Old__Copy *)message;
    if (!copy->has_time_ns)
        return error_set(err, -EBADMSG, "it is incomplete");
    if (copy->has_json) {
        r = master_import_read((char *)copy->json.data, copy->json.len, &s->move->copy, err);
        if (r < 0)
            return r;
        buf_append(&s->json, copy->json.data, copy->json.len);
        s->move->copy_term = copy->term;
        s->move->copy_ns = copy->time_ns;
    }
    s->knows = copy->has_json ? COPY : OURS;
    s->is_ready = true;
    return 0;
}

static void drop_copy(struct master_standby *s, enum knowledge knows)
{
    s->move->copy = master_import_free(s->move->copy);
    buf_free(&s->json);
    s->knows = knows;
    if (knows == NOTHING)
        set_ready(s, false);
    save(s);
}

void master_standby_trust_registry(struct master_standby *s)
{
    if (s->knows != OURS || s->save_problem != NULL)
        drop_copy(s, OURS);
}

// ---- reading the leader ----

static int take_copy(struct master_standby *s, struct error *err)
{
    struct master_move *move = s->move;
    int64_t term = election_leader_term(election_of(s));
    bool is_new = s->knows != COPY || term != move->copy_term || s->body.size != s->json.size ||
                  memcmp(s->body.data, s->json.data, s->json.size) != 0;
    if (is_new) {
        struct master_import *copy;
        int r = master_import_read(s->body.data, s->body.size, &copy, err);
        if (r < 0)
            return r;
        if (strcmp(copy->master_id, s->server->leader->id) != 0) {
            master_import_free(copy);
            return error_set(err, -EAGAIN, "it is that of another master");
        }
        if (s->knows != COPY)
            log_info("Copied the registry of Apache Mesos, with %zu agents", copy->agents);
        master_import_free(move->copy);
        move->copy = copy;
        move->copy_term = term;
        buf_clear(&s->json);
        buf_append(&s->json, s->body.data, s->body.size);
        s->knows = COPY;
    }
    move->copy_ns = env_now(s->server->env).wall;
    if (is_new || s->save_problem != NULL)
        save(s);
    return 0;
}

static int take_state(struct master_standby *s, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *state;
    int r = json_tree_read(arena, s->body.data, s->body.size, &state, err);
    if (r == 0 && text_is_equal(json_tree_text(state, "state"), "leading"))
        master_standby_trust_registry(s);
    return r;
}

// `failure` is NULL if the response is complete.
static void end_reading(struct master_standby *s, const char *failure)
{
    struct env *env = s->server->env;
    int64_t now = env_now(env).mono, pause = PAUSE_FACTOR * (now - s->began);
    bool is_mesos = election_leader_is_mesos(election_of(s));
    struct error err;
    int r;
    s->call = NULL;
    if (failure != NULL)
        r = error_set(&err, -EIO, "%s", failure);
    else if (s->status != 200 || s->body.size == 0)
        r = error_set(&err, -EIO, "%d %s%s", s->status, http_reason(s->status),
                      s->status == 401 ? ". Give a login of that master in --mesos_credential"
                                       : "");
    else
        r = is_mesos ? take_copy(s, &err) : take_state(s, &err);
    buf_free(&s->body);
    set_problem(&s->read_problem, r < 0
                                      ? mem_printf("Cannot read the registry of the leader %s: %s",
                                                   s->server->leader->pid, err.text)
                                      : NULL);
    if (r == 0 || s->failing_since == 0)
        s->failing_since = r == 0 ? 0 : now;
    if (r < 0 && is_mesos && s->knows == COPY && now - s->failing_since > STALE_NS) {
        log_warning("Leaving the election: the copy of Mesos' registry is too old");
        drop_copy(s, NOTHING);
    }
    env_timer_set(env, &s->timer, r == 0 && pause > PAUSE_NS ? pause : PAUSE_NS);
}

static void on_head(void *ctx, struct http_call *, int status)
{
    ((struct master_standby *)ctx)->status = status;
}

static void on_data(void *ctx, struct http_call *call, const void *data, size_t size)
{
    struct master_standby *s = ctx;
    buf_append(&s->body, data, size);
    if (s->body.size > MASTER_IMPORT_SIZE_MAX) {
        http_call_cancel(call);
        end_reading(s, "it is larger than 128 MiB");
    }
}

static void on_end(void *ctx, struct http_call *, const struct error *err)
{
    end_reading(ctx, err != NULL ? err->text : NULL);
}

static void on_due(struct timer *timer, struct instant now)
{
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_end};
    struct master_standby *s = CONTAINER_OF(timer, struct master_standby, timer);
    bool is_mesos = election_leader_is_mesos(election_of(s));
    if (s->call != NULL) {
        http_call_cancel(s->call);
        end_reading(s, "no answer within 30 seconds");
        return;
    }
    if (!is_mesos && s->knows == OURS && s->save_problem == NULL)
        return;
    struct http_header header = {"Authorization", s->authorization};
    struct http_call_options options = {.method = "GET",
                                        .target = is_mesos ? "/registrar(1)/registry" : "/move",
                                        .headers = &header,
                                        .header_count = s->authorization != NULL};
    s->began = now.mono;
    s->call = http_client_send(s->client, &options, &callbacks, s);
    env_timer_set(s->server->env, timer, READING_NS);
}

void master_standby_update(struct master_standby *s)
{
    if (s == NULL)
        return;
    struct master_server *server = s->server;
    char host[256];
    uint16_t port;
    s->client = http_client_free(s->client);
    s->call = NULL;
    buf_free(&s->body);
    env_timer_cancel(server->env, &s->timer);
    set_problem(&s->read_problem, NULL);
    set_ready(s, s->is_ready);
    if (server->leader == NULL || server->leads)
        return;
    if (election_leader_is_mesos(election_of(s)) && s->knows == OURS) {
        log_info("A master of Apache Mesos leads again, so our own registry is out of date");
        drop_copy(s, NOTHING);
    }
    if (election_address(server->leader, host, &port)) {
        s->client = http_client_new(server->env, host, port);
        env_timer_set(server->env, &s->timer, 0);
    }
}

bool master_standby_is_ready(const struct master_standby *s)
{
    return s->is_ready;
}

const char *master_standby_obstacle(const struct master_standby *s)
{
    if (s->save_problem != NULL || s->read_problem != NULL || s->is_ready)
        return s->save_problem != NULL ? s->save_problem : s->read_problem;
    return s->server->leader != NULL
               ? "It has not read the leader's registry yet"
               : "It has no copy of Mesos' registry. Start a master of Apache Mesos, or start this "
                 "one without --join_mesos";
}

// ---- life ----

static int read_credential(const char *flag, char **ret_header, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *text = NULL;
    struct credential credential = {0};
    const char *path = text_starts_with(flag, "file://") ? flag + strlen("file://") : flag;
    int r = text_file_read(path, CREDENTIAL_SIZE_MAX, &text, err);
    if (r == 0)
        r = credential_parse(arena, text, &credential, err);
    if (r < 0)
        return error_wrap(err, r, "Flag 'mesos_credential'");
    *ret_header = credential_make_header(credential.principal, credential.secret);
    return 0;
}

int master_standby_open(struct master_server *server, const struct master_move_options *options,
                        struct error *err)
{
    struct master_standby *s = server->move->standby = mem_zalloc(sizeof(*s));
    s->server = server;
    s->move = server->move;
    s->path = mem_printf("%s/mesos_registry", options->work_dir);
    s->timer.run = on_due;
    int r = path_make_directories(options->work_dir, 0755, err);
    if (r == 0 && options->credential != NULL)
        r = read_credential(options->credential, &s->authorization, err);
    if (r < 0)
        return r;
    struct error why;
    r = load(s, &why);
    if (r < 0 && r != -ENOENT)
        log_warning("Ignoring %s: %s", s->path, why.text);
    if (!s->is_ready)
        log_info("Standing for election once there is a copy of Mesos' registry (see /move)");
    return 0;
}

void master_standby_free(struct master_standby *s)
{
    if (s == NULL)
        return;
    if (s->saving != NULL)
        env_work_forget(&s->saving->work);
    env_timer_cancel(s->server->env, &s->timer);
    http_client_free(s->client);
    buf_free(&s->body);
    buf_free(&s->json);
    mem_free(s->read_problem);
    mem_free(s->save_problem);
    mem_free(s->authorization);
    mem_free(s->path);
    mem_free(s);
}
