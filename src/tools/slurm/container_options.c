// SPDX-License-Identifier: Apache-2.0
//
// The options --container-… of sbatch, salloc and srun, and the variables that give their defaults.

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "slurm/container.h"

enum { RANK_OF_VARIABLES = -2, NAME_SIZE_MAX = 128 };

static const struct setting {
    const char *option;
    const char *opposite; // NULL: the option has a value
    const char *variable;
    const char *word; // in a request
} settings[] = {
    {"container-image", NULL, "PYXIS_CONTAINER_IMAGE", "image"},
    {"container-name", NULL, "PYXIS_CONTAINER_NAME", "name"},
    {"container-mounts", NULL, "PYXIS_CONTAINER_MOUNTS", "mounts"},
    {"container-workdir", NULL, "PYXIS_CONTAINER_WORKDIR", "workdir"},
    {"container-env", NULL, "PYXIS_CONTAINER_ENV", "keep"},
    {"container-mount-home", "no-container-mount-home", "PYXIS_CONTAINER_MOUNT_HOME", "home"},
    {"container-remap-root", "no-container-remap-root", "PYXIS_CONTAINER_REMAP_ROOT", "root"},
    {"container-entrypoint", "no-container-entrypoint", "PYXIS_CONTAINER_ENTRYPOINT", "entrypoint"},
    {"container-writable", "container-readonly", "PYXIS_CONTAINER_WRITABLE", "writable"},
};
#define SETTINGS_FOREACH(one)                                                                      \
    for (const struct setting *one = settings; one < settings + ARRAY_COUNT(settings); one++)

// Returns the option of this setting that counts, or NULL.
static const char *find_option(const struct slurm_options *o, const struct setting *setting)
{
    if (setting->opposite != NULL &&
        slurm_option_rank(o, setting->opposite) > slurm_option_rank(o, setting->option))
        return setting->opposite;
    return slurm_has(o, setting->option) ? setting->option : NULL;
}

// A switch has the value "1" or "0".
static const char *find_value(const struct slurm_options *o, const struct setting *setting)
{
    const char *option = find_option(o, setting);
    if (option == NULL)
        return NULL;
    if (setting->opposite == NULL)
        return slurm_option(o, option);
    return option == setting->option ? "1" : "0";
}

static int take_switch(struct slurm_options *o, const struct words *environment, const char *name,
                       const char *if_true, const char *if_false, struct error *err)
{
    struct arena *arena = o->values.arena;
    const char *given = words_get(environment, name);
    if (given == NULL || given[0] == '\0')
        return 0;
    const char *value = text_lower(arena_strdup(arena, given));
    struct words yes = words_split(arena, "1 y yes true", ' ');
    struct words no = words_split(arena, "0 n no false", ' ');
    if (!words_has(&yes, value) && !words_has(&no, value))
        return error_set(err, -EINVAL, "%s must be 1 or 0, not '%s'", name, given);
    slurm_option_set(o, words_has(&yes, value) ? if_true : if_false, "");
    return 0;
}

static int take_variables(struct slurm_options *o, const struct words *environment,
                          struct error *err)
{
    int rank = o->rank;
    o->rank = RANK_OF_VARIABLES;
    int r = take_switch(o, environment, "PYXIS_CONTAINER_READONLY", "container-readonly",
                        "container-writable", err);
    SETTINGS_FOREACH (one) {
        const char *value = words_get(environment, one->variable);
        if (r == 0 && one->opposite != NULL)
            r = take_switch(o, environment, one->variable, one->option, one->opposite, err);
        else if (r == 0 && value != NULL && value[0] != '\0')
            slurm_option_set(o, one->option, value);
    }
    o->rank = rank;
    return r;
}

static int check_image(const struct slurm_options *o, const char *text, struct error *err)
{
    struct container_source source;
    int r = container_parse_image(o->values.arena, text, &source, err);
    if (r < 0)
        return error_wrap(err, r, "--container-image");
    bool is_only_host = source.path == NULL && strpbrk(text, "/#") == NULL &&
                        strcspn(text, ".") < strcspn(text, ":");
    if (is_only_host && strcmp(o->command, "sbatch") == 0)
        return error_set(err, -EINVAL,
                         "--container-image: '%s' names only a registry. In a #SBATCH line, '#' "
                         "starts a comment, so write %s/IMAGE",
                         text, text);
    return 0;
}

static int check_name(const char *text, struct error *err)
{
    size_t size = strcspn(text, ":");
    const char *mode = text + size + (text[size] == ':');
    if (size == 0 || size > NAME_SIZE_MAX || strcspn(text, "/") < size)
        return error_set(err, -EINVAL, "--container-name must have 1 to %d characters, and no '/'",
                         NAME_SIZE_MAX);
    if (mode[0] != '\0' && strcmp(mode, "auto") != 0 && strcmp(mode, "create") != 0 &&
        strcmp(mode, "exec") != 0)
        return error_set(err, -EINVAL,
                         "--container-name: ':%s' is not supported; use ':create', ':exec' or none",
                         mode);
    return 0;
}

static int check_values(const struct slurm_options *o, struct error *err)
{
    SETTINGS_FOREACH (one) {
        if (one->opposite != NULL && slurm_has(o, one->option) &&
            slurm_option_rank(o, one->option) == slurm_option_rank(o, one->opposite))
            return error_set(err, -EINVAL, "--%s and --%s contradict each other", one->option,
                             one->opposite);
    }
    const char *image = slurm_option(o, "container-image");
    const char *name = slurm_option(o, "container-name");
    int r = image != NULL ? check_image(o, image, err) : 0;
    if (r == 0 && name != NULL)
        r = check_name(name, err);
    if (r == 0 && text_is_equal(slurm_option(o, "container-workdir"), ""))
        r = error_set(err, -EINVAL, "--container-workdir is empty");
    struct words mounts = slurm_option_list(o, "container-mounts");
    WORDS_FOREACH (&mounts, text)
        if (r == 0)
            r = container_parse_mount(mounts.arena, text, &(struct container_mount){0}, err);
    struct words kept = slurm_option_list(o, "container-env");
    WORDS_FOREACH (&kept, variable)
        if (r == 0 && strchr(variable, '=') != NULL)
            r = error_set(err, -EINVAL,
                          "--container-env takes only names. Export %s, and give its name",
                          variable);
    return r;
}

int slurm_container_read_options(struct slurm_options *o, const struct words *environment,
                                 struct words *ret_request, struct error *err)
{
    int r = take_variables(o, environment, err);
    if (r == 0)
        r = check_values(o, err);
    if (r < 0)
        return r;
    // salloc, and sbatch without an image, only pass their options on to srun.
    bool is_srun = strcmp(o->command, "srun") == 0;
    bool is_wanted = slurm_has(o, "container-image") || (is_srun && slurm_has(o, "container-name"));
    struct words request = {.arena = o->values.arena};
    SETTINGS_FOREACH (one) {
        const char *option = find_option(o, one);
        if (option != NULL && is_wanted && strcmp(o->command, "salloc") != 0)
            words_addf(&request, "%s=%s", one->word, find_value(o, one));
        else if (option != NULL && is_srun && slurm_option_rank(o, option) > RANK_OF_VARIABLES)
            return error_set(err, -EINVAL, "--%s needs --container-image or --container-name",
                             option);
    }
    *ret_request = request;
    return 0;
}

struct words slurm_container_variables(const struct slurm_options *o)
{
    struct words variables = {.arena = o->values.arena};
    SETTINGS_FOREACH (one) {
        if (find_option(o, one) != NULL)
            words_addf(&variables, "%s=%s", one->variable, find_value(o, one));
    }
    return variables;
}

struct words slurm_container_defaults(const struct slurm_options *o)
{
    struct words args = {.arena = o->values.arena};
    if (!slurm_has(o, "container-image") && !slurm_has(o, "container-name"))
        return args;
    SETTINGS_FOREACH (one) {
        const char *option = find_option(o, one);
        if (option == NULL || slurm_option_rank(o, option) != RANK_OF_VARIABLES)
            continue;
        if (one->opposite != NULL)
            words_addf(&args, "--%s", option);
        else
            words_addf(&args, "--%s=%s", option, slurm_option(o, option));
    }
    return args;
}
