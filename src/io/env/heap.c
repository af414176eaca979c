// SPDX-License-Identifier: Apache-2.0
//
// malloc for a program whose memory grows to hundreds of MiB, and by many more for a moment. What
// is freed is kept for the next time, and a heap that has grown lies in huge pages: with small ones
// a master takes a quarter more time for what shows all tasks.

#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include "env/env_internal.h"

// A small heap stays as it is: whole huge pages would be most of it. A large one grows in steps.
enum { HEAP_SMALL = 8 << 20, HEAP_STEP = 16 << 20, HEAP_MMAP = 4 << 20, HUGE_PAGE = 2 << 20 };

void env_expect_large_heap(struct env *env)
{
    mallopt(M_TOP_PAD, HEAP_STEP);
    mallopt(M_TRIM_THRESHOLD, 2 * HEAP_STEP);
    mallopt(M_MMAP_THRESHOLD, HEAP_MMAP); // else what the two set would fix it at 128 KiB
    uintptr_t from = (uintptr_t)sbrk(0) + HEAP_SMALL;
    env->heap_from = env->heap_end = from + (-from & (HUGE_PAGE - 1));
}

void env_heap_end_turn(struct env *env)
{
    uintptr_t end = (uintptr_t)sbrk(0);
    if (env->heap_from == 0 || end == env->heap_end || end <= env->heap_from)
        return;
    env->heap_end = end;
    // A kernel without them goes on with small ones.
    madvise((void *)env->heap_from, end - env->heap_from, MADV_HUGEPAGE);
}
