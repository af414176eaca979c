// SPDX-License-Identifier: Apache-2.0

#include "account.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/text.h"
#include "clerk.h"
#include "env/become.h"
#include "env/env.h"
#include "env/machine.h"
#include "membership/locking.h"
#include "parent.h"
#include "replica/replica.h"
#include "settings/own.h"

#define USER_VARIABLE "MESETA_USER"
#define WAY_OUT "To run as root, remove /etc/mesos/user or " USER_VARIABLE

static struct clerk_rules rules; // kept until the end

// ---- the files that root has named ----

static void add_place(enum clerk_kind kind, const char *path)
{
    if (path == NULL || path[0] == '\0')
        return;
    rules.places = mem_realloc(rules.places, (rules.place_count + 1) * sizeof(rules.places[0]));
    rules.places[rules.place_count++] = (struct clerk_place){kind, mem_strdup(path)};
}

static void add_file(enum clerk_kind kind, const char *folder, const char *name)
{
    AUTO_FREE char *path = folder != NULL ? mem_printf("%s/%s", folder, name) : NULL;
    add_place(kind, path);
}

// Allows the files that text flags name. A value that is not a path names no file, and is harmless.
static void add_flags(const struct flag_table *table, const struct daemon_flags *flags)
{
    for (size_t i = 0; i < table->count; i++) {
        // Skip the cluster's settings: the daemon's user can write them, so they are not root's.
        if (table->rows[i].type != FLAG_TEXT || settings_own_uses(table->rows[i].name))
            continue;
        const char *value = *(char *const *)((const char *)flags + table->rows[i].offset);
        if (value == NULL || value == flags->ip_discovery_command) // root has run that
            continue;
        add_place(CLERK_INPUT,
                  value + (text_starts_with(value, "file://") ? strlen("file://") : 0));
    }
}

static void add_places(const struct account_needs *needs, const struct daemon_flags *flags)
{
    add_place(CLERK_WORK_DIR, needs->work_dir);
    add_place(CLERK_LOG_DIR, flags->log_dir);
    add_place(CLERK_AUDIT_LOG, flags->audit_log);
    // The agent's key is not for this daemon.
    add_file(CLERK_INPUT, flags->membership, MEMBERSHIP_ROSTER);
    add_file(CLERK_INPUT, locking_folder(), MEMBERSHIP_ROSTER);
    add_file(CLERK_INPUT, flags->membership, TLS_KIND_MASTER "/" MEMBERSHIP_KEY);
    add_file(CLERK_INPUT, flags->membership, TLS_KIND_MASTER "/" MEMBERSHIP_CERTIFICATE);
    if (needs->takes_founding)
        add_file(CLERK_FOUNDING, flags->membership, MEMBERSHIP_FOUNDING);
    for (const char *const *name = needs->input_names; *name != NULL; name++)
        add_file(CLERK_INPUT, needs->input_dir, *name);
    for (size_t i = 0; i < needs->table_count; i++)
        add_flags(&needs->tables[i], flags);
}

// ---- giving up root ----

static int become(gid_t gid, bool has_low_port)
{
    const struct become_user user = {rules.uid, gid, rules.groups, (size_t)rules.group_count,
                                     has_low_port};
    int r = become_user(&user);
    if (r == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL + 0UL) < 0) // a change of user clears it
        return -errno;
    return r;
}

static int leave_root(const struct account_needs *needs, const char *name, gid_t gid,
                      struct error *err)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return error_errno(err, -errno, "Cannot make a socket");
    pid_t parent = getpid(), child = parent_fork();
    if (child < 0)
        return error_errno(err, -errno, "Cannot start a process");
    close(ends[child == 0 ? 1 : 0]);
    if (child > 0) {
        int r = clerk_start(&rules, ends[1]);
        if (r < 0)
            return error_errno(err, r, "Cannot start a thread");
        parent_stay(child, needs->argv);
        return REPLICA_RESTART;
    }
    int r = become(gid, needs->has_low_port);
    if (r < 0)
        return error_set(err, r, "Cannot become the user '%s': %s. " WAY_OUT, name, strerror(-r));
    if (getppid() != parent)
        _exit(EXIT_FAILURE);
    machine_note_left_root();
    calls_use_clerk(&rules, ends[0]);
    return 0;
}

int account_enter(const struct account_needs *needs, struct daemon_flags *flags, struct error *err)
{
    const char *name = getenv(USER_VARIABLE);
    if (name == NULL || name[0] == '\0')
        return 0;
    const struct passwd *user = getpwnam(name);
    if (user == NULL)
        return error_set(err, -ENOENT,
                         "There is no user '%s' to run as. Make it: useradd --system %s. " WAY_OUT,
                         name, name);
    gid_t gid = user->pw_gid;
    if (user->pw_uid == geteuid())
        return 0;
    if (geteuid() != 0)
        return error_set(err, -EPERM,
                         "Only root can become the user '%s'. Start the daemon as root, or "
                         "without " USER_VARIABLE,
                         name);
    rules = (struct clerk_rules){.program = needs->program,
                                 .state_names = needs->state_names,
                                 .uid = user->pw_uid,
                                 .groups = mem_calloc(NGROUPS_MAX, sizeof(gid_t)),
                                 .group_count = NGROUPS_MAX};
    if (getgrouplist(name, gid, rules.groups, &rules.group_count) < 0)
        return error_set(err, -E2BIG, "The user '%s' is in too many groups. " WAY_OUT, name);
    add_places(needs, flags);
    if (settings_own_folder() != NULL)
        settings_folder_give(settings_own_folder(), rules.uid, gid);
    int r = env_discover_ip(flags->ip_discovery_command, &flags->ip, err);
    return r < 0 ? r : leave_root(needs, name, gid, err);
}
