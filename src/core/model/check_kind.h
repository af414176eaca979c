// SPDX-License-Identifier: Apache-2.0
//
// The kinds of checks and health checks: one table, and access to the messages that works for all
// kinds. Validation, the executors and Marathon's `healthChecks` read the table and name no kind of
// network check.
//
// To add a kind, edit three files:
//   proto/mesos.proto  a type and a member in CheckInfo, HealthCheck and CheckStatusInfo
//   check_kind.c       a row
//   io/check/probes.c  the probe

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "proto/mesos.pb-c.h"

struct check_kind {
    int type;           // its number in both CheckInfo.Type and HealthCheck.Type
    const char *name;   // of that type
    const char *member; // of CheckInfo, HealthCheck and CheckStatusInfo
    bool is_network;    // it connects to a port; otherwise it runs a command
    bool has_url;       // it takes a scheme and a path, too
    // The result of a probe is one number, or a boolean.
    const char *result; // its field in the member of CheckStatusInfo
    bool is_boolean;
    int healthy_min, healthy_max;
    const char *result_text;    // precedes the result in logs
    const char *unhealthy_text; // precedes the result, unless that is a boolean
    // Names in Marathon's API.
    const char *marathon_result;       // in `checkResult`
    const char *marathon_protocols[3]; // in `healthChecks`: plain, with TLS; ends with NULL
};

enum { CHECK_KINDS_MAX = 16 };
extern const struct check_kind check_kinds[]; // ends with {0}

#define CHECK_KIND_FOREACH(kind)                                                                   \
    for (const struct check_kind *kind = check_kinds; kind->name != NULL; kind++)

const struct check_kind *check_kind_find(int type); // NULL for UNKNOWN

// What a CheckInfo or a HealthCheck probes. The pointers are borrowed.
struct check_target {
    const struct check_kind *kind;
    const Mesos__V1__CommandInfo *command;
    uint32_t port;
    const char *scheme, *path; // NULL: not given
    bool has_protocol, is_ipv6;
};

// `check` is a CheckInfo or a HealthCheck. Returns false if it lacks the member for `kind`.
bool check_target_read(const ProtobufCMessage *check, const struct check_kind *kind,
                       struct check_target *ret_target);
// Sets the type and the member. Skips what the message has no field for.
void check_target_write(const struct check_target *target, ProtobufCMessage *check,
                        struct arena *arena);

// Returns the pause between two checks of a task that has not passed any yet, by its age. A quick
// program is found quickly, and a slow program is checked each second.
int64_t check_start_pause_ns(int64_t age_ns);

// Frameworks for old versions of Mesos send no type. Infers COMMAND or HTTP from the member.
void health_check_infer_type(Mesos__V1__HealthCheck *check);

// `result` is NULL while there is none.
Mesos__V1__CheckStatusInfo *check_status_new(const struct check_kind *kind, const int *result,
                                             struct arena *arena);
bool check_status_has(const Mesos__V1__CheckStatusInfo *status, const struct check_kind *kind);
// Returns false if the status has no result of that kind.
bool check_status_read(const Mesos__V1__CheckStatusInfo *status, const struct check_kind *kind,
                       int64_t *ret_result);
