// SPDX-License-Identifier: Apache-2.0

#include "marathon/agents/closing.h"

#include "base/log.h"
#include "marathon/agents/presence.h"
#include "marathon/instances/instance.h"
#include "marathon/instances/queue.h"

// The master repeats an inverse offer after its timeout and after a new subscription. A window
// outlasts that gap, so that a move is not given up halfway.
#define RESCINDED_NS (3 * NS_PER_S)
#define SUBSCRIBED_NS (30 * NS_PER_S)

enum { CLOSINGS_MAX = 50000 };

struct window {
    int64_t start, end; // ms since 1970; an `end` of 0 stands for no window
};

struct closing {
    struct marathon *marathon;
    char *agent_id;
    int64_t drained_until; // monotonic; 0: no drain
    struct window window;
    char *offer_id;       // of the open inverse offer; NULL: none
    int64_t window_until; // monotonic: without that offer, the window is forgotten then
    int64_t since;        // ms since 1970; 0: the agent is open
    struct timer timer;
};

struct closings {
    struct marathon *marathon;
    struct map by_agent, by_offer; // struct closing
    size_t closed_count;
    struct timer changed; // touches the apps, once for all agents
};

// ---- windows ----

static struct window read_window(const Mesos__V1__Unavailability *from)
{
    int64_t start = from->start->nanoseconds / NS_PER_MS;
    if (from->duration == NULL)
        return (struct window){start, INT64_MAX / NS_PER_MS};
    return (struct window){start, start + from->duration->nanoseconds / NS_PER_MS};
}

static int64_t closes_at(const struct marathon *m, struct window window)
{
    return window.start - m->options.draining_ns / NS_PER_MS;
}

static bool is_near(const struct marathon *m, struct window window)
{
    int64_t now = marathon_now_ms(m);
    return m->options.heeds_maintenance && now >= closes_at(m, window) && now < window.end;
}

// ---- one agent ----

static void free_closing(struct closing *c)
{
    struct closings *all = c->marathon->closings;
    timer_cancel(&c->marathon->timers, &c->timer);
    if (c->offer_id != NULL)
        map_remove(&all->by_offer, c->offer_id);
    map_remove(&all->by_agent, c->agent_id);
    mem_free(c->offer_id);
    mem_free(c->agent_id);
    mem_free(c);
}

static void keep(const struct closing *c)
{
    marathon_keep(c->marathon, &stored_closing, c->agent_id);
}

static void set_closed(struct closing *c, bool is_closed)
{
    struct marathon *m = c->marathon;
    if (is_closed == (c->since != 0))
        return;
    if (is_closed) {
        log_info("Agent %s gets no new instances: %s", c->agent_id,
                 c->drained_until != 0 ? "it is being drained" : "its maintenance is near");
        m->closings->closed_count++;
    } else {
        log_info("Agent %s may get instances again, if the master offers it", c->agent_id);
        m->closings->closed_count--;
    }
    c->since = is_closed ? marathon_now_ms(m) : 0;
    keep(c);
    presence_forget(m);
    timer_set(&m->timers, &m->closings->changed, m->now.mono);
}

// Returns when something is next due. The wall clock may be set, so it is read every minute.
static int64_t find_deadline(const struct closing *c)
{
    const struct marathon *m = c->marathon;
    int64_t now = marathon_now_ms(m), left_ms = 60 * 1000;
    const int64_t edges[] = {closes_at(m, c->window), c->window.end};
    for (size_t at = 0; at < ARRAY_COUNT(edges); at++)
        if (edges[at] > now && edges[at] - now < left_ms)
            left_ms = edges[at] - now;
    int64_t deadline = m->now.mono + left_ms * NS_PER_MS;
    if (c->drained_until != 0 && c->drained_until < deadline)
        deadline = c->drained_until;
    if (c->window.end != 0 && c->offer_id == NULL && c->window_until < deadline)
        deadline = c->window_until;
    return deadline;
}

// Works out whether the agent is closed now. May free `c`.
static void review(struct closing *c)
{
    struct marathon *m = c->marathon;
    if (c->drained_until != 0 && m->now.mono >= c->drained_until) {
        log_warning("The drain of agent %s ends, since nobody has asked for it for a minute",
                    c->agent_id);
        c->drained_until = 0;
        keep(c);
    }
    if (c->window.end != 0 && c->offer_id == NULL && m->now.mono >= c->window_until) {
        c->window = (struct window){0};
        keep(c);
    }
    set_closed(c, c->drained_until != 0 || is_near(m, c->window));
    if (c->drained_until == 0 && c->window.end == 0)
        free_closing(c);
    else
        timer_set(&m->timers, &c->timer, find_deadline(c));
}

static void on_timer(struct timer *timer, struct instant now)
{
    struct closing *c = CONTAINER_OF(timer, struct closing, timer);
    c->marathon->now = now;
    review(c);
}

static struct closing *find_or_add(struct marathon *m, const char *agent_id)
{
    struct closing *c = map_get(&m->closings->by_agent, agent_id);
    if (c != NULL)
        return c;
    c = mem_zalloc(sizeof(*c));
    *c = (struct closing){.marathon = m, .agent_id = mem_strdup(agent_id), .timer.run = on_timer};
    map_put(&m->closings->by_agent, agent_id, c);
    return c;
}

// ---- drains ----

bool closing_drain(struct marathon *m, const char *agent_id)
{
    if (m->closings->by_agent.count >= CLOSINGS_MAX && !map_has(&m->closings->by_agent, agent_id))
        return false;
    struct closing *c = find_or_add(m, agent_id);
    if (c->drained_until == 0)
        keep(c);
    c->drained_until = m->now.mono + CLOSING_DRAIN_NS;
    review(c);
    return true;
}

void closing_end_drain(struct marathon *m, const char *agent_id)
{
    struct closing *c = map_get(&m->closings->by_agent, agent_id);
    if (c == NULL)
        return;
    c->drained_until = 0;
    keep(c);
    review(c);
}

bool closing_is_drained(const struct marathon *m, const char *agent_id)
{
    const struct closing *c = map_get(&m->closings->by_agent, agent_id);
    return c != NULL && c->drained_until != 0;
}

// ---- the master's events ----

static void drop_offer(struct closing *c, int64_t patience_ns)
{
    if (c->offer_id != NULL)
        map_remove(&c->marathon->closings->by_offer, c->offer_id);
    mem_free(TAKE_PTR(c->offer_id));
    c->window_until = c->marathon->now.mono + patience_ns;
}

// Notes maintenance windows. Like Marathon, it never answers an inverse offer, because the master
// reports a changed window only while the offer is open.
void closings_take_inverse_offers(struct marathon *m,
                                  const Mesos__V1__Scheduler__Event__InverseOffers *offers)
{
    WIRE_FOREACH (offers, inverse_offers, offer) {
        if (offer->agent_id == NULL || map_has(&m->closings->by_offer, offer->id->value))
            continue;
        struct window window = read_window(offer->unavailability);
        if (!m->options.heeds_maintenance || window.end <= 0)
            continue;
        struct closing *c = find_or_add(m, offer->agent_id->value);
        drop_offer(c, 0);
        c->offer_id = mem_strdup(offer->id->value);
        map_put(&m->closings->by_offer, c->offer_id, c);
        if (c->window.start != window.start || c->window.end != window.end)
            keep(c);
        c->window = window;
        review(c);
    }
}

void closings_take_rescind(struct marathon *m, const char *offer_id)
{
    struct closing *c = map_get(&m->closings->by_offer, offer_id);
    if (c == NULL)
        return;
    drop_offer(c, RESCINDED_NS);
    review(c);
}

void closings_take_subscribed(struct marathon *m)
{
    MAP_FOREACH (&m->closings->by_agent, entry) {
        drop_offer(entry->value, SUBSCRIBED_NS);
        review(entry->value);
    }
}

// Forgets restored drains and windows. Clients repeat a live drain, and the master a window.
void closings_restore(struct marathon *m)
{
    MAP_FOREACH (&m->closings->by_agent, entry) {
        struct closing *c = entry->value;
        c->drained_until = 0;
        c->window_until = m->now.mono;
        keep(c);
        review(c);
    }
}

// ---- questions ----

bool closings_exist(const struct marathon *m)
{
    return m->closings->closed_count > 0;
}

int64_t closing_since(const struct marathon *m, const char *agent_id)
{
    const struct closing *c = map_get(&m->closings->by_agent, agent_id);
    return c != NULL ? c->since : 0;
}

bool closings_have_any(const struct marathon *m)
{
    return m->closings->by_agent.count > 0;
}

int64_t closing_window_start(const struct marathon *m, const char *agent_id)
{
    const struct closing *c = map_get(&m->closings->by_agent, agent_id);
    return c != NULL && marathon_now_ms(m) < c->window.end ? c->window.start : 0;
}

bool closing_forbids(const struct marathon *m, const struct node *node)
{
    if (node->window_end != 0 && is_near(m, (struct window){node->window_start, node->window_end}))
        return true;
    return closings_exist(m) && closing_since(m, node->id) != 0;
}

// ---- life cycle ----

static void on_changed(struct timer *timer, struct instant now)
{
    struct marathon *m = CONTAINER_OF(timer, struct closings, changed)->marathon;
    m->now = now;
    MAP_FOREACH (instances_all(m), entry)
        app_touch(((struct instance *)entry->value)->app);
    queue_want_offers(m);
}

void closings_begin(struct marathon *m)
{
    m->closings = arena_zalloc(m->arena, sizeof(*m->closings));
    *m->closings = (struct closings){.marathon = m, .changed.run = on_changed};
}

void closings_free(struct marathon *m)
{
    MAP_FOREACH (&m->closings->by_agent, entry)
        free_closing(entry->value);
    map_free(&m->closings->by_agent);
    map_free(&m->closings->by_offer);
}

// ---- the stored form ----

static char *write_closing(const struct marathon *m, const char *id)
{
    const struct closing *c = map_get(&m->closings->by_agent, id);
    if (c == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_BOOL(&w, "drain", c->drained_until != 0);
    JSON_KEY_I64(&w, "start", c->window.start);
    JSON_KEY_I64(&w, "end", c->window.end);
    JSON_KEY_I64(&w, "since", c->since);
    json_object_close(&w);
    return buf_take(&text);
}

static int64_t read_time(const struct json_tree *json, const char *key)
{
    int64_t ms = json_tree_integer(json, key);
    return ms > 0 && ms < INT64_MAX / 2 ? ms : 0;
}

static int read_closing(struct marathon *m, const struct stored_record *record, struct error *)
{
    struct closing *c = find_or_add(m, record->id);
    if (json_tree_is_true(record->json, "drain"))
        c->drained_until = m->now.mono + CLOSING_DRAIN_NS;
    c->window = (struct window){read_time(record->json, "start"), read_time(record->json, "end")};
    c->window_until = m->now.mono + SUBSCRIBED_NS;
    c->since = read_time(record->json, "since");
    m->closings->closed_count += c->since != 0;
    timer_set(&m->timers, &c->timer, m->now.mono);
    return 0;
}

const struct stored_kind stored_closing = {
    .prefix = "closing",
    .id = STORED_BY_NAME,
    .write = write_closing,
    .read = read_closing,
};
