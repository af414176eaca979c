// SPDX-License-Identifier: Apache-2.0
//
// mesos-mpirun: runs an MPI program on a cluster. job.h describes the states of a job.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "base/flags.h"
#include "net/launch_ports.h"

// The parsed command line.
struct mpirun_options {
    char *master;
    int64_t n;              // ranks; 0: as many as the hostfile says
    int64_t ranks_per_host; // at most; 0: as many as fit
    char *hostfile;         // its path
    double cpus;            // of each rank
    uint64_t mem;           // bytes of each rank
    char *copy;             // files, separated by commas
    char *mpi;              // "mpich" or "openmpi"; NULL: detect it
    char *mpiexec;          // its path; NULL: the usual one
    char *ip;               // our address as agents see it; NULL: detect it
    char *launch_ports;
    struct launch_ports ports; // what that text says
    char *name;
    char *role;
    char *principal;
    char *secret;
    bool checkpoint;
    int64_t wait; // nanoseconds to wait for enough room; 0: forever

    // The words after the flags. The strings belong to argv.
    char *const *words; // NULL-terminated
    size_t word_count;
    bool has_own_options; // the words followed "--", and may start with mpiexec's options
};

extern const struct flag_table mpirun_flag_table;

// Parses the command line. A value may be the next word, because MPI users write "-n 4" and
// "--hostfile hosts". The first word that is not an option is the program. Returns FLAGS_HELP and
// FLAGS_VERSION like flags_parse. Call mpirun_options_free even after an error.
int mpirun_options_parse(int argc, char *const argv[], struct mpirun_options *options,
                         struct error *err);
void mpirun_options_free(struct mpirun_options *options);

// ---- hostfiles (hostfile.c) ----
struct mpirun_host {
    char *name;    // host name or address of an agent
    int64_t ranks; // at most; 0: as many as fit
};
// Parses both MPICH's "host:4" and Open MPI's "host slots=4". '#' starts a comment. The ranks of
// repeated hosts add up. The -EINVAL text names the bad line.
int mpirun_hostfile_parse(const char *text, struct arena *arena, struct mpirun_host **ret_hosts,
                          size_t *ret_count, struct error *err);

// ---- a program's libraries (libraries.c) ----
// Both return a text that the caller frees, or NULL unless the file is a dynamically linked
// program.
char *mpirun_read_loader(int fd);
char *mpirun_list_libraries(const char *file);

// ---- the two MPIs (mpi.c) ----
enum mpirun_kind { MPIRUN_MPICH, MPIRUN_OPENMPI };

struct mpirun_mpi {
    enum mpirun_kind kind;
    char *mpiexec; // absolute path
};
// Detects the MPI by searching the executable for library names. Returns false if there are none,
// as in a script.
bool mpirun_find_kind(const char *program, enum mpirun_kind *ret_kind);
// Detects the MPI among all libraries that the loader gives the program. A Fortran program, or a
// program that uses PETSc, gets its MPI through another library.
bool mpirun_find_loaded_kind(const char *program, enum mpirun_kind *ret_kind);
// Chooses the MPI: by --mpi and --mpiexec, else by the program's libraries, else by PATH.
int mpirun_mpi_find(const struct mpirun_options *options, struct mpirun_mpi *ret_mpi,
                    struct error *err);

// A line of the hostfile that we write for mpiexec.
struct mpirun_slot {
    const char *label;
    int64_t ranks;
};
struct mpirun_job_spec {
    const struct mpirun_mpi *mpi;
    const struct mpirun_options *options;
    const char *directory; // temporary; holds the hostfile and the launcher
    const char *launcher;  // the program that takes the place of ssh
    const char *ip;        // of this machine
    bool has_false_labels; // some labels are not their hosts' addresses
    const char *program;   // replaces the first word; may be NULL
    const struct mpirun_slot *slots;
    size_t slot_count;
    int64_t ranks;
    struct launch_ports ports;
};
// Builds mpiexec's NULL-terminated arguments and environment in the arena, and writes its hostfile.
int mpirun_mpi_command(const struct mpirun_job_spec *spec, struct arena *arena,
                       char *const environment[], char ***ret_arguments, char ***ret_environment,
                       struct error *err);

// ---- files that are copied to the agents (copy.c) ----
struct mpirun_file {
    char *path;      // on this machine
    char *name;      // on the agent, relative to the ranks' working directory
    bool is_program; // may be executed
};
struct mpirun_files {
    struct mpirun_file *items;
    size_t count;
    const char *program; // the copied program's path there, or NULL
};
// Lists the files of --copy, plus the program if it has a relative path. The list is in the arena.
int mpirun_files_find(const struct mpirun_options *options, struct arena *arena,
                      struct mpirun_files *ret_files, struct error *err);

// Runs the job. Returns the exit status.
int mpirun_run(const struct mpirun_options *options, const struct mpirun_mpi *mpi,
               const struct mpirun_host *hosts, size_t host_count, int64_t ranks,
               const struct mpirun_files *files);

// The launcher, which mpiexec runs instead of ssh. It passes its command to mesos-mpirun through
// the socket next to `own_path`, waits for the command to end, and returns its status.
int mpirun_launcher_main(const char *own_path, int argc, char *const argv[]);
#define MPIRUN_LAUNCHER_NAME "mesos-mpirun-launcher"
#define MPIRUN_SOCKET_NAME "socket"

// The whole program.
int mpirun_main(int argc, char **argv);
