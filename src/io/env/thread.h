// SPDX-License-Identifier: Apache-2.0

#pragma once

#include <pthread.h>

// pthread_create for a thread that gets no signals: those are the loop's.
int env_thread_new(pthread_t *ret_thread, void *(*run)(void *ctx), void *ctx);
