// SPDX-License-Identifier: Apache-2.0
//
// Remembers which node has the files of each task, lets elements wait while that node is down, and
// tells the upload's node whether the upload is needed. What was told is not stored, so a new
// leader repeats it.
//
//   batch-copy/NUMBER/POSITION.RANK   {"agent", "node"}: where that task has last run

#include "marathon/batch/jobs/run_upload.h"

#include <stdlib.h>

#include "base/text.h"
#include "marathon/agents/nodes.h"
#include "marathon/instances/outcome.h"
#include "marathon/state/asker.h"
#include "model/project.h"
#include "model/upload.h"

#define LOOK_NS (2 * NS_PER_S)
#define RETRY_NS (10 * NS_PER_S)
#define RENEW_NS (INT64_C(24) * 3600 * NS_PER_S) // an agent keeps an active upload for 30 days

enum { REQUESTS_MAX = 4, KEY_SIZE = 24, SPARE_MS = 24 * 3600 * 1000 };

// A node that has files.
struct holder {
    char *agent_id, *name;
    struct holder *former; // of a copy, until its task has ended; not stored
};

struct run_upload {
    struct run *run;
    char *id, *owner;
    char *key; // in `by_key`
    struct holder *home;
    struct map copies; // "POSITION.RANK" -> struct holder
    struct list link;  // in `open`
    int64_t tell_at;   // monotonic; 0: its need has changed
    bool is_telling;
};

struct uploads {
    struct marathon *marathon;
    struct map by_key; // id and owner -> struct run_upload
    struct list open;  // those whose run is active, or whose node has yet to hear of the end
    unsigned request_count;
    uint64_t nodes_stamp, nodes_digest; // of the list by which elements were last judged
    struct map agent_ids;               // name -> the id of a node that is up; see find_by_name
    uint64_t names_stamp;               // of the list that `agent_ids` is from; 0: none
    struct timer timer;
};

// ---- nodes ----

static struct holder *holder_new(const char *agent_id, const char *name)
{
    struct holder *h = mem_zalloc(sizeof(*h));
    h->agent_id = mem_strdup(agent_id);
    h->name = mem_strdup(name != NULL ? name : agent_id);
    return h;
}

static void holder_free(struct holder *h)
{
    if (h == NULL)
        return;
    holder_free(h->former);
    mem_free(h->agent_id);
    mem_free(h->name);
    mem_free(h);
}

static bool is_up(const struct node *node)
{
    return node != NULL && node->port != 0 && node->state != NODE_UNREACHABLE &&
           !node->is_disconnected;
}

static void forget_names(struct uploads *all)
{
    MAP_FOREACH (&all->agent_ids, entry)
        mem_free(entry->value);
    map_clear(&all->agent_ids);
}

// Finds a node in an index that is built once per list, since each waiting element may ask.
static const struct node *find_by_name(const struct marathon *m, const char *name)
{
    struct uploads *all = m->runs->uploads;
    uint64_t stamp = 1 + nodes_version(m) + nodes_count_lists(m);
    if (all->names_stamp != stamp) {
        all->names_stamp = stamp;
        forget_names(all);
        MAP_FOREACH (nodes_all(m), entry) {
            const struct node *node = entry->value;
            if (is_up(node) && node->name != NULL && !map_has(&all->agent_ids, node->name))
                map_put(&all->agent_ids, node->name, mem_strdup(node->id));
        }
    }
    const char *id = map_get(&all->agent_ids, name);
    return id != NULL ? nodes_find(m, id) : NULL;
}

// Finds the holder's node, also by its name: a node keeps its files when it returns as a new agent.
static const struct node *find_node(const struct marathon *m, const struct holder *h)
{
    const struct node *node = nodes_find(m, h->agent_id);
    if (node != NULL && !node->is_lost)
        return node;
    const struct node *other = find_by_name(m, h->name);
    return is_up(other) ? other : node;
}

static const char *host_of(const struct node *node)
{
    return node->address != NULL ? node->address : node->host;
}

// ---- copies ----

static struct holder *find_copy(const struct run *run, uint32_t position, uint32_t rank)
{
    char key[KEY_SIZE];
    text_format(key, sizeof(key), "%u.%u", position, rank);
    return map_get(&run->upload->copies, key);
}

static void keep_copy(const struct run *run, const char *key)
{
    AUTO_FREE char *id = mem_printf("%llu/%s", (unsigned long long)run->number, key);
    marathon_keep(run->marathon, &stored_run_copy, id);
}

// `copy` may be NULL. Returns what it replaces.
static struct holder *swap_copy(const struct instance *i, struct holder *copy)
{
    const struct run *run = run_of(i->app);
    char key[KEY_SIZE];
    text_format(key, sizeof(key), "%u.%u", i->position, i->rank);
    keep_copy(run, key);
    return copy != NULL ? map_put(&run->upload->copies, key, copy)
                        : map_remove(&run->upload->copies, key);
}

// An element waits for the node of its former attempt, unless it has failed with that node, or the
// node was removed.
static bool is_given_up(const struct run *run, uint32_t position, const struct holder *copy)
{
    const struct node *node = find_node(run->marathon, copy);
    if (is_up(node) || !nodes_are_known(run->marathon))
        return false;
    size_t count;
    const struct node *in_maintenance = nodes_down(run->marathon, &count);
    bool is_removed = node == NULL;
    for (size_t i = 0; i < count; i++)
        is_removed = is_removed && !text_is_equal(in_maintenance[i].name, copy->name);
    return is_removed || run_element(run, position)->fate == ELEMENT_NODE_FAIL;
}

const char *upload_find_absent_node(const struct run *run, uint32_t position)
{
    for (uint32_t rank = 0; run->upload != NULL && rank < run->nodes; rank++) {
        const struct holder *h = find_copy(run, position, rank);
        if (h == NULL || is_given_up(run, position, h))
            h = run->upload->home;
        if (!is_up(find_node(run->marathon, h)))
            return h->name;
    }
    return NULL;
}

static void put_node(struct json_writer *w, const char *key, const struct node *node)
{
    if (!is_up(node))
        return;
    json_key(w, key);
    json_object_open(w);
    JSON_KEY_STRING(w, "name", node->name);
    JSON_KEY_STRING(w, "host", host_of(node));
    JSON_KEY_U64(w, "port", node->port);
    json_object_close(w);
}

void upload_complete_task(const struct instance *i, Mesos__V1__TaskInfo *task, struct arena *arena)
{
    const struct run *run = run_of(i->app);
    const struct run_upload *u = run->upload;
    if (u == NULL)
        return;
    const struct holder *copy = find_copy(run, i->position, i->rank);
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "owner", u->owner);
    JSON_KEY_STRING(&w, "id", u->id);
    JSON_KEY_STRING(&w, "copy",
                    arena_printf(arena, "%u.%u", indices_at(&run->indices, i->position), i->rank));
    JSON_KEY_BOOL(&w, "hadCopy", copy != NULL);
    if (upload_find_absent_node(run, i->position) == NULL) { // or else the agent refuses the task
        put_node(&w, "former", copy != NULL ? find_node(i->marathon, copy) : NULL);
        put_node(&w, "home", find_node(i->marathon, u->home));
    }
    json_object_close(&w);
    if (copy != NULL && is_given_up(run, i->position, copy))
        holder_free(swap_copy(i, NULL));
    char *order = arena_printf(arena, UPLOAD_ORDER_MARK "%s", text.data);
    task->has_data = true;
    task->data = (ProtobufCBinaryData){strlen(order), (uint8_t *)order};
}

void upload_note_start(const struct instance *i)
{
    const struct run *run = run_of(i->app);
    if (run->upload == NULL)
        return;
    struct holder *copy = find_copy(run, i->position, i->rank);
    if (copy != NULL && text_is_equal(copy->agent_id, i->agent_id))
        return;
    copy = holder_new(i->agent_id, instance_node_name(i));
    copy->former = swap_copy(i, copy);
}

// An agent of Apache Mesos runs a task without its copy, which then cannot start.
void upload_note_end(const struct instance *i, const Mesos__V1__TaskStatus *status)
{
    const struct run *run = run_of(i->app);
    if (run->upload == NULL)
        return;
    struct outcome outcome = outcome_of(i, status);
    if (outcome.kind == OUTCOME_FINISHED)
        upload_note_start(i); // a short task may report nothing else
    struct holder *copy = find_copy(run, i->position, i->rank);
    struct holder *former = copy != NULL ? TAKE_PTR(copy->former) : NULL;
    bool is_void =
        former != NULL && outcome.is_unstartable && text_is_equal(copy->agent_id, i->agent_id);
    holder_free(is_void ? swap_copy(i, former) : former);
}

void upload_show_copies(const struct run *run, uint32_t position, struct json_writer *w)
{
    if (run->upload == NULL)
        return;
    DOC_OPEN_ARRAY(w, "copies");
    for (uint32_t rank = 0; rank < run->nodes; rank++) {
        const struct holder *copy = find_copy(run, position, rank);
        const struct node *node = copy != NULL ? find_node(run->marathon, copy) : NULL;
        json_string(w, node != NULL ? node->id : copy != NULL ? copy->agent_id : "");
    }
    json_array_close(w);
}

// Returns a digest of the nodes' states. It is a sum of hashes, so their order does not count.
static uint64_t digest_nodes(const struct marathon *m)
{
    size_t down_count;
    nodes_down(m, &down_count);
    uint64_t sum = nodes_are_known(m) + 2 * down_count;
    MAP_FOREACH (nodes_all(m), entry) {
        const struct node *node = entry->value;
        uint64_t hash = UINT64_C(1) + is_up(node) + UINT64_C(2) * node->is_lost;
        for (const char *at = node->id; *at != '\0'; at++)
            hash = (hash * UINT64_C(0x100000001b3)) ^ (hash >> 29) ^ (uint8_t)*at;
        sum += hash * (hash >> 7);
    }
    return sum;
}

void uploads_follow_nodes(struct marathon *m)
{
    struct uploads *all = m->runs->uploads;
    if (all == NULL || all->nodes_stamp == nodes_version(m) + nodes_count_lists(m))
        return;
    all->nodes_stamp = nodes_version(m) + nodes_count_lists(m);
    uint64_t digest = digest_nodes(m);
    if (digest == all->nodes_digest)
        return;
    all->nodes_digest = digest;
    LIST_FOREACH (&all->open, struct run_upload, link, u)
        for (uint32_t at = 0; u->run->counts[ELEMENT_PENDING] > 0 && at < u->run->indices.count;
             at++)
            run_refresh(u->run, at);
    runs_settle(m);
}

// ---- telling the upload's node ----

// Says whether the upload is needed. Runs that failed, or whose parent did, may well be requeued.
static const char *find_need(const struct run *run)
{
    if (run->in_active.is_in)
        return "active";
    uint32_t settled = run->counts[ELEMENT_COMPLETED] +
                       (run->condition_count == 0 ? run->counts[ELEMENT_CANCELLED] : 0);
    bool is_recent = marathon_now_ms(run->marathon) - run->ended_at < SPARE_MS;
    return settled < run->indices.count && is_recent ? "spare" : "none";
}

static void tell(struct marathon *m, struct run_upload *u, const struct node *node)
{
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &body);
    JSON_KEY_STRING(&w, "owner", u->owner);
    JSON_KEY_STRING(&w, "id", u->id);
    JSON_KEY_STRING(&w, "need", find_need(u->run));
    json_object_close(&w);
    AUTO_FREE char *id = mem_printf("%c%llu", UPLOAD_REQUEST, (unsigned long long)u->run->number);
    u->is_telling = true;
    u->tell_at = m->now.mono + RETRY_NS;
    m->runs->uploads->request_count++;
    m->effects.ask_agent(m->ctx, &(struct marathon_agent_request){.id = id,
                                                                  .agent_id = node->id,
                                                                  .node = node->name,
                                                                  .host = host_of(node),
                                                                  .port = node->port,
                                                                  .path = "/uploads/keep",
                                                                  .body = body.data});
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct uploads *all = CONTAINER_OF(timer, struct uploads, timer);
    struct marathon *m = all->marathon;
    m->now = now;
    if (list_is_empty(&all->open))
        return;
    nodes_renew(m);
    timer_set(&m->timers, timer, now.mono + LOOK_NS);
    struct list told; // they go to the end, so that a node that hangs starves no other
    list_init(&told);
    LIST_FOREACH (&all->open, struct run_upload, link, u) {
        if (all->request_count >= REQUESTS_MAX || m->effects.ask_agent == NULL)
            break;
        const struct node *node =
            !u->is_telling && now.mono >= u->tell_at ? find_node(m, u->home) : NULL;
        if (!is_up(node))
            continue;
        tell(m, u, node);
        list_remove(&u->link);
        list_append(&told, &u->link);
    }
    LIST_FOREACH (&told, struct run_upload, link, u) {
        list_remove(&u->link);
        list_append(&all->open, &u->link);
    }
}

void uploads_take_answer(struct marathon *m, const char *id, int status)
{
    struct uploads *all = m->runs->uploads;
    const struct run *run = run_find(m, strtoull(id + 1, NULL, 10));
    struct run_upload *u = run != NULL ? run->upload : NULL;
    if (u == NULL || !u->is_telling)
        return;
    u->is_telling = false;
    all->request_count--;
    timer_set(&m->timers, &all->timer, m->now.mono);
    if (u->tell_at == 0 || (status != 200 && status != 404))
        return;
    u->tell_at = m->now.mono + RENEW_NS;
    if (!run->in_active.is_in)
        list_remove(&u->link);
}

void upload_note_need(const struct run *run)
{
    struct marathon *m = run->marathon;
    if (run->upload == NULL)
        return;
    run->upload->tell_at = 0;
    if (list_is_empty(&run->upload->link))
        list_append(&m->runs->uploads->open, &run->upload->link);
    timer_set(&m->timers, &m->runs->uploads->timer, m->now.mono);
}

// ---- life cycle ----

void upload_check(struct rest_call *c, struct problems *p, Marathon__Submission *given)
{
    const struct marathon *m = c->marathon;
    Marathon__Upload *u = given->upload;
    if (u == NULL)
        return;
    const struct node *node = nodes_find(m, u->agent_id);
    u->owner = TEXT(asker_is_member(c) ? c->request->user : UPLOAD_NO_MEMBER);
    if (owner_is_project(given->run->user))
        u->owner = given->run->user;
    AUTO_FREE char *key = mem_printf("%s %s", u->id, u->owner);
    if (!upload_is_id(u->id))
        problem_add_member(p, NULL, "upload/id", "must be the id that the agent has answered");
    if (m->runs->uploads != NULL && map_has(&m->runs->uploads->by_key, key))
        problem_add_member(p, NULL, "upload/id", "belongs to another run. Upload the files again");
    if (node == NULL)
        problem_add_member(p, NULL, "upload/agentId", "must be an agent of /v1/queue/nodes");
    else
        u->node = arena_strdup(p->arena, node->name);
    if (given->script == NULL && doc_filled(given->run->cmd) == NULL && given->run->n_args == 0)
        problem_add_member(p, NULL, "run", "needs 'cmd' or 'args', or else a 'script'");
}

void upload_begin(struct run *run, const Marathon__Upload *given)
{
    struct marathon *m = run->marathon;
    if (given == NULL || given->owner == NULL)
        return;
    struct uploads *all = m->runs->uploads;
    if (all == NULL) {
        all = m->runs->uploads = mem_alloc(sizeof(*all));
        *all = (struct uploads){.marathon = m, .timer.run = on_timer};
        list_init(&all->open);
    }
    struct run_upload *u = run->upload = mem_alloc(sizeof(*u));
    *u = (struct run_upload){.run = run,
                             .id = mem_strdup(given->id),
                             .owner = mem_strdup(given->owner),
                             .key = mem_printf("%s %s", given->id, given->owner),
                             .home = holder_new(given->agent_id, given->node)};
    list_init(&u->link);
    map_put(&all->by_key, u->key, u);
}

void upload_expire(const struct run *run)
{
    if (run->upload == NULL)
        return;
    MAP_FOREACH (&run->upload->copies, entry)
        keep_copy(run, entry->key);
}

void upload_free(struct run *run)
{
    struct run_upload *u = TAKE_PTR(run->upload);
    if (u == NULL)
        return;
    struct uploads *all = run->marathon->runs->uploads;
    all->request_count -= u->is_telling;
    map_remove(&all->by_key, u->key);
    list_remove(&u->link);
    MAP_FOREACH (&u->copies, entry)
        holder_free(entry->value);
    map_free(&u->copies);
    holder_free(u->home);
    mem_free(u->id);
    mem_free(u->owner);
    mem_free(u->key);
    mem_free(u);
}

void uploads_free(struct marathon *m)
{
    struct uploads *all = TAKE_PTR(m->runs->uploads);
    if (all == NULL)
        return;
    timer_cancel(&m->timers, &all->timer);
    map_free(&all->by_key);
    forget_names(all);
    map_free(&all->agent_ids);
    mem_free(all);
}

// ---- the stored form ----

static struct run_upload *find_stored(const struct marathon *m, const char *id,
                                      const char **ret_key)
{
    char *end;
    const struct run *run = run_find(m, strtoull(id, &end, 10));
    *ret_key = end + 1;
    return run != NULL && *end == '/' ? run->upload : NULL;
}

static char *write_copy(const struct marathon *m, const char *id)
{
    const char *key;
    const struct run_upload *u = find_stored(m, id, &key);
    const struct holder *copy = u != NULL ? map_get(&u->copies, key) : NULL;
    if (copy == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_STRING(&w, "agent", copy->agent_id);
    JSON_KEY_STRING(&w, "node", copy->name);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_copy(struct marathon *m, const struct stored_record *record, struct error *)
{
    const char *key;
    struct run_upload *u = find_stored(m, record->id, &key);
    if (u == NULL)
        return STORED_ORPHAN;
    holder_free(map_put(
        &u->copies, key,
        holder_new(json_tree_text(record->json, "agent"), json_tree_text(record->json, "node"))));
    return 0;
}

const struct stored_kind stored_run_copy = {
    .prefix = "batch-copy",
    .id = STORED_BY_NAME,
    .write = write_copy,
    .read = read_copy,
};
