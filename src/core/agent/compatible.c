// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a restarted agent may keep its id after a change of configuration:
// --reconfiguration_policy. As in Mesos, the policy compares with the configuration under which the
// agent got its id, so an addition can be taken back while nothing uses it. The configuration of
// the last run is always accepted too.

#include <errno.h>
#include <stdarg.h>
#include <string.h>

#include "agent/internal.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "model/attributes.h"
#include "model/operation.h"
#include "proto/checkpoint.pb-c.h"
#include "wire/wire.h"

#define PREFIX "Configuration change not permitted under 'additive' policy: "

// `earlier`: how many of that name stand before it.
static const Mesos__V1__Attribute *find_attribute(const Mesos__V1__AgentInfo *info,
                                                  const char *name, size_t earlier)
{
    for (size_t i = 0; i < info->n_attributes; i++)
        if (strcmp(info->attributes[i]->name, name) == 0 && earlier-- == 0)
            return info->attributes[i];
    return NULL;
}

static size_t count_earlier(const Mesos__V1__AgentInfo *info, size_t index)
{
    size_t earlier = 0;
    for (size_t i = 0; i < index; i++)
        earlier += strcmp(info->attributes[i]->name, info->attributes[index]->name) == 0;
    return earlier;
}

// For messages.
static const char *name_attribute(const Mesos__V1__AgentInfo *info, size_t index,
                                  struct arena *arena)
{
    const char *name = info->attributes[index]->name;
    size_t earlier = count_earlier(info, index);
    return earlier == 0 ? arena_printf(arena, "'%s'", name)
                        : arena_printf(arena, "'%s' (number %zu of that name)", name, earlier + 1);
}

// Returns the attribute of `other` that stands for that one of `info`, or NULL. A name may occur
// several times, and then the order counts: some readers take its first value, and some its last.
static const Mesos__V1__Attribute *find_twin(const Mesos__V1__AgentInfo *info, size_t index,
                                             const Mesos__V1__AgentInfo *other)
{
    return find_attribute(other, info->attributes[index]->name, count_earlier(info, index));
}

// ---- additive: nothing less than before ----

static bool covers(const Mesos__V1__Value__Ranges *all, const Mesos__V1__Value__Range *part)
{
    for (size_t i = 0; i < all->n_range; i++)
        if (all->range[i]->begin <= part->begin && part->end <= all->range[i]->end)
            return true;
    return false;
}

static bool attribute_keeps(const Mesos__V1__Attribute *before, const Mesos__V1__Attribute *now)
{
    if (before->type != MESOS__V1__VALUE__TYPE__RANGES || now->type != before->type ||
        before->ranges == NULL || now->ranges == NULL) {
        return wire_is_equal(&before->base, &now->base);
    }
    for (size_t i = 0; i < before->ranges->n_range; i++)
        if (!covers(now->ranges, before->ranges->range[i]))
            return false;
    return true;
}

static int check_attributes(const Mesos__V1__AgentInfo *before, const Mesos__V1__AgentInfo *now,
                            struct error *err)
{
    for (size_t i = 0; i < before->n_attributes; i++) {
        // A value that only repeats the first of its name may go or change.
        const Mesos__V1__Attribute *head = find_attribute(now, before->attributes[i]->name, 0);
        if (head != NULL && attribute_keeps(before->attributes[i], head))
            continue;
        const Mesos__V1__Attribute *twin = find_twin(before, i, now);
        if (twin == NULL || !attribute_keeps(before->attributes[i], twin)) {
            struct arena *arena AUTO_ARENA = arena_new(0, 0);
            return error_set(err, -EINVAL,
                             twin != NULL ? PREFIX "Value of attribute %s changed"
                                          : PREFIX "Couldn't find attribute %s",
                             name_attribute(before, i, arena));
        }
    }
    return 0;
}

// `all` minus `part`, as text; NULL if nothing is left.
static const char *difference(const struct resources *all, const struct resources *part,
                              struct arena *arena)
{
    struct resources *rest AUTO_RESOURCES = resources_copy(all);
    struct buf text AUTO_BUF = BUF_INIT;
    resources_subtract_available(rest, part);
    resources_put_text(rest, &text);
    return resources_is_empty(rest) ? NULL : arena_strdup(arena, text.data);
}

// The master takes an agent that returns with another host name for a copy, and ends its tasks.
static int check_address(const Mesos__V1__AgentInfo *before, const Mesos__V1__AgentInfo *now,
                         const char *prefix, struct error *err)
{
    if (strcmp(before->hostname, now->hostname) != 0) {
        return error_set(err, -EINVAL, "%sHostname changed from %.64s to %.64s", prefix,
                         before->hostname, now->hostname);
    }
    if (before->port != now->port) {
        return error_set(err, -EINVAL, "%sPort changed from %d to %d", prefix, before->port,
                         now->port);
    }
    return 0;
}

static int check_additive(const struct agent *agent, const Mesos__V1__AgentInfo *before,
                          const Mesos__V1__AgentInfo *now, struct error *err)
{
    int r = check_address(before, now, PREFIX, err);
    if (r < 0)
        return r;
    if (before->domain != NULL &&
        (now->domain == NULL || !wire_is_equal(&before->domain->base, &now->domain->base))) {
        return error_set(err, -EINVAL, PREFIX "Domain changed");
    }
    struct resources *former AUTO_RESOURCES = NULL;
    r = resources_from_proto(before->resources, before->n_resources, &former, err);
    if (r < 0)
        return r;
    if (!resources_contains(agent->total, former)) {
        struct arena *arena AUTO_ARENA = arena_new(0, 0);
        return error_set(err, -EINVAL, PREFIX "Resources decreased by %s",
                         difference(former, agent->total, arena));
    }
    return check_attributes(before, now, err);
}

// ---- equal: nothing changed ----

static void put_change(struct buf *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void put_change(struct buf *out, const char *format, ...)
{
    va_list args;
    buf_puts(out, out->size > 0 ? ", " : "");
    va_start(args, format);
    buf_vprintf(out, format, args);
    va_end(args);
}

static void put_attribute_changes(const Mesos__V1__AgentInfo *before,
                                  const Mesos__V1__AgentInfo *now, struct buf *out)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    for (size_t i = 0; i < before->n_attributes; i++) {
        const Mesos__V1__Attribute *old = before->attributes[i];
        const Mesos__V1__Attribute *new = find_twin(before, i, now);
        if (new == NULL)
            put_change(out, "no attribute %s any more", name_attribute(before, i, arena));
        else if (!wire_is_equal(&old->base, &new->base))
            put_change(out, "another value of attribute %s", name_attribute(before, i, arena));
    }
    for (size_t i = 0; i < now->n_attributes; i++)
        if (find_twin(now, i, before) == NULL)
            put_change(out, "a new attribute %s", name_attribute(now, i, arena));
}

static void put_resource_changes(const struct resources *before, const struct resources *now,
                                 struct buf *out)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    const char *less = difference(before, now, arena);
    const char *more = difference(now, before, arena);
    if (less != NULL)
        put_change(out, "resources less by %s", less);
    if (more != NULL)
        put_change(out, "resources more by %s", more);
}

static int check_equal(const struct agent *agent, const Mesos__V1__AgentInfo *before,
                       const Mesos__V1__AgentInfo *now, struct error *err)
{
    if (wire_is_equal(&before->base, &now->base))
        return 0;
    struct buf changes AUTO_BUF = BUF_INIT;
    if (strcmp(before->hostname, now->hostname) != 0)
        put_change(&changes, "hostname %.255s instead of %.255s", now->hostname, before->hostname);
    if (before->port != now->port)
        put_change(&changes, "port %d instead of %d", now->port, before->port);
    if ((before->domain == NULL) != (now->domain == NULL) ||
        (now->domain != NULL && !wire_is_equal(&before->domain->base, &now->domain->base))) {
        put_change(&changes, "another domain");
    }
    struct resources *former AUTO_RESOURCES = NULL;
    if (resources_from_proto(before->resources, before->n_resources, &former, NULL) == 0)
        put_resource_changes(former, agent->total, &changes);
    put_attribute_changes(before, now, &changes);
    struct buf text AUTO_BUF = BUF_INIT;
    buf_puts(&text, "Old agent info: ");
    wire_json_encode(&before->base, &text);
    buf_puts(&text, "; new agent info: ");
    wire_json_encode(&now->base, &text);
    log_error("%s", text.data);
    return error_set(err, -EINVAL, "Incompatible agent info detected: %s",
                     changes.size > 0 ? changes.data : "the log shows both");
}

// Returns `old` without its comment and its blanks if that makes it `new`, and else as it is.
static Mesos__V1__Attribute *reread_value(Mesos__V1__Attribute *old,
                                          const Mesos__V1__Attribute *new, struct arena *arena)
{
    if (old->text == NULL || new == NULL || strpbrk(old->text->value, "#\t\r") == NULL)
        return old;
    const char *value = old->text->value;
    const char *pair = arena_printf(arena, "%s:%.*s", old->name, (int)strcspn(value, "#"), value);
    Mesos__V1__Attribute **parsed;
    size_t count = 0;
    bool is_same = attributes_parse(pair, arena, &parsed, &count, NULL) == 0 && count == 1 &&
                   wire_is_equal(&parsed[0]->base, &new->base);
    return is_same ? parsed[0] : old;
}

// Mesos keeps the indentation and the comments of --attributes in names and
// values. Returns a copy of what was stored, as the same flag is read here.
static Mesos__V1__AgentInfo *reread_attributes(const Mesos__V1__AgentInfo *stored,
                                               const Mesos__V1__AgentInfo *now, struct arena *arena)
{
    Mesos__V1__AgentInfo *info = WIRE_COPY(arena, Mesos__V1__AgentInfo, stored);
    size_t count = 0;
    for (size_t i = 0; i < info->n_attributes; i++) {
        Mesos__V1__Attribute *old = info->attributes[i];
        old->name = text_trim(arena_strdup(arena, old->name));
        if (old->name[0] == '#' || text_starts_with(old->name, "//"))
            continue;
        info->attributes[count] = old;
        const Mesos__V1__Attribute *twin = find_twin(info, count, now);
        if (twin == NULL || !wire_is_equal(&old->base, &twin->base)) {
            old = reread_value(old, twin, arena);
            old = reread_value(old, find_attribute(now, old->name, 0), arena);
        }
        info->attributes[count++] = old;
    }
    info->n_attributes = count;
    return info;
}

// Another order changes nothing. Naming one resource in --resources moves it before the detected
// ones.
static const Mesos__V1__AgentInfo *reorder(Mesos__V1__AgentInfo *stored,
                                           const Mesos__V1__AgentInfo *now)
{
    struct buf changes AUTO_BUF = BUF_INIT;
    put_attribute_changes(stored, now, &changes);
    if (changes.size == 0)
        stored->attributes = now->attributes;
    struct resources *former AUTO_RESOURCES = NULL;
    struct resources *present AUTO_RESOURCES = NULL;
    if (resources_from_proto(stored->resources, stored->n_resources, &former, NULL) == 0 &&
        resources_from_proto(now->resources, now->n_resources, &present, NULL) == 0 &&
        resources_is_equal(former, present)) {
        stored->resources = now->resources;
        stored->n_resources = now->n_resources;
    }
    return stored;
}

int agent_check_compatible(const struct agent *agent, const Mesos__V1__AgentInfo *before,
                           const Mesos__V1__AgentInfo *first, const struct agent_recovery *recovery,
                           struct error *err)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    Mesos__V1__AgentInfo *now = WIRE_COPY(arena, Mesos__V1__AgentInfo, agent->info);
    now->id = before->id;
    if (text_is_equal_nocase(now->hostname, before->hostname))
        now->hostname = before->hostname;
    if (recovery->is_any)
        return check_address(before, now,
                             "Configuration change not permitted under 'any' policy: ", err);
    before = reorder(reread_attributes(before, now, arena), now);
    first = first != NULL ? reorder(reread_attributes(first, now, arena), now) : before;
    if (text_is_equal_nocase(now->hostname, first->hostname)) {
        Mesos__V1__AgentInfo *copy = WIRE_COPY(arena, Mesos__V1__AgentInfo, first);
        copy->hostname = now->hostname;
        first = copy;
    }
    if (recovery->is_additive)
        return check_additive(agent, first, now, err);
    return wire_is_equal(&first->base, &now->base) ? 0 : check_equal(agent, before, now, err);
}

// ---- taking an addition back ----

static void add_messages(struct resources *sum, Mesos__V1__Resource *const *messages, size_t count)
{
    struct resources *some AUTO_RESOURCES = NULL;
    if (resources_from_proto(messages, count, &some, NULL) < 0)
        return;
    struct resources *firm AUTO_RESOURCES = resources_non_revocable(some);
    resources_unallocate(firm);
    resources_add(sum, firm);
}

// NULL: the record is of another kind, or unreadable, which the recovery reports later.
static const void *decode(const struct agent_record *record, const char *prefix,
                          const ProtobufCMessageDescriptor *descriptor, struct arena *arena)
{
    ProtobufCMessage *message;
    bool is_read =
        text_starts_with(record->key, prefix) && record->value != NULL &&
        wire_decode_own(descriptor, arena, record->value, record->size, NULL, &message, NULL) == 0;
    return is_read ? message : NULL;
}

void agent_sum_records(const struct agent_recovery *recovery, struct resources *used,
                       struct resources *made)
{
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    for (size_t i = 0; i < recovery->count; i++) {
        const struct agent_record *record = &recovery->records[i];
        const Meseta__Checkpoint__Task *task =
            decode(record, "task/", &meseta__checkpoint__task__descriptor, arena);
        const Meseta__Checkpoint__Executor *executor =
            decode(record, "executor/", &meseta__checkpoint__executor__descriptor, arena);
        const Meseta__Checkpoint__Resources *kept =
            decode(record, "resources", &meseta__checkpoint__resources__descriptor, arena);
        if (task != NULL && task->ended == NULL)
            add_messages(used, task->info->resources, task->info->n_resources);
        if (executor != NULL && !executor->is_generated)
            add_messages(used, executor->info->resources, executor->info->n_resources);
        if (kept != NULL)
            add_messages(made, kept->resources, kept->n_resources);
    }
}

// The master does not admit an agent whose tasks have more than the agent.
int agent_check_room(const struct agent *agent, const Mesos__V1__AgentInfo *before,
                     const struct agent_recovery *recovery, struct error *err)
{
    struct resources *former AUTO_RESOURCES = resources_new();
    add_messages(former, before->resources, before->n_resources);
    if (resources_contains(agent->total, former))
        return 0;
    struct arena *arena AUTO_ARENA = arena_new(0, 0);
    struct resources *used AUTO_RESOURCES = resources_new();
    struct resources *made AUTO_RESOURCES = resources_new();
    agent_sum_records(recovery, used, made);
    struct resources *total AUTO_RESOURCES = NULL;
    const char *why;
    bool is_reserved = resources_apply_checkpointed(agent->total, made, arena, &total, &why) < 0;
    if (!is_reserved && resources_covers(total, used))
        return 0;
    return error_set(err, -EINVAL, "Resources decreased by %s, which %s still need",
                     difference(former, agent->total, arena),
                     is_reserved ? "reservations or volumes" : "tasks");
}

// ---- a resource that was not detected ----

void agent_keep_resource(struct agent *agent, const Mesos__V1__AgentInfo *before, const char *name)
{
    struct resources *missing AUTO_RESOURCES = resources_new();
    for (size_t i = 0; i < before->n_resources; i++)
        if (strcmp(before->resources[i]->name, name) == 0)
            add_messages(missing, &before->resources[i], 1);
    if (resources_scalar(missing, name) <= resources_scalar(agent->total, name))
        return;
    resources_subtract_available(missing, agent->total);
    resources_add(agent->total, missing);
    wire_unpin(&agent->info->base);
    agent->info->n_resources = resources_to_proto(
        agent->total, agent->info_arena, RESOURCES_NEW_FORM, false, &agent->info->resources);
}

void agent_keep_unlimited(struct agent *agent, const Mesos__V1__AgentInfo *before,
                          const struct agent_unlimited *unlimited)
{
    struct resources *former AUTO_RESOURCES = resources_new();
    add_messages(former, before->resources, before->n_resources);
    const char *const names[] = {"cpus", "mem"};
    const int64_t most[] = {unlimited->cpus, unlimited->mem};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        int64_t amount = resources_scalar(former, names[i]);
        if (amount > most[i] || amount <= resources_scalar(agent->total, names[i]))
            continue;
        log_warning("The agent keeps its former '%s', which is more than its cgroup allows. It "
                    "offers less with --reconfiguration_policy=any",
                    names[i]);
        agent_keep_resource(agent, before, names[i]);
    }
}
