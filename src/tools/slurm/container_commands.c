// SPDX-License-Identifier: Apache-2.0
//
// Gives an image the commands by which a job uses the queue. The image may have another C library,
// or none. So it gets the node's program with the node's loader and libraries, and a script that
// starts them together.

#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/program.h"
#include "membership/membership.h"
#include "slurm/container.h"

#define INSIDE "/.meseta"
#define SCRIPT INSIDE "/command"
#define COMMANDS_DIRECTORY "/usr/local/bin"
#define TRACE_TIMEOUT_NS (10 * NS_PER_S)

// Returns the loader's list of the program's libraries, as ldd prints it. A static program has
// none.
static struct words trace(struct arena *arena, const char *program)
{
    const struct program_order order = {
        .arguments = (const char *[]){program, NULL},
        .environment = (char *[]){(char *)"LD_TRACE_LOADED_OBJECTS=1", NULL},
        .timeout_ns = TRACE_TIMEOUT_NS,
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, -1),
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    bool is_traced = program_run(&order, &result, NULL) == 0 && result.end == PROGRAM_SUCCEEDED;
    return words_split(arena, is_traced ? result.output : NULL, '\n');
}

// Mounts the directory of a library, once. Returns where the image has it.
static const char *add_directory(struct container_commands *c, const char *directory)
{
    for (size_t i = 0; i < c->sources.count; i++)
        if (strcmp(c->sources.items[i], directory) == 0)
            return c->targets.items[i];
    words_addf(&c->sources, "%s", directory);
    words_addf(&c->targets, INSIDE "/%zu", c->targets.count);
    return c->targets.items[c->targets.count - 1];
}

// Returns the start of the command line, or "" for a static program.
static const char *add_libraries(struct container_commands *c, const char *program)
{
    struct arena *arena = c->sources.arena;
    struct words lines = trace(arena, program), directories = {.arena = arena};
    const char *loader = NULL;
    WORDS_FOREACH (&lines, line) { // "NAME => PATH (ADDRESS)", or "PATH (ADDRESS)" for the loader
        const char *path = strchr(line, '/');
        AUTO_FREE char *real =
            path != NULL ? realpath(arena_strndup(arena, path, strcspn(path, " ")), NULL) : NULL;
        if (real == NULL)
            continue;
        const char *name = arena_strdup(arena, strrchr(real, '/') + 1);
        const char *inside = add_directory(c, dirname(real));
        if (strstr(line, "=>") == NULL)
            loader = arena_printf(arena, "%s/%s", inside, name);
        else if (!words_has(&directories, inside))
            words_add(&directories, inside);
    }
    if (loader == NULL)
        return "";
    return arena_printf(arena, "%s --library-path %s ", loader, words_join(&directories, ":"));
}

struct container_commands container_commands_find(struct arena *arena)
{
    struct container_commands c = {.sources.arena = arena, .targets.arena = arena};
    AUTO_FREE char *directory = path_own_directory(), *membership = membership_find(environ);
    const char *programs = add_directory(&c, directory);
    const char *loader = add_libraries(&c, arena_printf(arena, "%s/mesos-slurm", directory));
    AUTO_BUF struct buf script = BUF_INIT;
    buf_puts(&script, "#!/bin/sh\nexport " CONTAINER_OUTSIDE "=");
    text_put_word(&script, directory);
    buf_printf(&script, "\nexec %s%s/slurm/\"${0##*/}\" \"$@\"\n", loader, programs);
    c.script = arena_strdup(arena, script.data);
    if (membership != NULL && membership[0] == '/') {
        words_addf(&c.sources, "%s", membership);
        words_addf(&c.targets, "%s", membership);
    }
    return c;
}

// srun stays out, since an MPI in the image would start its ranks by it. The image's own commands
// stay in place, and a job that needs none runs without them.
void container_commands_install(const struct container_commands *commands)
{
    static const char *const names[] = {"sacct", "sbatch", "scancel", "scontrol",
                                        "sinfo", "squeue", "sstat"};
    if (path_make_directories(INSIDE, 0755, NULL) < 0 ||
        path_make_directories(COMMANDS_DIRECTORY, 0755, NULL) < 0 ||
        file_replace(SCRIPT, commands->script, strlen(commands->script), 0755, NULL) < 0)
        return;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        AUTO_FREE char *link = mem_printf(COMMANDS_DIRECTORY "/%s", names[i]);
        (void)!symlink(SCRIPT, link);
    }
}
