// SPDX-License-Identifier: Apache-2.0
//
// The state machine of a job; job.h has the diagram. Nothing outlives the job. mpiexec is our child
// and gets SIGTERM when we die, and its proxies exit without it. TEARDOWN removes whatever is left
// on the agents.

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "execute/execute.h"
#include "membership/membership.h"
#include "membership/membership_client.h"
#include "model/causes.h"
#include "model/task_state.h"
#include "mpirun/job.h"

// Offers are held briefly in case more arrive, and longer if earlier offers showed enough room. The
// times are random, so that of two jobs that block each other, one gives way first.
#define KEEP_FEW_NS NS_PER_S
#define KEEP_MIN_NS (2 * NS_PER_S)
#define KEEP_MAX_NS (5 * NS_PER_S)
#define REFUSE_MIN_NS (5 * NS_PER_S)
#define REFUSE_MAX_NS (15 * NS_PER_S)
#define PAUSE_MIN_NS NS_PER_S
#define PAUSE_MAX_NS (5 * NS_PER_S)
#define BEGIN_NOTICE_NS (10 * NS_PER_S) // until an agent that has not connected is named
#define BEGIN_MAX_NS (45 * NS_PER_S)    // fetchers give up after a minute
#define LOSS_PATIENCE_NS (3 * NS_PER_S) // time for mpiexec to notice a lost place itself
#define STOP_PATIENCE_NS (5 * NS_PER_S) // until mpiexec gets SIGKILL
#define EXIT_PATIENCE_NS (5 * NS_PER_S)
#define REST_PATIENCE_NS (10 * NS_PER_S) // successful ranks end within this of each other

void job_say(const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_BUF struct buf visible = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    text_put_visible(&visible, text.data);
    fprintf(stderr, "mesos-mpirun: %s\n", visible.data);
}

static int64_t draw(int64_t min, int64_t max)
{
    return min + (int64_t)(env_random_u64() % (uint64_t)(max - min));
}

// ---- the end ----

static void end(struct job *job, int status)
{
    if (job->phase == JOB_ENDING)
        return;
    job->phase = JOB_ENDING;
    job->status = status;
    if (scheduler_call(job->scheduler, MESOS__V1__SCHEDULER__CALL__TYPE__TEARDOWN) < 0)
        env_stop(job->env, status);
    else
        env_timer_set(job->env, &job->exit_timer, EXIT_PATIENCE_NS);
}

static void run_exit(struct timer *timer, struct instant)
{
    struct job *job = CONTAINER_OF(timer, struct job, exit_timer);
    env_stop(job->env, job->status);
}

static void on_calls_answered(void *ctx)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    if (job->phase == JOB_ENDING)
        env_stop(job->env, job->status);
}

static void tell_loss(struct job *job)
{
    if (job->loss != NULL && !job->is_loss_told)
        job_say("%s", job->loss);
    job->is_loss_told = true;
}

// Ends the job after mpiexec has exited and the places' final states are known.
static void finish(struct job *job)
{
    bool is_explained = job->signal != 0 || (job->loss != NULL && job->is_loss_usual);
    if (job->loss != NULL && !is_explained) // Open MPI 5 exits with 0 even then
        tell_loss(job);
    if (job->signal != 0)
        end(job, 128 + job->signal);
    else
        end(job, job->code == 0 && job->is_loss_told ? EXIT_FAILURE : job->code);
}

static bool has_open_places(const struct job *job)
{
    for (size_t i = 0; i < job->seat_count; i++)
        if (job->seats[i].has_command && !job->seats[i].has_ended)
            return true;
    return false;
}

static void on_mpiexec_exit(void *ctx, pid_t pid, int status)
{
    (void)pid;
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    job->mpiexec = 0;
    job->code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    if (job->signal == 0 && WIFSIGNALED(status) && !job->is_loss_told) {
        job_say("mpiexec was ended by signal %d (%s)", WTERMSIG(status),
                strsignal(WTERMSIG(status)));
    } else if (job->signal == 0 && job->code != 0 && job->loss == NULL && has_open_places(job)) {
        // mpiexec may notice a lost agent before the master tells us. Wait for the reason.
        env_timer_set(job->env, &job->stop_timer, LOSS_PATIENCE_NS);
        return;
    }
    finish(job);
}

// Signals mpiexec, so that it ends the ranks. The timer kills it later.
static void stop_mpiexec(struct job *job, int signal)
{
    if (job->mpiexec > 0 && signal != 0)
        kill(job->mpiexec, signal);
    env_timer_set(job->env, &job->stop_timer, STOP_PATIENCE_NS);
}

static void run_stop(struct timer *timer, struct instant)
{
    struct job *job = CONTAINER_OF(timer, struct job, stop_timer);
    if (job->mpiexec <= 0 && job->phase == JOB_RUNNING) {
        finish(job);
        return;
    }
    if (job->mpiexec <= 0)
        return;
    if (job->loss != NULL && !job->is_loss_told && job->signal == 0) {
        tell_loss(job);
        stop_mpiexec(job, SIGTERM);
    } else {
        kill(job->mpiexec, SIGKILL);
    }
}

// Returns true if ^C reached mpiexec too, because it shares our terminal. Then don't forward it:
// mpiexec takes a second SIGINT as an order to exit without ending the ranks.
static bool is_from_terminal(int signal)
{
    AUTO_CLOSE int terminal = open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC);
    return signal == SIGINT && terminal >= 0 && tcgetpgrp(terminal) == getpgrp();
}

static void on_signal(void *ctx, int signal)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    bool is_second = job->signal != 0;
    job->signal = signal;
    if (job->phase == JOB_ENDING)
        env_stop(job->env, 128 + signal);
    else if (job->mpiexec <= 0)
        end(job, 128 + signal);
    else if (is_second)
        kill(job->mpiexec, SIGKILL);
    else
        stop_mpiexec(job, is_from_terminal(signal) ? 0 : signal);
}

// ---- waiting for room ----

static void give_up(struct job *job)
{
    AUTO_BUF struct buf limit = BUF_INIT;
    text_put_duration(&limit, job->options->wait);
    if (scheduler_get_state(job->scheduler) != SCHEDULER_SUBSCRIBED)
        job_say("there was no master within %s", limit.data);
    else
        job_say("there was no room for %lld ranks within %s", (long long)job->ranks, limit.data);
    end(job, EXIT_FAILURE);
}

static void run_wait(struct timer *timer, struct instant)
{
    struct job *job = CONTAINER_OF(timer, struct job, wait_timer);
    job->is_late = true;
    if (job->phase == JOB_WAITING || job->phase == JOB_PAUSED)
        give_up(job);
}

static double draw_refusal(void)
{
    return (double)draw(REFUSE_MIN_NS, REFUSE_MAX_NS) / (double)NS_PER_S;
}

static void return_offers(struct job *job, double refuse_seconds)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__OfferID **ids;
    size_t count = places_offer_ids(job->places, arena, &ids);
    if (count > 0)
        scheduler_decline(job->scheduler, ids, count, refuse_seconds);
    places_drop_all(job->places);
    env_timer_cancel(job->env, &job->keep_timer);
    job->has_revived = false;
}

static void run_keep(struct timer *timer, struct instant)
{
    struct job *job = CONTAINER_OF(timer, struct job, keep_timer);
    if (job->phase != JOB_WAITING)
        return;
    places_forget(job->places);
    int64_t room = places_room(job->places);
    if (room != job->told_room) {
        AUTO_BUF struct buf unseen = BUF_INIT;
        bool is_one_unseen = places_put_unseen(job->places, &unseen) > 0;
        job_say("waiting until there is room for %lld ranks; there is for %lld%s%s",
                (long long)job->ranks, (long long)room,
                is_one_unseen ? "; of the hostfile these are not there, or have nothing free: "
                              : "",
                is_one_unseen ? unseen.data : "");
    }
    job->told_room = room;
    return_offers(job, draw_refusal());
}

static void pause_job(struct job *job)
{
    for (size_t i = 0; i < job->seat_count; i++)
        if (!job->seats[i].has_ended)
            scheduler_kill(job->scheduler, job->seats[i].task_id, job->seats[i].agent_id);
    job_drop_places(job);
    env_timer_cancel(job->env, &job->begin_timer);
    job->phase = JOB_PAUSED;
    env_timer_set(job->env, &job->pause_timer, draw(PAUSE_MIN_NS, PAUSE_MAX_NS));
    if (job->is_late)
        give_up(job);
}

static void run_pause(struct timer *timer, struct instant)
{
    struct job *job = CONTAINER_OF(timer, struct job, pause_timer);
    if (job->phase != JOB_PAUSED)
        return;
    job->phase = JOB_WAITING;
    scheduler_call(job->scheduler, MESOS__V1__SCHEDULER__CALL__TYPE__REVIVE);
}

// ---- beginning ----

static void on_place(void *ctx, size_t i)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    job->seats[i].is_here = true;
    for (size_t k = 0; k < job->seat_count; k++)
        if (!job->seats[k].is_here || job->seats[k].has_ended)
            return;
    if (job->phase != JOB_BEGINNING)
        return;
    struct error err = {0};
    env_timer_cancel(job->env, &job->begin_timer);
    job->phase = JOB_RUNNING;
    if (job_start_mpiexec(job, on_mpiexec_exit, &err) < 0) {
        job_say("%s", err.text);
        end(job, EXIT_FAILURE);
    }
}

static void on_place_gone(void *ctx, size_t i)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    job->seats[i].is_here = false; // an update will say why
}

static void run_begin(struct timer *timer, struct instant)
{
    struct job *job = CONTAINER_OF(timer, struct job, begin_timer);
    bool is_late = job->was_told_of_port;
    job->was_told_of_port = true;
    if (!is_late)
        env_timer_set(job->env, timer, BEGIN_MAX_NS - BEGIN_NOTICE_NS);
    for (size_t i = 0; i < job->seat_count && job->phase == JOB_BEGINNING; i++) {
        // An agent that is downloading the files is bound only by its own timeouts.
        if (serve_has_come(job->serve, i))
            continue;
        job_say("%s has not connected to %s port %u; a firewall may block that port, and --ip sets "
                "the address; %s",
                job->seats[i].node, job->ip, serve_port(job->serve),
                is_late ? "trying again" : "still waiting");
        if (is_late)
            pause_job(job);
    }
}

static void try_to_begin(struct job *job)
{
    static const struct serve_callbacks callbacks = {on_place, on_place_gone, job_launch};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct place **chosen;
    size_t count = places_choose(job->places, arena, &chosen);
    if (count > 0) {
        struct error err = {0};
        int r = job_take_places(job, chosen, count, &callbacks, &err);
        for (size_t i = 0; i < count && r == 0; i++)
            place_forget_offers(chosen[i]); // they were accepted
        return_offers(job, -1);
        if (r < 0) {
            job_say("%s", err.text);
            end(job, EXIT_FAILURE);
            return;
        }
        scheduler_call(job->scheduler, MESOS__V1__SCHEDULER__CALL__TYPE__SUPPRESS);
        job->phase = JOB_BEGINNING;
        job->was_told_of_port = false;
        env_timer_set(job->env, &job->begin_timer, BEGIN_NOTICE_NS);
        if (job->seats[count - 1].has_ended) // the connection broke meanwhile
            pause_job(job);
        return;
    }
    bool is_promising = places_last_room(job->places) >= job->ranks;
    if (is_promising && !job->has_revived) {
        // The offers that we declined earlier may still be free.
        job->has_revived = true;
        scheduler_call(job->scheduler, MESOS__V1__SCHEDULER__CALL__TYPE__REVIVE);
        env_timer_set(job->env, &job->keep_timer, draw(KEEP_MIN_NS, KEEP_MAX_NS));
    } else if (!timer_is_set(&job->keep_timer)) {
        env_timer_set(job->env, &job->keep_timer, KEEP_FEW_NS);
    }
}

static void on_offers(struct job *job, const Mesos__V1__Scheduler__Event__Offers *offers)
{
    for (size_t i = 0; i < offers->n_offers; i++)
        if (job->phase != JOB_WAITING)
            scheduler_decline(job->scheduler, &offers->offers[i]->id, 1, -1);
        else if (!places_add_offer(job->places, offers->offers[i]))
            scheduler_decline(job->scheduler, &offers->offers[i]->id, 1, draw_refusal());
    if (job->phase == JOB_WAITING)
        try_to_begin(job);
}

// ---- updates ----

// Handles a place that ended during BEGINNING. A loss is retried; a failure would only repeat.
static void lose_beginning(struct job *job, const struct seat *seat,
                           const Mesos__V1__TaskStatus *status)
{
    const char *message = status->message != NULL ? status->message : "";
    if (status->state == MESOS__V1__TASK_STATE__TASK_FAILED ||
        status->state == MESOS__V1__TASK_STATE__TASK_ERROR) {
        // Copying the files counts against the executor's registration timeout.
        bool is_slow =
            job->files->count > 0 && status->has_reason &&
            status->reason == MESOS__V1__TASK_STATUS__REASON__REASON_EXECUTOR_REGISTRATION_TIMEOUT;
        job_say("the agent on %s could not begin: %s%s", seat->node, message,
                is_slow ? "; the files were not there in time, for which agents have "
                          "--executor_registration_timeout"
                        : "");
        if (!serve_has_come(job->serve, (size_t)(seat - job->seats)) &&
            status_cause(status) == CODE_FETCH_FAILED)
            job_say("%s could not connect to %s port %u; a firewall may block that port, and --ip "
                    "sets the address",
                    seat->node, job->ip, serve_port(job->serve));
        end(job, EXIT_FAILURE);
        return;
    }
    job_say("the agent on %s was lost before the ranks began, trying again: %s %s", seat->node,
            task_state_name(status->state), message);
    pause_job(job);
}

// Returns -1 if the status tells none.
static int exit_code_of(const Mesos__V1__TaskStatus *status)
{
    int end = status_wait_status(status);
    return end >= 0 && WIFEXITED(end) ? WEXITSTATUS(end) : -1;
}

// Returns true if the proxy started and exited by itself. 126 and 127 mean that it didn't start.
static bool is_usual_end(const Mesos__V1__TaskStatus *status)
{
    int code = exit_code_of(status);
    return code >= 0 && code != 126 && code != 127;
}

// Records why a running place ended. It is printed unless the proxy told mpiexec itself.
static void lose_running(struct job *job, const struct seat *seat,
                         const Mesos__V1__TaskStatus *status)
{
    if (job->loss != NULL || job->signal != 0)
        return;
    const char *message = status->message != NULL ? status->message : "";
    const char *advice = "";
    if (exit_code_of(status) == 127)
        advice = "; is the same MPI installed there?";
    else if (seat->has_name && exit_code_of(status) == 126)
        advice = "; several agents on one machine must be able to make namespaces for Open MPI 5, "
                 "but not for MPICH";
    job->is_loss_usual = is_usual_end(status);
    job->loss =
        mem_printf("the ranks on %s are lost: %s%s%s%s", seat->node, task_state_name(status->state),
                   message[0] != '\0' ? ", " : "", message, advice);
    if (job->mpiexec > 0)
        env_timer_set(job->env, &job->stop_timer, LOSS_PATIENCE_NS);
}

static void on_update(struct job *job, const Mesos__V1__TaskStatus *status)
{
    scheduler_acknowledge(job->scheduler, status);
    size_t i = 0;
    while (i < job->seat_count && strcmp(job->seats[i].task_id, status->task_id->value) != 0)
        i++;
    bool is_end = task_state_is_terminal(status->state) ||
                  status->state == MESOS__V1__TASK_STATE__TASK_UNREACHABLE;
    if (i == job->seat_count || job->seats[i].has_ended || !is_end)
        return;
    struct seat *seat = &job->seats[i];
    bool is_good = status->state == MESOS__V1__TASK_STATE__TASK_FINISHED;
    seat->has_ended = true;
    // If the proxy exited by itself, its launcher exits with 0. An error would hide mpiexec's own
    // report.
    serve_end_launch(job->serve, i, is_good || is_usual_end(status) ? 0 : EXIT_FAILURE);
    if (job->phase == JOB_BEGINNING)
        lose_beginning(job, seat, status);
    else if (job->phase == JOB_RUNNING && !is_good && seat->has_command)
        lose_running(job, seat, status);
    else if (job->phase == JOB_RUNNING && is_good && job->mpi->kind == MPIRUN_MPICH &&
             seat->ranks > 1)
        env_timer_set(job->env, &job->rest_timer, REST_PATIENCE_NS);
    bool is_told = job->phase == JOB_RUNNING && job->mpiexec <= 0;
    if (is_told && ((job->loss != NULL && !job->is_loss_usual) || !has_open_places(job)))
        finish(job);
}

// Warns if some places ended and others go on. MPICH 4.2 may mistake killed ranks for finished ones
// on an agent with several ranks. The others then wait forever, and only the user can tell that
// from ranks that are still working.
static void run_rest(struct timer *timer, struct instant)
{
    struct job *job = CONTAINER_OF(timer, struct job, rest_timer);
    if (job->phase != JOB_RUNNING || job->mpiexec <= 0 || job->loss != NULL || job->signal != 0 ||
        !has_open_places(job))
        return;
    for (size_t i = 0; i < job->seat_count; i++)
        if (job->seats[i].has_ended)
            job_say("the ranks on %s have ended, and others go on; if one was killed, MPICH may "
                    "not have seen it, and ^C ends the rest",
                    job->seats[i].node);
}

// Reconciles after a subscription: a new master may not know the tasks, or they may have ended.
static void ask_after_tasks(struct job *job)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__Scheduler__Call__Reconcile body = MESOS__V1__SCHEDULER__CALL__RECONCILE__INIT;
    body.tasks = arena_calloc(arena, job->seat_count + 1, sizeof(*body.tasks));
    for (size_t i = 0; i < job->seat_count; i++) {
        if (job->seats[i].has_ended)
            continue;
        Mesos__V1__Scheduler__Call__Reconcile__Task *task =
            WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Reconcile__Task,
                     mesos__v1__scheduler__call__reconcile__task);
        task->task_id = WIRE_NEW(arena, Mesos__V1__TaskID, mesos__v1__task_id);
        task->task_id->value = arena_strdup(arena, job->seats[i].task_id);
        task->agent_id = WIRE_NEW(arena, Mesos__V1__AgentID, mesos__v1__agent_id);
        task->agent_id->value = arena_strdup(arena, job->seats[i].agent_id);
        body.tasks[body.n_tasks++] = task;
    }
    if (body.n_tasks > 0)
        scheduler_reconcile(job->scheduler, &body);
}

// ---- the master ----

static void on_event(void *ctx, const Mesos__V1__Scheduler__Event *event)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    switch (event->type) {
    case MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED:
        job->was_told_of_trouble = false;
        ask_after_tasks(job);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__OFFERS:
        if (event->offers != NULL)
            on_offers(job, event->offers);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__RESCIND:
        if (event->rescind != NULL)
            places_drop_offer(job->places, event->rescind->offer_id->value);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE:
        if (event->update != NULL)
            on_update(job, event->update->status);
        break;
    default: // an ERROR comes to on_refused as well
        break;
    }
}

static void on_disconnected(void *ctx, const struct error *why)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    places_drop_all(job->places); // offers are void after a disconnect
    env_timer_cancel(job->env, &job->keep_timer);
    if (job->phase == JOB_ENDING) {
        env_stop(job->env, job->status);
    } else if (!job->was_told_of_trouble) {
        job_say("not connected to the master, still trying: %s", why->text);
        job->was_told_of_trouble = true;
    }
}

static void on_refused(void *ctx, const struct error *why)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    job_say("the master refused this framework: %s", why->text);
    if (job->mpiexec > 0)
        kill(job->mpiexec, SIGKILL);
    env_stop(job->env, job->phase == JOB_ENDING ? job->status : EXIT_FAILURE);
}

static void on_call_refused(void *ctx, Mesos__V1__Scheduler__Call__Type type, int status,
                            const char *text)
{
    struct job *job = CHECK_CAST(job, JOB_MAGIC, ctx);
    if (type != MESOS__V1__SCHEDULER__CALL__TYPE__ACCEPT || job->phase == JOB_ENDING)
        return;
    job_say("the master refused the tasks with status %d: %s", status, text);
    end(job, EXIT_FAILURE);
}

// ---- set-up ----

static int make_framework(const struct mpirun_options *o, struct arena *arena,
                          Mesos__V1__FrameworkInfo **ret_info, struct error *err)
{
    const struct execute_options same = {
        .role = o->role,
        .principal = o->principal,
        .checkpoint = o->checkpoint,
        .partition_aware = true,
    };
    int r = execute_make_framework(&same, arena, ret_info, err);
    if (r < 0)
        return r;
    const char *program = strrchr(o->words[0], '/');
    program = program != NULL ? program + 1 : o->words[0];
    AUTO_FREE char *name = mem_printf("mpirun %s", o->has_own_options ? "" : program);
    (*ret_info)->name = arena_strdup(arena, o->name != NULL ? o->name : text_trim(name));
    return 0;
}

static void free_job(struct job *job)
{
    struct timer *const timers[] = {&job->keep_timer, &job->pause_timer, &job->begin_timer,
                                    &job->wait_timer, &job->stop_timer,  &job->exit_timer,
                                    &job->rest_timer};
    job_drop_places(job);
    job->scheduler = scheduler_free(job->scheduler);
    for (size_t i = 0; i < ARRAY_COUNT(timers) && job->env != NULL; i++)
        env_timer_cancel(job->env, timers[i]);
    env_free(job->env);
    places_free(job->places);
    mem_free(job->loss);
    if (job->directory[0] != '\0')
        path_remove_tree(job->directory, NULL);
}

static int start(struct job *job, const Mesos__V1__FrameworkInfo *info, struct error *err)
{
    static const struct scheduler_callbacks callbacks = {
        .on_event = on_event,
        .on_disconnected = on_disconnected,
        .on_refused = on_refused,
        .on_call_refused = on_call_refused,
        .on_calls_answered = on_calls_answered,
    };
    struct scheduler_options options = {
        .master = job->options->master,
        .content = CONTENT_PROTOBUF,
        .framework_info = info,
        .principal = job->options->principal,
        .secret = job->options->secret,
    };
    int r = env_new(&job->env, err);
    if (r == 0)
        r = scheduler_new(job->env, &options, &callbacks, job, &job->scheduler, err);
    if (r == 0)
        r = membership_check_client(err);
    if (r < 0)
        return r;
    // The master may be of another cluster, whose agents know no pinned links.
    AUTO_FREE char *membership = membership_find(environ);
    if (membership != NULL && !membership_is_used())
        job_say("warning: the job's files travel unencrypted. For TLS in your secure cluster, "
                "leave out --master and MESOS_MASTER");
    env_on_signal(job->env, SIGINT, on_signal, job);
    env_on_signal(job->env, SIGTERM, on_signal, job);
    env_on_signal(job->env, SIGHUP, on_signal, job);
    if (job->options->wait > 0)
        env_timer_set(job->env, &job->wait_timer, job->options->wait);
    return 0;
}

int mpirun_run(const struct mpirun_options *options, const struct mpirun_mpi *mpi,
               const struct mpirun_host *hosts, size_t host_count, int64_t ranks,
               const struct mpirun_files *files)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct job job = {
        .magic = JOB_MAGIC,
        .options = options,
        .mpi = mpi,
        .files = files,
        .role = options->role,
        .ranks = ranks,
        .told_room = -1,
        .keep_timer.run = run_keep,
        .pause_timer.run = run_pause,
        .begin_timer.run = run_begin,
        .wait_timer.run = run_wait,
        .stop_timer.run = run_stop,
        .exit_timer.run = run_exit,
        .rest_timer.run = run_rest,
    };
    struct places_needs needs = {
        .ranks = ranks,
        .ranks_per_host = options->ranks_per_host,
        .cpus = (int64_t)(options->cpus * 1000 + 0.5),
        .mem = (int64_t)((double)options->mem * 1000 / (1024.0 * 1024.0) + 0.5),
        .hosts = hosts,
        .host_count = host_count,
    };
    job.places = places_new(&needs);
    struct error err = {0};
    Mesos__V1__FrameworkInfo *info;
    int r = make_framework(options, arena, &info, &err);
    if (r == 0)
        r = start(&job, info, &err);
    int status = EXIT_FAILURE;
    if (r < 0)
        job_say("%s", err.text);
    else
        status = env_run(job.env);
    free_job(&job);
    return status;
}
