// SPDX-License-Identifier: Apache-2.0
//
// Users and groups in static programs. The linker's --wrap sends the C library's lookups here.
//
// A static program cannot load the machine's modules for LDAP, SSSD or Winbind. So it reads
// /etc/passwd and /etc/group itself, and asks the machine's getent for what they lack. Each call of
// getent may block for a minute, and any thread may make a lookup.

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <nss.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/clock.h"

enum {
    ID_TEXT_SIZE = 16,
    GETENT_MS = 60 * 1000,
    ENTRY_SIZE_MAX = 1024 * 1024, // a group's entry lists all its members
};

// Turns the NSS modules off. They belong to another version of the C library, and would crash.
__attribute__((constructor)) static void load_no_modules(void)
{
    static const char *const databases[] = {"passwd", "group", "initgroups"};
    for (size_t i = 0; i < ARRAY_COUNT(databases); i++)
        __nss_configure_lookup(databases[i], "files");
}

// ---- getent ----

struct getent {
    struct buf text;
    FILE *output; // reads `text`; NULL if getent has failed, or has printed nothing
};

// Returns 0 or an errno code.
static int read_in_time(int fd, struct buf *text)
{
    int64_t deadline = env_read_ms() + GETENT_MS;
    for (int64_t left; (left = deadline - env_read_ms()) > 0;) {
        char piece[4096];
        int ready = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)left);
        if (ready == 0)
            break;
        ssize_t size = ready > 0 ? read(fd, piece, sizeof(piece)) : -1;
        if (size == 0)
            return 0;
        if (size > 0)
            buf_append(text, piece, (size_t)size);
        else if (errno != EINTR)
            return errno;
    }
    return ETIMEDOUT;
}

// Returns 0 or an errno code. A machine without getent has no other accounts: `output` is NULL.
static int getent_run(const char *database, const char *key, struct getent *ret_getent)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return errno;
    AUTO_CLOSE int from = ends[0];
    AUTO_CLOSE int to = ends[1];
    const char *const argv[] = {"getent", "--", database, key, NULL};
    char *const environment[] = {NULL};
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, to, STDOUT_FILENO);
    pid_t pid;
    int code =
        posix_spawn(&pid, "/usr/bin/getent", &actions, NULL, (char *const *)argv, environment);
    posix_spawn_file_actions_destroy(&actions);
    if (code != 0)
        return code == ENOENT ? 0 : code;
    close(TAKE_FD(to));
    code = read_in_time(from, &ret_getent->text);
    if (code != 0)
        kill(pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) {
    }
    if (code != 0 || ret_getent->text.size == 0)
        return code;
    ret_getent->output = fmemopen(ret_getent->text.data, ret_getent->text.size, "r");
    return ret_getent->output != NULL ? 0 : errno;
}

static void getent_end(struct getent *getent)
{
    if (getent->output != NULL)
        fclose(getent->output);
    buf_free(&getent->text);
}

#define AUTO_GETENT __attribute__((cleanup(getent_end)))

// Whether getent would take the name for an id.
static bool is_number(const char *name)
{
    char *end;
    (void)strtoul(name, &end, 10);
    return *end == '\0';
}

static int ask_for_user(const char *key, struct passwd *entry, char *text, size_t size,
                        struct passwd **ret_found)
{
    struct getent getent AUTO_GETENT = {0};
    int code = getent_run("passwd", key, &getent);
    if (getent.output != NULL)
        code = fgetpwent_r(getent.output, entry, text, size, ret_found);
    return code == ENOENT ? 0 : code;
}

static int ask_for_group(const char *key, struct group *entry, char *text, size_t size,
                         struct group **ret_found)
{
    struct getent getent AUTO_GETENT = {0};
    int code = getent_run("group", key, &getent);
    if (getent.output != NULL)
        code = fgetgrent_r(getent.output, entry, text, size, ret_found);
    return code == ENOENT ? 0 : code;
}

// ---- one user or group ----

// NOLINTBEGIN(bugprone-reserved-identifier, bugprone-macro-parentheses)

// Defines the replacement of `function`_r, and that of `function` on top of it. `key_text` is what
// getent is asked for, or NULL.
#define REPLACE_LOOKUP(function, key_type, entry_type, ask, key_text)                              \
    int __real_##function##_r(key_type, entry_type *, char *, size_t, entry_type **);              \
    int __wrap_##function##_r(key_type, entry_type *, char *, size_t, entry_type **);              \
    entry_type *__wrap_##function(key_type);                                                       \
                                                                                                   \
    int __wrap_##function##_r(key_type key, entry_type *entry, char *text, size_t size,            \
                              entry_type **ret_found)                                              \
    {                                                                                              \
        int code = __real_##function##_r(key, entry, text, size, ret_found);                       \
        if (*ret_found != NULL || code == ERANGE)                                                  \
            return code;                                                                           \
        AUTO_FREE char *asked = key_text;                                                          \
        return asked != NULL ? ask(asked, entry, text, size, ret_found) : code;                    \
    }                                                                                              \
                                                                                                   \
    entry_type *__wrap_##function(key_type key)                                                    \
    {                                                                                              \
        static char text[ENTRY_SIZE_MAX];                                                          \
        static entry_type entry;                                                                   \
        entry_type *found = NULL;                                                                  \
        errno = __wrap_##function##_r(key, &entry, text, sizeof(text), &found);                    \
        return found;                                                                              \
    }

#define BY_NAME (is_number(key) ? NULL : mem_strdup(key))
#define BY_ID mem_printf("%u", (unsigned)key)

REPLACE_LOOKUP(getpwnam, const char *, struct passwd, ask_for_user, BY_NAME)
REPLACE_LOOKUP(getpwuid, uid_t, struct passwd, ask_for_user, BY_ID)
REPLACE_LOOKUP(getgrnam, const char *, struct group, ask_for_group, BY_NAME)
REPLACE_LOOKUP(getgrgid, gid_t, struct group, ask_for_group, BY_ID)

// ---- a user's groups ----

int __real_getgrouplist(const char *user, gid_t own, gid_t *groups, int *count);
int __wrap_getgrouplist(const char *user, gid_t own, gid_t *groups, int *count);

// Whether /etc/group has all groups of the users in /etc/passwd. That saves each task a process.
static bool has_only_local_groups(void)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    if (file_read("/etc/nsswitch.conf", ENTRY_SIZE_MAX, &text, &size, NULL) < 0)
        return true;
    for (char *lines = text, *line; (line = strsep(&lines, "\n")) != NULL;) {
        char *words = strsep(&line, "#");
        const char *database = text_trim(strsep(&words, ":"));
        if (!text_is_equal(database, "group") && !text_is_equal(database, "initgroups"))
            continue;
        for (const char *word; (word = strsep(&words, " \t")) != NULL;)
            if (word[0] != '\0' && word[0] != '[' && !text_is_equal(word, "files") &&
                !text_is_equal(word, "systemd"))
                return false;
    }
    return true;
}

static bool is_local_user(const char *user)
{
    char text[16 * 1024];
    struct passwd entry, *found = NULL;
    return __real_getpwnam_r(user, &entry, text, sizeof(text), &found) == 0 && found != NULL;
}

// Appends a group if there is room, and counts it in any case.
static void add_group(gid_t group, gid_t *groups, int room, int *count)
{
    if (*count < room)
        groups[*count] = group;
    (*count)++;
}

int __wrap_getgrouplist(const char *user, gid_t own, gid_t *groups, int *count)
{
    struct getent getent AUTO_GETENT = {0};
    if (!has_only_local_groups() || !is_local_user(user))
        (void)getent_run("initgroups", user, &getent);
    // Its line has the user's name, and then the ids of her groups.
    char name[256];
    size_t length = strlen(user);
    if (getent.output == NULL || length > sizeof(name) ||
        fread(name, 1, length, getent.output) != length)
        return __real_getgrouplist(user, own, groups, count);
    int room = *count;
    *count = 0;
    add_group(own, groups, room, count);
    uint64_t id;
    for (char word[ID_TEXT_SIZE]; fscanf(getent.output, "%15s", word) == 1;)
        if (text_parse_u64(word, &id, NULL) == 0 && id != own)
            add_group((gid_t)id, groups, room, count);
    return *count <= room ? *count : -1;
}

// NOLINTEND(bugprone-reserved-identifier, bugprone-macro-parentheses)
