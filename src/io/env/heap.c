// SPDX-License-Identifier: Apache-2.0
//
// Tunes malloc for a program that grows to hundreds of MiB and has large short peaks. Freed memory
// is kept for reuse, and a large heap uses huge pages. With small pages, a master takes a quarter
// longer for responses that list all tasks.
//
// malloc returns only the end of the heap by itself. One small thing that was allocated during a
// peak would keep all of the peak's memory.

#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include "env/env_internal.h"

// A small heap gets no huge pages, which would mostly be wasted. A large one grows in steps.
enum { HEAP_SMALL = 8 << 20, HEAP_STEP = 16 << 20, HEAP_MMAP = 4 << 20, HUGE_PAGE = 2 << 20 };
#define PEAK_OVER_NS (2 * NS_PER_S)

void env_expect_large_heap(struct env *env)
{
    mallopt(M_TOP_PAD, HEAP_STEP);
    mallopt(M_TRIM_THRESHOLD, 2 * HEAP_STEP);
    mallopt(M_MMAP_THRESHOLD, HEAP_MMAP); // the calls above would pin it at 128 KiB
    uintptr_t from = (uintptr_t)sbrk(0) + HEAP_SMALL;
    env->heap_from = env->heap_end = from + (-from & (HUGE_PAGE - 1));
}

void env_heap_end_turn(struct env *env)
{
    uintptr_t end = (uintptr_t)sbrk(0);
    if (env->heap_from == 0 || end == env->heap_end || end <= env->heap_from)
        return;
    env->heap_end = end;
    // If the kernel has no huge pages, this fails harmlessly.
    madvise((void *)env->heap_from, end - env->heap_from, MADV_HUGEPAGE);
}

static void give_back(struct timer *, struct instant)
{
    malloc_trim(0);
}

void env_note_heap_peak(struct env *env)
{
    if (env->busy == NULL)
        return; // no daemon: the heap may be that of a program which loaded our library
    env->heap_peak.run = give_back;
    env_timer_set(env, &env->heap_peak, PEAK_OVER_NS);
}
