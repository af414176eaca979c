// SPDX-License-Identifier: Apache-2.0
//
// The framework messages that mesos-executor obeys:
//
//   start                  starts the command of a task that has MESOS_START_ON=message
//   signal N first [VALUE] sends signal N to the task's first process; with a value, by sigqueue
//   signal N all           sends it to all the task's processes

#pragma once

#include <stdbool.h>
#include <stddef.h>

#define TASK_MESSAGE_VARIABLE "MESOS_START_ON"
#define TASK_MESSAGE_START "start"

enum { TASK_MESSAGE_SIZE = 48 };

struct task_signal {
    int number;
    bool is_for_all;
    bool has_value;
    int value;
};

const char *task_signal_write(const struct task_signal *signal, char out[TASK_MESSAGE_SIZE]);
bool task_signal_read(const void *data, size_t size, struct task_signal *ret_signal);

// Each returns 0 for an unknown signal.
int signal_of_name(const char *name); // "USR1", "sigusr1" or "10"
// Takes a text that begins with strsignal's words in the C locale, such as "Killed".
int signal_of_description(const char *text);
