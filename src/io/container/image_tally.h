// SPDX-License-Identifier: Apache-2.0
//
// Notices layers that have lost files, as they do under a cleaner of old files. A layer's
// directory has the number of its entries in an extended attribute. Changed contents go unnoticed.
// Both functions walk the layer, so they do not run on a loop.

#pragma once

#include <stdbool.h>

// Counts the layer's entries and notes their number, if its file system can.
void image_tally_note(const char *layer);
// False if the layer is missing, or has fewer entries than were noted. One without a number gets
// one, and counts as whole.
bool image_tally_is_whole(const char *layer);
