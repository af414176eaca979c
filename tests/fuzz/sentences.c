// SPDX-License-Identifier: Apache-2.0
//
// Any text as the message of a sender that gives no code.

#include "model/sentences.h"

#include <stdint.h>
#include <string.h>
#include <sys/wait.h>

#include "base/check.h"
#include "base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    for (enum sentence_place place = 0; place <= SENTENCE_OF_ELEMENT; place++) {
        enum code code = sentence_code(place, text);
        CHECK(code != CODE_NONE && code_of_name(code_name(code)) == code);
        CHECK(sentence_code_unless(CODE_OTHER, place, text) == CODE_OTHER);
    }
    int end = sentence_wait_status(text);
    CHECK(end == -1 || WIFEXITED(end) || WIFSIGNALED(end));

    char **roles;
    size_t count = sentence_roles(arena, text, &roles);
    for (size_t i = 0; i < count; i++)
        CHECK(roles[i][0] != '\0' && strpbrk(roles[i], ", ") == NULL &&
              strstr(text, roles[i]) != NULL);

    const char *parts = sentence_former_parts(arena, text);
    CHECK(parts[0] == '\n' && parts[strlen(parts) - 1] == '\n');
    (void)sentence_yaml_mistake(text);
    return 0;
}
