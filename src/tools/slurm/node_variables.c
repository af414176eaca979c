// SPDX-License-Identifier: Apache-2.0
//
// The variables that a node gives to a job's script and tasks. Those that are known at submission
// come with the spec (submit.c), and those of a step come from srun.

#include <arpa/inet.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "slurm/node.h"

#define PATH_DEFAULT "/usr/local/bin:/usr/bin:/bin"
enum { LOGIN_S = 60, LOGIN_SIZE_MAX = 4 << 20 };
enum { NO_LIMIT_S = 365 * 24 * 3600 }; // Slurm puts the end of a job without a limit a year ahead

const char *node_getenv(const char *name)
{
    const char *value = getenv(name);
    return value != NULL ? value : "";
}

// Returns the size of what `command` has printed. `name` is the shell's first argument.
static size_t ask_shell(const char *shell, const char *name, const char *command,
                        const struct words *variables, char **ret_output)
{
    AUTO_CLOSE int fd = memfd_create("output", 0);
    const char *path = arena_printf(variables->arena, "/proc/self/fd/%d", fd);
    pid_t pid = fd >= 0 ? fork() : -1;
    if (pid == 0) {
        alarm(LOGIN_S);
        execle(shell, name, "-c", arena_printf(variables->arena, "%s >%s", command, path), NULL,
               variables->items);
        _exit(1);
    }
    size_t size = 0;
    if (pid > 0 && waitpid(pid, NULL, 0) == pid)
        file_read(path, LOGIN_SIZE_MAX, ret_output, &size, NULL);
    return size;
}

// What the user's login shell sets.
static struct words read_login(struct node *node)
{
    struct words found = {.arena = node->arena};
    words_add(&found, "PATH=" PATH_DEFAULT);
    const struct passwd *user = getpwuid(getuid());
    if (user == NULL)
        return found;
    words_addf(&found, "HOME=%s", user->pw_dir);
    words_addf(&found, "USER=%s", user->pw_name);
    words_addf(&found, "LOGNAME=%s", user->pw_name);
    words_addf(&found, "SHELL=%s", user->pw_shell);
    const char *name = arena_printf(node->arena, "-%s", basename(user->pw_shell));
    AUTO_FREE char *data = NULL;
    size_t size = ask_shell(user->pw_shell, name, "/usr/bin/env -0", &found, &data);
    return size > 0 ? words_unpack(node->arena, data, size) : found;
}

void node_put_name(const char *host, struct words *environment)
{
    words_putf(environment, "SLURMD_NODENAME=%s", host);
    words_putf(environment, "SLURM_TOPOLOGY_ADDR=%s", host);
    words_put(environment, "SLURM_TOPOLOGY_ADDR_PATTERN=node"); // no switches are known
}

void node_put_caller(int fd, struct words *environment)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } peer = {0};
    char ip[INET6_ADDRSTRLEN];
    if (getpeername(fd, &peer.any, &(socklen_t){sizeof(peer)}) < 0)
        return;
    const void *bytes =
        peer.any.sa_family == AF_INET ? (void *)&peer.v4.sin_addr : &peer.v6.sin6_addr;
    if (inet_ntop(peer.any.sa_family, bytes, ip, sizeof(ip)) != NULL)
        words_putf(environment, "SLURM_LAUNCH_NODE_IPADDR=%s", ip);
}

void node_drop_missing_directory(struct words *environment)
{
    const char *directory = words_get(environment, "XDG_RUNTIME_DIR");
    if (directory != NULL && access(directory, F_OK) < 0)
        words_remove(environment, "XDG_RUNTIME_DIR");
}

void node_make_own_variables(struct node *node)
{
    static const char *const prefixes[] = {"MESOS_JOB_",
                                           "MESOS_SANDBOX=",
                                           "MESOS_TASK_ID=",
                                           "CUDA_VISIBLE_DEVICES=",
                                           "NVIDIA_VISIBLE_DEVICES=",
                                           "MESOS_GPUS=",
                                           "CUDA_DEVICE_ORDER=",
                                           "GPU_DEVICE_ORDINAL=",
                                           "ZE_AFFINITY_MASK="};
    struct words *own = &node->own;
    *own = (struct words){.arena = node->arena};
    for (char **at = environ; *at != NULL; at++)
        for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++)
            if (text_starts_with(*at, prefixes[i]))
                words_add(own, *at);
    node_put_name(node->host, own);
    words_addf(own, "SLURM_CPUS_ON_NODE=%" PRId64, node->cpus);
    words_addf(own, SLURM_PARENT "=%d", (int)getpid());
    const char *ports = words_get(&node->spec, "ports");
    if (node->count > 1 && ports != NULL && ports[0] != '\0')
        words_addf(own, LAUNCH_PORTS_VARIABLE "=%s", ports);
    if (node->devices.count == 0)
        return;
    words_addf(own, "SLURM_JOB_GPUS=%s", words_join(&node->numbers, ","));
    words_addf(own, SLURM_DEVICES "%zu=%s", node->rank, words_join(&node->devices, ","));
    // MPICH's mpiexec would put its own node's GPUs over these. With this, a rank inherits the
    // variables of its node's daemon, which has all others from srun.
    if (node->count > 1)
        words_add(own, "HYDRA_ENV=none");
}

// Drops the key of the job that has submitted this job. It would mislead srun.
static struct words without_keys(const struct words *variables)
{
    struct words kept = {.arena = variables->arena};
    WORDS_FOREACH (variables, pair)
        if (!text_starts_with(pair, SLURM_KEY "=") && !text_starts_with(pair, SLURM_KEY_FILE))
            words_add(&kept, pair);
    return kept;
}

static void make_facts(struct node *node, const struct words *addresses)
{
    struct words *all = &node->facts;
    *all = (struct words){.arena = node->arena};
    const char *list = slurm_hosts_fold(&node->hosts);
    words_addf(all, "SLURM_JOB_NODELIST=%s", list);
    words_addf(all, "SLURM_NODELIST=%s", list);
    words_addf(all, "SLURM_JOB_ID=%s", node->job);
    words_addf(all, "SLURM_JOBID=%s", node->job);
    words_addf(all, "SLURM_JOB_UID=%u", (unsigned)getuid());
    words_addf(all, "SLURM_JOB_GID=%u", (unsigned)getgid());
    int64_t now = time(NULL), limit = strtoll(node_getenv("MESOS_JOB_TIME_LIMIT"), NULL, 10);
    words_addf(all, "SLURM_JOB_START_TIME=%" PRId64, now);
    words_addf(all, "SLURM_JOB_END_TIME=%" PRId64, now + (limit > 0 ? limit : NO_LIMIT_S));
    if (getenv("MESOS_JOB_PARTITION") != NULL)
        words_addf(all, "SLURM_JOB_PARTITION=%s", node_getenv("MESOS_JOB_PARTITION"));
    if (getenv("MESOS_JOB_ACCOUNT") != NULL)
        words_addf(all, "SLURM_JOB_ACCOUNT=%s", node_getenv("MESOS_JOB_ACCOUNT"));
    words_addf(all, "HOSTNAME=%s", node->host);
    if (node->key_file == NULL)
        words_addf(all, SLURM_KEY "=%s", node->key);
    words_addf(all, SLURM_HOSTS "=%s", words_join(&node->hosts, ","));
    words_addf(all, SLURM_NODE_NAMES "=%s", node_getenv("MESOS_JOB_NODE_NAMES"));
    words_addf(all, SLURM_NODES "=%s", words_join(addresses, ","));
    if (words_get(&node->spec, "array") != NULL) {
        words_addf(all, "SLURM_ARRAY_JOB_ID=%s", node_getenv("MESOS_JOB_ID"));
        words_addf(all, "SLURM_ARRAY_TASK_ID=%s", node_getenv("MESOS_JOB_INDEX"));
        words_addf(all, "SLURM_ARRAY_TASK_COUNT=%s", node_getenv("MESOS_JOB_COUNT"));
    }
    if (strtol(node_getenv("MESOS_JOB_ATTEMPT"), NULL, 10) > 0)
        words_addf(all, "SLURM_RESTART_COUNT=%s", node_getenv("MESOS_JOB_ATTEMPT"));
}

void node_make_environment(struct node *node, const struct words *addresses)
{
    struct words *all = &node->environment, given = words_select(&node->spec, "env");
    *all = given;
    if (words_get(&node->spec, "login") != NULL) {
        *all = read_login(node);
        WORDS_FOREACH (&given, pair)
            words_put(all, pair);
    }
    *all = without_keys(all);
    node_drop_missing_directory(all);
    WORDS_FOREACH (&node->own, pair)
        words_put(all, pair);
    slurm_put_script_ports(words_get(&node->own, LAUNCH_PORTS_VARIABLE), all);
    // Scripts call srun and scontrol, whatever PATH they have got.
    AUTO_FREE char *folder = path_own_directory();
    const char *path = words_get(all, "PATH"),
               *commands = arena_printf(node->arena, "%s/slurm", folder);
    if (path == NULL || strstr(path, commands) == NULL)
        words_putf(all, "PATH=%s:%s", path != NULL ? path : PATH_DEFAULT, commands);
    make_facts(node, addresses);
    WORDS_FOREACH (&node->facts, pair)
        words_put(all, pair);
}
