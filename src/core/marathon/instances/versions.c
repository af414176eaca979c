// SPDX-License-Identifier: Apache-2.0
//
// An app's versions: the parsed form of one, and the texts of those that are kept.

#include <stdlib.h>

#include "base/check.h"
#include "marathon/instances/fleet.h"

#define SCALING_MARK ",\"scaling\":true}" // ends the text of a version that only scaled
#define CONFIGURED_KEY ",\"configured\":"

// ---- a parsed version ----

// FNV-1a, since the result must be the same in every process.
static uint64_t hash_definition(const Marathon__App *definition)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    Marathon__App unscaled = *definition;
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    unscaled.instances = 0;
    wire_encode(&unscaled.base, &bytes);
    for (size_t i = 0; i < bytes.size; i++)
        hash = (hash ^ (uint8_t)bytes.data[i]) * UINT64_C(0x100000001b3);
    return hash;
}

void version_define(struct version *version, const Marathon__App *definition)
{
    struct arena *arena = arena_new(1024, 0);
    Marathon__App *copy = definition_copy(arena, definition); // it may lie in the former arena
    version_clear(version);
    version->arena = arena;
    version->definition = copy;
    version->shown = definition_show_members(arena, copy);
    version->stored = definition_store(arena, copy);
    version->stored_size = strlen(version->stored);
    spec_read(arena, copy, &version->spec);
    version->health = health_plan_new(copy, 0);
    version->hash = hash_definition(version->definition);
}

void version_clear(struct version *version)
{
    health_plan_drop(version->health);
    spec_free(&version->spec);
    arena_free(version->arena);
    *version = (struct version){.time = version->time, .configured_at = version->configured_at};
}

// ---- the kept ones ----

static void keep(const struct app *app, int64_t time)
{
    AUTO_FREE char *id = mem_printf("%s/%lld", app->id, (long long)time);
    marathon_keep(app->marathon, &stored_version, id);
}

// Returns `start`, that many bytes of `text`, and `end`. printf is slow with texts of this size.
static char *frame(const char *start, const char *text, size_t size, const char *end)
{
    char *whole = mem_alloc(strlen(start) + size + strlen(end) + 1);
    stpcpy(mempcpy(stpcpy(whole, start), text, size), end);
    return whole;
}

// Takes `text` over.
static void append(struct app *app, int64_t time, char *text)
{
    app->versions =
        mem_realloc_array(app->versions, app->version_count + 1, sizeof(*app->versions));
    app->versions[app->version_count++] = (struct kept_version){.time = time, .text = text};
}

size_t app_drop_version(struct app *app, size_t at)
{
    CHECK(at + 1 < app->version_count);
    size_t size = strlen(app->versions[at].text);
    keep(app, app->versions[at].time);
    mem_free(app->versions[at].text);
    memmove(app->versions + at, app->versions + at + 1,
            (--app->version_count - at) * sizeof(*app->versions));
    return size;
}

// Drops the oldest version that only scaled, or else the oldest. So scaling pushes no definition
// out. The newest version stays.
static void drop_version(struct app *app)
{
    size_t at = 0;
    while (at + 1 < app->version_count && !text_ends_with(app->versions[at].text, SCALING_MARK))
        at++;
    app_drop_version(app, at + 1 < app->version_count ? at : 0);
}

void app_keep_version(struct app *app, const char *text, bool is_scaling)
{
    // A release that was given up stays so when it is scaled, or when a rollback returns to it.
    const struct kept_version *origin = app_version_find(app, app->current.configured_at);
    const char *start = origin != NULL && version_is_unfinished(origin) ? UNFINISHED_MARK : "{";
    append(app, app->current.time,
           frame(start, text + 1, strlen(text) - 2, is_scaling ? SCALING_MARK : "}"));
    keep(app, app->current.time);
    while (app->version_count > app->marathon->options.versions_max)
        drop_version(app);
}

void versions_free(struct app *app)
{
    for (size_t i = 0; i < app->version_count; i++) {
        keep(app, app->versions[i].time);
        mem_free(app->versions[i].text);
    }
    mem_free(app->versions);
}

const struct kept_version *app_version_at(const struct app *app, int64_t time)
{
    for (size_t i = app->version_count; i > 0; i--)
        if (app->versions[i - 1].time <= time)
            return &app->versions[i - 1];
    return NULL;
}

const struct kept_version *app_version_find(const struct app *app, int64_t time)
{
    for (size_t i = 0; i < app->version_count; i++)
        if (app->versions[i].time == time)
            return &app->versions[i];
    return NULL;
}

Marathon__App *app_parse(const char *text, struct arena *arena)
{
    const struct json_tree *stored = text != NULL ? doc_parse(arena, text) : NULL;
    return stored != NULL ? definition_load(arena, json_tree_get(stored, "definition")) : NULL;
}

struct json_tree *app_read_version(const struct app *app, int64_t time, struct arena *arena)
{
    const struct kept_version *found = app_version_find(app, time);
    return found != NULL ? doc_parse(arena, found->text) : NULL;
}

// ---- releases that were given up ----

bool version_is_unfinished(const struct kept_version *version)
{
    return text_starts_with(version->text, UNFINISHED_MARK);
}

// The member follows the definition, so the text is searched from its end, and not parsed.
int64_t version_read_configured(const struct kept_version *version)
{
    for (const char *at = strchr(version->text, '\0'); at > version->text; at--)
        if (text_starts_with(at, CONFIGURED_KEY))
            return strtoll(at + strlen(CONFIGURED_KEY), NULL, 10);
    return 0;
}

// Takes `text` over.
static void rewrite(struct app *app, struct kept_version *version, char *text)
{
    mem_free(version->text);
    version->text = text;
    keep(app, version->time);
}

void app_mark_unfinished(struct app *app, int64_t time)
{
    const struct kept_version *first = app_version_find(app, time);
    int64_t configured = first != NULL ? version_read_configured(first) : 0;
    for (size_t at = 0; configured != 0 && at < app->version_count; at++) {
        struct kept_version *one = &app->versions[at];
        if (one->time >= time && !version_is_unfinished(one) &&
            version_read_configured(one) == configured)
            rewrite(app, one, frame(UNFINISHED_MARK, one->text + 1, strlen(one->text) - 1, ""));
    }
}

void app_mark_finished(struct app *app)
{
    for (size_t at = 0; at < app->version_count; at++) {
        struct kept_version *one = &app->versions[at];
        if (version_is_unfinished(one) &&
            version_read_configured(one) == app->current.configured_at)
            rewrite(app, one, mem_printf("{%s", one->text + strlen(UNFINISHED_MARK)));
    }
}

// ---- storage ----

// `id` is the app's id, a slash, and the version's time.
static struct app *find_app(const struct marathon *m, const char *id)
{
    AUTO_FREE char *app_id = mem_strndup(id, (size_t)(strrchr(id, '/') - id));
    return app_find_any(m, app_id);
}

static char *write_version(const struct marathon *m, const char *id)
{
    const struct app *app = find_app(m, id);
    int64_t time;
    if (app == NULL || text_parse_i64(strrchr(id, '/') + 1, &time, NULL) < 0)
        return NULL;
    const struct kept_version *found = app_version_find(app, time);
    return found != NULL ? mem_strdup(found->text) : NULL;
}

// Keys are sorted, and all times have as many digits, so the oldest comes first.
static int read_version(struct marathon *m, const struct stored_record *record, struct error *err)
{
    int64_t time;
    int r = text_parse_i64(strrchr(record->id, '/') + 1, &time, err);
    if (r < 0)
        return r;
    struct app *app = find_app(m, record->id);
    if (app == NULL)
        return 0;
    append(app, time, mem_strndup(record->bytes, record->size));
    marathon_note_version(m, time);
    return 0;
}

const struct stored_kind stored_version = {
    .prefix = "version",
    .id = STORED_BY_PATH,
    .write = write_version,
    .read = read_version,
};
