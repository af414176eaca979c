// SPDX-License-Identifier: Apache-2.0
//
// Both ends of membership/restored.h. On a restored master, the door tells the nodes of the backup
// who the masters are now. On each of those nodes, the door takes that news.
//
// The news holds no secret, and the machines' certificates may be of any former CA. So the door
// does not check who answers. The leader checks the signature of each roster that they give.
//
// A machine that refuses the saved key may be in the restored cluster already. The door then asks
// with its own key: only a machine that has registered here answers that key with 409.

#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/text.h"
#include "door/internal.h"
#include "membership/restored.h"
#include "net/http_ask.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

// Lost masters that return must be told before they can elect a leader, and launch tasks.
#define PAUSE_NS (250 * NS_PER_MS)
#define CROWD_PAUSE_NS (5 * NS_PER_S) // while more than CALLS_MAX machines have not answered
#define ALIVE_PAUSE_NS (5 * NS_PER_S) // after 409
#define REFUSAL_PAUSE_NS (60 * NS_PER_S)
#define ANSWER_NS (5 * NS_PER_S)

enum { CALLS_MAX = 64, LIST_SIZE_MAX = 32 << 20 };

struct node {
    struct restore_announcer *announcer;
    struct address address;
    struct http_client *client; // NULL: it is not being asked
    struct http_answer answer;
    struct errand *errand; // brings its roster to the leader
    int64_t due;           // monotonic
    int refusal;           // the last status that was logged
    bool gets_own_key;     // in the next or present call
    bool has_bad_roster;
    bool is_done;
};

struct restore_announcer {
    struct door *door;
    struct tls_trust *trust; // shows the saved master's key
    int64_t until;           // seconds since 1970
    uint64_t seen;           // the newest version of a lost roster that the leader has
    struct node *nodes;
    size_t count, next, calls, done;
    struct timer timer;
};

// ---- telling ----

static void put_news(const struct door *door, struct buf *out)
{
    Meseta__Roster__Roster news = *roster_message(door->roster);
    news.n_accounts = news.n_revoked = news.n_changes = 0;
    news.n_authorities = 1;
    news.signature = NULL;
    wire_json_encode(&news.base, out);
}

static void warn_of_refusal(struct node *node, int status)
{
    char name[ADDRESS_TEXT_SIZE];
    if (status == node->refusal)
        return;
    node->refusal = status;
    address_text(&node->address, name);
    if (status == 409)
        log_warning("%s refuses the restore, since its cluster still runs. If this is a rehearsal, "
                    "switch this machine off. Otherwise run `mesos cluster leave --force` on each "
                    "former master",
                    name);
    else
        log_warning("%s refuses the restore (status %d). If it is a node of this cluster, run "
                    "`mesos cluster join --again TOKEN` there",
                    name, status);
}

static void forget_answer(struct node *node)
{
    buf_free(&node->answer.body);
    buf_init(&node->answer.body, ROSTER_SIZE_MAX);
    node->answer.status = 0;
}

static void on_answered(void *ctx, const struct error *err)
{
    struct node *node = ctx;
    struct restore_announcer *a = node->announcer;
    char name[ADDRESS_TEXT_SIZE];
    int status = err == NULL ? node->answer.status : 0;
    int64_t pause_ns = a->count - a->done > CALLS_MAX ? CROWD_PAUSE_NS : PAUSE_NS;
    node->is_done = status == 200 || (status == 409 && node->gets_own_key);
    node->gets_own_key = !node->gets_own_key && (status == 401 || status == 403);
    if (node->is_done) {
        log_info("%s has learnt of the restore", address_text(&node->address, name));
    } else if (status != 0 && status < 500 && !node->gets_own_key) {
        warn_of_refusal(node, status);
        pause_ns = status == 409 ? ALIVE_PAUSE_NS : REFUSAL_PAUSE_NS;
    }
    node->client = http_client_free(node->client);
    forget_answer(node);
    a->done += node->is_done;
    a->calls--;
    node->due = env_now(a->door->env).mono + pause_ns;
    if (node->is_done)
        env_timer_set(a->door->env, &a->timer, 0);
}

static void tell(struct restore_announcer *a, struct node *node, struct instant now)
{
    const struct door *door = a->door;
    const struct tls_trust_options own = {.checks_nothing = true,
                                          .certificate = door->certificates[MEMBER_KIND_MASTER],
                                          .key = door->keys[MEMBER_KIND_MASTER]};
    struct tls_trust *own_trust = NULL;
    if (node->gets_own_key && tls_trust_new(&own, &own_trust, NULL) < 0)
        node->gets_own_key = false;
    AUTO_BUF struct buf body = BUF_INIT;
    AUTO_FREE char *age =
        mem_printf("%lld", (long long)(now.wall / NS_PER_S - (a->until - RESTORED_PATIENCE_S)));
    const struct http_header header = {RESTORED_AGE_HEADER, age};
    put_news(door, &body);
    const struct http_call_options options = {.method = "POST",
                                              .target = RESTORED_PATH,
                                              .headers = &header,
                                              .header_count = node->gets_own_key ? 0 : 1,
                                              .body = body.data,
                                              .body_size = body.size,
                                              .timeout_ns = ANSWER_NS};
    http_client_free(node->client);
    node->client = http_client_new(door->env, node->address.host, node->address.port);
    http_client_use_trust(node->client, node->gets_own_key ? own_trust : a->trust);
    tls_trust_release(own_trust);
    http_client_ask(node->client, &options, &node->answer, on_answered, node);
}

static void on_roster_taken(void *ctx, const struct errand_result *result)
{
    struct node *node = ctx;
    struct restore_announcer *a = node->announcer;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    char name[ADDRESS_TEXT_SIZE];
    node->errand = NULL;
    if (result->status == 400) {
        log_warning("The roster of %s is ignored, so it repeats no removal since the backup: %s",
                    address_text(&node->address, name), result->text);
        node->has_bad_roster = true;
    } else if (result->status == 200 &&
               json_tree_read(arena, result->text, strlen(result->text), &json, NULL) == 0) {
        a->seen = (uint64_t)json_tree_number(json, "version");
    } else {
        on_answered(node, NULL); // It is asked again.
        return;
    }
    tell(a, node, env_now(a->door->env));
}

static void on_roster(void *ctx, const struct error *err)
{
    struct node *node = ctx;
    struct restore_announcer *a = node->announcer;
    if (err != NULL || node->answer.status >= 500) {
        on_answered(node, err);
    } else if (node->answer.status != 200 || node->answer.body.size == 0) {
        tell(a, node, env_now(a->door->env));
    } else {
        const struct errand_order order = {.target = RESTORED_REMOVALS_PATH,
                                           .body = node->answer.body.data,
                                           .trust = a->door->own_trust,
                                           .patience_ns = ANSWER_NS,
                                           .on_result = on_roster_taken,
                                           .ctx = node};
        node->errand = errand_start(a->door, &order);
        forget_answer(node);
    }
}

// Fetches the node's roster, and then tells the node.
static void visit(struct restore_announcer *a, struct node *node, struct instant now)
{
    a->calls++;
    if (node->gets_own_key || node->has_bad_roster) {
        tell(a, node, now);
        return;
    }
    AUTO_FREE char *target = mem_printf(RESTORED_PATH "?seen=%llu", (unsigned long long)a->seen);
    const struct http_call_options options = {
        .method = "GET", .target = target, .timeout_ns = ANSWER_NS};
    node->client = http_client_new(a->door->env, node->address.host, node->address.port);
    http_client_use_trust(node->client, a->trust);
    http_client_ask(node->client, &options, &node->answer, on_roster, node);
}

static void remove_files(struct env_work *)
{
    (void)path_remove_tree(DOOR_FOLDER "/" RESTORED_FOLDER, NULL);
}

static void free_work(struct env_work *work)
{
    mem_free(work);
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct restore_announcer *a = CONTAINER_OF(timer, struct restore_announcer, timer);
    bool is_over = a->done == a->count || now.wall / NS_PER_S > a->until || a->door->is_removed;
    if (is_over && a->calls == 0) {
        struct env_work *work = mem_alloc(sizeof(*work));
        *work = (struct env_work){.run = remove_files, .done = free_work, .drop = free_work};
        env_work_start(a->door->env, ENV_POOL_FILES, work);
        return;
    }
    for (size_t i = 0; !is_over && i < a->count && a->calls < CALLS_MAX; i++) {
        struct node *node = &a->nodes[a->next++ % a->count];
        if (!node->is_done && node->client == NULL && node->due <= now.mono)
            visit(a, node, now);
    }
    env_timer_set(a->door->env, timer, PAUSE_NS);
}

static int read_files(struct restore_announcer *a, struct error *err)
{
    AUTO_FREE char *list = NULL, *key = NULL, *certificate = NULL;
    int r = file_read(RESTORED_NODES, LIST_SIZE_MAX, &list, NULL, err);
    if (r != 0 ||
        (r = membership_read_key(DOOR_FOLDER, RESTORED_FOLDER, &certificate, &key, err)) != 0)
        return r;
    char *rest = list;
    r = text_parse_i64(strsep(&rest, "\n"), &a->until, err);
    for (const char *line; (line = strsep(&rest, "\n")) != NULL;) {
        struct node node = {.announcer = a};
        if (line[0] == '\0' || address_parse(line, ADDRESS_PORT_MASTER, &node.address, NULL) < 0)
            continue;
        buf_init(&node.answer.body, ROSTER_SIZE_MAX);
        a->nodes = mem_realloc_array(a->nodes, a->count + 1, sizeof(*a->nodes));
        a->nodes[a->count++] = node;
    }
    const struct tls_trust_options options = {
        .checks_nothing = true, .certificate = certificate, .key = key};
    return r != 0 ? r : tls_trust_new(&options, &a->trust, err);
}

struct restore_announcer *restore_announcer_new(struct door *door)
{
    struct error err;
    if (door->machine.kind != MEMBER_KIND_MASTER || access(RESTORED_NODES, F_OK) != 0)
        return NULL;
    struct restore_announcer *a = mem_zalloc(sizeof(*a));
    a->door = door;
    a->timer.run = on_timer;
    if (read_files(a, &err) == 0)
        env_timer_set(door->env, &a->timer, 0);
    else
        log_error("No node is told of the restore: %s", err.text);
    return a;
}

void restore_announcer_free(struct restore_announcer *a)
{
    if (a == NULL)
        return;
    env_timer_cancel(a->door->env, &a->timer);
    for (size_t i = 0; i < a->count; i++) {
        http_client_free(a->nodes[i].client);
        errand_cancel(a->nodes[i].errand);
        buf_free(&a->nodes[i].answer.body);
    }
    tls_trust_release(a->trust);
    mem_free(a->nodes);
    mem_free(a);
}

// ---- being told ----

// The rest of the roster stays, until the new leader sends its own.
static int take_masters(struct door *door, const struct roster *news, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    Meseta__Roster__Roster changed = *roster_message(door->roster);
    struct roster *roster;
    changed.masters = roster_message(news)->masters;
    changed.n_masters = roster_message(news)->n_masters;
    wire_json_encode(&changed.base, &text);
    int r = roster_parse(text.data, text.size, &roster, err);
    if (r < 0)
        return r;
    log_warning("The cluster was restored, and has other masters");
    door->has_leader = false;
    r = door_take_roster(door, roster, text.data, err);
    follower_ask_again(door->follower);
    return r;
}

void announcer_take_news(struct door *door, struct http_request *r)
{
    struct roster *news = NULL;
    struct error err;
    size_t size;
    const char *body = http_body(r, &size);
    int result = roster_parse(size > 0 ? body : "", size, &news, &err);
    if (result == 0 && door->machine.kind != MEMBER_KIND_MASTER)
        result = take_masters(door, news, &err);
    else if (result == 0 && roster_find_master(news, door->master_key) == NULL)
        door_note_removal(door);
    roster_free(news);
    if (result == 0)
        http_respond_text(r, 200, "Taken\n");
    else
        http_respond_text(r, 400, "%s\n", err.text);
}
