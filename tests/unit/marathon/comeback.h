// SPDX-License-Identifier: Apache-2.0
//
// One more random story for test_users.c. Users change apps with and without volumes, and submit
// runs. Then the service comes back: on a backup, on a plain copy, or without its state, and then
// with PUT /v2/groups.

#pragma once

#include <stdint.h>

// No volume may go but by a deletion, no finished element run again, no number be given twice, and
// no good task be killed. Each task must be shown somewhere. Fails the test with the seed.
void comeback_play(uint64_t seed);
