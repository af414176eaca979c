// SPDX-License-Identifier: Apache-2.0

#include "container/logger.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/container.h"

#define HELPER "mesos-logrotate-logger"
#define PREFIX_DEFAULT "CONTAINER_LOGGER_"
#define BLANKS " \t\r"

enum { SIZE_MIN = 4096, SIZE_DEFAULT = 10 << 20 };

// ---- settings ----

static int take_stream_parameter(struct logger_options *o, const char *key, const char *value,
                                 struct error *err)
{
    static const char *const sizes[] = {"max_stdout_size", "max_stderr_size"};
    static const char *const texts[] = {"logrotate_stdout_options", "logrotate_stderr_options"};
    for (size_t i = 0; i < ARRAY_COUNT(o->streams); i++) {
        if (strcmp(key, texts[i]) == 0) {
            o->streams[i].directives = value;
            return 0;
        }
        if (strcmp(key, sizes[i]) != 0)
            continue;
        if (text_parse_bytes(value, &o->streams[i].size_max, NULL) < 0 ||
            o->streams[i].size_max < SIZE_MIN)
            return error_set(err, -EINVAL, "'%s' must be a size of at least 4KB, such as 10MB",
                             key);
        return 0;
    }
    return error_set(err, -EINVAL, LOGGER_MODULE " has no parameter '%s'", key);
}

int logger_take_parameter(void *options, const char *key, const char *value, struct error *err)
{
    struct logger_options *o = options;
    if (strcmp(key, "environment_variable_prefix") == 0)
        o->prefix = value;
    else if (strcmp(key, "logrotate_path") == 0)
        o->program = value;
    // These two are about Mesos' own helper. Ours is in --launcher_dir, and has one thread.
    else if (strcmp(key, "launcher_dir") != 0 && strcmp(key, "libprocess_num_worker_threads") != 0)
        return take_stream_parameter(o, key, value, err);
    return 0;
}

// logrotate runs outside the container. So a container's own directives may neither run programs
// nor name paths.
static int check_directives(const char *text, struct error *err)
{
    static const char allowed[] =
        " rotate start maxage minage size maxsize minsize hourly daily weekly monthly yearly "
        "compress nocompress delaycompress nodelaycompress dateext nodateext dateformat "
        "copytruncate nocopytruncate nocreate missingok nomissingok ifempty notifempty nomail ";
    AUTO_FREE char *copy = mem_strdup(text);
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;) {
        line = text_trim(line);
        size_t size = strcspn(line, BLANKS);
        AUTO_FREE char *word = mem_printf(" %.*s ", (int)size, line);
        // logrotate reads several directives from one line, so only a number or a format may
        // follow.
        const char *value = line + size + strspn(line + size, BLANKS);
        if (size > 0 && (strstr(allowed, word) == NULL ||
                         value[strspn(value, "0123456789kKMG%YmdHSVs._-")] != '\0'))
            return error_set(err, -EINVAL, "Only the agent's --modules may say '%.60s'", line);
    }
    return 0;
}

int logger_take_variables(struct logger_options *options, const Mesos__V1__Environment *environment,
                          struct error *err)
{
    const char *prefix = options->prefix != NULL ? options->prefix : PREFIX_DEFAULT;
    for (size_t i = 0; environment != NULL && i < environment->n_variables; i++) {
        const Mesos__V1__Environment__Variable *v = environment->variables[i];
        if (!text_starts_with(v->name, prefix) || v->value == NULL)
            continue;
        AUTO_FREE char *key = text_lower(mem_strdup(v->name + strlen(prefix)));
        int code = take_stream_parameter(options, key, v->value, err);
        if (code == 0 && text_ends_with(key, "_options"))
            code = check_directives(v->value, err);
        if (code < 0)
            return error_wrap(err, code, "Failed to load container logger settings: %s", v->name);
    }
    return 0;
}

// ---- the programs ----

// Returns the absolute path of a program, or NULL. The caller frees it with free().
static char *find_program(const char *name)
{
    if (strchr(name, '/') != NULL)
        return access(name, X_OK) == 0 ? realpath(name, NULL) : NULL;
    const char *own = getenv("PATH");
    AUTO_FREE char *all = mem_printf("%s:" ORDER_PATH_DEFAULT, own != NULL ? own : "");
    for (char *rest = all, *folder; (folder = strsep(&rest, ":")) != NULL;) {
        AUTO_FREE char *path = mem_printf("%s/%s", folder, name);
        if (folder[0] == '/' && access(path, X_OK) == 0)
            return strdup(path);
    }
    return NULL;
}

int logger_prepare(struct containerizer *c, struct error *err)
{
    const char *name = c->options.container_logger;
    struct logger_options *o = &c->options.logger;
    if (name == NULL)
        return 0;
    if (strcmp(name, LOGGER_MODULE) != 0)
        return error_set(err, -ENOTSUP, "Flag 'container_logger': '%s' is not " LOGGER_MODULE,
                         name);
    const char *program = o->program != NULL ? o->program : "logrotate";
    char *found = find_program(program);
    if (found == NULL) {
        return error_set(
            err, -ENOENT,
            "Flag 'container_logger' needs the program '%s'. Install logrotate, or set "
            "the parameter 'logrotate_path' in --modules",
            program);
    }
    o->program = arena_strdup(c->arena, found);
    free(found);
    return 0;
}

// The logger belongs to no container, and outlives the agent. It ends when the pipe's last writer
// has ended.
int logger_start(const struct container *container, int sandbox_fd, int stream, int *fd,
                 struct error *err)
{
    const struct containerizer *c = container->owner;
    const Mesos__V1__CommandInfo *command = container->spec->command;
    struct logger_options o = c->options.logger;
    if (c->options.container_logger == NULL || container->spec->is_session)
        return 0;
    int code = logger_take_variables(&o, command != NULL ? command->environment : NULL, err);
    if (code < 0)
        return code;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return error_errno(err, -errno, "Failed to create a pipe");
    AUTO_CLOSE int read_end = ends[0];
    AUTO_CLOSE int write_end = ends[1];
    // Only the pipe's owner can open it again as /dev/stdout.
    if (container->user != NULL &&
        fchown(write_end, container->user->uid, container->user->gid) < 0)
        return error_errno(err, -errno, "Failed to change the owner of a pipe");
    uint64_t size = o.streams[stream].size_max != 0 ? o.streams[stream].size_max : SIZE_DEFAULT;
    const char *directives = o.streams[stream].directives;
    AUTO_FREE char *file = mem_printf("%s/" HELPER, c->options.launcher_dir);
    AUTO_FREE char *size_text = mem_printf("%llu", (unsigned long long)size);
    enum { FIXED_COUNT = 5 };
    const char *arguments[FIXED_COUNT + SCOPE_FILES_MAX + 1] = {
        HELPER, stream == 0 ? "stdout" : "stderr", size_text, o.program,
        directives != NULL ? directives : ""};
    (void)scope_list_files(c->scope, true, arguments + FIXED_COUNT);
    static char path[] = "PATH=" ORDER_PATH_DEFAULT;
    const int fds[] = {read_end, -1, -1, sandbox_fd};
    const struct env_spawn spawn = {
        .file = file,
        .arguments = (char *const *)(uintptr_t)arguments,
        .environment = (char *[]){path, NULL},
        .fds = fds,
        .fd_count = ARRAY_COUNT(fds),
        .new_session = true,
    };
    pid_t pid;
    struct env_child *child;
    if ((code = env_spawn(c->env, &spawn, NULL, NULL, &pid, &child, err)) < 0)
        return error_wrap(err, code, "Failed to start the container's logger");
    env_child_detach(child);
    close(*fd);
    *fd = TAKE_FD(write_end);
    return 0;
}
