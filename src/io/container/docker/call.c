// SPDX-License-Identifier: Apache-2.0

#include "container/docker/call.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "check/command.h"
#include "container/process.h"
#include "env/program.h"

#define PATIENCE_NS (60 * NS_PER_S)

enum { COMPLAINT_SIZE_MAX = 700 };

struct docker_call {
    struct program *program;
    void (*on_answer)(void *ctx, const struct docker_answer *answer);
    void *ctx;
    char name[32]; // "docker inspect"
    int64_t timeout_ns;
};

static char **make_environment(const struct docker_place *place, struct arena *arena)
{
    AUTO_FREE char **own = command_inherited();
    const Mesos__V1__CommandInfo none = MESOS__V1__COMMAND_INFO__INIT;
    const char *home = place->home != NULL ? arena_printf(arena, "HOME=%s", place->home) : NULL;
    return command_environment(own, &none, home, arena);
}

int docker_call_prepare(const struct docker_place *place, const char *const *words,
                        struct arena *arena, struct env_spawn *spawn, struct error *err)
{
    AUTO_FREE char *file = NULL;
    int r = command_find_program(place->docker, getenv("PATH"), &file, err);
    if (r != 0)
        return r;
    size_t count = 0;
    while (words[count] != NULL)
        count++;
    char **all = arena_calloc(arena, DOCKER_WORDS_MAX + count + 1, sizeof(*all));
    memcpy(all + docker_put_words(place, arena, all), words, count * sizeof(*all));
    spawn->file = arena_strdup(arena, file);
    spawn->arguments = all;
    spawn->environment = make_environment(place, arena);
    return 0;
}

char *docker_join_lines(char *text)
{
    text = text_trim(text);
    for (char *at = text; (at = strpbrk(at, "\r\n")) != NULL;)
        *at = ' ';
    return text;
}

static void explain(const struct docker_call *call, struct program_result *result,
                    struct error *err)
{
    AUTO_BUF struct buf timeout = BUF_INIT;
    text_put_duration(&timeout, call->timeout_ns);
    const char *said = docker_join_lines(result->errors);
    size_t size = strlen(said);
    if (result->end == PROGRAM_TIMED_OUT)
        error_set(err, -ETIMEDOUT, "the engine did not answer '%s' within %s", call->name,
                  timeout.data);
    else if (size > 0) // the end of a long text says most
        error_set(err, -EIO, "%s",
                  said + (size > COMPLAINT_SIZE_MAX ? size - COMPLAINT_SIZE_MAX : 0));
    else if (WIFEXITED(result->status))
        error_set(err, -EIO, "'%s' exited with status %d", call->name, WEXITSTATUS(result->status));
    else
        error_set(err, -EIO, "'%s' was ended by signal %d", call->name, WTERMSIG(result->status));
}

static void on_end(void *ctx, struct program_result *result)
{
    AUTO_FREE struct docker_call *call = ctx;
    struct docker_answer answer = {
        .is_done = result->end == PROGRAM_SUCCEEDED,
        .is_late = result->end == PROGRAM_TIMED_OUT,
        .output = result->output,
        .size = result->output_size,
    };
    if (!answer.is_done)
        explain(call, result, &answer.why);
    call->on_answer(call->ctx, &answer);
}

int docker_call_start(struct env *env, const struct docker_place *place, const char *const *words,
                      int64_t timeout_ns,
                      void (*on_answer)(void *ctx, const struct docker_answer *answer), void *ctx,
                      struct docker_call **ret_call, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct env_spawn spawn;
    int r = docker_call_prepare(place, words, arena, &spawn, err);
    if (r != 0)
        return r;
    // The loop waits for an exec, so a shell makes the one whose disk may hang.
    size_t count = variables_count(spawn.arguments);
    const char **all = arena_calloc(arena, count + 4, sizeof(*all));
    memcpy(all, (const char *[]){"/bin/sh", "-c", "exec \"$0\" \"$@\"", spawn.file},
           4 * sizeof(*all));
    memcpy(all + 4, spawn.arguments + 1, (count - 1) * sizeof(*all));
    const struct program_order order = {
        .arguments = all,
        .environment = spawn.environment,
        .timeout_ns = timeout_ns,
    };
    AUTO_FREE struct docker_call *call = mem_alloc(sizeof(*call));
    *call = (struct docker_call){.on_answer = on_answer, .ctx = ctx, .timeout_ns = timeout_ns};
    text_format(call->name, sizeof(call->name), "docker %s", words[0]);
    r = program_start(env, &order, on_end, call, &call->program, err);
    if (r == 0)
        *ret_call = TAKE_PTR(call);
    return r;
}

int docker_call_find(struct env *env, const struct docker_place *place, const char *name,
                     void (*on_answer)(void *ctx, const struct docker_answer *answer), void *ctx,
                     struct docker_call **ret_call, struct error *err)
{
    AUTO_FREE char *filter = mem_printf("name=%s", name);
    const char *const words[] = {"ps", "-a", "--filter", filter, "--format", "{{.Names}}", NULL};
    return docker_call_start(env, place, words, PATIENCE_NS, on_answer, ctx, ret_call, err);
}

bool docker_answer_lacks(const struct docker_answer *answer, const char *name)
{
    return answer->is_done && strstr(answer->output, name) == NULL;
}

// Only a local Podman has this option. Its version text would not do: that starts with the name by
// which the program was called.
bool docker_call_is_podman(const char *docker)
{
    AUTO_FREE char *file = NULL;
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    if (command_find_program(docker, getenv("PATH"), &file, NULL) != 0)
        return false;
    const struct program_order order = {
        .file = file,
        .arguments = (const char *const[]){docker, "--events-backend=none", "--version", NULL},
        .timeout_ns = PATIENCE_NS,
    };
    return program_run(&order, &result, NULL) == 0 && result.end == PROGRAM_SUCCEEDED;
}

struct docker_call *docker_call_cancel(struct docker_call *call)
{
    if (call != NULL)
        program_cancel(call->program);
    mem_free(call);
    return NULL;
}

struct docker_call *docker_call_let_go(struct docker_call *call)
{
    if (call != NULL)
        program_detach(call->program);
    mem_free(call);
    return NULL;
}
