// SPDX-License-Identifier: Apache-2.0

#include "model/image_runtime.h"

#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "model/find.h"
#include "wire/wire.h"

static void add(char **arguments, size_t *count, char *const *more, size_t more_count)
{
    if (more_count > 0)
        memcpy(arguments + *count, more, more_count * sizeof(*arguments));
    *count += more_count;
}

// An option is no program, so it still goes to the image's.
static bool names_program(const Mesos__V1__CommandInfo *command)
{
    return command->n_arguments > 0 && command->arguments[0][0] != '-' &&
           text_is_equal(command_find_value(command, IMAGE_CMD_VARIABLE), IMAGE_CMD_REPLACE);
}

// The command's arguments replace the image's. If the image has no entry point, its first argument
// is the program and stays, unless the command names a program.
int image_runtime_complete(const Meseta__ImageRuntime *runtime,
                           const Mesos__V1__CommandInfo *command, struct arena *arena,
                           const Mesos__V1__CommandInfo **ret_command, struct error *err)
{
    if (command->value != NULL) {
        *ret_command = command;
        return 0;
    }
    if (command->shell)
        return error_set(err, -EINVAL, "Shell specified but no command value provided");
    size_t own_count = runtime->n_entrypoint;
    char **arguments = arena_calloc(arena, own_count + runtime->n_cmd + command->n_arguments + 1,
                                    sizeof(*arguments));
    size_t count = 0;
    add(arguments, &count, runtime->entrypoint, own_count);
    if (command->n_arguments == 0)
        add(arguments, &count, runtime->cmd, runtime->n_cmd);
    else if (own_count == 0 && !names_program(command))
        add(arguments, &count, runtime->cmd, runtime->n_cmd > 0);
    if (count == 0 && !names_program(command)) {
        return error_set(err, -EINVAL,
                         "No executable is found: neither the command nor the image names one");
    }
    add(arguments, &count, command->arguments, command->n_arguments);
    Mesos__V1__CommandInfo *whole = arena_dup(arena, command, sizeof(*command)); // a shallow copy
    whole->value = arguments[0];
    whole->arguments = arguments;
    whole->n_arguments = count;
    *ret_command = whole;
    return 0;
}
