// SPDX-License-Identifier: Apache-2.0
//
// The command line. It adds two things to base/flags.h: MPI's style of options ("-n 4"), and the
// program that follows them.

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "membership/membership_client.h"
#include "mpirun/mpirun.h"
#include <unistd.h>

enum { NAME_SIZE_MAX = 64, RANKS_MAX = 1000000 };

#define ROW(member, type, text, opts, help)                                                        \
    FLAG_ROW(struct mpirun_options, member, #member, NULL, type, text, opts, help)
#define ALIAS(member, alias, type, text, opts, help)                                               \
    FLAG_ROW(struct mpirun_options, member, #member, alias, type, text, opts, help)

static const struct flag rows[] = {
    ROW(master, FLAG_TEXT, NULL, FLAG_REQUIRED | FLAG_URL | FLAG_OWN_FILE,
        "The masters: host:port,..., or zk://[user:password@]host1:port1,host2:port2,.../path "
        "where "
        "masters elect their leader, or file:///path to a file that holds one of these. On a "
        "member of a secure cluster, the default is its masters."),
    ALIAS(n, "np", FLAG_INT, NULL, 0,
          "How many ranks to start; also -n 4 and -np 4. Without it: as many as --hostfile says."),
    ALIAS(ranks_per_host, "ppn", FLAG_INT, NULL, 0,
          "How many ranks an agent gets at most; also -ppn 2. Without it: as many as fit."),
    ALIAS(hostfile, "machinefile", FLAG_TEXT, NULL, FLAG_OWN_FILE,
          "A file that names the agents to use, one a line, by node name, host name or address, "
          "with the "
          "number of their ranks behind it: 'host:4' or 'host slots=4'. Also -f."),
    ROW(cpus, FLAG_DOUBLE, "1", 0, "Processors for each rank."),
    ROW(mem, FLAG_BYTES, "256MB", 0, "Memory for each rank."),
    ROW(copy, FLAG_TEXT, NULL, 0,
        "Files to bring to the agents, separated by commas, for clusters without a shared file "
        "system. The program is brought along with them. The ranks begin in the directory where "
        "they are."),
    ROW(mpi, FLAG_TEXT, NULL, 0,
        "mpich or openmpi. Without it: what the program was linked with, or what is installed."),
    ROW(mpiexec, FLAG_TEXT, NULL, FLAG_OWN_FILE,
        "The path of mpiexec. Without it: the one of that MPI that PATH leads to."),
    ROW(ip, FLAG_TEXT, NULL, 0,
        "The address at which the agents find this machine. Without it: the one from which it "
        "speaks to them."),
    ROW(launch_ports, FLAG_TEXT, NULL, 0,
        "The TCP ports on which this command and MPI listen, here and on the agents. With 'any' "
        "the kernel and MPI's own settings choose them. Without it: $" LAUNCH_PORTS_VARIABLE
        ", or else the master's --launch_ports. Under Apache's master, this command "
        "takes " LAUNCH_PORTS_DEFAULT ", and MPI chooses its own."),
    ROW(wait, FLAG_DURATION, NULL, 0,
        "How long to wait until there is room for all ranks. Without it: for ever."),
    ROW(name, FLAG_TEXT, NULL, 0, "Name of the job. Without it: that of the program."),
    ROW(role, FLAG_TEXT, "*", 0, "The role to subscribe in."),
    ROW(principal, FLAG_TEXT, NULL, 0, "The principal of the framework."),
    ROW(secret, FLAG_TEXT, NULL, FLAG_SECRET, "The secret that goes with the principal."),
    ROW(checkpoint, FLAG_BOOL, "false", 0, "Whether the ranks outlive a restart of their agent."),
};

const struct flag_table mpirun_flag_table = {rows, ARRAY_COUNT(rows)};

// Finds an option's row by its name without dashes.
static const struct flag *find_row(const char *option, size_t size)
{
    char name[NAME_SIZE_MAX];
    if (size == 0 || size >= sizeof(name))
        return NULL;
    for (size_t i = 0; i < size; i++)
        name[i] = option[i] == '-' ? '_' : option[i];
    name[size] = '\0';
    text_lower(name);
    const char *wanted = strcmp(name, "f") == 0 ? "hostfile" : name;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        if (strcmp(rows[i].name, wanted) == 0 || text_is_equal(rows[i].alias, wanted))
            return &rows[i];
    return NULL;
}

// Rewrites the option at argv[i] for flags_parse. Returns how many words it used.
static int take_option(char *const argv[], int i, struct arena *arena, char **ret_flag,
                       struct error *err)
{
    const char *word = argv[i];
    const char *option = word + (word[1] == '-' ? 2 : 1);
    const char *equals = strchr(option, '=');
    const struct flag *row =
        find_row(option, equals != NULL ? (size_t)(equals - option) : strlen(option));
    if (strcmp(word, "-h") == 0) {
        *ret_flag = arena_strdup(arena, "--help");
        return 1;
    }
    if (row == NULL && word[1] != '-') {
        return error_set(err, -EINVAL,
                         "'%s' is not an option of mesos-mpirun; those of mpiexec go behind '--', "
                         "before the program",
                         word);
    }
    *ret_flag = argv[i];
    if (row == NULL)
        return 1;
    const char *value = equals != NULL ? equals + 1 : NULL;
    char *next = value == NULL && row->type != FLAG_BOOL ? argv[i + 1] : NULL;
    if (value == NULL && row->type != FLAG_BOOL && next == NULL)
        return error_set(err, -EINVAL, "'%s' needs a value", word);
    value = next != NULL ? next : value;
    *ret_flag = arena_printf(arena, "--%s%s%s", row->name, value != NULL ? "=" : "",
                             value != NULL ? value : "");
    // Hide a secret that is a separate word. flags_hide_secrets handles only those after '='.
    if (next != NULL && (row->options & FLAG_URL))
        flags_hide_password(next);
    else if (next != NULL && (row->options & FLAG_SECRET) && !text_starts_with(next, "file://"))
        memset(next, '*', strlen(next));
    return next != NULL ? 2 : 1;
}

static int check_values(const struct mpirun_options *o, struct error *err)
{
    if (o->n < 0 || o->n > RANKS_MAX)
        return error_set(err, -EINVAL, "--n must be between 1 and %d", RANKS_MAX);
    if (o->n == 0 && o->hostfile == NULL)
        return error_set(err, -EINVAL, "How many ranks? Say it by -n");
    if (o->ranks_per_host < 0)
        return error_set(err, -EINVAL, "--ranks_per_host must be greater than 0");
    if (!(o->cpus >= 0.01) || o->cpus > 1e6)
        return error_set(err, -EINVAL, "--cpus must be between 0.01 and 1000000");
    if (o->mem < 1024 * 1024)
        return error_set(err, -EINVAL, "--mem must be 1MB or more");
    if (o->wait < 0)
        return error_set(err, -EINVAL, "--wait must not be negative");
    if (o->secret != NULL && o->principal == NULL)
        return error_set(err, -EINVAL, "--secret needs --principal");
    if (o->mpi != NULL && strcmp(o->mpi, "mpich") != 0 && strcmp(o->mpi, "openmpi") != 0)
        return error_set(err, -EINVAL, "--mpi=%s: there are mpich and openmpi", o->mpi);
    if (o->word_count == 0)
        return error_set(err, -EINVAL, "No program to run");
    return 0;
}

int mpirun_options_parse(int argc, char *const argv[], struct mpirun_options *options,
                         struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **flags = arena_calloc(arena, (size_t)argc + 1, sizeof(*flags));
    int flag_count = 0;
    flags[flag_count++] = argv[0];
    int i = 1;
    while (i < argc && argv[i][0] == '-' && argv[i][1] != '\0' && strcmp(argv[i], "--") != 0) {
        int r = take_option(argv, i, arena, &flags[flag_count++], err);
        if (r < 0)
            return r;
        i += r;
    }
    int r = flags_parse(&mpirun_flag_table, 1, options, flag_count, flags,
                        membership_make_defaults(arena, environ), "MESOS_", NULL, err);
    flags_hide_secrets(&mpirun_flag_table, 1, i, argv);
    if (r != 0)
        return r;
    options->has_own_options = i < argc && strcmp(argv[i], "--") == 0;
    i += options->has_own_options;
    options->words = argv + i;
    options->word_count = (size_t)(argc - i);
    const char *ports = options->launch_ports;
    r = launch_ports_parse(ports != NULL ? ports : getenv(LAUNCH_PORTS_VARIABLE), &options->ports,
                           err);
    return r < 0 ? r : check_values(options, err);
}

void mpirun_options_free(struct mpirun_options *options)
{
    flags_free(&mpirun_flag_table, 1, options);
}
