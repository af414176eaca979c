// SPDX-License-Identifier: Apache-2.0
//
// One answer is made at a time, since the core has one snapshot. No new answer starts while more
// than --max_answers_size waits to be sent. If that lasts ten seconds, the readers of the oldest
// answer are disconnected. Blocks of sent answers are reused: a quarter of that size is kept until
// ten seconds pass without a request. An answer's state is freed, also in pieces, before the next
// one starts.

#include "masterd/views/answers.h"

#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "masterd/views/sight.h"
#include "masterd/views/walk.h"

#define PATIENCE_NS (10 * NS_PER_S)
#define KEEP_NS (10 * NS_PER_S)

enum {
    SMALL_SIZE = 64 * 1024,
    KEEP_PART = 4,   // keep blocks for 1 / KEEP_PART of --max_answers_size
    DROP_BLOCKS = 2, // in one piece of work
};

struct answer {
    struct list link; // answers->waiting or answers->ended, or alone while it is made
    const struct answer_kind *kind;
    char *parameter;
    const struct principal *who; // one of its readers: all may see the same
    struct list readers;
    void *made;
};

// A blob that is still being sent.
struct sent_blob {
    struct list link; // answers->sent, the oldest first
    struct master_answers *answers;
    struct http_blob *blob;
};

struct master_answers {
    struct master_server *server;
    struct list waiting;      // answers that have not started
    struct answer *current;   // the one being made
    struct list ended;        // answers whose state is being freed
    struct master_walk *walk; // NULL: all was visited
    struct env_hook hook;
    struct list sent;
    size_t sent_size;
    struct timer patience; // set while too much is being sent
    struct timer idle;     // set while blocks are kept for the next answer
    struct env_hook drop;  // frees those blocks
};

// Frees a piece of the answer. Returns true when it is gone.
static bool answer_free(struct answer *a)
{
    if (a->made != NULL) {
        if (a->kind->free_piece != NULL && !a->kind->free_piece(a->made))
            return false;
        a->kind->free(a->made);
    }
    list_remove(&a->link);
    mem_free(a->parameter);
    mem_free(a);
    return true;
}

// ---- what is being sent ----

static void go_on(struct master_answers *answers);

static void on_blob_gone(void *ctx, struct http_blob *blob)
{
    struct sent_blob *sent = ctx;
    struct master_answers *answers = sent->answers;
    answers->sent_size -= http_blob_size(blob);
    list_remove(&sent->link);
    mem_free(sent);
    go_on(answers);
}

static void count_blob(struct master_answers *answers, struct http_blob *blob)
{
    struct sent_blob *sent = mem_zalloc(sizeof(*sent));
    sent->answers = answers;
    sent->blob = blob;
    list_append(&answers->sent, &sent->link);
    answers->sent_size += http_blob_size(blob);
    http_blob_watch(blob, on_blob_gone, sent);
}

static void cut_oldest(struct timer *timer, struct instant)
{
    struct master_answers *answers = CONTAINER_OF(timer, struct master_answers, patience);
    if (answers->sent_size <= answers->server->answers_size_max)
        return;
    struct sent_blob *oldest = LIST_ENTRY(answers->sent.next, struct sent_blob, link);
    size_t size = http_blob_size(oldest->blob);
    size_t count = http_blob_cut(oldest->blob);
    answers->server->answers_cut += count;
    log_error("Closing %zu connections that do not read an answer of %zu bytes: %zu bytes of "
              "answers wait to be sent, and --max_answers_size allows no more than %zu",
              count, size, answers->sent_size, answers->server->answers_size_max);
    env_timer_set(answers->server->env, &answers->patience, PATIENCE_NS);
}

// Returns false if the next answer must wait until others have been read.
static bool has_room(struct master_answers *answers)
{
    struct env *env = answers->server->env;
    if (answers->sent_size <= answers->server->answers_size_max) {
        env_timer_cancel(env, &answers->patience);
        return true;
    }
    if (!timer_is_set(&answers->patience))
        env_timer_set(env, &answers->patience, PATIENCE_NS);
    return false;
}

bool master_answers_have_room(struct master_server *server)
{
    return has_room(server->answers);
}

void master_answers_count(struct master_server *server, struct http_blob *blob)
{
    count_blob(server->answers, blob);
}

// ---- what is kept ----

static void drop_blocks(struct env_hook *hook, struct instant)
{
    struct master_answers *answers = CONTAINER_OF(hook, struct master_answers, drop);
    if (http_blocks_drop(DROP_BLOCKS))
        env_in_background(answers->server->env, &answers->drop);
}

// No request came for KEEP_NS.
static void on_idle(struct timer *timer, struct instant)
{
    struct master_answers *answers = CONTAINER_OF(timer, struct master_answers, idle);
    if (answers->current != NULL || !list_is_empty(&answers->sent))
        env_timer_set(answers->server->env, &answers->idle, KEEP_NS);
    else
        env_in_background(answers->server->env, &answers->drop);
}

// ---- making ----

static void go_on(struct master_answers *answers)
{
    if (answers->current != NULL || !list_is_empty(&answers->ended) ||
        (!list_is_empty(&answers->waiting) && has_room(answers)))
        env_in_background(answers->server->env, &answers->hook);
}

const struct principal *master_answers_reader(const struct master_server *server)
{
    return server->answers->current->who;
}

// Passes on only what the readers may see.
static void visit_seen(void *ctx, enum master_record kind, void *record)
{
    const struct answer *a = ctx;
    if (!master_sees(a->who, kind, record))
        return;
    struct agent_sight sight = {0};
    if (kind == RECORD_AGENT)
        record = (void *)(uintptr_t)master_agent_sight(&sight, a->who, record);
    a->kind->visit(a->made, kind, record);
    master_agent_sight_end(&sight);
}

static void begin(struct master_answers *answers)
{
    struct answer *a = LIST_ENTRY(answers->waiting.next, struct answer, link);
    list_remove(&a->link);
    env_hook_cancel(&answers->drop);
    env_timer_set(answers->server->env, &answers->idle, KEEP_NS);
    answers->current = a;
    a->made = a->kind->begin(answers->server, a->parameter);
    const char *only = a->kind->framework != NULL ? a->kind->framework(a->made) : NULL;
    bool hides = a->who->acls != NULL && !a->kind->visits_all;
    answers->walk = master_walk_new(answers->server->core, a->kind->records, only,
                                    hides ? visit_seen : a->kind->visit, hides ? a : a->made);
    LIST_FOREACH (&a->readers, struct answer_reader, link, reader) {
        if (reader->begins != NULL)
            reader->begins(reader);
    }
}

static void hand_out(struct master_answers *answers, struct answer *a, struct http_blob *blob)
{
    if (http_blob_size(blob) > SMALL_SIZE)
        count_blob(answers, blob);
    while (!list_is_empty(&a->readers)) {
        struct answer_reader *reader = LIST_ENTRY(a->readers.next, struct answer_reader, link);
        list_remove(&reader->link);
        reader->ready(reader, blob);
    }
    http_blob_release(blob);
}

// Stops making the current answer, and queues it for freeing.
static void end(struct master_answers *answers)
{
    answers->walk = master_walk_free(answers->walk);
    list_append(&answers->ended, &answers->current->link);
    answers->current = NULL;
}

static void make_more(struct master_answers *answers, struct answer *a)
{
    if (list_is_empty(&a->readers)) {
        end(answers);
        return;
    }
    if (answers->walk != NULL && !master_walk_step(answers->walk))
        return;
    answers->walk = master_walk_free(answers->walk);
    struct http_blob *blob = a->kind->finish(a->made);
    if (blob == NULL)
        return;
    end(answers);
    hand_out(answers, a, blob);
}

static void make_piece(struct env_hook *hook, struct instant)
{
    struct master_answers *answers = CONTAINER_OF(hook, struct master_answers, hook);
    if (answers->current != NULL)
        make_more(answers, answers->current);
    else if (!list_is_empty(&answers->ended))
        answer_free(LIST_ENTRY(answers->ended.next, struct answer, link));
    else if (!list_is_empty(&answers->waiting) && has_room(answers))
        begin(answers);
    go_on(answers);
}

void master_answers_before_change(void *ctx, enum master_record kind, void *record)
{
    struct master_server *server = ctx;
    CHECK(server->answers->walk != NULL);
    master_walk_before_change(server->answers->walk, kind, record);
}

void master_answers_ask(struct master_server *server, const struct answer_kind *kind,
                        const char *parameter, const struct principal *who,
                        struct answer_reader *reader)
{
    struct master_answers *answers = server->answers;
    struct answer *found = NULL;
    LIST_FOREACH (&answers->waiting, struct answer, link, a) {
        if (a->kind == kind && a->who->view == who->view && strcmp(a->parameter, parameter) == 0)
            found = a;
    }
    if (found == NULL) {
        found = mem_zalloc(sizeof(*found));
        found->kind = kind;
        found->parameter = mem_strdup(parameter);
        found->who = who;
        list_init(&found->readers);
        list_append(&answers->waiting, &found->link);
    }
    list_append(&found->readers, &reader->link);
    go_on(answers);
}

void master_answers_leave(struct answer_reader *reader)
{
    list_remove(&reader->link);
}

// ---- requests ----

struct request_reader {
    struct answer_reader base;
    struct master_server *server;
    struct http_request *request;
    const char *media_type;
    struct http_packing *packing;
};

// The client has disconnected. The reader lives in the request's arena, which is about to be freed.
static void on_request_gone(void *ctx, struct http_request *)
{
    struct request_reader *reader = ctx;
    master_answers_leave(&reader->base);
    http_packing_forget(reader->packing);
}

static void respond_whole(struct http_request *r, const char *media_type, struct http_blob *blob)
{
    size_t size = http_blob_size(blob);
    AUTO_BUF struct buf whole = {.data = http_blob_copy(blob), .size = size, .capacity = size + 1};
    if (strcmp(media_type, CONTENT_JSON_NAME) == 0)
        api_respond_json(r, &whole);
    else
        http_respond_buf(r, 200, media_type, &whole, NULL, 0);
}

void master_respond_json(struct http_request *r, struct http_blob *blob)
{
    respond_whole(r, CONTENT_JSON_NAME, blob);
}

static void on_packed(void *ctx, struct http_blob *packed)
{
    struct request_reader *reader = ctx;
    reader->packing = NULL;
    count_blob(reader->server->answers, packed);
    http_respond_blob(reader->request, 200, reader->media_type, packed, true);
    http_blob_release(packed);
}

static void is_ready(struct answer_reader *base, struct http_blob *blob)
{
    struct request_reader *reader = CONTAINER_OF(base, struct request_reader, base);
    if (blob == NULL)
        http_respond_text(reader->request, 503, "The master ends");
    else if (http_blob_size(blob) <= SMALL_SIZE || http_query(reader->request, "jsonp") != NULL)
        respond_whole(reader->request, reader->media_type, blob);
    else if (http_accepts_gzip(reader->request))
        reader->packing = http_blob_pack(reader->server->env, blob, on_packed, reader);
    else
        http_respond_blob(reader->request, 200, reader->media_type, blob, false);
}

void master_answers_respond_as(struct master_server *server, struct http_request *r,
                               const struct answer_kind *kind, const char *parameter,
                               const char *media_type)
{
    struct request_reader *reader = arena_zalloc(http_arena(r), sizeof(*reader));
    reader->base.ready = is_ready;
    list_init(&reader->base.link);
    reader->server = server;
    reader->request = r;
    reader->media_type = media_type;
    http_on_abort(r, on_request_gone, reader);
    master_answers_ask(server, kind, parameter, api_principal(r), &reader->base);
}

// ---- life ----

void master_answers_init(struct master_server *server)
{
    struct master_answers *answers = mem_zalloc(sizeof(*answers));
    answers->server = server;
    answers->hook.run = make_piece;
    answers->patience.run = cut_oldest;
    answers->idle.run = on_idle;
    answers->drop.run = drop_blocks;
    list_init(&answers->hook.link);
    list_init(&answers->drop.link);
    list_init(&answers->waiting);
    list_init(&answers->ended);
    list_init(&answers->sent);
    http_blocks_keep(server->answers_size_max / KEEP_PART);
    server->answers = answers;
}

static void free_whole(struct answer *a)
{
    while (!answer_free(a)) {
    }
}

static void refuse(struct answer *a)
{
    while (!list_is_empty(&a->readers)) {
        struct answer_reader *reader = LIST_ENTRY(a->readers.next, struct answer_reader, link);
        list_remove(&reader->link);
        reader->ready(reader, NULL);
    }
    free_whole(a);
}

void master_answers_free(struct master_server *server)
{
    struct master_answers *answers = server->answers;
    if (answers == NULL)
        return;
    env_hook_cancel(&answers->hook);
    env_hook_cancel(&answers->drop);
    env_timer_cancel(server->env, &answers->patience);
    env_timer_cancel(server->env, &answers->idle);
    if (answers->current != NULL) {
        master_walk_free(answers->walk);
        refuse(answers->current);
    }
    LIST_FOREACH (&answers->waiting, struct answer, link, a)
        refuse(a);
    LIST_FOREACH (&answers->ended, struct answer, link, ended)
        free_whole(ended);
    LIST_FOREACH (&answers->sent, struct sent_blob, link, sent) {
        http_blob_watch(sent->blob, NULL, NULL);
        list_remove(&sent->link);
        mem_free(sent);
    }
    http_blocks_keep(0);
    http_blocks_drop(SIZE_MAX);
    mem_free(answers);
    server->answers = NULL;
}
