// SPDX-License-Identifier: Apache-2.0
//
// The table of kinds, and the set. An entry moves to the end of its group's list whenever it is
// raised. So the end of a survey looks only at the entries that it clears.

#include "model/trouble.h"

#include <string.h>

#include "base/ascii.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "base/utf8.h"
#include "model/firewalls.h"
#include "model/trouble_machine.h"
#include "model/trouble_set.h"

enum { PLACE_SIZE = sizeof("{0}") - 1 };

// ---- kinds and their texts ----

const struct trouble_row *trouble_row(enum trouble_kind kind)
{
#define ROW(id, name, severity, part, text, remedy, command)                                       \
    {name, TROUBLE_IS_##severity, part, text, remedy, command},
    static const struct trouble_row rows[] = {TROUBLE_KINDS(ROW)};
#undef ROW
    CHECK((size_t)kind < ARRAY_COUNT(rows));
    return &rows[kind];
}

const char *trouble_severity_name(enum trouble_severity severity)
{
    static const char *const names[] = {"critical", "warning", "unknown", "note"};
    return names[severity];
}

bool trouble_is_of_part(enum trouble_kind kind, const char *part)
{
    return strcmp(trouble_row(kind)->part, part) == 0;
}

// Makes the buffer a C string, even if nothing is appended.
static void terminate(struct buf *out)
{
    buf_reserve(out, 1);
    out->data[out->size] = '\0';
}

static bool is_place(const char *at)
{
    return at[0] == '{' && at[1] >= '0' && at[1] <= '0' + TROUBLE_VALUES_MAX && at[2] == '}';
}

static const char *value_at(const char *place, const struct trouble *trouble)
{
    const char *value = place[1] == '0' ? trouble->subject : trouble->values[place[1] - '1'];
    return value != NULL ? value : "";
}

// Whether a shell takes the value as it is, and a command takes it for an operand.
static bool is_plain(const char *value)
{
    return strchr("#-", value[0]) == NULL && value[strspn(value, ASCII_ALNUM "_/.:#-")] == '\0';
}

void trouble_put_text(struct buf *out, const char *pattern, const struct trouble *trouble)
{
    bool is_command = false;
    terminate(out);
    for (const char *at = pattern; *at != '\0'; at += is_place(at) ? PLACE_SIZE : 1) {
        is_command = is_command != (*at == '`');
        const char *value = is_place(at) ? value_at(at, trouble) : NULL;
        if (value != NULL)
            buf_puts(out, is_command && !is_plain(value) ? "NAME" : value);
        else
            buf_putc(out, *at);
    }
}

void trouble_put_statement(struct buf *out, const struct trouble *trouble)
{
    trouble_put_text(out, trouble_row(trouble->kind)->text, trouble);
    if (trouble->service != NULL)
        buf_printf(out, " This is from mesos-marathon %s.", trouble->service);
}

// ---- commands ----

// Whether put_clean() leaves the value as it is. Shells also disagree about quoted backslashes.
static bool is_whole(const char *value)
{
    AUTO_BUF struct buf visible = BUF_INIT;
    text_put_visible(&visible, value);
    bool is_cut = strlen(value) >= TROUBLE_TEXT_SIZE_MAX - UTF8_SIZE_MAX;
    return value[0] != '\0' && !is_cut && strchr(visible.data, '\\') == NULL;
}

// Appends a space and one word of a pattern. Returns false if one of its values is not whole.
static bool put_filled_word(struct buf *out, const char *word, const struct trouble *trouble)
{
    buf_putc(out, ' ');
    for (const char *at = word; *at != '\0'; at += is_place(at) ? PLACE_SIZE : 1)
        if (!is_place(at))
            buf_putc(out, *at);
        else if (is_whole(value_at(at, trouble)))
            shell_word_put(out, value_at(at, trouble));
        else
            return false;
    return true;
}

static bool needs_service(const char *pattern, const struct trouble *trouble)
{
    static const char *const of_master[] = {"mesos node list", "mesos framework list",
                                            "mesos task list"}; // they have no such flag
    for (size_t i = 0; i < ARRAY_COUNT(of_master); i++)
        if (strcmp(pattern, of_master[i]) == 0)
            return false;
    return trouble->service != NULL && trouble_is_of_service(trouble->kind) &&
           text_starts_with(pattern, "mesos ") && strstr(pattern, "--service") == NULL;
}

void trouble_put_command_of(struct buf *out, const char *pattern, const struct trouble *trouble)
{
    AUTO_FREE char *words = mem_strdup(pattern);
    AUTO_BUF struct buf head = BUF_INIT, operands = BUF_INIT;
    bool has_dash = false;
    terminate(out);
    if (trouble->service != NULL && trouble->service_address == NULL)
        return;
    for (char *rest = NULL, *word = strtok_r(words, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        const char *value = is_place(word) ? value_at(word, trouble) : "";
        if (strcmp(value, TROUBLE_ANY_WORK_DIR) == 0 && !text_starts_with(pattern, "mesos "))
            continue;
        has_dash = has_dash || value[0] == '-';
        bool is_operand = is_place(word) || (operands.size > 0 && word[0] != '-');
        if (!put_filled_word(is_operand ? &operands : &head, word, trouble))
            return;
    }
    const struct trouble service = {.subject = trouble->service_address};
    if (needs_service(pattern, trouble) && !put_filled_word(&head, "--service={0}", &service))
        return;
    if (head.size > 0)
        buf_printf(out, "%s%s%s", head.data + 1, has_dash ? " --" : "",
                   operands.size > 0 ? operands.data : "");
}

void trouble_put_command(struct buf *out, const struct trouble *trouble)
{
    AUTO_BUF struct buf own = BUF_INIT;
    firewalls_put_pattern(&own, trouble);
    trouble_put_command_of(out, own.size > 0 ? own.data : trouble_row(trouble->kind)->command,
                           trouble);
}

// ---- entries ----

// Appends `text` with hidden characters escaped, cut to TROUBLE_TEXT_SIZE_MAX bytes.
static void put_clean(struct buf *out, const char *text)
{
    size_t start = out->size;
    AUTO_FREE char *head = mem_strndup(text, strnlen(text, TROUBLE_TEXT_SIZE_MAX + UTF8_SIZE_MAX));
    text_put_visible(out, head);
    if (out->size - start <= TROUBLE_TEXT_SIZE_MAX)
        return;
    out->size = start + utf8_whole_size(out->data + start, TROUBLE_TEXT_SIZE_MAX - strlen("..."));
    buf_puts(out, "...");
}

static bool is_shown(const struct trouble_entry *e)
{
    return !list_is_empty(&e->by_kind);
}

static void log_start(struct trouble_entry *e)
{
    const struct trouble_row *row = trouble_row(e->facts.kind);
    __auto_type kind = &e->set->kinds[e->facts.kind];
    if (row->severity >= TROUBLE_IS_UNKNOWN)
        return;
    if (kind->logged >= TROUBLES_LOGGED_MAX) {
        if (!kind->is_flooded)
            log_warning("Trouble %s: there are more than %d, and the log does not name the others",
                        row->name, TROUBLES_LOGGED_MAX);
        kind->is_flooded = true;
        return;
    }
    kind->logged++;
    e->is_logged = true;
    AUTO_BUF struct buf line = BUF_INIT, command = BUF_INIT;
    trouble_put_statement(&line, &e->facts);
    buf_putc(&line, ' ');
    trouble_put_text(&line, row->remedy, &e->facts);
    trouble_put_command(&command, &e->facts);
    if (command.size > 0)
        buf_printf(&line, " (%s)", command.data);
    log_warning("Trouble %s (%s): %s", row->name, trouble_severity_name(row->severity), line.data);
}

static void show(struct trouble_entry *e)
{
    struct troubles *set = e->set;
    timer_cancel(&set->waits, &e->wait);
    list_append(&set->kinds[e->facts.kind].shown, &e->by_kind);
    set->kinds[e->facts.kind].shown_count += 1 + e->facts.more;
    set->changes++;
    log_start(e);
}

static void on_waited(struct timer *timer, struct instant)
{
    show(CONTAINER_OF(timer, struct trouble_entry, wait));
}

static void entry_free(struct trouble_group *group, struct trouble_entry *e)
{
    struct troubles *set = e->set;
    __auto_type kind = &set->kinds[e->facts.kind];
    if (is_shown(e)) {
        kind->shown_count -= 1 + e->facts.more;
        set->changes++;
    }
    if (e->is_logged)
        kind->logged--;
    if (--kind->held == 0)
        kind->is_flooded = false;
    timer_cancel(&set->waits, &e->wait);
    list_remove(&e->by_kind);
    list_remove(&e->by_source);
    map_remove(&group->by_id, e->id);
    mem_free(e->texts);
    mem_free(e->id);
    mem_free(e->node);
    mem_free(e->cause);
    mem_free(e);
}

static void entry_end(struct trouble_group *group, struct trouble_entry *e)
{
    if (e->is_logged)
        log_info("Trouble %s has ended: %s", trouble_row(e->facts.kind)->name, e->facts.subject);
    entry_free(group, e);
}

static bool has_same_texts(const struct trouble *a, const struct trouble *b)
{
    for (size_t i = 0; i < TROUBLE_VALUES_MAX; i++)
        if (!text_is_equal(a->values[i], b->values[i]))
            return false;
    return text_is_equal(a->subject, b->subject) && text_is_equal(a->user, b->user) &&
           text_is_equal(a->service, b->service) && text_is_equal(a->node, b->node) &&
           text_is_equal(a->service_address, b->service_address);
}

// Returns whether they have changed.
static bool set_texts(struct trouble_entry *e, const struct trouble *from)
{
    if (has_same_texts(&e->facts, from))
        return false;
    struct trouble to = *from;
    const char **places[5 + TROUBLE_VALUES_MAX] = {&to.subject, &to.user, &to.service,
                                                   &to.service_address, &to.node};
    for (size_t i = 0; i < TROUBLE_VALUES_MAX; i++) {
        if (i > 0 && to.values[i - 1] == NULL)
            to.values[i] = NULL;
        places[5 + i] = &to.values[i];
    }
    size_t starts[ARRAY_COUNT(places)];
    AUTO_BUF struct buf all = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        starts[i] = all.size;
        put_clean(&all, *places[i] != NULL ? *places[i] : "");
        buf_putc(&all, '\0');
    }
    char *texts = mem_dup(all.data, all.size);
    for (size_t i = 0; i < ARRAY_COUNT(places); i++)
        if (*places[i] != NULL)
            *places[i] = texts + starts[i];
    bool has_changed = !has_same_texts(&e->facts, &to);
    mem_free(e->texts);
    e->texts = texts;
    e->facts.subject = to.subject;
    e->facts.user = to.user;
    e->facts.service = to.service;
    e->facts.service_address = to.service_address;
    e->facts.node = to.node;
    memcpy(e->facts.values, to.values, sizeof(to.values));
    return has_changed;
}

// Returns the size of the id without its source.
static size_t put_id(struct buf *out, const struct trouble_group *group, enum trouble_kind kind,
                     const char *key)
{
    buf_puts(out, trouble_row(kind)->name);
    buf_putc(out, ':');
    put_clean(out, key);
    if (strnlen(key, TROUBLE_TEXT_SIZE_MAX) == TROUBLE_TEXT_SIZE_MAX) {
        uint32_t sum = 0; // long keys may differ only in the part that was cut
        for (const char *at = key; *at != '\0'; at++)
            sum = sum * 31 + (unsigned char)*at;
        buf_printf(out, "%08x", sum);
    }
    size_t own_size = out->size;
    if (group->name != NULL) {
        buf_putc(out, '@');
        put_clean(out, group->name);
    }
    return own_size;
}

static struct trouble_entry *entry_new(struct troubles *set, struct trouble_group *group,
                                       const struct trouble *trouble, const char *id,
                                       struct instant now)
{
    struct trouble_entry *e = mem_zalloc(sizeof(*e));
    e->set = set;
    e->id = mem_strdup(id);
    e->facts.kind = trouble->kind;
    bool has_start = trouble->since_ns > 0 && trouble->since_ns < now.wall;
    e->facts.since_ns = has_start ? trouble->since_ns : now.wall;
    e->wait.run = on_waited;
    list_init(&e->by_kind);
    list_init(&e->by_source);
    map_add_borrowed(&group->by_id, e->id, e);
    set->kinds[trouble->kind].held++;
    timer_set(&set->waits, &e->wait, time_add(now.mono, trouble->wait_ns));
    return e;
}

static void raise_in(struct troubles *set, struct trouble_group *group,
                     const struct trouble *trouble, struct instant now)
{
    CHECK(trouble->subject != NULL);
    AUTO_BUF struct buf id = BUF_INIT;
    size_t own_id_size =
        put_id(&id, group, trouble->kind, trouble->key != NULL ? trouble->key : trouble->subject);
    __auto_type kind = &set->kinds[trouble->kind];
    struct trouble_entry *e = map_get(&group->by_id, id.data);
    if (e == NULL && kind->held >= TROUBLES_PER_KIND_MAX)
        return;
    if (e == NULL)
        e = entry_new(set, group, trouble, id.data, now);
    e->own_id_size = own_id_size;
    e->round = group->round;
    list_remove(&e->by_source);
    list_append(&group->entries, &e->by_source);
    bool has_changed = set_texts(e, trouble) || e->facts.more != trouble->more;
    if (is_shown(e) && has_changed) {
        kind->shown_count = kind->shown_count - e->facts.more + trouble->more;
        set->changes++;
    }
    e->facts.more = trouble->more;
    e->facts.is_package = trouble->is_package;
    if (!is_shown(e) && e->wait.deadline <= now.mono)
        show(e);
}

// ---- groups ----

static void end_round(struct trouble_group *group)
{
    LIST_FOREACH (&group->entries, struct trouble_entry, by_source, e) {
        if (e->round == group->round)
            break;
        entry_end(group, e);
    }
}

static void group_empty(struct trouble_group *group)
{
    LIST_FOREACH (&group->entries, struct trouble_entry, by_source, e)
        entry_free(group, e);
    map_free(&group->by_id);
}

static void source_free(struct trouble_group *group)
{
    group_empty(group);
    mem_free((char *)(uintptr_t)group->name);
    mem_free(group);
}

void troubles_replace_source(struct troubles *set, const char *name, const struct trouble *troubles,
                             size_t count, struct instant now)
{
    struct trouble_group *group = map_get(&set->sources, name);
    if (group == NULL && count == 0)
        return;
    if (group == NULL) {
        group = mem_zalloc(sizeof(*group));
        group->name = mem_strdup(name);
        list_init(&group->entries);
        map_add_borrowed(&set->sources, group->name, group);
    }
    group->round++;
    for (size_t i = 0; i < count; i++)
        raise_in(set, group, &troubles[i], now);
    end_round(group);
    if (list_is_empty(&group->entries))
        source_free(map_remove(&set->sources, name));
}

void troubles_drop_source(struct troubles *set, const char *name)
{
    troubles_replace_source(set, name, NULL, 0, (struct instant){0});
}

// ---- the set ----

struct troubles *troubles_new(void)
{
    struct troubles *set = mem_zalloc(sizeof(*set));
    list_init(&set->own.entries);
    for (size_t i = 0; i < TROUBLE_KIND_COUNT; i++)
        list_init(&set->kinds[i].shown);
    return set;
}

struct troubles *troubles_free(struct troubles *set)
{
    if (set == NULL)
        return NULL;
    group_empty(&set->own);
    MAP_FOREACH (&set->sources, entry)
        source_free(entry->value);
    map_free(&set->sources);
    timers_free(&set->waits);
    mem_free(set);
    return NULL;
}

void troubles_raise(struct troubles *set, const struct trouble *trouble, struct instant now)
{
    raise_in(set, &set->own, trouble, now);
}

static struct trouble_entry *find(const struct troubles *set, enum trouble_kind kind,
                                  const char *key)
{
    if (set->kinds[kind].held == 0)
        return NULL;
    AUTO_BUF struct buf id = BUF_INIT;
    put_id(&id, &set->own, kind, key);
    return map_get(&set->own.by_id, id.data);
}

void troubles_clear(struct troubles *set, enum trouble_kind kind, const char *key)
{
    struct trouble_entry *e = find(set, kind, key);
    if (e != NULL)
        entry_end(&set->own, e);
}

bool troubles_is_shown(const struct troubles *set, enum trouble_kind kind, const char *key)
{
    const struct trouble_entry *e = find(set, kind, key);
    return e != NULL && is_shown(e);
}

void troubles_walk(struct troubles *set, void (*visit)(void *ctx, struct trouble_entry *e),
                   void *ctx)
{
    LIST_FOREACH (&set->own.entries, struct trouble_entry, by_source, e)
        visit(ctx, e);
    MAP_FOREACH (&set->sources, entry) {
        struct trouble_group *group = entry->value;
        LIST_FOREACH (&group->entries, struct trouble_entry, by_source, e)
            visit(ctx, e);
    }
}

void troubles_begin_survey(struct troubles *set)
{
    set->own.round++;
}

void troubles_end_survey(struct troubles *set)
{
    end_round(&set->own);
}

void troubles_step(struct troubles *set, struct instant now)
{
    timers_run(&set->waits, now);
}

int64_t troubles_next(const struct troubles *set)
{
    return timers_next(&set->waits);
}

size_t troubles_count(const struct troubles *set, enum trouble_kind kind)
{
    return set->kinds[kind].shown_count;
}

uint64_t troubles_changes(const struct troubles *set)
{
    return set->changes;
}
