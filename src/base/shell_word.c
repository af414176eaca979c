// SPDX-License-Identifier: Apache-2.0

#include "base/shell_word.h"

#include <string.h>

#include "base/ascii.h"
#include "base/mem.h"
#include "base/text.h"

void shell_word_put(struct buf *out, const char *text)
{
    if (text[0] != '\0' && text[strspn(text, ASCII_ALNUM "_-+.,:/@")] == '\0')
        buf_puts(out, text);
    else
        text_put_word(out, text);
}

char *shell_word(const char *text)
{
    AUTO_BUF struct buf word = BUF_INIT;
    shell_word_put(&word, text);
    return mem_strdup(word.data);
}
