// SPDX-License-Identifier: Apache-2.0
//
// mesos-agent --give_back: turns this agent's state into the files of an Apache Mesos agent
// (handover.h). Containers that Mesos started get their runtime directories back. Ours get new
// ones, and a keeper (keeper.c).

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/migrations.h"
#include "agentd/daemon.h"
#include "agentd/takeover/handover.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/variables.h"
#include "container/inherited.h"
#include "container/network/cni_config.h"
#include "container/run_file.h"
#include "store/migrate.h"
#include "store/sqlite_file.h"
#include "store/store.h"
#include "wire/wire.h"

enum { STORE_SIZE_MAX = 1 << 30, LOCK_TRIES_MAX = 100, LOCK_TRY_US = 10 * 1000 };

struct given {
    const char *id;
    const char *sandbox;
    struct run_file file;
    const Meseta__Checkpoint__Executor *executor; // NULL: it is nested or standalone
    bool is_docker;
};

struct giving {
    struct handover h;
    struct agent_daemon *daemon;
    struct map records;    // key -> its decoded message
    struct map containers; // id -> struct given; parents come first
    const char *agent_id;  // "": it has none
    int result;            // of the load
    struct error *err;
};

static void giving_free(struct giving *g)
{
    map_free(&g->records);
    map_free(&g->containers);
    handover_free(&g->h);
}

// ---- the records ----

static void take_record(struct giving *g, const struct store_item *item)
{
    static const struct {
        const char *prefix;
        const ProtobufCMessageDescriptor *descriptor;
    } kinds[] = {
        {"agent", &meseta__checkpoint__agent__descriptor},
        {"resources", &meseta__checkpoint__resources__descriptor},
        {"framework/", &meseta__checkpoint__framework__descriptor},
        {"executor/", &meseta__checkpoint__executor__descriptor},
        {"task/", &meseta__checkpoint__task__descriptor},
        {"stream/", &meseta__checkpoint__stream__descriptor},
        {"update/", &meseta__checkpoint__update__descriptor},
        {"operation/", &meseta__checkpoint__operation__descriptor},
        {"driver/", &meseta__checkpoint__driver__descriptor},
    };
    struct handover *h = &g->h;
    if (text_starts_with(item->key, "doomed/")) {
        handover_say(h, "blocks",
                     "the destroyed volume '%s' still has data: let the agent run "
                     "until it has removed them",
                     strchr(item->key, '/') + 1);
        return;
    }
    struct error why = {.text = "a newer agent wrote it"};
    ProtobufCMessage *message = NULL;
    for (size_t k = 0; k < ARRAY_COUNT(kinds); k++)
        if (text_starts_with(item->key, kinds[k].prefix))
            (void)wire_decode_own(kinds[k].descriptor, h->arena, item->value, item->size, NULL,
                                  &message, &why);
    if (message != NULL)
        map_put(&g->records, item->key, message);
    else
        handover_say(h, h->is_strict ? "blocks" : "notes", "the record '%s' cannot be read: %s",
                     item->key, why.text);
}

static void on_loaded(void *ctx, int result, const struct store_item *items, size_t count,
                      const struct error *err)
{
    struct giving *g = ctx;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct migrated state = {0};
    g->result = result < 0
                    ? error_set(g->err, result, "%s", err->text)
                    : store_migrate(&agent_format, NULL, items, count, arena, &state, g->err);
    for (size_t i = 0; i < state.count; i++)
        take_record(g, &state.items[i]);
}

static int load(struct giving *g, const char *path)
{
    struct store *store;
    int r = sqlite_file_check_size(path, g->err);
    if (r < 0)
        return error_wrap(g->err, r, "%s is refused (see docs/troubleshooting/corruption.md)",
                          path);
    r = store_sqlite_open(path, &store, g->err);
    if (r < 0)
        return r;
    store_load(store, on_loaded, g);
    store_flush(store);
    store_free(store);
    const Meseta__Checkpoint__Agent *self = map_get(&g->records, "agent");
    g->agent_id = self != NULL && self->info->id != NULL ? self->info->id->value : "";
    return g->result;
}

// A running agent has locked its store, and opening one may write to it.
static int load_copy(struct giving *g)
{
    struct handover *h = &g->h;
    const char *temporary = getenv("TMPDIR");
    char *folder = HANDOVER_PATH(h, temporary != NULL ? temporary : "/tmp", "mesos-XXXXXX");
    if (mkdtemp(folder) == NULL)
        return error_errno(g->err, -errno, "Failed to create '%s'", folder);
    static const char *const names[] = {"agent.db", "agent.db-wal"};
    int r = 0;
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(names); i++) {
        AUTO_FREE char *data = NULL;
        size_t size;
        r = file_read(HANDOVER_PATH(h, h->work_dir, "meta", names[i]), STORE_SIZE_MAX, &data, &size,
                      g->err);
        if (r == 0)
            r = file_write(HANDOVER_PATH(h, folder, names[i]), data, size, g->err);
        else if (r == -ENOENT && i > 0)
            r = 0;
    }
    if (r == 0)
        r = load(g, HANDOVER_PATH(h, folder, names[0]));
    (void)path_remove_tree(folder, NULL);
    return r;
}

// ---- the survey ----

static struct given *add_container(struct giving *g, const char *id, const char *sandbox)
{
    struct handover *h = &g->h;
    struct given *given = arena_zalloc(h->arena, sizeof(*given));
    given->id = id;
    given->sandbox = sandbox;
    run_file_read(HANDOVER_PATH(h, h->runtime_dir, "containers"), id, &given->file);
    given->file.is_alive = given->file.is_alive && given->file.inner > 0;
    map_put(&g->containers, id, given);
    return given;
}

static void find_containers(struct giving *g)
{
    struct handover *h = &g->h;
    MAP_FOREACH (&g->records, entry) {
        if (!text_starts_with(entry->key, "executor/") || g->agent_id[0] == '\0')
            continue;
        const Meseta__Checkpoint__Executor *executor = entry->value;
        const Mesos__V1__ContainerInfo *info = executor->info->container;
        struct given *given = add_container(g, executor->container_id, executor->directory);
        given->executor = executor;
        given->is_docker = info != NULL && info->type == MESOS__V1__CONTAINER_INFO__TYPE__DOCKER;
    }
    const char *files = HANDOVER_PATH(h, h->runtime_dir, "containers");
    for (char **id = handover_list(h, files); *id != NULL; id++) {
        const char *dot = strrchr(*id, '.');
        const struct given *parent =
            dot != NULL ? map_get_n(&g->containers, *id, (size_t)(dot - *id)) : NULL;
        struct run_file file;
        run_file_read(files, *id, &file);
        if (map_has(&g->containers, *id) || file.is_session || file.pid == 0)
            continue;
        if (parent != NULL && !parent->is_docker) {
            add_container(g, *id, HANDOVER_PATH(h, parent->sandbox, "containers", dot + 1));
        } else if (dot == NULL && file.is_standalone) {
            add_container(g, *id, HANDOVER_PATH(h, h->work_dir, "containers", *id));
            handover_say(h, "gives", "the standalone container %s", *id);
        } else if (dot == NULL && file.is_alive) {
            handover_say(h, "ends", "container %s, which is not checkpointed", *id);
        }
    }
}

// Mesos calls one plugin for each network, with the configuration that it saved. Ours is a list.
// With `writes`, the file gets a form that both can read.
static int give_networks(struct giving *g, const struct given *given, bool writes)
{
    struct handover *h = &g->h;
    bool persists = g->daemon->flags->container.network_cni_root_dir_persist;
    const char *folder = HANDOVER_PATH(h, persists ? h->work_dir : h->runtime_dir,
                                       "isolators/network/cni", given->id);
    int r = 0;
    for (char **name = handover_list(h, folder); r == 0 && *name != NULL; name++) {
        const char *path = HANDOVER_PATH(h, folder, *name, "network.conf");
        AUTO_FREE char *text = NULL;
        AUTO_BUF struct buf plugin = BUF_INIT;
        size_t size;
        struct cni_network *network;
        if (file_read(path, STORE_SIZE_MAX, &text, &size, NULL) < 0 ||
            cni_config_read(text, size, h->arena, &network, NULL) != 0 || network->path == NULL)
            continue;
        cni_plugin_put(&network->plugins[0], NULL, &plugin);
        if (writes)
            r = file_replace(path, plugin.data, plugin.size, 0600, g->err);
        else if (network->count > 1)
            handover_say(h, "blocks",
                         "container %s is in the network '%s' through %zu plugins, "
                         "and Mesos can undo only one: let it end first",
                         given->id, *name, network->count);
    }
    return r;
}

static const char *find_obstacle(const struct giving *g, const struct given *given,
                                 const Meseta__Checkpoint__Task *task)
{
    const struct agent_flags *f = g->daemon->flags;
    const Mesos__V1__ExecutorInfo *executor = given->executor->info;
    if (executor->type == MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT &&
        f->daemon.authenticate_http_readwrite && !f->authenticate_http_executors)
        return "is in a pod, whose token Mesos accepts only with --authenticate_http_executors";
    if (f->authenticate_http_executors && f->jwt_secret_key == NULL)
        return "has a token of this agent's own key: give both agents --jwt_secret_key="
               "WORK_DIR/meta/executor_key";
    const char *obstacle = handover_find_driven_volume(task->info->container);
    return obstacle != NULL ? obstacle : handover_find_driven_volume(executor->container);
}

static void judge_task(struct giving *g, const Meseta__Checkpoint__Task *task)
{
    struct handover *h = &g->h;
    const Mesos__V1__TaskInfo *info = task->info;
    const Meseta__Checkpoint__Executor *executor =
        map_get(&g->records, HANDOVER_PATH(h, "executor", task->framework_id, task->executor_id));
    const struct given *given =
        executor != NULL ? map_get(&g->containers, executor->container_id) : NULL;
    if (given == NULL || task->ended != NULL)
        return;
    const char *name = arena_printf(h->arena, "task '%s' of framework %s", info->task_id->value,
                                    task->framework_id);
    bool is_ours = given->file.is_alive && !given->file.is_foreign;
    const char *obstacle = is_ours ? find_obstacle(g, given, task) : NULL;
    if (obstacle != NULL)
        handover_say(h, "blocks", "%s %s", name, obstacle);
    else
        handover_say(h, "gives", "%s", name);
    if (is_ours && ((info->health_check != NULL && info->health_check->http != NULL) ||
                    (info->check != NULL && info->check->http != NULL)))
        handover_say(h, "notes",
                     "the HTTP checks of %s need %s/mesos-http-check if an earlier release of "
                     "Meseta has started it: keep that",
                     name, g->daemon->launcher_dir);
}

static void survey(struct giving *g)
{
    struct handover *h = &g->h;
    const char *last = handover_read_text(h, HANDOVER_PATH(h, h->work_dir, "meta/runtime_dir"));
    if (last[0] != '\0' && containerizer_finds_running(last) &&
        !containerizer_finds_running(h->runtime_dir))
        handover_say(h, "blocks", "the containers run with --runtime_dir=%s", last);
    if (!handover_is_fenced(h) && handover_find_mesos(h) != 0)
        handover_say(h, "blocks", "an agent of Apache Mesos runs in this --work_dir");
    if (g->agent_id[0] != '\0')
        handover_say(h, "gives", "agent %s", g->agent_id);
    find_containers(g);
    MAP_FOREACH (&g->records, entry) {
        if (text_starts_with(entry->key, "task/"))
            judge_task(g, entry->value);
    }
    bool has_ours = false;
    MAP_FOREACH (&g->containers, entry) {
        const struct given *given = entry->value;
        if (!given->file.is_alive || given->file.is_foreign)
            continue;
        has_ours = true;
        (void)give_networks(g, given, false);
        if (given->file.has_tty)
            handover_say(h, "blocks",
                         "container %s has a terminal, which Mesos would not read: "
                         "let it end first",
                         given->id);
    }
    if (has_ours)
        handover_say(h, "notes",
                     "start Mesos' agent with --executor_reregistration_timeout=15secs; "
                     "its default may be too short for the executors of this agent");
}

// ---- writing ----

static int put_number(const char *path, int number, struct error *err)
{
    AUTO_FREE char *text = mem_printf("%d", number);
    return mesos_files_put_text(path, text, err);
}

// Mesos signals this process, and starts command checks in its namespaces.
static pid_t pid_for_mesos(const struct given *given)
{
    const struct run_file *file = &given->file;
    return !file->is_alive ? HANDOVER_NO_PID : file->is_foreign ? file->pid : file->inner;
}

static int write_launch_info(struct handover *h, const char *folder, pid_t pid, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **variables = process_read_variables(pid, arena);
    Mesos__V1__Environment environment = MESOS__V1__ENVIRONMENT__INIT;
    environment.variables = arena_calloc(arena, variables_count(variables) + 1, sizeof(void *));
    for (char **at = variables; at != NULL && *at != NULL; at++) {
        Mesos__V1__Environment__Variable *one =
            WIRE_NEW(arena, Mesos__V1__Environment__Variable, mesos__v1__environment__variable);
        one->value = *at;
        one->name = strsep(&one->value, "=");
        if (one->value != NULL)
            environment.variables[environment.n_variables++] = one;
    }
    char directory[PATH_MAX] = "";
    Meseta__MesosFiles__LaunchInfo info = MESETA__MESOS_FILES__LAUNCH_INFO__INIT;
    info.environment = &environment;
    if (readlink(arena_printf(arena, "/proc/%d/cwd", (int)pid), directory, PATH_MAX - 1) > 0)
        info.working_directory = directory;
    return mesos_files_put(HANDOVER_PATH(h, folder, "launch_info"), &info.base, err);
}

static int write_config(struct giving *g, const struct given *given, const char *folder)
{
    struct handover *h = &g->h;
    // Mesos prunes no images while a container lacks this file, and it does not know our layers.
    if (given->executor != NULL &&
        handover_exists(HANDOVER_PATH(h, h->work_dir, "provisioner", given->id)))
        return 0;
    Mesos__V1__CommandInfo command = MESOS__V1__COMMAND_INFO__INIT;
    Mesos__V1__LinuxInfo linux_info = MESOS__V1__LINUX_INFO__INIT;
    Mesos__V1__ContainerInfo container = MESOS__V1__CONTAINER_INFO__INIT;
    Meseta__MesosFiles__ContainerConfig config = MESETA__MESOS_FILES__CONTAINER_CONFIG__INIT;
    linux_info.has_share_cgroups = true;
    linux_info.share_cgroups = false;
    container.type = MESOS__V1__CONTAINER_INFO__TYPE__MESOS;
    container.linux_info = &linux_info;
    config.directory = arena_strdup(h->arena, given->sandbox);
    config.command = &command;
    config.user = given->file.user[0] != '\0' ? arena_strdup(h->arena, given->file.user) : NULL;
    config.container = given->file.owns_limits && !given->file.is_standalone ? &container : NULL;
    const Meseta__Checkpoint__Executor *executor = given->executor;
    if (executor != NULL) {
        const Meseta__Checkpoint__Task *task =
            map_get(&g->records, HANDOVER_PATH(h, "task", executor->framework_id,
                                               executor->info->executor_id->value));
        config.user = executor->user;
        config.executor = executor->info;
        config.container = executor->info->container;
        config.task = executor->is_generated && task != NULL ? task->info : NULL;
    }
    return mesos_files_put(HANDOVER_PATH(h, folder, "config"), &config.base, g->err);
}

static int write_folder(struct giving *g, const struct given *given)
{
    struct handover *h = &g->h;
    const struct run_file *file = &given->file;
    AUTO_FREE char *folder =
        inherited_path(HANDOVER_PATH(h, h->runtime_dir, INHERITED_FOLDERS), given->id);
    if (file->is_foreign && file->is_alive)
        return 0;
    // Mesos' agent finds an ended container by its pid, and cleans up after it.
    const char *status = HANDOVER_PATH(h, folder, "status");
    (void)unlink(HANDOVER_PATH(h, folder, "termination"));
    int r = put_number(HANDOVER_PATH(h, folder, "pid"), pid_for_mesos(given), g->err);
    if (r == 0 && file->has_status && !file->is_foreign)
        (void)unlink(status);
    if (r == 0 && file->has_status && !handover_exists(status))
        r = put_number(status, file->status, g->err);
    if (r == 0 && file->is_standalone)
        r = mesos_files_put_text(HANDOVER_PATH(h, folder, "standalone.marker"), "", g->err);
    if (r < 0 || file->is_foreign || (r = write_config(g, given, folder)) < 0 ||
        (r = give_networks(g, given, true)) < 0)
        return r;
    return file->is_alive ? write_launch_info(h, folder, file->inner, g->err) : 0;
}

// Mesos would kill a Docker executor below its cgroups root as an orphan.
static void leave_cgroups(struct giving *g, const struct given *given)
{
    struct handover *h = &g->h;
    AUTO_FREE char *path = mem_printf("/proc/%d/cgroup", (int)given->file.pid);
    AUTO_FREE char *lines = NULL;
    char *end = file_read(path, 1 << 16, &lines, NULL, NULL) == 0 ? strstr(lines, given->id) : NULL;
    const char *root = g->daemon->flags->container.cgroups_root;
    if (end != NULL) {
        end[-1] = '\0';
        root = strrchr(lines, ':') + 1;
    }
    inherited_leave_cgroups(g->daemon->flags->container.cgroups_hierarchy,
                            HANDOVER_PATH(h, root, given->id));
}

static int write_run(struct giving *g, const struct given *given, const char *agent)
{
    struct handover *h = &g->h;
    const char *run = mesos_files_run_path(h, agent, given->executor);
    const Meseta__Checkpoint__Driver *driver =
        map_get(&g->records, HANDOVER_PATH(h, "driver", given->id));
    const char *address = driver != NULL ? driver->address : NULL;
    int r = put_number(HANDOVER_PATH(h, run, "pids/forked.pid"), pid_for_mesos(given), g->err);
    if (r == 0 && driver == NULL)
        r = mesos_files_put_text(HANDOVER_PATH(h, run, "http.marker"), "", g->err);
    // Mesos recovers a Docker container only if its executor has a driver that accepts connections.
    // So one that speaks HTTP gets the agent's own address. Mesos drops that when it subscribes.
    if (driver == NULL && given->is_docker && given->file.is_alive) {
        const char *endpoint = variables_get(process_read_variables(given->file.inner, h->arena),
                                             "MESOS_AGENT_ENDPOINT");
        address = endpoint != NULL ? arena_printf(h->arena, "none@%s", endpoint) : NULL;
    }
    if (given->is_docker && !given->file.is_foreign)
        leave_cgroups(g, given);
    return r < 0 || address == NULL
               ? r
               : mesos_files_put_text(HANDOVER_PATH(h, run, "pids/libprocess.pid"), address,
                                      g->err);
}

static int write_all(struct giving *g)
{
    struct handover *h = &g->h;
    const char *agent =
        g->agent_id[0] != '\0' ? HANDOVER_PATH(h, h->work_dir, "meta/slaves", g->agent_id) : NULL;
    const char **kept = arena_calloc(h->arena, g->containers.count + 1, sizeof(*kept));
    size_t count = 0;
    int r = handover_set_fence(h, g->agent_id, true, g->err);
    if (r == 0)
        r = mesos_files_write_agent(h, &g->records, agent, g->err);
    MAP_FOREACH (&g->containers, entry) {
        const struct given *given = entry->value;
        if (r == 0 && given->executor != NULL)
            r = write_run(g, given, agent);
        if (r == 0 && !given->is_docker)
            r = write_folder(g, given);
        if (!given->is_docker && given->file.is_alive && !given->file.is_foreign)
            kept[count++] = given->id;
    }
    const char *store = handover_store_path(h);
    if (r < 0 || (r = keeper_start(h, kept, g->err)) < 0)
        return r;
    return handover_commit(store, arena_printf(h->arena, "%s.given_back", store), g->err);
}

// ---- the command ----

// Takes the lock that a running agent has (container_lock_files).
static int lock(struct handover *h, int *ret_fd, struct error *err)
{
    const char *folder = HANDOVER_PATH(h, h->runtime_dir, "containers");
    int r = path_make_directories(folder, 0755, err);
    if (r < 0)
        return r;
    AUTO_CLOSE int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_errno(err, -errno, "Failed to open '%s'", folder);
    for (int i = 0; flock(fd, LOCK_EX | LOCK_NB) < 0; i++) {
        if (i == LOCK_TRIES_MAX)
            return error_set(err, -EBUSY, "The agent still runs. Stop it first, with SIGTERM");
        usleep(LOCK_TRY_US);
    }
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static int give(struct giving *g, bool is_dry)
{
    struct handover *h = &g->h;
    int r = is_dry ? load_copy(g) : load(g, handover_store_path(h));
    // Taking over may have been killed after its commit.
    if (r == 0 && !is_dry && handover_is_fenced(h))
        r = handover_arrange(h, false, g->err);
    if (r < 0)
        return r;
    survey(g);
    fputs(h->report.data != NULL ? h->report.data : "", stdout);
    fflush(stdout);
    if (h->block_count > 0)
        return error_set(g->err, -EBUSY, "This agent cannot be given back. Nothing was changed");
    return is_dry ? 0 : write_all(g);
}

int agent_give_back(struct agent_daemon *d, struct error *err)
{
    __attribute__((cleanup(giving_free))) struct giving g = {
        .h = handover_make(d->work_dir, d->runtime_dir, d->flags->strict), .daemon = d, .err = err};
    struct handover *h = &g.h;
    bool is_dry = d->flags->dry_run;
    if (!handover_exists(handover_store_path(h)) && !handover_is_fenced(h)) {
        if (!handover_exists(HANDOVER_PATH(h, h->work_dir, "meta/resources")) &&
            handover_find_agent(h) == NULL)
            return error_set(err, -ENOENT, "No agent has used --work_dir=%s", h->work_dir);
        printf("notes: %s is Apache Mesos' already\n", h->work_dir);
        return 0;
    }
    AUTO_CLOSE int lock_fd = -1;
    int r = is_dry ? 0 : lock(h, &lock_fd, err);
    if (r == 0 && handover_exists(handover_store_path(h)))
        r = give(&g, is_dry);
    if (r < 0 || is_dry)
        return r;
    const char *agent = handover_find_agent(h);
    if ((r = handover_arrange(h, true, err)) < 0 ||
        (r = handover_set_fence(h, agent != NULL ? strrchr(agent, '/') + 1 : "", false, err)) < 0)
        return r;
    printf("done: Apache Mesos' agent can be started in %s\n", h->work_dir);
    return 0;
}
