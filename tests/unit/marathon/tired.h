// SPDX-License-Identifier: Apache-2.0
//
// Two more random stories for test_users.c. Each has a world of its own, and fails the test with
// its seed.

#pragma once

#include <stdint.h>

// A user means to preview or to narrow each request, but mistypes it. Nothing may change.
void tired_mistype(uint64_t seed);
// Tasks fall ill, recover and fail, while leaders change. Each shows what the one before has shown.
void tired_change_leaders(uint64_t seed);
