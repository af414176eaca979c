// SPDX-License-Identifier: Apache-2.0
//
// One program that mesos-local runs: the master, an agent, or the service that keeps apps running.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

#include "base/error.h"
#include "local_flags.h"

struct local_process {
    pid_t pid;      // 0 once it has ended
    int end_signal; // the signal that shuts it down cleanly
    int status;     // as waitpid gives it, once it has ended
    uint16_t port;
    char name[32];   // "master", "agent-1", "marathon"
    char log[512];   // path
    off_t log_start; // earlier runs wrote what comes before
};

struct local_process_order {
    const struct local_options *options;
    const struct local_flags *flags;
    const char *directory; // holds the programs
    const char *work_dir;
    enum local_kind kind;
    size_t index;         // an agent's number, from 1
    uint16_t master_port; // for agents and the service
};

// Returns the directory of mesos-master and mesos-agent: this program's own, or ../sbin when
// installed. The caller frees it with mem_free.
char *local_program_directory(void);

// Starts the program with its output in a log file. When mesos-local dies, it gets SIGTERM; an
// agent gets SIGUSR1, on which it also kills its tasks.
int local_process_start(struct local_process *process, const struct local_process_order *order,
                        struct error *err);
void local_process_end(const struct local_process *process);
// Prints each line in which an agent has said that it cannot limit its tasks.
void local_process_print_lacks(const struct local_process *process, FILE *out);
// Prints how the program ended, and the end of its log.
void local_process_print_end(const struct local_process *process, FILE *out);
