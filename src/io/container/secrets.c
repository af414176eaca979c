// SPDX-License-Identifier: Apache-2.0
//
// One program runs at a time for a container, so that its file descriptors and processes are few.
// Its answer comes through a pipe that the loop reads; its standard error goes to a memory file.

#include "container/secrets.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/container.h"
#include "wire/wire.h"

#define PATIENCE_NS (15 * NS_PER_S)

enum {
    ANSWER_SIZE_MAX = SECRET_SIZE_MAX / 3 * 4 + 1024, // in base64
    COMPLAINT_SIZE_MAX = 500,
};

// A program that runs.
struct secret_lookup {
    struct container *container;
    struct container_secret *secret;
    struct env_child *child;
    pid_t pid;
    struct container_watch answer_watch;
    struct buf answer;
    int complaint_fd;
    struct timer patience;
    const char *why; // it was killed; or NULL
};

// ---- which there are ----

int container_add_secret(struct container *container, const struct container_secret *secret,
                         struct error *err)
{
    bool is_reference = secret->from->type != MESOS__V1__SECRET__TYPE__VALUE;
    if (is_reference && container->owner->options.secret_resolver == NULL) {
        return error_set(err, -ENOTSUP,
                         "The secret '%s' is a reference, and this agent has no --secret_resolver",
                         secret->from->reference->name);
    }
    if (container->secret_count == SECRETS_MAX)
        return error_set(err, -E2BIG, "A container may have %d secrets at most", SECRETS_MAX);
    if (container->secrets == NULL)
        container->secrets =
            arena_calloc(container->spec->arena, SECRETS_MAX, sizeof(container->secrets[0]));
    struct container_secret *added = &container->secrets[container->secret_count++];
    *added = *secret;
    if (!is_reference) {
        added->data = secret->from->value->data.data;
        added->size = secret->from->value->data.len;
        if (added->data == NULL)
            added->data = "";
    }
    return 0;
}

int container_list_secrets(struct container *container, struct error *err)
{
    const Mesos__V1__Environment *environment = container->spec->command->environment;
    int r = 0;
    for (size_t i = 0; environment != NULL && i < environment->n_variables && r == 0; i++) {
        const Mesos__V1__Environment__Variable *v = environment->variables[i];
        if (v->type == MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__SECRET)
            r = container_add_secret(
                container, &(struct container_secret){.from = v->secret, .variable = v->name}, err);
    }
    return r;
}

// ---- looking one up ----

static void lookup_free(struct secret_lookup *l)
{
    struct container *container = l->container;
    if (l->child != NULL) {
        kill(-l->pid, SIGKILL); // a session of its own
        env_child_detach(l->child);
    }
    container_unwatch(container, &l->answer_watch);
    fd_close_at(&l->complaint_fd);
    env_timer_cancel(container->owner->env, &l->patience);
    if (l->answer.data != NULL)
        explicit_bzero(l->answer.data, l->answer.size);
    buf_free(&l->answer);
    container->secret_lookup = NULL;
    mem_free(l);
}

// Reads what there is. False: it is too much.
static bool read_answer(struct secret_lookup *l)
{
    char data[16 * 1024];
    ssize_t n;
    while (l->answer_watch.fd >= 0 && (n = read(l->answer_watch.fd, data, sizeof(data))) != -1) {
        if (n == 0)
            container_unwatch(l->container, &l->answer_watch);
        buf_append(&l->answer, data, (size_t)n);
        if (l->answer.size > ANSWER_SIZE_MAX)
            return false;
    }
    return true;
}

static void on_answer(struct container *container)
{
    struct secret_lookup *l = container->secret_lookup;
    if (read_answer(l))
        return;
    l->why = "its answer is longer than a secret may be";
    container_unwatch(container, &l->answer_watch);
    kill(-l->pid, SIGKILL);
}

static void on_time_over(struct timer *timer, struct instant now)
{
    (void)now;
    struct secret_lookup *l = CONTAINER_OF(timer, struct secret_lookup, patience);
    l->why = "it did not answer within 15 s";
    kill(-l->pid, SIGKILL);
}

static void log_complaint(const struct secret_lookup *l)
{
    char text[COMPLAINT_SIZE_MAX + 1];
    ssize_t n = pread(l->complaint_fd, text, COMPLAINT_SIZE_MAX, 0);
    text[n > 0 ? n : 0] = '\0';
    const char *shown = text_trim(text);
    log_error("--secret_resolver failed for the secret '%s' of container %s%s%s",
              l->secret->from->reference->name, l->container->id, shown[0] != '\0' ? ": " : "",
              shown);
}

static int take_answer(struct secret_lookup *l, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    // Its text may hold a part of the answer.
    if (wire_json_decode(&mesos__v1__secret__value__descriptor, arena,
                         l->answer.data != NULL ? l->answer.data : "", l->answer.size, &message,
                         NULL) < 0)
        return error_set(err, -EBADMSG, "its answer is not {\"data\":\"BASE64\"}");
    const ProtobufCBinaryData *data = &((Mesos__V1__Secret__Value *)message)->data;
    if (data->len > SECRET_SIZE_MAX)
        return error_set(err, -EFBIG, "the secret is larger than 1 MiB");
    if (l->secret->variable != NULL && data->len > 0 && memchr(data->data, '\0', data->len) != NULL)
        return error_set(err, -EINVAL, "the secret has a null byte in it, which no variable can");
    l->secret->data =
        data->len > 0 ? arena_dup(l->container->spec->arena, data->data, data->len) : "";
    l->secret->size = data->len;
    return 0;
}

static void on_exit_of(void *ctx, pid_t pid, int status)
{
    (void)pid;
    struct secret_lookup *l = ctx;
    struct container *container = l->container;
    struct error err = {0};
    int r = 0;
    l->child = NULL;
    if (l->why == NULL && !read_answer(l))
        l->why = "its answer is longer than a secret may be";
    if (l->why != NULL)
        r = error_set(&err, -EIO, "%s", l->why);
    else if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
        r = error_set(&err, -EIO, "it ended with status %d",
                      WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
    else
        r = take_answer(l, &err);
    if (r < 0)
        log_complaint(l);
    const char *name = l->secret->from->reference->name;
    lookup_free(l);
    if (r < 0)
        container_fail(container, MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED,
                       "Failed to launch container: the secret '%s' was not resolved: %s", name,
                       err.text);
    else
        container_enqueue(container);
}

// A memory file with the question, to be read from its beginning.
static int open_question(const struct container_secret *secret, int *ret_fd, struct error *err)
{
    AUTO_BUF struct buf question = BUF_INIT;
    wire_json_encode(&secret->from->base, &question);
    buf_putc(&question, '\n');
    AUTO_CLOSE int fd = memfd_create("secret", MFD_CLOEXEC);
    if (fd < 0 || write(fd, question.data, question.size) != (ssize_t)question.size ||
        lseek(fd, 0, SEEK_SET) < 0)
        return error_errno(err, -errno, "Failed to write a memory file");
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static int start(struct secret_lookup *l, struct error *err)
{
    struct container *container = l->container;
    AUTO_CLOSE int question = -1;
    int answer[2];
    int r = open_question(l->secret, &question, err);
    if (r < 0)
        return r;
    l->complaint_fd = memfd_create("complaint", MFD_CLOEXEC);
    if (l->complaint_fd < 0 || pipe2(answer, O_CLOEXEC) < 0)
        return error_errno(err, -errno, "Failed to create a pipe");
    fcntl(answer[0], F_SETFL, O_NONBLOCK); // the program's end stays as programs expect it
    container_watch(container, &l->answer_watch, answer[0], EPOLLIN, on_answer);
    char *program = (char *)(uintptr_t)container->owner->options.secret_resolver;
    char *arguments[] = {program, NULL};
    const int fds[] = {question, answer[1], l->complaint_fd};
    const struct env_spawn spawn = {.file = program,
                                    .arguments = arguments,
                                    .fds = fds,
                                    .fd_count = ARRAY_COUNT(fds),
                                    .new_session = true};
    r = env_spawn(container->owner->env, &spawn, on_exit_of, l, &l->pid, &l->child, err);
    close(answer[1]);
    if (r == 0)
        env_timer_set(container->owner->env, &l->patience, PATIENCE_NS);
    return r;
}

static void look_up(struct container *container, struct container_secret *secret)
{
    struct secret_lookup *l = mem_zalloc(sizeof(*l));
    l->container = container;
    l->secret = secret;
    l->complaint_fd = l->answer_watch.fd = -1;
    l->patience.run = on_time_over;
    container->secret_lookup = l;
    struct error err = {0};
    if (start(l, &err) == 0)
        return;
    lookup_free(l);
    container_fail(container, MESOS__V1__TASK_STATUS__REASON__REASON_CONTAINER_LAUNCH_FAILED,
                   "Failed to launch container: --secret_resolver did not start: %s", err.text);
}

// ---- all of them ----

// Behind the other variables, of which one may have the name.
static void add_variables(struct container *container)
{
    struct container_spec *spec = container->spec;
    size_t count = 0, kept = 0;
    while (spec->environment != NULL && spec->environment[count] != NULL)
        count++;
    char **all = arena_calloc(spec->arena, count + container->secret_count + 1, sizeof(all[0]));
    for (size_t i = 0; i < count; i++) {
        size_t size = strcspn(spec->environment[i], "=");
        bool is_replaced = false;
        for (size_t j = 0; j < container->secret_count; j++) {
            const char *name = container->secrets[j].variable;
            is_replaced |= name != NULL && strlen(name) == size &&
                           memcmp(name, spec->environment[i], size) == 0;
        }
        if (!is_replaced)
            all[kept++] = spec->environment[i];
    }
    for (size_t j = 0; j < container->secret_count; j++) {
        const struct container_secret *secret = &container->secrets[j];
        if (secret->variable != NULL)
            all[kept++] = arena_printf(spec->arena, "%s=%.*s", secret->variable, (int)secret->size,
                                       (const char *)secret->data);
    }
    spec->environment = all;
}

bool container_resolve_secrets(struct container *container)
{
    for (size_t i = 0; i < container->secret_count; i++) {
        if (container->secrets[i].data == NULL) {
            look_up(container, &container->secrets[i]);
            return false;
        }
    }
    if (container->secret_count > 0 && !container->has_secrets)
        add_variables(container);
    container->has_secrets = true;
    return true;
}

void container_forget_secrets(struct container *container)
{
    if (container->secret_lookup != NULL)
        lookup_free(container->secret_lookup);
}
