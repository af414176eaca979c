// SPDX-License-Identifier: Apache-2.0
//
// Runs one task: subscribes, accepts the first offer that fits, and prints and acknowledges each
// update. It ends with the task, or on SIGINT, SIGTERM or SIGHUP, and tears its framework down.
//
// After a disconnect, or when a task is unreachable, it reconciles until it gets an answer. The
// master may never have got the launch, or the agent may return without the task.

#include "execute/execute.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/api.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "check/check.h"
#include "client/calls.h"
#include "env/repeated_keys.h"
#include "execute/execute_offers.h"
#include "membership/membership_client.h"
#include "model/resources.h"
#include "model/task_state.h"

#define EXIT_TIMEOUT_NS (5 * NS_PER_S) // for the response to the last call
#define ASK_MIN_NS (5 * NS_PER_S)      // first delay before reconciling; most agents return sooner
#define NO_OFFER_NS (3 * NS_PER_S)     // then it says that it has no offer
#define NO_FIT_NS NS_PER_S // after the first offer that does not fit; those of other agents follow
#define ASK_MAX_NS (60 * NS_PER_S)
#define UNKNOWN_MAX_NS (600 * NS_PER_S) // a task that stays TASK_UNKNOWN this long has failed

enum { EXECUTE_MAGIC = 0x45786375 };

struct task_view {
    bool is_known;  // `state` is valid
    bool has_ended; // and is counted in ended_count
    bool is_doubtful;
    Mesos__V1__TaskState state;
    int64_t unknown_since; // when it became TASK_UNKNOWN, or 0
};

struct execute {
    uint32_t magic;
    struct env *env;
    struct scheduler *scheduler;
    const struct execute_options *options;
    const Mesos__V1__TaskGroupInfo *tasks; // one, unless it is a group
    bool is_group;
    struct task_view *views; // of each task
    size_t ended_count;
    bool has_failed; // one of them did not finish
    const char *role;
    char *agent_id;           // where the tasks were launched; NULL until then
    bool is_ending;           // the last call was sent
    bool was_told_of_trouble; // since the last subscription
    int status;               // exit status once it ends
    struct timer kill_timer;
    struct timer exit_timer;
    struct timer ask_timer; // set while a task's state is in doubt
    int64_t ask_delay_ns;
    struct execute_offers offers; // those that did not fit
    struct timer wait_timer;      // says why no task is launched yet
};

// Sends TEARDOWN, so that the master doesn't keep the framework. The program ends when all calls
// are answered, or after a timeout. Returns false if no master is connected.
static bool end_soon(struct execute *e, int status)
{
    if (e->is_ending)
        return true;
    e->is_ending = true;
    e->status = status;
    if (scheduler_call(e->scheduler, MESOS__V1__SCHEDULER__CALL__TYPE__TEARDOWN) < 0) {
        env_stop(e->env, status);
        return false;
    }
    env_timer_set(e->env, &e->exit_timer, EXIT_TIMEOUT_NS);
    return true;
}

static void run_exit(struct timer *timer, struct instant)
{
    struct execute *e = CONTAINER_OF(timer, struct execute, exit_timer);
    env_stop(e->env, e->status);
}

static void on_calls_answered(void *ctx)
{
    struct execute *e = CHECK_CAST(execute, EXECUTE_MAGIC, ctx);
    if (e->is_ending)
        env_stop(e->env, e->status);
}

// ---- offers ----

// Marks the resources as reserved for `role`, so that resources_find prefers reserved ones.
static int wanted_resources(const char *role, Mesos__V1__Resource *const *resources, size_t count,
                            struct arena *arena, struct resources **ret_wanted)
{
    Mesos__V1__Resource **wanted = arena_calloc(arena, count + 1, sizeof(*wanted));
    for (size_t i = 0; i < count; i++) {
        wanted[i] = WIRE_COPY(arena, Mesos__V1__Resource, resources[i]);
        if (strcmp(role, "*") == 0 || wanted[i]->n_reservations > 0)
            continue;
        Mesos__V1__Resource__ReservationInfo *reservation = WIRE_NEW(
            arena, Mesos__V1__Resource__ReservationInfo, mesos__v1__resource__reservation_info);
        reservation->has_type = true;
        reservation->type = MESOS__V1__RESOURCE__RESERVATION_INFO__TYPE__STATIC;
        reservation->role = arena_strdup(arena, role);
        wanted[i]->reservations = arena_calloc(arena, 1, sizeof(*wanted[i]->reservations));
        wanted[i]->reservations[0] = reservation;
        wanted[i]->n_reservations = 1;
    }
    return resources_from_proto(wanted, count, ret_wanted, NULL);
}

bool execute_take(const char *role, struct resources *left, struct arena *arena,
                  Mesos__V1__Resource ***resources, size_t *count)
{
    AUTO_RESOURCES struct resources *wanted = NULL;
    AUTO_RESOURCES struct resources *found = NULL;
    if (wanted_resources(role, *resources, *count, arena, &wanted) < 0 ||
        resources_find(left, wanted, &found) < 0) {
        return false;
    }
    resources_subtract(left, found);
    *count = resources_to_proto(found, arena, RESOURCES_NEW_FORM, false, resources);
    return true;
}

static Mesos__V1__ExecutorInfo *make_executor(const struct execute *e, struct arena *arena)
{
    AUTO_RESOURCES struct resources *resources = NULL;
    int r = resources_parse("cpus:0.1;mem:32;disk:32", "*", &resources, NULL);
    CHECK(r == 0);
    Mesos__V1__ExecutorInfo *executor =
        WIRE_NEW(arena, Mesos__V1__ExecutorInfo, mesos__v1__executor_info);
    executor->has_type = true;
    executor->type = MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
    executor->executor_id = WIRE_NEW(arena, Mesos__V1__ExecutorID, mesos__v1__executor_id);
    executor->executor_id->value = arena_strdup(arena, "default-executor");
    executor->framework_id = WIRE_NEW(arena, Mesos__V1__FrameworkID, mesos__v1__framework_id);
    executor->framework_id->value = arena_strdup(arena, scheduler_framework_id(e->scheduler));
    executor->n_resources =
        resources_to_proto(resources, arena, RESOURCES_NEW_FORM, false, &executor->resources);
    return executor;
}

// Builds the launch operation from this offer, or returns NULL if the offer is too small.
static Mesos__V1__Offer__Operation *fit(const struct execute *e, const Mesos__V1__Offer *offer,
                                        struct arena *arena)
{
    AUTO_RESOURCES struct resources *left = NULL;
    if (resources_from_proto(offer->resources, offer->n_resources, &left, NULL) < 0)
        return NULL;
    resources_unallocate(left);
    Mesos__V1__TaskGroupInfo *tasks = WIRE_COPY(arena, Mesos__V1__TaskGroupInfo, e->tasks);
    for (size_t i = 0; i < tasks->n_tasks; i++) {
        Mesos__V1__TaskInfo *task = tasks->tasks[i];
        task->agent_id = offer->agent_id;
        if (!execute_take(e->role, left, arena, &task->resources, &task->n_resources))
            return NULL;
    }
    Mesos__V1__Offer__Operation *operation =
        WIRE_NEW(arena, Mesos__V1__Offer__Operation, mesos__v1__offer__operation);
    operation->has_type = true;
    if (!e->is_group) {
        operation->type = MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH;
        operation->launch = WIRE_NEW(arena, Mesos__V1__Offer__Operation__Launch,
                                     mesos__v1__offer__operation__launch);
        operation->launch->task_infos = tasks->tasks;
        operation->launch->n_task_infos = tasks->n_tasks;
        return operation;
    }
    operation->type = MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH_GROUP;
    operation->launch_group = WIRE_NEW(arena, Mesos__V1__Offer__Operation__LaunchGroup,
                                       mesos__v1__offer__operation__launch_group);
    Mesos__V1__ExecutorInfo *executor = make_executor(e, arena);
    operation->launch_group->task_group = tasks;
    operation->launch_group->executor = executor;
    return execute_take(e->role, left, arena, &executor->resources, &executor->n_resources)
               ? operation
               : NULL;
}

static void print_submitted(const struct execute *e)
{
    if (!e->is_group) {
        printf("Submitted task '%s' to agent '%s'\n", e->tasks->tasks[0]->name, e->agent_id);
        return;
    }
    printf("Submitted task group with tasks [ ");
    for (size_t i = 0; i < e->tasks->n_tasks; i++)
        printf("%s%s", i > 0 ? ", " : "", e->tasks->tasks[i]->task_id->value);
    printf(" ] to agent '%s'\n", e->agent_id);
}

static void launch(struct execute *e, const Mesos__V1__Offer *offer,
                   Mesos__V1__Offer__Operation *operation)
{
    Mesos__V1__OfferID *offer_id = offer->id;
    if (scheduler_accept(e->scheduler, &offer_id, 1, operation) < 0)
        return; // the next subscription brings new offers
    e->agent_id = mem_strdup(offer->agent_id->value);
    print_submitted(e);
    scheduler_call(e->scheduler, MESOS__V1__SCHEDULER__CALL__TYPE__SUPPRESS);
}

static void run_wait(struct timer *timer, struct instant)
{
    struct execute *e = CONTAINER_OF(timer, struct execute, wait_timer);
    AUTO_BUF struct buf lack = BUF_INIT;
    if (e->agent_id != NULL || e->is_ending)
        return;
    if (e->offers.largest == NULL) {
        log_warning("No offer has come yet: no agent has free resources for the role '%s', or "
                    "other frameworks hold them. Waiting",
                    e->role);
        return;
    }
    execute_offers_put_lack(&e->offers, &lack);
    log_warning("No offer fits yet: the %s asks for %s. Waiting for a larger one",
                e->is_group ? "task group" : "task", lack.data);
}

static void note_too_small(struct execute *e, const Mesos__V1__Offer *offer, struct arena *arena)
{
    if (e->offers.wanted == NULL) {
        for (size_t i = 0; i < e->tasks->n_tasks; i++)
            execute_offers_want(&e->offers, e->tasks->tasks[i]->resources,
                                e->tasks->tasks[i]->n_resources);
        const Mesos__V1__ExecutorInfo *executor = make_executor(e, arena);
        execute_offers_want(&e->offers, executor->resources,
                            e->is_group ? executor->n_resources : 0);
        env_timer_set(e->env, &e->wait_timer, NO_FIT_NS);
    }
    execute_offers_note(&e->offers, offer);
}

static void on_offers(struct execute *e, const Mesos__V1__Scheduler__Event__Offers *offers)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < offers->n_offers; i++) {
        const Mesos__V1__Offer *offer = offers->offers[i];
        Mesos__V1__Offer__Operation *operation = NULL;
        if (e->agent_id == NULL && !e->is_ending && (operation = fit(e, offer, arena)) == NULL)
            note_too_small(e, offer, arena);
        if (operation != NULL)
            launch(e, offer, operation);
        else
            scheduler_decline(e->scheduler, &offers->offers[i]->id, 1, -1);
    }
}

// ---- updates ----

static void print_update(const Mesos__V1__TaskStatus *status)
{
    printf("Received status update %s for task '%s'\n", task_state_name(status->state),
           status->task_id->value);
    if (status->message != NULL) {
        AUTO_BUF struct buf text = BUF_INIT; // a task's executor may have written it
        text_put_visible(&text, status->message);
        printf("  message: '%s'\n", text.size > 0 ? text.data : "");
    }
    if (status->has_source) {
        printf("  source: %s\n",
               wire_enum_name(&mesos__v1__task_status__source__descriptor, (int)status->source));
    }
    if (status->has_reason) {
        printf("  reason: %s\n",
               wire_enum_name(&mesos__v1__task_status__reason__descriptor, (int)status->reason));
    }
    if (status->has_healthy)
        printf("  healthy?: %d\n", status->healthy);
    if (status->check_status != NULL) {
        AUTO_BUF struct buf text = BUF_INIT;
        check_status_put(status->check_status, &text);
        printf("  check status: %s\n", text.size > 0 ? text.data : "UNKNOWN");
    }
    if (status->limitation != NULL && status->limitation->n_resources > 0) {
        AUTO_BUF struct buf text = BUF_INIT;
        for (size_t i = 0; i < status->limitation->n_resources; i++) {
            if (i > 0)
                buf_puts(&text, "; ");
            resource_put_text(status->limitation->resources[i], &text);
        }
        printf("  resource limit violation: %s\n", text.data);
    }
}

static void run_kill(struct timer *timer, struct instant)
{
    struct execute *e = CONTAINER_OF(timer, struct execute, kill_timer);
    for (size_t i = 0; i < e->tasks->n_tasks && !e->is_ending; i++) {
        const char *id = e->tasks->tasks[i]->task_id->value;
        if (e->views[i].has_ended)
            continue;
        printf("Asked to kill task '%s' on agent '%s'\n", id, e->agent_id);
        if (scheduler_kill(e->scheduler, id, e->agent_id) < 0) {
            env_timer_set(e->env, &e->kill_timer, NS_PER_S);
            return;
        }
    }
}

static void ask_soon(struct execute *e)
{
    e->ask_delay_ns = ASK_MIN_NS;
    env_timer_set(e->env, &e->ask_timer, e->ask_delay_ns);
}

// Reconciles the tasks whose state is in doubt.
static void run_ask(struct timer *timer, struct instant)
{
    struct execute *e = CONTAINER_OF(timer, struct execute, ask_timer);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__AgentID agent_id = MESOS__V1__AGENT_ID__INIT;
    agent_id.value = e->agent_id;
    Mesos__V1__Scheduler__Call__Reconcile body = MESOS__V1__SCHEDULER__CALL__RECONCILE__INIT;
    body.tasks = arena_calloc(arena, e->tasks->n_tasks, sizeof(*body.tasks));
    for (size_t i = 0; i < e->tasks->n_tasks; i++) {
        if (e->views[i].is_doubtful && !e->views[i].has_ended) {
            Mesos__V1__Scheduler__Call__Reconcile__Task *task =
                WIRE_NEW(arena, Mesos__V1__Scheduler__Call__Reconcile__Task,
                         mesos__v1__scheduler__call__reconcile__task);
            task->task_id = e->tasks->tasks[i]->task_id;
            task->agent_id = &agent_id;
            body.tasks[body.n_tasks++] = task;
        }
    }
    if (body.n_tasks == 0 || e->is_ending)
        return;
    scheduler_reconcile(e->scheduler, &body);
    // The master doesn't answer while it waits for agents to return, so retry.
    env_timer_set(e->env, &e->ask_timer, e->ask_delay_ns);
    e->ask_delay_ns = e->ask_delay_ns * 2 < ASK_MAX_NS ? e->ask_delay_ns * 2 : ASK_MAX_NS;
}

static void note_end(struct execute *e, size_t index, Mesos__V1__TaskState state)
{
    if (e->views[index].has_ended)
        return;
    e->views[index].has_ended = true;
    e->has_failed |= state != MESOS__V1__TASK_STATE__TASK_FINISHED;
    if (++e->ended_count == e->tasks->n_tasks)
        end_soon(e, e->has_failed ? EXIT_FAILURE : EXIT_SUCCESS);
}

// Records a task's state. Returns false for a reconciliation update that says nothing new.
static bool note_state(struct execute *e, struct task_view *view,
                       const Mesos__V1__TaskStatus *status)
{
    bool is_answer = status->has_reason &&
                     status->reason == MESOS__V1__TASK_STATUS__REASON__REASON_RECONCILIATION;
    bool is_news = !is_answer || !view->is_known || view->state != status->state;
    view->is_known = true;
    view->state = status->state;
    bool is_unknown = status->state == MESOS__V1__TASK_STATE__TASK_UNKNOWN;
    if (!is_unknown)
        view->unknown_since = 0;
    else if (view->unknown_since == 0)
        view->unknown_since = env_now(e->env).mono;
    view->is_doubtful = is_unknown || status->state == MESOS__V1__TASK_STATE__TASK_UNREACHABLE;
    if (view->is_doubtful && !timer_is_set(&e->ask_timer))
        ask_soon(e);
    return is_news;
}

// A task has also ended if it stayed unknown for so long that its agent could have returned.
static bool is_end(const struct execute *e, const struct task_view *view)
{
    return task_state_is_terminal(view->state) ||
           (view->unknown_since != 0 &&
            env_now(e->env).mono - view->unknown_since > UNKNOWN_MAX_NS);
}

static void on_update(struct execute *e, const Mesos__V1__TaskStatus *status)
{
    scheduler_acknowledge(e->scheduler, status);
    size_t i = 0;
    while (i < e->tasks->n_tasks &&
           strcmp(status->task_id->value, e->tasks->tasks[i]->task_id->value) != 0) {
        i++;
    }
    if (i == e->tasks->n_tasks || note_state(e, &e->views[i], status))
        print_update(status);
    if (i == e->tasks->n_tasks)
        return;
    if (status->state == MESOS__V1__TASK_STATE__TASK_RUNNING && e->options->kill_after > 0 &&
        e->agent_id != NULL && !timer_is_set(&e->kill_timer)) {
        env_timer_set(e->env, &e->kill_timer, e->options->kill_after);
    }
    if (is_end(e, &e->views[i]))
        note_end(e, i, status->state);
}

// ---- events ----

static void on_event(void *ctx, const Mesos__V1__Scheduler__Event *event)
{
    struct execute *e = CHECK_CAST(execute, EXECUTE_MAGIC, ctx);
    switch (event->type) {
    case MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED:
        e->was_told_of_trouble = false;
        printf("Subscribed with ID %s\n", scheduler_framework_id(e->scheduler));
        if (e->agent_id != NULL) { // a new master may not know the tasks
            for (size_t i = 0; i < e->tasks->n_tasks; i++)
                e->views[i].is_doubtful = true;
            ask_soon(e);
        } else {
            env_timer_set(e->env, &e->wait_timer, NO_OFFER_NS);
        }
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__OFFERS:
        if (event->offers != NULL)
            on_offers(e, event->offers);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__UPDATE:
        if (event->update != NULL)
            on_update(e, event->update->status);
        break;
    case MESOS__V1__SCHEDULER__EVENT__TYPE__ERROR:
        fprintf(stderr, "Received an ERROR event: %s\n",
                event->error != NULL ? event->error->message : "");
        env_stop(e->env, EXIT_FAILURE);
        break;
    default: // nothing else concerns one task
        break;
    }
}

static void on_disconnected(void *ctx, const struct error *why)
{
    struct execute *e = CHECK_CAST(execute, EXECUTE_MAGIC, ctx);
    if (e->is_ending) {
        env_stop(e->env, e->status);
    } else if (!e->was_told_of_trouble) {
        fprintf(stderr, "Not connected to the master, still trying: %s\n", why->text);
        e->was_told_of_trouble = true;
    }
}

static void on_refused(void *ctx, const struct error *why)
{
    struct execute *e = CHECK_CAST(execute, EXECUTE_MAGIC, ctx);
    fprintf(stderr, "The master refused the subscription: %s\n", why->text);
    env_stop(e->env, EXIT_FAILURE);
}

static void on_call_refused(void *ctx, Mesos__V1__Scheduler__Call__Type type, int status,
                            const char *text)
{
    struct execute *e = CHECK_CAST(execute, EXECUTE_MAGIC, ctx);
    const char *name = wire_enum_name(&mesos__v1__scheduler__call__type__descriptor, (int)type);
    fprintf(stderr, "The master refused the call %s with status %d: %s\n",
            name != NULL ? name : "?", status, text);
    if (type == MESOS__V1__SCHEDULER__CALL__TYPE__ACCEPT)
        end_soon(e, EXIT_FAILURE);
}

static void on_signal(void *ctx, int signal)
{
    struct execute *e = CHECK_CAST(execute, EXECUTE_MAGIC, ctx);
    if (e->is_ending) {
        env_stop(e->env, 128 + signal); // a second signal
        return;
    }
    if (end_soon(e, 128 + signal))
        printf("Tearing down framework %s\n", scheduler_framework_id(e->scheduler));
}

static bool names_type(const struct execute_options *options, const char *word, const char *type)
{
    return text_is_equal(options->content_type, word) || text_is_equal(options->content_type, type);
}

// Runs the tasks to their end. Returns the exit status: 0 if all of them finished.
static int execute_run(const struct execute_options *options, const Mesos__V1__TaskGroupInfo *tasks,
                       const Mesos__V1__FrameworkInfo *framework)
{
    static const struct scheduler_callbacks callbacks = {
        .on_event = on_event,
        .on_disconnected = on_disconnected,
        .on_refused = on_refused,
        .on_call_refused = on_call_refused,
        .on_calls_answered = on_calls_answered,
    };
    struct execute e = {
        .magic = EXECUTE_MAGIC, .options = options, .tasks = tasks, .role = framework->role};
    e.is_group = options->task_group != NULL;
    e.views = mem_calloc(tasks->n_tasks, sizeof(e.views[0]));
    e.kill_timer.run = run_kill;
    e.exit_timer.run = run_exit;
    e.ask_timer.run = run_ask;
    e.wait_timer.run = run_wait;
    bool is_json = names_type(options, "json", CONTENT_JSON_NAME);
    struct scheduler_options scheduler_options = {
        .master = options->master,
        .content = is_json ? CONTENT_JSON : CONTENT_PROTOBUF,
        .framework_info = framework,
        .principal = options->principal,
        .secret = options->secret,
    };
    struct error err = {0};
    int status = EXIT_FAILURE;
    int r = env_new(&e.env, &err);
    if (r == 0)
        r = scheduler_new(e.env, &scheduler_options, &callbacks, &e, &e.scheduler, &err);
    if (r == 0)
        r = membership_check_client(&err);
    if (r < 0) {
        fprintf(stderr, "%s\n", err.text);
    } else {
        env_on_signal(e.env, SIGINT, on_signal, &e);
        env_on_signal(e.env, SIGTERM, on_signal, &e);
        struct sigaction hangup;
        if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN) // nohup
            env_on_signal(e.env, SIGHUP, on_signal, &e);
        status = env_run(e.env);
    }
    e.scheduler = scheduler_free(e.scheduler);
    if (e.env != NULL) {
        env_timer_cancel(e.env, &e.kill_timer);
        env_timer_cancel(e.env, &e.exit_timer);
        env_timer_cancel(e.env, &e.ask_timer);
        env_timer_cancel(e.env, &e.wait_timer);
        env_free(e.env);
    }
    execute_offers_free(&e.offers);
    mem_free(e.agent_id);
    mem_free(e.views);
    return status;
}

// Warns of likely typos such as "cpu:1", which would wait forever. It is no error, because an agent
// may have a resource of that name.
static void warn_of_names(const Mesos__V1__TaskGroupInfo *tasks)
{
    for (size_t i = 0; i < tasks->n_tasks; i++) {
        const Mesos__V1__TaskInfo *task = tasks->tasks[i];
        for (size_t k = 0; k < task->n_resources; k++) {
            const char *name = task->resources[k]->name;
            const char *meant = resource_name_meant(name);
            if (meant != NULL) {
                log_warning("The task asks for '%s', which is not '%s': it waits for an agent "
                            "that has a resource called so",
                            name, meant);
            }
        }
    }
}

int execute_main(int argc, char **argv)
{
    setvbuf(stdout, NULL, _IOLBF, 0); // scripts read the lines as they come
    struct execute_options options = {0};
    struct error err = {0};
    // As in Mesos, the environment sets no flag here. A membership gives the default masters.
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    int r = flags_parse(&execute_flag_table, 1, &options, argc, argv,
                        membership_make_defaults(arena, environ), "MESOS_", NULL, &err);
    AUTO_BUF struct buf help = BUF_INIT;
    if (r == FLAGS_HELP) {
        flags_put_help(&execute_flag_table, 1, "mesos-execute", &help);
        fputs(help.data, stdout);
        return EXIT_SUCCESS;
    }
    if (r == FLAGS_VERSION) {
        fputs(VERSION_LINE, stdout);
        return EXIT_SUCCESS;
    }
    flags_hide_secrets(&execute_flag_table, 1, argc, argv);
    Mesos__V1__TaskGroupInfo *tasks = NULL;
    Mesos__V1__FrameworkInfo *framework = NULL;
    bool was_parsed = r == FLAGS_DONE;
    if (r == 0 && !options.quiet && !text_is_equal_nocase(options.logging_level, "ERROR"))
        env_log_print_warnings();
    if (r == 0)
        repeated_keys_check_flags(&execute_flag_table, 1, &options);
    if (r == 0 && !names_type(&options, "json", CONTENT_JSON_NAME) &&
        !names_type(&options, "protobuf", CONTENT_PROTOBUF_NAME))
        r = error_set(&err, -EINVAL, "Invalid content type '%s'", options.content_type);
    if (r == 0)
        r = execute_make_tasks(&options, arena, &tasks, &err);
    if (r == 0)
        r = execute_make_framework(&options, arena, &framework, &err);
    int status = EXIT_FAILURE;
    if (r == 0) {
        warn_of_names(tasks);
        status = execute_run(&options, tasks, framework);
    } else {
        fprintf(stderr, "%s\nSee mesos-execute --help\n", err.text);
    }
    if (was_parsed)
        flags_free(&execute_flag_table, 1, &options);
    return status;
}
