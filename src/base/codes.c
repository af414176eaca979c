// SPDX-License-Identifier: Apache-2.0

#include "base/codes.h"

#include <stdbool.h>
#include <string.h>

#include "base/mem.h"

#define CODE_ROW(number, symbol, name) [number] = (name),
static const char *const names[] = {CODES(CODE_ROW)};

enum code code_of_number(unsigned number)
{
    bool is_known = number < ARRAY_COUNT(names) && names[number] != NULL;
    return is_known || number == CODE_NONE ? (enum code)number : CODE_OTHER;
}

const char *code_name(enum code code)
{
    return names[code_of_number(code)];
}

enum code code_of_name(const char *name)
{
    if (name == NULL || name[0] == '\0')
        return CODE_NONE;
    for (unsigned i = 0; i < ARRAY_COUNT(names); i++)
        if (names[i] != NULL && strcmp(names[i], name) == 0)
            return (enum code)i;
    return CODE_OTHER;
}
