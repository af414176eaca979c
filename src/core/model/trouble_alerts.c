// SPDX-License-Identifier: Apache-2.0
//
// An incident is a trouble under a key that is the same for every leader. The outage of a daemon or
// an app keeps its key when its kind changes. An audience, which is the cluster's admins or one
// owner, has its own incidents and messages. The stored state is that of the admins,
//   {"announced": {"KEY": RECORD, ...}, "messages": [MESSAGE, ...]}
// and its member "owners" has the same for each owner.

#include "model/trouble_alerts.h"

#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "base/text.h"
#include "model/project.h"
#include "model/trouble_set.h"
#include "wire/json_tree.h"

#define START_NS (15 * NS_PER_S)        // plus the delay: a new leader has all reports by then
#define SAME_OUTAGE_NS (180 * NS_PER_S) // a dead node's last daemon has been missed by then
#define GRACE_NS (900 * NS_PER_S)       // for a drained node's reboot, or a backup's next attempt

// The state must fit into one write to ZooKeeper. Beyond these sizes, changes wait.
enum { RECORDS_SIZE_MAX = 300 * 1024, MESSAGES_SIZE_MAX = 64 * 1024, INCIDENTS_MAX = 20000 };
enum { LIST_SIZE_MAX = 8 * 1024 }; // of each list in a message; further troubles are counted
// The same for one owner, and for all owners together. Each has one undelivered message at most.
enum { OWNER_RECORDS_SIZE_MAX = 8 * 1024, OWNER_LIST_SIZE_MAX = 2 * 1024 };
enum { OWNERS_RECORDS_SIZE_MAX = 160 * 1024, OWNERS_MESSAGES_SIZE_MAX = 32 * 1024 };
// After a burst of so many messages, an owner's are so many delays apart.
enum { OWNER_BURST = 6, OWNER_PAUSE_DELAYS = 10 };

struct incident {
    struct arena *arena; // holds this struct too
    // NULL while it is pending. It has the members of an item of "cleared", and `told` (wall clock,
    // ms), `is_effect` (its cause's messages cover it), and `source` ("service" or "backup").
    const struct json_tree *record;
    size_t record_size;
    bool was_effect; // a failed backup that had a cause, and has time for its next attempt
    int64_t changed; // monotonic: when it appeared, or went after its announcement; 0: neither
    int64_t seen;    // monotonic: the time of the last review that saw it
    uint64_t round;  // of the last review that saw it, except during its grace period
};

struct audience {
    char *user;           // NULL: the admins
    struct map incidents; // key -> struct incident
    size_t records_size;
    struct buf messages; // each ends with a NUL
    int64_t composed;    // monotonic: the time of the last message, or 0
    int64_t rested;      // monotonic: when an owner has her whole burst again
    uint64_t turn;       // of an owner's last attempt to deliver
};

struct trouble_alerts {
    int64_t delay_ns;
    bool has_recipients;
    int64_t started; // monotonic
    uint64_t round, turn;
    struct audience admins;
    struct map owners;       // user -> struct audience
    struct audience *chosen; // by trouble_alerts_next(); its message keeps it alive
};

// One audience's part in a review, and the message that it may make.
struct review {
    struct trouble_alerts *alerts;
    struct audience *audience;
    size_t records_size_max, list_size_max;
    struct troubles *set;
    const struct map *drained;
    struct instant now;
    struct arena *arena;
    struct map down; // the nodes with an outage, shown or not, or with an agent that flaps
    struct map told; // node -> struct incident, its outage that was announced last
    struct buf text, list;
    struct json_writer writer; // of `list`
    const char *headline;      // NULL: the message is empty so far
    size_t count, omitted;     // the troubles in the message, and those of them that it only counts
};

// ---- incidents ----

static struct incident *add_incident(struct audience *a, const char *key)
{
    struct arena *arena = arena_new(256, 0);
    struct incident *one = arena_zalloc(arena, sizeof(*one));
    one->arena = arena;
    map_put(&a->incidents, key, one);
    return one;
}

static void remove_incident(struct audience *a, const char *key)
{
    struct incident *one = map_remove(&a->incidents, key);
    a->records_size -= one->record_size;
    arena_free(one->arena);
}

static void set_record(struct audience *a, const char *key, const struct buf *json)
{
    struct incident *one = map_get(&a->incidents, key);
    struct json_tree *record;
    char *copy = arena_strdup(one->arena, json->data);
    if (json_tree_read(one->arena, copy, json->size, &record, NULL) < 0)
        return;
    one->record = record;
    one->changed = 0;
    one->record_size = strlen(key) + json->size;
    a->records_size += one->record_size;
}

static struct audience *get_owner(struct trouble_alerts *a, const char *user)
{
    struct audience *owner = map_get(&a->owners, user);
    if (owner == NULL) {
        owner = mem_zalloc(sizeof(*owner));
        owner->user = mem_strdup(user);
        map_put(&a->owners, user, owner);
    }
    return owner;
}

static void clear_audience(struct audience *a)
{
    MAP_FOREACH (&a->incidents, entry)
        remove_incident(a, entry->key);
    map_free(&a->incidents);
    buf_free(&a->messages);
    mem_free(a->user);
}

static void remove_owner(struct trouble_alerts *a, struct audience *owner)
{
    map_remove(&a->owners, owner->user);
    clear_audience(owner);
    mem_free(owner);
}

static const char *make_outage_key(const struct review *r, const struct trouble_entry *e)
{
    const char *key = strchr(e->id, ':');
    return arena_printf(r->arena, "%s%.*s", trouble_row(e->facts.kind)->part,
                        (int)(e->id + e->own_id_size - key), key);
}

// Whether an app waits for the operator to resume the node of its volume.
static bool awaits_resume(enum trouble_kind kind)
{
    return kind == TROUBLE_APP_DOWN_AGENT_CLOSED || kind == TROUBLE_APP_SHORT_AGENT_CLOSED;
}

static const char *make_key(const struct review *r, const struct trouble_entry *e)
{
    bool is_app_outage = r->audience->user != NULL
                             ? trouble_row(e->facts.kind)->severity != TROUBLE_IS_WARNING
                             : e->facts.is_package && !awaits_resume(e->facts.kind);
    if (trouble_is_outage(e->facts.kind) || is_app_outage)
        return make_outage_key(r, e);
    return arena_printf(r->arena, "%.*s %s", (int)e->own_id_size, e->id,
                        e->node != NULL ? e->node : "");
}

// Whether the operator is told of the trouble. Users' work is told only as an effect or if it
// waits for a drained node, and a package also when it is down.
static bool is_of_cluster(const struct trouble *trouble)
{
    enum trouble_kind kind = trouble->kind;
    if (trouble_row(kind)->severity >= TROUBLE_IS_UNKNOWN || kind == TROUBLE_ALERT_FAILED)
        return false;
    if (awaits_resume(kind) && trouble->service == NULL)
        return true;
    if (trouble->is_package)
        return trouble_row(kind)->severity == TROUBLE_IS_CRITICAL;
    if (trouble->user != NULL)
        return trouble_is_of_part(kind, "agent") || trouble_is_of_part(kind, "backup") ||
               trouble_is_of_part(kind, "cluster");
    return !trouble_is_of_part(kind, "app") && !trouble_is_of_part(kind, "job") &&
           !trouble_is_of_part(kind, "run");
}

// Whether its owner is told of the trouble: her site is down, or a release or a cron job fails.
static bool is_of_owner(const struct trouble_alerts *a, const struct trouble *trouble)
{
    enum trouble_kind kind = trouble->kind;
    enum trouble_severity severity = trouble_row(kind)->severity;
    if (trouble->user == NULL || trouble->is_package || severity >= TROUBLE_IS_UNKNOWN ||
        (is_of_cluster(trouble) && !a->has_recipients))
        return false;
    return trouble_is_of_part(kind, "job") ||
           (trouble_is_of_part(kind, "app") && severity == TROUBLE_IS_CRITICAL) ||
           kind == TROUBLE_APP_EXITED || kind == TROUBLE_STEP_FAILED ||
           kind == TROUBLE_DEPLOYMENT_STUCK || kind == TROUBLE_RELEASE_FAILED ||
           kind == TROUBLE_CRON_FAILING || kind == TROUBLE_CRON_LATE;
}

static bool concerns(const struct review *r, const struct trouble *trouble)
{
    const char *user = r->audience->user;
    return user == NULL ? is_of_cluster(trouble)
                        : text_is_equal(user, trouble->user) && is_of_owner(r->alerts, trouble);
}

// Whether the audience reads of the trouble in the message about its cause.
static bool is_covered(const struct review *r, const struct trouble_entry *e)
{
    return e->cause != NULL && (r->audience->user == NULL || !r->alerts->has_recipients);
}

static bool is_announced(const struct incident *one)
{
    return one != NULL && one->record != NULL;
}

static bool is_drained(const struct review *r, const struct trouble_entry *e)
{
    return trouble_is_outage(e->facts.kind) && map_has(r->drained, e->node);
}

// Returns the announced incident that the trouble continues, or NULL. An agent that flaps or an
// app that is starting again has not recovered yet.
static struct incident *find_announced(const struct review *r, const struct trouble_entry *e)
{
    bool restarts =
        (e->facts.is_package || r->audience->user != NULL) && e->worst >= TROUBLE_IS_UNKNOWN;
    if (!concerns(r, &e->facts) && !restarts)
        return NULL;
    struct incident *one = map_get(&r->audience->incidents, make_key(r, e));
    if (!is_announced(one) && e->facts.kind == TROUBLE_AGENT_FLAPS)
        one = map_get(&r->audience->incidents, make_outage_key(r, e));
    return is_announced(one) ? one : NULL;
}

// A trouble that is not shown yet starts no incident, but keeps an announced incident open.
static void follow_trouble(struct review *r, const struct trouble_entry *e)
{
    struct audience *a = r->audience;
    struct incident *one = find_announced(r, e);
    if (one != NULL)
        one->round = r->alerts->round;
    if (one != NULL || !concerns(r, &e->facts) || list_is_empty(&e->by_kind))
        return;
    const char *key = make_key(r, e);
    one = map_get(&a->incidents, key);
    bool is_retried = e->cause != NULL && e->facts.kind == TROUBLE_VOLUME_BACKUP_FAILED;
    if (is_covered(r, e) && !trouble_is_outage(e->facts.kind) && !is_retried) {
        if (one != NULL)
            remove_incident(a, key);
        return;
    }
    if (one == NULL && a->incidents.count >= INCIDENTS_MAX)
        return;
    if (one == NULL)
        one = add_incident(a, key);
    if (one->changed == 0 || is_retried)
        one->changed = r->now.mono;
    one->seen = r->now.mono;
    one->was_effect |= is_retried;
    bool has_grace = one->was_effect || awaits_resume(e->facts.kind) ||
                     (is_drained(r, e) && e->cause == NULL && !e->is_urgent);
    if (!has_grace || r->now.mono - one->changed >= GRACE_NS)
        one->round = r->alerts->round;
}

static void see_trouble(void *ctx, struct trouble_entry *e)
{
    struct review *r = ctx;
    const struct trouble *trouble = &e->facts;
    if ((trouble_is_outage(trouble->kind) || trouble->kind == TROUBLE_AGENT_FLAPS) &&
        is_of_cluster(trouble))
        map_put(&r->down, e->node, e);
    r->audience = &r->alerts->admins;
    follow_trouble(r, e);
    if (trouble->user == NULL ||
        (!is_of_owner(r->alerts, trouble) && !map_has(&r->alerts->owners, trouble->user)))
        return;
    r->audience = get_owner(r->alerts, trouble->user);
    follow_trouble(r, e);
}

// Whether the trouble may be missing from the set only because nobody can report it now.
static bool is_in_doubt(const struct review *r, const struct json_tree *record, bool knows_backups)
{
    static const enum trouble_kind of_service[] = {
        TROUBLE_SERVICE_MISSING, TROUBLE_SERVICE_DISCONNECTED, TROUBLE_SERVICE_REPLACED,
        TROUBLE_SERVICE_SILENT, TROUBLE_SERVICE_UNREPORTED};
    const char *source = json_tree_text(record, "source");
    for (size_t i = 0; i < ARRAY_COUNT(of_service); i++)
        if (r->set->kinds[of_service[i]].held > 0 && strcmp(source, "service") == 0)
            return true;
    return r->now.mono - r->alerts->started < START_NS + r->alerts->delay_ns ||
           r->set->kinds[TROUBLE_MASTER_STARTS].held > 0 ||
           map_has(&r->down, json_tree_text(record, "node")) ||
           (strcmp(source, "backup") == 0 && !knows_backups);
}

static bool is_due(const struct review *r, const struct incident *one)
{
    return one != NULL && one->changed != 0 && r->now.mono - one->changed >= r->alerts->delay_ns;
}

// Updates the incidents, and returns whether a message is due. A due change waits for younger
// changes for one more delay, since they often have the same cause.
static bool follow_incidents(struct review *r, bool knows_backups)
{
    struct audience *a = r->audience;
    int64_t delay_ns = r->alerts->delay_ns;
    int64_t oldest = 0, youngest = INT64_MAX; // the ages of the changes
    MAP_FOREACH (&a->incidents, entry) {
        struct incident *one = entry->value;
        bool is_seen = one->round == r->alerts->round;
        if (one->record == NULL && !is_seen) {
            if (r->now.mono - one->seen >= delay_ns)
                remove_incident(a, entry->key);
            continue;
        }
        if (one->record != NULL && (is_seen || is_in_doubt(r, one->record, knows_backups)))
            one->changed = 0;
        else if (one->changed == 0)
            one->changed = r->now.mono;
        if (one->changed != 0) {
            oldest = MAX(oldest, r->now.mono - one->changed);
            youngest = MIN(youngest, r->now.mono - one->changed);
        }
    }
    if (youngest == INT64_MAX || a->messages.size > MESSAGES_SIZE_MAX ||
        (a->composed != 0 && r->now.mono - a->composed < delay_ns))
        return false;
    return youngest >= delay_ns || oldest >= 2 * delay_ns;
}

// ---- messages ----

// Appends a text. A space keeps a chat from taking a part of it for a link or a mention.
static void put_inert(struct buf *out, const char *text)
{
    for (const char *at = text; *at != '\0'; at++) {
        buf_putc(out, *at);
        bool starts_word = at == text || at[-1] == ' ' || at[-1] == '"';
        if ((*at == '<' && at[1] != ' ') || (*at == '@' && starts_word))
            buf_putc(out, ' ');
    }
}

static void put_line(struct review *r, const char *label, const char *text)
{
    buf_puts(&r->text, label);
    put_inert(&r->text, text);
    buf_putc(&r->text, '\n');
}

// Returns the trouble's text. An outage is told under the name of its node.
static const char *tell(const struct review *r, const struct trouble_entry *e)
{
    AUTO_BUF struct buf text = BUF_INIT;
    if (trouble_is_outage(e->facts.kind) && strcmp(e->node, e->facts.subject) != 0)
        buf_printf(&text, "Node %s: ", e->node);
    trouble_put_statement(&text, &e->facts);
    return arena_strdup(r->arena, text.data);
}

// Counts a trouble. Returns whether the list has room for it, and then appends its first line.
static bool begin_item(struct review *r, const char *label, const char *text)
{
    r->count++;
    if (r->list.size > r->list_size_max) {
        r->omitted++;
        return false;
    }
    size_t start = r->text.size + 1;
    put_line(r, arena_printf(r->arena, "\n%s: ", label), text);
    if (r->headline == NULL)
        r->headline = arena_strndup(r->arena, r->text.data + start, r->text.size - start - 1);
    return true;
}

static void put_effects(struct review *r, const struct trouble_entry *cause)
{
    size_t omitted = 0;
    JSON_KEY(&r->writer, "effects");
    json_array_open(&r->writer);
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        enum trouble_severity severity = trouble_row(kind)->severity;
        LIST_FOREACH (&r->set->kinds[kind].shown, struct trouble_entry, by_kind, e) {
            if (severity >= TROUBLE_IS_UNKNOWN || !text_is_equal(e->cause, cause->id))
                continue;
            if (r->list.size > r->list_size_max) {
                omitted++;
                continue;
            }
            AUTO_BUF struct buf text = BUF_INIT;
            trouble_put_statement(&text, &e->facts);
            put_line(r, "- ", text.data);
            json_object_open(&r->writer);
            trouble_put_fields(&r->writer, e, severity);
            json_object_close(&r->writer);
        }
    }
    json_array_close(&r->writer);
    if (omitted > 0)
        buf_printf(&r->text, "- And %zu more.\n", omitted);
}

// Says where to run a command of the system, as `mesos status` does.
static void put_place(struct review *r, const struct trouble_entry *e)
{
    const char *subject = e->facts.subject, *port = strrchr(subject, ':'), *place = e->node;
    if (place == NULL && port != NULL)
        place = arena_strndup(r->arena, subject, (size_t)(port - subject));
    put_line(r, "On ", arena_printf(r->arena, "%s:", place != NULL ? place : "its machine"));
}

static void put_problem(struct review *r, const struct trouble_entry *e)
{
    if (!begin_item(r, e->worst == TROUBLE_IS_CRITICAL ? "Critical" : "Warning", tell(r, e)))
        return;
    AUTO_BUF struct buf remedy = BUF_INIT, command = BUF_INIT;
    json_object_open(&r->writer);
    trouble_put_fields(&r->writer, e, e->worst);
    put_effects(r, e);
    json_object_close(&r->writer);
    if (is_drained(r, e))
        put_line(r, "", arena_printf(r->arena, "Node %s is drained.", e->node));
    trouble_put_text(&remedy, trouble_row(e->facts.kind)->remedy, &e->facts);
    put_line(r, "Fix: ", remedy.data);
    trouble_put_command(&command, &e->facts);
    if (command.size > 0 && !text_starts_with(command.data, "mesos "))
        put_place(r, e);
    if (command.size > 0)
        put_line(r, "$ ", command.data);
}

static void announce(struct review *r, const char *key, const struct trouble_entry *e)
{
    bool is_outage = trouble_is_outage(e->facts.kind);
    const struct incident *earlier = is_outage ? map_get(&r->told, e->node) : NULL;
    if (is_covered(r, e) && earlier == NULL)
        return; // it waits for its cause
    int64_t now_ms = r->now.wall / NS_PER_MS;
    bool is_effect = earlier != NULL && json_tree_number(earlier->record, "told") >
                                            (double)(now_ms - SAME_OUTAGE_NS / NS_PER_MS);
    AUTO_BUF struct buf record = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &record);
    json_object_open(&w);
    JSON_KEY_STRING(&w, "kind", trouble_row(e->facts.kind)->name);
    JSON_KEY_STRING(&w, "subject", e->facts.subject);
    JSON_KEY_STRING(&w, "text", tell(r, e));
    JSON_KEY_I64(&w, "told", now_ms);
    if (e->node != NULL && r->audience->user == NULL) // an app can recover on another node
        JSON_KEY_STRING(&w, "node", e->node);
    if (is_outage)
        json_key_bool(&w, is_effect ? "is_effect" : "outage", true);
    if (text_starts_with(e->id + e->own_id_size, "@service/"))
        JSON_KEY_STRING(&w, "source", "service");
    else if (trouble_is_of_part(e->facts.kind, "backup"))
        JSON_KEY_STRING(&w, "source", "backup");
    json_object_close(&w);
    set_record(r->audience, key, &record);
    if (is_effect)
        return;
    if (is_outage)
        map_put(&r->told, e->node, map_get(&r->audience->incidents, key));
    put_problem(r, e);
}

static void note_told(struct review *r)
{
    MAP_FOREACH (&r->audience->incidents, entry) {
        const struct incident *one = entry->value;
        if (one->record == NULL || !json_tree_is_true(one->record, "outage") || is_due(r, one))
            continue;
        map_put(&r->told, json_tree_text(one->record, "node"), entry->value);
    }
}

// Announces the due troubles: the critical ones, then the warnings, then the effects.
static void put_problems(struct review *r)
{
    note_told(r);
    for (unsigned pass = TROUBLE_IS_CRITICAL; pass <= TROUBLE_IS_UNKNOWN; pass++) {
        for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
            LIST_FOREACH (&r->set->kinds[kind].shown, struct trouble_entry, by_kind, e) {
                unsigned turn = e->cause != NULL ? TROUBLE_IS_UNKNOWN : e->worst;
                if (turn != pass || !concerns(r, &e->facts))
                    continue;
                const char *key = make_key(r, e);
                const struct incident *one = map_get(&r->audience->incidents, key);
                if (is_due(r, one) && one->record == NULL && one->round == r->alerts->round &&
                    r->audience->records_size < r->records_size_max)
                    announce(r, key, e);
            }
        }
    }
}

static void put_cleared(struct review *r)
{
    MAP_FOREACH (&r->audience->incidents, entry) {
        const struct incident *one = entry->value;
        if (one->record == NULL || !is_due(r, one))
            continue;
        if (!json_tree_is_true(one->record, "is_effect") &&
            begin_item(r, "No longer true", json_tree_text(one->record, "text")))
            json_tree_put(&r->writer, one->record);
        remove_incident(r->audience, entry->key);
    }
}

// Returns the JSON array that `put` fills.
static const char *make_list(struct review *r, void (*put)(struct review *r))
{
    buf_clear(&r->list);
    json_begin(&r->writer, &r->list);
    json_array_open(&r->writer);
    put(r);
    json_array_close(&r->writer);
    return arena_strdup(r->arena, r->list.data);
}

static void put_message(const struct review *r, const char *cluster, const char *user,
                        const char *problems, const char *cleared, struct buf *out)
{
    AUTO_BUF struct buf subject = BUF_INIT, text = BUF_INIT;
    buf_printf(&text, "[%s] ", cluster);
    if (user != NULL) {
        buf_puts(&text, owner_is_project(user) ? "For project " : "For ");
        put_inert(&text, owner_is_project(user) ? project_from_owner(user) : user);
        buf_puts(&text, ": ");
    }
    buf_printf(&subject, "%s%s", text.data, r->headline);
    if (r->count > 1)
        buf_printf(&subject, " (and %zu more)", r->count - 1);
    buf_puts(&text, r->text.data + 1);
    if (r->omitted > 0)
        buf_printf(&text, "\nAnd %zu more. See `mesos status`.\n", r->omitted);
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    JSON_KEY_STRING(&w, "text", text.data);
    JSON_KEY_STRING(&w, "subject", subject.data);
    JSON_KEY_STRING(&w, "cluster", cluster);
    if (user != NULL)
        JSON_KEY_STRING(&w, "user", user);
    JSON_KEY_I64(&w, "time", r->now.wall / NS_PER_MS);
    JSON_KEY(&w, "problems");
    json_raw(&w, problems, strlen(problems));
    JSON_KEY(&w, "cleared");
    json_raw(&w, cleared, strlen(cleared));
    JSON_KEY_U64(&w, "omitted", r->omitted);
    json_object_close(&w);
}

static void put_tree(struct buf *out, const struct json_tree *json)
{
    struct json_writer w;
    json_begin(&w, out);
    json_tree_put(&w, json);
}

void trouble_alerts_put_short(const char *message, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (json_tree_read(arena, message, strlen(message), &json, NULL) < 0 ||
        json->type != JSON_TREE_OBJECT) {
        buf_puts(out, message);
        return;
    }
    const char *text =
        arena_printf(arena, "%s\nThe whole message was refused. See `mesos status`.\n",
                     json_tree_text(json, "subject"));
    size_t count = json_tree_get(json, "problems")->count + json_tree_get(json, "cleared")->count +
                   (size_t)json_tree_integer(json, "omitted");
    json_tree_set(json, "text", json_tree_new(arena, JSON_TREE_TEXT, text));
    json_tree_set(json, "omitted", json_tree_new_integer(arena, (int64_t)count));
    json_tree_set(json, "problems", json_tree_new(arena, JSON_TREE_ARRAY, NULL));
    json_tree_set(json, "cleared", json_tree_new(arena, JSON_TREE_ARRAY, NULL));
    json_tree_remove(json, "user");
    put_tree(out, json);
}

void trouble_alerts_put_test(const char *cluster, struct instant now, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct review r = {.now = now, .arena = arena, .list_size_max = LIST_SIZE_MAX};
    begin_item(&r, "Test", "The cluster's alerts arrive here.");
    put_message(&r, cluster, NULL, "[]", "[]", out);
    buf_free(&r.text);
}

// Queues a message of the audience's due changes, if any. Returns whether its state has changed.
static bool compose(struct review r, const char *cluster)
{
    struct audience *a = r.audience;
    size_t records_size = a->records_size;
    const char *problems = make_list(&r, put_problems);
    const char *cleared = make_list(&r, put_cleared);
    if (r.count > 0) {
        put_message(&r, cluster, a->user, problems, cleared, &a->messages);
        buf_putc(&a->messages, '\0');
        a->composed = r.now.mono;
    }
    map_free(&r.told);
    buf_free(&r.text);
    buf_free(&r.list);
    return r.count > 0 || a->records_size != records_size;
}

static bool review_owners(struct review *r, const char *cluster, bool knows_backups)
{
    int64_t pause_ns = OWNER_PAUSE_DELAYS * r->alerts->delay_ns;
    size_t records_size = 0, messages_size = 0;
    bool has_changed = false;
    MAP_FOREACH (&r->alerts->owners, entry) {
        const struct audience *a = entry->value;
        records_size += a->records_size;
        messages_size += a->messages.size;
    }
    r->list_size_max = OWNER_LIST_SIZE_MAX;
    MAP_FOREACH (&r->alerts->owners, entry) {
        struct audience *a = r->audience = entry->value;
        if (follow_incidents(r, knows_backups) && a->messages.size == 0 &&
            messages_size < OWNERS_MESSAGES_SIZE_MAX &&
            a->rested - r->now.mono <= (OWNER_BURST - 1) * pause_ns) {
            r->records_size_max =
                records_size < OWNERS_RECORDS_SIZE_MAX ? OWNER_RECORDS_SIZE_MAX : 0;
            records_size -= a->records_size;
            has_changed |= compose(*r, cluster);
            records_size += a->records_size;
            messages_size += a->messages.size;
            if (a->messages.size > 0)
                a->rested = MAX(a->rested, r->now.mono) + pause_ns;
        }
        if (a->incidents.count == 0 && a->messages.size == 0 && a->rested <= r->now.mono)
            remove_owner(r->alerts, a);
    }
    return has_changed;
}

bool trouble_alerts_review(struct trouble_alerts *a, struct troubles *set, const char *cluster,
                           const struct map *drained, bool knows_backups, struct instant now)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct review r = {.alerts = a, .set = set, .drained = drained, .now = now, .arena = arena};
    a->round++;
    troubles_walk(set, see_trouble, &r);
    r.audience = &a->admins;
    r.records_size_max = RECORDS_SIZE_MAX;
    r.list_size_max = LIST_SIZE_MAX;
    bool has_changed = follow_incidents(&r, knows_backups) && compose(r, cluster);
    has_changed |= review_owners(&r, cluster, knows_backups);
    map_free(&r.down);
    return has_changed;
}

const char *trouble_alerts_next(struct trouble_alerts *a)
{
    struct audience *first = NULL;
    MAP_FOREACH (&a->owners, entry) {
        struct audience *owner = entry->value;
        if (owner->messages.size > 0 && (first == NULL || owner->turn < first->turn))
            first = owner;
    }
    a->chosen = a->admins.messages.size > 0 ? &a->admins : first;
    if (a->chosen == NULL)
        return NULL;
    a->chosen->turn = ++a->turn;
    return a->chosen->messages.data;
}

void trouble_alerts_drop(struct trouble_alerts *a)
{
    struct buf *messages = &TAKE_PTR(a->chosen)->messages;
    buf_consume(messages, strlen(messages->data) + 1);
}

// ---- the stored state ----

static void put_audience(struct json_writer *w, const struct audience *a)
{
    JSON_KEY(w, "announced");
    json_object_open(w);
    MAP_FOREACH (&a->incidents, entry) {
        const struct incident *one = entry->value;
        if (one->record != NULL) {
            json_key(w, entry->key);
            json_tree_put(w, one->record);
        }
    }
    json_object_close(w);
    JSON_KEY(w, "messages");
    json_array_open(w);
    for (size_t at = 0; at < a->messages.size; at += strlen(a->messages.data + at) + 1)
        json_raw(w, a->messages.data + at, strlen(a->messages.data + at));
    json_array_close(w);
}

void trouble_alerts_put(const struct trouble_alerts *a, struct buf *out)
{
    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    put_audience(&w, &a->admins);
    JSON_KEY(&w, "owners");
    json_object_open(&w);
    MAP_FOREACH (&a->owners, entry) {
        const struct audience *owner = entry->value;
        if (owner->records_size == 0 && owner->messages.size == 0)
            continue;
        json_key(&w, owner->user);
        json_object_open(&w);
        put_audience(&w, owner);
        json_object_close(&w);
    }
    json_object_close(&w);
    json_object_close(&w);
}

static void read_audience(struct audience *a, const struct json_tree *state)
{
    JSON_TREE_FOREACH (json_tree_get(state, "announced"), record) {
        if (record->key == NULL || map_has(&a->incidents, record->key))
            continue;
        AUTO_BUF struct buf json = BUF_INIT;
        put_tree(&json, record);
        add_incident(a, record->key);
        set_record(a, record->key, &json);
    }
    JSON_TREE_FOREACH (json_tree_get(state, "messages"), message) {
        put_tree(&a->messages, message);
        buf_putc(&a->messages, '\0');
    }
}

struct trouble_alerts *trouble_alerts_new(const char *stored, int64_t delay_ns, bool has_recipients,
                                          struct instant now)
{
    struct trouble_alerts *a = mem_alloc(sizeof(*a));
    *a = (struct trouble_alerts){
        .delay_ns = delay_ns, .has_recipients = has_recipients, .started = now.mono};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *state;
    if (stored == NULL || json_tree_read(arena, stored, strlen(stored), &state, NULL) < 0)
        return a;
    read_audience(&a->admins, state);
    JSON_TREE_FOREACH (json_tree_get(state, "owners"), owner)
        if (owner->key != NULL)
            read_audience(get_owner(a, owner->key), owner);
    return a;
}

struct trouble_alerts *trouble_alerts_free(struct trouble_alerts *a)
{
    if (a == NULL)
        return NULL;
    MAP_FOREACH (&a->owners, entry)
        remove_owner(a, entry->value);
    map_free(&a->owners);
    clear_audience(&a->admins);
    mem_free(a);
    return NULL;
}
