// SPDX-License-Identifier: Apache-2.0
//
// The filters of the commands that list or change jobs. No filter is ever dropped, because the
// command would then select more: an empty one selects nothing, and Slurm's variables count.

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "slurm/slurm.h"

static bool is_filter(const struct slurm_option *option)
{
    return option->kind == SLURM_LIST && strcasecmp(option->name, "format") != 0 &&
           strcmp(option->name, "fields") != 0 && strcmp(option->name, "clusters") != 0;
}

static bool is_on(const char *value)
{
    return value[0] != '\0' && strcasecmp(value, "false") != 0 && strcasecmp(value, "f") != 0 &&
           strcmp(value, "0") != 0;
}

// Refuses the variables of Slurm that narrow a command, and that have no option here.
static int check_variables(const struct slurm *s, struct error *err)
{
    static const char *const rows[][2] = {{"scancel", "SCANCEL_INTERACTIVE"},
                                          {"squeue", "SQUEUE_LICENSES"}};
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *value = words_get(&s->environment, rows[i][1]);
        if (strcmp(rows[i][0], s->options.command) == 0 && value != NULL && is_on(value))
            return error_set(err, -EINVAL, "Meseta does not support %s: unset it", rows[i][1]);
    }
    return 0;
}

static void read_variable(struct slurm *s, const struct slurm_option *option, bool is_strict)
{
    struct slurm_options *o = &s->options;
    const char *value = words_get(&s->environment, option->variable);
    if (value == NULL || slurm_has(o, option->name))
        return;
    if (strcmp(option->name, "user") == 0 && slurm_has(o, "me"))
        return;
    if (option->kind == SLURM_SWITCH && !is_on(value))
        return;
    if (value[0] != '\0' || is_strict)
        words_putf(&o->values, "%s=%s", option->name, value);
}

int slurm_read_filters(struct slurm *s, bool is_strict, struct error *err)
{
    const struct slurm_options *o = &s->options;
    for (const struct slurm_option *one = o->table; one->name != NULL; one++) {
        bool is_given = slurm_has(o, one->name);
        if (one->variable != NULL)
            read_variable(s, one, is_strict);
        if (!is_filter(one) || !slurm_has(o, one->name) ||
            slurm_option_list(o, one->name).count > 0)
            continue;
        const char *name = is_given ? arena_printf(s->arena, "--%s", one->name) : one->variable;
        if (is_strict)
            return error_set(err, -EINVAL, "%s is empty, so it selects no job", name);
        slurm_say(s, "warning: %s is empty, so it selects nothing", name);
        return 1;
    }
    return check_variables(s, err);
}
