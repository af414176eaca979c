// SPDX-License-Identifier: Apache-2.0
//
// The framework messages that mesos-executor obeys:
//
//   start                  starts the command of a task that has MESOS_START_ON=message
//   signal N first [VALUE] sends signal N to the task's first process; with a value, by sigqueue
//   signal N all           sends it to all the task's processes
//   limit SECONDS          replaces the time limit, which counts from the task's start; 0: none
//   limit                  changes nothing
//   use                    asks what the task's processes have used
//
// It answers both forms of `limit` with "limit SECONDS", or with "limit ending" if it is too late
// for a change. So does mesos-docker-executor. The answer to `use` is "use CPU_MS MEM_KIB
// MAX_MEM_KIB".

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TASK_MESSAGE_VARIABLE "MESOS_START_ON"
#define TASK_MESSAGE_START "start"
#define TASK_MESSAGE_LIMIT "limit"
#define TASK_MESSAGE_ENDING "limit ending"
#define TASK_MESSAGE_USE "use"
#define TASK_LIMIT_FILE "mesos-time-limit.txt" // in the sandbox: the seconds of a replaced limit

enum { TASK_MESSAGE_SIZE = 48, TASK_MESSAGE_NUMBERS_MAX = 3 };

struct task_signal {
    int number;
    bool is_for_all;
    bool has_value;
    int value;
};

const char *task_signal_write(const struct task_signal *signal, char out[TASK_MESSAGE_SIZE]);
bool task_signal_read(const void *data, size_t size, struct task_signal *ret_signal);

// Returns whether the message is that word and exactly `count` numbers of up to 15 digits.
bool task_message_read(const void *data, size_t size, const char *word, int64_t *ret_numbers,
                       size_t count);

// Each returns 0 for an unknown signal.
int signal_of_name(const char *name); // "USR1", "sigusr1" or "10"
// Takes a text that begins with strsignal's words in the C locale, such as "Killed".
int signal_of_description(const char *text);
