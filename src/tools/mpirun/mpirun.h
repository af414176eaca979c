// SPDX-License-Identifier: Apache-2.0
//
// mesos-mpirun: runs an MPI program on a cluster. `run.c` is the run; read its head first.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "base/flags.h"

// What the command line says.
struct mpirun_options {
    char *master;
    int64_t n;              // ranks; 0: as many as the hostfile says
    int64_t ranks_per_host; // at most; 0: as many as fit
    char *hostfile;         // its path
    double cpus;            // of each rank
    uint64_t mem;           // bytes of each rank
    char *copy;             // files, separated by commas
    char *mpi;              // "mpich", "openmpi"; NULL: found out
    char *mpiexec;          // its path; NULL: the usual one
    char *ip;               // where the agents find this machine; NULL: found out
    char *name;
    char *role;
    char *principal;
    char *secret;
    bool checkpoint;
    int64_t wait; // nanoseconds for the places to be there; 0: for ever

    // What stands behind the flags; the strings belong to argv.
    char *const *words; // NULL-terminated
    size_t word_count;
    bool has_own_options; // they stood behind "--": mpiexec's options and the program
};

extern const struct flag_table mpirun_flag_table;

// The command line. MPI's users write "-n 4", "-ppn 2" and "--hostfile hosts", so a value may also
// be the next word. The first word that is no option is the program. FLAGS_HELP and FLAGS_VERSION
// as of flags_parse. mpirun_options_free in any case.
int mpirun_options_parse(int argc, char *const argv[], struct mpirun_options *options,
                         struct error *err);
void mpirun_options_free(struct mpirun_options *options);

// ---- hostfiles (hostfile.c) ----
struct mpirun_host {
    char *name;    // host name or address of an agent
    int64_t ranks; // at most; 0: as many as fit
};
// Both forms are read, "host:4" of MPICH and "host slots=4" of Open MPI, with comments behind '#'.
// The host of two lines has the ranks of both. -EINVAL with the line that is wrong.
int mpirun_hostfile_parse(const char *text, struct arena *arena, struct mpirun_host **ret_hosts,
                          size_t *ret_count, struct error *err);

// ---- the two MPIs (mpi.c) ----
enum mpirun_kind { MPIRUN_MPICH, MPIRUN_OPENMPI };

struct mpirun_mpi {
    enum mpirun_kind kind;
    char *mpiexec; // absolute path
};
// What --mpi and --mpiexec say; else what the program was linked with, and then what is installed.
int mpirun_mpi_find(const struct mpirun_options *options, struct mpirun_mpi *ret_mpi,
                    struct error *err);

// One of the places that mpiexec is told of. mpiexec knows it by the label.
struct mpirun_slot {
    const char *label;
    int64_t ranks;
};
struct mpirun_order {
    const struct mpirun_mpi *mpi;
    const struct mpirun_options *options;
    const char *directory; // our own, of this run: hostfile, launcher
    const char *launcher;  // the program that takes the place of ssh
    const char *ip;        // of this machine
    bool has_false_labels; // some are no addresses of their hosts
    const char *program;   // in place of the first word; NULL: that
    const struct mpirun_slot *slots;
    size_t slot_count;
    int64_t ranks;
};
// The command line and the environment of mpiexec, NULL-terminated, in the arena; writes the file
// that names the places.
int mpirun_mpi_command(const struct mpirun_order *order, struct arena *arena,
                       char *const environment[], char ***ret_arguments, char ***ret_environment,
                       struct error *err);

// ---- files that are brought along (copy.c) ----
struct mpirun_file {
    char *path;      // here
    char *name;      // there, below the directory in which the ranks begin
    bool is_program; // may be executed
};
struct mpirun_files {
    struct mpirun_file *items;
    size_t count;
    const char *program; // what to call in the place of the first word; NULL: that
};
// What --copy names, and the program, if it is given by a path and is here. All are in the arena.
int mpirun_files_find(const struct mpirun_options *options, struct arena *arena,
                      struct mpirun_files *ret_files, struct error *err);

// Runs it. Returns the exit status of the program.
int mpirun_run(const struct mpirun_options *options, const struct mpirun_mpi *mpi,
               const struct mpirun_host *hosts, size_t host_count, int64_t ranks,
               const struct mpirun_files *files);

// The program that mpiexec starts in the place of ssh (launcher.c): hands the command to the
// mesos-mpirun that `own_path` leads to, waits for its end, and returns its status.
int mpirun_launcher_main(const char *own_path, int argc, char *const argv[]);
#define MPIRUN_LAUNCHER_NAME "mesos-mpirun-launcher"
#define MPIRUN_SOCKET_NAME "socket"

// The whole program.
int mpirun_main(int argc, char **argv);
