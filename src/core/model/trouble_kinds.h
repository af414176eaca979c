// SPDX-License-Identifier: Apache-2.0
//
// All kinds of troubles, one row each:
//
//   K(ID, name, severity, part, text, remedy, command)
//
// In the last three, {0} stands for the subject, and {1} to {4} for the values. A command gets each
// as one shell word. A name never changes, nor does the meaning of a value: alert rules and the
// pages' translations depend on them.

#pragma once

// clang-format off

// What masters and agents find.
#define TROUBLE_KINDS_OF_CLUSTER(K)                                                                \
    K(OTHER_CRITICAL, "other_critical", CRITICAL, "other", "{1}", "{2}", "")                       \
    K(OTHER_WARNING, "other_warning", WARNING, "other", "{1}", "{2}", "")                          \
    K(OTHER_UNKNOWN, "other_unknown", UNKNOWN, "other", "{1}", "{2}", "")                          \
    K(AGENT_UNREACHABLE, "agent_unreachable", WARNING, "agent",                                    \
      "Agent {0} is unreachable.",                                                                 \
      "Start its machine and mesos-agent. If it will never return, mark it gone.",                 \
      "mesos agent gone {1}")                                                                      \
    K(AGENT_DISK_FULL, "agent_disk_full", CRITICAL, "agent",                                       \
      "The disk of agent {0} is full, so it starts no tasks: {1}",                                 \
      "Free space in {2} on that machine.",                                                        \
      "")

// What the service finds.
#define TROUBLE_KINDS_OF_SERVICE(K)

#define TROUBLE_KINDS(K) TROUBLE_KINDS_OF_CLUSTER(K) TROUBLE_KINDS_OF_SERVICE(K)

// clang-format on
