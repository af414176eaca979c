// SPDX-License-Identifier: Apache-2.0
//
// The stored form is a list of {"configured", "digest", "volumes"}, the oldest first.

#include "marathon/instances/digests.h"

#include "base/log.h"
#include "base/utf8.h"
#include "marathon/definition/runtime.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/queue.h"
#include "model/image_report.h"

enum { PROGRESS_SIZE_MAX = 400 };

struct resolved_tag {
    int64_t configured_at;
    char digest[IMAGE_DIGEST_SIZE];
    bool is_pinned; // not stored
    char *volumes;  // IMAGE_VOLUMES_LABEL, not for jobs; NULL: not known
};

// ---- an app's digests ----

static struct resolved_tag *find_tag(const struct app *app, int64_t configured_at)
{
    for (size_t at = app->digest_count; at-- > 0;)
        if (app->digests[at].configured_at == configured_at)
            return &app->digests[at];
    return NULL;
}

const char *app_digest(const struct app *app, int64_t configured_at)
{
    const struct resolved_tag *tag = find_tag(app, configured_at);
    return tag != NULL ? tag->digest : NULL;
}

const char *app_image_volumes(const struct app *app)
{
    const struct resolved_tag *tag = find_tag(app, app->current.configured_at);
    for (size_t at = app->digest_count; tag == NULL && at-- > 0;)
        if (app_version_find(app, app->digests[at].configured_at) != NULL) // and not a lookup
            tag = &app->digests[at];
    return tag != NULL ? tag->volumes : NULL;
}

const char *app_find_current_volumes(const struct app *app)
{
    const char *digest = app_digest(app, app->current.configured_at);
    for (size_t at = 0; digest != NULL && at < app->digest_count; at++)
        if (app->digests[at].volumes != NULL && strcmp(app->digests[at].digest, digest) == 0)
            return app->digests[at].volumes;
    return NULL;
}

// Returns whether they are new. `volumes` may be NULL.
static bool note_volumes(struct app *app, int64_t configured_at, const char *volumes)
{
    struct resolved_tag *tag = find_tag(app, configured_at);
    if (tag == NULL || tag->volumes != NULL || volumes == NULL ||
        strlen(volumes) > IMAGE_VOLUMES_SIZE_MAX)
        return false;
    tag->volumes = mem_strdup(volumes);
    return true;
}

void app_load_digest(struct app *app, int64_t configured_at, const char *digest)
{
    if (!image_is_digest(digest))
        return;
    app->digests = mem_realloc_array(app->digests, app->digest_count + 1, sizeof(*app->digests));
    struct resolved_tag *added = &app->digests[app->digest_count++];
    *added = (struct resolved_tag){.configured_at = configured_at};
    memcpy(added->digest, digest, IMAGE_DIGEST_SIZE);
}

static bool is_in_use(const struct app *app, int64_t configured_at)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (i->state != INSTANCE_SCHEDULED && i->configured_at == configured_at)
            return true;
    for (size_t at = 0; at < app->version_count; at++)
        if (version_read_configured(&app->versions[at]) == configured_at)
            return true;
    return app->current.configured_at == configured_at;
}

// Drops the oldest digest that no task and no kept version has.
static void drop_unused(struct app *app)
{
    for (size_t at = 0; at < app->digest_count; at++) {
        if (app->digests[at].is_pinned || is_in_use(app, app->digests[at].configured_at))
            continue;
        mem_free(app->digests[at].volumes);
        memmove(app->digests + at, app->digests + at + 1,
                (--app->digest_count - at) * sizeof(*app->digests));
        return;
    }
}

void app_set_digest(struct app *app, int64_t configured_at, const char *digest)
{
    if (app->digest_count > app->marathon->options.versions_max)
        drop_unused(app);
    app_load_digest(app, configured_at, digest);
    if (app->owner->keep_digest != NULL)
        app->owner->keep_digest(app, digest);
    else
        marathon_keep(app->marathon, &stored_digests, app->id);
}

void app_pin_digest(struct app *app, int64_t configured_at)
{
    for (size_t at = 0; at < app->digest_count; at++)
        app->digests[at].is_pinned = app->digests[at].configured_at == configured_at;
}

void digests_free(struct app *app)
{
    if (app->digest_count > 0 && app->owner->keep_digest == NULL)
        marathon_keep(app->marathon, &stored_digests, app->id); // deletes its key
    for (size_t at = 0; at < app->digest_count; at++)
        mem_free(app->digests[at].volumes);
    mem_free(app->digests);
}

// ---- resolving ----

bool app_lacks_digest(const struct app *app, const struct version *version)
{
    return runtime_has_tag(version->definition->container) &&
           app_digest(app, version->configured_at) == NULL;
}

const char *app_find_former_digest(const struct app *app, const struct version *version)
{
    for (size_t at = app->version_count; at-- > 0;) {
        const char *digest = app_digest(app, version_read_configured(&app->versions[at]));
        if (digest == NULL)
            continue;
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        const Marathon__App *former = app_parse(app->versions[at].text, arena);
        if (former != NULL && runtime_has_tag(former->container) &&
            strcmp(former->container->docker->image,
                   version->definition->container->docker->image) == 0)
            return digest;
    }
    return NULL;
}

static bool is_staging(const struct instance *i)
{
    bool is_heard = !i->is_killing && !i->is_silent;
    return is_heard && (i->state == INSTANCE_PROVISIONED || i->state == INSTANCE_STAGING);
}

bool app_awaits_digest(const struct app *app, const struct version *version)
{
    if (!app_lacks_digest(app, version))
        return false;
    // Walk from the newest launch backwards. The SCHEDULED instances are at the list's front.
    for (struct list *at = app->instances.previous; at != &app->instances; at = at->previous) {
        const struct instance *i = LIST_ENTRY(at, struct instance, in_app);
        if (i->state == INSTANCE_SCHEDULED)
            break;
        if (i->configured_at == version->configured_at && is_staging(i))
            return true;
    }
    return false;
}

// A pull that advances may take longer than --task_launch_timeout. The agent limits it.
static void take_progress(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    bool is_staged = status->state == TASK(STAGING);
    if (is_staged && status->source != MESOS__V1__TASK_STATUS__SOURCE__SOURCE_AGENT)
        return;
    const char *text = is_staged && is_staging(i) ? doc_filled(status->message) : NULL;
    if (text == NULL && i->pull == NULL)
        return;
    mem_free(TAKE_PTR(i->pull));
    if (text != NULL)
        i->pull = mem_strndup(text, utf8_whole_size(text, strnlen(text, PROGRESS_SIZE_MAX)));
    if (is_staging(i))
        instance_set_timer(i->marathon, i);
}

bool instance_take_image(struct instance *i, const Mesos__V1__TaskStatus *status)
{
    struct app *app = i->app;
    const char *told = image_report_label(status, IMAGE_DIGEST_LABEL);
    const char *known = app_digest(app, i->configured_at);
    take_progress(i, status);
    if (is_staging(i) && app_lacks_digest(app, &app->current) && status->state != TASK(STAGING))
        queue_want_offers(i->marathon); // the others need not wait for it any more
    if (!image_is_digest(told) || i->is_reclaimed)
        return false;
    bool is_pulled = status->state != TASK(STAGING) || doc_filled(status->message) == NULL;
    i->has_image |= is_pulled;
    if (known == NULL) {
        app_set_digest(app, i->configured_at, told);
        if (app->owner->note_digest != NULL)
            app->owner->note_digest(i);
        queue_want_offers(i->marathon);
    }
    if (known == NULL || strcmp(told, known) == 0) {
        const char *volumes = image_report_label(status, IMAGE_VOLUMES_LABEL) ?: "";
        if (is_pulled && app->owner->has_replicas && note_volumes(app, i->configured_at, volumes))
            marathon_keep(app->marathon, &stored_digests, app->id);
        return false;
    }
    bool is_launching = status->state == TASK(STAGING) || status->state == TASK(STARTING) ||
                        status->state == TASK(RUNNING);
    return is_launching && i->started_at == 0 && !i->is_killing;
}

// Tasks differ if a push came while a job's ranks resolved the tag, or an agent was cut off.
void instance_repeat_launch(struct instance *i)
{
    log_info("Launching instance %s again: %s has resolved its tag to another digest", i->id,
             i->host);
    if (i->app->owner->repeat_launch != NULL)
        i->app->owner->repeat_launch(i);
    else
        instance_kill(i->marathon, i, false);
}

const struct instance *app_find_pulling(const struct app *app)
{
    LIST_FOREACH ((struct list *)&app->instances, struct instance, in_app, i)
        if (i->pull != NULL && is_staging(i))
            return i;
    return NULL;
}

// ---- storage ----

static char *write_digests(const struct marathon *m, const char *id)
{
    const struct app *app = app_find_any(m, id);
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (app == NULL || app->digest_count == 0)
        return NULL;
    json_begin(&w, &text);
    json_array_open(&w);
    for (size_t at = 0; at < app->digest_count; at++) {
        json_object_open(&w);
        JSON_KEY_I64(&w, "configured", app->digests[at].configured_at);
        JSON_KEY_STRING(&w, "digest", app->digests[at].digest);
        DOC_KEY_OPTIONAL(&w, "volumes", app->digests[at].volumes);
        json_object_close(&w);
    }
    json_array_close(&w);
    return buf_take(&text);
}

static int read_digests(struct marathon *m, const struct stored_record *record, struct error *)
{
    struct app *app = app_find_any(m, record->id);
    if (app == NULL)
        return 0;
    JSON_TREE_FOREACH (record->json, one) {
        int64_t configured_at = json_tree_integer(one, "configured");
        app_load_digest(app, configured_at, json_tree_text(one, "digest"));
        note_volumes(app, configured_at, json_tree_get(one, "volumes")->text);
    }
    return 0;
}

const struct stored_kind stored_digests = {
    .prefix = "digests",
    .id = STORED_BY_PATH,
    .write = write_digests,
    .read = read_digests,
};
