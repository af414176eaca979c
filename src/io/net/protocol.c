// SPDX-License-Identifier: Apache-2.0

#include "net/protocol.h"

#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "wire/json_tree.h"

unsigned protocol_of_header(const char *value)
{
    uint64_t number;
    if (value == NULL || text_parse_u64(value, &number, NULL) < 0 || number > UINT16_MAX)
        return PROTOCOL_NONE;
    return (unsigned)number;
}

unsigned protocol_of_answer(const char *json, size_t size)
{
    static const char mark[] = "meseta-";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *tree;
    if (size == 0 || json_tree_read(arena, json, size, &tree, NULL) < 0)
        return PROTOCOL_NONE;
    const char *build = json_tree_text(tree, "buildref");
    const char *release = text_starts_with(build, mark) ? build + strlen(mark)
                                                        : json_tree_text(tree, "meseta_version");
    if (release[0] == '\0')
        release = json_tree_text(json_tree_get(tree, "info"), "version");
    if (release[0] == '\0')
        return PROTOCOL_NONE;
    return strverscmp(release, PROTOCOL_PREVIOUS_RELEASE) < 0 ? PROTOCOL_TOO_OLD
                                                              : PROTOCOL_PREVIOUS;
}

int protocol_check(unsigned number, const char *peer, const char *self, struct error *err)
{
    if (number == PROTOCOL_NONE || (number >= PROTOCOL_OWN - 1 && number <= PROTOCOL_OWN + 1))
        return 0;
    bool is_older = number < PROTOCOL_OWN;
    return error_set(err, -EPROTONOSUPPORT,
                     "%s is too old for %s, which %s. Upgrade it: see docs/admin/upgrading.md",
                     is_older ? peer : self, is_older ? self : peer,
                     is_older ? "needs Meseta " PROTOCOL_PREVIOUS_RELEASE " or later"
                              : "is more than one release ahead");
}
