// SPDX-License-Identifier: Apache-2.0
//
// Each master has one request waiting, which it answers when its view changes. So a dead, paused or
// unknown host delays nobody, and a new leader decides how fast its clients hear of it.
//
// Only a master's own word makes it the leader. A claim counts if it is new, or if more masters
// name the claimant than the current leader. So a paused leader that wakes up wins nobody back. The
// leader of another cluster never counts. A claimant that names no cluster may be from anywhere, so
// it needs those votes against a leader that does.
//
// The leader is not asked while another master names it, which spares it a second connection from
// each agent. `review` derives all that from the views, after each response.
//
// In a secure cluster each connection costs a master a handshake. So a node's watch *shares* the
// leader with its owner: the owner may take the connection over, and tells the watch of its loss.

#include "replica/follow/list_watch.h"

#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "membership/roster_feed.h"
#include "net/http_lasting.h"

#define RETRY_MIN_NS (50 * NS_PER_MS)
#define RETRY_MAX_NS (1 * NS_PER_S)
#define CALM_RETRY_MAX_NS (5 * NS_PER_S) // while other masters name the leader
#define POLL_NS (1 * NS_PER_S)           // for a master that holds no request
#define ANSWER_NS (10 * NS_PER_S)        // timeout, on top of the time that a request is held
// A master whom others have elected gets this long to say so, before it is asked on a new
// connection. Its machine may have restarted without closing the old one.
#define DOUBT_NS (4 * NS_PER_S)
// A watch that shares the leader probes the old connection instead, since the master may only be
// busy.
#define PROBED_DOUBT_NS (60 * NS_PER_S)
// The first warning about a missing leader comes after this time; then the interval doubles.
#define COMPLAINT_NS (3 * NS_PER_S)

enum { ENTRIES_MAX = 3 * MASTER_LIST_MAX };

struct entry {
    struct list_watch *watch;
    struct address address;
    struct leader_view view; // its last answer; empty if the last request has failed
    struct error trouble;    // why that request has failed
    bool is_given;
    bool is_foreign;  // it lacks LEADER_PATH
    bool leads_other; // another cluster; its view then names no leader and no masters
    bool is_parked;   // it need not be asked
    bool is_asked;    // a request is under way
    bool is_held;     // that request waits for a change
    struct http_client *client;
    struct timer timer; // sends the next request, in place of any that is under way
    int64_t asked_at;
    int64_t delay_ns;
    uint64_t roster_version; // 0: it has not responded; UINT64_MAX: it has told no version
    // The response that is arriving.
    int status;
    char *location;
    struct buf body;
};

struct list_watch {
    struct env *env;
    list_watch_fn *on_leader;
    void *ctx;
    struct entry *entries[ENTRIES_MAX];
    size_t count;
    char leader[MASTER_ID_SIZE]; // the id that was reported last, or ""
    bool leader_names_cluster;
    bool shares_leader;
    bool owes_report;       // The owner has lost its connection to the leader.
    struct entry *reported; // It is set during on_leader.
    struct tls_trust *trust;
    const char *cluster; // the client's, or ""
    const char *agent;   // NULL: the client is no agent
    list_watch_other_fn *on_other;
    struct master_list members; // as that leader or its followers name them
    struct env_hook review;
    struct timer complaint;
    int64_t complaint_ns;
};

static bool answers(const struct entry *e)
{
    return e->view.self[0] != '\0';
}

// How many entries name `id` as the leader. `by_others` leaves out its own word.
static size_t count_votes(const struct list_watch *w, const char *id, bool by_others)
{
    size_t count = 0;
    for (size_t i = 0; id[0] != '\0' && i < w->count; i++) {
        const struct leader_view *view = &w->entries[i]->view;
        count += strcmp(view->leader, id) == 0 && !(by_others && leader_view_leads(view));
    }
    return count;
}

static bool outvotes_leader(const struct list_watch *w, const char *id)
{
    return count_votes(w, id, false) > count_votes(w, w->leader, false);
}

// Asks again after a random time between half of the delay and all of it.
static void ask_within(struct entry *e, int64_t delay_ns)
{
    int64_t half = delay_ns / 2;
    env_timer_set(e->watch->env, &e->timer,
                  half + (int64_t)(env_random_u64() % (uint64_t)(half + 1)));
}

// ---- responses ----

// Whether the entry may be the master with this id. A restart gives a master a new id, so an id
// that no entry has may belong to any master that has not named it.
static bool may_have_id(const struct entry *e, const char *id)
{
    const struct list_watch *w = e->watch;
    for (size_t i = 0; i < w->count; i++)
        if (strcmp(w->entries[i]->view.self, id) == 0)
            return strcmp(e->view.self, id) == 0;
    return strcmp(e->view.leader, id) != 0;
}

// Somebody names a leader that has not reported itself yet.
static void hurry(struct list_watch *w, const char *id)
{
    for (size_t i = 0; i < w->count; i++) {
        struct entry *e = w->entries[i];
        if (e->is_parked)
            continue;
        if (!answers(e) && !(e->is_asked && w->shares_leader)) {
            ask_within(e, e->is_asked ? RETRY_MAX_NS / 2 : 0);
        } else if (e->is_held && !timer_is_set(&e->timer) && may_have_id(e, id)) {
            if (w->shares_leader)
                http_client_probe(e->client);
            ask_within(e, w->shares_leader ? PROBED_DOUBT_NS : DOUBT_NS);
        }
    }
}

static void take_leader(struct list_watch *w, const struct leader_view *view)
{
    memcpy(w->leader, view->self, sizeof(w->leader));
    w->leader_names_cluster = cluster_id_is_valid(view->cluster.id);
}

static void take_members(struct list_watch *w, const struct leader_view *view, bool names_rival)
{
    // A standby does not say which cluster it serves. So it cannot make us forget our own masters.
    bool may_replace = names_rival && w->cluster[0] == '\0';
    if (strcmp(view->leader, w->leader) == 0 || may_replace)
        w->members = view->masters;
    // One that knows no leader may still know the master that has become it.
    for (size_t i = 0; (view->leader[0] == '\0' || names_rival) && i < view->masters.count; i++)
        master_list_add(&w->members, &view->masters.items[i]);
}

static void take_view(struct entry *e, const struct leader_view *view)
{
    struct list_watch *w = e->watch;
    bool names_another = strcmp(view->leader, e->view.leader) != 0;
    bool has_changed = names_another || strcmp(view->tag, e->view.tag) != 0;
    e->view = *view;
    e->delay_ns = RETRY_MIN_NS;
    int64_t rest = e->asked_at + (has_changed && !e->is_foreign ? RETRY_MIN_NS : POLL_NS) -
                   env_now(w->env).mono;
    env_timer_set(w->env, &e->timer, rest > 0 ? rest : 0);
    bool is_rival = view->leader[0] != '\0' && strcmp(view->leader, w->leader) != 0;
    bool needs_votes = !names_another || (w->leader_names_cluster && view->cluster.id[0] == '\0');
    bool takes_over =
        is_rival && leader_view_leads(view) && (!needs_votes || outvotes_leader(w, view->leader));
    if (takes_over)
        take_leader(w, view);
    if (!e->is_foreign)
        take_members(w, view, is_rival && names_another);
    if (takes_over || (w->owes_report && !is_rival && leader_view_leads(view))) {
        env_timer_cancel(w->env, &w->complaint);
        w->owes_report = false;
        w->reported = e;
        w->on_leader(w->ctx, &e->address);
        w->reported = NULL;
    } else if (is_rival && names_another) {
        hurry(w, view->leader);
    }
}

static void take_answer(struct entry *e, struct leader_view *view)
{
    const struct list_watch *w = e->watch;
    e->leads_other = cluster_is_foreign(w->cluster, &view->cluster);
    if (e->leads_other) {
        w->on_other(w->ctx, &e->address, &view->cluster);
        view->leader[0] = '\0';
        view->masters.count = 0;
    }
    take_view(e, view);
}

static void take_failure(struct entry *e, const struct error *why)
{
    const struct list_watch *w = e->watch;
    e->view = (struct leader_view){0};
    e->trouble = *why;
    e->is_foreign = false; // it may come back upgraded
    e->client = http_client_free(e->client);
    bool is_calm = !w->owes_report && count_votes(w, w->leader, true) > 0;
    int64_t most = is_calm ? CALM_RETRY_MAX_NS : RETRY_MAX_NS;
    e->delay_ns = e->delay_ns < most ? e->delay_ns : most;
    ask_within(e, e->delay_ns);
    e->delay_ns *= 2;
}

static void on_head(void *ctx, struct http_call *call, int status)
{
    struct entry *e = ctx;
    e->status = status;
    e->location = mem_strdup(http_call_header(call, "Location"));
    const char *version = http_call_header(call, ROSTER_VERSION_HEADER);
    if (version == NULL || text_parse_u64(version, &e->roster_version, NULL) < 0)
        e->roster_version = UINT64_MAX;
}

static void on_data(void *ctx, struct http_call *, const void *data, size_t size)
{
    struct entry *e = ctx;
    if (e->body.size <= LEADER_VIEW_SIZE_MAX)
        buf_append(&e->body, data, size);
}

static void on_end(void *ctx, struct http_call *, const struct error *err)
{
    struct entry *e = ctx;
    struct leader_view view;
    struct error why;
    char name[ADDRESS_TEXT_SIZE];
    e->is_asked = e->is_held = e->leads_other = false;
    env_at_turn_end(e->watch->env, &e->watch->review);
    if (err != NULL) {
        e->roster_version = 0;
        take_failure(e, err);
    } else if (e->is_foreign && (e->status == 307 || e->status == 503)) {
        leader_view_from_redirect(&e->address, e->status == 307 ? e->location : NULL, &view);
        take_view(e, &view);
    } else if (!e->is_foreign && (e->status == 401 || e->status == 403 || e->status == 404)) {
        e->is_foreign = true;
        env_timer_set(e->watch->env, &e->timer, 0);
    } else if (e->status == 200 &&
               leader_view_parse(e->body.data, e->body.size, &view, NULL) == 0) {
        take_answer(e, &view);
    } else {
        error_set(&why, -EPROTO, "%s %s (status %d)", address_text(&e->address, name),
                  e->status == 426 ? "speaks TLS only" : "does not answer like a master",
                  e->status);
        take_failure(e, &why);
    }
}

// ---- requests ----

static void hang_up(struct entry *e)
{
    env_timer_cancel(e->watch->env, &e->timer);
    e->client = http_client_free(e->client);
    e->is_asked = e->is_held = false;
}

static void ask(struct entry *e, bool may_be_held)
{
    static const struct http_call_callbacks callbacks = {on_head, on_data, on_end};
    if (e->is_asked)
        hang_up(e);
    env_timer_cancel(e->watch->env, &e->timer);
    e->is_asked = true;
    e->is_held = may_be_held && e->view.tag[0] != '\0' && !e->is_foreign;
    e->asked_at = env_now(e->watch->env).mono;
    mem_free(TAKE_PTR(e->location));
    buf_clear(&e->body);
    AUTO_FREE char *held = mem_printf(LEADER_PATH "?seen=%s", e->view.tag);
    const struct http_header headers[] = {{CLUSTER_HEADER, e->watch->cluster},
                                          {AGENT_HEADER, e->watch->agent}};
    const struct http_call_options options = {
        .method = "GET",
        .headers = headers,
        .header_count = e->watch->agent != NULL ? ARRAY_COUNT(headers) : 0,
        .target = e->is_held      ? held
                  : e->is_foreign ? "/redirect"
                                  : LEADER_PATH,
        .timeout_ns = ANSWER_NS + (e->is_held ? LEADER_HOLD_NS : 0) +
                      (e->watch->shares_leader ? HTTP_LONG_HANDSHAKE_NS : 0),
    };
    if (e->client == NULL)
        e->client = address_new_client(e->watch->env, &e->address);
    // After a network split, an answer on the old connection would wait for a retransmission.
    http_client_break_on_stall(e->client);
    if (e->watch->shares_leader) {
        http_client_use_trust(e->client, e->watch->trust);
        http_client_allow_long_handshake(e->client);
    }
    http_client_send(e->client, &options, &callbacks, e);
}

static void on_ask_due(struct timer *timer, struct instant)
{
    struct entry *e = CONTAINER_OF(timer, struct entry, timer);
    ask(e, !e->is_asked);
}

// ---- which masters are asked ----

// Returns NULL if there is no room.
static struct entry *find_or_add(struct list_watch *w, const struct address *address)
{
    for (size_t i = 0; i < w->count; i++)
        if (address_is_equal(&w->entries[i]->address, address))
            return w->entries[i];
    if (w->count == ENTRIES_MAX)
        return NULL;
    struct entry *e = mem_zalloc(sizeof(*e));
    e->watch = w;
    e->address = *address;
    e->delay_ns = RETRY_MIN_NS;
    e->timer.run = on_ask_due;
    env_timer_set(w->env, &e->timer, 0);
    w->entries[w->count++] = e;
    return e;
}

static void entry_free(struct entry *e)
{
    hang_up(e);
    mem_free(e->location);
    buf_free(&e->body);
    mem_free(e);
}

// A daemon that was cut off for long may know none of today's masters, but its roster does.
static void add_roster(struct master_list *list)
{
    struct master_list listed = {0};
    AUTO_FREE char *text =
        membership_roster() != NULL ? membership_list_masters(membership_roster()) : NULL;
    if (text != NULL && master_list_parse(text, &listed, NULL) == 0)
        for (size_t i = 0; i < listed.count; i++)
            master_list_add(list, &listed.items[i]);
}

// Adds the masters that others have named, and drops those that nobody names any more.
static void learn(struct list_watch *w)
{
    struct master_list named = w->members;
    add_roster(&named);
    for (size_t i = 0; i < w->count; i++)
        if (w->entries[i]->is_foreign && w->entries[i]->view.masters.count > 0)
            master_list_add(&named, &w->entries[i]->view.masters.items[0]);
    size_t kept = 0;
    for (size_t i = 0; i < w->count; i++) {
        struct entry *e = w->entries[i];
        if (e->is_given || master_list_has(&named, &e->address) ||
            (answers(e) && strcmp(e->view.self, w->leader) == 0))
            w->entries[kept++] = e;
        else
            entry_free(e);
    }
    w->count = kept;
    for (size_t i = 0; i < named.count; i++)
        find_or_add(w, &named.items[i]);
}

// Whether an earlier entry is the same process under another name.
static bool has_twin(const struct list_watch *w, size_t index)
{
    const struct entry *e = w->entries[index];
    for (size_t i = 0; answers(e) && i < index; i++)
        if (strcmp(w->entries[i]->view.self, e->view.self) == 0)
            return true;
    return false;
}

static void review(struct env_hook *hook, struct instant)
{
    struct list_watch *w = CONTAINER_OF(hook, struct list_watch, review);
    learn(w);
    bool is_confirmed = w->shares_leader ? !w->owes_report : count_votes(w, w->leader, true) > 0;
    for (size_t i = 0; i < w->count; i++) {
        struct entry *e = w->entries[i];
        bool claims = leader_view_leads(&e->view);
        bool is_leader = claims && strcmp(e->view.self, w->leader) == 0;
        bool was_parked = e->is_parked;
        e->is_parked = (is_leader && is_confirmed) || has_twin(w, i);
        if (e->is_parked)
            hang_up(e);
        else if (was_parked || (claims && !is_leader && (e->is_held || !e->is_asked) &&
                                outvotes_leader(w, e->view.self)))
            ask(e, false);
    }
}

void list_watch_set_leader(struct list_watch *w, const struct address *address,
                           const struct leader_view *view)
{
    if (strcmp(w->leader, view->self) == 0)
        return;
    take_leader(w, view);
    w->members = view->masters;
    struct entry *e = find_or_add(w, address);
    if (e != NULL)
        e->view = *view;
    env_timer_cancel(w->env, &w->complaint);
    env_at_turn_end(w->env, &w->review);
}

// ---- sharing the leader ----

void list_watch_share_leader(struct list_watch *w, struct tls_trust *trust)
{
    w->shares_leader = true;
    w->trust = trust;
}

struct transport *list_watch_take_connection(struct list_watch *w)
{
    return http_client_take_connection(w->reported->client);
}

void list_watch_review(struct list_watch *w)
{
    env_at_turn_end(w->env, &w->review);
}

void list_watch_ask_leader(struct list_watch *w)
{
    w->owes_report = true;
    list_watch_review(w);
}

void list_watch_connect_anew(struct list_watch *w)
{
    for (size_t i = 0; i < w->count; i++) {
        hang_up(w->entries[i]);
        w->entries[i]->view.tag[0] = '\0'; // so the next request is answered at once
        if (!w->entries[i]->is_parked)
            env_timer_set(w->env, &w->entries[i]->timer, 0);
    }
}

bool list_watch_doubts_roster(const struct list_watch *w, uint64_t version)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct entry *e = w->entries[i];
        if (!e->is_parked && (e->roster_version > version || e->leads_other))
            return true;
    }
    return false;
}

// ---- life ----

void list_watch_put_obstacle(const struct list_watch *w, struct buf *out)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct entry *e = w->entries[i];
        char name[ADDRESS_TEXT_SIZE];
        buf_puts(out, i > 0 ? "; " : "");
        if (!answers(e) && e->trouble.code != 0)
            buf_puts(out, e->trouble.text);
        else
            buf_printf(out, "%s %s", address_text(&e->address, name),
                       !answers(e)                 ? "has not answered"
                       : e->leads_other            ? "leads another cluster"
                       : e->view.leader[0] == '\0' ? "knows no leader"
                                                   : "names a leader that has not answered");
    }
}

static void complain(struct timer *timer, struct instant)
{
    struct list_watch *w = CONTAINER_OF(timer, struct list_watch, complaint);
    AUTO_BUF struct buf why = BUF_INIT;
    list_watch_put_obstacle(w, &why);
    if (membership_roster() != NULL)
        buf_puts(&why, ". If most masters have new addresses, run `mesos cluster readdress` here");
    log_warning("There is no leading master yet; waiting for one: %s", why.data);
    w->complaint_ns *= 2;
    env_timer_set(w->env, timer, w->complaint_ns);
}

struct list_watch *list_watch_new(struct env *env, const struct master_list *given,
                                  list_watch_fn *on_leader, void *ctx)
{
    struct list_watch *w = mem_zalloc(sizeof(*w));
    w->env = env;
    w->on_leader = on_leader;
    w->ctx = ctx;
    w->cluster = "";
    w->review.run = review;
    list_init(&w->review.link);
    w->complaint.run = complain;
    w->complaint_ns = COMPLAINT_NS;
    env_timer_set(env, &w->complaint, COMPLAINT_NS);
    for (size_t i = 0; i < given->count; i++)
        find_or_add(w, &given->items[i])->is_given = true;
    return w;
}

void list_watch_stay_with(struct list_watch *w, const char *cluster, const char *agent,
                          list_watch_other_fn *on_other)
{
    w->agent = agent;
    w->cluster = cluster;
    w->on_other = on_other;
}

struct list_watch *list_watch_free(struct list_watch *w)
{
    if (w == NULL)
        return NULL;
    for (size_t i = 0; i < w->count; i++)
        entry_free(w->entries[i]);
    env_hook_cancel(&w->review);
    env_timer_cancel(w->env, &w->complaint);
    mem_free(w);
    return NULL;
}
