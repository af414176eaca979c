// SPDX-License-Identifier: Apache-2.0
//
// Reports a failed CHECK and aborts.

#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>

_Thread_local bool check_is_on_worker;

void check_failed(const char *condition, const char *file, int line)
{
    fprintf(stderr, "%s:%d: CHECK(%s) failed\n", file, line, condition);
    abort();
}
