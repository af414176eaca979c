// SPDX-License-Identifier: Apache-2.0
//
// Troubles as JSON: the list that people's tools read, and the report that a daemon sends to the
// master. An item of a report has the fields of the list's items, and `key`, `more` and `package`.

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/arena.h"
#include "base/text.h"
#include "model/trouble_set.h"
#include "wire/json_tree.h"

enum {
    MORE_MAX = 10 * 1000 * 1000,
    ITEM_SIZE_MAX = 48 * 1024, // if each byte of each text needs an escape, in each of its places
};

struct item {
    const struct trouble_entry *entry;
    size_t more;  // in a report
    size_t turn;  // in a list, its place among those of its kind and user
    size_t order; // breaks ties; in a report, its place among those of its kind and user
};

void trouble_put_fields(struct json_writer *w, const struct trouble_entry *e,
                        enum trouble_severity severity)
{
    const struct trouble *trouble = &e->facts;
    const struct trouble_row *row = trouble_row(trouble->kind);
    JSON_KEY_STRING(w, "kind", row->name);
    JSON_KEY_STRING(w, "severity", trouble_severity_name(severity));
    JSON_KEY_STRING(w, "part", row->part);
    JSON_KEY_STRING(w, "subject", trouble->subject);
    JSON_KEY_STRING(w, "id", e->id);
    JSON_KEY_I64(w, "since", trouble->since_ns / NS_PER_MS);
    AUTO_BUF struct buf text = BUF_INIT, remedy = BUF_INIT, command = BUF_INIT;
    trouble_put_statement(&text, trouble);
    trouble_put_text(&remedy, row->remedy, trouble);
    trouble_put_command(&command, trouble);
    JSON_KEY_STRING(w, "text", text.data);
    JSON_KEY_STRING(w, "remedy", remedy.data);
    JSON_KEY_STRING(w, "command", command.data);
    JSON_KEY(w, "values");
    json_array_open(w);
    for (size_t i = 0; i < TROUBLE_VALUES_MAX && trouble->values[i] != NULL; i++)
        json_string(w, trouble->values[i]);
    json_array_close(w);
    if (trouble->user != NULL)
        JSON_KEY_STRING(w, "user", trouble->user);
    if (trouble->service != NULL)
        JSON_KEY_STRING(w, "service", trouble->service);
    if (e->node != NULL || trouble->node != NULL)
        JSON_KEY_STRING(w, "node", e->node != NULL ? e->node : trouble->node);
    if (e->cause != NULL)
        JSON_KEY_STRING(w, "cause", e->cause);
    if (trouble_is_outage(trouble->kind))
        JSON_KEY_BOOL(w, "outage", true);
}

static enum trouble_severity severity_of(const struct item *item)
{
    return trouble_row(item->entry->facts.kind)->severity;
}

static int compare_numbers(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

// ---- the list ----

int trouble_rank_part(const char *part)
{
    return strcmp(part, "master") == 0 ? 0 : strcmp(part, "service") == 0 ? 1 : 2;
}

static int rank_of(const struct item *item)
{
    return trouble_rank_part(trouble_row(item->entry->facts.kind)->part);
}

static int compare_for_list(const void *x, const void *y)
{
    const struct item *a = x, *b = y;
    int r = compare_numbers(severity_of(a), severity_of(b));
    if (r == 0)
        r = compare_numbers(rank_of(a), rank_of(b));
    if (r == 0)
        r = compare_numbers(a->entry->facts.since_ns, b->entry->facts.since_ns);
    return r != 0 ? r : compare_numbers((int64_t)a->order, (int64_t)b->order);
}

static int compare_turns(const void *x, const void *y)
{
    const struct item *a = x, *b = y;
    int r = compare_numbers((int64_t)a->turn, (int64_t)b->turn);
    return r != 0 ? r : compare_numbers((int64_t)a->order, (int64_t)b->order);
}

// Appends the first troubles of a kind to `items`. Users take turns, so that none fills the list.
// Returns how many there are in all.
static size_t gather(const struct troubles *set, enum trouble_kind kind,
                     const struct trouble_view *view, struct buf *items)
{
    size_t room = view->listed_max > 0 ? view->listed_max : TROUBLES_LISTED_MAX, count = 0;
    struct map turns = MAP_INIT; // user -> how many of her troubles were picked
    AUTO_BUF struct buf picked = BUF_INIT;
    LIST_FOREACH (&set->kinds[kind].shown, struct trouble_entry, by_kind, e) {
        if (view->is_visible != NULL && !view->is_visible(view->ctx, &e->facts))
            continue;
        count += 1 + e->facts.more;
        const char *user = e->facts.user != NULL ? e->facts.user : "";
        size_t turn = (size_t)(uintptr_t)map_get(&turns, user);
        if (turn == room)
            continue;
        map_put(&turns, user, (void *)(uintptr_t)(turn + 1));
        const struct item item = {.entry = e, .turn = turn, .order = items->size + picked.size};
        buf_append(&picked, &item, sizeof(item));
    }
    map_free(&turns);
    size_t picked_count = picked.size / sizeof(struct item);
    if (picked_count == 0)
        return count;
    qsort(picked.data, picked_count, sizeof(struct item), compare_turns);
    buf_append(items, picked.data,
               (picked_count < room ? picked_count : room) * sizeof(struct item));
    return count;
}

// Returns a service's trouble that the view hides. The list must then not look healthy.
static const struct trouble_entry *find_hidden(const struct troubles *set,
                                               const struct trouble_view *view)
{
    if (view == NULL || view->is_visible == NULL)
        return NULL;
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        if (strcmp(trouble_row(kind)->part, "service") != 0)
            continue;
        LIST_FOREACH (&set->kinds[kind].shown, struct trouble_entry, by_kind, e)
            if (e->facts.user == NULL && !view->is_visible(view->ctx, &e->facts))
                return e;
    }
    return NULL;
}

static void put_items(struct json_writer *w, const struct item *items, size_t from, size_t to)
{
    json_array_open(w);
    for (size_t i = from; i < to; i++) {
        json_object_open(w);
        trouble_put_fields(w, items[i].entry, severity_of(&items[i]));
        json_object_close(w);
    }
    json_array_close(w);
}

void troubles_put_json(const struct troubles *set, const struct trouble_view *view, struct buf *out)
{
    static const struct trouble_view all = {0};
    AUTO_BUF struct buf gathered = BUF_INIT;
    size_t counts[TROUBLE_KIND_COUNT], total = 0, note_count = 0;
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        counts[kind] = gather(set, kind, view != NULL ? view : &all, &gathered);
        if (trouble_row(kind)->severity < TROUBLE_IS_UNKNOWN)
            total += counts[kind];
        if (trouble_row(kind)->severity == TROUBLE_IS_NOTE) {
            note_count += counts[kind];
            counts[kind] = 0;
        }
    }
    const struct trouble_entry *hidden = find_hidden(set, view);
    char id[] = "service_hidden:cluster";
    struct trouble_entry stand_in = {
        .facts = {.kind = TROUBLE_SERVICE_HIDDEN, .subject = "cluster"},
        .id = id,
    };
    if (hidden != NULL) {
        stand_in.facts.since_ns = hidden->facts.since_ns;
        buf_append(&gathered, &(struct item){.entry = &stand_in}, sizeof(struct item));
        counts[TROUBLE_SERVICE_HIDDEN] = 1;
    }
    struct item *items = (void *)gathered.data;
    size_t count = gathered.size / sizeof(*items), known = 0;
    if (count > 0)
        qsort(items, count, sizeof(*items), compare_for_list);
    while (known < count && severity_of(&items[known]) < TROUBLE_IS_UNKNOWN)
        known++;
    size_t first_note = known;
    while (first_note < count && severity_of(&items[first_note]) < TROUBLE_IS_NOTE)
        first_note++;

    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    JSON_KEY(&w, "troubles");
    put_items(&w, items, 0, known);
    JSON_KEY_U64(&w, "omitted", total - known);
    JSON_KEY(&w, "counts");
    json_object_open(&w);
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++)
        if (counts[kind] > 0)
            json_key_u64(&w, trouble_row(kind)->name, counts[kind]);
    json_object_close(&w);
    JSON_KEY(&w, "unknown");
    put_items(&w, items, known, first_note);
    if (note_count > 0) {
        JSON_KEY(&w, "notes");
        put_items(&w, items, first_note, count);
        JSON_KEY_U64(&w, "omitted_notes", note_count - (count - first_note));
    }
    if (view != NULL && view->hides_work)
        JSON_KEY_BOOL(&w, "hides_work", true);
    json_object_close(&w);
}

// ---- writing a report ----

// Sorts the first trouble of each kind and user first, so that a cut report still names each.
static int compare_for_report(const void *x, const void *y)
{
    const struct item *a = x, *b = y;
    int r = compare_numbers((int64_t)a->order, (int64_t)b->order);
    if (r == 0)
        r = compare_numbers(severity_of(a), severity_of(b));
    return r != 0 ? r : strcmp(a->entry->id, b->entry->id);
}

// The troubles of one kind and user.
struct share {
    size_t count;    // with the `more` of each
    size_t picked;   // as items
    size_t reported; // of these, the ones that fit
};

static struct share *find_share(struct map *shares, struct arena *arena,
                                const struct trouble *trouble)
{
    char key[TROUBLE_TEXT_SIZE_MAX + 16];
    text_format(key, sizeof(key), "%u%s%s", (unsigned)trouble->kind,
                trouble->user != NULL ? ":" : "", trouble->user != NULL ? trouble->user : "");
    struct share *share = map_get(shares, key);
    if (share == NULL) {
        share = arena_zalloc(arena, sizeof(*share));
        map_put(shares, key, share);
    }
    return share;
}

static void put_report_item(struct json_writer *w, const struct item *item)
{
    json_object_open(w);
    // A master that lacks the kind would take a note for a warning.
    trouble_put_fields(w, item->entry, MIN(severity_of(item), TROUBLE_IS_UNKNOWN));
    JSON_KEY_STRING(w, "key", strchr(item->entry->id, ':') + 1);
    if (item->entry->facts.is_package)
        JSON_KEY_BOOL(w, "package", true);
    if (item->more > 0)
        JSON_KEY_U64(w, "more", item->more < MORE_MAX ? item->more : MORE_MAX);
    json_object_close(w);
}

// How many of the items fit into a report.
static size_t count_fitting(const struct item *items, size_t count)
{
    AUTO_BUF struct buf trial = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &trial);
    size_t fitting = 0;
    while (fitting < count && fitting < TROUBLES_REPORTED_MAX &&
           trial.size < TROUBLES_REPORT_SIZE_MAX - 2 * ITEM_SIZE_MAX)
        put_report_item(&w, &items[fitting++]);
    return fitting;
}

void troubles_put_report(const struct troubles *set, struct buf *out)
{
    troubles_put_some(set, &(struct trouble_view){0}, out);
}

void troubles_put_some(const struct troubles *set, const struct trouble_view *view, struct buf *out)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct map shares = MAP_INIT;
    AUTO_BUF struct buf picked = BUF_INIT;
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        LIST_FOREACH (&set->kinds[kind].shown, struct trouble_entry, by_kind, e) {
            if (view->is_visible != NULL && !view->is_visible(view->ctx, &e->facts))
                continue;
            struct share *share = find_share(&shares, arena, &e->facts);
            share->count += 1 + e->facts.more;
            if (share->picked < TROUBLES_LISTED_MAX)
                buf_append(&picked, &(struct item){.entry = e, .order = share->picked++},
                           sizeof(struct item));
        }
    }
    struct item *items = (void *)picked.data;
    size_t count = picked.size / sizeof(*items);
    if (count > 0)
        qsort(items, count, sizeof(*items), compare_for_report);
    count = count_fitting(items, count);
    for (size_t i = 0; i < count; i++)
        find_share(&shares, arena, &items[i].entry->facts)->reported++;

    struct json_writer w;
    json_begin(&w, out);
    json_object_open(&w);
    JSON_KEY(&w, "troubles");
    json_array_open(&w);
    for (size_t i = 0; i < count; i++) {
        const struct share *share = find_share(&shares, arena, &items[i].entry->facts);
        if (items[i].order == 0)
            items[i].more = share->count - share->reported;
        put_report_item(&w, &items[i]);
    }
    json_array_close(&w);
    json_object_close(&w);
    map_free(&shares);
}

// ---- reading a report ----

static bool find_kind(const char *name, enum trouble_kind *ret_kind)
{
    for (size_t kind = 0; kind < TROUBLE_KIND_COUNT; kind++) {
        if (strcmp(trouble_row(kind)->name, name) == 0) {
            *ret_kind = kind;
            return true;
        }
    }
    return false;
}

static void read_other_kind(const struct json_tree *json, struct arena *arena,
                            struct trouble *trouble)
{
    const char *severity = json_tree_text(json, "severity");
    trouble->kind = TROUBLE_OTHER_WARNING;
    if (strcmp(severity, trouble_severity_name(TROUBLE_IS_CRITICAL)) == 0)
        trouble->kind = TROUBLE_OTHER_CRITICAL;
    if (strcmp(severity, trouble_severity_name(TROUBLE_IS_UNKNOWN)) == 0)
        trouble->kind = TROUBLE_OTHER_UNKNOWN;
    trouble->values[0] = json_tree_text(json, "text");
    trouble->values[1] = json_tree_text(json, "kind");
    trouble->key = arena_printf(arena, "%s:%s", trouble->values[1], trouble->key);
}

static int read_item(const struct json_tree *json, struct arena *arena, struct trouble *ret_trouble,
                     struct error *err)
{
    const char *name = json_tree_text(json, "kind");
    if (name[0] == '\0')
        return error_set(err, -EINVAL, "Each problem needs a 'kind'");
    double since_ms = json_tree_number(json, "since"), more = json_tree_number(json, "more");
    if (!(more >= 0 && more <= MORE_MAX))
        return error_set(err, -EINVAL, "'more' must be from 0 to %d", MORE_MAX);
    struct trouble trouble = {
        .subject = json_tree_text(json, "subject"),
        .key = json_tree_text(json, json_tree_has(json, "key") ? "key" : "subject"),
        .user = json_tree_has(json, "user") ? json_tree_text(json, "user") : NULL,
        .since_ns = since_ms > 0 && since_ms < 9e12 ? (int64_t)since_ms * NS_PER_MS : 0,
        .more = (size_t)more,
        .is_package = json_tree_is_true(json, "package"),
    };
    if (find_kind(name, &trouble.kind)) {
        size_t count = 0;
        if (trouble_is_of_part(trouble.kind, "app") && json_tree_has(json, "node"))
            trouble.node = json_tree_text(json, "node");
        JSON_TREE_FOREACH (json_tree_get(json, "values"), value) {
            if (value->type != JSON_TREE_TEXT)
                return error_set(err, -EINVAL, "The 'values' of a problem must be texts");
            if (count < TROUBLE_VALUES_MAX)
                trouble.values[count++] = value->text;
        }
    } else {
        read_other_kind(json, arena, &trouble);
    }
    *ret_trouble = trouble;
    return 0;
}

int troubles_take_report(struct troubles *set, const struct trouble_source *source,
                         const char *report, size_t size, struct instant now, struct error *err)
{
    if (size > TROUBLES_REPORT_SIZE_MAX)
        return error_set(err, -EINVAL, "A report may have at most %d bytes",
                         TROUBLES_REPORT_SIZE_MAX);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    if (json_tree_read(arena, report, size, &json, err) < 0)
        return error_wrap(err, -EINVAL, "The report is not JSON");
    const struct json_tree *list = json_tree_get(json, "troubles");
    if (list->type != JSON_TREE_ARRAY)
        return error_set(err, -EINVAL, "A report needs the array 'troubles'");
    if (list->count > source->count_max)
        return error_set(err, -EINVAL, "A report may have at most %zu problems", source->count_max);
    struct trouble *troubles = arena_calloc(arena, list->count, sizeof(*troubles));
    size_t count = 0;
    JSON_TREE_FOREACH (list, item) {
        int r = read_item(item, arena, &troubles[count], err);
        if (r < 0)
            return r;
        if (source->admit == NULL || source->admit(source->ctx, &troubles[count]))
            count++;
    }
    troubles_replace_source(set, source->name, troubles, count, now);
    return 0;
}
