// SPDX-License-Identifier: Apache-2.0
//
// Which processes of a node get a signal. A rank of MPI gets it from its own node, like a task.
// MPI's launchers get none: each would pass it on, drop it, or end the ranks, by rules of its own.

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "env/task_process.h"
#include "slurm/node.h"

enum kind {
    PLAIN,
    LAUNCHER, // mpiexec, or one of its daemons
    HELPER,   // by which a launcher starts a daemon
    RANK,     // any other child of a launcher
    TIMER,    // a `timeout` around a launcher or its srun, to which it would hand a signal
};

struct tree {
    struct task_process_member *items; // each after its parent
    enum kind *kinds;
    size_t count;
};

// Returns the name of the process's executable, within `path`. It is empty if that is unknown.
static const char *read_name(pid_t pid, char path[PATH_MAX])
{
    char link[64];
    snprintf(link, sizeof(link), "/proc/%d/exe", (int)pid);
    ssize_t size = readlink(link, path, PATH_MAX - 1);
    path[size > 0 ? size : 0] = '\0';
    char *name = basename(path);
    name[strcspn(name, " ")] = '\0'; // " (deleted)" follows after an upgrade
    return name;
}

static bool is_one_of(const char *name, const char *const *names)
{
    while (*names != NULL && strcmp(*names, name) != 0)
        names++;
    return *names != NULL;
}

static bool is_launcher(pid_t pid)
{
    char path[PATH_MAX];
    const char *name = read_name(pid, path);
    return slurm_is_mpi_daemon(name) ||
           is_one_of(name, (const char *[]){"mpiexec.hydra", "orterun", "prterun", "prte", NULL});
}

static bool is_helper(pid_t pid)
{
    char path[PATH_MAX];
    return is_one_of(read_name(pid, path),
                     (const char *[]){"mesos-slurm", "mesos-mpirun", "ssh", NULL});
}

// Returns the place of the parent, or `index` for a child of the node.
static size_t find_parent(const struct tree *tree, size_t index)
{
    size_t at = 0;
    while (at < index && tree->items[at].pid != tree->items[index].parent)
        at++;
    return at;
}

static struct tree read_tree(void)
{
    struct tree tree = {0};
    tree.count = task_process_list(&tree.items);
    tree.kinds = mem_calloc(tree.count + 1, sizeof(*tree.kinds));
    for (size_t i = 0; i < tree.count; i++) {
        size_t parent = find_parent(&tree, i);
        if (is_launcher(tree.items[i].pid))
            tree.kinds[i] = LAUNCHER;
        else if (tree.kinds[parent] == LAUNCHER)
            tree.kinds[i] = is_helper(tree.items[i].pid) ? HELPER : RANK;
        if (tree.kinds[i] != LAUNCHER)
            continue;
        if (is_helper(tree.items[parent].pid)) // the srun of an MPI program
            parent = find_parent(&tree, parent);
        if (tree.kinds[parent] == PLAIN && tree.items[parent].is_timeout)
            tree.kinds[parent] = TIMER;
    }
    return tree;
}

static void free_tree(struct tree *tree)
{
    mem_free(tree->items);
    mem_free(tree->kinds);
}

static bool has_kind(enum kind kind)
{
    struct tree tree = read_tree();
    bool has_one = false;
    for (size_t i = 0; i < tree.count; i++)
        has_one = has_one || tree.kinds[i] == kind;
    free_tree(&tree);
    return has_one;
}

bool node_has_ranks(void)
{
    return has_kind(RANK);
}

bool node_has_launchers(void)
{
    return has_kind(LAUNCHER);
}

static bool has_group(const struct buf *groups, pid_t group)
{
    const pid_t *items = (const pid_t *)(const void *)groups->data;
    for (size_t i = 0; i < groups->size / sizeof(*items); i++)
        if (items[i] == group)
            return true;
    return false;
}

static bool descends_from(const struct tree *tree, size_t index, const struct buf *groups)
{
    for (size_t parent; (parent = find_parent(tree, index)) != index; index = parent)
        if (has_group(groups, tree->items[parent].group))
            return true;
    return false;
}

static bool serves_mpi(enum kind kind)
{
    return kind == LAUNCHER || kind == HELPER || kind == TIMER;
}

static void signal_group(const struct tree *tree, pid_t group, int signal)
{
    bool is_mixed = false;
    for (size_t i = 0; i < tree->count; i++)
        is_mixed = is_mixed || (tree->items[i].group == group && serves_mpi(tree->kinds[i]));
    // A child that has not yet made its session is alone, and has its signals blocked.
    if (!is_mixed && kill(-group, signal) < 0)
        kill(group, signal);
    for (size_t i = 0; i < tree->count && is_mixed; i++)
        if (tree->items[i].group == group && !serves_mpi(tree->kinds[i]))
            kill(tree->items[i].pid, signal);
}

void node_signal_groups(struct buf *groups, bool with_all_ranks, int signal)
{
    struct tree tree = read_tree();
    for (size_t i = 0; i < tree.count; i++) {
        pid_t group = tree.items[i].group;
        if (tree.kinds[i] != RANK || has_group(groups, group))
            continue;
        if (with_all_ranks || descends_from(&tree, i, groups))
            buf_append(groups, &group, sizeof(group));
    }
    const pid_t *items = (const pid_t *)(const void *)groups->data;
    for (size_t i = 0; i < groups->size / sizeof(*items); i++)
        signal_group(&tree, items[i], signal);
    free_tree(&tree);
}

void node_terminate_groups(struct buf *groups)
{
    node_signal_groups(groups, false, SIGTERM);
    struct tree tree = read_tree();
    for (size_t i = 0; i < tree.count; i++)
        if (has_group(groups, tree.items[i].group))
            kill(tree.items[i].pid, SIGCONT);
    free_tree(&tree);
}

static bool is_timer(const struct tree *tree, pid_t pid)
{
    for (size_t i = 0; i < tree->count; i++)
        if (tree->items[i].pid == pid)
            return tree->kinds[i] == TIMER;
    return false;
}

struct ending {
    struct tree tree;
    const struct buf *warned;
};

static bool is_spared(const void *context, const struct task_process_member *one)
{
    const struct ending *ending = context;
    return has_group(ending->warned, one->group) || is_launcher(one->pid) ||
           is_timer(&ending->tree, one->pid);
}

void node_terminate_all(const struct buf *warned)
{
    struct ending ending = {read_tree(), warned};
    task_process_terminate_except(is_spared, &ending);
    for (size_t i = 0; i < ending.tree.count; i++)
        if (is_spared(&ending, &ending.tree.items[i]))
            kill(ending.tree.items[i].pid, SIGCONT);
    free_tree(&ending.tree);
}
