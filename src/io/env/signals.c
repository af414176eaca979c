// SPDX-License-Identifier: Apache-2.0
//
// Signal handlers on the loop, and a forced exit. The loop may be stuck in the kernel, for example
// on a dead disk, and then runs no handler. So a separate thread receives the signal that ends the
// program. It passes the signal to the loop, and exits the process if the loop does not.

#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "env/env_internal.h"
#include "env/service.h"
#include "env/thread.h"

enum { END_PATIENCE_S = 15 };

static void on_signal(uv_signal_t *handle, int number)
{
    struct env_signal *entry = handle->data;
    // After env_run, `ctx` may be freed; a second SIGTERM can arrive during shutdown.
    if (entry->env->is_running) {
        env_busy_forget_sleep(entry->env);
        env_step(entry->env, ENV_STEP_OTHER, "a signal");
        entry->run(entry->ctx, number);
    }
}

void env_on_signal(struct env *env, int number, void (*run)(void *ctx, int signal), void *ctx)
{
    CHECK(number > 0 && number < ENV_SIGNAL_COUNT);
    struct env_signal *entry = env->signals[number];
    if (entry == NULL) {
        entry = mem_zalloc(sizeof(*entry));
        CHECK(uv_signal_init(&env->loop, &entry->handle) == 0);
        entry->handle.data = entry;
        entry->env = env;
        env->signals[number] = entry;
        CHECK(uv_signal_start(&entry->handle, on_signal, number) == 0);
    }
    entry->run = run;
    entry->ctx = ctx;
}

// ---- reloading files ----

void env_on_reload(struct env *env, struct env_reload *reload)
{
    list_append(&env->reloads, &reload->link);
}

void env_reload_forget(struct env_reload *reload)
{
    if (reload->link.next != NULL)
        list_remove(&reload->link);
}

void env_reload_all(struct env *env)
{
    LIST_FOREACH (&env->reloads, struct env_reload, link, reload)
        reload->run(reload);
}

// ---- crashes ----

static struct sigaction before_crash[ENV_SIGNAL_COUNT]; // the default, or a sanitizer's handler

static void on_crash(int number, siginfo_t *info, void *)
{
    (void)env_log_flush();
    (void)sigaction(number, &before_crash[number], NULL);
    // A fault repeats by itself when the handler returns. A signal that was sent does not.
    if (info->si_code <= 0)
        (void)raise(number);
}

void env_log_flush_at_crash(void)
{
    static const int numbers[] = {SIGABRT, SIGSEGV, SIGBUS, SIGILL, SIGFPE};
    static char room[64 * 1024]; // the handler's stack, since the loop's may have overflowed
    stack_t stack;
    if (sigaltstack(NULL, &stack) == 0 && (stack.ss_flags & SS_DISABLE) != 0)
        (void)sigaltstack(&(stack_t){.ss_sp = room, .ss_size = sizeof(room)}, NULL);
    const struct sigaction action = {.sa_sigaction = on_crash, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        CHECK(sigaction(numbers[i], &action, &before_crash[numbers[i]]) == 0);
}

// ---- shutdown ----

static struct sigaction to_loop[ENV_SIGNAL_COUNT]; // libuv's handlers

static atomic_bool is_ending, may_end_slowly;

void env_allow_slow_end(void)
{
    may_end_slowly = true;
}

bool env_is_ending(void)
{
    return is_ending;
}

static int watch_fds[ENV_SIGNAL_COUNT]; // signalfds that nobody reads

// Leaves the signal pending. So it still ends a daemon that is just executing itself anew.
static void *end_in_any_case(void *ctx)
{
    int number = (int)(intptr_t)ctx;
    while (poll(&(struct pollfd){.fd = watch_fds[number], .events = POLLIN}, 1, -1) <= 0) {
    }
    is_ending = true;
    to_loop[number].sa_handler(number);
    sleep(END_PATIENCE_S);
    if (may_end_slowly)
        return NULL;
    static const char text[] =
        "Ending at once: after 15 s the program had not ended by itself. A disk may hang.\n";
    ssize_t written = env_log_flush() ? write(STDERR_FILENO, text, sizeof(text) - 1) : 0;
    (void)written;
    _exit(1);
}

void env_on_end_signal(struct env *env, int number, void (*run)(void *ctx, int signal), void *ctx)
{
    env_on_signal(env, number, run, ctx);
    CHECK(sigaction(number, NULL, &to_loop[number]) == 0);
    sigset_t taken;
    sigemptyset(&taken);
    sigaddset(&taken, number);
    watch_fds[number] = signalfd(-1, &taken, SFD_CLOEXEC);
    pthread_t thread;
    if (watch_fds[number] < 0 ||
        env_thread_new(&thread, end_in_any_case, (void *)(intptr_t)number) != 0)
        return; // no thread: only the loop handles the signal
    pthread_detach(thread);
    CHECK(pthread_sigmask(SIG_BLOCK, &taken, NULL) == 0);
}

// Closing a libuv signal handle restores the default action, which could kill the program during
// its last steps. So these signals are ignored from here on, unless they are blocked: that would
// drop a pending one.
void env_signals_close(struct env *env)
{
    sigset_t ours, before;
    sigemptyset(&ours);
    for (int i = 1; i < ENV_SIGNAL_COUNT; i++)
        if (env->signals[i] != NULL)
            sigaddset(&ours, i);
    CHECK(sigprocmask(SIG_BLOCK, &ours, &before) == 0);
    for (int i = 1; i < ENV_SIGNAL_COUNT; i++)
        if (env->signals[i] != NULL)
            uv_close((uv_handle_t *)&env->signals[i]->handle, NULL);
    while (uv_run(&env->loop, UV_RUN_NOWAIT) != 0) {
    }
    for (int i = 1; i < ENV_SIGNAL_COUNT; i++)
        if (env->signals[i] != NULL && !sigismember(&before, i))
            signal(i, SIG_IGN);
    CHECK(sigprocmask(SIG_SETMASK, &before, NULL) == 0);
}
