// SPDX-License-Identifier: Apache-2.0

#include "container/features/features.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "check/command.h"
#include "container/container.h"
#include "container/features/resolver.h"
#include "container/parts.h"

// ---- tools for trials ----

const char *features_find_program(struct containerizer *c, const char *name)
{
    const char *own = getenv("PATH");
    AUTO_FREE char *file = NULL;
    if (command_find_program(name, own != NULL ? own : ORDER_PATH_DEFAULT, &file, NULL) < 0)
        return NULL;
    return file[0] == '/' ? arena_strdup(c->arena, file) : NULL;
}

struct thread_trial {
    int (*run)(void);
    int result;
};

static void *run_trial(void *ctx)
{
    struct thread_trial *trial = ctx;
    trial->result = trial->run();
    return NULL;
}

int features_try_on_thread(int (*trial)(void))
{
    struct thread_trial order = {.run = trial};
    pthread_t thread;
    int code = pthread_create(&thread, NULL, run_trial, &order);
    if (code != 0)
        return -code;
    (void)pthread_join(thread, NULL);
    return order.result;
}

// ---- mounts, which most features need ----

static int try_mount_namespace(void)
{
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_SLAVE | MS_REC, NULL) < 0)
        return -errno;
    // The call is invalid. Only a kernel that lacks it says ENOSYS.
    return syscall(SYS_mount_setattr, -1, "", 0, NULL, 0) < 0 && errno == ENOSYS ? -ENOSYS : 0;
}

int features_try_mounts(const struct containerizer *c, struct error *what)
{
    if (c->options.lacks_mesos)
        return error_set(what, -ENOTSUP, "Add 'mesos' to the agent's --containerizers");
    if (geteuid() != 0)
        return error_set(what, -EPERM, "Run the agent as root");
    int code = features_try_on_thread(try_mount_namespace);
    if (code == -ENOSYS)
        return error_set(what, code, "The kernel is too old. Install Linux 5.12 or later");
    if (code < 0)
        return error_set(what, code,
                         "The agent may not mount (%s). Give it CAP_SYS_ADMIN, or run it outside "
                         "a container",
                         strerror(-code));
    return 0;
}

// ---- images ----

static int try_images(struct containerizer *c, struct error *what)
{
    c->options.has_images = true;
    isolation_add(&c->isolation, "filesystem/linux", NULL);
    isolation_add(&c->isolation, "volume/secret", NULL);
    return error_set(what, 0, "Docker and OCI images");
}

bool containerizer_runs_oci(const struct containerizer *c)
{
    AUTO_FREE char *most = NULL;
    return geteuid() == 0 && c->options.has_images && c->options.switch_user &&
           !c->options.lacks_mesos && containerizer_isolates(c, "filesystem/linux") &&
           file_read("/proc/sys/user/max_user_namespaces", 64, &most, NULL, NULL) == 0 &&
           most[0] != '0';
}

// ---- GPUs ----

static bool file_starts_with(const char *directory, const char *name, const char *start)
{
    AUTO_FREE char *path = mem_printf("%s/%s", directory, name);
    AUTO_FREE char *text = NULL;
    return file_read(path, 64, &text, NULL, NULL) == 0 && text_starts_with(text, start);
}

// Whether the PCI device is an NVIDIA GPU, and not set aside for virtual machines.
static bool is_nvidia_card(const char *directory)
{
    char driver[PATH_MAX] = "";
    if (!file_starts_with(directory, "vendor", "0x10de") ||
        !file_starts_with(directory, "class", "0x03"))
        return false;
    AUTO_FREE char *link = mem_printf("%s/driver", directory);
    return readlink(link, driver, sizeof(driver) - 1) < 0 || strstr(driver, "vfio") == NULL;
}

bool features_see_nvidia_gpu(void)
{
    glob_t found;
    bool has_seen = glob("/dev/nvidia[0-9]*", GLOB_NOSORT, NULL, &found) == 0;
    globfree(&found);
    if (has_seen || glob("/sys/bus/pci/devices/*", GLOB_NOSORT, NULL, &found) != 0)
        return has_seen;
    for (size_t i = 0; i < found.gl_pathc && !has_seen; i++)
        has_seen = is_nvidia_card(found.gl_pathv[i]);
    globfree(&found);
    return has_seen;
}

// Turns gpu/nvidia on, even without a GPU, so that an agent notices when its former GPUs are gone.
static int try_gpus(struct containerizer *c, struct error *what)
{
    if (containerizer_isolates(c, "gpu/nvidia"))
        return 0;
    if (c->options.has_given_gpus)
        return error_set(what, 0, "those that --resources names");
    if (c->driver == NULL)
        return error_set(what, -ENOTSUP, "Give the agent cgroups, with --launcher=linux");
    isolation_add(&c->isolation, "filesystem/linux", NULL);
    isolation_add(&c->isolation, "gpu/nvidia", NULL);
    c->features.seeks_gpus = true;
    return 0;
}

// Notes the finding for GPUs, which is known only after the isolator's start and the recovery.
static void note_gpus(struct containerizer *c)
{
    struct feature_finding *finding = &c->features.all[FEATURE_GPUS];
    const struct broken_part *broken = map_get(parts_broken(c), "gpu/nvidia");
    size_t count = containerizer_gpu_count(c);
    bool has_own_count = finding->state == FEATURE_ON && c->options.has_given_gpus;
    if (finding->state == FEATURE_OFF || (has_own_count && broken == NULL))
        return;
    if (broken != NULL) {
        *finding = (struct feature_finding){FEATURE_MISSING, .what = broken->why};
    } else if (count > 0) {
        error_set(&finding->what, 0, "%zu of NVIDIA", count);
    } else if (finding->state == FEATURE_ON || !features_see_nvidia_gpu()) {
        finding->state = FEATURE_NONE;
        error_set(&finding->what, 0, "no GPU of NVIDIA found");
    }
}

// ---- the table ----

static const struct {
    const char *name;
    int (*try_it)(struct containerizer *c, struct error *what);
} rows[FEATURE_COUNT] = {
    [FEATURE_IMAGES] = {"images", try_images},
    [FEATURE_GPUS] = {"gpus", try_gpus},
    [FEATURE_BRIDGE] = {"bridge", bridge_try},
    [FEATURE_DNS] = {"dns", resolver_try}, // after the bridge, on which it listens too
};

const char *feature_name(enum feature feature)
{
    return rows[feature].name;
}

const char *feature_state_name(enum feature_state state)
{
    static const char *const names[] = {"off", "on", "none", "missing"};
    return names[state];
}

const struct feature_finding *features_find(const struct containerizer *c, enum feature feature)
{
    return &c->features.all[feature];
}

void features_put_lacks(const struct containerizer *c, struct buf *list)
{
    if (c->features.all[FEATURE_IMAGES].state == FEATURE_MISSING)
        buf_puts(list, "images\n");
    if (c->features.all[FEATURE_BRIDGE].state == FEATURE_MISSING &&
        c->options.network_cni_config_dir == NULL)
        buf_puts(list, "network/cni\n");
}

static int parse(const char *text, bool is_wished[FEATURE_COUNT], struct error *err)
{
    AUTO_FREE char *copy = mem_strdup(text != NULL ? text : "");
    for (char *rest = copy, *name; (name = settings_next(&rest, ",")) != NULL;) {
        size_t i = 0;
        while (i < FEATURE_COUNT && strcmp(rows[i].name, name) != 0)
            i++;
        if (i == FEATURE_COUNT)
            return error_set(err, -EINVAL,
                             "Flag 'node_features' takes images, gpus, bridge and dns, not '%s'",
                             name);
        is_wished[i] = true;
    }
    return 0;
}

int features_check(const struct containerizer_options *options, struct error *err)
{
    bool is_wished[FEATURE_COUNT] = {false};
    int code = parse(options->node_features, is_wished, err);
    if (code == 0)
        code = bridge_check_subnets(options, err);
    return code < 0 ? code : resolver_check(options, err);
}

void features_choose(struct containerizer *c)
{
    bool is_wished[FEATURE_COUNT] = {false};
    struct error no_mounts = {0};
    c->features.resolver = resolver_new(c);
    (void)parse(c->options.node_features, is_wished, NULL); // features_check has passed
    if (memchr(is_wished, true, sizeof(is_wished)) == NULL)
        return;
    bool has_mounts = features_try_mounts(c, &no_mounts) == 0;
    for (size_t i = 0; i < FEATURE_COUNT; i++) {
        struct feature_finding *finding = &c->features.all[i];
        if (!is_wished[i])
            continue;
        if (has_mounts)
            finding->state = rows[i].try_it(c, &finding->what) == 0 ? FEATURE_ON : FEATURE_MISSING;
        else if (i == FEATURE_IMAGES && c->options.has_images)
            *finding =
                (struct feature_finding){FEATURE_ON, .what = {.text = "by --image_providers"}};
        else
            *finding = (struct feature_finding){FEATURE_MISSING, .what = no_mounts};
    }
}

// The work directory lists the features that the node has had, until the flag stops naming them.
// Lost GPUs are a broken part already.
static void note_losses(struct containerizer *c)
{
    AUTO_FREE char *path = mem_printf("%s/meta/" FEATURES_FILE, c->options.work_dir);
    AUTO_FREE char *former = NULL;
    AUTO_BUF struct buf names = BUF_INIT;
    bool was_on[FEATURE_COUNT] = {false};
    if (file_read(path, 256, &former, NULL, NULL) == 0)
        (void)parse(former, was_on, NULL);
    for (size_t i = 0; i < FEATURE_COUNT; i++) {
        struct feature_finding *finding = &c->features.all[i];
        finding->is_lost = was_on[i] && finding->state == FEATURE_MISSING;
        if (i != FEATURE_GPUS && (finding->state == FEATURE_ON || finding->is_lost))
            buf_printf(&names, "%s%s", names.size > 0 ? "," : "", rows[i].name);
    }
    if (names.size == 0)
        (void)unlink(path);
    else if (!text_is_equal(former, names.data))
        (void)file_replace(path, names.data, names.size, 0644, NULL); // or else at the next start
}

void features_report(struct containerizer *c)
{
    AUTO_BUF struct buf lines = BUF_INIT;
    AUTO_FREE char *path = mem_printf("%s/" FEATURES_FILE, c->options.runtime_dir);
    struct error err;
    note_gpus(c);
    note_losses(c);
    for (size_t i = 0; i < FEATURE_COUNT; i++) {
        const struct feature_finding *finding = &c->features.all[i];
        if (finding->state == FEATURE_OFF)
            continue;
        if (finding->state == FEATURE_MISSING)
            log_warning("This node lacks the feature '%s': %s", rows[i].name, finding->what.text);
        else
            log_info("The feature '%s' of this node: %s", rows[i].name, finding->what.text);
        buf_printf(&lines, "%s %s ", rows[i].name, feature_state_name(finding->state));
        text_put_visible(&lines, finding->what.text);
        buf_putc(&lines, '\n');
    }
    if (lines.size == 0)
        (void)unlink(path);
    else if (file_replace(path, lines.data, lines.size, 0644, &err) < 0)
        log_warning("The node's features were not written down: %s", err.text);
}
