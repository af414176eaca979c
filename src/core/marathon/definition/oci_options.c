// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/oci_options.h"

#include <stdlib.h>
#include <strings.h>

#include "base/mem.h"
#include "marathon/definition/runtime.h"
#include "marathon/definition/volume.h"
#include "model/file_bundle.h"
#include "model/oci_rules.h"
#include "model/volume_path.h"

#define NEEDS_OCI "needs a container with \"runtime\": \"oci\""

enum { HOSTNAME_SIZE_MAX = 64, BESIDE_COUNT_MAX = 1000 };

// Returns the bits for "ALL", "CHOWN" or "cap_chown", or 0 for an unknown name.
static uint64_t find_capabilities(const char *name)
{
    const ProtobufCEnumDescriptor *known = &mesos__v1__capability_info__capability__descriptor;
    if (text_is_equal_nocase(name, "ALL"))
        return UINT64_MAX;
    name += strncasecmp(name, "CAP_", 4) == 0 ? 4 : 0;
    for (size_t i = 0; i < known->n_values; i++) {
        int number = known->values[i].value - MESOS__V1__CAPABILITY_INFO__CAPABILITY__CHOWN;
        if (number >= 0 && number < 64 && text_is_equal_nocase(name, known->values[i].name))
            return UINT64_C(1) << number;
    }
    return 0;
}

static void drop_of_container(struct problems *p, Marathon__Container *c)
{
    const struct {
        const char *name;
        bool is_given;
    } fields[] = {
        {"hostname", c->hostname != NULL},
        {"readOnly", c->read_only},
        {"init", c->init},
        {"stopSignal", c->stop_signal != NULL},
        {"capDrop", c->n_cap_drop > 0},
        {"capAdd", c->n_cap_add > 0},
        {"openFiles", c->has_open_files},
        {"unsetEnv", c->n_unset_env > 0},
    };
    const struct place *at = PLACE(NULL, "container");
    for (size_t i = 0; i < ARRAY_COUNT(fields); i++)
        if (fields[i].is_given)
            problem_add_unknown(p, NULL, PLACE(at, fields[i].name), NULL);
    c->hostname = c->stop_signal = NULL;
    c->has_read_only = c->read_only = c->has_init = c->init = c->has_open_files = false;
    WIRE_CLEAR(c, cap_drop);
    WIRE_CLEAR(c, cap_add);
    WIRE_CLEAR(c, unset_env);
}

void oci_options_drop(struct problems *p, Marathon__App *app)
{
    if (app->container != NULL)
        drop_of_container(p, app->container);
    WIRE_FOREACH (app, health_checks, check) {
        Marathon__HealthCommand *command = check->command;
        const struct place *at = PLACE_ITEM(NULL, "healthChecks", check_index);
        if (WIRE_GET(command, n_arguments) > 0 && problem_takes_unknown(p))
            problem_add_unknown(p, NULL, PLACE(at, "command/arguments"), NULL);
        if (command != NULL)
            *command = (Marathon__HealthCommand){.base = command->base, .value = command->value};
    }
}

// ---- checking ----

static bool is_made_of(const char *text, const char *letters, size_t size_min, size_t size_max)
{
    size_t size = strspn(text, letters);
    return text[size] == '\0' && size >= size_min && size <= size_max;
}

static void check_volume(struct problems *p, const Marathon__Volume *volume, bool is_oci,
                         const struct place *at)
{
    const char *path = volume_path_clean(p->arena, volume->container_path);
    bool is_file = volume->secret != NULL && !volume->directory;
    if (!is_oci && (volume->tmpfs || volume->directory || volume->file_mode != NULL ||
                    volume->sub_path != NULL))
        problem_add(p, at, "with 'tmpfs', 'directory', 'fileMode' or 'subPath' " NEEDS_OCI);
    if (volume->tmpfs && (path[0] != '/' || !bundle_path_is_plain(path + 1)))
        problem_add_member(p, at, "containerPath", "of a tmpfs must be an absolute path below '/'");
    if (volume->tmpfs && text_is_equal(volume->mode, "RO"))
        problem_add_member(p, at, "mode", "must be RW for a tmpfs");
    if (volume->directory && volume->secret == NULL)
        problem_add_member(p, at, "directory", "is for a 'secret'");
    if (volume->file_mode != NULL &&
        (!is_made_of(volume->file_mode, "01234567", 3, 4) || !(is_file || volume->tmpfs)))
        problem_add_member(
            p, at, "fileMode",
            "must be octal, such as \"0555\", and is for a tmpfs or a secret's file");
    if (volume->sub_path != NULL &&
        (volume->volume == NULL || !bundle_path_is_plain(volume->sub_path)))
        problem_add_member(p, at, "subPath",
                           "must be a relative path in a named 'volume', such as data/logs");
    if (volume->no_copy && (!is_oci || volume->volume == NULL))
        problem_add_member(p, at, "noCopy", "is for a named 'volume', and " NEEDS_OCI);
    if (volume->n_beside > (volume->volume != NULL ? BESIDE_COUNT_MAX : 0))
        problem_add_member(p, at, "beside", "is for a named 'volume', and takes at most %d names",
                           BESIDE_COUNT_MAX);
    WIRE_FOREACH (volume, beside, name)
        if (!volume_name_is_valid(name))
            problem_add(p, PLACE_ITEM(at, "beside", name_index), VOLUME_NAME_RULE);
}

static void check_container(struct problems *p, const Marathon__Container *c,
                            const struct place *at)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
    if (c->hostname != NULL && !is_made_of(c->hostname, letters, 1, HOSTNAME_SIZE_MAX))
        problem_add_member(p, at, "hostname", "must be 1 to %d letters, digits, '_', '.' and '-'",
                           HOSTNAME_SIZE_MAX);
    if (oci_stop_signal(&(Meseta__ImageRuntime){.stopsignal = c->stop_signal}, &(int){0}, NULL) < 0)
        problem_add_member(p, at, "stopSignal", "must be a signal, such as SIGQUIT");
    WIRE_FOREACH (c, cap_drop, name)
        if (find_capabilities(name) == 0)
            problem_add(p, PLACE_ITEM(at, "capDrop", name_index),
                        "must be ALL, or a capability such as CHOWN");
    WIRE_FOREACH (c, cap_add, name)
        if (find_capabilities(name) == 0 || (find_capabilities(name) & ~OCI_CAPABILITIES) != 0)
            problem_add(p, PLACE_ITEM(at, "capAdd", name_index),
                        "must be among Docker's default capabilities, such as CHOWN");
    WIRE_FOREACH (c, volumes, one)
        check_volume(p, one, runtime_is_oci(c), PLACE_ITEM(at, "volumes", one_index));
}

void oci_options_check(struct problems *p, const Marathon__App *app, const struct place *at)
{
    if (app->container != NULL)
        check_container(p, app->container, PLACE(at, "container"));
    WIRE_FOREACH (app, health_checks, check) {
        const Marathon__HealthCommand *command = check->command;
        if (WIRE_GET(command, n_arguments) > 0 && (!command->has_shell || command->shell))
            problem_add_member(p, PLACE_ITEM(at, "healthChecks", check_index), "command/arguments",
                               "need \"shell\": false");
    }
}

// ---- the task ----

static void add_volume(Mesos__V1__OciInfo *oci, const Marathon__Volume *volume, struct arena *arena)
{
    uint32_t mode = volume->file_mode != NULL ? (uint32_t)strtoul(volume->file_mode, NULL, 8) : 0;
    if (volume->tmpfs) {
        Mesos__V1__OciInfo__Tmpfs *tmpfs =
            WIRE_NEW(arena, Mesos__V1__OciInfo__Tmpfs, mesos__v1__oci_info__tmpfs);
        tmpfs->path = volume_path_clean(arena, volume->container_path);
        WIRE_SET(tmpfs, size, (uint32_t)volume->size);
        if (volume->file_mode != NULL)
            WIRE_SET(tmpfs, mode, mode);
        WIRE_PUSH(oci, tmpfs, tmpfs);
    } else if (volume->directory || volume->file_mode != NULL) {
        Mesos__V1__OciInfo__SecretFile *file =
            WIRE_NEW(arena, Mesos__V1__OciInfo__SecretFile, mesos__v1__oci_info__secret_file);
        file->path = volume_path_clean(arena, volume->container_path);
        WIRE_SET(file, mode, mode);
        WIRE_SET(file, is_directory, volume->directory);
        file->has_is_copied = file->is_copied = volume->copied;
        WIRE_PUSH(oci, secret_files, file);
    }
}

static Mesos__V1__RLimitInfo *limit_open_files(uint64_t count, struct arena *arena)
{
    Mesos__V1__RLimitInfo *info = WIRE_NEW(arena, Mesos__V1__RLimitInfo, mesos__v1__rlimit_info);
    Mesos__V1__RLimitInfo__RLimit *limit =
        WIRE_NEW(arena, Mesos__V1__RLimitInfo__RLimit, mesos__v1__rlimit_info__rlimit);
    WIRE_SET(limit, type, MESOS__V1__RLIMIT_INFO__RLIMIT__TYPE__RLMT_NOFILE);
    WIRE_SET(limit, soft, count);
    WIRE_SET(limit, hard, count);
    WIRE_RESERVE(arena, info, rlimits, 1);
    WIRE_PUSH(info, rlimits, limit);
    return info;
}

void oci_options_add(Mesos__V1__ContainerInfo *info, const Marathon__Container *container,
                     struct arena *arena)
{
    Mesos__V1__OciInfo *oci = info->oci;
    info->hostname = container->hostname;
    if (container->has_open_files)
        info->rlimit_info = limit_open_files((uint64_t)container->open_files, arena);
    oci->has_read_only = oci->read_only = container->read_only;
    oci->has_init = oci->init = container->init;
    oci->stop_signal = doc_filled(container->stop_signal);
    WIRE_SHARE(oci, unset_variables, container, unset_env);
    WIRE_FOREACH (container, cap_drop, name)
        oci->dropped_capabilities |= find_capabilities(name);
    WIRE_FOREACH (container, cap_add, name)
        oci->dropped_capabilities &= ~find_capabilities(name);
    oci->has_dropped_capabilities = oci->dropped_capabilities != 0;
    WIRE_RESERVE(arena, oci, tmpfs, container->n_volumes);
    WIRE_RESERVE(arena, oci, secret_files, container->n_volumes);
    WIRE_FOREACH (container, volumes, one)
        add_volume(oci, one, arena);
}
