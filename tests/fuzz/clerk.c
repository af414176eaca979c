// SPDX-License-Identifier: Apache-2.0
//
// A daemon's request to its clerk, who is root. The input is "CALL PLACE FLAGS", and a line for
// each of the two names. What the rules allow stays among the daemon's own files.

#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "account/clerk.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *take_line(const char *text, char ret_name[NAME_MAX + 1])
{
    text += *text == '\n';
    size_t size = strcspn(text, "\n");
    memcpy(ret_name, text, size < NAME_MAX ? size : NAME_MAX);
    return text + size;
}

static void check_name(enum clerk_kind kind, const char *name)
{
    CHECK(strpbrk(name, "/ \t\r") == NULL);
    if (kind == CLERK_WORK_DIR)
        CHECK(text_starts_with(name, "registry") || text_starts_with(name, "group.db"));
    else
        CHECK(kind == CLERK_LOG_DIR && text_starts_with(name, "mesos-master."));
}

static void check_place(enum clerk_kind kind, const struct clerk_request *request)
{
    if (request->call == CLERK_UNLINK)
        CHECK(kind == CLERK_FOUNDING);
    else if (request->call == CLERK_MKDIR)
        CHECK(kind == CLERK_WORK_DIR || kind == CLERK_LOG_DIR);
    else if (request->call == CLERK_RENAME)
        CHECK(kind == CLERK_AUDIT_LOG && strcmp(request->other, "a.audit.old") == 0);
    else if (request->call != CLERK_OPEN)
        CHECK(request->call == CLERK_STAT);
    else if (kind != CLERK_AUDIT_LOG)
        CHECK((request->flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct clerk_place places[] = {{.kind = CLERK_INPUT},
                                   {.kind = CLERK_FOUNDING},
                                   {.kind = CLERK_AUDIT_LOG, .path = (char *)"/log/a.audit"},
                                   {.kind = CLERK_WORK_DIR},
                                   {.kind = CLERK_LOG_DIR}};
    const struct clerk_rules rules = {.program = "mesos-master",
                                      .state_names = (const char *[]){"registry", "group.db", NULL},
                                      .places = places,
                                      .place_count = ARRAY_COUNT(places)};
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    char *at = text;
    struct clerk_request request = {0};
    request.call = (enum clerk_call)strtoul(at, &at, 0);
    request.place = (unsigned)strtoul(at, &at, 0);
    request.flags = (int)strtoul(at, &at, 0);
    take_line(take_line(at, request.name), request.other);
    if (!clerk_allows(&rules, &request))
        return 0;
    CHECK(request.place < ARRAY_COUNT(places) && request.call <= CLERK_CHMOD);
    enum clerk_kind kind = places[request.place].kind;
    if (request.name[0] == '\0')
        check_place(kind, &request);
    else
        check_name(kind, request.name);
    if (request.name[0] != '\0' && (request.call == CLERK_RENAME || request.call == CLERK_SYMLINK))
        check_name(kind, request.other);
    return 0;
}
