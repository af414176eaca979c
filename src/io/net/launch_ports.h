// SPDX-License-Identifier: Apache-2.0
//
// The range of TCP ports on which srun, salloc and mesos-mpirun listen. The default lies within
// Linux's ephemeral ports, so a firewall that allows those needs no new rule. MPI programs get only
// a range that somebody has chosen, since a site may have set their ports in MPI's own files.
//
// A user chooses it by the variable. Otherwise the cluster does, by --launch_ports: a master tells
// mesos-mpirun in a header of its subscription, and mesos-marathon tells Slurm's commands in
// /v2/info.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/error.h"

#define LAUNCH_PORTS_VARIABLE "MESOS_LAUNCH_PORTS"
#define LAUNCH_PORTS_DEFAULT "56000-60999"
#define LAUNCH_PORTS_HEADER "Meseta-Launch-Ports"
#define LAUNCH_PORTS_FEATURE "launch_ports=" // and the range

struct launch_ports {
    uint16_t first, last; // both 0: the kernel and each MPI choose
    bool is_default;      // nobody has chosen the range, so each MPI keeps its own settings
};

// Takes the variable's value: "FIRST-LAST" or "any". NULL and "" stand for the default.
int launch_ports_parse(const char *text, struct launch_ports *ret_ports, struct error *err);
// The same check for a daemon's flag.
int launch_ports_check_flag(const char *text, struct error *err);

typedef int launch_listen_fn(void *ctx, uint16_t port, struct error *err);
// Calls `listen` with one port after the other, until it returns anything but -EADDRINUSE. Returns
// that result. `start` may be any number, and chooses the first port to try.
int launch_ports_listen(struct launch_ports ports, unsigned start, launch_listen_fn *listen,
                        void *ctx, struct error *err);

// Returns the variables, as "NAME=value" and NULL-terminated, that keep MPICH, Open MPI, UCX and
// libfabric to the range. It leaves out each library for which `environment` chooses ports already.
const char **launch_ports_mpi_variables(struct arena *arena, struct launch_ports ports,
                                        const char *const *environment);
// The same for the daemons of one mpiexec of Open MPI, which is about to start. That mpiexec takes
// all ports that it is allowed, so it gets a small part of the range. `seed` chooses the part.
const char **launch_ports_daemon_variables(struct arena *arena, struct launch_ports ports,
                                           unsigned seed, const char *const *environment);
// The same for a script, which may start any number of mpiexec. One that finds the part taken gets
// its port from the kernel. Both functions take these variables for nobody's choice, so the caller
// must replace them.
const char **launch_ports_script_variables(struct arena *arena, struct launch_ports ports,
                                           unsigned seed, const char *const *environment);
