// SPDX-License-Identifier: Apache-2.0
//
// Decides what the clerk does for its daemon. A request may come from an intruder in the daemon.

#include <fcntl.h>
#include <string.h>

#include "base/text.h"
#include "clerk.h"

// Refuses spaces, slashes and control characters, since logrotate hands log names to a shell.
static bool is_plain_name(const char *name)
{
    for (; *name != '\0'; name++)
        if ((unsigned char)*name <= ' ' || *name == '/')
            return false;
    return true;
}

static bool is_state(const struct clerk_rules *rules, const char *name)
{
    for (const char *const *start = rules->state_names; *start != NULL; start++)
        if (text_starts_with(name, *start))
            return is_plain_name(name);
    return false;
}

static bool is_log(const struct clerk_rules *rules, const char *name)
{
    return text_starts_with(name, rules->program) && name[strlen(rules->program)] == '.' &&
           is_plain_name(name);
}

bool clerk_follows_database(const char *name)
{
    return text_ends_with(name, "-wal") || text_ends_with(name, "-shm");
}

static bool only_reads(const struct clerk_request *request)
{
    if (request->call == CLERK_OPEN)
        return (request->flags & (O_ACCMODE | O_CREAT | O_TRUNC)) == O_RDONLY;
    return request->call == CLERK_STAT;
}

static bool is_old_name(const char *path, const char *name)
{
    const char *own = basename(path);
    return text_starts_with(name, own) && strcmp(name + strlen(own), ".old") == 0;
}

static bool allows_on_place(const struct clerk_place *place, const struct clerk_request *request)
{
    switch (place->kind) {
    case CLERK_INPUT:
        return only_reads(request);
    case CLERK_FOUNDING:
        return only_reads(request) || request->call == CLERK_UNLINK;
    case CLERK_AUDIT_LOG:
        return request->call == CLERK_OPEN ||
               (request->call == CLERK_RENAME && is_old_name(place->path, request->other));
    case CLERK_WORK_DIR:
    case CLERK_LOG_DIR:
        return only_reads(request) || request->call == CLERK_MKDIR;
    }
    return false;
}

bool clerk_allows(const struct clerk_rules *rules, const struct clerk_request *request)
{
    if (request->place >= rules->place_count)
        return false;
    enum clerk_kind kind = rules->places[request->place].kind;
    if (request->name[0] == '\0')
        return allows_on_place(&rules->places[request->place], request);
    bool has_state = kind == CLERK_WORK_DIR && is_state(rules, request->name);
    bool has_log = kind == CLERK_LOG_DIR && is_log(rules, request->name);
    switch (request->call) {
    case CLERK_STAT:
    case CLERK_OPEN:
    case CLERK_UNLINK:
        return has_state || has_log;
    case CLERK_CHMOD:
        return has_state;
    case CLERK_RENAME:
        return has_state && is_state(rules, request->other);
    case CLERK_SYMLINK:
        return has_log && is_log(rules, request->other);
    case CLERK_MKDIR:
        return false;
    }
    return false;
}
