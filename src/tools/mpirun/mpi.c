// SPDX-License-Identifier: Apache-2.0
//
// Finds mpiexec and builds its command line. MPICH's hydra is configured by options. Open MPI is
// configured by variables, which versions 4 (ORTE) and 5 (PRRTE) name differently; we set both
// kinds. The user's options after "--" come later, and win.

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/program.h"
#include "mpirun/mpirun.h"

enum { PROGRAM_SIZE_MAX = 256 * 1024 * 1024, ANSWER_SIZE_MAX = 4096 };

// Each proxy resolves this to its own working directory, which is its sandbox.
#define WHERE_IT_BEGAN "/proc/self/cwd"

// ---- which MPI ----

static char *copy_path(void)
{
    const char *path = getenv("PATH");
    return mem_strdup(path != NULL ? path : "/usr/local/bin:/usr/bin:/bin");
}

static char *find_in_path(const char *name)
{
    AUTO_FREE char *copy = copy_path();
    char *save = NULL;
    for (char *part = strtok_r(copy, ":", &save); part != NULL; part = strtok_r(NULL, ":", &save)) {
        AUTO_FREE char *file = mem_printf("%s/%s", part, name);
        if (file[0] == '/' && access(file, X_OK) == 0)
            return TAKE_PTR(file);
    }
    return NULL;
}

// Finds a program as a shell does. Returns NULL if it is not in PATH.
static char *find_file(const char *name)
{
    if (strchr(name, '/') == NULL)
        return find_in_path(name);
    AUTO_FREE char *here = name[0] != '/' ? getcwd(NULL, 0) : NULL;
    return here != NULL ? mem_printf("%s/%s", here, name) : mem_strdup(name);
}

static bool has_text(const char *data, size_t size, const char *text)
{
    return memmem(data, size, text, strlen(text)) != NULL;
}

static bool is_own_program(const struct stat *info)
{
    struct stat own;
    return stat("/proc/self/exe", &own) == 0 && own.st_dev == info->st_dev &&
           own.st_ino == info->st_ino;
}

static bool find_library_name(const char *data, size_t size, enum mpirun_kind *ret_kind)
{
    // Libraries with MPICH's ABI are named libmpi.so.12.
    bool is_mpich = has_text(data, size, "libmpich.so") || has_text(data, size, "libmpi.so.12");
    if (!is_mpich && !has_text(data, size, "libmpi.so"))
        return false;
    *ret_kind = is_mpich ? MPIRUN_MPICH : MPIRUN_OPENMPI;
    return true;
}

bool mpirun_find_kind(const char *program, enum mpirun_kind *ret_kind)
{
    AUTO_FREE char *file = find_file(program);
    struct stat info;
    AUTO_FREE char *data = NULL;
    size_t size = 0;
    if (file == NULL || stat(file, &info) < 0 || !S_ISREG(info.st_mode) || access(file, X_OK) < 0 ||
        file_read(file, PROGRAM_SIZE_MAX, &data, &size, NULL) < 0 || size < 4 ||
        memcmp(data, "\177ELF", 4) != 0)
        return false;
    if (is_own_program(&info)) // it has the names below, as in `srun squeue`
        return false;
    return find_library_name(data, size, ret_kind);
}

bool mpirun_find_loaded_kind(const char *program, enum mpirun_kind *ret_kind)
{
    AUTO_FREE char *file = find_file(program);
    AUTO_FREE char *list = file != NULL ? mpirun_list_libraries(file) : NULL;
    return list != NULL && find_library_name(list, strlen(list), ret_kind);
}

// Asks an mpiexec what it is. Before the loop runs.
static bool find_kind_of_mpiexec(const char *mpiexec, enum mpirun_kind *ret_kind)
{
    const struct program_order order = {
        .arguments = (const char *[]){mpiexec, "--version", NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, PROGRAM_OUTPUT),
        .output_size_max = ANSWER_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    if (program_run(&order, &result, NULL) < 0)
        return false;
    const char *answer = result.output;
    size_t size = result.output_size;
    bool is_mpich = has_text(answer, size, "HYDRA");
    *ret_kind = is_mpich ? MPIRUN_MPICH : MPIRUN_OPENMPI;
    return is_mpich || has_text(answer, size, "Open MPI") || has_text(answer, size, "OpenRTE") ||
           has_text(answer, size, "PRRTE");
}

static const char *kind_name(enum mpirun_kind kind)
{
    return kind == MPIRUN_MPICH ? "MPICH" : "Open MPI";
}

// Finds the first mpiexec of this MPI in PATH. Debian installs both MPIs under different names.
// Other systems have one `mpiexec`.
static char *find_mpiexec(enum mpirun_kind kind)
{
    static const char *const names[][3] = {
        [MPIRUN_MPICH] = {"mpiexec.mpich", "mpiexec.hydra", "mpiexec"},
        [MPIRUN_OPENMPI] = {"mpiexec.openmpi", "orterun", "mpiexec"},
    };
    AUTO_FREE char *copy = copy_path();
    char *save = NULL;
    for (char *part = strtok_r(copy, ":", &save); part != NULL; part = strtok_r(NULL, ":", &save)) {
        for (size_t i = 0; i < ARRAY_COUNT(names[kind]); i++) {
            AUTO_FREE char *file = mem_printf("%s/%s", part, names[kind][i]);
            enum mpirun_kind is;
            if (file[0] == '/' && access(file, X_OK) == 0 &&
                (i < 2 || (find_kind_of_mpiexec(file, &is) && is == kind)))
                return TAKE_PTR(file);
        }
    }
    return NULL;
}

// Chooses the MPI for a script: that of `mpiexec` in PATH, or else the only one that is installed.
static int find_usual(struct mpirun_mpi *ret_mpi, struct error *err)
{
    AUTO_FREE char *plain = find_in_path("mpiexec");
    enum mpirun_kind kind;
    if (plain != NULL && find_kind_of_mpiexec(plain, &kind)) {
        *ret_mpi = (struct mpirun_mpi){kind, find_mpiexec(kind)};
        return 0;
    }
    AUTO_FREE char *mpich = find_mpiexec(MPIRUN_MPICH);
    AUTO_FREE char *openmpi = find_mpiexec(MPIRUN_OPENMPI);
    if (mpich != NULL && openmpi != NULL)
        return error_set(err, -EINVAL,
                         "Both MPIs are installed, and no mpiexec in PATH says which one to use: "
                         "give --mpi=mpich or --mpi=openmpi");
    *ret_mpi = mpich != NULL ? (struct mpirun_mpi){MPIRUN_MPICH, TAKE_PTR(mpich)}
                             : (struct mpirun_mpi){MPIRUN_OPENMPI, TAKE_PTR(openmpi)};
    return 0;
}

int mpirun_mpi_find(const struct mpirun_options *o, struct mpirun_mpi *ret_mpi, struct error *err)
{
    struct mpirun_mpi mpi = {0};
    bool is_known = o->mpi != NULL;
    if (is_known)
        mpi.kind = strcmp(o->mpi, "mpich") == 0 ? MPIRUN_MPICH : MPIRUN_OPENMPI;
    // After "--", any word may be the program.
    for (size_t i = 0; i < o->word_count && !is_known && (i == 0 || o->has_own_options); i++)
        is_known = mpirun_find_kind(o->words[i], &mpi.kind) ||
                   mpirun_find_loaded_kind(o->words[i], &mpi.kind);
    if (o->mpiexec != NULL) {
        AUTO_FREE char *path = find_file(o->mpiexec);
        if (path == NULL || access(path, X_OK) < 0)
            return error_errno(err, -ENOENT, "--mpiexec=%s", o->mpiexec);
        enum mpirun_kind is;
        if (!find_kind_of_mpiexec(path, &is)) {
            return error_set(err, -EINVAL, "--mpiexec=%s is neither MPICH's hydra nor Open MPI",
                             o->mpiexec);
        }
        if (is_known && is != mpi.kind) {
            return error_set(err, -EINVAL, "--mpiexec=%s is of %s, but the program of %s",
                             o->mpiexec, kind_name(is), kind_name(mpi.kind));
        }
        *ret_mpi = (struct mpirun_mpi){is, TAKE_PTR(path)};
        return 0;
    }
    if (is_known)
        mpi.mpiexec = find_mpiexec(mpi.kind);
    else if (find_usual(&mpi, err) < 0)
        return -EINVAL;
    if (mpi.mpiexec == NULL) {
        return error_set(err, -ENOENT,
                         "There is no mpiexec of %s here; the packages are mpich and openmpi-bin",
                         is_known ? kind_name(mpi.kind) : "MPICH or Open MPI");
    }
    *ret_mpi = mpi;
    return 0;
}

// ---- its command line ----

static int write_hosts(const struct mpirun_job_spec *spec, const char *path, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const char *form = spec->mpi->kind == MPIRUN_MPICH ? "%s:%lld\n" : "%s slots=%lld\n";
    for (size_t i = 0; i < spec->slot_count; i++)
        buf_printf(&text, form, spec->slots[i].label, (long long)spec->slots[i].ranks);
    return file_write(path, text.data, text.size, err);
}

struct list_of_texts {
    struct arena *arena;
    char **items;
    size_t count;
};

static void put(struct list_of_texts *list, const char *text)
{
    list->items[list->count++] = arena_strdup(list->arena, text);
}

// Adds the user's words. Options of mpiexec may precede the program, and ":" begins another one.
static void put_programs(const struct mpirun_job_spec *spec, struct list_of_texts *list)
{
    const struct mpirun_options *o = spec->options;
    bool is_mpich = spec->mpi->kind == MPIRUN_MPICH;
    // Hydra never closes the standard input of ranks other than 0. Open MPI gives them /dev/null.
    if (is_mpich && o->words[0][0] != '-') {
        put(list, "/bin/sh");
        put(list, "-c");
        put(list, "[ \"${PMI_RANK:-0}\" = 0 ] || exec </dev/null; exec \"$@\"");
        put(list, "mesos-mpirun");
    }
    for (size_t i = 0; i < o->word_count; i++) {
        // Hydra passes our PATH on by itself.
        if (!is_mpich && getenv("PATH") != NULL && (i == 0 || strcmp(o->words[i - 1], ":") == 0)) {
            put(list, "-x");
            put(list, "PATH");
        }
        put(list, i == 0 && spec->program != NULL ? spec->program : o->words[i]);
    }
}

static void put_arguments(const struct mpirun_job_spec *spec, const char *hosts,
                          struct list_of_texts *list)
{
    const struct mpirun_options *o = spec->options;
    put(list, spec->mpi->mpiexec);
    if (spec->mpi->kind == MPIRUN_MPICH) {
        put(list, "-launcher");
        put(list, "rsh"); // like ssh, but faster with several agents on one machine
        put(list, "-launcher-exec");
        put(list, spec->launcher);
        put(list, "-localhost");
        put(list, spec->ip);
        put(list, "-f");
        put(list, hosts);
        if (spec->has_false_labels)
            put(list, "-disable-hostname-propagation");
    } else {
        put(list, "--leave-session-attached"); // a daemon that detached would end its task
        put(list, "--hostfile");
        put(list, hosts);
    }
    if (o->copy != NULL) {
        put(list, "-wdir");
        put(list, WHERE_IT_BEGAN);
    }
    // With several programs ("-n 1 ./a : -n 3 ./b"), the user gives each one's count.
    bool has_counts =
        o->has_own_options && (strcmp(o->words[0], "-n") == 0 || strcmp(o->words[0], "-np") == 0);
    if (!has_counts) {
        put(list, "-n");
        put(list, arena_printf(list->arena, "%lld", (long long)spec->ranks));
    }
    put_programs(spec, list);
}

// Variables from another launcher, or from an enclosing job, would override our settings.
static bool is_in_the_way(const char *variable)
{
    static const char *const names[] = {
        "HYDRA_LAUNCHER", "HYDRA_HOST_FILE=", "HYDRA_RMK=", "HYDRA_BOOTSTRAP", "HYDRA_ENV=none",
        "PMI_",           "PMIX_NAMESPACE=",  "PMIX_RANK=", "PMIX_SERVER",     "MESOS_"};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (text_starts_with(variable, names[i]))
            return true;
    return false;
}

static void put_openmpi_variables(const struct mpirun_job_spec *spec, struct list_of_texts *list)
{
    // Each daemon gets this list too, and crashes unless its node has one of the programs. Only
    // this machine has the launcher. A daemon starts no other daemon, so it never runs its choice.
    const char *launchers = arena_printf(list->arena, "%s:/bin/false", spec->launcher);
    const struct {
        const char *name;
        const char *value;
    } rows[] = {
        {"OMPI_MCA_plm_rsh_agent", launchers},
        {"OMPI_MCA_plm_rsh_no_tree_spawn", "1"},
        {"OMPI_MCA_orte_keep_fqdn_hostnames", "1"},
        {"PRTE_MCA_plm", "ssh"},
        {"PRTE_MCA_plm_ssh_agent", launchers},
        {"PRTE_MCA_plm_ssh_no_tree_spawn", "1"},
        {"PRTE_MCA_prte_keep_fqdn_hostnames", "1"},
        // Don't bind: every daemon would pick the first processors, which other tasks may be using.
        {"OMPI_MCA_hwloc_base_binding_policy", "none"},
        {"PRTE_MCA_hwloc_default_binding_policy", "none"},
        // Without this, each rank probes the processor topology to see whether it was bound.
        {"OMPI_MCA_orte_bound_at_launch", "1"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        put(list, arena_printf(list->arena, "%s=%s", rows[i].name, rows[i].value));
    // Open MPI 4 uses loopback only when told to. Version 5's daemons can't use it if the machine
    // has another interface.
    if (text_starts_with(spec->ip, "127.")) {
        put(list, "OMPI_MCA_oob_tcp_if_include=lo");
        put(list, "OMPI_MCA_btl_tcp_if_include=lo");
    }
    if (geteuid() == 0) { // the cluster's ACLs decide who may run as root
        put(list, "OMPI_ALLOW_RUN_AS_ROOT=1");
        put(list, "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1");
        put(list, "PRTE_ALLOW_RUN_AS_ROOT=1");
        put(list, "PRTE_ALLOW_RUN_AS_ROOT_CONFIRM=1");
    }
}

int mpirun_mpi_command(const struct mpirun_job_spec *spec, struct arena *arena,
                       char *const environment[], char ***ret_arguments, char ***ret_environment,
                       struct error *err)
{
    enum { OWN_MAX = 48 };
    AUTO_FREE char *hosts = mem_printf("%s/hosts", spec->directory);
    int r = write_hosts(spec, hosts, err);
    if (r < 0)
        return r;
    struct list_of_texts arguments = {arena, NULL, 0};
    struct list_of_texts variables = {arena, NULL, 0};
    size_t count = 0;
    while (environment[count] != NULL)
        count++;
    arguments.items = arena_calloc(arena, 3 * spec->options->word_count + OWN_MAX, sizeof(char *));
    variables.items = arena_calloc(arena, count + OWN_MAX, sizeof(char *));
    put_arguments(spec, hosts, &arguments);
    // Our variables come first, because the first of two equal names counts.
    if (spec->mpi->kind == MPIRUN_MPICH)
        put(&variables, "HYDRA_LAUNCHER_AUTOFORK=0");
    else
        put_openmpi_variables(spec, &variables);
    const char **ports =
        launch_ports_mpi_variables(arena, spec->ports, (const char *const *)environment);
    for (; *ports != NULL; ports++)
        put(&variables, *ports);
    ports = launch_ports_daemon_variables(arena, spec->ports, (unsigned)env_random_u64(),
                                          (const char *const *)environment);
    for (; *ports != NULL; ports++)
        put(&variables, *ports);
    for (size_t i = 0; i < count; i++)
        if (!is_in_the_way(environment[i]))
            put(&variables, environment[i]);
    *ret_arguments = arguments.items;
    *ret_environment = variables.items;
    return 0;
}
