// SPDX-License-Identifier: Apache-2.0
//
// The figures of a row in a report of usage: all its fields but the keys, in the order of their
// numbers. usage.proto says how a field's type and name give its meaning.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/usage.pb-c.h"

enum figure_unit { FIGURE_COUNT, FIGURE_HOURS, FIGURE_MEGABYTES };

struct figure {
    const char *name; // as in the JSON
    enum figure_unit unit;
    bool is_set;    // false: the row lacks it
    uint64_t count; // with FIGURE_COUNT
    double amount;  // with the other units
};

size_t figures_count(void);
// Without a row, it gives only the name and the unit.
struct figure figures_get(const Meseta__Usage__Report__Row *row, size_t index);
// Adds each figure that `part` has to that of `sum`. Of two peaks, the larger one stays.
void figures_add(Meseta__Usage__Report__Row *sum, const Meseta__Usage__Report__Row *part);
