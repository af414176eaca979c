// SPDX-License-Identifier: Apache-2.0

#include "container/image/pull.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/fetch_steps.h"
#include "container/image/archive.h"
#include "container/image/digest.h"
#include "container/image/layer.h"
#include "container/image/manifest.h"
#include "container/image/platform.h"
#include "container/image/stack.h"
#include "container/image/transfer.h"
#include "wire/wire.h"

#define LAYER_SIZE_MAX (UINT64_C(1) << 40)

// ---- blobs ----

static int stage_file(const struct image_store *store, struct arena *arena, const char **ret_path,
                      int *ret_fd, struct error *err)
{
    const char *path = image_store_stage(store, arena);
    int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to create '%s'", path);
    *ret_path = path;
    *ret_fd = fd;
    return 0;
}

static int pull_config(const struct image_store *store, struct registry *registry,
                       const char *digest, struct arena *arena, struct error *err)
{
    const char *place = image_store_config(store, digest, arena);
    const char *staged = NULL;
    AUTO_CLOSE int fd = -1;
    int r = image_store_claim(store, digest, err);
    if (r < 0 || access(place, F_OK) == 0)
        return r;
    r = stage_file(store, arena, &staged, &fd, err);
    if (r == 0)
        r = registry_get_blob(registry, digest, IMAGE_CONFIG_SIZE_MAX, fd, NULL, err);
    return r < 0 ? r : image_store_put(staged, place, err);
}

// Others may start with this digest at once, so an image that cannot run here does not tell it.
static void tell_digest(const struct image_store *store, const struct image_pull *pull,
                        const char *config, const char *digest, struct arena *arena)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    ProtobufCMessage *message = NULL;
    if (file_read(image_store_config(store, config, arena), IMAGE_CONFIG_SIZE_MAX, &text, &size,
                  NULL) == 0 &&
        wire_json_decode(&meseta__image_config__descriptor, arena, text, size, &message, NULL) ==
            0 &&
        platform_find_misfit((const void *)message, arena) == NULL)
        pull->say(PULL_DIGEST_LINE "%s", digest);
}

// ---- progress ----

struct progress {
    struct transfer_watcher watcher;
    const struct image_pull *pull;
    size_t layer, layer_count;
    double done, total; // bytes: of the earlier layers, and of all
    double told;        // bytes, in the last line
    time_t told_at;     // monotonic seconds
};

static void tell_progress(struct progress *p, double bytes)
{
    p->pull->say("Pulling layer %zu of %zu of '%s': %.1f of %.1f MB", p->layer, p->layer_count,
                 p->pull->name, bytes / 1e6, p->total / 1e6);
    p->told = bytes;
}

// The agent logs each line. So there is at most one for each second, and for each half percent.
static void on_size(struct transfer_watcher *watcher, uint64_t size)
{
    struct progress *p = CONTAINER_OF(watcher, struct progress, watcher);
    struct timespec now;
    double bytes = p->done + (double)size;
    clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    if (now.tv_sec == p->told_at || bytes - p->told <= p->total / 200 || bytes > p->total)
        return;
    p->told_at = now.tv_sec;
    tell_progress(p, bytes);
}

// ---- layers ----

static bool has_layer(const struct image_store *store, const struct image_pull *pull,
                      const char *digest)
{
    bool was_damaged;
    bool is_there = image_store_has_layer(store, digest, &was_damaged);
    if (was_damaged)
        pull->say("The layer %s of '%s' has lost files in the store '%s', and is pulled again",
                  digest, pull->name, store->path);
    return is_there;
}

// A layer that is being unpacked, while the next one arrives.
struct unpacking {
    const char *staged; // NULL: none
    const char *place;
    const char *digest;
    pid_t pid;
    int reply_fd;
};

static int finish(struct unpacking *u, struct error *err)
{
    if (u->staged == NULL)
        return 0;
    int r = layer_wait(u->pid, u->reply_fd, err);
    if (r < 0)
        error_wrap(err, r, "Failed to unpack the layer %s", u->digest);
    else
        r = image_store_put(u->staged, u->place, err);
    u->staged = NULL;
    return r;
}

// Takes ownership of `fd`.
static int unpack(const struct image_store *store, int fd, const char *digest, struct arena *arena,
                  struct unpacking *u, struct error *err)
{
    AUTO_CLOSE int own_fd = fd;
    const char *staged = image_store_stage(store, arena);
    if (mkdir(staged, 0755) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", staged);
    if (lseek(own_fd, 0, SEEK_SET) < 0)
        return error_errno(err, -errno, "Failed to read the layer");
    int r = layer_begin(TAKE_FD(own_fd), staged, &u->pid, &u->reply_fd, err);
    if (r == 0) {
        u->staged = staged;
        u->place = image_store_layer(store, digest, arena);
        u->digest = digest;
    }
    return r;
}

static int pull_layer(const struct image_store *store, struct registry *registry,
                      const char *digest, struct progress *progress, struct arena *arena,
                      struct unpacking *u, struct error *err)
{
    const char *packed = NULL;
    AUTO_CLOSE int fd = -1;
    int r = stage_file(store, arena, &packed, &fd, err);
    if (r < 0)
        return r;
    unlink(packed); // the open descriptor keeps it until it is unpacked
    r = registry_get_blob(registry, digest, LAYER_SIZE_MAX, fd, &progress->watcher, err);
    if (r == 0)
        r = finish(u, err);
    return r < 0 ? r : unpack(store, TAKE_FD(fd), digest, arena, u, err);
}

static int pull_layers(const struct image_store *store, const struct image_pull *pull,
                       struct registry *registry, const Meseta__ImageManifest *manifest,
                       struct map *fetched, struct arena *arena, struct error *err)
{
    struct unpacking unpacking = {.staged = NULL};
    struct progress progress = {
        .watcher.on_size = on_size, .pull = pull, .layer_count = manifest->n_layers};
    int r = 0;
    for (size_t i = 0; i < manifest->n_layers; i++)
        progress.total += (double)manifest->layers[i]->size;
    for (size_t i = 0; i < manifest->n_layers && r == 0; i++) {
        progress.layer = i + 1;
        progress.done += i > 0 ? (double)manifest->layers[i - 1]->size : 0;
        const char *digest = manifest->layers[i]->digest;
        r = image_store_claim(store, digest, err);
        if (r < 0 || has_layer(store, pull, digest))
            continue;
        tell_progress(&progress, progress.done);
        r = pull_layer(store, registry, digest, &progress, arena, &unpacking, err);
        map_put(fetched, digest, manifest->layers[i]);
    }
    if (r == 0 && unpacking.staged != NULL)
        pull->say("Unpacking the last layer of '%s'", pull->name);
    struct error later;
    int last = finish(&unpacking, r < 0 ? &later : err);
    return r < 0 ? r : last;
}

// ---- private images ----

static const char *private_mark(const struct image_store *store, struct arena *arena)
{
    return arena_printf(arena, "%s/has-private", store->path);
}

static bool has_part(const Meseta__StoredImage *image, const char *digest)
{
    for (size_t i = 0; i < image->n_layers; i++)
        if (strcmp(image->layers[i], digest) == 0)
            return true;
    return strcmp(image->config, digest) == 0;
}

// A pull skips the parts that the store has, and any user can read their digests in /proc. So the
// registry must deliver those too, unless they are known under this very name.
static int prove_parts(const struct image_store *store, const struct image_pull *pull,
                       struct registry *registry, const Meseta__ImageManifest *manifest,
                       const struct map *fetched, struct arena *arena, struct error *err)
{
    Meseta__StoredImage *known = NULL;
    if (!pull->is_for_member || access(private_mark(store, arena), F_OK) < 0)
        return 0;
    (void)image_store_read(store, pull->name, arena, &known, NULL);
    for (size_t i = 0; i <= manifest->n_layers; i++) {
        const char *digest = (i > 0 ? manifest->layers[i - 1] : manifest->config)->digest;
        if (map_has(fetched, digest) || (known != NULL && has_part(known, digest)))
            continue;
        const char *path = NULL;
        AUTO_CLOSE int fd = -1;
        int r = stage_file(store, arena, &path, &fd, err);
        if (r < 0)
            return r;
        unlink(path);
        r = registry_get_blob(registry, digest, LAYER_SIZE_MAX, fd, NULL, err);
        if (r < 0)
            return r;
    }
    return 0;
}

// ---- an image ----

// `layers` has room for one more.
static int write_record(const struct image_store *store, const char *name, bool is_private,
                        const char *digest, const char *config, const char **layers,
                        size_t layer_count, int64_t size, struct arena *arena, struct error *err)
{
    int r = stack_complete(store, layers, &layer_count, arena, err);
    if (r < 0)
        return r;
    Meseta__StoredImage image = MESETA__STORED_IMAGE__INIT;
    image.name = (char *)(uintptr_t)name;
    image.digest = (char *)(uintptr_t)digest;
    image.config = (char *)(uintptr_t)config;
    image.has_is_private = image.is_private = is_private;
    image.has_size = true;
    image.size = size;
    image.n_layers = layer_count;
    image.layers = (char **)(uintptr_t)layers;
    return image_store_write(store, &image, err);
}

static int write_pulled(const struct image_store *store, const char *name, bool is_private,
                        const char *digest, const Meseta__ImageManifest *manifest,
                        struct arena *arena, struct error *err)
{
    const char **layers = arena_calloc(arena, manifest->n_layers + 1, sizeof(*layers));
    int64_t size = 0;
    for (size_t i = 0; i < manifest->n_layers; i++) {
        layers[i] = manifest->layers[i]->digest;
        size += manifest->layers[i]->size;
    }
    return write_record(store, name, is_private, digest, manifest->config->digest, layers,
                        manifest->n_layers, size, arena, err);
}

enum { IS_STORED = 1 };

// Returns IS_STORED if the store's image of that name needs no pull.
static int check_stored(const struct image_store *store, const struct image_pull *pull,
                        struct registry *registry, const char *version, struct arena *arena,
                        struct error *err)
{
    Meseta__StoredImage *stored;
    const char *digest;
    if (image_store_read(store, pull->name, arena, &stored, NULL) != 0 ||
        stored->is_private != registry_has_own_login(registry))
        return 0;
    int r = registry_find_digest(registry, version, pull->takes_stored, &digest, err);
    if (r == -EIO && pull->takes_stored) {
        pull->say("%s. Using the image that this node has", err->text);
        return IS_STORED;
    }
    if (r != 0 || !text_is_equal(digest, stored->digest))
        return r < 0 ? r : 0;
    tell_digest(store, pull, stored->config, digest, arena);
    return IS_STORED;
}

static int pull_from_registry(const struct image_store *store, const struct image_pull *pull,
                              struct arena *arena, struct error *err)
{
    struct image_reference reference;
    struct registry *registry = NULL;
    Meseta__ImageManifest *manifest = NULL;
    const char *digest = NULL;
    struct map fetched = MAP_INIT; // the layers that the registry has delivered, by digest
    int r = image_reference_parse(pull->name, pull->registry, arena, &reference, err);
    if (r == 0)
        r = registry_open(&reference, pull, &registry, err);
    if (r == 0)
        r = check_stored(store, pull, registry, reference.version, arena, err);
    if (r == 0)
        r = manifest_find(registry, reference.version, arena, &manifest, &digest, err);
    if (r == -EIO && err != NULL)
        r = err->code = -EHOSTDOWN;
    bool is_private = r == 0 && registry_has_own_login(registry);
    if (is_private)
        r = file_replace(private_mark(store, arena), "", 0, 0600, err);
    if (r == 0)
        r = pull_config(store, registry, manifest->config->digest, arena, err);
    if (r == 0)
        tell_digest(store, pull, manifest->config->digest, digest, arena);
    if (r == 0)
        r = pull_layers(store, pull, registry, manifest, &fetched, arena, err);
    if (r == 0)
        r = prove_parts(store, pull, registry, manifest, &fetched, arena, err);
    if (r == 0)
        r = write_pulled(store, pull->name, is_private, digest, manifest, arena, err);
    map_free(&fetched);
    registry_close(registry);
    return r;
}

int image_resolve(const struct image_pull *pull, struct arena *arena, const char **ret_digest,
                  struct error *err)
{
    struct image_reference reference;
    struct registry *registry = NULL;
    Meseta__ImageManifest *manifest = NULL;
    if (!image_names_registry(pull->name))
        return error_set(err, -EINVAL,
                         "'%s' names no registry, as docker.io/python:3.13 does, and only the "
                         "nodes know their default",
                         pull->name);
    int r = image_reference_parse(pull->name, pull->registry, arena, &reference, err);
    if (r == 0)
        r = registry_open(&reference, pull, &registry, err);
    const char *digest = NULL;
    if (r == 0)
        r = registry_find_digest(registry, reference.version, false, &digest, err);
    if (r > 0)
        r = manifest_find(registry, reference.version, arena, &manifest, &digest, err);
    if (r == 0)
        *ret_digest = arena_strdup(arena, digest);
    registry_close(registry);
    return r;
}

// ---- from an archive ----

// Opens a file of the unpacked archive and computes its digest. Links may not lead outside.
static int open_part(const char *path, struct arena *arena, int *ret_fd, const char **ret_digest,
                     struct error *err)
{
    struct open_how how = {
        .flags = O_RDONLY | O_NONBLOCK | O_CLOEXEC, // it could be a FIFO
        .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS,
    };
    AUTO_CLOSE int fd = (int)syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof(how));
    char digest[DIGEST_SIZE];
    struct stat there;
    if (fd < 0 || fstat(fd, &there) < 0)
        return error_errno(err, -errno, "Failed to open '%s'", path);
    if (!S_ISREG(there.st_mode))
        return error_set(err, -EINVAL, "'%s' in it is no file", path);
    int r = digest_of_file(fd, digest, err);
    if (r == 0) {
        *ret_digest = arena_strdup(arena, digest);
        *ret_fd = TAKE_FD(fd);
    }
    return r;
}

static int take_layer(const struct image_store *store, const struct image_pull *pull,
                      const char *path, struct arena *arena, const char **ret_digest, int64_t *size,
                      struct error *err)
{
    struct unpacking unpacking = {.staged = NULL};
    AUTO_CLOSE int fd = -1;
    struct stat there = {0};
    int r = open_part(path, arena, &fd, ret_digest, err);
    if (r == 0 && fstat(fd, &there) == 0)
        *size += there.st_size;
    if (r == 0)
        r = image_store_claim(store, *ret_digest, err);
    if (r < 0 || has_layer(store, pull, *ret_digest))
        return r;
    r = unpack(store, TAKE_FD(fd), *ret_digest, arena, &unpacking, err);
    return r < 0 ? r : finish(&unpacking, err);
}

static int take_config(const struct image_store *store, const char *path, struct arena *arena,
                       const char **ret_digest, struct error *err)
{
    AUTO_CLOSE int fd = -1;
    AUTO_CLOSE int copy_fd = -1;
    const char *staged = NULL;
    int r = open_part(path, arena, &fd, ret_digest, err);
    if (r == 0)
        r = image_store_claim(store, *ret_digest, err);
    if (r == 0)
        r = stage_file(store, arena, &staged, &copy_fd, err);
    if (r == 0)
        r = fetch_copy(fd, copy_fd, err);
    return r < 0 ? r : image_store_put(staged, image_store_config(store, *ret_digest, arena), err);
}

// `wanted` is the digest that its configuration must have, or NULL.
static int take_parts(const struct image_store *store, const struct image_pull *pull,
                      const struct archive_image *image, const char *wanted, struct arena *arena,
                      struct error *err)
{
    const char **layers = arena_calloc(arena, image->layer_count + 1, sizeof(*layers));
    const char *config = NULL;
    int64_t size = 0;
    int r = image->layer_count > IMAGE_LAYERS_MAX
                ? error_set(err, -EFBIG, "It has more than %d layers", IMAGE_LAYERS_MAX)
                : take_config(store, image->config, arena, &config, err);
    if (r == 0 && wanted != NULL && strcmp(wanted, config) != 0)
        r = error_set(err, -ENOENT,
                      "Its archive has been replaced. A restart of the app takes the new image");
    for (size_t i = 0; i < image->layer_count && r == 0; i++)
        r = take_layer(store, pull, image->layers[i], arena, &layers[i], &size, err);
    return r < 0 ? r
                 : write_record(store, pull->name, false, config, config, layers,
                                image->layer_count, size, arena, err);
}

static int pull_from_folder(const struct image_store *store, const struct image_pull *pull,
                            struct arena *arena, struct error *err)
{
    const char *staged = image_store_stage(store, arena);
    struct archive_image image;
    if (mkdir(staged, 0700) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", staged);
    // NAME@DIGEST comes from NAME.tar, unless there is an archive with that whole name.
    const char *name = pull->name, *at = strchr(name, '@'), *wanted = NULL;
    if (at != NULL && access(arena_printf(arena, "%s/%s.tar", pull->registry, name), F_OK) < 0) {
        wanted = at + 1;
        name = arena_strndup(arena, name, (size_t)(at - name));
    }
    int r = archive_open(pull->registry, name, staged, arena, &image, err);
    if (r == 0)
        r = take_parts(store, pull, &image, wanted, arena, err);
    path_remove_tree(staged, NULL);
    return r;
}

int image_pull(const struct image_store *store, const struct image_pull *pull, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    int r = pull->registry[0] == '/' ? pull_from_folder(store, pull, arena, err)
                                     : pull_from_registry(store, pull, arena, err);
    return r < 0 ? error_wrap(err, r, "Failed to pull the image '%s'", pull->name) : 0;
}
