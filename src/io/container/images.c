// SPDX-License-Identifier: Apache-2.0

#include "container/images.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "container/image/pull.h"
#include "container/image_tally.h"
#include "container/inherited.h"
#include "container/user_stores.h"
#include "env/program.h"
#include "model/contact.h"
#include "model/image_report.h"
#include "wire/wire.h"

enum { PULLS_MAX = 32 }; // concurrent pulls; others are queued

#define PROGRESS_INTERVAL_NS NS_PER_S
#define FORMER_STORES "/tmp/mesos/store" // of Apache Mesos, by default

struct images {
    struct env *env;
    const struct containerizer_options *options;
    struct lookups *lookups;
    void (*on_pulled)(void *ctx, int64_t took_ns);
    void *ctx;
    char *base;
    int former_fd;    // locks FORMER_STORES; or -1
    struct map known; // name -> struct image
    struct map pulls; // name, is_cached and logins -> struct pull
    uint64_t errors;  // places that could not be removed
    size_t running;
    struct list queue;           // pull.queue_link
    struct timer progress_timer; // set while pulls run
    // Callers of images_list. One process runs at a time, for all who asked before it started.
    struct list askers;
    struct list next_askers;
    bool is_looking;
    struct list commands; // asker.link: each list or prune that runs
    uint64_t look_count;  // reads of the store's mark so far
    struct list copyings;
};

// An update of the store's notes that no container waits for.
struct copying {
    struct list link;
    struct lookup lookup;
};

struct asker {
    struct list link;
    images_answer_fn *on_done;
    void *ctx;
    struct program *program; // only in `commands`
};

// The lines that a mesos-image has printed as errors.
struct progress {
    size_t logged;                  // bytes
    char *last;                     // line, or NULL
    char digest[IMAGE_DIGEST_SIZE]; // "" until a line has told it
};

struct pull {
    struct images *images;
    struct program *program; // NULL while it is queued
    struct progress progress;
    bool is_told; // its waiters know `progress`
    char *name;
    char *key; // in `pulls`
    char *config;
    bool is_cached;
    enum image_asker asker;
    int64_t start; // monotonic
    struct list queue_link;
    struct list waiters; // image_wait.link
    struct list late;    // likewise: they came after it had resolved its tag, and get the next pull
};

struct image *image_hold(struct image *image)
{
    image->holders++;
    return image;
}

struct image *image_release(struct image *image)
{
    if (image != NULL && --image->holders == 0)
        arena_free(image->arena); // the struct itself is in the arena
    return NULL;
}

// Errors are ignored: each container makes what is missing here.
static void make_base(const char *base, const char *sandbox_directory)
{
    static const char *const directories[] = {"proc", "sys", "dev", "etc", CONTACT_FOLDER_INSIDE};
    static const char *const files[] = {"etc/hosts", "etc/hostname", "etc/resolv.conf"};
    AUTO_FREE char *sandbox = mem_printf("%s/%s", base, sandbox_directory);
    for (size_t i = 0; i < ARRAY_COUNT(directories); i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", base, directories[i]);
        (void)path_make_directories(path, 0755, NULL);
    }
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", base, files[i]);
        int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
        fd_close_at(&fd);
    }
    (void)path_make_directories(sandbox, 0755, NULL);
}

// Running containers may still have their images there. systemd-tmpfiles spares a locked folder.
static int lock_former_stores(void)
{
    int fd = open(FORMER_STORES, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0)
        (void)flock(fd, LOCK_SH | LOCK_NB);
    return fd;
}

static void on_progress_due(struct timer *timer, struct instant now);
static void tell(struct pull *pull, struct image *image, const struct error *err);
static void take_askers(struct images *images);

struct images *images_new(struct env *env, const struct containerizer_options *options,
                          struct lookups *lookups,
                          void (*on_image_pulled)(void *ctx, int64_t took_ns), void *ctx)
{
    AUTO_FREE char *places = mem_printf("%s/provisioner", options->work_dir);
    if (!options->has_images && access(places, F_OK) < 0)
        return NULL;
    struct images *images = mem_zalloc(sizeof(*images));
    images->env = env;
    images->options = options;
    images->lookups = lookups;
    images->former_fd = lock_former_stores();
    list_init(&images->copyings);
    images->on_pulled = on_image_pulled;
    images->ctx = ctx;
    images->progress_timer.run = on_progress_due;
    list_init(&images->queue);
    list_init(&images->askers);
    list_init(&images->next_askers);
    list_init(&images->commands);
    // If this fails, the containers that need the directory report it.
    // Copies of images may hold setuid programs that other users must not reach.
    (void)path_make_private_directory(places, NULL);
    images->base = mem_printf("%s/image_base", options->work_dir);
    make_base(images->base, options->sandbox_directory);
    struct error err;
    if (options->has_images &&
        user_stores_offer(options->work_dir, options->docker_registry, &err) < 0)
        log_warning("Slurm jobs cannot share pulled images on this node: %s", err.text);
    return images;
}

const char *images_base(const struct images *images)
{
    return images->base;
}

static void pull_free(struct pull *pull)
{
    mem_free(pull->progress.last);
    list_remove(&pull->queue_link);
    mem_free(pull->name);
    mem_free(pull->key);
    if (pull->config != NULL)
        explicit_bzero(pull->config, strlen(pull->config));
    mem_free(pull->config);
    mem_free(pull);
}

struct images *images_free(struct images *images)
{
    if (images == NULL)
        return NULL;
    env_timer_cancel(images->env, &images->progress_timer);
    // Pulls keep running, so the next agent finds their images.
    MAP_FOREACH (&images->pulls, entry) {
        struct pull *pull = entry->value;
        program_detach(pull->program);
        tell(pull, NULL, &(struct error){.text = "The agent ends"});
    }
    MAP_FOREACH (&images->known, entry) {
        image_release(entry->value);
    }
    map_free(&images->pulls);
    map_free(&images->known);
    take_askers(images); // so the answer of the list that runs reaches all, and starts no other
    LIST_FOREACH (&images->commands, struct asker, link, asker) {
        program_detach(asker->program);
        asker->on_done(asker->ctx, "", &(struct error){.text = "The agent ends"});
        mem_free(asker);
    }
    LIST_FOREACH (&images->copyings, struct copying, link, copying) {
        lookup_cancel(&copying->lookup);
        mem_free(copying);
    }
    fd_close_at(&images->former_fd);
    mem_free(images->base);
    mem_free(images);
    return NULL;
}

struct image *images_find(const struct images *images, const char *name)
{
    struct image *image = map_get(&images->known, name);
    const char *at = strchr(name, '@');
    if (image != NULL || at == NULL)
        return image;
    image = map_get_n(&images->known, name, (size_t)(at - name));
    return image != NULL && text_is_equal(image->digest, at + 1) ? image : NULL;
}

static const char *hash_logins(const char *config, char ret_hash[2 * SHA256_DIGEST_LENGTH + 1])
{
    unsigned char bytes[SHA256_DIGEST_LENGTH];
    SHA256((const unsigned char *)config, strlen(config), bytes);
    for (size_t i = 0; i < sizeof(bytes); i++)
        snprintf(ret_hash + 2 * i, 3, "%02x", bytes[i]);
    return ret_hash;
}

bool image_is_open_to(const struct image *image, const char *config)
{
    char hash[2 * SHA256_DIGEST_LENGTH + 1];
    if (!image->is_private)
        return true;
    return config != NULL && text_is_equal(image->proof, hash_logins(config, hash));
}

int images_note(const struct images *images, const char *container_id, size_t index,
                const struct image *image, struct error *err)
{
    AUTO_FREE char *place = images_place(images, container_id);
    return image_use_note(place, index, image->id, image->name, err);
}

// ---- the store's notes and mark ----

enum { DETAIL_PLACES, DETAIL_CONTAINER, DETAIL_OWN_ID, DETAIL_FORMER_ID, DETAIL_LAYERS };

static void check_layers(const char *store, const char *layers, struct images_sight *sight)
{
    uint64_t start = uv_hrtime();
    AUTO_FREE char *copy = mem_strdup(layers);
    for (char *rest = copy, *name;
         !sight->is_damaged && (name = settings_next(&rest, ":")) != NULL;) {
        AUTO_FREE char *layer = mem_printf("%s/layers/%s", store, name);
        sight->is_damaged = !image_tally_is_whole(layer);
    }
    sight->took_ns = (int64_t)(uv_hrtime() - start);
}

static void *read_mark(const char *store, uint64_t how, struct error *err)
{
    (void)how;
    const char *container_id = lookup_detail(store, DETAIL_CONTAINER);
    const char *own_id = lookup_detail(store, DETAIL_OWN_ID);
    const char *former_id = lookup_detail(store, DETAIL_FORMER_ID);
    // Containers start even if the store's disk is full.
    if (*own_id != '\0' &&
        image_use_copy(lookup_detail(store, DETAIL_PLACES), container_id, store, own_id, err) < 0) {
        log_warning("Failed to note in the store '%s' which images are in use: %s", store,
                    err->text);
    }
    if (*container_id == '\0' && *former_id != '\0')
        image_use_drop_agent(store, former_id);
    struct images_sight *sight = mem_zalloc(sizeof(*sight));
    sight->mark = image_use_read_mark(store);
    check_layers(store, lookup_detail(store, DETAIL_LAYERS), sight);
    return sight;
}

// One at a time, so that a store on a dead disk blocks only one thread.
static const struct lookup_kind mark_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = read_mark,
    .free = mem_free,
    .is_one_by_one = true,
    .what = "The store of images",
    .complaint = "does not answer: its file system hangs. Containers with images wait",
};

void images_look(struct images *images, const char *container_id, const char *layers,
                 struct lookup *lookup)
{
    const struct containerizer_options *o = images->options;
    AUTO_FREE char *places = mem_printf("%s/provisioner", o->work_dir);
    const char *const details[] = {places,
                                   container_id,
                                   o->own_id != NULL ? o->own_id : "",
                                   o->former_id != NULL ? o->former_id : "",
                                   layers,
                                   NULL};
    // A new `how` each time: sharing a running lookup could give the mark from before the note.
    lookup_begin_with(images->lookups, &mark_lookup, o->docker_store_dir, details,
                      ++images->look_count, lookup);
}

static void on_copied(struct lookup *lookup, const void *found, const struct error *)
{
    struct copying *copying = CONTAINER_OF(lookup, struct copying, lookup);
    (void)found;
    list_remove(&copying->link);
    mem_free(copying);
}

// Updates the store's notes of one container, or of all for "".
static void copy_notes(struct images *images, const char *container_id)
{
    if (images->options->own_id == NULL)
        return;
    struct copying *copying = mem_zalloc(sizeof(*copying));
    copying->lookup.on_found = on_copied;
    list_init(&copying->lookup.link);
    list_append(&images->copyings, &copying->link);
    images_look(images, container_id, "", &copying->lookup);
}

// ---- mesos-image's output ----

// Logs the complete lines that are new. If `err` is given, the last line goes there instead.
static void take_lines(struct progress *progress, const char *errors, struct error *err)
{
    const char *at = errors + strnlen(errors, progress->logged);
    for (const char *end; (end = strchr(at, '\n')) != NULL; at = end + 1) {
        mem_free(progress->last);
        progress->last = mem_strndup(at, (size_t)(end - at));
        progress->logged = (size_t)(end + 1 - errors);
        const char *digest = text_starts_with(progress->last, PULL_DIGEST_LINE)
                                 ? progress->last + strlen(PULL_DIGEST_LINE)
                                 : NULL;
        if (image_is_digest(digest))
            memcpy(progress->digest, digest, IMAGE_DIGEST_SIZE);
        if (err != NULL && end[1] == '\0')
            error_set(err, -EIO, "%s", progress->last);
        else
            log_info("%s", progress->last);
    }
}

static const char *show_progress(const struct pull *pull)
{
    if (pull->program == NULL)
        return "It waits for other images";
    return pull->progress.last != NULL ? pull->progress.last : "Asking its registry";
}

static void follow(struct pull *pull)
{
    size_t logged = pull->progress.logged;
    if (pull->program != NULL)
        take_lines(&pull->progress, program_errors(pull->program), NULL);
    if (pull->is_told && pull->progress.logged == logged)
        return;
    pull->is_told = true;
    const char *digest = pull->progress.digest[0] != '\0' ? pull->progress.digest : NULL;
    LIST_FOREACH (&pull->waiters, struct image_wait, link, wait)
        if (wait->on_progress != NULL)
            wait->on_progress(wait, digest, show_progress(pull));
    LIST_FOREACH (&pull->late, struct image_wait, link, wait)
        if (wait->on_progress != NULL)
            wait->on_progress(wait, NULL, show_progress(pull));
}

static void on_progress_due(struct timer *timer, struct instant)
{
    struct images *images = CONTAINER_OF(timer, struct images, progress_timer);
    MAP_FOREACH (&images->pulls, entry)
        follow(entry->value);
    if (images->running > 0)
        env_timer_set(images->env, timer, PROGRESS_INTERVAL_NS);
}

void images_put_pulls(const struct images *images, struct json_writer *w)
{
    MAP_FOREACH (&images->pulls, entry) {
        const struct pull *pull = entry->value;
        json_object_open(w);
        JSON_KEY_STRING(w, "name", pull->name);
        JSON_KEY_STRING(w, "progress", show_progress(pull));
        json_object_close(w);
    }
}

static struct image *read_image(const struct pull *pull, const char *report)
{
    bool ignores_runtime = pull->images->options->ignores_image_runtime;
    struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message = NULL;
    if (wire_json_decode(&meseta__brought_image__descriptor, arena, report, strlen(report),
                         &message, NULL) < 0) {
        arena_free(arena);
        return NULL;
    }
    const Meseta__BroughtImage *brought = (const void *)message;
    AUTO_BUF struct buf layers = BUF_INIT;
    // Overlayfs refuses a layer that is listed twice, as empty ones often are. Keep the topmost.
    for (size_t i = brought->n_layers; i > 0; i--)
        if (layers.data == NULL || strstr(layers.data, brought->layers[i - 1]) == NULL)
            buf_printf(&layers, "%s%s", layers.size > 0 ? ":" : "", brought->layers[i - 1]);
    struct image *image = arena_zalloc(arena, sizeof(*image));
    image->holders = 1;
    image->arena = arena;
    image->name = arena_strdup(arena, pull->name);
    image->id = brought->id != NULL ? brought->id : "";
    image->digest = brought->digest;
    image->misfit = brought->misfit;
    image->is_private = brought->is_private;
    char hash[2 * SHA256_DIGEST_LENGTH + 1];
    if (image->is_private && pull->asker != IMAGE_FOR_ADMIN && pull->config != NULL)
        image->proof = arena_strdup(arena, hash_logins(pull->config, hash));
    image->mark = (struct image_mark){brought->mark_file, brought->mark_time};
    image->layers = arena_strdup(arena, layers.data != NULL ? layers.data : "");
    image->runtime = brought->runtime != NULL && !ignores_runtime
                         ? brought->runtime
                         : WIRE_NEW(arena, Meseta__ImageRuntime, meseta__image_runtime);
    return image;
}

// Returns whether mesos-image succeeded. If not, its last line replaces the text in `err`.
static bool take_end(struct progress *progress, const struct program_result *result,
                     struct error *err)
{
    bool is_done = result->end == PROGRAM_SUCCEEDED;
    if (!is_done && WIFEXITED(result->status) && progress->last != NULL)
        error_set(err, -EIO, "%s", progress->last); // unless more lines follow
    take_lines(progress, result->errors, is_done ? NULL : err);
    if (!is_done && WIFEXITED(result->status) && WEXITSTATUS(result->status) == EX_TEMPFAIL)
        err->code = -EHOSTDOWN; // as from image_pull
    if (!is_done && WIFEXITED(result->status) && WEXITSTATUS(result->status) == EX_NOPERM)
        err->code = -EACCES;
    if (!is_done && WIFEXITED(result->status) && WEXITSTATUS(result->status) == EX_NOINPUT)
        err->code = -ENOPKG;
    return is_done;
}

static void start_next(struct images *images);

static void tell(struct pull *pull, struct image *image, const struct error *err)
{
    map_remove(&pull->images->pulls, pull->key);
    while (!list_is_empty(&pull->waiters)) {
        struct image_wait *wait = LIST_ENTRY(pull->waiters.next, struct image_wait, link);
        list_remove(&wait->link);
        wait->on_brought(wait, image, image == NULL ? err : NULL);
    }
    while (!list_is_empty(&pull->late)) {
        struct image_wait *wait = LIST_ENTRY(pull->late.next, struct image_wait, link);
        list_remove(&wait->link);
        images_bring(pull->images, pull->name, false, pull->asker, pull->config, wait);
    }
    pull_free(pull);
}

static void on_pulled(void *ctx, struct program_result *result)
{
    struct pull *pull = ctx;
    struct images *images = pull->images;
    struct error err = {0};
    pull->program = NULL;
    error_set(&err, -EIO, "Failed to pull the image '%s': mesos-image has ended", pull->name);
    struct image *image =
        take_end(&pull->progress, result, &err) ? read_image(pull, result->output) : NULL;
    if (image != NULL) {
        image_release(map_put(&images->known, image->name, image));
        images->on_pulled(images->ctx, env_now(images->env).mono - pull->start);
    } else {
        log_warning("%s", err.text);
    }
    images->running--;
    tell(pull, image, &err);
    start_next(images);
}

// ---- starting pulls ----

static int start_pull(struct pull *pull, struct error *err)
{
    const struct containerizer_options *o = pull->images->options;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_CLOSE int config_fd = -1;
    AUTO_CLOSE int own_config_fd = -1;
    // The agent's --docker_config may be a file, which each pull reads again.
    const char *config = o->docker_config;
    const char *file =
        config != NULL && text_starts_with(config, "file://") ? config + strlen("file://") : config;
    bool is_file = file != NULL && file[0] == '/' && !settings_is_json(file);
    int r = config != NULL && !is_file
                ? program_open_memory(config, strlen(config), &config_fd, err)
                : 0;
    if (r == 0 && pull->config != NULL)
        r = program_open_memory(pull->config, strlen(pull->config), &own_config_fd, err);
    if (r < 0)
        return r;
    const char *arguments[8 + 4 + 1] = {
        "mesos-image",
        "pull",
        pull->is_cached ? "--cached" : "--no-cached",
        "--show",
        arena_printf(arena, "--docker_store_dir=%s", o->docker_store_dir),
        arena_printf(arena, "--docker_registry=%s", o->docker_registry),
        arena_printf(arena, "--places=%s/provisioner", o->work_dir),
        pull->name,
    };
    size_t count = 8;
    if (config != NULL)
        arguments[count++] =
            arena_printf(arena, "--docker_config=file://%s", is_file ? file : "/dev/fd/3");
    if (pull->asker != IMAGE_FOR_ADMIN)
        arguments[count++] = "--for_member";
    if (pull->asker == IMAGE_FOR_GUEST)
        arguments[count++] = "--remote";
    if (own_config_fd >= 0)
        arguments[count++] = "--image_config=file:///dev/fd/4";
    const struct program_order order = {
        .file = arena_printf(arena, "%s/mesos-image", o->launcher_dir),
        .arguments = arguments,
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, PROGRAM_ERRORS, config_fd, own_config_fd),
    };
    pull->start = env_now(pull->images->env).mono;
    return program_start(pull->images->env, &order, on_pulled, pull, &pull->program, err);
}

static void start_next(struct images *images)
{
    while (images->running < PULLS_MAX && !list_is_empty(&images->queue)) {
        struct pull *pull = LIST_ENTRY(images->queue.next, struct pull, queue_link);
        struct error err = {0};
        list_remove(&pull->queue_link);
        if (start_pull(pull, &err) != 0) {
            tell(pull, NULL, &err);
            continue;
        }
        log_info("Bringing the image '%s'", pull->name);
        if (images->running++ == 0)
            env_timer_set(images->env, &images->progress_timer, PROGRESS_INTERVAL_NS);
    }
}

// Finds the pull of NAME for NAME@DIGEST, so that the layers are not downloaded twice.
static struct pull *find_unpinned(const struct images *images, const char *name,
                                  enum image_asker asker, const char *config)
{
    const char *at = strchr(name, '@');
    MAP_FOREACH (&images->pulls, entry) {
        struct pull *pull = entry->value;
        if (at == NULL || strcmp(pull->progress.digest, at + 1) != 0 || pull->asker != asker)
            continue;
        if (strlen(pull->name) == (size_t)(at - name) && text_starts_with(name, pull->name) &&
            strcmp(pull->config != NULL ? pull->config : "", config != NULL ? config : "") == 0)
            return pull;
    }
    return NULL;
}

void images_bring(struct images *images, const char *name, bool is_cached, enum image_asker asker,
                  const char *config, struct image_wait *wait)
{
    // The logins are part of the key, so that one task's bad login does not fail other tasks.
    AUTO_FREE char *key =
        mem_printf("%s\n%d%d%s", name, is_cached, asker, config != NULL ? config : "");
    struct pull *pull = map_get(&images->pulls, key);
    if (pull == NULL)
        pull = find_unpinned(images, name, asker, config);
    if (pull == NULL) {
        pull = mem_zalloc(sizeof(*pull));
        pull->images = images;
        pull->name = mem_strdup(name);
        pull->key = TAKE_PTR(key);
        pull->config = mem_strdup(config);
        pull->is_cached = is_cached;
        pull->asker = asker;
        list_init(&pull->waiters);
        list_init(&pull->late);
        list_init(&pull->queue_link);
        map_put(&images->pulls, pull->key, pull);
        list_append(&images->queue, &pull->queue_link);
    }
    // A push may have come since the pull has asked the registry.
    if (pull->program != NULL)
        take_lines(&pull->progress, program_errors(pull->program), NULL);
    bool is_late = !is_cached && strchr(name, '@') == NULL && pull->progress.digest[0] != '\0';
    list_append(is_late ? &pull->late : &pull->waiters, &wait->link);
    pull->is_told = false;
    start_next(images);
}

void image_wait_cancel(struct image_wait *wait)
{
    list_remove(&wait->link);
}

// ---- removal and lists ----

static void on_answered(void *ctx, struct program_result *result)
{
    AUTO_FREE struct asker *asker = ctx;
    list_remove(&asker->link);
    struct progress progress = {0};
    struct error err = {.code = -EIO, .text = "mesos-image has ended"};
    bool is_done = take_end(&progress, result, &err);
    mem_free(progress.last);
    asker->on_done(asker->ctx, result->output, is_done ? NULL : &err);
}

static void ask(struct images *images, const char *command, const char *const *names, size_t count,
                images_answer_fn *on_done, void *ctx)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char **words = arena_calloc(arena, count + 6, sizeof(*words));
    size_t word_count = 0;
    words[word_count++] = "mesos-image";
    words[word_count++] = command;
    words[word_count++] = "--show";
    words[word_count++] =
        arena_printf(arena, "--docker_store_dir=%s", images->options->docker_store_dir);
    words[word_count++] = arena_printf(arena, "--user_stores=%s", images->options->work_dir);
    for (size_t i = 0; i < count; i++)
        if (names[i][0] != '-') // it would be taken for a flag
            words[word_count++] = names[i];
    const struct program_order order = {
        .file = arena_printf(arena, "%s/mesos-image", images->options->launcher_dir),
        .arguments = words,
    };
    struct asker *asker = mem_dup(&(struct asker){.on_done = on_done, .ctx = ctx}, sizeof(*asker));
    struct error err = {0};
    if (program_start(images->env, &order, on_answered, asker, &asker->program, &err) < 0) {
        mem_free(asker);
        on_done(ctx, "", &err);
        return;
    }
    list_append(&images->commands, &asker->link);
}

void images_prune(struct images *images, const char *const *kept, size_t count,
                  images_answer_fn *on_done, void *ctx)
{
    ask(images, "prune", kept, count, on_done, ctx);
}

static void take_askers(struct images *images)
{
    LIST_FOREACH (&images->next_askers, struct asker, link, asker) {
        list_remove(&asker->link);
        list_append(&images->askers, &asker->link);
    }
}

static void on_listed(void *ctx, const char *text, const struct error *err);

static void look(struct images *images)
{
    take_askers(images);
    images->is_looking = true;
    ask(images, "list", NULL, 0, on_listed, images);
}

static void on_listed(void *ctx, const char *text, const struct error *err)
{
    struct images *images = ctx;
    LIST_FOREACH (&images->askers, struct asker, link, asker) {
        list_remove(&asker->link);
        asker->on_done(asker->ctx, text, err);
        mem_free(asker);
    }
    images->is_looking = false;
    if (!list_is_empty(&images->next_askers))
        look(images);
}

void images_list(struct images *images, images_answer_fn *on_done, void *ctx)
{
    struct asker *asker = mem_zalloc(sizeof(*asker));
    asker->on_done = on_done;
    asker->ctx = ctx;
    list_append(&images->next_askers, &asker->link);
    if (!images->is_looking)
        look(images);
}

// ---- places ----

struct leaving {
    struct env_work work;
    struct images *images;
    char *path;
    char *gone; // it is renamed to this first, as a new container may reuse the id
    bool has_failed;
};

static void move_away(struct env_work *work)
{
    struct leaving *leaving = CONTAINER_OF(work, struct leaving, work);
    if (rename(leaving->path, leaving->gone) == 0)
        return;
    if (errno != ENOENT)
        log_warning("Failed to move '%s' away: %s", leaving->path, strerror(errno));
    mem_free(leaving->gone);
    leaving->gone = NULL;
}

static void leave(struct env_work *work)
{
    struct error err;
    struct leaving *leaving = CONTAINER_OF(work, struct leaving, work);
    leaving->has_failed = path_remove_tree(leaving->gone, &err) < 0;
    if (leaving->has_failed)
        log_warning("Failed to delete '%s': %s", leaving->gone, err.text);
}

static void leaving_free(struct env_work *work)
{
    struct leaving *leaving = CONTAINER_OF(work, struct leaving, work);
    mem_free(leaving->path);
    mem_free(leaving->gone);
    mem_free(leaving);
}

static void on_left(struct env_work *work)
{
    const struct leaving *leaving = CONTAINER_OF(work, struct leaving, work);
    leaving->images->errors += leaving->has_failed;
    leaving_free(work);
}

static void on_moved_away(struct env_work *work)
{
    const struct leaving *leaving = CONTAINER_OF(work, struct leaving, work);
    if (leaving->gone == NULL) {
        leaving_free(work);
        return;
    }
    const char *name = strrchr(leaving->path, '/') + 1;
    if (name[0] != '.')
        copy_notes(leaving->images, name);
    work->run = leave;
    work->done = on_left;
    env_work_start(leaving->images->env, ENV_POOL_REMOVALS, work);
}

char *images_place(const struct images *images, const char *container_id)
{
    return mem_printf("%s/provisioner/%s", images->options->work_dir, container_id);
}

// The rename runs on the thread that makes sandboxes. So it happens before a new container with the
// same id notes its images there.
void images_leave(struct images *images, const char *container_id)
{
    struct leaving *leaving = mem_zalloc(sizeof(*leaving));
    leaving->work =
        (struct env_work){.run = move_away, .done = on_moved_away, .drop = leaving_free};
    leaving->images = images;
    leaving->path = images_place(images, container_id);
    leaving->gone = mem_printf("%s/provisioner/.%016llx", images->options->work_dir,
                               (unsigned long long)env_random_u64());
    env_work_start(images->env, ENV_POOL_SANDBOXES, &leaving->work);
}

void images_sweep(struct images *images, const struct map *containers)
{
    AUTO_FREE char *folder = mem_printf("%s/provisioner", images->options->work_dir);
    DIR *dir = opendir(folder);
    if (dir == NULL)
        return;
    struct map found = MAP_INIT; // list first: renamed places stay here for a while
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            strcmp(entry->d_name, INHERITED_ROOTS) != 0 && !map_has(containers, entry->d_name))
            map_put(&found, entry->d_name, NULL);
    closedir(dir);
    MAP_FOREACH (&found, place) {
        images_leave(images, place->key);
    }
    map_free(&found);
    copy_notes(images, "");
}

uint64_t images_errors(const struct images *images)
{
    return images->errors;
}
