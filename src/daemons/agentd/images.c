// SPDX-License-Identifier: Apache-2.0
//
// The image store: prunes it when its disk fills (--image_gc_config), serves /images and
// PRUNE_IMAGES, and keeps the metric of pull times.

#include <errno.h>
#include <string.h>

#include "agentd/v1/v1.h"
#include "api/timing.h"
#include "api/understood.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/image.pb-c.h"
#include "wire/wire.h"

#define NO_IMAGES "This agent has no images (--image_providers)"
#define INTERVAL_DEFAULT_NS (3600 * NS_PER_S)

struct agent_images {
    struct agent_daemon *daemon;
    struct arena *arena;
    const Meseta__ImageGcConfig *config; // NULL: no automatic pruning
    struct timer timer;
    struct timing pulls;
};

static int read_config(const char *text, struct arena *arena,
                       const Meseta__ImageGcConfig **ret_config, struct error *err)
{
    ProtobufCMessage *message = NULL;
    int r = wire_json_decode(&meseta__image_gc_config__descriptor, arena, text, strlen(text),
                             &message, err);
    if (r < 0)
        return r;
    const Meseta__ImageGcConfig *config = (const void *)message;
    if (!(config->image_disk_headroom >= 0.0 && config->image_disk_headroom <= 1.0)) {
        return error_set(err, -EINVAL,
                         "'image_disk_headroom' must be between 0.0 and 1.0, and is %g",
                         config->image_disk_headroom);
    }
    if (config->image_disk_watch_interval != NULL &&
        config->image_disk_watch_interval->nanoseconds <= 0)
        return error_set(err, -EINVAL, "'image_disk_watch_interval' must be greater than 0");
    *ret_config = config;
    return 0;
}

int agent_images_check_config(const char *text, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Meseta__ImageGcConfig *config;
    return read_config(text, arena, &config, err);
}

// ---- removal ----

static void wait_on(struct agent_images *images)
{
    const Mesos__V1__DurationInfo *interval = images->config->image_disk_watch_interval;
    env_timer_set(images->daemon->env, &images->timer,
                  interval != NULL ? interval->nanoseconds : INTERVAL_DEFAULT_NS);
}

static void on_pruned(void *ctx, const char *text, const struct error *err)
{
    (void)text;
    if (err != NULL)
        log_warning("Failed to remove unused images: %s", err->text);
    wait_on(ctx);
}

// Keeps `excluded`, and the images that --image_gc_config excludes.
static int prune(const struct agent_daemon *d, Mesos__V1__Image *const *excluded, size_t count,
                 images_answer_fn *on_done, void *ctx)
{
    const Meseta__ImageGcConfig *config = d->images->config;
    size_t all = count + (config != NULL ? config->n_excluded_images : 0), kept_count = 0;
    AUTO_FREE const char **kept = mem_calloc(all + 1, sizeof(*kept));
    for (size_t i = 0; i < all; i++) {
        const Mesos__V1__Image *image =
            i < count ? excluded[i] : config->excluded_images[i - count];
        if (image->docker != NULL)
            kept[kept_count++] = image->docker->name;
    }
    return containerizer_prune_images(d->containerizer, kept, kept_count, on_done, ctx);
}

static void on_disk(struct agent_daemon *d, const struct agent_disk *disk)
{
    struct agent_images *images = d->images;
    const Meseta__ImageGcConfig *config = images->config;
    if (disk->error != 0) {
        if (disk->error != ENOENT) // the first pull creates the store
            log_error("Failed to get disk usage of '%s': %s", d->store_dir, strerror(disk->error));
        wait_on(images);
        return;
    }
    double used = agent_disk_used(&disk->fs);
    if (used + config->image_disk_headroom <= 1.0) {
        wait_on(images);
        return;
    }
    log_info("Removing unused images: the disk of '%s' is %.0f%% full", d->store_dir, 100 * used);
    prune(d, NULL, 0, on_pruned, images);
}

static void on_due(struct timer *timer, struct instant)
{
    struct agent_images *images = CONTAINER_OF(timer, struct agent_images, timer);
    agent_disk_look(images->daemon, ENV_POOL_PLACES, images->daemon->store_dir, on_disk);
}

void agent_images_look_soon(struct agent_daemon *d)
{
    if (timer_is_set(&d->images->timer))
        env_timer_set(d->env, &d->images->timer, 0);
}

// ---- pulls ----

void agent_images_pulling(void *ctx, const char *container_id, bool is_pulling)
{
    struct agent_daemon *d = ctx;
    agent_container_pulling(d->agent, container_id, is_pulling, env_now(d->env));
    agent_daemon_touch(d);
}

void agent_images_report(void *ctx, const char *container_id, const struct image_report *report)
{
    struct agent_daemon *d = ctx;
    agent_container_image(d->agent, container_id, report, env_now(d->env));
    agent_daemon_touch(d);
}

void agent_images_pulled(void *ctx, int64_t took_ns)
{
    struct agent_daemon *d = ctx;
    timing_add(&d->images->pulls, env_now(d->env).mono, took_ns);
}

void agent_images_put_metrics(struct agent_daemon *d, struct api_metric_sink *sink)
{
    timing_put(&d->images->pulls, "containerizer/mesos/provisioner/docker_store/image_pull_ms",
               env_now(d->env).mono, 3600 * NS_PER_S, sink);
}

// ---- endpoints ----

struct asked {
    struct agent_daemon *daemon;
    struct http_request *request;
};

static void on_listed(void *ctx, const char *text, const struct error *err)
{
    struct asked *asked = ctx;
    struct http_request *r = asked->request;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    if (err != NULL) {
        http_respond_text(r, 500, "%s", err->text);
        return;
    }
    json_begin(&w, &out);
    json_object_open(&w);
    json_key(&w, "images");
    json_array_open(&w);
    for (const char *end; (end = strchr(text, '\n')) != NULL; text = end + 1)
        json_raw(&w, text, (size_t)(end - text));
    json_array_close(&w);
    json_key(&w, "pulls");
    json_array_open(&w);
    containerizer_put_pulls(asked->daemon->containerizer, &w);
    json_array_close(&w);
    json_object_close(&w);
    api_respond_json(r, &out);
}

static void handle_images(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    struct asked *asked = arena_alloc(http_arena(r), sizeof(*asked));
    *asked = (struct asked){d, r};
    if (containerizer_list_images(d->containerizer, on_listed, asked) < 0)
        on_listed(asked, "", NULL); // this agent has no image store
}

static void respond(void *ctx, const char *text, const struct error *err)
{
    (void)text;
    if (err != NULL)
        http_respond_text(ctx, 500, "%s", err->text);
    else
        http_respond_status(ctx, 200);
}

static void handle_pull(void *ctx, struct http_request *r)
{
    struct agent_daemon *d = ctx;
    const char *name = http_query(r, "name");
    if (!api_require_no_typo(r, "name"))
        return;
    if (name == NULL || name[0] == '\0' || name[0] == '-')
        http_respond_text(r, 400, "Expecting 'name' in query, the name of an image");
    else if (containerizer_pull_image(d->containerizer, name, respond, r) < 0)
        http_respond_text(r, 501, NO_IMAGES);
}

void agent_v1_prune_images(struct api_v1_request *q)
{
    const Mesos__V1__Agent__Call__PruneImages *body = (const void *)q->body;
    if (prune(q->ctx, body != NULL ? body->excluded_images : NULL,
              body != NULL ? body->n_excluded_images : 0, respond, q->http) < 0)
        api_v1_respond_ok(q); // this agent has no image store
}

void agent_images_add_routes(struct agent_daemon *daemon)
{
    static const struct api_route routes[] = {
        {"/images", ACTION_GET_ENDPOINT_WITH_PATH, "GET", handle_images,
         "The images in this agent's store, and those that are being pulled."},
        {"/images/pull", ACTION_PRUNE_IMAGES, "POST", handle_pull,
         "Pulls an image, or what is new of it: ?name=."},
        {0},
    };
    api_router_add(daemon->router, routes, daemon);
}

// ---- life ----

void agent_images_new(struct agent_daemon *d)
{
    struct agent_images *images = mem_zalloc(sizeof(*images));
    images->daemon = d;
    images->arena = arena_new(0, 0);
    images->timer.run = on_due;
    d->images = images;
}

void agent_images_start(struct agent_daemon *d)
{
    struct agent_images *images = d->images;
    const char *text = d->flags->image_gc_config;
    // The text was checked when the flags were parsed.
    if (text != NULL && containerizer_runs_images(d->containerizer) &&
        read_config(text, images->arena, &images->config, NULL) == 0)
        wait_on(images);
}

void agent_images_free(struct agent_daemon *d)
{
    env_timer_cancel(d->env, &d->images->timer);
    timing_free(&d->images->pulls);
    arena_free(d->images->arena);
    mem_free(TAKE_PTR(d->images));
}
