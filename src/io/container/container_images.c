// SPDX-License-Identifier: Apache-2.0
//
// A container's images, for its root and its volumes. They are pulled one by one before it starts,
// and stay in the store as long as it exists.

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/codes.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/variables.h"
#include "container/container.h"
#include "container/order_write.h"
#include "container/secrets.h"
#include "model/image_report.h"
#include "model/oci_rules.h"
#include "model/secrets.h"
#include "model/volume_path.h"
#include "wire/shape.h"

bool containerizer_runs_images(const struct containerizer *c)
{
    return c->options.has_images;
}

int container_add_image(struct container *container, const struct container_image *image,
                        struct error *err)
{
    const Mesos__V1__Image *wanted = image->wanted;
    const struct feature_finding *finding = features_find(container->owner, FEATURE_IMAGES);
    if (finding->state == FEATURE_MISSING)
        return error_set(err, -ENOTSUP, "This node runs no images. %s", finding->what.text);
    if (!container->owner->options.has_images)
        return error_set(err, -ENOTSUP,
                         "Images are not supported by this agent: --image_providers is not set");
    if (wanted->type != MESOS__V1__IMAGE__TYPE__DOCKER || wanted->docker == NULL)
        return isolation_lacks(err, "Images of other types than DOCKER are");
    if (container->spec->is_session)
        return error_set(err, -EINVAL, "Images are not supported for DEBUG containers");
    if (wanted->docker->name[0] == '-' || wanted->docker->name[0] == '\0')
        return error_set(err, -EINVAL, "'%s' is no name of an image", wanted->docker->name);
    if (wanted->docker->config != NULL && secret_validate(wanted->docker->config, err) < 0)
        return error_wrap(err, -EINVAL, "'docker.config' of the image '%s' is invalid",
                          wanted->docker->name);
    if (container->images == NULL) {
        size_t most = 1 + container->spec->info->n_volumes;
        container->images =
            arena_calloc(container->spec->arena, most, sizeof(container->images[0]));
    }
    container->images[container->image_count++] = *image;
    container->has_mounts = true;
    if (wanted->docker->config == NULL)
        return 0;
    const struct container_secret logins = {.from = wanted->docker->config, .logins_of = wanted};
    return container_add_secret(container, &logins, err);
}

// Returns the image's own registry logins, or else its owner's stored login, or NULL.
static const char *find_logins(const struct container *container, const Mesos__V1__Image *wanted)
{
    for (size_t i = 0; i < container->secret_count; i++) {
        const struct container_secret *secret = &container->secrets[i];
        if (secret->logins_of == wanted)
            return arena_strndup(container->spec->arena, secret->data, secret->size);
    }
    const struct stored_secret *login = container_find_stored_secret(
        container, stored_login_name(container->spec->arena, wanted->docker->name));
    return login != NULL ? login->data : NULL;
}

// Returns the next image that has not been pulled yet, or NULL.
static struct container_image *find_missing(struct container *container)
{
    for (size_t i = 0; i < container->image_count; i++)
        if (container->images[i].image == NULL)
            return &container->images[i];
    return NULL;
}

void container_show_pull(struct container *container, const char *name)
{
    if (text_is_equal(name, container->pulling))
        return;
    if (name != NULL)
        log_info("Container %s waits for the image '%s'", container->id, name);
    container->pulling = arena_strdup(container->spec->arena, name);
}

void container_report_pull(const struct container *container, bool is_pulling)
{
    const struct containerizer *owner = container->owner;
    if (owner->callbacks.on_pulling != NULL)
        owner->callbacks.on_pulling(owner->ctx, container->id, is_pulling);
}

// The pull itself goes on, so a later task may find the image.
static void on_pull_overdue(struct timer *timer, struct instant)
{
    struct container *container = CONTAINER_OF(timer, struct container, pull_timer);
    AUTO_BUF struct buf time = BUF_INIT;
    text_put_duration(&time, container->owner->options.image_pull_timeout_ns);
    container_fail(container, "Failed to pull the image '%s' within %s (--image_pull_timeout)",
                   container->pulling, time.data);
}

static bool is_oci_root(const struct container *container, const struct container_image *one)
{
    return one->target == NULL && container_oci_of(container->spec->info) != NULL;
}

static void report(const struct container *container, const struct image_report *news)
{
    const struct containerizer *owner = container->owner;
    if (owner->callbacks.on_image_report != NULL)
        owner->callbacks.on_image_report(owner->ctx, container->id, news);
}

static void on_progress(struct image_wait *wait, const char *digest, const char *progress)
{
    struct container *container = CONTAINER_OF(wait, struct container, image_wait);
    const struct container_image *one = find_missing(container);
    if (!is_oci_root(container, one))
        return;
    // A name with a digest would push the figures out of a terminal's line.
    const char *name = one->wanted->docker->name, *pin = strstr(progress, "@sha256:");
    size_t size = pin != NULL ? (size_t)(pin - progress) : strlen(progress);
    AUTO_FREE char *text =
        text_starts_with(progress, "Pulling ") || text_starts_with(progress, "Unpacking ")
            ? mem_printf("%.*s%s", (int)size, progress, pin != NULL ? pin + strcspn(pin, "'") : "")
            : mem_printf("Pulling '%.*s': %s", (int)strcspn(name, "@"), name, progress);
    report(container, &(struct image_report){.digest = digest, .progress = text});
}

static const char *list_volumes(const Meseta__ImageRuntime *runtime, struct arena *arena)
{
    AUTO_BUF struct buf lines = BUF_INIT;
    for (size_t i = 0; i < runtime->n_volumes; i++)
        if (lines.size + strlen(runtime->volumes[i]->key) < IMAGE_VOLUMES_SIZE_MAX)
            buf_printf(&lines, "%s\n", runtime->volumes[i]->key);
    return lines.size > 0 ? arena_strdup(arena, lines.data) : NULL;
}

static bool has_mount_for(const Mesos__V1__ContainerInfo *info, const char *path,
                          struct arena *arena)
{
    WIRE_FOREACH (info, volumes, one)
        if (volume_path_is_within(arena, path, one->container_path))
            return true;
    WIRE_FOREACH (info->oci, tmpfs, one)
        if (volume_path_is_within(arena, path, one->path))
            return true;
    return false;
}

// Returns false if that has failed the container. Its framework has been told the image's volumes.
static bool check_volumes(struct container *container, const Meseta__ImageRuntime *runtime)
{
    const struct container_spec *spec = container->spec;
    for (size_t i = 0; spec->info->oci->needs_volumes && i < runtime->n_volumes; i++) {
        const char *path = volume_path_of_image(spec->arena, runtime->volumes[i]->key);
        if (path != NULL && !has_mount_for(spec->info, path, spec->arena)) {
            container_fail(container, "The image's VOLUME %s needs a volume or a tmpfs", path);
            return false;
        }
    }
    return true;
}

// Returns false if that has ended the container. By Mesos' rules, any image is tried.
static bool take_image(struct container *container, struct container_image *one,
                       struct image *image, bool was_pulled)
{
    one->image = image_hold(image);
    if (!is_oci_root(container, one))
        return true;
    if (image->misfit != NULL) {
        container_fail(container, "The image '%s' %s", one->wanted->docker->name, image->misfit);
        return false;
    }
    struct arena *arena = container->spec->arena;
    bool has_check = oci_health_check(image->runtime, arena) != NULL;
    report(container, &(struct image_report){.digest = image->digest,
                                             .progress = was_pulled ? "" : NULL,
                                             .has_health_check = has_check,
                                             .volumes = list_volumes(image->runtime, arena)});
    if (!container->spec->info->oci->only_pulls)
        return check_volumes(container, image->runtime);
    container->end.has_only_pulled = true;
    container_begin_destroy(container);
    return false;
}

// Returns false unless the task allows the node's copy while the registry does not answer.
static bool want_stored_image(struct container *container, const struct error *err)
{
    struct container_image *one = find_missing(container);
    struct arena *arena = container->spec->arena;
    const char *digest = variables_get(container->spec->environment, IMAGE_FALLBACK_VARIABLE);
    if (err->code != -EHOSTDOWN || digest == NULL || one->wanted->cached ||
        !is_oci_root(container, one))
        return false;
    Mesos__V1__Image *stored = arena_dup(arena, one->wanted, sizeof(*stored));
    stored->cached = true;
    stored->docker = arena_dup(arena, stored->docker, sizeof(*stored->docker));
    if (image_is_digest(digest))
        stored->docker->name = arena_printf(arena, "%s@%s", stored->docker->name, digest);
    log_warning(
        "Container %s looks for this node's copy of '%s', since its registry does not answer",
        container->id, stored->docker->name);
    for (size_t i = 0; i < container->secret_count; i++)
        if (container->secrets[i].logins_of == one->wanted)
            container->secrets[i].logins_of = stored;
    one->wanted = stored;
    return true;
}

// Returns the way out if the registry has refused the pull, and otherwise "".
static const char *suggest_login(struct container *container, const struct error *err)
{
    const struct container_spec *spec = container->spec;
    const Mesos__V1__Image__Docker *docker = find_missing(container)->wanted->docker;
    if (err->code != -EACCES || !spec->is_among_strangers || docker->config != NULL)
        return "";
    const char *name = stored_login_name(spec->arena, docker->name);
    return arena_printf(spec->arena, ". For a private image: %s --username=NAME",
                        stored_secret_command(spec->arena, spec->user, name));
}

// Queues the container again instead of starting it: many may have waited for the same image.
static void on_image(struct image_wait *wait, struct image *image, const struct error *err)
{
    struct container *container = CONTAINER_OF(wait, struct container, image_wait);
    CHECK(container->magic == CONTAINER_MAGIC && container->state == CONTAINER_QUEUED);
    if (image == NULL && !want_stored_image(container, err)) {
        AUTO_FREE char *named = mem_printf("image '%s'", container->pulling);
        const char *way_out = suggest_login(container, err);
        if (!container->end.has_reason)
            container->end.cause = err->code == -ENOPKG ? CODE_NO_SUCH_IMAGE : CODE_PULL_FAILED;
        if (strstr(err->text, named) != NULL)
            container_fail(container, "%s%s", err->text, way_out);
        else
            container_fail(container, "Failed to pull the %s: %s%s", named, err->text, way_out);
        return;
    }
    env_timer_cancel(container->owner->env, &container->pull_timer);
    container_show_pull(container, NULL);
    container_report_pull(container, false);
    if (image == NULL || take_image(container, find_missing(container), image, true))
        container_enqueue(container);
}

// The roster cannot tell: it may lack a new member yet, and a removed one's containers run on.
static bool may_be_of_member(const struct container_spec *spec)
{
    return spec->is_among_strangers && spec->user != NULL && strcmp(spec->user, "root") != 0;
}

bool container_has_images(struct container *container)
{
    bool needs_proof = may_be_of_member(container->spec);
    enum image_asker asker = container->spec->lacks_node_access ? IMAGE_FOR_GUEST
                             : needs_proof                      ? IMAGE_FOR_MEMBER
                                                                : IMAGE_FOR_ADMIN;
    struct images *images = container->owner->images;
    struct container_image *one;
    while ((one = find_missing(container)) != NULL) {
        const char *name = one->wanted->docker->name;
        struct image *known =
            one->wanted->cached && !one->was_removed ? images_find(images, name) : NULL;
        const char *logins = find_logins(container, one->wanted);
        if (known != NULL && (!needs_proof || image_is_open_to(known, logins))) {
            if (!take_image(container, one, known, false))
                return false;
            continue;
        }
        container_show_pull(container, name);
        container_report_pull(container, true);
        container->pull_timer.run = on_pull_overdue;
        env_timer_set(container->owner->env, &container->pull_timer,
                      container->owner->options.image_pull_timeout_ns);
        container->image_wait.on_brought = on_image;
        container->image_wait.on_progress = on_progress;
        images_bring(images, name, one->wanted->cached, asker, logins, &container->image_wait);
        return false;
    }
    if (container->image_count > 0 && container->images[0].target == NULL)
        container->image = container->images[0].image;
    return true;
}

// The checks of an image take a fiftieth of the time at most, however many containers start.
static int64_t trust_ns(int64_t took_ns)
{
    return 50 * took_ns < 600 * NS_PER_S ? 50 * took_ns : 600 * NS_PER_S;
}

static void on_mark(struct lookup *lookup, const void *found, const struct error *)
{
    struct container *container = CONTAINER_OF(lookup, struct container, lookup);
    const struct images_sight *sight = found;
    int64_t now = env_now(container->owner->env).mono;
    container->keeps_images = true;
    for (size_t i = 0; i < container->image_count; i++) {
        struct container_image *one = &container->images[i];
        if (one->is_checked)
            one->image->trusted_until = sight->is_damaged ? 0 : now + trust_ns(sight->took_ns);
        if (image_use_is_same(one->image->mark, sight->mark) && !sight->is_damaged)
            continue;
        container->keeps_images = false;
        container->image = NULL;
        one->image = image_release(one->image);
        one->was_removed = true;
    }
    container_enqueue(container);
}

bool container_keeps_images(struct container *container)
{
    struct images *images = container->owner->images;
    struct error err;
    container->lacks_images = container->image_count == 0;
    if (container->lacks_images || container->keeps_images)
        return true;
    AUTO_BUF struct buf layers = BUF_INIT;
    for (size_t i = 0; i < container->image_count; i++) {
        struct container_image *one = &container->images[i];
        if (images_note(images, container->id, i, one->image, &err) < 0) {
            container_fail(container, "%s", err.text);
            return false;
        }
        int64_t now = env_now(container->owner->env).mono;
        one->is_checked = now >= one->image->trusted_until;
        if (one->is_checked)
            buf_printf(&layers, "%s:", one->image->layers);
    }
    container->lookup.on_found = on_mark;
    images_look(images, container->id, layers.size > 0 ? layers.data : "", &container->lookup);
    return false;
}

// ---- operator requests ----

int containerizer_prune_images(struct containerizer *c, const char *const *kept, size_t count,
                               images_answer_fn *on_done, void *ctx)
{
    if (!c->options.has_images)
        return -ENOTSUP;
    images_prune(c->images, kept, count, on_done, ctx);
    return 0;
}

int containerizer_list_images(struct containerizer *c, images_answer_fn *on_done, void *ctx)
{
    if (!c->options.has_images)
        return -ENOTSUP;
    images_list(c->images, on_done, ctx);
    return 0;
}

struct pull_asked {
    struct image_wait wait;
    images_answer_fn *on_done;
    void *ctx;
};

static void on_asked_image(struct image_wait *wait, struct image *image, const struct error *err)
{
    struct pull_asked *asked = CONTAINER_OF(wait, struct pull_asked, wait);
    asked->on_done(asked->ctx, image != NULL ? image->id : "", err);
    mem_free(asked);
}

int containerizer_pull_image(struct containerizer *c, const char *name, images_answer_fn *on_done,
                             void *ctx)
{
    if (!c->options.has_images)
        return -ENOTSUP;
    struct pull_asked *asked = mem_zalloc(sizeof(*asked));
    asked->wait.on_brought = on_asked_image;
    asked->on_done = on_done;
    asked->ctx = ctx;
    list_init(&asked->wait.link);
    images_bring(c->images, name, false, IMAGE_FOR_ADMIN, NULL, &asked->wait);
    return 0;
}

void containerizer_put_pulls(const struct containerizer *c, struct json_writer *w)
{
    if (c->images != NULL)
        images_put_pulls(c->images, w);
}

static void put_pulling(const struct container *container, bool *is_open, struct json_writer *w)
{
    if (container->pulling == NULL)
        return;
    if (!*is_open) {
        json_key(w, "pulling");
        json_array_open(w);
    }
    *is_open = true;
    json_string(w, container->pulling);
}

void containerizer_put_pulling(const struct containerizer *c, const char *container_id,
                               struct json_writer *w)
{
    const struct container *container = map_get(&c->containers, container_id);
    bool is_open = false;
    if (container == NULL)
        return;
    put_pulling(container, &is_open, w);
    LIST_FOREACH (&container->children, struct container, sibling, child)
        put_pulling(child, &is_open, w);
    if (is_open)
        json_array_close(w);
}

// ---- the order, and clean-up ----

// The names are Mesos'. Its other backends, aufs and bind, count as no choice.
static enum order_backend find_backend(const char *name)
{
    return text_is_equal(name, "overlay") ? ORDER_BACKEND_OVERLAY
           : text_is_equal(name, "copy")  ? ORDER_BACKEND_COPY
                                          : ORDER_BACKEND_ANY;
}

void container_put_image(const struct container *container, const struct image *image,
                         struct buf *order)
{
    const struct containerizer_options *options = &container->owner->options;
    AUTO_FREE char *store = mem_printf("%s/layers", options->docker_store_dir);
    order_put_text(order, ORDER_ROOT_STORE, store);
    order_put_text(order, ORDER_ROOT_LAYERS, image->layers);
    order_put_text(order, ORDER_ROOT_IMAGE, image->name);
    // An unprivileged user must not become root through a setuid program in the image.
    if (container->user != NULL && container->user->uid != 0 && !container->is_oci)
        order_put_number(order, ORDER_ROOT_NOSUID, 1);
    order_put_number(order, ORDER_ROOT_BACKEND, find_backend(options->image_backend));
    if (container->owner->xfs != NULL)
        order_put_text(order, ORDER_ROOT_PROJECT, container_root(container)->spec->sandbox);
    if (container->owner->disks != NULL) {
        AUTO_FREE char *place = images_place(container->owner->images, container->id);
        AUTO_FREE char *tally = mem_printf("%s/" ORDER_ROOT_COPIED, place);
        order_put_text(order, ORDER_ROOT_TALLY, tally);
    }
}

void container_release_images(struct container *container)
{
    for (size_t i = 0; i < container->image_count; i++)
        container->images[i].image = image_release(container->images[i].image);
    container->image_count = 0;
    container->image = NULL;
}
