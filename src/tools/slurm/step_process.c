// SPDX-License-Identifier: Apache-2.0
//
// What a script or a task starts with: the limits of its submitter, its GPUs and its files.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>

#include "base/fd.h"
#include "base/mem.h"
#include "env/env.h"
#include "net/launch_ports.h"
#include "slurm/step.h"

static const struct {
    const char *name;
    int resource;
} limits[] = {{"AS", RLIMIT_AS},         {"CORE", RLIMIT_CORE},   {"CPU", RLIMIT_CPU},
              {"DATA", RLIMIT_DATA},     {"FSIZE", RLIMIT_FSIZE}, {"MEMLOCK", RLIMIT_MEMLOCK},
              {"NOFILE", RLIMIT_NOFILE}, {"NPROC", RLIMIT_NPROC}, {"RSS", RLIMIT_RSS},
              {"STACK", RLIMIT_STACK}};

static struct rlimit usual_files; // before slurm_allow_many_files; all 0: it was not called

void slurm_allow_many_files(bool is_wanted)
{
    struct rlimit *usual = &usual_files;
    if (usual->rlim_max != 0 || getrlimit(RLIMIT_NOFILE, usual) == 0)
        setrlimit(RLIMIT_NOFILE,
                  &(struct rlimit){is_wanted ? usual->rlim_max : usual->rlim_cur, usual->rlim_max});
}

static bool names(const struct words *list, const char *name)
{
    WORDS_FOREACH (list, one)
        if (strcasecmp(one, name) == 0)
            return true;
    return false;
}

bool slurm_is_limit_list(struct arena *arena, const char *list)
{
    struct words given = words_split(arena, list, ',');
    struct words known = words_split(arena, "ALL,NONE", ',');
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++)
        words_add(&known, limits[i].name);
    WORDS_FOREACH (&given, one)
        if (!names(&known, one))
            return false;
    return true;
}

void slurm_put_limits(struct words *spec, const char *list)
{
    struct words given = words_split(spec->arena, list, ',');
    bool takes_all = given.count == 0 || names(&given, "ALL");
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++) {
        struct rlimit own;
        if (!(takes_all || names(&given, limits[i].name)) ||
            getrlimit(limits[i].resource, &own) < 0)
            continue;
        if (limits[i].resource == RLIMIT_NOFILE && usual_files.rlim_max != 0)
            own = usual_files;
        // A login's small limit of locked memory would break the fast networks of MPI.
        bool only_raises = limits[i].resource == RLIMIT_MEMLOCK && list == NULL;
        words_addf(spec, "limit_%s=%s%llu", limits[i].name, only_raises ? "+" : "",
                   (unsigned long long)own.rlim_cur);
    }
}

void slurm_set_limits(const struct words *spec)
{
    for (size_t i = 0; i < ARRAY_COUNT(limits); i++) {
        const char *text = words_get(spec, arena_printf(spec->arena, "limit_%s", limits[i].name));
        struct rlimit own;
        if (text == NULL || getrlimit(limits[i].resource, &own) < 0)
            continue;
        rlim_t wanted = (rlim_t)strtoull(text, NULL, 10);
        wanted = wanted < own.rlim_max ? wanted : own.rlim_max;
        if (wanted > own.rlim_cur || (wanted < own.rlim_cur && text[0] != '+'))
            setrlimit(limits[i].resource, &(struct rlimit){wanted, own.rlim_max});
    }
}

void slurm_put_devices(const struct words *of_job, const char *list, struct words *environment)
{
    static const char *const others[] = {"GPU_DEVICE_ORDINAL", "ZE_AFFINITY_MASK"};
    words_putf(environment, "CUDA_VISIBLE_DEVICES=%s", list);
    for (size_t i = 0; i < ARRAY_COUNT(others); i++)
        if (words_get(of_job, others[i]) != NULL)
            words_putf(environment, "%s=%s", others[i], list);
}

void slurm_put_mpi_ports(const char *range, struct words *environment)
{
    struct launch_ports ports;
    if (range == NULL || launch_ports_parse(range, &ports, NULL) < 0)
        return;
    const char **pairs = launch_ports_mpi_variables(environment->arena, ports, environment->items);
    for (; *pairs != NULL; pairs++)
        words_add(environment, *pairs);
}

void slurm_put_script_ports(const char *range, struct words *environment)
{
    struct launch_ports ports;
    if (range == NULL || launch_ports_parse(range, &ports, NULL) < 0)
        return;
    slurm_put_mpi_ports(range, environment);
    const char **pairs = launch_ports_script_variables(
        environment->arena, ports, (unsigned)env_random_u64(), environment->items);
    for (; *pairs != NULL; pairs++)
        words_put(environment, *pairs);
}

int slurm_open(const char *path, int flags)
{
    int fd = open(path, flags, 0666);
    const char *slash = strrchr(path, '/');
    if (fd >= 0 || errno != ENOENT || (flags & O_CREAT) == 0 || slash == NULL || slash == path)
        return fd >= 0 ? fd : -errno;
    AUTO_FREE char *folder = mem_strndup(path, (size_t)(slash - path));
    int r = path_make_directories(folder, 0777, NULL);
    if (r < 0)
        return r;
    fd = open(path, flags, 0666);
    return fd >= 0 ? fd : -errno;
}

bool slurm_is_mpi_daemon(const char *program)
{
    const char *name = basename(program);
    return strcmp(name, "hydra_pmi_proxy") == 0 || strcmp(name, "orted") == 0 ||
           strcmp(name, "prted") == 0;
}
