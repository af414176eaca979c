// SPDX-License-Identifier: Apache-2.0

#include "container/docker/call.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "check/command.h"

enum { OUTPUT_SIZE_MAX = 16 << 20, COMPLAINT_SIZE_MAX = 700 };

struct docker_call {
    struct env *env;
    void (*on_answer)(void *ctx, const struct docker_answer *answer);
    void *ctx;
    char *name; // "docker inspect"
    pid_t pid;
    struct env_child *child;
    int out_fd, err_fd; // memory, read when the program has ended
    int64_t patience_ns;
    struct timer timer;
};

static struct docker_call *call_free(struct docker_call *call)
{
    env_timer_cancel(call->env, &call->timer);
    fd_close_at(&call->out_fd);
    fd_close_at(&call->err_fd);
    mem_free(call->name);
    mem_free(call);
    return NULL;
}

char **docker_call_environment(const struct docker_place *place, struct arena *arena)
{
    AUTO_FREE char **own = command_inherited();
    size_t count = 0, kept = 0;
    while (own[count] != NULL)
        count++;
    char **all = arena_calloc(arena, count + 2, sizeof(*all));
    for (size_t i = 0; i < count; i++)
        if (place->home == NULL || !text_starts_with(own[i], "HOME="))
            all[kept++] = own[i];
    if (place->home != NULL)
        all[kept++] = arena_printf(arena, "HOME=%s", place->home);
    return all;
}

static char *read_all(int fd, size_t *ret_size)
{
    struct stat there;
    size_t size = fstat(fd, &there) == 0 && there.st_size > 0 ? (size_t)there.st_size : 0;
    size = size < OUTPUT_SIZE_MAX ? size : OUTPUT_SIZE_MAX;
    char *text = mem_alloc(size + 1);
    ssize_t n = pread(fd, text, size, 0);
    *ret_size = n > 0 ? (size_t)n : 0;
    text[*ret_size] = '\0';
    return text;
}

// What it complained of, in one line; its last words say most.
static void put_complaint(const struct docker_call *call, int status, struct error *err)
{
    size_t size;
    AUTO_FREE char *text = read_all(call->err_fd, &size);
    char *shown = text_trim(text);
    size = strlen(shown);
    shown += size > COMPLAINT_SIZE_MAX ? size - COMPLAINT_SIZE_MAX : 0;
    for (char *at = shown; *at != '\0'; at++)
        if (*at == '\n' || *at == '\r')
            *at = ' ';
    if (*shown != '\0')
        error_set(err, -EIO, "%s", shown);
    else if (WIFEXITED(status))
        error_set(err, -EIO, "'%s' exited with status %d", call->name, WEXITSTATUS(status));
    else
        error_set(err, -EIO, "'%s' was ended by signal %d", call->name, WTERMSIG(status));
}

static void on_exit_of(void *ctx, pid_t pid, int status)
{
    (void)pid;
    struct docker_call *call = ctx;
    struct docker_answer answer = {.is_done = WIFEXITED(status) && WEXITSTATUS(status) == 0};
    AUTO_FREE char *output = read_all(call->out_fd, &answer.size);
    answer.output = output;
    if (!answer.is_done)
        put_complaint(call, status, &answer.why);
    void (*on_answer)(void *, const struct docker_answer *) = call->on_answer;
    void *whose = call->ctx;
    call_free(call);
    on_answer(whose, &answer);
}

static void end_program(struct docker_call *call)
{
    kill(-call->pid, SIGKILL); // a session of its own
    kill(call->pid, SIGKILL);
    env_child_detach(call->child);
}

static void on_late(struct timer *timer, struct instant now)
{
    (void)now;
    struct docker_call *call = CONTAINER_OF(timer, struct docker_call, timer);
    struct docker_answer answer = {.is_late = true, .output = ""};
    AUTO_BUF struct buf patience = BUF_INIT;
    text_put_duration(&patience, call->patience_ns);
    error_set(&answer.why, -ETIMEDOUT, "the engine did not answer '%s' within %s", call->name,
              patience.data);
    void (*on_answer)(void *, const struct docker_answer *) = call->on_answer;
    void *whose = call->ctx;
    end_program(call);
    call_free(call);
    on_answer(whose, &answer);
}

static int start(struct docker_call *call, const struct docker_place *place,
                 const char *const *words, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *file = NULL;
    int r = command_find_program(place->docker, getenv("PATH"), &file, err);
    if (r != 0)
        return r;
    call->out_fd = memfd_create("docker", MFD_CLOEXEC);
    call->err_fd = memfd_create("docker-log", MFD_CLOEXEC);
    if (call->out_fd < 0 || call->err_fd < 0)
        return error_errno(err, -errno, "Failed to create a memory file");
    size_t count = 0;
    while (words[count] != NULL)
        count++;
    char **all = arena_calloc(arena, DOCKER_WORDS_MAX + count + 1, sizeof(*all));
    size_t before = docker_put_words(place, arena, all);
    for (size_t i = 0; i < count; i++)
        all[before + i] = arena_strdup(arena, words[i]);
    const int fds[] = {-1, call->out_fd, call->err_fd};
    const struct env_spawn order = {
        .file = file,
        .arguments = all,
        .environment = docker_call_environment(place, arena),
        .fds = fds,
        .fd_count = ARRAY_COUNT(fds),
        .new_session = true,
    };
    return env_spawn(call->env, &order, on_exit_of, call, &call->pid, &call->child, err);
}

int docker_call_start(struct env *env, const struct docker_place *place, const char *const *words,
                      int64_t patience_ns,
                      void (*on_answer)(void *ctx, const struct docker_answer *answer), void *ctx,
                      struct docker_call **ret_call, struct error *err)
{
    struct docker_call *call = mem_zalloc(sizeof(*call));
    call->env = env;
    call->on_answer = on_answer;
    call->ctx = ctx;
    call->name = mem_printf("docker %s", words[0]);
    call->out_fd = call->err_fd = -1;
    call->patience_ns = patience_ns;
    call->timer.run = on_late;
    int r = start(call, place, words, err);
    if (r != 0) {
        call_free(call);
        return r;
    }
    if (patience_ns > 0)
        env_timer_set(env, &call->timer, patience_ns);
    *ret_call = call;
    return 0;
}

struct docker_call *docker_call_cancel(struct docker_call *call)
{
    if (call != NULL) {
        end_program(call);
        call_free(call);
    }
    return NULL;
}

struct docker_call *docker_call_let_go(struct docker_call *call)
{
    if (call != NULL) {
        env_child_detach(call->child);
        call_free(call);
    }
    return NULL;
}
