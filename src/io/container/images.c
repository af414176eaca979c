// SPDX-License-Identifier: Apache-2.0

#include "container/images.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/wire.h"

enum {
    REPORT_SIZE_MAX = 16 << 20,
    PULLS_MAX = 32, // at a time; others wait
};

#define PROGRESS_INTERVAL_NS NS_PER_S

struct images {
    struct env *env;
    const struct containerizer_options *options;
    void (*on_pulled)(void *ctx, int64_t took_ns);
    void *ctx;
    char *base;
    struct map known; // name -> struct image
    struct map pulls; // name, and logins of its own -> struct pull
    uint64_t errors;  // places that could not be removed
    size_t running;
    struct list queue;           // pull.queue_link
    struct timer progress_timer; // while some run
    // Who wants to know what is in the store. One process at a time looks, for all who asked
    // before.
    struct list askers;
    struct list next_askers;
    bool is_looking;
    uint64_t look_count; // at the store's mark
};

struct asker {
    struct list link;
    images_answer_fn *on_done;
    void *ctx;
};

// A mesos-image at work. It writes into memory, which is read when it has ended.
struct job {
    struct images *images;
    pid_t pid;
    struct env_child *child;
    int out_fd, err_fd;
    off_t told;     // of err_fd, in the log
    char *progress; // the last line of that, or NULL
};

struct pull {
    struct job job;
    char *name;
    char *key; // in `pulls`
    char *config;
    bool is_cached;
    bool is_running;
    int64_t start; // monotonic
    struct list queue_link;
    struct list waiters; // image_wait.link
};

// Something else that it is asked for.
struct question {
    struct job job;
    char **words; // the command
    images_answer_fn *on_done;
    void *ctx;
};

struct image *image_hold(struct image *image)
{
    image->holders++;
    return image;
}

struct image *image_release(struct image *image)
{
    if (image != NULL && --image->holders == 0)
        arena_free(image->arena); // it lies in there itself
    return NULL;
}

// What is missing of it is made by each container.
static void make_base(const char *base, const char *sandbox_directory)
{
    static const char *const directories[] = {"proc", "sys", "dev", "etc"};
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

static void on_progress_due(struct timer *timer, struct instant now);
static void tell(struct pull *pull, struct image *image, const struct error *err);
static void take_askers(struct images *images);

struct images *images_new(struct env *env, const struct containerizer_options *options,
                          void (*on_image_pulled)(void *ctx, int64_t took_ns), void *ctx)
{
    struct images *images = mem_zalloc(sizeof(*images));
    images->env = env;
    images->options = options;
    images->on_pulled = on_image_pulled;
    images->ctx = ctx;
    images->progress_timer.run = on_progress_due;
    list_init(&images->queue);
    list_init(&images->askers);
    list_init(&images->next_askers);
    // Where it cannot be made, the containers that need it will say so.
    AUTO_FREE char *places = mem_printf("%s/provisioner", options->work_dir);
    // Copies of images may have programs that other users must not reach.
    (void)path_make_private_directory(places, NULL);
    images->base = mem_printf("%s/image_base", options->work_dir);
    make_base(images->base, options->sandbox_directory);
    return images;
}

const char *images_base(const struct images *images)
{
    return images->base;
}

static void job_free(struct job *job)
{
    fd_close_at(&job->out_fd);
    fd_close_at(&job->err_fd);
    mem_free(job->progress);
}

static void pull_free(struct pull *pull)
{
    job_free(&pull->job);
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
    // What is being pulled may go on: the next agent finds it.
    MAP_FOREACH (&images->pulls, entry) {
        struct pull *pull = entry->value;
        if (pull->is_running)
            env_child_detach(pull->job.child);
        tell(pull, NULL, &(struct error){.text = "The agent ends"});
    }
    MAP_FOREACH (&images->known, entry) {
        image_release(entry->value);
    }
    map_free(&images->pulls);
    map_free(&images->known);
    take_askers(images);
    LIST_FOREACH (&images->askers, struct asker, link, asker) {
        mem_free(asker);
    }
    mem_free(images->base);
    mem_free(images);
    return NULL;
}

struct image *images_find(const struct images *images, const char *name)
{
    return map_get(&images->known, name);
}

int images_note(const struct images *images, const char *container_id, size_t index,
                const struct image *image, struct error *err)
{
    AUTO_FREE char *place = images_place(images, container_id);
    return image_use_note(place, index, image->id, image->name, err);
}

// ---- the store's mark ----

static void *read_mark(const char *store, uint64_t how, struct error *err)
{
    (void)how;
    (void)err;
    struct image_mark *mark = mem_alloc(sizeof(*mark));
    *mark = image_use_read_mark(store);
    return mark;
}

// One at a time, so that a store on a dead disk keeps one thread.
static const struct lookup_kind mark_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = read_mark,
    .free = mem_free,
    .is_one_by_one = true,
    .what = "The store of images",
    .complaint = "does not answer: its file system hangs. Containers with images wait",
};

void images_look(struct images *images, struct lookups *lookups, struct lookup *lookup)
{
    // What others asked for may be the answer from before the note.
    lookup_begin(lookups, &mark_lookup, images->options->docker_store_dir, ++images->look_count,
                 lookup);
}

// ---- what mesos-image says ----

static char *read_report(int fd, off_t from)
{
    struct stat there;
    size_t size = fstat(fd, &there) == 0 && there.st_size > from && there.st_size < REPORT_SIZE_MAX
                      ? (size_t)(there.st_size - from)
                      : 0;
    char *text = mem_alloc(size + 1);
    ssize_t n = pread(fd, text, size, from);
    text[n > 0 ? n : 0] = '\0';
    return text;
}

// Logs the whole lines that are new. With `last` that gets the last one: it says what went wrong.
static void take_lines(struct job *job, struct error *last)
{
    AUTO_FREE char *lines = read_report(job->err_fd, job->told);
    char *end;
    for (char *at = lines; (end = strchr(at, '\n')) != NULL; at = end + 1) {
        *end = '\0';
        job->told += end + 1 - at;
        if (last != NULL && end[1] == '\0') {
            error_set(last, -EIO, "%s", at);
            return;
        }
        log_info("%s", at);
        mem_free(job->progress);
        job->progress = mem_strdup(at);
    }
}

static void on_progress_due(struct timer *timer, struct instant now)
{
    struct images *images = CONTAINER_OF(timer, struct images, progress_timer);
    (void)now;
    MAP_FOREACH (&images->pulls, entry) {
        struct pull *pull = entry->value;
        if (pull->is_running)
            take_lines(&pull->job, NULL);
    }
    if (images->running > 0)
        env_timer_set(images->env, timer, PROGRESS_INTERVAL_NS);
}

void images_put_pulls(const struct images *images, struct json_writer *w)
{
    MAP_FOREACH (&images->pulls, entry) {
        const struct pull *pull = entry->value;
        json_object_open(w);
        JSON_KEY_STRING(w, "name", pull->name);
        JSON_KEY_STRING(w, "progress",
                        !pull->is_running            ? "It waits for other images"
                        : pull->job.progress == NULL ? "Asking its registry"
                                                     : pull->job.progress);
        json_object_close(w);
    }
}

static struct image *read_image(const struct pull *pull, const char *report)
{
    bool ignores_runtime = pull->job.images->options->ignores_image_runtime;
    struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message = NULL;
    if (wire_json_decode(&meseta__brought_image__descriptor, arena, report, strlen(report),
                         &message, NULL) < 0) {
        arena_free(arena);
        return NULL;
    }
    const Meseta__BroughtImage *brought = (const void *)message;
    AUTO_BUF struct buf layers = BUF_INIT;
    // Of one that comes several times, as empty ones do, the topmost says it all; and overlayfs
    // takes none twice.
    for (size_t i = brought->n_layers; i > 0; i--)
        if (layers.data == NULL || strstr(layers.data, brought->layers[i - 1]) == NULL)
            buf_printf(&layers, "%s%s", layers.size > 0 ? ":" : "", brought->layers[i - 1]);
    struct image *image = arena_zalloc(arena, sizeof(*image));
    image->holders = 1;
    image->arena = arena;
    image->name = arena_strdup(arena, pull->name);
    image->id = brought->id != NULL ? brought->id : "";
    image->mark = (struct image_mark){brought->mark_file, brought->mark_time};
    image->layers = arena_strdup(arena, layers.data != NULL ? layers.data : "");
    image->runtime = brought->runtime != NULL && !ignores_runtime
                         ? brought->runtime
                         : WIRE_NEW(arena, Meseta__ImageRuntime, meseta__image_runtime);
    return image;
}

// Whether it did what it was to do.
static bool take_end(struct job *job, int status, struct error *err)
{
    bool is_done = WIFEXITED(status) && WEXITSTATUS(status) == 0;
    if (!is_done && WIFEXITED(status) && job->progress != NULL)
        error_set(err, -EIO, "%s", job->progress); // unless there is more
    take_lines(job, is_done ? NULL : err);
    return is_done;
}

static void start_next(struct images *images);

static void tell(struct pull *pull, struct image *image, const struct error *err)
{
    map_remove(&pull->job.images->pulls, pull->key);
    while (!list_is_empty(&pull->waiters)) {
        struct image_wait *wait = LIST_ENTRY(pull->waiters.next, struct image_wait, link);
        list_remove(&wait->link);
        wait->on_brought(wait, image, image == NULL ? err : NULL);
    }
    pull_free(pull);
}

static void on_pulled(void *ctx, pid_t pid, int status)
{
    struct pull *pull = ctx;
    struct images *images = pull->job.images;
    (void)pid;
    struct error err = {0};
    AUTO_FREE char *report = read_report(pull->job.out_fd, 0);
    error_set(&err, -EIO, "Failed to pull the image '%s': mesos-image has ended", pull->name);
    struct image *image = take_end(&pull->job, status, &err) ? read_image(pull, report) : NULL;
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

// ---- starting it ----

// Others can read a command line: secrets go by memory files.
static int open_text(const char *text, int *ret_fd, struct error *err)
{
    AUTO_CLOSE int fd = memfd_create("docker-config", MFD_CLOEXEC);
    if (fd < 0 || write(fd, text, strlen(text)) != (ssize_t)strlen(text))
        return error_errno(err, -errno, "Failed to write a memory file");
    *ret_fd = TAKE_FD(fd);
    return 0;
}

// Descriptors from 3 on.
enum { CONFIG_FD, OWN_CONFIG_FD, CONFIG_FD_COUNT };

static int start(struct job *job, char *const *arguments, const int configs[CONFIG_FD_COUNT],
                 void (*on_exit)(void *ctx, pid_t pid, int status), void *ctx, struct error *err)
{
    job->out_fd = memfd_create("image", MFD_CLOEXEC);
    job->err_fd = memfd_create("image-log", MFD_CLOEXEC);
    if (job->out_fd < 0 || job->err_fd < 0)
        return error_errno(err, -errno, "Failed to create a memory file");
    AUTO_FREE char *file = mem_printf("%s/mesos-image", job->images->options->launcher_dir);
    const int fds[] = {-1, job->out_fd, job->err_fd, configs[CONFIG_FD], configs[OWN_CONFIG_FD]};
    const struct env_spawn spawn = {
        .file = file,
        .arguments = arguments,
        .fds = fds,
        .fd_count = ARRAY_COUNT(fds),
        .new_session = true,
    };
    return env_spawn(job->images->env, &spawn, on_exit, ctx, &job->pid, &job->child, err);
}

static int start_pull(struct pull *pull, struct error *err)
{
    const struct containerizer_options *o = pull->job.images->options;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_CLOSE int config_fd = -1;
    AUTO_CLOSE int own_config_fd = -1;
    // The agent's own may be a file, which is read for each pull.
    const char *config = o->docker_config;
    const char *file =
        config != NULL && text_starts_with(config, "file://") ? config + strlen("file://") : config;
    bool is_file = file != NULL && file[0] == '/';
    int r = config != NULL && !is_file ? open_text(config, &config_fd, err) : 0;
    if (r == 0 && pull->config != NULL)
        r = open_text(pull->config, &own_config_fd, err);
    if (r < 0)
        return r;
    char *arguments[8 + CONFIG_FD_COUNT + 1] = {
        arena_strdup(arena, "mesos-image"),
        arena_strdup(arena, "pull"),
        arena_strdup(arena, pull->is_cached ? "--cached" : "--no-cached"),
        arena_strdup(arena, "--show"),
        arena_printf(arena, "--docker_store_dir=%s", o->docker_store_dir),
        arena_printf(arena, "--docker_registry=%s", o->docker_registry),
        arena_printf(arena, "--places=%s/provisioner", o->work_dir),
        pull->name,
    };
    size_t count = 8;
    if (config != NULL)
        arguments[count++] =
            arena_printf(arena, "--docker_config=file://%s", is_file ? file : "/dev/fd/3");
    if (own_config_fd >= 0)
        arguments[count++] = arena_strdup(arena, "--image_config=file:///dev/fd/4");
    const int configs[] = {config_fd, own_config_fd};
    pull->start = env_now(pull->job.images->env).mono;
    return start(&pull->job, arguments, configs, on_pulled, pull, err);
}

static void start_next(struct images *images)
{
    while (images->running < PULLS_MAX && !list_is_empty(&images->queue)) {
        struct pull *pull = LIST_ENTRY(images->queue.next, struct pull, queue_link);
        struct error err = {0};
        list_remove(&pull->queue_link);
        pull->is_running = start_pull(pull, &err) == 0;
        if (!pull->is_running) {
            tell(pull, NULL, &err);
            continue;
        }
        log_info("Bringing the image '%s'", pull->name);
        if (images->running++ == 0)
            env_timer_set(images->env, &images->progress_timer, PROGRESS_INTERVAL_NS);
    }
}

void images_bring(struct images *images, const char *name, bool is_cached, const char *config,
                  struct image_wait *wait)
{
    // Whose login is refused must not fail others.
    AUTO_FREE char *key = mem_printf("%s\n%d%s", name, is_cached, config != NULL ? config : "");
    struct pull *pull = map_get(&images->pulls, key);
    if (pull == NULL) {
        pull = mem_zalloc(sizeof(*pull));
        pull->job = (struct job){.images = images, .out_fd = -1, .err_fd = -1};
        pull->name = mem_strdup(name);
        pull->key = TAKE_PTR(key);
        pull->config = mem_strdup(config);
        pull->is_cached = is_cached;
        list_init(&pull->waiters);
        list_init(&pull->queue_link);
        map_put(&images->pulls, pull->key, pull);
        list_append(&images->queue, &pull->queue_link);
    }
    list_append(&pull->waiters, &wait->link);
    start_next(images);
}

void image_wait_cancel(struct image_wait *wait)
{
    list_remove(&wait->link);
}

// ---- removal and lists ----

static void question_free(struct question *q)
{
    for (size_t i = 0; q->words[i] != NULL; i++)
        mem_free(q->words[i]);
    mem_free(q->words);
    job_free(&q->job);
    mem_free(q);
}

static void on_answered(void *ctx, pid_t pid, int status)
{
    struct question *q = ctx;
    struct error err = {0};
    AUTO_FREE char *report = read_report(q->job.out_fd, 0);
    (void)pid;
    error_set(&err, -EIO, "mesos-image has ended");
    bool is_done = take_end(&q->job, status, &err);
    q->on_done(q->ctx, report, is_done ? NULL : &err);
    question_free(q);
}

static void ask(struct images *images, const char *command, const char *const *names, size_t count,
                images_answer_fn *on_done, void *ctx)
{
    static const int no_configs[CONFIG_FD_COUNT] = {-1, -1};
    struct question *q = mem_zalloc(sizeof(*q));
    struct error err = {0};
    size_t word_count = 0;
    q->job = (struct job){.images = images, .out_fd = -1, .err_fd = -1};
    q->on_done = on_done;
    q->ctx = ctx;
    q->words = mem_calloc(count + 5, sizeof(*q->words));
    q->words[word_count++] = mem_strdup("mesos-image");
    q->words[word_count++] = mem_strdup(command);
    q->words[word_count++] = mem_strdup("--show");
    q->words[word_count++] = mem_printf("--docker_store_dir=%s", images->options->docker_store_dir);
    for (size_t i = 0; i < count; i++)
        if (names[i][0] != '-') // no image is called so, but a flag
            q->words[word_count++] = mem_strdup(names[i]);
    if (start(&q->job, q->words, no_configs, on_answered, q, &err) < 0) {
        on_done(ctx, "", &err);
        question_free(q);
    }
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
    char *gone; // where it is moved to first: a new container may have the same id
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
    work->run = leave;
    work->done = on_left;
    env_work_start(leaving->images->env, ENV_POOL_REMOVALS, work);
}

char *images_place(const struct images *images, const char *container_id)
{
    return mem_printf("%s/provisioner/%s", images->options->work_dir, container_id);
}

// On the thread that makes sandboxes: so it is done before a new container of the same id notes its
// images there.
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
    struct map found = MAP_INIT; // what is moved away stays in the directory for a while
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            !map_has(containers, entry->d_name))
            map_put(&found, entry->d_name, NULL);
    closedir(dir);
    MAP_FOREACH (&found, place) {
        images_leave(images, place->key);
    }
    map_free(&found);
}

uint64_t images_errors(const struct images *images)
{
    return images->errors;
}
