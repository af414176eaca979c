// SPDX-License-Identifier: Apache-2.0
//
// Decides what the clerk does for its daemon. A request may come from an intruder in the daemon.

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "clerk.h"

// ---- whose path it is ----

static bool may_user_change(const struct clerk_rules *rules, const struct stat *folder)
{
    if (folder->st_uid == rules->uid)
        return true;
    if (!S_ISDIR(folder->st_mode) || (folder->st_mode & S_ISVTX) != 0)
        return false;
    for (int i = 0; i < rules->group_count; i++)
        if (folder->st_gid == rules->groups[i] && (folder->st_mode & S_IWGRP) != 0)
            return true;
    return (folder->st_mode & S_IWOTH) != 0;
}

static bool has_part_of_user(const struct clerk_rules *rules, const char *path)
{
    AUTO_FREE char *part = mem_strdup(path);
    for (char *slash = part + strlen(part); slash != NULL; slash = strrchr(part, '/')) {
        struct stat status;
        *slash = '\0';
        if (lstat(part, &status) == 0 && may_user_change(rules, &status))
            return true;
    }
    return false;
}

static char *folder_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == NULL ? mem_strdup(".") : mem_strndup(path, (size_t)(slash - path) + 1);
}

// The user could put a link into such a path, and so lead root to any file.
static bool may_user_redirect(const struct clerk_rules *rules, const char *path)
{
    AUTO_FREE char *folder = folder_of(path);
    char real[PATH_MAX];
    if (has_part_of_user(rules, path))
        return true;
    if (realpath(folder, real) != NULL && has_part_of_user(rules, real))
        return true;
    return realpath(path, real) != NULL && has_part_of_user(rules, real);
}

// ---- which file it is ----

static size_t size_without_slashes(const char *path)
{
    size_t size = strlen(path);
    while (size > 0 && path[size - 1] == '/')
        size--;
    return size;
}

static bool is_same(const char *path, const char *folder)
{
    size_t size = size_without_slashes(path);
    return size == size_without_slashes(folder) && strncmp(path, folder, size) == 0;
}

static bool is_same_or_above(const char *path, const char *folder)
{
    size_t size = size_without_slashes(path);
    return strncmp(path, folder, size) == 0 && (folder[size] == '\0' || folder[size] == '/');
}

// SQLite resolves links, so a folder counts by its real name too.
static bool matches(bool (*compare)(const char *, const char *), const char *path,
                    const char *folder)
{
    char real[PATH_MAX];
    if (folder == NULL)
        return false;
    return compare(path, folder) || (realpath(folder, real) != NULL && compare(path, real));
}

static bool is_plain_name(const char *name)
{
    for (; *name != '\0'; name++)
        if ((unsigned char)*name <= ' ' || *name == '/')
            return false;
    return true;
}

static bool lies_in(const char *path, const char *folder)
{
    AUTO_FREE char *parent = folder_of(path);
    return is_plain_name(basename(path)) && matches(is_same, parent, folder);
}

static bool is_state(const struct clerk_rules *rules, const char *path)
{
    for (const char *const *start = rules->needs.state_names; *start != NULL; start++)
        if (text_starts_with(basename(path), *start))
            return lies_in(path, rules->needs.work_dir);
    return false;
}

static bool is_log_name(const struct clerk_rules *rules, const char *name)
{
    const char *program = rules->needs.program;
    return text_starts_with(name, program) && name[strlen(program)] == '.' && is_plain_name(name);
}

static bool is_log(const struct clerk_rules *rules, const char *path)
{
    return is_log_name(rules, basename(path)) && lies_in(path, rules->log_dir);
}

static bool is_audit_log(const struct clerk_rules *rules, const char *path)
{
    return rules->audit_log != NULL && strcmp(path, rules->audit_log) == 0;
}

static bool is_founding(const struct clerk_rules *rules, const char *path)
{
    return rules->founding != NULL && strcmp(path, rules->founding) == 0;
}

bool clerk_is_named(const struct clerk_rules *rules, const char *path)
{
    for (size_t i = 0; i < rules->input_count; i++)
        if (strcmp(path, rules->inputs[i]) == 0)
            return true;
    return is_audit_log(rules, path);
}

static bool leads_to_folder(const struct clerk_rules *rules, const char *path)
{
    return matches(is_same_or_above, path, rules->needs.work_dir) ||
           matches(is_same_or_above, path, rules->log_dir);
}

// ---- what may be done with it ----

static bool may_open(const struct clerk_rules *rules, const char *path, int flags)
{
    if (is_state(rules, path) || is_log(rules, path))
        return true;
    if (is_audit_log(rules, path))
        return (flags & O_TRUNC) == 0;
    if ((flags & (O_ACCMODE | O_CREAT | O_TRUNC)) != O_RDONLY)
        return false;
    // A folder is opened to sync or list it. That gives no access to the files in it.
    return clerk_is_named(rules, path) || matches(is_same, path, rules->needs.work_dir) ||
           matches(is_same, path, rules->log_dir);
}

static bool is_call_allowed(const struct clerk_rules *rules, const struct clerk_request *request)
{
    const char *path = request->path;
    switch (request->call) {
    case CLERK_STAT:
    case CLERK_LSTAT:
        return may_open(rules, path, O_RDONLY) || leads_to_folder(rules, path);
    case CLERK_OPEN:
        return may_open(rules, path, request->flags);
    case CLERK_MKDIR:
        return leads_to_folder(rules, path);
    case CLERK_UNLINK:
        return is_state(rules, path) || is_log(rules, path) || is_founding(rules, path);
    case CLERK_RENAME:
        return is_state(rules, path) && is_state(rules, request->other);
    case CLERK_SYMLINK:
        return is_log(rules, path) && is_log_name(rules, request->other);
    case CLERK_CHMOD:
    case CLERK_CHGRP:
        return is_state(rules, path);
    }
    return false;
}

bool clerk_allows(const struct clerk_rules *rules, const struct clerk_request *request)
{
    if (request->path[0] == '\0' || !is_call_allowed(rules, request))
        return false;
    return !may_user_redirect(rules, request->path);
}
