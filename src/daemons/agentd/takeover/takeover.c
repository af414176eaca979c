// SPDX-License-Identifier: Apache-2.0
//
// Takes over from an Apache Mesos agent (handover.h). This needs no flag: Mesos' executors end
// themselves and their tasks if no agent comes back. First a survey reads all files and judges
// them, and changes nothing. If nothing blocks, the files become checkpoints and run files, and the
// agent recovers from those as after any restart.

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agent/migrations.h"
#include "agentd/daemon.h"
#include "agentd/takeover/handover.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/variables.h"
#include "container/network/cni_result.h"
#include "container/order.h"
#include "container/run_file.h"
#include "libprocess/address.h"
#include "model/validate.h"
#include "store/migrate.h"
#include "store/store.h"
#include "wire/wire.h"

#define ADDRESS_FILE "inherited.ip" // in the runtime directory

enum { HELPER_WAIT_US = 10 * 1000, HELPER_WAITS_MAX = 1500 }; // for all helpers together

struct takeover {
    struct handover h;
    struct agent_daemon *daemon;
    bool is_rebooted, is_new_agent;
    unsigned waits_left;
    const char *ip;       // of Mesos' agent, as its executors know it; or NULL
    struct map run_files; // container id -> struct run_file, of those that need a new one
};

static void takeover_free(struct takeover *t)
{
    map_free(&t->run_files);
    handover_free(&t->h);
}
#define AUTO_TAKEOVER __attribute__((cleanup(takeover_free)))

// ---- processes ----

// Whether the process is the one that the pid file means, and not a later one with its pid. Clocks
// may jump and processes may overwrite their environment, so either sign is enough.
static bool is_meant(const struct mesos_container *container, pid_t pid, const char *birth)
{
    struct stat file;
    struct timespec now, since_boot;
    clock_gettime(CLOCK_REALTIME, &now);
    clock_gettime(CLOCK_BOOTTIME, &since_boot);
    int64_t began_s =
        now.tv_sec - since_boot.tv_sec + strtoll(birth, NULL, 10) / sysconf(_SC_CLK_TCK);
    if (stat(container->pid_file, &file) == 0 && began_s <= file.st_mtim.tv_sec + 1)
        return true;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *dot = strrchr(container->id, '.');
    for (char **at = process_read_variables(pid, arena); at != NULL && *at != NULL; at++)
        if (text_starts_with(*at, "MESOS_") &&
            strstr(*at, dot != NULL ? dot + 1 : container->id) != NULL)
            return true;
    return false;
}

static bool has_mark(struct handover *h, const struct mesos_container *container, const char *name)
{
    return container->folder != NULL && handover_exists(HANDOVER_PATH(h, container->folder, name));
}

static bool is_docker(const struct mesos_container *container)
{
    const Mesos__V1__ContainerInfo *info =
        container->executor != NULL ? container->executor->info->container : NULL;
    return info != NULL && info->type == MESOS__V1__CONTAINER_INFO__TYPE__DOCKER;
}

// Mesos' helper stays as the parent of the container's first process. Until it has started that, it
// needs its runtime directory by path, so the survey before the move waits for it.
static pid_t find_first(struct takeover *t, pid_t helper)
{
    pid_t first = helper;
    char birth[PROCESS_BIRTH_SIZE];
    while (process_list_children(helper, &first, 1) == 0 && t->waits_left > 0 &&
           process_find_birth(helper, birth)) {
        t->waits_left--;
        usleep(HELPER_WAIT_US);
    }
    return first;
}

static void find_process(struct takeover *t, const struct mesos_container *container,
                         struct run_file *file)
{
    struct handover *h = &t->h;
    long pid = strtol(handover_read_text(h, container->pid_file), NULL, 10);
    file->pid = pid > 1 && pid < HANDOVER_NO_PID ? (pid_t)pid : HANDOVER_NO_PID;
    bool has_ended = has_mark(h, container, "termination");
    file->is_alive = !t->is_rebooted && !has_ended && process_find_birth(file->pid, file->birth) &&
                     is_meant(container, file->pid, file->birth);
    if (!file->is_alive)
        file->birth[0] = '\0';
    else
        file->inner = is_docker(container) ? file->pid : find_first(t, file->pid);
    const Meseta__MesosFiles__Termination *end =
        has_ended ? mesos_files_read_one(h, HANDOVER_PATH(h, container->folder, "termination"),
                                         &meseta__mesos_files__termination__descriptor)
                  : NULL;
    file->has_status = end != NULL && end->has_status;
    file->status = file->has_status ? end->status : 0;
}

// Fills in what no checkpoint says of a nested or standalone container.
static void find_identity(struct handover *h, const struct mesos_container *container,
                          struct run_file *file)
{
    const Meseta__MesosFiles__ContainerConfig *config = container->config;
    file->is_standalone = has_mark(h, container, "standalone.marker");
    file->is_session = has_mark(h, container, "force_destroy_on_recovery");
    if (config == NULL || (!file->is_standalone && strchr(container->id, '.') == NULL))
        return;
    if (config->user != NULL && strchr(config->user, '\n') == NULL)
        snprintf(file->user, sizeof(file->user), "%s", config->user);
    struct resources *resources AUTO_RESOURCES = NULL;
    struct hard_limits limits = {0};
    file->owns_limits =
        (file->is_standalone || !validate_shares_cgroups(config->container)) &&
        resources_from_proto(config->resources, config->n_resources, &resources, NULL) == 0;
    for (size_t i = 0; i < config->n_limits; i++)
        if (config->limits[i]->key != NULL)
            hard_limits_note(&limits, config->limits[i]->key, config->limits[i]->value);
    file->limits = container_limits_make(resources, &limits);
}

// ---- the survey ----

static const char *name_container(struct handover *h, const struct mesos_container *container)
{
    const Mesos__V1__ExecutorInfo *info = container->executor != NULL ? container->executor->info
                                          : container->config != NULL ? container->config->executor
                                                                      : NULL;
    if (info == NULL || info->framework_id == NULL)
        return arena_printf(h->arena, "container %s", container->id);
    return arena_printf(h->arena, "executor '%s' of framework %s", info->executor_id->value,
                        info->framework_id->value);
}

// Says what a running container has that this agent could not keep for it, or returns NULL.
static const char *find_obstacle(const struct takeover *t, const struct mesos_container *container)
{
    const Meseta__MesosFiles__ContainerConfig *config = container->config;
    if (is_docker(container) && !t->daemon->flags->container.has_docker)
        return "runs in Docker, and --containerizers does not name that";
    if (!is_docker(container) && container->folder == NULL)
        return "has no directory in this --runtime_dir: give the one that Mesos' agent has";
    for (size_t i = 0; config != NULL && i < config->n_resources; i++)
        if (strcmp(config->resources[i]->name, "gpus") == 0)
            return "has GPUs, and Mesos' files do not say which: let it end first";
    return handover_find_driven_volume(config != NULL ? config->container : NULL);
}

// Mesos' executors find their agent by its address, and their helpers by path.
static void judge_environment(struct takeover *t, const struct mesos_container *container,
                              pid_t pid)
{
    struct handover *h = &t->h;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **variables = process_read_variables(pid, arena);
    const char *agent = variables_get(variables, "MESOS_SLAVE_PID");
    const char *pause = variables_get(variables, "MESOS_SUBSCRIPTION_BACKOFF_MAX");
    int64_t pause_ns;
    if (pause != NULL && text_parse_duration(pause, &pause_ns, NULL) == 0 &&
        pause_ns > t->daemon->flags->core.executor_reregistration_timeout_ns &&
        !map_has(&h->records, HANDOVER_PATH(h, "driver", container->id))) {
        handover_say(h, "blocks", "%s may come back too late: set %s=%s",
                     name_container(h, container), "--executor_reregistration_timeout", pause);
    }
    struct libprocess_address address;
    if (t->ip == NULL && agent != NULL && libprocess_address_parse(agent, &address, NULL) == 0)
        t->ip = arena_strdup(h->arena, address.ip);
    char **words =
        variables_read(arena, arena_printf(arena, "/proc/%d/cmdline", (int)pid), 1 << 20);
    const char *helpers = container->has_tcp_check ? variables_get(words, "--launcher_dir") : NULL;
    if (helpers != NULL && !handover_exists(HANDOVER_PATH(h, helpers, "mesos-tcp-connect"))) {
        handover_say(h, "notes", "the TCP checks of %s fail until you run: ln -s %s/%s %s/",
                     name_container(h, container), t->daemon->launcher_dir, "mesos-tcp-connect",
                     helpers);
    }
}

static void judge_container(struct takeover *t, const struct mesos_container *container,
                            const struct run_file *file)
{
    struct handover *h = &t->h;
    const struct mesos_container *root =
        map_get_n(&h->containers, container->id, strcspn(container->id, "."));
    const char *name = name_container(h, container);
    if (root->executor == NULL && !has_mark(h, root, "standalone.marker")) {
        char *sandbox = root->config != NULL ? realpath(root->config->directory, NULL) : NULL;
        if (sandbox != NULL && !text_starts_with(sandbox, HANDOVER_PATH(h, h->work_dir, "")))
            handover_say(h, "blocks", "%s belongs to an agent with another --work_dir", name);
        else if (root == container)
            handover_say(h, "ends", "%s, which is not checkpointed", name);
        free(sandbox);
        return;
    }
    const char *obstacle = file->is_foreign ? find_obstacle(t, container) : NULL;
    if (obstacle != NULL)
        handover_say(h, "blocks", "%s %s", name, obstacle);
    if (file->is_standalone)
        handover_say(h, "takes", "the standalone %s", name);
    if (has_mark(h, container, "io_switchboard") && !file->is_session)
        handover_say(h, "notes", "%s goes on, but nobody can attach to its terminal", name);
    if (container->executor != NULL)
        judge_environment(t, container, file->inner);
}

static void survey_containers(struct takeover *t)
{
    struct handover *h = &t->h;
    const char *aside = HANDOVER_PATH(h, h->runtime_dir, HANDOVER_ASIDE);
    MAP_FOREACH (&h->containers, entry) {
        const struct mesos_container *container = entry->value;
        struct run_file *file = arena_zalloc(h->arena, sizeof(*file));
        // A container that was given back still has its supervisor. Mesos may have reused the id of
        // one that has ended.
        run_file_read(aside, container->id, file);
        if (file->is_foreign || !file->is_alive) {
            *file = (struct run_file){.is_foreign = true};
            find_process(t, container, file);
            find_identity(h, container, file);
            map_put(&t->run_files, container->id, file);
        }
        mesos_tasks_judge(h, container, file);
        if (file->is_alive && !t->is_new_agent)
            judge_container(t, container, file);
    }
}

static void judge_agent(struct takeover *t)
{
    struct handover *h = &t->h;
    const char *helpers = t->daemon->launcher_dir, *ip = agent_setup_ip(t->daemon->flags);
    struct stat gids;
    if (handover_exists(HANDOVER_PATH(h, helpers, "mesos-io-switchboard")) &&
        !handover_exists(HANDOVER_PATH(h, helpers, "mesos-network")))
        handover_say(h, "blocks", "--launcher_dir=%s has Mesos' programs: leave it out", helpers);
    if (t->ip != NULL && ip != NULL && strcmp(ip, t->ip) != 0)
        handover_say(h, "blocks", "the executors know their agent at %s, not at %s", t->ip, ip);
    const char *agent = handover_find_agent(h);
    if (agent != NULL && !t->is_new_agent &&
        handover_list(h, HANDOVER_PATH(h, agent, "resource_providers"))[0] != NULL)
        handover_say(h, "blocks", "the agent has resource providers: remove them first");
    if (stat(HANDOVER_PATH(h, h->work_dir, "meta/volume_gid_manager/volume_gids"), &gids) == 0 &&
        gids.st_size > (off_t)sizeof(uint32_t))
        handover_say(h, "blocks", "volumes have groups of --volume_gid_range: destroy them first");
}

// A driver answers whoever asks it to come back, so it must be given the agent's real address.
static void correct_drivers(struct takeover *t)
{
    struct handover *h = &t->h;
    const char *ip = t->ip != NULL ? t->ip : agent_setup_ip(t->daemon->flags);
    MAP_FOREACH (&h->records, entry) {
        const struct agent_record *record = entry->value;
        ProtobufCMessage *message;
        if (ip == NULL || !text_starts_with(record->key, "driver/") ||
            wire_decode_own(&meseta__checkpoint__driver__descriptor, h->arena, record->value,
                            record->size, NULL, &message, NULL) < 0)
            continue;
        struct libprocess_address agent;
        libprocess_address_make("slave(1)", ip, (uint16_t)h->self->info->port, &agent);
        ((Meseta__Checkpoint__Driver *)message)->agent = agent.text;
        mesos_files_keep(h, record->key, message);
    }
}

// The core compares resources in their order, which Mesos has differently.
static void keep_self(struct handover *h, const Mesos__V1__AgentInfo *now)
{
    Mesos__V1__AgentInfo *info = h->self->info;
    struct resources *before AUTO_RESOURCES = NULL;
    struct resources *after AUTO_RESOURCES = NULL;
    if (resources_from_proto(info->resources, info->n_resources, &before, NULL) == 0 &&
        resources_from_proto(now->resources, now->n_resources, &after, NULL) == 0 &&
        resources_is_equal(before, after)) {
        info->resources = now->resources;
        info->n_resources = now->n_resources;
    }
    mesos_files_keep(h, "agent", &h->self->base);
}

// Lets a core without effects recover from the records, as the real one will.
static void rehearse(struct takeover *t, const Mesos__V1__AgentInfo *now)
{
    struct agent_daemon *d = t->daemon;
    struct handover *h = &t->h;
    struct agent_record *records = arena_calloc(h->arena, h->records.count + 1, sizeof(*records));
    size_t count = 0;
    MAP_FOREACH (&h->records, entry) {
        if (!text_starts_with(entry->key, "driver/"))
            records[count++] = *(const struct agent_record *)entry->value;
    }
    struct agent_options options = d->flags->core;
    options.work_dir = d->work_dir;
    options.launcher_dir = d->launcher_dir;
    options.info = now;
    options.ip = "127.0.0.1";
    options.boot_id = agent_recovery_boot_id(d);
    const struct agent_recovery recovery = {
        .records = records,
        .count = count,
        .is_strict = d->flags->strict,
        .is_additive = strcmp(d->flags->reconfiguration_policy, "additive") == 0,
        .is_any = strcmp(d->flags->reconfiguration_policy, "any") == 0,
        .is_new_agent = t->is_new_agent,
        .takes_hostname = agent_setup_ip(d->flags) == NULL,
        .unlimited = d->unlimited,
    };
    struct error err;
    bool is_rebooted;
    enum log_level level = log_get_level();
    log_set_level(level > LOG_LEVEL_WARNING ? level : LOG_LEVEL_WARNING); // it recovers nothing
    struct agent *core = agent_new(&options, &(struct agent_ops){0}, NULL, env_now(d->env), &err);
    if (core == NULL || agent_recover(core, &recovery, &is_rebooted, env_now(d->env), &err) < 0)
        handover_say(h, "blocks", "%s", err.text);
    agent_free(core);
    log_set_level(level);
}

static void survey(struct takeover *t)
{
    struct agent_daemon *d = t->daemon;
    struct handover *h = &t->h;
    mesos_files_read(h);
    const char *boot_id = agent_recovery_boot_id(d);
    t->is_rebooted = h->self != NULL && h->self->boot_id[0] != '\0' && boot_id[0] != '\0' &&
                     strcmp(boot_id, h->self->boot_id) != 0;
    t->is_new_agent = handover_exists(HANDOVER_PATH(h, h->work_dir, "meta/new_agent"));
    survey_containers(t);
    judge_agent(t);
    correct_drivers(t);
    Mesos__V1__AgentInfo *now = d->agent != NULL ? d->agent->info : NULL;
    struct error err;
    // Only the containerizer knows the GPUs, so the survey after its start compares the resources.
    if (now == NULL && h->self != NULL && strstr(d->flags->container.isolation, "gpu/") != NULL)
        now = h->self->info;
    if (now == NULL && agent_setup_info(d, (uint16_t)d->flags->daemon.port, &now, &err) < 0) {
        handover_say(h, "blocks", "%s", err.text);
        return;
    }
    if (h->self != NULL && h->self->info != NULL)
        keep_self(h, now);
    rehearse(t, now);
}

// ---- writing ----

static int write_run_file(struct handover *h, const char *id, const struct run_file *file,
                          struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    run_file_put_head(file, &text);
    buf_printf(&text, "%d\n%c%d\n", (int)file->pid, ORDER_RUN_INNER, (int)file->inner);
    if (file->has_status)
        buf_printf(&text, "%d\n", file->status);
    const char *path = HANDOVER_PATH(h, h->runtime_dir, HANDOVER_ASIDE, id);
    (void)unlink(path);
    return mesos_files_put_text(path, text.data, err);
}

static Mesos__V1__NetworkInfo *read_network(struct handover *h, const char *folder,
                                            const Mesos__V1__NetworkInfo *asked)
{
    const char *network = HANDOVER_PATH(h, folder, asked->name);
    Mesos__V1__NetworkInfo *info = WIRE_COPY(h->arena, Mesos__V1__NetworkInfo, asked);
    for (char **interface = handover_list(h, network); *interface != NULL; interface++) {
        AUTO_FREE char *text = NULL;
        size_t size;
        Meseta__CniResult *result;
        if (file_read(HANDOVER_PATH(h, network, *interface, "network.info"), CNI_ANSWER_SIZE_MAX,
                      &text, &size, NULL) == 0 &&
            cni_result_read(text, size, h->arena, &result, NULL) == 0)
            cni_result_take_addresses(result, info, h->arena);
    }
    return info;
}

// A container's network folder is the same as ours, but for the file `status` (network/network.h).
static int write_networks(struct takeover *t, const struct mesos_container *container,
                          struct error *err)
{
    struct handover *h = &t->h;
    bool persists = t->daemon->flags->container.network_cni_root_dir_persist;
    const char *folder = HANDOVER_PATH(h, persists ? h->work_dir : h->runtime_dir,
                                       "isolators/network/cni", container->id);
    const Mesos__V1__ContainerInfo *info =
        container->config != NULL ? container->config->container : NULL;
    const char *path = HANDOVER_PATH(h, folder, "status");
    if (info == NULL || !handover_exists(folder))
        return 0;
    Mesos__V1__ContainerStatus status = MESOS__V1__CONTAINER_STATUS__INIT;
    status.network_infos = arena_calloc(h->arena, info->n_network_infos + 1, sizeof(void *));
    for (size_t i = 0; i < info->n_network_infos; i++)
        if (info->network_infos[i]->name != NULL)
            status.network_infos[status.n_network_infos++] =
                read_network(h, folder, info->network_infos[i]);
    AUTO_BUF struct buf text = BUF_INIT;
    wire_json_encode(&status.base, &text);
    return file_write(path, text.data, text.size, err);
}

static int write_containers(struct takeover *t, struct error *err)
{
    struct handover *h = &t->h;
    int r = mesos_files_put_text(HANDOVER_PATH(h, h->runtime_dir, ADDRESS_FILE),
                                 t->ip != NULL ? t->ip : "", err);
    MAP_FOREACH (&t->run_files, entry) {
        const struct mesos_container *container = map_get(&h->containers, entry->key);
        const struct run_file *file = entry->value;
        if (r == 0)
            r = write_run_file(h, entry->key, file, err);
        if (r == 0 && file->is_alive)
            r = write_networks(t, container, err);
        if (r == 0 && is_docker(container)) // the engine may be running it (docker/engine.h)
            r = mesos_files_put_text(HANDOVER_PATH(h, h->runtime_dir, "docker", entry->key), "0\n",
                                     err);
    }
    return r;
}

static void on_stored(void *ctx, int result, const struct error *err)
{
    *(struct error *)ctx = result < 0 ? *err : (struct error){0};
    ((struct error *)ctx)->code = result;
}

static int write_store(struct handover *h, struct error *err)
{
    const char *path = handover_store_path(h), *beside = arena_printf(h->arena, "%s.new", path);
    static const char *const stale[] = {".new", ".new-wal", "-wal", ".given_back"};
    for (size_t i = 0; i < ARRAY_COUNT(stale); i++)
        (void)unlink(arena_printf(h->arena, "%s%s", path, stale[i]));
    struct store_item *items = arena_calloc(h->arena, h->records.count + 1, sizeof(*items));
    size_t count = 0;
    MAP_FOREACH (&h->records, entry) {
        const struct agent_record *record = entry->value;
        items[count++] = (struct store_item){record->key, record->value, record->size};
    }
    items[count++] = store_make_format_item(&agent_format, h->arena);
    struct store *store;
    int r = store_sqlite_open(beside, &store, err);
    if (r < 0)
        return r;
    store_apply(store, items, count, on_stored, err);
    store_flush(store);
    store_free(store); // moves its log into the file
    if (err->code == 0 && handover_exists(arena_printf(h->arena, "%s-wal", beside)))
        return error_set(err, -EIO, "Failed to complete '%s'. Is the disk full?", beside);
    return err->code < 0 ? err->code : handover_commit(beside, path, err);
}

// Mesos may have left very many files, so a thread deletes them.
static int discard(struct agent_daemon *d, const char *path, struct error *err)
{
    AUTO_FREE char *trash = agent_sandbox_name_trash(d, 0);
    AUTO_FREE char *folder = mem_strndup(trash, (size_t)(strrchr(trash, '/') - trash));
    if (!handover_exists(path) || path_make_directories(folder, 0700, NULL) < 0 ||
        rename(path, trash) < 0)
        return path_remove_tree(path, err);
    agent_sandbox_discard(d, trash);
    return 0;
}

// Runs at each start behind the fence, since the last one may have been killed.
static int settle(struct agent_daemon *d, struct handover *h, struct error *err)
{
    const char *slaves = HANDOVER_PATH(h, h->work_dir, "meta/slaves");
    int r = handover_arrange(h, false, err);
    for (char **name = handover_list(h, slaves); r == 0 && *name != NULL; name++)
        if (strcmp(*name, "latest") != 0)
            r = discard(d, HANDOVER_PATH(h, slaves, *name), err);
    // A second link that leads nowhere: at the fence, Mesos' agent advises to remove `latest`.
    const char *resources = HANDOVER_PATH(h, h->work_dir, "meta/resources");
    const char *state = HANDOVER_PATH(h, resources, "resources_and_operations.state");
    struct stat there;
    if (r < 0 || (lstat(state, &there) == 0 && S_ISLNK(there.st_mode)) ||
        (r = discard(d, resources, err)) < 0)
        return r;
    if (mkdir(resources, 0755) < 0 || symlink("this agent" HANDOVER_FENCE, state) < 0)
        log_warning("Failed to create '%s': %s", state, strerror(errno));
    return 0;
}

// ---- the calls ----

static struct takeover takeover_make(struct agent_daemon *d)
{
    return (struct takeover){.h = handover_make(d->work_dir, d->runtime_dir, d->flags->strict),
                             .daemon = d};
}

static bool is_due(struct handover *h)
{
    return !handover_exists(handover_store_path(h)) &&
           (handover_find_agent(h) != NULL ||
            handover_exists(HANDOVER_PATH(h, h->work_dir, "meta/resources/resources.info")));
}

// Logs the lines of the report that begin with `word`.
static void log_lines(struct handover *h, const char *word)
{
    char *rest = arena_strdup(h->arena, h->report.data);
    for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
        if (text_starts_with(line, word))
            log_warning("Taking over from Apache Mesos %s", line);
}

static int survey_or_refuse(struct takeover *t, struct error *err)
{
    struct handover *h = &t->h;
    pid_t pid = handover_find_mesos(h);
    if (pid != 0) {
        return error_set(err, -EBUSY,
                         "An agent of Apache Mesos still runs in --work_dir=%s (process %d). Stop "
                         "it first. Nothing was changed",
                         h->work_dir, (int)pid);
    }
    // Giving back may have been killed after its commit.
    int r = handover_is_fenced(h) ? handover_arrange(h, true, err) : 0;
    if (r < 0)
        return r;
    survey(t);
    if (h->block_count == 0)
        return 0;
    log_lines(h, "blocks");
    return error_set(err, -EBUSY,
                     "This agent cannot take over from Apache Mesos, for the reasons above. No "
                     "task was ended. Remove the reasons, or start Mesos' agent again%s, before "
                     "its executors stop waiting (--recovery_timeout, 15 minutes by default)",
                     handover_is_fenced(h) ? " after mesos-agent --give_back" : "");
}

int agent_takeover_check(struct agent_daemon *d, struct error *err)
{
    AUTO_TAKEOVER struct takeover t = takeover_make(d);
    bool is_ours = handover_exists(handover_store_path(&t.h));
    int r = (is_ours ? handover_is_fenced(&t.h) : handover_find_agent(&t.h) != NULL)
                ? 0
                : agent_predecessor_check(d, err);
    if (r == 0 && is_due(&t.h))
        return survey_or_refuse(&t, err);
    const char *slaves = HANDOVER_PATH(&t.h, d->work_dir, "meta/slaves");
    if (r == 0 && !is_ours && handover_exists(slaves) && !handover_is_fenced(&t.h)) {
        log_warning("%s holds the state of an agent of Apache Mesos, which is not taken over: it "
                    "names no latest agent. This is a new agent",
                    slaves);
    }
    return r;
}

int agent_takeover_run(struct agent_daemon *d, struct error *err)
{
    AUTO_TAKEOVER struct takeover t = takeover_make(d);
    struct handover *h = &t.h;
    if (!is_due(h)) {
        bool is_taken = handover_is_fenced(h) && handover_exists(handover_store_path(h));
        return is_taken ? settle(d, h, err) : 0;
    }
    // Survey again: only since this agent has the port can Mesos' agent not have run.
    t.waits_left = HELPER_WAITS_MAX;
    int r = survey_or_refuse(&t, err);
    if (r < 0)
        return r;
    const char *id = h->self != NULL ? h->self->info->id->value : "";
    if ((r = handover_set_fence(h, id, true, err)) < 0 || (r = write_containers(&t, err)) < 0 ||
        (r = write_store(h, err)) < 0 || (r = settle(d, h, err)) < 0)
        return error_wrap(err, r, "Failed to take over from Apache Mesos. No task was ended");
    log_lines(h, "ends");
    log_lines(h, "notes");
    log_info("Took over agent %s from Apache Mesos: %zu tasks. The way back is mesos-agent "
             "--give_back",
             id[0] != '\0' ? id : "without an id", h->task_count);
    return 0;
}

int agent_takeover_report(struct agent_daemon *d, struct error *err)
{
    AUTO_TAKEOVER struct takeover t = takeover_make(d);
    struct handover *h = &t.h;
    struct error why;
    if (is_due(h))
        survey(&t);
    else
        handover_say(h, "notes", "%s holds no state of Apache Mesos to take over", h->work_dir);
    if (h->self == NULL && !handover_is_fenced(h) && agent_predecessor_check(d, &why) < 0)
        handover_say(h, "blocks", "%s", why.text);
    if (handover_find_mesos(h) != 0)
        handover_say(h, "notes", "Mesos' agent still runs, and must be stopped first");
    if (h->block_count == 0)
        dry_run_try_master(d, h);
    fputs(h->report.data != NULL ? h->report.data : "", stdout);
    return h->block_count == 0 ? 0 : error_set(err, -EBUSY, "This agent cannot take over");
}

const char *agent_takeover_find_ip(struct agent_daemon *d, const char *local_ip)
{
    AUTO_HANDOVER struct handover h = handover_make(d->work_dir, d->runtime_dir, false);
    const char *ip = handover_read_text(&h, HANDOVER_PATH(&h, d->runtime_dir, ADDRESS_FILE));
    struct sockaddr_in address = {.sin_family = AF_INET};
    if (inet_pton(AF_INET, ip, &address.sin_addr) != 1)
        return arena_strdup(d->arena, local_ip);
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_here = fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0;
    return arena_strdup(d->arena, is_here ? ip : local_ip);
}
