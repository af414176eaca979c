// SPDX-License-Identifier: Apache-2.0

#include <string.h>

#include "base/text.h"
#include "container/docker/docker.h"
#include "wire/wire.h"

bool docker_is_podman(const struct docker_place *place)
{
    const char *slash = strrchr(place->docker, '/');
    return place->socket[0] == '\0' ||
           text_starts_with(slash != NULL ? slash + 1 : place->docker, "podman");
}

size_t docker_put_words(const struct docker_place *place, struct arena *arena,
                        char *words[DOCKER_WORDS_MAX])
{
    size_t count = 0;
    words[count++] = arena_strdup(arena, place->docker);
    // Podman has no daemon, so it needs no socket.
    if (!docker_is_podman(place)) {
        words[count++] = arena_strdup(arena, "-H");
        words[count++] =
            arena_printf(arena, "%s%s", place->socket[0] == '/' ? "unix://" : "", place->socket);
    }
    return count;
}

Mesos__V1__CommandInfo *docker_exec_command(const struct docker_place *place, const char *name,
                                            const char *const *options,
                                            const Mesos__V1__CommandInfo *command,
                                            struct arena *arena)
{
    const Mesos__V1__Environment *environment = command->environment;
    size_t option_count = 0, variable_count = environment != NULL ? environment->n_variables : 0;
    while (options[option_count] != NULL)
        option_count++;
    char **words = arena_calloc(
        arena, DOCKER_WORDS_MAX + option_count + 2 * variable_count + command->n_arguments + 6,
        sizeof(*words));
    size_t count = docker_put_words(place, arena, words);
    words[count++] = arena_strdup(arena, "exec");
    for (size_t i = 0; i < option_count; i++)
        words[count++] = arena_strdup(arena, options[i]);
    for (size_t i = 0; i < variable_count; i++) {
        const Mesos__V1__Environment__Variable *v = environment->variables[i];
        if (v->type != MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__VALUE)
            continue;
        words[count++] = arena_strdup(arena, "-e");
        words[count++] = arena_printf(arena, "%s=%s", v->name, v->value != NULL ? v->value : "");
    }
    words[count++] = arena_strdup(arena, name);
    if (command->shell) {
        words[count++] = arena_strdup(arena, "sh");
        words[count++] = arena_strdup(arena, "-c");
    }
    words[count++] = arena_strdup(arena, command->value);
    for (size_t i = 0; !command->shell && i < command->n_arguments; i++)
        words[count++] = arena_strdup(arena, command->arguments[i]);
    Mesos__V1__CommandInfo *whole =
        WIRE_NEW(arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    whole->has_shell = true;
    whole->shell = false;
    whole->value = words[0];
    whole->arguments = words;
    whole->n_arguments = count;
    return whole;
}
