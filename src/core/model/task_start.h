// SPDX-License-Identifier: Apache-2.0
//
// The variables with which a command task asks the agent for a cheaper start, or reports its
// failure. An agent may ignore them, as Apache Mesos does. So the command must work without them.
//
// An *early start*: mesos-containerizer starts the command itself. It executes mesos-executor only
// if the command fails, or still runs after a moment (src/programs/contain_task.c). Such a task has
// no TASK_STARTING. If it succeeds at once, it has no TASK_RUNNING either.

#pragma once

#include <stdbool.h>

#include "base/timer.h"
#include "proto/mesos.pb-c.h"

#define TASK_START_VARIABLE "MESOS_TASK_START"
#define TASK_START_EARLY "early"

// With this variable the task says that its command is `/bin/sh -c SCRIPT sh PROGRAM…`, and that
// the script only does what the next variables say. An early start does that without the shell. The
// value tells how the files are opened. The program sees no variable that begins with this name.
#define TASK_PREPARE_VARIABLE "MESOS_TASK_PREPARE"
#define TASK_PREPARE_APPEND "append"
#define TASK_PREPARE_TRUNCATE "truncate"
#define TASK_PREPARE_DIRECTORY TASK_PREPARE_VARIABLE "_DIRECTORY" // absolute, as $PWD would have it
#define TASK_PREPARE_STDOUT TASK_PREPARE_VARIABLE "_STDOUT" // also standard error, without the next
#define TASK_PREPARE_STDERR TASK_PREPARE_VARIABLE "_STDERR"

enum { TASK_PREPARE_SHELL_WORDS = 4 }; // the arguments before PROGRAM

// A task may say why it failed in this file of its sandbox. The executor adds the first line to its
// message. On a full disk, it is a symbolic link to that line, since a short one needs no block.
#define TASK_FAILURE_FILE "mesos-failure.txt"
#define TASK_FAILURE_SHORT_TEXT "cannot write to its sandbox"
// If that line is "MARK Not started: CAUSE", the task's program has not begun. The framework draws
// the mark for each launch, and keeps it from the program. A task that opens its files itself, as
// mesos-slurm-node does, finds the mark in the first variable. With the second, such a task does
// not begin without its work directory.
#define TASK_UNSTARTED_TEXT "Not started: "
#define TASK_MARK_VARIABLE "MESOS_START_MARK"
#define TASK_STRICT_VARIABLE "MESOS_START_STRICT"
// A shell command of a task that waits for its start. The executor runs it first. If it fails, the
// task ends as if its own command had failed, and has no TASK_STARTING.
#define TASK_CHECK_VARIABLE "MESOS_START_CHECK"

// With the value 1, a container lives for up to a second after a kill at its memory limit.
#define TASK_GRACE_AT_OOM_VARIABLE "MESOS_GRACE_AT_OOM"

// The grace period of a kill that names none, in both built-in executors and in the agent.
#define TASK_DEFAULT_GRACE_NS (3 * NS_PER_S)

bool task_has_grace_at_oom(const Mesos__V1__CommandInfo *command);
bool task_has_lease(const Mesos__V1__CommandInfo *command);          // model/lease.h
bool task_has_own_output(const Mesos__V1__CommandInfo *command);     // model/task_output.h
bool task_has_grace_at_limit(const Mesos__V1__CommandInfo *command); // MESOS_GRACE_AT_LIMIT=1
bool task_waits_for_start(const Mesos__V1__CommandInfo *command);    // model/task_message.h
const char *task_start_check(const Mesos__V1__CommandInfo *command); // or NULL
// Whether the task asks for an early start, and needs nothing of an executor in its first moment.
bool task_starts_early(const Mesos__V1__TaskInfo *task);
