// SPDX-License-Identifier: Apache-2.0
//
// A backslash escapes the next character.

#include "marathon/definition/selector.h"

#include <errno.h>
#include <string.h>

#include "marathon/definition/definition.h"

static void skip_spaces(const char **at)
{
    *at += strspn(*at, " \t");
}

static bool is_plain(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != '\0' && strchr("-_.", c) != NULL);
}

static int read_word(const char **at, struct buf *word, struct error *err)
{
    skip_spaces(at);
    while (is_plain(**at) || (**at == '\\' && (*at)[1] != '\0')) {
        *at += **at == '\\';
        buf_putc(word, *(*at)++);
    }
    skip_spaces(at);
    return word->size > 0
               ? 0
               : error_set(err, -EINVAL, "Parsing label selector failed before '%.100s'", *at);
}

static int read_set(const char **at, const char *value, bool *ret_is_in, struct error *err)
{
    skip_spaces(at);
    if (*(*at)++ != '(')
        return error_set(err, -EINVAL, "Parsing label selector failed: a set begins with '('");
    *ret_is_in = false;
    for (;;) {
        AUTO_BUF struct buf word = BUF_INIT;
        int r = read_word(at, &word, err);
        if (r != 0)
            return r;
        *ret_is_in = *ret_is_in || (value != NULL && strcmp(value, word.data) == 0);
        char end = *(*at)++;
        if (end == ')')
            break;
        if (end != ',')
            return error_set(err, -EINVAL, "Parsing label selector failed: a set ends with ')'");
    }
    skip_spaces(at);
    return 0;
}

static bool skip(const char **at, const char *word)
{
    size_t size = strlen(word);
    if (strncmp(*at, word, size) != 0)
        return false;
    *at += size;
    return true;
}

static int read_one(const char **at, Marathon__TextEntry *const *labels, size_t count,
                    bool *ret_matches, struct error *err)
{
    AUTO_BUF struct buf key = BUF_INIT, word = BUF_INIT;
    int r = read_word(at, &key, err);
    if (r != 0)
        return r;
    const char *value = definition_find_text(labels, count, key.data);
    bool is_in = true, is_other = skip(at, "!="), is_outside = !is_other && skip(at, "notin");
    if (is_other || skip(at, "==")) {
        r = read_word(at, &word, err);
        is_in = r == 0 && value != NULL && strcmp(value, word.data) == 0;
    } else if (is_outside || skip(at, "in")) {
        r = read_set(at, value, &is_in, err);
    }
    *ret_matches = value != NULL && is_in != (is_other || is_outside);
    return r;
}

int selector_matches(const char *selector, Marathon__TextEntry *const *labels, size_t count,
                     bool *ret_matches, struct error *err)
{
    bool matches = true;
    for (const char *at = selector;; at++) {
        bool is_one = false;
        int r = read_one(&at, labels, count, &is_one, err);
        if (r != 0)
            return r;
        matches = matches && is_one;
        if (*at == '\0')
            break;
        if (*at != ',')
            return error_set(err, -EINVAL, "Parsing label selector failed before '%.100s'", at);
    }
    *ret_matches = matches;
    return 0;
}
