// SPDX-License-Identifier: Apache-2.0

#include "container/delegation.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/cgroup_mounts.h"
#include "env/program.h"

#define SYSTEMD_TIMEOUT_NS (30 * NS_PER_S)
#define CALL_MANAGER                                                                               \
    "busctl", "--user", "call", "org.freedesktop.systemd1", "/org/freedesktop/systemd1",           \
        "org.freedesktop.systemd1.Manager"

// The scope of the last agent may just be ending. Then it can be neither made nor joined.
enum { SCOPE_TRIES_MAX = 5, SCOPE_PAUSE_MS = 100 };
enum { LIMIT_SIZE_MAX = 64 };

// Returns this process's cgroup, or the cgroup that an agent has moved it out of. NULL: none.
static char *find_own_cgroup(void)
{
    char *path = cgroup_of_process(getpid(), "::");
    if (path != NULL && (text_ends_with(path, "/" CGROUP_AGENT_LEAF) || strcmp(path, "/") == 0))
        *strrchr(path, '/') = '\0';
    return path;
}

// Runs a client of the user's systemd. `ret_output` may be NULL.
static int ask_systemd(const char *const *arguments, char **ret_output, struct error *err)
{
    const char *folder = getenv("XDG_RUNTIME_DIR");
    if (folder == NULL)
        return error_set(err, -ENOENT, "XDG_RUNTIME_DIR is not set");
    AUTO_FREE char *file = mem_printf(
        "%s/bin/%s", access("/usr/bin/systemctl", X_OK) == 0 ? "/usr" : "", arguments[0]);
    AUTO_FREE char *variable = mem_printf("XDG_RUNTIME_DIR=%s", folder);
    const struct program_order order = {
        .file = file,
        .arguments = arguments,
        .environment = (char *[]){variable, NULL},
        .timeout_ns = SYSTEMD_TIMEOUT_NS,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int code = program_run(&order, &result, err);
    if (code < 0)
        return code;
    if (result.end == PROGRAM_TIMED_OUT)
        return error_set(err, -ETIMEDOUT, "it does not answer");
    if (result.end != PROGRAM_SUCCEEDED)
        return error_set(err, -EIO, "%s: %.*s", arguments[0], (int)strcspn(result.errors, "\n"),
                         result.errors);
    if (ret_output != NULL)
        *ret_output = mem_strdup(result.output);
    return 0;
}

// ---- the cgroup that the agent is in ----

// Returns the unit of the user's systemd that contains the cgroup. NULL: that systemd does not
// manage it.
static char *find_user_unit(const char *path)
{
    const char *manager = strstr(path, "/user@");
    if (manager == NULL)
        return NULL;
    AUTO_FREE char *copy = mem_strdup(strchrnul(manager + 1, '/'));
    for (char *rest = copy, *name; (name = strsep(&rest, "/")) != NULL;)
        if (name[0] != '\0' && !text_ends_with(name, ".slice"))
            return mem_strdup(name);
    return NULL;
}

static bool is_delegated(const char *tree, const char *path)
{
    AUTO_FREE char *file = mem_printf("%s%s/cgroup.subtree_control", tree, path);
    if (access(file, W_OK) < 0)
        return false;
    AUTO_FREE char *unit = find_user_unit(path);
    if (unit == NULL)
        return true;
    // The user owns the cgroups of all her units, such as her terminal's. So only systemd knows.
    const char *const show[] = {"systemctl", "--user", "show", "--property=Delegate",
                                "--",        unit,     NULL};
    AUTO_FREE char *answer = NULL;
    return ask_systemd(show, &answer, NULL) == 0 && text_is_equal(answer, "Delegate=yes\n");
}

static bool has_limit(const char *tree, const char *path, const char *name)
{
    AUTO_FREE char *file = mem_printf("%s%s/%s", tree, path, name), *text = NULL;
    return file_read(file, LIMIT_SIZE_MAX, &text, NULL, NULL) == 0 &&
           !text_starts_with(text, "max");
}

// Whether the scope would lie in this cgroup too.
static bool is_above_scope(const char *path)
{
    const char *name = strrchr(path, '/');
    return name == NULL || text_starts_with(name, "/user.slice") ||
           text_starts_with(name, "/user-") || text_starts_with(name, "/user@") ||
           strcmp(name, "/app.slice") == 0;
}

// Refuses to leave a cgroup with limits, as of a unit or a batch job. They are meant for tasks too.
static int check_no_limit_is_left(const char *tree, const char *own, struct error *err)
{
    AUTO_FREE char *path = mem_strdup(own);
    for (; !is_above_scope(path); *strrchr(path, '/') = '\0') {
        if (has_limit(tree, path, "memory.max") || has_limit(tree, path, "cpu.max")) {
            return error_set(err, -EPERM,
                             "It has no root, and stays under the limits of the cgroup %s, which "
                             "is not delegated to it. Start it in a unit with Delegate=yes",
                             path);
        }
    }
    return 0;
}

// ---- a scope ----

static int make_scope(const char *name, const char *pid, struct error *err)
{
    // clang-format off
    const char *const make[] = {
        CALL_MANAGER, "StartTransientUnit", "ssa(sv)a(sa(sv))", name, "fail", "5",
        "Description", "s", "A Mesos agent and its tasks",
        "Delegate", "b", "true",
        "TasksMax", "t", "18446744073709551615",
        "CollectMode", "s", "inactive-or-failed",
        "PIDs", "au", "1", pid,
        "0", NULL};
    // clang-format on
    const char *const wait[] = {"systemctl", "--user", "start", name, NULL};
    int code = ask_systemd(make, NULL, err);
    return code < 0 ? code : ask_systemd(wait, NULL, err);
}

// Joins the agent's leaf, or else the scope itself, which takes no process while it delegates.
static bool join_scope(const char *name, const char *pid, struct error *err)
{
    static const char *const places[] = {"/" CGROUP_AGENT_LEAF, "/"};
    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        const char *const join[] = {
            CALL_MANAGER, "AttachProcessesToUnit", "ssau", name, places[i], "1", pid, NULL};
        if (ask_systemd(join, NULL, err) == 0)
            return true;
    }
    return false;
}

static bool has_scope(const char *name)
{
    const char *const show[] = {"systemctl", "--user", "show", "--property=LoadState", name, NULL};
    AUTO_FREE char *answer = NULL;
    return ask_systemd(show, &answer, NULL) == 0 && text_is_equal(answer, "LoadState=loaded\n");
}

static uint64_t hash_text(const char *text)
{
    uint64_t hash = UINT64_C(14695981039346656037); // FNV-1a: the same in every process
    for (; *text != '\0'; text++)
        hash = (hash ^ (unsigned char)*text) * UINT64_C(1099511628211);
    return hash;
}

static int enter_scope(const char *work_dir, char **ret_path, struct error *err)
{
    AUTO_FREE char *name =
        mem_printf("mesos-agent-%016llx.scope", (unsigned long long)hash_text(work_dir));
    AUTO_FREE char *pid = mem_printf("%d", (int)getpid());
    int code = make_scope(name, pid, err);
    for (int i = 0; i < SCOPE_TRIES_MAX && code == -EIO; i++) {
        bool is_there = has_scope(name);
        if (is_there && join_scope(name, pid, err)) {
            code = 0;
        } else if (is_there || i == 0) {
            usleep(SCOPE_PAUSE_MS * 1000);
            code = make_scope(name, pid, is_there ? NULL : err); // it would only say that it exists
        } else {
            break;
        }
    }
    if (code < 0)
        return code;
    AUTO_FREE char *path = find_own_cgroup();
    if (path == NULL || !text_ends_with(path, name))
        return error_set(err, -EIO, "it has not moved the agent to %s", name);
    log_info("This agent has moved to %s of the user's systemd. That ends with the user's last "
             "session, unless 'loginctl enable-linger' was run",
             name);
    *ret_path = TAKE_PTR(path);
    return 0;
}

static int find_in_tree(const struct containerizer_options *options, const char *tree,
                        char **ret_path, struct error *err)
{
    AUTO_FREE char *own = find_own_cgroup();
    if (own != NULL && is_delegated(tree, own)) {
        *ret_path = TAKE_PTR(own);
        return 0;
    }
    if (access(options->systemd_runtime_directory, F_OK) < 0) {
        return error_set(err, -EPERM,
                         "It has no root, and no cgroup is delegated to it. Start it as root, or "
                         "in a cgroup that belongs to its user");
    }
    int code = own != NULL ? check_no_limit_is_left(tree, own, err) : 0;
    if (code < 0)
        return code;
    struct error why = {.text = "--no-systemd_enable_support forbids asking it"};
    if (options->systemd_enable_support && enter_scope(options->work_dir, ret_path, &why) == 0)
        return 0;
    return error_set(err, -EPERM,
                     "It has no root, and no delegated cgroup from the user's systemd (%s). Start "
                     "it in a login session, with the package dbus-user-session installed; or in "
                     "a unit with Delegate=yes",
                     why.text);
}

int delegation_find(const struct containerizer_options *options, char **ret_path, struct error *err)
{
    struct cgroup_mounts mounts = {0};
    int code = cgroup_mounts_find(&mounts, options->cgroups_hierarchy, err);
    bool has_v2 =
        mounts.v2_has[CGROUP_CPU] || mounts.v2_has[CGROUP_MEMORY] || mounts.v2_has[CGROUP_PIDS];
    if (code == 0 && !has_v2) {
        code = error_set(err, -EPERM,
                         "Without root it needs cgroups of version 2, which this machine does not "
                         "use. Start it as root, or boot with systemd.unified_cgroup_hierarchy=1");
    }
    if (code == 0)
        code = find_in_tree(options, mounts.v2, ret_path, err);
    cgroup_mounts_free(&mounts);
    return code;
}
