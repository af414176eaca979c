// SPDX-License-Identifier: Apache-2.0

#include "container/default_limits.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/settings.h"
#include "container/cgroup_driver.h"
#include "container/container.h"

// The default share of the machine's processes is the one that systemd gives to a service.
enum { PIDS_PERCENT = 15, PIDS_DEFAULT_MIN = 1024, PIDS_MIN = 16, PIDS_MAX = 4 << 20 };

enum { LIMIT_CPUS, LIMIT_MEM, LIMIT_PIDS, LIMIT_COUNT };

static const struct {
    const char *name; // in the flag
    const char *what; // in messages
    const char *isolator;
    const char *replaced; // an isolator that would measure the same a second time
    uint32_t controllers;
} kinds[LIMIT_COUNT] = {
    {"cpus", "CPUs", "cgroups/cpu", "posix/cpu", CGROUP_BIT(CPU) | CGROUP_BIT(CPUACCT)},
    {"mem", "memory", "cgroups/mem", "posix/mem", CGROUP_BIT(MEMORY)},
    {"pids", "processes", "cgroups/pids", NULL, CGROUP_BIT(PIDS)},
};

static int parse(const char *text, bool ret_is_wished[LIMIT_COUNT], struct error *err)
{
    AUTO_FREE char *copy = mem_strdup(text != NULL ? text : "");
    for (char *rest = copy, *name; (name = settings_next(&rest, ",")) != NULL;) {
        size_t i = 0;
        while (i < LIMIT_COUNT && strcmp(kinds[i].name, name) != 0)
            i++;
        if (i == LIMIT_COUNT)
            return error_set(err, -EINVAL,
                             "Flag 'container_limits' takes cpus, mem and pids, not '%s'", name);
        ret_is_wished[i] = true;
    }
    return 0;
}

int default_limits_check(const struct containerizer_options *options, struct error *err)
{
    bool is_wished[LIMIT_COUNT] = {false};
    int code = parse(options->container_limits, is_wished, err);
    if (code < 0 || options->cgroups_pids_max == 0)
        return code;
    if (options->cgroups_pids_max < PIDS_MIN || options->cgroups_pids_max > PIDS_MAX)
        return error_set(err, -EINVAL, "Flag 'cgroups_pids_max' must be between %d and %d",
                         PIDS_MIN, PIDS_MAX);
    struct isolation isolation;
    if (is_wished[LIMIT_PIDS] || (code = isolation_parse(options->isolation, &isolation, err)) < 0)
        return code;
    if (!isolation_names(&isolation, "cgroups/pids"))
        return error_set(err, -EINVAL,
                         "Flag 'cgroups_pids_max' needs 'pids' in --container_limits, or "
                         "'cgroups/pids' in --isolation");
    return 0;
}

static uint64_t read_setting(const char *path)
{
    AUTO_FREE char *text = NULL;
    return file_read(path, 64, &text, NULL, NULL) < 0 ? PIDS_MAX : strtoull(text, NULL, 10);
}

static uint64_t default_pids_max(void)
{
    uint64_t pids = read_setting("/proc/sys/kernel/pid_max");
    uint64_t threads = read_setting("/proc/sys/kernel/threads-max");
    uint64_t share = (pids < threads ? pids : threads) * PIDS_PERCENT / 100;
    return share > PIDS_DEFAULT_MIN ? share : PIDS_DEFAULT_MIN;
}

static bool has_file(const struct cgroup_driver *driver, int controller, const char *name)
{
    return faccessat(driver->bases[driver->base_of[controller]].fd, name, F_OK, 0) == 0;
}

// Sets the options that make the limit a hard one, as far as the kernel has their files.
static void tighten(struct containerizer_options *options, const struct cgroup_driver *driver,
                    int kind)
{
    bool is_v1 = driver->ops->version == 1;
    if (kind == LIMIT_CPUS && has_file(driver, CGROUP_CPU, is_v1 ? "cpu.cfs_quota_us" : "cpu.max"))
        options->cgroups_enable_cfs = true;
    else if (kind == LIMIT_CPUS)
        log_warning("This agent can only share CPUs by weight: the kernel has no CPU quotas");
    if (kind == LIMIT_MEM &&
        has_file(driver, CGROUP_MEMORY, is_v1 ? "memory.memsw.limit_in_bytes" : "memory.swap.max"))
        options->cgroups_limit_swap = true;
    else if (kind == LIMIT_MEM)
        log_info("This agent cannot limit swap: the kernel does not count it");
    if (kind == LIMIT_PIDS && options->cgroups_pids_max == 0)
        options->cgroups_pids_max = default_pids_max();
}

// Tries a controller. Only a trial shows whether it is mounted, writable, and can be delegated.
static int try_limit(struct containerizer *c, int kind, uint32_t wanted, struct error *err)
{
    struct cgroup_driver *driver = NULL;
    int code = cgroup_driver_new(&c->options, wanted, false, &driver, err);
    if (code < 0)
        return code;
    tighten(&c->options, driver, kind);
    cgroup_driver_free(driver);
    return 0;
}

void default_limits_choose(struct containerizer *c)
{
    bool is_wished[LIMIT_COUNT] = {false};
    (void)parse(c->options.container_limits, is_wished, NULL); // default_limits_check has passed
    struct error err;
    if (memchr(is_wished, true, sizeof(is_wished)) != NULL &&
        containerizer_find_cgroup(c, &err) < 0) {
        log_warning(DEFAULT_LIMITS_MARK "This agent cannot limit tasks: %s", err.text);
        return;
    }
    for (int i = 0; i < LIMIT_COUNT; i++) {
        uint32_t wanted = isolation_controllers(&c->isolation) | kinds[i].controllers;
        if (!is_wished[i])
            continue;
        if (try_limit(c, i, wanted, &err) < 0) {
            log_warning(DEFAULT_LIMITS_MARK "This agent cannot limit the %s of tasks: %s",
                        kinds[i].what, err.text);
            continue;
        }
        isolation_add(&c->isolation, kinds[i].isolator, kinds[i].replaced);
        log_info("This agent limits the %s of tasks", kinds[i].what);
    }
}

void default_limits_report(const struct containerizer *c)
{
    const struct cgroup_driver *driver = c->driver;
    if (geteuid() != 0 || c->options.lacks_mesos)
        return; // it could not, or Docker's engine sets the limits
    if (driver != NULL &&
        (cgroup_driver_has(driver, CGROUP_CPU) || cgroup_driver_has(driver, CGROUP_MEMORY)))
        return;
    if (driver != NULL && cgroup_driver_has(driver, CGROUP_PIDS) && c->options.cgroups_pids_max > 0)
        return;
    bool has_asked = c->options.container_limits != NULL && c->options.container_limits[0] != '\0';
    log_warning("This agent limits nothing, so one task can take all memory, CPUs and processes of "
                "the machine%s",
                has_asked ? "" : ". --container_limits=cpus,mem,pids prevents that");
}

bool containerizer_caps_cpus(const struct containerizer *c)
{
    return c->options.cgroups_enable_cfs;
}
