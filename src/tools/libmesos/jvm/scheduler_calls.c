// SPDX-License-Identifier: Apache-2.0
//
// The calls of MesosSchedulerDriver. The bytes of Java's messages are copied unchanged into a
// scheduler.Call.

#include "libmesos/jvm/scheduler.h"

// Sends a call with `body` in `field`, or with no body if `field` is 0. Returns the Status, or NULL
// if an exception is pending.
static jobject send_call(JNIEnv *env, jobject self, int type, unsigned field,
                         const struct buf *body)
{
    struct driver *d =
        (*env)->ExceptionCheck(env) ? NULL : driver_of(env, self, &scheduler_kind.driver);
    if (d == NULL)
        return NULL;
    AUTO_BUF struct buf call = BUF_INIT;
    raw_put_number(&call, CALL_TYPE, (uint64_t)type);
    if (field != 0)
        raw_put(&call, field, body->data, body->size);
    return vm_new_status(env, (int)driver_call(d, &call));
}

// Appends a message as a field. Returns false if an exception is pending; `body` is then invalid.
static bool put_message_by(JNIEnv *env, struct buf *body, unsigned field, jobject message,
                           const char *what, struct vm_packer *packer)
{
    if ((*env)->ExceptionCheck(env))
        return false;
    size_t begin = raw_begin(body, field);
    if (!vm_read_message_by(env, message, what, body, packer))
        return false;
    raw_end(body, begin);
    return true;
}

static bool put_message(JNIEnv *env, struct buf *body, unsigned field, jobject message,
                        const char *what)
{
    struct vm_packer packer = {0};
    return put_message_by(env, body, field, message, what, &packer);
}

// A collection whose members become a repeated field.
struct repeated {
    struct buf *body;
    unsigned field;
    const char *what;
    bool is_text;
    struct vm_packer packer;
};

static bool take_member(JNIEnv *env, jobject member, void *ctx)
{
    struct repeated *r = ctx;
    if (!r->is_text)
        return put_message_by(env, r->body, r->field, member, r->what, &r->packer);
    AUTO_BUF struct buf text = BUF_INIT;
    if (!vm_read_text(env, member, r->what, &text))
        return false;
    raw_put(r->body, r->field, text.data, text.size);
    return true;
}

static bool put_messages(JNIEnv *env, struct buf *body, unsigned field, jobject collection,
                         const char *what)
{
    struct repeated r = {.body = body, .field = field, .what = what};
    return !(*env)->ExceptionCheck(env) && vm_read_each(env, collection, what, take_member, &r);
}

static bool put_roles(JNIEnv *env, struct buf *body, unsigned field, jobject collection)
{
    struct repeated r = {.body = body, .field = field, .what = "roles", .is_text = true};
    return !(*env)->ExceptionCheck(env) && vm_read_each(env, collection, "roles", take_member, &r);
}

static void copy_field(const struct buf *from, unsigned field, struct buf *to, unsigned to_field)
{
    const void *data;
    size_t size;
    if (raw_get(from, field, &data, &size))
        raw_put(to, to_field, data, size);
}

enum { ACCEPT_OFFER_IDS = 1, ACCEPT_OPERATIONS = 2, ACCEPT_FILTERS = 3 };

static jobject accept_offers(JNIEnv *env, jobject self, struct buf *body, jobject filters)
{
    put_message(env, body, ACCEPT_FILTERS, filters, "Filters");
    return send_call(env, self, CALL(ACCEPT), CALL_ACCEPT, body);
}

// `body` already holds the offer ids.
static jobject launch_tasks(JNIEnv *env, jobject self, struct buf *body, jobject tasks,
                            jobject filters)
{
    enum { OPERATION_TYPE = 1, OPERATION_LAUNCH = 2, LAUNCH_TASKS = 1 };
    size_t operation = raw_begin(body, ACCEPT_OPERATIONS);
    raw_put_number(body, OPERATION_TYPE, MESOS__V1__OFFER__OPERATION__TYPE__LAUNCH);
    size_t launch = raw_begin(body, OPERATION_LAUNCH);
    put_messages(env, body, LAUNCH_TASKS, tasks, "tasks");
    raw_end(body, launch);
    raw_end(body, operation);
    return accept_offers(env, self, body, filters);
}

#define LAUNCH_BY_OFFER                                                                            \
    launchTasks__Lorg_apache_mesos_Protos_00024OfferID_2Ljava_util_Collection_2Lorg_apache_mesos_Protos_00024Filters_2
#define LAUNCH_BY_OFFERS                                                                           \
    launchTasks__Ljava_util_Collection_2Ljava_util_Collection_2Lorg_apache_mesos_Protos_00024Filters_2
#define ACCEPT_OFFERS                                                                              \
    acceptOffers__Ljava_util_Collection_2Ljava_util_Collection_2Lorg_apache_mesos_Protos_00024Filters_2
#define NATIVE_OF(type, name, ...) NATIVE(type, name, __VA_ARGS__) // expands the name first

NATIVE_OF(jobject, LAUNCH_BY_OFFER, jobject offer, jobject tasks, jobject filters)
{
    AUTO_BUF struct buf body = BUF_INIT;
    put_message(env, &body, ACCEPT_OFFER_IDS, offer, "OfferID");
    return launch_tasks(env, self, &body, tasks, filters);
}

NATIVE_OF(jobject, LAUNCH_BY_OFFERS, jobject offers, jobject tasks, jobject filters)
{
    AUTO_BUF struct buf body = BUF_INIT;
    put_messages(env, &body, ACCEPT_OFFER_IDS, offers, "offers");
    return launch_tasks(env, self, &body, tasks, filters);
}

NATIVE_OF(jobject, ACCEPT_OFFERS, jobject offers, jobject operations, jobject filters)
{
    AUTO_BUF struct buf body = BUF_INIT;
    put_messages(env, &body, ACCEPT_OFFER_IDS, offers, "offers");
    put_messages(env, &body, ACCEPT_OPERATIONS, operations, "operations");
    return accept_offers(env, self, &body, filters);
}

NATIVE(jobject, declineOffer, jobject offer, jobject filters)
{
    AUTO_BUF struct buf body = BUF_INIT;
    put_message(env, &body, 1, offer, "OfferID");
    put_message(env, &body, 2, filters, "Filters");
    return send_call(env, self, CALL(DECLINE), CALL_DECLINE, &body);
}

NATIVE(jobject, killTask, jobject task)
{
    AUTO_BUF struct buf body = BUF_INIT;
    put_message(env, &body, 1, task, "TaskID");
    return send_call(env, self, CALL(KILL), CALL_KILL, &body);
}

NATIVE(jobject, requestResources, jobject requests)
{
    AUTO_BUF struct buf body = BUF_INIT;
    put_messages(env, &body, 1, requests, "requests");
    return send_call(env, self, CALL(REQUEST), CALL_REQUEST, &body);
}

// As in Mesos, an empty collection sends nothing. The overloads without an argument mean all roles.
static jobject send_roles(JNIEnv *env, jobject self, jobject roles, int type, unsigned field)
{
    AUTO_BUF struct buf body = BUF_INIT;
    if (!put_roles(env, &body, 1, roles))
        return NULL;
    struct driver *d = driver_of(env, self, &scheduler_kind.driver);
    if (d != NULL && body.size == 0)
        return vm_new_status(env, (int)driver_get_status(d));
    return send_call(env, self, type, field, &body);
}

NATIVE(jobject, reviveOffers__)
{
    return send_call(env, self, CALL(REVIVE), 0, NULL);
}

NATIVE(jobject, reviveOffers__Ljava_util_Collection_2, jobject roles)
{
    return send_roles(env, self, roles, CALL(REVIVE), CALL_REVIVE);
}

NATIVE(jobject, suppressOffers__)
{
    return send_call(env, self, CALL(SUPPRESS), 0, NULL);
}

NATIVE(jobject, suppressOffers__Ljava_util_Collection_2, jobject roles)
{
    return send_roles(env, self, roles, CALL(SUPPRESS), CALL_SUPPRESS);
}

NATIVE(jobject, acknowledgeStatusUpdate, jobject status)
{
    AUTO_BUF struct buf bytes = BUF_INIT;
    AUTO_BUF struct buf call = BUF_INIT;
    struct driver *d = driver_of(env, self, &scheduler_kind.driver);
    if (d == NULL || !vm_read_message(env, status, "TaskStatus", &bytes))
        return NULL;
    if (scheduler_acknowledges_itself(d)) {
        vm_throw(env, "java/lang/IllegalStateException",
                 "Cannot call acknowledgeStatusUpdate: Implicit acknowledgements are enabled");
        return NULL;
    }
    if (!scheduler_put_acknowledge(&call, &bytes))
        return vm_new_status(env, (int)driver_get_status(d));
    return vm_new_status(env, (int)driver_call(d, &call));
}

static bool take_reconciled(JNIEnv *env, jobject status, void *ctx)
{
    enum { STATUS_TASK_ID = 1, STATUS_AGENT_ID = 5 };
    AUTO_BUF struct buf bytes = BUF_INIT;
    AUTO_BUF struct buf task = BUF_INIT;
    if (!vm_read_message(env, status, "TaskStatus", &bytes))
        return false;
    copy_field(&bytes, STATUS_TASK_ID, &task, 1);
    copy_field(&bytes, STATUS_AGENT_ID, &task, 2);
    raw_put(ctx, 1, task.data, task.size);
    return true;
}

NATIVE(jobject, reconcileTasks, jobject statuses)
{
    AUTO_BUF struct buf body = BUF_INIT;
    vm_read_each(env, statuses, "statuses", take_reconciled, &body);
    return send_call(env, self, CALL(RECONCILE), CALL_RECONCILE, &body);
}

NATIVE(jobject, sendFrameworkMessage, jobject executor, jobject agent, jbyteArray data)
{
    AUTO_BUF struct buf body = BUF_INIT;
    AUTO_BUF struct buf bytes = BUF_INIT;
    put_message(env, &body, 1, agent, "SlaveID");
    put_message(env, &body, 2, executor, "ExecutorID");
    if (!(*env)->ExceptionCheck(env) && vm_read_bytes(env, data, "data", &bytes))
        raw_put(&body, 3, bytes.data, bytes.size);
    return send_call(env, self, CALL(MESSAGE), CALL_MESSAGE, &body);
}

static jobject update_framework(JNIEnv *env, jobject self, jobject info, jobject roles,
                                jobject constraints)
{
    AUTO_BUF struct buf framework = BUF_INIT;
    AUTO_BUF struct buf body = BUF_INIT;
    if (!vm_read_message(env, info, "FrameworkInfo", &framework))
        return NULL;
    session_complete_framework(&framework);
    raw_put(&body, 1, framework.data, framework.size);
    put_roles(env, &body, 2, roles);
    if (constraints != NULL)
        put_message(env, &body, 3, constraints, "OfferConstraints");
    return send_call(env, self, CALL(UPDATE_FRAMEWORK), CALL_UPDATE_FRAMEWORK, &body);
}

NATIVE(jobject, updateFramework, jobject info, jobject roles)
{
    return update_framework(env, self, info, roles, NULL);
}

NATIVE(jobject, updateFrameworkWithConstraints, jobject info, jobject roles, jobject constraints)
{
    return update_framework(env, self, info, roles, constraints);
}
