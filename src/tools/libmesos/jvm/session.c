// SPDX-License-Identifier: Apache-2.0

#include "libmesos/jvm/session.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "client/calls.h"
#include "env/machine.h"
#include "libmesos/jvm/raw.h"
#include "libmesos/jvm/vm.h"
#include "wire/wire.h"

#define CALL(NAME) MESOS__V1__SCHEDULER__CALL__TYPE__##NAME
#define PATIENCE_NS (5 * NS_PER_S)

// ---- the content of the next SUBSCRIBE ----

static void change_wanted(struct session *s, struct arena *arena,
                          const Mesos__V1__Scheduler__Call__Subscribe *subscribe)
{
    Mesos__V1__Scheduler__Call__Subscribe *copy =
        WIRE_COPY(arena, Mesos__V1__Scheduler__Call__Subscribe, subscribe);
    arena_free(s->arena);
    s->arena = arena;
    s->wanted = copy;
    if (s->client != NULL)
        scheduler_set_subscribe(s->client, copy);
}

static bool is_among(const char *role, char *const *roles, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(role, roles[i]) == 0)
            return true;
    return false;
}

// Adds these roles to the suppressed ones, or removes them. No roles means all roles.
static void change_suppressed(struct session *s, char **roles, size_t count, bool is_suppressed)
{
    struct arena *arena = arena_new(0, 0);
    Mesos__V1__Scheduler__Call__Subscribe subscribe = *s->wanted;
    const Mesos__V1__FrameworkInfo *info = subscribe.framework_info;
    char *only = info->role != NULL ? info->role : (char *)(uintptr_t)"*";
    bool is_multi = false;
    for (size_t i = 0; i < info->n_capabilities; i++)
        is_multi |=
            info->capabilities[i]->type == MESOS__V1__FRAMEWORK_INFO__CAPABILITY__TYPE__MULTI_ROLE;
    if (count == 0) {
        roles = is_multi ? info->roles : &only;
        count = is_multi ? info->n_roles : 1;
    }
    char **after = arena_calloc(arena, subscribe.n_suppressed_roles + count + 1, sizeof(*after));
    size_t after_count = 0;
    for (size_t i = 0; i < subscribe.n_suppressed_roles; i++)
        if (!is_among(subscribe.suppressed_roles[i], roles, count))
            after[after_count++] = subscribe.suppressed_roles[i];
    for (size_t i = 0; is_suppressed && i < count; i++)
        after[after_count++] = roles[i];
    subscribe.suppressed_roles = after;
    subscribe.n_suppressed_roles = after_count;
    change_wanted(s, arena, &subscribe);
}

static void note_call(struct session *s, const Mesos__V1__Scheduler__Call *call)
{
    if (call->type == CALL(SUPPRESS)) {
        const Mesos__V1__Scheduler__Call__Suppress *body = call->suppress;
        change_suppressed(s, body != NULL ? body->roles : NULL, body != NULL ? body->n_roles : 0,
                          true);
    } else if (call->type == CALL(REVIVE)) {
        const Mesos__V1__Scheduler__Call__Revive *body = call->revive;
        change_suppressed(s, body != NULL ? body->roles : NULL, body != NULL ? body->n_roles : 0,
                          false);
    } else if (call->type == CALL(UPDATE_FRAMEWORK) && call->update_framework != NULL) {
        Mesos__V1__Scheduler__Call__Subscribe subscribe =
            MESOS__V1__SCHEDULER__CALL__SUBSCRIBE__INIT;
        subscribe.framework_info = call->update_framework->framework_info;
        subscribe.n_suppressed_roles = call->update_framework->n_suppressed_roles;
        subscribe.suppressed_roles = call->update_framework->suppressed_roles;
        subscribe.offer_constraints = call->update_framework->offer_constraints;
        change_wanted(s, arena_new(0, 0), &subscribe);
    }
}

// ---- the end ----

// An aborted framework keeps its tasks until it stops or exits, but gets no more offers.
// Resubscribing with all roles suppressed returns the offers that it holds.
static void deactivate(struct session *s)
{
    s->is_aborting = false;
    if (s->client != NULL && s->wanted != NULL) {
        change_suppressed(s, NULL, 0, true);
        scheduler_reconnect(s->client);
    }
    driver_settle(&s->driver);
}

static void on_quiet(struct env_hook *hook, struct instant)
{
    struct session *s = CONTAINER_OF(hook, struct session, quiet);
    bool has_more = s->client != NULL && (s->wants_teardown || scheduler_pending(s->client) > 0);
    if (has_more && !s->is_impatient)
        return;
    if (s->is_closing) {
        s->client = scheduler_free(s->client);
        env_timer_cancel(s->env, &s->patience);
        env_hook_cancel(&s->quiet);
        driver_settle(&s->driver);
        driver_release(&s->driver); // the reference from DRIVER_OPEN
        return;
    }
    if (s->is_aborting)
        deactivate(s);
    else if (s->is_flushing)
        driver_settle(&s->driver);
    s->is_flushing = false;
}

static void look_whether_quiet(struct session *s)
{
    if (s->is_closing || s->is_aborting || s->is_flushing)
        env_at_turn_end(s->env, &s->quiet);
}

static void on_patience_over(struct timer *timer, struct instant)
{
    struct session *s = CONTAINER_OF(timer, struct session, patience);
    s->is_impatient = true;
    look_whether_quiet(s);
}

// Sends a pending TEARDOWN if connected. on_event calls it again after a reconnect.
static void tear_down(struct session *s)
{
    if (s->wants_teardown && s->is_connected)
        s->wants_teardown = scheduler_call(s->client, CALL(TEARDOWN)) < 0;
}

// ---- the client's callbacks ----

static bool on_packed(void *ctx, const void *data, size_t size)
{
    enum { EVENT_TYPE = 1 };
    struct session *s = ctx;
    struct buf event = {.data = (char *)(uintptr_t)data, .size = size};
    uint64_t type;
    return raw_get_number(&event, EVENT_TYPE, &type) &&
           type != MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED &&
           type != MESOS__V1__SCHEDULER__EVENT__TYPE__ERROR && s->kind->on_packed(s, type, &event);
}

static void on_event(void *ctx, const Mesos__V1__Scheduler__Event *event)
{
    struct session *s = ctx;
    if (event->type == MESOS__V1__SCHEDULER__EVENT__TYPE__SUBSCRIBED)
        s->is_connected = true;
    if (event->type == MESOS__V1__SCHEDULER__EVENT__TYPE__ERROR && event->error != NULL) {
        s->has_failed = true;
        s->is_connected = false;
        s->kind->on_error(s, event->error->message);
        return;
    }
    s->kind->on_event(s, event);
    tear_down(s);
}

static void on_disconnected(void *ctx, const struct error *why)
{
    struct session *s = ctx;
    bool was_connected = s->is_connected || s->is_ready;
    s->is_connected = false;
    s->is_ready = false;
    if (!s->is_closing) {
        log_warning("%s: %s", was_connected ? "Lost the master" : "No master yet", why->text);
        if (was_connected)
            s->kind->on_disconnected(s);
    }
    look_whether_quiet(s);
}

static void on_refused(void *ctx, const struct error *why)
{
    struct session *s = ctx;
    s->is_connected = false;
    if (!s->has_failed)
        s->kind->on_error(s, why->text);
    s->has_failed = true;
    s->wants_teardown = false;
    look_whether_quiet(s);
}

static void on_ready(void *ctx)
{
    struct session *s = ctx;
    // Another subscription of the same framework would be refused again.
    if (s->has_failed && s->subscribe.size > 0)
        return;
    s->is_ready = true;
    s->has_failed = false;
    s->kind->on_ready(s);
}

static void on_call_refused(void *, Mesos__V1__Scheduler__Call__Type type, int status,
                            const char *text)
{
    const char *name = wire_enum_name(&mesos__v1__scheduler__call__type__descriptor, (int)type);
    log_warning("The master refused a call %s with status %d: %s", name != NULL ? name : "", status,
                text);
}

static void on_calls_answered(void *ctx)
{
    look_whether_quiet(ctx);
}

// ---- orders ----

static char *copy_field(const struct buf *message, unsigned field)
{
    const void *data;
    size_t size;
    return raw_get(message, field, &data, &size) ? mem_strndup(data, size) : mem_strdup("");
}

static int decode_subscribe(struct session *s, struct arena *arena,
                            Mesos__V1__Scheduler__Call__Subscribe **ret_subscribe,
                            struct error *err)
{
    ProtobufCMessage *message;
    int r = wire_decode(&mesos__v1__scheduler__call__subscribe__descriptor, arena,
                        s->subscribe.data, s->subscribe.size, &message, err);
    if (r == 0)
        *ret_subscribe = (Mesos__V1__Scheduler__Call__Subscribe *)message;
    return r;
}

static int open_client(struct session *s, struct error *err)
{
    if (strcmp(s->master, "local") == 0 || strcmp(s->master, "localquiet") == 0) {
        return error_set(err, -ENOTSUP,
                         "There is no master '%s' here: start mesos-local, and name its address",
                         s->master);
    }
    struct scheduler_callbacks callbacks = {
        .on_event = on_event,
        .on_packed = on_packed,
        .on_disconnected = on_disconnected,
        .on_refused = on_refused,
        .on_call_refused = on_call_refused,
        .on_calls_answered = on_calls_answered,
        .on_ready = s->kind->on_ready != NULL ? on_ready : NULL,
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *principal = copy_field(&s->credential, 1);
    AUTO_FREE char *secret = copy_field(&s->credential, 2);
    struct scheduler_options options = {
        .master = s->master,
        .content = CONTENT_PROTOBUF,
        .principal = s->credential.size > 0 ? principal : NULL,
        .secret = s->credential.size > 0 ? secret : NULL,
    };
    if (s->kind->on_ready == NULL) {
        Mesos__V1__Scheduler__Call__Subscribe *subscribe = NULL;
        int r = decode_subscribe(s, arena, &subscribe, err);
        if (r < 0)
            return r;
        change_wanted(s, arena_new(0, 0), subscribe);
        options.framework_info = s->wanted->framework_info;
    }
    int r = scheduler_new(s->env, &options, &callbacks, s, &s->client, err);
    if (r == 0 && s->wanted != NULL)
        scheduler_set_subscribe(s->client, s->wanted);
    return r;
}

// Frameworks repeat SUBSCRIBE until they are subscribed. The extra calls are ignored.
static void run_subscribe(struct session *s, const Mesos__V1__Scheduler__Call *call)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct error why = {0};
    Mesos__V1__Scheduler__Call__Subscribe *subscribe = call->subscribe;
    Mesos__V1__FrameworkID id = MESOS__V1__FRAMEWORK_ID__INIT;
    id.value = arena_strdup(arena, scheduler_framework_id(s->client));
    if (s->subscribe.size > 0) {
        if (decode_subscribe(s, arena, &subscribe, &why) < 0)
            return;
        if (id.value[0] != '\0')
            subscribe->framework_info->id = &id;
    }
    if (subscribe != NULL)
        scheduler_subscribe(s->client, subscribe, NULL);
}

// Checks an UPDATE_FRAMEWORK call. The error texts are those of Mesos.
static bool check_update(struct session *s, const Mesos__V1__Scheduler__Call *call)
{
    const char *id = scheduler_framework_id(s->client);
    char text[512];
    if (call->type != CALL(UPDATE_FRAMEWORK) || call->update_framework == NULL)
        return true;
    const Mesos__V1__FrameworkID *given = call->update_framework->framework_info->id;
    if (id[0] == '\0') {
        snprintf(text, sizeof(text),
                 "MesosSchedulerDriver::updateFramework() must not be called prior to registration "
                 "with the master");
    } else if (given == NULL || strcmp(given->value, id) != 0) {
        snprintf(text, sizeof(text),
                 "The 'FrameworkInfo.id' provided to MesosSchedulerDriver::updateFramework() (%s) "
                 "must be equal to the value known to the MesosSchedulerDriver (%s)",
                 given != NULL ? given->value : "", id);
    } else {
        return true;
    }
    s->kind->on_error(s, text);
    return false;
}

static const Mesos__V1__Scheduler__Call *decode_call(const struct buf *bytes, struct arena *arena)
{
    struct error why = {0};
    ProtobufCMessage *message;
    if (wire_decode(&mesos__v1__scheduler__call__descriptor, arena, bytes->data, bytes->size,
                    &message, &why) == 0)
        return (const Mesos__V1__Scheduler__Call *)message;
    log_warning("A call that cannot be sent: %s", why.text);
    return NULL;
}

// Records a call's effect on the next subscription. Returns false if the call must not be sent.
static bool take_note(struct session *s, const struct buf *bytes)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Mesos__V1__Scheduler__Call *call = decode_call(bytes, arena);
    if (call == NULL)
        return false;
    if (call->type == CALL(SUBSCRIBE)) {
        run_subscribe(s, call);
        return false;
    }
    if (s->kind->on_ready == NULL) {
        if (!check_update(s, call))
            return false;
        note_call(s, call);
    }
    return true;
}

static void run_call(struct session *s, struct buf *bytes)
{
    if (bytes->size == 0) {
        scheduler_reconnect(s->client);
        return;
    }
    enum { CALL_TYPE = 2 };
    uint64_t type = 0;
    raw_get_number(bytes, CALL_TYPE, &type);
    // Only these calls affect the next subscription. All others are sent without decoding.
    bool is_noted = type == CALL(SUBSCRIBE) || type == CALL(SUPPRESS) || type == CALL(REVIVE) ||
                    type == CALL(UPDATE_FRAMEWORK);
    if (is_noted && !take_note(s, bytes))
        return;
    if (s->is_connected && scheduler_send_packed(s->client, (int)type, bytes, NULL) == 0)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Mesos__V1__Scheduler__Call *call = decode_call(bytes, arena);
    if (call != NULL)
        s->kind->on_dropped(s, call);
}

int session_run(struct driver *driver, struct env *env, enum driver_order order, struct buf *call,
                struct error *err)
{
    struct session *s = CONTAINER_OF(driver, struct session, driver);
    s->env = env;
    switch (order) {
    case DRIVER_OPEN:
        return open_client(s, err);
    case DRIVER_CALL:
        run_call(s, call);
        return 0;
    case DRIVER_FLUSH:
        s->is_flushing = true;
        break;
    case DRIVER_ABORT:
        s->is_aborting = true;
        break;
    case DRIVER_STOP:
    case DRIVER_LEAVE:
        s->is_closing = true;
        s->wants_teardown = order == DRIVER_STOP && !s->has_failed && s->client != NULL &&
                            scheduler_framework_id(s->client)[0];
        tear_down(s);
        break;
    }
    s->is_impatient = false;
    env_timer_set(env, &s->patience, PATIENCE_NS);
    look_whether_quiet(s);
    return 0;
}

// ---- life ----

void session_init(struct session *s, const struct session_kind *kind, JNIEnv *env)
{
    driver_init(&s->driver, &kind->driver, env);
    s->kind = kind;
    list_init(&s->quiet.link);
    s->quiet.run = on_quiet;
    s->patience.run = on_patience_over;
}

void session_clear(struct session *s)
{
    arena_free(s->arena);
    buf_free(&s->subscribe);
    buf_free(&s->credential);
    mem_free(s->master);
}

bool session_read_fields(struct session *s, JNIEnv *env, jobject self, const char *framework_type,
                         const char *credential_type)
{
    AUTO_BUF struct buf framework = BUF_INIT;
    AUTO_BUF struct buf master = BUF_INIT;
    if (framework_type != NULL) {
        jobject info = vm_get_object(env, self, "framework", framework_type);
        if (info == NULL || !vm_read_message(env, info, "FrameworkInfo", &framework))
            return false;
        session_complete_framework(&framework);
        raw_put(&s->subscribe, 1, framework.data, framework.size);
    }
    if (!vm_read_text(env, vm_get_object(env, self, "master", "Ljava/lang/String;"), "master",
                      &master))
        return false;
    s->master = buf_take(&master);
    jobject credential =
        credential_type != NULL ? vm_get_object(env, self, "credential", credential_type) : NULL;
    if (credential != NULL)
        vm_read_message(env, credential, "Credential", &s->credential);
    return !(*env)->ExceptionCheck(env);
}

void session_complete_framework(struct buf *framework)
{
    enum { USER = 1, HOSTNAME = 7 };
    const void *data;
    size_t size;
    if (!raw_get(framework, USER, &data, &size)) {
        AUTO_FREE char *user = machine_user_name();
        raw_put_text(framework, USER, user);
    }
    char host[NI_MAXHOST];
    if (!raw_get(framework, HOSTNAME, &data, &size) && gethostname(host, sizeof(host)) == 0)
        raw_put_text(framework, HOSTNAME, host);
}
