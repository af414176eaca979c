// SPDX-License-Identifier: Apache-2.0

#include "account.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/text.h"
#include "clerk.h"
#include "env/env.h"
#include "net/membership.h"

#define USER_VARIABLE "MESETA_USER"
// These two are for a daemon that executes itself anew.
#define CLERK_VARIABLE "MESETA_CLERK_FD"
#define IP_VARIABLE "MESETA_DISCOVERED_IP"
#define CLERK_NAME "mesos-files"
#define WAY_OUT "To run as root, remove /etc/mesos/user or " USER_VARIABLE

static struct {
    int argc;
    char **argv;
    char **inputs; // kept until the end
    size_t input_count;
    bool has_clerk;
} self;

// ---- the files that root has named ----

static void add_input(const char *path)
{
    self.inputs = mem_realloc(self.inputs, (self.input_count + 1) * sizeof(self.inputs[0]));
    self.inputs[self.input_count++] = mem_strdup(path);
}

// Any value may be a path. One that is not names no file, and so allows nothing.
static void add_value(const char *word)
{
    const char *equals = strchr(word, '=');
    const char *value = equals != NULL ? equals + 1 : word;
    add_input(text_starts_with(value, "file://") ? value + strlen("file://") : value);
}

// The folder is root's unless somebody has given it away. The agent's key is not for this daemon.
static void add_membership(const char *folder)
{
    static const char *const names[] = {MEMBERSHIP_ROSTER, TLS_KIND_MASTER "/" MEMBERSHIP_KEY,
                                        TLS_KIND_MASTER "/" MEMBERSHIP_CERTIFICATE};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", folder, names[i]);
        add_input(path);
    }
}

static bool sets_flag(const char *variable, const char *name)
{
    return name != NULL && strncasecmp(variable, name, strlen(name)) == 0 &&
           variable[strlen(name)] == '=';
}

// The agent's variables may be in the environment too, and its files are not for this daemon.
static bool is_setting(const char *variable, const char *prefix, const struct flag_table *tables,
                       size_t table_count)
{
    static const char *const starts[] = {"MESOSPHERE_", "LIBPROCESS_SSL_", "SSL_"};
    for (size_t i = 0; i < ARRAY_COUNT(starts); i++)
        if (text_starts_with(variable, starts[i]))
            return true;
    if (!text_starts_with(variable, prefix))
        return false;
    variable += strlen(prefix);
    for (size_t i = 0; i < table_count; i++)
        for (size_t j = 0; j < tables[i].count; j++)
            if (sets_flag(variable, tables[i].rows[j].name) ||
                sets_flag(variable, tables[i].rows[j].alias))
                return true;
    return false;
}

static void use_clerk(int socket)
{
    // Other processes of the user must not get at the clerk, or at the secrets in this memory.
    (void)prctl(PR_SET_DUMPABLE, 0);
    calls_use_clerk(socket);
    self.has_clerk = true;
}

void account_begin(int argc, char *argv[], const char *prefix, const struct flag_table *tables,
                   size_t table_count)
{
    const char *number = getenv(CLERK_VARIABLE);
    self.argc = argc;
    self.argv = argv;
    if (number != NULL && geteuid() != 0)
        use_clerk(atoi(number));
    if (self.has_clerk || getenv(USER_VARIABLE) == NULL)
        return;
    for (int i = 1; i < argc; i++)
        add_value(argv[i]);
    for (char **variable = environ; *variable != NULL; variable++)
        if (is_setting(*variable, prefix, tables, table_count))
            add_value(*variable);
}

// ---- giving up root ----

// Tools that look for the daemon by its name must not find the clerk.
static void rename_process(void)
{
    size_t room = strlen(self.argv[0]) + 1;
    for (int i = 0; i < self.argc; i++)
        memset(self.argv[i], 0, strlen(self.argv[i]));
    snprintf(self.argv[0], room, "%s", CLERK_NAME);
    (void)prctl(PR_SET_NAME, CLERK_NAME);
}

static int start_clerk(const struct clerk_rules *rules, int *ret_socket, struct error *err)
{
    int ends[2];
    fd_fill_standard(O_RDWR);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) < 0)
        return error_errno(err, -errno, "Cannot make a socket");
    pid_t child = fork();
    if (child < 0)
        return error_errno(err, -errno, "Cannot start a process");
    close(ends[child == 0 ? 0 : 1]);
    if (child == 0) {
        rename_process();
        clerk_serve(rules, ends[1]);
    }
    *ret_socket = ends[0];
    return 0;
}

// Returns -1 with errno. An ambient capability outlasts an exec.
static int become(const struct clerk_rules *rules, gid_t gid)
{
    uint32_t kept = rules->needs.has_low_port ? 1u << CAP_NET_BIND_SERVICE : 0;
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[2] = {{kept, kept, kept}};
    if (setgroups((size_t)rules->group_count, rules->groups) < 0 || setresgid(gid, gid, gid) < 0)
        return -1;
    if (prctl(PR_SET_KEEPCAPS, 1) < 0 || setresuid(rules->uid, rules->uid, rules->uid) < 0)
        return -1;
    if (syscall(SYS_capset, &header, sets) < 0)
        return -1;
    if (kept != 0 && prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_NET_BIND_SERVICE, 0, 0) < 0)
        return -1;
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
}

static int leave_root(const struct account_needs *needs, const struct daemon_flags *flags,
                      const char *name, uid_t uid, gid_t gid, struct error *err)
{
    for (size_t i = 0; needs->input_dir != NULL && needs->input_names[i] != NULL; i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", needs->input_dir, needs->input_names[i]);
        add_input(path);
    }
    if (flags->membership != NULL)
        add_membership(flags->membership);
    AUTO_FREE char *founding = NULL;
    if (flags->membership != NULL && needs->takes_founding) {
        founding = mem_printf("%s/" MEMBERSHIP_FOUNDING, flags->membership);
        add_input(founding);
    }
    AUTO_FREE gid_t *groups = mem_calloc(NGROUPS_MAX, sizeof(gid_t));
    struct clerk_rules rules = {.needs = *needs,
                                .log_dir = flags->log_dir,
                                .audit_log = flags->audit_log,
                                .founding = founding,
                                .inputs = self.inputs,
                                .input_count = self.input_count,
                                .uid = uid,
                                .groups = groups,
                                .group_count = NGROUPS_MAX};
    if (needs->work_dir != NULL && needs->work_dir[0] == '\0')
        rules.needs.work_dir = NULL;
    if (getgrouplist(name, gid, groups, &rules.group_count) < 0)
        return error_set(err, -E2BIG, "The user '%s' is in too many groups. " WAY_OUT, name);
    int socket = -1;
    int r = start_clerk(&rules, &socket, err);
    if (r < 0)
        return r;
    if (become(&rules, gid) < 0)
        return error_set(err, -errno, "Cannot become the user '%s': %s. " WAY_OUT, name,
                         strerror(errno));
    char number[16];
    snprintf(number, sizeof(number), "%d", socket);
    setenv(CLERK_VARIABLE, number, 1);
    use_clerk(socket);
    return 0;
}

int account_enter(const struct account_needs *needs, struct daemon_flags *flags, struct error *err)
{
    const char *name = getenv(USER_VARIABLE), *ip = getenv(IP_VARIABLE);
    if (self.has_clerk && ip != NULL) {
        mem_free(flags->ip);
        flags->ip = mem_strdup(ip);
    }
    if (self.has_clerk)
        return 1;
    if (name == NULL || name[0] == '\0')
        return 0;
    const struct passwd *user = getpwnam(name);
    if (user == NULL)
        return error_set(err, -ENOENT,
                         "There is no user '%s' to run as. Make it: useradd --system %s. " WAY_OUT,
                         name, name);
    uid_t uid = user->pw_uid;
    gid_t gid = user->pw_gid;
    if (uid == geteuid())
        return 0;
    if (geteuid() != 0)
        return error_set(err, -EPERM,
                         "Only root can become the user '%s'. Start the daemon as root, or "
                         "without " USER_VARIABLE,
                         name);
    int r = env_discover_ip(flags->ip_discovery_command, &flags->ip, err);
    if (r == 0 && flags->ip_discovery_command != NULL)
        setenv(IP_VARIABLE, flags->ip, 1);
    if (r == 0)
        r = leave_root(needs, flags, name, uid, gid, err);
    return r < 0 ? r : 1;
}
