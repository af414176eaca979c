// SPDX-License-Identifier: Apache-2.0

#pragma once

#include <pthread.h>

// pthread_create with signals blocked in the new thread, except faults; signals are for the loop.
// The thread calls wire_end_thread when `run` returns.
int env_thread_new(pthread_t *ret_thread, void *(*run)(void *ctx), void *ctx);
// The most threads of ENV_POOL_HANDSHAKES: one for each core that the process may use, from 2
// to 32.
unsigned env_handshake_thread_count(void);
