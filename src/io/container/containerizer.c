// SPDX-License-Identifier: Apache-2.0
//
// The containerizer: its options, the list of containers, and the descriptors that it watches.
// Launching is in container_launch.c, destroying in container_destroy.c, the states in container.h.

#include "container/containerizer.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "container/container.h"
#include "container/default_limits.h"
#include "container/delegation.h"
#include "container/docker/engine.h"
#include "container/features/resolver.h"
#include "container/isolators/disk.h"
#include "container/isolators/isolator.h"
#include "container/lease.h"
#include "container/overlay/members.h"
#include "container/parts.h"
#include "container/volume_gids.h"
#include "wire/wire.h"

#define ORPHAN_SEARCH_NS (10 * NS_PER_S)

enum {
    STARTS_PER_TURN = 8,
    EVENTS_PER_TURN = 64,
    ID_SIZE_MAX = 242,     // as in Mesos; the id is a file name
    FREE_TRIES_MAX = 5000, // 1 ms each
};

// ---- watching ----

void container_watch(struct container *container, struct container_watch *watch, int fd,
                     uint32_t events, void (*run)(struct container *container))
{
    CHECK(watch->fd < 0);
    *watch = (struct container_watch){.container = container, .run = run, .fd = fd};
    struct epoll_event event = {.events = events, .data.ptr = watch};
    CHECK(epoll_ctl(container->owner->epoll_fd, EPOLL_CTL_ADD, fd, &event) == 0);
}

void container_unwatch_keep(struct container *container, struct container_watch *watch)
{
    if (watch->fd >= 0) {
        CHECK(epoll_ctl(container->owner->epoll_fd, EPOLL_CTL_DEL, watch->fd, NULL) == 0);
        watch->fd = -1;
    }
}

void container_unwatch(struct container *container, struct container_watch *watch)
{
    int fd = watch->fd;
    container_unwatch_keep(container, watch);
    if (fd >= 0 && watch != &container->oom)
        close(fd); // the cgroup owns the OOM descriptor
}

static void on_epoll(uv_poll_t *poll, int status, int events)
{
    struct containerizer *c = CHECK_CAST(containerizer, CONTAINERIZER_MAGIC, poll->data);
    (void)status;
    (void)events;
    struct epoll_event ready[EVENTS_PER_TURN];
    int count = epoll_wait(c->epoll_fd, ready, EVENTS_PER_TURN, 0);
    for (int i = 0; i < count; i++) {
        struct container_watch *watch = ready[i].data.ptr;
        if (watch->fd >= 0) {
            struct container *container = CHECK_CAST(container, CONTAINER_MAGIC, watch->container);
            env_step(c->env, ENV_STEP_RESULT, container->id);
            watch->run(container);
        }
    }
}

// ---- options ----

int containerizer_find_cgroup(struct containerizer *c, struct error *err)
{
    if (geteuid() == 0 || c->options.delegated_cgroup != NULL)
        return 0;
    AUTO_FREE char *path = NULL;
    int code = delegation_find(&c->options, &path, err);
    if (code < 0)
        return code;
    c->options.delegated_cgroup = arena_strdup(c->arena, path);
    if (path[0] != '\0')
        c->options.cgroups_root =
            arena_printf(c->arena, "%s/%s", path + 1, c->options.cgroups_root);
    return 0;
}

static int make_driver(struct containerizer *c, struct error *err)
{
    const char *launcher = c->options.launcher;
    bool chosen = launcher != NULL;
    uint32_t wanted = isolation_controllers(&c->isolation);
    bool cgroups = wanted != 0;
    if (chosen && strcmp(launcher, "linux") != 0 && strcmp(launcher, "posix") != 0)
        return error_set(err, -EINVAL, "Unknown or unsupported launcher: %s", launcher);
    bool wants_linux = chosen ? strcmp(launcher, "linux") == 0 : geteuid() == 0;
    if (!wants_linux && !cgroups)
        return 0;
    int code = containerizer_find_cgroup(c, err);
    if (code < 0) {
        return error_wrap(err, code, "This agent cannot have the %s",
                          cgroups ? "'cgroups' isolation" : "linux launcher");
    }
    code = cgroup_driver_new(&c->options, wanted, c->isolation.takes_all_cgroups, &c->driver, err);
    if (code < 0 && !chosen && !cgroups) {
        log_warning("Using the posix launcher: %s", err == NULL ? "no cgroups" : err->text);
        return 0;
    }
    return code;
}

struct container *container_new(struct containerizer *c, struct container_spec *spec)
{
    struct container *container = mem_zalloc(sizeof(*container));
    container->magic = CONTAINER_MAGIC;
    container->owner = c;
    container->spec = spec;
    container->id = spec->id;
    container->directory = spec->sandbox;
    container->isolators =
        spec->is_docker && c->docker != NULL ? docker_isolators : c->isolation.isolators;
    if (!c->options.switch_user)
        spec->user = NULL;
    container->out_fd = container->err_fd = container->reply.fd = container->oom.fd =
        container->supervisor.fd = -1;
    list_init(&container->queue_link);
    list_init(&container->lookup.link);
    list_init(&container->image_wait.link);
    list_init(&container->volume_wait);
    list_init(&container->volume_uses);
    list_init(&container->children);
    list_init(&container->sibling);
    map_put(&c->containers, container->id, container);
    return container;
}

void container_enqueue(struct container *container)
{
    struct containerizer *c = container->owner;
    list_append(&c->queue, &container->queue_link);
    if (!timer_is_set(&c->queue_timer))
        env_timer_set(c->env, &c->queue_timer, 0);
}

// Destroys the containers that have a cgroup but are not in the list, and sets the timer for the
// next search. Returns the number of others' cgroups.
static size_t destroy_orphans(struct containerizer *c)
{
    struct map ids = MAP_INIT;
    size_t others = cgroup_driver_list(c->driver, &c->containers, &ids);
    cgroup_driver_share(c->driver);
    MAP_FOREACH (&ids, entry) {
        log_warning(
            "Destroying the orphaned container %s, of which the agent knows only the cgroup",
            entry->key);
        struct container *container = container_new(c, container_spec_new(entry->key));
        container->is_orphan = true;
        container->cgroup = cgroup_adopt(c->driver, entry->key);
        container_begin_destroy(container);
    }
    map_free(&ids);
    env_timer_set(c->env, &c->orphan_timer, ORPHAN_SEARCH_NS);
    return others;
}

static void on_orphan_timer(struct timer *timer, struct instant)
{
    (void)destroy_orphans(CONTAINER_OF(timer, struct containerizer, orphan_timer));
}

void containerizer_sweep(struct containerizer *c)
{
    containerizer_sweep_inherited(c);
    size_t others = c->driver != NULL ? destroy_orphans(c) : 0;
    if (others > 0)
        log_info("%zu cgroups beneath the cgroups root are others', and are left alone", others);
    for (const struct isolator *const *at = c->isolation.isolators; *at != NULL; at++)
        if ((*at)->sweep != NULL)
            (*at)->sweep(c);
    if (c->images != NULL)
        images_sweep(c->images, &c->containers);
    networks_recover(c);
}

static void run_queue(struct timer *timer, struct instant)
{
    struct containerizer *c = CONTAINER_OF(timer, struct containerizer, queue_timer);
    for (int i = 0; i < STARTS_PER_TURN && !list_is_empty(&c->queue); i++) {
        struct container *container = LIST_ENTRY(c->queue.next, struct container, queue_link);
        list_remove(&container->queue_link);
        container_start(container);
    }
    if (!list_is_empty(&c->queue))
        env_timer_set(c->env, &c->queue_timer, 0);
}

static int watch_events(struct containerizer *c, struct error *err)
{
    c->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    if (c->epoll_fd < 0)
        return error_errno(err, -errno, "Failed to create an epoll descriptor");
    c->poll = mem_zalloc(sizeof(*c->poll));
    CHECK(uv_poll_init(env_loop(c->env), c->poll, c->epoll_fd) == 0);
    c->poll->data = c;
    CHECK(uv_poll_start(c->poll, UV_READABLE, on_epoll) == 0);
    return 0;
}

static int read_default_info(struct containerizer *c, struct error *err)
{
    const char *text = c->options.default_container_info;
    ProtobufCMessage *message;
    if (text == NULL)
        return 0;
    int code = wire_json_decode(&mesos__v1__container_info__descriptor, c->arena, text,
                                strlen(text), &message, err);
    if (code < 0)
        return error_wrap(err, code, "Flag 'default_container_info'");
    c->default_info = (const void *)message;
    return 0;
}

const Mesos__V1__ContainerInfo *containerizer_default_info(const struct containerizer *c)
{
    return c->default_info;
}

static int find_resolver(struct containerizer *c, struct error *err)
{
    const char *path = c->options.secret_resolver;
    if (path == NULL || access(path, X_OK) == 0)
        return 0;
    return error_set(err, -ENOENT,
                     "Flag 'secret_resolver': '%s' is not the absolute path of a program", path);
}

// Sets up the optional parts that are no isolators.
static int start_plugins(struct containerizer *c, struct error *err)
{
    static const struct {
        const char *name;
        int (*start)(struct containerizer *c, struct error *err);
        part_need_fn *is_needed;
    } plugins[] = {
        {"container_logger", logger_prepare, parts_need_unless_session},
        {"secret_resolver", find_resolver, NULL},
        {"network/cni", networks_find_configs, NULL},
    };
    int code = 0;
    for (size_t i = 0; code == 0 && i < ARRAY_COUNT(plugins); i++) {
        code = plugins[i].start(c, err);
        code = parts_take_result(c, plugins[i].name, plugins[i].is_needed, code, err);
    }
    return code;
}

static int prepare(struct containerizer *c, struct error *err)
{
    int code = isolation_parse(c->options.isolation, &c->isolation, err);
    if (code < 0)
        return code;
    if ((code = read_default_info(c, err)) < 0 || (code = volume_gids_start(c, err)) < 0)
        return code;
    c->containers_dir = mem_printf("%s/containers", c->options.runtime_dir);
    c->helper_path = mem_printf("%s/mesos-containerizer", c->options.launcher_dir);
    if (access(c->helper_path, X_OK) < 0)
        return error_errno(err, -errno, "Failed to find the helper '%s'", c->helper_path);
    if ((code = networks_new(&c->options, &c->networks, err)) < 0 ||
        (code = start_plugins(c, err)) < 0)
        return code;
    c->networks->overlay = overlay_new(c);
    c->scope = scope_new(c); // first, because systemd may then rearrange cgroups
    default_limits_choose(c);
    if ((code = make_driver(c, err)) < 0 ||
        (code = isolation_check_needs(&c->isolation, c->driver != NULL, err)) < 0 ||
        (code = isolation_check_promises(&c->options, &c->isolation, err)) < 0 ||
        (code = container_lock_files(c, err)) < 0)
        return code;
    features_choose(c);
    code = watch_events(c, err);
    return code < 0 ? code : isolation_start(c, err);
}

static void on_image_pulled(void *ctx, int64_t took_ns)
{
    struct containerizer *c = CHECK_CAST(containerizer, CONTAINERIZER_MAGIC, ctx);
    if (c->callbacks.on_image_pulled != NULL)
        c->callbacks.on_image_pulled(c->ctx, took_ns);
}

int containerizer_new(struct env *env, const struct containerizer_options *options,
                      const struct containerizer_callbacks *callbacks, void *ctx,
                      struct containerizer **ret_containerizer, struct error *err)
{
    struct containerizer *c = mem_zalloc(sizeof(*c));
    c->magic = CONTAINERIZER_MAGIC;
    c->env = env;
    c->callbacks = *callbacks;
    c->ctx = ctx;
    c->options = *options;
    c->arena = arena_new(0, 0);
    c->epoll_fd = c->files_fd = -1;
    c->queue_timer.run = run_queue;
    c->orphan_timer.run = on_orphan_timer;
    list_init(&c->queue);
    c->lookups = lookups_new(env, c->options.launcher_dir, c->options.runtime_dir);
    int code = prepare(c, err);
    if (code < 0) {
        containerizer_free(c);
        return code;
    }
    c->fetcher = fetcher_new(env, &c->options, c->lookups);
    c->images = images_new(env, &c->options, c->lookups, on_image_pulled, c);
    if (options->has_docker && (c->docker = docker_engine_new(c, err)) == NULL) {
        containerizer_free(c);
        return -EIO;
    }
    if (!options->recovers)
        containerizer_sweep(c);
    *ret_containerizer = c;
    return 0;
}

static void on_poll_closed(uv_handle_t *handle)
{
    mem_free(handle);
}

// Returns whether some containers go on without the agent.
static bool destroy_all_now(struct containerizer *c)
{
    // Choose first: a nested container is left only as long as it knows its parent.
    struct map left = MAP_INIT;
    MAP_FOREACH (&c->containers, entry) {
        if (container_is_left(entry->value))
            map_put(&left, entry->key, entry->value);
    }
    MAP_FOREACH (&left, entry) {
        log_info("Container %s goes on", entry->key);
        container_free(map_remove(&c->containers, entry->key));
    }
    bool has_left_some = left.count > 0;
    map_free(&left);
    for (int i = 0; i < FREE_TRIES_MAX && c->containers.count > 0; i++) {
        MAP_FOREACH (&c->containers, entry) {
            struct container *container = entry->value;
            if (container_take_down_now(container)) {
                map_remove(&c->containers, container->id);
                if (container->is_supervised && !container->spec->outlives_agent)
                    containerizer_forget(c, container->id);
                container_free(container);
            }
        }
        if (c->containers.count > 0)
            usleep(1000);
    }
    MAP_FOREACH (&c->containers, entry) {
        struct container *container = entry->value;
        log_error("Container %s could not be destroyed and is left behind", container->id);
        container_free(container);
    }
    return has_left_some;
}

struct containerizer *containerizer_free(struct containerizer *c)
{
    if (c == NULL)
        return NULL;
    containerizer_end_measuring(c);
    docker_engine_hurry(c->docker);
    bool has_left_some = destroy_all_now(c);
    c->features.resolver = resolver_free(c->features.resolver, has_left_some);
    map_free(&c->containers);
    map_free(&c->paused);
    containerizer_forget_ended(c, &c->ended, false);
    for (const struct isolator *const *at = c->isolation.isolators; *at != NULL; at++)
        if ((*at)->stop != NULL)
            (*at)->stop(c);
    env_timer_cancel(c->env, &c->queue_timer);
    env_timer_cancel(c->env, &c->orphan_timer);
    env_timer_cancel(c->env, &c->lease_timer);
    fetcher_free(c->fetcher);
    images_free(c->images);
    docker_engine_free(c->docker);
    networks_free(c->networks);
    if (c->poll != NULL) {
        uv_poll_stop(c->poll);
        uv_close((uv_handle_t *)c->poll, on_poll_closed);
    }
    fd_close_at(&c->epoll_fd);
    fd_close_at(&c->files_fd);
    scope_free(c->scope);
    cgroup_driver_free(c->driver);
    cgroup_driver_free_formers(&c->former_drivers);
    volume_gids_stop(c);
    parts_free(c);
    lookups_free(c->lookups);
    arena_free(c->arena);
    mem_free(c->helper_path);
    mem_free(c->containers_dir);
    c->magic = 0;
    mem_free(c);
    return NULL;
}

// ---- the calls ----

static bool is_id_sound(const char *id)
{
    if (id[0] == '\0' || strlen(id) > ID_SIZE_MAX)
        return false;
    for (const char *at = id; *at != '\0'; at++) {
        // A dot separates the names of nested containers.
        if (*at == '/' || *at == '.' || (unsigned char)*at <= ' ' || *at == 0x7f)
            return false;
    }
    return true;
}

bool containerizer_isolates(const struct containerizer *c, const char *isolator)
{
    return isolation_names(&c->isolation, isolator);
}

static int check(const struct containerizer *c, const struct container_spec *spec,
                 struct error *err)
{
    const char *id = spec->id;
    if (strchr(id, '.') != NULL ? !container_is_nested_id(id) : !is_id_sound(id))
        return error_set(err, -EINVAL, "Invalid container id '%s'", id);
    if (containerizer_is_inherited_name(c, id))
        return error_set(err, -EINVAL, "Apache Mesos has left files under the name '%s'", id);
    if (map_has(&c->containers, id))
        return error_set(err, -EEXIST, "Container %s already exists", id);
    return spec->command->value != NULL || container_image_of(spec->info) != NULL
               ? 0
               : error_set(err, -EINVAL, "The command of container %s has no value", id);
}

int containerizer_launch(struct containerizer *c, struct container_spec *spec, struct error *err)
{
    int code = check(c, spec, err);
    if (code < 0) {
        container_spec_free(spec);
        return code;
    }
    if (spec->info == NULL && c->default_info != NULL && strchr(spec->id, '.') == NULL)
        spec->info = WIRE_COPY(spec->arena, Mesos__V1__ContainerInfo, c->default_info);
    struct container *container = container_new(c, spec);
    container->has_tty = spec->info != NULL && spec->info->tty_info != NULL;
    code = isolation_check(container, err);
    if (code == 0 && container_is_nested(container))
        code = container_nest(container, err);
    if (code < 0) {
        map_remove(&c->containers, spec->id);
        container_free(container);
        return code;
    }
    containerizer_drop_end(c, spec->id);
    if (spec->has_lease)
        lease_begin(container);
    spec->outlives_agent |= spec->is_standalone;
    if (container_is_nested(container) || spec->is_standalone)
        container_complete_environment(container);
    if (!spec->is_held)
        container_enqueue(container);
    return 0;
}

// Returns NULL, with an error, for an unknown container.
static struct container *find(const struct containerizer *c, const char *id, struct error *err)
{
    struct container *container = map_get(&c->containers, id);
    if (container == NULL || container->is_orphan) {
        error_set(err, -ENOENT, "Unknown container %s", id);
        return NULL;
    }
    CHECK(container->magic == CONTAINER_MAGIC);
    return container;
}

void containerizer_begin(struct containerizer *c, const char *container_id)
{
    struct container *container = find(c, container_id, NULL);
    if (container == NULL || !container->spec->is_held)
        return;
    container->spec->is_held = false;
    if (container->state == CONTAINER_QUEUED)
        container_enqueue(container);
}

int containerizer_update(struct containerizer *c, const char *container_id,
                         const struct container_limits *limits, struct error *err)
{
    struct container *container = find(c, container_id, err);
    if (container == NULL)
        return -ENOENT;
    if (limits->is_mem_exact && container->state != CONTAINER_RUNNING)
        return error_set(err, -EBUSY, "Container %s is not running", container_id);
    if (limits->is_mem_exact && !container->spec->is_docker &&
        (container_own_cgroup(container) == NULL || !containerizer_isolates(c, "cgroups/mem")))
        return error_set(err, -ENOTSUP, "Memory limits need the isolator 'cgroups/mem'");
    struct container_limits former = container->spec->limits;
    container->spec->limits = *limits;
    int code =
        container->state == CONTAINER_DESTROYING ? 0 : container_apply_limits(container, err);
    if (code < 0 && limits->is_mem_exact)
        container->spec->limits = former;
    container->spec->limits.is_mem_exact = false;
    return code;
}

void containerizer_destroy(struct containerizer *c, const char *container_id)
{
    struct container *container = find(c, container_id, NULL);
    if (container != NULL)
        container_begin_destroy(container);
}

bool containerizer_find_networks(const struct containerizer *c, const char *container_id,
                                 Mesos__V1__NetworkInfo *const **ret_networks, size_t *ret_count)
{
    const struct container *container = map_get(&c->containers, container_id);
    const struct container_network *network = container_find_network(container);
    *ret_networks = network != NULL ? network->status->network_infos : NULL;
    *ret_count = network != NULL ? network->status->n_network_infos : 0;
    return container != NULL;
}

void containerizer_status(struct containerizer *c, const char *container_id, struct arena *arena,
                          Mesos__V1__ContainerStatus *status)
{
    struct container *container = find(c, container_id, NULL);
    if (container != NULL)
        ISOLATE_ALL(container, status, arena, status);
}

void containerizer_get_metrics(const struct containerizer *c, struct containerizer_metrics *ret)
{
    uint64_t roots = 0;
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        roots += container->parent == NULL && container->has_root;
    }
    *ret = (struct containerizer_metrics){
        .roots = roots,
        .root_errors = c->images != NULL ? images_errors(c->images) : 0,
        .destroy_errors = c->destroy_errors,
    };
    fetcher_get_metrics(c->fetcher, ret);
    volume_gids_count(c, &ret->volume_gids_total, &ret->volume_gids_free);
    disk_xfs_count(c, &ret->disk_projects_total, &ret->disk_projects_free);
}
