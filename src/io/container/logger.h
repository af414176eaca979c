// SPDX-License-Identifier: Apache-2.0
//
// Mesos' container logger for logrotate. A container's stdout and stderr become pipes, and one
// mesos-logrotate-logger for each writes the file in the sandbox and has it rotated.

#pragma once

#include <stdint.h>

#include "base/error.h"
#include "proto/mesos.pb-c.h"

#define LOGGER_MODULE "org_apache_mesos_LogrotateContainerLogger"

// The module's parameters. 0 or NULL stands for the default.
struct logger_options {
    struct {
        uint64_t size_max;
        const char *directives; // lines of logrotate's configuration
    } streams[2];               // stdout and stderr
    const char *prefix;         // of the variables by which a container overrides `streams`
    const char *program;        // logrotate
};

// Sets a parameter in a struct logger_options. `value` must outlive that.
int logger_take_parameter(void *options, const char *key, const char *value, struct error *err);
// Applies a container's variables. `environment` may be NULL.
int logger_take_variables(struct logger_options *options, const Mesos__V1__Environment *environment,
                          struct error *err);

struct containerizer;
struct container;
// Checks --container_logger when the agent starts, and finds the programs that it needs.
int logger_prepare(struct containerizer *c, struct error *err);
// Starts the logger of a stream (0: stdout, 1: stderr), and replaces the file *fd by a pipe to it.
// Does nothing without --container_logger.
int logger_start(const struct container *container, int sandbox_fd, int stream, int *fd,
                 struct error *err);
