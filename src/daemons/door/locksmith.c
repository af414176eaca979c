// SPDX-License-Identifier: Apache-2.0
//
// On the first machine of a cluster that is locked in place, the door runs the locksmith
// (membership/locking.h) as its child. It does so until the real registry has the locksmith's
// records.

#include "door/locksmith.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/machine.h"

#define LOOK_NS NS_PER_S

struct locksmith {
    struct env *env;
    struct arena *arena;
    struct env_spawn order;
    struct env_child *child; // NULL: it does not run
    pid_t pid;
    struct timer timer;
    struct chore *chore; // under way, or NULL
    bool has_failed;
};

// Looks whether the locksmith is done, and removes its files once it has ended.
struct chore {
    struct env_work work;
    struct locksmith *locksmith;
    bool may_remove, is_done;
    struct error err;
};

static void on_exit_of_child(void *ctx, pid_t pid, int status)
{
    (void)pid;
    struct locksmith *l = ctx;
    l->child = NULL;
    l->has_failed = status != 0;
}

static void run_child(struct locksmith *l)
{
    struct error err;
    if (env_spawn(l->env, &l->order, on_exit_of_child, l, &l->pid, &l->child, &err) == 0)
        return;
    if (!l->has_failed)
        log_error("Cannot start the locksmith: %s", err.text);
    l->has_failed = true;
}

static void do_chore(struct env_work *work)
{
    struct chore *chore = CONTAINER_OF(work, struct chore, work);
    chore->is_done = access(LOCKING_DONE, F_OK) == 0;
    if (!chore->is_done || !chore->may_remove)
        return;
    // In one step, so that a part of it is never taken for the whole.
    if (rename(LOCKING_STATE, LOCKING_STATE ".old") < 0)
        error_errno(&chore->err, -errno, "Cannot move " LOCKING_STATE);
    else
        path_remove_tree(LOCKING_STATE ".old", &chore->err);
}

static void drop_chore(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct chore, work));
}

static void on_chore(struct env_work *work)
{
    AUTO_FREE struct chore *chore = CONTAINER_OF(work, struct chore, work);
    struct locksmith *l = chore->locksmith;
    l->chore = NULL;
    l->has_failed = l->has_failed && l->child == NULL && !chore->is_done;
    if (chore->is_done && chore->may_remove) {
        if (chore->err.code != 0)
            log_warning("%s. It holds the CA's key, so remove it yourself", chore->err.text);
        return;
    }
    if (chore->is_done && l->child != NULL)
        kill(l->pid, SIGTERM);
    if (!chore->is_done && l->child == NULL)
        run_child(l);
    env_timer_set(l->env, &l->timer, LOOK_NS);
}

static void on_look_due(struct timer *timer, struct instant)
{
    struct locksmith *l = CONTAINER_OF(timer, struct locksmith, timer);
    l->chore = mem_alloc(sizeof(*l->chore));
    *l->chore = (struct chore){.work = {.run = do_chore, .done = on_chore, .drop = drop_chore},
                               .locksmith = l,
                               .may_remove = l->child == NULL};
    env_work_start(l->env, ENV_POOL_FILES, &l->chore->work);
}

// Makes the locksmith's environment, without the variables of the cluster's own master.
static char *const *make_environment(struct arena *arena, const struct address *address)
{
    static const char *const foreign[] = {"MESOS_", "MESETA_", "LIBPROCESS_", "SSL_"};
    char text[ADDRESS_TEXT_SIZE];
    size_t count = 0;
    while (environ[count] != NULL)
        count++;
    char **list = arena_calloc(arena, count + 2, sizeof(*list)), **next = list;
    *next++ = arena_printf(arena, LOCKING_VARIABLE "=%s", address_text(address, text));
    for (size_t i = 0; i < count; i++) {
        bool is_foreign = false;
        for (size_t k = 0; k < ARRAY_COUNT(foreign); k++)
            is_foreign = is_foreign || text_starts_with(environ[i], foreign[k]);
        if (!is_foreign || text_starts_with(environ[i], "MESETA_LOG_"))
            *next++ = environ[i];
    }
    return list;
}

static char *const *make_arguments(struct arena *arena, const struct address *address)
{
    AUTO_FREE char *folder = machine_find_folder("sbin", "mesos-master");
    bool is_local = text_starts_with(address->host, "127.");
    const char *const words[] = {
        arena_printf(arena, "%s/mesos-master", folder),
        "--membership=.",
        arena_printf(arena, "--work_dir=%s", LOCKING_STATE),
        arena_printf(arena, "--ip=%s", is_local ? address->host : "0.0.0.0"),
        arena_printf(arena, "--port=%u", (unsigned)address->port),
        "--hostname=locksmith",
        "--logging_level=ERROR",
        NULL,
    };
    return arena_dup(arena, words, sizeof(words));
}

struct locksmith *locksmith_new(struct env *env, const struct address *address)
{
    static const int fds[] = {-1, STDERR_FILENO, STDERR_FILENO};
    if (access(LOCKING_STATE, F_OK) < 0)
        return NULL;
    struct locksmith *l = mem_zalloc(sizeof(*l));
    l->env = env;
    l->arena = arena_new(0, 0);
    l->order = (struct env_spawn){.arguments = make_arguments(l->arena, address),
                                  .environment = make_environment(l->arena, address),
                                  .fds = fds,
                                  .fd_count = ARRAY_COUNT(fds),
                                  .end_signal = SIGKILL};
    l->order.file = l->order.arguments[0];
    l->timer.run = on_look_due;
    env_timer_set(env, &l->timer, 0);
    return l;
}

void locksmith_free(struct locksmith *l)
{
    if (l == NULL)
        return;
    env_timer_cancel(l->env, &l->timer);
    if (l->chore != NULL)
        env_work_forget(&l->chore->work);
    if (l->child != NULL)
        env_child_detach(l->child); // it ends with this program
    arena_free(l->arena);
    mem_free(l);
}

const char *locksmith_trouble(const struct locksmith *l)
{
    return l != NULL && l->has_failed ? "The locksmith does not run. The log says why" : NULL;
}
