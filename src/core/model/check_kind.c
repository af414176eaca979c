// SPDX-License-Identifier: Apache-2.0
//
// Fields are found by name in the messages' descriptors, so a kind needs no code of its own here.

#include "model/check_kind.h"

#include "base/check.h"
#include "base/mem.h"
#include "base/timer.h"
#include "wire/wire.h"

const struct check_kind check_kinds[] = {
    {
        .type = MESOS__V1__CHECK_INFO__TYPE__COMMAND,
        .name = "COMMAND",
        .member = "command",
        .result = "exit_code",
        .result_text = "exit code",
        .unhealthy_text = "Command exited with status",
        .marathon_result = "exitCode",
        .marathon_protocols = {"COMMAND"},
    },
    {
        .type = MESOS__V1__CHECK_INFO__TYPE__HTTP,
        .name = "HTTP",
        .member = "http",
        .is_network = true,
        .has_url = true,
        .result = "status_code",
        .healthy_min = 200,
        .healthy_max = 399,
        .result_text = "status code",
        .unhealthy_text = "Unexpected HTTP response code:",
        .marathon_result = "statusCode",
        .marathon_protocols = {"MESOS_HTTP", "MESOS_HTTPS"},
    },
    {
        .type = MESOS__V1__CHECK_INFO__TYPE__TCP,
        .name = "TCP",
        .member = "tcp",
        .is_network = true,
        .result = "succeeded",
        .is_boolean = true,
        .healthy_min = true,
        .healthy_max = true,
        .result_text = "connection",
        .unhealthy_text = "TCP connection failed",
        .marathon_result = "succeeded",
        .marathon_protocols = {"MESOS_TCP"},
    },
    {0},
};
_Static_assert(ARRAY_COUNT(check_kinds) <= CHECK_KINDS_MAX, "raise CHECK_KINDS_MAX");

const struct check_kind *check_kind_find(int type)
{
    CHECK_KIND_FOREACH (kind)
        if (kind->type == type)
            return kind;
    return NULL;
}

// ---- fields by name ----

static const ProtobufCFieldDescriptor *find_field(const ProtobufCMessage *m, const char *name)
{
    return protobuf_c_message_descriptor_get_field_by_name(m->descriptor, name);
}

// Reads a string or a message. Returns NULL if it is unset, or if there is no such field.
static const void *get_pointer(const ProtobufCMessage *m, const char *name)
{
    const ProtobufCFieldDescriptor *f = find_field(m, name);
    return f != NULL ? *(void *const *)(const void *)((const char *)m + f->offset) : NULL;
}

static void set_pointer(ProtobufCMessage *m, const char *name, const void *value)
{
    const ProtobufCFieldDescriptor *f = find_field(m, name);
    if (f != NULL)
        *(const void **)(void *)((char *)m + f->offset) = value;
}

// Reads a 32-bit integer, a boolean or an enum. Returns whether the field exists and is set.
static bool get_number(const ProtobufCMessage *m, const char *name, int64_t *ret_value)
{
    const ProtobufCFieldDescriptor *f = find_field(m, name);
    if (f == NULL)
        return false;
    int32_t value = *(const int32_t *)(const void *)((const char *)m + f->offset);
    *ret_value = f->type == PROTOBUF_C_TYPE_UINT32 ? (int64_t)(uint32_t)value : value;
    return f->label != PROTOBUF_C_LABEL_OPTIONAL ||
           *(const protobuf_c_boolean *)(const void *)((const char *)m + f->quantifier_offset);
}

static void set_number(ProtobufCMessage *m, const char *name, int32_t value)
{
    const ProtobufCFieldDescriptor *f = find_field(m, name);
    if (f == NULL)
        return;
    *(int32_t *)(void *)((char *)m + f->offset) = value;
    if (f->label == PROTOBUF_C_LABEL_OPTIONAL)
        *(protobuf_c_boolean *)(void *)((char *)m + f->quantifier_offset) = true;
}

// Sets the type of `m`, and gives it an empty member for that kind.
static ProtobufCMessage *add_member(ProtobufCMessage *m, const struct check_kind *kind,
                                    struct arena *arena)
{
    const ProtobufCFieldDescriptor *f = find_field(m, kind->member);
    CHECK(f != NULL);
    const ProtobufCMessageDescriptor *descriptor = f->descriptor;
    ProtobufCMessage *member = arena_alloc(arena, descriptor->sizeof_message);
    protobuf_c_message_init(descriptor, member);
    set_pointer(m, kind->member, member);
    set_number(m, "type", kind->type);
    return member;
}

// ---- CheckInfo and HealthCheck ----

// A HealthCheck holds its CommandInfo directly; a CheckInfo wraps it in a message.
static bool is_command(const ProtobufCMessage *member)
{
    return member->descriptor == &mesos__v1__command_info__descriptor;
}

bool check_target_read(const ProtobufCMessage *check, const struct check_kind *kind,
                       struct check_target *ret_target)
{
    const ProtobufCMessage *member = get_pointer(check, kind->member);
    int64_t port = 0, protocol = MESOS__V1__NETWORK_INFO__PROTOCOL__IPv4;
    if (member == NULL)
        return false;
    get_number(member, "port", &port);
    bool has_protocol = get_number(member, "protocol", &protocol);
    *ret_target = (struct check_target){
        .kind = kind,
        .command = is_command(member) ? (const void *)member : get_pointer(member, "command"),
        .port = (uint32_t)port,
        .scheme = get_pointer(member, "scheme"),
        .path = get_pointer(member, "path"),
        .has_protocol = has_protocol,
        .is_ipv6 = protocol == MESOS__V1__NETWORK_INFO__PROTOCOL__IPv6,
    };
    return kind->is_network || ret_target->command != NULL;
}

void check_target_write(const struct check_target *target, ProtobufCMessage *check,
                        struct arena *arena)
{
    ProtobufCMessage *member = add_member(check, target->kind, arena);
    set_pointer(is_command(member) ? check : member, "command", target->command);
    set_number(member, "port", (int32_t)target->port);
    set_pointer(member, "scheme", target->scheme);
    set_pointer(member, "path", target->path);
    if (target->has_protocol)
        set_number(member, "protocol",
                   target->is_ipv6 ? MESOS__V1__NETWORK_INFO__PROTOCOL__IPv6
                                   : MESOS__V1__NETWORK_INFO__PROTOCOL__IPv4);
}

int64_t check_start_pause_ns(int64_t age_ns)
{
    const int64_t least_ns = 100 * NS_PER_MS, pause_ns = age_ns / 2;
    return pause_ns < least_ns ? least_ns : pause_ns < NS_PER_S ? pause_ns : NS_PER_S;
}

void health_check_infer_type(Mesos__V1__HealthCheck *check)
{
    if (check->has_type || (check->command != NULL) == (check->http != NULL))
        return;
    check->has_type = true;
    check->type = check->command != NULL ? MESOS__V1__HEALTH_CHECK__TYPE__COMMAND
                                         : MESOS__V1__HEALTH_CHECK__TYPE__HTTP;
}

// ---- CheckStatusInfo ----

Mesos__V1__CheckStatusInfo *check_status_new(const struct check_kind *kind, const int *result,
                                             struct arena *arena)
{
    Mesos__V1__CheckStatusInfo *status =
        WIRE_NEW(arena, Mesos__V1__CheckStatusInfo, mesos__v1__check_status_info);
    ProtobufCMessage *member = add_member(&status->base, kind, arena);
    if (result != NULL)
        set_number(member, kind->result, *result);
    return status;
}

bool check_status_has(const Mesos__V1__CheckStatusInfo *status, const struct check_kind *kind)
{
    return get_pointer(&status->base, kind->member) != NULL;
}

bool check_status_read(const Mesos__V1__CheckStatusInfo *status, const struct check_kind *kind,
                       int64_t *ret_result)
{
    const ProtobufCMessage *member = get_pointer(&status->base, kind->member);
    return member != NULL && get_number(member, kind->result, ret_result);
}
