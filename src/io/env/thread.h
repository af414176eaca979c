// SPDX-License-Identifier: Apache-2.0

#pragma once

#include <pthread.h>

// pthread_create with signals blocked in the new thread, except faults; signals are for the loop.
int env_thread_new(pthread_t *ret_thread, void *(*run)(void *ctx), void *ctx);
