// SPDX-License-Identifier: Apache-2.0

#include "base/settings.h"

#include <string.h>

#include "base/text.h"

const char *settings_skip(const char *text)
{
    text += strspn(text, " \t\r\n");
    while (text[0] == '#' || text_starts_with(text, "//")) {
        text += strcspn(text, "\n");
        text += strspn(text, " \t\r\n");
    }
    return text;
}

bool settings_is_json(const char *text)
{
    text = settings_skip(text);
    return text[0] == '{' || text[0] == '[' || text_starts_with(text, "/*");
}

char *settings_next(char **rest, const char *separators)
{
    char *item = *rest + (settings_skip(*rest) - *rest);
    while (*item != '\0' && strchr(separators, *item) != NULL)
        item += settings_skip(item + 1) - item;
    char *end = item;
    for (size_t depth = 0; *end != '\0'; end++) {
        bool is_before_comment =
            (*end == ' ' || *end == '\t') && end[1] == '#' && strchr(" \t\r\n", end[2]) != NULL;
        if (*end == '[' || *end == '{')
            depth++;
        else if (depth > 0)
            depth -= *end == ']' || *end == '}';
        else if (*end == '\n' || is_before_comment || strchr(separators, *end) != NULL)
            break;
    }
    *rest = *end != '\0' ? end + 1 : end;
    *end = '\0';
    return end > item ? text_trim(item) : NULL;
}
